//! Parses the lines typed into the shell.
//!
//! Invariants: a line gives either one command or an error that shows the command's usage. The value of `set` is the rest
//! of its line as it stands, unless that is one quoted word. So `set` can have no flags; `put` reads words and takes `--ttl`.

use crate::command::client::ttl::parse_ms;

/// A parsed shell command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum ShellCommand {
    /// Nothing was typed.
    Nothing,
    Set {
        key: String,
        value: String,
    },
    Put {
        key: String,
        value: String,
        ttl_ms: Option<u64>,
    },
    Get {
        key: String,
    },
    List {
        prefix: Option<String>,
    },
    Delete {
        key: String,
    },
    /// Delete every key; `sure`: without asking.
    Clean {
        sure: bool,
    },
    AddServer {
        node: u64,
        address: String,
    },
    RemoveServer {
        node: u64,
    },
    Status,
    Version,
    /// Show the help for one command or for all.
    Help {
        command: Option<String>,
    },
    Exit,
}

impl ShellCommand {
    /// Whether the command changes anything.
    pub(crate) fn makes_a_change(&self) -> bool {
        match self {
            Self::Set { .. } | Self::Put { .. } | Self::Delete { .. } | Self::Clean { .. } => true,
            Self::AddServer { .. } | Self::RemoveServer { .. } => true,
            Self::Get { .. } | Self::List { .. } | Self::Status => false,
            Self::Nothing | Self::Version | Self::Help { .. } | Self::Exit => false,
        }
    }
}

/// The name, usage and description of a command.
pub(crate) struct CommandHelp {
    pub(crate) name: &'static str,
    pub(crate) usage: &'static str,
    pub(crate) text: &'static str,
}

/// All commands, in the order of the help.
pub(crate) const COMMANDS: [CommandHelp; 12] = [
    CommandHelp { name: "set", usage: "set <key> <value>", text: "sets a key; everything after the key is the value" },
    CommandHelp {
        name: "put",
        usage: "put <key> <value> [--ttl <time>]",
        text: "sets a key, with a time to live such as 30s; quote a value that has spaces",
    },
    CommandHelp { name: "get", usage: "get <key>", text: "prints the value of a key" },
    CommandHelp { name: "delete", usage: "delete <key>", text: "deletes a key; del does too" },
    CommandHelp { name: "list", usage: "list [<prefix>]", text: "lists the first 1,000 keys, with their values" },
    CommandHelp { name: "clean", usage: "clean [--yes]", text: "deletes all keys; asks first, unless --yes is given" },
    CommandHelp {
        name: "add-server",
        usage: "add-server <id> <address> [<http address>]",
        text: "adds a node that `ringraft join` has prepared; its HTTP address is its own setting",
    },
    CommandHelp {
        name: "remove-server",
        usage: "remove-server <id>",
        text: "moves all replicas off a node and removes it",
    },
    CommandHelp { name: "status", usage: "status", text: "shows every replica" },
    CommandHelp { name: "version", usage: "version", text: "prints the version of this program" },
    CommandHelp { name: "help", usage: "help [<command>]", text: "shows this help" },
    CommandHelp { name: "exit", usage: "exit", text: "leaves the shell; quit and Ctrl-D do too" },
];

/// Parses a line.
///
/// # Errors
/// The command's usage, or a message that the command is unknown.
pub(crate) fn parse(line: &str) -> Result<ShellCommand, String> {
    let line = line.trim();
    let (mut words, mut rest) = (Vec::new(), line);
    while !rest.is_empty() {
        if words.len() == 2 && words[0] == "set" {
            words.push(value(std::mem::take(&mut rest))?);
        } else if rest.starts_with('#') {
            break;
        } else {
            let (first, behind) = rest.split_at(word_end(rest));
            words.push(word(first)?);
            rest = behind.trim_start();
        }
    }
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    let number = |word: &str| {
        word.parse::<u64>().ok().filter(|number| *number > 0).ok_or("invalid node id: expected a number from 1 up")
    };
    let parsed = match words.as_slice() {
        [] => ShellCommand::Nothing,
        ["set", key, value] if !key.is_empty() => {
            ShellCommand::Set { key: (*key).to_owned(), value: (*value).to_owned() }
        }
        ["put", key, value] if !key.is_empty() && ![*key, *value].contains(&"--ttl") => put(key, value, None),
        ["put", "--ttl", time, key, value] | ["put", key, value, "--ttl", time] if !key.is_empty() => {
            let ttl_ms = parse_ms(time).map_err(|problem| format!("invalid time to live `{time}`: {problem}"))?;
            put(key, value, Some(ttl_ms))
        }
        ["list"] => ShellCommand::List { prefix: None },
        ["list", prefix] => ShellCommand::List { prefix: Some((*prefix).to_owned()) },
        ["get", key] if !key.is_empty() => ShellCommand::Get { key: (*key).to_owned() },
        ["delete" | "del", key] if !key.is_empty() => ShellCommand::Delete { key: (*key).to_owned() },
        ["clean"] => ShellCommand::Clean { sure: false },
        ["clean", "--yes" | "-y"] => ShellCommand::Clean { sure: true },
        ["add-server", node, address] | ["add-server", node, address, _] => {
            ShellCommand::AddServer { node: number(node)?, address: (*address).to_owned() }
        }
        ["remove-server", node] => ShellCommand::RemoveServer { node: number(node)? },
        ["status"] => ShellCommand::Status,
        ["version"] => ShellCommand::Version,
        ["help"] => ShellCommand::Help { command: None },
        ["help", command] => ShellCommand::Help { command: Some(full_name(command).to_owned()) },
        ["exit" | "quit"] => ShellCommand::Exit,
        [name, ..] => return Err(usage_of(full_name(name))),
    };
    Ok(parsed)
}

fn put(key: &str, value: &str, ttl_ms: Option<u64>) -> ShellCommand {
    ShellCommand::Put { key: key.to_owned(), value: value.to_owned(), ttl_ms }
}

/// The name under which [`COMMANDS`] lists a command.
fn full_name(name: &str) -> &str {
    if name == "del" { "delete" } else { name }
}

/// Where the first word ends: at a blank that is neither in quotation marks nor behind a backslash.
fn word_end(text: &str) -> usize {
    let (mut quote, mut is_escaped) = (None, false);
    let is_end = |byte: u8| {
        match (quote, byte) {
            _ if is_escaped => is_escaped = false,
            (None | Some(b'"'), b'\\') => is_escaped = true,
            (None, b' ' | b'\t') => return true,
            (None, b'"' | b'\'') => quote = Some(byte),
            (Some(open), _) if open == byte => quote = None,
            _ => {}
        }
        false
    };
    text.bytes().position(is_end).unwrap_or(text.len())
}

/// Unquotes one word. The rules of a POSIX shell apply only if the word has quotation marks, or a backslash before a
/// blank or punctuation. So `C:\Users` stays unchanged.
fn word(text: &str) -> Result<String, &'static str> {
    let escapes = text.as_bytes().windows(2).any(|pair| pair[0] == b'\\' && pair[1].is_ascii_punctuation());
    if escapes || text.contains(['"', '\'', ' ', '\t']) {
        let word = shlex::Shlex::new(text).next();
        return word
            .ok_or("a quotation mark is not closed; to mean the mark itself, put all in marks of the other kind");
    }
    if text.contains('\u{a0}') {
        return Err("a word has a no-break space: type a plain space, or put the word in quotation marks");
    }
    Ok(text.to_owned())
}

fn value(text: &str) -> Result<String, &'static str> {
    let is_one_word = text.starts_with(['"', '\'']) && word_end(text) == text.len();
    match is_one_word.then(|| word(text)) {
        Some(quoted) if quoted.is_err() || text.ends_with(['"', '\'']) => quoted,
        _ => Ok(text.to_owned()),
    }
}

fn usage_of(name: &str) -> String {
    match COMMANDS.iter().find(|command| command.name == name) {
        Some(command) => format!("usage: {}", command.usage),
        None => format!("there is no command `{name}`; `help` lists all commands"),
    }
}

/// The help of one command or of all.
pub(crate) fn help(command: Option<&str>) -> Result<String, String> {
    let lines = COMMANDS.iter().filter(|entry| command.is_none_or(|name| name == entry.name));
    let text: String = lines.map(|entry| format!("{:<44}{}\n", entry.usage, entry.text)).collect();
    if text.is_empty() { Err(usage_of(command.unwrap_or_default())) } else { Ok(text) }
}

/// Commands that begin with what is typed so far.
pub(crate) fn completions(typed: &str) -> Vec<&'static str> {
    COMMANDS.iter().map(|command| command.name).filter(|name| name.starts_with(typed)).collect()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn set(key: &str, value: &str) -> Result<ShellCommand, String> {
        Ok(ShellCommand::Set { key: key.to_owned(), value: value.to_owned() })
    }

    #[test]
    fn a_value_is_everything_after_the_key_unless_it_is_one_quoted_word() {
        for value in
            [r#"{"a": 1, "b": "x  y"}"#, r"C:\Users\ada\", "issue #42 is open", "#fff", "it's", r#""a" or "b""#]
        {
            assert_eq!(parse(&format!("set k \t{value}  ")), set("k", value));
        }
        assert_eq!(parse(r#"set C:\Users "say \"hi\" ""#), set(r"C:\Users", "say \"hi\" "));
        assert_eq!(parse(r"set my\ key 'it'\''s'"), set("my key", "it's"));
        assert_eq!(parse(r"set \#a\\b\$ 1"), set(r"#a\b$", "1"));
        assert_eq!(parse("get k # why"), Ok(ShellCommand::Get { key: String::from("k") }));
        assert!(parse("set k\u{a0}hello world").unwrap_err().contains("no-break space"));
    }

    proptest! {

        #[test]
        fn quoting_says_any_key_and_value(key in "[aü \t\"'\\\\#$]{1,6}", value in "[aü \t\"'\\\\#$]{0,6}") {
            let quoted = |text: &str| format!("'{}'", text.replace('\'', r"'\''"));
            prop_assert_eq!(parse(&format!("set {} {}", quoted(&key), quoted(&value))), set(&key, &value));
            let plain = format!("x{value}");
            prop_assert_eq!(parse(&format!("set k {plain}")), set("k", plain.trim_end()));
            let is_nothing = key.trim().is_empty() || key.trim().starts_with('#');
            prop_assert_eq!(parse(&key).is_ok(), is_nothing);
        }
    }

    #[test]
    fn lines_are_commands() {
        let key = || "k".to_owned();
        let table = [
            ("", ShellCommand::Nothing),
            ("  # a comment", ShellCommand::Nothing),
            ("set k v", ShellCommand::Set { key: key(), value: "v".to_owned() }),
            ("set k hello world", ShellCommand::Set { key: key(), value: "hello world".to_owned() }),
            ("set 'k' \"a  b\"", ShellCommand::Set { key: key(), value: "a  b".to_owned() }),
            ("set k ''", ShellCommand::Set { key: key(), value: String::new() }),
            (" get k ", ShellCommand::Get { key: key() }),
            ("delete k", ShellCommand::Delete { key: key() }),
            ("del k", ShellCommand::Delete { key: key() }),
            ("put k 'a b'", put("k", "a b", None)),
            ("put k v --ttl 30s", put("k", "v", Some(30_000))),
            ("put --ttl 1m k v", put("k", "v", Some(60_000))),
            ("set k v --ttl 30s", ShellCommand::Set { key: key(), value: "v --ttl 30s".to_owned() }),
            ("list", ShellCommand::List { prefix: None }),
            ("list k", ShellCommand::List { prefix: Some(key()) }),
            ("version", ShellCommand::Version),
            ("help del", ShellCommand::Help { command: Some("delete".to_owned()) }),
            ("clean", ShellCommand::Clean { sure: false }),
            ("clean --yes", ShellCommand::Clean { sure: true }),
            ("add-server 4 10.0.0.4:7100", ShellCommand::AddServer { node: 4, address: "10.0.0.4:7100".to_owned() }),
            (
                "add-server 4 localhost:9004 localhost:8004",
                ShellCommand::AddServer { node: 4, address: "localhost:9004".to_owned() },
            ),
            ("remove-server 4", ShellCommand::RemoveServer { node: 4 }),
            ("status", ShellCommand::Status),
            ("help", ShellCommand::Help { command: None }),
            ("quit", ShellCommand::Exit),
            ("exit", ShellCommand::Exit),
        ];
        for (line, parsed) in table {
            assert_eq!(parse(line), Ok(parsed), "{line}");
        }
    }

    #[test]
    fn mistakes_are_reported_with_the_usage() {
        for (line, says) in [
            ("set k", "set <key> <value>"),
            ("put k two words", "put <key> <value>"),
            ("put --ttl 30s", "put <key> <value>"),
            ("put k v --ttl 30", "invalid time to live `30`"),
            ("del", "delete <key>"),
            ("get", "get <key>"),
            ("get a b", "get <key>"),
            ("get ''", "get <key>"),
            ("remove-server x", "a number from 1"),
            ("add-server 0 a:1", "a number from 1"),
            ("clean all", "clean [--yes]"),
            ("frobnicate", "there is no command `frobnicate`"),
            ("set k 'v", "not closed"),
        ] {
            let said = parse(line).unwrap_err();
            assert!(said.contains(says), "{line}: {said}");
        }
        assert!(help(Some("nothing")).is_err());
    }

    #[test]
    fn every_command_has_help_and_completes() {
        let all = help(None).unwrap();
        for command in &COMMANDS {
            assert!(all.contains(command.usage) && help(Some(command.name)).unwrap().contains(command.text));
            assert!(completions(&command.name[..2]).contains(&command.name));
            assert!(
                !matches!(parse(command.usage.split(['<', '[']).next().unwrap()), Err(said) if said.contains("there is no"))
            );
        }
        assert_eq!(completions("re"), ["remove-server"]);
        assert_eq!(completions("x").len(), 0);
    }
}
