/* See link.h. */
#include "shards/services/from_redis/link.h"

#include <inttypes.h>

#include "core/log.h"
#include "core/text.h"
#include "shards/worker.h"

#define MARK_SIZE 40u
#define ACK_NS (GF_SECOND_NS / 10)
#define RECONNECT_NS (GF_SECOND_NS / 4)

/* Valkey sends the expiry of hash fields only to a replica of version 9. Others refuse that
 * line. No listening-port is announced: the source's Sentinels would take this server for
 * theirs. */
static bool link_open(struct gf_source_link *link)
{
    const struct gf_settings *settings = &link->attempt->worker->settings;
    struct gf_dialog *dialog = &link->dialog;

    if (!gf_dialog_open(dialog, link->attempt, &link->address,
                        settings->repl_timeout * GF_SECOND_NS))
        return false;
    gf_dialog_send(dialog, "REPLCONF capa eof capa psync2");
    gf_dialog_send(dialog, "REPLCONF version 9.0.0");
    for (int i = 0; i < 2; i++)
        (void)gf_dialog_reply(dialog);
    return !dialog->why[0];
}

static bool id_take(struct gf_source_link *link, struct gf_bytes id)
{
    if (id.size == GF_REPLICATION_ID_SIZE)
        memcpy(link->id, id.data, id.size);
    return id.size == GF_REPLICATION_ID_SIZE;
}

/* ---- the snapshot ---------------------------------------------------------------------------- */

static bool snapshot_ask(struct gf_source_link *link)
{
    struct gf_bytes line, rest;

    link->has_asked = true;
    gf_routines_wake(link->attempt->routines);
    gf_dialog_send(&link->dialog, "PSYNC ? -1");
    rest = line = gf_dialog_line(&link->dialog);
    return (gf_text_take(&rest, "+FULLRESYNC ") && id_take(link, gf_text_cut(&rest, ' ')) &&
            gf_bytes_parse_u64(rest, &link->first_offset) && link->first_offset <= INT64_MAX) ||
           gf_dialog_reject(&link->dialog, "PSYNC", line);
}

static void input_take(struct gf_source_link *link, struct gf_spool *spool, uint64_t size_max)
{
    struct gf_bytes bytes = gf_text_head(gf_dialog_input(&link->dialog), size_max);

    gf_spool_add(spool, bytes);
    gf_dialog_consume(&link->dialog, bytes.size);
    link->heard_ns = link->dialog.heard_ns;
}

/* Returns whether the mark has come. Bytes that may be its beginning stay in the input. */
static bool input_take_to_mark(struct gf_source_link *link, const char *mark)
{
    struct gf_bytes input = gf_dialog_input(&link->dialog);
    const char *end = memmem(input.data, input.size, mark, MARK_SIZE);

    if (end) {
        input_take(link, &link->snapshot, (size_t)(end - input.data));
        gf_dialog_consume(&link->dialog, MARK_SIZE);
    } else if (input.size > MARK_SIZE) {
        input_take(link, &link->snapshot, input.size - MARK_SIZE);
    }
    return end != NULL;
}

/* It begins with its size, or with a mark that comes again at its end. */
static bool snapshot_receive(struct gf_source_link *link)
{
    struct gf_bytes line = gf_dialog_line(&link->dialog);
    struct gf_bytes rest = line;
    bool has_mark = gf_text_take(&rest, "$EOF:") && rest.size == MARK_SIZE;
    char mark[MARK_SIZE];
    uint64_t size = 0;

    if (has_mark)
        memcpy(mark, rest.data, MARK_SIZE);
    else if (!gf_text_take(&rest, "$") || !gf_bytes_parse_u64(rest, &size))
        return gf_dialog_reject(&link->dialog, "PSYNC", line);
    do {
        if (!gf_spool_make_room(&link->snapshot))
            return gf_attempt_end(link->attempt, GF_ATTEMPT_STOP,
                                  "its snapshot exceeds replicaof-spool-size, or half of the free "
                                  "space in dir");
        if (!has_mark)
            input_take(link, &link->snapshot, size - link->snapshot.end);
        link->has_snapshot = has_mark ? input_take_to_mark(link, mark) : link->snapshot.end == size;
    } while (!link->has_snapshot && gf_dialog_wait(&link->dialog));
    return link->has_snapshot;
}

/* ---- the stream ------------------------------------------------------------------------------ */

static void stream_receive(struct gf_source_link *link)
{
    struct gf_dialog *dialog = &link->dialog;
    uint64_t ack_ns = 0;

    link->is_up = true;
    gf_routines_wake(link->attempt->routines);
    do {
        uint64_t now_ns = gf_attempt_now_ns(link->attempt);

        if (gf_spool_make_room(&link->stream))
            input_take(link, &link->stream, UINT64_MAX);
        else
            dialog->heard_ns = now_ns; /* the source has to wait for the applier */
        if ((link->owes_ack || now_ns >= ack_ns) && gf_chain_empty(&dialog->outbound.out)) {
            gf_dialog_send(dialog, "REPLCONF ACK %" PRIu64, link->applied_offset);
            link->owes_ack = false;
            ack_ns = now_ns + ACK_NS;
        }
    } while (gf_dialog_wait(dialog));
    link->is_up = false;
    if (gf_attempt_is_open(link->attempt))
        gf_log_line(GF_LOG_WARNING, "replicaof: the link to %s:%u is broken: %s",
                    link->address.host, link->address.port, dialog->why);
}

static bool stream_resume(struct gf_source_link *link)
{
    struct gf_bytes line;

    gf_dialog_send(&link->dialog, "PSYNC %s %" PRIu64, link->id,
                   gf_source_link_received_offset(link) + 1);
    line = gf_dialog_line(&link->dialog);
    if (gf_text_take(&line, "+FULLRESYNC"))
        return gf_attempt_end(link->attempt, GF_ATTEMPT_RETRY,
                              "%s:%u cannot go on where the link broke: it has restarted, or its "
                              "repl-backlog-size is too small",
                              link->address.host, link->address.port);
    if (!gf_text_take(&line, "+CONTINUE"))
        return gf_dialog_reject(&link->dialog, "PSYNC", line);
    if (gf_text_take(&line, " "))
        (void)id_take(link, line); /* or the id stays */
    link->resumed_count++;
    return true;
}

static void link_run(struct gf_routine *routine)
{
    struct gf_source_link *link = gf_container(routine, struct gf_source_link, routine);
    char logged[GF_SOURCE_WHY_MAX] = "";

    if (link_open(link) && snapshot_ask(link) && snapshot_receive(link))
        stream_receive(link);
    else
        (void)gf_attempt_end(link->attempt, GF_ATTEMPT_RETRY, "%s:%u: %s", link->address.host,
                             link->address.port, link->dialog.why);
    gf_dialog_close(&link->dialog);
    while (gf_attempt_rest(link->attempt, RECONNECT_NS)) {
        if (link_open(link) && stream_resume(link))
            stream_receive(link);
        else if (gf_attempt_is_open(link->attempt) && strcmp(logged, link->dialog.why) != 0)
            gf_log_line(GF_LOG_WARNING, "replicaof: %s:%u: %s", link->address.host,
                        link->address.port, link->dialog.why);
        memcpy(logged, link->dialog.why, sizeof(logged));
        gf_dialog_close(&link->dialog);
    }
}

void gf_source_link_start(struct gf_source_link *link, struct gf_attempt *attempt,
                          const struct gf_source_address *address)
{
    *link = (struct gf_source_link){
        .attempt = attempt, .address = *address, .heard_ns = gf_attempt_now_ns(attempt)};
    gf_spool_init(&link->snapshot, attempt);
    gf_spool_init(&link->stream, attempt);
    gf_routines_start(attempt->routines, &link->routine, link_run);
}

void gf_source_link_stop(struct gf_source_link *link)
{
    gf_routines_join(link->attempt->routines, &link->routine);
    gf_spool_deinit(&link->snapshot);
    gf_spool_deinit(&link->stream);
}
