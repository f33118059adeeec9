--- The database of one column: the region `us` with all tables, and the region `eu` with the global one.
-- Its servers share a wall clock that the test can move. Their webhooks and Lambda triggers call one receiver.
local cluster = require "cluster"
local definitions = require "promises.definitions"
local json = require "dkjson"
local receiver = require "receiver"
local server = require "server"
local site = require "promises.site"
local surroundings = require "surroundings"

---@class Database
---@field folder string a node's data is in NAME, and its log in NAME.log
---@field nodes table<string, table> the processes, by name
---@field subjects Subject[]
---@field settings table<string, string> the values of storage flags
---@field program string the server that start() runs
---@field here Site where the probes run
---@field there Site the other region
---@field renamed table<string, string> the table that the probes use in place of a subject
---@field has_reported table<string, any> the patterns that have been found in reports()
---@field session? string that was opened before the operation
---@field said string[] what the operation's commands and requests have answered
local database = {}
database.__index = database

---@param program? string
---@return Database
function database.new(program)
  local folder, nodes = cluster.open()
  local self = setmetatable({ folder = folder, nodes = nodes, program = program or server.program, renamed = {},
    subjects = definitions.subjects(), receiver = receiver.start "http", said = {}, has_reported = {},
    ahead_s = 0, peers = {},
    addresses = { us = cluster.free_address(), eu = cluster.free_address() },
    settings = { partitions = "8", compress = "on", runs = "on", ["runs-after-bytes"] = "65536",
      ["memory-mb"] = "2", ["scrub-every-s"] = "1", ["clock-settle-s"] = "0", ["stream-retention-ms"] = "864000000" },
  }, database)
  self.here, self.there = site.at(self.addresses.us), site.at(self.addresses.eu)
  self:advance_clock(0)
  return self
end

function database:__close()
  self.here:disconnect()
  self.there:disconnect()
  local is_clean, reports = pcall(cluster.close)
  self.receiver:stop()
  assert(is_clean, reports)
end

---@param seconds integer
function database:advance_clock(seconds)
  self.ahead_s = self.ahead_s + seconds
  surroundings.set_clock(self.folder .. "/clock", self.ahead_s)
end

---@return integer seconds since 1970 on the servers' clock
function database:now() return os.time() + self.ahead_s end

--- Start a server. All but `eu` are in the region `us`. Only a directory's first start gets `--partitions`.
---@param name string
---@param ... string more flags
function database:start(name, ...)
  local region, other = name == "eu" and "eu" or "us", name == "eu" and "us" or "eu"
  self.addresses[name] = self.addresses[name] or cluster.free_address()
  local words = { self.program, "serve", "--listen", self.addresses[name], "--http", "127.0.0.1:0", "--io-threads", "1",
    "--data", name, "--scripts", region .. ".tables", "--script-hosts", self.receiver.host, "--ttl-sweep-ms", "100",
    "--script-time-ms", "10000", "--region", region, "--regions", other .. "=" .. self.addresses[other], ... }
  if self.peers[name] then table.move({ "--peer", self.peers[name], "--name", name }, 1, 4, #words + 1, words) end
  for flag, value in pairs(self.settings) do
    if flag ~= "partitions" or not self.nodes[name] then
      table.move({ "--" .. flag, value }, 1, 2, #words + 1, words)
    end
  end
  for i, word in ipairs(words) do words[i] = server.quote(word) end
  self.nodes[name] = server.start_by(("echo $$; cd %s; exec env %s %s 2>>%s.log")
    :format(self.folder, surroundings.environment(self.folder .. "/clock"), table.concat(words, " "), name)) or
    error(name .. " does not start:\n" .. cluster.logs())
end

---@param name string
---@param how? "kill"
function database:stop(name, how)
  self.here:disconnect()
  self.there:disconnect()
  cluster[how or "stop"](name)
end

--- The shell line for `perilune WORDS` in the folder.
---@param words string
---@return string
function database:command_line(words)
  return ("cd %s && env AWS_ACCESS_KEY_ID=any AWS_SECRET_ACCESS_KEY=any %s timeout %d %s %s"):format(self.folder,
    surroundings.environment(self.folder .. "/clock"), math.ceil(2 * site.PATIENCE_S), server.program, words)
end

--- Run `perilune WORDS`, which must succeed.
---@param format string
---@param ... any
function database:run(format, ...)
  local said, code = server.execute(self:command_line(format:format(...)))
  for line in said:gmatch "[^\n]+" do self.said[#self.said + 1] = format:format(...) .. ": " .. line end
  assert(code == 0, ("perilune %s: exit code %d\n%s"):format(format:format(...), code, said))
end

--- Send a request that may be refused. Its reply counts as a report about `subject`.
---@param subject Subject
---@param format string
---@param ... any
---@return boolean has_succeeded
function database:try(subject, format, ...)
  local last = self.here:ask(format, ...)
  self.said[#self.said + 1] = subject.name .. ": " .. last
  return not last:find "^ERR"
end

--- All that the user has been told: replies, the output of commands, and logs.
---@return string
function database:reports()
  return table.concat(self.said, "\n") .. "\n" .. server.execute(("cat %s/*.log"):format(self.folder))
end

--- Write the modules of these tables, and remove all others.
---@param subjects? Subject[] by default all
function database:write_modules(subjects)
  server.execute(("cd %s && rm -rf us.tables eu.tables && mkdir us.tables eu.tables"):format(self.folder))
  for _, subject in ipairs(subjects or self.subjects) do
    for _, region in ipairs { "us", (subject.form == "global" or subject.is_in_eu) and "eu" or nil } do
      local file <close> = assert(io.open(("%s/%s.tables/%s.lua"):format(self.folder, region, subject.name), "w"))
      file:write(definitions.module(subject, self.receiver.url))
    end
  end
end

--- Write the modules, and load them in both regions.
---@param subjects? Subject[]
function database:reload(subjects)
  self:write_modules(subjects)
  self.here:must "RELOAD"
  self.there:must "RELOAD"
end

--- Wait until a table, its indexes and its migrations are ready.
---@param name string
---@param at? Site
function database:wait_for_table(name, at)
  site.soon(function()
    local description = (at or self.here):must("DESCRIBE %s", name)
    assert(description.state == "active", name .. " is not active")
    for _, index in pairs(description.index_state or {}) do assert(index.state == "active", index.state) end
    for _, each in pairs(description.migration_state or {}) do assert(each.state == "finished", each.state) end
    assert(not (at or self.here):ask([[DEL %s {"Org":"none"%s} RAW]], name,
      description.sort_key and ',"Id":"none"' or ""):find "ServiceUnavailable", name .. " is unavailable")
  end)
end

function database:wait_for_tables()
  for _, subject in ipairs(self.subjects) do self:wait_for_table(subject.name) end
  if self.subjects.GlobalOrders.definition.regions then self:wait_for_table("GlobalOrders", self.there) end
end

--- Create all tables, without items. Their migrations are not yet listed.
function database:create_tables()
  for _, subject in ipairs(self.subjects) do
    if subject.form == "attached" then self.here:must("CREATE %s %s", subject.name, definitions.json(subject)) end
  end
  local prices = self.subjects.Prices.definition
  local migrations = prices.migrations
  prices.migrations = nil
  self:reload()
  prices.migrations = migrations
  self:wait_for_tables()
end

--- Store the tables' items, and then load the migration and the edited function of the index with a version.
function database:fill_tables()
  for _, subject in ipairs(self.subjects) do
    for _, item in ipairs(subject.items) do self.here:must("PUT %s %s", subject.name, item) end
    local index = (subject.definition.indexes or {}).ByShelf
    if index then index.project = definitions.versioned_projection(2) end
  end
  self:reload()
  self:wait_for_tables()
end

function database:set_up()
  self:write_modules {}
  self:start "us"
  self:start "eu"
  for _, at in ipairs { self.here, self.there } do
    at:must 'CREATE Seen {"partition_key":"Who:S","sort_key":"What:S"}'
  end
  self:create_tables()
  self:fill_tables()
end

--- Let the triggers succeed that have failed so far, so that they handle their backlogs.
function database:open_gates()
  self.receiver:release "all"
  for _, at in ipairs { self.here, self.there } do
    site.soon(function() at:must 'PUT Seen {"Who":"gate","What":"open"}' end)
  end
end

--- The receiver's requests to a path. Unlike receiver:requests(), it decodes no others, because probes ask often.
---@param format string
---@param ... any
---@return table[]
function database:requests(format, ...)
  local path, found = ('"%s"'):format(format:format(...)), {}
  local file <close> = assert(io.open(self.receiver.folder .. "/requests", "a+"))
  for line in file:lines "L" do
    if line:find(path, 1, true) and line:sub(-1) == "\n" then found[#found + 1] = json.decode(line) end
  end
  return found
end

--- How often a trigger or job of a table has noted each thing.
---@param name string of the table
---@param who string
---@return table<string, integer>
function database:seen(name, who)
  local times = {}
  for _, row in ipairs(self.here:rows('QUERY Seen WHERE Who = "%s/%s" CONSISTENT', name, who)) do
    times[row.What] = row.Times
  end
  return times
end

return database
