//! The binary `ringraft`: one subcommand per job, one file per subcommand.
//!
//! `ringraft node` hands over to the engine's host.
//! Invariant: exit code 0 means success and 2 means a usage error. Each command documents its other codes.

#![warn(clippy::print_stdout, clippy::print_stderr)]

#[macro_use(print, println, eprintln)]
extern crate ringraft_tools;

mod command;

use std::process::ExitCode;

use ringraft_engine::host::standard_error;
use ringraft_heap::Allocator;
use ringraft_tools::output;

#[global_allocator]
static ALLOCATOR: Allocator = Allocator;

fn main() -> ExitCode {
    command::check_variables();
    let code = output::ending(|| command::run(command::parse(std::env::args_os())));
    standard_error::finish();
    code
}
