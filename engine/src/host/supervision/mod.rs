//! What ends a node or watches it: signals, systemd and the watchdog.

pub(super) mod crash_record;
pub(super) mod service;
pub(super) mod signals;
pub mod watchdog;
