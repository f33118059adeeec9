--- Kinds of buckets in two real S3 servers on loopback, which ./dev installs.
local archive = require "archive"
local bucket = require "bucket"
local cluster = require "cluster"
local eventually = require "eventually"
local lfs = require "lfs"
local server = require "server"
local workbench = require "workbench"

local ID, SECRET = "archiver", "a-secret-of-the-archiver"
local KEY = ("AWS_ACCESS_KEY_ID=%s AWS_SECRET_ACCESS_KEY=%s "):format(ID, SECRET)

local taken_ports = {}

local function free_port()
  local port = cluster.free_address():match "%d+$"
  if taken_ports[port] then return free_port() end
  taken_ports[port] = true
  return port
end

local function start_minio(program, home, port)
  local provider = bucket.spawn(("node tests/lua/support/identity_provider.mjs %s/token"):format(home))
  return provider, bucket.spawn(table.concat({ "HOME=" .. home, "MINIO_UPDATE=off MINIO_CALLHOME_ENABLE=off",
    "MINIO_BROWSER=off MINIO_DOMAIN=s3.localhost MINIO_SITE_REGION=eu-west-1", "MINIO_ROOT_USER=" .. ID,
    "MINIO_ROOT_PASSWORD=" .. SECRET, "MINIO_KMS_SECRET_KEY=master:" .. ("A"):rep(43) .. "=",
    "MINIO_IDENTITY_OPENID_CLIENT_ID=storage MINIO_IDENTITY_OPENID_CONFIG_URL=" .. provider.pipe:read "l",
    ("%s server --quiet --address 127.0.0.1:%s %s/data >%s/log 2>&1"):format(program, port, home, home) }, " "))
end

local function start_seaweedfs(program, home, port)
  local words = { KEY, "HOME=" .. home, program, "-logtostderr server -master.telemetry=false -ip=127.0.0.1",
    "-master.peers=none -volume.max=100 -master.volumeSizeLimitMB=16 -s3 -s3.port.iceberg=0 -s3.port=" .. port,
    "-s3.domainName=s3.localhost -s3.port.grpc=" .. free_port(),
    (("-dir=@ -s3.localSocket=@/s3.sock -filer.localSocket=@/filer.sock >@/log 2>&1"):gsub("@", home)) }
  for _, part in ipairs { "master", "volume", "filer" } do
    words[#words + 1] = ("-%s.port=%s -%s.port.grpc=%s"):format(part, free_port(), part, free_port())
  end
  return bucket.spawn(table.concat(words, " "))
end

local function describe_server(name, program, start)
  if not lfs.attributes(program) then return pending(name .. " #long: ./dev needs micromamba to install it") end

  describe(name .. " #long #direct", function()
    local home, port, processes, at, store, bucket_name
    local bucket_count = 0

    -- Older versions of curl sign a parameter rightly only if it has an equals sign.
    local function request(method, path, body, more)
      local function digest(command) return server.execute(("printf '%s' | %s"):format(body, command)):match "%S+" end
      return server.execute(("curl -sS -m 60 --fail-with-body --noproxy '*' --aws-sigv4 aws:amz:eu-west-1:s3 " ..
        "-u %s:%s -X %s -H 'x-amz-content-sha256: %s' -H 'Content-MD5: %s' -H 'Content-Type: text/xml' -d '%s' %s " ..
        "'http://127.0.0.1:%s/%s%s'"):format(ID, SECRET, method, digest "sha256sum",
        digest "openssl md5 -binary | base64", body, more or "", port, bucket_name, path))
    end

    local function configure(path, body, more)
      eventually("the bucket is set up", function()
        local said, code = request("PUT", path, body, more)
        return code == 0, said
      end, function() return (server.execute(("tail -n 30 %s/log"):format(home))) end)
    end

    local function open(variables, flags)
      store = archive.open(at.folder, ("s3://%s/shop %s"):format(bucket_name, flags or ""),
        ("%s AWS_DEFAULT_REGION=eu-west-1 AWS_ENDPOINT_URL=http://127.0.0.1:%s %s")
        :format(bucket.clean_environment, port, variables))
    end

    local function archive_prune_and_restore()
      for id = 1, 3 do
        at:ask(('PUT Things {"Id":%d}'):format(id))
        store:run("archive run", "--once --new-base --connect " .. at.server.address)
      end
      assert.is_truthy(store:run("archive prune", "--keep-days 0"):find "deleted [1-9]")
      store:run("archive prune", "--keep-days 0", "deleted 0")
      store:run "archive verify"
      assert.are.equal(at:items "Things", store:restored "Things")
    end

    setup(function()
      home, port = server.new_folder(), free_port()
      processes = { start(program, home, port) }
    end)

    teardown(function()
      for _, process in ipairs(processes) do bucket.kill(process) end
      server.remove(home)
    end)

    before_each(function()
      bucket_count = bucket_count + 1
      bucket_name = "bucket" .. bucket_count
      at = workbench.open()
      at:ask 'CREATE Things {"partition_key":"Id:N"}'
    end)

    after_each(function() at:close() end)

    -- The server is its own proxy, so no name is resolved.
    it("takes virtual-host addresses", function()
      configure("", "")
      open(KEY, ("--s3-virtual-host --s3-endpoint http://s3.localhost:%s --s3-proxy http://127.0.0.1:%s")
        :format(port, port))
      archive_prune_and_restore()
      open(KEY)
      store:run "archive verify"
      open(KEY .. "AWS_SECRET_ACCESS_KEY=wrong")
      store:fails("archive list", "", "SignatureDoesNotMatch")
    end)

    it("keeps an archive under Object Lock", function()
      configure("", "", "-H 'x-amz-bucket-object-lock-enabled: true'")
      configure("?object-lock=", "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule>" ..
        "<DefaultRetention><Mode>COMPLIANCE</Mode><Days>1</Days></DefaultRetention></Rule></ObjectLockConfiguration>")
      open(KEY)
      archive_prune_and_restore()
    end)

    it("brings a deleted commit back from its versions", function()
      configure("", "")
      configure("?versioning=", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")
      open(KEY)
      archive_prune_and_restore()
      local timeline = store:timelines()[1]
      local path = ("/shop/%s/%020d"):format(timeline.name, timeline.first)
      local marker = assert(request("DELETE", path, "", "-i"):match "ersion%-[Ii]d: (%S+)")
      store:fails("archive verify", "", "is missing")
      request("DELETE", path .. "?versionId=" .. marker, "")
      store:run "archive verify"
    end)

    if name ~= "MinIO" then return end

    it("takes a web identity, for a bucket that KMS encrypts", function()
      configure("", "")
      configure("?encryption=", "<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault>" ..
        "<SSEAlgorithm>aws:kms</SSEAlgorithm><KMSMasterKeyID>master</KMSMasterKeyID>" ..
        "</ApplyServerSideEncryptionByDefault></Rule></ServerSideEncryptionConfiguration>")
      open(("AWS_ENDPOINT_URL_STS=http://127.0.0.1:%s AWS_WEB_IDENTITY_TOKEN_FILE=%s/token"):format(port, home))
      archive_prune_and_restore()
    end)
  end)
end

describe_server("MinIO", "build/minio/bin/minio", start_minio)
describe_server("SeaweedFS", "build/seaweedfs/bin/weed", start_seaweedfs)
