//! The open home of settings. [`NodeConfig`](super::NodeConfig) is frozen, so every new setting is declared here.
//!
//! Invariant: none of them is `shared`. The shared ones are hashed into the handshake, so one more would keep two
//! releases from linking.

use super::declare::{SettingInfo, help_text, is_reloaded, is_shared, settings, shared_note};
use super::{NodeConfigError, values};
#[allow(unused_imports, reason = "for settings that are texts")]
use super::{declare::help_of_text, values::SettingText};

settings! {
    /// The settings that `NodeConfig` has no field for.
    pub struct AddedSettings {}
    numbers {
        /// The Redis command KEYS is refused if it would have to look at more keys than this. The shard serves nobody
        /// else while it looks.
        redis_keys_max: u32 = 100_000, 0..=100_000, "keys", "RINGRAFT_REDIS_KEYS_MAX", own + reload;
    }
    texts {}
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_added_setting_changes_the_handshake() {
        assert!(AddedSettings::SETTINGS.iter().all(|info| !info.shared));
    }
}
