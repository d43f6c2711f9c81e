//! `ringraft tune`: finds machine settings that slow a node down, and suggests better ones.
//!
//! Invariants: without `--apply` no setting changes. With it, only those change that need no restart and no decision.
//! `machine` reads the kernel's files, `advice` evaluates them, and `apply` writes them.

mod advice;
mod apply;
mod cores;
mod devices;
mod disks;
mod machine;
mod setting;
#[cfg(test)]
mod tests;
mod tree;
mod unit;

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use clap::Args;
use comfy_table::Table;
use serde_json::json;

use self::machine::Machine;
use self::tree::Tree;
use super::place::NodeLocation;
use crate::command::shared::outcome::{CommandOutcome, Usage};
use crate::command::shared::table;

pub(crate) use self::advice::{Advice, Remedy, Requires, SettingVerdict, TunedNode};

const EXAMPLES: &str = "\
Examples:
  ringraft tune --config /etc/ringraft/node.toml           shows what is slow, and changes nothing
  ringraft tune --data-dir /var/lib/ringraft --shards 8    for a node that has no configuration yet
  sudo ringraft tune --config /etc/ringraft/node.toml --apply
  sudo ringraft tune --config /etc/ringraft/node.toml \\
      --boot-unit /etc/systemd/system/ringraft-tune.service
  ringraft tune --json | jq '.advice[] | select(.verdict == \"costly\")'

The first column says how a setting is:
  ok      nothing better can be had here
  COSTS   it makes a node slower than it need be
  maybe   another value may be better; that depends on what else the machine is for
  ?       the machine does not show it; virtual machines and containers often do not

`--apply` changes what COSTS and needs neither a restart nor a decision of yours. It lasts until the next boot; `--boot-unit` \
does it again then. Run it again after you changed `cpus`: interrupts must leave the new cores.

Exit code 1: something could not be changed.";

/// Shows which settings of this machine slow a node down, with better ones, and can change them.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Tune {
    #[command(flatten)]
    location: NodeLocation,
    /// Change the settings of the machine; needs root. Never changes what needs a restart.
    #[arg(long)]
    apply: bool,
    /// Write a systemd unit that does the same as --apply at each boot. Replaces only a file that this command wrote.
    #[arg(long, value_name = "FILE")]
    boot_unit: Option<PathBuf>,
    /// Print one JSON object instead of a table.
    #[arg(long)]
    json: bool,
    /// Directory with the /sys and /proc of another machine.
    #[arg(long, value_name = "DIR", default_value = "/", hide = true)]
    root: PathBuf,
}

impl Tune {
    /// Whether the command changes something and then prints the result.
    pub(crate) fn makes_a_change(&self) -> bool {
        self.apply || self.boot_unit.is_some()
    }
}

/// The advice for running a node on this machine.
pub(crate) fn advise(node: &TunedNode) -> Vec<Advice> {
    observe(&Tree::new(Path::new("/")), node)
}

fn observe(tree: &Tree, node: &TunedNode) -> Vec<Advice> {
    advice::advise(&Machine::read(tree, &node.dirs), node)
}

pub(crate) fn run(arguments: &Tune) -> Result<CommandOutcome> {
    let is_named = arguments.location.config.is_some() || arguments.location.data_dir != Path::new(".");
    if arguments.boot_unit.is_some() && !is_named {
        return Err(Usage::of("--boot-unit needs --config or --data-dir: at boot there is no current directory").into());
    }
    let node = TunedNode::of(&arguments.location, arguments.location.read()?.as_ref());
    let tree = Tree::new(&arguments.root);
    let mut advice = observe(&tree, &node);
    let mut applied = Vec::new();
    if arguments.apply {
        let may_write = rustix::process::geteuid().is_root() || arguments.root != Path::new("/");
        ensure!(may_write, "only root can change the settings of a machine: run this command with sudo");
        applied = apply::apply(&tree, &advice);
        advice = observe(&tree, &node);
    }
    if let Some(path) = &arguments.boot_unit {
        let program = std::env::current_exe().context("cannot find the path of this program")?;
        unit::write(path, &program, &arguments.location)?;
    }
    let outcome = CommandOutcome::of(!applied.iter().any(apply::Applied::is_failure));
    if arguments.json {
        let changes = arguments.apply.then_some(&applied);
        let report = json!({ "advice": advice, "changes": changes, "boot_unit": arguments.boot_unit });
        println!("{report:#}");
        return Ok(outcome);
    }
    if arguments.apply {
        apply::lines(&applied).iter().for_each(|line| println!("{line}"));
        let nothing = applied.is_empty().then(|| String::from("nothing to change"));
        nothing.into_iter().chain(left(&advice)).for_each(|line| println!("{line}"));
    } else if arguments.boot_unit.is_none() {
        println!("{}", table(&advice));
        hint(&advice);
    }
    if let Some(path) = &arguments.boot_unit {
        let name = path.file_name().unwrap_or_default().display();
        println!("wrote {}; next: systemctl daemon-reload && systemctl enable {name}", path.display());
    }
    Ok(outcome)
}

/// Lays out the advice as a table. Lines are never wrapped, so that commands can be copied.
fn table(advice: &[Advice]) -> Table {
    let mut table = table::plain();
    for one in advice {
        let verdict = match one.verdict {
            SettingVerdict::Good => "ok",
            SettingVerdict::Costly => "COSTS",
            SettingVerdict::Optional => "maybe",
            SettingVerdict::NotMeasured => "?",
        };
        table.add_row([verdict, one.check, "now", &one.now]);
        if let Some(remedy) = &one.remedy {
            table.add_row(["", "", "better", &remedy.better]);
            table.add_row(["", "", "why", &remedy.why]);
            table.add_row(["", "", "command", &remedy.command]);
        }
    }
    table
}

fn hint(advice: &[Advice]) {
    let checks = advice.iter().filter(|one| one.remedy.as_ref().is_some_and(|remedy| remedy.takes == Requires::Apply));
    let checks: Vec<&str> = checks.map(|one| one.check).collect();
    if !checks.is_empty() {
        eprintln!("\nThe same command with --apply, as root, changes: {}", checks.join(", "));
    }
}

/// The remedies that `--apply` leaves to the operator, with their commands.
fn left(advice: &[Advice]) -> Vec<String> {
    let remedies = advice.iter().filter_map(|one| Some((one.check, one.remedy.as_ref()?)));
    let lines = remedies.filter_map(|(check, remedy)| {
        let needs = match remedy.takes {
            Requires::Apply => return None,
            Requires::Operator => "a decision of yours",
            Requires::NodeRestart => "a restart of the node",
            Requires::Reboot => "a restart of the machine",
        };
        Some(format!("left as it is, because it needs {needs}: {check}\n    {}", remedy.command))
    });
    lines.collect()
}
