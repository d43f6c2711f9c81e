//! A script whose writes are on their way into the log.

use ringraft_raft::GroupId;
use ringraft_scripts::Script;

/// The state needed to run the script again.
#[derive(Debug)]
pub(crate) struct Running {
    pub(crate) source: Vec<u8>,
    /// Its keys, then its arguments.
    pub(crate) words: Vec<Vec<u8>>,
    /// How many of them are keys.
    pub(crate) keys: usize,
    pub(crate) is_read_only: bool,
    pub(crate) group: GroupId,
    pub(crate) slot: u16,
    /// The result of the last run. The client receives it if that run's writes take effect.
    pub(crate) reply: Vec<u8>,
    pub(crate) attempts: u32,
}

impl Running {
    /// Calls `run` with a borrowed view of the script.
    pub(crate) fn script<T>(&self, run: impl FnOnce(Script<'_>) -> T) -> T {
        let words: Vec<&[u8]> = self.words.iter().map(Vec::as_slice).collect();
        let (keys, arguments) = words.split_at(self.keys);
        run(Script { source: &self.source, keys, arguments })
    }
}
