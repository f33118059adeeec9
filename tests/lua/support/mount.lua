--- A disk of one test's own: a small file system, mounted where no other process sees it. Only root may do that:
-- where this machine cannot, mount.new() gives nil and the reason.
local server = require "server"

local mount = {}
mount.__index = mount

local make = {
  tmpfs = "mount -t tmpfs -o size=%dm none disk",
  ext4 = "truncate -s %dM image && mkfs.ext4 -q image && mount -o loop image disk",
  btrfs = "truncate -s %dM image && mkfs.btrfs -q image && mount -o loop image disk",
  -- All files of this machine. What is changed there is changed there alone.
  machine = "mkdir new && mount -t tmpfs -o size=%dm none new && mkdir new/files new/work && " ..
    "mount -t overlay -o lowerdir=/,upperdir=new/files,workdir=new/work none disk && " ..
    "mount -t proc none disk/proc && mount --bind /dev disk/dev && chroot disk true",
}

--- Mount a disk of `megabytes`; its files are under `disk.path`, for commands that go through disk:command() alone.
function mount.new(kind, megabytes)
  if server.execute("id -u") ~= "0\n" then return nil, "only root may mount" end
  local folder = server.new_folder()
  local script = ("echo $$; cd %s && mkdir disk && %s && echo mounted || echo refused; exec sleep 600"):format(
    folder, make[kind]:format(megabytes))
  local pipe = assert(io.popen("exec unshare --mount sh -c " .. server.quote(script) .. " 2>&1"))
  local self = setmetatable({ folder = folder, path = folder .. "/disk", pipe = pipe }, mount)
  self.pid = pipe:read("l")
  local said = {}
  for line in pipe:lines() do
    if line == "mounted" then return self end
    if line == "refused" then break end
    said[#said + 1] = line
  end
  self:remove()
  return nil, ("this machine cannot mount %s: %s"):format(kind, said[#said] or self.pid)
end

--- The words of a command line that runs `line` where the disk is mounted.
function mount:command(line)
  return ("nsenter --target %s --mount sh -c %s"):format(self.pid, server.quote(line))
end

function mount:execute(line)
  return server.execute(self:command(line))
end

--- A file takes every byte that is left.
function mount:fill()
  for _, size in ipairs { "1M", "64k", "4k", "512" } do
    self:execute(("dd if=/dev/zero bs=%s >>%s/filling 2>/dev/null; sync -f %s"):format(size, self.path, self.path))
  end
end

--- A server whose data lies on the disk.
---@param flags? string
function mount:serve(flags)
  return server.start_by(self:command(
    ("echo $$; exec %s serve --data %s/data --listen 127.0.0.1:0 --http off %s 2>>%s/log"):format(
      server.quote(server.program), self.path, flags or "", self.folder)))
end

function mount:log()
  return (server.execute("cat " .. self.folder .. "/log"))
end

--- With the process that holds it the mount is gone.
function mount:remove()
  if self.pid:match("^%d+$") then server.execute("kill -KILL " .. self.pid) end
  self.pipe:close()
  server.remove(self.folder)
end

return mount
