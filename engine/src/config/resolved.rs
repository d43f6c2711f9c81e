//! A configuration under construction, with the origin of each value.

use std::collections::BTreeMap;

use super::{NodeConfig, NodeConfigError, values};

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
        self.warnings.push(text);
    }

    /// Checks values and relations. Missing settings get placeholders, because flags may supply them later.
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
