//! What bounds the gateway's memory: connections, request bodies and waiting replies.

pub(crate) mod answers;
pub(crate) mod bodies;
pub(crate) mod leftovers;
pub(crate) mod slots;
