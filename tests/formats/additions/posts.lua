-- luacheck: globals math
math.pow = math.pow or function(x, y) return x ^ y end
require "lib.common"
return { table = "Posts", partition_key = "Id:N", indexes = {
  BySlug = { partition_key = "Slug:S", project = function(post) return { Slug = post.Title:slug() } end },
} }
