//! The commands that [`Verb`](super::commands::Verb) has no variant for. That enum is frozen, so every new one is here.

/// Identifies a command that has no `Verb`. Replicas dispatch on this value; the command's `verb` only names the
/// closest existing command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CustomVerb {
    /// `FLUSHALL`, but it keeps the answers of `ONCE`.
    FlushKeys,
}
