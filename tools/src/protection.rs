//! The security state of a cluster: unencrypted access, certificate expiry, and the operator's next step.
//!
//! Invariant: a node that did not answer counts as not secured.

use std::time::Duration;

use ringraft_access::rfc3339;
use ringraft_engine::cluster_health::ClusterReport;
use serde::Serialize;

/// Certificates that expire within this time should be renewed.
pub const ENDS_SOON: Duration = Duration::from_secs(30 * 86_400);

/// The values of the setting `tls`, in the order of a rolling migration to TLS.
const MODES: [&str; 4] = ["off", "accept", "prefer", "require"];

/// How well the connections of one node are protected.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct NodeProtection {
    /// Node id.
    pub node: u64,
    /// The node's setting `tls`.
    pub tls: String,
    /// When its certificate expires, in seconds since 1970; 0 if it has none.
    pub certificate_ends_s: u64,
    /// The number of open incoming connections without TLS.
    pub plain_connections: u64,
    /// The total number of such connections since it started.
    pub plain_connections_ever: u64,
    /// Whether users may do only what their roles allow.
    pub access_enforced: bool,
}

/// What an operator should do next.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Recommendation {
    /// The instruction, with the command or setting.
    pub text: String,
    /// Whether the step is urgent: a migration is half done, permissions are off in a secured cluster, or a certificate expires soon.
    pub is_pressing: bool,
}

/// The nodes that answered, in the order of their ids.
#[must_use]
pub fn nodes(status: &ClusterReport) -> Vec<NodeProtection> {
    let reported = status.shards.iter().filter(|shard| shard.shard == 0).map(|shard| NodeProtection {
        node: shard.node,
        tls: shard.tls.clone(),
        certificate_ends_s: shard.certificate_ends_s,
        plain_connections: shard.plain_connections,
        plain_connections_ever: shard.plain_connections_ever,
        access_enforced: shard.access_enforced,
    });
    let mut nodes: Vec<NodeProtection> = reported.collect();
    nodes.sort_by_key(|node| node.node);
    nodes
}

/// The operator's next step at Unix time `now`; `None` if the cluster is secured and enforces per-user permissions.
#[must_use]
pub fn next_step(nodes: &[NodeProtection], all_answered: bool, now: Duration) -> Option<Recommendation> {
    let pressing = |text: String| Some(Recommendation { text, is_pressing: true });
    let ends_soon = |node: &&NodeProtection| {
        node.certificate_ends_s > 0 && Duration::from_secs(node.certificate_ends_s) < now + ENDS_SOON
    };
    if let Some(NodeProtection { node, certificate_ends_s, .. }) = nodes.iter().find(ends_soon) {
        return pressing(format!(
            "renew the certificate of node {node}, which expires on {}: `ringraft tls renew --dir DIR` renews all where \
             the authority is. Then run deploy.yml, or copy the files and run `ringraft config reload --endpoints NODE`. If an \
             intermediate certificate or the authority ends then, `ringraft doctor --config` on the node says so",
            date(*certificate_ends_s)
        ));
    }
    let rank = |node: &NodeProtection| MODES.iter().position(|mode| *mode == node.tls).unwrap_or(0);
    let (lowest, highest) = (nodes.iter().map(rank).min()?, nodes.iter().map(rank).max()?);
    if lowest + 1 < MODES.len() {
        let behind = list(nodes.iter().filter(|node| rank(node) == lowest).map(|node| node.node));
        let plain: u64 = nodes.iter().map(|node| node.plain_connections).sum();
        let next = MODES[lowest + 1];
        let text = match next {
            "accept" if highest == 0 => String::from(
                "everybody who can connect to this cluster can read and change all data: create certificates, and set tls = \
                 accept on one node after the other (tools/docs/security.md, Secure a running cluster)",
            ),
            "require" if plain > 0 => format!(
                "{plain} connections do not use TLS yet: give these clients their credentials, and then set tls = require on \
                 {behind}"
            ),
            "require" => format!("if all clients have their credentials, set tls = require on {behind}"),
            _ => format!("set tls = {next} on {behind}"),
        };
        return Some(Recommendation { text, is_pressing: highest > 0 });
    }
    if !all_answered {
        return pressing(String::from(
            "some nodes did not answer: start them, or find out why they do not, and look again",
        ));
    }
    (!nodes.iter().all(|node| node.access_enforced)).then(|| Recommendation {
        text: String::from(
            "permissions are off, so whoever has a certificate of this cluster may do everything, also Prometheus and users \
             with a role. Create a user for each certificate, and run `ringraft access on` (tools/docs/security.md)",
        ),
        is_pressing: true,
    })
}

/// The day, in UTC.
#[must_use]
pub fn date(seconds: u64) -> String {
    rfc3339(std::time::UNIX_EPOCH + Duration::from_secs(seconds)).chars().take("2026-01-01".len()).collect()
}

fn list(nodes: impl Iterator<Item = u64>) -> String {
    let nodes: Vec<String> = nodes.map(|node| node.to_string()).collect();
    format!("node {}", nodes.join(", "))
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Duration = Duration::from_secs(1_800_000_000);

    fn node(node: u64, tls: &str, plain_connections: u64) -> NodeProtection {
        NodeProtection {
            node,
            tls: tls.to_owned(),
            certificate_ends_s: if tls == "off" { 0 } else { (NOW + 2 * ENDS_SOON).as_secs() },
            plain_connections,
            plain_connections_ever: plain_connections,
            access_enforced: false,
        }
    }

    fn step(nodes: &[NodeProtection]) -> (String, bool) {
        let step = next_step(nodes, true, NOW).expect("there is something to do");
        (step.text, step.is_pressing)
    }

    #[test]
    fn a_cluster_is_led_from_open_to_secured() {
        let (text, is_pressing) = step(&[node(1, "off", 3), node(2, "off", 0)]);
        assert!(text.contains("set tls = accept on one node after the other") && !is_pressing, "{text}");
        let reported = [
            (["accept", "off", "off"], 0, "set tls = accept on node 2, 3"),
            (["accept", "accept", "accept"], 4, "set tls = prefer on node 1, 2, 3"),
            (["prefer", "accept", "prefer"], 4, "set tls = prefer on node 2"),
            (["prefer", "prefer", "require"], 4, "then set tls = require on node 1, 2"),
            (
                ["prefer", "prefer", "require"],
                0,
                "if all clients have their credentials, set tls = require on node 1, 2",
            ),
        ];
        for (modes, plain, expected) in reported {
            let [first, second, third] = modes;
            let (text, is_pressing) = step(&[node(1, first, plain), node(2, second, 0), node(3, third, 0)]);
            assert!(text.contains(expected) && is_pressing, "{modes:?}: {text}");
        }
        let secured = [node(1, "require", 0), node(2, "require", 0)];
        let (text, is_pressing) = step(&secured);
        assert!(text.contains("ringraft access on") && is_pressing, "{text}");
        assert!(next_step(&secured, false, NOW).is_some_and(|step| step.text.contains("did not answer")));
        let restricted = secured.map(|node| NodeProtection { access_enforced: true, ..node });
        assert_eq!(next_step(&restricted, true, NOW), None);
    }

    #[test]
    fn a_certificate_that_ends_comes_first() {
        let ending = NodeProtection { certificate_ends_s: NOW.as_secs() + 86_400, ..node(2, "accept", 0) };
        let (text, is_pressing) = step(&[node(1, "off", 0), ending]);
        assert!(text.contains("node 2, which expires on 2027-01-16") && is_pressing, "{text}");
    }
}
