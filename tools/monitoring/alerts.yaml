# Alert rules for Prometheus: see docs/monitoring.md. The name of the job must contain "gofish".
groups:
  - name: gofish
    rules:
      - alert: GofishDown
        expr: up{job=~".*gofish.*"} == 0
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "Prometheus cannot reach {{ $labels.instance }}."}

      - alert: GofishNotReady
        expr: gofish_ready == 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} is not ready. Its /readyz says why."}

      - alert: GofishNoLeader
        expr: gofish_raft_leaderless == 1
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} knows no leader."}

      - alert: GofishTwin
        expr: gofish_cluster_twin == 1
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} hears of another cluster with the same founders. Keep all directories."}

      - alert: GofishFrequentElections
        expr: changes(gofish_raft_term[15m]) > 5
        for: 1m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} has seen more than five elections in 15 minutes."}

      - alert: GofishCopyDiffers
        expr: increase(gofish_copy_differences_total[1h]) > 0
        for: 1m
        labels: {severity: warning}
        annotations: {summary: "Data on {{ $labels.instance }} has differed from its leader's. See its log."}

      - alert: GofishPeerMissing
        expr: gofish_raft_peer_connected * gofish_raft_peer_votes == 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.peer_host }}:{{ $labels.peer_port }} is down for {{ $labels.instance }}, or has no vote."}

      - alert: GofishPeerInTrouble
        expr: count without (flags) (gofish_raft_peer_info{flags!="none"})
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} sees {{ $labels.peer_host }}:{{ $labels.peer_port }} in trouble. Ask gofish-cluster."}

      # Nodes before 0.3.0 lack the metric.
      - alert: GofishOldRelease
        expr: >-
          (gofish_cluster_speaks or 0 * gofish_ready)
          < on (namespace, job) group_left max by (namespace, job) (gofish_cluster_speaks)
        for: 1h
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} has an older release than others of its job."}

      - alert: GofishVersionHeld
        expr: gofish_cluster_version_held > 0
        for: 1d
        labels: {severity: warning}
        annotations: {summary: "The old version is held by {{ $labels.instance }}. Remove cluster-hold-version once the release is to stay."}

      - alert: GofishPartitionsWithoutMajority
        expr: gofish_partitions_without_majority > 0
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} knows of partitions that cannot serve."}

      - alert: GofishPartitionsShortOfCopies
        expr: gofish_partitions_short_of_copies > 0
        for: 15m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} knows of partitions with too few copies."}

      - alert: GofishVoterMissing
        expr: gofish_map_voters_well < gofish_map_voters
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "A voter of the map is down for {{ $labels.instance }}, has no vote, or has a full disk."}

      - alert: GofishNoSpareVoter
        expr: gofish_map_voters_spare == 0
        for: 15m
        labels: {severity: critical}
        annotations: {summary: "If one more voter of the map fails for {{ $labels.instance }}, no node serves."}

      - alert: GofishRestoreUnfinished
        expr: gofish_restore_unfinished == 1
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} has only a part of its data. Finish the restore, the import or the load by REPLICAOF."}

      # The second line is for a disk that others fill, beside a small log.
      - alert: GofishDiskNearlyFull
        expr: >-
          gofish_disk_full_ratio >= 0.8 or
          gofish_disk_room_bytes < 0.5 * (gofish_disk_room_bytes offset 1h)
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} is running out of room on its disk, where writes fail."}

      - alert: GofishDiskFull
        expr: gofish_log_disk_full == 1
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} has no room for its log."}

      - alert: GofishMemoryNearlyFull
        # The second line is for nodes before 0.3.0.
        expr: >-
          gofish_memory_full_ratio > 0.9 or
          redis_memory_used_bytes / (redis_memory_max_bytes > 0) > 0.9 and gofish_memory_noeviction == 1
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} is close to maxmemory, where writes fail."}

      - alert: GofishWaitsForMemory
        expr: gofish_memory_wait_ratio > 0.5
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "Commands on {{ $labels.instance }} wait for memory. Raise maxmemory."}

      # The counters catch refusals between two scrapes.
      - alert: GofishRefusesWrites
        expr: >-
          min_over_time(gofish_takes_writes[2m]) == 0 or
          sum without (err) (increase(redis_errors_total{err=~"OOM|HINTSFULL|MISCONF|BUSY|READONLY|CLUSTERDOWN"}[2m])) > 0
          and gofish_ready
        for: 3m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} refuses writes. Ask gofish-cluster."}

      - alert: GofishCoreSaturated
        expr: rate(gofish_core_busy_seconds_total[5m]) > 0.9
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "A core of {{ $labels.instance }} is over 90 % busy. Look for a hot key."}

      - alert: GofishRejectsConnections
        expr: increase(redis_rejected_connections_total[5m]) > 0 and gofish_ready
        for: 1m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} turns clients away. See maxclients."}

      - alert: GofishCertificateExpires
        expr: gofish_certificate_expires_in_seconds < 7 * 86400
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "The certificate of {{ $labels.instance }} expires within a week."}

      # For daily backups. A node forgets the time when it restarts, so this looks back a week.
      - alert: GofishBackupIsOld
        expr: time() - (max by (namespace, job) (max_over_time(gofish_last_backup_timestamp_seconds[7d])) > 0) > 26 * 3600
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "The last backup of {{ $labels.job }} is older than 26 hours."}

      # It takes over from the one above after that week. Remove it if you want no backups.
      - alert: GofishNoBackup
        expr: >-
          max by (namespace, job) (max_over_time(gofish_last_backup_timestamp_seconds[7d])) == 0
          and on (namespace, job) max_over_time(gofish_last_backup_timestamp_seconds[1d] offset 26h)
          and on (namespace, job) (gofish_last_backup_timestamp_seconds unless redis_aof_enabled == 0)
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "No backup of {{ $labels.job }} is known."}

      # 80 % of the files can be filled. In a cache, they are always full.
      - alert: GofishColdNearlyFull
        expr: gofish_cold_used_bytes > 0.9 * 0.8 * gofish_cold_file_bytes and gofish_memory_noeviction == 1
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} has nearly filled its cold-size, where writes fail."}

      - alert: GofishColdKeysFillMemory
        expr: gofish_cold_keys_bytes / (redis_memory_max_bytes > 0) > 2 / 3
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "Keys alone are filling the memory of {{ $labels.instance }}. Raise maxmemory."}

      - alert: GofishColdDiskFails
        expr: increase(gofish_cold_write_errors_total[15m]) + increase(gofish_cold_read_errors_total[15m]) > 0
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} cannot write or read values on disk. See its log."}

      - alert: GofishHintsLag
        expr: gofish_hints_lag_seconds > 60
        for: 2m
        labels: {severity: warning}
        annotations: {summary: "Changes on {{ $labels.instance }} wait long for {{ $labels.destination }}. See INFO hints."}

      - alert: GofishHintsNearlyFull
        expr: gofish_hints_bytes > 0.8 * gofish_hints_limit_bytes
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} is close to hints-max-size for {{ $labels.destination }}, where writes fail."}
