//! Encodes reply elements in RESP2 and RESP3.
//!
//! Invariant: text in a single-line reply can never terminate that line.

use super::command::{number_line, text_line};

/// A client's protocol version. It starts at 2; `HELLO 3` switches to 3.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Version {
    /// RESP2.
    #[default]
    Two,
    /// RESP3.
    Three,
}

/// The null array of RESP2.
const NO_LIST: &[u8] = b"*-1\r\n";

/// The type byte of [`pairs`].
pub(super) const PAIRS: u8 = b'&';

/// `+OK`.
pub fn simple(out: &mut Vec<u8>, text: &str) {
    line(out, b'+', text);
}

/// An error. Its first word tells clients what to do.
pub fn error(out: &mut Vec<u8>, text: &str) {
    line(out, b'-', text);
}

fn line(out: &mut Vec<u8>, mark: u8, text: &str) {
    out.push(mark);
    out.extend(text.bytes().map(|byte| if matches!(byte, b'\r' | b'\n') { b' ' } else { byte }));
    out.extend_from_slice(b"\r\n");
}

/// An integer.
pub fn integer(out: &mut Vec<u8>, number: i64) {
    numbered(out, b':', number);
}

/// A string of any bytes.
pub fn bulk(out: &mut Vec<u8>, bytes: &[u8]) {
    out.reserve(bytes.len() + 16);
    numbered(out, b'$', bytes.len() as i64);
    out.extend_from_slice(bytes);
    out.extend_from_slice(b"\r\n");
}

/// A null.
pub fn null(out: &mut Vec<u8>, version: Version) {
    out.extend_from_slice(if version == Version::Two { b"$-1\r\n" } else { b"_\r\n" });
}

/// A null array. Replicas use the RESP2 form, because RESP3 does not distinguish it from other nulls.
pub fn null_array(out: &mut Vec<u8>, version: Version) {
    out.extend_from_slice(if version == Version::Two { NO_LIST } else { b"_\r\n" });
}

/// Converts replies from the replicas' format (RESP3 plus [`pairs`]) to the client's version.
pub fn translated(out: &mut Vec<u8>, mut replies: &[u8], version: Version) {
    if version == Version::Three && !replies.contains(&PAIRS) {
        return if replies == NO_LIST { null(out, version) } else { out.extend_from_slice(replies) };
    }
    let mut paired = 0_usize; // parts of pairs that follow
    while let Some((line, end)) = text_line(replies) {
        let count = |mark| number_line(replies, mark).and_then(|(count, _)| usize::try_from(count).ok()).unwrap_or(0);
        if version == Version::Three && paired > 0 && paired.is_multiple_of(2) {
            array(out, 2);
        }
        paired = paired.saturating_sub(1);
        let (start, has_body) = (end, matches!(replies[0], b'$' | b'='));
        let end = if has_body { replies.len().min(start + count(replies[0]) + 2) } else { start };
        match (replies[0], version) {
            (PAIRS, _) => {
                let pairs = count(PAIRS);
                paired = 2 * pairs;
                array(out, if version == Version::Three { pairs } else { paired });
            }
            (_, Version::Three) => out.extend_from_slice(&replies[..end]),
            (b'_', _) => null(out, version),
            (b'%', _) => array(out, 2 * count(b'%')),
            (b'~', _) => array(out, count(b'~')),
            (b',' | b'(', _) => bulk(out, line),
            (b'=', _) => bulk(out, replies.get(start + FORMAT_BYTES + 1..end - 2).unwrap_or_default()),
            _ => out.extend_from_slice(&replies[..end]),
        }
        replies = &replies[end..];
    }
}

/// The header of `count` pairs of scalar replies. Only replicas write it. [`translated`] turns it into an array of
/// arrays for RESP3, or a flat array of twice the length for RESP2.
pub fn pairs(out: &mut Vec<u8>, count: usize) {
    numbered(out, PAIRS, count as i64);
}

/// The header of a RESP3 set with `count` members.
pub fn set(out: &mut Vec<u8>, count: usize) {
    numbered(out, b'~', count as i64);
}

/// A RESP3 floating-point number.
pub fn double(out: &mut Vec<u8>, number: f64) {
    line(out, b',', &decimal(number));
}

/// A RESP3 integer of any size, given as its digits.
pub fn big_number(out: &mut Vec<u8>, digits: &str) {
    line(out, b'(', digits);
}

/// The length of the format of a verbatim string.
const FORMAT_BYTES: usize = 3;

/// A RESP3 text with the name of its format, such as `txt`. The name is cut or padded to three bytes.
pub fn verbatim(out: &mut Vec<u8>, format: &[u8], text: &[u8]) {
    numbered(out, b'=', (FORMAT_BYTES + 1 + text.len()) as i64);
    out.extend(format.iter().chain(&[b' '; FORMAT_BYTES]).take(FORMAT_BYTES));
    out.extend_from_slice(&[b":", text, b"\r\n"].concat());
}

/// Whole numbers below this magnitude are formatted as integers.
const INTEGER_MAX: f64 = 9e18;

/// Formats a number as Redis does, with the fewest digits that round-trip.
#[must_use]
pub fn decimal(number: f64) -> String {
    if !number.is_finite() {
        return number.to_string().to_lowercase();
    }
    if number.fract() == 0.0 && number.abs() < INTEGER_MAX {
        return (number as i64).to_string();
    }
    let text = format!("{number:e}");
    let (digits, exponent) = text.split_once('e').unwrap_or((&text, "0"));
    let digit_count = digits.bytes().filter(u8::is_ascii_digit).count() as i32;
    let exponent: i32 = exponent.parse().unwrap_or_default();
    let zeros = exponent + 1 - digit_count; // after the digits, or before them if negative
    let is_plain = if zeros >= 0 { exponent < digit_count + 7 } else { zeros > -7 || exponent.abs() < 4 };
    if is_plain { number.to_string() } else { format!("{digits}e{exponent:+}") }
}

/// The header of an array with `count` elements.
pub fn array(out: &mut Vec<u8>, count: usize) {
    numbered(out, b'*', count as i64);
}

/// The header of a map with `count` key-value pairs.
pub fn map(out: &mut Vec<u8>, count: usize, version: Version) {
    match version {
        Version::Two => array(out, 2 * count),
        Version::Three => numbered(out, b'%', count as i64),
    }
}

fn numbered(out: &mut Vec<u8>, mark: u8, number: i64) {
    out.push(mark);
    out.extend_from_slice(itoa::Buffer::new().format(number).as_bytes());
    out.extend_from_slice(b"\r\n");
}

/// A whole command, as a client sends it.
#[must_use]
pub fn command(words: &[&[u8]]) -> Vec<u8> {
    let mut out = Vec::new();
    array(&mut out, words.len());
    words.iter().for_each(|word| bulk(&mut out, word));
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn golden_bytes() {
        let mut out = Vec::new();
        simple(&mut out, "OK");
        error(&mut out, "ERR one\r\n+two");
        integer(&mut out, -2);
        bulk(&mut out, b"a\r\n");
        for version in [Version::Two, Version::Three] {
            null(&mut out, version);
            map(&mut out, 1, version);
        }
        let expected = "+OK\r\n-ERR one  +two\r\n:-2\r\n$3\r\na\r\n\r\n$-1\r\n*2\r\n_\r\n%1\r\n";
        assert_eq!(String::from_utf8(out.clone()).unwrap(), expected);
        out.clear();
        let replies = b"*3\r\n_\r\n$5\r\n_\r\n_x\r\n$0\r\n\r\n:1\r\n";
        translated(&mut out, replies, Version::Three);
        assert_eq!(out, replies);
        out.clear();
        translated(&mut out, replies, Version::Two);
        assert_eq!(out, b"*3\r\n$-1\r\n$5\r\n_\r\n_x\r\n$0\r\n\r\n:1\r\n");
        assert_eq!(command(&[b"GET", b"k"]), b"*2\r\n$3\r\nGET\r\n$1\r\nk\r\n");
    }

    #[test]
    fn pairs_are_lists_or_one_list() {
        let mut replies = Vec::new();
        pairs(&mut replies, 2);
        for (member, score) in [(b"&", 1.5), (b"b", f64::INFINITY)] {
            bulk(&mut replies, member);
            double(&mut replies, score);
        }
        set(&mut replies, 1);
        integer(&mut replies, 7);
        map(&mut replies, 1, Version::Three);
        let encoded = |version| {
            let mut out = Vec::new();
            translated(&mut out, &replies, version);
            String::from_utf8(out).unwrap().replace("\r\n", " ")
        };
        assert_eq!(encoded(Version::Three), "*2 *2 $1 & ,1.5 *2 $1 b ,inf ~1 :7 %1 ");
        let mut nothing = Vec::new();
        translated(&mut nothing, b"*-1\r\n", Version::Three);
        translated(&mut nothing, b"*-1\r\n", Version::Two);
        assert_eq!(nothing, b"_\r\n*-1\r\n");
        assert_eq!(encoded(Version::Two), "*4 $1 & $3 1.5 $1 b $3 inf *1 :7 *2 ");
    }

    #[test]
    fn decimals_are_short() {
        let cases = [
            (0.0, "0"),
            (-0.0, "0"),
            (1_700_000_000.0, "1700000000"),
            (1e15, "1000000000000000"),
            (3.0, "3"),
            (1.5, "1.5"),
            (-17.25, "-17.25"),
            (1e7, "10000000"),
            (123_456_789.0, "123456789"),
            (1e21, "1e+21"),
            (0.001, "0.001"),
            (1e-9, "1e-9"),
            (1.25e-9, "1.25e-9"),
            (f64::NEG_INFINITY, "-inf"),
        ];
        for (number, text) in cases {
            assert_eq!(decimal(number), text);
        }
    }
}
