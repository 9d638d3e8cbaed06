/* See fetch.h. */
#include "shards/services/to_redis/fetch.h"

#include <string.h>

#include "core/text.h"
#include "modules/keyspace/payload.h"
#include "modules/streams/stream_rdb.h"
#include "protocol/rdb/payload.h"
#include "shards/cluster/transport/resp.h"
#include "shards/services/to_redis/outflow.h"
#include "shards/services/to_redis/query.h"
#include "shards/worker.h"

#define BATCH_SIZE (1u << 20) /* bytes of memory of the values that are read together */
#define MAXMEMORY_PART 128u   /* for a batch, which exists up to three times on its way */
#define SCAN_COUNT "512"
#define RETRIES 8u      /* of a key whose expiry changes around its DUMP */
#define QUOTED_MAX 100u /* bytes of a key in the log */
#define NO_KEY (-2)     /* says PEXPIRETIME */

bool gf_fetch_has_database(const struct gf_outflow *outflow, uint64_t db)
{
    return outflow->terms.is_file || db < outflow->worker->settings.export_databases;
}

static void key_refuse(struct gf_outflow *outflow, const struct gf_fetched *fetched,
                       const char *why)
{
    struct gf_bytes name = gf_text_head(fetched->key.name, QUOTED_MAX);

    gf_outflow_fail(outflow, "key '%.*s' of database %u %s", (int)name.size, name.data, fetched->db,
                    why);
}

static void loss_note(struct gf_outflow *outflow, struct gf_key_queue *losses, uint32_t db,
                      struct gf_bytes name)
{
    if (!gf_key_queue_push(losses, db, name, 0))
        gf_outflow_fail(outflow, "there is no memory for the name of a key");
}

static void loss_forget(struct gf_key_queue *losses, uint32_t db, struct gf_bytes name)
{
    struct gf_queued_key *key = losses->size > 0 ? gf_key_queue_find(losses, db, name) : NULL;

    if (key)
        gf_key_queue_remove(losses, key);
}

static void marks_leave_out(struct gf_outflow *outflow, const struct gf_fetched *fetched)
{
    struct gf_bytes quoted = gf_text_head(fetched->key.name, QUOTED_MAX);
    bool is_allowed = outflow->worker->settings.export_skip_stream_marks;

    if (outflow->terms.is_file && !is_allowed)
        key_refuse(outflow, fetched, "has marks of IDMP or XNACK: see export-skip-stream-marks");
    else if (!outflow->has_met_marks)
        gf_incident_log(
            outflow->worker, GF_INCIDENT_REPLICA_LOST,
            "SYNC: marks of IDMP and XNACK are left out; "
            "the first are in key '%.*s' of database %u%s",
            (int)quoted.size, quoted.data, fetched->db,
            is_allowed ? "" : ". CATCH-UP needs export-skip-stream-marks to count the replica");
    loss_note(outflow, &outflow->marked_streams, fetched->db, fetched->key.name);
    outflow->has_met_marks = true;
}

static void value_hand_over(struct gf_outflow_fetch *fetch, struct gf_fetched *fetched)
{
    struct gf_outflow *outflow = fetch->outflow;
    struct gf_rdb_reader *reader = &fetched->reader;

    if (!gf_rdb_payload_open(reader, fetched->payload, &outflow->pace)) {
        gf_outflow_bar(outflow);
        key_refuse(
            outflow, fetched,
            "has a value that Redis cannot hold, such as a module's, or members that expire");
        return;
    }
    if (gf_stream_rdb_has_marks(reader))
        marks_leave_out(outflow, fetched);
    if (!gf_fetch_has_database(outflow, fetched->db))
        key_refuse(outflow, fetched, "is beyond export-databases");
    else if (gf_rdb_is_unfit_array(reader, outflow->terms.rdb_version))
        key_refuse(outflow, fetched, "is an array: it needs Redis 8.8, and export-rdb-version 14");
    else if (reader->version > outflow->terms.rdb_version)
        key_refuse(outflow, fetched,
                   "has fields that expire, which need Redis 8 or Valkey 9; "
                   "for Redis 7.4 set export-rdb-version 12");
    else if (outflow->terms.is_file && !gf_rdb_is_portable(reader))
        key_refuse(outflow, fetched,
                   "is a stream that Redis 8.8 and Valkey 9.1 cannot read from a file; "
                   "let them follow with REPLICAOF, or use gofish-rdb-export");
    else
        fetch->take(fetch, fetched);
    if (!gf_rdb_ok(&reader->cursor))
        key_refuse(outflow, fetched, "has a damaged value");
    gf_rdb_reader_deinit(reader);
}

static void absence_hand_over(struct gf_outflow_fetch *fetch, uint32_t db, struct gf_bytes name)
{
    if (gf_fetch_has_database(fetch->outflow, db))
        fetch->take(fetch, &(struct gf_fetched){.db = db, .key.name = name});
}

/* A tree counts as absent, so the replica drops a value that the key had before. */
static void tree_leave_out(struct gf_outflow_fetch *fetch, uint32_t db, struct gf_bytes name)
{
    struct gf_outflow *outflow = fetch->outflow;
    struct gf_bytes quoted = gf_text_head(name, QUOTED_MAX);
    bool is_allowed = outflow->worker->settings.export_skip_trees;

    if (outflow->terms.is_file && !is_allowed)
        key_refuse(outflow, &(struct gf_fetched){.db = db, .key.name = name},
                   "is a tree, which Redis cannot hold: see export-skip-trees");
    else if (!outflow->has_met_tree)
        gf_incident_log(outflow->worker, GF_INCIDENT_REPLICA_LOST,
                        "SYNC: trees are left out, because Redis cannot hold them; "
                        "the first is key '%.*s' of database %u%s",
                        (int)quoted.size, quoted.data, db,
                        is_allowed ? ""
                                   : ". CATCH-UP needs export-skip-trees to count the replica");
    loss_forget(&outflow->marked_streams, db, name);
    loss_note(outflow, &outflow->trees, db, name);
    outflow->has_met_tree = true;
    absence_hand_over(fetch, db, name);
}

/* A transaction would do, too, but a server that is full takes none. */
static void key_ask(struct gf_query *query, struct gf_bytes name)
{
    gf_query_add(query, GF_WORDS(GF_BYTES("PEXPIRETIME"), name));
    gf_query_add(query, GF_WORDS(GF_BYTES("DUMP"), name));
    gf_query_add(query, GF_WORDS(GF_BYTES("PEXPIRETIME"), name));
}

/* Returns whether the expiry was the same before and after. */
static bool key_read(struct gf_query *query, struct gf_fetched *fetched)
{
    int64_t before_ms = gf_resp_number(gf_query_next(query));
    struct gf_bytes dump = gf_query_next(query);
    int64_t after_ms = gf_resp_number(gf_query_next(query));

    fetched->key.expire_ms = after_ms > 0 ? (uint64_t)after_ms : 0;
    fetched->payload =
        after_ms == NO_KEY || gf_resp_is_null(dump) ? GF_BYTES("") : gf_resp_body(dump);
    return before_ms == after_ms;
}

/* A replica needs no retry: the key has changed, so it is sent again. */
static void key_take(struct gf_outflow_fetch *fetch, struct gf_query *batch,
                     struct gf_fetched *fetched)
{
    struct gf_outflow *outflow = fetch->outflow;
    struct gf_query retry = {0};
    bool is_steady = key_read(batch, fetched) || !outflow->terms.is_file;

    for (uint32_t i = 0; i < RETRIES && !is_steady; i++) {
        gf_query_deinit(&retry);
        retry = (struct gf_query){.outflow = outflow};
        key_ask(&retry, fetched->key.name);
        gf_query_run(&retry);
        is_steady = key_read(&retry, fetched);
    }
    loss_forget(&outflow->trees, fetched->db, fetched->key.name);
    loss_forget(&outflow->marked_streams, fetched->db, fetched->key.name);
    if (fetched->payload.size == 0)
        absence_hand_over(fetch, fetched->db, fetched->key.name);
    else if (gf_payload_is_own(fetched->payload) && fetched->payload.data[0] == GF_TYPE_REVISIONS)
        tree_leave_out(fetch, fetched->db, fetched->key.name);
    else
        value_hand_over(fetch, fetched);
    gf_query_deinit(&retry);
    gf_pace_step(&outflow->pace, 1 + (uint32_t)(fetched->payload.size / GF_PACE_STEP_SIZE));
}

/* Takes its keys off `names`, and their replies off `sizes`. */
static void batch_fetch(struct gf_outflow_fetch *fetch, uint32_t db, struct gf_bytes *names,
                        struct gf_query *sizes)
{
    struct gf_query batch = {.outflow = fetch->outflow};
    uint64_t part = fetch->outflow->worker->settings.maxmemory / MAXMEMORY_PART;
    uint64_t size_limit = part != 0 && part < BATCH_SIZE ? part : BATCH_SIZE;
    struct gf_bytes asked = *names;

    for (uint64_t size = 0; names->size > 0 && size < size_limit;) {
        int64_t usage = gf_resp_number(gf_query_next(sizes));

        size += usage > 0 ? (uint64_t)usage : 0;
        key_ask(&batch, gf_resp_next_text(names));
    }
    gf_query_run(&batch);
    while (asked.size > names->size && gf_outflow_is_on(fetch->outflow))
        key_take(fetch, &batch,
                 &(struct gf_fetched){.db = db, .key.name = gf_resp_next_text(&asked)});
    gf_query_deinit(&batch);
}

static void database_select(struct gf_outflow *outflow, uint32_t db)
{
    struct gf_query query = {.outflow = outflow};

    if (outflow->bridge.conn->session.db != db)
        (void)gf_query_ask(&query, GF_WORDS(GF_BYTES("SELECT"), GF_WORD_OF(db)));
    gf_query_deinit(&query);
}

/* Returns the names of the other keys, which lie in `others`. Without this, each renewal of a lease
 * would cost a DUMP of its whole tree. */
static struct gf_bytes trees_leave_out(struct gf_outflow_fetch *fetch, uint32_t db,
                                       struct gf_bytes names, struct gf_buf *others)
{
    struct gf_query types = {.outflow = fetch->outflow};

    for (struct gf_bytes rest = names; rest.size > 0;) {
        struct gf_bytes name = gf_resp_next_text(&rest);

        gf_query_add(&types, GF_WORDS(GF_BYTES("TYPE"), name));
    }
    gf_query_run(&types);
    while (names.size > 0 && gf_outflow_is_on(fetch->outflow)) {
        struct gf_bytes name = gf_resp_next(&names);

        if (gf_bytes_equal(gf_query_next(&types), GF_BYTES("+revtree\r\n")))
            tree_leave_out(fetch, db, gf_resp_body(name));
        else
            gf_buf_add(others, name);
        gf_pace_step(&fetch->outflow->pace, 1);
    }
    gf_query_deinit(&types);
    return gf_buf_bytes(others);
}

void gf_fetch_keys(struct gf_outflow_fetch *fetch, uint32_t db, struct gf_bytes names)
{
    struct gf_query sizes = {.outflow = fetch->outflow};
    struct gf_buf others = {0};

    database_select(fetch->outflow, db);
    if (fetch->outflow->has_met_tree)
        names = trees_leave_out(fetch, db, names, &others);
    for (struct gf_bytes rest = names; rest.size > 0;) {
        struct gf_bytes name = gf_resp_next_text(&rest);

        gf_query_add(&sizes, GF_WORDS(GF_BYTES("MEMORY"), GF_BYTES("USAGE"), name));
    }
    gf_query_run(&sizes);
    while (names.size > 0 && gf_outflow_is_on(fetch->outflow))
        batch_fetch(fetch, db, &names, &sizes);
    gf_query_deinit(&sizes);
    gf_buf_deinit(&others);
}

void gf_fetch_database(struct gf_outflow_fetch *fetch, uint32_t db)
{
    uint64_t cursor = 0;

    database_select(fetch->outflow, db);
    do {
        struct gf_query query = {.outflow = fetch->outflow};
        struct gf_bytes words[] = {GF_BYTES("SCAN"),  GF_WORD_OF(cursor),
                                   GF_BYTES("COUNT"), GF_BYTES(SCAN_COUNT),
                                   GF_BYTES("TYPE"),  gf_bytes_of(fetch->type ? fetch->type : "")};
        struct gf_bytes page = gf_resp_body(gf_query_ask(&query, words, fetch->type ? 6 : 4));

        if (gf_bytes_parse_u64(gf_resp_next_text(&page), &cursor) && gf_resp_is(page, '*'))
            gf_fetch_keys(fetch, db, gf_resp_body(page));
        else
            gf_outflow_fail(fetch->outflow, "SCAN has given no keys");
        gf_query_deinit(&query);
        gf_outflow_ping(fetch->outflow);
    } while (cursor != 0 && !fetch->has_enough && gf_outflow_is_on(fetch->outflow));
}

struct gf_bytes gf_fetch_libraries(struct gf_query *query)
{
    static const char of_valkey[] = "server.register_function";
    const struct gf_outflow_terms *terms = &query->outflow->terms;
    struct gf_bytes payload =
        gf_resp_body(gf_query_ask(query, GF_WORDS(GF_BYTES("FUNCTION"), GF_BYTES("DUMP"))));

    if (!terms->is_file && !terms->is_valkey && payload.size > 0 &&
        memmem(payload.data, payload.size, of_valkey, strlen(of_valkey)))
        gf_outflow_fail(query->outflow, "a library calls %s, which Redis lacks", of_valkey);
    return payload;
}
