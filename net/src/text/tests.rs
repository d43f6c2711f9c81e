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
        self.0.read(&mut buffer[..self.1])
    }
}

fn lines_of(source: impl Read, encoding: Option<Encoding>) -> io::Result<Vec<Vec<u8>>> {
    let mut lines = Lines::new(source, encoding);
    std::iter::from_fn(|| lines.next_line(false).transpose()).collect()
}

#[test]
fn utf16_needs_no_mark_but_binary_keys_are_not_taken_for_it() {
    for unit in [u16::to_le_bytes, u16::to_be_bytes] {
        assert_eq!(decode(&utf16("a\tМосква\r\nb\t上海", unit)).unwrap().0, "a\tМосква\nb\t上海\n");
        assert_eq!(decode(&utf16("a=ü", unit)).unwrap().0, "a=ü\n");
    }
    for bytes in [&b"u\0ada\tBerlin"[..], b"\0\0\0\x07\t1", b"k\ta\0b\0c\0", b"a\0b\0\t12", b"u\0x=1"] {
        assert_eq!(lines_of(bytes, None).unwrap(), [bytes]);
    }
}

#[test]
fn only_a_ctrl_z_at_the_very_end_is_dropped() {
    assert_eq!(lines_of(&b"a\x1a\nb\x1a"[..], None).unwrap(), [&b"a\x1a"[..], b"b"]);
    assert_eq!(lines_of(&b"b\x1a"[..], Some(Encoding::Bytes)).unwrap(), [b"b\x1a"]);
}

#[test]
fn a_line_that_is_not_utf8_is_windows_1252_and_is_named() {
    let read = decode(b"gr\xc3\xbcn\nf\xfcr 5 \x80 \x93\x9f\n\xef\xbb\xbfjoined").unwrap();
    assert_eq!(read, (String::from("grün\nfür 5 € “Ÿ\njoined\n"), Some(2)));
    assert_eq!(WINDOWS_1252.chars().count(), 32);
}

#[test]
fn what_is_not_text_is_named() {
    for (bytes, says) in [
        (&b"PK\x03\x04\x14\0"[..], "Excel workbook"),
        (b"\xff\xfe\0\0a\0\0\0", "UTF-32"),
        (b"{\\rtf1\\ansi", "rich text"),
        (b"\xff\xfea\0\n\0b", "line 2: the file begins as UTF-16"),
        (b"\xff\xfea\0\n\0\n\0\0\xd8b\0\n\0", "line 3: the file begins as UTF-16"),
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
    for sent in ["get a\n", "get a\r"] {
        assert_eq!(Lines::new(sent.as_bytes().chain(Silent), None).next_line(false).unwrap().unwrap(), b"get a");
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
        let marked = format!("{MARK}{plain}");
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
            Ok((text, _)) => prop_assert!(!text.contains('\r')),
            Err(error) => prop_assert!(error.to_string().starts_with("line ")),
        }
    }
}
