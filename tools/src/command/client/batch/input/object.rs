//! Reads one JSON object of a batch file.
//!
//! The exports of other stores have the members `key` and `value` too, but Consul and etcd write base64 there, and
//! others add a `ttl`. Only their further members show that: `{"key": "port", "flags": 0, "value": "ODA4MA=="}` means
//! the value 8080.
//!
//! Invariant: nothing is stored from an object that has a member which ringraft does not write.

use anyhow::{Context, Result, bail, ensure};
use serde::Deserialize;
use serde::de::{DeserializeOwned, IgnoredAny};
use serde_json::{Map, Value};

/// The member with the end of a key, in milliseconds since 1970.
pub(crate) const EXPIRES_AT_MS: &str = "expires_at_ms";

/// The members that say what to store.
const STORED: [&str; 5] = ["key", "key_hex", "value", "value_hex", EXPIRES_AT_MS];
/// The members with which `get`, `get-batch` and `list` describe their read. They mean nothing in another cluster.
const DESCRIBING: [&str; 3] = ["found", "version", "position"];
/// Members by which the exports of etcd are known.
const OF_ETCD: [&str; 3] = ["kvs", "create_revision", "mod_revision"];
/// Members by which the exports of Consul are known.
const OF_CONSUL: [&str; 3] = ["flags", "Flags", "ModifyIndex"];

/// The earliest end that is taken, in 1973. A lower number is seconds or a duration, and would remove its key.
const END_MS_MIN: u64 = 100_000_000_000;
/// The latest end that a command takes.
const END_MS_MAX: u64 = i64::MAX.cast_unsigned();

/// What a line or an object says about a key.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Record {
    pub(super) key: Vec<u8>,
    /// Empty where only keys are read.
    pub(super) value: Vec<u8>,
    pub(super) expires_at_ms: Option<u64>,
}

/// The records of an object: one, none if it is to be skipped, or all of the output of `list --json`.
pub(super) fn records(object: &Value, with_values: bool) -> Result<Vec<Record>> {
    let Some(keys) = object["keys"].as_array().filter(|_| object["more"].is_boolean()) else {
        return Ok(record(object, with_values)?.into_iter().collect());
    };
    let mut records = Vec::with_capacity(keys.len());
    for (listed, number) in keys.iter().zip(1..) {
        records.extend(record(listed, with_values).with_context(|| format!("key {number} of the list"))?);
    }
    Ok(records)
}

fn record(object: &Value, with_values: bool) -> Result<Option<Record>> {
    if !with_values && let Some(key) = object.as_str() {
        return Ok(Some(Record { key: key.into(), ..Record::default() }));
    }
    if let Some(members) = object.as_object() {
        refuse_other_stores(members, with_values)?;
    }

    let Some(key) = bytes_of(object, "key")? else {
        if let Some(error) = object["error"].as_str() {
            bail!("the command that wrote this input has failed, so keys are missing: {error}; run it again");
        }
        // Skip the summary that follows the objects of `get-batch --json`, unless keys are missing before it.
        ensure!(object["done"].is_u64(), "there is no `key`: write {{\"key\": \"k\", \"value\": \"v\"}}");
        let failed = object["failed"].as_u64().unwrap_or(0);
        ensure!(failed == 0, "the command that wrote this input could not read {failed} key(s): run it again");
        return Ok(None);
    };
    if !with_values {
        return Ok(Some(Record { key, ..Record::default() }));
    }
    if let Some(members) = object.as_object() {
        refuse_unknown(members)?;
    }

    // `get-batch --json` also lists keys that were not found.
    if object["found"] == false {
        return Ok(None);
    }
    let value = bytes_of(object, "value")?.context("there is no `value`")?;
    Ok(Some(Record { key, value, expires_at_ms: end_of(&object[EXPIRES_AT_MS])? }))
}

/// Refuses the objects of stores that write base64. etcd encodes the keys too, and Consul only the values.
fn refuse_other_stores(members: &Map<String, Value>, with_values: bool) -> Result<()> {
    let first_of = |names: [&'static str; 3]| names.into_iter().find(|name| members.contains_key(*name));
    if let Some(name) = first_of(OF_ETCD) {
        bail!(
            "unknown member `{name}`: etcd writes such JSON, with keys and values in base64; copy its keys with \
             `ringraft import etcd://HOST:PORT`"
        );
    }
    if with_values && let Some(name) = first_of(OF_CONSUL) {
        bail!(
            "unknown member `{name}`: Consul writes such JSON, with values in base64; if they are text, convert the \
             output of `consul kv export` with `jq -c '.[] | {{key, value: (.value | @base64d)}}'`"
        );
    }
    Ok(())
}

fn refuse_unknown(members: &Map<String, Value>) -> Result<()> {
    let is_known = |name: &str| STORED.contains(&name) || DESCRIBING.contains(&name);
    let Some(name) = members.keys().find(|name| !is_known(name)) else { return Ok(()) };

    let lower_case = name.to_ascii_lowercase();
    let remedy = if lower_case.contains("ttl") || lower_case.contains("expir") {
        "write the end of a key as `expires_at_ms`, in milliseconds since 1970; `ringraft import redis://HOST:PORT` \
         copies the keys of Redis with their times to live"
    } else if lower_case == "type" {
        "`ringraft import redis://HOST:PORT` copies the keys of Redis with their types"
    } else {
        "if it means nothing, remove it, as with `jq -c '{key, value}'`"
    };
    bail!("unknown member `{name}`: expected only {}; {remedy}", STORED.join(", "))
}

/// The bytes of a member: text, or hexadecimal digits under `name_hex`.
fn bytes_of(object: &Value, name: &str) -> Result<Option<Vec<u8>>> {
    match (&object[name], &object[format!("{name}_hex")]) {
        (Value::String(text), Value::Null) => Ok(Some(text.clone().into_bytes())),
        (Value::Null, Value::String(digits)) => {
            hex::decode(digits).map(Some).with_context(|| format!("`{name}_hex` is not hexadecimal"))
        }
        (Value::Null, Value::Null) => Ok(None),
        _ => bail!("expected a string in `{name}`, or hexadecimal digits in `{name}_hex`"),
    }
}

fn end_of(member: &Value) -> Result<Option<u64>> {
    // A table with gaps in this column, such as one of pandas, writes 1800000000000.0.
    let with_point = member.as_f64().filter(|number| number.fract() == 0.0).map(|number| number as u64);

    match member.as_u64().or(with_point) {
        None if member.is_null() => Ok(None),
        Some(end_ms @ END_MS_MIN..=END_MS_MAX) => Ok(Some(end_ms)),
        _ => bail!(
            "invalid `{EXPIRES_AT_MS}` {member}: expected the milliseconds since 1970, as a whole number from \
             {END_MS_MIN} to {END_MS_MAX}; leave it out for a key that stays"
        ),
    }
}

/// The members that a JSON object may have only once. Parsing into this type detects a duplicate, whereas [`Value`]
/// would silently keep the last.
#[derive(Deserialize)]
#[allow(dead_code, reason = "only their number matters")]
pub(super) struct Members {
    key: Option<IgnoredAny>,
    key_hex: Option<IgnoredAny>,
    value: Option<IgnoredAny>,
    value_hex: Option<IgnoredAny>,
    expires_at_ms: Option<IgnoredAny>,
    keys: Option<Vec<Members>>,
}

/// Refuses JSON of the form `T` that has one of [`Members`] twice. Every other flaw is left to the caller's parser.
pub(super) fn check_duplicates<T: DeserializeOwned>(text: &[u8]) -> Result<()> {
    let error = serde_json::Deserializer::from_slice(text).into_iter::<T>().find_map(Result::err);
    match error.map(|error| error.to_string()).filter(|error| error.starts_with("duplicate field")) {
        Some(error) => bail!("{error} of the JSON: write one object for each pair"),
        None => Ok(()),
    }
}
