//! A Lua state for scripts: the safe part of Lua's libraries, `redis` and `cjson`.

use std::sync::OnceLock;

use aws_lc_rs::digest;
use mlua::chunk::ChunkMode;
use mlua::{Function, HookTriggers, Lua, LuaOptions, LuaString, StdLib, Table, Value, Variadic, VmState};
use ringraft_net::redis::{self, REDIS_VERSION};

use super::limits::{Deadline, MEMORY_BYTES_MAX, SOURCE_BYTES_MAX};
use super::values::{list_of, value_of, word};
use super::{json, strings};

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
/// A sandbox is discarded when compiled scripts and garbage take this much memory.
const KEPT_BYTES_MAX: usize = 512 << 10;
/// The script's name in error messages.
const NAME: &str = "@user_script";

/// Lua code of the sandbox. It is compiled only once, because that takes longer than a usual script.
struct SandboxCode {
    source: &'static str,
    compiled: OnceLock<Vec<u8>>,
}

impl SandboxCode {
    const fn new(source: &'static str) -> Self {
        Self { source, compiled: OnceLock::new() }
    }

    fn load(&self, lua: &Lua) -> mlua::Result<Function> {
        if let Some(compiled) = self.compiled.get() {
            return lua.load(compiled).set_mode(ChunkMode::Binary).into_function();
        }
        let function = lua.load(self.source).set_name("=library").into_function()?;
        self.compiled.get_or_init(|| function.dump(false));
        Ok(function)
    }
}

/// Guards the functions of the C library that could crash or stall a node.
static GUARDS: SandboxCode = SandboxCode::new(include_str!("guards.lua"));

/// Hides the globals and libraries from scripts that might change them.
static VIEWS: SandboxCode = SandboxCode::new(include_str!("views.lua"));

/// A Lua state that is set up for scripts.
#[derive(Debug)]
pub(super) struct Sandbox {
    /// The compiled scripts, by source.
    compiled: Table,
    /// The globals as scripts see them.
    globals: Table,
    /// Runs a compiled script.
    main: Function,
    /// Tables that stay empty until a script changes something that the next one could see.
    witnesses: Vec<Table>,
    lua: Lua,
}

impl Sandbox {
    pub(super) fn new() -> mlua::Result<Self> {
        let lua = Lua::new_with(StdLib::STRING | StdLib::TABLE | StdLib::MATH, LuaOptions::default())?;
        let real = lua.globals();
        for name in GONE {
            real.set(name, Value::Nil)?;
        }
        let explain = lua.create_function(|lua, caught: Value| match caught {
            Value::Error(error) => lua.create_string(error_text(&error).trim_start_matches("ERR ")).map(Value::String),
            other => Ok(other),
        })?;
        strings::replace(&lua, &real.get("string")?)?;
        let catch: Function = GUARDS.load(&lua)?.call((explain, MEMORY_BYTES_MAX))?;
        let (globals, main, witnesses) = VIEWS.load(&lua)?.call((redis_library(&lua)?, json::library(&lua)?, catch))?;
        // For each error, mlua searches the globals for names of functions, and a script could make that take minutes.
        lua.set_globals(lua.create_table()?)?;
        // One instruction or C function can call many C functions, for example as metamethods.
        let triggers = HookTriggers::new().on_calls().every_nth_instruction(INSTRUCTIONS);
        lua.set_hook(triggers, |lua, _| Deadline::of(lua).check().map(|()| VmState::Continue))?;
        Ok(Self { compiled: lua.create_table()?, globals, main, witnesses, lua })
    }

    /// Runs a script with `KEYS` and `ARGV`, and returns its value.
    pub(super) fn run(
        &self,
        source: &[u8],
        inputs: [&[&[u8]]; 2],
        deadline: Deadline,
        mut call: impl FnMut(&[&[u8]], &mut Vec<u8>),
    ) -> mlua::Result<Value> {
        self.lua.set_app_data(deadline);
        // Lua collects garbage when its memory has doubled, so what is here already takes that much from the script.
        self.lua.set_memory_limit(MEMORY_BYTES_MAX + 2 * self.lua.used_memory())?;
        let (script, lua) = (self.compile(source)?, &self.lua);
        let [keys, arguments] =
            inputs.map(|words| list_of(lua, words.iter().map(|word| lua.create_string(word)), deadline));
        lua.scope(|scope| {
            let carry_out = scope.create_function_mut(|lua, words: Variadic<Value>| {
                let bytes: usize = words.iter().filter_map(Value::as_string).map(|text| text.as_bytes().len()).sum();
                if bytes > MEMORY_BYTES_MAX {
                    return Err(mlua::Error::runtime("the command is too long"));
                }
                let Ok(words) = words.iter().map(word).collect::<mlua::Result<Vec<_>>>() else {
                    let text = String::from("ERR Lua redis lib command arguments must be strings or integers");
                    return value_of(lua, redis::Value::Error(text), deadline);
                };
                let mut answer = Vec::new();
                call(&words.iter().map(Vec::as_slice).collect::<Vec<_>>(), &mut answer);
                value_of(lua, redis::Value::parse(&answer).unwrap_or(redis::Value::Null), deadline)
            })?;
            self.main.call((script, carry_out, keys?, arguments?))
        })
    }

    fn compile(&self, source: &[u8]) -> mlua::Result<Function> {
        if source.len() > SOURCE_BYTES_MAX {
            return Err(mlua::Error::runtime(format!("a script has at most {} KiB", SOURCE_BYTES_MAX >> 10)));
        }
        let text = self.lua.create_string(source)?;
        if let Some(script) = self.compiled.raw_get(&text)? {
            return Ok(script);
        }
        let chunk = self.lua.load(source).set_name(NAME).set_mode(ChunkMode::Text);
        let script = chunk.set_environment(self.globals.clone()).into_function()?;
        self.compiled.raw_set(text, &script)?;
        Ok(script)
    }

    /// Whether the next script may run here too. A new Lua state costs as much as many short scripts.
    pub(super) fn is_reusable(&self) -> bool {
        self.lua.used_memory() < KEPT_BYTES_MAX && self.witnesses.iter().all(Table::is_empty)
    }
}

/// The table `redis`, without `call` and `pcall`.
fn redis_library(lua: &Lua) -> mlua::Result<Table> {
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
    let sha1hex = |_: &Lua, text: LuaString| Ok(name_of(&text.as_bytes()));
    redis.set("sha1hex", lua.create_function(sha1hex)?)?;
    redis.set("REDIS_VERSION", REDIS_VERSION)?;
    let number = REDIS_VERSION.split('.').flat_map(str::parse).fold(0, |number, part: u32| number << 8 | part);
    redis.set("REDIS_VERSION_NUM", number)?;
    let status_reply = |lua: &Lua, text: LuaString| lua.create_table_from([("ok", text)]);
    redis.set("status_reply", lua.create_function(status_reply)?)?;
    // The first word of an error is its code. A single word is a message.
    let error_reply = |lua: &Lua, text: LuaString| {
        let text = text.to_string_lossy();
        let text = text.strip_prefix('-').unwrap_or(&text).trim_matches(['\r', '\n']);
        let code = if text.contains(' ') { "" } else { "ERR " };
        lua.create_table_from([("err", format!("{code}{text}"))])
    };
    redis.set("error_reply", lua.create_function(error_reply)?)?;
    Ok(redis)
}

/// The name of a script: the SHA-1 of its source, in hexadecimal.
#[must_use]
pub fn name_of(source: &[u8]) -> String {
    let digest = digest::digest(&digest::SHA1_FOR_LEGACY_USE_ONLY, source);
    let digits = digest.as_ref().iter().flat_map(|byte| [byte >> 4, byte & 15]);
    digits.filter_map(|digit| char::from_digit(digit.into(), 16)).collect()
}

fn first_line(error: &mlua::Error) -> String {
    let text = error.to_string();
    text.lines().next().unwrap_or_default().to_owned()
}

/// Formats an error as Redis does. Errors from commands keep their own prefix.
pub(super) fn error_text(error: &mlua::Error) -> String {
    match error {
        mlua::Error::CallbackError { cause, .. } => error_text(cause),
        // Once `pcall` has caught it, it is only a text.
        mlua::Error::MemoryError(text) | mlua::Error::RuntimeError(text) if text.starts_with("not enough memory") => {
            format!("ERR the script needs more than {} MiB of memory", MEMORY_BYTES_MAX >> 20)
        }
        mlua::Error::ExternalError(error) => error.to_string(),
        mlua::Error::SyntaxError { .. } => format!("ERR Error compiling script: {}", first_line(error)),
        mlua::Error::RuntimeError(text) => format!("ERR {}", text.lines().next().unwrap_or_default()),
        other => format!("ERR {}", first_line(other)),
    }
}
