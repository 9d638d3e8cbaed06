/* Streams on their way from a server to a file, element by element. */
#include "tools/stream_export.h"

#include "core/assert.h"
#include "protocol/rdb/stream_node.h"
#include "protocol/rdb/writer.h"

/* An entry's fields and values: copies, since what is read is there only until the next element. */
struct words {
    struct gf_bytes *items; /* owned; into `text` */
    uint32_t capacity;
    struct gf_buf text;
};

/* What comes before the entries in the answer, and behind them in the file. */
struct head {
    int64_t length;
    struct gf_rdb_id last;
    struct gf_rdb_id max_deleted;
    struct gf_rdb_id first;
    int64_t added;
};

static _Noreturn void answer_fail(void)
{
    client_fail(CLIENT_FAILED, "the server describes a stream as go-fish does not");
}

/* An array; returns its count. */
static uint64_t array_read(struct client *client)
{
    struct client_element element = client_read(client);

    if (element.type != '*' || element.number < 0)
        answer_fail();
    return (uint64_t)element.number;
}

static int64_t number_read(struct client *client)
{
    struct client_element element = client_read(client);

    return element.type == ':' ? element.number : -1; /* null: not known */
}

static struct gf_rdb_id id_read(struct client *client)
{
    struct gf_bytes text = client_read(client).text;
    const char *dash = memchr(text.data, '-', text.size);
    struct gf_bytes ms = {.data = text.data, .size = dash ? (size_t)(dash - text.data) : 0};
    struct gf_bytes sequence = {.data = text.data + ms.size + 1, .size = text.size - ms.size - 1};
    struct gf_rdb_id id;

    if (!dash || !gf_bytes_parse_u64(ms, &id.ms) || !gf_bytes_parse_u64(sequence, &id.sequence))
        answer_fail();
    return id;
}

/* ---- entries ------------------------------------------------------------------------------- */

static void words_read(struct client *client, struct words *words, uint32_t count)
{
    size_t offset = 0;

    if (count > words->capacity) {
        words->capacity = count;
        words->items = realloc(words->items, count * sizeof(struct gf_bytes));
        GF_ASSERT(words->items != NULL);
    }
    words->text.size = 0;
    for (uint32_t i = 0; i < count; i++) {
        words->items[i] = client_read(client).text;
        gf_buf_add(&words->text, words->items[i]);
    }
    for (uint32_t i = 0; i < count; i++) { /* the buffer has moved while it grew */
        words->items[i].data = words->text.data + offset;
        offset += words->items[i].size;
    }
}

static void entries_write(struct gf_chain *out, struct client *client)
{
    uint64_t left = array_read(client);
    struct gf_rdb_stream_node node = {0};
    struct words words = {0};

    gf_rdb_write_length(out, (left + GF_RDB_NODE_ENTRIES_MAX - 1) / GF_RDB_NODE_ENTRIES_MAX);
    for (; left > 0; left--) {
        struct gf_rdb_id id;
        uint32_t count;

        if (array_read(client) != 2)
            answer_fail();
        id = id_read(client);
        count = (uint32_t)array_read(client);
        if (count == 0 || count % 2 != 0)
            answer_fail();
        words_read(client, &words, count);
        gf_rdb_stream_node_add(&node, id, words.items, count);
        if (node.entries < GF_RDB_NODE_ENTRIES_MAX && left > 1)
            continue;
        if (!gf_rdb_stream_node_write(&node, out))
            client_fail(CLIENT_FAILED,
                        "%u entries of a stream are together larger than Redis takes",
                        GF_RDB_NODE_ENTRIES_MAX);
    }
    free(words.items);
    gf_buf_deinit(&words.text);
    gf_rdb_stream_node_deinit(&node);
}

/* ---- groups -------------------------------------------------------------------------------- */

static void id_write(struct gf_chain *out, struct gf_rdb_id id)
{
    gf_rdb_write_length(out, id.ms);
    gf_rdb_write_length(out, id.sequence);
}

static void id_write_high(struct gf_chain *out, struct gf_rdb_id id)
{
    gf_rdb_write_number_high(out, id.ms, 8);
    gf_rdb_write_number_high(out, id.sequence, 8);
}

/* What is pending in a group: id, consumer, when, how often. Of a consumer: id, when, how often;
 * there the file has the id only. */
static void pending_write(struct gf_chain *out, struct client *client, bool is_group)
{
    uint64_t count = array_read(client);

    gf_rdb_write_length(out, count);
    for (; count > 0; count--) {
        uint64_t elements = array_read(client);
        int64_t delivered_ms;

        if (elements != (is_group ? 4 : 3))
            answer_fail();
        id_write_high(out, id_read(client));
        if (is_group)
            (void)client_read(client);
        delivered_ms = number_read(client);
        if (is_group) {
            gf_rdb_write_number(out, (uint64_t)delivered_ms, 8);
            gf_rdb_write_length(out, (uint64_t)number_read(client));
        } else {
            (void)number_read(client);
        }
    }
}

/* A pair's name is one of these; what has no meaning for the file is passed over. */
static bool name_is(struct gf_bytes name, const char *text)
{
    return gf_bytes_equal(name, gf_bytes_of(text));
}

/* A value that the file does not want, with all that belongs to it. */
static void value_skip(struct client *client)
{
    struct client_element element = client_read(client);

    client_skip(client, &element);
}

static void consumer_write(struct gf_chain *out, struct client *client)
{
    for (uint64_t pairs = array_read(client) / 2; pairs > 0; pairs--) {
        struct gf_bytes name = client_read(client).text;

        if (name_is(name, "name")) {
            gf_rdb_write_string(out, client_read(client).text);
        } else if (name_is(name, "seen-time")) {
            gf_rdb_write_number(out, (uint64_t)number_read(client), 8);
        } else if (name_is(name, "pending")) {
            pending_write(out, client, false);
        } else {
            value_skip(client);
        }
    }
}

static void group_write(struct gf_chain *out, struct client *client)
{
    for (uint64_t pairs = array_read(client) / 2; pairs > 0; pairs--) {
        struct gf_bytes name = client_read(client).text;

        if (name_is(name, "name")) {
            gf_rdb_write_string(out, client_read(client).text);
        } else if (name_is(name, "last-delivered-id")) {
            id_write(out, id_read(client));
        } else if (name_is(name, "entries-read")) {
            gf_rdb_write_length(out, (uint64_t)number_read(client));
        } else if (name_is(name, "pending")) {
            pending_write(out, client, true);
        } else if (name_is(name, "consumers")) {
            uint64_t consumers = array_read(client);

            gf_rdb_write_length(out, consumers);
            for (; consumers > 0; consumers--)
                consumer_write(out, client);
        } else {
            value_skip(client);
        }
    }
}

/* ---- the whole ----------------------------------------------------------------------------- */

static void groups_write(struct gf_chain *out, struct client *client, const struct head *head)
{
    uint64_t groups = array_read(client);

    gf_rdb_write_length(out, (uint64_t)head->length);
    id_write(out, head->last);
    id_write(out, head->first);
    id_write(out, head->max_deleted);
    gf_rdb_write_length(out, (uint64_t)head->added);
    gf_rdb_write_length(out, groups);
    for (; groups > 0; groups--)
        group_write(out, client);
}

void stream_export(struct client *client, int64_t elements, struct gf_chain *out)
{
    struct head head = {0};

    for (int64_t pairs = elements / 2; pairs > 0; pairs--) {
        struct gf_bytes name = client_read(client).text;

        if (name_is(name, "length")) {
            head.length = number_read(client);
        } else if (name_is(name, "last-generated-id")) {
            head.last = id_read(client);
        } else if (name_is(name, "max-deleted-entry-id")) {
            head.max_deleted = id_read(client);
        } else if (name_is(name, "entries-added")) {
            head.added = number_read(client);
        } else if (name_is(name, "recorded-first-entry-id")) {
            head.first = id_read(client);
        } else if (name_is(name, "entries")) {
            entries_write(out, client);
        } else if (name_is(name, "groups")) {
            groups_write(out, client, &head);
        } else {
            value_skip(client);
        }
    }
}
