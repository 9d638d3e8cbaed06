/* See resend.h. */
#include "shards/services/to_redis/resend.h"

#include <stdlib.h>

#include "core/alloc.h"
#include "core/text.h"
#include "protocol/rdb/bloom.h"
#include "protocol/rdb/document.h"
#include "protocol/rdb/trie.h"
#include "protocol/rdb/vector_set.h"
#include "protocol/rdb/value_requests.h"
#include "shards/cluster/transport/resp.h"
#include "shards/server.h"
#include "shards/services/to_redis/outflow.h"
#include "shards/services/to_redis/query.h"
#include "shards/services/to_redis/tap.h"
#include "shards/worker.h"

#define LARGE_SIZE (64u << 10) /* bytes of a payload */
#define REST_NS_PER_BYTE 125u  /* so one key takes at most 8 MB a second */
#define RESTING_SIZE_MAX (256u << 10)

struct change {
    uint32_t db;
    struct gf_bytes name; /* as a RESP string */
};

/* ---- commands -------------------------------------------------------------------------------- */

static void word_write(struct gf_outflow *outflow, struct gf_bytes word)
{
    gf_resp_put_header(&outflow->out, '$', word.size);
    gf_pace_append(&outflow->pace, &outflow->out, word);
    gf_chain_append(&outflow->out, GF_BYTES("\r\n"));
}

static void command_write(struct gf_outflow *outflow, const struct gf_bytes *words, uint32_t count)
{
    gf_resp_put_header(&outflow->out, '*', count);
    for (uint32_t i = 0; i < count; i++)
        word_write(outflow, words[i]);
}

static void select_write(struct gf_resend *resend, uint32_t db)
{
    if (resend->db != db)
        command_write(resend->fetch.outflow, GF_WORDS(GF_BYTES("SELECT"), GF_WORD_OF(db)));
    resend->db = db;
}

static void converted_write(struct gf_outflow *outflow, struct gf_rdb_reader *reader)
{
    struct gf_chain payload = {0};

    gf_rdb_convert_to_payload(reader, outflow->terms.rdb_version, &payload);
    gf_chain_seal(&payload);
    gf_resp_put_header(&outflow->out, '$', gf_chain_size(&payload));
    while (!gf_chain_empty(&payload)) {
        struct gf_bytes piece = gf_chunk_bytes(payload.first);

        gf_pace_append(&outflow->pace, &outflow->out, piece);
        gf_chain_consume(&payload, piece.size);
        gf_pace_step(&outflow->pace, (uint32_t)(piece.size / GF_PACE_STEP_SIZE));
    }
    gf_chain_append(&outflow->out, GF_BYTES("\r\n"));
    gf_chain_clear(&payload);
}

static void restore_write(struct gf_outflow *outflow, struct gf_fetched *fetched)
{
    gf_resp_put_header(&outflow->out, '*', 6);
    word_write(outflow, GF_BYTES("RESTORE"));
    word_write(outflow, fetched->key.name);
    gf_resp_put_number(&outflow->out, fetched->key.expire_ms);
    if (outflow->terms.rdb_version >= GF_RDB_VERSION_VALKEY &&
        gf_rdb_has_field_expiry(&fetched->reader))
        converted_write(outflow, &fetched->reader);
    else
        word_write(outflow, fetched->payload);
    word_write(outflow, GF_BYTES("REPLACE"));
    word_write(outflow, GF_BYTES("ABSTTL"));
}

struct rebuild {
    struct gf_rdb_requests requests;
    struct gf_outflow *outflow;
};

static bool request_done(struct gf_rdb_requests *requests)
{
    struct gf_outflow *outflow = gf_container(requests, struct rebuild, requests)->outflow;
    size_t size = gf_chain_size(&requests->chain);

    gf_chain_splice(&outflow->out, &requests->chain);
    gf_pace_step(&outflow->pace, 1 + (uint32_t)(size / GF_PACE_STEP_SIZE));
    return gf_outflow_is_on(outflow);
}

/* By the commands of its type, where a payload would not do. */
static void rebuild_write(struct gf_outflow *outflow, struct gf_fetched *fetched)
{
    struct rebuild rebuild = {.outflow = outflow};
    struct gf_rdb_key key = fetched->key;

    command_write(outflow, GF_WORDS(GF_BYTES("UNLINK"), key.name));
    fetched->reader.key = key.name;
    gf_rdb_requests_init(&rebuild.requests, request_done);
    gf_rdb_value_read(&fetched->reader, &rebuild.requests);
    gf_rdb_requests_deinit(&rebuild.requests);
    if (key.expire_ms != 0)
        command_write(outflow,
                      GF_WORDS(GF_BYTES("PEXPIREAT"), key.name, GF_WORD_OF(key.expire_ms)));
}

static void key_write(struct gf_outflow_fetch *fetch, struct gf_fetched *fetched)
{
    struct gf_resend *resend = gf_container(fetch, struct gf_resend, fetch);
    struct gf_outflow *outflow = fetch->outflow;
    size_t size = fetched->payload.size;

    select_write(resend, fetched->db);
    if (size == 0)
        command_write(outflow, GF_WORDS(GF_BYTES("UNLINK"), fetched->key.name));
    else if (gf_rdb_is_portable(&fetched->reader))
        restore_write(outflow, fetched);
    else
        rebuild_write(outflow, fetched);
    if (size >= LARGE_SIZE && resend->resting.size < RESTING_SIZE_MAX)
        (void)gf_key_queue_push(&resend->resting, fetched->db, fetched->key.name,
                                outflow->worker->core->now_ns + size * REST_NS_PER_BYTE);
}

void gf_resend_module_values(struct gf_resend *resend)
{
    static const char *const types[] = {GF_RDB_JSON_NAME, GF_RDB_BLOOM_NAME, GF_RDB_TRIE_NAME,
                                        GF_RDB_VSET_NAME};

    for (uint32_t db = 0; db < resend->fetch.outflow->worker->settings.databases; db++) {
        for (size_t i = 0; i < GF_COUNT(types) && resend->lacks_module_values[db]; i++) {
            resend->fetch.type = types[i];
            gf_fetch_database(&resend->fetch, db);
        }
    }
    resend->fetch.type = NULL;
}

static void losses_forget(struct gf_outflow *outflow, struct gf_key_queue *losses, uint32_t db)
{
    struct gf_queued_key *next;

    for (struct gf_queued_key *key = gf_key_queue_next(losses, NULL); key; key = next) {
        next = gf_key_queue_next(losses, key);
        if (key->node.db == db)
            gf_key_queue_remove(losses, key);
        gf_pace_step(&outflow->pace, 1);
    }
}

void gf_resend_database(struct gf_resend *resend, uint32_t db)
{
    struct gf_outflow *outflow = resend->fetch.outflow;

    losses_forget(outflow, &outflow->trees, db);
    losses_forget(outflow, &outflow->marked_streams, db);
    if (gf_fetch_has_database(outflow, db)) {
        select_write(resend, db);
        command_write(outflow, GF_WORDS(GF_BYTES("FLUSHDB"), GF_BYTES("ASYNC")));
    }
    gf_fetch_database(&resend->fetch, db);
}

void gf_resend_libraries(struct gf_resend *resend)
{
    struct gf_query query = {.outflow = resend->fetch.outflow};
    struct gf_bytes payload = gf_fetch_libraries(&query);

    command_write(query.outflow,
                  GF_WORDS(GF_BYTES("FUNCTION"), GF_BYTES("RESTORE"), payload, GF_BYTES("FLUSH")));
    gf_query_deinit(&query);
}

/* ---- changed keys ---------------------------------------------------------------------------- */

static int change_compare(const void *a, const void *b)
{
    const struct change *left = a;
    const struct change *right = b;

    return (left->db > right->db) - (left->db < right->db);
}

static void changes_send(struct gf_resend *resend, struct change *changes, uint32_t count)
{
    struct gf_buf names = {0};

    qsort(changes, count, sizeof(*changes), change_compare);
    for (uint32_t i = 0; i < count; i++) {
        gf_buf_add(&names, changes[i].name);
        if (i + 1 < count && changes[i + 1].db == changes[i].db)
            continue;
        gf_fetch_keys(&resend->fetch, changes[i].db, gf_buf_bytes(&names));
        gf_buf_deinit(&names);
    }
}

void gf_resend_keys(struct gf_resend *resend, struct gf_bytes pairs, uint64_t since_ns)
{
    struct change changes[GF_TAP_KEYS_MAX];
    struct gf_bytes rest = gf_resp_body(pairs);
    uint64_t pairs_count = gf_resp_count(pairs) / 2;
    uint32_t count = 0;

    if (pairs_count > GF_TAP_KEYS_MAX) {
        gf_outflow_fail(resend->fetch.outflow, "a node has reported too many keys");
        return;
    }
    for (; pairs_count > 0; pairs_count--) {
        uint32_t db = (uint32_t)gf_resp_number(gf_resp_next(&rest));
        struct gf_bytes name = gf_resp_next(&rest);

        if (!gf_key_queue_find(&resend->resting, db, gf_resp_body(name)) ||
            !gf_key_queue_push(&resend->postponed, db, gf_resp_body(name), since_ns))
            changes[count++] = (struct change){db, name};
    }
    changes_send(resend, changes, count);
}

static void postponed_send(struct gf_resend *resend, struct gf_queued_key *key)
{
    struct gf_buf name = {0};

    gf_resp_add_word(&name, key->node.key);
    gf_fetch_keys(&resend->fetch, key->node.db, gf_buf_bytes(&name));
    gf_buf_deinit(&name);
    gf_key_queue_remove(&resend->postponed, key);
}

uint64_t gf_resend_rested(struct gf_resend *resend)
{
    struct gf_queued_key *key;
    struct gf_queued_key *next;

    for (key = gf_key_queue_next(&resend->resting, NULL); key; key = next) {
        next = gf_key_queue_next(&resend->resting, key);
        if (key->time_ns <= resend->fetch.outflow->worker->core->now_ns)
            gf_key_queue_remove(&resend->resting, key);
    }
    for (key = gf_key_queue_next(&resend->postponed, NULL); key; key = next) {
        next = gf_key_queue_next(&resend->postponed, key);
        if (!gf_key_queue_find(&resend->resting, key->node.db, key->node.key))
            postponed_send(resend, key);
    }
    key = gf_key_queue_next(&resend->postponed, NULL);
    return key ? key->time_ns : UINT64_MAX;
}

void gf_resend_init(struct gf_resend *resend, struct gf_outflow *outflow)
{
    resend->fetch = (struct gf_outflow_fetch){.outflow = outflow, .take = key_write};
    resend->db = UINT32_MAX;
    resend->lacks_module_values =
        gf_alloc_zero(GF_MEMORY_OTHER, outflow->worker->settings.databases * sizeof(bool));
    gf_key_queue_init(&resend->resting, outflow->worker->server->hash_seed);
    gf_key_queue_init(&resend->postponed, outflow->worker->server->hash_seed);
}

void gf_resend_deinit(struct gf_resend *resend)
{
    gf_free(GF_MEMORY_OTHER, resend->lacks_module_values);
    (void)gf_key_queue_drop(&resend->resting, UINT64_MAX);
    (void)gf_key_queue_drop(&resend->postponed, UINT64_MAX);
}
