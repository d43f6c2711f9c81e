//! The runner: takes the flags, and leads each system through its rounds.

pub(crate) mod command_line;
pub(crate) mod hidden;
mod key_range;
mod rival_address;
pub(crate) mod rival_flags;
pub(crate) mod rounds;
pub mod run;
pub mod run_arguments;
pub(crate) mod sizing;
