# Alerts for the job in prometheus.yml. docs/operations.md says what to do about them.
groups:
  - name: slct
    rules:
      - alert: SlctNoLeader
        expr: max by (cluster) (slct_raft_leader or 0 * up{job="slct"}) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: Cluster {{ $labels.cluster }} has no leader. Start a majority of its nodes.

      - alert: SlctNotScraped
        expr: absent(up{job="slct"})
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Prometheus has no target in the job slct.

      - alert: SlctNodeDown
        expr: up{job="slct"} == 0
        for: 3m
        labels: { severity: warning }
        annotations:
          summary: Node {{ $labels.instance }} does not answer, or refuses the token.

      # A node that hears no leader does not know its own lag.
      - alert: SlctNodeBehind
        expr: slct_raft_applied_index < on (cluster) group_left max by (cluster) (slct_raft_commit_index offset 1m)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Node {{ $labels.instance }} is over a minute behind. Check its links and its load.

      - alert: SlctCriticalAlarm
        expr: slct_alarm{kind=~"disk_critical|state_mismatch"} == 1
        labels: { severity: critical }
        annotations:
          summary: Node {{ $labels.instance }} has the alarm {{ $labels.kind }}.

      - alert: SlctAlarm
        expr: slct_alarm{kind!~"disk_critical|state_mismatch|store_failing"} == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Node {{ $labels.instance }} has the alarm {{ $labels.kind }}.

      # All nodes use the same stores, so this is one alert for the cluster.
      - alert: SlctStoreFailing
        expr: max by (cluster) (slct_alarm{kind="store_failing"}) == 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: A store of cluster {{ $labels.cluster }} fails or hangs. slct status names it.

      - alert: SlctCertificateEnds
        expr: slct_certificate_expiry_timestamp_seconds - time() < 21 * 86400
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The certificate of node {{ $labels.instance }} ends within three weeks. Renew it.

      # A rolling restart changes the leader up to once for each node.
      - alert: SlctLeaderChanges
        expr: max by (cluster) (increase(slct_leader_changes_total[1h])) > 8
        labels: { severity: warning }
        annotations:
          summary: Cluster {{ $labels.cluster }} changes its leader often. Look for stalls and slow disks.

      - alert: SlctRequestsFail
        expr: |
          sum by (cluster) (rate(slct_http_answers_total{code=~"overloaded|no_leader|timeout|internal", route!="/readyz"}[5m]))
            / sum by (cluster) (rate(slct_http_answers_total{route!~"/readyz|/healthz|/metrics"}[5m])) > 0.01
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: Cluster {{ $labels.cluster }} fails more than 1 % of its requests.

      - alert: SlctSlowCommits
        expr: histogram_quantile(0.99, rate(slct_commit_seconds_bucket[5m])) > 0.5
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Writes at {{ $labels.instance }} take more than 500 ms.

      - alert: SlctSlowDisk
        expr: histogram_quantile(0.99, rate(slct_log_sync_seconds_bucket[5m])) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The disk of {{ $labels.instance }} takes more than 100 ms to sync.

      - alert: SlctTimersLate
        expr: histogram_quantile(0.99, rate(slct_timer_lag_seconds_bucket[5m])) > 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Timers of cluster {{ $labels.cluster }} are more than a second late.

      # 10000 is the default of --waits-max.
      - alert: SlctManyWaits
        expr: slct_waits_open > 0.8 * 10000
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Node {{ $labels.instance }} is near --waits-max.

      # Only the leader has the metrics about work. The range of a minute bridges an election.
      - alert: SlctWorkerMissing
        expr: max by (cluster, namespace, workflow) (max_over_time(slct_worker_missing[1m])) > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: No worker can take runs of {{ $labels.workflow }} in namespace "{{ $labels.namespace }}". Run slct findings.

      # The row "/other" stands for many workflows, so a missing worker there does not explain its backlog.
      - alert: SlctBacklogOld
        expr: |
          max by (cluster, namespace, workflow) (last_over_time(slct_backlog_age_seconds[1m])) > 300
            unless max by (cluster, namespace, workflow) (max_over_time(slct_worker_missing{workflow!="/other"}[1m])) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Runs of {{ $labels.workflow }} in namespace "{{ $labels.namespace }}" wait over five minutes for a worker. Run slct queues.

      - alert: SlctRunsPaused
        expr: max by (cluster, namespace, workflow) (last_over_time(slct_runs{status="paused"}[1m])) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Runs of {{ $labels.workflow }} in namespace "{{ $labels.namespace }}" are paused. Run slct run ls --status paused.

      - alert: SlctCompensationOwed
        expr: max by (cluster, namespace, workflow) (last_over_time(slct_runs_owed[1m])) > 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: A compensation of {{ $labels.workflow }} in namespace "{{ $labels.namespace }}" has failed. Run slct run ls --status owed.

      - alert: SlctHoldLong
        expr: max by (cluster, namespace, workflow) (last_over_time(slct_hold_age_seconds[1m])) > 3600
        labels: { severity: warning }
        annotations:
          summary: A hold in cluster {{ $labels.cluster }} has lasted for over an hour. slct status lists it, and slct release ends it.

      # This covers states whose ID has no type.
      - alert: SlctStatesPaused
        expr: |
          max by (cluster) (slct_states{status="paused"} - min_over_time(slct_states{status="paused"}[1h])) > 0
            unless max by (cluster) (last_over_time(slct_runs{status="paused"}[1m])) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: States of cluster {{ $labels.cluster }} were paused in the last hour.

      - alert: SlctCallbackHostDown
        expr: max by (cluster) (slct_callback_hosts_down) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Cluster {{ $labels.cluster }} cannot reach a receiver of callbacks.

      # docs/scaling.md explains the hosts, which run the workflows of Python workers.
      - alert: SlctHostRestarted
        expr: increase(slct_host_restarts_total[15m]) > 0
        labels: { severity: warning }
        annotations:
          summary: The host of {{ $labels.instance }} has failed or hung, and ended all its sessions. Look for host_lost in its log.

      # A worker that crashes or freezes ends one session, so only a series of such ends counts.
      - alert: SlctHostSessionsFail
        expr: sum by (cluster, code) (increase(slct_host_sessions_ended_total{code!~"stopped|closed|no_leader"}[15m])) > 5
        labels: { severity: warning }
        annotations:
          summary: Sessions of cluster {{ $labels.cluster }} keep ending with {{ $labels.code }}. Look for session_ended in the logs.

      # 256 is the default of --host-sessions.
      - alert: SlctHostManySessions
        expr: slct_host_sessions > 0.8 * 256
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The host of {{ $labels.instance }} is near --host-sessions.

      # 512 MiB is the default of --host-memory. The heap includes garbage, so a short peak does not count.
      - alert: SlctHostMemory
        expr: slct_host_heap_bytes > 0.5 * 512 * 1024 * 1024
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The host of {{ $labels.instance }} uses more than half of --host-memory.
