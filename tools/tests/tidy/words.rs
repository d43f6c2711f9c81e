//! Keeps one word for one thing in names, and usual English in messages.

use crate::source::SourceFile;

/// Words that no name may contain, and the word to use.
const REPLACED_WORDS: [(&str, &str); 2] = [("patience", "timeout"), ("folder", "directory")];

/// The names with such a word that users know, and the paths below which they are used: two of the client, a flag, and a key
/// of JSON output.
const NAMES_OF_USERS: [(&str, &[&str]); 4] = [
    ("disk_full_patience", &[""]),
    ("with_patience", &["net/client/"]),
    ("patience_seconds", &["tools/src/command/server/cluster.rs"]),
    ("folder", &["tools/src/chaos/runner.rs", "tools/src/command/experiment/chaos.rs"]),
];

/// Checks that only names that users know contain a replaced word.
pub(crate) fn names_use_the_usual_words(files: &[SourceFile]) -> Vec<String> {
    let mut broken = Vec::new();
    for file in files {
        for name in &file.words {
            let is_known = NAMES_OF_USERS.iter().any(|(known, paths)| known == name && file.is_under(paths));
            let replaced = REPLACED_WORDS.iter().find(|(word, _)| name.to_lowercase().contains(word));
            if let Some((word, usual)) = replaced
                && !is_known
            {
                broken.push(format!("{}: `{name}`: write {usual}, not {word}", file.path));
            }
        }
    }
    broken
}

/// Checks the strings outside of tests for wording that a user would find odd.
pub(crate) fn messages_use_usual_english(files: &[SourceFile]) -> Vec<String> {
    let mut broken = Vec::new();
    for file in files.iter().filter(|file| !file.is_test()) {
        for text in &file.strings {
            broken.extend(odd_wording(text).map(|advice| format!("{}: {text}: {advice}", file.path)));
        }
    }
    broken
}

fn odd_wording(text: &str) -> Option<&'static str> {
    let lowercase = text.to_lowercase();
    let words: Vec<&str> =
        lowercase.split(|letter: char| !letter.is_alphanumeric()).filter(|word| !word.is_empty()).collect();
    // A single word is a key of JSON output, which keeps its name.
    if words.len() > 1 && words.iter().any(|word| matches!(*word, "folder" | "folders")) {
        return Some("write directory, not folder");
    }
    (0..words.len()).find_map(|index| match words[index..] {
        ["is", "no", "longer", ..] => None,
        ["is", "no", ..] if !words[..index].ends_with(&["there"]) => Some("write \"is not a\", not \"is no\""),
        ["is", "wanted", ..] => Some("write \"expected\", not \"is wanted\""),
        _ => None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_replaced_word_is_found_unless_users_know_the_name() {
        let text = "fn lock(patience: u8, data_folder: u8) { with_patience(); }";
        assert_eq!(names_use_the_usual_words(&[SourceFile::new("net/client/src/a.rs", text)]).len(), 2);
        assert_eq!(names_use_the_usual_words(&[SourceFile::new("wal/src/a.rs", text)]).len(), 3);
    }

    #[test]
    fn odd_messages_are_found() {
        for (message, is_odd) in [
            ("{name} is no address", true),
            ("a number is wanted", true),
            ("cannot make the folder {path}", true),
            ("there is no leader", false),
            ("it is no longer a member", false),
            ("folder", false),
        ] {
            let file = SourceFile::new("a/src/lib.rs", &format!("fn f() {{ bail!({message:?}); }}"));
            assert_eq!(messages_use_usual_english(&[file]).len(), usize::from(is_odd), "{message}");
        }
    }
}
