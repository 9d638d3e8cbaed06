/* See sources.h. */
#include "shards/services/to_redis/sources.h"

#include "core/alloc.h"
#include "core/text.h"
#include "shards/base/placement/directory.h"
#include "shards/cluster/transport/circuit.h"
#include "shards/cluster/transport/relay.h"
#include "shards/services/to_redis/outflow.h"
#include "shards/services/to_redis/query.h"
#include "shards/services/to_redis/tap.h"
#include "shards/worker.h"

static void circuit_replied(void *owner, struct gf_bytes reply)
{
    struct gf_export_source *source = owner;

    gf_buf_add(&source->reply, reply);
    gf_outflow_wake(source->outflow);
}

static void circuit_ended(void *owner, bool may_have_run)
{
    struct gf_export_source *source = owner;

    (void)may_have_run; /* nothing is sent again */
    source->circuit = NULL;
    gf_outflow_fail(source->outflow, "the connection to a node has failed");
}

static void circuits_open(struct gf_export_sources *sources, struct gf_worker *worker)
{
    static const struct gf_circuit_hooks hooks = {circuit_replied, circuit_ended};
    const struct gf_directory *directory = worker->directory;
    struct gf_circuit_terms terms = {.user = GF_USER_UNCHECKED};

    if (directory->self == GF_NO_NODE || gf_cluster_map_owned(&directory->map, GF_NO_NODE) > 0) {
        gf_outflow_fail(sources->outflow, "the cluster does not serve all keys");
        return;
    }
    for (uint16_t node = 0; node < directory->map.nodes_count; node++) {
        struct gf_export_source *source = &sources->items[sources->count];

        if (node != directory->self && gf_cluster_map_owned(&directory->map, node) == 0)
            continue;
        source->outflow = sources->outflow;
        source->circuit = gf_circuit_open(gf_relay_to(worker, node), &terms, &hooks, source);
        sources->count++;
    }
}

void gf_export_sources_open(struct gf_export_sources *sources, struct gf_outflow *outflow)
{
    struct gf_worker *worker = outflow->worker;
    size_t count_max = worker->layout.splits_keys ? GF_NODES_MAX : 1;

    *sources = (struct gf_export_sources){
        .outflow = outflow,
        .items = gf_alloc_zero(GF_MEMORY_OTHER, count_max * sizeof(*sources->items)),
        .ownership = gf_tap_ownership(worker),
    };
    if (worker->layout.splits_keys)
        circuits_open(sources, worker);
    else
        sources->count = 1;
}

void gf_export_sources_close(struct gf_export_sources *sources)
{
    for (uint32_t i = 0; i < sources->count; i++) {
        gf_circuit_close(sources->items[i].circuit);
        gf_buf_deinit(&sources->items[i].reply);
    }
    gf_free(GF_MEMORY_OTHER, sources->items);
}

static void reply_await(struct gf_outflow *outflow, struct gf_export_source *source,
                        const struct gf_bytes *words, uint32_t count)
{
    for (;;) {
        while (source->reply.size == 0 && gf_outflow_wait(outflow))
            continue;
        if (!source->circuit || !gf_query_outwait(outflow, gf_buf_bytes(&source->reply)))
            break;
        gf_buf_deinit(&source->reply);
        gf_resp_put_request(gf_circuit_out(source->circuit), words, count);
    }
    if (!gf_resp_is(gf_query_check(outflow, gf_buf_bytes(&source->reply)), '$'))
        gf_outflow_fail(outflow, GF_TAP_MOVED);
}

void gf_export_sources_ask(struct gf_export_sources *sources, const struct gf_bytes *words,
                           uint32_t count)
{
    for (uint32_t i = 0; i < sources->count && gf_outflow_is_on(sources->outflow); i++) {
        struct gf_export_source *source = &sources->items[i];
        struct gf_query query = {.outflow = sources->outflow};

        gf_buf_deinit(&source->reply);
        if (source->circuit) {
            gf_resp_put_request(gf_circuit_out(source->circuit), words, count);
        } else {
            (void)gf_query_ask(&query, words, count);
            source->reply = query.bytes;
        }
    }
    for (uint32_t i = 0; i < sources->count; i++)
        reply_await(sources->outflow, &sources->items[i], words, count);
}

void gf_export_sources_tap(struct gf_export_sources *sources, const char *verb)
{
    gf_export_sources_ask(sources,
                          GF_WORDS(GF_BYTES("REPLCONF"), GF_BYTES("tap"), gf_bytes_of(verb)));
}

struct gf_bytes gf_export_sources_text(const struct gf_export_sources *sources, uint32_t index)
{
    if (!gf_outflow_is_on(sources->outflow))
        return GF_BYTES("");
    return gf_resp_body(gf_buf_bytes(&sources->items[index].reply));
}
