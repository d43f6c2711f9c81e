//! The types of what the release adds to the exports. `make_signatures.py` wrote this file, and it never changes.

#![allow(warnings)]

fn any<T>() -> T {
    unreachable!("this code is only compiled")
}

fn ringraft_bench_65() {
    if let ringraft_bench::nodes::NodeNews::OfNode { at_ns: it, .. } = any::<&ringraft_bench::nodes::NodeNews>() { let _: *const u64 = it; }
    if let ringraft_bench::nodes::NodeNews::OfNode { length_ns: it, .. } = any::<&ringraft_bench::nodes::NodeNews>() { let _: *const u64 = it; }
    if let ringraft_bench::nodes::NodeNews::OfNode { node: it, .. } = any::<&ringraft_bench::nodes::NodeNews>() { let _: *const u64 = it; }
    if let ringraft_bench::nodes::NodeNews::OfNode { kind: it, .. } = any::<&ringraft_bench::nodes::NodeNews>() { let _: *const ringraft_bench::nodes::EventKind = it; }
    if let ringraft_bench::nodes::NodeNews::OfNode { text: it, .. } = any::<&ringraft_bench::nodes::NodeNews>() { let _: *const std::string::String = it; }
}

fn ringraft_checker_1() {
    if let ringraft_checker::history::CallOutcome::Done { position: it, .. } = any::<&ringraft_checker::history::CallOutcome>() { let _: *const ringraft_net::wire::Position = it; }
    if let ringraft_checker::history::CallOutcome::Done { results: it, .. } = any::<&ringraft_checker::history::CallOutcome>() { let _: *const std::vec::Vec<ringraft_net::wire::OperationResult> = it; }
}

fn ringraft_checker_2() {
    if let ringraft_checker::history::ClientCall { client: it, .. } = any::<&ringraft_checker::history::ClientCall>() { let _: *const u32 = it; }
    if let ringraft_checker::history::ClientCall { invoked: it, .. } = any::<&ringraft_checker::history::ClientCall>() { let _: *const u64 = it; }
    if let ringraft_checker::history::ClientCall { operations: it, .. } = any::<&ringraft_checker::history::ClientCall>() { let _: *const std::vec::Vec<ringraft_net::wire::Operation> = it; }
    if let ringraft_checker::history::ClientCall { consistency: it, .. } = any::<&ringraft_checker::history::ClientCall>() { let _: *const ringraft_net::wire::Consistency = it; }
    if let ringraft_checker::history::ClientCall { ended: it, .. } = any::<&ringraft_checker::history::ClientCall>() { let _: *const std::option::Option<ringraft_checker::history::Ended> = it; }
}

fn ringraft_checker_3() {
    if let ringraft_checker::history::Ended { returned: it, .. } = any::<&ringraft_checker::history::Ended>() { let _: *const u64 = it; }
    if let ringraft_checker::history::Ended { outcome: it, .. } = any::<&ringraft_checker::history::Ended>() { let _: *const ringraft_checker::history::CallOutcome = it; }
}

fn ringraft_checker_6() {
    if let ringraft_checker::linearizability::CheckSummary { answered: it, .. } = any::<&ringraft_checker::linearizability::CheckSummary>() { let _: *const usize = it; }
    if let ringraft_checker::linearizability::CheckSummary { stale_reads: it, .. } = any::<&ringraft_checker::linearizability::CheckSummary>() { let _: *const usize = it; }
    if let ringraft_checker::linearizability::CheckSummary { unknown: it, .. } = any::<&ringraft_checker::linearizability::CheckSummary>() { let _: *const usize = it; }
    if let ringraft_checker::linearizability::CheckSummary { searched: it, .. } = any::<&ringraft_checker::linearizability::CheckSummary>() { let _: *const usize = it; }
    if let ringraft_checker::linearizability::CheckSummary { undecided: it, .. } = any::<&ringraft_checker::linearizability::CheckSummary>() { let _: *const usize = it; }
}

fn ringraft_checker_8() {
    let _: &u64 = &ringraft_checker::linearizability::STEPS_MAX;
}

fn ringraft_checker_9() {
    if let ringraft_checker::linearizability::Violation { rule: it, .. } = any::<&ringraft_checker::linearizability::Violation>() { let _: *const ringraft_checker::linearizability::Rule = it; }
    if let ringraft_checker::linearizability::Violation { reason: it, .. } = any::<&ringraft_checker::linearizability::Violation>() { let _: *const std::string::String = it; }
    if let ringraft_checker::linearizability::Violation { calls: it, .. } = any::<&ringraft_checker::linearizability::Violation>() { let _: *const std::vec::Vec<usize> = it; }
}

fn ringraft_checker_10() {
    || { let _: std::result::Result<ringraft_checker::linearizability::CheckSummary, ringraft_checker::linearizability::Violation> = ringraft_checker::linearizability::check(any::<&ringraft_checker::history::History>()); };
}

fn ringraft_checker_11() {
    || { let _: std::result::Result<ringraft_checker::linearizability::CheckSummary, ringraft_checker::linearizability::Violation> = ringraft_checker::linearizability::check_without_positions(any::<&ringraft_checker::history::History>()); };
}

fn ringraft_checker_13() {
    let _: &u64 = &ringraft_checker::linearizability::stream::ABSENT;
}

fn ringraft_checker_14() {
    if let ringraft_checker::linearizability::stream::Counterexample { calls: it, .. } = any::<&ringraft_checker::linearizability::stream::Counterexample>() { let _: *const std::vec::Vec<ringraft_checker::linearizability::stream::KeyCall> = it; }
    if let ringraft_checker::linearizability::stream::Counterexample { impossible_value: it, .. } = any::<&ringraft_checker::linearizability::stream::Counterexample>() { let _: *const std::option::Option<u64> = it; }
}

fn ringraft_checker_15() {
    if let ringraft_checker::linearizability::stream::KeyCall { key: it, .. } = any::<&ringraft_checker::linearizability::stream::KeyCall>() { let _: *const u64 = it; }
    if let ringraft_checker::linearizability::stream::KeyCall { invoked: it, .. } = any::<&ringraft_checker::linearizability::stream::KeyCall>() { let _: *const u64 = it; }
    if let ringraft_checker::linearizability::stream::KeyCall { returned: it, .. } = any::<&ringraft_checker::linearizability::stream::KeyCall>() { let _: *const u64 = it; }
    if let ringraft_checker::linearizability::stream::KeyCall { value: it, .. } = any::<&ringraft_checker::linearizability::stream::KeyCall>() { let _: *const u64 = it; }
    if let ringraft_checker::linearizability::stream::KeyCall { effect: it, .. } = any::<&ringraft_checker::linearizability::stream::KeyCall>() { let _: *const ringraft_checker::linearizability::stream::KeyEffect = it; }
}

fn ringraft_checker_16() {
    if let ringraft_checker::linearizability::stream::KeyEffect::Swap { 0: it, .. } = any::<&ringraft_checker::linearizability::stream::KeyEffect>() { let _: *const u64 = it; }
}

fn ringraft_checker_17() {
    let _: &u64 = &ringraft_checker::linearizability::stream::NEVER;
}

fn ringraft_checker_18() {
    || { let _: ringraft_checker::linearizability::stream::StreamChecker = <ringraft_checker::linearizability::stream::StreamChecker>::new(any::<fn(u64) -> u64>()); };
    || { let _: () = <ringraft_checker::linearizability::stream::StreamChecker>::add(any::<&mut ringraft_checker::linearizability::stream::StreamChecker>(), any::<&[ringraft_checker::linearizability::stream::KeyCall]>()); };
    || { let _: u64 = <ringraft_checker::linearizability::stream::StreamChecker>::checked(any::<&ringraft_checker::linearizability::stream::StreamChecker>()); };
    || { let _: u64 = <ringraft_checker::linearizability::stream::StreamChecker>::undecided(any::<&ringraft_checker::linearizability::stream::StreamChecker>()); };
    || { let _: std::result::Result<(), ringraft_checker::linearizability::stream::Counterexample> = <ringraft_checker::linearizability::stream::StreamChecker>::check_before(any::<&mut ringraft_checker::linearizability::stream::StreamChecker>(), any::<u64>()); };
}

fn ringraft_engine_18() {
    || { let _: std::vec::Vec<(&str, std::string::String)> = <ringraft_engine::config::Resolved>::values(any::<&ringraft_engine::config::Resolved>()); };
    || { let _: std::result::Result<ringraft_engine::config::ValidNodeConfig, ringraft_engine::config::NodeConfigError> = <ringraft_engine::config::Resolved>::validate(any::<&ringraft_engine::config::Resolved>()); };
}

fn ringraft_engine_185() {
    || { let _: std::result::Result<ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>, ringraft_engine::shard::startup::RestoreError> = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::restore(any::<ringraft_engine::shard::ShardSettings>(), any::<ringraft_wal::ValidConfig>(), any::<ringraft_wal::Recovered>(), any::<std::collections::BTreeMap<u32, ringraft_engine::snapshot::Loaded>>(), any::<ringraft_wal::mem::MemDisk>()); };
    || { let _: std::result::Result<ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>, ringraft_engine::shard::startup::RestoreError> = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::from_log(any::<ringraft_engine::shard::ShardSettings>(), any::<ringraft_wal::ValidConfig>(), any::<ringraft_wal::Recovered>(), any::<std::collections::BTreeMap<u32, ringraft_engine::snapshot::Loaded>>(), any::<ringraft_wal::mem::MemDisk>()); };
    || { let _: std::option::Option<u64> = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::next_poll_us(any::<&ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>()); };
}

fn ringraft_engine_196() {
    || { let _: &mut ringraft_engine::shard::board::Resources = <ringraft_engine::shard::board::NodeBoard>::supply_mut(any::<&mut ringraft_engine::shard::board::NodeBoard>()); };
    || { let _: &mut ringraft_engine::shard::board::Resources = <ringraft_engine::shard::board::NodeBoard>::resources_mut(any::<&mut ringraft_engine::shard::board::NodeBoard>()); };
}

fn ringraft_engine_199() {
    if let ringraft_engine::shard::board::Resources { memory_budget_bytes: it, .. } = any::<&ringraft_engine::shard::board::Resources>() { let _: *const u64 = it; }
    if let ringraft_engine::shard::board::Resources { memory_limit_bytes: it, .. } = any::<&ringraft_engine::shard::board::Resources>() { let _: *const u64 = it; }
    if let ringraft_engine::shard::board::Resources { resident_bytes: it, .. } = any::<&ringraft_engine::shard::board::Resources>() { let _: *const u64 = it; }
    if let ringraft_engine::shard::board::Resources { kernel_bytes: it, .. } = any::<&ringraft_engine::shard::board::Resources>() { let _: *const u64 = it; }
    if let ringraft_engine::shard::board::Resources { volume_bytes: it, .. } = any::<&ringraft_engine::shard::board::Resources>() { let _: *const std::vec::Vec<u64> = it; }
    if let ringraft_engine::shard::board::Resources { is_under_quota: it, .. } = any::<&ringraft_engine::shard::board::Resources>() { let _: *const bool = it; }
}

fn ringraft_engine_223() {
    if let ringraft_engine::shard::startup::RestoreError::Settings { 0: it, .. } = any::<&ringraft_engine::shard::startup::RestoreError>() { let _: *const ringraft_raft::ConfigError = it; }
    if let ringraft_engine::shard::startup::RestoreError::Configuration { group: it, .. } = any::<&ringraft_engine::shard::startup::RestoreError>() { let _: *const u32 = it; }
    if let ringraft_engine::shard::startup::RestoreError::Configuration { index: it, .. } = any::<&ringraft_engine::shard::startup::RestoreError>() { let _: *const ringraft_raft::Index = it; }
    if let ringraft_engine::shard::startup::RestoreError::Configuration { error: it, .. } = any::<&ringraft_engine::shard::startup::RestoreError>() { let _: *const ringraft_engine::shard::ConfigurationError = it; }
}

fn ringraft_engine_295() {
    || { let _: std::option::Option<u16> = <ringraft_engine::topology::Topology>::next_shards(any::<&ringraft_engine::topology::Topology>()); };
    || { let _: u16 = <ringraft_engine::topology::Topology>::wanted_shards(any::<&ringraft_engine::topology::Topology>()); };
    || { let _: std::option::Option<&str> = <ringraft_engine::topology::Topology>::zone(any::<&ringraft_engine::topology::Topology>(), any::<ringraft_raft::NodeId>()); };
}

fn ringraft_gateway_2() {
    if let ringraft_gateway::ClusterView { replicas: it, .. } = any::<&ringraft_gateway::ClusterView>() { let _: *const std::collections::BTreeMap<u32, ringraft_net::ReplicaView> = it; }
    if let ringraft_gateway::ClusterView { elsewhere: it, .. } = any::<&ringraft_gateway::ClusterView>() { let _: *const std::collections::BTreeMap<u32, ringraft_net::ElsewhereView> = it; }
    if let ringraft_gateway::ClusterView { nodes: it, .. } = any::<&ringraft_gateway::ClusterView>() { let _: *const std::collections::BTreeMap<u64, ringraft_net::NodeView> = it; }
    || { let _: std::option::Option<&ringraft_net::NodeView> = <ringraft_gateway::ClusterView>::node(any::<&ringraft_gateway::ClusterView>(), any::<u64>()); };
}

fn ringraft_gateway_13() {
    if let ringraft_gateway::StartError::Client { 0: it, .. } = any::<&ringraft_gateway::StartError>() { let _: *const ringraft_net::client_library::OptionsError = it; }
}

fn ringraft_net_0() {
    if let ringraft_net::ElsewhereView { group: it, .. } = any::<&ringraft_net::ElsewhereView>() { let _: *const u32 = it; }
    if let ringraft_net::ElsewhereView { leader: it, .. } = any::<&ringraft_net::ElsewhereView>() { let _: *const u64 = it; }
    if let ringraft_net::ElsewhereView { term: it, .. } = any::<&ringraft_net::ElsewhereView>() { let _: *const u64 = it; }
}

fn ringraft_net_1() {
    if let ringraft_net::FollowerView { node: it, .. } = any::<&ringraft_net::FollowerView>() { let _: *const u64 = it; }
    if let ringraft_net::FollowerView { match_index: it, .. } = any::<&ringraft_net::FollowerView>() { let _: *const u64 = it; }
    if let ringraft_net::FollowerView { next_index: it, .. } = any::<&ringraft_net::FollowerView>() { let _: *const u64 = it; }
}

fn ringraft_net_2() {
    if let ringraft_net::NodeView { node: it, .. } = any::<&ringraft_net::NodeView>() { let _: *const u64 = it; }
    if let ringraft_net::NodeView { alive: it, .. } = any::<&ringraft_net::NodeView>() { let _: *const bool = it; }
    if let ringraft_net::NodeView { release: it, .. } = any::<&ringraft_net::NodeView>() { let _: *const std::string::String = it; }
    if let ringraft_net::NodeView { requests_per_second: it, .. } = any::<&ringraft_net::NodeView>() { let _: *const u64 = it; }
    if let ringraft_net::NodeView { http_address: it, .. } = any::<&ringraft_net::NodeView>() { let _: *const std::string::String = it; }
    if let ringraft_net::NodeView { grpc_address: it, .. } = any::<&ringraft_net::NodeView>() { let _: *const std::string::String = it; }
}

fn ringraft_net_3() {
    if let ringraft_net::ReplicaView { group: it, .. } = any::<&ringraft_net::ReplicaView>() { let _: *const u32 = it; }
    if let ringraft_net::ReplicaView { role: it, .. } = any::<&ringraft_net::ReplicaView>() { let _: *const std::string::String = it; }
    if let ringraft_net::ReplicaView { term: it, .. } = any::<&ringraft_net::ReplicaView>() { let _: *const u64 = it; }
    if let ringraft_net::ReplicaView { leader: it, .. } = any::<&ringraft_net::ReplicaView>() { let _: *const std::option::Option<u64> = it; }
    if let ringraft_net::ReplicaView { leader_since_us: it, .. } = any::<&ringraft_net::ReplicaView>() { let _: *const std::option::Option<u64> = it; }
    if let ringraft_net::ReplicaView { serving: it, .. } = any::<&ringraft_net::ReplicaView>() { let _: *const bool = it; }
    if let ringraft_net::ReplicaView { commit_index: it, .. } = any::<&ringraft_net::ReplicaView>() { let _: *const u64 = it; }
    if let ringraft_net::ReplicaView { last_applied: it, .. } = any::<&ringraft_net::ReplicaView>() { let _: *const u64 = it; }
    if let ringraft_net::ReplicaView { last_index: it, .. } = any::<&ringraft_net::ReplicaView>() { let _: *const u64 = it; }
    if let ringraft_net::ReplicaView { keys: it, .. } = any::<&ringraft_net::ReplicaView>() { let _: *const u64 = it; }
    if let ringraft_net::ReplicaView { voters: it, .. } = any::<&ringraft_net::ReplicaView>() { let _: *const std::vec::Vec<u64> = it; }
    if let ringraft_net::ReplicaView { learners: it, .. } = any::<&ringraft_net::ReplicaView>() { let _: *const std::vec::Vec<u64> = it; }
    if let ringraft_net::ReplicaView { snapshot_index: it, .. } = any::<&ringraft_net::ReplicaView>() { let _: *const u64 = it; }
    if let ringraft_net::ReplicaView { followers: it, .. } = any::<&ringraft_net::ReplicaView>() { let _: *const std::vec::Vec<ringraft_net::FollowerView> = it; }
}

fn ringraft_net_9() {
    if let ringraft_net::client::Completion { result: it, .. } = any::<&ringraft_net::client::Completion>() { let _: *const std::result::Result<ringraft_net::client_library::Results, ringraft_net::client::ClientError> = it; }
}

fn ringraft_net_10() {
    || { let _: std::result::Result<ringraft_net::client::Core, ringraft_net::client_library::OptionsError> = <ringraft_net::client::Core>::new(any::<ringraft_net::client::Options>()); };
    || { let _: std::result::Result<(), ringraft_net::client::ClientError> = <ringraft_net::client::Core>::submit(any::<&mut ringraft_net::client::Core>(), any::<&ringraft_net::client_library::Submission>(), any::<u64>()); };
}

fn ringraft_net_13() {
    || { let _: std::result::Result<ringraft_net::client::tokio::Client, ringraft_net::client_library::OptionsError> = <ringraft_net::client::tokio::Client>::start(any::<ringraft_net::client::Options>()); };
    async { let _: std::result::Result<ringraft_net::client_library::tokio::Answer<bool>, ringraft_net::client::ClientError> = <ringraft_net::client::tokio::Client>::put(any::<&ringraft_net::client::tokio::Client>(), any::<std::vec::Vec<u8>>(), any::<std::vec::Vec<u8>>()).await; };
    async { let _: std::result::Result<ringraft_net::client_library::tokio::Answer<bool>, ringraft_net::client::ClientError> = <ringraft_net::client::tokio::Client>::delete(any::<&ringraft_net::client::tokio::Client>(), any::<std::vec::Vec<u8>>()).await; };
    async { let _: std::result::Result<ringraft_net::client_library::tokio::Answer<std::option::Option<std::vec::Vec<u8>>>, ringraft_net::client::ClientError> = <ringraft_net::client::tokio::Client>::get(any::<&ringraft_net::client::tokio::Client>(), any::<std::vec::Vec<u8>>()).await; };
    async { let _: std::result::Result<ringraft_net::client_library::tokio::Answer<std::option::Option<std::vec::Vec<u8>>>, ringraft_net::client::ClientError> = <ringraft_net::client::tokio::Client>::get_stale(any::<&ringraft_net::client::tokio::Client>(), any::<std::vec::Vec<u8>>()).await; };
    async { let _: std::result::Result<ringraft_net::client_library::tokio::Answer<std::option::Option<std::vec::Vec<u8>>>, ringraft_net::client::ClientError> = <ringraft_net::client::tokio::Client>::get_with(any::<&ringraft_net::client::tokio::Client>(), any::<std::vec::Vec<u8>>(), any::<ringraft_net::wire::Consistency>(), any::<u32>()).await; };
    async { let _: std::result::Result<ringraft_net::client_library::tokio::Answer<std::option::Option<ringraft_net::client_library::KeyValue>>, ringraft_net::client::ClientError> = <ringraft_net::client::tokio::Client>::get_versioned(any::<&ringraft_net::client::tokio::Client>(), any::<std::vec::Vec<u8>>(), any::<ringraft_net::wire::Consistency>(), any::<u32>()).await; };
    async { let _: std::result::Result<ringraft_net::client_library::tokio::Answer<std::result::Result<(), std::option::Option<std::vec::Vec<u8>>>>, ringraft_net::client::ClientError> = <ringraft_net::client::tokio::Client>::compare_and_set(any::<&ringraft_net::client::tokio::Client>(), any::<std::vec::Vec<u8>>(), any::<std::option::Option<std::vec::Vec<u8>>>(), any::<std::vec::Vec<u8>>()).await; };
    async { let _: std::result::Result<ringraft_net::client_library::tokio::Answer<ringraft_net::client_library::tokio::VersionCompared>, ringraft_net::client::ClientError> = <ringraft_net::client::tokio::Client>::compare_version_and_set(any::<&ringraft_net::client::tokio::Client>(), any::<std::vec::Vec<u8>>(), any::<u64>(), any::<std::vec::Vec<u8>>()).await; };
    async { let _: std::result::Result<ringraft_net::client_library::tokio::Answer<ringraft_net::client_library::tokio::VersionCompared>, ringraft_net::client::ClientError> = <ringraft_net::client::tokio::Client>::compare_version_and_delete(any::<&ringraft_net::client::tokio::Client>(), any::<std::vec::Vec<u8>>(), any::<u64>()).await; };
    async { let _: std::result::Result<ringraft_net::client_library::RangePage, ringraft_net::client::ClientError> = <ringraft_net::client::tokio::Client>::prefix(any::<&ringraft_net::client::tokio::Client>(), any::<std::vec::Vec<u8>>(), any::<u32>()).await; };
    async { let _: std::result::Result<ringraft_net::client_library::RangePage, ringraft_net::client::ClientError> = <ringraft_net::client::tokio::Client>::range(any::<&ringraft_net::client::tokio::Client>(), any::<&ringraft_net::client_library::RangeQuery>()).await; };
    async { let _: std::result::Result<ringraft_net::client_library::RangePage, ringraft_net::client::ClientError> = <ringraft_net::client::tokio::Client>::range_with(any::<&ringraft_net::client::tokio::Client>(), any::<&ringraft_net::client_library::RangeQuery>(), any::<ringraft_net::wire::Consistency>(), any::<u32>()).await; };
    async { let _: std::result::Result<ringraft_net::client::tokio::Watch, ringraft_net::client::ClientError> = <ringraft_net::client::tokio::Client>::watch(any::<&ringraft_net::client::tokio::Client>(), any::<std::vec::Vec<u8>>(), any::<ringraft_net::client_library::watch::WatchFrom>()).await; };
    async { let _: std::result::Result<ringraft_net::client_library::tokio::Answer<std::vec::Vec<ringraft_net::wire::OperationResult>>, ringraft_net::client::ClientError> = <ringraft_net::client::tokio::Client>::request(any::<&ringraft_net::client::tokio::Client>(), any::<std::vec::Vec<ringraft_net::wire::Operation>>(), any::<ringraft_net::wire::Consistency>()).await; };
    async { let _: std::result::Result<ringraft_net::client_library::tokio::Answer<std::vec::Vec<ringraft_net::wire::OperationResult>>, ringraft_net::client::ClientError> = <ringraft_net::client::tokio::Client>::request_within(any::<&ringraft_net::client::tokio::Client>(), any::<std::vec::Vec<ringraft_net::wire::Operation>>(), any::<ringraft_net::wire::Consistency>(), any::<std::option::Option<std::time::Duration>>()).await; };
    async { let _: std::result::Result<ringraft_net::client_library::tokio::Answer<std::vec::Vec<ringraft_net::wire::OperationResult>>, ringraft_net::client::ClientError> = <ringraft_net::client::tokio::Client>::request_with(any::<&ringraft_net::client::tokio::Client>(), any::<std::vec::Vec<ringraft_net::wire::Operation>>(), any::<ringraft_net::wire::Consistency>(), any::<u32>(), any::<std::option::Option<std::time::Duration>>()).await; };
}

fn ringraft_net_14() {
    if let ringraft_net::client::tokio::ClusterInfo { statistics: it, .. } = any::<&ringraft_net::client::tokio::ClusterInfo>() { let _: *const ringraft_net::client_library::CoreStatistics = it; }
}

fn ringraft_net_15() {
    if let ringraft_net::client::tokio::ConnectError::Options { 0: it, .. } = any::<&ringraft_net::client::tokio::ConnectError>() { let _: *const ringraft_net::client_library::OptionsError = it; }
}

fn ringraft_net_16() {
    async { let _: std::option::Option<std::result::Result<ringraft_net::client_library::watch::WatchMessage, ringraft_net::client::ClientError>> = <ringraft_net::client::tokio::Watch>::next(any::<&mut ringraft_net::client::tokio::Watch>()).await; };
}

fn ringraft_net_20() {
    if let ringraft_net::client_library::Action::Connect { connection: it, .. } = any::<&ringraft_net::client_library::Action>() { let _: *const ringraft_net::client_library::ConnectionId = it; }
    if let ringraft_net::client_library::Action::Connect { address: it, .. } = any::<&ringraft_net::client_library::Action>() { let _: *const ringraft_net::client_library::Address = it; }
    if let ringraft_net::client_library::Action::Close { connection: it, .. } = any::<&ringraft_net::client_library::Action>() { let _: *const ringraft_net::client_library::ConnectionId = it; }
}

fn ringraft_net_21() {
    if let ringraft_net::client_library::Address::Socket { 0: it, .. } = any::<&ringraft_net::client_library::Address>() { let _: *const std::net::SocketAddr = it; }
    if let ringraft_net::client_library::Address::Name { 0: it, .. } = any::<&ringraft_net::client_library::Address>() { let _: *const std::sync::Arc<str> = it; }
    || { let _: std::option::Option<ringraft_net::client_library::Address> = <ringraft_net::client_library::Address>::parse(any::<&str>()); };
    || { let _: std::io::Result<std::net::SocketAddr> = <ringraft_net::client_library::Address>::resolve(any::<&ringraft_net::client_library::Address>()); };
}

fn ringraft_net_24() {
    if let ringraft_net::client_library::ClusterInfo { statistics: it, .. } = any::<&ringraft_net::client_library::ClusterInfo>() { let _: *const ringraft_net::client_library::CoreStatistics = it; }
}

fn ringraft_net_25() {
    if let ringraft_net::client_library::Completion { result: it, .. } = any::<&ringraft_net::client_library::Completion>() { let _: *const std::result::Result<ringraft_net::client_library::Results, ringraft_net::client_library::ClientError> = it; }
}

fn ringraft_net_27() {
    || { let _: usize = <ringraft_net::client_library::ConnectionId>::place(any::<ringraft_net::client_library::ConnectionId>()); };
}

fn ringraft_net_28() {
    || { let _: () = <ringraft_net::client_library::Core>::connected(any::<&mut ringraft_net::client_library::Core>(), any::<ringraft_net::client_library::ConnectionId>(), any::<u64>()); };
    || { let _: () = <ringraft_net::client_library::Core>::disconnected(any::<&mut ringraft_net::client_library::Core>(), any::<ringraft_net::client_library::ConnectionId>(), any::<u64>()); };
    || { let _: () = <ringraft_net::client_library::Core>::broke(any::<&mut ringraft_net::client_library::Core>(), any::<ringraft_net::client_library::ConnectionId>(), any::<&std::io::Error>(), any::<u64>()); };
    || { let _: () = <ringraft_net::client_library::Core>::receive(any::<&mut ringraft_net::client_library::Core>(), any::<ringraft_net::client_library::ConnectionId>(), any::<&[u8]>(), any::<u64>()); };
    || { let _: std::result::Result<ringraft_net::client_library::Core, ringraft_net::client_library::OptionsError> = <ringraft_net::client_library::Core>::new(any::<ringraft_net::client_library::Options>()); };
    || { let _: ringraft_net::client_library::CoreStatistics = <ringraft_net::client_library::Core>::statistics(any::<&ringraft_net::client_library::Core>()); };
    || { let _: std::result::Result<(), ringraft_net::client_library::ClientError> = <ringraft_net::client_library::Core>::submit(any::<&mut ringraft_net::client_library::Core>(), any::<&ringraft_net::client_library::Submission>(), any::<u64>()); };
    || { let _: std::option::Option<ringraft_net::client_library::Action> = <ringraft_net::client_library::Core>::poll_action(any::<&mut ringraft_net::client_library::Core>()); };
    || { let _: std::option::Option<ringraft_net::client_library::ConnectionId> = <ringraft_net::client_library::Core>::next_writable(any::<&mut ringraft_net::client_library::Core>()); };
    || { let _: std::option::Option<&mut ringraft_net::buffer::SendBuffer> = <ringraft_net::client_library::Core>::outgoing(any::<&mut ringraft_net::client_library::Core>(), any::<ringraft_net::client_library::ConnectionId>()); };
}

fn ringraft_net_29() {
    if let ringraft_net::client_library::CoreStatistics { sends: it, .. } = any::<&ringraft_net::client_library::CoreStatistics>() { let _: *const u64 = it; }
    if let ringraft_net::client_library::CoreStatistics { retries: it, .. } = any::<&ringraft_net::client_library::CoreStatistics>() { let _: *const u64 = it; }
    if let ringraft_net::client_library::CoreStatistics { redirects: it, .. } = any::<&ringraft_net::client_library::CoreStatistics>() { let _: *const u64 = it; }
    if let ringraft_net::client_library::CoreStatistics { connects: it, .. } = any::<&ringraft_net::client_library::CoreStatistics>() { let _: *const u64 = it; }
    if let ringraft_net::client_library::CoreStatistics { breaks: it, .. } = any::<&ringraft_net::client_library::CoreStatistics>() { let _: *const u64 = it; }
    if let ringraft_net::client_library::CoreStatistics { sessions: it, .. } = any::<&ringraft_net::client_library::CoreStatistics>() { let _: *const u64 = it; }
    if let ringraft_net::client_library::CoreStatistics { topologies: it, .. } = any::<&ringraft_net::client_library::CoreStatistics>() { let _: *const u64 = it; }
}

fn ringraft_net_31() {
    let _: &usize = &ringraft_net::client_library::IN_FLIGHT_MAX;
}

fn ringraft_net_32() {
    if let ringraft_net::client_library::KeyValue { key: it, .. } = any::<&ringraft_net::client_library::KeyValue>() { let _: *const std::vec::Vec<u8> = it; }
    if let ringraft_net::client_library::KeyValue { value: it, .. } = any::<&ringraft_net::client_library::KeyValue>() { let _: *const std::vec::Vec<u8> = it; }
    if let ringraft_net::client_library::KeyValue { version: it, .. } = any::<&ringraft_net::client_library::KeyValue>() { let _: *const u64 = it; }
}

fn ringraft_net_35() {
    if let ringraft_net::client_library::OptionsError::OutOfBounds { name: it, .. } = any::<&ringraft_net::client_library::OptionsError>() { let _: *const &str = it; }
    if let ringraft_net::client_library::OptionsError::OutOfBounds { allowed: it, .. } = any::<&ringraft_net::client_library::OptionsError>() { let _: *const &str = it; }
    if let ringraft_net::client_library::OptionsError::OutOfBounds { value: it, .. } = any::<&ringraft_net::client_library::OptionsError>() { let _: *const std::string::String = it; }
}

fn ringraft_net_36() {
    let _: &usize = &ringraft_net::client_library::PAGE_BYTES_MAX;
}

fn ringraft_net_37() {
    let _: &usize = &ringraft_net::client_library::PAGE_KEYS;
}

fn ringraft_net_38() {
    if let ringraft_net::client_library::RangePage { items: it, .. } = any::<&ringraft_net::client_library::RangePage>() { let _: *const std::vec::Vec<ringraft_net::client_library::KeyValue> = it; }
    if let ringraft_net::client_library::RangePage { next: it, .. } = any::<&ringraft_net::client_library::RangePage>() { let _: *const std::option::Option<std::vec::Vec<u8>> = it; }
}

fn ringraft_net_39() {
    if let ringraft_net::client_library::RangeQuery { start: it, .. } = any::<&ringraft_net::client_library::RangeQuery>() { let _: *const std::vec::Vec<u8> = it; }
    if let ringraft_net::client_library::RangeQuery { end: it, .. } = any::<&ringraft_net::client_library::RangeQuery>() { let _: *const std::vec::Vec<u8> = it; }
    if let ringraft_net::client_library::RangeQuery { limit: it, .. } = any::<&ringraft_net::client_library::RangeQuery>() { let _: *const u32 = it; }
    if let ringraft_net::client_library::RangeQuery { keys_only: it, .. } = any::<&ringraft_net::client_library::RangeQuery>() { let _: *const bool = it; }
    || { let _: ringraft_net::client_library::RangeQuery = <ringraft_net::client_library::RangeQuery>::prefix(any::<std::vec::Vec<u8>>()); };
    || { let _: ringraft_net::client_library::RangeQuery = <ringraft_net::client_library::RangeQuery>::limit(any::<ringraft_net::client_library::RangeQuery>(), any::<u32>()); };
    || { let _: ringraft_net::client_library::RangeQuery = <ringraft_net::client_library::RangeQuery>::after(any::<ringraft_net::client_library::RangeQuery>(), any::<std::vec::Vec<u8>>()); };
}

fn ringraft_net_40() {
    if let ringraft_net::client_library::Results::One { 0: it, .. } = any::<&ringraft_net::client_library::Results>() { let _: *const ringraft_net::wire::OperationResultRef = it; }
    if let ringraft_net::client_library::Results::Many { 0: it, .. } = any::<&ringraft_net::client_library::Results>() { let _: *const std::vec::Vec<ringraft_net::wire::OperationResult> = it; }
    if let ringraft_net::client_library::Results::Status { 0: it, .. } = any::<&ringraft_net::client_library::Results>() { let _: *const std::string::String = it; }
    || { let _: std::vec::Vec<ringraft_net::wire::OperationResult> = <ringraft_net::client_library::Results>::into_owned(any::<ringraft_net::client_library::Results>()); };
}

fn ringraft_net_41() {
    if let ringraft_net::client_library::Submission { tag: it, .. } = any::<&ringraft_net::client_library::Submission>() { let _: *const u64 = it; }
    if let ringraft_net::client_library::Submission { operations: it, .. } = any::<&ringraft_net::client_library::Submission>() { let _: *const &[ringraft_net::wire::OperationRef] = it; }
    if let ringraft_net::client_library::Submission { consistency: it, .. } = any::<&ringraft_net::client_library::Submission>() { let _: *const ringraft_net::wire::Consistency = it; }
    if let ringraft_net::client_library::Submission { max_staleness_ms: it, .. } = any::<&ringraft_net::client_library::Submission>() { let _: *const u32 = it; }
    if let ringraft_net::client_library::Submission { deadline_us: it, .. } = any::<&ringraft_net::client_library::Submission>() { let _: *const std::option::Option<u64> = it; }
    || { let _: ringraft_net::client_library::Submission = <ringraft_net::client_library::Submission>::new(any::<u64>(), any::<&[ringraft_net::wire::OperationRef]>()); };
}

fn ringraft_net_42() {
    if let ringraft_net::client_library::Ttl::After { 0: it, .. } = any::<&ringraft_net::client_library::Ttl>() { let _: *const std::time::Duration = it; }
}

fn ringraft_net_46() {
    || { let _: std::result::Result<ringraft_net::client_library::blocking::BlockingWatch, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::blocking::BlockingClient>::watch(any::<&ringraft_net::client_library::blocking::BlockingClient>(), any::<std::vec::Vec<u8>>(), any::<ringraft_net::client_library::watch::WatchFrom>()); };
    || { let _: std::result::Result<ringraft_net::client_library::blocking::BlockingWatch, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::blocking::BlockingClient>::watch_within(any::<&ringraft_net::client_library::blocking::BlockingClient>(), any::<std::vec::Vec<u8>>(), any::<ringraft_net::client_library::watch::WatchFrom>(), any::<std::time::Duration>()); };
    || { let _: std::result::Result<ringraft_net::client_library::blocking::BlockingListWatch, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::blocking::BlockingClient>::list_and_watch(any::<&ringraft_net::client_library::blocking::BlockingClient>(), any::<std::vec::Vec<u8>>(), any::<std::time::Duration>()); };
    || { let _: std::result::Result<std::option::Option<ringraft_net::client_library::blocking::BlockingLock>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::blocking::BlockingClient>::lock(any::<&ringraft_net::client_library::blocking::BlockingClient>(), any::<std::vec::Vec<u8>>(), any::<std::vec::Vec<u8>>(), any::<std::time::Duration>(), any::<std::time::Duration>()); };
    || { let _: std::result::Result<ringraft_net::client_library::tokio::Answer<bool>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::blocking::BlockingClient>::put(any::<&ringraft_net::client_library::blocking::BlockingClient>(), any::<std::vec::Vec<u8>>(), any::<std::vec::Vec<u8>>()); };
    || { let _: std::result::Result<ringraft_net::client_library::tokio::Answer<bool>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::blocking::BlockingClient>::delete(any::<&ringraft_net::client_library::blocking::BlockingClient>(), any::<std::vec::Vec<u8>>()); };
    || { let _: std::result::Result<ringraft_net::client_library::tokio::Answer<std::option::Option<std::vec::Vec<u8>>>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::blocking::BlockingClient>::get(any::<&ringraft_net::client_library::blocking::BlockingClient>(), any::<std::vec::Vec<u8>>()); };
    || { let _: std::result::Result<ringraft_net::client_library::tokio::Answer<std::option::Option<std::vec::Vec<u8>>>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::blocking::BlockingClient>::get_stale(any::<&ringraft_net::client_library::blocking::BlockingClient>(), any::<std::vec::Vec<u8>>()); };
    || { let _: std::result::Result<ringraft_net::client_library::tokio::Answer<std::option::Option<std::vec::Vec<u8>>>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::blocking::BlockingClient>::get_with(any::<&ringraft_net::client_library::blocking::BlockingClient>(), any::<std::vec::Vec<u8>>(), any::<ringraft_net::wire::Consistency>(), any::<u32>()); };
    || { let _: std::result::Result<ringraft_net::client_library::tokio::Answer<std::option::Option<ringraft_net::client_library::KeyValue>>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::blocking::BlockingClient>::get_versioned(any::<&ringraft_net::client_library::blocking::BlockingClient>(), any::<std::vec::Vec<u8>>(), any::<ringraft_net::wire::Consistency>(), any::<u32>()); };
    || { let _: std::result::Result<ringraft_net::client_library::tokio::Answer<std::result::Result<(), std::option::Option<std::vec::Vec<u8>>>>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::blocking::BlockingClient>::compare_and_set(any::<&ringraft_net::client_library::blocking::BlockingClient>(), any::<std::vec::Vec<u8>>(), any::<std::option::Option<std::vec::Vec<u8>>>(), any::<std::vec::Vec<u8>>()); };
    || { let _: std::result::Result<ringraft_net::client_library::tokio::Answer<ringraft_net::client_library::tokio::VersionCompared>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::blocking::BlockingClient>::compare_version_and_set(any::<&ringraft_net::client_library::blocking::BlockingClient>(), any::<std::vec::Vec<u8>>(), any::<u64>(), any::<std::vec::Vec<u8>>()); };
    || { let _: std::result::Result<ringraft_net::client_library::tokio::Answer<ringraft_net::client_library::tokio::VersionCompared>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::blocking::BlockingClient>::compare_version_and_delete(any::<&ringraft_net::client_library::blocking::BlockingClient>(), any::<std::vec::Vec<u8>>(), any::<u64>()); };
    || { let _: std::result::Result<ringraft_net::client_library::RangePage, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::blocking::BlockingClient>::prefix(any::<&ringraft_net::client_library::blocking::BlockingClient>(), any::<std::vec::Vec<u8>>(), any::<u32>()); };
    || { let _: std::result::Result<ringraft_net::client_library::RangePage, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::blocking::BlockingClient>::range(any::<&ringraft_net::client_library::blocking::BlockingClient>(), any::<&ringraft_net::client_library::RangeQuery>()); };
    || { let _: std::result::Result<ringraft_net::client_library::RangePage, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::blocking::BlockingClient>::range_with(any::<&ringraft_net::client_library::blocking::BlockingClient>(), any::<&ringraft_net::client_library::RangeQuery>(), any::<ringraft_net::wire::Consistency>(), any::<u32>()); };
    || { let _: std::result::Result<ringraft_net::client_library::tokio::Answer<i64>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::blocking::BlockingClient>::increment(any::<&ringraft_net::client_library::blocking::BlockingClient>(), any::<&[u8]>(), any::<i64>()); };
    || { let _: std::result::Result<ringraft_net::client_library::tokio::Answer<bool>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::blocking::BlockingClient>::put_if_absent_for(any::<&ringraft_net::client_library::blocking::BlockingClient>(), any::<&[u8]>(), any::<&[u8]>(), any::<std::time::Duration>()); };
    || { let _: std::result::Result<ringraft_net::client_library::tokio::Answer<()>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::blocking::BlockingClient>::put_with_ttl(any::<&ringraft_net::client_library::blocking::BlockingClient>(), any::<std::vec::Vec<u8>>(), any::<std::vec::Vec<u8>>(), any::<ringraft_net::client_library::Ttl>()); };
    || { let _: std::result::Result<ringraft_net::client_library::tokio::Answer<std::result::Result<(), std::option::Option<std::vec::Vec<u8>>>>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::blocking::BlockingClient>::compare_and_set_with_ttl(any::<&ringraft_net::client_library::blocking::BlockingClient>(), any::<std::vec::Vec<u8>>(), any::<std::option::Option<std::vec::Vec<u8>>>(), any::<std::vec::Vec<u8>>(), any::<ringraft_net::client_library::Ttl>()); };
    || { let _: std::result::Result<ringraft_net::client_library::tokio::Answer<ringraft_net::client_library::tokio::VersionCompared>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::blocking::BlockingClient>::compare_version_and_set_with_ttl(any::<&ringraft_net::client_library::blocking::BlockingClient>(), any::<std::vec::Vec<u8>>(), any::<u64>(), any::<std::vec::Vec<u8>>(), any::<ringraft_net::client_library::Ttl>()); };
    || { let _: std::result::Result<ringraft_net::client_library::tokio::Answer<ringraft_net::client_library::Value>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::blocking::BlockingClient>::command(any::<&ringraft_net::client_library::blocking::BlockingClient>(), any::<&[&[u8]]>()); };
    || { let _: std::result::Result<ringraft_net::client_library::tokio::Answer<std::option::Option<std::vec::Vec<ringraft_net::client_library::Value>>>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::blocking::BlockingClient>::commands(any::<&ringraft_net::client_library::blocking::BlockingClient>(), any::<&[(&[u8], u64)]>(), any::<&[&[&[u8]]]>()); };
    || { let _: std::result::Result<ringraft_net::client_library::tokio::Answer<std::vec::Vec<ringraft_net::wire::OperationResult>>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::blocking::BlockingClient>::request(any::<&ringraft_net::client_library::blocking::BlockingClient>(), any::<std::vec::Vec<ringraft_net::wire::Operation>>(), any::<ringraft_net::wire::Consistency>()); };
    || { let _: std::result::Result<ringraft_net::client_library::tokio::Answer<std::vec::Vec<ringraft_net::wire::OperationResult>>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::blocking::BlockingClient>::request_within(any::<&ringraft_net::client_library::blocking::BlockingClient>(), any::<std::vec::Vec<ringraft_net::wire::Operation>>(), any::<ringraft_net::wire::Consistency>(), any::<std::option::Option<std::time::Duration>>()); };
    || { let _: std::result::Result<ringraft_net::client_library::tokio::Answer<std::vec::Vec<ringraft_net::wire::OperationResult>>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::blocking::BlockingClient>::request_with(any::<&ringraft_net::client_library::blocking::BlockingClient>(), any::<std::vec::Vec<ringraft_net::wire::Operation>>(), any::<ringraft_net::wire::Consistency>(), any::<u32>(), any::<std::option::Option<std::time::Duration>>()); };
}

fn ringraft_net_48() {
    || { let _: u64 = <ringraft_net::client_library::blocking::BlockingLock>::token(any::<&ringraft_net::client_library::blocking::BlockingLock>()); };
    || { let _: (&[u8], u64) = <ringraft_net::client_library::blocking::BlockingLock>::check(any::<&ringraft_net::client_library::blocking::BlockingLock>()); };
    || { let _: bool = <ringraft_net::client_library::blocking::BlockingLock>::is_held(any::<&ringraft_net::client_library::blocking::BlockingLock>()); };
    || { let _: bool = <ringraft_net::client_library::blocking::BlockingLock>::is_lost_within(any::<&ringraft_net::client_library::blocking::BlockingLock>(), any::<std::time::Duration>()); };
    || { let _: std::result::Result<bool, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::blocking::BlockingLock>::release(any::<ringraft_net::client_library::blocking::BlockingLock>()); };
}

fn ringraft_net_50() {
    || { let _: std::result::Result<std::option::Option<ringraft_net::client_library::watch::WatchMessage>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::blocking::BlockingWatch>::next_within(any::<&mut ringraft_net::client_library::blocking::BlockingWatch>(), any::<std::time::Duration>()); };
}

fn ringraft_net_60() {
    if let ringraft_net::client_library::core::WatchAction::Connect { 1: it, .. } = any::<&ringraft_net::client_library::core::WatchAction>() { let _: *const ringraft_net::client_library::Address = it; }
    if let ringraft_net::client_library::core::WatchAction::Deliver { 0: it, .. } = any::<&ringraft_net::client_library::core::WatchAction>() { let _: *const ringraft_net::client_library::watch::WatchMessage = it; }
}

fn ringraft_net_62() {
    || { let _: ringraft_net::client_library::core::Watcher = <ringraft_net::client_library::core::Watcher>::new(any::<ringraft_net::client_library::ClusterInfo>(), any::<std::vec::Vec<u8>>(), any::<&ringraft_net::client_library::watch::WatchFrom>(), any::<u64>()); };
}

fn ringraft_net_63() {
    || { let _: std::vec::Vec<u8> = ringraft_net::client_library::key_behind(any::<&[u8]>()); };
}

fn ringraft_net_65() {
    || { let _: std::vec::Vec<u8> = ringraft_net::client_library::prefix_end(any::<&[u8]>()); };
}

fn ringraft_net_67() {
    if let ringraft_net::client_library::tokio::Answer { value: it, .. } = any::<&ringraft_net::client_library::tokio::Answer<()>>() { let _: *const () = it; }
    if let ringraft_net::client_library::tokio::Answer { position: it, .. } = any::<&ringraft_net::client_library::tokio::Answer<()>>() { let _: *const ringraft_net::wire::Position = it; }
    if let ringraft_net::client_library::tokio::Answer { term: it, .. } = any::<&ringraft_net::client_library::tokio::Answer<()>>() { let _: *const u64 = it; }
}

fn ringraft_net_68() {
    async { let _: std::result::Result<ringraft_net::client_library::tokio::Answer<ringraft_net::client_library::Value>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::tokio::Client>::command(any::<&ringraft_net::client_library::tokio::Client>(), any::<&[&[u8]]>()).await; };
    async { let _: std::result::Result<ringraft_net::client_library::tokio::Answer<i64>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::tokio::Client>::increment(any::<&ringraft_net::client_library::tokio::Client>(), any::<&[u8]>(), any::<i64>()).await; };
    async { let _: std::result::Result<ringraft_net::client_library::tokio::Answer<bool>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::tokio::Client>::put_if_absent_for(any::<&ringraft_net::client_library::tokio::Client>(), any::<&[u8]>(), any::<&[u8]>(), any::<std::time::Duration>()).await; };
    async { let _: std::result::Result<ringraft_net::client_library::tokio::Answer<()>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::tokio::Client>::put_with_ttl(any::<&ringraft_net::client_library::tokio::Client>(), any::<std::vec::Vec<u8>>(), any::<std::vec::Vec<u8>>(), any::<ringraft_net::client_library::Ttl>()).await; };
    async { let _: std::result::Result<ringraft_net::client_library::tokio::Answer<std::result::Result<(), std::option::Option<std::vec::Vec<u8>>>>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::tokio::Client>::compare_and_set_with_ttl(any::<&ringraft_net::client_library::tokio::Client>(), any::<std::vec::Vec<u8>>(), any::<std::option::Option<std::vec::Vec<u8>>>(), any::<std::vec::Vec<u8>>(), any::<ringraft_net::client_library::Ttl>()).await; };
    async { let _: std::result::Result<ringraft_net::client_library::tokio::Answer<ringraft_net::client_library::tokio::VersionCompared>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::tokio::Client>::compare_version_and_set_with_ttl(any::<&ringraft_net::client_library::tokio::Client>(), any::<std::vec::Vec<u8>>(), any::<u64>(), any::<std::vec::Vec<u8>>(), any::<ringraft_net::client_library::Ttl>()).await; };
    async { let _: std::result::Result<ringraft_net::client_library::tokio::Answer<std::option::Option<std::vec::Vec<ringraft_net::client_library::Value>>>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::tokio::Client>::commands(any::<&ringraft_net::client_library::tokio::Client>(), any::<&[(&[u8], u64)]>(), any::<&[&[&[u8]]]>()).await; };
    async { let _: std::result::Result<ringraft_net::client_library::tokio::ListWatch, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::tokio::Client>::list_and_watch(any::<&ringraft_net::client_library::tokio::Client>(), any::<std::vec::Vec<u8>>(), any::<std::time::Duration>()).await; };
    async { let _: std::result::Result<std::option::Option<ringraft_net::client_library::tokio::Lock>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::tokio::Client>::lock(any::<&ringraft_net::client_library::tokio::Client>(), any::<std::vec::Vec<u8>>(), any::<std::vec::Vec<u8>>(), any::<std::time::Duration>(), any::<std::time::Duration>()).await; };
    async { let _: std::result::Result<ringraft_net::client_library::tokio::Answer<bool>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::tokio::Client>::put(any::<&ringraft_net::client_library::tokio::Client>(), any::<std::vec::Vec<u8>>(), any::<std::vec::Vec<u8>>()).await; };
    async { let _: std::result::Result<ringraft_net::client_library::tokio::Answer<std::option::Option<std::vec::Vec<u8>>>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::tokio::Client>::get(any::<&ringraft_net::client_library::tokio::Client>(), any::<std::vec::Vec<u8>>()).await; };
    async { let _: std::result::Result<ringraft_net::client_library::tokio::Answer<std::option::Option<std::vec::Vec<u8>>>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::tokio::Client>::get_stale(any::<&ringraft_net::client_library::tokio::Client>(), any::<std::vec::Vec<u8>>()).await; };
    async { let _: std::result::Result<ringraft_net::client_library::tokio::Answer<std::option::Option<std::vec::Vec<u8>>>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::tokio::Client>::get_with(any::<&ringraft_net::client_library::tokio::Client>(), any::<std::vec::Vec<u8>>(), any::<ringraft_net::wire::Consistency>(), any::<u32>()).await; };
    async { let _: std::result::Result<ringraft_net::client_library::tokio::Answer<bool>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::tokio::Client>::delete(any::<&ringraft_net::client_library::tokio::Client>(), any::<std::vec::Vec<u8>>()).await; };
    async { let _: std::result::Result<ringraft_net::client_library::tokio::Answer<std::result::Result<(), std::option::Option<std::vec::Vec<u8>>>>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::tokio::Client>::compare_and_set(any::<&ringraft_net::client_library::tokio::Client>(), any::<std::vec::Vec<u8>>(), any::<std::option::Option<std::vec::Vec<u8>>>(), any::<std::vec::Vec<u8>>()).await; };
    async { let _: std::result::Result<ringraft_net::client_library::RangePage, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::tokio::Client>::range(any::<&ringraft_net::client_library::tokio::Client>(), any::<&ringraft_net::client_library::RangeQuery>()).await; };
    async { let _: std::result::Result<ringraft_net::client_library::RangePage, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::tokio::Client>::prefix(any::<&ringraft_net::client_library::tokio::Client>(), any::<std::vec::Vec<u8>>(), any::<u32>()).await; };
    async { let _: std::result::Result<ringraft_net::client_library::RangePage, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::tokio::Client>::range_with(any::<&ringraft_net::client_library::tokio::Client>(), any::<&ringraft_net::client_library::RangeQuery>(), any::<ringraft_net::wire::Consistency>(), any::<u32>()).await; };
    async { let _: std::result::Result<ringraft_net::client_library::tokio::Answer<std::option::Option<ringraft_net::client_library::KeyValue>>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::tokio::Client>::get_versioned(any::<&ringraft_net::client_library::tokio::Client>(), any::<std::vec::Vec<u8>>(), any::<ringraft_net::wire::Consistency>(), any::<u32>()).await; };
    async { let _: std::result::Result<ringraft_net::client_library::tokio::Answer<ringraft_net::client_library::tokio::VersionCompared>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::tokio::Client>::compare_version_and_set(any::<&ringraft_net::client_library::tokio::Client>(), any::<std::vec::Vec<u8>>(), any::<u64>(), any::<std::vec::Vec<u8>>()).await; };
    async { let _: std::result::Result<ringraft_net::client_library::tokio::Answer<ringraft_net::client_library::tokio::VersionCompared>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::tokio::Client>::compare_version_and_delete(any::<&ringraft_net::client_library::tokio::Client>(), any::<std::vec::Vec<u8>>(), any::<u64>()).await; };
    async { let _: std::result::Result<ringraft_net::client_library::tokio::WatchStream, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::tokio::Client>::watch(any::<&ringraft_net::client_library::tokio::Client>(), any::<std::vec::Vec<u8>>(), any::<ringraft_net::client_library::watch::WatchFrom>()).await; };
    async { let _: std::result::Result<ringraft_net::client_library::tokio::WatchStream, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::tokio::Client>::watch_within(any::<&ringraft_net::client_library::tokio::Client>(), any::<std::vec::Vec<u8>>(), any::<ringraft_net::client_library::watch::WatchFrom>(), any::<std::time::Duration>()).await; };
    || { let _: std::result::Result<ringraft_net::client_library::tokio::Client, ringraft_net::client_library::OptionsError> = <ringraft_net::client_library::tokio::Client>::start(any::<ringraft_net::client_library::Options>()); };
    async { let _: std::result::Result<ringraft_net::client_library::tokio::Answer<std::vec::Vec<ringraft_net::wire::OperationResult>>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::tokio::Client>::request(any::<&ringraft_net::client_library::tokio::Client>(), any::<std::vec::Vec<ringraft_net::wire::Operation>>(), any::<ringraft_net::wire::Consistency>()).await; };
    async { let _: std::result::Result<ringraft_net::client_library::tokio::Answer<std::vec::Vec<ringraft_net::wire::OperationResult>>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::tokio::Client>::request_within(any::<&ringraft_net::client_library::tokio::Client>(), any::<std::vec::Vec<ringraft_net::wire::Operation>>(), any::<ringraft_net::wire::Consistency>(), any::<std::option::Option<std::time::Duration>>()).await; };
    async { let _: std::result::Result<ringraft_net::client_library::tokio::Answer<std::vec::Vec<ringraft_net::wire::OperationResult>>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::tokio::Client>::request_with(any::<&ringraft_net::client_library::tokio::Client>(), any::<std::vec::Vec<ringraft_net::wire::Operation>>(), any::<ringraft_net::wire::Consistency>(), any::<u32>(), any::<std::option::Option<std::time::Duration>>()).await; };
}

fn ringraft_net_69() {
    if let ringraft_net::client_library::tokio::ConnectError::Options { 0: it, .. } = any::<&ringraft_net::client_library::tokio::ConnectError>() { let _: *const ringraft_net::client_library::OptionsError = it; }
}

fn ringraft_net_71() {
    async { let _: std::option::Option<std::result::Result<ringraft_net::client_library::watch::ListWatchMessage, ringraft_net::client_library::ClientError>> = <ringraft_net::client_library::tokio::ListWatch>::next(any::<&mut ringraft_net::client_library::tokio::ListWatch>()).await; };
}

fn ringraft_net_72() {
    || { let _: u64 = <ringraft_net::client_library::tokio::Lock>::token(any::<&ringraft_net::client_library::tokio::Lock>()); };
    || { let _: (&[u8], u64) = <ringraft_net::client_library::tokio::Lock>::check(any::<&ringraft_net::client_library::tokio::Lock>()); };
    || { let _: bool = <ringraft_net::client_library::tokio::Lock>::is_held(any::<&ringraft_net::client_library::tokio::Lock>()); };
    async { let _: () = <ringraft_net::client_library::tokio::Lock>::lost(any::<&ringraft_net::client_library::tokio::Lock>()).await; };
    async { let _: std::result::Result<bool, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::tokio::Lock>::release(any::<ringraft_net::client_library::tokio::Lock>()).await; };
}

fn ringraft_net_74() {
    if let ringraft_net::client_library::tokio::VersionCompared { swapped: it, .. } = any::<&ringraft_net::client_library::tokio::VersionCompared>() { let _: *const bool = it; }
    if let ringraft_net::client_library::tokio::VersionCompared { version: it, .. } = any::<&ringraft_net::client_library::tokio::VersionCompared>() { let _: *const u64 = it; }
}

fn ringraft_net_75() {
    async { let _: std::option::Option<std::result::Result<ringraft_net::client_library::watch::WatchMessage, ringraft_net::client_library::ClientError>> = <ringraft_net::client_library::tokio::WatchStream>::next(any::<&mut ringraft_net::client_library::tokio::WatchStream>()).await; };
}

fn ringraft_net_76() {
    || { let _: std::result::Result<std::vec::Vec<u8>, ringraft_net::client_library::ClientError> = ringraft_net::client_library::tokio::token_key(any::<&[u8]>()); };
}

fn ringraft_net_78() {
    if let ringraft_net::client_library::watch::Change { group: it, .. } = any::<&ringraft_net::client_library::watch::Change>() { let _: *const u32 = it; }
    if let ringraft_net::client_library::watch::Change { index: it, .. } = any::<&ringraft_net::client_library::watch::Change>() { let _: *const u64 = it; }
    if let ringraft_net::client_library::watch::Change { key: it, .. } = any::<&ringraft_net::client_library::watch::Change>() { let _: *const std::vec::Vec<u8> = it; }
    if let ringraft_net::client_library::watch::Change { value: it, .. } = any::<&ringraft_net::client_library::watch::Change>() { let _: *const std::option::Option<std::vec::Vec<u8>> = it; }
    if let ringraft_net::client_library::watch::Change { version: it, .. } = any::<&ringraft_net::client_library::watch::Change>() { let _: *const u64 = it; }
}

fn ringraft_net_79() {
    if let ringraft_net::client_library::watch::ListWatchMessage::Change { 0: it, .. } = any::<&ringraft_net::client_library::watch::ListWatchMessage>() { let _: *const ringraft_net::client_library::watch::Change = it; }
}

fn ringraft_net_80() {
    if let ringraft_net::client_library::watch::WatchFrom::Index { 0: it, .. } = any::<&ringraft_net::client_library::watch::WatchFrom>() { let _: *const u64 = it; }
    if let ringraft_net::client_library::watch::WatchFrom::Positions { 0: it, .. } = any::<&ringraft_net::client_library::watch::WatchFrom>() { let _: *const std::collections::BTreeMap<u32, u64> = it; }
}

fn ringraft_net_81() {
    if let ringraft_net::client_library::watch::WatchMessage::Change { 0: it, .. } = any::<&ringraft_net::client_library::watch::WatchMessage>() { let _: *const ringraft_net::client_library::watch::Change = it; }
    if let ringraft_net::client_library::watch::WatchMessage::Compacted { group: it, .. } = any::<&ringraft_net::client_library::watch::WatchMessage>() { let _: *const u32 = it; }
    if let ringraft_net::client_library::watch::WatchMessage::Compacted { first_index: it, .. } = any::<&ringraft_net::client_library::watch::WatchMessage>() { let _: *const u64 = it; }
    if let ringraft_net::client_library::watch::WatchMessage::Started { group: it, .. } = any::<&ringraft_net::client_library::watch::WatchMessage>() { let _: *const u32 = it; }
    if let ringraft_net::client_library::watch::WatchMessage::Started { index: it, .. } = any::<&ringraft_net::client_library::watch::WatchMessage>() { let _: *const u64 = it; }
}

fn ringraft_tools_31() {
    || { let _: ringraft_tools::chaos::history::HistoryCounts = <ringraft_tools::chaos::history::HistoryCounts>::of(any::<&ringraft_checker::history::History>()); };
}

fn ringraft_tools_32() {
    || { let _: anyhow::Result<ringraft_tools::chaos::history::Checked> = ringraft_tools::chaos::history::check(any::<&ringraft_checker::history::History>()); };
}

fn ringraft_tools_34() {
    || { let _: u64 = ringraft_tools::chaos::history::longest_gap(any::<&ringraft_checker::history::History>(), any::<u64>(), any::<u64>()); };
}

fn ringraft_tools_35() {
    || { let _: anyhow::Result<()> = ringraft_tools::chaos::history::save(any::<&ringraft_checker::history::History>(), any::<&std::path::Path>()); };
}

fn ringraft_tools_43() {
    || { let _: anyhow::Result<ringraft_checker::history::History> = <ringraft_tools::chaos::load::BackgroundLoad>::stop(any::<ringraft_tools::chaos::load::BackgroundLoad>()); };
    || { let _: anyhow::Result<(ringraft_checker::history::History, anyhow::Result<()>)> = <ringraft_tools::chaos::load::BackgroundLoad>::finish(any::<ringraft_tools::chaos::load::BackgroundLoad>()); };
}

fn ringraft_tools_128() {
    || { let _: std::collections::BTreeSet<u64> = <ringraft_tools::status::ClusterStatus>::nodes_with(any::<&ringraft_tools::status::ClusterStatus>(), any::<&str>()); };
    || { let _: std::collections::BTreeSet<u64> = <ringraft_tools::status::ClusterStatus>::joining_nodes(any::<&ringraft_tools::status::ClusterStatus>()); };
    || { let _: std::collections::BTreeMap<u32, (u64, u64)> = <ringraft_tools::status::ClusterStatus>::groups_short_of_voters(any::<&ringraft_tools::status::ClusterStatus>()); };
}
