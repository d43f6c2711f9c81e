//! Checks a node's configuration for ways in which strangers could reach its data.

use std::os::unix::fs::PermissionsExt;
use std::time::{SystemTime, UNIX_EPOCH};

use ringraft_engine::config::{Switch, ValidNodeConfig};
use ringraft_engine::data_dir::layout;
use ringraft_engine::host::reload::renewal;
use ringraft_engine::identity::NodeIdentity;
use ringraft_net::tls::Mode;
use ringraft_tools::protection::{ENDS_SOON, date};

use super::{Finding, Level};

pub(super) fn examine(config: &ValidNodeConfig) -> Vec<Finding> {
    let mut findings = vec![connections(config)];
    findings.extend(certificate(config));
    findings.extend(watched(config));
    findings.extend(files(config));
    findings
}

fn connections(config: &ValidNodeConfig) -> Finding {
    const CHECK: &str = "connections";
    if let Some(address) = config.open_address() {
        let text = format!("everybody who can connect to {address} can read and change all data");
        let is_new = !config.data_dir.join(layout::IDENTITY).exists();
        let is_refused =
            if is_new { config.open_network == Switch::Off } else { NodeIdentity::check_network(config).is_err() };
        let (level, text) = match is_refused {
            true => (Level::Bad, text + ", so that the node does not start"),
            false => (Level::Warn, text),
        };
        let remedy = "create certificates and set tls = require (tools/docs/security.md); if nobody else can connect, set \
                      open_network = on";
        return Finding::new(CHECK, level, text, remedy);
    }
    Finding::ok(
        CHECK,
        match config.tls {
            Mode::Require => "a client needs a certificate or a token of the cluster",
            _ => "only programs on this machine can connect; they can read and change all data",
        },
    )
}

fn certificate(config: &ValidNodeConfig) -> Option<Finding> {
    const CHECK: &str = "certificate";
    let keys = match config.tls_keys() {
        Ok(keys) => keys?,
        Err(problem) => return Some(Finding::bad(CHECK, problem, "a node does not start until this is corrected")),
    };
    let warnings = config.tls_warnings(&keys);
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    let is_ending = keys.expires() < (now + ENDS_SOON).as_secs();
    let level = if is_ending || !warnings.is_empty() { Level::Warn } else { Level::Ok };
    let found = [vec![format!("ends on {}", date(keys.expires()))], warnings].concat().join("; ");
    let finding = Finding::new(CHECK, level, found, renewal(config.id, &keys));
    Some(finding.with("ends_s", keys.expires()))
}

/// Warns about addresses that never use TLS and are not on loopback.
fn watched(config: &ValidNodeConfig) -> Vec<Finding> {
    let addresses = [
        ("pprof_address", &config.pprof_address, "can record the process"),
        ("metrics_address", &config.metrics_address, "can see the metrics and the state of the node, but no data"),
    ];
    let open = addresses.into_iter().filter_map(|(name, address, what)| {
        let address = address.as_ref().filter(|address| !address.is_loopback())?;
        let text = format!("everybody who can connect to {} {what}", address.of_shard(0));
        Some(Finding::new(name, Level::Warn, text, "use a loopback address, or keep strangers away by a firewall"))
    });
    open.collect()
}

fn files(config: &ValidNodeConfig) -> Option<Finding> {
    let dir = &config.data_dir;
    let mode = dir.metadata().ok()?.permissions().mode();
    let text = format!("other users of this machine can enter {}", dir.display());
    let remedy = format!("run `chmod -R go= {}`", dir.display());
    (mode & 0o077 != 0).then(|| Finding::new("data directory", Level::Warn, text, remedy))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::machine::place::read;

    fn findings(text: &str) -> Vec<(&'static str, Level)> {
        let dir = tempfile::tempdir().expect("a directory");
        let (path, data) = (dir.path().join("node.toml"), dir.path().join("data"));
        std::fs::create_dir(&data).expect("a directory");
        std::fs::set_permissions(&data, std::fs::Permissions::from_mode(0o755)).expect("its owner");
        let text = format!("id = 1\ncluster_id = \"{}\"\ndata_dir = {data:?}\n{text}", "07".repeat(16));
        std::fs::write(&path, text).expect("a file");
        let config = read(&path).unwrap_or_else(|error| panic!("{error:#}"));
        examine(&config).iter().map(|finding| (finding.check, finding.level)).collect()
    }

    #[test]
    fn what_is_open_is_said() {
        let readable = ("data directory", Level::Warn);
        assert_eq!(findings("peers = \"1=127.0.0.1:7100\"\n"), [("connections", Level::Ok), readable]);
        let open = "peers = \"1=10.0.0.1:7100\"\npprof_address = \"10.0.0.1:6060\"\n";
        assert_eq!(findings(open), [("connections", Level::Bad), ("pprof_address", Level::Warn), readable]);
        let wanted = "peers = \"1=10.0.0.1:7100\"\nopen_network = \"on\"\nmetrics_address = \"0.0.0.0:9\"\n";
        assert_eq!(findings(wanted), [("connections", Level::Warn), ("metrics_address", Level::Warn), readable]);
        let missing = "tls = \"require\"\ntls_certificate = \"/nowhere/c\"\ntls_key = \"/nowhere/k\"\ntls_authorities = \"/nowhere/a\"\n";
        let secured = findings(&format!("peers = \"1=10.0.0.1:7100\"\n{missing}"));
        assert_eq!(secured, [("connections", Level::Ok), ("certificate", Level::Bad), readable]);
    }
}
