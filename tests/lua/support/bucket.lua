--- What the specs of S3 storage share.
local server = require "server"

local bucket = {}

--- Arguments of `env` that keep this machine's own credentials, endpoints and proxies away from a command.
bucket.clean_environment = ""
for name in server.execute "env":gmatch "([%w_]+)=[^\n]*" do
  if name:find "^AWS_" or name:lower():find "_proxy$" or name == "HOME" then
    bucket.clean_environment = ("%s-u %s "):format(bucket.clean_environment, name)
  end
end

--- Start a process. Its output is in `pipe`.
function bucket.spawn(line)
  local pipe = assert(io.popen(("echo $$; exec env %s %s"):format(bucket.clean_environment, line)))
  return { pipe = pipe, pid = pipe:read "l" }
end

function bucket.kill(process)
  server.execute("kill -KILL " .. process.pid)
  process.pipe:close()
end

return bucket
