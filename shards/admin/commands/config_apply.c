/* Passes the settings on to every room that keeps something derived from them. */
#include "shards/admin/commands/config_apply.h"

#include "modules/keyspace/heap.h"
#include "shards/admin/commands/acl_command.h"
#include "shards/admin/commands/config_log.h"
#include "shards/base/partitions/release.h"
#include "shards/base/settings/list_option.h"
#include "shards/base/stats/usage.h"
#include "shards/execution/clients/listener.h"
#include "shards/execution/clients/slow_event.h"
#include "shards/execution/pubsub/notify.h"
#include "shards/execution/requests/request.h"
#include "shards/execution/script_store/catalog.h"
#include "shards/services/from_redis/source.h"
#include "shards/services/indexes/indexes.h"
#include "shards/storage/hints/hints.h"
#include "shards/storage/memory/eviction.h"
#include "shards/storage/memory/footprint.h"
#include "shards/worker.h"

/* Longer words are refused whatever proto-max-bulk-len says: what a packed value can hold. */
#define WORD_SIZE_MAX UINT32_MAX

/* Returns false if a later version has come first. */
static bool version_raise(struct gf_worker *worker, const struct gf_option *row, uint64_t version)
{
    size_t count;
    uint64_t *latest = &worker->settings_versions[row - gf_settings_rows(&count)];

    if (*latest > version)
        return false;
    *latest = version;
    return true;
}

void gf_worker_set_option(struct gf_worker *worker, const struct gf_option *row,
                          struct gf_bytes value, uint64_t version)
{
    char why[512];
    int error;

    if (!version_raise(worker, row, version))
        return;
    error = gf_settings_set(&worker->settings, row, value, why, sizeof(why));
    GF_ASSERT(error == GF_OK);
    gf_config_log_add(worker, row);
}

void gf_worker_set_list(struct gf_worker *worker, const struct gf_option *row, struct gf_rope *list,
                        uint64_t version)
{
    if (!version_raise(worker, row, version))
        return;
    gf_settings_list_put(&worker->settings, gf_rope_acquire(list));
    gf_config_log_add(worker, row);
}

void gf_worker_apply_settings(struct gf_worker *worker)
{
    const struct gf_settings *settings = &worker->settings;
    int64_t slow_us = settings->slowlog_log_slower_than;
    uint64_t size_max = settings->proto_max_bulk_len;

    if (size_max > WORD_SIZE_MAX)
        size_max = WORD_SIZE_MAX;
    worker->parser_limits = (struct gf_parser_limits)GF_PARSER_LIMITS_DEFAULT;
    worker->parser_limits.bulk_size_max = size_max;
    worker->limits = (struct gf_limits){
        .bulk_size_max = size_max,
        .hash_max_listpack_entries = settings->hash_max_listpack_entries,
        .hash_max_listpack_value = settings->hash_max_listpack_value,
        .list_max_listpack_size = settings->list_max_listpack_size,
        .set_max_intset_entries = settings->set_max_intset_entries,
        .set_max_listpack_entries = settings->set_max_listpack_entries,
        .set_max_listpack_value = settings->set_max_listpack_value,
        .zset_max_listpack_entries = settings->zset_max_listpack_entries,
        .zset_max_listpack_value = settings->zset_max_listpack_value,
        .hll_sparse_max_bytes = settings->hll_sparse_max_bytes,
        .stream_node_max_bytes = settings->stream_node_max_bytes,
        .stream_node_max_entries = settings->stream_node_max_entries,
    };
    gf_release_init_view(worker);
    gf_release_set_limits(worker);
    worker->space.space.value_mib_max = gf_maxmemory_value_mib_max(worker);
    worker->at_once = settings->command_slice_elements > 0 ? 0 : GF_SLICE_ELEMENTS;
    worker->record.limits++; /* the logs have to say so */
    (void)gf_output_limit_parse(settings->client_output_buffer_limit, worker->output_limits);
    worker->attention &= ~(uint32_t)GF_ATTENTION_TIMING;
    if (slow_us >= 0 && slow_us < 1000)
        worker->attention |= GF_ATTENTION_TIMING;
    gf_eviction_apply_settings(worker);
    gf_hints_apply_settings(worker); /* the rights depend on the feeds */
    gf_acl_apply_settings(worker);
    gf_listeners_apply_settings(worker);
    gf_catalog_apply_settings(worker);
    gf_indexes_apply_settings(worker);
    gf_usage_apply_settings(worker);
    gf_pause_apply_settings(worker);
    gf_source_apply_settings(worker);
    gf_source_clock_apply_settings(worker);
    gf_notify_apply(worker);
    gf_slow_event_settings(worker);
    gf_requests_trim(worker, gf_footprint_requests_size(worker));
    gf_client_memory_apply(worker);
    gf_maxmemory_apply(worker);
}
