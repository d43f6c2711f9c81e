//! From flags, environment and file to one configuration, and where each of its values comes from.
//!
//! Invariant: flag > environment > the documents' environment > file > default; a key the file has and nobody knows is
//! an error, never ignored.

use std::path::Path;

use serde_json::{Map, Value};

use super::file;
use super::resolved::{Environment, Resolved};
use super::{NodeArgs, NodeConfig, NodeConfigError, SETTINGS, ValidNodeConfig, documents, groups, values};

impl Resolved {
    /// Takes every key of a configuration file; `path` is for messages.
    fn take_file(&mut self, path: &Path, text: &str, id: Option<u64>) -> Result<(), NodeConfigError> {
        let table = file::parse(path, text)?;
        let origin = path.display().to_string();
        let (own, foreign): (Map<String, Value>, Map<String, Value>) =
            table.into_iter().partition(|(key, _)| !documents::is_foreign(key));
        for (key, value) in &own {
            let Some(info) = SETTINGS.iter().find(|info| info.key == key) else {
                return Err(NodeConfigError::UnknownKey { path: path.into(), key: key.clone(), hint: hint(key) });
            };
            self.set(info.key, &file::plain_text(value), &origin)?;
        }
        let id = id.or(Some(self.config.id).filter(|id| *id != 0));
        documents::take_file(self, path, &foreign, id)
    }
}

impl NodeArgs {
    /// Reads the configuration file, if one is named, and puts environment and flags over it.
    ///
    /// # Errors
    /// [`NodeConfigError`] names the key, the value, where it came from and what is allowed.
    pub fn resolve(&self) -> Result<Resolved, NodeConfigError> {
        self.resolve_in(&|name| std::env::var(name).ok())
    }

    /// The file alone, in no environment.
    ///
    /// # Errors
    /// See [`NodeArgs::resolve`].
    pub fn resolve_file(&self) -> Result<Resolved, NodeConfigError> {
        self.resolve_in(&|_| None)
    }

    /// The same in another environment, as far as clap has not read it.
    pub(super) fn resolve_in(&self, environment: Environment<'_>) -> Result<Resolved, NodeConfigError> {
        let mut resolved = Resolved::default();
        resolved.config.init = self.init;
        let id = self.given("id").map(str::to_owned).or_else(|| environment(documents::NODE_ID));
        let id = id.as_deref().and_then(values::node_number);
        if let Some(path) = &self.config {
            let text = std::fs::read_to_string(path)
                .map_err(|error| NodeConfigError::File { path: path.clone(), problem: error.to_string() })?;
            resolved.take_file(path, &text, id)?;
        }
        let id = id.or(Some(resolved.config.id).filter(|id| *id != 0));
        documents::take_environment(&mut resolved, environment, id)?;
        for info in SETTINGS {
            let Some(value) = self.given(info.key) else { continue };
            let origin = match environment(info.environment) {
                Some(found) if found == value => info.environment.to_owned(),
                _ => format!("--{}", info.key.replace('_', "-")),
            };
            resolved.set(info.key, value, &origin)?;
        }
        self.documents.take(&mut resolved)?;
        documents::complete(&mut resolved)?;
        groups::complete(&mut resolved)?;
        Ok(resolved)
    }

    /// [`NodeArgs::resolve`] and [`NodeConfig::validate`]; the second value is what the operator should hear.
    ///
    /// # Errors
    /// See there.
    pub fn load(&self) -> Result<(ValidNodeConfig, Vec<String>), NodeConfigError> {
        self.load_within(u64::MAX)
    }

    /// The same for a process that may have so many open files: it takes no more connections than leave room for its log.
    ///
    /// # Errors
    /// See [`NodeArgs::load`].
    pub fn load_within(&self, open_files: u64) -> Result<(ValidNodeConfig, Vec<String>), NodeConfigError> {
        let mut resolved = self.resolve()?;
        let lowered = resolved.config.keep_within(open_files);
        resolved.warnings.extend(lowered);
        Ok((resolved.config.validate()?, resolved.warnings))
    }
}

impl NodeConfig {
    /// Takes every key of a configuration file; `path` is for messages and for its format.
    ///
    /// # Errors
    /// See [`NodeArgs::resolve`].
    pub fn assign_file(&mut self, path: &Path, text: &str) -> Result<(), NodeConfigError> {
        let mut resolved = Resolved { config: self.clone(), ..Resolved::default() };
        resolved.take_file(path, text, None)?;
        *self = resolved.config;
        Ok(())
    }
}

impl NodeConfig {
    /// The settings that all nodes of a cluster share, as a data directory names them. What is no setting is passed over.
    ///
    /// # Errors
    /// A value is none.
    pub(crate) fn of_shared(shared: &[(String, String)]) -> Result<Self, NodeConfigError> {
        let mut resolved = Resolved::default();
        for (key, value) in shared {
            if SETTINGS.iter().any(|info| info.shared && info.key == key) {
                resolved.set(key, value, groups::IDENTITY_FILE)?;
            }
        }
        Ok(resolved.config)
    }
}

/// What may have been meant by an unknown key.
fn hint(key: &str) -> String {
    if key == "init" {
        return String::from("; use the flag --init, at the first start only");
    }
    let plain = key.replace('-', "_").to_lowercase();
    let close = |known: &str| known == plain || known.starts_with(&plain) || plain.starts_with(known);
    let known = SETTINGS.iter().find(|info| close(info.key));
    known.map_or_else(String::new, |info| format!("; did you mean `{}`?", info.key))
}
