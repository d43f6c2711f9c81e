//! Reloads the configuration at SIGHUP and on an operator's request.
//!
//! The housekeeping thread reads the file and puts the new settings on the board. Each shard picks them up after its next
//! tick.
//! Invariants: an invalid configuration changes nothing. A setting that needs a restart keeps its value and is
//! reported. A setting that is reported as changed is already on the board.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use ringraft_net::tls::Keys;
use tracing::{info, warn};

use super::{HostError, NodeContext};
use crate::config::ValidNodeConfig;
use crate::identity::NodeIdentity;
use crate::shard::board::Reloaded;

/// The key under which a warning is listed among the changed settings of a reload. The reply has no separate field for
/// warnings.
pub const RELOAD_WARNING: &str = "warning";

/// The process's callbacks for reloading the configuration.
pub struct Reload {
    /// Reads flags, environment and file as at the start.
    pub read: Box<dyn Fn() -> Result<ValidNodeConfig, String> + Send>,
    /// Applies the settings that do not belong to the shards: the log level.
    pub take: Box<dyn Fn(&ValidNodeConfig) + Send>,
}

impl Reload {
    /// Callbacks that refuse every reload.
    #[must_use]
    pub fn never() -> Self {
        let read = || Err(String::from("this process cannot read its configuration again: restart it"));
        Self { read: Box::new(read), take: Box::new(|_| {}) }
    }
}

/// Advice for the operator on how to renew a node's certificates, depending on which one expires first.
#[must_use]
pub fn renewal(node: u64, keys: &Keys) -> String {
    if keys.expires() < keys.chain_expires() {
        return String::from(
            "its authority expires first: change the authority (tools/docs/security.md, Change the authority)",
        );
    }
    if keys.chain_expires() < keys.own_expires() {
        return String::from(
            "an intermediate certificate in its file expires first: get a new chain from your authority",
        );
    }
    format!("`ringraft tls node --dir DIR --id {node} --renew` makes a new one in the directory of the CA")
}

/// The state kept between reloads.
pub(super) struct Reloader {
    source: Reload,
    current: ValidNodeConfig,
    signalled: Arc<AtomicBool>,
    /// When the memory budget was last looked up.
    budget_at: Option<Instant>,
    /// The budget at the start, or at the last reload.
    reloaded_budget_bytes: u64,
}

/// The limit of a cgroup is looked up this often.
const BUDGET_PERIOD: Duration = Duration::from_secs(2);

impl Reloader {
    /// Installs the SIGHUP handler.
    pub(super) fn new(source: Reload, current: ValidNodeConfig) -> Result<Self, HostError> {
        let signalled = Arc::new(AtomicBool::new(false));
        signal_hook::flag::register(signal_hook::consts::SIGHUP, Arc::clone(&signalled))
            .map_err(|error| HostError::Setup { what: "the handler of SIGHUP", reason: error.to_string() })?;
        let reloaded_budget_bytes = current.memory_budget_bytes();
        Ok(Self { source, current, signalled, budget_at: None, reloaded_budget_bytes })
    }

    /// The id of this node.
    pub(super) fn node_id(&self) -> u64 {
        self.current.id
    }

    /// Reloads the configuration if a signal or an operator has requested it.
    pub(super) fn round(&mut self, node: &NodeContext) {
        let signalled = self.signalled.swap(false, Ordering::Relaxed);
        let asked = node.board().reload_asked();
        if !signalled && asked.is_none() {
            return;
        }
        let outcome = self.reload(node);
        match &outcome {
            Ok(Reloaded { changed, restart }) => {
                info!(?changed, needs_restart = ?restart, "the configuration was read again");
            }
            Err(problem) => {
                warn!(problem, "the configuration was read again but not accepted; the old one stays in effect");
            }
        }
        let live = outcome.is_ok().then(|| self.current.live());
        let mut board = node.board();
        Arc::make_mut(&mut board.unapplied).problem = match &outcome {
            Ok(Reloaded { changed, .. }) => {
                changed.iter().find(|(key, _)| key == RELOAD_WARNING).map(|(_, warning)| warning.clone())
            }
            Err(problem) => Some(format!("its new configuration is not in effect. Correct it, and reload: {problem}")),
        };
        board.zone.clone_from(&self.current.zone.0);
        board.reloaded(asked.unwrap_or(0), live, outcome);
    }

    /// Puts the memory budget on the board, every `BUDGET_PERIOD` and after a reload. Also notices if the program's
    /// file was replaced.
    pub(super) fn follow_budget(&mut self, node: &NodeContext) {
        if self.budget_at.is_none_or(|at| at.elapsed() > BUDGET_PERIOD) {
            let budget_bytes = self.current.memory_budget_bytes();
            if std::mem::replace(&mut node.board().resources_mut().memory_budget_bytes, budget_bytes) != budget_bytes {
                info!(budget_bytes, "the memory budget has changed");
            }
            // The kernel appends this to the name of a program whose file was replaced (proc(5)).
            if std::env::current_exe().is_ok_and(|path| path.to_string_lossy().ends_with(" (deleted)")) {
                Arc::make_mut(&mut node.board().unapplied).has_new_program = true;
            }
            self.budget_at = Some(Instant::now());
        }
    }

    fn reload(&mut self, node: &NodeContext) -> Result<Reloaded, String> {
        let (tls, read) = (&node.tls, (self.source.read)()?);
        let (next, mut reloaded) = self.current.with_reloaded(&read).map_err(|error| error.to_string())?;
        if let Some(keys) = next.tls_keys()? {
            let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs();
            let (old, left) = (tls.keys(), keys.chain_expires().checked_sub(now));
            let path = next.tls_certificate.as_deref().unwrap_or(Path::new("")).display();
            if left.is_none() && old.as_ref().is_none_or(|old| !old.have_own_of(&keys)) {
                return Err(format!("{path}: this certificate has expired; {}", renewal(next.id, &keys)));
            }
            // Refuse a new certificate that lacks something the present one has, because the node serves with the
            // present one.
            let lacked = old.as_ref().map(|old| next.tls_lacks(old)).unwrap_or_default();
            if let Some(lack) = next.tls_lacks(&keys).into_iter().find(|lack| !lacked.contains(lack)) {
                return Err(format!("{path}: {lack}"));
            }
            // Refuse files with more unreadable certificates than before, so that a half-copied file cannot remove a
            // trusted authority.
            if keys.left_out().len() > old.as_ref().map_or(0, |old| old.left_out().len()) {
                return Err(keys.left_out().join("; "));
            }
            next.tls_warnings(&keys).iter().for_each(|warning| warn!("{warning}"));
            if old.is_none_or(|old| !old.are_as(&keys)) {
                let days = keys.expires().saturating_sub(now) / 86_400;
                reloaded.changed.push((String::from("certificates"), format!("valid for {days} days")));
            }
            tls.set(next.tls, Some(keys));
        }
        let budget_bytes = next.memory_budget_bytes();
        if std::mem::replace(&mut self.reloaded_budget_bytes, budget_bytes) != budget_bytes
            && next.memory_bytes_max == 0
        {
            reloaded.changed.push((
                String::from("memory budget"),
                format!("{} MiB, derived from the limit of the cgroup", budget_bytes >> 20),
            ));
        }
        let misfit = NodeIdentity::check(&read).err().map(|error| error.to_string());
        if let Some(error) = misfit.or_else(|| super::users::kept(&read).err().map(|error| error.to_string())) {
            let warning = format!("do not restart this node, it would not start: {error}");
            warn!("{warning}");
            reloaded.changed.push((String::from(RELOAD_WARNING), warning));
        }
        let edited = reloaded.restart.iter().filter(|key| !next.asks_the_same(&read, key));
        Arc::make_mut(&mut node.board().unapplied).settings = edited.cloned().collect();
        (self.source.take)(&next);
        self.current = next;
        self.budget_at = None;
        Ok(reloaded)
    }
}
