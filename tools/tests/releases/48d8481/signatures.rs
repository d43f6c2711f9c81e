//! The types of all that the release exports. `make_signatures.py` wrote this file, and it never changes.

#![allow(warnings)]

fn any<T>() -> T {
    unreachable!("this code is only compiled")
}

fn ringraft_access_0() {
    let _: &&str = &ringraft_access::ADMIN;
}

fn ringraft_access_1() {
    || { let _: ringraft_access::Access = <ringraft_access::Access>::unknown(any::<[u8; 16]>()); };
    || { let _: ringraft_access::Access = <ringraft_access::Access>::read(any::<&[u8]>(), any::<[u8; 16]>()); };
    || { let _: ringraft_access::Access = <ringraft_access::Access>::of_old(any::<ringraft_access::Access>()); };
    || { let _: ringraft_access::Access = <ringraft_access::Access>::without(any::<ringraft_access::Access>(), any::<[u8; 16]>(), any::<&[u64]>()); };
    || { let _: std::option::Option<&[u8]> = <ringraft_access::Access>::text(any::<&ringraft_access::Access>()); };
    || { let _: u64 = <ringraft_access::Access>::epoch(any::<&ringraft_access::Access>()); };
    || { let _: bool = <ringraft_access::Access>::is_enforced(any::<&ringraft_access::Access>()); };
    || { let _: bool = <ringraft_access::Access>::may_know_tokens(any::<&ringraft_access::Access>()); };
    || { let _: std::result::Result<ringraft_access::Caller, ringraft_access::Refusal> = <ringraft_access::Access>::caller(any::<&ringraft_access::Access>(), any::<&[std::string::String]>()); };
}

fn ringraft_access_2() {
    if let ringraft_access::AccessRole { keys: it, .. } = any::<&ringraft_access::AccessRole>() { let _: *const std::collections::BTreeMap<std::string::String, std::collections::BTreeSet<ringraft_access::KeyRight>> = it; }
    if let ringraft_access::AccessRole { cluster: it, .. } = any::<&ringraft_access::AccessRole>() { let _: *const std::collections::BTreeSet<ringraft_access::ClusterRight> = it; }
}

fn ringraft_access_3() {
    if let ringraft_access::AuditEvent { from: it, .. } = any::<&ringraft_access::AuditEvent>() { let _: *const std::option::Option<std::net::IpAddr> = it; }
    if let ringraft_access::AuditEvent { user: it, .. } = any::<&ringraft_access::AuditEvent>() { let _: *const std::string::String = it; }
    if let ringraft_access::AuditEvent { action: it, .. } = any::<&ringraft_access::AuditEvent>() { let _: *const std::string::String = it; }
    if let ringraft_access::AuditEvent { refused: it, .. } = any::<&ringraft_access::AuditEvent>() { let _: *const std::option::Option<std::string::String> = it; }
    if let ringraft_access::AuditEvent { more: it, .. } = any::<&ringraft_access::AuditEvent>() { let _: *const u64 = it; }
    || { let _: std::string::String = <ringraft_access::AuditEvent>::line(any::<&ringraft_access::AuditEvent>(), any::<std::time::SystemTime>(), any::<u64>()); };
}

fn ringraft_access_4() {
    let _: &ringraft_access::Caller = &<ringraft_access::Caller>::UNBOUND;
    || { let _: ringraft_access::Caller = <ringraft_access::Caller>::nobody(); };
    || { let _: bool = <ringraft_access::Caller>::is_nobody(any::<&ringraft_access::Caller>()); };
    || { let _: std::result::Result<(), ringraft_access::Denied> = <ringraft_access::Caller>::check(any::<&ringraft_access::Caller>(), any::<Vec<ringraft_net::wire::OperationRef>>()); };
    || { let _: std::result::Result<(), ringraft_access::Denied> = <ringraft_access::Caller>::check_watch(any::<&ringraft_access::Caller>(), any::<&[u8]>()); };
    || { let _: std::result::Result<(), ringraft_access::Denied> = <ringraft_access::Caller>::check_cluster(any::<&ringraft_access::Caller>(), any::<ringraft_access::ClusterRight>()); };
    || { let _: std::option::Option<(&str, &ringraft_access::UserLimits)> = <ringraft_access::Caller>::limits(any::<&ringraft_access::Caller>()); };
    || { let _: std::option::Option<&str> = <ringraft_access::Caller>::name(any::<&ringraft_access::Caller>()); };
}

fn ringraft_access_5() {
    let _: &[ringraft_access::ClusterRight; 5] = &<ringraft_access::ClusterRight>::ALL;
    || { let _: &str = <ringraft_access::ClusterRight>::name(any::<ringraft_access::ClusterRight>()); };
}

fn ringraft_access_6() {
    || { let _: bool = <ringraft_access::Denied>::is_temporary(any::<&ringraft_access::Denied>()); };
}

fn ringraft_access_7() {
    if let ringraft_access::Document { format: it, .. } = any::<&ringraft_access::Document>() { let _: *const u32 = it; }
    if let ringraft_access::Document { epoch: it, .. } = any::<&ringraft_access::Document>() { let _: *const u64 = it; }
    if let ringraft_access::Document { enforced: it, .. } = any::<&ringraft_access::Document>() { let _: *const bool = it; }
    if let ringraft_access::Document { users: it, .. } = any::<&ringraft_access::Document>() { let _: *const std::collections::BTreeMap<std::string::String, ringraft_access::User> = it; }
    if let ringraft_access::Document { roles: it, .. } = any::<&ringraft_access::Document>() { let _: *const std::collections::BTreeMap<std::string::String, ringraft_access::AccessRole> = it; }
    || { let _: std::result::Result<ringraft_access::Document, ringraft_access::DocumentError> = <ringraft_access::Document>::decode(any::<&[u8]>()); };
    || { let _: std::string::String = <ringraft_access::Document>::encode(any::<&ringraft_access::Document>()); };
    || { let _: std::result::Result<(), ringraft_access::DocumentError> = <ringraft_access::Document>::check(any::<&ringraft_access::Document>()); };
}

fn ringraft_access_8() {
    if let ringraft_access::DocumentError::Text { 0: it, .. } = any::<&ringraft_access::DocumentError>() { let _: *const std::string::String = it; }
    if let ringraft_access::DocumentError::Format { 0: it, .. } = any::<&ringraft_access::DocumentError>() { let _: *const u32 = it; }
    if let ringraft_access::DocumentError::Content { 0: it, .. } = any::<&ringraft_access::DocumentError>() { let _: *const std::string::String = it; }
}

fn ringraft_access_9() {
    let _: &[ringraft_access::KeyRight; 3] = &<ringraft_access::KeyRight>::ALL;
    || { let _: &str = <ringraft_access::KeyRight>::name(any::<ringraft_access::KeyRight>()); };
}

fn ringraft_access_10() {
    if let ringraft_access::KnownToken { hash: it, .. } = any::<&ringraft_access::KnownToken>() { let _: *const std::string::String = it; }
    if let ringraft_access::KnownToken { ends: it, .. } = any::<&ringraft_access::KnownToken>() { let _: *const u64 = it; }
}

fn ringraft_access_11() {
    let _: &&str = &ringraft_access::NAME_RULE;
}

fn ringraft_access_12() {
    if let ringraft_access::Refusal::NotKnown { 0: it, .. } = any::<&ringraft_access::Refusal>() { let _: *const &str = it; }
}

fn ringraft_access_13() {
    || { let _: std::option::Option<u64> = <ringraft_access::Refusals>::note(any::<&mut ringraft_access::Refusals>(), any::<&str>(), any::<&str>(), any::<u64>()); };
}

fn ringraft_access_14() {
    || { let _: std::result::Result<(), u64> = <ringraft_access::Usages>::take(any::<&mut ringraft_access::Usages>(), any::<&ringraft_access::Caller>(), any::<usize>(), any::<usize>(), any::<u64>()); };
    || { let _: () = <ringraft_access::Usages>::add(any::<&mut ringraft_access::Usages>(), any::<&ringraft_access::Caller>(), any::<usize>(), any::<u64>()); };
    || { let _: bool = <ringraft_access::Usages>::has_to_wait(any::<&ringraft_access::Usages>(), any::<&ringraft_access::Caller>(), any::<u64>()); };
    || { let _: () = <ringraft_access::Usages>::forget(any::<&mut ringraft_access::Usages>(), any::<u64>()); };
}

fn ringraft_access_15() {
    if let ringraft_access::User { roles: it, .. } = any::<&ringraft_access::User>() { let _: *const std::collections::BTreeSet<std::string::String> = it; }
    if let ringraft_access::User { certificates: it, .. } = any::<&ringraft_access::User>() { let _: *const std::collections::BTreeSet<std::string::String> = it; }
    if let ringraft_access::User { tokens: it, .. } = any::<&ringraft_access::User>() { let _: *const std::collections::BTreeMap<std::string::String, ringraft_access::KnownToken> = it; }
    if let ringraft_access::User { limits: it, .. } = any::<&ringraft_access::User>() { let _: *const ringraft_access::UserLimits = it; }
}

fn ringraft_access_16() {
    if let ringraft_access::UserLimits { operations: it, .. } = any::<&ringraft_access::UserLimits>() { let _: *const std::option::Option<u32> = it; }
    if let ringraft_access::UserLimits { bytes: it, .. } = any::<&ringraft_access::UserLimits>() { let _: *const std::option::Option<u64> = it; }
    if let ringraft_access::UserLimits { connections: it, .. } = any::<&ringraft_access::UserLimits>() { let _: *const std::option::Option<u32> = it; }
    || { let _: bool = <ringraft_access::UserLimits>::are_none(any::<&ringraft_access::UserLimits>()); };
}

fn ringraft_access_17() {
    || { let _: std::option::Option<std::string::String> = ringraft_access::change(any::<&ringraft_net::wire::AdminRequest>()); };
}

fn ringraft_access_18() {
    || { let _: std::string::String = ringraft_access::changes(any::<&ringraft_access::Document>(), any::<&ringraft_access::Document>()); };
}

fn ringraft_access_19() {
    || { let _: std::string::String = ringraft_access::identity(any::<&ringraft_access::Caller>(), any::<&[std::string::String]>()); };
}

fn ringraft_access_20() {
    || { let _: bool = ringraft_access::is_name(any::<&str>()); };
}

fn ringraft_access_21() {
    || { let _: std::string::String = ringraft_access::rfc3339(any::<std::time::SystemTime>()); };
}

fn ringraft_bench_0() {
    if let ringraft_bench::BenchArgs { tls: it, .. } = any::<&ringraft_bench::BenchArgs>() { let _: *const ringraft_net::tls::Tls = it; }
    if let ringraft_bench::BenchArgs { first_key: it, .. } = any::<&ringraft_bench::BenchArgs>() { let _: *const u64 = it; }
    if let ringraft_bench::BenchArgs { rate: it, .. } = any::<&ringraft_bench::BenchArgs>() { let _: *const u64 = it; }
    if let ringraft_bench::BenchArgs { closed: it, .. } = any::<&ringraft_bench::BenchArgs>() { let _: *const bool = it; }
    if let ringraft_bench::BenchArgs { clients: it, .. } = any::<&ringraft_bench::BenchArgs>() { let _: *const u32 = it; }
    if let ringraft_bench::BenchArgs { pipeline: it, .. } = any::<&ringraft_bench::BenchArgs>() { let _: *const u32 = it; }
    if let ringraft_bench::BenchArgs { connections: it, .. } = any::<&ringraft_bench::BenchArgs>() { let _: *const u32 = it; }
    if let ringraft_bench::BenchArgs { outstanding: it, .. } = any::<&ringraft_bench::BenchArgs>() { let _: *const u32 = it; }
    if let ringraft_bench::BenchArgs { wake: it, .. } = any::<&ringraft_bench::BenchArgs>() { let _: *const std::time::Duration = it; }
    if let ringraft_bench::BenchArgs { duration: it, .. } = any::<&ringraft_bench::BenchArgs>() { let _: *const std::time::Duration = it; }
    if let ringraft_bench::BenchArgs { operations: it, .. } = any::<&ringraft_bench::BenchArgs>() { let _: *const u64 = it; }
    if let ringraft_bench::BenchArgs { warmup: it, .. } = any::<&ringraft_bench::BenchArgs>() { let _: *const std::time::Duration = it; }
    if let ringraft_bench::BenchArgs { timeout: it, .. } = any::<&ringraft_bench::BenchArgs>() { let _: *const std::time::Duration = it; }
    if let ringraft_bench::BenchArgs { repeat: it, .. } = any::<&ringraft_bench::BenchArgs>() { let _: *const u32 = it; }
    if let ringraft_bench::BenchArgs { steal: it, .. } = any::<&ringraft_bench::BenchArgs>() { let _: *const std::option::Option<u8> = it; }
    if let ringraft_bench::BenchArgs { steal_seed: it, .. } = any::<&ringraft_bench::BenchArgs>() { let _: *const u64 = it; }
    if let ringraft_bench::BenchArgs { value_size: it, .. } = any::<&ringraft_bench::BenchArgs>() { let _: *const u32 = it; }
    if let ringraft_bench::BenchArgs { keys: it, .. } = any::<&ringraft_bench::BenchArgs>() { let _: *const u64 = it; }
    if let ringraft_bench::BenchArgs { distribution: it, .. } = any::<&ringraft_bench::BenchArgs>() { let _: *const ringraft_bench::workload::KeyDistribution = it; }
    if let ringraft_bench::BenchArgs { read_percent: it, .. } = any::<&ringraft_bench::BenchArgs>() { let _: *const u8 = it; }
    if let ringraft_bench::BenchArgs { deletes: it, .. } = any::<&ringraft_bench::BenchArgs>() { let _: *const bool = it; }
    if let ringraft_bench::BenchArgs { read_consistency: it, .. } = any::<&ringraft_bench::BenchArgs>() { let _: *const ringraft_net::wire::Consistency = it; }
    if let ringraft_bench::BenchArgs { seed: it, .. } = any::<&ringraft_bench::BenchArgs>() { let _: *const u64 = it; }
    if let ringraft_bench::BenchArgs { preload: it, .. } = any::<&ringraft_bench::BenchArgs>() { let _: *const ringraft_bench::arguments::PreloadWhen = it; }
    if let ringraft_bench::BenchArgs { target: it, .. } = any::<&ringraft_bench::BenchArgs>() { let _: *const ringraft_bench::TargetName = it; }
    if let ringraft_bench::BenchArgs { protocol: it, .. } = any::<&ringraft_bench::BenchArgs>() { let _: *const ringraft_bench::Protocol = it; }
    if let ringraft_bench::BenchArgs { endpoints: it, .. } = any::<&ringraft_bench::BenchArgs>() { let _: *const std::vec::Vec<std::string::String> = it; }
    if let ringraft_bench::BenchArgs { keep_keys: it, .. } = any::<&ringraft_bench::BenchArgs>() { let _: *const bool = it; }
    if let ringraft_bench::BenchArgs { etcd: it, .. } = any::<&ringraft_bench::BenchArgs>() { let _: *const std::vec::Vec<std::string::String> = it; }
    if let ringraft_bench::BenchArgs { redis: it, .. } = any::<&ringraft_bench::BenchArgs>() { let _: *const std::option::Option<std::string::String> = it; }
    if let ringraft_bench::BenchArgs { valkey: it, .. } = any::<&ringraft_bench::BenchArgs>() { let _: *const std::option::Option<std::string::String> = it; }
    if let ringraft_bench::BenchArgs { json: it, .. } = any::<&ringraft_bench::BenchArgs>() { let _: *const bool = it; }
    if let ringraft_bench::BenchArgs { output: it, .. } = any::<&ringraft_bench::BenchArgs>() { let _: *const std::option::Option<std::path::PathBuf> = it; }
    if let ringraft_bench::BenchArgs { progress: it, .. } = any::<&ringraft_bench::BenchArgs>() { let _: *const bool = it; }
    || { let _: std::result::Result<(), ringraft_bench::arguments::ArgumentsError> = <ringraft_bench::BenchArgs>::validate(any::<&ringraft_bench::BenchArgs>()); };
    || { let _: bool = <ringraft_bench::BenchArgs>::needs_cluster(any::<&ringraft_bench::BenchArgs>()); };
    || { let _: bool = <ringraft_bench::BenchArgs>::is_one_at_a_time(any::<&ringraft_bench::BenchArgs>()); };
    || { let _: bool = <ringraft_bench::BenchArgs>::preloads(any::<&ringraft_bench::BenchArgs>()); };
    || { let _: std::vec::Vec<ringraft_bench::TargetName> = <ringraft_bench::BenchArgs>::systems(any::<&ringraft_bench::BenchArgs>()); };
    || { let _: ringraft_bench::workload::WorkloadOptions = <ringraft_bench::BenchArgs>::workload(any::<&ringraft_bench::BenchArgs>()); };
    || { let _: ringraft_bench::driver::LoadSpec = <ringraft_bench::BenchArgs>::load(any::<&ringraft_bench::BenchArgs>()); };
    || { let _: ringraft_bench::driver::LoadSpec = <ringraft_bench::BenchArgs>::preload_load(any::<&ringraft_bench::BenchArgs>()); };
}

fn ringraft_bench_1() {
    if let ringraft_bench::BenchError::Arguments { 0: it, .. } = any::<&ringraft_bench::BenchError>() { let _: *const ringraft_bench::arguments::ArgumentsError = it; }
    if let ringraft_bench::BenchError::Target { system: it, .. } = any::<&ringraft_bench::BenchError>() { let _: *const &str = it; }
    if let ringraft_bench::BenchError::Target { source: it, .. } = any::<&ringraft_bench::BenchError>() { let _: *const ringraft_bench::targets::TargetError = it; }
    if let ringraft_bench::BenchError::Preload { system: it, .. } = any::<&ringraft_bench::BenchError>() { let _: *const &str = it; }
    if let ringraft_bench::BenchError::Preload { written: it, .. } = any::<&ringraft_bench::BenchError>() { let _: *const u64 = it; }
    if let ringraft_bench::BenchError::Preload { failures: it, .. } = any::<&ringraft_bench::BenchError>() { let _: *const usize = it; }
    if let ringraft_bench::BenchError::Preload { first: it, .. } = any::<&ringraft_bench::BenchError>() { let _: *const &str = it; }
    if let ringraft_bench::BenchError::Disk { 0: it, .. } = any::<&ringraft_bench::BenchError>() { let _: *const std::io::Error = it; }
    if let ringraft_bench::BenchError::Steal { 0: it, .. } = any::<&ringraft_bench::BenchError>() { let _: *const std::io::Error = it; }
    if let ringraft_bench::BenchError::Exists { path: it, .. } = any::<&ringraft_bench::BenchError>() { let _: *const std::string::String = it; }
    if let ringraft_bench::BenchError::Output { path: it, .. } = any::<&ringraft_bench::BenchError>() { let _: *const std::string::String = it; }
    if let ringraft_bench::BenchError::Output { source: it, .. } = any::<&ringraft_bench::BenchError>() { let _: *const std::io::Error = it; }
    if let ringraft_bench::BenchError::Plot { 0: it, .. } = any::<&ringraft_bench::BenchError>() { let _: *const ringraft_bench::plot::PlotError = it; }
}

fn ringraft_bench_2() {
    if let ringraft_bench::BenchReport { system: it, .. } = any::<&ringraft_bench::BenchReport>() { let _: *const ringraft_bench::report::SystemReport = it; }
    if let ringraft_bench::BenchReport { rivals: it, .. } = any::<&ringraft_bench::BenchReport>() { let _: *const std::vec::Vec<ringraft_bench::report::SystemReport> = it; }
    if let ringraft_bench::BenchReport { ratios: it, .. } = any::<&ringraft_bench::BenchReport>() { let _: *const std::vec::Vec<ringraft_bench::report::Ratio> = it; }
    if let ringraft_bench::BenchReport { floor: it, .. } = any::<&ringraft_bench::BenchReport>() { let _: *const std::option::Option<ringraft_bench::Floor> = it; }
    if let ringraft_bench::BenchReport { run: it, .. } = any::<&ringraft_bench::BenchReport>() { let _: *const ringraft_bench::report::RunFacts = it; }
    if let ringraft_bench::BenchReport { host: it, .. } = any::<&ringraft_bench::BenchReport>() { let _: *const ringraft_bench::host::HostFacts = it; }
    || { let _: bool = <ringraft_bench::BenchReport>::ok(any::<&ringraft_bench::BenchReport>()); };
    || { let _: std::string::String = <ringraft_bench::BenchReport>::to_json(any::<&ringraft_bench::BenchReport>()); };
}

fn ringraft_bench_3() {
    if let ringraft_bench::ClusterUnderLoad { servers: it, .. } = any::<&ringraft_bench::ClusterUnderLoad>() { let _: *const &[ringraft_bench::ServerProcess] = it; }
    if let ringraft_bench::ClusterUnderLoad { endpoints: it, .. } = any::<&ringraft_bench::ClusterUnderLoad>() { let _: *const &[std::string::String] = it; }
    if let ringraft_bench::ClusterUnderLoad { folder: it, .. } = any::<&ringraft_bench::ClusterUnderLoad>() { let _: *const std::option::Option<&std::path::Path> = it; }
    if let ringraft_bench::ClusterUnderLoad { count_flushes: it, .. } = any::<&ringraft_bench::ClusterUnderLoad>() { let _: *const std::option::Option<&ringraft_bench::machine::CountFlushes> = it; }
    if let ringraft_bench::ClusterUnderLoad { ask_times: it, .. } = any::<&ringraft_bench::ClusterUnderLoad>() { let _: *const std::option::Option<&ringraft_bench::steps::AskTimes> = it; }
}

fn ringraft_bench_4() {
    if let ringraft_bench::Ended { report: it, .. } = any::<&ringraft_bench::Ended>() { let _: *const ringraft_bench::BenchReport = it; }
    || { let _: u64 = <ringraft_bench::Ended>::keys_written(any::<&ringraft_bench::Ended>()); };
    || { let _: bool = <ringraft_bench::Ended>::has_violation(any::<&ringraft_bench::Ended>()); };
    || { let _: std::vec::Vec<std::string::String> = <ringraft_bench::Ended>::verification(any::<&ringraft_bench::Ended>()); };
    || { let _: std::result::Result<(), std::vec::Vec<std::string::String>> = <ringraft_bench::Ended>::judge(any::<&ringraft_bench::Ended>(), any::<&[ringraft_bench::conditions::FailCondition]>()); };
    || { let _: std::result::Result<(), ringraft_bench::BenchError> = <ringraft_bench::Ended>::write(any::<&ringraft_bench::Ended>(), any::<&std::path::Path>()); };
    || { let _: std::io::Result<()> = <ringraft_bench::Ended>::print(any::<&ringraft_bench::Ended>(), any::<bool>()); };
}

fn ringraft_bench_5() {
    if let ringraft_bench::Floor { flush_us: it, .. } = any::<&ringraft_bench::Floor>() { let _: *const f64 = it; }
    if let ringraft_bench::Floor { round_trip_us: it, .. } = any::<&ringraft_bench::Floor>() { let _: *const f64 = it; }
    if let ringraft_bench::Floor { majority_flush_us: it, .. } = any::<&ringraft_bench::Floor>() { let _: *const f64 = it; }
    || { let _: ringraft_bench::Floor = <ringraft_bench::Floor>::mean(any::<ringraft_bench::Floor>(), any::<ringraft_bench::Floor>()); };
    || { let _: f64 = <ringraft_bench::Floor>::sum_us(any::<&ringraft_bench::Floor>()); };
    || { let _: f64 = <ringraft_bench::Floor>::replicated_us(any::<&ringraft_bench::Floor>()); };
}

fn ringraft_bench_6() {
    || { let _: &str = <ringraft_bench::Protocol>::name(any::<ringraft_bench::Protocol>()); };
}

fn ringraft_bench_7() {
    if let ringraft_bench::RunArgs { threads: it, .. } = any::<&ringraft_bench::RunArgs>() { let _: *const u32 = it; }
    if let ringraft_bench::RunArgs { start_at: it, .. } = any::<&ringraft_bench::RunArgs>() { let _: *const std::option::Option<std::time::SystemTime> = it; }
    if let ringraft_bench::RunArgs { workload: it, .. } = any::<&ringraft_bench::RunArgs>() { let _: *const std::option::Option<ringraft_bench::workload::Mix> = it; }
    if let ringraft_bench::RunArgs { value_size_max: it, .. } = any::<&ringraft_bench::RunArgs>() { let _: *const std::option::Option<u32> = it; }
    if let ringraft_bench::RunArgs { verify: it, .. } = any::<&ringraft_bench::RunArgs>() { let _: *const bool = it; }
    if let ringraft_bench::RunArgs { fail_if: it, .. } = any::<&ringraft_bench::RunArgs>() { let _: *const std::vec::Vec<ringraft_bench::conditions::FailCondition> = it; }
    || { let _: std::result::Result<(), ringraft_bench::run_arguments::RunArgsError> = <ringraft_bench::RunArgs>::validate(any::<&ringraft_bench::RunArgs>(), any::<&ringraft_bench::BenchArgs>()); };
    || { let _: bool = <ringraft_bench::RunArgs>::inserts(any::<&ringraft_bench::RunArgs>()); };
}

fn ringraft_bench_8() {
    if let ringraft_bench::RunSignals { begun: it, .. } = any::<&ringraft_bench::RunSignals>() { let _: *const &std::sync::atomic::AtomicBool = it; }
    if let ringraft_bench::RunSignals { stop: it, .. } = any::<&ringraft_bench::RunSignals>() { let _: *const &std::sync::atomic::AtomicBool = it; }
}

fn ringraft_bench_9() {
    if let ringraft_bench::Sampled { report: it, .. } = any::<&ringraft_bench::Sampled>() { let _: *const ringraft_bench::report::SystemReport = it; }
    if let ringraft_bench::Sampled { recorder: it, .. } = any::<&ringraft_bench::Sampled>() { let _: *const ringraft_bench::recorder::Recorder = it; }
    if let ringraft_bench::Sampled { samples: it, .. } = any::<&ringraft_bench::Sampled>() { let _: *const std::vec::Vec<ringraft_bench::samples::OperationSample> = it; }
    if let ringraft_bench::Sampled { window_start_ns: it, .. } = any::<&ringraft_bench::Sampled>() { let _: *const u64 = it; }
    if let ringraft_bench::Sampled { devices: it, .. } = any::<&ringraft_bench::Sampled>() { let _: *const std::collections::BTreeSet<ringraft_bench::system::DeviceNumber> = it; }
}

fn ringraft_bench_10() {
    if let ringraft_bench::ServerProcess { pid: it, .. } = any::<&ringraft_bench::ServerProcess>() { let _: *const u32 = it; }
    if let ringraft_bench::ServerProcess { node: it, .. } = any::<&ringraft_bench::ServerProcess>() { let _: *const u64 = it; }
}

fn ringraft_bench_11() {
    || { let _: &str = <ringraft_bench::TargetName>::name(any::<ringraft_bench::TargetName>()); };
}

fn ringraft_bench_13() {
    if let ringraft_bench::arguments::ArgumentsError::Address { 0: it, .. } = any::<&ringraft_bench::arguments::ArgumentsError>() { let _: *const &str = it; }
}

fn ringraft_bench_15() {
    || { let _: std::result::Result<(), ringraft_bench::BenchError> = ringraft_bench::check_rights(any::<&ringraft_bench::BenchArgs>()); };
}

fn ringraft_bench_18() {
    || { let _: ringraft_bench::clock::MonotonicClock = <ringraft_bench::clock::MonotonicClock>::start(); };
}

fn ringraft_bench_23() {
    if let ringraft_bench::driver::LoadSpec { pace: it, .. } = any::<&ringraft_bench::driver::LoadSpec>() { let _: *const ringraft_bench::driver::Pacing = it; }
    if let ringraft_bench::driver::LoadSpec { warmup_ns: it, .. } = any::<&ringraft_bench::driver::LoadSpec>() { let _: *const u64 = it; }
    if let ringraft_bench::driver::LoadSpec { window_ns: it, .. } = any::<&ringraft_bench::driver::LoadSpec>() { let _: *const u64 = it; }
    if let ringraft_bench::driver::LoadSpec { operations_max: it, .. } = any::<&ringraft_bench::driver::LoadSpec>() { let _: *const u64 = it; }
    if let ringraft_bench::driver::LoadSpec { timeout_ns: it, .. } = any::<&ringraft_bench::driver::LoadSpec>() { let _: *const u64 = it; }
    if let ringraft_bench::driver::LoadSpec { wake_ns_min: it, .. } = any::<&ringraft_bench::driver::LoadSpec>() { let _: *const u64 = it; }
    if let ringraft_bench::driver::LoadSpec { verify_values: it, .. } = any::<&ringraft_bench::driver::LoadSpec>() { let _: *const bool = it; }
    if let ringraft_bench::driver::LoadSpec { samples_max: it, .. } = any::<&ringraft_bench::driver::LoadSpec>() { let _: *const usize = it; }
    if let ringraft_bench::driver::LoadSpec { writes_max: it, .. } = any::<&ringraft_bench::driver::LoadSpec>() { let _: *const usize = it; }
}

fn ringraft_bench_24() {
    if let ringraft_bench::driver::Measurement { recorder: it, .. } = any::<&ringraft_bench::driver::Measurement>() { let _: *const ringraft_bench::recorder::Recorder = it; }
    if let ringraft_bench::driver::Measurement { offered: it, .. } = any::<&ringraft_bench::driver::Measurement>() { let _: *const u64 = it; }
    if let ringraft_bench::driver::Measurement { achieved: it, .. } = any::<&ringraft_bench::driver::Measurement>() { let _: *const u64 = it; }
    if let ringraft_bench::driver::Measurement { samples: it, .. } = any::<&ringraft_bench::driver::Measurement>() { let _: *const std::vec::Vec<ringraft_bench::samples::OperationSample> = it; }
    if let ringraft_bench::driver::Measurement { writes: it, .. } = any::<&ringraft_bench::driver::Measurement>() { let _: *const std::collections::VecDeque<ringraft_bench::steps::AcknowledgedWrite> = it; }
    if let ringraft_bench::driver::Measurement { window_start_ns: it, .. } = any::<&ringraft_bench::driver::Measurement>() { let _: *const u64 = it; }
    if let ringraft_bench::driver::Measurement { window_ns: it, .. } = any::<&ringraft_bench::driver::Measurement>() { let _: *const u64 = it; }
    if let ringraft_bench::driver::Measurement { interrupted: it, .. } = any::<&ringraft_bench::driver::Measurement>() { let _: *const bool = it; }
}

fn ringraft_bench_26() {
    if let ringraft_bench::driver::Pacing::Open { rate: it, .. } = any::<&ringraft_bench::driver::Pacing>() { let _: *const u64 = it; }
    if let ringraft_bench::driver::Pacing::Open { outstanding_max: it, .. } = any::<&ringraft_bench::driver::Pacing>() { let _: *const usize = it; }
    if let ringraft_bench::driver::Pacing::Closed { outstanding: it, .. } = any::<&ringraft_bench::driver::Pacing>() { let _: *const usize = it; }
}

fn ringraft_bench_27() {
    if let ringraft_bench::driver::Preload { written: it, .. } = any::<&ringraft_bench::driver::Preload>() { let _: *const u64 = it; }
    if let ringraft_bench::driver::Preload { failures: it, .. } = any::<&ringraft_bench::driver::Preload>() { let _: *const std::vec::Vec<ringraft_bench::recorder::ErrorKind> = it; }
}

fn ringraft_bench_28() {
    if let ringraft_bench::driver::ProgressView { now_ns: it, .. } = any::<&ringraft_bench::driver::ProgressView>() { let _: *const u64 = it; }
    if let ringraft_bench::driver::ProgressView { completed: it, .. } = any::<&ringraft_bench::driver::ProgressView>() { let _: *const u64 = it; }
    if let ringraft_bench::driver::ProgressView { outstanding: it, .. } = any::<&ringraft_bench::driver::ProgressView>() { let _: *const usize = it; }
    if let ringraft_bench::driver::ProgressView { backlog: it, .. } = any::<&ringraft_bench::driver::ProgressView>() { let _: *const u64 = it; }
    if let ringraft_bench::driver::ProgressView { recorder: it, .. } = any::<&ringraft_bench::driver::ProgressView>() { let _: *const &ringraft_bench::recorder::Recorder = it; }
}

fn ringraft_bench_30() {
    if let ringraft_bench::duration::DurationError::Number { 0: it, .. } = any::<&ringraft_bench::duration::DurationError>() { let _: *const std::string::String = it; }
    if let ringraft_bench::duration::DurationError::Unit { 0: it, .. } = any::<&ringraft_bench::duration::DurationError>() { let _: *const std::string::String = it; }
}

fn ringraft_bench_31() {
    || { let _: std::string::String = ringraft_bench::duration::format(any::<std::time::Duration>()); };
}

fn ringraft_bench_32() {
    || { let _: std::result::Result<std::time::Duration, ringraft_bench::duration::DurationError> = ringraft_bench::duration::parse(any::<&str>()); };
}

fn ringraft_bench_34() {
    if let ringraft_bench::figures::LatencyPercentiles { p50: it, .. } = any::<&ringraft_bench::figures::LatencyPercentiles>() { let _: *const f64 = it; }
    if let ringraft_bench::figures::LatencyPercentiles { p90: it, .. } = any::<&ringraft_bench::figures::LatencyPercentiles>() { let _: *const f64 = it; }
    if let ringraft_bench::figures::LatencyPercentiles { p99: it, .. } = any::<&ringraft_bench::figures::LatencyPercentiles>() { let _: *const f64 = it; }
    if let ringraft_bench::figures::LatencyPercentiles { p999: it, .. } = any::<&ringraft_bench::figures::LatencyPercentiles>() { let _: *const f64 = it; }
    if let ringraft_bench::figures::LatencyPercentiles { p9999: it, .. } = any::<&ringraft_bench::figures::LatencyPercentiles>() { let _: *const f64 = it; }
    if let ringraft_bench::figures::LatencyPercentiles { max: it, .. } = any::<&ringraft_bench::figures::LatencyPercentiles>() { let _: *const f64 = it; }
    if let ringraft_bench::figures::LatencyPercentiles { mean: it, .. } = any::<&ringraft_bench::figures::LatencyPercentiles>() { let _: *const f64 = it; }
    if let ringraft_bench::figures::LatencyPercentiles { samples: it, .. } = any::<&ringraft_bench::figures::LatencyPercentiles>() { let _: *const u64 = it; }
    || { let _: ringraft_bench::figures::LatencyPercentiles = <ringraft_bench::figures::LatencyPercentiles>::of(any::<&_>()); };
}

fn ringraft_bench_35() {
    || { let _: std::string::String = ringraft_bench::figures::count(any::<f64>()); };
}

fn ringraft_bench_36() {
    || { let _: std::option::Option<f64> = ringraft_bench::figures::median(any::<std::vec::Vec<f64>>()); };
}

fn ringraft_bench_37() {
    || { let _: std::string::String = ringraft_bench::figures::time(any::<f64>()); };
}

fn ringraft_bench_39() {
    || { let _: std::string::String = ringraft_bench::hgrm::format(any::<&_>()); };
}

fn ringraft_bench_41() {
    if let ringraft_bench::host::DiskFacts { device: it, .. } = any::<&ringraft_bench::host::DiskFacts>() { let _: *const std::string::String = it; }
    if let ringraft_bench::host::DiskFacts { filesystem: it, .. } = any::<&ringraft_bench::host::DiskFacts>() { let _: *const std::string::String = it; }
    if let ringraft_bench::host::DiskFacts { mount_point: it, .. } = any::<&ringraft_bench::host::DiskFacts>() { let _: *const std::string::String = it; }
    if let ringraft_bench::host::DiskFacts { model: it, .. } = any::<&ringraft_bench::host::DiskFacts>() { let _: *const std::option::Option<std::string::String> = it; }
    if let ringraft_bench::host::DiskFacts { rotational: it, .. } = any::<&ringraft_bench::host::DiskFacts>() { let _: *const std::option::Option<bool> = it; }
    if let ringraft_bench::host::DiskFacts { write_cache: it, .. } = any::<&ringraft_bench::host::DiskFacts>() { let _: *const std::option::Option<std::string::String> = it; }
    if let ringraft_bench::host::DiskFacts { force_unit_access: it, .. } = any::<&ringraft_bench::host::DiskFacts>() { let _: *const std::option::Option<bool> = it; }
}

fn ringraft_bench_42() {
    if let ringraft_bench::host::HostFacts { hostname: it, .. } = any::<&ringraft_bench::host::HostFacts>() { let _: *const std::string::String = it; }
    if let ringraft_bench::host::HostFacts { kernel: it, .. } = any::<&ringraft_bench::host::HostFacts>() { let _: *const std::string::String = it; }
    if let ringraft_bench::host::HostFacts { processor: it, .. } = any::<&ringraft_bench::host::HostFacts>() { let _: *const std::string::String = it; }
    if let ringraft_bench::host::HostFacts { processors: it, .. } = any::<&ringraft_bench::host::HostFacts>() { let _: *const usize = it; }
    if let ringraft_bench::host::HostFacts { memory_bytes: it, .. } = any::<&ringraft_bench::host::HostFacts>() { let _: *const u64 = it; }
    if let ringraft_bench::host::HostFacts { disks: it, .. } = any::<&ringraft_bench::host::HostFacts>() { let _: *const std::vec::Vec<ringraft_bench::host::DiskFacts> = it; }
    || { let _: std::string::String = <ringraft_bench::host::HostFacts>::summary(any::<&ringraft_bench::host::HostFacts>()); };
}

fn ringraft_bench_43() {
    || { let _: ringraft_bench::host::HostFacts = ringraft_bench::host::facts(any::<&std::collections::BTreeSet<ringraft_bench::system::DeviceNumber>>()); };
}

fn ringraft_bench_45() {
    || { let _: std::string::String = ringraft_bench::html::document(any::<&str>(), any::<&str>()); };
}

fn ringraft_bench_46() {
    || { let _: std::string::String = ringraft_bench::html::escaped(any::<&str>()); };
}

fn ringraft_bench_47() {
    || { let _: () = ringraft_bench::html::figure(any::<&mut std::string::String>(), any::<&str>(), any::<std::option::Option<&str>>(), any::<&str>()); };
}

fn ringraft_bench_48() {
    || { let _: () = ringraft_bench::html::paragraph(any::<&mut std::string::String>(), any::<&str>(), any::<&str>()); };
}

fn ringraft_bench_49() {
    || { let _: () = ringraft_bench::html::table(any::<&mut std::string::String>(), any::<&[std::string::String]>(), any::<&[&[std::string::String]]>()); };
}

fn ringraft_bench_51() {
    if let ringraft_bench::machine::BareReport { flush_p50_us: it, .. } = any::<&ringraft_bench::machine::BareReport>() { let _: *const u64 = it; }
    if let ringraft_bench::machine::BareReport { flush_p99_us: it, .. } = any::<&ringraft_bench::machine::BareReport>() { let _: *const u64 = it; }
    if let ringraft_bench::machine::BareReport { flush_max_us: it, .. } = any::<&ringraft_bench::machine::BareReport>() { let _: *const u64 = it; }
    if let ringraft_bench::machine::BareReport { disk_stalled_percent: it, .. } = any::<&ringraft_bench::machine::BareReport>() { let _: *const f64 = it; }
    if let ringraft_bench::machine::BareReport { steal_percent: it, .. } = any::<&ringraft_bench::machine::BareReport>() { let _: *const std::option::Option<f64> = it; }
}

fn ringraft_bench_53() {
    if let ringraft_bench::machine::MachineReport { before_load: it, .. } = any::<&ringraft_bench::machine::MachineReport>() { let _: *const std::option::Option<ringraft_bench::machine::BareReport> = it; }
    if let ringraft_bench::machine::MachineReport { steal_worst_second_percent: it, .. } = any::<&ringraft_bench::machine::MachineReport>() { let _: *const std::option::Option<f64> = it; }
    if let ringraft_bench::machine::MachineReport { steal_felt_percent: it, .. } = any::<&ringraft_bench::machine::MachineReport>() { let _: *const std::option::Option<f64> = it; }
    if let ringraft_bench::machine::MachineReport { disk_flushes: it, .. } = any::<&ringraft_bench::machine::MachineReport>() { let _: *const std::option::Option<u64> = it; }
    if let ringraft_bench::machine::MachineReport { disk_flush_p50_us: it, .. } = any::<&ringraft_bench::machine::MachineReport>() { let _: *const std::option::Option<u64> = it; }
    if let ringraft_bench::machine::MachineReport { disk_flush_max_us: it, .. } = any::<&ringraft_bench::machine::MachineReport>() { let _: *const std::option::Option<u64> = it; }
    if let ringraft_bench::machine::MachineReport { disk_stalled_percent: it, .. } = any::<&ringraft_bench::machine::MachineReport>() { let _: *const std::option::Option<f64> = it; }
    if let ringraft_bench::machine::MachineReport { verdict: it, .. } = any::<&ringraft_bench::machine::MachineReport>() { let _: *const std::option::Option<std::string::String> = it; }
}

fn ringraft_bench_54() {
    let _: &u64 = &ringraft_bench::machine::STALL_US;
}

fn ringraft_bench_55() {
    if let ringraft_bench::machine::Watched { log_flushes: it, .. } = any::<&ringraft_bench::machine::Watched>() { let _: *const std::vec::Vec<std::collections::BTreeMap<u64, u64>> = it; }
    || { let _: ringraft_bench::machine::Watched = <ringraft_bench::machine::Watched>::within(any::<ringraft_bench::machine::Watched>(), any::<u64>(), any::<u64>()); };
}

fn ringraft_bench_56() {
    || { let _: std::io::Result<ringraft_bench::machine::BareReport> = ringraft_bench::machine::bare(any::<&ringraft_bench::scratch::Scratch>()); };
}

fn ringraft_bench_57() {
    || { let _: ringraft_bench::machine::MachineReport = ringraft_bench::machine::report(any::<&[&ringraft_bench::machine::Watched]>(), any::<std::option::Option<ringraft_bench::machine::BareReport>>()); };
}

fn ringraft_bench_58() {
    || { let _: std::io::Result<ringraft_bench::scratch::Scratch> = ringraft_bench::machine::scratch(any::<&std::path::Path>()); };
}

fn ringraft_bench_59() {
    || { let _: ringraft_bench::machine::Watched = ringraft_bench::machine::watch(any::<&ringraft_bench::clock::MonotonicClock>(), any::<std::option::Option<&ringraft_bench::scratch::Scratch>>(), any::<std::option::Option<&ringraft_bench::machine::CountFlushes>>(), any::<&std::sync::mpsc::Receiver<()>>()); };
}

fn ringraft_bench_62() {
    || { let _: std::result::Result<ringraft_bench::Ended, ringraft_bench::merge::MergeError> = ringraft_bench::merge::merge(any::<&[std::path::PathBuf]>()); };
}

fn ringraft_bench_64() {
    || { let _: &str = <ringraft_bench::nodes::EventKind>::name(any::<ringraft_bench::nodes::EventKind>()); };
}

fn ringraft_bench_65() {
    if let ringraft_bench::nodes::NodeNews::Times { node: it, .. } = any::<&ringraft_bench::nodes::NodeNews>() { let _: *const u64 = it; }
    if let ringraft_bench::nodes::NodeNews::Times { entries: it, .. } = any::<&ringraft_bench::nodes::NodeNews>() { let _: *const std::vec::Vec<ringraft_net::wire::EntryTimes> = it; }
    if let ringraft_bench::nodes::NodeNews::Used { at_ns: it, .. } = any::<&ringraft_bench::nodes::NodeNews>() { let _: *const u64 = it; }
    if let ringraft_bench::nodes::NodeNews::Used { node: it, .. } = any::<&ringraft_bench::nodes::NodeNews>() { let _: *const u64 = it; }
    if let ringraft_bench::nodes::NodeNews::Used { cpu_us: it, .. } = any::<&ringraft_bench::nodes::NodeNews>() { let _: *const std::option::Option<u64> = it; }
    if let ringraft_bench::nodes::NodeNews::Used { log_flushes: it, .. } = any::<&ringraft_bench::nodes::NodeNews>() { let _: *const std::option::Option<u64> = it; }
    if let ringraft_bench::nodes::NodeNews::Event { at_ns: it, .. } = any::<&ringraft_bench::nodes::NodeNews>() { let _: *const u64 = it; }
    if let ringraft_bench::nodes::NodeNews::Event { kind: it, .. } = any::<&ringraft_bench::nodes::NodeNews>() { let _: *const ringraft_bench::nodes::EventKind = it; }
    if let ringraft_bench::nodes::NodeNews::Event { text: it, .. } = any::<&ringraft_bench::nodes::NodeNews>() { let _: *const std::string::String = it; }
}

fn ringraft_bench_68() {
    if let ringraft_bench::plot::Moments { name: it, .. } = any::<&ringraft_bench::plot::Moments>() { let _: *const &str = it; }
    if let ringraft_bench::plot::Moments { at_s: it, .. } = any::<&ringraft_bench::plot::Moments>() { let _: *const std::vec::Vec<f64> = it; }
}

fn ringraft_bench_69() {
    if let ringraft_bench::plot::OverTime { title: it, .. } = any::<&ringraft_bench::plot::OverTime>() { let _: *const &str = it; }
    if let ringraft_bench::plot::OverTime { y: it, .. } = any::<&ringraft_bench::plot::OverTime>() { let _: *const &str = it; }
    if let ringraft_bench::plot::OverTime { logarithmic: it, .. } = any::<&ringraft_bench::plot::OverTime>() { let _: *const bool = it; }
    if let ringraft_bench::plot::OverTime { lines: it, .. } = any::<&ringraft_bench::plot::OverTime>() { let _: *const std::vec::Vec<ringraft_bench::plot::PlotLine> = it; }
    if let ringraft_bench::plot::OverTime { moments: it, .. } = any::<&ringraft_bench::plot::OverTime>() { let _: *const std::vec::Vec<ringraft_bench::plot::Moments> = it; }
}

fn ringraft_bench_71() {
    if let ringraft_bench::plot::PlotLine { name: it, .. } = any::<&ringraft_bench::plot::PlotLine>() { let _: *const &str = it; }
    if let ringraft_bench::plot::PlotLine { points: it, .. } = any::<&ringraft_bench::plot::PlotLine>() { let _: *const std::vec::Vec<(f64, f64)> = it; }
}

fn ringraft_bench_72() {
    if let ringraft_bench::plot::Series { name: it, .. } = any::<&ringraft_bench::plot::Series>() { let _: *const std::string::String = it; }
    if let ringraft_bench::plot::Series { histogram: it, .. } = any::<&ringraft_bench::plot::Series>() { let _: *const &_ = it; }
}

fn ringraft_bench_73() {
    || { let _: std::result::Result<std::string::String, ringraft_bench::plot::PlotError> = ringraft_bench::plot::over_rate(any::<&str>(), any::<&str>(), any::<&[ringraft_bench::plot::PlotLine]>()); };
}

fn ringraft_bench_74() {
    || { let _: std::result::Result<std::string::String, ringraft_bench::plot::PlotError> = ringraft_bench::plot::over_time(any::<&ringraft_bench::plot::OverTime>()); };
}

fn ringraft_bench_75() {
    || { let _: std::result::Result<std::string::String, ringraft_bench::plot::PlotError> = ringraft_bench::plot::svg(any::<&str>(), any::<&[ringraft_bench::plot::Series]>()); };
}

fn ringraft_bench_76() {
    || { let _: std::result::Result<(), ringraft_bench::BenchError> = ringraft_bench::prepare_output(any::<&std::path::Path>()); };
}

fn ringraft_bench_78() {
    if let ringraft_bench::progress::RunObserver { begun: it, .. } = any::<&ringraft_bench::progress::RunObserver>() { let _: *const std::option::Option<&std::sync::atomic::AtomicBool> = it; }
    if let ringraft_bench::progress::RunObserver { edge: it, .. } = any::<&ringraft_bench::progress::RunObserver>() { let _: *const std::option::Option<std::sync::mpsc::Sender<()>> = it; }
    if let ringraft_bench::progress::RunObserver { before: it, .. } = any::<&ringraft_bench::progress::RunObserver>() { let _: *const std::option::Option<ringraft_bench::system::ResourceSample> = it; }
    if let ringraft_bench::progress::RunObserver { after: it, .. } = any::<&ringraft_bench::progress::RunObserver>() { let _: *const std::option::Option<ringraft_bench::system::ResourceSample> = it; }
    || { let _: ringraft_bench::progress::RunObserver = <ringraft_bench::progress::RunObserver>::new(any::<&ringraft_bench::system::Sampler>(), any::<std::string::String>(), any::<bool>()); };
}

fn ringraft_bench_80() {
    let _: &[ringraft_bench::recorder::ErrorKind; 14] = &<ringraft_bench::recorder::ErrorKind>::ALL;
    || { let _: &str = <ringraft_bench::recorder::ErrorKind>::name(any::<ringraft_bench::recorder::ErrorKind>()); };
}

fn ringraft_bench_81() {
    if let ringraft_bench::recorder::KindRecorder { response: it, .. } = any::<&ringraft_bench::recorder::KindRecorder>() { let _: *const _ = it; }
    if let ringraft_bench::recorder::KindRecorder { service: it, .. } = any::<&ringraft_bench::recorder::KindRecorder>() { let _: *const _ = it; }
}

fn ringraft_bench_82() {
    if let ringraft_bench::recorder::Recorder { succeeded: it, .. } = any::<&ringraft_bench::recorder::Recorder>() { let _: *const u64 = it; }
    || { let _: ringraft_bench::recorder::Recorder = <ringraft_bench::recorder::Recorder>::new(); };
    || { let _: &ringraft_bench::recorder::KindRecorder = <ringraft_bench::recorder::Recorder>::kind(any::<&ringraft_bench::recorder::Recorder>(), any::<ringraft_bench::workload::OperationKind>()); };
    || { let _: () = <ringraft_bench::recorder::Recorder>::success(any::<&mut ringraft_bench::recorder::Recorder>(), any::<ringraft_bench::workload::OperationKind>(), any::<u64>(), any::<u64>()); };
    || { let _: () = <ringraft_bench::recorder::Recorder>::failure(any::<&mut ringraft_bench::recorder::Recorder>(), any::<ringraft_bench::workload::OperationKind>(), any::<ringraft_bench::recorder::ErrorKind>(), any::<u64>()); };
    || { let _: u64 = <ringraft_bench::recorder::Recorder>::errors(any::<&ringraft_bench::recorder::Recorder>()); };
    || { let _: u64 = <ringraft_bench::recorder::Recorder>::operations(any::<&ringraft_bench::recorder::Recorder>()); };
    || { let _: std::collections::BTreeMap<&str, u64> = <ringraft_bench::recorder::Recorder>::errors_by_kind(any::<&ringraft_bench::recorder::Recorder>()); };
    || { let _: _ = <ringraft_bench::recorder::Recorder>::response(any::<&ringraft_bench::recorder::Recorder>()); };
    || { let _: _ = <ringraft_bench::recorder::Recorder>::service(any::<&ringraft_bench::recorder::Recorder>()); };
    || { let _: () = <ringraft_bench::recorder::Recorder>::merge(any::<&mut ringraft_bench::recorder::Recorder>(), any::<&ringraft_bench::recorder::Recorder>()); };
}

fn ringraft_bench_83() {
    || { let _: _ = ringraft_bench::recorder::histogram(); };
}

fn ringraft_bench_85() {
    if let ringraft_bench::report::Deployment { servers: it, .. } = any::<&ringraft_bench::report::Deployment>() { let _: *const &[ringraft_bench::ServerProcess] = it; }
    if let ringraft_bench::report::Deployment { before_load: it, .. } = any::<&ringraft_bench::report::Deployment>() { let _: *const std::option::Option<ringraft_bench::machine::BareReport> = it; }
}

fn ringraft_bench_86() {
    if let ringraft_bench::report::KindReport { latency_us: it, .. } = any::<&ringraft_bench::report::KindReport>() { let _: *const ringraft_bench::figures::LatencyPercentiles = it; }
    if let ringraft_bench::report::KindReport { service_us: it, .. } = any::<&ringraft_bench::report::KindReport>() { let _: *const ringraft_bench::figures::LatencyPercentiles = it; }
}

fn ringraft_bench_87() {
    if let ringraft_bench::report::MeasuredRound { outcome: it, .. } = any::<&ringraft_bench::report::MeasuredRound>() { let _: *const ringraft_bench::driver::Measurement = it; }
    if let ringraft_bench::report::MeasuredRound { before: it, .. } = any::<&ringraft_bench::report::MeasuredRound>() { let _: *const std::option::Option<ringraft_bench::system::ResourceSample> = it; }
    if let ringraft_bench::report::MeasuredRound { after: it, .. } = any::<&ringraft_bench::report::MeasuredRound>() { let _: *const std::option::Option<ringraft_bench::system::ResourceSample> = it; }
    if let ringraft_bench::report::MeasuredRound { watched: it, .. } = any::<&ringraft_bench::report::MeasuredRound>() { let _: *const std::option::Option<ringraft_bench::machine::Watched> = it; }
    if let ringraft_bench::report::MeasuredRound { traced: it, .. } = any::<&ringraft_bench::report::MeasuredRound>() { let _: *const std::vec::Vec<ringraft_bench::steps::Traced> = it; }
}

fn ringraft_bench_88() {
    if let ringraft_bench::report::NodeReport { node: it, .. } = any::<&ringraft_bench::report::NodeReport>() { let _: *const u64 = it; }
    if let ringraft_bench::report::NodeReport { cpu_us_per_op: it, .. } = any::<&ringraft_bench::report::NodeReport>() { let _: *const std::option::Option<f64> = it; }
    if let ringraft_bench::report::NodeReport { log_flushes_per_op: it, .. } = any::<&ringraft_bench::report::NodeReport>() { let _: *const std::option::Option<f64> = it; }
}

fn ringraft_bench_89() {
    if let ringraft_bench::report::Ratio { rival: it, .. } = any::<&ringraft_bench::report::Ratio>() { let _: *const ringraft_bench::TargetName = it; }
    if let ringraft_bench::report::Ratio { achieved: it, .. } = any::<&ringraft_bench::report::Ratio>() { let _: *const std::option::Option<f64> = it; }
    if let ringraft_bench::report::Ratio { p50: it, .. } = any::<&ringraft_bench::report::Ratio>() { let _: *const std::option::Option<f64> = it; }
    if let ringraft_bench::report::Ratio { p99: it, .. } = any::<&ringraft_bench::report::Ratio>() { let _: *const std::option::Option<f64> = it; }
    if let ringraft_bench::report::Ratio { server_cpu: it, .. } = any::<&ringraft_bench::report::Ratio>() { let _: *const std::option::Option<f64> = it; }
}

fn ringraft_bench_90() {
    if let ringraft_bench::report::RoundReport { achieved_ops_s: it, .. } = any::<&ringraft_bench::report::RoundReport>() { let _: *const f64 = it; }
    if let ringraft_bench::report::RoundReport { errors: it, .. } = any::<&ringraft_bench::report::RoundReport>() { let _: *const u64 = it; }
    if let ringraft_bench::report::RoundReport { p50_us: it, .. } = any::<&ringraft_bench::report::RoundReport>() { let _: *const f64 = it; }
    if let ringraft_bench::report::RoundReport { p99_us: it, .. } = any::<&ringraft_bench::report::RoundReport>() { let _: *const f64 = it; }
    if let ringraft_bench::report::RoundReport { server_cpu_us_per_op: it, .. } = any::<&ringraft_bench::report::RoundReport>() { let _: *const std::option::Option<f64> = it; }
}

fn ringraft_bench_91() {
    if let ringraft_bench::report::RunFacts { version: it, .. } = any::<&ringraft_bench::report::RunFacts>() { let _: *const &str = it; }
    if let ringraft_bench::report::RunFacts { started_unix_s: it, .. } = any::<&ringraft_bench::report::RunFacts>() { let _: *const u64 = it; }
    if let ringraft_bench::report::RunFacts { command: it, .. } = any::<&ringraft_bench::report::RunFacts>() { let _: *const std::vec::Vec<std::string::String> = it; }
    if let ringraft_bench::report::RunFacts { keys: it, .. } = any::<&ringraft_bench::report::RunFacts>() { let _: *const u64 = it; }
    if let ringraft_bench::report::RunFacts { distribution: it, .. } = any::<&ringraft_bench::report::RunFacts>() { let _: *const ringraft_bench::workload::KeyDistribution = it; }
    if let ringraft_bench::report::RunFacts { read_percent: it, .. } = any::<&ringraft_bench::report::RunFacts>() { let _: *const u8 = it; }
    if let ringraft_bench::report::RunFacts { deletes: it, .. } = any::<&ringraft_bench::report::RunFacts>() { let _: *const bool = it; }
    if let ringraft_bench::report::RunFacts { seed: it, .. } = any::<&ringraft_bench::report::RunFacts>() { let _: *const u64 = it; }
    if let ringraft_bench::report::RunFacts { warmup_s: it, .. } = any::<&ringraft_bench::report::RunFacts>() { let _: *const f64 = it; }
    if let ringraft_bench::report::RunFacts { repeat: it, .. } = any::<&ringraft_bench::report::RunFacts>() { let _: *const u32 = it; }
    if let ringraft_bench::report::RunFacts { preloaded: it, .. } = any::<&ringraft_bench::report::RunFacts>() { let _: *const bool = it; }
    if let ringraft_bench::report::RunFacts { wake_us: it, .. } = any::<&ringraft_bench::report::RunFacts>() { let _: *const f64 = it; }
    if let ringraft_bench::report::RunFacts { steal_ordered_percent: it, .. } = any::<&ringraft_bench::report::RunFacts>() { let _: *const std::option::Option<u8> = it; }
    if let ringraft_bench::report::RunFacts { steal_seed: it, .. } = any::<&ringraft_bench::report::RunFacts>() { let _: *const std::option::Option<u64> = it; }
    if let ringraft_bench::report::RunFacts { interrupted: it, .. } = any::<&ringraft_bench::report::RunFacts>() { let _: *const bool = it; }
}

fn ringraft_bench_92() {
    if let ringraft_bench::report::SystemReport { target: it, .. } = any::<&ringraft_bench::report::SystemReport>() { let _: *const ringraft_bench::TargetName = it; }
    if let ringraft_bench::report::SystemReport { protocol: it, .. } = any::<&ringraft_bench::report::SystemReport>() { let _: *const &str = it; }
    if let ringraft_bench::report::SystemReport { mode: it, .. } = any::<&ringraft_bench::report::SystemReport>() { let _: *const &str = it; }
    if let ringraft_bench::report::SystemReport { offered_ops_s: it, .. } = any::<&ringraft_bench::report::SystemReport>() { let _: *const f64 = it; }
    if let ringraft_bench::report::SystemReport { achieved_ops_s: it, .. } = any::<&ringraft_bench::report::SystemReport>() { let _: *const f64 = it; }
    if let ringraft_bench::report::SystemReport { operations: it, .. } = any::<&ringraft_bench::report::SystemReport>() { let _: *const u64 = it; }
    if let ringraft_bench::report::SystemReport { errors: it, .. } = any::<&ringraft_bench::report::SystemReport>() { let _: *const u64 = it; }
    if let ringraft_bench::report::SystemReport { errors_by_kind: it, .. } = any::<&ringraft_bench::report::SystemReport>() { let _: *const std::collections::BTreeMap<&str, u64> = it; }
    if let ringraft_bench::report::SystemReport { latency_us: it, .. } = any::<&ringraft_bench::report::SystemReport>() { let _: *const ringraft_bench::figures::LatencyPercentiles = it; }
    if let ringraft_bench::report::SystemReport { service_us: it, .. } = any::<&ringraft_bench::report::SystemReport>() { let _: *const ringraft_bench::figures::LatencyPercentiles = it; }
    if let ringraft_bench::report::SystemReport { put: it, .. } = any::<&ringraft_bench::report::SystemReport>() { let _: *const std::option::Option<ringraft_bench::report::KindReport> = it; }
    if let ringraft_bench::report::SystemReport { get: it, .. } = any::<&ringraft_bench::report::SystemReport>() { let _: *const std::option::Option<ringraft_bench::report::KindReport> = it; }
    if let ringraft_bench::report::SystemReport { delete: it, .. } = any::<&ringraft_bench::report::SystemReport>() { let _: *const std::option::Option<ringraft_bench::report::KindReport> = it; }
    if let ringraft_bench::report::SystemReport { server_cpu_us_per_op: it, .. } = any::<&ringraft_bench::report::SystemReport>() { let _: *const std::option::Option<f64> = it; }
    if let ringraft_bench::report::SystemReport { steps: it, .. } = any::<&ringraft_bench::report::SystemReport>() { let _: *const std::option::Option<ringraft_bench::steps::StepsReport> = it; }
    if let ringraft_bench::report::SystemReport { per_node: it, .. } = any::<&ringraft_bench::report::SystemReport>() { let _: *const std::option::Option<std::vec::Vec<ringraft_bench::report::NodeReport>> = it; }
    if let ringraft_bench::report::SystemReport { generator_cpu_us_per_op: it, .. } = any::<&ringraft_bench::report::SystemReport>() { let _: *const std::option::Option<f64> = it; }
    if let ringraft_bench::report::SystemReport { machine_cpu_us_per_op: it, .. } = any::<&ringraft_bench::report::SystemReport>() { let _: *const std::option::Option<f64> = it; }
    if let ringraft_bench::report::SystemReport { steal_percent: it, .. } = any::<&ringraft_bench::report::SystemReport>() { let _: *const std::option::Option<f64> = it; }
    if let ringraft_bench::report::SystemReport { machine: it, .. } = any::<&ringraft_bench::report::SystemReport>() { let _: *const std::option::Option<ringraft_bench::machine::MachineReport> = it; }
    if let ringraft_bench::report::SystemReport { device_writes_per_op: it, .. } = any::<&ringraft_bench::report::SystemReport>() { let _: *const std::option::Option<f64> = it; }
    if let ringraft_bench::report::SystemReport { device_written_bytes_per_op: it, .. } = any::<&ringraft_bench::report::SystemReport>() { let _: *const std::option::Option<f64> = it; }
    if let ringraft_bench::report::SystemReport { device_flushes_per_op: it, .. } = any::<&ringraft_bench::report::SystemReport>() { let _: *const std::option::Option<f64> = it; }
    if let ringraft_bench::report::SystemReport { server_written_bytes_per_op: it, .. } = any::<&ringraft_bench::report::SystemReport>() { let _: *const std::option::Option<f64> = it; }
    if let ringraft_bench::report::SystemReport { server_rss_bytes: it, .. } = any::<&ringraft_bench::report::SystemReport>() { let _: *const std::option::Option<u64> = it; }
    if let ringraft_bench::report::SystemReport { server_rss_peak_bytes: it, .. } = any::<&ringraft_bench::report::SystemReport>() { let _: *const std::option::Option<u64> = it; }
    if let ringraft_bench::report::SystemReport { nodes: it, .. } = any::<&ringraft_bench::report::SystemReport>() { let _: *const usize = it; }
    if let ringraft_bench::report::SystemReport { groups: it, .. } = any::<&ringraft_bench::report::SystemReport>() { let _: *const std::option::Option<u32> = it; }
    if let ringraft_bench::report::SystemReport { value_bytes: it, .. } = any::<&ringraft_bench::report::SystemReport>() { let _: *const usize = it; }
    if let ringraft_bench::report::SystemReport { key_bytes: it, .. } = any::<&ringraft_bench::report::SystemReport>() { let _: *const usize = it; }
    if let ringraft_bench::report::SystemReport { clients: it, .. } = any::<&ringraft_bench::report::SystemReport>() { let _: *const usize = it; }
    if let ringraft_bench::report::SystemReport { pipeline: it, .. } = any::<&ringraft_bench::report::SystemReport>() { let _: *const usize = it; }
    if let ringraft_bench::report::SystemReport { connections: it, .. } = any::<&ringraft_bench::report::SystemReport>() { let _: *const usize = it; }
    if let ringraft_bench::report::SystemReport { duration_s: it, .. } = any::<&ringraft_bench::report::SystemReport>() { let _: *const f64 = it; }
    if let ringraft_bench::report::SystemReport { settings: it, .. } = any::<&ringraft_bench::report::SystemReport>() { let _: *const std::collections::BTreeMap<std::string::String, std::string::String> = it; }
    if let ringraft_bench::report::SystemReport { warnings: it, .. } = any::<&ringraft_bench::report::SystemReport>() { let _: *const std::vec::Vec<std::string::String> = it; }
    if let ringraft_bench::report::SystemReport { rounds: it, .. } = any::<&ringraft_bench::report::SystemReport>() { let _: *const std::vec::Vec<ringraft_bench::report::RoundReport> = it; }
}

fn ringraft_bench_93() {
    || { let _: ringraft_bench::report::Ratio = ringraft_bench::report::ratio(any::<&ringraft_bench::report::SystemReport>(), any::<&ringraft_bench::report::SystemReport>()); };
}

fn ringraft_bench_94() {
    || { let _: ringraft_bench::report::SystemReport = ringraft_bench::report::system_report(any::<ringraft_bench::TargetName>(), any::<&ringraft_bench::BenchArgs>(), any::<ringraft_bench::targets::TargetFacts>(), any::<ringraft_bench::report::Deployment>(), any::<&[ringraft_bench::report::MeasuredRound]>(), any::<&ringraft_bench::recorder::Recorder>()); };
}

fn ringraft_bench_96() {
    || { let _: std::result::Result<ringraft_bench::Ended, ringraft_bench::BenchError> = ringraft_bench::run(any::<&ringraft_bench::BenchArgs>(), any::<&[ringraft_bench::ServerProcess]>(), any::<&[std::string::String]>()); };
}

fn ringraft_bench_99() {
    || { let _: std::result::Result<ringraft_bench::Sampled, ringraft_bench::BenchError> = ringraft_bench::run_sampled(any::<&ringraft_bench::BenchArgs>(), any::<&[ringraft_bench::ServerProcess]>(), any::<&[std::string::String]>(), any::<ringraft_bench::clock::MonotonicClock>(), any::<ringraft_bench::RunSignals>()); };
}

fn ringraft_bench_100() {
    || { let _: std::result::Result<ringraft_bench::Ended, ringraft_bench::BenchError> = ringraft_bench::run_until(any::<&ringraft_bench::BenchArgs>(), any::<&ringraft_bench::ClusterUnderLoad>(), any::<ringraft_bench::RunSignals>()); };
}

fn ringraft_bench_101() {
    || { let _: std::result::Result<ringraft_bench::Ended, ringraft_bench::BenchError> = ringraft_bench::run_with(any::<&ringraft_bench::BenchArgs>(), any::<&ringraft_bench::RunArgs>(), any::<&ringraft_bench::ClusterUnderLoad>(), any::<std::option::Option<&ringraft_bench::nodes::WatchNodes>>(), any::<ringraft_bench::RunSignals>()); };
}

fn ringraft_bench_103() {
    if let ringraft_bench::samples::Interval { at_s: it, .. } = any::<&ringraft_bench::samples::Interval>() { let _: *const f64 = it; }
    if let ringraft_bench::samples::Interval { operations: it, .. } = any::<&ringraft_bench::samples::Interval>() { let _: *const usize = it; }
    if let ringraft_bench::samples::Interval { errors: it, .. } = any::<&ringraft_bench::samples::Interval>() { let _: *const usize = it; }
    if let ringraft_bench::samples::Interval { p50_ms: it, .. } = any::<&ringraft_bench::samples::Interval>() { let _: *const f64 = it; }
    if let ringraft_bench::samples::Interval { p99_ms: it, .. } = any::<&ringraft_bench::samples::Interval>() { let _: *const f64 = it; }
    if let ringraft_bench::samples::Interval { max_ms: it, .. } = any::<&ringraft_bench::samples::Interval>() { let _: *const f64 = it; }
}

fn ringraft_bench_104() {
    if let ringraft_bench::samples::OperationSample { intended_ns: it, .. } = any::<&ringraft_bench::samples::OperationSample>() { let _: *const u64 = it; }
    if let ringraft_bench::samples::OperationSample { latency_ns: it, .. } = any::<&ringraft_bench::samples::OperationSample>() { let _: *const u64 = it; }
    if let ringraft_bench::samples::OperationSample { good: it, .. } = any::<&ringraft_bench::samples::OperationSample>() { let _: *const bool = it; }
    || { let _: u64 = <ringraft_bench::samples::OperationSample>::ended_ns(any::<&ringraft_bench::samples::OperationSample>()); };
}

fn ringraft_bench_105() {
    let _: &usize = &ringraft_bench::samples::SAMPLES_MAX;
}

fn ringraft_bench_106() {
    || { let _: std::option::Option<u64> = ringraft_bench::samples::first_success_after(any::<&[ringraft_bench::samples::OperationSample]>(), any::<u64>()); };
}

fn ringraft_bench_107() {
    || { let _: std::vec::Vec<ringraft_bench::samples::Interval> = ringraft_bench::samples::intervals(any::<&[ringraft_bench::samples::OperationSample]>(), any::<u64>(), any::<u64>()); };
}

fn ringraft_bench_109() {
    || { let _: ringraft_bench::schedule::Schedule = <ringraft_bench::schedule::Schedule>::new(any::<u64>(), any::<u64>()); };
    || { let _: u64 = <ringraft_bench::schedule::Schedule>::intended(any::<&ringraft_bench::schedule::Schedule>(), any::<u64>()); };
    || { let _: u64 = <ringraft_bench::schedule::Schedule>::next_start(any::<&ringraft_bench::schedule::Schedule>()); };
    || { let _: () = <ringraft_bench::schedule::Schedule>::advance(any::<&mut ringraft_bench::schedule::Schedule>()); };
    || { let _: u64 = <ringraft_bench::schedule::Schedule>::count_before(any::<&ringraft_bench::schedule::Schedule>(), any::<u64>()); };
    || { let _: u64 = <ringraft_bench::schedule::Schedule>::next_number(any::<&ringraft_bench::schedule::Schedule>()); };
}

fn ringraft_bench_111() {
    let _: &usize = &ringraft_bench::scratch::BLOCK_BYTES;
}

fn ringraft_bench_112() {
    if let ringraft_bench::scratch::Scratch { file: it, .. } = any::<&ringraft_bench::scratch::Scratch>() { let _: *const std::fs::File = it; }
    if let ringraft_bench::scratch::Scratch { path: it, .. } = any::<&ringraft_bench::scratch::Scratch>() { let _: *const std::path::PathBuf = it; }
    || { let _: std::io::Result<ringraft_bench::scratch::Scratch> = <ringraft_bench::scratch::Scratch>::create(any::<&std::path::Path>(), any::<&str>(), any::<_>(), any::<u64>()); };
    || { let _: std::io::Result<()> = <ringraft_bench::scratch::Scratch>::write(any::<&ringraft_bench::scratch::Scratch>(), any::<u64>()); };
    || { let _: std::io::Result<std::time::Duration> = <ringraft_bench::scratch::Scratch>::flush(any::<&ringraft_bench::scratch::Scratch>(), any::<u64>()); };
}

fn ringraft_bench_114() {
    || { let _: std::io::Result<ringraft_bench::steal::StealThreads> = <ringraft_bench::steal::StealThreads>::start(any::<u8>(), any::<u64>()); };
}

fn ringraft_bench_115() {
    || { let _: std::io::Result<()> = ringraft_bench::steal::check(); };
}

fn ringraft_bench_117() {
    if let ringraft_bench::steps::AcknowledgedWrite { intended_ns: it, .. } = any::<&ringraft_bench::steps::AcknowledgedWrite>() { let _: *const u64 = it; }
    if let ringraft_bench::steps::AcknowledgedWrite { sent_ns: it, .. } = any::<&ringraft_bench::steps::AcknowledgedWrite>() { let _: *const u64 = it; }
    if let ringraft_bench::steps::AcknowledgedWrite { ended_ns: it, .. } = any::<&ringraft_bench::steps::AcknowledgedWrite>() { let _: *const u64 = it; }
    if let ringraft_bench::steps::AcknowledgedWrite { entry: it, .. } = any::<&ringraft_bench::steps::AcknowledgedWrite>() { let _: *const (u32, u64) = it; }
}

fn ringraft_bench_119() {
    if let ringraft_bench::steps::ClassReport { writes: it, .. } = any::<&ringraft_bench::steps::ClassReport>() { let _: *const usize = it; }
    if let ringraft_bench::steps::ClassReport { mean_us: it, .. } = any::<&ringraft_bench::steps::ClassReport>() { let _: *const f64 = it; }
    if let ringraft_bench::steps::ClassReport { steps: it, .. } = any::<&ringraft_bench::steps::ClassReport>() { let _: *const std::vec::Vec<ringraft_bench::steps::StepReport> = it; }
}

fn ringraft_bench_120() {
    if let ringraft_bench::steps::StepReport { step: it, .. } = any::<&ringraft_bench::steps::StepReport>() { let _: *const ringraft_bench::steps::WriteStep = it; }
    if let ringraft_bench::steps::StepReport { node: it, .. } = any::<&ringraft_bench::steps::StepReport>() { let _: *const std::option::Option<u64> = it; }
    if let ringraft_bench::steps::StepReport { mean_us: it, .. } = any::<&ringraft_bench::steps::StepReport>() { let _: *const f64 = it; }
}

fn ringraft_bench_121() {
    if let ringraft_bench::steps::StepsReport { writes: it, .. } = any::<&ringraft_bench::steps::StepsReport>() { let _: *const usize = it; }
    if let ringraft_bench::steps::StepsReport { median: it, .. } = any::<&ringraft_bench::steps::StepsReport>() { let _: *const ringraft_bench::steps::ClassReport = it; }
    if let ringraft_bench::steps::StepsReport { slowest: it, .. } = any::<&ringraft_bench::steps::StepsReport>() { let _: *const ringraft_bench::steps::ClassReport = it; }
}

fn ringraft_bench_123() {
    let _: &usize = &ringraft_bench::steps::WRITES_MAX;
}

fn ringraft_bench_126() {
    || { let _: std::string::String = ringraft_bench::steps::format(any::<&ringraft_bench::steps::StepsReport>()); };
}

fn ringraft_bench_127() {
    || { let _: std::vec::Vec<ringraft_bench::steps::Traced> = ringraft_bench::steps::join(any::<Vec<&ringraft_bench::steps::AcknowledgedWrite>>(), any::<&[(u64, std::vec::Vec<ringraft_net::wire::EntryTimes>)]>(), any::<i64>()); };
}

fn ringraft_bench_128() {
    || { let _: std::option::Option<ringraft_bench::steps::StepsReport> = ringraft_bench::steps::report(any::<std::vec::Vec<ringraft_bench::steps::Traced>>()); };
}

fn ringraft_bench_129() {
    || { let _: std::option::Option<std::string::String> = ringraft_bench::steps::slowest_waited_for(any::<&ringraft_bench::steps::StepsReport>()); };
}

fn ringraft_bench_131() {
    if let ringraft_bench::system::DeviceCounters { writes: it, .. } = any::<&ringraft_bench::system::DeviceCounters>() { let _: *const u64 = it; }
    if let ringraft_bench::system::DeviceCounters { written_bytes: it, .. } = any::<&ringraft_bench::system::DeviceCounters>() { let _: *const u64 = it; }
    if let ringraft_bench::system::DeviceCounters { flushes: it, .. } = any::<&ringraft_bench::system::DeviceCounters>() { let _: *const u64 = it; }
}

fn ringraft_bench_132() {
    if let ringraft_bench::system::DeviceNumber { major: it, .. } = any::<&ringraft_bench::system::DeviceNumber>() { let _: *const u64 = it; }
    if let ringraft_bench::system::DeviceNumber { minor: it, .. } = any::<&ringraft_bench::system::DeviceNumber>() { let _: *const u64 = it; }
    || { let _: std::string::String = <ringraft_bench::system::DeviceNumber>::sysfs(any::<ringraft_bench::system::DeviceNumber>()); };
}

fn ringraft_bench_133() {
    if let ringraft_bench::system::ResourceSample { completed: it, .. } = any::<&ringraft_bench::system::ResourceSample>() { let _: *const u64 = it; }
    if let ringraft_bench::system::ResourceSample { server_cpu_us: it, .. } = any::<&ringraft_bench::system::ResourceSample>() { let _: *const std::option::Option<u64> = it; }
    if let ringraft_bench::system::ResourceSample { node_cpu_us: it, .. } = any::<&ringraft_bench::system::ResourceSample>() { let _: *const std::vec::Vec<std::option::Option<u64>> = it; }
    if let ringraft_bench::system::ResourceSample { server_written_bytes: it, .. } = any::<&ringraft_bench::system::ResourceSample>() { let _: *const std::option::Option<u64> = it; }
    if let ringraft_bench::system::ResourceSample { server_rss_bytes: it, .. } = any::<&ringraft_bench::system::ResourceSample>() { let _: *const std::option::Option<u64> = it; }
    if let ringraft_bench::system::ResourceSample { server_rss_peak_bytes: it, .. } = any::<&ringraft_bench::system::ResourceSample>() { let _: *const std::option::Option<u64> = it; }
    if let ringraft_bench::system::ResourceSample { generator_cpu_us: it, .. } = any::<&ringraft_bench::system::ResourceSample>() { let _: *const u64 = it; }
    if let ringraft_bench::system::ResourceSample { machine_cpu_us: it, .. } = any::<&ringraft_bench::system::ResourceSample>() { let _: *const std::option::Option<u64> = it; }
    if let ringraft_bench::system::ResourceSample { machine_steal_us: it, .. } = any::<&ringraft_bench::system::ResourceSample>() { let _: *const std::option::Option<u64> = it; }
    if let ringraft_bench::system::ResourceSample { device: it, .. } = any::<&ringraft_bench::system::ResourceSample>() { let _: *const std::option::Option<ringraft_bench::system::DeviceCounters> = it; }
}

fn ringraft_bench_134() {
    || { let _: ringraft_bench::system::Sampler = <ringraft_bench::system::Sampler>::new(any::<&[ringraft_bench::ServerProcess]>()); };
    || { let _: &[ringraft_bench::ServerProcess] = <ringraft_bench::system::Sampler>::servers(any::<&ringraft_bench::system::Sampler>()); };
    || { let _: &std::collections::BTreeSet<ringraft_bench::system::DeviceNumber> = <ringraft_bench::system::Sampler>::devices(any::<&ringraft_bench::system::Sampler>()); };
    || { let _: bool = <ringraft_bench::system::Sampler>::is_on_disk_of(any::<&ringraft_bench::system::Sampler>(), any::<&std::path::Path>()); };
    || { let _: ringraft_bench::system::ResourceSample = <ringraft_bench::system::Sampler>::sample(any::<&ringraft_bench::system::Sampler>(), any::<u64>()); };
}

fn ringraft_bench_135() {
    || { let _: std::vec::Vec<ringraft_bench::ServerProcess> = ringraft_bench::system::listening_processes(any::<&[std::net::SocketAddr]>()); };
}

fn ringraft_bench_136() {
    || { let _: std::option::Option<u64> = ringraft_bench::system::steal_us(); };
}

fn ringraft_bench_137() {
    || { let _: u64 = ringraft_bench::system::waited_for_processor_us(); };
}

fn ringraft_bench_139() {
    || { let _: std::string::String = ringraft_bench::table::format(any::<&ringraft_bench::BenchReport>()); };
}

fn ringraft_bench_142() {
    if let ringraft_bench::targets::Completion { tag: it, .. } = any::<&ringraft_bench::targets::Completion>() { let _: *const u64 = it; }
    if let ringraft_bench::targets::Completion { at_ns: it, .. } = any::<&ringraft_bench::targets::Completion>() { let _: *const u64 = it; }
    if let ringraft_bench::targets::Completion { result: it, .. } = any::<&ringraft_bench::targets::Completion>() { let _: *const std::result::Result<ringraft_bench::targets::Observation, ringraft_bench::recorder::ErrorKind> = it; }
    if let ringraft_bench::targets::Completion { entry: it, .. } = any::<&ringraft_bench::targets::Completion>() { let _: *const std::option::Option<(u32, u64)> = it; }
}

fn ringraft_bench_144() {
    if let ringraft_bench::targets::Observation::Value { length: it, .. } = any::<&ringraft_bench::targets::Observation>() { let _: *const usize = it; }
    if let ringraft_bench::targets::Observation::Value { mark: it, .. } = any::<&ringraft_bench::targets::Observation>() { let _: *const u64 = it; }
}

fn ringraft_bench_145() {
    if let ringraft_bench::targets::TargetError::Address { address: it, .. } = any::<&ringraft_bench::targets::TargetError>() { let _: *const std::string::String = it; }
    if let ringraft_bench::targets::TargetError::Address { reason: it, .. } = any::<&ringraft_bench::targets::TargetError>() { let _: *const std::string::String = it; }
    if let ringraft_bench::targets::TargetError::Connect { address: it, .. } = any::<&ringraft_bench::targets::TargetError>() { let _: *const std::string::String = it; }
    if let ringraft_bench::targets::TargetError::Connect { reason: it, .. } = any::<&ringraft_bench::targets::TargetError>() { let _: *const std::string::String = it; }
    if let ringraft_bench::targets::TargetError::Handshake { address: it, .. } = any::<&ringraft_bench::targets::TargetError>() { let _: *const std::string::String = it; }
    if let ringraft_bench::targets::TargetError::Handshake { reason: it, .. } = any::<&ringraft_bench::targets::TargetError>() { let _: *const std::string::String = it; }
    if let ringraft_bench::targets::TargetError::Loop { 0: it, .. } = any::<&ringraft_bench::targets::TargetError>() { let _: *const std::io::Error = it; }
}

fn ringraft_bench_146() {
    if let ringraft_bench::targets::TargetFacts { nodes: it, .. } = any::<&ringraft_bench::targets::TargetFacts>() { let _: *const usize = it; }
    if let ringraft_bench::targets::TargetFacts { groups: it, .. } = any::<&ringraft_bench::targets::TargetFacts>() { let _: *const std::option::Option<u32> = it; }
    if let ringraft_bench::targets::TargetFacts { connections: it, .. } = any::<&ringraft_bench::targets::TargetFacts>() { let _: *const usize = it; }
    if let ringraft_bench::targets::TargetFacts { settings: it, .. } = any::<&ringraft_bench::targets::TargetFacts>() { let _: *const std::collections::BTreeMap<std::string::String, std::string::String> = it; }
    if let ringraft_bench::targets::TargetFacts { warnings: it, .. } = any::<&ringraft_bench::targets::TargetFacts>() { let _: *const std::vec::Vec<std::string::String> = it; }
}

fn ringraft_bench_157() {
    if let ringraft_bench::targets::http1::Response { status: it, .. } = any::<&ringraft_bench::targets::http1::Response>() { let _: *const u16 = it; }
    if let ringraft_bench::targets::http1::Response { body: it, .. } = any::<&ringraft_bench::targets::http1::Response>() { let _: *const &[u8] = it; }
}

fn ringraft_bench_158() {
    || { let _: () = ringraft_bench::targets::http1::encode_delete(any::<&mut std::vec::Vec<u8>>(), any::<&[u8]>()); };
}

fn ringraft_bench_159() {
    || { let _: () = ringraft_bench::targets::http1::encode_get(any::<&mut std::vec::Vec<u8>>(), any::<&[u8]>(), any::<&str>()); };
}

fn ringraft_bench_160() {
    || { let _: () = ringraft_bench::targets::http1::encode_put(any::<&mut std::vec::Vec<u8>>(), any::<&[u8]>(), any::<&[u8]>()); };
}

fn ringraft_bench_161() {
    || { let _: std::result::Result<std::option::Option<(ringraft_bench::targets::http1::Response, usize)>, ringraft_bench::targets::http1::HttpError> = ringraft_bench::targets::http1::parse(any::<&[u8]>()); };
}

fn ringraft_bench_165() {
    || { let _: std::result::Result<ringraft_bench::targets::pipelined::PipelinedTarget<ringraft_bench::targets::redis::RedisWire>, ringraft_bench::targets::TargetError> = <ringraft_bench::targets::pipelined::PipelinedTarget<ringraft_bench::targets::redis::RedisWire>>::connect(any::<&str>(), any::<usize>(), any::<ringraft_bench::clock::MonotonicClock>()); };
    || { let _: std::result::Result<ringraft_bench::targets::pipelined::PipelinedTarget<ringraft_bench::targets::redis::RedisWire>, ringraft_bench::targets::TargetError> = <ringraft_bench::targets::pipelined::PipelinedTarget<ringraft_bench::targets::redis::RedisWire>>::connect_to_leader(any::<&[std::string::String]>(), any::<usize>(), any::<ringraft_bench::clock::MonotonicClock>()); };
    || { let _: std::result::Result<ringraft_bench::targets::pipelined::PipelinedTarget<ringraft_bench::targets::ringraft_http::HttpWire>, ringraft_bench::targets::TargetError> = <ringraft_bench::targets::pipelined::PipelinedTarget<ringraft_bench::targets::ringraft_http::HttpWire>>::connect(any::<&[std::string::String]>(), any::<usize>(), any::<ringraft_net::wire::Consistency>(), any::<ringraft_bench::clock::MonotonicClock>()); };
}

fn ringraft_bench_172() {
    if let ringraft_bench::targets::resp::RespReply::Simple { 0: it, .. } = any::<&ringraft_bench::targets::resp::RespReply>() { let _: *const &[u8] = it; }
    if let ringraft_bench::targets::resp::RespReply::Error { 0: it, .. } = any::<&ringraft_bench::targets::resp::RespReply>() { let _: *const &[u8] = it; }
    if let ringraft_bench::targets::resp::RespReply::Integer { 0: it, .. } = any::<&ringraft_bench::targets::resp::RespReply>() { let _: *const i64 = it; }
    if let ringraft_bench::targets::resp::RespReply::Bulk { 0: it, .. } = any::<&ringraft_bench::targets::resp::RespReply>() { let _: *const std::option::Option<&[u8]> = it; }
    if let ringraft_bench::targets::resp::RespReply::Array { 0: it, .. } = any::<&ringraft_bench::targets::resp::RespReply>() { let _: *const usize = it; }
}

fn ringraft_bench_173() {
    || { let _: () = ringraft_bench::targets::resp::encode(any::<&mut std::vec::Vec<u8>>(), any::<&[&[u8]]>()); };
}

fn ringraft_bench_174() {
    || { let _: std::result::Result<std::option::Option<(ringraft_bench::targets::resp::RespReply, usize)>, ringraft_bench::targets::resp::RespError> = ringraft_bench::targets::resp::parse(any::<&[u8]>()); };
}

fn ringraft_bench_176() {
    || { let _: std::result::Result<ringraft_bench::targets::ringraft::RingraftTarget, ringraft_bench::targets::TargetError> = <ringraft_bench::targets::ringraft::RingraftTarget>::connect(any::<&[std::string::String]>(), any::<usize>(), any::<ringraft_net::wire::Consistency>(), any::<std::time::Duration>(), any::<&ringraft_net::tls::Tls>(), any::<ringraft_bench::clock::MonotonicClock>()); };
}

fn ringraft_bench_178() {
    if let ringraft_bench::targets::ringraft_grpc::RingraftApi { consistency: it, .. } = any::<&ringraft_bench::targets::ringraft_grpc::RingraftApi>() { let _: *const ringraft_net::wire::Consistency = it; }
}

fn ringraft_bench_184() {
    || { let _: std::io::Result<ringraft_bench::targets::socket::BufferedSocket> = <ringraft_bench::targets::socket::BufferedSocket>::connect(any::<std::net::SocketAddr>(), any::<std::time::Duration>()); };
    || { let _: std::io::Result<ringraft_bench::targets::socket::BufferedSocket> = <ringraft_bench::targets::socket::BufferedSocket>::begin(any::<std::net::SocketAddr>()); };
    || { let _: std::io::Result<bool> = <ringraft_bench::targets::socket::BufferedSocket>::established(any::<&ringraft_bench::targets::socket::BufferedSocket>()); };
    || { let _: () = <ringraft_bench::targets::socket::BufferedSocket>::secure(any::<&mut ringraft_bench::targets::socket::BufferedSocket>(), any::<ringraft_net::tls::Session>()); };
    || { let _: std::io::Result<bool> = <ringraft_bench::targets::socket::BufferedSocket>::greeted(any::<&mut ringraft_bench::targets::socket::BufferedSocket>(), any::<&ringraft_bench::targets::socket::Poller>(), any::<u64>()); };
    || { let _: bool = <ringraft_bench::targets::socket::BufferedSocket>::has_room(any::<&ringraft_bench::targets::socket::BufferedSocket>()); };
    || { let _: &mut std::vec::Vec<u8> = <ringraft_bench::targets::socket::BufferedSocket>::output(any::<&mut ringraft_bench::targets::socket::BufferedSocket>()); };
    || { let _: std::io::Result<()> = <ringraft_bench::targets::socket::BufferedSocket>::flush(any::<&mut ringraft_bench::targets::socket::BufferedSocket>(), any::<&ringraft_bench::targets::socket::Poller>(), any::<u64>()); };
    || { let _: std::io::Result<usize> = <ringraft_bench::targets::socket::BufferedSocket>::write(any::<&mut ringraft_bench::targets::socket::BufferedSocket>(), any::<&[u8]>(), any::<&ringraft_bench::targets::socket::Poller>(), any::<u64>()); };
    || { let _: bool = <ringraft_bench::targets::socket::BufferedSocket>::is_blocked(any::<&ringraft_bench::targets::socket::BufferedSocket>()); };
    || { let _: std::io::Result<bool> = <ringraft_bench::targets::socket::BufferedSocket>::fill(any::<&mut ringraft_bench::targets::socket::BufferedSocket>()); };
    || { let _: &[u8] = <ringraft_bench::targets::socket::BufferedSocket>::input(any::<&ringraft_bench::targets::socket::BufferedSocket>()); };
    || { let _: () = <ringraft_bench::targets::socket::BufferedSocket>::consume(any::<&mut ringraft_bench::targets::socket::BufferedSocket>(), any::<usize>()); };
}

fn ringraft_bench_185() {
    || { let _: std::io::Result<ringraft_bench::targets::socket::Poller> = <ringraft_bench::targets::socket::Poller>::new(); };
    || { let _: std::io::Result<()> = <ringraft_bench::targets::socket::Poller>::wait(any::<&mut ringraft_bench::targets::socket::Poller>(), any::<std::time::Duration>(), any::<&mut std::vec::Vec<u64>>()); };
    || { let _: std::io::Result<()> = <ringraft_bench::targets::socket::Poller>::add(any::<&ringraft_bench::targets::socket::Poller>(), any::<&ringraft_bench::targets::socket::BufferedSocket>(), any::<u64>()); };
    || { let _: std::io::Result<()> = <ringraft_bench::targets::socket::Poller>::add_connecting(any::<&ringraft_bench::targets::socket::Poller>(), any::<&mut ringraft_bench::targets::socket::BufferedSocket>(), any::<u64>()); };
}

fn ringraft_bench_186() {
    || { let _: std::result::Result<std::net::SocketAddr, ringraft_bench::targets::TargetError> = ringraft_bench::targets::socket::resolve(any::<&str>()); };
}

fn ringraft_bench_188() {
    if let ringraft_bench::verdict::Tail { latency: it, .. } = any::<&ringraft_bench::verdict::Tail>() { let _: *const &ringraft_bench::figures::LatencyPercentiles = it; }
    if let ringraft_bench::verdict::Tail { is_open_loop: it, .. } = any::<&ringraft_bench::verdict::Tail>() { let _: *const bool = it; }
    if let ringraft_bench::verdict::Tail { steal_percent: it, .. } = any::<&ringraft_bench::verdict::Tail>() { let _: *const std::option::Option<f64> = it; }
    if let ringraft_bench::verdict::Tail { steal_ordered_percent: it, .. } = any::<&ringraft_bench::verdict::Tail>() { let _: *const std::option::Option<u8> = it; }
    if let ringraft_bench::verdict::Tail { slowest_waited_for: it, .. } = any::<&ringraft_bench::verdict::Tail>() { let _: *const std::option::Option<std::string::String> = it; }
}

fn ringraft_bench_189() {
    || { let _: std::option::Option<std::string::String> = ringraft_bench::verdict::verdict(any::<&ringraft_bench::verdict::Tail>(), any::<&ringraft_bench::machine::MachineReport>()); };
}

fn ringraft_bench_191() {
    let _: &u64 = &ringraft_bench::workload::KEYS_MAX;
}

fn ringraft_bench_192() {
    let _: &usize = &ringraft_bench::workload::KEY_BYTES;
}

fn ringraft_bench_193() {
    let _: &&str = &ringraft_bench::workload::KEY_PREFIX;
}

fn ringraft_bench_196() {
    if let ringraft_bench::workload::Operation { kind: it, .. } = any::<&ringraft_bench::workload::Operation>() { let _: *const ringraft_bench::workload::OperationKind = it; }
    if let ringraft_bench::workload::Operation { key: it, .. } = any::<&ringraft_bench::workload::Operation>() { let _: *const &[u8; 16] = it; }
    if let ringraft_bench::workload::Operation { value: it, .. } = any::<&ringraft_bench::workload::Operation>() { let _: *const &[u8] = it; }
}

fn ringraft_bench_197() {
    let _: &[(ringraft_bench::workload::OperationKind, &str); 3] = &<ringraft_bench::workload::OperationKind>::NAMED;
}

fn ringraft_bench_198() {
    || { let _: ringraft_bench::workload::Workload = <ringraft_bench::workload::Workload>::new(any::<ringraft_bench::workload::WorkloadOptions>()); };
    || { let _: () = <ringraft_bench::workload::Workload>::advance(any::<&mut ringraft_bench::workload::Workload>()); };
    || { let _: () = <ringraft_bench::workload::Workload>::put_of(any::<&mut ringraft_bench::workload::Workload>(), any::<u64>()); };
    || { let _: ringraft_bench::workload::Operation = <ringraft_bench::workload::Workload>::current(any::<&ringraft_bench::workload::Workload>()); };
    || { let _: u64 = <ringraft_bench::workload::Workload>::current_mark(any::<&ringraft_bench::workload::Workload>()); };
    || { let _: &ringraft_bench::workload::WorkloadOptions = <ringraft_bench::workload::Workload>::options(any::<&ringraft_bench::workload::Workload>()); };
}

fn ringraft_bench_199() {
    if let ringraft_bench::workload::WorkloadOptions { first_key: it, .. } = any::<&ringraft_bench::workload::WorkloadOptions>() { let _: *const u64 = it; }
    if let ringraft_bench::workload::WorkloadOptions { keys: it, .. } = any::<&ringraft_bench::workload::WorkloadOptions>() { let _: *const u64 = it; }
    if let ringraft_bench::workload::WorkloadOptions { distribution: it, .. } = any::<&ringraft_bench::workload::WorkloadOptions>() { let _: *const ringraft_bench::workload::KeyDistribution = it; }
    if let ringraft_bench::workload::WorkloadOptions { value_bytes: it, .. } = any::<&ringraft_bench::workload::WorkloadOptions>() { let _: *const usize = it; }
    if let ringraft_bench::workload::WorkloadOptions { read_percent: it, .. } = any::<&ringraft_bench::workload::WorkloadOptions>() { let _: *const u8 = it; }
    if let ringraft_bench::workload::WorkloadOptions { deletes: it, .. } = any::<&ringraft_bench::workload::WorkloadOptions>() { let _: *const bool = it; }
    if let ringraft_bench::workload::WorkloadOptions { seed: it, .. } = any::<&ringraft_bench::workload::WorkloadOptions>() { let _: *const u64 = it; }
}

fn ringraft_bench_200() {
    let _: &f64 = &ringraft_bench::workload::ZIPF_EXPONENT;
}

fn ringraft_bench_201() {
    || { let _: u64 = ringraft_bench::workload::mark_of(any::<&[u8]>()); };
}

fn ringraft_bench_202() {
    || { let _: std::option::Option<u64> = ringraft_bench::workload::number_of(any::<&[u8]>()); };
}

fn ringraft_engine_1() {
    if let ringraft_engine::address::Address { port: it, .. } = any::<&ringraft_engine::address::Address>() { let _: *const u16 = it; }
    || { let _: std::string::String = <ringraft_engine::address::Address>::of_shard(any::<&ringraft_engine::address::Address>(), any::<u16>()); };
    || { let _: bool = <ringraft_engine::address::Address>::is_loopback(any::<&ringraft_engine::address::Address>()); };
}

fn ringraft_engine_3() {
    if let ringraft_engine::config::ClusterId { 0: it, .. } = any::<&ringraft_engine::config::ClusterId>() { let _: *const [u8; 16] = it; }
}

fn ringraft_engine_4() {
    if let ringraft_engine::config::Collector { 0: it, .. } = any::<&ringraft_engine::config::Collector>() { let _: *const ringraft_engine::address::Address = it; }
}

fn ringraft_engine_5() {
    if let ringraft_engine::config::Cpus { 0: it, .. } = any::<&ringraft_engine::config::Cpus>() { let _: *const std::vec::Vec<u16> = it; }
}

fn ringraft_engine_8() {
    || { let _: ringraft_engine::config::Format = <ringraft_engine::config::Format>::of(any::<&std::path::Path>()); };
}

fn ringraft_engine_10() {
    if let ringraft_engine::config::LogLevel { 0: it, .. } = any::<&ringraft_engine::config::LogLevel>() { let _: *const std::string::String = it; }
}

fn ringraft_engine_11() {
    if let ringraft_engine::config::Moved { 0: it, .. } = any::<&ringraft_engine::config::Moved>() { let _: *const std::vec::Vec<(ringraft_engine::address::Address, ringraft_engine::address::Address)> = it; }
}

fn ringraft_engine_12() {
    if let ringraft_engine::config::NodeArgs { config: it, .. } = any::<&ringraft_engine::config::NodeArgs>() { let _: *const std::option::Option<std::path::PathBuf> = it; }
    if let ringraft_engine::config::NodeArgs { init: it, .. } = any::<&ringraft_engine::config::NodeArgs>() { let _: *const bool = it; }
    if let ringraft_engine::config::NodeArgs { settings: it, .. } = any::<&ringraft_engine::config::NodeArgs>() { let _: *const ringraft_engine::config::GivenSettings = it; }
    if let ringraft_engine::config::NodeArgs { documents: it, .. } = any::<&ringraft_engine::config::NodeArgs>() { let _: *const ringraft_engine::config::ForeignFlags = it; }
    || { let _: std::result::Result<ringraft_engine::config::Resolved, ringraft_engine::config::NodeConfigError> = <ringraft_engine::config::NodeArgs>::resolve(any::<&ringraft_engine::config::NodeArgs>()); };
    || { let _: std::result::Result<ringraft_engine::config::Resolved, ringraft_engine::config::NodeConfigError> = <ringraft_engine::config::NodeArgs>::resolve_file(any::<&ringraft_engine::config::NodeArgs>()); };
    || { let _: std::result::Result<(ringraft_engine::config::ValidNodeConfig, std::vec::Vec<std::string::String>), ringraft_engine::config::NodeConfigError> = <ringraft_engine::config::NodeArgs>::load(any::<&ringraft_engine::config::NodeArgs>()); };
    || { let _: std::result::Result<(ringraft_engine::config::ValidNodeConfig, std::vec::Vec<std::string::String>), ringraft_engine::config::NodeConfigError> = <ringraft_engine::config::NodeArgs>::load_within(any::<&ringraft_engine::config::NodeArgs>(), any::<u64>()); };
}

fn ringraft_engine_13() {
    if let ringraft_engine::config::NodeConfig { init: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const bool = it; }
    if let ringraft_engine::config::NodeConfig { cluster_id: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const ringraft_engine::config::ClusterId = it; }
    if let ringraft_engine::config::NodeConfig { data_dir: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const std::path::PathBuf = it; }
    if let ringraft_engine::config::NodeConfig { wal_dir: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const std::option::Option<std::path::PathBuf> = it; }
    if let ringraft_engine::config::NodeConfig { peers: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const ringraft_engine::config::Peers = it; }
    if let ringraft_engine::config::NodeConfig { listen: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const std::option::Option<ringraft_engine::address::Address> = it; }
    if let ringraft_engine::config::NodeConfig { moved: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const ringraft_engine::config::Moved = it; }
    if let ringraft_engine::config::NodeConfig { http_address: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const std::option::Option<ringraft_engine::address::Address> = it; }
    if let ringraft_engine::config::NodeConfig { grpc_address: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const std::option::Option<ringraft_engine::address::Address> = it; }
    if let ringraft_engine::config::NodeConfig { metrics_address: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const std::option::Option<ringraft_engine::address::Address> = it; }
    if let ringraft_engine::config::NodeConfig { pprof_address: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const std::option::Option<ringraft_engine::address::Address> = it; }
    if let ringraft_engine::config::NodeConfig { http_proxy: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const ringraft_engine::config::Switch = it; }
    if let ringraft_engine::config::NodeConfig { tracing_enabled: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const ringraft_engine::config::Switch = it; }
    if let ringraft_engine::config::NodeConfig { tracing_endpoint: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const ringraft_engine::config::Collector = it; }
    if let ringraft_engine::config::NodeConfig { tracing_service_name: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const ringraft_engine::config::ServiceName = it; }
    if let ringraft_engine::config::NodeConfig { tracing_sample_ratio: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const ringraft_engine::config::Ratio = it; }
    if let ringraft_engine::config::NodeConfig { tls: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const ringraft_net::tls::Mode = it; }
    if let ringraft_engine::config::NodeConfig { open_network: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const ringraft_engine::config::Switch = it; }
    if let ringraft_engine::config::NodeConfig { tls_certificate: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const std::option::Option<std::path::PathBuf> = it; }
    if let ringraft_engine::config::NodeConfig { tls_key: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const std::option::Option<std::path::PathBuf> = it; }
    if let ringraft_engine::config::NodeConfig { tls_authorities: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const std::option::Option<std::path::PathBuf> = it; }
    if let ringraft_engine::config::NodeConfig { audit_file: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const std::option::Option<std::path::PathBuf> = it; }
    if let ringraft_engine::config::NodeConfig { lease_reads: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const ringraft_engine::config::Switch = it; }
    if let ringraft_engine::config::NodeConfig { scripts: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const ringraft_engine::config::Switch = it; }
    if let ringraft_engine::config::NodeConfig { flush_method: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const ringraft_engine::config::FlushMethod = it; }
    if let ringraft_engine::config::NodeConfig { repair: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const ringraft_engine::config::Repair = it; }
    if let ringraft_engine::config::NodeConfig { cpus: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const ringraft_engine::config::Cpus = it; }
    if let ringraft_engine::config::NodeConfig { log_level: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const ringraft_engine::config::LogLevel = it; }
    if let ringraft_engine::config::NodeConfig { id: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u64 = it; }
    if let ringraft_engine::config::NodeConfig { groups: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u32 = it; }
    if let ringraft_engine::config::NodeConfig { replication_factor: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u32 = it; }
    if let ringraft_engine::config::NodeConfig { shards: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u16 = it; }
    if let ringraft_engine::config::NodeConfig { tick_ms: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u64 = it; }
    if let ringraft_engine::config::NodeConfig { heartbeat_ticks: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u32 = it; }
    if let ringraft_engine::config::NodeConfig { election_ticks_min: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u32 = it; }
    if let ringraft_engine::config::NodeConfig { election_ticks_max: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u32 = it; }
    if let ringraft_engine::config::NodeConfig { leader_priority: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u32 = it; }
    if let ringraft_engine::config::NodeConfig { lease_drift_percent: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u32 = it; }
    if let ringraft_engine::config::NodeConfig { block_bytes: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u32 = it; }
    if let ringraft_engine::config::NodeConfig { segment_bytes: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u64 = it; }
    if let ringraft_engine::config::NodeConfig { segments_max: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u32 = it; }
    if let ringraft_engine::config::NodeConfig { segment_pool: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u32 = it; }
    if let ringraft_engine::config::NodeConfig { flushes_in_flight_max: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u32 = it; }
    if let ringraft_engine::config::NodeConfig { commit_delay_max_us: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u64 = it; }
    if let ringraft_engine::config::NodeConfig { batch_bytes_max: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u64 = it; }
    if let ringraft_engine::config::NodeConfig { backlog_bytes_max: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u64 = it; }
    if let ringraft_engine::config::NodeConfig { memory_bytes_max: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u64 = it; }
    if let ringraft_engine::config::NodeConfig { cache_bytes_max: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u64 = it; }
    if let ringraft_engine::config::NodeConfig { entry_bytes_max: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u32 = it; }
    if let ringraft_engine::config::NodeConfig { append_bytes_max: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u32 = it; }
    if let ringraft_engine::config::NodeConfig { inflight_bytes_max: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u64 = it; }
    if let ringraft_engine::config::NodeConfig { uncommitted_bytes_max: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u64 = it; }
    if let ringraft_engine::config::NodeConfig { key_bytes_max: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u32 = it; }
    if let ringraft_engine::config::NodeConfig { value_bytes_max: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u32 = it; }
    if let ringraft_engine::config::NodeConfig { request_bytes_max: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u32 = it; }
    if let ringraft_engine::config::NodeConfig { operations_max: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u32 = it; }
    if let ringraft_engine::config::NodeConfig { sessions_max: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u32 = it; }
    if let ringraft_engine::config::NodeConfig { session_window_max: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u32 = it; }
    if let ringraft_engine::config::NodeConfig { sessions_bytes_max: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u64 = it; }
    if let ringraft_engine::config::NodeConfig { connections_max: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u32 = it; }
    if let ringraft_engine::config::NodeConfig { connections_per_address_max: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u32 = it; }
    if let ringraft_engine::config::NodeConfig { reply_bytes_max: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u64 = it; }
    if let ringraft_engine::config::NodeConfig { proposals_max: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u32 = it; }
    if let ringraft_engine::config::NodeConfig { peer_queue_bytes_max: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u64 = it; }
    if let ringraft_engine::config::NodeConfig { spin_before_park_us: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u64 = it; }
    if let ringraft_engine::config::NodeConfig { io_memory_bytes: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u64 = it; }
    if let ringraft_engine::config::NodeConfig { io_ring_depth: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u32 = it; }
    if let ringraft_engine::config::NodeConfig { catch_up_bytes_per_second: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u64 = it; }
    if let ringraft_engine::config::NodeConfig { catch_up_bytes: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u64 = it; }
    if let ringraft_engine::config::NodeConfig { snapshot_log_bytes: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u64 = it; }
    if let ringraft_engine::config::NodeConfig { snapshot_state_percent: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u32 = it; }
    if let ringraft_engine::config::NodeConfig { snapshot_log_entries: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u64 = it; }
    if let ringraft_engine::config::NodeConfig { snapshot_segments: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u32 = it; }
    if let ringraft_engine::config::NodeConfig { snapshot_write_bytes_per_second: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u64 = it; }
    if let ringraft_engine::config::NodeConfig { snapshot_send_bytes_per_second: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u64 = it; }
    if let ringraft_engine::config::NodeConfig { snapshot_streams_max: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u32 = it; }
    if let ringraft_engine::config::NodeConfig { watch_ring_bytes: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u64 = it; }
    if let ringraft_engine::config::NodeConfig { watches_max: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u32 = it; }
    if let ringraft_engine::config::NodeConfig { disk_stall_ms: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u64 = it; }
    if let ringraft_engine::config::NodeConfig { scrub_interval_ms: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u64 = it; }
    if let ringraft_engine::config::NodeConfig { repair_pause_ms: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u64 = it; }
    if let ringraft_engine::config::NodeConfig { watchdog_ms: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u64 = it; }
    if let ringraft_engine::config::NodeConfig { http_connections_max: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u32 = it; }
    if let ringraft_engine::config::NodeConfig { http_requests_max: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u32 = it; }
    if let ringraft_engine::config::NodeConfig { http_answers_bytes_max: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u64 = it; }
    if let ringraft_engine::config::NodeConfig { http_write_timeout_ms: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u64 = it; }
    if let ringraft_engine::config::NodeConfig { http_head_timeout_ms: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u64 = it; }
    if let ringraft_engine::config::NodeConfig { http_request_timeout_ms: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u64 = it; }
    if let ringraft_engine::config::NodeConfig { digest_ms: it, .. } = any::<&ringraft_engine::config::NodeConfig>() { let _: *const u64 = it; }
    || { let _: std::result::Result<(), ringraft_engine::config::NodeConfigError> = <ringraft_engine::config::NodeConfig>::assign_file(any::<&mut ringraft_engine::config::NodeConfig>(), any::<&std::path::Path>(), any::<&str>()); };
    || { let _: u64 = <ringraft_engine::config::NodeConfig>::memory_budget_bytes(any::<&ringraft_engine::config::NodeConfig>()); };
    || { let _: ringraft_engine::limits::Limits = <ringraft_engine::config::NodeConfig>::limits(any::<&ringraft_engine::config::NodeConfig>()); };
    || { let _: std::result::Result<ringraft_engine::config::ValidNodeConfig, ringraft_engine::config::NodeConfigError> = <ringraft_engine::config::NodeConfig>::validate(any::<ringraft_engine::config::NodeConfig>()); };
    || { let _: std::vec::Vec<&str> = <ringraft_engine::config::NodeConfig>::missing(any::<&ringraft_engine::config::NodeConfig>()); };
    || { let _: u64 = <ringraft_engine::config::NodeConfig>::election_timeout_min_ms(any::<&ringraft_engine::config::NodeConfig>()); };
    || { let _: u64 = <ringraft_engine::config::NodeConfig>::election_timeout_max_ms(any::<&ringraft_engine::config::NodeConfig>()); };
    || { let _: std::vec::Vec<(&str, std::string::String)> = <ringraft_engine::config::NodeConfig>::values(any::<&ringraft_engine::config::NodeConfig>()); };
}

fn ringraft_engine_14() {
    if let ringraft_engine::config::NodeConfigError::Value { key: it, .. } = any::<&ringraft_engine::config::NodeConfigError>() { let _: *const &str = it; }
    if let ringraft_engine::config::NodeConfigError::Value { value: it, .. } = any::<&ringraft_engine::config::NodeConfigError>() { let _: *const std::string::String = it; }
    if let ringraft_engine::config::NodeConfigError::Value { origin: it, .. } = any::<&ringraft_engine::config::NodeConfigError>() { let _: *const std::string::String = it; }
    if let ringraft_engine::config::NodeConfigError::Value { problem: it, .. } = any::<&ringraft_engine::config::NodeConfigError>() { let _: *const std::string::String = it; }
    if let ringraft_engine::config::NodeConfigError::Value { bounds: it, .. } = any::<&ringraft_engine::config::NodeConfigError>() { let _: *const &str = it; }
    if let ringraft_engine::config::NodeConfigError::Value { environment: it, .. } = any::<&ringraft_engine::config::NodeConfigError>() { let _: *const &str = it; }
    if let ringraft_engine::config::NodeConfigError::Missing { key: it, .. } = any::<&ringraft_engine::config::NodeConfigError>() { let _: *const &str = it; }
    if let ringraft_engine::config::NodeConfigError::Missing { text: it, .. } = any::<&ringraft_engine::config::NodeConfigError>() { let _: *const &str = it; }
    if let ringraft_engine::config::NodeConfigError::Missing { bounds: it, .. } = any::<&ringraft_engine::config::NodeConfigError>() { let _: *const &str = it; }
    if let ringraft_engine::config::NodeConfigError::Missing { environment: it, .. } = any::<&ringraft_engine::config::NodeConfigError>() { let _: *const &str = it; }
    if let ringraft_engine::config::NodeConfigError::UnknownKey { path: it, .. } = any::<&ringraft_engine::config::NodeConfigError>() { let _: *const std::path::PathBuf = it; }
    if let ringraft_engine::config::NodeConfigError::UnknownKey { key: it, .. } = any::<&ringraft_engine::config::NodeConfigError>() { let _: *const std::string::String = it; }
    if let ringraft_engine::config::NodeConfigError::UnknownKey { hint: it, .. } = any::<&ringraft_engine::config::NodeConfigError>() { let _: *const std::string::String = it; }
    if let ringraft_engine::config::NodeConfigError::File { path: it, .. } = any::<&ringraft_engine::config::NodeConfigError>() { let _: *const std::path::PathBuf = it; }
    if let ringraft_engine::config::NodeConfigError::File { problem: it, .. } = any::<&ringraft_engine::config::NodeConfigError>() { let _: *const std::string::String = it; }
    if let ringraft_engine::config::NodeConfigError::Foreign { name: it, .. } = any::<&ringraft_engine::config::NodeConfigError>() { let _: *const std::string::String = it; }
    if let ringraft_engine::config::NodeConfigError::Foreign { origin: it, .. } = any::<&ringraft_engine::config::NodeConfigError>() { let _: *const std::string::String = it; }
    if let ringraft_engine::config::NodeConfigError::Foreign { problem: it, .. } = any::<&ringraft_engine::config::NodeConfigError>() { let _: *const std::string::String = it; }
    if let ringraft_engine::config::NodeConfigError::Relation { 0: it, .. } = any::<&ringraft_engine::config::NodeConfigError>() { let _: *const std::string::String = it; }
    || { let _: bool = <ringraft_engine::config::NodeConfigError>::is_retryable(any::<&ringraft_engine::config::NodeConfigError>()); };
    || { let _: i32 = <ringraft_engine::config::NodeConfigError>::exit_code(any::<&ringraft_engine::config::NodeConfigError>()); };
}

fn ringraft_engine_15() {
    if let ringraft_engine::config::Peers { 0: it, .. } = any::<&ringraft_engine::config::Peers>() { let _: *const std::collections::BTreeMap<u64, ringraft_engine::address::Address> = it; }
    || { let _: _ = <ringraft_engine::config::Peers>::nodes(any::<&ringraft_engine::config::Peers>()); };
}

fn ringraft_engine_16() {
    if let ringraft_engine::config::Ratio { millionths: it, .. } = any::<&ringraft_engine::config::Ratio>() { let _: *const u32 = it; }
    || { let _: f64 = <ringraft_engine::config::Ratio>::fraction(any::<ringraft_engine::config::Ratio>()); };
}

fn ringraft_engine_18() {
    if let ringraft_engine::config::Resolved { config: it, .. } = any::<&ringraft_engine::config::Resolved>() { let _: *const ringraft_engine::config::NodeConfig = it; }
    if let ringraft_engine::config::Resolved { origins: it, .. } = any::<&ringraft_engine::config::Resolved>() { let _: *const std::collections::BTreeMap<&str, std::string::String> = it; }
    if let ringraft_engine::config::Resolved { warnings: it, .. } = any::<&ringraft_engine::config::Resolved>() { let _: *const std::vec::Vec<std::string::String> = it; }
    || { let _: std::result::Result<(), ringraft_engine::config::NodeConfigError> = <ringraft_engine::config::Resolved>::check(any::<&ringraft_engine::config::Resolved>()); };
}

fn ringraft_engine_19() {
    let _: &&[ringraft_engine::config::SettingInfo] = &ringraft_engine::config::SETTINGS;
}

fn ringraft_engine_20() {
    if let ringraft_engine::config::ServiceName { 0: it, .. } = any::<&ringraft_engine::config::ServiceName>() { let _: *const std::string::String = it; }
}

fn ringraft_engine_21() {
    if let ringraft_engine::config::SettingInfo { key: it, .. } = any::<&ringraft_engine::config::SettingInfo>() { let _: *const &str = it; }
    if let ringraft_engine::config::SettingInfo { environment: it, .. } = any::<&ringraft_engine::config::SettingInfo>() { let _: *const &str = it; }
    if let ringraft_engine::config::SettingInfo { text: it, .. } = any::<&ringraft_engine::config::SettingInfo>() { let _: *const &str = it; }
    if let ringraft_engine::config::SettingInfo { unit: it, .. } = any::<&ringraft_engine::config::SettingInfo>() { let _: *const &str = it; }
    if let ringraft_engine::config::SettingInfo { default: it, .. } = any::<&ringraft_engine::config::SettingInfo>() { let _: *const &str = it; }
    if let ringraft_engine::config::SettingInfo { bounds: it, .. } = any::<&ringraft_engine::config::SettingInfo>() { let _: *const &str = it; }
    if let ringraft_engine::config::SettingInfo { shared: it, .. } = any::<&ringraft_engine::config::SettingInfo>() { let _: *const bool = it; }
    if let ringraft_engine::config::SettingInfo { reload: it, .. } = any::<&ringraft_engine::config::SettingInfo>() { let _: *const bool = it; }
}

fn ringraft_engine_23() {
    || { let _: ringraft_raft::NodeId = <ringraft_engine::config::ValidNodeConfig>::node(any::<&ringraft_engine::config::ValidNodeConfig>()); };
    || { let _: std::vec::Vec<ringraft_raft::NodeId> = <ringraft_engine::config::ValidNodeConfig>::nodes(any::<&ringraft_engine::config::ValidNodeConfig>()); };
    || { let _: std::vec::Vec<ringraft_raft::NodeId> = <ringraft_engine::config::ValidNodeConfig>::other_nodes(any::<&ringraft_engine::config::ValidNodeConfig>()); };
    || { let _: std::vec::Vec<(ringraft_raft::NodeId, std::vec::Vec<std::string::String>)> = <ringraft_engine::config::ValidNodeConfig>::addresses(any::<&ringraft_engine::config::ValidNodeConfig>()); };
    || { let _: std::collections::BTreeMap<std::string::String, std::string::String> = <ringraft_engine::config::ValidNodeConfig>::moved_addresses(any::<&ringraft_engine::config::ValidNodeConfig>()); };
    || { let _: std::result::Result<ringraft_engine::topology::Topology, ringraft_engine::topology::TopologyError> = <ringraft_engine::config::ValidNodeConfig>::initial_topology(any::<&ringraft_engine::config::ValidNodeConfig>()); };
    || { let _: std::option::Option<std::string::String> = <ringraft_engine::config::ValidNodeConfig>::address(any::<&ringraft_engine::config::ValidNodeConfig>(), any::<ringraft_raft::NodeId>(), any::<u16>()); };
    || { let _: std::string::String = <ringraft_engine::config::ValidNodeConfig>::listen_address(any::<&ringraft_engine::config::ValidNodeConfig>(), any::<u16>()); };
    || { let _: std::option::Option<std::string::String> = <ringraft_engine::config::ValidNodeConfig>::open_address(any::<&ringraft_engine::config::ValidNodeConfig>()); };
    || { let _: std::result::Result<std::option::Option<ringraft_net::tls::Keys>, std::string::String> = <ringraft_engine::config::ValidNodeConfig>::tls_keys(any::<&ringraft_engine::config::ValidNodeConfig>()); };
    || { let _: ringraft_engine::shard::board::Services = <ringraft_engine::config::ValidNodeConfig>::services(any::<&ringraft_engine::config::ValidNodeConfig>()); };
    || { let _: std::option::Option<usize> = <ringraft_engine::config::ValidNodeConfig>::cpu(any::<&ringraft_engine::config::ValidNodeConfig>(), any::<u16>()); };
    || { let _: _ = <ringraft_engine::config::ValidNodeConfig>::groups_of_shard(any::<&ringraft_engine::config::ValidNodeConfig>(), any::<u16>()); };
    || { let _: std::path::PathBuf = <ringraft_engine::config::ValidNodeConfig>::wal_directory(any::<&ringraft_engine::config::ValidNodeConfig>()); };
    || { let _: u32 = <ringraft_engine::config::ValidNodeConfig>::ticks(any::<&ringraft_engine::config::ValidNodeConfig>(), any::<u64>()); };
    || { let _: ringraft_engine::ports::settings::LiveSettings = <ringraft_engine::config::ValidNodeConfig>::live(any::<&ringraft_engine::config::ValidNodeConfig>()); };
    || { let _: ringraft_engine::shard::ShardSettings = <ringraft_engine::config::ValidNodeConfig>::shard_settings(any::<&ringraft_engine::config::ValidNodeConfig>(), any::<u16>(), any::<std::sync::Arc<ringraft_engine::topology::Topology>>(), any::<std::vec::Vec<ringraft_raft::Membership>>(), any::<u64>()); };
    || { let _: std::result::Result<(ringraft_engine::config::ValidNodeConfig, ringraft_engine::shard::board::Reloaded), ringraft_engine::config::NodeConfigError> = <ringraft_engine::config::ValidNodeConfig>::with_reloaded(any::<&ringraft_engine::config::ValidNodeConfig>(), any::<&ringraft_engine::config::ValidNodeConfig>()); };
    || { let _: ringraft_wal::WalIdentity = <ringraft_engine::config::ValidNodeConfig>::wal_identity(any::<&ringraft_engine::config::ValidNodeConfig>(), any::<u16>()); };
    || { let _: ringraft_wal::ValidConfig = <ringraft_engine::config::ValidNodeConfig>::wal(any::<&ringraft_engine::config::ValidNodeConfig>(), any::<u16>()); };
    || { let _: std::vec::Vec<(&str, std::string::String)> = <ringraft_engine::config::ValidNodeConfig>::shared_values(any::<&ringraft_engine::config::ValidNodeConfig>()); };
    || { let _: u64 = <ringraft_engine::config::ValidNodeConfig>::cluster_digest(any::<&ringraft_engine::config::ValidNodeConfig>()); };
}

fn ringraft_engine_24() {
    || { let _: std::io::Result<std::string::String> = ringraft_engine::config::complete_file(any::<&ringraft_engine::config::Resolved>()); };
}

fn ringraft_engine_25() {
    || { let _: std::string::String = ringraft_engine::config::default_file(any::<ringraft_engine::config::Format>()); };
}

fn ringraft_engine_27() {
    let _: &i32 = &ringraft_engine::exit::CANNOT_START;
}

fn ringraft_engine_28() {
    let _: &i32 = &ringraft_engine::exit::DATA_CORRUPT;
}

fn ringraft_engine_29() {
    let _: &i32 = &ringraft_engine::exit::IDENTITY_MISMATCH;
}

fn ringraft_engine_30() {
    let _: &i32 = &ringraft_engine::exit::LOCKED;
}

fn ringraft_engine_31() {
    let _: &i32 = &ringraft_engine::exit::OK;
}

fn ringraft_engine_32() {
    let _: &i32 = &ringraft_engine::exit::REMOVED;
}

fn ringraft_engine_33() {
    let _: &i32 = &ringraft_engine::exit::SHARD_STALLED;
}

fn ringraft_engine_34() {
    let _: &i32 = &ringraft_engine::exit::STATE_DIVERGED;
}

fn ringraft_engine_35() {
    let _: &[(i32, &str, &str); 10] = &ringraft_engine::exit::TABLE;
}

fn ringraft_engine_36() {
    let _: &i32 = &ringraft_engine::exit::USAGE;
}

fn ringraft_engine_37() {
    let _: &i32 = &ringraft_engine::exit::WAL_POISONED;
}

fn ringraft_engine_38() {
    || { let _: std::option::Option<&str> = ringraft_engine::exit::meaning(any::<i32>()); };
}

fn ringraft_engine_40() {
    if let ringraft_engine::host::HostError::Identity { 0: it, .. } = any::<&ringraft_engine::host::HostError>() { let _: *const ringraft_engine::identity::IdentityError = it; }
    if let ringraft_engine::host::HostError::Refused { cause: it, .. } = any::<&ringraft_engine::host::HostError>() { let _: *const std::string::String = it; }
    if let ringraft_engine::host::HostError::Executor { shard: it, .. } = any::<&ringraft_engine::host::HostError>() { let _: *const u16 = it; }
    if let ringraft_engine::host::HostError::Executor { reason: it, .. } = any::<&ringraft_engine::host::HostError>() { let _: *const std::string::String = it; }
    if let ringraft_engine::host::HostError::Core { core: it, .. } = any::<&ringraft_engine::host::HostError>() { let _: *const usize = it; }
    if let ringraft_engine::host::HostError::Core { reason: it, .. } = any::<&ringraft_engine::host::HostError>() { let _: *const std::string::String = it; }
    if let ringraft_engine::host::HostError::Core { allowed: it, .. } = any::<&ringraft_engine::host::HostError>() { let _: *const std::string::String = it; }
    if let ringraft_engine::host::HostError::Start { shard: it, .. } = any::<&ringraft_engine::host::HostError>() { let _: *const u16 = it; }
    if let ringraft_engine::host::HostError::Start { reason: it, .. } = any::<&ringraft_engine::host::HostError>() { let _: *const std::string::String = it; }
    if let ringraft_engine::host::HostError::Start { exit_code: it, .. } = any::<&ringraft_engine::host::HostError>() { let _: *const i32 = it; }
    if let ringraft_engine::host::HostError::Fatal { shard: it, .. } = any::<&ringraft_engine::host::HostError>() { let _: *const u16 = it; }
    if let ringraft_engine::host::HostError::Fatal { fatal: it, .. } = any::<&ringraft_engine::host::HostError>() { let _: *const ringraft_engine::ports::fatal::Fatal = it; }
    if let ringraft_engine::host::HostError::Topology { directory: it, .. } = any::<&ringraft_engine::host::HostError>() { let _: *const std::path::PathBuf = it; }
    if let ringraft_engine::host::HostError::Topology { reason: it, .. } = any::<&ringraft_engine::host::HostError>() { let _: *const std::string::String = it; }
    if let ringraft_engine::host::HostError::Users { tls: it, .. } = any::<&ringraft_engine::host::HostError>() { let _: *const &str = it; }
    if let ringraft_engine::host::HostError::Removed { node: it, .. } = any::<&ringraft_engine::host::HostError>() { let _: *const u64 = it; }
    if let ringraft_engine::host::HostError::Wiped { node: it, .. } = any::<&ringraft_engine::host::HostError>() { let _: *const u64 = it; }
    if let ringraft_engine::host::HostError::Wiped { directory: it, .. } = any::<&ringraft_engine::host::HostError>() { let _: *const std::path::PathBuf = it; }
    if let ringraft_engine::host::HostError::Setup { what: it, .. } = any::<&ringraft_engine::host::HostError>() { let _: *const &str = it; }
    if let ringraft_engine::host::HostError::Setup { reason: it, .. } = any::<&ringraft_engine::host::HostError>() { let _: *const std::string::String = it; }
    || { let _: i32 = <ringraft_engine::host::HostError>::exit_code(any::<&ringraft_engine::host::HostError>()); };
}

fn ringraft_engine_41() {
    || { let _: ringraft_engine::host::Observer = <ringraft_engine::host::Observer>::new(any::<&ringraft_engine::config::ValidNodeConfig>()); };
    || { let _: std::string::String = <ringraft_engine::host::Observer>::metrics(any::<&ringraft_engine::host::Observer>()); };
    || { let _: std::sync::Arc<ringraft_access::Access> = <ringraft_engine::host::Observer>::access(any::<&ringraft_engine::host::Observer>()); };
    || { let _: () = <ringraft_engine::host::Observer>::audit(any::<&ringraft_engine::host::Observer>(), any::<&ringraft_access::AuditEvent>()); };
    || { let _: std::vec::Vec<ringraft_engine::host::RoleChange> = <ringraft_engine::host::Observer>::changes(any::<&ringraft_engine::host::Observer>()); };
}

fn ringraft_engine_42() {
    if let ringraft_engine::host::RoleChange { transition: it, .. } = any::<&ringraft_engine::host::RoleChange>() { let _: *const ringraft_engine::metrics::record::Transition = it; }
    if let ringraft_engine::host::RoleChange { since: it, .. } = any::<&ringraft_engine::host::RoleChange>() { let _: *const std::time::SystemTime = it; }
    if let ringraft_engine::host::RoleChange { at: it, .. } = any::<&ringraft_engine::host::RoleChange>() { let _: *const std::time::SystemTime = it; }
}

fn ringraft_engine_43() {
    || { let _: _ = ringraft_engine::host::executor_builder(any::<&str>(), any::<std::option::Option<usize>>(), any::<std::time::Duration>()); };
}

fn ringraft_engine_44() {
    || { let _: u64 = ringraft_engine::host::locked_bytes(any::<&ringraft_engine::config::NodeConfig>()); };
}

fn ringraft_engine_45() {
    || { let _: () = ringraft_engine::host::on_all_cores(any::<fn() -> ()>()); };
}

fn ringraft_engine_46() {
    || { let _: std::option::Option<u64> = ringraft_engine::host::raise_limit(any::<_>()); };
}

fn ringraft_engine_48() {
    if let ringraft_engine::host::reload::Reload { read: it, .. } = any::<&ringraft_engine::host::reload::Reload>() { let _: *const std::boxed::Box<(dyn std::ops::Fn() -> std::result::Result<ringraft_engine::config::ValidNodeConfig, std::string::String> + std::marker::Send)> = it; }
    if let ringraft_engine::host::reload::Reload { take: it, .. } = any::<&ringraft_engine::host::reload::Reload>() { let _: *const std::boxed::Box<(dyn std::ops::Fn(&ringraft_engine::config::ValidNodeConfig) + std::marker::Send)> = it; }
    || { let _: ringraft_engine::host::reload::Reload = <ringraft_engine::host::reload::Reload>::never(); };
}

fn ringraft_engine_49() {
    || { let _: std::string::String = ringraft_engine::host::reload::renewal(any::<u64>(), any::<&ringraft_net::tls::Keys>()); };
}

fn ringraft_engine_51() {
    if let ringraft_engine::host::restore::RestoreError::NotEmpty { path: it, .. } = any::<&ringraft_engine::host::restore::RestoreError>() { let _: *const std::path::PathBuf = it; }
    if let ringraft_engine::host::restore::RestoreError::Busy { path: it, .. } = any::<&ringraft_engine::host::restore::RestoreError>() { let _: *const std::path::PathBuf = it; }
    if let ringraft_engine::host::restore::RestoreError::Backup { path: it, .. } = any::<&ringraft_engine::host::restore::RestoreError>() { let _: *const std::path::PathBuf = it; }
    if let ringraft_engine::host::restore::RestoreError::Backup { error: it, .. } = any::<&ringraft_engine::host::restore::RestoreError>() { let _: *const ringraft_engine::snapshot::BackupError = it; }
    if let ringraft_engine::host::restore::RestoreError::SameCluster { 0: it, .. } = any::<&ringraft_engine::host::restore::RestoreError>() { let _: *const std::string::String = it; }
    if let ringraft_engine::host::restore::RestoreError::Stranger { path: it, .. } = any::<&ringraft_engine::host::restore::RestoreError>() { let _: *const std::path::PathBuf = it; }
    if let ringraft_engine::host::restore::RestoreError::Twice { group: it, .. } = any::<&ringraft_engine::host::restore::RestoreError>() { let _: *const u32 = it; }
    if let ringraft_engine::host::restore::RestoreError::Twice { path: it, .. } = any::<&ringraft_engine::host::restore::RestoreError>() { let _: *const std::path::PathBuf = it; }
    if let ringraft_engine::host::restore::RestoreError::OtherPlan { path: it, .. } = any::<&ringraft_engine::host::restore::RestoreError>() { let _: *const std::path::PathBuf = it; }
    if let ringraft_engine::host::restore::RestoreError::PartMissing { nodes: it, .. } = any::<&ringraft_engine::host::restore::RestoreError>() { let _: *const std::vec::Vec<u64> = it; }
    if let ringraft_engine::host::restore::RestoreError::Incomplete { group: it, .. } = any::<&ringraft_engine::host::restore::RestoreError>() { let _: *const u32 = it; }
    if let ringraft_engine::host::restore::RestoreError::NoFile { path: it, .. } = any::<&ringraft_engine::host::restore::RestoreError>() { let _: *const std::path::PathBuf = it; }
    if let ringraft_engine::host::restore::RestoreError::TooLong { what: it, .. } = any::<&ringraft_engine::host::restore::RestoreError>() { let _: *const &str = it; }
    if let ringraft_engine::host::restore::RestoreError::TooLong { bytes: it, .. } = any::<&ringraft_engine::host::restore::RestoreError>() { let _: *const usize = it; }
    if let ringraft_engine::host::restore::RestoreError::Io { path: it, .. } = any::<&ringraft_engine::host::restore::RestoreError>() { let _: *const std::path::PathBuf = it; }
    if let ringraft_engine::host::restore::RestoreError::Io { error: it, .. } = any::<&ringraft_engine::host::restore::RestoreError>() { let _: *const std::io::Error = it; }
    if let ringraft_engine::host::restore::RestoreError::Identity { 0: it, .. } = any::<&ringraft_engine::host::restore::RestoreError>() { let _: *const ringraft_engine::identity::IdentityError = it; }
    if let ringraft_engine::host::restore::RestoreError::Log { shard: it, .. } = any::<&ringraft_engine::host::restore::RestoreError>() { let _: *const u16 = it; }
    if let ringraft_engine::host::restore::RestoreError::Log { reason: it, .. } = any::<&ringraft_engine::host::restore::RestoreError>() { let _: *const std::string::String = it; }
    || { let _: i32 = <ringraft_engine::host::restore::RestoreError>::exit_code(any::<&ringraft_engine::host::restore::RestoreError>()); };
}

fn ringraft_engine_52() {
    if let ringraft_engine::host::restore::Restored { backup: it, .. } = any::<&ringraft_engine::host::restore::Restored>() { let _: *const ringraft_engine::snapshot::BackupHead = it; }
    if let ringraft_engine::host::restore::Restored { keys: it, .. } = any::<&ringraft_engine::host::restore::Restored>() { let _: *const u64 = it; }
}

fn ringraft_engine_53() {
    if let ringraft_engine::host::restore::RestoredUsers::Kept { 0: it, .. } = any::<&ringraft_engine::host::restore::RestoredUsers>() { let _: *const std::vec::Vec<u8> = it; }
}

fn ringraft_engine_54() {
    || { let _: std::option::Option<u32> = ringraft_engine::host::restore::groups_of(any::<&std::path::Path>()); };
}

fn ringraft_engine_55() {
    || { let _: std::result::Result<ringraft_engine::host::restore::Restored, ringraft_engine::host::restore::RestoreError> = ringraft_engine::host::restore::restore(any::<&ringraft_engine::config::ValidNodeConfig>(), any::<&[std::path::PathBuf]>(), any::<fn(u64, u64)>()); };
}

fn ringraft_engine_56() {
    || { let _: std::result::Result<(ringraft_engine::host::restore::Restored, ringraft_engine::host::restore::RestoredUsers), ringraft_engine::host::restore::RestoreError> = ringraft_engine::host::restore::restore_with_users(any::<&ringraft_engine::config::ValidNodeConfig>(), any::<&[std::path::PathBuf]>(), any::<fn(u64, u64)>()); };
}

fn ringraft_engine_57() {
    || { let _: std::result::Result<(), ringraft_engine::host::HostError> = ringraft_engine::host::run(any::<ringraft_engine::config::ValidNodeConfig>(), any::<ringraft_net::tls::Tls>(), any::<ringraft_engine::host::reload::Reload>(), any::<&ringraft_engine::host::Observer>()); };
}

fn ringraft_engine_58() {
    || { let _: std::result::Result<(), ringraft_engine::host::HostError> = ringraft_engine::host::run_as(any::<ringraft_engine::config::ValidNodeConfig>(), any::<ringraft_engine::identity::NodeIdentity>(), any::<ringraft_net::tls::Tls>(), any::<ringraft_engine::host::reload::Reload>(), any::<&ringraft_engine::host::Observer>()); };
}

fn ringraft_engine_61() {
    || { let _: std::io::Result<()> = ringraft_engine::host::standard_error::begin(); };
}

fn ringraft_engine_62() {
    || { let _: _ = ringraft_engine::host::standard_error::end(any::<i32>(), any::<String>()); };
}

fn ringraft_engine_63() {
    || { let _: () = ringraft_engine::host::standard_error::finish(); };
}

fn ringraft_engine_64() {
    || { let _: bool = ringraft_engine::host::standard_error::say(any::<&[u8]>()); };
}

fn ringraft_engine_65() {
    || { let _: std::result::Result<(), ringraft_engine::host::HostError> = ringraft_engine::host::try_executors(any::<&ringraft_engine::config::NodeConfig>(), any::<fn() -> std::future::Ready<std::result::Result<(), std::string::String>>>()); };
}

fn ringraft_engine_66() {
    || { let _: std::result::Result<(), ringraft_engine::host::HostError> = ringraft_engine::host::try_io_uring(); };
}

fn ringraft_engine_67() {
    || { let _: usize = ringraft_engine::host::usable_cores(); };
}

fn ringraft_engine_70() {
    || { let _: std::io::Result<()> = ringraft_engine::host::watchdog::start(any::<std::vec::Vec<ringraft_engine::host::watchdog::TurnCounter>>(), any::<std::time::Duration>(), any::<std::sync::Arc<std::sync::atomic::AtomicBool>>(), any::<fn(usize, std::time::Duration)>(), any::<fn()>()); };
}

fn ringraft_engine_72() {
    if let ringraft_engine::identity::IdentityError::NotInitialised { path: it, .. } = any::<&ringraft_engine::identity::IdentityError>() { let _: *const std::path::PathBuf = it; }
    if let ringraft_engine::identity::IdentityError::AlreadyInitialised { path: it, .. } = any::<&ringraft_engine::identity::IdentityError>() { let _: *const std::path::PathBuf = it; }
    if let ringraft_engine::identity::IdentityError::AlreadyInitialised { node: it, .. } = any::<&ringraft_engine::identity::IdentityError>() { let _: *const u64 = it; }
    if let ringraft_engine::identity::IdentityError::NotEmpty { path: it, .. } = any::<&ringraft_engine::identity::IdentityError>() { let _: *const std::path::PathBuf = it; }
    if let ringraft_engine::identity::IdentityError::NotEmpty { found: it, .. } = any::<&ringraft_engine::identity::IdentityError>() { let _: *const std::string::String = it; }
    if let ringraft_engine::identity::IdentityError::Mismatch { path: it, .. } = any::<&ringraft_engine::identity::IdentityError>() { let _: *const std::path::PathBuf = it; }
    if let ringraft_engine::identity::IdentityError::Mismatch { key: it, .. } = any::<&ringraft_engine::identity::IdentityError>() { let _: *const std::string::String = it; }
    if let ringraft_engine::identity::IdentityError::Mismatch { stored: it, .. } = any::<&ringraft_engine::identity::IdentityError>() { let _: *const std::string::String = it; }
    if let ringraft_engine::identity::IdentityError::Mismatch { configured: it, .. } = any::<&ringraft_engine::identity::IdentityError>() { let _: *const std::string::String = it; }
    if let ringraft_engine::identity::IdentityError::OtherCluster { key: it, .. } = any::<&ringraft_engine::identity::IdentityError>() { let _: *const std::string::String = it; }
    if let ringraft_engine::identity::IdentityError::OtherCluster { cluster: it, .. } = any::<&ringraft_engine::identity::IdentityError>() { let _: *const std::string::String = it; }
    if let ringraft_engine::identity::IdentityError::OtherCluster { configured: it, .. } = any::<&ringraft_engine::identity::IdentityError>() { let _: *const std::string::String = it; }
    if let ringraft_engine::identity::IdentityError::IdRemoved { node: it, .. } = any::<&ringraft_engine::identity::IdentityError>() { let _: *const u64 = it; }
    if let ringraft_engine::identity::IdentityError::IdTooHigh { node: it, .. } = any::<&ringraft_engine::identity::IdentityError>() { let _: *const u64 = it; }
    if let ringraft_engine::identity::IdentityError::OpenNetwork { address: it, .. } = any::<&ringraft_engine::identity::IdentityError>() { let _: *const std::string::String = it; }
    if let ringraft_engine::identity::IdentityError::Damaged { path: it, .. } = any::<&ringraft_engine::identity::IdentityError>() { let _: *const std::path::PathBuf = it; }
    if let ringraft_engine::identity::IdentityError::Damaged { problem: it, .. } = any::<&ringraft_engine::identity::IdentityError>() { let _: *const std::string::String = it; }
    if let ringraft_engine::identity::IdentityError::Restoring { path: it, .. } = any::<&ringraft_engine::identity::IdentityError>() { let _: *const std::path::PathBuf = it; }
    if let ringraft_engine::identity::IdentityError::Recovered { path: it, .. } = any::<&ringraft_engine::identity::IdentityError>() { let _: *const std::path::PathBuf = it; }
    if let ringraft_engine::identity::IdentityError::Locked { path: it, .. } = any::<&ringraft_engine::identity::IdentityError>() { let _: *const std::path::PathBuf = it; }
    if let ringraft_engine::identity::IdentityError::Io { action: it, .. } = any::<&ringraft_engine::identity::IdentityError>() { let _: *const &str = it; }
    if let ringraft_engine::identity::IdentityError::Io { path: it, .. } = any::<&ringraft_engine::identity::IdentityError>() { let _: *const std::path::PathBuf = it; }
    if let ringraft_engine::identity::IdentityError::Io { error: it, .. } = any::<&ringraft_engine::identity::IdentityError>() { let _: *const std::io::Error = it; }
    || { let _: i32 = <ringraft_engine::identity::IdentityError>::exit_code(any::<&ringraft_engine::identity::IdentityError>()); };
    || { let _: bool = <ringraft_engine::identity::IdentityError>::is_retryable(any::<&ringraft_engine::identity::IdentityError>()); };
}

fn ringraft_engine_73() {
    || { let _: std::result::Result<ringraft_engine::identity::NodeIdentity, ringraft_engine::identity::IdentityError> = <ringraft_engine::identity::NodeIdentity>::join(any::<&ringraft_engine::config::ValidNodeConfig>(), any::<&[(std::string::String, std::string::String)]>(), any::<&ringraft_engine::topology::Topology>()); };
    || { let _: std::result::Result<std::option::Option<u64>, ringraft_engine::identity::IdentityError> = <ringraft_engine::identity::NodeIdentity>::node_in(any::<&std::path::Path>()); };
    || { let _: std::result::Result<bool, ringraft_engine::identity::IdentityError> = <ringraft_engine::identity::NodeIdentity>::give_up(any::<ringraft_engine::identity::NodeIdentity>(), any::<&ringraft_engine::config::ValidNodeConfig>()); };
    || { let _: std::result::Result<ringraft_engine::identity::NodeIdentity, ringraft_engine::identity::IdentityError> = <ringraft_engine::identity::NodeIdentity>::open(any::<&ringraft_engine::config::ValidNodeConfig>()); };
    || { let _: std::result::Result<ringraft_engine::identity::NodeIdentity, ringraft_engine::identity::IdentityError> = <ringraft_engine::identity::NodeIdentity>::format(any::<&ringraft_engine::config::ValidNodeConfig>()); };
    || { let _: bool = <ringraft_engine::identity::NodeIdentity>::is_being_made(any::<&ringraft_engine::identity::NodeIdentity>()); };
    || { let _: bool = <ringraft_engine::identity::NodeIdentity>::is_newcomer(any::<&ringraft_engine::identity::NodeIdentity>()); };
    || { let _: bool = <ringraft_engine::identity::NodeIdentity>::joined(any::<&ringraft_engine::identity::NodeIdentity>()); };
    || { let _: u64 = <ringraft_engine::identity::NodeIdentity>::instance(any::<&ringraft_engine::identity::NodeIdentity>()); };
    || { let _: std::vec::Vec<(std::string::String, std::string::String)> = <ringraft_engine::identity::NodeIdentity>::shared(any::<&ringraft_engine::identity::NodeIdentity>()); };
    || { let _: u64 = <ringraft_engine::identity::NodeIdentity>::cluster_digest(any::<&ringraft_engine::identity::NodeIdentity>()); };
}

fn ringraft_engine_74() {
    || { let _: bool = ringraft_engine::identity::creation_goes_on(any::<bool>()); };
}

fn ringraft_engine_75() {
    || { let _: u16 = ringraft_engine::identity::creation_steps(any::<bool>(), any::<u16>()); };
}

fn ringraft_engine_76() {
    || { let _: std::result::Result<(), ringraft_engine::identity::IdentityError> = ringraft_engine::identity::finish_creation(any::<&std::path::Path>()); };
}

fn ringraft_engine_77() {
    || { let _: std::result::Result<(), ringraft_engine::identity::IdentityError> = ringraft_engine::identity::finish_introduction(any::<&std::path::Path>()); };
}

fn ringraft_engine_79() {
    || { let _: std::result::Result<ringraft_engine::shard::introductions::Kept, ringraft_engine::identity::IdentityError> = ringraft_engine::identity::instances::read(any::<&std::path::Path>()); };
}

fn ringraft_engine_80() {
    || { let _: std::io::Result<()> = ringraft_engine::identity::instances::write(any::<&std::path::Path>(), any::<&ringraft_engine::shard::introductions::Kept>()); };
}

fn ringraft_engine_82() {
    if let ringraft_engine::limits::Limits { key_bytes_max: it, .. } = any::<&ringraft_engine::limits::Limits>() { let _: *const u32 = it; }
    if let ringraft_engine::limits::Limits { value_bytes_max: it, .. } = any::<&ringraft_engine::limits::Limits>() { let _: *const u32 = it; }
    if let ringraft_engine::limits::Limits { request_bytes_max: it, .. } = any::<&ringraft_engine::limits::Limits>() { let _: *const u32 = it; }
    if let ringraft_engine::limits::Limits { operations_max: it, .. } = any::<&ringraft_engine::limits::Limits>() { let _: *const u32 = it; }
    if let ringraft_engine::limits::Limits { answer_bytes_max: it, .. } = any::<&ringraft_engine::limits::Limits>() { let _: *const u32 = it; }
    if let ringraft_engine::limits::Limits { sessions_max: it, .. } = any::<&ringraft_engine::limits::Limits>() { let _: *const u32 = it; }
    if let ringraft_engine::limits::Limits { session_window_max: it, .. } = any::<&ringraft_engine::limits::Limits>() { let _: *const u32 = it; }
    if let ringraft_engine::limits::Limits { sessions_bytes_max: it, .. } = any::<&ringraft_engine::limits::Limits>() { let _: *const u64 = it; }
    || { let _: ringraft_net::client_library::Limits = <ringraft_engine::limits::Limits>::client(any::<&ringraft_engine::limits::Limits>()); };
    || { let _: u64 = <ringraft_engine::limits::Limits>::digest(any::<&ringraft_engine::limits::Limits>()); };
}

fn ringraft_engine_84() {
    let _: &&str = &ringraft_engine::metrics::CONTENT_TYPE;
}

fn ringraft_engine_85() {
    let _: &usize = &ringraft_engine::metrics::GROUPS_MAX;
}

fn ringraft_engine_86() {
    let _: &&[ringraft_engine::metrics::Metric] = &ringraft_engine::metrics::METRICS;
}

fn ringraft_engine_87() {
    if let ringraft_engine::metrics::Metric { name: it, .. } = any::<&ringraft_engine::metrics::Metric>() { let _: *const &str = it; }
    if let ringraft_engine::metrics::Metric { help: it, .. } = any::<&ringraft_engine::metrics::Metric>() { let _: *const &str = it; }
    || { let _: ringraft_engine::metrics::MetricKind = <ringraft_engine::metrics::Metric>::kind(any::<&ringraft_engine::metrics::Metric>()); };
    || { let _: &str = <ringraft_engine::metrics::Metric>::unit(any::<&ringraft_engine::metrics::Metric>()); };
    || { let _: &str = <ringraft_engine::metrics::Metric>::labels(any::<&ringraft_engine::metrics::Metric>()); };
}

fn ringraft_engine_89() {
    if let ringraft_engine::metrics::NodeSample { shards: it, .. } = any::<&ringraft_engine::metrics::NodeSample>() { let _: *const std::vec::Vec<std::sync::Arc<ringraft_engine::metrics::ShardSample>> = it; }
    if let ringraft_engine::metrics::NodeSample { sums: it, .. } = any::<&ringraft_engine::metrics::NodeSample>() { let _: *const ringraft_engine::metrics::sample::GroupSums = it; }
    if let ringraft_engine::metrics::NodeSample { tally: it, .. } = any::<&ringraft_engine::metrics::NodeSample>() { let _: *const ringraft_engine::metrics::record::Tally = it; }
    if let ringraft_engine::metrics::NodeSample { latencies: it, .. } = any::<&ringraft_engine::metrics::NodeSample>() { let _: *const ringraft_engine::metrics::record::Latencies = it; }
    if let ringraft_engine::metrics::NodeSample { process: it, .. } = any::<&ringraft_engine::metrics::NodeSample>() { let _: *const ringraft_engine::metrics::ProcessSample = it; }
    || { let _: ringraft_engine::metrics::NodeSample = <ringraft_engine::metrics::NodeSample>::new(any::<std::vec::Vec<std::sync::Arc<ringraft_engine::metrics::ShardSample>>>(), any::<ringraft_engine::metrics::ProcessSample>()); };
    || { let _: std::vec::Vec<&ringraft_engine::metrics::sample::GroupSample> = <ringraft_engine::metrics::NodeSample>::groups(any::<&ringraft_engine::metrics::NodeSample>()); };
    || { let _: std::option::Option<&ringraft_engine::metrics::sample::GroupSample> = <ringraft_engine::metrics::NodeSample>::control_group(any::<&ringraft_engine::metrics::NodeSample>()); };
    || { let _: u64 = <ringraft_engine::metrics::NodeSample>::sum(any::<&ringraft_engine::metrics::NodeSample>(), any::<fn(&ringraft_engine::metrics::ShardSample) -> u64>()); };
    || { let _: u64 = <ringraft_engine::metrics::NodeSample>::largest(any::<&ringraft_engine::metrics::NodeSample>(), any::<fn(&ringraft_engine::metrics::ShardSample) -> u64>()); };
}

fn ringraft_engine_90() {
    if let ringraft_engine::metrics::ProcessSample { cpu_us: it, .. } = any::<&ringraft_engine::metrics::ProcessSample>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::ProcessSample { resident_bytes: it, .. } = any::<&ringraft_engine::metrics::ProcessSample>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::ProcessSample { open_fds: it, .. } = any::<&ringraft_engine::metrics::ProcessSample>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::ProcessSample { start_us: it, .. } = any::<&ringraft_engine::metrics::ProcessSample>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::ProcessSample { lines_left_out: it, .. } = any::<&ringraft_engine::metrics::ProcessSample>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::ProcessSample { certificate_ends_us: it, .. } = any::<&ringraft_engine::metrics::ProcessSample>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::ProcessSample { plain_connections: it, .. } = any::<&ringraft_engine::metrics::ProcessSample>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::ProcessSample { plain_connections_ever: it, .. } = any::<&ringraft_engine::metrics::ProcessSample>() { let _: *const u64 = it; }
}

fn ringraft_engine_91() {
    if let ringraft_engine::metrics::ShardSample { node: it, .. } = any::<&ringraft_engine::metrics::ShardSample>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::ShardSample { shard: it, .. } = any::<&ringraft_engine::metrics::ShardSample>() { let _: *const u16 = it; }
    if let ringraft_engine::metrics::ShardSample { groups: it, .. } = any::<&ringraft_engine::metrics::ShardSample>() { let _: *const std::vec::Vec<ringraft_engine::metrics::sample::GroupSample> = it; }
    if let ringraft_engine::metrics::ShardSample { sums: it, .. } = any::<&ringraft_engine::metrics::ShardSample>() { let _: *const ringraft_engine::metrics::sample::GroupSums = it; }
    if let ringraft_engine::metrics::ShardSample { tally: it, .. } = any::<&ringraft_engine::metrics::ShardSample>() { let _: *const ringraft_engine::metrics::record::Tally = it; }
    if let ringraft_engine::metrics::ShardSample { counters: it, .. } = any::<&ringraft_engine::metrics::ShardSample>() { let _: *const ringraft_engine::metrics::counters::Counters = it; }
    if let ringraft_engine::metrics::ShardSample { latencies: it, .. } = any::<&ringraft_engine::metrics::ShardSample>() { let _: *const ringraft_engine::metrics::record::Latencies = it; }
    if let ringraft_engine::metrics::ShardSample { waiting_max: it, .. } = any::<&ringraft_engine::metrics::ShardSample>() { let _: *const ringraft_engine::metrics::histogram::Maximum = it; }
    if let ringraft_engine::metrics::ShardSample { wal: it, .. } = any::<&ringraft_engine::metrics::ShardSample>() { let _: *const ringraft_engine::metrics::counters::WalStatus = it; }
    if let ringraft_engine::metrics::ShardSample { wal_cache_bytes: it, .. } = any::<&ringraft_engine::metrics::ShardSample>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::ShardSample { flushes_in_flight: it, .. } = any::<&ringraft_engine::metrics::ShardSample>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::ShardSample { clients: it, .. } = any::<&ringraft_engine::metrics::ShardSample>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::ShardSample { peers_connected: it, .. } = any::<&ringraft_engine::metrics::ShardSample>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::ShardSample { peer_queue_bytes: it, .. } = any::<&ringraft_engine::metrics::ShardSample>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::ShardSample { peer_messages_dropped: it, .. } = any::<&ringraft_engine::metrics::ShardSample>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::ShardSample { topology_epoch: it, .. } = any::<&ringraft_engine::metrics::ShardSample>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::ShardSample { disk_stalled: it, .. } = any::<&ringraft_engine::metrics::ShardSample>() { let _: *const bool = it; }
    if let ringraft_engine::metrics::ShardSample { disk_slow: it, .. } = any::<&ringraft_engine::metrics::ShardSample>() { let _: *const bool = it; }
    if let ringraft_engine::metrics::ShardSample { room: it, .. } = any::<&ringraft_engine::metrics::ShardSample>() { let _: *const ringraft_engine::metrics::counters::RoomStatus = it; }
    if let ringraft_engine::metrics::ShardSample { damaged_files: it, .. } = any::<&ringraft_engine::metrics::ShardSample>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::ShardSample { repair: it, .. } = any::<&ringraft_engine::metrics::ShardSample>() { let _: *const std::option::Option<(u64, u64)> = it; }
    if let ringraft_engine::metrics::ShardSample { warnings: it, .. } = any::<&ringraft_engine::metrics::ShardSample>() { let _: *const u64 = it; }
}

fn ringraft_engine_93() {
    if let ringraft_engine::metrics::counters::Counters { turns: it, .. } = any::<&ringraft_engine::metrics::counters::Counters>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::counters::Counters { entries_proposed: it, .. } = any::<&ringraft_engine::metrics::counters::Counters>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::counters::Counters { requests_proposed: it, .. } = any::<&ringraft_engine::metrics::counters::Counters>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::counters::Counters { reads: it, .. } = any::<&ringraft_engine::metrics::counters::Counters>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::counters::Counters { lease_reads: it, .. } = any::<&ringraft_engine::metrics::counters::Counters>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::counters::Counters { follower_reads: it, .. } = any::<&ringraft_engine::metrics::counters::Counters>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::counters::Counters { replies: it, .. } = any::<&ringraft_engine::metrics::counters::Counters>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::counters::Counters { overloaded: it, .. } = any::<&ringraft_engine::metrics::counters::Counters>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::counters::Counters { out_of_memory: it, .. } = any::<&ringraft_engine::metrics::counters::Counters>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::counters::Counters { moved: it, .. } = any::<&ringraft_engine::metrics::counters::Counters>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::counters::Counters { appends_refused_full: it, .. } = any::<&ringraft_engine::metrics::counters::Counters>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::counters::Counters { messages_refused_full: it, .. } = any::<&ringraft_engine::metrics::counters::Counters>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::counters::Counters { losses_of_followers: it, .. } = any::<&ringraft_engine::metrics::counters::Counters>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::counters::Counters { replies_put_off: it, .. } = any::<&ringraft_engine::metrics::counters::Counters>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::counters::Counters { clients_overflowed: it, .. } = any::<&ringraft_engine::metrics::counters::Counters>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::counters::Counters { bad_frames: it, .. } = any::<&ringraft_engine::metrics::counters::Counters>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::counters::Counters { disk_stalls: it, .. } = any::<&ringraft_engine::metrics::counters::Counters>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::counters::Counters { buffers_allocated: it, .. } = any::<&ringraft_engine::metrics::counters::Counters>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::counters::Counters { digests_compared: it, .. } = any::<&ringraft_engine::metrics::counters::Counters>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::counters::Counters { memberships_proposed: it, .. } = any::<&ringraft_engine::metrics::counters::Counters>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::counters::Counters { replicas_created: it, .. } = any::<&ringraft_engine::metrics::counters::Counters>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::counters::Counters { replicas_dropped: it, .. } = any::<&ringraft_engine::metrics::counters::Counters>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::counters::Counters { frames_without_replica: it, .. } = any::<&ringraft_engine::metrics::counters::Counters>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::counters::Counters { snapshots_taken: it, .. } = any::<&ringraft_engine::metrics::counters::Counters>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::counters::Counters { snapshots_failed: it, .. } = any::<&ringraft_engine::metrics::counters::Counters>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::counters::Counters { snapshots_installed: it, .. } = any::<&ringraft_engine::metrics::counters::Counters>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::counters::Counters { snapshots_sent: it, .. } = any::<&ringraft_engine::metrics::counters::Counters>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::counters::Counters { scrubs: it, .. } = any::<&ringraft_engine::metrics::counters::Counters>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::counters::Counters { damages_found: it, .. } = any::<&ringraft_engine::metrics::counters::Counters>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::counters::Counters { repairs: it, .. } = any::<&ringraft_engine::metrics::counters::Counters>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::counters::Counters { watch_bytes: it, .. } = any::<&ringraft_engine::metrics::counters::Counters>() { let _: *const u64 = it; }
}

fn ringraft_engine_94() {
    if let ringraft_engine::metrics::counters::LatencyStatus { count: it, .. } = any::<&ringraft_engine::metrics::counters::LatencyStatus>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::counters::LatencyStatus { sum_us: it, .. } = any::<&ringraft_engine::metrics::counters::LatencyStatus>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::counters::LatencyStatus { max_us: it, .. } = any::<&ringraft_engine::metrics::counters::LatencyStatus>() { let _: *const u64 = it; }
}

fn ringraft_engine_95() {
    if let ringraft_engine::metrics::counters::RoomStatus { memory_bytes: it, .. } = any::<&ringraft_engine::metrics::counters::RoomStatus>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::counters::RoomStatus { memory_budget_bytes: it, .. } = any::<&ringraft_engine::metrics::counters::RoomStatus>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::counters::RoomStatus { memory_room_bytes: it, .. } = any::<&ringraft_engine::metrics::counters::RoomStatus>() { let _: *const std::option::Option<u64> = it; }
    if let ringraft_engine::metrics::counters::RoomStatus { data_bytes: it, .. } = any::<&ringraft_engine::metrics::counters::RoomStatus>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::counters::RoomStatus { disk_room_bytes: it, .. } = any::<&ringraft_engine::metrics::counters::RoomStatus>() { let _: *const std::option::Option<u64> = it; }
    if let ringraft_engine::metrics::counters::RoomStatus { clock_off_ms: it, .. } = any::<&ringraft_engine::metrics::counters::RoomStatus>() { let _: *const i64 = it; }
    if let ringraft_engine::metrics::counters::RoomStatus { log_time_ahead_ms: it, .. } = any::<&ringraft_engine::metrics::counters::RoomStatus>() { let _: *const u64 = it; }
}

fn ringraft_engine_96() {
    if let ringraft_engine::metrics::counters::WalStatus { durable_sequence: it, .. } = any::<&ringraft_engine::metrics::counters::WalStatus>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::counters::WalStatus { flushes: it, .. } = any::<&ringraft_engine::metrics::counters::WalStatus>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::counters::WalStatus { flush_latency: it, .. } = any::<&ringraft_engine::metrics::counters::WalStatus>() { let _: *const ringraft_engine::metrics::counters::LatencyStatus = it; }
    if let ringraft_engine::metrics::counters::WalStatus { bytes_written: it, .. } = any::<&ringraft_engine::metrics::counters::WalStatus>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::counters::WalStatus { record_bytes: it, .. } = any::<&ringraft_engine::metrics::counters::WalStatus>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::counters::WalStatus { segments: it, .. } = any::<&ringraft_engine::metrics::counters::WalStatus>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::counters::WalStatus { pool_free: it, .. } = any::<&ringraft_engine::metrics::counters::WalStatus>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::counters::WalStatus { full: it, .. } = any::<&ringraft_engine::metrics::counters::WalStatus>() { let _: *const bool = it; }
    if let ringraft_engine::metrics::counters::WalStatus { pool_empty: it, .. } = any::<&ringraft_engine::metrics::counters::WalStatus>() { let _: *const u64 = it; }
}

fn ringraft_engine_99() {
    let _: &usize = &ringraft_engine::metrics::histogram::BUCKETS;
}

fn ringraft_engine_100() {
    || { let _: () = <ringraft_engine::metrics::histogram::Histogram>::record(any::<&mut ringraft_engine::metrics::histogram::Histogram>(), any::<u64>()); };
    || { let _: () = <ringraft_engine::metrics::histogram::Histogram>::end_second(any::<&mut ringraft_engine::metrics::histogram::Histogram>()); };
    || { let _: () = <ringraft_engine::metrics::histogram::Histogram>::add(any::<&mut ringraft_engine::metrics::histogram::Histogram>(), any::<&ringraft_engine::metrics::histogram::Histogram>()); };
    || { let _: u64 = <ringraft_engine::metrics::histogram::Histogram>::count(any::<&ringraft_engine::metrics::histogram::Histogram>()); };
    || { let _: u64 = <ringraft_engine::metrics::histogram::Histogram>::sum(any::<&ringraft_engine::metrics::histogram::Histogram>()); };
    || { let _: u64 = <ringraft_engine::metrics::histogram::Histogram>::maximum(any::<&ringraft_engine::metrics::histogram::Histogram>()); };
    || { let _: std::vec::Vec<(std::option::Option<u64>, u64)> = <ringraft_engine::metrics::histogram::Histogram>::between(any::<&ringraft_engine::metrics::histogram::Histogram>(), any::<u64>(), any::<u64>()); };
}

fn ringraft_engine_101() {
    let _: &usize = &ringraft_engine::metrics::histogram::MAXIMUM_SECONDS;
}

fn ringraft_engine_102() {
    || { let _: () = <ringraft_engine::metrics::histogram::Maximum>::observe(any::<&mut ringraft_engine::metrics::histogram::Maximum>(), any::<u64>()); };
    || { let _: () = <ringraft_engine::metrics::histogram::Maximum>::end_second(any::<&mut ringraft_engine::metrics::histogram::Maximum>()); };
    || { let _: u64 = <ringraft_engine::metrics::histogram::Maximum>::last_minute(any::<&ringraft_engine::metrics::histogram::Maximum>()); };
}

fn ringraft_engine_105() {
    if let ringraft_engine::metrics::record::Latencies { proposal_wait: it, .. } = any::<&ringraft_engine::metrics::record::Latencies>() { let _: *const ringraft_engine::metrics::histogram::Histogram = it; }
    if let ringraft_engine::metrics::record::Latencies { commit: it, .. } = any::<&ringraft_engine::metrics::record::Latencies>() { let _: *const ringraft_engine::metrics::histogram::Histogram = it; }
    if let ringraft_engine::metrics::record::Latencies { flush: it, .. } = any::<&ringraft_engine::metrics::record::Latencies>() { let _: *const ringraft_engine::metrics::histogram::Histogram = it; }
    if let ringraft_engine::metrics::record::Latencies { batch_bytes: it, .. } = any::<&ringraft_engine::metrics::record::Latencies>() { let _: *const ringraft_engine::metrics::histogram::Histogram = it; }
    if let ringraft_engine::metrics::record::Latencies { batch_records: it, .. } = any::<&ringraft_engine::metrics::record::Latencies>() { let _: *const ringraft_engine::metrics::histogram::Histogram = it; }
    if let ringraft_engine::metrics::record::Latencies { entry_requests: it, .. } = any::<&ringraft_engine::metrics::record::Latencies>() { let _: *const ringraft_engine::metrics::histogram::Histogram = it; }
}

fn ringraft_engine_106() {
    let _: &[ringraft_engine::metrics::record::Rejection; 10] = &<ringraft_engine::metrics::record::Rejection>::ALL;
    || { let _: &str = <ringraft_engine::metrics::record::Rejection>::name(any::<ringraft_engine::metrics::record::Rejection>()); };
}

fn ringraft_engine_107() {
    let _: &[ringraft_engine::metrics::record::ReplicaState; 5] = &<ringraft_engine::metrics::record::ReplicaState>::ALL;
    || { let _: &str = <ringraft_engine::metrics::record::ReplicaState>::name(any::<ringraft_engine::metrics::record::ReplicaState>()); };
}

fn ringraft_engine_108() {
    if let ringraft_engine::metrics::record::Tally { entries: it, .. } = any::<&ringraft_engine::metrics::record::Tally>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::record::Tally { commits: it, .. } = any::<&ringraft_engine::metrics::record::Tally>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::record::Tally { elections: it, .. } = any::<&ringraft_engine::metrics::record::Tally>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::record::Tally { leader_changes: it, .. } = any::<&ringraft_engine::metrics::record::Tally>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::record::Tally { applied: it, .. } = any::<&ringraft_engine::metrics::record::Tally>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::record::Tally { rejected: it, .. } = any::<&ringraft_engine::metrics::record::Tally>() { let _: *const [u64; 10] = it; }
    if let ringraft_engine::metrics::record::Tally { unknown: it, .. } = any::<&ringraft_engine::metrics::record::Tally>() { let _: *const u64 = it; }
}

fn ringraft_engine_109() {
    if let ringraft_engine::metrics::record::Transition { group: it, .. } = any::<&ringraft_engine::metrics::record::Transition>() { let _: *const u32 = it; }
    if let ringraft_engine::metrics::record::Transition { term: it, .. } = any::<&ringraft_engine::metrics::record::Transition>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::record::Transition { state: it, .. } = any::<&ringraft_engine::metrics::record::Transition>() { let _: *const ringraft_engine::metrics::record::ReplicaState = it; }
    if let ringraft_engine::metrics::record::Transition { before: it, .. } = any::<&ringraft_engine::metrics::record::Transition>() { let _: *const ringraft_engine::metrics::record::ReplicaState = it; }
    if let ringraft_engine::metrics::record::Transition { leader: it, .. } = any::<&ringraft_engine::metrics::record::Transition>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::record::Transition { since_us: it, .. } = any::<&ringraft_engine::metrics::record::Transition>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::record::Transition { at_us: it, .. } = any::<&ringraft_engine::metrics::record::Transition>() { let _: *const u64 = it; }
}

fn ringraft_engine_110() {
    || { let _: std::string::String = ringraft_engine::metrics::render(any::<ringraft_engine::metrics::NodeSample>()); };
}

fn ringraft_engine_112() {
    if let ringraft_engine::metrics::sample::FollowerSample { node: it, .. } = any::<&ringraft_engine::metrics::sample::FollowerSample>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::sample::FollowerSample { lag: it, .. } = any::<&ringraft_engine::metrics::sample::FollowerSample>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::sample::FollowerSample { state: it, .. } = any::<&ringraft_engine::metrics::sample::FollowerSample>() { let _: *const u64 = it; }
}

fn ringraft_engine_113() {
    if let ringraft_engine::metrics::sample::GroupSample { group: it, .. } = any::<&ringraft_engine::metrics::sample::GroupSample>() { let _: *const u32 = it; }
    if let ringraft_engine::metrics::sample::GroupSample { state: it, .. } = any::<&ringraft_engine::metrics::sample::GroupSample>() { let _: *const ringraft_engine::metrics::record::ReplicaState = it; }
    if let ringraft_engine::metrics::sample::GroupSample { term: it, .. } = any::<&ringraft_engine::metrics::sample::GroupSample>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::sample::GroupSample { leader: it, .. } = any::<&ringraft_engine::metrics::sample::GroupSample>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::sample::GroupSample { first_index: it, .. } = any::<&ringraft_engine::metrics::sample::GroupSample>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::sample::GroupSample { last_index: it, .. } = any::<&ringraft_engine::metrics::sample::GroupSample>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::sample::GroupSample { durable_index: it, .. } = any::<&ringraft_engine::metrics::sample::GroupSample>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::sample::GroupSample { commit_index: it, .. } = any::<&ringraft_engine::metrics::sample::GroupSample>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::sample::GroupSample { applied_index: it, .. } = any::<&ringraft_engine::metrics::sample::GroupSample>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::sample::GroupSample { snapshot_index: it, .. } = any::<&ringraft_engine::metrics::sample::GroupSample>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::sample::GroupSample { snapshot_state: it, .. } = any::<&ringraft_engine::metrics::sample::GroupSample>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::sample::GroupSample { waiting: it, .. } = any::<&ringraft_engine::metrics::sample::GroupSample>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::sample::GroupSample { keys: it, .. } = any::<&ringraft_engine::metrics::sample::GroupSample>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::sample::GroupSample { sessions: it, .. } = any::<&ringraft_engine::metrics::sample::GroupSample>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::sample::GroupSample { tally: it, .. } = any::<&ringraft_engine::metrics::sample::GroupSample>() { let _: *const ringraft_engine::metrics::record::Tally = it; }
    if let ringraft_engine::metrics::sample::GroupSample { followers: it, .. } = any::<&ringraft_engine::metrics::sample::GroupSample>() { let _: *const std::vec::Vec<ringraft_engine::metrics::sample::FollowerSample> = it; }
    || { let _: u64 = <ringraft_engine::metrics::sample::GroupSample>::apply_lag(any::<&ringraft_engine::metrics::sample::GroupSample>()); };
}

fn ringraft_engine_114() {
    if let ringraft_engine::metrics::sample::GroupSums { states: it, .. } = any::<&ringraft_engine::metrics::sample::GroupSums>() { let _: *const [u64; 5] = it; }
    if let ringraft_engine::metrics::sample::GroupSums { without_leader: it, .. } = any::<&ringraft_engine::metrics::sample::GroupSums>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::sample::GroupSums { not_serving: it, .. } = any::<&ringraft_engine::metrics::sample::GroupSums>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::sample::GroupSums { waiting: it, .. } = any::<&ringraft_engine::metrics::sample::GroupSums>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::sample::GroupSums { keys: it, .. } = any::<&ringraft_engine::metrics::sample::GroupSums>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::sample::GroupSums { sessions: it, .. } = any::<&ringraft_engine::metrics::sample::GroupSums>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::sample::GroupSums { follower_lag_max: it, .. } = any::<&ringraft_engine::metrics::sample::GroupSums>() { let _: *const u64 = it; }
    if let ringraft_engine::metrics::sample::GroupSums { apply_lag_max: it, .. } = any::<&ringraft_engine::metrics::sample::GroupSums>() { let _: *const u64 = it; }
    || { let _: u64 = <ringraft_engine::metrics::sample::GroupSums>::groups(any::<&ringraft_engine::metrics::sample::GroupSums>()); };
}

fn ringraft_engine_116() {
    let _: &usize = &ringraft_engine::payload::ENTRY_REQUESTS_MAX;
}

fn ringraft_engine_117() {
    if let ringraft_engine::payload::PayloadError::ShortLength { offset: it, .. } = any::<&ringraft_engine::payload::PayloadError>() { let _: *const usize = it; }
    if let ringraft_engine::payload::PayloadError::ShortLength { left: it, .. } = any::<&ringraft_engine::payload::PayloadError>() { let _: *const usize = it; }
    if let ringraft_engine::payload::PayloadError::ShortRequest { offset: it, .. } = any::<&ringraft_engine::payload::PayloadError>() { let _: *const usize = it; }
    if let ringraft_engine::payload::PayloadError::ShortRequest { length: it, .. } = any::<&ringraft_engine::payload::PayloadError>() { let _: *const u32 = it; }
    if let ringraft_engine::payload::PayloadError::ShortRequest { left: it, .. } = any::<&ringraft_engine::payload::PayloadError>() { let _: *const usize = it; }
    if let ringraft_engine::payload::PayloadError::EmptyRequest { offset: it, .. } = any::<&ringraft_engine::payload::PayloadError>() { let _: *const usize = it; }
}

fn ringraft_engine_118() {
    let _: &usize = &ringraft_engine::payload::REQUEST_PREFIX_BYTES;
}

fn ringraft_engine_120() {
    || { let _: () = ringraft_engine::payload::push_request(any::<&mut std::vec::Vec<u8>>(), any::<&[u8]>()); };
}

fn ringraft_engine_121() {
    || { let _: [u8; 4] = ringraft_engine::payload::request_prefix(any::<usize>(), any::<bool>()); };
}

fn ringraft_engine_122() {
    || { let _: ringraft_engine::payload::Requests = ringraft_engine::payload::requests(any::<&[u8]>()); };
}

fn ringraft_engine_125() {
    || { let _: () = <ringraft_engine::ports::clients::Clients>::came_from(any::<&mut ringraft_engine::ports::clients::Clients>(), any::<ringraft_engine::ports::clients::ConnectionId>(), any::<std::net::IpAddr>()); };
    || { let _: std::vec::Vec<ringraft_access::AuditEvent> = <ringraft_engine::ports::clients::Clients>::take_audited(any::<&mut ringraft_engine::ports::clients::Clients>()); };
    || { let _: () = <ringraft_engine::ports::clients::Clients>::speak_redis(any::<&mut ringraft_engine::ports::clients::Clients>(), any::<ringraft_engine::ports::clients::ConnectionId>()); };
    || { let _: std::vec::Vec<ringraft_engine::ports::clients::ConnectionId> = <ringraft_engine::ports::clients::Clients>::waiting_for_tick(any::<&ringraft_engine::ports::clients::Clients>()); };
    || { let _: std::option::Option<usize> = <ringraft_engine::ports::clients::Clients>::too_many_of(any::<&ringraft_engine::ports::clients::Clients>(), any::<&ringraft_access::Caller>()); };
    || { let _: ringraft_engine::ports::clients::Clients = <ringraft_engine::ports::clients::Clients>::new(any::<usize>(), any::<usize>(), any::<usize>()); };
    || { let _: std::option::Option<ringraft_engine::ports::clients::ConnectionId> = <ringraft_engine::ports::clients::Clients>::open(any::<&mut ringraft_engine::ports::clients::Clients>()); };
    || { let _: std::option::Option<ringraft_engine::ports::clients::ConnectionId> = <ringraft_engine::ports::clients::Clients>::open_for(any::<&mut ringraft_engine::ports::clients::Clients>(), any::<std::sync::Arc<[std::string::String]>>(), any::<ringraft_access::Caller>()); };
    || { let _: bool = <ringraft_engine::ports::clients::Clients>::has_room(any::<&ringraft_engine::ports::clients::Clients>(), any::<bool>()); };
    || { let _: usize = <ringraft_engine::ports::clients::Clients>::connections_max(any::<&ringraft_engine::ports::clients::Clients>()); };
    || { let _: () = <ringraft_engine::ports::clients::Clients>::close(any::<&mut ringraft_engine::ports::clients::Clients>(), any::<ringraft_engine::ports::clients::ConnectionId>()); };
    || { let _: usize = <ringraft_engine::ports::clients::Clients>::watches(any::<&ringraft_engine::ports::clients::Clients>()); };
    || { let _: bool = <ringraft_engine::ports::clients::Clients>::is_full(any::<&ringraft_engine::ports::clients::Clients>(), any::<ringraft_engine::ports::clients::ConnectionId>()); };
    || { let _: bool = <ringraft_engine::ports::clients::Clients>::has_relieved(any::<&ringraft_engine::ports::clients::Clients>()); };
    || { let _: u64 = <ringraft_engine::ports::clients::Clients>::overflowed(any::<&ringraft_engine::ports::clients::Clients>()); };
    || { let _: &mut std::vec::Vec<u8> = <ringraft_engine::ports::clients::Clients>::outgoing(any::<&mut ringraft_engine::ports::clients::Clients>(), any::<ringraft_engine::ports::clients::ConnectionId>()); };
    || { let _: std::option::Option<ringraft_engine::ports::clients::ConnectionId> = <ringraft_engine::ports::clients::Clients>::next_dirty(any::<&mut ringraft_engine::ports::clients::Clients>()); };
    || { let _: bool = <ringraft_engine::ports::clients::Clients>::take_outgoing(any::<&mut ringraft_engine::ports::clients::Clients>(), any::<ringraft_engine::ports::clients::ConnectionId>(), any::<&mut std::vec::Vec<u8>>()); };
    || { let _: usize = <ringraft_engine::ports::clients::Clients>::longest_outgoing_bytes(any::<&ringraft_engine::ports::clients::Clients>()); };
    || { let _: usize = <ringraft_engine::ports::clients::Clients>::open_count(any::<&ringraft_engine::ports::clients::Clients>()); };
}

fn ringraft_engine_126() {
    if let ringraft_engine::ports::clients::ConnectionId { slot: it, .. } = any::<&ringraft_engine::ports::clients::ConnectionId>() { let _: *const u32 = it; }
    if let ringraft_engine::ports::clients::ConnectionId { generation: it, .. } = any::<&ringraft_engine::ports::clients::ConnectionId>() { let _: *const u32 = it; }
}

fn ringraft_engine_127() {
    if let ringraft_engine::ports::clients::Requester { connection: it, .. } = any::<&ringraft_engine::ports::clients::Requester>() { let _: *const ringraft_engine::ports::clients::ConnectionId = it; }
    if let ringraft_engine::ports::clients::Requester { correlation: it, .. } = any::<&ringraft_engine::ports::clients::Requester>() { let _: *const u32 = it; }
}

fn ringraft_engine_129() {
    if let ringraft_engine::ports::fatal::Fatal::Wal { 0: it, .. } = any::<&ringraft_engine::ports::fatal::Fatal>() { let _: *const std::string::String = it; }
    if let ringraft_engine::ports::fatal::Fatal::Unreadable { group: it, .. } = any::<&ringraft_engine::ports::fatal::Fatal>() { let _: *const u32 = it; }
    if let ringraft_engine::ports::fatal::Fatal::Unreadable { index: it, .. } = any::<&ringraft_engine::ports::fatal::Fatal>() { let _: *const ringraft_raft::Index = it; }
    if let ringraft_engine::ports::fatal::Fatal::Unreadable { error: it, .. } = any::<&ringraft_engine::ports::fatal::Fatal>() { let _: *const std::string::String = it; }
    if let ringraft_engine::ports::fatal::Fatal::Conflict { group: it, .. } = any::<&ringraft_engine::ports::fatal::Fatal>() { let _: *const u32 = it; }
    if let ringraft_engine::ports::fatal::Fatal::Conflict { leader: it, .. } = any::<&ringraft_engine::ports::fatal::Fatal>() { let _: *const u64 = it; }
    if let ringraft_engine::ports::fatal::Fatal::Conflict { index: it, .. } = any::<&ringraft_engine::ports::fatal::Fatal>() { let _: *const ringraft_raft::Index = it; }
    if let ringraft_engine::ports::fatal::Fatal::Topology { 0: it, .. } = any::<&ringraft_engine::ports::fatal::Fatal>() { let _: *const std::string::String = it; }
    if let ringraft_engine::ports::fatal::Fatal::Diverged { group: it, .. } = any::<&ringraft_engine::ports::fatal::Fatal>() { let _: *const u32 = it; }
    if let ringraft_engine::ports::fatal::Fatal::Diverged { index: it, .. } = any::<&ringraft_engine::ports::fatal::Fatal>() { let _: *const ringraft_raft::Index = it; }
    if let ringraft_engine::ports::fatal::Fatal::Diverged { here: it, .. } = any::<&ringraft_engine::ports::fatal::Fatal>() { let _: *const u64 = it; }
    if let ringraft_engine::ports::fatal::Fatal::Diverged { there: it, .. } = any::<&ringraft_engine::ports::fatal::Fatal>() { let _: *const u64 = it; }
}

fn ringraft_engine_131() {
    if let ringraft_engine::ports::io::Now { clock_us: it, .. } = any::<&ringraft_engine::ports::io::Now>() { let _: *const u64 = it; }
    if let ringraft_engine::ports::io::Now { unix_ms: it, .. } = any::<&ringraft_engine::ports::io::Now>() { let _: *const u64 = it; }
}

fn ringraft_engine_133() {
    if let ringraft_engine::ports::losses::LossStatus { group: it, .. } = any::<&ringraft_engine::ports::losses::LossStatus>() { let _: *const u32 = it; }
    if let ringraft_engine::ports::losses::LossStatus { node: it, .. } = any::<&ringraft_engine::ports::losses::LossStatus>() { let _: *const u64 = it; }
    if let ringraft_engine::ports::losses::LossStatus { first_index: it, .. } = any::<&ringraft_engine::ports::losses::LossStatus>() { let _: *const u64 = it; }
    if let ringraft_engine::ports::losses::LossStatus { last_index: it, .. } = any::<&ringraft_engine::ports::losses::LossStatus>() { let _: *const u64 = it; }
}

fn ringraft_engine_135() {
    || { let _: ringraft_engine::ports::peers::Peers = <ringraft_engine::ports::peers::Peers>::new(any::<Vec<ringraft_raft::NodeId>>(), any::<usize>()); };
    || { let _: _ = <ringraft_engine::ports::peers::Peers>::nodes(any::<&ringraft_engine::ports::peers::Peers>()); };
    || { let _: bool = <ringraft_engine::ports::peers::Peers>::is_connected(any::<&ringraft_engine::ports::peers::Peers>(), any::<ringraft_raft::NodeId>()); };
    || { let _: () = <ringraft_engine::ports::peers::Peers>::connected(any::<&mut ringraft_engine::ports::peers::Peers>(), any::<ringraft_raft::NodeId>(), any::<u16>()); };
    || { let _: bool = <ringraft_engine::ports::peers::Peers>::speaks_older(any::<&ringraft_engine::ports::peers::Peers>(), any::<ringraft_raft::NodeId>()); };
    || { let _: () = <ringraft_engine::ports::peers::Peers>::disconnected(any::<&mut ringraft_engine::ports::peers::Peers>(), any::<ringraft_raft::NodeId>()); };
    || { let _: u64 = <ringraft_engine::ports::peers::Peers>::dropped(any::<&ringraft_engine::ports::peers::Peers>()); };
    || { let _: usize = <ringraft_engine::ports::peers::Peers>::longest_queue_bytes(any::<&ringraft_engine::ports::peers::Peers>()); };
    || { let _: std::option::Option<ringraft_raft::NodeId> = <ringraft_engine::ports::peers::Peers>::next_dirty(any::<&mut ringraft_engine::ports::peers::Peers>()); };
    || { let _: std::option::Option<ringraft_raft::NodeId> = <ringraft_engine::ports::peers::Peers>::next_lost(any::<&mut ringraft_engine::ports::peers::Peers>()); };
    || { let _: std::option::Option<std::vec::Vec<u8>> = <ringraft_engine::ports::peers::Peers>::take_outgoing(any::<&mut ringraft_engine::ports::peers::Peers>(), any::<ringraft_raft::NodeId>()); };
    || { let _: () = <ringraft_engine::ports::peers::Peers>::give_back(any::<&mut ringraft_engine::ports::peers::Peers>(), any::<ringraft_raft::NodeId>(), any::<std::vec::Vec<u8>>()); };
}

fn ringraft_engine_137() {
    if let ringraft_engine::ports::settings::LargeRound { requests: it, .. } = any::<&ringraft_engine::ports::settings::LargeRound>() { let _: *const usize = it; }
    if let ringraft_engine::ports::settings::LargeRound { bytes: it, .. } = any::<&ringraft_engine::ports::settings::LargeRound>() { let _: *const usize = it; }
}

fn ringraft_engine_138() {
    if let ringraft_engine::ports::settings::LiveSettings { proposals_max: it, .. } = any::<&ringraft_engine::ports::settings::LiveSettings>() { let _: *const usize = it; }
    if let ringraft_engine::ports::settings::LiveSettings { connections_max: it, .. } = any::<&ringraft_engine::ports::settings::LiveSettings>() { let _: *const usize = it; }
    if let ringraft_engine::ports::settings::LiveSettings { reply_bytes_max: it, .. } = any::<&ringraft_engine::ports::settings::LiveSettings>() { let _: *const usize = it; }
    if let ringraft_engine::ports::settings::LiveSettings { commit_delay_max_us: it, .. } = any::<&ringraft_engine::ports::settings::LiveSettings>() { let _: *const u64 = it; }
    if let ringraft_engine::ports::settings::LiveSettings { large_round: it, .. } = any::<&ringraft_engine::ports::settings::LiveSettings>() { let _: *const ringraft_engine::ports::settings::LargeRound = it; }
    if let ringraft_engine::ports::settings::LiveSettings { runs_scripts: it, .. } = any::<&ringraft_engine::ports::settings::LiveSettings>() { let _: *const bool = it; }
    if let ringraft_engine::ports::settings::LiveSettings { disk_stall_ticks: it, .. } = any::<&ringraft_engine::ports::settings::LiveSettings>() { let _: *const u32 = it; }
    if let ringraft_engine::ports::settings::LiveSettings { digest_ticks: it, .. } = any::<&ringraft_engine::ports::settings::LiveSettings>() { let _: *const u32 = it; }
    if let ringraft_engine::ports::settings::LiveSettings { catch_up_bytes: it, .. } = any::<&ringraft_engine::ports::settings::LiveSettings>() { let _: *const u64 = it; }
    if let ringraft_engine::ports::settings::LiveSettings { snapshots: it, .. } = any::<&ringraft_engine::ports::settings::LiveSettings>() { let _: *const ringraft_engine::ports::settings::SnapshotSettings = it; }
}

fn ringraft_engine_139() {
    if let ringraft_engine::ports::settings::SnapshotSettings { identity: it, .. } = any::<&ringraft_engine::ports::settings::SnapshotSettings>() { let _: *const u32 = it; }
    if let ringraft_engine::ports::settings::SnapshotSettings { log_bytes: it, .. } = any::<&ringraft_engine::ports::settings::SnapshotSettings>() { let _: *const u64 = it; }
    if let ringraft_engine::ports::settings::SnapshotSettings { state_percent: it, .. } = any::<&ringraft_engine::ports::settings::SnapshotSettings>() { let _: *const u32 = it; }
    if let ringraft_engine::ports::settings::SnapshotSettings { log_entries: it, .. } = any::<&ringraft_engine::ports::settings::SnapshotSettings>() { let _: *const u64 = it; }
    if let ringraft_engine::ports::settings::SnapshotSettings { segments: it, .. } = any::<&ringraft_engine::ports::settings::SnapshotSettings>() { let _: *const usize = it; }
    if let ringraft_engine::ports::settings::SnapshotSettings { chunk_bytes: it, .. } = any::<&ringraft_engine::ports::settings::SnapshotSettings>() { let _: *const ringraft_engine::snapshot::ChunkBytes = it; }
    if let ringraft_engine::ports::settings::SnapshotSettings { write_bytes_per_tick: it, .. } = any::<&ringraft_engine::ports::settings::SnapshotSettings>() { let _: *const u64 = it; }
    if let ringraft_engine::ports::settings::SnapshotSettings { send_bytes_per_tick: it, .. } = any::<&ringraft_engine::ports::settings::SnapshotSettings>() { let _: *const u64 = it; }
    if let ringraft_engine::ports::settings::SnapshotSettings { streams_max: it, .. } = any::<&ringraft_engine::ports::settings::SnapshotSettings>() { let _: *const usize = it; }
    if let ringraft_engine::ports::settings::SnapshotSettings { patience_ticks: it, .. } = any::<&ringraft_engine::ports::settings::SnapshotSettings>() { let _: *const u32 = it; }
}

fn ringraft_engine_141() {
    if let ringraft_engine::ports::views::FollowerStatus { node: it, .. } = any::<&ringraft_engine::ports::views::FollowerStatus>() { let _: *const u64 = it; }
    if let ringraft_engine::ports::views::FollowerStatus { match_index: it, .. } = any::<&ringraft_engine::ports::views::FollowerStatus>() { let _: *const ringraft_raft::Index = it; }
    if let ringraft_engine::ports::views::FollowerStatus { next_index: it, .. } = any::<&ringraft_engine::ports::views::FollowerStatus>() { let _: *const ringraft_raft::Index = it; }
}

fn ringraft_engine_142() {
    if let ringraft_engine::ports::views::GroupStatus { group: it, .. } = any::<&ringraft_engine::ports::views::GroupStatus>() { let _: *const u32 = it; }
    if let ringraft_engine::ports::views::GroupStatus { role: it, .. } = any::<&ringraft_engine::ports::views::GroupStatus>() { let _: *const &str = it; }
    if let ringraft_engine::ports::views::GroupStatus { term: it, .. } = any::<&ringraft_engine::ports::views::GroupStatus>() { let _: *const u64 = it; }
    if let ringraft_engine::ports::views::GroupStatus { leader: it, .. } = any::<&ringraft_engine::ports::views::GroupStatus>() { let _: *const std::option::Option<u64> = it; }
    if let ringraft_engine::ports::views::GroupStatus { leader_since_us: it, .. } = any::<&ringraft_engine::ports::views::GroupStatus>() { let _: *const std::option::Option<u64> = it; }
    if let ringraft_engine::ports::views::GroupStatus { serving: it, .. } = any::<&ringraft_engine::ports::views::GroupStatus>() { let _: *const bool = it; }
    if let ringraft_engine::ports::views::GroupStatus { commit_index: it, .. } = any::<&ringraft_engine::ports::views::GroupStatus>() { let _: *const ringraft_raft::Index = it; }
    if let ringraft_engine::ports::views::GroupStatus { last_applied: it, .. } = any::<&ringraft_engine::ports::views::GroupStatus>() { let _: *const ringraft_raft::Index = it; }
    if let ringraft_engine::ports::views::GroupStatus { first_index: it, .. } = any::<&ringraft_engine::ports::views::GroupStatus>() { let _: *const ringraft_raft::Index = it; }
    if let ringraft_engine::ports::views::GroupStatus { last_index: it, .. } = any::<&ringraft_engine::ports::views::GroupStatus>() { let _: *const ringraft_raft::Index = it; }
    if let ringraft_engine::ports::views::GroupStatus { durable_index: it, .. } = any::<&ringraft_engine::ports::views::GroupStatus>() { let _: *const ringraft_raft::Index = it; }
    if let ringraft_engine::ports::views::GroupStatus { snapshot_index: it, .. } = any::<&ringraft_engine::ports::views::GroupStatus>() { let _: *const ringraft_raft::Index = it; }
    if let ringraft_engine::ports::views::GroupStatus { keys: it, .. } = any::<&ringraft_engine::ports::views::GroupStatus>() { let _: *const u64 = it; }
    if let ringraft_engine::ports::views::GroupStatus { sessions: it, .. } = any::<&ringraft_engine::ports::views::GroupStatus>() { let _: *const u64 = it; }
    if let ringraft_engine::ports::views::GroupStatus { state_hash: it, .. } = any::<&ringraft_engine::ports::views::GroupStatus>() { let _: *const std::string::String = it; }
    if let ringraft_engine::ports::views::GroupStatus { waiting: it, .. } = any::<&ringraft_engine::ports::views::GroupStatus>() { let _: *const usize = it; }
    if let ringraft_engine::ports::views::GroupStatus { elections: it, .. } = any::<&ringraft_engine::ports::views::GroupStatus>() { let _: *const u64 = it; }
    if let ringraft_engine::ports::views::GroupStatus { voters: it, .. } = any::<&ringraft_engine::ports::views::GroupStatus>() { let _: *const std::vec::Vec<u64> = it; }
    if let ringraft_engine::ports::views::GroupStatus { outgoing: it, .. } = any::<&ringraft_engine::ports::views::GroupStatus>() { let _: *const std::vec::Vec<u64> = it; }
    if let ringraft_engine::ports::views::GroupStatus { learners: it, .. } = any::<&ringraft_engine::ports::views::GroupStatus>() { let _: *const std::vec::Vec<u64> = it; }
    if let ringraft_engine::ports::views::GroupStatus { membership_index: it, .. } = any::<&ringraft_engine::ports::views::GroupStatus>() { let _: *const ringraft_raft::Index = it; }
    if let ringraft_engine::ports::views::GroupStatus { target: it, .. } = any::<&ringraft_engine::ports::views::GroupStatus>() { let _: *const std::option::Option<ringraft_engine::ports::views::TargetStatus> = it; }
    if let ringraft_engine::ports::views::GroupStatus { change: it, .. } = any::<&ringraft_engine::ports::views::GroupStatus>() { let _: *const &str = it; }
    if let ringraft_engine::ports::views::GroupStatus { followers: it, .. } = any::<&ringraft_engine::ports::views::GroupStatus>() { let _: *const std::vec::Vec<ringraft_engine::ports::views::FollowerStatus> = it; }
}

fn ringraft_engine_143() {
    if let ringraft_engine::ports::views::GroupView { group: it, .. } = any::<&ringraft_engine::ports::views::GroupView>() { let _: *const u32 = it; }
    if let ringraft_engine::ports::views::GroupView { role: it, .. } = any::<&ringraft_engine::ports::views::GroupView>() { let _: *const ringraft_raft::Role = it; }
    if let ringraft_engine::ports::views::GroupView { leader: it, .. } = any::<&ringraft_engine::ports::views::GroupView>() { let _: *const std::option::Option<ringraft_raft::NodeId> = it; }
    if let ringraft_engine::ports::views::GroupView { hard_state: it, .. } = any::<&ringraft_engine::ports::views::GroupView>() { let _: *const ringraft_raft::HardState = it; }
    if let ringraft_engine::ports::views::GroupView { durable_hard_state: it, .. } = any::<&ringraft_engine::ports::views::GroupView>() { let _: *const ringraft_raft::HardState = it; }
    if let ringraft_engine::ports::views::GroupView { commit_index: it, .. } = any::<&ringraft_engine::ports::views::GroupView>() { let _: *const ringraft_raft::Index = it; }
    if let ringraft_engine::ports::views::GroupView { last_applied: it, .. } = any::<&ringraft_engine::ports::views::GroupView>() { let _: *const ringraft_raft::Index = it; }
    if let ringraft_engine::ports::views::GroupView { base: it, .. } = any::<&ringraft_engine::ports::views::GroupView>() { let _: *const ringraft_raft::EntryId = it; }
    if let ringraft_engine::ports::views::GroupView { last: it, .. } = any::<&ringraft_engine::ports::views::GroupView>() { let _: *const ringraft_raft::EntryId = it; }
    if let ringraft_engine::ports::views::GroupView { durable_index: it, .. } = any::<&ringraft_engine::ports::views::GroupView>() { let _: *const ringraft_raft::Index = it; }
    if let ringraft_engine::ports::views::GroupView { state_hash: it, .. } = any::<&ringraft_engine::ports::views::GroupView>() { let _: *const u64 = it; }
    if let ringraft_engine::ports::views::GroupView { waiting: it, .. } = any::<&ringraft_engine::ports::views::GroupView>() { let _: *const usize = it; }
    if let ringraft_engine::ports::views::GroupView { serving: it, .. } = any::<&ringraft_engine::ports::views::GroupView>() { let _: *const bool = it; }
}

fn ringraft_engine_144() {
    if let ringraft_engine::ports::views::MembershipView { group: it, .. } = any::<&ringraft_engine::ports::views::MembershipView>() { let _: *const u32 = it; }
    if let ringraft_engine::ports::views::MembershipView { leads: it, .. } = any::<&ringraft_engine::ports::views::MembershipView>() { let _: *const bool = it; }
    if let ringraft_engine::ports::views::MembershipView { term: it, .. } = any::<&ringraft_engine::ports::views::MembershipView>() { let _: *const ringraft_raft::Term = it; }
    if let ringraft_engine::ports::views::MembershipView { members: it, .. } = any::<&ringraft_engine::ports::views::MembershipView>() { let _: *const ringraft_raft::Membership = it; }
    if let ringraft_engine::ports::views::MembershipView { index: it, .. } = any::<&ringraft_engine::ports::views::MembershipView>() { let _: *const ringraft_raft::Index = it; }
    if let ringraft_engine::ports::views::MembershipView { committed: it, .. } = any::<&ringraft_engine::ports::views::MembershipView>() { let _: *const ringraft_raft::EntryId = it; }
    || { let _: bool = <ringraft_engine::ports::views::MembershipView>::is_committed(any::<&ringraft_engine::ports::views::MembershipView>()); };
    || { let _: std::option::Option<ringraft_raft::EntryId> = <ringraft_engine::ports::views::MembershipView>::excludes(any::<&ringraft_engine::ports::views::MembershipView>(), any::<ringraft_raft::NodeId>()); };
}

fn ringraft_engine_145() {
    if let ringraft_engine::ports::views::TargetStatus { voters: it, .. } = any::<&ringraft_engine::ports::views::TargetStatus>() { let _: *const std::vec::Vec<u64> = it; }
    if let ringraft_engine::ports::views::TargetStatus { learners: it, .. } = any::<&ringraft_engine::ports::views::TargetStatus>() { let _: *const std::vec::Vec<u64> = it; }
}

fn ringraft_engine_147() {
    if let ringraft_engine::ports::warnings::WarningLine { topic: it, .. } = any::<&ringraft_engine::ports::warnings::WarningLine>() { let _: *const &str = it; }
    if let ringraft_engine::ports::warnings::WarningLine { text: it, .. } = any::<&ringraft_engine::ports::warnings::WarningLine>() { let _: *const std::option::Option<std::string::String> = it; }
}

fn ringraft_engine_149() {
    if let ringraft_engine::recover::FolderReport { cluster_id: it, .. } = any::<&ringraft_engine::recover::FolderReport>() { let _: *const std::string::String = it; }
    if let ringraft_engine::recover::FolderReport { groups: it, .. } = any::<&ringraft_engine::recover::FolderReport>() { let _: *const u32 = it; }
    if let ringraft_engine::recover::FolderReport { node: it, .. } = any::<&ringraft_engine::recover::FolderReport>() { let _: *const u64 = it; }
    if let ringraft_engine::recover::FolderReport { instance: it, .. } = any::<&ringraft_engine::recover::FolderReport>() { let _: *const std::string::String = it; }
    if let ringraft_engine::recover::FolderReport { epoch: it, .. } = any::<&ringraft_engine::recover::FolderReport>() { let _: *const u64 = it; }
    if let ringraft_engine::recover::FolderReport { members: it, .. } = any::<&ringraft_engine::recover::FolderReport>() { let _: *const std::vec::Vec<ringraft_engine::recover::MemberReport> = it; }
    if let ringraft_engine::recover::FolderReport { removed: it, .. } = any::<&ringraft_engine::recover::FolderReport>() { let _: *const std::vec::Vec<u64> = it; }
    if let ringraft_engine::recover::FolderReport { replicas: it, .. } = any::<&ringraft_engine::recover::FolderReport>() { let _: *const std::vec::Vec<ringraft_engine::recover::ReplicaReport> = it; }
    if let ringraft_engine::recover::FolderReport { damage: it, .. } = any::<&ringraft_engine::recover::FolderReport>() { let _: *const std::vec::Vec<std::string::String> = it; }
    || { let _: std::string::String = <ringraft_engine::recover::FolderReport>::encode(any::<&ringraft_engine::recover::FolderReport>()); };
    || { let _: std::result::Result<ringraft_engine::recover::FolderReport, std::string::String> = <ringraft_engine::recover::FolderReport>::decode(any::<&str>()); };
}

fn ringraft_engine_150() {
    if let ringraft_engine::recover::MemberReport { node: it, .. } = any::<&ringraft_engine::recover::MemberReport>() { let _: *const u64 = it; }
    if let ringraft_engine::recover::MemberReport { addresses: it, .. } = any::<&ringraft_engine::recover::MemberReport>() { let _: *const std::vec::Vec<std::string::String> = it; }
}

fn ringraft_engine_151() {
    if let ringraft_engine::recover::PlanError::Clusters { 0: it, .. } = any::<&ringraft_engine::recover::PlanError>() { let _: *const std::string::String = it; }
    if let ringraft_engine::recover::PlanError::Clusters { 1: it, .. } = any::<&ringraft_engine::recover::PlanError>() { let _: *const std::string::String = it; }
    if let ringraft_engine::recover::PlanError::Twice { 0: it, .. } = any::<&ringraft_engine::recover::PlanError>() { let _: *const u64 = it; }
    if let ringraft_engine::recover::PlanError::Unmentioned { 0: it, .. } = any::<&ringraft_engine::recover::PlanError>() { let _: *const std::vec::Vec<u64> = it; }
    if let ringraft_engine::recover::PlanError::Both { 0: it, .. } = any::<&ringraft_engine::recover::PlanError>() { let _: *const u64 = it; }
    if let ringraft_engine::recover::PlanError::Stranger { 0: it, .. } = any::<&ringraft_engine::recover::PlanError>() { let _: *const u64 = it; }
    if let ringraft_engine::recover::PlanError::NoSurvivor { 0: it, .. } = any::<&ringraft_engine::recover::PlanError>() { let _: *const std::vec::Vec<u32> = it; }
    if let ringraft_engine::recover::PlanError::NoGroup { 0: it, .. } = any::<&ringraft_engine::recover::PlanError>() { let _: *const u32 = it; }
    if let ringraft_engine::recover::PlanError::NoGroup { 1: it, .. } = any::<&ringraft_engine::recover::PlanError>() { let _: *const u32 = it; }
    if let ringraft_engine::recover::PlanError::HasSurvivor { group: it, .. } = any::<&ringraft_engine::recover::PlanError>() { let _: *const u32 = it; }
    if let ringraft_engine::recover::PlanError::HasSurvivor { node: it, .. } = any::<&ringraft_engine::recover::PlanError>() { let _: *const u64 = it; }
}

fn ringraft_engine_152() {
    if let ringraft_engine::recover::RecoverError::NoNode { path: it, .. } = any::<&ringraft_engine::recover::RecoverError>() { let _: *const std::path::PathBuf = it; }
    if let ringraft_engine::recover::RecoverError::NoLog { path: it, .. } = any::<&ringraft_engine::recover::RecoverError>() { let _: *const std::path::PathBuf = it; }
    if let ringraft_engine::recover::RecoverError::Identity { 0: it, .. } = any::<&ringraft_engine::recover::RecoverError>() { let _: *const ringraft_engine::identity::IdentityError = it; }
    if let ringraft_engine::recover::RecoverError::File { path: it, .. } = any::<&ringraft_engine::recover::RecoverError>() { let _: *const std::path::PathBuf = it; }
    if let ringraft_engine::recover::RecoverError::File { problem: it, .. } = any::<&ringraft_engine::recover::RecoverError>() { let _: *const std::string::String = it; }
    if let ringraft_engine::recover::RecoverError::Io { path: it, .. } = any::<&ringraft_engine::recover::RecoverError>() { let _: *const std::path::PathBuf = it; }
    if let ringraft_engine::recover::RecoverError::Io { error: it, .. } = any::<&ringraft_engine::recover::RecoverError>() { let _: *const std::io::Error = it; }
    if let ringraft_engine::recover::RecoverError::NotPlanned { node: it, .. } = any::<&ringraft_engine::recover::RecoverError>() { let _: *const u64 = it; }
    if let ringraft_engine::recover::RecoverError::Changed { node: it, .. } = any::<&ringraft_engine::recover::RecoverError>() { let _: *const u64 = it; }
    || { let _: i32 = <ringraft_engine::recover::RecoverError>::exit_code(any::<&ringraft_engine::recover::RecoverError>()); };
}

fn ringraft_engine_153() {
    if let ringraft_engine::recover::RecoveryPlan { cluster_id: it, .. } = any::<&ringraft_engine::recover::RecoveryPlan>() { let _: *const std::string::String = it; }
    if let ringraft_engine::recover::RecoveryPlan { survivors: it, .. } = any::<&ringraft_engine::recover::RecoveryPlan>() { let _: *const std::collections::BTreeMap<u64, std::string::String> = it; }
    if let ringraft_engine::recover::RecoveryPlan { lost: it, .. } = any::<&ringraft_engine::recover::RecoveryPlan>() { let _: *const std::vec::Vec<u64> = it; }
    if let ringraft_engine::recover::RecoveryPlan { groups: it, .. } = any::<&ringraft_engine::recover::RecoveryPlan>() { let _: *const std::vec::Vec<ringraft_engine::recover::Source> = it; }
    || { let _: std::result::Result<ringraft_engine::recover::RecoveryPlan, ringraft_engine::recover::PlanError> = <ringraft_engine::recover::RecoveryPlan>::make(any::<&[ringraft_engine::recover::FolderReport]>(), any::<&std::collections::BTreeSet<u64>>(), any::<&std::collections::BTreeSet<u32>>()); };
    || { let _: std::string::String = <ringraft_engine::recover::RecoveryPlan>::encode(any::<&ringraft_engine::recover::RecoveryPlan>()); };
    || { let _: std::result::Result<ringraft_engine::recover::RecoveryPlan, std::string::String> = <ringraft_engine::recover::RecoveryPlan>::decode(any::<&str>()); };
}

fn ringraft_engine_154() {
    if let ringraft_engine::recover::ReplicaReport { group: it, .. } = any::<&ringraft_engine::recover::ReplicaReport>() { let _: *const u32 = it; }
    if let ringraft_engine::recover::ReplicaReport { term: it, .. } = any::<&ringraft_engine::recover::ReplicaReport>() { let _: *const u64 = it; }
    if let ringraft_engine::recover::ReplicaReport { index: it, .. } = any::<&ringraft_engine::recover::ReplicaReport>() { let _: *const u64 = it; }
    if let ringraft_engine::recover::ReplicaReport { before: it, .. } = any::<&ringraft_engine::recover::ReplicaReport>() { let _: *const (u64, u64) = it; }
    if let ringraft_engine::recover::ReplicaReport { keys: it, .. } = any::<&ringraft_engine::recover::ReplicaReport>() { let _: *const u64 = it; }
    if let ringraft_engine::recover::ReplicaReport { state_hash: it, .. } = any::<&ringraft_engine::recover::ReplicaReport>() { let _: *const std::string::String = it; }
    if let ringraft_engine::recover::ReplicaReport { voters: it, .. } = any::<&ringraft_engine::recover::ReplicaReport>() { let _: *const std::vec::Vec<u64> = it; }
    if let ringraft_engine::recover::ReplicaReport { outgoing: it, .. } = any::<&ringraft_engine::recover::ReplicaReport>() { let _: *const std::vec::Vec<u64> = it; }
    if let ringraft_engine::recover::ReplicaReport { learners: it, .. } = any::<&ringraft_engine::recover::ReplicaReport>() { let _: *const std::vec::Vec<u64> = it; }
}

fn ringraft_engine_155() {
    if let ringraft_engine::recover::Source { node: it, .. } = any::<&ringraft_engine::recover::Source>() { let _: *const u64 = it; }
    if let ringraft_engine::recover::Source { term: it, .. } = any::<&ringraft_engine::recover::Source>() { let _: *const u64 = it; }
    if let ringraft_engine::recover::Source { index: it, .. } = any::<&ringraft_engine::recover::Source>() { let _: *const u64 = it; }
    if let ringraft_engine::recover::Source { keys: it, .. } = any::<&ringraft_engine::recover::Source>() { let _: *const u64 = it; }
    if let ringraft_engine::recover::Source { is_complete: it, .. } = any::<&ringraft_engine::recover::Source>() { let _: *const bool = it; }
    || { let _: bool = <ringraft_engine::recover::Source>::is_lost(any::<&ringraft_engine::recover::Source>()); };
}

fn ringraft_engine_156() {
    if let ringraft_engine::recover::Survivor { report: it, .. } = any::<&ringraft_engine::recover::Survivor>() { let _: *const ringraft_engine::recover::FolderReport = it; }
    || { let _: std::result::Result<ringraft_engine::recover::Survivor, ringraft_engine::recover::RecoverError> = <ringraft_engine::recover::Survivor>::open(any::<&std::path::Path>(), any::<std::option::Option<&std::path::Path>>()); };
    || { let _: std::result::Result<(), ringraft_engine::recover::RecoverError> = <ringraft_engine::recover::Survivor>::give(any::<ringraft_engine::recover::Survivor>(), any::<&ringraft_engine::recover::RecoveryPlan>(), any::<u64>(), any::<fn(&[u8]) -> std::io::Result<()>>()); };
}

fn ringraft_engine_158() {
    if let ringraft_engine::repair::RepairError::Identity { 0: it, .. } = any::<&ringraft_engine::repair::RepairError>() { let _: *const ringraft_engine::identity::IdentityError = it; }
    if let ringraft_engine::repair::RepairError::Folder { path: it, .. } = any::<&ringraft_engine::repair::RepairError>() { let _: *const std::path::PathBuf = it; }
    if let ringraft_engine::repair::RepairError::Folder { problem: it, .. } = any::<&ringraft_engine::repair::RepairError>() { let _: *const std::string::String = it; }
}

fn ringraft_engine_159() {
    || { let _: std::result::Result<ringraft_engine::repair::StoppedNode, ringraft_engine::repair::RepairError> = <ringraft_engine::repair::StoppedNode>::open(any::<&std::path::Path>(), any::<std::option::Option<&std::path::Path>>()); };
    || { let _: u16 = <ringraft_engine::repair::StoppedNode>::shards(any::<&ringraft_engine::repair::StoppedNode>()); };
    || { let _: std::result::Result<std::option::Option<std::string::String>, ringraft_engine::repair::RepairError> = <ringraft_engine::repair::StoppedNode>::damage(any::<&ringraft_engine::repair::StoppedNode>(), any::<u16>()); };
    || { let _: std::result::Result<(), ringraft_engine::repair::RepairError> = <ringraft_engine::repair::StoppedNode>::give_up(any::<&ringraft_engine::repair::StoppedNode>(), any::<u16>()); };
}

fn ringraft_engine_161() {
    || { let _: std::option::Option<ringraft_engine::server::To> = <ringraft_engine::server::AcceptedConnection<()>>::client(any::<&ringraft_engine::server::AcceptedConnection<()>>()); };
    || { let _: () = <ringraft_engine::server::AcceptedConnection<()>>::prove(any::<&mut ringraft_engine::server::AcceptedConnection<()>>(), any::<ringraft_engine::server::Proof>()); };
    || { let _: std::option::Option<&ringraft_net::tls::Proven> = <ringraft_engine::server::AcceptedConnection<()>>::proven(any::<&ringraft_engine::server::AcceptedConnection<()>>()); };
    || { let _: std::time::Duration = <ringraft_engine::server::AcceptedConnection<()>>::stays_for(any::<&ringraft_engine::server::AcceptedConnection<()>>()); };
}

fn ringraft_engine_166() {
    let _: &usize = &ringraft_engine::server::HANDSHAKES_MAX;
}

fn ringraft_engine_167() {
    if let ringraft_engine::server::HostCommand::Close { 0: it, .. } = any::<&ringraft_engine::server::HostCommand<()>>() { let _: *const () = it; }
    if let ringraft_engine::server::HostCommand::LookAgain { 0: it, .. } = any::<&ringraft_engine::server::HostCommand<()>>() { let _: *const () = it; }
    if let ringraft_engine::server::HostCommand::Link { 0: it, .. } = any::<&ringraft_engine::server::HostCommand<()>>() { let _: *const ringraft_engine::server::SenderId = it; }
    if let ringraft_engine::server::HostCommand::Tell { 0: it, .. } = any::<&ringraft_engine::server::HostCommand<()>>() { let _: *const ringraft_engine::server::Notice = it; }
}

fn ringraft_engine_168() {
    if let ringraft_engine::server::Local { cluster: it, .. } = any::<&ringraft_engine::server::Local>() { let _: *const [u8; 16] = it; }
    if let ringraft_engine::server::Local { node: it, .. } = any::<&ringraft_engine::server::Local>() { let _: *const u64 = it; }
    if let ringraft_engine::server::Local { shard: it, .. } = any::<&ringraft_engine::server::Local>() { let _: *const u16 = it; }
    if let ringraft_engine::server::Local { config_digest: it, .. } = any::<&ringraft_engine::server::Local>() { let _: *const u64 = it; }
    if let ringraft_engine::server::Local { instance: it, .. } = any::<&ringraft_engine::server::Local>() { let _: *const u64 = it; }
    if let ringraft_engine::server::Local { connections_per_address_max: it, .. } = any::<&ringraft_engine::server::Local>() { let _: *const usize = it; }
    if let ringraft_engine::server::Local { stop_ticks_max: it, .. } = any::<&ringraft_engine::server::Local>() { let _: *const u32 = it; }
}

fn ringraft_engine_170() {
    if let ringraft_engine::server::Notice::Linked { node: it, .. } = any::<&ringraft_engine::server::Notice>() { let _: *const ringraft_raft::NodeId = it; }
    if let ringraft_engine::server::Notice::Linked { address: it, .. } = any::<&ringraft_engine::server::Notice>() { let _: *const std::string::String = it; }
    if let ringraft_engine::server::Notice::NotLinked { node: it, .. } = any::<&ringraft_engine::server::Notice>() { let _: *const ringraft_raft::NodeId = it; }
    if let ringraft_engine::server::Notice::NotLinked { reason: it, .. } = any::<&ringraft_engine::server::Notice>() { let _: *const std::string::String = it; }
    if let ringraft_engine::server::Notice::LinkBroke { node: it, .. } = any::<&ringraft_engine::server::Notice>() { let _: *const ringraft_raft::NodeId = it; }
    if let ringraft_engine::server::Notice::Double { node: it, .. } = any::<&ringraft_engine::server::Notice>() { let _: *const ringraft_raft::NodeId = it; }
    if let ringraft_engine::server::Notice::Refused { from: it, .. } = any::<&ringraft_engine::server::Notice>() { let _: *const std::net::IpAddr = it; }
    if let ringraft_engine::server::Notice::Refused { reason: it, .. } = any::<&ringraft_engine::server::Notice>() { let _: *const std::string::String = it; }
    if let ringraft_engine::server::Notice::MoreRefused { 0: it, .. } = any::<&ringraft_engine::server::Notice>() { let _: *const u32 = it; }
    if let ringraft_engine::server::Notice::Closed { from: it, .. } = any::<&ringraft_engine::server::Notice>() { let _: *const std::net::IpAddr = it; }
    if let ringraft_engine::server::Notice::Closed { reason: it, .. } = any::<&ringraft_engine::server::Notice>() { let _: *const std::string::String = it; }
    if let ringraft_engine::server::Notice::MoreClosed { 0: it, .. } = any::<&ringraft_engine::server::Notice>() { let _: *const u32 = it; }
    if let ringraft_engine::server::Notice::Changed { 0: it, .. } = any::<&ringraft_engine::server::Notice>() { let _: *const ringraft_engine::shard::changes::GroupChange = it; }
    if let ringraft_engine::server::Notice::Audited { 0: it, .. } = any::<&ringraft_engine::server::Notice>() { let _: *const ringraft_access::AuditEvent = it; }
}

fn ringraft_engine_171() {
    if let ringraft_engine::server::OutgoingBuffer { link: it, .. } = any::<&ringraft_engine::server::OutgoingBuffer<()>>() { let _: *const () = it; }
    if let ringraft_engine::server::OutgoingBuffer { to: it, .. } = any::<&ringraft_engine::server::OutgoingBuffer<()>>() { let _: *const ringraft_engine::server::To = it; }
    || { let _: &[u8] = <ringraft_engine::server::OutgoingBuffer<()>>::unsent(any::<&ringraft_engine::server::OutgoingBuffer<()>>()); };
    || { let _: bool = <ringraft_engine::server::OutgoingBuffer<()>>::is_whole(any::<&ringraft_engine::server::OutgoingBuffer<()>>()); };
}

fn ringraft_engine_173() {
    if let ringraft_engine::server::Proof::Wrong { 0: it, .. } = any::<&ringraft_engine::server::Proof>() { let _: *const ringraft_net::tls::TokenError = it; }
    if let ringraft_engine::server::Proof::Given { 0: it, .. } = any::<&ringraft_engine::server::Proof>() { let _: *const ringraft_net::tls::Proven = it; }
}

fn ringraft_engine_174() {
    let _: &usize = &ringraft_engine::server::READ_BYTES_MIN;
}

fn ringraft_engine_175() {
    if let ringraft_engine::server::SenderId { node: it, .. } = any::<&ringraft_engine::server::SenderId>() { let _: *const ringraft_raft::NodeId = it; }
}

fn ringraft_engine_176() {
    if let ringraft_engine::server::SenderStep::Resolve { 0: it, .. } = any::<&ringraft_engine::server::SenderStep>() { let _: *const std::string::String = it; }
    if let ringraft_engine::server::SenderStep::Connect { 0: it, .. } = any::<&ringraft_engine::server::SenderStep>() { let _: *const std::net::SocketAddr = it; }
    if let ringraft_engine::server::SenderStep::Pause { 0: it, .. } = any::<&ringraft_engine::server::SenderStep>() { let _: *const std::time::Duration = it; }
}

fn ringraft_engine_177() {
    || { let _: bool = <ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()>>::has_place(any::<&mut ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()>>()); };
    || { let _: bool = <ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()>>::make_room(any::<&mut ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()>>(), any::<u64>()); };
    || { let _: ringraft_engine::server::AcceptedConnection<()> = <ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()>>::accepted(any::<&mut ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()>>(), any::<()>(), any::<std::net::IpAddr>(), any::<std::net::IpAddr>()); };
    || { let _: std::option::Option<std::time::Duration> = <ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()>>::handshake_pause(any::<&mut ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()>>(), any::<&ringraft_engine::server::AcceptedConnection<()>>(), any::<u64>()); };
    || { let _: ringraft_engine::server::Greeting = <ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()>>::greet(any::<&mut ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()>>(), any::<&mut ringraft_engine::server::AcceptedConnection<()>>(), any::<&mut ringraft_net::buffer::ReceiveBuffer>(), any::<&mut ringraft_engine::shard::board::NodeBoard>(), any::<u64>(), any::<&mut std::vec::Vec<u8>>()); };
    || { let _: ringraft_engine::server::AfterReceive = <ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()>>::received(any::<&mut ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()>>(), any::<&mut ringraft_engine::server::AcceptedConnection<()>>(), any::<&mut ringraft_net::buffer::ReceiveBuffer>(), any::<usize>(), any::<ringraft_engine::ports::io::Now>()); };
    || { let _: () = <ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()>>::refused(any::<&mut ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()>>(), any::<&ringraft_engine::server::AcceptedConnection<()>>(), any::<std::string::String>()); };
    || { let _: () = <ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()>>::left(any::<&mut ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()>>(), any::<ringraft_engine::server::AcceptedConnection<()>>()); };
    || { let _: ringraft_engine::server::SenderStep = <ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()>>::next_step(any::<&mut ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()>>(), any::<ringraft_engine::server::SenderId>()); };
    || { let _: () = <ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()>>::found(any::<&mut ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()>>(), any::<ringraft_engine::server::SenderId>(), any::<std::option::Option<std::result::Result<std::vec::Vec<std::net::SocketAddr>, std::string::String>>>(), any::<&mut ringraft_engine::shard::board::NodeBoard>()); };
    || { let _: bool = <ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()>>::connected(any::<&mut ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()>>(), any::<ringraft_engine::server::SenderId>(), any::<()>(), any::<&ringraft_engine::shard::board::NodeBoard>(), any::<&mut std::vec::Vec<u8>>()); };
    || { let _: ringraft_engine::server::AfterGreeting = <ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()>>::answered(any::<&mut ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()>>(), any::<ringraft_engine::server::SenderId>(), any::<&[u8]>(), any::<&mut ringraft_engine::shard::board::NodeBoard>()); };
    || { let _: () = <ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()>>::failed(any::<&mut ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()>>(), any::<ringraft_engine::server::SenderId>(), any::<ringraft_engine::server::NotLinked>(), any::<&mut ringraft_engine::shard::board::NodeBoard>()); };
    || { let _: () = <ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()>>::lost(any::<&mut ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()>>(), any::<ringraft_engine::server::SenderId>()); };
    || { let _: std::option::Option<ringraft_engine::server::OutgoingBuffer<()>> = <ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()>>::next_outgoing(any::<&mut ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()>>()); };
    || { let _: std::option::Option<ringraft_engine::server::OutgoingBuffer<()>> = <ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()>>::next_parcel(any::<&mut ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()>>()); };
    || { let _: bool = <ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()>>::sent(any::<&mut ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()>>(), any::<ringraft_engine::server::OutgoingBuffer<()>>(), any::<usize>()); };
    || { let _: () = <ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()>>::not_sent(any::<&mut ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()>>(), any::<ringraft_engine::server::OutgoingBuffer<()>>()); };
    || { let _: std::option::Option<ringraft_engine::server::OutgoingBuffer<()>> = <ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()>>::next_unsent(any::<&mut ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()>>(), any::<ringraft_engine::server::To>()); };
    || { let _: ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()> = <ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()>>::new(any::<ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>(), any::<ringraft_engine::server::Local>()); };
    || { let _: &ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk> = <ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()>>::shard(any::<&ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()>>()); };
    || { let _: &mut ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk> = <ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()>>::shard_mut(any::<&mut ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()>>()); };
    || { let _: std::option::Option<ringraft_engine::server::HostCommand<()>> = <ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()>>::next_command(any::<&mut ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()>>()); };
    || { let _: () = <ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()>>::tick(any::<&mut ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()>>(), any::<ringraft_engine::ports::io::Now>()); };
    || { let _: () = <ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()>>::exchange(any::<&mut ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()>>(), any::<&mut ringraft_engine::shard::board::NodeBoard>()); };
    || { let _: bool = <ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()>>::is_stopping(any::<&ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()>>()); };
    || { let _: bool = <ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()>>::may_end(any::<&ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()>>()); };
    || { let _: std::result::Result<std::option::Option<u64>, ringraft_engine::ports::fatal::Fatal> = <ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()>>::turn(any::<&mut ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()>>(), any::<ringraft_engine::ports::io::Now>(), any::<std::vec::IntoIter<ringraft_wal::DiskCompletion<_>>>()); };
    || { let _: bool = <ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()>>::wants_turn(any::<&ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()>>()); };
    || { let _: std::vec::Vec<()> = <ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()>>::clients_to_read(any::<&mut ringraft_engine::server::ShardServer<ringraft_wal::mem::MemDisk, ()>>(), any::<u64>()); };
}

fn ringraft_engine_178() {
    if let ringraft_engine::server::To::Peer { 0: it, .. } = any::<&ringraft_engine::server::To>() { let _: *const ringraft_engine::server::SenderId = it; }
    if let ringraft_engine::server::To::Client { 0: it, .. } = any::<&ringraft_engine::server::To>() { let _: *const ringraft_engine::ports::clients::ConnectionId = it; }
}

fn ringraft_engine_180() {
    if let ringraft_engine::shard::ConfigurationError::Members { 0: it, .. } = any::<&ringraft_engine::shard::ConfigurationError>() { let _: *const ringraft_engine::snapshot::MembersProblem = it; }
}

fn ringraft_engine_181() {
    let _: &u32 = &ringraft_engine::shard::FIRST_ELECTION_TICKS;
}

fn ringraft_engine_182() {
    if let ringraft_engine::shard::RepairStatus { stage: it, .. } = any::<&ringraft_engine::shard::RepairStatus>() { let _: *const &str = it; }
    if let ringraft_engine::shard::RepairStatus { waits_for: it, .. } = any::<&ringraft_engine::shard::RepairStatus>() { let _: *const std::vec::Vec<u64> = it; }
    if let ringraft_engine::shard::RepairStatus { groups_left: it, .. } = any::<&ringraft_engine::shard::RepairStatus>() { let _: *const std::vec::Vec<u32> = it; }
}

fn ringraft_engine_183() {
    if let ringraft_engine::shard::RepairStep::GiveUp { 0: it, .. } = any::<&ringraft_engine::shard::RepairStep>() { let _: *const u32 = it; }
}

fn ringraft_engine_184() {
    if let ringraft_engine::shard::SecuritySettings { cluster: it, .. } = any::<&ringraft_engine::shard::SecuritySettings>() { let _: *const [u8; 16] = it; }
    if let ringraft_engine::shard::SecuritySettings { tls: it, .. } = any::<&ringraft_engine::shard::SecuritySettings>() { let _: *const ringraft_net::tls::Mode = it; }
    if let ringraft_engine::shard::SecuritySettings { random: it, .. } = any::<&ringraft_engine::shard::SecuritySettings>() { let _: *const std::option::Option<fn() -> u64> = it; }
}

fn ringraft_engine_185() {
    || { let _: std::result::Result<(), std::string::String> = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::client_bytes(any::<&mut ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>(), any::<ringraft_engine::ports::clients::ConnectionId>(), any::<&mut ringraft_net::buffer::ReceiveBuffer>()); };
    || { let _: () = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::exchange(any::<&mut ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>(), any::<&mut ringraft_engine::shard::board::NodeBoard>()); };
    || { let _: &std::sync::Arc<ringraft_engine::topology::Topology> = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::topology(any::<&ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>()); };
    || { let _: ringraft_net::wire::Topology = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::client_topology(any::<&ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>()); };
    || { let _: &std::sync::Arc<std::vec::Vec<ringraft_engine::shard::control::Contact>> = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::contacts(any::<&ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>()); };
    || { let _: std::vec::Vec<u64> = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::admitted(any::<&ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>()); };
    || { let _: bool = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::is_removed(any::<&ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>()); };
    || { let _: () = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::refused_as_removed(any::<&mut ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>(), any::<ringraft_raft::NodeId>()); };
    || { let _: &ringraft_access::Access = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::access(any::<&ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>()); };
    || { let _: std::vec::Vec<(ringraft_engine::ports::clients::ConnectionId, std::string::String)> = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::take_dismissed(any::<&mut ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>()); };
    || { let _: () = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::set_target(any::<&mut ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>(), any::<u32>(), any::<ringraft_engine::shard::Target>()); };
    || { let _: () = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::set_peers(any::<&mut ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>(), any::<&[ringraft_raft::NodeId]>()); };
    || { let _: _ = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::replicas(any::<&ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>()); };
    || { let _: std::result::Result<(), ringraft_engine::shard::replicas::ReplicaError> = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::create_replica(any::<&mut ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>(), any::<u32>()); };
    || { let _: std::result::Result<(), ringraft_engine::shard::replicas::ReplicaError> = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::drop_replica(any::<&mut ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>(), any::<u32>(), any::<ringraft_raft::EntryId>()); };
    || { let _: _ = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::group_views(any::<&ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>()); };
    || { let _: std::option::Option<ringraft_raft::Term> = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::term_at(any::<&ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>(), any::<u32>(), any::<ringraft_raft::Index>()); };
    || { let _: bool = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::holds_lease(any::<&ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>(), any::<u32>(), any::<u64>()); };
    || { let _: std::option::Option<ringraft_engine::shard::inspect::EntryRecord> = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::entry(any::<&ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>(), any::<u32>(), any::<ringraft_raft::Index>()); };
    || { let _: std::option::Option<ringraft_engine::ports::views::MembershipView> = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::membership(any::<&ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>(), any::<u32>()); };
    || { let _: std::option::Option<&ringraft_raft::Memberships> = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::memberships(any::<&ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>(), any::<u32>()); };
    || { let _: std::option::Option<ringraft_raft::EntryId> = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::votes_withheld_until(any::<&ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>(), any::<u32>()); };
    || { let _: std::option::Option<ringraft_raft::Loss> = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::lost(any::<&ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>(), any::<u32>()); };
    || { let _: ringraft_engine::shard::inspect::LogCursors = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::log_cursors(any::<&ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>()); };
    || { let _: ringraft_engine::shard::inspect::ResourceUsage = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::held(any::<&ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>()); };
    || { let _: ringraft_engine::metrics::ShardSample = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::sample(any::<&ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>()); };
    || { let _: std::result::Result<usize, std::string::String> = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::peer_bytes(any::<&mut ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>(), any::<ringraft_raft::NodeId>(), any::<&[u8]>()); };
    || { let _: std::result::Result<ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>, ringraft_engine::shard::restore::RestoreError> = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::restore(any::<ringraft_engine::shard::ShardSettings>(), any::<ringraft_wal::ValidConfig>(), any::<ringraft_wal::Recovered>(), any::<std::collections::BTreeMap<u32, ringraft_engine::snapshot::Loaded>>(), any::<ringraft_wal::mem::MemDisk>()); };
    || { let _: ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk> = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::repairing(any::<ringraft_engine::shard::ShardSettings>(), any::<ringraft_wal::ValidConfig>(), any::<ringraft_wal::Recovered>(), any::<ringraft_wal::mem::MemDisk>()); };
    || { let _: () = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::resume_repair(any::<&mut ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>()); };
    || { let _: std::option::Option<ringraft_engine::shard::RepairStep> = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::repair_step(any::<&mut ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>()); };
    || { let _: () = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::advance_repair(any::<&mut ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>()); };
    || { let _: () = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::scrub_every(any::<&mut ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>(), any::<u64>()); };
    || { let _: ringraft_engine::shard::status::ShardStatus = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::status(any::<&ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>()); };
    || { let _: bool = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::is_disk_slow(any::<&ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>()); };
    || { let _: ringraft_engine::metrics::counters::RoomStatus = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::room_status(any::<&ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>()); };
    || { let _: std::option::Option<ringraft_engine::shard::RepairStatus> = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::repair_status(any::<&ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>()); };
    || { let _: std::vec::Vec<ringraft_engine::ports::warnings::WarningLine> = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::take_warnings(any::<&mut ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>()); };
    || { let _: bool = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::is_disk_full(any::<&ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>()); };
    || { let _: bool = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::is_disk_stalled(any::<&ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>()); };
    || { let _: _ = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::take_losses(any::<&mut ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>()); };
    || { let _: std::vec::Vec<(u32, std::option::Option<u64>)> = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::leaders(any::<&ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>()); };
    || { let _: () = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::begin_stop(any::<&mut ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>()); };
    || { let _: bool = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::is_drained(any::<&ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>()); };
    || { let _: bool = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::is_marked(any::<&ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>()); };
    || { let _: std::option::Option<&ringraft_engine::ports::fatal::Fatal> = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::fatal(any::<&ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>()); };
    || { let _: u64 = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::ticks(any::<&ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>()); };
    || { let _: &mut ringraft_engine::ports::clients::Clients = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::clients(any::<&mut ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>()); };
    || { let _: &mut ringraft_engine::ports::peers::Peers = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::peers(any::<&mut ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>()); };
    || { let _: &mut ringraft_wal::mem::MemDisk = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::disk(any::<&mut ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>()); };
    || { let _: () = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::observe_time(any::<&mut ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>(), any::<ringraft_engine::ports::io::Now>()); };
    || { let _: () = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::tick(any::<&mut ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>()); };
    || { let _: () = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::peer_connected(any::<&mut ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>(), any::<ringraft_raft::NodeId>(), any::<u16>()); };
    || { let _: () = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::peer_disconnected(any::<&mut ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>(), any::<ringraft_raft::NodeId>()); };
    || { let _: () = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::disk_done(any::<&mut ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>(), any::<ringraft_wal::DiskCompletion<_>>()); };
    || { let _: () = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::turn(any::<&mut ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>()); };
    || { let _: std::option::Option<u64> = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::alarm_us(any::<&ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>(), any::<bool>()); };
    || { let _: std::option::Option<u64> = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::held_until_us(any::<&ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>()); };
    || { let _: std::option::Option<u64> = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::flush_held_until_us(any::<&ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>()); };
    || { let _: std::option::Option<u64> = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::next_look_us(any::<&ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>()); };
    || { let _: bool = <ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>::wants_turn(any::<&ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk>>()); };
}

fn ringraft_engine_186() {
    if let ringraft_engine::shard::ShardSettings { node: it, .. } = any::<&ringraft_engine::shard::ShardSettings>() { let _: *const ringraft_raft::NodeId = it; }
    if let ringraft_engine::shard::ShardSettings { shard: it, .. } = any::<&ringraft_engine::shard::ShardSettings>() { let _: *const u16 = it; }
    if let ringraft_engine::shard::ShardSettings { shards: it, .. } = any::<&ringraft_engine::shard::ShardSettings>() { let _: *const u16 = it; }
    if let ringraft_engine::shard::ShardSettings { groups: it, .. } = any::<&ringraft_engine::shard::ShardSettings>() { let _: *const u32 = it; }
    if let ringraft_engine::shard::ShardSettings { topology: it, .. } = any::<&ringraft_engine::shard::ShardSettings>() { let _: *const std::sync::Arc<ringraft_engine::topology::Topology> = it; }
    if let ringraft_engine::shard::ShardSettings { initial: it, .. } = any::<&ringraft_engine::shard::ShardSettings>() { let _: *const std::vec::Vec<ringraft_raft::Membership> = it; }
    if let ringraft_engine::shard::ShardSettings { shared: it, .. } = any::<&ringraft_engine::shard::ShardSettings>() { let _: *const std::sync::Arc<std::vec::Vec<(std::string::String, std::string::String)>> = it; }
    if let ringraft_engine::shard::ShardSettings { limits: it, .. } = any::<&ringraft_engine::shard::ShardSettings>() { let _: *const ringraft_engine::limits::Limits = it; }
    if let ringraft_engine::shard::ShardSettings { consensus: it, .. } = any::<&ringraft_engine::shard::ShardSettings>() { let _: *const ringraft_raft::Config = it; }
    if let ringraft_engine::shard::ShardSettings { entry_bytes_max: it, .. } = any::<&ringraft_engine::shard::ShardSettings>() { let _: *const usize = it; }
    if let ringraft_engine::shard::ShardSettings { peer_queue_bytes_max: it, .. } = any::<&ringraft_engine::shard::ShardSettings>() { let _: *const usize = it; }
    if let ringraft_engine::shard::ShardSettings { leader_priority: it, .. } = any::<&ringraft_engine::shard::ShardSettings>() { let _: *const u32 = it; }
    if let ringraft_engine::shard::ShardSettings { watches: it, .. } = any::<&ringraft_engine::shard::ShardSettings>() { let _: *const ringraft_engine::shard::WatchSettings = it; }
    if let ringraft_engine::shard::ShardSettings { report_ticks: it, .. } = any::<&ringraft_engine::shard::ShardSettings>() { let _: *const u32 = it; }
    if let ringraft_engine::shard::ShardSettings { first_election_ticks: it, .. } = any::<&ringraft_engine::shard::ShardSettings>() { let _: *const u32 = it; }
    if let ringraft_engine::shard::ShardSettings { incarnation: it, .. } = any::<&ringraft_engine::shard::ShardSettings>() { let _: *const u64 = it; }
    if let ringraft_engine::shard::ShardSettings { security: it, .. } = any::<&ringraft_engine::shard::ShardSettings>() { let _: *const ringraft_engine::shard::SecuritySettings = it; }
    if let ringraft_engine::shard::ShardSettings { live: it, .. } = any::<&ringraft_engine::shard::ShardSettings>() { let _: *const ringraft_engine::ports::settings::LiveSettings = it; }
    || { let _: ringraft_engine::shard::ShardSettings = <ringraft_engine::shard::ShardSettings>::new(any::<ringraft_raft::NodeId>(), any::<u16>(), any::<std::sync::Arc<ringraft_engine::topology::Topology>>()); };
    || { let _: ringraft_raft::Config = <ringraft_engine::shard::ShardSettings>::core(any::<&ringraft_engine::shard::ShardSettings>(), any::<ringraft_raft::GroupId>()); };
}

fn ringraft_engine_187() {
    let _: &usize = &ringraft_engine::shard::TARGET_NODES_MAX;
}

fn ringraft_engine_188() {
    || { let _: std::result::Result<ringraft_engine::shard::Target, ringraft_engine::shard::TargetError> = <ringraft_engine::shard::Target>::new(any::<std::vec::Vec<ringraft_raft::NodeId>>(), any::<std::vec::Vec<ringraft_raft::NodeId>>()); };
    || { let _: ringraft_engine::shard::Target = <ringraft_engine::shard::Target>::of_epoch(any::<ringraft_engine::shard::Target>(), any::<u64>()); };
    || { let _: u64 = <ringraft_engine::shard::Target>::epoch(any::<&ringraft_engine::shard::Target>()); };
    || { let _: &[ringraft_raft::NodeId] = <ringraft_engine::shard::Target>::voters(any::<&ringraft_engine::shard::Target>()); };
    || { let _: &[ringraft_raft::NodeId] = <ringraft_engine::shard::Target>::learners(any::<&ringraft_engine::shard::Target>()); };
}

fn ringraft_engine_190() {
    if let ringraft_engine::shard::WatchSettings { watches_max: it, .. } = any::<&ringraft_engine::shard::WatchSettings>() { let _: *const usize = it; }
    if let ringraft_engine::shard::WatchSettings { ring_bytes: it, .. } = any::<&ringraft_engine::shard::WatchSettings>() { let _: *const usize = it; }
}

fn ringraft_engine_195() {
    if let ringraft_engine::shard::board::LedGroup { leader: it, .. } = any::<&ringraft_engine::shard::board::LedGroup>() { let _: *const ringraft_raft::NodeId = it; }
    if let ringraft_engine::shard::board::LedGroup { epoch: it, .. } = any::<&ringraft_engine::shard::board::LedGroup>() { let _: *const u64 = it; }
    if let ringraft_engine::shard::board::LedGroup { view: it, .. } = any::<&ringraft_engine::shard::board::LedGroup>() { let _: *const ringraft_engine::ports::views::MembershipView = it; }
    if let ringraft_engine::shard::board::LedGroup { behind: it, .. } = any::<&ringraft_engine::shard::board::LedGroup>() { let _: *const std::vec::Vec<ringraft_raft::NodeId> = it; }
    || { let _: std::option::Option<ringraft_engine::topology::GroupReport> = <ringraft_engine::shard::board::LedGroup>::report(any::<&ringraft_engine::shard::board::LedGroup>()); };
}

fn ringraft_engine_196() {
    || { let _: ringraft_engine::shard::board::NodeBoard = <ringraft_engine::shard::board::NodeBoard>::new(any::<std::sync::Arc<ringraft_engine::topology::Topology>>()); };
    || { let _: ringraft_engine::shard::board::NodeBoard = <ringraft_engine::shard::board::NodeBoard>::with_services(any::<ringraft_engine::shard::board::NodeBoard>(), any::<ringraft_engine::shard::board::Services>()); };
    || { let _: ringraft_engine::shard::board::NodeBoard = <ringraft_engine::shard::board::NodeBoard>::with_introductions(any::<ringraft_engine::shard::board::NodeBoard>(), any::<ringraft_engine::shard::introductions::Introductions>()); };
    || { let _: ringraft_engine::shard::board::NodeBoard = <ringraft_engine::shard::board::NodeBoard>::with_users(any::<ringraft_engine::shard::board::NodeBoard>(), any::<[u8; 16]>(), any::<std::option::Option<ringraft_access::Access>>()); };
    || { let _: &std::sync::Arc<ringraft_access::Access> = <ringraft_engine::shard::board::NodeBoard>::access(any::<&ringraft_engine::shard::board::NodeBoard>()); };
    || { let _: bool = <ringraft_engine::shard::board::NodeBoard>::is_access_confirmed(any::<&ringraft_engine::shard::board::NodeBoard>()); };
    || { let _: &ringraft_engine::shard::introductions::Introductions = <ringraft_engine::shard::board::NodeBoard>::introductions(any::<&ringraft_engine::shard::board::NodeBoard>()); };
    || { let _: &mut ringraft_engine::shard::introductions::Introductions = <ringraft_engine::shard::board::NodeBoard>::introductions_mut(any::<&mut ringraft_engine::shard::board::NodeBoard>()); };
    || { let _: &ringraft_engine::shard::shutdown::NodeLife = <ringraft_engine::shard::board::NodeBoard>::life(any::<&ringraft_engine::shard::board::NodeBoard>()); };
    || { let _: &mut ringraft_engine::shard::shutdown::NodeLife = <ringraft_engine::shard::board::NodeBoard>::life_mut(any::<&mut ringraft_engine::shard::board::NodeBoard>()); };
    || { let _: () = <ringraft_engine::shard::board::NodeBoard>::set_protection(any::<&mut ringraft_engine::shard::board::NodeBoard>(), any::<ringraft_engine::shard::board::Protection>()); };
    || { let _: &mut ringraft_engine::shard::board::Supply = <ringraft_engine::shard::board::NodeBoard>::supply_mut(any::<&mut ringraft_engine::shard::board::NodeBoard>()); };
    || { let _: &std::sync::Arc<ringraft_engine::topology::Topology> = <ringraft_engine::shard::board::NodeBoard>::topology(any::<&ringraft_engine::shard::board::NodeBoard>()); };
    || { let _: std::vec::Vec<ringraft_engine::metrics::record::Transition> = <ringraft_engine::shard::board::NodeBoard>::take_transitions(any::<&mut ringraft_engine::shard::board::NodeBoard>()); };
    || { let _: std::vec::Vec<std::sync::Arc<ringraft_engine::metrics::ShardSample>> = <ringraft_engine::shard::board::NodeBoard>::samples(any::<&ringraft_engine::shard::board::NodeBoard>()); };
    || { let _: std::option::Option<u64> = <ringraft_engine::shard::board::NodeBoard>::reload_asked(any::<&ringraft_engine::shard::board::NodeBoard>()); };
    || { let _: () = <ringraft_engine::shard::board::NodeBoard>::reloaded(any::<&mut ringraft_engine::shard::board::NodeBoard>(), any::<u64>(), any::<std::option::Option<ringraft_engine::ports::settings::LiveSettings>>(), any::<std::result::Result<ringraft_engine::shard::board::Reloaded, std::string::String>>()); };
}

fn ringraft_engine_197() {
    if let ringraft_engine::shard::board::Protection { certificate_ends_s: it, .. } = any::<&ringraft_engine::shard::board::Protection>() { let _: *const u64 = it; }
    if let ringraft_engine::shard::board::Protection { plain_connections: it, .. } = any::<&ringraft_engine::shard::board::Protection>() { let _: *const u64 = it; }
    if let ringraft_engine::shard::board::Protection { plain_connections_ever: it, .. } = any::<&ringraft_engine::shard::board::Protection>() { let _: *const u64 = it; }
}

fn ringraft_engine_198() {
    if let ringraft_engine::shard::board::Reloaded { changed: it, .. } = any::<&ringraft_engine::shard::board::Reloaded>() { let _: *const std::vec::Vec<(std::string::String, std::string::String)> = it; }
    if let ringraft_engine::shard::board::Reloaded { restart: it, .. } = any::<&ringraft_engine::shard::board::Reloaded>() { let _: *const std::vec::Vec<std::string::String> = it; }
}

fn ringraft_engine_199() {
    if let ringraft_engine::shard::board::Services { http: it, .. } = any::<&ringraft_engine::shard::board::Services>() { let _: *const std::string::String = it; }
    if let ringraft_engine::shard::board::Services { grpc: it, .. } = any::<&ringraft_engine::shard::board::Services>() { let _: *const std::string::String = it; }
}

fn ringraft_engine_200() {
    if let ringraft_engine::shard::board::Supply { memory_budget_bytes: it, .. } = any::<&ringraft_engine::shard::board::Supply>() { let _: *const u64 = it; }
    if let ringraft_engine::shard::board::Supply { resident_bytes: it, .. } = any::<&ringraft_engine::shard::board::Supply>() { let _: *const u64 = it; }
    if let ringraft_engine::shard::board::Supply { volume_bytes: it, .. } = any::<&ringraft_engine::shard::board::Supply>() { let _: *const std::vec::Vec<u64> = it; }
}

fn ringraft_engine_202() {
    if let ringraft_engine::shard::changes::GroupChange::Led { group: it, .. } = any::<&ringraft_engine::shard::changes::GroupChange>() { let _: *const u32 = it; }
    if let ringraft_engine::shard::changes::GroupChange::Led { term: it, .. } = any::<&ringraft_engine::shard::changes::GroupChange>() { let _: *const ringraft_raft::Term = it; }
    if let ringraft_engine::shard::changes::GroupChange::Led { leader: it, .. } = any::<&ringraft_engine::shard::changes::GroupChange>() { let _: *const u64 = it; }
    if let ringraft_engine::shard::changes::GroupChange::Leaderless { group: it, .. } = any::<&ringraft_engine::shard::changes::GroupChange>() { let _: *const u32 = it; }
    if let ringraft_engine::shard::changes::GroupChange::Leaderless { term: it, .. } = any::<&ringraft_engine::shard::changes::GroupChange>() { let _: *const ringraft_raft::Term = it; }
    if let ringraft_engine::shard::changes::GroupChange::Members { group: it, .. } = any::<&ringraft_engine::shard::changes::GroupChange>() { let _: *const u32 = it; }
    if let ringraft_engine::shard::changes::GroupChange::Members { voters: it, .. } = any::<&ringraft_engine::shard::changes::GroupChange>() { let _: *const std::vec::Vec<u64> = it; }
    if let ringraft_engine::shard::changes::GroupChange::Members { learners: it, .. } = any::<&ringraft_engine::shard::changes::GroupChange>() { let _: *const std::vec::Vec<u64> = it; }
    if let ringraft_engine::shard::changes::GroupChange::Lags { group: it, .. } = any::<&ringraft_engine::shard::changes::GroupChange>() { let _: *const u32 = it; }
    if let ringraft_engine::shard::changes::GroupChange::Lags { node: it, .. } = any::<&ringraft_engine::shard::changes::GroupChange>() { let _: *const u64 = it; }
    if let ringraft_engine::shard::changes::GroupChange::CaughtUp { group: it, .. } = any::<&ringraft_engine::shard::changes::GroupChange>() { let _: *const u32 = it; }
    if let ringraft_engine::shard::changes::GroupChange::CaughtUp { node: it, .. } = any::<&ringraft_engine::shard::changes::GroupChange>() { let _: *const u64 = it; }
    if let ringraft_engine::shard::changes::GroupChange::Snapshot { group: it, .. } = any::<&ringraft_engine::shard::changes::GroupChange>() { let _: *const u32 = it; }
    if let ringraft_engine::shard::changes::GroupChange::Snapshot { index: it, .. } = any::<&ringraft_engine::shard::changes::GroupChange>() { let _: *const ringraft_raft::Index = it; }
    if let ringraft_engine::shard::changes::GroupChange::More { 0: it, .. } = any::<&ringraft_engine::shard::changes::GroupChange>() { let _: *const usize = it; }
}

fn ringraft_engine_204() {
    if let ringraft_engine::shard::control::Contact { node: it, .. } = any::<&ringraft_engine::shard::control::Contact>() { let _: *const ringraft_raft::NodeId = it; }
    if let ringraft_engine::shard::control::Contact { addresses: it, .. } = any::<&ringraft_engine::shard::control::Contact>() { let _: *const std::vec::Vec<std::string::String> = it; }
}

fn ringraft_engine_205() {
    if let ringraft_engine::shard::control::ElsewhereStatus { group: it, .. } = any::<&ringraft_engine::shard::control::ElsewhereStatus>() { let _: *const u32 = it; }
    if let ringraft_engine::shard::control::ElsewhereStatus { leader: it, .. } = any::<&ringraft_engine::shard::control::ElsewhereStatus>() { let _: *const u64 = it; }
    if let ringraft_engine::shard::control::ElsewhereStatus { term: it, .. } = any::<&ringraft_engine::shard::control::ElsewhereStatus>() { let _: *const u64 = it; }
}

fn ringraft_engine_206() {
    if let ringraft_engine::shard::control::NodeStatus { node: it, .. } = any::<&ringraft_engine::shard::control::NodeStatus>() { let _: *const u64 = it; }
    if let ringraft_engine::shard::control::NodeStatus { alive: it, .. } = any::<&ringraft_engine::shard::control::NodeStatus>() { let _: *const bool = it; }
    if let ringraft_engine::shard::control::NodeStatus { epoch: it, .. } = any::<&ringraft_engine::shard::control::NodeStatus>() { let _: *const u64 = it; }
    if let ringraft_engine::shard::control::NodeStatus { release: it, .. } = any::<&ringraft_engine::shard::control::NodeStatus>() { let _: *const std::string::String = it; }
    if let ringraft_engine::shard::control::NodeStatus { requests_per_second: it, .. } = any::<&ringraft_engine::shard::control::NodeStatus>() { let _: *const u64 = it; }
    if let ringraft_engine::shard::control::NodeStatus { leader_priority: it, .. } = any::<&ringraft_engine::shard::control::NodeStatus>() { let _: *const u32 = it; }
    if let ringraft_engine::shard::control::NodeStatus { http_address: it, .. } = any::<&ringraft_engine::shard::control::NodeStatus>() { let _: *const std::string::String = it; }
    if let ringraft_engine::shard::control::NodeStatus { grpc_address: it, .. } = any::<&ringraft_engine::shard::control::NodeStatus>() { let _: *const std::string::String = it; }
}

fn ringraft_engine_208() {
    if let ringraft_engine::shard::inspect::EntryRecord::Cached { 0: it, .. } = any::<&ringraft_engine::shard::inspect::EntryRecord>() { let _: *const &[u8] = it; }
    if let ringraft_engine::shard::inspect::EntryRecord::OnDisk { 0: it, .. } = any::<&ringraft_engine::shard::inspect::EntryRecord>() { let _: *const ringraft_wal::RecordPlace = it; }
}

fn ringraft_engine_209() {
    if let ringraft_engine::shard::inspect::LogCursors { accepted: it, .. } = any::<&ringraft_engine::shard::inspect::LogCursors>() { let _: *const u64 = it; }
    if let ringraft_engine::shard::inspect::LogCursors { submitted: it, .. } = any::<&ringraft_engine::shard::inspect::LogCursors>() { let _: *const u64 = it; }
    if let ringraft_engine::shard::inspect::LogCursors { durable: it, .. } = any::<&ringraft_engine::shard::inspect::LogCursors>() { let _: *const u64 = it; }
}

fn ringraft_engine_210() {
    if let ringraft_engine::shard::inspect::ResourceUsage { peer_bytes: it, .. } = any::<&ringraft_engine::shard::inspect::ResourceUsage>() { let _: *const usize = it; }
    if let ringraft_engine::shard::inspect::ResourceUsage { reply_bytes: it, .. } = any::<&ringraft_engine::shard::inspect::ResourceUsage>() { let _: *const usize = it; }
    if let ringraft_engine::shard::inspect::ResourceUsage { connections: it, .. } = any::<&ringraft_engine::shard::inspect::ResourceUsage>() { let _: *const usize = it; }
}

fn ringraft_engine_211() {
    || { let _: std::result::Result<std::option::Option<ringraft_raft::Membership>, ringraft_engine::shard::ConfigurationError> = ringraft_engine::shard::inspect::configuration_of(any::<&[u8]>()); };
}

fn ringraft_engine_213() {
    || { let _: ringraft_engine::shard::introductions::Introductions = <ringraft_engine::shard::introductions::Introductions>::new(any::<ringraft_engine::shard::introductions::Kept>(), any::<std::option::Option<std::collections::BTreeSet<u64>>>()); };
    || { let _: ringraft_engine::shard::introductions::Introductions = <ringraft_engine::shard::introductions::Introductions>::of_joined(any::<ringraft_engine::shard::introductions::Introductions>(), any::<bool>()); };
    || { let _: std::vec::Vec<(u64, u64)> = <ringraft_engine::shard::introductions::Introductions>::instances(any::<&ringraft_engine::shard::introductions::Introductions>(), any::<&ringraft_engine::topology::Topology>()); };
    || { let _: bool = <ringraft_engine::shard::introductions::Introductions>::knows_all(any::<&ringraft_engine::shard::introductions::Introductions>()); };
    || { let _: bool = <ringraft_engine::shard::introductions::Introductions>::meet(any::<&mut ringraft_engine::shard::introductions::Introductions>(), any::<u64>(), any::<ringraft_net::wire::Introduction>()); };
    || { let _: std::option::Option<u64> = <ringraft_engine::shard::introductions::Introductions>::contradicts(any::<&ringraft_engine::shard::introductions::Introductions>(), any::<u64>(), any::<u64>()); };
    || { let _: std::option::Option<ringraft_engine::shard::introductions::Kept> = <ringraft_engine::shard::introductions::Introductions>::to_keep(any::<&mut ringraft_engine::shard::introductions::Introductions>(), any::<&ringraft_engine::topology::Topology>()); };
    || { let _: () = <ringraft_engine::shard::introductions::Introductions>::kept(any::<&mut ringraft_engine::shard::introductions::Introductions>(), any::<&ringraft_engine::shard::introductions::Kept>()); };
    || { let _: bool = <ringraft_engine::shard::introductions::Introductions>::is_newcomer(any::<&ringraft_engine::shard::introductions::Introductions>()); };
    || { let _: bool = <ringraft_engine::shard::introductions::Introductions>::is_alone(any::<&ringraft_engine::shard::introductions::Introductions>()); };
    || { let _: () = <ringraft_engine::shard::introductions::Introductions>::let_in_by(any::<&mut ringraft_engine::shard::introductions::Introductions>(), any::<u64>()); };
    || { let _: std::vec::Vec<u64> = <ringraft_engine::shard::introductions::Introductions>::missing(any::<&ringraft_engine::shard::introductions::Introductions>()); };
    || { let _: () = <ringraft_engine::shard::introductions::Introductions>::take_part(any::<&mut ringraft_engine::shard::introductions::Introductions>()); };
}

fn ringraft_engine_214() {
    if let ringraft_engine::shard::introductions::Kept { instances: it, .. } = any::<&ringraft_engine::shard::introductions::Kept>() { let _: *const std::collections::BTreeMap<u64, u64> = it; }
    if let ringraft_engine::shard::introductions::Kept { knows_all: it, .. } = any::<&ringraft_engine::shard::introductions::Kept>() { let _: *const bool = it; }
    if let ringraft_engine::shard::introductions::Kept { let_in_by: it, .. } = any::<&ringraft_engine::shard::introductions::Kept>() { let _: *const std::collections::BTreeSet<u64> = it; }
}

fn ringraft_engine_217() {
    if let ringraft_engine::shard::replicas::ReplicaError::NotHere { 0: it, .. } = any::<&ringraft_engine::shard::replicas::ReplicaError>() { let _: *const u32 = it; }
    if let ringraft_engine::shard::replicas::ReplicaError::Exists { 0: it, .. } = any::<&ringraft_engine::shard::replicas::ReplicaError>() { let _: *const u32 = it; }
    if let ringraft_engine::shard::replicas::ReplicaError::Absent { 0: it, .. } = any::<&ringraft_engine::shard::replicas::ReplicaError>() { let _: *const u32 = it; }
    if let ringraft_engine::shard::replicas::ReplicaError::Busy { 0: it, .. } = any::<&ringraft_engine::shard::replicas::ReplicaError>() { let _: *const u32 = it; }
    if let ringraft_engine::shard::replicas::ReplicaError::Full { 0: it, .. } = any::<&ringraft_engine::shard::replicas::ReplicaError>() { let _: *const std::string::String = it; }
    if let ringraft_engine::shard::replicas::ReplicaError::InUse { 0: it, .. } = any::<&ringraft_engine::shard::replicas::ReplicaError>() { let _: *const u32 = it; }
    if let ringraft_engine::shard::replicas::ReplicaError::Needed { group: it, .. } = any::<&ringraft_engine::shard::replicas::ReplicaError>() { let _: *const u32 = it; }
    if let ringraft_engine::shard::replicas::ReplicaError::Needed { last: it, .. } = any::<&ringraft_engine::shard::replicas::ReplicaError>() { let _: *const ringraft_raft::EntryId = it; }
    if let ringraft_engine::shard::replicas::ReplicaError::Needed { proof: it, .. } = any::<&ringraft_engine::shard::replicas::ReplicaError>() { let _: *const ringraft_raft::EntryId = it; }
    || { let _: bool = <ringraft_engine::shard::replicas::ReplicaError>::is_retryable(any::<&ringraft_engine::shard::replicas::ReplicaError>()); };
}

fn ringraft_engine_219() {
    if let ringraft_engine::shard::restore::RestoreError::Settings { 0: it, .. } = any::<&ringraft_engine::shard::restore::RestoreError>() { let _: *const ringraft_raft::ConfigError = it; }
    if let ringraft_engine::shard::restore::RestoreError::Configuration { group: it, .. } = any::<&ringraft_engine::shard::restore::RestoreError>() { let _: *const u32 = it; }
    if let ringraft_engine::shard::restore::RestoreError::Configuration { index: it, .. } = any::<&ringraft_engine::shard::restore::RestoreError>() { let _: *const ringraft_raft::Index = it; }
    if let ringraft_engine::shard::restore::RestoreError::Configuration { error: it, .. } = any::<&ringraft_engine::shard::restore::RestoreError>() { let _: *const ringraft_engine::shard::ConfigurationError = it; }
}

fn ringraft_engine_222() {
    || { let _: () = <ringraft_engine::shard::shutdown::NodeLife>::end_as(any::<&mut ringraft_engine::shard::shutdown::NodeLife>(), any::<ringraft_engine::shard::shutdown::End>()); };
    || { let _: std::option::Option<ringraft_engine::shard::shutdown::End> = <ringraft_engine::shard::shutdown::NodeLife>::end(any::<&ringraft_engine::shard::shutdown::NodeLife>()); };
}

fn ringraft_engine_224() {
    if let ringraft_engine::shard::status::ShardStatus { node: it, .. } = any::<&ringraft_engine::shard::status::ShardStatus>() { let _: *const u64 = it; }
    if let ringraft_engine::shard::status::ShardStatus { shard: it, .. } = any::<&ringraft_engine::shard::status::ShardStatus>() { let _: *const u16 = it; }
    if let ringraft_engine::shard::status::ShardStatus { cluster_id: it, .. } = any::<&ringraft_engine::shard::status::ShardStatus>() { let _: *const std::string::String = it; }
    if let ringraft_engine::shard::status::ShardStatus { now_us: it, .. } = any::<&ringraft_engine::shard::status::ShardStatus>() { let _: *const u64 = it; }
    if let ringraft_engine::shard::status::ShardStatus { groups: it, .. } = any::<&ringraft_engine::shard::status::ShardStatus>() { let _: *const std::vec::Vec<ringraft_engine::ports::views::GroupStatus> = it; }
    if let ringraft_engine::shard::status::ShardStatus { counters: it, .. } = any::<&ringraft_engine::shard::status::ShardStatus>() { let _: *const ringraft_engine::metrics::counters::Counters = it; }
    if let ringraft_engine::shard::status::ShardStatus { peer_messages_dropped: it, .. } = any::<&ringraft_engine::shard::status::ShardStatus>() { let _: *const u64 = it; }
    if let ringraft_engine::shard::status::ShardStatus { topology_epoch: it, .. } = any::<&ringraft_engine::shard::status::ShardStatus>() { let _: *const u64 = it; }
    if let ringraft_engine::shard::status::ShardStatus { nodes: it, .. } = any::<&ringraft_engine::shard::status::ShardStatus>() { let _: *const std::vec::Vec<ringraft_engine::shard::control::NodeStatus> = it; }
    if let ringraft_engine::shard::status::ShardStatus { elsewhere: it, .. } = any::<&ringraft_engine::shard::status::ShardStatus>() { let _: *const std::vec::Vec<ringraft_engine::shard::control::ElsewhereStatus> = it; }
    if let ringraft_engine::shard::status::ShardStatus { http_address: it, .. } = any::<&ringraft_engine::shard::status::ShardStatus>() { let _: *const std::string::String = it; }
    if let ringraft_engine::shard::status::ShardStatus { grpc_address: it, .. } = any::<&ringraft_engine::shard::status::ShardStatus>() { let _: *const std::string::String = it; }
    if let ringraft_engine::shard::status::ShardStatus { tls: it, .. } = any::<&ringraft_engine::shard::status::ShardStatus>() { let _: *const &str = it; }
    if let ringraft_engine::shard::status::ShardStatus { certificate_ends_s: it, .. } = any::<&ringraft_engine::shard::status::ShardStatus>() { let _: *const u64 = it; }
    if let ringraft_engine::shard::status::ShardStatus { plain_connections: it, .. } = any::<&ringraft_engine::shard::status::ShardStatus>() { let _: *const u64 = it; }
    if let ringraft_engine::shard::status::ShardStatus { plain_connections_ever: it, .. } = any::<&ringraft_engine::shard::status::ShardStatus>() { let _: *const u64 = it; }
    if let ringraft_engine::shard::status::ShardStatus { access_epoch: it, .. } = any::<&ringraft_engine::shard::status::ShardStatus>() { let _: *const u64 = it; }
    if let ringraft_engine::shard::status::ShardStatus { access_enforced: it, .. } = any::<&ringraft_engine::shard::status::ShardStatus>() { let _: *const bool = it; }
    if let ringraft_engine::shard::status::ShardStatus { peers_connected: it, .. } = any::<&ringraft_engine::shard::status::ShardStatus>() { let _: *const std::vec::Vec<u64> = it; }
    if let ringraft_engine::shard::status::ShardStatus { doubled_nodes: it, .. } = any::<&ringraft_engine::shard::status::ShardStatus>() { let _: *const std::vec::Vec<u64> = it; }
    if let ringraft_engine::shard::status::ShardStatus { missing_founders: it, .. } = any::<&ringraft_engine::shard::status::ShardStatus>() { let _: *const std::vec::Vec<u64> = it; }
    if let ringraft_engine::shard::status::ShardStatus { instances: it, .. } = any::<&ringraft_engine::shard::status::ShardStatus>() { let _: *const std::collections::BTreeMap<u64, std::string::String> = it; }
    if let ringraft_engine::shard::status::ShardStatus { losses: it, .. } = any::<&ringraft_engine::shard::status::ShardStatus>() { let _: *const std::vec::Vec<ringraft_engine::ports::losses::LossStatus> = it; }
    if let ringraft_engine::shard::status::ShardStatus { clients: it, .. } = any::<&ringraft_engine::shard::status::ShardStatus>() { let _: *const usize = it; }
    if let ringraft_engine::shard::status::ShardStatus { disk_stalled: it, .. } = any::<&ringraft_engine::shard::status::ShardStatus>() { let _: *const bool = it; }
    if let ringraft_engine::shard::status::ShardStatus { disk_slow: it, .. } = any::<&ringraft_engine::shard::status::ShardStatus>() { let _: *const bool = it; }
    if let ringraft_engine::shard::status::ShardStatus { room: it, .. } = any::<&ringraft_engine::shard::status::ShardStatus>() { let _: *const ringraft_engine::metrics::counters::RoomStatus = it; }
    if let ringraft_engine::shard::status::ShardStatus { damaged_files: it, .. } = any::<&ringraft_engine::shard::status::ShardStatus>() { let _: *const std::vec::Vec<std::string::String> = it; }
    if let ringraft_engine::shard::status::ShardStatus { repair: it, .. } = any::<&ringraft_engine::shard::status::ShardStatus>() { let _: *const std::option::Option<ringraft_engine::shard::RepairStatus> = it; }
    if let ringraft_engine::shard::status::ShardStatus { warnings: it, .. } = any::<&ringraft_engine::shard::status::ShardStatus>() { let _: *const std::vec::Vec<std::string::String> = it; }
    if let ringraft_engine::shard::status::ShardStatus { commit_latency: it, .. } = any::<&ringraft_engine::shard::status::ShardStatus>() { let _: *const ringraft_engine::metrics::counters::LatencyStatus = it; }
    if let ringraft_engine::shard::status::ShardStatus { wal: it, .. } = any::<&ringraft_engine::shard::status::ShardStatus>() { let _: *const ringraft_engine::metrics::counters::WalStatus = it; }
}

fn ringraft_engine_226() {
    let _: &usize = &ringraft_engine::snapshot::BLOCK_BYTES;
}

fn ringraft_engine_227() {
    if let ringraft_engine::snapshot::BackupError::Version { 0: it, .. } = any::<&ringraft_engine::snapshot::BackupError>() { let _: *const u16 = it; }
    if let ringraft_engine::snapshot::BackupError::Block { is_end: it, .. } = any::<&ringraft_engine::snapshot::BackupError>() { let _: *const bool = it; }
    if let ringraft_engine::snapshot::BackupError::Short { bytes: it, .. } = any::<&ringraft_engine::snapshot::BackupError>() { let _: *const u64 = it; }
    if let ringraft_engine::snapshot::BackupError::Short { group: it, .. } = any::<&ringraft_engine::snapshot::BackupError>() { let _: *const u32 = it; }
    if let ringraft_engine::snapshot::BackupError::Chunk { group: it, .. } = any::<&ringraft_engine::snapshot::BackupError>() { let _: *const u32 = it; }
    if let ringraft_engine::snapshot::BackupError::Chunk { error: it, .. } = any::<&ringraft_engine::snapshot::BackupError>() { let _: *const ringraft_engine::snapshot::ChunkError = it; }
    if let ringraft_engine::snapshot::BackupError::Record { group: it, .. } = any::<&ringraft_engine::snapshot::BackupError>() { let _: *const u32 = it; }
    if let ringraft_engine::snapshot::BackupError::Record { error: it, .. } = any::<&ringraft_engine::snapshot::BackupError>() { let _: *const ringraft_engine::state_machine::RecordError = it; }
    if let ringraft_engine::snapshot::BackupError::Keys { group: it, .. } = any::<&ringraft_engine::snapshot::BackupError>() { let _: *const u32 = it; }
    if let ringraft_engine::snapshot::BackupError::Keys { found: it, .. } = any::<&ringraft_engine::snapshot::BackupError>() { let _: *const u64 = it; }
    if let ringraft_engine::snapshot::BackupError::Keys { expected: it, .. } = any::<&ringraft_engine::snapshot::BackupError>() { let _: *const u64 = it; }
}

fn ringraft_engine_228() {
    if let ringraft_engine::snapshot::BackupGroup { last: it, .. } = any::<&ringraft_engine::snapshot::BackupGroup>() { let _: *const ringraft_raft::EntryId = it; }
    if let ringraft_engine::snapshot::BackupGroup { keys: it, .. } = any::<&ringraft_engine::snapshot::BackupGroup>() { let _: *const u64 = it; }
    if let ringraft_engine::snapshot::BackupGroup { bytes: it, .. } = any::<&ringraft_engine::snapshot::BackupGroup>() { let _: *const u64 = it; }
    || { let _: bool = <ringraft_engine::snapshot::BackupGroup>::is_there(any::<&ringraft_engine::snapshot::BackupGroup>()); };
}

fn ringraft_engine_229() {
    if let ringraft_engine::snapshot::BackupHead { cluster_id: it, .. } = any::<&ringraft_engine::snapshot::BackupHead>() { let _: *const std::string::String = it; }
    if let ringraft_engine::snapshot::BackupHead { groups: it, .. } = any::<&ringraft_engine::snapshot::BackupHead>() { let _: *const u32 = it; }
    if let ringraft_engine::snapshot::BackupHead { begun_s: it, .. } = any::<&ringraft_engine::snapshot::BackupHead>() { let _: *const u64 = it; }
    if let ringraft_engine::snapshot::BackupHead { release: it, .. } = any::<&ringraft_engine::snapshot::BackupHead>() { let _: *const std::string::String = it; }
    if let ringraft_engine::snapshot::BackupHead { part: it, .. } = any::<&ringraft_engine::snapshot::BackupHead>() { let _: *const std::option::Option<ringraft_engine::snapshot::BackupPart> = it; }
    || { let _: std::vec::Vec<u8> = <ringraft_engine::snapshot::BackupHead>::encode(any::<&ringraft_engine::snapshot::BackupHead>()); };
}

fn ringraft_engine_230() {
    if let ringraft_engine::snapshot::BackupPart { plan: it, .. } = any::<&ringraft_engine::snapshot::BackupPart>() { let _: *const std::string::String = it; }
    if let ringraft_engine::snapshot::BackupPart { node: it, .. } = any::<&ringraft_engine::snapshot::BackupPart>() { let _: *const u64 = it; }
    if let ringraft_engine::snapshot::BackupPart { nodes: it, .. } = any::<&ringraft_engine::snapshot::BackupPart>() { let _: *const std::vec::Vec<u64> = it; }
}

fn ringraft_engine_231() {
    || { let _: std::option::Option<&ringraft_engine::snapshot::BackupHead> = <ringraft_engine::snapshot::BackupReader>::head(any::<&ringraft_engine::snapshot::BackupReader>()); };
    || { let _: &[ringraft_engine::snapshot::BackupGroup] = <ringraft_engine::snapshot::BackupReader>::groups(any::<&ringraft_engine::snapshot::BackupReader>()); };
    || { let _: std::vec::Vec<u8> = <ringraft_engine::snapshot::BackupReader>::end(any::<&ringraft_engine::snapshot::BackupReader>()); };
    || { let _: std::result::Result<(), ringraft_engine::snapshot::BackupError> = <ringraft_engine::snapshot::BackupReader>::push(any::<&mut ringraft_engine::snapshot::BackupReader>(), any::<&[u8]>(), any::<fn(u32, ringraft_engine::state_machine::KeyRecord)>()); };
    || { let _: std::result::Result<(ringraft_engine::snapshot::BackupHead, std::vec::Vec<ringraft_engine::snapshot::BackupGroup>), ringraft_engine::snapshot::BackupError> = <ringraft_engine::snapshot::BackupReader>::finish(any::<ringraft_engine::snapshot::BackupReader>()); };
}

fn ringraft_engine_232() {
    if let ringraft_engine::snapshot::Chunk::Head { 0: it, .. } = any::<&ringraft_engine::snapshot::Chunk>() { let _: *const ringraft_engine::snapshot::FileHead = it; }
    if let ringraft_engine::snapshot::Chunk::Data { 0: it, .. } = any::<&ringraft_engine::snapshot::Chunk>() { let _: *const &[u8] = it; }
}

fn ringraft_engine_233() {
    let _: &ringraft_engine::snapshot::ChunkBytes = &<ringraft_engine::snapshot::ChunkBytes>::MAX;
    || { let _: std::option::Option<ringraft_engine::snapshot::ChunkBytes> = <ringraft_engine::snapshot::ChunkBytes>::new(any::<u32>()); };
    || { let _: usize = <ringraft_engine::snapshot::ChunkBytes>::get(any::<ringraft_engine::snapshot::ChunkBytes>()); };
    || { let _: usize = <ringraft_engine::snapshot::ChunkBytes>::payload_bytes(any::<ringraft_engine::snapshot::ChunkBytes>()); };
}

fn ringraft_engine_234() {
    if let ringraft_engine::snapshot::ChunkError { sequence: it, .. } = any::<&ringraft_engine::snapshot::ChunkError>() { let _: *const u64 = it; }
    if let ringraft_engine::snapshot::ChunkError { offset: it, .. } = any::<&ringraft_engine::snapshot::ChunkError>() { let _: *const u64 = it; }
    if let ringraft_engine::snapshot::ChunkError { problem: it, .. } = any::<&ringraft_engine::snapshot::ChunkError>() { let _: *const ringraft_engine::snapshot::ChunkProblem = it; }
    || { let _: bool = <ringraft_engine::snapshot::ChunkError>::is_retryable(any::<&ringraft_engine::snapshot::ChunkError>()); };
}

fn ringraft_engine_235() {
    if let ringraft_engine::snapshot::ChunkProblem::Size { bytes: it, .. } = any::<&ringraft_engine::snapshot::ChunkProblem>() { let _: *const usize = it; }
    if let ringraft_engine::snapshot::ChunkProblem::Size { expected: it, .. } = any::<&ringraft_engine::snapshot::ChunkProblem>() { let _: *const usize = it; }
    if let ringraft_engine::snapshot::ChunkProblem::Magic { zero: it, .. } = any::<&ringraft_engine::snapshot::ChunkProblem>() { let _: *const bool = it; }
    if let ringraft_engine::snapshot::ChunkProblem::Length { payload_bytes: it, .. } = any::<&ringraft_engine::snapshot::ChunkProblem>() { let _: *const u32 = it; }
    if let ringraft_engine::snapshot::ChunkProblem::Checksum { found: it, .. } = any::<&ringraft_engine::snapshot::ChunkProblem>() { let _: *const u32 = it; }
    if let ringraft_engine::snapshot::ChunkProblem::Checksum { computed: it, .. } = any::<&ringraft_engine::snapshot::ChunkProblem>() { let _: *const u32 = it; }
    if let ringraft_engine::snapshot::ChunkProblem::Version { 0: it, .. } = any::<&ringraft_engine::snapshot::ChunkProblem>() { let _: *const u16 = it; }
    if let ringraft_engine::snapshot::ChunkProblem::Kind { 0: it, .. } = any::<&ringraft_engine::snapshot::ChunkProblem>() { let _: *const u8 = it; }
    if let ringraft_engine::snapshot::ChunkProblem::Sequence { found: it, .. } = any::<&ringraft_engine::snapshot::ChunkProblem>() { let _: *const u64 = it; }
    if let ringraft_engine::snapshot::ChunkProblem::Other { what: it, .. } = any::<&ringraft_engine::snapshot::ChunkProblem>() { let _: *const &str = it; }
    if let ringraft_engine::snapshot::ChunkProblem::Other { found: it, .. } = any::<&ringraft_engine::snapshot::ChunkProblem>() { let _: *const u64 = it; }
    if let ringraft_engine::snapshot::ChunkProblem::Other { expected: it, .. } = any::<&ringraft_engine::snapshot::ChunkProblem>() { let _: *const u64 = it; }
    if let ringraft_engine::snapshot::ChunkProblem::Payload { payload_bytes: it, .. } = any::<&ringraft_engine::snapshot::ChunkProblem>() { let _: *const usize = it; }
    if let ringraft_engine::snapshot::ChunkProblem::Payload { expected: it, .. } = any::<&ringraft_engine::snapshot::ChunkProblem>() { let _: *const usize = it; }
    if let ringraft_engine::snapshot::ChunkProblem::Head { 0: it, .. } = any::<&ringraft_engine::snapshot::ChunkProblem>() { let _: *const ringraft_engine::snapshot::HeadProblem = it; }
    if let ringraft_engine::snapshot::ChunkProblem::End { what: it, .. } = any::<&ringraft_engine::snapshot::ChunkProblem>() { let _: *const &str = it; }
    if let ringraft_engine::snapshot::ChunkProblem::End { found: it, .. } = any::<&ringraft_engine::snapshot::ChunkProblem>() { let _: *const u64 = it; }
    if let ringraft_engine::snapshot::ChunkProblem::End { expected: it, .. } = any::<&ringraft_engine::snapshot::ChunkProblem>() { let _: *const u64 = it; }
}

fn ringraft_engine_236() {
    || { let _: ringraft_engine::snapshot::ChunkReader = <ringraft_engine::snapshot::ChunkReader>::new(any::<ringraft_engine::snapshot::Expected>()); };
    || { let _: u64 = <ringraft_engine::snapshot::ChunkReader>::next_sequence(any::<&ringraft_engine::snapshot::ChunkReader>()); };
    || { let _: u64 = <ringraft_engine::snapshot::ChunkReader>::offset(any::<&ringraft_engine::snapshot::ChunkReader>()); };
    || { let _: bool = <ringraft_engine::snapshot::ChunkReader>::is_complete(any::<&ringraft_engine::snapshot::ChunkReader>()); };
    || { let _: std::result::Result<ringraft_engine::snapshot::Chunk, ringraft_engine::snapshot::ChunkError> = <ringraft_engine::snapshot::ChunkReader>::take(any::<&mut ringraft_engine::snapshot::ChunkReader>(), any::<&[u8]>()); };
}

fn ringraft_engine_237() {
    || { let _: ringraft_engine::snapshot::ChunkWriter = <ringraft_engine::snapshot::ChunkWriter>::new(any::<ringraft_raft::GroupId>(), any::<&ringraft_engine::snapshot::FileHead>(), any::<&mut fn(&[u8])>()); };
    || { let _: () = <ringraft_engine::snapshot::ChunkWriter>::push(any::<&mut ringraft_engine::snapshot::ChunkWriter>(), any::<&[u8]>(), any::<&mut fn(&[u8])>()); };
    || { let _: ringraft_engine::snapshot::Written = <ringraft_engine::snapshot::ChunkWriter>::finish(any::<ringraft_engine::snapshot::ChunkWriter>(), any::<&mut fn(&[u8])>()); };
}

fn ringraft_engine_238() {
    if let ringraft_engine::snapshot::Expected { group: it, .. } = any::<&ringraft_engine::snapshot::Expected>() { let _: *const ringraft_raft::GroupId = it; }
    if let ringraft_engine::snapshot::Expected { identity: it, .. } = any::<&ringraft_engine::snapshot::Expected>() { let _: *const u32 = it; }
    if let ringraft_engine::snapshot::Expected { limits_digest: it, .. } = any::<&ringraft_engine::snapshot::Expected>() { let _: *const u64 = it; }
}

fn ringraft_engine_239() {
    if let ringraft_engine::snapshot::FileHead { identity: it, .. } = any::<&ringraft_engine::snapshot::FileHead>() { let _: *const u32 = it; }
    if let ringraft_engine::snapshot::FileHead { limits_digest: it, .. } = any::<&ringraft_engine::snapshot::FileHead>() { let _: *const u64 = it; }
    if let ringraft_engine::snapshot::FileHead { source: it, .. } = any::<&ringraft_engine::snapshot::FileHead>() { let _: *const ringraft_raft::NodeId = it; }
    if let ringraft_engine::snapshot::FileHead { chunk_bytes: it, .. } = any::<&ringraft_engine::snapshot::FileHead>() { let _: *const ringraft_engine::snapshot::ChunkBytes = it; }
    if let ringraft_engine::snapshot::FileHead { state: it, .. } = any::<&ringraft_engine::snapshot::FileHead>() { let _: *const ringraft_engine::state_machine::SnapshotHead = it; }
    if let ringraft_engine::snapshot::FileHead { members: it, .. } = any::<&ringraft_engine::snapshot::FileHead>() { let _: *const ringraft_engine::snapshot::SnapshotMembers = it; }
}

fn ringraft_engine_240() {
    || { let _: ringraft_engine::snapshot::FileLoader = <ringraft_engine::snapshot::FileLoader>::new(any::<ringraft_raft::GroupId>(), any::<u32>(), any::<ringraft_engine::limits::Limits>()); };
    || { let _: std::result::Result<(), ringraft_engine::snapshot::LoadFailure> = <ringraft_engine::snapshot::FileLoader>::push(any::<&mut ringraft_engine::snapshot::FileLoader>(), any::<&[u8]>()); };
    || { let _: std::result::Result<ringraft_engine::snapshot::Loaded, ringraft_engine::snapshot::LoadFailure> = <ringraft_engine::snapshot::FileLoader>::finish(any::<ringraft_engine::snapshot::FileLoader>()); };
}

fn ringraft_engine_241() {
    if let ringraft_engine::snapshot::HeadProblem::Length { bytes: it, .. } = any::<&ringraft_engine::snapshot::HeadProblem>() { let _: *const usize = it; }
    if let ringraft_engine::snapshot::HeadProblem::ChunkBytes { 0: it, .. } = any::<&ringraft_engine::snapshot::HeadProblem>() { let _: *const u32 = it; }
    if let ringraft_engine::snapshot::HeadProblem::Members { 0: it, .. } = any::<&ringraft_engine::snapshot::HeadProblem>() { let _: *const ringraft_engine::snapshot::MembersError = it; }
}

fn ringraft_engine_242() {
    || { let _: std::option::Option<ringraft_engine::snapshot::Layout> = <ringraft_engine::snapshot::Layout>::new(any::<ringraft_engine::snapshot::ChunkBytes>(), any::<u64>()); };
    || { let _: u64 = <ringraft_engine::snapshot::Layout>::chunks(any::<&ringraft_engine::snapshot::Layout>()); };
    || { let _: std::option::Option<std::ops::Range<u64>> = <ringraft_engine::snapshot::Layout>::place(any::<&ringraft_engine::snapshot::Layout>(), any::<u64>()); };
}

fn ringraft_engine_243() {
    if let ringraft_engine::snapshot::LoadFailure::Chunk { 0: it, .. } = any::<&ringraft_engine::snapshot::LoadFailure>() { let _: *const ringraft_engine::snapshot::ChunkError = it; }
    if let ringraft_engine::snapshot::LoadFailure::State { 0: it, .. } = any::<&ringraft_engine::snapshot::LoadFailure>() { let _: *const ringraft_engine::state_machine::LoadError = it; }
    if let ringraft_engine::snapshot::LoadFailure::Short { 0: it, .. } = any::<&ringraft_engine::snapshot::LoadFailure>() { let _: *const u64 = it; }
}

fn ringraft_engine_244() {
    if let ringraft_engine::snapshot::Loaded { head: it, .. } = any::<&ringraft_engine::snapshot::Loaded>() { let _: *const ringraft_engine::snapshot::FileHead = it; }
    if let ringraft_engine::snapshot::Loaded { machine: it, .. } = any::<&ringraft_engine::snapshot::Loaded>() { let _: *const ringraft_engine::state_machine::StateMachine = it; }
}

fn ringraft_engine_245() {
    let _: &usize = &ringraft_engine::snapshot::MEMBERS_MAX;
}

fn ringraft_engine_246() {
    if let ringraft_engine::snapshot::MembersError::VoterAndLearner { 0: it, .. } = any::<&ringraft_engine::snapshot::MembersError>() { let _: *const u64 = it; }
}

fn ringraft_engine_247() {
    if let ringraft_engine::snapshot::MembersProblem::Members { 0: it, .. } = any::<&ringraft_engine::snapshot::MembersProblem>() { let _: *const ringraft_engine::snapshot::MembersError = it; }
}

fn ringraft_engine_248() {
    if let ringraft_engine::snapshot::NoBeginning { group: it, .. } = any::<&ringraft_engine::snapshot::NoBeginning>() { let _: *const u32 = it; }
    if let ringraft_engine::snapshot::NoBeginning { first_index: it, .. } = any::<&ringraft_engine::snapshot::NoBeginning>() { let _: *const u64 = it; }
    if let ringraft_engine::snapshot::NoBeginning { reason: it, .. } = any::<&ringraft_engine::snapshot::NoBeginning>() { let _: *const std::string::String = it; }
}

fn ringraft_engine_249() {
    || { let _: std::result::Result<ringraft_engine::snapshot::SnapshotMembers, ringraft_engine::snapshot::MembersError> = <ringraft_engine::snapshot::SnapshotMembers>::new(any::<std::vec::Vec<ringraft_raft::NodeId>>(), any::<std::vec::Vec<ringraft_raft::NodeId>>(), any::<std::vec::Vec<ringraft_raft::NodeId>>()); };
    || { let _: &[ringraft_raft::NodeId] = <ringraft_engine::snapshot::SnapshotMembers>::voters(any::<&ringraft_engine::snapshot::SnapshotMembers>()); };
    || { let _: &[ringraft_raft::NodeId] = <ringraft_engine::snapshot::SnapshotMembers>::outgoing(any::<&ringraft_engine::snapshot::SnapshotMembers>()); };
    || { let _: &[ringraft_raft::NodeId] = <ringraft_engine::snapshot::SnapshotMembers>::learners(any::<&ringraft_engine::snapshot::SnapshotMembers>()); };
}

fn ringraft_engine_250() {
    let _: &[u16; 2] = &ringraft_engine::snapshot::VERSIONS;
}

fn ringraft_engine_251() {
    if let ringraft_engine::snapshot::Written { chunks: it, .. } = any::<&ringraft_engine::snapshot::Written>() { let _: *const u64 = it; }
    if let ringraft_engine::snapshot::Written { bytes: it, .. } = any::<&ringraft_engine::snapshot::Written>() { let _: *const u64 = it; }
}

fn ringraft_engine_252() {
    || { let _: std::result::Result<usize, ringraft_engine::snapshot::ChunkProblem> = ringraft_engine::snapshot::chunk_length(any::<&[u8]>()); };
}

fn ringraft_engine_253() {
    || { let _: std::result::Result<std::option::Option<ringraft_engine::snapshot::Loaded>, ringraft_engine::snapshot::NoBeginning> = ringraft_engine::snapshot::load_group(any::<&ringraft_wal::Recovered>(), any::<u32>(), any::<u32>(), any::<ringraft_engine::limits::Limits>(), any::<&mut fn(ringraft_wal::SnapshotName, &mut ringraft_engine::snapshot::FileLoader) -> std::result::Result<(), std::string::String>>(), any::<&mut fn(ringraft_wal::SnapshotName, &str)>()); };
}

fn ringraft_engine_254() {
    || { let _: std::result::Result<std::collections::BTreeMap<u32, ringraft_engine::snapshot::Loaded>, ringraft_engine::snapshot::NoBeginning> = ringraft_engine::snapshot::load_newest(any::<&ringraft_wal::Recovered>(), any::<u32>(), any::<ringraft_engine::limits::Limits>(), any::<fn(ringraft_wal::SnapshotName, &mut ringraft_engine::snapshot::FileLoader) -> std::result::Result<(), std::string::String>>(), any::<fn(ringraft_wal::SnapshotName, &str)>()); };
}

fn ringraft_engine_256() {
    let _: &&[u8] = &ringraft_engine::state_machine::ACCESS_KEY;
}

fn ringraft_engine_258() {
    if let ringraft_engine::state_machine::ApplyError::Payload { 0: it, .. } = any::<&ringraft_engine::state_machine::ApplyError>() { let _: *const ringraft_engine::payload::PayloadError = it; }
    if let ringraft_engine::state_machine::ApplyError::Request { position: it, .. } = any::<&ringraft_engine::state_machine::ApplyError>() { let _: *const u32 = it; }
    if let ringraft_engine::state_machine::ApplyError::Request { error: it, .. } = any::<&ringraft_engine::state_machine::ApplyError>() { let _: *const ringraft_net::wire::WireError = it; }
    || { let _: bool = <ringraft_engine::state_machine::ApplyError>::is_retryable(any::<&ringraft_engine::state_machine::ApplyError>()); };
}

fn ringraft_engine_259() {
    || { let _: () = <ringraft_engine::state_machine::DryRun>::call(any::<&mut ringraft_engine::state_machine::DryRun>(), any::<&[u8]>(), any::<&mut std::vec::Vec<u8>>()); };
    || { let _: std::result::Result<std::vec::Vec<ringraft_net::wire::Operation>, &str> = <ringraft_engine::state_machine::DryRun>::finish(any::<ringraft_engine::state_machine::DryRun>()); };
}

fn ringraft_engine_260() {
    || { let _: std::result::Result<(), ringraft_engine::state_machine::RecordError> = <ringraft_engine::state_machine::KeyReader>::push(any::<&mut ringraft_engine::state_machine::KeyReader>(), any::<&[u8]>(), any::<fn(ringraft_engine::state_machine::KeyRecord)>()); };
    || { let _: bool = <ringraft_engine::state_machine::KeyReader>::is_whole(any::<&ringraft_engine::state_machine::KeyReader>()); };
}

fn ringraft_engine_261() {
    if let ringraft_engine::state_machine::KeyRecord { record: it, .. } = any::<&ringraft_engine::state_machine::KeyRecord>() { let _: *const &[u8] = it; }
    if let ringraft_engine::state_machine::KeyRecord { key: it, .. } = any::<&ringraft_engine::state_machine::KeyRecord>() { let _: *const &[u8] = it; }
    if let ringraft_engine::state_machine::KeyRecord { value: it, .. } = any::<&ringraft_engine::state_machine::KeyRecord>() { let _: *const &[u8] = it; }
    if let ringraft_engine::state_machine::KeyRecord { expires_ms: it, .. } = any::<&ringraft_engine::state_machine::KeyRecord>() { let _: *const std::option::Option<u64> = it; }
    if let ringraft_engine::state_machine::KeyRecord { version: it, .. } = any::<&ringraft_engine::state_machine::KeyRecord>() { let _: *const u64 = it; }
}

fn ringraft_engine_262() {
    if let ringraft_engine::state_machine::KeysDigest { keys: it, .. } = any::<&ringraft_engine::state_machine::KeysDigest>() { let _: *const u64 = it; }
    || { let _: () = <ringraft_engine::state_machine::KeysDigest>::add(any::<&mut ringraft_engine::state_machine::KeysDigest>(), any::<&ringraft_engine::state_machine::KeyRecord>()); };
    || { let _: ringraft_engine::state_machine::SnapshotHead = <ringraft_engine::state_machine::KeysDigest>::head(any::<&ringraft_engine::state_machine::KeysDigest>(), any::<ringraft_raft::EntryId>()); };
}

fn ringraft_engine_263() {
    if let ringraft_engine::state_machine::LoadError { offset: it, .. } = any::<&ringraft_engine::state_machine::LoadError>() { let _: *const u64 = it; }
    if let ringraft_engine::state_machine::LoadError { problem: it, .. } = any::<&ringraft_engine::state_machine::LoadError>() { let _: *const ringraft_engine::state_machine::LoadProblem = it; }
    || { let _: bool = <ringraft_engine::state_machine::LoadError>::is_retryable(any::<&ringraft_engine::state_machine::LoadError>()); };
}

fn ringraft_engine_264() {
    if let ringraft_engine::state_machine::LoadProblem::Record { 0: it, .. } = any::<&ringraft_engine::state_machine::LoadProblem>() { let _: *const ringraft_engine::state_machine::RecordError = it; }
    if let ringraft_engine::state_machine::LoadProblem::Version { index: it, .. } = any::<&ringraft_engine::state_machine::LoadProblem>() { let _: *const u64 = it; }
    if let ringraft_engine::state_machine::LoadProblem::Keys { key_count: it, .. } = any::<&ringraft_engine::state_machine::LoadProblem>() { let _: *const u64 = it; }
    if let ringraft_engine::state_machine::LoadProblem::Session { client: it, .. } = any::<&ringraft_engine::state_machine::LoadProblem>() { let _: *const u64 = it; }
    if let ringraft_engine::state_machine::LoadProblem::SessionTwice { client: it, .. } = any::<&ringraft_engine::state_machine::LoadProblem>() { let _: *const u64 = it; }
    if let ringraft_engine::state_machine::LoadProblem::SessionsMax { sessions_max: it, .. } = any::<&ringraft_engine::state_machine::LoadProblem>() { let _: *const usize = it; }
    if let ringraft_engine::state_machine::LoadProblem::SessionsBytesMax { bytes_max: it, .. } = any::<&ringraft_engine::state_machine::LoadProblem>() { let _: *const u64 = it; }
    if let ringraft_engine::state_machine::LoadProblem::Answer { client: it, .. } = any::<&ringraft_engine::state_machine::LoadProblem>() { let _: *const u64 = it; }
    if let ringraft_engine::state_machine::LoadProblem::Answer { ahead: it, .. } = any::<&ringraft_engine::state_machine::LoadProblem>() { let _: *const u32 = it; }
    if let ringraft_engine::state_machine::LoadProblem::MissingAnswers { left: it, .. } = any::<&ringraft_engine::state_machine::LoadProblem>() { let _: *const u32 = it; }
    if let ringraft_engine::state_machine::LoadProblem::Index { index: it, .. } = any::<&ringraft_engine::state_machine::LoadProblem>() { let _: *const u64 = it; }
    if let ringraft_engine::state_machine::LoadProblem::Unfinished { bytes: it, .. } = any::<&ringraft_engine::state_machine::LoadProblem>() { let _: *const usize = it; }
    if let ringraft_engine::state_machine::LoadProblem::Count { what: it, .. } = any::<&ringraft_engine::state_machine::LoadProblem>() { let _: *const &str = it; }
    if let ringraft_engine::state_machine::LoadProblem::Count { found: it, .. } = any::<&ringraft_engine::state_machine::LoadProblem>() { let _: *const u64 = it; }
    if let ringraft_engine::state_machine::LoadProblem::Count { expected: it, .. } = any::<&ringraft_engine::state_machine::LoadProblem>() { let _: *const u64 = it; }
    if let ringraft_engine::state_machine::LoadProblem::Hash { found: it, .. } = any::<&ringraft_engine::state_machine::LoadProblem>() { let _: *const u64 = it; }
    if let ringraft_engine::state_machine::LoadProblem::Hash { expected: it, .. } = any::<&ringraft_engine::state_machine::LoadProblem>() { let _: *const u64 = it; }
}

fn ringraft_engine_265() {
    let _: &&[u8] = &ringraft_engine::state_machine::RESERVED;
}

fn ringraft_engine_266() {
    if let ringraft_engine::state_machine::RecordError::Kind { 0: it, .. } = any::<&ringraft_engine::state_machine::RecordError>() { let _: *const u8 = it; }
    if let ringraft_engine::state_machine::RecordError::Length { what: it, .. } = any::<&ringraft_engine::state_machine::RecordError>() { let _: *const &str = it; }
    if let ringraft_engine::state_machine::RecordError::Length { bytes: it, .. } = any::<&ringraft_engine::state_machine::RecordError>() { let _: *const u64 = it; }
    if let ringraft_engine::state_machine::RecordError::Length { bytes_max: it, .. } = any::<&ringraft_engine::state_machine::RecordError>() { let _: *const u64 = it; }
    if let ringraft_engine::state_machine::RecordError::Results { at: it, .. } = any::<&ringraft_engine::state_machine::RecordError>() { let _: *const usize = it; }
}

fn ringraft_engine_267() {
    if let ringraft_engine::state_machine::SnapshotHead { last: it, .. } = any::<&ringraft_engine::state_machine::SnapshotHead>() { let _: *const ringraft_raft::EntryId = it; }
    if let ringraft_engine::state_machine::SnapshotHead { state_hash: it, .. } = any::<&ringraft_engine::state_machine::SnapshotHead>() { let _: *const u64 = it; }
    if let ringraft_engine::state_machine::SnapshotHead { key_count: it, .. } = any::<&ringraft_engine::state_machine::SnapshotHead>() { let _: *const u64 = it; }
    if let ringraft_engine::state_machine::SnapshotHead { session_count: it, .. } = any::<&ringraft_engine::state_machine::SnapshotHead>() { let _: *const u64 = it; }
}

fn ringraft_engine_268() {
    || { let _: bool = <ringraft_engine::state_machine::SnapshotRuns>::is_retryable(any::<&ringraft_engine::state_machine::SnapshotRuns>()); };
}

fn ringraft_engine_269() {
    if let ringraft_engine::state_machine::StateDigest { index: it, .. } = any::<&ringraft_engine::state_machine::StateDigest>() { let _: *const u64 = it; }
    if let ringraft_engine::state_machine::StateDigest { hash: it, .. } = any::<&ringraft_engine::state_machine::StateDigest>() { let _: *const u64 = it; }
}

fn ringraft_engine_270() {
    || { let _: ringraft_engine::state_machine::StateLoader = <ringraft_engine::state_machine::StateLoader>::new(any::<ringraft_raft::GroupId>(), any::<ringraft_engine::limits::Limits>(), any::<ringraft_engine::state_machine::SnapshotHead>()); };
    || { let _: std::result::Result<(), ringraft_engine::state_machine::LoadError> = <ringraft_engine::state_machine::StateLoader>::push(any::<&mut ringraft_engine::state_machine::StateLoader>(), any::<&[u8]>()); };
    || { let _: std::result::Result<ringraft_engine::state_machine::StateMachine, ringraft_engine::state_machine::LoadError> = <ringraft_engine::state_machine::StateLoader>::finish(any::<ringraft_engine::state_machine::StateLoader>()); };
}

fn ringraft_engine_271() {
    || { let _: ringraft_engine::state_machine::DryRun = <ringraft_engine::state_machine::StateMachine>::dry_run(any::<&ringraft_engine::state_machine::StateMachine>(), any::<u16>(), any::<u64>()); };
    || { let _: ringraft_engine::state_machine::DryRun = <ringraft_engine::state_machine::StateMachine>::try_out(any::<&ringraft_engine::state_machine::StateMachine>(), any::<u16>(), any::<u64>()); };
    || { let _: u64 = <ringraft_engine::state_machine::StateMachine>::memory_bytes(any::<&ringraft_engine::state_machine::StateMachine>()); };
    || { let _: ringraft_engine::state_machine::SnapshotHead = <ringraft_engine::state_machine::StateMachine>::snapshot_head(any::<&ringraft_engine::state_machine::StateMachine>()); };
    || { let _: std::result::Result<ringraft_engine::state_machine::SnapshotHead, ringraft_engine::state_machine::SnapshotRuns> = <ringraft_engine::state_machine::StateMachine>::begin_snapshot(any::<&mut ringraft_engine::state_machine::StateMachine>()); };
    || { let _: bool = <ringraft_engine::state_machine::StateMachine>::snapshot_runs(any::<&ringraft_engine::state_machine::StateMachine>()); };
    || { let _: usize = <ringraft_engine::state_machine::StateMachine>::snapshot_pending_bytes(any::<&ringraft_engine::state_machine::StateMachine>()); };
    || { let _: bool = <ringraft_engine::state_machine::StateMachine>::snapshot_slice(any::<&mut ringraft_engine::state_machine::StateMachine>(), any::<&mut std::vec::Vec<u8>>(), any::<usize>()); };
    || { let _: () = <ringraft_engine::state_machine::StateMachine>::abort_snapshot(any::<&mut ringraft_engine::state_machine::StateMachine>()); };
    || { let _: ringraft_engine::state_machine::StateMachine = <ringraft_engine::state_machine::StateMachine>::new(any::<ringraft_raft::GroupId>(), any::<ringraft_engine::limits::Limits>()); };
    || { let _: () = <ringraft_engine::state_machine::StateMachine>::keep_recent(any::<&mut ringraft_engine::state_machine::StateMachine>(), any::<usize>()); };
    || { let _: ringraft_raft::Index = <ringraft_engine::state_machine::StateMachine>::last_applied(any::<&ringraft_engine::state_machine::StateMachine>()); };
    || { let _: ringraft_raft::EntryId = <ringraft_engine::state_machine::StateMachine>::last_applied_id(any::<&ringraft_engine::state_machine::StateMachine>()); };
    || { let _: usize = <ringraft_engine::state_machine::StateMachine>::key_count(any::<&ringraft_engine::state_machine::StateMachine>()); };
    || { let _: usize = <ringraft_engine::state_machine::StateMachine>::expiring_count(any::<&ringraft_engine::state_machine::StateMachine>()); };
    || { let _: usize = <ringraft_engine::state_machine::StateMachine>::session_count(any::<&ringraft_engine::state_machine::StateMachine>()); };
    || { let _: u64 = <ringraft_engine::state_machine::StateMachine>::bytes(any::<&ringraft_engine::state_machine::StateMachine>()); };
    || { let _: std::option::Option<&[u8]> = <ringraft_engine::state_machine::StateMachine>::get(any::<&ringraft_engine::state_machine::StateMachine>(), any::<&[u8]>()); };
    || { let _: ringraft_engine::state_machine::StateDigest = <ringraft_engine::state_machine::StateMachine>::digest(any::<&ringraft_engine::state_machine::StateMachine>()); };
    || { let _: ringraft_engine::state_machine::StateDigest = <ringraft_engine::state_machine::StateMachine>::recompute_digest(any::<&ringraft_engine::state_machine::StateMachine>()); };
    || { let _: std::result::Result<(), ringraft_engine::state_machine::ApplyError> = <ringraft_engine::state_machine::StateMachine>::apply_entry(any::<&mut ringraft_engine::state_machine::StateMachine>(), any::<ringraft_raft::Index>(), any::<ringraft_raft::Term>(), any::<&[u8]>(), any::<fn(ringraft_net::wire::Position, ringraft_engine::state_machine::Applied)>()); };
    || { let _: bool = <ringraft_engine::state_machine::StateMachine>::wants_order(any::<&ringraft_engine::state_machine::StateMachine>(), any::<&ringraft_net::wire::ArchivedRequest>()); };
    || { let _: bool = <ringraft_engine::state_machine::StateMachine>::build_order(any::<&mut ringraft_engine::state_machine::StateMachine>()); };
    || { let _: bool = <ringraft_engine::state_machine::StateMachine>::knows_time(any::<&ringraft_engine::state_machine::StateMachine>()); };
    || { let _: std::option::Option<u64> = <ringraft_engine::state_machine::StateMachine>::next_due_ms(any::<&ringraft_engine::state_machine::StateMachine>()); };
    || { let _: u64 = <ringraft_engine::state_machine::StateMachine>::now_ms(any::<&ringraft_engine::state_machine::StateMachine>()); };
    || { let _: bool = <ringraft_engine::state_machine::StateMachine>::shows_due(any::<&ringraft_engine::state_machine::StateMachine>(), any::<&ringraft_net::wire::ArchivedRequest>(), any::<u64>()); };
    || { let _: bool = <ringraft_engine::state_machine::StateMachine>::has_leftovers(any::<&ringraft_engine::state_machine::StateMachine>()); };
    || { let _: usize = <ringraft_engine::state_machine::StateMachine>::take_written_bytes(any::<&mut ringraft_engine::state_machine::StateMachine>()); };
    || { let _: usize = <ringraft_engine::state_machine::StateMachine>::take_read_work(any::<&ringraft_engine::state_machine::StateMachine>()); };
    || { let _: bool = <ringraft_engine::state_machine::StateMachine>::take_filled(any::<&ringraft_engine::state_machine::StateMachine>()); };
    || { let _: usize = <ringraft_engine::state_machine::StateMachine>::cost(any::<&ringraft_engine::state_machine::StateMachine>(), any::<&ringraft_net::wire::ArchivedRequest>()); };
    || { let _: bool = <ringraft_engine::state_machine::StateMachine>::give_back(any::<&mut ringraft_engine::state_machine::StateMachine>()); };
    || { let _: () = <ringraft_engine::state_machine::StateMachine>::read(any::<&ringraft_engine::state_machine::StateMachine>(), any::<&ringraft_net::wire::ArchivedRequest>(), any::<u64>(), any::<fn(ringraft_engine::state_machine::Applied)>()); };
}

fn ringraft_engine_272() {
    let _: &&[u8] = &ringraft_engine::state_machine::TOPOLOGY_KEY;
}

fn ringraft_engine_275() {
    let _: &usize = &ringraft_engine::topology::ADDRESS_BYTES_MAX;
}

fn ringraft_engine_276() {
    let _: &usize = &ringraft_engine::topology::BYTES_MAX;
}

fn ringraft_engine_277() {
    let _: &ringraft_raft::GroupId = &ringraft_engine::topology::CONTROL_GROUP;
}

fn ringraft_engine_278() {
    let _: &usize = &ringraft_engine::topology::CONTROL_VOTERS_MAX;
}

fn ringraft_engine_279() {
    if let ringraft_engine::topology::ChangeError::Removed { id: it, .. } = any::<&ringraft_engine::topology::ChangeError>() { let _: *const u64 = it; }
    if let ringraft_engine::topology::ChangeError::TooHigh { id: it, .. } = any::<&ringraft_engine::topology::ChangeError>() { let _: *const u64 = it; }
    if let ringraft_engine::topology::ChangeError::Leaving { id: it, .. } = any::<&ringraft_engine::topology::ChangeError>() { let _: *const u64 = it; }
    if let ringraft_engine::topology::ChangeError::OtherInstance { id: it, .. } = any::<&ringraft_engine::topology::ChangeError>() { let _: *const u64 = it; }
    if let ringraft_engine::topology::ChangeError::OtherAddresses { id: it, .. } = any::<&ringraft_engine::topology::ChangeError>() { let _: *const u64 = it; }
    if let ringraft_engine::topology::ChangeError::OtherAddresses { known: it, .. } = any::<&ringraft_engine::topology::ChangeError>() { let _: *const std::string::String = it; }
    if let ringraft_engine::topology::ChangeError::Unknown { id: it, .. } = any::<&ringraft_engine::topology::ChangeError>() { let _: *const u64 = it; }
    if let ringraft_engine::topology::ChangeError::Unknown { known: it, .. } = any::<&ringraft_engine::topology::ChangeError>() { let _: *const std::string::String = it; }
    if let ringraft_engine::topology::ChangeError::LastNode { id: it, .. } = any::<&ringraft_engine::topology::ChangeError>() { let _: *const u64 = it; }
    if let ringraft_engine::topology::ChangeError::NotNew { id: it, .. } = any::<&ringraft_engine::topology::ChangeError>() { let _: *const u64 = it; }
    if let ringraft_engine::topology::ChangeError::NotNew { old: it, .. } = any::<&ringraft_engine::topology::ChangeError>() { let _: *const u64 = it; }
    if let ringraft_engine::topology::ChangeError::Invalid { 0: it, .. } = any::<&ringraft_engine::topology::ChangeError>() { let _: *const ringraft_engine::topology::TopologyError = it; }
    || { let _: bool = <ringraft_engine::topology::ChangeError>::is_retryable(any::<&ringraft_engine::topology::ChangeError>()); };
}

fn ringraft_engine_280() {
    if let ringraft_engine::topology::ControllerPlan { next: it, .. } = any::<&ringraft_engine::topology::ControllerPlan>() { let _: *const std::option::Option<ringraft_engine::topology::Topology> = it; }
    if let ringraft_engine::topology::ControllerPlan { transfers: it, .. } = any::<&ringraft_engine::topology::ControllerPlan>() { let _: *const std::vec::Vec<ringraft_engine::topology::PlannedTransfer> = it; }
}

fn ringraft_engine_281() {
    let _: &u64 = &ringraft_engine::topology::FIRST_EPOCH;
}

fn ringraft_engine_282() {
    let _: &usize = &ringraft_engine::topology::GROUPS_MAX;
}

fn ringraft_engine_283() {
    if let ringraft_engine::topology::GroupReport { group: it, .. } = any::<&ringraft_engine::topology::GroupReport>() { let _: *const ringraft_raft::GroupId = it; }
    if let ringraft_engine::topology::GroupReport { term: it, .. } = any::<&ringraft_engine::topology::GroupReport>() { let _: *const u64 = it; }
    if let ringraft_engine::topology::GroupReport { epoch: it, .. } = any::<&ringraft_engine::topology::GroupReport>() { let _: *const u64 = it; }
    if let ringraft_engine::topology::GroupReport { leader: it, .. } = any::<&ringraft_engine::topology::GroupReport>() { let _: *const ringraft_raft::NodeId = it; }
    if let ringraft_engine::topology::GroupReport { membership: it, .. } = any::<&ringraft_engine::topology::GroupReport>() { let _: *const ringraft_raft::Membership = it; }
    if let ringraft_engine::topology::GroupReport { behind: it, .. } = any::<&ringraft_engine::topology::GroupReport>() { let _: *const std::vec::Vec<ringraft_raft::NodeId> = it; }
}

fn ringraft_engine_284() {
    if let ringraft_engine::topology::LiveNode { node: it, .. } = any::<&ringraft_engine::topology::LiveNode>() { let _: *const ringraft_raft::NodeId = it; }
    if let ringraft_engine::topology::LiveNode { leader_priority: it, .. } = any::<&ringraft_engine::topology::LiveNode>() { let _: *const u32 = it; }
}

fn ringraft_engine_285() {
    let _: &usize = &ringraft_engine::topology::NODES_MAX;
}

fn ringraft_engine_286() {
    let _: &u64 = &ringraft_engine::topology::NODE_ID_MAX;
}

fn ringraft_engine_287() {
    if let ringraft_engine::topology::NodeRecord { id: it, .. } = any::<&ringraft_engine::topology::NodeRecord>() { let _: *const ringraft_raft::NodeId = it; }
    if let ringraft_engine::topology::NodeRecord { seat: it, .. } = any::<&ringraft_engine::topology::NodeRecord>() { let _: *const u64 = it; }
    if let ringraft_engine::topology::NodeRecord { addresses: it, .. } = any::<&ringraft_engine::topology::NodeRecord>() { let _: *const std::vec::Vec<std::string::String> = it; }
    if let ringraft_engine::topology::NodeRecord { instance: it, .. } = any::<&ringraft_engine::topology::NodeRecord>() { let _: *const u64 = it; }
    if let ringraft_engine::topology::NodeRecord { state: it, .. } = any::<&ringraft_engine::topology::NodeRecord>() { let _: *const ringraft_engine::topology::NodeState = it; }
    || { let _: bool = <ringraft_engine::topology::NodeRecord>::is_placeable(any::<&ringraft_engine::topology::NodeRecord>()); };
}

fn ringraft_engine_289() {
    if let ringraft_engine::topology::PlanBounds { moves_max: it, .. } = any::<&ringraft_engine::topology::PlanBounds>() { let _: *const usize = it; }
    if let ringraft_engine::topology::PlanBounds { transfers_max: it, .. } = any::<&ringraft_engine::topology::PlanBounds>() { let _: *const usize = it; }
}

fn ringraft_engine_290() {
    if let ringraft_engine::topology::PlannedTransfer { group: it, .. } = any::<&ringraft_engine::topology::PlannedTransfer>() { let _: *const ringraft_raft::GroupId = it; }
    if let ringraft_engine::topology::PlannedTransfer { from: it, .. } = any::<&ringraft_engine::topology::PlannedTransfer>() { let _: *const ringraft_raft::NodeId = it; }
    if let ringraft_engine::topology::PlannedTransfer { to: it, .. } = any::<&ringraft_engine::topology::PlannedTransfer>() { let _: *const ringraft_raft::NodeId = it; }
}

fn ringraft_engine_291() {
    let _: &usize = &ringraft_engine::topology::REMOVED_MAX;
}

fn ringraft_engine_292() {
    let _: &u32 = &ringraft_engine::topology::REPLICATION_FACTOR_DEFAULT;
}

fn ringraft_engine_293() {
    let _: &u16 = &ringraft_engine::topology::SHARDS_MAX;
}

fn ringraft_engine_294() {
    || { let _: std::result::Result<std::option::Option<ringraft_engine::topology::Topology>, ringraft_engine::topology::ChangeError> = <ringraft_engine::topology::Topology>::add(any::<&ringraft_engine::topology::Topology>(), any::<ringraft_raft::NodeId>(), any::<&[std::string::String]>(), any::<u64>()); };
    || { let _: std::result::Result<std::option::Option<ringraft_engine::topology::Topology>, ringraft_engine::topology::ChangeError> = <ringraft_engine::topology::Topology>::remove(any::<&ringraft_engine::topology::Topology>(), any::<ringraft_raft::NodeId>()); };
    || { let _: std::result::Result<std::option::Option<ringraft_engine::topology::Topology>, ringraft_engine::topology::ChangeError> = <ringraft_engine::topology::Topology>::replace(any::<&ringraft_engine::topology::Topology>(), any::<ringraft_raft::NodeId>(), any::<ringraft_raft::NodeId>(), any::<&[std::string::String]>(), any::<u64>()); };
    || { let _: std::vec::Vec<u8> = <ringraft_engine::topology::Topology>::encode(any::<&ringraft_engine::topology::Topology>()); };
    || { let _: std::result::Result<ringraft_engine::topology::Topology, ringraft_engine::topology::TopologyError> = <ringraft_engine::topology::Topology>::decode(any::<&[u8]>()); };
    || { let _: std::result::Result<std::option::Option<ringraft_engine::topology::Topology>, ringraft_engine::topology::file::FileError> = <ringraft_engine::topology::Topology>::read_file(any::<&std::path::Path>()); };
    || { let _: std::io::Result<()> = <ringraft_engine::topology::Topology>::write_file(any::<&ringraft_engine::topology::Topology>(), any::<&std::path::Path>()); };
    || { let _: std::vec::Vec<ringraft_raft::Membership> = <ringraft_engine::topology::Topology>::memberships(any::<&ringraft_engine::topology::Topology>()); };
    || { let _: std::result::Result<ringraft_engine::topology::Topology, ringraft_engine::topology::TopologyError> = <ringraft_engine::topology::Topology>::initial(any::<Vec<(ringraft_raft::NodeId, std::vec::Vec<std::string::String>)>>(), any::<u32>(), any::<u16>(), any::<u32>()); };
    || { let _: u64 = <ringraft_engine::topology::Topology>::epoch(any::<&ringraft_engine::topology::Topology>()); };
    || { let _: u32 = <ringraft_engine::topology::Topology>::groups(any::<&ringraft_engine::topology::Topology>()); };
    || { let _: u16 = <ringraft_engine::topology::Topology>::shards(any::<&ringraft_engine::topology::Topology>()); };
    || { let _: u32 = <ringraft_engine::topology::Topology>::replication_factor(any::<&ringraft_engine::topology::Topology>()); };
    || { let _: &[ringraft_engine::topology::NodeRecord] = <ringraft_engine::topology::Topology>::nodes(any::<&ringraft_engine::topology::Topology>()); };
    || { let _: std::option::Option<&ringraft_engine::topology::NodeRecord> = <ringraft_engine::topology::Topology>::node(any::<&ringraft_engine::topology::Topology>(), any::<ringraft_raft::NodeId>()); };
    || { let _: &[u64] = <ringraft_engine::topology::Topology>::removed(any::<&ringraft_engine::topology::Topology>()); };
    || { let _: &[ringraft_raft::NodeId] = <ringraft_engine::topology::Topology>::replicas(any::<&ringraft_engine::topology::Topology>(), any::<ringraft_raft::GroupId>()); };
    || { let _: std::vec::Vec<ringraft_raft::NodeId> = <ringraft_engine::topology::Topology>::learners(any::<&ringraft_engine::topology::Topology>(), any::<ringraft_raft::GroupId>()); };
    || { let _: std::vec::Vec<ringraft_raft::NodeId> = <ringraft_engine::topology::Topology>::preferred_leaders(any::<&ringraft_engine::topology::Topology>()); };
}

fn ringraft_engine_295() {
    if let ringraft_engine::topology::TopologyError::TooLong { bytes: it, .. } = any::<&ringraft_engine::topology::TopologyError>() { let _: *const usize = it; }
    if let ringraft_engine::topology::TopologyError::Syntax { problem: it, .. } = any::<&ringraft_engine::topology::TopologyError>() { let _: *const std::string::String = it; }
    if let ringraft_engine::topology::TopologyError::Format { found: it, .. } = any::<&ringraft_engine::topology::TopologyError>() { let _: *const u32 = it; }
    if let ringraft_engine::topology::TopologyError::Format { known: it, .. } = any::<&ringraft_engine::topology::TopologyError>() { let _: *const u32 = it; }
    if let ringraft_engine::topology::TopologyError::Bound { what: it, .. } = any::<&ringraft_engine::topology::TopologyError>() { let _: *const std::string::String = it; }
    if let ringraft_engine::topology::TopologyError::Bound { found: it, .. } = any::<&ringraft_engine::topology::TopologyError>() { let _: *const u64 = it; }
    if let ringraft_engine::topology::TopologyError::Bound { min: it, .. } = any::<&ringraft_engine::topology::TopologyError>() { let _: *const u64 = it; }
    if let ringraft_engine::topology::TopologyError::Bound { max: it, .. } = any::<&ringraft_engine::topology::TopologyError>() { let _: *const u64 = it; }
    if let ringraft_engine::topology::TopologyError::Contradiction { 0: it, .. } = any::<&ringraft_engine::topology::TopologyError>() { let _: *const std::string::String = it; }
    || { let _: bool = <ringraft_engine::topology::TopologyError>::is_retryable(any::<&ringraft_engine::topology::TopologyError>()); };
}

fn ringraft_engine_297() {
    if let ringraft_engine::topology::file::FileError::Io { 0: it, .. } = any::<&ringraft_engine::topology::file::FileError>() { let _: *const std::io::Error = it; }
    if let ringraft_engine::topology::file::FileError::Invalid { 0: it, .. } = any::<&ringraft_engine::topology::file::FileError>() { let _: *const ringraft_engine::topology::TopologyError = it; }
    || { let _: bool = <ringraft_engine::topology::file::FileError>::is_retryable(any::<&ringraft_engine::topology::file::FileError>()); };
}

fn ringraft_engine_298() {
    let _: &&str = &ringraft_engine::topology::file::NAME;
}

fn ringraft_engine_299() {
    let _: &&str = &ringraft_engine::topology::file::TEMPORARY_NAME;
}

fn ringraft_engine_300() {
    || { let _: ringraft_engine::topology::ControllerPlan = ringraft_engine::topology::plan(any::<&ringraft_engine::topology::Topology>(), any::<&[ringraft_engine::topology::GroupReport]>(), any::<&[ringraft_engine::topology::LiveNode]>(), any::<ringraft_engine::topology::PlanBounds>()); };
}

fn ringraft_gateway_0() {
    if let ringraft_gateway::Addresses { http: it, .. } = any::<&ringraft_gateway::Addresses>() { let _: *const std::option::Option<std::net::SocketAddr> = it; }
    if let ringraft_gateway::Addresses { grpc: it, .. } = any::<&ringraft_gateway::Addresses>() { let _: *const std::option::Option<std::net::SocketAddr> = it; }
    if let ringraft_gateway::Addresses { metrics: it, .. } = any::<&ringraft_gateway::Addresses>() { let _: *const std::option::Option<std::net::SocketAddr> = it; }
    if let ringraft_gateway::Addresses { pprof: it, .. } = any::<&ringraft_gateway::Addresses>() { let _: *const std::option::Option<std::net::SocketAddr> = it; }
}

fn ringraft_gateway_2() {
    if let ringraft_gateway::ClusterView { node: it, .. } = any::<&ringraft_gateway::ClusterView>() { let _: *const u64 = it; }
    if let ringraft_gateway::ClusterView { groups: it, .. } = any::<&ringraft_gateway::ClusterView>() { let _: *const u32 = it; }
    if let ringraft_gateway::ClusterView { shards: it, .. } = any::<&ringraft_gateway::ClusterView>() { let _: *const u16 = it; }
    if let ringraft_gateway::ClusterView { replicas: it, .. } = any::<&ringraft_gateway::ClusterView>() { let _: *const std::collections::BTreeMap<u32, ringraft_gateway::ReplicaView> = it; }
    if let ringraft_gateway::ClusterView { elsewhere: it, .. } = any::<&ringraft_gateway::ClusterView>() { let _: *const std::collections::BTreeMap<u32, ringraft_gateway::ElsewhereView> = it; }
    if let ringraft_gateway::ClusterView { nodes: it, .. } = any::<&ringraft_gateway::ClusterView>() { let _: *const std::collections::BTreeMap<u64, ringraft_gateway::NodeView> = it; }
    if let ringraft_gateway::ClusterView { disk_stalled: it, .. } = any::<&ringraft_gateway::ClusterView>() { let _: *const bool = it; }
    if let ringraft_gateway::ClusterView { disk_slow: it, .. } = any::<&ringraft_gateway::ClusterView>() { let _: *const bool = it; }
    if let ringraft_gateway::ClusterView { repairing: it, .. } = any::<&ringraft_gateway::ClusterView>() { let _: *const bool = it; }
    || { let _: std::option::Option<u64> = <ringraft_gateway::ClusterView>::leader(any::<&ringraft_gateway::ClusterView>(), any::<u32>()); };
    || { let _: u64 = <ringraft_gateway::ClusterView>::term(any::<&ringraft_gateway::ClusterView>(), any::<u32>()); };
    || { let _: std::option::Option<&ringraft_gateway::NodeView> = <ringraft_gateway::ClusterView>::node(any::<&ringraft_gateway::ClusterView>(), any::<u64>()); };
}

fn ringraft_gateway_3() {
    || { let _: &str = <ringraft_gateway::Code>::name(any::<ringraft_gateway::Code>()); };
    || { let _: bool = <ringraft_gateway::Code>::is_retryable(any::<ringraft_gateway::Code>()); };
}

fn ringraft_gateway_4() {
    if let ringraft_gateway::CpuProfile { stacks: it, .. } = any::<&ringraft_gateway::CpuProfile>() { let _: *const std::vec::Vec<(std::string::String, u64)> = it; }
    if let ringraft_gateway::CpuProfile { period_ns: it, .. } = any::<&ringraft_gateway::CpuProfile>() { let _: *const i64 = it; }
    if let ringraft_gateway::CpuProfile { duration: it, .. } = any::<&ringraft_gateway::CpuProfile>() { let _: *const std::time::Duration = it; }
}

fn ringraft_gateway_5() {
    if let ringraft_gateway::ElsewhereView { group: it, .. } = any::<&ringraft_gateway::ElsewhereView>() { let _: *const u32 = it; }
    if let ringraft_gateway::ElsewhereView { leader: it, .. } = any::<&ringraft_gateway::ElsewhereView>() { let _: *const u64 = it; }
    if let ringraft_gateway::ElsewhereView { term: it, .. } = any::<&ringraft_gateway::ElsewhereView>() { let _: *const u64 = it; }
}

fn ringraft_gateway_6() {
    if let ringraft_gateway::Failure { code: it, .. } = any::<&ringraft_gateway::Failure>() { let _: *const ringraft_gateway::Code = it; }
    if let ringraft_gateway::Failure { message: it, .. } = any::<&ringraft_gateway::Failure>() { let _: *const std::string::String = it; }
    if let ringraft_gateway::Failure { retry_after: it, .. } = any::<&ringraft_gateway::Failure>() { let _: *const std::option::Option<std::time::Duration> = it; }
    if let ringraft_gateway::Failure { leader: it, .. } = any::<&ringraft_gateway::Failure>() { let _: *const std::option::Option<u64> = it; }
    || { let _: ringraft_gateway::Failure = <ringraft_gateway::Failure>::new(any::<ringraft_gateway::Code>(), any::<std::string::String>()); };
    || { let _: ringraft_gateway::Failure = <ringraft_gateway::Failure>::bad_request(any::<std::string::String>()); };
}

fn ringraft_gateway_7() {
    if let ringraft_gateway::FollowerView { node: it, .. } = any::<&ringraft_gateway::FollowerView>() { let _: *const u64 = it; }
    if let ringraft_gateway::FollowerView { match_index: it, .. } = any::<&ringraft_gateway::FollowerView>() { let _: *const u64 = it; }
    if let ringraft_gateway::FollowerView { next_index: it, .. } = any::<&ringraft_gateway::FollowerView>() { let _: *const u64 = it; }
}

fn ringraft_gateway_8() {
    || { let _: ringraft_gateway::GatewayState = <ringraft_gateway::GatewayState>::new(any::<ringraft_gateway::Settings>(), any::<ringraft_gateway::Sources>(), any::<ringraft_net::client_library::tokio::Client>()); };
    || { let _: &ringraft_gateway::Settings = <ringraft_gateway::GatewayState>::settings(any::<&ringraft_gateway::GatewayState>()); };
    || { let _: std::result::Result<&ringraft_gateway::Operator, ringraft_gateway::Failure> = <ringraft_gateway::GatewayState>::operator(any::<&ringraft_gateway::GatewayState>(), any::<ringraft_access::ClusterRight>()); };
    || { let _: std::string::String = <ringraft_gateway::GatewayState>::metrics(any::<&ringraft_gateway::GatewayState>()); };
    async { let _: std::option::Option<std::sync::Arc<ringraft_gateway::ClusterView>> = <ringraft_gateway::GatewayState>::view(any::<&ringraft_gateway::GatewayState>()).await; };
    async { let _: std::option::Option<std::sync::Arc<ringraft_gateway::ClusterView>> = <ringraft_gateway::GatewayState>::view_now(any::<&ringraft_gateway::GatewayState>()).await; };
    || { let _: std::option::Option<std::time::SystemTime> = <ringraft_gateway::GatewayState>::time_of(any::<&ringraft_gateway::GatewayState>(), any::<u64>()); };
    async { let _: std::result::Result<u32, ringraft_gateway::Failure> = <ringraft_gateway::GatewayState>::groups(any::<&ringraft_gateway::GatewayState>()).await; };
    async { let _: ringraft_gateway::WriteRoute = <ringraft_gateway::GatewayState>::place_of(any::<&ringraft_gateway::GatewayState>(), any::<&[u8]>(), any::<std::time::Duration>()).await; };
}

fn ringraft_gateway_9() {
    if let ringraft_gateway::NodeView { node: it, .. } = any::<&ringraft_gateway::NodeView>() { let _: *const u64 = it; }
    if let ringraft_gateway::NodeView { alive: it, .. } = any::<&ringraft_gateway::NodeView>() { let _: *const bool = it; }
    if let ringraft_gateway::NodeView { release: it, .. } = any::<&ringraft_gateway::NodeView>() { let _: *const std::string::String = it; }
    if let ringraft_gateway::NodeView { requests_per_second: it, .. } = any::<&ringraft_gateway::NodeView>() { let _: *const u64 = it; }
    if let ringraft_gateway::NodeView { http_address: it, .. } = any::<&ringraft_gateway::NodeView>() { let _: *const std::string::String = it; }
    if let ringraft_gateway::NodeView { grpc_address: it, .. } = any::<&ringraft_gateway::NodeView>() { let _: *const std::string::String = it; }
}

fn ringraft_gateway_10() {
    async { let _: std::result::Result<ringraft_net::wire::Topology, ringraft_gateway::Failure> = <ringraft_gateway::Operator>::topology(any::<&ringraft_gateway::Operator>()).await; };
    async { let _: std::result::Result<std::string::String, ringraft_gateway::Failure> = <ringraft_gateway::Operator>::status(any::<&ringraft_gateway::Operator>(), any::<&str>()).await; };
    async { let _: ringraft_gateway::AdminAnswer = <ringraft_gateway::Operator>::ask_node(any::<&ringraft_gateway::Operator>(), any::<u64>(), any::<u32>(), any::<&ringraft_net::wire::AdminRequest>()).await; };
    async { let _: ringraft_gateway::AdminAnswer = <ringraft_gateway::Operator>::ask_leader(any::<&ringraft_gateway::Operator>(), any::<u32>(), any::<&ringraft_net::wire::AdminRequest>(), any::<std::time::Duration>()).await; };
    || { let _: &ringraft_net::client_library::tokio::Client = <ringraft_gateway::Operator>::client(any::<&ringraft_gateway::Operator>()); };
}

fn ringraft_gateway_12() {
    if let ringraft_gateway::ReplicaChange { group: it, .. } = any::<&ringraft_gateway::ReplicaChange>() { let _: *const u32 = it; }
    if let ringraft_gateway::ReplicaChange { term: it, .. } = any::<&ringraft_gateway::ReplicaChange>() { let _: *const u64 = it; }
    if let ringraft_gateway::ReplicaChange { role: it, .. } = any::<&ringraft_gateway::ReplicaChange>() { let _: *const &str = it; }
    if let ringraft_gateway::ReplicaChange { role_before: it, .. } = any::<&ringraft_gateway::ReplicaChange>() { let _: *const &str = it; }
    if let ringraft_gateway::ReplicaChange { leader: it, .. } = any::<&ringraft_gateway::ReplicaChange>() { let _: *const u64 = it; }
    if let ringraft_gateway::ReplicaChange { since: it, .. } = any::<&ringraft_gateway::ReplicaChange>() { let _: *const std::time::SystemTime = it; }
    if let ringraft_gateway::ReplicaChange { at: it, .. } = any::<&ringraft_gateway::ReplicaChange>() { let _: *const std::time::SystemTime = it; }
}

fn ringraft_gateway_13() {
    if let ringraft_gateway::ReplicaView { group: it, .. } = any::<&ringraft_gateway::ReplicaView>() { let _: *const u32 = it; }
    if let ringraft_gateway::ReplicaView { role: it, .. } = any::<&ringraft_gateway::ReplicaView>() { let _: *const std::string::String = it; }
    if let ringraft_gateway::ReplicaView { term: it, .. } = any::<&ringraft_gateway::ReplicaView>() { let _: *const u64 = it; }
    if let ringraft_gateway::ReplicaView { leader: it, .. } = any::<&ringraft_gateway::ReplicaView>() { let _: *const std::option::Option<u64> = it; }
    if let ringraft_gateway::ReplicaView { leader_since_us: it, .. } = any::<&ringraft_gateway::ReplicaView>() { let _: *const std::option::Option<u64> = it; }
    if let ringraft_gateway::ReplicaView { serving: it, .. } = any::<&ringraft_gateway::ReplicaView>() { let _: *const bool = it; }
    if let ringraft_gateway::ReplicaView { commit_index: it, .. } = any::<&ringraft_gateway::ReplicaView>() { let _: *const u64 = it; }
    if let ringraft_gateway::ReplicaView { last_applied: it, .. } = any::<&ringraft_gateway::ReplicaView>() { let _: *const u64 = it; }
    if let ringraft_gateway::ReplicaView { last_index: it, .. } = any::<&ringraft_gateway::ReplicaView>() { let _: *const u64 = it; }
    if let ringraft_gateway::ReplicaView { keys: it, .. } = any::<&ringraft_gateway::ReplicaView>() { let _: *const u64 = it; }
    if let ringraft_gateway::ReplicaView { voters: it, .. } = any::<&ringraft_gateway::ReplicaView>() { let _: *const std::vec::Vec<u64> = it; }
    if let ringraft_gateway::ReplicaView { learners: it, .. } = any::<&ringraft_gateway::ReplicaView>() { let _: *const std::vec::Vec<u64> = it; }
    if let ringraft_gateway::ReplicaView { snapshot_index: it, .. } = any::<&ringraft_gateway::ReplicaView>() { let _: *const u64 = it; }
    if let ringraft_gateway::ReplicaView { followers: it, .. } = any::<&ringraft_gateway::ReplicaView>() { let _: *const std::vec::Vec<ringraft_gateway::FollowerView> = it; }
}

fn ringraft_gateway_14() {
    || { let _: ringraft_gateway::Addresses = <ringraft_gateway::Running>::addresses(any::<&ringraft_gateway::Running>()); };
    || { let _: () = <ringraft_gateway::Running>::stop(any::<ringraft_gateway::Running>()); };
}

fn ringraft_gateway_15() {
    if let ringraft_gateway::Settings { node: it, .. } = any::<&ringraft_gateway::Settings>() { let _: *const u64 = it; }
    if let ringraft_gateway::Settings { endpoints: it, .. } = any::<&ringraft_gateway::Settings>() { let _: *const std::vec::Vec<std::net::SocketAddr> = it; }
    if let ringraft_gateway::Settings { cluster: it, .. } = any::<&ringraft_gateway::Settings>() { let _: *const std::option::Option<[u8; 16]> = it; }
    if let ringraft_gateway::Settings { http_address: it, .. } = any::<&ringraft_gateway::Settings>() { let _: *const std::string::String = it; }
    if let ringraft_gateway::Settings { grpc_address: it, .. } = any::<&ringraft_gateway::Settings>() { let _: *const std::string::String = it; }
    if let ringraft_gateway::Settings { metrics_address: it, .. } = any::<&ringraft_gateway::Settings>() { let _: *const std::string::String = it; }
    if let ringraft_gateway::Settings { pprof_address: it, .. } = any::<&ringraft_gateway::Settings>() { let _: *const std::string::String = it; }
    if let ringraft_gateway::Settings { proxy: it, .. } = any::<&ringraft_gateway::Settings>() { let _: *const bool = it; }
    if let ringraft_gateway::Settings { connections_max: it, .. } = any::<&ringraft_gateway::Settings>() { let _: *const usize = it; }
    if let ringraft_gateway::Settings { requests_max: it, .. } = any::<&ringraft_gateway::Settings>() { let _: *const usize = it; }
    if let ringraft_gateway::Settings { answers_bytes_max: it, .. } = any::<&ringraft_gateway::Settings>() { let _: *const usize = it; }
    if let ringraft_gateway::Settings { write_timeout: it, .. } = any::<&ringraft_gateway::Settings>() { let _: *const std::time::Duration = it; }
    if let ringraft_gateway::Settings { body_bytes_max: it, .. } = any::<&ringraft_gateway::Settings>() { let _: *const usize = it; }
    if let ringraft_gateway::Settings { bodies_bytes_max: it, .. } = any::<&ringraft_gateway::Settings>() { let _: *const usize = it; }
    if let ringraft_gateway::Settings { request_bytes_max: it, .. } = any::<&ringraft_gateway::Settings>() { let _: *const usize = it; }
    if let ringraft_gateway::Settings { head_timeout: it, .. } = any::<&ringraft_gateway::Settings>() { let _: *const std::time::Duration = it; }
    if let ringraft_gateway::Settings { body_timeout: it, .. } = any::<&ringraft_gateway::Settings>() { let _: *const std::time::Duration = it; }
    if let ringraft_gateway::Settings { request_timeout: it, .. } = any::<&ringraft_gateway::Settings>() { let _: *const std::time::Duration = it; }
    if let ringraft_gateway::Settings { telemetry: it, .. } = any::<&ringraft_gateway::Settings>() { let _: *const std::option::Option<ringraft_gateway::Telemetry> = it; }
    if let ringraft_gateway::Settings { tls: it, .. } = any::<&ringraft_gateway::Settings>() { let _: *const ringraft_net::tls::Tls = it; }
    || { let _: bool = <ringraft_gateway::Settings>::is_on(any::<&ringraft_gateway::Settings>()); };
}

fn ringraft_gateway_16() {
    if let ringraft_gateway::Sources { metrics: it, .. } = any::<&ringraft_gateway::Sources>() { let _: *const std::sync::Arc<(dyn std::ops::Fn() -> std::string::String + std::marker::Send + std::marker::Sync)> = it; }
    if let ringraft_gateway::Sources { changes: it, .. } = any::<&ringraft_gateway::Sources>() { let _: *const std::sync::Arc<(dyn std::ops::Fn() -> std::vec::Vec<ringraft_gateway::ReplicaChange> + std::marker::Send + std::marker::Sync)> = it; }
    if let ringraft_gateway::Sources { profile: it, .. } = any::<&ringraft_gateway::Sources>() { let _: *const ringraft_gateway::Profiler = it; }
    if let ringraft_gateway::Sources { access: it, .. } = any::<&ringraft_gateway::Sources>() { let _: *const std::sync::Arc<(dyn std::ops::Fn() -> std::sync::Arc<ringraft_access::Access> + std::marker::Send + std::marker::Sync)> = it; }
    if let ringraft_gateway::Sources { audit: it, .. } = any::<&ringraft_gateway::Sources>() { let _: *const std::sync::Arc<(dyn std::ops::Fn(ringraft_access::AuditEvent) + std::marker::Send + std::marker::Sync)> = it; }
}

fn ringraft_gateway_17() {
    if let ringraft_gateway::StartError::Listen { setting: it, .. } = any::<&ringraft_gateway::StartError>() { let _: *const &str = it; }
    if let ringraft_gateway::StartError::Listen { address: it, .. } = any::<&ringraft_gateway::StartError>() { let _: *const std::string::String = it; }
    if let ringraft_gateway::StartError::Listen { error: it, .. } = any::<&ringraft_gateway::StartError>() { let _: *const std::io::Error = it; }
    if let ringraft_gateway::StartError::Thread { 0: it, .. } = any::<&ringraft_gateway::StartError>() { let _: *const std::io::Error = it; }
    if let ringraft_gateway::StartError::Client { 0: it, .. } = any::<&ringraft_gateway::StartError>() { let _: *const ringraft_net::client::OptionsError = it; }
    if let ringraft_gateway::StartError::Telemetry { endpoint: it, .. } = any::<&ringraft_gateway::StartError>() { let _: *const std::string::String = it; }
    if let ringraft_gateway::StartError::Telemetry { problem: it, .. } = any::<&ringraft_gateway::StartError>() { let _: *const std::string::String = it; }
    if let ringraft_gateway::StartError::Bound { 0: it, .. } = any::<&ringraft_gateway::StartError>() { let _: *const &str = it; }
}

fn ringraft_gateway_18() {
    if let ringraft_gateway::Telemetry { endpoint: it, .. } = any::<&ringraft_gateway::Telemetry>() { let _: *const std::string::String = it; }
    if let ringraft_gateway::Telemetry { service_name: it, .. } = any::<&ringraft_gateway::Telemetry>() { let _: *const std::string::String = it; }
    if let ringraft_gateway::Telemetry { sample_ratio: it, .. } = any::<&ringraft_gateway::Telemetry>() { let _: *const f64 = it; }
}

fn ringraft_gateway_19() {
    if let ringraft_gateway::WriteRoute::Elsewhere { group: it, .. } = any::<&ringraft_gateway::WriteRoute>() { let _: *const u32 = it; }
    if let ringraft_gateway::WriteRoute::Elsewhere { leader: it, .. } = any::<&ringraft_gateway::WriteRoute>() { let _: *const u64 = it; }
    if let ringraft_gateway::WriteRoute::Elsewhere { http: it, .. } = any::<&ringraft_gateway::WriteRoute>() { let _: *const std::option::Option<std::string::String> = it; }
    if let ringraft_gateway::WriteRoute::Elsewhere { grpc: it, .. } = any::<&ringraft_gateway::WriteRoute>() { let _: *const std::option::Option<std::string::String> = it; }
}

fn ringraft_gateway_23() {
    if let ringraft_gateway::grpc::proto::admin::AddNodeRequest { id: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::AddNodeRequest>() { let _: *const u64 = it; }
    if let ringraft_gateway::grpc::proto::admin::AddNodeRequest { addresses: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::AddNodeRequest>() { let _: *const std::vec::Vec<std::string::String> = it; }
    if let ringraft_gateway::grpc::proto::admin::AddNodeRequest { instance: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::AddNodeRequest>() { let _: *const u64 = it; }
}

fn ringraft_gateway_24() {
    if let ringraft_gateway::grpc::proto::admin::ChangeResponse { epoch: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::ChangeResponse>() { let _: *const u64 = it; }
    if let ringraft_gateway::grpc::proto::admin::ChangeResponse { nodes: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::ChangeResponse>() { let _: *const std::vec::Vec<ringraft_gateway::grpc::proto::admin::NodeStatus> = it; }
}

fn ringraft_gateway_26() {
    if let ringraft_gateway::grpc::proto::admin::GetClusterStatusResponse { cluster_id: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::GetClusterStatusResponse>() { let _: *const std::string::String = it; }
    if let ringraft_gateway::grpc::proto::admin::GetClusterStatusResponse { epoch: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::GetClusterStatusResponse>() { let _: *const u64 = it; }
    if let ringraft_gateway::grpc::proto::admin::GetClusterStatusResponse { live_nodes: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::GetClusterStatusResponse>() { let _: *const u32 = it; }
    if let ringraft_gateway::grpc::proto::admin::GetClusterStatusResponse { total_nodes: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::GetClusterStatusResponse>() { let _: *const u32 = it; }
    if let ringraft_gateway::grpc::proto::admin::GetClusterStatusResponse { nodes: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::GetClusterStatusResponse>() { let _: *const std::vec::Vec<ringraft_gateway::grpc::proto::admin::NodeStatus> = it; }
    if let ringraft_gateway::grpc::proto::admin::GetClusterStatusResponse { groups: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::GetClusterStatusResponse>() { let _: *const std::vec::Vec<ringraft_gateway::grpc::proto::admin::GroupStatus> = it; }
}

fn ringraft_gateway_28() {
    if let ringraft_gateway::grpc::proto::admin::GetNodeInfoResponse { id: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::GetNodeInfoResponse>() { let _: *const u64 = it; }
    if let ringraft_gateway::grpc::proto::admin::GetNodeInfoResponse { version: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::GetNodeInfoResponse>() { let _: *const std::string::String = it; }
    if let ringraft_gateway::grpc::proto::admin::GetNodeInfoResponse { cluster_id: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::GetNodeInfoResponse>() { let _: *const std::string::String = it; }
    if let ringraft_gateway::grpc::proto::admin::GetNodeInfoResponse { role: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::GetNodeInfoResponse>() { let _: *const i32 = it; }
    if let ringraft_gateway::grpc::proto::admin::GetNodeInfoResponse { current_term: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::GetNodeInfoResponse>() { let _: *const u64 = it; }
    if let ringraft_gateway::grpc::proto::admin::GetNodeInfoResponse { leader_id: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::GetNodeInfoResponse>() { let _: *const u64 = it; }
    if let ringraft_gateway::grpc::proto::admin::GetNodeInfoResponse { commit_index: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::GetNodeInfoResponse>() { let _: *const u64 = it; }
    if let ringraft_gateway::grpc::proto::admin::GetNodeInfoResponse { last_applied: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::GetNodeInfoResponse>() { let _: *const u64 = it; }
    if let ringraft_gateway::grpc::proto::admin::GetNodeInfoResponse { groups_total: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::GetNodeInfoResponse>() { let _: *const u32 = it; }
    if let ringraft_gateway::grpc::proto::admin::GetNodeInfoResponse { shards: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::GetNodeInfoResponse>() { let _: *const u32 = it; }
    if let ringraft_gateway::grpc::proto::admin::GetNodeInfoResponse { replicas: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::GetNodeInfoResponse>() { let _: *const std::vec::Vec<ringraft_gateway::grpc::proto::admin::ReplicaStatus> = it; }
    || { let _: ringraft_gateway::grpc::proto::admin::Role = <ringraft_gateway::grpc::proto::admin::GetNodeInfoResponse>::role(any::<&ringraft_gateway::grpc::proto::admin::GetNodeInfoResponse>()); };
    || { let _: () = <ringraft_gateway::grpc::proto::admin::GetNodeInfoResponse>::set_role(any::<&mut ringraft_gateway::grpc::proto::admin::GetNodeInfoResponse>(), any::<ringraft_gateway::grpc::proto::admin::Role>()); };
}

fn ringraft_gateway_29() {
    if let ringraft_gateway::grpc::proto::admin::GroupStatus { group: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::GroupStatus>() { let _: *const u32 = it; }
    if let ringraft_gateway::grpc::proto::admin::GroupStatus { leader_id: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::GroupStatus>() { let _: *const u64 = it; }
    if let ringraft_gateway::grpc::proto::admin::GroupStatus { current_term: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::GroupStatus>() { let _: *const u64 = it; }
    if let ringraft_gateway::grpc::proto::admin::GroupStatus { commit_index: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::GroupStatus>() { let _: *const u64 = it; }
    if let ringraft_gateway::grpc::proto::admin::GroupStatus { replicas: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::GroupStatus>() { let _: *const std::vec::Vec<ringraft_gateway::grpc::proto::admin::ReplicaStatus> = it; }
}

fn ringraft_gateway_30() {
    if let ringraft_gateway::grpc::proto::admin::JoinRequest { node_id: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::JoinRequest>() { let _: *const std::string::String = it; }
    if let ringraft_gateway::grpc::proto::admin::JoinRequest { address: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::JoinRequest>() { let _: *const std::string::String = it; }
    if let ringraft_gateway::grpc::proto::admin::JoinRequest { instance: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::JoinRequest>() { let _: *const u64 = it; }
}

fn ringraft_gateway_31() {
    if let ringraft_gateway::grpc::proto::admin::JoinResponse { id: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::JoinResponse>() { let _: *const u64 = it; }
    if let ringraft_gateway::grpc::proto::admin::JoinResponse { cluster_id: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::JoinResponse>() { let _: *const std::string::String = it; }
    if let ringraft_gateway::grpc::proto::admin::JoinResponse { epoch: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::JoinResponse>() { let _: *const u64 = it; }
    if let ringraft_gateway::grpc::proto::admin::JoinResponse { shared_settings: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::JoinResponse>() { let _: *const std::collections::HashMap<std::string::String, std::string::String> = it; }
    if let ringraft_gateway::grpc::proto::admin::JoinResponse { nodes: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::JoinResponse>() { let _: *const std::vec::Vec<ringraft_gateway::grpc::proto::admin::NodeStatus> = it; }
}

fn ringraft_gateway_32() {
    if let ringraft_gateway::grpc::proto::admin::NodeStatus { id: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::NodeStatus>() { let _: *const u64 = it; }
    if let ringraft_gateway::grpc::proto::admin::NodeStatus { state: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::NodeStatus>() { let _: *const std::string::String = it; }
    if let ringraft_gateway::grpc::proto::admin::NodeStatus { addresses: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::NodeStatus>() { let _: *const std::vec::Vec<std::string::String> = it; }
    if let ringraft_gateway::grpc::proto::admin::NodeStatus { live: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::NodeStatus>() { let _: *const bool = it; }
    if let ringraft_gateway::grpc::proto::admin::NodeStatus { http_address: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::NodeStatus>() { let _: *const std::string::String = it; }
    if let ringraft_gateway::grpc::proto::admin::NodeStatus { grpc_address: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::NodeStatus>() { let _: *const std::string::String = it; }
}

fn ringraft_gateway_33() {
    if let ringraft_gateway::grpc::proto::admin::RemoveNodeRequest { id: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::RemoveNodeRequest>() { let _: *const u64 = it; }
}

fn ringraft_gateway_34() {
    if let ringraft_gateway::grpc::proto::admin::ReplaceNodeRequest { old_id: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::ReplaceNodeRequest>() { let _: *const u64 = it; }
    if let ringraft_gateway::grpc::proto::admin::ReplaceNodeRequest { id: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::ReplaceNodeRequest>() { let _: *const u64 = it; }
    if let ringraft_gateway::grpc::proto::admin::ReplaceNodeRequest { addresses: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::ReplaceNodeRequest>() { let _: *const std::vec::Vec<std::string::String> = it; }
    if let ringraft_gateway::grpc::proto::admin::ReplaceNodeRequest { instance: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::ReplaceNodeRequest>() { let _: *const u64 = it; }
}

fn ringraft_gateway_35() {
    if let ringraft_gateway::grpc::proto::admin::ReplicaStatus { group: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::ReplicaStatus>() { let _: *const u32 = it; }
    if let ringraft_gateway::grpc::proto::admin::ReplicaStatus { node: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::ReplicaStatus>() { let _: *const u64 = it; }
    if let ringraft_gateway::grpc::proto::admin::ReplicaStatus { role: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::ReplicaStatus>() { let _: *const i32 = it; }
    if let ringraft_gateway::grpc::proto::admin::ReplicaStatus { current_term: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::ReplicaStatus>() { let _: *const u64 = it; }
    if let ringraft_gateway::grpc::proto::admin::ReplicaStatus { leader_id: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::ReplicaStatus>() { let _: *const u64 = it; }
    if let ringraft_gateway::grpc::proto::admin::ReplicaStatus { commit_index: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::ReplicaStatus>() { let _: *const u64 = it; }
    if let ringraft_gateway::grpc::proto::admin::ReplicaStatus { last_applied: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::ReplicaStatus>() { let _: *const u64 = it; }
    if let ringraft_gateway::grpc::proto::admin::ReplicaStatus { last_index: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::ReplicaStatus>() { let _: *const u64 = it; }
    if let ringraft_gateway::grpc::proto::admin::ReplicaStatus { snapshot_index: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::ReplicaStatus>() { let _: *const u64 = it; }
    if let ringraft_gateway::grpc::proto::admin::ReplicaStatus { keys: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::ReplicaStatus>() { let _: *const u64 = it; }
    if let ringraft_gateway::grpc::proto::admin::ReplicaStatus { replication_progress: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::ReplicaStatus>() { let _: *const std::vec::Vec<ringraft_gateway::grpc::proto::admin::ReplicationProgress> = it; }
    || { let _: ringraft_gateway::grpc::proto::admin::Role = <ringraft_gateway::grpc::proto::admin::ReplicaStatus>::role(any::<&ringraft_gateway::grpc::proto::admin::ReplicaStatus>()); };
    || { let _: () = <ringraft_gateway::grpc::proto::admin::ReplicaStatus>::set_role(any::<&mut ringraft_gateway::grpc::proto::admin::ReplicaStatus>(), any::<ringraft_gateway::grpc::proto::admin::Role>()); };
}

fn ringraft_gateway_36() {
    if let ringraft_gateway::grpc::proto::admin::ReplicationProgress { node: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::ReplicationProgress>() { let _: *const u64 = it; }
    if let ringraft_gateway::grpc::proto::admin::ReplicationProgress { match_index: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::ReplicationProgress>() { let _: *const u64 = it; }
    if let ringraft_gateway::grpc::proto::admin::ReplicationProgress { next_index: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::ReplicationProgress>() { let _: *const u64 = it; }
}

fn ringraft_gateway_37() {
    || { let _: bool = <ringraft_gateway::grpc::proto::admin::Role>::is_valid(any::<i32>()); };
    || { let _: std::option::Option<ringraft_gateway::grpc::proto::admin::Role> = <ringraft_gateway::grpc::proto::admin::Role>::from_i32(any::<i32>()); };
    || { let _: &str = <ringraft_gateway::grpc::proto::admin::Role>::as_str_name(any::<&ringraft_gateway::grpc::proto::admin::Role>()); };
    || { let _: std::option::Option<ringraft_gateway::grpc::proto::admin::Role> = <ringraft_gateway::grpc::proto::admin::Role>::from_str_name(any::<&str>()); };
}

fn ringraft_gateway_38() {
    if let ringraft_gateway::grpc::proto::admin::TakeSnapshotRequest { group: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::TakeSnapshotRequest>() { let _: *const u32 = it; }
    if let ringraft_gateway::grpc::proto::admin::TakeSnapshotRequest { node: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::TakeSnapshotRequest>() { let _: *const u64 = it; }
}

fn ringraft_gateway_39() {
    if let ringraft_gateway::grpc::proto::admin::TakeSnapshotResponse { group: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::TakeSnapshotResponse>() { let _: *const u32 = it; }
    if let ringraft_gateway::grpc::proto::admin::TakeSnapshotResponse { index: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::TakeSnapshotResponse>() { let _: *const u64 = it; }
}

fn ringraft_gateway_40() {
    if let ringraft_gateway::grpc::proto::admin::TransferLeadershipRequest { group: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::TransferLeadershipRequest>() { let _: *const u32 = it; }
    if let ringraft_gateway::grpc::proto::admin::TransferLeadershipRequest { to: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::TransferLeadershipRequest>() { let _: *const u64 = it; }
}

fn ringraft_gateway_41() {
    if let ringraft_gateway::grpc::proto::admin::TransferLeadershipResponse { group: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::TransferLeadershipResponse>() { let _: *const u32 = it; }
    if let ringraft_gateway::grpc::proto::admin::TransferLeadershipResponse { leader_id: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::TransferLeadershipResponse>() { let _: *const u64 = it; }
    if let ringraft_gateway::grpc::proto::admin::TransferLeadershipResponse { term: it, .. } = any::<&ringraft_gateway::grpc::proto::admin::TransferLeadershipResponse>() { let _: *const u64 = it; }
}

fn ringraft_gateway_46() {
    || { let _: ringraft_gateway::grpc::proto::admin::admin_service_server::AdminServiceServer<()> = <ringraft_gateway::grpc::proto::admin::admin_service_server::AdminServiceServer<()>>::new(any::<()>()); };
    || { let _: ringraft_gateway::grpc::proto::admin::admin_service_server::AdminServiceServer<()> = <ringraft_gateway::grpc::proto::admin::admin_service_server::AdminServiceServer<()>>::from_arc(any::<std::sync::Arc<()>>()); };
    || { let _: ringraft_gateway::grpc::proto::admin::admin_service_server::AdminServiceServer<()> = <ringraft_gateway::grpc::proto::admin::admin_service_server::AdminServiceServer<()>>::accept_compressed(any::<ringraft_gateway::grpc::proto::admin::admin_service_server::AdminServiceServer<()>>(), any::<_>()); };
    || { let _: ringraft_gateway::grpc::proto::admin::admin_service_server::AdminServiceServer<()> = <ringraft_gateway::grpc::proto::admin::admin_service_server::AdminServiceServer<()>>::send_compressed(any::<ringraft_gateway::grpc::proto::admin::admin_service_server::AdminServiceServer<()>>(), any::<_>()); };
    || { let _: ringraft_gateway::grpc::proto::admin::admin_service_server::AdminServiceServer<()> = <ringraft_gateway::grpc::proto::admin::admin_service_server::AdminServiceServer<()>>::max_decoding_message_size(any::<ringraft_gateway::grpc::proto::admin::admin_service_server::AdminServiceServer<()>>(), any::<usize>()); };
    || { let _: ringraft_gateway::grpc::proto::admin::admin_service_server::AdminServiceServer<()> = <ringraft_gateway::grpc::proto::admin::admin_service_server::AdminServiceServer<()>>::max_encoding_message_size(any::<ringraft_gateway::grpc::proto::admin::admin_service_server::AdminServiceServer<()>>(), any::<usize>()); };
}

fn ringraft_gateway_47() {
    let _: &&str = &ringraft_gateway::grpc::proto::admin::admin_service_server::SERVICE_NAME;
}

fn ringraft_gateway_49() {
    if let ringraft_gateway::grpc::proto::kv::Check { key: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::Check>() { let _: *const std::vec::Vec<u8> = it; }
    if let ringraft_gateway::grpc::proto::kv::Check { version: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::Check>() { let _: *const u64 = it; }
}

fn ringraft_gateway_50() {
    if let ringraft_gateway::grpc::proto::kv::Command { words: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::Command>() { let _: *const std::vec::Vec<std::vec::Vec<u8>> = it; }
}

fn ringraft_gateway_51() {
    if let ringraft_gateway::grpc::proto::kv::CompareAndSetRequest { key: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::CompareAndSetRequest>() { let _: *const std::vec::Vec<u8> = it; }
    if let ringraft_gateway::grpc::proto::kv::CompareAndSetRequest { value: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::CompareAndSetRequest>() { let _: *const std::vec::Vec<u8> = it; }
    if let ringraft_gateway::grpc::proto::kv::CompareAndSetRequest { expected: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::CompareAndSetRequest>() { let _: *const std::option::Option<ringraft_gateway::grpc::proto::kv::compare_and_set_request::Expected> = it; }
}

fn ringraft_gateway_52() {
    if let ringraft_gateway::grpc::proto::kv::CompareAndSetResponse { position: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::CompareAndSetResponse>() { let _: *const std::option::Option<ringraft_gateway::grpc::proto::kv::Position> = it; }
    if let ringraft_gateway::grpc::proto::kv::CompareAndSetResponse { swapped: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::CompareAndSetResponse>() { let _: *const bool = it; }
    if let ringraft_gateway::grpc::proto::kv::CompareAndSetResponse { current: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::CompareAndSetResponse>() { let _: *const std::option::Option<std::vec::Vec<u8>> = it; }
    if let ringraft_gateway::grpc::proto::kv::CompareAndSetResponse { version: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::CompareAndSetResponse>() { let _: *const u64 = it; }
    || { let _: &[u8] = <ringraft_gateway::grpc::proto::kv::CompareAndSetResponse>::current(any::<&ringraft_gateway::grpc::proto::kv::CompareAndSetResponse>()); };
}

fn ringraft_gateway_53() {
    || { let _: bool = <ringraft_gateway::grpc::proto::kv::Consistency>::is_valid(any::<i32>()); };
    || { let _: std::option::Option<ringraft_gateway::grpc::proto::kv::Consistency> = <ringraft_gateway::grpc::proto::kv::Consistency>::from_i32(any::<i32>()); };
    || { let _: &str = <ringraft_gateway::grpc::proto::kv::Consistency>::as_str_name(any::<&ringraft_gateway::grpc::proto::kv::Consistency>()); };
    || { let _: std::option::Option<ringraft_gateway::grpc::proto::kv::Consistency> = <ringraft_gateway::grpc::proto::kv::Consistency>::from_str_name(any::<&str>()); };
}

fn ringraft_gateway_54() {
    if let ringraft_gateway::grpc::proto::kv::DeleteBatchRequest { keys: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::DeleteBatchRequest>() { let _: *const std::vec::Vec<std::vec::Vec<u8>> = it; }
}

fn ringraft_gateway_55() {
    if let ringraft_gateway::grpc::proto::kv::DeleteBatchResponse { items: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::DeleteBatchResponse>() { let _: *const std::vec::Vec<ringraft_gateway::grpc::proto::kv::delete_batch_response::Item> = it; }
}

fn ringraft_gateway_56() {
    if let ringraft_gateway::grpc::proto::kv::DeleteRequest { key: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::DeleteRequest>() { let _: *const std::vec::Vec<u8> = it; }
    if let ringraft_gateway::grpc::proto::kv::DeleteRequest { expected_version: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::DeleteRequest>() { let _: *const std::option::Option<u64> = it; }
    || { let _: u64 = <ringraft_gateway::grpc::proto::kv::DeleteRequest>::expected_version(any::<&ringraft_gateway::grpc::proto::kv::DeleteRequest>()); };
}

fn ringraft_gateway_57() {
    if let ringraft_gateway::grpc::proto::kv::DeleteResponse { position: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::DeleteResponse>() { let _: *const std::option::Option<ringraft_gateway::grpc::proto::kv::Position> = it; }
    if let ringraft_gateway::grpc::proto::kv::DeleteResponse { existed: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::DeleteResponse>() { let _: *const bool = it; }
    if let ringraft_gateway::grpc::proto::kv::DeleteResponse { current_version: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::DeleteResponse>() { let _: *const u64 = it; }
}

fn ringraft_gateway_58() {
    if let ringraft_gateway::grpc::proto::kv::Event { key: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::Event>() { let _: *const std::vec::Vec<u8> = it; }
    if let ringraft_gateway::grpc::proto::kv::Event { value: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::Event>() { let _: *const std::option::Option<std::vec::Vec<u8>> = it; }
    if let ringraft_gateway::grpc::proto::kv::Event { version: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::Event>() { let _: *const u64 = it; }
    if let ringraft_gateway::grpc::proto::kv::Event { group: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::Event>() { let _: *const u32 = it; }
    if let ringraft_gateway::grpc::proto::kv::Event { index: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::Event>() { let _: *const u64 = it; }
    || { let _: &[u8] = <ringraft_gateway::grpc::proto::kv::Event>::value(any::<&ringraft_gateway::grpc::proto::kv::Event>()); };
}

fn ringraft_gateway_59() {
    if let ringraft_gateway::grpc::proto::kv::ExecuteRequest { checks: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::ExecuteRequest>() { let _: *const std::vec::Vec<ringraft_gateway::grpc::proto::kv::Check> = it; }
    if let ringraft_gateway::grpc::proto::kv::ExecuteRequest { commands: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::ExecuteRequest>() { let _: *const std::vec::Vec<ringraft_gateway::grpc::proto::kv::Command> = it; }
}

fn ringraft_gateway_60() {
    if let ringraft_gateway::grpc::proto::kv::ExecuteResponse { position: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::ExecuteResponse>() { let _: *const std::option::Option<ringraft_gateway::grpc::proto::kv::Position> = it; }
    if let ringraft_gateway::grpc::proto::kv::ExecuteResponse { applied: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::ExecuteResponse>() { let _: *const bool = it; }
    if let ringraft_gateway::grpc::proto::kv::ExecuteResponse { replies: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::ExecuteResponse>() { let _: *const std::vec::Vec<ringraft_gateway::grpc::proto::kv::Reply> = it; }
    if let ringraft_gateway::grpc::proto::kv::ExecuteResponse { version: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::ExecuteResponse>() { let _: *const u64 = it; }
}

fn ringraft_gateway_61() {
    if let ringraft_gateway::grpc::proto::kv::GetBatchRequest { keys: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::GetBatchRequest>() { let _: *const std::vec::Vec<std::vec::Vec<u8>> = it; }
    if let ringraft_gateway::grpc::proto::kv::GetBatchRequest { consistency: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::GetBatchRequest>() { let _: *const i32 = it; }
    if let ringraft_gateway::grpc::proto::kv::GetBatchRequest { max_staleness_ms: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::GetBatchRequest>() { let _: *const u32 = it; }
    || { let _: ringraft_gateway::grpc::proto::kv::Consistency = <ringraft_gateway::grpc::proto::kv::GetBatchRequest>::consistency(any::<&ringraft_gateway::grpc::proto::kv::GetBatchRequest>()); };
    || { let _: () = <ringraft_gateway::grpc::proto::kv::GetBatchRequest>::set_consistency(any::<&mut ringraft_gateway::grpc::proto::kv::GetBatchRequest>(), any::<ringraft_gateway::grpc::proto::kv::Consistency>()); };
}

fn ringraft_gateway_62() {
    if let ringraft_gateway::grpc::proto::kv::GetBatchResponse { items: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::GetBatchResponse>() { let _: *const std::vec::Vec<ringraft_gateway::grpc::proto::kv::get_batch_response::Item> = it; }
}

fn ringraft_gateway_63() {
    if let ringraft_gateway::grpc::proto::kv::GetRequest { key: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::GetRequest>() { let _: *const std::vec::Vec<u8> = it; }
    if let ringraft_gateway::grpc::proto::kv::GetRequest { consistency: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::GetRequest>() { let _: *const i32 = it; }
    if let ringraft_gateway::grpc::proto::kv::GetRequest { max_staleness_ms: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::GetRequest>() { let _: *const u32 = it; }
    if let ringraft_gateway::grpc::proto::kv::GetRequest { with_version: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::GetRequest>() { let _: *const bool = it; }
    || { let _: ringraft_gateway::grpc::proto::kv::Consistency = <ringraft_gateway::grpc::proto::kv::GetRequest>::consistency(any::<&ringraft_gateway::grpc::proto::kv::GetRequest>()); };
    || { let _: () = <ringraft_gateway::grpc::proto::kv::GetRequest>::set_consistency(any::<&mut ringraft_gateway::grpc::proto::kv::GetRequest>(), any::<ringraft_gateway::grpc::proto::kv::Consistency>()); };
}

fn ringraft_gateway_64() {
    if let ringraft_gateway::grpc::proto::kv::GetResponse { position: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::GetResponse>() { let _: *const std::option::Option<ringraft_gateway::grpc::proto::kv::Position> = it; }
    if let ringraft_gateway::grpc::proto::kv::GetResponse { found: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::GetResponse>() { let _: *const bool = it; }
    if let ringraft_gateway::grpc::proto::kv::GetResponse { value: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::GetResponse>() { let _: *const std::vec::Vec<u8> = it; }
    if let ringraft_gateway::grpc::proto::kv::GetResponse { version: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::GetResponse>() { let _: *const u64 = it; }
}

fn ringraft_gateway_65() {
    if let ringraft_gateway::grpc::proto::kv::GroupIndex { group: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::GroupIndex>() { let _: *const u32 = it; }
    if let ringraft_gateway::grpc::proto::kv::GroupIndex { index: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::GroupIndex>() { let _: *const u64 = it; }
}

fn ringraft_gateway_66() {
    if let ringraft_gateway::grpc::proto::kv::Item { key: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::Item>() { let _: *const std::vec::Vec<u8> = it; }
    if let ringraft_gateway::grpc::proto::kv::Item { value: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::Item>() { let _: *const std::vec::Vec<u8> = it; }
    if let ringraft_gateway::grpc::proto::kv::Item { version: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::Item>() { let _: *const u64 = it; }
}

fn ringraft_gateway_67() {
    if let ringraft_gateway::grpc::proto::kv::ItemError { reason: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::ItemError>() { let _: *const std::string::String = it; }
    if let ringraft_gateway::grpc::proto::kv::ItemError { message: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::ItemError>() { let _: *const std::string::String = it; }
    if let ringraft_gateway::grpc::proto::kv::ItemError { retryable: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::ItemError>() { let _: *const bool = it; }
    if let ringraft_gateway::grpc::proto::kv::ItemError { outcome_unknown: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::ItemError>() { let _: *const bool = it; }
}

fn ringraft_gateway_68() {
    if let ringraft_gateway::grpc::proto::kv::KeyValue { key: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::KeyValue>() { let _: *const std::vec::Vec<u8> = it; }
    if let ringraft_gateway::grpc::proto::kv::KeyValue { value: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::KeyValue>() { let _: *const std::vec::Vec<u8> = it; }
}

fn ringraft_gateway_69() {
    if let ringraft_gateway::grpc::proto::kv::Position { group: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::Position>() { let _: *const u32 = it; }
    if let ringraft_gateway::grpc::proto::kv::Position { index: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::Position>() { let _: *const u64 = it; }
    if let ringraft_gateway::grpc::proto::kv::Position { position: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::Position>() { let _: *const u32 = it; }
    if let ringraft_gateway::grpc::proto::kv::Position { term: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::Position>() { let _: *const u64 = it; }
}

fn ringraft_gateway_70() {
    if let ringraft_gateway::grpc::proto::kv::PutBatchRequest { items: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::PutBatchRequest>() { let _: *const std::vec::Vec<ringraft_gateway::grpc::proto::kv::KeyValue> = it; }
}

fn ringraft_gateway_71() {
    if let ringraft_gateway::grpc::proto::kv::PutBatchResponse { items: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::PutBatchResponse>() { let _: *const std::vec::Vec<ringraft_gateway::grpc::proto::kv::put_batch_response::Item> = it; }
}

fn ringraft_gateway_72() {
    if let ringraft_gateway::grpc::proto::kv::PutRequest { key: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::PutRequest>() { let _: *const std::vec::Vec<u8> = it; }
    if let ringraft_gateway::grpc::proto::kv::PutRequest { value: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::PutRequest>() { let _: *const std::vec::Vec<u8> = it; }
    if let ringraft_gateway::grpc::proto::kv::PutRequest { ttl_ms: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::PutRequest>() { let _: *const u64 = it; }
}

fn ringraft_gateway_73() {
    if let ringraft_gateway::grpc::proto::kv::PutResponse { position: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::PutResponse>() { let _: *const std::option::Option<ringraft_gateway::grpc::proto::kv::Position> = it; }
    if let ringraft_gateway::grpc::proto::kv::PutResponse { replaced: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::PutResponse>() { let _: *const bool = it; }
    if let ringraft_gateway::grpc::proto::kv::PutResponse { version: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::PutResponse>() { let _: *const u64 = it; }
}

fn ringraft_gateway_74() {
    if let ringraft_gateway::grpc::proto::kv::RangeRequest { start: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::RangeRequest>() { let _: *const std::vec::Vec<u8> = it; }
    if let ringraft_gateway::grpc::proto::kv::RangeRequest { end: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::RangeRequest>() { let _: *const std::vec::Vec<u8> = it; }
    if let ringraft_gateway::grpc::proto::kv::RangeRequest { prefix: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::RangeRequest>() { let _: *const std::vec::Vec<u8> = it; }
    if let ringraft_gateway::grpc::proto::kv::RangeRequest { limit: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::RangeRequest>() { let _: *const u32 = it; }
    if let ringraft_gateway::grpc::proto::kv::RangeRequest { keys_only: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::RangeRequest>() { let _: *const bool = it; }
    if let ringraft_gateway::grpc::proto::kv::RangeRequest { consistency: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::RangeRequest>() { let _: *const i32 = it; }
    if let ringraft_gateway::grpc::proto::kv::RangeRequest { max_staleness_ms: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::RangeRequest>() { let _: *const u32 = it; }
    || { let _: ringraft_gateway::grpc::proto::kv::Consistency = <ringraft_gateway::grpc::proto::kv::RangeRequest>::consistency(any::<&ringraft_gateway::grpc::proto::kv::RangeRequest>()); };
    || { let _: () = <ringraft_gateway::grpc::proto::kv::RangeRequest>::set_consistency(any::<&mut ringraft_gateway::grpc::proto::kv::RangeRequest>(), any::<ringraft_gateway::grpc::proto::kv::Consistency>()); };
}

fn ringraft_gateway_75() {
    if let ringraft_gateway::grpc::proto::kv::RangeResponse { items: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::RangeResponse>() { let _: *const std::vec::Vec<ringraft_gateway::grpc::proto::kv::Item> = it; }
    if let ringraft_gateway::grpc::proto::kv::RangeResponse { more: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::RangeResponse>() { let _: *const bool = it; }
    if let ringraft_gateway::grpc::proto::kv::RangeResponse { next_start: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::RangeResponse>() { let _: *const std::vec::Vec<u8> = it; }
}

fn ringraft_gateway_76() {
    if let ringraft_gateway::grpc::proto::kv::Replies { replies: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::Replies>() { let _: *const std::vec::Vec<ringraft_gateway::grpc::proto::kv::Reply> = it; }
}

fn ringraft_gateway_77() {
    if let ringraft_gateway::grpc::proto::kv::Reply { kind: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::Reply>() { let _: *const std::option::Option<ringraft_gateway::grpc::proto::kv::reply::Kind> = it; }
}

fn ringraft_gateway_78() {
    if let ringraft_gateway::grpc::proto::kv::WatchRequest { prefix: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::WatchRequest>() { let _: *const std::vec::Vec<u8> = it; }
    if let ringraft_gateway::grpc::proto::kv::WatchRequest { from_index: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::WatchRequest>() { let _: *const u64 = it; }
    if let ringraft_gateway::grpc::proto::kv::WatchRequest { from_indexes: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::WatchRequest>() { let _: *const std::vec::Vec<ringraft_gateway::grpc::proto::kv::GroupIndex> = it; }
}

fn ringraft_gateway_79() {
    if let ringraft_gateway::grpc::proto::kv::WatchResponse { told: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::WatchResponse>() { let _: *const std::option::Option<ringraft_gateway::grpc::proto::kv::watch_response::Told> = it; }
}

fn ringraft_gateway_81() {
    if let ringraft_gateway::grpc::proto::kv::compare_and_set_request::Expected::ExpectedValue { 0: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::compare_and_set_request::Expected>() { let _: *const std::vec::Vec<u8> = it; }
    if let ringraft_gateway::grpc::proto::kv::compare_and_set_request::Expected::ExpectedAbsent { 0: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::compare_and_set_request::Expected>() { let _: *const bool = it; }
    if let ringraft_gateway::grpc::proto::kv::compare_and_set_request::Expected::ExpectedVersion { 0: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::compare_and_set_request::Expected>() { let _: *const u64 = it; }
    || { let _: usize = <ringraft_gateway::grpc::proto::kv::compare_and_set_request::Expected>::encoded_len(any::<&ringraft_gateway::grpc::proto::kv::compare_and_set_request::Expected>()); };
}

fn ringraft_gateway_83() {
    if let ringraft_gateway::grpc::proto::kv::delete_batch_response::Item { result: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::delete_batch_response::Item>() { let _: *const std::option::Option<ringraft_gateway::grpc::proto::kv::delete_batch_response::item::Result> = it; }
}

fn ringraft_gateway_85() {
    if let ringraft_gateway::grpc::proto::kv::delete_batch_response::item::Result::Done { 0: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::delete_batch_response::item::Result>() { let _: *const ringraft_gateway::grpc::proto::kv::DeleteResponse = it; }
    if let ringraft_gateway::grpc::proto::kv::delete_batch_response::item::Result::Error { 0: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::delete_batch_response::item::Result>() { let _: *const ringraft_gateway::grpc::proto::kv::ItemError = it; }
    || { let _: usize = <ringraft_gateway::grpc::proto::kv::delete_batch_response::item::Result>::encoded_len(any::<&ringraft_gateway::grpc::proto::kv::delete_batch_response::item::Result>()); };
}

fn ringraft_gateway_87() {
    if let ringraft_gateway::grpc::proto::kv::get_batch_response::Item { result: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::get_batch_response::Item>() { let _: *const std::option::Option<ringraft_gateway::grpc::proto::kv::get_batch_response::item::Result> = it; }
}

fn ringraft_gateway_89() {
    if let ringraft_gateway::grpc::proto::kv::get_batch_response::item::Result::Done { 0: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::get_batch_response::item::Result>() { let _: *const ringraft_gateway::grpc::proto::kv::GetResponse = it; }
    if let ringraft_gateway::grpc::proto::kv::get_batch_response::item::Result::Error { 0: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::get_batch_response::item::Result>() { let _: *const ringraft_gateway::grpc::proto::kv::ItemError = it; }
    || { let _: usize = <ringraft_gateway::grpc::proto::kv::get_batch_response::item::Result>::encoded_len(any::<&ringraft_gateway::grpc::proto::kv::get_batch_response::item::Result>()); };
}

fn ringraft_gateway_94() {
    || { let _: ringraft_gateway::grpc::proto::kv::kv_service_server::KvServiceServer<()> = <ringraft_gateway::grpc::proto::kv::kv_service_server::KvServiceServer<()>>::new(any::<()>()); };
    || { let _: ringraft_gateway::grpc::proto::kv::kv_service_server::KvServiceServer<()> = <ringraft_gateway::grpc::proto::kv::kv_service_server::KvServiceServer<()>>::from_arc(any::<std::sync::Arc<()>>()); };
    || { let _: ringraft_gateway::grpc::proto::kv::kv_service_server::KvServiceServer<()> = <ringraft_gateway::grpc::proto::kv::kv_service_server::KvServiceServer<()>>::accept_compressed(any::<ringraft_gateway::grpc::proto::kv::kv_service_server::KvServiceServer<()>>(), any::<_>()); };
    || { let _: ringraft_gateway::grpc::proto::kv::kv_service_server::KvServiceServer<()> = <ringraft_gateway::grpc::proto::kv::kv_service_server::KvServiceServer<()>>::send_compressed(any::<ringraft_gateway::grpc::proto::kv::kv_service_server::KvServiceServer<()>>(), any::<_>()); };
    || { let _: ringraft_gateway::grpc::proto::kv::kv_service_server::KvServiceServer<()> = <ringraft_gateway::grpc::proto::kv::kv_service_server::KvServiceServer<()>>::max_decoding_message_size(any::<ringraft_gateway::grpc::proto::kv::kv_service_server::KvServiceServer<()>>(), any::<usize>()); };
    || { let _: ringraft_gateway::grpc::proto::kv::kv_service_server::KvServiceServer<()> = <ringraft_gateway::grpc::proto::kv::kv_service_server::KvServiceServer<()>>::max_encoding_message_size(any::<ringraft_gateway::grpc::proto::kv::kv_service_server::KvServiceServer<()>>(), any::<usize>()); };
}

fn ringraft_gateway_95() {
    let _: &&str = &ringraft_gateway::grpc::proto::kv::kv_service_server::SERVICE_NAME;
}

fn ringraft_gateway_97() {
    if let ringraft_gateway::grpc::proto::kv::put_batch_response::Item { result: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::put_batch_response::Item>() { let _: *const std::option::Option<ringraft_gateway::grpc::proto::kv::put_batch_response::item::Result> = it; }
}

fn ringraft_gateway_99() {
    if let ringraft_gateway::grpc::proto::kv::put_batch_response::item::Result::Done { 0: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::put_batch_response::item::Result>() { let _: *const ringraft_gateway::grpc::proto::kv::PutResponse = it; }
    if let ringraft_gateway::grpc::proto::kv::put_batch_response::item::Result::Error { 0: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::put_batch_response::item::Result>() { let _: *const ringraft_gateway::grpc::proto::kv::ItemError = it; }
    || { let _: usize = <ringraft_gateway::grpc::proto::kv::put_batch_response::item::Result>::encoded_len(any::<&ringraft_gateway::grpc::proto::kv::put_batch_response::item::Result>()); };
}

fn ringraft_gateway_101() {
    if let ringraft_gateway::grpc::proto::kv::reply::Kind::Nothing { 0: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::reply::Kind>() { let _: *const bool = it; }
    if let ringraft_gateway::grpc::proto::kv::reply::Kind::Integer { 0: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::reply::Kind>() { let _: *const i64 = it; }
    if let ringraft_gateway::grpc::proto::kv::reply::Kind::Text { 0: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::reply::Kind>() { let _: *const std::string::String = it; }
    if let ringraft_gateway::grpc::proto::kv::reply::Kind::Bytes { 0: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::reply::Kind>() { let _: *const std::vec::Vec<u8> = it; }
    if let ringraft_gateway::grpc::proto::kv::reply::Kind::Error { 0: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::reply::Kind>() { let _: *const std::string::String = it; }
    if let ringraft_gateway::grpc::proto::kv::reply::Kind::List { 0: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::reply::Kind>() { let _: *const ringraft_gateway::grpc::proto::kv::Replies = it; }
    || { let _: usize = <ringraft_gateway::grpc::proto::kv::reply::Kind>::encoded_len(any::<&ringraft_gateway::grpc::proto::kv::reply::Kind>()); };
}

fn ringraft_gateway_103() {
    if let ringraft_gateway::grpc::proto::kv::watch_response::Told::Started { 0: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::watch_response::Told>() { let _: *const ringraft_gateway::grpc::proto::kv::GroupIndex = it; }
    if let ringraft_gateway::grpc::proto::kv::watch_response::Told::Event { 0: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::watch_response::Told>() { let _: *const ringraft_gateway::grpc::proto::kv::Event = it; }
    if let ringraft_gateway::grpc::proto::kv::watch_response::Told::Compacted { 0: it, .. } = any::<&ringraft_gateway::grpc::proto::kv::watch_response::Told>() { let _: *const ringraft_gateway::grpc::proto::kv::GroupIndex = it; }
    || { let _: usize = <ringraft_gateway::grpc::proto::kv::watch_response::Told>::encoded_len(any::<&ringraft_gateway::grpc::proto::kv::watch_response::Told>()); };
}

fn ringraft_gateway_104() {
    || { let _: axum::Router = ringraft_gateway::grpc::router(any::<&ringraft_gateway::GatewayState>()); };
}

fn ringraft_gateway_106() {
    let _: &&str = &ringraft_gateway::http::OPENAPI;
}

fn ringraft_gateway_107() {
    || { let _: axum::Router = ringraft_gateway::http::finish(any::<axum::Router>()); };
}

fn ringraft_gateway_108() {
    || { let _: axum::Router = ringraft_gateway::http::profile_router(any::<ringraft_gateway::Profiler>()); };
}

fn ringraft_gateway_109() {
    || { let _: axum::Router = ringraft_gateway::http::router(any::<&ringraft_gateway::GatewayState>()); };
}

fn ringraft_gateway_110() {
    || { let _: axum::Router = ringraft_gateway::http::watchers_router(any::<&ringraft_gateway::GatewayState>()); };
}

fn ringraft_gateway_111() {
    || { let _: std::result::Result<ringraft_gateway::Running, ringraft_gateway::StartError> = ringraft_gateway::start(any::<ringraft_gateway::Settings>(), any::<ringraft_gateway::Sources>()); };
}

fn ringraft_gateway_112() {
    || { let _: std::result::Result<ringraft_gateway::Running, ringraft_gateway::StartError> = ringraft_gateway::start_on_threads(any::<ringraft_gateway::Settings>(), any::<ringraft_gateway::Sources>(), any::<std::num::NonZero<usize>>()); };
}

fn ringraft_heap_0() {
    if let ringraft_heap::Allocations { functions: it, .. } = any::<&ringraft_heap::Allocations>() { let _: *const std::vec::Vec<std::string::String> = it; }
    if let ringraft_heap::Allocations { objects: it, .. } = any::<&ringraft_heap::Allocations>() { let _: *const i64 = it; }
    if let ringraft_heap::Allocations { bytes: it, .. } = any::<&ringraft_heap::Allocations>() { let _: *const i64 = it; }
}

fn ringraft_heap_2() {
    let _: &u32 = &ringraft_heap::SAMPLE_BYTES;
}

fn ringraft_heap_3() {
    || { let _: std::vec::Vec<ringraft_heap::Allocations> = ringraft_heap::profile(); };
}

fn ringraft_heap_4() {
    || { let _: std::io::Result<()> = ringraft_heap::start_purging(); };
}

fn ringraft_heap_5() {
    || { let _: () = ringraft_heap::start_sampling(); };
}

fn ringraft_mutants_0() {
    let _: &&[ringraft_mutants::Mutant] = &<ringraft_mutants::Mutant>::ALL;
    || { let _: &str = <ringraft_mutants::Mutant>::name(any::<ringraft_mutants::Mutant>()); };
    || { let _: &str = <ringraft_mutants::Mutant>::origin(any::<ringraft_mutants::Mutant>()); };
}

fn ringraft_mutants_1() {
    || { let _: () = ringraft_mutants::activate(any::<std::option::Option<ringraft_mutants::Mutant>>()); };
}

fn ringraft_mutants_2() {
    || { let _: bool = ringraft_mutants::is_active(any::<ringraft_mutants::Mutant>()); };
}

fn ringraft_net_1() {
    || { let _: ringraft_net::buffer::ReceiveBuffer = <ringraft_net::buffer::ReceiveBuffer>::new(); };
    || { let _: &[u8] = <ringraft_net::buffer::ReceiveBuffer>::filled(any::<&ringraft_net::buffer::ReceiveBuffer>()); };
    || { let _: &mut [u8] = <ringraft_net::buffer::ReceiveBuffer>::spare(any::<&mut ringraft_net::buffer::ReceiveBuffer>(), any::<usize>()); };
    || { let _: () = <ringraft_net::buffer::ReceiveBuffer>::fill(any::<&mut ringraft_net::buffer::ReceiveBuffer>(), any::<usize>()); };
    || { let _: () = <ringraft_net::buffer::ReceiveBuffer>::consume(any::<&mut ringraft_net::buffer::ReceiveBuffer>(), any::<usize>()); };
    || { let _: () = <ringraft_net::buffer::ReceiveBuffer>::extend(any::<&mut ringraft_net::buffer::ReceiveBuffer>(), any::<&[u8]>()); };
    || { let _: usize = <ringraft_net::buffer::ReceiveBuffer>::capacity(any::<&ringraft_net::buffer::ReceiveBuffer>()); };
    || { let _: () = <ringraft_net::buffer::ReceiveBuffer>::clear(any::<&mut ringraft_net::buffer::ReceiveBuffer>()); };
}

fn ringraft_net_2() {
    || { let _: ringraft_net::buffer::SendBuffer = <ringraft_net::buffer::SendBuffer>::new(); };
    || { let _: &[u8] = <ringraft_net::buffer::SendBuffer>::pending(any::<&ringraft_net::buffer::SendBuffer>()); };
    || { let _: bool = <ringraft_net::buffer::SendBuffer>::is_empty(any::<&ringraft_net::buffer::SendBuffer>()); };
    || { let _: () = <ringraft_net::buffer::SendBuffer>::sent(any::<&mut ringraft_net::buffer::SendBuffer>(), any::<usize>()); };
    || { let _: &mut std::vec::Vec<u8> = <ringraft_net::buffer::SendBuffer>::tail(any::<&mut ringraft_net::buffer::SendBuffer>()); };
    || { let _: u64 = <ringraft_net::buffer::SendBuffer>::sent_total(any::<&ringraft_net::buffer::SendBuffer>()); };
    || { let _: u64 = <ringraft_net::buffer::SendBuffer>::end_total(any::<&ringraft_net::buffer::SendBuffer>()); };
    || { let _: () = <ringraft_net::buffer::SendBuffer>::reset(any::<&mut ringraft_net::buffer::SendBuffer>()); };
}

fn ringraft_net_4() {
    if let ringraft_net::client::Action::Connect { connection: it, .. } = any::<&ringraft_net::client::Action>() { let _: *const ringraft_net::client::ConnectionId = it; }
    if let ringraft_net::client::Action::Connect { address: it, .. } = any::<&ringraft_net::client::Action>() { let _: *const ringraft_net::client::Address = it; }
    if let ringraft_net::client::Action::Close { connection: it, .. } = any::<&ringraft_net::client::Action>() { let _: *const ringraft_net::client::ConnectionId = it; }
}

fn ringraft_net_5() {
    if let ringraft_net::client::Address::Socket { 0: it, .. } = any::<&ringraft_net::client::Address>() { let _: *const std::net::SocketAddr = it; }
    if let ringraft_net::client::Address::Name { 0: it, .. } = any::<&ringraft_net::client::Address>() { let _: *const std::sync::Arc<str> = it; }
    || { let _: std::option::Option<ringraft_net::client::Address> = <ringraft_net::client::Address>::parse(any::<&str>()); };
    || { let _: std::io::Result<std::net::SocketAddr> = <ringraft_net::client::Address>::resolve(any::<&ringraft_net::client::Address>()); };
}

fn ringraft_net_6() {
    if let ringraft_net::client::ClientError::DeadlineExceeded { outcome_unknown: it, .. } = any::<&ringraft_net::client::ClientError>() { let _: *const bool = it; }
    if let ringraft_net::client::ClientError::Overloaded { what: it, .. } = any::<&ringraft_net::client::ClientError>() { let _: *const &str = it; }
    if let ringraft_net::client::ClientError::BadRequest { message: it, .. } = any::<&ringraft_net::client::ClientError>() { let _: *const std::string::String = it; }
    if let ringraft_net::client::ClientError::Refused { code: it, .. } = any::<&ringraft_net::client::ClientError>() { let _: *const ringraft_net::wire::RefusalCode = it; }
    if let ringraft_net::client::ClientError::Refused { message: it, .. } = any::<&ringraft_net::client::ClientError>() { let _: *const std::string::String = it; }
    if let ringraft_net::client::ClientError::Closed { outcome_unknown: it, .. } = any::<&ringraft_net::client::ClientError>() { let _: *const bool = it; }
    || { let _: bool = <ringraft_net::client::ClientError>::is_retryable(any::<&ringraft_net::client::ClientError>()); };
    || { let _: bool = <ringraft_net::client::ClientError>::is_outcome_unknown(any::<&ringraft_net::client::ClientError>()); };
    || { let _: bool = <ringraft_net::client::ClientError>::is_fatal(any::<&ringraft_net::client::ClientError>()); };
}

fn ringraft_net_7() {
    if let ringraft_net::client::Completion { tag: it, .. } = any::<&ringraft_net::client::Completion>() { let _: *const u64 = it; }
    if let ringraft_net::client::Completion { position: it, .. } = any::<&ringraft_net::client::Completion>() { let _: *const ringraft_net::wire::Position = it; }
    if let ringraft_net::client::Completion { term: it, .. } = any::<&ringraft_net::client::Completion>() { let _: *const u64 = it; }
    if let ringraft_net::client::Completion { result: it, .. } = any::<&ringraft_net::client::Completion>() { let _: *const std::result::Result<ringraft_net::client::Results, ringraft_net::client::ClientError> = it; }
}

fn ringraft_net_8() {
    || { let _: usize = <ringraft_net::client::ConnectionId>::place(any::<ringraft_net::client::ConnectionId>()); };
}

fn ringraft_net_9() {
    || { let _: std::result::Result<ringraft_net::client::Core, ringraft_net::client::OptionsError> = <ringraft_net::client::Core>::new(any::<ringraft_net::client::Options>()); };
    || { let _: std::option::Option<&ringraft_net::client::ClientError> = <ringraft_net::client::Core>::refusal(any::<&ringraft_net::client::Core>()); };
    || { let _: std::result::Result<(), ringraft_net::client::ClientError> = <ringraft_net::client::Core>::submit(any::<&mut ringraft_net::client::Core>(), any::<&ringraft_net::client::Submission>(), any::<u64>()); };
    || { let _: std::result::Result<(), ringraft_net::client::ClientError> = <ringraft_net::client::Core>::submit_status(any::<&mut ringraft_net::client::Core>(), any::<u64>(), any::<u64>(), any::<u16>(), any::<u64>()); };
    || { let _: std::option::Option<ringraft_net::client::Completion> = <ringraft_net::client::Core>::next_completion(any::<&mut ringraft_net::client::Core>()); };
}

fn ringraft_net_10() {
    if let ringraft_net::client::CoreStatistics { sends: it, .. } = any::<&ringraft_net::client::CoreStatistics>() { let _: *const u64 = it; }
    if let ringraft_net::client::CoreStatistics { retries: it, .. } = any::<&ringraft_net::client::CoreStatistics>() { let _: *const u64 = it; }
    if let ringraft_net::client::CoreStatistics { redirects: it, .. } = any::<&ringraft_net::client::CoreStatistics>() { let _: *const u64 = it; }
    if let ringraft_net::client::CoreStatistics { connects: it, .. } = any::<&ringraft_net::client::CoreStatistics>() { let _: *const u64 = it; }
    if let ringraft_net::client::CoreStatistics { breaks: it, .. } = any::<&ringraft_net::client::CoreStatistics>() { let _: *const u64 = it; }
    if let ringraft_net::client::CoreStatistics { sessions: it, .. } = any::<&ringraft_net::client::CoreStatistics>() { let _: *const u64 = it; }
    if let ringraft_net::client::CoreStatistics { topologies: it, .. } = any::<&ringraft_net::client::CoreStatistics>() { let _: *const u64 = it; }
}

fn ringraft_net_11() {
    let _: &usize = &ringraft_net::client::IN_FLIGHT_MAX;
}

fn ringraft_net_12() {
    if let ringraft_net::client::KeyValue { key: it, .. } = any::<&ringraft_net::client::KeyValue>() { let _: *const std::vec::Vec<u8> = it; }
    if let ringraft_net::client::KeyValue { value: it, .. } = any::<&ringraft_net::client::KeyValue>() { let _: *const std::vec::Vec<u8> = it; }
    if let ringraft_net::client::KeyValue { version: it, .. } = any::<&ringraft_net::client::KeyValue>() { let _: *const u64 = it; }
}

fn ringraft_net_13() {
    if let ringraft_net::client::Options { endpoints: it, .. } = any::<&ringraft_net::client::Options>() { let _: *const std::vec::Vec<std::net::SocketAddr> = it; }
    if let ringraft_net::client::Options { cluster: it, .. } = any::<&ringraft_net::client::Options>() { let _: *const std::option::Option<[u8; 16]> = it; }
    if let ringraft_net::client::Options { connections: it, .. } = any::<&ringraft_net::client::Options>() { let _: *const usize = it; }
    if let ringraft_net::client::Options { in_flight_max: it, .. } = any::<&ringraft_net::client::Options>() { let _: *const usize = it; }
    if let ringraft_net::client::Options { pending_bytes_max: it, .. } = any::<&ringraft_net::client::Options>() { let _: *const usize = it; }
    if let ringraft_net::client::Options { sessions: it, .. } = any::<&ringraft_net::client::Options>() { let _: *const bool = it; }
    if let ringraft_net::client::Options { session_window_max: it, .. } = any::<&ringraft_net::client::Options>() { let _: *const usize = it; }
    if let ringraft_net::client::Options { request_timeout: it, .. } = any::<&ringraft_net::client::Options>() { let _: *const std::time::Duration = it; }
    if let ringraft_net::client::Options { connect_timeout: it, .. } = any::<&ringraft_net::client::Options>() { let _: *const std::time::Duration = it; }
    if let ringraft_net::client::Options { stall_timeout: it, .. } = any::<&ringraft_net::client::Options>() { let _: *const std::time::Duration = it; }
    if let ringraft_net::client::Options { backoff_min: it, .. } = any::<&ringraft_net::client::Options>() { let _: *const std::time::Duration = it; }
    if let ringraft_net::client::Options { backoff_max: it, .. } = any::<&ringraft_net::client::Options>() { let _: *const std::time::Duration = it; }
    if let ringraft_net::client::Options { near: it, .. } = any::<&ringraft_net::client::Options>() { let _: *const std::option::Option<u64> = it; }
    if let ringraft_net::client::Options { seed: it, .. } = any::<&ringraft_net::client::Options>() { let _: *const u64 = it; }
    if let ringraft_net::client::Options { limits: it, .. } = any::<&ringraft_net::client::Options>() { let _: *const ringraft_net::client_library::Limits = it; }
}

fn ringraft_net_14() {
    if let ringraft_net::client::OptionsError::OutOfBounds { name: it, .. } = any::<&ringraft_net::client::OptionsError>() { let _: *const &str = it; }
    if let ringraft_net::client::OptionsError::OutOfBounds { allowed: it, .. } = any::<&ringraft_net::client::OptionsError>() { let _: *const &str = it; }
    if let ringraft_net::client::OptionsError::OutOfBounds { value: it, .. } = any::<&ringraft_net::client::OptionsError>() { let _: *const std::string::String = it; }
}

fn ringraft_net_15() {
    let _: &usize = &ringraft_net::client::PAGE_BYTES_MAX;
}

fn ringraft_net_16() {
    let _: &usize = &ringraft_net::client::PAGE_KEYS;
}

fn ringraft_net_17() {
    if let ringraft_net::client::RangePage { items: it, .. } = any::<&ringraft_net::client::RangePage>() { let _: *const std::vec::Vec<ringraft_net::client::KeyValue> = it; }
    if let ringraft_net::client::RangePage { next: it, .. } = any::<&ringraft_net::client::RangePage>() { let _: *const std::option::Option<std::vec::Vec<u8>> = it; }
}

fn ringraft_net_18() {
    if let ringraft_net::client::RangeQuery { start: it, .. } = any::<&ringraft_net::client::RangeQuery>() { let _: *const std::vec::Vec<u8> = it; }
    if let ringraft_net::client::RangeQuery { end: it, .. } = any::<&ringraft_net::client::RangeQuery>() { let _: *const std::vec::Vec<u8> = it; }
    if let ringraft_net::client::RangeQuery { limit: it, .. } = any::<&ringraft_net::client::RangeQuery>() { let _: *const u32 = it; }
    if let ringraft_net::client::RangeQuery { keys_only: it, .. } = any::<&ringraft_net::client::RangeQuery>() { let _: *const bool = it; }
    || { let _: ringraft_net::client::RangeQuery = <ringraft_net::client::RangeQuery>::prefix(any::<std::vec::Vec<u8>>()); };
    || { let _: ringraft_net::client::RangeQuery = <ringraft_net::client::RangeQuery>::limit(any::<ringraft_net::client::RangeQuery>(), any::<u32>()); };
    || { let _: ringraft_net::client::RangeQuery = <ringraft_net::client::RangeQuery>::after(any::<ringraft_net::client::RangeQuery>(), any::<std::vec::Vec<u8>>()); };
}

fn ringraft_net_19() {
    if let ringraft_net::client::Results::One { 0: it, .. } = any::<&ringraft_net::client::Results>() { let _: *const ringraft_net::wire::OperationResultRef = it; }
    if let ringraft_net::client::Results::Many { 0: it, .. } = any::<&ringraft_net::client::Results>() { let _: *const std::vec::Vec<ringraft_net::wire::OperationResult> = it; }
    if let ringraft_net::client::Results::Status { 0: it, .. } = any::<&ringraft_net::client::Results>() { let _: *const std::string::String = it; }
    || { let _: std::vec::Vec<ringraft_net::wire::OperationResult> = <ringraft_net::client::Results>::into_owned(any::<ringraft_net::client::Results>()); };
}

fn ringraft_net_20() {
    if let ringraft_net::client::Submission { tag: it, .. } = any::<&ringraft_net::client::Submission>() { let _: *const u64 = it; }
    if let ringraft_net::client::Submission { operations: it, .. } = any::<&ringraft_net::client::Submission>() { let _: *const &[ringraft_net::wire::OperationRef] = it; }
    if let ringraft_net::client::Submission { consistency: it, .. } = any::<&ringraft_net::client::Submission>() { let _: *const ringraft_net::wire::Consistency = it; }
    if let ringraft_net::client::Submission { max_staleness_ms: it, .. } = any::<&ringraft_net::client::Submission>() { let _: *const u32 = it; }
    if let ringraft_net::client::Submission { deadline_us: it, .. } = any::<&ringraft_net::client::Submission>() { let _: *const std::option::Option<u64> = it; }
    || { let _: ringraft_net::client::Submission = <ringraft_net::client::Submission>::new(any::<u64>(), any::<&[ringraft_net::wire::OperationRef]>()); };
}

fn ringraft_net_21() {
    || { let _: std::vec::Vec<u8> = ringraft_net::client::key_behind(any::<&[u8]>()); };
}

fn ringraft_net_22() {
    || { let _: std::vec::Vec<u8> = ringraft_net::client::prefix_end(any::<&[u8]>()); };
}

fn ringraft_net_24() {
    if let ringraft_net::client::tokio::Answer { value: it, .. } = any::<&ringraft_net::client::tokio::Answer<()>>() { let _: *const () = it; }
    if let ringraft_net::client::tokio::Answer { position: it, .. } = any::<&ringraft_net::client::tokio::Answer<()>>() { let _: *const ringraft_net::wire::Position = it; }
    if let ringraft_net::client::tokio::Answer { term: it, .. } = any::<&ringraft_net::client::tokio::Answer<()>>() { let _: *const u64 = it; }
}

fn ringraft_net_25() {
    || { let _: std::result::Result<ringraft_net::client::tokio::Client, ringraft_net::client::OptionsError> = <ringraft_net::client::tokio::Client>::start(any::<ringraft_net::client::Options>()); };
    async { let _: std::result::Result<ringraft_net::client::tokio::Answer<bool>, ringraft_net::client::ClientError> = <ringraft_net::client::tokio::Client>::put(any::<&ringraft_net::client::tokio::Client>(), any::<std::vec::Vec<u8>>(), any::<std::vec::Vec<u8>>()).await; };
    async { let _: std::result::Result<ringraft_net::client::tokio::Answer<bool>, ringraft_net::client::ClientError> = <ringraft_net::client::tokio::Client>::delete(any::<&ringraft_net::client::tokio::Client>(), any::<std::vec::Vec<u8>>()).await; };
    async { let _: std::result::Result<ringraft_net::client::tokio::Answer<std::option::Option<std::vec::Vec<u8>>>, ringraft_net::client::ClientError> = <ringraft_net::client::tokio::Client>::get(any::<&ringraft_net::client::tokio::Client>(), any::<std::vec::Vec<u8>>()).await; };
    async { let _: std::result::Result<ringraft_net::client::tokio::Answer<std::option::Option<std::vec::Vec<u8>>>, ringraft_net::client::ClientError> = <ringraft_net::client::tokio::Client>::get_stale(any::<&ringraft_net::client::tokio::Client>(), any::<std::vec::Vec<u8>>()).await; };
    async { let _: std::result::Result<ringraft_net::client::tokio::Answer<std::option::Option<std::vec::Vec<u8>>>, ringraft_net::client::ClientError> = <ringraft_net::client::tokio::Client>::get_with(any::<&ringraft_net::client::tokio::Client>(), any::<std::vec::Vec<u8>>(), any::<ringraft_net::wire::Consistency>(), any::<u32>()).await; };
    async { let _: std::result::Result<ringraft_net::client::tokio::Answer<std::option::Option<ringraft_net::client::KeyValue>>, ringraft_net::client::ClientError> = <ringraft_net::client::tokio::Client>::get_versioned(any::<&ringraft_net::client::tokio::Client>(), any::<std::vec::Vec<u8>>(), any::<ringraft_net::wire::Consistency>(), any::<u32>()).await; };
    async { let _: std::result::Result<ringraft_net::client::tokio::Answer<std::result::Result<(), std::option::Option<std::vec::Vec<u8>>>>, ringraft_net::client::ClientError> = <ringraft_net::client::tokio::Client>::compare_and_set(any::<&ringraft_net::client::tokio::Client>(), any::<std::vec::Vec<u8>>(), any::<std::option::Option<std::vec::Vec<u8>>>(), any::<std::vec::Vec<u8>>()).await; };
    async { let _: std::result::Result<ringraft_net::client::tokio::Answer<ringraft_net::client::tokio::VersionCompared>, ringraft_net::client::ClientError> = <ringraft_net::client::tokio::Client>::compare_version_and_set(any::<&ringraft_net::client::tokio::Client>(), any::<std::vec::Vec<u8>>(), any::<u64>(), any::<std::vec::Vec<u8>>()).await; };
    async { let _: std::result::Result<ringraft_net::client::tokio::Answer<ringraft_net::client::tokio::VersionCompared>, ringraft_net::client::ClientError> = <ringraft_net::client::tokio::Client>::compare_version_and_delete(any::<&ringraft_net::client::tokio::Client>(), any::<std::vec::Vec<u8>>(), any::<u64>()).await; };
    async { let _: std::result::Result<ringraft_net::client::RangePage, ringraft_net::client::ClientError> = <ringraft_net::client::tokio::Client>::prefix(any::<&ringraft_net::client::tokio::Client>(), any::<std::vec::Vec<u8>>(), any::<u32>()).await; };
    async { let _: std::result::Result<ringraft_net::client::RangePage, ringraft_net::client::ClientError> = <ringraft_net::client::tokio::Client>::range(any::<&ringraft_net::client::tokio::Client>(), any::<&ringraft_net::client::RangeQuery>()).await; };
    async { let _: std::result::Result<ringraft_net::client::RangePage, ringraft_net::client::ClientError> = <ringraft_net::client::tokio::Client>::range_with(any::<&ringraft_net::client::tokio::Client>(), any::<&ringraft_net::client::RangeQuery>(), any::<ringraft_net::wire::Consistency>(), any::<u32>()).await; };
    async { let _: std::result::Result<ringraft_net::client::tokio::Watch, ringraft_net::client::ClientError> = <ringraft_net::client::tokio::Client>::watch(any::<&ringraft_net::client::tokio::Client>(), any::<std::vec::Vec<u8>>(), any::<ringraft_net::client::watch::WatchFrom>()).await; };
    async { let _: std::result::Result<ringraft_net::client::tokio::Answer<std::vec::Vec<ringraft_net::wire::OperationResult>>, ringraft_net::client::ClientError> = <ringraft_net::client::tokio::Client>::request(any::<&ringraft_net::client::tokio::Client>(), any::<std::vec::Vec<ringraft_net::wire::Operation>>(), any::<ringraft_net::wire::Consistency>()).await; };
    async { let _: std::result::Result<ringraft_net::client::tokio::Answer<std::vec::Vec<ringraft_net::wire::OperationResult>>, ringraft_net::client::ClientError> = <ringraft_net::client::tokio::Client>::request_within(any::<&ringraft_net::client::tokio::Client>(), any::<std::vec::Vec<ringraft_net::wire::Operation>>(), any::<ringraft_net::wire::Consistency>(), any::<std::option::Option<std::time::Duration>>()).await; };
    async { let _: std::result::Result<ringraft_net::client::tokio::Answer<std::vec::Vec<ringraft_net::wire::OperationResult>>, ringraft_net::client::ClientError> = <ringraft_net::client::tokio::Client>::request_with(any::<&ringraft_net::client::tokio::Client>(), any::<std::vec::Vec<ringraft_net::wire::Operation>>(), any::<ringraft_net::wire::Consistency>(), any::<u32>(), any::<std::option::Option<std::time::Duration>>()).await; };
    async { let _: std::result::Result<std::string::String, ringraft_net::client::ClientError> = <ringraft_net::client::tokio::Client>::status(any::<&ringraft_net::client::tokio::Client>(), any::<u64>(), any::<u16>()).await; };
    async { let _: std::result::Result<ringraft_net::client::tokio::ClusterInfo, ringraft_net::client::ClientError> = <ringraft_net::client::tokio::Client>::info(any::<&ringraft_net::client::tokio::Client>()).await; };
}

fn ringraft_net_26() {
    if let ringraft_net::client::tokio::ClusterInfo { cluster: it, .. } = any::<&ringraft_net::client::tokio::ClusterInfo>() { let _: *const [u8; 16] = it; }
    if let ringraft_net::client::tokio::ClusterInfo { groups: it, .. } = any::<&ringraft_net::client::tokio::ClusterInfo>() { let _: *const u32 = it; }
    if let ringraft_net::client::tokio::ClusterInfo { shards: it, .. } = any::<&ringraft_net::client::tokio::ClusterInfo>() { let _: *const u16 = it; }
    if let ringraft_net::client::tokio::ClusterInfo { nodes: it, .. } = any::<&ringraft_net::client::tokio::ClusterInfo>() { let _: *const std::vec::Vec<u64> = it; }
    if let ringraft_net::client::tokio::ClusterInfo { addresses: it, .. } = any::<&ringraft_net::client::tokio::ClusterInfo>() { let _: *const std::collections::BTreeMap<(u64, u16), std::string::String> = it; }
    if let ringraft_net::client::tokio::ClusterInfo { leaders: it, .. } = any::<&ringraft_net::client::tokio::ClusterInfo>() { let _: *const std::vec::Vec<std::option::Option<u64>> = it; }
    if let ringraft_net::client::tokio::ClusterInfo { problem: it, .. } = any::<&ringraft_net::client::tokio::ClusterInfo>() { let _: *const std::option::Option<std::string::String> = it; }
    if let ringraft_net::client::tokio::ClusterInfo { statistics: it, .. } = any::<&ringraft_net::client::tokio::ClusterInfo>() { let _: *const ringraft_net::client::CoreStatistics = it; }
}

fn ringraft_net_27() {
    if let ringraft_net::client::tokio::ConnectError::Options { 0: it, .. } = any::<&ringraft_net::client::tokio::ConnectError>() { let _: *const ringraft_net::client::OptionsError = it; }
    if let ringraft_net::client::tokio::ConnectError::Resolve { 0: it, .. } = any::<&ringraft_net::client::tokio::ConnectError>() { let _: *const std::io::Error = it; }
    if let ringraft_net::client::tokio::ConnectError::NoAnswer { within: it, .. } = any::<&ringraft_net::client::tokio::ConnectError>() { let _: *const std::time::Duration = it; }
    if let ringraft_net::client::tokio::ConnectError::NoAnswer { problem: it, .. } = any::<&ringraft_net::client::tokio::ConnectError>() { let _: *const std::option::Option<std::string::String> = it; }
    if let ringraft_net::client::tokio::ConnectError::Refused { 0: it, .. } = any::<&ringraft_net::client::tokio::ConnectError>() { let _: *const ringraft_net::client::ClientError = it; }
}

fn ringraft_net_28() {
    if let ringraft_net::client::tokio::VersionCompared { swapped: it, .. } = any::<&ringraft_net::client::tokio::VersionCompared>() { let _: *const bool = it; }
    if let ringraft_net::client::tokio::VersionCompared { version: it, .. } = any::<&ringraft_net::client::tokio::VersionCompared>() { let _: *const u64 = it; }
}

fn ringraft_net_29() {
    async { let _: std::option::Option<std::result::Result<ringraft_net::client::watch::WatchMessage, ringraft_net::client::ClientError>> = <ringraft_net::client::tokio::Watch>::next(any::<&mut ringraft_net::client::tokio::Watch>()).await; };
    || { let _: &std::collections::BTreeMap<u32, u64> = <ringraft_net::client::tokio::Watch>::positions(any::<&ringraft_net::client::tokio::Watch>()); };
}

fn ringraft_net_31() {
    if let ringraft_net::client::watch::Change { group: it, .. } = any::<&ringraft_net::client::watch::Change>() { let _: *const u32 = it; }
    if let ringraft_net::client::watch::Change { index: it, .. } = any::<&ringraft_net::client::watch::Change>() { let _: *const u64 = it; }
    if let ringraft_net::client::watch::Change { key: it, .. } = any::<&ringraft_net::client::watch::Change>() { let _: *const std::vec::Vec<u8> = it; }
    if let ringraft_net::client::watch::Change { value: it, .. } = any::<&ringraft_net::client::watch::Change>() { let _: *const std::option::Option<std::vec::Vec<u8>> = it; }
    if let ringraft_net::client::watch::Change { version: it, .. } = any::<&ringraft_net::client::watch::Change>() { let _: *const u64 = it; }
}

fn ringraft_net_32() {
    if let ringraft_net::client::watch::WatchFrom::Index { 0: it, .. } = any::<&ringraft_net::client::watch::WatchFrom>() { let _: *const u64 = it; }
    if let ringraft_net::client::watch::WatchFrom::Positions { 0: it, .. } = any::<&ringraft_net::client::watch::WatchFrom>() { let _: *const std::collections::BTreeMap<u32, u64> = it; }
}

fn ringraft_net_33() {
    if let ringraft_net::client::watch::WatchMessage::Change { 0: it, .. } = any::<&ringraft_net::client::watch::WatchMessage>() { let _: *const ringraft_net::client::watch::Change = it; }
    if let ringraft_net::client::watch::WatchMessage::Compacted { group: it, .. } = any::<&ringraft_net::client::watch::WatchMessage>() { let _: *const u32 = it; }
    if let ringraft_net::client::watch::WatchMessage::Compacted { first_index: it, .. } = any::<&ringraft_net::client::watch::WatchMessage>() { let _: *const u64 = it; }
    if let ringraft_net::client::watch::WatchMessage::Started { group: it, .. } = any::<&ringraft_net::client::watch::WatchMessage>() { let _: *const u32 = it; }
    if let ringraft_net::client::watch::WatchMessage::Started { index: it, .. } = any::<&ringraft_net::client::watch::WatchMessage>() { let _: *const u64 = it; }
}

fn ringraft_net_36() {
    if let ringraft_net::client_library::AdminError::Client { 0: it, .. } = any::<&ringraft_net::client_library::AdminError>() { let _: *const ringraft_net::client_library::ClientError = it; }
    if let ringraft_net::client_library::AdminError::NoCandidate { 0: it, .. } = any::<&ringraft_net::client_library::AdminError>() { let _: *const ringraft_net::client_library::core::NoCandidate = it; }
    if let ringraft_net::client_library::AdminError::Unreachable { 0: it, .. } = any::<&ringraft_net::client_library::AdminError>() { let _: *const std::string::String = it; }
    if let ringraft_net::client_library::AdminError::NoLeader { group: it, .. } = any::<&ringraft_net::client_library::AdminError>() { let _: *const u32 = it; }
    if let ringraft_net::client_library::AdminError::NoLeader { problem: it, .. } = any::<&ringraft_net::client_library::AdminError>() { let _: *const std::string::String = it; }
    if let ringraft_net::client_library::AdminError::AnswerLost { 0: it, .. } = any::<&ringraft_net::client_library::AdminError>() { let _: *const std::string::String = it; }
}

fn ringraft_net_37() {
    if let ringraft_net::client_library::ClientError::DeadlineExceeded { outcome_unknown: it, .. } = any::<&ringraft_net::client_library::ClientError>() { let _: *const bool = it; }
    if let ringraft_net::client_library::ClientError::Overloaded { what: it, .. } = any::<&ringraft_net::client_library::ClientError>() { let _: *const &str = it; }
    if let ringraft_net::client_library::ClientError::BadRequest { message: it, .. } = any::<&ringraft_net::client_library::ClientError>() { let _: *const std::string::String = it; }
    if let ringraft_net::client_library::ClientError::Refused { code: it, .. } = any::<&ringraft_net::client_library::ClientError>() { let _: *const ringraft_net::wire::RefusalCode = it; }
    if let ringraft_net::client_library::ClientError::Refused { message: it, .. } = any::<&ringraft_net::client_library::ClientError>() { let _: *const std::string::String = it; }
    if let ringraft_net::client_library::ClientError::Closed { outcome_unknown: it, .. } = any::<&ringraft_net::client_library::ClientError>() { let _: *const bool = it; }
    || { let _: bool = <ringraft_net::client_library::ClientError>::is_out_of_room(any::<&ringraft_net::client_library::ClientError>()); };
    || { let _: bool = <ringraft_net::client_library::ClientError>::is_retryable(any::<&ringraft_net::client_library::ClientError>()); };
    || { let _: bool = <ringraft_net::client_library::ClientError>::is_fatal(any::<&ringraft_net::client_library::ClientError>()); };
    || { let _: bool = <ringraft_net::client_library::ClientError>::is_outcome_unknown(any::<&ringraft_net::client_library::ClientError>()); };
}

fn ringraft_net_38() {
    if let ringraft_net::client_library::ClusterInfo { cluster: it, .. } = any::<&ringraft_net::client_library::ClusterInfo>() { let _: *const [u8; 16] = it; }
    if let ringraft_net::client_library::ClusterInfo { epoch: it, .. } = any::<&ringraft_net::client_library::ClusterInfo>() { let _: *const u64 = it; }
    if let ringraft_net::client_library::ClusterInfo { groups: it, .. } = any::<&ringraft_net::client_library::ClusterInfo>() { let _: *const u32 = it; }
    if let ringraft_net::client_library::ClusterInfo { shards: it, .. } = any::<&ringraft_net::client_library::ClusterInfo>() { let _: *const u16 = it; }
    if let ringraft_net::client_library::ClusterInfo { nodes: it, .. } = any::<&ringraft_net::client_library::ClusterInfo>() { let _: *const std::vec::Vec<u64> = it; }
    if let ringraft_net::client_library::ClusterInfo { addresses: it, .. } = any::<&ringraft_net::client_library::ClusterInfo>() { let _: *const std::collections::BTreeMap<(u64, u16), std::string::String> = it; }
    if let ringraft_net::client_library::ClusterInfo { leaders: it, .. } = any::<&ringraft_net::client_library::ClusterInfo>() { let _: *const std::vec::Vec<std::option::Option<u64>> = it; }
    if let ringraft_net::client_library::ClusterInfo { problem: it, .. } = any::<&ringraft_net::client_library::ClusterInfo>() { let _: *const std::option::Option<std::string::String> = it; }
    if let ringraft_net::client_library::ClusterInfo { statistics: it, .. } = any::<&ringraft_net::client_library::ClusterInfo>() { let _: *const ringraft_net::client::CoreStatistics = it; }
    || { let _: ringraft_net::wire::Topology = <ringraft_net::client_library::ClusterInfo>::topology(any::<&ringraft_net::client_library::ClusterInfo>()); };
}

fn ringraft_net_39() {
    if let ringraft_net::client_library::Completion { tag: it, .. } = any::<&ringraft_net::client_library::Completion>() { let _: *const u64 = it; }
    if let ringraft_net::client_library::Completion { position: it, .. } = any::<&ringraft_net::client_library::Completion>() { let _: *const ringraft_net::wire::Position = it; }
    if let ringraft_net::client_library::Completion { term: it, .. } = any::<&ringraft_net::client_library::Completion>() { let _: *const u64 = it; }
    if let ringraft_net::client_library::Completion { result: it, .. } = any::<&ringraft_net::client_library::Completion>() { let _: *const std::result::Result<ringraft_net::client::Results, ringraft_net::client_library::ClientError> = it; }
}

fn ringraft_net_40() {
    if let ringraft_net::client_library::ConnectionError::Resolve { 0: it, .. } = any::<&ringraft_net::client_library::ConnectionError>() { let _: *const std::string::String = it; }
    if let ringraft_net::client_library::ConnectionError::Resolve { 1: it, .. } = any::<&ringraft_net::client_library::ConnectionError>() { let _: *const std::io::Error = it; }
    if let ringraft_net::client_library::ConnectionError::NoAddress { 0: it, .. } = any::<&ringraft_net::client_library::ConnectionError>() { let _: *const std::string::String = it; }
    if let ringraft_net::client_library::ConnectionError::Connect { 0: it, .. } = any::<&ringraft_net::client_library::ConnectionError>() { let _: *const std::io::Error = it; }
    if let ringraft_net::client_library::ConnectionError::Tls { 0: it, .. } = any::<&ringraft_net::client_library::ConnectionError>() { let _: *const std::io::Error = it; }
    if let ringraft_net::client_library::ConnectionError::Refused { 0: it, .. } = any::<&ringraft_net::client_library::ConnectionError>() { let _: *const ringraft_net::wire::Refused = it; }
    if let ringraft_net::client_library::ConnectionError::Send { 0: it, .. } = any::<&ringraft_net::client_library::ConnectionError>() { let _: *const std::io::Error = it; }
    if let ringraft_net::client_library::ConnectionError::Receive { 0: it, .. } = any::<&ringraft_net::client_library::ConnectionError>() { let _: *const std::io::Error = it; }
    if let ringraft_net::client_library::ConnectionError::Protocol { 0: it, .. } = any::<&ringraft_net::client_library::ConnectionError>() { let _: *const ringraft_net::client_library::core::ProtocolError = it; }
    if let ringraft_net::client_library::ConnectionError::Io { 0: it, .. } = any::<&ringraft_net::client_library::ConnectionError>() { let _: *const std::io::Error = it; }
}

fn ringraft_net_41() {
    || { let _: () = <ringraft_net::client_library::Core>::connected(any::<&mut ringraft_net::client_library::Core>(), any::<ringraft_net::client::ConnectionId>(), any::<u64>()); };
    || { let _: () = <ringraft_net::client_library::Core>::disconnected(any::<&mut ringraft_net::client_library::Core>(), any::<ringraft_net::client::ConnectionId>(), any::<u64>()); };
    || { let _: () = <ringraft_net::client_library::Core>::broke(any::<&mut ringraft_net::client_library::Core>(), any::<ringraft_net::client::ConnectionId>(), any::<&std::io::Error>(), any::<u64>()); };
    || { let _: () = <ringraft_net::client_library::Core>::receive(any::<&mut ringraft_net::client_library::Core>(), any::<ringraft_net::client::ConnectionId>(), any::<&[u8]>(), any::<u64>()); };
    || { let _: ringraft_net::client_library::ClusterInfo = <ringraft_net::client_library::Core>::info(any::<&ringraft_net::client_library::Core>()); };
    || { let _: () = <ringraft_net::client_library::Core>::tick(any::<&mut ringraft_net::client_library::Core>(), any::<u64>()); };
    || { let _: () = <ringraft_net::client_library::Core>::look(any::<&mut ringraft_net::client_library::Core>(), any::<u64>(), any::<u64>()); };
    || { let _: std::result::Result<ringraft_net::client_library::Core, ringraft_net::client::OptionsError> = <ringraft_net::client_library::Core>::new(any::<ringraft_net::client_library::Options>()); };
    || { let _: () = <ringraft_net::client_library::Core>::start(any::<&mut ringraft_net::client_library::Core>(), any::<u64>()); };
    || { let _: () = <ringraft_net::client_library::Core>::add_seeds(any::<&mut ringraft_net::client_library::Core>(), any::<&[std::net::SocketAddr]>()); };
    || { let _: bool = <ringraft_net::client_library::Core>::is_ready(any::<&ringraft_net::client_library::Core>()); };
    || { let _: u32 = <ringraft_net::client_library::Core>::groups(any::<&ringraft_net::client_library::Core>()); };
    || { let _: u16 = <ringraft_net::client_library::Core>::shards(any::<&ringraft_net::client_library::Core>()); };
    || { let _: &[u64] = <ringraft_net::client_library::Core>::nodes(any::<&ringraft_net::client_library::Core>()); };
    || { let _: _ = <ringraft_net::client_library::Core>::addresses(any::<&ringraft_net::client_library::Core>()); };
    || { let _: u64 = <ringraft_net::client_library::Core>::epoch(any::<&ringraft_net::client_library::Core>()); };
    || { let _: std::option::Option<[u8; 16]> = <ringraft_net::client_library::Core>::cluster(any::<&ringraft_net::client_library::Core>()); };
    || { let _: std::option::Option<u64> = <ringraft_net::client_library::Core>::leader(any::<&ringraft_net::client_library::Core>(), any::<u32>()); };
    || { let _: std::option::Option<&str> = <ringraft_net::client_library::Core>::problem(any::<&ringraft_net::client_library::Core>()); };
    || { let _: ringraft_net::client_library::ExplainedError = <ringraft_net::client_library::Core>::explain(any::<&ringraft_net::client_library::Core>(), any::<ringraft_net::client_library::ClientError>(), any::<u64>()); };
    || { let _: std::option::Option<&ringraft_net::client_library::ClientError> = <ringraft_net::client_library::Core>::refusal(any::<&ringraft_net::client_library::Core>()); };
    || { let _: ringraft_net::client::CoreStatistics = <ringraft_net::client_library::Core>::statistics(any::<&ringraft_net::client_library::Core>()); };
    || { let _: usize = <ringraft_net::client_library::Core>::in_flight(any::<&ringraft_net::client_library::Core>()); };
    || { let _: std::result::Result<(), ringraft_net::client_library::ClientError> = <ringraft_net::client_library::Core>::submit(any::<&mut ringraft_net::client_library::Core>(), any::<&ringraft_net::client::Submission>(), any::<u64>()); };
    || { let _: std::result::Result<(), ringraft_net::client_library::ClientError> = <ringraft_net::client_library::Core>::submit_status(any::<&mut ringraft_net::client_library::Core>(), any::<u64>(), any::<u64>(), any::<u16>(), any::<u64>()); };
    || { let _: std::option::Option<ringraft_net::client::Action> = <ringraft_net::client_library::Core>::poll_action(any::<&mut ringraft_net::client_library::Core>()); };
    || { let _: std::option::Option<ringraft_net::client::ConnectionId> = <ringraft_net::client_library::Core>::next_writable(any::<&mut ringraft_net::client_library::Core>()); };
    || { let _: std::option::Option<&mut ringraft_net::buffer::SendBuffer> = <ringraft_net::client_library::Core>::outgoing(any::<&mut ringraft_net::client_library::Core>(), any::<ringraft_net::client::ConnectionId>()); };
    || { let _: std::option::Option<ringraft_net::client_library::Completion> = <ringraft_net::client_library::Core>::next_completion(any::<&mut ringraft_net::client_library::Core>()); };
    || { let _: std::option::Option<u64> = <ringraft_net::client_library::Core>::next_deadline_us(any::<&ringraft_net::client_library::Core>()); };
}

fn ringraft_net_42() {
    if let ringraft_net::client_library::ExplainedError { error: it, .. } = any::<&ringraft_net::client_library::ExplainedError>() { let _: *const ringraft_net::client_library::ClientError = it; }
    if let ringraft_net::client_library::ExplainedError { message: it, .. } = any::<&ringraft_net::client_library::ExplainedError>() { let _: *const std::string::String = it; }
}

fn ringraft_net_43() {
    if let ringraft_net::client_library::Limits { frame_bytes_max: it, .. } = any::<&ringraft_net::client_library::Limits>() { let _: *const usize = it; }
    if let ringraft_net::client_library::Limits { key_bytes_max: it, .. } = any::<&ringraft_net::client_library::Limits>() { let _: *const usize = it; }
    if let ringraft_net::client_library::Limits { value_bytes_max: it, .. } = any::<&ringraft_net::client_library::Limits>() { let _: *const usize = it; }
    if let ringraft_net::client_library::Limits { operations_max: it, .. } = any::<&ringraft_net::client_library::Limits>() { let _: *const usize = it; }
    let _: &ringraft_net::client_library::Limits = &<ringraft_net::client_library::Limits>::CLIENT;
    let _: &ringraft_net::client_library::Limits = &<ringraft_net::client_library::Limits>::PEER;
    let _: &ringraft_net::client_library::Limits = &<ringraft_net::client_library::Limits>::HANDSHAKE;
}

fn ringraft_net_44() {
    if let ringraft_net::client_library::Options { endpoints: it, .. } = any::<&ringraft_net::client_library::Options>() { let _: *const std::vec::Vec<std::net::SocketAddr> = it; }
    if let ringraft_net::client_library::Options { cluster: it, .. } = any::<&ringraft_net::client_library::Options>() { let _: *const std::option::Option<[u8; 16]> = it; }
    if let ringraft_net::client_library::Options { connections: it, .. } = any::<&ringraft_net::client_library::Options>() { let _: *const usize = it; }
    if let ringraft_net::client_library::Options { in_flight_max: it, .. } = any::<&ringraft_net::client_library::Options>() { let _: *const usize = it; }
    if let ringraft_net::client_library::Options { pending_bytes_max: it, .. } = any::<&ringraft_net::client_library::Options>() { let _: *const usize = it; }
    if let ringraft_net::client_library::Options { sessions: it, .. } = any::<&ringraft_net::client_library::Options>() { let _: *const bool = it; }
    if let ringraft_net::client_library::Options { session_window_max: it, .. } = any::<&ringraft_net::client_library::Options>() { let _: *const usize = it; }
    if let ringraft_net::client_library::Options { request_timeout: it, .. } = any::<&ringraft_net::client_library::Options>() { let _: *const std::time::Duration = it; }
    if let ringraft_net::client_library::Options { connect_timeout: it, .. } = any::<&ringraft_net::client_library::Options>() { let _: *const std::time::Duration = it; }
    if let ringraft_net::client_library::Options { stall_timeout: it, .. } = any::<&ringraft_net::client_library::Options>() { let _: *const std::time::Duration = it; }
    if let ringraft_net::client_library::Options { disk_full_patience: it, .. } = any::<&ringraft_net::client_library::Options>() { let _: *const std::time::Duration = it; }
    if let ringraft_net::client_library::Options { backoff_min: it, .. } = any::<&ringraft_net::client_library::Options>() { let _: *const std::time::Duration = it; }
    if let ringraft_net::client_library::Options { backoff_max: it, .. } = any::<&ringraft_net::client_library::Options>() { let _: *const std::time::Duration = it; }
    if let ringraft_net::client_library::Options { near: it, .. } = any::<&ringraft_net::client_library::Options>() { let _: *const std::option::Option<u64> = it; }
    if let ringraft_net::client_library::Options { seed: it, .. } = any::<&ringraft_net::client_library::Options>() { let _: *const u64 = it; }
    if let ringraft_net::client_library::Options { limits: it, .. } = any::<&ringraft_net::client_library::Options>() { let _: *const ringraft_net::client_library::Limits = it; }
    if let ringraft_net::client_library::Options { tls: it, .. } = any::<&ringraft_net::client_library::Options>() { let _: *const ringraft_net::tls::Tls = it; }
}

fn ringraft_net_45() {
    if let ringraft_net::client_library::Value::Integer { 0: it, .. } = any::<&ringraft_net::client_library::Value>() { let _: *const i64 = it; }
    if let ringraft_net::client_library::Value::Text { 0: it, .. } = any::<&ringraft_net::client_library::Value>() { let _: *const std::string::String = it; }
    if let ringraft_net::client_library::Value::Bytes { 0: it, .. } = any::<&ringraft_net::client_library::Value>() { let _: *const std::vec::Vec<u8> = it; }
    if let ringraft_net::client_library::Value::Error { 0: it, .. } = any::<&ringraft_net::client_library::Value>() { let _: *const std::string::String = it; }
    || { let _: std::option::Option<ringraft_net::client_library::Value> = <ringraft_net::client_library::Value>::parse(any::<&[u8]>()); };
}

fn ringraft_net_46() {
    || { let _: std::result::Result<std::vec::Vec<std::string::String>, std::string::String> = ringraft_net::client_library::addresses(any::<&[std::string::String]>()); };
}

fn ringraft_net_48() {
    || { let _: std::result::Result<ringraft_net::client_library::blocking::BlockingClient, ringraft_net::client_library::tokio::ConnectError> = <ringraft_net::client_library::blocking::BlockingClient>::connect(any::<&[&str]>(), any::<ringraft_net::client_library::Options>()); };
    || { let _: std::result::Result<ringraft_net::client_library::blocking::BlockingWatch, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::blocking::BlockingClient>::watch(any::<&ringraft_net::client_library::blocking::BlockingClient>(), any::<std::vec::Vec<u8>>(), any::<ringraft_net::client::watch::WatchFrom>()); };
    || { let _: std::result::Result<ringraft_net::client_library::blocking::BlockingWatch, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::blocking::BlockingClient>::watch_within(any::<&ringraft_net::client_library::blocking::BlockingClient>(), any::<std::vec::Vec<u8>>(), any::<ringraft_net::client::watch::WatchFrom>(), any::<std::time::Duration>()); };
    || { let _: std::result::Result<ringraft_net::client::tokio::Answer<bool>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::blocking::BlockingClient>::put(any::<&ringraft_net::client_library::blocking::BlockingClient>(), any::<std::vec::Vec<u8>>(), any::<std::vec::Vec<u8>>()); };
    || { let _: std::result::Result<ringraft_net::client::tokio::Answer<bool>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::blocking::BlockingClient>::delete(any::<&ringraft_net::client_library::blocking::BlockingClient>(), any::<std::vec::Vec<u8>>()); };
    || { let _: std::result::Result<ringraft_net::client::tokio::Answer<std::option::Option<std::vec::Vec<u8>>>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::blocking::BlockingClient>::get(any::<&ringraft_net::client_library::blocking::BlockingClient>(), any::<std::vec::Vec<u8>>()); };
    || { let _: std::result::Result<ringraft_net::client::tokio::Answer<std::option::Option<std::vec::Vec<u8>>>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::blocking::BlockingClient>::get_stale(any::<&ringraft_net::client_library::blocking::BlockingClient>(), any::<std::vec::Vec<u8>>()); };
    || { let _: std::result::Result<ringraft_net::client::tokio::Answer<std::option::Option<std::vec::Vec<u8>>>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::blocking::BlockingClient>::get_with(any::<&ringraft_net::client_library::blocking::BlockingClient>(), any::<std::vec::Vec<u8>>(), any::<ringraft_net::wire::Consistency>(), any::<u32>()); };
    || { let _: std::result::Result<ringraft_net::client::tokio::Answer<std::option::Option<ringraft_net::client::KeyValue>>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::blocking::BlockingClient>::get_versioned(any::<&ringraft_net::client_library::blocking::BlockingClient>(), any::<std::vec::Vec<u8>>(), any::<ringraft_net::wire::Consistency>(), any::<u32>()); };
    || { let _: std::result::Result<ringraft_net::client::tokio::Answer<std::result::Result<(), std::option::Option<std::vec::Vec<u8>>>>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::blocking::BlockingClient>::compare_and_set(any::<&ringraft_net::client_library::blocking::BlockingClient>(), any::<std::vec::Vec<u8>>(), any::<std::option::Option<std::vec::Vec<u8>>>(), any::<std::vec::Vec<u8>>()); };
    || { let _: std::result::Result<ringraft_net::client::tokio::Answer<ringraft_net::client::tokio::VersionCompared>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::blocking::BlockingClient>::compare_version_and_set(any::<&ringraft_net::client_library::blocking::BlockingClient>(), any::<std::vec::Vec<u8>>(), any::<u64>(), any::<std::vec::Vec<u8>>()); };
    || { let _: std::result::Result<ringraft_net::client::tokio::Answer<ringraft_net::client::tokio::VersionCompared>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::blocking::BlockingClient>::compare_version_and_delete(any::<&ringraft_net::client_library::blocking::BlockingClient>(), any::<std::vec::Vec<u8>>(), any::<u64>()); };
    || { let _: std::result::Result<ringraft_net::client::RangePage, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::blocking::BlockingClient>::prefix(any::<&ringraft_net::client_library::blocking::BlockingClient>(), any::<std::vec::Vec<u8>>(), any::<u32>()); };
    || { let _: std::result::Result<ringraft_net::client::RangePage, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::blocking::BlockingClient>::range(any::<&ringraft_net::client_library::blocking::BlockingClient>(), any::<&ringraft_net::client::RangeQuery>()); };
    || { let _: std::result::Result<ringraft_net::client::RangePage, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::blocking::BlockingClient>::range_with(any::<&ringraft_net::client_library::blocking::BlockingClient>(), any::<&ringraft_net::client::RangeQuery>(), any::<ringraft_net::wire::Consistency>(), any::<u32>()); };
    || { let _: std::result::Result<ringraft_net::client::tokio::Answer<i64>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::blocking::BlockingClient>::increment(any::<&ringraft_net::client_library::blocking::BlockingClient>(), any::<&[u8]>(), any::<i64>()); };
    || { let _: std::result::Result<ringraft_net::client::tokio::Answer<bool>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::blocking::BlockingClient>::put_if_absent_for(any::<&ringraft_net::client_library::blocking::BlockingClient>(), any::<&[u8]>(), any::<&[u8]>(), any::<std::time::Duration>()); };
    || { let _: std::result::Result<ringraft_net::client::tokio::Answer<ringraft_net::client_library::Value>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::blocking::BlockingClient>::command(any::<&ringraft_net::client_library::blocking::BlockingClient>(), any::<&[&[u8]]>()); };
    || { let _: std::result::Result<ringraft_net::client::tokio::Answer<std::option::Option<std::vec::Vec<ringraft_net::client_library::Value>>>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::blocking::BlockingClient>::commands(any::<&ringraft_net::client_library::blocking::BlockingClient>(), any::<&[(&[u8], u64)]>(), any::<&[&[&[u8]]]>()); };
    || { let _: std::result::Result<ringraft_net::client::tokio::Answer<std::vec::Vec<ringraft_net::wire::OperationResult>>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::blocking::BlockingClient>::request(any::<&ringraft_net::client_library::blocking::BlockingClient>(), any::<std::vec::Vec<ringraft_net::wire::Operation>>(), any::<ringraft_net::wire::Consistency>()); };
    || { let _: std::result::Result<ringraft_net::client::tokio::Answer<std::vec::Vec<ringraft_net::wire::OperationResult>>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::blocking::BlockingClient>::request_within(any::<&ringraft_net::client_library::blocking::BlockingClient>(), any::<std::vec::Vec<ringraft_net::wire::Operation>>(), any::<ringraft_net::wire::Consistency>(), any::<std::option::Option<std::time::Duration>>()); };
    || { let _: std::result::Result<ringraft_net::client::tokio::Answer<std::vec::Vec<ringraft_net::wire::OperationResult>>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::blocking::BlockingClient>::request_with(any::<&ringraft_net::client_library::blocking::BlockingClient>(), any::<std::vec::Vec<ringraft_net::wire::Operation>>(), any::<ringraft_net::wire::Consistency>(), any::<u32>(), any::<std::option::Option<std::time::Duration>>()); };
    || { let _: std::result::Result<ringraft_net::wire::AdminReply, ringraft_net::client_library::AdminError> = <ringraft_net::client_library::blocking::BlockingClient>::administrate(any::<&ringraft_net::client_library::blocking::BlockingClient>(), any::<u32>(), any::<&ringraft_net::wire::AdminRequest>()); };
    || { let _: std::result::Result<std::string::String, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::blocking::BlockingClient>::status(any::<&ringraft_net::client_library::blocking::BlockingClient>(), any::<u64>(), any::<u16>()); };
    || { let _: ringraft_net::client_library::ExplainedError = <ringraft_net::client_library::blocking::BlockingClient>::explain(any::<&ringraft_net::client_library::blocking::BlockingClient>(), any::<ringraft_net::client_library::ClientError>()); };
    || { let _: std::result::Result<ringraft_net::client_library::ClusterInfo, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::blocking::BlockingClient>::info(any::<&ringraft_net::client_library::blocking::BlockingClient>()); };
}

fn ringraft_net_49() {
    || { let _: std::result::Result<ringraft_net::client_library::blocking::BlockingStream, ringraft_net::client_library::ConnectionError> = <ringraft_net::client_library::blocking::BlockingStream>::connect(any::<&str>(), any::<&ringraft_net::tls::Tls>(), any::<std::time::Duration>()); };
    || { let _: std::result::Result<(), ringraft_net::client_library::ConnectionError> = <ringraft_net::client_library::blocking::BlockingStream>::set_read_timeout(any::<&mut ringraft_net::client_library::blocking::BlockingStream>(), any::<std::time::Duration>()); };
    || { let _: std::result::Result<(), ringraft_net::client_library::ConnectionError> = <ringraft_net::client_library::blocking::BlockingStream>::send(any::<&mut ringraft_net::client_library::blocking::BlockingStream>(), any::<&[u8]>()); };
    || { let _: std::result::Result<(), ringraft_net::client_library::ConnectionError> = <ringraft_net::client_library::blocking::BlockingStream>::receive(any::<&mut ringraft_net::client_library::blocking::BlockingStream>(), any::<&mut ringraft_net::buffer::ReceiveBuffer>()); };
}

fn ringraft_net_50() {
    || { let _: std::result::Result<std::option::Option<ringraft_net::client::watch::WatchMessage>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::blocking::BlockingWatch>::next_within(any::<&mut ringraft_net::client_library::blocking::BlockingWatch>(), any::<std::time::Duration>()); };
    || { let _: &std::collections::BTreeMap<u32, u64> = <ringraft_net::client_library::blocking::BlockingWatch>::positions(any::<&ringraft_net::client_library::blocking::BlockingWatch>()); };
}

fn ringraft_net_51() {
    || { let _: std::result::Result<(ringraft_net::client_library::blocking::ShardConnection, ringraft_net::wire::Welcome), ringraft_net::client_library::ConnectionError> = <ringraft_net::client_library::blocking::ShardConnection>::open(any::<&str>(), any::<&ringraft_net::tls::Tls>(), any::<std::time::Duration>()); };
    || { let _: std::result::Result<(), ringraft_net::client_library::ConnectionError> = <ringraft_net::client_library::blocking::ShardConnection>::set_timeout(any::<&mut ringraft_net::client_library::blocking::ShardConnection>(), any::<std::time::Duration>()); };
    || { let _: std::result::Result<ringraft_net::wire::Reply, ringraft_net::client_library::ConnectionError> = <ringraft_net::client_library::blocking::ShardConnection>::request(any::<&mut ringraft_net::client_library::blocking::ShardConnection>(), any::<&ringraft_net::wire::Request>()); };
    || { let _: std::result::Result<ringraft_net::wire::AdminReply, ringraft_net::client_library::ConnectionError> = <ringraft_net::client_library::blocking::ShardConnection>::administrate(any::<&mut ringraft_net::client_library::blocking::ShardConnection>(), any::<&ringraft_net::wire::AdminRequest>()); };
    || { let _: std::result::Result<std::string::String, ringraft_net::client_library::ConnectionError> = <ringraft_net::client_library::blocking::ShardConnection>::status(any::<&mut ringraft_net::client_library::blocking::ShardConnection>()); };
}

fn ringraft_net_52() {
    || { let _: std::io::Result<std::vec::Vec<std::net::SocketAddr>> = ringraft_net::client_library::blocking::resolve_within(any::<&str>(), any::<std::time::Duration>()); };
}

fn ringraft_net_54() {
    || { let _: ringraft_net::client_library::core::Conversation = <ringraft_net::client_library::core::Conversation>::new(any::<ringraft_net::client_library::core::Destination>()); };
    || { let _: std::vec::Vec<u8> = <ringraft_net::client_library::core::Conversation>::take_outgoing(any::<&mut ringraft_net::client_library::core::Conversation>()); };
    || { let _: &mut ringraft_net::buffer::ReceiveBuffer = <ringraft_net::client_library::core::Conversation>::incoming(any::<&mut ringraft_net::client_library::core::Conversation>()); };
    || { let _: () = <ringraft_net::client_library::core::Conversation>::request(any::<&mut ringraft_net::client_library::core::Conversation>(), any::<&ringraft_net::wire::Request>()); };
    || { let _: () = <ringraft_net::client_library::core::Conversation>::administrate(any::<&mut ringraft_net::client_library::core::Conversation>(), any::<&ringraft_net::wire::AdminRequest>()); };
    || { let _: () = <ringraft_net::client_library::core::Conversation>::status(any::<&mut ringraft_net::client_library::core::Conversation>()); };
    || { let _: () = <ringraft_net::client_library::core::Conversation>::watch(any::<&mut ringraft_net::client_library::core::Conversation>(), any::<&ringraft_net::wire::WatchRequest>()); };
    || { let _: ringraft_net::client_library::core::Polled<ringraft_net::wire::Welcome> = <ringraft_net::client_library::core::Conversation>::poll_welcome(any::<&mut ringraft_net::client_library::core::Conversation>()); };
    || { let _: ringraft_net::client_library::core::Polled<ringraft_net::wire::Reply> = <ringraft_net::client_library::core::Conversation>::poll_reply(any::<&mut ringraft_net::client_library::core::Conversation>()); };
    || { let _: ringraft_net::client_library::core::Polled<ringraft_net::wire::AdminReply> = <ringraft_net::client_library::core::Conversation>::poll_admin_reply(any::<&mut ringraft_net::client_library::core::Conversation>()); };
    || { let _: ringraft_net::client_library::core::Polled<std::string::String> = <ringraft_net::client_library::core::Conversation>::poll_status(any::<&mut ringraft_net::client_library::core::Conversation>()); };
    || { let _: ringraft_net::client_library::core::Polled<ringraft_net::wire::WatchEvent> = <ringraft_net::client_library::core::Conversation>::poll_watch_event(any::<&mut ringraft_net::client_library::core::Conversation>()); };
}

fn ringraft_net_55() {
    || { let _: ringraft_net::client_library::core::Destination = <ringraft_net::client_library::core::Destination>::any_shard(any::<std::option::Option<[u8; 16]>>()); };
    || { let _: ringraft_net::client_library::core::Destination = <ringraft_net::client_library::core::Destination>::shard(any::<std::option::Option<[u8; 16]>>(), any::<u64>(), any::<u16>()); };
}

fn ringraft_net_56() {
    || { let _: ringraft_net::client_library::core::LeaderSearch = <ringraft_net::client_library::core::LeaderSearch>::new(any::<ringraft_net::wire::Topology>(), any::<u32>()); };
    || { let _: std::result::Result<(u64, std::string::String), ringraft_net::client_library::core::NoCandidate> = <ringraft_net::client_library::core::LeaderSearch>::candidate(any::<&ringraft_net::client_library::core::LeaderSearch>()); };
    || { let _: std::time::Duration = <ringraft_net::client_library::core::LeaderSearch>::redirected(any::<&mut ringraft_net::client_library::core::LeaderSearch>(), any::<u64>(), any::<std::option::Option<u64>>(), any::<ringraft_net::wire::Topology>()); };
    || { let _: std::time::Duration = <ringraft_net::client_library::core::LeaderSearch>::skip(any::<&mut ringraft_net::client_library::core::LeaderSearch>()); };
}

fn ringraft_net_57() {
    if let ringraft_net::client_library::core::NoCandidate::NoShard { node: it, .. } = any::<&ringraft_net::client_library::core::NoCandidate>() { let _: *const u64 = it; }
    if let ringraft_net::client_library::core::NoCandidate::NoShard { shard: it, .. } = any::<&ringraft_net::client_library::core::NoCandidate>() { let _: *const u16 = it; }
}

fn ringraft_net_59() {
    if let ringraft_net::client_library::core::ProtocolError::Handshake { 0: it, .. } = any::<&ringraft_net::client_library::core::ProtocolError>() { let _: *const ringraft_net::handshake::HandshakeError = it; }
    if let ringraft_net::client_library::core::ProtocolError::Frame { 0: it, .. } = any::<&ringraft_net::client_library::core::ProtocolError>() { let _: *const ringraft_net::frame::FrameError = it; }
    if let ringraft_net::client_library::core::ProtocolError::Wire { 0: it, .. } = any::<&ringraft_net::client_library::core::ProtocolError>() { let _: *const ringraft_net::wire::WireError = it; }
    if let ringraft_net::client_library::core::ProtocolError::WrongAnswer { call: it, .. } = any::<&ringraft_net::client_library::core::ProtocolError>() { let _: *const &str = it; }
    if let ringraft_net::client_library::core::ProtocolError::WrongAnswer { kind: it, .. } = any::<&ringraft_net::client_library::core::ProtocolError>() { let _: *const ringraft_net::frame::FrameKind = it; }
    || { let _: std::option::Option<ringraft_net::client_library::ClientError> = <ringraft_net::client_library::core::ProtocolError>::lasting_refusal(any::<&ringraft_net::client_library::core::ProtocolError>()); };
}

fn ringraft_net_60() {
    if let ringraft_net::client_library::core::WatchAction::Connect { 0: it, .. } = any::<&ringraft_net::client_library::core::WatchAction>() { let _: *const ringraft_net::client_library::core::WatchLinkId = it; }
    if let ringraft_net::client_library::core::WatchAction::Connect { 1: it, .. } = any::<&ringraft_net::client_library::core::WatchAction>() { let _: *const ringraft_net::client::Address = it; }
    if let ringraft_net::client_library::core::WatchAction::Connect { 2: it, .. } = any::<&ringraft_net::client_library::core::WatchAction>() { let _: *const ringraft_net::client_library::core::Destination = it; }
    if let ringraft_net::client_library::core::WatchAction::Send { 0: it, .. } = any::<&ringraft_net::client_library::core::WatchAction>() { let _: *const ringraft_net::client_library::core::WatchLinkId = it; }
    if let ringraft_net::client_library::core::WatchAction::Send { 1: it, .. } = any::<&ringraft_net::client_library::core::WatchAction>() { let _: *const ringraft_net::wire::WatchRequest = it; }
    if let ringraft_net::client_library::core::WatchAction::Close { 0: it, .. } = any::<&ringraft_net::client_library::core::WatchAction>() { let _: *const ringraft_net::client_library::core::WatchLinkId = it; }
    if let ringraft_net::client_library::core::WatchAction::RefreshTopology { fresh_us: it, .. } = any::<&ringraft_net::client_library::core::WatchAction>() { let _: *const u64 = it; }
    if let ringraft_net::client_library::core::WatchAction::Deliver { 0: it, .. } = any::<&ringraft_net::client_library::core::WatchAction>() { let _: *const ringraft_net::client::watch::WatchMessage = it; }
    if let ringraft_net::client_library::core::WatchAction::Deliver { 1: it, .. } = any::<&ringraft_net::client_library::core::WatchAction>() { let _: *const u64 = it; }
    if let ringraft_net::client_library::core::WatchAction::Advance { group: it, .. } = any::<&ringraft_net::client_library::core::WatchAction>() { let _: *const u32 = it; }
    if let ringraft_net::client_library::core::WatchAction::Advance { index: it, .. } = any::<&ringraft_net::client_library::core::WatchAction>() { let _: *const u64 = it; }
}

fn ringraft_net_62() {
    || { let _: ringraft_net::client_library::core::Watcher = <ringraft_net::client_library::core::Watcher>::new(any::<ringraft_net::client_library::ClusterInfo>(), any::<std::vec::Vec<u8>>(), any::<&ringraft_net::client::watch::WatchFrom>(), any::<u64>()); };
    || { let _: ringraft_net::client_library::core::Watcher = <ringraft_net::client_library::core::Watcher>::with_patience(any::<ringraft_net::client_library::core::Watcher>(), any::<u64>()); };
    || { let _: std::option::Option<ringraft_net::client_library::core::WatchAction> = <ringraft_net::client_library::core::Watcher>::poll_action(any::<&mut ringraft_net::client_library::core::Watcher>()); };
    || { let _: u64 = <ringraft_net::client_library::core::Watcher>::next_deadline_us(any::<&ringraft_net::client_library::core::Watcher>()); };
    || { let _: bool = <ringraft_net::client_library::core::Watcher>::needs_cluster_info(any::<&ringraft_net::client_library::core::Watcher>(), any::<u64>()); };
    || { let _: () = <ringraft_net::client_library::core::Watcher>::set_cluster_info(any::<&mut ringraft_net::client_library::core::Watcher>(), any::<ringraft_net::client_library::ClusterInfo>()); };
    || { let _: () = <ringraft_net::client_library::core::Watcher>::tick(any::<&mut ringraft_net::client_library::core::Watcher>(), any::<u64>()); };
    || { let _: std::result::Result<(), ringraft_net::client_library::ClientError> = <ringraft_net::client_library::core::Watcher>::receive(any::<&mut ringraft_net::client_library::core::Watcher>(), any::<ringraft_net::client_library::core::WatchLinkId>(), any::<ringraft_net::wire::WatchEvent>(), any::<u64>()); };
    || { let _: std::result::Result<(), ringraft_net::client_library::ClientError> = <ringraft_net::client_library::core::Watcher>::closed(any::<&mut ringraft_net::client_library::core::Watcher>(), any::<ringraft_net::client_library::core::WatchLinkId>(), any::<std::option::Option<ringraft_net::client_library::ClientError>>(), any::<u64>()); };
}

fn ringraft_net_63() {
    || { let _: std::vec::Vec<std::string::String> = ringraft_net::client_library::listed(any::<&[std::string::String]>()); };
}

fn ringraft_net_65() {
    async { let _: std::result::Result<ringraft_net::wire::AdminReply, ringraft_net::client_library::AdminError> = <ringraft_net::client_library::tokio::Client>::administrate(any::<&ringraft_net::client_library::tokio::Client>(), any::<u32>(), any::<&ringraft_net::wire::AdminRequest>()).await; };
    async { let _: std::result::Result<ringraft_net::client::tokio::Answer<ringraft_net::client_library::Value>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::tokio::Client>::command(any::<&ringraft_net::client_library::tokio::Client>(), any::<&[&[u8]]>()).await; };
    async { let _: std::result::Result<ringraft_net::client::tokio::Answer<i64>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::tokio::Client>::increment(any::<&ringraft_net::client_library::tokio::Client>(), any::<&[u8]>(), any::<i64>()).await; };
    async { let _: std::result::Result<ringraft_net::client::tokio::Answer<bool>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::tokio::Client>::put_if_absent_for(any::<&ringraft_net::client_library::tokio::Client>(), any::<&[u8]>(), any::<&[u8]>(), any::<std::time::Duration>()).await; };
    async { let _: std::result::Result<ringraft_net::client::tokio::Answer<std::option::Option<std::vec::Vec<ringraft_net::client_library::Value>>>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::tokio::Client>::commands(any::<&ringraft_net::client_library::tokio::Client>(), any::<&[(&[u8], u64)]>(), any::<&[&[&[u8]]]>()).await; };
    async { let _: std::result::Result<ringraft_net::client::tokio::Answer<bool>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::tokio::Client>::put(any::<&ringraft_net::client_library::tokio::Client>(), any::<std::vec::Vec<u8>>(), any::<std::vec::Vec<u8>>()).await; };
    async { let _: std::result::Result<ringraft_net::client::tokio::Answer<std::option::Option<std::vec::Vec<u8>>>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::tokio::Client>::get(any::<&ringraft_net::client_library::tokio::Client>(), any::<std::vec::Vec<u8>>()).await; };
    async { let _: std::result::Result<ringraft_net::client::tokio::Answer<std::option::Option<std::vec::Vec<u8>>>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::tokio::Client>::get_stale(any::<&ringraft_net::client_library::tokio::Client>(), any::<std::vec::Vec<u8>>()).await; };
    async { let _: std::result::Result<ringraft_net::client::tokio::Answer<std::option::Option<std::vec::Vec<u8>>>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::tokio::Client>::get_with(any::<&ringraft_net::client_library::tokio::Client>(), any::<std::vec::Vec<u8>>(), any::<ringraft_net::wire::Consistency>(), any::<u32>()).await; };
    async { let _: std::result::Result<ringraft_net::client::tokio::Answer<bool>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::tokio::Client>::delete(any::<&ringraft_net::client_library::tokio::Client>(), any::<std::vec::Vec<u8>>()).await; };
    async { let _: std::result::Result<ringraft_net::client::tokio::Answer<std::result::Result<(), std::option::Option<std::vec::Vec<u8>>>>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::tokio::Client>::compare_and_set(any::<&ringraft_net::client_library::tokio::Client>(), any::<std::vec::Vec<u8>>(), any::<std::option::Option<std::vec::Vec<u8>>>(), any::<std::vec::Vec<u8>>()).await; };
    async { let _: std::result::Result<ringraft_net::client::RangePage, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::tokio::Client>::range(any::<&ringraft_net::client_library::tokio::Client>(), any::<&ringraft_net::client::RangeQuery>()).await; };
    async { let _: std::result::Result<ringraft_net::client::RangePage, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::tokio::Client>::prefix(any::<&ringraft_net::client_library::tokio::Client>(), any::<std::vec::Vec<u8>>(), any::<u32>()).await; };
    async { let _: std::result::Result<ringraft_net::client::RangePage, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::tokio::Client>::range_with(any::<&ringraft_net::client_library::tokio::Client>(), any::<&ringraft_net::client::RangeQuery>(), any::<ringraft_net::wire::Consistency>(), any::<u32>()).await; };
    async { let _: std::result::Result<ringraft_net::client::tokio::Answer<std::option::Option<ringraft_net::client::KeyValue>>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::tokio::Client>::get_versioned(any::<&ringraft_net::client_library::tokio::Client>(), any::<std::vec::Vec<u8>>(), any::<ringraft_net::wire::Consistency>(), any::<u32>()).await; };
    async { let _: std::result::Result<ringraft_net::client::tokio::Answer<ringraft_net::client::tokio::VersionCompared>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::tokio::Client>::compare_version_and_set(any::<&ringraft_net::client_library::tokio::Client>(), any::<std::vec::Vec<u8>>(), any::<u64>(), any::<std::vec::Vec<u8>>()).await; };
    async { let _: std::result::Result<ringraft_net::client::tokio::Answer<ringraft_net::client::tokio::VersionCompared>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::tokio::Client>::compare_version_and_delete(any::<&ringraft_net::client_library::tokio::Client>(), any::<std::vec::Vec<u8>>(), any::<u64>()).await; };
    async { let _: std::result::Result<ringraft_net::client_library::tokio::WatchStream, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::tokio::Client>::watch(any::<&ringraft_net::client_library::tokio::Client>(), any::<std::vec::Vec<u8>>(), any::<ringraft_net::client::watch::WatchFrom>()).await; };
    async { let _: std::result::Result<ringraft_net::client_library::tokio::WatchStream, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::tokio::Client>::watch_within(any::<&ringraft_net::client_library::tokio::Client>(), any::<std::vec::Vec<u8>>(), any::<ringraft_net::client::watch::WatchFrom>(), any::<std::time::Duration>()).await; };
    || { let _: std::result::Result<ringraft_net::client_library::tokio::Client, ringraft_net::client::OptionsError> = <ringraft_net::client_library::tokio::Client>::start(any::<ringraft_net::client_library::Options>()); };
    async { let _: std::result::Result<ringraft_net::client::tokio::Answer<std::vec::Vec<ringraft_net::wire::OperationResult>>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::tokio::Client>::request(any::<&ringraft_net::client_library::tokio::Client>(), any::<std::vec::Vec<ringraft_net::wire::Operation>>(), any::<ringraft_net::wire::Consistency>()).await; };
    async { let _: std::result::Result<ringraft_net::client::tokio::Answer<std::vec::Vec<ringraft_net::wire::OperationResult>>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::tokio::Client>::request_within(any::<&ringraft_net::client_library::tokio::Client>(), any::<std::vec::Vec<ringraft_net::wire::Operation>>(), any::<ringraft_net::wire::Consistency>(), any::<std::option::Option<std::time::Duration>>()).await; };
    async { let _: std::result::Result<ringraft_net::client::tokio::Answer<std::vec::Vec<ringraft_net::wire::OperationResult>>, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::tokio::Client>::request_with(any::<&ringraft_net::client_library::tokio::Client>(), any::<std::vec::Vec<ringraft_net::wire::Operation>>(), any::<ringraft_net::wire::Consistency>(), any::<u32>(), any::<std::option::Option<std::time::Duration>>()).await; };
    async { let _: std::result::Result<std::string::String, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::tokio::Client>::status(any::<&ringraft_net::client_library::tokio::Client>(), any::<u64>(), any::<u16>()).await; };
    async { let _: std::result::Result<ringraft_net::client_library::ClusterInfo, ringraft_net::client_library::ClientError> = <ringraft_net::client_library::tokio::Client>::info(any::<&ringraft_net::client_library::tokio::Client>()).await; };
    async { let _: ringraft_net::client_library::ExplainedError = <ringraft_net::client_library::tokio::Client>::explain(any::<&ringraft_net::client_library::tokio::Client>(), any::<ringraft_net::client_library::ClientError>()).await; };
    async { let _: std::result::Result<(), ringraft_net::client_library::ExplainedError> = <ringraft_net::client_library::tokio::Client>::explained(any::<&ringraft_net::client_library::tokio::Client>(), any::<std::result::Result<(), ringraft_net::client_library::ClientError>>()).await; };
}

fn ringraft_net_66() {
    if let ringraft_net::client_library::tokio::ConnectError::Options { 0: it, .. } = any::<&ringraft_net::client_library::tokio::ConnectError>() { let _: *const ringraft_net::client::OptionsError = it; }
    if let ringraft_net::client_library::tokio::ConnectError::Resolve { 0: it, .. } = any::<&ringraft_net::client_library::tokio::ConnectError>() { let _: *const std::io::Error = it; }
    if let ringraft_net::client_library::tokio::ConnectError::Thread { 0: it, .. } = any::<&ringraft_net::client_library::tokio::ConnectError>() { let _: *const std::io::Error = it; }
    if let ringraft_net::client_library::tokio::ConnectError::NoAnswer { within: it, .. } = any::<&ringraft_net::client_library::tokio::ConnectError>() { let _: *const std::time::Duration = it; }
    if let ringraft_net::client_library::tokio::ConnectError::NoAnswer { problem: it, .. } = any::<&ringraft_net::client_library::tokio::ConnectError>() { let _: *const std::option::Option<std::string::String> = it; }
    if let ringraft_net::client_library::tokio::ConnectError::Refused { 0: it, .. } = any::<&ringraft_net::client_library::tokio::ConnectError>() { let _: *const ringraft_net::client_library::ClientError = it; }
}

fn ringraft_net_67() {
    if let ringraft_net::client_library::tokio::Connector { cluster: it, .. } = any::<&ringraft_net::client_library::tokio::Connector>() { let _: *const std::option::Option<[u8; 16]> = it; }
    if let ringraft_net::client_library::tokio::Connector { tls: it, .. } = any::<&ringraft_net::client_library::tokio::Connector>() { let _: *const ringraft_net::tls::Tls = it; }
    if let ringraft_net::client_library::tokio::Connector { timeout: it, .. } = any::<&ringraft_net::client_library::tokio::Connector>() { let _: *const std::time::Duration = it; }
    async { let _: std::result::Result<(ringraft_net::client_library::tokio::ShardConnection, ringraft_net::wire::Welcome), ringraft_net::client_library::AdminError> = <ringraft_net::client_library::tokio::Connector>::open(any::<&ringraft_net::client_library::tokio::Connector>(), any::<&str>()).await; };
    async { let _: std::result::Result<ringraft_net::wire::AdminReply, ringraft_net::client_library::AdminError> = <ringraft_net::client_library::tokio::Connector>::ask_leader(any::<&ringraft_net::client_library::tokio::Connector>(), any::<ringraft_net::wire::Topology>(), any::<u32>(), any::<&ringraft_net::wire::AdminRequest>(), any::<_>()).await; };
}

fn ringraft_net_68() {
    async { let _: std::result::Result<ringraft_net::wire::Reply, ringraft_net::client_library::ConnectionError> = <ringraft_net::client_library::tokio::ShardConnection>::request(any::<&mut ringraft_net::client_library::tokio::ShardConnection>(), any::<&ringraft_net::wire::Request>()).await; };
    async { let _: std::result::Result<ringraft_net::wire::AdminReply, ringraft_net::client_library::ConnectionError> = <ringraft_net::client_library::tokio::ShardConnection>::administrate(any::<&mut ringraft_net::client_library::tokio::ShardConnection>(), any::<&ringraft_net::wire::AdminRequest>()).await; };
    async { let _: std::result::Result<std::string::String, ringraft_net::client_library::ConnectionError> = <ringraft_net::client_library::tokio::ShardConnection>::status(any::<&mut ringraft_net::client_library::tokio::ShardConnection>()).await; };
}

fn ringraft_net_69() {
    async { let _: std::option::Option<std::result::Result<ringraft_net::client::watch::WatchMessage, ringraft_net::client_library::ClientError>> = <ringraft_net::client_library::tokio::WatchStream>::next(any::<&mut ringraft_net::client_library::tokio::WatchStream>()).await; };
    || { let _: &std::collections::BTreeMap<u32, u64> = <ringraft_net::client_library::tokio::WatchStream>::positions(any::<&ringraft_net::client_library::tokio::WatchStream>()); };
}

fn ringraft_net_72() {
    if let ringraft_net::frame::Frame { kind: it, .. } = any::<&ringraft_net::frame::Frame>() { let _: *const ringraft_net::frame::FrameKind = it; }
    if let ringraft_net::frame::Frame { correlation: it, .. } = any::<&ringraft_net::frame::Frame>() { let _: *const u32 = it; }
    if let ringraft_net::frame::Frame { head: it, .. } = any::<&ringraft_net::frame::Frame>() { let _: *const &[u8] = it; }
    if let ringraft_net::frame::Frame { tail: it, .. } = any::<&ringraft_net::frame::Frame>() { let _: *const &[u8] = it; }
    if let ringraft_net::frame::Frame { total_bytes: it, .. } = any::<&ringraft_net::frame::Frame>() { let _: *const usize = it; }
}

fn ringraft_net_73() {
    if let ringraft_net::frame::FrameError::Magic { found: it, .. } = any::<&ringraft_net::frame::FrameError>() { let _: *const u16 = it; }
    if let ringraft_net::frame::FrameError::Version { found: it, .. } = any::<&ringraft_net::frame::FrameError>() { let _: *const u8 = it; }
    if let ringraft_net::frame::FrameError::HeaderChecksum { stored: it, .. } = any::<&ringraft_net::frame::FrameError>() { let _: *const u32 = it; }
    if let ringraft_net::frame::FrameError::HeaderChecksum { computed: it, .. } = any::<&ringraft_net::frame::FrameError>() { let _: *const u32 = it; }
    if let ringraft_net::frame::FrameError::Kind { found: it, .. } = any::<&ringraft_net::frame::FrameError>() { let _: *const u8 = it; }
    if let ringraft_net::frame::FrameError::TooLarge { bytes: it, .. } = any::<&ringraft_net::frame::FrameError>() { let _: *const u64 = it; }
    if let ringraft_net::frame::FrameError::TooLarge { bytes_max: it, .. } = any::<&ringraft_net::frame::FrameError>() { let _: *const usize = it; }
    if let ringraft_net::frame::FrameError::HeadChecksum { stored: it, .. } = any::<&ringraft_net::frame::FrameError>() { let _: *const u32 = it; }
    if let ringraft_net::frame::FrameError::HeadChecksum { computed: it, .. } = any::<&ringraft_net::frame::FrameError>() { let _: *const u32 = it; }
    || { let _: bool = <ringraft_net::frame::FrameError>::is_retryable(any::<&ringraft_net::frame::FrameError>()); };
    || { let _: bool = <ringraft_net::frame::FrameError>::is_fatal(any::<&ringraft_net::frame::FrameError>()); };
}

fn ringraft_net_74() {
    let _: &[ringraft_net::frame::FrameKind; 24] = &<ringraft_net::frame::FrameKind>::ALL;
}

fn ringraft_net_75() {
    || { let _: usize = <ringraft_net::frame::FrameWriter>::frame_bytes(any::<&ringraft_net::frame::FrameWriter>()); };
    || { let _: &mut std::vec::Vec<u8> = <ringraft_net::frame::FrameWriter>::bytes(any::<&mut ringraft_net::frame::FrameWriter>()); };
    || { let _: () = <ringraft_net::frame::FrameWriter>::end_head(any::<&mut ringraft_net::frame::FrameWriter>()); };
    || { let _: usize = <ringraft_net::frame::FrameWriter>::finish(any::<ringraft_net::frame::FrameWriter>()); };
}

fn ringraft_net_76() {
    let _: &usize = &ringraft_net::frame::HEADER_BYTES;
}

fn ringraft_net_77() {
    let _: &u16 = &ringraft_net::frame::MAGIC;
}

fn ringraft_net_78() {
    let _: &u8 = &ringraft_net::frame::VERSION;
}

fn ringraft_net_79() {
    || { let _: ringraft_net::frame::FrameWriter = ringraft_net::frame::begin(any::<&mut std::vec::Vec<u8>>(), any::<ringraft_net::frame::FrameKind>(), any::<u32>()); };
}

fn ringraft_net_80() {
    || { let _: std::result::Result<usize, ringraft_net::frame::FrameError> = ringraft_net::frame::bytes_needed(any::<&[u8]>(), any::<&ringraft_net::client_library::Limits>()); };
}

fn ringraft_net_81() {
    || { let _: std::result::Result<std::option::Option<ringraft_net::frame::Frame>, ringraft_net::frame::FrameError> = ringraft_net::frame::parse(any::<&[u8]>(), any::<&ringraft_net::client_library::Limits>()); };
}

fn ringraft_net_82() {
    || { let _: () = ringraft_net::frame::set_correlation(any::<&mut [u8]>(), any::<u32>()); };
}

fn ringraft_net_84() {
    || { let _: std::io::Result<ringraft_net::glommio::Connection> = <ringraft_net::glommio::Connection>::new(any::<_>(), any::<&ringraft_net::socket::SocketOptions>()); };
    || { let _: std::io::Result<()> = <ringraft_net::glommio::Connection>::configure(any::<&ringraft_net::glommio::Connection>(), any::<&ringraft_net::socket::SocketOptions>()); };
    || { let _: () = <ringraft_net::glommio::Connection>::with_descriptor(any::<&ringraft_net::glommio::Connection>(), any::<fn(std::os::fd::BorrowedFd) -> ()>()); };
    async { let _: std::io::Result<()> = <ringraft_net::glommio::Connection>::secure(any::<&ringraft_net::glommio::Connection>(), any::<ringraft_net::tls::Session>(), any::<&mut ringraft_net::buffer::ReceiveBuffer>()).await; };
    || { let _: std::option::Option<ringraft_net::tls::Proven> = <ringraft_net::glommio::Connection>::proven(any::<&ringraft_net::glommio::Connection>()); };
    || { let _: bool = <ringraft_net::glommio::Connection>::has_tls(any::<&ringraft_net::glommio::Connection>()); };
    || { let _: std::io::Result<std::net::SocketAddr> = <ringraft_net::glommio::Connection>::peer_address(any::<&ringraft_net::glommio::Connection>()); };
    || { let _: std::io::Result<std::net::SocketAddr> = <ringraft_net::glommio::Connection>::local_address(any::<&ringraft_net::glommio::Connection>()); };
    async { let _: std::io::Result<usize> = <ringraft_net::glommio::Connection>::read_some(any::<&ringraft_net::glommio::Connection>(), any::<&mut ringraft_net::buffer::ReceiveBuffer>(), any::<usize>()).await; };
    || { let _: std::io::Result<std::option::Option<usize>> = <ringraft_net::glommio::Connection>::read_now(any::<&ringraft_net::glommio::Connection>(), any::<&mut ringraft_net::buffer::ReceiveBuffer>(), any::<usize>()); };
    async { let _: std::io::Result<usize> = <ringraft_net::glommio::Connection>::read_once(any::<&ringraft_net::glommio::Connection>(), any::<&mut ringraft_net::buffer::ReceiveBuffer>(), any::<usize>()).await; };
    async { let _: std::io::Result<()> = <ringraft_net::glommio::Connection>::write_all(any::<&ringraft_net::glommio::Connection>(), any::<&[u8]>()).await; };
    async { let _: std::io::Result<usize> = <ringraft_net::glommio::Connection>::write_now(any::<&ringraft_net::glommio::Connection>(), any::<&[u8]>()).await; };
    || { let _: () = <ringraft_net::glommio::Connection>::half_close(any::<&ringraft_net::glommio::Connection>()); };
    || { let _: () = <ringraft_net::glommio::Connection>::close(any::<&ringraft_net::glommio::Connection>()); };
}

fn ringraft_net_85() {
    async { let _: std::io::Result<ringraft_net::glommio::Connection> = ringraft_net::glommio::accept(any::<&_>(), any::<&ringraft_net::socket::SocketOptions>()).await; };
}

fn ringraft_net_86() {
    async { let _: std::io::Result<ringraft_net::glommio::Connection> = ringraft_net::glommio::connect(any::<std::net::SocketAddr>(), any::<std::time::Duration>(), any::<&ringraft_net::socket::SocketOptions>()).await; };
}

fn ringraft_net_87() {
    || { let _: std::io::Result<_> = ringraft_net::glommio::listen(any::<std::net::SocketAddr>()); };
}

fn ringraft_net_89() {
    let _: &[u8; 16] = &ringraft_net::handshake::ANY_CLUSTER;
}

fn ringraft_net_90() {
    let _: &u64 = &ringraft_net::handshake::ANY_NODE;
}

fn ringraft_net_91() {
    let _: &u16 = &ringraft_net::handshake::ANY_SHARD;
}

fn ringraft_net_92() {
    if let ringraft_net::handshake::Accepted { hello: it, .. } = any::<&ringraft_net::handshake::Accepted>() { let _: *const ringraft_net::wire::Hello = it; }
    if let ringraft_net::handshake::Accepted { introduction: it, .. } = any::<&ringraft_net::handshake::Accepted>() { let _: *const std::option::Option<ringraft_net::wire::Introduction> = it; }
    if let ringraft_net::handshake::Accepted { consumed: it, .. } = any::<&ringraft_net::handshake::Accepted>() { let _: *const usize = it; }
}

fn ringraft_net_93() {
    || { let _: ringraft_net::handshake::Acceptor = <ringraft_net::handshake::Acceptor>::new(any::<&ringraft_net::handshake::Identity>()); };
    || { let _: ringraft_net::handshake::Acceptor = <ringraft_net::handshake::Acceptor>::proven(any::<ringraft_net::handshake::Acceptor>(), any::<std::option::Option<&ringraft_net::tls::Proven>>()); };
    || { let _: std::result::Result<std::option::Option<ringraft_net::handshake::Accepted>, ringraft_net::handshake::HandshakeError> = <ringraft_net::handshake::Acceptor>::receive(any::<&ringraft_net::handshake::Acceptor>(), any::<&[u8]>(), any::<fn() -> ringraft_net::wire::Topology>(), any::<&mut std::vec::Vec<u8>>()); };
}

fn ringraft_net_94() {
    || { let _: ringraft_net::handshake::Dialer = <ringraft_net::handshake::Dialer>::peer(any::<&ringraft_net::handshake::Identity>(), any::<u64>(), any::<u16>()); };
    || { let _: ringraft_net::handshake::Dialer = <ringraft_net::handshake::Dialer>::client(any::<[u8; 16]>(), any::<u64>(), any::<u16>()); };
    || { let _: ringraft_net::handshake::Dialer = <ringraft_net::handshake::Dialer>::probe(any::<[u8; 16]>(), any::<u16>()); };
    || { let _: () = <ringraft_net::handshake::Dialer>::start(any::<&ringraft_net::handshake::Dialer>(), any::<&mut std::vec::Vec<u8>>()); };
    || { let _: std::result::Result<std::option::Option<(ringraft_net::wire::Welcome, usize)>, ringraft_net::handshake::HandshakeError> = <ringraft_net::handshake::Dialer>::receive(any::<&ringraft_net::handshake::Dialer>(), any::<&[u8]>()); };
}

fn ringraft_net_95() {
    if let ringraft_net::handshake::HandshakeError::Frame { 0: it, .. } = any::<&ringraft_net::handshake::HandshakeError>() { let _: *const ringraft_net::frame::FrameError = it; }
    if let ringraft_net::handshake::HandshakeError::Wire { 0: it, .. } = any::<&ringraft_net::handshake::HandshakeError>() { let _: *const ringraft_net::wire::WireError = it; }
    if let ringraft_net::handshake::HandshakeError::Mismatch { 0: it, .. } = any::<&ringraft_net::handshake::HandshakeError>() { let _: *const ringraft_net::wire::Refused = it; }
    if let ringraft_net::handshake::HandshakeError::WantsOther { by: it, .. } = any::<&ringraft_net::handshake::HandshakeError>() { let _: *const u64 = it; }
    if let ringraft_net::handshake::HandshakeError::WantsOther { refused: it, .. } = any::<&ringraft_net::handshake::HandshakeError>() { let _: *const ringraft_net::wire::Refused = it; }
    if let ringraft_net::handshake::HandshakeError::Refused { 0: it, .. } = any::<&ringraft_net::handshake::HandshakeError>() { let _: *const ringraft_net::wire::Refused = it; }
    || { let _: bool = <ringraft_net::handshake::HandshakeError>::is_retryable(any::<&ringraft_net::handshake::HandshakeError>()); };
    || { let _: bool = <ringraft_net::handshake::HandshakeError>::is_of_version(any::<&ringraft_net::handshake::HandshakeError>()); };
    || { let _: bool = <ringraft_net::handshake::HandshakeError>::is_fatal(any::<&ringraft_net::handshake::HandshakeError>()); };
}

fn ringraft_net_96() {
    if let ringraft_net::handshake::Identity { cluster: it, .. } = any::<&ringraft_net::handshake::Identity>() { let _: *const [u8; 16] = it; }
    if let ringraft_net::handshake::Identity { node: it, .. } = any::<&ringraft_net::handshake::Identity>() { let _: *const u64 = it; }
    if let ringraft_net::handshake::Identity { shard: it, .. } = any::<&ringraft_net::handshake::Identity>() { let _: *const u16 = it; }
    if let ringraft_net::handshake::Identity { config_digest: it, .. } = any::<&ringraft_net::handshake::Identity>() { let _: *const u64 = it; }
    if let ringraft_net::handshake::Identity { members: it, .. } = any::<&ringraft_net::handshake::Identity>() { let _: *const std::vec::Vec<u64> = it; }
    if let ringraft_net::handshake::Identity { removed: it, .. } = any::<&ringraft_net::handshake::Identity>() { let _: *const std::vec::Vec<u64> = it; }
    if let ringraft_net::handshake::Identity { introduction: it, .. } = any::<&ringraft_net::handshake::Identity>() { let _: *const ringraft_net::wire::Introduction = it; }
    if let ringraft_net::handshake::Identity { instances: it, .. } = any::<&ringraft_net::handshake::Identity>() { let _: *const std::vec::Vec<(u64, u64)> = it; }
    if let ringraft_net::handshake::Identity { founds_alone: it, .. } = any::<&ringraft_net::handshake::Identity>() { let _: *const bool = it; }
    if let ringraft_net::handshake::Identity { knows_all: it, .. } = any::<&ringraft_net::handshake::Identity>() { let _: *const bool = it; }
}

fn ringraft_net_97() {
    || { let _: std::string::String = ringraft_net::hex(any::<&[u8]>()); };
}

fn ringraft_net_100() {
    let _: &usize = &ringraft_net::limits::ACCESS_BYTES_MAX;
}

fn ringraft_net_101() {
    let _: &usize = &ringraft_net::limits::ADDRESS_BYTES_MAX;
}

fn ringraft_net_102() {
    let _: &usize = &ringraft_net::limits::CLIENT_FRAME_BYTES_MAX;
}

fn ringraft_net_103() {
    let _: &usize = &ringraft_net::limits::ENTRY_TIMES_MAX;
}

fn ringraft_net_104() {
    let _: &usize = &ringraft_net::limits::HANDSHAKE_FRAME_BYTES_MAX;
}

fn ringraft_net_105() {
    let _: &usize = &ringraft_net::limits::KEY_BYTES_MAX;
}

fn ringraft_net_106() {
    let _: &usize = &ringraft_net::limits::NODES_MAX;
}

fn ringraft_net_107() {
    let _: &usize = &ringraft_net::limits::OPERATIONS_MAX;
}

fn ringraft_net_108() {
    let _: &usize = &ringraft_net::limits::PEER_FRAME_BYTES_MAX;
}

fn ringraft_net_109() {
    let _: &usize = &ringraft_net::limits::RANGE_BYTES_MAX;
}

fn ringraft_net_110() {
    let _: &usize = &ringraft_net::limits::RANGE_KEYS_MAX;
}

fn ringraft_net_111() {
    let _: &usize = &ringraft_net::limits::SETTINGS_MAX;
}

fn ringraft_net_112() {
    let _: &usize = &ringraft_net::limits::SHARDS_MAX;
}

fn ringraft_net_113() {
    let _: &usize = &ringraft_net::limits::SNAPSHOT_PIECE_BYTES_MAX;
}

fn ringraft_net_114() {
    let _: &usize = &ringraft_net::limits::TEXT_BYTES_MAX;
}

fn ringraft_net_115() {
    let _: &usize = &ringraft_net::limits::TOPOLOGY_BYTES_MAX;
}

fn ringraft_net_116() {
    let _: &usize = &ringraft_net::limits::VALUE_BYTES_MAX;
}

fn ringraft_net_117() {
    let _: &usize = &ringraft_net::limits::WATCH_BYTES_MAX;
}

fn ringraft_net_118() {
    let _: &usize = &ringraft_net::limits::WATCH_EVENTS_MAX;
}

fn ringraft_net_120() {
    || { let _: ringraft_net::link::Backoff = <ringraft_net::link::Backoff>::new(any::<std::time::Duration>(), any::<std::time::Duration>(), any::<u64>()); };
    || { let _: u64 = <ringraft_net::link::Backoff>::next_us(any::<&mut ringraft_net::link::Backoff>()); };
    || { let _: std::time::Duration = <ringraft_net::link::Backoff>::next_pause(any::<&mut ringraft_net::link::Backoff>()); };
    || { let _: () = <ringraft_net::link::Backoff>::reset(any::<&mut ringraft_net::link::Backoff>()); };
    || { let _: u32 = <ringraft_net::link::Backoff>::attempts(any::<&ringraft_net::link::Backoff>()); };
}

fn ringraft_net_121() {
    || { let _: ringraft_net::link::Outgoing = <ringraft_net::link::Outgoing>::new(any::<usize>()); };
    || { let _: bool = <ringraft_net::link::Outgoing>::push(any::<&mut ringraft_net::link::Outgoing>(), any::<fn(&mut std::vec::Vec<u8>)>()); };
    || { let _: usize = <ringraft_net::link::Outgoing>::bytes(any::<&ringraft_net::link::Outgoing>()); };
    || { let _: bool = <ringraft_net::link::Outgoing>::is_empty(any::<&ringraft_net::link::Outgoing>()); };
    || { let _: std::option::Option<std::vec::Vec<u8>> = <ringraft_net::link::Outgoing>::take(any::<&mut ringraft_net::link::Outgoing>()); };
    || { let _: () = <ringraft_net::link::Outgoing>::give_back(any::<&mut ringraft_net::link::Outgoing>(), any::<std::vec::Vec<u8>>()); };
    || { let _: () = <ringraft_net::link::Outgoing>::disconnected(any::<&mut ringraft_net::link::Outgoing>()); };
    || { let _: bool = <ringraft_net::link::Outgoing>::take_overflow(any::<&mut ringraft_net::link::Outgoing>()); };
    || { let _: ringraft_net::link::OutgoingStatistics = <ringraft_net::link::Outgoing>::statistics(any::<&ringraft_net::link::Outgoing>()); };
}

fn ringraft_net_122() {
    if let ringraft_net::link::OutgoingStatistics { frames: it, .. } = any::<&ringraft_net::link::OutgoingStatistics>() { let _: *const u64 = it; }
    if let ringraft_net::link::OutgoingStatistics { bytes: it, .. } = any::<&ringraft_net::link::OutgoingStatistics>() { let _: *const u64 = it; }
    if let ringraft_net::link::OutgoingStatistics { dropped_frames: it, .. } = any::<&ringraft_net::link::OutgoingStatistics>() { let _: *const u64 = it; }
    if let ringraft_net::link::OutgoingStatistics { dropped_bytes: it, .. } = any::<&ringraft_net::link::OutgoingStatistics>() { let _: *const u64 = it; }
    if let ringraft_net::link::OutgoingStatistics { sends: it, .. } = any::<&ringraft_net::link::OutgoingStatistics>() { let _: *const u64 = it; }
}

fn ringraft_net_123() {
    || { let _: u64 = ringraft_net::link::ceiling_us(any::<u64>(), any::<u64>(), any::<u32>()); };
}

fn ringraft_net_124() {
    || { let _: u64 = ringraft_net::link::jittered_us(any::<u64>(), any::<&mut _>()); };
}

fn ringraft_net_126() {
    if let ringraft_net::pending::PendingConnection { link: it, .. } = any::<&ringraft_net::pending::PendingConnection<()>>() { let _: *const () = it; }
    if let ringraft_net::pending::PendingConnection { from: it, .. } = any::<&ringraft_net::pending::PendingConnection<()>>() { let _: *const std::net::IpAddr = it; }
}

fn ringraft_net_127() {
    || { let _: u64 = <ringraft_net::pending::PendingConnections<()>>::add(any::<&mut ringraft_net::pending::PendingConnections<()>>(), any::<()>(), any::<std::net::IpAddr>(), any::<u64>()); };
    || { let _: () = <ringraft_net::pending::PendingConnections<()>>::begin(any::<&mut ringraft_net::pending::PendingConnections<()>>(), any::<u64>()); };
    || { let _: () = <ringraft_net::pending::PendingConnections<()>>::remove(any::<&mut ringraft_net::pending::PendingConnections<()>>(), any::<u64>()); };
    || { let _: bool = <ringraft_net::pending::PendingConnections<()>>::is_empty(any::<&ringraft_net::pending::PendingConnections<()>>()); };
    || { let _: std::option::Option<ringraft_net::pending::PendingConnection<()>> = <ringraft_net::pending::PendingConnections<()>>::take_overdue(any::<&mut ringraft_net::pending::PendingConnections<()>>(), any::<u64>()); };
    || { let _: std::option::Option<ringraft_net::pending::PendingConnection<()>> = <ringraft_net::pending::PendingConnections<()>>::take_of(any::<&mut ringraft_net::pending::PendingConnections<()>>(), any::<std::net::IpAddr>(), any::<u64>()); };
}

fn ringraft_net_129() {
    let _: &usize = &ringraft_net::redis::ARGUMENTS_MAX;
}

fn ringraft_net_130() {
    || { let _: () = <ringraft_net::redis::Answer>::append(any::<ringraft_net::redis::Answer>(), any::<&ringraft_net::wire::OutcomeRef>(), any::<u16>(), any::<ringraft_net::redis::Version>(), any::<&mut std::vec::Vec<u8>>()); };
}

fn ringraft_net_131() {
    || { let _: std::result::Result<ringraft_net::redis::Read, ringraft_net::redis::ProtocolError> = <ringraft_net::redis::Arguments>::read(any::<&mut ringraft_net::redis::Arguments>(), any::<&[u8]>(), any::<usize>()); };
    || { let _: ringraft_net::redis::Words = <ringraft_net::redis::Arguments>::words(any::<&ringraft_net::redis::Arguments>(), any::<&[u8]>()); };
}

fn ringraft_net_132() {
    let _: &u8 = &ringraft_net::redis::FIRST_BYTE;
}

fn ringraft_net_133() {
    if let ringraft_net::redis::ProtocolError::Unexpected { expected: it, .. } = any::<&ringraft_net::redis::ProtocolError>() { let _: *const u8 = it; }
    if let ringraft_net::redis::ProtocolError::Unexpected { found: it, .. } = any::<&ringraft_net::redis::ProtocolError>() { let _: *const u8 = it; }
    if let ringraft_net::redis::ProtocolError::TooLong { bytes_max: it, .. } = any::<&ringraft_net::redis::ProtocolError>() { let _: *const usize = it; }
}

fn ringraft_net_134() {
    let _: &&str = &ringraft_net::redis::REDIS_VERSION;
}

fn ringraft_net_135() {
    if let ringraft_net::redis::Read::Whole { 0: it, .. } = any::<&ringraft_net::redis::Read>() { let _: *const usize = it; }
    if let ringraft_net::redis::Read::Part { 0: it, .. } = any::<&ringraft_net::redis::Read>() { let _: *const usize = it; }
}

fn ringraft_net_136() {
    || { let _: bool = <ringraft_net::redis::Strings>::is_whole(any::<ringraft_net::redis::Strings>()); };
    || { let _: usize = <ringraft_net::redis::Strings>::len(any::<&ringraft_net::redis::Strings>()); };
    || { let _: bool = <ringraft_net::redis::Strings>::is_empty(any::<&ringraft_net::redis::Strings>()); };
}

fn ringraft_net_138() {
    let _: &&str = &ringraft_net::redis::WRONG_TYPE;
}

fn ringraft_net_139() {
    || { let _: usize = <ringraft_net::redis::Words>::len(any::<&ringraft_net::redis::Words>()); };
    || { let _: bool = <ringraft_net::redis::Words>::is_empty(any::<&ringraft_net::redis::Words>()); };
    || { let _: std::option::Option<&[u8]> = <ringraft_net::redis::Words>::get(any::<&ringraft_net::redis::Words>(), any::<usize>()); };
    || { let _: &[u8] = <ringraft_net::redis::Words>::text(any::<&ringraft_net::redis::Words>()); };
    || { let _: _ = <ringraft_net::redis::Words>::from(any::<&ringraft_net::redis::Words>(), any::<usize>()); };
}

fn ringraft_net_140() {
    || { let _: bool = ringraft_net::redis::begins(any::<&[u8]>()); };
}

fn ringraft_net_142() {
    || { let _: ringraft_net::redis::collection::Built = <ringraft_net::redis::collection::Built>::new(any::<ringraft_net::redis::collection::Kind>()); };
    || { let _: () = <ringraft_net::redis::collection::Built>::push(any::<&mut ringraft_net::redis::collection::Built>(), any::<&[u8]>()); };
    || { let _: () = <ringraft_net::redis::collection::Built>::push_all(any::<&mut ringraft_net::redis::collection::Built>(), any::<ringraft_net::redis::collection::Parts>()); };
    || { let _: bool = <ringraft_net::redis::collection::Built>::is_empty(any::<&ringraft_net::redis::collection::Built>()); };
    || { let _: &[u8] = <ringraft_net::redis::collection::Built>::value(any::<&ringraft_net::redis::collection::Built>()); };
}

fn ringraft_net_143() {
    || { let _: std::option::Option<ringraft_net::redis::collection::Kind> = <ringraft_net::redis::collection::Kind>::of(any::<&[u8]>()); };
    || { let _: &str = <ringraft_net::redis::collection::Kind>::name(any::<ringraft_net::redis::collection::Kind>()); };
}

fn ringraft_net_144() {
    || { let _: ringraft_net::redis::collection::Parts = <ringraft_net::redis::collection::Parts>::of(any::<&[u8]>()); };
    || { let _: _ = <ringraft_net::redis::collection::Parts>::pairs(any::<ringraft_net::redis::collection::Parts>()); };
}

fn ringraft_net_146() {
    let _: &&[ringraft_net::redis::commands::Command] = &ringraft_net::redis::commands::COMMANDS;
}

fn ringraft_net_148() {
    if let ringraft_net::redis::commands::Command { name: it, .. } = any::<&ringraft_net::redis::commands::Command>() { let _: *const &str = it; }
    if let ringraft_net::redis::commands::Command { arity: it, .. } = any::<&ringraft_net::redis::commands::Command>() { let _: *const i32 = it; }
    if let ringraft_net::redis::commands::Command { keys: it, .. } = any::<&ringraft_net::redis::commands::Command>() { let _: *const (i32, i32, i32) = it; }
    if let ringraft_net::redis::commands::Command { counted: it, .. } = any::<&ringraft_net::redis::commands::Command>() { let _: *const i32 = it; }
    if let ringraft_net::redis::commands::Command { verb: it, .. } = any::<&ringraft_net::redis::commands::Command>() { let _: *const ringraft_net::redis::commands::Verb = it; }
    if let ringraft_net::redis::commands::Command { since: it, .. } = any::<&ringraft_net::redis::commands::Command>() { let _: *const u16 = it; }
    || { let _: bool = <ringraft_net::redis::commands::Command>::takes(any::<&ringraft_net::redis::commands::Command>(), any::<usize>()); };
    || { let _: bool = <ringraft_net::redis::commands::Command>::reads(any::<&ringraft_net::redis::commands::Command>()); };
    || { let _: bool = <ringraft_net::redis::commands::Command>::is_about_group(any::<&ringraft_net::redis::commands::Command>()); };
    || { let _: bool = <ringraft_net::redis::commands::Command>::blocks(any::<&ringraft_net::redis::commands::Command>()); };
    || { let _: ringraft_net::redis::commands::Class = <ringraft_net::redis::commands::Command>::class(any::<&ringraft_net::redis::commands::Command>(), any::<std::vec::IntoIter<&[u8]>>()); };
}

fn ringraft_net_149() {
    let _: &ringraft_net::redis::commands::Command = &ringraft_net::redis::commands::FLUSH_KEYS;
}

fn ringraft_net_151() {
    || { let _: std::option::Option<&ringraft_net::redis::commands::Command> = ringraft_net::redis::commands::find(any::<&[u8]>()); };
}

fn ringraft_net_152() {
    || { let _: std::option::Option<&ringraft_net::redis::commands::Command> = ringraft_net::redis::commands::find_logged(any::<&[u8]>()); };
}

fn ringraft_net_153() {
    || { let _: bool = ringraft_net::redis::commands::is_blind(any::<&[u8]>()); };
}

fn ringraft_net_154() {
    || { let _: _ = ringraft_net::redis::commands::keys(any::<&[u8]>()); };
}

fn ringraft_net_155() {
    || { let _: std::option::Option<(&ringraft_net::redis::commands::Command, ringraft_net::redis::Strings)> = ringraft_net::redis::commands::parse(any::<&[u8]>()); };
}

fn ringraft_net_156() {
    || { let _: std::result::Result<f64, &str> = ringraft_net::redis::commands::wait_s(any::<&ringraft_net::redis::commands::Command>(), any::<&ringraft_net::redis::Words>()); };
}

fn ringraft_net_157() {
    || { let _: std::string::String = ringraft_net::redis::commands::wrong_count(any::<&[u8]>()); };
}

fn ringraft_net_158() {
    || { let _: std::string::String = ringraft_net::redis::error_of(any::<&ringraft_net::wire::OutcomeRef>(), any::<u16>()); };
}

fn ringraft_net_159() {
    || { let _: std::result::Result<std::option::Option<ringraft_net::tls::Token>, ringraft_net::tls::TokenError> = ringraft_net::redis::first_token(any::<&[u8]>()); };
}

fn ringraft_net_161() {
    || { let _: () = ringraft_net::redis::reply::array(any::<&mut std::vec::Vec<u8>>(), any::<usize>()); };
}

fn ringraft_net_162() {
    || { let _: () = ringraft_net::redis::reply::big_number(any::<&mut std::vec::Vec<u8>>(), any::<&str>()); };
}

fn ringraft_net_163() {
    || { let _: () = ringraft_net::redis::reply::bulk(any::<&mut std::vec::Vec<u8>>(), any::<&[u8]>()); };
}

fn ringraft_net_164() {
    || { let _: std::vec::Vec<u8> = ringraft_net::redis::reply::command(any::<&[&[u8]]>()); };
}

fn ringraft_net_165() {
    || { let _: std::string::String = ringraft_net::redis::reply::decimal(any::<f64>()); };
}

fn ringraft_net_166() {
    || { let _: () = ringraft_net::redis::reply::double(any::<&mut std::vec::Vec<u8>>(), any::<f64>()); };
}

fn ringraft_net_167() {
    || { let _: () = ringraft_net::redis::reply::error(any::<&mut std::vec::Vec<u8>>(), any::<&str>()); };
}

fn ringraft_net_168() {
    || { let _: () = ringraft_net::redis::reply::integer(any::<&mut std::vec::Vec<u8>>(), any::<i64>()); };
}

fn ringraft_net_169() {
    || { let _: () = ringraft_net::redis::reply::map(any::<&mut std::vec::Vec<u8>>(), any::<usize>(), any::<ringraft_net::redis::Version>()); };
}

fn ringraft_net_170() {
    || { let _: () = ringraft_net::redis::reply::null(any::<&mut std::vec::Vec<u8>>(), any::<ringraft_net::redis::Version>()); };
}

fn ringraft_net_171() {
    || { let _: () = ringraft_net::redis::reply::null_array(any::<&mut std::vec::Vec<u8>>(), any::<ringraft_net::redis::Version>()); };
}

fn ringraft_net_172() {
    || { let _: () = ringraft_net::redis::reply::pairs(any::<&mut std::vec::Vec<u8>>(), any::<usize>()); };
}

fn ringraft_net_173() {
    || { let _: () = ringraft_net::redis::reply::set(any::<&mut std::vec::Vec<u8>>(), any::<usize>()); };
}

fn ringraft_net_174() {
    || { let _: () = ringraft_net::redis::reply::simple(any::<&mut std::vec::Vec<u8>>(), any::<&str>()); };
}

fn ringraft_net_175() {
    || { let _: () = ringraft_net::redis::reply::translated(any::<&mut std::vec::Vec<u8>>(), any::<&[u8]>(), any::<ringraft_net::redis::Version>()); };
}

fn ringraft_net_176() {
    || { let _: () = ringraft_net::redis::reply::verbatim(any::<&mut std::vec::Vec<u8>>(), any::<&[u8]>(), any::<&[u8]>()); };
}

fn ringraft_net_178() {
    || { let _: std::vec::Vec<u8> = ringraft_net::redis::respell::command(any::<&[&[u8]]>()); };
}

fn ringraft_net_179() {
    || { let _: bool = ringraft_net::redis::respell::may_change(any::<ringraft_net::redis::commands::Verb>()); };
}

fn ringraft_net_180() {
    || { let _: std::option::Option<ringraft_net::redis::Strings> = ringraft_net::redis::strings(any::<&[u8]>()); };
}

fn ringraft_net_181() {
    || { let _: std::option::Option<ringraft_net::tls::Token> = ringraft_net::redis::token_in(any::<&ringraft_net::redis::Words>()); };
}

fn ringraft_net_183() {
    let _: &u16 = &ringraft_net::slots::SLOTS;
}

fn ringraft_net_184() {
    || { let _: u32 = ringraft_net::slots::group_of_key(any::<&[u8]>(), any::<u32>()); };
}

fn ringraft_net_185() {
    || { let _: u32 = ringraft_net::slots::group_of_slot(any::<u16>(), any::<u32>()); };
}

fn ringraft_net_186() {
    || { let _: &[u8] = ringraft_net::slots::hash_tag(any::<&[u8]>()); };
}

fn ringraft_net_187() {
    || { let _: u16 = ringraft_net::slots::shard_of_group(any::<u32>(), any::<u16>()); };
}

fn ringraft_net_188() {
    || { let _: u16 = ringraft_net::slots::slot(any::<&[u8]>()); };
}

fn ringraft_net_189() {
    || { let _: (u16, u16) = ringraft_net::slots::slots_of_group(any::<u32>(), any::<u32>()); };
}

fn ringraft_net_193() {
    if let ringraft_net::socket::SocketOptions { nodelay: it, .. } = any::<&ringraft_net::socket::SocketOptions>() { let _: *const bool = it; }
    if let ringraft_net::socket::SocketOptions { keepalive: it, .. } = any::<&ringraft_net::socket::SocketOptions>() { let _: *const std::option::Option<std::time::Duration> = it; }
    if let ringraft_net::socket::SocketOptions { keepalive_probes: it, .. } = any::<&ringraft_net::socket::SocketOptions>() { let _: *const u32 = it; }
    if let ringraft_net::socket::SocketOptions { user_timeout: it, .. } = any::<&ringraft_net::socket::SocketOptions>() { let _: *const std::option::Option<std::time::Duration> = it; }
    if let ringraft_net::socket::SocketOptions { send_buffer_bytes: it, .. } = any::<&ringraft_net::socket::SocketOptions>() { let _: *const std::option::Option<usize> = it; }
    if let ringraft_net::socket::SocketOptions { receive_buffer_bytes: it, .. } = any::<&ringraft_net::socket::SocketOptions>() { let _: *const std::option::Option<usize> = it; }
}

fn ringraft_net_195() {
    || { let _: std::net::IpAddr = ringraft_net::socket::source(any::<std::net::IpAddr>()); };
}

fn ringraft_net_198() {
    let _: &usize = &ringraft_net::text::FILE_BYTES_MAX;
}

fn ringraft_net_199() {
    let _: &usize = &ringraft_net::text::LINE_BYTES_MAX;
}

fn ringraft_net_200() {
    || { let _: ringraft_net::text::Lines<std::fs::File> = <ringraft_net::text::Lines<std::fs::File>>::new(any::<std::fs::File>(), any::<std::option::Option<ringraft_net::text::Encoding>>()); };
    || { let _: u64 = <ringraft_net::text::Lines<std::fs::File>>::number(any::<&ringraft_net::text::Lines<std::fs::File>>()); };
    || { let _: u64 = <ringraft_net::text::Lines<std::fs::File>>::bytes_read(any::<&ringraft_net::text::Lines<std::fs::File>>()); };
    || { let _: bool = <ringraft_net::text::Lines<std::fs::File>>::is_unicode(any::<&ringraft_net::text::Lines<std::fs::File>>()); };
    || { let _: std::io::Result<&[u8]> = <ringraft_net::text::Lines<std::fs::File>>::peek(any::<&mut ringraft_net::text::Lines<std::fs::File>>()); };
    || { let _: std::io::Result<std::option::Option<std::vec::Vec<u8>>> = <ringraft_net::text::Lines<std::fs::File>>::next_line(any::<&mut ringraft_net::text::Lines<std::fs::File>>(), any::<bool>()); };
}

fn ringraft_net_201() {
    || { let _: std::string::String = ringraft_net::text::ascii(any::<&[u8]>()); };
}

fn ringraft_net_202() {
    || { let _: std::io::Result<std::vec::Vec<u8>> = ringraft_net::text::bytes(any::<std::fs::File>(), any::<usize>()); };
}

fn ringraft_net_203() {
    || { let _: std::string::String = ringraft_net::text::explained(any::<String>(), any::<&str>()); };
}

fn ringraft_net_204() {
    || { let _: bool = ringraft_net::text::is_plain_start(any::<&[u8]>()); };
}

fn ringraft_net_205() {
    || { let _: (std::string::String, bool) = ringraft_net::text::of_line(any::<&[u8]>()); };
}

fn ringraft_net_206() {
    || { let _: std::io::Result<std::string::String> = ringraft_net::text::read(any::<&std::path::Path>(), any::<usize>()); };
}

fn ringraft_net_207() {
    || { let _: std::io::Result<(std::string::String, std::option::Option<u64>)> = ringraft_net::text::read_with_guess(any::<&std::path::Path>(), any::<usize>()); };
}

fn ringraft_net_209() {
    || { let _: std::result::Result<ringraft_net::tls::Dialing, ringraft_net::tls::KeysError> = <ringraft_net::tls::Dialing>::with_token(any::<[u8; 16]>(), any::<&std::path::Path>(), any::<ringraft_net::tls::Token>()); };
}

fn ringraft_net_210() {
    let _: &u8 = &ringraft_net::tls::FIRST_BYTE;
}

fn ringraft_net_211() {
    if let ringraft_net::tls::Files { certificate: it, .. } = any::<&ringraft_net::tls::Files>() { let _: *const std::path::PathBuf = it; }
    if let ringraft_net::tls::Files { key: it, .. } = any::<&ringraft_net::tls::Files>() { let _: *const std::path::PathBuf = it; }
    if let ringraft_net::tls::Files { authorities: it, .. } = any::<&ringraft_net::tls::Files>() { let _: *const std::path::PathBuf = it; }
}

fn ringraft_net_212() {
    let _: &std::time::Duration = &ringraft_net::tls::GRACE;
}

fn ringraft_net_213() {
    || { let _: std::result::Result<ringraft_net::tls::Keys, ringraft_net::tls::KeysError> = <ringraft_net::tls::Keys>::read(any::<[u8; 16]>(), any::<&ringraft_net::tls::Files>()); };
    || { let _: u64 = <ringraft_net::tls::Keys>::expires(any::<&ringraft_net::tls::Keys>()); };
    || { let _: u64 = <ringraft_net::tls::Keys>::chain_expires(any::<&ringraft_net::tls::Keys>()); };
    || { let _: u64 = <ringraft_net::tls::Keys>::own_expires(any::<&ringraft_net::tls::Keys>()); };
    || { let _: std::result::Result<(), &str> = <ringraft_net::tls::Keys>::check_dialing(any::<&ringraft_net::tls::Keys>()); };
    || { let _: std::result::Result<(), &str> = <ringraft_net::tls::Keys>::check_serving(any::<&ringraft_net::tls::Keys>()); };
    || { let _: bool = <ringraft_net::tls::Keys>::is_of_cluster(any::<&ringraft_net::tls::Keys>()); };
    || { let _: bool = <ringraft_net::tls::Keys>::have_own_of(any::<&ringraft_net::tls::Keys>(), any::<&ringraft_net::tls::Keys>()); };
    || { let _: bool = <ringraft_net::tls::Keys>::are_as(any::<&ringraft_net::tls::Keys>(), any::<&ringraft_net::tls::Keys>()); };
    || { let _: bool = <ringraft_net::tls::Keys>::is_of_node(any::<&ringraft_net::tls::Keys>(), any::<u64>()); };
}

fn ringraft_net_214() {
    if let ringraft_net::tls::KeysError::Read { path: it, .. } = any::<&ringraft_net::tls::KeysError>() { let _: *const std::path::PathBuf = it; }
    if let ringraft_net::tls::KeysError::Read { error: it, .. } = any::<&ringraft_net::tls::KeysError>() { let _: *const std::io::Error = it; }
    if let ringraft_net::tls::KeysError::Readable { path: it, .. } = any::<&ringraft_net::tls::KeysError>() { let _: *const std::path::PathBuf = it; }
    if let ringraft_net::tls::KeysError::Content { path: it, .. } = any::<&ringraft_net::tls::KeysError>() { let _: *const std::path::PathBuf = it; }
    if let ringraft_net::tls::KeysError::Content { problem: it, .. } = any::<&ringraft_net::tls::KeysError>() { let _: *const std::string::String = it; }
}

fn ringraft_net_215() {
    || { let _: &str = <ringraft_net::tls::Mode>::name(any::<ringraft_net::tls::Mode>()); };
}

fn ringraft_net_217() {
    || { let _: ringraft_net::tls::Proven = <ringraft_net::tls::Proven>::named(any::<Vec<std::string::String>>()); };
    || { let _: std::option::Option<std::time::Duration> = <ringraft_net::tls::Proven>::time_left(any::<&ringraft_net::tls::Proven>(), any::<std::time::SystemTime>()); };
    || { let _: bool = <ringraft_net::tls::Proven>::has_ended(any::<&ringraft_net::tls::Proven>(), any::<std::time::SystemTime>()); };
    || { let _: &std::sync::Arc<[std::string::String]> = <ringraft_net::tls::Proven>::names(any::<&ringraft_net::tls::Proven>()); };
    || { let _: bool = <ringraft_net::tls::Proven>::is_node(any::<&ringraft_net::tls::Proven>(), any::<[u8; 16]>(), any::<u64>()); };
}

fn ringraft_net_218() {
    || { let _: std::io::Result<ringraft_net::tls::Session> = <ringraft_net::tls::Session>::accepting(any::<&ringraft_net::tls::Keys>()); };
    || { let _: std::io::Result<ringraft_net::tls::Session> = <ringraft_net::tls::Session>::dialing(any::<&ringraft_net::tls::Dialing>(), any::<std::option::Option<u64>>()); };
    || { let _: bool = <ringraft_net::tls::Session>::is_greeting(any::<&ringraft_net::tls::Session>()); };
    || { let _: std::option::Option<ringraft_net::tls::Proven> = <ringraft_net::tls::Session>::proven(any::<&ringraft_net::tls::Session>()); };
    || { let _: std::io::Result<bool> = <ringraft_net::tls::Session>::open(any::<&mut ringraft_net::tls::Session>(), any::<&mut ringraft_net::buffer::ReceiveBuffer>(), any::<&mut ringraft_net::buffer::ReceiveBuffer>()); };
    || { let _: std::io::Result<()> = <ringraft_net::tls::Session>::seal(any::<&mut ringraft_net::tls::Session>(), any::<&[u8]>(), any::<&mut std::vec::Vec<u8>>()); };
    || { let _: std::io::Result<()> = <ringraft_net::tls::Session>::take_sealed(any::<&mut ringraft_net::tls::Session>(), any::<&mut std::vec::Vec<u8>>()); };
}

fn ringraft_net_219() {
    || { let _: ringraft_net::tls::Tls = <ringraft_net::tls::Tls>::of_client(any::<ringraft_net::tls::Dialing>()); };
    || { let _: () = <ringraft_net::tls::Tls>::set(any::<&ringraft_net::tls::Tls>(), any::<ringraft_net::tls::Mode>(), any::<std::option::Option<ringraft_net::tls::Keys>>()); };
    || { let _: () = <ringraft_net::tls::Tls>::take_tokens(any::<&ringraft_net::tls::Tls>(), any::<bool>()); };
    || { let _: ringraft_net::tls::Mode = <ringraft_net::tls::Tls>::mode(any::<&ringraft_net::tls::Tls>()); };
    || { let _: std::option::Option<ringraft_net::tls::Keys> = <ringraft_net::tls::Tls>::keys(any::<&ringraft_net::tls::Tls>()); };
    || { let _: ringraft_net::tls::Plain = <ringraft_net::tls::Tls>::count_plain(any::<&ringraft_net::tls::Tls>()); };
    || { let _: (u64, u64) = <ringraft_net::tls::Tls>::plain(any::<&ringraft_net::tls::Tls>()); };
    || { let _: std::io::Result<std::option::Option<ringraft_net::tls::Session>> = <ringraft_net::tls::Tls>::accepting(any::<&ringraft_net::tls::Tls>()); };
    || { let _: std::io::Result<std::option::Option<ringraft_net::tls::Session>> = <ringraft_net::tls::Tls>::dialing(any::<&ringraft_net::tls::Tls>(), any::<std::option::Option<u64>>()); };
    || { let _: std::option::Option<(_, _, std::vec::Vec<u8>)> = <ringraft_net::tls::Tls>::connector(any::<&ringraft_net::tls::Tls>()); };
    || { let _: std::option::Option<_> = <ringraft_net::tls::Tls>::http_acceptor(any::<&ringraft_net::tls::Tls>()); };
}

fn ringraft_net_220() {
    || { let _: std::io::Result<ringraft_net::tls::Token> = <ringraft_net::tls::Token>::create(any::<u64>()); };
    || { let _: std::result::Result<ringraft_net::tls::Token, ringraft_net::tls::TokenError> = <ringraft_net::tls::Token>::parse(any::<&str>()); };
    || { let _: &str = <ringraft_net::tls::Token>::secret(any::<&ringraft_net::tls::Token>()); };
    || { let _: u64 = <ringraft_net::tls::Token>::ends(any::<&ringraft_net::tls::Token>()); };
    || { let _: std::string::String = <ringraft_net::tls::Token>::hash(any::<&ringraft_net::tls::Token>()); };
    || { let _: std::result::Result<ringraft_net::tls::Proven, ringraft_net::tls::TokenError> = <ringraft_net::tls::Token>::proven(any::<&ringraft_net::tls::Token>(), any::<std::time::SystemTime>()); };
    || { let _: std::result::Result<std::option::Option<(ringraft_net::tls::Proven, usize)>, ringraft_net::tls::TokenError> = <ringraft_net::tls::Token>::first_of(any::<&[u8]>(), any::<std::time::SystemTime>()); };
}

fn ringraft_net_222() {
    || { let _: std::result::Result<(), ringraft_net::tls::KeysError> = ringraft_net::tls::check_private(any::<&std::path::Path>()); };
}

fn ringraft_net_223() {
    || { let _: std::io::Error = ringraft_net::tls::explained(any::<std::io::Error>()); };
}

fn ringraft_net_224() {
    || { let _: bool = ringraft_net::tls::is_host(any::<&str>()); };
}

fn ringraft_net_225() {
    || { let _: std::string::String = ringraft_net::tls::name(any::<[u8; 16]>(), any::<std::option::Option<u64>>()); };
}

fn ringraft_net_226() {
    || { let _: std::string::String = ringraft_net::tls::name_of_token(any::<&str>()); };
}

fn ringraft_net_227() {
    || { let _: std::option::Option<ringraft_net::tls::Proven> = ringraft_net::tls::proven(any::<&_>()); };
}

fn ringraft_net_228() {
    || { let _: std::result::Result<_, ringraft_net::tls::KeysError> = ringraft_net::tls::read_key(any::<&std::path::Path>()); };
}

fn ringraft_net_229() {
    || { let _: std::option::Option<&str> = ringraft_net::tls::token_of_name(any::<&str>()); };
}

fn ringraft_net_231() {
    || { let _: bool = <ringraft_net::wire::AdminRefusal>::is_retryable(any::<ringraft_net::wire::AdminRefusal>()); };
}

fn ringraft_net_232() {
    if let ringraft_net::wire::AdminReply::Transferred { group: it, .. } = any::<&ringraft_net::wire::AdminReply>() { let _: *const u32 = it; }
    if let ringraft_net::wire::AdminReply::Transferred { leader: it, .. } = any::<&ringraft_net::wire::AdminReply>() { let _: *const u64 = it; }
    if let ringraft_net::wire::AdminReply::Transferred { term: it, .. } = any::<&ringraft_net::wire::AdminReply>() { let _: *const u64 = it; }
    if let ringraft_net::wire::AdminReply::NotLeader { group: it, .. } = any::<&ringraft_net::wire::AdminReply>() { let _: *const u32 = it; }
    if let ringraft_net::wire::AdminReply::NotLeader { leader: it, .. } = any::<&ringraft_net::wire::AdminReply>() { let _: *const std::option::Option<u64> = it; }
    if let ringraft_net::wire::AdminReply::Moved { group: it, .. } = any::<&ringraft_net::wire::AdminReply>() { let _: *const u32 = it; }
    if let ringraft_net::wire::AdminReply::Moved { shard: it, .. } = any::<&ringraft_net::wire::AdminReply>() { let _: *const u16 = it; }
    if let ringraft_net::wire::AdminReply::Refused { code: it, .. } = any::<&ringraft_net::wire::AdminReply>() { let _: *const ringraft_net::wire::AdminRefusal = it; }
    if let ringraft_net::wire::AdminReply::Refused { message: it, .. } = any::<&ringraft_net::wire::AdminReply>() { let _: *const std::string::String = it; }
    if let ringraft_net::wire::AdminReply::SnapshotTaken { group: it, .. } = any::<&ringraft_net::wire::AdminReply>() { let _: *const u32 = it; }
    if let ringraft_net::wire::AdminReply::SnapshotTaken { index: it, .. } = any::<&ringraft_net::wire::AdminReply>() { let _: *const u64 = it; }
    if let ringraft_net::wire::AdminReply::Topology { text: it, .. } = any::<&ringraft_net::wire::AdminReply>() { let _: *const std::string::String = it; }
    if let ringraft_net::wire::AdminReply::Topology { shared: it, .. } = any::<&ringraft_net::wire::AdminReply>() { let _: *const std::vec::Vec<(std::string::String, std::string::String)> = it; }
    if let ringraft_net::wire::AdminReply::Reloaded { changed: it, .. } = any::<&ringraft_net::wire::AdminReply>() { let _: *const std::vec::Vec<(std::string::String, std::string::String)> = it; }
    if let ringraft_net::wire::AdminReply::Reloaded { restart: it, .. } = any::<&ringraft_net::wire::AdminReply>() { let _: *const std::vec::Vec<std::string::String> = it; }
    if let ringraft_net::wire::AdminReply::Times { node: it, .. } = any::<&ringraft_net::wire::AdminReply>() { let _: *const u64 = it; }
    if let ringraft_net::wire::AdminReply::Times { entries: it, .. } = any::<&ringraft_net::wire::AdminReply>() { let _: *const std::vec::Vec<ringraft_net::wire::EntryTimes> = it; }
    if let ringraft_net::wire::AdminReply::Access { text: it, .. } = any::<&ringraft_net::wire::AdminReply>() { let _: *const std::string::String = it; }
    if let ringraft_net::wire::AdminReply::SnapshotPiece { file_bytes: it, .. } = any::<&ringraft_net::wire::AdminReply>() { let _: *const u64 = it; }
    if let ringraft_net::wire::AdminReply::SnapshotPiece { bytes: it, .. } = any::<&ringraft_net::wire::AdminReply>() { let _: *const std::vec::Vec<u8> = it; }
    || { let _: usize = <ringraft_net::wire::AdminReply>::append_frame(any::<&ringraft_net::wire::AdminReply>(), any::<&mut std::vec::Vec<u8>>(), any::<u32>()); };
}

fn ringraft_net_233() {
    if let ringraft_net::wire::AdminRequest::Transfer { group: it, .. } = any::<&ringraft_net::wire::AdminRequest>() { let _: *const u32 = it; }
    if let ringraft_net::wire::AdminRequest::Transfer { to: it, .. } = any::<&ringraft_net::wire::AdminRequest>() { let _: *const u64 = it; }
    if let ringraft_net::wire::AdminRequest::Snapshot { group: it, .. } = any::<&ringraft_net::wire::AdminRequest>() { let _: *const u32 = it; }
    if let ringraft_net::wire::AdminRequest::AddNode { node: it, .. } = any::<&ringraft_net::wire::AdminRequest>() { let _: *const u64 = it; }
    if let ringraft_net::wire::AdminRequest::AddNode { addresses: it, .. } = any::<&ringraft_net::wire::AdminRequest>() { let _: *const std::vec::Vec<std::string::String> = it; }
    if let ringraft_net::wire::AdminRequest::AddNode { instance: it, .. } = any::<&ringraft_net::wire::AdminRequest>() { let _: *const u64 = it; }
    if let ringraft_net::wire::AdminRequest::RemoveNode { node: it, .. } = any::<&ringraft_net::wire::AdminRequest>() { let _: *const u64 = it; }
    if let ringraft_net::wire::AdminRequest::ReplaceNode { old: it, .. } = any::<&ringraft_net::wire::AdminRequest>() { let _: *const u64 = it; }
    if let ringraft_net::wire::AdminRequest::ReplaceNode { node: it, .. } = any::<&ringraft_net::wire::AdminRequest>() { let _: *const u64 = it; }
    if let ringraft_net::wire::AdminRequest::ReplaceNode { addresses: it, .. } = any::<&ringraft_net::wire::AdminRequest>() { let _: *const std::vec::Vec<std::string::String> = it; }
    if let ringraft_net::wire::AdminRequest::ReplaceNode { instance: it, .. } = any::<&ringraft_net::wire::AdminRequest>() { let _: *const u64 = it; }
    if let ringraft_net::wire::AdminRequest::SetAccess { text: it, .. } = any::<&ringraft_net::wire::AdminRequest>() { let _: *const std::string::String = it; }
    if let ringraft_net::wire::AdminRequest::ReadSnapshot { group: it, .. } = any::<&ringraft_net::wire::AdminRequest>() { let _: *const u32 = it; }
    if let ringraft_net::wire::AdminRequest::ReadSnapshot { index: it, .. } = any::<&ringraft_net::wire::AdminRequest>() { let _: *const u64 = it; }
    if let ringraft_net::wire::AdminRequest::ReadSnapshot { offset: it, .. } = any::<&ringraft_net::wire::AdminRequest>() { let _: *const u64 = it; }
    || { let _: usize = <ringraft_net::wire::AdminRequest>::append_frame(any::<&ringraft_net::wire::AdminRequest>(), any::<&mut std::vec::Vec<u8>>(), any::<u32>()); };
}

fn ringraft_net_234() {
    || { let _: ringraft_net::wire::Consistency = <ringraft_net::wire::ArchivedConsistency>::to_native(any::<ringraft_net::wire::ArchivedConsistency>()); };
}

fn ringraft_net_235() {
    if let ringraft_net::wire::ArchivedHeartbeatAnswers { sent_us: it, .. } = any::<&ringraft_net::wire::ArchivedHeartbeatAnswers>() { let _: *const _ = it; }
    if let ringraft_net::wire::ArchivedHeartbeatAnswers { shield_us: it, .. } = any::<&ringraft_net::wire::ArchivedHeartbeatAnswers>() { let _: *const _ = it; }
    if let ringraft_net::wire::ArchivedHeartbeatAnswers { groups: it, .. } = any::<&ringraft_net::wire::ArchivedHeartbeatAnswers>() { let _: *const _ = it; }
    || { let _: _ = <ringraft_net::wire::ArchivedHeartbeatAnswers>::answers(any::<&ringraft_net::wire::ArchivedHeartbeatAnswers>()); };
}

fn ringraft_net_236() {
    if let ringraft_net::wire::ArchivedHeartbeats { sent_us: it, .. } = any::<&ringraft_net::wire::ArchivedHeartbeats>() { let _: *const _ = it; }
    if let ringraft_net::wire::ArchivedHeartbeats { groups: it, .. } = any::<&ringraft_net::wire::ArchivedHeartbeats>() { let _: *const _ = it; }
    || { let _: _ = <ringraft_net::wire::ArchivedHeartbeats>::heartbeats(any::<&ringraft_net::wire::ArchivedHeartbeats>()); };
}

fn ringraft_net_237() {
    if let ringraft_net::wire::ArchivedOperation::Put { key: it, .. } = any::<&ringraft_net::wire::ArchivedOperation>() { let _: *const _ = it; }
    if let ringraft_net::wire::ArchivedOperation::Put { value: it, .. } = any::<&ringraft_net::wire::ArchivedOperation>() { let _: *const _ = it; }
    if let ringraft_net::wire::ArchivedOperation::Get { key: it, .. } = any::<&ringraft_net::wire::ArchivedOperation>() { let _: *const _ = it; }
    if let ringraft_net::wire::ArchivedOperation::Delete { key: it, .. } = any::<&ringraft_net::wire::ArchivedOperation>() { let _: *const _ = it; }
    if let ringraft_net::wire::ArchivedOperation::CompareAndSet { key: it, .. } = any::<&ringraft_net::wire::ArchivedOperation>() { let _: *const _ = it; }
    if let ringraft_net::wire::ArchivedOperation::CompareAndSet { expected: it, .. } = any::<&ringraft_net::wire::ArchivedOperation>() { let _: *const _ = it; }
    if let ringraft_net::wire::ArchivedOperation::CompareAndSet { value: it, .. } = any::<&ringraft_net::wire::ArchivedOperation>() { let _: *const _ = it; }
    if let ringraft_net::wire::ArchivedOperation::OpenSession { group: it, .. } = any::<&ringraft_net::wire::ArchivedOperation>() { let _: *const _ = it; }
    if let ringraft_net::wire::ArchivedOperation::CompareVersion { key: it, .. } = any::<&ringraft_net::wire::ArchivedOperation>() { let _: *const _ = it; }
    if let ringraft_net::wire::ArchivedOperation::CompareVersion { version: it, .. } = any::<&ringraft_net::wire::ArchivedOperation>() { let _: *const _ = it; }
    if let ringraft_net::wire::ArchivedOperation::CompareVersion { value: it, .. } = any::<&ringraft_net::wire::ArchivedOperation>() { let _: *const _ = it; }
    if let ringraft_net::wire::ArchivedOperation::Range { group: it, .. } = any::<&ringraft_net::wire::ArchivedOperation>() { let _: *const _ = it; }
    if let ringraft_net::wire::ArchivedOperation::Range { start: it, .. } = any::<&ringraft_net::wire::ArchivedOperation>() { let _: *const _ = it; }
    if let ringraft_net::wire::ArchivedOperation::Range { end: it, .. } = any::<&ringraft_net::wire::ArchivedOperation>() { let _: *const _ = it; }
    if let ringraft_net::wire::ArchivedOperation::Range { limit: it, .. } = any::<&ringraft_net::wire::ArchivedOperation>() { let _: *const _ = it; }
    if let ringraft_net::wire::ArchivedOperation::Range { keys_only: it, .. } = any::<&ringraft_net::wire::ArchivedOperation>() { let _: *const _ = it; }
    if let ringraft_net::wire::ArchivedOperation::Command { group: it, .. } = any::<&ringraft_net::wire::ArchivedOperation>() { let _: *const _ = it; }
    if let ringraft_net::wire::ArchivedOperation::Command { text: it, .. } = any::<&ringraft_net::wire::ArchivedOperation>() { let _: *const _ = it; }
    if let ringraft_net::wire::ArchivedOperation::Check { key: it, .. } = any::<&ringraft_net::wire::ArchivedOperation>() { let _: *const _ = it; }
    if let ringraft_net::wire::ArchivedOperation::Check { version: it, .. } = any::<&ringraft_net::wire::ArchivedOperation>() { let _: *const _ = it; }
    if let ringraft_net::wire::ArchivedOperation::Clock { unix_ms: it, .. } = any::<&ringraft_net::wire::ArchivedOperation>() { let _: *const _ = it; }
    || { let _: ringraft_net::wire::OperationRef = <ringraft_net::wire::ArchivedOperation>::as_operation_ref(any::<&ringraft_net::wire::ArchivedOperation>()); };
}

fn ringraft_net_238() {
    if let ringraft_net::wire::ArchivedOperationResult::Put { replaced: it, .. } = any::<&ringraft_net::wire::ArchivedOperationResult>() { let _: *const _ = it; }
    if let ringraft_net::wire::ArchivedOperationResult::Value { 0: it, .. } = any::<&ringraft_net::wire::ArchivedOperationResult>() { let _: *const _ = it; }
    if let ringraft_net::wire::ArchivedOperationResult::Deleted { existed: it, .. } = any::<&ringraft_net::wire::ArchivedOperationResult>() { let _: *const _ = it; }
    if let ringraft_net::wire::ArchivedOperationResult::Compared { swapped: it, .. } = any::<&ringraft_net::wire::ArchivedOperationResult>() { let _: *const _ = it; }
    if let ringraft_net::wire::ArchivedOperationResult::Compared { current: it, .. } = any::<&ringraft_net::wire::ArchivedOperationResult>() { let _: *const _ = it; }
    if let ringraft_net::wire::ArchivedOperationResult::Session { client: it, .. } = any::<&ringraft_net::wire::ArchivedOperationResult>() { let _: *const _ = it; }
    if let ringraft_net::wire::ArchivedOperationResult::ComparedVersion { swapped: it, .. } = any::<&ringraft_net::wire::ArchivedOperationResult>() { let _: *const _ = it; }
    if let ringraft_net::wire::ArchivedOperationResult::ComparedVersion { version: it, .. } = any::<&ringraft_net::wire::ArchivedOperationResult>() { let _: *const _ = it; }
    if let ringraft_net::wire::ArchivedOperationResult::Items { items: it, .. } = any::<&ringraft_net::wire::ArchivedOperationResult>() { let _: *const _ = it; }
    if let ringraft_net::wire::ArchivedOperationResult::Items { more: it, .. } = any::<&ringraft_net::wire::ArchivedOperationResult>() { let _: *const _ = it; }
    if let ringraft_net::wire::ArchivedOperationResult::Reply { 0: it, .. } = any::<&ringraft_net::wire::ArchivedOperationResult>() { let _: *const _ = it; }
    || { let _: ringraft_net::wire::OperationResultRef = <ringraft_net::wire::ArchivedOperationResult>::as_result_ref(any::<&ringraft_net::wire::ArchivedOperationResult>()); };
}

fn ringraft_net_239() {
    if let ringraft_net::wire::ArchivedOutcome::Done { 0: it, .. } = any::<&ringraft_net::wire::ArchivedOutcome>() { let _: *const _ = it; }
    if let ringraft_net::wire::ArchivedOutcome::Moved { group: it, .. } = any::<&ringraft_net::wire::ArchivedOutcome>() { let _: *const _ = it; }
    if let ringraft_net::wire::ArchivedOutcome::Moved { node: it, .. } = any::<&ringraft_net::wire::ArchivedOutcome>() { let _: *const _ = it; }
    if let ringraft_net::wire::ArchivedOutcome::Moved { shard: it, .. } = any::<&ringraft_net::wire::ArchivedOutcome>() { let _: *const _ = it; }
    if let ringraft_net::wire::ArchivedOutcome::Moved { address: it, .. } = any::<&ringraft_net::wire::ArchivedOutcome>() { let _: *const _ = it; }
    if let ringraft_net::wire::ArchivedOutcome::NotLeader { group: it, .. } = any::<&ringraft_net::wire::ArchivedOutcome>() { let _: *const _ = it; }
    if let ringraft_net::wire::ArchivedOutcome::NotLeader { leader: it, .. } = any::<&ringraft_net::wire::ArchivedOutcome>() { let _: *const _ = it; }
    if let ringraft_net::wire::ArchivedOutcome::Overloaded { retry_after_us: it, .. } = any::<&ringraft_net::wire::ArchivedOutcome>() { let _: *const _ = it; }
    if let ringraft_net::wire::ArchivedOutcome::BadRequest { message: it, .. } = any::<&ringraft_net::wire::ArchivedOutcome>() { let _: *const _ = it; }
    if let ringraft_net::wire::ArchivedOutcome::Unavailable { message: it, .. } = any::<&ringraft_net::wire::ArchivedOutcome>() { let _: *const _ = it; }
}

fn ringraft_net_240() {
    if let ringraft_net::wire::ArchivedPosition { group: it, .. } = any::<&ringraft_net::wire::ArchivedPosition>() { let _: *const _ = it; }
    if let ringraft_net::wire::ArchivedPosition { index: it, .. } = any::<&ringraft_net::wire::ArchivedPosition>() { let _: *const _ = it; }
    if let ringraft_net::wire::ArchivedPosition { position: it, .. } = any::<&ringraft_net::wire::ArchivedPosition>() { let _: *const _ = it; }
    || { let _: ringraft_net::wire::Position = <ringraft_net::wire::ArchivedPosition>::to_native(any::<ringraft_net::wire::ArchivedPosition>()); };
}

fn ringraft_net_241() {
    if let ringraft_net::wire::ArchivedReply { position: it, .. } = any::<&ringraft_net::wire::ArchivedReply>() { let _: *const _ = it; }
    if let ringraft_net::wire::ArchivedReply { outcome: it, .. } = any::<&ringraft_net::wire::ArchivedReply>() { let _: *const _ = it; }
    if let ringraft_net::wire::ArchivedReply { term: it, .. } = any::<&ringraft_net::wire::ArchivedReply>() { let _: *const _ = it; }
    || { let _: ringraft_net::wire::Reply = <ringraft_net::wire::ArchivedReply>::to_owned_reply(any::<&ringraft_net::wire::ArchivedReply>()); };
}

fn ringraft_net_242() {
    if let ringraft_net::wire::ArchivedRequest { client: it, .. } = any::<&ringraft_net::wire::ArchivedRequest>() { let _: *const _ = it; }
    if let ringraft_net::wire::ArchivedRequest { sequence: it, .. } = any::<&ringraft_net::wire::ArchivedRequest>() { let _: *const _ = it; }
    if let ringraft_net::wire::ArchivedRequest { acknowledged: it, .. } = any::<&ringraft_net::wire::ArchivedRequest>() { let _: *const _ = it; }
    if let ringraft_net::wire::ArchivedRequest { consistency: it, .. } = any::<&ringraft_net::wire::ArchivedRequest>() { let _: *const _ = it; }
    if let ringraft_net::wire::ArchivedRequest { operations: it, .. } = any::<&ringraft_net::wire::ArchivedRequest>() { let _: *const _ = it; }
    || { let _: std::option::Option<u64> = <ringraft_net::wire::ArchivedRequest>::max_staleness_ms(any::<&ringraft_net::wire::ArchivedRequest>()); };
    || { let _: _ = <ringraft_net::wire::ArchivedRequest>::operations(any::<&ringraft_net::wire::ArchivedRequest>()); };
    || { let _: bool = <ringraft_net::wire::ArchivedRequest>::has_commands(any::<&ringraft_net::wire::ArchivedRequest>()); };
    || { let _: bool = <ringraft_net::wire::ArchivedRequest>::is_new(any::<&ringraft_net::wire::ArchivedRequest>()); };
    || { let _: std::option::Option<u64> = <ringraft_net::wire::ArchivedRequest>::clock(any::<&ringraft_net::wire::ArchivedRequest>()); };
}

fn ringraft_net_243() {
    let _: &u16 = &ringraft_net::wire::CLIENT_PROTOCOL_VERSION;
}

fn ringraft_net_244() {
    let _: &u32 = &ringraft_net::wire::CONDITION;
}

fn ringraft_net_245() {
    if let ringraft_net::wire::Condition { sent_us: it, .. } = any::<&ringraft_net::wire::Condition>() { let _: *const u64 = it; }
    if let ringraft_net::wire::Condition { echo_us: it, .. } = any::<&ringraft_net::wire::Condition>() { let _: *const u64 = it; }
    if let ringraft_net::wire::Condition { unix_ms: it, .. } = any::<&ringraft_net::wire::Condition>() { let _: *const u64 = it; }
    if let ringraft_net::wire::Condition { memory_bytes: it, .. } = any::<&ringraft_net::wire::Condition>() { let _: *const u64 = it; }
    if let ringraft_net::wire::Condition { memory_budget_bytes: it, .. } = any::<&ringraft_net::wire::Condition>() { let _: *const u64 = it; }
    if let ringraft_net::wire::Condition { memory_room_bytes: it, .. } = any::<&ringraft_net::wire::Condition>() { let _: *const i64 = it; }
    if let ringraft_net::wire::Condition { disk_room_bytes: it, .. } = any::<&ringraft_net::wire::Condition>() { let _: *const i64 = it; }
    if let ringraft_net::wire::Condition { flush_us: it, .. } = any::<&ringraft_net::wire::Condition>() { let _: *const u64 = it; }
    if let ringraft_net::wire::Condition { flushed_bytes: it, .. } = any::<&ringraft_net::wire::Condition>() { let _: *const u64 = it; }
    if let ringraft_net::wire::Condition { is_fit: it, .. } = any::<&ringraft_net::wire::Condition>() { let _: *const bool = it; }
    let _: &ringraft_net::wire::Condition = &<ringraft_net::wire::Condition>::UNBOUNDED;
    || { let _: usize = <ringraft_net::wire::Condition>::append_frame(any::<&ringraft_net::wire::Condition>(), any::<&mut std::vec::Vec<u8>>()); };
}

fn ringraft_net_246() {
    let _: &[ringraft_net::wire::Consistency; 4] = &<ringraft_net::wire::Consistency>::ALL;
    || { let _: &str = <ringraft_net::wire::Consistency>::name(any::<ringraft_net::wire::Consistency>()); };
}

fn ringraft_net_247() {
    let _: &usize = &ringraft_net::wire::DIGEST_BYTES;
}

fn ringraft_net_248() {
    let _: &&str = &ringraft_net::wire::DISK_FULL;
}

fn ringraft_net_249() {
    if let ringraft_net::wire::Digest { group: it, .. } = any::<&ringraft_net::wire::Digest>() { let _: *const u32 = it; }
    if let ringraft_net::wire::Digest { index: it, .. } = any::<&ringraft_net::wire::Digest>() { let _: *const u64 = it; }
    if let ringraft_net::wire::Digest { hash: it, .. } = any::<&ringraft_net::wire::Digest>() { let _: *const u64 = it; }
    || { let _: usize = <ringraft_net::wire::Digest>::append_frame(any::<&ringraft_net::wire::Digest>(), any::<&mut std::vec::Vec<u8>>()); };
}

fn ringraft_net_250() {
    if let ringraft_net::wire::EntryTimes { group: it, .. } = any::<&ringraft_net::wire::EntryTimes>() { let _: *const u32 = it; }
    if let ringraft_net::wire::EntryTimes { index: it, .. } = any::<&ringraft_net::wire::EntryTimes>() { let _: *const u64 = it; }
    if let ringraft_net::wire::EntryTimes { begun_us: it, .. } = any::<&ringraft_net::wire::EntryTimes>() { let _: *const u64 = it; }
    if let ringraft_net::wire::EntryTimes { submitted_us: it, .. } = any::<&ringraft_net::wire::EntryTimes>() { let _: *const u64 = it; }
    if let ringraft_net::wire::EntryTimes { durable_us: it, .. } = any::<&ringraft_net::wire::EntryTimes>() { let _: *const u64 = it; }
    if let ringraft_net::wire::EntryTimes { applied_us: it, .. } = any::<&ringraft_net::wire::EntryTimes>() { let _: *const u64 = it; }
    if let ringraft_net::wire::EntryTimes { decided_by: it, .. } = any::<&ringraft_net::wire::EntryTimes>() { let _: *const u64 = it; }
}

fn ringraft_net_251() {
    if let ringraft_net::wire::GroupWitness { term: it, .. } = any::<&ringraft_net::wire::GroupWitness>() { let _: *const u64 = it; }
    if let ringraft_net::wire::GroupWitness { last_term: it, .. } = any::<&ringraft_net::wire::GroupWitness>() { let _: *const u64 = it; }
    if let ringraft_net::wire::GroupWitness { last_index: it, .. } = any::<&ringraft_net::wire::GroupWitness>() { let _: *const u64 = it; }
    if let ringraft_net::wire::GroupWitness { floor_term: it, .. } = any::<&ringraft_net::wire::GroupWitness>() { let _: *const u64 = it; }
    if let ringraft_net::wire::GroupWitness { floor_index: it, .. } = any::<&ringraft_net::wire::GroupWitness>() { let _: *const u64 = it; }
    if let ringraft_net::wire::GroupWitness { knows_voters: it, .. } = any::<&ringraft_net::wire::GroupWitness>() { let _: *const bool = it; }
    if let ringraft_net::wire::GroupWitness { is_voter: it, .. } = any::<&ringraft_net::wire::GroupWitness>() { let _: *const bool = it; }
    if let ringraft_net::wire::GroupWitness { names_asker: it, .. } = any::<&ringraft_net::wire::GroupWitness>() { let _: *const bool = it; }
    if let ringraft_net::wire::GroupWitness { asker_votes_alone: it, .. } = any::<&ringraft_net::wire::GroupWitness>() { let _: *const bool = it; }
}

fn ringraft_net_252() {
    let _: &usize = &ringraft_net::wire::HEARTBEATS_MAX;
}

fn ringraft_net_253() {
    let _: &usize = &ringraft_net::wire::HEARTBEAT_ANSWER_BYTES;
}

fn ringraft_net_254() {
    let _: &usize = &ringraft_net::wire::HEARTBEAT_BYTES;
}

fn ringraft_net_255() {
    if let ringraft_net::wire::Heartbeat { group: it, .. } = any::<&ringraft_net::wire::Heartbeat>() { let _: *const u32 = it; }
    if let ringraft_net::wire::Heartbeat { term: it, .. } = any::<&ringraft_net::wire::Heartbeat>() { let _: *const u64 = it; }
    if let ringraft_net::wire::Heartbeat { leader_commit: it, .. } = any::<&ringraft_net::wire::Heartbeat>() { let _: *const u64 = it; }
    if let ringraft_net::wire::Heartbeat { read_sequence: it, .. } = any::<&ringraft_net::wire::Heartbeat>() { let _: *const u64 = it; }
}

fn ringraft_net_256() {
    if let ringraft_net::wire::HeartbeatAnswer { group: it, .. } = any::<&ringraft_net::wire::HeartbeatAnswer>() { let _: *const u32 = it; }
    if let ringraft_net::wire::HeartbeatAnswer { term: it, .. } = any::<&ringraft_net::wire::HeartbeatAnswer>() { let _: *const u64 = it; }
    if let ringraft_net::wire::HeartbeatAnswer { read_sequence: it, .. } = any::<&ringraft_net::wire::HeartbeatAnswer>() { let _: *const u64 = it; }
}

fn ringraft_net_257() {
    if let ringraft_net::wire::HeartbeatAnswers { sent_us: it, .. } = any::<&ringraft_net::wire::HeartbeatAnswers>() { let _: *const u64 = it; }
    if let ringraft_net::wire::HeartbeatAnswers { shield_us: it, .. } = any::<&ringraft_net::wire::HeartbeatAnswers>() { let _: *const u64 = it; }
    if let ringraft_net::wire::HeartbeatAnswers { groups: it, .. } = any::<&ringraft_net::wire::HeartbeatAnswers>() { let _: *const std::vec::Vec<ringraft_net::wire::HeartbeatAnswer> = it; }
}

fn ringraft_net_258() {
    if let ringraft_net::wire::HeartbeatAnswersRef { sent_us: it, .. } = any::<&ringraft_net::wire::HeartbeatAnswersRef>() { let _: *const u64 = it; }
    if let ringraft_net::wire::HeartbeatAnswersRef { shield_us: it, .. } = any::<&ringraft_net::wire::HeartbeatAnswersRef>() { let _: *const u64 = it; }
    if let ringraft_net::wire::HeartbeatAnswersRef { groups: it, .. } = any::<&ringraft_net::wire::HeartbeatAnswersRef>() { let _: *const &[ringraft_net::wire::HeartbeatAnswer] = it; }
    || { let _: usize = <ringraft_net::wire::HeartbeatAnswersRef>::append_frame(any::<&ringraft_net::wire::HeartbeatAnswersRef>(), any::<&mut std::vec::Vec<u8>>()); };
}

fn ringraft_net_259() {
    if let ringraft_net::wire::Heartbeats { sent_us: it, .. } = any::<&ringraft_net::wire::Heartbeats>() { let _: *const u64 = it; }
    if let ringraft_net::wire::Heartbeats { groups: it, .. } = any::<&ringraft_net::wire::Heartbeats>() { let _: *const std::vec::Vec<ringraft_net::wire::Heartbeat> = it; }
}

fn ringraft_net_260() {
    if let ringraft_net::wire::HeartbeatsRef { sent_us: it, .. } = any::<&ringraft_net::wire::HeartbeatsRef>() { let _: *const u64 = it; }
    if let ringraft_net::wire::HeartbeatsRef { groups: it, .. } = any::<&ringraft_net::wire::HeartbeatsRef>() { let _: *const &[ringraft_net::wire::Heartbeat] = it; }
    || { let _: usize = <ringraft_net::wire::HeartbeatsRef>::append_frame(any::<&ringraft_net::wire::HeartbeatsRef>(), any::<&mut std::vec::Vec<u8>>()); };
}

fn ringraft_net_261() {
    if let ringraft_net::wire::Hello { cluster: it, .. } = any::<&ringraft_net::wire::Hello>() { let _: *const [u8; 16] = it; }
    if let ringraft_net::wire::Hello { protocol: it, .. } = any::<&ringraft_net::wire::Hello>() { let _: *const u16 = it; }
    if let ringraft_net::wire::Hello { role: it, .. } = any::<&ringraft_net::wire::Hello>() { let _: *const ringraft_net::wire::Role = it; }
    if let ringraft_net::wire::Hello { node: it, .. } = any::<&ringraft_net::wire::Hello>() { let _: *const u64 = it; }
    if let ringraft_net::wire::Hello { shard: it, .. } = any::<&ringraft_net::wire::Hello>() { let _: *const u16 = it; }
    if let ringraft_net::wire::Hello { to_node: it, .. } = any::<&ringraft_net::wire::Hello>() { let _: *const u64 = it; }
    if let ringraft_net::wire::Hello { to_shard: it, .. } = any::<&ringraft_net::wire::Hello>() { let _: *const u16 = it; }
    if let ringraft_net::wire::Hello { config_digest: it, .. } = any::<&ringraft_net::wire::Hello>() { let _: *const u64 = it; }
    || { let _: usize = <ringraft_net::wire::Hello>::append_frame(any::<&ringraft_net::wire::Hello>(), any::<&mut std::vec::Vec<u8>>()); };
}

fn ringraft_net_262() {
    if let ringraft_net::wire::Introduction { instance: it, .. } = any::<&ringraft_net::wire::Introduction>() { let _: *const u64 = it; }
    if let ringraft_net::wire::Introduction { newcomer: it, .. } = any::<&ringraft_net::wire::Introduction>() { let _: *const bool = it; }
    if let ringraft_net::wire::Introduction { expects: it, .. } = any::<&ringraft_net::wire::Introduction>() { let _: *const u64 = it; }
    || { let _: usize = <ringraft_net::wire::Introduction>::append_frame(any::<&ringraft_net::wire::Introduction>(), any::<&mut std::vec::Vec<u8>>()); };
}

fn ringraft_net_263() {
    if let ringraft_net::wire::NodeInfo { node: it, .. } = any::<&ringraft_net::wire::NodeInfo>() { let _: *const u64 = it; }
    if let ringraft_net::wire::NodeInfo { addresses: it, .. } = any::<&ringraft_net::wire::NodeInfo>() { let _: *const std::vec::Vec<std::string::String> = it; }
}

fn ringraft_net_264() {
    let _: &&str = &ringraft_net::wire::OUT_OF_MEMORY;
}

fn ringraft_net_265() {
    if let ringraft_net::wire::Operation::Put { key: it, .. } = any::<&ringraft_net::wire::Operation>() { let _: *const std::vec::Vec<u8> = it; }
    if let ringraft_net::wire::Operation::Put { value: it, .. } = any::<&ringraft_net::wire::Operation>() { let _: *const std::vec::Vec<u8> = it; }
    if let ringraft_net::wire::Operation::Get { key: it, .. } = any::<&ringraft_net::wire::Operation>() { let _: *const std::vec::Vec<u8> = it; }
    if let ringraft_net::wire::Operation::Delete { key: it, .. } = any::<&ringraft_net::wire::Operation>() { let _: *const std::vec::Vec<u8> = it; }
    if let ringraft_net::wire::Operation::CompareAndSet { key: it, .. } = any::<&ringraft_net::wire::Operation>() { let _: *const std::vec::Vec<u8> = it; }
    if let ringraft_net::wire::Operation::CompareAndSet { expected: it, .. } = any::<&ringraft_net::wire::Operation>() { let _: *const std::option::Option<std::vec::Vec<u8>> = it; }
    if let ringraft_net::wire::Operation::CompareAndSet { value: it, .. } = any::<&ringraft_net::wire::Operation>() { let _: *const std::vec::Vec<u8> = it; }
    if let ringraft_net::wire::Operation::OpenSession { group: it, .. } = any::<&ringraft_net::wire::Operation>() { let _: *const u32 = it; }
    if let ringraft_net::wire::Operation::CompareVersion { key: it, .. } = any::<&ringraft_net::wire::Operation>() { let _: *const std::vec::Vec<u8> = it; }
    if let ringraft_net::wire::Operation::CompareVersion { version: it, .. } = any::<&ringraft_net::wire::Operation>() { let _: *const u64 = it; }
    if let ringraft_net::wire::Operation::CompareVersion { value: it, .. } = any::<&ringraft_net::wire::Operation>() { let _: *const std::option::Option<std::vec::Vec<u8>> = it; }
    if let ringraft_net::wire::Operation::Range { group: it, .. } = any::<&ringraft_net::wire::Operation>() { let _: *const u32 = it; }
    if let ringraft_net::wire::Operation::Range { start: it, .. } = any::<&ringraft_net::wire::Operation>() { let _: *const std::vec::Vec<u8> = it; }
    if let ringraft_net::wire::Operation::Range { end: it, .. } = any::<&ringraft_net::wire::Operation>() { let _: *const std::vec::Vec<u8> = it; }
    if let ringraft_net::wire::Operation::Range { limit: it, .. } = any::<&ringraft_net::wire::Operation>() { let _: *const u32 = it; }
    if let ringraft_net::wire::Operation::Range { keys_only: it, .. } = any::<&ringraft_net::wire::Operation>() { let _: *const bool = it; }
    if let ringraft_net::wire::Operation::Command { group: it, .. } = any::<&ringraft_net::wire::Operation>() { let _: *const std::option::Option<u32> = it; }
    if let ringraft_net::wire::Operation::Command { text: it, .. } = any::<&ringraft_net::wire::Operation>() { let _: *const std::vec::Vec<u8> = it; }
    if let ringraft_net::wire::Operation::Check { key: it, .. } = any::<&ringraft_net::wire::Operation>() { let _: *const std::vec::Vec<u8> = it; }
    if let ringraft_net::wire::Operation::Check { version: it, .. } = any::<&ringraft_net::wire::Operation>() { let _: *const u64 = it; }
    if let ringraft_net::wire::Operation::Clock { unix_ms: it, .. } = any::<&ringraft_net::wire::Operation>() { let _: *const u64 = it; }
    || { let _: ringraft_net::wire::Operation = <ringraft_net::wire::Operation>::command(any::<&[&[u8]]>()); };
    || { let _: ringraft_net::wire::OperationRef = <ringraft_net::wire::Operation>::as_operation_ref(any::<&ringraft_net::wire::Operation>()); };
}

fn ringraft_net_266() {
    if let ringraft_net::wire::OperationRef::Put { key: it, .. } = any::<&ringraft_net::wire::OperationRef>() { let _: *const &[u8] = it; }
    if let ringraft_net::wire::OperationRef::Put { value: it, .. } = any::<&ringraft_net::wire::OperationRef>() { let _: *const &[u8] = it; }
    if let ringraft_net::wire::OperationRef::Get { key: it, .. } = any::<&ringraft_net::wire::OperationRef>() { let _: *const &[u8] = it; }
    if let ringraft_net::wire::OperationRef::Delete { key: it, .. } = any::<&ringraft_net::wire::OperationRef>() { let _: *const &[u8] = it; }
    if let ringraft_net::wire::OperationRef::CompareAndSet { key: it, .. } = any::<&ringraft_net::wire::OperationRef>() { let _: *const &[u8] = it; }
    if let ringraft_net::wire::OperationRef::CompareAndSet { expected: it, .. } = any::<&ringraft_net::wire::OperationRef>() { let _: *const std::option::Option<&[u8]> = it; }
    if let ringraft_net::wire::OperationRef::CompareAndSet { value: it, .. } = any::<&ringraft_net::wire::OperationRef>() { let _: *const &[u8] = it; }
    if let ringraft_net::wire::OperationRef::OpenSession { group: it, .. } = any::<&ringraft_net::wire::OperationRef>() { let _: *const u32 = it; }
    if let ringraft_net::wire::OperationRef::CompareVersion { key: it, .. } = any::<&ringraft_net::wire::OperationRef>() { let _: *const &[u8] = it; }
    if let ringraft_net::wire::OperationRef::CompareVersion { version: it, .. } = any::<&ringraft_net::wire::OperationRef>() { let _: *const u64 = it; }
    if let ringraft_net::wire::OperationRef::CompareVersion { value: it, .. } = any::<&ringraft_net::wire::OperationRef>() { let _: *const std::option::Option<&[u8]> = it; }
    if let ringraft_net::wire::OperationRef::Range { group: it, .. } = any::<&ringraft_net::wire::OperationRef>() { let _: *const u32 = it; }
    if let ringraft_net::wire::OperationRef::Range { start: it, .. } = any::<&ringraft_net::wire::OperationRef>() { let _: *const &[u8] = it; }
    if let ringraft_net::wire::OperationRef::Range { end: it, .. } = any::<&ringraft_net::wire::OperationRef>() { let _: *const &[u8] = it; }
    if let ringraft_net::wire::OperationRef::Range { limit: it, .. } = any::<&ringraft_net::wire::OperationRef>() { let _: *const u32 = it; }
    if let ringraft_net::wire::OperationRef::Range { keys_only: it, .. } = any::<&ringraft_net::wire::OperationRef>() { let _: *const bool = it; }
    if let ringraft_net::wire::OperationRef::Command { group: it, .. } = any::<&ringraft_net::wire::OperationRef>() { let _: *const std::option::Option<u32> = it; }
    if let ringraft_net::wire::OperationRef::Command { text: it, .. } = any::<&ringraft_net::wire::OperationRef>() { let _: *const &[u8] = it; }
    if let ringraft_net::wire::OperationRef::Check { key: it, .. } = any::<&ringraft_net::wire::OperationRef>() { let _: *const &[u8] = it; }
    if let ringraft_net::wire::OperationRef::Check { version: it, .. } = any::<&ringraft_net::wire::OperationRef>() { let _: *const u64 = it; }
    if let ringraft_net::wire::OperationRef::Clock { unix_ms: it, .. } = any::<&ringraft_net::wire::OperationRef>() { let _: *const u64 = it; }
    || { let _: std::option::Option<&[u8]> = <ringraft_net::wire::OperationRef>::key(any::<&ringraft_net::wire::OperationRef>()); };
    || { let _: _ = <ringraft_net::wire::OperationRef>::keys(any::<&ringraft_net::wire::OperationRef>()); };
    || { let _: std::option::Option<u32> = <ringraft_net::wire::OperationRef>::group(any::<&ringraft_net::wire::OperationRef>()); };
    || { let _: usize = <ringraft_net::wire::OperationRef>::payload_bytes(any::<&ringraft_net::wire::OperationRef>()); };
}

fn ringraft_net_267() {
    if let ringraft_net::wire::OperationResult::Put { replaced: it, .. } = any::<&ringraft_net::wire::OperationResult>() { let _: *const bool = it; }
    if let ringraft_net::wire::OperationResult::Value { 0: it, .. } = any::<&ringraft_net::wire::OperationResult>() { let _: *const std::option::Option<std::vec::Vec<u8>> = it; }
    if let ringraft_net::wire::OperationResult::Deleted { existed: it, .. } = any::<&ringraft_net::wire::OperationResult>() { let _: *const bool = it; }
    if let ringraft_net::wire::OperationResult::Compared { swapped: it, .. } = any::<&ringraft_net::wire::OperationResult>() { let _: *const bool = it; }
    if let ringraft_net::wire::OperationResult::Compared { current: it, .. } = any::<&ringraft_net::wire::OperationResult>() { let _: *const std::option::Option<std::vec::Vec<u8>> = it; }
    if let ringraft_net::wire::OperationResult::Session { client: it, .. } = any::<&ringraft_net::wire::OperationResult>() { let _: *const u64 = it; }
    if let ringraft_net::wire::OperationResult::ComparedVersion { swapped: it, .. } = any::<&ringraft_net::wire::OperationResult>() { let _: *const bool = it; }
    if let ringraft_net::wire::OperationResult::ComparedVersion { version: it, .. } = any::<&ringraft_net::wire::OperationResult>() { let _: *const u64 = it; }
    if let ringraft_net::wire::OperationResult::Items { items: it, .. } = any::<&ringraft_net::wire::OperationResult>() { let _: *const std::vec::Vec<u8> = it; }
    if let ringraft_net::wire::OperationResult::Items { more: it, .. } = any::<&ringraft_net::wire::OperationResult>() { let _: *const bool = it; }
    if let ringraft_net::wire::OperationResult::Reply { 0: it, .. } = any::<&ringraft_net::wire::OperationResult>() { let _: *const std::vec::Vec<u8> = it; }
    || { let _: ringraft_net::wire::OperationResultRef = <ringraft_net::wire::OperationResult>::as_result_ref(any::<&ringraft_net::wire::OperationResult>()); };
}

fn ringraft_net_268() {
    if let ringraft_net::wire::OperationResultRef::Put { replaced: it, .. } = any::<&ringraft_net::wire::OperationResultRef>() { let _: *const bool = it; }
    if let ringraft_net::wire::OperationResultRef::Value { 0: it, .. } = any::<&ringraft_net::wire::OperationResultRef>() { let _: *const std::option::Option<&[u8]> = it; }
    if let ringraft_net::wire::OperationResultRef::Deleted { existed: it, .. } = any::<&ringraft_net::wire::OperationResultRef>() { let _: *const bool = it; }
    if let ringraft_net::wire::OperationResultRef::Compared { swapped: it, .. } = any::<&ringraft_net::wire::OperationResultRef>() { let _: *const bool = it; }
    if let ringraft_net::wire::OperationResultRef::Compared { current: it, .. } = any::<&ringraft_net::wire::OperationResultRef>() { let _: *const std::option::Option<&[u8]> = it; }
    if let ringraft_net::wire::OperationResultRef::Session { client: it, .. } = any::<&ringraft_net::wire::OperationResultRef>() { let _: *const u64 = it; }
    if let ringraft_net::wire::OperationResultRef::ComparedVersion { swapped: it, .. } = any::<&ringraft_net::wire::OperationResultRef>() { let _: *const bool = it; }
    if let ringraft_net::wire::OperationResultRef::ComparedVersion { version: it, .. } = any::<&ringraft_net::wire::OperationResultRef>() { let _: *const u64 = it; }
    if let ringraft_net::wire::OperationResultRef::Items { items: it, .. } = any::<&ringraft_net::wire::OperationResultRef>() { let _: *const &[u8] = it; }
    if let ringraft_net::wire::OperationResultRef::Items { more: it, .. } = any::<&ringraft_net::wire::OperationResultRef>() { let _: *const bool = it; }
    if let ringraft_net::wire::OperationResultRef::Reply { 0: it, .. } = any::<&ringraft_net::wire::OperationResultRef>() { let _: *const &[u8] = it; }
}

fn ringraft_net_269() {
    if let ringraft_net::wire::Outcome::Done { 0: it, .. } = any::<&ringraft_net::wire::Outcome>() { let _: *const std::vec::Vec<ringraft_net::wire::OperationResult> = it; }
    if let ringraft_net::wire::Outcome::Moved { group: it, .. } = any::<&ringraft_net::wire::Outcome>() { let _: *const u32 = it; }
    if let ringraft_net::wire::Outcome::Moved { node: it, .. } = any::<&ringraft_net::wire::Outcome>() { let _: *const u64 = it; }
    if let ringraft_net::wire::Outcome::Moved { shard: it, .. } = any::<&ringraft_net::wire::Outcome>() { let _: *const u16 = it; }
    if let ringraft_net::wire::Outcome::Moved { address: it, .. } = any::<&ringraft_net::wire::Outcome>() { let _: *const std::string::String = it; }
    if let ringraft_net::wire::Outcome::NotLeader { group: it, .. } = any::<&ringraft_net::wire::Outcome>() { let _: *const u32 = it; }
    if let ringraft_net::wire::Outcome::NotLeader { leader: it, .. } = any::<&ringraft_net::wire::Outcome>() { let _: *const std::option::Option<u64> = it; }
    if let ringraft_net::wire::Outcome::Overloaded { retry_after_us: it, .. } = any::<&ringraft_net::wire::Outcome>() { let _: *const u64 = it; }
    if let ringraft_net::wire::Outcome::BadRequest { message: it, .. } = any::<&ringraft_net::wire::Outcome>() { let _: *const std::string::String = it; }
    if let ringraft_net::wire::Outcome::Unavailable { message: it, .. } = any::<&ringraft_net::wire::Outcome>() { let _: *const std::string::String = it; }
}

fn ringraft_net_270() {
    if let ringraft_net::wire::OutcomeRef::Done { 0: it, .. } = any::<&ringraft_net::wire::OutcomeRef>() { let _: *const &[ringraft_net::wire::OperationResultRef] = it; }
    if let ringraft_net::wire::OutcomeRef::Moved { group: it, .. } = any::<&ringraft_net::wire::OutcomeRef>() { let _: *const u32 = it; }
    if let ringraft_net::wire::OutcomeRef::Moved { node: it, .. } = any::<&ringraft_net::wire::OutcomeRef>() { let _: *const u64 = it; }
    if let ringraft_net::wire::OutcomeRef::Moved { shard: it, .. } = any::<&ringraft_net::wire::OutcomeRef>() { let _: *const u16 = it; }
    if let ringraft_net::wire::OutcomeRef::Moved { address: it, .. } = any::<&ringraft_net::wire::OutcomeRef>() { let _: *const &str = it; }
    if let ringraft_net::wire::OutcomeRef::NotLeader { group: it, .. } = any::<&ringraft_net::wire::OutcomeRef>() { let _: *const u32 = it; }
    if let ringraft_net::wire::OutcomeRef::NotLeader { leader: it, .. } = any::<&ringraft_net::wire::OutcomeRef>() { let _: *const std::option::Option<u64> = it; }
    if let ringraft_net::wire::OutcomeRef::Overloaded { retry_after_us: it, .. } = any::<&ringraft_net::wire::OutcomeRef>() { let _: *const u64 = it; }
    if let ringraft_net::wire::OutcomeRef::BadRequest { message: it, .. } = any::<&ringraft_net::wire::OutcomeRef>() { let _: *const &str = it; }
    if let ringraft_net::wire::OutcomeRef::Unavailable { message: it, .. } = any::<&ringraft_net::wire::OutcomeRef>() { let _: *const &str = it; }
}

fn ringraft_net_271() {
    let _: &usize = &ringraft_net::wire::PEER_MESSAGE_BYTES;
}

fn ringraft_net_272() {
    let _: &u16 = &ringraft_net::wire::PROTOCOL_VERSION;
}

fn ringraft_net_273() {
    let _: &u16 = &ringraft_net::wire::PROTOCOL_VERSION_BEFORE;
}

fn ringraft_net_274() {
    if let ringraft_net::wire::PeerBody::PreVote { last_term: it, .. } = any::<&ringraft_net::wire::PeerBody>() { let _: *const u64 = it; }
    if let ringraft_net::wire::PeerBody::PreVote { last_index: it, .. } = any::<&ringraft_net::wire::PeerBody>() { let _: *const u64 = it; }
    if let ringraft_net::wire::PeerBody::PreVoteResponse { granted: it, .. } = any::<&ringraft_net::wire::PeerBody>() { let _: *const bool = it; }
    if let ringraft_net::wire::PeerBody::RequestVote { last_term: it, .. } = any::<&ringraft_net::wire::PeerBody>() { let _: *const u64 = it; }
    if let ringraft_net::wire::PeerBody::RequestVote { last_index: it, .. } = any::<&ringraft_net::wire::PeerBody>() { let _: *const u64 = it; }
    if let ringraft_net::wire::PeerBody::RequestVote { forced: it, .. } = any::<&ringraft_net::wire::PeerBody>() { let _: *const bool = it; }
    if let ringraft_net::wire::PeerBody::RequestVoteResponse { granted: it, .. } = any::<&ringraft_net::wire::PeerBody>() { let _: *const bool = it; }
    if let ringraft_net::wire::PeerBody::AppendEntries { prev_term: it, .. } = any::<&ringraft_net::wire::PeerBody>() { let _: *const u64 = it; }
    if let ringraft_net::wire::PeerBody::AppendEntries { prev_index: it, .. } = any::<&ringraft_net::wire::PeerBody>() { let _: *const u64 = it; }
    if let ringraft_net::wire::PeerBody::AppendEntries { leader_commit: it, .. } = any::<&ringraft_net::wire::PeerBody>() { let _: *const u64 = it; }
    if let ringraft_net::wire::PeerBody::AppendEntries { count: it, .. } = any::<&ringraft_net::wire::PeerBody>() { let _: *const u32 = it; }
    if let ringraft_net::wire::PeerBody::AppendAccepted { match_index: it, .. } = any::<&ringraft_net::wire::PeerBody>() { let _: *const u64 = it; }
    if let ringraft_net::wire::PeerBody::AppendRejected { prev_index: it, .. } = any::<&ringraft_net::wire::PeerBody>() { let _: *const u64 = it; }
    if let ringraft_net::wire::PeerBody::AppendRejected { conflict_term: it, .. } = any::<&ringraft_net::wire::PeerBody>() { let _: *const u64 = it; }
    if let ringraft_net::wire::PeerBody::AppendRejected { conflict_first_index: it, .. } = any::<&ringraft_net::wire::PeerBody>() { let _: *const u64 = it; }
    if let ringraft_net::wire::PeerBody::AppendRejected { last_index: it, .. } = any::<&ringraft_net::wire::PeerBody>() { let _: *const u64 = it; }
    if let ringraft_net::wire::PeerBody::ReadIndex { incarnation: it, .. } = any::<&ringraft_net::wire::PeerBody>() { let _: *const u64 = it; }
    if let ringraft_net::wire::PeerBody::ReadIndex { question: it, .. } = any::<&ringraft_net::wire::PeerBody>() { let _: *const u64 = it; }
    if let ringraft_net::wire::PeerBody::ReadIndexResponse { incarnation: it, .. } = any::<&ringraft_net::wire::PeerBody>() { let _: *const u64 = it; }
    if let ringraft_net::wire::PeerBody::ReadIndexResponse { question: it, .. } = any::<&ringraft_net::wire::PeerBody>() { let _: *const u64 = it; }
    if let ringraft_net::wire::PeerBody::ReadIndexResponse { index: it, .. } = any::<&ringraft_net::wire::PeerBody>() { let _: *const u64 = it; }
    if let ringraft_net::wire::PeerBody::ReadIndexResponse { confirmed: it, .. } = any::<&ringraft_net::wire::PeerBody>() { let _: *const bool = it; }
}

fn ringraft_net_275() {
    if let ringraft_net::wire::PeerMessage { group: it, .. } = any::<&ringraft_net::wire::PeerMessage>() { let _: *const u32 = it; }
    if let ringraft_net::wire::PeerMessage { term: it, .. } = any::<&ringraft_net::wire::PeerMessage>() { let _: *const u64 = it; }
    if let ringraft_net::wire::PeerMessage { body: it, .. } = any::<&ringraft_net::wire::PeerMessage>() { let _: *const ringraft_net::wire::PeerBody = it; }
    || { let _: () = <ringraft_net::wire::PeerMessage>::append_to(any::<&ringraft_net::wire::PeerMessage>(), any::<&mut std::vec::Vec<u8>>()); };
    || { let _: usize = <ringraft_net::wire::PeerMessage>::append_frame(any::<&ringraft_net::wire::PeerMessage>(), any::<&mut std::vec::Vec<u8>>()); };
}

fn ringraft_net_276() {
    if let ringraft_net::wire::Position { group: it, .. } = any::<&ringraft_net::wire::Position>() { let _: *const u32 = it; }
    if let ringraft_net::wire::Position { index: it, .. } = any::<&ringraft_net::wire::Position>() { let _: *const u64 = it; }
    if let ringraft_net::wire::Position { position: it, .. } = any::<&ringraft_net::wire::Position>() { let _: *const u32 = it; }
}

fn ringraft_net_277() {
    let _: &u32 = &ringraft_net::wire::REPAIR_ANSWER;
}

fn ringraft_net_278() {
    let _: &u32 = &ringraft_net::wire::REPAIR_QUESTION;
}

fn ringraft_net_279() {
    let _: &usize = &ringraft_net::wire::REPORT_GROUPS_MAX;
}

fn ringraft_net_281() {
    if let ringraft_net::wire::Refused { code: it, .. } = any::<&ringraft_net::wire::Refused>() { let _: *const ringraft_net::wire::RefusalCode = it; }
    if let ringraft_net::wire::Refused { message: it, .. } = any::<&ringraft_net::wire::Refused>() { let _: *const std::string::String = it; }
    || { let _: usize = <ringraft_net::wire::Refused>::append_frame(any::<&ringraft_net::wire::Refused>(), any::<&mut std::vec::Vec<u8>>()); };
}

fn ringraft_net_282() {
    if let ringraft_net::wire::RepairAnswer { question: it, .. } = any::<&ringraft_net::wire::RepairAnswer>() { let _: *const ringraft_net::wire::RepairQuestion = it; }
    if let ringraft_net::wire::RepairAnswer { epoch: it, .. } = any::<&ringraft_net::wire::RepairAnswer>() { let _: *const u64 = it; }
    if let ringraft_net::wire::RepairAnswer { members: it, .. } = any::<&ringraft_net::wire::RepairAnswer>() { let _: *const std::vec::Vec<u64> = it; }
    if let ringraft_net::wire::RepairAnswer { groups: it, .. } = any::<&ringraft_net::wire::RepairAnswer>() { let _: *const std::vec::Vec<ringraft_net::wire::GroupWitness> = it; }
    || { let _: usize = <ringraft_net::wire::RepairAnswer>::append_frame(any::<&ringraft_net::wire::RepairAnswer>(), any::<&mut std::vec::Vec<u8>>()); };
}

fn ringraft_net_283() {
    if let ringraft_net::wire::RepairQuestion { incarnation: it, .. } = any::<&ringraft_net::wire::RepairQuestion>() { let _: *const u64 = it; }
    if let ringraft_net::wire::RepairQuestion { round: it, .. } = any::<&ringraft_net::wire::RepairQuestion>() { let _: *const u64 = it; }
    || { let _: usize = <ringraft_net::wire::RepairQuestion>::append_frame(any::<&ringraft_net::wire::RepairQuestion>(), any::<&mut std::vec::Vec<u8>>()); };
}

fn ringraft_net_284() {
    if let ringraft_net::wire::Reply { position: it, .. } = any::<&ringraft_net::wire::Reply>() { let _: *const ringraft_net::wire::Position = it; }
    if let ringraft_net::wire::Reply { outcome: it, .. } = any::<&ringraft_net::wire::Reply>() { let _: *const ringraft_net::wire::Outcome = it; }
    if let ringraft_net::wire::Reply { term: it, .. } = any::<&ringraft_net::wire::Reply>() { let _: *const u64 = it; }
    || { let _: () = <ringraft_net::wire::Reply>::with_ref(any::<&ringraft_net::wire::Reply>(), any::<fn(ringraft_net::wire::ReplyRef) -> ()>()); };
    || { let _: () = <ringraft_net::wire::Reply>::append_to(any::<&ringraft_net::wire::Reply>(), any::<&mut std::vec::Vec<u8>>()); };
    || { let _: usize = <ringraft_net::wire::Reply>::append_frame(any::<&ringraft_net::wire::Reply>(), any::<&mut std::vec::Vec<u8>>(), any::<u32>()); };
}

fn ringraft_net_285() {
    if let ringraft_net::wire::ReplyRef { position: it, .. } = any::<&ringraft_net::wire::ReplyRef>() { let _: *const ringraft_net::wire::Position = it; }
    if let ringraft_net::wire::ReplyRef { outcome: it, .. } = any::<&ringraft_net::wire::ReplyRef>() { let _: *const ringraft_net::wire::OutcomeRef = it; }
    if let ringraft_net::wire::ReplyRef { term: it, .. } = any::<&ringraft_net::wire::ReplyRef>() { let _: *const u64 = it; }
    || { let _: () = <ringraft_net::wire::ReplyRef>::append_to(any::<&ringraft_net::wire::ReplyRef>(), any::<&mut std::vec::Vec<u8>>()); };
    || { let _: usize = <ringraft_net::wire::ReplyRef>::append_frame(any::<&ringraft_net::wire::ReplyRef>(), any::<&mut std::vec::Vec<u8>>(), any::<u32>()); };
}

fn ringraft_net_286() {
    if let ringraft_net::wire::Report { node: it, .. } = any::<&ringraft_net::wire::Report>() { let _: *const u64 = it; }
    if let ringraft_net::wire::Report { epoch: it, .. } = any::<&ringraft_net::wire::Report>() { let _: *const u64 = it; }
    if let ringraft_net::wire::Report { release: it, .. } = any::<&ringraft_net::wire::Report>() { let _: *const std::string::String = it; }
    if let ringraft_net::wire::Report { requests_per_second: it, .. } = any::<&ringraft_net::wire::Report>() { let _: *const u64 = it; }
    if let ringraft_net::wire::Report { leader_priority: it, .. } = any::<&ringraft_net::wire::Report>() { let _: *const u32 = it; }
    if let ringraft_net::wire::Report { groups: it, .. } = any::<&ringraft_net::wire::Report>() { let _: *const std::vec::Vec<ringraft_net::wire::ReportedGroup> = it; }
    if let ringraft_net::wire::Report { topology: it, .. } = any::<&ringraft_net::wire::Report>() { let _: *const std::string::String = it; }
    if let ringraft_net::wire::Report { http_address: it, .. } = any::<&ringraft_net::wire::Report>() { let _: *const std::string::String = it; }
    if let ringraft_net::wire::Report { grpc_address: it, .. } = any::<&ringraft_net::wire::Report>() { let _: *const std::string::String = it; }
    || { let _: usize = <ringraft_net::wire::Report>::append_frame(any::<&ringraft_net::wire::Report>(), any::<&mut std::vec::Vec<u8>>()); };
}

fn ringraft_net_287() {
    if let ringraft_net::wire::ReportedGroup { group: it, .. } = any::<&ringraft_net::wire::ReportedGroup>() { let _: *const u32 = it; }
    if let ringraft_net::wire::ReportedGroup { term: it, .. } = any::<&ringraft_net::wire::ReportedGroup>() { let _: *const u64 = it; }
    if let ringraft_net::wire::ReportedGroup { epoch: it, .. } = any::<&ringraft_net::wire::ReportedGroup>() { let _: *const u64 = it; }
    if let ringraft_net::wire::ReportedGroup { voters: it, .. } = any::<&ringraft_net::wire::ReportedGroup>() { let _: *const std::vec::Vec<u64> = it; }
    if let ringraft_net::wire::ReportedGroup { outgoing: it, .. } = any::<&ringraft_net::wire::ReportedGroup>() { let _: *const std::vec::Vec<u64> = it; }
    if let ringraft_net::wire::ReportedGroup { learners: it, .. } = any::<&ringraft_net::wire::ReportedGroup>() { let _: *const std::vec::Vec<u64> = it; }
    if let ringraft_net::wire::ReportedGroup { membership_index: it, .. } = any::<&ringraft_net::wire::ReportedGroup>() { let _: *const u64 = it; }
    if let ringraft_net::wire::ReportedGroup { behind: it, .. } = any::<&ringraft_net::wire::ReportedGroup>() { let _: *const std::vec::Vec<u64> = it; }
    if let ringraft_net::wire::ReportedGroup { committed_term: it, .. } = any::<&ringraft_net::wire::ReportedGroup>() { let _: *const u64 = it; }
    if let ringraft_net::wire::ReportedGroup { committed_index: it, .. } = any::<&ringraft_net::wire::ReportedGroup>() { let _: *const u64 = it; }
}

fn ringraft_net_288() {
    if let ringraft_net::wire::Request { client: it, .. } = any::<&ringraft_net::wire::Request>() { let _: *const u64 = it; }
    if let ringraft_net::wire::Request { sequence: it, .. } = any::<&ringraft_net::wire::Request>() { let _: *const u64 = it; }
    if let ringraft_net::wire::Request { acknowledged: it, .. } = any::<&ringraft_net::wire::Request>() { let _: *const u64 = it; }
    if let ringraft_net::wire::Request { consistency: it, .. } = any::<&ringraft_net::wire::Request>() { let _: *const ringraft_net::wire::Consistency = it; }
    if let ringraft_net::wire::Request { operations: it, .. } = any::<&ringraft_net::wire::Request>() { let _: *const std::vec::Vec<ringraft_net::wire::Operation> = it; }
    || { let _: () = <ringraft_net::wire::Request>::append_to(any::<&ringraft_net::wire::Request>(), any::<&mut std::vec::Vec<u8>>()); };
    || { let _: usize = <ringraft_net::wire::Request>::append_frame(any::<&ringraft_net::wire::Request>(), any::<&mut std::vec::Vec<u8>>(), any::<u32>()); };
}

fn ringraft_net_290() {
    if let ringraft_net::wire::RequestError::TooManyOperations { operations: it, .. } = any::<&ringraft_net::wire::RequestError>() { let _: *const usize = it; }
    if let ringraft_net::wire::RequestError::TooManyOperations { operations_max: it, .. } = any::<&ringraft_net::wire::RequestError>() { let _: *const usize = it; }
    if let ringraft_net::wire::RequestError::KeyLength { bytes: it, .. } = any::<&ringraft_net::wire::RequestError>() { let _: *const usize = it; }
    if let ringraft_net::wire::RequestError::KeyLength { bytes_max: it, .. } = any::<&ringraft_net::wire::RequestError>() { let _: *const usize = it; }
    if let ringraft_net::wire::RequestError::ValueLength { bytes: it, .. } = any::<&ringraft_net::wire::RequestError>() { let _: *const usize = it; }
    if let ringraft_net::wire::RequestError::ValueLength { bytes_max: it, .. } = any::<&ringraft_net::wire::RequestError>() { let _: *const usize = it; }
    if let ringraft_net::wire::RequestError::BoundLength { bytes: it, .. } = any::<&ringraft_net::wire::RequestError>() { let _: *const usize = it; }
    if let ringraft_net::wire::RequestError::BoundLength { bytes_max: it, .. } = any::<&ringraft_net::wire::RequestError>() { let _: *const usize = it; }
    if let ringraft_net::wire::RequestError::Sequence { sequence: it, .. } = any::<&ringraft_net::wire::RequestError>() { let _: *const u64 = it; }
    if let ringraft_net::wire::RequestError::Sequence { acknowledged: it, .. } = any::<&ringraft_net::wire::RequestError>() { let _: *const u64 = it; }
    if let ringraft_net::wire::RequestError::NoSuchGroup { group: it, .. } = any::<&ringraft_net::wire::RequestError>() { let _: *const u32 = it; }
    if let ringraft_net::wire::RequestError::NoSuchGroup { groups: it, .. } = any::<&ringraft_net::wire::RequestError>() { let _: *const u32 = it; }
    || { let _: bool = <ringraft_net::wire::RequestError>::is_fatal(any::<&ringraft_net::wire::RequestError>()); };
    || { let _: bool = <ringraft_net::wire::RequestError>::is_retryable(any::<&ringraft_net::wire::RequestError>()); };
}

fn ringraft_net_291() {
    if let ringraft_net::wire::RequestRef { client: it, .. } = any::<&ringraft_net::wire::RequestRef>() { let _: *const u64 = it; }
    if let ringraft_net::wire::RequestRef { sequence: it, .. } = any::<&ringraft_net::wire::RequestRef>() { let _: *const u64 = it; }
    if let ringraft_net::wire::RequestRef { acknowledged: it, .. } = any::<&ringraft_net::wire::RequestRef>() { let _: *const u64 = it; }
    if let ringraft_net::wire::RequestRef { consistency: it, .. } = any::<&ringraft_net::wire::RequestRef>() { let _: *const ringraft_net::wire::Consistency = it; }
    if let ringraft_net::wire::RequestRef { operations: it, .. } = any::<&ringraft_net::wire::RequestRef>() { let _: *const &[ringraft_net::wire::OperationRef] = it; }
    || { let _: () = <ringraft_net::wire::RequestRef>::append_to(any::<&ringraft_net::wire::RequestRef>(), any::<&mut std::vec::Vec<u8>>()); };
    || { let _: usize = <ringraft_net::wire::RequestRef>::append_frame(any::<&ringraft_net::wire::RequestRef>(), any::<&mut std::vec::Vec<u8>>(), any::<u32>()); };
}

fn ringraft_net_293() {
    let _: &usize = &ringraft_net::wire::SNAPSHOT_ANSWER_BYTES;
}

fn ringraft_net_294() {
    let _: &usize = &ringraft_net::wire::SNAPSHOT_PIECE_BYTES;
}

fn ringraft_net_295() {
    if let ringraft_net::wire::SnapshotAnswer { group: it, .. } = any::<&ringraft_net::wire::SnapshotAnswer>() { let _: *const u32 = it; }
    if let ringraft_net::wire::SnapshotAnswer { term: it, .. } = any::<&ringraft_net::wire::SnapshotAnswer>() { let _: *const u64 = it; }
    if let ringraft_net::wire::SnapshotAnswer { last_index: it, .. } = any::<&ringraft_net::wire::SnapshotAnswer>() { let _: *const u64 = it; }
    if let ringraft_net::wire::SnapshotAnswer { next_offset: it, .. } = any::<&ringraft_net::wire::SnapshotAnswer>() { let _: *const u64 = it; }
    || { let _: usize = <ringraft_net::wire::SnapshotAnswer>::append_frame(any::<&ringraft_net::wire::SnapshotAnswer>(), any::<&mut std::vec::Vec<u8>>()); };
}

fn ringraft_net_296() {
    if let ringraft_net::wire::SnapshotPiece { group: it, .. } = any::<&ringraft_net::wire::SnapshotPiece>() { let _: *const u32 = it; }
    if let ringraft_net::wire::SnapshotPiece { term: it, .. } = any::<&ringraft_net::wire::SnapshotPiece>() { let _: *const u64 = it; }
    if let ringraft_net::wire::SnapshotPiece { last_term: it, .. } = any::<&ringraft_net::wire::SnapshotPiece>() { let _: *const u64 = it; }
    if let ringraft_net::wire::SnapshotPiece { last_index: it, .. } = any::<&ringraft_net::wire::SnapshotPiece>() { let _: *const u64 = it; }
    if let ringraft_net::wire::SnapshotPiece { offset: it, .. } = any::<&ringraft_net::wire::SnapshotPiece>() { let _: *const u64 = it; }
    if let ringraft_net::wire::SnapshotPiece { file_bytes: it, .. } = any::<&ringraft_net::wire::SnapshotPiece>() { let _: *const u64 = it; }
}

fn ringraft_net_297() {
    let _: &usize = &ringraft_net::wire::TRANSFER_WISH_BYTES;
}

fn ringraft_net_298() {
    if let ringraft_net::wire::Topology { epoch: it, .. } = any::<&ringraft_net::wire::Topology>() { let _: *const u64 = it; }
    if let ringraft_net::wire::Topology { groups: it, .. } = any::<&ringraft_net::wire::Topology>() { let _: *const u32 = it; }
    if let ringraft_net::wire::Topology { shards: it, .. } = any::<&ringraft_net::wire::Topology>() { let _: *const u16 = it; }
    if let ringraft_net::wire::Topology { nodes: it, .. } = any::<&ringraft_net::wire::Topology>() { let _: *const std::vec::Vec<ringraft_net::wire::NodeInfo> = it; }
    if let ringraft_net::wire::Topology { leaders: it, .. } = any::<&ringraft_net::wire::Topology>() { let _: *const std::vec::Vec<std::option::Option<u64>> = it; }
}

fn ringraft_net_299() {
    if let ringraft_net::wire::TransferWish { group: it, .. } = any::<&ringraft_net::wire::TransferWish>() { let _: *const u32 = it; }
    if let ringraft_net::wire::TransferWish { to: it, .. } = any::<&ringraft_net::wire::TransferWish>() { let _: *const u64 = it; }
    || { let _: usize = <ringraft_net::wire::TransferWish>::append_frame(any::<&ringraft_net::wire::TransferWish>(), any::<&mut std::vec::Vec<u8>>()); };
}

fn ringraft_net_302() {
    if let ringraft_net::wire::WatchEvent::Changes { group: it, .. } = any::<&ringraft_net::wire::WatchEvent>() { let _: *const u32 = it; }
    if let ringraft_net::wire::WatchEvent::Changes { next: it, .. } = any::<&ringraft_net::wire::WatchEvent>() { let _: *const u64 = it; }
    if let ringraft_net::wire::WatchEvent::Changes { items: it, .. } = any::<&ringraft_net::wire::WatchEvent>() { let _: *const std::vec::Vec<u8> = it; }
    if let ringraft_net::wire::WatchEvent::Ended { group: it, .. } = any::<&ringraft_net::wire::WatchEvent>() { let _: *const u32 = it; }
    if let ringraft_net::wire::WatchEvent::Ended { end: it, .. } = any::<&ringraft_net::wire::WatchEvent>() { let _: *const ringraft_net::wire::WatchEnd = it; }
    if let ringraft_net::wire::WatchEvent::Ended { index: it, .. } = any::<&ringraft_net::wire::WatchEvent>() { let _: *const u64 = it; }
    if let ringraft_net::wire::WatchEvent::Ended { message: it, .. } = any::<&ringraft_net::wire::WatchEvent>() { let _: *const std::string::String = it; }
    || { let _: ringraft_net::wire::WatchEventRef = <ringraft_net::wire::WatchEvent>::as_event_ref(any::<&ringraft_net::wire::WatchEvent>()); };
}

fn ringraft_net_303() {
    if let ringraft_net::wire::WatchEventRef::Changes { group: it, .. } = any::<&ringraft_net::wire::WatchEventRef>() { let _: *const u32 = it; }
    if let ringraft_net::wire::WatchEventRef::Changes { next: it, .. } = any::<&ringraft_net::wire::WatchEventRef>() { let _: *const u64 = it; }
    if let ringraft_net::wire::WatchEventRef::Changes { items: it, .. } = any::<&ringraft_net::wire::WatchEventRef>() { let _: *const &[u8] = it; }
    if let ringraft_net::wire::WatchEventRef::Ended { group: it, .. } = any::<&ringraft_net::wire::WatchEventRef>() { let _: *const u32 = it; }
    if let ringraft_net::wire::WatchEventRef::Ended { end: it, .. } = any::<&ringraft_net::wire::WatchEventRef>() { let _: *const ringraft_net::wire::WatchEnd = it; }
    if let ringraft_net::wire::WatchEventRef::Ended { index: it, .. } = any::<&ringraft_net::wire::WatchEventRef>() { let _: *const u64 = it; }
    if let ringraft_net::wire::WatchEventRef::Ended { message: it, .. } = any::<&ringraft_net::wire::WatchEventRef>() { let _: *const &str = it; }
    || { let _: usize = <ringraft_net::wire::WatchEventRef>::append_frame(any::<&ringraft_net::wire::WatchEventRef>(), any::<&mut std::vec::Vec<u8>>(), any::<u32>()); };
}

fn ringraft_net_304() {
    if let ringraft_net::wire::WatchRequest { group: it, .. } = any::<&ringraft_net::wire::WatchRequest>() { let _: *const u32 = it; }
    if let ringraft_net::wire::WatchRequest { from: it, .. } = any::<&ringraft_net::wire::WatchRequest>() { let _: *const u64 = it; }
    if let ringraft_net::wire::WatchRequest { prefix: it, .. } = any::<&ringraft_net::wire::WatchRequest>() { let _: *const std::vec::Vec<u8> = it; }
    || { let _: usize = <ringraft_net::wire::WatchRequest>::append_frame(any::<&ringraft_net::wire::WatchRequest>(), any::<&mut std::vec::Vec<u8>>(), any::<u32>()); };
}

fn ringraft_net_305() {
    if let ringraft_net::wire::Welcome { cluster: it, .. } = any::<&ringraft_net::wire::Welcome>() { let _: *const [u8; 16] = it; }
    if let ringraft_net::wire::Welcome { node: it, .. } = any::<&ringraft_net::wire::Welcome>() { let _: *const u64 = it; }
    if let ringraft_net::wire::Welcome { shard: it, .. } = any::<&ringraft_net::wire::Welcome>() { let _: *const u16 = it; }
    if let ringraft_net::wire::Welcome { topology: it, .. } = any::<&ringraft_net::wire::Welcome>() { let _: *const ringraft_net::wire::Topology = it; }
    || { let _: usize = <ringraft_net::wire::Welcome>::append_frame(any::<&ringraft_net::wire::Welcome>(), any::<&mut std::vec::Vec<u8>>()); };
}

fn ringraft_net_306() {
    if let ringraft_net::wire::WireError { type_name: it, .. } = any::<&ringraft_net::wire::WireError>() { let _: *const &str = it; }
    if let ringraft_net::wire::WireError { bytes: it, .. } = any::<&ringraft_net::wire::WireError>() { let _: *const usize = it; }
    || { let _: bool = <ringraft_net::wire::WireError>::is_fatal(any::<&ringraft_net::wire::WireError>()); };
    || { let _: bool = <ringraft_net::wire::WireError>::is_retryable(any::<&ringraft_net::wire::WireError>()); };
}

fn ringraft_net_307() {
    || { let _: usize = ringraft_net::wire::append_done(any::<&mut std::vec::Vec<u8>>(), any::<u32>(), any::<ringraft_net::wire::Position>(), any::<u64>(), any::<ringraft_net::wire::OperationResultRef>()); };
}

fn ringraft_net_308() {
    || { let _: usize = ringraft_net::wire::append_goodbye(any::<&mut std::vec::Vec<u8>>()); };
}

fn ringraft_net_309() {
    || { let _: usize = ringraft_net::wire::append_status(any::<&mut std::vec::Vec<u8>>(), any::<u32>()); };
}

fn ringraft_net_310() {
    || { let _: usize = ringraft_net::wire::append_status_reply(any::<&mut std::vec::Vec<u8>>(), any::<u32>(), any::<&str>()); };
}

fn ringraft_net_311() {
    || { let _: usize = ringraft_net::wire::append_unwatch(any::<&mut std::vec::Vec<u8>>(), any::<u32>()); };
}

fn ringraft_net_312() {
    || { let _: ringraft_net::frame::FrameWriter = ringraft_net::wire::begin_append(any::<&mut std::vec::Vec<u8>>(), any::<&ringraft_net::wire::PeerMessage>()); };
}

fn ringraft_net_313() {
    || { let _: ringraft_net::frame::FrameWriter = ringraft_net::wire::begin_snapshot_piece(any::<&mut std::vec::Vec<u8>>(), any::<&ringraft_net::wire::SnapshotPiece>()); };
}

fn ringraft_net_314() {
    || { let _: std::result::Result<u32, ringraft_net::wire::RequestError> = ringraft_net::wire::group_of_operations(any::<Vec<ringraft_net::wire::OperationRef>>(), any::<u32>()); };
}

fn ringraft_net_315() {
    || { let _: std::result::Result<u32, ringraft_net::wire::RequestError> = ringraft_net::wire::group_of_request(any::<&ringraft_net::wire::ArchivedRequest>(), any::<u32>()); };
}

fn ringraft_net_316() {
    || { let _: bool = ringraft_net::wire::is_out_of_room(any::<&str>()); };
}

fn ringraft_net_318() {
    let _: &usize = &ringraft_net::wire::items::ITEM_HEADER_BYTES;
}

fn ringraft_net_319() {
    if let ringraft_net::wire::items::ItemRef { key: it, .. } = any::<&ringraft_net::wire::items::ItemRef>() { let _: *const &[u8] = it; }
    if let ringraft_net::wire::items::ItemRef { value: it, .. } = any::<&ringraft_net::wire::items::ItemRef>() { let _: *const std::option::Option<&[u8]> = it; }
    if let ringraft_net::wire::items::ItemRef { version: it, .. } = any::<&ringraft_net::wire::items::ItemRef>() { let _: *const u64 = it; }
}

fn ringraft_net_320() {
    || { let _: usize = <ringraft_net::wire::items::Items>::offset(any::<&ringraft_net::wire::items::Items>()); };
}

fn ringraft_net_321() {
    if let ringraft_net::wire::items::ItemsError { at: it, .. } = any::<&ringraft_net::wire::items::ItemsError>() { let _: *const usize = it; }
    if let ringraft_net::wire::items::ItemsError { left: it, .. } = any::<&ringraft_net::wire::items::ItemsError>() { let _: *const usize = it; }
    || { let _: bool = <ringraft_net::wire::items::ItemsError>::is_fatal(any::<&ringraft_net::wire::items::ItemsError>()); };
    || { let _: bool = <ringraft_net::wire::items::ItemsError>::is_retryable(any::<&ringraft_net::wire::items::ItemsError>()); };
}

fn ringraft_net_322() {
    || { let _: std::result::Result<std::vec::Vec<ringraft_net::wire::items::ItemRef>, ringraft_net::wire::items::ItemsError> = ringraft_net::wire::items::all_items(any::<&[u8]>()); };
}

fn ringraft_net_323() {
    || { let _: u64 = ringraft_net::wire::items::index_of_version(any::<u64>()); };
}

fn ringraft_net_324() {
    || { let _: ringraft_net::wire::items::Items = ringraft_net::wire::items::items(any::<&[u8]>()); };
}

fn ringraft_net_325() {
    || { let _: () = ringraft_net::wire::items::push(any::<&mut std::vec::Vec<u8>>(), any::<&ringraft_net::wire::items::ItemRef>()); };
}

fn ringraft_net_326() {
    || { let _: u64 = ringraft_net::wire::items::version_at(any::<u64>(), any::<u32>()); };
}

fn ringraft_net_327() {
    || { let _: () = ringraft_net::wire::set_session(any::<&mut [u8]>(), any::<u64>(), any::<u64>(), any::<u64>()); };
}

fn ringraft_net_328() {
    || { let _: std::result::Result<ringraft_net::wire::RequestClass, ringraft_net::wire::RequestError> = ringraft_net::wire::validate_operations(any::<Vec<ringraft_net::wire::OperationRef>>(), any::<&ringraft_net::client_library::Limits>()); };
}

fn ringraft_net_329() {
    || { let _: std::result::Result<ringraft_net::wire::RequestClass, ringraft_net::wire::RequestError> = ringraft_net::wire::validate_request(any::<&ringraft_net::wire::ArchivedRequest>(), any::<&ringraft_net::client_library::Limits>()); };
}

fn ringraft_net_330() {
    || { let _: std::result::Result<ringraft_net::wire::AdminReply, ringraft_net::wire::WireError> = ringraft_net::wire::view_admin_reply(any::<&[u8]>()); };
}

fn ringraft_net_331() {
    || { let _: std::result::Result<ringraft_net::wire::AdminRequest, ringraft_net::wire::WireError> = ringraft_net::wire::view_admin_request(any::<&[u8]>()); };
}

fn ringraft_net_332() {
    || { let _: std::result::Result<ringraft_net::wire::Condition, ringraft_net::wire::WireError> = ringraft_net::wire::view_condition(any::<&[u8]>()); };
}

fn ringraft_net_333() {
    || { let _: std::result::Result<ringraft_net::wire::Digest, ringraft_net::wire::WireError> = ringraft_net::wire::view_digest(any::<&[u8]>()); };
}

fn ringraft_net_334() {
    || { let _: std::result::Result<&ringraft_net::wire::ArchivedHeartbeatAnswers, ringraft_net::wire::WireError> = ringraft_net::wire::view_heartbeat_answers(any::<&[u8]>()); };
}

fn ringraft_net_335() {
    || { let _: std::result::Result<&ringraft_net::wire::ArchivedHeartbeats, ringraft_net::wire::WireError> = ringraft_net::wire::view_heartbeats(any::<&[u8]>()); };
}

fn ringraft_net_336() {
    || { let _: std::result::Result<ringraft_net::wire::Hello, ringraft_net::wire::WireError> = ringraft_net::wire::view_hello(any::<&[u8]>()); };
}

fn ringraft_net_337() {
    || { let _: std::result::Result<ringraft_net::wire::Introduction, ringraft_net::wire::WireError> = ringraft_net::wire::view_introduction(any::<&[u8]>()); };
}

fn ringraft_net_338() {
    || { let _: std::result::Result<ringraft_net::wire::PeerMessage, ringraft_net::wire::WireError> = ringraft_net::wire::view_peer_message(any::<&[u8]>()); };
}

fn ringraft_net_339() {
    || { let _: std::result::Result<ringraft_net::wire::Refused, ringraft_net::wire::WireError> = ringraft_net::wire::view_refused(any::<&[u8]>()); };
}

fn ringraft_net_340() {
    || { let _: std::result::Result<ringraft_net::wire::RepairAnswer, ringraft_net::wire::WireError> = ringraft_net::wire::view_repair_answer(any::<&[u8]>()); };
}

fn ringraft_net_341() {
    || { let _: std::result::Result<ringraft_net::wire::RepairQuestion, ringraft_net::wire::WireError> = ringraft_net::wire::view_repair_question(any::<&[u8]>()); };
}

fn ringraft_net_342() {
    || { let _: std::result::Result<&ringraft_net::wire::ArchivedReply, ringraft_net::wire::WireError> = ringraft_net::wire::view_reply(any::<&[u8]>()); };
}

fn ringraft_net_343() {
    || { let _: std::result::Result<ringraft_net::wire::Report, ringraft_net::wire::WireError> = ringraft_net::wire::view_report(any::<&[u8]>()); };
}

fn ringraft_net_344() {
    || { let _: std::result::Result<&ringraft_net::wire::ArchivedRequest, ringraft_net::wire::WireError> = ringraft_net::wire::view_request(any::<&[u8]>()); };
}

fn ringraft_net_345() {
    || { let _: std::result::Result<ringraft_net::wire::SnapshotAnswer, ringraft_net::wire::WireError> = ringraft_net::wire::view_snapshot_answer(any::<&[u8]>()); };
}

fn ringraft_net_346() {
    || { let _: std::result::Result<ringraft_net::wire::SnapshotPiece, ringraft_net::wire::WireError> = ringraft_net::wire::view_snapshot_piece(any::<&[u8]>()); };
}

fn ringraft_net_347() {
    || { let _: std::result::Result<ringraft_net::wire::TransferWish, ringraft_net::wire::WireError> = ringraft_net::wire::view_transfer_wish(any::<&[u8]>()); };
}

fn ringraft_net_348() {
    || { let _: std::result::Result<ringraft_net::wire::WatchEvent, ringraft_net::wire::WireError> = ringraft_net::wire::view_watch_event(any::<&[u8]>()); };
}

fn ringraft_net_349() {
    || { let _: std::result::Result<ringraft_net::wire::WatchRequest, ringraft_net::wire::WireError> = ringraft_net::wire::view_watch_request(any::<&[u8]>()); };
}

fn ringraft_net_350() {
    || { let _: std::result::Result<ringraft_net::wire::Welcome, ringraft_net::wire::WireError> = ringraft_net::wire::view_welcome(any::<&[u8]>()); };
}

fn ringraft_raft_0() {
    if let ringraft_raft::AppendOutcome::Accepted { skip: it, .. } = any::<&ringraft_raft::AppendOutcome>() { let _: *const usize = it; }
    if let ringraft_raft::AppendOutcome::Accepted { truncate_from: it, .. } = any::<&ringraft_raft::AppendOutcome>() { let _: *const std::option::Option<ringraft_raft::Index> = it; }
}

fn ringraft_raft_1() {
    if let ringraft_raft::AppendResult::Accepted { match_index: it, .. } = any::<&ringraft_raft::AppendResult>() { let _: *const ringraft_raft::Index = it; }
    if let ringraft_raft::AppendResult::Rejected { prev_index: it, .. } = any::<&ringraft_raft::AppendResult>() { let _: *const ringraft_raft::Index = it; }
    if let ringraft_raft::AppendResult::Rejected { conflict_term: it, .. } = any::<&ringraft_raft::AppendResult>() { let _: *const ringraft_raft::Term = it; }
    if let ringraft_raft::AppendResult::Rejected { conflict_first_index: it, .. } = any::<&ringraft_raft::AppendResult>() { let _: *const ringraft_raft::Index = it; }
    if let ringraft_raft::AppendResult::Rejected { last_index: it, .. } = any::<&ringraft_raft::AppendResult>() { let _: *const ringraft_raft::Index = it; }
}

fn ringraft_raft_2() {
    if let ringraft_raft::ChangeError::NotLeader { leader: it, .. } = any::<&ringraft_raft::ChangeError>() { let _: *const std::option::Option<ringraft_raft::NodeId> = it; }
    || { let _: bool = <ringraft_raft::ChangeError>::is_retryable(any::<&ringraft_raft::ChangeError>()); };
}

fn ringraft_raft_3() {
    if let ringraft_raft::Config { id: it, .. } = any::<&ringraft_raft::Config>() { let _: *const ringraft_raft::NodeId = it; }
    if let ringraft_raft::Config { election_ticks_min: it, .. } = any::<&ringraft_raft::Config>() { let _: *const u32 = it; }
    if let ringraft_raft::Config { election_ticks_max: it, .. } = any::<&ringraft_raft::Config>() { let _: *const u32 = it; }
    if let ringraft_raft::Config { heartbeat_ticks: it, .. } = any::<&ringraft_raft::Config>() { let _: *const u32 = it; }
    if let ringraft_raft::Config { append_bytes_max: it, .. } = any::<&ringraft_raft::Config>() { let _: *const u32 = it; }
    if let ringraft_raft::Config { inflight_bytes_max: it, .. } = any::<&ringraft_raft::Config>() { let _: *const u64 = it; }
    if let ringraft_raft::Config { catch_up_bytes_per_tick: it, .. } = any::<&ringraft_raft::Config>() { let _: *const u64 = it; }
    if let ringraft_raft::Config { uncommitted_bytes_max: it, .. } = any::<&ringraft_raft::Config>() { let _: *const u64 = it; }
    if let ringraft_raft::Config { tick_us: it, .. } = any::<&ringraft_raft::Config>() { let _: *const u64 = it; }
    if let ringraft_raft::Config { lease_drift_percent: it, .. } = any::<&ringraft_raft::Config>() { let _: *const u32 = it; }
    if let ringraft_raft::Config { seed: it, .. } = any::<&ringraft_raft::Config>() { let _: *const u64 = it; }
    || { let _: ringraft_raft::Config = <ringraft_raft::Config>::new(any::<ringraft_raft::NodeId>(), any::<u64>()); };
    || { let _: std::result::Result<ringraft_raft::ValidConfig, ringraft_raft::ConfigError> = <ringraft_raft::Config>::validate(any::<ringraft_raft::Config>()); };
}

fn ringraft_raft_5() {
    if let ringraft_raft::EntryId { term: it, .. } = any::<&ringraft_raft::EntryId>() { let _: *const ringraft_raft::Term = it; }
    if let ringraft_raft::EntryId { index: it, .. } = any::<&ringraft_raft::EntryId>() { let _: *const ringraft_raft::Index = it; }
    let _: &ringraft_raft::EntryId = &<ringraft_raft::EntryId>::ZERO;
    || { let _: ringraft_raft::EntryId = <ringraft_raft::EntryId>::new(any::<ringraft_raft::Term>(), any::<ringraft_raft::Index>()); };
}

fn ringraft_raft_6() {
    if let ringraft_raft::EntryMeta { term: it, .. } = any::<&ringraft_raft::EntryMeta>() { let _: *const ringraft_raft::Term = it; }
    if let ringraft_raft::EntryMeta { length: it, .. } = any::<&ringraft_raft::EntryMeta>() { let _: *const u32 = it; }
}

fn ringraft_raft_7() {
    if let ringraft_raft::GroupId { 0: it, .. } = any::<&ringraft_raft::GroupId>() { let _: *const u32 = it; }
}

fn ringraft_raft_8() {
    if let ringraft_raft::HardState { current_term: it, .. } = any::<&ringraft_raft::HardState>() { let _: *const ringraft_raft::Term = it; }
    if let ringraft_raft::HardState { voted_for: it, .. } = any::<&ringraft_raft::HardState>() { let _: *const std::option::Option<ringraft_raft::NodeId> = it; }
}

fn ringraft_raft_9() {
    if let ringraft_raft::IncomingEntries { term: it, .. } = any::<&ringraft_raft::IncomingEntries>() { let _: *const ringraft_raft::Term = it; }
    if let ringraft_raft::IncomingEntries { prev: it, .. } = any::<&ringraft_raft::IncomingEntries>() { let _: *const ringraft_raft::EntryId = it; }
    if let ringraft_raft::IncomingEntries { leader_commit: it, .. } = any::<&ringraft_raft::IncomingEntries>() { let _: *const ringraft_raft::Index = it; }
    if let ringraft_raft::IncomingEntries { entries: it, .. } = any::<&ringraft_raft::IncomingEntries>() { let _: *const &[ringraft_raft::EntryMeta] = it; }
    if let ringraft_raft::IncomingEntries { changes: it, .. } = any::<&ringraft_raft::IncomingEntries>() { let _: *const &[(ringraft_raft::Index, ringraft_raft::Membership)] = it; }
}

fn ringraft_raft_12() {
    || { let _: ringraft_raft::LogTerms = <ringraft_raft::LogTerms>::new(); };
    || { let _: ringraft_raft::LogTerms = <ringraft_raft::LogTerms>::after(any::<ringraft_raft::EntryId>()); };
    || { let _: ringraft_raft::EntryId = <ringraft_raft::LogTerms>::push(any::<&mut ringraft_raft::LogTerms>(), any::<ringraft_raft::EntryMeta>()); };
    || { let _: ringraft_raft::EntryId = <ringraft_raft::LogTerms>::base(any::<&ringraft_raft::LogTerms>()); };
    || { let _: ringraft_raft::Index = <ringraft_raft::LogTerms>::first_index(any::<&ringraft_raft::LogTerms>()); };
    || { let _: ringraft_raft::EntryId = <ringraft_raft::LogTerms>::last(any::<&ringraft_raft::LogTerms>()); };
    || { let _: bool = <ringraft_raft::LogTerms>::is_empty(any::<&ringraft_raft::LogTerms>()); };
    || { let _: std::option::Option<ringraft_raft::Term> = <ringraft_raft::LogTerms>::term_at(any::<&ringraft_raft::LogTerms>(), any::<ringraft_raft::Index>()); };
    || { let _: bool = <ringraft_raft::LogTerms>::contains(any::<&ringraft_raft::LogTerms>(), any::<ringraft_raft::EntryId>()); };
}

fn ringraft_raft_13() {
    if let ringraft_raft::Loss { node: it, .. } = any::<&ringraft_raft::Loss>() { let _: *const ringraft_raft::NodeId = it; }
    if let ringraft_raft::Loss { first: it, .. } = any::<&ringraft_raft::Loss>() { let _: *const ringraft_raft::Index = it; }
    if let ringraft_raft::Loss { last: it, .. } = any::<&ringraft_raft::Loss>() { let _: *const ringraft_raft::Index = it; }
}

fn ringraft_raft_14() {
    || { let _: ringraft_raft::Membership = <ringraft_raft::Membership>::new(any::<std::vec::Vec<ringraft_raft::NodeId>>()); };
    || { let _: ringraft_raft::Membership = <ringraft_raft::Membership>::with(any::<std::vec::Vec<ringraft_raft::NodeId>>(), any::<std::vec::Vec<ringraft_raft::NodeId>>(), any::<std::vec::Vec<ringraft_raft::NodeId>>()); };
    || { let _: &[ringraft_raft::NodeId] = <ringraft_raft::Membership>::voters(any::<&ringraft_raft::Membership>()); };
    || { let _: &[ringraft_raft::NodeId] = <ringraft_raft::Membership>::outgoing(any::<&ringraft_raft::Membership>()); };
    || { let _: &[ringraft_raft::NodeId] = <ringraft_raft::Membership>::learners(any::<&ringraft_raft::Membership>()); };
    || { let _: ringraft_raft::Membership = <ringraft_raft::Membership>::enter_joint(any::<&ringraft_raft::Membership>(), any::<std::vec::Vec<ringraft_raft::NodeId>>(), any::<std::vec::Vec<ringraft_raft::NodeId>>()); };
    || { let _: ringraft_raft::Membership = <ringraft_raft::Membership>::leave_joint(any::<&ringraft_raft::Membership>()); };
    || { let _: bool = <ringraft_raft::Membership>::may_become(any::<&ringraft_raft::Membership>(), any::<&ringraft_raft::Membership>()); };
    || { let _: bool = <ringraft_raft::Membership>::is_joint(any::<&ringraft_raft::Membership>()); };
    || { let _: bool = <ringraft_raft::Membership>::is_voter(any::<&ringraft_raft::Membership>(), any::<ringraft_raft::NodeId>()); };
    || { let _: bool = <ringraft_raft::Membership>::contains(any::<&ringraft_raft::Membership>(), any::<ringraft_raft::NodeId>()); };
    || { let _: std::vec::Vec<ringraft_raft::NodeId> = <ringraft_raft::Membership>::members(any::<&ringraft_raft::Membership>()); };
    || { let _: bool = <ringraft_raft::Membership>::has_quorum(any::<&ringraft_raft::Membership>(), any::<fn(ringraft_raft::NodeId) -> bool>()); };
    || { let _: ringraft_raft::Index = <ringraft_raft::Membership>::quorum_value(any::<&ringraft_raft::Membership>(), any::<fn(ringraft_raft::NodeId) -> ringraft_raft::Index>()); };
}

fn ringraft_raft_15() {
    || { let _: ringraft_raft::Memberships = <ringraft_raft::Memberships>::new(any::<ringraft_raft::Membership>()); };
    || { let _: () = <ringraft_raft::Memberships>::push(any::<&mut ringraft_raft::Memberships>(), any::<ringraft_raft::Index>(), any::<ringraft_raft::Membership>()); };
    || { let _: &ringraft_raft::Membership = <ringraft_raft::Memberships>::current(any::<&ringraft_raft::Memberships>()); };
    || { let _: &ringraft_raft::Membership = <ringraft_raft::Memberships>::at(any::<&ringraft_raft::Memberships>(), any::<ringraft_raft::Index>()); };
    || { let _: bool = <ringraft_raft::Memberships>::may_need(any::<&ringraft_raft::Memberships>(), any::<ringraft_raft::NodeId>(), any::<ringraft_raft::Index>()); };
    || { let _: ringraft_raft::Index = <ringraft_raft::Memberships>::last_index(any::<&ringraft_raft::Memberships>()); };
    || { let _: ringraft_raft::Index = <ringraft_raft::Memberships>::committed_index(any::<&ringraft_raft::Memberships>()); };
    || { let _: &ringraft_raft::Membership = <ringraft_raft::Memberships>::base(any::<&ringraft_raft::Memberships>()); };
    || { let _: &[(ringraft_raft::Index, ringraft_raft::Membership)] = <ringraft_raft::Memberships>::changes(any::<&ringraft_raft::Memberships>()); };
}

fn ringraft_raft_16() {
    if let ringraft_raft::Message::PreVote { term: it, .. } = any::<&ringraft_raft::Message>() { let _: *const ringraft_raft::Term = it; }
    if let ringraft_raft::Message::PreVote { last: it, .. } = any::<&ringraft_raft::Message>() { let _: *const ringraft_raft::EntryId = it; }
    if let ringraft_raft::Message::PreVoteResponse { term: it, .. } = any::<&ringraft_raft::Message>() { let _: *const ringraft_raft::Term = it; }
    if let ringraft_raft::Message::PreVoteResponse { granted: it, .. } = any::<&ringraft_raft::Message>() { let _: *const bool = it; }
    if let ringraft_raft::Message::RequestVote { term: it, .. } = any::<&ringraft_raft::Message>() { let _: *const ringraft_raft::Term = it; }
    if let ringraft_raft::Message::RequestVote { last: it, .. } = any::<&ringraft_raft::Message>() { let _: *const ringraft_raft::EntryId = it; }
    if let ringraft_raft::Message::RequestVote { forced: it, .. } = any::<&ringraft_raft::Message>() { let _: *const bool = it; }
    if let ringraft_raft::Message::RequestVoteResponse { term: it, .. } = any::<&ringraft_raft::Message>() { let _: *const ringraft_raft::Term = it; }
    if let ringraft_raft::Message::RequestVoteResponse { granted: it, .. } = any::<&ringraft_raft::Message>() { let _: *const bool = it; }
    if let ringraft_raft::Message::AppendEntries { term: it, .. } = any::<&ringraft_raft::Message>() { let _: *const ringraft_raft::Term = it; }
    if let ringraft_raft::Message::AppendEntries { prev: it, .. } = any::<&ringraft_raft::Message>() { let _: *const ringraft_raft::EntryId = it; }
    if let ringraft_raft::Message::AppendEntries { leader_commit: it, .. } = any::<&ringraft_raft::Message>() { let _: *const ringraft_raft::Index = it; }
    if let ringraft_raft::Message::AppendEntries { count: it, .. } = any::<&ringraft_raft::Message>() { let _: *const u32 = it; }
    if let ringraft_raft::Message::AppendEntriesResponse { term: it, .. } = any::<&ringraft_raft::Message>() { let _: *const ringraft_raft::Term = it; }
    if let ringraft_raft::Message::AppendEntriesResponse { result: it, .. } = any::<&ringraft_raft::Message>() { let _: *const ringraft_raft::AppendResult = it; }
    if let ringraft_raft::Message::Heartbeat { term: it, .. } = any::<&ringraft_raft::Message>() { let _: *const ringraft_raft::Term = it; }
    if let ringraft_raft::Message::Heartbeat { leader_commit: it, .. } = any::<&ringraft_raft::Message>() { let _: *const ringraft_raft::Index = it; }
    if let ringraft_raft::Message::Heartbeat { read_sequence: it, .. } = any::<&ringraft_raft::Message>() { let _: *const u64 = it; }
    if let ringraft_raft::Message::Heartbeat { sent_us: it, .. } = any::<&ringraft_raft::Message>() { let _: *const u64 = it; }
    if let ringraft_raft::Message::HeartbeatResponse { term: it, .. } = any::<&ringraft_raft::Message>() { let _: *const ringraft_raft::Term = it; }
    if let ringraft_raft::Message::HeartbeatResponse { read_sequence: it, .. } = any::<&ringraft_raft::Message>() { let _: *const u64 = it; }
    if let ringraft_raft::Message::HeartbeatResponse { sent_us: it, .. } = any::<&ringraft_raft::Message>() { let _: *const u64 = it; }
    if let ringraft_raft::Message::HeartbeatResponse { shield_us: it, .. } = any::<&ringraft_raft::Message>() { let _: *const u64 = it; }
    if let ringraft_raft::Message::TimeoutNow { term: it, .. } = any::<&ringraft_raft::Message>() { let _: *const ringraft_raft::Term = it; }
    || { let _: ringraft_raft::Term = <ringraft_raft::Message>::term(any::<&ringraft_raft::Message>()); };
}

fn ringraft_raft_17() {
    let _: &u32 = &ringraft_raft::NOOP_LENGTH;
}

fn ringraft_raft_18() {
    if let ringraft_raft::NodeId { 0: it, .. } = any::<&ringraft_raft::NodeId>() { let _: *const u64 = it; }
}

fn ringraft_raft_20() {
    if let ringraft_raft::ProposeError::NotLeader { leader: it, .. } = any::<&ringraft_raft::ProposeError>() { let _: *const std::option::Option<ringraft_raft::NodeId> = it; }
    || { let _: bool = <ringraft_raft::ProposeError>::is_retryable(any::<&ringraft_raft::ProposeError>()); };
}

fn ringraft_raft_21() {
    let _: &usize = &ringraft_raft::QUIESCED_PEERS_MAX;
}

fn ringraft_raft_22() {
    || { let _: u64 = <ringraft_raft::Quiesced>::due(any::<&ringraft_raft::Quiesced>()); };
    || { let _: bool = <ringraft_raft::Quiesced>::tick(any::<&mut ringraft_raft::Quiesced>(), any::<u64>(), any::<u64>(), any::<fn(ringraft_raft::NodeId, ringraft_raft::Message)>()); };
    || { let _: ringraft_raft::QuiescedStep = <ringraft_raft::Quiesced>::step(any::<&mut ringraft_raft::Quiesced>(), any::<u64>(), any::<ringraft_raft::NodeId>(), any::<&ringraft_raft::Message>()); };
}

fn ringraft_raft_23() {
    if let ringraft_raft::QuiescedStep::Reply { 0: it, .. } = any::<&ringraft_raft::QuiescedStep>() { let _: *const ringraft_raft::Message = it; }
}

fn ringraft_raft_24() {
    || { let _: &ringraft_raft::Membership = <ringraft_raft::RaftCore>::membership(any::<&ringraft_raft::RaftCore>()); };
    || { let _: std::result::Result<ringraft_raft::EntryId, ringraft_raft::ChangeError> = <ringraft_raft::RaftCore>::propose_membership(any::<&mut ringraft_raft::RaftCore>(), any::<u32>(), any::<ringraft_raft::Membership>()); };
    || { let _: bool = <ringraft_raft::RaftCore>::has_caught_up(any::<&ringraft_raft::RaftCore>(), any::<ringraft_raft::NodeId>(), any::<u64>()); };
    || { let _: ringraft_raft::RaftCore = <ringraft_raft::RaftCore>::new(any::<ringraft_raft::ValidConfig>(), any::<ringraft_raft::Memberships>(), any::<ringraft_raft::HardState>(), any::<ringraft_raft::LogTerms>()); };
    || { let _: () = <ringraft_raft::RaftCore>::withhold_votes_until(any::<&mut ringraft_raft::RaftCore>(), any::<ringraft_raft::EntryId>()); };
    || { let _: ringraft_raft::EntryId = <ringraft_raft::RaftCore>::votes_withheld_until(any::<&ringraft_raft::RaftCore>()); };
    || { let _: () = <ringraft_raft::RaftCore>::tick(any::<&mut ringraft_raft::RaftCore>()); };
    || { let _: () = <ringraft_raft::RaftCore>::step(any::<&mut ringraft_raft::RaftCore>(), any::<ringraft_raft::NodeId>(), any::<ringraft_raft::Message>()); };
    || { let _: ringraft_raft::AppendOutcome = <ringraft_raft::RaftCore>::step_append(any::<&mut ringraft_raft::RaftCore>(), any::<ringraft_raft::NodeId>(), any::<&ringraft_raft::IncomingEntries>()); };
    || { let _: std::result::Result<ringraft_raft::EntryId, ringraft_raft::ProposeError> = <ringraft_raft::RaftCore>::propose(any::<&mut ringraft_raft::RaftCore>(), any::<u32>()); };
    || { let _: () = <ringraft_raft::RaftCore>::durable(any::<&mut ringraft_raft::RaftCore>(), any::<ringraft_raft::EntryId>()); };
    || { let _: () = <ringraft_raft::RaftCore>::hard_state_durable(any::<&mut ringraft_raft::RaftCore>(), any::<ringraft_raft::HardState>()); };
    || { let _: bool = <ringraft_raft::RaftCore>::ready(any::<&mut ringraft_raft::RaftCore>(), any::<&mut ringraft_raft::Ready>()); };
    || { let _: ringraft_raft::Role = <ringraft_raft::RaftCore>::role(any::<&ringraft_raft::RaftCore>()); };
    || { let _: ringraft_raft::Term = <ringraft_raft::RaftCore>::term(any::<&ringraft_raft::RaftCore>()); };
    || { let _: ringraft_raft::HardState = <ringraft_raft::RaftCore>::hard_state(any::<&ringraft_raft::RaftCore>()); };
    || { let _: ringraft_raft::HardState = <ringraft_raft::RaftCore>::durable_hard_state(any::<&ringraft_raft::RaftCore>()); };
    || { let _: std::option::Option<ringraft_raft::NodeId> = <ringraft_raft::RaftCore>::leader(any::<&ringraft_raft::RaftCore>()); };
    || { let _: ringraft_raft::Index = <ringraft_raft::RaftCore>::commit_index(any::<&ringraft_raft::RaftCore>()); };
    || { let _: ringraft_raft::EntryId = <ringraft_raft::RaftCore>::last(any::<&ringraft_raft::RaftCore>()); };
    || { let _: ringraft_raft::Index = <ringraft_raft::RaftCore>::first_index(any::<&ringraft_raft::RaftCore>()); };
    || { let _: ringraft_raft::EntryId = <ringraft_raft::RaftCore>::base(any::<&ringraft_raft::RaftCore>()); };
    || { let _: std::option::Option<ringraft_raft::Term> = <ringraft_raft::RaftCore>::term_at(any::<&ringraft_raft::RaftCore>(), any::<ringraft_raft::Index>()); };
    || { let _: ringraft_raft::Index = <ringraft_raft::RaftCore>::durable_index(any::<&ringraft_raft::RaftCore>()); };
    || { let _: u64 = <ringraft_raft::RaftCore>::uncommitted_bytes(any::<&ringraft_raft::RaftCore>()); };
    || { let _: u64 = <ringraft_raft::RaftCore>::bytes_after(any::<&ringraft_raft::RaftCore>(), any::<ringraft_raft::Index>()); };
    || { let _: _ = <ringraft_raft::RaftCore>::progress(any::<&ringraft_raft::RaftCore>()); };
    || { let _: u64 = <ringraft_raft::RaftCore>::refused_conflicts(any::<&ringraft_raft::RaftCore>()); };
    || { let _: &ringraft_raft::Config = <ringraft_raft::RaftCore>::config(any::<&ringraft_raft::RaftCore>()); };
    || { let _: &ringraft_raft::Memberships = <ringraft_raft::RaftCore>::memberships(any::<&ringraft_raft::RaftCore>()); };
    || { let _: () = <ringraft_raft::RaftCore>::campaign(any::<&mut ringraft_raft::RaftCore>()); };
    || { let _: () = <ringraft_raft::RaftCore>::step_down(any::<&mut ringraft_raft::RaftCore>()); };
    || { let _: () = <ringraft_raft::RaftCore>::observe_time(any::<&mut ringraft_raft::RaftCore>(), any::<u64>()); };
    || { let _: () = <ringraft_raft::RaftCore>::restarted(any::<&mut ringraft_raft::RaftCore>()); };
    || { let _: bool = <ringraft_raft::RaftCore>::holds_lease(any::<&ringraft_raft::RaftCore>()); };
    || { let _: bool = <ringraft_raft::RaftCore>::holds_lease_at(any::<&ringraft_raft::RaftCore>(), any::<u64>()); };
    || { let _: std::option::Option<u64> = <ringraft_raft::RaftCore>::led_until_us(any::<&ringraft_raft::RaftCore>()); };
    || { let _: bool = <ringraft_raft::RaftCore>::has_live_leader(any::<&ringraft_raft::RaftCore>()); };
    || { let _: () = <ringraft_raft::RaftCore>::forget_log_of(any::<&mut ringraft_raft::RaftCore>(), any::<ringraft_raft::NodeId>()); };
    || { let _: std::option::Option<ringraft_raft::Loss> = <ringraft_raft::RaftCore>::lost(any::<&ringraft_raft::RaftCore>()); };
    || { let _: std::option::Option<ringraft_raft::Quiesced> = <ringraft_raft::RaftCore>::quiesce(any::<&ringraft_raft::RaftCore>()); };
    || { let _: () = <ringraft_raft::RaftCore>::wake(any::<&mut ringraft_raft::RaftCore>(), any::<&ringraft_raft::Quiesced>(), any::<u64>()); };
    || { let _: () = <ringraft_raft::RaftCore>::send_to_quorum(any::<&mut ringraft_raft::RaftCore>(), any::<usize>()); };
    || { let _: () = <ringraft_raft::RaftCore>::send_to_all(any::<&mut ringraft_raft::RaftCore>()); };
    || { let _: bool = <ringraft_raft::RaftCore>::leaves_out_any(any::<&ringraft_raft::RaftCore>()); };
    || { let _: std::result::Result<ringraft_raft::ReadContext, ringraft_raft::ReadError> = <ringraft_raft::RaftCore>::read_index(any::<&mut ringraft_raft::RaftCore>()); };
    || { let _: () = <ringraft_raft::RaftCore>::unreachable(any::<&mut ringraft_raft::RaftCore>(), any::<ringraft_raft::NodeId>()); };
    || { let _: () = <ringraft_raft::RaftCore>::compact(any::<&mut ringraft_raft::RaftCore>(), any::<ringraft_raft::Index>()); };
    || { let _: ringraft_raft::Index = <ringraft_raft::RaftCore>::compactable(any::<&ringraft_raft::RaftCore>(), any::<ringraft_raft::Index>(), any::<fn(ringraft_raft::NodeId) -> std::option::Option<ringraft_raft::Index>>(), any::<u32>(), any::<u64>()); };
    || { let _: () = <ringraft_raft::RaftCore>::snapshot_sent(any::<&mut ringraft_raft::RaftCore>(), any::<ringraft_raft::NodeId>(), any::<ringraft_raft::Index>()); };
    || { let _: () = <ringraft_raft::RaftCore>::snapshot_failed(any::<&mut ringraft_raft::RaftCore>(), any::<ringraft_raft::NodeId>()); };
    || { let _: bool = <ringraft_raft::RaftCore>::covers(any::<&ringraft_raft::RaftCore>(), any::<ringraft_raft::EntryId>()); };
    || { let _: ringraft_raft::InstallOutcome = <ringraft_raft::RaftCore>::install_snapshot(any::<&mut ringraft_raft::RaftCore>(), any::<ringraft_raft::NodeId>(), any::<ringraft_raft::Term>(), any::<ringraft_raft::EntryId>(), any::<ringraft_raft::Membership>()); };
    || { let _: std::result::Result<(), ringraft_raft::TransferError> = <ringraft_raft::RaftCore>::transfer_leadership(any::<&mut ringraft_raft::RaftCore>(), any::<ringraft_raft::NodeId>()); };
    || { let _: () = <ringraft_raft::RaftCore>::step_down_for(any::<&mut ringraft_raft::RaftCore>(), any::<ringraft_raft::NodeId>()); };
    || { let _: std::option::Option<ringraft_raft::NodeId> = <ringraft_raft::RaftCore>::transfer_target(any::<&ringraft_raft::RaftCore>()); };
}

fn ringraft_raft_25() {
    if let ringraft_raft::ReadContext { term: it, .. } = any::<&ringraft_raft::ReadContext>() { let _: *const ringraft_raft::Term = it; }
    if let ringraft_raft::ReadContext { sequence: it, .. } = any::<&ringraft_raft::ReadContext>() { let _: *const u64 = it; }
}

fn ringraft_raft_26() {
    if let ringraft_raft::ReadError::NotLeader { leader: it, .. } = any::<&ringraft_raft::ReadError>() { let _: *const std::option::Option<ringraft_raft::NodeId> = it; }
    || { let _: bool = <ringraft_raft::ReadError>::is_retryable(any::<&ringraft_raft::ReadError>()); };
}

fn ringraft_raft_27() {
    if let ringraft_raft::ReadReady { context: it, .. } = any::<&ringraft_raft::ReadReady>() { let _: *const ringraft_raft::ReadContext = it; }
    if let ringraft_raft::ReadReady { index: it, .. } = any::<&ringraft_raft::ReadReady>() { let _: *const ringraft_raft::Index = it; }
}

fn ringraft_raft_28() {
    if let ringraft_raft::Ready { hard_state: it, .. } = any::<&ringraft_raft::Ready>() { let _: *const std::option::Option<ringraft_raft::HardState> = it; }
    if let ringraft_raft::Ready { noop: it, .. } = any::<&ringraft_raft::Ready>() { let _: *const std::option::Option<ringraft_raft::EntryId> = it; }
    if let ringraft_raft::Ready { messages: it, .. } = any::<&ringraft_raft::Ready>() { let _: *const std::vec::Vec<(ringraft_raft::NodeId, ringraft_raft::Message)> = it; }
    if let ringraft_raft::Ready { after_flush: it, .. } = any::<&ringraft_raft::Ready>() { let _: *const std::vec::Vec<(ringraft_raft::NodeId, ringraft_raft::Message)> = it; }
    if let ringraft_raft::Ready { commit_index: it, .. } = any::<&ringraft_raft::Ready>() { let _: *const std::option::Option<ringraft_raft::Index> = it; }
    if let ringraft_raft::Ready { reads: it, .. } = any::<&ringraft_raft::Ready>() { let _: *const std::vec::Vec<ringraft_raft::ReadReady> = it; }
    if let ringraft_raft::Ready { reads_failed: it, .. } = any::<&ringraft_raft::Ready>() { let _: *const bool = it; }
    if let ringraft_raft::Ready { snapshots: it, .. } = any::<&ringraft_raft::Ready>() { let _: *const std::vec::Vec<ringraft_raft::NodeId> = it; }
    if let ringraft_raft::Ready { votes_from: it, .. } = any::<&ringraft_raft::Ready>() { let _: *const std::option::Option<ringraft_raft::EntryId> = it; }
    if let ringraft_raft::Ready { losses: it, .. } = any::<&ringraft_raft::Ready>() { let _: *const std::vec::Vec<ringraft_raft::Loss> = it; }
    if let ringraft_raft::Ready { membership_due: it, .. } = any::<&ringraft_raft::Ready>() { let _: *const std::option::Option<ringraft_raft::Membership> = it; }
    if let ringraft_raft::Ready { role: it, .. } = any::<&ringraft_raft::Ready>() { let _: *const std::option::Option<(ringraft_raft::Role, std::option::Option<ringraft_raft::NodeId>, ringraft_raft::Term)> = it; }
    || { let _: ringraft_raft::Ready = <ringraft_raft::Ready>::new(); };
    || { let _: () = <ringraft_raft::Ready>::clear(any::<&mut ringraft_raft::Ready>()); };
    || { let _: bool = <ringraft_raft::Ready>::has_only_messages(any::<&ringraft_raft::Ready>()); };
    || { let _: bool = <ringraft_raft::Ready>::is_empty(any::<&ringraft_raft::Ready>()); };
}

fn ringraft_raft_31() {
    if let ringraft_raft::TransferError::NotLeader { leader: it, .. } = any::<&ringraft_raft::TransferError>() { let _: *const std::option::Option<ringraft_raft::NodeId> = it; }
}

fn ringraft_scripts_0() {
    || { let _: (std::vec::Vec<u8>, std::time::Duration) = <ringraft_scripts::Interpreter>::run(any::<&mut ringraft_scripts::Interpreter>(), any::<ringraft_scripts::Script>(), any::<fn(&[&[u8]], &mut std::vec::Vec<u8>)>()); };
}

fn ringraft_scripts_1() {
    if let ringraft_scripts::Script { source: it, .. } = any::<&ringraft_scripts::Script>() { let _: *const &[u8] = it; }
    if let ringraft_scripts::Script { keys: it, .. } = any::<&ringraft_scripts::Script>() { let _: *const &[&[u8]] = it; }
    if let ringraft_scripts::Script { arguments: it, .. } = any::<&ringraft_scripts::Script>() { let _: *const &[&[u8]] = it; }
    || { let _: (std::vec::Vec<u8>, std::time::Duration) = <ringraft_scripts::Script>::run(any::<ringraft_scripts::Script>(), any::<fn(&[&[u8]], &mut std::vec::Vec<u8>)>()); };
}

fn ringraft_scripts_2() {
    || { let _: std::string::String = ringraft_scripts::name_of(any::<&[u8]>()); };
}

fn ringraft_sim_0() {
    let _: &[ringraft_sim::Fault; 30] = &<ringraft_sim::Fault>::ALL;
}

fn ringraft_sim_1() {
    if let ringraft_sim::RunOutcome { violation: it, .. } = any::<&ringraft_sim::RunOutcome>() { let _: *const std::option::Option<ringraft_sim::Violation> = it; }
    if let ringraft_sim::RunOutcome { trace_hash: it, .. } = any::<&ringraft_sim::RunOutcome>() { let _: *const u64 = it; }
    if let ringraft_sim::RunOutcome { lines: it, .. } = any::<&ringraft_sim::RunOutcome>() { let _: *const std::vec::Vec<std::string::String> = it; }
    if let ringraft_sim::RunOutcome { statistics: it, .. } = any::<&ringraft_sim::RunOutcome>() { let _: *const ringraft_sim::Statistics = it; }
}

fn ringraft_sim_2() {
    if let ringraft_sim::Statistics { calls: it, .. } = any::<&ringraft_sim::Statistics>() { let _: *const u64 = it; }
    if let ringraft_sim::Statistics { done: it, .. } = any::<&ringraft_sim::Statistics>() { let _: *const u64 = it; }
    if let ringraft_sim::Statistics { failed: it, .. } = any::<&ringraft_sim::Statistics>() { let _: *const u64 = it; }
    if let ringraft_sim::Statistics { unknown: it, .. } = any::<&ringraft_sim::Statistics>() { let _: *const u64 = it; }
    if let ringraft_sim::Statistics { refused_by_client: it, .. } = any::<&ringraft_sim::Statistics>() { let _: *const u64 = it; }
    if let ringraft_sim::Statistics { refused_for_room: it, .. } = any::<&ringraft_sim::Statistics>() { let _: *const u64 = it; }
    if let ringraft_sim::Statistics { undecided: it, .. } = any::<&ringraft_sim::Statistics>() { let _: *const u64 = it; }
    if let ringraft_sim::Statistics { lease_reads: it, .. } = any::<&ringraft_sim::Statistics>() { let _: *const u64 = it; }
    if let ringraft_sim::Statistics { follower_reads: it, .. } = any::<&ringraft_sim::Statistics>() { let _: *const u64 = it; }
    if let ringraft_sim::Statistics { elections: it, .. } = any::<&ringraft_sim::Statistics>() { let _: *const u64 = it; }
    if let ringraft_sim::Statistics { transfers: it, .. } = any::<&ringraft_sim::Statistics>() { let _: *const u64 = it; }
    if let ringraft_sim::Statistics { nodes_added: it, .. } = any::<&ringraft_sim::Statistics>() { let _: *const u64 = it; }
    if let ringraft_sim::Statistics { nodes_removed: it, .. } = any::<&ringraft_sim::Statistics>() { let _: *const u64 = it; }
    if let ringraft_sim::Statistics { users_changed: it, .. } = any::<&ringraft_sim::Statistics>() { let _: *const u64 = it; }
    if let ringraft_sim::Statistics { nodes_burnt: it, .. } = any::<&ringraft_sim::Statistics>() { let _: *const u64 = it; }
    if let ringraft_sim::Statistics { topologies: it, .. } = any::<&ringraft_sim::Statistics>() { let _: *const u64 = it; }
    if let ringraft_sim::Statistics { memberships_proposed: it, .. } = any::<&ringraft_sim::Statistics>() { let _: *const u64 = it; }
    if let ringraft_sim::Statistics { replicas_created: it, .. } = any::<&ringraft_sim::Statistics>() { let _: *const u64 = it; }
    if let ringraft_sim::Statistics { replicas_dropped: it, .. } = any::<&ringraft_sim::Statistics>() { let _: *const u64 = it; }
    if let ringraft_sim::Statistics { snapshots_installed: it, .. } = any::<&ringraft_sim::Statistics>() { let _: *const u64 = it; }
    if let ringraft_sim::Statistics { starts: it, .. } = any::<&ringraft_sim::Statistics>() { let _: *const u64 = it; }
    if let ringraft_sim::Statistics { refused_starts: it, .. } = any::<&ringraft_sim::Statistics>() { let _: *const u64 = it; }
    if let ringraft_sim::Statistics { founders_wiped: it, .. } = any::<&ringraft_sim::Statistics>() { let _: *const u64 = it; }
    if let ringraft_sim::Statistics { failed_starts: it, .. } = any::<&ringraft_sim::Statistics>() { let _: *const u64 = it; }
    if let ringraft_sim::Statistics { late_writes: it, .. } = any::<&ringraft_sim::Statistics>() { let _: *const u64 = it; }
    if let ringraft_sim::Statistics { crashes: it, .. } = any::<&ringraft_sim::Statistics>() { let _: *const u64 = it; }
    if let ringraft_sim::Statistics { traps_sprung: it, .. } = any::<&ringraft_sim::Statistics>() { let _: *const u64 = it; }
    if let ringraft_sim::Statistics { stops_with_error: it, .. } = any::<&ringraft_sim::Statistics>() { let _: *const u64 = it; }
    if let ringraft_sim::Statistics { disk_operations: it, .. } = any::<&ringraft_sim::Statistics>() { let _: *const u64 = it; }
    if let ringraft_sim::Statistics { disk_errors: it, .. } = any::<&ringraft_sim::Statistics>() { let _: *const u64 = it; }
    if let ringraft_sim::Statistics { lies: it, .. } = any::<&ringraft_sim::Statistics>() { let _: *const u64 = it; }
    if let ringraft_sim::Statistics { losses_told: it, .. } = any::<&ringraft_sim::Statistics>() { let _: *const u64 = it; }
    if let ringraft_sim::Statistics { damages: it, .. } = any::<&ringraft_sim::Statistics>() { let _: *const u64 = it; }
    if let ringraft_sim::Statistics { damages_found: it, .. } = any::<&ringraft_sim::Statistics>() { let _: *const u64 = it; }
    if let ringraft_sim::Statistics { repairs: it, .. } = any::<&ringraft_sim::Statistics>() { let _: *const u64 = it; }
    if let ringraft_sim::Statistics { crashes_in_repairs: it, .. } = any::<&ringraft_sim::Statistics>() { let _: *const u64 = it; }
    if let ringraft_sim::Statistics { nodes_healed: it, .. } = any::<&ringraft_sim::Statistics>() { let _: *const u64 = it; }
    if let ringraft_sim::Statistics { links: it, .. } = any::<&ringraft_sim::Statistics>() { let _: *const u64 = it; }
    if let ringraft_sim::Statistics { links_refused: it, .. } = any::<&ringraft_sim::Statistics>() { let _: *const u64 = it; }
    if let ringraft_sim::Statistics { corrupted_parts: it, .. } = any::<&ringraft_sim::Statistics>() { let _: *const u64 = it; }
    if let ringraft_sim::Statistics { datagrams: it, .. } = any::<&ringraft_sim::Statistics>() { let _: *const u64 = it; }
    if let ringraft_sim::Statistics { full_connections: it, .. } = any::<&ringraft_sim::Statistics>() { let _: *const u64 = it; }
    if let ringraft_sim::Statistics { overflowed_connections: it, .. } = any::<&ringraft_sim::Statistics>() { let _: *const u64 = it; }
    if let ringraft_sim::Statistics { entries: it, .. } = any::<&ringraft_sim::Statistics>() { let _: *const u64 = it; }
    if let ringraft_sim::Statistics { turns: it, .. } = any::<&ringraft_sim::Statistics>() { let _: *const u64 = it; }
    if let ringraft_sim::Statistics { rounds_held: it, .. } = any::<&ringraft_sim::Statistics>() { let _: *const u64 = it; }
    if let ringraft_sim::Statistics { flushes_held: it, .. } = any::<&ringraft_sim::Statistics>() { let _: *const u64 = it; }
    if let ringraft_sim::Statistics { looks: it, .. } = any::<&ringraft_sim::Statistics>() { let _: *const u64 = it; }
    if let ringraft_sim::Statistics { events: it, .. } = any::<&ringraft_sim::Statistics>() { let _: *const u64 = it; }
    if let ringraft_sim::Statistics { simulated_us: it, .. } = any::<&ringraft_sim::Statistics>() { let _: *const u64 = it; }
    if let ringraft_sim::Statistics { faults: it, .. } = any::<&ringraft_sim::Statistics>() { let _: *const std::collections::BTreeMap<ringraft_sim::Fault, u64> = it; }
    || { let _: () = <ringraft_sim::Statistics>::add(any::<&mut ringraft_sim::Statistics>(), any::<&ringraft_sim::Statistics>()); };
    || { let _: std::vec::Vec<(&str, u64)> = <ringraft_sim::Statistics>::counters(any::<&ringraft_sim::Statistics>()); };
}

fn ringraft_sim_4() {
    if let ringraft_sim::Violation { property: it, .. } = any::<&ringraft_sim::Violation>() { let _: *const std::string::String = it; }
    if let ringraft_sim::Violation { seen: it, .. } = any::<&ringraft_sim::Violation>() { let _: *const std::string::String = it; }
}

fn ringraft_sim_6() {
    if let ringraft_sim::history::CallOutcome::Done { position: it, .. } = any::<&ringraft_sim::history::CallOutcome>() { let _: *const ringraft_net::wire::Position = it; }
    if let ringraft_sim::history::CallOutcome::Done { results: it, .. } = any::<&ringraft_sim::history::CallOutcome>() { let _: *const std::vec::Vec<ringraft_net::wire::OperationResult> = it; }
}

fn ringraft_sim_7() {
    if let ringraft_sim::history::ClientCall { client: it, .. } = any::<&ringraft_sim::history::ClientCall>() { let _: *const u32 = it; }
    if let ringraft_sim::history::ClientCall { invoked: it, .. } = any::<&ringraft_sim::history::ClientCall>() { let _: *const u64 = it; }
    if let ringraft_sim::history::ClientCall { operations: it, .. } = any::<&ringraft_sim::history::ClientCall>() { let _: *const std::vec::Vec<ringraft_net::wire::Operation> = it; }
    if let ringraft_sim::history::ClientCall { consistency: it, .. } = any::<&ringraft_sim::history::ClientCall>() { let _: *const ringraft_net::wire::Consistency = it; }
    if let ringraft_sim::history::ClientCall { ended: it, .. } = any::<&ringraft_sim::history::ClientCall>() { let _: *const std::option::Option<ringraft_sim::history::Ended> = it; }
}

fn ringraft_sim_8() {
    if let ringraft_sim::history::Ended { returned: it, .. } = any::<&ringraft_sim::history::Ended>() { let _: *const u64 = it; }
    if let ringraft_sim::history::Ended { outcome: it, .. } = any::<&ringraft_sim::history::Ended>() { let _: *const ringraft_sim::history::CallOutcome = it; }
}

fn ringraft_sim_9() {
    if let ringraft_sim::history::History { calls: it, .. } = any::<&ringraft_sim::history::History>() { let _: *const std::vec::Vec<ringraft_sim::history::ClientCall> = it; }
}

fn ringraft_sim_11() {
    if let ringraft_sim::kit::Answers { correlation: it, .. } = any::<&ringraft_sim::kit::Answers>() { let _: *const u32 = it; }
    if let ringraft_sim::kit::Answers { replies: it, .. } = any::<&ringraft_sim::kit::Answers>() { let _: *const std::collections::BTreeMap<u32, ringraft_net::wire::Reply> = it; }
    if let ringraft_sim::kit::Answers { admin_replies: it, .. } = any::<&ringraft_sim::kit::Answers>() { let _: *const std::collections::BTreeMap<u32, ringraft_net::wire::AdminReply> = it; }
    if let ringraft_sim::kit::Answers { watch_events: it, .. } = any::<&ringraft_sim::kit::Answers>() { let _: *const std::collections::BTreeMap<u32, std::vec::Vec<ringraft_net::wire::WatchEvent>> = it; }
    || { let _: (u32, std::vec::Vec<u8>) = <ringraft_sim::kit::Answers>::ask(any::<&mut ringraft_sim::kit::Answers>(), any::<fn(&mut std::vec::Vec<u8>, u32)>()); };
    || { let _: std::result::Result<(), std::string::String> = <ringraft_sim::kit::Answers>::take(any::<&mut ringraft_sim::kit::Answers>(), any::<&[u8]>()); };
}

fn ringraft_sim_12() {
    if let ringraft_sim::kit::TestShard { shard: it, .. } = any::<&ringraft_sim::kit::TestShard>() { let _: *const ringraft_engine::shard::Shard<ringraft_wal::mem::MemDisk> = it; }
    if let ringraft_sim::kit::TestShard { client: it, .. } = any::<&ringraft_sim::kit::TestShard>() { let _: *const ringraft_engine::ports::clients::ConnectionId = it; }
    if let ringraft_sim::kit::TestShard { flushing: it, .. } = any::<&ringraft_sim::kit::TestShard>() { let _: *const bool = it; }
    || { let _: std::result::Result<ringraft_sim::kit::TestShard, std::string::String> = <ringraft_sim::kit::TestShard>::start(any::<ringraft_engine::shard::ShardSettings>(), any::<&ringraft_wal::ValidConfig>(), any::<ringraft_wal::mem::MemDisk>()); };
    || { let _: std::result::Result<bool, std::string::String> = <ringraft_sim::kit::TestShard>::turn(any::<&mut ringraft_sim::kit::TestShard>()); };
    || { let _: std::option::Option<(ringraft_raft::NodeId, std::vec::Vec<u8>)> = <ringraft_sim::kit::TestShard>::next_sent(any::<&mut ringraft_sim::kit::TestShard>()); };
    || { let _: std::option::Option<std::vec::Vec<u8>> = <ringraft_sim::kit::TestShard>::next_replied(any::<&mut ringraft_sim::kit::TestShard>()); };
    || { let _: std::result::Result<(), std::string::String> = <ringraft_sim::kit::TestShard>::receive_from_client(any::<&mut ringraft_sim::kit::TestShard>(), any::<&[u8]>()); };
}

fn ringraft_sim_14() {
    if let ringraft_sim::linearizability::CheckSummary { answered: it, .. } = any::<&ringraft_sim::linearizability::CheckSummary>() { let _: *const usize = it; }
    if let ringraft_sim::linearizability::CheckSummary { stale_reads: it, .. } = any::<&ringraft_sim::linearizability::CheckSummary>() { let _: *const usize = it; }
    if let ringraft_sim::linearizability::CheckSummary { unknown: it, .. } = any::<&ringraft_sim::linearizability::CheckSummary>() { let _: *const usize = it; }
    if let ringraft_sim::linearizability::CheckSummary { searched: it, .. } = any::<&ringraft_sim::linearizability::CheckSummary>() { let _: *const usize = it; }
    if let ringraft_sim::linearizability::CheckSummary { undecided: it, .. } = any::<&ringraft_sim::linearizability::CheckSummary>() { let _: *const usize = it; }
}

fn ringraft_sim_16() {
    let _: &u64 = &ringraft_sim::linearizability::STEPS_MAX;
}

fn ringraft_sim_17() {
    if let ringraft_sim::linearizability::Violation { rule: it, .. } = any::<&ringraft_sim::linearizability::Violation>() { let _: *const ringraft_sim::linearizability::Rule = it; }
    if let ringraft_sim::linearizability::Violation { reason: it, .. } = any::<&ringraft_sim::linearizability::Violation>() { let _: *const std::string::String = it; }
    if let ringraft_sim::linearizability::Violation { calls: it, .. } = any::<&ringraft_sim::linearizability::Violation>() { let _: *const std::vec::Vec<usize> = it; }
}

fn ringraft_sim_18() {
    || { let _: std::result::Result<ringraft_sim::linearizability::CheckSummary, ringraft_sim::linearizability::Violation> = ringraft_sim::linearizability::check(any::<&ringraft_sim::history::History>()); };
}

fn ringraft_sim_19() {
    || { let _: std::result::Result<ringraft_sim::linearizability::CheckSummary, ringraft_sim::linearizability::Violation> = ringraft_sim::linearizability::check_without_positions(any::<&ringraft_sim::history::History>()); };
}

fn ringraft_sim_21() {
    let _: &u64 = &ringraft_sim::linearizability::stream::ABSENT;
}

fn ringraft_sim_22() {
    if let ringraft_sim::linearizability::stream::Counterexample { calls: it, .. } = any::<&ringraft_sim::linearizability::stream::Counterexample>() { let _: *const std::vec::Vec<ringraft_sim::linearizability::stream::KeyCall> = it; }
    if let ringraft_sim::linearizability::stream::Counterexample { impossible_value: it, .. } = any::<&ringraft_sim::linearizability::stream::Counterexample>() { let _: *const std::option::Option<u64> = it; }
}

fn ringraft_sim_23() {
    if let ringraft_sim::linearizability::stream::KeyCall { key: it, .. } = any::<&ringraft_sim::linearizability::stream::KeyCall>() { let _: *const u64 = it; }
    if let ringraft_sim::linearizability::stream::KeyCall { invoked: it, .. } = any::<&ringraft_sim::linearizability::stream::KeyCall>() { let _: *const u64 = it; }
    if let ringraft_sim::linearizability::stream::KeyCall { returned: it, .. } = any::<&ringraft_sim::linearizability::stream::KeyCall>() { let _: *const u64 = it; }
    if let ringraft_sim::linearizability::stream::KeyCall { value: it, .. } = any::<&ringraft_sim::linearizability::stream::KeyCall>() { let _: *const u64 = it; }
    if let ringraft_sim::linearizability::stream::KeyCall { effect: it, .. } = any::<&ringraft_sim::linearizability::stream::KeyCall>() { let _: *const ringraft_sim::linearizability::stream::KeyEffect = it; }
}

fn ringraft_sim_24() {
    if let ringraft_sim::linearizability::stream::KeyEffect::Swap { 0: it, .. } = any::<&ringraft_sim::linearizability::stream::KeyEffect>() { let _: *const u64 = it; }
}

fn ringraft_sim_25() {
    let _: &u64 = &ringraft_sim::linearizability::stream::NEVER;
}

fn ringraft_sim_26() {
    || { let _: ringraft_sim::linearizability::stream::StreamChecker = <ringraft_sim::linearizability::stream::StreamChecker>::new(any::<fn(u64) -> u64>()); };
    || { let _: () = <ringraft_sim::linearizability::stream::StreamChecker>::add(any::<&mut ringraft_sim::linearizability::stream::StreamChecker>(), any::<&[ringraft_sim::linearizability::stream::KeyCall]>()); };
    || { let _: u64 = <ringraft_sim::linearizability::stream::StreamChecker>::checked(any::<&ringraft_sim::linearizability::stream::StreamChecker>()); };
    || { let _: u64 = <ringraft_sim::linearizability::stream::StreamChecker>::undecided(any::<&ringraft_sim::linearizability::stream::StreamChecker>()); };
    || { let _: std::result::Result<(), ringraft_sim::linearizability::stream::Counterexample> = <ringraft_sim::linearizability::stream::StreamChecker>::check_before(any::<&mut ringraft_sim::linearizability::stream::StreamChecker>(), any::<u64>()); };
}

fn ringraft_sim_28() {
    if let ringraft_sim::matrix::CaseCounts { recovered: it, .. } = any::<&ringraft_sim::matrix::CaseCounts>() { let _: *const u64 = it; }
    if let ringraft_sim::matrix::CaseCounts { serves: it, .. } = any::<&ringraft_sim::matrix::CaseCounts>() { let _: *const u64 = it; }
    if let ringraft_sim::matrix::CaseCounts { stopped: it, .. } = any::<&ringraft_sim::matrix::CaseCounts>() { let _: *const u64 = it; }
    if let ringraft_sim::matrix::CaseCounts { lost: it, .. } = any::<&ringraft_sim::matrix::CaseCounts>() { let _: *const u64 = it; }
    || { let _: u64 = <ringraft_sim::matrix::CaseCounts>::total(any::<&ringraft_sim::matrix::CaseCounts>()); };
}

fn ringraft_sim_30() {
    let _: &[ringraft_sim::matrix::ClusterEnding; 3] = &<ringraft_sim::matrix::ClusterEnding>::ALL;
    || { let _: &str = <ringraft_sim::matrix::ClusterEnding>::name(any::<ringraft_sim::matrix::ClusterEnding>()); };
}

fn ringraft_sim_31() {
    if let ringraft_sim::matrix::FullReport { matrix: it, .. } = any::<&ringraft_sim::matrix::FullReport>() { let _: *const ringraft_sim::matrix::MatrixReport = it; }
    if let ringraft_sim::matrix::FullReport { repaired: it, .. } = any::<&ringraft_sim::matrix::FullReport>() { let _: *const std::collections::BTreeMap<ringraft_sim::matrix::MatrixRow, u64> = it; }
}

fn ringraft_sim_32() {
    if let ringraft_sim::matrix::MatrixOptions { pair_stride: it, .. } = any::<&ringraft_sim::matrix::MatrixOptions>() { let _: *const usize = it; }
    if let ringraft_sim::matrix::MatrixOptions { threads: it, .. } = any::<&ringraft_sim::matrix::MatrixOptions>() { let _: *const usize = it; }
}

fn ringraft_sim_33() {
    if let ringraft_sim::matrix::MatrixReport { rows: it, .. } = any::<&ringraft_sim::matrix::MatrixReport>() { let _: *const std::collections::BTreeMap<ringraft_sim::matrix::MatrixRow, ringraft_sim::matrix::CaseCounts> = it; }
    if let ringraft_sim::matrix::MatrixReport { cluster_runs: it, .. } = any::<&ringraft_sim::matrix::MatrixReport>() { let _: *const u64 = it; }
    if let ringraft_sim::matrix::MatrixReport { violation_count: it, .. } = any::<&ringraft_sim::matrix::MatrixReport>() { let _: *const u64 = it; }
    if let ringraft_sim::matrix::MatrixReport { violations: it, .. } = any::<&ringraft_sim::matrix::MatrixReport>() { let _: *const std::vec::Vec<std::string::String> = it; }
    || { let _: u64 = <ringraft_sim::matrix::MatrixReport>::lost(any::<&ringraft_sim::matrix::MatrixReport>(), any::<ringraft_sim::matrix::ClusterEnding>()); };
}

fn ringraft_sim_34() {
    if let ringraft_sim::matrix::MatrixRow { ending: it, .. } = any::<&ringraft_sim::matrix::MatrixRow>() { let _: *const ringraft_sim::matrix::ClusterEnding = it; }
    if let ringraft_sim::matrix::MatrixRow { damage: it, .. } = any::<&ringraft_sim::matrix::MatrixRow>() { let _: *const std::string::String = it; }
    if let ringraft_sim::matrix::MatrixRow { replicas: it, .. } = any::<&ringraft_sim::matrix::MatrixRow>() { let _: *const usize = it; }
}

fn ringraft_sim_36() {
    let _: &usize = &ringraft_sim::matrix::cluster::NODES;
}

fn ringraft_sim_37() {
    || { let _: ringraft_wal::ValidConfig = ringraft_sim::matrix::cluster::config(any::<usize>()); };
}

fn ringraft_sim_39() {
    if let ringraft_sim::matrix::image::Image { files: it, .. } = any::<&ringraft_sim::matrix::image::Image>() { let _: *const std::collections::BTreeMap<ringraft_wal::FileNumber, std::vec::Vec<u8>> = it; }
    if let ringraft_sim::matrix::image::Image { meta: it, .. } = any::<&ringraft_sim::matrix::image::Image>() { let _: *const std::option::Option<std::vec::Vec<u8>> = it; }
    || { let _: ringraft_sim::matrix::image::Image = <ringraft_sim::matrix::image::Image>::damaged(any::<&ringraft_sim::matrix::image::Image>(), any::<&[ringraft_sim::matrix::image::ImageDamage]>(), any::<&ringraft_sim::matrix::image::Image>(), any::<&ringraft_wal::ValidConfig>()); };
    || { let _: std::result::Result<ringraft_wal::Recovered, ringraft_wal::RecoveryError> = <ringraft_sim::matrix::image::Image>::open(any::<&ringraft_sim::matrix::image::Image>(), any::<&ringraft_wal::ValidConfig>()); };
}

fn ringraft_sim_40() {
    if let ringraft_sim::matrix::image::ImageDamage { kind: it, .. } = any::<&ringraft_sim::matrix::image::ImageDamage>() { let _: *const ringraft_sim::matrix::image::ImageDamageKind = it; }
    if let ringraft_sim::matrix::image::ImageDamage { file: it, .. } = any::<&ringraft_sim::matrix::image::ImageDamage>() { let _: *const ringraft_wal::FileNumber = it; }
    if let ringraft_sim::matrix::image::ImageDamage { block: it, .. } = any::<&ringraft_sim::matrix::image::ImageDamage>() { let _: *const usize = it; }
}

fn ringraft_sim_41() {
    let _: &[ringraft_sim::matrix::image::ImageDamageKind; 6] = &<ringraft_sim::matrix::image::ImageDamageKind>::OF_BLOCKS;
    let _: &[ringraft_sim::matrix::image::ImageDamageKind; 4] = &<ringraft_sim::matrix::image::ImageDamageKind>::OF_FILES;
    let _: &[ringraft_sim::matrix::image::ImageDamageKind; 6] = &<ringraft_sim::matrix::image::ImageDamageKind>::OF_META;
    || { let _: &str = <ringraft_sim::matrix::image::ImageDamageKind>::name(any::<ringraft_sim::matrix::image::ImageDamageKind>()); };
}

fn ringraft_sim_42() {
    || { let _: std::result::Result<ringraft_sim::matrix::MatrixReport, std::string::String> = ringraft_sim::matrix::run(any::<&ringraft_sim::matrix::MatrixOptions>()); };
}

fn ringraft_sim_43() {
    || { let _: std::result::Result<ringraft_sim::matrix::FullReport, std::string::String> = ringraft_sim::matrix::run_full(any::<&ringraft_sim::matrix::MatrixOptions>()); };
}

fn ringraft_sim_45() {
    if let ringraft_sim::mutation::Score { mutant: it, .. } = any::<&ringraft_sim::mutation::Score>() { let _: *const &str = it; }
    if let ringraft_sim::mutation::Score { origin: it, .. } = any::<&ringraft_sim::mutation::Score>() { let _: *const &str = it; }
    if let ringraft_sim::mutation::Score { caught_by: it, .. } = any::<&ringraft_sim::mutation::Score>() { let _: *const std::vec::Vec<std::string::String> = it; }
    if let ringraft_sim::mutation::Score { seeds_median: it, .. } = any::<&ringraft_sim::mutation::Score>() { let _: *const std::option::Option<u64> = it; }
    if let ringraft_sim::mutation::Score { seeds: it, .. } = any::<&ringraft_sim::mutation::Score>() { let _: *const u64 = it; }
}

fn ringraft_sim_46() {
    || { let _: ringraft_sim::mutation::Score = ringraft_sim::mutation::score(any::<ringraft_mutants::Mutant>(), any::<u64>(), any::<usize>()); };
}

fn ringraft_sim_47() {
    || { let _: std::vec::Vec<(u64, ringraft_sim::Violation)> = ringraft_sim::mutation::unmutated(any::<u64>(), any::<usize>()); };
}

fn ringraft_sim_48() {
    || { let _: ringraft_sim::RunOutcome = ringraft_sim::run_seed(any::<u64>(), any::<ringraft_sim::TraceMode>()); };
}

fn ringraft_sim_50() {
    if let ringraft_sim::runner::Campaign { first: it, .. } = any::<&ringraft_sim::runner::Campaign>() { let _: *const u64 = it; }
    if let ringraft_sim::runner::Campaign { behind: it, .. } = any::<&ringraft_sim::runner::Campaign>() { let _: *const u64 = it; }
    if let ringraft_sim::runner::Campaign { within: it, .. } = any::<&ringraft_sim::runner::Campaign>() { let _: *const std::option::Option<std::time::Duration> = it; }
    if let ringraft_sim::runner::Campaign { jobs: it, .. } = any::<&ringraft_sim::runner::Campaign>() { let _: *const usize = it; }
    if let ringraft_sim::runner::Campaign { keep_going: it, .. } = any::<&ringraft_sim::runner::Campaign>() { let _: *const bool = it; }
}

fn ringraft_sim_51() {
    if let ringraft_sim::runner::CampaignSummary { seeds: it, .. } = any::<&ringraft_sim::runner::CampaignSummary>() { let _: *const u64 = it; }
    if let ringraft_sim::runner::CampaignSummary { violations: it, .. } = any::<&ringraft_sim::runner::CampaignSummary>() { let _: *const std::vec::Vec<(u64, ringraft_sim::Violation)> = it; }
    if let ringraft_sim::runner::CampaignSummary { statistics: it, .. } = any::<&ringraft_sim::runner::CampaignSummary>() { let _: *const ringraft_sim::Statistics = it; }
    if let ringraft_sim::runner::CampaignSummary { elapsed: it, .. } = any::<&ringraft_sim::runner::CampaignSummary>() { let _: *const std::time::Duration = it; }
}

fn ringraft_sim_52() {
    || { let _: ringraft_sim::runner::CampaignSummary = ringraft_sim::runner::campaign(any::<&ringraft_sim::runner::Campaign>(), any::<fn(u64) -> ringraft_sim::RunOutcome>(), any::<fn(u64, &ringraft_sim::RunOutcome)>()); };
}

fn ringraft_sim_54() {
    let _: &&[ringraft_sim::scenario::Scenario] = &ringraft_sim::scenario::SCENARIOS;
}

fn ringraft_sim_55() {
    if let ringraft_sim::scenario::Scenario { name: it, .. } = any::<&ringraft_sim::scenario::Scenario>() { let _: *const &str = it; }
    if let ringraft_sim::scenario::Scenario { about: it, .. } = any::<&ringraft_sim::scenario::Scenario>() { let _: *const &str = it; }
    if let ringraft_sim::scenario::Scenario { done_percent_min: it, .. } = any::<&ringraft_sim::scenario::Scenario>() { let _: *const u64 = it; }
    if let ringraft_sim::scenario::Scenario { installed_max: it, .. } = any::<&ringraft_sim::scenario::Scenario>() { let _: *const u64 = it; }
}

fn ringraft_sim_56() {
    || { let _: ringraft_sim::RunOutcome = ringraft_sim::scenario::run_scenario(any::<&ringraft_sim::scenario::Scenario>(), any::<u64>(), any::<ringraft_sim::TraceMode>()); };
}

fn ringraft_tools_1() {
    if let ringraft_tools::admin::Changed::Refused { 0: it, .. } = any::<&ringraft_tools::admin::Changed>() { let _: *const ringraft_net::wire::AdminReply = it; }
}

fn ringraft_tools_2() {
    if let ringraft_tools::admin::Goal::Active { 0: it, .. } = any::<&ringraft_tools::admin::Goal>() { let _: *const u64 = it; }
    if let ringraft_tools::admin::Goal::Removed { 0: it, .. } = any::<&ringraft_tools::admin::Goal>() { let _: *const u64 = it; }
    || { let _: std::vec::Vec<ringraft_tools::admin::Goal> = <ringraft_tools::admin::Goal>::of(any::<&ringraft_net::wire::AdminRequest>()); };
    || { let _: bool = <ringraft_tools::admin::Goal>::is_reached(any::<ringraft_tools::admin::Goal>(), any::<&ringraft_engine::topology::Topology>()); };
    || { let _: std::string::String = <ringraft_tools::admin::Goal>::progress(any::<ringraft_tools::admin::Goal>(), any::<&ringraft_engine::topology::Topology>()); };
}

fn ringraft_tools_3() {
    if let ringraft_tools::admin::MayBeMade { 0: it, .. } = any::<&ringraft_tools::admin::MayBeMade>() { let _: *const std::string::String = it; }
}

fn ringraft_tools_4() {
    let _: &std::time::Duration = &ringraft_tools::admin::PATIENCE;
}

fn ringraft_tools_5() {
    || { let _: ringraft_tools::admin::TopologyPoller = <ringraft_tools::admin::TopologyPoller>::new(any::<&[std::string::String]>()); };
    || { let _: anyhow::Result<&ringraft_tools::admin::TopologyView> = <ringraft_tools::admin::TopologyPoller>::look(any::<&mut ringraft_tools::admin::TopologyPoller>()); };
    || { let _: std::vec::Vec<std::string::String> = <ringraft_tools::admin::TopologyPoller>::endpoints(any::<&ringraft_tools::admin::TopologyPoller>()); };
}

fn ringraft_tools_6() {
    if let ringraft_tools::admin::TopologyView { topology: it, .. } = any::<&ringraft_tools::admin::TopologyView>() { let _: *const ringraft_engine::topology::Topology = it; }
    if let ringraft_tools::admin::TopologyView { shared: it, .. } = any::<&ringraft_tools::admin::TopologyView>() { let _: *const std::vec::Vec<(std::string::String, std::string::String)> = it; }
    || { let _: std::vec::Vec<std::string::String> = <ringraft_tools::admin::TopologyView>::endpoints(any::<&ringraft_tools::admin::TopologyView>()); };
    || { let _: u64 = <ringraft_tools::admin::TopologyView>::unused_id(any::<&ringraft_tools::admin::TopologyView>()); };
}

fn ringraft_tools_7() {
    || { let _: anyhow::Result<std::option::Option<ringraft_net::wire::AdminReply>> = ringraft_tools::admin::ask_leader(any::<ringraft_net::wire::Topology>(), any::<u32>(), any::<&ringraft_net::wire::AdminRequest>(), any::<std::time::Instant>()); };
}

fn ringraft_tools_8() {
    || { let _: anyhow::Result<ringraft_net::wire::AdminReply> = ringraft_tools::admin::ask_node(any::<&str>(), any::<&ringraft_net::wire::AdminRequest>(), any::<std::time::Duration>()); };
}

fn ringraft_tools_9() {
    || { let _: anyhow::Result<ringraft_tools::admin::Changed> = ringraft_tools::admin::change_nodes(any::<&[std::string::String]>(), any::<&ringraft_net::wire::AdminRequest>(), any::<std::time::Instant>()); };
}

fn ringraft_tools_10() {
    || { let _: anyhow::Result<ringraft_tools::admin::Changed> = ringraft_tools::admin::change_nodes_at(any::<&[std::string::String]>(), any::<&ringraft_net::wire::AdminRequest>(), any::<std::time::Instant>()); };
}

fn ringraft_tools_11() {
    || { let _: anyhow::Result<(ringraft_net::client_library::blocking::ShardConnection, ringraft_net::wire::Welcome)> = ringraft_tools::admin::connect(any::<&str>()); };
}

fn ringraft_tools_12() {
    || { let _: anyhow::Error = ringraft_tools::admin::given_up(any::<anyhow::Error>(), any::<std::option::Option<&str>>(), any::<bool>()); };
}

fn ringraft_tools_13() {
    || { let _: usize = ringraft_tools::admin::groups_of(any::<&ringraft_engine::topology::Topology>(), any::<u64>()); };
}

fn ringraft_tools_14() {
    || { let _: anyhow::Result<bool> = ringraft_tools::admin::wait_for(any::<&mut ringraft_tools::admin::TopologyPoller>(), any::<&[ringraft_tools::admin::Goal]>(), any::<std::time::Instant>(), any::<fn(&str)>()); };
}

fn ringraft_tools_15() {
    || { let _: anyhow::Result<ringraft_net::wire::Topology> = ringraft_tools::admin::welcome(any::<&[std::string::String]>()); };
}

fn ringraft_tools_17() {
    || { let _: anyhow::Result<ringraft_tools::authority::Authority> = <ringraft_tools::authority::Authority>::create(any::<&std::path::Path>(), any::<&str>()); };
    || { let _: anyhow::Result<ringraft_tools::authority::Authority> = <ringraft_tools::authority::Authority>::open(any::<&std::path::Path>()); };
    || { let _: ringraft_tools::authority::Authority = <ringraft_tools::authority::Authority>::renewing(any::<ringraft_tools::authority::Authority>(), any::<bool>()); };
    || { let _: anyhow::Result<std::path::PathBuf> = <ringraft_tools::authority::Authority>::node(any::<&ringraft_tools::authority::Authority>(), any::<u64>(), any::<&[std::string::String]>(), any::<u32>()); };
    || { let _: anyhow::Result<std::path::PathBuf> = <ringraft_tools::authority::Authority>::user(any::<&ringraft_tools::authority::Authority>(), any::<&str>(), any::<u32>()); };
}

fn ringraft_tools_18() {
    let _: &u32 = &ringraft_tools::authority::NODE_DAYS;
}

fn ringraft_tools_19() {
    let _: &u32 = &ringraft_tools::authority::USER_DAYS;
}

fn ringraft_tools_20() {
    || { let _: anyhow::Result<()> = ringraft_tools::authority::write(any::<&std::path::Path>(), any::<&str>(), any::<bool>()); };
}

fn ringraft_tools_23() {
    || { let _: anyhow::Result<ringraft_tools::chaos::console::Console> = <ringraft_tools::chaos::console::Console>::connect(any::<&[std::string::String]>(), any::<std::time::Duration>()); };
    || { let _: anyhow::Result<()> = <ringraft_tools::chaos::console::Console>::write(any::<&ringraft_tools::chaos::console::Console>(), any::<u64>(), any::<u64>(), any::<usize>()); };
    || { let _: u64 = <ringraft_tools::chaos::console::Console>::write_while_it_works(any::<&ringraft_tools::chaos::console::Console>(), any::<u64>(), any::<u64>(), any::<usize>()); };
    || { let _: anyhow::Result<()> = <ringraft_tools::chaos::console::Console>::verify(any::<&ringraft_tools::chaos::console::Console>(), any::<u64>(), any::<u64>(), any::<usize>()); };
}

fn ringraft_tools_25() {
    || { let _: anyhow::Result<ringraft_tools::chaos::disk::FaultyDisk> = <ringraft_tools::chaos::disk::FaultyDisk>::mount(any::<&std::path::Path>(), any::<&std::path::Path>()); };
    || { let _: () = <ringraft_tools::chaos::disk::FaultyDisk>::set(any::<&ringraft_tools::chaos::disk::FaultyDisk>(), any::<ringraft_tools::chaos::disk::Settings>()); };
    || { let _: anyhow::Result<()> = <ringraft_tools::chaos::disk::FaultyDisk>::cut_power(any::<&ringraft_tools::chaos::disk::FaultyDisk>(), any::<ringraft_tools::chaos::disk::Loss>()); };
    || { let _: () = <ringraft_tools::chaos::disk::FaultyDisk>::switch_off(any::<&ringraft_tools::chaos::disk::FaultyDisk>()); };
    || { let _: ringraft_tools::chaos::disk::Lost = <ringraft_tools::chaos::disk::FaultyDisk>::lost(any::<&ringraft_tools::chaos::disk::FaultyDisk>()); };
    || { let _: () = <ringraft_tools::chaos::disk::FaultyDisk>::land(any::<&ringraft_tools::chaos::disk::FaultyDisk>()); };
    || { let _: u64 = <ringraft_tools::chaos::disk::FaultyDisk>::faults_met(any::<&ringraft_tools::chaos::disk::FaultyDisk>()); };
    || { let _: () = <ringraft_tools::chaos::disk::FaultyDisk>::power_on(any::<&ringraft_tools::chaos::disk::FaultyDisk>()); };
}

fn ringraft_tools_26() {
    if let ringraft_tools::chaos::disk::Loss::SomeSectors { 0: it, .. } = any::<&ringraft_tools::chaos::disk::Loss>() { let _: *const u64 = it; }
}

fn ringraft_tools_27() {
    if let ringraft_tools::chaos::disk::Lost { sectors: it, .. } = any::<&ringraft_tools::chaos::disk::Lost>() { let _: *const u64 = it; }
    if let ringraft_tools::chaos::disk::Lost { kept: it, .. } = any::<&ringraft_tools::chaos::disk::Lost>() { let _: *const u64 = it; }
    if let ringraft_tools::chaos::disk::Lost { names: it, .. } = any::<&ringraft_tools::chaos::disk::Lost>() { let _: *const u64 = it; }
}

fn ringraft_tools_28() {
    if let ringraft_tools::chaos::disk::Settings { stalled: it, .. } = any::<&ringraft_tools::chaos::disk::Settings>() { let _: *const bool = it; }
    if let ringraft_tools::chaos::disk::Settings { delay: it, .. } = any::<&ringraft_tools::chaos::disk::Settings>() { let _: *const std::time::Duration = it; }
    if let ringraft_tools::chaos::disk::Settings { fail_reads: it, .. } = any::<&ringraft_tools::chaos::disk::Settings>() { let _: *const bool = it; }
    if let ringraft_tools::chaos::disk::Settings { fail_writes: it, .. } = any::<&ringraft_tools::chaos::disk::Settings>() { let _: *const bool = it; }
    if let ringraft_tools::chaos::disk::Settings { fail_flushes: it, .. } = any::<&ringraft_tools::chaos::disk::Settings>() { let _: *const bool = it; }
    if let ringraft_tools::chaos::disk::Settings { lie: it, .. } = any::<&ringraft_tools::chaos::disk::Settings>() { let _: *const bool = it; }
    if let ringraft_tools::chaos::disk::Settings { late_writes: it, .. } = any::<&ringraft_tools::chaos::disk::Settings>() { let _: *const bool = it; }
}

fn ringraft_tools_30() {
    if let ringraft_tools::chaos::history::Checked { undecided: it, .. } = any::<&ringraft_tools::chaos::history::Checked>() { let _: *const u64 = it; }
    if let ringraft_tools::chaos::history::Checked { undecided_without_positions: it, .. } = any::<&ringraft_tools::chaos::history::Checked>() { let _: *const u64 = it; }
}

fn ringraft_tools_31() {
    if let ringraft_tools::chaos::history::HistoryCounts { calls: it, .. } = any::<&ringraft_tools::chaos::history::HistoryCounts>() { let _: *const u64 = it; }
    if let ringraft_tools::chaos::history::HistoryCounts { done: it, .. } = any::<&ringraft_tools::chaos::history::HistoryCounts>() { let _: *const u64 = it; }
    if let ringraft_tools::chaos::history::HistoryCounts { failed: it, .. } = any::<&ringraft_tools::chaos::history::HistoryCounts>() { let _: *const u64 = it; }
    if let ringraft_tools::chaos::history::HistoryCounts { unknown: it, .. } = any::<&ringraft_tools::chaos::history::HistoryCounts>() { let _: *const u64 = it; }
    || { let _: ringraft_tools::chaos::history::HistoryCounts = <ringraft_tools::chaos::history::HistoryCounts>::of(any::<&ringraft_sim::history::History>()); };
}

fn ringraft_tools_32() {
    || { let _: anyhow::Result<ringraft_tools::chaos::history::Checked> = ringraft_tools::chaos::history::check(any::<&ringraft_sim::history::History>()); };
}

fn ringraft_tools_33() {
    || { let _: bool = ringraft_tools::chaos::history::is_write(any::<&[ringraft_net::wire::Operation]>()); };
}

fn ringraft_tools_34() {
    || { let _: u64 = ringraft_tools::chaos::history::longest_gap(any::<&ringraft_sim::history::History>(), any::<u64>(), any::<u64>()); };
}

fn ringraft_tools_35() {
    || { let _: anyhow::Result<()> = ringraft_tools::chaos::history::save(any::<&ringraft_sim::history::History>(), any::<&std::path::Path>()); };
}

fn ringraft_tools_37() {
    || { let _: anyhow::Result<ringraft_tools::chaos::image::Image> = <ringraft_tools::chaos::image::Image>::mount(any::<&std::path::Path>(), any::<u64>(), any::<&std::path::Path>()); };
    || { let _: u64 = <ringraft_tools::chaos::image::Image>::bytes(any::<&ringraft_tools::chaos::image::Image>()); };
    || { let _: anyhow::Result<()> = <ringraft_tools::chaos::image::Image>::fill(any::<&ringraft_tools::chaos::image::Image>(), any::<u64>()); };
    || { let _: anyhow::Result<()> = <ringraft_tools::chaos::image::Image>::empty(any::<&ringraft_tools::chaos::image::Image>()); };
}

fn ringraft_tools_39() {
    || { let _: ringraft_tools::chaos::journal::Journal = <ringraft_tools::chaos::journal::Journal>::begin(any::<bool>()); };
    || { let _: () = <ringraft_tools::chaos::journal::Journal>::note(any::<&mut ringraft_tools::chaos::journal::Journal>(), any::<std::string::String>()); };
    || { let _: std::time::Duration = <ringraft_tools::chaos::journal::Journal>::elapsed(any::<&ringraft_tools::chaos::journal::Journal>()); };
    || { let _: &[ringraft_tools::chaos::journal::JournalEntry] = <ringraft_tools::chaos::journal::Journal>::steps(any::<&ringraft_tools::chaos::journal::Journal>()); };
}

fn ringraft_tools_40() {
    if let ringraft_tools::chaos::journal::JournalEntry { elapsed_ms: it, .. } = any::<&ringraft_tools::chaos::journal::JournalEntry>() { let _: *const u64 = it; }
    if let ringraft_tools::chaos::journal::JournalEntry { text: it, .. } = any::<&ringraft_tools::chaos::journal::JournalEntry>() { let _: *const std::string::String = it; }
}

fn ringraft_tools_41() {
    || { let _: u64 = ringraft_tools::chaos::journal::milliseconds(any::<std::time::Duration>()); };
}

fn ringraft_tools_43() {
    || { let _: ringraft_tools::chaos::load::BackgroundLoad = <ringraft_tools::chaos::load::BackgroundLoad>::start(any::<&[std::string::String]>(), any::<ringraft_tools::chaos::load::LoadOptions>()); };
    || { let _: u64 = <ringraft_tools::chaos::load::BackgroundLoad>::acknowledged(any::<&ringraft_tools::chaos::load::BackgroundLoad>()); };
    || { let _: u64 = <ringraft_tools::chaos::load::BackgroundLoad>::now(any::<&ringraft_tools::chaos::load::BackgroundLoad>()); };
    || { let _: bool = <ringraft_tools::chaos::load::BackgroundLoad>::has_failed(any::<&ringraft_tools::chaos::load::BackgroundLoad>()); };
    || { let _: u64 = <ringraft_tools::chaos::load::BackgroundLoad>::mark(any::<&ringraft_tools::chaos::load::BackgroundLoad>()); };
    || { let _: std::option::Option<u64> = <ringraft_tools::chaos::load::BackgroundLoad>::first_after_mark(any::<&ringraft_tools::chaos::load::BackgroundLoad>()); };
    || { let _: anyhow::Result<ringraft_sim::history::History> = <ringraft_tools::chaos::load::BackgroundLoad>::stop(any::<ringraft_tools::chaos::load::BackgroundLoad>()); };
    || { let _: anyhow::Result<(ringraft_sim::history::History, anyhow::Result<()>)> = <ringraft_tools::chaos::load::BackgroundLoad>::finish(any::<ringraft_tools::chaos::load::BackgroundLoad>()); };
}

fn ringraft_tools_44() {
    if let ringraft_tools::chaos::load::LoadOptions { clients: it, .. } = any::<&ringraft_tools::chaos::load::LoadOptions>() { let _: *const u32 = it; }
    if let ringraft_tools::chaos::load::LoadOptions { pause_us: it, .. } = any::<&ringraft_tools::chaos::load::LoadOptions>() { let _: *const u64 = it; }
    if let ringraft_tools::chaos::load::LoadOptions { seed: it, .. } = any::<&ringraft_tools::chaos::load::LoadOptions>() { let _: *const u64 = it; }
}

fn ringraft_tools_46() {
    || { let _: anyhow::Result<ringraft_tools::chaos::network::Network> = <ringraft_tools::chaos::network::Network>::create(any::<u64>()); };
    || { let _: std::string::String = <ringraft_tools::chaos::network::Network>::namespace(any::<&ringraft_tools::chaos::network::Network>(), any::<ringraft_tools::chaos::network::NetworkMember>()); };
    || { let _: std::vec::Vec<ringraft_tools::local_cluster::NamespaceHost> = <ringraft_tools::chaos::network::Network>::hosts(any::<&ringraft_tools::chaos::network::Network>()); };
    || { let _: anyhow::Result<()> = <ringraft_tools::chaos::network::Network>::cut(any::<&mut ringraft_tools::chaos::network::Network>(), any::<ringraft_tools::chaos::network::NetworkMember>(), any::<ringraft_tools::chaos::network::NetworkMember>()); };
    || { let _: anyhow::Result<()> = <ringraft_tools::chaos::network::Network>::split(any::<&mut ringraft_tools::chaos::network::Network>(), any::<&[ringraft_tools::chaos::network::NetworkMember]>(), any::<&[ringraft_tools::chaos::network::NetworkMember]>()); };
    || { let _: anyhow::Result<()> = <ringraft_tools::chaos::network::Network>::heal_among(any::<&mut ringraft_tools::chaos::network::Network>(), any::<&[ringraft_tools::chaos::network::NetworkMember]>()); };
    || { let _: anyhow::Result<()> = <ringraft_tools::chaos::network::Network>::heal_of(any::<&mut ringraft_tools::chaos::network::Network>(), any::<ringraft_tools::chaos::network::NetworkMember>()); };
    || { let _: anyhow::Result<()> = <ringraft_tools::chaos::network::Network>::heal(any::<&mut ringraft_tools::chaos::network::Network>()); };
    || { let _: anyhow::Result<u64> = <ringraft_tools::chaos::network::Network>::dropped(any::<&ringraft_tools::chaos::network::Network>()); };
}

fn ringraft_tools_47() {
    if let ringraft_tools::chaos::network::NetworkMember::Node { 0: it, .. } = any::<&ringraft_tools::chaos::network::NetworkMember>() { let _: *const u64 = it; }
}

fn ringraft_tools_49() {
    || { let _: &str = <ringraft_tools::chaos::rights::Need>::word(any::<ringraft_tools::chaos::rights::Need>()); };
    || { let _: anyhow::Result<()> = <ringraft_tools::chaos::rights::Need>::probe(any::<ringraft_tools::chaos::rights::Need>(), any::<&std::path::Path>()); };
}

fn ringraft_tools_51() {
    if let ringraft_tools::chaos::runner::RunResult { scenario: it, .. } = any::<&ringraft_tools::chaos::runner::RunResult>() { let _: *const std::string::String = it; }
    if let ringraft_tools::chaos::runner::RunResult { run: it, .. } = any::<&ringraft_tools::chaos::runner::RunResult>() { let _: *const u32 = it; }
    if let ringraft_tools::chaos::runner::RunResult { verdict: it, .. } = any::<&ringraft_tools::chaos::runner::RunResult>() { let _: *const ringraft_tools::chaos::runner::RunVerdict = it; }
    if let ringraft_tools::chaos::runner::RunResult { reason: it, .. } = any::<&ringraft_tools::chaos::runner::RunResult>() { let _: *const std::option::Option<std::string::String> = it; }
    if let ringraft_tools::chaos::runner::RunResult { elapsed_ms: it, .. } = any::<&ringraft_tools::chaos::runner::RunResult>() { let _: *const u64 = it; }
    if let ringraft_tools::chaos::runner::RunResult { seed: it, .. } = any::<&ringraft_tools::chaos::runner::RunResult>() { let _: *const u64 = it; }
    if let ringraft_tools::chaos::runner::RunResult { failovers_ms: it, .. } = any::<&ringraft_tools::chaos::runner::RunResult>() { let _: *const std::vec::Vec<u64> = it; }
    if let ringraft_tools::chaos::runner::RunResult { summary: it, .. } = any::<&ringraft_tools::chaos::runner::RunResult>() { let _: *const std::option::Option<ringraft_tools::chaos::verdict::RunSummary> = it; }
    if let ringraft_tools::chaos::runner::RunResult { steps: it, .. } = any::<&ringraft_tools::chaos::runner::RunResult>() { let _: *const std::vec::Vec<ringraft_tools::chaos::journal::JournalEntry> = it; }
    if let ringraft_tools::chaos::runner::RunResult { folder: it, .. } = any::<&ringraft_tools::chaos::runner::RunResult>() { let _: *const std::option::Option<std::path::PathBuf> = it; }
    || { let _: std::string::String = <ringraft_tools::chaos::runner::RunResult>::line(any::<&ringraft_tools::chaos::runner::RunResult>()); };
}

fn ringraft_tools_53() {
    || { let _: ringraft_tools::chaos::runner::Runner = <ringraft_tools::chaos::runner::Runner>::new(any::<ringraft_tools::chaos::setup::Environment>(), any::<&std::path::Path>(), any::<std::option::Option<&std::path::Path>>(), any::<bool>()); };
    || { let _: anyhow::Result<ringraft_tools::chaos::runner::RunResult> = <ringraft_tools::chaos::runner::Runner>::run(any::<&mut ringraft_tools::chaos::runner::Runner>(), any::<&ringraft_tools::chaos::scenario::ChaosScenario>(), any::<u32>()); };
}

fn ringraft_tools_55() {
    if let ringraft_tools::chaos::scenario::ChaosScenario { name: it, .. } = any::<&ringraft_tools::chaos::scenario::ChaosScenario>() { let _: *const &str = it; }
    if let ringraft_tools::chaos::scenario::ChaosScenario { about: it, .. } = any::<&ringraft_tools::chaos::scenario::ChaosScenario>() { let _: *const &str = it; }
    if let ringraft_tools::chaos::scenario::ChaosScenario { setup: it, .. } = any::<&ringraft_tools::chaos::scenario::ChaosScenario>() { let _: *const ringraft_tools::chaos::setup::Setup = it; }
    if let ringraft_tools::chaos::scenario::ChaosScenario { in_short_set: it, .. } = any::<&ringraft_tools::chaos::scenario::ChaosScenario>() { let _: *const bool = it; }
    if let ringraft_tools::chaos::scenario::ChaosScenario { loses_writes: it, .. } = any::<&ringraft_tools::chaos::scenario::ChaosScenario>() { let _: *const bool = it; }
    if let ringraft_tools::chaos::scenario::ChaosScenario { steps: it, .. } = any::<&ringraft_tools::chaos::scenario::ChaosScenario>() { let _: *const fn(&mut ringraft_tools::chaos::stage::ChaosStage) -> anyhow::Result<()> = it; }
}

fn ringraft_tools_56() {
    let _: &&[ringraft_tools::chaos::scenario::ChaosScenario] = &ringraft_tools::chaos::scenario::SCENARIOS;
}

fn ringraft_tools_57() {
    || { let _: std::option::Option<&ringraft_tools::chaos::scenario::ChaosScenario> = ringraft_tools::chaos::scenario::find(any::<&str>()); };
}

fn ringraft_tools_59() {
    if let ringraft_tools::chaos::setup::Environment { executable: it, .. } = any::<&ringraft_tools::chaos::setup::Environment>() { let _: *const &std::path::Path = it; }
    if let ringraft_tools::chaos::setup::Environment { stop: it, .. } = any::<&ringraft_tools::chaos::setup::Environment>() { let _: *const &std::sync::atomic::AtomicBool = it; }
    if let ringraft_tools::chaos::setup::Environment { load: it, .. } = any::<&ringraft_tools::chaos::setup::Environment>() { let _: *const ringraft_tools::chaos::load::LoadOptions = it; }
}

fn ringraft_tools_60() {
    if let ringraft_tools::chaos::setup::Setup { nodes: it, .. } = any::<&ringraft_tools::chaos::setup::Setup>() { let _: *const u64 = it; }
    if let ringraft_tools::chaos::setup::Setup { groups: it, .. } = any::<&ringraft_tools::chaos::setup::Setup>() { let _: *const u32 = it; }
    if let ringraft_tools::chaos::setup::Setup { shards: it, .. } = any::<&ringraft_tools::chaos::setup::Setup>() { let _: *const u16 = it; }
    if let ringraft_tools::chaos::setup::Setup { needs: it, .. } = any::<&ringraft_tools::chaos::setup::Setup>() { let _: *const &[ringraft_tools::chaos::rights::Need] = it; }
    if let ringraft_tools::chaos::setup::Setup { memory_bytes: it, .. } = any::<&ringraft_tools::chaos::setup::Setup>() { let _: *const &[u64] = it; }
    if let ringraft_tools::chaos::setup::Setup { image_bytes: it, .. } = any::<&ringraft_tools::chaos::setup::Setup>() { let _: *const u64 = it; }
    if let ringraft_tools::chaos::setup::Setup { arguments: it, .. } = any::<&ringraft_tools::chaos::setup::Setup>() { let _: *const &[&str] = it; }
    if let ringraft_tools::chaos::setup::Setup { node_arguments: it, .. } = any::<&ringraft_tools::chaos::setup::Setup>() { let _: *const &[&[&str]] = it; }
}

fn ringraft_tools_62() {
    || { let _: anyhow::Result<ringraft_tools::chaos::stage::ChaosStage> = <ringraft_tools::chaos::stage::ChaosStage>::set(any::<&ringraft_tools::chaos::setup::Setup>(), any::<ringraft_tools::chaos::setup::Environment>(), any::<&std::path::Path>(), any::<std::option::Option<ringraft_tools::chaos::network::Network>>(), any::<ringraft_tools::chaos::journal::Journal>()); };
    || { let _: () = <ringraft_tools::chaos::stage::ChaosStage>::note(any::<&mut ringraft_tools::chaos::stage::ChaosStage>(), any::<std::string::String>()); };
    || { let _: std::vec::Vec<u64> = <ringraft_tools::chaos::stage::ChaosStage>::ids(any::<&ringraft_tools::chaos::stage::ChaosStage>()); };
    || { let _: std::vec::Vec<u64> = <ringraft_tools::chaos::stage::ChaosStage>::others(any::<&ringraft_tools::chaos::stage::ChaosStage>(), any::<&[u64]>()); };
    || { let _: std::vec::Vec<u64> = <ringraft_tools::chaos::stage::ChaosStage>::down(any::<&ringraft_tools::chaos::stage::ChaosStage>()); };
    || { let _: std::vec::Vec<u64> = <ringraft_tools::chaos::stage::ChaosStage>::running(any::<&ringraft_tools::chaos::stage::ChaosStage>(), any::<&[u64]>()); };
    || { let _: bool = <ringraft_tools::chaos::stage::ChaosStage>::is_paused(any::<&ringraft_tools::chaos::stage::ChaosStage>(), any::<u64>()); };
    || { let _: u64 = <ringraft_tools::chaos::stage::ChaosStage>::seed(any::<&ringraft_tools::chaos::stage::ChaosStage>()); };
    || { let _: ringraft_tools::status::ClusterStatus = <ringraft_tools::chaos::stage::ChaosStage>::ask(any::<&ringraft_tools::chaos::stage::ChaosStage>(), any::<&[u64]>()); };
    || { let _: anyhow::Result<(u64, u64)> = <ringraft_tools::chaos::stage::ChaosStage>::leader_and_term(any::<&mut ringraft_tools::chaos::stage::ChaosStage>()); };
    || { let _: anyhow::Result<u64> = <ringraft_tools::chaos::stage::ChaosStage>::leader(any::<&mut ringraft_tools::chaos::stage::ChaosStage>()); };
    || { let _: anyhow::Result<u64> = <ringraft_tools::chaos::stage::ChaosStage>::wait_for_leader_among(any::<&mut ringraft_tools::chaos::stage::ChaosStage>(), any::<&[u64]>()); };
    || { let _: anyhow::Result<()> = <ringraft_tools::chaos::stage::ChaosStage>::serve(any::<&mut ringraft_tools::chaos::stage::ChaosStage>()); };
    || { let _: anyhow::Result<()> = <ringraft_tools::chaos::stage::ChaosStage>::wait(any::<&mut ringraft_tools::chaos::stage::ChaosStage>(), any::<&str>(), any::<std::time::Duration>(), any::<fn(&mut ringraft_tools::chaos::stage::ChaosStage) -> anyhow::Result<std::option::Option<()>>>()); };
    || { let _: anyhow::Result<()> = <ringraft_tools::chaos::stage::ChaosStage>::sleep(any::<&mut ringraft_tools::chaos::stage::ChaosStage>(), any::<std::time::Duration>()); };
    || { let _: anyhow::Result<&ringraft_tools::chaos::load::BackgroundLoad> = <ringraft_tools::chaos::stage::ChaosStage>::load(any::<&ringraft_tools::chaos::stage::ChaosStage>()); };
    || { let _: anyhow::Result<()> = <ringraft_tools::chaos::stage::ChaosStage>::progress(any::<&mut ringraft_tools::chaos::stage::ChaosStage>(), any::<u64>()); };
    || { let _: anyhow::Result<std::time::Duration> = <ringraft_tools::chaos::stage::ChaosStage>::first_write(any::<&mut ringraft_tools::chaos::stage::ChaosStage>(), any::<u64>()); };
    || { let _: anyhow::Result<std::time::Duration> = <ringraft_tools::chaos::stage::ChaosStage>::fail_over(any::<&mut ringraft_tools::chaos::stage::ChaosStage>(), any::<u64>(), any::<&[u64]>()); };
    || { let _: () = <ringraft_tools::chaos::stage::ChaosStage>::failed_over(any::<&mut ringraft_tools::chaos::stage::ChaosStage>(), any::<std::time::Duration>()); };
    || { let _: anyhow::Result<u64> = <ringraft_tools::chaos::stage::ChaosStage>::kill(any::<&mut ringraft_tools::chaos::stage::ChaosStage>(), any::<u64>()); };
    || { let _: anyhow::Result<(u64, ringraft_tools::chaos::disk::Lost)> = <ringraft_tools::chaos::stage::ChaosStage>::cut_power(any::<&mut ringraft_tools::chaos::stage::ChaosStage>(), any::<&[(u64, ringraft_tools::chaos::disk::Loss)]>()); };
    || { let _: anyhow::Result<(u64, ringraft_tools::chaos::disk::Lost)> = <ringraft_tools::chaos::stage::ChaosStage>::cut_power_now(any::<&mut ringraft_tools::chaos::stage::ChaosStage>(), any::<&[(u64, ringraft_tools::chaos::disk::Loss)]>()); };
    || { let _: anyhow::Result<()> = <ringraft_tools::chaos::stage::ChaosStage>::start(any::<&mut ringraft_tools::chaos::stage::ChaosStage>(), any::<u64>()); };
    || { let _: anyhow::Result<()> = <ringraft_tools::chaos::stage::ChaosStage>::start_as_it_is(any::<&mut ringraft_tools::chaos::stage::ChaosStage>(), any::<u64>()); };
    || { let _: anyhow::Result<std::time::Duration> = <ringraft_tools::chaos::stage::ChaosStage>::stop_in_order(any::<&mut ringraft_tools::chaos::stage::ChaosStage>(), any::<u64>()); };
    || { let _: anyhow::Result<()> = <ringraft_tools::chaos::stage::ChaosStage>::expect_exit(any::<&mut ringraft_tools::chaos::stage::ChaosStage>(), any::<u64>(), any::<i32>()); };
    || { let _: anyhow::Result<u64> = <ringraft_tools::chaos::stage::ChaosStage>::pause(any::<&mut ringraft_tools::chaos::stage::ChaosStage>(), any::<u64>()); };
    || { let _: anyhow::Result<()> = <ringraft_tools::chaos::stage::ChaosStage>::resume(any::<&mut ringraft_tools::chaos::stage::ChaosStage>(), any::<u64>()); };
    || { let _: anyhow::Result<&mut ringraft_tools::chaos::network::Network> = <ringraft_tools::chaos::stage::ChaosStage>::network(any::<&mut ringraft_tools::chaos::stage::ChaosStage>()); };
    || { let _: anyhow::Result<u64> = <ringraft_tools::chaos::stage::ChaosStage>::split(any::<&mut ringraft_tools::chaos::stage::ChaosStage>(), any::<&[u64]>(), any::<&[u64]>()); };
    || { let _: anyhow::Result<&ringraft_tools::chaos::disk::FaultyDisk> = <ringraft_tools::chaos::stage::ChaosStage>::disk(any::<&ringraft_tools::chaos::stage::ChaosStage>(), any::<u64>()); };
    || { let _: anyhow::Result<u64> = <ringraft_tools::chaos::stage::ChaosStage>::fault(any::<&ringraft_tools::chaos::stage::ChaosStage>(), any::<u64>(), any::<ringraft_tools::chaos::disk::Settings>()); };
    || { let _: anyhow::Result<&ringraft_tools::chaos::image::Image> = <ringraft_tools::chaos::stage::ChaosStage>::image(any::<&ringraft_tools::chaos::stage::ChaosStage>(), any::<u64>()); };
    || { let _: anyhow::Result<ringraft_tools::chaos::console::Console> = <ringraft_tools::chaos::stage::ChaosStage>::console(any::<&ringraft_tools::chaos::stage::ChaosStage>()); };
    || { let _: anyhow::Result<ringraft_tools::chaos::console::Console> = <ringraft_tools::chaos::stage::ChaosStage>::short_console(any::<&ringraft_tools::chaos::stage::ChaosStage>()); };
    || { let _: anyhow::Result<()> = <ringraft_tools::chaos::stage::ChaosStage>::mend(any::<&mut ringraft_tools::chaos::stage::ChaosStage>(), any::<&[u64]>()); };
    || { let _: anyhow::Result<()> = <ringraft_tools::chaos::stage::ChaosStage>::heal(any::<&mut ringraft_tools::chaos::stage::ChaosStage>()); };
    || { let _: std::vec::Vec<std::path::PathBuf> = <ringraft_tools::chaos::stage::ChaosStage>::logs(any::<&ringraft_tools::chaos::stage::ChaosStage>()); };
}

fn ringraft_tools_63() {
    let _: &std::time::Duration = &ringraft_tools::chaos::stage::ELECTION_PATIENCE;
}

fn ringraft_tools_64() {
    let _: &std::time::Duration = &ringraft_tools::chaos::stage::PATIENCE;
}

fn ringraft_tools_67() {
    if let ringraft_tools::chaos::verdict::RunSummary { counts: it, .. } = any::<&ringraft_tools::chaos::verdict::RunSummary>() { let _: *const ringraft_tools::chaos::history::HistoryCounts = it; }
    if let ringraft_tools::chaos::verdict::RunSummary { checked: it, .. } = any::<&ringraft_tools::chaos::verdict::RunSummary>() { let _: *const ringraft_tools::chaos::history::Checked = it; }
    if let ringraft_tools::chaos::verdict::RunSummary { longest_gap_ms: it, .. } = any::<&ringraft_tools::chaos::verdict::RunSummary>() { let _: *const u64 = it; }
    if let ringraft_tools::chaos::verdict::RunSummary { memory_bytes: it, .. } = any::<&ringraft_tools::chaos::verdict::RunSummary>() { let _: *const u64 = it; }
    if let ringraft_tools::chaos::verdict::RunSummary { packets_dropped: it, .. } = any::<&ringraft_tools::chaos::verdict::RunSummary>() { let _: *const u64 = it; }
    if let ringraft_tools::chaos::verdict::RunSummary { disk_faults: it, .. } = any::<&ringraft_tools::chaos::verdict::RunSummary>() { let _: *const u64 = it; }
}

fn ringraft_tools_68() {
    || { let _: anyhow::Result<ringraft_tools::chaos::verdict::RunSummary> = ringraft_tools::chaos::verdict::judge(any::<&mut ringraft_tools::chaos::stage::ChaosStage>(), any::<&std::path::Path>()); };
}

fn ringraft_tools_70() {
    if let ringraft_tools::credentials::Credentials { cluster_id: it, .. } = any::<&ringraft_tools::credentials::Credentials>() { let _: *const std::string::String = it; }
    if let ringraft_tools::credentials::Credentials { certificate: it, .. } = any::<&ringraft_tools::credentials::Credentials>() { let _: *const std::option::Option<std::path::PathBuf> = it; }
    if let ringraft_tools::credentials::Credentials { key: it, .. } = any::<&ringraft_tools::credentials::Credentials>() { let _: *const std::option::Option<std::path::PathBuf> = it; }
    if let ringraft_tools::credentials::Credentials { token: it, .. } = any::<&ringraft_tools::credentials::Credentials>() { let _: *const std::option::Option<std::string::String> = it; }
    if let ringraft_tools::credentials::Credentials { authorities: it, .. } = any::<&ringraft_tools::credentials::Credentials>() { let _: *const std::path::PathBuf = it; }
    || { let _: anyhow::Result<ringraft_tools::credentials::Credentials> = <ringraft_tools::credentials::Credentials>::read(any::<&std::path::Path>()); };
    || { let _: anyhow::Result<ringraft_net::tls::Dialing> = <ringraft_tools::credentials::Credentials>::dialing(any::<&ringraft_tools::credentials::Credentials>()); };
}

fn ringraft_tools_71() {
    || { let _: std::option::Option<ringraft_tools::credentials::Credentials> = ringraft_tools::credentials::of(any::<&[std::string::String]>()); };
}

fn ringraft_tools_72() {
    || { let _: anyhow::Result<()> = ringraft_tools::credentials::take(any::<&std::path::Path>()); };
}

fn ringraft_tools_73() {
    || { let _: anyhow::Result<()> = ringraft_tools::credentials::take_for(any::<Vec<std::string::String>>(), any::<&std::path::Path>()); };
}

fn ringraft_tools_74() {
    || { let _: anyhow::Result<()> = ringraft_tools::credentials::take_local(any::<Vec<std::string::String>>(), any::<&std::path::Path>(), any::<&str>()); };
}

fn ringraft_tools_75() {
    || { let _: () = ringraft_tools::credentials::take_none_for(any::<Vec<std::string::String>>(), any::<&str>()); };
}

fn ringraft_tools_76() {
    || { let _: ringraft_net::tls::Tls = ringraft_tools::credentials::tls(any::<&str>()); };
}

fn ringraft_tools_77() {
    || { let _: ringraft_net::tls::Tls = ringraft_tools::credentials::tls_of(any::<&[std::string::String]>()); };
}

fn ringraft_tools_80() {
    || { let _: std::path::PathBuf = ringraft_tools::folder::real_folder(); };
}

fn ringraft_tools_82() {
    || { let _: std::collections::BTreeMap<u32, u64> = ringraft_tools::health::commits(any::<&ringraft_tools::status::ClusterStatus>()); };
}

fn ringraft_tools_83() {
    || { let _: std::vec::Vec<std::string::String> = ringraft_tools::health::problems(any::<&ringraft_net::wire::Topology>(), any::<&std::collections::BTreeMap<u32, u64>>(), any::<&ringraft_tools::status::ClusterStatus>(), any::<std::option::Option<u64>>()); };
}

fn ringraft_tools_85() {
    if let ringraft_tools::local_cluster::ClusterFile { cluster_id: it, .. } = any::<&ringraft_tools::local_cluster::ClusterFile>() { let _: *const std::string::String = it; }
    if let ringraft_tools::local_cluster::ClusterFile { groups: it, .. } = any::<&ringraft_tools::local_cluster::ClusterFile>() { let _: *const u32 = it; }
    if let ringraft_tools::local_cluster::ClusterFile { shards: it, .. } = any::<&ringraft_tools::local_cluster::ClusterFile>() { let _: *const u16 = it; }
    if let ringraft_tools::local_cluster::ClusterFile { initialised: it, .. } = any::<&ringraft_tools::local_cluster::ClusterFile>() { let _: *const bool = it; }
    if let ringraft_tools::local_cluster::ClusterFile { node_arguments: it, .. } = any::<&ringraft_tools::local_cluster::ClusterFile>() { let _: *const std::vec::Vec<std::string::String> = it; }
    if let ringraft_tools::local_cluster::ClusterFile { founders: it, .. } = any::<&ringraft_tools::local_cluster::ClusterFile>() { let _: *const std::option::Option<std::string::String> = it; }
    if let ringraft_tools::local_cluster::ClusterFile { secure: it, .. } = any::<&ringraft_tools::local_cluster::ClusterFile>() { let _: *const bool = it; }
    if let ringraft_tools::local_cluster::ClusterFile { restoring: it, .. } = any::<&ringraft_tools::local_cluster::ClusterFile>() { let _: *const bool = it; }
    if let ringraft_tools::local_cluster::ClusterFile { nodes: it, .. } = any::<&ringraft_tools::local_cluster::ClusterFile>() { let _: *const std::vec::Vec<ringraft_tools::local_cluster::NodeEntry> = it; }
    || { let _: anyhow::Result<ringraft_tools::local_cluster::ClusterFile> = <ringraft_tools::local_cluster::ClusterFile>::read(any::<&std::path::Path>()); };
    || { let _: std::vec::Vec<std::string::String> = <ringraft_tools::local_cluster::ClusterFile>::addresses(any::<&ringraft_tools::local_cluster::ClusterFile>()); };
    || { let _: std::vec::Vec<std::string::String> = <ringraft_tools::local_cluster::ClusterFile>::endpoints(any::<&ringraft_tools::local_cluster::ClusterFile>()); };
}

fn ringraft_tools_86() {
    if let ringraft_tools::local_cluster::Http::From { 0: it, .. } = any::<&ringraft_tools::local_cluster::Http>() { let _: *const u16 = it; }
}

fn ringraft_tools_88() {
    || { let _: std::string::String = <ringraft_tools::local_cluster::LocalCluster>::log_tail(any::<&ringraft_tools::local_cluster::LocalCluster>(), any::<u64>()); };
    || { let _: anyhow::Result<ringraft_tools::local_cluster::LocalCluster> = <ringraft_tools::local_cluster::LocalCluster>::create_for_restore(any::<&std::path::Path>(), any::<&std::path::Path>(), any::<ringraft_tools::local_cluster::Lifetime>(), any::<&ringraft_tools::local_cluster::Shape>()); };
    || { let _: anyhow::Result<()> = <ringraft_tools::local_cluster::LocalCluster>::forget_unfinished(any::<&mut ringraft_tools::local_cluster::LocalCluster>()); };
    || { let _: bool = <ringraft_tools::local_cluster::LocalCluster>::is_restored(any::<&ringraft_tools::local_cluster::LocalCluster>()); };
    || { let _: anyhow::Result<()> = <ringraft_tools::local_cluster::LocalCluster>::restore(any::<&mut ringraft_tools::local_cluster::LocalCluster>(), any::<&[std::path::PathBuf]>()); };
    || { let _: anyhow::Result<std::option::Option<std::string::String>> = <ringraft_tools::local_cluster::LocalCluster>::follow_restored_users(any::<&ringraft_tools::local_cluster::LocalCluster>()); };
    || { let _: anyhow::Result<u64> = <ringraft_tools::local_cluster::LocalCluster>::add_node(any::<&mut ringraft_tools::local_cluster::LocalCluster>(), any::<std::option::Option<u64>>(), any::<std::time::Duration>(), any::<fn(&str)>()); };
    || { let _: anyhow::Result<u64> = <ringraft_tools::local_cluster::LocalCluster>::add_node_at(any::<&mut ringraft_tools::local_cluster::LocalCluster>(), any::<std::option::Option<u16>>(), any::<ringraft_tools::local_cluster::Http>(), any::<std::option::Option<u64>>(), any::<std::time::Duration>(), any::<fn(&str)>()); };
    || { let _: anyhow::Result<()> = <ringraft_tools::local_cluster::LocalCluster>::remove_node(any::<&mut ringraft_tools::local_cluster::LocalCluster>(), any::<u64>(), any::<std::time::Duration>(), any::<fn(&str)>()); };
    || { let _: anyhow::Result<ringraft_tools::local_cluster::LocalCluster> = <ringraft_tools::local_cluster::LocalCluster>::create(any::<&std::path::Path>(), any::<&std::path::Path>(), any::<ringraft_tools::local_cluster::Lifetime>(), any::<&ringraft_tools::local_cluster::Shape>()); };
    || { let _: anyhow::Result<ringraft_tools::local_cluster::LocalCluster> = <ringraft_tools::local_cluster::LocalCluster>::open(any::<&std::path::Path>(), any::<&std::path::Path>(), any::<ringraft_tools::local_cluster::Lifetime>()); };
    || { let _: &ringraft_tools::local_cluster::ClusterFile = <ringraft_tools::local_cluster::LocalCluster>::file(any::<&ringraft_tools::local_cluster::LocalCluster>()); };
    || { let _: std::path::PathBuf = <ringraft_tools::local_cluster::LocalCluster>::node_directory(any::<&ringraft_tools::local_cluster::LocalCluster>(), any::<u64>()); };
    || { let _: std::path::PathBuf = <ringraft_tools::local_cluster::LocalCluster>::data_directory(any::<&ringraft_tools::local_cluster::LocalCluster>(), any::<u64>()); };
    || { let _: std::path::PathBuf = <ringraft_tools::local_cluster::LocalCluster>::log_path(any::<&ringraft_tools::local_cluster::LocalCluster>(), any::<u64>()); };
    || { let _: std::vec::Vec<std::string::String> = <ringraft_tools::local_cluster::LocalCluster>::arguments(any::<&ringraft_tools::local_cluster::LocalCluster>(), any::<u64>()); };
    || { let _: anyhow::Result<()> = <ringraft_tools::local_cluster::LocalCluster>::add_arguments(any::<&mut ringraft_tools::local_cluster::LocalCluster>(), any::<u64>(), any::<&[&str]>()); };
    || { let _: anyhow::Result<()> = <ringraft_tools::local_cluster::LocalCluster>::start(any::<&mut ringraft_tools::local_cluster::LocalCluster>()); };
    || { let _: bool = <ringraft_tools::local_cluster::LocalCluster>::has_started(any::<&ringraft_tools::local_cluster::LocalCluster>(), any::<u64>()); };
    || { let _: anyhow::Result<()> = <ringraft_tools::local_cluster::LocalCluster>::finish_restore(any::<&mut ringraft_tools::local_cluster::LocalCluster>()); };
    || { let _: anyhow::Result<()> = <ringraft_tools::local_cluster::LocalCluster>::start_node(any::<&mut ringraft_tools::local_cluster::LocalCluster>(), any::<u64>()); };
    || { let _: std::option::Option<u32> = <ringraft_tools::local_cluster::LocalCluster>::running_pid(any::<&mut ringraft_tools::local_cluster::LocalCluster>(), any::<u64>()); };
    || { let _: std::option::Option<std::process::ExitStatus> = <ringraft_tools::local_cluster::LocalCluster>::exit_status(any::<&mut ringraft_tools::local_cluster::LocalCluster>(), any::<u64>()); };
    || { let _: anyhow::Result<()> = <ringraft_tools::local_cluster::LocalCluster>::signal(any::<&mut ringraft_tools::local_cluster::LocalCluster>(), any::<u64>(), any::<_>()); };
    || { let _: anyhow::Result<()> = <ringraft_tools::local_cluster::LocalCluster>::kill(any::<&mut ringraft_tools::local_cluster::LocalCluster>(), any::<u64>()); };
    || { let _: bool = <ringraft_tools::local_cluster::LocalCluster>::wait_gone(any::<&mut ringraft_tools::local_cluster::LocalCluster>(), any::<u64>(), any::<std::time::Duration>()); };
    || { let _: anyhow::Result<ringraft_tools::local_cluster::Stopped> = <ringraft_tools::local_cluster::LocalCluster>::stop(any::<&mut ringraft_tools::local_cluster::LocalCluster>(), any::<std::time::Duration>()); };
    || { let _: anyhow::Result<ringraft_tools::status::ClusterStatus> = <ringraft_tools::local_cluster::LocalCluster>::wait_until_serving(any::<&mut ringraft_tools::local_cluster::LocalCluster>(), any::<std::time::Duration>()); };
}

fn ringraft_tools_89() {
    if let ringraft_tools::local_cluster::NamespaceHost { namespace: it, .. } = any::<&ringraft_tools::local_cluster::NamespaceHost>() { let _: *const std::string::String = it; }
    if let ringraft_tools::local_cluster::NamespaceHost { address: it, .. } = any::<&ringraft_tools::local_cluster::NamespaceHost>() { let _: *const std::string::String = it; }
}

fn ringraft_tools_90() {
    if let ringraft_tools::local_cluster::NodeEntry { id: it, .. } = any::<&ringraft_tools::local_cluster::NodeEntry>() { let _: *const u64 = it; }
    if let ringraft_tools::local_cluster::NodeEntry { pid: it, .. } = any::<&ringraft_tools::local_cluster::NodeEntry>() { let _: *const std::option::Option<u32> = it; }
    if let ringraft_tools::local_cluster::NodeEntry { addresses: it, .. } = any::<&ringraft_tools::local_cluster::NodeEntry>() { let _: *const std::vec::Vec<std::string::String> = it; }
    if let ringraft_tools::local_cluster::NodeEntry { http: it, .. } = any::<&ringraft_tools::local_cluster::NodeEntry>() { let _: *const std::option::Option<std::string::String> = it; }
    if let ringraft_tools::local_cluster::NodeEntry { namespace: it, .. } = any::<&ringraft_tools::local_cluster::NodeEntry>() { let _: *const std::option::Option<std::string::String> = it; }
    if let ringraft_tools::local_cluster::NodeEntry { joined: it, .. } = any::<&ringraft_tools::local_cluster::NodeEntry>() { let _: *const bool = it; }
    if let ringraft_tools::local_cluster::NodeEntry { arguments: it, .. } = any::<&ringraft_tools::local_cluster::NodeEntry>() { let _: *const std::vec::Vec<std::string::String> = it; }
}

fn ringraft_tools_91() {
    if let ringraft_tools::local_cluster::Shape { nodes: it, .. } = any::<&ringraft_tools::local_cluster::Shape>() { let _: *const u64 = it; }
    if let ringraft_tools::local_cluster::Shape { groups: it, .. } = any::<&ringraft_tools::local_cluster::Shape>() { let _: *const u32 = it; }
    if let ringraft_tools::local_cluster::Shape { shards: it, .. } = any::<&ringraft_tools::local_cluster::Shape>() { let _: *const u16 = it; }
    if let ringraft_tools::local_cluster::Shape { base_port: it, .. } = any::<&ringraft_tools::local_cluster::Shape>() { let _: *const std::option::Option<u16> = it; }
    if let ringraft_tools::local_cluster::Shape { http: it, .. } = any::<&ringraft_tools::local_cluster::Shape>() { let _: *const ringraft_tools::local_cluster::Http = it; }
    if let ringraft_tools::local_cluster::Shape { hosts: it, .. } = any::<&ringraft_tools::local_cluster::Shape>() { let _: *const std::vec::Vec<ringraft_tools::local_cluster::NamespaceHost> = it; }
    if let ringraft_tools::local_cluster::Shape { node_arguments: it, .. } = any::<&ringraft_tools::local_cluster::Shape>() { let _: *const std::vec::Vec<std::string::String> = it; }
    if let ringraft_tools::local_cluster::Shape { secure: it, .. } = any::<&ringraft_tools::local_cluster::Shape>() { let _: *const bool = it; }
}

fn ringraft_tools_92() {
    if let ringraft_tools::local_cluster::Stopped { stopped: it, .. } = any::<&ringraft_tools::local_cluster::Stopped>() { let _: *const std::vec::Vec<u64> = it; }
    if let ringraft_tools::local_cluster::Stopped { killed: it, .. } = any::<&ringraft_tools::local_cluster::Stopped>() { let _: *const std::vec::Vec<u64> = it; }
}

fn ringraft_tools_94() {
    let _: &&str = &ringraft_tools::namespace::FOLDER;
}

fn ringraft_tools_95() {
    || { let _: anyhow::Result<()> = ringraft_tools::namespace::enter(any::<&str>()); };
}

fn ringraft_tools_96() {
    || { let _: anyhow::Result<()> = ringraft_tools::namespace::inside(any::<std::option::Option<&str>>(), any::<fn() -> anyhow::Result<()>>()); };
}

fn ringraft_tools_98() {
    let _: &u8 = &ringraft_tools::output::READER_GONE;
}

fn ringraft_tools_100() {
    || { let _: () = ringraft_tools::output::checked(any::<std::io::Result<()>>()); };
}

fn ringraft_tools_101() {
    || { let _: std::process::ExitCode = ringraft_tools::output::ending(any::<fn() -> std::process::ExitCode>()); };
}

fn ringraft_tools_102() {
    || { let _: () = ringraft_tools::output::of_a_change(any::<fn() -> ()>()); };
}

fn ringraft_tools_103() {
    || { let _: ringraft_tools::output::StandardOutput = ringraft_tools::output::standard(); };
}

fn ringraft_tools_105() {
    let _: &u32 = &ringraft_tools::perf::FREQUENCY;
}

fn ringraft_tools_106() {
    let _: &&str = &ringraft_tools::perf::KERNEL;
}

fn ringraft_tools_107() {
    if let ringraft_tools::perf::Process { pid: it, .. } = any::<&ringraft_tools::perf::Process>() { let _: *const u32 = it; }
    if let ringraft_tools::perf::Process { name: it, .. } = any::<&ringraft_tools::perf::Process>() { let _: *const std::string::String = it; }
}

fn ringraft_tools_110() {
    if let ringraft_tools::perf::Stacks { on_cpu: it, .. } = any::<&ringraft_tools::perf::Stacks>() { let _: *const std::collections::BTreeMap<std::string::String, u64> = it; }
    if let ringraft_tools::perf::Stacks { off_cpu: it, .. } = any::<&ringraft_tools::perf::Stacks>() { let _: *const std::collections::BTreeMap<std::string::String, u64> = it; }
    if let ringraft_tools::perf::Stacks { whole: it, .. } = any::<&ringraft_tools::perf::Stacks>() { let _: *const u64 = it; }
    if let ringraft_tools::perf::Stacks { duration: it, .. } = any::<&ringraft_tools::perf::Stacks>() { let _: *const std::time::Duration = it; }
}

fn ringraft_tools_111() {
    || { let _: anyhow::Result<()> = ringraft_tools::perf::check(); };
}

fn ringraft_tools_112() {
    || { let _: bool = ringraft_tools::perf::is_node(any::<u32>()); };
}

fn ringraft_tools_113() {
    || { let _: anyhow::Result<ringraft_tools::perf::Stacks> = ringraft_tools::perf::read(any::<&std::path::Path>(), any::<ringraft_tools::perf::Recording>(), any::<&std::sync::atomic::AtomicBool>()); };
}

fn ringraft_tools_114() {
    || { let _: anyhow::Result<ringraft_tools::perf::Recording> = ringraft_tools::perf::record(any::<std::vec::Vec<ringraft_tools::perf::Process>>(), any::<ringraft_tools::perf::RecordMode>(), any::<std::time::Duration>(), any::<&std::path::Path>(), any::<&std::sync::atomic::AtomicBool>()); };
}

fn ringraft_tools_116() {
    || { let _: std::io::Result<u16> = ringraft_tools::ports::free_run(any::<u16>()); };
}

fn ringraft_tools_117() {
    || { let _: bool = ringraft_tools::ports::is_free(any::<u16>()); };
}

fn ringraft_tools_121() {
    let _: &std::time::Duration = &ringraft_tools::protection::ENDS_SOON;
}

fn ringraft_tools_122() {
    if let ringraft_tools::protection::NodeProtection { node: it, .. } = any::<&ringraft_tools::protection::NodeProtection>() { let _: *const u64 = it; }
    if let ringraft_tools::protection::NodeProtection { tls: it, .. } = any::<&ringraft_tools::protection::NodeProtection>() { let _: *const std::string::String = it; }
    if let ringraft_tools::protection::NodeProtection { certificate_ends_s: it, .. } = any::<&ringraft_tools::protection::NodeProtection>() { let _: *const u64 = it; }
    if let ringraft_tools::protection::NodeProtection { plain_connections: it, .. } = any::<&ringraft_tools::protection::NodeProtection>() { let _: *const u64 = it; }
    if let ringraft_tools::protection::NodeProtection { plain_connections_ever: it, .. } = any::<&ringraft_tools::protection::NodeProtection>() { let _: *const u64 = it; }
    if let ringraft_tools::protection::NodeProtection { access_enforced: it, .. } = any::<&ringraft_tools::protection::NodeProtection>() { let _: *const bool = it; }
}

fn ringraft_tools_123() {
    if let ringraft_tools::protection::Recommendation { text: it, .. } = any::<&ringraft_tools::protection::Recommendation>() { let _: *const std::string::String = it; }
    if let ringraft_tools::protection::Recommendation { is_pressing: it, .. } = any::<&ringraft_tools::protection::Recommendation>() { let _: *const bool = it; }
}

fn ringraft_tools_124() {
    || { let _: std::string::String = ringraft_tools::protection::date(any::<u64>()); };
}

fn ringraft_tools_125() {
    || { let _: std::option::Option<ringraft_tools::protection::Recommendation> = ringraft_tools::protection::next_step(any::<&[ringraft_tools::protection::NodeProtection]>(), any::<bool>(), any::<std::time::Duration>()); };
}

fn ringraft_tools_126() {
    || { let _: std::vec::Vec<ringraft_tools::protection::NodeProtection> = ringraft_tools::protection::nodes(any::<&ringraft_tools::status::ClusterStatus>()); };
}

fn ringraft_tools_128() {
    if let ringraft_tools::status::ClusterStatus { shards: it, .. } = any::<&ringraft_tools::status::ClusterStatus>() { let _: *const std::vec::Vec<ringraft_tools::status::ShardStatus> = it; }
    if let ringraft_tools::status::ClusterStatus { unreachable: it, .. } = any::<&ringraft_tools::status::ClusterStatus>() { let _: *const std::vec::Vec<ringraft_tools::status::Unreachable> = it; }
    || { let _: std::collections::BTreeMap<u32, (u64, u64)> = <ringraft_tools::status::ClusterStatus>::leaders(any::<&ringraft_tools::status::ClusterStatus>()); };
    || { let _: std::vec::Vec<u32> = <ringraft_tools::status::ClusterStatus>::groups_without_leader(any::<&ringraft_tools::status::ClusterStatus>(), any::<u32>()); };
    || { let _: _ = <ringraft_tools::status::ClusterStatus>::replicas(any::<&ringraft_tools::status::ClusterStatus>(), any::<u32>()); };
    || { let _: std::collections::BTreeMap<&str, std::collections::BTreeSet<u64>> = <ringraft_tools::status::ClusterStatus>::clusters(any::<&ringraft_tools::status::ClusterStatus>()); };
    || { let _: std::collections::BTreeSet<u64> = <ringraft_tools::status::ClusterStatus>::doubled_nodes(any::<&ringraft_tools::status::ClusterStatus>()); };
    || { let _: std::collections::BTreeMap<u64, std::vec::Vec<u64>> = <ringraft_tools::status::ClusterStatus>::newcomers(any::<&ringraft_tools::status::ClusterStatus>()); };
    || { let _: std::collections::BTreeSet<u64> = <ringraft_tools::status::ClusterStatus>::full_nodes(any::<&ringraft_tools::status::ClusterStatus>()); };
    || { let _: std::collections::BTreeSet<(u64, &str)> = <ringraft_tools::status::ClusterStatus>::warnings(any::<&ringraft_tools::status::ClusterStatus>()); };
    || { let _: std::vec::Vec<std::string::String> = <ringraft_tools::status::ClusterStatus>::losses(any::<&ringraft_tools::status::ClusterStatus>()); };
    || { let _: std::string::String = <ringraft_tools::status::ClusterStatus>::why_not_serving(any::<&ringraft_tools::status::ClusterStatus>(), any::<&[u32]>()); };
}

fn ringraft_tools_129() {
    if let ringraft_tools::status::GroupStatus { group: it, .. } = any::<&ringraft_tools::status::GroupStatus>() { let _: *const u32 = it; }
    if let ringraft_tools::status::GroupStatus { role: it, .. } = any::<&ringraft_tools::status::GroupStatus>() { let _: *const std::string::String = it; }
    if let ringraft_tools::status::GroupStatus { term: it, .. } = any::<&ringraft_tools::status::GroupStatus>() { let _: *const u64 = it; }
    if let ringraft_tools::status::GroupStatus { leader: it, .. } = any::<&ringraft_tools::status::GroupStatus>() { let _: *const std::option::Option<u64> = it; }
    if let ringraft_tools::status::GroupStatus { serving: it, .. } = any::<&ringraft_tools::status::GroupStatus>() { let _: *const bool = it; }
    if let ringraft_tools::status::GroupStatus { commit_index: it, .. } = any::<&ringraft_tools::status::GroupStatus>() { let _: *const u64 = it; }
    if let ringraft_tools::status::GroupStatus { last_applied: it, .. } = any::<&ringraft_tools::status::GroupStatus>() { let _: *const u64 = it; }
    if let ringraft_tools::status::GroupStatus { last_index: it, .. } = any::<&ringraft_tools::status::GroupStatus>() { let _: *const u64 = it; }
    if let ringraft_tools::status::GroupStatus { state_hash: it, .. } = any::<&ringraft_tools::status::GroupStatus>() { let _: *const std::string::String = it; }
    if let ringraft_tools::status::GroupStatus { keys: it, .. } = any::<&ringraft_tools::status::GroupStatus>() { let _: *const u64 = it; }
    if let ringraft_tools::status::GroupStatus { rest: it, .. } = any::<&ringraft_tools::status::GroupStatus>() { let _: *const std::collections::BTreeMap<std::string::String, _> = it; }
    || { let _: bool = <ringraft_tools::status::GroupStatus>::is_serving_leader(any::<&ringraft_tools::status::GroupStatus>()); };
}

fn ringraft_tools_130() {
    if let ringraft_tools::status::ShardStatus { node: it, .. } = any::<&ringraft_tools::status::ShardStatus>() { let _: *const u64 = it; }
    if let ringraft_tools::status::ShardStatus { shard: it, .. } = any::<&ringraft_tools::status::ShardStatus>() { let _: *const u16 = it; }
    if let ringraft_tools::status::ShardStatus { groups: it, .. } = any::<&ringraft_tools::status::ShardStatus>() { let _: *const std::vec::Vec<ringraft_tools::status::GroupStatus> = it; }
    if let ringraft_tools::status::ShardStatus { rest: it, .. } = any::<&ringraft_tools::status::ShardStatus>() { let _: *const std::collections::BTreeMap<std::string::String, _> = it; }
}

fn ringraft_tools_131() {
    if let ringraft_tools::status::Unreachable { address: it, .. } = any::<&ringraft_tools::status::Unreachable>() { let _: *const std::string::String = it; }
    if let ringraft_tools::status::Unreachable { error: it, .. } = any::<&ringraft_tools::status::Unreachable>() { let _: *const std::string::String = it; }
}

fn ringraft_tools_132() {
    || { let _: ringraft_tools::status::ClusterStatus = ringraft_tools::status::cluster(any::<&[std::string::String]>()); };
}

fn ringraft_tools_133() {
    || { let _: anyhow::Result<ringraft_tools::status::ShardStatus> = ringraft_tools::status::shard(any::<&str>()); };
}

fn ringraft_wal_0() {
    if let ringraft_wal::Appended { sequence: it, .. } = any::<&ringraft_wal::Appended>() { let _: *const u64 = it; }
    if let ringraft_wal::Appended { length: it, .. } = any::<&ringraft_wal::Appended>() { let _: *const u32 = it; }
}

fn ringraft_wal_1() {
    if let ringraft_wal::BatchSize { bytes: it, .. } = any::<&ringraft_wal::BatchSize>() { let _: *const usize = it; }
    if let ringraft_wal::BatchSize { records: it, .. } = any::<&ringraft_wal::BatchSize>() { let _: *const u32 = it; }
}

fn ringraft_wal_2() {
    if let ringraft_wal::Beginning { held: it, .. } = any::<&ringraft_wal::Beginning>() { let _: *const bool = it; }
    if let ringraft_wal::Beginning { term: it, .. } = any::<&ringraft_wal::Beginning>() { let _: *const u64 = it; }
    if let ringraft_wal::Beginning { index: it, .. } = any::<&ringraft_wal::Beginning>() { let _: *const u64 = it; }
    if let ringraft_wal::Beginning { is_first: it, .. } = any::<&ringraft_wal::Beginning>() { let _: *const bool = it; }
}

fn ringraft_wal_3() {
    if let ringraft_wal::Completed::Reads { 0: it, .. } = any::<&ringraft_wal::Completed<()>>() { let _: *const std::vec::Vec<ringraft_wal::ReadDone> = it; }
    if let ringraft_wal::Completed::Snapshot { 0: it, .. } = any::<&ringraft_wal::Completed<()>>() { let _: *const ringraft_wal::SnapshotDone<()> = it; }
}

fn ringraft_wal_5() {
    if let ringraft_wal::DiskCompletion { ticket: it, .. } = any::<&ringraft_wal::DiskCompletion<()>>() { let _: *const ringraft_wal::Ticket = it; }
    if let ringraft_wal::DiskCompletion { result: it, .. } = any::<&ringraft_wal::DiskCompletion<()>>() { let _: *const std::result::Result<ringraft_wal::Done<()>, ringraft_wal::DiskError> = it; }
}

fn ringraft_wal_6() {
    if let ringraft_wal::DiskError::Io { operation: it, .. } = any::<&ringraft_wal::DiskError>() { let _: *const &str = it; }
    if let ringraft_wal::DiskError::Io { file: it, .. } = any::<&ringraft_wal::DiskError>() { let _: *const ringraft_wal::FileName = it; }
    if let ringraft_wal::DiskError::Io { errno: it, .. } = any::<&ringraft_wal::DiskError>() { let _: *const i32 = it; }
    if let ringraft_wal::DiskError::Io { message: it, .. } = any::<&ringraft_wal::DiskError>() { let _: *const std::string::String = it; }
    if let ringraft_wal::DiskError::Short { operation: it, .. } = any::<&ringraft_wal::DiskError>() { let _: *const &str = it; }
    if let ringraft_wal::DiskError::Short { file: it, .. } = any::<&ringraft_wal::DiskError>() { let _: *const ringraft_wal::FileName = it; }
    if let ringraft_wal::DiskError::Short { done: it, .. } = any::<&ringraft_wal::DiskError>() { let _: *const u64 = it; }
    if let ringraft_wal::DiskError::Short { expected: it, .. } = any::<&ringraft_wal::DiskError>() { let _: *const u64 = it; }
}

fn ringraft_wal_7() {
    if let ringraft_wal::DiskOperation::Write { ticket: it, .. } = any::<&ringraft_wal::DiskOperation<()>>() { let _: *const ringraft_wal::Ticket = it; }
    if let ringraft_wal::DiskOperation::Write { file: it, .. } = any::<&ringraft_wal::DiskOperation<()>>() { let _: *const ringraft_wal::FileNumber = it; }
    if let ringraft_wal::DiskOperation::Write { offset: it, .. } = any::<&ringraft_wal::DiskOperation<()>>() { let _: *const u64 = it; }
    if let ringraft_wal::DiskOperation::Write { buffer: it, .. } = any::<&ringraft_wal::DiskOperation<()>>() { let _: *const std::rc::Rc<()> = it; }
    if let ringraft_wal::DiskOperation::Write { length: it, .. } = any::<&ringraft_wal::DiskOperation<()>>() { let _: *const usize = it; }
    if let ringraft_wal::DiskOperation::Read { ticket: it, .. } = any::<&ringraft_wal::DiskOperation<()>>() { let _: *const ringraft_wal::Ticket = it; }
    if let ringraft_wal::DiskOperation::Read { file: it, .. } = any::<&ringraft_wal::DiskOperation<()>>() { let _: *const ringraft_wal::FileNumber = it; }
    if let ringraft_wal::DiskOperation::Read { offset: it, .. } = any::<&ringraft_wal::DiskOperation<()>>() { let _: *const u64 = it; }
    if let ringraft_wal::DiskOperation::Read { length: it, .. } = any::<&ringraft_wal::DiskOperation<()>>() { let _: *const usize = it; }
    if let ringraft_wal::DiskOperation::CreateSegment { ticket: it, .. } = any::<&ringraft_wal::DiskOperation<()>>() { let _: *const ringraft_wal::Ticket = it; }
    if let ringraft_wal::DiskOperation::CreateSegment { file: it, .. } = any::<&ringraft_wal::DiskOperation<()>>() { let _: *const ringraft_wal::FileNumber = it; }
    if let ringraft_wal::DiskOperation::CreateSegment { bytes: it, .. } = any::<&ringraft_wal::DiskOperation<()>>() { let _: *const u64 = it; }
    if let ringraft_wal::DiskOperation::CreateSegment { room: it, .. } = any::<&ringraft_wal::DiskOperation<()>>() { let _: *const u64 = it; }
    if let ringraft_wal::DiskOperation::WriteSnapshot { ticket: it, .. } = any::<&ringraft_wal::DiskOperation<()>>() { let _: *const ringraft_wal::Ticket = it; }
    if let ringraft_wal::DiskOperation::WriteSnapshot { snapshot: it, .. } = any::<&ringraft_wal::DiskOperation<()>>() { let _: *const ringraft_wal::SnapshotName = it; }
    if let ringraft_wal::DiskOperation::WriteSnapshot { offset: it, .. } = any::<&ringraft_wal::DiskOperation<()>>() { let _: *const u64 = it; }
    if let ringraft_wal::DiskOperation::WriteSnapshot { buffer: it, .. } = any::<&ringraft_wal::DiskOperation<()>>() { let _: *const std::rc::Rc<()> = it; }
    if let ringraft_wal::DiskOperation::WriteSnapshot { length: it, .. } = any::<&ringraft_wal::DiskOperation<()>>() { let _: *const usize = it; }
    if let ringraft_wal::DiskOperation::FinishSnapshot { ticket: it, .. } = any::<&ringraft_wal::DiskOperation<()>>() { let _: *const ringraft_wal::Ticket = it; }
    if let ringraft_wal::DiskOperation::FinishSnapshot { snapshot: it, .. } = any::<&ringraft_wal::DiskOperation<()>>() { let _: *const ringraft_wal::SnapshotName = it; }
    if let ringraft_wal::DiskOperation::FinishSnapshot { bytes: it, .. } = any::<&ringraft_wal::DiskOperation<()>>() { let _: *const u64 = it; }
    if let ringraft_wal::DiskOperation::ReadSnapshot { ticket: it, .. } = any::<&ringraft_wal::DiskOperation<()>>() { let _: *const ringraft_wal::Ticket = it; }
    if let ringraft_wal::DiskOperation::ReadSnapshot { snapshot: it, .. } = any::<&ringraft_wal::DiskOperation<()>>() { let _: *const ringraft_wal::SnapshotName = it; }
    if let ringraft_wal::DiskOperation::ReadSnapshot { offset: it, .. } = any::<&ringraft_wal::DiskOperation<()>>() { let _: *const u64 = it; }
    if let ringraft_wal::DiskOperation::ReadSnapshot { length: it, .. } = any::<&ringraft_wal::DiskOperation<()>>() { let _: *const usize = it; }
    if let ringraft_wal::DiskOperation::RemoveSnapshot { ticket: it, .. } = any::<&ringraft_wal::DiskOperation<()>>() { let _: *const ringraft_wal::Ticket = it; }
    if let ringraft_wal::DiskOperation::RemoveSnapshot { snapshot: it, .. } = any::<&ringraft_wal::DiskOperation<()>>() { let _: *const ringraft_wal::SnapshotName = it; }
    if let ringraft_wal::DiskOperation::RemoveSnapshot { part: it, .. } = any::<&ringraft_wal::DiskOperation<()>>() { let _: *const bool = it; }
    || { let _: ringraft_wal::Ticket = <ringraft_wal::DiskOperation<()>>::ticket(any::<&ringraft_wal::DiskOperation<()>>()); };
}

fn ringraft_wal_8() {
    if let ringraft_wal::Done::Read { 0: it, .. } = any::<&ringraft_wal::Done<()>>() { let _: *const () = it; }
}

fn ringraft_wal_9() {
    if let ringraft_wal::Durable { sequence: it, .. } = any::<&ringraft_wal::Durable>() { let _: *const u64 = it; }
    if let ringraft_wal::Durable { group: it, .. } = any::<&ringraft_wal::Durable>() { let _: *const u32 = it; }
    if let ringraft_wal::Durable { entry: it, .. } = any::<&ringraft_wal::Durable>() { let _: *const std::option::Option<(u64, u64)> = it; }
    if let ringraft_wal::Durable { hard_state: it, .. } = any::<&ringraft_wal::Durable>() { let _: *const std::option::Option<(u64, std::option::Option<u64>)> = it; }
    if let ringraft_wal::Durable { snapshot: it, .. } = any::<&ringraft_wal::Durable>() { let _: *const std::option::Option<u64> = it; }
}

fn ringraft_wal_10() {
    if let ringraft_wal::EntryBytes::Cached { 0: it, .. } = any::<&ringraft_wal::EntryBytes>() { let _: *const &[u8] = it; }
}

fn ringraft_wal_11() {
    if let ringraft_wal::FileName::Segment { 0: it, .. } = any::<&ringraft_wal::FileName>() { let _: *const ringraft_wal::FileNumber = it; }
    if let ringraft_wal::FileName::Snapshot { 0: it, .. } = any::<&ringraft_wal::FileName>() { let _: *const ringraft_wal::SnapshotName = it; }
    if let ringraft_wal::FileName::Part { 0: it, .. } = any::<&ringraft_wal::FileName>() { let _: *const ringraft_wal::SnapshotName = it; }
}

fn ringraft_wal_12() {
    if let ringraft_wal::FileNumber { 0: it, .. } = any::<&ringraft_wal::FileNumber>() { let _: *const u32 = it; }
}

fn ringraft_wal_13() {
    if let ringraft_wal::HardState { current_term: it, .. } = any::<&ringraft_wal::HardState>() { let _: *const u64 = it; }
    if let ringraft_wal::HardState { voted_for: it, .. } = any::<&ringraft_wal::HardState>() { let _: *const std::option::Option<u64> = it; }
}

fn ringraft_wal_14() {
    if let ringraft_wal::ReadDone { ticket: it, .. } = any::<&ringraft_wal::ReadDone>() { let _: *const ringraft_wal::ReadTicket = it; }
    if let ringraft_wal::ReadDone { group: it, .. } = any::<&ringraft_wal::ReadDone>() { let _: *const u32 = it; }
    if let ringraft_wal::ReadDone { first_index: it, .. } = any::<&ringraft_wal::ReadDone>() { let _: *const u64 = it; }
    if let ringraft_wal::ReadDone { result: it, .. } = any::<&ringraft_wal::ReadDone>() { let _: *const std::result::Result<std::vec::Vec<u8>, ringraft_wal::ReadError> = it; }
}

fn ringraft_wal_15() {
    if let ringraft_wal::ReadError::Disk { 0: it, .. } = any::<&ringraft_wal::ReadError>() { let _: *const ringraft_wal::DiskError = it; }
    if let ringraft_wal::ReadError::Damaged { group: it, .. } = any::<&ringraft_wal::ReadError>() { let _: *const u32 = it; }
    if let ringraft_wal::ReadError::Damaged { index: it, .. } = any::<&ringraft_wal::ReadError>() { let _: *const u64 = it; }
    if let ringraft_wal::ReadError::Damaged { file: it, .. } = any::<&ringraft_wal::ReadError>() { let _: *const ringraft_wal::FileNumber = it; }
    if let ringraft_wal::ReadError::Damaged { offset: it, .. } = any::<&ringraft_wal::ReadError>() { let _: *const u64 = it; }
    if let ringraft_wal::ReadError::Damaged { error: it, .. } = any::<&ringraft_wal::ReadError>() { let _: *const ringraft_wal::record::RecordError = it; }
}

fn ringraft_wal_17() {
    if let ringraft_wal::RecordPlace { file: it, .. } = any::<&ringraft_wal::RecordPlace>() { let _: *const ringraft_wal::FileNumber = it; }
    if let ringraft_wal::RecordPlace { offset: it, .. } = any::<&ringraft_wal::RecordPlace>() { let _: *const u64 = it; }
    if let ringraft_wal::RecordPlace { bytes: it, .. } = any::<&ringraft_wal::RecordPlace>() { let _: *const usize = it; }
}

fn ringraft_wal_18() {
    if let ringraft_wal::Recovered { groups: it, .. } = any::<&ringraft_wal::Recovered>() { let _: *const std::collections::BTreeMap<u32, ringraft_wal::RecoveredGroup> = it; }
    if let ringraft_wal::Recovered { notes: it, .. } = any::<&ringraft_wal::Recovered>() { let _: *const std::vec::Vec<ringraft_wal::recovery::Note> = it; }
    if let ringraft_wal::Recovered { snapshots: it, .. } = any::<&ringraft_wal::Recovered>() { let _: *const std::vec::Vec<ringraft_wal::SnapshotFile> = it; }
    || { let _: std::result::Result<(), ringraft_wal::RecoveryError> = <ringraft_wal::Recovered>::check_snapshots(any::<&ringraft_wal::Recovered>(), any::<u32>()); };
    || { let _: _ = <ringraft_wal::Recovered>::usable_snapshots(any::<&ringraft_wal::Recovered>(), any::<u32>()); };
    || { let _: u64 = <ringraft_wal::Recovered>::last_sequence(any::<&ringraft_wal::Recovered>()); };
    || { let _: std::vec::Vec<ringraft_wal::FileNumber> = <ringraft_wal::Recovered>::replay_order(any::<&ringraft_wal::Recovered>()); };
    || { let _: std::result::Result<(), ringraft_wal::record::RecordError> = <ringraft_wal::Recovered>::replay_segment(any::<&ringraft_wal::Recovered>(), any::<ringraft_wal::FileNumber>(), any::<&[u8]>(), any::<&mut (dyn std::ops::FnMut(ringraft_wal::record::RecordView))>()); };
}

fn ringraft_wal_19() {
    if let ringraft_wal::RecoveredEntry { term: it, .. } = any::<&ringraft_wal::RecoveredEntry>() { let _: *const u64 = it; }
    if let ringraft_wal::RecoveredEntry { index: it, .. } = any::<&ringraft_wal::RecoveredEntry>() { let _: *const u64 = it; }
    if let ringraft_wal::RecoveredEntry { length: it, .. } = any::<&ringraft_wal::RecoveredEntry>() { let _: *const u32 = it; }
}

fn ringraft_wal_20() {
    if let ringraft_wal::RecoveredGroup { hard_state: it, .. } = any::<&ringraft_wal::RecoveredGroup>() { let _: *const std::option::Option<ringraft_wal::HardState> = it; }
    if let ringraft_wal::RecoveredGroup { entries: it, .. } = any::<&ringraft_wal::RecoveredGroup>() { let _: *const std::collections::VecDeque<ringraft_wal::RecoveredEntry> = it; }
    if let ringraft_wal::RecoveredGroup { marks: it, .. } = any::<&ringraft_wal::RecoveredGroup>() { let _: *const std::vec::Vec<ringraft_wal::SnapshotMark> = it; }
    if let ringraft_wal::RecoveredGroup { memberships: it, .. } = any::<&ringraft_wal::RecoveredGroup>() { let _: *const std::vec::Vec<(u64, std::boxed::Box<[u8]>)> = it; }
    if let ringraft_wal::RecoveredGroup { beginning: it, .. } = any::<&ringraft_wal::RecoveredGroup>() { let _: *const std::option::Option<ringraft_wal::Beginning> = it; }
    || { let _: u64 = <ringraft_wal::RecoveredGroup>::first_index(any::<&ringraft_wal::RecoveredGroup>()); };
    || { let _: _ = <ringraft_wal::RecoveredGroup>::continued_marks(any::<&ringraft_wal::RecoveredGroup>()); };
}

fn ringraft_wal_21() {
    || { let _: ringraft_wal::Recovery = <ringraft_wal::Recovery>::new(any::<&ringraft_wal::ValidConfig>(), any::<u32>()); };
    || { let _: bool = <ringraft_wal::Recovery>::holds_batches(any::<&[u8]>()); };
    || { let _: std::result::Result<(), ringraft_wal::RecoveryError> = <ringraft_wal::Recovery>::segment(any::<&mut ringraft_wal::Recovery>(), any::<ringraft_wal::FileNumber>(), any::<&[u8]>()); };
    || { let _: ringraft_wal::recovery::Scan = <ringraft_wal::Recovery>::begin_segment(any::<&ringraft_wal::Recovery>(), any::<ringraft_wal::FileNumber>()); };
    || { let _: std::result::Result<(), ringraft_wal::RecoveryError> = <ringraft_wal::Recovery>::end_segment(any::<&mut ringraft_wal::Recovery>(), any::<ringraft_wal::recovery::Scan>()); };
    || { let _: () = <ringraft_wal::Recovery>::snapshot(any::<&mut ringraft_wal::Recovery>(), any::<ringraft_wal::SnapshotFile>()); };
    || { let _: std::result::Result<ringraft_wal::Recovered, ringraft_wal::RecoveryError> = <ringraft_wal::Recovery>::finish(any::<ringraft_wal::Recovery>()); };
}

fn ringraft_wal_22() {
    if let ringraft_wal::RecoveryError::Corruption { 0: it, .. } = any::<&ringraft_wal::RecoveryError>() { let _: *const std::boxed::Box<ringraft_wal::recovery::LogDamage> = it; }
    if let ringraft_wal::RecoveryError::Gap { group: it, .. } = any::<&ringraft_wal::RecoveryError>() { let _: *const u32 = it; }
    if let ringraft_wal::RecoveryError::Gap { last_index: it, .. } = any::<&ringraft_wal::RecoveryError>() { let _: *const u64 = it; }
    if let ringraft_wal::RecoveryError::Gap { index: it, .. } = any::<&ringraft_wal::RecoveryError>() { let _: *const u64 = it; }
    if let ringraft_wal::RecoveryError::Gap { covered: it, .. } = any::<&ringraft_wal::RecoveryError>() { let _: *const u64 = it; }
    if let ringraft_wal::RecoveryError::SnapshotMissing { snapshot: it, .. } = any::<&ringraft_wal::RecoveryError>() { let _: *const ringraft_wal::SnapshotName = it; }
    if let ringraft_wal::RecoveryError::SnapshotMissing { expected: it, .. } = any::<&ringraft_wal::RecoveryError>() { let _: *const u64 = it; }
    if let ringraft_wal::RecoveryError::SnapshotMissing { found: it, .. } = any::<&ringraft_wal::RecoveryError>() { let _: *const std::option::Option<u64> = it; }
    if let ringraft_wal::RecoveryError::MissingFile { file: it, .. } = any::<&ringraft_wal::RecoveryError>() { let _: *const ringraft_wal::FileNumber = it; }
    if let ringraft_wal::RecoveryError::MissingFile { expected: it, .. } = any::<&ringraft_wal::RecoveryError>() { let _: *const u32 = it; }
    if let ringraft_wal::RecoveryError::Uncounted { file: it, .. } = any::<&ringraft_wal::RecoveryError>() { let _: *const ringraft_wal::FileNumber = it; }
    if let ringraft_wal::RecoveryError::Uncounted { counted: it, .. } = any::<&ringraft_wal::RecoveryError>() { let _: *const u32 = it; }
    if let ringraft_wal::RecoveryError::FileSize { file: it, .. } = any::<&ringraft_wal::RecoveryError>() { let _: *const ringraft_wal::FileNumber = it; }
    if let ringraft_wal::RecoveryError::FileSize { expected: it, .. } = any::<&ringraft_wal::RecoveryError>() { let _: *const u64 = it; }
    if let ringraft_wal::RecoveryError::FileSize { found: it, .. } = any::<&ringraft_wal::RecoveryError>() { let _: *const u64 = it; }
    if let ringraft_wal::RecoveryError::ForeignSegment { file: it, .. } = any::<&ringraft_wal::RecoveryError>() { let _: *const ringraft_wal::FileNumber = it; }
    if let ringraft_wal::RecoveryError::DuplicateSegment { file: it, .. } = any::<&ringraft_wal::RecoveryError>() { let _: *const ringraft_wal::FileNumber = it; }
    if let ringraft_wal::RecoveryError::DuplicateSegment { other: it, .. } = any::<&ringraft_wal::RecoveryError>() { let _: *const ringraft_wal::FileNumber = it; }
    if let ringraft_wal::RecoveryError::DuplicateSegment { segment_id: it, .. } = any::<&ringraft_wal::RecoveryError>() { let _: *const u64 = it; }
    if let ringraft_wal::RecoveryError::Version { file: it, .. } = any::<&ringraft_wal::RecoveryError>() { let _: *const ringraft_wal::FileNumber = it; }
    if let ringraft_wal::RecoveryError::Version { offset: it, .. } = any::<&ringraft_wal::RecoveryError>() { let _: *const u64 = it; }
    if let ringraft_wal::RecoveryError::Version { version: it, .. } = any::<&ringraft_wal::RecoveryError>() { let _: *const u16 = it; }
    if let ringraft_wal::RecoveryError::Geometry { field: it, .. } = any::<&ringraft_wal::RecoveryError>() { let _: *const &str = it; }
    if let ringraft_wal::RecoveryError::Geometry { found: it, .. } = any::<&ringraft_wal::RecoveryError>() { let _: *const u64 = it; }
    if let ringraft_wal::RecoveryError::Geometry { configured: it, .. } = any::<&ringraft_wal::RecoveryError>() { let _: *const u64 = it; }
    if let ringraft_wal::RecoveryError::Identity { found: it, .. } = any::<&ringraft_wal::RecoveryError>() { let _: *const std::boxed::Box<ringraft_wal::WalIdentity> = it; }
    if let ringraft_wal::RecoveryError::Identity { configured: it, .. } = any::<&ringraft_wal::RecoveryError>() { let _: *const std::boxed::Box<ringraft_wal::WalIdentity> = it; }
    if let ringraft_wal::RecoveryError::MetaVersion { version: it, .. } = any::<&ringraft_wal::RecoveryError>() { let _: *const u16 = it; }
}

fn ringraft_wal_23() {
    if let ringraft_wal::SnapshotDone { ticket: it, .. } = any::<&ringraft_wal::SnapshotDone<()>>() { let _: *const ringraft_wal::Ticket = it; }
    if let ringraft_wal::SnapshotDone { snapshot: it, .. } = any::<&ringraft_wal::SnapshotDone<()>>() { let _: *const ringraft_wal::SnapshotName = it; }
    if let ringraft_wal::SnapshotDone { result: it, .. } = any::<&ringraft_wal::SnapshotDone<()>>() { let _: *const std::result::Result<ringraft_wal::Done<()>, ringraft_wal::DiskError> = it; }
}

fn ringraft_wal_24() {
    if let ringraft_wal::SnapshotError::Busy { snapshot: it, .. } = any::<&ringraft_wal::SnapshotError>() { let _: *const ringraft_wal::SnapshotName = it; }
    if let ringraft_wal::SnapshotError::Piece { snapshot: it, .. } = any::<&ringraft_wal::SnapshotError>() { let _: *const ringraft_wal::SnapshotName = it; }
    if let ringraft_wal::SnapshotError::Piece { offset: it, .. } = any::<&ringraft_wal::SnapshotError>() { let _: *const u64 = it; }
    if let ringraft_wal::SnapshotError::Piece { bytes: it, .. } = any::<&ringraft_wal::SnapshotError>() { let _: *const usize = it; }
    if let ringraft_wal::SnapshotError::Piece { bytes_max: it, .. } = any::<&ringraft_wal::SnapshotError>() { let _: *const usize = it; }
    if let ringraft_wal::SnapshotError::Order { snapshot: it, .. } = any::<&ringraft_wal::SnapshotError>() { let _: *const ringraft_wal::SnapshotName = it; }
    if let ringraft_wal::SnapshotError::Order { offset: it, .. } = any::<&ringraft_wal::SnapshotError>() { let _: *const u64 = it; }
    if let ringraft_wal::SnapshotError::Order { expected: it, .. } = any::<&ringraft_wal::SnapshotError>() { let _: *const u64 = it; }
    if let ringraft_wal::SnapshotError::Failed { snapshot: it, .. } = any::<&ringraft_wal::SnapshotError>() { let _: *const ringraft_wal::SnapshotName = it; }
    if let ringraft_wal::SnapshotError::Needed { snapshot: it, .. } = any::<&ringraft_wal::SnapshotError>() { let _: *const ringraft_wal::SnapshotName = it; }
    || { let _: bool = <ringraft_wal::SnapshotError>::is_retryable(any::<&ringraft_wal::SnapshotError>()); };
}

fn ringraft_wal_25() {
    if let ringraft_wal::SnapshotFile { name: it, .. } = any::<&ringraft_wal::SnapshotFile>() { let _: *const ringraft_wal::SnapshotName = it; }
    if let ringraft_wal::SnapshotFile { bytes: it, .. } = any::<&ringraft_wal::SnapshotFile>() { let _: *const u64 = it; }
}

fn ringraft_wal_26() {
    if let ringraft_wal::SnapshotMark { term: it, .. } = any::<&ringraft_wal::SnapshotMark>() { let _: *const u64 = it; }
    if let ringraft_wal::SnapshotMark { index: it, .. } = any::<&ringraft_wal::SnapshotMark>() { let _: *const u64 = it; }
    if let ringraft_wal::SnapshotMark { file_bytes: it, .. } = any::<&ringraft_wal::SnapshotMark>() { let _: *const u64 = it; }
    if let ringraft_wal::SnapshotMark { state_hash: it, .. } = any::<&ringraft_wal::SnapshotMark>() { let _: *const u64 = it; }
    if let ringraft_wal::SnapshotMark { replaces_log: it, .. } = any::<&ringraft_wal::SnapshotMark>() { let _: *const bool = it; }
}

fn ringraft_wal_27() {
    if let ringraft_wal::SnapshotName { group: it, .. } = any::<&ringraft_wal::SnapshotName>() { let _: *const u32 = it; }
    if let ringraft_wal::SnapshotName { index: it, .. } = any::<&ringraft_wal::SnapshotName>() { let _: *const u64 = it; }
    || { let _: std::option::Option<ringraft_wal::SnapshotName> = <ringraft_wal::SnapshotName>::parse(any::<&str>()); };
}

fn ringraft_wal_28() {
    if let ringraft_wal::Stats { flushes: it, .. } = any::<&ringraft_wal::Stats>() { let _: *const u64 = it; }
    if let ringraft_wal::Stats { batches: it, .. } = any::<&ringraft_wal::Stats>() { let _: *const u64 = it; }
    if let ringraft_wal::Stats { bytes_written: it, .. } = any::<&ringraft_wal::Stats>() { let _: *const u64 = it; }
    if let ringraft_wal::Stats { record_bytes: it, .. } = any::<&ringraft_wal::Stats>() { let _: *const u64 = it; }
    if let ringraft_wal::Stats { reads: it, .. } = any::<&ringraft_wal::Stats>() { let _: *const u64 = it; }
    if let ringraft_wal::Stats { cache_bytes: it, .. } = any::<&ringraft_wal::Stats>() { let _: *const usize = it; }
    if let ringraft_wal::Stats { files: it, .. } = any::<&ringraft_wal::Stats>() { let _: *const u32 = it; }
    if let ringraft_wal::Stats { segments: it, .. } = any::<&ringraft_wal::Stats>() { let _: *const usize = it; }
    if let ringraft_wal::Stats { pool_free: it, .. } = any::<&ringraft_wal::Stats>() { let _: *const usize = it; }
    if let ringraft_wal::Stats { segments_recycled: it, .. } = any::<&ringraft_wal::Stats>() { let _: *const u64 = it; }
    if let ringraft_wal::Stats { pool_empty: it, .. } = any::<&ringraft_wal::Stats>() { let _: *const u64 = it; }
    if let ringraft_wal::Stats { disk_full: it, .. } = any::<&ringraft_wal::Stats>() { let _: *const bool = it; }
}

fn ringraft_wal_29() {
    if let ringraft_wal::Ticket { 0: it, .. } = any::<&ringraft_wal::Ticket>() { let _: *const u64 = it; }
}

fn ringraft_wal_30() {
    || { let _: &ringraft_wal::WalIdentity = <ringraft_wal::ValidConfig>::identity(any::<&ringraft_wal::ValidConfig>()); };
    || { let _: ringraft_wal::ValidConfig = <ringraft_wal::ValidConfig>::with_salt(any::<&ringraft_wal::ValidConfig>(), any::<std::option::Option<u32>>()); };
    || { let _: u64 = <ringraft_wal::ValidConfig>::segment_blocks(any::<&ringraft_wal::ValidConfig>()); };
    || { let _: bool = <ringraft_wal::ValidConfig>::segment_takes(any::<&ringraft_wal::ValidConfig>(), any::<usize>(), any::<usize>()); };
}

fn ringraft_wal_31() {
    || { let _: std::result::Result<(), ringraft_wal::WalError> = <ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>::begin_entry(any::<&mut ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>(), any::<u32>(), any::<u64>(), any::<u64>(), any::<usize>(), any::<&mut ringraft_wal::mem::MemDisk>()); };
    || { let _: std::result::Result<ringraft_wal::Appended, ringraft_wal::WalError> = <ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>::append_membership(any::<&mut ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>(), any::<u32>(), any::<u64>(), any::<u64>(), any::<&[u8]>(), any::<&mut ringraft_wal::mem::MemDisk>()); };
    || { let _: () = <ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>::put(any::<&mut ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>(), any::<&[u8]>()); };
    || { let _: ringraft_wal::Appended = <ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>::finish_entry(any::<&mut ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>(), any::<u16>()); };
    || { let _: std::result::Result<ringraft_wal::Appended, ringraft_wal::WalError> = <ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>::append_record(any::<&mut ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>(), any::<&[u8]>(), any::<&mut ringraft_wal::mem::MemDisk>()); };
    || { let _: std::result::Result<ringraft_wal::Appended, ringraft_wal::WalError> = <ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>::append_hard_state(any::<&mut ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>(), any::<u32>(), any::<u64>(), any::<std::option::Option<u64>>(), any::<&mut ringraft_wal::mem::MemDisk>()); };
    || { let _: std::result::Result<ringraft_wal::Appended, ringraft_wal::WalError> = <ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>::append_mark(any::<&mut ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>(), any::<&mut ringraft_wal::mem::MemDisk>()); };
    || { let _: bool = <ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>::has_room(any::<&ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>(), any::<usize>()); };
    || { let _: bool = <ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>::has_room_for_hard_state(any::<&ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>()); };
    || { let _: usize = <ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>::backlog_bytes(any::<&ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>()); };
    || { let _: () = <ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>::begin_scrub(any::<&mut ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>()); };
    || { let _: bool = <ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>::is_scrubbing(any::<&ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>()); };
    || { let _: bool = <ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>::scrub(any::<&mut ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>(), any::<usize>(), any::<&mut ringraft_wal::mem::MemDisk>()); };
    || { let _: () = <ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>::retire_entry(any::<&mut ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>(), any::<u32>(), any::<u64>(), any::<std::string::String>()); };
    || { let _: std::option::Option<std::string::String> = <ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>::take_damage(any::<&mut ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>()); };
    || { let _: std::option::Option<ringraft_wal::FileNumber> = <ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>::retiring(any::<&ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>()); };
    || { let _: std::result::Result<usize, ringraft_wal::WalError> = <ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>::submit(any::<&mut ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>(), any::<&mut ringraft_wal::mem::MemDisk>()); };
    || { let _: std::result::Result<std::option::Option<ringraft_wal::Completed<_>>, ringraft_wal::WalError> = <ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>::complete(any::<&mut ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>(), any::<ringraft_wal::DiskCompletion<_>>(), any::<&mut std::vec::Vec<ringraft_wal::Durable>>(), any::<&mut ringraft_wal::mem::MemDisk>()); };
    || { let _: () = <ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>::tick(any::<&mut ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>(), any::<&mut ringraft_wal::mem::MemDisk>()); };
    || { let _: bool = <ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>::wants_mark(any::<&ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>()); };
    || { let _: std::result::Result<usize, ringraft_wal::WalError> = <ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>::reclaim(any::<&mut ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>(), any::<u32>(), any::<u64>()); };
    || { let _: () = <ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>::limit_files(any::<&mut ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>(), any::<u32>(), any::<u32>()); };
    || { let _: u64 = <ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>::spare_bytes(any::<&ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>()); };
    || { let _: std::vec::Vec<(u32, u64)> = <ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>::oldest_segment_groups(any::<&ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>()); };
    || { let _: std::result::Result<ringraft_wal::Appended, ringraft_wal::WalError> = <ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>::append_snapshot_mark(any::<&mut ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>(), any::<u32>(), any::<ringraft_wal::SnapshotMark>(), any::<&mut ringraft_wal::mem::MemDisk>()); };
    || { let _: std::result::Result<ringraft_wal::Appended, ringraft_wal::WalError> = <ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>::note_loss(any::<&mut ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>(), any::<u32>(), any::<u64>(), any::<u64>(), any::<&mut ringraft_wal::mem::MemDisk>()); };
    || { let _: std::result::Result<ringraft_wal::Appended, ringraft_wal::WalError> = <ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>::append_beginning(any::<&mut ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>(), any::<u32>(), any::<ringraft_wal::Beginning>(), any::<&mut ringraft_wal::mem::MemDisk>()); };
    || { let _: std::result::Result<ringraft_wal::Ticket, ringraft_wal::SnapshotError> = <ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>::write_snapshot(any::<&mut ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>(), any::<ringraft_wal::SnapshotName>(), any::<u64>(), any::<&[u8]>(), any::<&mut ringraft_wal::mem::MemDisk>()); };
    || { let _: std::result::Result<ringraft_wal::Ticket, ringraft_wal::SnapshotError> = <ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>::finish_snapshot(any::<&mut ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>(), any::<ringraft_wal::SnapshotName>(), any::<&mut ringraft_wal::mem::MemDisk>()); };
    || { let _: std::result::Result<ringraft_wal::Ticket, ringraft_wal::SnapshotError> = <ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>::read_snapshot(any::<&mut ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>(), any::<ringraft_wal::SnapshotName>(), any::<u64>(), any::<usize>(), any::<&mut ringraft_wal::mem::MemDisk>()); };
    || { let _: std::result::Result<ringraft_wal::Ticket, ringraft_wal::SnapshotError> = <ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>::remove_snapshot(any::<&mut ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>(), any::<ringraft_wal::SnapshotName>(), any::<bool>(), any::<&mut ringraft_wal::mem::MemDisk>()); };
    || { let _: &[ringraft_wal::SnapshotMark] = <ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>::continued_marks(any::<&ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>(), any::<u32>()); };
    || { let _: bool = <ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>::marks_are_durable(any::<&ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>(), any::<u32>()); };
    || { let _: () = <ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>::note_damaged_snapshot(any::<&mut ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>(), any::<ringraft_wal::SnapshotName>()); };
    || { let _: _ = <ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>::damaged_snapshots(any::<&ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>()); };
    || { let _: ringraft_wal::Wal<ringraft_wal::mem::MemDisk> = <ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>::new(any::<ringraft_wal::ValidConfig>(), any::<ringraft_wal::Recovered>(), any::<&mut ringraft_wal::mem::MemDisk>()); };
    || { let _: u64 = <ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>::accepted_sequence(any::<&ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>()); };
    || { let _: u64 = <ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>::submitted_sequence(any::<&ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>()); };
    || { let _: u64 = <ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>::durable_sequence(any::<&ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>()); };
    || { let _: bool = <ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>::has_open_batch(any::<&ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>()); };
    || { let _: usize = <ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>::in_flight(any::<&ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>()); };
    || { let _: usize = <ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>::reads_in_flight(any::<&ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>()); };
    || { let _: std::option::Option<ringraft_wal::BatchSize> = <ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>::batch_size(any::<&ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>(), any::<u64>()); };
    || { let _: bool = <ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>::is_making_segment(any::<&ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>()); };
    || { let _: bool = <ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>::can_submit(any::<&ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>()); };
    || { let _: bool = <ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>::is_poisoned(any::<&ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>()); };
    || { let _: &ringraft_wal::ValidConfig = <ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>::config(any::<&ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>()); };
    || { let _: std::option::Option<(u64, u64)> = <ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>::entry_range(any::<&ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>(), any::<u32>()); };
    || { let _: std::option::Option<ringraft_wal::HardState> = <ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>::hard_state(any::<&ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>(), any::<u32>()); };
    || { let _: &[ringraft_wal::SnapshotMark] = <ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>::snapshot_marks(any::<&ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>(), any::<u32>()); };
    || { let _: std::option::Option<ringraft_wal::Beginning> = <ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>::beginning(any::<&ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>(), any::<u32>()); };
    || { let _: ringraft_wal::EntryBytes = <ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>::entry_bytes(any::<&ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>(), any::<u32>(), any::<u64>()); };
    || { let _: std::result::Result<ringraft_wal::ReadTicket, ringraft_wal::WalError> = <ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>::read_entries(any::<&mut ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>(), any::<u32>(), any::<u64>(), any::<usize>()); };
    || { let _: std::option::Option<ringraft_wal::RecordPlace> = <ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>::entry_place(any::<&ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>(), any::<u32>(), any::<u64>()); };
    || { let _: ringraft_wal::Stats = <ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>::stats(any::<&ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>()); };
}

fn ringraft_wal_32() {
    if let ringraft_wal::WalConfig { block_bytes: it, .. } = any::<&ringraft_wal::WalConfig>() { let _: *const usize = it; }
    if let ringraft_wal::WalConfig { segment_bytes: it, .. } = any::<&ringraft_wal::WalConfig>() { let _: *const u64 = it; }
    if let ringraft_wal::WalConfig { segments_max: it, .. } = any::<&ringraft_wal::WalConfig>() { let _: *const u32 = it; }
    if let ringraft_wal::WalConfig { segments_ready: it, .. } = any::<&ringraft_wal::WalConfig>() { let _: *const u32 = it; }
    if let ringraft_wal::WalConfig { batch_bytes_max: it, .. } = any::<&ringraft_wal::WalConfig>() { let _: *const usize = it; }
    if let ringraft_wal::WalConfig { record_bytes_max: it, .. } = any::<&ringraft_wal::WalConfig>() { let _: *const usize = it; }
    if let ringraft_wal::WalConfig { flushes_in_flight_max: it, .. } = any::<&ringraft_wal::WalConfig>() { let _: *const usize = it; }
    if let ringraft_wal::WalConfig { backlog_bytes_max: it, .. } = any::<&ringraft_wal::WalConfig>() { let _: *const usize = it; }
    if let ringraft_wal::WalConfig { cache_bytes_max: it, .. } = any::<&ringraft_wal::WalConfig>() { let _: *const usize = it; }
    || { let _: std::result::Result<ringraft_wal::ValidConfig, ringraft_wal::WalConfigError> = <ringraft_wal::WalConfig>::validate(any::<ringraft_wal::WalConfig>(), any::<ringraft_wal::WalIdentity>()); };
}

fn ringraft_wal_33() {
    if let ringraft_wal::WalConfigError { field: it, .. } = any::<&ringraft_wal::WalConfigError>() { let _: *const &str = it; }
    if let ringraft_wal::WalConfigError { value: it, .. } = any::<&ringraft_wal::WalConfigError>() { let _: *const u64 = it; }
    if let ringraft_wal::WalConfigError { bounds: it, .. } = any::<&ringraft_wal::WalConfigError>() { let _: *const &str = it; }
}

fn ringraft_wal_34() {
    if let ringraft_wal::WalError::Backlog { bytes_max: it, .. } = any::<&ringraft_wal::WalError>() { let _: *const usize = it; }
    if let ringraft_wal::WalError::Poisoned { cause: it, .. } = any::<&ringraft_wal::WalError>() { let _: *const ringraft_wal::DiskError = it; }
    if let ringraft_wal::WalError::RecordTooLarge { bytes: it, .. } = any::<&ringraft_wal::WalError>() { let _: *const usize = it; }
    if let ringraft_wal::WalError::RecordTooLarge { bytes_max: it, .. } = any::<&ringraft_wal::WalError>() { let _: *const usize = it; }
    if let ringraft_wal::WalError::Gap { group: it, .. } = any::<&ringraft_wal::WalError>() { let _: *const u32 = it; }
    if let ringraft_wal::WalError::Gap { index: it, .. } = any::<&ringraft_wal::WalError>() { let _: *const u64 = it; }
    if let ringraft_wal::WalError::Gap { next: it, .. } = any::<&ringraft_wal::WalError>() { let _: *const u64 = it; }
    if let ringraft_wal::WalError::Covered { group: it, .. } = any::<&ringraft_wal::WalError>() { let _: *const u32 = it; }
    if let ringraft_wal::WalError::Covered { index: it, .. } = any::<&ringraft_wal::WalError>() { let _: *const u64 = it; }
    if let ringraft_wal::WalError::Covered { covered: it, .. } = any::<&ringraft_wal::WalError>() { let _: *const u64 = it; }
    if let ringraft_wal::WalError::SnapshotMark { group: it, .. } = any::<&ringraft_wal::WalError>() { let _: *const u32 = it; }
    if let ringraft_wal::WalError::SnapshotMark { index: it, .. } = any::<&ringraft_wal::WalError>() { let _: *const u64 = it; }
    if let ringraft_wal::WalError::SnapshotMark { first: it, .. } = any::<&ringraft_wal::WalError>() { let _: *const u64 = it; }
    if let ringraft_wal::WalError::SnapshotMark { last: it, .. } = any::<&ringraft_wal::WalError>() { let _: *const u64 = it; }
    if let ringraft_wal::WalError::SnapshotMark { covered: it, .. } = any::<&ringraft_wal::WalError>() { let _: *const u64 = it; }
    if let ringraft_wal::WalError::NotCovered { group: it, .. } = any::<&ringraft_wal::WalError>() { let _: *const u32 = it; }
    if let ringraft_wal::WalError::NotCovered { before_index: it, .. } = any::<&ringraft_wal::WalError>() { let _: *const u64 = it; }
    if let ringraft_wal::WalError::NotCovered { covered: it, .. } = any::<&ringraft_wal::WalError>() { let _: *const u64 = it; }
    if let ringraft_wal::WalError::Record { 0: it, .. } = any::<&ringraft_wal::WalError>() { let _: *const ringraft_wal::record::RecordError = it; }
    if let ringraft_wal::WalError::Missing { group: it, .. } = any::<&ringraft_wal::WalError>() { let _: *const u32 = it; }
    if let ringraft_wal::WalError::Missing { index: it, .. } = any::<&ringraft_wal::WalError>() { let _: *const u64 = it; }
    if let ringraft_wal::WalError::NotFlushed { group: it, .. } = any::<&ringraft_wal::WalError>() { let _: *const u32 = it; }
    if let ringraft_wal::WalError::NotFlushed { index: it, .. } = any::<&ringraft_wal::WalError>() { let _: *const u64 = it; }
    || { let _: bool = <ringraft_wal::WalError>::is_retryable(any::<&ringraft_wal::WalError>()); };
}

fn ringraft_wal_35() {
    if let ringraft_wal::WalIdentity { cluster: it, .. } = any::<&ringraft_wal::WalIdentity>() { let _: *const [u8; 16] = it; }
    if let ringraft_wal::WalIdentity { node: it, .. } = any::<&ringraft_wal::WalIdentity>() { let _: *const u64 = it; }
    if let ringraft_wal::WalIdentity { shard: it, .. } = any::<&ringraft_wal::WalIdentity>() { let _: *const u32 = it; }
    || { let _: u32 = <ringraft_wal::WalIdentity>::checksum(any::<&ringraft_wal::WalIdentity>()); };
}

fn ringraft_wal_37() {
    if let ringraft_wal::batch::BatchHeader { version: it, .. } = any::<&ringraft_wal::batch::BatchHeader>() { let _: *const u16 = it; }
    if let ringraft_wal::batch::BatchHeader { flags: it, .. } = any::<&ringraft_wal::batch::BatchHeader>() { let _: *const u16 = it; }
    if let ringraft_wal::batch::BatchHeader { segment_id: it, .. } = any::<&ringraft_wal::batch::BatchHeader>() { let _: *const u64 = it; }
    if let ringraft_wal::batch::BatchHeader { sequence: it, .. } = any::<&ringraft_wal::batch::BatchHeader>() { let _: *const u64 = it; }
    if let ringraft_wal::batch::BatchHeader { durable_sequence: it, .. } = any::<&ringraft_wal::batch::BatchHeader>() { let _: *const u64 = it; }
    if let ringraft_wal::batch::BatchHeader { block_offset: it, .. } = any::<&ringraft_wal::batch::BatchHeader>() { let _: *const u32 = it; }
    if let ringraft_wal::batch::BatchHeader { body_length: it, .. } = any::<&ringraft_wal::batch::BatchHeader>() { let _: *const u32 = it; }
    if let ringraft_wal::batch::BatchHeader { records_crc: it, .. } = any::<&ringraft_wal::batch::BatchHeader>() { let _: *const u32 = it; }
    if let ringraft_wal::batch::BatchHeader { record_count: it, .. } = any::<&ringraft_wal::batch::BatchHeader>() { let _: *const u32 = it; }
    if let ringraft_wal::batch::BatchHeader { previous_crc: it, .. } = any::<&ringraft_wal::batch::BatchHeader>() { let _: *const u32 = it; }
    if let ringraft_wal::batch::BatchHeader { identity: it, .. } = any::<&ringraft_wal::batch::BatchHeader>() { let _: *const u32 = it; }
    if let ringraft_wal::batch::BatchHeader { live_segments: it, .. } = any::<&ringraft_wal::batch::BatchHeader>() { let _: *const u32 = it; }
    if let ringraft_wal::batch::BatchHeader { header_crc: it, .. } = any::<&ringraft_wal::batch::BatchHeader>() { let _: *const u32 = it; }
    || { let _: std::result::Result<ringraft_wal::batch::BatchHeader, ringraft_wal::batch::HeaderError> = <ringraft_wal::batch::BatchHeader>::decode(any::<&[u8]>()); };
    || { let _: u64 = <ringraft_wal::batch::BatchHeader>::live_segment(any::<&ringraft_wal::batch::BatchHeader>()); };
    || { let _: u64 = <ringraft_wal::batch::BatchHeader>::used_bytes(any::<&ringraft_wal::batch::BatchHeader>()); };
    || { let _: u64 = <ringraft_wal::batch::BatchHeader>::blocks(any::<&ringraft_wal::batch::BatchHeader>(), any::<usize>()); };
}

fn ringraft_wal_38() {
    let _: &u16 = &ringraft_wal::batch::FLAG_FIRST;
}

fn ringraft_wal_39() {
    let _: &u16 = &ringraft_wal::batch::FLAG_SEAL;
}

fn ringraft_wal_40() {
    let _: &usize = &ringraft_wal::batch::HEADER_BYTES;
}

fn ringraft_wal_41() {
    if let ringraft_wal::batch::HeaderError::NotABatch { zero: it, .. } = any::<&ringraft_wal::batch::HeaderError>() { let _: *const bool = it; }
    if let ringraft_wal::batch::HeaderError::Version { 0: it, .. } = any::<&ringraft_wal::batch::HeaderError>() { let _: *const u16 = it; }
}

fn ringraft_wal_42() {
    let _: &u32 = &ringraft_wal::batch::MAGIC;
}

fn ringraft_wal_43() {
    let _: &u16 = &ringraft_wal::batch::UNSALTED_VERSION;
}

fn ringraft_wal_44() {
    let _: &u16 = &ringraft_wal::batch::VERSION;
}

fn ringraft_wal_47() {
    if let ringraft_wal::disk::OpenStep::Lock { 0: it, .. } = any::<&ringraft_wal::disk::OpenStep>() { let _: *const ringraft_wal::FileNumber = it; }
    if let ringraft_wal::disk::OpenStep::Flush { 0: it, .. } = any::<&ringraft_wal::disk::OpenStep>() { let _: *const ringraft_wal::FileNumber = it; }
}

fn ringraft_wal_49() {
    if let ringraft_wal::glommio::Buffer::Write { 0: it, .. } = any::<&ringraft_wal::glommio::Buffer>() { let _: *const std::rc::Rc<ringraft_wal::glommio::DmaBuffer> = it; }
    if let ringraft_wal::glommio::Buffer::Read { 0: it, .. } = any::<&ringraft_wal::glommio::Buffer>() { let _: *const _ = it; }
}

fn ringraft_wal_50() {
    || { let _: ringraft_wal::glommio::DiskCompletions = <ringraft_wal::glommio::DiskCompletions>::new(any::<fn()>()); };
    || { let _: std::option::Option<ringraft_wal::DiskCompletion<ringraft_wal::glommio::Buffer>> = <ringraft_wal::glommio::DiskCompletions>::pop(any::<&ringraft_wal::glommio::DiskCompletions>()); };
}

fn ringraft_wal_53() {
    async { let _: std::result::Result<(), ringraft_wal::glommio::OpenError> = <ringraft_wal::glommio::GlommioDisk>::replay(any::<&ringraft_wal::glommio::GlommioDisk>(), any::<&ringraft_wal::Recovered>(), any::<&mut (dyn std::ops::FnMut(ringraft_wal::record::RecordView))>()).await; };
    async { let _: () = <ringraft_wal::glommio::GlommioDisk>::close(any::<ringraft_wal::glommio::GlommioDisk>()).await; };
    || { let _: std::io::Result<bool> = <ringraft_wal::glommio::GlommioDisk>::rename(any::<&mut ringraft_wal::glommio::GlommioDisk>(), any::<&std::path::Path>()); };
    || { let _: ringraft_wal::glommio::DiskCompletions = <ringraft_wal::glommio::GlommioDisk>::completions(any::<&ringraft_wal::glommio::GlommioDisk>()); };
}

fn ringraft_wal_54() {
    if let ringraft_wal::glommio::Measured { fdatasync: it, .. } = any::<&ringraft_wal::glommio::Measured>() { let _: *const std::vec::Vec<std::time::Duration> = it; }
    if let ringraft_wal::glommio::Measured { dsync_write: it, .. } = any::<&ringraft_wal::glommio::Measured>() { let _: *const std::vec::Vec<std::time::Duration> = it; }
    || { let _: ringraft_wal::glommio::FlushMethod = <ringraft_wal::glommio::Measured>::better(any::<&ringraft_wal::glommio::Measured>()); };
}

fn ringraft_wal_56() {
    if let ringraft_wal::glommio::OpenError::Recovery { directory: it, .. } = any::<&ringraft_wal::glommio::OpenError>() { let _: *const std::path::PathBuf = it; }
    if let ringraft_wal::glommio::OpenError::Recovery { error: it, .. } = any::<&ringraft_wal::glommio::OpenError>() { let _: *const std::boxed::Box<ringraft_wal::RecoveryError> = it; }
    if let ringraft_wal::glommio::OpenError::Locked { directory: it, .. } = any::<&ringraft_wal::glommio::OpenError>() { let _: *const std::path::PathBuf = it; }
    if let ringraft_wal::glommio::OpenError::DirectIo { directory: it, .. } = any::<&ringraft_wal::glommio::OpenError>() { let _: *const std::path::PathBuf = it; }
    if let ringraft_wal::glommio::OpenError::DirectIo { file_system: it, .. } = any::<&ringraft_wal::glommio::OpenError>() { let _: *const std::string::String = it; }
    if let ringraft_wal::glommio::OpenError::Alignment { directory: it, .. } = any::<&ringraft_wal::glommio::OpenError>() { let _: *const std::path::PathBuf = it; }
    if let ringraft_wal::glommio::OpenError::Alignment { device: it, .. } = any::<&ringraft_wal::glommio::OpenError>() { let _: *const u64 = it; }
    if let ringraft_wal::glommio::OpenError::NoSpace { directory: it, .. } = any::<&ringraft_wal::glommio::OpenError>() { let _: *const std::path::PathBuf = it; }
    if let ringraft_wal::glommio::OpenError::NoSpace { needed: it, .. } = any::<&ringraft_wal::glommio::OpenError>() { let _: *const u64 = it; }
    if let ringraft_wal::glommio::OpenError::Io { operation: it, .. } = any::<&ringraft_wal::glommio::OpenError>() { let _: *const &str = it; }
    if let ringraft_wal::glommio::OpenError::Io { path: it, .. } = any::<&ringraft_wal::glommio::OpenError>() { let _: *const std::path::PathBuf = it; }
    if let ringraft_wal::glommio::OpenError::Io { error: it, .. } = any::<&ringraft_wal::glommio::OpenError>() { let _: *const std::io::Error = it; }
    || { let _: bool = <ringraft_wal::glommio::OpenError>::is_disk_full(any::<&ringraft_wal::glommio::OpenError>()); };
}

fn ringraft_wal_57() {
    if let ringraft_wal::glommio::Opened { disk: it, .. } = any::<&ringraft_wal::glommio::Opened>() { let _: *const ringraft_wal::glommio::GlommioDisk = it; }
    if let ringraft_wal::glommio::Opened { recovered: it, .. } = any::<&ringraft_wal::glommio::Opened>() { let _: *const ringraft_wal::Recovered = it; }
}

fn ringraft_wal_58() {
    || { let _: std::result::Result<(), ringraft_wal::glommio::OpenError> = ringraft_wal::glommio::check_direct_io(any::<&std::path::Path>(), any::<usize>()); };
}

fn ringraft_wal_59() {
    || { let _: std::string::String = ringraft_wal::glommio::file_system_of(any::<&std::path::Path>()); };
}

fn ringraft_wal_60() {
    || { let _: bool = ringraft_wal::glommio::is_polled(any::<&std::path::Path>()); };
}

fn ringraft_wal_61() {
    async { let _: std::result::Result<ringraft_wal::glommio::Measured, ringraft_wal::glommio::OpenError> = ringraft_wal::glommio::measure(any::<&std::path::Path>(), any::<usize>(), any::<usize>(), any::<ringraft_wal::glommio::OnProgress>()).await; };
}

fn ringraft_wal_62() {
    async { let _: std::result::Result<ringraft_wal::glommio::Opened, ringraft_wal::glommio::OpenError> = ringraft_wal::glommio::open(any::<&std::path::Path>(), any::<&ringraft_wal::ValidConfig>(), any::<ringraft_wal::glommio::FlushMethod>(), any::<ringraft_wal::glommio::DiskCompletions>(), any::<ringraft_wal::glommio::OnProgress>()).await; };
}

fn ringraft_wal_64() {
    if let ringraft_wal::inspect::DumpOptions { file: it, .. } = any::<&ringraft_wal::inspect::DumpOptions>() { let _: *const std::option::Option<u32> = it; }
    if let ringraft_wal::inspect::DumpOptions { records: it, .. } = any::<&ringraft_wal::inspect::DumpOptions>() { let _: *const bool = it; }
    if let ringraft_wal::inspect::DumpOptions { group: it, .. } = any::<&ringraft_wal::inspect::DumpOptions>() { let _: *const std::option::Option<u32> = it; }
}

fn ringraft_wal_65() {
    if let ringraft_wal::inspect::GroupReport { group: it, .. } = any::<&ringraft_wal::inspect::GroupReport>() { let _: *const u32 = it; }
    if let ringraft_wal::inspect::GroupReport { entries: it, .. } = any::<&ringraft_wal::inspect::GroupReport>() { let _: *const std::option::Option<(u64, u64)> = it; }
    if let ringraft_wal::inspect::GroupReport { last_term: it, .. } = any::<&ringraft_wal::inspect::GroupReport>() { let _: *const u64 = it; }
    if let ringraft_wal::inspect::GroupReport { bytes: it, .. } = any::<&ringraft_wal::inspect::GroupReport>() { let _: *const u64 = it; }
    if let ringraft_wal::inspect::GroupReport { hard_state: it, .. } = any::<&ringraft_wal::inspect::GroupReport>() { let _: *const std::option::Option<ringraft_wal::HardState> = it; }
    if let ringraft_wal::inspect::GroupReport { marks: it, .. } = any::<&ringraft_wal::inspect::GroupReport>() { let _: *const std::vec::Vec<ringraft_wal::SnapshotMark> = it; }
    if let ringraft_wal::inspect::GroupReport { beginning: it, .. } = any::<&ringraft_wal::inspect::GroupReport>() { let _: *const std::option::Option<ringraft_wal::Beginning> = it; }
    if let ringraft_wal::inspect::GroupReport { memberships: it, .. } = any::<&ringraft_wal::inspect::GroupReport>() { let _: *const std::vec::Vec<u64> = it; }
}

fn ringraft_wal_66() {
    if let ringraft_wal::inspect::InspectError::Io { what: it, .. } = any::<&ringraft_wal::inspect::InspectError>() { let _: *const std::string::String = it; }
    if let ringraft_wal::inspect::InspectError::Io { error: it, .. } = any::<&ringraft_wal::inspect::InspectError>() { let _: *const std::io::Error = it; }
    if let ringraft_wal::inspect::InspectError::Recovery { 0: it, .. } = any::<&ringraft_wal::inspect::InspectError>() { let _: *const ringraft_wal::RecoveryError = it; }
}

fn ringraft_wal_67() {
    || { let _: std::result::Result<ringraft_wal::inspect::Log, ringraft_wal::inspect::InspectError> = <ringraft_wal::inspect::Log>::open(any::<&std::path::Path>()); };
    || { let _: ringraft_wal::WalIdentity = <ringraft_wal::inspect::Log>::identity(any::<&ringraft_wal::inspect::Log>()); };
    || { let _: &ringraft_wal::Recovered = <ringraft_wal::inspect::Log>::recovered(any::<&ringraft_wal::inspect::Log>()); };
    || { let _: std::result::Result<(), ringraft_wal::inspect::InspectError> = <ringraft_wal::inspect::Log>::replay(any::<&ringraft_wal::inspect::Log>(), any::<fn(ringraft_wal::record::RecordView)>()); };
}

fn ringraft_wal_68() {
    if let ringraft_wal::inspect::SegmentReport { file: it, .. } = any::<&ringraft_wal::inspect::SegmentReport>() { let _: *const u32 = it; }
    if let ringraft_wal::inspect::SegmentReport { segment_id: it, .. } = any::<&ringraft_wal::inspect::SegmentReport>() { let _: *const std::option::Option<u64> = it; }
    if let ringraft_wal::inspect::SegmentReport { first_sequence: it, .. } = any::<&ringraft_wal::inspect::SegmentReport>() { let _: *const u64 = it; }
    if let ringraft_wal::inspect::SegmentReport { last_sequence: it, .. } = any::<&ringraft_wal::inspect::SegmentReport>() { let _: *const u64 = it; }
    if let ringraft_wal::inspect::SegmentReport { batches: it, .. } = any::<&ringraft_wal::inspect::SegmentReport>() { let _: *const u64 = it; }
    if let ringraft_wal::inspect::SegmentReport { bytes: it, .. } = any::<&ringraft_wal::inspect::SegmentReport>() { let _: *const u64 = it; }
    if let ringraft_wal::inspect::SegmentReport { stop: it, .. } = any::<&ringraft_wal::inspect::SegmentReport>() { let _: *const std::string::String = it; }
}

fn ringraft_wal_69() {
    if let ringraft_wal::inspect::VerifyReport { identity: it, .. } = any::<&ringraft_wal::inspect::VerifyReport>() { let _: *const ringraft_wal::WalIdentity = it; }
    if let ringraft_wal::inspect::VerifyReport { block_bytes: it, .. } = any::<&ringraft_wal::inspect::VerifyReport>() { let _: *const u64 = it; }
    if let ringraft_wal::inspect::VerifyReport { segment_bytes: it, .. } = any::<&ringraft_wal::inspect::VerifyReport>() { let _: *const u64 = it; }
    if let ringraft_wal::inspect::VerifyReport { files: it, .. } = any::<&ringraft_wal::inspect::VerifyReport>() { let _: *const u32 = it; }
    if let ringraft_wal::inspect::VerifyReport { segments: it, .. } = any::<&ringraft_wal::inspect::VerifyReport>() { let _: *const std::vec::Vec<ringraft_wal::inspect::SegmentReport> = it; }
    if let ringraft_wal::inspect::VerifyReport { snapshots: it, .. } = any::<&ringraft_wal::inspect::VerifyReport>() { let _: *const std::vec::Vec<ringraft_wal::SnapshotFile> = it; }
    if let ringraft_wal::inspect::VerifyReport { groups: it, .. } = any::<&ringraft_wal::inspect::VerifyReport>() { let _: *const std::vec::Vec<ringraft_wal::inspect::GroupReport> = it; }
    if let ringraft_wal::inspect::VerifyReport { last_sequence: it, .. } = any::<&ringraft_wal::inspect::VerifyReport>() { let _: *const u64 = it; }
    if let ringraft_wal::inspect::VerifyReport { notes: it, .. } = any::<&ringraft_wal::inspect::VerifyReport>() { let _: *const std::vec::Vec<ringraft_wal::recovery::Note> = it; }
    if let ringraft_wal::inspect::VerifyReport { error: it, .. } = any::<&ringraft_wal::inspect::VerifyReport>() { let _: *const std::option::Option<ringraft_wal::RecoveryError> = it; }
    || { let _: bool = <ringraft_wal::inspect::VerifyReport>::is_sound(any::<&ringraft_wal::inspect::VerifyReport>()); };
}

fn ringraft_wal_70() {
    || { let _: std::result::Result<(), ringraft_wal::inspect::InspectError> = ringraft_wal::inspect::dump(any::<&std::path::Path>(), any::<&ringraft_wal::inspect::DumpOptions>(), any::<&mut (dyn std::io::Write)>()); };
}

fn ringraft_wal_71() {
    || { let _: std::result::Result<ringraft_wal::inspect::VerifyReport, ringraft_wal::inspect::InspectError> = ringraft_wal::inspect::verify(any::<&std::path::Path>()); };
}

fn ringraft_wal_74() {
    if let ringraft_wal::mem::MemDisk { files_max: it, .. } = any::<&ringraft_wal::mem::MemDisk>() { let _: *const std::option::Option<u32> = it; }
    || { let _: ringraft_wal::mem::MemDisk = <ringraft_wal::mem::MemDisk>::new(any::<&ringraft_wal::ValidConfig>(), any::<u32>()); };
    || { let _: &[ringraft_wal::DiskOperation<ringraft_wal::mem::MemBuffer>] = <ringraft_wal::mem::MemDisk>::pending(any::<&ringraft_wal::mem::MemDisk>()); };
    || { let _: usize = <ringraft_wal::mem::MemDisk>::read_bytes(any::<&ringraft_wal::mem::MemDisk>()); };
    || { let _: usize = <ringraft_wal::mem::MemDisk>::buffers_alive(any::<&ringraft_wal::mem::MemDisk>()); };
    || { let _: &std::collections::BTreeMap<ringraft_wal::FileNumber, std::vec::Vec<u8>> = <ringraft_wal::mem::MemDisk>::files(any::<&ringraft_wal::mem::MemDisk>()); };
    || { let _: &mut std::collections::BTreeMap<ringraft_wal::FileNumber, std::vec::Vec<u8>> = <ringraft_wal::mem::MemDisk>::files_mut(any::<&mut ringraft_wal::mem::MemDisk>()); };
    || { let _: &std::collections::BTreeMap<ringraft_wal::SnapshotName, std::vec::Vec<u8>> = <ringraft_wal::mem::MemDisk>::snapshots(any::<&ringraft_wal::mem::MemDisk>()); };
    || { let _: &mut std::collections::BTreeMap<ringraft_wal::SnapshotName, std::vec::Vec<u8>> = <ringraft_wal::mem::MemDisk>::snapshots_mut(any::<&mut ringraft_wal::mem::MemDisk>()); };
    || { let _: &std::collections::BTreeMap<ringraft_wal::SnapshotName, std::vec::Vec<u8>> = <ringraft_wal::mem::MemDisk>::parts(any::<&ringraft_wal::mem::MemDisk>()); };
    || { let _: ringraft_wal::DiskCompletion<ringraft_wal::mem::MemBuffer> = <ringraft_wal::mem::MemDisk>::finish(any::<&mut ringraft_wal::mem::MemDisk>(), any::<usize>()); };
    || { let _: ringraft_wal::DiskCompletion<ringraft_wal::mem::MemBuffer> = <ringraft_wal::mem::MemDisk>::fail(any::<&mut ringraft_wal::mem::MemDisk>(), any::<usize>(), any::<ringraft_wal::DiskError>()); };
    || { let _: std::result::Result<std::vec::Vec<ringraft_wal::Completed<ringraft_wal::mem::MemBuffer>>, ringraft_wal::WalError> = <ringraft_wal::mem::MemDisk>::run(any::<&mut ringraft_wal::mem::MemDisk>(), any::<&mut ringraft_wal::Wal<ringraft_wal::mem::MemDisk>>(), any::<&mut std::vec::Vec<ringraft_wal::Durable>>()); };
    || { let _: std::vec::Vec<(ringraft_wal::FileNumber, u64)> = <ringraft_wal::mem::MemDisk>::unsynced_blocks(any::<&ringraft_wal::mem::MemDisk>()); };
    || { let _: ringraft_wal::mem::MemDisk = <ringraft_wal::mem::MemDisk>::crash(any::<&ringraft_wal::mem::MemDisk>(), any::<&mut (dyn std::ops::FnMut(ringraft_wal::FileNumber, u64) -> ringraft_wal::mem::Survival)>()); };
    || { let _: std::result::Result<ringraft_wal::Recovered, ringraft_wal::RecoveryError> = <ringraft_wal::mem::MemDisk>::recover(any::<&ringraft_wal::mem::MemDisk>(), any::<&ringraft_wal::ValidConfig>()); };
}

fn ringraft_wal_75() {
    if let ringraft_wal::mem::Survival::Torn { 0: it, .. } = any::<&ringraft_wal::mem::Survival>() { let _: *const usize = it; }
}

fn ringraft_wal_77() {
    let _: &usize = &ringraft_wal::meta::FILE_BYTES;
}

fn ringraft_wal_78() {
    let _: &&str = &ringraft_wal::meta::FILE_NAME;
}

fn ringraft_wal_79() {
    if let ringraft_wal::meta::Meta { identity: it, .. } = any::<&ringraft_wal::meta::Meta>() { let _: *const ringraft_wal::WalIdentity = it; }
    if let ringraft_wal::meta::Meta { block_bytes: it, .. } = any::<&ringraft_wal::meta::Meta>() { let _: *const u32 = it; }
    if let ringraft_wal::meta::Meta { segment_bytes: it, .. } = any::<&ringraft_wal::meta::Meta>() { let _: *const u64 = it; }
    if let ringraft_wal::meta::Meta { file_count: it, .. } = any::<&ringraft_wal::meta::Meta>() { let _: *const u32 = it; }
    if let ringraft_wal::meta::Meta { salt: it, .. } = any::<&ringraft_wal::meta::Meta>() { let _: *const std::option::Option<u32> = it; }
    || { let _: ringraft_wal::meta::Meta = <ringraft_wal::meta::Meta>::new(any::<&ringraft_wal::ValidConfig>(), any::<u32>()); };
    || { let _: std::vec::Vec<u8> = <ringraft_wal::meta::Meta>::encode(any::<&ringraft_wal::meta::Meta>()); };
    || { let _: std::result::Result<ringraft_wal::meta::Meta, ringraft_wal::RecoveryError> = <ringraft_wal::meta::Meta>::decode(any::<&[u8]>()); };
    || { let _: std::result::Result<(), ringraft_wal::RecoveryError> = <ringraft_wal::meta::Meta>::check(any::<&ringraft_wal::meta::Meta>(), any::<&ringraft_wal::ValidConfig>()); };
}

fn ringraft_wal_81() {
    if let ringraft_wal::opening::OpenProgress::Waiting { file: it, .. } = any::<&ringraft_wal::opening::OpenProgress>() { let _: *const &str = it; }
    if let ringraft_wal::opening::OpenProgress::Waiting { tries: it, .. } = any::<&ringraft_wal::opening::OpenProgress>() { let _: *const u64 = it; }
}

fn ringraft_wal_82() {
    || { let _: _ = ringraft_wal::opening::steps(any::<u32>()); };
}

fn ringraft_wal_84() {
    let _: &usize = &ringraft_wal::record::ALIGNMENT;
}

fn ringraft_wal_85() {
    let _: &u8 = &ringraft_wal::record::FLAG_MEMBERSHIP;
}

fn ringraft_wal_86() {
    let _: &usize = &ringraft_wal::record::HEADER_BYTES;
}

fn ringraft_wal_87() {
    let _: &usize = &ringraft_wal::record::LENGTH_MAX;
}

fn ringraft_wal_88() {
    if let ringraft_wal::record::RecordError::Length { 0: it, .. } = any::<&ringraft_wal::record::RecordError>() { let _: *const u32 = it; }
    if let ringraft_wal::record::RecordError::Checksum { found: it, .. } = any::<&ringraft_wal::record::RecordError>() { let _: *const u32 = it; }
    if let ringraft_wal::record::RecordError::Checksum { computed: it, .. } = any::<&ringraft_wal::record::RecordError>() { let _: *const u32 = it; }
    if let ringraft_wal::record::RecordError::Kind { 0: it, .. } = any::<&ringraft_wal::record::RecordError>() { let _: *const u8 = it; }
    if let ringraft_wal::record::RecordError::Flags { 0: it, .. } = any::<&ringraft_wal::record::RecordError>() { let _: *const u8 = it; }
}

fn ringraft_wal_89() {
    if let ringraft_wal::record::RecordHeader { crc32c: it, .. } = any::<&ringraft_wal::record::RecordHeader>() { let _: *const u32 = it; }
    if let ringraft_wal::record::RecordHeader { length: it, .. } = any::<&ringraft_wal::record::RecordHeader>() { let _: *const u32 = it; }
    if let ringraft_wal::record::RecordHeader { kind: it, .. } = any::<&ringraft_wal::record::RecordHeader>() { let _: *const u8 = it; }
    if let ringraft_wal::record::RecordHeader { flags: it, .. } = any::<&ringraft_wal::record::RecordHeader>() { let _: *const u8 = it; }
    if let ringraft_wal::record::RecordHeader { count: it, .. } = any::<&ringraft_wal::record::RecordHeader>() { let _: *const u16 = it; }
    if let ringraft_wal::record::RecordHeader { group: it, .. } = any::<&ringraft_wal::record::RecordHeader>() { let _: *const u32 = it; }
    if let ringraft_wal::record::RecordHeader { term: it, .. } = any::<&ringraft_wal::record::RecordHeader>() { let _: *const u64 = it; }
    if let ringraft_wal::record::RecordHeader { index: it, .. } = any::<&ringraft_wal::record::RecordHeader>() { let _: *const u64 = it; }
}

fn ringraft_wal_91() {
    if let ringraft_wal::record::RecordView { kind: it, .. } = any::<&ringraft_wal::record::RecordView>() { let _: *const ringraft_wal::record::RecordKind = it; }
    if let ringraft_wal::record::RecordView { flags: it, .. } = any::<&ringraft_wal::record::RecordView>() { let _: *const u8 = it; }
    if let ringraft_wal::record::RecordView { count: it, .. } = any::<&ringraft_wal::record::RecordView>() { let _: *const u16 = it; }
    if let ringraft_wal::record::RecordView { group: it, .. } = any::<&ringraft_wal::record::RecordView>() { let _: *const u32 = it; }
    if let ringraft_wal::record::RecordView { term: it, .. } = any::<&ringraft_wal::record::RecordView>() { let _: *const u64 = it; }
    if let ringraft_wal::record::RecordView { index: it, .. } = any::<&ringraft_wal::record::RecordView>() { let _: *const u64 = it; }
    if let ringraft_wal::record::RecordView { payload: it, .. } = any::<&ringraft_wal::record::RecordView>() { let _: *const &[u8] = it; }
    if let ringraft_wal::record::RecordView { bytes: it, .. } = any::<&ringraft_wal::record::RecordView>() { let _: *const &[u8] = it; }
}

fn ringraft_wal_92() {
    || { let _: () = ringraft_wal::record::encode_entry(any::<&mut std::vec::Vec<u8>>(), any::<u32>(), any::<u64>(), any::<u64>(), any::<u16>(), any::<&[u8]>()); };
}

fn ringraft_wal_93() {
    || { let _: () = ringraft_wal::record::encode_membership(any::<&mut std::vec::Vec<u8>>(), any::<u32>(), any::<u64>(), any::<u64>(), any::<&[u8]>()); };
}

fn ringraft_wal_94() {
    || { let _: ringraft_wal::record::RecordHeader = ringraft_wal::record::header(any::<&[u8]>()); };
}

fn ringraft_wal_95() {
    || { let _: usize = ringraft_wal::record::padded_length(any::<usize>()); };
}

fn ringraft_wal_96() {
    || { let _: usize = ringraft_wal::record::padded_record_length(any::<&[u8]>()); };
}

fn ringraft_wal_97() {
    || { let _: std::result::Result<std::option::Option<(ringraft_wal::record::RecordView, usize)>, ringraft_wal::record::RecordError> = ringraft_wal::record::parse(any::<&[u8]>()); };
}

fn ringraft_wal_98() {
    || { let _: &[u8] = ringraft_wal::record::payload(any::<&[u8]>()); };
}

fn ringraft_wal_99() {
    || { let _: &[u8] = ringraft_wal::record::requests(any::<&[u8]>()); };
}

fn ringraft_wal_101() {
    if let ringraft_wal::recovery::LogDamage { file: it, .. } = any::<&ringraft_wal::recovery::LogDamage>() { let _: *const ringraft_wal::FileNumber = it; }
    if let ringraft_wal::recovery::LogDamage { offset: it, .. } = any::<&ringraft_wal::recovery::LogDamage>() { let _: *const u64 = it; }
    if let ringraft_wal::recovery::LogDamage { sequence: it, .. } = any::<&ringraft_wal::recovery::LogDamage>() { let _: *const u64 = it; }
    if let ringraft_wal::recovery::LogDamage { durable_sequence: it, .. } = any::<&ringraft_wal::recovery::LogDamage>() { let _: *const u64 = it; }
    if let ringraft_wal::recovery::LogDamage { reason: it, .. } = any::<&ringraft_wal::recovery::LogDamage>() { let _: *const ringraft_wal::recovery::StopReason = it; }
    if let ringraft_wal::recovery::LogDamage { lost: it, .. } = any::<&ringraft_wal::recovery::LogDamage>() { let _: *const std::vec::Vec<ringraft_wal::recovery::LostRange> = it; }
}

fn ringraft_wal_102() {
    if let ringraft_wal::recovery::LostRange { group: it, .. } = any::<&ringraft_wal::recovery::LostRange>() { let _: *const u32 = it; }
    if let ringraft_wal::recovery::LostRange { first_index: it, .. } = any::<&ringraft_wal::recovery::LostRange>() { let _: *const u64 = it; }
    if let ringraft_wal::recovery::LostRange { last_index: it, .. } = any::<&ringraft_wal::recovery::LostRange>() { let _: *const std::option::Option<u64> = it; }
}

fn ringraft_wal_103() {
    if let ringraft_wal::recovery::Note::TornTail { file: it, .. } = any::<&ringraft_wal::recovery::Note>() { let _: *const ringraft_wal::FileNumber = it; }
    if let ringraft_wal::recovery::Note::TornTail { offset: it, .. } = any::<&ringraft_wal::recovery::Note>() { let _: *const u64 = it; }
    if let ringraft_wal::recovery::Note::TornTail { sequence: it, .. } = any::<&ringraft_wal::recovery::Note>() { let _: *const u64 = it; }
    if let ringraft_wal::recovery::Note::TornTail { reason: it, .. } = any::<&ringraft_wal::recovery::Note>() { let _: *const ringraft_wal::recovery::StopReason = it; }
    if let ringraft_wal::recovery::Note::LeftoverSegment { file: it, .. } = any::<&ringraft_wal::recovery::Note>() { let _: *const ringraft_wal::FileNumber = it; }
    if let ringraft_wal::recovery::Note::LeftoverSegment { segment_id: it, .. } = any::<&ringraft_wal::recovery::Note>() { let _: *const u64 = it; }
    if let ringraft_wal::recovery::Note::HardStateCopyDamaged { file: it, .. } = any::<&ringraft_wal::recovery::Note>() { let _: *const ringraft_wal::FileNumber = it; }
    if let ringraft_wal::recovery::Note::HardStateCopyDamaged { offset: it, .. } = any::<&ringraft_wal::recovery::Note>() { let _: *const u64 = it; }
    if let ringraft_wal::recovery::Note::HardStateCopyDamaged { sequence: it, .. } = any::<&ringraft_wal::recovery::Note>() { let _: *const u64 = it; }
    if let ringraft_wal::recovery::Note::SnapshotSkipped { snapshot: it, .. } = any::<&ringraft_wal::recovery::Note>() { let _: *const ringraft_wal::SnapshotName = it; }
}

fn ringraft_wal_104() {
    || { let _: u64 = <ringraft_wal::recovery::Scan>::from(any::<&ringraft_wal::recovery::Scan>()); };
    || { let _: () = <ringraft_wal::recovery::Scan>::advance(any::<&mut ringraft_wal::recovery::Scan>(), any::<&[u8]>()); };
}

fn ringraft_wal_105() {
    if let ringraft_wal::recovery::StopReason::Sealed { next: it, .. } = any::<&ringraft_wal::recovery::StopReason>() { let _: *const ringraft_wal::FileNumber = it; }
    if let ringraft_wal::recovery::StopReason::Sealed { segment_id: it, .. } = any::<&ringraft_wal::recovery::StopReason>() { let _: *const u64 = it; }
    if let ringraft_wal::recovery::StopReason::OtherSegment { segment_id: it, .. } = any::<&ringraft_wal::recovery::StopReason>() { let _: *const u64 = it; }
    if let ringraft_wal::recovery::StopReason::Version { 0: it, .. } = any::<&ringraft_wal::recovery::StopReason>() { let _: *const u16 = it; }
    if let ringraft_wal::recovery::StopReason::Misplaced { block_offset: it, .. } = any::<&ringraft_wal::recovery::StopReason>() { let _: *const u32 = it; }
    if let ringraft_wal::recovery::StopReason::Chain { sequence: it, .. } = any::<&ringraft_wal::recovery::StopReason>() { let _: *const u64 = it; }
    if let ringraft_wal::recovery::StopReason::SegmentMissing { segment_id: it, .. } = any::<&ringraft_wal::recovery::StopReason>() { let _: *const u64 = it; }
}

fn ringraft_wal_107() {
    let _: &usize = &ringraft_wal::snapshots::OPERATIONS_MAX;
}

fn ringraft_wal_108() {
    let _: &usize = &ringraft_wal::snapshots::PIECE_BYTES_MAX;
}
