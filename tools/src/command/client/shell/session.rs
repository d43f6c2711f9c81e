//! Executes the shell's commands, one at a time, with one client.

use std::io::{self, IsTerminal};
use std::time::{Duration, Instant};

use anyhow::{Result, anyhow, bail, ensure};
use ringraft_client::tokio::Client;
use ringraft_client::{RangeQuery, Ttl, result_of_commands, write_as_commands};
use ringraft_engine::state_machine::RESERVED;
use ringraft_net::wire::{AdminRequest, Consistency, Operation, OperationResult};
use ringraft_tools::admin::{self, Changed, Goal, TopologyPoller};
use ringraft_tools::checked_change;
use ringraft_tools::output;
use serde_json::{Value, json};

use super::line::{self, ShellCommand};
use crate::command::admin::change::{refused, shard_addresses};
use crate::command::admin::settle::settled_status;
use crate::command::admin::status::{self as status_command, Roster, ViewArgs};
use crate::command::client::get;
use crate::command::client::list::{self, Listing};
use crate::command::client::stored::StoredKeys;
use crate::command::shared::bytes::escaped;
use crate::command::shared::client::{self, ClusterArgs, OperationAnswer};
use crate::command::shared::outcome::{
    CommandOutcome, FAILURE, NOT_FOUND, OUTCOME_UNKNOWN, SUCCESS, is_outcome_unknown,
};
use crate::command::shared::removal::remove;

/// Longest wait until a change of nodes is complete.
const CHANGE_TIMEOUT: Duration = Duration::from_secs(600);

/// A shell's connection to its cluster.
pub(super) struct ShellSession<'a> {
    target: &'a ClusterArgs,
    runtime: client::ClientRuntime,
    client: Client,
}

impl<'a> ShellSession<'a> {
    /// Finds the cluster.
    pub(super) fn connect(target: &'a ClusterArgs) -> Result<Self> {
        let runtime = client::runtime()?;
        let client = runtime.block_on(client::connect(target))?;
        Ok(Self { target, runtime, client })
    }

    /// The cluster in one sentence.
    pub(super) fn greeting(&self) -> String {
        let Ok(info) = self.runtime.block_on(self.client.info()) else { return String::from("Connected.") };
        format!("A cluster of {} node(s) and {} group(s).", info.nodes.len(), info.groups)
    }

    /// Reports a line that is not a valid command.
    pub(super) fn mistake(&self, problem: &str) -> CommandOutcome {
        self.fail(&anyhow!("{problem}"))
    }

    /// Runs a command and prints the result. `sure` prompts for confirmation before all keys are deleted.
    pub(super) fn run(&self, parsed: ShellCommand, sure: impl FnMut(&str) -> bool) -> CommandOutcome {
        let makes_a_change = parsed.makes_a_change();
        let run = || self.execute(parsed, sure).unwrap_or_else(|error| self.fail(&error));
        if makes_a_change { output::of_a_change(run) } else { run() }
    }

    fn fail(&self, error: &anyhow::Error) -> CommandOutcome {
        if self.target.json {
            self.print(|| json!({ "error": format!("{error:#}") }), "");
        } else {
            eprintln!("ringraft: {}", escaped(&format!("{error:#}")));
        }
        if is_outcome_unknown(error) { OUTCOME_UNKNOWN } else { FAILURE }
    }

    fn execute(&self, parsed: ShellCommand, sure: impl FnMut(&str) -> bool) -> Result<CommandOutcome> {
        match parsed {
            ShellCommand::Nothing | ShellCommand::Exit => Ok(SUCCESS),
            ShellCommand::Set { key, value } => {
                if key == "--ttl" || value.split(' ').any(|word| word == "--ttl") {
                    eprintln!(
                        "ringraft: warning: `set` stores --ttl as data; to let a key expire, use `put` with --ttl"
                    );
                }
                self.set(key, value)
            }
            ShellCommand::Put { key, value, ttl_ms: None } => self.set(key, value),
            ShellCommand::Put { key, value, ttl_ms: Some(ttl_ms) } => self.set_expiring(key, value, ttl_ms),
            ShellCommand::List { prefix } => self.list(prefix),
            ShellCommand::Version => {
                let version = env!("CARGO_PKG_VERSION");
                self.print(|| json!({ "version": version }), &format!("ringraft {version}"));
                Ok(SUCCESS)
            }
            ShellCommand::Get { key } => self.get(&key),
            ShellCommand::Delete { key } => {
                let answer = self.ask(Operation::Delete { key: key.into_bytes() })?;
                let OperationResult::Deleted { existed } = answer.result else { return Err(answer.unexpected()) };
                let text = if existed { "OK" } else { "not found" };
                self.print(|| answer.with_position(json!({ "existed": existed })), text);
                Ok(if existed { SUCCESS } else { NOT_FOUND })
            }
            ShellCommand::Clean { sure: said } => self.clean(said, sure),
            ShellCommand::AddServer { node, address } => {
                let shards = self.target.topology()?.shards;
                let addresses = shard_addresses(std::slice::from_ref(&address), shards)?;
                self.change(&AdminRequest::AddNode { node, addresses, instance: 0 })
            }
            ShellCommand::RemoveServer { node } => self.change(&AdminRequest::RemoveNode { node }),
            ShellCommand::Status => {
                let addresses = self.target.all_addresses()?;
                let roster = Roster::of(self.target)?;
                let status = settled_status(&addresses, self.target.timeout());
                status_command::print(&status, &roster, ViewArgs::WITH_GROUPS, self.target.json)
            }
            ShellCommand::Help { command } => match line::help(command.as_deref()) {
                Ok(text) => {
                    print!("{text}");
                    Ok(SUCCESS)
                }
                Err(problem) => bail!(problem),
            },
        }
    }

    fn ask(&self, operation: Operation) -> Result<OperationAnswer> {
        self.runtime.block_on(client::request(
            &self.client,
            operation,
            Consistency::Linearizable,
            0,
            self.target.timeout(),
        ))
    }

    fn set(&self, key: String, value: String) -> Result<CommandOutcome> {
        let answer = self.ask(Operation::Put { key: key.into_bytes(), value: value.into_bytes() })?;
        let OperationResult::Put { replaced } = answer.result else { return Err(answer.unexpected()) };
        self.print(|| answer.with_position(json!({ "replaced": replaced })), "OK");
        Ok(SUCCESS)
    }

    fn set_expiring(&self, key: String, value: String, ttl_ms: u64) -> Result<CommandOutcome> {
        let write = Operation::Put { key: key.into_bytes(), value: value.into_bytes() };
        let ttl = Ttl::After(Duration::from_millis(ttl_ms));
        let operations = write_as_commands(&write, Some(ttl)).map_err(|problem| anyhow!("not done: {problem}"))?;
        let timeout = Some(self.target.timeout());
        let reply = self.runtime.block_on(async {
            let reply = self.client.request_within(operations, Consistency::Linearizable, timeout).await;
            client::explained(&self.client, reply).await
        })?;
        let result = result_of_commands(&write, &reply.value).map_err(|problem| anyhow!("not done: {problem}"))?;
        let answer = OperationAnswer { result, position: reply.position };
        if !matches!(answer.result, OperationResult::Compared { swapped: true, .. }) {
            return Err(answer.unexpected());
        }
        self.print(|| answer.with_position(json!({ "version": answer.version() })), "OK");
        Ok(SUCCESS)
    }

    fn list(&self, prefix: Option<String>) -> Result<CommandOutcome> {
        let listing = Listing::of_prefix(prefix);
        let last_before_more = self.runtime.block_on(list::print(&self.client, &listing, self.target.json))?;
        if last_before_more.is_some() && !self.target.json {
            eprintln!("ringraft: there are more keys; give a longer prefix, or use `ringraft list --limit 0`");
        }
        Ok(SUCCESS)
    }

    /// Deletes every key. `said` means that the user has already confirmed.
    /// The cluster's own keys stay, and keys written meanwhile may survive.
    fn clean(&self, said: bool, mut sure: impl FnMut(&str) -> bool) -> Result<CommandOutcome> {
        if !said && !sure("This deletes every key of the cluster for good. Are you sure?") {
            bail!("nothing was deleted: answer yes at a terminal, or use `clean --yes`");
        }
        let (removed, failed) =
            self.runtime.block_on(remove(&self.client, RangeQuery::default(), |key| !key.starts_with(RESERVED)))?;
        self.print(|| json!({ "removed": removed, "failed": failed }), &format!("{removed} key(s) are removed"));
        if failed > 0 {
            eprintln!("ringraft: {failed} key(s) could not be deleted; run clean again");
            return Ok(FAILURE);
        }
        Ok(SUCCESS)
    }

    /// Prints a JSON object or a line of text.
    fn print(&self, object: impl FnOnce() -> Value, text: &str) {
        let line = if self.target.json { object().to_string() } else { text.to_owned() };
        println!("{}", if io::stdout().is_terminal() { escaped(&line) } else { line });
    }

    fn get(&self, key: &str) -> Result<CommandOutcome> {
        let stored_keys = StoredKeys::new(&self.client, Consistency::Linearizable, 0);
        let (found, position) = self
            .runtime
            .block_on(async { client::explained(&self.client, stored_keys.get(key.as_bytes()).await).await })?;

        let text =
            found.as_ref().map_or_else(|| "not found".into(), |stored| String::from_utf8_lossy(&stored.item.value));
        self.print(|| get::object(key, found.as_ref(), position), &text);
        Ok(if found.is_some() { SUCCESS } else { NOT_FOUND })
    }

    fn change(&self, request: &AdminRequest) -> Result<CommandOutcome> {
        let endpoints = self.target.endpoints()?;
        if let Changed::Refused(reply) =
            checked_change::request(&endpoints, request, Instant::now() + self.target.timeout())?
        {
            return Ok(refused(&reply, self.target.json));
        }
        let deadline = Instant::now() + CHANGE_TIMEOUT;
        let complete = admin::wait_for(&mut TopologyPoller::new(&endpoints), &Goal::of(request), deadline, |line| {
            eprintln!("{line}");
        })?;
        ensure!(
            complete,
            "the change is not complete after {} s; the cluster continues with it",
            CHANGE_TIMEOUT.as_secs()
        );
        self.print(|| json!({ "complete": true }), "done");
        Ok(SUCCESS)
    }
}
