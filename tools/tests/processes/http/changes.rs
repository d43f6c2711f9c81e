//! Idempotent writes and change streams over HTTP.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;

use ringraft_tools::local_cluster::Shape;
use serde_json::{Value, json};

use super::{call, connect, get, http, lead, three};
use crate::harness::shape;

const JSON: (&str, &str) = ("Accept", "application/json");

#[test]
fn a_write_with_a_name_is_done_once_whichever_node_it_comes_to() {
    let cluster = three();
    let [first, second] = [1, 2].map(|id| http(&cluster, id));
    let run = |address: &str, name: &str, by: u64| {
        let body = json!({ "commands": [["INCRBY", "visits", by], ["APPEND", "log", "x"]] }).to_string();
        let headers = [("Content-Type", "application/json"), ("Idempotency-Key", name)];
        call(address, "POST /commands", &headers, body.as_bytes())
    };
    let done = run(&first, "a", 5).ok();
    assert_eq!((done.json()["results"].clone(), done.headers.get("idempotency-replayed")), (json!([5, 1]), None));
    lead(&cluster, 2, 0);
    for address in [&first, &second] {
        let again = run(address, "a", 5).ok();
        assert_eq!(again.header("idempotency-replayed"), "true");
        for field in ["results", "version", "index", "group"] {
            assert_eq!(again.json()[field], done.json()[field], "{field}");
        }
    }
    let other = run(&second, "a", 6);
    assert_eq!((other.status, other.code().as_str()), (400, "bad_request"), "{}", other.text());
    assert_eq!(run(&second, "b", 6).ok().json()["results"], json!([11, 2]));

    let named = |line: &str, name: &str, more: &[(&str, &str)], body: &str| {
        let headers = [&[JSON, ("Idempotency-Key", name)], more].concat();
        call(&second, line, &headers, body.as_bytes())
    };
    let taken = named("PUT /kv/lock?ttl_ms=60000", "c", &[("If-None-Match", "*")], "{\"value\":\"me\"}").ok();
    let again = named("PUT /kv/lock?ttl_ms=60000", "c", &[("If-None-Match", "*")], "{\"value\":\"me\"}").ok();
    assert_eq!(again.header("etag"), taken.header("etag"), "the holder gets the same version again");
    assert_eq!(named("PUT /kv/lock", "d", &[("If-None-Match", "*")], "{\"value\":\"you\"}").status, 412);
    for _ in 0..2 {
        assert_eq!(named("DELETE /kv/lock", "e", &[], "").ok().json()["existed"], true);
    }
    assert_eq!(get(&second, "/kv/lock").status, 404);
    let long = "n".repeat(256);
    assert_eq!(named("PUT /kv/k", &long, &[], "{\"value\":\"v\"}").status, 400);
    assert_eq!(named("POST /batch", "f", &[], "{\"operations\":[{\"op\":\"get\",\"key\":\"k\"}]}").status, 400);
}

#[test]
fn a_write_with_a_name_that_had_no_effect_has_none_later() {
    let cluster = super::cluster(&shape(1));
    let address = http(&cluster, 1);
    let run = |commands: Value| super::send(&address, "POST /commands", &json!({ "commands": commands })).ok().json();
    let long = "x".repeat(100_000);

    // The write, a command that lets it have no effect, and one after which it would have an effect.
    let check = json!({ "checks": [{ "key": "k", "version": 0 }], "commands": [["SET", "k", "late"]] });
    let if_absent = json!({ "value": "late", "expected": null });
    let cases = [
        (
            "POST /commands",
            json!({ "commands": [["GETDEL", "k"]] }),
            json!(["DEL", "k"]),
            json!(["SET", "k", "1"]),
            200,
        ),
        ("POST /commands", json!({ "commands": [["INCR", "k"]] }), json!(["SET", "k", "x"]), json!(["DEL", "k"]), 422),
        ("POST /commands", check, json!(["SET", "k", "1"]), json!(["DEL", "k"]), 412),
        ("PUT /kv/k", if_absent.clone(), json!(["SET", "k", "1"]), json!(["DEL", "k"]), 412),
        ("PUT /kv/k", if_absent, json!(["SET", "k", long]), json!(["DEL", "k"]), 412),
        ("POST /kv/del", json!({ "key": "k" }), json!(["DEL", "k"]), json!(["SET", "k", "1"]), 200),
    ];
    for (number, (line, body, before, between, status)) in cases.into_iter().enumerate() {
        let name = number.to_string();
        let write = || call(&address, line, &[JSON, ("Idempotency-Key", &name)], body.to_string().as_bytes());

        run(json!([before]));
        let first = write();
        let value = run(json!([between, ["GET", "k"]]))["results"][1].clone();
        let late = write();

        assert_eq!((first.status, late.status), (status, status), "{number}: {}", late.text());
        assert_eq!(late.header("idempotency-replayed"), "true", "{number}");
        for field in ["results", "version", "existed", "index"] {
            assert_eq!(late.json()[field], first.json()[field], "{number}: {field}");
        }
        assert_eq!(run(json!([["GET", "k"]]))["results"][0], value, "{number}");
    }
}

/// A stream of events.
struct Events(BufReader<TcpStream>);

impl Events {
    fn open(address: &str, path: &str, headers: &str) -> Self {
        let mut stream = connect(address);
        write!(stream, "GET {path} HTTP/1.1\r\nHost: {address}\r\n{headers}\r\n").expect("a request");
        let mut events = Self(BufReader::new(stream));
        assert_eq!(events.line(), "HTTP/1.1 200 OK");
        let headers: Vec<String> =
            std::iter::repeat_with(|| events.line()).take_while(|line| !line.is_empty()).collect();
        assert!(headers.iter().any(|line| line == "x-accel-buffering: no"), "nginx would hold the events back");
        events
    }

    fn line(&mut self) -> String {
        let mut line = String::new();
        assert_ne!(self.0.read_line(&mut line).expect("a line in time"), 0, "the stream ended");
        line.trim_end().to_owned()
    }

    /// The next event: its id, name and data.
    fn next(&mut self) -> (String, String, Value) {
        let (mut id, mut name) = (String::new(), String::new());
        loop {
            let line = self.line();
            match line.split_once(": ") {
                Some(("id", text)) => text.clone_into(&mut id),
                Some(("event", text)) => text.clone_into(&mut name),
                Some(("data", text)) => return (id, name, serde_json::from_str(text).expect("JSON")),
                _ => {}
            }
        }
    }
}

#[test]
fn changes_are_reported_as_events_and_none_is_missed_across_connections() {
    let cluster = three();
    let [first, second] = [1, 2].map(|id| http(&cluster, id));
    let put = |key: &str, value: &str| {
        call(&first, &format!("PUT /kv/{key}"), &[("Content-Type", "text/plain")], value.as_bytes()).ok()
    };
    let mut events = Events::open(&second, "/watch?prefix=w/", "");
    assert_eq!(events.next().1, "started");
    put("other", "1");
    let tag = put("w/a", "1").header("etag").to_owned();
    let (id, name, data) = events.next();
    assert_eq!((&name[..], &data["key"], &data["value"]), ("put", &json!("w/a"), &json!("1")));
    assert_eq!(format!("\"{}\"", data["version"]), tag);
    drop(events);
    put("w/b", "2");
    call(&first, "DELETE /kv/w/a", &[], b"").ok();
    for (path, headers) in [
        (String::from("/watch?prefix=w/"), format!("Last-Event-ID: {id}\r\n")),
        (format!("/watch?prefix=w/&from={id}"), String::new()),
    ] {
        let mut events = Events::open(&first, &path, &headers);
        let mut reported = Vec::new();
        while reported.last() != Some(&(String::from("delete"), json!("w/a"))) {
            let (_, name, data) = events.next();
            reported.push((name, data["key"].clone()));
        }
        assert!(reported.contains(&(String::from("put"), json!("w/b"))), "{reported:?}");
    }
    let mut events = Events::open(&first, "/watch", "Last-Event-ID: 00000000-0:500\r\n");
    assert_eq!(events.next().1, "compacted", "it is of another cluster");
    assert_eq!(get(&first, "/watch?from=7").status, 400);
    assert_eq!(get(&first, "/watch?from=9:1").status, 400);
}

#[test]
fn a_watch_on_a_node_that_is_cut_off_ends() {
    let mut cluster = three();
    let mut events = Events::open(&http(&cluster, 1), "/watch", "");
    assert_eq!(events.next().1, "started");
    [2, 3].into_iter().for_each(|id| cluster.kill(id).expect("it runs"));
    let (_, name, data) = events.next();
    assert_eq!((&name[..], &data["code"], &data["retryable"]), ("failed", &json!("unavailable"), &json!(true)));
    while events.line() != "0" {} // the last chunk of the body
}

#[test]
fn a_watch_with_a_list_gives_the_present_keys_and_then_their_changes() {
    let cluster = super::cluster(&Shape { groups: 6, ..shape(1) });
    let node = http(&cluster, 1);
    let put = |path: &str| call(&node, &format!("PUT /kv/{path}"), &[("Content-Type", "text/plain")], b"1");
    (0..20).for_each(|number| _ = put(&format!("w/{number}")).ok());
    put("other").ok();
    let mut events = Events::open(&node, "/watch?prefix=w/&list=true", "");
    let names: Vec<_> = (0..22).map(|_| events.next().1).collect();
    assert_eq!(names, [&["reset"][..], &["put"; 20], &["complete"]].concat());
    put("w/0?ttl_ms=2000").ok();
    put("w/0?keep_ttl=true").ok();
    for name in ["put", "put", "delete"] {
        let event = events.next();
        assert_eq!((&event.0[..], &event.1[..], &event.2["key"]), ("", name, &json!("w/0")));
    }
    assert_eq!(put("w/0?keep_ttl=true&ttl_ms=5").status, 400);
    assert_eq!(get(&node, "/watch?list=true&from=0:1").status, 400);
}

#[test]
fn the_ids_of_a_watch_with_a_whole_tag_name_one_group_and_older_ids_resume_it() {
    let cluster = super::cluster(&Shape { groups: 6, ..shape(1) });
    let node = http(&cluster, 1);
    let own = ringraft_net::slots::group_of_key(b"{t}", 6);
    let mut events = Events::open(&node, "/watch?prefix=%7Bt%7D", "");
    let starts: Vec<_> = (0..6).map(|_| events.next()).collect();
    assert!(starts.iter().all(|(_, name, _)| name == "started"), "{starts:?}");
    let (id, _, data) = &starts[5];
    let (mark, position) = id.split_once('-').expect("an id");
    assert_eq!(position, format!("{own}:{}", data["index"]));
    drop(events);
    call(&node, "PUT /kv/%7Bt%7Da", &[("Content-Type", "text/plain")], b"1").ok();

    let of_all_groups: Vec<_> = (0..6).map(|group| format!("{group}:{}", data["index"])).collect();
    for id in [id.clone(), format!("{mark}-{}", of_all_groups.join(","))] {
        let mut events = Events::open(&node, &format!("/watch?prefix=%7Bt%7D&from={id}"), "");
        let (id, name, data) =
            std::iter::repeat_with(|| events.next()).find(|event| event.1 != "started").expect("more");
        assert_eq!((&name[..], &data["key"]), ("put", &json!("{t}a")));
        assert_eq!(id, format!("{mark}-{own}:{}", data["index"]));
    }
}

#[test]
fn a_node_takes_watches_max_watches_and_refuses_the_next() {
    let mut shape = Shape { groups: 6, ..shape(1) };
    shape.node_arguments.push(String::from("--watches-max=300"));
    let cluster = super::cluster(&shape);
    let node = http(&cluster, 1);
    let mut watches: Vec<_> = (0..300).map(|_| Events::open(&node, "/watch?prefix=w&list=true", "")).collect();
    watches.iter_mut().for_each(|events| assert_eq!([events.next().1, events.next().1], ["reset", "complete"]));
    let refused = get(&node, "/watch");
    assert_eq!((refused.status, refused.code().as_str()), (429, "overloaded"));
    call(&node, "PUT /kv/w", &[("Content-Type", "text/plain")], b"1").ok();
    watches.iter_mut().for_each(|events| assert_eq!(events.next().1, "put"));
}
