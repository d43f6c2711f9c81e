//! Names the frames of a process by the code that it runs, which may no longer be the code at its path.
//!
//! `perf` notes only the path of a frame's file, and opens that path after the recording. But `cargo build` and
//! `apt install` put another file there while the node runs on. `perf` then finds no names, or those of the other build.
//!
//! So the binary is opened before the recording, as `/proc/PID/exe`, which is the old file even if that has no path any
//! more. The frame `a793a0 [unknown] (/usr/bin/ringraft (deleted))` gets the function at offset 0xa793a0 of that file.
//!
//! Invariant: a name never comes from a file that the process does not run. A frame in a replaced library has no name,
//! and says so.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::ops::Range;

use procfs_core::FromRead as _;
use procfs_core::process::{MMPermissions, MMapPath, MemoryMaps};

use super::symbols::Symbols;

/// The name that `perf` gives to a function without a name.
pub(super) const UNKNOWN: &str = "[unknown]";
/// The kernel appends this to the path of a file that is no longer there.
const DELETED: &str = " (deleted)";

/// Whether a function has no name, with or without a reason.
pub(super) fn is_unknown(function: &str) -> bool {
    function.starts_with("[unknown")
}

/// A line of a stack in the output of `perf script`.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Frame<'a> {
    pub(super) address: u64,
    pub(super) function: &'a str,
    /// Without [`DELETED`].
    path: &'a str,
}

impl<'a> Frame<'a> {
    /// `ADDRESS FUNCTION (FILE)`. Function and file may have spaces and parentheses, but a file is either an absolute
    /// path, or a name such as `[vdso]`.
    pub(super) fn parse(line: &'a str) -> Option<Self> {
        let (address, rest) = line.trim().split_once(' ')?;
        let address = u64::from_str_radix(address, 16).ok()?;

        let mut splits = rest.rmatch_indices('(').map(|(at, _)| (&rest[..at], &rest[at + 1..]));
        let split = splits.find(|(function, file)| function.ends_with(' ') && file.starts_with(['/', '[']));
        let (function, file) = split.unwrap_or((rest, ""));
        let file = file.strip_suffix(')').unwrap_or(file);
        Some(Self { address, function: function.trim_end(), path: file.strip_suffix(DELETED).unwrap_or(file) })
    }
}

/// The executable files of a process that is being recorded.
#[derive(Debug, Default)]
pub(super) struct Code {
    /// `None` if this user may not open it.
    binary: Option<File>,
    /// Where the binary's code is in memory.
    binary_mappings: Vec<Mapping>,
    /// The paths of the binary and the libraries before the recording.
    paths: BTreeSet<String>,
    /// Those of them that did not lead to the same file after it.
    replaced: BTreeSet<String>,
}

impl Code {
    /// Call this before the recording.
    pub(super) fn open(pid: u32) -> Self {
        let link = format!("/proc/{pid}/exe");
        let path = fs::read_link(&link).unwrap_or_default().to_string_lossy().into_owned();
        let path = path.strip_suffix(DELETED).unwrap_or(&path);

        let mappings = mappings(pid);
        Self {
            binary: File::open(&link).ok(),
            paths: mappings.iter().map(|mapping| mapping.path.clone()).collect(),
            binary_mappings: mappings.into_iter().filter(|mapping| mapping.path == path).collect(),
            replaced: BTreeSet::new(),
        }
    }

    /// Call this once `perf` has ended. It has then noted the build id of the file at each path, and refuses the names
    /// of any later one.
    pub(super) fn note_replaced(&mut self, pid: u32) {
        self.replaced.clone_from(&self.paths);
        // A file that was renamed is listed under its new path, so its old one stays in the set.
        for mapping in mappings(pid).iter().filter(|mapping| !mapping.is_deleted) {
            self.replaced.remove(&mapping.path);
        }
    }

    /// Reads the names of the binary's functions.
    pub(super) fn into_names(self) -> Names {
        let symbols = self.binary.map(Symbols::read).unwrap_or_default();
        Names { symbols, binary_mappings: self.binary_mappings, replaced: self.replaced }
    }
}

/// Names the frames of one process.
#[derive(Debug, Default)]
pub(super) struct Names {
    symbols: Symbols,
    binary_mappings: Vec<Mapping>,
    replaced: BTreeSet<String>,
}

/// What is known of a frame.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Named {
    pub(super) function: String,
    /// `perf` did not have the frame's file. If it unwound the stack beyond this frame, it used the wrong tables.
    pub(super) is_foreign_to_perf: bool,
}

impl Names {
    pub(super) fn of(&self, frame: &Frame<'_>) -> Named {
        let is_replaced = self.replaced.contains(frame.path);

        // Take the own name even if `perf` has one, so that two profiles that are compared spell a function alike.
        if let Some(function) = self.offset_in_binary(frame).and_then(|offset| self.symbols.name(offset)) {
            return Named {
                function: function.to_owned(),
                is_foreign_to_perf: is_replaced || frame.function == UNKNOWN,
            };
        }

        if is_replaced {
            let file = frame.path.rsplit('/').next().unwrap_or_default();
            return Named { function: format!("[unknown: {file} was replaced]"), is_foreign_to_perf: true };
        }
        Named { function: frame.function.to_owned(), is_foreign_to_perf: false }
    }

    /// Some versions of `perf` print the offset in the file, others the address in memory. The kernel loads the binary
    /// far above its length, so the two cannot be confused.
    fn offset_in_binary(&self, frame: &Frame<'_>) -> Option<u64> {
        self.binary_mappings.first().filter(|mapping| mapping.path == frame.path)?;
        match self.binary_mappings.iter().find(|mapping| mapping.addresses.contains(&frame.address)) {
            Some(mapping) => mapping.offset.checked_add(frame.address - mapping.addresses.start),
            None => Some(frame.address),
        }
    }
}

/// A part of a file that a process can execute.
#[derive(Debug, PartialEq, Eq)]
struct Mapping {
    addresses: Range<u64>,
    /// The offset of the first address in the file.
    offset: u64,
    /// Without [`DELETED`].
    path: String,
    is_deleted: bool,
}

impl Mapping {
    /// Reads a line of `/proc/PID/maps`. `None` for data, and for memory of no file.
    fn parse(line: &str) -> Option<Self> {
        // The library takes any path that begins like this for shared memory, and panics if no number follows.
        if line[line.find('/')?..].starts_with("/SYSV") {
            return None;
        }

        let map = MemoryMaps::from_read(line.as_bytes()).ok()?.into_iter().next()?;
        let MMapPath::Path(file) = &map.pathname else { return None };
        if !map.perms.contains(MMPermissions::EXECUTE) || !file.is_absolute() {
            return None;
        }

        let file = file.to_str()?;
        Some(Self {
            addresses: map.address.0..map.address.1,
            offset: map.offset,
            path: file.strip_suffix(DELETED).unwrap_or(file).to_owned(),
            is_deleted: file.ends_with(DELETED),
        })
    }
}

/// None if this user may not read them.
fn mappings(pid: u32) -> Vec<Mapping> {
    let maps = fs::read(format!("/proc/{pid}/maps")).unwrap_or_default();

    // Each line is parsed by itself, so that an odd path does not hide the others.
    String::from_utf8_lossy(&maps).lines().filter_map(Mapping::parse).collect()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn named(function: &str, is_foreign_to_perf: bool) -> Named {
        Named { function: function.to_owned(), is_foreign_to_perf }
    }

    #[test]
    fn a_frame_is_named_by_the_running_binary_whatever_perf_says() {
        let mut code = Code::open(std::process::id());
        code.note_replaced(std::process::id());
        let mut names = code.into_names();
        let address = (mappings as *const ()).addr() as u64 + 1;
        let mapping = names.binary_mappings.iter().find(|mapping| mapping.addresses.contains(&address)).unwrap();
        let offset = address - mapping.addresses.start + mapping.offset;
        let path = mapping.path.clone();
        let name = "ringraft_tools::perf::code::mappings";

        for address in [address, offset] {
            assert_eq!(names.of(&Frame { address, function: UNKNOWN, path: &path }), named(name, true));
            assert_eq!(names.of(&Frame { address, function: "send", path: "/lib/libc.so" }), named("send", false));
        }

        let frame = Frame { address: offset, function: "of_another_build", path: &path };
        names.replaced.clear();
        assert_eq!(names.of(&frame), named(name, false));
        names.replaced.insert(path.clone());
        assert_eq!(names.of(&frame), named(name, true));
    }

    #[test]
    fn a_frame_of_a_replaced_library_says_why_it_has_no_name() {
        let mut code = Code::open(std::process::id());
        let libc = code.paths.iter().find(|path| path.contains("/libc.so")).unwrap().clone();
        code.paths.insert(String::from("/lib/libgone.so"));
        code.note_replaced(std::process::id());
        let names = Names { replaced: code.replaced, ..Names::default() };

        assert_eq!(names.of(&Frame { address: 1, function: "send", path: &libc }), named("send", false));
        let gone = names.of(&Frame { address: 1, function: "of_another_build", path: "/lib/libgone.so" });
        assert_eq!(gone, named("[unknown: libgone.so was replaced]", true));
        assert!(is_unknown(&gone.function) && is_unknown(UNKNOWN));
    }

    #[test]
    fn functions_and_paths_may_have_spaces_and_parentheses() {
        for (line, function, path) in [
            ("\t 1f [unknown] (/a (2)/ringraft (deleted))", UNKNOWN, "/a (2)/ringraft"),
            ("\t 1f <A as B<C, ([u8], D)>>::e (/ringraft)", "<A as B<C, ([u8], D)>>::e", "/ringraft"),
            ("\t 1f schedule ([kernel.kallsyms])", "schedule", "[kernel.kallsyms]"),
        ] {
            assert_eq!(Frame::parse(line), Some(Frame { address: 0x1f, function, path }));
        }

        let mapping = Mapping::parse("5c000-5d000 r-xp 00001000 fe:00 17        /a b/ringraft (deleted)");
        let path = String::from("/a b/ringraft");
        assert_eq!(mapping, Some(Mapping { addresses: 0x5c000..0x5d000, offset: 0x1000, path, is_deleted: true }));
        for line in [
            "5c000-5d000 r--p 00001000 fe:00 17   /ringraft",
            "5c000-5d000 r-xp 00000000 00:00 0   [vdso]",
            "5c000-5d000 r-xp 00000000 fe:00 17   /SYSV",
        ] {
            assert_eq!(Mapping::parse(line), None);
        }
    }

    proptest! {
        #[test]
        fn no_line_causes_a_panic(line in r"[0-9a-fxé ()/\[-]{0,40}") {
            if let Some(frame) = Frame::parse(&line) {
                prop_assert!(line.contains(frame.function) && line.contains(frame.path));
            }
            if let Some(mapping) = Mapping::parse(&line) {
                prop_assert!(line.contains(&mapping.path));
            }
        }
    }
}
