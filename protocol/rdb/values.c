/* Values of every type, as requests that make them. */
#include "core/assert.h"
#include "protocol/rdb/packed.h"
#include "protocol/rdb/reader.h"
#include "protocol/rdb/stream_reader.h"

/* What a node of a quicklist is. */
enum node {
    NODE_PLAIN = 1, /* one element */
    NODE_PACKED = 2,
};

/* How elements belong together. */
enum order {
    ORDER_SINGLE,
    ORDER_PAIRS,
    ORDER_SCORES, /* member and score, which a request has the other way round */
};

struct filling;

/* How a type is read. */
struct form {
    const char *command; /* that adds elements; NULL: `read` knows */
    void (*read)(struct filling *filling);
    enum gf_rdb_packing packing; /* of its blocks */
    enum order order;
};

/* A value on its way into requests. */
struct filling {
    struct gf_rdb_reader *reader;
    struct gf_rdb_requests *requests;
    const struct form *form;
};

/* Before an element, or a pair: there is a request that it can be added to. */
static void filling_prepare(struct filling *filling)
{
    if (gf_rdb_request_is_large(filling->requests))
        gf_rdb_request_end(filling->requests);
    if (filling->requests->words == 0)
        gf_rdb_request_begin(filling->requests, filling->form->command, filling->reader->key);
}

static void filling_end(struct filling *filling)
{
    if (filling->requests->words > 0)
        gf_rdb_request_end(filling->requests);
}

static bool is_going(const struct filling *filling)
{
    return gf_rdb_ok(&filling->reader->cursor) && !filling->requests->stopped;
}

/* ---- collections in one block -------------------------------------------------------------- */

static void pair_add(struct filling *filling, struct gf_bytes first, struct gf_bytes second)
{
    filling_prepare(filling);
    gf_rdb_request_add(filling->requests, first);
    gf_rdb_request_add(filling->requests, second);
}

static void block_read(struct filling *filling)
{
    enum order order = filling->form->order;
    struct gf_rdb_cursor *cursor = &filling->reader->cursor;
    uint64_t offset = gf_rdb_offset(cursor);
    struct gf_rdb_packed packed;
    struct gf_bytes element;
    struct gf_bytes second;

    gf_rdb_packed_init(&packed, filling->form->packing,
                       gf_rdb_read_string(cursor, &filling->reader->block_room));
    while (is_going(filling) && gf_rdb_packed_next(&packed, &element)) {
        if (order == ORDER_SINGLE) {
            filling_prepare(filling);
            gf_rdb_request_add(filling->requests, element);
        } else if (!gf_rdb_packed_next(&packed, &second)) {
            gf_rdb_fail(&packed.cursor, "half a pair");
        } else if (order == ORDER_PAIRS) {
            pair_add(filling, element, second);
        } else {
            pair_add(filling, second, element);
        }
    }
    gf_rdb_fail_inside(cursor, offset, packed.cursor.problem);
}

/* A list in several blocks. */
static void quicklist_read(struct filling *filling)
{
    struct gf_rdb_reader *reader = filling->reader;
    uint64_t nodes = gf_rdb_read_count(&reader->cursor, 1);
    struct gf_bytes element;

    for (; nodes > 0 && is_going(filling); nodes--) {
        uint64_t kind = NODE_PACKED;

        if (reader->type == GF_RDB_LIST_QUICKLIST_2)
            kind = gf_rdb_read_length(&reader->cursor);
        switch (kind) {
        case NODE_PLAIN:
            element = gf_rdb_read_string(&reader->cursor, &reader->text_room);
            filling_prepare(filling);
            gf_rdb_request_add(filling->requests, element);
            break;
        case NODE_PACKED:
            block_read(filling);
            break;
        default:
            gf_rdb_fail(&reader->cursor, "a piece of a list of no kind");
        }
    }
}

/* ---- collections element by element -------------------------------------------------------- */

/* A score as text: its size in front, or one of three that are no finite numbers. */
static struct gf_bytes score_text_read(struct gf_rdb_cursor *cursor)
{
    uint64_t size = gf_rdb_read_number(cursor, 1);

    switch (size) {
    case 253:
        gf_rdb_fail(cursor, "a score that is no number");
        return GF_BYTES("");
    case 254:
        return GF_BYTES("inf");
    case 255:
        return GF_BYTES("-inf");
    default:
        return gf_rdb_read_raw(cursor, size);
    }
}

static struct gf_bytes score_read(struct gf_rdb_cursor *cursor, char text[GF_DOUBLE_TEXT_MAX])
{
    uint64_t bits = gf_rdb_read_number(cursor, sizeof(double));
    double score;

    memcpy(&score, &bits, sizeof(score));
    if (score != score)
        gf_rdb_fail(cursor, "a score that is no number");
    return (struct gf_bytes){.data = text, .size = gf_double_format(text, score)};
}

/* Members with their scores, of either form. */
static void scores_read(struct filling *filling)
{
    struct gf_rdb_reader *reader = filling->reader;
    struct gf_rdb_cursor *cursor = &reader->cursor;
    char text[GF_DOUBLE_TEXT_MAX];

    for (uint64_t left = gf_rdb_read_count(cursor, 2); left > 0 && is_going(filling); left--) {
        struct gf_bytes member = gf_rdb_read_string(cursor, &reader->text_room);
        struct gf_bytes score =
            reader->type == GF_RDB_ZSET ? score_text_read(cursor) : score_read(cursor, text);

        if (gf_rdb_ok(cursor))
            pair_add(filling, score, member);
    }
}

/* Elements that are texts one behind the other. */
static void elements_read(struct filling *filling)
{
    struct gf_rdb_reader *reader = filling->reader;
    struct gf_rdb_cursor *cursor = &reader->cursor;
    uint32_t texts = filling->form->order == ORDER_SINGLE ? 1 : 2;

    for (uint64_t left = gf_rdb_read_count(cursor, texts); left > 0 && is_going(filling); left--) {
        filling_prepare(filling);
        for (uint32_t i = 0; i < texts; i++)
            gf_rdb_request_add(filling->requests, gf_rdb_read_string(cursor, &reader->text_room));
    }
}

/* Fields, their values, and when each expires: 8 bytes, or -1. */
static void expiring_read(struct filling *filling)
{
    struct gf_rdb_reader *reader = filling->reader;
    struct gf_rdb_cursor *cursor = &reader->cursor;
    struct gf_rdb_requests *requests = filling->requests;

    for (uint64_t left = gf_rdb_read_count(cursor, 10); left > 0 && is_going(filling); left--) {
        struct gf_bytes field = gf_rdb_read_string(cursor, &reader->text_room);
        struct gf_bytes value = gf_rdb_read_string(cursor, &reader->block_room);
        int64_t expire_ms = (int64_t)gf_rdb_read_number(cursor, 8);

        pair_add(filling, field, value);
        if (expire_ms < 0)
            continue;
        gf_rdb_request_end(requests);
        gf_rdb_request_begin(requests, "HPEXPIREAT", reader->key);
        gf_rdb_request_add_number(requests, expire_ms);
        gf_rdb_request_add_text(requests, "FIELDS");
        gf_rdb_request_add_text(requests, "1");
        gf_rdb_request_add(requests, field);
        gf_rdb_request_end(requests);
    }
}

/* ---- any type ------------------------------------------------------------------------------ */

static void string_read(struct filling *filling)
{
    struct gf_rdb_reader *reader = filling->reader;
    struct gf_bytes value = gf_rdb_read_string(&reader->cursor, &reader->text_room);

    if (gf_rdb_ok(&reader->cursor)) {
        filling_prepare(filling);
        gf_rdb_request_add(filling->requests, value);
    }
}

static void stream_read(struct filling *filling)
{
    gf_rdb_stream_read(filling->reader, filling->requests);
}

static void module_read(struct filling *filling)
{
    gf_rdb_module_skip(filling->reader);
}

static const struct form forms[] = {
    [GF_RDB_STRING] = {.command = "SET", .read = string_read},
    [GF_RDB_LIST] = {.command = "RPUSH", .read = elements_read},
    [GF_RDB_SET] = {.command = "SADD", .read = elements_read},
    [GF_RDB_ZSET] = {.command = "ZADD", .read = scores_read},
    [GF_RDB_HASH] = {.command = "HSET", .read = elements_read, .order = ORDER_PAIRS},
    [GF_RDB_ZSET_2] = {.command = "ZADD", .read = scores_read},
    [GF_RDB_MODULE_2] = {.read = module_read},
    [GF_RDB_HASH_ZIPMAP] = {.command = "HSET",
                            .read = block_read,
                            .packing = GF_RDB_PACKED_ZIPMAP,
                            .order = ORDER_PAIRS},
    [GF_RDB_LIST_ZIPLIST] = {.command = "RPUSH",
                             .read = block_read,
                             .packing = GF_RDB_PACKED_ZIPLIST},
    [GF_RDB_SET_INTSET] = {.command = "SADD", .read = block_read, .packing = GF_RDB_PACKED_INTSET},
    [GF_RDB_ZSET_ZIPLIST] = {.command = "ZADD",
                             .read = block_read,
                             .packing = GF_RDB_PACKED_ZIPLIST,
                             .order = ORDER_SCORES},
    [GF_RDB_HASH_ZIPLIST] = {.command = "HSET",
                             .read = block_read,
                             .packing = GF_RDB_PACKED_ZIPLIST,
                             .order = ORDER_PAIRS},
    [GF_RDB_LIST_QUICKLIST] = {.command = "RPUSH",
                               .read = quicklist_read,
                               .packing = GF_RDB_PACKED_ZIPLIST},
    [GF_RDB_STREAM] = {.read = stream_read},
    [GF_RDB_HASH_LISTPACK] = {.command = "HSET",
                              .read = block_read,
                              .packing = GF_RDB_PACKED_LISTPACK,
                              .order = ORDER_PAIRS},
    [GF_RDB_ZSET_LISTPACK] = {.command = "ZADD",
                              .read = block_read,
                              .packing = GF_RDB_PACKED_LISTPACK,
                              .order = ORDER_SCORES},
    [GF_RDB_LIST_QUICKLIST_2] = {.command = "RPUSH",
                                 .read = quicklist_read,
                                 .packing = GF_RDB_PACKED_LISTPACK},
    [GF_RDB_STREAM_2] = {.read = stream_read},
    [GF_RDB_SET_LISTPACK] = {.command = "SADD",
                             .read = block_read,
                             .packing = GF_RDB_PACKED_LISTPACK},
    [GF_RDB_STREAM_3] = {.read = stream_read},
    [GF_RDB_HASH_2] = {.command = "HSET", .read = expiring_read, .order = ORDER_PAIRS},
};

bool gf_rdb_type_is_known(uint64_t type)
{
    return type < GF_COUNT(forms) && forms[type].read != NULL;
}

void gf_rdb_value_read(struct gf_rdb_reader *reader, struct gf_rdb_requests *requests)
{
    struct filling filling = {.reader = reader, .requests = requests};

    GF_ASSERT(gf_rdb_type_is_known(reader->type));
    filling.form = &forms[reader->type];
    filling.form->read(&filling);
    filling_end(&filling);
}
