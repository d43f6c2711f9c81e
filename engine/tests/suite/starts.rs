//! What a shard asks of its disk when it starts.

use std::collections::BTreeMap;

use ringraft_engine::shard::Shard;
use ringraft_wal::DiskOperation;
use ringraft_wal::mem::MemDisk;

use crate::cluster::{settings, wal_config};

/// Until then, the host has had no chance to report how much space the volume has.
#[test]
fn a_shard_makes_no_file_before_its_first_tick() {
    let config = wal_config(1);
    let disk = MemDisk::new(&config, 0);
    let recovered = disk.recover(&config).unwrap();
    let mut shard = Shard::from_log(settings(1, 3), config, recovered, BTreeMap::new(), Box::new(disk)).unwrap();
    assert!(shard.disk::<MemDisk>().pending().is_empty());
    shard.tick();
    assert!(
        shard
            .disk::<MemDisk>()
            .pending()
            .iter()
            .any(|operation| matches!(operation, DiskOperation::CreateSegment { .. }))
    );
}
