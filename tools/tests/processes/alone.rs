//! Runs the tests that need the machine to themselves. Their code stands with the other tests of their topic.
//!
//! Tests start in the order of their names, so these run first, one after the other. Among the others, each would first
//! wait for all running tests to end, while the cores go idle.

macro_rules! tests {
    ($module:ident: $($name:ident),+) => {
        mod $module {
            $(
                #[test]
                fn $name() {
                    crate::$module::$name();
                }
            )+
        }
    };
}

tests!(failover: the_log_of_a_node_says_who_leads_and_who_is_missing);
tests!(load_report: an_early_pause_is_an_event_and_explains_the_tail);
tests!(measure: the_steps_of_a_put_add_up_to_its_latency);
tests!(node_news: a_pause_a_dead_leader_and_every_entry_are_reported);
tests!(secured: a_secured_cluster_serves_its_users_and_nobody_else);
tests!(space: long_bodies_that_do_not_fit_together_wait_their_turn_over_http_and_grpc);
tests!(transfer:
    leadership_goes_around_under_load_and_no_request_is_lost,
    a_leader_that_stops_in_order_leaves_a_leader_behind
);
tests!(users: halfway_through_a_change_of_shards_every_group_serves_the_present_users);
