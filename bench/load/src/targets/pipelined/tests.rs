//! Broken links, pools, redirects, logins and `WAITAOF`, against small servers that speak RESP or HTTP.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use ringraft_net::wire::Consistency;
use socket2::SockRef;

use super::super::access::{Access, Login, Secret};
use super::super::redis::{RedisTarget, RedisWire};
use super::super::ringraft_http::RingraftHttpTarget;
use super::*;

const TIMEOUT: Duration = Duration::from_secs(60);

/// Replies `+OK` to every read. Assumes one command in flight at a time.
fn answer_all(listener: TcpListener) {
    std::thread::spawn(move || {
        for mut stream in listener.incoming().map_while(Result::ok) {
            std::thread::spawn(move || {
                let mut bytes = [0; 4096];
                while stream.read(&mut bytes).is_ok_and(|count| count > 0) && stream.write_all(b"+OK\r\n").is_ok() {}
            });
        }
    });
}

/// Runs one put over the link; `None` if the link is busy.
fn put(target: &mut PipelinedTarget<RedisWire>, link: u64) -> Option<Result<Observation, ErrorKind>> {
    let operation = Operation { kind: OperationKind::Put, key: b"key-000000000001", value: b"value" };
    target.submit(&operation, link, 0).ok()?;
    let (deadline, mut ends) = (Instant::now() + TIMEOUT, Vec::new());
    while !ends.iter().any(|end: &Completion| end.tag == link) {
        assert!(Instant::now() < deadline, "no answer over link {link}");
        target.poll(Duration::from_millis(1), &mut ends).unwrap();
    }
    ends.iter().find(|end| end.tag == link).map(|end| end.result)
}

#[test]
fn other_links_go_on_while_one_is_mended() {
    let [good, bad] = [(); 2].map(|()| TcpListener::bind("127.0.0.1:0").unwrap());
    let addresses = [&good, &bad].map(|listener| listener.local_addr().unwrap());
    let mut target =
        PipelinedTarget::open(RedisWire, &addresses, Greeting::default(), 2, MonotonicClock::start()).unwrap();
    answer_all(good);
    // The second server hangs up and stops accepting, so new connections to it stay pending.
    SockRef::from(&bad).listen(0).unwrap();
    drop(bad.accept().unwrap());
    let waiting: Vec<BufferedSocket> = (0..4).map(|_| BufferedSocket::begin(addresses[1]).unwrap()).collect();
    assert!(TcpStream::connect_timeout(&addresses[1], Duration::from_millis(50)).is_err(), "its queue is not full");
    let deadline = Instant::now() + TIMEOUT;
    while !(target.links[1].mending && target.links[1].connection.is_some()) {
        assert!(Instant::now() < deadline, "it is not mended");
        assert_eq!(put(&mut target, 0), Some(Ok(Observation::Written)));
    }
    assert!(put(&mut target, 1).is_none());
    assert_eq!(put(&mut target, 0), Some(Ok(Observation::Written)));
    drop(waiting);
    answer_all(bad);
    let deadline = Instant::now() + TIMEOUT;
    while put(&mut target, 1) != Some(Ok(Observation::Written)) {
        assert!(Instant::now() < deadline, "not connected again");
        target.poll(Duration::from_millis(1), &mut Vec::new()).unwrap();
    }
    assert!(target.broken.is_empty() && !target.links[1].mending);
}

const PUT: Operation<'static> = Operation { kind: OperationKind::Put, key: b"key-000000000001", value: b"value" };

fn listen() -> (TcpListener, SocketAddr) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    (listener, address)
}

/// Replies to each command what `answer` says for its name. After `None` it closes the connection and its port.
fn serve(listener: TcpListener, answer: impl Fn(&str) -> Option<String> + Clone + Send + 'static) {
    std::thread::spawn(move || {
        for mut stream in listener.incoming().map_while(Result::ok) {
            let (answer, port) = (answer.clone(), listener.try_clone().unwrap());
            std::thread::spawn(move || {
                let mut lines = BufReader::new(stream.try_clone().unwrap()).lines().map_while(Result::ok);
                while lines.any(|line| line.starts_with('*')) {
                    let Some(reply) = answer(&lines.nth(1).unwrap()) else {
                        return drop(SockRef::from(&port).shutdown(Shutdown::Both));
                    };
                    _ = stream.write_all(format!("{reply}\r\n").as_bytes());
                }
            });
        }
    });
}

/// Sends puts as fast as the target takes them, and returns their results.
fn put_many(target: &mut impl LoadTarget, count: u64) -> Vec<Result<Observation, ErrorKind>> {
    let deadline = Instant::now() + TIMEOUT;
    let mut tags = (0..count).peekable();
    let mut ends = Vec::new();
    while ends.len() < count as usize {
        assert!(Instant::now() < deadline, "{ends:?}");
        while tags.next_if(|tag| target.submit(&PUT, *tag, 0).is_ok()).is_some() {}
        target.poll(Duration::from_millis(1), &mut ends).unwrap();
    }
    ends.sort_by_key(|end| end.tag);
    assert!(ends.iter().map(|end| end.tag).eq(0..count));
    ends.iter().map(|end| end.result).collect()
}

#[test]
fn a_pool_has_one_request_on_each_connection() {
    let (listener, address) = listen();
    let mut target = PipelinedTarget::open(RedisWire, &[address], Greeting::default(), 1, MonotonicClock::start())
        .unwrap()
        .into_pool(3);
    drop(listener.accept().unwrap());
    answer_all(listener);
    assert_eq!(put_many(&mut target, 1), [Err(ErrorKind::Disconnected)]);
    while !target.broken.is_empty() {
        assert_eq!(put_many(&mut target, 20), [Ok(Observation::Written); 20]);
    }
    (0..5).for_each(|tag| target.submit(&PUT, tag, 0).unwrap());
    assert_eq!(target.links.iter().map(|link| link.waiting.len()).collect::<Vec<_>>(), [1; 3]);
}

#[test]
fn commands_follow_a_handover_and_a_failover_but_no_endless_redirects() {
    // What the two nodes do.
    const FIRST_LEADS: usize = 0;
    const SECOND_LEADS: usize = 1;
    const EACH_NAMES_THE_OTHER: usize = 2;
    const SECOND_IS_DEAD: usize = 3;
    let stage = Arc::new(AtomicUsize::new(FIRST_LEADS));
    let nodes = [listen(), listen()];
    let addresses = [nodes[0].1, nodes[1].1];
    for (own, (listener, _)) in nodes.into_iter().enumerate() {
        let stage = Arc::clone(&stage);
        serve(listener, move |command| {
            let leader = match stage.load(Ordering::SeqCst) {
                EACH_NAMES_THE_OTHER => 1 - own,
                SECOND_IS_DEAD if own == 1 => return None,
                stage => usize::from(stage == SECOND_LEADS),
            };
            let [master, replica] = [addresses[leader], addresses[1 - leader]];
            let map = format!("a {master}@1 master - 0 0 1 connected 0-16383\nb {replica}@1 slave a 0 0 1 connected");
            Some(match command {
                "CLUSTER" => format!("${}\r\n{map}", map.len()),
                "INFO" => String::from("+redis_mode:cluster"),
                "SET" if leader == own => String::from("+OK"),
                _ => format!("-MOVED {} {master}", ringraft_net::slots::slot(PUT.key)),
            })
        });
    }
    let mut target = RedisTarget::connect(&addresses[1].to_string(), 1, MonotonicClock::start()).unwrap();
    for (next, result) in [
        (FIRST_LEADS, Ok(Observation::Written)),
        (EACH_NAMES_THE_OTHER, Err(ErrorKind::Moved)),
        (SECOND_LEADS, Ok(Observation::Written)),
    ] {
        stage.store(next, Ordering::SeqCst);
        assert_eq!(put_many(&mut target, 5), [result; 5], "{next}");
    }
    stage.store(SECOND_IS_DEAD, Ordering::SeqCst);
    put_many(&mut target, 1); // it may be lost with its connection
    assert_eq!(put_many(&mut target, 5), [Ok(Observation::Written); 5]);
}

#[test]
fn a_write_ends_as_the_wait_for_its_replicas_does() {
    let (listener, address) = listen();
    let waits = Arc::new(AtomicUsize::new(0));
    serve(listener, move |command| match command {
        "WAITAOF" => match waits.fetch_add(1, Ordering::SeqCst) {
            0..=2 => Some(String::from("*2\r\n:1\r\n:1")),
            3 => Some(String::from("-UNBLOCKED")),
            _ => None,
        },
        _ => Some(String::from("+OK")),
    });
    let mut target =
        PipelinedTarget::open(RedisWire, &[address], Greeting::default(), 1, MonotonicClock::start()).unwrap();
    assert!(target.wait_for_replicas(2).unwrap_err().to_string().contains("only 1 replica"));
    target.wait_for_replicas(1).unwrap();
    for result in [Ok(Observation::Written), Err(ErrorKind::OutcomeUnknown), Err(ErrorKind::Disconnected)] {
        assert_eq!(put_many(&mut target, 3), [result; 3]);
    }
}

/// The commands of one connection, without the words behind their names.
type Commands = Vec<String>;

/// Like [`serve`], where `answer` gets all commands of the connection so far.
fn serve_with_history(listener: TcpListener, answer: impl Fn(&Commands) -> Option<String> + Clone + Send + 'static) {
    std::thread::spawn(move || {
        for mut stream in listener.incoming().map_while(Result::ok) {
            let answer = answer.clone();
            std::thread::spawn(move || {
                let mut commands = Commands::new();
                let mut lines = BufReader::new(stream.try_clone().unwrap()).lines().map_while(Result::ok);
                while lines.any(|line| line.starts_with('*')) {
                    commands.extend(lines.nth(1));
                    let Some(reply) = answer(&commands) else { return };
                    _ = stream.write_all(format!("{reply}\r\n").as_bytes());
                }
            });
        }
    });
}

/// A cluster whose only master gives the slot of [`PUT`] to a new node. `importing` replies to what that node may run.
fn resharding_cluster(importing: impl Fn(&str) -> Option<String> + Clone + Send + 'static) -> RedisTarget {
    let ((old_listener, old), (new_listener, new)) = (listen(), listen());
    let slot = ringraft_net::slots::slot(PUT.key);
    let map = format!("a {old}@1 master - 0 0 1 connected 0-16383\nb {new}@1 master - 0 0 1 connected");
    let map = format!("${}\r\n{map}", map.len());

    let old_map = map.clone();
    serve_with_history(old_listener, move |commands| {
        Some(match commands.last()?.as_str() {
            "CLUSTER" => old_map.clone(),
            "INFO" => String::from("+redis_mode:cluster"),
            "WAITAOF" => String::from("*2\r\n:1\r\n:1"),
            _ => format!("-ASK {slot} {new}"),
        })
    });
    serve_with_history(new_listener, move |commands| {
        match &commands.iter().map(String::as_str).collect::<Vec<_>>()[..] {
            [.., "CLUSTER"] => Some(map.clone()),
            [.., "ASKING"] => Some(String::from("+OK")),
            [.., "ASKING", command] | [.., command @ "WAITAOF"] => importing(command),
            _ => Some(format!("-MOVED {slot} {old}")),
        }
    });
    RedisTarget::connect(&old.to_string(), 2, MonotonicClock::start()).unwrap()
}

fn only_result(target: &mut RedisTarget) -> Result<Observation, ErrorKind> {
    let deadline = Instant::now() + TIMEOUT;
    let mut ends = Vec::new();
    while ends.is_empty() {
        assert!(Instant::now() < deadline, "no answer");
        target.poll(Duration::from_millis(1), &mut ends).unwrap();
    }
    assert_eq!(ends.len(), 1);
    ends[0].result
}

#[test]
fn each_kind_of_command_follows_an_ask_behind_its_own_asking() {
    let scans = Arc::new(AtomicUsize::new(0));
    let mut target = resharding_cluster(move |command| {
        Some(String::from(match command {
            "MGET" if scans.fetch_add(1, Ordering::SeqCst) == 0 => "-TRYAGAIN Multiple keys request during rehashing",
            "MGET" => "*1\r\n$-1",
            _ => "+OK",
        }))
    });
    assert_eq!(put_many(&mut target, 50), [Ok(Observation::Written); 50]);

    target.compare_and_set(&PUT, b"old", 0, 0).unwrap();
    assert_eq!(only_result(&mut target), Ok(Observation::Written));

    target.scan(&PUT, 1, 0, 0).unwrap();
    assert_eq!(only_result(&mut target), Ok(Observation::Missing));
}

#[test]
fn a_write_that_has_followed_an_ask_waits_for_the_replicas_of_the_new_master() {
    let mut target =
        resharding_cluster(|command| Some(String::from(if command == "SET" { "+OK" } else { "-UNBLOCKED" })));
    target.wait_for_replicas(1).unwrap();
    assert_eq!(put_many(&mut target, 5), [Err(ErrorKind::OutcomeUnknown); 5]);
}

#[test]
fn a_write_that_is_lost_behind_its_asking_ends_once() {
    let mut target = resharding_cluster(|_| None);
    target.submit(&PUT, 7, 0).unwrap();
    assert_eq!(only_result(&mut target), Err(ErrorKind::Disconnected));
}

#[test]
fn a_new_connection_takes_requests_only_after_its_login() {
    let (listener, address) = listen();
    let (logins, early_writes) = (Arc::new(AtomicUsize::new(0)), Arc::new(AtomicUsize::new(0)));
    let counted = Arc::clone(&early_writes);
    serve_with_history(listener, move |commands| match &commands.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        // The first login succeeds, and its connection breaks at the second write. The next login is refused.
        ["AUTH"] if logins.fetch_add(1, Ordering::SeqCst) == 1 => Some(String::from("-WRONGPASS")),
        ["AUTH", "SET", "SET"] => None,
        ["AUTH", "SET"] if logins.load(Ordering::SeqCst) != 2 => Some(String::from("+OK")),
        ["AUTH"] => Some(String::from("+OK")),
        _ => Some(format!("-NOAUTH {}", counted.fetch_add(1, Ordering::SeqCst))),
    });
    let login = Some(Login { user: None, password: Secret::new("secret").unwrap() });
    let greeting = Greeting::new(&Access { login, ..Access::default() }, "localhost:1", address);
    let mut target = PipelinedTarget::open(RedisWire, &[address], greeting, 1, MonotonicClock::start()).unwrap();

    for result in [Ok(Observation::Written), Err(ErrorKind::Disconnected), Ok(Observation::Written)] {
        assert_eq!(put_many(&mut target, 1), [result]);
    }
    assert_eq!(early_writes.load(Ordering::SeqCst), 0);
}

/// An HTTP server that closes each connection after `requests_max` requests. Returns how many puts it has processed.
fn serve_http(listener: TcpListener, requests_max: usize, announces: bool) -> Arc<AtomicUsize> {
    let puts = Arc::new(AtomicUsize::new(0));
    let counted = Arc::clone(&puts);
    std::thread::spawn(move || {
        for mut stream in listener.incoming().map_while(Result::ok) {
            let puts = Arc::clone(&counted);
            std::thread::spawn(move || {
                // The value of a put has no line break, so it begins the first line of the next request.
                let mut lines = BufReader::new(stream.try_clone().unwrap()).lines().map_while(Result::ok);
                for number in 1..=requests_max {
                    let Some(first) = lines.next() else { return };
                    puts.fetch_add(usize::from(first.contains("PUT ")), Ordering::SeqCst);
                    lines.find(String::is_empty);
                    let close = if announces && number == requests_max { "connection: close\r\n" } else { "" };
                    _ = stream.write_all(format!("HTTP/1.1 200 OK\r\n{close}content-length: 2\r\n\r\n{{}}").as_bytes());
                }
                _ = stream.shutdown(Shutdown::Write);
                lines.for_each(drop);
            });
        }
    });
    puts
}

fn http_target(address: SocketAddr) -> RingraftHttpTarget {
    RingraftHttpTarget::connect(
        &[address.to_string()],
        &ringraft_net::tls::Tls::default(),
        1,
        Consistency::Linearizable,
        MonotonicClock::start(),
    )
    .unwrap()
}

#[test]
fn the_requests_behind_an_announced_close_are_processed_once() {
    for (requests_max, is_pool) in [(1, false), (7, false), (1, true), (7, true)] {
        let (listener, address) = listen();
        let puts = serve_http(listener, requests_max, true);
        let mut target = if is_pool { http_target(address).into_pool(3) } else { http_target(address) };

        assert_eq!(put_many(&mut target, 30), [Ok(Observation::Written); 30]);
        assert_eq!(puts.load(Ordering::SeqCst), 30);
    }
}

#[test]
fn the_requests_behind_a_silent_close_are_not_repeated() {
    let (listener, address) = listen();
    serve_http(listener, 2, false);
    let lost = Err(ErrorKind::Disconnected);
    assert_eq!(put_many(&mut http_target(address), 3), [Ok(Observation::Written), lost, lost]);
}
