//! Fetches the keys of a pipeline's next commands into the CPU caches together.
//!
//! A group does that for the ordinary reads that it answers together. But an early read is looked up when its command is
//! taken (`early.rs`), so each would wait for memory on its own.

use ringraft_net::limits::KEY_BYTES_MAX;
use ringraft_net::redis::{Arguments, Read};
use ringraft_net::slots;

use super::port::RedisPort;
use crate::state_machine::{KeyPrefetch, PREFETCH_KEYS_MAX};

/// Fetches the keys of the first commands in `bytes`. Returns how many commands that covers, at least one.
pub(super) fn prefetch(mut bytes: &[u8], arguments: &mut Arguments, shard: &RedisPort<'_>) -> usize {
    let bytes_max = shard.limits().frame_bytes_max;
    let mut keys = KeyPrefetch::default();
    let mut commands = 0;
    while commands < PREFETCH_KEYS_MAX
        && let Ok(Read::Whole(length)) = arguments.read(bytes, bytes_max)
    {
        // Nearly all reads have their key as the first argument, and a wrong guess does no harm.
        if let Some(key) = arguments.words(bytes).get(1)
            && key.len() <= KEY_BYTES_MAX
            && let Some(replica) = shard.groups.get(shard.group_of(slots::slot(key)))
        {
            replica.state.machine().add_to_prefetch(key, &mut keys);
        }
        bytes = &bytes[length..];
        commands += 1;
    }

    keys.fetch();
    commands.max(1)
}
