//! The key commands that replicas execute: their names, key positions, and whether their replies reveal values.
//!
//! The log stores such a command as the client sent it. Its behaviour is therefore part of the log format: replicas of
//! two releases must execute it identically. A new command needs a new peer protocol version, and a leader accepts
//! it only when all members understand it. A wrong result is corrected before the log, in [`super::respell`].

use super::collection::Kind;
use super::command::{Strings, Words, strings};

/// Longest wait of a command that blocks, in seconds.
const WAIT_S_MAX: f64 = 1e9;

/// What a command does with its keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Class {
    /// Only reads.
    Read,
    /// Writes, and has a short reply.
    Write,
    /// Writes, and returns previous values.
    Exchange,
}

/// Identifies a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(missing_docs, reason = "the names of the commands")]
pub enum Verb {
    Append,
    BLMove,
    BLMPop,
    BLPop,
    BRPop,
    BRPopLPush,
    BZMPop,
    BZPopMax,
    BZPopMin,
    Copy,
    DbSize,
    Decr,
    DecrBy,
    Del,
    DelEx,
    DelIfEq,
    Exists,
    Expire,
    ExpireAt,
    ExpireTime,
    Expiries,
    FlushAll,
    FlushKeys,
    Get,
    GetDel,
    GetEx,
    GetRange,
    GetSet,
    HDel,
    HExists,
    HGet,
    HGetAll,
    HIncrBy,
    HIncrByFloat,
    HKeys,
    HLen,
    HMGet,
    HMSet,
    HRandField,
    HScan,
    HSet,
    HSetNx,
    HStrLen,
    HVals,
    Incr,
    IncrBy,
    IncrByFloat,
    Keys,
    LIndex,
    LInsert,
    LLen,
    LMove,
    LMPop,
    LPop,
    LPos,
    LPush,
    LPushX,
    LRange,
    LRem,
    LSet,
    LTrim,
    MGet,
    MSet,
    MSetNx,
    Once,
    Persist,
    PExpire,
    PExpireAt,
    PExpireTime,
    PSetEx,
    PTtl,
    RandomKey,
    Rename,
    RenameNx,
    RPop,
    RPopLPush,
    RPush,
    RPushX,
    SAdd,
    Scan,
    SCard,
    SDiff,
    SDiffStore,
    Set,
    SetEx,
    SetNx,
    SetRange,
    SInter,
    SInterCard,
    SInterStore,
    SIsMember,
    SMembers,
    SMIsMember,
    SMove,
    SPop,
    SRandMember,
    SRem,
    SScan,
    StrLen,
    SUnion,
    SUnionStore,
    Ttl,
    Type,
    Watch,
    WatchKeys,
    ZAdd,
    ZCard,
    ZCount,
    ZDiff,
    ZDiffStore,
    ZIncrBy,
    ZInter,
    ZInterCard,
    ZInterStore,
    ZLexCount,
    ZMPop,
    ZMScore,
    ZPopMax,
    ZPopMin,
    ZRandMember,
    ZRange,
    ZRangeByLex,
    ZRangeByScore,
    ZRangeStore,
    ZRank,
    ZRem,
    ZRemRangeByLex,
    ZRemRangeByRank,
    ZRemRangeByScore,
    ZRevRange,
    ZRevRangeByLex,
    ZRevRangeByScore,
    ZRevRank,
    ZScan,
    ZScore,
    ZUnion,
    ZUnionStore,
}

/// A command about keys.
#[derive(Clone, Copy, Debug)]
pub struct Command {
    /// Its name in lower case.
    pub name: &'static str,
    /// Number of words, including the name. A negative number is a minimum.
    pub arity: i32,
    /// Index of the first key, index of the last (-1 is the last word), and step. All 0 if no key has a fixed index.
    pub keys: (i32, i32, i32),
    /// Index of the word that gives the number of keys after it; 0 if there is none.
    pub counted: i32,
    /// The command's identifier.
    pub verb: Verb,
    /// The peer protocol version that introduced the command; 0 if every peer knows it.
    pub since: u16,
    class: Class,
    /// The reply reveals no values, so write permission without read permission is enough.
    is_blind: bool,
}

impl Command {
    /// Whether the command accepts this number of words.
    #[must_use]
    pub fn takes(&self, words: usize) -> bool {
        let least = self.arity.unsigned_abs() as usize;
        if self.arity < 0 { words >= least } else { words == least }
    }

    /// Whether it changes nothing.
    #[must_use]
    pub fn reads(&self) -> bool {
        self.class == Class::Read
    }

    /// Whether the command names no key and applies to a whole group.
    #[must_use]
    pub fn is_about_group(&self) -> bool {
        self.keys.0 == 0 && self.counted == 0
    }

    /// Whether the command waits until one of its keys has members. Each execution either pops or finds nothing.
    #[must_use]
    pub fn blocks(&self) -> bool {
        use Verb::{BLMPop, BLMove, BLPop, BRPop, BRPopLPush, BZMPop, BZPopMax, BZPopMin};
        matches!(self.verb, BLMPop | BLMove | BLPop | BRPop | BRPopLPush | BZMPop | BZPopMax | BZPopMin)
    }

    const fn counted(self, counted: i32) -> Self {
        Self { counted, ..self }
    }

    /// The command's class, given its arguments.
    pub fn class<'a>(&self, words: impl Iterator<Item = &'a [u8]>) -> Class {
        let is_exchange = self.verb == Verb::Set && returns_value(words);
        if is_exchange { Class::Exchange } else { self.class }
    }

    /// Whether the command would set a string that is taken for a collection afterwards.
    ///
    /// Whoever takes the command from a client refuses it then. Replicas cannot: scripts and writes with a time to live
    /// put whole collections into the log as `SET`.
    pub fn forges_collection<'a>(&self, mut words: impl Iterator<Item = &'a [u8]>) -> bool {
        let is_collection = |value: &[u8]| Kind::of(value).is_some();
        match self.verb {
            Verb::Set | Verb::SetNx | Verb::GetSet => words.nth(2).is_some_and(is_collection),
            Verb::SetEx | Verb::PSetEx => words.nth(3).is_some_and(is_collection),
            Verb::MSet | Verb::MSetNx => words.skip(2).step_by(2).any(is_collection),
            _ => false,
        }
    }
}

/// Whether the options of a `SET` reveal anything about the previous value.
fn returns_value<'a>(words: impl Iterator<Item = &'a [u8]>) -> bool {
    let mut options = words.skip(3);
    options.any(|option| [&b"GET"[..], b"IFEQ"].iter().any(|name| option.eq_ignore_ascii_case(name)))
}

/// Looks up a command by name, ignoring case.
#[must_use]
pub fn find(name: &[u8]) -> Option<&'static Command> {
    let mut bucket = home_of(name)?;
    loop {
        let command = BY_NAME[bucket]?;
        // Command names contain only letters, and setting bit 0x20 converts an ASCII letter to lower case.
        if command.name.len() == name.len() && command.name.bytes().zip(name).all(|(own, given)| own == given | 0x20) {
            return Some(command);
        }
        bucket = (bucket + 1) % BUCKETS;
    }
}

/// The position of a command in [`COMMANDS`]; `None` for a hidden one.
#[inline]
#[must_use]
pub fn number_of(command: &Command) -> Option<usize> {
    COMMANDS.element_offset(command)
}

/// The number of buckets of [`BY_NAME`], a power of two.
const BUCKETS: usize = 512;

/// The commands by name, in a hash table with linear probing. Each command is looked up about ten times while it is
/// processed, so a lookup must be cheap.
static BY_NAME: [Option<&Command>; BUCKETS] = {
    let (mut table, mut rest) = ([None; BUCKETS], COMMANDS);
    while let [command, others @ ..] = rest {
        let mut bucket = home_of(command.name.as_bytes()).expect("a name has three letters");
        while table[bucket].is_some() {
            bucket = (bucket + 1) % BUCKETS;
        }
        table[bucket] = Some(command);
        rest = others;
    }
    table
};

/// The first bucket to probe for a name: a multiplicative hash of its length and its first two and last letters.
const fn home_of(name: &[u8]) -> Option<usize> {
    let [first, second, .., last] = *name else { return None };
    let letters = u32::from_le_bytes([first, second, last, name.len() as u8]) | 0x20_2020;
    Some((letters.wrapping_mul(0x9e37_79b9) >> (u32::BITS - BUCKETS.ilog2())) as usize)
}

/// `ONCE key name mark ms`, as the last command, makes a request idempotent. Gateways add it on behalf of their
/// clients. It is hidden from Redis clients and scripts, and does nothing by itself.
static ONCE: Command = write("once", 5, ONE, Verb::Once);

/// `FLUSHKEYS` is `FLUSHALL`, but keeps the answers of `ONCE`. It is hidden from Redis clients and scripts.
pub static FLUSH_KEYS: Command = blind("flushkeys", -1, GROUP, Verb::FlushKeys);

/// `WATCHKEYS` is `WATCH` for the log. An absent key gets a version too, which it loses if it is ever created. The command
/// changes no key of a client, so it counts as a read.
pub static WATCH_KEYS: Command = Command { since: 12, ..read("watchkeys", -2, ALL, Verb::WatchKeys) };

/// `EXPIRIES` reads the versions and expiry times of many keys, for an export. It is hidden from Redis clients and scripts.
static EXPIRIES: Command = Command { since: 12, ..read("expiries", -2, ALL, Verb::Expiries) };

/// The commands that replicas execute, but that Redis clients and scripts do not see. They are written in upper case.
static HIDDEN: &[&Command] = &[&EXPIRIES, &FLUSH_KEYS, &WATCH_KEYS];

/// Like [`find`], for a command that a replica executes.
#[must_use]
pub fn find_logged(name: &[u8]) -> Option<&'static Command> {
    let is_named =
        |command: &&Command| command.name.bytes().map(|byte| byte.to_ascii_uppercase()).eq(name.iter().copied());
    find(name).or_else(|| HIDDEN.iter().copied().find(is_named))
}

fn find_any(name: &[u8]) -> Option<&'static Command> {
    find_logged(name).or_else(|| (name == b"ONCE").then_some(&ONCE))
}

/// Parses `text` into a command and its words. `None` unless it is a complete key command with a valid arity.
#[must_use]
pub fn parse(text: &[u8]) -> Option<(&'static Command, Strings<'_>)> {
    let words = strings(text)?;
    let command = find_any(words.clone().next()?).filter(|command| command.takes(words.len()))?;
    words.clone().is_whole().then_some((command, words))
}

/// The timeout of a blocking command in seconds; 0 means forever.
///
/// # Errors
/// The Redis error text for an invalid timeout.
pub fn wait_s(command: &Command, words: &Words<'_>) -> Result<f64, &'static str> {
    let index = if matches!(command.verb, Verb::BLMPop | Verb::BZMPop) { 1 } else { words.len() - 1 };
    let seconds = words.get(index).and_then(|word| std::str::from_utf8(word).ok()?.parse::<f64>().ok());
    match seconds {
        Some(seconds) if seconds < 0.0 => Err("ERR timeout is negative"),
        Some(seconds) if seconds <= WAIT_S_MAX => Ok(seconds),
        Some(seconds) if !seconds.is_nan() => Err("ERR timeout is out of range"),
        _ => Err("ERR timeout is not a float or out of range"),
    }
}

/// The keys of a command, in the order in which it names them.
pub fn keys(text: &[u8]) -> impl Iterator<Item = &[u8]> {
    let mut words = strings(text).unwrap_or_default();
    let count = words.len() as i32;
    let command = words.next().and_then(find_any);
    let ((first, last, step), counted) = command.map_or((GROUP, 0), |command| (command.keys, command.counted));
    let last = if last < 0 { count + last } else { last };
    let mut more = 0; // counted keys that follow
    (1..if counted == 0 { last + 1 } else { count }).zip(words).filter_map(move |(index, word)| {
        let is_counted = more > 0;
        more -= i32::from(is_counted);
        if index == counted {
            let named = std::str::from_utf8(word).ok().and_then(|number| number.parse::<i32>().ok());
            more = named.filter(|named| *named <= count - 1 - index).unwrap_or(0);
        }
        let is_in_key_range = first > 0 && (first..=last).contains(&index) && (index - first) % step == 0;
        (is_counted || is_in_key_range).then_some(word)
    })
}

/// The Redis error text for a key count that is zero or does not match the keys given.
#[must_use]
pub fn wrong_count(text: &[u8]) -> String {
    let mut words = strings(text).unwrap_or_default();
    let command = words.next().and_then(find);
    let (name, counted) = command.map_or(("", 1), |command| (command.name, command.counted.max(1)));
    let number = words.nth(counted as usize - 1).and_then(|word| std::str::from_utf8(word).ok()?.parse::<i64>().ok());
    let is_combined = name.starts_with('z') && !name.ends_with("pop");
    String::from(match number {
        None if is_combined => "ERR value is not an integer or out of range",
        Some(..=0) if is_combined => return format!("ERR at least 1 input key is needed for '{name}' command"),
        None | Some(..=0) => "ERR numkeys should be greater than 0",
        Some(_) if name == "sintercard" => "ERR Number of keys can't be greater than number of args",
        Some(_) => "ERR syntax error",
    })
}

/// Whether a user with write-only permission on the keys may send this command.
#[must_use]
pub fn is_blind(text: &[u8]) -> bool {
    parse(text).is_some_and(|(command, words)| command.is_blind && command.class(words) != Class::Exchange)
}

// Values for `Command::keys`: the index of the first key, the index of the last key, and the step.
const ONE: (i32, i32, i32) = (1, 1, 1);
const TWO: (i32, i32, i32) = (1, 2, 1);
const ALL: (i32, i32, i32) = (1, -1, 1);
const PAIRS: (i32, i32, i32) = (1, -1, 2);
const GROUP: (i32, i32, i32) = (0, 0, 0);

const fn read(name: &'static str, arity: i32, keys: (i32, i32, i32), verb: Verb) -> Command {
    Command { name, arity, keys, counted: 0, verb, since: 0, class: Class::Read, is_blind: false }
}

/// A write whose reply reveals no values.
const fn blind(name: &'static str, arity: i32, keys: (i32, i32, i32), verb: Verb) -> Command {
    Command { name, arity, keys, counted: 0, verb, since: 0, class: Class::Write, is_blind: true }
}

const fn write(name: &'static str, arity: i32, keys: (i32, i32, i32), verb: Verb) -> Command {
    Command { name, arity, keys, counted: 0, verb, since: 0, class: Class::Write, is_blind: false }
}

const fn exchange(name: &'static str, arity: i32, keys: (i32, i32, i32), verb: Verb) -> Command {
    Command { name, arity, keys, counted: 0, verb, since: 0, class: Class::Exchange, is_blind: false }
}

/// All commands, sorted by name.
pub static COMMANDS: &[Command] = &[
    write("append", 3, ONE, Verb::Append),
    exchange("blmove", 6, TWO, Verb::BLMove),
    exchange("blmpop", -5, GROUP, Verb::BLMPop).counted(2),
    exchange("blpop", -3, (1, -2, 1), Verb::BLPop),
    exchange("brpop", -3, (1, -2, 1), Verb::BRPop),
    exchange("brpoplpush", 4, TWO, Verb::BRPopLPush),
    exchange("bzmpop", -5, GROUP, Verb::BZMPop).counted(2),
    exchange("bzpopmax", -3, (1, -2, 1), Verb::BZPopMax),
    exchange("bzpopmin", -3, (1, -2, 1), Verb::BZPopMin),
    write("copy", -3, TWO, Verb::Copy),
    read("dbsize", 1, GROUP, Verb::DbSize),
    write("decr", 2, ONE, Verb::Decr),
    write("decrby", 3, ONE, Verb::DecrBy),
    blind("del", -2, ALL, Verb::Del),
    write("delex", -2, ONE, Verb::DelEx),
    write("delifeq", 3, ONE, Verb::DelIfEq),
    read("exists", -2, ALL, Verb::Exists),
    blind("expire", -3, ONE, Verb::Expire),
    blind("expireat", -3, ONE, Verb::ExpireAt),
    read("expiretime", 2, ONE, Verb::ExpireTime),
    blind("flushall", -1, GROUP, Verb::FlushAll),
    blind("flushdb", -1, GROUP, Verb::FlushAll),
    read("get", 2, ONE, Verb::Get),
    exchange("getdel", 2, ONE, Verb::GetDel),
    exchange("getex", -2, ONE, Verb::GetEx),
    read("getrange", 4, ONE, Verb::GetRange),
    exchange("getset", 3, ONE, Verb::GetSet),
    write("hdel", -3, ONE, Verb::HDel),
    read("hexists", 3, ONE, Verb::HExists),
    read("hget", 3, ONE, Verb::HGet),
    read("hgetall", 2, ONE, Verb::HGetAll),
    write("hincrby", 4, ONE, Verb::HIncrBy),
    write("hincrbyfloat", 4, ONE, Verb::HIncrByFloat),
    read("hkeys", 2, ONE, Verb::HKeys),
    read("hlen", 2, ONE, Verb::HLen),
    read("hmget", -3, ONE, Verb::HMGet),
    write("hmset", -4, ONE, Verb::HMSet),
    read("hrandfield", -2, ONE, Verb::HRandField),
    read("hscan", -3, ONE, Verb::HScan),
    write("hset", -4, ONE, Verb::HSet),
    write("hsetnx", 4, ONE, Verb::HSetNx),
    read("hstrlen", 3, ONE, Verb::HStrLen),
    read("hvals", 2, ONE, Verb::HVals),
    write("incr", 2, ONE, Verb::Incr),
    write("incrby", 3, ONE, Verb::IncrBy),
    write("incrbyfloat", 3, ONE, Verb::IncrByFloat),
    read("keys", 2, GROUP, Verb::Keys),
    read("lindex", 3, ONE, Verb::LIndex),
    write("linsert", 5, ONE, Verb::LInsert),
    read("llen", 2, ONE, Verb::LLen),
    exchange("lmove", 5, TWO, Verb::LMove),
    exchange("lmpop", -4, GROUP, Verb::LMPop).counted(1),
    exchange("lpop", -2, ONE, Verb::LPop),
    read("lpos", -3, ONE, Verb::LPos),
    write("lpush", -3, ONE, Verb::LPush),
    write("lpushx", -3, ONE, Verb::LPushX),
    read("lrange", 4, ONE, Verb::LRange),
    write("lrem", 4, ONE, Verb::LRem),
    write("lset", 4, ONE, Verb::LSet),
    write("ltrim", 4, ONE, Verb::LTrim),
    read("mget", -2, ALL, Verb::MGet),
    blind("mset", -3, PAIRS, Verb::MSet),
    blind("msetnx", -3, PAIRS, Verb::MSetNx),
    blind("persist", 2, ONE, Verb::Persist),
    blind("pexpire", -3, ONE, Verb::PExpire),
    blind("pexpireat", -3, ONE, Verb::PExpireAt),
    read("pexpiretime", 2, ONE, Verb::PExpireTime),
    blind("psetex", 4, ONE, Verb::PSetEx),
    read("pttl", 2, ONE, Verb::PTtl),
    read("randomkey", -1, GROUP, Verb::RandomKey),
    write("rename", 3, TWO, Verb::Rename),
    write("renamenx", 3, TWO, Verb::RenameNx),
    exchange("rpop", -2, ONE, Verb::RPop),
    exchange("rpoplpush", 3, TWO, Verb::RPopLPush),
    write("rpush", -3, ONE, Verb::RPush),
    write("rpushx", -3, ONE, Verb::RPushX),
    write("sadd", -3, ONE, Verb::SAdd),
    read("scan", -2, GROUP, Verb::Scan),
    read("scard", 2, ONE, Verb::SCard),
    read("sdiff", -2, ALL, Verb::SDiff),
    write("sdiffstore", -3, ALL, Verb::SDiffStore),
    blind("set", -3, ONE, Verb::Set),
    blind("setex", 4, ONE, Verb::SetEx),
    blind("setnx", 3, ONE, Verb::SetNx),
    write("setrange", 4, ONE, Verb::SetRange),
    read("sinter", -2, ALL, Verb::SInter),
    read("sintercard", -3, GROUP, Verb::SInterCard).counted(1),
    write("sinterstore", -3, ALL, Verb::SInterStore),
    read("sismember", 3, ONE, Verb::SIsMember),
    read("smembers", 2, ONE, Verb::SMembers),
    read("smismember", -3, ONE, Verb::SMIsMember),
    write("smove", 4, TWO, Verb::SMove),
    exchange("spop", -2, ONE, Verb::SPop),
    read("srandmember", -2, ONE, Verb::SRandMember),
    write("srem", -3, ONE, Verb::SRem),
    read("sscan", -3, ONE, Verb::SScan),
    read("strlen", 2, ONE, Verb::StrLen),
    read("substr", 4, ONE, Verb::GetRange),
    read("sunion", -2, ALL, Verb::SUnion),
    write("sunionstore", -3, ALL, Verb::SUnionStore),
    read("touch", -2, ALL, Verb::Exists),
    read("ttl", 2, ONE, Verb::Ttl),
    read("type", 2, ONE, Verb::Type),
    blind("unlink", -2, ALL, Verb::Del),
    read("watch", -2, ALL, Verb::Watch),
    write("zadd", -4, ONE, Verb::ZAdd),
    read("zcard", 2, ONE, Verb::ZCard),
    read("zcount", 4, ONE, Verb::ZCount),
    read("zdiff", -3, GROUP, Verb::ZDiff).counted(1),
    write("zdiffstore", -4, ONE, Verb::ZDiffStore).counted(2),
    write("zincrby", 4, ONE, Verb::ZIncrBy),
    read("zinter", -3, GROUP, Verb::ZInter).counted(1),
    read("zintercard", -3, GROUP, Verb::ZInterCard).counted(1),
    write("zinterstore", -4, ONE, Verb::ZInterStore).counted(2),
    read("zlexcount", 4, ONE, Verb::ZLexCount),
    exchange("zmpop", -4, GROUP, Verb::ZMPop).counted(1),
    read("zmscore", -3, ONE, Verb::ZMScore),
    exchange("zpopmax", -2, ONE, Verb::ZPopMax),
    exchange("zpopmin", -2, ONE, Verb::ZPopMin),
    read("zrandmember", -2, ONE, Verb::ZRandMember),
    read("zrange", -4, ONE, Verb::ZRange),
    read("zrangebylex", -4, ONE, Verb::ZRangeByLex),
    read("zrangebyscore", -4, ONE, Verb::ZRangeByScore),
    write("zrangestore", -5, TWO, Verb::ZRangeStore),
    read("zrank", -3, ONE, Verb::ZRank),
    write("zrem", -3, ONE, Verb::ZRem),
    write("zremrangebylex", 4, ONE, Verb::ZRemRangeByLex),
    write("zremrangebyrank", 4, ONE, Verb::ZRemRangeByRank),
    write("zremrangebyscore", 4, ONE, Verb::ZRemRangeByScore),
    read("zrevrange", -4, ONE, Verb::ZRevRange),
    read("zrevrangebylex", -4, ONE, Verb::ZRevRangeByLex),
    read("zrevrangebyscore", -4, ONE, Verb::ZRevRangeByScore),
    read("zrevrank", -3, ONE, Verb::ZRevRank),
    read("zscan", -3, ONE, Verb::ZScan),
    read("zscore", 3, ONE, Verb::ZScore),
    read("zunion", -3, GROUP, Verb::ZUnion).counted(1),
    write("zunionstore", -4, ONE, Verb::ZUnionStore).counted(2),
];

#[cfg(test)]
mod tests {
    use super::super::reply;
    use super::*;

    fn text(line: &str) -> Vec<u8> {
        reply::command(&line.split(' ').map(str::as_bytes).collect::<Vec<_>>())
    }

    #[test]
    fn names_are_found_in_any_case_and_stand_there_once() {
        for (index, command) in COMMANDS.iter().enumerate() {
            let found = find(command.name.to_uppercase().as_bytes()).expect("it is there");
            assert!(std::ptr::eq(found, &raw const COMMANDS[index]), "{} stands there twice", command.name);
        }
        assert!(COMMANDS.is_sorted_by_key(|command| command.name));
        assert!(find(b"eval").is_none() && find(&[b'a'; 99]).is_none());
    }

    #[test]
    fn keys_stand_where_the_table_says() {
        let cases = [
            ("GET a", vec!["a"]),
            ("MGET a b c", vec!["a", "b", "c"]),
            ("MSET a 1 b 2", vec!["a", "b"]),
            ("SET a b NX GET", vec!["a"]),
            ("RENAME a b", vec!["a", "b"]),
            ("COPY a b REPLACE", vec!["a", "b"]),
            ("SCAN 0 COUNT 10", vec![]),
            ("BLPOP a b 0", vec!["a", "b"]),
            ("ZUNION 2 a b WEIGHTS 1 2", vec!["a", "b"]),
            ("ZUNIONSTORE c 2 a b WEIGHTS 1 2", vec!["c", "a", "b"]),
            ("LMPOP -1 a LEFT", vec![]),
            ("LMPOP 9 a LEFT", vec![]),
            ("FLY a", vec![]),
        ];
        for (line, expected) in cases {
            let text = text(line);
            let found: Vec<_> = keys(&text).map(|key| std::str::from_utf8(key).unwrap()).collect();
            assert_eq!(found, expected, "{line}");
        }
    }

    #[test]
    fn a_text_is_a_command_only_as_a_whole() {
        let whole = text("SET a b");
        assert!(parse(&whole).is_some_and(|(command, words)| command.verb == Verb::Set && words.len() == 3));
        for end in 0..whole.len() {
            assert!(parse(&whole[..end]).is_none(), "{end} bytes");
        }
        assert!(parse(&[&whole[..], b"*"].concat()).is_none());
        assert!(parse(&text("GET a b")).is_none() && parse(&text("FLY a")).is_none());
    }

    #[test]
    fn who_may_only_write_learns_nothing_of_values() {
        for (line, expected) in
            [("SET a b", true), ("SET a b EX 10", true), ("SET a b get", false), ("INCR a", false), ("GET a", false)]
        {
            assert_eq!(is_blind(&text(line)), expected, "{line}");
        }
        let class = |line: &str| parse(&text(line)).map(|(command, words)| command.class(words));
        assert_eq!(class("SET a b GET"), Some(Class::Exchange));
        assert_eq!(class("SET GET IFEQ"), Some(Class::Write), "a key and a value of these names");
    }
}
