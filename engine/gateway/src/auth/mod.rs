//! Who may send a request. `entrance.rs` applies these checks before every route.

pub(crate) mod callers;
pub(crate) mod origin;
pub(crate) mod unverified;
