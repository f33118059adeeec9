--- What REGION ADD leaves behind if things change while its request to join is on the way.
local cluster = require "cluster"
local line_client = require "line_client"
local regions = require "regions"

local ask, says, wait_for = regions.ask, cluster.says, regions.wait_for
local REFUSAL = "has items of its own"

describe("REGION ADD", function()
  local nodes

  --- Returns the connection that will get the reply.
  local function begin_add(name)
    for _, region in ipairs { "us", "eu" } do says(ask(region, 'CREATE %s {"partition_key":"P:S"}', name), "OK") end
    regions.hold("eu", "JOIN " .. name)
    local client = line_client.connect(nodes.us.address):send("REGION ADD %s eu STREAM", name)
    cluster.wait_until("the request is held", regions.is_holding)
    wait_for("us", "DESCRIBE " .. name, '"stream":"') -- a follower learns of it later
    says(ask("us", "DESCRIBE " .. name), '"global":')
    return client
  end

  local function refuse(name, client)
    says(ask("eu", 'PUT %s {"P":"own"}', name), "OK")
    regions.release()
    says(client:reply(), REFUSAL)
  end

  local function assert_local(name)
    for _, region in ipairs { "us", "eu" } do
      local description = ask(region, "DESCRIBE " .. name)
      says(description, "partition_key")
      assert.not_matches('"global":', description)
      assert.not_matches('"stream":"', description)
    end
  end

  setup(function()
    local flags = { "--partitions", "2" }
    nodes = select(2, regions.open { us = { nodes = 3, table.unpack(flags) }, eu = flags, ap = flags })
    regions.start()
    cluster.wait_until_safe "us"
    wait_for("us", 'CREATE First {"partition_key":"P:S"}', "OK")
    for _, region in ipairs { "eu", "ap" } do wait_for("us", "REGION ADD First " .. region, "OK") end
  end)
  teardown(regions.close)

  it("changes nothing if it is refused, although another table gets a region meanwhile", function()
    local client <close> = begin_add "Refused"
    says(ask("us", 'CREATE Other {"partition_key":"P:S"}'), "OK")
    says(ask("us", "REGION ADD Other eu"), "OK")
    refuse("Refused", client)
    assert_local "Refused"
  end)

  it("keeps the table global for another region that has joined meanwhile", function()
    local client <close> = begin_add "Shared"
    says(ask("us", "REGION ADD Shared ap"), "OK")
    refuse("Shared", client)
    says(ask("us", 'PUT Shared {"P":"later"}'), "OK")
    wait_for("ap", 'GET Shared {"P":"later"}', '{"P":"later"}')
  end)

  it("does not strand a region that has accepted another node's request, but is not listed yet", function()
    cluster.lead "us"
    local client <close> = begin_add "Raced"
    cluster.lead "us3" -- an ADD runs at the node that leads when it begins
    finally(function() cluster.lead "us" end)
    regions.hold("ap", "JOIN Raced")
    local other <close> = line_client.connect(nodes.us3.address):send "REGION ADD Raced ap STREAM"
    cluster.wait_until("the other request is held", function() return regions.is_holding "ap" end)
    regions.hold("ap", '"joining"')
    regions.hold("us", '"joining"')
    regions.deliver "ap"
    wait_for("ap", "DESCRIBE Raced", '"joining"')
    says(ask("eu", 'PUT Raced {"P":"own"}'), "OK")
    regions.hold("eu", "")
    regions.deliver "eu"
    local refusal = client:reply()
    regions.release()
    says(other:reply(), "OK")
    says(ask("us", 'PUT Raced {"P":"later"}'), "OK")
    wait_for("ap", 'GET Raced {"P":"later"}', '{"P":"later"}')
    says(ask("us", "DESCRIBE Raced"), '"stream":"')
    says(refusal, "were not undone, because another node may be adding a region")
  end)

  it("changes nothing if it is refused after its ten seconds for retries #long", function()
    local client <close> = begin_add "Late"
    os.execute "exec sleep 10"
    refuse("Late", client)
    assert_local "Late"
  end)

  it("changes nothing if the leader has failed meanwhile", function()
    local client <close> = begin_add "Orphan"
    cluster.lead "us2"
    says(ask("eu", 'PUT Orphan {"P":"own"}'), "OK")
    cluster.kill "us2"
    regions.release()
    says(client:reply(), REFUSAL)
    assert_local "Orphan"
  end)

  it("undoes nothing if it gets no reply, says so, and can be repeated", function()
    local client <close> = begin_add "Unknown"
    regions.set_links("cut", "us", "eu", true)
    says(client:reply(), "It is unknown whether eu has joined, so nothing was undone")
    says(ask("us", "DESCRIBE Unknown"), '"global":')
    says(ask("us", "DESCRIBE Unknown"), '"stream":"')
    regions.release()
    regions.set_links("up", "us", "eu", true)
    wait_for("us", "REGION ADD Unknown eu", "OK")
  end)
end)
