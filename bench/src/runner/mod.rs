//! The runner: takes the flags, and leads each system through its rounds.

pub(crate) mod command_line;
pub(crate) mod hidden;
mod key_range;
mod observer;
pub(crate) mod rounds;
pub(crate) mod run;
pub(crate) mod sizing;
