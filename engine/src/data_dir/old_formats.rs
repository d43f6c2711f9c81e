//! Recognises a change of the number of shards that release 0.1.1 has left unfinished.

use super::layout::{Layout, REPAIRING};
use super::{Carry, Files};

impl Carry {
    /// The logs that a change of shards by release 0.1.1 has left unwritten; `None` if there are none.
    ///
    /// For a shard that would get a damaged group, that release wrote no log, but only an empty file `REPAIRING`. As
    /// long as that directory is in place the shard has held no replica, so the old logs still have all its votes and
    /// acknowledged entries.
    pub(crate) fn left_undone(shards: u16, layout: &Layout, files: &impl Files) -> Option<Self> {
        let old_shards = Some(layout.retired().count_shards(files)).filter(|count| *count > 0)?;
        let is_empty = |shard: &u16| {
            let marker = layout.log(*shard).join(REPAIRING);
            files.text(&marker).is_some_and(|text| text.is_empty())
                && files.list(&layout.log(*shard)) == [marker]
                && !files.has(&layout.shard(*shard, files).stamp)
        };
        let targets = (0..shards).filter(is_empty).map(|shard| (shard, layout.shard(shard, files).new)).collect();
        let carry = Self { targets, is_resumed: true, ..Self::to(shards, old_shards, &layout.retired(), files) };
        Some(carry).filter(|carry| !carry.targets.is_empty())
    }
}
