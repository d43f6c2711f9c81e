//! A program for the client of release 22220e2. It never changes. Its argument is the address of a node.

use std::error::Error;
use std::time::Duration;

use ringraft_client::blocking::{self, BlockingClient, BlockingWatch};
use ringraft_client::tls::Tls;
use ringraft_client::tokio::{Answer, Client, ConnectError, VersionCompared, WatchStream};
use ringraft_client::watch::{Change, WatchFrom, WatchMessage};
use ringraft_client::wire::{AdminReply, AdminRequest, Consistency, Operation, OperationResult, RefusalCode};
use ringraft_client::{
    Action, AdminError, ClientError, ClusterInfo, ConnectionError, Core, KeyValue, Limits, Options, OptionsError,
    RangePage, RangeQuery, Value, addresses, key_behind, prefix_end,
};

type Done = Result<(), Box<dyn Error + Send + Sync>>;

const PATIENCE: Duration = Duration::from_secs(30);

fn main() -> Done {
    let endpoints = addresses(&Vec::from_iter(std::env::args().skip(1)))?;
    let client = BlockingClient::connect(&endpoints, Options { request_timeout: PATIENCE, ..Options::default() })?;
    keys(&client)?;
    commands(&client)?;
    watch(&client)?;
    cluster(&client, &endpoints[0])?;
    errors(&client, &endpoints[0])?;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(async { tokio::time::timeout(PATIENCE, tokio::spawn(with_tokio(endpoints))).await })??
}

fn keys(client: &BlockingClient) -> Done {
    let Answer { value: replaced, position, term } = client.put("new/a", "1")?;
    assert!(!replaced && position.index > 0 && term > 0);
    assert_eq!(client.get_with("new/a", Consistency::Follower, 0)?.value, Some(b"1".to_vec()));
    assert_eq!(client.get_stale("new/none")?.value, None);
    assert_eq!(client.compare_and_set("new/a", None, "2")?.value, Err(Some(b"1".to_vec())));
    let KeyValue { key: _, value: _, version } =
        client.get_versioned("new/a", Consistency::Linearizable, 0)?.value.ok_or("the key is gone")?;
    let VersionCompared { swapped, version: next } = client.compare_version_and_set("new/a", version, "3")?.value;
    assert!(swapped && next > version);
    assert!(!client.compare_version_and_delete("new/a", version)?.value.swapped);
    assert!(client.delete("new/a")?.value);

    let puts = (0..5).map(|number| Operation::Put { key: format!("{{new}}{number}").into(), value: Vec::new() });
    let results = client.request(puts.collect(), Consistency::default())?.value;
    assert_eq!(Vec::from_iter(results.iter().map(kind)), ["put"; 5]);
    let RangePage { items, next } = client.prefix("{new}", 3)?;
    let rest = client.range(&RangeQuery::prefix("{new}").after(next.ok_or("a page is missing")?))?;
    assert_eq!((items.len(), rest.items.len()), (3, 2));
    let query = RangeQuery { start: key_behind(b"{new}0"), end: prefix_end(b"{new}"), limit: 9, keys_only: true };
    assert_eq!(client.range_with(&query, Consistency::Lease, 0)?.items.len(), 4);
    Ok(())
}

fn kind(result: &OperationResult) -> &'static str {
    match result {
        OperationResult::Put { replaced: _ } => "put",
        OperationResult::Value(_) | OperationResult::Items { items: _, more: _ } => "read",
        OperationResult::Deleted { existed: _ } => "deleted",
        OperationResult::Compared { swapped: _, current: _ } => "compared",
        OperationResult::ComparedVersion { swapped: _, version: _ } => "compared",
        OperationResult::Session { client: _ } | OperationResult::NotApplied | OperationResult::Reply(_) => "other",
    }
}

fn text(value: &Value) -> String {
    match value {
        Value::Null => String::from("null"),
        Value::Integer(number) => number.to_string(),
        Value::Text(text) | Value::Error(text) => text.clone(),
        Value::Bytes(bytes) => String::from_utf8_lossy(bytes).into_owned(),
        Value::List(values) => Vec::from_iter(values.iter().map(text)).join(","),
    }
}

fn commands(client: &BlockingClient) -> Done {
    assert_eq!((client.increment("new/count", 2)?.value, client.increment("new/count", -3)?.value), (2, -1));
    let lock = |owner| client.put_if_absent_for("new/lock", owner, Duration::from_secs(3_600));
    assert_eq!((lock("first")?.value, lock("second")?.value), (true, false));
    assert_eq!(text(&client.command(&[b"RPUSH", b"new/list", b"a", b"b"])?.value), "2");
    let both: [&[&[u8]]; 2] = [&[b"HSET", b"{new-hash}", b"f", b"v"], &[b"HGETALL", b"{new-hash}"]];
    let replies = client.commands(&[(b"{new-hash}", 0)], &both)?.value.ok_or("the check has failed")?;
    assert_eq!(text(&Value::List(replies)), "1,f,v");
    assert_eq!(client.commands(&[(b"{new-hash}", 0)], &both)?.value, None);
    Ok(())
}

fn changed_value(message: WatchMessage) -> Option<Vec<u8>> {
    match message {
        WatchMessage::Started { group: _, index: _ } => None,
        WatchMessage::Compacted { group, first_index } => panic!("group {group} begins at {first_index}"),
        WatchMessage::Change(Change { group: _, index: _, key: _, value, version: _ }) => value,
    }
}

fn watch(client: &BlockingClient) -> Done {
    let groups = client.info()?.groups as usize;
    let mut watch: BlockingWatch = client.watch("new/watched", WatchFrom::Now)?;
    while watch.positions().len() < groups {
        watch.next_within(PATIENCE)?.ok_or("the watch does not start")?;
    }
    client.put("new/watched", "v")?;
    assert_eq!(watch.next_within(PATIENCE)?.and_then(changed_value), Some(b"v".to_vec()));
    Ok(())
}

fn cluster(client: &BlockingClient, address: &str) -> Done {
    let ClusterInfo { cluster, epoch, groups, shards, nodes, addresses, leaders, problem: _, statistics: _ } =
        client.info()?;
    assert!(epoch > 0 && leaders.len() == groups as usize && addresses.len() == nodes.len() * usize::from(shards));
    assert!(client.status(nodes[0], 0)?.contains("last_applied"));
    match client.administrate(0, &AdminRequest::Topology) {
        Ok(reply) => assert!(matches!(reply, AdminReply::Topology { .. })),
        Err(AdminError::Client(error)) => return Err(error.into()),
        Err(AdminError::NoCandidate(error)) => return Err(error.into()),
        Err(AdminError::Unreachable(problem) | AdminError::AnswerLost(problem)) => return Err(problem.into()),
        Err(AdminError::NoLeader { group: _, problem }) => return Err(problem.into()),
    }
    let (mut shard, welcome) = blocking::ShardConnection::open(address, &Tls::default(), PATIENCE)?;
    assert!(welcome.cluster == cluster && shard.status()?.contains("last_applied"));
    let unknown = blocking::ShardConnection::open("no port", &Tls::default(), PATIENCE);
    assert!(matches!(unknown, Err(ConnectionError::Resolve(..))));
    Ok(())
}

fn name(error: &ClientError) -> &'static str {
    use RefusalCode::*;
    match error {
        ClientError::DeadlineExceeded { outcome_unknown: _ } => "late",
        ClientError::DiskFull => "full",
        ClientError::Overloaded { what } => what,
        ClientError::BadRequest { message: _ } => "bad",
        ClientError::SessionExpired | ClientError::OutcomeUnknown => "unknown",
        ClientError::Closed { outcome_unknown: _ } => "closed",
        ClientError::Refused { code, message: _ } => match code {
            Cluster => "another cluster",
            TooManyConnections | Stopping => "not now",
            Protocol | Node | Shard | Config | NotMember | NotHello | Removed | Credentials | OtherDirectory => {
                "refused"
            }
        },
    }
}

fn errors(client: &BlockingClient, address: &str) -> Done {
    let error = client.put(vec![b'k'; 5_000], "v").expect_err("the key is too long");
    assert!(name(&error) == "bad" && !error.is_retryable() && !error.is_outcome_unknown());
    let mut none = Options::default();
    none.connections = 0;
    for (to, options, why) in [
        (&[][..], Options::default(), "no endpoint"),
        (&["no port"], Options::default(), "no address"),
        (&[address], none, "connections"),
        (&[address], Options { cluster: Some([1; 16]), ..Options::default() }, "another cluster"),
    ] {
        let found = match BlockingClient::connect(to, options).expect_err(why) {
            ConnectError::Options(OptionsError::NoEndpoint) => "no endpoint",
            ConnectError::Options(OptionsError::OutOfBounds { name, allowed: _, value: _ }) => name,
            ConnectError::Resolve(_) => "no address",
            ConnectError::Thread(_) => "no thread",
            ConnectError::NoAnswer { within: _, problem: _ } => "no answer",
            ConnectError::Refused(error) => name(&error),
        };
        assert_eq!(found, why);
    }
    Ok(())
}

async fn with_tokio(endpoints: Vec<String>) -> Done {
    let options = Options {
        endpoints: vec![endpoints[0].parse()?],
        cluster: None,
        connections: 2,
        in_flight_max: 64,
        pending_bytes_max: 1 << 20,
        sessions: true,
        session_window_max: 64,
        request_timeout: PATIENCE,
        connect_timeout: Duration::from_secs(5),
        stall_timeout: Duration::from_secs(5),
        disk_full_patience: Duration::ZERO,
        backoff_min: Duration::from_millis(1),
        backoff_max: Duration::from_millis(50),
        near: Some(1),
        seed: 7,
        limits: Limits::CLIENT,
        tls: Tls::default(),
    };
    let mut core = Core::new(options.clone())?;
    core.start(0);
    match core.poll_action().ok_or("the core does nothing")? {
        Action::Connect { connection: _, address } => assert_eq!(address.to_string(), endpoints[0]),
        Action::Close { connection: _ } => panic!("nothing is open"),
    }
    let client = Client::connect(&endpoints, options).await?;
    assert!(client.put("new/watched", "w").await?.value);
    assert_eq!(client.get("new/watched").await?.value, Some(b"w".to_vec()));
    assert_eq!(client.increment("new/count", 1).await?.value, 0);
    assert_eq!(text(&client.command(&[b"LRANGE", b"new/list", b"0", b"-1"]).await?.value), "a,b");
    let (mut watch, mut values): (WatchStream, _) =
        (client.watch("new/watched", WatchFrom::Index(1)).await?, Vec::new());
    while values.len() < 2 {
        values.extend(changed_value(watch.next().await.ok_or("the watch has ended")??));
    }
    assert_eq!(values, [b"v", b"w"]);
    Ok(())
}
