//! Tests return values, pattern matching, and that every script terminates.

use ringraft_net::redis::{Value, reply};

use super::{Interpreter, Script, TIME_MAX, name_of};

/// A script that needs this many times its limit was not stopped by its deadline.
const OVERRUN_MAX: u32 = 50;

/// Runs a script. Returns its reply and the commands that it issued.
fn run(source: &str) -> (String, Vec<String>) {
    let mut commands = Vec::new();
    let script = Script { source: source.as_bytes(), keys: &[b"k1", b"k2"], arguments: &[b"a", b"7"] };
    let (out, time) = script.run(|words, out| {
        let line = words.iter().map(|word| String::from_utf8_lossy(word)).collect::<Vec<_>>().join(" ");
        match words[0] {
            b"GET" => reply::null(out, reply::Version::Two),
            b"INCR" => reply::integer(out, 41),
            b"BAD" => reply::error(out, "WRONGTYPE no"),
            b"SET" => reply::simple(out, "OK"),
            _ => {
                reply::array(out, 2);
                reply::bulk(out, b"x");
                reply::bulk(out, b"y");
            }
        }
        commands.push(line);
    });
    assert!(time < OVERRUN_MAX * TIME_MAX, "{time:?}: {source}");
    (shown(&Value::parse(&out).expect("a reply")), commands)
}

fn shown(value: &Value) -> String {
    match value {
        Value::Null => String::from("nothing"),
        Value::Integer(number) => number.to_string(),
        Value::Text(text) => format!("+{text}"),
        Value::Error(text) => format!("-{text}"),
        Value::Bytes(bytes) => format!("{:?}", String::from_utf8_lossy(bytes)),
        Value::List(list) => format!("[{}]", list.iter().map(shown).collect::<Vec<_>>().join(", ")),
    }
}

#[test]
fn what_scripts_return_becomes_a_reply() {
    for (source, expected) in [
        ("return 1", "1"),
        ("return 3.99", "3"),
        ("return {string.find('a)b', ')')}", "[2, 2]"),
        (r#"return cjson.decode('\t["a\tb\\\\",\n"\\"\n"]')"#, r#"["a\tb\\", "\"\n"]"#),
        ("return table.foreach({a = 1, b = 2}, function(k, v) if v == 2 then return k end end)", r#""b""#),
        ("local sum = 0 table.foreachi({5, 6}, function(i, v) sum = sum + i * v end) return sum", "17"),
        ("return 'a' .. ARGV[2] + 1", r#""a8""#),
        ("return {1, 'b', {KEYS[2]}, nil, 5}", r#"[1, "b", ["k2"]]"#),
        ("return true", "1"),
        ("return false", "nothing"),
        ("return", "nothing"),
        ("return {ok='FINE'}", "+FINE"),
        ("return redis.error_reply('MY no')", "-MY no"),
        ("return redis.error_reply('-MY no')", "-MY no"),
        ("return redis.error_reply('')", "-ERR "),
        ("return redis.replicate_commands()", "1"),
        ("return redis.call('GET', KEYS[1])", "nothing"),
        ("return redis.call('GET', KEYS[1]) == false", "1"),
        ("return redis.call('INCR', 'n') + 1", "42"),
        ("return redis.call('SET', 'a', 1.5).ok", r#""OK""#),
        ("return #redis.call('LRANGE', 'a', 0, -1)", "2"),
        ("return redis.call('BAD')", "-WRONGTYPE no"),
        ("return select(2, pcall(redis.call, 'BAD'))", r#""WRONGTYPE no""#),
        ("return select(2, pcall(error, {err={}, code=7})).code", "7"),
        (
            "return select(2, xpcall(function() redis.call('BAD') end, function(e) return e.err end))",
            r#""WRONGTYPE no""#,
        ),
        ("return #redis.pcall('SET', 'a', {}).err > 0", "1"),
        ("return redis.error_reply('bad')", "-ERR bad"),
        ("return {redis.REDIS_VERSION, redis.REDIS_VERSION_NUM}", r#"["7.2.4", 459268]"#),
        ("return cjson.encode(cjson.decode('111.36231012689191'))", r#""111.36231012689191""#),
        ("return {err=1, ok={}, double='1', map=1, verbatim_string={}, 2}", "[2]"),
        ("pairs(nil)", "-ERR user_script:1: bad argument #1 to 'pairs' (table expected, got nil)"),
        ("error({err='MY no'})", "-MY no"),
        ("return select(2, xpcall(function() error('x', 0) end, function(e) return e .. 'y' end))", r#""xy""#),
        ("local t = {'b'} table.insert(t, 1, 'a') table.insert(t, 'c') return t", r#"["a", "b", "c"]"#),
        (
            "return cjson.encode({1, 2, a=3}) .. cjson.encode({[1]=1, [3]=3})",
            r#""{\"1\":1,\"2\":2,\"a\":3}[1,null,3]""#,
        ),
        ("return redis.pcall('BAD').err", r#""WRONGTYPE no""#),
        ("return redis.sha1hex('')", r#""da39a3ee5e6b4b0d3255bfef95601890afd80709""#),
        ("return cjson.encode({a={1, 2.5, 'x'}})", r#""{\"a\":[1,2.5,\"x\"]}""#),
        ("return cjson.decode('{\"a\":[1,null,3]}').a[3]", "3"),
        ("return tostring(10 / 4) .. tostring(1e3)", r#""2.51000""#),
        ("return {unpack({1, 2, 3}, '2')}", "[2, 3]"),
        ("local t = {1} table.insert(t, '1', 2) table.insert(t, 4, 3) return {t[1], t[2], t[4]}", "[2, 1, 3]"),
        ("return select(2, pcall(cjson.decode, 'x')):sub(1, 12)", r#""invalid JSON""#),
        ("return {unpack({[-1]=1, [0]=2}, -1, 0)}", "[1, 2]"),
        ("local t = {1, 2, 3} return {table.remove(t, 1), table.remove(t), #t}", "[1, 3, 1]"),
        ("return {math.max(1, '7', 3, 4), math.min(5, 2), string.char(97, 98)}", r#"[7, 2, "ab"]"#),
        ("return ('%s-%d-%s'):format('a', '2', 3)", r#""a-2-3""#),
    ] {
        assert_eq!(run(source).0, expected, "{source}");
    }
    assert_eq!(run("redis.call('SET', KEYS[1], 12, 'PX', 1500.5)").1, ["SET k1 12 PX 1500.5"]);
    assert_eq!(name_of(b"return 1"), "e0e1f9fabfc9d4800c877a703b823ac0578ff8db");
}

#[test]
fn patterns_find_what_those_of_lua_find() {
    for (source, expected) in [
        ("return {string.find('hello world', 'o w')}", "[5, 7]"),
        ("return {string.find('hello', 'l+')}", "[3, 4]"),
        ("return {string.find('a.b', '.', 1, true)}", "[2, 2]"),
        ("return {string.find('key=value', '(%w+)=(%w+)')}", r#"[1, 9, "key", "value"]"#),
        ("return string.match('2026-12-23', '^(%d+)-')", r#""2026""#),
        ("return {string.match('  x ', '^%s*(.-)%s*$')}", r#"["x"]"#),
        ("return {string.match('f(a(b)c)d', '%b()')}", r#"["(a(b)c)"]"#),
        ("return {string.match('aXbX', '()X()', 3)}", "[4, 5]"),
        ("return {string.match('say say', '(%a+) %1')}", r#"["say"]"#),
        ("return {string.match('THE (quick) fox', '%f[%a]%a+%f[%A]')}", r#"["THE"]"#),
        ("return {string.match('[x]', '[]x[]+')}", r#"["[x]"]"#),
        ("return {string.gsub('hello', 'l', 'L', 1)}", r#"["heLlo", 1]"#),
        ("return {string.gsub('abc', '%w', '%0%0')}", r#"["aabbcc", 3]"#),
        ("return {string.gsub('abc', '', '-')}", r#"["-a-b-c-", 4]"#),
        ("return {string.gsub('$a $b', '%$(%w)', {a='1'})}", r#"["1 $b", 2]"#),
        ("return {string.gsub('ab', '.', string.upper)}", r#"["AB", 2]"#),
        (
            "local t = {} for k, v in string.gmatch('a=1, b=2', '(%w)=(%w)') do t[#t+1] = k .. v end return t",
            r#"["a1", "b2"]"#,
        ),
        ("return ('x'):rep(3)", r#""xxx""#),
        ("return string.find('a', '[a')", "-ERR malformed pattern (missing ']')"),
    ] {
        assert_eq!(run(source).0, expected, "{source}");
    }
}

#[test]
fn no_script_gets_out_or_goes_on_for_ever() {
    for name in ["os", "io", "debug", "loadstring", "dofile", "require", "coroutine", "getfenv"] {
        assert_eq!(run(&format!("return rawget(_G, '{name}') == nil")).0, "1", "{name}");
    }
    assert_eq!(run("return string.dump == nil").0, "1");
    let unknown = "-ERR user_script:1: Script attempted to access nonexistent global variable 'count'";
    assert_eq!(run("local cuont = 1 return count").0, unknown);
    assert!(run("count = 1").0.contains("declare 'count' with local"));
    assert!(run("redis.call = 1").0.contains("readonly"));
    for source in [
        "while true do end",
        "while true do pcall(function() while true do end end) end",
        "xpcall(function() error('x') end, function() while true do end end)",
        "return string.gsub(string.rep('a', 1e5), '.*', string.rep('%0', 5e5))",
        "local t = {1} for i = 1, 40 do t = {t, t} end return cjson.encode(t)",
        "local s = string.rep('a', 1e6) local t = {} for i = 1, 7000 do t[i] = s end redis.call('DEL', unpack(t))",
        "local s = string.rep('a', 1e6) local t = {} for i = 1, 60000 do t[i] = s end table.sort(t)",
        "local s = string.rep('1', 3e6) while true do local x = s + 0 end",
        "local function f() return f() + 1 end xpcall(f, function() while true do end end)",
        "local t = {} table.insert(t, -2^31, 1)",
        "local s = ('x'):rep(1e6) local t = {} for i = 1, 1000 do t[i] = s end return t",
        "return string.find(string.rep('a', 50000), '.-.-.-.-.-b')",
        "local s = 'x' while true do s = string.rep('x', 4000000) end",
        "local t = {} while true do t[#t + 1] = string.rep('x', 100) end",
        "local s = 'x' while true do s = s .. s end",
        "return string.gsub(string.rep('a', 100000), '.', string.rep('b', 10000))",
        "local function f() return f() + 1 end return f()",
        "local t = {} t[1] = t return t",
        "error(setmetatable({}, {__tostring = function() while true do end end}))",
        "local t = {} t[1] = t return cjson.encode(t)",
    ] {
        let reply = run(source).0;
        assert!(reply.starts_with("-ERR "), "{source}: {reply}");
    }
    let long = format!("return {}1", "a and ".repeat(20_000));
    assert!(run(&long).0.starts_with("-ERR a script has at most"));
    let (text, sought) = ("a".repeat(1_500_000), "a".repeat(700_000) + "b");
    let source = "return string.find(ARGV[1], ARGV[2], 1, true) == nil";
    assert_eq!(run_to_end(source, &[text.as_bytes(), sought.as_bytes()]), "1");
    assert!(run("return {").0.starts_with("-ERR Error compiling script: "));
}

/// Runs a script with so much time that even a slow machine reaches its end. Every command returns 8,100 strings.
fn run_to_end(source: &str, arguments: &[&[u8]]) -> String {
    run_in(&mut Interpreter::default(), source, arguments)
}

fn run_in(interpreter: &mut Interpreter, source: &str, arguments: &[&[u8]]) -> String {
    let call = |_: &[&[u8]], out: &mut Vec<u8>| out.extend(reply::command(&[&b"a"[..]; 8_100]));
    let script = Script { source: source.as_bytes(), keys: &[], arguments };
    shown(&Value::parse(&interpreter.run_for(OVERRUN_MAX * TIME_MAX, script, call).0).expect("a reply"))
}

#[test]
fn usual_scripts_share_a_sandbox() {
    let mut interpreter = Interpreter::default();
    let source = "local t = {} for k, v in pairs(ARGV) do table.insert(t, v:upper() .. math.floor(1.5)) end
                  return cjson.encode(t) .. tostring(pcall(redis.call, {})) .. string.rep('x', 2)";
    for _ in 0..1_000 {
        assert_eq!(run_in(&mut interpreter, source, &[b"a"]), r#""[\"A1\"]falsexx""#);
        assert!(interpreter.sandbox.is_some());
    }
    for number in 0..10_000 {
        assert_eq!(run_in(&mut interpreter, &format!("return {number}"), &[]), number.to_string());
    }
}

#[test]
fn a_script_may_change_its_libraries_and_the_next_one_finds_no_trace() {
    // It gets no further than a usual script, so it looks through the views.
    let look = "local t = {tostring(pcall(function() return x end)), #KEYS, #ARGV, type(select), ('a'):upper()}
                for _, library in ipairs({_G, string, table, math, redis, cjson}) do
                    t[#t + 1] = #library .. type(select(2, pcall(function() return library.x end)))
                end
                return {t, tostring(('a').x)}";
    let mut interpreter = Interpreter::default();
    let clean = run_in(&mut interpreter, look, &[]);
    assert!(clean.starts_with(r#"[["false", 0, 0, "function", "A", "0string", "0nil""#), "{clean}");
    for source in [
        "select = 1 return select",
        "string.x = function() return 1 end return ('a'):x()",
        "string.upper = nil return string.upper == nil",
        "_G.KEYS = {1} table.x = 1 math.x = 1 return KEYS[1]",
        "KEYS[1] = 1 ARGV[1] = 1 return KEYS[1]",
        "table.insert(math, 1) table.insert(_G, 1) return math[1]",
        "table.insert(redis, 1) return redis[1]",
        "rawset(_G, 'x', 1) return x",
        "rawset(cjson, 'x', 1) return cjson.x",
        "setmetatable(_G, nil) x = 1 return x",
        "getmetatable('').__index = {x = 1} return ('a').x",
        "getmetatable(redis).__index.x = 1 return redis.x",
        "getmetatable(_G).__index = function() return 1 end return x",
        "return rawget(_G, 'cjson') ~= nil and next(math) ~= nil and rawget(string, 'rep') ~= nil",
        "for name in pairs(table) do return 1 end",
        "local all, pairs = {string, table, math, _G}, pairs
         for _, t in pairs(all) do for name in pairs(t) do t[name] = nil end end return 1",
    ] {
        assert_eq!(run_in(&mut interpreter, source, &[]), "1", "{source}");
        assert_eq!(run_in(&mut interpreter, look, &[]), clean, "after {source}");
    }
}

#[test]
fn earlier_scripts_leave_the_next_one_its_memory() {
    let mut interpreter = Interpreter::default();
    let iterators = "local t = {} for i = 1, 1500 do t[i] = ('a'):gmatch('a') end return #t";
    assert_eq!(run_in(&mut interpreter, iterators, &[]), "1500");
    assert_eq!(run_in(&mut interpreter, "return #redis.call(unpack(ARGV))", &[&b"a"[..]; 7_000]), "8100");
    for bytes in ["4e5", "3e6", "4e5", "3e6", "3e6"] {
        assert_eq!(run_in(&mut interpreter, &format!("return #('x'):rep({bytes}) > 0"), &[]), "1");
    }
    assert!(run_in(&mut interpreter, "return ('x'):rep(3e6) .. 'y'", &[]).contains("4 MiB of memory"));
}

/// The list `t` has 30 members, but Lua finds that its length is 2^29.
fn list_with_holes() -> String {
    let members: Vec<String> = (0..30).map(|bit| format!("[{}]=1", 1 << bit)).collect();
    format!("local t = {{{}}}", members.join(", "))
}

#[test]
fn calls_that_would_crash_or_stall_the_node_are_refused() {
    let holes = list_with_holes();
    assert_eq!(run(&format!("{holes} return #t")).0, (1 << 29).to_string());
    let digits = "local s, t = ('0'):rep(3e6), {} for i = 1, 2000 do t[i] = s end";
    for (before, source, expected) in [
        ("", "unpack({1, 2, 3}, 0, 2^31 - 1)", "out of bounds"),
        ("", "unpack({}, 'x')", "number expected"),
        (&holes, "unpack(t)", "has holes"),
        (&holes, "table.remove(t, 1)", "has holes"),
        (&holes, "table.insert(t, 1, 1)", "has holes"),
        ("select = function() return 1 end", "table.insert({}, -2^31, 1)", "out of bounds"),
        (digits, "math.max(unpack(t))", "too long"),
        (digits, "math.min(unpack(t))", "too long"),
        (digits, "string.char(unpack(t))", "too long"),
        (digits, "string.format(('%d'):rep(2000), unpack(t))", "too long"),
    ] {
        let reply = run_to_end(&format!("{before} {source}"), &[]);
        assert!(reply.starts_with("-ERR ") && reply.contains(expected), "{source}: {reply}");
    }
}

#[test]
fn work_outside_the_interpreter_ends_at_the_deadline() {
    let chain = format!(
        "local s = ('0'):rep(1e6) .. '1'
         local t = setmetatable({{}}, {{__concat = select}}) while true do local x = {}t end",
        "s .. ".repeat(190)
    );
    for source in [
        &chain,
        "string.gsub(('a'):rep(1000), '(b?)', ('%1'):rep(1e6))",
        "local s, t = ('\\1'):rep(1e6), {} for i = 1, 20 do t[i] = s end cjson.encode(t)",
        "cjson.decode('[' .. ('0,'):rep(6e5) .. '1]')",
        "local t = {} for i = 1, 7 do local n = {} for j = 1, 100 do n[j] = t end t = n end return t",
        "local t = {} for i = 1, 2000 do t['k' .. i] = t end for k in pairs(t) do rawset(_G, k, t) end
         local function f(n) if n == 0 then string.rep() end pcall(pcall, f, n - 1) end while true do f(10) end",
    ] {
        let reply = run(source).0;
        assert!(reply.starts_with("-ERR "), "{source}: {reply}");
    }
}

/// The functions come from the sandbox itself, so a new one is tested too.
#[test]
fn every_function_survives_extreme_arguments() {
    let list = r#"local names = {}
        for name, value in pairs(_G) do
            if type(value) == "function" then names[#names + 1] = name end
        end
        for _, library in ipairs({"string", "table", "math", "cjson"}) do
            local meta = getmetatable(_G[library])
            for name in pairs(meta and meta.__index or _G[library]) do names[#names + 1] = library .. "." .. name end
        end
        return table.concat(names, " ")"#;
    let names = run_to_end(list, &[]);
    let names: Vec<&str> = names.trim_matches('"').split(' ').collect();
    assert!(names.contains(&"unpack") && names.contains(&"cjson.decode"), "{names:?}");
    let holes = list_with_holes();
    for name in names {
        for first in ["t", "{1, 2, 3}", "'abc'", "-2^31", "2^31 - 1", "0/0", "type"] {
            let source = format!(
                "{holes} local numbers = {{0, 1, -2^31, 2^31 - 1, -2^63, 2^63, 0/0}}
                 for _, a in ipairs(numbers) do
                     for _, b in ipairs(numbers) do pcall({name}, {first}, a, b) pcall({name}, {first}, '', a, b) end
                 end
                 return 1"
            );
            assert_eq!(run_to_end(&source, &[]), "1", "{name}({first}, ...)");
        }
    }
}

#[test]
fn lists_may_be_longer_than_the_stack_of_lua() {
    let json = format!("[{}1]", r#""a","#.repeat(8_099));
    assert_eq!(run_to_end("return #ARGV", &[&b"a"[..]; 8_100]), "8100");
    assert_eq!(run_to_end("return #redis.call('LRANGE')", &[]), "8100");
    assert_eq!(run_to_end("return #cjson.decode(ARGV[1])", &[json.as_bytes()]), "8100");
}
