# Alerts for LogLog clusters, which the label `cluster` of their targets tells apart. Each says what
# it means and what to do. Adjust the thresholds to your machines.

groups:
  - name: loglog
    rules:
      - alert: LogLogNodeDown
        expr: up{job="loglog"} == 0
        for: 30s
        labels: { severity: warning }
        annotations:
          summary: "Node {{ $labels.instance }} does not answer"
          description: "Its admin endpoint has not answered for 30 seconds. Appends continue while a majority runs. Read the node's own log."

      - alert: LogLogNoLeader
        # Of a cluster whose nodes are all down, only `up` is left.
        expr: |
          count by (cluster) (up{job="loglog"} or loglog_is_leader)
            unless on (cluster) loglog_is_leader == 1
          or absent(up{job="loglog"} or loglog_is_leader)
        for: 15s
        labels: { severity: critical }
        annotations:
          summary: "No node leads{{ with $labels.cluster }} in {{ . }}{{ end }}: nothing can be appended"
          description: "Check that a majority runs and that the nodes reach each other at listen.peer. /health/ready of each node says more."

      - alert: LogLogLeaderChangesOften
        expr: max by (cluster) (increase(loglog_leader_changes_total[15m])) > 5
        labels: { severity: warning }
        annotations:
          summary: "The leader{{ with $labels.cluster }} in {{ . }}{{ end }} changed more than five times in 15 minutes"
          description: "The network loses packets, or a disk stalls for seconds."

      - alert: LogLogFollowerLags
        # Only the leader knows this.
        expr: loglog_peer_lag_bytes > 256 * 1024 * 1024
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "Node {{ $labels.peer }}{{ with $labels.cluster }} in {{ . }}{{ end }} is {{ $value | humanize1024 }}B behind"
          description: "It is slow, cut off or catching up. Until it has caught up, one more failure may stop appends."

      - alert: LogLogPeerDisconnected
        expr: loglog_peer_connected == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has no connection to node {{ $labels.peer }}"
          description: "That node is down, or its listen.peer cannot be reached."

      - alert: LogLogDiskNearlyFull
        # Little is left, or will be used up in four hours at this rate.
        expr: loglog_disk_free_bytes < 2 * 1024 * 1024 * 1024 or predict_linear(loglog_disk_free_bytes[1h], 4 * 3600) < 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }}: {{ $value | humanize1024 }}B left for the log, now or in four hours"
          description: "A full node refuses appends and still serves reads. Trim the log (loglog trim), or add space."

      - alert: LogLogDamageFound
        expr: increase(loglog_damage_found_total[10m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has damaged data"
          description: "A client read damaged bytes, and the node confirmed that its disk has them. In a cluster it repairs itself, and its log tells the result. Check the disk and memory of this machine."

      - alert: LogLogTrouble
        # One alert for each error in a node's list: a fork, a stuck actor, a full disk.
        expr: loglog_trouble{severity="error"}
        for: 15s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }}: {{ $labels.why }}"
          description: "docs/operations/troubleshooting.md has the cause and the cure of this message."

      - alert: LogLogWarning
        # Each warning in a node's list for which no other rule fires. A start or a rollout of a
        # changed file takes less time.
        expr: |
          loglog_health_trouble{severity="warning", code!~"certificate_ends|cursor_holds|cursor_lost",
            why!~"(Kafka gateway|HTTP gateway|archiver) .*"}
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: {{ $labels.why }}"
          description: "docs/operations/troubleshooting.md explains the code {{ $labels.code }}."

      - alert: LogLogActorPanicked
        expr: increase(loglog_actor_panics_total[10m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.actor }} on {{ $labels.instance }} panicked"
          description: "It was restarted, and nothing acknowledged is lost. This is a bug: please report it with the text that loglog actors {{ $labels.actor }} shows."

      - alert: LogLogActorStalled
        expr: loglog_actor_stalled > 0
        for: 15s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.actor }} on {{ $labels.instance }} is stuck"
          description: "It has work and has made no progress for at least five seconds. Most likely a disk hangs."

      - alert: LogLogSyncSlow
        expr: histogram_quantile(0.99, sum by (le, cluster, instance) (rate(loglog_sync_seconds_bucket[5m]))) > 0.1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: one sync in a hundred takes {{ $value | humanizeDuration }}"
          description: "Appends wait for the disks of a majority. Another program uses this disk, or it is failing."

      - alert: LogLogLimitReached
        expr: increase(loglog_limit_reached_total{limit=~"connections|hellos|handshakes|answers"}[5m]) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} keeps turning clients away at the limit {{ $labels.limit }}"
          description: "Its warning names a client, and the setting that raises the limit."

      - alert: LogLogRepaired
        expr: increase(loglog_repairs_total[1h]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} repaired its log from other nodes"
          description: "Its disk had damaged data. The damaged files are kept in the data directory. Check the disk."

      - alert: LogLogCertificateEnds
        expr: >-
          (loglog_certificate_expires_unix_seconds - time())
          and loglog_certificate_warning_unix_seconds < time()
        labels: { severity: warning }
        annotations:
          summary: "A certificate of {{ $labels.instance }} ends in {{ $value | humanizeDuration }}"
          description: "Then nobody can connect to it. loglog status says which one to renew."

      - alert: LogLogCursorLost
        expr: max without (instance) (loglog_cursor_lost_bytes) > 0
        labels: { severity: warning }
        annotations:
          summary: "Cursor {{ $labels.cursor }}{{ with $labels.cluster }} in {{ . }}{{ end }} has lost entries to a trim"
          description: "Let its reader go on from an archive, or move or release the cursor (loglog names)."

      - alert: LogLogCursorHolds
        expr: loglog_hold_left_seconds
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The reader of cursor {{ $labels.cursor }}{{ with $labels.cluster }} in {{ . }}{{ end }} loses entries in {{ $value | humanizeDuration }}"
          description: "It keeps the log beyond its limits. Let it catch up, or release the cursor (loglog names release)."

      - alert: LogLogPartFailed
        expr: loglog_part_failed == 1
        for: 15s
        labels: { severity: critical }
        annotations:
          summary: "The part {{ $labels.part }} on {{ $labels.instance }} hangs or cannot start"
          description: "The node still takes appends. loglog status --check gives the cause and the cure."

      - alert: LogLogPartMissing
        # Only the leader counts parts, and it forgets those that were stopped with SIGTERM.
        expr: |
          max by (cluster, part) (max_over_time(loglog_parts_running[1h])) > 0
            unless max by (cluster, part) (loglog_parts_running) > 0
            and on (cluster) loglog_is_leader == 1
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "The part {{ $labels.part }} runs nowhere{{ with $labels.cluster }} in {{ . }}{{ end }}"
          description: "One ran within the last hour. Start it again, and read its log to see why it stopped."

      - alert: LogLogPartTrouble
        # In the leader's words: one alert for each silent part, and for each warning of a part.
        expr: loglog_trouble{severity="warning", why=~"(Kafka gateway|HTTP gateway|archiver) .*", why!~".* has lost records.*"}
        for: 15s
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.why }}"
          description: "loglog status lists all gateways and archivers, with their state."

      - alert: LogLogArchiveLags
        expr: max without (instance) (loglog_archive_lag_bytes) > 256 * 1024 * 1024
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The archive with the cursor {{ $labels.cursor }}{{ with $labels.cluster }} in {{ . }}{{ end }} is {{ $value | humanize1024 }}B behind"
          description: "A restore would lack that much. Check the archiver in loglog status, its store, and the link to it."

      - alert: LogLogCleanerStuck
        expr: loglog_kafka_checkpoint_trouble == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The Kafka gateway on {{ $labels.instance }} frees no space"
          description: "The log grows until this is mended. loglog status gives the cause."

      - alert: LogLogGatewaysRefuseData
        expr: max by (cluster) (loglog_kafka_disks_full == 1 or loglog_streams_disks_full == 1)
        for: 15s
        labels: { severity: critical }
        annotations:
          summary: "The gateways{{ with $labels.cluster }} in {{ . }}{{ end }} refuse new data, since the nodes' disks are nearly full"
          description: "Add space, shorten the retention of topics (loglog topics set), or delete topics or streams."

      - alert: LogLogGroupStuck
        # `resets` counts how often the lag fell. A transaction's marker can leave 1 in each partition.
        expr: max by (cluster, group, topic) (loglog_kafka_group_lag > 100 and resets(loglog_kafka_group_lag[5m]) == 0)
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Group {{ $labels.group }}{{ with $labels.cluster }} in {{ . }}{{ end }} is {{ $value | humanize }} records behind in {{ $labels.topic }}, and does not catch up"
          description: "loglog groups describe shows its members and partitions. Start or mend its consumers, or delete the group if it is no longer used."

      - alert: LogLogGroupLostRecords
        expr: max by (cluster, group, topic) (loglog_kafka_group_lost) > 0
        labels: { severity: warning }
        annotations:
          summary: "Group {{ $labels.group }}{{ with $labels.cluster }} in {{ . }}{{ end }} has lost {{ $value | humanize }} records of {{ $labels.topic }}"
          description: "They were deleted before it had read them. Let it go on, or reset or delete it (loglog groups). Consider a longer retention."
