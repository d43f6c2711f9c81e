//! One call of an HTTP/2 connection: the body of its request, and the sending of its response.
//!
//! Invariants:
//! - A body ends only where the client has ended it. Any reset before that is an error for whoever reads it.
//! - A call that is reset is dropped, whatever it waits for.
//! - Apart from its first piece, a response is taken from its handler only as fast as the client's window allows.

use std::future::poll_fn;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::SystemTime;

use axum::body::{Body, Bytes, HttpBody};
use axum::extract::Request;
use axum::http::header::{CONTENT_LENGTH, DATE};
use axum::http::{HeaderValue, Response};
use h2::server::SendResponse;
use h2::{Reason, RecvStream, SendStream};
use hyper::body::{Frame, SizeHint};
use tracing::debug;

use crate::entrance::Answering;
use crate::request_head::{declared_length, is_grpc};

/// Answers a call, in a task of its own.
pub(super) fn begin(
    request: Request<RecvStream>,
    reply: SendResponse<Bytes>,
    answer: impl FnOnce(Request) -> Answering,
) {
    let unread_bytes = declared_length(request.headers());
    let is_grpc = is_grpc(request.headers());

    // An empty body needs no allocation.
    let request = request.map(|stream| match stream.is_end_stream() {
        true => Body::empty(),
        false => Body::new(RequestBody { stream, unread_bytes }),
    });

    let mut call = Call { answering: answer(request), reply, is_grpc };
    tokio::spawn(async move {
        if let Err(error) = call.respond().await {
            debug!(%error, "a call ended");
        }
    });
}

struct Call {
    answering: Answering,
    reply: SendResponse<Bytes>,
    is_grpc: bool,
}

/// The body of a response whose head is sent, unless it is empty, and the stream for it.
type UnsentBody = (Option<Body>, SendStream<Bytes>);

impl Call {
    async fn respond(&mut self) -> Result<(), h2::Error> {
        let (mut body, mut stream) = poll_fn(|context| self.poll_head(context)).await?;

        let mut is_first = true;
        while let Some(body) = &mut body {
            let frame = poll_fn(|context| poll_frame(body, &mut stream, context)).await?;
            let data = match frame.map(Frame::into_data) {
                Some(Ok(data)) => data,
                Some(Err(other)) => return stream.send_trailers(other.into_trailers().unwrap_or_default()),
                None => return stream.send_data(Bytes::new(), true),
            };

            // The library queues any amount. Most responses are one piece, which is in memory anyway.
            if !is_first && !data.is_empty() {
                stream.reserve_capacity(1);
                poll_fn(|context| poll_window(&mut stream, context)).await?;
            }
            is_first = false;

            let is_last = body.is_end_stream();
            stream.send_data(data, is_last)?;
            if is_last {
                break;
            }
        }
        Ok(())
    }

    /// Sends the head of the response when the handler has it.
    fn poll_head(&mut self, context: &mut Context<'_>) -> Poll<Result<UnsentBody, h2::Error>> {
        let Poll::Ready(Ok(response)) = Pin::new(&mut self.answering).poll(context) else {
            return self.reply.poll_reset(context).map(|reason| Err(reason?.into()));
        };
        let (mut head, body) = response.into_parts();
        let body = Some(body).filter(|body| !body.is_end_stream());

        // Caches need the date (RFC 9110 6.6.1). No cache keeps a response of gRPC, and its trailers mark its end.
        if !self.is_grpc {
            let date = httpdate::fmt_http_date(SystemTime::now());
            head.headers.insert(DATE, HeaderValue::try_from(date).expect("a date is ASCII"));
            if let Some(length) = body.as_ref().and_then(|body| body.size_hint().exact()) {
                head.headers.insert(CONTENT_LENGTH, length.into());
            }
        }

        let stream = self.reply.send_response(Response::from_parts(head, ()), body.is_none())?;
        Poll::Ready(Ok((body, stream)))
    }
}

/// The next frame of a response. It fails if the client resets the call meanwhile, as at the end of a watch.
fn poll_frame(
    body: &mut Body,
    stream: &mut SendStream<Bytes>,
    context: &mut Context<'_>,
) -> Poll<Result<Option<Frame<Bytes>>, h2::Error>> {
    match Pin::new(body).poll_frame(context) {
        Poll::Ready(Some(Err(_))) => {
            stream.send_reset(Reason::INTERNAL_ERROR);
            Poll::Ready(Err(Reason::INTERNAL_ERROR.into()))
        }
        Poll::Ready(frame) => Poll::Ready(Ok(frame.and_then(Result::ok))),
        Poll::Pending => stream.poll_reset(context).map(|reason| Err(reason?.into())),
    }
}

/// Waits until the stream may send at least one byte more than it has queued.
fn poll_window(stream: &mut SendStream<Bytes>, context: &mut Context<'_>) -> Poll<Result<(), h2::Error>> {
    while stream.capacity() == 0 {
        // The library reports a reset as the end of all capacity.
        ready!(stream.poll_capacity(context)).ok_or(Reason::CANCEL)??;
    }
    Poll::Ready(Ok(()))
}

/// The body of a request. Its trailers are left out, because no route reads any.
struct RequestBody {
    stream: RecvStream,
    /// What is left of the declared length. The library resets a call whose body has another.
    unread_bytes: Option<usize>,
}

impl HttpBody for RequestBody {
    type Data = Bytes;
    type Error = h2::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, h2::Error>>> {
        let Some(data) = ready!(self.stream.poll_data(context)?) else { return Poll::Ready(None) };

        // From here on, the reader accounts for these bytes (`limits/bodies.rs`).
        self.stream.flow_control().release_capacity(data.len())?;
        self.unread_bytes = self.unread_bytes.map(|bytes| bytes.saturating_sub(data.len()));
        Poll::Ready(Some(Ok(Frame::data(data))))
    }

    fn is_end_stream(&self) -> bool {
        self.stream.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.unread_bytes.map_or_else(SizeHint::default, |bytes| SizeHint::with_exact(bytes as u64))
    }
}
