//! The simulator: production shards, WAL writer and WAL recovery over a virtual disk, network and clock.
//!
//! A run is a function of its seed, which determines cluster, load, timing and faults. Two runs of a seed are
//! identical, event for event (`trace_hash`). Production code runs from the frame to the flush: `Shard` with its
//! groups, cores, log writer, state machine and queues, the recovery, the handshakes, and the client core with its
//! retries and sessions. Their environment is simulated:
//!
//! | simulated | how it fails |
//! |---|---|
//! | process | killed or without power at any event, even during a write or a segment creation; paused; stopped |
//! | disk | slow, stalled briefly or forever, failing, small, full; unfinished blocks partly survive a crash; damage, wipe |
//! | network | streams that break and lose a suffix, late, blocked one or both ways, flipped bits; loose frames; far or lossy nodes; narrow network cards |
//! | clock | ticks up to 10% too long or too short; none while paused; any wall clocks set wrongly and back, by up to a day |
//! | memory | budgets that the clients exceed, smaller followers, other parts of the process that take it |
//! | clients | reads, writes, compare-and-set, several at once, retries, overload, restarts |
//! | operator | adds, removes and replaces running or destroyed nodes in a third of the seeds; transfers and drains; changes the number of shards |
//!
//! Not simulated:
//! - the kernel's scheduling within one executor (a turn is one event);
//! - glommio and io_uring (`engine/tests` and `tools/tests` run those);
//! - the allocator: memory is what the sizes of the parts add up to;
//! - damage to a log's last batch, which neither a later batch nor `wal.reach` declares durable (`wal/FORMAT.md`, row 27) and which cannot be
//!   detected from a single disk.
//!
//! `checkers/mod.rs` lists the checkers and their properties.

mod checkers;
mod disk;
mod events;
pub mod kit;
pub mod matrix;
#[cfg(feature = "mutants")]
pub mod mutation;
mod nemesis;
mod network;
mod node;
mod plan;
mod random;
mod run;
pub mod runner;
pub mod scenario;
mod statistics;
mod trace;
mod world;

pub use checkers::Violation;
pub use checkers::excused::Excused;
pub use plan::Fault;
pub use ringraft_checker::{history, linearizability};
pub use run::RunOutcome;
pub use statistics::Statistics;
pub use trace::TraceMode;

/// Runs one seed.
#[must_use]
pub fn run_seed(seed: u64, mode: TraceMode) -> RunOutcome {
    scenario::run_counting(None, seed, mode, &mut checkers::excused::Excused::default())
}
