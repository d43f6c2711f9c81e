//! The commands with which the client library queues for a lock never make two waiters wait for each other.

use ringraft_net::wire::{Operation, OperationResult, Outcome, Position, Request};
use ringraft_sim::kit::{Holder, Waiter, WaiterStep};

use crate::cluster::{Cluster, group_of};

const TTL_US: u64 = 10_000_000;
/// By this time a waiter renews its position in the queue.
const RENEWAL_US: u64 = TTL_US / 2;

fn waiter(id: u64) -> Waiter {
    Waiter::new("lock".into(), id.to_string().into(), TTL_US, u64::MAX, id).unwrap()
}

fn execute(cluster: &mut Cluster, operations: Vec<Operation>) -> (Position, Vec<OperationResult>) {
    let correlation = cluster.send(1, &Request { operations, ..Request::default() });
    cluster.tick(1);
    let reply = cluster.answers.replies.remove(&correlation).expect("a reply");
    let Outcome::Done(results) = reply.outcome else { panic!("{reply:?}") };
    (reply.position, results)
}

/// Runs a waiter until it waits or ends. Returns that step, and the requests before it.
fn drive(cluster: &mut Cluster, waiter: &mut Waiter, now_us: u64) -> (WaiterStep, Vec<Vec<Operation>>) {
    let mut sent = Vec::new();
    loop {
        let step = waiter.step(now_us);
        let WaiterStep::Request(operations) = step else { return (step, sent) };
        sent.push(operations.clone());
        waiter.on_reply(Ok(execute(cluster, operations)), now_us);
    }
}

fn awaited_key(cluster: &mut Cluster, waiter: &mut Waiter, now_us: u64) -> String {
    let (WaiterStep::Wait(_, Some(watch)), _) = drive(cluster, waiter, now_us) else { panic!("{waiter:?}") };
    String::from_utf8(watch.key).unwrap()
}

fn with_a_holder() -> (Cluster, Holder) {
    let mut cluster = Cluster::new(1);
    cluster.leader(group_of("lock"));
    let (WaiterStep::End(Ok(Some(holder))), _) = drive(&mut cluster, &mut waiter(0), 0) else { panic!("it is free") };
    (cluster, holder)
}

#[test]
fn requests_that_arrive_again_move_no_waiter_back() {
    let (mut cluster, _) = with_a_holder();
    let mut first = waiter(1);
    let (_, sent) = drive(&mut cluster, &mut first, 0);
    drive(&mut cluster, &mut waiter(2), 0);
    for late in sent {
        execute(&mut cluster, late);
    }
    assert_eq!(awaited_key(&mut cluster, &mut first, RENEWAL_US), "lock");
}

#[test]
fn a_renewal_finds_out_that_another_waiter_stands_before_it() {
    let (mut cluster, holder) = with_a_holder();
    let mut waiters = [1, 2, 3].map(waiter);
    let [_, key_of_first, _] = waiters.each_mut().map(|waiter| awaited_key(&mut cluster, waiter, 0));
    // The second waiter loses its position, and joins again behind the third.
    let list = [holder.check().0, b":waiters"].concat();
    execute(&mut cluster, vec![Operation::command(&[b"LREM", &list, b"0", b"0000000000000002"])]);
    drive(&mut cluster, &mut waiters[1], RENEWAL_US);
    assert_eq!(awaited_key(&mut cluster, &mut waiters[2], RENEWAL_US), key_of_first);
}
