--- The path of a copy of the chat example that needs no feature, for tests of the first formats and releases.
-- It is in the test's temporary directory, which tests/isolate removes.
local server = require "server"

local path = server.execute "mktemp -d":match "[^\n]+"
assert(os.execute(("cp examples/chat/* '%s' && sed -i '/^  edition /d' '%s'/*.lua"):format(path, path)))
return path
