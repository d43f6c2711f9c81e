//! How many shards suit a machine.

/// The fewest cores on which shards should be pinned. With fewer, other work is too likely to need a shard's core.
pub(super) const PINNED_CORES_MIN: usize = 4;
/// The bound of the setting `shards`.
const SHARDS_MAX: usize = 256;

/// The number of shards that makes full use of `cores`. On a large machine, one core in eight stays free for
/// interrupts, the kernel, and HTTP and gRPC.
pub(crate) fn shards_for(cores: usize) -> u16 {
    let free = if cores < PINNED_CORES_MIN { 0 } else { cores.div_ceil(8) };
    (cores - free).clamp(1, SHARDS_MAX) as u16
}

/// A warning if a node with this number of shards leaves cores unused.
pub(crate) fn unused(shards: u16, cores: usize) -> Option<String> {
    let better = shards_for(cores);
    (shards < better).then(|| {
        format!(
            "with shards = {shards}, cores stay unused: this machine has {cores}, enough for shards = {better}. `ringraft \
             cluster prepare` chooses the number for your machines, and `ringraft node shards` changes it later"
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_chosen_for_a_machine_leaves_nothing_unused_there() {
        assert_eq!([1, 2, 3, 4, 8, 32, 1_024].map(shards_for), [1, 2, 3, 3, 7, 28, 256]);
        assert!((1..=1_024).all(|cores| unused(shards_for(cores), cores).is_none()));
        assert!(unused(1, 32).is_some_and(|text| text.contains("shards = 28") && text.contains("node shards")));
    }
}
