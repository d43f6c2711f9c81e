//! The tests of the simulator and its checkers, in one binary.

mod matrix;
mod seeds;
