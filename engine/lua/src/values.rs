//! Converts between the values of Lua and the arguments and replies of Redis.

use mlua::{IntoLua, Lua, Table, Value as Lua51};
use ringraft_net::redis::{Value, reply};

use super::limits::{DEPTH_MAX, Deadline, REPLY_BYTES_MAX};

/// A number as Lua writes it: up to 14 digits.
pub(super) fn text_of(number: f64) -> String {
    if number.fract() == 0.0 && number.abs() < 1e15 {
        return format!("{number:.0}");
    }
    // `%.14g`
    let rounded: f64 = format!("{number:.13e}").parse().unwrap_or(number);
    reply::decimal(rounded)
}

/// Converts a Lua value to a command argument.
pub(super) fn word(value: &Lua51) -> mlua::Result<Vec<u8>> {
    match value {
        Lua51::String(text) => Ok(text.as_bytes().to_vec()),
        Lua51::Integer(number) => Ok(number.to_string().into_bytes()),
        Lua51::Number(number) => Ok(reply::decimal(*number).into_bytes()),
        _ => Err(mlua::Error::runtime("Lua redis lib command arguments must be strings or integers")),
    }
}

/// Makes a table of `members`, one at a time, because Rust can hold only 8,000 Lua values at once.
pub(super) fn list_of(
    lua: &Lua,
    members: impl Iterator<Item = mlua::Result<impl IntoLua>>,
    deadline: Deadline,
) -> mlua::Result<Table> {
    let list = lua.create_table()?;
    for (index, member) in members.enumerate() {
        deadline.check()?;
        list.raw_set(index + 1, member?)?;
    }
    Ok(list)
}

/// Converts a reply to a Lua value.
pub(super) fn value_of(lua: &Lua, value: Value, deadline: Deadline) -> mlua::Result<Lua51> {
    let named = |name: &str, text: String| {
        let table = lua.create_table()?;
        table.set(name, lua.create_string(&text)?)?;
        Ok(Lua51::Table(table))
    };
    match value {
        Value::Null => Ok(Lua51::Boolean(false)),
        Value::Integer(number) => Ok(Lua51::Number(number as f64)),
        Value::Bytes(bytes) => Ok(Lua51::String(lua.create_string(&bytes)?)),
        Value::Text(text) => named("ok", text),
        Value::Error(text) => named("err", text),
        Value::List(list) => {
            list_of(lua, list.into_iter().map(|value| value_of(lua, value, deadline)), deadline).map(Lua51::Table)
        }
    }
}

/// Appends a script's return value as a reply.
pub(super) fn append(out: &mut Vec<u8>, value: &Lua51, depth: usize, deadline: Deadline) -> mlua::Result<()> {
    deadline.check()?; // a table can be a member many times, so a small script can have a huge reply
    match value {
        Lua51::Integer(number) => reply::integer(out, *number),
        Lua51::Number(number) => reply::integer(out, *number as i64),
        Lua51::String(text) => reply::bulk(out, &text.as_bytes()),
        Lua51::Boolean(true) => reply::integer(out, 1),
        Lua51::Table(_) if depth == DEPTH_MAX => {
            return Err(mlua::Error::runtime("the script returns tables that are nested too deeply"));
        }
        Lua51::Table(table) => append_table(out, table, depth + 1, deadline)?,
        _ => reply::null(out, reply::Version::Three),
    }
    if out.len() > REPLY_BYTES_MAX {
        return Err(mlua::Error::runtime("the reply of the script is too long"));
    }
    Ok(())
}

/// The fields that make a table something other than a list, in the order in which Redis looks for them.
const KINDS: [&str; 7] = ["err", "ok", "double", "big_number", "verbatim_string", "map", "set"];

fn append_table(out: &mut Vec<u8>, table: &Table, depth: usize, deadline: Deadline) -> mlua::Result<()> {
    for kind in KINDS {
        match (kind, table.raw_get(kind)?) {
            ("err", Lua51::String(text)) => reply::error(out, &text.to_string_lossy()),
            ("ok", Lua51::String(text)) => reply::simple(out, &text.to_string_lossy()),
            ("double", Lua51::Number(number)) => reply::double(out, number),
            ("double", Lua51::Integer(number)) => reply::double(out, number as f64),
            ("big_number", Lua51::String(digits)) => reply::big_number(out, &digits.to_string_lossy()),
            ("verbatim_string", Lua51::Table(parts)) => match (parts.raw_get("format")?, parts.raw_get("string")?) {
                (Lua51::String(format), Lua51::String(text)) => {
                    reply::verbatim(out, &format.as_bytes(), &text.as_bytes());
                }
                _ => continue,
            },
            ("map", Lua51::Table(map)) => {
                let members = map.pairs().map(|pair| pair.map(|(key, value)| [key, value]));
                append_all(out, members, |out, count| reply::map(out, count, reply::Version::Three), depth, deadline)?;
            }
            ("set", Lua51::Table(set)) => {
                let members = set.pairs::<Lua51, Lua51>().map(|pair| pair.map(|(key, _)| [key]));
                append_all(out, members, reply::set, depth, deadline)?;
            }
            _ => continue,
        }
        return Ok(());
    }
    append_all(out, table.sequence_values().map(|member| member.map(|value| [value])), reply::array, depth, deadline)
}

/// Appends members of `N` values each, after the header that `head` writes for their number.
fn append_all<const N: usize>(
    out: &mut Vec<u8>,
    members: impl Iterator<Item = mlua::Result<[Lua51; N]>>,
    head: impl FnOnce(&mut Vec<u8>, usize),
    depth: usize,
    deadline: Deadline,
) -> mlua::Result<()> {
    let (mut encoded, mut count) = (Vec::new(), 0);
    for member in members {
        member?.iter().try_for_each(|value| append(&mut encoded, value, depth, deadline))?;
        count += 1;
    }
    head(out, count);
    out.extend_from_slice(&encoded);
    Ok(())
}
