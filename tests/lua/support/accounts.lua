--- Modules with users and their notes, and the lines with which the gateway would call them.
local perilune = require "perilune"

local accounts = {}

---@return table<string, string> new copies of the files
function accounts.modules()
  return {
    ["sessions.lua"] = 'return { table = "Sessions", sessions = true }',
    ["users.lua"] = [[
      local LOGIN = { name = "S", password = "S" }
      return { table = "Users", partition_key = "Name:S", procedures = {
        register = { callers = "anyone", args = LOGIN, run = function(db, args)
          db:put("Users", { Name = args.name, Hash = perilune.hash_password(args.password) })
          return db:open_session(args.name, 600)
        end },
        log_in = { callers = "anyone", args = LOGIN, run = function(db, args)
          perilune.check_password((db:get("Users", { Name = args.name }) or {}).Hash, args.password)
          return db:open_session(args.name, 600)
        end },
        log_in_from = { callers = "anyone", args = { name = "S", password = "S", device = "S" },
          run = function(db, args)
            perilune.check_password((db:get("Users", { Name = args.name:lower() }) or {}).Hash, args.password)
          end },
        log_out = { callers = "signed_in", args = {}, run = function(db)
          db:delete("Sessions", { Caller = db.caller.id, Session = db.caller.session })
        end },
        me = { callers = "anyone", args = {}, run = function(db) return db.caller and db.caller.id or "stranger" end },
        admit = function(db, args) return db:open_session(args.name, args.seconds or 600) end,
      } }]],
    ["notes.lua"] = [[
      local function texts(db, list)
        local all = perilune.list()
        for note in db:query("Notes", { List = list }) do all[#all + 1] = note.Text end
        return all
      end
      local function add(db, list, text)
        db:put("Notes", { List = list, No = db:count("Notes", { List = list }) + 1, Text = text })
        return text
      end
      return { table = "Notes", partition_key = "List:S", sort_key = "No:N", procedures = {
        note = { callers = "signed_in", args = { text = "S" }, run = function(db, args)
          return add(db, db.caller.id, db.caller.id .. ":" .. args.text)
        end },
        mine = { callers = "signed_in", args = {}, run = function(db) return texts(db, db.caller.id) end },
        post = function(db, args) return add(db, "#" .. args.board, args.text) end,
        board = { callers = "signed_in", args = { board = "S" }, run = function(db, args)
          return texts(db, "#" .. args.board)
        end },
      } }]],
  }
end

--- A public call from 192.0.2.1 with the default rate, unless `client` has another `address` or `rate`.
---@param name string
---@param args table?
---@param client? { session?: string, address?: string, rate?: integer, key?: string, seen?: string, wait_ms?: integer }
---@return string
function accounts.line(name, args, client)
  client = client or {}
  return ('CALL %s %s PUBLIC "%s" %d "%s"%s%s%s ELSE DUPLICATE'):format(name, perilune.json.encode(args or {}),
    client.address or "192.0.2.1", client.rate or 200, client.session or "",
    client.key and (' TOKEN "%s"'):format(client.key) or "", client.seen and (' SEEN "%s"'):format(client.seen) or "",
    client.wait_ms and " WAIT " .. client.wait_ms or "")
end

---@param reply string a line that must begin with OK
---@return any
function accounts.result(reply) return perilune.json.decode((assert(reply:match "^OK (.*)", reply))) end

return accounts
