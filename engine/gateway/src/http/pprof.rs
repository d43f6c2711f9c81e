//! CPU and heap profiles of this process, in the format of `go tool pprof` and speedscope.
//!
//! Profiles have their own address, because each reveals the node's internals and costs CPU time.
//! Invariants: only one profile of each kind runs at a time; disconnecting ends the recording; a profile lasts at most
//! [`SECONDS_MAX`].
//! The format is profile.proto of github.com/google/pprof. [`Sources::profile`](crate::Sources::profile) does the
//! recording.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use axum::Router;
use axum::extract::State as Shared;
use axum::http::{HeaderName, HeaderValue, StatusCode, Uri};
use axum::routing::get;
use prost::Message;
use ringraft_heap::{Allocations, SAMPLE_BYTES};
use tokio::sync::Mutex;
use tokio::task::spawn_blocking;

use super::answer::{self, HandlerResult};
use super::query::Query;
use super::reply::Reply;
use crate::errors::{Code, Failure};
use crate::settings::{CpuProfile, Profiler};

/// The duration of a profile in seconds if `seconds` is absent or 0, as in Go's servers.
const SECONDS: u64 = 30;
/// The longest profile that a client may ask for, in seconds.
const SECONDS_MAX: u64 = 60;

#[derive(Clone)]
struct Profiles {
    profiler: Profiler,
    cpu_under_way: Arc<Mutex<()>>,
    heap_under_way: Arc<Mutex<()>>,
}

/// A router with only `/debug/pprof/`.
pub fn profile_router(profiler: Profiler) -> Router {
    Router::new()
        .route("/debug/pprof/profile", get(profile))
        .route("/debug/pprof/heap", get(heap))
        .with_state(Profiles { profiler, cpu_under_way: Arc::default(), heap_under_way: Arc::default() })
}

async fn heap(Shared(profiles): Shared<Profiles>, uri: Uri) -> Reply {
    // `gc` makes Go's servers collect garbage first. Accept and ignore it.
    if let Err(failure) = Query::of(&uri, &["gc"]) {
        return text(&failure);
    }
    let one = profiles.heap_under_way.lock_owned().await;
    let made = spawn_blocking(move || {
        let _one = one;
        encode_heap(&ringraft_heap::profile())
    });
    match made.await {
        Ok(bytes) => answer::response(StatusCode::OK, "application/octet-stream", bytes),
        Err(error) => text(&Failure::new(Code::Internal, error.to_string())),
    }
}

async fn profile(profiles: Shared<Profiles>, uri: Uri) -> Reply {
    record(profiles, uri).await.unwrap_or_else(|failure| text(&failure))
}

/// An error response that `go tool pprof` displays.
fn text(failure: &Failure) -> Reply {
    let mut response = answer::response(failure.code.status(), "text/plain; charset=utf-8", failure.message.clone());
    response.other_headers.push((HeaderName::from_static("x-go-pprof"), HeaderValue::from_static("1")));
    response
}

async fn record(Shared(profiles): Shared<Profiles>, uri: Uri) -> HandlerResult {
    let seconds = Query::of(&uri, &["seconds"])?.number("seconds", 0..=SECONDS_MAX)?.filter(|seconds| *seconds > 0);
    let seconds = seconds.unwrap_or(SECONDS);
    let Ok(one) = profiles.cpu_under_way.try_lock_owned() else {
        return Err(Failure::new(Code::Overloaded, "another profile is being recorded: try again when it is done"));
    };
    let stop = StopOnDrop(Arc::default());
    let (stopped, profiler) = (Arc::clone(&stop.0), profiles.profiler);
    let recorded = spawn_blocking(move || {
        let _one = one; // held until the profile ends, even if the caller has left
        profiler(Duration::from_secs(seconds), &stopped).map(|profile| encode_cpu(&profile))
    });
    match recorded.await {
        Ok(Ok(bytes)) => Ok(answer::response(StatusCode::OK, "application/octet-stream", bytes)),
        Ok(Err(reason)) => Err(Failure::new(Code::Unavailable, reason)),
        Err(error) => Err(Failure::new(Code::Internal, error.to_string())),
    }
}

/// Ends the recording when nobody waits for it any more.
struct StopOnDrop(Arc<AtomicBool>);

impl Drop for StopOnDrop {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

/// What a value counts, and its unit.
type Unit = (&'static str, &'static str);

fn encode_cpu(profile: &CpuProfile) -> Vec<u8> {
    let stacks = profile.stacks.iter().map(|(stack, count)| {
        let count = i64::try_from(*count).unwrap_or(i64::MAX);
        (stack.split(';').rev().collect(), [count, count.saturating_mul(profile.period_ns)])
    });
    let message = message([("samples", "count"), ("cpu", "nanoseconds")], ("cpu", "nanoseconds"), stacks);
    Profile { period: profile.period_ns, duration_ns: profile.duration.as_nanos() as i64, ..message }.encode_to_vec()
}

fn encode_heap(profile: &[Allocations]) -> Vec<u8> {
    let stacks = profile
        .iter()
        .map(|sample| (sample.functions.iter().map(String::as_str).collect(), [sample.objects, sample.bytes]));
    let message = message([("inuse_objects", "count"), ("inuse_space", "bytes")], ("space", "bytes"), stacks);
    Profile { period: i64::from(SAMPLE_BYTES), ..message }.encode_to_vec()
}

/// A `perftools.profiles.Profile` of stacks, each with its innermost function first and with two values.
fn message<'a>(units: [Unit; 2], period: Unit, stacks: impl Iterator<Item = (Vec<&'a str>, [i64; 2])>) -> Profile {
    let mut texts = Texts::default();
    texts.number(""); // the first one is empty
    let mut value = |(kind, unit)| ValueType { kind: texts.number(kind), unit: texts.number(unit) };
    let (sample_types, period_type) = (units.map(&mut value).to_vec(), Some(value(period)));
    let mut functions: Vec<Function> = Vec::new();
    let mut ids: HashMap<&str, u64> = HashMap::new();
    let mut samples = Vec::new();
    for (stack, values) in stacks {
        let mut location = |name| {
            *ids.entry(name).or_insert_with(|| {
                let (id, name) = (functions.len() as u64 + 1, texts.number(name));
                functions.push(Function { id, name, system_name: name });
                id
            })
        };
        samples
            .push(ProfileSample { locations: stack.into_iter().map(&mut location).collect(), values: values.to_vec() });
    }
    let line = |function: &Function| Location { id: function.id, lines: vec![ProfileLine { function: function.id }] };
    let locations = functions.iter().map(line).collect();
    Profile { sample_types, samples, locations, functions, texts: texts.all, period_type, ..Profile::default() }
}

/// The profile's deduplicated string table.
#[derive(Default)]
struct Texts {
    all: Vec<String>,
    numbers: HashMap<String, i64>,
}

impl Texts {
    fn number(&mut self, text: &str) -> i64 {
        if let Some(number) = self.numbers.get(text) {
            return *number;
        }
        let number = self.all.len() as i64;
        self.all.push(text.to_owned());
        self.numbers.insert(text.to_owned(), number);
        number
    }
}

#[derive(Clone, PartialEq, Message)]
struct Profile {
    #[prost(message, repeated, tag = "1")]
    sample_types: Vec<ValueType>,
    #[prost(message, repeated, tag = "2")]
    samples: Vec<ProfileSample>,
    #[prost(message, repeated, tag = "4")]
    locations: Vec<Location>,
    #[prost(message, repeated, tag = "5")]
    functions: Vec<Function>,
    #[prost(string, repeated, tag = "6")]
    texts: Vec<String>,
    #[prost(int64, tag = "10")]
    duration_ns: i64,
    #[prost(message, optional, tag = "11")]
    period_type: Option<ValueType>,
    #[prost(int64, tag = "12")]
    period: i64,
}

#[derive(Clone, PartialEq, Message)]
struct ValueType {
    #[prost(int64, tag = "1")]
    kind: i64,
    #[prost(int64, tag = "2")]
    unit: i64,
}

#[derive(Clone, PartialEq, Message)]
struct ProfileSample {
    /// The innermost function first.
    #[prost(uint64, repeated, tag = "1")]
    locations: Vec<u64>,
    #[prost(int64, repeated, tag = "2")]
    values: Vec<i64>,
}

#[derive(Clone, PartialEq, Message)]
struct Location {
    #[prost(uint64, tag = "1")]
    id: u64,
    #[prost(message, repeated, tag = "4")]
    lines: Vec<ProfileLine>,
}

#[derive(Clone, PartialEq, Message)]
struct ProfileLine {
    #[prost(uint64, tag = "1")]
    function: u64,
}

#[derive(Clone, PartialEq, Message)]
struct Function {
    #[prost(uint64, tag = "1")]
    id: u64,
    #[prost(int64, tag = "2")]
    name: i64,
    #[prost(int64, tag = "3")]
    system_name: i64,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stacks_become_samples_with_the_innermost_function_first() {
        let stacks = vec![(String::from("shard;turn;apply"), 3), (String::from("shard;turn"), 1)];
        let profile = CpuProfile { stacks, period_ns: 1_000_000, duration: Duration::from_secs(2) };
        let read = Profile::decode(encode_cpu(&profile).as_slice()).expect("it is what it says");
        let names = |sample: &ProfileSample| -> Vec<&str> {
            let function = |id: &u64| {
                let location = read.locations.iter().find(|location| location.id == *id).expect("a location");
                let function = read.functions.iter().find(|function| function.id == location.lines[0].function);
                read.texts[function.expect("a function").name as usize].as_str()
            };
            sample.locations.iter().map(function).collect()
        };
        assert_eq!(names(&read.samples[0]), ["apply", "turn", "shard"]);
        assert_eq!(names(&read.samples[1]), ["turn", "shard"]);
        assert_eq!(read.samples[0].values, [3, 3_000_000]);
        let units: Vec<&str> = read.sample_types.iter().map(|kind| read.texts[kind.unit as usize].as_str()).collect();
        assert_eq!((units, read.texts[0].as_str()), (vec!["count", "nanoseconds"], ""));
    }
}
