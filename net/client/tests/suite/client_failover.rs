//! The client follows a new leader soon after its election, and leaves no leader that is merely slow.

use ringraft_client::Options;

use crate::world::{World, options, put_done};

const WRITES: u64 = 30;

fn put_all(world: &mut World) {
    (0..WRITES).for_each(|tag| world.put(tag, &format!("key-{tag}")));
}

/// Node 1 leads six groups, and the client has written to all of them.
fn warm(options: Options) -> World {
    let mut world = World::new(6, 1, options);
    world.cluster.leaders = vec![1; 6];
    put_all(&mut world);
    world.run(1_000_000, usize::MAX);
    world.ended.clear();
    world.cluster.applied.clear();
    world
}

#[track_caller]
fn assert_applied_once(world: &World) {
    assert_eq!(world.results().values().filter(|result| ***result == put_done(true)).count(), WRITES as usize);
    assert!(world.cluster.applied.values().all(|count| *count == 1));
    assert_eq!(world.core.in_flight(), 0);
}

#[test]
fn writes_reach_the_successors_of_a_dead_or_silent_leader_soon_after_their_election() {
    for (is_cut, is_silent) in [(true, false), (false, true), (true, true)] {
        for (seed, leaders) in (1..).zip([[2; 6], [3; 6], [2, 3, 3, 2, 2, 3]]) {
            let mut world = warm(Options { seed, connections: seed as usize, ..options() });
            if is_silent { &mut world.silent } else { &mut world.down }.insert(1);
            if is_cut {
                world.cut(1);
            }
            put_all(&mut world);
            world.run(600_000, 1);
            world.cluster.leaders = leaders.into();
            world.run(60_000, usize::MAX);
            assert_applied_once(&world);
        }
    }
}

#[test]
fn a_slow_leader_keeps_its_connection_and_gets_no_write_twice() {
    let mut world = warm(options());
    world.silent.insert(1);
    put_all(&mut world);
    world.run(1_200_000, 1);
    world.wake();
    world.settle();
    assert_applied_once(&world);
    assert_eq!((world.core.statistics().breaks, world.core.statistics().retries), (0, 0));
}

#[test]
fn writes_without_a_session_wait_for_the_reply_of_a_deposed_leader() {
    let mut world = warm(Options { sessions: false, ..options() });
    world.silent.insert(1);
    put_all(&mut world);
    world.cluster.leaders = vec![2; 6];
    world.run(1_000_000, 1);
    assert!(world.ended.is_empty());
    world.wake();
    world.run(100_000, usize::MAX);
    assert_applied_once(&world);
}
