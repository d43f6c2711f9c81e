//! Configuration of one core: every knob with its unit, default and bounds, declared once.
//!
//! Relations: `2 * heartbeat_ticks <= election_ticks_min`, `1.5 * election_ticks_min <= election_ticks_max`;
//! `append_bytes_max <= inflight_bytes_max`.
//!
//! Deliberately absent: switches for pre-vote and check-quorum,
//! which are always on.

use crate::ids::NodeId;
use core::{fmt, ops::Deref};

/// The configuration as the host supplies it, not yet validated.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Config {
    /// The node this core runs on.
    pub id: NodeId,
    /// Shortest election timeout; also how long a node refuses votes after a message from a leader. At least `2 *
    /// heartbeat_ticks`.
    pub election_ticks_min: u32,
    /// Election timeouts are drawn from `election_ticks_min..election_ticks_max`. A leader steps down if no majority
    /// responds for this long. Above `election_ticks_min`.
    pub election_ticks_max: u32,
    /// Ticks between two heartbeats of a leader. At least 1.
    pub heartbeat_ticks: u32,
    /// Maximum bytes of records in one `AppendEntries`; a single entry may exceed it. At least 1.
    pub append_bytes_max: u32,
    /// Maximum bytes of records in flight to one follower; a single entry may exceed it. At least `append_bytes_max`.
    pub inflight_bytes_max: u64,
    /// Minimum catch-up rate of a throttled member; 0 disables throttling. A member is throttled if it lacks more
    /// committed entries than fit in one message while new entries are committed without it.
    pub catch_up_bytes_per_tick: u64,
    /// Maximum bytes of uncommitted records; a single entry may exceed it. At least 1.
    pub uncommitted_bytes_max: u64,
    /// Minimum time between two ticks. 0 means unknown: this node then does not support a leader's lease.
    pub tick_us: u64,
    /// Maximum difference between the clock rates of two nodes; leases are shortened by it. At most 100, which disables
    /// leases.
    pub lease_drift_percent: u32,
    /// Seed of the election jitter. Mixed with `id`, so nodes may share one.
    pub seed: u64,
}

/// Minimum number of distinct election timeouts.
const ELECTION_SPREAD_MIN: u32 = 4;

impl Config {
    /// The defaults. They suit a tick of 10 ms: elections after 0.5 to 1 s of silence, heartbeats every 50 ms.
    #[must_use]
    pub const fn new(id: NodeId, seed: u64) -> Self {
        Self {
            id,
            election_ticks_min: 50,
            election_ticks_max: 100,
            heartbeat_ticks: 5,
            append_bytes_max: 1 << 20,
            inflight_bytes_max: 8 << 20,
            catch_up_bytes_per_tick: 0,
            uncommitted_bytes_max: 64 << 20,
            tick_us: 0,
            lease_drift_percent: 100,
            seed,
        }
    }

    /// Checks the bounds. A core can only be created from a validated configuration.
    pub fn validate(self) -> Result<ValidConfig, ConfigError> {
        if self.heartbeat_ticks == 0 {
            return Err(ConfigError::HeartbeatTicksZero);
        }
        if self.election_ticks_min < self.heartbeat_ticks.saturating_mul(2) {
            return Err(ConfigError::ElectionTicksMinTooSmall);
        }
        let spread = (self.election_ticks_min / 2).max(ELECTION_SPREAD_MIN);
        if self.election_ticks_max < self.election_ticks_min.saturating_add(spread) {
            return Err(ConfigError::ElectionTicksMaxTooSmall);
        }
        if self.append_bytes_max == 0 {
            return Err(ConfigError::AppendBytesMaxZero);
        }
        if self.inflight_bytes_max < u64::from(self.append_bytes_max) {
            return Err(ConfigError::InflightBytesMaxTooSmall);
        }
        if self.uncommitted_bytes_max == 0 {
            return Err(ConfigError::UncommittedBytesMaxZero);
        }
        if self.lease_drift_percent > 100 {
            return Err(ConfigError::LeaseDriftPercentTooLarge);
        }
        Ok(ValidConfig(self))
    }
}

/// A configuration within its bounds.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ValidConfig(Config);

impl Deref for ValidConfig {
    type Target = Config;

    fn deref(&self) -> &Config {
        &self.0
    }
}

/// Why a configuration was refused.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ConfigError {
    /// `heartbeat_ticks` is 0.
    HeartbeatTicksZero,
    /// `election_ticks_min` is below twice `heartbeat_ticks`.
    ElectionTicksMinTooSmall,
    /// `election_ticks_max` is below 1.5 times `election_ticks_min`, or exceeds it by less than 4. With so little
    /// jitter, two candidates may split the vote forever (Raft 9.3).
    ElectionTicksMaxTooSmall,
    /// `append_bytes_max` is 0.
    AppendBytesMaxZero,
    /// `inflight_bytes_max` is below `append_bytes_max`.
    InflightBytesMaxTooSmall,
    /// `uncommitted_bytes_max` is 0.
    UncommittedBytesMaxZero,
    /// `lease_drift_percent` is above 100.
    LeaseDriftPercentTooLarge,
}

impl fmt::Display for ConfigError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::HeartbeatTicksZero => "heartbeat_ticks must be at least 1",
            Self::ElectionTicksMinTooSmall => "election_ticks_min must be at least twice heartbeat_ticks",
            Self::ElectionTicksMaxTooSmall => "election_ticks_max must be at least 1.5 times election_ticks_min and 4 more, else candidates split the votes",
            Self::AppendBytesMaxZero => "append_bytes_max must be at least 1",
            Self::InflightBytesMaxTooSmall => "inflight_bytes_max must be at least append_bytes_max",
            Self::UncommittedBytesMaxZero => "uncommitted_bytes_max must be at least 1",
            Self::LeaseDriftPercentTooLarge => "lease_drift_percent must be at most 100",
        })
    }
}

impl core::error::Error for ConfigError {}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn defaults_are_valid_and_every_bound_is_checked() {
        let good = Config::new(NodeId(1), 7);
        assert_eq!(*good.validate().unwrap(), good);
        let cases = [
            (Config { heartbeat_ticks: 0, ..good }, ConfigError::HeartbeatTicksZero),
            (Config { election_ticks_min: 9, ..good }, ConfigError::ElectionTicksMinTooSmall),
            (Config { election_ticks_max: 74, ..good }, ConfigError::ElectionTicksMaxTooSmall),
            (Config { append_bytes_max: 0, ..good }, ConfigError::AppendBytesMaxZero),
            (Config { inflight_bytes_max: 1, ..good }, ConfigError::InflightBytesMaxTooSmall),
            (Config { uncommitted_bytes_max: 0, ..good }, ConfigError::UncommittedBytesMaxZero),
            (Config { lease_drift_percent: 101, ..good }, ConfigError::LeaseDriftPercentTooLarge),
        ];
        for (config, error) in cases {
            assert_eq!(config.validate(), Err(error));
        }
    }
}
