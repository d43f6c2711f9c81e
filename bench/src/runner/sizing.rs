//! Chooses the threads, the clients and the connections that the flags leave open, by the cores and the shards.
//!
//! # The problem
//!
//! Most of the generator's time goes into sending: a system call costs about as much as ten puts that share it. Each
//! shard has its own sockets, and the requests in flight spread over all of them. So a load that suits one shard sends
//! nearly every request alone to many shards, which then look slower than one. And a thread keeps only about one shard
//! busy.
//!
//! # An example
//!
//! | shards | clients | connections to each | requests in flight on a socket |
//! |---|---|---|---|
//! | 1 | 256 | 8 | 32 |
//! | 28, with the same load | 256 | 8 | 1 |
//! | 28, as chosen for one thread | 7,168 | 1 | 256 |
//! | 28, as chosen for 16 threads | 28,672 | 16 | 64 |
//!
//! # Invariants
//!
//! - A flag that is given stays as it is, and what is chosen never limits it.
//! - With one shard nothing changes. Neither does an open loop at the default rate or below.
//! - All systems of a run get the same threads and clients.

use ringraft_load::share::THREADS_MAX;
use ringraft_load::targets::ringraft::IN_FLIGHT_MAX;
use ringraft_load::workload::LoadKind;

use super::command_line::Arguments;
use crate::flags::{Protocol, TargetName};
use crate::watch::cluster::Layout;

/// The generator takes at least one in so many cores, even if local shards could use them all.
const CORES_PER_THREAD_MAX: u32 = 4;
/// A closed loop gets clients for this many requests on each socket, and threads only if each has as many.
const REQUESTS_PER_SOCKET: u32 = 64;
/// The most clients that `--clients` takes.
const CLIENTS_MAX: u32 = 100_000;
/// An open loop gets a thread for each so many operations per second. Sent one by one, they take half of its time.
const RATE_PER_THREAD: u64 = 50_000;
/// Up to this rate an open loop sends each request alone, however few sockets it has.
const UNBATCHED_RATE_MAX: u64 = 10_000;
/// A larger value fills a system call by itself, and more of them in flight would only take memory.
const BATCHED_VALUE_BYTES_MAX: u32 = 4_096;

/// The arguments for one system of a run, on a machine with so many `cores`. `layout` is that of ringraft's cluster.
pub(super) fn fitted(args: &Arguments, system: TargetName, layout: Layout, cores: u32) -> Arguments {
    let mut fitted = args.clone();
    let shards = loaded_shards(args, layout);
    let is_light = !args.closed && args.rate <= UNBATCHED_RATE_MAX;
    if shards == 1 || is_light {
        return fitted;
    }

    // Each choice depends on those before it.
    if args.unset.threads {
        fitted.bench.threads = threads(args, shards, layout.local_nodes, cores);
    }
    if args.closed && may_add_clients(args) {
        fitted.bench.clients = clients(&fitted, shards);
    }

    // The connections to a rival are not multiplied by ringraft's shards, so it keeps them all.
    if args.unset.connections && system == TargetName::Ringraft && batches_by_shard(args) {
        fitted.bench.connections = connections(&fitted, shards);
    }
    fitted
}

/// The number of sockets over which a thread spreads the requests of one connection, as far as that thins out their
/// batches. A preload and a burst grow by this factor.
pub(super) fn spread(args: &Arguments, layout: Layout) -> usize {
    if batches_by_shard(args) { loaded_shards(args, layout) as usize } else { 1 }
}

/// The shards that get a part of the load.
fn loaded_shards(args: &Arguments, layout: Layout) -> u32 {
    let keys = u32::try_from(args.keys).unwrap_or(u32::MAX);
    layout.shards.min(layout.groups).min(keys).max(1)
}

/// Whether the generator sends small requests to each shard directly. A gateway takes those of all shards on one socket.
fn batches_by_shard(args: &Arguments) -> bool {
    let value_bytes = args.value_size_max.unwrap_or(args.value_size);
    matches!(args.protocol, Protocol::Native | Protocol::Redis) && value_bytes <= BATCHED_VALUE_BYTES_MAX
}

/// Whether a closed loop may get more clients than the default.
fn may_add_clients(args: &Arguments) -> bool {
    // A rival would get as many, only because of ringraft's shards, and might refuse them.
    let has_rivals = args.systems().len() > 1;
    // A scan asks every group, so such a load already grows with the shards.
    let has_scans = args.has(LoadKind::Scan);

    args.unset.clients && batches_by_shard(args) && !has_rivals && !has_scans
}

/// A thread for each shard, as far as there are cores and work for them.
fn threads(args: &Arguments, shards: u32, local_nodes: u32, cores: u32) -> u32 {
    let spare_cores = cores.saturating_sub(local_nodes.saturating_mul(shards));
    let own_cores = spare_cores.max(cores / CORES_PER_THREAD_MAX);
    let mut threads = u64::from(shards.min(own_cores).min(THREADS_MAX));

    // The threads divide these, and each needs a part. So do the keys, but there are no fewer of them than `shards`.
    threads = threads.min(args.operations);
    if !args.unset.connections {
        threads = threads.min(args.connections.into());
    }
    if !args.closed {
        threads = threads.min(args.rate.div_ceil(RATE_PER_THREAD)).min(args.outstanding.into());
    }

    // Clients that cannot grow with the threads must be enough for them.
    if args.closed && !may_add_clients(args) {
        let worth_a_thread = args.clients * args.pipeline / REQUESTS_PER_SOCKET;
        threads = threads.min(args.clients.min(worth_a_thread).into());
    }
    threads.max(1) as u32
}

/// The default clients for each shard, or more if the threads would otherwise have too few on a socket.
fn clients(args: &Arguments, shards: u32) -> u32 {
    let in_flight_per_shard = args.clients.max(REQUESTS_PER_SOCKET * args.threads);
    let in_flight = in_flight_per_shard.saturating_mul(shards).min(CLIENTS_MAX);

    // A pipeline already multiplies the requests in flight.
    in_flight.div_ceil(args.pipeline).max(args.clients)
}

/// The default connections, divided among the shards.
fn connections(args: &Arguments, shards: u32) -> u32 {
    // A connection has a limit of requests in flight, which must not become that of the load.
    let in_flight = if args.closed { args.clients * args.pipeline } else { args.outstanding };
    let needed = in_flight.div_ceil(IN_FLIGHT_MAX as u32).min(args.connections);

    args.connections.div_ceil(shards).max(needed).max(args.threads)
}

#[cfg(test)]
mod tests {
    use clap::{Args, Command, FromArgMatches};

    use super::*;

    const REMOTE: u32 = 0;

    fn parsed(line: &str) -> Arguments {
        let command = Arguments::augment_args(Command::new("bench")).no_binary_name(true);
        let mut args = Arguments::from_arg_matches(&command.get_matches_from(line.split_whitespace())).unwrap();
        args.prepare().unwrap();
        args
    }

    fn layout(shards: u32, local_nodes: u32) -> Layout {
        Layout { nodes: 3, local_nodes, shards, groups: 6 * shards }
    }

    /// Threads, clients and connections.
    fn sizes(args: &Arguments) -> [u32; 3] {
        args.validate().unwrap();
        [args.threads, args.clients, args.connections]
    }

    fn chosen(line: &str, layout: Layout, cores: u32) -> [u32; 3] {
        sizes(&fitted(&parsed(line), TargetName::Ringraft, layout, cores))
    }

    #[test]
    fn one_shard_and_the_default_rate_keep_the_defaults() {
        for cores in [1, 2, 8, 32] {
            for line in ["", "--closed", "--rate 1000000", "--closed --protocol redis"] {
                assert_eq!(chosen(line, layout(1, REMOTE), cores), [1, 256, 8], "{line}");
            }
            assert_eq!(chosen("", layout(28, REMOTE), cores), [1, 256, 8]);
        }
    }

    #[test]
    fn shards_without_a_group_or_a_key_do_not_count() {
        assert_eq!(chosen("--closed", Layout { groups: 1, ..layout(28, REMOTE) }, 32), [1, 256, 8]);
        assert_eq!(chosen("--closed --keys 1", layout(28, REMOTE), 32), [1, 256, 8]);
    }

    #[test]
    fn threads_follow_the_shards_and_the_cores_that_local_nodes_leave() {
        for (shards, local_nodes, cores, expected) in [
            (2, 1, 2, [1, 512, 4]),
            (28, 1, 2, [1, 7_168, 1]),
            (2, 3, 8, [2, 512, 4]),
            (7, REMOTE, 32, [7, 3_136, 7]),
            (28, REMOTE, 4, [4, 7_168, 4]),
            (8, 3, 32, [8, 4_096, 8]),
            (28, 1, 32, [8, 14_336, 8]),
            (28, REMOTE, 32, [16, 28_672, 16]),
            (256, REMOTE, 64, [16, 100_000, 16]),
        ] {
            for line in ["--closed", "--closed --protocol redis", "--closed --verify"] {
                assert_eq!(chosen(line, layout(shards, local_nodes), cores), expected, "{shards} on {cores}: {line}");
            }
        }
    }

    #[test]
    fn no_socket_has_fewer_requests_in_flight_than_with_one_shard() {
        for shards in 1..=64 {
            for cores in [1, 2, 8, 32, 128] {
                let [_, clients, connections] = chosen("--closed", layout(shards, REMOTE), cores);
                assert!(clients / (connections * shards) >= 256 / 8, "{shards} shards, {cores} cores");
            }
        }
    }

    #[test]
    fn an_open_loop_gets_threads_by_its_rate() {
        for (rate, threads) in [(20_000, 1), (200_000, 4), (5_000_000, 16)] {
            assert_eq!(chosen(&format!("--rate {rate}"), layout(28, REMOTE), 32), [threads, 256, threads]);
        }
    }

    #[test]
    fn given_flags_stay_and_bound_what_is_chosen() {
        for (line, expected) in [
            ("--closed --threads 1 --clients 256 --connections 8", [1, 256, 8]),
            ("--closed --threads 2", [2, 7_168, 2]),
            ("--closed --clients 1", [1, 1, 1]),
            ("--closed --clients 256", [4, 256, 4]),
            ("--closed --clients 2 --pipeline 1000", [2, 2, 2]),
            ("--closed --clients 100000 --threads 1", [1, 100_000, 7]),
            ("--closed --connections 3", [3, 7_168, 3]),
            ("--closed --pipeline 16", [16, 1_792, 16]),
            ("--closed --pipeline 1000", [16, 256, 16]),
            ("--closed --operations 2", [2, 7_168, 2]),
            ("--rate 1000000 --outstanding 3", [3, 256, 3]),
        ] {
            assert_eq!(chosen(line, layout(28, REMOTE), 32), expected, "{line}");
        }
    }

    #[test]
    fn the_threadcount_of_a_workload_file_and_the_values_of_a_program_count_as_given() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("workload");
        std::fs::write(&file, "recordcount=1000\nthreadcount=256").unwrap();
        assert_eq!(chosen(&format!("--workload {}", file.display()), layout(28, 1), 2), [1, 256, 1]);

        let mut of_program = Arguments::default();
        of_program.bench.closed = true;
        assert_eq!(sizes(&fitted(&of_program, TargetName::Ringraft, layout(28, REMOTE), 32)), [1, 256, 8]);
    }

    #[test]
    fn loads_that_gain_nothing_from_batches_keep_their_clients() {
        for line in ["--protocol http", "--protocol grpc", "--value-size 16384", "--value-size-max 16384"] {
            let line = format!("--closed {line}");
            assert_eq!(chosen(&line, layout(28, REMOTE), 32), [4, 256, 8], "{line}");
            assert_eq!(spread(&parsed(&line), layout(28, REMOTE)), 1, "{line}");
        }
        assert_eq!(chosen("--closed --workload e", layout(28, REMOTE), 32), [4, 256, 4]);
    }

    #[test]
    fn a_rival_gets_the_same_load_on_its_usual_connections() {
        let args = parsed("--closed --valkey 127.0.0.1:1");
        let of = |system| sizes(&fitted(&args, system, layout(28, REMOTE), 32));
        assert_eq!([of(TargetName::Ringraft), of(TargetName::Valkey)], [[4, 256, 4], [4, 256, 8]]);
    }
}
