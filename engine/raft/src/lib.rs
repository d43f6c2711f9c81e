//! The Raft protocol of one group as a pure state machine: events in, [`Ready`] out.
//!
//! Steps 5 and 7 of a write: the Raft core, and the commit.
//! The crate is `no_std`, has no dependencies, no `unsafe`, no clock and no randomness of its own, so the same events
//! in the same order always give the same output. It never sees a payload: an entry is (term, index, length), and the
//! host keeps the records.
//!
//! Included: elections with pre-vote, check-quorum and leader stickiness; replication with a window in bytes and
//! conflict-term back-off; ReadIndex and leader leases; compaction and snapshots; changes of membership by joint
//! consensus; leadership transfer. Deliberately absent: deciding when to compact, which nodes are members and which
//! node should lead.
//!
//! # The host's contract
//!
//! 1. **Events, then `ready`.** After the events of a turn ([`RaftCore::tick`], [`RaftCore::step`],
//!    [`RaftCore::step_append`], [`RaftCore::propose`], [`RaftCore::durable`], ...) call [`RaftCore::ready`] and do
//!    what it says, in the order persist, send, apply, reply. Any number of events may share one `ready`. A new leader
//!    takes proposals from its first `ready` on.
//! 2. **Records go to the log at once, in the order the core made them.** Append the record of `propose` when it
//!    returns. Append those of `entries[skip..]` when `step_append` returns, replacing the host's entries from
//!    `truncate_from` on. Append the empty record of [`Ready::noop`] before anything else in that `Ready`.
//! 3. **[`Ready::hard_state`] goes to the same log, in the same order.** The log is flushed in order: when something is
//!    durable, so is all that was appended before it. The core relies on it, for votes as well as for entries that were
//!    replaced and came back.
//! 4. **[`Ready::messages`] may be sent at once**, before anything is durable. The host adds the records that an
//!    `AppendEntries` names, verbatim; if they are not at hand it may read them and send later, as long as this node
//!    still leads in that term, or call [`RaftCore::unreachable`].
//! 5. **[`Ready::after_flush`] is sent when everything appended up to that `Ready` is durable**, both hard state and
//!    records. If no flush is pending, send it at once. It may be dropped but never sent early. An
//!    `AppendEntriesResponse` may be replaced by a later one to the same leader in the same term.
//! 6. **Report durability** with [`RaftCore::hard_state_durable`] and [`RaftCore::durable`], in the order of the log,
//!    the latter with the last record's id. Without it a leader does not count itself and a candidate never wins.
//! 7. **[`Ready::commit_index`]: apply up to it, in order.** The entries may not be durable on this node yet.
//! 8. **[`Ready::reads`]: serve the reads of a context once its index is applied. Then, if [`Ready::reads_failed`] is
//!    set, fail every read that is still waiting for its context.** A read whose context was confirmed stays valid
//!    after the leadership ended.
//! 9. **Messages may be lost, repeated, reordered and delayed; they may not be altered.** The host checks bytes before
//!    it steps them. When it knows that messages to a peer were lost it says so with [`RaftCore::unreachable`]; if it
//!    does not know, the core finds out within an election timeout.
//! 10. **Restart**: create the core from the recovered hard state and log, both durable. Build the log with
//!     [`LogTerms::after`] the loaded snapshot, then push the entries after it. Build [`Memberships`] from the
//!     snapshot's configuration and those in the entries. The core is a follower, and nothing after the snapshot is
//!     committed until a leader says so, or the host recalls a commit index that it has stored. A host serves nothing
//!     before it has heard a leader. Unless the node never took part in the group, [`RaftCore::restarted`] is called first.
//! 11. **Make a leader step down when its own flushes stall**: [`RaftCore::step_down_for`] a follower that can be
//!     reached, or [`RaftCore::step_down`]. The core has no clock to detect a stall.
//! 12. If a record or hard state cannot be written, never use the core again.
//!
//! ## Compaction and snapshots
//!
//! 13. **[`RaftCore::compact`] only entries that a durable snapshot covers** and that are applied. From then on the
//!     host is never asked for records at or below that index; it may keep them.
//! 14. **[`Ready::snapshots`]: send each of these members the newest snapshot**, separately from the messages, in
//!     chunks of any size. It must reach at least the index before [`RaftCore::first_index`]. Call
//!     [`RaftCore::snapshot_sent`] after the last chunk, or [`RaftCore::snapshot_failed`] on giving up. Until then the
//!     member gets heartbeats only. One attempt per member at a time; both calls may come after the leadership ended.
//! 15. **A received snapshot replaces the log.** When the whole snapshot file is durable, the host calls
//!     [`RaftCore::install_snapshot`]. On `Replaced` the first thing it appends to its log, after the hard state of the
//!     next `Ready`, is a mark that voids the group's earlier records. Messages in `after_flush` wait for the mark as
//!     for any record. The host takes the state machine and the applied index from the snapshot. It does not serve
//!     requests that wait for earlier entries from that state, and it discards entries that were appended but not
//!     applied. On `Held` and `Ignored` nothing changes.
//!
//! ## Membership
//!
//! 16. **A configuration travels in its entry.** The host encodes the argument of [`RaftCore::propose_membership`] into
//!     the record, and decodes it from the records it steps ([`IncomingEntries::changes`]) and recovers. It is in force
//!     when the entry is in the log, committed or not; [`RaftCore::memberships`] gives the configuration at any index,
//!     which a snapshot at that index must store.
//! 17. **[`Ready::membership_due`]: the leader's host proposes that configuration.** It ends a joint one, and is
//!     requested again every tick until it is proposed. [`ChangeError::Pending`] means that the host should retry.
//! 18. **A new member is a learner first** and becomes a voter when [`RaftCore::has_caught_up`] says so; the host polls
//!     it. A node that is in no configuration any more may be asked to stop; the core only stops leading. The host
//!     provides links and records for new members.
//!
//! 19. **A newly created replica knows no members**: it has an empty [`Membership`]. It listens until entries or a
//!     snapshot bring a configuration. If the node dropped an earlier replica of the group, the host says so with
//!     [`RaftCore::withhold_votes_until`] at every start.
//!
//! ## Leadership transfer
//!
//! 20. **[`RaftCore::transfer_leadership`] to a voter that can be reached.** During the transfer, proposals are refused
//!     with [`ProposeError::Transferring`]: the host queues a bounded number or refuses them. The transfer is over when
//!     [`RaftCore::transfer_target`] is `None`: another node leads, or this node resumes because the target has
//!     declined or an election timeout has passed. A leader that is unfit may let each commit restart that timeout.
//! 21. **A node that is leaving must not step `TimeoutNow`**, nor must a node that could not perform a leader's writes.
//!
//! ## Leases
//!
//! 22. **[`RaftCore::observe_time`] before every event**, from a clock that advances while the process is paused, and
//!     [`RaftCore::tick`] never faster than once in `tick_us`: a tick that is late counts once.
//!     [`RaftCore::holds_lease`] is valid for requests that arrived before the last observed time. A host that reports
//!     no time has no leases.
//!
//! ## Idle groups
//!
//! 23. **An idle core can [quiesce](RaftCore::quiesce)**
//!     after a `ready`. A small stand-in then handles heartbeats and the ticks that are
//!     due, and sends the messages that the core would send. The host calls [`RaftCore::wake`] when the stand-in cannot
//!     handle an event, and before any other kind of event. Quiescing is optional.
//!
//! ## Steady streams
//!
//! 24. **[`RaftCore::send_to_quorum`] after proposals under load** skips the members that a commit does not need; they
//!     get the entries with the next ones that go to them, or two ticks after the last proposal. The host calls
//!     [`RaftCore::send_to_all`] when the quorum takes longer than it should, when a request waits for another member
//!     to apply entries, and whenever else it wants them up to date. This optimization is optional.
//!
//! # A host in thirty lines
//!
//! Three nodes whose disks flush at once and whose network is a list. Production does the same with a write-ahead log
//! and sockets.
//!
//! ```
//! use ringraft_raft::*;
//!
//! let nodes = [NodeId(1), NodeId(2), NodeId(3)];
//! let mut cores = nodes.map(|id| {
//!     let config = Config::new(id, 42).validate().unwrap();
//!     RaftCore::new(config, Memberships::new(Membership::new(nodes.to_vec())), HardState::default(), LogTerms::new())
//! });
//! let mut logs = [vec![], vec![], vec![]]; // the records; a core needs no more of them than this
//! let (mut ready, mut network) = (Ready::new(), Vec::new());
//! cores[0].campaign();
//! for turn in 0..30 {
//!     let (node, core, log) = (nodes[turn % 3], &mut cores[turn % 3], &mut logs[turn % 3]);
//!     if let Ok(id) = core.propose(100) {
//!         // Only the leader may; its record is appended at once.
//!         log.push(EntryMeta { term: id.term, length: 100 });
//!     }
//!     while core.ready(&mut ready) {
//!         // Persist: the no-op's record and the hard state join the records that are there already.
//!         log.extend(ready.noop.map(|id| EntryMeta { term: id.term, length: NOOP_LENGTH }));
//!         // Send what needs no flush; the host adds the records.
//!         for (to, message) in ready.messages.drain(..) {
//!             let records = match message {
//!                 Message::AppendEntries { prev, count, .. } => log[prev.index as usize..][..count as usize].to_vec(),
//!                 _ => vec![],
//!             };
//!             network.push((node, to, message, records));
//!         }
//!         // The flush is done: report it, then send the messages that waited for it.
//!         if let Some(hard_state) = ready.hard_state {
//!             core.hard_state_durable(hard_state);
//!         }
//!         core.durable(core.last());
//!         network.extend(ready.after_flush.drain(..).map(|(to, message)| (node, to, message, vec![])));
//!         // Apply up to ready.commit_index, reply.
//!     }
//!     for (from, to, message, records) in network.drain(..) {
//!         let (core, log) = (&mut cores[to.0 as usize - 1], &mut logs[to.0 as usize - 1]);
//!         let Message::AppendEntries { term, prev, leader_commit, .. } = message else {
//!             core.step(from, message);
//!             continue;
//!         };
//!         let incoming = IncomingEntries { term, prev, leader_commit, entries: &records, changes: &[] };
//!         let outcome = core.step_append(from, &incoming);
//!         if let AppendOutcome::Accepted { skip, truncate_from } = outcome {
//!             log.truncate(truncate_from.map_or(log.len(), |index| index as usize - 1));
//!             log.extend(&records[skip..]);
//!         }
//!     }
//! }
//! assert_eq!(cores[1].leader(), Some(NodeId(1)));
//! assert!(cores.iter().all(|core| core.commit_index() > 1));
//! ```

#![no_std]
#![forbid(unsafe_code)]

extern crate alloc;

mod append;
mod busy_link;
mod change;
mod config;
mod core;
mod election;
mod ids;
mod invariants;
mod lease;
mod log;
mod loss;
mod membership;
mod message;
mod pace;
mod prng;
mod progress;
mod quiesce;
mod quorum;
mod quorum_first;
mod read_index;
mod ready;
mod replication;
mod role;
#[cfg_attr(feature = "mutants", path = "planted.rs")]
mod rules;
mod snapshot;
mod succession;
mod transfer;

pub use crate::role::Reluctance;
pub use crate::{
    config::{Config, ConfigError, ValidConfig},
    core::{NOOP_LENGTH, RaftCore},
    ids::{EntryId, GroupId, Index, NodeId, Term},
    log::LogTerms,
    membership::{Membership, Memberships},
    message::{AppendResult, EntryMeta, HardState, IncomingEntries, Message},
    quiesce::{QUIESCED_PEERS_MAX, Quiesced, QuiescedStep},
    ready::{
        AppendOutcome, ChangeError, InstallOutcome, Loss, ProgressState, ProposeError, ReadContext, ReadError,
        ReadReady, Ready, Role, TransferError,
    },
};
