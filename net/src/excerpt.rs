//! Makes a user's text fit into a message: one line, short, and without characters that a terminal would obey.

use std::fmt::Display;

/// Characters that are shown of one value or name.
pub const VALUE_CHARS_MAX: usize = 200;
/// Characters that are shown of a message which may contain such values.
pub const MESSAGE_CHARS_MAX: usize = 1_000;

/// Escapes the control characters in `text`. If the text is longer than `chars_max`, only its start and end are kept.
pub fn excerpt(text: impl Display, chars_max: usize) -> String {
    let text = text.to_string();
    let count = text.chars().count();
    if count <= chars_max {
        return escaped(text.chars());
    }
    let half = chars_max / 2;
    let (first, last) = (escaped(text.chars().take(half)), escaped(text.chars().skip(count - half)));
    format!("{first}[{} more characters]{last}", count - 2 * half)
}

fn escaped(characters: impl Iterator<Item = char>) -> String {
    let mut shown = String::new();
    for character in characters {
        // The two ranges hold Unicode's line and paragraph separators and its controls for the writing direction.
        if character.is_control() || matches!(character, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}') {
            shown.extend(character.escape_default());
        } else {
            shown.push(character);
        }
    }
    shown
}

/// A word of a command that a message suggests, quoted for a shell if it needs that.
#[must_use]
pub fn shell_word(word: &str) -> String {
    // Only a NUL is refused, and no argument or path has one.
    shlex::try_quote(word).map_or_else(|_| word.to_owned(), String::from)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn ordinary_text_stays_and_a_long_one_keeps_its_ends() {
        assert_eq!(excerpt(r#"C:\größe "x""#, 12), r#"C:\größe "x""#);
        assert_eq!(excerpt("a\n\u{1b}[2J", 12), r"a\n\u{1b}[2J");
        assert_eq!(excerpt("äbcdefgh", 4), "äb[4 more characters]gh");
    }

    proptest! {
        #[test]
        fn a_shell_reads_a_quoted_word_back(word in "[a-z '\"$=,*\\\\\nü]{0,8}") {
            prop_assert_eq!(shlex::split(&shell_word(&word)), Some(vec![word]));
        }

        #[test]
        fn any_text_becomes_one_short_line(text in prop::collection::vec(any::<char>(), 0..300), chars_max in 0..40_usize) {
            let shown = excerpt(String::from_iter(text), chars_max);
            prop_assert!(!shown.contains(char::is_control) && shown.chars().count() <= 8 * chars_max + 21);
        }
    }
}
