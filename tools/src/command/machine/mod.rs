//! Commands that check and tune the machine on which a node runs.

pub(super) mod cores;
pub(super) mod doctor;
mod place;
pub(super) mod tune;
