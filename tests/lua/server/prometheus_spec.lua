--- Debian's Prometheus scrapes a ring, with the alert rules and the dashboard of packaging/monitoring.
local admin = require "admin"
local cluster = require "cluster"
local json = require "ways.json"
local markdown = require "markdown"
local ring = require "ring"
local server = require "server"

local PROGRAMS = "build/debian-prometheus/usr/bin/" -- where ./dev unpacks Debian's package
local RULES, DASHBOARD = "packaging/monitoring/alerts.yml", "packaging/monitoring/dashboard.json"
local MODULE = [[
return {
  table = "Things", partition_key = "P:S", stream = "new_image", throughput = { read = 10000, write = 10000 },
  indexes = { ByG = { partition_key = "G:S", throughput = { read = 10000, write = 10000 } } },
  triggers = { picky = { retries = 0, batch = 1, run = function(records) assert(not records[1].new.Poison) end } },
  procedures = { nothing = function() end },
  jobs = { yearly = { cron = "0 0 1 1 *", run = function() end } },
}]]
local CONFIGURATION = [[
global: { scrape_interval: 500ms, evaluation_interval: 500ms }
rule_files: [alerts.yml]
scrape_configs:
  - job_name: perilune
    static_configs: [{ targets: ["%s"] }]
]]
local ITEMS = 40

local function write(path, text)
  assert(io.open(path, "w")):write(text):close()
end

local function promtool(words)
  local said, code = server.execute(PROGRAMS .. "promtool " .. words)
  assert.are.equal(0, code, said)
  return said
end

-- The backlog of Old is old, and its trigger paused. That of Large is spread over two nodes. Fine is at both limits.
local BACKLOG_TEST = [[
rule_files: [alerts.yml]
tests:
  - interval: 1m
    input_series:
      - { series: 'perilune_trigger_lag_seconds{job="p",table="Old",trigger="t"}', values: 86401x20 }
      - { series: 'perilune_trigger_paused{job="p",table="Old",trigger="t"}', values: 1x20 }
      - { series: 'perilune_trigger_lag_records{job="p",table="Large",trigger="t",instance="a"}', values: 600000x20 }
      - { series: 'perilune_trigger_lag_records{job="p",table="Large",trigger="t",instance="b"}', values: 600000x20 }
      - { series: 'perilune_trigger_lag_seconds{job="p",table="Fine",trigger="t"}', values: 86400x20 }
      - { series: 'perilune_trigger_lag_records{job="p",table="Fine",trigger="t"}', values: 1000000x20 }
    promql_expr_test:
      - expr: count by (table) (ALERTS{alertname="PeriluneTriggerBacklog",alertstate="firing"})
        eval_time: 16m
        exp_samples: [{ labels: '{table="Old"}', value: 1 }, { labels: '{table="Large"}', value: 1 }]
]]

describe("the alert for a trigger's backlog #long #direct", function()
  it("fires for an old backlog and for a large one", function()
    local folder = server.new_folder()
    finally(function() server.remove(folder) end)
    write(folder .. "/alerts.yml", markdown.read(RULES))
    write(folder .. "/test.yml", BACKLOG_TEST)
    promtool(("test rules %s/test.yml"):format(folder))
  end)
end)

-- Down has failed from the start. Back has a success after eight minutes.
local FAILING_TEST = [[
rule_files: [alerts.yml]
tests:
  - interval: 1m
    input_series:
      - { series: 'perilune_trigger_failing_seconds{job="p",table="Down",trigger="t"}', values: 0+60x12 }
      - { series: 'perilune_trigger_failing_seconds{job="p",table="Back",trigger="t"}', values: 0+60x8 0+60x3 }
    promql_expr_test:
      - expr: count by (table) (ALERTS{alertname="PeriluneWebhookFailing",alertstate="firing"})
        eval_time: 12m
        exp_samples: [{ labels: '{table="Down"}', value: 1 }]
]]

describe("the alert for a failing webhook #long #direct", function()
  it("fires only if no delivery has succeeded for ten minutes", function()
    local folder = server.new_folder()
    finally(function() server.remove(folder) end)
    write(folder .. "/alerts.yml", markdown.read(RULES))
    write(folder .. "/test.yml", FAILING_TEST)
    promtool(("test rules %s/test.yml"):format(folder))
  end)
end)

describe("Prometheus #long #direct", function()
  local scripts, folder, nodes, address, other_region

  local function query(expression)
    local encoded = expression:gsub("%W", function(byte) return ("%%%02X"):format(byte:byte()) end)
    local status, body = admin.get(address, "/api/v1/query?query=" .. encoded)
    assert(status == nil or status == 200 or status == 503, ("%s: %s"):format(expression, body))
    return status == 200 and json.read(body).data.result or {}
  end

  local function wait_for_value(expression, value)
    cluster.wait_until(("%s is %s"):format(expression, value), function()
      local found = query(expression)[1]
      return found and tonumber(found.value[2]) == value, found and found.value[2]
    end)
  end

  local function wait_for_items()
    wait_for_value('sum(perilune_table_items{table="Things"})', ITEMS)
    wait_for_value('sum(perilune_index_items{table="Things"})', ITEMS)
  end

  setup(function()
    assert(io.open(PROGRAMS .. "prometheus"), "there is no Prometheus: run ./dev install"):close()
    scripts = server.new_folder()
    write(scripts .. "/things.lua", MODULE)
    local elsewhere = cluster.free_address()
    folder, nodes = ring.open("--admin", "127.0.0.1:0", "--partitions", "16", "--scripts", scripts,
      "--regions", "eu=" .. elsewhere, "--gateway", "127.0.0.1:0")
    ring.start_in_zones(4)
    other_region = assert(server.start(folder .. "/eu.log", "--data", folder .. "/eu", "--listen", elsewhere,
      "--region", "eu", "--regions", "us-east-1=" .. nodes.n1.address))
    local targets = {}
    for _, node in pairs(nodes) do targets[#targets + 1] = admin.address(node) end
    write(folder .. "/prometheus.yml", CONFIGURATION:format(table.concat(targets, '", "')))
    write(folder .. "/alerts.yml", (markdown.read(RULES):gsub("for: %w+", "for: 1s"))) -- they wait for minutes
    address = cluster.free_address()
    cluster.spawn("prometheus", ("exec %sprometheus --config.file %s/prometheus.yml --storage.tsdb.path %s/tsdb " ..
      "--web.listen-address %s"):format(PROGRAMS, folder, folder, address))
    ring.wait_for_balance("n4", 4)
    for i = 1, ITEMS do ring.must("n" .. i % 4 + 1, ('PUT Things {"P":"%d","G":"%d"}'):format(i, i)) end
    ring.must("n2", "CALL nothing")
    ring.must("n1", 'CREATE Shared {"partition_key":"P:S"}')
    ring.must("n1", "REGION ADD Shared eu")
    wait_for_value("sum(perilune_ready)", 4)
  end)

  teardown(function()
    other_region:stop()
    ring.close()
    server.remove(scripts)
  end)

  it("accepts the rules, and each node's metrics without a remark", function()
    promtool("check rules " .. RULES)
    for name, node in pairs(nodes) do
      if name ~= "prometheus" then
        write(folder .. "/metrics", select(2, admin.scrape(node)))
        assert.are.equal("", promtool(("check metrics <%s/metrics"):format(folder)))
      end
    end
  end)

  it("has each series that the rules or the manual name, and the manual has each alert", function()
    local manual = markdown.read "docs/reference/metrics.md" .. markdown.read "docs/troubleshoot/README.md"
    local rules = markdown.read(RULES)
    for name in (rules .. manual):gmatch "%f[%w_]p%l+_[%l_]*%l%f[^%w_]" do
      -- tls_spec.lua and cache_line_spec.lua look for the others.
      local is_elsewhere = name:find "^perilune_tls_" or name:find "^perilune_cache"
      if not is_elsewhere and (name:find "^perilune_" or name:find "^process_") then
        cluster.wait_until(name .. " exists", function() return query(("%s or %s_count"):format(name, name))[1] end)
      end
    end
    for alert in rules:gmatch "alert: (%w+)" do cluster.says(manual, "| `" .. alert .. "` |") end
    wait_for_value('count(count by (name) (perilune_job_runs_total{name="yearly"}))', 1)
    wait_for_value("sum(perilune_procedure_calls_total) > bool 0", 1)
  end)

  it("counts each item once, also after a partition has moved", function()
    wait_for_items()
    ring.must("n1", "RING PAUSE")
    local groups = ring.wait_for_balance("n4", 4).groups
    local function moves()
      local sum = 0
      for i = 1, 4 do sum = sum + cluster.ask("n" .. i, "STATS").moves end
      return sum
    end
    local before = moves()
    cluster.wait_until("the partition has moved", function() -- a stall cancels a move
      nodes.n1:shell("-c", ("RING MOVE %d %s"):format(groups[2].partitions[2], groups[3].group))
      return moves() > before
    end)
    wait_for_value("sum(perilune_moves_total)", moves())
    wait_for_value("max(perilune_moves_under_way)", 0)
    wait_for_items()
  end)

  it("returns data for each query of the dashboard", function()
    local variables = { ["$job"] = "perilune", ["$instance"] = ".*", ["$__rate_interval"] = "1m" }
    local count = 0
    for _, panel in ipairs(json.read(markdown.read(DASHBOARD)).panels) do
      for _, target in ipairs(panel.targets or {}) do
        count = count + 1
        cluster.wait_until(panel.title .. " has data", function()
          for _, series in ipairs(query((target.expr:gsub("%$[%w_]+", variables)))) do
            if series.value[2] ~= "NaN" then return true end
          end
          ring.must("n1", 'UPDATE Things {"P":"1"} ADD N 1')
          return false, target.expr
        end)
      end
    end
    assert(count > 30, "hardly any query")
  end)

  it("fires the alerts for a dead letter and for a node that is killed", function()
    assert.are.same({}, query 'ALERTS{alertname=~"PeriluneNodeDown|PeriluneDeadLetters"}')
    ring.must("n1", 'PUT Things {"P":"poison","Poison":true}')
    wait_for_value('ALERTS{alertname="PeriluneDeadLetters",alertstate="firing",table="Things",trigger="picky"}', 1)
    cluster.kill "n4"
    wait_for_value(('ALERTS{alertname="PeriluneNodeDown",alertstate="firing",instance="%s"}')
      :format(admin.address(nodes.n4)), 1)
    assert.are.equal(1, #query 'ALERTS{alertname="PeriluneNodeDown"}')
  end)

  it("fires the alert for data without a leader", function()
    wait_for_value("max(perilune_leaderless_partitions)", 0)
    cluster.kill "n3"
    cluster.kill "n2"
    wait_for_value("perilune_leaderless_partitions", 16)
    wait_for_value('ALERTS{alertname="PeriluneNoLeader",alertstate="firing"}', 1)
    wait_for_value('ALERTS{alertname="PeriluneNodeNotReady",alertstate="firing"}', 1)
  end)
end)
