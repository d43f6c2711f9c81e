//! The content of a key: its value and expiry time.

/// The size of a stored expiry time.
pub(super) const TIME_BYTES: usize = size_of::<u64>();

/// A value, and when its key expires, in milliseconds since 1970.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in super::super) struct Content<'a> {
    pub(in super::super) value: &'a [u8],
    pub(in super::super) expires_ms: Option<u64>,
}

impl<'a> Content<'a> {
    #[inline]
    pub(super) fn bytes(&self) -> usize {
        self.value.len() + if self.expires_ms.is_some() { TIME_BYTES } else { 0 }
    }

    /// A value that never expires.
    #[inline]
    pub(in super::super) fn lasting(value: &'a [u8]) -> Self {
        Self { value, expires_ms: None }
    }
}
