# Alert rules for Prometheus. They expect the nodes in a scrape job named "perilune". See docs/operate/monitoring.md.
groups:
  - name: perilune
    rules:
      - alert: PeriluneNodeDown
        expr: up{job="perilune"} == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: Start the node again. A second failure can stop writes.

      # Where targets are discovered, a node that cannot be started is no target, so its `up` never becomes 0.
      - alert: PeriluneAbsent
        expr: absent(up{job="perilune"})
        for: 3m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} has no nodes"
          description: Prometheus finds no target. Check that the nodes can be started, and that the scrape job has this name.

      - alert: PeriluneSeveralDatabases
        expr: count by (job) (count by (job, database) (perilune_database_info)) > 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The nodes of {{ $labels.job }} serve {{ $value }} different databases"
          description: Clients may be writing to each. perilune_database_info shows which nodes have the new one. Stop those, and keep their directories.

      # An ID that was unknown an hour ago, in a job that has had another one. So the first database raises no alert.
      - alert: PeriluneNewDatabase
        expr: >-
          (count by (job, database) (perilune_database_info)
          unless count by (job, database) (last_over_time(perilune_database_info[7d] offset 1h)))
          and on (job) count by (job) (count by (job, database) (last_over_time(perilune_database_info[7d]))) > 1
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} serves a new database"
          description: This is expected after a restore or --found. Otherwise the nodes have lost their directories, and have started empty.

      - alert: PeriluneModulesDiffer
        expr: perilune_modules_differ == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The cluster runs other Lua modules than the files of {{ $labels.instance }}"
          description: Give all nodes the same files. Without --watch, send RELOAD. RELOAD CHECK shows whether the files load.

      - alert: PeriluneNodeNotReady
        expr: perilune_ready == 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} runs, but cannot serve clients"
          description: It is still starting, or reaches no leader. /readyz?own-replicas gives the reason.

      - alert: PeriluneNoLeader
        expr: perilune_has_leader == 0 or perilune_leaderless_partitions > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} knows of no leader for some data"
          description: Writes to that data fail. `perilune node list` shows which nodes are missing.

      - alert: PeriluneReplicaDamaged
        expr: perilune_damaged == 1
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has a damaged store or journal"
          description: >-
            Check its disk. A node of a cluster rebuilds its replicas as soon as the others can spare it.
            A single server cannot repair itself, and may not start again: send `CHECK` to find the damage,
            and make a backup or drop the damaged table before you stop it.

      - alert: PeriluneDiskFull
        expr: max without (group) (perilune_full) == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} rejects puts for lack of space"
          description: Free disk space. Reads still work, and so do deletes in tables without point-in-time recovery.

      - alert: PeriluneDiskSpaceLow
        expr: perilune_disk_free_bytes / perilune_disk_bytes < 0.15
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanizePercentage }} of its disk free"
          description: Add disk space or nodes, or delete data.

      - alert: PeriluneRequestsFail
        expr: >-
          sum by (job, instance) (rate(perilune_requests_total{operation!~"WATCH|REGION",outcome=~"error|unavailable"}[5m]))
          / sum by (job, instance) (rate(perilune_requests_total{operation!~"WATCH|REGION"}[5m])) > 0.01
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value | humanizePercentage }} of the requests at {{ $labels.instance }} fail"
          description: The node's log has the cause.

      - alert: PeriluneRequestsSlow
        expr: >-
          histogram_quantile(0.99, sum by (job, instance, le) (rate(perilune_request_duration_seconds_bucket{
          operation=~"GET|PUT|UPDATE|DEL|(Get|Put|Update|Delete)Item"}[5m]))) > 0.25
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "1 % of the requests for one item at {{ $labels.instance }} take over {{ $value | humanizeDuration }}"
          description: Look at syncs, backpressure and cold requests. --slow-ms logs the tables and clients.

      - alert: PeriluneBackpressure
        expr: rate(perilune_backpressure_seconds_total[5m]) > 0.25
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "Writes at {{ $labels.instance }} wait for checkpoints {{ $value | humanizePercentage }} of the time"
          description: Raise --memory-mb, use a faster disk, or add nodes.

      - alert: PeriluneTextMemory
        expr: (perilune_text_bytes - perilune_text_evictable_bytes) / perilune_text_budget_bytes > 0.8
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "Text indexes at {{ $labels.instance }} take {{ $value | humanizePercentage }} of their memory"
          description: Raise --text-memory-mb before searches become slow or fail.

      - alert: PeriluneThrottling
        expr: sum without (instance) (rate(perilune_throughput_throttled_total[5m])) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "Table {{ $labels.table }} throttles {{ $labels.access }}s"
          description: Raise the provisioned throughput of the table or index.

      - alert: PeriluneReplicationLag
        expr: perilune_lag_seconds > 10
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is {{ $value | humanizeDuration }} behind in group {{ $labels.group }}"
          description: Check the node's disk and CPU.

      - alert: PeriluneFrequentElections
        expr: max without (instance) (increase(perilune_elections_total[15m])) > 10
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Group {{ $labels.group }} keeps changing its leader"
          description: Check the network and the disks, or raise --election-timeout-ms.

      - alert: PeriluneNoNodeMayStop
        expr: min by (job) (perilune_any_node_may_stop) == 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The failure of one more node can stop writes in {{ $labels.job }}"
          description: Do not restart or replace a healthy node now. `perilune node list` names the problem.

      # A node forgets its last backup when it restarts, so the rule looks back. The last line spares a new database.
      - alert: PeriluneBackupOld
        expr: >-
          time() - max by (job) (max_over_time(perilune_last_backup_timestamp_seconds[26h])) > 26 * 3600
          and on (job) max_over_time(perilune_last_backup_timestamp_seconds[1d] offset 26h)
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }} has not been backed up for 26 hours"
          description: Run `perilune backup`. If the nightly backup has failed, `journalctl -u perilune-backup` says why.

      - alert: PeriluneArchiveLag
        expr: max by (job) (perilune_archive_lag_seconds) > 300
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "The archive of {{ $labels.job }} is {{ $value | humanizeDuration }} behind"
          description: Newer writes would be lost with the disks. A lag of decades means that there is no intact base. `journalctl -u perilune-archive` says why.

      - alert: PeriluneArchiveBacklog
        expr: max by (job, instance) (perilune_archive_kept_bytes) > 1024 * 1024 * 1024
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} keeps {{ $value | humanize1024 }}B of its journal for the archive"
          description: At --archive-keep-mb the journal is trimmed, and the archive gets a gap. Check the archiver and its storage.

      - alert: PeriluneClockInDoubt
        expr: perilune_clock_in_doubt == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "Expiry is paused on {{ $labels.instance }}, because a clock is in doubt"
          description: STATS says why, in clock_problem. Correct the clock that is wrong, or send NODE CONFIRM CLOCK.

      - alert: PeriluneCertificateExpires
        expr: perilune_tls_expiry_timestamp_seconds - time() < 7 * 86400
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The TLS certificate of {{ $labels.instance }} expires within 7 days, or has expired"
          description: Replace the files of tls-cert and tls-key, then send SIGHUP unless the node has --watch-secrets.

      - alert: PeriluneIndexLag
        expr: perilune_index_lag_seconds > 60
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "An outbox of group {{ $labels.group }} has not advanced for {{ $value | humanizeDuration }}"
          description: Global indexes are out of date. `perilune ring` shows which group lacks a leader.

      - alert: PeriluneMoveStuck
        expr: max by (job) (perilune_moves_under_way) > 0 unless sum by (job) (increase(perilune_moves_total[1h])) > 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: Partitions are moving, but none has arrived for an hour
          description: "`perilune ring` shows the moves and their progress."

      - alert: PeriluneTriggerLag
        expr: max by (job, table, trigger) (perilune_trigger_lag_seconds unless perilune_trigger_paused == 1) > 300
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Trigger {{ $labels.trigger }} of {{ $labels.table }} is {{ $value | humanizeDuration }} behind"
          description: Its records are kept until it handles them. STATS of the table has its errors.

      - alert: PeriluneTriggerBacklog
        expr: >-
          max by (job, table, trigger) (perilune_trigger_lag_seconds) > 86400
          or sum by (job, table, trigger) (perilune_trigger_lag_records) > 1000000
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "Trigger {{ $labels.trigger }} of {{ $labels.table }} has an old or large backlog"
          description: The backlog takes disk space until the trigger has handled it. Resume, fix or drop the trigger.

      - alert: PeriluneWebhookFailing
        expr: max by (job, table, trigger) (perilune_trigger_failing_seconds) > 300
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Every delivery of trigger {{ $labels.trigger }} of {{ $labels.table }} has failed for {{ $value | humanizeDuration }}"
          description: STATS of the table has the error. Fix the receiver, or pause the trigger before its records become dead letters.

      - alert: PeriluneDeadLetters
        expr: sum by (job, table, trigger) (perilune_trigger_dead_letters) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Trigger {{ $labels.trigger }} of {{ $labels.table }} has {{ $value }} dead letters"
          description: Fix the cause, then replay or purge them with DEADLETTERS.

      # last_over_time() keeps a restart from ending the alert.
      - alert: PeriluneJobFailing
        expr: max by (job, name) (last_over_time(perilune_job_failing[5m])) == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "Job {{ $labels.name }} has failed, and has not succeeded for 15 minutes"
          description: PROBLEMS has the error. Fix the cause, and run the job with JOB.

      - alert: PeriluneMigrationStopped
        expr: sum by (job, table) (perilune_table_migration_errors) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "A migration of {{ $labels.table }} has stopped"
          description: DESCRIBE names the item and the cause. Fix the function and reload, or replace or delete the item.

      - alert: PeriluneIndexHasDuplicates
        expr: max by (job, table, index) (perilune_index_has_duplicates) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The unique index {{ $labels.index }} of {{ $labels.table }} has stopped at duplicates"
          description: SCAN of the index with DUPLICATES lists the items. Correct or delete them.

      - alert: PeriluneRegionLag
        expr: max by (job, table, from) (perilune_region_lag_seconds) > 60
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.table }} is {{ $value | humanizeDuration }} behind region {{ $labels.from }}"
          description: Both regions still take writes, which may conflict. `perilune region list` shows the cause.

      - alert: PeriluneCacheWithoutLease
        expr: perilune_cache_partitions_without_lease > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The cache {{ $labels.instance }} passes the reads of {{ $value }} partitions to its origin"
          description: It gets no invalidations from their leaders. Check its log, and that it reaches every node's line port.
