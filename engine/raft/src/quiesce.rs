//! Quiescence: a small copy of an idle replica's state handles heartbeats, so that the host need not touch the replica.
//!
//! ```text
//!   quiesce ──> stand-in ── tick, step ──> heartbeats, responses      the core does not change meanwhile
//!                └── any other event: wake the core, then give it that event
//! ```
//!
//! Relations: quiescence is invisible. State and messages equal those of a core that handled every tick and message
//! itself, with a `ready` after each. An event that the stand-in cannot handle exactly wakes the core first.
//!
//! Deliberately absent: anything but heartbeats, their answers and the counting of ticks between them.

use crate::{
    core::{Outbox, RaftCore},
    ids::{Index, NodeId, Term},
    message::Message,
    pace,
    progress::HeartbeatAck,
    role::{Leader, RoleState},
    rules,
};

/// A leader with more peers than this does not quiesce.
pub const QUIESCED_PEERS_MAX: usize = 4;

/// The stand-in for a quiesced core: the state that heartbeats need.
#[derive(Clone, Copy, Debug)]
pub struct Quiesced {
    term: Term,
    commit_index: Index,
    role: QuiescedRole,
}

#[derive(Clone, Copy, Debug)]
enum QuiescedRole {
    Follower(QuiescedFollower),
    Leader(QuiescedLeader),
}

/// A quiesced follower. Ticks count from the moment it quiesced.
#[derive(Clone, Copy, Debug)]
struct QuiescedFollower {
    leader: NodeId,
    /// The highest `leader_commit` received.
    acknowledged: Index,
    shield_us: u64,
    /// The tick of the last heartbeat received.
    heartbeat_tick: Option<u64>,
    /// The tick at which the election timeout expires if no heartbeat arrives.
    due: u64,
    election_timeout: u32,
}

#[derive(Clone, Copy, Debug)]
struct QuiescedLeader {
    closed_sequence: u64,
    observed_us: u64,
    /// The tick of the next heartbeats.
    due: u64,
    heartbeat_ticks: u32,
    timeout: u32,
    count: usize,
    peers: [Peer; QUIESCED_PEERS_MAX],
}

#[derive(Clone, Copy, Debug)]
struct Peer {
    id: NodeId,
    ack: HeartbeatAck,
    /// How many ticks the peer had been silent when the core quiesced.
    silent: u32,
    /// The tick of the peer's last response since the core quiesced.
    answered: Option<u64>,
}

/// The result of giving a message to a quiesced core.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[must_use]
pub enum QuiescedStep {
    /// The host must wake the core and give it the message.
    Wake,
    /// The message was handled and needs no response.
    Handled,
    /// The message was handled; this is the response.
    Reply(Message),
}

impl RaftCore {
    /// Returns a stand-in for this core if it is idle. Call it after a `ready`. Until [`RaftCore::wake`] the core may
    /// only be read, and shows its state from before it quiesced.
    #[must_use]
    pub fn quiesce(&self) -> Option<Quiesced> {
        let (term, commit_index) = (self.hard_state.current_term, self.commit_index);
        let role = match &self.role {
            _ if !self.term_is_durable() || !self.outbox.is_empty() => return None,
            RoleState::Follower(_) if self.asked_for_vote => return None, // the leader's next message settles that
            RoleState::Follower(follower) => QuiescedRole::Follower(QuiescedFollower {
                leader: follower.leader?,
                acknowledged: follower.acknowledged,
                shield_us: self.shield_us(),
                heartbeat_tick: None,
                due: u64::from(self.election_timeout.saturating_sub(self.election_elapsed)).max(1),
                election_timeout: self.election_timeout,
            }),
            RoleState::Leader(leader) => QuiescedRole::Leader(self.leading(leader)?),
            RoleState::PreCandidate(_) | RoleState::Candidate(_) => return None,
        };
        Some(Quiesced { term, commit_index, role })
    }

    /// A leader quiesces when every member has the whole log and has acknowledged the last read round.
    fn leading(&self, leader: &Leader) -> Option<QuiescedLeader> {
        let Leader { peers, heartbeat_elapsed, reads, .. } = leader;
        if !rules::leader_is_idle(self, leader)
            || *heartbeat_elapsed != self.heartbeat_phase()
            || peers.len() > QUIESCED_PEERS_MAX
        {
            return None;
        }
        let nobody = Peer { id: self.config.id, ack: HeartbeatAck::default(), silent: 0, answered: None };
        let mut found = [nobody; QUIESCED_PEERS_MAX];
        for (slot, peer) in found.iter_mut().zip(peers) {
            let silent = u32::try_from(self.now - peer.contact_tick).ok()?;
            *slot = Peer { id: peer.id, ack: peer.ack, silent, answered: None };
        }
        Some(QuiescedLeader {
            closed_sequence: reads.closed_sequence,
            observed_us: self.observed_us,
            due: u64::from(self.config.heartbeat_ticks - *heartbeat_elapsed),
            heartbeat_ticks: self.config.heartbeat_ticks,
            timeout: self.config.election_ticks_max,
            count: peers.len(),
            peers: found,
        })
    }

    /// Wakes a core that quiesced `ticks` ago.
    pub fn wake(&mut self, quiesced: &Quiesced, ticks: u64) {
        let quiesced_tick = self.now;
        self.now += ticks;
        let phase = self.heartbeat_phase();
        match (&quiesced.role, &mut self.role) {
            (QuiescedRole::Follower(following), RoleState::Follower(follower)) => {
                follower.acknowledged = following.acknowledged;
                let slept = ticks - following.heartbeat_tick.unwrap_or(0);
                match following.heartbeat_tick {
                    Some(tick) => {
                        self.contact_tick = Some(quiesced_tick + tick);
                        self.election_elapsed = slept as u32;
                    }
                    None => self.election_elapsed += slept as u32,
                }
            }
            (QuiescedRole::Leader(leading), RoleState::Leader(leader)) => {
                self.observed_us = self.observed_us.max(leading.observed_us);
                leader.heartbeat_elapsed = phase;
                for tick in 1..=ticks.min(pace::TICKS_TO_SETTLE) {
                    leader.tick_pace(quiesced_tick + tick, &self.log, self.commit_index, &self.config);
                }
                for (peer, slept) in leader.peers.iter_mut().zip(leading.peers) {
                    peer.ack = slept.ack;
                    if let Some(answered) = slept.answered {
                        peer.contact_tick = quiesced_tick + answered;
                        peer.answered_heartbeat(peer.contact_tick);
                    }
                }
            }
            _ => debug_assert!(false, "a core does not change while it sleeps"),
        }
        self.check();
    }
}

impl Quiesced {
    /// The next tick that the host must pass to `tick`, counted since the core quiesced. Earlier ticks may be skipped.
    #[must_use]
    pub fn due(&self) -> u64 {
        match &self.role {
            QuiescedRole::Follower(following) => match following.heartbeat_tick {
                Some(tick) => tick + u64::from(following.election_timeout),
                None => following.due,
            },
            QuiescedRole::Leader(leading) => leading.due.min(leading.silence()),
        }
    }

    /// Handles tick number `ticks` since the core quiesced, and sends the heartbeats that are due. On `false` the host
    /// must wake the core as of the previous tick and give it this tick.
    pub fn tick(&mut self, ticks: u64, now_us: u64, mut send: impl FnMut(NodeId, Message)) -> bool {
        if ticks < self.due() {
            return true;
        }
        let QuiescedRole::Leader(leading) = &mut self.role else { return false };
        if ticks >= leading.silence() {
            return false;
        }
        leading.due += u64::from(leading.heartbeat_ticks);
        leading.observed_us = leading.observed_us.max(now_us);
        let (term, leader_commit) = (self.term, self.commit_index);
        let (read_sequence, sent_us) = (leading.closed_sequence, leading.observed_us);
        for peer in &leading.peers[..leading.count] {
            send(peer.id, Message::Heartbeat { term, leader_commit, read_sequence, sent_us });
        }
        true
    }

    /// Handles a message that arrived `ticks` after the core quiesced.
    pub fn step(&mut self, ticks: u64, from: NodeId, message: &Message) -> QuiescedStep {
        let term = self.term;
        match (&mut self.role, *message) {
            (
                QuiescedRole::Follower(following),
                Message::Heartbeat { term: of, leader_commit, read_sequence, sent_us },
            ) if of == term && following.leader == from && leader_commit <= self.commit_index => {
                following.acknowledged = following.acknowledged.max(leader_commit);
                following.heartbeat_tick = Some(ticks);
                QuiescedStep::Reply(Message::HeartbeatResponse {
                    term,
                    read_sequence,
                    sent_us,
                    shield_us: following.shield_us,
                })
            }
            // Every read round is already acknowledged, so this response confirms no read.
            (QuiescedRole::Leader(leading), Message::HeartbeatResponse { term: of, sent_us, shield_us, .. })
                if of == term =>
            {
                let (observed_us, timeout) = (leading.observed_us, u64::from(leading.timeout));
                let Some(peer) = leading.peers[..leading.count].iter_mut().find(|peer| peer.id == from) else {
                    return QuiescedStep::Wake;
                };
                if peer.answered.is_none() && u64::from(peer.silent) + ticks >= timeout {
                    return QuiescedStep::Wake; // or the core would go on showing it as silent
                }
                peer.answered = Some(ticks);
                if sent_us > peer.ack.sent_us && sent_us <= observed_us {
                    peer.ack = HeartbeatAck { sent_us, shield_us };
                }
                QuiescedStep::Handled
            }
            _ => QuiescedStep::Wake,
        }
    }
}

impl QuiescedLeader {
    /// The first tick at which some peer has been silent for too long.
    fn silence(&self) -> u64 {
        let timeout = u64::from(self.timeout);
        let until = |peer: &Peer| match peer.answered {
            Some(answered) => answered + timeout,
            None => timeout.saturating_sub(u64::from(peer.silent)),
        };
        self.peers[..self.count].iter().map(until).min().unwrap_or(u64::MAX)
    }
}

impl Outbox {
    /// Whether nothing is pending for a `ready`, apart from changes of role, term and commit index.
    fn is_empty(&self) -> bool {
        self.messages.is_empty()
            && self.after_flush.is_empty()
            && self.append_response.is_none()
            && self.noop.is_none()
            && self.reads.is_empty()
            && !self.reads_failed
            && self.snapshots.is_empty()
            && self.membership_due.is_none()
    }
}
