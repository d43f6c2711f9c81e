//! Seeded logs of commands on collections of all sizes and forms, and the results that release 0.1.2 gives for them.

use ringraft_net::redis::collection::{Built, Kind};
use ringraft_net::wire::{Operation, OperationResult, OutcomeRef, Request};
use ringraft_raft::GroupId;

use crate::limits::Limits;
use crate::payload::push_request;
use crate::state_machine::StateMachine;

/// Two keys for each kind of collection, and for text.
pub(super) const KEYS: [&str; 10] =
    ["{k}h0", "{k}h1", "{k}l0", "{k}l1", "{k}s0", "{k}s1", "{k}z0", "{k}z1", "{k}t0", "{k}t1"];

/// Commands, in which each lower-case word stands for a choice of [`Draw::word`].
const COMMANDS: &str = "
    HSET h name long, HSET h pairs, HSETNX h name number, HINCRBY h name number, HDEL h names, HGET h name,
    HMGET h names, HLEN h, HSTRLEN h name, HRANDFIELD h number WITHVALUES, HKEYS h,
    LPUSH l names, RPUSH l long name, RPUSHX l names, LPOP l, RPOP l, LPOP l count, RPOP l count, BRPOP l l 0,
    LMPOP 2 l l side COUNT count, LMOVE l l side side, RPOPLPUSH l l, LREM l number name, LSET l number long,
    LINSERT l BEFORE name long, LINSERT l AFTER name name, LTRIM l count -2, LTRIM l 0 -1, LTRIM l number rank,
    LINDEX l number, LRANGE l number count, LPOS l name RANK number COUNT count MAXLEN rank, LLEN l,
    SADD s names, SADD s long, SREM s names, SMOVE s s name, SPOP s, SPOP s count, SCARD s, SISMEMBER s name,
    SMISMEMBER s names, SRANDMEMBER s number, SUNIONSTORE s s s, SINTERCARD 2 s s,
    ZADD z score name, ZADD z score long, ZADD z scores, ZADD z GT CH scores, ZINCRBY z number name, ZREM z names,
    ZPOPMIN z, ZPOPMAX z count, ZREMRANGEBYRANK z count count, ZREMRANGEBYSCORE z bound count,
    ZREMRANGEBYLEX z lex lex, ZSCORE z name, ZMSCORE z names, ZRANK z name, ZREVRANK z name WITHSCORE, ZCARD z,
    ZCOUNT z bound bound, ZLEXCOUNT z lex lex, ZREVRANGE z number count WITHSCORES, ZRANDMEMBER z number,
    ZRANGE z bound bound BYSCORE LIMIT count number, ZRANGE z lex lex BYLEX REV LIMIT number count,
    ZRANGESTORE z z count rank REV, ZUNIONSTORE z 2 z s, ZSCAN z 0 MATCH *77,
    APPEND t long, INCR t, MSET t long t number, GETDEL t, COPY l l REPLACE, RENAME s s, DEL any, HSET any a b,
    PEXPIRE any later, PEXPIRE any later GT, PEXPIREAT any later, PERSIST any";

/// A source of random requests.
pub(super) struct Draw {
    pub(super) state: u64,
    /// The most members of a collection that is set as a whole. Names are drawn from as many.
    pub(super) members: usize,
}

impl Draw {
    pub(super) fn below(&mut self, end: usize) -> usize {
        self.state = self.state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.state >> 33) as usize % end
    }

    fn word(&mut self, pattern: &str) -> String {
        let rank = self.below(self.members);
        let mut several = |patterns: &str| {
            let count = [1, 2, 12][self.below(3)];
            self.line(&vec![patterns; count].join(" "))
        };
        match pattern {
            "names" => several("name"),
            "pairs" => several("name number"),
            "scores" => several("score name"),
            "h" | "l" | "s" | "z" | "t" => format!("{{k}}{pattern}{}", self.below(2)),
            "any" => KEYS[self.below(KEYS.len())].into(),
            "name" => format!("m{rank:05}"),
            "long" => "x".repeat(1 + self.below(400)),
            "count" => self.below(4).to_string(),
            "number" => (self.below(7) as i64 - 3).to_string(),
            "rank" => rank.to_string(),
            "score" if self.below(8) == 0 => ["-0", "inf", "-inf"][self.below(3)].into(),
            "score" => (rank / 2).to_string(),
            "bound" => ["", "("][self.below(2)].to_owned() + &self.word("score"),
            "lex" => ["[", "("][self.below(2)].to_owned() + &self.word("name"),
            "side" => ["LEFT", "RIGHT"][self.below(2)].into(),
            "later" => (1_000_000 + 1_000 * rank).to_string(),
            literal => literal.into(),
        }
    }

    fn line(&mut self, patterns: &str) -> String {
        patterns.split_whitespace().map(|pattern| self.word(pattern)).collect::<Vec<_>>().join(" ")
    }

    /// One command, or up to `count_max` of them.
    pub(super) fn commands(&mut self, count_max: usize) -> Vec<Operation> {
        let all: Vec<_> = COMMANDS.split(',').collect();
        let count = if self.below(2) == 0 { 1 } else { 1 + self.below(count_max) };
        let draw = |_| {
            let patterns = all[self.below(all.len())];
            command(&self.line(patterns))
        };
        (0..count).map(draw).collect()
    }

    /// A put of a whole collection. With `has_flaws` it may be one that no command would build.
    pub(super) fn put(&mut self, has_flaws: bool) -> Operation {
        let key = self.below(8);
        let kind = [Kind::Hash, Kind::List, Kind::Set, Kind::Sorted][key / 2];
        let mut value = Built::new(kind).value().to_vec();
        let score_step = self.below(2);
        let flaw = if has_flaws { self.below(12) } else { usize::MAX };
        for rank in 0..self.below(self.members + 1) {
            let has = |wanted| flaw == wanted && rank % 3 == 1;
            value.extend_from_slice(if has(0) { &[0x86, 0] } else { &[6] });
            value.extend(format!("m{:05}", if has(1) { rank - 1 } else { rank }).bytes());
            let score = match () {
                () if has(2) => f64::NAN,
                () if has(3) => -1.0,
                () => (rank.div_ceil(2) * score_step) as f64,
            };
            match kind {
                Kind::Sorted if !has(4) => value.extend([&[8][..], &score.to_le_bytes()].concat()),
                Kind::Sorted | Kind::Hash => value.extend([1, b'0' + (rank % 10) as u8]),
                Kind::List | Kind::Set => {}
            }
        }
        if flaw == 5 {
            value.push([0, 7, 0x80][self.below(3)]);
        }
        Operation::Put { key: KEYS[key].into(), value }
    }

    /// Mostly commands, and now and then a put.
    pub(super) fn request(&mut self, commands_max: usize) -> Vec<Operation> {
        if self.below(4) == 0 { vec![self.put(true)] } else { self.commands(commands_max) }
    }
}

pub(super) fn command(line: &str) -> Operation {
    Operation::command(&line.split(' ').map(str::as_bytes).collect::<Vec<_>>())
}

/// Applies one entry of a term. A request that is refused has no results.
pub(super) fn apply(machine: &mut StateMachine, term: u64, requests: &[Vec<Operation>]) -> Vec<Vec<OperationResult>> {
    let mut payload = Vec::new();
    for operations in requests {
        let mut archive = Vec::new();
        Request { operations: operations.clone(), ..Request::default() }.append_to(&mut archive);
        push_request(&mut payload, &archive);
    }
    let mut all = Vec::new();
    let applied = machine.apply_entry(machine.last_applied() + 1, term, &payload, |_, outcome| match outcome {
        OutcomeRef::Done(results) => all.push(results.iter().map(|result| OperationResult::from(*result)).collect()),
        _ => all.push(Vec::new()),
    });
    applied.unwrap();
    assert_eq!(machine.digest(), machine.recompute_digest());
    all
}

/// A hash of all replies and states of a seeded log. `first` is the request that it begins with.
pub(super) fn hashes_of_logs(first: &Operation) -> [u64; 3] {
    [(6, 600, 4_000, 6), (300, 5_000, 2_000, 12), (30_000, 1 << 20, 25, 300)].map(
        |(members, value_bytes_max, entries, commands_max)| {
            let limits = Limits { value_bytes_max, answer_bytes_max: 2 * value_bytes_max, ..Limits::default() };
            let mut machine = StateMachine::new(GroupId(0), limits);
            apply(&mut machine, 1, &[vec![first.clone()]]);
            let mut draw = Draw { state: 1, members };
            let mut hash = 0;
            for _ in 0..entries {
                let requests: Vec<_> = (0..6).map(|_| draw.request(commands_max)).collect();
                for result in apply(&mut machine, 1, &requests).concat() {
                    if let OperationResult::Reply(reply) = result {
                        hash = xxhash_rust::xxh3::xxh3_64_with_seed(&reply, hash);
                    }
                }
                hash ^= machine.digest().hash;
            }
            hash
        },
    )
}

#[test]
fn logs_of_protocol_9_give_the_replies_and_states_of_release_0_1_2() {
    assert_eq!(
        hashes_of_logs(&Operation::Clock { unix_ms: 1 }),
        [8_187_688_089_190_916_280, 5_976_120_452_789_119_177, 14_674_264_339_010_845_500]
    );
}
