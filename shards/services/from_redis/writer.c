/* See writer.h. */
#include "shards/services/from_redis/writer.h"

#include <stdio.h>

#include "core/text.h"
#include "shards/execution/clients/permit.h"
#include "shards/execution/run/source_mode.h"
#include "shards/worker.h"

#define BATCH_SIZE (512u << 10)
#define LABEL_WORD_MAX 60u

/* A feed cannot describe SWAPDB, but it can a new copy. */
static bool is_transient(struct gf_bytes error)
{
    static const char *const patterns[] = {"*CLUSTERDOWN *",
                                           "*LOADING *",
                                           "TRYAGAIN *",
                                           "*BUSY *",
                                           "*ERR a node * was lost *",
                                           "*database 0 cannot be swapped *"};

    for (size_t i = 0; i < GF_COUNT(patterns); i++) {
        if (gf_bytes_match(gf_bytes_of(patterns[i]), error, false))
            return true;
    }
    return false;
}

static const char *advice_for(const struct gf_worker *worker, struct gf_bytes error)
{
    if (!gf_bytes_match(GF_BYTES("*OOM *"), error, false) || !worker->settings.search_indexes[0])
        return "";
    return " Indexes take memory too: to copy without them, drop them here and set "
           "replicaof-skip-indexes yes.";
}

static void element_check(struct gf_source_writer *writer, struct gf_bytes label,
                          struct gf_bytes reply)
{
    struct gf_bytes text;

    if (!gf_source_mode_is_failure(reply))
        return;
    text = gf_text_skip(gf_text_cut(&reply, '\r'), 1);
    if (writer->refusal && !is_transient(text)) {
        snprintf(writer->refusal, GF_SOURCE_WHY_MAX, "%.*s", (int)text.size, text.data);
        return;
    }
    (void)gf_attempt_end(writer->attempt, is_transient(text) ? GF_ATTEMPT_RETRY : GF_ATTEMPT_STOP,
                         "'%.*s' has failed here: %.*s%s", (int)label.size, label.data,
                         (int)text.size, text.data, advice_for(writer->attempt->worker, text));
}

/* BF.MADD and its kind have their errors in an array. */
static void reply_check(struct gf_source_writer *writer, struct gf_bytes label,
                        struct gf_bytes reply)
{
    struct gf_bytes elements = gf_resp_is(reply, '*') ? gf_resp_body(reply) : reply;

    while ((reply = gf_resp_next(&elements)).size > 0) {
        element_check(writer, label, reply);
        gf_pace_step(&writer->attempt->routines->pace, 1);
    }
}

static struct gf_bytes label_next(struct gf_bytes *labels)
{
    struct gf_bytes label = {.data = labels->data + 1, .size = (uint8_t)labels->data[0]};

    *labels = gf_text_skip(*labels, 1 + label.size);
    return label;
}

/* The bridge may close while this pauses, so it takes the replies. */
static void replies_check(struct gf_source_writer *writer)
{
    struct gf_buf replies = gf_bridge_take_replies(&writer->client.bridge);
    struct gf_bytes rest = gf_buf_bytes(&replies);
    struct gf_bytes labels = gf_buf_bytes(&writer->labels);
    struct gf_bytes queued = {0}; /* the labels behind the last MULTI */
    bool may_have_error = gf_text_has_any(rest, GF_BYTES("-"));

    while (may_have_error && labels.size > 0) {
        struct gf_bytes label = label_next(&labels);
        struct gf_bytes reply = gf_resp_next(&rest);
        bool is_exec = gf_resp_is(reply, '*') && gf_bytes_is(label, "EXEC");
        struct gf_bytes results = is_exec ? gf_resp_body(reply) : reply;

        while ((reply = gf_resp_next(&results)).size > 0)
            reply_check(writer, is_exec && queued.size > 0 ? label_next(&queued) : label, reply);
        if (gf_bytes_is(label, "MULTI"))
            queued = labels;
    }
    gf_buf_deinit(&replies);
}

/* A batch is awaited even if the attempt ends, so that none of it runs behind a later flush. */
bool gf_source_writer_flush(struct gf_source_writer *writer)
{
    struct gf_attempt *attempt = writer->attempt;
    struct gf_self_client *client = &writer->client;

    if (client->is_open && gf_attempt_is_open(attempt) && writer->batch.size > 0)
        gf_self_client_submit(client, &writer->batch, writer->count);
    while (gf_self_client_is_busy(client)) {
        if (!gf_attempt_is_open(attempt) && client->bridge.conn->paused)
            gf_self_client_close(client);
        else
            gf_routines_wait(attempt->routines);
    }
    if (!client->is_open)
        (void)gf_attempt_end(attempt, GF_ATTEMPT_RETRY, "its writes were cut off here");
    else if (client->bridge.has_overflowed)
        (void)gf_attempt_end(attempt, GF_ATTEMPT_STOP, "there is no memory for replies here");
    else
        replies_check(writer);
    writer->batch.size = writer->labels.size = writer->count = 0;
    writer->sink.is_closed = !gf_attempt_is_open(attempt);
    return gf_attempt_is_open(attempt);
}

/* A full batch leaves only before further bytes, so a command is counted before it runs. */
static void sink_add(struct gf_sink *sink, struct gf_bytes bytes)
{
    struct gf_source_writer *writer = gf_container(sink, struct gf_source_writer, sink);

    while (bytes.size > 0 && (writer->batch.size < BATCH_SIZE || gf_source_writer_flush(writer))) {
        struct gf_bytes piece = gf_text_head(bytes, BATCH_SIZE - writer->batch.size);

        gf_buf_add(&writer->batch, piece);
        bytes = gf_text_skip(bytes, piece.size);
    }
}

static void sink_end(struct gf_sink *sink, struct gf_bytes name, struct gf_bytes key)
{
    struct gf_source_writer *writer = gf_container(sink, struct gf_source_writer, sink);
    size_t start = writer->labels.size;

    gf_buf_add(&writer->labels, GF_BYTES("\0"));
    gf_buf_add(&writer->labels, gf_text_head(name, LABEL_WORD_MAX));
    gf_buf_add(&writer->labels, gf_text_head(GF_BYTES(" "), key.size));
    gf_buf_add(&writer->labels, gf_text_head(key, LABEL_WORD_MAX));
    writer->labels.data[start] = (char)(writer->labels.size - start - 1);
    writer->count++;
}

void gf_source_writer_open(struct gf_source_writer *writer, struct gf_attempt *attempt)
{
    *writer =
        (struct gf_source_writer){.sink = {.add = sink_add, .end = sink_end}, .attempt = attempt};
    gf_self_client_open_for(&writer->client, attempt->routines);
    gf_permit_bind(writer->client.bridge.conn, gf_source_mode_user(attempt->worker));
}

void gf_source_writer_close(struct gf_source_writer *writer)
{
    gf_self_client_close(&writer->client);
    gf_buf_deinit(&writer->batch);
    gf_buf_deinit(&writer->labels);
}

bool gf_source_writer_is_refused(struct gf_attempt *attempt, const struct gf_bytes *words,
                                 uint32_t count, char ret_error[GF_SOURCE_WHY_MAX])
{
    struct gf_source_writer writer;

    if (!gf_attempt_is_open(attempt))
        return false;
    ret_error[0] = '\0';
    gf_source_writer_open(&writer, attempt);
    writer.refusal = ret_error;
    gf_sink_command(&writer.sink, words, count);
    (void)gf_source_writer_flush(&writer); /* the caller sees the attempt */
    gf_source_writer_close(&writer);
    return ret_error[0] != '\0';
}
