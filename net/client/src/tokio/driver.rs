//! The task that owns a [`Core`], its sockets and its timer.
//!
//! Invariant: it never blocks, and it does a bounded amount of work before other tasks get their turn.

use std::collections::BTreeMap;
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use ::tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use ::tokio::sync::{mpsc, oneshot};
use ::tokio::time::{Instant, Sleep, sleep_until, timeout};
use ringraft_net::tls::Tls;
use ringraft_net::wire::Operation;

use super::pending_share::PendingShare;
use super::stream::NodeStream;
use super::{CallOutcome, CallReply, DriverCommand, QUEUE_MAX, READ_BYTES};
use crate::core::{Action, ConnectionId, Core, Results, Submission, micros};
use crate::{Address, ClientError};

/// Maximum reads from one socket before other work gets a turn.
const READS_MAX: usize = 16;
/// Maximum requests that share one write. It must stay below tokio's budget of 128 operations for one poll of a task.
const REQUESTS_MAX: usize = 96;

/// A connection of the driver.
#[derive(Debug)]
struct OpenSocket {
    id: ConnectionId,
    stream: NodeStream,
    /// The socket did not accept all pending output, so the write must be resumed.
    blocked: bool,
}

/// The task behind the handles.
#[derive(Debug)]
pub(super) struct Driver {
    core: Core,
    pending: PendingShare,
    commands: mpsc::Receiver<DriverCommand>,
    dialed: mpsc::Receiver<(ConnectionId, io::Result<NodeStream>)>,
    dialed_sender: mpsc::Sender<(ConnectionId, io::Result<NodeStream>)>,
    streams: BTreeMap<usize, OpenSocket>,
    waiting: BTreeMap<u64, oneshot::Sender<CallOutcome>>,
    ready_waiters: Vec<oneshot::Sender<Result<(), ClientError>>>,
    next_tag: u64,
    connect_timeout: Duration,
    tls: Tls,
    epoch: Instant,
    timer: Pin<Box<Sleep>>,
    buffer: Vec<u8>,
}

impl Driver {
    pub(super) fn new(
        mut core: Core,
        pending: PendingShare,
        connect_timeout: Duration,
        tls: Tls,
        commands: mpsc::Receiver<DriverCommand>,
    ) -> Self {
        core.start(0);
        let (dialed_sender, dialed) = mpsc::channel(QUEUE_MAX);
        let epoch = Instant::now();
        Self {
            core,
            pending,
            commands,
            dialed,
            dialed_sender,
            streams: BTreeMap::new(),
            waiting: BTreeMap::new(),
            ready_waiters: Vec::new(),
            next_tag: 0,
            connect_timeout,
            tls,
            epoch,
            timer: Box::pin(sleep_until(epoch)),
            buffer: vec![0; READ_BYTES],
        }
    }

    fn now_us(&self) -> u64 {
        micros(self.epoch.elapsed())
    }

    /// Receives requests from the handles. Returns `Ready` once the last handle is dropped.
    fn poll_commands(&mut self, context: &mut Context<'_>) -> Poll<()> {
        let now_us = self.now_us();
        for _ in 0..REQUESTS_MAX {
            match self.commands.poll_recv(context) {
                Poll::Ready(Some(command)) => self.command(command, now_us),
                Poll::Ready(None) => return Poll::Ready(()),
                Poll::Pending => return Poll::Pending,
            }
        }
        context.waker().wake_by_ref();
        Poll::Pending
    }

    fn command(&mut self, command: DriverCommand, now_us: u64) {
        let tag = self.next_tag;
        self.next_tag += 1;
        let (submitted, reply) = match command {
            // The caller has given up already. After a pause there may be thousands, which would displace live requests.
            DriverCommand::Request { reply, .. } if reply.is_closed() => return,
            DriverCommand::Request { origin, operations, consistency, max_staleness_ms, timeout, reply } => {
                // Most requests have one operation, which then needs no allocation.
                let operations: &[_] = match &operations[..] {
                    [only] => &[only.as_operation_ref()],
                    several => &several.iter().map(Operation::as_operation_ref).collect::<Vec<_>>(),
                };
                let deadline_us = timeout.map(|timeout| now_us.saturating_add(micros(timeout)));
                let submission = Submission { tag, operations, consistency, max_staleness_ms, deadline_us };
                (self.core.submit_for(origin.as_ref(), &submission, now_us), reply)
            }
            DriverCommand::Status { node, shard, reply } => (self.core.submit_status(tag, node, shard, now_us), reply),
            DriverCommand::Ready { reply } => return self.wait_until_ready(reply),
            DriverCommand::Seeds(seeds) => return self.core.add_seeds(&seeds),
            DriverCommand::Refresh { fresh } => return self.core.look(micros(fresh), now_us),
            DriverCommand::Explain { error, reply } => {
                let _ = reply.send(self.core.explain(error, now_us));
                return;
            }
            DriverCommand::Info { reply } => {
                let _ = reply.send(self.core.info());
                return;
            }
        };
        match submitted {
            Ok(()) => {
                self.waiting.insert(tag, reply);
            }
            Err(error) => {
                // The caller may have stopped waiting.
                let _ = reply.send(Err(error));
            }
        }
    }

    /// Notifies a handle once the cluster is known. Refuses if too many are already waiting.
    fn wait_until_ready(&mut self, reply: oneshot::Sender<Result<(), ClientError>>) {
        self.ready_waiters.retain(|waiter| !waiter.is_closed());
        if self.ready_waiters.len() < QUEUE_MAX {
            self.ready_waiters.push(reply);
        } else {
            // The caller may have stopped waiting.
            let _ = reply.send(Err(ClientError::Overloaded { what: "calls until the cluster is known" }));
        }
    }

    fn poll_dialed(&mut self, context: &mut Context<'_>) {
        while let Poll::Ready(Some((id, result))) = self.dialed.poll_recv(context) {
            if self.core.outgoing(id).is_none() {
                // The core abandoned this connection during the dial.
                continue;
            }
            let now_us = self.now_us();
            match result {
                Ok(stream) => {
                    self.streams.insert(id.place(), OpenSocket { id, stream, blocked: false });
                    self.core.connected(id, now_us);
                }
                Err(error) => self.core.broke(id, &error, now_us),
            }
        }
    }

    fn poll_streams(&mut self, context: &mut Context<'_>) {
        let now_us = self.now_us();
        let mut broken = Vec::new();
        for stream in self.streams.values_mut() {
            let read = poll_read(stream, &mut self.core, &mut self.buffer, context, now_us);
            let done = if read.is_ok() && stream.blocked { poll_write(stream, &mut self.core, context) } else { read };
            if let Err(error) = done {
                broken.push((stream.id, error));
            }
        }
        while let Some(id) = self.core.next_writable() {
            if let Some(stream) = self.streams.get_mut(&id.place()).filter(|stream| stream.id == id)
                && let Err(error) = poll_write(stream, &mut self.core, context)
            {
                broken.push((id, error));
            }
        }
        if !broken.is_empty() {
            // Requests of the broken connections may have moved to other connections.
            context.waker().wake_by_ref();
        }
        for (id, error) in broken {
            if self.streams.get(&id.place()).is_some_and(|stream| stream.id == id) {
                self.streams.remove(&id.place());
                self.core.broke(id, &error, now_us);
            }
        }
    }

    fn act(&mut self) {
        while let Some(action) = self.core.poll_action() {
            match action {
                Action::Connect { connection, address } => self.dial(connection, address),
                Action::Close { connection } => {
                    if self.streams.get(&connection.place()).is_some_and(|stream| stream.id == connection) {
                        self.streams.remove(&connection.place());
                    }
                }
            }
        }
    }

    fn dial(&self, id: ConnectionId, address: Address) {
        let (dialed, connect_timeout, tls) = (self.dialed_sender.clone(), self.connect_timeout, self.tls.clone());
        ::tokio::spawn(async move {
            // The core abandons the connection after this timeout; the socket must not outlive it.
            let result = timeout(connect_timeout, NodeStream::to(&address, &tls))
                .await
                .unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()));
            // The driver may have ended.
            let _ = dialed.send((id, result)).await;
        });
    }

    fn complete(&mut self) {
        while let Some(completion) = self.core.next_completion() {
            let Some(reply) = self.waiting.remove(&completion.tag) else { continue };
            let position_and_term = (completion.position, completion.term);
            // The caller may have stopped waiting.
            let _ = reply.send(completion.result.map(|results| match results {
                Results::Status(json) => (position_and_term, CallReply::Status(json)),
                results => (position_and_term, CallReply::Results(results.into_owned())),
            }));
        }
        if self.core.is_ready() {
            for waiter in self.ready_waiters.drain(..) {
                let _ = waiter.send(Ok(()));
            }
        } else if let Some(refusal) = self.core.refusal() {
            for waiter in self.ready_waiters.drain(..) {
                let _ = waiter.send(Err(refusal.clone()));
            }
        }
    }

    /// Sets the timer. Returns `true` if it is already due.
    fn poll_timer(&mut self, context: &mut Context<'_>) -> bool {
        let Some(deadline_us) = self.core.next_deadline_us() else { return false };
        let at = self.epoch + Duration::from_micros(deadline_us);
        if self.timer.deadline() != at {
            self.timer.as_mut().reset(at);
        }
        if self.timer.as_mut().poll(context).is_pending() {
            return false;
        }
        let now_us = self.now_us();
        self.core.tick(now_us);
        true
    }
}

impl Future for Driver {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<()> {
        let driver = &mut *self;
        driver.core.set_sibling_bytes(driver.pending.of_siblings());
        if driver.poll_commands(context).is_ready() {
            return Poll::Ready(());
        }
        driver.poll_dialed(context);
        driver.poll_streams(context);
        driver.complete();
        driver.act();
        driver.pending.publish(driver.core.pending_bytes());
        if driver.poll_timer(context) {
            // Poll again to handle the work that the tick created.
            context.waker().wake_by_ref();
        }
        Poll::Pending
    }
}

/// Reads the available bytes. End of stream is an error.
fn poll_read(
    stream: &mut OpenSocket,
    core: &mut Core,
    buffer: &mut [u8],
    context: &mut Context<'_>,
    now_us: u64,
) -> io::Result<()> {
    for _ in 0..READS_MAX {
        // Unlike `try_read`, `poll_read` infers from a short read that the socket is drained.
        let mut read = ReadBuf::new(buffer);
        let Poll::Ready(done) = Pin::new(&mut stream.stream).poll_read(context, &mut read) else { return Ok(()) };
        done?;
        match read.filled() {
            [] => return Err(io::ErrorKind::UnexpectedEof.into()),
            bytes => core.receive(stream.id, bytes, now_us),
        }
    }
    context.waker().wake_by_ref();
    Ok(())
}

/// Writes as many bytes as the socket accepts.
fn poll_write(stream: &mut OpenSocket, core: &mut Core, context: &mut Context<'_>) -> io::Result<()> {
    stream.blocked = false;
    let Some(outgoing) = core.outgoing(stream.id) else { return Ok(()) };
    while !outgoing.is_empty() {
        match Pin::new(&mut stream.stream).poll_write(context, outgoing.pending()) {
            Poll::Ready(Ok(0)) => return Err(io::ErrorKind::WriteZero.into()),
            Poll::Ready(count) => outgoing.sent(count?),
            Poll::Pending => {
                stream.blocked = true;
                return Ok(());
            }
        }
    }
    match Pin::new(&mut stream.stream).poll_flush(context) {
        Poll::Ready(flushed) => flushed,
        Poll::Pending => {
            stream.blocked = true; // some encrypted bytes are still unsent
            Ok(())
        }
    }
}
