//! Builds the import graph of a crate's files, and checks it for cycles and layer violations.
//!
//! Invariants: a name is followed through every `use` to the file that defines it, so re-exports neither hide nor add
//! imports. Tests are ignored.
//! A submodule may use items of its parent module, so that an `impl` can span several files.
//! Macro expansions, and method calls on a type that is not named, are not detected.

use std::collections::{BTreeMap, BTreeSet};

use crate::rules::SourceFile;
use crate::scan;

/// An edge of the graph: one file uses an item of another.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Import<'a> {
    pub(crate) from: &'a str,
    pub(crate) to: &'a str,
}

/// An imported path and its local name.
struct Used {
    path: Vec<String>,
    name: String,
}

struct Module<'a> {
    file: &'a str,
    uses: Vec<Used>,
    /// Paths outside of `use` items.
    named: Vec<Vec<String>>,
}

/// The modules of one crate by their path from its root.
struct Modules<'a>(BTreeMap<Vec<String>, Module<'a>>);

/// All imports between the files of the crate in `folder`, sorted.
pub(crate) fn imports<'a>(files: &'a [SourceFile], folder: &str) -> Vec<Import<'a>> {
    let modules = Modules::of(files, folder);
    let mut found = BTreeSet::new();
    for (path, module) in &modules.0 {
        let paths = module.uses.iter().map(|used| &used.path).chain(&module.named);
        let targets = paths.filter_map(|named| modules.home_of(path, named, 0));
        let others = targets.filter(|target| !path.starts_with(target));
        found.extend(others.map(|target| Import { from: module.file, to: modules.0[&target].file }));
    }
    found.into_iter().collect()
}

impl<'a> Modules<'a> {
    fn of(files: &'a [SourceFile], folder: &str) -> Self {
        let modules = files.iter().filter_map(|file| {
            let path = module_path(file.path.strip_prefix(folder)?)?;
            let code = scan::without_tests(&file.code);
            let (uses, rest) = uses(&code);
            Some((path, Module { file: &file.path, uses, named: paths(&rest) }))
        });
        Self(modules.collect())
    }

    /// The module that defines the path `named`, resolved from the module `from`; `None` if it is in another crate.
    fn home_of(&self, from: &[String], named: &[String], depth: usize) -> Option<Vec<String>> {
        let mut at = from.to_vec();
        for (place, name) in named.iter().enumerate() {
            match name.as_str() {
                "crate" => at.clear(),
                "self" => {}
                "super" => _ = at.pop(),
                _ => {
                    at.push(name.clone());
                    if self.0.contains_key(&at) {
                        continue;
                    }
                    at.pop();
                    let used = self.0.get(&at)?.uses.iter().find(|used| used.name == *name);
                    return match used {
                        Some(used) if depth < 8 && used.path != named => {
                            let path: Vec<String> = used.path.iter().chain(&named[place + 1..]).cloned().collect();
                            self.home_of(&at, &path, depth + 1)
                        }
                        _ if place == 0 => None,
                        _ => Some(at),
                    };
                }
            }
        }
        self.0.contains_key(&at).then_some(at)
    }
}

/// Maps `shard/mod.rs` to `shard` and `lib.rs` to the root; `None` for test modules and other files.
fn module_path(file: &str) -> Option<Vec<String>> {
    let mut path: Vec<String> = file.strip_suffix(".rs")?.split('/').map(String::from).collect();
    path.pop_if(|last| matches!(last.as_str(), "mod" | "lib"));
    (!path.iter().any(|name| name == "tests" || name.ends_with("_tests"))).then_some(path)
}

/// The imports of a file's `use` items, and the code without those items.
fn uses(code: &str) -> (Vec<Used>, String) {
    let (mut found, mut rest) = (Vec::new(), String::new());
    for statement in code.split_inclusive(';') {
        let start = scan::word_starts(statement, "use").find(|at| statement[at + 3..].starts_with(' '));
        match start.filter(|_| statement.ends_with(';')) {
            Some(start) => {
                expand(&statement[start + 4..statement.len() - 1], &[], &mut found);
                rest.push_str(&statement[..start]);
            }
            None => rest.push_str(statement),
        }
    }
    (found, rest)
}

/// Expands `a::{b, c as d}` into `a::b` named `b` and `a::c` named `d`.
fn expand(tree: &str, before: &[String], found: &mut Vec<Used>) {
    let (path, inner) = match tree.split_once('{') {
        Some((path, inner)) => (path, inner.rsplit_once('}').map(|(inner, _)| inner)),
        None => (tree, None),
    };
    let (path, alias) = path.split_once(" as ").unwrap_or((path, ""));
    let names = path.split("::").map(str::trim).filter(|name| !name.is_empty()).map(String::from);
    let mut path: Vec<String> = before.iter().cloned().chain(names).collect();
    if let Some(inner) = inner {
        return split(inner).into_iter().for_each(|tree| expand(tree, &path, found));
    }
    path.pop_if(|last| last == "self" && !before.is_empty());
    let name = if alias.is_empty() { path.last().cloned().unwrap_or_default() } else { alias.trim().to_owned() };
    if !path.is_empty() {
        found.push(Used { path, name });
    }
}

/// Splits at the commas outside of nested braces.
fn split(list: &str) -> Vec<&str> {
    let (mut depth, mut start, mut parts) = (0_i32, 0, Vec::new());
    for (at, byte) in list.bytes().enumerate() {
        match byte {
            b'{' => depth += 1,
            b'}' => depth -= 1,
            b',' if depth == 0 => {
                parts.push(&list[start..at]);
                start = at + 1;
            }
            _ => {}
        }
    }
    parts.push(&list[start..]);
    parts
}

/// Every `a::b` in code without `use` items, except in visibilities (`pub(in a::b)`).
fn paths(code: &str) -> Vec<Vec<String>> {
    let is_path = |c: char| c.is_alphanumeric() || matches!(c, '_' | ':');
    let words = code.split(|c: char| !is_path(c)).scan("", |before, word| {
        let after_in = *before == "in";
        *before = word;
        Some((after_in, word))
    });
    let named = words.filter(|(after_in, word)| !after_in && word.contains("::") && !word.starts_with(':'));
    named.map(|(_, word)| word.split("::").filter(|name| !name.is_empty()).map(String::from).collect()).collect()
}

/// Reports the imports in `folder` that are part of a cycle.
pub(crate) fn circles(files: &[SourceFile], folder: &str) -> Vec<String> {
    let found = in_circles(&imports(files, folder));
    found.iter().map(|import| format!("{} -> {}: part of a circle", import.from, import.to)).collect()
}

/// The imports that lie on a cycle.
fn in_circles<'a>(imports: &[Import<'a>]) -> Vec<Import<'a>> {
    let mut left = imports.to_vec();
    loop {
        // A file without incoming or without outgoing imports is on no cycle.
        let (from, to): (BTreeSet<_>, BTreeSet<_>) = left.iter().map(|import| (import.from, import.to)).unzip();
        let before = left.len();
        left.retain(|import| to.contains(import.from) && from.contains(import.to));
        if left.len() == before {
            return left.iter().filter(|import| reached(&left, import.to).contains(import.from)).cloned().collect();
        }
    }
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

/// Checks that the modules of `folder` import only from lower layers, not from their own. `layers` starts at the top.
pub(crate) fn imports_against_layers(files: &[SourceFile], folder: &str, layers: &[&[&str]]) -> Vec<String> {
    let layer = |module| layers.iter().position(|modules| modules.contains(&module));
    let mut broken = Vec::new();
    for file in files.iter().filter(|file| file.path.starts_with(folder) && file.path.ends_with(".rs")) {
        let module = module_of(&file.path, folder);
        if module != "lib" && layer(module).is_none() {
            broken.push(format!("{}: its module is in no layer", file.path));
        }
    }
    // `crate::` paths start at the root of the crate, which may lie above `folder`.
    let root = folder.split_inclusive("src/").next().unwrap_or(folder);
    let is_inside = |import: &Import<'_>| import.from.starts_with(folder) && import.to.starts_with(folder);
    for Import { from, to } in imports(files, root).into_iter().filter(is_inside) {
        let (above, below) = (module_of(from, folder), module_of(to, folder));
        if above != below && layer(above) >= layer(below) {
            broken.push(format!("{from} -> {to}: against the layers"));
        }
    }
    broken
}

/// The top-level module of a file: `shard` for `engine/src/shard/mod.rs`.
fn module_of<'a>(file: &'a str, folder: &str) -> &'a str {
    let inner = file.strip_prefix(folder).unwrap_or(file);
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
        let cases: [(&str, &[&str]); 14] = [
            ("use crate::y::Y;", &["y.rs"]),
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
