//! `ringraft cluster prepare`: turns a list of machines into the files of a new cluster.
//!
//! ```text
//! D/node-1/     node.toml, node-1.pem, node-1.key, authority.pem      for the first machine, and so on
//! D/operator/   the authority, the credentials admin.json, and steps.txt: what remains to do
//! ```
//! Invariants: it connects to nothing, looks up no name and overwrites nothing. It checks every configuration before it
//! writes the first file.

mod steps;

use std::fs;
use std::net::IpAddr;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use clap::{Args, FromArgMatches};
use ringraft_engine::config::{NodeArgs, NodeConfig, ValidNodeConfig, complete_file};
use ringraft_net::tls::{self, Mode};
use ringraft_tools::authority::{self, Authority, NODE_DAYS, USER_DAYS};

use self::steps::steps;
use crate::command::machine::cores::{pinned, shards_for};
use crate::command::shared::outcome::{CommandOutcome, SUCCESS, Usage};
use crate::command::shared::own_addresses;
use crate::command::shared::permissions::keep_files_private;

const EXAMPLES: &str = "\
Examples:
  ringraft cluster prepare --dir ./prod --cores 32 10.0.0.1 10.0.0.2 10.0.0.3
  ringraft cluster prepare --dir ./prod db1.example=32 db2.example=32 db3.example=16
  ringraft cluster prepare --dir ./prod --cores 8 10.0.0.1 10.0.0.2 10.0.0.3 -- --wal-dir /mnt/nvme/ringraft

Every node gets as many shards as the smallest machine can run. With four cores or more, each shard is pinned to a core, \
and one core in eight stays free for the kernel and HTTP. The number of shards cannot be changed later, except by a \
backup and a restore.";

/// Where the package's service looks for its configuration.
const CONFIG_DIR: &str = "/etc/ringraft";
/// The user whose credentials the operator gets.
const ADMIN: &str = "admin";

/// Writes the files of a new cluster on several machines: a folder for each machine, and one for the operator.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Prepare {
    /// Folder for the files; must be empty or absent.
    #[arg(long, value_name = "FOLDER")]
    dir: PathBuf,
    /// The machines, by the names or addresses at which nodes and clients reach them.
    #[arg(required = true, value_name = "HOST[=CORES]", value_delimiter = ',')]
    hosts: Vec<String>,
    /// Cores of each machine that names none itself, as `nproc` counts them there.
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..=1_024))]
    cores: Option<u16>,
    /// Shards of each node [default: as many as the smallest machine can run].
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..=256))]
    shards: Option<u16>,
    /// Port of the first shard of each node; the other shards use the next ports.
    #[arg(long, default_value_t = 7_100, value_parser = clap::value_parser!(u16).range(1..))]
    port: u16,
    /// Port of HTTP and gRPC.
    #[arg(long, default_value_t = 8_080, value_parser = clap::value_parser!(u16).range(1..))]
    http_port: u16,
    /// Data directory on each machine.
    #[arg(long, value_name = "FOLDER", default_value = "/var/lib/ringraft/data", value_parser = on_a_machine)]
    data_dir: String,
    /// Folder on each machine to which you will copy its files.
    #[arg(long, value_name = "FOLDER", default_value = CONFIG_DIR, value_parser = on_a_machine)]
    config_dir: String,
    /// Make no certificates: whoever can connect to a node can read and change all data.
    #[arg(long)]
    open: bool,
    /// More settings for every node; `ringraft node --help` lists them.
    #[arg(last = true, value_name = "NODE ARGUMENTS")]
    node_arguments: Vec<String>,
}

fn on_a_machine(path: &str) -> Result<String, &'static str> {
    if path.starts_with('/') { Ok(path.to_owned()) } else { Err("a path on another machine must begin with /") }
}

/// One machine of the list.
struct Host {
    /// A name in lower case, or an address without brackets.
    name: String,
    cores: u16,
}

impl Host {
    fn read(text: &str, cores: Option<u16>) -> Result<Self, String> {
        let (name, cores) = match text.split_once('=') {
            Some((name, cores)) => (name, cores.trim().parse().ok().filter(|cores| (1..=1_024).contains(cores))),
            None => (text, cores),
        };
        let name = name.trim().trim_start_matches('[').trim_end_matches([']', '.']).to_ascii_lowercase();
        let address = name.parse::<IpAddr>().ok();
        if !tls::is_host(&name) || address.is_some_and(|address| address.is_unspecified()) {
            return Err(format!("{text:?} names no machine: write HOST or HOST=CORES, and a port as --port"));
        }
        let cores = cores.ok_or_else(|| {
            format!("{text:?}: how many cores has it (1 to 1024)? Run `nproc` there, and give --cores or HOST=CORES")
        })?;
        Ok(Self { name: address.map_or(name, |address| address.to_string()), cores })
    }

    fn at(&self, port: u16) -> String {
        format!("{}:{port}", self.bracketed())
    }

    fn is_loopback(&self) -> bool {
        self.name == "localhost" || self.name.parse().is_ok_and(|address: IpAddr| address.is_loopback())
    }

    /// Settings behind `--` go to every machine, so they must not name what only one of them has.
    fn check(&self, config: &ValidNodeConfig) -> Result<(), String> {
        if let Some(core) = config.cpus.0.iter().find(|core| **core >= self.cores) {
            return Err(format!("cpus names core {core}, but {} has the cores 0 to {}", self.name, self.cores - 1));
        }
        let everywhere = [&self.bracketed(), "0.0.0.0", "[::]", "127.0.0.1", "[::1]", "localhost"];
        let is_there = |address: &str| address.rsplit_once(':').is_some_and(|(host, _)| everywhere.contains(&host));
        match own_addresses::of(config).into_iter().find(|(_, address)| !is_there(address)) {
            Some((setting, address)) => Err(format!(
                "{setting} = {address} would go to every machine, also to {}: use 0.0.0.0, or edit each node.toml",
                self.name
            )),
            None => Ok(()),
        }
    }

    fn bracketed(&self) -> String {
        if self.name.contains(':') { format!("[{}]", self.name) } else { self.name.clone() }
    }

    /// Many machines resolve their own name to a loopback address, so a node with a name listens on all addresses.
    fn listens_at(&self, port: u16) -> String {
        let is_address = self.name == "localhost" || self.name.parse::<IpAddr>().is_ok();
        if is_address { self.at(port) } else { format!("0.0.0.0:{port}") }
    }
}

/// A machine, with its checked configuration and the text of that.
struct PreparedNode {
    host: Host,
    config: ValidNodeConfig,
    text: String,
}

pub(super) fn run(arguments: &Prepare) -> Result<CommandOutcome> {
    keep_files_private();
    let cluster_id = format!("{:032x}", rand::random::<u128>());
    let nodes = configure(arguments, &cluster_id).map_err(Usage::of)?;
    let dir = &arguments.dir;
    if fs::read_dir(dir).is_ok_and(|mut entries| entries.next().is_some()) {
        let problem = format_args!("{} is not empty, and nothing is overwritten: name another folder", dir.display());
        return Err(Usage::of(problem).into());
    }
    let steps = steps(arguments, &nodes);
    write(dir, &cluster_id, &nodes, &steps).with_context(|| format!("the files in {} are not whole", dir.display()))?;
    print!("{steps}");
    Ok(SUCCESS)
}

/// Chooses the settings of all nodes.
fn configure(arguments: &Prepare, cluster_id: &str) -> Result<Vec<PreparedNode>, String> {
    let listed = arguments.hosts.iter().filter(|text| !text.trim().is_empty());
    let hosts: Vec<Host> = listed.map(|text| Host::read(text, arguments.cores)).collect::<Result<_, _>>()?;
    if let Some(twice) = hosts.iter().find(|host| hosts.iter().filter(|other| other.name == host.name).count() > 1) {
        let remedy = "`ringraft cluster start` runs several nodes on one machine";
        return Err(format!("{} is named twice, but a machine gets one node; {remedy}", twice.name));
    }
    if let Some(local) = hosts.iter().find(|host| host.is_loopback()).filter(|_| !hosts.iter().all(Host::is_loopback)) {
        return Err(format!(
            "the other machines cannot reach {}: name that machine by its address in the network",
            local.name
        ));
    }
    let cores = hosts.iter().map(|host| host.cores).min().ok_or("no machine is named")?;
    let shards = arguments.shards.unwrap_or_else(|| shards_for(cores.into()));
    if shards > cores {
        return Err(format!("--shards {shards} is more than the {cores} core(s) of the smallest machine"));
    }
    let peers: Vec<String> =
        hosts.iter().zip(1..).map(|(host, id)| format!("{id}={}", host.at(arguments.port))).collect();
    // Every shard of every node can then lead a group.
    let groups = u32::from(shards) * NodeConfig::default().groups.max(hosts.len() as u32);
    let node = |(host, id): (Host, u64)| {
        let folder = arguments.config_dir.trim_end_matches('/');
        let mut chosen = vec![
            format!("--groups={groups}"),
            format!("--data-dir={}", arguments.data_dir),
            format!("--http-address={}", host.listens_at(arguments.http_port)),
            String::from("--repair=auto"),
        ];
        let listen = Some(host.listens_at(arguments.port)).filter(|listen| *listen != host.at(arguments.port));
        chosen.extend(listen.map(|listen| format!("--listen={listen}")));
        chosen.extend(pinned(host.cores, shards).map(|cpus| format!("--cpus={cpus}")));
        let mut fixed = vec![
            format!("--id={id}"),
            format!("--cluster-id={cluster_id}"),
            format!("--peers={}", peers.join(",")),
            format!("--shards={shards}"),
        ];
        if arguments.open {
            fixed.extend(["--tls=off", "--open-network=on"].map(String::from));
        } else {
            fixed.extend([
                String::from("--tls=require"),
                format!("--tls-certificate={folder}/node-{id}.pem"),
                format!("--tls-key={folder}/node-{id}.key"),
                format!("--tls-authorities={folder}/authority.pem"),
            ]);
        }
        let (config, text) = settings(&[&chosen[..], &arguments.node_arguments, &fixed].concat())?;
        let name = |flag: &str| flag.split('=').next().map(str::to_owned);
        match arguments.node_arguments.iter().find(|given| fixed.iter().any(|flag| name(flag) == name(given))) {
            Some(given) => Err(format!("{given} cannot stand behind `--`: this command chooses it; see --help")),
            None => host.check(&config).map(|()| PreparedNode { host, config, text }),
        }
    };
    hosts.into_iter().zip(1..).map(node).collect()
}

/// The configuration that flags of `ringraft node` give, and its file. A later flag wins, and the environment of this
/// machine is not asked.
fn settings(flags: &[String]) -> Result<(ValidNodeConfig, String), String> {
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
    resolved.warnings.iter().for_each(|warning| eprintln!("ringraft: warning: node {}: {warning}", resolved.config.id));
    let file = complete_file(&resolved).map_err(|error| text(&error))?;
    Ok((resolved.validate().map_err(|error| text(&error))?, file))
}

fn write(dir: &Path, cluster_id: &str, nodes: &[PreparedNode], steps: &str) -> Result<()> {
    let operator = dir.join("operator");
    fs::create_dir_all(&operator).with_context(|| format!("cannot make {}", operator.display()))?;
    let is_secured = nodes[0].config.tls == Mode::Require;
    let signer = is_secured.then(|| Authority::create(&operator, cluster_id)).transpose()?;
    for PreparedNode { host, config, text } in nodes {
        let name = format!("node-{}", config.id);
        let folder = dir.join(&name);
        fs::create_dir(&folder).with_context(|| format!("cannot make {}", folder.display()))?;
        authority::write(&folder.join("node.toml"), text, false)?;
        let Some(signer) = &signer else { continue };
        signer.node(config.id, std::slice::from_ref(&host.name), NODE_DAYS)?;
        for file in [format!("{name}.pem"), format!("{name}.key"), String::from("authority.pem")] {
            authority::write(&folder.join(&file), &fs::read_to_string(operator.join(&file))?, false)?;
        }
    }
    signer.map(|signer| signer.user(ADMIN, USER_DAYS)).transpose()?;
    authority::write(&operator.join("steps.txt"), steps, false)
}

#[cfg(test)]
mod tests {
    use super::*;

    const ID: &str = "000102030405060708090a0b0c0d0e0f";

    fn arguments(line: &str) -> Prepare {
        let command = Prepare::augment_args(clap::Command::new("prepare")).no_binary_name(true);
        Prepare::from_arg_matches(&command.try_get_matches_from(format!("--dir d {line}").split(' ')).unwrap()).unwrap()
    }

    #[test]
    fn the_smallest_machine_decides_the_shards_and_each_has_its_own_cores() {
        let given = arguments("--cores 32 10.0.0.1,FD00:0::2 DB3.example.=8 -- --log-level debug --groups 9");
        let nodes = configure(&given, ID).unwrap();
        let of = |place: usize| &nodes[place].config;
        assert!(nodes.iter().all(|node| node.config.cluster_digest() == of(0).cluster_digest()));
        assert_eq!((of(0).shards, of(0).groups, of(0).tls), (7, 9, Mode::Require));
        assert_eq!([of(0).cpu(0), of(0).cpu(6), of(2).cpu(0)], [Some(25), Some(31), Some(1)]);
        assert_eq!(
            [0, 1, 2].map(|place| of(place).listen_address(6)),
            ["10.0.0.1:7106", "[fd00::2]:7106", "0.0.0.0:7106"]
        );
        assert_eq!(of(2).services().http, "db3.example:8080");
        let steps = steps(&given, &nodes);
        assert!(
            steps.contains("TCP 7100-7106") && steps.contains("8080") && steps.contains("'[fd00::2]:ringraft-node'"),
            "{steps}"
        );
    }

    #[test]
    fn what_cannot_become_a_cluster_is_refused_with_its_cause() {
        for (line, cause) in [
            ("a b c", "nproc"),
            ("a=0", "nproc"),
            ("a:7100=4", "--port"),
            ("0.0.0.0=4", "names no machine"),
            ("a;reboot=4", "names no machine"),
            (",", "no machine is named"),
            ("a=4 b=4 A=4", "named twice"),
            ("--shards 5 a=8 b=4", "smallest machine"),
            ("--port 8078 a=8", "used by a shard"),
            ("--port 65535 a=8", "leaves no room"),
            ("localhost=4 b=4", "cannot reach localhost"),
            ("a=4 -- --wal-dir wal", "must begin with /"),
            ("a=2 -- --cpus 1,2", "cores 0 to 1"),
            ("10.0.0.1=2 10.0.0.2=2 -- --http-address 10.0.0.1:80", "also to 10.0.0.2"),
            ("a=4 -- --id 3", "this command chooses it"),
            ("a=4 -- --no-such-flag", "--no-such-flag"),
        ] {
            let problem = configure(&arguments(line), ID).err().unwrap_or_default();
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
            let Ok(nodes) = configure(&Prepare { hosts: vec![text.clone()], ..arguments("--cores 4 a") }, ID) else {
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
