//! `ringraft cluster prepare`: turns a list of machines into the files of a new cluster, or of nodes that join one.
//!
//! ```text
//! D/node-1/        node.toml, node-1.pem, node-1.key, authority.pem      for the first machine, and so on
//! D/operator/      the authority, the credentials admin.json, plan.json, and steps.txt: what remains to do
//! D/prometheus/    prometheus.yml, alerts.yml, a node-N.json for each target, and a certificate
//! D/inventory.yml  for Ansible, with the operator's variables in D/group_vars
//! ```
//! Invariants: it connects to nothing and looks up no name. It overwrites no file of a node or of the operator, and
//! changes only the lists of nodes for Ansible and Prometheus. It checks every configuration before it writes the first
//! file.

mod by_hand;
mod disk;
mod files;
mod host;
mod insert;
mod inventory;
mod joining;
mod plan;
mod present;
mod restoring;
mod shares;
mod steps;
mod survival;

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use clap::Args;
use ringraft_engine::topology::REPLICATION_FACTOR_MAX;
use ringraft_net::text;
use ringraft_net::wire::zone_doubts;
use ringraft_tools::authority::{self, Authority, NODE_DAYS, SCRAPER, USER_DAYS};
use serde_json::json;

use self::host::Host;
use self::insert::insert;
use self::plan::{Plan, PreparedNode};
use self::present::PresentNode;
use self::steps::steps;
use crate::command::shared::outcome::{CommandOutcome, SUCCESS, Usage};
use crate::command::shared::permissions::keep_files_private;

const EXAMPLES: &str = "\
Examples:
  ringraft cluster prepare --dir ./prod --cores 32 10.0.0.1 10.0.0.2 10.0.0.3
  ringraft cluster prepare --dir ./prod --cores 32 --disk-shards 4 10.0.0.1 10.0.0.2 10.0.0.3
  ringraft cluster prepare --dir ./prod db1.example=32 db2.example=32 db3.example=16
  ringraft cluster prepare --dir ./prod --cores 8 10.0.0.1 10.0.0.2 10.0.0.3 -- --wal-dir /mnt/nvme/ringraft
  ringraft cluster prepare --dir ./prod --cores 8 a1@rack-a a2@rack-a b1@rack-b b2@rack-b c1@rack-c c2@rack-c
  ringraft cluster prepare --dir ./prod --cores 8 a b c d e -- --replication-factor 3
  ringraft cluster prepare --dir ./prod --add --cores 32 10.0.0.4
  ringraft cluster prepare --dir ./prod --replace 3 10.0.0.3
  ringraft cluster prepare --dir ./next --restore today.backup --authority ./prod/operator --cores 32 10.0.0.1 10.0.0.2 10.0.0.3

Every node gets as many shards as the smallest machine can run. With four cores or more, one in eight stays free for \
the kernel and HTTP. A slow disk holds fewer shards: run `ringraft doctor` on the machines first, and give its number as \
--disk-shards. `ringraft node shards` changes the number later.

Each group gets five replicas with five machines or more, and else three.

HOST@ZONE puts a machine into a zone, such as a rack. With three zones or more, every group survives the loss of one. \
Five replicas need five machines for that, of which no three share a zone.";

/// Where the package's service looks for its configuration.
const CONFIG_DIR: &str = "/etc/ringraft";
/// The user whose credentials the operator gets.
const ADMIN: &str = "admin";
const INVENTORY: &str = "inventory.yml";
const SCRAPE: &str = "prometheus/prometheus.yml";
const PLAN: &str = "operator/plan.json";
/// The arguments that only a new cluster can choose.
const OF_A_NEW_CLUSTER: [&str; 6] = ["port", "http_port", "data_dir", "config_dir", "open", "restore"];

/// Writes the files of a new cluster on several machines: a directory for each machine, and one for the operator.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES, group = clap::ArgGroup::new("joining").args(["add", "replace"]))]
pub(crate) struct Prepare {
    /// Directory for the files; must be empty or absent, except with --add or --replace.
    #[arg(long, value_name = "DIR")]
    dir: PathBuf,
    /// The machines, by the names or addresses at which nodes and clients reach them.
    #[arg(required = true, value_name = "HOST[=CORES][@ZONE]", value_delimiter = ',')]
    hosts: Vec<String>,
    /// Cores of each machine that names none itself, as `nproc` counts them there.
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..=1_024))]
    cores: Option<u16>,
    /// Shards of each node [default: as many as the smallest machine can run].
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..=256))]
    shards: Option<u16>,
    /// The most shards that the disks hold, as `ringraft doctor` names it; of several machines, the lowest number.
    /// Leave it out if `doctor` names none.
    #[arg(long, value_name = "SHARDS", value_parser = clap::value_parser!(u16).range(0..=256))]
    disk_shards: Option<u16>,
    /// Port of the first shard of each node; the other shards use the next ports.
    #[arg(long, default_value_t = 7_100, value_parser = clap::value_parser!(u16).range(1..))]
    port: u16,
    /// Port of HTTP and gRPC.
    #[arg(long, default_value_t = 8_080, value_parser = clap::value_parser!(u16).range(1..))]
    http_port: u16,
    /// Data directory on each machine.
    #[arg(long, value_name = "DIR", default_value = "/var/lib/ringraft/data", value_parser = on_a_machine)]
    data_dir: String,
    /// Directory on each machine to which you will copy its files.
    #[arg(long, value_name = "DIR", default_value = CONFIG_DIR, value_parser = on_a_machine)]
    config_dir: String,
    /// Make no certificates: whoever can connect to a node can read and change all data.
    #[arg(long)]
    open: bool,
    /// Write the files of further nodes for the cluster in --dir. They get the next ids, and the settings that
    /// all other nodes have in their node.toml there. Settings behind `--`, such as `--data-dir`, replace those.
    #[arg(long, conflicts_with_all = OF_A_NEW_CLUSTER)]
    add: bool,
    /// Write the files of one node that takes the place of this node, on the same machine or on another. It gets the
    /// next id, as with --add. The machine's cores need not be given.
    #[arg(long, value_name = "NODE", conflicts_with_all = OF_A_NEW_CLUSTER)]
    #[arg(value_parser = clap::value_parser!(u64).range(1..))]
    replace: Option<u64>,
    /// With --add or --replace: the cluster's replication factor, if `ringraft cluster replicas` has changed it. It
    /// only corrects the shares and the failures that this command prints.
    #[arg(long, value_name = "FACTOR", requires = "joining")]
    #[arg(value_parser = clap::value_parser!(u32).range(1..=i64::from(REPLICATION_FACTOR_MAX)))]
    replicas: Option<u32>,
    /// The new cluster begins with this backup: the first machine restores it, and the others join. Repeat the flag for
    /// the backups of `ringraft recover backup`. It keeps the backup's number of groups, unless that is below its shards,
    /// and the backup's replication factor.
    #[arg(long, value_name = "BACKUP")]
    restore: Vec<PathBuf>,
    /// Directory of the CA of the backup's cluster. Its clients then keep their certificates and tokens, and its nodes
    /// are refused.
    #[arg(long, value_name = "DIR", requires = "restore", conflicts_with_all = ["open", "joining"])]
    authority: Option<PathBuf>,
    /// More settings for every node; `ringraft node --help` lists them.
    #[arg(last = true, value_name = "NODE ARGUMENTS")]
    node_arguments: Vec<String>,
}

impl Prepare {
    /// The argument behind `--` that gives the setting `key`, if there is one.
    fn given(&self, key: &str) -> Option<&String> {
        let key_of = |flag: &str| Some(flag.split('=').next()?.strip_prefix("--")?.replace('-', "_"));
        self.node_arguments.iter().find(|flag| key_of(flag).as_deref() == Some(key))
    }
}

fn on_a_machine(path: &str) -> Result<String, &'static str> {
    if path.starts_with('/') { Ok(path.to_owned()) } else { Err("a path on another machine must begin with /") }
}

pub(super) fn run(arguments: &Prepare) -> Result<CommandOutcome> {
    keep_files_private();
    print!("{}", prepare(arguments)?);
    Ok(SUCCESS)
}

/// Writes the files. Returns what remains to do.
fn prepare(arguments: &Prepare) -> Result<String> {
    // A replacement has the shards of the cluster, so its cores decide nothing. Without them, only the step that runs
    // `doctor` on the machine checks that it has enough.
    let unchecked_cores = arguments.replace.map(|_| host::CORES_MAX);
    let hosts = Host::read_all(&arguments.hosts, arguments.cores.or(unchecked_cores)).map_err(Usage::of)?;

    if arguments.add || arguments.replace.is_some() { joining::add(arguments, hosts) } else { found(arguments, hosts) }
}

/// Writes the files of a new cluster. Returns what remains to do.
fn found(arguments: &Prepare, hosts: Vec<Host>) -> Result<String> {
    let dir = &arguments.dir;
    if fs::read_dir(dir).is_ok_and(|mut entries| entries.next().is_some()) {
        let remedy = "name another directory, or give --add for more nodes";
        return Err(
            Usage::of(format_args!("{} is not empty, and nothing is overwritten: {remedy}", dir.display())).into()
        );
    }
    let old = arguments.authority.as_deref().map(restoring::old_authority).transpose()?;
    let origin = restoring::check_backups(&arguments.restore, old.as_ref())?;
    let plan = Plan::new(arguments, &hosts, origin).map_err(Usage::of)?;
    let nodes = plan.nodes(hosts, 1).map_err(Usage::of)?;
    warn(arguments, &[], &nodes);

    let preface = origin.map(|origin| restoring::preface(arguments, origin, &nodes)).unwrap_or_default();
    let steps = preface + &steps(dir, &plan, &[], &nodes, None);
    let write = || {
        let signer = write_common(dir, &plan, old.as_ref(), &nodes)?;
        nodes.iter().try_for_each(|node| write_node(dir, signer.as_ref(), node))?;
        authority::write(&dir.join("operator/steps.txt"), &steps, false)
    };
    write().with_context(|| format!("the files in {} are incomplete", dir.display()))?;
    Ok(steps)
}

/// Prints what looks like a mistake in the new nodes.
fn warn(arguments: &Prepare, present: &[PresentNode], nodes: &[PreparedNode]) {
    let new = nodes.iter().map(|node| (node.config.id, node.config.zone.0.as_str()));
    let zones: Vec<_> = present.iter().map(|node| (node.id, node.values["zone"].as_str())).chain(new).collect();
    zone_doubts(&zones).for_each(|doubt| eprintln!("ringraft: warning: {doubt}"));
    if let Some(doubt) = disk::doubt(nodes[0].config.shards, arguments.disk_shards) {
        eprintln!("ringraft: warning: {doubt}");
    }
    for node in nodes {
        for warning in node.warnings.iter().chain(&node.host.login_doubt()) {
            eprintln!("ringraft: warning: node {}: {warning}", node.config.id);
        }
    }
}

/// Writes the files that belong to no single node. Returns the certificate authority, or `None` with `--open`.
fn write_common(dir: &Path, plan: &Plan, old: Option<&Authority>, nodes: &[PreparedNode]) -> Result<Option<Authority>> {
    let [operator, prometheus, variables] = ["operator", "prometheus", "group_vars"].map(|name| dir.join(name));
    for directory in [&operator, &prometheus, &variables] {
        fs::create_dir_all(directory).with_context(|| format!("cannot make {}", directory.display()))?;
    }
    let with_tls = files::scrapes_with_tls(plan, &nodes[0]);
    authority::write(&dir.join(".gitignore"), "# This directory holds secret keys.\n*\n", false)?;
    authority::write(&dir.join(PLAN), &serde_json::to_string_pretty(plan)?, false)?;
    let hosts: String = nodes.iter().map(|node| files::inventory_line(plan, node)).collect();
    authority::write(&dir.join(INVENTORY), &(files::inventory_head(plan) + &hosts), false)?;
    authority::write(&variables.join("ringraft.yml"), files::VARIABLES, false)?;
    authority::write(&dir.join(SCRAPE), &files::scrape_head(with_tls), false)?;
    authority::write(&prometheus.join("alerts.yml"), files::ALERTS, false)?;
    let signer = match old {
        _ if plan.open => return Ok(None),
        Some(old) => old.succeeded_by(&operator, &plan.cluster_id)?,
        None => Authority::create(&operator, &plan.cluster_id)?,
    };
    signer.user(ADMIN, USER_DAYS)?;
    if with_tls {
        signer.user(SCRAPER, NODE_DAYS)?;
        copy_authority(dir, SCRAPER)?;
    }
    Ok(Some(signer))
}

fn write_node(dir: &Path, signer: Option<&Authority>, node: &PreparedNode) -> Result<()> {
    let name = format!("node-{}", node.config.id);
    let directory = dir.join(&name);
    fs::create_dir(&directory).with_context(|| format!("cannot make {}", directory.display()))?;
    authority::write(&directory.join("node.toml"), &node.text, false)?;
    if let Some(signer) = signer {
        signer.node(node.config.id, std::slice::from_ref(&node.host.name), NODE_DAYS)?;
        copy_authority(dir, &name)?;
    }
    let Some(target) = files::target(node) else { return Ok(()) };
    if text::read(&dir.join(SCRAPE), text::FILE_BYTES_MAX).is_ok_and(|scrape| scrape.contains(files::TARGETS)) {
        let targets = json!([{ "targets": [target] }]);
        return authority::write(&dir.join(format!("prometheus/{name}.json")), &format!("{targets}\n"), true);
    }
    insert(&dir.join(SCRAPE), &format!("- {target}"), insert::targets);
    Ok(())
}

/// Copies the authority's certificate into the directory of `owner`: a node or Prometheus.
fn copy_authority(dir: &Path, owner: &str) -> Result<()> {
    let text = text::read(&dir.join("operator/authority.pem"), text::FILE_BYTES_MAX)?;
    authority::write(&dir.join(owner).join("authority.pem"), &text, false)
}

#[cfg(test)]
mod tests {
    use clap::FromArgMatches;
    use ringraft_engine::config::{NodeArgs, NodeConfig};
    use ringraft_net::tls::Mode;

    use super::*;

    fn configure(arguments: &Prepare) -> Result<(Plan, Vec<PreparedNode>), String> {
        let hosts = Host::read_all(&arguments.hosts, arguments.cores)?;
        let plan = Plan::new(arguments, &hosts, None)?;
        plan.nodes(hosts, 1).map(|nodes| (plan, nodes))
    }

    pub(super) fn arguments(line: &str) -> Prepare {
        let command = Prepare::augment_args(clap::Command::new("prepare")).no_binary_name(true);
        Prepare::from_arg_matches(&command.try_get_matches_from(format!("--dir d {line}").split(' ')).unwrap()).unwrap()
    }

    /// Runs the command with this directory, and returns the steps.
    pub(super) fn prepare_in(dir: &Path, line: &str) -> Result<String> {
        prepare(&Prepare { dir: dir.to_owned(), ..arguments(line) })
    }

    #[test]
    fn a_new_cluster_is_placed_evenly_unless_the_operator_says_otherwise() {
        for (flags, placement) in [("", "even"), (" -- --placement ring", "ring")] {
            let (_, nodes) = configure(&arguments(&format!("--cores 1 a b c{flags}"))).unwrap();
            assert!(nodes.iter().all(|node| node.config.placement.name() == placement), "{flags}");
        }
    }

    fn printed(line: &str) -> String {
        let given = arguments(line);
        let (plan, nodes) = configure(&given).unwrap();
        steps(&given.dir, &plan, &[], &nodes, None)
    }

    #[test]
    fn five_machines_get_five_replicas_and_are_told_the_cost() {
        let five = printed("--cores 1 a b c d e");
        for wanted in ["factor of 5, the cluster survives two", "two thirds more", "`-- --replication-factor 3`"] {
            assert!(five.contains(wanted), "{wanted}: {five}");
        }

        for line in ["a b c d", "a b c d e -- --replication-factor 5", "a b c d e -- --groups 1"] {
            assert!(!printed(&format!("--cores 1 {line}")).contains("two thirds more"), "{line}");
        }
    }

    #[test]
    fn zones_that_suit_only_three_replicas_get_a_warning() {
        for (machines, is_warned) in [
            ("a@x b@x c@x d@y e@z", true),
            ("a@x b@x c@y d@y e@z", false),
            ("a@x b@x c@x d@y e@y", false),
            ("a@x b@x c@x d@y e@z -- --replication-factor 3", false),
        ] {
            assert_eq!(printed(&format!("--cores 1 {machines}")).contains("WARNING"), is_warned, "{machines}");
        }
    }

    #[test]
    fn a_rebuild_is_promised_only_with_a_spare_node() {
        for (machines, is_promised) in
            [("a b c d", true), ("a b c d e", false), ("a b c d e f", true), ("a b c d -- --rebuild-after-ms 0", false)]
        {
            assert_eq!(
                printed(&format!("--cores 1 {machines}")).contains("rebuild_after_ms"),
                is_promised,
                "{machines}"
            );
        }
    }

    #[test]
    fn the_smallest_machine_decides_the_shards() {
        let given = arguments("--cores 32 10.0.0.1,FD00:0::2@a DB3.example.=8@Rack-b -- --log-level debug --groups 9");
        let (plan, nodes) = configure(&given).unwrap();
        let of = |index: usize| &nodes[index].config;
        assert!(nodes.iter().all(|node| node.config.cluster_digest() == of(0).cluster_digest()));
        assert_eq!((of(0).shards, of(0).groups, of(0).tls), (7, 9, Mode::Require));
        assert_eq!(of(0).cpu(0), None, "which numbers share a physical core is not known");
        assert_eq!(
            [0, 1, 2].map(|index| of(index).listen_address(6)),
            ["10.0.0.1:7106", "[fd00::2]:7106", "0.0.0.0:7106"]
        );
        assert_eq!([0, 1, 2].map(|index| of(index).zone.0.as_str()), ["", "a", "Rack-b"]);
        assert_eq!(of(2).services().http, "db3.example:8080");
        let steps = steps(&given.dir, &plan, &[], &nodes, None);
        assert!(
            steps.contains("TCP 7100-7106") && steps.contains("8080") && steps.contains("'[fd00::2]:ringraft-node'"),
            "{steps}"
        );
    }

    #[test]
    fn the_disk_bounds_the_shards_that_are_not_given() {
        for (flags, shards) in [("4", 4), ("256", 28), ("0", 1), ("4 --shards 2", 2), ("4 --shards 9", 9)] {
            let (_, nodes) = configure(&arguments(&format!("--cores 32 --disk-shards {flags} a b c"))).unwrap();
            assert_eq!((nodes[0].config.shards, nodes[0].config.groups), (shards, 6 * u32::from(shards)), "{flags}");
        }
    }

    #[test]
    fn the_steps_state_each_nodes_load_and_share_of_the_keys() {
        assert!(printed("--cores 32 a b c").contains("10000 flushes a second"));
        assert!(printed("--cores 1 a b c").contains("\nEvery node holds all the keys.\n"));
        let six = printed("--cores 1 a b c d e f -- --replication-factor 3");
        assert!(
            six.contains("\nnode 6 (f) holds ") && six.contains(" holds 4 of 6 groups, 67% of the keys\n"),
            "{six}"
        );
        assert!(!six.contains("estimates"), "{six}");
        let zoned = printed("--cores 1 a@x b@x c@y d@z");
        assert!(zoned.contains("node 4 (d) holds 6 of 6 groups, 100% of the keys") && zoned.contains("estimates"));
    }

    #[test]
    fn an_added_node_gets_an_unused_id_and_the_settings_of_the_first_ones() {
        let directory = tempfile::tempdir().unwrap();
        let dir = directory.path();
        let prepare = |line: &str| prepare_in(dir, line);
        assert!(prepare("--add c=8").unwrap_err().to_string().contains("plan.json"));
        prepare("--port 7200 a=8 b=8 -- --wal-dir /wal/{{x}}").unwrap();
        Authority::open(&dir.join("operator")).unwrap().node(3, &[], 1).unwrap();
        for id in [1, 2] {
            let file = dir.join(format!("node-{id}/node.toml"));
            let more = format!("memory_bytes_max = \"1GiB\"\nleader_priority = {}\n", id + 5);
            fs::write(&file, fs::read_to_string(&file).unwrap() + &more).unwrap();
        }
        assert!(prepare("--add c=4").unwrap_err().to_string().contains("7 shards"));
        assert!(
            prepare("--add c=16").unwrap().contains("join --config /etc/ringraft/node.toml --seed 'a:7200,b:7200'")
        );
        for (line, cause) in
            [("--add c=16", "a node at c:7200 already"), ("--add d=8 -- --groups=9", "same on all nodes")]
        {
            assert!(prepare(line).unwrap_err().to_string().contains(cause), "{line}");
        }
        let [first, added] = ["node-1/node.toml", "node-4/node.toml"].map(|file| {
            NodeArgs { config: Some(dir.join(file)), ..NodeArgs::default() }.resolve_file().unwrap().config
        });
        assert_eq!(
            (added.id, added.peers.0.len(), added.memory_bytes_max, added.leader_priority),
            (4, 1, 1 << 30, NodeConfig::default().leader_priority)
        );
        let common = |node: NodeConfig| (node.cluster_id, node.groups, node.shards, node.repair, node.wal_dir);
        assert_eq!(common(added), common(first));
        let read = |file| fs::read_to_string(dir.join(file)).unwrap();
        assert_eq!(read("prometheus/node-4.json"), "[{\"targets\":[\"c:8080\"]}]\n");
        let (old, link) = (read("node-1/node-1.pem"), dir.join("operator/node-1.pem"));
        fs::remove_file(&link).and_then(|()| fs::write(&link, &old)).unwrap(); // as 0.1.1 left it
        let deployed = || ["node-1/node-1.pem", "node-4/node-4.key", "prometheus/prometheus.pem"].map(read);
        let before = deployed();
        Authority::open(&dir.join("operator")).unwrap().renew_all(None, |_| {}).unwrap();
        assert!(before.iter().zip(deployed()).all(|(old, new)| *old != new));
        assert_eq!(["operator/node-1.pem", "operator/node-4.key", "operator/prometheus.pem"].map(read), deployed());
        let line = read(INVENTORY).lines().last().unwrap().to_owned();
        assert!(line.contains("creation: join") && line.contains("[!unsafe \"/wal/{{x}}\"]"), "{line}");
    }

    #[test]
    fn what_cannot_become_a_cluster_is_refused_with_its_cause() {
        for (line, cause) in [
            ("a b c", "nproc"),
            ("a=0", "nproc"),
            ("a=4@", "invalid zone"),
            ("a@rack=4", "invalid zone"),
            ("a:7100=4", "--port"),
            ("0.0.0.0=4", "invalid machine"),
            ("a;reboot=4", "invalid machine"),
            (",", "no machine given"),
            ("a=4 b=4 A=4", "named twice"),
            ("--cores 4 ada@10.0.0.1 ada@10.0.0.2", "-u ada"),
            ("--shards 5 a=8 b=4", "b has only 4 core(s)"),
            ("--port 8078 a=8", "used by a shard"),
            ("--port 65535 a=8", "is too high for"),
            ("localhost=4 b=4", "cannot reach localhost"),
            ("a=4 -- --wal-dir wal", "must begin with /"),
            ("a=2 -- --cpus 1,2", "cores 0 to 1"),
            ("10.0.0.1=2 10.0.0.2=2 -- --http-address 10.0.0.1:80", "also to 10.0.0.2"),
            ("a=4 -- --id 3", "this command chooses it"),
            ("a=4 -- --no-such-flag", "--no-such-flag"),
        ] {
            let problem = configure(&arguments(line)).err().unwrap_or_default();
            assert!(problem.contains(cause), "{line}: {problem}");
        }
    }

    #[test]
    fn any_text_is_refused_or_gives_a_file_that_reads_back() {
        use rand::{Rng, SeedableRng};
        let pieces =
            ["a", "db-1", ".", ":", "::", "[", "]", "=", "4", "10.0.0.1", " ", "\"", "\n", "-", "_", "ü", "%", "0"];
        let (mut random, mut accepted) = (rand::rngs::SmallRng::seed_from_u64(1), 0);
        for _ in 0..2_000 {
            let text: String =
                (0..random.random_range(1..5)).map(|_| pieces[random.random_range(0..pieces.len())]).collect();
            let Ok((_, nodes)) = configure(&Prepare { hosts: vec![text.clone()], ..arguments("--cores 4 a") }) else {
                continue;
            };
            let mut read = NodeConfig::default();
            read.assign_file(Path::new("node.toml"), &nodes[0].text).unwrap();
            assert!(read == *nodes[0].config && !nodes[0].host.name.starts_with('-'), "{text:?}");
            accepted += 1;
        }
        assert!(accepted > 100, "{accepted}");
    }
}
