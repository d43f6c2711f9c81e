//! Counts the texts with which a server has refused operations, so that a report can say why they failed.
//!
//! Invariant: the memory is bounded, whatever a server answers.

use std::collections::BTreeMap;

use ringraft_net::excerpt::{VALUE_CHARS_MAX, excerpt};

use super::operation::KEY_PREFIX;

/// Further different texts are not counted.
const TEXTS_MAX: usize = 64;

/// How often each text has come.
#[derive(Clone, Debug, Default)]
pub struct ErrorTexts(BTreeMap<String, u64>);

impl ErrorTexts {
    /// Counts one answer. The number of a key of the load becomes `N`, or no two texts would be the same.
    #[cold]
    pub(crate) fn note(&mut self, text: &str) {
        let mut parts = text.trim().split(KEY_PREFIX);
        let mut general = parts.next().unwrap_or_default().to_owned();
        for part in parts {
            general.extend([KEY_PREFIX, "N", part.trim_start_matches(|digit: char| digit.is_ascii_digit())]);
        }
        self.add(excerpt(general, VALUE_CHARS_MAX), 1);
    }

    fn add(&mut self, text: String, count: u64) {
        if self.0.len() < TEXTS_MAX || self.0.contains_key(&text) {
            *self.0.entry(text).or_default() += count;
        }
    }

    /// Adds what another thread or round has counted.
    pub fn merge(&mut self, other: &Self) {
        for (text, count) in &other.0 {
            self.add(text.clone(), *count);
        }
    }

    /// The texts with their counts.
    #[must_use]
    pub fn counts(&self) -> &BTreeMap<String, u64> {
        &self.0
    }
}

/// The texts of `counts`, the most frequent first.
#[must_use]
pub fn by_frequency(counts: &BTreeMap<String, u64>) -> Vec<(&str, u64)> {
    let mut texts: Vec<_> = counts.iter().map(|(text, count)| (text.as_str(), *count)).collect();
    texts.sort_by_key(|(_, count)| std::cmp::Reverse(*count));
    texts
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_that_differ_only_in_their_key_are_one_and_their_number_is_bounded() {
        let mut texts = ErrorTexts::default();
        for number in 0..1_000 {
            texts.note(&format!("may not write \"a:bench-{number:010}\"\x1b\r\n"));
            texts.note(&format!("other {number}"));
        }

        assert_eq!(by_frequency(texts.counts())[0], (r#"may not write "a:bench-N"\u{1b}"#, 1_000));
        assert_eq!(texts.counts().len(), TEXTS_MAX);
    }
}
