# Alerts for a ringraft cluster. tools/docs/troubleshoot.md says what to do.
groups:
  - name: ringraft
    rules:
      - alert: RingraftNodeDown
        expr: up{job="ringraft"} == 0
        for: 30s
        labels: { severity: warning }
        annotations:
          summary: "Node {{ $labels.instance }} does not answer."
      - alert: RingraftNodeKeepsCrashing
        # The node counts its crashes on its disk, so a single scrape is enough, and the alert outlasts the next crash.
        # A node that never lives until a scrape fires RingraftNodeDown.
        expr: last_over_time(ringraft_recent_crashes[30m]) >= 3
        labels: { severity: warning }
        annotations:
          summary: "Node {{ $labels.instance }} has crashed {{ $value }} times in a row. Its log or that of its supervisor says why."
      - alert: RingraftNoNodeMayFail
        # A cluster with one or two voters in each group never survives a failure, and is left alone.
        expr: min by (job) (ringraft_failures_survived) == 0 and max by (job) (ringraft_voters_wanted) >= 3
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The loss of one more node may stop groups. `ringraft status` says why. Do not stop another node."
      - alert: RingraftNodeLost
        # Only the leader of group 0 counts, and a new one needs a moment.
        expr: max by (job) (max_over_time(ringraft_nodes_lost[1m])) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} nodes have been away for longer than rebuild_after_ms. `ringraft status` says who has their groups, and how to remove or replace them."
      - alert: RingraftCannotRebuild
        expr: max by (job) (max_over_time(ringraft_replicas_not_rebuilt[1m])) > 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "No node can take over {{ $value }} replicas of lost nodes. `ringraft status` says why, and prints the command that replaces them."
      - alert: RingraftNoLeader
        expr: ringraft_groups_without_leader > 0
        for: 15s
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} replicas on {{ $labels.instance }} know no leader. Writes to their groups wait."
      - alert: RingraftReplicaNotServing
        expr: ringraft_groups_not_serving > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} replicas on {{ $labels.instance }} do not catch up after the start of the node. Do not stop another node."
      - alert: RingraftFrequentElections
        # It counts minutes, because one crash is an election in each group that the node led.
        expr: count_over_time((sum by (job) (ringraft_unplanned_elections_total > bool ringraft_unplanned_elections_total offset 1m) > 0)[10m:1m]) > 3
        labels: { severity: warning }
        annotations:
          summary: "Leaders were lost in {{ $value }} of the last ten minutes. The network or a disk may be too slow for the election timeout."
      - alert: RingraftReplicationLag
        expr: ringraft_follower_lag_max_entries > 10000
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "A follower lags {{ $value }} entries behind its leader {{ $labels.instance }}."
      - alert: RingraftCommitSlow
        expr: histogram_quantile(0.99, sum by (le) (rate(ringraft_commit_latency_seconds_bucket[1m]))) > 0.1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The slowest 1% of commits take at least {{ $value }} s."
      - alert: RingraftMemoryLow
        expr: ringraft_memory_room_bytes < 0.1 * ringraft_memory_budget_bytes
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The data can grow by only {{ $value | humanize1024 }}B in the memory of {{ $labels.instance }}."
      - alert: RingraftOutOfMemory
        expr: increase(ringraft_out_of_memory_total[1m]) > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} refuses writes, because a node has used up its memory budget. `ringraft status` names it."
      - alert: RingraftClockWrong
        expr: ringraft_clock_off_seconds > 1 or delta(ringraft_log_time_ahead_seconds[10m]) > 1 or delta(ringraft_log_time_behind_seconds[10m]) > 1
        labels: { severity: warning }
        annotations:
          summary: "The clock of {{ $labels.instance }} is {{ $value }} s from those of the other nodes, or from the time of the log."
      - alert: RingraftDiskSlow
        expr: ringraft_disk_slow == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The disk of {{ $labels.instance }} is far slower than those of the other nodes."
      - alert: RingraftNeedsOperator
        expr: ringraft_needs_operator == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "A replica cannot get back until you act, says {{ $labels.instance }}. `ringraft status` names the remedy."
      - alert: RingraftDiskFull
        expr: ringraft_wal_disk_full == 1
        labels: { severity: critical }
        annotations:
          summary: "The disk of {{ $labels.instance }} is full. The node cannot accept writes."
      - alert: RingraftDiskStalled
        expr: ringraft_disk_stalled == 1
        labels: { severity: critical }
        annotations:
          summary: "The disk of {{ $labels.instance }} does not complete flushes."
      - alert: RingraftWritesLost
        expr: ringraft_lost_writes_holder > 0
        labels: { severity: critical }
        annotations:
          summary: "Acknowledged writes were lost, and node {{ $value }} holds them. `ringraft status` says more."
      - alert: RingraftDiskDamaged
        expr: increase(ringraft_damages_found_total[1h]) > 0 or max_over_time(ringraft_repairing_shards[1h]) > 0 or increase(ringraft_repairs_total[1h]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has found damaged files, or an older copy of its log. Check its disk."
      - alert: RingraftRepairWaits
        expr: ringraft_repairing_shards > 0 or ringraft_damaged_files > 0
        for: 15m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has not healed its damaged files. `ringraft status` says what it waits for."
      - alert: RingraftSnapshotsFail
        expr: increase(ringraft_snapshots_failed_total[10m]) > 3
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} snapshots failed on {{ $labels.instance }} in ten minutes."
      - alert: RingraftCertificateEnds
        expr: ringraft_certificate_expiry_seconds > 0 and ringraft_certificate_expiry_seconds - time() < 2592000
        labels: { severity: warning }
        annotations:
          summary: "The certificate of {{ $labels.instance }} ends in less than 30 days. Renew it with `ringraft tls renew`, as tools/docs/security.md says."
  # It reads a week of samples, so that it outlasts the restart of the node that sent the last backup.
  - name: ringraft-backups
    interval: 2m
    rules:
      - alert: RingraftBackupsStopped
        expr: time() - max by (job) (max_over_time(ringraft_backup_time_seconds[7d]) > 0) > 30 * 3600
        labels: { severity: warning }
        annotations:
          summary: "The last backup was {{ $value | humanizeDuration }} ago. Read `journalctl -u ringraft-backup` where it runs."
