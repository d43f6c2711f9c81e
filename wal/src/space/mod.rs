//! The life of segment files: prepared, filled, checked and reclaimed.

pub(crate) mod damage;
pub(crate) mod reclaim;
pub(crate) mod scrub;
pub(crate) mod segments;
pub(crate) mod zeros;
