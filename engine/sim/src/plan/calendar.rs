//! The wall clocks of a run. They differ a little, and any set of them is set wrongly and corrected, at any time.
//!
//! Invariant: a clock is a function of the seed, the node and true time. Wrong clocks stay wrong when the faults end.

use super::{MILLISECOND_US, SECOND_US};
use crate::random::Random;

const START_MS: u64 = 1_700_000_000_000;
const DAY_MS: u64 = 86_400_000;
/// The interval between the jumps of a restless clock, in microseconds.
const JUMP_US: u64 = 3 * SECOND_US;
/// A restless clock jumps to anywhere within a span of this many milliseconds.
const JUMP_MS: u64 = 10_000;

/// From this moment on, these clocks are wrong by this much.
#[derive(Clone, Debug)]
struct Setting {
    at_us: u64,
    /// One bit for each node.
    nodes: u64,
    off_ms: i64,
}

/// The wall clocks of the machines.
#[derive(Clone, Debug, Default)]
pub(crate) struct Calendar {
    seed: u64,
    /// The most that two clocks differ while nobody sets them.
    apart_ms: u64,
    is_restless: bool,
    /// In the order of their times.
    settings: Vec<Setting>,
}

impl Calendar {
    /// Draws the clocks of `nodes` machines, which are set until `until_us`.
    pub(super) fn draw(seed: u64, nodes: usize, until_us: u64) -> Self {
        let random = &mut Random::stream(seed, "calendars");
        let mut calendar = Self {
            seed,
            apart_ms: *random.pick(&[0, 20, 500]),
            is_restless: random.chance(100_000),
            settings: Vec::new(),
        };
        let (all, one) = (u64::MAX, 1 << random.below(nodes as u64));
        let is_only_one = random.chance(400_000);
        let count = if random.chance(400_000) { random.between(1, 8) } else { 0 };
        for _ in 0..count {
            let some = random.number();
            let nodes = if is_only_one { one } else { *random.pick(&[one, some, all, all]) };
            let off_ms = random.magnitude(100, DAY_MS).cast_signed() * *random.pick(&[-1, 0, 1, 1]);
            // A new log takes its time from clocks that are wrong from the start.
            let at_us = if random.chance(150_000) { 0 } else { random.below(until_us) };
            calendar.settings.push(Setting { at_us, nodes, off_ms });
        }
        calendar.settings.sort_by_key(|setting| setting.at_us);
        calendar
    }

    /// Clocks that are all set together: when, and how wrong they are from then on.
    pub(crate) fn set_together(settings: &[(u64, i64)]) -> Self {
        let settings = settings.iter().map(|&(at_us, off_ms)| Setting { at_us, nodes: u64::MAX, off_ms }).collect();
        Self { settings, ..Self::default() }
    }

    /// Clocks of which one is wrong by `off_ms` from `at_us` on.
    pub(crate) fn set_one(node: usize, at_us: u64, off_ms: i64) -> Self {
        Self { settings: vec![Setting { at_us, nodes: 1 << node, off_ms }], ..Self::default() }
    }

    /// When clocks are set.
    pub(crate) fn settings_us(&self) -> impl Iterator<Item = u64> {
        self.settings.iter().map(|setting| setting.at_us)
    }

    /// Whether any clock ever jumps.
    pub(super) fn jumps(&self) -> bool {
        self.is_restless || !self.settings.is_empty()
    }

    /// Whether the clocks show true time, as far as NTP sees to that.
    pub(super) fn is_right(&self) -> bool {
        !self.jumps() && self.apart_ms <= 20
    }

    /// The moment at which a right clock shows this.
    pub(crate) fn true_us(unix_ms: u64) -> u64 {
        unix_ms.saturating_sub(START_MS) * MILLISECOND_US
    }

    /// How far a node's clock is ahead of true time.
    fn off_ms(&self, node: usize, now_us: u64) -> i64 {
        let jump = if self.is_restless { now_us / JUMP_US } else { 0 };
        let random = &mut Random::stream(self.seed ^ (node as u64 + 1) << 32 ^ jump, "calendar");
        let skew_ms = random.below(if self.is_restless { JUMP_MS } else { self.apart_ms + 1 });
        let set = self.settings.iter().rfind(|setting| setting.at_us <= now_us && setting.nodes >> node & 1 == 1);
        skew_ms.cast_signed() + set.map_or(0, |setting| setting.off_ms)
    }

    /// A node's wall clock, in milliseconds since 1970.
    pub(crate) fn unix_ms(&self, node: usize, now_us: u64) -> u64 {
        (START_MS + now_us / MILLISECOND_US).strict_add_signed(self.off_ms(node, now_us))
    }

    /// The least and the most that a node's clock is ahead between two moments.
    pub(crate) fn off_range_ms(&self, node: usize, from_us: u64, until_us: u64) -> (i64, i64) {
        let jumps = (from_us / JUMP_US + 1..=until_us / JUMP_US).map(|jump| jump * JUMP_US);
        let settings =
            self.settings.iter().map(|setting| setting.at_us).filter(|at_us| (from_us..=until_us).contains(at_us));
        let offs = jumps.chain(settings).chain([from_us]).map(|at_us| self.off_ms(node, at_us));
        offs.fold((i64::MAX, i64::MIN), |(least, most), off_ms| (least.min(off_ms), most.max(off_ms)))
    }
}
