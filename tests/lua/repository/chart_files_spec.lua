--- The Helm chart is a plain folder, because tools that fetch it from Git leave out symbolic links.
local markdown = require "markdown"
local server = require "server"

describe("the folder of the Helm chart", function()
  it("has no link", function() assert.are.equal("", (server.execute "find packaging/helm -type l")) end)

  it("has the current alerts", function()
    assert(markdown.read "packaging/helm/alerts.yml" == markdown.read "packaging/monitoring/alerts.yml",
      "run: cp packaging/monitoring/alerts.yml packaging/helm")
  end)
end)
