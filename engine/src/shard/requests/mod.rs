//! The way of a client's request into its group: `client_input` cuts frames, and `admission` queues them in their `buffers`.

pub(super) mod admin;
pub mod admission;
pub(super) mod buffers;
pub(super) mod client_input;
pub(super) mod watches;
