# Tests of the alert rules: promtool test rules integration-tests/alerts-test.yml

rule_files:
  - ../configs/observability/alerts.yml

tests:
  - name: a cluster without a leader is not hidden by one that has a leader
    interval: 1m
    input_series:
      - { series: 'up{job="loglog", cluster="well", instance="w1"}', values: 1x5 }
      - { series: 'up{job="loglog", cluster="well", instance="w2"}', values: 1x5 }
      - { series: 'up{job="loglog", cluster="well", instance="w3"}', values: 0x5 }
      - { series: 'loglog_is_leader{job="loglog", cluster="well", instance="w1"}', values: 1x5 }
      - { series: 'loglog_is_leader{job="loglog", cluster="well", instance="w2"}', values: 0x5 }
      - { series: 'up{job="loglog", cluster="split", instance="s1"}', values: 1x5 }
      - { series: 'loglog_is_leader{job="loglog", cluster="split", instance="s1"}', values: 0x5 }
      - { series: 'up{job="loglog", cluster="down", instance="d1"}', values: 0x5 }
      - { series: 'up{job="other", cluster="foreign", instance="f1"}', values: 0x5 }
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="LogLogNoLeader", alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - { labels: '{cluster="split"}', value: 1 }
          - { labels: '{cluster="down"}', value: 1 }

  - name: one cluster needs no label
    interval: 1m
    input_series:
      - { series: 'up{job="loglog", instance="1"}', values: 1x9 }
      - { series: 'loglog_is_leader{job="loglog", instance="1"}', values: 1x4 0x4 }
    promql_expr_test:
      - { expr: ALERTS, eval_time: 4m, exp_samples: [] }
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples: [{ labels: '{alertname="LogLogNoLeader"}', value: 1 }]

  - name: without any target, no leader is known
    interval: 1m
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples: [{ labels: '{alertname="LogLogNoLeader"}', value: 1 }]

  - name: alerts that sum keep the cluster, also where nodes have the same name
    interval: 1m
    input_series:
      - { series: 'loglog_is_leader{cluster="a", instance="1"}', values: 1x15 }
      - { series: 'loglog_is_leader{cluster="b", instance="1"}', values: 1x15 }
      - { series: 'loglog_leader_changes_total{cluster="a", instance="1"}', values: 0+1x15 }
      - { series: 'loglog_leader_changes_total{cluster="b", instance="1"}', values: 1x15 }
      - series: 'loglog_sync_seconds_bucket{cluster="a", instance="1", le="0.01"}'
        values: 0+10000x15
      - series: 'loglog_sync_seconds_bucket{cluster="a", instance="1", le="1"}'
        values: 0+10000x15
      - series: 'loglog_sync_seconds_bucket{cluster="a", instance="1", le="+Inf"}'
        values: 0+10000x15
      - series: 'loglog_sync_seconds_bucket{cluster="b", instance="1", le="0.01"}'
        values: 0x15
      - series: 'loglog_sync_seconds_bucket{cluster="b", instance="1", le="1"}'
        values: 0+10x15
      - series: 'loglog_sync_seconds_bucket{cluster="b", instance="1", le="+Inf"}'
        values: 0+10x15
    promql_expr_test:
      - expr: count by (alertname, cluster) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - { labels: '{alertname="LogLogLeaderChangesOften", cluster="a"}', value: 1 }
          - { labels: '{alertname="LogLogSyncSlow", cluster="b"}', value: 1 }
    alert_rule_test:
      - alertname: LogLogLeaderChangesOften
        eval_time: 15m
        exp_alerts:
          - exp_labels: { cluster: a, severity: warning }
            exp_annotations:
              summary: The leader in a changed more than five times in 15 minutes
              description: The network loses packets, or a disk stalls for seconds.

  - name: a certificate for one day is no trouble until its node warns
    interval: 1m
    input_series:
      - { series: 'loglog_certificate_expires_unix_seconds{instance="1"}', values: 86400x9 }
      - { series: 'loglog_certificate_warning_unix_seconds{instance="1"}', values: 300x9 }
    promql_expr_test:
      - { expr: 'ALERTS{alertname="LogLogCertificateEnds"}', eval_time: 4m, exp_samples: [] }
      - expr: count by (instance) (ALERTS{alertname="LogLogCertificateEnds"})
        eval_time: 8m
        exp_samples: [{ labels: '{instance="1"}', value: 1 }]

  - name: a lost cursor is one alert for each cluster, until it is moved or released
    interval: 1m
    input_series:
      - series: 'loglog_cursor_lost_bytes{cluster="a", instance="1", cursor="mailer"}'
        values: _ _ 500x2 stale
      - series: 'loglog_cursor_lost_bytes{cluster="a", instance="2", cursor="mailer"}'
        values: _ _ 400x2 stale
      - series: 'loglog_cursor_lost_bytes{cluster="b", instance="1", cursor="mailer"}'
        values: _ _ 1x9
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="LogLogCursorLost", alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - { labels: '{cluster="a"}', value: 1 }
          - { labels: '{cluster="b"}', value: 1 }
    alert_rule_test:
      - { alertname: LogLogCursorLost, eval_time: 1m, exp_alerts: [] }
      - alertname: LogLogCursorLost
        eval_time: 6m
        exp_alerts:
          - exp_labels: { cluster: b, cursor: mailer, severity: warning }
            exp_annotations:
              summary: Cursor mailer in b has lost entries to a trim
              description: >-
                Let its reader go on from an archive, or move or release the cursor (loglog names).

  - name: a limit that keeps turning clients away is an alert, and one crowd or backpressure is none
    interval: 1m
    input_series:
      - { series: 'loglog_limit_reached_total{instance="1", limit="connections"}', values: 0+1x30 }
      - { series: 'loglog_limit_reached_total{instance="1", limit="handshakes"}', values: 0 900x29 }
      - { series: 'loglog_limit_reached_total{instance="1", limit="disk_reads"}', values: 0+9x30 }
    promql_expr_test:
      - expr: count by (limit) (ALERTS{alertname="LogLogLimitReached", alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{limit="connections"}', value: 1 }

  - name: a part that is gone is missed, but not during an election or after a change of the leader
    interval: 1m
    input_series:
      - { series: 'loglog_is_leader{cluster="gone", instance="1"}', values: 1x9 }
      - { series: 'loglog_parts_running{cluster="gone", instance="1", part="kafka"}', values: 3x4 stale }
      - { series: 'loglog_is_leader{cluster="electing", instance="1"}', values: 1x4 0x4 }
      - { series: 'loglog_parts_running{cluster="electing", instance="1", part="kafka"}', values: 3x4 stale }
      - { series: 'loglog_is_leader{cluster="moved", instance="2"}', values: 0x4 1x4 }
      - { series: 'loglog_parts_running{cluster="moved", instance="1", part="kafka"}', values: 3x4 stale }
      - { series: 'loglog_parts_running{cluster="moved", instance="2", part="kafka"}', values: _x5 3x4 }
    promql_expr_test:
      - expr: count by (cluster, part) (ALERTS{alertname="LogLogPartMissing", alertstate="firing"})
        eval_time: 8m
        exp_samples: [{ labels: '{cluster="gone", part="kafka"}', value: 1 }]

  - name: a group is stuck only if its lag never falls, and counts once for all gateways
    interval: 1m
    input_series:
      - { series: 'loglog_kafka_group_lag{instance="1", group="stuck", topic="t"}', values: 500x20 }
      - { series: 'loglog_kafka_group_lag{instance="2", group="stuck", topic="t"}', values: 500x20 }
      - { series: 'loglog_kafka_group_lag{instance="1", group="busy", topic="t"}', values: 9000-10x20 }
      - { series: 'loglog_kafka_group_lag{instance="1", group="marker", topic="t"}', values: 1x20 }
    promql_expr_test:
      - expr: count by (group) (ALERTS{alertname="LogLogGroupStuck", alertstate="firing"})
        eval_time: 20m
        exp_samples: [{ labels: '{group="stuck"}', value: 1 }]

  - name: each trouble in a node's list fires one alert, and lost records hide none
    interval: 1m
    input_series:
      - series: 'loglog_trouble{severity="warning", why="Kafka gateway 1: a group has lost records"}'
        values: 1x9
      - { series: 'loglog_trouble{severity="warning", why="HTTP gateway 1: b"}', values: 1x9 }
      - series: 'loglog_health_trouble{code="files_unusable", severity="warning", why="HTTP gateway 1: b"}'
        values: 1x9
      - series: 'loglog_health_trouble{code="settings_differ", severity="warning", why="c"}'
        values: 1x9
      - { series: 'loglog_trouble{severity="error", why="d"}', values: 1x9 }
      - { series: 'loglog_trouble{severity="error", why="e"}', values: 1x9 }
    promql_expr_test:
      - expr: count by (alertname, why) (ALERTS{why!="", alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - { labels: '{alertname="LogLogPartTrouble", why="HTTP gateway 1: b"}', value: 1 }
          - { labels: '{alertname="LogLogWarning", why="c"}', value: 1 }
          - { labels: '{alertname="LogLogTrouble", why="d"}', value: 1 }
          - { labels: '{alertname="LogLogTrouble", why="e"}', value: 1 }
