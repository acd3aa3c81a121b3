# Prometheus alerting rules. docs/reference/monitoring.md has a runbook for each alert.
# Use a separate scrape job for each cluster. Job names must start with `raft`.
groups:
  - name: raft
    rules:
      # If all nodes are down, `up` is the cluster's only series.
      - alert: RaftNoLeader
        expr: |
          (max by (job) (raft_has_leader) or 0 * max by (job) (up{job=~"raft.*"})) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }}: the cluster has no leader, so clients cannot write"
          runbook: docs/reference/monitoring.md#raftnoleader
      - alert: RaftNodeDown
        expr: up{job=~"raft.*"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: node {{ $labels.instance }} is not responding"
          runbook: docs/reference/monitoring.md#raftnodedown
      - alert: RaftNodeRestarts
        expr: changes(process_start_time_seconds{job=~"raft.*"}[15m]) >= 3
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: node {{ $labels.instance }} has restarted {{ $value }} times in 15 minutes"
          runbook: docs/reference/monitoring.md#raftnoderestarts
      - alert: RaftNodeExcluded
        expr: raft_in_doubt == 1 or raft_disputed == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: node {{ $labels.instance }} may have lost state, or its state is disputed"
          runbook: docs/reference/monitoring.md#raftnodeexcluded
      - alert: RaftNodeReadmitted
        expr: max by (job) (increase(raft_readmissions_total[1h]) > 0 or raft_readmitting > 0)
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: a member has lost its data, and had to be readmitted"
          runbook: docs/reference/monitoring.md#raftnodereadmitted
      # A rolling restart of five nodes changes the leader up to six times.
      - alert: RaftLeaderChanges
        expr: max by (job) (increase(raft_leader_changes_total[15m])) > 8
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: the leader has changed {{ $value | printf \"%.0f\" }} times in 15 minutes"
          runbook: docs/reference/monitoring.md#raftleaderchanges
      # The leader also tracks members that are no longer scrape targets. RaftNodeDown covers targets that are down.
      - alert: RaftPeerUnreachable
        expr: |
          raft_peer_heard_seconds > 10 unless on (job, peer)
            label_replace(last_over_time(raft_node_info[1d]) and on (job, instance) up == 0, "peer", "$1", "node", "(.*)")
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: node {{ $labels.peer }} is not responding to the leader"
          runbook: docs/reference/monitoring.md#raftpeerunreachable
      - alert: RaftPeerBehind
        expr: |
          (raft_peer_behind_entries > 100000 and delta(raft_peer_behind_entries[10m]) >= 0)
            and on (job, peer) label_replace(raft_node_info, "peer", "$1", "node", "(.*)")
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: node {{ $labels.peer }} is {{ $value | printf \"%.0f\" }} entries behind and is not catching up"
          runbook: docs/reference/monitoring.md#raftpeerbehind
      - alert: RaftSyncSlow
        expr: |
          histogram_quantile(0.99, sum by (job, instance, le) (rate(raft_stage_seconds_bucket{stage="fsync"}[5m]))) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: p99 fsync latency on node {{ $labels.instance }} is {{ $value | humanizeDuration }}"
          runbook: docs/reference/monitoring.md#raftsyncslow
      - alert: RaftOverloaded
        expr: sum by (job, instance) (rate(raft_requests_total{end="overloaded"}[5m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: node {{ $labels.instance }} is overloaded and is rejecting requests"
          runbook: docs/reference/monitoring.md#raftoverloaded
      - alert: RaftDiskFills
        expr: |
          predict_linear(raft_disk_free_bytes[6h], 24 * 3600) < 0
            and raft_disk_free_bytes < 0.3 * raft_disk_size_bytes
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: the disk on node {{ $labels.instance }} will be full within a day"
          runbook: docs/reference/monitoring.md#raftdiskfills
      - alert: RaftDiskFull
        expr: raft_disk_short > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }}: the disk on node {{ $labels.instance }} is full"
          runbook: docs/reference/monitoring.md#raftdiskfull
      - alert: RaftDiskStalled
        expr: raft_disk_wait_seconds > 30
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }}: the disk on node {{ $labels.instance }} has stalled"
          runbook: docs/reference/monitoring.md#raftdiskstalled
      - alert: RaftDiskCorruption
        expr: increase(raft_storage_repairs_total[1d]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: node {{ $labels.instance }} has found a corrupt file in the last 24 hours"
          runbook: docs/reference/monitoring.md#raftdiskcorruption
      - alert: RaftQuota
        expr: max by (job) (raft_state_bytes / raft_state_quota_bytes) > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: keys and values use {{ $value | humanizePercentage }} of the quota"
          runbook: docs/reference/monitoring.md#raftquota
      # The metric is 0 before the first backup.
      - alert: RaftBackupOld
        expr: time() - max by (job) (raft_last_backup_timestamp_seconds) > 25 * 3600
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: no backup has completed for more than a day"
          runbook: docs/reference/monitoring.md#raftbackupold
      - alert: RaftVersionsDiffer
        expr: count by (job) (count by (job, version) (raft_build_info)) > 1
        for: 12h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: the nodes are running different versions"
          runbook: docs/reference/monitoring.md#raftversionsdiffer
      - alert: RaftTlsFilesUnusable
        expr: raft_tls_files_unusable == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: node {{ $labels.instance }} cannot reload its certificates or permissions"
          runbook: docs/reference/monitoring.md#rafttlsfilesunusable
      - alert: RaftRightsDiffer
        expr: count by (job) (count_values by (job) ("checksum", raft_rights_checksum > 0)) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }}: the nodes grant different permissions to clients"
          runbook: docs/reference/monitoring.md#raftrightsdiffer
      - alert: RaftCertificateExpired
        expr: (raft_certificate_expiry_seconds > 0) <= time()
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.job }}: {{ if eq $labels.of "ca" }}the CA certificate in ca.crt{{ else }}the certificate{{ end }} on node {{ $labels.instance }} has expired'
          runbook: docs/reference/monitoring.md#raftcertificateexpired
      - alert: RaftCertificateExpires
        expr: (raft_certificate_expiry_seconds > time()) - time() < 30 * 24 * 3600
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.job }}: {{ if eq $labels.of "ca" }}the CA certificate in ca.crt{{ else }}the certificate{{ end }} on node {{ $labels.instance }} expires in {{ $value | humanizeDuration }}'
          runbook: docs/reference/monitoring.md#raftcertificateexpires
      - alert: RaftClientCertificateExpires
        expr: min by (job) (raft_client_certificate_expiry_seconds > 0) - time() < 30 * 24 * 3600
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.job }}: the certificate of a client {{ if gt $value 0.0 }}expires in {{ $value | humanizeDuration }}{{ else }}has expired{{ end }}'
          runbook: docs/reference/monitoring.md#raftclientcertificateexpires
