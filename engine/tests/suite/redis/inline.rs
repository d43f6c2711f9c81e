//! Plain lines are commands too, unless they belong to an HTTP request.

use super::{Client, clients_of_leader};

#[test]
fn the_health_check_of_haproxy_finds_the_leader() {
    let (mut cluster, [at_leader]) = clients_of_leader(|_| {});
    let at_follower = Client::new(&mut cluster, at_leader.node % 3 + 1);
    for (mut client, role) in [(at_leader, "role:master"), (at_follower, "role:slave")] {
        for (line, expected) in
            [("AUTH user secret\r\n", "-ERR AUTH"), ("PING\r\n", "+PONG"), ("info replication\r\n", role)]
        {
            line.bytes().for_each(|byte| client.send(&mut cluster, &[byte]).expect("it goes on"));
            assert!(client.replied().contains(expected), "{line}");
        }
        assert!(client.send(&mut cluster, b"QUIT\r\n").is_err());
        assert_eq!(client.replied(), "+OK\r\n");
    }
}

#[test]
fn lines_and_arrays_mix_in_a_pipeline() {
    let (mut cluster, [mut client]) = clients_of_leader(|_| {});
    client.send(&mut cluster, b"APPEND k \"a b\"\n\n*1\r\n$4\r\nPING\r\nGET k\r\n").expect("good commands");
    assert_eq!(client.replied(), ":3\r\n+PONG\r\n$3\r\na b\r\n");
}

#[test]
fn keys_and_values_may_name_http() {
    let (mut cluster, [mut client]) = clients_of_leader(|_| {});
    for line in [
        "SETNX http/requests 1",
        "SETNX HTTP/1.1 1",
        "SETNX a HTTP/2",
        "SETNX b http/1.1",
        "SETNX c \"GET / HTTP/1.1\"",
        "SETNX d 'HTTP/1.1'",
    ] {
        client.send(&mut cluster, format!("{line}\r\n").as_bytes()).expect(line);
        assert_eq!(client.replied(), ":1\r\n", "{line}");
    }
}

#[test]
fn no_part_of_an_http_request_is_run() {
    let (mut cluster, [mut reader]) = clients_of_leader(|_| {});
    let long = format!("SET /k?{} HTTP/1.1", "x".repeat(70_000));
    for head in ["POST / HTTP/1.1", "SET /k HTTP/1.1", "\r\nset /k HTTP/1.0", "Host: localhost", &long] {
        let mut browser = Client::new(&mut cluster, reader.node);
        assert!(browser.send(&mut cluster, format!("{head}\r\n\r\nSET k v\r\n").as_bytes()).is_err());
        assert!(browser.replied().starts_with("-ERR Protocol error"));
        assert_eq!(reader.ask(&mut cluster, "DBSIZE"), ":0\r\n");
    }
}
