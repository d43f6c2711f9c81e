//! A parsed Redis reply, for applications.
//!
//! Invariant: no input causes a panic; lists nest at most [`DEPTH_MAX`] deep.

use super::command::{number_line, text_line};
use super::reply::PAIRS;

/// Maximum nesting depth of lists.
const DEPTH_MAX: usize = 8;

/// The reply to a command.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Value {
    /// Nothing, for example the value of a key that is absent.
    Null,
    /// A number.
    Integer(i64),
    /// A status text, such as `OK`.
    Text(String),
    /// Bytes, for example a value.
    Bytes(Vec<u8>),
    /// The command failed with this message.
    Error(String),
    /// Several replies. A pair, such as a field and its value, is a nested list of two.
    List(Vec<Self>),
}

impl Value {
    /// Parses RESP3. Returns `None` unless the bytes are exactly one reply.
    #[must_use]
    pub fn parse(bytes: &[u8]) -> Option<Self> {
        let (value, taken) = parse(bytes, 0)?;
        (taken == bytes.len()).then_some(value)
    }
}

fn parse(bytes: &[u8], depth: usize) -> Option<(Value, usize)> {
    let mark = *bytes.first()?;
    match mark {
        b'+' | b'-' => {
            let (text, taken) = text_line(bytes)?;
            let text = String::from_utf8_lossy(text).into_owned();
            Some((if mark == b'+' { Value::Text(text) } else { Value::Error(text) }, taken))
        }
        b':' => number_line(bytes, mark).map(|(number, taken)| (Value::Integer(number), taken)),
        b'_' => text_line(bytes).map(|(_, taken)| (Value::Null, taken)),
        b'$' => {
            let (length, start) = number_line(bytes, mark)?;
            let Ok(length) = usize::try_from(length) else { return Some((Value::Null, start)) };
            let end = start.checked_add(length)?;
            let value = bytes.get(start..end)?;
            bytes.get(end..)?.starts_with(b"\r\n").then(|| (Value::Bytes(value.to_vec()), end + 2))
        }
        b',' => text_line(bytes).map(|(text, taken)| (Value::Bytes(text.to_vec()), taken)),
        b'*' | b'~' | b'%' | PAIRS if depth < DEPTH_MAX => {
            let (count, mut taken) = number_line(bytes, mark)?;
            let Ok(count) = usize::try_from(count) else { return Some((Value::Null, taken)) };
            let mut list = Vec::new();
            for _ in 0..count {
                let (value, more) = match mark {
                    b'%' | PAIRS => parse_pair(&bytes[taken..], depth + 1)?,
                    _ => parse(&bytes[taken..], depth + 1)?,
                };
                list.push(value);
                taken += more;
            }
            Some((Value::List(list), taken))
        }
        _ => None,
    }
}

fn parse_pair(bytes: &[u8], depth: usize) -> Option<(Value, usize)> {
    let (first, start) = parse(bytes, depth)?;
    let (second, taken) = parse(&bytes[start..], depth)?;
    Some((Value::List(vec![first, second]), start + taken))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn every_kind_of_reply_is_read() {
        let list = Value::List(vec![
            Value::Null,
            Value::Integer(-3),
            Value::Text("OK".into()),
            Value::Bytes(b"a\r\n".to_vec()),
            Value::Error("ERR no".into()),
            Value::List(vec![]),
        ]);
        let text = b"*6\r\n_\r\n:-3\r\n+OK\r\n$3\r\na\r\n\r\n-ERR no\r\n*0\r\n";
        assert_eq!(Value::parse(text), Some(list));
        assert_eq!(Value::parse(b"$-1\r\n"), Some(Value::Null));
        for end in 0..text.len() {
            assert_eq!(Value::parse(&text[..end]), None);
        }
        let pair = Value::List(vec![Value::Bytes(b"a".to_vec()), Value::Bytes(b"1.5".to_vec())]);
        for list in [&b"%1\r\n$1\r\na\r\n,1.5\r\n"[..], b"&1\r\n$1\r\na\r\n,1.5\r\n"] {
            assert_eq!(Value::parse(list), Some(Value::List(vec![pair.clone()])));
        }
        assert_eq!(Value::parse(b"~1\r\n:1\r\n"), Some(Value::List(vec![Value::Integer(1)])));
        assert_eq!(Value::parse(b":1\r\n:2\r\n"), None, "two replies");
        assert_eq!(Value::parse(&b"*1\r\n".repeat(100)), None, "too deep");
    }

    proptest! {
        #[test]
        fn no_bytes_make_it_panic(bytes in prop::collection::vec(prop::sample::select(b"*$-+:_019\r\nk".to_vec()), 0..60)) {
            let _: Option<Value> = Value::parse(&bytes);
        }
    }
}
