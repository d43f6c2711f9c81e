//! The commands that do the same as the playbook `deploy.yml`, for an operator who types them.

use std::fmt::Write as _;
use std::path::{Path, PathBuf};

use ringraft_engine::host::locked_bytes;
pub(super) use ringraft_net::excerpt::shell_word as quoted;
use serde_json::Value;

use super::CONFIG_DIR;
use super::plan::{Creation, Plan, PreparedNode};

/// The usual limit of locked memory in a login session, in bytes.
const LOGIN_LOCKED_BYTES: u64 = 8 << 20;
/// The directory in which the package's service may write.
const STATE_DIR: &str = "/var/lib/ringraft";
/// The directory that holds the backups on the machine that restores them.
const BACKUPS: &str = "/var/lib/ringraft/restore";
/// The file that tells the service of other directories. The playbook writes the same one.
const SERVICE_PATHS: &str = "/etc/systemd/system/ringraft.service.d/paths.conf";

/// The shell-quoted path of a prepared file. A relative path begins with `./`, or scp would take a directory with a
/// colon in its name for a host.
pub(super) fn here(dir: &Path, file: &str) -> String {
    quoted(&Path::new(".").join(dir).join(file).components().collect::<PathBuf>().to_string_lossy())
}

/// The step that clears a machine of the node that `node` replaces there, if there is one. The playbook needs it too,
/// because it never touches data. `failures` is the number of failed nodes that the cluster survives.
pub(super) fn retire_predecessor(node: &PreparedNode, failures: usize) -> Option<String> {
    let old = node.replaces.as_ref().filter(|old| !old.leftovers.is_empty())?;
    let mut text = String::new();
    if failures == 0 {
        let _ = writeln!(
            text,
            "WARNING: without node {0}, groups have no majority and cannot move to a new node. If node {0} has its \
             data, replace it by another machine while it runs. If not, see tools/docs/recovery.md.",
            old.id
        );
    }
    let _ = writeln!(
        text,
        "On {}, unless the machine was set up anew, stop node {} and move its data away, as root:\n  \
         systemctl disable --now ringraft",
        node.host.name, old.id
    );

    for directory in &old.leftovers {
        // Without a slash at the end, or the new name would be inside the directory.
        let directory = directory.components().collect::<PathBuf>().to_string_lossy().into_owned();
        let aside = quoted(&format!("{directory}.node-{}", old.id));
        let _ = writeln!(text, "  test ! -e {0} || mv -T {0} {aside}", quoted(&directory));
    }
    text.push_str("Empty a directory instead if it is a mount point, or if its disk has no room for the data twice.\n");
    Some(text)
}

/// The commands that install, create and start the nodes. Those that join ask the `seeds`.
pub(super) fn deploy(dir: &Path, plan: &Plan, nodes: &[PreparedNode], seeds: &[String]) -> String {
    let mut text = String::from("Or by hand: copy the files from here to each machine,\n");
    let at = |node: &PreparedNode, path: &str| quoted(&format!("{}:{path}", node.host.bracketed()));
    for node in nodes {
        let directory = here(dir, &format!("node-{}", node.config.id));
        let _ = writeln!(text, "  scp -r {directory} {}", at(node, "ringraft-node"));
    }
    for (number, backup) in (1..).zip(&plan.backups) {
        let target = at(&nodes[0], &format!("ringraft-{number}.backup"));
        let _ = writeln!(text, "  scp {} {target}", quoted(&backup.to_string_lossy()));
    }

    text.push_str("install the package of ringraft on each machine, and run as root where ringraft-node is:\n");
    text.push_str(&install(plan, &nodes[0]));

    // Founders and further nodes are all created alike. Only a restore or a replacement singles a machine out.
    let creations: Vec<String> = nodes.iter().map(|node| create_and_start(plan, node, seeds)).collect();
    if creations.iter().all(|creation| *creation == creations[0]) {
        text.push_str(&creations[0]);
    } else if nodes[0].creation == Creation::Restore {
        let _ = write!(text, "then on {}:\n{}", nodes[0].host.name, creations[0]);
        let _ = write!(text, "and then on each other machine:\n{}", creations[1]);
    } else {
        for (node, creation) in nodes.iter().zip(&creations) {
            let _ = write!(text, "then on {}:\n{creation}", node.host.name);
        }
    }
    text
}

fn config_flag(plan: &Plan) -> String {
    format!("--config {}/node.toml", quoted(&plan.config_dir))
}

/// The commands that put a node's files in place, and check its machine.
fn install(plan: &Plan, node: &PreparedNode) -> String {
    let mut text = format!(
        "  install -b -D -o ringraft -g ringraft -m 600 -t {}/ ringraft-node/* && rm -r ringraft-node\n",
        quoted(&plan.config_dir)
    );

    let directories = std::iter::once(node.config.data_dir.as_path()).chain(node.other_directories());
    let foreign: Vec<&Path> = directories.filter(|directory| !directory.starts_with(STATE_DIR)).collect();
    for directory in &foreign {
        // One that exists, such as /var/log, may belong to others too.
        let directory = quoted(&directory.to_string_lossy());
        let _ = writeln!(text, "  test -e {directory} || install -d -o ringraft -g ringraft -m 700 {directory}");
    }
    if plan.config_dir != CONFIG_DIR || !foreign.is_empty() {
        text.push_str(&tell_the_service(plan, &foreign));
    }

    // The service has no limit of locked memory, but `runuser` applies the limit of a login. If that is too low for the
    // node, run the doctor without it.
    let as_service = if locked_bytes(&node.config) > LOGIN_LOCKED_BYTES {
        "prlimit --memlock=unlimited setpriv --reuid ringraft --regid ringraft --init-groups"
    } else {
        "runuser -u ringraft --"
    };
    let _ = writeln!(text, "  {as_service} ringraft doctor {}", config_flag(plan));
    text
}

/// The commands that give the service its configuration file, and let it write in the `foreign` directories.
fn tell_the_service(plan: &Plan, foreign: &[&Path]) -> String {
    // systemd reads a string in double quotes as JSON does, but expands what follows a percent sign.
    let in_unit = |path: &str| Value::from(path).to_string().replace('%', "%%");

    let mut lines = Vec::new();
    if foreign.is_empty() {
        lines.push(String::from("[Service]"));
    } else {
        let paths = foreign.iter().map(|path| in_unit(&path.to_string_lossy())).collect::<Vec<_>>().join(" ");
        lines.extend([String::from("[Unit]"), format!("RequiresMountsFor={paths}")]);
        lines.extend([String::from("[Service]"), format!("ReadWritePaths={paths}")]);
    }
    let config = in_unit(&format!("{}/node.toml", plan.config_dir));
    lines.extend([String::from("ExecStart="), format!("ExecStart=/usr/bin/ringraft node --config {config}")]);

    let lines = lines.iter().map(|line| quoted(line)).collect::<Vec<_>>().join(" ");
    format!("  printf '%s\\n' {lines} | install -D -m 644 /dev/stdin {SERVICE_PATHS}\n  systemctl daemon-reload\n")
}

/// The commands that make a node's data directory, and start it.
fn create_and_start(plan: &Plan, node: &PreparedNode, seeds: &[String]) -> String {
    let config = config_flag(plan);
    let open = if plan.open { " --open" } else { "" };
    let creation = match node.creation {
        Creation::Format => format!("  runuser -u ringraft -- ringraft format {config}\n"),
        Creation::Restore => format!(
            "  install -d -o ringraft -g ringraft {BACKUPS} && mv ringraft-*.backup {BACKUPS} && chown ringraft {BACKUPS}/*\n  \
             runuser -u ringraft -- ringraft restore {config}{open} {BACKUPS}/* && rm -r {BACKUPS}\n"
        ),
        Creation::Join => {
            let replace = match &node.replaces {
                Some(old) if old.may_be_removed => format!(" --replace {} --or-add", old.id),
                Some(old) => format!(" --replace {}", old.id),
                None => String::new(),
            };
            format!("  runuser -u ringraft -- ringraft join {config} --seed {}{replace}\n", quoted(&seeds.join(",")))
        }
    };
    creation + "  systemctl enable --now ringraft\n"
}
