//! `ringraft join`: creates the data directory of a new node, adds the node to the cluster, and runs it.
//!
//! Invariants: shared settings come from the cluster and are never guessed. If all other nodes have one `placement`, the
//! new one has it too. The node is added only after its data directory is durable and its ports are found free, so every
//! id has a directory and can run. The configuration file is written last, so a node that has one has joined.
//!
//! ```text
//!   seeds ── topology, shared settings ──▶ id ──▶ data directory ──▶ leader of group 0: add or replace ──▶ runs the node
//!                                          ▲                                        │                  └─▶ writes its file
//!                                          └──────── another node got the id ───────┘
//! ```

use std::io::ErrorKind;
use std::net::TcpListener;
use std::path::PathBuf;
use std::process::ExitCode;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use clap::Args;
use ringraft_client::addresses;
use ringraft_engine::config::{NodeArgs, Resolved, SETTINGS, ValidNodeConfig, complete_file};
use ringraft_engine::exit;
use ringraft_engine::host::{self, standard_error};
use ringraft_engine::identity::NodeIdentity;
use ringraft_engine::topology::{NodeRecord, Topology};
use ringraft_gateway::grpc::proto::admin::GetClusterStatusRequest;
use ringraft_gateway::grpc::proto::admin::admin_service_client::AdminServiceClient;
use ringraft_net::excerpt::shell_word;
use ringraft_net::tls::Mode;
use ringraft_net::wire::{AdminReply, AdminRequest};
use ringraft_tools::admin::{self, Changed, MayBeMade, TopologyPoller, TopologyView};
use ringraft_tools::checked_change;
use ringraft_tools::{credentials, status};
use tonic::transport::Endpoint;

use super::node::{self, Configured};
use super::prepared::NewFile;
use crate::command::admin::change::{refused, shard_addresses};
use crate::command::shared::client::runtime;
use crate::command::shared::outcome::Usage;
use crate::command::shared::own_addresses;
use crate::command::shared::permissions::keep_files_private;

const EXAMPLES: &str = "\
Examples:
  ringraft join --data-dir /data --address 10.0.0.4:7100 --seed 10.0.0.1:7100,10.0.0.2:7100
  ringraft join --data-dir /data --address 10.0.0.4:7100 --seed 10.0.0.1:7100 --replace 3
  ringraft join --data-dir /data --address 10.0.0.4:7100 --seed 10.0.0.1:7100 -- --log-level debug
  ringraft join --data-dir /data --address 10.0.0.4:7100 --seed 10.0.0.1:7100 --prepare node.toml
  ringraft join --config /etc/ringraft/node.toml --seed 10.0.0.1:7100

The command prints the flags for `ringraft node`. Use `ringraft node` with them to start the node from then on. With \
--prepare, it writes them to a file instead and does not run the node: a service can start it.

The node gets the cluster's shared settings, and the placement that all other nodes have. Another value is refused.

If the command was interrupted, run it again: it goes on with the node in the data directory.

Exit code 1: the cluster did not accept the node; the message says why. 5: it is not known whether it did; run the command \
again. Other exit codes are those of `ringraft node`.";

/// The pause between attempts.
const PAUSE: Duration = Duration::from_millis(200);
/// How long a port may be in use: the kernel takes a while to release a killed node's ports.
const PORT_TIMEOUT: Duration = Duration::from_secs(2);

/// Joins a running cluster as a new node, and runs that node.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Join {
    /// Data directory of the new node; must be empty or absent, or hold a node whose joining was interrupted.
    #[arg(long, value_name = "DIR", aliases = ["raft-dir", "raft_dir"], required_unless_present = "config")]
    data_dir: Option<PathBuf>,
    /// Address at which the other nodes reach this one: `host:port` of its first shard; the other shards use the next
    /// ports.
    #[arg(long, required_unless_present = "config")]
    address: Option<String>,
    /// Address to listen on, if it differs from --address.
    #[arg(long)]
    listen: Option<String>,
    /// Zone of the new node, such as its rack.
    #[arg(long)]
    zone: Option<String>,
    /// Addresses of one or more nodes of the cluster. Without TLS, their gRPC addresses do too.
    #[arg(long, value_name = "ADDRESSES", value_delimiter = ',', required = true, aliases = ["join-addr", "join_addr"])]
    seed: Vec<String>,
    /// Id of the new node; must never have been used in this cluster [default: the highest id ever used, plus one].
    #[arg(long, value_parser = clap::value_parser!(u64).range(1..))]
    id: Option<u64>,
    /// Id of the node that this one replaces; that node leaves the cluster.
    #[arg(long, value_name = "NODE", value_parser = clap::value_parser!(u64).range(1..))]
    replace: Option<u64>,
    /// If the node of --replace was removed already, or has never joined, join as a further node.
    #[arg(long, requires = "replace")]
    or_add: bool,
    /// Do not run the node: write its configuration to this new file, and exit when the cluster has accepted it.
    #[arg(long, value_name = "FILE")]
    prepare: Option<PathBuf>,
    /// The complete configuration of the new node, as `cluster prepare --add` writes it. The command shows the node's own
    /// certificate, does not run the node, and exits when the cluster has accepted it.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["data_dir", "address", "listen", "zone", "id", "prepare", "node_arguments"])]
    config: Option<String>,
    /// How long to try until the cluster accepts the node, in seconds.
    #[arg(long, value_name = "SECONDS", default_value_t = 30)]
    #[arg(value_parser = clap::value_parser!(u64).range(1..=3_600))]
    wait: u64,
    /// More arguments for the node; `ringraft node --help` lists them.
    #[arg(last = true, value_name = "NODE ARGUMENTS")]
    node_arguments: Vec<String>,
}

impl Join {
    /// Whether the command only makes and reports a change, instead of running the node.
    pub(crate) fn makes_a_change(&self) -> bool {
        self.prepare.is_some() || self.config.is_some()
    }

    /// The new node's data directory, address and id, from `--config` or else from the flags.
    fn newcomer(&self) -> Result<Newcomer> {
        let Some(file) = &self.config else {
            let (data_dir, address) =
                self.data_dir.clone().zip(self.address.clone()).expect("the parser requires them");
            return Ok(Newcomer { data_dir, address, id: self.id });
        };
        let config = NodeArgs { config: Some(file.into()), ..NodeArgs::default() }.resolve()?.validate()?;
        if matches!(config.tls, Mode::Prefer | Mode::Require) {
            credentials::take(file.as_ref())?; // unless the operator has given others
        }
        let address = config.peers.0.get(&config.id).context("peers does not name this node")?.of_shard(0);
        Ok(Newcomer { data_dir: config.data_dir.clone(), address, id: Some(config.id) })
    }
}

/// What is known of a node before the cluster is asked.
struct Newcomer {
    data_dir: PathBuf,
    address: String,
    id: Option<u64>,
}

/// A node that the cluster has accepted.
struct AcceptedNode {
    node: Configured,
    identity: NodeIdentity,
    flags: Vec<String>,
}

/// An address on which the node could not listen.
#[derive(Debug, thiserror::Error)]
#[error("the node cannot listen on {address}: {problem}")]
struct CannotListen {
    address: String,
    problem: String,
}

pub(crate) fn run(arguments: &Join) -> Result<ExitCode> {
    keep_files_private();
    let file = arguments.prepare.as_deref().map(NewFile::plan).transpose()?;
    standard_error::begin().context("cannot start a thread")?;
    let seeds = addresses(&arguments.seed).map_err(|problem| Usage::of(format_args!("--seed: {problem}")))?;
    let newcomer = arguments.newcomer()?;
    let AcceptedNode { node, identity, flags } = match join(arguments, &newcomer, &seeds) {
        Ok(Ok(member)) => member,
        Err(error) if error.is::<CannotListen>() => {
            eprintln!(
                "ringraft: {error}; the cluster was not asked. Free the address or give another, and run the command again"
            );
            return Ok(node::exit_code(exit::CANNOT_START));
        }
        Err(error) => return Err(error),
        Ok(Err(reply)) => {
            let outcome = refused(&reply, false);
            eprintln!("ringraft: the node did not join; {} was created for it", newcomer.data_dir.display());
            return Ok(outcome.into());
        }
    };
    let (id, instance) = (node.config.id, identity.instance());
    let written = file.map(|file| file.write(&complete_file(&node::resolve(&flags)?)?)).transpose();
    let written = written.with_context(|| format!("node {id} has joined, but its configuration is missing"))?;
    if let Some(path) = written.or_else(|| arguments.config.as_ref().map(PathBuf::from)) {
        println!("node {id} has joined with instance {instance}; its configuration is in {}", path.display());
        println!(
            "start it now: `systemctl enable --now ringraft` if the service uses this file, else `ringraft node --config {}`",
            shell_word(&path.to_string_lossy())
        );
        return Ok(ExitCode::SUCCESS);
    }
    eprintln!(
        "node {id} joins with instance {instance}; from now on, start it with: ringraft node {}",
        shlex::try_join(flags.iter().map(String::as_str)).unwrap_or_else(|_| flags.join(" "))
    );
    Ok(node::serve(node, |config, tls, reload, observer| host::run_as(config, identity, tls, reload, observer)))
}

/// Creates the data directory and asks the cluster to admit the node. The inner error is the cluster's refusal.
///
/// An existing directory keeps its id, unless another node got that id meanwhile: two nodes that join at the same time
/// choose the same id, and the cluster gives it to only one.
fn join(arguments: &Join, newcomer: &Newcomer, seeds: &[String]) -> Result<Result<AcceptedNode, AdminReply>> {
    let deadline = Instant::now() + Duration::from_secs(arguments.wait);
    let mut watch = TopologyPoller::new(&ringraft_tools::greeting::greet(seeds, None, admin::TIMEOUT)?);
    loop {
        let look = || {
            watch.look().cloned().or_else(|error| {
                let mut plain = seeds.iter().filter(|seed| credentials::tls(seed).mode() == Mode::Off);
                watch = TopologyPoller::new(&plain.find_map(|seed| nodes_by_grpc(seed)).ok_or(error)?);
                watch.look().cloned()
            })
        };
        let view = until(deadline, look).context("cannot join")?;
        let addresses = shard_addresses(std::slice::from_ref(&newcomer.address), view.topology.shards())?;
        let made = NodeIdentity::node_in(&newcomer.data_dir)?;
        let id = newcomer.id.or(made).unwrap_or_else(|| view.unused_id());
        let mut flags = node_flags(arguments, newcomer, id, &view)?;
        if let Some(common) = common_placement(&view.topology, id, arguments.replace) {
            flags.extend(placement_flag(arguments, &node::resolve(&flags)?, &common)?);
        }
        let node = node::configuration(&flags)?;
        check_tls(&node.config, seeds)?;
        if node.config.zone.0.is_empty()
            && view.topology.nodes().iter().any(|other| view.topology.zone(other.id).is_some())
        {
            eprintln!("ringraft: warning: the other nodes have zones, and this one counts as its own: give it --zone");
        }
        let identity = NodeIdentity::join(&node.config, &view.shared, &view.topology)?;
        until(Instant::now() + PORT_TIMEOUT, || check_addresses(&node.config, arguments.makes_a_change()))?;
        let instance = identity.instance();
        let request = match arguments.replace {
            Some(old) if arguments.or_add && view.topology.nodes().iter().all(|node| node.id.0 != old) => {
                AdminRequest::AddNode { node: id, addresses, instance }
            }
            Some(old) => AdminRequest::ReplaceNode { old, node: id, addresses, instance },
            None => AdminRequest::AddNode { node: id, addresses, instance },
        };
        let reply = match until(deadline, || checked_change::request(&view.endpoints(), &request, deadline))? {
            Changed::Accepted => return Ok(Ok(AcceptedNode { node, identity, flags })),
            Changed::Refused(reply) => reply,
        };
        let is_lost = watch.look().is_ok_and(|view| is_of_another(&view.topology, id, instance));
        if newcomer.id.is_some() || !is_lost || !identity.give_up(&node.config)? {
            return Ok(Err(reply));
        }
        eprintln!("ringraft: another node got the id {id}: trying the next one");
    }
}

/// Asks `seed` for the addresses of the nodes over gRPC without TLS. Returns `None` if it does not answer that way.
fn nodes_by_grpc(seed: &str) -> Option<Vec<String>> {
    let ask = async {
        let channel = Endpoint::from_shared(format!("http://{seed}")).ok()?.connect().await.ok()?;
        let status =
            AdminServiceClient::new(channel).get_cluster_status(GetClusterStatusRequest::default()).await.ok()?;
        Some(status.into_inner().nodes.into_iter().filter_map(|node| node.addresses.into_iter().next()).collect())
    };
    runtime().ok()?.block_on(async { tokio::time::timeout(admin::TIMEOUT, ask).await.ok()? })
}

/// Whether this id was removed or belongs to another instance.
fn is_of_another(topology: &Topology, id: u64, instance: u64) -> bool {
    let is_taken = |node: &NodeRecord| node.id.0 == id && node.instance != instance;
    topology.removed().contains(&id) || topology.nodes().iter().any(is_taken)
}

/// Retries while the cluster does not answer, because it may be starting. The attempts are idempotent.
fn until<T>(deadline: Instant, mut attempt: impl FnMut() -> Result<T>) -> Result<T> {
    let (mut is_reported, mut unknown) = (false, None);
    loop {
        let error = match attempt() {
            Ok(done) => return Ok(done),
            Err(error) => error,
        };
        let rest = deadline.saturating_duration_since(Instant::now());
        if rest.is_zero() {
            return Err(unknown.unwrap_or(error));
        }
        if !is_reported {
            eprintln!("ringraft: trying again for {} s: {error:#}", rest.as_secs() + 1);
            is_reported = true;
        }
        if error.is::<MayBeMade>() {
            unknown = Some(error);
        }
        thread::sleep(PAUSE.min(rest));
    }
}

/// Checks that the node can listen on all its addresses, before the cluster relies on it. For a node that is only
/// prepared, errors other than a port in use are warnings: the node may get its address, or permission to bind a low
/// port, only when it starts.
fn check_addresses(config: &ValidNodeConfig, is_prepared: bool) -> Result<()> {
    let shards = (0..config.shards).map(|shard| (config.listen_address(shard), true));
    let services = own_addresses::of(config).into_iter().skip(1).map(|(_, address)| (address, false));
    let mut held = Vec::new(); // so that two settings with one port are found
    for (address, is_of_shard) in shards.chain(services) {
        match if is_of_shard { own_addresses::listen_as_shard(&address) } else { TcpListener::bind(&address) } {
            Ok(listener) => held.push(listener),
            Err(error) if is_prepared && error.kind() != ErrorKind::AddrInUse => {
                eprintln!("ringraft: warning: nobody can listen on {address} here and now: {error}");
            }
            Err(error) => return Err(CannotListen { address, problem: error.to_string() }.into()),
        }
    }
    Ok(())
}

/// Checks that the node's TLS settings let it connect to the others, before the cluster relies on it.
fn check_tls(config: &ValidNodeConfig, seeds: &[String]) -> Result<()> {
    if let Some(keys) = config.tls_keys().map_err(Usage::of)?
        && config.tls != Mode::Accept
    {
        keys.check_dialing().map_err(|problem| Usage::of(format_args!("tls_certificate: {problem}")))?;
    }
    let is_secured = credentials::tls_of(seeds).mode() == Mode::Require;
    // With `accept` it would connect to the others without TLS.
    if is_secured && matches!(config.tls, Mode::Off | Mode::Accept) {
        let id = config.id;
        let problem = format!(
            "the cluster uses TLS and this node would not: make a certificate with `ringraft tls node --dir CA_DIR \
             --id {id} --host HOST`, copy node-{id}.* and authority.pem here, and add \
             `--id {id} -- --tls=require --tls-certificate=node-{id}.pem --tls-key=node-{id}.key \
             --tls-authorities=authority.pem`"
        );
        return Err(Usage::of(problem).into());
    }
    Ok(())
}

/// The flags with which `ringraft node` runs this node.
fn node_flags(arguments: &Join, newcomer: &Newcomer, id: u64, view: &TopologyView) -> Result<Vec<String>> {
    if let Some(file) = &arguments.config {
        let mut flags = vec![format!("--config={file}")];

        // The data directory keeps the factor, so the file need not have it.
        let is_given = node::resolve(&flags)?.origins.contains_key("replication_factor");
        let factor = view.shared.iter().find(|(key, _)| key == "replication_factor" && !is_given);
        flags.extend(factor.map(|(_, factor)| format!("--replication-factor={factor}")));
        return Ok(flags);
    }

    let data = std::path::absolute(&newcomer.data_dir).context("no such directory")?;
    let data = data.to_str().context("the data directory's name is not UTF-8")?.to_owned();
    let peers = format!("{id}={}", newcomer.address.trim());
    let mut flags: Vec<String> =
        [flag("--id", id.to_string()), flag("--data-dir", data), flag("--peers", peers)].concat();
    flags.extend(shared_flags(&view.shared, &arguments.node_arguments));
    flags.extend(arguments.listen.iter().flat_map(|listen| flag("--listen", listen.clone())));
    flags.extend(arguments.zone.iter().map(|zone| format!("--zone={zone}")));
    flags.extend(arguments.node_arguments.iter().cloned());
    Ok(flags)
}

/// The setting `placement` of the nodes that stay beside the `new` one. `None` if they disagree, or none tells it.
fn common_placement(topology: &Topology, new: u64, replaced: Option<u64>) -> Option<String> {
    let others = topology.nodes().iter().filter(|node| node.id.0 != new && Some(node.id.0) != replaced);
    let addresses: Vec<String> = others.filter_map(|node| node.addresses.first().cloned()).collect();

    let reports = status::cluster(&addresses).shards;
    let first = &reports.first()?.placement;
    reports.iter().all(|report| report.placement == *first).then(|| first.clone())
}

/// The flag that gives a node the `common` placement of the others, if it needs one. With another placement it would
/// stay empty, because no group moves for balance while the nodes disagree.
fn placement_flag(arguments: &Join, settings: &Resolved, common: &str) -> Result<Option<String>> {
    let own = settings.config.placement.name();
    if own == common {
        return Ok(None);
    }

    let remedy = match (settings.origins.get("placement"), &arguments.config) {
        (None, None) => return Ok(Some(format!("--placement={common}"))),
        (Some(origin), _) => format!("change the value from {origin} to {common}"),
        // The node will start from this file alone, so a flag would not last.
        (None, Some(file)) => format!("write `placement = \"{common}\"` into {file}"),
    };
    let problem = format!(
        "this node has placement = {own} and the others have {common}, so it would get no share of the groups: {remedy}, \
         or give the other nodes {own} first"
    );
    Err(Usage::of(problem).into())
}

fn flag(name: &str, value: String) -> [String; 2] {
    [name.to_owned(), value]
}

/// Turns the cluster's shared values into flags, skipping those that are not settings.
///
/// A flag must not stand twice, so those among the `given` arguments are skipped too. If such a flag has another value
/// than the cluster, the node's identity refuses it.
fn shared_flags(shared: &[(String, String)], given: &[String]) -> Vec<String> {
    let is_setting = |key: &str| SETTINGS.iter().any(|setting| setting.shared && setting.key == key);
    let is_given = |name: &str| given.iter().any(|argument| argument.split('=').next() == Some(name));

    let settings = shared.iter().filter(|(key, _)| is_setting(key));
    let flags = settings.map(|(key, value)| [format!("--{}", key.replace('_', "-")), value.clone()]);
    flags.filter(|[name, _]| !is_given(name)).flatten().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shared_settings_become_flags_and_nothing_else_does() {
        let settings =
            [("groups", "4"), ("key_bytes_max", "64"), ("slots", "16384"), ("nodes", "1,2,3"), ("tick_ms", "9")];
        let shared = settings.map(|(key, value)| (key.to_owned(), value.to_owned()));
        assert_eq!(shared_flags(&shared, &[]), ["--groups", "4", "--key-bytes-max", "64"]);
        for given in ["--groups", "--groups=4"] {
            assert_eq!(shared_flags(&shared, &[given.to_owned()]), ["--key-bytes-max", "64"]);
        }
    }
}
