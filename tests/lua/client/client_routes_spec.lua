--- Which member of a group the Lua client chooses.
local Routes = require "perilune.client.routes"

describe("the routes of a client", function()
  local member, leader = { text = "10.0.0.1:7000" }, { text = "10.0.0.2:7000" }
  local routes

  before_each(function()
    routes = Routes.new({ member, leader }, 1)
    routes.nodes[member.text].rank = -1
    routes:set_name(member, "n1")
    routes:set_name(leader, "n2")
    routes:set_groups({ { members = { n1 = true, n2 = true }, leader = "n2", partitions = { 0 } } }, 1)
    routes:set_key_name("Things", "P")
  end)

  --- Routes 300 requests, and returns the ticket of the last.
  local function send(writes_of_ten)
    local ticket
    for i = 0, 299 do
      ticket = routes:find({ table_name = "Things", key = { P = "a" }, writes = i % 10 < writes_of_ten }, member)
    end
    return ticket
  end

  it("lead to the leader while the process mostly writes", function()
    assert.are.equal(member, send(6).address)
    assert.are.equal(leader, send(9).address)
    assert.are.equal(leader, send(6).address)
    assert.are.equal(member, send(1).address)
  end)

  it("ask for one SYNC when reads return to a member that has missed the writes", function()
    routes:note_sync(member, routes.writes)
    routes:note_write(leader, send(10))
    local ticket = send(0)
    routes:note_sync(member, assert(routes:needs_sync(member, ticket)))
    assert.is_nil(routes:needs_sync(member, ticket))
  end)

  it("lead to a member if the leader has failed", function()
    assert.are.equal(leader, send(10).address)
    routes:set_name(leader, nil)
    assert.are.equal(member, send(10).address)
  end)
end)
