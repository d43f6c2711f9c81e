//! The script environment: the safe part of Lua's libraries, `redis` and `cjson`.

use mlua::{Function, HookTriggers, Lua, LuaOptions, StdLib, Table, Value, VmState};

use super::{Deadline, MEMORY_BYTES_MAX, json, name_of, strings};

/// Globals that are removed because they could escape the sandbox or run without deadline checks.
const GONE: [&str; 15] = [
    "collectgarbage",
    "coroutine",
    "dofile",
    "gcinfo",
    "getfenv",
    "load",
    "loadfile",
    "loadstring",
    "module",
    "newproxy",
    "package",
    "print",
    "require",
    "setfenv",
    "debug",
];
/// Instructions between deadline checks. A single instruction may copy a string as large as the memory limit.
const INSTRUCTIONS: u32 = 25;

/// `redis.call`: a reply that is an error ends the script, unless it is caught.
const CALL: &str = r#"
local redis, carry_out = ...
function redis.call(...)
    local reply = carry_out(...)
    if type(reply) == "table" and reply.err then error(reply) end
    return reply
end
"#;

/// Wraps functions that could run forever. After the deadline a script cannot catch errors. Error handlers run after
/// unwinding, because the deadline is not checked during it.
const CATCH: &str = r##"
local check, catch, insert, number, least = ..., pcall, table.insert, tonumber, math.min
local function finish(...) check() return ... end
function pcall(...) return finish(catch(...)) end
local function handle(handler, ok, ...)
    if ok then return ok, ... end
    return false, handler(...)
end
function xpcall(f, handler) return handle(handler, pcall(f)) end
function table.insert(t, ...)
    local count, place = select("#", ...), ...
    if count > 1 and (type(place) ~= "number" or place < 1 or place > #t + 1) then
        error("bad argument #2 to 'insert' (position out of bounds)", 2)
    end
    return insert(t, ...)
end
function tonumber(text, ...)
    if type(text) == "string" and #text > 1000 then return nil end
    return number(text, ...)
end
local function less(a, b) return a < b end
function table.sort(t, before)
    local from, to, count, width = {}, {}, #t, 1
    before = before or less
    for i = 1, count do from[i] = t[i] end
    while width < count do
        for low = 1, count, 2 * width do
            local i, middle, high = low, least(low + width, count + 1), least(low + 2 * width, count + 1)
            local j = middle
            for place = low, high - 1 do
                if i < middle and (j >= high or not before(from[j], from[i])) then
                    to[place], i = from[i], i + 1
                else
                    to[place], j = from[j], j + 1
                end
            end
        end
        from, to, width = to, from, 2 * width
    end
    for i = 1, count do t[i] = from[i] end
end
table.foreach, table.foreachi = nil, nil
"##;

const PROTECT: &str = r#"
local error, tostring, setmetatable = error, tostring, setmetatable
setmetatable(_G, {
    __index = function(_, name)
        error("Script attempted to access nonexistent global variable '" .. tostring(name) .. "'", 2)
    end,
    __newindex = function(_, name)
        error("Attempt to modify a readonly table: declare '" .. tostring(name) .. "' with local", 2)
    end,
})
local function readonly(library)
    return setmetatable({}, {
        __index = library,
        __newindex = function() error("Attempt to modify a readonly table", 2) end,
    })
end
redis, cjson = readonly(redis), readonly(cjson)
server = redis
"#;

/// Runs the script. A raised table with an `err` field becomes the reply.
pub(super) const MAIN: &str = r#"
local main = ...
local function finish(ok, result)
    if ok or type(result) == "table" and result.err then return result end
    error(result, 0)
end
return finish(pcall(main))
"#;

/// A Lua state with only the libraries that have no outside access.
pub(super) fn new_state() -> mlua::Result<Lua> {
    Lua::new_with(StdLib::STRING | StdLib::TABLE | StdLib::MATH, LuaOptions::default())
}

/// Sets up the sandbox in a new state, for a script that may run until `deadline`.
pub(super) fn prepare(lua: &Lua, deadline: Deadline) -> mlua::Result<()> {
    lua.set_memory_limit(MEMORY_BYTES_MAX)?;
    let triggers = HookTriggers::new().every_nth_instruction(INSTRUCTIONS);
    lua.set_hook(triggers, move |_, _| deadline.check().map(|()| VmState::Continue))?;
    let globals = lua.globals();
    for name in GONE {
        globals.set(name, Value::Nil)?;
    }
    let check = lua.create_function(move |_, ()| deadline.check())?;
    lua.load(CATCH).set_name("=pcall").call::<()>(check)?;
    strings::replace(lua, &globals.get("string")?, deadline)?;
    globals.set("cjson", json::library(lua, deadline)?)?;
    let redis = lua.create_table()?;
    for (level, name) in (0..).zip(["LOG_DEBUG", "LOG_VERBOSE", "LOG_NOTICE", "LOG_WARNING"]) {
        redis.set(name, level)?;
    }
    redis.set("log", lua.create_function(|_, _: mlua::MultiValue| Ok(()))?)?;
    // Older scripts choose a replication mode. Ignore it: scripts are always replicated by their effects.
    redis.set("replicate_commands", lua.create_function(|_, ()| Ok(true))?)?;
    redis.set("set_repl", lua.create_function(|_, _: mlua::MultiValue| Ok(()))?)?;
    for (name, kind) in [("REPL_NONE", 0), ("REPL_AOF", 1), ("REPL_SLAVE", 2), ("REPL_REPLICA", 2), ("REPL_ALL", 3)] {
        redis.set(name, kind)?;
    }
    let sha1hex = move |_: &Lua, text: mlua::LuaString| deadline.check().map(|()| name_of(&text.as_bytes()));
    redis.set("sha1hex", lua.create_function(sha1hex)?)?;
    for (name, field) in [("error_reply", "err"), ("status_reply", "ok")] {
        let make = move |lua: &Lua, text: mlua::LuaString| {
            let reply = lua.create_table()?;
            let bytes = text.as_bytes();
            match bytes.strip_prefix(b"-").unwrap_or(&bytes) {
                b"" if field == "err" => reply.set(field, "ERR")?,
                stripped if field == "err" => reply.set(field, lua.create_string(stripped)?)?,
                _ => reply.set(field, &text)?,
            }
            Ok(reply)
        };
        redis.set(name, lua.create_function(make)?)?;
    }
    globals.set("server", &redis)?;
    globals.set("redis", redis)
}

/// Makes access to an undefined global an error instead of nil, as in Redis.
pub(super) fn protect(lua: &Lua) -> mlua::Result<()> {
    lua.load(PROTECT).set_name("=protect").call(())
}

/// Defines `redis.call` on top of `redis.pcall`.
pub(super) fn raise_errors(lua: &Lua, redis: &Table, carry_out: &Function) -> mlua::Result<()> {
    lua.load(CALL).set_name("=redis").call((redis, carry_out))
}
