//! Turns return addresses into the names of functions, by the symbol table of the running binary.
//!
//! Invariant: debug information is not read. Line tables name a function without its path, so the allocator's frames
//! could not be distinguished from its caller's, and builds would differ in their profiles.
//!
//! `unsafe`: the standard library does not expose where the binary was loaded.

use std::fs::File;

use backtrace::SymbolName;
use object::{Object, ReadCache};

/// Frames of the allocator and of the standard collections begin with one of these.
const PLUMBING: [&str; 6] = ["backtrace::", "ringraft_heap::", "__rust", "alloc::", "core::", "hashbrown::"];

/// The functions of each stack, from the innermost one that is no plumbing. Without symbols the stacks are empty.
pub(crate) fn of_stacks<'a>(stacks: impl Iterator<Item = &'a Vec<usize>>) -> Vec<Vec<String>> {
    let file = File::open("/proc/self/exe").map(ReadCache::new).ok();
    let binary = file.as_ref().and_then(|file| object::File::parse(file).ok());
    let symbols = binary.as_ref().map(Object::symbol_map);
    // The kernel has moved the entry point as far as every other address.
    let moved = binary.map_or(0, |binary| entry_point().wrapping_sub(binary.entry()));
    let name = |address: &usize| {
        // A call may be the last instruction of its function, so look one byte before the return address.
        let symbol = symbols.as_ref()?.containing((*address as u64).wrapping_sub(moved).wrapping_sub(1))?;
        Some(format!("{:#}", SymbolName::new(symbol.name().as_bytes())))
    };
    let is_plumbing = |name: &String| {
        name.contains(" as alloc::") || PLUMBING.iter().any(|start| name.trim_start_matches('<').starts_with(start))
    };
    stacks.map(|stack| stack.iter().filter_map(name).skip_while(is_plumbing).collect()).collect()
}

/// The address at which this process began to run the binary.
#[allow(unsafe_code)]
fn entry_point() -> u64 {
    // SAFETY: the call only reads a value that the kernel gave to the process.
    unsafe { libc::getauxval(libc::AT_ENTRY) }
}
