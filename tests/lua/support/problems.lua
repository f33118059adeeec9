--- Modules that fail in every way that PROBLEMS reports, and a reader of its reply.
local assert = require "luassert"
local eventually = require "eventually"
local json = require "ways.json"
local line_client = require "line_client"

local problems = {}

-- The functions fail until Prices has the item 0.
problems.ORDERS = [[local function check(db, what) if not db:get("Prices", { Id = 0 }) then error(what) end end
return { table = "Orders", partition_key = "Id:N", stream = "new_image",
  triggers = {
    stuck = { run = function(_, db) check(db, "no stock") end },
    mail = { retries = 0, run = function(_, db) check(db, "no address") end },
    fine = { run = function() end },
  },
  jobs = { agenda = { cron = "0 0 29 2 *", run = function(db) check(db, "no agenda") end } },
  procedures = {
    broken = function() error("no luck \xff\n" .. (perilune.setting "key" or "")) end,
    chatty = function(_, args) for i = 1, args.lines do print(args.word, i, perilune.setting "key") end end,
  },
}]]
problems.PRICES = 'return { table = "Prices", partition_key = "Id:N" }'
problems.MIGRATED_PRICES = [[return { table = "Prices", partition_key = "Id:N",
  migrations = { { name = "cents", run = function() error "no cents" end } } }]]

problems.PLANTED = "job agenda, trigger Orders/stuck, dead_letters Orders/mail, migration Prices/cents, " ..
  "script procedures.broken"

local function read(line)
  assert.is_truthy(utf8.len(line), line)
  local object = json.read(line)
  for key, value in pairs(object) do
    if getmetatable(value) == json.number then object[key] = tonumber(value[1]) end
  end
  return object
end

--- The rows, what follows END, and the reply as it came.
function problems.ask(node, request)
  local client = line_client.connect(node.address)
  local last, lines = client:send(request or "PROBLEMS"):reply()
  client:close()
  assert.matches("^END ", last)
  local rows, ending = {}, read(last:sub(5))
  for i, line in ipairs(lines) do rows[i] = read(line) end
  assert.are.equal(#rows, ending.count)
  return rows, ending, table.concat(lines, "\n") .. "\n" .. last
end

--- The kinds and names of the rows. A failover can add warnings, so those are left out.
function problems.names(rows)
  local names = {}
  for _, row in ipairs(rows) do
    if row.kind ~= "warning" then
      names[#names + 1] = ("%s %s%s"):format(row.kind, row.table and row.table .. "/" or "", row.name)
    end
  end
  return table.concat(names, ", ")
end

--- Wait for a complete reply with these names, for which `is_so` holds too, and return its rows.
function problems.wait_for(node, names, is_so)
  return eventually("PROBLEMS lists " .. names, function()
    local rows, ending, said = problems.ask(node)
    return problems.names(rows) == names and not ending.incomplete and (not is_so or is_so(rows)) and rows, said
  end)
end

return problems
