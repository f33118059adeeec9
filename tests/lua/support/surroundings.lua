--- The wall clock and the disk of a real server, through a file that it maps. See tests/cluster/surroundings.h.
local surroundings = {}

---@param path string
---@param offset integer in struct surroundings
---@param bytes string
local function write(path, offset, bytes)
  local file <close> = io.open(path, "r+b") or assert(io.open(path, "wb"))
  file:seek("set", offset)
  file:write(bytes)
end

--- Move the wall clock. The file must exist before the server starts, and may be changed while it runs.
---@param path string
---@param ahead_s number
function surroundings.set_clock(path, ahead_s) write(path, 0, ("i8"):pack(math.floor(ahead_s * 1000 + 0.5))) end

---@param path string
---@param ms integer how much longer each sync takes
function surroundings.delay_syncs(path, ms) write(path, 8, ("I4"):pack(ms * 1000)) end

---@param path string
---@param mb_per_second integer a sync takes the time for what its thread has written; 0: no limit
function surroundings.limit_disk(path, mb_per_second) write(path, 12, ("I4"):pack(mb_per_second)) end

---@param path string
---@param hangs boolean whether writes and syncs wait until this is undone
function surroundings.hang_disk(path, hangs) write(path, 16, ("I4"):pack(hangs and 1 or 0)) end

---@param path string
---@param holds boolean whether a thread that asks for cold pages waits until this is undone
function surroundings.hold_fetches(path, holds) write(path, 60, ("I4"):pack(holds and 1 or 0)) end

---@param path string
---@param refuses boolean whether the server's attempts to start a thread fail
function surroundings.refuse_threads(path, refuses) write(path, 64, ("I4"):pack(refuses and 1 or 0)) end

--- Lead the server's new connections to another port.
---@param path string
---@param from integer
---@param to integer
function surroundings.set_detour(path, from, to) write(path, 20, ("I2I2"):pack(from, to)) end

---@param path string
---@param number integer what a node that joins draws first
function surroundings.set_drawn_number(path, number) write(path, 40, ("I2"):pack(number)) end

---@param path string
---@param count integer the cores that the server finds at its start
function surroundings.set_core_count(path, count) write(path, 42, ("I2"):pack(count)) end

---@param path string
---@param is_full boolean whether the disk reports no free space
function surroundings.fill_disk(path, is_full) write(path, 36, ("I4"):pack(is_full and 1 or 0)) end

--- Let time pass on the wall clock and the boot clock, as while a machine is suspended.
---@param path string
---@param total_s integer since the start. It must not decrease
function surroundings.set_suspended(path, total_s) write(path, 44, ("I4"):pack(total_s)) end

--- Lose all bytes of the server's connections to these ports, and of no others. See tests/everything/cuts.c.
--- The first call must come before the server starts.
---@param path string
---@param ports integer[]
---@param only? "sent"|"received" lose only these bytes
function surroundings.cut_links(path, ports, only)
  local loss = only == "sent" and "\2" or only == "received" and "\4" or "\6"
  local flags = (#ports > 0 and "\1" or "\0") .. ("\0"):rep(65535)
  for _, port in ipairs(ports) do flags = flags:sub(1, port) .. loss .. flags:sub(port + 2) end
  write(path .. ".cuts", 0, flags)
end

--- The arguments of `env` for a server. They are empty if the file does not exist.
---@param path string
---@return string
function surroundings.environment(path)
  local cuts = os.rename(path .. ".cuts", path .. ".cuts") and "$PL_BUILD/tests/everything/cuts.so " or ""
  -- The preloaded library takes no memory, so that it may come before the sanitizer's.
  return not os.rename(path, path) and "" or ('ASAN_OPTIONS="$ASAN_OPTIONS:verify_asan_link_order=0" ' ..
    'PL_SURROUNDINGS=%s PL_CUTS=%s.cuts LD_PRELOAD="%s$PL_BUILD/tests/cluster/surroundings.so"')
    :format(path, path, cuts)
end

return surroundings
