//! A group with a healthy majority serves its clients, whatever is wrong with the other nodes.
//!
//! `world/probes.rs` reads, writes and deletes a key of each such group, again and again. A probe may fail only if it began
//! in the group's grace period, and the time for which the group has served then begins anew.

use std::collections::BTreeMap;

use super::{Checked, Violation};

/// In this time TCP gives up dead connections, and the members of the majority catch up.
pub(crate) const GRACE_US: u64 = 20_000_000;

/// A group that must serve.
#[derive(Debug)]
struct Duty {
    since_us: u64,
    grace_us: u64,
    /// When the first and the last probe succeeded, with no failure in between.
    served_us: Option<(u64, u64)>,
}

/// The groups that must serve.
#[derive(Debug, Default)]
pub(crate) struct Service(BTreeMap<u32, Duty>);

impl Service {
    /// Notes whether a group has a healthy majority.
    pub(crate) fn observe(&mut self, group: u32, has_majority: bool, now_us: u64) {
        if has_majority {
            self.0.entry(group).or_insert(Duty { since_us: now_us, grace_us: GRACE_US, served_us: None });
        } else {
            self.0.remove(&group);
        }
    }

    /// Gives all groups a new grace period, because the healthy nodes are others now.
    pub(crate) fn begin_grace(&mut self, now_us: u64) {
        self.0.values_mut().for_each(|duty| *duty = Duty { since_us: now_us, grace_us: GRACE_US, served_us: None });
    }

    /// Demands that all `groups` serve from now on, whatever they were granted before.
    pub(crate) fn demand_all(&mut self, groups: u32, now_us: u64) {
        self.0 = (0..groups).map(|group| (group, Duty { since_us: now_us, grace_us: 0, served_us: None })).collect();
    }

    /// The groups that have a healthy majority.
    pub(crate) fn groups(&self) -> impl Iterator<Item = u32> {
        self.0.keys().copied()
    }

    pub(crate) fn must_serve(&self, group: u32) -> bool {
        self.0.contains_key(&group)
    }

    pub(crate) fn on_success(&mut self, group: u32, now_us: u64) {
        if let Some(duty) = self.0.get_mut(&group) {
            duty.served_us = Some((duty.served_us.map_or(now_us, |(first_us, _)| first_us), now_us));
        }
    }

    pub(crate) fn on_failure(&mut self, group: u32, began_us: u64, failure: &str) -> Checked {
        let Some(duty) = self.0.get_mut(&group) else { return Ok(()) };
        duty.served_us = None;
        if began_us < duty.since_us + duty.grace_us {
            return Ok(());
        }
        let seen = format!("group {group} has had a healthy majority since {} us, and {failure}", duty.since_us);
        Err(Violation::new("a majority serves its clients", seen))
    }

    /// For how long all those groups have served; `None` if there are none.
    pub(crate) fn served_us(&self) -> Option<u64> {
        self.0.values().map(|duty| duty.served_us.map_or(0, |(first_us, last_us)| last_us - first_us)).min()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_failure_after_the_grace_period_is_too_many_whatever_other_groups_lack() {
        let mut service = Service::default();
        service.observe(0, true, 0);
        service.observe(1, false, 0);
        service.on_success(0, 1);
        assert_eq!(service.on_failure(0, GRACE_US - 1, ""), Ok(()));
        service.on_success(0, GRACE_US);
        service.on_success(0, GRACE_US + 5);
        assert_eq!(service.served_us(), Some(5));
        assert_eq!(service.on_failure(1, 2 * GRACE_US, ""), Ok(()));
        assert!(service.on_failure(0, 2 * GRACE_US, "").is_err());
    }

    #[test]
    fn a_demand_ends_the_grace_period_of_every_group() {
        let mut service = Service::default();
        service.observe(0, true, 0);
        service.demand_all(2, 100);
        service.observe(1, true, 105);
        for group in 0..2 {
            assert_eq!(service.on_failure(group, 99, ""), Ok(()));
            assert!(service.on_failure(group, 100, "").is_err());
        }
    }
}
