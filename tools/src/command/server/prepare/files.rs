//! The files for other programs: Ansible's inventory, and the configuration of Prometheus.
//!
//! Invariant: each ends with a line for each node, so that `--add` only appends.

use std::path::Path;

use serde_json::Value;

use super::plan::{Creation, Plan, PreparedNode};

/// The user whose certificate Prometheus shows.
pub(super) const SCRAPER: &str = "prometheus";
pub(super) const ALERTS: &str = include_str!("../../../../deploy/alerts.yml");

/// A string in YAML, of which JSON is a part.
fn quoted(text: &str) -> Value {
    text.into()
}

/// Paths that Ansible does not take for templates.
fn literal<'a>(paths: impl Iterator<Item = &'a Path>) -> String {
    paths.map(|path| format!("!unsafe {}", quoted(&path.to_string_lossy()))).collect::<Vec<_>>().join(", ")
}

pub(super) fn inventory_head(plan: &Plan) -> String {
    format!(
        "# The machines of a cluster, for the playbooks of ringraft. Add your own variables, such as ansible_user, to `vars`.\n\
         # `ringraft cluster prepare --add` appends to `hosts`. Delete the line of a node that has left.\n\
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
    let others = config.wal_dir.as_deref().into_iter().chain(config.audit_file.as_deref().and_then(Path::parent));
    format!(
        "    node-{id}: {{ ansible_host: {}, ringraft_id: {id}, ringraft_address: {}, ringraft_creation: {command}, \
         ringraft_data_dir: {}, ringraft_other_dirs: [{}] }}\n",
        quoted(&host.name),
        quoted(&host.at(plan.port)),
        literal([config.data_dir.as_path()].into_iter()),
        literal(others),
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
         # `ringraft cluster prepare --add` appends to `targets`. Delete the line of a node that has left.\n\
         global: {{ scrape_interval: 5s, evaluation_interval: 5s }}\nrule_files: [alerts.yml]\n\
         scrape_configs:\n  - job_name: ringraft\n{}    static_configs:\n      - targets:\n",
        if with_tls { &tls } else { "" }
    )
}

pub(super) fn scrape_line(node: &PreparedNode) -> String {
    let port = metrics_port(node).or(node.config.http_address.as_ref().map(|address| address.port));
    port.map(|port| format!("          - {}\n", quoted(&node.host.at(port)))).unwrap_or_default()
}
