//! The rules that keep what is only there for releases out of the rest of the code.

use crate::source::SourceFile;

/// Whether this is the `compat.rs` of a crate, or a part of it.
pub(crate) fn is_compat(path: &str) -> bool {
    path.ends_with("/src/compat.rs") || path.contains("/src/compat/")
}

/// Other files only export what is in `compat.rs` under its old path.
pub(crate) fn compat_is_only_exported(files: &[SourceFile]) -> Vec<String> {
    let uses = |line: &str| line.contains("compat::") && !line.starts_with("pub use ");
    let product = files.iter().filter(|file| file.is_rust() && file.path.contains("/src/") && !is_compat(&file.path));
    product.filter(|file| file.text.lines().any(uses)).map(|file| format!("{}: uses compat", file.path)).collect()
}

/// `list` has the commit of one release per line. Only the fixtures name the commits.
pub(crate) fn hashes_stay_in_their_place(files: &[SourceFile], list: &str) -> Vec<String> {
    let names_one = |file: &&SourceFile| list.lines().any(|release| file.text.contains(release));
    let others = files.iter().filter(names_one);
    others.map(|file| format!("{}: name a release by its number or its protocol", file.path)).collect()
}

#[test]
fn a_use_of_compat_and_a_stray_hash_are_found() {
    for (path, text, count) in [
        ("a/src/b.rs", "pub use crate::compat::Old;", 0),
        ("a/src/b.rs", "use crate::compat::Old;", 1),
        ("a/src/compat/b.rs", "use crate::compat::Old;", 0),
    ] {
        assert_eq!(compat_is_only_exported(&[SourceFile::new(path, text)]).len(), count, "{path}: {text}");
    }
    let files = ["README.md", "tools/docs/upgrade.md"].map(|path| SourceFile::new(path, "abc1234 and 0.1.1"));
    assert_eq!(hashes_stay_in_their_place(&files, "abc1234\n").len(), 2);
    assert_eq!(hashes_stay_in_their_place(&files, "def5678\n").len(), 0);
}
