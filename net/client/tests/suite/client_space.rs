//! Writes that a node refuses for want of disk space or memory, and the causes that errors name.

use std::time::Duration;

use ringraft_client::{ClientError, Options};
use ringraft_net::wire::{DISK_FULL, OUT_OF_MEMORY, Outcome};

use crate::fake::Verdict;
use crate::world::{World, options, put_done};

fn messages() -> [String; 2] {
    [format!("{DISK_FULL} (node 1)"), format!("{OUT_OF_MEMORY}node 1 uses 9 of 9 MiB")]
}

fn refusal(message: &str) -> Verdict {
    Verdict::Answer(Outcome::Unavailable { message: message.to_owned() })
}

fn error_of(world: &World, tag: u64) -> ClientError {
    world.results()[&tag].clone().unwrap_err()
}

#[test]
fn a_write_without_space_ends_before_its_deadline_with_the_nodes_message() {
    for message in messages() {
        for is_session_refused in [false, true] {
            let mut world = World::new(1, 1, Options { disk_full_patience: Duration::from_secs(1), ..options() });
            world.cluster.no_sessions = is_session_refused.then(|| message.clone());
            world.cluster.script = (0..1_000).map(|_| refusal(&message)).collect();
            world.put(1, "a");
            world.put(2, "b");
            world.run(2_000_000, 2);
            for tag in [1, 2] {
                let error = error_of(&world, tag);
                assert!(error.is_out_of_room() && error.is_retryable() && !error.is_outcome_unknown(), "{error}");
                assert_eq!(error == ClientError::DiskFull, message.starts_with(DISK_FULL));
                assert_eq!(world.core.explain(error, world.now_us).message, message);
            }
            world.cluster.no_sessions = None;
            world.cluster.script.clear();
            world.put(3, "a");
            world.run(1_000_000, 3);
            assert_eq!(*world.results()[&3], put_done(false), "writes resume");
        }
    }
}

#[test]
fn reads_do_not_wait_for_a_write_without_space() {
    let mut world = World::new(1, 1, options());
    world.cluster.script = [refusal(&messages()[0])].into();
    world.put(1, "a");
    world.settle();
    world.get(2, "a");
    world.settle();
    assert_eq!(world.results().into_keys().collect::<Vec<_>>(), [2]);
    world.run(1_000_000, 2);
    assert_eq!(*world.results()[&1], put_done(false));
}

#[test]
fn a_write_that_may_have_been_applied_is_not_reported_as_refused() {
    let [_, message] = messages();
    let mut world = World::new(1, 1, options());
    world.cluster.script = [Verdict::ApplyAndBreak].into_iter().chain((0..1_000).map(|_| refusal(&message))).collect();
    world.put(1, "a");
    world.run(6_000_000, 1);
    assert_eq!(error_of(&world, 1), ClientError::DeadlineExceeded { outcome_unknown: true });
}

#[test]
fn a_deadline_names_the_last_reason_for_a_retry_unless_that_is_old() {
    let mut world = World::new(1, 1, options());
    world.cluster.no_sessions = Some(String::from("the node stops"));
    world.put(1, "a");
    world.run(6_000_000, 1);
    let explained = |later_us| world.core.explain(error_of(&world, 1), world.now_us + later_us).message;
    assert_eq!(explained(0), "no answer before the deadline; it was not applied; last: the node stops");
    assert_eq!(explained(60_000_000), "no answer before the deadline; it was not applied");
}
