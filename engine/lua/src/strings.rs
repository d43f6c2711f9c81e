//! The search functions of Lua 5.1's `string` library (manual 5.4), reimplemented with a deadline.

use mlua::{Lua, LuaString, MultiValue, Table, Value};

use super::limits::{Deadline, MEMORY_BYTES_MAX};
use super::pattern::{Capture, Search};
use super::values::{text_of, word};

/// Replaces Lua's built-in versions.
pub(super) fn replace(lua: &Lua, string: &Table) -> mlua::Result<()> {
    for name in ["dump", "gfind"] {
        string.set(name, Value::Nil)?;
    }
    type Arguments = (LuaString, LuaString, Option<f64>, Option<bool>);
    let find_bounds = |lua: &Lua, (text, pattern, start, is_plain): Arguments| {
        // As in Lua, a pattern without special characters is plain text. A `)` is none of them.
        let is_special = |byte: &u8| b"^$*+?.([%-".contains(byte);
        let is_plain = is_plain == Some(true) || !pattern.as_bytes().iter().any(is_special);
        let mode = if is_plain { FindMode::Plain } else { FindMode::Pattern };
        find(lua, &text.as_bytes(), &pattern.as_bytes(), start, mode, Deadline::of(lua))
    };
    let match_ = |lua: &Lua, (text, pattern, start): (LuaString, LuaString, Option<f64>)| {
        find(lua, &text.as_bytes(), &pattern.as_bytes(), start, FindMode::Captures, Deadline::of(lua))
    };
    // One step of `gmatch`: where the next one starts, and the captures. `guards.lua` makes the iterator.
    let gmatch = |lua: &Lua, (text, pattern, start): (LuaString, LuaString, usize)| {
        let (text, pattern) = (text.as_bytes(), pattern.as_bytes());
        let mut search = Search::unanchored(&text, &pattern, Deadline::of(lua));
        let found = if start <= text.len() { search.find(start)? } else { None };
        let Some((first, end)) = found else { return Ok((start, MultiValue::new())) };
        Ok((end + usize::from(first == end), captures(lua, &search, first, end)?))
    };
    let gsub = |lua: &Lua, (text, pattern, by, count): (LuaString, LuaString, Value, Option<f64>)| {
        let (changed, done) = replace_all(lua, &text.as_bytes(), &pattern.as_bytes(), &by, count, Deadline::of(lua))?;
        Ok((lua.create_string(&changed)?, done))
    };
    let rep = |lua: &Lua, (text, count): (LuaString, f64)| {
        let (text, count) = (text.as_bytes(), count.max(0.0) as usize);
        if text.len().saturating_mul(count) > MEMORY_BYTES_MAX {
            return Err(mlua::Error::runtime("the result of string.rep is too long"));
        }
        lua.create_string(text.repeat(count))
    };
    string.set("find", lua.create_function(find_bounds)?)?;
    string.set("match", lua.create_function(match_)?)?;
    string.set("gmatch", lua.create_function(gmatch)?)?;
    string.set("gsub", lua.create_function(gsub)?)?;
    string.set("rep", lua.create_function(rep)?)
}

/// Converts a Lua start index to an offset. Lua counts from 1, and negative indexes count from the end.
fn begin(start: Option<f64>, length: usize) -> usize {
    match start.unwrap_or(1.0) as i64 {
        start @ ..0 => (length as i64 + start).max(0) as usize,
        start => (start.max(1) as usize - 1).min(length),
    }
}

/// How [`find`] searches, and what it returns.
#[derive(Clone, Copy, PartialEq, Eq)]
enum FindMode {
    /// `string.find` for plain text: returns the position.
    Plain,
    /// `string.find` for a pattern: returns the position and the captures.
    Pattern,
    /// `string.match`: returns only the captures.
    Captures,
}

/// Implements `string.find`, which also returns the position, and `string.match`.
fn find(
    lua: &Lua,
    text: &[u8],
    pattern: &[u8],
    start: Option<f64>,
    mode: FindMode,
    deadline: Deadline,
) -> mlua::Result<MultiValue> {
    let start = begin(start, text.len());
    let nothing = || Ok(MultiValue::from_vec(vec![Value::Nil]));
    let bounds = |(first, end): (usize, usize)| vec![Value::Number(first as f64 + 1.0), Value::Number(end as f64)];
    if mode == FindMode::Plain {
        let found = memchr::memmem::find(&text[start..], pattern).map(|found| start + found);
        let found = found.map(|first| bounds((first, first + pattern.len())));
        return found.map_or_else(nothing, |found| Ok(MultiValue::from_vec(found)));
    }
    let mut search = Search::new(text, pattern, deadline);
    let Some(found) = search.find(start)? else { return nothing() };
    if mode == FindMode::Captures {
        return captures(lua, &search, found.0, found.1);
    }
    let mut values = bounds(found);
    for capture in &search.captures {
        values.push(value_of(lua, text, capture)?);
    }
    Ok(MultiValue::from_vec(values))
}

/// The captures of a match, or the whole match if the pattern has none.
fn captures(lua: &Lua, search: &Search<'_>, first: usize, end: usize) -> mlua::Result<MultiValue> {
    let whole = [Capture::Text(first, end)];
    let captures = if search.captures.is_empty() { &whole[..] } else { &search.captures };
    captures.iter().map(|capture| value_of(lua, search.text, capture)).collect()
}

fn value_of(lua: &Lua, text: &[u8], capture: &Capture) -> mlua::Result<Value> {
    match *capture {
        Capture::Position(offset) => Ok(Value::Number(offset as f64 + 1.0)),
        Capture::Text(start, end) => Ok(Value::String(lua.create_string(&text[start..end])?)),
        Capture::Open(_) => Err(mlua::Error::runtime("unfinished capture")),
    }
}

/// `string.gsub`
fn replace_all(
    lua: &Lua,
    text: &[u8],
    pattern: &[u8],
    by: &Value,
    count: Option<f64>,
    deadline: Deadline,
) -> mlua::Result<(Vec<u8>, usize)> {
    let mut search = Search::new(text, pattern, deadline);
    let count = count.map_or(usize::MAX, |count| count.max(0.0) as usize);
    let (mut out, mut offset, mut done) = (Vec::new(), 0, 0);
    while done < count {
        let found = search.matches_at(offset)?;
        if let Some(end) = found {
            done += 1;
            substitute(lua, &search, offset, end, by, &mut out)?;
            check_length(&out)?;
        }
        match found {
            Some(end) if end > offset => offset = end,
            _ if offset < text.len() => {
                out.push(text[offset]);
                offset += 1;
            }
            _ => break,
        }
        if search.is_anchored() {
            break;
        }
    }
    out.extend_from_slice(&text[offset.min(text.len())..]);
    Ok((out, done))
}

fn check_length(out: &[u8]) -> mlua::Result<()> {
    let is_short = out.len() <= MEMORY_BYTES_MAX;
    is_short.then_some(()).ok_or_else(|| mlua::Error::runtime("the result of string.gsub is too long"))
}

/// Appends the replacement for a match.
fn substitute(
    lua: &Lua,
    search: &Search<'_>,
    first: usize,
    end: usize,
    by: &Value,
    out: &mut Vec<u8>,
) -> mlua::Result<()> {
    let mut found = captures(lua, search, first, end)?;
    let value = match by {
        Value::Table(table) => table.get(found.pop_front().unwrap_or(Value::Nil))?,
        Value::Function(function) => function.call::<Value>(found)?,
        _ => {
            let template = word(by)?;
            let (mut bytes, mut step) = (template.iter(), 0);
            while let Some(&byte) = bytes.next() {
                step += 1;
                search.deadline.check_at(step)?; // empty captures take time and add nothing
                check_length(out)?;
                match (byte, bytes.as_slice().first()) {
                    (b'%', Some(b'0')) => out.extend_from_slice(&search.text[first..end]),
                    (b'%', Some(digit @ b'1'..=b'9')) => {
                        let capture = found.get(usize::from(digit - b'1'));
                        let capture = capture.ok_or_else(|| mlua::Error::runtime("invalid capture index"))?;
                        out.extend(word(capture)?);
                    }
                    (b'%', Some(other)) => out.push(*other),
                    _ => {
                        out.push(byte);
                        continue;
                    }
                }
                bytes.next();
            }
            return Ok(());
        }
    };
    match value {
        Value::Nil | Value::Boolean(false) => out.extend_from_slice(&search.text[first..end]),
        Value::String(text) => out.extend_from_slice(&text.as_bytes()),
        Value::Number(number) => out.extend(text_of(number).into_bytes()),
        Value::Integer(number) => out.extend(number.to_string().into_bytes()),
        other => {
            let text = format!("invalid replacement value (a {})", other.type_name());
            return Err(mlua::Error::runtime(text));
        }
    }
    Ok(())
}
