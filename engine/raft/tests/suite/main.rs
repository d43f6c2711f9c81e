//! The tests of the protocol through its public items, in one binary.

mod changes;
mod common;
mod figure2;
mod flow;
mod leases;
mod lessons;
mod listeners;
mod properties;
mod quiesce;
mod quorum_first;
mod read_rounds;
mod scripts;
mod succession;
