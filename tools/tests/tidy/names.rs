//! Keeps the JSON keys of serialized structs stable, because scripts and dashboards read them.
//!
//! Enums and objects built with `json!` are not checked. Neither is `net/`, whose wire format has no field names.

use std::collections::BTreeSet;

use crate::rules::SourceFile;
use crate::scan;

/// Checks that `known` lists exactly the fields of serialized structs, one `Struct.field` per line.
pub(crate) fn json_keys_stay(files: &[SourceFile], known: &str) -> Vec<String> {
    let shown = files.iter().filter(|file| !file.path.starts_with("net/"));
    let found: BTreeSet<String> = shown.flat_map(|file| fields(&scan::without_tests(&file.code))).collect();
    let known: BTreeSet<String> = known.lines().map(String::from).collect();
    let gone = known.difference(&found).map(|name| {
        format!(
            "{name} is gone: others read it; keep it for a release beside the better one, then take it off the list"
        )
    });
    let new = found.difference(&known).map(|name| format!("{name} is new: add it to the list"));
    gone.chain(new).collect()
}

fn fields(code: &str) -> Vec<String> {
    let mut found = Vec::new();
    for item in code.split("#[derive(").skip(1) {
        let (Some((derived, rest)), Some(open)) = (item.split_once(")]"), item.find('{')) else { continue };
        let head = item.get(derived.len() + 2..open).unwrap_or_default();
        let name = head.split_once("struct ").map(|(_, name)| name.split(['<', ' ']).next().unwrap_or_default());
        let (Some(name), false) = (name, scan::word(derived, "Serialize").is_empty()) else { continue };
        let end = rest.find("\n}").unwrap_or(rest.len());
        let body = rest[..end].split_once('{').map_or("", |(_, body)| body);
        let lines = body.lines().map(|line| line.trim().trim_start_matches("pub ").trim_start_matches("pub(crate) "));
        let names = lines.filter_map(|line| line.split_once(": ")).map(|(field, _)| field);
        found.extend(names.filter(|field| !field.contains(['#', ' '])).map(|field| format!("{name}.{field}")));
    }
    found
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
