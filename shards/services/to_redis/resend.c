/* See resend.h. */
#include "shards/services/to_redis/resend.h"

#include <stdlib.h>

#include "core/alloc.h"
#include "core/text.h"
#include "protocol/rdb/bloom.h"
#include "protocol/rdb/document.h"
#include "protocol/rdb/trie.h"
#include "protocol/rdb/value_requests.h"
#include "shards/server.h"
#include "shards/services/to_redis/feed.h"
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

static void word_write(struct gf_feed *feed, struct gf_bytes word)
{
    gf_resp_put_header(&feed->out, '$', word.size);
    gf_pace_append(&feed->pace, &feed->out, word);
    gf_chain_append(&feed->out, GF_BYTES("\r\n"));
}

static void command_write(struct gf_feed *feed, const struct gf_bytes *words, uint32_t count)
{
    gf_resp_put_header(&feed->out, '*', count);
    for (uint32_t i = 0; i < count; i++)
        word_write(feed, words[i]);
}

static void select_write(struct gf_resend *resend, uint32_t db)
{
    char text[GF_I64_TEXT_MAX];

    if (resend->db != db)
        command_write(resend->fetch.feed,
                      GF_QUERY_WORDS(GF_BYTES("SELECT"), gf_bytes_of_u64(text, db)));
    resend->db = db;
}

static void converted_write(struct gf_feed *feed, struct gf_rdb_reader *reader)
{
    struct gf_chain payload = {0};

    gf_rdb_convert_to_payload(reader, feed->terms.rdb_version, &payload);
    gf_chain_seal(&payload);
    gf_resp_put_header(&feed->out, '$', gf_chain_size(&payload));
    while (!gf_chain_empty(&payload)) {
        struct gf_bytes piece = gf_chunk_bytes(payload.first);

        gf_pace_append(&feed->pace, &feed->out, piece);
        gf_chain_consume(&payload, piece.size);
        gf_pace_step(&feed->pace, (uint32_t)(piece.size / GF_PACE_STEP_SIZE));
    }
    gf_chain_append(&feed->out, GF_BYTES("\r\n"));
    gf_chain_clear(&payload);
}

static void restore_write(struct gf_feed *feed, struct gf_fetched *fetched)
{
    gf_resp_put_header(&feed->out, '*', 6);
    word_write(feed, GF_BYTES("RESTORE"));
    word_write(feed, fetched->key.name);
    gf_resp_put_number(&feed->out, fetched->key.expire_ms);
    if (feed->terms.rdb_version >= GF_RDB_VERSION_VALKEY &&
        gf_rdb_has_field_expiry(&fetched->reader))
        converted_write(feed, &fetched->reader);
    else
        word_write(feed, fetched->payload);
    word_write(feed, GF_BYTES("REPLACE"));
    word_write(feed, GF_BYTES("ABSTTL"));
}

struct rebuild {
    struct gf_rdb_requests requests;
    struct gf_feed *feed;
};

static bool request_done(struct gf_rdb_requests *requests)
{
    struct gf_feed *feed = gf_container(requests, struct rebuild, requests)->feed;
    size_t size = gf_chain_size(&requests->chain);

    gf_chain_splice(&feed->out, &requests->chain);
    gf_pace_step(&feed->pace, 1 + (uint32_t)(size / GF_PACE_STEP_SIZE));
    return gf_feed_is_on(feed);
}

/* By the commands of its type, where a payload would not do. */
static void rebuild_write(struct gf_feed *feed, struct gf_fetched *fetched)
{
    struct rebuild rebuild = {.feed = feed};
    struct gf_rdb_key key = fetched->key;
    char text[GF_I64_TEXT_MAX];

    command_write(feed, GF_QUERY_WORDS(GF_BYTES("UNLINK"), key.name));
    fetched->reader.key = key.name;
    gf_rdb_requests_init(&rebuild.requests, request_done);
    gf_rdb_value_read(&fetched->reader, &rebuild.requests);
    gf_rdb_requests_deinit(&rebuild.requests);
    if (key.expire_ms != 0)
        command_write(feed, GF_QUERY_WORDS(GF_BYTES("PEXPIREAT"), key.name,
                                           gf_bytes_of_u64(text, key.expire_ms)));
}

static void key_write(struct gf_feed_fetch *fetch, struct gf_fetched *fetched)
{
    struct gf_resend *resend = gf_container(fetch, struct gf_resend, fetch);
    struct gf_feed *feed = fetch->feed;
    size_t size = fetched->payload.size;

    select_write(resend, fetched->db);
    if (size == 0)
        command_write(feed, GF_QUERY_WORDS(GF_BYTES("UNLINK"), fetched->key.name));
    else if (gf_rdb_is_portable(&fetched->reader))
        restore_write(feed, fetched);
    else
        rebuild_write(feed, fetched);
    if (size >= LARGE_SIZE && resend->resting.size < RESTING_SIZE_MAX)
        (void)gf_key_queue_push(&resend->resting, fetched->db, fetched->key.name,
                                feed->worker->core->now_ns + size * REST_NS_PER_BYTE);
}

void gf_resend_module_values(struct gf_resend *resend)
{
    static const char *const types[] = {GF_RDB_JSON_NAME, GF_RDB_BLOOM_NAME, GF_RDB_TRIE_NAME};

    for (uint32_t db = 0; db < resend->fetch.feed->worker->settings.databases; db++) {
        for (size_t i = 0; i < GF_COUNT(types) && resend->lacks_module_values[db]; i++) {
            resend->fetch.type = types[i];
            gf_fetch_database(&resend->fetch, db);
        }
    }
    resend->fetch.type = NULL;
}

static void losses_forget(struct gf_feed *feed, struct gf_key_queue *losses, uint32_t db)
{
    struct gf_queued_key *next;

    for (struct gf_queued_key *key = gf_key_queue_next(losses, NULL); key; key = next) {
        next = gf_key_queue_next(losses, key);
        if (key->node.db == db)
            gf_key_queue_remove(losses, key);
        gf_pace_step(&feed->pace, 1);
    }
}

void gf_resend_database(struct gf_resend *resend, uint32_t db)
{
    struct gf_feed *feed = resend->fetch.feed;

    losses_forget(feed, &feed->trees, db);
    losses_forget(feed, &feed->marked_streams, db);
    if (gf_fetch_has_database(feed, db)) {
        select_write(resend, db);
        command_write(feed, GF_QUERY_WORDS(GF_BYTES("FLUSHDB"), GF_BYTES("ASYNC")));
    }
    gf_fetch_database(&resend->fetch, db);
}

void gf_resend_libraries(struct gf_resend *resend)
{
    struct gf_query query = {.feed = resend->fetch.feed};
    struct gf_bytes payload = gf_fetch_libraries(&query);

    command_write(query.feed, GF_QUERY_WORDS(GF_BYTES("FUNCTION"), GF_BYTES("RESTORE"), payload,
                                             GF_BYTES("FLUSH")));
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
        gf_feed_fail(resend->fetch.feed, "a node has reported too many keys");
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

    gf_text_format(&name, "$%zu\r\n", key->node.key.size);
    gf_buf_add(&name, key->node.key);
    gf_buf_add_text(&name, "\r\n");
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
        if (key->time_ns <= resend->fetch.feed->worker->core->now_ns)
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

void gf_resend_init(struct gf_resend *resend, struct gf_feed *feed)
{
    resend->fetch = (struct gf_feed_fetch){.feed = feed, .take = key_write};
    resend->db = UINT32_MAX;
    resend->lacks_module_values =
        gf_alloc_zero(GF_MEMORY_OTHER, feed->worker->settings.databases * sizeof(bool));
    gf_key_queue_init(&resend->resting, feed->worker->server->hash_seed);
    gf_key_queue_init(&resend->postponed, feed->worker->server->hash_seed);
}

void gf_resend_deinit(struct gf_resend *resend)
{
    gf_free(GF_MEMORY_OTHER, resend->lacks_module_values);
    (void)gf_key_queue_drop(&resend->resting, UINT64_MAX);
    (void)gf_key_queue_drop(&resend->postponed, UINT64_MAX);
}
