//! Commands about the server and the connection. The replies imitate a Redis server, and are accurate wherever clients
//! base decisions on them.

use ringraft_net::redis::{Arguments, REDIS_VERSION, Version, Words, commands, reply, token_in};
use ringraft_net::tls::name_of_token;
use ringraft_net::wire::OperationRef;
use ringraft_raft::{GroupId, NodeId};

use super::cluster::{self, Reachable};
use super::connection::{Connection, Next};
use super::data::script_keys;
use super::diagnosis::{self, id_of};
use super::port::RedisPort;
use super::scripts::ScriptCache;
use super::table::{CommandAction, CommandSpec, Here, all, find, refuse_part};
use super::time::TimeCommand;
use crate::group::Group;
use crate::metrics::traffic::CommandStats;

/// Longest name that a client may give itself.
const NAME_BYTES_MAX: usize = 256;
/// The arguments of `INFO` that ask for the statistics of the commands.
const STATS_SECTIONS: [&[u8]; 3] = [b"commandstats", b"all", b"everything"];
/// The fixed settings that `CONFIG GET` reports.
const SETTINGS: &[(&str, &str)] = &[
    ("appendonly", "yes"),
    ("appendfsync", "always"),
    ("save", ""),
    ("maxmemory-policy", "noeviction"),
    ("databases", "1"),
];

/// What these commands remember.
#[derive(Debug, Default)]
pub(super) struct Server {
    pub(super) time: TimeCommand,
    /// The shard's reply count when a client last reset the statistics.
    counted_from: u64,
}

impl Server {
    /// Answers a command. `blocked` is the number of clients in a blocking command.
    pub(super) fn answer(
        &mut self,
        client: &mut Connection<'_>,
        action: Here,
        words: &Words<'_>,
        scripts: &mut ScriptCache,
        blocked: usize,
    ) -> Next {
        let RedisPort { settings, groups, leaders, now, ticks, .. } = client.shard;
        if action == Here::Cluster && cluster::names_masters(words) && leaders.awaits_reports(ticks, settings, groups) {
            return Next::WaitsForTick; // a guessed master would not list the keys of that group (`groups.rs`)
        }
        if client.shard.clients.take(client.id, 1, 0, now.clock_us).is_err() {
            return Next::WaitsForTick; // the user is rate-limited
        }
        if matches!(action, Here::Hello | Here::Reset | Here::Quit | Here::Wait) && !client.queue.is_idle() {
            return Next::Waits; // send earlier replies first, in the old protocol version
        }
        let (version, mut out) = (client.queue.version, Vec::new());
        match action {
            Here::Ping if words.len() > 2 => {
                reply::error(&mut out, "ERR wrong number of arguments for 'ping' command");
            }
            Here::Ping => match words.get(1) {
                Some(text) => reply::bulk(&mut out, text),
                None => reply::simple(&mut out, "PONG"),
            },
            Here::Echo => reply::bulk(&mut out, words.get(1).unwrap_or_default()),
            Here::Quit | Here::Asking => reply::simple(&mut out, "OK"),
            Here::ReadOnly | Here::ReadWrite => {
                client.session.reads_here = action == Here::ReadOnly;
                reply::simple(&mut out, "OK");
            }
            Here::Reset => {
                client.queue.version = Version::Two;
                client.session.reads_here = false;
                client.set_name(b"");
                client.session.end_transaction();
                reply::simple(&mut out, "RESET");
            }
            Here::Select if words.get(1) == Some(b"0") => reply::simple(&mut out, "OK"),
            Here::Select => reply::error(&mut out, "ERR SELECT is not allowed in cluster mode"),
            Here::Hello => hello(client, words, &mut out),
            Here::Auth => match authenticate(client, words) {
                Ok(()) => reply::simple(&mut out, "OK"),
                Err(text) => reply::error(&mut out, text),
            },
            Here::Client => answer_client(client, words, &mut out),
            Here::Cluster => {
                let own = (settings.node.0, settings.shard);
                cluster::answer(&reachable_topology(&client.shard), own, words, version, &mut out);
            }
            Here::Command => answer_commands(words, version, &mut out),
            Here::Config if words.get(1).is_some_and(|part| part.eq_ignore_ascii_case(b"RESETSTAT")) => {
                if client.confirm_operator("reset the statistics", &mut out) {
                    (self.counted_from, client.shard.clients.opened) = (client.shard.counters.replies, 0);
                    client.shard.clients.traffic.commands = CommandStats::default();
                }
            }
            Here::Config => answer_settings(words, client.shard.health.memory_budget_bytes, version, &mut out),
            Here::Time => self.time.answer(now, &mut out),
            Here::Role => answer_role(client.shard.leads_any(), &mut out),
            Here::Script => scripts.answer(client, words, &mut out),
            Here::Wait => answer_wait(&client.shard, words, &mut out),
            Here::SlowLog => diagnosis::answer_slowlog(client, words, &mut out),
            Here::Info => {
                let mut text = info(client, blocked, self.counted_from);

                // As in Redis, this long section is not among the usual ones.
                let names_stats = |word: &[u8]| STATS_SECTIONS.iter().any(|name| word.eq_ignore_ascii_case(name));
                if words.from(1).any(names_stats) {
                    text = format!("{text}\r\n{}", diagnosis::command_stats(&client.shard.clients.traffic.commands));
                }
                reply::bulk(&mut out, sections(&text, words).as_bytes());
            }
        }
        client.reply(|reply| *reply = out);
        if action == Here::Quit { Next::Ends } else { Next::Taken }
    }
}

/// `WAIT replicas timeout` answers at once, so it only checks its arguments.
fn answer_wait(shard: &RedisPort<'_>, words: &Words<'_>, out: &mut Vec<u8>) {
    let number = |position| {
        let text = std::str::from_utf8(words.get(position)?).ok()?;
        text.parse::<i64>().ok().filter(|number| number.to_string() == text)
    };
    match (number(1), number(2)) {
        (None, _) => reply::error(out, "ERR value is not an integer or out of range"),
        (_, None) => reply::error(out, "ERR timeout is not an integer or out of range"),
        (_, Some(..0)) => reply::error(out, "ERR timeout is negative"),
        (_, Some(ms)) if ms.checked_add_unsigned(shard.now.unix_ms).is_none() => {
            reply::error(out, "ERR timeout is out of range");
        }
        _ => reply::integer(out, sure_replicas(shard) as i64),
    }
}

/// The number of followers that certainly hold every acknowledged write, for `WAIT`. Such a write is on a majority of
/// its group's voters, so this is the smallest majority of any group here, minus the leader.
fn sure_replicas(shard: &RedisPort<'_>) -> usize {
    let sure = |group: &Group| {
        let members = group.core().membership();
        [members.voters().len(), members.outgoing().len()].into_iter().filter(|count| *count > 0).min()
    };
    shard.groups.iter().filter_map(sure).min().unwrap_or(0) / 2
}

/// The reachable nodes and the groups' leaders.
fn reachable_topology(shard: &RedisPort<'_>) -> Reachable {
    let mut topology = shard.leaders.client_topology(shard.settings, shard.groups);
    let groups = || (0..shard.settings.groups).map(GroupId);
    topology.leaders = groups().map(|group| shard.reachable_leader(group).map(|node| node.0)).collect();
    let shown: Vec<Option<u64>> = groups().map(|group| shard.shown_master(group).map(|node| node.0)).collect();

    // Any other node would be listed as a replica.
    let is_needed = |node: u64| node == shard.settings.node.0 || shown.contains(&Some(node));
    let is_offered = |node: NodeId| shard.is_reachable(node) && shard.is_offered(node);
    topology.nodes.retain(|node| is_needed(node.node) || is_offered(NodeId(node.node)));
    Reachable { topology, shown }
}

/// `HELLO [version [AUTH user token] [SETNAME name]]`
fn hello(client: &mut Connection<'_>, words: &Words<'_>, out: &mut Vec<u8>) {
    let wanted = match words.get(1) {
        None => None,
        Some(b"2") => Some(Version::Two),
        Some(b"3") => Some(Version::Three),
        Some(_) => return reply::error(out, "NOPROTO unsupported protocol version"),
    };
    let (mut options, mut name) = (words.from(2), None);
    while let Some(option) = options.next() {
        if option.eq_ignore_ascii_case(b"AUTH") && options.len() >= 2 {
            options.nth(1);
            if let Err(text) = authenticate(client, words) {
                return reply::error(out, text);
            }
        } else if option.eq_ignore_ascii_case(b"SETNAME") && options.len() >= 1 {
            name = options.next();
        } else {
            let option = String::from_utf8_lossy(&option[..option.len().min(NAME_BYTES_MAX)]);
            return reply::error(out, &format!("ERR Syntax error in HELLO option '{option}'"));
        }
    }
    let role = if client.shard.leads_any() { "master" } else { "replica" };
    client.queue.version = wanted.unwrap_or(client.queue.version);
    if let Some(name) = name.filter(|name| is_name(name)) {
        client.set_name(name);
    }
    let version = client.queue.version;
    let number = if version == Version::Two { 2 } else { 3 };
    reply::map(out, 7, version);
    for (name, text) in [("server", "redis"), ("version", REDIS_VERSION), ("mode", "cluster"), ("role", role)] {
        reply::bulk(out, name.as_bytes());
        reply::bulk(out, text.as_bytes());
    }
    for (name, number) in [("proto", number), ("id", id_of(client.id))] {
        reply::bulk(out, name.as_bytes());
        reply::integer(out, number);
    }
    reply::bulk(out, b"modules");
    reply::array(out, 0);
}

/// Checks that `AUTH` repeats the token with which the connection was authenticated on its first command.
fn authenticate(client: &Connection<'_>, words: &Words<'_>) -> Result<(), &'static str> {
    let names = client.shard.clients.names(client.id);
    if names.is_empty() {
        // Nothing was checked, so `OK` would let an open node pass for a protected one. Clients know this text of Redis.
        return Err(
            "ERR AUTH <password> called without any password configured for the default user. Are you sure your \
                 configuration is correct?",
        );
    }
    let is_shown = token_in(words).is_some_and(|token| names.contains(&name_of_token(&token.hash())));
    is_shown.then_some(()).ok_or("WRONGPASS a connection shows its token with its first command, and none other")
}

fn answer_client(client: &mut Connection<'_>, words: &Words<'_>, out: &mut Vec<u8>) {
    match (words.get(1).unwrap_or_default().to_ascii_uppercase().as_slice(), words.len()) {
        (b"SETINFO", 4) | (b"NO-EVICT" | b"NO-TOUCH", 3) => reply::simple(out, "OK"),
        (b"SETNAME", 3) => match words.get(2).filter(|name| is_name(name)) {
            Some(name) => {
                client.set_name(name);
                reply::simple(out, "OK");
            }
            None => reply::error(out, "ERR Client names cannot contain spaces, newlines or special characters."),
        },
        (b"GETNAME", 2) => match client.shard.clients.activity_mut(client.id).filter(|it| !it.name.is_empty()) {
            Some(activity) => reply::bulk(out, &activity.name),
            None => reply::null(out, client.queue.version),
        },
        (b"LIST", _) => diagnosis::answer_client_list(client, words, out),
        (b"INFO", 2) => reply::bulk(out, diagnosis::client_lines(&client.shard, |id| id == client.id).as_bytes()),
        (b"ID", 2) => reply::integer(out, id_of(client.id)),
        (other, _) => refuse_part("CLIENT", other, out),
    }
}

/// Answers `ROLE` like a Redis master without replicas, or a replica without a master.
fn answer_role(leads: bool, out: &mut Vec<u8>) {
    reply::array(out, if leads { 3 } else { 5 });
    if leads {
        reply::bulk(out, b"master");
        reply::integer(out, 0);
        reply::array(out, 0);
    } else {
        reply::bulk(out, b"slave");
        reply::bulk(out, b"");
        reply::integer(out, 0);
        reply::bulk(out, b"connected");
        reply::integer(out, 0);
    }
}

fn info(client: &Connection<'_>, blocked: usize, counted_from: u64) -> String {
    let (shard, leads) = (&client.shard, client.shard.leads_any());
    let (role, clients) = (if leads { "master" } else { "slave" }, shard.clients.open_count());
    let commands = shard.counters.replies - counted_from;
    let keys = shard.groups.iter().map(|group| group.state.machine().key_count()).sum::<usize>();
    let expires = shard.groups.iter().map(|group| group.state.machine().expiring_count()).sum::<usize>();
    let count_keys = OperationRef::Command { group: Some(0), text: &reply::command(&[b"DBSIZE"]) };
    let may_count = shard.clients.check(client.id, [count_keys]).is_ok();
    let keyspace = if may_count { format!("db0:keys={keys},expires={expires}\r\n") } else { String::new() };
    let opened = shard.clients.opened;
    let (used, budget) = (shard.health.memory_bytes, shard.health.memory_budget_bytes);
    format!(
        "# Server\r\nredis_version:{REDIS_VERSION}\r\nserver_name:ringraft\r\nringraft_version:{}\r\nredis_mode:cluster\r\n\
             arch_bits:64\r\n\r\n# Clients\r\nconnected_clients:{clients}\r\nblocked_clients:{blocked}\r\n\r\n\
             # Memory\r\nused_memory:{used}\r\n\
             maxmemory:{budget}\r\nmaxmemory_policy:noeviction\r\n\r\n# Persistence\r\nloading:0\r\naof_enabled:1\r\n\
             \r\n# Stats\r\ntotal_connections_received:{opened}\r\ntotal_commands_processed:{commands}\r\n\r\n\
             # Replication\r\nrole:{role}\r\n\r\n# Cluster\r\n\
             cluster_enabled:1\r\n\r\n# Keyspace\r\n{keyspace}",
        env!("CARGO_PKG_VERSION")
    )
}

/// The sections that `INFO section ...` requests, or the whole text if none matches.
fn sections(text: &str, words: &Words<'_>) -> String {
    let is_wanted = |part: &&str| {
        let title = part.lines().next().unwrap_or_default().trim_start_matches("# ");
        words.from(1).any(|word| word.eq_ignore_ascii_case(title.as_bytes()))
    };
    let wanted: Vec<&str> = text.split_inclusive("\r\n\r\n").filter(is_wanted).collect();
    if wanted.is_empty() { text.to_owned() } else { wanted.concat() }
}

fn is_name(name: &[u8]) -> bool {
    name.len() <= NAME_BYTES_MAX && name.iter().all(u8::is_ascii_graphic)
}

fn answer_commands(words: &Words<'_>, version: Version, out: &mut Vec<u8>) {
    match words.get(1).map(<[u8]>::to_ascii_uppercase).as_deref() {
        None => {
            reply::array(out, all().len());
            all().for_each(|command| describe_command(&command, out));
        }
        Some(b"COUNT") => reply::integer(out, all().len() as i64),
        Some(b"LIST") => {
            reply::array(out, all().len());
            all().for_each(|command| reply::bulk(out, command.name.as_bytes()));
        }
        Some(b"INFO") => {
            let names = words.from(2);
            reply::array(out, names.len());
            names.for_each(|name| match find(name) {
                Some(known) => describe_command(&known, out),
                None => reply::null(out, version),
            });
        }
        Some(b"DOCS") => reply::map(out, 0, version),
        Some(b"GETKEYS") => answer_keys(words, out),
        Some(other) => refuse_part("COMMAND", other, out),
    }
}

/// `COMMAND GETKEYS command [argument ...]`. Clients use it when the key positions depend on the arguments.
fn answer_keys(words: &Words<'_>, out: &mut Vec<u8>) {
    let text = reply::command(&words.from(2).collect::<Vec<_>>());
    let action = find(words.get(2).unwrap_or_default()).map(|command| command.action);
    if let Some(CommandAction::Script(_)) = action {
        let mut arguments = Arguments::default();
        let is_whole = arguments.read(&text, text.len()).is_ok();
        return match script_keys(&arguments.words(&text)) {
            Ok(keys) if is_whole && !keys.is_empty() => {
                reply::array(out, keys.len());
                keys.into_iter().for_each(|key| reply::bulk(out, key));
            }
            _ => reply::error(out, "ERR The command has no key arguments"),
        };
    }
    if let (Some(CommandAction::Memory), Some(key)) = (action, words.get(4)) {
        reply::array(out, 1);
        return reply::bulk(out, key);
    }
    let keys: Vec<&[u8]> = commands::keys(&text).collect();
    match commands::parse(&text) {
        None => reply::error(out, "ERR Invalid command specified"),
        Some(_) if keys.is_empty() => reply::error(out, "ERR The command has no key arguments"),
        Some(_) => {
            reply::array(out, keys.len());
            keys.into_iter().for_each(|key| reply::bulk(out, key));
        }
    }
}

fn describe_command(command: &CommandSpec, out: &mut Vec<u8>) {
    reply::array(out, 10);
    reply::bulk(out, command.name.as_bytes());
    reply::integer(out, command.arity.into());
    reply::array(out, command.flags().len());
    command.flags().iter().for_each(|flag| reply::simple(out, flag));
    let (first, last, step) = command.keys();
    [first, last, step].into_iter().for_each(|position| reply::integer(out, position.into()));
    reply::array(out, 0); // categories
    reply::array(out, command.tips().len());
    command.tips().iter().for_each(|tip| reply::bulk(out, tip.as_bytes()));
    (0..2).for_each(|_| reply::array(out, 0)); // key specifications, subcommands
}

fn answer_settings(words: &Words<'_>, budget_bytes: u64, version: Version, out: &mut Vec<u8>) {
    if !words.get(1).is_some_and(|part| part.eq_ignore_ascii_case(b"GET")) {
        return reply::error(
            out,
            "ERR settings are in the configuration file of each node: see `ringraft node --help`",
        );
    }
    let is_asked =
        |name: &str| words.from(2).any(|wanted| wanted == b"*" || wanted.eq_ignore_ascii_case(name.as_bytes()));
    let budget = budget_bytes.to_string();
    let settings = SETTINGS.iter().copied().chain([("maxmemory", &budget[..])]);
    let matching: Vec<_> = settings.filter(|(name, _)| is_asked(name)).collect();
    reply::map(out, matching.len(), version);
    for (name, value) in matching {
        reply::bulk(out, name.as_bytes());
        reply::bulk(out, value.as_bytes());
    }
}
