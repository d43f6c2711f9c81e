//! `ringraft transfer`: the leader of a group hands leadership to another node.
//!
//! Invariants: exit code 0 means that the printed node leads. A retry is safe. With `--json`, every result except a
//! usage error is printed as one object.

use std::time::Instant;

use anyhow::Result;
use clap::Args;
use ringraft_net::wire::{AdminCommand, AdminRefusal, AdminReply, AdminRequest, Topology};
use ringraft_tools::admin;
use serde_json::{Value, json};

use crate::command::shared::client::ClusterArgs;
use crate::command::shared::outcome::{CommandOutcome, FAILURE, OUTCOME_UNKNOWN, SUCCESS};

const EXAMPLES: &str = "\
Examples:
  ringraft transfer --dir ./cluster --group 0               to the voter that has most of the log
  ringraft transfer --dir ./cluster --group 0 --to 2
  ringraft transfer --endpoints 10.0.0.1:7100 --group 3 --to 1 --json
  ringraft transfer --dir ./cluster --group 3 --undo        the cluster chooses the leader again

The group is then pinned to its new leader: the cluster leaves it there until that node stops, fails, is slow, lacks disk \
space or memory, or is drained, or until --undo.

Exit code 1: the leadership was not handed over; the message says why. Exit code 5: the connection broke before the \
reply came.";

/// The error code for when none of the given nodes answers.
const NO_ANSWER: &str = "NoAnswer";

/// Hands the leadership of a group to another node; no request is lost.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct TransferLeader {
    #[command(flatten)]
    target: ClusterArgs,
    /// The group.
    #[arg(long)]
    group: u32,
    /// The new leader [default: the reachable voter that has most of the log].
    #[arg(long, value_name = "NODE", value_parser = clap::value_parser!(u64).range(1..))]
    to: Option<u64>,
    /// Lift the pin of an earlier transfer, so that the cluster chooses the leader again.
    #[arg(long, conflicts_with = "to")]
    undo: bool,
}

/// The result of a transfer.
struct TransferReport {
    outcome: CommandOutcome,
    object: Value,
    text: String,
}

impl TransferReport {
    /// A transfer that failed or has an unknown outcome.
    fn not_done(outcome: CommandOutcome, error: &str, message: String, is_retryable: bool) -> Self {
        let object = json!({ "error": error, "message": message, "retryable": is_retryable });
        let text = if outcome == FAILURE { format!("not done: {message}") } else { message };
        Self { outcome, object, text }
    }

    fn of(reply: AdminReply) -> Self {
        match reply {
            AdminReply::Transferred { group, leader, term } => Self {
                outcome: SUCCESS,
                object: json!({ "group": group, "leader": leader, "term": term }),
                text: format!("node {leader} leads group {group} in term {term}"),
            },
            AdminReply::Refused { code, message } => {
                Self::not_done(FAILURE, &format!("{code:?}"), message, code.is_retryable())
            }
            other => Self::not_done(FAILURE, "UnexpectedReply", format!("answered with {other:?}"), false),
        }
    }
}

pub(crate) fn run(arguments: &TransferLeader) -> Result<CommandOutcome> {
    let deadline = Instant::now() + arguments.target.timeout();
    let to = (!arguments.undo).then(|| arguments.to.unwrap_or(0));
    let ending = match arguments.target.topology() {
        Ok(topology) => ask(topology, arguments.group, to, deadline),
        Err(error) => TransferReport::not_done(FAILURE, NO_ANSWER, format!("{error:#}"), true),
    };
    if arguments.target.json {
        println!("{}", ending.object);
    } else if ending.outcome == SUCCESS {
        println!("{}{}", ending.text, if arguments.undo { "; the cluster may move it" } else { "" });
    } else {
        eprintln!("ringraft: {}", ending.text);
    }
    Ok(ending.outcome)
}

/// Asks the group's leader to hand over to node `to`, or to any voter if that is 0. `None` lifts the group's pin
/// instead.
fn ask(topology: Topology, group: u32, to: Option<u64>, deadline: Instant) -> TransferReport {
    if group >= topology.groups {
        let message = format!("there is no group {group}; groups are 0 to {}", topology.groups.saturating_sub(1));
        return TransferReport::not_done(FAILURE, &format!("{:?}", AdminRefusal::UnknownGroup), message, false);
    }
    let request = to.map_or(AdminCommand::Unpin(group).request(), |to| AdminRequest::Transfer { group, to });
    match admin::ask_leader(topology, group, &request, deadline) {
        Ok(Some(reply)) => TransferReport::of(reply),
        Ok(None) => {
            let message = "the connection broke before the answer; `ringraft status` shows who leads";
            TransferReport::not_done(OUTCOME_UNKNOWN, "OutcomeUnknown", message.to_owned(), true)
        }
        Err(error) => TransferReport::not_done(FAILURE, "NoLeader", format!("{error:#}"), true),
    }
}

#[cfg(test)]
mod tests {
    use ringraft_net::wire::NodeInfo;

    use super::*;

    fn topology() -> Topology {
        // Nothing listens at this address.
        let node = NodeInfo { node: 1, addresses: vec!["127.0.0.1:1".to_owned()] };
        Topology { epoch: 1, groups: 2, shards: 1, nodes: vec![node], leaders: vec![None; 2] }
    }

    #[test]
    fn every_ending_has_an_object() {
        for (group, error, retryable) in [(7, "UnknownGroup", false), (1, "NoLeader", true)] {
            let ending = ask(topology(), group, Some(0), Instant::now());
            assert_eq!((ending.outcome, &ending.object["error"]), (FAILURE, &json!(error)));
            assert_eq!(ending.object["retryable"], json!(retryable));
            assert!(ending.object["message"].as_str().is_some_and(|message| message.contains("group")), "{error}");
        }
        let pending =
            TransferReport::of(AdminReply::Refused { code: AdminRefusal::Pending, message: "later".to_owned() });
        assert_eq!(pending.object, json!({ "error": "Pending", "message": "later", "retryable": true }));
        let done = TransferReport::of(AdminReply::Transferred { group: 1, leader: 2, term: 3 });
        assert_eq!((done.outcome, done.object), (SUCCESS, json!({ "group": 1, "leader": 2, "term": 3 })));
    }

    #[test]
    fn a_connection_that_breaks_leaves_the_outcome_open() {
        let ending = TransferReport::not_done(OUTCOME_UNKNOWN, "OutcomeUnknown", "it broke".to_owned(), true);
        assert_eq!((ending.outcome, &ending.object["error"]), (OUTCOME_UNKNOWN, &json!("OutcomeUnknown")));
        assert_eq!(ending.text, "it broke");
    }
}
