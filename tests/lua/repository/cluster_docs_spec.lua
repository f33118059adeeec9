--- Every command of docs/operate/cluster.md and then cluster-changes.md, in order, on one cluster. Each machine of the
-- pages is an address on loopback.
local cluster = require "cluster"
local markdown = require "markdown"
local server = require "server"

local network = ("127.%d.%d."):format(math.random(1, 254), math.random(1, 254))
local folder

--- What differs from run to run in a row of `node list`: the role, and all behind the state. In a ring, where the
-- partitions are, and how long it takes them to get there.
---@param text string
---@return string
local function steady(text)
  text = text:gsub("\n  g%d+  [^\n]*", "\n  g"):gsub("^partition %d+, group g%d+: [^\n]*follow\n", "partition\n")
  text = text:gsub("^.-balanced: each node holds [%d to]+f", function(before)
    return (before:match "^The ring.*\n" or "") .. "balanced: each node holds some of"
  end)
  return (text:gsub("(  n%d) +%l+ +(%l+)[^\n]*", "%1 %2"))
end

---@param block {text: string}
---@return {machine: string, command: string, reply: string}[]
local function steps_of(block)
  local steps = {}
  for line in block.text:gsub("10%.0%.0%.", network):gmatch "[^\n]*\n" do
    local machine, command = line:gsub("%s+# .*", "\n"):match "^(n%d)%$ (.*)\n"
    if machine then
      steps[#steps + 1] = { machine = machine, command = command, reply = "" }
    else
      steps[#steps].reply = steps[#steps].reply .. line
    end
  end
  return steps
end

---@param step {machine: string, command: string, reply: string}
local function run(step)
  local command = step.command:gsub("perilune ", server.program .. " ")
  local address = network .. step.machine:sub(2) .. ":7890"
  local verb = step.command:match "perilune (%l+)"
  command = command:gsub("perilune%.data", step.machine):gsub(" 0%.0%.0%.0", " " .. network .. step.machine:sub(2))
  if verb == "serve" then
    local line = "cd %s && exec env PERILUNE_NAME=%s %s --data %s --listen %s --http off"
    cluster.spawn(step.machine, line:format(folder, step.machine, command, step.machine, address), address)
    return
  end
  if verb == "node" or verb == "ring" or verb == "shell" then command = command .. " --connect " .. address end
  local pattern = "^" .. steady(step.reply):gsub("%p", "%%%0"):gsub("%%%.%%%.%%%.", ".-") .. "$"
  local only_looks = command:find "node list" or verb == "ring" or command:find "%-c %u+ "
  cluster.wait_until(step.command, function()
    local said, code = server.execute(("cd %s && %s"):format(folder, command))
    local as_shown = code == 0 and steady(said):find(pattern)
    assert(as_shown or only_looks, step.command .. ": " .. said)
    return as_shown, said
  end)
  if not verb then cluster.wait_for_end(step.machine) end
end

describe("docs/operate/cluster.md", function()
  setup(function() folder = cluster.open() end)
  teardown(cluster.close)

  for _, name in ipairs { "cluster.md", "cluster-changes.md" } do
    -- cluster_manual_spec changes the secret, with the restarts between those commands.
    local page = markdown.read("docs/operate/" .. name):gsub("\n## Change the secret\n.-(\n## )", "%1")
    for _, block in ipairs(markdown.blocks(page)) do
      -- docs_spec accounts for the other blocks, so those must have no machine's prompt.
      if block.language == "cluster" or ("\n" .. block.text):find "\nn%d%$ " then
        it(name .. ", line " .. block.line, function()
          assert.are.equal("cluster", block.language)
          for _, step in ipairs(steps_of(block)) do run(step) end
        end)
      end
    end
  end

  it("lists the metrics that only a member has", function()
    local metrics = cluster.ask("n2", "STATS")
    metrics.clock_problem = nil -- a message, which is there only while work waits for the clock
    for _, heading in ipairs { "Metrics", "Metrics of a cluster" } do
      for _, row in ipairs(markdown.rows(markdown.section(markdown.read "docs/reference/metrics.md", heading))) do
        for _, name in ipairs(markdown.words(row[1])) do
          assert.is_not_nil(metrics[name], name)
          metrics[name] = nil
        end
      end
    end
    assert.are.same({}, metrics)
  end)
end)
