//! The tests of the simulator and its checkers, in one binary.

mod linearizability;
mod matrix;
mod seeds;
