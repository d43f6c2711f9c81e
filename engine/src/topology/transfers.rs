//! Plans the transfers of leadership: the groups of a shard go to as few nodes as possible, and the nodes get equal shares.
//!
//! ```text
//!   the groups of a shard ──> bundles (`bundles.rs`) ──> each has a home: the node that leads most of it
//!                                                     ──> homes move until they are even (`leaders.rs`) ──> groups go home
//! ```
//! A commit round costs the same for one group as for all groups of a shard, so a shard with one leader needs the
//! fewest rounds.
//!
//! A *bundle* is a set of groups that one node should lead, and that node is the bundle's *home*. A group is *settled*
//! if its members match its target placement. A node is *fit* unless `LeaderRules::unfit` lists it.
//!
//! Invariants:
//! - A group goes only to a voter that is alive, fit and up to date, and that has the highest priority among those.
//! - A transfer to a bundle's home makes that node lead more of the bundle. So the next plan continues where this one
//!   has stopped.
//! - A group whose leader an operator has pinned does not move, and a bundle keeps its home if that node leads such a
//!   group.
//! - If a group of a shard is changing its members or has no report, the shard's leaders stay, except for those that
//!   `must_go`.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use ringraft_raft::{GroupId, NodeId};

use super::CONTROL_GROUP;
use super::bundles::bundle;
use super::leaders::{Elsewhere, Leaders, LedGroup, Move};
use super::reports::{ControllerView, GroupReport};

/// The unit in which leadership is spread evenly over the nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Balance {
    /// Whole shards, as far as the placement of their groups allows.
    Shards,
    /// Single groups, in each shard by itself.
    Groups,
}

/// A request to transfer a group's leadership to another voter.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PlannedTransfer {
    /// The group.
    pub group: GroupId,
    /// The current leader, which receives the request.
    pub from: NodeId,
    /// The intended leader.
    pub to: NodeId,
}

/// Groups that one node should lead.
struct Bundle<'a> {
    /// In the order of the groups. Empty if none of them has a report.
    reports: Vec<&'a GroupReport>,
    /// The node that should lead these groups, once it is chosen.
    home: Option<NodeId>,
    /// Whether its groups may change their leaders for the sake of balance.
    is_settled: bool,
}

/// Plans at most `transfers_max` transfers: first away from leaders that are leaving or have a lower priority, then to
/// even out the leaders. With `Balance::Shards` the limit applies to each shard separately, so that a shard whose
/// transfers are refused does not delay the others.
pub(super) fn transfers(view: &ControllerView<'_>, balance: Balance, transfers_max: usize) -> Vec<PlannedTransfer> {
    let (bundles, moved) = match balance {
        Balance::Shards => gather(view, transfers_max),
        Balance::Groups => spread(view, transfers_max),
    };

    let mut transfers = Vec::new();
    for bundle in &bundles {
        for report in bundle.reports.iter().rev().filter(|report| must_go(view, report)) {
            let candidates = candidates(view, report);
            let other = candidates.iter().copied().find(|node| !view.is_leaving(*node));
            let to = bundle.home.filter(|home| candidates.contains(home)).or(other);
            transfers.extend(to.map(|to| transfer(report, to)));
        }
    }
    let others = (0..bundles.len()).filter(|position| !moved.contains(position));
    for bundle in moved.iter().copied().chain(others).map(|position| &bundles[position]) {
        if !bundle.is_settled {
            continue;
        }
        let Some(home) = bundle.home else { continue };
        // Group 0 goes last, because its leader makes this plan.
        let away = bundle.reports.iter().rev().filter(|report| report.leader != home && !view.is_pinned(report));
        let able = away.filter(|report| !must_go(view, report) && candidates(view, report).contains(&home));
        transfers.extend(able.map(|report| transfer(report, home)));
    }
    let mut counts = vec![0; if balance == Balance::Shards { view.topology.shards().into() } else { 1 }];
    transfers.retain(|transfer| {
        let position = transfer.group.0 as usize % counts.len();
        counts[position] += 1;
        counts[position] <= transfers_max
    });
    transfers
}

fn transfer(report: &GroupReport, to: NodeId) -> PlannedTransfer {
    PlannedTransfer { group: report.group, from: report.leader, to }
}

/// Makes few bundles of each shard, and evens out all of them together. Also returns what [`even_out`] does.
fn gather<'a>(view: &ControllerView<'a>, moves_max: usize) -> (Vec<Bundle<'a>>, Vec<usize>) {
    let mut bundles: Vec<_> = (0..view.topology.shards()).flat_map(|shard| bundles_of_shard(view, shard)).collect();
    let moved = even_out(view, &mut bundles, Elsewhere::default(), moves_max);
    (bundles, moved)
}

/// Makes a bundle of each group, and evens out each shard by itself. Even totals would not be enough: each node could
/// then lead one whole shard, on one core. Also returns what [`even_out`] does.
fn spread<'a>(view: &ControllerView<'a>, moves_max: usize) -> (Vec<Bundle<'a>>, Vec<usize>) {
    let singly = |shard| groups_of_shard(view, shard).map(|group| as_it_is(view, &[group])).collect();
    let shards: Vec<Vec<Bundle<'a>>> = (0..view.topology.shards()).map(singly).collect();
    let mut elsewhere = Elsewhere::default();
    for of_shard in &shards {
        count_homes(&mut elsewhere, of_shard, 1);
    }

    let mut bundles = Vec::new();
    let mut moved = Vec::new();
    for mut of_shard in shards {
        count_homes(&mut elsewhere, &of_shard, -1);
        let positions = even_out(view, &mut of_shard, elsewhere.clone(), moves_max - moved.len());
        count_homes(&mut elsewhere, &of_shard, 1);

        moved.extend(positions.into_iter().map(|position| bundles.len() + position));
        bundles.append(&mut of_shard);
    }
    (bundles, moved)
}

/// Adds `change` to the count of each bundle's home.
fn count_homes(counts: &mut Elsewhere, bundles: &[Bundle<'_>], change: isize) {
    for bundle in bundles {
        let count = match bundle.home {
            Some(home) => counts.led.entry(home).or_default(),
            None => &mut counts.unknown,
        };
        *count = count.saturating_add_signed(change);
    }
}

fn groups_of_shard(view: &ControllerView<'_>, shard: u16) -> impl Iterator<Item = GroupId> + use<> {
    (u32::from(shard)..view.topology.groups()).step_by(view.topology.shards().into()).map(GroupId)
}

fn bundles_of_shard<'a>(view: &ControllerView<'a>, shard: u16) -> Vec<Bundle<'a>> {
    let groups: Vec<GroupId> = groups_of_shard(view, shard).collect();
    let whole = as_it_is(view, &groups);
    // Form the bundles without regard to which voters lag, because that changes by the second. Lag only decides when a
    // group is transferred, not to which node.
    let able: Vec<Vec<NodeId>> = whole.reports.iter().map(|report| best_voters(view, report, &[])).collect();
    if !whole.is_settled || able.iter().any(Vec::is_empty) {
        return vec![Bundle { is_settled: false, ..whole }];
    }
    let ranks = |nodes: &Vec<NodeId>| nodes.iter().map(|node| view.topology.rank(shard, *node)).collect();
    let positions = bundle(&able.iter().map(ranks).collect::<Vec<_>>(), view.topology.nodes().len());
    let to_bundle = |positions: Vec<usize>| {
        let reports: Vec<&GroupReport> = positions.iter().map(|position| whole.reports[*position]).collect();
        let home =
            main_leader(&reports, |report| positions.iter().all(|position| able[*position].contains(&report.leader)));
        Bundle { reports, home, is_settled: true }
    };
    positions.into_iter().map(to_bundle).collect()
}

/// Makes one bundle of these groups, with one of their current leaders as its home.
fn as_it_is<'a>(view: &ControllerView<'a>, groups: &[GroupId]) -> Bundle<'a> {
    let reports: Vec<&GroupReport> = groups.iter().filter_map(|group| view.report(*group)).collect();
    let home = main_leader(&reports, |report| !must_go(view, report));
    Bundle { reports, home, is_settled: groups.iter().all(|group| view.is_settled(*group)) }
}

/// The leader of group 0 if that group is among `reports`, else the node that leads most of them. Only leaders for
/// which `may_stay` holds are considered.
fn main_leader(reports: &[&GroupReport], may_stay: impl Fn(&GroupReport) -> bool) -> Option<NodeId> {
    let mut led: BTreeMap<NodeId, Vec<&GroupReport>> = BTreeMap::new();
    reports.iter().for_each(|report| led.entry(report.leader).or_default().push(report));
    let staying = led.into_iter().filter(|(_, reports)| may_stay(reports[0]));
    let main = staying.min_by_key(|(_, reports)| (reports[0].group != CONTROL_GROUP, Reverse(reports.len())));
    main.map(|(node, _)| node)
}

/// Assigns a home to each bundle without one, and changes the home of at most `moves_max` bundles to even out the load.
/// Returns the positions of the changed bundles, in the order in which they should move.
fn even_out(
    view: &ControllerView<'_>,
    bundles: &mut [Bundle<'_>],
    elsewhere: Elsewhere,
    moves_max: usize,
) -> Vec<usize> {
    let staying = view.topology.placeable().map(|node| node.id).filter(|node| view.is_alive(*node));
    let mut leaders = Leaders::new(staying).beside(elsewhere);
    for (position, bundle) in (0..).zip(bundles.iter()) {
        let Some(first) = bundle.reports.first() else {
            leaders.count_unknown();
            continue;
        };
        let Some(home) = bundle.home else { continue };
        leaders.count(home);
        let is_held = bundle.reports.iter().any(|report| report.leader == home && view.is_pinned(report));
        // Group 0 stays, because its leader runs the controller.
        if bundle.is_settled && !is_held && first.group != CONTROL_GROUP {
            leaders.offer(LedGroup { group: position, leader: home, candidates: candidates_of_all(view, bundle) });
        }
    }
    for bundle in bundles.iter_mut().filter(|bundle| bundle.home.is_none()) {
        let candidates = candidates_of_all(view, bundle);
        let leader = main_leader(&bundle.reports, |report| candidates.contains(&report.leader));
        bundle.home = leader.or_else(|| leaders.least(candidates));
        bundle.home.into_iter().for_each(|home| leaders.count(home));
    }
    let follow = |Move { group: position, to }| {
        bundles[position as usize].home = Some(to);
        position as usize
    };
    leaders.even_out(moves_max).into_iter().map(follow).collect()
}

/// Whether the leader of a group is leaving, or another voter of the settled group has a higher priority.
fn must_go(view: &ControllerView<'_>, report: &GroupReport) -> bool {
    let best = candidates(view, report).first().and_then(|node| view.priority(*node));
    let is_outranked = view.priority(report.leader).zip(best).is_some_and(|(own, best)| own < best);
    view.is_leaving(report.leader) || (is_outranked && !view.is_pinned(report) && view.is_settled(report.group))
}

/// The nodes that could take over every group of a bundle now.
fn candidates_of_all(view: &ControllerView<'_>, bundle: &Bundle<'_>) -> Vec<NodeId> {
    let each = bundle.reports.iter().map(|report| candidates(view, report));
    each.reduce(|all, next| all.into_iter().filter(|node| next.contains(node)).collect()).unwrap_or_default()
}

/// The nodes that could take over a group now.
fn candidates(view: &ControllerView<'_>, report: &GroupReport) -> Vec<NodeId> {
    best_voters(view, report, &report.behind)
}

/// The live, fit voters of a group that are not `behind`. Nodes that stay are preferred, and then only those with the highest
/// priority remain. The current leader counts even if it is unfit, because it hands the group over by itself if it
/// must.
fn best_voters(view: &ControllerView<'_>, report: &GroupReport, behind: &[NodeId]) -> Vec<NodeId> {
    if report.membership.is_joint() {
        return Vec::new();
    }
    let is_fit = |node: &NodeId| *node == report.leader || !view.rules.unfit.contains(node);
    let voters = report.membership.voters().iter().copied().filter(is_fit);
    let able: Vec<NodeId> = voters.filter(|node| view.is_alive(*node) && !behind.contains(node)).collect();
    let target = view.topology.replicas(report.group);
    let staying: Vec<NodeId> =
        able.iter().copied().filter(|node| target.contains(node) && !view.is_leaving(*node)).collect();
    let fit = if staying.is_empty() { able } else { staying };
    let best = fit.iter().filter_map(|node| view.priority(*node)).max();
    fit.into_iter().filter(|node| view.priority(*node) == best).collect()
}
