//! `ringraft access`: manages the users of a secured cluster and their permissions.
//!
//! Invariants: exit code 0 means that the cluster has stored the change, and that every node which answers enforces it.
//! A change is applied to the newest access document, and retried if a concurrent change wins.

mod token;

use std::collections::BTreeSet;
use std::thread;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use anyhow::{Result, bail, ensure};
use clap::{Args, Subcommand, ValueEnum};
use ringraft_access::{AccessRole, ClusterRight, Document, KeyRight, User, UserLimits};
use ringraft_client::ConnectionError;
use ringraft_net::status_report::StatusRefusal;
use ringraft_net::wire::{AdminRefusal, AdminReply, AdminRequest, RefusalCode};
use ringraft_tools::admin::{self, MayBeMade};
use ringraft_tools::protection::date;
use ringraft_tools::status;
use serde_json::json;

use self::token::SetToken;
use super::change::refused;
use crate::command::shared::client::ClusterArgs;
use crate::command::shared::outcome::{CommandOutcome, OUTCOME_UNKNOWN, SUCCESS, Usage};
use crate::command::shared::table;

const EXAMPLES: &str = "\
Examples:
  ringraft access role shop --read prices/ --read shop/ --write shop/ --dir ./cluster
  ringraft access user shop --role shop --dir ./cluster
  ringraft access show --dir ./cluster

A user is known by his certificate, which `ringraft tls user --dir ./tls shop` makes, or by a token, which `ringraft access token` \
makes. The role admin exists in every cluster \
and allows everything. A node's configuration file is a file for --credentials too; its certificate may do everything.";

const SHOW_EXAMPLES: &str = "\
Examples:
  ringraft access show --dir ./cluster
  ringraft access show --endpoints 10.0.0.1:7100 --credentials ada.json --json | jq .users";

const ROLE_EXAMPLES: &str = "\
Examples:
  ringraft access role shop --read prices/ --read shop/ --write shop/ --dir ./cluster
  ringraft access role reader --read '' --dir ./cluster                 every key
  ringraft access role watcher --cluster status --dir ./cluster         for Prometheus
  ringraft access role shop --remove --dir ./cluster";

const USER_EXAMPLES: &str = "\
Examples:
  ringraft access user ada --role admin --dir ./cluster
  ringraft access user shop --role shop --operations-per-second 1000 --dir ./cluster
  ringraft access user shop --role shop --certificate shop.example.com --dir ./cluster
  ringraft access user shop --remove --dir ./cluster
  ringraft access user shop --forget --dir ./cluster                    once its certificates have ended";

const ON_EXAMPLES: &str = "\
Examples:
  ringraft access on --dir ./cluster
  ringraft access on --endpoints 10.0.0.1:7100 --credentials ada.json

Exit code 1: a node does not reply or has not set tls = require, or you could not change the users afterwards.";

const OFF_EXAMPLES: &str = "\
Examples:
  ringraft access off --dir ./cluster
  ringraft access off --endpoints 10.0.0.1:7100 --credentials /etc/ringraft/node.toml";

/// The arguments of `access user` that describe a user who stays.
const OF_A_PRESENT_USER: [&str; 5] =
    ["role", "certificate", "operations_per_second", "bytes_per_second", "connections"];

/// The interval for polling whether a change is in force.
const PAUSE: Duration = Duration::from_millis(100);
/// How long to wait for a node that does not answer.
const SILENT_TIMEOUT: Duration = Duration::from_secs(2);

/// Shows and changes the users of a secured cluster, and what they may do.
#[derive(Debug, Subcommand)]
#[command(after_help = EXAMPLES)]
pub(crate) enum Access {
    Show(ShowAccess),
    Role(SetRole),
    User(SetUser),
    Token(SetToken),
    On(On),
    Off(Off),
}

/// Shows the users and their roles.
#[derive(Debug, Args)]
#[command(after_help = SHOW_EXAMPLES)]
pub(crate) struct ShowAccess {
    #[command(flatten)]
    target: ClusterArgs,
}

/// Creates a role, or replaces what it allows.
#[derive(Debug, Args)]
#[command(after_help = ROLE_EXAMPLES)]
pub(crate) struct SetRole {
    /// Name of the role.
    name: String,
    /// Allow to read and list the keys that begin with PREFIX. Can be repeated.
    #[arg(long, value_name = "PREFIX")]
    read: Vec<String>,
    /// Allow to set and delete the keys that begin with PREFIX. Can be repeated.
    #[arg(long, value_name = "PREFIX")]
    write: Vec<String>,
    /// Allow to watch the keys that begin with PREFIX. Can be repeated.
    #[arg(long, value_name = "PREFIX")]
    watch: Vec<String>,
    /// What the role allows with the cluster itself.
    #[arg(long, value_name = "PERMISSION", value_delimiter = ',')]
    cluster: Vec<Right>,
    /// Remove the role.
    #[arg(long, conflicts_with_all = ["read", "write", "watch", "cluster"])]
    remove: bool,
    #[command(flatten)]
    target: ClusterArgs,
}

/// What a role may allow with the cluster.
#[derive(Clone, Copy, Debug, ValueEnum)]
enum Right {
    /// See the state of nodes and groups, and the metrics.
    Status,
    /// Move leaderships, take snapshots, reload configurations.
    Operate,
    /// Add, remove and replace nodes.
    Nodes,
    /// See and change the users.
    Access,
    /// Make backups, and read all keys.
    Backup,
}

impl From<Right> for ClusterRight {
    fn from(right: Right) -> Self {
        match right {
            Right::Status => Self::Status,
            Right::Operate => Self::Operate,
            Right::Nodes => Self::Nodes,
            Right::Access => Self::Access,
            Right::Backup => Self::Backup,
        }
    }
}

/// Creates a user, or replaces the roles, other certificates and limits of one.
#[derive(Debug, Args)]
#[command(after_help = USER_EXAMPLES)]
pub(crate) struct SetUser {
    /// Name of the user, as in `ringraft tls user`.
    name: String,
    /// A role of the user. Can be repeated.
    #[arg(long, value_delimiter = ',', required_unless_present_any = ["remove", "forget"])]
    role: Vec<String>,
    /// DNS name in a certificate of the user that another tool has made. Can be repeated.
    #[arg(long, value_name = "NAME")]
    certificate: Vec<String>,
    /// Limit on the operations of the user in a second, for each shard and for HTTP and gRPC of each node.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    operations_per_second: Option<u32>,
    /// Limit on the bytes that the user writes and reads in a second, likewise.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    bytes_per_second: Option<u64>,
    /// Limit on the connections of the user to each shard.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    connections: Option<u32>,
    /// Remove the user, and close the connections of this user. Its certificates are refused, also while permissions
    /// are off.
    #[arg(long, conflicts_with_all = OF_A_PRESENT_USER)]
    remove: bool,
    /// Drop the record of a removed user. While permissions are off, its certificates may then do everything again.
    #[arg(long, conflicts_with = "remove", conflicts_with_all = OF_A_PRESENT_USER)]
    forget: bool,
    #[command(flatten)]
    target: ClusterArgs,
}

/// From now on, users may do only what their roles allow.
#[derive(Debug, Args)]
#[command(after_help = ON_EXAMPLES)]
pub(crate) struct On {
    #[command(flatten)]
    target: ClusterArgs,
}

/// From now on, everybody with a certificate of the cluster may do everything. Tokens keep their roles, and removed
/// users stay refused.
#[derive(Debug, Args)]
#[command(after_help = OFF_EXAMPLES)]
pub(crate) struct Off {
    #[command(flatten)]
    target: ClusterArgs,
}

impl Access {
    /// Whether the subcommand changes anything.
    pub(crate) fn makes_a_change(&self) -> bool {
        !matches!(self, Self::Show(_))
    }
}

pub(crate) fn run(arguments: &Access) -> Result<CommandOutcome> {
    match arguments {
        Access::Show(ShowAccess { target }) => show(target),
        Access::Role(role) => role.run(),
        Access::User(user) => user.run(),
        Access::Token(token) => token.run(),
        Access::On(On { target }) => {
            check_certificates(target)?;
            change(target, |document, _| {
                document.enforced = true;
                Ok(())
            })
        }
        Access::Off(Off { target }) => change(target, |document, _| {
            document.enforced = false;
            Ok(())
        }),
    }
}

/// Checks that all nodes require certificates: otherwise users cannot be identified.
fn check_certificates(target: &ClusterArgs) -> Result<()> {
    let status = status::cluster(&target.all_addresses()?);
    if let Some(silent) = status.unreachable.first() {
        bail!("{} does not report whether it requires certificates: {}", silent.address, silent.error);
    }
    let open = status.nodes_where(|shard| shard.tls != "require");
    ensure!(
        open.is_empty(),
        "connections without a certificate are still possible: set tls = require on the nodes {open:?}, step by \
         step as in tools/docs/security.md, Secure a running cluster"
    );
    Ok(())
}

impl SetRole {
    fn run(&self) -> Result<CommandOutcome> {
        let permissions =
            [(&self.read, KeyRight::Read), (&self.write, KeyRight::Write), (&self.watch, KeyRight::Watch)];
        let mut role = AccessRole::default();
        for (prefixes, right) in permissions {
            prefixes.iter().for_each(|prefix| _ = role.keys.entry(prefix.clone()).or_default().insert(right));
        }
        role.cluster = self.cluster.iter().map(|right| ClusterRight::from(*right)).collect();
        if role == AccessRole::default() && !self.remove {
            return Err(Usage::of(
                "the role would allow nothing: give --read, --write, --watch or --cluster, or --remove",
            )
            .into());
        }
        change(&self.target, |document, is_first| {
            if !self.remove {
                document.roles.insert(self.name.clone(), role.clone());
                return Ok(());
            }
            let was_there = document.roles.remove(&self.name).is_some();
            ensure!(was_there || !is_first, "there is no role {}", self.name);
            let mut users = document.users.iter().filter(|(_, user)| user.roles.contains(&self.name));
            match users.next() {
                Some((user, _)) => bail!("user {user} has the role {}: give the user other roles first", self.name),
                None => Ok(()),
            }
        })
    }
}

impl SetUser {
    fn run(&self) -> Result<CommandOutcome> {
        change(&self.target, |document, is_first| {
            if self.remove {
                self.remove_from(document, is_first)
            } else if self.forget {
                self.forget_in(document, is_first)
            } else {
                self.set_in(document);
                Ok(())
            }
        })
    }

    fn remove_from(&self, document: &mut Document, is_first: bool) -> Result<()> {
        let name = &self.name;

        // An unknown name is more often a typing mistake than a certificate that never had a user.
        let is_admitted = !document.enforced && !document.users.contains_key(name);
        let remedy = if is_admitted { ": to refuse a certificate of that name, create the user first" } else { "" };

        match document.user_mut(name) {
            Some(user) => user.remove(),
            None => ensure!(!is_first, "there is no user {name}{remedy}"),
        }
        Ok(())
    }

    fn forget_in(&self, document: &mut Document, is_first: bool) -> Result<()> {
        let name = &self.name;
        match document.users.remove(name) {
            Some(user) => ensure!(user.is_removed(), "user {name} is not removed: give --remove first"),
            None => ensure!(!is_first, "there is no removed user {name}"),
        }
        Ok(())
    }

    fn set_in(&self, document: &mut Document) {
        // A name belongs to one user only, so a removed one gives it up.
        let certificates: BTreeSet<String> = self.certificate.iter().map(|name| name.to_ascii_lowercase()).collect();
        for removed in document.users.values_mut().filter(|user| user.is_removed()) {
            removed.certificates.retain(|name| !certificates.contains(name));
        }

        let limits = UserLimits {
            operations: self.operations_per_second,
            bytes: self.bytes_per_second,
            connections: self.connections,
        };
        let user = document.users.entry(self.name.clone()).or_default();
        let tokens = std::mem::take(&mut user.tokens);
        *user = User { roles: self.role.iter().cloned().collect(), certificates, tokens, limits };
    }
}

fn ask(target: &ClusterArgs, request: &AdminRequest, deadline: Instant) -> Result<AdminReply> {
    let reply = admin::ask_leader(target.topology()?, 0, request, deadline)?;
    reply.ok_or_else(|| {
        MayBeMade(String::from("the connection broke before the answer: look at `ringraft access show`")).into()
    })
}

/// Edits the cluster's access document. The flag passed to `edit` is true on the first attempt. On a retry, the
/// previous attempt may already have taken effect.
fn change(target: &ClusterArgs, edit: impl Fn(&mut Document, bool) -> Result<()>) -> Result<CommandOutcome> {
    let (deadline, mut is_first, mut may_be_made) = (Instant::now() + target.timeout(), true, false);
    let mut refusal = None::<String>;
    let epoch = loop {
        let seen = ask(target, &AdminRequest::Access, deadline);
        let before = match seen.map_err(|error| admin::given_up(error, refusal.as_deref(), may_be_made))? {
            AdminReply::Access { text } => Document::decode(text.as_bytes())?,
            other => return Ok(refused(&other, target.json)),
        };
        let mut next = before.clone();
        edit(&mut next, std::mem::take(&mut is_first))?;
        if next == before {
            break before.epoch;
        }
        next.epoch += 1;
        next.check()?;
        match ask(target, &AdminRequest::SetAccess { text: next.encode() }, deadline)? {
            AdminReply::Access { .. } => break next.epoch,
            AdminReply::Refused { code, message } if code.is_retryable() && Instant::now() < deadline => {
                refusal = Some(message);
                may_be_made |= code == AdminRefusal::TimedOut;
                thread::sleep(PAUSE);
            }
            other => return Ok(refused(&other, target.json)),
        }
    };

    let Unconfirmed { lagging, silent } = wait_for(target, epoch, deadline);
    if target.json {
        println!("{}", json!({ "epoch": epoch, "behind": silent.iter().chain(&lagging).collect::<Vec<_>>() }));
    } else if lagging.is_empty() && silent.is_empty() {
        println!("done");
    } else if lagging.is_empty() {
        println!("done; not known whether it is in effect at {}", silent.join(", "));
    }

    // A dead node must not keep a script from changing the users. But one that answers still admits the old ones, or
    // would after a crash.
    if !lagging.is_empty() {
        let nodes = lagging.join(", ");
        eprintln!(
            "the change is stored, but not yet in effect at {nodes}, or not on the disk there: `ringraft status` or the \
             node's log says why. It is in effect once `ringraft status --json` shows an access_epoch of {epoch} or more \
             for every shard"
        );
        return Ok(OUTCOME_UNKNOWN);
    }
    Ok(SUCCESS)
}

/// Those who have not confirmed a change.
struct Unconfirmed {
    /// The nodes that enforce an older document, or have not stored this one.
    lagging: Vec<String>,
    /// The addresses that do not answer.
    silent: Vec<String>,
}

/// Waits until every shard enforces a change, and its node has stored it.
fn wait_for(target: &ClusterArgs, epoch: u64, deadline: Instant) -> Unconfirmed {
    let Ok(addresses) = target.all_addresses() else {
        return Unconfirmed { lagging: Vec::new(), silent: target.endpoints().unwrap_or_default() };
    };

    let started = Instant::now();
    loop {
        let found = unconfirmed(&addresses, epoch);
        let may_yet_answer = !found.silent.is_empty() && started.elapsed() < SILENT_TIMEOUT;
        if found.lagging.is_empty() && !may_yet_answer || Instant::now() >= deadline {
            return found;
        }
        thread::sleep(PAUSE);
    }
}

/// Asks every shard once.
fn unconfirmed(addresses: &[String], epoch: u64) -> Unconfirmed {
    let answers = status::shards(addresses);

    // If the new document lets this user see the status, a shard that refuses the user goes by another one.
    let may_see_status = answers.iter().flatten().any(|shard| shard.access_epoch >= epoch);

    let (mut lagging, mut silent) = (BTreeSet::new(), Vec::new());
    for (address, answer) in addresses.iter().zip(answers) {
        match answer {
            Ok(shard) if shard.access_epoch >= epoch => {}
            Ok(shard) => _ = lagging.insert(format!("node {}", shard.node)),
            Err(error) if may_see_status && refuses_user(&error) => _ = lagging.insert(address.clone()),
            Err(_) => silent.push(address.clone()),
        }
    }
    Unconfirmed { lagging: lagging.into_iter().collect(), silent }
}

fn refuses_user(error: &anyhow::Error) -> bool {
    match error.downcast_ref() {
        Some(ConnectionError::Refused(refused)) => refused.code == RefusalCode::Credentials,
        _ => error.is::<StatusRefusal>(),
    }
}

fn show(target: &ClusterArgs) -> Result<CommandOutcome> {
    let mut document = match ask(target, &AdminRequest::Access, Instant::now() + target.timeout())? {
        AdminReply::Access { text } => Document::decode(text.as_bytes())?,
        other => return Ok(refused(&other, target.json)),
    };

    // To a reader or a script, a removed user is no user.
    let removed: BTreeSet<String> =
        document.users.iter().filter(|(_, user)| user.is_removed()).map(|(name, _)| name.clone()).collect();
    document.users.retain(|_, user| !user.is_removed());

    if target.json {
        let mut shown = serde_json::to_value(&document)?;
        if !removed.is_empty() {
            shown["removed"] = json!(removed);
        }
        println!("{}", serde_json::to_string_pretty(&shown)?);
        return Ok(SUCCESS);
    }

    let joined = |names: &BTreeSet<String>| names.iter().cloned().collect::<Vec<_>>().join(" ");
    let limits = |limits: &UserLimits| {
        let operations = limits.operations.map(|count| format!("{count} operations/s"));
        let bytes = limits.bytes.map(|count| format!("{count} bytes/s"));
        let connections = limits.connections.map(|count| format!("{count} connections"));
        operations.into_iter().chain(bytes).chain(connections).collect::<Vec<_>>().join(", ")
    };
    let tokens = |user: &User| {
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs();
        let tokens = user.tokens.iter().map(|(name, token)| {
            let ends = if token.ends < now { "ended" } else { "ends" };
            format!("{name} ({ends} on {})", date(token.ends))
        });
        tokens.collect::<Vec<_>>().join(", ")
    };
    let users = document.users.iter().map(|(name, user)| {
        [name.clone(), joined(&user.roles), joined(&user.certificates), tokens(user), limits(&user.limits)]
    });
    println!("{}", table::headed(["user", "roles", "other certificates", "tokens", "limits"]).add_rows(users));
    let roles = document.roles.iter().map(|(name, role)| {
        let keys = role.keys.iter().map(|(prefix, permissions)| {
            let permissions: Vec<&str> = permissions.iter().map(|right| right.name()).collect();
            format!("{prefix:?}: {}", permissions.join(" "))
        });
        let cluster = role.cluster.iter().map(|right| String::from(right.name()));
        [name.clone(), keys.collect::<Vec<_>>().join(", "), cluster.collect::<Vec<_>>().join(" ")]
    });
    println!("{}", table::headed(["role", "keys", "cluster"]).add_rows(roles));
    if !removed.is_empty() {
        println!("removed, and refused: {}", joined(&removed));
    }
    println!(
        "{}",
        if document.enforced {
            "on: users may do only what their roles allow"
        } else {
            "off: everybody with a certificate of the cluster may do everything (`ringraft access on` changes that)"
        }
    );
    Ok(SUCCESS)
}
