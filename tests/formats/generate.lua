--- Writes tests/formats/FORMAT or tests/formats/releases/NAME: see `generate` beside it.
local server = require "server"
local stage = require "stage"

local target, only = ...
local release_name = target:match "/releases/(.+)"

local function run(line)
  local said, code = server.execute(line)
  assert(code == 0, line .. ": " .. said)
end

--- What `ask` of a directory says its questions with; they and their answers become the lines of a transcript.
local function recorder(on, lines)
  local function note(sign, question, answer)
    lines[#lines + 1] = sign .. " " .. question
    for _, line in ipairs(answer) do lines[#lines + 1] = "< " .. line end
    return answer
  end
  return setmetatable({
    at = function(wall_ms, ...)
      on:serve(wall_ms, ...)
      note("@", table.concat({ wall_ms, ... }, " "), {})
    end,
    await = function(question, pattern)
      local function is_it(answer) return answer[#answer]:match(pattern) end
      local answer = on:await(question, is_it)
      assert(is_it(answer), question .. " was answered " .. answer[#answer])
      return note("~", question, answer)
    end,
  }, { __call = function(_, question) return note(">", question, on:ask(question)) end })
end

-- A server that is left behind would be waited for, for ever.
local function on_stage(folder, act)
  local on = stage.new(folder)
  local done, result = xpcall(act, debug.traceback, on)
  on:kill()
  server.remove(folder)
  return done and result or error(result, 0)
end

local function make(directory, archive)
  return on_stage(server.new_folder(), function(on)
    run(("cp -r tests/formats/%s %s/scripts"):format(directory.scripts or "scripts", on.folder))
    for name, text in pairs(directory.modules or {}) do
      local file <close> = assert(io.open(on.folder .. "/scripts/" .. name, "w"))
      file:write(text, "\n")
    end
    for _, other in ipairs(directory.others or directory.is_cluster and { "n2", "n3" } or {}) do
      run(("cd %s && mkdir %s && cp -r scripts %s"):format(on.folder, other, other))
    end
    local kept = directory.kept or directory.name:find "^backup" and "backup"
      or directory.is_cluster and "backup data n2/data n2/scripts n3/data n3/scripts" or "data"
    local notes = directory.make(on) or {}
    run(("tar -C %s -S --hole-detection=raw --owner=0 --group=0 -cf - %s scripts | gzip -9n > %s")
      :format(on.folder, kept, archive))
    return notes
  end)
end

-- Asked of a copy: what is kept is as the making left it.
local function ask(directory, archive, notes)
  return on_stage(server.new_folder(), function(on)
    local lines = {}
    run(("tar -C %s -xzf %s"):format(on.folder, archive))
    directory.ask(recorder(on, lines), notes)
    return lines
  end)
end

local function generate(directory)
  local path = target .. "/" .. directory.name
  local lines = ask(directory, path .. ".tar.gz", make(directory, path .. ".tar.gz"))
  local file = assert(io.open(path .. ".transcript", "w"))
  file:write(table.concat(lines, "\n"), "\n")
  file:close()
end

run("mkdir -p " .. target)
for _, directory in ipairs(release_name and require "releases"(release_name) or require "directories") do
  local belongs = release_name or (directory.format or 2) == tonumber(target:match "%d+$")
  if belongs and (not only or directory.name == only) then
    print(directory.name)
    generate(directory)
  end
end
