//! Cuts the bytes of a client into frames, and gives each to the part that handles its kind.
//!
//! Step 1 of a write: receiving.

use std::rc::Rc;

use ringraft_access::ClusterRight;
use ringraft_net::buffer::ReceiveBuffer;
use ringraft_net::frame::{self, Frame, FrameKind};
use ringraft_net::wire;
use ringraft_net::wire::admin_timeout_ms;

use super::admission::Admission;
use super::waiting::WaitingRequests;
use super::{admin, watches};
use crate::ports::clients::{ConnectionId, Requester};
use crate::ports::io::Handled;
use crate::ports::protocol_error::ClientError;
use crate::shard::Shard;
use crate::shard::observe::report::error_json;
use crate::shard::port::port;
use crate::shard::redis::{Redis, RedisAction, RedisPort};

impl Shard {
    /// Processes the bytes that a client sent. It takes complete frames together with their buffer, and leaves an incomplete
    /// frame in a fresh one. While the connection is [full](crate::ports::clients::Clients::is_full), complete frames stay
    /// too: the host stops reading, and calls again after it has sent some replies.
    ///
    /// # Errors
    /// The connection must close; the error says why. Its earlier requests are still answered if possible.
    pub fn client_bytes(&mut self, connection: ConnectionId, received: &mut ReceiveBuffer) -> Result<(), String> {
        let result = if self.io.clients.speaks_redis(connection) {
            self.redis_bytes(connection, received)
        } else {
            self.client_frames(connection, received).inspect_err(|_| self.io.counters.bad_frames += 1)
        };
        result.map_err(|error| error.to_string())
    }

    fn client_frames(&mut self, connection: ConnectionId, received: &mut ReceiveBuffer) -> Result<(), ClientError> {
        let limits = self.settings.limits.client();
        let is_part =
            matches!(frame::bytes_needed(received.filled(), &limits), Ok(needed) if needed > received.filled().len());
        if is_part || self.io.clients.is_full(connection) {
            return Ok(());
        }
        let mut buffer = self.buffers.take(&mut self.io.counters);
        std::mem::swap(Rc::get_mut(&mut buffer).expect("a spare buffer is not shared"), received);
        let mut start = 0;
        let mut take_all = || {
            while let Some(parsed) = frame::parse(&buffer.filled()[start..], &limits)? {
                self.client_frame(connection, &buffer, &parsed)?;
                start += parsed.total_bytes;
                if self.io.clients.is_full(connection) {
                    break;
                }
            }
            Ok(())
        };
        let result = take_all();
        received.extend(&buffer.filled()[start..]);
        self.buffers.hold(buffer);
        result
    }

    fn client_frame(
        &mut self,
        connection: ConnectionId,
        buffer: &Rc<ReceiveBuffer>,
        parsed: &Frame<'_>,
    ) -> Result<(), ClientError> {
        let requester = Requester { connection, correlation: parsed.correlation };
        match parsed.kind {
            FrameKind::Request => {
                self.redis.note_others(self.io.now_us);
                self.io.clients.note_request(connection, "", self.io.now_us);
                let (waiting, mut admission) = self.admission();
                waiting.request(connection, buffer, parsed, &mut admission);
            }
            FrameKind::Status => {
                let json = match self.io.clients.caller(connection).check_cluster(ClusterRight::Status) {
                    Ok(()) if parsed.head == wire::WITH_TRAFFIC => self.traffic_json(connection),
                    Ok(()) => self.status_json(),
                    Err(denied) => error_json(&denied.to_string()),
                };
                wire::append_status_reply(self.io.clients.outgoing(connection), parsed.correlation, &json);
            }
            FrameKind::Admin => {
                let request = wire::view_admin_request(parsed.head)?;
                let call = admin::AdminCall { request, timeout_ms: admin_timeout_ms(parsed.tail), requester };
                if let Handled::Now(reply) = self.take_admin(call) {
                    self.io.reply_admin(requester, &reply);
                }
            }
            FrameKind::Watch => {
                watches::watch(requester, &wire::view_watch_request(parsed.head)?, &mut port!(self).for_watches());
            }
            FrameKind::Unwatch => watches::unwatch(requester, &mut port!(self).for_watches()),
            FrameKind::Goodbye => return Err(ClientError::Goodbye),
            other => return Err(ClientError::Kind(other)),
        }
        Ok(())
    }

    fn redis_bytes(&mut self, connection: ConnectionId, received: &mut ReceiveBuffer) -> Result<(), ClientError> {
        let shard = RedisPort::new(port!(self), &self.control.leaders);
        let (batch, result) = self.redis.client_bytes(connection, received, shard, &self.waiting);
        if !batch.is_empty() {
            self.carry_out(RedisAction::Submit(connection, batch));
        }
        result
    }

    /// Lets the Redis front end take a step, and does what it asks for.
    pub(in crate::shard) fn run_redis(
        &mut self,
        step: impl FnOnce(&mut Redis, &mut RedisPort<'_>) -> Vec<RedisAction>,
    ) {
        for action in step(&mut self.redis, &mut RedisPort::new(port!(self), &self.control.leaders)) {
            self.carry_out(action);
        }
    }

    fn carry_out(&mut self, action: RedisAction) {
        match action {
            RedisAction::Submit(connection, batch) => {
                if connection != ConnectionId::SCRIPTS {
                    self.redis.note_others(self.io.now_us);
                }
                let (waiting, mut admission) = self.admission();
                waiting.submit(connection, batch, &mut admission);
            }
            RedisAction::Pause(group) => self.groups.get_mut(group).into_iter().for_each(|group| group.writes.pause()),
            RedisAction::Prefer(group, requester) => {
                self.groups.get_mut(group).into_iter().for_each(|group| group.writes.prefer(requester));
            }
        }
    }

    /// Answers held reads whose connections have space again.
    pub(in crate::shard) fn answer_held(&mut self) {
        let (_, mut admission) = self.admission();
        admission.answer_held();
    }

    /// Tries the requests that wait for admission. Returns whether any has stopped waiting.
    pub(in crate::shard) fn admit_waiting(&mut self) -> bool {
        let (waiting, mut admission) = self.admission();
        !waiting.is_empty() && waiting.retry(&mut admission)
    }

    #[inline]
    fn admission(&mut self) -> (&mut WaitingRequests, Admission<'_>) {
        (&mut self.waiting, Admission::new(port!(self), &mut self.buffers, self.redis.lanes(), &self.control))
    }
}
