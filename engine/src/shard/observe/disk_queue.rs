//! Warns the operator that the shards of a node wait for each other at its disk.
//!
//! Each shard has its own log, so 28 shards ask for up to 28 times as many flushes as one. A disk that cannot do that
//! many makes every flush wait behind those of the other shards. Once a second each shard posts whether that may be
//! happening to it, and shard 0 warns for the whole node.
//!
//! This code does not affect behaviour.

use crate::ports::warnings::Warnings;

/// A write waits for the flush before its own too, so from this time on the slowest writes take about 10 ms.
const LONG_FLUSH_US: u64 = 4_000;
/// A log that takes this many bytes in a report interval has full batches. Fewer logs would write no less.
const FULL_BATCHES_BYTES: u64 = 8 << 20;
/// The report intervals for which shards must queue in a row, so that a pause of the disk causes no warning.
const LASTING_REPORTS: u32 = 3;

/// The flushes of a shard in the last report interval.
#[derive(Clone, Copy, Debug, Default)]
pub(in crate::shard) struct Flushes {
    pub(in crate::shard) mean_us: u64,
    pub(in crate::shard) bytes: u64,
    /// They usually take far longer than the disk has needed for one (`rounds/own_disk.rs`).
    pub(in crate::shard) are_queued: bool,
}

impl Flushes {
    fn wait_too_long(&self) -> bool {
        self.are_queued && self.mean_us >= LONG_FLUSH_US && (1..FULL_BATCHES_BYTES).contains(&self.bytes)
    }
}

/// For how many report intervals in a row several shards have queued.
#[derive(Debug, Default)]
pub(in crate::shard) struct DiskQueueWatch {
    reports: u32,
}

impl DiskQueueWatch {
    /// Once a second, with the flushes of all shards of the node.
    pub(in crate::shard) fn warn(&mut self, shards: impl Iterator<Item = Flushes>, warnings: &mut Warnings) {
        let times_us: Vec<u64> = shards.filter(Flushes::wait_too_long).map(|flushes| flushes.mean_us).collect();

        // A shard that waits alone waits for no other shard.
        self.reports = if times_us.len() >= 2 { self.reports.saturating_add(1) } else { 0 };
        if self.reports < LASTING_REPORTS {
            return;
        }

        let count = times_us.len();
        let mean_ms = times_us.iter().sum::<u64>() / count as u64 / 1_000;
        let text = format!(
            "the shards of this node queue for the disk: {count} of them wait {mean_ms} ms for each flush. Unless other \
             work keeps the disk or the cores busy, use a faster disk or fewer shards: `ringraft doctor` says how many \
             it holds, and `ringraft node shards` changes their number"
        );
        warnings.state("disk_queue", text);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const QUEUED: Flushes = Flushes { mean_us: 9_000, bytes: 400_000, are_queued: true };

    fn warnings_after(seconds: &[[Flushes; 3]]) -> Vec<String> {
        let (mut watch, mut warnings) = (DiskQueueWatch::default(), Warnings::default());
        for shards in seconds {
            watch.warn(shards.iter().copied(), &mut warnings);
        }
        warnings.texts().map(String::from).collect()
    }

    #[test]
    fn shards_that_keep_queueing_get_one_warning_with_the_remedy() {
        let said = warnings_after(&[[Flushes::default(), QUEUED, Flushes { mean_us: 13_000, ..QUEUED }]; 3]);

        assert_eq!(said.len(), 1);
        assert!(said[0].contains("2 of them wait 11 ms") && said[0].contains("fewer shards"), "{said:?}");
    }

    #[test]
    fn the_number_of_shards_is_not_blamed_for_other_causes() {
        let idle = Flushes::default();
        for (cause, seconds) in [
            ("a short queue", [[Flushes { mean_us: 3_000, ..QUEUED }; 3]; 5]),
            ("a disk that was never faster", [[Flushes { are_queued: false, ..QUEUED }; 3]; 5]),
            ("large writes", [[Flushes { bytes: 50 << 20, ..QUEUED }; 3]; 5]),
            ("a disk that has stopped", [[Flushes { bytes: 0, ..QUEUED }; 3]; 5]),
            ("one shard", [[QUEUED, idle, idle]; 5]),
            ("pauses", [[QUEUED; 3], [QUEUED; 3], [idle; 3], [QUEUED; 3], [QUEUED; 3]]),
        ] {
            assert_eq!(warnings_after(&seconds), [""; 0], "{cause}");
        }
    }
}
