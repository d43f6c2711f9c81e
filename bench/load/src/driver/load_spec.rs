//! The description of a load: its pacing, its duration and its bounds.

/// How operations are paced.
#[derive(Clone, Copy, Debug)]
pub enum Pacing {
    /// Constant rate, whatever the system does.
    Open {
        /// Operations per second.
        rate: u64,
        /// Maximum operations in flight. Further ones wait, which adds to their latency.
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
    /// The window ends early once this many of its operations have been sent and answered.
    pub operations_max: u64,
    /// Timeout of each operation, and the maximum length of the drain after the window.
    pub timeout_ns: u64,
    /// Shortest sleep of an idle open loop.
    pub wake_ns_min: u64,
    /// Verify the results of gets and deletes. Valid only if this workload preloaded all keys.
    pub verify_values: bool,
    /// Maximum operations of the window that are recorded individually. Further ones are only counted.
    pub samples_max: usize,
}
