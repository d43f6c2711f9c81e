//! What bounds the gateway's memory: connections, request bodies and waiting replies.

pub(crate) mod answers;
pub(crate) mod bodies;
pub(crate) mod leftovers;
mod progress;
pub(crate) mod slots;
