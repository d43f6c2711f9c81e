//! Finds the items that `measures` counts: types, fields, methods, parameters and test modules.
//!
//! All functions read code that `scan::code` has blanked and rustfmt has formatted. Macros are not expanded.

use crate::rules::SourceFile;
use crate::scan;

/// The identifier at the start of `code`, or an empty string.
fn identifier(code: &str) -> &str {
    code.split(|c: char| !c.is_alphanumeric() && c != '_').next().unwrap_or_default()
}

/// Splits the bracketed list at the start of `code` at its commas. Also returns the code after the list.
fn list(code: &str) -> (Vec<&str>, &str) {
    let (mut open, mut start, mut elements) = (Vec::new(), 1, Vec::new());
    for (at, byte) in code.bytes().enumerate() {
        // `->` closes nothing, and `1 << 2` opens nothing.
        match byte {
            b'(' | b'[' | b'{' => open.push(byte),
            b'<' if !code[at..].trim_start_matches('<').starts_with([' ', '=']) => open.push(byte),
            b'>' if open.last() == Some(&b'<') && !code[..at].ends_with('-') => _ = open.pop(),
            b')' | b']' | b'}' => _ = open.pop(),
            _ => {}
        }
        if open.is_empty() || (open.len() == 1 && byte == b',') {
            elements.extend(code.get(start..at).map(str::trim).filter(|element| !element.is_empty()));
            start = at + 1;
        }
        if open.is_empty() {
            return (elements, &code[at + 1..]);
        }
    }
    (elements, "")
}

fn skip_generics(code: &str) -> &str {
    if code.starts_with('<') { list(code).1 } else { code }
}

/// Each item that `keyword` introduces: its name, and the code after its name and generics.
fn named<'a>(code: &'a str, keyword: &'a str) -> impl Iterator<Item = (&'a str, &'a str)> {
    scan::word_starts(code, keyword).filter_map(move |at| {
        let rest = code[at + keyword.len()..].trim_start();
        let name = identifier(rest);
        (!name.is_empty()).then(|| (name, skip_generics(&rest[name.len()..])))
    })
}

/// The name and the number of fields of each struct.
pub(crate) fn structs(code: &str) -> impl Iterator<Item = (&str, usize)> {
    named(code, "struct").map(|(name, rest)| {
        let open = if rest.starts_with('(') { Some(0) } else { scan::body_open(rest.as_bytes(), 0) };
        (name, open.map_or(0, |open| list(&rest[open..]).0.len()))
    })
}

/// The type and the number of functions of each `impl` block, whether or not it implements a trait.
pub(crate) fn impls(code: &str) -> impl Iterator<Item = (&str, usize)> {
    let begins_line = |at: &usize| code[..*at].rsplit('\n').next().is_some_and(|before| before.trim().is_empty());
    scan::word_starts(code, "impl").filter(begins_line).filter_map(|at| {
        let rest = skip_generics(&code[at + "impl".len()..]);
        let open = scan::body_open(rest.as_bytes(), 0)?;
        let path = rest[..open].rsplit(" for ").next()?.trim_start().split(['<', ' ', '\n']).next()?;
        let body = &rest[open..scan::body_close(rest.as_bytes(), open)];
        Some((path.rsplit("::").next()?, functions(body).count()))
    })
}

/// The name and the parameters of each `fn` item.
pub(crate) fn functions(code: &str) -> impl Iterator<Item = (&str, Vec<&str>)> {
    named(code, "fn").map(|(name, rest)| (name, list(rest).0))
}

/// The structs, enums, traits and type aliases that are defined at the top level of a file.
pub(crate) fn type_names(code: &str) -> impl Iterator<Item = &str> {
    let lines = code.lines().filter(|line| !line.starts_with(' '));
    lines.filter_map(|line| {
        ["struct", "enum", "trait", "type"].iter().find_map(|keyword| Some(named(line, keyword).next()?.0))
    })
}

/// Whether a file holds only tests: its path says so, or it is part of a module declared with `#[cfg(test)]`.
pub(crate) fn is_test_file(file: &SourceFile, files: &[SourceFile]) -> bool {
    if file.path.contains("/tests/") || file.path.ends_with("/tests.rs") || file.path.ends_with("_tests.rs") {
        return true;
    }
    let Some((above, name)) = module(file).rsplit_once('/') else { return false };
    let declares = |code: &str| code.contains(&format!("mod {name};"));
    let mut parents = files.iter().filter(|parent| parent.path.starts_with(above) && module(parent) == above);
    parents.any(|parent| {
        declares(&parent.code) && (!declares(&scan::without_tests(&parent.code)) || is_test_file(parent, files))
    })
}

/// `a/b` for both `a/b.rs` and `a/b/mod.rs`.
fn module(file: &SourceFile) -> &str {
    ["/mod.rs", "/lib.rs", "/main.rs", ".rs"].iter().find_map(|end| file.path.strip_suffix(end)).unwrap_or(&file.path)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commas_inside_types_do_not_separate_fields() {
        let code = "struct A;\nstruct B<T, U>(T, U);\n\
                    struct C { pub(crate) a: Map<fn() -> u8, u8>, b: [u8; 1 << 2], c: (u8, u8), }";
        assert_eq!(structs(code).collect::<Vec<_>>(), [("A", 0), ("B", 2), ("C", 3)]);
    }

    #[test]
    fn impl_blocks_belong_to_their_self_type() {
        let code = "impl<T: Into<u8>> A<T> { fn a(f: fn(u8)) {} fn b() -> impl Copy {} }\n\
                    impl From<A> for super::B { fn from(a: A) {} }";
        assert_eq!(impls(code).collect::<Vec<_>>(), [("A", 2), ("B", 1)]);
    }
}
