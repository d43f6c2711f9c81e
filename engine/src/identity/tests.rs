//! Tests which node may use a data directory.

use super::*;
use crate::config::{NodeArgs, NodeConfig};
use crate::exit;
use proptest::prelude::*;

fn config(directory: &Path, change: impl FnOnce(&mut NodeConfig)) -> ValidNodeConfig {
    let mut config = NodeConfig { id: 1, groups: 1, data_dir: directory.to_owned(), ..NodeConfig::default() };
    let text =
        "cluster_id = \"00112233445566778899aabbccddeeff\"\npeers = \"1=a:1,2=b:1,3=c:1\"\nopen_network = \"on\"";
    config.assign_file(Path::new("test"), text).unwrap();
    change(&mut config);
    config.validate().unwrap()
}

fn init(config: &mut NodeConfig) {
    config.init = true;
}

fn code(result: Result<NodeIdentity, IdentityError>) -> i32 {
    result.unwrap_err().exit_code()
}

#[test]
fn a_directory_is_refused_once_a_later_release_has_opened_it() {
    for has_log_directory in [false, true] {
        let directory = tempfile::tempdir().unwrap();
        let (data, log) = (directory.path().join("data"), directory.path().join("log"));
        let config = config(&data, |config| {
            config.init = true;
            config.wal_dir = has_log_directory.then(|| log.clone());
        });
        drop(NodeIdentity::open(&config).unwrap());
        record_start(&config).unwrap();
        drop(NodeIdentity::open(&config).expect("this release goes on opening it"));

        // What the start of a later release does.
        raise_format_to(&config, FORMAT + 1).unwrap();

        let error = NodeIdentity::open(&config).unwrap_err();
        assert!(error.to_string().contains("a later release"), "{error}");
        assert_eq!(error.exit_code(), exit::IDENTITY_MISMATCH);
        for path in [&data].into_iter().chain(&config.wal_dir) {
            assert!(matches!(NodeIdentity::of_survivor(path), Err(IdentityError::LaterRelease { .. })), "{path:?}");
        }
    }
}

#[test]
fn the_fields_of_a_later_release_are_not_taken_for_damage() {
    let directory = tempfile::tempdir().unwrap();
    let later = serde_json::json!({ "format": FORMAT + 1, "unheard_of": true });
    std::fs::write(directory.path().join(FILE), later.to_string()).unwrap();
    assert!(matches!(read(directory.path()), Err(IdentityError::LaterRelease { .. })));
}

/// A new peer protocol counts too, because new kinds of entries and new rules of commands come only with one.
#[test]
fn what_the_newest_release_does_not_know_raises_the_format_of_the_directory() {
    // What 0.1.4 writes. Each release renews these.
    let released_format = 2;
    let released = (11, 2, [1, 1], 3);

    let written = (
        ringraft_net::wire::PROTOCOL_VERSION,
        ringraft_wal::batch::VERSION,
        crate::snapshot::VERSIONS,
        crate::topology::FORMAT_MAX,
    );
    assert!(written == released || FORMAT > released_format, "raise FORMAT, and say so in the changelog");
}

#[test]
fn a_node_is_created_once_and_found_again() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("node");
    let error = NodeIdentity::open(&config(&path, |_| {})).unwrap_err();
    assert!(matches!(error, IdentityError::NotInitialised { .. }), "{error}");
    assert!(!path.exists(), "a refused start changes nothing");
    let made = NodeIdentity::open(&config(&path, init)).unwrap();
    assert!(made.is_being_made() && path.join("wal").is_dir());
    let instance = made.instance();
    drop(made);
    std::fs::write(path.join("wal").join("half"), "a log that a crash left").unwrap();
    for again in [init, |_: &mut NodeConfig| {}] {
        let resumed = NodeIdentity::open(&config(&path, again)).unwrap();
        assert!(resumed.is_being_made(), "a creation goes on until the logs are there");
        assert_eq!(resumed.instance(), instance);
    }
    finish_creation(&path).unwrap();
    let made = NodeIdentity::open(&config(&path, |_| {})).unwrap();
    assert!(!made.is_being_made() && made.is_newcomer(), "the other founders come next");
    drop(made);
    finish_introduction(&path).unwrap();
    let text = std::fs::read_to_string(path.join(FILE)).unwrap();
    assert!(!text.contains("being_made") && !text.contains("newcomer"), "as nodes of protocol 3 write it: {text}");
    assert!(!NodeIdentity::open(&config(&path, |_| {})).unwrap().is_newcomer());
    assert_eq!(NodeIdentity::open(&config(&path, init)).unwrap().instance(), instance, "`init` changes nothing then");
}

#[test]
fn a_new_node_does_not_inherit_a_record_of_the_protocol() {
    let directory = tempfile::tempdir().unwrap();
    let left_over = ringraft_net::wire::OldestProtocol { epoch: 9, generation: 9, at_least: 9, at_most: 9 };
    protocol::write(directory.path(), left_over).unwrap();
    NodeIdentity::open(&config(directory.path(), init)).unwrap();
    assert_eq!(protocol::read(directory.path()).unwrap(), Some(protocol::of_new_node(false)));
}

#[test]
fn a_new_node_has_an_id_that_every_reader_of_json_holds() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("node");
    let founding = |id: u64| {
        config(&path, move |config| {
            config.init = true;
            config.id = id;
            config.assign_file(Path::new("test"), &format!("peers = \"{id}=a:1\"")).unwrap();
        })
    };
    let error = NodeIdentity::open(&founding(NODE_ID_MAX + 1)).unwrap_err();
    assert!(matches!(error, IdentityError::IdTooHigh { .. }), "{error}");
    assert!(!path.exists(), "a refused start changes nothing");
    NodeIdentity::open(&founding(NODE_ID_MAX)).unwrap();
}

#[test]
fn a_new_node_is_open_to_a_network_only_if_it_is_configured_to() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("node");
    let with = |settings: &'static str| {
        config(&path, |config| {
            config.init = true;
            config.assign_file(Path::new("test"), &format!("open_network = \"off\"\n{settings}")).unwrap();
        })
    };
    for (settings, open) in [
        ("", "a:1"),
        ("listen = \"0.0.0.0:7\"", "0.0.0.0:7"),
        ("listen = \"127.0.0.1:7\"\nhttp_address = \"[::]:8\"", "[::]:8"),
        ("listen = \"127.0.0.1:7\"\ngrpc_address = \"10.0.0.1:8\"", "10.0.0.1:8"),
    ] {
        let error = NodeIdentity::open(&with(settings)).unwrap_err();
        assert!(matches!(&error, IdentityError::OpenNetwork { address } if address == open), "{settings}: {error}");
        assert!(!path.exists(), "a refused start changes nothing");
    }
    let secured = "tls = \"require\"\ntls_certificate = \"a\"\ntls_key = \"b\"\ntls_authorities = \"c\"";
    assert_eq!(with(secured).open_address(), None);
    drop(NodeIdentity::open(&with("listen = \"127.0.0.1:7\"")).unwrap());
    assert!(matches!(NodeIdentity::open(&with("")), Err(IdentityError::OpenNetwork { .. })), "it exists, and is local");
}

const LOOPBACK: &str = "listen = \"127.0.0.1:7\"";
const SECURED: &str =
    "tls = \"require\"\ntls_certificate = \"a\"\ntls_key = \"b\"\ntls_authorities = \"c\"\nfirst_users = \"ada=admin\"";
const OPEN: &str = "open_network = \"on\"";

/// Does to the directory what a start does, and says whether the node would run. Without settings, it is on a network.
fn starts(directory: &Path, settings: &str) -> bool {
    let config = config(directory, |config| {
        config.init = true;
        config.assign_file(Path::new("test"), "open_network = \"off\"").unwrap();
        config.assign_file(Path::new("test"), settings).unwrap();
    });
    match NodeIdentity::open(&config) {
        Ok(_locked) => record_start(&config).is_ok(),
        Err(IdentityError::OpenNetwork { .. }) => false,
        Err(error) => panic!("{error}"),
    }
}

#[test]
fn only_a_node_that_was_open_at_its_last_start_needs_no_leave_to_be_open() {
    for closed in [LOOPBACK, SECURED] {
        let directory = tempfile::tempdir().unwrap();
        for (settings, runs) in [(closed, true), ("", false), (OPEN, true), ("", true), (closed, true), ("", false)] {
            assert_eq!(starts(directory.path(), settings), runs, "{settings:?} beside {closed:?}");
        }
    }
}

#[test]
fn a_new_secured_cluster_needs_its_first_users_and_an_existing_one_does_not() {
    let without_users = SECURED.replace("ada=admin", "");
    for chosen in ["ada=admin", "none"] {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("node");
        let unchosen = config(&path, |config| {
            config.init = true;
            config.assign_file(Path::new("test"), &without_users).unwrap();
        });
        assert!(matches!(NodeIdentity::open(&unchosen), Err(IdentityError::NoFirstUsers)));
        assert!(!path.exists(), "a refused start changes nothing");

        assert!(starts(&path, &SECURED.replace("ada=admin", chosen)));
        assert!(starts(&path, &without_users));
    }
}

#[test]
fn a_node_of_an_older_release_stays_as_open_as_its_upgrade_finds_it() {
    for (at_upgrade, stays_open) in [("", true), (LOOPBACK, false), (SECURED, false)] {
        let directory = tempfile::tempdir().unwrap();
        assert!(starts(directory.path(), LOOPBACK));
        change(directory.path(), |stored| IdentityFile { format: FIRST_FORMAT, ..stored }).unwrap();

        assert!(starts(directory.path(), at_upgrade));
        assert_eq!(starts(directory.path(), ""), stays_open, "{at_upgrade:?}");
    }
}

#[test]
fn the_directory_is_locked_while_the_node_runs() {
    let directory = tempfile::tempdir().unwrap();
    let running = NodeIdentity::open(&config(directory.path(), init)).unwrap();
    assert_eq!(code(NodeIdentity::open(&config(directory.path(), |_| {}))), exit::LOCKED);
    drop(running);
    NodeIdentity::open(&config(directory.path(), |_| {})).unwrap();
}

#[test]
fn a_difference_is_named_with_both_values() {
    let directory = tempfile::tempdir().unwrap();
    drop(NodeIdentity::open(&config(directory.path(), init)).unwrap());
    let open = |change: fn(&mut NodeConfig)| NodeIdentity::open(&config(directory.path(), change));
    let error = open(|config| config.groups = 4).unwrap_err();
    assert!(error.to_string().contains("was made with groups = `1` but the configuration says `4`"), "{error}");
    assert_eq!(error.exit_code(), exit::IDENTITY_MISMATCH);
    let error = open(|config| config.id = 2).unwrap_err();
    assert!(error.to_string().contains("id = `1` but the configuration says `2`"), "{error}");
    let error = open(|config| config.cluster_id.0[0] = 9).unwrap_err();
    assert!(error.to_string().contains("cluster_id = `0011"), "{error}");
    assert_eq!(code(open(|config| config.session_window_max = 9)), exit::IDENTITY_MISMATCH);
    open(|config| config.tick_ms = 30).unwrap();
}

#[test]
fn a_node_joins_with_what_a_member_says_and_comes_back_as_itself() {
    let directory = tempfile::tempdir().unwrap();
    let founder = NodeIdentity::open(&config(&directory.path().join("founder"), init)).unwrap();
    let founded = config(&directory.path().join("founder"), |_| {});
    let topology = founded.initial_topology().unwrap();
    let own = |change: fn(&mut NodeConfig)| {
        config(&directory.path().join("new"), |config| {
            config.id = 4;
            config.assign_file(Path::new("test"), "peers = \"4=d:1\"").unwrap();
            change(config);
        })
    };
    let error = NodeIdentity::join(&own(|config| config.groups = 7), &founder.shared(), &topology).unwrap_err();
    assert!(error.to_string().contains("cluster has groups = `1` but the configuration says `7`"), "{error}");
    let joined = NodeIdentity::join(&own(|_| {}), &founder.shared(), &topology).unwrap();
    assert!(joined.is_being_made() && joined.joined() && !founder.joined());
    assert!(founder.is_newcomer() && !joined.is_newcomer(), "the cluster let in who joins");
    assert_eq!((joined.shared(), joined.cluster_digest()), (founder.shared(), founder.cluster_digest()));
    assert_ne!(joined.instance(), founder.instance());
    let instance = joined.instance();
    drop(joined);
    finish_creation(&directory.path().join("new")).unwrap();
    assert_eq!(Topology::read_file(&directory.path().join("new")).unwrap().as_ref(), Some(&topology));
    let reopen: [&dyn Fn() -> Result<NodeIdentity, IdentityError>; 2] =
        [&|| NodeIdentity::open(&own(|_| {})), &|| NodeIdentity::join(&own(|_| {}), &founder.shared(), &topology)];
    for open in reopen {
        let again = open().unwrap();
        assert!(!again.is_being_made() && again.joined());
        assert_eq!(again.instance(), instance);
    }
    assert_eq!(code(NodeIdentity::open(&own(|config| config.groups = 7))), exit::IDENTITY_MISMATCH);
}

#[test]
fn other_data_and_damage_are_refused() {
    let directory = tempfile::tempdir().unwrap();
    std::fs::write(directory.path().join("photo.jpg"), "x").unwrap();
    let error = NodeIdentity::open(&config(directory.path(), init)).unwrap_err();
    assert!(error.to_string().contains("photo.jpg"), "{error}");
    std::fs::remove_file(directory.path().join("photo.jpg")).unwrap();
    drop(NodeIdentity::open(&config(directory.path(), init)).unwrap());
    let file = directory.path().join(FILE);
    let text = std::fs::read_to_string(&file).unwrap();
    for damaged in [text.replace("\"groups\": \"1\"", "\"groups\": \"2\""), text[..text.len() / 2].to_owned()] {
        std::fs::write(&file, damaged).unwrap();
        assert_eq!(code(NodeIdentity::open(&config(directory.path(), |_| {}))), exit::DATA_CORRUPT);
        assert_eq!(code(NodeIdentity::open(&config(directory.path(), init))), exit::DATA_CORRUPT);
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(200))]

    /// A modified file is refused as damaged or mismatched, unless its values are unchanged.
    #[test]
    fn a_changed_identity_is_never_another_one(
        edits in prop::collection::vec((any::<prop::sample::Index>(), any::<u8>()), 1..4),
        cut in prop::option::of(any::<prop::sample::Index>()),
        anything in prop::option::of(prop::collection::vec(any::<u8>(), 0..300)),
    ) {
        let directory = tempfile::tempdir().unwrap();
        drop(NodeIdentity::open(&config(directory.path(), init)).unwrap());
        let file = directory.path().join(FILE);
        let written = read(directory.path()).unwrap().unwrap();
        let mut bytes = std::fs::read(&file).unwrap();
        for (at, byte) in edits {
            let at = at.index(bytes.len());
            bytes[at] = byte;
        }
        if let Some(cut) = cut {
            bytes.truncate(cut.index(bytes.len()));
        }
        std::fs::write(&file, anything.unwrap_or(bytes)).unwrap();
        match NodeIdentity::open(&config(directory.path(), |_| {})) {
            Ok(_) => prop_assert_eq!(read(directory.path()).unwrap().unwrap(), written),
            Err(error) => {
                let code = error.exit_code();
                prop_assert!(code == exit::DATA_CORRUPT || code == exit::IDENTITY_MISMATCH, "{}", error);
            }
        }
    }
}

#[test]
fn a_log_directory_elsewhere_belongs_to_the_same_node() {
    let directory = tempfile::tempdir().unwrap();
    let (data, wal) = (directory.path().join("data"), directory.path().join("wal-disk"));
    let with_wal = |change: fn(&mut NodeConfig)| {
        config(&data, |config| {
            config.wal_dir = Some(wal.clone());
            change(config);
        })
    };
    drop(NodeIdentity::open(&with_wal(init)).unwrap());
    drop(NodeIdentity::open(&with_wal(|_| {})).unwrap());
    std::fs::remove_file(wal.join(FILE)).unwrap();
    let error = NodeIdentity::open(&with_wal(|_| {})).unwrap_err();
    assert!(error.to_string().contains("wal-disk"), "{error}");
    // A creation that was interrupted before the data directory had its file may be repeated.
    std::fs::remove_file(data.join(FILE)).unwrap();
    drop(NodeIdentity::open(&with_wal(init)).unwrap());
    drop(NodeIdentity::open(&with_wal(|_| {})).unwrap());
}

#[test]
fn a_node_that_never_ran_gives_its_id_up_and_no_other_does() {
    let directory = tempfile::tempdir().unwrap();
    let (path, wal) = (directory.path().join("node"), directory.path().join("wal"));
    let topology = config(&path, |_| {}).initial_topology().unwrap();
    let joining = |id: u64| {
        let config = config(&path, |config| {
            config.id = id;
            config.wal_dir = Some(wal.clone());
            config.assign_file(Path::new("test"), &format!("peers = \"{id}=d:1\"")).unwrap();
        });
        let shared: Vec<_> = config.shared_values().into_iter().map(|(key, value)| (key.to_owned(), value)).collect();
        (NodeIdentity::join(&config, &shared, &topology), config)
    };
    assert_eq!(NodeIdentity::node_in(&path).unwrap(), None);
    let (identity, config) = joining(4);
    assert_eq!(NodeIdentity::node_in(&path).unwrap(), Some(4));
    assert!(identity.unwrap().give_up(&config).unwrap());
    assert_eq!(NodeIdentity::node_in(&path).unwrap(), None);
    let (identity, config) = joining(5);
    std::fs::create_dir(wal.join("shard-0")).unwrap();
    assert!(!identity.unwrap().give_up(&config).unwrap(), "it has begun its log");
    std::fs::remove_dir(wal.join("shard-0")).unwrap();
    finish_creation(&path).unwrap();
    assert!(!joining(5).0.unwrap().give_up(&config).unwrap(), "it may have voted");
    assert_eq!(NodeIdentity::node_in(&path).unwrap(), Some(5));
}

#[test]
fn without_a_setting_a_node_keeps_its_groups_and_a_new_one_gets_six_for_each_shard() {
    let directory = tempfile::tempdir().unwrap();
    let (path, file) = (directory.path().join("node"), directory.path().join("node.toml"));
    let groups = |more: &str| {
        std::fs::write(&file, format!("data_dir = {path:?}\n{more}")).unwrap();
        let arguments = NodeArgs { config: Some(file.clone()), ..NodeArgs::default() };
        arguments.resolve_file().unwrap().config.groups
    };
    assert_eq!(["", "shards = 4", "shards = 4\ngroups = 5"].map(groups), [6, 24, 5]);
    drop(NodeIdentity::open(&config(&path, init)).unwrap());
    assert_eq!(["", "groups = 5"].map(groups), [1, 5]);
}
