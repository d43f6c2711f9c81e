//! The environment variables that local nodes must not inherit, because they belong to one other node.
//!
//! A shell in the container of a node has its addresses, files and certificates. Settings that only tune are passed on.

use std::env;

use ringraft_engine::config::{NodeArgs, NodeConfig};

pub(super) const CONFIG: &str = "RINGRAFT_CONFIG";

/// The variables that describe one particular node. Others of that kind, such as `RINGRAFT_ID` and `RINGRAFT_DATA_DIR`,
/// are not listed because the node's flags override them.
const OF_ONE_NODE: [&str; 17] = [
    "APP_GRPC_ADDR",
    "APP_METRICS_ADDR",
    "APP_NODE_ID",
    "APP_PEERS",
    "APP_PPROF_ADDR",
    "RINGRAFT_AUDIT_FILE",
    "RINGRAFT_GRPC_ADDRESS",
    "RINGRAFT_HTTP_ADDRESS",
    "RINGRAFT_LISTEN",
    "RINGRAFT_METRICS_ADDRESS",
    "RINGRAFT_MOVED",
    "RINGRAFT_PPROF_ADDRESS",
    "RINGRAFT_TLS",
    "RINGRAFT_TLS_AUTHORITIES",
    "RINGRAFT_TLS_CERTIFICATE",
    "RINGRAFT_TLS_KEY",
    "RINGRAFT_WAL_DIR",
];

/// The variables to withhold from a local cluster with this many nodes. A cluster of one node inherits all, unless the
/// environment also has a node's id or configuration file.
pub(super) fn of_another_node(nodes: usize) -> Vec<&'static str> {
    if nodes == 1 && ["RINGRAFT_ID", "APP_NODE_ID", CONFIG].iter().all(|name| env::var_os(name).is_none()) {
        return Vec::new();
    }
    let mut names = OF_ONE_NODE.to_vec();
    if env::var_os("RINGRAFT_ID").is_some() {
        names.push("RINGRAFT_CPUS");
    }
    let file = NodeArgs { config: env::var_os(CONFIG).map(Into::into), ..NodeArgs::default() };
    if file.config.is_some() && file.resolve_file().is_ok_and(|file| is_of_one_node(&file.config)) {
        names.push(CONFIG);
    }
    names
}

fn is_of_one_node(config: &NodeConfig) -> bool {
    let addresses =
        [&config.listen, &config.http_address, &config.grpc_address, &config.metrics_address, &config.pprof_address];
    let has_own_cores = config.id != 0 && !config.cpus.0.is_empty();
    let files = [&config.wal_dir, &config.tls_certificate];
    addresses.into_iter().any(Option::is_some) || files.into_iter().any(Option::is_some) || has_own_cores
}
