//! The description of a load: its pacing, its duration and its bounds.

/// How operations are paced.
#[derive(Clone, Copy, Debug)]
pub enum Pacing {
    /// Constant rate, whatever the system does.
    Open {
        /// Operations per second.
        rate: u64,
        /// Operations sent and not answered at most; beyond it they wait, being late.
        outstanding_max: usize,
    },
    /// A fixed number of operations outstanding; each answer starts the next.
    Closed {
        /// Clients times pipeline.
        outstanding: usize,
    },
}

/// One run of the loop.
#[derive(Clone, Copy, Debug)]
pub struct LoadSpec {
    /// Open or closed.
    pub pace: Pacing,
    /// Before the window; not measured.
    pub warmup_ns: u64,
    /// Length of the window.
    pub window_ns: u64,
    /// The window ends when so many of its operations were sent and answered, if that is before its time is over.
    pub operations_max: u64,
    /// How long an answer is awaited: beyond it the operation is a timeout, and so is the drain after the window over.
    pub timeout_ns: u64,
    /// Shortest sleep of an idle open loop.
    pub wake_ns_min: u64,
    /// Check what gets and deletes find: right if all keys were preloaded by this workload.
    pub verify_values: bool,
    /// Operations of the window that are kept one by one, at most; beyond it they are only counted.
    pub samples_max: usize,
    /// Acknowledged writes of the window that are kept with the log entry of each: the last ones, at most so many.
    pub writes_max: usize,
}
