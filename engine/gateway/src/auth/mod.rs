//! Who may send a request. Each passes the `gate` before its route.

pub(crate) mod callers;
pub(crate) mod gate;
pub(crate) mod origin;
pub(crate) mod unverified;
