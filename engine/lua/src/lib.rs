//! Runs the Lua 5.1 scripts of Redis clients.
//!
//! ```text
//!   source, KEYS, ARGV ──▶ run ──▶ redis.call("GET", ...) ──▶ the host ──▶ the reply, as RESP2
//!                           └────▶ the script's return value, as RESP3
//! ```
//! Invariants: a script can only reach the commands that its host executes; no script can change what the next one sees
//! (`views.lua`), but for the seed of `math.random`; every script stops soon after its deadline, because the clock is
//! checked at every call, every few instructions and in the loops here, and `guards.lua` keeps calls into C short.
//!
//! The host decides what a script may do to the keys.

mod json;
mod limits;
mod pattern;
mod sandbox;
mod strings;
mod values;

use std::time::Duration;

use ringraft_net::redis::reply;

pub use self::limits::SOURCE_BYTES_MAX;
use self::limits::{Deadline, TIME_MAX};
pub use self::sandbox::name_of;
use self::sandbox::{Sandbox, error_text};

/// A script and its inputs.
#[derive(Clone, Copy, Debug)]
pub struct Script<'a> {
    /// The Lua source.
    pub source: &'a [u8],
    /// `KEYS`
    pub keys: &'a [&'a [u8]],
    /// `ARGV`
    pub arguments: &'a [&'a [u8]],
}

impl Script<'_> {
    /// Runs the script like [`Interpreter::run`], in an interpreter of its own.
    pub fn run(self, call: impl FnMut(&[&[u8]], &mut Vec<u8>)) -> (Vec<u8>, Duration) {
        Interpreter::default().run(self, call)
    }
}

/// Runs one script after the other. It keeps its sandbox and the compiled scripts while no script changes anything in
/// there, because setting them up takes far longer than a short script.
#[derive(Debug, Default)]
pub struct Interpreter {
    sandbox: Option<Sandbox>,
}

impl Interpreter {
    /// Runs a script and returns its RESP3 reply and CPU time. `call` executes a command and appends its RESP2 reply.
    pub fn run(&mut self, script: Script<'_>, call: impl FnMut(&[&[u8]], &mut Vec<u8>)) -> (Vec<u8>, Duration) {
        self.run_for(TIME_MAX, script, call)
    }

    fn run_for(
        &mut self,
        time_max: Duration,
        script: Script<'_>,
        call: impl FnMut(&[&[u8]], &mut Vec<u8>),
    ) -> (Vec<u8>, Duration) {
        let (deadline, mut out) = (Deadline::after(time_max), Vec::new());
        let ended = self.sandbox.take().map_or_else(Sandbox::new, Ok).and_then(|sandbox| {
            let result = sandbox.run(script.source, [script.keys, script.arguments], deadline, call)?;
            values::append(&mut out, &result, 0, deadline)?;
            Ok(sandbox)
        });
        match ended {
            Ok(sandbox) => self.sandbox = Some(sandbox).filter(Sandbox::is_reusable),
            Err(error) => {
                out.clear();
                reply::error(&mut out, &error_text(&error));
            }
        }
        (out, deadline.used_of(time_max))
    }
}

#[cfg(test)]
mod tests;
