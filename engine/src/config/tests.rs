//! Tests of the configuration: precedence, bounds, relations, messages.

use std::sync::Arc;

use clap::Parser;
use proptest::prelude::*;
use ringraft_raft::GroupId;

use super::*;
use crate::identity::NodeIdentity;
use crate::shard::ShardSettings;

#[derive(Parser)]
#[command(args_override_self = true)]
struct Command {
    #[command(flatten)]
    node: NodeArgs,
}

fn args(arguments: &[&str]) -> NodeArgs {
    Command::parse_from(std::iter::once("node").chain(arguments.iter().copied())).node
}

const REQUIRED: [&str; 4] = [
    "--id=2",
    "--cluster-id=00112233445566778899aabbccddeeff",
    "--data-dir=/tmp/never-touched",
    "--peers=1=127.0.0.1:7000,2=127.0.0.1:7100,3=127.0.0.1:7200",
];

fn with_required(arguments: &[&str]) -> NodeArgs {
    args(&[&REQUIRED[..], arguments].concat())
}

fn loaded(args: &NodeArgs) -> ValidNodeConfig {
    args.load().unwrap().0
}

fn error(arguments: &[&str]) -> String {
    with_required(arguments).load().unwrap_err().to_string()
}

#[test]
fn defaults_are_within_their_bounds_and_environment_names_follow_the_keys() {
    for info in SETTINGS {
        assert_eq!(info.environment, format!("RINGRAFT_{}", info.key.to_uppercase()));
        assert!(info.text.trim().ends_with('.'), "{}", info.key);
        let mut resolved = Resolved::default();
        resolved.config.assign(info.key, info.default).unwrap_or_else(|problem| panic!("{}: {problem}", info.key));
        assert_eq!(resolved.config.values(), NodeConfig::default().values(), "{}", info.key);
    }
}

#[test]
fn values_survive_writing_and_reading() {
    let config = loaded(&with_required(&["--shards=2", "--groups=8", "--cpus=0,1", "--flush-method=dsync"]));
    let mut again = NodeConfig::default();
    for (key, value) in config.values() {
        again.assign(key, &value).unwrap();
    }
    assert_eq!(again, *config);
}

#[test]
fn a_flag_wins_over_the_file_and_the_file_over_the_default() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("node.toml");
    let text = "tick_ms = 50\nheartbeat_ticks = 3\nsegment_bytes = \"128MiB\"\ncpus = [1]\n\
                [peers]\n1 = \"a:1\"\n2 = \"b:1\"\n";
    std::fs::write(&path, text).unwrap();
    let file = format!("--config={}", path.display());
    let given = args(&[&file, "--tick-ms=10", "--id=1", REQUIRED[1], REQUIRED[2]]);
    let config = loaded(&given);
    assert_eq!((config.tick_ms, config.heartbeat_ticks, config.election_ticks_min), (10, 3, 20));
    assert_eq!(config.segment_bytes, 128 << 20);
    assert_eq!(config.peers.0.len(), 2);
    assert_eq!(config.cpu(0), Some(1));
}

#[test]
fn unknown_keys_of_the_file_are_errors_with_a_hint() {
    let assign = |text: &str| {
        NodeConfig::default().assign_file(std::path::Path::new("/etc/ringraft.toml"), text).unwrap_err().to_string()
    };
    assert_eq!(assign("tick-ms = 5"), "/etc/ringraft.toml: there is no setting `tick-ms`; did you mean `tick_ms`?");
    assert_eq!(
        assign("init = true"),
        "/etc/ringraft.toml: there is no setting `init`; use the flag --init, at the first start only"
    );
    assert!(assign("tick_ms = ").starts_with("cannot read the configuration file /etc/ringraft.toml: "));
    assert!(assign("tick_ms = 0").contains("(from /etc/ringraft.toml): it is below 1 (milliseconds)"));
}

#[test]
fn an_environment_file_is_named_as_such() {
    let refusal = |name: &str, text: &str| {
        NodeConfig::default().assign_file(std::path::Path::new(name), text).unwrap_err().to_string()
    };
    for name in ["node.env", "node.toml", "node.yaml", "node.json"] {
        for (text, says) in [
            ("RINGRAFT_ID=1\nRINGRAFT_DATA_DIR=\"data\"\n", "line 1 sets the variable RINGRAFT_ID"),
            ("# A node\nTZ=UTC\nRINGRAFT_DATA_DIR=/var/lib/ringraft\n", "line 3 sets the variable RINGRAFT_DATA_DIR"),
            ("export APP_NODE_ID=node-1\r\n", "line 1 sets the variable APP_NODE_ID"),
        ] {
            let error = refusal(name, text);
            assert!(error.contains(says) && error.contains("environment file"), "{name}: {error}");
        }
    }
    assert!(refusal("node.toml", "# RINGRAFT_ID=1\nTICK_MS=5").ends_with("did you mean `tick_ms`?"));
}

#[test]
fn a_value_out_of_bounds_names_key_value_bounds_and_remedy() {
    assert_eq!(
        error(&["--tick-ms=5000"]),
        "tick_ms = `5000` (from --tick-ms): it is above 1000 (milliseconds); allowed: 1 to 1_000; \
         set it with --tick-ms, RINGRAFT_TICK_MS or `tick_ms = ...` in the configuration file"
    );
    let config = NodeConfig { groups: 0, ..NodeConfig::default() };
    assert!(config.validate().unwrap_err().to_string().contains("groups = `0` (from the program): it is below 1"));
}

#[test]
fn what_has_no_default_must_be_given() {
    for (at, key) in [(0, "id"), (2, "data_dir"), (3, "peers")] {
        let mut arguments = REQUIRED.to_vec();
        arguments.remove(at);
        let message = args(&arguments).load().unwrap_err().to_string();
        assert!(message.starts_with(&format!("{key} is not set: ")), "{message}");
    }
}

#[test]
fn relations_are_checked() {
    assert!(error(&["--id=7"]).contains("peers names the nodes 1,2,3 but not this one (7)"));
    assert!(error(&["--shards=2", "--groups=1"]).contains("groups = 1 leaves some of the 2 shards without work"));
    assert!(error(&["--shards=200", "--groups=200"]).contains("to two nodes"));
    assert_eq!(
        error(&["--inflight-bytes-max=8192"]),
        "inflight_bytes_max = 8192 is below append_bytes_max = 1048576: raise the first or lower the second"
    );
    is_usable(&loaded(&with_required(&["--inflight-bytes-max=8192", "--append-bytes-max=8192"])));
    assert!(error(&["--cpus=0,1"]).contains("cpus names 2 cores for 1 shards"));
    assert!(error(&["--moved=a:1=b:1,b:1=c:1"]).contains("as an old and as a new one"));
    assert!(error(&["--listen=[::]:65535", "--shards=2", "--groups=2"]).contains("is too high for"));
    assert!(error(&["--request-bytes-max=64KiB"]).contains("make it at least"));
    assert!(error(&["--election-ticks-min=3"]).contains("twice heartbeat_ticks"));
    assert!(error(&["--election-ticks-max=29"]).contains("1.5 times election_ticks_min"));
    assert!(error(&["--io-ring-depth=1000"]).contains("not a power of two"));
    assert!(error(&["--block-bytes=5000"]).contains("block_bytes"));
    let tight = [
        "--block-bytes=65536",
        "--batch-bytes-max=128KiB",
        "--append-bytes-max=8MiB",
        "--segment-bytes=32MiB",
        "--groups=16384",
    ];
    assert!(error(&tight).contains("segment_bytes = 33554432 cannot hold"), "{}", error(&tight));
    assert!(error(&["--watchdog-ms=100", "--tick-ms=100"]).contains("two ticks"));
}

#[test]
fn every_number_at_either_bound_is_a_valid_log_and_core_configuration_or_a_typed_error() {
    for info in SETTINGS {
        let Some((low, high)) = info.bounds.split_once(" to ") else { continue };
        for bound in [low, high] {
            let flag = format!("--{}={bound}", info.key.replace('_', "-"));
            let required = REQUIRED.into_iter().filter(|given| info.key != "id" || !given.starts_with("--id"));
            let arguments: Vec<&str> = required.chain([flag.as_str()]).collect();
            // Loading must not panic, and neither must the conversions of a valid configuration.
            if let Ok((config, _)) = args(&arguments).load() {
                is_usable(&config);
            }
        }
    }
}

#[test]
fn addresses_follow_shards_and_listen() {
    let config = loaded(&with_required(&["--shards=2", "--groups=5", "--listen=0.0.0.0:9000"]));
    assert_eq!(config.listen_address(1), "0.0.0.0:9001");
    assert_eq!(config.address(ringraft_raft::NodeId(3), 1).as_deref(), Some("127.0.0.1:7201"));
    assert_eq!(config.other_nodes(), [ringraft_raft::NodeId(1), ringraft_raft::NodeId(3)]);
    let groups: Vec<u32> = config.groups_of_shard(1).map(|group| group.0).collect();
    assert_eq!(groups, [1, 3]);
    assert_eq!(loaded(&with_required(&[])).listen_address(0), "127.0.0.1:7100");
}

/// The handshake hashes them in this order, so a node of the newest release refuses any other list.
#[test]
fn the_shared_settings_are_golden() {
    let keys: Vec<&str> = loaded(&with_required(&[])).shared_values().into_iter().map(|(key, _)| key).collect();
    assert_eq!(
        keys.join(" "),
        "cluster_id groups replication_factor shards key_bytes_max value_bytes_max request_bytes_max operations_max sessions_max session_window_max sessions_bytes_max slots nodes"
    );
}

#[test]
fn the_digest_covers_what_nodes_share_and_nothing_else() {
    let digest = |arguments: &[&str]| loaded(&with_required(arguments)).cluster_digest();
    let base = digest(&[]);
    let of_one_group = digest(&["--groups=1"]);
    assert_eq!(of_one_group, 949_924_955_029_715_212, "a release with another one cannot join nodes of the one before");
    for own in ["--tick-ms=30", "--segment-pool=3", "--listen=0.0.0.0:1", "--log-level=debug"] {
        assert_eq!(digest(&[own]), base, "{own}");
    }
    for shared in ["--groups=2", "--key-bytes-max=100", "--sessions-max=5", "--session-window-max=7"] {
        assert_ne!(digest(&[shared]), base, "{shared}");
    }
    let other_nodes = args(&[REQUIRED[0], REQUIRED[1], REQUIRED[2], "--peers=1=127.0.0.1:7000,2=127.0.0.1:7100"]);
    assert_ne!(loaded(&other_nodes).cluster_digest(), base);
    let other_addresses = args(&[REQUIRED[0], REQUIRED[1], REQUIRED[2], "--peers=1=a:1,2=b:1,3=c:1"]);
    assert_eq!(loaded(&other_addresses).cluster_digest(), base, "addresses may change");
}

#[test]
fn a_running_node_takes_what_it_can() {
    let before = loaded(&with_required(&["--tick-ms=50", "--election-ticks-max=80"]));
    let given =
        ["--tick-ms=25", "--groups=2", "--snapshot-log-entries=77", "--log-level=debug", "--election-ticks-max=80"];
    let (next, reloaded) = before.with_reloaded(&loaded(&with_required(&given))).unwrap();
    let texts = |pairs: &[(&str, &str)]| {
        pairs.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect::<Vec<_>>()
    };
    assert_eq!(reloaded.changed, texts(&[("log_level", "debug"), ("snapshot_log_entries", "77")]));
    assert_eq!(reloaded.restart, ["groups", "tick_ms"]);
    assert_eq!((next.tick_ms, next.groups, next.snapshot_log_entries), (50, 6, 77));
    assert_eq!((next.live().snapshots.log_entries, next.live().disk_stall_ticks), (77, 40));
    let (_, again) = next.with_reloaded(&next).unwrap();
    assert_eq!(again, crate::shard::board::Reloaded::default());
    // Valid for ticks of 25 ms, and not for those of the running node.
    let short = loaded(&with_required(&["--digest-ms=25"]));
    assert!(before.with_reloaded(&short).unwrap_err().to_string().contains("at least tick_ms"));
}

#[test]
fn whatever_may_change_at_run_time_is_nobody_elses_business() {
    for info in SETTINGS.iter().filter(|info| info.reload) {
        assert!(!info.shared, "{}", info.key);
    }
    let keys: Vec<&str> = SETTINGS.iter().filter(|info| info.reload).map(|info| info.key).collect();
    assert!(keys.contains(&"log_level") && keys.contains(&"connections_max") && !keys.contains(&"tick_ms"), "{keys:?}");
}

#[test]
fn connections_leave_descriptors_to_the_log() {
    let within = |open_files: u64, arguments: &[&str]| {
        let (config, warnings) = with_required(arguments).load_within(open_files).unwrap();
        (config.connections_max, config.http_connections_max, warnings)
    };
    let http = ["--http-address=127.0.0.1:8000", "--shards=2", "--groups=2"];
    assert_eq!(within(1 << 20, &http), (4_096, 24_000, Vec::new()));
    let (clients, of_http, warnings) = within(500, &http);
    assert_eq!((clients, of_http), (47, 95), "the gateway's threads get only an eighth of a tight limit");
    assert!(warnings[0].contains("limit of 500 open files") && warnings[0].contains("LimitNOFILE"), "{warnings:?}");
    assert!(within(20_000, &http).2[0].contains("only 11461 HTTP connections,"), "it names only what it lowered");
    assert_eq!(within(256, &[]).0, 98, "without HTTP clients have it all");
    assert_eq!(within(0, &http).0, 1, "a node without space says so and tries");
}

/// Runs the conversions that a node applies to a valid configuration at startup.
#[track_caller]
fn is_usable(config: &ValidNodeConfig) {
    let Ok(topology) = config.initial_topology() else { return }; // a clean error is acceptable
    let settings = config.shard_settings(0, Arc::new(topology), Vec::new(), 1);
    let core = settings.core(GroupId(0)).validate();
    assert!(core.is_ok(), "{core:?}: {config:?}");
    let _ = config.wal(0);
}

fn complete() -> NodeConfig {
    with_required(&[]).resolve().unwrap().config
}

/// Checks that the configuration is either valid and usable, or refused with a reason.
fn check(config: NodeConfig) {
    match config.validate() {
        Ok(config) => is_usable(&config),
        Err(error) => assert!(!error.to_string().is_empty()),
    }
}

/// Generates both plausible and malformed values.
fn value() -> impl Strategy<Value = String> {
    prop_oneof![
        any::<u64>().prop_map(|number| number.to_string()),
        (any::<u16>(), prop::sample::select(vec!["KiB", "MiB", "GiB", "ms", "s", "-", ",", "=", "e9"]))
            .prop_map(|(number, unit)| format!("{number}{unit}")),
        "[0-9]=[a-z]{0,3}:[0-9]{0,6}(,[0-9]=[a-z]:[0-9]{1,5}){0,3}",
        "\\PC{0,20}",
    ]
}

proptest! {
    #[test]
    fn any_value_of_any_setting_is_taken_or_refused(which in any::<prop::sample::Index>(), value in value()) {
        let info = which.get(SETTINGS);
        let mut config = complete();
        if config.assign(info.key, &value).is_ok() {
            let mut again = complete();
            for (key, value) in config.values() {
                again.assign(key, &value).unwrap();
            }
            prop_assert_eq!(&again, &config, "{} = {}", info.key, value);
            check(config);
        }
    }

    #[test]
    fn any_file_is_taken_or_refused(
        lines in prop::collection::vec((any::<prop::sample::Index>(), value(), 0..3_u8), 0..5),
        text in "\\PC{0,40}",
    ) {
        let line = |(which, value, form): &(prop::sample::Index, String, u8)| {
            let key = which.get(SETTINGS).key;
            match form {
                0 => format!("{key} = {value}\n"),
                1 => format!("{key} = {value:?}\n"),
                _ => format!("[{key}]\na = {value:?}\n"),
            }
        };
        let mut config = complete();
        let file: String = lines.iter().map(line).collect();
        if config.assign_file(std::path::Path::new("any.toml"), &file).is_ok() {
            check(config);
        }
        let _ = complete().assign_file(std::path::Path::new("any.toml"), &text);
    }
}

#[test]
fn the_addresses_of_http_and_grpc_are_announced() {
    let services = |arguments: &[&str]| {
        let services = with_required(arguments).load().unwrap().0.services();
        (services.http, services.grpc)
    };
    let announced = |http: &str, grpc: &str| (http.to_owned(), grpc.to_owned());
    assert_eq!(services(&[]), announced("", ""));
    assert_eq!(services(&["--http-address=0.0.0.0:8080"]), announced("127.0.0.1:8080", "127.0.0.1:8080"));
    assert_eq!(
        services(&["--http-address=[::]:8080", "--grpc-address=db-2:8090"]),
        announced("127.0.0.1:8080", "db-2:8090")
    );
    assert_eq!(services(&["--grpc-address=[::1]:8090"]), announced("", "[::1]:8090"));
    for (arguments, reason) in [
        (&["--http-address=0.0.0.0:7100"][..], "http_address: port 7100 is used by a shard"),
        (
            &["--metrics-address=0.0.0.0:7101", "--shards=2", "--groups=2"],
            "metrics_address: port 7101 is used by a shard",
        ),
        (&["--http-address=a:80", "--grpc-address=b:80"], "grpc_address: port 80 is taken"),
        (&["--http-address=8080"], "is not host:port"),
    ] {
        assert!(error(arguments).contains(reason), "{}", error(arguments));
    }
}

#[test]
fn a_shard_without_a_configuration_runs_with_the_defaults() {
    let config = complete().validate().unwrap();
    let topology = Arc::new(config.initial_topology().unwrap());
    let mut configured = config.shard_settings(0, Arc::clone(&topology), topology.memberships(), 1);
    configured.consensus.seed = 0; // the seed depends on the cluster
    configured.live.snapshots.identity = 0;
    configured.security.cluster = [0; 16];
    assert_eq!(format!("{configured:#?}"), format!("{:#?}", ShardSettings::new(config.node(), 0, topology)));
}

fn read_file(name: &str, bytes: &[u8]) -> Result<Resolved, String> {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join(name);
    std::fs::write(&path, bytes).unwrap();
    NodeArgs { config: Some(path), ..NodeArgs::default() }.resolve_file().map_err(|error| error.to_string())
}

#[test]
fn a_file_means_the_same_however_it_was_saved_and_named() {
    let expected = NodeConfig { id: 7, data_dir: "/für".into(), lease_reads: Switch::On, ..NodeConfig::default() };
    for (name, text) in [
        ("node.toml", "# für den Shop\nid = 7\ndata_dir = \"/für\"\nlease_reads = \" on \"\n"),
        ("node.yaml", "id\u{a0}: 7\ndata_dir: /für\nlease_reads: on\n"),
        ("node.json", "{\n\"id\": 7,\n\"data_dir\": \"/für\",\n\"lease_reads\": \"on\"\n}\n"),
    ] {
        let windows = format!("\u{feff}{}", text.replace('\n', "\r\n"));
        let utf16 = windows.encode_utf16().flat_map(u16::to_le_bytes).collect();
        for bytes in [windows.into_bytes(), text.replace('\n', "\r").into_bytes(), utf16] {
            for name in [name.to_owned(), name.to_uppercase(), format!("{name}.txt")] {
                assert_eq!(read_file(&name, &bytes).unwrap().config, expected, "{name}");
            }
        }

        let latin1: Vec<u8> = text.chars().map(|character| character as u8).collect();
        let unmarked = text.encode_utf16().flat_map(u16::to_be_bytes).collect();
        for bytes in [latin1, unmarked] {
            let said = read_file(name, &bytes).map(drop).unwrap_err();
            assert!(said.contains(": line ") && said.contains("save the file as UTF-8"), "{said}");
        }
    }
}

#[test]
fn the_type_of_a_setting_decides_what_a_yaml_value_means() {
    for (line, key, expected) in [
        ("tls: off", "tls", "off"),
        ("log_level: off", "log_level", "off"),
        ("tracing_service_name: no", "tracing_service_name", "no"),
        ("data_dir: 1.10", "data_dir", "1.10"),
        ("storage: {wal_dir: 007}", "wal_dir", "007"),
        ("cluster_id: 00000000000000000000000000000012", "cluster_id", "00000000000000000000000000000012"),
        ("cluster_id: 12e45678901234567890123456789012", "cluster_id", "12e45678901234567890123456789012"),
        ("lease_reads: Yes", "lease_reads", "on"),
        ("tick_ms: 0x10", "tick_ms", "16"),
        ("tracing_sample_ratio: .5", "tracing_sample_ratio", "0.5"),
        ("wal_dir: ~", "wal_dir", ""),
        ("scripts: &same off\ntls: *same", "tls", "off"),
        ("<<: {tls: off}", "tls", "off"),
        ("peers: {1: a:1}\ntls: off", "peers", "1=a:1"),
    ] {
        let values = read_file("node.yaml", line.as_bytes()).unwrap().config.values();
        assert_eq!(values.iter().find(|(known, _)| *known == key).unwrap().1, expected, "{line}");
    }
}

#[test]
fn a_file_that_cannot_be_read_is_refused_with_its_cause() {
    for (name, text, says) in [
        ("a.toml", "id = 1\ndata_dir = “d”", "line 2 has typographic quotation marks"),
        ("a.json", "// mine\n{}", "line 1 has a kind of comment"),
        ("a.json", "", "the file is empty"),
        ("a.yaml", "```yaml\nid: 1\n```", "line 1 has a Markdown code fence"),
    ] {
        let said = read_file(name, text.as_bytes()).unwrap_err();
        assert!(said.contains(says), "{said}");
    }
    assert!(error(&["--config=/dev/zero"]).contains("limit of 4194304 bytes"));
}

#[test]
fn what_looks_like_a_typing_mistake_gets_a_warning() {
    for (name, text, says) in [
        ("a.toml", "data_dir = 'd '", "spaces around it"),
        ("a.toml", "data_dir = '~/d'", "not the home directory"),
        ("a.toml", r#"data_dir = "data\new""#, "control character"),
        ("a.yaml", "data_dir: “d”", "typographic"),
        ("a.yaml", "data_dir: d\n  tls=require", "indented by mistake"),
        ("a.json", r#"{"scripts": "off", "scripts": "on"}"#, "\"scripts\" is set twice"),
    ] {
        assert!(read_file(name, text.as_bytes()).unwrap().warnings.concat().contains(says), "{text}");
    }
}

#[test]
fn a_word_of_a_choice_may_be_in_any_case() {
    let config = loaded(&with_required(&["--log-level=DEBUG", "--scripts=Off", "--flush-method=DSYNC", "--cpus=None"]));
    assert_eq!((&*config.log_level.0, config.scripts, config.flush_method), ("debug", Switch::Off, FlushMethod::Dsync));
    assert_eq!(loaded(&with_required(&["--tracing-service-name=Shop"])).tracing_service_name.0, "Shop");
}

#[test]
fn every_word_of_every_choice_may_be_in_capitals() {
    let mut choices = Vec::new();
    for info in SETTINGS.iter().filter(|info| info.is_choice()) {
        choices.push(info.key);
        for word in info.words() {
            let mut resolved = Resolved::default();
            resolved.set(info.key, &word.to_uppercase(), "test").unwrap();
            assert!(resolved.config.values().contains(&(info.key, word.to_owned())), "{}: {word}", info.key);
        }
    }

    let expected = "http_proxy tracing_enabled tls open_network lease_reads scripts flush_method repair cpus log_level \
                    spread_leaders placement io_backend";
    assert_eq!(choices.join(" "), expected);
    assert!(loaded(&with_required(&["--first-users=None"])).first_users.are_chosen());
}

#[test]
fn a_node_places_evenly_and_repairs_itself_by_default() {
    let config = loaded(&with_required(&[]));
    assert_eq!((config.placement, config.repair), (Placement::Even, Repair::Auto));
}

fn peers(founders: u16) -> String {
    Vec::from_iter((1..=founders).map(|id| format!("{id}=127.0.0.1:{}", 7_000 + id))).join(",")
}

#[test]
fn five_founders_get_five_replicas_wherever_they_are_named() {
    for (founders, factor) in [(2, 3), (4, 3), (5, 5), (9, 5)] {
        let peers = peers(founders);
        let by_flag = with_required(&[&format!("--peers={peers}")]).resolve_file();
        let by_file = read_file("a.toml", format!("peers = \"{peers}\"").as_bytes());
        let by_other_name = args(&["--id=1"]).resolve_in(&|name| (name == "APP_PEERS").then(|| peers.clone()));

        let found = [by_flag.unwrap(), by_file.unwrap(), by_other_name.unwrap()];
        assert_eq!(found.map(|resolved| resolved.config.replication_factor), [factor; 3], "{founders} founders");
    }

    let chosen = with_required(&[&format!("--peers={}", peers(5)), "--replication-factor=3"]);
    assert_eq!(loaded(&chosen).replication_factor, 3);
}

#[test]
fn the_default_file_leaves_the_factor_to_the_founders() {
    let directory = tempfile::tempdir().unwrap();
    for (format, name) in [(Format::Toml, "a.toml"), (Format::Yaml, "a.yaml"), (Format::Json, "a.json")] {
        let path = directory.path().join(name);
        std::fs::write(&path, default_file(format)).unwrap();

        let given = with_required(&[&format!("--config={}", path.display()), &format!("--peers={}", peers(5))]);
        assert_eq!(loaded(&given).replication_factor, 5, "{name}");
    }
}

#[test]
fn an_existing_node_keeps_its_factor_whatever_its_peers_suggest() {
    for (founders, factor) in [(5, 3), (2, 5)] {
        let directory = tempfile::tempdir().unwrap();
        let data_dir = format!("--data-dir={}", directory.path().display());
        let peers = format!("--peers={}", peers(founders));
        let created = loaded(&with_required(&[&data_dir, &peers, &format!("--replication-factor={factor}")]));
        drop(NodeIdentity::format(&created).unwrap());

        let started = loaded(&with_required(&[&data_dir, &peers]));
        assert_eq!(started.replication_factor, factor);
        NodeIdentity::check(&started).unwrap();
    }
}

#[test]
fn a_message_quotes_little_and_only_as_text() {
    for hostile in [String::from(r"a\n\u001b[2J"), String::from("a\u{1b}[2J"), "x".repeat(1 << 20)] {
        for (name, text) in [
            ("a.toml", format!("tick_ms = \"{hostile}\"")),
            ("a.toml", format!("\"{hostile}\" = 1")),
            ("a.toml", format!("tick_ms = {hostile}")),
            ("a.toml", format!("peers = \"{hostile}\"")),
            ("a.toml", format!("data_dir = \" {hostile}\"")),
            ("a.yaml", format!("\"{hostile}\": 1\n\"{hostile}\": 2")),
            ("a.yaml", format!("storage: {{\"{hostile}\": 1}}")),
            ("a.yaml", format!("tick_ms: [{hostile}")),
            ("a.json", format!("{{\"log_level\": \"{hostile}\"}}")),
        ] {
            let said = read_file(name, text.as_bytes()).map_or_else(|error| error, |read| read.warnings.concat());
            let shown: String = said.chars().take(300).collect();
            assert!((1..3_000).contains(&said.len()) && !said.contains(char::is_control), "{name}: {shown:?}");
        }
    }
}

#[test]
fn a_setting_is_read_shown_and_handed_on() {
    let config = loaded(&with_required(&["--redis-keys-max=7"]));
    assert_eq!(config.live().redis_keys_max, 7);
    assert!(
        complete_file(&read_file("a.yaml", b"redis_keys_max: 8").unwrap()).unwrap().contains("redis_keys_max = 8\n")
    );
    assert!(error(&["--redis-keys-max=100001"]).contains("above 100000"));
}

#[test]
fn the_bounds_of_copies_are_handed_on_and_must_be_in_order() {
    let config = loaded(&with_required(&["--copy-bytes-per-second-min=100MiB", "--copy-bytes-per-second-max=2GiB"]));
    let copies = config.live().copies;
    assert_eq!((copies.bytes_per_second_min, copies.bytes_per_second_max), (100 << 20, 2 << 30));

    let said = error(&["--copy-bytes-per-second-max=32MiB"]);
    assert!(said.contains("copy_bytes_per_second_min = 67108864 is above copy_bytes_per_second_max"), "{said}");
}
