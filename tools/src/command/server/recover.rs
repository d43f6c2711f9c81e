//! `ringraft recover`: builds a backup from the disks of stopped nodes, when a majority of the nodes is lost for good
//! or a cluster moves to more groups.
//!
//! Invariants: this file decides only whether a node that should be off still answers. A backup gets its final name only when all of
//! it can be read back.

use std::collections::BTreeSet;
use std::net::{TcpStream, ToSocketAddrs};
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use std::{fs, io};

use anyhow::{Context, Result, anyhow, bail, ensure};
use clap::{Args, Subcommand};
use ringraft_engine::recover::{DirectoryReport, RecoveryPlan, Survivor, plan_all_stopped};
use ringraft_net::excerpt::shell_word;
use ringraft_net::text;

use crate::command::admin::backup::{BackupOutput, print_summary};
use crate::command::shared::outcome::{CommandOutcome, SUCCESS, Usage};
use crate::command::shared::permissions::keep_files_private;

const EXAMPLES: &str = "\
Examples:
  ringraft recover inspect /var/lib/ringraft/data --to node-1.report
  ringraft recover plan node-1.report node-3.report --lost 2,4,5 --to recovery.plan
  ringraft recover backup /var/lib/ringraft/data --plan recovery.plan --to node-1.backup
  ringraft restore node-1.backup node-3.backup --config /etc/ringraft/node.toml

Here a cluster of five nodes has lost nodes 2, 4 and 5. First try to start one of them: as soon as a majority runs, nothing is lost. tools/docs/recovery.md describes each step.

With `plan --all-stopped`, the same commands export a whole cluster with every acknowledged write. See \"Move to more \
groups\" in tools/docs/operate.md.";

const INSPECT_EXAMPLES: &str = "\
Examples:
  ringraft recover inspect /var/lib/ringraft/data --to node-1.report
  ringraft recover inspect /var/lib/ringraft/data --wal-dir /fast/ringraft --to node-1.report

Stop the node first. The command changes nothing. It takes as long as a start of the node, and as much memory.";

const PLAN_EXAMPLES: &str = "\
Examples:
  ringraft recover plan node-1.report node-3.report --lost 2,4,5 --to recovery.plan
  ringraft recover plan node-1.report --lost 2,3,4,5 --without-group 7 --to recovery.plan
  ringraft recover plan node-1.report node-2.report node-3.report --all-stopped --to move.plan

The command changes nothing but the file that it writes.";

const BACKUP_EXAMPLES: &str = "\
Examples:
  ringraft recover backup /var/lib/ringraft/data --plan recovery.plan --to node-1.backup
  ringraft backup verify node-1.backup

The node in this directory never starts again.";

/// How long a node that should be off may take to answer.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(1);
/// The most groups for which the plan prints a line each. With more groups, only the totals are printed.
const LINES_MAX: usize = 32;
/// The size limit for a report or a plan, in bytes. It is several times what a cluster with the most groups needs.
const FILE_BYTES_MAX: usize = 64 << 20;

/// Turns stopped nodes into backups: after a majority is lost for good, or to move to a new cluster.
#[derive(Debug, Subcommand)]
#[command(after_help = EXAMPLES)]
pub(crate) enum Recover {
    Inspect(Inspect),
    Plan(MakePlan),
    Backup(Give),
}

/// The directories of a node.
#[derive(Debug, Args)]
struct Directories {
    /// Data directory of the node.
    data_dir: PathBuf,
    /// Directory of its write-ahead log, if the node had a wal_dir.
    #[arg(long, value_name = "DIR")]
    wal_dir: Option<PathBuf>,
}

/// Writes a report of what the disk of a surviving node holds.
#[derive(Debug, Args)]
#[command(after_help = INSPECT_EXAMPLES)]
pub(crate) struct Inspect {
    #[command(flatten)]
    dirs: Directories,
    /// File to write the report to. The file must not exist.
    #[arg(long, value_name = "FILE")]
    to: PathBuf,
}

/// Decides from the reports which node gives which group.
#[derive(Debug, Args)]
#[command(after_help = PLAN_EXAMPLES)]
pub(crate) struct MakePlan {
    /// The reports of all surviving nodes.
    #[arg(required = true, value_name = "REPORT")]
    reports: Vec<PathBuf>,
    /// Ids of the nodes whose data is lost.
    #[arg(long, value_name = "NODES", value_delimiter = ',', required_unless_present = "all_stopped")]
    lost: Vec<u64>,
    /// No node is lost: all were stopped, to move the data to a new cluster. This needs a report of every member, and
    /// fails unless the backups will have every acknowledged write.
    #[arg(long, conflicts_with_all = ["lost", "without_group"])]
    all_stopped: bool,
    /// Groups that no surviving node has. All their keys are lost.
    #[arg(long, value_name = "GROUPS", value_delimiter = ',')]
    without_group: Vec<u32>,
    /// Do not check whether the lost or stopped nodes still reply: other programs have their addresses now.
    #[arg(long)]
    addresses_reused: bool,
    /// File to write the plan to. The file must not exist.
    #[arg(long, value_name = "FILE")]
    to: PathBuf,
    /// Print the plan as one JSON object instead of lines.
    #[arg(long)]
    json: bool,
}

/// Writes a backup with the groups that a surviving node gives.
#[derive(Debug, Args)]
#[command(after_help = BACKUP_EXAMPLES)]
pub(crate) struct Give {
    #[command(flatten)]
    dirs: Directories,
    /// The plan, from `ringraft recover plan`.
    #[arg(long, value_name = "FILE")]
    plan: PathBuf,
    /// File to write the backup to. The file must not exist.
    #[arg(long, value_name = "FILE")]
    to: PathBuf,
}

pub(crate) fn run(arguments: &Recover) -> Result<CommandOutcome> {
    keep_files_private();
    match arguments {
        Recover::Inspect(arguments) => inspect(arguments),
        Recover::Plan(arguments) => plan(arguments),
        Recover::Backup(arguments) => backup(arguments),
    }
}

fn open(dirs: &Directories) -> Result<Survivor> {
    eprintln!("ringraft: reading {}", dirs.data_dir.display());
    let survivor = Survivor::open(&dirs.data_dir, dirs.wal_dir.as_deref())?;
    for problem in &survivor.report.damage {
        eprintln!("ringraft: damaged, and treated as lost: {problem}");
    }
    Ok(survivor)
}

fn inspect(arguments: &Inspect) -> Result<CommandOutcome> {
    let report = open(&arguments.dirs)?.report;
    write_new(&arguments.to, &report.encode())?;
    let keys: u64 = report.replicas.iter().map(|replica| replica.keys).sum();
    let (node, held, groups) = (report.node, report.replicas.len(), report.groups);
    println!("node {node} holds {held} of {groups} groups, {keys} keys: the report is in {}", arguments.to.display());
    Ok(SUCCESS)
}

fn plan(arguments: &MakePlan) -> Result<CommandOutcome> {
    let reports =
        arguments.reports.iter().map(|path| read(path, DirectoryReport::decode)).collect::<Result<Vec<_>>>()?;
    let plan = if arguments.all_stopped {
        plan_all_stopped(&reports)?
    } else {
        let lost: BTreeSet<u64> = arguments.lost.iter().copied().collect();
        RecoveryPlan::make(&reports, &lost, &arguments.without_group.iter().copied().collect())?
    };
    if !arguments.addresses_reused {
        check_silence(arguments, &reports)?;
    }

    write_new(&arguments.to, &plan.encode())?;
    if arguments.json {
        println!("{}", plan.encode());
    } else {
        print_groups(&plan, &reports);
        print_next_steps(&plan, &arguments.to);
    }
    Ok(SUCCESS)
}

/// Checks that nothing answers at the addresses of the nodes that should be off.
fn check_silence(arguments: &MakePlan, reports: &[DirectoryReport]) -> Result<()> {
    // Every report lists the members, and each try can take a second.
    let mut addresses = BTreeSet::new();
    for member in reports.iter().flat_map(|report| &report.members) {
        if arguments.all_stopped || arguments.lost.contains(&member.node) {
            addresses.extend(member.addresses.iter().map(|address| (member.node, address)));
        }
    }
    let Some((node, address)) = addresses.into_iter().find(|(_, address)| answers(address)) else {
        return Ok(());
    };

    let remedy = if arguments.all_stopped {
        "this node may run again. Stop it, and make a new report of it"
    } else {
        "this node may not be lost. Switch it off, or remove it from --lost"
    };
    bail!(
        "something answers at {address}, the address of node {node}: {remedy}. If another program uses this address \
         now, add --addresses-reused"
    )
}

fn answers(address: &str) -> bool {
    let found = address.to_socket_addrs().into_iter().flatten();
    found.into_iter().any(|address| TcpStream::connect_timeout(&address, ANSWER_TIMEOUT).is_ok())
}

fn print_groups(plan: &RecoveryPlan, reports: &[DirectoryReport]) {
    for (group, source) in plan.groups.iter().enumerate().take_while(|_| plan.groups.len() <= LINES_MAX) {
        let (node, keys, index) = (source.node, source.keys, source.index);
        match (source.is_lost(), source.is_complete) {
            (true, _) => println!("group {group}: lost"),
            (_, true) => println!("group {group}: {keys} keys from node {node}, complete"),
            _ => println!(
                "group {group}: {keys} keys from node {node}, up to entry {index}; later writes may be missing"
            ),
        }
    }

    let all = plan.groups.len();
    if plan.lost.is_empty() {
        println!("{all} groups, all complete: the backups will have every acknowledged write.");
    } else {
        let lost = plan.groups.iter().filter(|source| source.is_lost()).count();
        let complete = plan.groups.iter().filter(|source| source.is_complete).count();
        println!(
            "{all} groups: {complete} complete, {lost} lost, {} that may lack acknowledged writes. These may also hold \
             writes that were reported as failed.",
            all - complete - lost
        );
    }

    for report in reports.iter().filter(|report| !report.damage.is_empty()) {
        println!(
            "node {}: some replicas are damaged, and are treated as lost: {}",
            report.node,
            report.damage.join("; ")
        );
    }
}

fn print_next_steps(plan: &RecoveryPlan, file: &Path) {
    // The data directory stays a placeholder. A report may be of a copy, and the command ends the node that it is given.
    println!("Next, copy the plan to the machine of each of these nodes, and run there (DATA is its data directory):");
    let file = shell_word(&file.to_string_lossy());
    for node in plan.survivors.keys() {
        println!("  ringraft recover backup DATA --plan {file} --to node-{node}.backup");
    }
    println!("Add --wal-dir where `ringraft recover inspect` needed it.");

    if !plan.lost.is_empty() {
        println!("Make sure that the lost nodes cannot start again: together they could go on as the old cluster.");
    }
}

fn backup(arguments: &Give) -> Result<CommandOutcome> {
    let plan = read(&arguments.plan, RecoveryPlan::decode)?;
    ensure!(arguments.to != Path::new("-"), "--to needs a file: its content is checked once it is complete");
    let mut out = BackupOutput::create(&arguments.to)?;
    let survivor = open(&arguments.dirs)?;
    let begun = SystemTime::now().duration_since(UNIX_EPOCH).context("the clock of this machine is wrong")?;
    let mut failed = None;
    let given = survivor.give(&plan, begun.as_secs(), |bytes| {
        out.write(bytes).map_err(|error| {
            failed = Some(error);
            io::Error::other("it cannot be written")
        })
    });
    if let Some(error) = failed {
        return Err(
            error.context("the backup was not written: run the command again. The node does not start any more")
        );
    }
    given?;
    if let Some((head, groups)) = out.finish()? {
        print_summary(&head, &groups, false);
    }
    Ok(SUCCESS)
}

fn read<T>(path: &Path, decode: impl Fn(&str) -> Result<T, String>) -> Result<T> {
    let text = text::read(path, FILE_BYTES_MAX).with_context(|| format!("cannot read {}", path.display()))?;
    decode(&text).map_err(|problem| anyhow!("{}: {}", path.display(), text::explained(problem, &text)))
}

/// Writes a new file; fails if it exists.
fn write_new(path: &Path, text: &str) -> Result<()> {
    let file = fs::OpenOptions::new().write(true).create_new(true).open(path);
    let mut file = file.map_err(|error| match error.kind() {
        io::ErrorKind::AlreadyExists => {
            Usage::of(format!("{} exists already: choose another name", path.display())).into()
        }
        _ => anyhow::Error::new(error).context(format!("cannot write {}", path.display())),
    })?;
    let written = io::Write::write_all(&mut file, text.as_bytes()).and_then(|()| file.sync_all());
    if written.is_err() {
        let _ = fs::remove_file(path); // so that the same command can be repeated
    }
    written.with_context(|| format!("cannot write {}", path.display()))
}
