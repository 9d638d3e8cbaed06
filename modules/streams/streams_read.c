/* XREAD and XREADGROUP: reading new entries of several streams, with or without blocking.
 *
 *   read the words -> where each stream is to be read from -> anything there?  yes: answer it
 *                                                                               no: wait, or null
 *
 * XREAD's $ and + mean ids that are known when the command is first run, so the words it waits with
 * have these ids in their places. XREADGROUP makes its consumer before it waits.
 */
#include "core/alloc.h"
#include "modules/streams/stream_idle.h"
#include "modules/streams/stream_lag.h"
#include "modules/streams/streams.h"

#define ID_TEXT_SIZE (2 * GF_I64_TEXT_MAX + 1)

/* One key that is read. */
struct source {
    struct gf_place place;
    struct gf_stream *stream;      /* NULL: there is none */
    struct gf_stream_group *group; /* NULL: XREAD */
    struct gf_id after;            /* entries behind this one are wanted */
    bool news;                     /* XREADGROUP's >: what no consumer has got */
    bool resolved;                 /* XREAD's $ or +: `after` is known from now on */
};

struct reading {
    bool grouped; /* XREADGROUP */
    bool group_given;
    bool blocks;
    bool no_ack;
    bool claims;
    uint64_t idle_min_ms; /* of CLAIM */
    struct gf_pace *pace;
    uint64_t now_ms;
    uint64_t timeout_ms;
    uint64_t count; /* entries of each stream; 0 = all */
    struct gf_stream_caps *caps;
    struct gf_bytes group;
    struct gf_bytes consumer;
    uint32_t first; /* word of the first key; 0: STREAMS was not there */
    uint32_t sources_count;
    struct source *sources; /* owned */
};

static bool is_cap(struct gf_bytes word)
{
    return gf_bytes_is(word, "MAXCOUNT") || gf_bytes_is(word, "MAXSIZE");
}

/* How many words the option has that begins with this one; 0: it is none, or STREAMS. */
static uint32_t option_length(struct gf_bytes word)
{
    if (gf_bytes_is(word, "BLOCK") || gf_bytes_is(word, "COUNT") || gf_bytes_is(word, "CLAIM") ||
        is_cap(word))
        return 2;
    return gf_bytes_is(word, "GROUP") ? 3 : gf_bytes_is(word, "NOACK");
}

bool gf_streams_read_has_caps(const struct gf_bytes *words, uint32_t count)
{
    uint32_t at = 1;

    while (at < count && !is_cap(words[at]) && option_length(words[at]) > 0)
        at += option_length(words[at]);
    return at < count && is_cap(words[at]);
}

/* keys_find - the keys of both commands, for their rows. */
static uint32_t keys_find(const struct gf_bytes *words, uint32_t count, uint32_t *ret_indexes,
                          uint32_t max)
{
    uint32_t first = 1;
    uint32_t keys;

    for (uint32_t length; first < count && !gf_bytes_is(words[first], "STREAMS"); first += length) {
        length = option_length(words[first]);
        if (length == 0)
            return 0;
    }
    first++;
    if (first >= count || (count - first) % 2 != 0)
        return 0;
    keys = (count - first) / 2;
    for (uint32_t i = 0; i < keys && i < max; i++)
        ret_indexes[i] = first + i;
    return keys;
}

/* Reading the words. */

static void read_timeout(struct gf_exec *x, struct reading *r)
{
    struct gf_bytes word = gf_args_next(x->args);
    int64_t timeout_ms = 0;

    if (!gf_bytes_parse_i64(word, &timeout_ms))
        gf_args_fail(x->args, GF_MSG_TIMEOUT_INTEGER);
    else if (timeout_ms < 0)
        gf_args_fail(x->args, GF_MSG_TIMEOUT_NEGATIVE);
    else if ((uint64_t)timeout_ms > INT64_MAX - x->now_ms)
        gf_args_fail(x->args, GF_MSG_TIMEOUT_RANGE);
    r->blocks = true;
    r->timeout_ms = (uint64_t)timeout_ms;
}

static void read_claim(struct gf_args *args, struct reading *r)
{
    int64_t idle_ms = 0;

    if (!r->grouped)
        gf_args_fail(args, GF_MSG_STREAM_CLAIM_OPTION);
    else if (!gf_bytes_parse_i64(gf_args_next(args), &idle_ms))
        gf_args_fail(args, GF_MSG_STREAM_CLAIM_INTEGER);
    else if (idle_ms < 0)
        gf_args_fail(args, GF_MSG_STREAM_CLAIM_NEGATIVE);
    r->claims = true;
    r->idle_min_ms = (uint64_t)idle_ms;
}

/* read_streams - the keys are counted; their ids stand behind them. */
static bool read_streams(struct gf_exec *x, struct reading *r)
{
    uint32_t left = gf_args_left(x->args);

    r->first = x->args->index;
    r->sources_count = left / 2;
    if (left % 2 == 0)
        return true;
    gf_reply_error_explain(x->reply, GF_MSG_STREAM_UNBALANCED, r->grouped ? "xreadgroup" : "xread",
                           r->grouped ? ">" : "$");
    return false;
}

/* read_group_option - GROUP and NOACK, which XREAD does not have. */
static bool read_group_option(struct gf_args *args, struct reading *r)
{
    if (gf_args_left(args) >= 3 && gf_args_skip_if(args, "GROUP")) {
        r->group = gf_args_next(args);
        r->consumer = gf_args_next(args);
        r->group_given = true;
        if (!r->grouped)
            gf_args_fail(args, GF_MSG_STREAM_GROUP_OPTION);
        return true;
    }
    if (!gf_args_skip_if(args, "NOACK"))
        return false;
    r->no_ack = true;
    if (!r->grouped)
        gf_args_fail(args, GF_MSG_STREAM_NOACK_OPTION);
    return true;
}

/* read_cap - false if the next word is neither MAXCOUNT nor MAXSIZE. */
static bool read_cap(struct gf_args *args, struct gf_stream_caps *caps)
{
    bool is_count = gf_args_skip_if(args, "MAXCOUNT");

    if (!is_count && !gf_args_skip_if(args, "MAXSIZE"))
        return false;
    *(is_count ? &caps->count : &caps->size) =
        (uint64_t)gf_args_next_range(args, 1, INT64_MAX, GF_MSG_MUST_BE_POSITIVE);
    return true;
}

/* count_fit - no stream gives more than MAXCOUNT. False when the error is answered. */
static bool count_fit(struct gf_exec *x, struct reading *r)
{
    if (r->count > r->caps->count) {
        gf_reply_error_text(x->reply, "ERR MAXCOUNT must be greater than or equal to COUNT");
        return false;
    }
    if (r->count == 0 && r->caps->count != UINT64_MAX)
        r->count = r->caps->count;
    return true;
}

/* read_options - up to the keys; false when the error is answered. */
static bool read_options(struct gf_exec *x, struct reading *r)
{
    struct gf_args *args = x->args;

    while (args->error == GF_MSG_NONE && gf_args_left(args) > 0 && r->first == 0) {
        bool more = gf_args_left(args) >= 2;

        if (more && gf_args_skip_if(args, "BLOCK"))
            read_timeout(x, r);
        else if (more && gf_args_skip_if(args, "CLAIM"))
            read_claim(args, r);
        else if (more && gf_args_skip_if(args, "COUNT"))
            r->count = gf_streams_next_count(args);
        else if (more && gf_args_skip_if(args, "STREAMS")) {
            if (!read_streams(x, r))
                return false;
        } else if (!read_group_option(args, r) && !(more && read_cap(args, r->caps)))
            gf_args_fail(args, GF_MSG_SYNTAX);
    }
    if (r->first == 0)
        gf_args_fail(args, GF_MSG_SYNTAX);
    if (r->grouped && !r->group_given)
        gf_args_fail(args, GF_MSG_STREAM_GROUP_MISSING);
    return gf_args_ok(args, x->reply) && count_fit(x, r);
}

/* Where to read. */

static struct gf_place source_place(struct gf_exec *x, const struct reading *r, uint32_t index)
{
    struct gf_bytes key = x->args->words[r->first + index];

    if (index > 0)
        return gf_place_of(x, x->db, key);
    return (struct gf_place){.keyspace = x->keyspace, .key = key, .hash = x->key_hash};
}

/* find_group - the group that a source is read for; false when the error is answered. */
static bool find_group(struct gf_exec *x, const struct reading *r, struct source *source)
{
    if (!r->grouped)
        return true;
    source->group = source->stream ? gf_stream_group_find(source->stream, r->group) : NULL;
    if (!source->group)
        gf_reply_error_format(x->reply, GF_MSG_STREAM_NO_GROUP_READ, source->place.key, r->group);
    return source->group != NULL;
}

/* last_but_one - behind which the last entry is; $ when there is none. */
static struct gf_id last_but_one(const struct gf_stream *stream)
{
    struct gf_id id = stream->length > 0 ? gf_stream_edge_id(stream) : stream->last_id;

    if (stream->length > 0)
        (void)gf_id_previous(&id);
    return id;
}

/* read_id - where a source is read from; false when the error is answered. */
static bool read_id(struct gf_exec *x, const struct reading *r, struct gf_bytes word,
                    struct source *source)
{
    enum gf_message_id error = GF_MSG_NONE;
    bool dollar = word.size == 1 && word.data[0] == '$';
    bool plus = word.size == 1 && word.data[0] == '+';

    if (dollar || plus) {
        if (r->grouped)
            error = dollar ? GF_MSG_STREAM_DOLLAR_GROUP : GF_MSG_STREAM_PLUS_GROUP;
        else if (source->stream)
            source->after = dollar ? source->stream->last_id : last_but_one(source->stream);
        source->resolved = true;
    } else if (word.size == 1 && word.data[0] == '>') {
        if (!r->grouped)
            error = GF_MSG_STREAM_NEWS_WITHOUT_GROUP;
        source->after = GF_ID_MAX;
    } else if (!gf_streams_parse_id(word, 0, &source->after)) {
        error = GF_MSG_STREAM_ID;
    }
    source->news = r->grouped && gf_id_compare(source->after, GF_ID_MAX) == 0;
    if (error != GF_MSG_NONE)
        gf_reply_error(x->reply, error);
    return error == GF_MSG_NONE;
}

static bool read_sources(struct gf_exec *x, struct reading *r)
{
    const struct gf_bytes *ids = x->args->words + r->first + r->sources_count;

    r->sources = gf_alloc_zero(GF_MEMORY_OTHER, r->sources_count * sizeof(*r->sources));
    for (uint32_t i = 0; i < r->sources_count; i++) {
        struct source *source = &r->sources[i];

        source->place = source_place(x, r, i);
        if (!gf_streams_find(x, &source->place, &source->stream) || !find_group(x, r, source) ||
            !read_id(x, r, ids[i], source))
            return false;
        if (r->claims && source->news && source->group->pending.count <= x->at_once)
            gf_stream_idle_complete(source->group, NULL);
    }
    return true;
}

/* When CLAIM finds a pending entry that has been idle for long enough; UINT64_MAX: never. */
static uint64_t claim_due_ms(const struct reading *r, const struct source *source)
{
    uint64_t oldest_ms = r->claims && source->news
                             ? gf_stream_idle_oldest(source->stream, source->group, r->pace)
                             : UINT64_MAX;

    return oldest_ms > INT64_MAX ? UINT64_MAX : oldest_ms + r->idle_min_ms;
}

static bool source_has_unread(const struct source *source)
{
    return source->stream->length > 0 &&
           gf_id_compare(gf_stream_edge_id(source->stream),
                         source->news ? source->group->last_id : source->after) > 0;
}

/* source_serves - there is something to answer: an entry, or the history of a consumer. */
static bool source_serves(const struct reading *r, const struct source *source)
{
    if (!source->stream)
        return false;
    if (source->group && !source->news)
        return true;
    if (source->stream->length == 0)
        return false;
    return source_has_unread(source) || claim_due_ms(r, source) <= r->now_ms;
}

/* Answering. */

static bool may_give(const struct reading *r, uint64_t given)
{
    return (r->count == 0 || given < r->count) && !gf_stream_caps_are_spent(r->caps);
}

/* The size comes from the entry and not from the reply, which a replay does not write. */
static void caps_spend(const struct reading *r, struct gf_id id,
                       const struct gf_stream_entry *entry, size_t more_size)
{
    gf_stream_caps_spend(
        r->caps, 1, r->caps->size == UINT64_MAX ? 0 : gf_streams_entry_size(id, entry) + more_size);
}

/* deliver - the entry was read by the group for the first time, or again after XGROUP SETID. */
static void deliver(struct gf_exec *x, const struct reading *r, const struct source *source,
                    struct gf_stream_consumer *consumer, struct gf_id id)
{
    struct gf_stream_group *group = source->group;

    if (gf_id_compare(id, group->last_id) > 0)
        gf_stream_group_advance(source->stream, group, id, x->limits);
    if (r->no_ack)
        return;
    gf_stream_pending_put(
        group, (struct gf_stream_pending){
                   .id = id, .delivery_ms = x->now_ms, .deliveries = 1, .consumer = consumer});
    consumer->active_ms = (int64_t)x->now_ms;
}

static void deliver_again(const struct gf_exec *x, struct gf_stream_group *group,
                          struct gf_stream_consumer *consumer, struct gf_stream_pending pending)
{
    pending.consumer = consumer;
    pending.delivery_ms = x->now_ms;
    pending.deliveries = gf_stream_pending_next_count(&pending);
    gf_stream_pending_put(group, pending);
}

static void reply_entry(struct gf_reply *reply, const struct reading *r,
                        struct gf_stream_entry *entry)
{
    caps_spend(r, entry->id, entry, 0);
    gf_streams_reply_entry(reply, entry);
}

/* With CLAIM, each entry says how long it was idle, and how often it was delivered before. */
static void reply_with_past(struct gf_reply *reply, const struct reading *r,
                            struct gf_stream_entry *entry, uint64_t idle_ms, uint64_t deliveries)
{
    caps_spend(r, entry->id, entry,
               gf_streams_line_size((int64_t)idle_ms) + gf_streams_line_size((int64_t)deliveries));
    gf_reply_array(reply, 4);
    gf_streams_reply_id(reply, entry->id);
    gf_streams_reply_fields(reply, entry);
    gf_reply_int(reply, (int64_t)idle_ms);
    gf_reply_int(reply, (int64_t)deliveries);
}

static void claim(struct gf_exec *x, const struct reading *r, const struct source *source,
                  struct gf_stream_consumer *consumer, struct gf_id id)
{
    const struct gf_stream_pending *pending = gf_stream_pending_find(source->group, id);
    struct gf_stream_entry entry;
    bool found = gf_stream_find(source->stream, id, &entry);

    GF_ASSERT(found);
    reply_with_past(x->reply, r, &entry, x->now_ms - gf_stream_pending_time(source->group, pending),
                    pending->deliveries);
    deliver_again(x, source->group, consumer, *pending);
    consumer->active_ms = (int64_t)x->now_ms;
    gf_exec_pause(x, GF_STREAMS_ENTRY_STEPS);
}

static bool may_claim(const struct reading *r, const struct source *source)
{
    return r->claims && source->news && r->idle_min_ms <= r->now_ms;
}

/* Returns how many. They are chosen first, because each claim reorders the index. */
static uint64_t reply_claimed(struct gf_exec *x, const struct reading *r,
                              const struct source *source, struct gf_stream_consumer *consumer)
{
    struct gf_stream_idle_query query = {.until_ms = r->now_ms - r->idle_min_ms,
                                         .count_max = r->count > 0 ? r->count : UINT64_MAX,
                                         .pace = &x->pace};
    uint64_t given = 0;

    gf_stream_idle_complete(source->group, &x->pace);
    query.count_max = gf_stream_idle_find(source->stream, source->group, &query);
    if (query.count_max == 0)
        return 0;
    query.ids = gf_alloc(GF_MEMORY_OTHER, query.count_max * sizeof(*query.ids));
    (void)gf_stream_idle_find(source->stream, source->group, &query);
    for (; given < query.count_max && may_give(r, given); given++)
        claim(x, r, source, consumer, query.ids[given]);
    gf_free(GF_MEMORY_OTHER, query.ids);
    return given;
}

static void reply_new(struct gf_exec *x, const struct reading *r, const struct source *source,
                      struct gf_stream_consumer *consumer)
{
    struct gf_reply_open array = gf_reply_array_open(x->reply);
    struct gf_id from = source->news ? source->group->last_id : source->after;
    struct gf_stream_entry entry;
    struct gf_stream_walk walk;
    uint64_t given = may_claim(r, source) ? reply_claimed(x, r, source, consumer) : 0;
    bool has_next = gf_id_next(&from);

    gf_stream_walk_start(&walk, source->stream, from, GF_ID_MAX);
    while (has_next && may_give(r, given) && gf_stream_walk_next(&walk, &entry)) {
        struct gf_id id = entry.id;

        if (r->claims)
            reply_with_past(x->reply, r, &entry, 0, 0);
        else
            reply_entry(x->reply, r, &entry);
        if (source->group)
            deliver(x, r, source, consumer, id);
        given++;
        gf_exec_pause(x, GF_STREAMS_ENTRY_STEPS);
    }
    gf_reply_close(x->reply, array, given);
}

/* reply_history - what is pending for the consumer, once more. */
static void reply_history(struct gf_exec *x, const struct reading *r, const struct source *source,
                          struct gf_stream_consumer *consumer)
{
    struct gf_reply_open array = gf_reply_array_open(x->reply);
    struct gf_id from = source->after;
    struct gf_id_cursor cursor;
    const struct gf_id *id;
    uint64_t given = 0;

    (void)gf_id_next(&from);
    cursor = gf_id_tree_seek(&consumer->pending, from);
    while (may_give(r, given) && (id = gf_id_cursor_at(&consumer->pending, cursor)) != NULL) {
        struct gf_stream_entry entry;

        if (gf_stream_find(source->stream, *id, &entry)) {
            struct gf_stream_pending *pending = gf_stream_pending_find(source->group, *id);

            GF_ASSERT(pending != NULL);
            deliver_again(x, source->group, consumer, *pending);
            reply_entry(x->reply, r, &entry);
        } else {
            caps_spend(r, *id, NULL, 0);
            gf_reply_array(x->reply, 2);
            gf_streams_reply_id(x->reply, *id);
            gf_reply_null_array(x->reply);
        }
        given++;
        gf_id_cursor_next(&cursor);
        gf_exec_pause(x, GF_STREAMS_ENTRY_STEPS);
    }
    gf_reply_close(x->reply, array, given);
}

/* did_read - what reading it did to one of the streams, which has given so many entries. */
static void did_read(struct gf_exec *x, const struct reading *r, const struct source *source,
                     uint64_t given)
{
    struct gf_bytes id = x->args->words[r->first + r->sources_count + (source - r->sources)];
    char texts[2][GF_I64_TEXT_MAX];
    struct gf_bytes words[12] = {GF_BYTES("XREADGROUP"), GF_BYTES("GROUP"), r->group, r->consumer};
    uint32_t count = 4;

    words[count++] = GF_BYTES("COUNT");
    words[count++] =
        gf_bytes_of_u64(texts[0], gf_stream_caps_are_spent(r->caps) ? given : r->count);
    if (r->claims) {
        words[count++] = GF_BYTES("CLAIM");
        words[count++] = gf_bytes_of_u64(texts[1], r->idle_min_ms);
    }
    if (r->no_ack)
        words[count++] = GF_BYTES("NOACK");
    words[count++] = GF_BYTES("STREAMS");
    words[count++] = source->place.key;
    words[count++] = id;
    x->events->did(x->events, x, words, count);
}

/* reply_source - the key and its entries: a pair of the map that is being answered. */
static void reply_source(struct gf_exec *x, const struct reading *r, struct source *source)
{
    struct gf_stream_consumer *consumer =
        source->group ? gf_stream_consumer_find(source->group, r->consumer) : NULL;
    uint64_t count_left = r->caps->count;

    if (x->reply->resp == 2)
        gf_reply_array(x->reply, 2);
    gf_reply_bulk(x->reply, source->place.key);
    if (source->group && !source->news)
        reply_history(x, r, source, consumer);
    else
        reply_new(x, r, source, consumer);
    if (source->group) {
        if (x->events->did)
            did_read(x, r, source, count_left - r->caps->count);
        gf_streams_changed(x, &source->place, NULL);
    }
}

/* make_consumers - in every group that is read; false when the error is answered. */
static bool make_consumers(struct gf_exec *x, const struct reading *r)
{
    for (uint32_t i = 0; i < r->sources_count; i++) {
        const struct source *source = &r->sources[i];

        if (source->group && !gf_streams_consumer(x, &source->place, source->group, r->consumer))
            return false;
    }
    return true;
}

/* words_resolve - the words to wait with, where $ or + stood for an id. One block; whoever made
 * x->wait frees it. */
static void words_resolve(struct gf_exec *x, const struct reading *r)
{
    uint32_t count = x->args->count;
    struct gf_bytes *words =
        gf_alloc(GF_MEMORY_OTHER, count * sizeof(*words) + r->sources_count * ID_TEXT_SIZE);
    char *text = (char *)(words + count);

    memcpy(words, x->args->words, count * sizeof(*words));
    for (uint32_t i = 0; i < r->sources_count; i++) {
        struct gf_id id = r->sources[i].after;
        size_t size;

        if (!r->sources[i].resolved)
            continue;
        size = gf_u64_format(text, id.ms);
        text[size++] = '-';
        size += gf_u64_format(text + size, id.seq);
        words[r->first + r->sources_count + i] = (struct gf_bytes){.data = text, .size = size};
        text += ID_TEXT_SIZE;
    }
    x->wait->words = words;
    x->wait->words_count = count;
}

static bool any_resolved(const struct reading *r)
{
    for (uint32_t i = 0; i < r->sources_count; i++) {
        if (r->sources[i].resolved)
            return true;
    }
    return false;
}

/* For gf_wait.retry_ms. */
static uint32_t claim_retry_ms(const struct reading *r)
{
    uint64_t retry_ms = UINT32_MAX;

    for (uint32_t i = 0; i < r->sources_count; i++) {
        uint64_t left_ms = claim_due_ms(r, &r->sources[i]) - r->now_ms;

        retry_ms = left_ms < retry_ms ? left_ms : retry_ms;
    }
    return (uint32_t)retry_ms;
}

static void reply_nothing(struct gf_exec *x, const struct reading *r)
{
    if (!(x->wait && x->wait->again) && !make_consumers(x, r))
        return;
    if (!r->blocks || !gf_exec_wait(x, r->timeout_ms))
        gf_reply_null_array(x->reply);
    else if (r->claims)
        x->wait->retry_ms = claim_retry_ms(r);
    else if (any_resolved(r))
        words_resolve(x, r);
}

/* source_steps - about how many entries are answered of it, as far as `max`. */
static uint64_t source_steps(const struct reading *r, const struct source *source, uint64_t max)
{
    const struct gf_stream_consumer *consumer;

    if (!source_serves(r, source))
        return 0;
    if (!source->group || source->news)
        return gf_stream_count(
            source->stream, source->news ? source->group->last_id : source->after, GF_ID_MAX, max);
    consumer = gf_stream_consumer_find(source->group, r->consumer);
    return consumer ? consumer->pending.count : 0;
}

/* The same for the pending entries that CLAIM looks at, in all streams. */
static uint64_t claim_steps(const struct reading *r, uint64_t max)
{
    struct gf_stream_idle_query query = {
        .until_ms = r->idle_min_ms < r->now_ms ? r->now_ms - r->idle_min_ms : 0,
        .count_max = r->count > 0 ? r->count : UINT64_MAX,
    };
    uint64_t steps = 0;

    for (uint32_t i = 0; r->claims && i < r->sources_count && steps <= max; i++) {
        if (r->sources[i].news)
            steps += gf_stream_idle_steps(r->sources[i].stream, r->sources[i].group, &query, max);
    }
    return steps;
}

/* Keeps a long search of CLAIM from holding the core. Returns true if the command is to be run
 * again. A command in slices cannot wait, so one that may have to searches a piece per retry. */
static bool claim_is_put_off(struct gf_exec *x, const struct reading *r)
{
    const struct source *source = &r->sources[0];
    uint64_t retry_ms;

    if (!x->may_postpone || claim_steps(r, GF_STREAM_SEARCH_STEPS) <= GF_STREAM_SEARCH_STEPS)
        return false;
    if (!r->blocks || !x->wait || x->wait->over || source_has_unread(source))
        return gf_exec_postpone(x);
    if (r->sources_count > 1 || !may_claim(r, source))
        return false;
    retry_ms = gf_stream_idle_search(source->stream, source->group, r->now_ms - r->idle_min_ms);
    if (retry_ms == 0)
        return gf_exec_postpone(x);
    if ((x->wait->again || make_consumers(x, r)) && gf_exec_wait(x, r->timeout_ms))
        x->wait->retry_ms = retry_ms < UINT32_MAX ? (uint32_t)retry_ms : UINT32_MAX;
    return true;
}

/* reading_is_long - see gf_exec_is_long. */
static bool reading_is_long(struct gf_exec *x, const struct reading *r)
{
    uint64_t steps = claim_steps(r, x->at_once);

    if (!r->claims && r->count > 0 && r->count <= x->at_once / r->sources_count)
        return false;
    for (uint32_t i = 0; i < r->sources_count && steps <= x->at_once; i++) {
        uint64_t more = source_steps(r, &r->sources[i], x->at_once);

        steps += r->count > 0 && r->count < more ? r->count : more;
    }
    return gf_exec_is_long(x, steps);
}

static bool any_serves(const struct reading *r)
{
    for (uint32_t i = 0; i < r->sources_count; i++) {
        if (source_serves(r, &r->sources[i]))
            return true;
    }
    return false;
}

static void reply_sources(struct gf_exec *x, const struct reading *r)
{
    struct gf_reply_open open;
    uint64_t served = 0;

    if (r->claims && claim_is_put_off(x, r))
        return;
    if (!any_serves(r)) {
        reply_nothing(x, r);
        return;
    }
    if (reading_is_long(x, r) || !make_consumers(x, r))
        return;
    open = x->reply->resp == 2 ? gf_reply_array_open(x->reply) : gf_reply_map_open(x->reply);
    for (uint32_t i = 0; i < r->sources_count && !gf_stream_caps_are_spent(r->caps); i++) {
        /* A key that is there twice may have nothing left the second time. */
        if (!source_serves(r, &r->sources[i]))
            continue;
        reply_source(x, r, &r->sources[i]);
        served++;
    }
    gf_reply_close(x->reply, open, served);
}

static void read_run(struct gf_exec *x, struct reading r)
{
    struct gf_stream_caps caps = {.count = UINT64_MAX, .size = UINT64_MAX};

    r.caps = &caps;
    if (!read_options(x, &r))
        return;
    if (read_sources(x, &r))
        reply_sources(x, &r);
    gf_free(GF_MEMORY_OTHER, r.sources);
}

static void xread(struct gf_exec *x)
{
    read_run(x, (struct reading){.grouped = false});
}

static void xreadgroup(struct gf_exec *x)
{
    read_run(x, (struct reading){.grouped = true, .now_ms = x->now_ms, .pace = &x->pace});
}

/* clang-format off */

static const struct gf_key_spec xread_keys[] = {
    {.flags = GF_KEY_RO | GF_KEY_ACCESS, .begin_keyword = "STREAMS", .begin_from = 1,
     .last = -1, .step = 1, .limit = 2},
};

static const struct gf_key_spec xreadgroup_keys[] = {
    {.flags = GF_KEY_RO | GF_KEY_ACCESS, .begin_keyword = "STREAMS", .begin_from = 4,
     .last = -1, .step = 1, .limit = 2},
};

#define CAPS                                                                                      \
    {.name = "maxcount", .type = GF_ARG_INTEGER, .token = "MAXCOUNT", .since = "8.10.0",          \
     .flags = GF_ARG_OPTIONAL},                                                                   \
    {.name = "maxsize", .type = GF_ARG_INTEGER, .token = "MAXSIZE", .since = "8.10.0",            \
     .flags = GF_ARG_OPTIONAL}
#define BLOCK_OPTION                                                                              \
    {.name = "milliseconds", .type = GF_ARG_INTEGER, .token = "BLOCK", .flags = GF_ARG_OPTIONAL}
#define STREAMS_OPTION                                                                            \
    {.name = "streams", .type = GF_ARG_BLOCK, .token = "STREAMS",                                 \
     GF_ARGS({.name = "key", .type = GF_ARG_KEY, .flags = GF_ARG_MULTIPLE},                       \
             {.name = "id", .type = GF_ARG_STRING, .flags = GF_ARG_MULTIPLE})}

static const struct gf_command commands[] = {
    {
        .name = "XREAD", .run = xread, .arity = -4,
        .flags = GF_READ | GF_BLOCKING | GF_MOVABLE | GF_SLICED | GF_POSTPONES,
        .find_keys = keys_find, .key_flags = GF_KEY_RO | GF_KEY_ACCESS,
        .key_specs = xread_keys, .key_specs_count = GF_COUNT(xread_keys),
        .since = "5.0.0", .group = "stream", .complexity = "O(N) in the entries of the answer",
        .summary = "The entries of several streams behind an id each; may wait for them.",
        GF_ARGS(GF_STREAMS_COUNT, CAPS, BLOCK_OPTION, STREAMS_OPTION),
    },
    {
        .name = "XREADGROUP", .run = xreadgroup, .arity = -7,
        .flags = GF_WRITE | GF_LOOKS_UP | GF_BLOCKING | GF_MOVABLE | GF_SLICED | GF_POSTPONES,
        .find_keys = keys_find, .key_flags = GF_KEY_RO | GF_KEY_ACCESS,
        .key_specs = xreadgroup_keys, .key_specs_count = GF_COUNT(xreadgroup_keys),
        .since = "5.0.0", .group = "stream", .complexity = "O(N) in the entries of the answer",
        .summary = "Entries for a consumer of a group, which are pending from then on.",
        GF_ARGS({.name = "group_consumer", .type = GF_ARG_BLOCK, .token = "GROUP",
                 GF_ARGS({.name = "group", .type = GF_ARG_STRING},
                         {.name = "consumer", .type = GF_ARG_STRING})},
                GF_STREAMS_COUNT, CAPS, BLOCK_OPTION,
                {.name = "min-idle-time", .type = GF_ARG_INTEGER, .token = "CLAIM",
                 .flags = GF_ARG_OPTIONAL},
                {.name = "noack", .type = GF_ARG_TOKEN, .token = "NOACK",
                 .flags = GF_ARG_OPTIONAL},
                STREAMS_OPTION),
    },
};

/* clang-format on */

const struct gf_module gf_streams_read_module = {
    .abi = GF_MODULE_ABI,
    .name = "streams-read",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
