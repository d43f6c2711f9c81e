//! Idempotent requests. A final command `ONCE key name mark ms` names a request, so that it takes effect once however
//! often it is sent.
//!
//! ```text
//!   INCR a, ONCE a name mark ms     the first time   ──▶ 7, nothing     the answer is kept under the name for `ms`
//!                                   again            ──▶ -, [version, mark, 7]     nothing is done
//! ```
//!
//! | the first request | what is kept behind its version and mark |
//! |---|---|
//! | ran its commands | their replies, each as a string |
//! | ran them, and the replies are too long | nothing if it has changed a key, else one null |
//! | failed at a check | two integers: the position of that check, and the version that it found |
//!
//! Invariants: a request is not done again while its answer is kept; a kept answer expires by the time of the log and
//! has the same size limit as any value. Under the rules before protocol 12, a request that has changed nothing leaves
//! no answer. All of this is part of the log's format. The client defines the meaning of `mark`; ours uses it to
//! distinguish requests.

use ringraft_net::redis::{Version, reply, strings};
use ringraft_net::wire::{ArchivedRequest, OperationRef, OperationResult};

use super::{Content, Keyspace, numbers};

/// If an answer is longer than this, only its version and mark are kept.
const KEPT_BYTES_MAX: usize = 64 << 10;

/// The encoded prefix of the command, as the gateway's client writes it.
const BEGINNING: &[u8] = b"*5\r\n$4\r\nONCE\r\n";

/// The key prefix under which answers are stored.
pub(crate) const KEY_PREFIX: &[u8] = b"\0ringraft/once/";

/// A parsed `ONCE` command.
pub(in super::super) struct Once<'a> {
    /// Where the first answer is stored.
    pub(in super::super) key: Vec<u8>,
    mark: &'a [u8],
    wait_ms: u64,
}

impl<'a> Once<'a> {
    /// The command at the end of a request, if it has one.
    #[inline]
    pub(in super::super) fn of(request: &'a ArchivedRequest) -> Option<Self> {
        match request.operations().last() {
            Some(OperationRef::Command { text, .. }) if text.starts_with(BEGINNING) => Self::read(text),
            _ => None,
        }
    }

    fn read(text: &'a [u8]) -> Option<Self> {
        let mut words = strings(text)?.skip(2);
        let (name, mark, wait_ms) = (words.next()?, words.next()?, words.next()?);
        let wait_ms = numbers::integer(wait_ms).ok().filter(|wait_ms| *wait_ms > 0)?.unsigned_abs();
        Some(Self { key: [KEY_PREFIX, name].concat(), mark, wait_ms })
    }

    /// Keeps the answer of a request whose checks have held.
    pub(in super::super) fn keep(&self, keys: &mut Keyspace<'_>, results: &[OperationResult], has_changed: bool) {
        let replies = results.iter().filter_map(|result| match result {
            OperationResult::Reply(reply) => Some(&reply[..]),
            _ => None,
        });
        let mut answer = self.begin_answer(keys.version, replies.clone().count());
        for text in replies {
            reply::bulk(&mut answer, text);
        }

        // Without the replies, the client still has to learn whether its conditional write has taken effect.
        if answer.len() > KEPT_BYTES_MAX.min(keys.value_bytes_max) {
            answer = self.begin_answer(keys.version, usize::from(!has_changed));
            if !has_changed {
                reply::null(&mut answer, Version::Three);
            }
        }
        self.store(keys, &answer);
    }

    /// Keeps the answer of a request whose check at `position` has found another version.
    pub(in super::super) fn keep_failed_check(&self, keys: &mut Keyspace<'_>, position: usize, found: u64) {
        let mut answer = self.begin_answer(keys.version, 2);
        reply::integer(&mut answer, position as i64);
        reply::integer(&mut answer, found.cast_signed());
        self.store(keys, &answer);
    }

    /// The beginning of an answer, which `more` elements must follow.
    fn begin_answer(&self, version: u64, more: usize) -> Vec<u8> {
        let mut out = Vec::new();
        reply::array(&mut out, 2 + more);
        reply::integer(&mut out, version.cast_signed());
        reply::bulk(&mut out, self.mark);
        out
    }

    fn store(&self, keys: &mut Keyspace<'_>, answer: &[u8]) {
        keys.written_bytes += answer.len();
        keys.store.count_work(answer.len());

        let expires_ms = Some(keys.store.now_ms().saturating_add(self.wait_ms));
        keys.store.set(&self.key, Content { value: answer, expires_ms }, keys.version);
    }
}

#[cfg(test)]
mod tests {
    use ringraft_net::redis::Value;
    use ringraft_net::wire::{Operation, Outcome};

    use super::super::tests::Group;
    use super::*;

    /// Sends each line as a command, followed by `ONCE`. Returns the commands' results and the reply to `ONCE`.
    fn send(group: &mut Group, name: &str, lines: &[&str]) -> (Vec<OperationResult>, Value) {
        let command = |line: &str| Operation::command(&line.split(' ').map(str::as_bytes).collect::<Vec<_>>());
        let last = format!("ONCE a {name} 7 1000");
        let Outcome::Done(mut results) = group.apply(lines.iter().copied().chain([&last[..]]).map(command).collect())
        else {
            panic!("refused");
        };
        let Some(OperationResult::Reply(last)) = results.pop() else { panic!("no reply") };
        (results, Value::parse(&last).expect("a reply"))
    }

    fn reply(text: &str) -> OperationResult {
        OperationResult::Reply(text.as_bytes().to_vec())
    }

    #[test]
    fn what_comes_again_is_not_done_again_and_gets_the_first_answer() {
        let mut group = Group::new();
        let lines = ["INCRBY a 5", "GET a"];
        let given = [reply(":5\r\n"), reply("$1\r\n5\r\n")];
        let (first, kept) = send(&mut group, "n", &lines);
        assert_eq!((&first[..], kept), (&given[..], Value::Null));
        let (again, kept) = send(&mut group, "n", &lines);
        assert_eq!(again, vec![OperationResult::NotApplied; 2]);
        let Value::List(kept) = kept else { panic!("{kept:?}") };
        assert!(matches!(kept[..], [Value::Integer(_), Value::Bytes(_), ..]) && kept[1] == Value::Bytes(b"7".to_vec()));
        assert_eq!(kept[2..4], [Value::Bytes(b":5\r\n".to_vec()), Value::Bytes(b"$1\r\n5\r\n".to_vec())]);
        assert_eq!(group.run("GET a"), Value::Bytes(b"5".to_vec()));
        assert_eq!(group.run("DBSIZE"), Value::Integer(1), "answers are no keys of users");
        assert_eq!(send(&mut group, "other", &lines).1, Value::Null);
        group.pass(999);
        assert_ne!(send(&mut group, "n", &lines).1, Value::Null);
        group.pass(1);
        assert_eq!(send(&mut group, "n", &lines).1, Value::Null, "its time has passed");
    }

    #[test]
    fn what_changed_nothing_is_not_done_later() {
        for line in ["LPOP a", "DEL a", "SET a y XX", "RENAME a b", "SETRANGE a 999 x"] {
            let mut group = Group::of_protocol_12();
            let (first, _) = send(&mut group, "n", &[line]);
            let [OperationResult::Reply(first)] = &first[..] else { panic!("{first:?}") };
            group.run("RPUSH a job");

            let (_, Value::List(kept)) = send(&mut group, "n", &[line]) else { panic!("{line} was done again") };
            assert_eq!(kept[2..], [Value::Bytes(first.clone())], "{line}");
            assert_eq!(group.run("LLEN a"), Value::Integer(1), "{line}");
        }
    }

    #[test]
    fn a_long_answer_still_says_that_nothing_has_changed() {
        let mut group = Group::of_protocol_12();
        group.put(b"a", vec![b'x'; 90]);
        send(&mut group, "n", &["SET a y NX GET"]);
        let (_, Value::List(kept)) = send(&mut group, "n", &["SET a y NX GET"]) else { panic!("nothing was kept") };
        assert_eq!(kept[2..], [Value::Null]);
    }

    #[test]
    fn under_older_rules_what_changed_nothing_may_come_again() {
        let mut group = Group::new();
        group.run("SET a x");
        for line in ["INCR a", "GET a", "SET a y IFEQ z GET", "DEL b"] {
            for _ in 0..2 {
                assert_eq!(send(&mut group, "n", &[line]).1, Value::Null, "{line}");
            }
        }
        group.run("SET a 1");
        assert_eq!(send(&mut group, "n", &["INCR a"]).0, [reply(":2\r\n")]);
        assert_ne!(send(&mut group, "n", &["INCR a"]).1, Value::Null);
    }

    #[test]
    fn flushkeys_keeps_the_answers_for_their_time_and_flushall_does_not() {
        let mut group = Group::new();
        assert_eq!(send(&mut group, "n", &["INCR a"]).1, Value::Null);
        group.run("SET b 1 PX 500");
        group.run("FLUSHKEYS ASYNC");
        assert_ne!(send(&mut group, "n", &["INCR a"]).1, Value::Null);
        assert_eq!(group.run("DBSIZE"), Value::Integer(0));
        group.pass(1_000);
        assert_eq!(send(&mut group, "n", &["INCR a"]).1, Value::Null, "its time has passed");
        group.run("FLUSHALL");
        assert_eq!(send(&mut group, "n", &["INCR a"]).1, Value::Null, "logs of protocol 6 keep their meaning");
    }

    #[test]
    fn a_long_answer_is_not_kept() {
        let mut group = Group::new();
        let lines = ["SET a xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx", "GET a", "GET a"];
        assert_eq!(send(&mut group, "n", &lines).1, Value::Null);
        let (_, Value::List(kept)) = send(&mut group, "n", &lines) else { panic!("nothing was kept") };
        assert_eq!(kept.len(), 2, "{kept:?}");
    }

    #[test]
    fn alone_it_does_nothing() {
        let mut group = Group::new();
        assert_eq!(send(&mut group, "n", &[]).1, Value::Null);
        assert!(matches!(group.run("ONCE a n 7 -1"), Value::Error(_)));
    }
}
