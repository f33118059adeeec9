--- The archive in a real S3 server on loopback, behind a proxy that fails on request.
local archive = require "archive"
local cluster = require "cluster"
local eventually = require "eventually"
local lfs = require "lfs"
local server = require "server"
local workbench = require "workbench"

local MINIO = lfs.currentdir() .. "/build/minio/bin/minio" -- where ./dev installs it
local ID, SECRET = "archiver", "a-secret-that-nobody-may-see"
local home, minio, proxy, endpoint, at, store
local prefix_count = 0

local function spawn(line)
  local pipe = assert(io.popen("echo $$; exec " .. line))
  return { pipe = pipe, pid = pipe:read "l" }
end

local function set_mode(word)
  assert(io.open(home .. "/mode.new", "w")):write(word):close()
  assert(os.rename(home .. "/mode.new", home .. "/mode"))
end

--- A signed request, which does not pass the proxy.
local function curl(words)
  return server.execute(("curl -sSf --noproxy '*' --aws-sigv4 aws:amz:us-east-1:s3 --user %s:%s " ..
    "-H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' %s"):format(ID, SECRET, words))
end

local function put(id) at:ask(('PUT Things {"Id":%d}'):format(id)) end

local function once(more)
  return store:run("archive run", ("--once --connect %s %s"):format(at.server.address, more or ""))
end

local function expect_latest() assert.are.equal(at:items "Things", store:restored "Things") end

if not lfs.attributes(MINIO) then
  return pending "an archive in S3 #long: ./dev needs micromamba to install minio-server"
end

describe("an archive in S3 #long #direct", function()
  setup(function()
    home = server.new_folder()
    local address = cluster.free_address()
    minio = spawn(("env HOME=%s MINIO_UPDATE=off MINIO_BROWSER=off MINIO_ROOT_USER=%s MINIO_ROOT_PASSWORD=%s " ..
      "%s server --quiet --address %s %s/data >%s/log 2>&1"):format(home, ID, SECRET, MINIO, address, home, home))
    minio.url = "http://" .. address
    eventually("the bucket is made", function()
      local said, code = curl(("-X PUT %s/bucket"):format(minio.url))
      return code == 0, said
    end, function() return (server.execute(("cat %s/log"):format(home))) end)
    proxy = spawn(("node tests/lua/support/s3_proxy.mjs %s %s/mode"):format(address, home))
    endpoint = "http://127.0.0.1:" .. proxy.pipe:read "l"
  end)

  teardown(function()
    for _, process in ipairs { minio, proxy } do
      server.execute("kill -KILL " .. process.pid)
      process.pipe:close()
    end
    server.remove(home)
  end)

  before_each(function()
    set_mode "healthy"
    prefix_count = prefix_count + 1
    at = workbench.open()
    store = archive.open(at.folder, "s3://bucket/shops/" .. prefix_count, ("-u AWS_REGION -u AWS_SESSION_TOKEN " ..
      "AWS_ENDPOINT_URL=%s AWS_ACCESS_KEY_ID=%s AWS_SECRET_ACCESS_KEY=%s"):format(endpoint, ID, SECRET))
    at:ask 'CREATE Things {"partition_key":"Id:N"}'
    put(1)
  end)

  after_each(function()
    store:close()
    at:close()
  end)

  it("is written, listed over several pages, verified, pruned and restored", function()
    at:run [[head -c 9000000 /dev/urandom | base64 -w 300000 |
      awk '{ print "{\"Id\":" NR ",\"V\":\"" $0 "\"}" }' >rows]]
    at:run "perilune import $AT Things rows"
    once()
    -- These names come before those of the commits.
    local said, code = curl(("-Z --parallel-max 8 -X PUT -d x '%s/bucket/shops/%d/%s/-[1-1000]'")
      :format(minio.url, prefix_count, store:timelines()[1].name))
    assert(code == 0, said)
    for id = 1, 2 do
      put(id)
      once "--new-base"
    end
    assert.is_truthy(store:run("archive prune", "--keep-days 0"):find "deleted [1-9]")
    assert.are.equal(2, store:timelines()[1].bases)
    store:run "archive verify"
    expect_latest()
  end)

  it("survives 409, 429, 500 and lost replies", function()
    set_mode "flaky"
    assert.is_nil(once():find "cannot archive")
    expect_latest()
    store:run "archive verify"
  end)

  it("catches up after an outage, and shows no secret", function()
    local archiver = store:start(at.server.address)
    store:wait_for_log "archived a base"
    set_mode "down"
    local before_ms = archive.now_ms()
    put(2)
    store:wait_for_failure "HTTP status 503 ServiceUnavailable"
    local shown = server.execute(("cat /proc/%s/cmdline"):format(archiver.pid))
    assert.is_truthy(shown:find "archive")
    set_mode "healthy"
    store:wait_for_log "archiving works again"
    store:wait_for_time(before_ms)
    store:stop(archiver)
    expect_latest()
    assert.are.equal(1, #store:timelines()[1].windows)
    for _, secret in ipairs { SECRET, at:read "key":match "%S+" } do
      assert.is_nil((shown .. store:log() .. at:read "log"):find(secret, 1, true))
    end
  end)

  it("refuses storage that ignores conditions", function()
    set_mode "unconditional"
    store:fails("archive run", "--connect " .. at.server.address, "ignores If-None-Match")
  end)

  it("keeps everything restorable if the credentials may not delete", function()
    for _ = 1, 3 do once "--new-base" end
    set_mode "no deletes"
    store:start(at.server.address, "--keep-days 0")
    store:wait_for_log "did not prune the archive"
    store:fails("archive prune", "--keep-days 0", "403 AccessDenied")
    assert.are.same({ 1, 3 }, { store:timelines()[1].first, store:timelines()[1].bases })
  end)

  it("takes a credentials file, and explains wrong credentials and a wrong bucket", function()
    local flags = "--s3-credentials credentials --connect " .. at.server.address
    local function write_credentials(secret)
      at:write("credentials", ("[default]\naws_access_key_id = %s\naws_secret_access_key = %s\n"):format(ID, secret))
    end
    write_credentials "not-the-secret"
    assert.is_nil(store:fails("archive run", flags, "SignatureDoesNotMatch"):find("not-the-secret", 1, true))
    write_credentials(SECRET)
    store:run("archive run", "--once " .. flags)
    archive.open(at.folder, "s3://absent/shop", store.environment):fails("archive run", flags, "NoSuchBucket")
  end)
end)
