--- The Helm chart, without Kubernetes. The campaign `kubernetes` installs it.
local lfs = require "lfs"
local markdown = require "markdown"
local server = require "server"
local workbench = require "workbench"

local HELM, PROMTOOL = "build/helm/bin/helm", "build/debian-prometheus/usr/bin/promtool" -- where ./dev puts them
local EVERYTHING = "--set tls.secret=t,cache.replicas=2,monitoring.enabled=true,archive.enabled=true," ..
  "restore.enabled=true,archive.url=s3://b/p,archive.keySecret=k,archive.storageSecret=s,secrets[0]=x,zones.names[0]=a"

describe("the Helm chart #long", function()
  if not lfs.attributes(HELM) then return pending "./dev needs micromamba to install Helm" end
  local folder

  setup(function()
    folder = server.new_folder()
    assert.are.equal(0, select(2, server.execute(("%s package packaging/helm -d %s"):format(HELM, folder))))
  end)
  teardown(function() server.execute("rm -r " .. folder) end)

  local function helm(command, flags)
    return server.execute(("KUBECONFIG=%s/none %s %s %s/*.tgz --kube-version 1.34.0 --set image=i:1 %s")
      :format(folder, HELM, command, folder, flags))
  end

  local function render(flags)
    local said, code = helm("template db", flags)
    assert.are.equal(0, code, said)
    return said
  end

  local function pod_template(flags)
    return assert(render("-s templates/nodes.yaml " .. flags):match "\n  template:.-volumeClaimTemplates")
  end

  local function render_rules(flags)
    return render("-n shop -s templates/monitoring.yaml " .. flags):match "\n(  groups:.-\n)%f[%S\0]"
  end

  local function count_of(text, pattern) return select(2, text:gsub(pattern, "")) end

  local function write(name, text)
    assert(assert(io.open(folder .. "/" .. name, "w")):write(text)):close()
    return folder .. "/" .. name
  end

  it("has the program's version", function()
    local version = require("perilune").version
    assert.are.same({ version, version },
      { markdown.read("packaging/helm/Chart.yaml"):match "\nversion: (%S+)\nappVersion: (%S+)" })
  end)

  it("passes Helm's lint", function()
    for _, flags in ipairs { "", "--set nodes=1", "--set keys=null,settings=null,modules=null", EVERYTHING } do
      local said, code = helm("lint --strict", flags)
      assert.are.equal(0, code, said)
      render(flags)
    end
  end)

  it("restarts pods for a setting, but not for nodes, modules, keys or a cache", function()
    local usual = pod_template ""
    assert.are.equal(usual, pod_template "--set nodes=9,modules.lib/a=b,keys.more=read=T,cache.replicas=1")
    assert.are_not.equal(usual, pod_template "--set settings.slow-ms=1")
  end)

  it("opens the gateway only on request, and only with TLS or a named proxy", function()
    assert.not_matches("gateway", (render "":gsub("[^\n]*HAS_GATEWAY[^\n]*", "")))
    assert.matches("the gateway needs tls.secret", (helm("template db", "--set gateway.enabled=true")))
    assert.matches("the chart decides gateway", (helm("template db", "--set settings.gateway=0.0.0.0:80")))
    local all = render "--set gateway.enabled=true,gateway.type=LoadBalancer,tls.secret=t,networkPolicy.enabled=true"
    assert.matches("name: db%-perilune%-gateway.-externalTrafficPolicy: Local.-port: 8080", all)
    assert.matches("name: HAS_GATEWAY", all)
    assert.matches("- ports: [{ port: 8080 }]", all, 1, true)
  end)

  it("writes settings as the server reads them", function()
    local pod = pod_template("-f " .. write("values", "settings: { copy-bytes-per-second: 67108865, hold: yes }"))
    local variables = ""
    for name, value in pod:gmatch '(PERILUNE_[%u_]+), value: (".-")' do
      variables = ("%s%s=%s "):format(variables, name, value)
    end
    local said = server.execute(variables .. server.program .. " serve --print-config")
    assert.matches("copy%-bytes%-per%-second += 67108865", said)
    assert.matches("\nhold += true", said)
  end)

  it("generates only the Secrets that the values do not name", function()
    assert.are.equal(2, select(2, render(""):gsub("kind: Secret\n[^\n]*resource%-policy: keep", "")))
    assert.not_matches("kind: Secret", render "--set keysSecret=a,clusterSecret=b")
  end)

  it("records which values were given, so that an upgrade can miss them", function()
    local function guarded(flags) return (render(flags):match 'perilune/guarded: "(.-)"\n':gsub('\\"', "")) end
    assert.are.equal("{archive.enabled:null,clusterSecret:null,keysSecret:null,nodes:null,tls.secret:null}", guarded "")
    assert.are.equal("{archive.enabled:false,clusterSecret:c,keys.k:read=T,keysSecret:,nodes:6,tls.secret:t}",
      guarded "--set archive.enabled=false,clusterSecret=c,keys.k=read=T,keysSecret=,nodes=6,tls.secret=t")
    assert.matches("\n  replicas: 3\n", render "")
  end)

  it("has all alerts, each for the series of its own release", function()
    local rules = render_rules "--set monitoring.enabled=true,cache.replicas=1"
    local _, count = markdown.read("packaging/monitoring/alerts.yml"):gsub("%- alert:", "")
    assert.matches("SUCCESS: " .. count .. " rules", (server.execute(PROMTOOL .. " check rules " .. write("r", rules))))
    assert.matches('absent(up{job="shop/db-perilune"})', rules, 1, true)
    for expression in rules:gmatch "expr:(.-)labels:" do assert.matches('job=~?"shop/db%-perilune', expression) end
    assert.are.equal(count, count_of(rules, "\n +namespace: shop\n"))
  end)

  it("leaves out only the alert for backups if there is an archive", function()
    local rules = render_rules(EVERYTHING)
    assert.not_matches("PeriluneBackupOld", rules)
    assert.are.equal(count_of(render_rules "--set monitoring.enabled=true", "alert:") - 1, count_of(rules, "alert:"))
  end)

  it("gives every pod and container the usual values, and no selector or volume", function()
    local all = render(EVERYTHING .. ",networkPolicy.enabled=true,podLabels.team=shop,podAnnotations.mesh=out," ..
      "priorityClassName=high,extraEnv[0].name=TZ,extraEnv[0].value=UTC,image=registry:5000/db:1,imageTag=2")
    local pods, containers = count_of(all, "\n +serviceAccountName:"), count_of(all, "\n +imagePullPolicy:")
    assert.are.same({ 6, 8 }, { pods, containers })
    for _, pattern in ipairs { '"team": "shop"', '"mesh":"out"', 'priorityClassName: "high"' } do
      assert.are.equal(pods, count_of(all, pattern), pattern)
    end
    for _, pattern in ipairs { '{"name":"TZ","value":"UTC"}', 'image: "registry:5000/db:2"' } do
      assert.are.equal(containers, count_of(all, pattern), pattern)
    end
    assert.matches('image: "registry:5000/db:2.1"', render "--set image=registry:5000/db,imageTag=2.1", 1, true)
  end)

  it("has a NetworkPolicy only on request, in which an empty list admits nobody", function()
    assert.not_matches("kind: NetworkPolicy", render "")
    local flags = "-s templates/network.yaml --set networkPolicy.enabled=true"
    assert.matches("port: 8000.*port: 9890", render(flags))
    assert.not_matches("port: 8000", render(flags .. " --set-json 'networkPolicy.clients=[]'"))
  end)

  it("restores from another archive than its own", function()
    local flags = EVERYTHING .. ",restore.url=s3://live/p,restore.keySecret=live-key,restore.storageSecret=live"
    local archiver, source = render("-s templates/archive.yaml " .. flags):match "(kind: Deployment.*)", render(flags)
    assert.matches('"s3://b/p\\n', archiver)
    assert.not_matches("live", archiver:match "^(.-)\n%-%-%-" or archiver)
    assert.matches('ARCHIVE: "s3://live/p"', source, 1, true)
    assert.matches('secretName: "live%-key".*name: "live"', pod_template(flags))
    assert.not_matches("name: archive", pod_template(flags .. ",restore.unencrypted=true"))
  end)

  it("restores from a folder on a volume, which only the restore can read", function()
    local flags = "--set restore.enabled=true,restore.claim=old,restore.url=/shop,restore.unencrypted=true"
    assert.matches('ARCHIVE: "/restore/shop"', render(flags), 1, true)
    local pod = pod_template(flags .. ",archive.storageSecret=s,archive.storageFlags[0]=--s3-virtual-host")
    assert.matches('claimName: "old", readOnly: true', pod, 1, true)
    assert.are.equal(1, count_of(pod, "mountPath: /restore"))
    assert.not_matches("secretRef", pod)
    assert.not_matches("virtual", pod)
  end)

  describe("has a hook that tries new modules on the database's tables:", function()
    local function table_of(name, fields) return ('return { table = "%s", %s }'):format(name, fields) end
    local KEY = 'partition_key = "Id:S"'
    local function migrating(name, body, earlier)
      local migration = ('{ name = "%s", run = function() %s end }'):format(name, body)
      return table_of("Prices", ("%s, migrations = { %s%s }"):format(KEY, earlier or "", migration))
    end
    local CHECKSUM = ('return { procedures = { helm_checksum = function() return "%s" end } }'):format(("a"):rep(64))
    local at

    local function deploy(source)
      at:write("modules/prices.lua", source)
      at:ask "RELOAD"
    end

    local function check(code, source, message)
      at:write("chart/prices.lua", source)
      at:expect(code, "chart/check-modules " .. at.server.address, message)
    end

    before_each(function()
      at = workbench.open()
      at:run(([[mkdir chart modules && for name in admin check-modules common.sh; do
        sed -e "s#/tmp/#$PWD/#g; s#/chart#$PWD/chart#; s# /modules# $PWD/modules#; s/ --user admin//" \
          -e s/127.0.0.1:7890/127.0.0.2:%s/ %s/packaging/helm/scripts/$name >chart/$name
        done; chmod +x chart/*]])
        :format(at.server.address:match "%d+$", lfs.currentdir()))
      at:write("modules/helm_checksum.lua", CHECKSUM)
      at:serve("data", "--scripts", at.folder .. "/modules")
    end)
    after_each(function() at:close() end)

    it("with the rocks of the values, which change the checksum and restart no pod", function()
      local source = "require 'a.b' " .. table_of("Prices", KEY)
      check(1, source, "do not load")
      at:run [[mkdir -p lua_modules/share/lua/5.4/a && seq -f 'A = %g' 500 >lua_modules/share/lua/5.4/a/b.lua &&
        tar -czh lua_modules/share | base64 >rocks]]
      local flags = ("--set-file rocks=%s/rocks"):format(at.folder)
      local rendered = render(flags)
      at:write("chart/rocks.base64", rendered:match 'rocks.base64: "(.-)"')
      check(0, source)
      assert.are_not.equal(render "":match "helm_checksum.lua: .-\n", rendered:match "helm_checksum.lua: .-\n")
      assert.are.equal(pod_template "", pod_template(flags))
    end)

    it("other keys, also than those of a table without a module", function()
      at:ask 'CREATE Prices {"partition_key":"Id:S","sort_key":"At:N"}'
      check(1, table_of("Prices", KEY), "would refuse the Lua modules")
      check(0, table_of("Prices", KEY .. ', sort_key = "At:N"'))
      check(1, "return return", "do not load")
    end)

    it("a renamed migration, and an unfinished one that is left out", function()
      deploy(migrating("first", "return"))
      check(1, migrating("second", "return"), "has the function of the finished migration first")
      at:ask 'PUT Prices {"Id":"tea"}'
      local first = '{ name = "first" }, '
      check(1, migrating("third", "error 'no'"), "takes the place of the finished migration first")
      deploy(migrating("third", "error 'no'", first))
      check(1, table_of("Prices", KEY), "third of the table Prices is not finished")
      check(0, migrating("third", "return nil, 1", first))
    end)

    it("a finished migration that has only its name, also after modules that the database has refused", function()
      deploy(migrating("first", "return"))
      local source = table_of("Prices", KEY .. ', migrations = { { name = "first" } }')
      check(0, source)
      at:write("modules/helm_checksum.lua", (CHECKSUM:gsub("aaaa", "bbbb")))
      check(0, source)
      check(1, (source:gsub("first", "other")), "other needs the function run")
    end)

    it("not against modules that the database has refused, and not without a database", function()
      deploy(table_of("Prices", KEY))
      at:write("modules/prices.lua", table_of("Prices", 'partition_key = "Other:N"'))
      at:write("modules/helm_checksum.lua", (CHECKSUM:gsub("aaaa", "bbbb")))
      check(0, table_of("Prices", KEY))
      at:stop()
      check(0, table_of("Prices", 'partition_key = "Other:N"'), "cannot be asked")
    end)
  end)

  it("renders the values of its previous release, which --reuse-values keeps", function()
    render(EVERYTHING .. ",imageTag=null,networkPolicy=null,podLabels=null,priorityClassName=null,extraEnv=null," ..
      "restore.commit=null,restore.url=null,restore.keySecret=null,restore.storageSecret=null," ..
      "restore.unencrypted=null,restore.claim=null")
  end)

  it("has an archiver that is ready once it has reached its archive, and passes on its signal and status", function()
    local at = workbench.open()
    finally(function() at:close() end)
    at:run(([[mkdir chart && for name in admin archive archiver; do
      sed "s#/tmp/#$PWD/#; s#/chart/#$PWD/chart/#; s/ --user admin//" %s/packaging/helm/scripts/$name >chart/$name
      done; chmod +x chart/*]]):format(lfs.currentdir()))
    at:write("try", ([[
      export ARCHIVE_ARGUMENTS=$'disk/archive\n--unencrypted\n--connect\n%s'
      chart/archiver 2>archiver.log &
      until grep -q 'cannot archive' archiver.log; do sleep 0.1; done
      [ -e ready ] || echo waits
      mkdir disk
      until [ -e ready ]; do sleep 0.1; done
      kill $! && wait $! && tail -1 archiver.log
      ARCHIVE_ARGUMENTS=nonsense chart/archiver || echo "status $?"
      [ -e ready ] || echo unready]]):format(at.server.address))
    assert.matches("^waits\narchived up to.*needs either.*status 2\nunready", (at:execute "timeout 100 bash try"))
  end)

  for value, complaint in pairs {
    ["image="] = "image", ["nodes=0"] = "nodes", ["nodes=2"] = "nodes", ["nodes=three"] = "nodes",
    ["nodes=129"] = "nodes", ["replicas=3"] = "replicas", ["storage.size=10GB"] = "size",
    ["tls.enabled=true"] = "enabled", ["zones.names[0]=a b"] = "names", ["modules.orders.lua=x"] = "orders",
    ["rocks=penlight"] = "rocks must be the output of",
    ["modules./a=x"] = "/a", ["keys.app=everything"] = "app", ["keys.admin=read=T"] = "admin",
    ["settings.join=db:7891"] = "decides join", ["settings.slow_ms=1"] = "slow_ms", ["cache.replicas=-1"] = "replicas",
    ["archive.enabled=true"] = "archive.url", ["archive.url=/tmp/a"] = "url", ["restore.enabled=true"] = "archive.url",
    ["restore.at=yesterday"] = "restore", ["fullnameOverride=" .. ("a"):rep(49)] = "48 characters",
    ["keysSecret=a,keys.app="] = "keys.app has no effect", ["keysSecret=a,keys.b=read=T"] = "keys.b has no effect",
    ["podLabels.perilune/serving=no"] = "decides perilune/serving", ["extraEnv[0].name=MODE"] = "already sets MODE",
    ["extraEnv[0].name=PERILUNE_DATA"] = "is a setting", ["image=i@sha256:0,imageTag=2"] = "digest",
    ["restore.commit=3,restore.at=10m"] = "either restore.at", ["imageTag=a:b"] = "imageTag",
    ["restore.enabled=true,restore.url=/a"] = "both restore.claim",
    ["restore.enabled=true,restore.claim=c,restore.url=s3://b/p"] = "both restore.claim",
  } do
    it("refuses " .. value, function()
      local said, code = helm("template db", "--set " .. server.quote(value))
      assert.are.equal(1, code)
      assert.matches(complaint, said, 1, true)
    end)
  end
end)
