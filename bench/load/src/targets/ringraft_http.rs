//! ringraft over HTTP: `PUT` and `GET` of `/kv/{key}` at the nodes' gateways, with raw bodies and keep-alive.
//!
//! Connections are spread round robin over all nodes and never follow redirects. The nodes must forward writes,
//! as they do by default. With `http_proxy = off` followers answer `307`, which counts as an error.
//! A compare-and-set and a scan have no raw form: their values travel in JSON, as base64.

use std::io::Write as _;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use ringraft_net::excerpt::{MESSAGE_CHARS_MAX, excerpt};
use ringraft_net::tls::Tls;
use ringraft_net::wire::Consistency;
use serde::Deserialize;

use super::access::{Access, Secret};
use super::greeting::Greeting;
use super::http1::{self, Response};
use super::pipelined::{Malformed, Parsed, PipelinedTarget, Wire};
use super::socket::resolve;
use super::{Busy, KEYS_END, Observation, TargetError};
use crate::clock::MonotonicClock;
use crate::targets::operation::{ErrorKind, Operation, OperationKind};

/// A ringraft cluster under load through its gateways.
pub type RingraftHttpTarget = PipelinedTarget<HttpWire>;

/// The requests of the gateway.
#[derive(Clone)]
pub struct HttpWire {
    consistency: Consistency,
    /// See [`http1::common_head`]. It may have a token.
    common_head: Vec<u8>,
}

impl Wire for HttpWire {
    fn put(&self, output: &mut Vec<u8>, key: &[u8], value: &[u8]) {
        http1::encode_put(output, &self.common_head, key, value);
    }

    fn get(&self, output: &mut Vec<u8>, key: &[u8]) {
        http1::encode_get(output, &self.common_head, key, self.consistency.name());
    }

    fn delete(&self, output: &mut Vec<u8>, key: &[u8]) {
        http1::encode_delete(output, &self.common_head, key);
    }

    fn answer(&self, kind: OperationKind, input: &[u8]) -> Result<Option<Parsed>, Malformed> {
        let parsed = http1::parse(input).map_err(|_| Malformed)?;
        Ok(parsed.map(|(response, bytes)| Parsed {
            result: judge(kind, response),
            bytes,
            is_last: response.announces_close,
        }))
    }

    fn error_text(&self, answer: &[u8]) -> Option<String> {
        let (response, _) = http1::parse(answer).ok()??;
        Some(format!("HTTP {}: {}", response.status, String::from_utf8_lossy(response.body)))
    }

    fn compare_and_set(&self, output: &mut Vec<u8>, put: &Operation<'_>, expected: &[u8]) -> Result<(), Busy> {
        let (value, expected) = (STANDARD.encode(put.value), STANDARD.encode(expected));
        let body = format!(r#"{{"valueBase64":"{value}","expectedBase64":"{expected}"}}"#);
        // The keys of the load need no percent-encoding, and writing to a vector does not fail.
        let _ = write!(output, "PUT /kv/{}", put.key.escape_ascii());
        output.extend_from_slice(&self.common_head);
        let _ = write!(output, "content-type: application/json\r\ncontent-length: {}\r\n\r\n{body}", body.len());
        Ok(())
    }

    fn scan(&self, output: &mut Vec<u8>, get: &Operation<'_>, keys: u32) -> Result<(), Busy> {
        let (start, consistency) = (get.key.escape_ascii(), self.consistency.name());
        let _ = write!(output, "GET /kv?start={start}&end={KEYS_END}&limit={keys}&consistency={consistency}");
        output.extend_from_slice(&self.common_head);
        output.extend_from_slice(b"\r\n");
        Ok(())
    }

    fn scan_answer(&self, input: &[u8]) -> Result<Option<Parsed>, Malformed> {
        let parsed = http1::parse(input).map_err(|_| Malformed)?;
        Ok(parsed.map(|(response, bytes)| Parsed {
            result: judge_scan(response),
            bytes,
            is_last: response.announces_close,
        }))
    }
}

/// A value in a JSON answer: that of a listed key, or the one that a compare-and-set found.
#[derive(Deserialize)]
struct JsonValue {
    #[serde(rename = "value", alias = "current")]
    text: Option<String>,
    #[serde(rename = "valueBase64", alias = "currentBase64")]
    base64: Option<String>,
}

impl JsonValue {
    fn observation(self) -> Result<Observation, ErrorKind> {
        let decoded = self.base64.map(|text| STANDARD.decode(text)).transpose().map_err(|_| ErrorKind::Protocol)?;
        Ok(Observation::of_read(decoded.or(self.text.map(String::into_bytes)).as_deref()))
    }
}

#[derive(Deserialize)]
struct Listing {
    items: Vec<JsonValue>,
}

impl RingraftHttpTarget {
    /// Connects to the gateways at the endpoints and asks the first for the cluster's size.
    pub fn connect(
        endpoints: &[String],
        tls: &Tls,
        connections: usize,
        consistency: Consistency,
        clock: MonotonicClock,
    ) -> Result<Self, TargetError> {
        let addresses = endpoints.iter().map(|endpoint| resolve(endpoint)).collect::<Result<Vec<_>, _>>()?;
        let access = Access::of_gateway(tls);
        let common_head = http1::common_head(access.authorization.as_ref().map(Secret::exposed));

        let wire = HttpWire { consistency, common_head: common_head.clone() };
        let mut target = Self::open(wire, &addresses, Greeting::of(access), connections, clock)?;
        target.announces_close = Some(http1::announces_close);
        let status = ask_status(&mut target, &common_head)
            .map_err(|reason| TargetError::Handshake { address: endpoints[0].clone(), reason })?;
        let count = |name: &str| status[name].as_u64();
        target.facts.nodes = count("totalNodes").unwrap_or(0) as usize;
        target.facts.groups = status["groups"].as_array().and_then(|groups| u32::try_from(groups.len()).ok());
        target.facts.settings.insert("reads".to_owned(), consistency.name().to_owned());
        Ok(target)
    }
}

/// Null if the user may not see the status. The load does not need it.
fn ask_status(target: &mut RingraftHttpTarget, common_head: &[u8]) -> Result<serde_json::Value, String> {
    let mut status = serde_json::Value::Null;
    let write_request = |output: &mut Vec<u8>| {
        output.extend([b"GET /cluster/status", common_head, b"\r\n"].concat());
    };
    target.ask(0, write_request, |input| {
        let Some((response, consumed)) = http1::parse(input).map_err(|error| error.to_string())? else {
            return Ok((0, false));
        };
        if response.status == 403 {
            return Ok((consumed, true));
        }
        if response.status != 200 {
            let reason = excerpt(String::from_utf8_lossy(response.body).trim(), MESSAGE_CHARS_MAX);
            return Err(format!("GET /cluster/status was answered with {}: {reason}", response.status));
        }
        status = serde_json::from_slice(response.body).map_err(|error| error.to_string())?;
        Ok((consumed, true))
    })?;
    Ok(status)
}

/// Appears in the answer to a delete of an absent key.
const ABSENT: &[u8] = b"\"existed\":false";

fn judge(kind: OperationKind, response: Response<'_>) -> Result<Observation, ErrorKind> {
    match response.status {
        200 | 201 if kind == OperationKind::Put => Ok(Observation::Written),
        200 if kind == OperationKind::Delete => {
            let was_there = !response.body.windows(ABSENT.len()).any(|part| part == ABSENT);
            Ok(if was_there { Observation::Deleted } else { Observation::Missing })
        }
        200 => Ok(Observation::of_read(Some(response.body))),
        404 if kind == OperationKind::Get => Ok(Observation::Missing),
        412 => serde_json::from_slice(response.body).map_or(Err(ErrorKind::Protocol), JsonValue::observation),
        status => Err(kind_of(status)),
    }
}

fn judge_scan(response: Response<'_>) -> Result<Observation, ErrorKind> {
    if response.status != 200 {
        return Err(kind_of(response.status));
    }
    let listing: Listing = serde_json::from_slice(response.body).map_err(|_| ErrorKind::Protocol)?;
    listing.items.into_iter().next().map_or(Ok(Observation::Missing), JsonValue::observation)
}

fn kind_of(status: u16) -> ErrorKind {
    match status {
        307 => ErrorKind::NotLeader,
        400 | 405 | 413 | 415 => ErrorKind::BadRequest,
        429 => ErrorKind::Overloaded,
        408 | 503 | 507 => ErrorKind::Unavailable,
        500 | 502 | 504 => ErrorKind::OutcomeUnknown,
        _ => ErrorKind::ServerError,
    }
}
