//! `cjson`: tables as JSON, and back.

use mlua::{Lua, LuaString, Table, Value};
use serde_json::{Map, Number, Value as Json};

use super::{Deadline, word};

/// Maximum nesting depth of tables.
const DEPTH_MAX: usize = 64;

pub(super) fn library(lua: &Lua, deadline: Deadline) -> mlua::Result<Table> {
    let library = lua.create_table()?;
    let encode = move |lua: &Lua, value: Value| lua.create_string(json_of(&value, 0, deadline)?.to_string());
    let decode = move |lua: &Lua, text: LuaString| {
        deadline.check()?;
        let json = serde_json::from_slice(&text.as_bytes());
        value_of(lua, json.map_err(|error| mlua::Error::runtime(format!("this is no JSON: {error}")))?)
    };
    library.set("encode", lua.create_function(encode)?)?;
    library.set("decode", lua.create_function(decode)?)?;
    library.set("null", Value::NULL)?;
    Ok(library)
}

fn json_of(value: &Value, depth: usize, deadline: Deadline) -> mlua::Result<Json> {
    deadline.check()?;
    if depth > DEPTH_MAX {
        return Err(mlua::Error::runtime("too many tables within tables for JSON"));
    }
    Ok(match value {
        Value::Nil => Json::Null,
        Value::LightUserData(_) => Json::Null,
        Value::Boolean(value) => Json::Bool(*value),
        Value::Integer(number) => Json::from(*number),
        Value::Number(number) if number.fract() == 0.0 && number.abs() < 9e15 => Json::from(*number as i64),
        Value::Number(number) => {
            let number = Number::from_f64(*number);
            Json::Number(number.ok_or_else(|| mlua::Error::runtime("JSON has no infinite numbers"))?)
        }
        Value::String(text) => Json::String(name(text)?),
        Value::Table(table) => json_of_table(table, depth, deadline)?,
        other => return Err(mlua::Error::runtime(format!("JSON has no {}", other.type_name()))),
    })
}

fn name(text: &LuaString) -> mlua::Result<String> {
    String::from_utf8(text.as_bytes().to_vec()).map_err(|_| mlua::Error::runtime("JSON has only texts in UTF-8"))
}

/// A table becomes an array if its keys are integers from 1 with few gaps.
fn json_of_table(table: &Table, depth: usize, deadline: Deadline) -> mlua::Result<Json> {
    let (mut count, mut last, mut is_list) = (0, 0_usize, true);
    for pair in table.pairs::<Value, Value>() {
        let place = match pair?.0 {
            Value::Integer(place) => usize::try_from(place).ok(),
            Value::Number(place) if place.fract() == 0.0 && place >= 1.0 => Some(place as usize),
            _ => None,
        };
        is_list &= place.is_some_and(|place| place > 0);
        (count, last) = (count + 1, last.max(place.unwrap_or(0)));
    }
    if is_list && count > 0 && last <= 2 * count + 10 {
        let members = (1..=last).map(|place| json_of(&table.raw_get(place)?, depth + 1, deadline));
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

fn value_of(lua: &Lua, json: Json) -> mlua::Result<Value> {
    Ok(match json {
        Json::Null => Value::NULL,
        Json::Bool(value) => Value::Boolean(value),
        Json::Number(number) => Value::Number(number.as_f64().unwrap_or_default()),
        Json::String(text) => Value::String(lua.create_string(&text)?),
        Json::Array(members) => {
            let members = members.into_iter().map(|member| value_of(lua, member)).collect::<mlua::Result<Vec<_>>>()?;
            Value::Table(lua.create_sequence_from(members)?)
        }
        Json::Object(members) => {
            let table = lua.create_table()?;
            for (name, member) in members {
                table.raw_set(name, value_of(lua, member)?)?;
            }
            Value::Table(table)
        }
    })
}
