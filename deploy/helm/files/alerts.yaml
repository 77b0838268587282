# Prometheus alert rules for Proconsul. docs/guides/monitoring.md explains them. They expect one
# scrape job for each datacenter, with a name that begins with "consul".
groups:
  - name: proconsul
    rules:
      - alert: ConsulAgentDown
        expr: up{job=~"consul.*"} == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "Prometheus cannot read the metrics of {{ $labels.instance }}."

      # Without this rule, a wrong setting would silence most of the others.
      - alert: ConsulMetricsMissing
        expr: up{job=~"consul.*"} == 1 unless on (job, instance) consul_version
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} uses other names for its gauges. Set telemetry.disable_hostname."

      # The series has the labels "code" and "severity", and the alert keeps them.
      - alert: ConsulAgentWarning
        expr: consul_agent_warnings > 0
        for: 2m
        annotations:
          summary: "{{ $labels.instance }} reports {{ $labels.code }}. Run consul doctor there for the cause and the remedy."

      - alert: ConsulNoLeader
        expr: count by (job) (up{job=~"consul.*"}) unless on (job) consul_server_isLeader == 1
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} has no leader, so nothing can be written."

      - alert: ConsulServerCannotWrite
        expr: consul_raft_cannot_write == 1
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} cannot write to its disk, so it does not count for the quorum."

      # A former leader shows its last values until they expire, so only the current one counts.
      - alert: ConsulServerUnhealthy
        expr: max by (job) (consul_autopilot_healthy and on (job, instance) consul_server_isLeader == 1) == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "A server of {{ $labels.job }} is down or behind."

      - alert: ConsulNoFailureTolerance
        expr: max by (job) (consul_autopilot_failure_tolerance and on (job, instance) consul_server_isLeader == 1) == 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "The next failure of a server stops {{ $labels.job }}."

      # A new leader changes this gauge at two servers. The counters of elections are hidden between
      # events, so Prometheus would miss the first one of each server.
      - alert: ConsulFrequentElections
        expr: sum by (job) (changes(consul_server_isLeader[15m])) >= 5
        labels: { severity: warning }
        annotations:
          summary: "The servers of {{ $labels.job }} keep starting elections."

      - alert: ConsulFollowersSlow
        expr: consul_raft_leader_lastContact{quantile="0.9"} > 1000
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "A follower has not answered the leader {{ $labels.instance }} for over a second."

      - alert: ConsulCommitsSlow
        expr: rate(consul_raft_commitTime_sum[5m]) / rate(consul_raft_commitTime_count[5m]) > 100
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "A commit at {{ $labels.instance }} takes over 100 ms on average."

      - alert: ConsulMemoryHigh
        expr: consul_memory_used_bytes / consul_memory_limit_bytes > 0.7
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its memory for data. Writes are refused at 85%."

      # The counter appears with the first refusal, which increase() does not see.
      - alert: ConsulWritesRefused
        expr: >-
          increase(consul_memory_refused_writes[5m]) > 0
          or (consul_memory_refused_writes unless consul_memory_refused_writes offset 5m)
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} refuses writes because its memory is full."

      - alert: ConsulDiskSpaceLow
        expr: consul_disk_free_bytes - consul_disk_needed_bytes < clamp_max(consul_disk_total_bytes * 0.2, 2 ^ 30)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has little disk space to spare for its log and snapshots."

      - alert: ConsulDiskSpaceExhausted
        expr: >-
          consul_disk_free_bytes < consul_disk_needed_bytes
          or increase(consul_disk_refused_writes[5m]) > 0
          or (consul_disk_refused_writes unless consul_disk_refused_writes offset 5m)
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} lacks disk space, or refuses writes because a majority does."

      # A client agent's certificate from auto_encrypt lives three days, and renews itself.
      - alert: ConsulCertificateExpiresSoon
        expr: >-
          consul_agent_tls_cert_expiry < 30 * 86400
            and on (job, instance) (consul_agent_tls_cert_expiry > 3 * 86400 or consul_server_isLeader)
          or consul_agent_tls_ca_expiry < 30 * 86400
          or consul_agent_tls_https_cert_expiry < 30 * 86400
          or consul_agent_tls_https_ca_expiry < 30 * 86400
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "A certificate or CA of {{ $labels.instance }} expires within 30 days."

      - alert: ConsulCertificateExpiresNow
        expr: >-
          consul_agent_tls_cert_expiry < 6 * 3600
          or consul_agent_tls_ca_expiry < 6 * 3600
          or consul_agent_tls_https_cert_expiry < 6 * 3600
          or consul_agent_tls_https_ca_expiry < 6 * 3600
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "A certificate or CA of {{ $labels.instance }} expires within 6 hours, or has expired."

      # The leader rates the services. The range bridges an election, in which nobody reports them.
      - alert: ConsulServiceDown
        expr: max by (job, service_name) (max_over_time(consul_health_service_status{status="down"}[1m]))
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.service_name }} has no healthy instance in {{ $labels.job }}."

      - alert: ConsulServiceDegraded
        expr: max by (job, service_name) (max_over_time(consul_health_service_status{status="degraded"}[1m]))
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Some instances of {{ $labels.service_name }} are critical in {{ $labels.job }}."

      # A service has no series if the token may not read it, or if over 1,000 are down.
      - alert: ConsulUnlistedServicesDown
        expr: >-
          max_over_time(
            sum by (job) (consul_health_services{status="down"} or -consul_health_service_status{status="down"})[1m:15s]
          ) > 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Services that the metrics do not name are down in {{ $labels.job }}. Run consul doctor."

      - alert: ConsulBackupFailing
        expr: max by (job) (consul_snapshot_schedule_failing) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The scheduled snapshots of {{ $labels.job }} fail."

      # A server that was down may have missed a snapshot, so the smallest age counts.
      - alert: ConsulBackupOverdue
        expr: >-
          min by (job) (consul_snapshot_schedule_age_seconds)
          > 2 * max by (job) (consul_snapshot_schedule_interval_seconds) + 60
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The last good snapshot of {{ $labels.job }} is older than two intervals."

      # The counter appears with the first such answer, which increase() does not see.
      - alert: ConsulStaleDnsAnswers
        expr: >-
          increase(consul_dns_stale_answers[2m]) > 0
          or (consul_dns_stale_answers unless consul_dns_stale_answers offset 2m)
        for: 3m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} reaches no server, and answers DNS queries from old data."
