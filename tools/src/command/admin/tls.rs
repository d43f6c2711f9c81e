//! `ringraft tls`: issues certificates from a cluster's own authority, and shows the cluster's TLS status.

use std::io::{self, IsTerminal};
use std::path::PathBuf;
use std::time::{SystemTime, UNIX_EPOCH};

use anyhow::Result;
use clap::{Args, Subcommand};
use comfy_table::Table;
use ringraft_engine::cluster_health::ClusterReport;
use ringraft_tools::authority::{Authority, NODE_DAYS, USER_DAYS};
use ringraft_tools::protection::{self, NodeProtection, Recommendation};
use ringraft_tools::status;
use serde_json::json;

use super::status::roster::Roster;
use super::status::troubles::silent_nodes;
use crate::command::shared::client::ClusterArgs;
use crate::command::shared::outcome::{CommandOutcome, SUCCESS};
use crate::command::shared::permissions::keep_files_private;
use crate::command::shared::table;

const EXAMPLES: &str = "\
Examples:
  ringraft tls authority --dir ./tls --cluster-id 000102030405060708090a0b0c0d0e0f
  ringraft tls node --dir ./tls --id 1 --host db1.example --host 10.0.0.1
  ringraft tls user --dir ./tls ada
  ringraft tls status --credentials ./tls/ada.json --endpoints 10.0.0.1:7100

Keep authority.key away from the machines of the cluster: whoever has it can make certificates.";

const AUTHORITY_EXAMPLES: &str = "\
Examples:
  ringraft tls authority --dir ./tls --cluster-id 000102030405060708090a0b0c0d0e0f";

const NODE_EXAMPLES: &str = "\
Examples:
  ringraft tls node --dir ./tls --id 1
  ringraft tls node --dir ./tls --id 1 --host db1.example --host 10.0.0.1   for HTTP clients
  ringraft tls node --dir ./tls --id 1 --renew                              a new one before the old one ends

Copy node-1.pem, node-1.key and authority.pem to the machine of node 1, and name them in its settings tls_certificate, \
tls_key and tls_authorities.";

const USER_EXAMPLES: &str = "\
Examples:
  ringraft tls user --dir ./tls ada
  ringraft access user ada --role admin --credentials ./tls/admin.json --endpoints 10.0.0.1:7100
  ringraft put --credentials ./tls/ada.json --endpoints 10.0.0.1:7100 greeting hello";

const RENEW_EXAMPLES: &str = "\
Examples:
  ringraft tls renew --dir ./prod/operator

Then bring the files to the nodes and reload them, as the playbook deploy.yml does, and give the users theirs. The old \
certificates work until they end.";

const STATUS_EXAMPLES: &str = "\
Examples:
  ringraft tls status --dir ./cluster
  ringraft tls status --credentials ./tls/ada.json --endpoints 10.0.0.1:7100 --json | jq -r .next_step

Exit code 1: a node does not reply.";

/// Makes certificates for the nodes and users of a cluster, and shows how well a cluster is protected.
#[derive(Debug, Subcommand)]
#[command(after_help = EXAMPLES)]
pub(crate) enum TlsCommand {
    Authority(Create),
    Node(NodeCertificate),
    User(User),
    Renew(Renew),
    Status(Status),
}

impl TlsCommand {
    /// Whether the subcommand changes anything.
    pub(crate) fn makes_a_change(&self) -> bool {
        !matches!(self, Self::Status(_))
    }
}

/// Shows for each node which connections use TLS and when its certificate ends, and what to do next.
#[derive(Debug, Args)]
#[command(after_help = STATUS_EXAMPLES)]
pub(crate) struct Status {
    #[command(flatten)]
    target: ClusterArgs,
}

/// Makes the certificate authority (CA) of a cluster, which signs the certificates of its nodes and users.
#[derive(Debug, Args)]
#[command(after_help = AUTHORITY_EXAMPLES)]
pub(crate) struct Create {
    /// Directory of the CA and of what it signs.
    #[arg(long, value_name = "DIR")]
    dir: PathBuf,
    /// Id of the cluster, as in the configuration of its nodes.
    #[arg(long, value_name = "ID")]
    cluster_id: String,
}

/// Makes the certificate of a node.
#[derive(Debug, Args)]
#[command(after_help = NODE_EXAMPLES)]
pub(crate) struct NodeCertificate {
    /// Directory of the CA.
    #[arg(long, value_name = "DIR")]
    dir: PathBuf,
    /// Id of the node.
    #[arg(long, value_parser = clap::value_parser!(u64).range(1..))]
    id: u64,
    /// Name or address by which HTTP and gRPC clients reach the node. Can be repeated. With --renew and
    /// without --host, the names of the old certificate are kept.
    #[arg(long, value_name = "NAME")]
    host: Vec<String>,
    /// How many days it is valid.
    #[arg(long, default_value_t = NODE_DAYS, value_parser = clap::value_parser!(u32).range(1..=3_650))]
    days: u32,
    /// Replaces the certificate and the key that are there.
    #[arg(long)]
    renew: bool,
}

/// Makes the certificate of a user, and the file for --credentials.
#[derive(Debug, Args)]
#[command(after_help = USER_EXAMPLES)]
pub(crate) struct User {
    /// Directory of the CA.
    #[arg(long, value_name = "DIR")]
    dir: PathBuf,
    /// Name of the user: lower-case letters, digits and dashes.
    name: String,
    /// How many days it is valid.
    #[arg(long, default_value_t = USER_DAYS, value_parser = clap::value_parser!(u32).range(1..=3_650))]
    days: u32,
    /// Replaces the certificate and the key that are there.
    #[arg(long)]
    renew: bool,
}

/// Renews the certificates of all nodes and users that a CA has in its directory.
#[derive(Debug, Args)]
#[command(after_help = RENEW_EXAMPLES)]
pub(crate) struct Renew {
    /// Directory of the CA.
    #[arg(long, value_name = "DIR")]
    dir: PathBuf,
    /// How many days they are valid [default: 730 for a node, 365 for a user].
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..=3_650))]
    days: Option<u32>,
}

/// What the operator of this cluster should do next.
pub(super) fn next_step(status: &ClusterReport) -> Option<Recommendation> {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    protection::next_step(&protection::nodes(status), status.unreachable.is_empty(), now)
}

fn show(arguments: &Status) -> Result<CommandOutcome> {
    let status = status::cluster(&arguments.target.all_addresses()?);
    let nodes = protection::nodes(&status);
    let unknown = || String::from("no node shows its state, so nothing is known: see the errors");
    let next_step = if nodes.is_empty() { Some(unknown()) } else { next_step(&status).map(|step| step.text) };
    if arguments.target.json {
        let report = json!({ "nodes": nodes, "next_step": next_step, "unreachable": status.unreachable });
        println!("{}", serde_json::to_string_pretty(&report)?);
    } else {
        println!("{}", table(&nodes));
        if io::stdout().is_terminal() && !status.unreachable.is_empty() {
            for line in silent_nodes(&status, &Roster::of(&arguments.target)?) {
                println!("{line}");
            }
        } else {
            for silent in &status.unreachable {
                println!("{}: {}", silent.address, silent.error);
            }
        }
        println!("next: {}", next_step.as_deref().unwrap_or("nothing; the cluster is secured"));
    }
    Ok(CommandOutcome::of(status.unreachable.is_empty()))
}

fn table(nodes: &[NodeProtection]) -> Table {
    let mut table = table::headed(["node", "tls", "open without TLS", "since start", "certificate ends", "users"]);
    for node in nodes {
        let ends =
            if node.certificate_ends_s == 0 { "-".to_owned() } else { protection::date(node.certificate_ends_s) };
        let users = if node.access_enforced { "by their roles" } else { "may do everything" };
        let numbers = [node.plain_connections, node.plain_connections_ever].map(|number| number.to_string());
        let [open, ever] = numbers;
        table.add_row([node.node.to_string(), node.tls.clone(), open, ever, ends, users.to_owned()]);
    }
    table
}

pub(crate) fn run(arguments: &TlsCommand) -> Result<CommandOutcome> {
    keep_files_private();
    let made = match arguments {
        TlsCommand::Status(arguments) => return show(arguments),
        TlsCommand::Renew(Renew { dir, days }) => {
            Authority::open(dir)?.renew_all(*days, |path| println!("{}", path.display()))?;
            eprintln!("next: run deploy.yml, or copy the files to the nodes and reload them");
            return Ok(SUCCESS);
        }
        TlsCommand::Authority(Create { dir, cluster_id }) => {
            Authority::create(dir, cluster_id)?;
            dir.join("authority.pem")
        }
        TlsCommand::Node(NodeCertificate { dir, id, host, days, renew }) => {
            Authority::open(dir)?.renewing(*renew).node(*id, host, *days)?
        }
        TlsCommand::User(User { dir, name, days, renew }) => {
            let credentials = Authority::open(dir)?.renewing(*renew).user(name, *days)?;
            if !renew {
                eprintln!("next: as an administrator, give the user a role: ringraft access user {name} --role ROLE");
            }
            credentials
        }
    };
    println!("{}", made.display());
    Ok(SUCCESS)
}
