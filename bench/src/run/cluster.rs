//! What the caller of a run tells about the cluster, and how it follows the run.

use std::path::Path;
use std::sync::atomic::AtomicBool;

use crate::machine::CountFlushes;
use crate::steps::AskTimes;
use crate::system::ServerProcess;

/// The caller's description of the ringraft cluster under test.
#[derive(Clone, Copy, Default)]
pub struct ClusterUnderLoad<'a> {
    /// The processes whose CPU, memory and writes are counted. If empty, the local listeners at the endpoints are used,
    /// provided that they cover all nodes.
    pub servers: &'a [ServerProcess],
    /// Its addresses.
    pub endpoints: &'a [String],
    /// A writable folder on the cluster's data disk, for the disk probe.
    pub folder: Option<&'a Path>,
    /// Asks the nodes how often they flushed their logs.
    pub count_flushes: Option<&'a CountFlushes<'a>>,
    /// Fetches the stage timestamps of the latest log entries. The nodes must run on this machine.
    pub ask_times: Option<&'a AskTimes<'a>>,
}

/// The flags through which another thread follows and ends a run.
#[derive(Clone, Copy, Debug)]
pub struct RunSignals<'a> {
    /// The run sets this flag when its first measurement window begins.
    pub begun: &'a AtomicBool,
    /// The caller sets this flag to end the run early.
    pub stop: &'a AtomicBool,
}
