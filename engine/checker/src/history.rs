//! The clients' requests and replies: the input of every check of client-visible behaviour.
//!
//! The clients of the simulator and of the chaos runner write it. `linearizability` and the exactly-once checker read
//! it.
//!
//! Invariants: `invoked <= returned`. There is one `ClientCall` per logical request, however often it was retried.
//! Calls of one client may overlap.

use ringraft_net::wire::{Consistency, Operation, OperationResult, Position};

/// All calls of a run.
#[derive(Clone, Debug, Default)]
pub struct History {
    /// In any order.
    pub calls: Vec<ClientCall>,
}

/// One request of a client, from invocation to answer.
#[derive(Clone, Debug)]
pub struct ClientCall {
    /// Which client, from 0.
    pub client: u32,
    /// When the client library got the request, on the run's single clock (microseconds or finer: only the order
    /// matters).
    pub invoked: u64,
    /// The operations. They are atomic and belong to one group.
    pub operations: Vec<Operation>,
    /// The consistency level of a read.
    pub consistency: Consistency,
    /// How it ended; `None`: the run was over first, so the outcome is unknown.
    pub ended: Option<Ended>,
}

/// The end of a call.
#[derive(Clone, Debug)]
pub struct Ended {
    /// The time of the return.
    pub returned: u64,
    /// The result.
    pub outcome: CallOutcome,
}

/// How a call ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CallOutcome {
    /// The call took effect exactly once, between invocation and return.
    Done {
        /// The position in the group's log, according to the reply.
        position: Position,
        /// One for each operation.
        results: Vec<OperationResult>,
    },
    /// The call certainly had no effect.
    Failed,
    /// The call may have taken effect once, at any time after its invocation, even after the return.
    Unknown,
}
