//! Builds the import graph of a crate's files, and checks it for cycles and layer violations.
//!
//! Invariants: a name is followed through every `use` to the file that defines it. That file is imported, and so is
//! each one that re-exports the name on the way. Tests are ignored.
//! A submodule may use items of its parent module, so that an `impl` can span several files.
//! Macro expansions, and method calls on a type that is not named, are not detected.

use std::collections::{BTreeMap, BTreeSet};

use crate::source::SourceFile;

/// An edge of the graph: one file uses an item of another.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Import<'a> {
    pub(crate) from: &'a str,
    pub(crate) to: &'a str,
}

/// The files of one crate by the path of their module.
struct Modules<'a>(BTreeMap<Vec<String>, &'a SourceFile>);

/// All imports between the files of the crate in `dir`, sorted.
pub(crate) fn imports<'a>(files: &'a [SourceFile], dir: &str) -> Vec<Import<'a>> {
    let modules = Modules(files.iter().filter_map(|file| Some((module_path(file, dir)?, file))).collect());
    let mut found = BTreeSet::new();
    for (module, file) in &modules.0 {
        // A single word is a variable, or a `use` has brought it in.
        let paths = file.product_paths().filter(|path| path.segments.len() > 1 || path.used_as.is_some());
        let targets = paths.flat_map(|path| modules.passed(module, &path.segments, 0));
        let others = targets.filter(|target| !module.starts_with(target));
        found.extend(others.map(|target| Import { from: &file.path, to: &modules.0[&target].path }));
    }
    found.into_iter().collect()
}

impl Modules<'_> {
    /// The modules that re-export or define `path`, as the module `from` names it.
    fn passed(&self, from: &[String], path: &[String], depth: usize) -> Vec<Vec<String>> {
        let mut at = from.to_vec();
        for (index, name) in path.iter().enumerate() {
            match name.as_str() {
                "crate" => at.clear(),
                "self" => {}
                "super" => _ = at.pop(),
                _ if self.0.contains_key(&[&at, &path[index..=index]].concat()) => at.push(name.clone()),
                _ => {
                    let Some(file) = self.0.get(&at) else { return Vec::new() };
                    let used = file.product_paths().find(|used| depth < 8 && used.used_as.as_ref() == Some(name));
                    let further = used.map(|used| [&used.segments, &path[index + 1..]].concat());
                    let further = further.map_or(Vec::new(), |path| self.passed(&at, &path, depth + 1));
                    return [vec![at], further].concat();
                }
            }
        }
        vec![at]
    }
}

/// Maps `shard/mod.rs` to `shard` and `lib.rs` to the root; `None` for test modules and files outside of `dir`.
fn module_path(file: &SourceFile, dir: &str) -> Option<Vec<String>> {
    let mut path: Vec<String> =
        file.path.strip_prefix(dir)?.strip_suffix(".rs")?.split('/').map(String::from).collect();
    path.pop_if(|last| matches!(last.as_str(), "mod" | "lib"));
    (!file.is_test()).then_some(path)
}

/// Reports the imports in `dir` that are part of a cycle.
pub(crate) fn circles(files: &[SourceFile], dir: &str) -> Vec<String> {
    let imports = imports(files, dir);
    let found = imports.iter().filter(|import| reached(&imports, import.to).contains(import.from));
    found.map(|import| format!("{} -> {}: part of a circle", import.from, import.to)).collect()
}

/// Every file that `from` imports, directly or indirectly.
fn reached<'a>(imports: &[Import<'a>], from: &'a str) -> BTreeSet<&'a str> {
    let (mut seen, mut next) = (BTreeSet::from([from]), vec![from]);
    while let Some(at) = next.pop() {
        let first = imports.partition_point(|import| import.from < at);
        for import in imports[first..].iter().take_while(|import| import.from == at) {
            if seen.insert(import.to) {
                next.push(import.to);
            }
        }
    }
    seen
}

/// Checks that the modules of `dir` import only from lower layers, not from their own. `layers` starts at the top.
pub(crate) fn imports_against_layers(files: &[SourceFile], dir: &str, layers: &[&[&str]]) -> Vec<String> {
    let layer = |module| layers.iter().position(|modules| modules.contains(&module));
    let mut broken = Vec::new();
    for file in files.iter().filter(|file| file.path.starts_with(dir) && file.is_rust()) {
        let module = module_of(&file.path, dir);
        if module != "lib" && layer(module).is_none() {
            broken.push(format!("{}: its module is in no layer", file.path));
        }
    }
    // `crate::` paths start at the root of the crate, which may lie above `dir`.
    let root = dir.split_inclusive("src/").next().unwrap_or(dir);
    let is_inside = |import: &Import<'_>| import.from.starts_with(dir) && import.to.starts_with(dir);
    for Import { from, to } in imports(files, root).into_iter().filter(is_inside) {
        let (above, below) = (module_of(from, dir), module_of(to, dir));
        if above != below && layer(above) >= layer(below) {
            broken.push(format!("{from} -> {to}: against the layers"));
        }
    }
    broken
}

/// The top-level module of a file: `shard` for `engine/src/shard/mod.rs`.
fn module_of<'a>(file: &'a str, dir: &str) -> &'a str {
    let inner = file.strip_prefix(dir).unwrap_or(file);
    inner.split(['/', '.']).next().unwrap_or(inner)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn files(texts: &[(&str, &str)]) -> Vec<SourceFile> {
        texts.iter().map(|(path, text)| SourceFile::new(path, text)).collect()
    }

    /// The imports of `a/src/x.rs` in a crate where `y.rs` defines `Y` and `z/mod.rs` re-exports `z::inner::Z`.
    fn imported(text: &str) -> Vec<String> {
        let files = files(&[
            ("a/src/lib.rs", "mod x; mod y; mod z; pub struct Root;"),
            ("a/src/x.rs", text),
            ("a/src/y.rs", "pub struct Y;"),
            ("a/src/z/mod.rs", "mod inner; pub use self::inner::Z as Renamed; pub struct Own;"),
            ("a/src/z/inner.rs", "pub struct Z;"),
        ]);
        let found = imports(&files, "a/src/").into_iter().filter(|import| import.from == "a/src/x.rs");
        found.map(|import| import.to.trim_start_matches("a/src/").to_owned()).collect()
    }

    #[test]
    fn names_are_followed_to_the_file_that_defines_them() {
        let cases: [(&str, &[&str]); 16] = [
            ("use crate::y::Y;", &["y.rs"]),
            ("use crate::z::Renamed;", &["z/inner.rs", "z/mod.rs"]),
            ("fn f() { assert!(a, b: crate::y::Y) }", &["y.rs"]),
            ("use super::y::{self, Y as Other};", &["y.rs"]),
            ("use crate::{y::Y, z::{Own, Renamed}};", &["y.rs", "z/inner.rs", "z/mod.rs"]),
            ("use crate::z;\nfn f() { z::Renamed::new() }", &["z/inner.rs", "z/mod.rs"]),
            ("fn f() -> crate::y::Y { crate::y::Y }", &["y.rs"]),
            ("use crate::Root;", &[]),
            ("use other::y::Y;", &[]),
            ("// use crate::y::Y;", &[]),
            ("#[cfg(test)]\nmod tests { use crate::y::Y; }", &[]),
            ("#[cfg(test)]\nuse crate::y::Y;\nuse crate::z::Own;", &["z/mod.rs"]),
            ("pub(in crate::z) fn f() {}", &[]),
            ("fn f() -> impl Iterator<Item = u8> + use<'_> { g::<crate::y::Y>() }", &["y.rs"]),
            ("struct Own; use self::Own as Y;", &[]),
            ("fn f(x: u8) { std::mem::drop(x) }", &[]),
        ];
        for (text, expected) in cases {
            assert_eq!(imported(text), expected, "{text}");
        }
    }

    #[test]
    fn circles_are_found() {
        let circle = files(&[
            ("a/src/x.rs", "use crate::y::Y;"),
            ("a/src/y.rs", "use crate::z::Z;"),
            ("a/src/z.rs", "use crate::x::X;"),
            ("a/src/z/part.rs", "use super::Z;"),
        ]);
        assert_eq!(circles(&circle, "a/src/").len(), 3, "a part may import what it is a part of");
        assert_eq!(circles(&circle[..2], "a/src/"), Vec::<String>::new());
    }

    #[test]
    fn a_circle_through_a_re_export_is_found() {
        let circle = files(&[
            ("a/src/x.rs", "use crate::y::Y;"),
            ("a/src/y.rs", "mod part; pub use self::part::Y; use crate::x::X;"),
            ("a/src/y/part.rs", "pub struct Y;"),
        ]);
        assert_eq!(circles(&circle, "a/src/").len(), 2);
    }

    #[test]
    fn layers_are_checked_inside_a_module() {
        let files = files(&[
            ("a/src/m/mod.rs", "mod x; mod y;"),
            ("a/src/m/x.rs", "use crate::m::y::Y; use crate::z::Z;"),
            ("a/src/m/y.rs", "pub struct Y;"),
            ("a/src/z.rs", "pub struct Z;"),
        ]);
        assert_eq!(imports_against_layers(&files, "a/src/m/", &[&["mod"], &["x"], &["y"]]).len(), 0);
        assert_eq!(imports_against_layers(&files, "a/src/m/", &[&["mod"], &["y"], &["x"]]).len(), 1);
    }

    #[test]
    fn imports_against_the_layers_are_found() {
        let files = files(&[
            ("a/src/lib.rs", "mod top; mod left; mod right;"),
            ("a/src/top.rs", "use crate::left::X; use crate::right::Y;"),
            ("a/src/left/mod.rs", "mod part; use self::part::P;"),
            ("a/src/left/part.rs", "use crate::right::Y;"),
            ("a/src/right.rs", "pub struct Y;"),
        ]);
        let broken = |layers: &[&[&str]]| imports_against_layers(&files, "a/src/", layers).len();
        assert_eq!(broken(&[&["top"], &["left"], &["right"]]), 0);
        assert_eq!(broken(&[&["top"], &["left", "right"]]), 1);
        assert_eq!(broken(&[&["right"], &["left"], &["top"]]), 3);
        assert_eq!(broken(&[&["top"], &["left"]]), 3, "`right` is in no layer");
    }
}
