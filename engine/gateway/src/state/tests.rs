//! Tests of the state that all handlers share, against a fake node.

use tokio::task::JoinSet;

use super::*;
use crate::fake::{Fake, OTHER, run, until};

#[test]
fn writes_under_way_keep_nobody_from_looking_at_the_node() {
    run(async {
        let fake = Fake::start().await;
        let state = fake.state(|settings| settings.requests_max = 8);
        let mut writes = JoinSet::new();
        for _ in 0..8 {
            let client = state.inner.client.clone();
            writes.spawn(async move {
                let put = Operation::Put { key: b"k".to_vec(), value: b"v".to_vec() };
                client.request(vec![put], Consistency::Linearizable).await
            });
        }
        until(|| fake.script().requests > 0).await;
        let refused = state.inner.client.status(1, 0).await;
        assert!(refused.is_err(), "the client takes no more: {refused:?}");
        for _ in 0..3 {
            assert!(state.view_now().await.is_some());
        }
    });
}

#[test]
fn what_the_cluster_does_not_take_at_once_is_not_sent() {
    run(async {
        let fake = Fake::start().await;
        let max = 70 << 10;
        let state = fake.state(|settings| settings.request_bytes_max = max);
        let put = |bytes| Operation::Put { key: b"k".to_vec(), value: vec![0; bytes] };
        let frame = |operations: &[Operation]| {
            let operations: Vec<_> = operations.iter().map(Operation::as_operation_ref).collect();
            let (client, sequence, acknowledged) = (u64::MAX, u64::MAX, u64::MAX);
            let consistency = Consistency::Stale;
            RequestRef { client, sequence, acknowledged, consistency, operations: &operations }
                .append_frame(&mut Vec::new(), u32::MAX)
        };
        for count in [1, 2, 300] {
            let operations = |bytes: usize| vec![put(bytes / count); count];
            let largest = (0..=max).rev().find(|bytes| frame(&operations(*bytes)) <= max).unwrap();
            assert_eq!(state.fits(&operations(largest)), Ok(()), "{count}");
            for bytes in [largest + count, max, 2 * max] {
                let refused = state.fits(&operations(bytes)).unwrap_err();
                assert_eq!(refused.code, Code::TooLarge, "{count} {bytes}: {refused}");
            }
        }
        assert_eq!(state.fits(&vec![put(8); 64]), Ok(()));
    });
}

#[test]
fn a_question_that_failed_answers_all_who_came_before_it() {
    run(async {
        let fake = Fake::start().await;
        fake.script().answers = false;
        let state = fake.state(|_| {});
        let mut callers = JoinSet::new();
        for _ in 0..20 {
            let state = state.clone();
            callers.spawn(async move { state.view().await });
        }
        while let Some(view) = callers.join_next().await {
            assert!(view.unwrap().is_none());
        }
        let asked = fake.script().statuses;
        assert!(asked <= 2, "{asked} requests for 20 callers");
        fake.script().answers = true;
        assert!(state.view().await.is_some(), "a failure is not remembered for those who come later");
    });
}

#[test]
fn nobody_waits_for_a_route_longer_than_the_request_may_take() {
    run(async {
        let fake = Fake::start().await;
        fake.script().answers = false;
        let state = fake.state(|_| {});
        let first = state.clone();
        tokio::spawn(async move { first.view_now().await });
        until(|| fake.script().statuses == 1).await;
        assert_eq!(state.place_of(b"k", Duration::from_millis(20)).await, WriteRoute::Here);
        assert_eq!(fake.script().statuses, 1, "it waited for the end of a question and for another one");
    });
}

#[test]
fn a_write_is_sent_to_another_node_only_by_what_is_known_now() {
    run(async {
        let fake = Fake::start().await;
        let state = fake.state(|_| {});
        fake.script().leader = OTHER;
        assert!(state.view_now().await.is_some());
        let route = state.place_of(b"k", Duration::from_secs(30)).await;
        assert!(matches!(route, WriteRoute::Elsewhere { leader: OTHER, .. }), "{route:?}");
        fake.script().leader = 1;
        while state.place_of(b"k", Duration::from_secs(30)).await != WriteRoute::Here {
            sleep(CONFIRMED).await;
        }
    });
}

#[test]
fn a_write_without_space_is_refused_with_the_nodes_message() {
    use axum::response::IntoResponse;
    use ringraft_net::wire::{DISK_FULL, OUT_OF_MEMORY};

    run(async {
        for (message, http, grpc) in [
            (format!("{DISK_FULL} (node 1)"), 503, tonic::Code::Unavailable),
            (format!("{OUT_OF_MEMORY}node 1 uses 9 of 9 MiB"), 507, tonic::Code::ResourceExhausted),
        ] {
            let fake = Fake::start().await;
            fake.script().refusal = Some(message.clone());
            let put = vec![Operation::Put { key: b"k".to_vec(), value: Vec::new() }];
            let state = fake.state(|_| {});
            let refused = state.request(put, Consistency::Linearizable, 0, None).unwrap().answer().await.unwrap_err();
            let failure = Failure::from(refused);
            assert_eq!((failure.code, &failure.message), (Code::Unavailable, &message));
            assert_eq!(failure.clone().into_response().status(), http);
            let status = crate::grpc::status::of(failure);
            assert_eq!((status.code(), status.message()), (grpc, &message[..]));
        }
    });
}
