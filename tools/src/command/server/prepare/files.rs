//! The files for other programs: Ansible's inventory, and the configuration of Prometheus.
//!
//! The inventory and the targets are generated. What operators set has files of its own, which `--add` leaves alone.

use std::path::Path;

use ringraft_tools::authority::SCRAPER;
use serde_json::Value;

use super::plan::{Creation, Plan, PreparedNode};

/// The name pattern of Prometheus's target files. Each such file has the address of one node.
pub(super) const TARGETS: &str = "node-*.json";
pub(super) const VARIABLES: &str =
    "# Your own variables for the playbooks. ringraft never changes this file.\n# ansible_user: deploy\n";
pub(super) const ALERTS: &str = include_str!("../../../../deploy/alerts.yml");

/// Quotes a string for YAML. A JSON string is valid YAML.
fn quoted(text: &str) -> Value {
    text.into()
}

/// Lists paths for YAML, each tagged `!unsafe` so that Ansible does not expand it as a template.
fn literal<'a>(paths: impl Iterator<Item = &'a Path>) -> String {
    paths.map(|path| format!("!unsafe {}", quoted(&path.to_string_lossy()))).collect::<Vec<_>>().join(", ")
}

pub(super) fn inventory_head(plan: &Plan) -> String {
    format!(
        "# The machines of a cluster, for the playbooks of ringraft. Your own variables go to group_vars/ringraft.yml.\n\
         # `ringraft cluster prepare --add` adds to `hosts`. Delete the line of a node that you have removed.\n\
         ringraft:\n  vars:\n    ringraft_config_dir: {}\n    ringraft_secured: {}\n    ringraft_backups: [{}]\n  hosts:\n",
        literal([Path::new(&plan.config_dir)].into_iter()),
        !plan.open,
        literal(plan.backups.iter().map(AsRef::as_ref)),
    )
}

pub(super) fn inventory_line(plan: &Plan, node: &PreparedNode) -> String {
    let PreparedNode { host, creation, config, .. } = node;
    let command = match creation {
        Creation::Format => "format",
        Creation::Restore => "restore",
        Creation::Join => "join",
    };
    let replaces = match &node.replaces {
        Some(old) if old.may_be_removed => format!(", ringraft_replaces: {}, ringraft_or_add: true", old.id),
        Some(old) => format!(", ringraft_replaces: {}", old.id),
        None => String::new(),
    };
    format!(
        "    node-{id}: {{ ansible_host: {}, ringraft_id: {id}, ringraft_address: {}, ringraft_creation: {command}, \
         ringraft_data_dir: {}, ringraft_other_dirs: [{}]{replaces} }}\n",
        quoted(&host.name),
        quoted(&host.at(plan.port)),
        literal([config.data_dir.as_path()].into_iter()),
        literal(node.other_directories()),
        id = config.id,
    )
}

/// The port at which other machines get the metrics without TLS, if the node has one for them.
fn metrics_port(node: &PreparedNode) -> Option<u16> {
    let address = node.config.metrics_address.as_ref()?;
    let is_local = ["127.", "[::1]", "localhost:"].iter().any(|local| address.of_shard(0).starts_with(local));
    (!is_local).then_some(address.port)
}

/// Whether Prometheus needs a certificate.
pub(super) fn scrapes_with_tls(plan: &Plan, first: &PreparedNode) -> bool {
    !plan.open && metrics_port(first).is_none()
}

pub(super) fn scrape_head(with_tls: bool) -> String {
    let tls = format!(
        "    scheme: https\n    tls_config: {{ ca_file: authority.pem, cert_file: {SCRAPER}.pem, key_file: {SCRAPER}.key }}\n"
    );
    format!(
        "# Prometheus for a ringraft cluster. The dashboards and alerts select the job by its name.\n\
         # `ringraft cluster prepare --add` writes a node-N.json beside this file. Delete that of a node that you have removed.\n\
         global: {{ scrape_interval: 5s, evaluation_interval: 5s }}\nrule_files: [alerts.yml]\n\
         scrape_configs:\n  - job_name: ringraft\n{}    file_sd_configs:\n      - files: [{TARGETS}]\n",
        if with_tls { &tls } else { "" }
    )
}

/// Where Prometheus gets the metrics of a node.
pub(super) fn target(node: &PreparedNode) -> Option<Value> {
    let port = metrics_port(node).or(node.config.http_address.as_ref().map(|address| address.port));
    port.map(|port| quoted(&node.host.at(port)))
}
