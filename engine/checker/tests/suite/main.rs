//! Tests the linearizability checker on histories with a known verdict.

mod brute;
mod crosscheck;
mod generate;
mod known;
mod properties;
mod script;
