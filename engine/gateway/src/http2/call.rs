//! One call of an HTTP/2 connection: the body of its request, and the sending of its response.
//!
//! Invariants:
//! - A body ends only where the client has ended it. Any reset before that is an error for whoever reads it.
//! - A call that is reset is dropped, whatever it waits for. Only a read that is on its way to the cluster is finished.
//! - Apart from its first piece, a response is taken from its handler only as fast as the client's window allows.

use std::future::poll_fn;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use axum::body::{Body, Bytes, HttpBody};
use axum::extract::Request;
use axum::http::header::{CONTENT_LENGTH, DATE};
use axum::http::{HeaderValue, Response};
use h2::server::SendResponse;
use h2::{Reason, RecvStream, SendStream};
use hyper::body::{Frame, SizeHint};

use crate::date;
use crate::entrance::ClientEntrance;
use crate::request_head::{declared_length, is_grpc};

/// Answers a call in a task of its own. A whole call is too short to be worth one, so it is returned for the caller to run.
pub(super) fn begin(
    request: Request<RecvStream>,
    mut reply: SendResponse<Bytes>,
    entrance: &ClientEntrance,
) -> Option<impl Future<Output = Option<()>> + use<>> {
    let unread_bytes = declared_length(request.headers());
    let is_grpc = is_grpc(request.headers());

    // An empty body needs no allocation.
    let mut request = request.map(|stream| match stream.is_end_stream() {
        true => Body::empty(),
        false => Body::new(RequestBody { stream, unread_bytes }),
    });

    if is_grpc && let Some(mut call) = entrance.begin_call(&mut request) {
        return Some(async move {
            let response = call.answer(&mut poll_fn(|context| reply.poll_reset(context))).await?;
            drop(call);
            send(&mut reply, response, is_grpc).await
        });
    }

    let mut answering = entrance.answer(request);
    tokio::spawn(async move {
        let response = tokio::select! {
            biased;
            Ok(response) = &mut answering => response,
            _ = poll_fn(|context| reply.poll_reset(context)) => return None,
        };
        drop(answering);
        send(&mut reply, response, is_grpc).await
    });
    None
}

/// Sends the head of a response at once, and returns the future that sends its body. It yields `None` if the call is reset.
fn send<B: HttpBody<Data = Bytes> + Unpin>(
    reply: &mut SendResponse<Bytes>,
    response: Response<B>,
    is_grpc: bool,
) -> impl Future<Output = Option<()>> + use<B> {
    let (mut head, mut body) = response.into_parts();
    let is_empty = body.is_end_stream();

    // Caches need the date (RFC 9110 6.6.1). No cache keeps a response of gRPC, and its trailers mark its end.
    if !is_grpc {
        head.headers.insert(DATE, date::with_text(HeaderValue::from_bytes).expect("a date is ASCII"));
        if let Some(length) = body.size_hint().exact().filter(|_| !is_empty) {
            head.headers.insert(CONTENT_LENGTH, length.into());
        }
    }

    let mut begun = reply.send_response(Response::from_parts(head, ()), is_empty).ok();
    async move {
        let stream = begun.as_mut()?;
        if is_empty { Some(()) } else { send_body(&mut body, stream).await.ok() }
    }
}

async fn send_body(
    body: &mut (impl HttpBody<Data = Bytes> + Unpin),
    stream: &mut SendStream<Bytes>,
) -> Result<(), h2::Error> {
    let mut is_first = true;
    loop {
        let data = match poll_fn(|context| poll_frame(body, stream, context)).await?.map(Frame::into_data) {
            Some(Ok(data)) => data,
            Some(Err(other)) => return stream.send_trailers(other.into_trailers().unwrap_or_default()),
            None => return stream.send_data(Bytes::new(), true),
        };

        // The library queues any amount. Most responses are one piece, which is in memory anyway.
        if !is_first && !data.is_empty() {
            stream.reserve_capacity(1);
            poll_fn(|context| poll_window(stream, context)).await?;
        }
        is_first = false;

        let is_last = body.is_end_stream();
        stream.send_data(data, is_last)?;
        if is_last {
            return Ok(());
        }
    }
}

/// The next frame of a response. It fails if the client resets the call meanwhile, as at the end of a watch.
fn poll_frame(
    body: &mut (impl HttpBody<Data = Bytes> + Unpin),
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
