/* See metric_table.h. The names, types and labels of redis_* are those of redis_exporter. */
#include "shards/console/metric_table.h"

#define GAUGE(text) .name = (text), .type = "gauge"
#define COUNTER(text) .name = (text), .type = "counter"

#define COMMAND(text) .line = "cmdstat_*", .field = (text), .labels = "cmd=$1"
#define DATABASE(text) .line = "db*", .field = (text), .labels = "db=$line"
#define CORE(text) .line = "core*", .field = (text), .labels = "core=$1"
#define PEER(text) .line = "node*", .field = (text), .labels = "peer_host=host,peer_port=port"

#define INSTANCE                                                                                   \
    "role,redis_version,redis_build_id,redis_mode,os,maxmemory_policy,tcp_port,run_id,process_id"
#define MASTER "master_host,master_port"
#define REPLICA "slave_ip=ip,slave_port=port,slave_state=state"

const struct gf_metric gf_metric_table[] = {
    /* The process. */
    {GAUGE("redis_up"), .line = "redis_version", .is = "*"},
    {GAUGE("redis_instance_info"), .line = "redis_version", .is = "*", .labels = INSTANCE},
    {GAUGE("redis_uptime_in_seconds"), .line = "uptime_in_seconds"},
    {GAUGE("redis_process_id"), .line = "process_id"},
    {COUNTER("redis_cpu_sys_seconds_total"), .line = "used_cpu_sys"},
    {COUNTER("redis_cpu_user_seconds_total"), .line = "used_cpu_user"},
    {COUNTER("redis_cpu_sys_main_thread_seconds_total"), .line = "used_cpu_sys_main_thread"},
    {COUNTER("redis_cpu_user_main_thread_seconds_total"), .line = "used_cpu_user_main_thread"},

    /* Clients. */
    {GAUGE("redis_connected_clients"), .line = "connected_clients"},
    {GAUGE("redis_blocked_clients"), .line = "blocked_clients"},
    {GAUGE("redis_tracking_clients"), .line = "tracking_clients"},
    {GAUGE("redis_tracking_total_keys"), .line = "tracking_total_keys"},
    {GAUGE("redis_pubsub_channels"), .line = "pubsub_channels"},
    {GAUGE("redis_pubsub_patterns"), .line = "pubsub_patterns"},
    {GAUGE("redis_config_maxclients"), .line = "maxclients"},
    {GAUGE("redis_client_recent_max_input_buffer_bytes"), .line = "client_recent_max_input_buffer"},
    {GAUGE("redis_client_recent_max_output_buffer_bytes"),
     .line = "client_recent_max_output_buffer"},
    {COUNTER("redis_connections_received_total"), .line = "total_connections_received"},
    {COUNTER("redis_rejected_connections_total"), .line = "rejected_connections"},
    {COUNTER("redis_net_input_bytes_total"), .line = "total_net_input_bytes"},
    {COUNTER("redis_net_output_bytes_total"), .line = "total_net_output_bytes"},

    /* Commands. */
    {COUNTER("redis_commands_processed_total"), .line = "total_commands_processed"},
    {COUNTER("redis_commands_total"), COMMAND("calls")},
    {COUNTER("redis_commands_duration_seconds_total"), COMMAND("usec"), .divisor = 1e6},
    {COUNTER("redis_commands_failed_calls_total"), COMMAND("failed_calls")},
    {COUNTER("redis_commands_rejected_calls_total"), COMMAND("rejected_calls")},
    {COUNTER("redis_total_error_replies"), .line = "total_error_replies"},
    {COUNTER("redis_errors_total"), .line = "errorstat_*", .field = "count", .labels = "err=$1"},
    {GAUGE("redis_slowlog_length"), .line = "slowlog_length"},
    {.name = "redis_latency_percentiles_usec",
     .type = "summary",
     .line = "latency_percentiles_usec_*",
     .field = "p*",
     .labels = "cmd=$1,quantile=$2"},
    {.name = "redis_latency_percentiles_usec_sum", COMMAND("usec")},
    {.name = "redis_latency_percentiles_usec_count", COMMAND("calls")},

    /* Keys. */
    {GAUGE("redis_db_keys"), DATABASE("keys")},
    {GAUGE("redis_db_keys_expiring"), DATABASE("expires")},
    {GAUGE("redis_db_avg_ttl_seconds"), DATABASE("avg_ttl"), .divisor = 1e3},
    {COUNTER("redis_keyspace_hits_total"), .line = "keyspace_hits"},
    {COUNTER("redis_keyspace_misses_total"), .line = "keyspace_misses"},
    {COUNTER("redis_expired_keys_total"), .line = "expired_keys"},
    {COUNTER("redis_evicted_keys_total"), .line = "evicted_keys"},

    /* Memory. */
    {GAUGE("redis_memory_used_bytes"), .line = "used_memory"},
    {GAUGE("redis_memory_used_rss_bytes"), .line = "used_memory_rss"},
    {GAUGE("redis_memory_used_peak_bytes"), .line = "used_memory_peak"},
    {GAUGE("redis_memory_used_dataset_bytes"), .line = "used_memory_dataset"},
    {GAUGE("redis_memory_used_overhead_bytes"), .line = "used_memory_overhead"},
    {GAUGE("redis_memory_used_startup_bytes"), .line = "used_memory_startup"},
    {GAUGE("redis_memory_used_lua_bytes"), .line = "used_memory_lua"},
    {GAUGE("redis_memory_used_scripts_bytes"), .line = "used_memory_scripts"},
    {GAUGE("redis_memory_max_bytes"), .line = "maxmemory"},
    {GAUGE("redis_config_maxmemory"), .line = "maxmemory"},
    {GAUGE("redis_total_system_memory_bytes"), .line = "total_system_memory"},
    {GAUGE("redis_mem_clients_normal"), .line = "mem_clients_normal"},
    {GAUGE("redis_mem_fragmentation_bytes"), .line = "mem_fragmentation_bytes"},
    {GAUGE("redis_mem_fragmentation_ratio"), .line = "mem_fragmentation_ratio"},
    {GAUGE("redis_allocator_allocated_bytes"), .line = "allocator_allocated"},
    {GAUGE("redis_allocator_active_bytes"), .line = "allocator_active"},
    {GAUGE("redis_allocator_resident_bytes"), .line = "allocator_resident"},
    {GAUGE("redis_allocator_frag_ratio"), .line = "allocator_frag_ratio"},
    {GAUGE("redis_lazyfree_pending_objects"), .line = "lazyfree_pending_objects"},
    {GAUGE("redis_number_of_cached_scripts"), .line = "number_of_cached_scripts"},

    /* Persistence. */
    {GAUGE("redis_loading_dump_file"), .line = "loading"},
    {GAUGE("redis_rdb_changes_since_last_save"), .line = "rdb_changes_since_last_save"},
    {GAUGE("redis_rdb_bgsave_in_progress"), .line = "rdb_bgsave_in_progress"},
    {GAUGE("redis_rdb_last_save_timestamp_seconds"), .line = "rdb_last_save_time"},
    {GAUGE("redis_rdb_last_bgsave_status"), .line = "rdb_last_bgsave_status", .is = "ok"},
    {GAUGE("redis_rdb_last_bgsave_duration_sec"), .line = "rdb_last_bgsave_time_sec"},
    {GAUGE("redis_aof_enabled"), .line = "aof_enabled"},
    {GAUGE("redis_aof_rewrite_in_progress"), .line = "aof_rewrite_in_progress"},
    {GAUGE("redis_aof_current_size_bytes"), .line = "aof_current_size"},
    {GAUGE("redis_aof_base_size_bytes"), .line = "aof_base_size"},
    {GAUGE("redis_aof_delayed_fsync"), .line = "aof_delayed_fsync"},
    {GAUGE("redis_aof_last_write_status"), .line = "aof_last_write_status", .is = "ok"},
    {GAUGE("redis_aof_last_bgrewrite_status"), .line = "aof_last_bgrewrite_status", .is = "ok"},
    {GAUGE("gofish_last_backup_timestamp_seconds"), .line = "last_backup_time",
     .help = "Unix time of the latest backup; 0 if none was reported since the start."},

    /* Replicas and slots. */
    {GAUGE("redis_connected_slaves"), .line = "connected_slaves"},
    {GAUGE("redis_connected_slave_lag_seconds"), .line = "slave*", .field = "lag",
     .labels = REPLICA},
    {GAUGE("redis_connected_slave_offset_bytes"), .line = "slave*", .field = "offset",
     .labels = REPLICA},
    {GAUGE("redis_master_repl_offset"), .line = "master_repl_offset"},
    {GAUGE("redis_master_link_up"), .line = "master_link_status", .is = "up", .labels = MASTER},
    {GAUGE("redis_master_last_io_seconds_ago"), .line = "master_last_io_seconds_ago",
     .labels = MASTER},
    {GAUGE("redis_master_sync_in_progress"), .line = "master_sync_in_progress", .labels = MASTER},
    {GAUGE("redis_slave_repl_offset"), .line = "slave_repl_offset", .labels = MASTER},
    {GAUGE("redis_cluster_enabled"), .line = "cluster_enabled"},
    {GAUGE("redis_cluster_state"), .line = "cluster_state", .is = "ok"},
    {GAUGE("redis_cluster_slots_assigned"), .line = "cluster_slots_assigned"},
    {GAUGE("redis_cluster_slots_ok"), .line = "cluster_slots_ok"},
    {GAUGE("redis_cluster_slots_fail"), .line = "cluster_slots_fail"},
    {GAUGE("redis_cluster_slots_pfail"), .line = "cluster_slots_pfail"},
    {GAUGE("redis_cluster_known_nodes"), .line = "cluster_known_nodes"},
    {GAUGE("redis_cluster_size"), .line = "cluster_size"},

    /* From here on, what only go-fish has. */
    {GAUGE("gofish_ready"), .line = "ready", .help = "1 if HEALTH answers OK."},
    {GAUGE("gofish_build_info"), .line = "gofish_version", .is = "*",
     .labels = "version=gofish_version,commit=redis_git_sha1,io_driver", .help = "Always 1."},
    {GAUGE("gofish_memory_noeviction"), .line = "maxmemory_policy", .is = "noeviction",
     .help = "1 if no key is evicted at maxmemory."},
    {COUNTER("gofish_auth_failures_total"), .line = "acl_access_denied_auth",
     .help = "Refused logins."},
    {COUNTER("gofish_commands_relayed_total"), .line = "commands_relayed",
     .help = "Requests passed on to the node with their keys."},

    /* Cores. */
    {COUNTER("gofish_core_busy_seconds_total"), CORE("busy_usec"), .divisor = 1e6,
     .help = "Time not spent waiting."},
    {COUNTER("gofish_core_local_commands_total"), CORE("local"),
     .help = "Commands that ran on their client's core."},
    {COUNTER("gofish_core_remote_commands_total"), CORE("remote"),
     .help = "Commands sent to one other core."},
    {COUNTER("gofish_core_multi_commands_total"), CORE("multi"),
     .help = "Commands over several cores."},
    {GAUGE("gofish_core_longest_turn_seconds"), CORE("turn_max_usec"), .divisor = 1e6,
     .help = "The longest time for which the core served no client."},
    {GAUGE("gofish_core_connections"), CORE("connections"), .help = "Clients of the core."},
    {GAUGE("gofish_core_keys"), CORE("keys"), .help = "Keys of the core."},
    {GAUGE("gofish_core_data_bytes"), CORE("data_bytes"), .help = "Memory of those keys."},

    /* The log. */
    {GAUGE("gofish_log_size_bytes"), .line = "aof_current_size", .help = "The log's files."},
    {GAUGE("gofish_log_pending_bytes"), .line = "aof_pending_size",
     .help = "What waits for the disk."},
    {GAUGE("gofish_log_disk_full"), .line = "aof_last_write_status", .is = "err",
     .help = "1 while the disk has no room for the log."},
    {COUNTER("gofish_log_rewrites_total"), .line = "aof_rewrites",
     .help = "Rewrites of the whole log."},
    {GAUGE("gofish_log_loaded_ratio"), .line = "loading_loaded_perc", .divisor = 100,
     .help = "Progress while the log is read."},

    /* A cluster with one leader. */
    {GAUGE("gofish_raft_term"), .line = "term", .help = "The term of partition 0."},
    {GAUGE("gofish_raft_leaderless"), .line = "leader_node", .is = "-1",
     .help = "1 if this node knows no leader."},
    {GAUGE("gofish_raft_peer_connected"), PEER("connected"),
     .help = "1 if this node has a link to the peer."},
    {GAUGE("gofish_raft_peer_votes"), PEER("votes"), .help = "1 if the peer has a vote."},
    {GAUGE("gofish_raft_peer_info"), .line = "node*", .field = "flags", .is = "*",
     .labels = "peer_host=host,peer_port=port,flags",
     .help = "Always 1. The flags are the runbook's troubles."},
    {GAUGE("gofish_raft_peer_behind_entries"), PEER("behind"),
     .help = "Log entries that the peer has not applied."},
    {GAUGE("gofish_raft_peer_lag_seconds"), PEER("lag_ms"), .divisor = 1e3,
     .help = "How long the oldest of them has waited."},

    /* A spread cluster. */
    {GAUGE("gofish_cluster_nodes"), .line = "cluster_nodes",
     .help = "Running nodes in this node's map."},
    {GAUGE("gofish_cluster_map_version"), .line = "cluster_map_version",
     .help = "It rises with each change of the map."},
    {GAUGE("gofish_raft_term"), .line = "cluster_map_term",
     .help = "The term of the map's group; 0 on a node that is no founder."},
    {GAUGE("gofish_copies_terms"), .line = "copies_terms",
     .help = "The sum of the terms of this node's copies."},
    {GAUGE("gofish_copies_behind_entries"), .line = "copies_behind",
     .help = "Committed entries that this node's copies have not applied."},
    {GAUGE("gofish_copies_lag_seconds"), .line = "copies_lag_ms", .divisor = 1e3,
     .help = "How long the oldest of them has waited."},
    {GAUGE("gofish_partitions"), .line = "partitions", .help = "Partitions in all."},
    {GAUGE("gofish_partitions_served"), .line = "partitions_served",
     .help = "Partitions that this node owns and serves."},
    {GAUGE("gofish_partitions_held"), .line = "partitions_held",
     .help = "Partitions whose keys this node has, or is to get."},
    {GAUGE("gofish_partitions_moving"), .line = "partitions_moving",
     .help = "Moves from or to this node."},
    {GAUGE("gofish_partitions_short_of_copies"), .line = "partitions_short_of_copies",
     .help = "Partitions of the cluster with too few running copies."},
    {GAUGE("gofish_partitions_without_majority"), .line = "partitions_without_majority",
     .help = "Partitions of the cluster that cannot serve for lack of copies."},
    {GAUGE("gofish_move_keys"), .line = "move_keys",
     .help = "Keys of the partition that this node sends."},
    {GAUGE("gofish_move_keys_sent"), .line = "move_keys_sent",
     .help = "Those of them that are sent."},
    {GAUGE("gofish_copy_entries_goal"), .line = "copy_entries_goal",
     .help = "Log entries that the arriving copies need."},
    {GAUGE("gofish_copy_entries"), .line = "copy_entries",
     .help = "Those of them that have arrived."},

    /* REPLICAOF. */
    {GAUGE("gofish_source_following"), .line = "source_state", .is = "following",
     .help = "1 while the copy of the source is whole, and all links are up."},
    {GAUGE("gofish_source_stopped"), .line = "source_state", .is = "stopped",
     .help = "1 if following has failed, and needs an operator."},
    {GAUGE("gofish_source_snapshot_keys"), .line = "source_snapshot_keys",
     .help = "Keys in the source's snapshot."},
    {GAUGE("gofish_source_loaded_keys"), .line = "source_loaded_keys",
     .help = "Those of them that are loaded."},
    {GAUGE("gofish_source_lag_bytes"), .line = "source_lag_bytes",
     .help = "Of the source's stream: received, and not applied yet."},
    {COUNTER("gofish_source_full_syncs_total"), .line = "source_full_syncs",
     .help = "Snapshots of the source that have replaced the data."},

    /* TLS. */
    {GAUGE("gofish_certificate_expires_in_seconds"), .line = "tls_server_cert_expires_in_seconds",
     .help = "Of the server's certificate; 0 once it has expired."},
    {GAUGE("gofish_ca_certificate_expires_in_seconds"), .line = "tls_ca_cert_expires_in_seconds",
     .labels = "serial=tls_ca_cert_serial",
     .help = "Of the CA's certificate; the serial is none if there is no such file."},
    {COUNTER("gofish_tls_failures_total"), .line = "tls_failures",
     .help = "Failed handshakes, damaged records and refused plain clients."},
};

const size_t gf_metric_table_count = sizeof(gf_metric_table) / sizeof(gf_metric_table[0]);
