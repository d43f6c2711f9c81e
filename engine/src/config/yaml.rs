//! Parses YAML so that the type of a setting decides what its value means.
//!
//! YAML guesses types: it takes `off` for false, `1.10` for 1.1, and a cluster id without letters for a number. So the
//! file is read twice: once for its structure, and once more for the spelling of the settings that are text.

use std::fmt;
use std::path::Path;

use serde::de::{DeserializeSeed, Deserializer, IgnoredAny, MapAccess, Visitor};
use serde_json::{Map, Value};
use serde_saphyr::{NonFiniteFloatPolicy, Options};

use super::SETTINGS;

/// Parses a file.
pub(super) fn parse(text: &str) -> Result<Value, serde_saphyr::Error> {
    let mut options = Options::default();
    options.non_finite_float_policy = NonFiniteFloatPolicy::AsString; // 12e3456... may be a cluster id
    options.with_snippet = false; // an error is one line
    let mut value = serde_saphyr::from_str_with_options(text, options.clone())?;
    if let Value::Object(table) = &mut value {
        serde_saphyr::with_deserializer_from_str_with_options(text, options, |file| Spelling(table).deserialize(file))?;
    }
    Ok(value)
}

/// Replaces the guesses in a table by what the file says.
struct Spelling<'a>(&'a mut Map<String, Value>);

impl<'de> DeserializeSeed<'de> for Spelling<'_> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, table: D) -> Result<(), D::Error> {
        table.deserialize_map(self)
    }
}

impl<'de> Visitor<'de> for Spelling<'_> {
    type Value = ();

    fn expecting(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("keys and values")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut file: A) -> Result<(), A::Error> {
        while let Some(key) = file.next_key::<String>()? {
            // For a number, a switch and a core, YAML's own spellings such as `0x10` and `yes` mean what they should.
            let text = SETTINGS.iter().find(|info| info.key == key.trim() && info.unit == "text");
            let text = text.filter(|info| info.bounds != "off or on" && info.key != "cpus");
            match (self.0.get_mut(&key), text) {
                (Some(Value::Object(table)), None) => file.next_value_seed(Spelling(table))?,
                (Some(guess @ (Value::Bool(_) | Value::Number(_) | Value::String(_))), Some(info)) => {
                    let written: String = file.next_value()?;
                    // A node that has its files under the guessed name must find them.
                    let guessed = guess.to_string();
                    if !info.is_path() || Path::new(&written).exists() || !Path::new(&guessed).exists() {
                        *guess = Value::String(written);
                    }
                }
                _ => drop(file.next_value::<IgnoredAny>()?),
            }
        }
        Ok(())
    }
}
