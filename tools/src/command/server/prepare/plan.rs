//! What all nodes of a prepared cluster have in common, and the configuration that follows for each machine.

use std::path::{Path, PathBuf};

use clap::{Args, FromArgMatches};
use ringraft_access::{ADMIN, MONITOR};
use ringraft_engine::config::{
    NodeArgs, NodeConfig, Resolved, ValidNodeConfig, complete_file, default_replication_factor,
};
use ringraft_engine::host::restore::Origin;
use ringraft_tools::authority::SCRAPER;
use serde::{Deserialize, Serialize};

use super::host::Host;
use super::{Prepare, on_a_machine};
use crate::command::machine::cores::ShardBounds;

/// The choices of the first `cluster prepare`. They are kept, so that `--add` makes nodes like the first ones.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Plan {
    pub(super) cluster_id: String,
    /// The address of the first shard of each machine that the first `cluster prepare` named.
    pub(super) endpoints: Vec<String>,
    pub(super) shards: u16,
    groups: u32,
    pub(super) port: u16,
    http_port: u16,
    data_dir: String,
    /// The configuration directory on the machines, without a trailing slash.
    pub(super) config_dir: String,
    pub(super) open: bool,
    pub(super) node_arguments: Vec<String>,
    /// The backups from which the first node is made.
    #[serde(skip)]
    pub(super) backups: Vec<PathBuf>,
    /// The replication factor that the files state. `None` if `node_arguments` has it, or if the release that made the
    /// plan did not record it.
    replication_factor: Option<u32>,
    /// Whether the number of machines has decided the factor, and neither the operator nor a backup.
    #[serde(skip)]
    pub(super) has_default_factor: bool,
    /// The most shards that the disks of the new nodes hold, if the operator has said so.
    #[serde(skip)]
    pub(super) disk_shards: Option<u16>,
    /// Whether the nodes get the setting `first_users`. Those that are added later copy it from the others.
    #[serde(skip)]
    has_first_users: bool,
}

/// The command that creates the data directory of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Creation {
    Format,
    Restore,
    Join,
}

/// The node whose place a new node takes.
#[derive(Clone)]
pub(super) struct Predecessor {
    pub(super) id: u64,
    /// Its data directory and its `wal_dir`, if they are on the machine of the new node. Empty otherwise.
    pub(super) leftovers: Vec<PathBuf>,
    /// Whether the operator has only deleted its line from the inventory, which one also does after `node remove`.
    pub(super) may_be_removed: bool,
}

/// A machine, with its validated configuration and the text of its `node.toml`.
#[derive(Clone)]
pub(super) struct PreparedNode {
    pub(super) host: Host,
    pub(super) creation: Creation,
    pub(super) replaces: Option<Predecessor>,
    pub(super) config: ValidNodeConfig,
    pub(super) text: String,
    pub(super) warnings: Vec<String>,
    pub(super) values: Vec<(&'static str, String)>,
}

impl PreparedNode {
    /// The directories in which the node writes, beside its data directory.
    pub(super) fn other_directories(&self) -> impl Iterator<Item = &Path> {
        let audit_directory = self.config.audit_file.as_deref().and_then(Path::parent);
        self.config.wal_dir.as_deref().into_iter().chain(audit_directory)
    }
}

/// The groups of a new cluster: enough for every shard of every node to lead one.
pub(super) fn usual_groups(shards: u16, nodes: usize) -> u32 {
    u32::from(shards) * NodeConfig::default().groups.max(nodes as u32)
}

impl Plan {
    /// Plans a new cluster. `origin` is the cluster whose backup it is restored from.
    pub(super) fn new(arguments: &Prepare, hosts: &[Host], origin: Option<Origin>) -> Result<Self, String> {
        let cores = hosts.iter().map(|host| host.cores).min().unwrap_or(1);
        let bounds = ShardBounds { cores: cores.into(), groups: None, disk_shards: arguments.disk_shards };
        let shards = arguments.shards.unwrap_or_else(|| bounds.best());

        // Keys that shared a group can only be sure to share one again if the number stays. But every shard needs a
        // group, and if the number must change anyway, it may as well leave room to grow.
        let kept_groups = origin.map(|origin| origin.groups).filter(|groups| *groups >= shards.into());

        let is_factor_given = arguments.given("replication_factor").is_some();
        let kept_factor = origin.and_then(|origin| origin.replication_factor);
        let factor = kept_factor.unwrap_or_else(|| default_replication_factor(hosts.len()));

        Ok(Self {
            cluster_id: format!("{:032x}", rand::random::<u128>()),
            endpoints: hosts.iter().map(|host| host.at(arguments.port)).collect(),
            shards,
            groups: kept_groups.unwrap_or_else(|| usual_groups(shards, hosts.len())),
            port: arguments.port,
            http_port: arguments.http_port,
            data_dir: arguments.data_dir.clone(),
            config_dir: arguments.config_dir.trim_end_matches('/').to_owned(),
            open: arguments.open,
            node_arguments: arguments.node_arguments.clone(),
            backups: arguments
                .restore
                .iter()
                .map(std::path::absolute)
                .collect::<Result<_, _>>()
                .map_err(|error| format!("--restore: {error}"))?,
            replication_factor: (!is_factor_given).then_some(factor),
            has_default_factor: !is_factor_given && kept_factor.is_none(),
            disk_shards: arguments.disk_shards,
            // Under the old authority the old clients must keep working, also those that the backup has no user for.
            has_first_users: !arguments.open && arguments.authority.is_none(),
        })
    }

    /// Configures a node for each machine. Those with ids above the first machines' join the cluster.
    pub(super) fn nodes(&self, hosts: Vec<Host>, first_id: u64) -> Result<Vec<PreparedNode>, String> {
        hosts.into_iter().zip(first_id..).map(|(host, id)| self.node(host, id, &[])).collect()
    }

    /// Configures one node. The flags in `more` override those of the plan.
    pub(super) fn node(&self, host: Host, id: u64, more: &[String]) -> Result<PreparedNode, String> {
        let Self { cluster_id, shards, groups, config_dir, .. } = self;
        if *shards > host.cores {
            return Err(format!("every node has {shards} shards, but {} has only {} core(s)", host.name, host.cores));
        }
        let own = || format!("{id}={}", host.at(self.port));
        let founders = || self.endpoints.iter().zip(1..).map(|(at, id)| format!("{id}={at}")).collect::<Vec<_>>();
        let is_first_machine = id <= self.endpoints.len() as u64;
        let (creation, peers) = match self.backups.is_empty() {
            true if is_first_machine => (Creation::Format, founders().join(",")),
            false if id == 1 => (Creation::Restore, own()),
            _ => (Creation::Join, own()),
        };
        let mut chosen = vec![
            format!("--groups={groups}"),
            format!("--data-dir={}", self.data_dir),
            format!("--http-address={}", host.listens_at(self.http_port)),
            String::from("--io-backend=io_uring"),
        ];
        chosen.extend(self.replication_factor.map(|factor| format!("--replication-factor={factor}")));
        if self.has_first_users {
            chosen.push(format!("--first-users={}={ADMIN},{SCRAPER}={MONITOR}", super::ADMIN));
        } else if creation == Creation::Restore && !self.open {
            chosen.push(String::from("--first-users=none"));
        }
        let listen = Some(host.listens_at(self.port)).filter(|listen| *listen != host.at(self.port));
        chosen.extend(listen.map(|listen| format!("--listen={listen}")));
        let mut fixed = vec![
            format!("--id={id}"),
            format!("--cluster-id={cluster_id}"),
            format!("--peers={peers}"),
            format!("--shards={shards}"),
        ];
        fixed.extend(host.zone.iter().map(|zone| format!("--zone={zone}")));
        if self.open {
            fixed.extend(["--tls=off", "--open-network=on"].map(String::from));
        } else {
            fixed.extend([
                String::from("--tls=require"),
                format!("--tls-certificate={config_dir}/node-{id}.pem"),
                format!("--tls-key={config_dir}/node-{id}.key"),
                format!("--tls-authorities={config_dir}/authority.pem"),
            ]);
        }
        let (config, text, resolved) = settings(&[&chosen[..], &self.node_arguments, more, &fixed].concat())?;
        let name = |flag: &str| flag.split('=').next().map(str::to_owned);
        match self.node_arguments.iter().chain(more).find(|given| fixed.iter().any(|flag| name(flag) == name(given))) {
            Some(given) => Err(format!("{given} is not allowed after `--`: this command chooses it; see --help")),
            None => host.check(&config).map(|()| PreparedNode {
                host,
                creation,
                replaces: None,
                config,
                text,
                values: resolved.config.values(),
                warnings: resolved.warnings,
            }),
        }
    }
}

/// Turns flags of `ringraft node` into a configuration and the text of its file. A later flag overrides an earlier one,
/// and this machine's environment variables are ignored.
fn settings(flags: &[String]) -> Result<(ValidNodeConfig, String, Resolved), String> {
    let text = |error: &dyn std::fmt::Display| error.to_string().trim_start_matches("error: ").to_owned();
    let command = NodeArgs::augment_args(clap::Command::new("node")).no_binary_name(true).args_override_self(true);
    let matches = command.mut_args(|flag| flag.env(None)).try_get_matches_from(flags).map_err(|error| text(&error))?;
    let given = NodeArgs::from_arg_matches(&matches).map_err(|error| text(&error))?;
    let resolved = given.resolve_file().map_err(|error| text(&error))?;
    let paths =
        [Some(&resolved.config.data_dir), resolved.config.wal_dir.as_ref(), resolved.config.audit_file.as_ref()];
    for path in paths.into_iter().flatten().map(|path| path.to_string_lossy()) {
        on_a_machine(&path).map_err(|problem| format!("{path}: {problem}"))?;
    }
    let file = complete_file(&resolved).map_err(|error| text(&error))?;
    Ok((resolved.validate().map_err(|error| text(&error))?, file, resolved))
}
