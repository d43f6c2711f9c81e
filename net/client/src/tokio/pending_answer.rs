//! The future of a request that was handed to the driver.
//!
//! A gateway has thousands of them, each inside the future of its caller. So it is written by hand: an `async fn` would
//! keep space for the request and for the wait at a full queue, several hundred bytes in all.

use std::fmt;
use std::future::poll_fn;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use ::tokio::sync::{mpsc, oneshot};
use ringraft_net::wire::OperationResult;

use super::{Answer, CallOutcome, CallReply, DriverCommand};
use crate::ClientError;

/// The answer to a request, once it has come.
#[must_use = "a request that found the queue full is not sent before this is awaited"]
pub struct PendingAnswer {
    /// Waits for space in the driver's queue, if there was none. It yields `false` if the driver has ended.
    queueing: Option<Pin<Box<dyn Future<Output = bool> + Send>>>,
    answer: oneshot::Receiver<CallOutcome>,
}

impl PendingAnswer {
    /// Sends a `command` whose outcome arrives at `answer`.
    pub(super) fn new(
        commands: &mpsc::Sender<DriverCommand>,
        command: DriverCommand,
        answer: oneshot::Receiver<CallOutcome>,
    ) -> Self {
        let Err(unsent) = commands.try_send(command) else { return Self { queueing: None, answer } };

        let commands = commands.clone();
        let queueing = async move { commands.send(unsent.into_inner()).await.is_ok() };
        Self { queueing: Some(Box::pin(queueing)), answer }
    }

    /// Waits until the driver has the request, so that it proceeds while the caller awaits another one.
    pub(super) async fn queued(mut self) -> Result<Self, ClientError> {
        poll_fn(|context| self.poll_queued(context)).await?;
        Ok(self)
    }

    fn poll_queued(&mut self, context: &mut Context<'_>) -> Poll<Result<(), ClientError>> {
        let Some(queueing) = &mut self.queueing else { return Poll::Ready(Ok(())) };
        let is_queued = ready!(queueing.as_mut().poll(context));
        self.queueing = None;
        Poll::Ready(if is_queued { Ok(()) } else { Err(ClientError::Closed { outcome_unknown: false }) })
    }
}

impl Future for PendingAnswer {
    type Output = Result<Answer<Vec<OperationResult>>, ClientError>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        ready!(self.poll_queued(context))?;

        let outcome = ready!(Pin::new(&mut self.answer).poll(context));
        let ((position, term), reply) = outcome.map_err(|_| ClientError::Closed { outcome_unknown: true })??;
        Poll::Ready(match reply {
            CallReply::Results(value) => Ok(Answer { value, position, term }),
            CallReply::Status(_) => Err(ClientError::BadRequest { message: String::from("answered with a status") }),
        })
    }
}

impl fmt::Debug for PendingAnswer {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("PendingAnswer").finish_non_exhaustive()
    }
}
