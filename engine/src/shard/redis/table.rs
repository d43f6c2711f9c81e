//! The table of Redis commands that ringraft supports. `COMMAND` reports it to clients.

use ringraft_net::redis::commands::{self, Verb};
use ringraft_net::redis::reply;

/// Limit on the bytes of a name that an error message quotes.
const SHOWN_BYTES_MAX: usize = 128;

/// A command.
#[derive(Clone, Copy)]
pub(super) struct CommandSpec {
    pub(super) name: &'static str,
    /// The number of words, including the name. A negative value -n means at least n.
    pub(super) arity: i32,
    pub(super) action: CommandAction,
}

/// The category of a command.
#[derive(Clone, Copy)]
pub(super) enum CommandAction {
    /// A command on keys, answered by their group.
    Keys(&'static commands::Command),
    /// A command that controls a transaction.
    Transaction(TransactionCommand),
    /// A script.
    Script(Eval),
    /// `MEMORY USAGE`, which is a get of its key.
    Memory,
    /// The server, the cluster or the connection: the shard answers.
    Here(Here),
}

/// A command that controls a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum TransactionCommand {
    Begin,
    Execute,
    Discard,
    Watch,
    Unwatch,
}

/// How a command specifies its script.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Eval {
    /// By its source text.
    Text,
    /// By its hash.
    Name,
}

/// A command that the shard answers by itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Here {
    Ping,
    Echo,
    Time,
    Hello,
    Auth,
    Quit,
    Reset,
    Select,
    ReadOnly,
    ReadWrite,
    Asking,
    Client,
    Cluster,
    Command,
    Config,
    Info,
    Role,
    Script,
    SlowLog,
    Wait,
}

impl Here {
    /// Whether the command runs at once inside a transaction, and discards the transaction.
    pub(super) fn ends_transaction(self) -> bool {
        matches!(self, Self::Reset | Self::Quit)
    }
}

impl CommandSpec {
    /// Whether the command accepts this number of words.
    pub(super) fn takes(&self, words: usize) -> bool {
        let least = self.arity.unsigned_abs() as usize;
        if self.arity < 0 { words >= least } else { words == least }
    }

    /// The positions of the first and last key (-1: the last word), and the step between keys.
    pub(super) fn keys(&self) -> (i32, i32, i32) {
        match self.action {
            CommandAction::Keys(command) => command.keys,
            CommandAction::Transaction(TransactionCommand::Watch) => (1, -1, 1),
            CommandAction::Memory => (2, 2, 1),
            _ => (0, 0, 0),
        }
    }

    /// The flags that `COMMAND` reports to clients.
    pub(super) fn flags(&self) -> &'static [&'static str] {
        match self.action {
            CommandAction::Keys(command) if command.counted > 0 && command.reads() => &["readonly", "movablekeys"],
            CommandAction::Keys(command) if command.counted > 0 => &["write", "denyoom", "movablekeys"],
            CommandAction::Keys(command) if command.reads() => &["readonly", "fast"],
            CommandAction::Keys(_) => &["write", "denyoom"],
            CommandAction::Memory => &["readonly"],
            CommandAction::Script(_) => &["noscript", "stale", "movablekeys"],
            CommandAction::Transaction(_) => &["noscript", "loading", "stale", "fast"],
            CommandAction::Here(_) => &["loading", "stale", "fast"],
        }
    }

    /// The Redis command tips: how cluster clients send the command to several shards and merge the replies.
    pub(super) fn tips(&self) -> &'static [&'static str] {
        match self.action {
            CommandAction::Keys(command) => match command.verb {
                Verb::DbSize => &["request_policy:all_shards", "response_policy:agg_sum"],
                Verb::Keys => &["request_policy:all_shards", "nondeterministic_output_order"],
                Verb::FlushAll => &["request_policy:all_shards", "response_policy:all_succeeded"],
                Verb::RandomKey => &["request_policy:all_shards", "response_policy:special", "nondeterministic_output"],
                Verb::Scan => &["nondeterministic_output", "request_policy:special", "response_policy:special"],
                Verb::MGet | Verb::MSet => &["request_policy:multi_shard"],
                Verb::Del | Verb::Exists => &["request_policy:multi_shard", "response_policy:agg_sum"],
                _ => &[],
            },
            CommandAction::Here(Here::Script) => &["request_policy:all_nodes", "response_policy:all_succeeded"],
            CommandAction::Here(Here::Wait) => &["request_policy:all_shards", "response_policy:agg_min"],
            CommandAction::Here(Here::Ping) => &["request_policy:all_shards", "response_policy:all_succeeded"],
            _ => &[],
        }
    }
}

/// Finds a command by name, ignoring case.
pub(super) fn find(name: &[u8]) -> Option<CommandSpec> {
    find_numbered(name).map(|(_, command)| command)
}

/// Like [`find`], with the command's position in [`all`].
#[inline]
pub(super) fn find_numbered(name: &[u8]) -> Option<(usize, CommandSpec)> {
    if let Some(command) = commands::find(name) {
        return Some((commands::number_of(command)?, of_keys(command)));
    }

    let position = OTHERS.iter().position(|command| command.name.as_bytes().eq_ignore_ascii_case(name))?;
    Some((commands::COMMANDS.len() + position, OTHERS[position]))
}

fn of_keys(command: &'static commands::Command) -> CommandSpec {
    let is_watch = command.verb == Verb::Watch;
    let action =
        if is_watch { CommandAction::Transaction(TransactionCommand::Watch) } else { CommandAction::Keys(command) };
    CommandSpec { name: command.name, arity: command.arity, action }
}

/// All supported commands.
pub(super) fn all() -> impl ExactSizeIterator<Item = CommandSpec> {
    let count = commands::COMMANDS.len() + OTHERS.len();
    (0..count).map(|index| match commands::COMMANDS.get(index) {
        Some(command) => of_keys(command),
        None => OTHERS[index - commands::COMMANDS.len()],
    })
}

/// Writes the error for an unknown subcommand.
pub(super) fn refuse_part(command: &str, part: &[u8], out: &mut Vec<u8>) {
    let part = String::from_utf8_lossy(&part[..part.len().min(SHOWN_BYTES_MAX)]);
    reply::error(out, &format!("ERR unknown subcommand or wrong number of arguments for '{part}' of {command}"));
}

const fn here(name: &'static str, arity: i32, action: Here) -> CommandSpec {
    CommandSpec { name, arity, action: CommandAction::Here(action) }
}

const fn step(name: &'static str, step: TransactionCommand) -> CommandSpec {
    CommandSpec { name, arity: 1, action: CommandAction::Transaction(step) }
}

const fn eval(name: &'static str, eval: Eval) -> CommandSpec {
    CommandSpec { name, arity: -3, action: CommandAction::Script(eval) }
}

/// The commands that do not operate on keys directly.
static OTHERS: &[CommandSpec] = &[
    here("ping", -1, Here::Ping),
    step("multi", TransactionCommand::Begin),
    step("exec", TransactionCommand::Execute),
    step("discard", TransactionCommand::Discard),
    step("unwatch", TransactionCommand::Unwatch),
    eval("eval", Eval::Text),
    eval("evalsha", Eval::Name),
    eval("eval_ro", Eval::Text),
    eval("evalsha_ro", Eval::Name),
    here("script", -2, Here::Script),
    here("echo", 2, Here::Echo),
    here("time", 1, Here::Time),
    here("hello", -1, Here::Hello),
    here("auth", -2, Here::Auth),
    here("quit", -1, Here::Quit),
    here("reset", 1, Here::Reset),
    here("select", 2, Here::Select),
    here("readonly", 1, Here::ReadOnly),
    here("readwrite", 1, Here::ReadWrite),
    here("asking", 1, Here::Asking),
    here("client", -2, Here::Client),
    here("cluster", -2, Here::Cluster),
    here("command", -1, Here::Command),
    here("config", -2, Here::Config),
    here("info", -1, Here::Info),
    here("role", 1, Here::Role),
    here("wait", 3, Here::Wait),
    here("slowlog", -2, Here::SlowLog),
    CommandSpec { name: "memory", arity: -2, action: CommandAction::Memory },
];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_found_in_any_case_and_stand_there_once() {
        for (index, command) in all().enumerate() {
            let found = find(command.name.to_uppercase().as_bytes()).expect("it is there");
            let first = all().position(|other| other.name == found.name);
            assert_eq!(first, Some(index), "{} stands there twice", command.name);
            assert_eq!(find_numbered(command.name.as_bytes()).map(|(number, _)| number), Some(index));
        }
        assert!(find(b"fly").is_none());
    }

    #[test]
    fn a_command_has_as_many_words_as_it_may() {
        let takes = |name: &[u8]| [1, 2, 3, 4].map(|words| find(name).expect("it is there").takes(words));
        assert_eq!(takes(b"get"), [false, true, false, false]);
        assert_eq!(takes(b"set"), [false, false, true, true]);
    }
}
