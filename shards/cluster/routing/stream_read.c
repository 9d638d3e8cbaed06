/* XREAD and XREADGROUP over several nodes: one read of each stream. See sequence.h.
 *
 * XREADGROUP changes its groups, and must not do so if a later stream makes it fail. So all streams
 * are checked before the first is read.
 */
#include "core/alloc.h"
#include "modules/streams/streams.h"
#include "shards/base/placement/wire_format.h"
#include "shards/cluster/routing/copies.h"
#include "shards/cluster/routing/sequence.h"
#include "shards/cluster/transport/resp.h"
#include "shards/worker.h"

#define ID_SIZE_MAX 48
#define CLAIM_RETRY_MS 100 /* no node tells when a pending entry has been idle for long enough */

struct read {
    struct gf_coordinator *c;
    const struct gf_call *call;
    uint32_t first;         /* index of the first key; the options stand before it */
    uint32_t count;         /* of streams */
    struct gf_bytes *words; /* the options, and room for 6 more words; owned */
    struct gf_bytes group;  /* of XREADGROUP */
    bool has_group;
    bool claims;
    int64_t count_each; /* COUNT */
    struct gf_stream_caps caps;
};

static struct gf_bytes key_of(const struct read *read, uint32_t i)
{
    return read->call->words[read->first + i];
}

static struct gf_bytes id_of(const struct read *read, uint32_t i)
{
    return read->call->words[read->first + read->count + i];
}

/* What is left of the caps follows the client's options, and overrides them. */
static struct gf_bytes stream_read(const struct read *read, uint32_t i)
{
    uint64_t count = read->count_each > 0 ? (uint64_t)read->count_each : INT64_MAX;
    const struct gf_bytes tail[] = {
        GF_BYTES("COUNT"),   GF_WORD_OF(count < read->caps.count ? count : read->caps.count),
        GF_BYTES("MAXSIZE"), GF_WORD_OF(read->caps.size & INT64_MAX),
        GF_BYTES("STREAMS"), key_of(read, i),
        id_of(read, i)};
    uint32_t used = i > 0 && gf_streams_read_has_caps(read->words, read->first - 1) ? 7 : 3;

    memcpy(read->words + read->first - 1, tail + 7 - used, used * sizeof(*tail));
    return gf_coordinator_call(read->c, key_of(read, i), read->call, read->words,
                               read->first - 1 + used);
}

/* The options are valid, or the request has no keys. Returns the value of BLOCK, or -1. */
static int64_t options_read(struct read *read)
{
    const struct gf_bytes *words = read->call->words;
    int64_t timeout_ms = -1;

    for (uint32_t i = 1; i + 2 < read->first; i++) {
        if (gf_bytes_is(words[i], "GROUP")) {
            read->group = words[i + 1];
            i += 2;
        } else if (gf_bytes_is(words[i], "BLOCK")) {
            (void)gf_bytes_parse_i64(words[++i], &timeout_ms);
        } else if (gf_bytes_is(words[i], "CLAIM")) {
            read->claims = true;
            i++;
        } else if (gf_bytes_is(words[i], "COUNT")) {
            (void)gf_bytes_parse_i64(words[++i], &read->count_each);
        } else if (gf_bytes_is(words[i], "MAXCOUNT")) {
            (void)gf_bytes_parse_u64(words[++i], &read->caps.count);
        } else if (gf_bytes_is(words[i], "MAXSIZE")) {
            (void)gf_bytes_parse_u64(words[++i], &read->caps.size);
        }
    }
    return timeout_ms;
}

static bool id_is_valid(struct gf_bytes id)
{
    const char *dash = memchr(id.data, '-', id.size);
    struct gf_bytes time = {.data = id.data, .size = dash ? (size_t)(dash - id.data) : id.size};
    uint64_t number;

    return gf_bytes_is(id, ">") ||
           (gf_bytes_parse_u64(time, &number) &&
            (!dash ||
             gf_bytes_parse_u64((struct gf_bytes){dash + 1, id.size - time.size - 1}, &number)));
}

/* A stream that looks wrong is read first, which words the error. Returns false after one. */
static bool groups_check(const struct read *read)
{
    for (uint32_t i = 0; i < read->count && read->has_group; i++) {
        struct gf_bytes words[] = {GF_BYTES("XPENDING"), key_of(read, i), read->group,
                                   GF_BYTES("-"),        GF_BYTES("+"),   GF_BYTES("0")};
        struct gf_bytes reply = gf_coordinator_probe(read->c, read->call, words, GF_COUNT(words));

        if (!gf_resp_is(reply, '-') && id_is_valid(id_of(read, i)))
            continue;
        reply = stream_read(read, i);
        if (gf_resp_is(reply, '-')) {
            gf_call_reply_with(read->call, reply);
            return false;
        }
    }
    return true;
}

/* Later runs read from where this one has ended: "$" becomes the id of the last entry. */
static void wait_begin(const struct read *read, uint64_t timeout_ms)
{
    uint32_t count = read->call->words_count;
    struct gf_bytes *words =
        gf_alloc(GF_MEMORY_OTHER, count * sizeof(*words) + (size_t)read->count * ID_SIZE_MAX);
    char *texts = (char *)(words + count);

    memcpy(words, read->call->words, count * sizeof(*words));
    for (uint32_t i = 0; i < read->count; i++, texts += ID_SIZE_MAX) {
        struct gf_bytes last[] = {GF_BYTES("XREVRANGE"), key_of(read, i),   GF_BYTES("+"),
                                  GF_BYTES("-"),         GF_BYTES("COUNT"), GF_BYTES("1")};
        struct gf_bytes entry, id;

        if (!gf_bytes_is(id_of(read, i), "$"))
            continue;
        entry = gf_resp_body(
            gf_resp_body(gf_coordinator_probe(read->c, read->call, last, GF_COUNT(last))));
        id = gf_resp_next_text(&entry);
        id = id.size > 0 && id.size <= ID_SIZE_MAX ? id : GF_BYTES("0-0");
        words[read->first + read->count + i] =
            (struct gf_bytes){memcpy(texts, id.data, id.size), id.size};
    }
    *read->c->wait = (struct gf_wait){
        .waits = true, .timeout_ms = timeout_ms, .words = words, .words_count = count};
    read->c->wait->retry_ms = read->claims ? CLAIM_RETRY_MS : 0;
}

static void streams_read(struct read *read, int64_t timeout_ms)
{
    const struct gf_call *call = read->call;
    struct gf_chain found = {0};
    struct gf_bytes reply = GF_BYTES("");
    uint64_t found_count = 0;

    for (uint32_t i = 0; i < read->count && !gf_resp_is(reply, '-'); i++) {
        if (found_count > 0 && gf_stream_caps_are_spent(&read->caps))
            break;
        reply = stream_read(read, i);
        if (gf_resp_is(reply, '*') || gf_resp_is(reply, '%')) {
            struct gf_bytes entries =
                gf_resp_body(gf_resp_is(reply, '*') ? gf_resp_body(reply) : reply);

            (void)gf_resp_next(&entries); /* the key */
            gf_stream_caps_spend(&read->caps, gf_resp_count(entries), gf_resp_body(entries).size);
            found_count += !gf_resp_is_null(reply);
            gf_chain_append(&found, gf_resp_body(reply));
        }
    }
    if (found_count > 0 && !gf_resp_is(reply, '-')) {
        gf_resp_put_header(call->reply, call->caller.resp == 3 ? '%' : '*', found_count);
        gf_chain_splice(call->reply, &found);
    } else if (gf_resp_is_null(reply) && read->c->wait && timeout_ms >= 0) {
        wait_begin(read, (uint64_t)timeout_ms);
    } else if (reply.size > 0) {
        gf_call_reply_with(call, reply);
    }
    gf_chain_clear(&found);
}

void gf_stream_read(struct gf_coordinator *c, const struct gf_call *call,
                    const struct gf_keys *keys)
{
    struct read read = {
        .c = c,
        .call = call,
        .first = keys->indexes[0],
        .count = keys->count,
        .words = gf_alloc(GF_MEMORY_OTHER, (keys->indexes[0] + 6) * sizeof(struct gf_bytes)),
        .group = GF_BYTES(""),
        .caps = {.count = UINT64_MAX, .size = UINT64_MAX},
        .has_group = (call->command->flags & GF_WRITE) != 0,
    };
    int64_t timeout_ms = options_read(&read);
    struct gf_buf error = {0};

    memcpy(read.words, call->words, read.first * sizeof(*read.words));
    if (read.first + 2 * read.count != call->words_count) {
        gf_copies_rehearse(c, call, NULL, &error);
        gf_call_reply_with(call, gf_buf_bytes(&error));
    } else if (groups_check(&read)) {
        streams_read(&read, timeout_ms);
    }
    gf_buf_deinit(&error);
    gf_free(GF_MEMORY_OTHER, read.words);
}
