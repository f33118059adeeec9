return { table = "Codes", partition_key = "P:S", ttl = "A", ttl = require "lib.ttl" } -- luacheck: ignore
