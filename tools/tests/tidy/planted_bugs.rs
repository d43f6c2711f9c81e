//! Rules that keep the planted bugs out of production code, and the list of mutants in step with them.

use crate::source::SourceFile;

/// The file that declares the mutants.
const LIST: &str = "engine/mutants/src/lib.rs";
/// The only way for a crate to depend on the list.
const DEPENDENCY: &str = "ringraft-mutants = { workspace = true, optional = true }";

fn is_planted(file: &SourceFile) -> bool {
    file.path.ends_with("/planted.rs")
}

/// Only `planted.rs` files, the list and the `runners` name a mutant.
pub(crate) fn only_in_planted_files(files: &[SourceFile], runners: &[&str]) -> Vec<String> {
    let may = |file: &SourceFile| {
        is_planted(file) || file.is_under(&["engine/mutants/"]) || runners.contains(&file.path.as_str())
    };
    let names_one = |file: &SourceFile| file.words.contains("Mutant") || file.words.contains("ringraft_mutants");
    let broken = files.iter().filter(|file| names_one(file) && !may(file));
    broken.map(|file| format!("{}: a mutant belongs in a planted.rs", file.path)).collect()
}

/// Some `planted.rs` names each mutant of the list.
pub(crate) fn every_mutant_is_planted(files: &[SourceFile]) -> Vec<String> {
    let list = files.iter().find(|file| file.path == LIST).and_then(|file| file.text.split_once("\nmutants! {"));
    let Some((rows, _)) = list.and_then(|(_, rest)| rest.split_once("\n}")) else {
        return vec![format!("{LIST}: the list of mutants is missing")];
    };
    let names = rows.split("\";").filter_map(|row| Some(row.split_once(',')?.0.trim()));
    let is_used = |name: &str| files.iter().any(|file| is_planted(file) && file.words.contains(name));
    names.filter(|name| !is_used(name)).map(|name| format!("{LIST}: no planted.rs names {name}")).collect()
}

/// The list is an optional dependency, and only a feature `mutants` turns on that dependency or another such feature.
pub(crate) fn only_under_the_feature(files: &[SourceFile]) -> Vec<String> {
    let is_user = |file: &&SourceFile| file.path.ends_with("/Cargo.toml") && !file.path.starts_with("engine/mutants/");
    let is_allowed = |line: &str| line.starts_with('#') || line.starts_with("mutants = ") || line == DEPENDENCY;
    let mut broken = Vec::new();
    for file in files.iter().filter(is_user) {
        let lines = file.text.lines().filter(|line| line.contains("mutants") && !is_allowed(line));
        broken.extend(lines.map(|line| format!("{}: `{line}` brings mutants into a product build", file.path)));
    }
    broken
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mutant_in_production_code_is_found() {
        for (path, expected) in [("a/rules.rs", 1), ("a/planted.rs", 0), ("a/runner.rs", 0)] {
            let files = [SourceFile::new(path, "use a::Mutant;")];
            assert_eq!(only_in_planted_files(&files, &["a/runner.rs"]).len(), expected, "{path}");
        }
    }

    #[test]
    fn a_mutant_without_a_bug_is_found() {
        let files = [
            SourceFile::new(LIST, "\nmutants! {\n A, \"a\", \"x; y, z\";\n B, \"b\", \"x\";\n}"),
            SourceFile::new("a/planted.rs", "use Mutant::A; // Mutant::B"),
        ];
        assert_eq!(every_mutant_is_planted(&files), [format!("{LIST}: no planted.rs names B")]);
        assert_eq!(every_mutant_is_planted(&files[1..]).len(), 1, "the list is missing");
    }

    #[test]
    fn mutants_in_a_product_build_are_found() {
        let cases = [
            (DEPENDENCY, 0),
            ("mutants = [\"dep:ringraft-mutants\"]", 0),
            ("ringraft-mutants.workspace = true", 1),
            ("default = [\"mutants\"]", 1),
            ("ringraft-wal = { workspace = true, features = [\"mutants\"] }", 1),
        ];
        for (line, expected) in cases {
            assert_eq!(only_under_the_feature(&[SourceFile::new("a/Cargo.toml", line)]).len(), expected, "{line}");
        }
    }
}
