//! Finds the reply queue of a Redis connection, and passes the outcomes of requests to it.

use ringraft_net::redis::{Answer, Version};
use ringraft_net::wire::OutcomeRef;
use ringraft_raft::GroupId;

use super::{FAILING_TICKS, PARKED_BYTES_MAX, ReplyQueue, Resume};
use crate::ports::clients::{BACKLOG_BYTES, ClientState, Clients, ConnectionId, Requester, SLICE_BYTES};

impl Clients {
    /// A connection speaks the Redis protocol from now on.
    pub fn speak_redis(&mut self, id: ConnectionId) {
        self.put_queue(id, Box::default());
        self.find(id).into_iter().for_each(|client| client.is_redis = true);
    }

    #[inline]
    pub(crate) fn speaks_redis(&self, id: ConnectionId) -> bool {
        self.slots.get(id.slot as usize).is_some_and(|client| client.redis.is_some())
    }

    /// The reply queue of a Redis connection; `None` if the connection is closed.
    pub(crate) fn queue(&mut self, id: ConnectionId) -> Option<&mut ReplyQueue> {
        self.find(id)?.redis.as_deref_mut()
    }

    /// Takes a connection's reply queue out. The caller must return it with [`Self::put_queue`] before any group runs.
    pub(crate) fn take_queue(&mut self, id: ConnectionId) -> Option<Box<ReplyQueue>> {
        let queue = self.find(id)?.redis.take()?;
        self.parked_bytes -= queue.parked_bytes;
        Some(queue)
    }

    pub(crate) fn put_queue(&mut self, id: ConnectionId, mut queue: Box<ReplyQueue>) {
        queue.park_early_replies();
        let parked_bytes = queue.parked_bytes;
        if let Some(client) = self.find(id) {
            client.redis = Some(queue);
            self.parked_bytes += parked_bytes;
        }
    }

    /// The bytes that further early reads may return, for the connection whose `queue` is taken out.
    ///
    /// With little space, a pipeline of large values would need a round for each. So it may take as much as ordinary reads
    /// may leave unsent. But a leader without a quorum keeps all such replies, so the connections share one bound too.
    pub(crate) fn parking_space(&self, queue: &ReplyQueue) -> usize {
        let shared_bytes = SLICE_BYTES.saturating_sub(self.parked_bytes);
        let bytes_max = shared_bytes.min(BACKLOG_BYTES).min(self.outgoing_bytes_max).max(PARKED_BYTES_MAX);
        bytes_max.saturating_sub(queue.parked_bytes + queue.new_early_bytes)
    }

    /// Whether this is a Redis client that sends commands without waiting for earlier replies.
    pub(crate) fn has_pipelined(&mut self, id: ConnectionId) -> bool {
        self.queue(id).is_some_and(|queue| queue.has_pipelined)
    }

    /// Marks a connection's pipeline as failed, because one of its commands is about to get `TRYAGAIN`. The commands
    /// sent after that one must get `TRYAGAIN` too, or they would take effect before the client repeats it.
    pub(crate) fn fail_pipeline(&mut self, id: ConnectionId, ticks: u64) {
        if let Some(queue) = self.queue(id) {
            let may_have_more = queue.unread_bytes > 0 || queue.is_full();
            queue.failing_until_tick.get_or_insert(if may_have_more { ticks + FAILING_TICKS } else { ticks });
        }
    }

    /// Connections whose next command waits for a tick.
    #[must_use]
    pub fn waiting_for_tick(&self) -> Vec<ConnectionId> {
        let waits = |client: &ClientState| client.redis.as_ref().is_some_and(|queue| queue.resume == Resume::AtTick);
        let found = (0..).zip(&self.slots).filter(|(_, client)| waits(client));
        found.map(|(slot, client)| ConnectionId { slot, generation: client.generation }).collect()
    }

    /// Whether this is a Redis connection with held reads, which later replies must not overtake.
    pub(crate) fn holds_earlier(&self, id: ConnectionId) -> bool {
        let client = self.slots.get(id.slot as usize);
        client.is_some_and(|client| client.redis.is_some() && !client.held.is_empty())
    }

    /// Whether this is a Redis command with an earlier command of its connection still unanswered.
    pub(crate) fn is_behind(&mut self, requester: Requester) -> bool {
        self.queue(requester.connection).is_some_and(|queue| queue.first != requester.correlation)
    }

    /// Bytes of unsent replies, including those that wait for earlier replies.
    pub(crate) fn unsent_redis_bytes(&mut self, id: ConnectionId) -> usize {
        self.unsent_bytes(id) + self.queue(id).map_or(0, |queue| queue.parked_bytes)
    }

    /// Answers a request if it comes from a Redis connection or a script. Returns `false`, and does nothing, otherwise.
    #[inline]
    pub(in crate::ports::clients) fn answer_redis(&mut self, requester: Requester, outcome: &OutcomeRef<'_>) -> bool {
        let Requester { connection, correlation } = requester;
        if connection == ConnectionId::SCRIPTS {
            let (slot, mut reply) = (correlation as u16, Vec::new());
            Answer::Transaction.append(outcome, slot, Version::Three, &mut reply);
            self.script_results.push((slot, reply));
            return true;
        }
        let Some(queue) = self.queue(connection) else { return false };
        if matches!(outcome, OutcomeRef::NotLeader { .. })
            && let Some(request) = queue.open_request(correlation).filter(|request| request.slot.is_some())
        {
            self.leaderless.push((GroupId(request.group), requester));
        } else {
            self.answer_command(requester, outcome);
        }
        true
    }

    /// Gives a Redis command its final outcome.
    #[inline]
    pub(crate) fn answer_command(
        &mut self,
        Requester { connection, correlation }: Requester,
        outcome: &OutcomeRef<'_>,
    ) {
        let Some(mut queue) = self.take_queue(connection) else { return };
        queue.answer(correlation, outcome, self.outgoing(connection));
        self.put_queue(connection, queue);
    }

    /// Gives a script its reply, which is in RESP3.
    pub(crate) fn answer_script(&mut self, Requester { connection, correlation }: Requester, reply: &[u8]) {
        let Some(mut queue) = self.take_queue(connection) else { return };
        queue.answer_script(correlation, reply, self.outgoing(connection));
        self.put_queue(connection, queue);
    }

    /// Releases the reply to an early read, after a quorum has confirmed the leader that computed it.
    pub(crate) fn confirm_read(&mut self, Requester { connection, correlation }: Requester) {
        let Some(mut queue) = self.take_queue(connection) else { return };
        queue.confirm(correlation, self.outgoing(connection));
        self.put_queue(connection, queue);
    }
}
