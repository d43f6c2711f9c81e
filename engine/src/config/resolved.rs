//! A configuration under construction, with the origin of each value.

use std::collections::BTreeMap;

use ringraft_net::excerpt::{MESSAGE_CHARS_MAX, excerpt};
use ringraft_net::tls::Mode;

use super::{NodeConfig, NodeConfigError, Switch, values};
use crate::address::Address;

/// Looks up an environment variable. It is a parameter so that tests can supply their own environment.
pub(super) type Environment<'a> = &'a dyn Fn(&str) -> Option<String>;

/// A configuration that is not yet validated, with the origins of its values.
#[derive(Clone, Debug, Default)]
pub struct Resolved {
    /// The values.
    pub config: NodeConfig,
    /// The origin of each non-default value: a flag, an environment variable, a file, or another setting.
    pub origins: BTreeMap<&'static str, String>,
    /// Warnings for the operator about settings that do not take effect as given.
    pub warnings: Vec<String>,
    /// The foreign setting that supplied the peers.
    pub(super) founders: Option<String>,
    /// The addresses to listen on that were given without a host, such as `:8081`.
    pub(super) without_host: BTreeMap<&'static str, String>,
}

impl Resolved {
    /// Sets one setting.
    pub(super) fn set(&mut self, key: &str, value: &str, origin: &str) -> Result<(), NodeConfigError> {
        let info = super::info(key);
        let mut text = value.trim().to_owned();
        self.without_host.remove(key);
        if info.is_path() {
            if let Some(doubt) = doubt_about_path(value) {
                self.warn(format!("{key} = {value:?} (from {origin}): {doubt}"));
            }
            value.clone_into(&mut text);
        } else if info.bounds == "host:port or empty" && text.starts_with(':') {
            self.without_host.insert(info.key, text.clone());
            text.insert_str(0, "0.0.0.0");
        } else if info.is_choice() {
            text.make_ascii_lowercase();
        } else if let Some(number) = values::node_number(value).filter(|_| key == "id") {
            text = number.to_string();
        }
        let assigned = self.config.assign(info.key, &text);
        assigned.map_err(|problem| NodeConfigError::value(info.key, value, origin, problem))?;
        self.origins.insert(info.key, origin.to_owned());
        Ok(())
    }

    /// Puts the addresses without a host on loopback if all peers are. They stay on every address of the machine for a
    /// node that is meant for a network: by `open_network`, or by `tls`.
    pub(super) fn complete_hosts(&mut self) -> Result<(), NodeConfigError> {
        let NodeConfig { id, peers, moved, open_network, tls, .. } = &self.config;
        let is_local = peers.0.values().chain(moved.0.iter().map(|(_, new)| new)).all(Address::is_loopback)
            && *open_network == Switch::Off
            && *tls != Mode::Require;
        let Some(own) = peers.0.get(id).or(peers.0.values().next()).filter(|_| is_local) else { return Ok(()) };
        let host = own.host.replace("localhost", "127.0.0.1");
        for (key, port) in std::mem::take(&mut self.without_host) {
            self.set(key, &format!("{host}{port}"), &self.origins[key].clone())?;
        }
        Ok(())
    }

    /// Whether the setting was given a value instead of its default.
    pub(super) fn is_set(&self, key: &str) -> bool {
        self.origins.contains_key(key)
    }

    /// Whether the peers come from a foreign setting.
    pub(super) fn has_foreign_peers(&self) -> bool {
        self.founders.is_some() && self.origins.get("peers") == self.founders.as_ref()
    }

    /// Adds a warning for the operator.
    pub(super) fn warn(&mut self, text: String) {
        self.warnings.push(excerpt(text, MESSAGE_CHARS_MAX));
    }
}

/// What makes a path look like a typing mistake. It is used as it stands: a node may have its files there already.
fn doubt_about_path(path: &str) -> Option<&'static str> {
    Some(match path {
        _ if path.trim() != path => "the spaces around it are part of the path",
        _ if path.starts_with('~') => "`~` is a name here, not the home directory: write the whole path",
        _ if path.contains(char::is_control) => "it has a control character: if you typed a backslash, use `/`",
        _ if path.starts_with(['“', '„', '‘']) => "the typographic quotation marks are part of the path",
        _ if path.split_once(' ').is_some_and(|(_, rest)| rest.contains('=')) => {
            "all of this is the path: is the next line indented by mistake?"
        }
        _ => return None,
    })
}
