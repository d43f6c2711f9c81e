//! Says how many failed nodes a prepared cluster survives, and how to raise that.
//!
//! More nodes alone do not raise it. With five nodes and three replicas, each group is on three of them, so most pairs
//! of nodes are the majority of some group. Group 0 is never the weakest: it has five voters, or as many as the factor.

use std::collections::BTreeMap;

use ringraft_engine::config::{NodeConfig, default_replication_factor};
use ringraft_engine::topology::REPLICATION_FACTOR_MAX;

use super::plan::{Creation, Plan, PreparedNode};
use super::present::PresentNode;

/// The voters of group 0 with any lower factor, if the cluster has that many nodes.
const CONTROL_VOTERS: usize = 5;
/// The numbers of failures, up to one more than the highest factor survives.
const COUNTS: [&str; REPLICATION_FACTOR_MAX as usize / 2 + 2] = ["no", "one", "two", "three", "four", "five"];

const COST_OF_FIVE: &str = "\
Five replicas take two thirds more memory, disk space and disk writes than three, and leaders send twice as much. For \
three, which survive one failed node, end this command with `-- --replication-factor 3`.
";

/// What decides how many nodes may fail.
pub(super) struct Survival {
    nodes: usize,
    /// The replication factor.
    pub(super) replicas: u32,
    /// Whether the cluster has only group 0 and no zones. The factor then limits no group.
    is_factor_unused: bool,
    origin: Origin,
    /// The number of nodes in each zone. Empty unless every node has a zone.
    zone_sizes: Vec<usize>,
    /// Whether the others take over the groups of a lost node.
    rebuilds: bool,
}

/// Where the replication factor comes from.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Origin {
    /// The cluster is new, and the number of its machines decides.
    Machines,
    /// The cluster is new, and the operator or a backup decides.
    NewCluster,
    /// The files of a running cluster. They keep the founding factor when the real one changes.
    Files,
    /// The operator of a running cluster.
    Operator,
}

impl Survival {
    /// The cluster of the `present` and the `new` nodes. `replicas` is its factor, if the operator has given it.
    pub(super) fn of(plan: &Plan, present: &[PresentNode], new: &[PreparedNode], replicas: Option<u32>) -> Self {
        let config = &new[0].config;
        let origin = match (new[0].creation, replicas) {
            (Creation::Format | Creation::Restore, _) if plan.has_default_factor => Origin::Machines,
            (Creation::Format | Creation::Restore, _) => Origin::NewCluster,
            (Creation::Join, None) => Origin::Files,
            (Creation::Join, Some(_)) => Origin::Operator,
        };
        Self {
            nodes: present.len() + new.len(),
            replicas: replicas.unwrap_or(config.replication_factor),
            is_factor_unused: config.groups == 1 && config.zone.0.is_empty(),
            origin,
            zone_sizes: zone_sizes(present, new),
            rebuilds: config.rebuild_after_ms > 0,
        }
    }

    /// The voters that the factor allows the smallest group.
    fn voters_allowed(&self) -> usize {
        let replicas = self.replicas as usize;
        if self.is_factor_unused { replicas.max(CONTROL_VOTERS) } else { replicas }
    }

    /// How many nodes may fail, whichever they are, once all groups are in place.
    pub(super) fn failures(&self) -> usize {
        (self.voters_allowed().min(self.nodes) - 1) / 2
    }

    /// Whether a group with this many voters can be placed so that it keeps its majority without any one zone.
    fn survives_a_zone(&self, voters: usize) -> bool {
        let minority = (voters - 1) / 2;
        let safe_places: usize = self.zone_sizes.iter().map(|nodes| minority.min(*nodes)).sum();
        safe_places >= voters
    }

    /// The lines for the operator. None of them is indented.
    pub(super) fn describe(&self) -> String {
        let Self { nodes, replicas, .. } = *self;
        let outcome = match self.failures() {
            0 => String::from("no failed node"),
            1 => String::from("one failed node, but not two"),
            failures => format!("{} failed nodes, but not {}", COUNTS[failures], COUNTS[failures + 1]),
        };
        let mut text =
            format!("With {nodes} node(s) and a replication factor of {replicas}, the cluster survives {outcome}.\n");
        if let Some(remedy) = self.remedy() {
            text.push_str(&remedy);
        }
        if self.origin == Origin::Files && !self.is_factor_unused {
            text.push_str(
                "That is the factor with which the cluster began. If it has another now, give it as --replicas; \
                 `ringraft status` says what the cluster survives.\n",
            );
        }

        // The operator has not asked for more than three replicas, and may not want them.
        let usual = NodeConfig::default().replication_factor;
        if self.origin == Origin::Machines && replicas > usual && !self.is_factor_unused {
            text.push_str(COST_OF_FIVE);
            if self.survives_a_zone(usual as usize) && !self.survives_a_zone(replicas as usize) {
                text.push_str(
                    "WARNING: with these zones, three replicas survive the loss of any zone, but five do not. Five need \
                     five machines of which no three share a zone.\n",
                );
            }
        }

        let has_spare_node = nodes > self.voters_allowed();
        if self.rebuilds && has_spare_node && self.failures() > 0 {
            text.push_str("If a node stays away for rebuild_after_ms, the others take over its groups.\n");
        }
        text
    }

    /// How to survive one failure more, if that is possible.
    fn remedy(&self) -> Option<String> {
        let failures = self.failures() + 1;
        let voters = 2 * failures + 1;
        if voters > REPLICATION_FACTOR_MAX as usize {
            return None;
        }

        let is_new = matches!(self.origin, Origin::Machines | Origin::NewCluster);
        let mut actions = Vec::new();
        if self.nodes < voters {
            actions.push(if is_new {
                format!("give it {voters} machines or more")
            } else {
                format!("add {} more node(s)", voters - self.nodes)
            });
        }

        let comes_with_machines =
            self.origin == Origin::Machines && default_replication_factor(voters) as usize >= voters;
        if self.voters_allowed() < voters && !comes_with_machines {
            actions.push(if is_new {
                format!("end this command with `-- --replication-factor {voters}`")
            } else {
                format!("run `ringraft cluster replicas {voters}`")
            });
        }
        Some(format!("To survive {}, {}.\n", COUNTS[failures], actions.join(", and ")))
    }
}

/// The number of nodes in each zone. Zones count only when every node has one.
fn zone_sizes(present: &[PresentNode], new: &[PreparedNode]) -> Vec<usize> {
    let of_present = present.iter().map(|node| node.values["zone"].as_str());
    let of_new = new.iter().map(|node| node.config.zone.0.as_str());

    let mut sizes = BTreeMap::new();
    for zone in of_present.chain(of_new) {
        *sizes.entry(zone).or_default() += 1;
    }
    if sizes.contains_key("") { Vec::new() } else { sizes.into_values().collect() }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cluster(nodes: usize, replicas: u32, origin: Origin) -> Survival {
        Survival { nodes, replicas, is_factor_unused: false, origin, zone_sizes: Vec::new(), rebuilds: true }
    }

    #[test]
    fn the_smallest_group_decides_how_many_nodes_may_fail() {
        for (nodes, replicas, failures) in [
            (1, 3, 0),
            (2, 3, 0),
            (3, 3, 1),
            (5, 1, 0),
            (5, 2, 0),
            (5, 3, 1),
            (5, 4, 1),
            (4, 5, 1),
            (5, 5, 2),
            (6, 7, 2),
            (7, 7, 3),
            (9, 9, 4),
        ] {
            assert_eq!(cluster(nodes, replicas, Origin::Files).failures(), failures, "{nodes} nodes, {replicas}");
        }
        for (replicas, failures) in [(3, 2), (7, 3)] {
            assert_eq!(Survival { is_factor_unused: true, ..cluster(7, replicas, Origin::Files) }.failures(), failures);
        }
        assert!(cluster(9, 9, Origin::Files).describe().contains("survives four failed nodes, but not five"));
    }

    #[test]
    fn the_remedy_names_only_what_is_missing() {
        let flag = "end this command with `-- --replication-factor 5`";
        for (nodes, replicas, origin, remedy) in [
            (2, 3, Origin::NewCluster, String::from("one, give it 3 machines or more")),
            (3, 3, Origin::NewCluster, format!("two, give it 5 machines or more, and {flag}")),
            (3, 3, Origin::Machines, String::from("two, give it 5 machines or more")),
            (5, 3, Origin::NewCluster, format!("two, {flag}")),
            (7, 5, Origin::Machines, String::from("three, end this command with `-- --replication-factor 7`")),
            (4, 3, Origin::Files, String::from("two, add 1 more node(s), and run `ringraft cluster replicas 5`")),
            (3, 5, Origin::Operator, String::from("two, add 2 more node(s)")),
            (4, 1, Origin::Operator, String::from("one, run `ringraft cluster replicas 3`")),
        ] {
            assert_eq!(cluster(nodes, replicas, origin).remedy(), Some(format!("To survive {remedy}.\n")));
        }
        assert_eq!(cluster(9, 9, Origin::NewCluster).remedy(), None);
    }

    #[test]
    fn only_a_factor_from_old_files_is_doubted() {
        let is_doubted = |origin| cluster(4, 3, origin).describe().contains("--replicas");
        assert_eq!([Origin::NewCluster, Origin::Files, Origin::Operator].map(is_doubted), [false, true, false]);
    }
}
