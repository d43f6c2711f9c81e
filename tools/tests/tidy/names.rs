//! Keeps the JSON keys of serialized structs stable, because scripts and dashboards read them.
//!
//! Enums, structs that a macro defines and objects built with `json!` are not checked.
//! Neither is `net/`, whose wire format has no field names.

use std::collections::BTreeSet;

use crate::source::SourceFile;

/// Checks that `known` lists exactly the fields of serialized structs, one `Struct.field` per line.
pub(crate) fn json_keys_stay(files: &[SourceFile], known: &str) -> Vec<String> {
    let shown = files.iter().filter(|file| !file.path.starts_with("net/") || file.path.starts_with("net/src/status"));
    let found: BTreeSet<String> = shown.flat_map(|file| file.serialized.clone()).collect();
    let known: BTreeSet<String> = known.lines().map(String::from).collect();
    let gone = known.difference(&found).map(|name| {
        format!("{name} is gone: take it off the list, with an entry in the changelog if the manual names it")
    });
    let new = found.difference(&known).map(|name| format!("{name} is new: add it to the list"));
    gone.chain(new).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_that_is_gone_or_new_is_found() {
        let text = "#[derive(Debug, serde::Serialize)]\npub struct A {\n    /// x: y\n    pub one: u8,\n    two: Vec<u8>,\n}\n\
                    #[derive(Debug)]\nstruct B {\n    three: u8,\n}\n#[derive(Serialize)]\nenum C {\n    D { four: u8 },\n}\n";
        let files = [SourceFile::new("a/src/lib.rs", text)];
        assert_eq!(json_keys_stay(&files, "A.one\nA.two\n"), Vec::<String>::new());
        assert_eq!(json_keys_stay(&files, "A.one\n").len(), 1);
        assert_eq!(json_keys_stay(&files, "A.one\nA.two\nB.three\n").len(), 1);
    }
}
