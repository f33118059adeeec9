--- Sockets and time: nginx's cosockets inside nginx, and LuaSocket elsewhere.

---@class perilune.socket
---@field send fun(self, bytes: string, timeout_ms: number): any, string?       the error "timeout" is a time-out
---@field receive fun(self, timeout_ms: number): string?, string?               at least one byte
---@field close fun(self)

---Idle connections, by a key that says where they lead. open() returns a socket or an error, and whether it is reused.
---@class perilune.pool
---@field open fun(self, address: perilune.address, key: string, ms: number): perilune.socket?, string?, boolean?
---@field keep fun(self, socket: perilune.socket, key: string)
---@field close fun(self)

---@class perilune.transport
---@field now_ms fun(): number
---@field sleep fun(ms: number)
---@field can_wait? fun(): boolean   false where no socket may be used; absent if one always may
---@field new_pool fun(size: integer, idle_ms: integer, tls: perilune.tls?): perilune.pool
local transport = require(package.loaded.ngx and "perilune.client.cosocket" or "perilune.client.luasocket")

return transport
