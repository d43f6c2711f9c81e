-- Guards the functions of Lua's C library that a script could use to crash or stall a node.
--
-- The deadline is not checked within a C function, so every call into C must be short.
-- A script can assign to globals. So the guards use only the locals below.
local explain, bytes_max = ...
local error, select, type, catch, number, unpack_ = error, select, type, pcall, tonumber, unpack
local insert, remove, char, format, max, min = table.insert, table.remove, string.char, string.format, math.max, math.min

-- A value takes 16 bytes. A longer list has holes, and C would walk over all of them.
local length_max = bytes_max / 16

-- A caught error of a Rust function becomes a string, like that of any other function.
-- After the deadline, a script cannot catch errors, because the call of `finish` fails.
local function finish(ok, ...)
    if ok then return ok, ... end
    return false, explain((...))
end
local function guarded_call(...) return finish(catch(...)) end

-- As in Redis, `pcall` turns the error of a command into its text.
local function as_text(ok, ...)
    if ok then return ok, ... end
    local caught = ...
    return false, type(caught) == "table" and type(caught.err) == "string" and caught.err or caught
end
function pcall(...) return as_text(guarded_call(...)) end

-- The handler runs after unwinding, because the deadline is not checked during it.
local function handle(handler, ok, ...)
    if ok then return ok, ... end
    return false, handler(...)
end
function xpcall(f, handler) return handle(handler, guarded_call(f)) end

local function to_number(text, ...)
    if type(text) == "string" and #text > 1000 then return nil end
    return number(text, ...)
end
tonumber = to_number

local function length(t)
    if type(t) ~= "table" then error("bad argument #1 (table expected, got " .. type(t) .. ")", 3) end
    if #t > length_max then error("bad argument #1 (the list has holes)", 3) end
    return #t
end

local function index(given)
    local position = to_number(given)
    if not position then error("bad argument (number expected, got " .. type(given) .. ")", 3) end
    if not (position > -length_max and position < 2^30) then error("bad argument (position out of bounds)", 3) end
    return position
end

-- C computes the number of results in 32 bits, and writes past its stack on overflow (CVE-2025-46817).
function unpack(t, first, last) return unpack_(t, index(first or 1), index(last or length(t))) end

function table.insert(t, ...)
    if select("#", ...) > 1 then
        length(t)
        index((...))
    end
    return insert(t, ...)
end

function table.remove(t, ...)
    length(t)
    return remove(t, ...)
end

-- These functions may parse every argument as a number, and thousands of arguments can be the same long string.
local function limit_strings(...)
    local count = select("#", ...)
    if count <= 3 then return end
    local all, bytes = {...}, 0
    for i = 1, count do
        if type(all[i]) == "string" then bytes = bytes + #all[i] end
    end
    if bytes > bytes_max then error("the arguments are too long", 3) end
end
function math.max(...) limit_strings(...) return max(...) end
function math.min(...) limit_strings(...) return min(...) end
function string.char(...) limit_strings(...) return char(...) end
function string.format(...) limit_strings(...) return format(...) end

-- The state of an iterator stays in Lua: Rust can hold only 8,000 Lua values, also those of earlier scripts.
local step = string.gmatch
function string.gmatch(text, pattern)
    local start = 0
    local function advance(next_start, ...)
        start = next_start
        return ...
    end
    step(text, pattern, 2^31) -- checks the types
    return function() return advance(step(text, pattern, start)) end
end

-- A merge sort.
local function less(a, b) return a < b end
function table.sort(t, before)
    local from, to, count, width = {}, {}, length(t), 1
    before = before or less
    for i = 1, count do from[i] = t[i] end
    while width < count do
        for low = 1, count, 2 * width do
            local i, middle, high = low, min(low + width, count + 1), min(low + 2 * width, count + 1)
            local j = middle
            for position = low, high - 1 do
                if i < middle and (j >= high or not before(from[j], from[i])) then
                    to[position], i = from[i], i + 1
                else
                    to[position], j = from[j], j + 1
                end
            end
        end
        from, to, width = to, from, 2 * width
    end
    for i = 1, count do t[i] = from[i] end
end

-- The loops are in Lua, where the deadline is checked.
local next = next
function table.foreach(t, visit)
    length(t)
    for key, value in next, t do
        local result = visit(key, value)
        if result ~= nil then return result end
    end
end

function table.foreachi(t, visit)
    for i = 1, length(t) do
        local result = visit(i, t[i])
        if result ~= nil then return result end
    end
end

return guarded_call
