//! Tests how batch files are read: as ringraft writes them, and as people save them.

use clap::Parser;
use proptest::prelude::*;

use super::*;

#[derive(Parser)]
struct Command {
    #[command(flatten)]
    reading: Reading,
}

fn reading(flags: &str) -> Reading {
    Command::parse_from(std::iter::once("batch").chain(flags.split_whitespace())).reading
}

fn items(source: impl Read, format: Form, with_values: bool) -> impl Iterator<Item = Result<Item>> {
    Items::open(source, Reading { format, ..reading("") }, with_values, drop).unwrap()
}

/// The pairs as `key→value|...`, or the error; and the warnings.
fn read(file: &[u8], flags: &str) -> (String, String) {
    let mut warnings = String::new();
    let read: Result<Vec<Item>> =
        Items::open(file, reading(flags), true, |warning| warnings += &warning).and_then(Iterator::collect);
    let shown =
        |item: &Item| format!("{}→{}", String::from_utf8_lossy(&item.key), String::from_utf8_lossy(&item.value));
    let read =
        read.map_or_else(|error| format!("{error:#}"), |items| items.iter().map(shown).collect::<Vec<_>>().join("|"));
    (read, warnings)
}

fn pairs(text: &str, form: Form) -> Vec<(String, String)> {
    let items = items(text.as_bytes(), form, true).map(|item| item.unwrap());
    let text = |bytes: Vec<u8>| String::from_utf8(bytes).unwrap();
    items.map(|item| (text(item.key), text(item.value))).collect()
}

fn keys(text: &str, form: Form) -> Vec<String> {
    items(text.as_bytes(), form, false).map(|item| String::from_utf8(item.unwrap().key).unwrap()).collect()
}

fn strings(pairs: &[(&str, &str)]) -> Vec<(String, String)> {
    pairs.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect()
}

#[test]
fn three_forms_and_the_one_that_looks() {
    let expected = strings(&[("a", "1"), ("b", "x=y"), ("c", "")]);
    for form in [Form::Auto, Form::Pairs] {
        assert_eq!(pairs("a=1\n\nb=x=y\r\nc=", form), expected);
    }
    for form in [Form::Auto, Form::Tsv] {
        assert_eq!(pairs("a\t1\nb\tx=y\nc\t\n", form), expected);
    }
    let json =
        "{\"key\":\"a\",\"value\":\"1\"}\n{\"value\":\"x=y\",\"key\":\"b\"}\n{\"key_hex\":\"63\",\"value_hex\":\"\"}\n";
    for form in [Form::Auto, Form::Json] {
        assert_eq!(pairs(json, form), expected);
    }
    assert_eq!(keys("a\nb=1\n", Form::Auto), ["a", "b=1"]);
    assert_eq!(keys("a\nb=1\n", Form::Pairs), ["a", "b"]);
    assert_eq!(keys("a\t1\nb\n", Form::Auto), ["a", "b"]);
    assert_eq!(keys(json, Form::Auto), ["a", "b", "c"]);
}

#[test]
fn a_hash_tag_is_no_json() {
    let expected = strings(&[("{user:7}name", "ada"), ("{}x", "{\"a\":1}")]);
    assert_eq!(pairs("{user:7}name=ada\n{}x={\"a\":1}\n", Form::Auto), expected);
    assert_eq!(pairs("{user:7}name\tada\n{}x\t{\"a\":1}\n", Form::Auto), expected);
    assert_eq!(keys("{user:7}name\n{ \"key\": \"a\" }\nb\n", Form::Auto), ["{user:7}name", "a", "b"]);
}

#[test]
fn what_is_exported_is_imported_whatever_the_bytes_are() {
    // Test the special bytes alone and in pairs, and every other byte alone.
    let special = [b'\n', b'\r', b'\t', b'=', b'{', b'"', b'\\', b'a', 0, 0xff];
    let longer = |texts: &[Vec<u8>]| -> Vec<Vec<u8>> {
        texts.iter().flat_map(|text| special.map(|byte| [&text[..], &[byte]].concat())).collect()
    };
    let one = longer(&[Vec::new()]);
    let (two, every) = (longer(&one), (0..=255).map(|byte| vec![byte]));
    let keys: Vec<Vec<u8>> = one.iter().chain(&two).cloned().chain(every.clone()).collect();
    let values: Vec<Vec<u8>> = [Vec::new()].into_iter().chain(one).chain(two).chain(every).collect();
    let pairs: Vec<_> = keys.iter().flat_map(|key| values.iter().map(move |value| (key, value))).collect();
    for write in [line_of, object_of] {
        // Vary the first line, because it decides the format.
        for first in (0..pairs.len()).step_by(997) {
            let pairs = &pairs[first..(first + 997).min(pairs.len())];
            let file: Vec<u8> =
                pairs.iter().flat_map(|(key, value)| [write(key, Some(value), None), vec![b'\n']].concat()).collect();
            let read: Vec<Item> = items(&file[..], Form::Auto, true).map(|item| item.unwrap()).collect();
            assert!(read.iter().map(|item| (&item.key, &item.value)).eq(pairs.iter().copied()), "from {first}");
            let read = items(&file[..], Form::Tsv, false).map(|item| item.unwrap().key);
            assert!(read.eq(pairs.iter().map(|(key, _)| (*key).clone())), "keys from {first}");
        }
        let file: Vec<u8> = keys.iter().flat_map(|key| [write(key, None, None), vec![b'\n']].concat()).collect();
        assert!(items(&file[..], Form::Auto, false).map(|item| item.unwrap().key).eq(keys.iter().cloned()));
    }
}

#[test]
fn what_a_batch_prints_with_json_is_read_without_its_summary() {
    let reported = "{\"found\":true,\"key\":\"a\",\"value\":\"1\"}\n{\"found\":false,\"key\":\"b\",\"value\":null}\n\
                {\"done\":2,\"failed\":0,\"missing\":1,\"per_second\":9.0,\"seconds\":0.1,\"unknown\":0}\n";
    assert_eq!(pairs(reported, Form::Auto), strings(&[("a", "1")]));
    assert_eq!(keys(reported, Form::Json), ["a", "b"]);
}

#[test]
fn what_list_and_get_print_with_json_is_read_with_its_ends() {
    let file = r#"{"keys":[{"key":"a","value":"1","version":7},{"expires_at_ms":1800000000000,"key":"b","value":"2","version":8}],"more":false}
{"expires_at_ms":1800000000001.0,"found":true,"key":"c","position":{"group":0,"index":1,"position":0},"value":"3","version":9}
{"expires_at_ms":null,"key":"d","value":"4"}"#;
    let ends: Vec<_> = items(file.as_bytes(), Form::Auto, true).map(|item| item.unwrap().expires_at_ms).collect();
    assert_eq!(ends, [None, Some(1_800_000_000_000), Some(1_800_000_000_001), None]);
    assert_eq!(keys(file, Form::Auto), ["a", "b", "c", "d"]);
}

#[test]
fn an_object_that_would_be_misread_is_refused_with_the_remedy() {
    for (text, says) in [
        (r#"[{"key":"port","flags":0,"value":"ODA4MA=="}]"#, "@base64d"),
        (r#"{"key":"YQ==","create_revision":2,"version":1,"value":"MQ=="}"#, "ringraft import etcd://"),
        (r#"{"header":{},"kvs":[],"count":0}"#, "ringraft import etcd://"),
        (r#"{"key":"a","value":"1","ttl":1}"#, "unknown member `ttl`"),
        (r#"{"key":"a","value":"1","expireAt":1}"#, "as `expires_at_ms`"),
        (r#"{"key":"a","value":"1","type":"string"}"#, "ringraft import redis://"),
        (r#"{"keys":[{"key":"a","value":"1","owner":"ada"}],"more":false}"#, "unknown member `owner`"),
        (r#"{"key":"a","value":"1","expires_at_ms":1800000000}"#, "invalid `expires_at_ms` 1800000000: expected"),
        (r#"{"key":"a","value":"1","expires_at_ms":"1800000000000"}"#, "invalid `expires_at_ms`"),
        (r#"{"key":"a","value":"1","expires_at_ms":-1}"#, "invalid `expires_at_ms`"),
        (r#"{"key":"a","value":"1","expires_at_ms":1800000000000,"expires_at_ms":null}"#, "duplicate field"),
        (r#"{"error":"the list is not complete"}"#, "has failed, so keys are missing"),
        (r#"{"done":2,"failed":1,"missing":0}"#, "could not read 1 key(s)"),
    ] {
        let said = read(text.as_bytes(), "").0;
        assert!(said.starts_with("line 1: ") && said.contains(says), "{text}: {said}");
    }
}

#[test]
fn only_the_members_that_change_a_key_matter_where_keys_are_read() {
    assert_eq!(keys(r#"{"key":"a","flags":0,"owner":"ada"}"#, Form::Auto), ["a"]);
    assert!(items(&br#"{"key":"YQ==","mod_revision":2}"#[..], Form::Auto, false).next().unwrap().is_err());
}

#[test]
fn what_is_malformed_names_its_line() {
    for (text, form, says) in [
        ("a=1\nb\n", Form::Auto, "line 2: there is no `=`"),
        ("a\t1\n\nb\n", Form::Auto, "line 3: there is no tab"),
        ("=1\n", Form::Pairs, "line 1: the key is empty"),
        ("{\"key\":\"a\"}\n", Form::Auto, "line 1: there is no `value`"),
        ("{\"key\":7,\"value\":\"\"}\n", Form::Auto, "expected a string in `key`"),
        ("{\"key_hex\":\"6\",\"value\":\"\"}\n", Form::Auto, "`key_hex` is not hexadecimal"),
        ("{\"key_hex\":\"+6\",\"value\":\"\"}\n", Form::Auto, "`key_hex` is not hexadecimal"),
        ("{\"keys\":[{\"key\":\"a\"}],\"more\":false}\n", Form::Auto, "key 1 of the list: there is no `value`"),
        ("{\"value\":\"a\"}\n", Form::Auto, "there is no `key`"),
        ("{\"key\":\"a\",\"value\":\"1\",\"key\":\"b\"}\n", Form::Auto, "line 1: duplicate field `key`"),
        ("[{\"key\":\"a\",\"value\":\"1\",\"value\":\"2\"}]\n", Form::Auto, "duplicate field `value`"),
        ("a=1\n", Form::Json, "line 1: not a JSON object"),
    ] {
        let error = items(text.as_bytes(), form, true).find_map(Result::err).unwrap();
        assert!(format!("{error:#}").contains(says), "{text:?}: {error:#}");
    }
    let endless = items(std::io::repeat(b'a'), Form::Auto, true).next().unwrap();
    assert!(format!("{:#}", endless.unwrap_err()).contains("longer than"));
}

#[test]
fn encodings_line_ends_and_layouts_of_json_change_nothing_and_need_no_warning() {
    for text in [
        "url=http://h/?a=1\n \nzoë=New York\n",
        "url\thttp://h/?a=1\nzoë\tNew York\n\t\n",
        "{\"key\":\"url\",\"value\":\"http://h/?a=1\"}\n\t{\"key\":\"zoë\",\"value\":\"New York\"} \n",
        "[{\"key\":\"url\",\"value\":\"http://h/?a=1\"},{\"key\":\"zoë\",\"value\":\"New York\"}]\n",
        "[\n\t{\n\t\t\"key\": \"url\", \"value\": \"http://h/?a=1\"\n\t},\n\t{\"key\":\"zoë\",\"value\":\"New York\"}\n]",
        "[{\"key\":\"url\",\t\"value\":\"http://h/?a=1\"},{\"key\":\"zoë\",\"value\":\"New York\"}]\n",
        "{\n\"key\":\"url\",\"value\":\"http://h/?a=1\"\n}\n{\n\"key\":\"zoë\",\"value\":\"New York\"\n}\n",
    ] {
        for text in ["\n", "\r\n", "\r"]
            .map(|end| text.replace('\n', end))
            .iter()
            .flat_map(|text| [text.clone(), format!("\u{feff}{text}")])
        {
            let marked = format!("\u{feff}{}", text.trim_start_matches('\u{feff}'));
            let utf16 = |unit: fn(u16) -> [u8; 2]| marked.encode_utf16().flat_map(unit).collect::<Vec<u8>>();
            for file in [text.clone().into_bytes(), utf16(u16::to_le_bytes), utf16(u16::to_be_bytes)] {
                assert_eq!(read(&file, ""), ("url→http://h/?a=1|zoë→New York".into(), String::new()), "{text:?}");
            }
        }
    }
    assert_eq!(keys("[\n \"a\",\n \"b\"\n]\n", Form::Auto), ["a", "b"]);
    assert_eq!(keys("[\"user\",7]\n[\n", Form::Auto), ["[\"user\",7]", "["]);
}

/// A file, how it is read, what the warning says, and how it is read with --exact and with --tidy.
const AMBIGUOUS: &[(&[u8], &str, &str, &str, &str)] = &[
    (b"host = db1\n", "host→db1", "line 1: blanks", "host → db1", "host→db1"),
    (b"a=1\n# port=5432\n", "a→1", "line 2: a comment", "a→1|# port→5432", "a→1"),
    (b"#fff=white\n", "#fff→white", "line 1: a comment", "#fff→white", ""),
    (b"name=\"shop\"\n", "name→\"shop\"", "line 1: quotation marks", "name→\"shop\"", "name→shop"),
    (b"\"a=1,2\"\r\n", "a→1,2", "line 1: quotation marks", "\"a→1,2\"", "a→1,2"),
    (b"a=1\n\xef\xbb\xbfb=2\n", "a→1|b→2", "line 2: blanks or a byte order mark", "a→1|\u{feff}b→2", "a→1|b→2"),
    (b"a\t1\t\r\n", "a→1", "line 1: blanks", "a→1\t", "a→1"),
    (b"a\t\"say \"\"hi\"\" \"\r\n", "a→say \"hi\" ", "quotation marks", "a→\"say \"\"hi\"\" \"", "a→say \"hi\" "),
    (b"a=1\nb=x\ry=2\n", "a→1|b→x\ry=2", "line 2: a CR", "a→1|b→x\ry=2", "a→1|b→x|y→2"),
    // An export can have written these.
    (b" \t\n", "", "line 1: a line of blanks", " →", ""),
    (b"a \t 1\n", "a → 1", "line 1: blanks", "a → 1", "a→1"),
    (b"\"a\"\t\"1\"\n", "\"a\"→\"1\"", "line 1: quotation marks", "\"a\"→\"1\"", "a→1"),
    (b"# a\t1\n", "# a→1", "line 1: a comment", "# a→1", ""),
    (b"Key\tValue\na\t1\n", "Key→Value|a→1", "line 1: a header", "Key→Value|a→1", "a→1"),
    (b"a\t1\rb\t2\n", "a→1\rb\t2", "line 1: a CR", "a→1\rb\t2", "a→1|b→2"),
];

#[test]
fn what_is_ambiguous_gets_a_warning_and_a_flag_says_what_is_meant() {
    for (file, plain, says, exact, tidy) in AMBIGUOUS {
        let (found, warnings) = read(file, "");
        assert!(found == *plain && warnings.contains(says) && warnings.contains(" --"), "{found}: {warnings}");
        assert_eq!(read(file, "--exact"), ((*exact).to_owned(), String::new()));
        assert_eq!(read(file, "--tidy").0, *tidy);
    }
    assert_eq!(read(&b"a =1\n".repeat(100), "").1.matches("blanks").count(), 3);
}

#[test]
fn the_header_of_a_spreadsheet_is_not_stored_unless_a_flag_says_so() {
    let file = b"Key\tValue\r\na\t1\r\n";
    assert!(read(file, "").0.starts_with("line 1: a header"), "{:?}", read(file, ""));
    assert_eq!(read(file, "--tidy").0, "a→1");
    assert_eq!(read(file, "--exact").0, "Key→Value|a→1");
}

#[test]
fn a_first_line_that_fits_two_formats_gets_a_warning() {
    let file = b"only=/bin\t/usr/bin\n";
    let (found, warnings) = read(file, "");
    assert!(found == "only=/bin→/usr/bin" && warnings.contains("line 1: ") && warnings.contains("--format pairs"));
    assert_eq!(read(file, "--format pairs"), ("only→/bin\t/usr/bin".into(), String::new()));
    assert_eq!(read(file, "--format tsv"), (found, String::new()));
    assert!(read(b"url,http://h/?a=1\n", "").1.contains("CSV"));
    assert!(read(b"Cities\t\r\n\t\r\na\t1\r\n", "").1.contains("line 1: an empty second cell"));
    assert!(read(b"a\t1\t2\n", "").1.contains("more than two columns"));
}

#[test]
fn a_cell_of_a_spreadsheet_may_hold_tabs_and_line_breaks() {
    assert_eq!(read(b"a\t1\r\n\"b\tc\"\t\"x\n\ny\"\r\nd\t5\" disk\r\n", "").0, "a→1|b\tc→x\n\ny|d→5\" disk");
    assert!(read(b"a\t1\r\nb\t\"x\r\nc\t2\r\n", "").0.starts_with("line 2: a quotation mark is not closed"));
    assert_eq!(read(b"k\t\"x\" y\"\r\nj\t2\r\nl\t5\"\r\n", "").0, "k→\"x\" y\"|j→2|l→5\"");
    assert!(read(b"k\t\"x\r\nj\t2\r\nl\t5\" disk\r\n", "--tidy").0.starts_with("line 1: a quotation mark is not"));
    assert!(read(b"k\t\"x\r\ny\"\r\n", "").1.contains("line 1: quotation marks that make one cell"));
    assert!(read(b"a\t\"x\ny\"\n", "").0.ends_with("say --tidy"));
    assert_eq!(read(b"a\t\"x\ny\"\n", "--tidy").0, "a→x\ny");
}

#[test]
fn text_that_is_not_utf8_is_refused_with_its_line_and_the_flag() {
    for (file, flags, line) in [
        (&b"a=1\nb=K\xf6ln\n"[..], "", "line 2: it is not UTF-8"),
        (b"a\tK\xf6ln\r\n", "", "line 1: it is not UTF-8"),
        (b"a\tK\xf6ln\n", "--tidy", "line 1: it is not UTF-8"),
        (b"[\n\n{\"key\":\"\xf6\"}]", "", "continued in line 3: it is not UTF-8"),
        (b"a\0\t\x001\0\n\0", "", "line 1: it has a NUL"),
        (b"a\0\t\x001\0\n\0", "--exact", "line 1: it has a NUL"),
        (b"\xff\xfea\0=\0\0\xd8\n\0", "--exact", "line 1: it is not valid UTF-16LE"),
        (b"a=1\nb=\x95\n", "--encoding shift_jis", "line 2: it is not valid Shift_JIS"),
    ] {
        let said = read(file, flags).0;
        assert!(said.contains(line) && said.contains("--encoding"), "{said}");
    }
}

#[test]
fn bytes_that_are_not_utf8_are_kept_in_an_export_or_on_request() {
    let (found, warnings) = read(b"a\tK\xf6ln\n", "");
    assert_eq!(found, "a→K\u{fffd}ln");
    assert!(warnings.starts_with("line 1: bytes that are not UTF-8: kept; say --encoding"), "{warnings}");

    for flags in ["--exact", "--encoding bytes"] {
        assert_eq!(read(b"a=K\xf6ln\n", flags), (found.clone(), String::new()));
    }
}

#[test]
fn an_encoding_can_be_named() {
    assert!(read(b"\x1f\x8b\x08\t1\n", "").0.ends_with("if it is an export, say --exact --encoding bytes"));
    for (file, flags, expected) in [
        (&b"a\t\xcc\xee\xf1\xea\xe2\xe0\n"[..], "--encoding windows-1251", "a→Москва"),
        (b"a=\x95\x5c\r\n", "--encoding shift_jis", "a→表"),
        (b"\xef\xbb\xbfa=\xc3\xbc\n", "--encoding latin1", "a→ü"),
        (b"\x16\x04=\x001\x00", "--encoding utf-16le", "Ж→1"),
        (b"\xef\xbb\xbfa\t1\r2", "--encoding bytes --exact", "\u{feff}a→1\r2"),
        (b"a=\xfc\n", "--encoding utf-8", "line 1: it is not UTF-8: name another --encoding"),
    ] {
        assert_eq!(read(file, flags), (expected.to_owned(), String::new()), "{flags}");
    }
}

/// Bytes made of what means something to the reader.
fn tricky(parts: std::ops::Range<usize>) -> impl Strategy<Value = Vec<u8>> {
    const PARTS: &[&[u8]] = &[
        b"a",
        b" ",
        b"\t",
        b"\r",
        b"\n",
        b"=",
        b"\"",
        b"#",
        b"[",
        b"]",
        b"{",
        b"\0",
        b"\xff\xfe",
        b"\xfe\xff",
        b"\xef\xbb\xbf",
        b"\xc2\xa0",
        b"\xfc",
        b"value",
        b"PK\x03\x04",
    ];
    prop::collection::vec(prop::sample::select(PARTS), parts).prop_map(|parts| parts.concat())
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(3_000))]

    #[test]
    fn an_export_comes_back_exactly(pairs in prop::collection::vec((tricky(1..4), tricky(0..4)), 1..4)) {
        for (has_values, with_values) in [(true, true), (true, false), (false, false)] {
            let lines = pairs.iter().map(|(key, value)| [line_of(key, has_values.then_some(value), None), vec![b'\n']].concat());
            let file = lines.collect::<Vec<_>>().concat();
            let read = items(&file[..], Form::Auto, with_values).map(|item| item.map(|item| (item.key, item.value)).unwrap());
            let expected = pairs.iter().map(|(key, value)| (key.clone(), if with_values { value.clone() } else { Vec::new() }));
            prop_assert_eq!(read.collect::<Vec<_>>(), expected.collect::<Vec<_>>());
        }
    }

    #[test]
    fn an_end_comes_back_exactly(key in tricky(1..4), value in tricky(0..4), end_ms in 100_000_000_000..=i64::MAX as u64) {
        let file = [b"first\tline\n", &line_of(&key, Some(&value), Some(end_ms))[..]].concat();
        let read = items(&file[..], Form::Auto, true).last().unwrap().unwrap();
        prop_assert_eq!(read, Item { line: 2, key, value, expires_at_ms: Some(end_ms) });
    }

    #[test]
    fn no_further_member_is_ignored(name in "[a-zA-Z_]{0,4}", member in "null|0|true|\"x\"|\\[\\]") {
        let file = format!(r#"{{"key":"a","value":"1","{name}":{member}}}"#);
        prop_assert!(items(file.as_bytes(), Form::Auto, true).next().unwrap().is_err());
    }

    #[test]
    fn any_file_gives_keys_or_an_error_with_a_line(file in tricky(0..12), with_values: bool) {
        for flags in ["", "--tidy", "--exact", "--format pairs", "--format json"].map(reading) {
            match Items::open(&file[..], flags, with_values, drop).and_then(Iterator::collect::<Result<Vec<_>>>) {
                Ok(items) => prop_assert!(items.iter().all(|item| !item.key.is_empty())),
                Err(error) => prop_assert!(error.to_string().starts_with("line ")),
            }
        }
    }
}
