rockspec_format = "3.0"
package = "perilune-client"
version = "0.8.0-1"
-- `luarocks make` builds the checkout and ignores this. Whoever packages the rock puts in the address of the sources.
source = { url = "git+file:///path/to/perilune" }
description = {
  summary = "A client for the Perilune database server, in pure Lua",
  detailed = [[
require("perilune").connect gives the db object of the embedded engine for a server or a cluster, with pipelines,
time-outs and failover. Inside nginx it uses cosockets. Elsewhere it needs LuaSocket, which is not a dependency
because nginx does without it: install the rock luasocket, or Debian's lua-socket. TLS outside nginx also needs
LuaSec.]],
  license = "MIT",
}
dependencies = { "lua >= 5.1, < 5.5" }
build = {
  type = "builtin",
  modules = {
    ["perilune"] = "lua/perilune.lua",
    ["perilune.cjson"] = "lua/perilune/cjson.lua",
    ["perilune.client.clauses"] = "lua/perilune/client/clauses.lua",
    ["perilune.client.connection"] = "lua/perilune/client/connection.lua",
    ["perilune.client.connector"] = "lua/perilune/client/connector.lua",
    ["perilune.client.contents"] = "lua/perilune/client/contents.lua",
    ["perilune.client.cosocket"] = "lua/perilune/client/cosocket.lua",
    ["perilune.client.database"] = "lua/perilune/client/database.lua",
    ["perilune.client.deadlines"] = "lua/perilune/client/deadlines.lua",
    ["perilune.client.decode"] = "lua/perilune/client/decode.lua",
    ["perilune.client.encode"] = "lua/perilune/client/encode.lua",
    ["perilune.client.failure"] = "lua/perilune/client/failure.lua",
    ["perilune.client.handshake"] = "lua/perilune/client/handshake.lua",
    ["perilune.client.key_condition"] = "lua/perilune/client/key_condition.lua",
    ["perilune.client.live_read"] = "lua/perilune/client/live_read.lua",
    ["perilune.client.load"] = "lua/perilune/client/load.lua",
    ["perilune.client.luasec"] = "lua/perilune/client/luasec.lua",
    ["perilune.client.luasocket"] = "lua/perilune/client/luasocket.lua",
    ["perilune.client.methods.administration"] = "lua/perilune/client/methods/administration.lua",
    ["perilune.client.methods.batches"] = "lua/perilune/client/methods/batches.lua",
    ["perilune.client.methods.items"] = "lua/perilune/client/methods/items.lua",
    ["perilune.client.methods.pages"] = "lua/perilune/client/methods/pages.lua",
    ["perilune.client.methods.transactions"] = "lua/perilune/client/methods/transactions.lua",
    ["perilune.client.options"] = "lua/perilune/client/options.lua",
    ["perilune.client.partition"] = "lua/perilune/client/partition.lua",
    ["perilune.client.position"] = "lua/perilune/client/position.lua",
    ["perilune.client.refusal"] = "lua/perilune/client/refusal.lua",
    ["perilune.client.reply"] = "lua/perilune/client/reply.lua",
    ["perilune.client.routes"] = "lua/perilune/client/routes.lua",
    ["perilune.client.scout"] = "lua/perilune/client/scout.lua",
    ["perilune.client.session"] = "lua/perilune/client/session.lua",
    ["perilune.client.settings"] = "lua/perilune/client/settings.lua",
    ["perilune.client.syntax"] = "lua/perilune/client/syntax.lua",
    ["perilune.client.tail"] = "lua/perilune/client/tail.lua",
    ["perilune.client.transport"] = "lua/perilune/client/transport.lua",
    ["perilune.client.unicode"] = "lua/perilune/client/unicode.lua",
    ["perilune.client.update"] = "lua/perilune/client/update.lua",
    ["perilune.client.walk"] = "lua/perilune/client/walk.lua",
    ["perilune.meta"] = "lua/perilune/meta.lua",
    ["perilune.numeral"] = "lua/perilune/numeral.lua",
    ["perilune.portable.base64"] = "lua/perilune/portable/base64.lua",
    ["perilune.portable.decimal"] = "lua/perilune/portable/decimal.lua",
    ["perilune.portable.json"] = "lua/perilune/portable/json.lua",
    ["perilune.portable.library"] = "lua/perilune/portable/library.lua",
    ["perilune.portable.natural"] = "lua/perilune/portable/natural.lua",
    ["perilune.portable.next"] = "lua/perilune/portable/next.lua",
    ["perilune.portable.sha256"] = "lua/perilune/portable/sha256.lua",
    ["perilune.portable.types"] = "lua/perilune/portable/types.lua",
    ["perilune.portable.xor"] = "lua/perilune/portable/xor.lua",
    ["perilune.portable.xxh3"] = "lua/perilune/portable/xxh3.lua",
    ["perilune.values"] = "lua/perilune/values.lua",
  },
  copy_directories = {},
}
