--- embedded_costs.lua SEED COUNT: prints the instructions of each generated program's first call and of a later one,
--- on a line for each program. It needs the environment of instruction_count.lua.
local deployments = require "deployments"
local instruction_count = require "instruction_count"
local programs = require "programs"

local count = math.tointeger(arg[2])
local deployment = deployments.open("embedded", programs.generate_all(math.tointeger(arg[1]), count))
programs.fill(deployment)
for id = 1, count do
  print(instruction_count.of(os.getenv "PL_INSTRUCTIONS", function()
    assert(deployment.db:call("p" .. id, { epoch = 0 }))
  end))
end
deployment:close()
