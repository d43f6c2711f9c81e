//! The macro that generates flags, file keys, environment variables, defaults and bounds from one list of settings.
//!
//! Invariant: every setting has a flag, a file key, an environment variable, a default, bounds and a help text.

use clap::{Arg, ArgMatches, Command};

use super::SETTINGS;

/// One setting, for help texts, documents and error messages.
#[derive(Clone, Copy, Debug)]
pub struct SettingInfo {
    /// The key in the configuration file; the flag is the same with dashes.
    pub key: &'static str,
    /// The environment variable.
    pub environment: &'static str,
    /// The help text.
    pub text: &'static str,
    /// The unit of a number, or the form of a text.
    pub unit: &'static str,
    /// The default, as a user would write it.
    pub default: &'static str,
    /// The allowed values.
    pub bounds: &'static str,
    /// Whether every node of a cluster must have the same value.
    pub shared: bool,
    /// Whether the setting can be reloaded without a restart.
    pub reload: bool,
    /// The help text with unit, default and bounds.
    pub(super) long_help: &'static str,
    /// Other spellings of the flag, not shown in the help.
    pub(super) aliases: &'static [&'static str],
}

impl SettingInfo {
    /// Whether the value names a file or a directory.
    pub(super) fn is_path(&self) -> bool {
        self.bounds.starts_with("a path")
    }

    /// Whether the value has one or more addresses.
    pub(super) fn is_address(&self) -> bool {
        self.bounds.contains("host:port")
    }

    /// The words of a list such as `off, accept or require`, with which the allowed values may begin.
    pub(super) fn words(&self) -> impl Iterator<Item = &'static str> {
        let alternatives = self.bounds.split(", ").flat_map(|part| part.split(" or "));
        alternatives.take_while(|word| word.bytes().all(|byte| byte.is_ascii_lowercase() || byte == b'_'))
    }

    /// Whether the value is one of a few words.
    pub(super) fn is_choice(&self) -> bool {
        self.words().next().is_some()
    }

    /// The kind of value, for the help.
    fn value_name(&self) -> String {
        let name = match (self.key, self.unit, self.bounds) {
            ("cluster_id", ..) => "HEX",
            ("peers", ..) => "ID=HOST:PORT,..",
            ("moved", ..) => "OLD=NEW,..",
            ("first_users", ..) => "NAME=ROLE,..",
            ("cpus", ..) => "CORE,..",
            ("log_level", ..) => "LEVEL",
            ("tracing_service_name", ..) => "NAME",
            ("tracing_sample_ratio", ..) => "SHARE",
            ("data_dir" | "wal_dir", ..) => "DIR",
            ("zone", ..) => "ZONE",
            (_, "text", "a path or empty") => "FILE",
            (_, "text", "host:port" | "host:port or empty") => "HOST:PORT",
            (_, "text", choices) => return choices.replace(", ", "|").replace(" or ", "|"),
            (_, "a number" | "a number, at least 1" | "files", _) => "NUMBER",
            (_, unit, _) => unit,
        };
        name.to_uppercase()
    }
}

/// The settings that `-h` shows, in its order.
const FIRST_SETTINGS: [&str; 12] = [
    "id",
    "cluster_id",
    "data_dir",
    "peers",
    "shards",
    "groups",
    "http_address",
    "tls",
    "tls_certificate",
    "tls_key",
    "tls_authorities",
    "open_network",
];
const FIRST_HEADING: &str = "Settings of a first cluster (--help has all)";

/// The values that flags and environment variables give to settings, by key.
#[derive(Clone, Debug, Default)]
pub struct GivenSettings(Vec<(&'static str, String)>);

impl GivenSettings {
    pub(super) fn get(&self, key: &str) -> Option<&str> {
        self.0.iter().rfind(|(given, _)| *given == key).map(|(_, value)| value.as_str())
    }
}

// A loop over the settings compiles much faster than a derived parser with a field for each.
impl clap::Args for GivenSettings {
    fn augment_args(command: Command) -> Command {
        command.args(SETTINGS.iter().map(|info| {
            let flag = Arg::new(info.key).long(info.key.replace('_', "-")).aliases(info.aliases).env(info.environment);
            let flag = flag.hide_env_values(info.is_address()); // it may be a URL with a password
            let first = FIRST_SETTINGS.iter().position(|key| *key == info.key);
            let flag = match first {
                Some(position) => flag.help_heading(FIRST_HEADING).display_order(position),
                None => flag.help_heading("Other settings").hide_short_help(true),
            };
            flag.value_name(info.value_name()).help(info.text.trim_start()).long_help(info.long_help.trim_start())
        }))
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}

impl clap::FromArgMatches for GivenSettings {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let given = SETTINGS.iter().filter_map(|info| Some((info.key, matches.get_one::<String>(info.key)?.clone())));
        Ok(Self(given.collect()))
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        self.0.extend(Self::from_arg_matches(matches)?.0);
        Ok(())
    }
}

macro_rules! help_text {
    ($unit:literal, $default:expr, $bounds:expr, $shared:ident, $($doc:literal),+) => {
        concat!($($doc,)+ "\n\nUnit: ", $unit, ". Default: ", $default, ". Allowed: ", $bounds, ".", shared_note!($shared))
    };
}

macro_rules! help_of_text {
    ("", $form:expr, $shared:ident, $($doc:literal),+) => {
        concat!($($doc,)+ "\n\nAllowed: ", $form, ".", shared_note!($shared))
    };
    ($default:tt, $form:expr, $shared:ident, $($doc:literal),+) => {
        concat!($($doc,)+ "\n\nDefault: ", $default, ". Allowed: ", $form, ".", shared_note!($shared))
    };
}

macro_rules! shared_note {
    (shared) => {
        " Must be the same on every node."
    };
    (own) => {
        ""
    };
}

macro_rules! is_shared {
    (shared) => {
        true
    };
    (own) => {
        false
    };
}

macro_rules! is_reloaded {
    () => {
        false
    };
    (reload) => {
        true
    };
}

/// Declares a struct with a field for each setting, and their list as its `SETTINGS`.
///
/// `numbers`: `name: type = default, lowest..=highest, "unit", "ENVIRONMENT", shared or own;`
/// `texts`: `name: type = "default", "form", "ENVIRONMENT", shared or own;` with a type that implements `SettingText`.
/// `own` may be followed by `+ reload` (a change needs no restart) and by aliases of the flag: `| "node-id"`.
macro_rules! settings {
    (
        $(#[$attribute:meta])* $visible:vis struct $config:ident { $($(#[$switch_doc:meta])* $switch:ident: bool,)* }
        numbers { $( $(#[doc = $doc:literal])+
            $name:ident: $type:ty = $default:literal, $low:literal ..= $high:literal, $unit:literal, $env:literal, $shared:ident
            $(+ $reload:ident)? $(| $flag:literal)*; )+ }
        texts { $( $(#[doc = $text_doc:literal])+
            $text_name:ident: $text_type:ty = $text_default:tt, $form:literal, $text_env:literal, $text_shared:ident
            $(+ $text_reload:ident)? $(| $text_flag:literal)*; )* }
    ) => {
        $(#[$attribute])*
        #[derive(Clone, Debug, PartialEq, Eq)]
        $visible struct $config {
            $( $(#[$switch_doc])* pub $switch: bool, )*
            $( $(#[doc = $text_doc])+ pub $text_name: $text_type, )*
            $( $(#[doc = $doc])+ pub $name: $type, )+
        }

        impl Default for $config {
            fn default() -> Self {
                Self {
                    $( $switch: false, )*
                    $( $text_name: <$text_type as SettingText>::read($text_default).expect("tested"), )*
                    $( $name: $default, )+
                }
            }
        }

        impl $config {
            pub(super) const SETTINGS: &'static [SettingInfo] = &[
                $( SettingInfo {
                    key: stringify!($text_name), environment: $text_env, text: concat!($($text_doc),+), unit: "text",
                    default: $text_default, bounds: $form, shared: is_shared!($text_shared),
                    reload: is_reloaded!($($text_reload)?), aliases: &[$($text_flag),*],
                    long_help: help_of_text!($text_default, $form, $text_shared, $($text_doc),+),
                }, )*
                $( SettingInfo {
                    key: stringify!($name), environment: $env, text: concat!($($doc),+), unit: $unit,
                    default: stringify!($default), bounds: stringify!($low to $high),
                    shared: is_shared!($shared), reload: is_reloaded!($($reload)?), aliases: &[$($flag),*],
                    long_help: help_text!($unit, stringify!($default), stringify!($low to $high), $shared, $($doc),+),
                }, )+
            ];

            /// Reads one value; the error says what is wrong with it.
            pub(super) fn assign(&mut self, key: &str, text: &str) -> Result<(), String> {
                match key {
                    $( stringify!($text_name) => self.$text_name = SettingText::read(text)?, )*
                    $( stringify!($name) => self.$name = values::number(text, $low, $high, $unit)?
                        .try_into().map_err(|_| String::from("it is out of range"))?, )+
                    _ => return Err(String::from("there is no such setting")),
                }
                Ok(())
            }

            /// Every setting and its value, in the order of [`SETTINGS`](crate::config::SETTINGS).
            #[must_use]
            pub fn values(&self) -> Vec<(&'static str, String)> {
                vec![
                    $( (stringify!($text_name), SettingText::show(&self.$text_name)), )*
                    $( (stringify!($name), self.$name.to_string()), )+
                ]
            }

            /// Reports the first number that is out of bounds. Code may have set the fields directly.
            pub(super) fn check_bounds(&self) -> Result<(), NodeConfigError> {
                $( values::within(u64::from(self.$name), $low, $high, $unit).map_err(|problem| {
                    NodeConfigError::value(stringify!($name), &self.$name.to_string(), "the program", problem)
                })?; )+
                Ok(())
            }
        }

        $( const _: () = assert!(
            $low as u128 <= $default as u128 && $default as u128 <= $high as u128 && $high as u128 <= <$type>::MAX as u128
        ); )+
    };
}

pub(super) use {help_of_text, help_text, is_reloaded, is_shared, settings, shared_note};

#[cfg(test)]
mod tests {
    use clap::Args;

    use super::*;

    #[test]
    fn the_short_help_has_a_dozen_settings_and_the_long_one_names_every_kind_of_value() {
        let mut command = GivenSettings::augment_args(Command::new("node").disable_help_flag(true));
        let flags = |help: String| -> Vec<String> {
            help.lines().filter_map(|line| Some(line.strip_prefix("      --")?.split_once('>')?.0.to_owned())).collect()
        };
        let (short, long) = (flags(command.render_help().to_string()), flags(command.render_long_help().to_string()));
        assert_eq!((short.len(), long.len()), (FIRST_SETTINGS.len(), SETTINGS.len()));
        for flag in ["listen <HOST:PORT", "segment-bytes <BYTES", "tls <off|accept|prefer|require", "tls-key <FILE"] {
            assert!(long.iter().any(|shown| shown == flag), "{flag}");
        }
        assert!(long.iter().all(|flag| flag.matches(' ').count() == 1), "a kind is one word: {long:?}");
    }
}
