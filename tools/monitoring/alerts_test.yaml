# promtool test rules alerts_test.yaml
# Each alert fires for the instance "ill", and for no other.
rule_files: [alerts.yaml]
tests:
  - interval: 1m
    input_series:
      - {series: 'up{instance="ill",job="gofish"}', values: '0x20'}
      - {series: 'up{instance="well",job="gofish"}', values: '1x20'}
      - {series: 'up{instance="foreign",job="web"}', values: '0x20'}
    alert_rule_test:
      - alertname: GofishDown
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: ill, job: gofish, severity: critical}
            exp_annotations: {summary: "Prometheus cannot reach ill."}

  - interval: 1m
    input_series:
      - {series: 'gofish_ready{instance="ill"}', values: '0x20'}
      - {series: 'gofish_ready{instance="well"}', values: '1x20'}
    alert_rule_test:
      - alertname: GofishNotReady
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: ill, severity: warning}
            exp_annotations: {summary: "ill is not ready. Its /readyz says why."}

  - interval: 1m
    input_series:
      - {series: 'gofish_raft_leaderless{instance="ill"}', values: '1x20'}
      - {series: 'gofish_raft_leaderless{instance="well"}', values: '0x20'}
    alert_rule_test:
      - alertname: GofishNoLeader
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: ill, severity: critical}
            exp_annotations: {summary: "ill knows no leader."}

  - interval: 1m
    input_series:
      - {series: 'gofish_cluster_twin{instance="ill"}', values: '1x20'}
      - {series: 'gofish_cluster_twin{instance="well"}', values: '0x20'}
    alert_rule_test:
      - alertname: GofishTwin
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: ill, severity: critical}
            exp_annotations: {summary: "ill hears of another cluster with the same founders. Keep all directories."}

  - interval: 1m
    input_series:
      - {series: 'gofish_raft_term{instance="ill"}', values: '1+1x20'}
      - {series: 'gofish_raft_term{instance="well"}', values: '1 2 3 4x17'}
    alert_rule_test:
      - alertname: GofishFrequentElections
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: ill, severity: warning}
            exp_annotations: {summary: "ill has seen more than five elections in 15 minutes."}

  - interval: 1m
    input_series:
      - {series: 'gofish_copy_differences_total{instance="ill"}', values: '0x5 1x15'}
      - {series: 'gofish_copy_differences_total{instance="well"}', values: '3x20'}
    alert_rule_test:
      - alertname: GofishCopyDiffers
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: ill, severity: warning}
            exp_annotations: {summary: "Data on ill has differed from its leader's. See its log."}

  - interval: 1m
    input_series:
      - {series: 'gofish_raft_peer_connected{instance="ill",peer_host="b",peer_port="1"}', values: '0x20'}
      - {series: 'gofish_raft_peer_connected{instance="well"}', values: '1x20'}
      - {series: 'gofish_raft_peer_votes{instance="ill",peer_host="b",peer_port="1"}', values: '1x20'}
      - {series: 'gofish_raft_peer_votes{instance="well"}', values: '1x20'}
    alert_rule_test:
      - alertname: GofishPeerMissing
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: ill, peer_host: b, peer_port: "1", severity: warning}
            exp_annotations: {summary: "b:1 is down for ill, or has no vote."}

  - interval: 1m
    input_series:
      - {series: 'gofish_raft_peer_info{instance="ill",peer_host="b",peer_port="1",flags="stale"}', values: '1x20'}
      - {series: 'gofish_raft_peer_info{instance="well",flags="none"}', values: '1x20'}
    alert_rule_test:
      - alertname: GofishPeerInTrouble
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: ill, peer_host: b, peer_port: "1", severity: warning}
            exp_annotations: {summary: "ill sees b:1 in trouble. Ask gofish-cluster."}

  - interval: 1m
    input_series:
      - {series: 'gofish_ready{instance="ill",job="a"}', values: '1x70'}
      - {series: 'gofish_ready{instance="well",job="a"}', values: '1x70'}
      - {series: 'gofish_cluster_speaks{instance="well",job="a"}', values: '3x70'}
      - {series: 'gofish_ready{instance="single",job="b"}', values: '1x70'}
    alert_rule_test:
      - alertname: GofishOldRelease
        eval_time: 70m
        exp_alerts:
          - exp_labels: {instance: ill, job: a, severity: warning}
            exp_annotations: {summary: "ill has an older release than others of its job."}

  - interval: 5m
    input_series:
      - {series: 'gofish_cluster_version_held{instance="ill"}', values: '1x300'}
      - {series: 'gofish_cluster_version_held{instance="well"}', values: '0x300'}
    alert_rule_test:
      - alertname: GofishVersionHeld
        eval_time: 25h
        exp_alerts:
          - exp_labels: {instance: ill, severity: warning}
            exp_annotations: {summary: "The old version is held by ill. Remove cluster-hold-version once the release is to stay."}

  - interval: 1m
    input_series:
      - {series: 'gofish_partitions_without_majority{instance="ill"}', values: '2x20'}
      - {series: 'gofish_partitions_without_majority{instance="well"}', values: '0x20'}
    alert_rule_test:
      - alertname: GofishPartitionsWithoutMajority
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: ill, severity: critical}
            exp_annotations: {summary: "ill knows of partitions that cannot serve."}

  - interval: 1m
    input_series:
      - {series: 'gofish_partitions_short_of_copies{instance="ill"}', values: '2x20'}
      - {series: 'gofish_partitions_short_of_copies{instance="well"}', values: '0x10 2x9'}
    alert_rule_test:
      - alertname: GofishPartitionsShortOfCopies
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: ill, severity: warning}
            exp_annotations: {summary: "ill knows of partitions with too few copies."}

  - interval: 1m
    input_series:
      - {series: 'gofish_map_voters{instance="ill"}', values: '5x20'}
      - {series: 'gofish_map_voters{instance="well"}', values: '3x20'}
      - {series: 'gofish_map_voters_well{instance="ill"}', values: '4x20'}
      - {series: 'gofish_map_voters_well{instance="well"}', values: '3x20'}
    alert_rule_test:
      - alertname: GofishVoterMissing
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: ill, severity: warning}
            exp_annotations: {summary: "A voter of the map is down for ill, has no vote, or has a full disk."}

  - interval: 1m
    input_series:
      - {series: 'gofish_map_voters_spare{instance="ill"}', values: '0x20'}
      - {series: 'gofish_map_voters_spare{instance="well"}', values: '1x20'}
    alert_rule_test:
      - alertname: GofishNoSpareVoter
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: ill, severity: critical}
            exp_annotations: {summary: "If one more voter of the map fails for ill, no node serves."}

  - interval: 1m
    input_series:
      - {series: 'gofish_restore_unfinished{instance="ill"}', values: '1x20'}
      - {series: 'gofish_restore_unfinished{instance="well"}', values: '0x20'}
    alert_rule_test:
      - alertname: GofishRestoreUnfinished
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: ill, severity: warning}
            exp_annotations: {summary: "ill has only a part of its data. Finish the restore, the import or the load by REPLICAOF."}

  - interval: 1m
    input_series:
      - {series: 'gofish_disk_full_ratio{instance="ill"}', values: '0.8x80'}
      - {series: 'gofish_disk_full_ratio{instance="well"}', values: '0.79x80'}
      - {series: 'gofish_disk_room_bytes{instance="ill2"}', values: '1000-10x80'}
      - {series: 'gofish_disk_room_bytes{instance="well"}', values: '1000-1x80'}
    alert_rule_test:
      - alertname: GofishDiskNearlyFull
        eval_time: 80m
        exp_alerts:
          - exp_labels: {instance: ill, severity: warning}
            exp_annotations: {summary: "ill is running out of room on its disk, where writes fail."}
          - exp_labels: {instance: ill2, severity: warning}
            exp_annotations: {summary: "ill2 is running out of room on its disk, where writes fail."}

  - interval: 1m
    input_series:
      - {series: 'gofish_log_disk_full{instance="ill"}', values: '1x20'}
      - {series: 'gofish_log_disk_full{instance="well"}', values: '0x20'}
    alert_rule_test:
      - alertname: GofishDiskFull
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: ill, severity: critical}
            exp_annotations: {summary: "ill has no room for its log."}

  - interval: 1m
    input_series:
      - {series: 'redis_memory_used_bytes{instance="ill"}', values: '95x20'}
      - {series: 'redis_memory_used_bytes{instance="well"}', values: '80x20'}
      - {series: 'redis_memory_used_bytes{instance="unlimited"}', values: '95x20'}
      - {series: 'redis_memory_used_bytes{instance="cache"}', values: '95x20'}
      - {series: 'redis_memory_max_bytes{instance="ill"}', values: '100x20'}
      - {series: 'redis_memory_max_bytes{instance="well"}', values: '100x20'}
      - {series: 'redis_memory_max_bytes{instance="unlimited"}', values: '0x20'}
      - {series: 'redis_memory_max_bytes{instance="cache"}', values: '100x20'}
      - {series: 'gofish_memory_noeviction{instance="ill"}', values: '1x20'}
      - {series: 'gofish_memory_noeviction{instance="well"}', values: '1x20'}
      - {series: 'gofish_memory_noeviction{instance="unlimited"}', values: '1x20'}
      - {series: 'gofish_memory_noeviction{instance="cache"}', values: '0x20'}
      - {series: 'gofish_memory_full_ratio{instance="ill",policy="volatile"}', values: '0.95x20'}
      - {series: 'gofish_memory_full_ratio{instance="well"}', values: '0.85x20'}
    alert_rule_test:
      - alertname: GofishMemoryNearlyFull
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: ill, severity: warning}
            exp_annotations: {summary: "ill is close to maxmemory, where writes fail."}
          - exp_labels: {instance: ill, policy: volatile, severity: warning}
            exp_annotations: {summary: "ill is close to maxmemory, where writes fail."}

  - interval: 1m
    input_series:
      - {series: 'gofish_memory_wait_ratio{instance="ill"}', values: '0.9x20'}
      - {series: 'gofish_memory_wait_ratio{instance="well"}', values: '0x18 1 1'}
    alert_rule_test:
      - alertname: GofishWaitsForMemory
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: ill, severity: warning}
            exp_annotations: {summary: "Commands on ill wait for memory. Raise maxmemory."}

  - interval: 1m
    input_series:
      - {series: 'gofish_takes_writes{instance="ill"}', values: '0x20'}
      - {series: 'gofish_takes_writes{instance="well"}', values: '1x18 0 1'}
      - {series: 'redis_errors_total{instance="ill",job="rarely",err="OOM"}', values: '0+1x20'}
      - {series: 'redis_errors_total{instance="well",err="WRONGTYPE"}', values: '0+1x20'}
      - {series: 'redis_errors_total{instance="foreign",err="OOM"}', values: '0+1x20'}
      - {series: 'gofish_ready{instance="ill",job="rarely"}', values: '1x20'}
      - {series: 'gofish_ready{instance="well"}', values: '1x20'}
    alert_rule_test:
      - alertname: GofishRefusesWrites
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: ill, severity: critical}
            exp_annotations: {summary: "ill refuses writes. Ask gofish-cluster."}
          - exp_labels: {instance: ill, job: rarely, severity: critical}
            exp_annotations: {summary: "ill refuses writes. Ask gofish-cluster."}

  - interval: 1m
    input_series:
      - {series: 'gofish_core_busy_seconds_total{instance="ill"}', values: '0+58x20'}
      - {series: 'gofish_core_busy_seconds_total{instance="well"}', values: '0+40x20'}
    alert_rule_test:
      - alertname: GofishCoreSaturated
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: ill, severity: warning}
            exp_annotations: {summary: "A core of ill is over 90 % busy. Look for a hot key."}

  - interval: 1m
    input_series:
      - {series: 'redis_rejected_connections_total{instance="ill"}', values: '0+1x20'}
      - {series: 'redis_rejected_connections_total{instance="well"}', values: '7x20'}
      - {series: 'gofish_ready{instance="ill"}', values: '1x20'}
      - {series: 'gofish_ready{instance="well"}', values: '1x20'}
    alert_rule_test:
      - alertname: GofishRejectsConnections
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: ill, severity: warning}
            exp_annotations: {summary: "ill turns clients away. See maxclients."}

  - interval: 1m
    input_series:
      - {series: 'gofish_certificate_expires_in_seconds{instance="ill"}', values: '600000x20'}
      - {series: 'gofish_certificate_expires_in_seconds{instance="well"}', values: '700000x20'}
    alert_rule_test:
      - alertname: GofishCertificateExpires
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: ill, severity: warning}
            exp_annotations: {summary: "The certificate of ill expires within a week."}

  - interval: 1h
    input_series:
      - {series: 'gofish_last_backup_timestamp_seconds{job="ill"}', values: '1x10 0x17'}
      - {series: 'gofish_last_backup_timestamp_seconds{job="well",instance="a"}', values: '1+3600x27'}
      - {series: 'gofish_last_backup_timestamp_seconds{job="well",instance="b"}', values: '1x27'}
      - {series: 'gofish_last_backup_timestamp_seconds{job="without backups"}', values: '0x27'}
    alert_rule_test:
      - alertname: GofishBackupIsOld
        eval_time: 27h
        exp_alerts:
          - exp_labels: {job: ill, severity: warning}
            exp_annotations: {summary: "The last backup of ill is older than 26 hours."}

  - interval: 5m
    input_series:
      - {series: 'gofish_last_backup_timestamp_seconds{job="ill"}', values: '0x324'}
      - {series: 'gofish_last_backup_timestamp_seconds{job="restarted"}', values: '1x10 0x313'}
      - {series: 'gofish_last_backup_timestamp_seconds{job="new"}', values: '_x300 0x24'}
      - {series: 'gofish_last_backup_timestamp_seconds{job="removed"}', values: '0x10'}
      - {series: 'gofish_last_backup_timestamp_seconds{job="cache"}', values: '0x324'}
      - {series: 'redis_aof_enabled{job="ill"}', values: '1x324'}
      - {series: 'redis_aof_enabled{job="cache"}', values: '0x324'}
    alert_rule_test:
      - alertname: GofishNoBackup
        eval_time: 27h
        exp_alerts:
          - exp_labels: {job: ill, severity: warning}
            exp_annotations: {summary: "No backup of ill is known."}

  - interval: 1m
    input_series:
      - {series: 'gofish_cold_used_bytes{instance="ill"}', values: '73x20'}
      - {series: 'gofish_cold_file_bytes{instance="ill"}', values: '100x20'}
      - {series: 'gofish_memory_noeviction{instance="ill"}', values: '1x20'}
      - {series: 'gofish_cold_used_bytes{instance="well"}', values: '71x20'}
      - {series: 'gofish_cold_file_bytes{instance="well"}', values: '100x20'}
      - {series: 'gofish_memory_noeviction{instance="well"}', values: '1x20'}
      - {series: 'gofish_cold_used_bytes{instance="cache"}', values: '80x20'}
      - {series: 'gofish_cold_file_bytes{instance="cache"}', values: '100x20'}
      - {series: 'gofish_memory_noeviction{instance="cache"}', values: '0x20'}
      - {series: 'gofish_cold_used_bytes{instance="without"}', values: '0x20'}
      - {series: 'gofish_cold_file_bytes{instance="without"}', values: '0x20'}
      - {series: 'gofish_memory_noeviction{instance="without"}', values: '1x20'}
    alert_rule_test:
      - alertname: GofishColdNearlyFull
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: ill, severity: warning}
            exp_annotations: {summary: "ill has nearly filled its cold-size, where writes fail."}

  - interval: 1m
    input_series:
      - {series: 'gofish_cold_keys_bytes{instance="ill"}', values: '68x20'}
      - {series: 'redis_memory_max_bytes{instance="ill"}', values: '100x20'}
      - {series: 'gofish_cold_keys_bytes{instance="well"}', values: '65x20'}
      - {series: 'redis_memory_max_bytes{instance="well"}', values: '100x20'}
      - {series: 'gofish_cold_keys_bytes{instance="unlimited"}', values: '68x20'}
      - {series: 'redis_memory_max_bytes{instance="unlimited"}', values: '0x20'}
    alert_rule_test:
      - alertname: GofishColdKeysFillMemory
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: ill, severity: warning}
            exp_annotations: {summary: "Keys alone are filling the memory of ill. Raise maxmemory."}

  - interval: 1m
    input_series:
      - {series: 'gofish_cold_write_errors_total{instance="ill"}', values: '0+1x20'}
      - {series: 'gofish_cold_read_errors_total{instance="ill"}', values: '0x20'}
      - {series: 'gofish_cold_write_errors_total{instance="ill-reader"}', values: '0x20'}
      - {series: 'gofish_cold_read_errors_total{instance="ill-reader"}', values: '0x10 1x9'}
      - {series: 'gofish_cold_write_errors_total{instance="well"}', values: '3x20'}
      - {series: 'gofish_cold_read_errors_total{instance="well"}', values: '3x20'}
    alert_rule_test:
      - alertname: GofishColdDiskFails
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: ill, severity: critical}
            exp_annotations: {summary: "ill cannot write or read values on disk. See its log."}
          - exp_labels: {instance: ill-reader, severity: critical}
            exp_annotations: {summary: "ill-reader cannot write or read values on disk. See its log."}

  - interval: 1m
    input_series:
      - {series: 'gofish_hints_lag_seconds{instance="ill",destination="site"}', values: '0+60x20'}
      - {series: 'gofish_hints_lag_seconds{instance="ill",destination="feed0"}', values: '59x20'}
    alert_rule_test:
      - alertname: GofishHintsLag
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: ill, destination: site, severity: warning}
            exp_annotations: {summary: "Changes on ill wait long for site. See INFO hints."}

  - interval: 1m
    input_series:
      - {series: 'gofish_hints_bytes{instance="ill",destination="site"}', values: '81x20'}
      - {series: 'gofish_hints_limit_bytes{instance="ill",destination="site"}', values: '100x20'}
      - {series: 'gofish_hints_bytes{instance="ill",destination="feed0"}', values: '79x20'}
      - {series: 'gofish_hints_limit_bytes{instance="ill",destination="feed0"}', values: '100x20'}
    alert_rule_test:
      - alertname: GofishHintsNearlyFull
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: ill, destination: site, severity: critical}
            exp_annotations: {summary: "ill is close to hints-max-size for site, where writes fail."}
