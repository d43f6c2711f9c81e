//! What only the other crates of this repository use. It is no part of the promise.

#[cfg(feature = "glommio")]
pub use crate::connection::{Connection, Direction, Wait, listener};
pub use crate::excerpt::{MESSAGE_CHARS_MAX, VALUE_CHARS_MAX, excerpt, shell_word};
pub use crate::protocols::{HTTP2_BEGIN, Opening, RequestEnd, RequestProtocol, RequestTime};
pub use crate::range_groups::{groups_of_prefix, groups_of_range};
pub use crate::redis::custom::CustomVerb;
pub use crate::redis::inline::{CommandError, INLINE_BYTES_MAX, read_inline};
pub use crate::redis::pattern_prefix::matched_prefix;
pub use crate::shared_settings::with_differences;
pub use crate::status::caveat_lines;
pub use crate::status_report::*;
pub use crate::tls::keys::{is_of_other_authority, read_authorities_of, read_chain};
pub use crate::tls::lineage::successor_names;
pub use crate::wire::admin::{admin_timeout_ms, append_admin_request};
pub use crate::wire::bulletin::{BULLETIN_SINCE, Bulletin};
pub use crate::wire::command::{AdminCommand, FOLLOWS_SHARDS, drain_reply, shard_addresses, wildcard_problem};
pub use crate::wire::health::{HealthReport, STATE_BYTES_MAX, StateSize, StateSizes};
pub use crate::wire::link_test::{LINK_TEST_SINCE, LinkTest, LinkTestStep, PADDING_BYTES_MAX};
pub use crate::wire::oldest::{OLDEST_PROTOCOL_SINCE, OldestProtocol};
pub use crate::wire::pins::{PINS_SINCE, Pins};
pub use crate::wire::placement::{PLACEMENT_SINCE, append_placement};
pub use crate::wire::standing::{LogTimeReading, SNAPSHOT_WINDOW_BYTES, STANDING_SINCE, Standing};
pub use crate::wire::stranded::{STRANDED_SINCE, Stranded};
pub use crate::wire::tagged::{NO_LEASES_SINCE, Tagged, WRITING_SINCE, append_no_leases, append_writing};
pub use crate::wire::zone::{ZONE_BYTES_MAX, append_zone, is_zone, zone_doubts};
