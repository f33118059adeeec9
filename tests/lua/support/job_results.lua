--- Jobs that fail on demand, and what a node says about their latest results.
local admin = require "admin"
local json = require "ways.json"
local line_client = require "line_client"
local problems = require "problems"

local job_results = {}

--- A module whose jobs fail with the `Error` of their item in Faults. `jobs` has each job's further fields.
---@param jobs table<string, string>
---@return string
function job_results.module(jobs)
  local lines = {}
  for name, fields in pairs(jobs) do
    lines[#lines + 1] = ("%s = { run = job %q, retries = 0, %s },"):format(name, name, fields)
  end
  table.sort(lines)
  return ([[local function job(name)
  return function(db)
    local fault = db:get("Faults", { Job = name })
    if fault then error(fault.Error .. (perilune.setting "key" or "")) end
  end
end
return { table = "Faults", partition_key = "Job:S", jobs = { %s } }]]):format(table.concat(lines, "\n"))
end

--- The request after which a job fails with `message`, or without one succeeds.
---@param name string
---@param message? string
---@return string
function job_results.fault(name, message)
  if not message then return ('DEL Faults {"Job":"%s"}'):format(name) end
  return ('PUT Faults {"Job":"%s","Error":"%s"}'):format(name, message)
end

--- The rows of PROBLEMS about jobs by their names, why the list is incomplete, and the reply as it came.
function job_results.listed(node)
  local rows, ending, said = problems.ask(node)
  local jobs = {}
  for _, row in ipairs(rows) do
    if row.kind == "job" then jobs[row.name] = row end
  end
  return jobs, ending.incomplete, said
end

--- `jobs` of STATS.
function job_results.stats(node)
  local client <close> = line_client.connect(node.address)
  return json.read(client:ask("STATS"):match "^OK (.*)").jobs
end

--- The value of a job's gauge, or nil if the node has none.
function job_results.gauge(node, name)
  return admin.scrape(node)[('perilune_job_failing{name="%s"}'):format(name)]
end

return job_results
