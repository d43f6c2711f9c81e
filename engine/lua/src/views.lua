-- Lets one script after the other use the same Lua state, although each may change its globals and libraries.
--
-- A script sees them through views: empty tables that pass reads on to the real ones. A script that wants more than to
-- read calls `open` without knowing it. That fills the views, and the state is dropped after this script.
--
-- Invariant: while all witnesses are empty, no script has changed anything that another one can reach.
local redis, cjson, catch = ...
local real, carry_out = _G, nil
local error, next, pairs, rawget, rawset, tostring, type = error, next, pairs, rawget, rawset, tostring, type
local setmetatable, strings = setmetatable, getmetatable("")

local opened = {}
local witnesses, viewed = {opened}, {}

local function unknown(_, name, level)
    error("Script attempted to access nonexistent global variable '" .. tostring(name) .. "'", level or 2)
end
local function undeclared(_, name, _, level)
    error("Attempt to modify a readonly table: declare '" .. tostring(name) .. "' with local", level or 2)
end

-- With these globals a script could look behind a view, so it cannot get them without `open`.
local withheld = {getmetatable = getmetatable, rawget = rawget, rawset = rawset, setmetatable = setmetatable}
local globals

local function open()
    opened[1] = true
    for view, library in pairs(viewed) do
        setmetatable(view, nil)
        for name, value in pairs(library) do view[name] = value end
    end
    for name, value in pairs(withheld) do globals[name] = value end
    setmetatable(globals, {__index = unknown, __newindex = undeclared})
    viewed = {}
end

local function view_of(library, write)
    local view = setmetatable({}, {__index = library, __newindex = write})
    witnesses[#witnesses + 1] = view -- `table.insert` writes without asking `__newindex`
    return view
end

local function write(view, name, value)
    if view == globals and rawget(real, name) == nil and not withheld[name] then undeclared(view, name, value, 3) end
    open()
    rawset(view, name, value)
end
for _, name in pairs({"math", "string", "table", "_G"}) do
    local view = view_of(real[name], write)
    viewed[view], real[name] = real[name], view
end
globals, strings.__index = real._G, real.string

local function refuse() error("Attempt to modify a readonly table", 2) end
real.cjson, real.redis = view_of(cjson, refuse), view_of(redis, refuse)
real.server = real.redis

for name, walk in pairs({next = next, pairs = pairs}) do
    real[name] = function(t, key)
        if type(t) ~= "table" then
            error("bad argument #1 to '" .. name .. "' (table expected, got " .. type(t) .. ")", 2)
        end
        if viewed[t] then open() end
        return walk(t, key)
    end
end

function redis.pcall(...) return carry_out(...) end

-- A reply that is an error ends the script, unless it is caught.
function redis.call(...)
    local reply = carry_out(...)
    if type(reply) == "table" and reply.err then error(reply) end
    return reply
end

-- A raised table with the field `err` becomes the reply.
local function main(script, host, keys, arguments)
    carry_out, real.KEYS, real.ARGV = host, keys, arguments
    local ok, result = catch(script)
    if ok or type(result) == "table" and result.err then return result end
    error(result, 0)
end

for name in pairs(withheld) do real[name] = nil end
setmetatable(real, {__index = function(_, name)
    if not withheld[name] then unknown(real, name, 3) end
    open()
    return withheld[name]
end})
return globals, main, witnesses
