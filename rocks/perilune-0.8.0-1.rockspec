rockspec_format = "3.0"
package = "perilune"
version = "0.8.0-1"
-- `luarocks make` builds the checkout and ignores this. Whoever packages the rock puts in the address of the sources.
source = { url = "git+file:///path/to/perilune" }
description = {
  summary = "A durable, scriptable table engine with DynamoDB's data model",
  detailed = [[
Tables, items, secondary indexes, conditional writes, in a directory of your program's own: require "perilune", and
the whole engine runs in your process. The rock includes the client, perilune.connect, which needs LuaSocket.
The build needs GCC 16 and CMake 4.4 on the path. The rest comes from Debian with: apt-get install libc6-dev
ninja-build pkg-config liblua5.4-dev libuv1-dev liblmdb-dev libcjson-dev libxxhash-dev nettle-dev
libutf8proc-dev libstemmer-dev liblz4-dev libzstd-dev libsodium-dev libgmp-dev
libcurl4-openssl-dev binutils]],
  license = "MIT",
}
dependencies = { "lua >= 5.4, < 5.5" }
external_dependencies = {
  UV = { header = "uv.h" },
  LMDB = { header = "lmdb.h" },
  CJSON = { header = "cjson/cJSON.h" },
  NETTLE = { header = "nettle/hmac.h" },
  SODIUM = { header = "sodium.h" },
  UTF8PROC = { header = "utf8proc.h" },
  STEMMER = { header = "libstemmer.h" },
  XXHASH = { header = "xxhash.h" },
  LZ4 = { header = "lz4.h" },
  ZSTD = { header = "zstd.h" },
}
build = {
  type = "command",
  build_command = "cmake -G Ninja -S . -B build/rock -DCMAKE_BUILD_TYPE=RelWithDebInfo -DPL_SERVER=OFF"
    .. " && cmake --build build/rock",
  install = {
    lib = { perilune = "build/rock/perilune.so" },
    lua = {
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
  },
}
