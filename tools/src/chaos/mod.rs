//! Chaos tests: injects machine, link and disk faults into clusters of real processes, and checks every client call.
//!
//! A scenario is a list of steps on a [`stage::ChaosStage`], which holds a running cluster, a load that records its
//! replies, and the fault injectors. After the steps, all faults are healed. Then the history must be linearizable,
//! the replicas must be equal, and no node may have exited unless the scenario expected it.
//!
//! ```text
//!   runner ── permissions ──▶ skipped: reason
//!     │
//!     └▶ stage ── cluster   processes of `ringraft node`
//!         │   ├── network   namespaces, bridge, dropped packets
//!         │   ├── disk      FUSE: errors, delays, stalls, lost writes;  image: a small ext4
//!         │   ├── cgroup    a limit of memory
//!         │   └── load      clients ──▶ history
//!         ├▶ scenario::*    the steps
//!         └▶ verdict        heal, converge, read back, check
//! ```
//!
//! Flipped bits, damaged blocks and clock faults are left to `ringraft-sim`.

mod cgroup;
mod clocks;
pub mod console;
pub mod disk;
pub mod history;
pub mod image;
pub mod journal;
pub mod load;
pub mod network;
mod program;
mod protocols;
pub mod rights;
pub mod runner;
pub mod scenario;
pub mod setup;
pub mod stage;
pub mod verdict;
