//! The text that tells the operator what remains to do with the prepared files.

use std::fmt::Write as _;
use std::path::{Path, PathBuf};

use ringraft_engine::host::locked_bytes;
use ringraft_tools::authority::SCRAPER;

use super::files::scrapes_with_tls;
use super::plan::{Creation, Plan, PreparedNode};
use super::present::PresentNode;
use super::{ADMIN, CONFIG_DIR, INVENTORY, SCRAPE, disk, shares};

/// The usual limit of locked memory in a login session, in bytes.
const LOGIN_LOCKED_BYTES: u64 = 8 << 20;
/// The directory that holds the backups on the machine that restores them.
const BACKUPS: &str = "/var/lib/ringraft/restore";

pub(super) const UNDER_OLD_AUTHORITY: &str = "\
First stop the old nodes, and move their data away from the machines that you use again.
Clients keep their certificates, and the tokens that the backup knows.
";
pub(super) const UNDER_NEW_AUTHORITY: &str = "\
On machines that you use again, first stop the old node and move its data away.
Without --authority, no certificate or token file of the old cluster works with the new one.
";

fn quoted(word: &str) -> String {
    shlex::try_quote(word).map_or_else(|_| word.to_owned(), String::from)
}

/// The shell-quoted path of a prepared file. A relative path begins with `./`, or scp would take a directory with a
/// colon in its name for a host.
fn here(dir: &Path, file: &str) -> String {
    quoted(&Path::new(".").join(dir).join(file).components().collect::<PathBuf>().to_string_lossy())
}

/// The steps for the new `nodes`, which join the `present` ones. Commands are indented, and nothing else is.
pub(super) fn steps(dir: &Path, plan: &Plan, present: &[PresentNode], nodes: &[PreparedNode]) -> String {
    let first = &nodes[0].config;
    let (count, shards, groups) = (nodes.len(), first.shards, first.groups);
    let mut text = if nodes[0].creation == Creation::Join {
        let ids: Vec<String> =
            nodes.iter().map(|node| format!("{} is node {}", node.host.name, node.config.id)).collect();
        format!("{}.\n", ids.join(", "))
    } else if count < 3 {
        format!(
            "{count} node(s) with {shards} shard(s) each, and {groups} groups.\n\
             With fewer than three nodes, the cluster stops when one of them does.\n"
        )
    } else {
        format!("{count} node(s) with {shards} shard(s) each, and {groups} groups.\n")
    };
    text.push_str(&shares::describe(present, nodes));
    text.push_str(&disk::describe(first, plan.disk_shards));

    let last = plan.port + (shards - 1);
    let native = if shards == 1 { last.to_string() } else { format!("{}-{last}", plan.port) };
    let _ = write!(text, "\n1. In the firewalls, open TCP {native} to the other nodes and to native and Redis clients");
    let services =
        [("HTTP and gRPC", &first.http_address), ("gRPC", &first.grpc_address), ("metrics", &first.metrics_address)];
    for (what, port) in services.iter().filter_map(|(what, address)| Some((what, address.as_ref()?.port))) {
        let _ = write!(text, ", and {port} for {what}");
    }
    let _ = write!(
        text,
        ".\n\n2. Let Ansible install and start the nodes. The package has the playbooks in /usr/share/ringraft/ansible too:\n  \
         ansible-playbook -i {} tools/deploy/ansible/deploy.yml -e ringraft_package=FILE.deb\n\n{}",
        here(dir, INVENTORY),
        by_hand(dir, plan, nodes)
    );
    let endpoints = quoted(&plan.endpoints.join(","));
    let _ = write!(text, "\n3. Here, once all nodes run:\n  export RINGRAFT_ENDPOINTS={endpoints}\n");
    if !plan.open {
        let _ = writeln!(text, "  export RINGRAFT_CREDENTIALS={}", here(dir, &format!("operator/{ADMIN}.json")));
    }
    let _ = write!(
        text,
        "  ringraft wait --healthy\n\n4. Watch the cluster:\n  prometheus --config.file={}\n",
        here(dir, SCRAPE)
    );
    if nodes[0].creation == Creation::Join {
        text.push_str("If it runs already, give it the files of that directory and let it reload (SIGHUP).\n");
    } else if scrapes_with_tls(plan, &nodes[0]) {
        let _ = writeln!(
            text,
            "It is the user {SCRAPER}, who needs the permission `--cluster status` while permissions are on."
        );
    }
    if first.cpus.0.is_empty() && shards > 1 {
        text.push_str("\nThe shards are not pinned. On a machine, `ringraft tune` proposes `cpus` from the layout of its cores.\n");
    }
    text.push_str(if plan.open {
        "\nThe cluster is open: whoever can connect to one of these ports can read and change all data.\n"
    } else {
        "\nKeep the directory operator secret and away from the nodes: whoever has authority.key can make certificates.\n"
    });
    text
}

/// The manual steps that do the same as the Ansible playbook.
fn by_hand(dir: &Path, plan: &Plan, nodes: &[PreparedNode]) -> String {
    let first = &nodes[0].config;
    let mut text = String::from("Or by hand: copy its directory to each machine,\n");
    let at = |node: &PreparedNode, path: &str| quoted(&format!("{}:{path}", node.host.bracketed()));
    for node in nodes {
        let directory = here(dir, &format!("node-{}", node.config.id));
        let _ = writeln!(text, "  scp -r {directory} {}", at(node, "ringraft-node"));
    }
    for (number, backup) in (1..).zip(&plan.backups) {
        let target = at(&nodes[0], &format!("ringraft-{number}.backup"));
        let _ = writeln!(text, "  scp {} {target}", quoted(&backup.to_string_lossy()));
    }
    // The service has no limit of locked memory, but `runuser` applies the limit of a login. If that is too low for the
    // node, run the doctor without it.
    let as_service = match locked_bytes(first) > LOGIN_LOCKED_BYTES {
        true => "prlimit --memlock=unlimited setpriv --reuid ringraft --regid ringraft --init-groups",
        false => "runuser -u ringraft --",
    };
    let directory = quoted(&plan.config_dir);
    let config = format!("--config {directory}/node.toml");
    let format = format!("  runuser -u ringraft -- ringraft format {config}\n");
    let join =
        format!("  runuser -u ringraft -- ringraft join {config} --seed {}\n", quoted(&plan.endpoints.join(",")));
    let start = "  systemctl enable --now ringraft\n";
    let creation = match nodes[0].creation {
        Creation::Format => format + start,
        Creation::Join => join + start,
        Creation::Restore => format!(
            "then on {}:\n  \
             install -d -o ringraft -g ringraft {BACKUPS} && mv ringraft-*.backup {BACKUPS} && chown ringraft {BACKUPS}/*\n  \
             runuser -u ringraft -- ringraft restore {config} {BACKUPS}/* && rm -r {BACKUPS}\n{start}\
             and then on each other machine:\n{join}{start}",
            nodes[0].host.name
        ),
    };
    let _ = write!(
        text,
        "install the package of ringraft there, and run as root where ringraft-node is:\n  \
         install -b -D -o ringraft -g ringraft -m 600 -t {directory}/ ringraft-node/* && rm -r ringraft-node\n  \
         {as_service} ringraft doctor {config}\n{creation}"
    );
    let is_foreign = |path: &Path| !path.starts_with("/var/lib/ringraft");
    if directory != CONFIG_DIR
        || is_foreign(&first.data_dir)
        || first.wal_dir.iter().chain(&first.audit_file).any(|path| is_foreign(path))
    {
        text.push_str(
            "The service knows only /etc/ringraft and /var/lib/ringraft. Before these commands, create your directories for the \
             user ringraft, and name them in the unit (systemctl edit --full ringraft).\n",
        );
    }
    text
}
