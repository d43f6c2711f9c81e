//! The text that tells the operator what remains to do with the prepared files.
//!
//! Invariants: commands are indented, and nothing else is. Every command for doing it by hand works as it is printed,
//! and the last line before it that is not indented says where. `tools/tests/processes/printed_steps.py` runs them all.

use std::fmt::Write as _;
use std::path::Path;

use ringraft_engine::config::NodeConfig;
use ringraft_tools::authority::SCRAPER;

use super::by_hand::{self, here, quoted};
use super::files::scrapes_with_tls;
use super::plan::{Creation, Plan, PreparedNode};
use super::present::{PresentNode, common};
use super::survival::Survival;
use super::{ADMIN, INVENTORY, SCRAPE, disk, shares};

/// The steps for the new `nodes`, which join the `present` ones. A node that is replaced is not among those.
/// `replicas` is the cluster's replication factor, if the operator has said that it has changed.
pub(super) fn steps(
    dir: &Path,
    plan: &Plan,
    present: &[PresentNode],
    nodes: &[PreparedNode],
    replicas: Option<u32>,
) -> String {
    let survival = Survival::of(plan, present, nodes, replicas);
    let mut text = headline(nodes);
    text.push_str(&survival.describe());
    text.push_str(&shares_with(survival.replicas, present, nodes));
    text.push_str(doubt_about_placement(survival.replicas, present, nodes));

    // A node that joins must have the shards of its cluster, so advice on fewer would not help.
    let fixed_shards = (nodes[0].creation == Creation::Join).then_some(nodes[0].config.shards);
    text.push_str(&disk::describe(&nodes[0].config, plan.disk_shards.or(fixed_shards)));

    // The first machines may all have been replaced, so a node that joins asks those that are there now.
    let mut seeds: Vec<String> = present.iter().map(|node| node.address.clone()).collect();
    seeds.retain(|address| !address.is_empty());
    if seeds.is_empty() {
        seeds.clone_from(&plan.endpoints);
    }

    let mut steps = Vec::new();
    steps.extend(nodes.iter().filter_map(|node| by_hand::retire_predecessor(node, survival.failures())));
    steps.push(firewall(plan, &nodes[0].config));

    // The playbook asks the nodes of its inventory, and a replaced node is no longer among them.
    let is_alone = present.is_empty() && nodes[0].replaces.is_some();
    let seeds_variable = format!("ringraft_seeds={}", seeds.join(","));
    let seeds_flag = if is_alone { format!(" -e {}", quoted(&seeds_variable)) } else { String::new() };
    steps.push(format!(
        "Let Ansible install and start the nodes. The package has the playbooks in /usr/share/ringraft/ansible too:\n  \
         ansible-playbook -i {} tools/deploy/ansible/deploy.yml -e ringraft_package=FILE.deb{seeds_flag}\n\n{}",
        here(dir, INVENTORY),
        by_hand::deploy(dir, plan, nodes, &seeds)
    ));
    steps.push(wait(dir, plan, nodes, seeds));
    steps.push(watch(dir, plan, &nodes[0]));
    for (number, step) in (1..).zip(steps) {
        let _ = write!(text, "\n{number}. {step}");
    }

    text + &remarks(plan, &nodes[0].config)
}

fn headline(nodes: &[PreparedNode]) -> String {
    let first = &nodes[0];
    if first.creation != Creation::Join {
        let NodeConfig { shards, groups, .. } = *first.config;
        return format!("{} node(s) with {shards} shard(s) each, and {groups} groups.\n", nodes.len());
    }

    let introduce = |node: &PreparedNode| {
        let name = format!("{} is node {}", node.host.name, node.config.id);
        match &node.replaces {
            Some(old) if old.may_be_removed => {
                format!("{name} and replaces node {}, if that is still a member", old.id)
            }
            Some(old) => format!("{name} and replaces node {}", old.id),
            None => name,
        }
    };
    format!("{}.\n", nodes.iter().map(introduce).collect::<Vec<_>>().join("; "))
}

/// The shares of the keys in a cluster with this replication factor. The nodes' files must keep the founding factor, so
/// the prediction gets copies.
fn shares_with(replicas: u32, present: &[PresentNode], nodes: &[PreparedNode]) -> String {
    let mut copies = nodes.to_vec();
    for copy in &mut copies {
        match (NodeConfig { replication_factor: replicas, ..NodeConfig::clone(&copy.config) }).validate() {
            Ok(config) => copy.config = config,
            Err(error) => return format!("The nodes' shares of the keys cannot be predicted: {error}\n"),
        }
    }
    shares::describe(present, &copies)
}

/// Names the setting `placement` to a running cluster whose nodes disagree on it.
fn doubt_about_placement(replicas: u32, present: &[PresentNode], nodes: &[PreparedNode]) -> &'static str {
    // While every node has every group, there is nothing to place.
    let has_choice = present.len() + nodes.len() > replicas as usize && nodes[0].config.groups > 1;
    let is_agreed = present.is_empty() || common(present, "placement") == Some(nodes[0].config.placement.name());
    if is_agreed || !has_choice {
        return "";
    }
    "The nodes differ in the setting `placement`, so no group moves for balance: give all of them the same value.\n"
}

fn firewall(plan: &Plan, node: &NodeConfig) -> String {
    let last = plan.port + (node.shards - 1);
    let native = if node.shards == 1 { last.to_string() } else { format!("{}-{last}", plan.port) };
    let mut text = format!("In the firewalls, open TCP {native} to the other nodes and to native and Redis clients");

    let services =
        [("HTTP and gRPC", &node.http_address), ("gRPC", &node.grpc_address), ("metrics", &node.metrics_address)];
    for (what, address) in services {
        if let Some(address) = address {
            let _ = write!(text, ", and {} for {what}", address.port);
        }
    }
    text + ".\n"
}

/// The step that waits for the cluster. `endpoints` are the addresses of the nodes that it had before.
fn wait(dir: &Path, plan: &Plan, nodes: &[PreparedNode], mut endpoints: Vec<String>) -> String {
    for address in nodes.iter().map(|node| node.host.at(plan.port)) {
        if !endpoints.contains(&address) {
            endpoints.push(address);
        }
    }

    let mut text = String::from("Here, once all nodes run, wait until every group is where it belongs:\n");
    let _ = writeln!(text, "  export RINGRAFT_ENDPOINTS={}", quoted(&endpoints.join(",")));
    if !plan.open {
        let _ = writeln!(text, "  export RINGRAFT_CREDENTIALS={}", here(dir, &format!("operator/{ADMIN}.json")));
    }
    text.push_str("  ringraft wait --settled\n");

    for old in nodes.iter().filter_map(|node| node.replaces.as_ref()) {
        if old.leftovers.is_empty() {
            let _ = writeln!(
                text,
                "If node {} still runs, leave it running until then. It then exits, and you can switch its machine off.",
                old.id
            );
        } else {
            let _ = writeln!(text, "After that, you can delete the data of node {} that you have moved away.", old.id);
        }
    }
    text
}

fn watch(dir: &Path, plan: &Plan, first: &PreparedNode) -> String {
    // Debian's Prometheus would keep its samples in the directory of its service, which is closed to other users.
    let (scrape, samples) = (here(dir, SCRAPE), here(dir, "prometheus/data"));
    let mut text =
        format!("Watch the cluster from here:\n  prometheus --config.file={scrape} --storage.tsdb.path={samples}\n");

    if first.creation == Creation::Join {
        text.push_str("If it runs already, give it the files of that directory and let it reload (SIGHUP).\n");
    } else if first.creation == Creation::Restore && scrapes_with_tls(plan, first) {
        // The users of the backup take the place of the first ones.
        let _ = writeln!(
            text,
            "It is the user {SCRAPER}, who needs the permission `--cluster status` while permissions are on."
        );
    }
    text
}

fn remarks(plan: &Plan, node: &NodeConfig) -> String {
    let mut text = String::new();
    if node.cpus.0.is_empty() && node.shards > 1 {
        text.push_str("\nThe shards are not pinned. On a machine, `ringraft tune` proposes `cpus` from the layout of its cores.\n");
    }
    text.push_str(if plan.open {
        "\nThe cluster is open: whoever can connect to one of these ports can read and change all data.\n"
    } else {
        "\nKeep the directory operator secret and away from the nodes: whoever has authority.key can make certificates.\n"
    });
    text
}
