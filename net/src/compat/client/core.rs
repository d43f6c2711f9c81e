//! The client core with the interface of the first release.

use std::ops::{Deref, DerefMut};
use std::sync::OnceLock;

use super::{ClientError, Options};
use crate::client_library::{self as library, OptionsError, Results, Submission};
use crate::wire::Position;

/// The end of one submission. It is borrowed from the core until the next call to it.
#[derive(Debug)]
pub struct Completion<'a> {
    /// The tag of the submission.
    pub tag: u64,
    /// The position of the request in its group's log; all zero if it has no result.
    pub position: Position,
    /// The term at that position.
    pub term: u64,
    /// The results, or the error.
    pub result: Result<Results<'a>, ClientError>,
}

/// A [`library::Core`], which documents the methods.
#[derive(Debug)]
pub struct Core {
    core: library::Core,
    /// A cache of the converted refusal, so that `refusal` can return a reference. Any mutable access to the core
    /// clears it.
    refusal: OnceLock<Option<ClientError>>,
}

#[allow(missing_docs, reason = "the methods are those of `client_library::Core`")]
impl Core {
    pub fn new(options: Options) -> Result<Self, OptionsError> {
        Ok(Self { core: library::Core::new(options.into())?, refusal: OnceLock::new() })
    }

    #[must_use]
    pub fn refusal(&self) -> Option<&ClientError> {
        self.refusal.get_or_init(|| self.core.refusal().cloned().map(Into::into)).as_ref()
    }

    pub fn submit(&mut self, submission: &Submission<'_>, now_us: u64) -> Result<(), ClientError> {
        Ok(self.deref_mut().submit(submission, now_us)?)
    }

    pub fn submit_status(&mut self, tag: u64, node: u64, shard: u16, now_us: u64) -> Result<(), ClientError> {
        Ok(self.deref_mut().submit_status(tag, node, shard, now_us)?)
    }

    pub fn next_completion(&mut self) -> Option<Completion<'_>> {
        let library::Completion { tag, position, term, result } = self.deref_mut().next_completion()?;
        Some(Completion { tag, position, term, result: result.map_err(Into::into) })
    }
}

impl Deref for Core {
    type Target = library::Core;

    fn deref(&self) -> &library::Core {
        &self.core
    }
}

impl DerefMut for Core {
    fn deref_mut(&mut self) -> &mut library::Core {
        self.refusal.take();
        &mut self.core
    }
}
