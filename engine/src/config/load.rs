//! Merges flags, environment and file into one configuration, and records the origin of each value.
//!
//! Invariant: the precedence is flag > environment > foreign environment (`APP_*`) > file > default. An unknown key in
//! the file is an error.

use std::path::Path;

use ringraft_net::text;
use serde_json::{Map, Value};

use super::file;
use super::resolved::{Environment, Resolved};
use super::{NodeArgs, NodeConfig, NodeConfigError, SETTINGS, ValidNodeConfig, foreign, stored, values};

impl Resolved {
    /// Applies every key of a configuration file. `path` selects the format and appears in messages.
    fn take_file(&mut self, path: &Path, text: &str, id: Option<u64>) -> Result<(), NodeConfigError> {
        // An environment file fails as a syntax error or as an unknown key, depending on its quotation marks.
        let explain = |error| environment_file_error(path, text).unwrap_or(error);

        let table = file::parse(path, text).map_err(explain)?;
        let origin = path.display().to_string();
        if let Some(key) = file::repeated_key(text) {
            self.warn(format!("{origin}: {key:?} is set twice, and the last value is used: remove the other"));
        }
        let (own, foreign): (Map<String, Value>, Map<String, Value>) = table
            .into_iter()
            .map(|(key, value)| (key.trim().to_owned(), value))
            .partition(|(key, _)| !foreign::is_foreign(key));
        for (key, value) in &own {
            let Some(info) = SETTINGS.iter().find(|info| info.key == key) else {
                return Err(explain(NodeConfigError::UnknownKey {
                    path: path.into(),
                    key: key.clone(),
                    hint: hint(key),
                }));
            };

            // The default file has the key without a value, because any number would overrule the founders' default.
            let value = file::plain_text(value);
            if info.key == stored::FACTOR && value.is_empty() {
                continue;
            }
            self.set(info.key, &value, &origin)?;
        }
        let id = id.or(Some(self.config.id).filter(|id| *id != 0));
        foreign::take_file(self, path, &foreign, id)
    }
}

impl NodeArgs {
    /// Reads the configuration file, if one is given, and overrides it with the environment and the flags.
    ///
    /// # Errors
    /// [`NodeConfigError`] names the key, the value, its origin and the allowed values.
    pub fn resolve(&self) -> Result<Resolved, NodeConfigError> {
        self.resolve_in(&|name| std::env::var(name).ok())
    }

    /// Resolves the configuration file with an empty environment.
    ///
    /// # Errors
    /// See [`NodeArgs::resolve`].
    pub fn resolve_file(&self) -> Result<Resolved, NodeConfigError> {
        self.resolve_in(&|_| None)
    }

    /// Like `resolve`, but with the given environment. Variables that clap has already read still apply.
    pub(super) fn resolve_in(&self, environment: Environment<'_>) -> Result<Resolved, NodeConfigError> {
        let mut resolved = Resolved::default();
        resolved.config.init = self.init;
        let id = self.settings.get("id").map(str::to_owned).or_else(|| environment(foreign::NODE_ID));
        let id = id.as_deref().and_then(values::node_number);
        if let Some(path) = &self.config {
            let text = text::read(path, text::FILE_BYTES_MAX)
                .map_err(|error| NodeConfigError::File { path: path.clone(), problem: error.to_string() })?;
            resolved.take_file(path, &text, id)?;
        }
        let id = id.or(Some(resolved.config.id).filter(|id| *id != 0));
        foreign::take_environment(&mut resolved, environment, id)?;
        for info in SETTINGS {
            let Some(value) = self.settings.get(info.key) else { continue };
            let origin = match environment(info.environment) {
                Some(found) if found == value => info.environment.to_owned(),
                _ => format!("--{}", info.key.replace('_', "-")),
            };
            resolved.set(info.key, value, &origin)?;
        }
        self.foreign.take(&mut resolved)?;
        if resolved.has_foreign_peers() || self.settings.get("peers").is_some() {
            foreign::derive_cluster_id(&mut resolved)?;
        }
        resolved.complete_hosts()?;
        foreign::warn_without_grpc(&mut resolved);
        stored::complete_shards(&mut resolved)?;
        stored::complete_groups(&mut resolved)?;
        stored::complete_replication_factor(&mut resolved)?;
        if resolved.config.spin_before_park_us > 0 && resolved.config.cpus.0.is_empty() {
            resolved.warn(String::from(
                "spin_before_park_us has no effect, because only a shard that is pinned to a core spins: set cpus too",
            ));
        }
        Ok(resolved)
    }

    /// Runs [`NodeArgs::resolve`] and [`Resolved::validate`]. Also returns the warnings for the operator.
    ///
    /// # Errors
    /// The errors of those two functions.
    pub fn load(&self) -> Result<(ValidNodeConfig, Vec<String>), NodeConfigError> {
        let resolved = self.resolve()?;
        Ok((resolved.validate()?, resolved.warnings))
    }

    /// Like `load`, but lowers the connection limits so that `open_files` leaves enough descriptors for the log, and the
    /// limits of caches and queues so that they fit into the memory budget.
    ///
    /// # Errors
    /// See [`NodeArgs::load`].
    pub fn load_within(&self, open_files: u64) -> Result<(ValidNodeConfig, Vec<String>), NodeConfigError> {
        let mut resolved = self.resolve()?;
        let asked = resolved.config.values();
        resolved.config.keep_within_memory(resolved.config.memory_budget_bytes());
        let lowered = resolved.config.keep_within(open_files);
        resolved.warnings.extend(lowered);
        resolved.warnings.extend(resolved.config.budget_warning());
        let mut config = resolved.validate()?;
        config.1 = asked;
        Ok((config, resolved.warnings))
    }
}

impl NodeConfig {
    /// Applies the keys of a configuration file that have a field here, and checks the others. `path` selects the
    /// format and appears in messages.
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
    /// Builds a configuration from the shared settings stored in a data directory. Skips all other keys.
    ///
    /// # Errors
    /// A value is invalid.
    pub(crate) fn of_shared(shared: &[(String, String)]) -> Result<Self, NodeConfigError> {
        let mut resolved = Resolved::default();
        for (key, value) in shared {
            if SETTINGS.iter().any(|info| info.shared && info.key == key) {
                resolved.set(key, value, crate::data_dir::layout::IDENTITY)?;
            }
        }
        Ok(resolved.config)
    }
}

/// The error for a file that sets a variable of a node, as an environment file of systemd, Docker or a shell does.
fn environment_file_error(path: &Path, text: &str) -> Option<NodeConfigError> {
    let (name, number) = text.lines().zip(1..).find_map(|(line, number)| Some((variable_set_by(line)?, number)))?;
    let problem = format!(
        "line {number} sets the variable {name}, as an environment file does: expected TOML, YAML or JSON, as \
         `ringraft config default` prints it. Load an environment file with `EnvironmentFile=` of systemd, or in the shell"
    );
    Some(NodeConfigError::File { path: path.into(), problem })
}

/// The name in a line such as `RINGRAFT_ID=1` or `export APP_PEERS=...`.
fn variable_set_by(line: &str) -> Option<&str> {
    let (left, _) = line.split_once('=')?;
    let name = left.trim().trim_start_matches("export ").trim_start();
    let is_name = name.bytes().all(|byte| byte.is_ascii_uppercase() || byte.is_ascii_digit() || byte == b'_');
    let is_of_node = name.starts_with("RINGRAFT_") || name.starts_with("APP_");
    (is_name && is_of_node).then_some(name)
}

/// Suggests a correction for an unknown key.
fn hint(key: &str) -> String {
    if key == "init" {
        return String::from("; use the flag --init, at the first start only");
    }
    if key.contains('\u{a0}') {
        return String::from("; it has a no-break space: type a plain space");
    }
    let plain = key.replace('-', "_").to_lowercase();
    let close = |known: &str| known == plain || known.starts_with(&plain) || plain.starts_with(known);
    let known = SETTINGS.iter().find(|info| close(info.key));
    known.map_or_else(String::new, |info| format!("; did you mean `{}`?", info.key))
}
