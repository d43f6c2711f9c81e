//! The limits of a script: time, memory and sizes.

use std::time::{Duration, Instant};

use mlua::Lua;

/// Time limit of a script, which blocks its shard while it runs. The limit includes compiling the script and building
/// its reply. One slow step can take a script well past it; the slowest known ones take about 100 ms.
pub(super) const TIME_MAX: Duration = Duration::from_millis(20);
/// Memory limit of a script. It also bounds how long a single Lua library call can take.
/// A script may also get up to 1 MiB that earlier scripts have left.
pub(super) const MEMORY_BYTES_MAX: usize = 4 << 20;
/// Maximum source size, because compiling a large script can be very slow.
pub const SOURCE_BYTES_MAX: usize = 32 << 10;
/// Longest reply.
pub(super) const REPLY_BYTES_MAX: usize = 4 << 20;
/// Maximum nesting depth of a returned table.
pub(super) const DEPTH_MAX: usize = 8;
/// Loops over bytes check the deadline after this many steps.
const STEPS: usize = 1_024;

/// When a script must stop.
#[derive(Clone, Copy, Debug)]
pub(super) struct Deadline {
    /// The CPU time of the thread. Reading it takes a system call.
    cpu: Duration,
    /// The CPU time cannot be used up before this moment, which is cheap to check.
    earliest: Instant,
}

fn now() -> Duration {
    let time = rustix::time::clock_gettime(rustix::time::ClockId::ThreadCPUTime);
    Duration::try_from(time).unwrap_or_default()
}

impl Deadline {
    pub(super) fn after(time: Duration) -> Self {
        Self { earliest: Instant::now() + time, cpu: now() + time }
    }

    /// The deadline of the script that runs in `lua`.
    pub(super) fn of(lua: &Lua) -> Self {
        lua.app_data_ref::<Self>().map_or_else(|| Self::after(Duration::ZERO), |deadline| *deadline)
    }

    /// The CPU time that was used since this deadline was set to `time`.
    pub(super) fn used_of(self, time: Duration) -> Duration {
        (now() + time).saturating_sub(self.cpu)
    }

    pub(super) fn check(self) -> mlua::Result<()> {
        if Instant::now() <= self.earliest || now() <= self.cpu {
            return Ok(());
        }
        let text = format!("the script took longer than {} ms, and has changed nothing", TIME_MAX.as_millis());
        Err(mlua::Error::runtime(text))
    }

    /// Checks the deadline at every [`STEPS`]th step of a loop.
    pub(super) fn check_at(self, step: usize) -> mlua::Result<()> {
        if step % STEPS == STEPS - 1 { self.check() } else { Ok(()) }
    }
}
