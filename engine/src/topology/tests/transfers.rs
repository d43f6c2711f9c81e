//! Tests the balance of leaders: few for each shard, or spread over each; equal shares; and few transfers on the way.

use std::collections::BTreeSet;

use proptest::prelude::*;
use ringraft_raft::{GroupId, Membership, NodeId};

use super::{addresses, ids};
use crate::topology::{
    Balance, GroupReport, LeaderRules, LiveNode, Placement, PlacementRules, PlanBounds, PlannedTransfer, Topology,
    plan_around,
};

const BOUNDS: PlanBounds = PlanBounds { moves_max: 4, transfers_max: 4 };

/// A cluster with three replicas of each group, all where they belong.
struct Model {
    topology: Topology,
    reports: Vec<GroupReport>,
    alive: Vec<LiveNode>,
    rules: LeaderRules,
    balance: Balance,
}

impl Model {
    /// `leaders` has, for each group, the position of its leader among its voters.
    fn new(nodes: u64, shards: u16, leaders: &[usize]) -> Self {
        let members = (1..=nodes).map(|id| (NodeId(id), addresses(id, shards)));
        let topology = Topology::initial(members, leaders.len() as u32, shards, 3).expect("a valid cluster");
        let report = |(group, position): (u32, &usize)| {
            let (group, epoch) = (GroupId(group), topology.epoch());
            let voters = topology.replicas(group);
            let membership = Membership::with(voters.to_vec(), Vec::new(), topology.learners(group));
            GroupReport {
                group,
                term: 1,
                epoch,
                leader: voters[position % voters.len()],
                membership,
                behind: Vec::new(),
            }
        };
        let reports = (0..).zip(leaders).map(report).collect();
        let alive = (1..=nodes).map(|id| LiveNode { node: NodeId(id), leader_priority: 100 }).collect();
        Self { topology, reports, alive, rules: LeaderRules::default(), balance: Balance::Shards }
    }

    fn plan(&self) -> Vec<PlannedTransfer> {
        let placing = PlacementRules::agreed(Placement::Ring);
        plan_around(&self.topology, &self.reports, &self.alive, (&self.rules, self.balance), &placing, BOUNDS).transfers
    }

    /// Makes the planned transfers until there are none, and counts them. Those that `fails` names are not made.
    fn settle_with(&mut self, mut fails: impl FnMut() -> bool) -> usize {
        let mut count = 0;
        for _ in 0..1_000 {
            let transfers = self.plan();
            if transfers.is_empty() {
                return count;
            }
            for PlannedTransfer { group, from, to } in transfers.into_iter().filter(|_| !fails()) {
                let report = self.reports.iter_mut().find(|report| report.group == group).expect("a report");
                assert!(report.leader == from && from != to && report.membership.is_voter(to));
                report.leader = to;
                count += 1;
            }
        }
        panic!("the transfers do not end");
    }

    fn settle(&mut self) -> usize {
        self.settle_with(|| false)
    }

    fn of_shard(&self, shard: u16) -> impl Iterator<Item = &GroupReport> {
        self.reports.iter().filter(move |report| report.group.0 % u32::from(self.topology.shards()) == u32::from(shard))
    }

    /// The leaders of each shard.
    fn leaders(&self) -> Vec<Vec<u64>> {
        let of = |shard| self.of_shard(shard).map(|report| report.leader.0).collect::<BTreeSet<_>>();
        (0..self.topology.shards()).map(|shard| of(shard).into_iter().collect()).collect()
    }

    /// How many groups of a shard each node leads.
    fn led(&self, shard: u16) -> Vec<usize> {
        let led_by = |live: &LiveNode| self.of_shard(shard).filter(|report| report.leader == live.node).count();
        self.alive.iter().map(led_by).collect()
    }

    /// The fewest nodes that can lead a shard, by trying every set of nodes.
    fn fewest(&self, shard: u16) -> usize {
        let covers = |set: &u32| {
            self.of_shard(shard)
                .all(|report| report.membership.voters().iter().any(|node| set >> (node.0 - 1) & 1 == 1))
        };
        (0..1 << self.alive.len()).filter(covers).map(u32::count_ones).min().expect("all nodes can") as usize
    }
}

#[test]
fn a_shard_gathers_where_group_0_is_led_and_stays_there() {
    let mut model = Model::new(3, 1, &[1, 0, 0, 0, 2, 1]);
    assert_eq!((model.settle(), model.leaders()), (4, vec![vec![2]]));
}

#[test]
fn any_other_shard_gathers_where_most_of_it_is_led() {
    let mut model = Model::new(3, 2, &[0, 1, 0, 2, 0, 2]);
    assert_eq!((model.settle(), model.leaders()), (1, vec![vec![1], vec![3]]));
}

#[test]
fn a_node_that_returns_gets_one_whole_shard() {
    let mut model = Model::new(3, 3, &[0, 1, 1].repeat(6));
    model.rules.unfit = ids(&[3]);
    assert_eq!(model.settle(), 0, "it is on probation");
    model.rules.unfit.clear();
    assert_eq!((model.settle(), model.leaders()), (6, vec![vec![1], vec![3], vec![2]]));
}

#[test]
fn an_unfit_node_may_keep_a_whole_shard_but_gets_no_part_back() {
    let mut model = Model::new(3, 1, &[0; 6]);
    model.rules.unfit = ids(&[1]);
    assert_eq!(model.settle(), 0);
    model.reports[3].leader = NodeId(3);
    assert_eq!(model.plan().iter().map(|transfer| transfer.group.0).collect::<Vec<_>>(), [5, 4, 2, 1]);
    assert_eq!((model.settle(), model.leaders()), (5, vec![vec![3]]));
}

#[test]
fn priority_comes_first() {
    let mut model = Model::new(3, 4, &[0; 24]);
    model.alive[0].leader_priority = 0;
    assert_eq!((model.settle(), model.leaders()), (24, vec![vec![2], vec![3], vec![2], vec![3]]));
}

#[test]
fn a_voter_that_is_behind_delays_only_that_group() {
    let mut model = Model::new(3, 1, &[0, 1, 1, 1]);
    model.reports[2].behind = ids(&[1]);
    assert_eq!((model.settle(), model.reports[2].leader), (2, NodeId(2)));
}

#[test]
fn a_shard_waits_where_it_is_until_the_preferred_node_has_caught_up() {
    let mut model = Model::new(3, 1, &[2]);
    (model.alive[0].leader_priority, model.reports[0].behind) = (200, ids(&[1]));
    assert_eq!(model.settle(), 0);
    model.reports[0].behind.clear();
    assert_eq!((model.settle(), model.leaders()), (1, vec![vec![1]]));
}

#[test]
fn a_shard_whose_transfers_are_refused_holds_up_no_other() {
    let model = Model::new(3, 2, &[[0, 2, 1, 1].as_slice(), &[1; 8]].concat());
    let of_shard = |shard| model.plan().iter().filter(|transfer| transfer.group.0 % 2 == shard).count();
    assert_eq!([0, 1].map(of_shard), [4, 1]);
}

#[test]
fn a_shard_with_a_silent_group_is_left_as_it_is() {
    let mut model = Model::new(3, 2, &[0, 1, 1, 2, 2, 2]);
    model.reports.remove(4);
    assert_eq!((model.settle(), model.leaders()), (1, vec![vec![1, 2], vec![3]]));
}

#[test]
fn spread_leaders_do_not_leave_a_whole_shard_to_each_node() {
    let mut model = Model { balance: Balance::Groups, ..Model::new(3, 3, &[0, 1, 2].repeat(6)) };
    assert_eq!(model.settle(), 12);
    assert_eq!([0, 1, 2].map(|shard| model.led(shard)), [[2, 2, 2]; 3]);
}

#[test]
fn spread_leaders_even_out_the_nodes_if_each_shard_has_one_group() {
    let mut model = Model { balance: Balance::Groups, ..Model::new(3, 3, &[0; 3]) };
    assert_eq!((model.settle(), model.leaders()), (2, vec![vec![1], vec![2], vec![3]]));
}

proptest! {
    #[test]
    fn spread_leaders_come_to_rest_evenly_also_if_transfers_fail(
        nodes in 1_u64..=7, shards in 1_u16..=7, leaders in prop::collection::vec(0_usize..5, 7..50), mut failures: u64,
    ) {
        let mut model = Model { balance: Balance::Groups, ..Model::new(nodes, shards, &leaders) };
        model.settle_with(|| {
            failures >>= 2;
            failures & 3 == 3
        });

        // With more nodes, the placement may not allow equal shares.
        if nodes <= 3 {
            let led: Vec<Vec<usize>> = (0..shards).map(|shard| model.led(shard)).collect();
            let totals: Vec<usize> = (0..nodes as usize).map(|node| led.iter().map(|shard| shard[node]).sum()).collect();
            let spread = |counts: &Vec<usize>| counts.iter().max().unwrap() - counts.iter().min().unwrap();
            prop_assert!(led.iter().all(|shard| spread(shard) <= 1), "{led:?}");

            // Group 0 does not move, which can leave its leader one group more.
            prop_assert!(spread(&totals) <= 2, "{led:?}");
        }
    }

    #[test]
    fn plans_end_and_move_no_pinned_group(
        nodes in 3..=7_u64,
        shards in 1..=4_u16,
        groups in prop::collection::vec((0..3_usize, prop::bool::weighted(0.3)), 4..40),
        priority in 99..=101_u32,
    ) {
        let (leaders, are_pinned): (Vec<usize>, Vec<bool>) = groups.into_iter().unzip();
        let mut model = Model::new(nodes, shards, &leaders);
        model.alive[0].leader_priority = priority;
        let pinned = model.reports.iter().filter(|report| are_pinned[report.group.0 as usize]);
        model.rules.pins = pinned.map(|report| (report.group, report.leader)).collect();
        model.settle();
        for (group, node) in &model.rules.pins {
            prop_assert_eq!(model.reports[group.0 as usize].leader, *node);
        }
    }

    #[test]
    fn shards_get_the_fewest_leaders_also_if_transfers_fail(
        nodes in 1_u64..=7, shards in 1_u16..=7, leaders in prop::collection::vec(0_usize..5, 42), mut failures: u64,
    ) {
        let mut model = Model::new(nodes, shards, &leaders[..6 * usize::from(shards)]);
        let count = model.settle_with(|| {
            failures >>= 2;
            failures & 3 == 3
        });
        prop_assert!(count <= model.reports.len(), "{count} transfers");
        let leaders = model.leaders();
        for (shard, leaders) in (0..).zip(&leaders) {
            prop_assert!(leaders.len() <= model.fewest(shard).max(if nodes > 5 { 3 } else { 0 }), "{shard}: {leaders:?}");
        }
        let shares: Vec<usize> = (1..=nodes).map(|node| leaders.iter().filter(|of| of.contains(&node)).count()).collect();
        let (least, most) = (shares.iter().min().unwrap(), shares.iter().max().unwrap());
        prop_assert!(nodes > 3 || most - least <= 1, "{shares:?}");
    }
}
