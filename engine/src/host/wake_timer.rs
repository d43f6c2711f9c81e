//! A timer that wakes the executor while the shard's log is being opened, when only the disk would wake it otherwise.
//!
//! An executor can miss a wake-up, and then sleeps until the next one. In a running shard the tick covers this.

use std::time::Duration;

use glommio::task::JoinHandle;

use super::timers::sleep;

/// The longest delay that a missed wake-up causes.
const PERIOD: Duration = Duration::from_millis(20);

/// Ticks until it is dropped.
pub(super) struct WakeTimer(JoinHandle<()>);

impl WakeTimer {
    pub(super) fn begin() -> Self {
        let ticks = async {
            loop {
                sleep(PERIOD).await;
            }
        };
        Self(glommio::spawn_local(ticks).detach())
    }
}

impl Drop for WakeTimer {
    fn drop(&mut self) {
        self.0.cancel();
    }
}
