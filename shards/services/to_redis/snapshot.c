/* See snapshot.h. */
#include "shards/services/to_redis/snapshot.h"

#include <stdio.h>

#include "core/text.h"
#include "protocol/rdb/functions.h"
#include "protocol/rdb/payload.h"
#include "protocol/rdb/writer.h"
#include "shards/services/to_redis/fetch.h"
#include "shards/services/to_redis/outflow.h"
#include "shards/services/to_redis/query.h"
#include "shards/services/to_redis/resend.h"
#include "shards/services/to_redis/sources.h"
#include "shards/worker.h"

#define ID_SIZE 40u /* hex digits of a replication id, and of the mark around the file */
#define NEWLINE_NS 1000000000u

struct snapshot {
    struct gf_outflow_fetch fetch;
    struct gf_resend *resend;
    uint32_t db; /* of the last key; UINT32_MAX before the first */
};

/* A walk that sends no key. */
struct trial {
    struct gf_outflow_fetch fetch;
    uint64_t newline_ns;
};

/* ---- before the reply ------------------------------------------------------------------------ */

/* Lines of INFO are like "db0:keys=12,expires=3,avg_ttl=9,subexpiry=1". That last count also has
 * hashes whose fields no longer expire. */
static bool database_is_suspect(const struct gf_export_sources *sources, uint32_t db)
{
    bool is_any_suspect = !gf_fetch_has_database(sources->outflow, db);
    char pattern[40];

    if (!is_any_suspect && sources->outflow->terms.rdb_version >= GF_RDB_VERSION_FIELD_EXPIRY)
        return false;
    snprintf(pattern, sizeof(pattern), "db%u:*%s", db, is_any_suspect ? "" : "subexpiry=[1-9]*");
    for (uint32_t i = 0; i < sources->count; i++) {
        for (struct gf_bytes lines = gf_export_sources_text(sources, i); lines.size > 0;) {
            if (gf_bytes_match(gf_bytes_of(pattern), gf_text_cut(&lines, '\n'), false))
                return true;
            gf_pace_step(&sources->outflow->pace, 1);
        }
    }
    return false;
}

/* Bare newlines keep a replica waiting for its reply. */
static void key_try(struct gf_outflow_fetch *fetch, struct gf_fetched *fetched)
{
    struct trial *trial = gf_container(fetch, struct trial, fetch);
    struct gf_outflow *outflow = fetch->outflow;

    fetch->has_enough |= gf_rdb_has_field_expiry(&fetched->reader);
    if (!gf_outflow_is_on(outflow) ||
        outflow->worker->core->now_ns - trial->newline_ns < NEWLINE_NS)
        return;
    trial->newline_ns = outflow->worker->core->now_ns;
    gf_chain_append(&outflow->conn->out, GF_BYTES("\n"));
    gf_conn_flush_later(outflow->conn);
}

/* A file takes the later version if a key needs it. For a replica, that key fails the outflow. */
static void database_try(struct gf_outflow *outflow, uint32_t db)
{
    struct trial trial = {{.outflow = outflow, .take = key_try}, outflow->worker->core->now_ns};
    uint32_t version = outflow->terms.rdb_version;

    if (outflow->terms.is_file)
        outflow->terms.rdb_version = GF_RDB_VERSION_FIELD_EXPIRY;
    gf_fetch_database(&trial.fetch, db);
    if (!trial.fetch.has_enough)
        outflow->terms.rdb_version = version;
}

void gf_export_snapshot_prepare(struct gf_export_sources *sources)
{
    struct gf_outflow *outflow = sources->outflow;

    if (outflow->terms.rdb_version == 0)
        outflow->terms.rdb_version = (uint32_t)outflow->worker->settings.export_rdb_version;
    else if (!outflow->terms.is_valkey && /* Redis 8.8 tells no more than Redis 8.0 */
             outflow->worker->settings.export_rdb_version == GF_RDB_VERSION_ARRAY)
        outflow->terms.rdb_version = GF_RDB_VERSION_ARRAY;
    if (outflow->terms.omits_keys)
        return;
    gf_export_sources_ask(sources, GF_WORDS(GF_BYTES("INFO"), GF_BYTES("keyspace")));
    for (uint32_t db = 0; db < outflow->worker->settings.databases; db++) {
        if (database_is_suspect(sources, db))
            database_try(outflow, db);
    }
}

/* ---- the file -------------------------------------------------------------------------------- */

static void libraries_write(struct gf_outflow *outflow, struct gf_bytes payload)
{
    struct gf_rdb_reader reader;

    if (!gf_rdb_payload_verify(&reader, payload, &outflow->pace)) {
        gf_outflow_fail(outflow, "the libraries are damaged");
        return;
    }
    while (gf_rdb_functions_next(&reader))
        gf_rdb_function_write(&outflow->out, reader.library);
    gf_rdb_reader_deinit(&reader);
}

/* Returns whether the key goes as a command later. A server survives one that it cannot take. */
static bool key_postpone(struct gf_resend *resend, const struct gf_fetched *fetched)
{
    struct gf_outflow *outflow = resend->fetch.outflow;

    if (fetched->reader.type == GF_RDB_MODULE_2 && gf_outflow_is_for_server(outflow)) {
        resend->lacks_module_values[fetched->db] = true;
        return true;
    }
    if (gf_rdb_is_portable(&fetched->reader))
        return false;
    if (!gf_key_queue_push(&resend->postponed, fetched->db, fetched->key.name,
                           outflow->status.synced_ns))
        gf_outflow_fail(outflow, "there is no memory for the name of a key");
    return true;
}

/* An auxiliary field, which loaders ignore, keeps a replica from timing out meanwhile. */
static void filler_write(struct gf_outflow *outflow)
{
    if (outflow->worker->core->now_ns - outflow->status.heard_ns < NEWLINE_NS)
        return;
    gf_rdb_write_number(&outflow->out, GF_RDB_AUX, 1);
    gf_rdb_write_string(&outflow->out, GF_BYTES("gofish-filler"));
    gf_rdb_write_string(&outflow->out, GF_BYTES(""));
    gf_outflow_flush(outflow);
}

static void key_write(struct gf_outflow_fetch *fetch, struct gf_fetched *fetched)
{
    struct snapshot *snapshot = gf_container(fetch, struct snapshot, fetch);
    struct gf_outflow *outflow = fetch->outflow;

    if (fetched->payload.size == 0)
        return;
    if (snapshot->resend && key_postpone(snapshot->resend, fetched)) {
        filler_write(outflow);
        return;
    }
    if (snapshot->db != fetched->db) {
        snapshot->db = fetched->db;
        gf_rdb_write_number(&outflow->out, GF_RDB_DATABASE, 1);
        gf_rdb_write_length(&outflow->out, fetched->db);
    }
    gf_rdb_convert_to_record(&fetched->reader, outflow->terms.rdb_version, fetched->key,
                             &outflow->out);
}

/* See counts.h. An older leader does not tell. */
static int64_t count_ask(struct gf_outflow *outflow, struct gf_bytes subject)
{
    struct gf_query query = {.outflow = outflow};
    int64_t count;

    gf_query_add(&query, GF_WORDS(GF_BYTES("REPLCONF"), GF_BYTES("COUNT"), subject));
    gf_query_run(&query);
    count = gf_resp_is(query.rest, ':') ? gf_resp_number(query.rest) : 0;
    gf_query_deinit(&query);
    return count;
}

/* A replica gets moved data afterwards, and a file cannot. */
static void keys_write(struct snapshot *snapshot, struct gf_export_sources *sources)
{
    struct gf_outflow *outflow = sources->outflow;
    int64_t moves = outflow->terms.is_file ? count_ask(outflow, GF_BYTES("MOVES")) : 0;
    int64_t changes = outflow->terms.is_file ? count_ask(outflow, GF_BYTES("CHANGES")) : 0;

    for (uint32_t db = 0; db < outflow->worker->settings.databases; db++)
        gf_fetch_database(&snapshot->fetch, db);
    if (!outflow->terms.is_file)
        return;
    gf_export_sources_tap(sources, "poll");
    if (count_ask(outflow, GF_BYTES("CHANGES")) != changes &&
        count_ask(outflow, GF_BYTES("MOVES")) != moves)
        gf_outflow_fail(outflow,
                        "the file may lack what RENAME, LMOVE or the like have moved meanwhile; "
                        "use CLIENT PAUSE, or gofish-backup");
}

static void file_write(struct gf_export_sources *sources, struct gf_bytes libraries,
                       struct gf_resend *resend)
{
    struct gf_outflow *outflow = sources->outflow;
    struct snapshot snapshot = {
        .fetch = {.outflow = outflow, .take = key_write}, .resend = resend, .db = UINT32_MAX};
    uint64_t checksum = 0;

    gf_outflow_flush(outflow);
    outflow->checksum = &checksum;
    gf_rdb_write_header(&outflow->out, outflow->terms.rdb_version);
    if (!outflow->terms.omits_libraries)
        libraries_write(outflow, libraries);
    if (!outflow->terms.omits_keys)
        keys_write(&snapshot, sources);
    gf_rdb_write_number(&outflow->out, GF_RDB_END, 1);
    gf_outflow_flush(outflow);
    outflow->checksum = NULL;
    gf_rdb_write_number(&outflow->out, checksum, GF_RDB_CHECKSUM_SIZE);
}

static struct gf_bytes id_draw(const struct gf_outflow *outflow, char id[ID_SIZE])
{
    struct gf_driver *driver = outflow->worker->core->driver;

    driver->ops->random(driver, id, ID_SIZE);
    for (uint32_t i = 0; i < ID_SIZE; i++)
        id[i] = "0123456789abcdef"[id[i] & 15];
    return (struct gf_bytes){id, ID_SIZE};
}

/* No two outflows send the same bytes, so each has a replication id of its own. */
void gf_export_snapshot_send(struct gf_export_sources *sources, struct gf_resend *resend)
{
    struct gf_outflow *outflow = sources->outflow;
    struct gf_query query = {.outflow = outflow};
    struct gf_bytes libraries = gf_fetch_libraries(&query);
    char id[ID_SIZE];
    struct gf_bytes mark;

    if (outflow->terms.is_psync) {
        gf_chain_append(&outflow->out, GF_BYTES("+FULLRESYNC "));
        gf_chain_append(&outflow->out, id_draw(outflow, id));
        gf_chain_append(&outflow->out, GF_BYTES(" 0\r\n"));
    }
    mark = id_draw(outflow, id);
    gf_chain_append(&outflow->out, GF_BYTES("$EOF:"));
    gf_chain_append(&outflow->out, mark);
    gf_chain_append(&outflow->out, GF_BYTES("\r\n"));
    file_write(sources, libraries, resend);
    gf_chain_append(&outflow->out, mark);
    gf_outflow_flush(outflow);
    gf_query_deinit(&query);
}
