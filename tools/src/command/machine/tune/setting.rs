//! A setting of the kernel that has one of a few values.

use serde::Serialize;

use super::tree::Tree;

/// The current value of a setting, and the values that the kernel offers.
#[derive(Debug)]
pub(super) struct Setting {
    path: String,
    pub(super) now: String,
    offered: Vec<String>,
}

/// One value that `ringraft tune --apply` writes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct TuningChange {
    /// The file of the kernel.
    pub(crate) path: String,
    /// The old value; write it back to undo the change.
    pub(crate) before: String,
    /// The new one.
    pub(crate) value: String,
}

impl Setting {
    /// Reads a file with a single value, or with all values and the current one in brackets: `none [mq-deadline]
    /// kyber`.
    pub(super) fn of_list(tree: &Tree, path: &str) -> Option<Self> {
        let text = tree.text(path)?;
        let words: Vec<&str> = text.split_whitespace().collect();
        let chosen = |word: &&str| word.strip_prefix('[')?.strip_suffix(']').map(String::from);
        let now = match words.as_slice() {
            [one] => chosen(one).unwrap_or_else(|| String::from(*one)),
            several => several.iter().find_map(chosen)?,
        };
        let offered = words.iter().map(|word| word.trim_matches(['[', ']']).to_owned()).collect();
        Some(Self { path: path.to_owned(), now, offered })
    }

    /// Reads the current value from one file and the offered values from another.
    pub(super) fn of_two(tree: &Tree, path: &str, offered: &str) -> Option<Self> {
        let now = tree.text(path).filter(|now| !now.is_empty())?;
        let offered = tree.text(offered).unwrap_or_default();
        Some(Self { path: path.to_owned(), now, offered: offered.split_whitespace().map(String::from).collect() })
    }

    /// The change to another value, if the kernel offers it.
    pub(super) fn to(&self, value: &str) -> Option<TuningChange> {
        let change = || TuningChange { path: self.path.clone(), before: self.now.clone(), value: value.to_owned() };
        self.offered.iter().any(|offered| offered == value).then(change)
    }
}
