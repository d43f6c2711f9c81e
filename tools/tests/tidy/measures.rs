//! Counts, prints and bounds figures about the structure of the code.
//!
//! `cargo test -p ringraft-tools --test tidy measures -- --nocapture` prints the figures.
//! The comment on each counter says how it counts. The module `samples` shows that each counter can fail.

use std::collections::{BTreeMap, BTreeSet};

use crate::rules::SourceFile;
use crate::{REPOSITORY, items, scan};

const GROUP_FOLDER: &str = "engine/src/group/";
/// The only files that may use the whole `Group` and the whole `Io`.
const GROUP_FILES: [&str; 2] = ["engine/src/group/mod.rs", "engine/src/group/ordering.rs"];
const FIELDS_MAX: usize = 12;
const METHODS_MAX: usize = 40;
const WAL_TEST_RATIO_MIN: f64 = 1.5;
const WAL_ASSERT_RATIO_MIN: f64 = 0.15;
/// Only one type may have each of these names. Any other name may be defined twice.
const UNIQUE_TYPE_NAMES: [&str; 4] = ["Change", "Connection", "Outcome", "Place"];
/// The forms of each private word, and the standard term to use instead.
const PRIVATE_WORDS: [(&[&str], &str); 7] = [
    (&["whisper", "whispers", "whispered"], "send"),
    (&["hear", "hears", "heard", "hearing", "unheard"], "receive"),
    (&["questions"], "requests or follower reads"),
    (&["asker", "askers"], "requester"),
    (&["town", "towns"], "test cluster"),
    (&["pulse", "pulses"], "heartbeat"),
    (&["doze", "dozes", "dozed", "dozing"], "quiesce"),
];

/// The result of one counter.
struct Measure {
    figure: String,
    violations: Vec<String>,
}

impl Measure {
    /// A count that must be zero.
    fn none_of(what: &str, violations: Vec<String>) -> Self {
        Self { figure: format!("{what}: {}", violations.len()), violations }
    }

    /// A ratio with a lower bound. It also fails if there was nothing to count.
    fn ratio(what: &str, count: usize, per: usize, min: f64) -> Self {
        let ratio = count as f64 / per as f64;
        let violation = (per == 0 || ratio < min).then(|| format!("{what} must be at least {min}"));
        Self { figure: format!("{what}: {count} / {per} = {ratio:.2}"), violations: violation.into_iter().collect() }
    }

    #[track_caller]
    fn enforce(self) {
        println!("{}", self.figure);
        assert!(self.violations.is_empty(), "\n{}\n", self.violations.join("\n"));
    }
}

fn rust_files<'a>(files: &'a [SourceFile], folder: &'a str) -> impl Iterator<Item = &'a SourceFile> {
    files.iter().filter(move |file| file.path.starts_with(folder) && file.path.ends_with(".rs"))
}

/// The path and blanked code of each file in `folder`, without test files and `#[cfg(test)]` items.
fn production<'a>(files: &'a [SourceFile], folder: &'a str) -> Vec<(&'a str, String)> {
    let kept = rust_files(files, folder).filter(|file| !items::is_test_file(file, files));
    kept.map(|file| (file.path.as_str(), scan::without_tests(&file.code))).collect()
}

/// Counts the fields and methods of each struct in the group's folder, outside tests.
///
/// Every function in an `impl` block counts as a method, including private ones, constructors and those of traits.
fn struct_sizes(files: &[SourceFile]) -> Measure {
    let sources = production(files, GROUP_FOLDER);
    let defines = |code: &str, name: &str| items::type_names(code).any(|defined| defined == name);
    let (mut group, mut fields_max, mut methods_max, mut violations) = (None, 0, 0, Vec::new());
    let mut blocks = Vec::new();
    for (path, code) in &sources {
        // If a file defines the type itself, its block does not count for a namesake in another file.
        blocks.extend(items::impls(code).map(|(name, count)| (name, defines(code, name).then_some(path), count)));
    }
    for (path, code) in &sources {
        for (name, fields) in items::structs(code) {
            let own = blocks.iter().filter(|(of, home, _)| *of == name && home.is_none_or(|home| home == path));
            let methods: usize = own.map(|(.., count)| count).sum();
            let size = format!("{name} has {fields} fields and {methods} methods");
            if fields > FIELDS_MAX || methods > METHODS_MAX {
                violations.push(format!("{path}: {size}; the bounds are {FIELDS_MAX} and {METHODS_MAX}: split it"));
            }
            if name == "Group" {
                group = Some(size);
            } else {
                (fields_max, methods_max) = (fields_max.max(fields), methods_max.max(methods));
            }
        }
    }
    violations.extend(group.is_none().then(|| format!("{GROUP_FOLDER} defines no struct Group")));
    let group = group.unwrap_or_default();
    Measure { figure: format!("{group}; its parts have at most {fields_max} and {methods_max}"), violations }
}

/// Counts the files of the engine with an `impl` block for `Group`, except those that define their own `Group`.
fn files_that_implement_group(files: &[SourceFile]) -> Measure {
    let mut sources = production(files, "engine/src/");
    sources.retain(|(path, code)| {
        items::impls(code).any(|(name, _)| name == "Group")
            && (path.starts_with(GROUP_FOLDER) || items::type_names(code).all(|name| name != "Group"))
    });
    let others = sources.iter().filter(|(path, _)| !GROUP_FILES.contains(path));
    let violations = others.map(|(path, _)| format!("{path}: `impl Group` belongs in {GROUP_FILES:?}")).collect();
    Measure { figure: format!("files with `impl Group`: {}", sources.len()), violations }
}

/// Counts the other files of the group's folder whose code names the type `Group` or `Io`.
fn parts_that_see_everything(files: &[SourceFile]) -> Measure {
    // In `Error::Io`, the word names a variant.
    let is_variant = |before: &str| {
        let owner = before.strip_suffix("::").and_then(|path| path.rsplit(|c: char| !c.is_alphanumeric()).next());
        owner.is_some_and(|owner| owner.starts_with(char::is_uppercase))
    };
    let parts = rust_files(files, GROUP_FOLDER).filter(|file| !GROUP_FILES.contains(&file.path.as_str()));
    let violations = parts.filter_map(|file| {
        let mut uses = ["Group", "Io"].iter().flat_map(|name| scan::word(&file.code, name));
        let line = uses.find(|found| !is_variant(&found.before))?.line;
        Some(format!("{}:{line}: names `Group` or `Io`; pass a part only what it needs", file.path))
    });
    Measure::none_of("files of parts that name `Group` or `Io`", violations.collect())
}

/// Divides the WAL's lines of tests by its lines of code.
///
/// Tests are `wal/tests` and all of `wal/src` that is under `#[cfg(test)]`. Code is the rest of `wal/src`.
/// Lines that are blank, or hold only a comment or the text of a string, do not count.
fn wal_test_ratio(files: &[SourceFile]) -> Measure {
    let lines = |code: &str| code.lines().filter(|line| !line.trim().is_empty()).count();
    let all = rust_files(files, "wal/src/").chain(rust_files(files, "wal/tests/"));
    let all: usize = all.map(|file| lines(&file.code)).sum();
    let code = production(files, "wal/src/").iter().map(|(_, code)| lines(code)).sum();
    Measure::ratio("wal: lines of tests per line of code", all - code, code, WAL_TEST_RATIO_MIN)
}

/// Divides the uses of `assert!`, `assert_eq!` and `assert_ne!` in `wal/src` by its `fn` items, both outside tests.
fn wal_assert_ratio(files: &[SourceFile]) -> Measure {
    let code: String = production(files, "wal/src/").into_iter().map(|(_, code)| code).collect();
    let asserts = ["assert!", "assert_eq!", "assert_ne!"].iter().flat_map(|name| scan::word_starts(&code, name));
    Measure::ratio("wal: asserts per function", asserts.count(), items::functions(&code).count(), WAL_ASSERT_RATIO_MIN)
}

/// Counts the parameters of `fn` items that are tuple patterns, in tests too. They hide a long list from clippy.
fn tuple_parameters(files: &[SourceFile]) -> Measure {
    let mut violations = Vec::new();
    for file in files {
        for (name, parameters) in items::functions(&file.code) {
            let tuples =
                parameters.iter().filter(|text| ["(", "&(", "&mut ("].iter().any(|open| text.starts_with(open)));
            violations.extend(
                tuples.map(|tuple| format!("{}: {name} takes `{tuple}`; use plain parameters or a struct", file.path)),
            );
        }
    }
    Measure::none_of("parameters that are tuple patterns", violations)
}

/// Counts the names that too many top-level types share. Tests, benches, fuzz targets and examples are exempt.
fn overused_type_names(files: &[SourceFile]) -> Measure {
    let mut sources = production(files, "");
    sources.retain(|(path, _)| !["/benches/", "/examples/", "/fuzz/"].iter().any(|folder| path.contains(folder)));
    sources.retain(|(path, _)| !path.starts_with("net/src/client/")); // a release has chosen these names
    let mut definitions: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for (path, code) in &sources {
        items::type_names(code).for_each(|name| definitions.entry(name).or_default().push(path));
    }
    definitions.retain(|name, paths| paths.len() > if UNIQUE_TYPE_NAMES.contains(name) { 1 } else { 2 });
    let violations =
        definitions.iter().map(|(name, paths)| format!("{name} is defined in {paths:?}; choose specific names"));
    Measure::none_of("type names that are defined too often", violations.collect())
}

/// Counts the paths and lines of Rust files that contain a private word, also as a part of an identifier.
///
/// String literals are exempt, because serialized names must not change.
fn private_words(files: &[SourceFile]) -> Measure {
    let mut violations = Vec::new();
    for file in rust_files(files, "") {
        let text = scan::without_literals(&file.text);
        // The path is reported as line 0.
        let text = format!("{}\n{text}", file.path);
        let lower = text.to_ascii_lowercase();
        let mut lines = BTreeSet::new();
        for (forms, standard) in PRIVATE_WORDS {
            for (at, form) in forms.iter().flat_map(|form| lower.match_indices(form)) {
                if !is_word_boundary(&text, at) || !is_word_boundary(&text, at + form.len()) {
                    continue;
                }
                let line = text[..at].matches('\n').count();
                if lines.insert(line) {
                    violations
                        .push(format!("{}:{line}: \"{form}\": use a standard term, such as {standard}", file.path));
                }
            }
        }
    }
    Measure::none_of("lines and paths with private words", violations)
}

/// Whether a word begins or ends at `at`, in prose, `snake_case` or `CamelCase`.
fn is_word_boundary(text: &str, at: usize) -> bool {
    let (Some(before), Some(after)) = (text[..at].chars().next_back(), text[at..].chars().next()) else { return true };
    !before.is_alphabetic() || !after.is_alphabetic() || (before.is_lowercase() && after.is_uppercase())
}

#[test]
fn the_group_and_its_parts_are_small() {
    struct_sizes(&REPOSITORY).enforce();
}

#[test]
fn two_files_implement_the_group() {
    files_that_implement_group(&REPOSITORY).enforce();
}

#[test]
fn no_part_of_a_group_sees_everything() {
    parts_that_see_everything(&REPOSITORY).enforce();
}

#[test]
fn the_wal_has_enough_tests() {
    wal_test_ratio(&REPOSITORY).enforce();
}

#[test]
fn the_wal_has_enough_asserts() {
    wal_assert_ratio(&REPOSITORY).enforce();
}

#[test]
fn no_parameter_is_a_tuple_pattern() {
    tuple_parameters(&REPOSITORY).enforce();
}

#[test]
fn type_names_are_specific() {
    overused_type_names(&REPOSITORY).enforce();
}

#[test]
fn the_code_uses_standard_terms() {
    private_words(&REPOSITORY).enforce();
}

mod samples {
    use super::*;

    const PART: &str = "engine/src/group/part.rs";

    fn files(texts: &[(&str, &str)]) -> Vec<SourceFile> {
        texts.iter().map(|(path, text)| SourceFile::new(path, text)).collect()
    }

    fn violations(counter: fn(&[SourceFile]) -> Measure, texts: &[(&str, &str)]) -> usize {
        counter(&files(texts)).violations.len()
    }

    #[test]
    fn one_field_or_method_too_many_fails() {
        let sized = |name: &str, fields, methods| {
            format!(
                "struct {name} {{ {} }}\nimpl {name} {{ {} }}",
                "a: u8, ".repeat(fields),
                "fn f() {} ".repeat(methods)
            )
        };
        let count = |group: &str, part: &str| violations(struct_sizes, &[(GROUP_FILES[0], group), (PART, part)]);
        let full = sized("Group", 12, 40);
        assert_eq!(count(&full, &sized("Part", 12, 40)), 0);
        assert_eq!(count(&full, &sized("Part", 13, 40)), 1);
        assert_eq!(count(&full, &sized("Part", 12, 41)), 1);
        assert_eq!(count(&sized("Group", 13, 40), ""), 1);
        assert_eq!(count(&full, "impl Group { fn g() {} }"), 1, "the methods of all files add up");
        assert_eq!(count("", ""), 1, "a renamed Group does not escape the count");
    }

    #[test]
    fn an_impl_of_the_group_in_another_file_fails() {
        for (path, expected) in [(GROUP_FILES[1], 0), (PART, 1), ("engine/src/shard/mod.rs", 1)] {
            assert_eq!(violations(files_that_implement_group, &[(path, "impl Group {}")]), expected, "{path}");
        }
    }

    #[test]
    fn a_part_that_names_the_whole_fails() {
        for (text, expected) in [("use crate::ports::Io;", 1), ("fn f(a: &Group)", 1), ("GroupId, Error::Io // Io", 0)]
        {
            assert_eq!(violations(parts_that_see_everything, &[(PART, text)]), expected, "{text}");
        }
        assert_eq!(violations(parts_that_see_everything, &[(GROUP_FILES[1], "Io")]), 0);
    }

    #[test]
    fn one_line_of_tests_too_few_fails() {
        let texts = [
            ("wal/tests/a.rs", "// comment\n\nfn a() {}"),
            ("wal/src/lib.rs", "mod b;\n// comment\nfn c() {\n}\n#[cfg(test)]\nmod fake;"),
            ("wal/src/b.rs", "fn b() {}"),
            ("wal/src/fake/mod.rs", "mod disk;"),
            ("wal/src/fake/disk.rs", "fn d() {\n}"),
            ("wal/benches/e.rs", "fn e() {}"),
        ];
        assert!(wal_test_ratio(&files(&texts)).figure.ends_with(" 6 / 4 = 1.50"));
        assert_eq!(violations(wal_test_ratio, &texts), 0);
        assert_eq!(violations(wal_test_ratio, &texts[1..]), 1);
        assert_eq!(violations(wal_test_ratio, &[]), 1);
    }

    #[test]
    fn one_assert_too_few_fails() {
        let base = "fn f() {}\n".repeat(19) + "fn g() { assert!(a); assert_eq!(a, b); }\n";
        for (more, expected) in
            [("assert_ne!(a, b)", 0), ("debug_assert!(a)", 1), ("#[cfg(test)]\nmod t { assert!(a) }", 1)]
        {
            assert_eq!(
                violations(wal_assert_ratio, &[("wal/src/lib.rs", &format!("{base}{more}"))]),
                expected,
                "{more}"
            );
        }
    }

    #[test]
    fn a_tuple_pattern_fails() {
        for (text, expected) in [
            ("fn f<F: Fn(u8) -> u8>(&self, (a, b): (u8, u8), &(c, d): &Pair) {}", 2),
            ("fn f(a: Map<u8, (u8, u8)>, g: fn((u8, u8))) { h(|(a, b)| a) }", 0),
        ] {
            assert_eq!(violations(tuple_parameters, &[("a.rs", text)]), expected, "{text}");
        }
    }

    #[test]
    fn one_definition_too_many_fails() {
        let twice = ("a/src/a.rs", "pub(crate) struct A;\nenum A {}\ntrait Place {}");
        for (path, text, expected) in [
            ("b/src/b.rs", "pub type A = u8;", 1),
            ("b/src/b.rs", "struct Place;", 1),
            ("b/src/b.rs", "impl T for B {\n    type A = u8;\n}", 0),
            ("b/tests/b.rs", "struct A;", 0),
        ] {
            assert_eq!(violations(overused_type_names, &[twice, (path, text)]), expected, "{path}: {text}");
        }
    }

    #[test]
    fn a_private_word_fails() {
        for text in ["let last_heard_us;", "struct MayDozeNow;", "PULSE_MS", "// \"Town\"", "/* it hears */"] {
            assert_eq!(violations(private_words, &[("a.rs", text)]), 1, "{text}");
        }
        assert_eq!(violations(private_words, &[("a/town.rs", "")]), 1);
        assert_eq!(violations(private_words, &[("a.rs", "#[serde(rename = \"heard\")] heartbeat // a dozen")]), 0);
    }
}
