//! The calls of a user of etcd, who exchanges its password for a token and sends that with each call.
//!
//! A token does not last as long as a run may: it expires, a restart forgets it, and a change of any user or role
//! outdates it. etcd then refuses a call before it has any effect, so the call is repeated with a new token.
//!
//! Invariant: of all calls that were refused with one token, only the first logs in. A login costs etcd a bcrypt hash.

use prost::Message;
use tonic::codegen::http::HeaderValue;
use tonic::{Code, Status};

use crate::targets::access::{Login, Secret};
use crate::targets::channel::Channel;

// These errors share their codes with others, so etcd's own client knows them by their texts too (`rpctypes/error.go`).
const NO_USER: &str = "etcdserver: user name is empty";
const WRONG_LOGIN: &str = "etcdserver: authentication failed";
const NO_LOGIN_NEEDED: &str = "etcdserver: authentication is not enabled";
const OLD_REVISION: &str = "revision of auth store is old";
/// The same, as etcd 3.4 passes it on from its store.
const OLD_REVISION_OF_STORE: &str = "auth: revision in header is old";

/// `prost::Message` would derive a `Debug` that shows the password.
#[derive(Message)]
#[prost(skip_debug)]
struct AuthenticateRequest {
    #[prost(bytes = "vec", tag = "1")]
    name: Vec<u8>,
    #[prost(bytes = "vec", tag = "2")]
    password: Vec<u8>,
}

#[derive(Message)]
#[prost(skip_debug)]
struct AuthenticateResponse {
    #[prost(bytes = "vec", tag = "2")]
    token: Vec<u8>,
}

/// Gets the first token, if the channel has a user.
pub(super) async fn log_in(channel: &Channel) -> Result<(), Status> {
    renew_token(channel, None).await.map(drop)
}

/// One call, as the channel's user if it has one. Every problem with the login has [`Code::Unauthenticated`].
pub(super) async fn unary<A: Message + Default>(
    channel: Channel,
    path: &'static str,
    request: impl Message,
) -> Result<A, Status> {
    let body = channel.body(request);
    let mut token = match channel.login() {
        Some((_, token)) => token.read().await.clone(),
        None => None,
    };

    let mut may_renew = channel.login().is_some();
    loop {
        match channel.call(path, &body, token.as_ref()).await {
            Err(status) if needs_new_token(&status) && may_renew => {}
            Err(status) if needs_new_token(&status) => return Err(Status::unauthenticated(status.message())),
            result => return result,
        }

        // The box keeps the login out of the tasks of all calls that need none.
        token = Box::pin(renew_token(&channel, token.as_ref())).await?;
        may_renew = false;
    }
}

fn needs_new_token(status: &Status) -> bool {
    let has_text = |text: &&str| status.message().contains(text);
    status.code() == Code::Unauthenticated || [NO_USER, OLD_REVISION, OLD_REVISION_OF_STORE].iter().any(has_text)
}

/// Replaces the token `refused`, unless another call has done that. Returns the current token.
async fn renew_token(channel: &Channel, refused: Option<&HeaderValue>) -> Result<Option<HeaderValue>, Status> {
    let Some((login, token)) = channel.login() else { return Ok(None) };

    let mut token = token.write().await;
    if token.as_ref() == refused {
        *token = authenticate(channel, login).await?;
    }
    Ok(token.clone())
}

/// `None` if etcd has no users. The login may be one of the environment, meant for another cluster.
async fn authenticate(channel: &Channel, login: &Login) -> Result<Option<HeaderValue>, Status> {
    let name = login.user.as_ref().map(Secret::exposed).unwrap_or_default().to_vec();
    let body = channel.body(AuthenticateRequest { name, password: login.password.exposed().to_vec() });

    match channel.call("/etcdserverpb.Auth/Authenticate", &body, None).await {
        Ok(AuthenticateResponse { token }) => match HeaderValue::from_bytes(&token) {
            Ok(token) => Ok(Some(token)),
            Err(_) => Err(Status::internal("the token does not fit into a header")),
        },
        Err(status) if status.message().contains(NO_LOGIN_NEEDED) => Ok(None),
        Err(status) if status.message().contains(WRONG_LOGIN) => Err(Status::unauthenticated(WRONG_LOGIN)),
        Err(status) => Err(status),
    }
}
