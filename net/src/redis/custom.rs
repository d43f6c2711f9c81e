//! The commands that [`Verb`](super::commands::Verb) has no variant for. That enum is frozen, so every new one is here.

/// Identifies such a command. Replicas execute it by this; its `verb` only says which frozen command it resembles.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CustomVerb {
    /// `FLUSHALL`, but it keeps the answers of `ONCE`.
    FlushKeys,
}
