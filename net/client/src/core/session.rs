//! Session of one group: assigns sequence numbers to writes, so that a retried write takes effect once.
//!
//! ```text
//!   acknowledged = base            next
//!        |                           |
//!        v                           v
//!        [ - ][ x ][ - ][ x ][ x ]        - unanswered, x answered
//! ```
//!
//! Invariants: a sequence is assigned once per session; `base` is the lowest unanswered one, or `next` when all are
//! answered; there are never more than `window_max` sequences between them.
//!
//! It sends nothing.

use std::collections::VecDeque;

/// The lifecycle state of a session.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SessionState {
    /// No session exists; the next write opens one.
    Closed,
    /// The request to open a session is pending.
    Opening,
    /// Open.
    Open {
        /// Its id.
        client: u64,
    },
}

/// The session numbers of one write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Numbers {
    pub(super) client: u64,
    pub(super) sequence: u64,
    pub(super) acknowledged: u64,
    pub(super) generation: u32,
}

/// The current session of a group.
#[derive(Debug)]
pub(super) struct ClientSession {
    pub(super) state: SessionState,
    /// Counts the sessions of this group.
    pub(super) generation: u32,
    base: u64,
    /// Whether each sequence from `base` on has been answered.
    answered: VecDeque<bool>,
}

impl ClientSession {
    pub(super) fn new() -> Self {
        Self { state: SessionState::Closed, generation: 0, base: 1, answered: VecDeque::new() }
    }

    /// Records that the group opened a session.
    pub(super) fn opened(&mut self, client: u64) {
        self.state = SessionState::Open { client };
        self.generation = self.generation.wrapping_add(1);
        self.base = 1;
        self.answered.clear();
    }

    /// Numbers for a new write; `None`: not open, or the window is full.
    #[inline]
    pub(super) fn assign(&mut self, window_max: usize) -> Option<Numbers> {
        let SessionState::Open { client } = self.state else { return None };
        if self.answered.len() >= window_max {
            return None;
        }
        self.answered.push_back(false);
        let sequence = self.base + self.answered.len() as u64 - 1;
        Some(Numbers { client, sequence, acknowledged: self.base, generation: self.generation })
    }

    /// Whether session `generation` is the currently open session.
    pub(super) fn is_current(&self, generation: u32) -> bool {
        matches!(self.state, SessionState::Open { .. }) && generation == self.generation
    }

    /// A write has been answered, or will never be sent again.
    #[inline]
    pub(super) fn finish(&mut self, generation: u32, sequence: u64) {
        if generation != self.generation || sequence < self.base {
            return;
        }
        if let Some(answered) = self.answered.get_mut((sequence - self.base) as usize) {
            *answered = true;
        }
        while self.answered.front() == Some(&true) {
            self.answered.pop_front();
            self.base += 1;
        }
    }

    /// The group does not know session `generation` any more.
    pub(super) fn expired(&mut self, generation: u32) {
        if generation == self.generation && matches!(self.state, SessionState::Open { .. }) {
            self.state = SessionState::Closed;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn acknowledged_is_the_lowest_unanswered() {
        let mut session = ClientSession::new();
        assert_eq!(session.assign(4), None);
        session.opened(77);
        let numbers: Vec<_> = (0..4).map(|_| session.assign(4).unwrap()).collect();
        assert_eq!(
            numbers.iter().map(|n| (n.sequence, n.acknowledged)).collect::<Vec<_>>(),
            [(1, 1), (2, 1), (3, 1), (4, 1)]
        );
        assert_eq!(session.assign(4), None, "the window is full");
        session.finish(1, 2);
        assert_eq!(session.assign(4), None, "the lowest is still unanswered");
        session.finish(1, 1);
        assert_eq!(session.assign(4).map(|n| (n.sequence, n.acknowledged)), Some((5, 3)));
        session.finish(0, 3);
        session.finish(1, 1);
        assert_eq!(session.assign(4).map(|n| (n.sequence, n.acknowledged)), Some((6, 3)));
    }

    #[test]
    fn a_new_session_starts_over() {
        let mut session = ClientSession::new();
        session.opened(1);
        let old = session.assign(4).unwrap();
        session.expired(old.generation);
        assert_eq!(session.state, SessionState::Closed);
        session.opened(2);
        assert!(!session.is_current(old.generation));
        session.expired(old.generation);
        assert_eq!(session.assign(4).map(|n| (n.client, n.sequence)), Some((2, 1)));
    }
}
