//! Tests of the samples, on made-up loads with a tick of 25 ms.

use ringraft_net::redis::reply;
use ringraft_net::traffic::{Origin, SlowCause, short_name};

use super::*;
use crate::metrics::group_requests::RequestKind;

const TICK_US: u64 = 25_000;

fn sender(machine: u8, port: u16) -> Sender {
    let address = [10, 0, 0, machine].into();
    let origin = Origin { protocol: RequestProtocol::Redis, address, port, user: short_name(b"shop") };
    Sender { origin, name: short_name(b"") }
}

/// Admits a request, and says whether it is followed.
fn admit(
    traffic: &mut Traffic,
    id: u32,
    operations: &[OperationRef<'_>],
    cost: usize,
    from: Sender,
    at_us: u64,
) -> bool {
    let Some(pick) = traffic.pick(cost, at_us) else { return false };
    let request = TrafficRequest::of(operations.iter().copied(), RequestKind::Read, from);
    traffic.follow([0, 0, id], pick, request, operations.iter().copied());
    true
}

/// Five seconds of gets. Returns the number of samples.
fn load(traffic: &mut Traffic, per_tick: u32, request_of: impl Fn(u32) -> (String, Sender)) -> u32 {
    let mut samples = 0;
    for tick in 0..200 {
        for number in tick * per_tick..(tick + 1) * per_tick {
            let (key, from) = request_of(number);
            let get = [OperationRef::Get { key: key.as_bytes() }];
            samples += u32::from(admit(traffic, number, &get, 0, from, u64::from(tick) * TICK_US));
        }
        traffic.tick();
    }
    samples
}

fn report(traffic: &Traffic) -> TrafficReport {
    traffic.report(6, &|_| true, 200 * TICK_US)
}

#[test]
fn a_key_of_every_second_request_has_half_of_the_rate_and_no_other_is_called_hot() {
    let mut traffic = Traffic::default();
    let key_of = |number: u32| if number.is_multiple_of(2) { "hot".to_owned() } else { format!("key{number}") };
    let samples = load(&mut traffic, 2_500, |number| (key_of(number), sender(1, 1)));
    assert!((1_000..4_000).contains(&samples), "{samples}");

    let hot: Vec<_> = report(&traffic).read_keys.into_iter().filter(|key| key.per_s > 1.0).collect();
    assert_eq!(hot.iter().map(|it| it.key.as_deref()).collect::<Vec<_>>(), [Some("hot")]);
    assert!((45_000.0..55_000.0).contains(&hot[0].per_s), "{hot:?}");
    assert_eq!(traffic.samples.capacity(), SAMPLES_MAX);
}

#[test]
fn a_light_load_is_counted_exactly_and_is_forgotten_after_five_seconds() {
    let mut traffic = Traffic::default();
    assert_eq!(load(&mut traffic, 2, |_| ("only".to_owned(), sender(1, 1))), 400);
    assert_eq!(report(&traffic).read_keys[0].per_s, 80.0);

    let later = traffic.report(6, &|_| true, 401 * TICK_US);
    assert!(later.read_keys.is_empty() && later.clients.is_empty(), "{later:?}");
}

#[test]
fn a_client_with_a_connection_for_each_request_is_one_client() {
    let mut traffic = Traffic::default();
    let from = |number: u32| if number.is_multiple_of(4) { sender(1, 7) } else { sender(2, number as u16) };
    load(&mut traffic, 500, |number| (format!("key{number}"), from(number)));

    let clients = report(&traffic).clients;
    assert_eq!(clients.iter().map(|it| it.client.address.as_str()).collect::<Vec<_>>(), ["10.0.0.2", "10.0.0.1"]);
    assert_eq!((clients[1].busiest_port, clients[1].busiest_per_s), (7, clients[1].per_s));
}

#[test]
fn one_costly_request_is_found_under_load_and_outlasts_its_victims() {
    let mut traffic = Traffic::default();
    load(&mut traffic, 2_500, |number| (format!("key{number}"), sender(1, 1)));

    let (now_us, id) = (200 * TICK_US, u32::MAX);
    let text = reply::command(&[b"SUNIONSTORE", b"all", b"one", b"other"]);
    assert!(admit(
        &mut traffic,
        id,
        &[OperationRef::Command { group: None, text: &text }],
        1 << 20,
        sender(9, 9),
        now_us
    ));
    for number in 0..100_000 {
        // Some victims are costly too, but less so.
        let cost = if number % 2 == 0 { COSTLY_BYTES } else { 0 };
        admit(&mut traffic, number, &[OperationRef::Get { key: b"victim" }], cost, sender(1, 1), now_us);
        if number == 50_000 {
            traffic.add_run([0, 0, id], 14_000);
            traffic.answered([0, 0, id], Some(RequestTime::Write(14_300)), now_us);
        }
        traffic.answered([0, 0, number], Some(RequestTime::Read(14_000)), now_us);
        traffic.tick();
    }

    let slow = report(&traffic).slow_requests;
    let (culprit, victims) = slow.split_last().unwrap();
    assert_eq!((culprit.cause, culprit.ran_us, culprit.waited_us), (SlowCause::RanLong, 14_000, 300));
    assert_eq!((culprit.command.as_str(), culprit.key.as_deref()), ("sunionstore", Some("all")));
    assert_eq!((culprit.client.address.as_str(), culprit.client.user.as_str(), culprit.port), ("10.0.0.9", "shop", 9));
    assert!(victims.len() == 64 && victims.iter().all(|it| it.cause == SlowCause::Waited));
}

#[test]
fn a_report_names_only_readable_keys_and_tells_long_ones_apart() {
    let mut traffic = Traffic::default();
    let long = |last: &str| format!("open/{}{last}", "x".repeat(200));
    for (id, key) in (0..).zip(["secret".to_owned(), long("a"), long("b")]) {
        let put = [OperationRef::Put { key: key.as_bytes(), value: b"the value" }];
        admit(&mut traffic, id, &put, 0, sender(1, 1), 0);
        traffic.answered([0, 0, id], None, 20_000);
    }

    let report = traffic.report(6, &|key| key.starts_with(b"open/"), 20_000);
    let names: std::collections::BTreeSet<_> = report.read_keys.iter().map(|it| &it.key).collect();
    assert!(names.len() == 3 && names.contains(&None), "{names:?}");
    assert_eq!(report.slow_requests.len(), 3);

    let json = serde_json::to_string(&report).unwrap();
    assert!(!json.contains("secret") && !json.contains("the value"), "{json}");
}
