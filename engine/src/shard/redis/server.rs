//! Commands about the server and the connection. The replies imitate a Redis server, and are accurate wherever clients
//! base decisions on them.

use ringraft_access::ClusterRight;
use ringraft_net::redis::{Arguments, REDIS_VERSION, Version, Words, commands, reply, token_in};
use ringraft_net::tls::name_of_token;
use ringraft_net::wire::OperationRef;
use ringraft_raft::{GroupId, NodeId};
use ringraft_wal::Disk;

use super::Next;
use super::cluster::{self, Reachable};
use super::data::script_keys;
use super::table::{CommandAction, CommandSpec, Here, all, find, refuse_part};
use crate::group::Group;
use crate::ports::clients::ConnectionId;
use crate::shard::Shard;

/// Longest name that a client may give itself.
const NAME_BYTES_MAX: usize = 256;
/// The fixed settings that `CONFIG GET` reports.
const SETTINGS: &[(&str, &str)] = &[
    ("appendonly", "yes"),
    ("appendfsync", "always"),
    ("save", ""),
    ("maxmemory-policy", "noeviction"),
    ("databases", "1"),
];

impl<D: Disk> Shard<D> {
    pub(super) fn reply_here(&mut self, connection: ConnectionId, action: Here, words: &Words<'_>) -> Next {
        if action == Here::Cluster && cluster::names_masters(words) && self.awaits_reports() {
            return Next::WaitsForTick; // a guessed master would not list the keys of that group (`groups.rs`)
        }
        if self.io.clients.take(connection, 1, 0, self.io.now_us).is_err() {
            return Next::WaitsForTick; // the user is rate-limited
        }
        let Some(client) = self.io.clients.redis(connection) else { return Next::Taken };
        if matches!(action, Here::Hello | Here::Reset | Here::Quit | Here::Wait) && !client.is_idle() {
            return Next::Waits; // send earlier replies first, in the old protocol version
        }
        if action != Here::Script {
            self.scripts.note_others(self.io.now_us);
        }
        let (version, mut out) = (client.version, Vec::new());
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
                client.reads_here = action == Here::ReadOnly;
                reply::simple(&mut out, "OK");
            }
            Here::Reset => {
                (client.version, client.reads_here, client.name) = (Version::Two, false, Vec::new());
                client.end_transaction();
                reply::simple(&mut out, "RESET");
            }
            Here::Select if words.get(1) == Some(b"0") => reply::simple(&mut out, "OK"),
            Here::Select => reply::error(&mut out, "ERR SELECT is not allowed in cluster mode"),
            Here::Hello => self.hello(connection, words, &mut out),
            Here::Auth => match self.authenticate(connection, words) {
                Ok(()) => reply::simple(&mut out, "OK"),
                Err(text) => reply::error(&mut out, text),
            },
            Here::Client => self.tell_client(connection, words, &mut out),
            Here::Cluster => {
                let own = (self.settings.node.0, self.settings.shard);
                cluster::tell(&self.reachable_topology(), own, words, version, &mut out);
            }
            Here::Command => tell_commands(words, version, &mut out),
            Here::Config if words.get(1).is_some_and(|part| part.eq_ignore_ascii_case(b"RESETSTAT")) => {
                if self.confirm_operator(connection, "reset the statistics", &mut out) {
                    (self.io.clients.counted_from, self.io.clients.opened) = (self.io.counters.replies, 0);
                }
            }
            Here::Config => tell_settings(words, self.io.room.own.memory_budget_bytes, version, &mut out),
            Here::Time => self.told_time.tell(self.io.now(), &mut out),
            Here::Role => self.tell_role(&mut out),
            Here::Script => self.tell_scripts(connection, words, &mut out),
            Here::Wait => reply::integer(&mut out, self.sure_replicas() as i64),
            Here::Info => {
                let text = sections(&self.info(connection), words);
                reply::bulk(&mut out, text.as_bytes());
            }
        }
        self.io.clients.reply_redis(connection, out);
        if action == Here::Quit { Next::Ends(String::from("the client said goodbye")) } else { Next::Taken }
    }

    /// Replies to a command that affects all clients of this address. Returns whether the client has the right to it.
    pub(super) fn confirm_operator(
        &mut self,
        connection: ConnectionId,
        action: &'static str,
        out: &mut Vec<u8>,
    ) -> bool {
        let allowed = self.io.clients.caller(connection).check_cluster(ClusterRight::Operate);
        match &allowed {
            Ok(()) => reply::simple(out, "OK"),
            Err(denied) => {
                self.io.clients.note_denied(connection, action, &denied.to_string(), self.io.now_us);
                reply::error(out, &format!("NOPERM {denied}"));
            }
        }
        allowed.is_ok()
    }

    /// `WAIT`: every answered write is on a majority of its group's voters. This is the smallest one, without the leader.
    fn sure_replicas(&self) -> usize {
        let sure = |group: &Group| {
            let members = group.core().membership();
            [members.voters().len(), members.outgoing().len()].into_iter().filter(|count| *count > 0).min()
        };
        self.groups.iter().filter_map(sure).min().unwrap_or(0) / 2
    }

    /// The reachable nodes and the groups' leaders. For a leaderless group it shows one of the members, which redirects
    /// to the next leader or waits for it.
    fn reachable_topology(&self) -> Reachable {
        let mut topology = self.client_topology();
        topology.nodes.retain(|node| self.is_reachable(NodeId(node.node)));
        let groups = || (0..self.settings.groups).map(GroupId);
        topology.leaders = groups().map(|group| self.reachable_leader(group).map(|node| node.0)).collect();
        let member = |group| self.settings.topology.replicas(group).iter().find(|node| self.is_reachable(**node));
        let shown =
            groups().zip(&topology.leaders).map(|(group, leader)| leader.or_else(|| member(group).map(|node| node.0)));
        Reachable { shown: shown.collect(), topology }
    }

    /// `HELLO [version [AUTH user token] [SETNAME name]]`
    fn hello(&mut self, connection: ConnectionId, words: &Words<'_>, out: &mut Vec<u8>) {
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
                if let Err(text) = self.authenticate(connection, words) {
                    return reply::error(out, text);
                }
            } else if option.eq_ignore_ascii_case(b"SETNAME") && options.len() >= 1 {
                name = options.next();
            } else {
                let option = String::from_utf8_lossy(&option[..option.len().min(NAME_BYTES_MAX)]);
                return reply::error(out, &format!("ERR Syntax error in HELLO option '{option}'"));
            }
        }
        let role = if self.groups.iter().any(Group::is_leader) { "master" } else { "replica" };
        let Some(client) = self.io.clients.redis(connection) else { return };
        client.version = wanted.unwrap_or(client.version);
        if let Some(name) = name.filter(|name| is_name(name)) {
            client.name = name.to_vec();
        }
        let version = client.version;
        let number = if version == Version::Two { 2 } else { 3 };
        reply::map(out, 7, version);
        for (name, text) in [("server", "redis"), ("version", REDIS_VERSION), ("mode", "cluster"), ("role", role)] {
            reply::bulk(out, name.as_bytes());
            reply::bulk(out, text.as_bytes());
        }
        for (name, number) in [("proto", number), ("id", id_of(connection))] {
            reply::bulk(out, name.as_bytes());
            reply::integer(out, number);
        }
        reply::bulk(out, b"modules");
        reply::array(out, 0);
    }

    /// Checks that this is the token that the client presented. Authentication itself happens on the first command.
    fn authenticate(&self, connection: ConnectionId, words: &Words<'_>) -> Result<(), &'static str> {
        let names = self.io.clients.names(connection);
        if names.is_empty() {
            let has_user = words.len() > 2; // as the user `default` of a Redis server without passwords
            return has_user.then_some(()).ok_or(
                "ERR AUTH <password> called without any password configured for the default user. Are you sure your \
                 configuration is correct?",
            );
        }
        let is_shown = token_in(words).is_some_and(|token| names.contains(&name_of_token(&token.hash())));
        is_shown.then_some(()).ok_or("WRONGPASS a connection shows its token with its first command, and none other")
    }

    fn tell_client(&mut self, connection: ConnectionId, words: &Words<'_>, out: &mut Vec<u8>) {
        let Some(client) = self.io.clients.redis(connection) else { return };
        match (words.get(1).unwrap_or_default().to_ascii_uppercase().as_slice(), words.len()) {
            (b"SETINFO", 4) | (b"NO-EVICT" | b"NO-TOUCH", 3) => reply::simple(out, "OK"),
            (b"SETNAME", 3) => match words.get(2).filter(|name| is_name(name)) {
                Some(name) => {
                    client.name = name.to_vec();
                    reply::simple(out, "OK");
                }
                None => reply::error(out, "ERR Client names cannot contain spaces, newlines or special characters."),
            },
            (b"GETNAME", 2) if client.name.is_empty() => reply::null(out, client.version),
            (b"GETNAME", 2) => reply::bulk(out, &client.name),
            (b"ID", 2) => reply::integer(out, id_of(connection)),
            (other, _) => refuse_part("CLIENT", other, out),
        }
    }

    /// Answers `ROLE` like a Redis master without replicas, or a replica without a master.
    fn tell_role(&self, out: &mut Vec<u8>) {
        let leads = self.groups.iter().any(Group::is_leader);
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

    fn info(&self, connection: ConnectionId) -> String {
        let leads = self.groups.iter().any(Group::is_leader);
        let (role, clients) = (if leads { "master" } else { "slave" }, self.io.clients.open_count());
        let commands = self.io.counters.replies - self.io.clients.counted_from;
        let keys = self.groups.iter().map(|group| group.state.machine().key_count()).sum::<usize>();
        let expires = self.groups.iter().map(|group| group.state.machine().expiring_count()).sum::<usize>();
        let count_keys = OperationRef::Command { group: Some(0), text: &reply::command(&[b"DBSIZE"]) };
        let may_count = self.io.clients.check(connection, [count_keys]).is_ok();
        let keyspace = if may_count { format!("db0:keys={keys},expires={expires}\r\n") } else { String::new() };
        let (blocked, opened) = (self.io.clients.blocked.len(), self.io.clients.opened);
        let (used, budget) = (self.io.room.own.memory_bytes, self.io.room.own.memory_budget_bytes);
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

/// The Redis client id, never 0.
fn id_of(connection: ConnectionId) -> i64 {
    (i64::from(connection.generation) << 20) + i64::from(connection.slot) + 1
}

fn is_name(name: &[u8]) -> bool {
    name.len() <= NAME_BYTES_MAX && name.iter().all(u8::is_ascii_graphic)
}

fn tell_commands(words: &Words<'_>, version: Version, out: &mut Vec<u8>) {
    match words.get(1).map(<[u8]>::to_ascii_uppercase).as_deref() {
        None => {
            reply::array(out, all().len());
            all().for_each(|command| tell_command(&command, out));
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
                Some(known) => tell_command(&known, out),
                None => reply::null(out, version),
            });
        }
        Some(b"DOCS") => reply::map(out, 0, version),
        Some(b"GETKEYS") => tell_keys(words, out),
        Some(other) => refuse_part("COMMAND", other, out),
    }
}

/// `COMMAND GETKEYS command [argument ...]`. Clients use it when the key positions depend on the arguments.
fn tell_keys(words: &Words<'_>, out: &mut Vec<u8>) {
    let text = reply::command(&words.from(2).collect::<Vec<_>>());
    if let Some(CommandAction::Script(_)) = find(words.get(2).unwrap_or_default()).map(|command| command.action) {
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

fn tell_command(command: &CommandSpec, out: &mut Vec<u8>) {
    reply::array(out, 10);
    reply::bulk(out, command.name.as_bytes());
    reply::integer(out, command.arity.into());
    reply::array(out, command.flags().len());
    command.flags().iter().for_each(|flag| reply::simple(out, flag));
    let (first, last, step) = command.keys();
    [first, last, step].into_iter().for_each(|place| reply::integer(out, place.into()));
    reply::array(out, 0); // categories
    reply::array(out, command.tips().len());
    command.tips().iter().for_each(|tip| reply::bulk(out, tip.as_bytes()));
    (0..2).for_each(|_| reply::array(out, 0)); // key specifications, subcommands
}

fn tell_settings(words: &Words<'_>, budget_bytes: u64, version: Version, out: &mut Vec<u8>) {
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
