//! A shard's side of a backup. `crate::backup` is the client's side, and explains the steps.
//!
//! A backup has a *session* on each shard: all that belongs to its connection. `question.rs` answers which groups the
//! shard leads and how far they are, `pinned.rs` follows the snapshots of a session, and `pieces.rs` sends them.
//!
//! Invariants:
//! - Each request gets one reply.
//! - A hold ends by itself, at the latest after [`HOLD_MS_MAX`] and two ticks.
//! - A session ends when its connection closes or stays silent. That ends its hold, and releases its snapshots.
//! - A hold only delays entries. The client checks for itself that none was committed.

mod pieces;
mod pinned;
mod question;

use ringraft_net::wire::{AdminRefusal, AdminReply, BackupStep, HOLD_MS_MAX};
use ringraft_wal::{SnapshotDone, SnapshotName};

use self::pieces::Pieces;
use self::pinned::PinnedSnapshots;
use self::question::Question;
use super::port::ShardPort;
use super::rules;
use crate::ports::clients::{ConnectionId, Requester};
use crate::ports::io::{Handled, Io};

/// The most backups that a shard serves at once.
const SESSIONS_MAX: usize = 8;

/// What one backup has asked of this shard.
#[derive(Debug)]
struct Session {
    connection: ConnectionId,
    /// The ticks since its last request.
    silent_ticks: u32,
    /// The ticks for which it still holds the shard's writes.
    hold_ticks: u32,
    /// The request that waits for its reply.
    question: Option<Question>,
    snapshots: PinnedSnapshots,
}

/// The backups that a shard serves.
#[derive(Debug, Default)]
pub(super) struct Backups {
    sessions: Vec<Session>,
    pieces: Pieces,
    /// Whether the shard could write a snapshot and read it back, as of the last tick.
    is_sound: bool,
}

impl Backups {
    /// Whether no commit round may begin.
    #[inline]
    pub(super) fn hold_writes(&self) -> bool {
        self.sessions.iter().any(|session| rules::holds_writes(session.hold_ticks))
    }

    /// Takes one step of a backup.
    pub(super) fn take(&mut self, step: BackupStep, requester: Requester, shard: &mut ShardPort<'_>) -> Handled {
        let session = match self.session_for(requester.connection) {
            Ok(session) => session,
            Err(message) => return refuse(AdminRefusal::Pending, message),
        };

        match step {
            BackupStep::Survey => session.question = Some(Question::survey(requester, shard)),
            BackupStep::Hold { time_ms } => {
                // The first tick may come at once, so it does not count.
                let time_us = u64::from(time_ms.min(HOLD_MS_MAX)) * 1_000;
                session.hold_ticks = time_us.div_ceil(shard.settings.consensus.tick_us) as u32 + 1;
                session.question = Some(Question::hold(requester, session.hold_ticks));
            }
            BackupStep::Pin { snapshots } => {
                session.snapshots = PinnedSnapshots::pin(&snapshots, shard);
                let reply = session.snapshots.reply(shard.io);
                self.publish_pins(shard.io);
                return Handled::Now(reply);
            }
            BackupStep::Progress => return Handled::Now(session.snapshots.reply(shard.io)),
        }

        // The end of a turn answers the question.
        shard.io.more_work = true;
        Handled::Later
    }

    /// Finds or begins the session of a connection that has sent a request.
    fn session_for(&mut self, connection: ConnectionId) -> Result<&mut Session, String> {
        let known = self.sessions.iter().position(|session| session.connection == connection);
        if known.is_none() {
            if self.sessions.len() >= SESSIONS_MAX {
                return Err(format!("it serves {SESSIONS_MAX} backups already"));
            }
            let snapshots = PinnedSnapshots::default();
            self.sessions.push(Session { connection, silent_ticks: 0, hold_ticks: 0, question: None, snapshots });
        }

        let at = known.unwrap_or(self.sessions.len() - 1);
        let session = &mut self.sessions[at];
        session.silent_ticks = 0;
        if session.question.is_some() || self.pieces.has(connection) {
            return Err(String::from("the last request of this backup has no reply yet"));
        }
        Ok(session)
    }

    /// Takes a request for the piece at `offset` of a snapshot.
    pub(super) fn read(&mut self, name: SnapshotName, offset: u64, requester: Requester) -> Handled {
        // No snapshot ends at entry 0. Release 0.1.4 asks in this way for one of any moment.
        if name.index == 0 {
            let message = format!("use `ringraft backup` of release {} or later", env!("CARGO_PKG_VERSION"));
            return refuse(AdminRefusal::NotAllowed, message);
        }

        let file_bytes = match self.session_for(requester.connection) {
            Ok(session) => session.snapshots.file_bytes(name),
            Err(message) => return refuse(AdminRefusal::Pending, message),
        };
        match file_bytes.and_then(|file_bytes| self.pieces.add(name, offset, file_bytes, requester)) {
            Ok(()) => Handled::Later,
            Err(message) => refuse(AdminRefusal::Failed, message),
        }
    }

    /// Answers the questions whose wait is over.
    #[inline]
    pub(super) fn end_turn(&mut self, shard: &mut ShardPort<'_>) {
        for session in &mut self.sessions {
            let Some(question) = session.question.take_if(|question| question.is_settled(shard.groups)) else {
                continue;
            };

            // The survey under a hold is the last step that needs it.
            if question.is_survey() && session.hold_ticks > 0 {
                session.hold_ticks = 0;
                shard.io.more_work = true;
            }
            question.answer(self.is_sound, shard);
        }
    }

    /// Counts timeouts, and follows the snapshots. `is_sound` says whether the shard can use its log and its disk.
    pub(super) fn tick(&mut self, is_sound: bool, shard: &mut ShardPort<'_>) {
        self.is_sound = is_sound;
        if self.sessions.is_empty() {
            return;
        }

        let silent_ticks_max = shard.settings.live.snapshots.operator_timeout_ticks();
        self.sessions.retain(|session| {
            let is_present = session.question.is_some() || session.silent_ticks < silent_ticks_max;
            is_present && shard.io.clients.is_open(session.connection)
        });
        for session in &mut self.sessions {
            session.silent_ticks += 1;
            session.hold_ticks = session.hold_ticks.saturating_sub(1);
            if let Some(question) = &mut session.question {
                question.tick();
            }
            session.snapshots.tick(is_sound, shard);
        }
        self.publish_pins(shard.io);
    }

    fn publish_pins(&self, io: &mut Io) {
        io.snapshots.pins = self.sessions.iter().flat_map(|session| session.snapshots.pins()).collect();
        io.background.keeps_backup = !io.snapshots.pins.is_empty();
    }

    /// Whether a piece could be read now.
    #[inline]
    pub(super) fn wants_slice(&self, io: &Io) -> bool {
        self.pieces.is_any_unread() && io.snapshots.send_bytes > 0
    }

    /// Starts to read a piece. Returns the work, in bytes.
    pub(super) fn slice(&mut self, shard: &mut ShardPort<'_>) -> u64 {
        self.pieces.start_read(shard.settings.live.reply_bytes_max, shard.io)
    }

    /// Replies with a piece that was read. A snapshot that is read to its end is released.
    pub(super) fn on_read(&mut self, done: &SnapshotDone, io: &mut Io) {
        let Some(connection) = self.pieces.on_read(done, io) else { return };
        io.metrics.backed_up_ms.insert(done.snapshot.group, io.unix_ms);
        if let Some(session) = self.sessions.iter_mut().find(|session| session.connection == connection) {
            session.snapshots.release(done.snapshot.group);
        }
    }
}

fn refuse(code: AdminRefusal, message: String) -> Handled {
    Handled::Now(AdminReply::Refused { code, message })
}
