//! Steps that every request passes before its route: authentication, the origin check, and draining of unread bodies.
//!
//! Invariant: a request refused here reaches no route, so it takes neither a permit nor memory for its body.
//! The three steps share one layer, because for each request axum clones all layers below each layer.

use std::convert::Infallible;
use std::future::ready;
use std::pin::Pin;
use std::task::{Context, Poll};

use axum::Router;
use axum::extract::Request;
use axum::response::{IntoResponse, Response};
use tower::Service;
use tower::layer::layer_fn;

use super::callers;
use super::origin;
use crate::grpc::{self, KEYS_PATH, Keys};
use crate::limits::leftovers::Leftovers;
use crate::state::GatewayState;

/// Puts the checks before all routes, and before the answer for unknown routes.
pub(crate) fn guard(routes: Router, state: &GatewayState) -> Router {
    let state = state.clone();
    routes.layer(layer_fn(move |route| Gate { state: state.clone(), route }))
}

/// The future of a response.
pub(crate) type Answering = Pin<Box<dyn Future<Output = Result<Response, Infallible>> + Send>>;

/// The service that a listener runs.
#[derive(Clone)]
pub(crate) struct Entrance {
    router: Router,
    keys: Option<Gate<Keys>>,
}

impl Entrance {
    /// Every request goes through the router.
    pub(crate) fn new(router: Router) -> Self {
        Self { router, keys: None }
    }

    /// gRPC key calls pass the same checks but bypass the router, which costs a seventh of the gateway's time per put.
    pub(crate) fn with_keys(router: Router, state: &GatewayState) -> Self {
        Self { router, keys: Some(Gate { state: state.clone(), route: grpc::keys(state) }) }
    }

    pub(crate) fn call(&mut self, request: Request) -> Answering {
        match &mut self.keys {
            Some(keys) if request.uri().path().starts_with(KEYS_PATH) => keys.call(request),
            _ => Box::pin(self.router.call(request)),
        }
    }
}

#[derive(Clone)]
struct Gate<S> {
    state: GatewayState,
    route: S,
}

impl<S: Service<Request, Response = Response, Error = Infallible, Future: Send + 'static>> Service<Request>
    for Gate<S>
{
    type Response = Response;
    type Error = Infallible;
    type Future = Answering;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(())) // a route is always ready
    }

    fn call(&mut self, mut request: Request) -> Self::Future {
        let settings = self.state.settings();
        let leftovers = Leftovers::of(&mut request, settings);
        let refusal = callers::refusal(&request, &self.state)
            .or_else(|| origin::refusal(&request, settings).map(IntoResponse::into_response));
        let answer: Self::Future = match refusal {
            Some(refusal) => Box::pin(ready(Ok(refusal))),
            None => Box::pin(self.route.call(request)),
        };
        let Some(leftovers) = leftovers else { return answer };
        Box::pin(async move {
            let response = answer.await;
            leftovers.read().await;
            response
        })
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpStream;

    use super::*;
    use crate::fake::{Fake, OTHER, run, serve};
    use crate::http;

    /// Writes a whole request before it looks at the answer, as most clients do.
    async fn exchange(address: &str, head: &str, length: usize) -> String {
        let mut stream = TcpStream::connect(address).await.unwrap();
        stream.write_all(format!("{head}\r\nHost: x\r\nConnection: close\r\n").as_bytes()).await.unwrap();
        stream.write_all(format!("Content-Length: {length}\r\n\r\n").as_bytes()).await.unwrap();
        for piece in vec![b'v'; length].chunks(16 << 10) {
            stream.write_all(piece).await.unwrap_or_else(|error| panic!("{head}: {error}"));
            tokio::task::yield_now().await;
        }
        let mut answer = String::new();
        stream.read_to_string(&mut answer).await.unwrap_or_else(|error| panic!("{head}: {error}"));
        answer
    }

    #[test]
    fn whoever_is_answered_early_can_write_to_the_end() {
        run(async {
            let fake = Fake::start().await;
            fake.script().leader = OTHER;
            let state = fake.state(|settings| settings.body_bytes_max = 1 << 20);
            assert!(state.view_now().await.is_some());
            let routes = guard(http::finish(http::router(&state)), &state);
            let (address, _stop) = serve(state.settings(), routes).await;
            let raw = "Content-Type: text/plain";
            for (head, length, status) in [
                (format!("PUT /kv/k HTTP/1.1\r\n{raw}"), 1 << 20, 307),
                (format!("PUT /kv/k?x=1 HTTP/1.1\r\n{raw}"), 1 << 20, 400),
                (format!("PUT /kv/k HTTP/1.1\r\n{raw}\r\nContent-Encoding: gzip"), 1 << 20, 415),
                (String::from("PUT /kv/k HTTP/1.1\r\nContent-Type: image/png"), 1 << 20, 415),
                (String::from("DELETE /kv/k HTTP/1.1"), 1 << 20, 307),
                (String::from("POST /batch?x=1 HTTP/1.1"), 1 << 20, 400),
                (String::from("POST /batch HTTP/1.1"), 3 << 20, 413),
                (String::from("POST /admin/transfer?x=1 HTTP/1.1"), 1 << 20, 400),
                (String::from("PATCH /kv/k HTTP/1.1"), 1 << 20, 405),
                (String::from("PUT /nowhere HTTP/1.1"), 1 << 20, 404),
            ] {
                let answer = exchange(&address, &head, length).await;
                assert!(answer.starts_with(&format!("HTTP/1.1 {status}")), "{head}: {answer}");
            }
        });
    }

    #[test]
    fn whoever_asks_first_is_not_made_to_send_a_body() {
        run(async {
            let fake = Fake::start().await;
            let state = fake.state(|_| {});
            let routes = guard(http::finish(http::router(&state)), &state);
            let (address, _stop) = serve(state.settings(), routes).await;
            let mut stream = TcpStream::connect(&address).await.unwrap();
            let head = "PUT /nowhere HTTP/1.1\r\nHost: x\r\nExpect: 100-continue\r\nContent-Length: 9\r\n\r\n";
            stream.write_all(head.as_bytes()).await.unwrap();
            let mut begin = [0; 12];
            stream.read_exact(&mut begin).await.unwrap();
            assert_eq!(&begin, b"HTTP/1.1 404");
        });
    }
}
