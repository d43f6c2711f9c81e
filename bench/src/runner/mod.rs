//! The runner: takes the flags, and leads each system through its rounds.

pub(crate) mod command_line;
mod key_range;
pub(crate) mod rounds;
pub mod run;
pub mod run_arguments;
pub(crate) mod sizing;
