--- The archive's requests to S3, against a mock that fails in ways that real servers cannot be made to.
local archive = require "archive"
local bucket = require "bucket"
local cluster = require "cluster"
local eventually = require "eventually"
local workbench = require "workbench"

local KEY = "AWS_ACCESS_KEY_ID=fixed AWS_SECRET_ACCESS_KEY=secret "

describe("a bucket #direct", function()
  local at, mock, store, url, tls_url, dead_url
  local item_count = 0

  local function rule(expression)
    at:write("rule", expression)
    at:write("requests", "")
  end

  local function count(pattern) return select(2, at:read "requests":gsub(pattern, "")) end

  local function environment(form, ...) store.environment = bucket.clean_environment .. form:format(...) end

  local function archive_an_item()
    item_count = item_count + 1
    at:ask(('PUT Things {"Id":%d}'):format(item_count))
    store:run("archive run", "--once --connect " .. at.server.address)
  end

  local function expect_latest() assert.are.equal(at:items "Things", store:restored "Things") end

  local function lists(flags) store:run("archive list", flags, "restorable") end

  local function reset()
    rule ""
    environment(KEY .. "AWS_ENDPOINT_URL=%s", url)
  end

  setup(function()
    at = workbench.open()
    assert(os.execute(("tests/certificates %s >/dev/null 2>&1"):format(at.folder)))
    mock = bucket.spawn("node tests/lua/support/s3_mock.mjs " .. at.folder)
    url, tls_url = "http://127.0.0.1:" .. mock.pipe:read "n", "https://127.0.0.1:" .. mock.pipe:read "n"
    dead_url = "http://" .. cluster.free_address()
    store = archive.open(at.folder, "s3://bucket/shop")
    at:ask 'CREATE Things {"partition_key":"Id:N"}'
    reset()
    for _ = 1, 4 do archive_an_item() end
  end)

  teardown(function()
    bucket.kill(mock)
    at:close()
  end)

  before_each(reset)

  it("must prove an upload", function()
    rule [[kind == "PUT" && commit && [page(200), error(200, "InternalError"), { status: 202 },
      { headers: { etag: "0".repeat(32) } }, error(400, "BadDigest")][tries - 1] ]]
    archive_an_item()
    expect_latest()
  end)

  it("has an upload read back only if its reply proves nothing", function()
    for headers, is_read_back in pairs { ["normal().headers"] = false, ["normal() && {}"] = true,
      ['normal() && { etag: "1", "x-amz-server-side-encryption": "aws:kms" }'] = false } do
      rule(('kind == "PUT" && commit && { headers: %s }'):format(headers))
      archive_an_item()
      assert.are.equal(is_read_back, count "PUT (%S+%d) [^\n]*\nGET %1" > 0, headers)
    end
    expect_latest()
  end)

  it("is not blamed for a gateway's pages, or for bytes that changed on the way", function()
    rule [[kind == "GET" && [page(200), page(404), {}, "drop",
      { ...normal(), body: normal().body.subarray(0, 90) }][tries - 1] ]]
    store:run "archive verify"
  end)

  it("is believed when it has damaged or lost an object", function()
    rule "commit == 2 && { ...normal(), body: normal().body.subarray(1) }"
    store:fails("archive verify", "", "is damaged")
    rule 'commit == 2 && error(404, "NoSuchKey")'
    store:fails("archive verify", "", "is missing")
  end)

  it("is listed again after a page that was cut off", function()
    rule 'kind == "LIST" && [{ body: normal().body.split("<Co")[0] }, page(200)][tries - 1]'
    expect_latest()
  end)

  it("is waited for by a restore, up to --s3-retry", function()
    rule 'commit == 1 && tries < 8 && error(503, "SlowDown")'
    store:run("restore", "patient", "trying again for up to")
    rule 'error(503, "SlowDown")'
    store:fails("restore", "impatient --s3-retry 1s", "503 SlowDown")
    store:expect(2, "restore", "new --s3-retry soon", "after --s3-retry")
  end)

  it("is not waited for once the restore has failed", function()
    rule 'commit == 1 ? error(403, "AccessDenied") : commit == 2 ? "stall" : commit == 3 && error(503, "SlowDown")'
    store:fails("restore", "denied", "403 AccessDenied")
  end)

  it("is asked again when a download stands still #long", function()
    rule 'commit == 1 && tries == 1 && "stall"'
    expect_latest()
  end)

  it("is sent an upload again that stands still, which the archiver reports #long", function()
    rule 'kind == "PUT" && commit && tries == 1 && "stall"'
    at:ask 'PUT Things {"Id":-1}'
    store:run("archive run", "--once --connect " .. at.server.address, "has stalled")
    expect_latest()
  end)

  it("is found by AWS_ENDPOINT_URL_S3, unless AWS_ENDPOINT_URL is set", function()
    environment(KEY .. "AWS_ENDPOINT_URL_S3=%s", url)
    lists()
    environment(KEY .. "AWS_ENDPOINT_URL=%s AWS_ENDPOINT_URL_S3=%s", url, dead_url)
    lists()
    rule "page(400)"
    store:fails("archive list", "", "AWS_ENDPOINT_URL comes before")
  end)

  it("gets AWS_DEFAULT_REGION only if it refuses us-east-1", function()
    environment(KEY .. "AWS_ENDPOINT_URL=%s AWS_DEFAULT_REGION=there", url)
    lists()
    assert.are.equal(0, count "there")
    rule 'region != "there" && error(400, "AuthorizationHeaderMalformed", { "x-amz-bucket-region": "there" })'
    lists()
    assert.are.equal(1, count "us%-east%-1")
    store:fails("archive list", "--s3-region here", "the bucket is in the region there")
  end)

  it("is reached through a proxy only with --s3-proxy", function()
    environment(KEY .. "AWS_ENDPOINT_URL=%s http_proxy=%s", dead_url, url)
    store:fails("restore", "new", "http_proxy is set, but a proxy is only used with --s3-proxy")
    lists "--s3-proxy env"
    environment(KEY .. "AWS_ENDPOINT_URL=%s no_proxy=127.0.0.1", dead_url)
    lists("--s3-proxy " .. url)
    store:fails("archive list", "--s3-proxy yes", "after --s3-proxy")
    store:fails("archive list", "--s3-virtual-host", "not an IP address")
  end)

  it("is reached by TLS through a tunnel, with AWS_CA_BUNDLE", function()
    environment(KEY .. "AWS_ENDPOINT_URL=%s AWS_CA_BUNDLE=ca.pem", tls_url)
    lists("--s3-proxy " .. url:gsub("//", "//user:password@"))
    assert.is_true(count "CONNECT Basic dXNlcjpwYXNzd29yZA== undefined" > 0)
  end)

  it("gets the first credentials that are given", function()
    local profile = "[%s]\naws_access_key_id = %s\naws_secret_access_key = secret\n"
    at:run "mkdir .aws"
    at:write(".aws/credentials", profile:format("default", "usual") .. profile:format("shop", "chosen"))
    at:write("shared", profile:format("shop", "shared"))
    for _, case in ipairs { { "usual", "" }, { "chosen", "AWS_PROFILE=shop" },
      { "shared", "AWS_PROFILE=shop AWS_SHARED_CREDENTIALS_FILE=shared" },
      { "shared", "AWS_PROFILE=shop", "--s3-credentials shared" },
      { "fixed", KEY .. "AWS_PROFILE=shop AWS_WEB_IDENTITY_TOKEN_FILE=shared" },
      { "usual", KEY .. "AWS_PROFILE=shop", "--s3-credentials .aws/credentials" } } do
      rule(('id != %q && error(403, "AccessDenied")'):format(case[1]))
      environment("AWS_ENDPOINT_URL=%s HOME=. %s", url, case[2])
      lists(case[3])
    end
  end)

  it("is told of variables that are ignored", function()
    environment(KEY .. "AWS_ENDPOINT_URL=%s AWS_ENDPOINT_URL_S3=%s AWS_PROFILE=shop", url, dead_url)
    local told = store:run "archive verify"
    assert.are.equal(1, select(2, told:gsub("AWS_PROFILE is ignored", "")))
    assert.matches("AWS_ENDPOINT_URL_S3 is ignored", told)
  end)

  it("gets signatures with its own time if the clocks differ", function()
    rule [[headers["x-amz-date"] < "2091" &&
      error(403, "RequestTimeTooSkewed", { date: "Mon, 01 Jan 2091 00:00:10 GMT" })]]
    store:run("archive list", "", "requests are signed with its time")
  end)

  it("gets the signed headers for encryption that it demands", function()
    local once = "--once --connect " .. at.server.address
    rule [[kind == "PUT" && !(headers["x-amz-server-side-encryption"] == "aws:kms" &&
      headers["x-amz-server-side-encryption-aws-kms-key-id"] == "alias/shop" &&
      headers.authorization.includes("date;x-amz-server-side-encryption;x-amz-server-side-encryption-aws-kms-key-id,"))
      ? error(403, "AccessDenied") : kind != "PUT" && headers["x-amz-server-side-encryption"] && error(400, "Bad")]]
    store:fails("archive run", once, "add --s3-encryption")
    store:run("archive run", once .. " --s3-encryption aws:kms --s3-kms-key alias/shop")
    store:fails("archive list", "--s3-encryption yes", "after --s3-encryption")
    store:fails("archive list", "--s3-encryption AES256 --s3-kms-key k", "needs --s3-encryption aws:kms")
  end)

  describe("with a web identity", function()
    before_each(function()
      at:write("token", "first+token\n")
      environment("AWS_ENDPOINT_URL_S3=%s AWS_ENDPOINT_URL_STS=%s/sts AWS_WEB_IDENTITY_TOKEN_FILE=token " ..
        "AWS_ROLE_ARN=role/shop", url, url)
    end)

    it("gets a temporary key, and another when it refuses that", function()
      lists()
      assert.are.equal(1, count "POST /sts .-&RoleArn=role%%2Fshop&.-&WebIdentityToken=first%%2Btoken\n")
      assert.are.equal(count "\n" - 1, count "temporary%d+ us%-east%-1 a%+b\n")
      rule 'kind == "GET" && tries == 1 && error(400, "ExpiredToken")'
      lists()
      assert.is_true(count "POST" > 1)
    end)

    it("gets a new key from the newest token, before the old key expires", function()
      rule 'kind == "POST" && issueKey(4000)'
      local archiver = store:start(at.server.address)
      finally(function() store:close() end)
      store:wait_for_log "archiving"
      at:write("token", "second")
      eventually("the new token is used", function()
        at:ask(('PUT Things {"Id":1,"At":%d}'):format(archive.now_ms()))
        return count "WebIdentityToken=second" > 0
      end)
      store:stop(archiver)
    end)

    it("outlasts a failure of the token service, and explains a refusal", function()
      rule 'kind == "POST" && [page(200), error(400, "IDPCommunicationError"), "drop"][tries - 1]'
      lists()
      rule 'error(400, "InvalidIdentityToken")'
      assert.is_nil(store:fails("restore", "new", "400 InvalidIdentityToken"):find "first")
      at:run "rm token"
      store:fails("archive list", "", "cannot read token")
    end)
  end)

  local seed = tonumber(os.getenv "PL_SEED") or os.time()

  it("has every write that is older than the lag, during each fault (PL_SEED=" .. seed .. ")", function()
    local faults = { "page(200)", "({ status: 202 })", 'error(503, "SlowDown")', '"drop"' }
    local function lag_ms() return tonumber(at:ask "STATS":match '"archive_lag_ms":(%d+)') end
    finally(function() store:close() end)
    math.randomseed(seed)
    store:start(at.server.address)
    while #faults > 0 do
      local fault = table.remove(faults, math.random(#faults))
      rule('kind == "PUT" && commit && ' .. fault)
      local before = at:items "Things"
      at:ask(('PUT Things {"Id":%d}'):format(1000 + #faults))
      local written_ms = archive.now_ms()
      eventually("the upload is repeated", function() return count "PUT %S+/0000000000%d+ " >= 2 end)
      local age_ms = archive.now_ms() - written_ms
      eventually("the lag covers the write after " .. fault, function() return lag_ms() > age_ms + 500 end)
      assert.are.equal(before, store:restored "Things")
      rule ""
      eventually("the write is restorable", function() return at:items "Things" == store:restored "Things" end)
    end
  end)
end)
