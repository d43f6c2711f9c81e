# Series in, alerts out: promtool test rules alerts_test.yml
rule_files: [../../deploy/alerts.yml]
evaluation_interval: 1m
tests:
  - name: clean restarts and a single crash are not frequent elections
    interval: 1m
    input_series:
      - series: raft_leader_elections_total{job="ringraft", instance="a"}
        values: 6 12 18 24 30 36 42 48 48 48 48
      - series: ringraft_unplanned_elections_total{job="ringraft", instance="a"}
        values: 6 6 0 0 0 0 192 192 192 192 192
    promql_expr_test:
      - { expr: ALERTS, eval_time: 10m, exp_samples: [] }

  - name: leaders that are lost again and again are, wherever the elections begin
    interval: 1m
    input_series:
      - series: ringraft_unplanned_elections_total{job="ringraft", instance="a"}
        values: 0 1 1 1 1 2x20
      - series: ringraft_unplanned_elections_total{job="ringraft", instance="b"}
        values: 0 0 0 1 1 1 1 2x20
    alert_rule_test:
      - { alertname: RingraftFrequentElections, eval_time: 6m }
      - alertname: RingraftFrequentElections
        eval_time: 8m
        exp_alerts:
          - exp_labels: { job: ringraft, severity: warning }
            exp_annotations:
              summary: Leaders were lost in 4 of the last ten minutes. The network or a disk may be too slow for the election timeout.
      - { alertname: RingraftFrequentElections, eval_time: 20m }

  - name: a night without a backup is told, also if the node that sent the last one has restarted
    interval: 1h
    input_series:
      - series: ringraft_backup_time_seconds{job="ringraft", instance="a"}
        values: 0 3600x5 0x50
      - series: ringraft_backup_time_seconds{job="ringraft", instance="b"}
        values: 0x33 122400x20
    alert_rule_test:
      - { alertname: RingraftBackupsStopped, eval_time: 30h }
      - alertname: RingraftBackupsStopped
        eval_time: 32h
        exp_alerts:
          - exp_labels: { job: ringraft, severity: warning }
            exp_annotations:
              summary: The last backup was 1d 7h 0m 0s ago. Read `journalctl -u ringraft-backup` where it runs.
      - { alertname: RingraftBackupsStopped, eval_time: 35h }

  - name: a cluster that never had a backup is left alone
    interval: 1h
    input_series:
      - { series: 'ringraft_backup_time_seconds{job="ringraft", instance="a"}', values: 0x40 }
    alert_rule_test:
      - { alertname: RingraftBackupsStopped, eval_time: 40h }

  - name: only a node that stays away is down
    interval: 1m
    input_series:
      - { series: 'up{job="ringraft", instance="a"}', values: 1 0 1 0 0 }
    alert_rule_test:
      - { alertname: RingraftNodeDown, eval_time: 1m }
      - alertname: RingraftNodeDown
        eval_time: 4m
        exp_alerts:
          - exp_labels: { job: ringraft, instance: a, severity: warning }
            exp_annotations: { summary: Node a does not answer. }

  - name: a crash loop is told from a single scrape, and until the node is calm
    interval: 1m
    input_series:
      - { series: 'ringraft_recent_crashes{job="ringraft", instance="a"}', values: 0 stale _ 7 stale _x9 9x5 0x5 }
      - { series: 'ringraft_recent_crashes{job="ringraft", instance="b"}', values: 0 1 2x25 }
    alert_rule_test:
      - { alertname: RingraftNodeKeepsCrashing, eval_time: 2m }
      - alertname: RingraftNodeKeepsCrashing
        eval_time: 12m
        exp_alerts:
          - exp_labels: { job: ringraft, instance: a, severity: warning }
            exp_annotations:
              summary: Node a has crashed 7 times in a row. Its log or that of its supervisor says why.
      - { alertname: RingraftNodeKeepsCrashing, eval_time: 22m }

  - name: a lost node is told once, whoever leads group 0, and is critical only if its replicas have no place
    interval: 1m
    input_series:
      - { series: 'ringraft_nodes_lost{job="ringraft", instance="a"}', values: 0x4 1x4 0x10 }
      - { series: 'ringraft_nodes_lost{job="ringraft", instance="b"}', values: 0x9 1x10 }
      - { series: 'ringraft_replicas_not_rebuilt{job="ringraft", instance="b"}', values: 0x11 4x8 }
    alert_rule_test:
      - { alertname: RingraftNodeLost, eval_time: 3m }
      - alertname: RingraftNodeLost
        eval_time: 10m
        exp_alerts:
          - exp_labels: { job: ringraft, severity: warning }
            exp_annotations:
              summary: 1 nodes have been away for longer than rebuild_after_ms. `ringraft status` says who has their groups, and how to remove or replace them.
      - { alertname: RingraftCannotRebuild, eval_time: 10m }
      - alertname: RingraftCannotRebuild
        eval_time: 18m
        exp_alerts:
          - exp_labels: { job: ringraft, severity: critical }
            exp_annotations:
              summary: No node can take over 4 replicas of lost nodes. `ringraft status` says why, and prints the command that replaces them.

  - name: a cluster that has had no node to spare for long is told, unless it never had one
    interval: 1m
    input_series:
      - { series: 'ringraft_failures_survived{job="ringraft", instance="a"}', values: 1 0x3 1x4 0x20 }
      - { series: 'ringraft_failures_survived{job="ringraft", instance="b"}', values: 1x30 }
      - { series: 'ringraft_voters_wanted{job="ringraft", instance="a"}', values: 3x30 }
      - { series: 'ringraft_failures_survived{job="single", instance="c"}', values: 0x30 }
      - { series: 'ringraft_voters_wanted{job="single", instance="c"}', values: 1x30 }
    alert_rule_test:
      - { alertname: RingraftNoNodeMayFail, eval_time: 15m }
      - alertname: RingraftNoNodeMayFail
        eval_time: 25m
        exp_alerts:
          - exp_labels: { job: ringraft, severity: warning }
            exp_annotations:
              summary: The loss of one more node may stop groups. `ringraft status` says why. Do not stop another node.
