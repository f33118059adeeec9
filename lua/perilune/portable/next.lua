--- Lua's next(), for all of the client's loops over tables. LuaJIT never compiles a call of it.
-- LuaJIT's compiled next() and pairs() can end early or skip entries, and the client would then store an item without
-- some of its attributes. Debian 12's LuaJIT does that, and later versions have had similar bugs:
-- https://github.com/LuaJIT/LuaJIT/issues/827 and https://github.com/LuaJIT/LuaJIT/issues/1510.
local jit, next = package.loaded.jit, next

if not jit then return next end

---@generic K, V
---@param container table<K, V>
---@param key? K
---@return K?, V?
local function interpreted_next(container, key)
  return next(container, key)
end

jit.off(interpreted_next)

return interpreted_next
