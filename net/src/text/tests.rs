//! Tests that a text is the same however it was saved.

use proptest::prelude::*;

use super::*;

fn utf16(text: &str, unit: fn(u16) -> [u8; 2]) -> Vec<u8> {
    text.encode_utf16().flat_map(unit).collect()
}

/// Gives its bytes in pieces of this size.
struct Pieces<'a>(&'a [u8], usize);

impl Read for Pieces<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.0.by_ref().take(self.1 as u64).read(buffer)
    }
}

fn lines_of(source: impl Read, charset: Option<Charset>) -> Result<Vec<Vec<u8>>, TextError> {
    let mut lines = Lines::open(source, charset)?;
    std::iter::from_fn(|| lines.next_line(false).transpose()).collect()
}

#[test]
fn utf16_without_a_mark_is_refused_at_its_first_line_unless_it_is_named() {
    for (unit, encoding) in [(u16::to_le_bytes as fn(u16) -> [u8; 2], UTF_16LE), (u16::to_be_bytes, UTF_16BE)] {
        for text in ["a=ü", "a\tМосква\r\nb\t上海", "Ж\t1\nЯ\t2\n", "Ж=1\r\n"] {
            let file = utf16(text, unit);
            let first = Lines::open(&file[..], None).unwrap().next_line(false);
            assert!(matches!(first, Err(TextError::Nul)), "{text:?} in {encoding:?}: {first:?}");

            let named = lines_of(&file[..], Some(Charset::Named(encoding))).unwrap();
            assert_eq!(named, Vec::from_iter(text.lines().map(str::as_bytes)));
        }

        // A line of only non-Latin characters shows no NUL before its end. It has no separator, so it is not a pair.
        assert!(matches!(lines_of(&utf16("Ж\n", unit)[..], None), Err(TextError::Nul)));
    }
}

#[test]
fn the_nuls_of_an_export_are_not_taken_for_utf16() {
    for line in [&b"k\ta\0b\0c\0"[..], b"ab\t\0\0\0\0", b"user\0ada\tBerlin"] {
        assert!(is_plain(line));
        assert_eq!(lines_of(&[line, b"\n", line, b"\n"].concat()[..], None).unwrap(), [line, line]);
    }
}

#[test]
fn a_ctrl_z_at_the_very_end_is_refused() {
    assert!(matches!(lines_of(&b"a\nb\x1a"[..], None), Err(TextError::CtrlZ)));
    assert_eq!(lines_of(&b"a\x1a\n"[..], None).unwrap(), [b"a\x1a"]);
    assert_eq!(lines_of(&b"b\x1a"[..], Some(Charset::Bytes)).unwrap(), [b"b\x1a"]);
}

#[test]
fn a_mark_is_dropped_where_files_were_joined() {
    assert_eq!(decode("\u{feff}a\n\u{feff}\u{fffd}".as_bytes()).unwrap(), "a\n\u{fffd}\n");
}

#[test]
fn lines_that_end_with_cr_may_exceed_the_bound_together() {
    let line = [vec![b'a'; LINE_BYTES_MAX / 2], vec![b'\r']].concat();
    let lengths = Vec::from_iter(lines_of(&line.repeat(3)[..], None).unwrap().iter().map(Vec::len));
    assert_eq!(lengths, [LINE_BYTES_MAX / 2; 3]);
}

#[test]
fn what_is_not_text_is_named() {
    for (bytes, says) in [
        (&b"PK\x03\x04\x14\0"[..], "Excel workbook"),
        (b"\xff\xfe\0\0a\0\0\0", "UTF-32"),
        (b"{\\rtf1\\ansi", "rich text"),
        (b"\xff\xfea\0\n\0b", "line 2: it is not valid UTF-16LE"),
        (b"\xff\xfea\0\n\0\n\0\0\xd8b\0\n\0", "line 3: it is not valid UTF-16LE"),
        (b"gr\xc3\xbcn\nf\xfcr", "line 2: it is not valid UTF-8: save the file as UTF-8"),
        (b"a\nb = \0", "line 2: it has a NUL"),
    ] {
        let said = decode(bytes).unwrap_err().to_string();
        assert!(said.contains(says), "{said}");
    }
}

#[test]
fn an_endless_source_is_refused_at_the_bound() {
    assert!(read(Path::new("/dev/zero"), 100).unwrap_err().to_string().contains("limit of 100 bytes"));
    assert_eq!(bytes(&[7; 100][..], 100).unwrap(), [7; 100]);
    assert!(lines_of(io::repeat(0), None).unwrap_err().to_string().contains("longer than 8388608 bytes"));
}

#[test]
fn a_line_is_given_before_the_next_has_arrived() {
    struct Silent;
    impl Read for Silent {
        fn read(&mut self, _: &mut [u8]) -> io::Result<usize> {
            Err(ErrorKind::WouldBlock.into())
        }
    }
    for sent in ["get a\n", "get a\r\n"] {
        let mut lines = Lines::open(sent.as_bytes().chain(Silent), None).unwrap();
        assert_eq!(lines.next_line(false).unwrap().unwrap(), b"get a");
    }
}

#[test]
fn what_copying_leaves_is_named_with_its_line() {
    for (text, says) in [
        ("```json\n{}\n```", "no; line 1 has a Markdown code fence"),
        ("# “a”\nid\u{a0}= 1", "no; line 2 has a no-break space"),
        ("{\n // mine\n}", "no; line 2 has a kind of comment"),
        ("a = “b”", "no; line 1 has typographic quotation marks"),
        ("\n", "the file is empty"),
    ] {
        assert!(explained("no", text).starts_with(says), "{}", explained("no", text));
    }
    assert_eq!(explained("no", "a = b"), "no");
}

proptest! {

    #[test]
    fn lines_are_the_same_however_they_are_saved_and_cut(
        lines in prop::collection::vec("[a-z =\tüЖ上😀]{1,8}", 0..6),
        end in prop::sample::select(&["\n", "\r\n", "\r"][..]),
        piece in 1..9usize,
    ) {
        let plain: String = lines.iter().flat_map(|line| [line, end]).collect();
        let marked = format!("\u{feff}{plain}");
        let expected: Vec<&[u8]> = lines.iter().map(String::as_bytes).collect();
        for file in [utf16(&marked, u16::to_le_bytes), utf16(&marked, u16::to_be_bytes), marked.into(), plain.into()] {
            prop_assert_eq!(&lines_of(Pieces(&file, piece), None).unwrap(), &expected);
        }
    }

    #[test]
    fn any_bytes_give_a_text_without_cr_or_an_error_with_a_line(
        bytes in prop::collection::vec(prop::sample::select(&b"\0\r\n\ta\xff\xfe\xd8\xdc\xef\xbb\xbf"[..]), 0..12),
    ) {
        match decode(&bytes) {
            Ok(text) => prop_assert!(!text.contains(['\r', '\0', char::REPLACEMENT_CHARACTER])),
            Err(error) => prop_assert!(error.to_string().starts_with("line ")),
        }
    }
}
