//! The linearizability checker, which the simulator, the chaos scenarios and `ringraft bench --verify` share.
//!
//! [`history`] records what clients asked and were answered. [`linearizability`] looks for an order that explains it.

pub mod history;
pub mod linearizability;
