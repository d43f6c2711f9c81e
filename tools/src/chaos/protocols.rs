//! A blocking client for each protocol of a node. It puts, gets and deletes, and tells a refusal for want of space from
//! other errors as a program of that protocol would.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use ringraft_client::Options;
use ringraft_client::blocking::BlockingClient;
use ringraft_gateway::grpc::proto::kv::kv_service_client::KvServiceClient;
use ringraft_gateway::grpc::proto::kv::{DeleteRequest, GetRequest, PutRequest};
use ringraft_net::redis::reply;
use ringraft_net::wire::{DISK_FULL, OUT_OF_MEMORY};
use tokio::runtime::{Builder, Runtime};
use tonic::Code;
use tonic::transport::{Channel, Endpoint};

use crate::local_cluster::NodeEntry;

const TIMEOUT: Duration = Duration::from_secs(20);
/// The most header fields of an HTTP response.
const FIELDS_MAX: usize = 100;

#[derive(Clone, Copy, Debug)]
pub(super) enum Protocol {
    Native,
    Redis,
    Http,
    Grpc,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum KeyAction<'a> {
    Put(&'a [u8]),
    Get,
    Delete,
}

#[derive(Debug)]
pub(super) enum KeyAnswer {
    Done,
    /// The node refused for lack of memory or disk space, with this message.
    NoSpace(String),
    /// The node is busy, and has done nothing.
    Later,
}

/// A connection.
#[derive(Debug)]
pub(super) enum ProtocolClient {
    Native(BlockingClient),
    Redis(BufReader<TcpStream>),
    Http(BufReader<TcpStream>),
    Grpc(Box<(Runtime, KvServiceClient<Channel>)>),
}

fn connect(address: &str) -> Result<BufReader<TcpStream>> {
    let stream = TcpStream::connect(address).with_context(|| format!("cannot connect to {address}"))?;
    stream.set_read_timeout(Some(TIMEOUT))?;
    stream.set_nodelay(true)?;
    Ok(BufReader::new(stream))
}

fn line(stream: &mut BufReader<TcpStream>) -> Result<String> {
    let mut line = String::new();
    if stream.read_line(&mut line)? == 0 {
        bail!("the node has closed the connection");
    }
    Ok(line.trim_end().to_owned())
}

impl ProtocolClient {
    pub(super) fn connect(protocol: Protocol, node: &NodeEntry) -> Result<Self> {
        let http = node.http.as_deref().context("the node serves no HTTP")?;
        Ok(match protocol {
            Protocol::Native => {
                let options =
                    Options { disk_full_patience: Duration::ZERO, request_timeout: TIMEOUT, ..Options::default() };
                Self::Native(BlockingClient::connect(&node.addresses, options)?)
            }
            Protocol::Redis => Self::Redis(connect(&node.addresses[0])?),
            Protocol::Http => Self::Http(connect(http)?),
            Protocol::Grpc => {
                let runtime = Builder::new_current_thread().enable_all().build()?;
                let channel = runtime.block_on(Endpoint::from_shared(format!("http://{http}"))?.connect())?;
                Self::Grpc(Box::new((runtime, KvServiceClient::new(channel))))
            }
        })
    }

    pub(super) fn ask(&mut self, key: &str, action: KeyAction<'_>) -> Result<KeyAnswer> {
        match self {
            Self::Native(client) => native(client, key, action),
            Self::Redis(stream) => redis(stream, key, action),
            Self::Http(stream) => http(stream, key, action),
            Self::Grpc(grpc) => grpc.0.block_on(call(&mut grpc.1, key, action)),
        }
    }
}

fn native(client: &BlockingClient, key: &str, action: KeyAction<'_>) -> Result<KeyAnswer> {
    let answer = match action {
        KeyAction::Put(value) => client.put(key, value).map(drop),
        KeyAction::Get => client.get(key).map(drop),
        KeyAction::Delete => client.delete(key).map(drop),
    };
    match answer {
        Ok(()) => Ok(KeyAnswer::Done),
        Err(error) if error.is_out_of_room() => Ok(KeyAnswer::NoSpace(client.explain(error).message)),
        Err(error) => bail!("{}", client.explain(error).message),
    }
}

fn redis(stream: &mut BufReader<TcpStream>, key: &str, action: KeyAction<'_>) -> Result<KeyAnswer> {
    stream.get_mut().write_all(&match action {
        KeyAction::Put(value) => reply::command(&[b"SET", key.as_bytes(), value]),
        KeyAction::Get => reply::command(&[b"STRLEN", key.as_bytes()]),
        KeyAction::Delete => reply::command(&[b"DEL", key.as_bytes()]),
    })?;
    let answer = line(stream)?;
    match answer.split_once(' ') {
        _ if !answer.starts_with('-') => Ok(KeyAnswer::Done),
        Some(("-OOM" | "-MISCONF", message)) => Ok(KeyAnswer::NoSpace(message.to_owned())),
        Some(("-TRYAGAIN", _)) => Ok(KeyAnswer::Later),
        Some(("-MOVED", whither)) => {
            *stream = connect(whither.rsplit(' ').next().unwrap_or_default())?;
            Ok(KeyAnswer::Later)
        }
        _ => bail!("{answer}"),
    }
}

fn http(stream: &mut BufReader<TcpStream>, key: &str, action: KeyAction<'_>) -> Result<KeyAnswer> {
    let (method, body) = match action {
        KeyAction::Put(value) => ("PUT", value),
        KeyAction::Get => ("GET", &[][..]),
        KeyAction::Delete => ("DELETE", &[][..]),
    };
    let head = format!(
        "{method} /kv/{key} HTTP/1.1\r\nhost: localhost\r\ncontent-type: text/plain\r\ncontent-length: {}\r\n\r\n",
        body.len()
    );
    let address = stream.get_ref().peer_addr()?.to_string();
    // A node that is busy may answer before it has read the body, and close the connection.
    let _ = stream.get_mut().write_all(&[head.as_bytes(), body].concat());

    let (status, text) = http_response(stream)?;
    match status {
        200 | 404 => Ok(KeyAnswer::Done),
        507 => Ok(KeyAnswer::NoSpace(text)),
        503 if text.contains(DISK_FULL) => Ok(KeyAnswer::NoSpace(text)),
        429 => {
            *stream = connect(&address)?;
            Ok(KeyAnswer::Later)
        }
        _ => bail!("HTTP status {status}: {text}"),
    }
}

/// Reads the status and the body of one response.
fn http_response(stream: &mut impl BufRead) -> Result<(u16, String)> {
    let mut bytes = Vec::new();
    while !bytes.ends_with(b"\r\n\r\n") {
        ensure!(stream.read_until(b'\n', &mut bytes)? > 0, "the node has closed the connection");
    }

    let mut fields = [httparse::EMPTY_HEADER; FIELDS_MAX];
    let mut head = httparse::Response::new(&mut fields);
    head.parse(&bytes)?;
    let length = match head.headers.iter().find(|field| field.name.eq_ignore_ascii_case("content-length")) {
        Some(field) => str::from_utf8(field.value)?.parse()?,
        None => 0,
    };

    let mut body = String::new();
    stream.take(length).read_to_string(&mut body)?;
    Ok((head.code.context("the response has no status")?, body))
}

async fn call(client: &mut KvServiceClient<Channel>, key: &str, action: KeyAction<'_>) -> Result<KeyAnswer> {
    let key = key.as_bytes().to_vec();
    let answer = match action {
        KeyAction::Put(value) => client.put(PutRequest { key, value: value.to_vec(), ttl_ms: 0 }).await.map(drop),
        KeyAction::Get => client.get(GetRequest { key, ..GetRequest::default() }).await.map(drop),
        KeyAction::Delete => client.delete(DeleteRequest { key, expected_version: None }).await.map(drop),
    };
    match answer {
        Ok(()) => Ok(KeyAnswer::Done),
        Err(status) => match (status.code(), status.message()) {
            (Code::ResourceExhausted, text) if text.starts_with(OUT_OF_MEMORY) => Ok(KeyAnswer::NoSpace(text.into())),
            (Code::Unavailable, text) if text.starts_with(DISK_FULL) => Ok(KeyAnswer::NoSpace(text.into())),
            (Code::ResourceExhausted, _) => Ok(KeyAnswer::Later),
            _ => bail!("{status}"),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_http_response_ends_with_its_body() {
        let mut stream: &[u8] = b"HTTP/1.1 507 Full\r\nContent-Length: 4\r\n\r\nfullHTTP/1.1 204 \r\n\r\nHTTP/1.1 2";
        assert_eq!(http_response(&mut stream).unwrap(), (507, String::from("full")));
        assert_eq!(http_response(&mut stream).unwrap(), (204, String::new()));
        assert!(http_response(&mut stream).is_err());
    }
}
