# Alerting rules for Prometheus; see ../guides/monitoring.md. Each cluster is one job, whose name begins with quorumlite.
groups:
  - name: quorumlite
    rules:
      - alert: QuorumliteDown
        expr: up{job=~"quorumlite.*"} == 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: A node cannot be scraped
          description: 'Start it, or read its log.'
      # Service discovery drops the targets of deleted pods, and with them the series `up`.
      - alert: QuorumliteAllDown
        expr: group by (job) (last_over_time(up{job=~"quorumlite.*"}[1d])) unless on (job) up == 1
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: No node can be scraped
          description: 'Start the nodes, or read their logs.'
      - alert: QuorumliteNoLeader
        expr: max by (job) (quorumlite_has_leader) == 0
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: No node knows a leader
          description: 'Start a majority of the voters, and check the network between them.'
      - alert: QuorumliteNotReady
        expr: quorumlite_ready == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A node is not ready
          description: 'Its log and /ready have the reason.'
      - alert: QuorumliteRestarting
        expr: resets(quorumlite_uptime_seconds[30m]) > 3
        labels:
          severity: warning
        annotations:
          summary: A node has restarted more than 3 times in 30 minutes
          description: 'Read its log, and check the memory limit of its process.'
      - alert: QuorumliteFrequentElections
        expr: increase(quorumlite_elections_total[15m]) > 5
        labels:
          severity: warning
        annotations:
          summary: More than 5 elections in 15 minutes
          description: 'Look for slow disks, starved processors and packet loss.'
      - alert: QuorumlitePeerDisconnected
        expr: quorumlite_peer_connected == 0 and on (job, instance) quorumlite_is_leader == 1
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: The leader cannot reach a member
          description: 'Start the member, or remove it.'
      - alert: QuorumlitePeerLagging
        expr: quorumlite_peer_lag_entries > 1000 and on (job, instance) quorumlite_is_leader == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A member lacks more than 1,000 entries
          description: 'Check its disk, memory and network.'
      - alert: QuorumliteSlowWrites
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(quorumlite_request_duration_seconds_bucket{kind="write"}[5m]))) > 0.5
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The p99 of writes is above 500 ms
          description: 'Compare the stages: execute means SQL or open transactions, replicate means disks or network.'
      - alert: QuorumliteSlowDisk
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(quorumlite_log_fsync_duration_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The p99 of fsync is above 100 ms
          description: 'Give the node a faster disk, or one of its own.'
      - alert: QuorumliteBacklog
        expr: quorumlite_queue_length > 1000
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A queue is longer than 1,000
          description: 'Look for slow statements, or reduce the load.'
      - alert: QuorumliteInternalErrors
        expr: increase(quorumlite_request_errors_total{code=~"INTERNAL|ENGINE_FAILED"}[10m]) > 0
        labels:
          severity: warning
        annotations:
          summary: Requests fail inside the node
          description: 'Report the statement and the error as a bug.'
      - alert: QuorumliteWritesRefused
        expr: increase(quorumlite_request_errors_total{code=~"MEMORY_LOW|DISK_LOW"}[5m]) > 0
        labels:
          severity: critical
        annotations:
          summary: Requests fail for lack of memory or disk space
          description: 'Delete data, or add memory or disk space.'
      - alert: QuorumliteNearLimit
        expr: quorumlite_limit_usage_ratio > 0.8
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A limit is used to more than 80 %
          description: 'Find the client that uses it, or raise the limit.'
      - alert: QuorumliteLimitExceeded
        expr: rate(quorumlite_limit_exceeded_total[5m]) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: Requests keep failing at a limit
          description: 'The errors of the client say what to change.'
      - alert: QuorumliteDiskLow
        expr: quorumlite_disk_free_bytes < 4 * quorumlite_disk_reserve_bytes
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Less than 4 times the disk reserve is free
          description: 'Free or add disk space.'
      - alert: QuorumliteMemoryLow
        expr: quorumlite_memory_available_bytes < 0.1 * quorumlite_memory_limit_bytes
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Less than 10 % of the memory is free or can be evicted
          description: 'Use fewer databases or smaller transactions, or raise memoryBytesMax.'
      - alert: QuorumliteCheckpointsBehind
        expr: quorumlite_log_replay_bytes > 512 * 1024 * 1024
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: A restart would replay more than 512 MiB
          description: 'Use a faster disk, or write less.'
      - alert: QuorumliteErrorEvent
        expr: increase(quorumlite_events_total{level="error",kind!="archiveFailed"}[15m]) > 0
        labels:
          severity: critical
        annotations:
          summary: A node has logged an error, such as corruption or a stall
          description: 'Read its log.'
      - alert: QuorumliteSlowStatements
        expr: rate(quorumlite_events_total{kind="slowStatement"}[5m]) > 1
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: More than one slow statement a second
          description: 'Read their plans in quorumlite top, and add indexes.'
      - alert: QuorumliteAccessRefused
        expr: rate(quorumlite_authentication_failures_total[5m]) > 1 or rate(quorumlite_denied_requests_total[5m]) > 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: More than one login or request a second is refused
          description: 'Look for expired tokens and strangers in the audit events.'
      - alert: QuorumliteArchiveBehind
        expr: min by (job) (quorumlite_archive_lag_seconds - 3 * quorumlite_archive_interval_seconds) > 60
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: The archive lacks the commits of more than a minute
          description: 'quorumlite status has the error. Check the store, and that an archiver runs.'
      - alert: QuorumliteArchiveFailing
        expr: quorumlite_archive_failing == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The archiver or a node cannot use the store
          description: 'quorumlite status has the error. Check the URL and the credentials of that node.'
      # A node that lags has an old state, so the node with the most recent progress counts.
      - alert: QuorumliteMoveStuck
        expr: min by (job) (quorumlite_fleet_move_idle_seconds{phase="copying"}) > 300
        labels:
          severity: warning
        annotations:
          summary: A move to this cluster has made no progress for 5 minutes
          description: 'quorumlite fleet status names it. Check both clusters, and fleetProblem in the log of this leader.'
      - alert: QuorumliteMoveBlocksWrites
        expr: min by (job) (quorumlite_fleet_move_idle_seconds{phase="switching"}) > 10
        labels:
          severity: critical
        annotations:
          summary: A move to this cluster has been switching for 10 seconds, and calls to its database may wait
          description: 'quorumlite fleet status names it. Give both clusters a majority, and the move ends by itself.'
      - alert: QuorumliteFleetProblem
        expr: min by (job, kind) (quorumlite_fleet_problems) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: The cluster is fenced, lacks the archive of its fleet, or has lost databases
          description: 'quorumlite fleet status names the cause, and what to do.'
