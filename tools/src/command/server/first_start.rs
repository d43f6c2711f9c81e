//! Completes the command of a first start that has failed, for someone who follows the quick start of another store.

use std::path::Path;
use std::process::ExitCode;

use ringraft_engine::address::Address;
use ringraft_engine::config::NodeArgs;
use ringraft_engine::exit;
use ringraft_engine::identity::NodeIdentity;
use ringraft_net::excerpt::shell_word;

/// Configuration files that other stores read from the working directory by default.
const FILES: [&str; 2] = ["cluster.json", "raft.yaml"];

/// Suggests a command after a failed first start: this process's command line plus the flags that it lacks. `code` is
/// the exit code of the start. Returns `None` unless the start tried to create a node of a cluster on this machine.
pub(super) fn completed(arguments: &NodeArgs, code: ExitCode) -> Option<String> {
    let is_one_of = |codes: &[i32]| codes.iter().any(|known| ExitCode::from(*known as u8) == code);
    let (mut config, mut more) = (arguments.resolve().ok()?.config, Vec::new());
    let unread = FILES.into_iter().find(|file| arguments.config.is_none() && Path::new(file).exists());
    if config.peers.0.is_empty()
        && let Some(file) = unread
    {
        config = NodeArgs { config: Some(file.into()), ..arguments.clone() }.resolve().ok()?.config;
        more.push(format!("--config={file}"));
    }
    let first = config.peers.0.keys().next().copied().unwrap_or(1);
    let id = if config.id == 0 { first } else { config.id };
    let own = config.listen.as_ref().or(config.peers.0.get(&id));
    let own = own.map_or_else(|| String::from("127.0.0.1:7100"), |own| own.of_shard(0));
    more.extend(config.missing().into_iter().filter_map(|key| match key {
        "id" => Some(format!("--id={id}")),
        "data_dir" => Some(format!("--data-dir=data-{id}")),
        "peers" => Some(format!("--peers={id}={own}")),
        _ => None,
    }));
    let file = arguments.config.clone().or(unread.map(Into::into));
    let of_file = NodeArgs { config: file, ..NodeArgs::default() }.resolve_file().ok()?.config;
    let is_dir_of_file = of_file.id == 0 && of_file.data_dir == config.data_dir;
    // Nodes that share one configuration file would share its directories and ports, so suggest separate ones.
    let is_taken = NodeIdentity::node_in(&config.data_dir).ok().flatten().is_some_and(|other| other != id);
    if is_taken && is_dir_of_file {
        more.extend([format!("--data-dir=data-{id}"), format!("--wal-dir=wal-{id}")]);
        more.extend([format!("--http-address={own}"), String::from("--grpc-address=")]);
    }
    let has_failed = is_one_of(&[exit::USAGE, exit::IDENTITY_MISMATCH, exit::CANNOT_START, exit::LOCKED]);
    if !has_failed || !config.init || more.is_empty() || !config.peers.0.values().all(Address::is_loopback) {
        return None;
    }
    let words: Vec<String> = std::env::args_os().map(|word| word.into_string().ok()).collect::<Option<_>>()?;
    Some(words.iter().chain(&more).map(|word| shell_word(word)).collect::<Vec<_>>().join(" "))
}
