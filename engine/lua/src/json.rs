//! `cjson`: tables as JSON, and back.

use std::io::{self, BufReader, BufWriter, Read, Write};

use mlua::{Lua, LuaString, Table, Value};
use serde_json::{Map, Number, Value as Json};

use super::limits::Deadline;
use super::values::{list_of, word};

/// Maximum nesting depth of tables.
const DEPTH_MAX: usize = 64;

/// A reader or writer that fails after the deadline.
struct Timed<T>(T, Deadline);

impl<T> Timed<T> {
    fn in_time(&mut self) -> io::Result<&mut T> {
        self.1.check().map(|()| &mut self.0).map_err(|_| io::ErrorKind::TimedOut.into())
    }
}

impl<T: Read> Read for Timed<T> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.in_time()?.read(buffer)
    }
}

impl<T: Write> Write for Timed<T> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.in_time()?.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.flush()
    }
}

pub(super) fn library(lua: &Lua) -> mlua::Result<Table> {
    let library = lua.create_table()?;
    let encode = |lua: &Lua, value: Value| {
        let deadline = Deadline::of(lua);
        let text = text_of(&json_of(&value, 0, deadline)?, deadline);
        deadline.check()?;
        lua.create_string(text?)
    };
    let decode = |lua: &Lua, text: LuaString| {
        let deadline = Deadline::of(lua);
        let json = serde_json::from_reader(BufReader::new(Timed(&escaped(&text.as_bytes())[..], deadline)));
        deadline.check()?;
        value_of(lua, json.map_err(|error| mlua::Error::runtime(format!("invalid JSON: {error}")))?, deadline)
    };
    library.set("encode", lua.create_function(encode)?)?;
    library.set("decode", lua.create_function(decode)?)?;
    library.set("null", Value::NULL)?;
    Ok(library)
}

/// Escapes the control characters in the strings of a JSON text. cjson takes them as they are, but for NUL.
fn escaped(text: &[u8]) -> Vec<u8> {
    let (mut out, mut is_in_string, mut is_escaped) = (Vec::with_capacity(text.len()), false, false);
    for &byte in text {
        if is_in_string && !is_escaped && (1..0x20).contains(&byte) {
            out.extend([b'\\', b'u', b'0', b'0', b'0' + (byte >> 4), b"0123456789abcdef"[usize::from(byte & 15)]]);
        } else {
            out.push(byte);
        }
        is_in_string ^= byte == b'"' && !is_escaped;
        is_escaped = is_in_string && byte == b'\\' && !is_escaped;
    }
    out
}

fn text_of(json: &Json, deadline: Deadline) -> io::Result<Vec<u8>> {
    let mut writer = BufWriter::new(Timed(Vec::new(), deadline));
    serde_json::to_writer(&mut writer, json)?;
    Ok(writer.into_inner()?.0)
}

fn json_of(value: &Value, depth: usize, deadline: Deadline) -> mlua::Result<Json> {
    deadline.check()?;
    if depth > DEPTH_MAX {
        return Err(mlua::Error::runtime("tables are nested too deeply for JSON"));
    }
    Ok(match value {
        Value::Nil => Json::Null,
        Value::LightUserData(_) => Json::Null,
        Value::Boolean(value) => Json::Bool(*value),
        Value::Integer(number) => Json::from(*number),
        Value::Number(number) if number.fract() == 0.0 && number.abs() < 9e15 => Json::from(*number as i64),
        Value::Number(number) => {
            let number = Number::from_f64(*number);
            Json::Number(
                number.ok_or_else(|| mlua::Error::runtime("a number that is not finite cannot be encoded as JSON"))?,
            )
        }
        Value::String(text) => Json::String(name(text)?),
        Value::Table(table) => json_of_table(table, depth, deadline)?,
        other => {
            return Err(mlua::Error::runtime(format!(
                "a value of type {} cannot be encoded as JSON",
                other.type_name()
            )));
        }
    })
}

fn name(text: &LuaString) -> mlua::Result<String> {
    String::from_utf8(text.as_bytes().to_vec())
        .map_err(|_| mlua::Error::runtime("a string that is not UTF-8 cannot be encoded as JSON"))
}

/// A table becomes an array if its keys are integers from 1 with few gaps.
fn json_of_table(table: &Table, depth: usize, deadline: Deadline) -> mlua::Result<Json> {
    let (mut count, mut last, mut is_list) = (0, 0_usize, true);
    for pair in table.pairs::<Value, Value>() {
        let index = match pair?.0 {
            Value::Integer(index) => usize::try_from(index).ok(),
            Value::Number(index) if index.fract() == 0.0 && index >= 1.0 => Some(index as usize),
            _ => None,
        };
        is_list &= index.is_some_and(|index| index > 0);
        count += 1;
        last = last.max(index.unwrap_or(0));
    }
    if is_list && count > 0 && last <= 2 * count + 10 {
        let members = (1..=last).map(|index| json_of(&table.raw_get(index)?, depth + 1, deadline));
        return Ok(Json::Array(members.collect::<mlua::Result<_>>()?));
    }
    let mut members = Map::new();
    for pair in table.pairs::<Value, Value>() {
        let (key, value) = pair?;
        let key = match &key {
            Value::String(text) => name(text)?,
            other => String::from_utf8_lossy(&word(other)?).into_owned(),
        };
        members.insert(key, json_of(&value, depth + 1, deadline)?);
    }
    Ok(Json::Object(members))
}

fn value_of(lua: &Lua, json: Json, deadline: Deadline) -> mlua::Result<Value> {
    Ok(match json {
        Json::Null => Value::NULL,
        Json::Bool(value) => Value::Boolean(value),
        Json::Number(number) => Value::Number(number.as_f64().unwrap_or_default()),
        Json::String(text) => Value::String(lua.create_string(&text)?),
        Json::Array(members) => {
            Value::Table(list_of(lua, members.into_iter().map(|member| value_of(lua, member, deadline)), deadline)?)
        }
        Json::Object(members) => {
            let table = lua.create_table()?;
            for (name, member) in members {
                deadline.check()?; // names with the same hash make this loop quadratic
                table.raw_set(name, value_of(lua, member, deadline)?)?;
            }
            Value::Table(table)
        }
    })
}
