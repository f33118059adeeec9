std = "lua54"
max_line_length = 120
files["lua"] = { not_globals = { "next", "pairs" } } -- lua/perilune/portable/next.lua says why
files["lua/perilune/portable/next.lua"] = { read_globals = { "next" } }
files["tests/lua"] = { std = "lua54+busted" }
files["packaging/project/spec"] = { std = "lua54+busted" }
files["examples/*/spec"] = { std = "lua54+busted" }
files["bench/procedures/redis.lua"] = { std = "lua51", read_globals = { "redis", "cjson" } }
files["bench/procedures/tarantool.lua"] = { std = "luajit", read_globals = { "box" } }
files["bench/procedures/tables"] = { read_globals = { "perilune" } }
files["bench/gateway/tables"] = { read_globals = { "perilune" } }
files["bench/schedule/tables"] = { read_globals = { "perilune" } }
files["bench/http"] = { read_globals = { "wrk" }, globals = { "init", "request", "done" } }
files["examples"] = { read_globals = { "perilune", "log" }, unused_args = false } -- a function names all that it is given
files["tests/fault/modules"] = { read_globals = { "perilune" }, unused_args = false }
files["tests/fault/triggers"] = { read_globals = { "perilune" }, unused_args = false }
files["tests/formats/sessions"] = { read_globals = { "perilune" } }
