//! The operators whose snapshot must wait until this replica has applied what the group has committed.
//!
//! An operator takes snapshots so that no node has to replay the log, for example before a downgrade. A replica that
//! lags does not even know how much it lacks. So it asks for the commit index as a linearizable read does, and its
//! snapshot begins once that index is applied.
//!
//! Invariant: a request that cannot catch up is refused before its client gives up, so that the client learns why.

use ringraft_raft::{Index, RaftCore};

use crate::group::reads::CommitQuery;
use crate::ports::clients::{Clients, Requester};

/// The most operators that may wait for one replica to catch up.
const REQUESTS_MAX: usize = 16;

/// A request waits for the commit index for this many of the longest election timeouts. Then no majority answers.
const ELECTIONS_MAX: u32 = 3;

#[derive(Clone, Copy, Debug)]
struct Waiting {
    requester: Requester,
    query: CommitQuery,
    /// The client's timeout, or 0 if it sent none.
    timeout_ms: u64,
    ticks: u32,
}

/// How the wait of a request ends.
pub(super) enum Caught {
    /// The replica has caught up. The client waits `timeout_ms` longer, or has sent no timeout if that is 0.
    Up { timeout_ms: u64 },
    /// It has not, for this reason.
    Behind(String),
}

/// The requests of one replica that wait for it to catch up.
#[derive(Debug, Default)]
pub(super) struct CatchingUp {
    waiting: Vec<Waiting>,
}

impl CatchingUp {
    pub(super) fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }

    /// Adds a request.
    ///
    /// # Errors
    /// Too many wait already.
    pub(super) fn add(&mut self, requester: Requester, query: CommitQuery, timeout_ms: u64) -> Result<(), String> {
        if self.waiting.len() >= REQUESTS_MAX {
            return Err(format!("{REQUESTS_MAX} clients are already waiting for a snapshot"));
        }
        self.waiting.push(Waiting { requester, query, timeout_ms, ticks: 0 });
        Ok(())
    }

    pub(super) fn queries(&mut self) -> impl Iterator<Item = &mut CommitQuery> {
        self.waiting.iter_mut().map(|request| &mut request.query)
    }

    /// Counts a tick, and returns the requests whose wait ends. None waits longer than `ticks_max`.
    pub(super) fn tick(
        &mut self,
        core: &RaftCore,
        applied: Index,
        ticks_max: u32,
        clients: &Clients,
    ) -> Vec<(Requester, Caught)> {
        let mut ended = Vec::new();
        self.waiting.retain(|request| clients.is_open(request.requester.connection));
        self.waiting.retain_mut(|request| {
            request.ticks += 1;
            let end = request.end(core, applied, ticks_max);
            end.map(|end| ended.push((request.requester, end))).is_none()
        });
        ended
    }

    /// Removes all requests, and returns their requesters.
    pub(super) fn drain(&mut self) -> impl Iterator<Item = Requester> {
        self.waiting.drain(..).map(|request| request.requester)
    }
}

impl Waiting {
    fn end(&self, core: &RaftCore, applied: Index, ticks_max: u32) -> Option<Caught> {
        let config = core.config();
        let waited_ms = u64::from(self.ticks) * config.tick_us / 1_000;

        // The last tenth of the client's timeout is left for the refusal to reach it.
        let is_late = self.ticks >= ticks_max || (self.timeout_ms > 0 && waited_ms >= self.timeout_ms / 10 * 9);
        match self.query {
            CommitQuery::Answered(committed) if applied >= committed => {
                Some(Caught::Up { timeout_ms: self.timeout_ms.saturating_sub(waited_ms) })
            }
            CommitQuery::Answered(committed) => is_late.then(|| {
                Caught::Behind(format!("has applied entry {applied}, but {committed} was committed: let it catch up"))
            }),
            _ => (is_late || self.ticks >= ELECTIONS_MAX * config.election_ticks_max).then(|| {
                Caught::Behind(String::from(
                    "cannot learn what is committed, because it reaches no leader with a majority",
                ))
            }),
        }
    }
}
