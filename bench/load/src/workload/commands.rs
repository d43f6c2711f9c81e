//! A Redis command of the user's own mix, such as `3 SET session:__key__ __data__ EX 60`.
//!
//! The number is its weight. The placeholders are those of memtier_benchmark, and may be a part of a word.

use std::str::FromStr;

use ringraft_net::redis::commands;

use crate::targets::operation::FilledCommand;
use crate::targets::resp;

/// The most commands of a mix. Each has histograms of its own.
pub const COMMANDS_MAX: usize = 16;

const KEY: &str = "__key__";
const DATA: &str = "__data__";

/// The commands that need more than one reply, or that change the connection which all clients share.
const UNFIT: [&str; 13] = [
    "multi",
    "exec",
    "discard",
    "watch",
    "subscribe",
    "psubscribe",
    "ssubscribe",
    "monitor",
    "hello",
    "auth",
    "select",
    "reset",
    "quit",
];

/// A piece of a word.
#[derive(Clone, Debug, PartialEq)]
enum Piece {
    Text(String),
    Key,
    Data,
}

/// A command with its placeholders and its weight.
#[derive(Clone, Debug, PartialEq)]
pub struct CommandTemplate {
    /// The command as the user has written it, without the weight.
    pub text: String,
    pub(super) weight: f64,
    words: Vec<Vec<Piece>>,
    /// The word by whose slot a cluster is asked. If it is no key, the cluster redirects the command.
    routing_word: usize,
    /// False only for a command that is known to change nothing.
    may_write: bool,
}

impl FromStr for CommandTemplate {
    type Err = String;

    fn from_str(given: &str) -> Result<Self, String> {
        let given = given.trim();
        let (first, rest) = given.split_once(char::is_whitespace).unwrap_or((given, ""));
        let (weight, text) = match first.parse::<f64>() {
            Ok(weight) if weight > 0.0 && weight <= 1e9 => (weight, rest.trim_start()),
            Ok(_) => return Err("the weight must be above 0, and at most 1000000000".to_owned()),
            Err(_) => (1.0, given),
        };

        let words = shlex::split(text).ok_or("a quote is not closed")?;
        let name = words.first().ok_or("expected a command, such as '3 INCR count:__key__'")?.to_ascii_lowercase();
        let known = commands::find(name.as_bytes());
        if UNFIT.contains(&name.as_str()) || known.is_some_and(commands::Command::blocks) {
            return Err(format!("{name} cannot be part of a mix, whose clients share their connections"));
        }

        // Such a load would run, but with one key instead of many.
        let rest = text.replace(KEY, "").replace(DATA, "").to_ascii_lowercase();
        if [KEY, DATA, "__rand_int__"].iter().any(|placeholder| rest.contains(placeholder)) {
            return Err(format!("the placeholders are {KEY} and {DATA}, in lower case"));
        }

        // A script has its keys behind its text and their number.
        let first_key = if name.starts_with("eval") { 3 } else { 1 };
        let routing_word = match known {
            Some(command) if command.keys.0 > 0 => command.keys.0 as usize,
            _ => words.iter().position(|word| word.contains(KEY)).unwrap_or(first_key),
        };

        Ok(Self {
            text: text.to_owned(),
            weight,
            words: words.iter().map(|word| pieces_of(word)).collect(),
            routing_word,
            may_write: !known.is_some_and(commands::Command::reads),
        })
    }
}

fn pieces_of(word: &str) -> Vec<Piece> {
    let mut pieces = Vec::new();
    for (number, between_keys) in word.split(KEY).enumerate() {
        pieces.extend((number > 0).then_some(Piece::Key));
        for (number, text) in between_keys.split(DATA).enumerate() {
            pieces.extend((number > 0).then_some(Piece::Data));
            pieces.push(Piece::Text(text.to_owned()));
        }
    }
    pieces
}

impl CommandTemplate {
    /// Puts a key and a value in place of the placeholders.
    pub(super) fn fill(&self, key: &[u8], data: &[u8], filled: &mut FilledCommand) {
        let FilledCommand { encoded, routing_key, may_write, word } = filled;
        *may_write = self.may_write;
        routing_key.clear();
        encoded.clear();

        resp::header(encoded, b'*', self.words.len());
        for (position, pieces) in self.words.iter().enumerate() {
            word.clear();
            for piece in pieces {
                word.extend_from_slice(match piece {
                    Piece::Text(text) => text.as_bytes(),
                    Piece::Key => key,
                    Piece::Data => data,
                });
            }

            resp::append_word(encoded, word);
            if position == self.routing_word {
                routing_key.extend_from_slice(word);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use ringraft_net::redis::reply;

    use super::*;

    fn filled(text: &str) -> FilledCommand {
        let mut filled = FilledCommand::default();
        text.parse::<CommandTemplate>().unwrap().fill(b"k7", b"\r\nv", &mut filled);
        filled
    }

    #[test]
    fn placeholders_are_filled_also_within_words() {
        let set = filled(" 2.5 set user:{__key__}:__key__ 'a __data__' EX 60");
        assert_eq!(set.encoded, reply::command(&[b"set", b"user:{k7}:k7", b"a \r\nv", b"EX", b"60"]));
        assert_eq!((set.routing_key.as_slice(), set.may_write), (&b"user:{k7}:k7"[..], true));

        let get = filled("HGET users __key__");
        assert_eq!((get.routing_key.as_slice(), get.may_write), (&b"users"[..], false));
        assert_eq!(filled("EVAL 'return 1' 1 fixed").routing_key, b"fixed");
        assert_eq!(filled("PING").routing_key, b"");
    }

    #[test]
    fn what_cannot_be_sent_is_refused_with_its_reason() {
        for (text, reason) in [
            ("", "expected a command"),
            ("3", "expected a command"),
            ("0 GET a", "weight"),
            ("nan GET a", "weight"),
            ("GET 'a", "quote"),
            ("Multi", "share"),
            ("BLPOP q 0", "share"),
            ("GET __KEY__", "placeholders"),
            ("GET k:__rand_int__", "placeholders"),
        ] {
            assert!(text.parse::<CommandTemplate>().unwrap_err().contains(reason), "{text}");
        }
    }

    proptest! {
        #[test]
        fn any_text_is_refused_or_becomes_one_whole_command(text in "([ 'a-c3]|__key__|__data__|GET ){0,12}") {
            let is_whole = |filled: FilledCommand| resp::whole_reply(&filled.encoded) == Ok(Some(filled.encoded.len()));
            prop_assert!(text.parse::<CommandTemplate>().is_err() || is_whole(filled(&text)));
        }
    }
}
