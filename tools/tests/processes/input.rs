//! Files as people save them, given to the commands that read them.

use std::fs;
use std::process::Command;

use crate::harness::{TestCluster, binary, shape, temp_dir};

/// Runs a line of `sh` in a directory where `name` has this content. Returns the exit code and both outputs.
fn with_file(name: &str, content: &[u8], line: &str) -> (i32, String, String) {
    let dir = temp_dir();
    fs::write(dir.path().join(name), content).expect("a file");
    let mut command = Command::new("sh");
    command.args(["-c", line]).env("R", binary()).env("SHELL", "/bin/sh").current_dir(dir.path());
    let output = command.output().expect("sh runs");
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    (output.status.code().expect("no signal"), text(&output.stdout), text(&output.stderr))
}

#[test]
fn batches_and_the_shell_store_what_a_file_means() {
    let cluster = TestCluster::start(&shape(1));
    let at = format!("--addr {}", cluster.address(1));
    let cities = "alice\tBerlin\nbob\tNew York\n";
    let utf16: Vec<u8> =
        "\u{feff}alice\tBerlin\r\nbob\tNew York\r\n".encode_utf16().flat_map(u16::to_le_bytes).collect();
    let array = br#"[{"key":"url","value":"http://localhost/?a=1"},{"key":"b","value":"2"}]"#;
    let typed = b"host = db1\n# port=5432\nname=\"shop\"\n";
    let values = b"set cfg {\"a\": 1, \"b\": \"x  y\"}\nset note issue #42 is open\nset path C:\\Users\\ada\n";
    let cases: [(&str, &[u8], &str, &[&str]); 10] = [
        ("put-batch f", b"\xef\xbb\xbfalice=Berlin\r\nbob=New York\r\n", cities, &[]),
        ("put-batch f", &utf16, cities, &[]),
        ("put-batch f", array, "b\t2\nurl\thttp://localhost/?a=1\n", &[]),
        (
            "put-batch f",
            typed,
            "host\tdb1\nname\t\"shop\"\n",
            &["line 1: blanks", "line 2: a comment", "line 3: quotation"],
        ),
        ("put-batch f --tidy", typed, "host\tdb1\nname\tshop\n", &[]),
        ("put-batch f --exact", typed, "# port\t5432\nhost \t db1\nname\t\"shop\"\n", &[]),
        ("put-batch f", b"only=/bin\t/usr/bin\n", "only=/bin\t/usr/bin\n", &["line 1: both `=` and a tab"]),
        ("shell < f", values, "cfg\t{\"a\": 1, \"b\": \"x  y\"}\nnote\tissue #42 is open\npath\tC:\\Users\\ada\n", &[]),
        ("shell < f", b"\xef\xbb\xbfset alice Berlin\rset bob New York\r", cities, &[]),
        ("put-batch f --encoding windows-1252", b"a=K\xf6ln\r\n", "a\tKöln\n", &[]),
    ];
    for (command, file, stored, warnings) in cases {
        let line =
            format!("$R {command} {at} > /dev/null && $R list {at} && echo clean --yes | $R shell {at} > /dev/null");
        let (code, listed, said) = with_file("f", file, &line);
        assert_eq!((code, listed.as_str(), said.matches("warning").count()), (0, stored, warnings.len()), "{said}");
        assert!(warnings.iter().all(|warning| said.contains(warning)), "{said}");
    }
    for (command, file) in
        [("put-batch f", &b"\r\na=K\xf6ln\r\n"[..]), ("shell < f", b"\r\nset a K\xf6ln\r\nset b 1\r\n")]
    {
        let (code, _, said) = with_file("f", file, &format!("$R {command} {at}"));
        assert!(code == 1 && said.contains("line 2") && said.contains("save the file as UTF-8"), "{command}: {said}");
        assert_eq!(with_file("f", b"", &format!("$R list {at}")).1, "", "{command} stores nothing");
    }
    for command in ["put-batch /dev/zero", "shell < /dev/zero", "put key - < /dev/zero"] {
        let (code, _, said) = with_file("f", b"", &format!("$R {command} {at}"));
        assert!(code == 1 && said.contains("is longer than"), "{command}: {said}");
    }
}

#[test]
fn the_shell_shows_a_terminal_no_control_characters() {
    let cluster = TestCluster::start(&shape(1));
    let shell = format!("$R shell --addr {}", cluster.address(1));
    let file = "set k\u{9b} a\x1b[2J\u{9b}\x7fü\nget k\u{9b}\n\x1b[2J\n".as_bytes();
    for flags in ["", "--json"] {
        // `script` gives the command a terminal for its outputs.
        let (_, shown, said) = with_file("f", file, &format!("script -qc '{shell} {flags} < f' /dev/null < /dev/null"));
        assert!(
            shown.contains(r"a\u001b[2J\u009b\u007fü") && shown.contains(r"line 3: there is no command `\u001b"),
            "{shown}{said}"
        );
        assert!(!shown.replace("\r\n", "").contains(char::is_control), "{shown:?}");
    }
    assert_eq!(with_file("f", file, &format!("{shell} < f")).1, "OK\na\x1b[2J\u{9b}\x7fü\n", "a pipe gets the value");
}

#[test]
fn configuration_files_are_valid_as_editors_save_them() {
    for (name, content) in [
        ("node.json", &b"\xef\xbb\xbf{\n  \"id\": 1\n}\n"[..]),
        ("node.yaml", b"id: 1\ntls: off\n"),
        ("node.toml", b"# f\xc3\xbcr den Shop\r\nid = 1\r\n"),
    ] {
        let (code, printed, said) = with_file(name, content, &format!("$R config check {name}"));
        assert_eq!(
            (code, printed.trim()),
            (0, "valid; flags or environment must still give: cluster_id, data_dir, peers"),
            "{said}"
        );
    }
}

#[test]
fn a_check_warns_of_certificates_that_a_node_would_refuse() {
    let file = b"id: 1\npeers: 1=:7100\ncluster_id: 000102030405060708090a0b0c0d0e0f\ndata_dir: d\ntls: require
tls_certificate: node.yaml\ntls_key: node.yaml\ntls_authorities: node.yaml\n";
    let (code, _, said) = with_file("node.yaml", file, "$R config check node.yaml");
    assert!(code == 0 && said.contains("would not start here: node.yaml: there is no certificate"), "{said}");
}

#[test]
fn a_node_keeps_a_directory_that_has_the_name_that_yaml_guesses() {
    for (made, expected) in [("other", "1.10"), ("1.1", "1.1"), ("1.1 1.10", "1.10")] {
        let line = format!("mkdir {made}; $R config show --config node.yaml");
        let (_, shown, _) = with_file("node.yaml", b"data_dir: 1.10", &line);
        let row = shown.lines().find(|row| row.contains("data_dir")).expect("a row");
        assert_eq!(row.split_whitespace().nth(1), Some(expected), "{row}");
    }
}

#[test]
fn a_cluster_id_in_credentials_has_all_its_digits() {
    let file = br#"{"cluster_id": "abc", "certificate": "c", "key": "k", "authorities": "a"}"#;
    let (code, _, said) = with_file("ada.json", file, "$R get key --addr 127.0.0.1:1 --credentials ada.json");
    assert!(code != 0 && said.contains("expected 32 hexadecimal digits"), "{said}");
}

#[test]
fn an_endless_file_is_refused_with_the_limit() {
    for (command, limit) in [
        ("config check /dev/zero", "4194304"),
        ("get key --addr 127.0.0.1:1 --credentials /dev/zero", "4194304"),
        ("recover plan /dev/zero --lost 2 --to plan", "67108864"),
    ] {
        let (code, _, said) = with_file("f", b"", &format!("$R {command}"));
        assert!(code != 0 && said.contains(&format!("limit of {limit} bytes")), "{command}: {said}");
    }
}
