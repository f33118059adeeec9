--- Failures inside the client. Code that builds requests or decodes replies throws them, and its caller catches them.
-- Code that uses a socket returns them instead, because Lua 5.1 cannot yield across pcall.
local failure = {}

---@class perilune.failure
---@field code? string   absent for a mistake in the program, which is raised as an error
---@field message string
---@field was_accepted? boolean  a node, or a balancer, accepted a connection and closed it before any request

local Failure = {}

---@param code string?
---@param format string
---@param ... any
---@return perilune.failure
function failure.new(code, format, ...)
  return setmetatable({ code = code, message = format:format(...) }, Failure)
end

---@param code string?
---@param format string
---@param ... any
function failure.throw(code, format, ...)
  error(failure.new(code, format, ...))
end

---Throws a mistake in the calling program.
---@param format string
---@param ... any
function failure.misuse(format, ...)
  failure.throw(nil, format, ...)
end

---Throws the refusal of a request that the database would refuse too.
---@param format string
---@param ... any
function failure.invalid(format, ...)
  failure.throw("ValidationException", format, ...)
end

---Throws unless a reply is as the protocol says.
---@param holds any
---@param expected string
function failure.expect(holds, expected)
  if not holds then failure.throw("ProtocolException", "expected %s", expected) end
end

local WARNINGS_MAX = 256
local warned, warned_count = {}, 0

---@return string position of the innermost line that is not the client's own
local function find_caller()
  for level = 3, 20 do
    local frame = debug.getinfo(level, "Sl")
    if not frame then break end
    local is_own = frame.source:find "perilune[/\\]client[/\\]" or frame.source:find "[@/\\]perilune%.lua$"
    if frame.currentline > 0 and not is_own then return frame.short_src .. ":" .. frame.currentline end
  end
  return "?"
end

---Reports a likely mistake of the calling program on stderr, once for each line.
---@param message string
function failure.warn(message)
  local text = find_caller() .. ": " .. message
  if warned[text] then return end
  if warned_count == WARNINGS_MAX then warned, warned_count = {}, 0 end
  warned[text], warned_count = true, warned_count + 1
  io.stderr:write("perilune: warning: " .. text .. "\n")
end

---Calls a function that has one result. Errors that are not failures pass through.
---@param action function
---@param ... any
---@return any result
---@return perilune.failure? problem
function failure.catch(action, ...)
  local ok, result = pcall(action, ...)
  if ok then return result end
  if getmetatable(result) ~= Failure then error(result, 0) end
  return nil, result
end

return failure
