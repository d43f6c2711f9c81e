//! Commands with which an operator inspects, configures and changes a cluster.

pub(super) mod access;
pub(super) mod backup;
pub(super) mod change;
pub(super) mod config;
pub(super) mod dashboard;
mod drain;
pub(super) mod import;
mod live;
pub(super) mod members;
mod relocate;
pub(super) mod replicas;
pub(super) mod settle;
mod shards;
pub(super) mod snapshot;
pub(super) mod status;
pub(super) mod tls;
pub(super) mod top;
pub(super) mod transfer;
pub(super) mod wait;
