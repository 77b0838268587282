# Input for `promtool test rules`; tests/program/monitoring.test.ts runs it. A series has one value
# for each minute. "1x5" is six times 1, and "_" is a scrape without the series.
rule_files: [../../../deploy/monitoring/alerts.yaml]
evaluation_interval: 1m
tests:
  - name: an agent that is down, and one whose gauges have its host name
    interval: 1m
    input_series:
      - { series: 'up{job="consul", instance="s1"}', values: "1x10" }
      - { series: 'consul_version{job="consul", instance="s1"}', values: "1x10" }
      - { series: 'up{job="consul", instance="s2"}', values: "0x10" }
      - { series: 'up{job="consul", instance="s3"}', values: "1x10" }
      - { series: 'consul_s3_version{job="consul", instance="s3"}', values: "1x10" }
    alert_rule_test:
      - eval_time: 6m
        alertname: ConsulAgentDown
        exp_alerts:
          - exp_labels: { severity: warning, job: consul, instance: s2 }
            exp_annotations: { summary: "Prometheus cannot read the metrics of s2." }
      - eval_time: 6m
        alertname: ConsulMetricsMissing
        exp_alerts:
          - exp_labels: { severity: warning, job: consul, instance: s3 }
            exp_annotations: { summary: "s3 uses other names for its gauges. Set telemetry.disable_hostname." }

  - name: a warning that lasts is an alert with its own severity, and a short one is none
    interval: 1m
    input_series:
      - { series: 'consul_agent_warnings{job="consul", instance="c1", code="servers-unreachable", severity="critical"}', values: "1x5" }
      - { series: 'consul_agent_warnings{job="consul", instance="c2", code="no-leader", severity="critical"}', values: "1 stale" }
    alert_rule_test:
      - eval_time: 3m
        alertname: ConsulAgentWarning
        exp_alerts:
          - exp_labels: { severity: critical, job: consul, instance: c1, code: servers-unreachable }
            exp_annotations: { summary: "c1 reports servers-unreachable. Run consul doctor there for the cause and the remedy." }

  - name: a change of the leader is no alert, but its loss is
    interval: 1m
    input_series:
      - { series: 'consul_server_isLeader{job="consul", instance="s1"}', values: "1 0 0 0 0 0" }
      - { series: 'consul_server_isLeader{job="consul", instance="s2"}', values: "0 0 1 1 0 0" }
      - { series: 'up{job="consul", instance="s1"}', values: "1x5" }
    alert_rule_test:
      - { eval_time: 1m, alertname: ConsulNoLeader, exp_alerts: [] }
      - { eval_time: 3m, alertname: ConsulNoLeader, exp_alerts: [] }
      - eval_time: 5m
        alertname: ConsulNoLeader
        exp_alerts:
          - exp_labels: { severity: critical, job: consul }
            exp_annotations: { summary: "consul has no leader, so nothing can be written." }

  - name: the loss of all servers is the loss of the leader
    interval: 1m
    input_series:
      - { series: 'up{job="consul", instance="s1"}', values: "0x5" }
    alert_rule_test:
      - eval_time: 2m
        alertname: ConsulNoLeader
        exp_alerts:
          - exp_labels: { severity: critical, job: consul }
            exp_annotations: { summary: "consul has no leader, so nothing can be written." }

  - name: a server cannot write for some minutes
    interval: 1m
    input_series:
      - { series: 'consul_raft_cannot_write{job="consul", instance="s1"}', values: "0 1 1 1 0" }
    alert_rule_test:
      - eval_time: 3m
        alertname: ConsulServerCannotWrite
        exp_alerts:
          - exp_labels: { severity: critical, job: consul, instance: s1 }
            exp_annotations: { summary: "s1 cannot write to its disk, so it does not count for the quorum." }
      - { eval_time: 4m, alertname: ConsulServerCannotWrite, exp_alerts: [] }

  - name: only the current leader judges the servers
    interval: 1m
    input_series:
      - { series: 'consul_server_isLeader{job="consul", instance="s1"}', values: "0x20" }
      - { series: 'consul_autopilot_healthy{job="consul", instance="s1"}', values: "0x9 1x10" }
      - { series: 'consul_autopilot_failure_tolerance{job="consul", instance="s1"}', values: "0x9 1x10" }
      - { series: 'consul_server_isLeader{job="consul", instance="s2"}', values: "1x20" }
      - { series: 'consul_autopilot_healthy{job="consul", instance="s2"}', values: "1x9 0x10" }
      - { series: 'consul_autopilot_failure_tolerance{job="consul", instance="s2"}', values: "1x9 0x10" }
    alert_rule_test:
      - { eval_time: 9m, alertname: ConsulServerUnhealthy, exp_alerts: [] }
      - { eval_time: 9m, alertname: ConsulNoFailureTolerance, exp_alerts: [] }
      - eval_time: 12m
        alertname: ConsulServerUnhealthy
        exp_alerts:
          - exp_labels: { severity: warning, job: consul }
            exp_annotations: { summary: "A server of consul is down or behind." }
      - eval_time: 15m
        alertname: ConsulNoFailureTolerance
        exp_alerts:
          - exp_labels: { severity: critical, job: consul }
            exp_annotations: { summary: "The next failure of a server stops consul." }

  - name: the third new leader in a short time is an alert
    interval: 1m
    input_series:
      - { series: 'consul_server_isLeader{job="consul", instance="s1"}', values: "1 1 0 0 0 1 1 1 1 0x21" }
      - { series: 'consul_server_isLeader{job="consul", instance="s2"}', values: "0 0 1 1 1 0 0 0 0 1x21" }
    alert_rule_test:
      - { eval_time: 8m, alertname: ConsulFrequentElections, exp_alerts: [] }
      - eval_time: 10m
        alertname: ConsulFrequentElections
        exp_alerts:
          - exp_labels: { severity: warning, job: consul }
            exp_annotations: { summary: "The servers of consul keep starting elections." }
      - { eval_time: 30m, alertname: ConsulFrequentElections, exp_alerts: [] }

  - name: slow followers and slow commits
    interval: 1m
    input_series:
      - { series: 'consul_raft_leader_lastContact{job="consul", instance="s1", quantile="0.9"}', values: "450x9 1500x20" }
      - { series: 'consul_raft_commitTime_count{job="consul", instance="s1"}', values: "0+10x30" }
      - { series: 'consul_raft_commitTime_sum{job="consul", instance="s1"}', values: "0+50x14 2700+2000x15" }
    alert_rule_test:
      - { eval_time: 9m, alertname: ConsulFollowersSlow, exp_alerts: [] }
      - eval_time: 12m
        alertname: ConsulFollowersSlow
        exp_alerts:
          - exp_labels: { severity: warning, job: consul, instance: s1, quantile: "0.9" }
            exp_annotations: { summary: "A follower has not answered the leader s1 for over a second." }
      - { eval_time: 14m, alertname: ConsulCommitsSlow, exp_alerts: [] }
      - eval_time: 30m
        alertname: ConsulCommitsSlow
        exp_alerts:
          - exp_labels: { severity: warning, job: consul, instance: s1 }
            exp_annotations: { summary: "A commit at s1 takes over 100 ms on average." }

  - name: memory fills up, and the very first refusal is an alert
    interval: 1m
    input_series:
      - { series: 'consul_memory_limit_bytes{job="consul", instance="s1"}', values: "100x30" }
      - { series: 'consul_memory_used_bytes{job="consul", instance="s1"}', values: "60x9 75x20" }
      - { series: 'consul_memory_refused_writes{job="consul", instance="s1"}', values: "_x10 1x14 2x5" }
    alert_rule_test:
      - { eval_time: 9m, alertname: ConsulMemoryHigh, exp_alerts: [] }
      - eval_time: 15m
        alertname: ConsulMemoryHigh
        exp_alerts:
          - exp_labels: { severity: warning, job: consul, instance: s1 }
            exp_annotations: { summary: "s1 uses 75% of its memory for data. Writes are refused at 85%." }
      - { eval_time: 9m, alertname: ConsulWritesRefused, exp_alerts: [] }
      - eval_time: 10m
        alertname: ConsulWritesRefused
        exp_alerts:
          - exp_labels: { severity: critical, job: consul, instance: s1 }
            exp_annotations: { summary: "s1 refuses writes because its memory is full." }
      - { eval_time: 20m, alertname: ConsulWritesRefused, exp_alerts: [] }
      - eval_time: 26m
        alertname: ConsulWritesRefused
        exp_alerts:
          - exp_labels: { severity: critical, job: consul, instance: s1 }
            exp_annotations: { summary: "s1 refuses writes because its memory is full." }

  - name: a disk fills up, and a leader with room refuses writes for the others
    interval: 1m
    input_series:
      - { series: 'consul_disk_total_bytes{job="consul", instance="s1"}', values: "100x30" }
      - { series: 'consul_disk_needed_bytes{job="consul", instance="s1"}', values: "10x30" }
      - { series: 'consul_disk_free_bytes{job="consul", instance="s1"}', values: "35x9 25x9 5x10" }
      - { series: 'consul_disk_refused_writes{job="consul", instance="s2"}', values: "_x25 1x5" }
    alert_rule_test:
      - { eval_time: 9m, alertname: ConsulDiskSpaceLow, exp_alerts: [] }
      - eval_time: 15m
        alertname: ConsulDiskSpaceLow
        exp_alerts:
          - exp_labels: { severity: warning, job: consul, instance: s1 }
            exp_annotations: { summary: "s1 has little disk space to spare for its log and snapshots." }
      - { eval_time: 19m, alertname: ConsulDiskSpaceExhausted, exp_alerts: [] }
      - eval_time: 26m
        alertname: ConsulDiskSpaceExhausted
        exp_alerts:
          - exp_labels: { severity: critical, job: consul, instance: s1 }
            exp_annotations: { summary: "s1 lacks disk space, or refuses writes because a majority does." }
          - exp_labels: { severity: critical, job: consul, instance: s2 }
            exp_annotations: { summary: "s2 lacks disk space, or refuses writes because a majority does." }

  - name: certificates expire, but one of auto_encrypt is an alert only in its last hours
    interval: 1m
    input_series:
      - { series: 'consul_server_isLeader{job="consul", instance="server"}', values: "0x10" }
      - { series: 'consul_agent_tls_cert_expiry{job="consul", instance="server"}', values: "172800x10" }
      - { series: 'consul_agent_tls_cert_expiry{job="consul", instance="new"}', values: "31000000x10" }
      - { series: 'consul_agent_tls_cert_expiry{job="consul", instance="old"}', values: "864000x10" }
      - { series: 'consul_agent_tls_cert_expiry{job="consul", instance="renewing"}', values: "172800x10" }
      - { series: 'consul_agent_tls_cert_expiry{job="consul", instance="stuck"}', values: "3600x10" }
      - { series: 'consul_agent_tls_ca_expiry{job="consul", instance="old-ca"}', values: "864000x10" }
    alert_rule_test:
      - eval_time: 6m
        alertname: ConsulCertificateExpiresSoon
        exp_alerts:
          - exp_labels: { severity: warning, job: consul, instance: server }
            exp_annotations: { summary: "A certificate or CA of server expires within 30 days." }
          - exp_labels: { severity: warning, job: consul, instance: old }
            exp_annotations: { summary: "A certificate or CA of old expires within 30 days." }
          - exp_labels: { severity: warning, job: consul, instance: old-ca }
            exp_annotations: { summary: "A certificate or CA of old-ca expires within 30 days." }
      - eval_time: 6m
        alertname: ConsulCertificateExpiresNow
        exp_alerts:
          - exp_labels: { severity: critical, job: consul, instance: stuck }
            exp_annotations: { summary: "A certificate or CA of stuck expires within 6 hours, or has expired." }

  - name: a service stays down through a change of the leader, and then returns
    interval: 1m
    input_series:
      - { series: 'consul_health_service_status{job="consul", instance="s1", service_name="pay", status="down"}', values: "1x3 stale" }
      - { series: 'consul_health_service_status{job="consul", instance="s2", service_name="pay", status="down"}', values: "_x4 1 1 stale" }
      - { series: 'consul_health_service_status{job="consul", instance="s2", service_name="web", status="passing"}', values: "1x9" }
    alert_rule_test:
      - { eval_time: 1m, alertname: ConsulServiceDown, exp_alerts: [] }
      - eval_time: 4m
        alertname: ConsulServiceDown
        exp_alerts:
          - exp_labels: { job: consul, severity: critical, service_name: pay }
            exp_annotations: { summary: "pay has no healthy instance in consul." }
      - { eval_time: 8m, alertname: ConsulServiceDown, exp_alerts: [] }

  - name: a lasting failure of an instance is an alert, but one that is soon removed is none
    interval: 1m
    input_series:
      - { series: 'consul_health_service_status{job="consul", instance="s1", service_name="pay", status="degraded"}', values: "1x12" }
      - { series: 'consul_health_service_status{job="consul", instance="s1", service_name="web", status="degraded"}', values: "_x9 1 1 stale" }
    alert_rule_test:
      - eval_time: 10m
        alertname: ConsulServiceDegraded
        exp_alerts:
          - exp_labels: { job: consul, severity: warning, service_name: pay }
            exp_annotations: { summary: "Some instances of pay are critical in consul." }

  - name: more services are down than have series
    interval: 1m
    input_series:
      - { series: 'consul_health_service_status{job="consul", instance="s1", service_name="pay", status="down"}', values: "1x9" }
      - { series: 'consul_health_services{job="consul", instance="s1", status="down"}', values: "1x4 2x4" }
    alert_rule_test:
      - { eval_time: 4m, alertname: ConsulUnlistedServicesDown, exp_alerts: [] }
      - eval_time: 8m
        alertname: ConsulUnlistedServicesDown
        exp_alerts:
          - exp_labels: { job: consul, severity: critical }
            exp_annotations: { summary: "Services that the metrics do not name are down in consul. Run consul doctor." }

  - name: services without series stay down through a change of the leader
    interval: 15s
    input_series:
      - { series: 'consul_health_services{job="consul", instance="s1", status="down"}', values: "1x15 stale" }
      - { series: 'consul_health_services{job="consul", instance="s2", status="down"}', values: "_x17 1x9" }
    alert_rule_test:
      - eval_time: 5m
        alertname: ConsulUnlistedServicesDown
        exp_alerts:
          - exp_labels: { job: consul, severity: critical }
            exp_annotations: { summary: "Services that the metrics do not name are down in consul. Run consul doctor." }

  - name: snapshots fail until they are overdue, and one server has missed the last good one
    interval: 1m
    input_series:
      - { series: 'consul_snapshot_schedule_failing{job="consul", instance="s1"}', values: "0x4 1x20" }
      - { series: 'consul_snapshot_schedule_interval_seconds{job="consul", instance="s1"}', values: "300x25" }
      - { series: 'consul_snapshot_schedule_age_seconds{job="consul", instance="s1"}', values: "0+60x25" }
      - { series: 'consul_snapshot_schedule_age_seconds{job="consul", instance="s2"}', values: "9000+60x25" }
    alert_rule_test:
      - { eval_time: 9m, alertname: ConsulBackupFailing, exp_alerts: [] }
      - eval_time: 10m
        alertname: ConsulBackupFailing
        exp_alerts:
          - exp_labels: { job: consul, severity: warning }
            exp_annotations: { summary: "The scheduled snapshots of consul fail." }
      - { eval_time: 16m, alertname: ConsulBackupOverdue, exp_alerts: [] }
      - eval_time: 17m
        alertname: ConsulBackupOverdue
        exp_alerts:
          - exp_labels: { job: consul, severity: warning }
            exp_annotations: { summary: "The last good snapshot of consul is older than two intervals." }

  - name: one agent keeps giving stale DNS answers, and another gave them for a moment
    interval: 1m
    input_series:
      - { series: 'consul_dns_stale_answers{job="consul", instance="c1"}', values: "1+5x9" }
      - { series: 'consul_dns_stale_answers{job="consul", instance="c2"}', values: "3 stale" }
    alert_rule_test:
      - eval_time: 3m
        alertname: ConsulStaleDnsAnswers
        exp_alerts:
          - exp_labels: { job: consul, severity: warning, instance: c1 }
            exp_annotations: { summary: "c1 reaches no server, and answers DNS queries from old data." }
