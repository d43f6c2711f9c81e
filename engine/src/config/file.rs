//! Parses configuration files (TOML, YAML, JSON) into a table, and generates the output of `ringraft config default`.
//!
//! Invariant: parsing the output of [`default_file`] yields the defaults.
//! The keys are interpreted in `load.rs`.

use std::collections::BTreeSet;
use std::fmt::{self, Write as _};
use std::io;
use std::path::{self, Path};

use ringraft_net::address::may_hold_password;
use ringraft_net::excerpt::{VALUE_CHARS_MAX, excerpt};
use ringraft_net::text::explained;
use serde::de::{Deserializer, IgnoredAny, MapAccess, Visitor};
use serde_json::{Map, Value};

use super::stored::FACTOR;
use super::{NodeConfig, NodeConfigError, Resolved, SETTINGS, SettingInfo, yaml};

/// Columns of the comments in the file that `ringraft config default` prints.
const COMMENT_WIDTH: usize = 100;

/// How a configuration file is written.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Format {
    /// TOML, the default.
    #[default]
    Toml,
    /// YAML.
    Yaml,
    /// JSON.
    Json,
}

impl Format {
    /// The format for a file's extension; TOML if the extension is unknown.
    #[must_use]
    pub fn of(path: &Path) -> Self {
        match path.extension().and_then(|extension| extension.to_str()) {
            Some("yaml" | "yml") => Self::Yaml,
            Some("json") => Self::Json,
            _ => Self::Toml,
        }
    }

    fn name(self) -> &'static str {
        match self {
            Self::Toml => "TOML",
            Self::Yaml => "YAML",
            Self::Json => "JSON",
        }
    }
}

/// Parses a file into a table. `path` selects the format and appears in messages.
pub(super) fn parse(path: &Path, text: &str) -> Result<Map<String, Value>, NodeConfigError> {
    let format = match Format::of(path) {
        // Windows may have named the file NODE.YAML or node.yaml.txt.
        Format::Toml if text.parse::<toml::Table>().is_err() => {
            Format::of(Path::new(path.to_string_lossy().to_lowercase().trim_end_matches(".txt")))
        }
        format => format,
    };
    let value = match format {
        Format::Toml => text
            .parse::<toml::Table>()
            .map_err(|error| toml_problem(&error, text))
            .and_then(|table| serde_json::to_value(table).map_err(|error| error.to_string())),
        Format::Yaml => {
            yaml::parse(text).map_err(|error| error.render_with_formatter(&serde_saphyr::UserMessageFormatter))
        }
        Format::Json => serde_json::from_str(text).map_err(|error| error.to_string()),
    };
    let problem = match value {
        Ok(Value::Object(table)) => return Ok(table),
        Ok(Value::Null) if format == Format::Yaml => return Ok(Map::new()), // nothing but comments
        Ok(_) => String::from("it holds no keys and values"),
        Err(problem) => problem,
    };
    Err(NodeConfigError::File {
        path: path.into(),
        problem: format!("as {}: {}", format.name(), explained(problem, text)),
    })
}

/// The parser's complaint on one line, with the line of the file that it is about.
fn toml_problem(error: &toml::de::Error, text: &str) -> String {
    let Some(before) = error.span().and_then(|span| text.get(..span.start)) else { return error.message().to_owned() };
    let number = before.matches('\n').count();
    let column = before.chars().rev().take_while(|character| *character != '\n').count();
    let problem = format!("{} at line {}, column {}", error.message().trim_end(), number + 1, column + 1);

    // The line may be a URL whose quotation marks were forgotten.
    let line = text.lines().nth(number).unwrap_or_default();
    if may_hold_password(line) {
        return problem;
    }
    format!("{problem}: `{}`", excerpt(line, VALUE_CHARS_MAX))
}

/// The first key that a JSON object has twice. The parsers of the other formats refuse that themselves.
pub(super) fn repeated_key(text: &str) -> Option<String> {
    struct Repeated;
    impl<'de> Visitor<'de> for Repeated {
        type Value = Option<String>;

        fn expecting(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
            out.write_str("keys and values")
        }

        fn visit_map<A: MapAccess<'de>>(self, mut object: A) -> Result<Self::Value, A::Error> {
            let (mut keys, mut repeated) = (BTreeSet::new(), None);
            while let Some((key, IgnoredAny)) = object.next_entry::<String, _>()? {
                repeated = repeated.or(keys.replace(key));
            }
            Ok(repeated)
        }
    }
    serde_json::Deserializer::from_str(text).deserialize_map(Repeated).ok()?
}

/// The text of a value: lists as `a,b`, tables as `key=value,...`.
pub(super) fn plain_text(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        Value::Array(items) => items.iter().map(plain_text).collect::<Vec<_>>().join(","),
        Value::Object(table) => {
            let pairs = table.iter().map(|(key, value)| format!("{key}={}", plain_text(value)));
            pairs.collect::<Vec<_>>().join(",")
        }
        other => other.to_string(),
    }
}

/// The setting that the default file does not set. Its default follows from the number of shards or from the data
/// directory, and any value in the file would fix it.
const DERIVED: &str = "groups";

/// A configuration file with every setting at its default, each explained where the format has comments.
#[must_use]
pub fn default_file(format: Format) -> String {
    let required = NodeConfig::default().missing();

    // An empty factor is left to the number of founders, or to the data directory.
    let mut values = NodeConfig::default().values();
    for (key, value) in &mut values {
        if *key == FACTOR {
            value.clear();
        }
    }

    if format == Format::Json {
        let table: Map<String, Value> = values
            .into_iter()
            .filter(|(key, _)| *key != DERIVED)
            .map(|(key, value)| (key.to_owned(), json_of(key, &value)))
            .collect();
        return format!("{:#}\n", Value::Object(table));
    }
    let mut text =
        String::from("# Configuration of a ringraft node. Flags and environment variables override this file.\n");
    for (info, (key, value)) in SETTINGS.iter().zip(values) {
        let shared = if info.shared { " Must be the same on every node." } else { "" };
        let reload = if info.reload { " A running node takes a new value at SIGHUP." } else { "" };
        let assigned = match format {
            Format::Yaml => format!("{key}: {}", json_of(key, &value)),
            _ => format!("{key} = {}", json_of(key, &value)),
        };
        // The user must fill in the settings that have no default.
        let mark = if required.contains(&key) {
            "# required: "
        } else if key == DERIVED {
            "# "
        } else {
            ""
        };
        let explained = comment(&format!("{}{shared}{reload}", info.text.trim()));
        let _ = write!(text, "\n{explained}\n# {}\n{mark}{assigned}\n", bounds(info));
    }
    text
}

/// A TOML file that gives a node these values without any flag or environment variable. It leaves out defaults, and relative
/// paths are made absolute.
///
/// # Errors
/// When the working directory is not known.
pub fn complete_file(resolved: &Resolved) -> io::Result<String> {
    let mut text =
        String::from("# Configuration of a ringraft node. `ringraft config default` explains all settings.\n");
    for (info, (key, value)) in SETTINGS.iter().zip(resolved.config.values()) {
        if !resolved.is_set(key) {
            continue;
        }
        let is_path = info.is_path() && !value.is_empty();
        let value = if is_path { path::absolute(&value)?.to_string_lossy().into_owned() } else { value };
        let _ = write!(text, "\n{}\n{key} = {}\n", comment(info.text.trim()), json_of(key, &value));
    }
    Ok(text)
}

/// Wraps a text into comment lines.
fn comment(text: &str) -> String {
    let (mut comment, mut width) = (String::from("#"), 1);
    for word in text.split_whitespace() {
        if width + 1 + word.len() > COMMENT_WIDTH {
            comment.push_str("\n#");
            width = 1;
        }
        comment.push(' ');
        comment.push_str(word);
        width += 1 + word.len();
    }
    comment
}

fn bounds(info: &SettingInfo) -> String {
    if info.unit == "text" {
        format!("Allowed: {}.", info.bounds)
    } else {
        format!("Unit: {}. Allowed: {}.", info.unit, info.bounds)
    }
}

fn json_of(key: &str, value: &str) -> Value {
    let is_number = SETTINGS.iter().any(|info| info.key == key && info.unit != "text");
    let number = || value.parse::<u64>().ok().filter(|_| is_number);
    number().map_or_else(|| Value::String(value.to_owned()), Value::from)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_default_file_is_the_defaults_in_every_format() {
        for (format, name) in [(Format::Toml, "a.toml"), (Format::Yaml, "a.yaml"), (Format::Json, "a.json")] {
            let text = default_file(format);
            let mut config = NodeConfig { tick_ms: 77, ..NodeConfig::default() };
            config.assign_file(Path::new(name), &text).unwrap_or_else(|error| panic!("{name}: {error}"));
            assert_eq!(config, NodeConfig::default(), "{name}");
            config.groups = 24;
            config.assign_file(Path::new(name), &text).unwrap();
            assert_eq!(config.groups, 24, "{name} leaves the groups to the number of shards");
            let unwrapped = text.replace("\n# ", " ");
            for info in SETTINGS {
                assert!(text.contains(info.key) || info.key == DERIVED, "{name}: {}", info.key);
                assert!(format == Format::Json || unwrapped.contains(info.text.trim()), "{name}: {}", info.key);
            }
        }
    }

    /// Scripts read and replace these keys, so no line ever leaves `default_keys.txt`.
    #[test]
    fn the_default_file_keeps_its_keys_in_every_format() {
        let known: BTreeSet<&str> = include_str!("default_keys.txt").lines().collect();
        for (format, name) in [(Format::Toml, "a.toml"), (Format::Yaml, "a.yaml"), (Format::Json, "a.json")] {
            let text = default_file(format).replace("# required: ", "");
            let table = parse(Path::new(name), &text).unwrap();
            let found: BTreeSet<&str> = table.keys().map(String::as_str).collect();

            let lost = Vec::from_iter(known.difference(&found));
            assert!(lost.is_empty(), "{name} has lost {lost:?}");
            let new = Vec::from_iter(found.difference(&known));
            assert!(new.is_empty(), "{name} has the new keys {new:?}: add them to default_keys.txt");
        }
    }

    #[test]
    fn a_complete_file_says_all_that_is_set_with_absolute_paths() {
        let mut resolved = Resolved::default();
        for (key, value) in [("id", "7"), ("tls_key", "a \"b\".key"), ("groups", "1"), ("log_level", "debug")] {
            resolved.set(key, value, "test").unwrap();
        }
        let text = complete_file(&resolved).unwrap();
        let mut read = NodeConfig::default();
        read.assign_file(Path::new("a.toml"), &text).unwrap();
        assert_eq!(read.tls_key, Some(std::env::current_dir().unwrap().join("a \"b\".key")));
        read.tls_key.clone_from(&resolved.config.tls_key);
        assert_eq!(read, resolved.config);
        assert!(text.contains("\ngroups = 1\n") && !text.contains("tick_ms"), "{text}");
    }

    #[test]
    fn the_same_table_in_every_format() {
        let toml = "tick_ms = 50\nlease_reads = true\ncpus = [0, 1]\n[peers]\n1 = \"a:1\"\n2 = \"b:1\"\n";
        let yaml = "# comment\ntick_ms: 50\nlease_reads: true\ncpus: [0, 1]\npeers:\n  1: \"a:1\"\n  2: b:1\n";
        let json = r#"{"tick_ms": 50, "lease_reads": true, "cpus": [0, 1], "peers": {"1": "a:1", "2": "b:1"}}"#;
        let read = |name: &str, text: &str| parse(Path::new(name), text).unwrap();
        let expected = read("a.toml", toml);
        assert_eq!(read("no-extension", toml), expected);
        assert_eq!(read("a.yaml", yaml), expected);
        assert_eq!(read("a.yml", yaml), expected);
        assert_eq!(read("a.json", json), expected);
        let texts: Vec<String> = expected.values().map(plain_text).collect();
        assert_eq!(texts, ["0,1", "true", "1=a:1,2=b:1", "50"]);
    }

    #[test]
    fn what_is_not_in_its_format_is_reported_with_the_format() {
        for (name, text, says) in [
            ("a.toml", "tick_ms: 5", "as TOML"),
            ("a.yaml", "tick_ms: [5", "as YAML"),
            ("a.yaml", "tick_ms: 5\ntick_ms: 6", "as YAML"),
            ("a.yaml", "- 5", "holds no keys"),
            ("a.json", "tick_ms = 5", "as JSON"),
            ("a.json", "7", "holds no keys"),
        ] {
            let error = parse(Path::new(name), text).unwrap_err().to_string();
            assert!(error.contains(says), "{name}: {error}");
        }
        assert_eq!(parse(Path::new("a.yaml"), "# nothing\n").unwrap(), Map::new());
    }
}
