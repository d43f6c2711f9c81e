//! The text that tells the operator what remains to do with the prepared files.

use std::fmt::Write as _;
use std::path::{Path, PathBuf};

use ringraft_engine::host::locked_bytes;

use super::{ADMIN, CONFIG_DIR, Prepare, PreparedNode};

/// The usual limit of locked memory.
const LOGIN_LOCKED_BYTES: u64 = 8 << 20;

/// Commands are indented, and nothing else is.
pub(super) fn steps(arguments: &Prepare, nodes: &[PreparedNode]) -> String {
    let quoted = |word: &str| shlex::try_quote(word).map_or_else(|_| word.to_owned(), String::from);
    // Without the dot, scp would take a folder with a colon for a host.
    let here = |file: &str| {
        quoted(&Path::new(".").join(&arguments.dir).join(file).components().collect::<PathBuf>().to_string_lossy())
    };
    let first = &nodes[0].config;
    let (count, shards, groups) = (nodes.len(), first.shards, first.groups);
    let mut text = format!("{count} node(s) with {shards} shard(s) each, and {groups} groups.\n");
    if count < 3 {
        text.push_str("With fewer than three nodes, the cluster stops when one of them does.\n");
    }
    let last = first.peers.0[&1].port + (shards - 1);
    let native = if shards == 1 { last.to_string() } else { format!("{}-{last}", arguments.port) };
    let _ = write!(text, "\n1. In the firewalls, open TCP {native} to the other nodes and to native and Redis clients");
    let services =
        [("HTTP and gRPC", &first.http_address), ("gRPC", &first.grpc_address), ("metrics", &first.metrics_address)];
    for (what, port) in services.iter().filter_map(|(what, address)| Some((what, address.as_ref()?.port))) {
        let _ = write!(text, ", and {port} for {what}");
    }
    text.push_str(".\n\n2. Copy its folder to each machine:\n");
    for PreparedNode { host, config, .. } in nodes {
        let _ = writeln!(
            text,
            "  scp -r {} {}",
            here(&format!("node-{}", config.id)),
            quoted(&format!("{}:ringraft-node", host.bracketed()))
        );
    }
    // The service has no limit of locked memory, but `runuser` has that of a login.
    let as_service = match locked_bytes(first) > LOGIN_LOCKED_BYTES {
        true => "prlimit --memlock=unlimited setpriv --reuid ringraft --regid ringraft --init-groups",
        false => "runuser -u ringraft --",
    };
    let folder = quoted(arguments.config_dir.trim_end_matches('/'));
    let _ = write!(
        text,
        "\n3. On each machine, install the package of ringraft, and run as root where ringraft-node is:\n  \
         install -b -D -o ringraft -g ringraft -m 600 -t {folder}/ ringraft-node/* && rm -r ringraft-node\n  \
         {as_service} ringraft doctor --config {folder}/node.toml\n  \
         runuser -u ringraft -- ringraft format --config {folder}/node.toml\n  \
         systemctl enable --now ringraft\n"
    );
    let is_foreign = |path: &Path| !path.starts_with("/var/lib/ringraft");
    if folder != CONFIG_DIR
        || is_foreign(&first.data_dir)
        || first.wal_dir.iter().chain(&first.audit_file).any(|path| is_foreign(path))
    {
        text.push_str(
            "The service knows only /etc/ringraft and /var/lib/ringraft. Before these commands, create your folders for the \
             user ringraft, and name them in the unit (systemctl edit --full ringraft).\n",
        );
    }
    let endpoints: Vec<String> = nodes.iter().map(|node| node.host.at(arguments.port)).collect();
    let _ =
        write!(text, "\n4. Here, once all nodes run:\n  export RINGRAFT_ENDPOINTS={}\n", quoted(&endpoints.join(",")));
    if !arguments.open {
        let _ = writeln!(text, "  export RINGRAFT_CREDENTIALS={}", here(&format!("operator/{ADMIN}.json")));
    }
    text.push_str("  ringraft wait --healthy\n\n");
    text.push_str(if arguments.open {
        "The cluster is open: whoever can connect to one of these ports can read and change all data.\n"
    } else {
        "Keep the folder operator secret and away from the nodes: whoever has authority.key can make certificates.\n"
    });
    text
}
