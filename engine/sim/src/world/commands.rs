//! The command workload: clients increment counters, take locks that expire, append to lists, and read all of these.
//!
//! Commands have their own keys and are recorded outside the history; `checkers/commands.rs` checks them.
//! Some have a name and are sent again, by a client that got no reply or by another client at the same time.
//! Invariant: the first command of every unnamed write is unique, so it identifies its call in a log.

use ringraft_net::redis::reply;
use ringraft_net::wire::Operation;

use super::World;
use super::load::Freshness;
use crate::checkers::Checked;
use crate::history::ClientCall;
use crate::plan::RunPlan;
use crate::random::Random;

/// Set in the tags of these calls.
pub(crate) const COMMAND: u64 = 1 << 62;

/// The chance that a run sends its first command during the faults.
const LATE_PER_MILLION: u32 = 300_000;
/// The chance that a call repeats an earlier named write.
const AGAIN_PER_MILLION: u32 = 100_000;
/// The chance that a request is followed by a flush, in a plan that has them.
const FLUSH_PER_MILLION: u32 = 3_000;
/// The chance that a call is a transaction, which may reach a limit with its last command.
const TRANSACTION_PER_MILLION: u32 = 100_000;
/// The chance that an increment has a name.
const NAMED_PER_MILLION: u32 = 500_000;
/// How long their answers are kept: longer than a run, also if its clocks gain days.
const KEPT_MS: &str = "3600000000";

/// The generator and the record of all command calls.
pub(crate) struct Commands {
    random: Random,
    pub(crate) calls: Vec<ClientCall>,
    /// The last write with a name.
    named: Vec<Operation>,
    /// The groups below this one were flushed.
    flushed: u32,
    /// When clients begin to send commands.
    from_us: u64,
}

impl Commands {
    pub(crate) fn new(plan: &RunPlan) -> Self {
        // In some runs the groups get their first command only after faults, from leaders that have restarted.
        let begin = &mut Random::stream(plan.seed, "when commands begin");
        let is_late = !plan.is_scenario && begin.chance(LATE_PER_MILLION);
        let from_us = if is_late { begin.between(plan.faults_from_us, plan.faults_until_us) } else { 0 };

        let random = Random::stream(plan.seed, "what commands do");
        Self { random, calls: Vec::new(), named: Vec::new(), flushed: 0, from_us }
    }

    fn next(&mut self) -> Vec<Operation> {
        if !self.named.is_empty() && self.random.chance(AGAIN_PER_MILLION) {
            return self.named.clone();
        }
        let tag = self.random.below(3);
        let [counter, lock, list] = ["n", "l", "q"].map(|name| format!("{{t{tag}}}{name}"));
        let number = (self.calls.len() + 1).to_string();
        if self.random.chance(TRANSACTION_PER_MILLION) {
            // The list grows until it meets the limit of a value, and then stays near it.
            let long_list = format!("{{t{tag}}}b");
            let member = format!("{number:0>width$}", width = 200 + self.random.below(1_400) as usize);
            let dropped = self.random.below(2).to_string();
            return vec![
                command(&["INCRBY", &counter, &number]),
                command(&["LTRIM", &long_list, &dropped, "-1"]),
                command(&["RPUSH", &long_list, &member]),
            ];
        }
        let wait_ms = self.random.magnitude(50, 12_000).to_string();
        let line = match self.random.below(7) {
            0 | 1 => vec!["INCRBY", &counter, &number],
            2 => vec!["SET", &lock, &number, "NX", "PX", &wait_ms],
            3 => vec!["GET", &counter],
            4 => vec!["RPUSH", &list, &number],
            5 => vec!["LRANGE", &list, "0", "-1"],
            _ => vec!["GET", &lock],
        };
        let mut operations = vec![command(&line)];
        if line[0] == "INCRBY" && self.random.chance(NAMED_PER_MILLION) {
            operations.push(command(&["ONCE", &counter, &number, "0", KEPT_MS]));
            self.named.clone_from(&operations);
        }
        operations
    }
}

fn command(words: &[&str]) -> Operation {
    Operation::command(&words.iter().map(|word| word.as_bytes()).collect::<Vec<_>>())
}

impl World {
    /// A client may send a command too.
    pub(crate) fn client_command(&mut self, client: usize) -> Checked {
        if self.now_us() < self.commands.from_us {
            return Ok(());
        }
        let (commands, per_million) = (&mut self.commands, self.plan.commands_per_million);
        let operations =
            if self.plan.flushes && commands.flushed < self.plan.groups && commands.random.chance(FLUSH_PER_MILLION) {
                commands.flushed += 1;
                // What a leader writes to its log for `FLUSHALL`.
                vec![Operation::Command {
                    group: Some(commands.flushed - 1),
                    text: reply::command(&[b"FLUSHKEYS", b"ASYNC"]),
                }]
            } else if per_million > 0 && client < self.plan.load.clients && commands.random.chance(per_million) {
                commands.next()
            } else {
                return Ok(());
            };
        let tag = COMMAND | commands.calls.len() as u64;
        self.hand_over(client, tag, operations, Freshness::LINEARIZABLE, None)
    }
}
