//! The names of the functions in an executable file, by their offsets in that file.

use std::cell::OnceCell;
use std::cmp::Reverse;
use std::fs::File;
use std::ops::Range;

use object::{Object, ObjectSegment, ObjectSymbol, ReadCache, SymbolKind};

/// The functions of a file, in the order of their offsets.
#[derive(Debug, Default)]
pub(super) struct Symbols(Vec<Function>);

#[derive(Debug)]
struct Function {
    offsets: Range<u64>,
    is_global: bool,
    mangled: String,
    /// A recording has millions of frames, but only some thousand of the functions.
    demangled: OnceCell<String>,
}

impl Symbols {
    /// Reads the symbol table. A file that has none, or is no ELF file, has no functions.
    pub(super) fn read(file: File) -> Self {
        let file = ReadCache::new(file);
        let Ok(binary) = object::File::parse(&file) else { return Self::default() };

        let segments: Vec<_> = binary.segments().map(|segment| (segment.address(), segment.file_range())).collect();
        let offset_of = |address: u64| {
            segments.iter().find_map(|(start, (offset, bytes))| {
                offset.checked_add(address.checked_sub(*start).filter(|within| within < bytes)?)
            })
        };
        let symbols = binary.symbols().filter(|symbol| symbol.kind() == SymbolKind::Text && symbol.size() > 0);
        let functions = symbols.filter_map(|symbol| {
            let offset = offset_of(symbol.address())?;
            Some(Function {
                offsets: offset..offset.checked_add(symbol.size())?,
                is_global: symbol.is_global(),
                mangled: symbol.name().ok()?.to_owned(),
                demangled: OnceCell::new(),
            })
        });
        let mut functions: Vec<Function> = functions.collect();

        // The compiler merges functions with the same code. Like `perf`, keep a global name and then the longest, so that
        // the choice does not depend on the order in the file, which differs between two builds.
        functions.sort_unstable_by(|one, other| one.rank().cmp(&other.rank()));
        functions.dedup_by_key(|function| function.offsets.start);
        Self(functions)
    }

    /// The name of the function whose code is at this offset.
    pub(super) fn name(&self, offset: u64) -> Option<&str> {
        let next = self.0.partition_point(|function| function.offsets.start <= offset);
        let function = self.0.get(next.checked_sub(1)?).filter(|function| function.offsets.contains(&offset))?;
        // `#` leaves out the hash, which also differs between builds.
        Some(function.demangled.get_or_init(|| format!("{:#}", rustc_demangle::demangle(&function.mangled))))
    }
}

impl Function {
    /// Sorts by offset, and puts the preferred one of several names first.
    fn rank(&self) -> impl Ord + '_ {
        (self.offsets.start, Reverse((self.is_global, self.mangled.len())), self.mangled.as_str())
    }
}

#[cfg(test)]
mod tests {
    use std::io::{Read, Write};

    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn a_damaged_file_has_no_functions(changes in prop::collection::vec((0..1_024_usize, any::<u8>()), 0..16)) {
            let mut head = [0; 1_024];
            File::open("/proc/self/exe").unwrap().read_exact(&mut head).unwrap();
            for (offset, byte) in changes {
                head[offset] = byte;
            }
            let mut file = tempfile::tempfile().unwrap();
            file.write_all(&head).unwrap();
            prop_assert!(Symbols::read(file).0.is_empty());
        }
    }
}
