/* Client-side caching on the client's core: the connections that track, and their pushes. */
#include <stdlib.h>
#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/hash.h"
#include "shards/execution/clients/conn.h"
#include "shards/execution/pubsub/barrier.h"
#include "shards/execution/pubsub/pubsub.h"
#include "shards/execution/pubsub/push.h"
#include "shards/execution/pubsub/tracking.h"
#include "shards/server.h"
#include "shards/worker.h"

static const char channel_name[] = "__redis__:invalidate";

/* The keys of one invalidation. None means all: a database was flushed. */
struct keys {
    const struct gf_bytes *items;
    uint32_t count;
};

/* ---- sent to connections ------------------------------------------------------------------- */

static uint64_t id_hash(uint64_t id)
{
    return gf_hash64(&id, sizeof(id), 0);
}

struct gf_tracking *gf_tracking_find(struct gf_worker *worker, uint64_t id)
{
    struct gf_named *named = gf_name_table_find(&worker->tracking->clients, id_hash(id));

    for (; named; named = gf_name_table_next(named)) {
        struct gf_tracking *tracking = gf_container(named, struct gf_tracking, named);

        if (tracking->conn->session.id == id)
            return tracking;
    }
    return NULL;
}

static struct gf_conn *target_find(struct gf_worker *worker, uint64_t id)
{
    struct gf_named *named = gf_name_table_find(&worker->tracking->targets, id_hash(id));

    for (; named; named = gf_name_table_next(named)) {
        struct gf_conn *conn = gf_container(named, struct gf_redirect_target, named)->conn;

        if (conn->session.id == id)
            return conn;
    }
    return NULL;
}

/* resp: of who caches. */
static void reply_keys(struct gf_reply *reply, struct keys keys, uint8_t resp)
{
    if (keys.count > 0) {
        gf_reply_array(reply, keys.count);
        for (uint32_t i = 0; i < keys.count; i++)
            gf_reply_bulk(reply, keys.items[i]);
    } else if (resp == 3) {
        gf_reply_raw(reply, GF_BYTES("_\r\n"), 1);
    } else {
        gf_reply_raw(reply, GF_BYTES("$-1\r\n"), 1);
    }
}

/* To a connection that may read it: the one that caches, or the one it redirects to. */
static void tell(struct gf_conn *conn, struct keys keys, bool redirected, uint8_t resp)
{
    struct gf_request *request;
    struct gf_reply reply;

    if (conn->session.resp == 2 && (!redirected || !conn->subscriber))
        return;
    request = gf_push_begin(conn, &reply);
    if (request && conn->tracking)
        conn->tracking->has_parked = true;
    if (conn->session.resp == 3) {
        gf_reply_push(&reply, 2);
        gf_reply_bulk_text(&reply, "invalidate");
    } else {
        gf_reply_array(&reply, 3);
        gf_reply_bulk_text(&reply, "message");
        gf_reply_bulk_text(&reply, channel_name);
    }
    reply_keys(&reply, keys, resp);
    gf_push_end(conn, request, &reply);
}

static void redirect(struct gf_worker *worker, const struct gf_tracking *tracking, struct keys keys)
{
    size_t size = keys.count * sizeof(*keys.items);
    struct gf_publication *onward;
    struct gf_bytes *copies;
    char *at;

    for (uint32_t i = 0; i < keys.count; i++)
        size += keys.items[i].size;
    onward = gf_publication_create(worker, GF_PUBLICATION_REDIRECT, tracking->redirect_core, size);
    if (!onward)
        return;
    copies = (struct gf_bytes *)(void *)onward->bytes;
    at = (char *)(copies + keys.count);
    for (uint32_t i = 0; i < keys.count; i++) {
        copies[i] = (struct gf_bytes){.data = at, .size = keys.items[i].size};
        memcpy(at, keys.items[i].data, copies[i].size);
        at += copies[i].size;
    }
    onward->keys_count = keys.count;
    gf_barrier_note(worker, onward, tracking->conn->session.id);
    onward->resp = tracking->conn->session.resp;
    onward->target = tracking->redirect;
    gf_publication_send(worker, onward);
}

static void tell_client(struct gf_worker *worker, const struct gf_tracking *tracking,
                        struct keys keys)
{
    if (tracking->redirect != 0 && tracking->redirect_core == GF_REDIRECT_TO_NODE)
        worker->tracking->to_node(tracking->conn, keys.items, keys.count);
    else if (tracking->redirect != 0)
        redirect(worker, tracking, keys);
    else
        tell(tracking->conn, keys, false, tracking->conn->session.resp);
}

void gf_tracking_tell(struct gf_conn *conn, const struct gf_bytes *keys, uint32_t count)
{
    tell_client(conn->worker, conn->tracking, (struct keys){.items = keys, .count = count});
}

/* With NOLOOP a client is not told of its own changes. A broadcast must not tell it the names of
 * keys that are not its user's. */
static bool wants_change(const struct gf_tracking *tracking, const struct gf_publication *change)
{
    const struct gf_user *limits = tracking->conn->limits;
    char db[GF_I64_TEXT_MAX];

    if (tracking->bcast && limits &&
        !gf_rights_allow_news(limits, gf_bytes_of_u64(db, change->db), change->channel))
        return false;
    return !tracking->noloop || change->writer != tracking->conn->session.id;
}

static uint64_t deliver_flush(struct gf_worker *worker)
{
    struct gf_link *link = gf_list_peek_front(&worker->tracking->list);
    uint64_t count = 0;

    for (; link; link = gf_list_next(&worker->tracking->list, link), count++)
        tell_client(worker, gf_container(link, struct gf_tracking, link), (struct keys){0});
    return count;
}

/* ---- broadcasts ---------------------------------------------------------------------------- */

static int change_compare(const void *a, const void *b)
{
    const struct gf_publication *const *left = a;
    const struct gf_publication *const *right = b;

    return gf_bytes_compare((*left)->channel, (*right)->channel);
}

/* One push with the keys at the front of a sorted batch that begin with `prefix`, each once.
 * Returns how many changes have that prefix. */
static uint32_t tell_prefix(const struct gf_tracking *tracking, struct gf_bytes prefix,
                            const struct gf_publication **batch, uint32_t count)
{
    struct gf_bytes items[GF_TRACKING_BATCH];
    struct keys keys = {.items = items};
    uint32_t i = 0;

    for (; i < count && gf_prefixes_overlap(prefix, batch[i]->channel); i++) {
        struct gf_bytes key = batch[i]->channel;

        if (wants_change(tracking, batch[i]) &&
            (keys.count == 0 || !gf_bytes_equal(items[keys.count - 1], key)))
            items[keys.count++] = key;
    }
    if (keys.count > 0)
        tell_client(tracking->conn->worker, tracking, keys);
    return i;
}

static void tell_prefixes(const struct gf_tracking *tracking, const struct gf_publication **batch,
                          uint32_t count)
{
    if (tracking->takes_all)
        (void)tell_prefix(tracking, GF_BYTES(""), batch, count);
    for (uint32_t i = 0; i < count && tracking->prefixes.count > 0;) {
        const struct gf_bytes *prefix = gf_prefix_set_match(&tracking->prefixes, batch[i]->channel);

        i += prefix ? tell_prefix(tracking, *prefix, batch + i, count - i) : 1;
    }
}

void gf_tracking_deliver_batch(struct gf_worker *worker, const struct gf_publication **batch,
                               uint32_t count)
{
    const struct gf_list *list = &worker->tracking->list;

    GF_ASSERT(count <= GF_TRACKING_BATCH);
    if (worker->tracking->prefixes_count == 0)
        return;
    qsort(batch, count, sizeof(*batch), change_compare);
    for (struct gf_link *link = gf_list_peek_front(list); link; link = gf_list_next(list, link))
        tell_prefixes(gf_container(link, struct gf_tracking, link), batch, count);
}

/* ---- messages ------------------------------------------------------------------------------ */

uint64_t gf_tracking_deliver(struct gf_worker *worker, const struct gf_publication *publication)
{
    const char *ids = publication->message.data;
    uint64_t count = 0;

    if (publication->kind == GF_PUBLICATION_REDIRECT) {
        struct gf_conn *conn = target_find(worker, publication->target);
        struct keys keys = {.items = (const void *)publication->bytes,
                            .count = publication->keys_count};

        if (conn)
            tell(conn, keys, true, publication->resp);
        return conn != NULL;
    }
    if (publication->kind == GF_PUBLICATION_FLUSH)
        return deliver_flush(worker);
    GF_ASSERT(publication->kind == GF_PUBLICATION_INVALIDATE);
    for (size_t at = 0; at < publication->message.size; at += sizeof(uint64_t)) {
        struct gf_tracking *tracking;
        uint64_t id;

        memcpy(&id, ids + at, sizeof(id));
        tracking = gf_tracking_find(worker, id);
        if (tracking && !tracking->bcast && wants_change(tracking, publication)) {
            tell_client(worker, tracking,
                        (struct keys){.items = &publication->channel, .count = 1});
            count++;
        }
    }
    return count;
}

void gf_tracking_break(struct gf_conn *conn)
{
    struct gf_request *request;
    struct gf_reply reply;

    conn->tracking->broken = true;
    if (conn->session.resp != 3)
        return;
    request = gf_push_begin(conn, &reply);
    gf_reply_push(&reply, 2);
    gf_reply_bulk_text(&reply, "tracking-redir-broken");
    gf_reply_int(&reply, (int64_t)conn->tracking->redirect);
    gf_push_end(conn, request, &reply);
}

void gf_tracking_lost(struct gf_worker *worker, const struct gf_publication *publication)
{
    struct gf_tracking *tracking = gf_tracking_find(worker, publication->writer);

    if (tracking && tracking->redirect == publication->target)
        gf_tracking_break(tracking->conn);
}

/* ---- connections --------------------------------------------------------------------------- */

static void count_add(_Atomic uint32_t *count, int by)
{
    uint32_t now = atomic_load_explicit(count, memory_order_relaxed);

    atomic_store_explicit(count, now + (uint32_t)by, memory_order_seq_cst);
}

void gf_tracking_expect(struct gf_worker *worker, int by)
{
    count_add(&worker->audience.bcast_trackers, by);
}

static void prefixes_free(struct gf_worker *worker, struct gf_tracking *tracking)
{
    worker->tracking->prefixes_count -= tracking->prefixes.count + tracking->takes_all;
    gf_prefix_set_deinit(&tracking->prefixes);
}

static void prefix_add(struct gf_worker *worker, struct gf_tracking *tracking,
                       struct gf_bytes prefix)
{
    if (prefix.size == 0)
        tracking->takes_all = true;
    else
        gf_prefix_set_add(&tracking->prefixes, prefix, worker->server->hash_seed);
    worker->tracking->prefixes_count++;
}

void gf_tracking_on(struct gf_conn *conn, const struct gf_tracking *options,
                    const struct gf_bytes *prefixes, uint32_t count)
{
    struct gf_worker *worker = conn->worker;
    struct gf_tracking *tracking = conn->tracking;

    if (!tracking) {
        tracking = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*tracking));
        tracking->conn = conn;
        tracking->bcast = options->bcast;
        gf_name_table_add(&worker->tracking->clients, &tracking->named, id_hash(conn->session.id));
        gf_list_push_back(&worker->tracking->list, &tracking->link);
        conn->tracking = tracking;
        conn->attention |= GF_ATTENTION_TRACKING;
        count_add(&worker->audience.trackers, 1);
        count_add(&worker->audience.bcast_trackers, tracking->bcast);
    }
    GF_ASSERT(tracking->bcast == options->bcast);
    tracking->optin = options->optin;
    tracking->optout = options->optout;
    tracking->noloop = options->noloop;
    tracking->caching = false;
    tracking->broken = false;
    tracking->redirect = options->redirect;
    tracking->redirect_core = options->redirect_core;
    for (uint32_t i = 0; i < count; i++)
        prefix_add(worker, tracking, prefixes[i]);
}

void gf_tracking_off(struct gf_conn *conn)
{
    struct gf_worker *worker = conn->worker;
    struct gf_tracking *tracking = conn->tracking;

    gf_barrier_end(conn);
    if (!tracking)
        return;
    gf_name_table_remove(&worker->tracking->clients, &tracking->named);
    gf_list_remove(&tracking->link);
    count_add(&worker->audience.trackers, -1);
    count_add(&worker->audience.bcast_trackers, -(int)tracking->bcast);
    prefixes_free(worker, tracking);
    gf_free(GF_MEMORY_OTHER, tracking);
    conn->tracking = NULL;
    conn->tracks = false;
    conn->attention &= ~(uint32_t)GF_ATTENTION_TRACKING;
}

void gf_tracking_target(struct gf_conn *conn)
{
    if (conn->redirect_target)
        return;
    conn->redirect_target = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*conn->redirect_target));
    conn->redirect_target->conn = conn;
    gf_name_table_add(&conn->worker->tracking->targets, &conn->redirect_target->named,
                      id_hash(conn->session.id));
}

void gf_tracking_leave(struct gf_conn *conn)
{
    gf_tracking_off(conn);
    if (!conn->redirect_target)
        return;
    gf_name_table_remove(&conn->worker->tracking->targets, &conn->redirect_target->named);
    gf_free(GF_MEMORY_OTHER, conn->redirect_target);
    conn->redirect_target = NULL;
}
