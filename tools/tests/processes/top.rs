//! `ringraft top` and the commands of Redis name the hot key, the busy client and the costly command, to those who may
//! see them.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

use rand::rngs::SmallRng;
use rand::{Rng, SeedableRng};
use ringraft_gateway::grpc::proto::kv::kv_service_client::KvServiceClient;
use ringraft_gateway::grpc::proto::kv::{Command, ExecuteRequest, GetRequest};
use ringraft_load::targets::access::Access;
use ringraft_load::targets::redis_reader::{RedisReader, ReplyItem};
use ringraft_net::redis::reply;
use ringraft_net::wire::Operation;
use serde_json::{Value, json};
use tonic::transport::Endpoint;

use crate::backup::does;
use crate::client::{Session, done};
use crate::harness::{TestCluster, shape};
use crate::http;
use crate::replicas::Done;
use crate::users::Secured;

const KEYS: u32 = 100_000;
/// A union of two sets of this size takes several milliseconds on any machine.
const MEMBERS: u32 = 30_000;

struct Redis(RedisReader);

impl Redis {
    fn connect(address: &str) -> Self {
        Self(RedisReader::connect(address, &Access::default()).unwrap())
    }

    /// The reply as JSON; an error is an object.
    fn call(&mut self, line: &str) -> Value {
        self.0.queue(&line.split(' ').map(str::as_bytes).collect::<Vec<_>>());
        self.reply()
    }

    fn reply(&mut self) -> Value {
        match self.0.next_item().unwrap() {
            ReplyItem::Bytes(bytes) => json!(String::from_utf8_lossy(&bytes)),
            ReplyItem::Integer(number) => json!(number),
            ReplyItem::Array(items) => (0..items).map(|_| self.reply()).collect(),
            ReplyItem::Refusal(text) => json!({ "error": text }),
            ReplyItem::Null | ReplyItem::Oversized(_) => Value::Null,
        }
    }

    /// Stores the sets `{sets}a` and `{sets}b`, of which the first is the larger.
    fn plant_sets(&mut self) {
        for (name, members) in [("a", 0..MEMBERS + 1_000), ("b", MEMBERS..2 * MEMBERS)] {
            for part in members.collect::<Vec<_>>().chunks(1_000) {
                let part: Vec<_> = part.iter().map(|member| format!("m{member}")).collect();
                assert_eq!(self.call(&format!("SADD {{sets}}{name} {}", part.join(" "))), 1_000);
            }
        }
    }
}

/// Sends a line that is `GET KEY` or another Redis command, in the way of one protocol.
type Sender = Box<dyn FnMut(&str)>;

/// The gateway's clients go to a follower, so that their requests cross to another node.
fn sender(protocol: &str, cluster: &TestCluster) -> Sender {
    let (leader, gateway) = (cluster.address(1), http::http(cluster, 2));
    match protocol {
        "redis" => {
            let mut redis = Redis::connect(&leader);
            Box::new(move |line| assert_eq!(redis.call(line).get("error"), None))
        }
        "native" => {
            let mut session = Session::without(&[leader]);
            Box::new(move |line| {
                let text = reply::command(&line.split(' ').map(str::as_bytes).collect::<Vec<_>>());
                let get = line.strip_prefix("GET ").map(|key| Operation::Get { key: key.into() });
                done(&session.call(vec![get.unwrap_or(Operation::Command { group: None, text })]).unwrap()).unwrap();
            })
        }
        "http" => Box::new(move |line| match line.strip_prefix("GET ") {
            Some(key) => _ = http::get(&gateway, &format!("/kv/{key}")).ok(),
            None => {
                let commands = json!({ "commands": [line.split(' ').collect::<Vec<_>>()] });
                http::send(&gateway, "POST /commands", &commands).ok();
            }
        }),
        _ => {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
            let endpoint = Endpoint::from_shared(format!("http://{gateway}")).unwrap();
            let mut kv = KvServiceClient::new(runtime.block_on(endpoint.connect()).unwrap());
            Box::new(move |line| match line.strip_prefix("GET ") {
                Some(key) => {
                    _ = runtime.block_on(kv.get(GetRequest { key: key.into(), ..GetRequest::default() })).unwrap();
                }
                None => {
                    let commands =
                        vec![Command { words: line.split(' ').map(|word| word.as_bytes().to_vec()).collect() }];
                    runtime.block_on(kv.execute(ExecuteRequest { commands, ..ExecuteRequest::default() })).unwrap();
                }
            })
        }
    }
}

/// One look of `top`, while a client of this protocol reads `hot` half of the time, and a quieter one reads any key.
fn top_under_load(protocol: &str, hot: &str, cluster: &TestCluster) -> Value {
    let (mut busy, mut quiet) = (sender(protocol, cluster), Redis::connect(&cluster.address(1)));
    quiet.call("CLIENT SETNAME quiet");
    busy(&format!("SUNIONSTORE {{sets}}{protocol} {{sets}}a {{sets}}b"));

    let mut random = SmallRng::seed_from_u64(1);
    let mut round = || {
        let mut any_key = || format!("GET key-{}", random.random_range(0..KEYS));
        for _ in 0..3 {
            busy(&format!("GET {hot}"));
            busy(&any_key());
        }
        quiet.call(&any_key());
    };
    (0..20).for_each(|_| round());

    let (address, is_done) = (cluster.address(3), AtomicBool::new(false));
    thread::scope(|scope| {
        let top = scope.spawn(|| {
            let _done = Done(&is_done);
            does(&["top", "--json", "--endpoints", &address])
        });
        while !is_done.load(Ordering::Relaxed) {
            round();
        }
        serde_json::from_str(&top.join().unwrap()).unwrap()
    })
}

#[test]
fn one_look_names_the_hot_key_the_busy_client_and_the_costly_command_in_each_protocol() {
    let cluster = http::three();
    let mut session = Session::without(&[cluster.address(1)]);
    for first in (0..KEYS).step_by(1_000) {
        let put = |number| Operation::Put { key: format!("key-{number}").into(), value: b"a-secret".into() };
        done(&session.call((first..first + 1_000).map(put).collect()).unwrap()).unwrap();
    }
    let mut planter = Redis::connect(&cluster.address(1));
    planter.call("CLIENT SETNAME quiet");
    planter.plant_sets();

    // The native client comes last, when the puts above are five seconds old or have been outnumbered.
    let mut earlier = Vec::new();
    for (number, protocol) in ["http", "grpc", "redis", "native"].into_iter().enumerate() {
        let hot = format!("key-7770{number}");
        let top = top_under_load(protocol, &hot, &cluster);
        let list = |name: &str| top[name].as_array().unwrap().iter();

        // What was planted for the other protocols is still in the rates of the last five seconds.
        let hottest = list("read_keys").find(|rate| !earlier.contains(&rate["key"])).unwrap();
        assert_eq!(hottest["key"], hot, "{top:#}");
        earlier.push(json!(hot));

        let is_planted = |client: &&Value| client["protocol"] == protocol && client["name"] == "";
        let busy = list("clients").find(is_planted).unwrap_or_else(|| panic!("{top:#}"));
        assert!(busy["per_s"].as_f64() >= hottest["per_s"].as_f64() && busy["address"] == "127.0.0.1", "{top:#}");

        let costly = list("slow_requests").filter(is_planted).find(|slow| slow["command"] == "sunionstore");
        let costly = costly.unwrap_or_else(|| panic!("{top:#}"));
        assert_eq!((&costly["key"], &costly["cause"]), (&json!(format!("{{sets}}{protocol}")), &json!("ran_long")));
        assert!(!top.to_string().contains("a-secret"));
    }
}

#[test]
fn the_tools_of_redis_get_the_same_facts() {
    let cluster = TestCluster::start(&shape(1));
    let mut redis = Redis::connect(&cluster.address(1));
    redis.call("CLIENT SETNAME worker");
    redis.plant_sets();

    assert_eq!(redis.call("SLOWLOG RESET"), "OK");
    redis.call("SUNIONSTORE {sets}all {sets}a {sets}b");
    let entry = redis.call("SLOWLOG GET 1")[0].clone();
    assert_eq!(json!([entry[3][0], entry[3][1], entry[5]]), json!(["SUNIONSTORE", "{sets}all", "worker"]), "{entry}");
    assert!(entry[3][2].as_str().unwrap().starts_with("(ran long"), "{entry}");
    assert_eq!(redis.call("SLOWLOG LEN"), 1);

    // A script that runs until its limit is found among many short ones.
    redis.0.queue(&[b"EVAL", b"while true do end", b"1", b"long"]);
    (0..2_000).for_each(|_| redis.0.queue(&[b"EVAL", b"return 1", b"1", b"long"]));
    let replies: Vec<_> = (0..=2_000).map(|_| redis.reply()).collect();
    assert!(replies[0]["error"].as_str().unwrap().contains("took longer") && replies.contains(&json!(1)));
    let entries = redis.call("SLOWLOG GET -1");
    let ran_long = |entry: &Value| entry[3][0] == "EVAL" && entry[3][2].as_str().unwrap().starts_with("(ran long");
    assert!(entries.as_array().unwrap().iter().any(ran_long), "{entries}");

    let clients = redis.call("CLIENT LIST");
    let own = clients.as_str().unwrap().lines().find(|line| line.contains(" name=worker ")).unwrap();
    assert!(own.contains(&format!(" addr={} ", entry[4].as_str().unwrap())), "{own}");

    let stats = redis.call("INFO commandstats");
    let stats = stats.as_str().unwrap();
    assert!(stats.contains("cmdstat_sadd:calls=61,") && stats.contains("cmdstat_sunionstore:calls=1,"), "{stats}");

    // Nobody has read the largest value, and `top` finds it all the same.
    let top: Value = serde_json::from_str(&does(&["top", "--json", "--endpoints", &cluster.address(1)])).unwrap();
    let largest = &top["largest_values"][0];
    assert_eq!(largest["key"], "{sets}all", "{top:#}");
    assert!(redis.call("MEMORY USAGE {sets}all").as_u64() > largest["bytes"].as_u64());
    assert_eq!(redis.call("MEMORY USAGE missing"), Value::Null);
}

#[test]
fn a_request_that_waits_behind_scripts_keeps_its_client() {
    let cluster = http::cluster(&shape(1));
    let (mut redis, gateway) = (Redis::connect(&cluster.address(1)), http::http(&cluster, 1));

    // A script whose key is written again and again holds the other writes of that key back.
    let is_done = AtomicBool::new(false);
    thread::scope(|scope| {
        scope.spawn(|| {
            while !is_done.load(Ordering::Relaxed) {
                let script = b"for n = 1, 20000 do end return redis.call('SET', KEYS[1], 'v')";
                (0..20).for_each(|_| redis.0.queue(&[b"EVAL", script, b"1", b"shared"]));
                (0..20).for_each(|_| _ = redis.reply());
            }
        });
        let _done = Done(&is_done);
        for _ in 0..40 {
            http::send(&gateway, "PUT /kv/shared", &json!({ "value": "w" })).ok();
        }
    });

    let top: Value = serde_json::from_str(&does(&["top", "--json", "--endpoints", &cluster.address(1)])).unwrap();
    let clients = [&top["clients"], &top["slow_requests"]].into_iter().flat_map(|list| list.as_array().unwrap());
    let protocols: Vec<_> = clients.map(|client| client["protocol"].as_str().unwrap()).collect();
    assert!(protocols.contains(&"http") && !protocols.contains(&"native"), "{top:#}");
}

#[test]
fn a_user_sees_only_the_names_of_readable_keys_and_they_stay_text() {
    let secured = Secured::start();
    secured.allows("admin", "access user admin --role admin");
    secured.allows("admin", "access role shop --read shop/ --write shop/");
    secured.allows("admin", "access role monitor --cluster status");
    for (user, roles) in [("shop", "--role shop"), ("lead", "--role shop --role monitor")] {
        secured.certificate(user);
        secured.allows("admin", &format!("access user {user} {roles}"));
    }
    secured.allows("admin", "access on");
    secured.allows("shop", "put shop/\u{1b}[2J long");
    secured.allows("admin", "put salaries/ada longer");

    // The largest values do not depend on the time at which `top` looks.
    let names = |user| {
        let top: Value = serde_json::from_str(&secured.allows(user, "top --json")).unwrap();
        let values = top["largest_values"].as_array().unwrap().iter();
        let planted = values.filter(|value| value["bytes"] == 4 || value["bytes"] == 6);
        (planted.map(|value| value["key"].clone()).collect::<Value>(), top.to_string())
    };
    assert_eq!(names("admin").0, json!(["salaries/ada", "shop/\\u{1b}[2J"]));
    let (of_lead, all) = names("lead");
    assert_eq!(of_lead, json!([null, "shop/\\u{1b}[2J"]));
    assert!(!all.contains("salaries"), "{all}");

    let text = secured.allows("lead", "top --once");
    assert!(text.contains("(hidden)") && text.contains("shop/") && !text.contains('\u{1b}'), "{text}");
    secured.denies("shop", "top --once", "may not");
}
