//! The way of a client's request into its group: `client_input` cuts frames, and `admission` queues them in their `buffers`.
//! What cannot be admitted yet is kept in `waiting`. Scripts queue in their `lanes` before they become requests.

pub(super) mod admin;
pub mod admission;
pub(super) mod batch;
pub(super) mod buffers;
pub(super) mod client_input;
pub(super) mod lanes;
mod lines;
pub(super) mod waiting;
pub(super) mod watches;
