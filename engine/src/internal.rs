//! What only the other crates of this repository use. It is no part of the promise.

pub use crate::background::CopyLimits;
pub use crate::capacity::disk::ShardFiles;
pub use crate::cluster_health::{ClusterReport, Resharding};
pub use crate::config::local::{IoBackend, LocalSettings};
pub use crate::data_dir::{Carry, Files, Layout, NewShard, ShardDirectories, Step, Task, layout, next_steps};
pub use crate::host::bare_log::BareLog;
pub use crate::host::machine::environment::check_cores;
pub use crate::host::maintenance::reshard::change_shards;
pub use crate::host::maintenance::restore::first_index::SinceBackup;
pub use crate::ports::settings::Tuning;
pub use crate::recover::all_stopped::{AllStoppedError, plan_all_stopped};
pub use crate::shard::board::saving::Save;
