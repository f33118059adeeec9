--- The alerts for unattended operation, evaluated by promtool over days of samples.
local lfs = require "lfs"
local server = require "server"

local PROMTOOL = "build/debian-prometheus/usr/bin/promtool" -- where ./dev unpacks Debian's package

-- There are 12 samples in an hour. "restarted" made a backup after 20 hours, and has forgotten it since.
local TEST = [[
rule_files: [%s/packaging/monitoring/alerts.yml]
evaluation_interval: 5m
tests:
  - interval: 5m
    input_series:
      - { series: 'perilune_last_backup_timestamp_seconds{job="stopped"}', values: 0x12 3600x400 }
      - { series: 'perilune_last_backup_timestamp_seconds{job="never"}', values: 0x400 }
      - { series: 'perilune_last_backup_timestamp_seconds{job="new"}', values: _x200 0x200 }
      - { series: 'perilune_last_backup_timestamp_seconds{job="restarted"}', values: 0x240 72000x10 0x150 }
      - { series: 'perilune_last_backup_timestamp_seconds{job="ring",instance="a"}', values: 0x400 }
      - { series: 'perilune_last_backup_timestamp_seconds{job="ring",instance="b"}', values: 0x240 72000x160 }
      - { series: 'perilune_any_node_may_stop{job="degraded"}', values: 1 0 0 0 0 0 }
      - { series: 'perilune_any_node_may_stop{job="upgraded"}', values: 1 0 1 0 1 0 }
      - { series: 'perilune_archive_lag_seconds{job="dead"}', values: 0+300x5 }
      - { series: 'perilune_archive_lag_seconds{job="healthy"}', values: 4x5 }
      - { series: 'perilune_archive_kept_bytes{job="dead"}', values: 2000000000x5 }
      - { series: 'perilune_archive_kept_bytes{job="healthy"}', values: 60000000x5 }
      - { series: 'perilune_index_has_duplicates{job="stopped"}', values: 0 0 0 1 1 1 }
      - { series: 'perilune_index_has_duplicates{job="corrected"}', values: 1 1 1 0 0 0 }
      - { series: 'perilune_job_failing{job="from_the_start"}', values: 1x400 }
      - { series: 'perilune_job_failing{job="nightly"}', values: 0 1x399 }
      - { series: 'perilune_job_failing{job="retried"}', values: 0 1 1 0x397 }
      - { series: 'perilune_job_failing{job="fixed"}', values: 1x5 0x394 }
      - { series: 'perilune_job_failing{job="removed"}', values: 1x5 stale }
      - { series: 'perilune_job_failing{job="moved",instance="a"}', values: 1 1 1 stale }
      - { series: 'perilune_job_failing{job="moved",instance="b"}', values: 0 0 1x398 }
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname="PeriluneJobFailing",alertstate="firing"})
        eval_time: 25m
        exp_samples:
          - { labels: '{job="from_the_start"}', value: 1 }
          - { labels: '{job="nightly"}', value: 1 }
          - { labels: '{job="fixed"}', value: 1 }
          - { labels: '{job="removed"}', value: 1 }
          - { labels: '{job="moved"}', value: 1 }
      - expr: count by (job) (ALERTS{alertname="PeriluneJobFailing",alertstate="firing"})
        eval_time: 30h
        exp_samples:
          - { labels: '{job="from_the_start"}', value: 1 }
          - { labels: '{job="nightly"}', value: 1 }
          - { labels: '{job="moved"}', value: 1 }
      - expr: count by (job) (ALERTS{alertname="PeriluneIndexHasDuplicates",alertstate="firing"})
        eval_time: 25m
        exp_samples: [{ labels: '{job="stopped"}', value: 1 }]
      - expr: count by (job) (ALERTS{alertname=~"PeriluneArchive.*",alertstate="firing"})
        eval_time: 25m
        exp_samples: [{ labels: '{job="dead"}', value: 2 }]
      - expr: count by (job) (ALERTS{alertname="PeriluneBackupOld",alertstate="firing"})
        eval_time: 30h
        exp_samples: [{ labels: '{job="stopped"}', value: 1 }, { labels: '{job="never"}', value: 1 }]
      - expr: count by (job) (ALERTS{alertname="PeriluneNoNodeMayStop",alertstate="firing"})
        eval_time: 25m
        exp_samples: [{ labels: '{job="degraded"}', value: 1 }]
  - interval: 5m
    input_series:
      - { series: 'up{job="perilune"}', values: 1x24 stale }
      - { series: 'perilune_database_info{job="first",database="a"}', values: _x25 1x30 }
      - { series: 'perilune_database_info{job="restarted",database="a"}', values: 1x3 stale _x20 1x30 }
      - { series: 'perilune_database_info{job="wiped",database="a"}', values: 1x3 stale }
      - { series: 'perilune_database_info{job="wiped",database="b"}', values: _x25 1x30 }
      - { series: 'perilune_database_info{job="split",database="a"}', values: 1x55 }
      - { series: 'perilune_database_info{job="split",database="b"}', values: 1x55 }
      - { series: 'perilune_modules_differ{job="stuck"}', values: 1x55 }
      - { series: 'perilune_modules_differ{job="deployed"}', values: 0x36 1 1 0 }
    promql_expr_test:
      - expr: count by (job) (ALERTS{alertname=~"PeriluneNewDatabase|PeriluneAbsent",alertstate="firing"})
        eval_time: 125m
        exp_samples: [{ labels: '{job="wiped"}', value: 1 }]
      - expr: count by (job) (ALERTS{alertname="PeriluneNewDatabase",alertstate="firing"})
        eval_time: 180m
        exp_samples: [{ labels: '{job="wiped"}', value: 1 }]
      - expr: count by (job, alertname) (ALERTS{alertstate="firing"})
        eval_time: 190m
        exp_samples:
          - { labels: '{job="perilune",alertname="PeriluneAbsent"}', value: 1 }
          - { labels: '{job="split",alertname="PeriluneSeveralDatabases"}', value: 1 }
          - { labels: '{job="stuck",alertname="PeriluneModulesDiffer"}', value: 1 }
]]

describe("the alerts #long #direct", function()
  it("fire for the jobs that have their problem, and for no other", function()
    local folder = server.new_folder()
    finally(function() server.remove(folder) end)
    assert(io.open(folder .. "/test.yml", "w")):write(TEST:format(lfs.currentdir())):close()
    local said, code = server.execute(("%s test rules %s/test.yml"):format(PROMTOOL, folder))
    assert.are.equal(0, code, said)
  end)
end)
