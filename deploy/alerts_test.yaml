# Tests for alerts.yaml: `promtool test rules alerts_test.yaml`
rule_files: [alerts.yaml]
evaluation_interval: 1m
tests:
  - name: the leader is lost briefly, then permanently
    interval: 30s
    input_series:
      - {series: 'raft_has_leader{job="raft", instance="a"}', values: '1 1 0 1 1 0x20'}
      - {series: 'raft_has_leader{job="raft", instance="b"}', values: '1 1 0 1 1 0x20'}
      - {series: 'raft_has_leader{job="raft-2", instance="a"}', values: '0x20'}
      - {series: 'raft_has_leader{job="raft-2", instance="b"}', values: '1x20'}
    alert_rule_test:
      - {eval_time: 2m, alertname: RaftNoLeader}
      - eval_time: 5m
        alertname: RaftNoLeader
        exp_alerts:
          - exp_labels: {severity: critical, job: raft}
            exp_annotations:
              summary: "raft: the cluster has no leader, so clients cannot write"
              runbook: docs/reference/monitoring.md#raftnoleader

  - name: one node goes down, then all nodes
    interval: 1m
    input_series:
      - {series: 'up{job="raft", instance="a"}', values: '1x10 0x10'}
      - {series: 'up{job="raft", instance="b"}', values: '0x20'}
      - {series: 'up{job="other", instance="a"}', values: '0x20'}
      - {series: 'raft_has_leader{job="raft", instance="a"}', values: '1x10 stale'}
    alert_rule_test:
      - {eval_time: 4m, alertname: RaftNodeDown}
      - {eval_time: 8m, alertname: RaftNoLeader}
      - eval_time: 8m
        alertname: RaftNodeDown
        exp_alerts:
          - exp_labels: {severity: warning, job: raft, instance: b}
            exp_annotations:
              summary: "raft: node b is not responding"
              runbook: docs/reference/monitoring.md#raftnodedown
      - eval_time: 14m
        alertname: RaftNoLeader
        exp_alerts:
          - exp_labels: {severity: critical, job: raft}
            exp_annotations:
              summary: "raft: the cluster has no leader, so clients cannot write"
              runbook: docs/reference/monitoring.md#raftnoleader

  - name: node a restarts once, and node b repeatedly
    interval: 1m
    input_series:
      - {series: 'process_start_time_seconds{job="raft", instance="a"}', values: '1x5 2x20'}
      - {series: 'process_start_time_seconds{job="raft", instance="b"}', values: '1x5 2x2 3x2 4x20'}
    alert_rule_test:
      - eval_time: 15m
        alertname: RaftNodeRestarts
        exp_alerts:
          - exp_labels: {severity: warning, job: raft, instance: b}
            exp_annotations:
              summary: "raft: node b has restarted 3 times in 15 minutes"
              runbook: docs/reference/monitoring.md#raftnoderestarts

  - name: a rolling restart, and a cluster whose leader changes every minute
    interval: 1m
    input_series:
      - {series: 'raft_leader_changes_total{job="raft", instance="a"}', values: '1 2 3 1 2 3 3x20'}
      - {series: 'raft_leader_changes_total{job="raft-2", instance="a"}', values: '1+1x20'}
      - {series: 'raft_leader_changes_total{job="raft-2", instance="b"}', values: '1+1x20'}
    alert_rule_test:
      - eval_time: 15m
        alertname: RaftLeaderChanges
        exp_alerts:
          - exp_labels: {severity: warning, job: raft-2}
            exp_annotations:
              summary: "raft-2: the leader has changed 15 times in 15 minutes"
              runbook: docs/reference/monitoring.md#raftleaderchanges

  - name: node 2 is partitioned, node 3 is down, and node 4 is no longer a scrape target
    interval: 1m
    input_series:
      - {series: 'raft_node_info{job="raft", instance="a", cluster="c", node="1"}', values: '1x30'}
      - {series: 'raft_node_info{job="raft", instance="b", cluster="c", node="2"}', values: '1x30'}
      - {series: 'raft_node_info{job="raft", instance="c", cluster="c", node="3"}', values: '1 stale'}
      - {series: 'raft_node_info{job="raft", instance="d", cluster="c", node="4"}', values: '1 stale'}
      - {series: 'up{job="raft", instance="b"}', values: '1x30'}
      - {series: 'up{job="raft", instance="c"}', values: '1 0x30'}
      - {series: 'up{job="raft", instance="d"}', values: '1 0 stale'}
      - {series: 'raft_peer_heard_seconds{job="raft", instance="a", peer="4"}', values: '0+60x30'}
      - {series: 'raft_peer_heard_seconds{job="raft", instance="a", peer="2"}', values: '0+60x30'}
      - {series: 'raft_peer_heard_seconds{job="raft", instance="a", peer="3"}', values: '0+60x30'}
      - {series: 'raft_peer_behind_entries{job="raft", instance="a", peer="2"}', values: '0+50000x30'}
      - {series: 'raft_peer_behind_entries{job="raft", instance="a", peer="3"}', values: '0+50000x30'}
    alert_rule_test:
      - eval_time: 10m
        alertname: RaftPeerUnreachable
        exp_alerts:
          - exp_labels: {severity: warning, job: raft, instance: a, peer: "2"}
            exp_annotations:
              summary: "raft: node 2 is not responding to the leader"
              runbook: docs/reference/monitoring.md#raftpeerunreachable
          - exp_labels: {severity: warning, job: raft, instance: a, peer: "4"}
            exp_annotations:
              summary: "raft: node 4 is not responding to the leader"
              runbook: docs/reference/monitoring.md#raftpeerunreachable
      - eval_time: 20m
        alertname: RaftPeerBehind
        exp_alerts:
          - exp_labels: {severity: warning, job: raft, instance: a, peer: "2"}
            exp_annotations:
              summary: "raft: node 2 is 1000000 entries behind and is not catching up"
              runbook: docs/reference/monitoring.md#raftpeerbehind

  - name: a node is catching up
    interval: 1m
    input_series:
      - {series: 'raft_node_info{job="raft", instance="b", cluster="c", node="2"}', values: '1x30'}
      - {series: 'raft_peer_behind_entries{job="raft", instance="a", peer="2"}', values: '9000000-100000x30'}
    alert_rule_test:
      - {eval_time: 25m, alertname: RaftPeerBehind}

  - name: one fsync in ten is slow on node a, and one in a thousand on node b
    interval: 1m
    input_series:
      - {series: 'raft_stage_seconds_bucket{job="raft", instance="a", stage="fsync", le="0.1"}', values: '0+90x30'}
      - {series: 'raft_stage_seconds_bucket{job="raft", instance="a", stage="fsync", le="0.25"}', values: '0+100x30'}
      - {series: 'raft_stage_seconds_bucket{job="raft", instance="a", stage="fsync", le="+Inf"}', values: '0+100x30'}
      - {series: 'raft_stage_seconds_bucket{job="raft", instance="b", stage="fsync", le="0.1"}', values: '0+999x30'}
      - {series: 'raft_stage_seconds_bucket{job="raft", instance="b", stage="fsync", le="0.25"}', values: '0+1000x30'}
      - {series: 'raft_stage_seconds_bucket{job="raft", instance="b", stage="fsync", le="+Inf"}', values: '0+1000x30'}
    alert_rule_test:
      - eval_time: 20m
        alertname: RaftSyncSlow
        exp_alerts:
          - exp_labels: {severity: warning, job: raft, instance: a}
            exp_annotations:
              summary: "raft: p99 fsync latency on node a is 235ms"
              runbook: docs/reference/monitoring.md#raftsyncslow

  - name: node a is overloaded for a minute, and node b permanently
    interval: 1m
    input_series:
      - {series: 'raft_requests_total{job="raft", instance="a", kind="write", end="overloaded"}', values: '0 100x30'}
      - {series: 'raft_requests_total{job="raft", instance="b", kind="write", end="overloaded"}', values: '0+100x30'}
      - {series: 'raft_requests_total{job="raft", instance="b", kind="read", end="refused"}', values: '0+100x30'}
    alert_rule_test:
      - eval_time: 20m
        alertname: RaftOverloaded
        exp_alerts:
          - exp_labels: {severity: warning, job: raft, instance: b}
            exp_annotations:
              summary: "raft: node b is overloaded and is rejecting requests"
              runbook: docs/reference/monitoring.md#raftoverloaded

  - name: the disk is nearly full on node a, and filling up on node b
    interval: 1m
    input_series:
      - {series: 'raft_disk_free_bytes{job="raft", instance="a"}', values: '250-0.1x600'}
      - {series: 'raft_disk_free_bytes{job="raft", instance="b"}', values: '1000-2x600'}
      - {series: 'raft_disk_size_bytes{job="raft", instance="a"}', values: '1000x600'}
      - {series: 'raft_disk_size_bytes{job="raft", instance="b"}', values: '1000x600'}
      - {series: 'raft_disk_short{job="raft", instance="a"}', values: '0x600'}
      - {series: 'raft_disk_short{job="raft", instance="b"}', values: '0x490 1x110'}
    alert_rule_test:
      - {eval_time: 5h, alertname: RaftDiskFills}
      - {eval_time: 7h, alertname: RaftDiskFull}
      - eval_time: 7h
        alertname: RaftDiskFills
        exp_alerts:
          - exp_labels: {severity: warning, job: raft, instance: b}
            exp_annotations:
              summary: "raft: the disk on node b will be full within a day"
              runbook: docs/reference/monitoring.md#raftdiskfills
      - eval_time: 500m
        alertname: RaftDiskFull
        exp_alerts:
          - exp_labels: {severity: critical, job: raft, instance: b}
            exp_annotations:
              summary: "raft: the disk on node b is full"
              runbook: docs/reference/monitoring.md#raftdiskfull

  - name: the disk pauses briefly on node a, and stalls on node b
    interval: 1m
    input_series:
      - {series: 'raft_disk_wait_seconds{job="raft", instance="a"}', values: '0 9 0'}
      - {series: 'raft_disk_wait_seconds{job="raft", instance="b"}', values: '0 9 69'}
    alert_rule_test:
      - {eval_time: 1m, alertname: RaftDiskStalled}
      - eval_time: 2m
        alertname: RaftDiskStalled
        exp_alerts:
          - exp_labels: {severity: critical, job: raft, instance: b}
            exp_annotations:
              summary: "raft: the disk on node b has stalled"
              runbook: docs/reference/monitoring.md#raftdiskstalled

  - name: node b finds one corrupt file, and is then restarted
    interval: 5m
    input_series:
      - {series: 'raft_storage_repairs_total{job="raft", instance="a"}', values: '0x300'}
      - {series: 'raft_storage_repairs_total{job="raft", instance="b"}', values: '0 0 1 1 0x296'}
    alert_rule_test:
      - {eval_time: 5m, alertname: RaftDiskCorruption}
      - eval_time: 23h
        alertname: RaftDiskCorruption
        exp_alerts:
          - exp_labels: {severity: warning, job: raft, instance: b}
            exp_annotations:
              summary: "raft: node b has found a corrupt file in the last 24 hours"
              runbook: docs/reference/monitoring.md#raftdiskcorruption
      - {eval_time: 25h, alertname: RaftDiskCorruption}

  - name: one readmission is over between two scrapes, and one never ends
    interval: 1m
    input_series:
      - {series: 'raft_readmissions_total{job="raft", instance="a"}', values: '0x9 1x90'}
      - {series: 'raft_readmitting{job="raft-2", instance="a"}', values: '0x9 1x90'}
    alert_rule_test:
      - {eval_time: 5m, alertname: RaftNodeReadmitted}
      - eval_time: 15m
        alertname: RaftNodeReadmitted
        exp_alerts:
          - exp_labels: {severity: warning, job: raft}
            exp_annotations:
              summary: "raft: a member has lost its data, and had to be readmitted"
              runbook: docs/reference/monitoring.md#raftnodereadmitted
          - &still_readmitting
            exp_labels: {severity: warning, job: raft-2}
            exp_annotations:
              summary: "raft-2: a member has lost its data, and had to be readmitted"
              runbook: docs/reference/monitoring.md#raftnodereadmitted
      - {eval_time: 90m, alertname: RaftNodeReadmitted, exp_alerts: [*still_readmitting]}

  - name: one node stays in doubt, one stays disputed, and one catches up
    interval: 1m
    input_series:
      - {series: 'raft_in_doubt{job="raft", instance="a"}', values: '1x20'}
      - {series: 'raft_in_doubt{job="raft", instance="b"}', values: '0x20'}
      - {series: 'raft_disputed{job="raft", instance="b"}', values: '1x20'}
      - {series: 'raft_in_doubt{job="raft", instance="c"}', values: '1x7 0x12'}
    alert_rule_test:
      - {eval_time: 5m, alertname: RaftNodeExcluded}
      - eval_time: 15m
        alertname: RaftNodeExcluded
        exp_alerts:
          - exp_labels: {severity: warning, job: raft, instance: a}
            exp_annotations:
              summary: "raft: node a may have lost state, or its state is disputed"
              runbook: docs/reference/monitoring.md#raftnodeexcluded
          - exp_labels: {severity: warning, job: raft, instance: b}
            exp_annotations:
              summary: "raft: node b may have lost state, or its state is disputed"
              runbook: docs/reference/monitoring.md#raftnodeexcluded

  - name: the data approaches the quota
    interval: 1m
    input_series:
      - {series: 'raft_state_bytes{job="raft", instance="a"}', values: '70x20 90x20'}
      - {series: 'raft_state_quota_bytes{job="raft", instance="a"}', values: '100x40'}
    alert_rule_test:
      - {eval_time: 20m, alertname: RaftQuota}
      - eval_time: 35m
        alertname: RaftQuota
        exp_alerts:
          - exp_labels: {severity: warning, job: raft}
            exp_annotations:
              summary: "raft: keys and values use 90% of the quota"
              runbook: docs/reference/monitoring.md#raftquota

  - name: an unfinished rolling upgrade
    interval: 1m
    input_series:
      - {series: 'raft_build_info{job="raft", instance="a", version="1", level="2"}', values: '1x900'}
      - {series: 'raft_build_info{job="raft", instance="b", version="2", level="2"}', values: '1x900'}
    alert_rule_test:
      - {eval_time: 10h, alertname: RaftVersionsDiffer}
      - eval_time: 13h
        alertname: RaftVersionsDiffer
        exp_alerts:
          - exp_labels: {severity: warning, job: raft}
            exp_annotations:
              summary: "raft: the nodes are running different versions"
              runbook: docs/reference/monitoring.md#raftversionsdiffer

  - name: the TLS files are unusable briefly on node a, and permanently on node b
    interval: 1m
    input_series:
      - {series: 'raft_tls_files_unusable{job="raft", instance="a"}', values: '1 0x20'}
      - {series: 'raft_tls_files_unusable{job="raft", instance="b"}', values: '1x20'}
    alert_rule_test:
      - {eval_time: 9m, alertname: RaftTlsFilesUnusable}
      - eval_time: 11m
        alertname: RaftTlsFilesUnusable
        exp_alerts:
          - exp_labels: {severity: warning, job: raft, instance: b}
            exp_annotations:
              summary: "raft: node b cannot reload its certificates or permissions"
              runbook: docs/reference/monitoring.md#rafttlsfilesunusable

  - name: a revocation reaches node a, and node b after five minutes, but never node c of the other cluster
    interval: 1m
    input_series:
      - {series: 'raft_rights_checksum{job="raft", instance="a"}', values: '4000000001x20'}
      - {series: 'raft_rights_checksum{job="raft", instance="b"}', values: '4000000000x5 4000000001x15'}
      - {series: 'raft_rights_checksum{job="raft", instance="without-tls"}', values: '0x20'}
      - {series: 'raft_rights_checksum{job="raft-2", instance="c"}', values: '4000000000x20'}
      - {series: 'raft_rights_checksum{job="raft-2", instance="d"}', values: '4000000001x20'}
    alert_rule_test:
      - eval_time: 11m
        alertname: RaftRightsDiffer
        exp_alerts:
          - exp_labels: {severity: warning, job: raft-2}
            exp_annotations:
              summary: "raft-2: the nodes grant different permissions to clients"
              runbook: docs/reference/monitoring.md#raftrightsdiffer

  - name: a certificate and a CA expire after ten minutes, and node c does not use TLS
    interval: 1m
    input_series:
      - {series: 'raft_certificate_expiry_seconds{job="raft", instance="a", of="node"}', values: '600x20'}
      - {series: 'raft_certificate_expiry_seconds{job="raft", instance="b", of="ca"}', values: '600x20'}
      - {series: 'raft_certificate_expiry_seconds{job="raft", instance="c", of="node"}', values: '0x20'}
    alert_rule_test:
      - {eval_time: 9m, alertname: RaftCertificateExpired}
      - {eval_time: 11m, alertname: RaftCertificateExpires}
      - eval_time: 11m
        alertname: RaftCertificateExpired
        exp_alerts:
          - exp_labels: {severity: critical, job: raft, instance: a, of: node}
            exp_annotations:
              summary: "raft: the certificate on node a has expired"
              runbook: docs/reference/monitoring.md#raftcertificateexpired
          - exp_labels: {severity: critical, job: raft, instance: b, of: ca}
            exp_annotations:
              summary: "raft: the CA certificate in ca.crt on node b has expired"
              runbook: docs/reference/monitoring.md#raftcertificateexpired

  - name: node b's certificate expires after 30 days and 2 hours, and node c does not use TLS
    interval: 1h
    input_series:
      - {series: 'raft_certificate_expiry_seconds{job="raft", instance="b", of="node"}', values: '2599200x10'}
      - {series: 'raft_certificate_expiry_seconds{job="raft", instance="c", of="node"}', values: '0x10'}
    alert_rule_test:
      - {eval_time: 1h, alertname: RaftCertificateExpires}
      - eval_time: 4h
        alertname: RaftCertificateExpires
        exp_alerts:
          - exp_labels: {severity: warning, job: raft, instance: b, of: node}
            exp_annotations:
              summary: "raft: the certificate on node b expires in 29d 22h 0m 0s"
              runbook: docs/reference/monitoring.md#raftcertificateexpires

  - name: the certificate of a client of node b expires after 30 days and 2 hours, and node c has no clients
    interval: 1h
    input_series:
      - {series: 'raft_client_certificate_expiry_seconds{job="raft", instance="b"}', values: '2599200x10'}
      - {series: 'raft_client_certificate_expiry_seconds{job="raft", instance="c"}', values: '0x10'}
    alert_rule_test:
      - {eval_time: 1h, alertname: RaftClientCertificateExpires}
      - eval_time: 4h
        alertname: RaftClientCertificateExpires
        exp_alerts:
          - exp_labels: {severity: warning, job: raft}
            exp_annotations:
              summary: "raft: the certificate of a client expires in 29d 22h 0m 0s"
              runbook: docs/reference/monitoring.md#raftclientcertificateexpires

  - name: only node a has heard of the last backup, which was taken after 10 hours
    interval: 1m
    input_series:
      - {series: 'raft_last_backup_timestamp_seconds{job="raft", instance="a"}', values: '0x599 36000x1800'}
      - {series: 'raft_last_backup_timestamp_seconds{job="raft", instance="b"}', values: '0x2400'}
    alert_rule_test:
      - {eval_time: 35h, alertname: RaftBackupOld}
      - eval_time: 37h
        alertname: RaftBackupOld
        exp_alerts:
          - exp_labels: {severity: warning, job: raft}
            exp_annotations:
              summary: "raft: no backup has completed for more than a day"
              runbook: docs/reference/monitoring.md#raftbackupold
