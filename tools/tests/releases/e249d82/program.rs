//! A program for the client of release e249d82. It never changes. Its argument is the address of a node.

use std::collections::BTreeMap;
use std::error::Error;
use std::net::SocketAddr;
use std::time::{Duration, Instant};

use ringraft_net::client::tokio::{Answer, Client, ClusterInfo, ConnectError, VersionCompared};
use ringraft_net::client::watch::tokio::Watch;
use ringraft_net::client::watch::{Change, WatchFrom, WatchMessage};
use ringraft_net::client::{
    Action, Address, ClientError, Completion, Core, IN_FLIGHT_MAX, KeyValue, Options, OptionsError, PAGE_KEYS,
    RangePage, RangeQuery, Results, Submission, key_behind, prefix_end,
};
use ringraft_net::limits::Limits;
use ringraft_net::socket;
use ringraft_net::wire::{Consistency, Operation, OperationRef, OperationResult, OperationResultRef, RefusalCode};
use tokio::net::TcpStream;

type Done = Result<(), Box<dyn Error + Send + Sync>>;

const PATIENCE: Duration = Duration::from_secs(30);

#[tokio::main(flavor = "current_thread")]
async fn main() -> Done {
    let address = std::env::args().nth(1).ok_or("an address is needed")?;
    let client = connect(&[address.as_str()], Options { request_timeout: PATIENCE, ..Options::default() }).await?;
    tokio::spawn(keys(client.clone())).await??;
    ranges(&client).await?;
    tokio::time::timeout(PATIENCE, watch(&client)).await??;
    errors(&client, &address).await?;
    own_event_loop(address.parse()?).await
}

async fn connect<A: tokio::net::ToSocketAddrs>(to: &[A], options: Options) -> Result<Client, ConnectError> {
    Client::connect(to, options).await
}

async fn keys(client: Client) -> Done {
    let Answer { value: replaced, position, term } = client.put("old/a", "1").await?;
    assert!(!replaced && position.index > 0 && term > 0);
    assert_eq!(client.get("old/a").await?.value, Some(b"1".to_vec()));
    assert_eq!(client.get_with("old/a", Consistency::Follower, 0).await?.value, Some(b"1".to_vec()));
    assert_eq!(client.get_stale("old/none").await?.value, None);
    assert_eq!(client.compare_and_set("old/a", None, "2").await?.value, Err(Some(b"1".to_vec())));
    assert_eq!(client.compare_and_set("old/a", Some(b"1".to_vec()), "2").await?.value, Ok(()));
    let found = client.get_versioned("old/a", Consistency::Linearizable, 0).await?.value;
    let KeyValue { key, value, version } = found.ok_or("the key is gone")?;
    assert_eq!((&key[..], &value[..]), (&b"old/a"[..], &b"2"[..]));
    let VersionCompared { swapped, version: next } = client.compare_version_and_set("old/a", version, "3").await?.value;
    assert!(swapped && next > version);
    assert!(!client.compare_version_and_delete("old/a", version).await?.value.swapped);
    assert!(client.delete("old/a").await?.value);

    let put = |key: &str| Operation::Put { key: key.into(), value: b"v".to_vec() };
    let both = client.request(vec![put("{old}1"), put("{old}2")], Consistency::default()).await?;
    assert!(matches!(both.value[..], [OperationResult::Put { replaced: false }, OperationResult::Put { .. }]));
    let get = || vec![Operation::Get { key: b"{old}1".to_vec() }];
    let read = client.request_within(get(), Consistency::Lease, Some(PATIENCE)).await?;
    assert_eq!(read.value, client.request_with(get(), Consistency::Linearizable, 0, None).await?.value);

    let ClusterInfo { cluster, groups, shards, nodes, addresses, leaders, problem: _, statistics: _ } =
        client.info().await?;
    assert!(cluster != [0; 16] && leaders.len() == groups as usize);
    assert_eq!(addresses.len(), nodes.len() * usize::from(shards));
    assert!(client.status(nodes[0], 0).await?.contains("last_applied"));
    Ok(())
}

async fn ranges(client: &Client) -> Done {
    for number in 0..5 {
        client.put(format!("old/range/{number}"), "v").await?;
    }
    let RangePage { items, next } = client.prefix("old/range/", 3).await?;
    assert_eq!(items.len(), 3);
    let rest = RangeQuery::prefix("old/range/").limit(PAGE_KEYS as u32).after(next.ok_or("a page is missing")?);
    assert_eq!(client.range(&rest).await?.items.len(), 2);
    let query =
        RangeQuery { start: key_behind(b"old/range/0"), end: prefix_end(b"old/range/"), limit: 9, keys_only: true };
    assert_eq!(client.range_with(&query, Consistency::Follower, 0).await?.items.len(), 4);
    Ok(())
}

async fn watch(client: &Client) -> Done {
    let groups = client.info().await?.groups as usize;
    let mut watch: Watch = client.watch("old/watched", WatchFrom::Now).await?;
    while watch.positions().len() < groups {
        watch.next().await.ok_or("the watch has ended")??;
    }
    let positions: BTreeMap<u32, u64> = watch.positions().clone();
    let written = client.put("old/watched", "v").await?.position;
    let mut resumed = client.watch("old/watched", WatchFrom::Positions(positions)).await?;
    loop {
        let message: Result<WatchMessage, ClientError> = resumed.next().await.ok_or("the watch has ended")?;
        match message? {
            WatchMessage::Started { group: _, index: _ } => {}
            WatchMessage::Compacted { group, first_index } => panic!("group {group} begins at {first_index}"),
            WatchMessage::Change(Change { group, index, key: _, value, version: _ }) => {
                assert_eq!((group, index, value), (written.group, written.index, Some(b"v".to_vec())));
                return Ok(());
            }
        }
    }
}

fn name(error: &ClientError) -> &'static str {
    match error {
        ClientError::DeadlineExceeded { outcome_unknown: _ } => "late",
        ClientError::Overloaded { what } => what,
        ClientError::BadRequest { message: _ } => "bad",
        ClientError::SessionExpired | ClientError::OutcomeUnknown => "unknown",
        ClientError::Refused { code: RefusalCode::Cluster, message: _ } => "another cluster",
        ClientError::Refused { .. } => "refused",
        ClientError::Closed { outcome_unknown: _ } => "closed",
    }
}

fn why_not_connected(error: &ConnectError) -> &'static str {
    match error {
        ConnectError::Options(OptionsError::NoEndpoint) => "no endpoint",
        ConnectError::Options(OptionsError::OutOfBounds { name, allowed: _, value: _ }) => name,
        ConnectError::Resolve(_) => "no address",
        ConnectError::NoAnswer { within: _, problem: _ } => "no answer",
        ConnectError::Refused(error) if error.is_fatal() => name(error),
        ConnectError::Refused(_) => "not yet",
    }
}

async fn errors(client: &Client, address: &str) -> Done {
    let error = client.put(vec![b'k'; 5_000], "v").await.expect_err("the key is too long");
    assert_eq!(name(&error), "bad");
    assert!(!error.is_fatal() && !error.is_retryable() && !error.is_outcome_unknown());
    let mut too_many = Options::default();
    too_many.in_flight_max = IN_FLIGHT_MAX + 1;
    for (to, options, why) in [
        (&[][..], Options::default(), "no endpoint"),
        (&["no port"], Options::default(), "no address"),
        (&[address], too_many, "in_flight_max"),
        (&[address], Options { cluster: Some([1; 16]), ..Options::default() }, "another cluster"),
    ] {
        assert_eq!(why_not_connected(&connect(to, options).await.expect_err(why)), why);
    }
    let started = Client::start(every_option(address.parse()?))?;
    assert!(started.get("{old}1").await?.value.is_some());
    Ok(())
}

fn every_option(endpoint: SocketAddr) -> Options {
    Options {
        endpoints: vec![endpoint],
        cluster: None,
        connections: 1,
        in_flight_max: 64,
        pending_bytes_max: 1 << 20,
        sessions: true,
        session_window_max: 64,
        request_timeout: PATIENCE,
        connect_timeout: Duration::from_secs(5),
        stall_timeout: Duration::from_secs(5),
        backoff_min: Duration::from_millis(1),
        backoff_max: Duration::from_millis(50),
        near: None,
        seed: 7,
        limits: Limits::CLIENT,
    }
}

/// Drives the core by polling, until it has the answer to a get.
async fn own_event_loop(endpoint: SocketAddr) -> Done {
    let (mut core, mut streams, start) = (Core::new(every_option(endpoint))?, Vec::new(), Instant::now());
    core.start(0);
    core.submit(&Submission::new(7, &[OperationRef::Get { key: b"{old}1" }]), 0)?;
    loop {
        let now_us = start.elapsed().as_micros() as u64;
        core.tick(now_us);
        while let Some(action) = core.poll_action() {
            match action {
                Action::Connect { connection, address } => {
                    let stream = match address {
                        Address::Socket(address) => TcpStream::connect(address).await?,
                        Address::Name(name) => TcpStream::connect(&*name).await?,
                    };
                    socket::configure(&stream, &socket::Options::default())?;
                    streams.push((connection, stream));
                    core.connected(connection, now_us);
                }
                Action::Close { connection } => streams.retain(|(open, _)| *open != connection),
            }
        }
        for (connection, stream) in &streams {
            if let Some(outgoing) = core.outgoing(*connection) {
                let count = stream.try_write(outgoing.pending()).unwrap_or(0);
                outgoing.sent(count);
            }
            let mut bytes = [0; 4_096];
            if let Ok(count) = stream.try_read(&mut bytes) {
                core.receive(*connection, &bytes[..count], now_us);
            }
        }
        assert_eq!(core.refusal().map(name), None);
        if let Some(Completion { tag, position: _, term: _, result }) = core.next_completion() {
            match result.map_err(|error| name(&error))? {
                Results::One(value) => assert_eq!((tag, value), (7, OperationResultRef::Value(Some(b"v")))),
                Results::Many(_) | Results::Status(_) => panic!("a get has one result"),
            }
            return Ok(());
        }
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
}
