//! Tells the operator what the shards of a prepared node will ask of its disk.
//!
//! Each shard flushes its own log, and a flush writes at least one block. One shard puts many writes into each flush.
//! But 28 shards get so few each that they flush nearly every write alone: at 10,000 puts/s, that is 3.5 TB a day.

use ringraft_engine::config::NodeConfig;

use crate::command::machine::cores::{PUTS_PER_SECOND, log_bytes_min};

/// About the most flushes a second of one shard. It was measured on a disk that flushes in 80 us, with a third of
/// [`PUTS_PER_SECOND`]. A shard that gets more puts, or has a slower disk, gathers them in fewer flushes.
const SHARD_FLUSHES_MAX: u32 = 3_000;
const SECONDS_PER_DAY: f64 = 86_400.0;

/// The lines that state the load of the node's disk. `disk_shards` is the number from `ringraft doctor`, if it was
/// given. None of the lines is indented.
pub(super) fn describe(node: &NodeConfig, disk_shards: Option<u16>) -> String {
    let flushes = PUTS_PER_SECOND.min(u32::from(node.shards) * SHARD_FLUSHES_MAX);
    let terabytes = f64::from(flushes) * f64::from(node.block_bytes) * SECONDS_PER_DAY / 1e12;
    let log_mib = (u64::from(node.shards) * log_bytes_min(node)) >> 20;
    let mut text = format!(
        "\nAt {PUTS_PER_SECOND} small puts a second, a node asks its disk for up to {flushes} flushes a second, which \
         write {terabytes:.1} TB a day.\n\
         Its logs take {log_mib} MiB before they hold any data.\n"
    );

    // One shard is the least that a disk can be asked for.
    if disk_shards.is_none() && node.shards > 1 {
        text.push_str(
            "On a disk that does not keep up, fewer shards are faster. `ringraft doctor` on a machine names the most \
             that its disk holds: give that number to this command as --disk-shards.\n",
        );
    }
    text
}

/// A warning if the disk holds fewer shards than the node has.
pub(super) fn doubt(shards: u16, disk_shards: Option<u16>) -> Option<String> {
    match disk_shards.filter(|most| *most < shards)? {
        0 => Some(String::from("the disks hold not even one shard, so writes will be slow: use faster disks")),
        most => Some(format!(
            "every node has {shards} shards, but the disks hold only {most}, so writes will be slow: use faster disks, \
             or fewer shards"
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_load_follows_the_shards_and_the_settings_of_the_log() {
        let large = describe(&NodeConfig { shards: 28, ..NodeConfig::default() }, None);
        assert!(
            large.contains("10000 flushes a second, which write 3.5 TB a day") && large.contains("5376 MiB"),
            "{large}"
        );

        let small = NodeConfig { shards: 2, block_bytes: 512, segment_pool: 1, ..NodeConfig::default() };
        let small = describe(&small, None);
        assert!(
            small.contains("6000 flushes a second, which write 0.3 TB a day") && small.contains("256 MiB"),
            "{small}"
        );
    }

    #[test]
    fn the_doctor_is_named_only_if_its_number_could_change_something() {
        let names_doctor =
            |shards, most| describe(&NodeConfig { shards, ..NodeConfig::default() }, most).contains("doctor");
        assert_eq!([names_doctor(2, None), names_doctor(2, Some(2)), names_doctor(1, None)], [true, false, false]);
    }

    #[test]
    fn only_more_shards_than_the_disk_holds_are_doubted() {
        assert_eq!([doubt(28, None), doubt(3, Some(3))], [None, None]);
        assert!(doubt(4, Some(3)).is_some_and(|text| text.contains("4 shards, but the disks hold only 3")));
        assert!(doubt(1, Some(0)).is_some_and(|text| text.contains("not even one")));
    }
}
