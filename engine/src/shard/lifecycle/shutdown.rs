//! The reason why a node shuts down.
//!
//! Invariant: of several reasons, the one that matters most to the operator is kept.

/// Why a node ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum End {
    /// A stop was requested.
    Asked,
    /// The cluster removed it.
    Removed,
    /// The node's data directory is new, and other nodes know it with a different one.
    Wiped,
    /// One of its shards could not continue safely.
    Failed,
}

/// Whether a node is shutting down. Each of its shards then stops by itself.
#[derive(Clone, Copy, Debug, Default)]
pub struct NodeLife {
    end: Option<End>,
}

impl NodeLife {
    /// Requests a shutdown for this reason.
    pub fn end_as(&mut self, end: End) {
        self.end = self.end.max(Some(end));
    }

    /// The reason for the shutdown; `None` if the node keeps running.
    #[must_use]
    pub fn end(&self) -> Option<End> {
        self.end
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_reason_that_an_operator_must_know_stays() {
        let mut life = NodeLife::default();
        assert_eq!(life.end(), None);
        for (reason, expected) in [(End::Asked, End::Asked), (End::Wiped, End::Wiped), (End::Removed, End::Wiped)] {
            life.end_as(reason);
            assert_eq!(life.end(), Some(expected));
        }
    }
}
