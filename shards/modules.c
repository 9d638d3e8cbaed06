/* The list of the server's own modules. */
#include "shards/modules.h"

#include "core/assert.h"

extern const struct gf_module gf_archive_module;
extern const struct gf_module gf_auth_module;
extern const struct gf_module gf_client_kill_module;
extern const struct gf_module gf_client_list_module;
extern const struct gf_module gf_client_module;
extern const struct gf_module gf_client_pause_module;
extern const struct gf_module gf_cluster_module;
extern const struct gf_module gf_cluster_scan_module;
extern const struct gf_module gf_cluster_slot_module;
extern const struct gf_module gf_slot_stats_module;
extern const struct gf_module gf_acl_module;
extern const struct gf_module gf_config_module;
extern const struct gf_module gf_connection_module;
extern const struct gf_module gf_debug_module;
extern const struct gf_module gf_delkeys_module;
extern const struct gf_module gf_disk_module;
extern const struct gf_module gf_eval_module;
extern const struct gf_module gf_script_kill_module;
extern const struct gf_module gf_function_list_module;
extern const struct gf_module gf_function_module;
extern const struct gf_module gf_feed_module;
extern const struct gf_module gf_hints_module;
extern const struct gf_module gf_hotkeys_module;
extern const struct gf_module gf_index_module;
extern const struct gf_module gf_info_module;
extern const struct gf_module gf_latency_module;
extern const struct gf_module gf_migrate_module;
extern const struct gf_module gf_monitor_module;
extern const struct gf_module gf_node_memory_module;
extern const struct gf_module gf_plugin_module;
extern const struct gf_module gf_pubsub_info_module;
extern const struct gf_module gf_pubsub_module;
extern const struct gf_module gf_query_module;
extern const struct gf_module gf_search_config_module;
extern const struct gf_module gf_script_cache_module;
extern const struct gf_module gf_office_module;
extern const struct gf_module gf_role_module;
extern const struct gf_module gf_sentinel_module;
extern const struct gf_module gf_server_module;
extern const struct gf_module gf_site_module;
extern const struct gf_module gf_slowlog_module;
extern const struct gf_module gf_sync_module;
extern const struct gf_module gf_tracking_module;
extern const struct gf_module gf_transaction_module;

/* clang-format off */
const struct gf_module *const gf_server_modules[] = {
    &gf_connection_module,
    &gf_auth_module,
    &gf_client_module,
    &gf_client_list_module,
    &gf_client_kill_module,
    &gf_client_pause_module,
    &gf_tracking_module,
    &gf_transaction_module,
    &gf_script_cache_module,
    &gf_function_module,
    &gf_function_list_module,
    &gf_monitor_module,
    &gf_plugin_module,
    &gf_pubsub_module,
    &gf_pubsub_info_module,
    &gf_cluster_module,
    &gf_cluster_scan_module,
    &gf_cluster_slot_module,
    &gf_slot_stats_module,
    &gf_acl_module,
    &gf_config_module,
    &gf_debug_module,
    &gf_delkeys_module,
    &gf_disk_module,
    &gf_archive_module,
    &gf_feed_module,
    &gf_hints_module,
    &gf_hotkeys_module,
    &gf_index_module,
    &gf_info_module,
    &gf_latency_module,
    &gf_migrate_module,
    &gf_node_memory_module,
    &gf_server_module,
    &gf_role_module,
    &gf_office_module,
    &gf_sentinel_module,
    &gf_site_module,
    &gf_slowlog_module,
    &gf_query_module,
    &gf_search_config_module,
    &gf_sync_module,
    &gf_eval_module,
    &gf_script_kill_module,
};
/* clang-format on */

const uint32_t gf_server_modules_count = GF_COUNT(gf_server_modules);
