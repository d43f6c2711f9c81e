//! Values of a configuration in the making, and where each of them comes from.

use std::collections::BTreeMap;

use super::{NodeConfig, NodeConfigError, values};

/// What the environment says; a parameter, so that a test has one of its own.
pub(super) type Environment<'a> = &'a dyn Fn(&str) -> Option<String>;

/// A configuration that is not yet checked, and how it came about.
#[derive(Clone, Debug, Default)]
pub struct Resolved {
    /// The values.
    pub config: NodeConfig,
    /// Where those come from that are not defaults: a flag, an environment variable, a file, or what they follow from.
    pub origins: BTreeMap<&'static str, String>,
    /// What was taken otherwise than it was meant, for people.
    pub warnings: Vec<String>,
    /// The foreign name that brought the peers.
    pub(super) founders: Option<String>,
}

impl Resolved {
    /// Sets one setting.
    pub(super) fn set(&mut self, key: &str, value: &str, origin: &str) -> Result<(), NodeConfigError> {
        let info = super::info(key);
        let number = (key == "id").then(|| values::node_number(value)).flatten().map(|number| number.to_string());
        let assigned = self.config.assign(info.key, number.as_deref().unwrap_or(value));
        assigned.map_err(|problem| NodeConfigError::value(info.key, value, origin, problem))?;
        self.origins.insert(info.key, origin.to_owned());
        Ok(())
    }

    /// Whether somebody set it.
    pub(super) fn is_set(&self, key: &str) -> bool {
        self.origins.contains_key(key)
    }

    /// Whether the peers come from a name of the reference documents.
    pub(super) fn has_foreign_peers(&self) -> bool {
        self.founders.is_some() && self.origins.get("peers") == self.founders.as_ref()
    }

    /// Says something to the operator.
    pub(super) fn warn(&mut self, text: String) {
        self.warnings.push(text);
    }

    /// Checks values and relations, with stand-ins for what is missing: a file need not say what flags say.
    ///
    /// # Errors
    /// See [`NodeConfig::validate`].
    pub fn check(&self) -> Result<(), NodeConfigError> {
        let mut config = self.config.clone();
        let first = config.peers.0.keys().next().copied();
        for key in self.config.missing() {
            let id = if config.id == 0 { first.unwrap_or(1) } else { config.id };
            let value = match key {
                "id" => id.to_string(),
                "cluster_id" => "1".repeat(32),
                "peers" => format!("{id}=localhost:1024"),
                _ => String::from("."),
            };
            config
                .assign(key, &value)
                .map_err(|problem| NodeConfigError::value(super::info(key).key, &value, "check", problem))?;
        }
        config.validate().map(drop)
    }
}
