//! What the machine gives a node: cores, memory, disk space and time.

pub(super) mod clock;
pub(crate) mod environment;
pub(super) mod quota;
pub(super) mod resources;
pub(super) mod sharing;
