//! Says how many failed nodes a prepared cluster survives, and how to raise that.
//!
//! More nodes alone do not raise it. With five nodes and three replicas, each group is on three of them, so most pairs
//! of nodes are the majority of some group. And whatever the replication factor, group 0 has at most five voters.

use ringraft_engine::topology::CONTROL_VOTERS_MAX;

use super::plan::{Creation, PreparedNode};
use super::present::PresentNode;

/// What decides how many nodes may fail.
pub(super) struct Survival {
    nodes: usize,
    /// The replication factor.
    pub(super) replicas: u32,
    /// Whether the cluster has only group 0 and no zones. The factor then limits no group.
    is_factor_unused: bool,
    origin: Origin,
}

/// Where the replication factor comes from.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Origin {
    /// The cluster is new, and begins with it.
    NewCluster,
    /// The files of a running cluster. They keep the founding factor when the real one changes.
    Files,
    /// The operator of a running cluster.
    Operator,
}

impl Survival {
    /// The cluster of the `present` and the `new` nodes. `replicas` is its factor, if the operator has given it.
    pub(super) fn of(present: &[PresentNode], new: &[PreparedNode], replicas: Option<u32>) -> Self {
        let config = &new[0].config;
        let origin = match (new[0].creation, replicas) {
            (Creation::Format | Creation::Restore, _) => Origin::NewCluster,
            (Creation::Join, None) => Origin::Files,
            (Creation::Join, Some(_)) => Origin::Operator,
        };
        Self {
            nodes: present.len() + new.len(),
            replicas: replicas.unwrap_or(config.replication_factor),
            is_factor_unused: config.groups == 1 && config.zone.0.is_empty(),
            origin,
        }
    }

    /// The voters that the factor allows the smallest group.
    fn voters_allowed(&self) -> usize {
        if self.is_factor_unused { CONTROL_VOTERS_MAX } else { CONTROL_VOTERS_MAX.min(self.replicas as usize) }
    }

    /// How many nodes may fail, whichever they are, once all groups are in place.
    pub(super) fn failures(&self) -> usize {
        (self.voters_allowed().min(self.nodes) - 1) / 2
    }

    /// The lines for the operator. None of them is indented.
    pub(super) fn describe(&self) -> String {
        let Self { nodes, replicas, .. } = *self;
        let outcome = match self.failures() {
            0 => "survives no failed node",
            1 => "survives one failed node, but not two",
            _ => "survives two failed nodes, which is the most",
        };
        let mut text = format!("With {nodes} node(s) and a replication factor of {replicas}, the cluster {outcome}.\n");
        if let Some(remedy) = self.remedy() {
            text.push_str(&remedy);
        }
        if self.origin == Origin::Files && !self.is_factor_unused {
            text.push_str(
                "That is the factor with which the cluster began. If it has another now, give it as --replicas; \
                 `ringraft status` says what the cluster survives.\n",
            );
        }
        text
    }

    /// How to survive one failure more, if that is possible.
    fn remedy(&self) -> Option<String> {
        let failures = self.failures() + 1;
        let voters = 2 * failures + 1;
        if voters > CONTROL_VOTERS_MAX {
            return None;
        }

        let is_new = self.origin == Origin::NewCluster;
        let mut actions = Vec::new();
        if self.nodes < voters {
            actions.push(if is_new {
                format!("give it {voters} machines or more")
            } else {
                format!("add {} more node(s)", voters - self.nodes)
            });
        }
        if self.voters_allowed() < voters {
            actions.push(if is_new {
                format!("end this command with `-- --replication-factor {voters}`")
            } else {
                format!("run `ringraft cluster replicas {voters}`")
            });
        }
        let count = if failures == 1 { "one" } else { "two" };
        Some(format!("To survive {count}, {}.\n", actions.join(", and ")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cluster(nodes: usize, replicas: u32, origin: Origin) -> Survival {
        Survival { nodes, replicas, is_factor_unused: false, origin }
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
            (9, 9, 2),
        ] {
            assert_eq!(cluster(nodes, replicas, Origin::Files).failures(), failures, "{nodes} nodes, {replicas}");
        }
        assert_eq!(Survival { is_factor_unused: true, ..cluster(5, 3, Origin::Files) }.failures(), 2);
    }

    #[test]
    fn the_remedy_names_only_what_is_missing() {
        let flag = "end this command with `-- --replication-factor 5`";
        for (nodes, replicas, origin, remedy) in [
            (2, 3, Origin::NewCluster, String::from("one, give it 3 machines or more")),
            (3, 3, Origin::NewCluster, format!("two, give it 5 machines or more, and {flag}")),
            (5, 3, Origin::NewCluster, format!("two, {flag}")),
            (4, 3, Origin::Files, String::from("two, add 1 more node(s), and run `ringraft cluster replicas 5`")),
            (3, 5, Origin::Operator, String::from("two, add 2 more node(s)")),
            (4, 1, Origin::Operator, String::from("one, run `ringraft cluster replicas 3`")),
        ] {
            assert_eq!(cluster(nodes, replicas, origin).remedy(), Some(format!("To survive {remedy}.\n")));
        }
        assert_eq!(cluster(7, 7, Origin::NewCluster).remedy(), None);
    }

    #[test]
    fn only_a_factor_from_old_files_is_doubted() {
        let is_doubted = |origin| cluster(4, 3, origin).describe().contains("--replicas");
        assert_eq!([Origin::NewCluster, Origin::Files, Origin::Operator].map(is_doubted), [false, true, false]);
    }
}
