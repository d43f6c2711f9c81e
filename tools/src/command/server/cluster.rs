//! `ringraft cluster`: a cluster of node processes on this machine, and the way to `prepare`.

use std::io::{self, IsTerminal};
use std::path::{Path, PathBuf};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use clap::{Args, Subcommand};
use ringraft_engine::cluster_health::ClusterReport;
use ringraft_engine::config::default_replication_factor;
use ringraft_engine::host::restore::Origin;
use ringraft_net::status_report::{ReplicaReport, ShardReport};
use ringraft_net::wire::Topology;
use ringraft_tools::admin::TopologyPoller;
use ringraft_tools::local_cluster::{ClusterFile, Http, Lifetime, LocalCluster, Shape, stored_arguments};
use ringraft_tools::status;
use serde_json::json;

use super::node;
use super::prepare::{self, Prepare};
use crate::command::admin::replicas::{self, Replicas};
use crate::command::admin::settle::{LEADER_WAIT_MAX, settled_status};
use crate::command::admin::status::{self as status_command, Roster, ViewArgs};
use crate::command::shared::outcome::{CommandOutcome, FAILURE, SUCCESS, Usage};
use crate::command::shared::permissions::keep_files_private;
use crate::command::shared::shard_list::shard_list;

const EXAMPLES: &str = "\
Examples:
  ringraft cluster start --dir ./cluster
  ringraft cluster start --dir ./cluster --nodes 5 --groups 4 --shards 2 --port 7100
  ringraft cluster status --dir ./cluster
  ringraft cluster leader --dir ./cluster
  ringraft cluster add --dir ./cluster
  ringraft cluster remove 4 --dir ./cluster
  ringraft cluster stop --dir ./cluster
  ringraft cluster replicas 5 --endpoints 10.0.0.1:7100
  ringraft cluster prepare --dir ./prod --cores 32 10.0.0.1 10.0.0.2 10.0.0.3";

const START_EXAMPLES: &str = "\
Examples:
  ringraft cluster start --dir ./cluster                      three nodes, or the stopped ones
  ringraft cluster start --dir ./one --nodes 1
  ringraft cluster start --dir ./safe --secure                all connections use TLS
  ringraft cluster start --dir ./cluster --nodes 5 --json
  ringraft cluster start --dir ./cluster --http-port 8081     HTTP of node K on port 8080 + K
  ringraft cluster start --dir ./cluster -- --log-level debug   more arguments for every node";

const STATUS_EXAMPLES: &str = "\
Examples:
  ringraft cluster status --dir ./cluster
  ringraft cluster status --dir ./cluster --groups
  ringraft cluster status --dir ./cluster --json | jq '.shards[].groups[] | {group, role, term}'

Exit code 1: a node does not reply, a group has no leader that serves requests, or any other cause that `ringraft status \
--help` lists.

If a group has no leader but a majority of its voters replies, the command first waits about 2 seconds for one.";

const LEADER_EXAMPLES: &str = "\
Examples:
  ringraft cluster leader --dir ./cluster
  ringraft cluster leader --dir ./cluster --json | jq -r '.[0] | .id, .native, .http, .grpc'

Exit code 1: a group has no leader that serves requests. A node that is down does not count, and a leader that has lost \
its majority is listed until it steps down. To monitor a cluster, use `ringraft status`.

If a group has no leader but a majority of its voters replies, the command first waits about 2 seconds for one.";

const ADD_EXAMPLES: &str = "\
Examples:
  ringraft cluster add --dir ./cluster               one more node, with a new id
  ringraft cluster add --dir ./cluster --replace 3   a new node replaces node 3

Exit code 1: the cluster refused the change, or the change is not complete yet; then it continues without this \
command.";

const REMOVE_EXAMPLES: &str = "\
Examples:
  ringraft cluster remove 4 --dir ./cluster   its groups move to other nodes first

Exit code 1: the cluster refused the change, or the change is not complete yet; then it continues without this \
command.";

const STOP_EXAMPLES: &str = "\
Examples:
  ringraft cluster stop --dir ./cluster
  ringraft cluster stop --dir ./cluster --patience-seconds 30";

/// Starts, stops and shows a cluster whose nodes all run on this machine, or prepares one for several machines. Changes the
/// replication factor of any cluster.
#[derive(Debug, Subcommand)]
#[command(after_help = EXAMPLES)]
pub(crate) enum ClusterCommand {
    Prepare(Prepare),
    Start(Start),
    Status(ShowReplicas),
    Leader(ShowLeaders),
    Add(Add),
    Remove(Remove),
    Replicas(Replicas),
    Stop(Stop),
}

impl ClusterCommand {
    /// Whether the subcommand prepares, starts, stops, adds or removes nodes, or changes their replicas.
    pub(crate) fn makes_a_change(&self) -> bool {
        match self {
            Self::Prepare(_) | Self::Start(_) | Self::Add(_) | Self::Remove(_) | Self::Replicas(_) | Self::Stop(_) => {
                true
            }
            Self::Status(_) | Self::Leader(_) => false,
        }
    }
}

/// Creates a cluster, or starts its stopped nodes; returns when every group has a leader that serves requests, and every
/// node has a link to another one.
#[derive(Debug, Args)]
#[command(after_help = START_EXAMPLES)]
pub(crate) struct Start {
    /// Directory of the cluster: holds cluster.json, and the data and log of every node.
    #[arg(long)]
    dir: PathBuf,
    /// Number of nodes; a new cluster of five or more gets five replicas [default: 3, or as the cluster was created].
    #[arg(long, value_parser = clap::value_parser!(u64).range(1..=9))]
    nodes: Option<u64>,
    /// Number of Raft groups [default: one per shard, or as in the backup, or as the cluster was created].
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..=16_384))]
    groups: Option<u32>,
    /// Shards of each node, one core each [default: 1, or as the cluster was created].
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..=64))]
    shards: Option<u16>,
    /// Secure the cluster when it is created: all connections use TLS, with certificates in DIR/tls. Commands with
    /// --dir use them; others need --credentials DIR/tls/admin.json.
    #[arg(long)]
    secure: bool,
    /// Create the cluster with everything in a backup, from `ringraft backup`. Repeat the flag for each backup that `ringraft
    /// recover backup` has made. The cluster has the old one's replication factor, and is secured if that was.
    #[arg(long, value_name = "FILE")]
    restore: Vec<PathBuf>,
    /// With --restore: do not secure the cluster, although the old one was secured. Every user of this machine can
    /// then read and change all data.
    #[arg(long, requires = "restore", conflicts_with = "secure")]
    open: bool,
    /// With --restore: new versions and fencing tokens begin far above this one, as with `ringraft restore`.
    #[arg(long, value_name = "VERSION", requires = "restore")]
    versions_above: Option<u64>,
    /// Port of the first node of a new cluster; the other nodes use the next ports [default: free ports].
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..))]
    port: Option<u16>,
    /// HTTP and gRPC port of the first node of a new cluster; the other nodes use the next ports [default: free ports].
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..))]
    http_port: Option<u16>,
    /// How long to wait for leaders, in seconds.
    #[arg(long, value_name = "SECONDS", default_value_t = 30, value_parser = clap::value_parser!(u64).range(0..=86_400))]
    patience_seconds: u64,
    /// Print one JSON object instead of lines.
    #[arg(long)]
    json: bool,
    /// More arguments for every node; `ringraft node --help` lists them.
    #[arg(last = true)]
    node_arguments: Vec<String>,
}

/// Shows the nodes and whatever is wrong; on request, or in a pipe, every replica.
#[derive(Debug, Args)]
#[command(after_help = STATUS_EXAMPLES)]
pub(crate) struct ShowReplicas {
    /// Directory of the cluster.
    #[arg(long)]
    dir: PathBuf,
    /// Print one JSON object instead of a table.
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    view: ViewArgs,
}

/// Prints the leader of every group.
#[derive(Debug, Args)]
#[command(after_help = LEADER_EXAMPLES)]
pub(crate) struct ShowLeaders {
    /// Directory of the cluster.
    #[arg(long)]
    dir: PathBuf,
    /// Print one JSON array instead of lines.
    #[arg(long)]
    json: bool,
}

/// Starts one more node, which joins the cluster; returns when it has caught up.
#[derive(Debug, Args)]
#[command(after_help = ADD_EXAMPLES)]
pub(crate) struct Add {
    /// Directory of the cluster.
    #[arg(long)]
    dir: PathBuf,
    /// Id of the node that the new one replaces; that node leaves the cluster.
    #[arg(long, value_name = "NODE")]
    replace: Option<u64>,
    /// How long to wait until the change is complete, in seconds.
    #[arg(long = "wait", value_name = "SECONDS", default_value_t = 600, value_parser = clap::value_parser!(u64).range(1..=86_400))]
    timeout: u64,
    /// Print one JSON object instead of a line.
    #[arg(long)]
    json: bool,
}

/// Removes a node from the cluster and stops its process; its directory stays.
#[derive(Debug, Args)]
#[command(after_help = REMOVE_EXAMPLES)]
pub(crate) struct Remove {
    /// Id of the node.
    node: u64,
    /// Directory of the cluster.
    #[arg(long)]
    dir: PathBuf,
    /// How long to wait until the change is complete, in seconds.
    #[arg(long = "wait", value_name = "SECONDS", default_value_t = 600, value_parser = clap::value_parser!(u64).range(1..=86_400))]
    timeout: u64,
    /// Print one JSON object instead of a line.
    #[arg(long)]
    json: bool,
}

/// Stops all running nodes; their data stays.
#[derive(Debug, Args)]
#[command(after_help = STOP_EXAMPLES)]
pub(crate) struct Stop {
    /// Directory of the cluster.
    #[arg(long)]
    dir: PathBuf,
    /// How long to wait for nodes to stop before killing them, in seconds.
    #[arg(long, value_name = "SECONDS", default_value_t = 10, value_parser = clap::value_parser!(u64).range(0..=86_400))]
    patience_seconds: u64,
    /// Print one JSON object instead of a line.
    #[arg(long)]
    json: bool,
}

pub(crate) fn run(arguments: ClusterCommand) -> Result<CommandOutcome> {
    keep_files_private();
    match arguments {
        ClusterCommand::Prepare(arguments) => prepare::run(&arguments),
        ClusterCommand::Start(arguments) => start(&arguments),
        ClusterCommand::Status(arguments) => {
            let file = ClusterFile::read(&arguments.dir)?;
            let status = settled_status(&file.addresses(), LEADER_WAIT_MAX);
            status_command::print(
                &status,
                &Roster::from(file).in_directory(&arguments.dir),
                arguments.view,
                arguments.json,
            )
        }
        ClusterCommand::Leader(arguments) => leader(&arguments),
        ClusterCommand::Add(arguments) => add(&arguments),
        ClusterCommand::Remove(arguments) => remove(&arguments),
        ClusterCommand::Replicas(arguments) => replicas::run(&arguments),
        ClusterCommand::Stop(arguments) => stop(&arguments),
    }
}

/// The pause between two polls of the cluster's status.
const PAUSE: Duration = Duration::from_millis(100);
/// How long a node may take to join a restored cluster. The limit is long, because the node must receive all the data.
const JOIN_TIMEOUT: Duration = Duration::from_secs(3_600);

/// How long a start waits for replicas that are still catching up, before it says how many nodes may fail.
const CATCH_UP_WAIT_MAX: Duration = Duration::from_secs(3);

/// The shape of a new cluster. Where the flags are silent, a restored one is like the cluster of its backup.
fn new_shape(arguments: &Start, http: Http) -> Result<Shape> {
    let nodes = arguments.nodes.unwrap_or(3);
    check_addresses(nodes, &arguments.node_arguments)?;

    let origin = Origin::of(&arguments.restore);
    let shards = arguments.shards.unwrap_or(1);
    let groups = arguments.groups.unwrap_or(origin.map_or(1, |origin| origin.groups).max(shards.into()));

    let stays_secured = origin.is_some_and(|origin| origin.was_secured) && !arguments.open;
    if stays_secured && !arguments.secure {
        eprintln!(
            "ringraft: the backup is of a secured cluster, so this one is secured too: commands need --dir, or --credentials {}",
            arguments.dir.join("tls/admin.json").display()
        );
    }
    let secure = arguments.secure || stays_secured;

    let node_arguments = arguments.node_arguments.clone();
    Ok(Shape { nodes, groups, shards, base_port: arguments.port, http, hosts: Vec::new(), node_arguments, secure })
}

/// The flags that `ringraft restore` gets beside the settings of the first node.
fn restore_flags(arguments: &Start) -> Vec<String> {
    let mut flags = Vec::new();
    flags.extend(arguments.versions_above.map(|version| format!("--versions-above={version}")));
    flags.extend(arguments.open.then(|| String::from("--open")));

    // The first node is restored alone, so it cannot tell how many nodes the cluster begins with. Settings that are
    // invalid are left for the restore to report.
    let lacks_factor = Origin::of(&arguments.restore).is_some_and(|origin| origin.replication_factor.is_none());
    let settings = node::resolve(&arguments.node_arguments);
    if lacks_factor && settings.is_ok_and(|settings| !settings.origins.contains_key("replication_factor")) {
        let factor = default_replication_factor(arguments.nodes.unwrap_or(3) as usize);
        eprintln!("ringraft: the replication factor is {factor}, because the backup does not record one");
        flags.push(format!("--replication-factor={factor}"));
    }
    flags
}

/// Opens the cluster in the directory, or creates it. With a backup, its first node has the data afterwards.
fn open_or_create(arguments: &Start, http: Http) -> Result<LocalCluster> {
    Ok(if arguments.dir.join("cluster.json").exists() {
        let mut cluster = open(&arguments.dir)?;
        if !cluster.file().restoring {
            check_same(arguments, cluster.file())?;
            warn_of_other_ports(arguments, cluster.file());
        } else if arguments.restore.is_empty() {
            bail!(
                "{} is not complete, because the restore was interrupted: run the command with --restore again, and it continues",
                arguments.dir.display()
            );
        } else if cluster.is_restored() {
            cluster.forget_unfinished()?;
        } else {
            cluster.restore_with(&arguments.restore, &restore_flags(arguments))?;
        }
        cluster
    } else {
        let shape = new_shape(arguments, http)?;
        if arguments.restore.is_empty() {
            LocalCluster::create(&arguments.dir, &own_binary()?, Lifetime::Detached, &shape)?
        } else {
            let mut cluster =
                LocalCluster::create_for_restore(&arguments.dir, &own_binary()?, Lifetime::Detached, &shape)?;
            cluster.restore_with(&arguments.restore, &restore_flags(arguments))?;
            cluster
        }
    })
}

fn start(arguments: &Start) -> Result<CommandOutcome> {
    let http = arguments.http_port.map_or(Http::Free, Http::From);
    let mut cluster = open_or_create(arguments, http)?;
    if cluster.file().restoring
        && let Some(owner) = cluster.follow_restored_users()?
    {
        eprintln!(
            "ringraft: no restored user `admin` has the role admin, so tls/admin.json has the certificate of {owner}"
        );
    }
    cluster.start()?;
    let timeout = Duration::from_secs(arguments.patience_seconds);
    let mut status = wait_until_linked(&mut cluster, timeout)?;
    if !arguments.restore.is_empty() {
        while (cluster.file().nodes.len() as u64) < arguments.nodes.unwrap_or(3) {
            cluster.add_node_at(arguments.port, http, None, JOIN_TIMEOUT, |line| eprintln!("ringraft: {line}"))?;
        }
        wait_for_replicas(&cluster)?;
        cluster.finish_restore()?;
        status = wait_until_linked(&mut cluster, timeout)?;
    }
    let ids = cluster.file().nodes.iter().map(|node| node.id);
    let started: Vec<u64> = ids.filter(|id| cluster.has_started(*id)).collect();
    let leaders = status.leaders();

    let topology = Roster::from(cluster.file().clone()).topology();
    let report = wait_for_followers(status, &topology, &cluster.file().addresses());

    if arguments.json {
        let leaders: Vec<_> =
            leaders.iter().map(|(group, (node, term))| json!({ "group": group, "node": node, "term": term })).collect();
        let file = cluster.file();
        let http: Vec<_> = file.nodes.iter().filter_map(|node| node.http.as_ref()).collect();
        let summary = json!({
            "started": started,
            "endpoints": file.endpoints(),
            "http": http,
            "leaders": leaders,
            "failures_survived": report.failures_survived(&topology),
        });
        println!("{summary}");
        return Ok(SUCCESS);
    }

    for node in &cluster.file().nodes {
        let note = if started.contains(&node.id) { "started" } else { "ran already" };
        let http = node.http.as_deref().unwrap_or("off");
        println!(
            "node {}  {}  http {http}  pid {}  {note}",
            node.id,
            shard_list(&node.addresses),
            node.pid.unwrap_or(0)
        );
    }
    if let Some(line) = status_command::survival_line(&report, &topology, Some(&arguments.dir)) {
        println!("{line}");
    }

    // Scripts take the endpoints from the end of the output.
    println!("serving: {} group(s) have leaders; endpoints: {}", leaders.len(), cluster.file().endpoints().join(","));
    Ok(SUCCESS)
}

/// Polls briefly until the cluster survives as many failures as it should, and returns the last report. A group serves a
/// moment before its last follower has caught up, and that follower does not count yet.
fn wait_for_followers(mut report: ClusterReport, topology: &Topology, addresses: &[String]) -> ClusterReport {
    let deadline = Instant::now() + CATCH_UP_WAIT_MAX;
    while report.failures_survived(topology) < Some(report.failures_planned()) && Instant::now() < deadline {
        thread::sleep(PAUSE);
        report = status::cluster(addresses);
    }
    report
}

/// Waits until the cluster serves and each node has a link to another node. The link needs its own check: a majority
/// serves without the other nodes, and a node that all its peers refuse still answers status requests.
fn wait_until_linked(cluster: &mut LocalCluster, timeout: Duration) -> Result<ClusterReport> {
    let (deadline, has_peers) = (Instant::now() + timeout, cluster.file().nodes.len() > 1);
    let is_alone = |shard: &&ShardReport| has_peers && shard.shard == 0 && shard.peers_connected.is_empty();
    loop {
        let status = cluster.wait_until_serving(timeout)?;
        let Some(&ShardReport { node, .. }) = status.shards.iter().find(is_alone) else { return Ok(status) };
        ensure!(
            Instant::now() < deadline,
            "node {node} runs, but no other node has accepted it after {timeout:?}: do what its log says, or give it more \
             time (--patience-seconds){}",
            cluster.log_tail(node)
        );
        thread::sleep(PAUSE);
    }
}

/// Waits until every group is fully replicated. Before that, losing a node may lose data.
fn wait_for_replicas(cluster: &LocalCluster) -> Result<()> {
    let (file, deadline) = (cluster.file(), Instant::now() + JOIN_TIMEOUT);
    let shared = TopologyPoller::new(&file.endpoints()).look()?.shared.clone();
    let factor = shared.iter().find(|(key, _)| key == "replication_factor").and_then(|(_, value)| value.parse().ok());
    let wanted = factor.unwrap_or(1).min(file.nodes.len());
    let voters = |group: &ReplicaReport| group.voters.len();
    let mut reported = None;
    loop {
        let status = status::cluster(&file.addresses());
        let groups = status.shards.iter().flat_map(|shard| &shard.groups);
        let whole = groups.filter(|group| group.role == "leader" && voters(group) >= wanted).count();
        if whole >= file.groups as usize {
            return Ok(());
        }
        ensure!(
            Instant::now() < deadline,
            "{whole} of {} groups have {wanted} replicas; the others are still getting them",
            file.groups
        );
        let silent = status.unreachable.iter().map(|shard| format!("; {}: {}", shard.address, shard.error));
        let line = format!("{whole} of {} groups have {wanted} replicas{}", file.groups, silent.collect::<String>());
        if reported.as_ref() != Some(&line) {
            eprintln!("ringraft: {}", reported.insert(line));
        }
        thread::sleep(PAUSE);
    }
}

/// Refuses node arguments that would make several nodes on this machine listen on the same address.
fn check_addresses(nodes: u64, node_arguments: &[String]) -> Result<()> {
    const ADDRESSES: [&str; 5] =
        ["--listen", "--http-address", "--grpc-address", "--metrics-address", "--pprof-address"];
    let name = |argument: &String| argument.split('=').next().unwrap_or_default().to_owned();
    let shared = node_arguments.iter().map(name).find(|name| ADDRESSES.contains(&name.as_str()));
    match shared.filter(|_| nodes > 1) {
        Some(name) => Err(Usage::of(format!(
            "all {nodes} nodes would get the same address from {name}, and only one can listen on it: use --nodes 1"
        ))
        .into()),
        None => Ok(()),
    }
}

/// Refuses flags that differ from those with which the existing cluster was created.
fn check_same(arguments: &Start, file: &ClusterFile) -> Result<()> {
    let same = |name: &str, asked: Option<u64>, has: u64| {
        ensure!(
            asked.is_none_or(|asked| asked == has),
            "{} was created with --{name} {has}: leave the flag out, or use another --dir (`ringraft cluster add` adds a node)",
            arguments.dir.display()
        );
        Ok(())
    };
    same("nodes", arguments.nodes, file.nodes.len() as u64)?;
    same("groups", arguments.groups.map(u64::from), u64::from(file.groups))?;
    same("shards", arguments.shards.map(u64::from), u64::from(file.shards))?;
    ensure!(
        arguments.restore.is_empty(),
        "{} already holds a cluster: leave out --restore to start it, or restore the backup to another --dir",
        arguments.dir.display()
    );
    ensure!(!arguments.secure || file.secure, "a cluster can only be secured when it is created: use another --dir");
    ensure!(
        arguments.node_arguments.is_empty()
            || arguments.node_arguments == file.node_arguments
            || stored_arguments(&arguments.node_arguments, file.secure) == file.node_arguments,
        "arguments for the nodes can only be given when a cluster is created: change `node_arguments` in {}, or use \
         another --dir",
        arguments.dir.join("cluster.json").display()
    );
    Ok(())
}

/// Warns of a port flag that has no effect, because an existing cluster keeps its addresses.
fn warn_of_other_ports(arguments: &Start, file: &ClusterFile) {
    let Some(first) = file.nodes.first() else { return };
    let warn = |flag: &str, asked: Option<u16>, address: Option<&String>| {
        let Some(port) = asked else { return };
        let is_same = address.is_some_and(|address| address.ends_with(&format!(":{port}")));
        if !is_same {
            eprintln!("ringraft: warning: {flag} {port} has no effect: a cluster keeps the ports of its first start");
        }
    };
    warn("--port", arguments.port, first.addresses.first());
    warn("--http-port", arguments.http_port, first.http.as_ref());
}

fn leader(arguments: &ShowLeaders) -> Result<CommandOutcome> {
    let file = ClusterFile::read(&arguments.dir)?;
    let status = settled_status(&file.addresses(), LEADER_WAIT_MAX);
    let leaders = status.leaders();
    let shard = |group: u32| usize::try_from(group).unwrap_or(0) % usize::from(file.shards);
    let node = |id: u64| file.nodes.iter().find(|node| node.id == id);
    let address = |group: u32, id: u64| node(id).and_then(|node| node.addresses.get(shard(group)));
    let http = |id: u64| node(id).and_then(|node| node.http.as_ref());
    if arguments.json {
        let row = |(group, (id, term)): (&u32, &(u64, u64))| {
            let (native, http) = (address(*group, *id), http(*id));
            json!({ "group": group, "id": id, "node": id, "term": term, "address": native, "native": native, "http": http, "grpc": http })
        };
        let rows: Vec<_> = leaders.iter().map(row).collect();
        println!("{}", serde_json::to_string(&rows)?);
    } else {
        for (group, (node, term)) in &leaders {
            println!(
                "group {group}  node {node}  {}  http {}  term {term}",
                address(*group, *node).map_or("?", |address| address),
                http(*node).map_or("off", |address| address)
            );
        }
    }
    let unserved = status.groups_without_leader(file.groups);
    if unserved.is_empty() {
        return Ok(SUCCESS);
    }

    // A node that is down has a silent address for each shard. A person needs only one line for it.
    if io::stderr().is_terminal() {
        eprintln!("ringraft: no leader serves {}", status_command::named(&unserved));
        for line in status_command::silent_nodes(&status, &Roster::from(file)) {
            eprintln!("ringraft: {line}");
        }
    } else {
        eprintln!("ringraft: {}", status.why_not_serving(&unserved));
    }
    Ok(FAILURE)
}

fn own_binary() -> Result<PathBuf> {
    std::env::current_exe().context("cannot find the path of this program")
}

fn open(directory: &Path) -> Result<LocalCluster> {
    LocalCluster::open(directory, &own_binary()?, Lifetime::Detached)
}

fn add(arguments: &Add) -> Result<CommandOutcome> {
    let mut cluster = open(&arguments.dir)?;
    let timeout = Duration::from_secs(arguments.timeout);
    let id = cluster.add_node(arguments.replace, timeout, |line| eprintln!("{line}"))?;
    let addresses = cluster.file().nodes.iter().find(|node| node.id == id).map(|node| node.addresses.clone());
    if arguments.json {
        println!("{}", json!({ "added": id, "addresses": addresses, "removed": arguments.replace }));
    } else {
        println!("node {id}  {}  active", addresses.unwrap_or_default().join(","));
    }
    Ok(SUCCESS)
}

fn remove(arguments: &Remove) -> Result<CommandOutcome> {
    let timeout = Duration::from_secs(arguments.timeout);
    open(&arguments.dir)?.remove_node(arguments.node, timeout, |line| eprintln!("{line}"))?;
    if arguments.json {
        println!("{}", json!({ "removed": arguments.node }));
    } else {
        println!("node {} is removed", arguments.node);
    }
    Ok(SUCCESS)
}

fn stop(arguments: &Stop) -> Result<CommandOutcome> {
    let mut cluster = open(&arguments.dir)?;
    let stopped = cluster.stop(Duration::from_secs(arguments.patience_seconds))?;
    if arguments.json {
        println!("{}", serde_json::to_string(&stopped)?);
    } else if stopped.stopped.is_empty() {
        println!("nothing runs");
    } else {
        println!("stopped {} node(s), {} of them had to be killed", stopped.stopped.len(), stopped.killed.len());
    }
    Ok(SUCCESS)
}
