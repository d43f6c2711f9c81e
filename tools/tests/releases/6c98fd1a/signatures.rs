//! The types of what the release adds to the exports. `make_signatures.py` wrote this file, and it never changes.

#![allow(warnings)]

fn any<T>() -> T {
    unreachable!("this code is only compiled")
}

fn ringraft_bench_65() {
    if let ringraft_bench::nodes::NodeNews::Caveat { node: it, .. } = any::<&ringraft_bench::nodes::NodeNews>() { let _: *const u64 = it; }
    if let ringraft_bench::nodes::NodeNews::Caveat { text: it, .. } = any::<&ringraft_bench::nodes::NodeNews>() { let _: *const std::string::String = it; }
}

fn ringraft_engine_196() {
    || { let _: () = <ringraft_engine::shard::board::NodeBoard>::start_as(any::<&mut ringraft_engine::shard::board::NodeBoard>(), any::<bool>(), any::<u64>(), any::<bool>()); };
    || { let _: std::vec::Vec<_> = <ringraft_engine::shard::board::NodeBoard>::unsaved(any::<&mut ringraft_engine::shard::board::NodeBoard>(), any::<bool>()); };
    || { let _: () = <ringraft_engine::shard::board::NodeBoard>::on_saved(any::<&mut ringraft_engine::shard::board::NodeBoard>(), any::<_>()); };
    || { let _: bool = <ringraft_engine::shard::board::NodeBoard>::is_restarting(any::<&ringraft_engine::shard::board::NodeBoard>()); };
}

fn ringraft_wal_60() {
    async { let _: std::result::Result<ringraft_wal::glommio::Measured, ringraft_wal::glommio::OpenError> = ringraft_wal::glommio::measure(any::<&std::path::Path>(), any::<usize>(), any::<usize>(), any::<ringraft_wal::opening::OnProgress>()).await; };
}

fn ringraft_wal_61() {
    async { let _: std::result::Result<ringraft_wal::glommio::Opened, ringraft_wal::glommio::OpenError> = ringraft_wal::glommio::open(any::<&std::path::Path>(), any::<&ringraft_wal::ValidConfig>(), any::<ringraft_wal::glommio::FlushMethod>(), any::<ringraft_wal::glommio::DiskCompletions>(), any::<ringraft_wal::opening::OnProgress>()).await; };
}
