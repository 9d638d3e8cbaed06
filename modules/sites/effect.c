/* The table of commands that change less than a whole key, and the cells that each may change. */
#include "modules/sites/effect.h"

#include <stdlib.h>

#include "core/text.h"
#include "modules/sets/sets.h"
#include "modules/zsets/zsets_bounds.h"

struct listing;

struct verb {
    const char *name;
    void (*list)(struct listing *listing); /* or NULL */
    enum gf_site_effect effect;
    enum gf_site_kind kind;
    uint8_t first, step; /* of the words that name cells */
};

struct listing {
    struct gf_site_key *key;
    const struct gf_site_write *write;
    struct verb verb; /* a copy, which the options may change */
    struct gf_buf *ids;
};

uint32_t gf_site_word_find(const struct gf_site_write *write, uint32_t first, const char *word)
{
    for (uint32_t i = first; i < write->count; i++) {
        if (gf_bytes_is(write->words[i], word))
            return i;
    }
    return write->count;
}

bool gf_site_write_is_in(const struct gf_site_write *write, const char *group)
{
    return write->row->group && strcmp(write->row->group, group) == 0;
}

bool gf_site_write_is_of_sketch(const struct gf_site_write *write)
{
    return gf_site_write_is_in(write, "cf") || gf_site_write_is_in(write, "cms") ||
           gf_site_write_is_in(write, "topk") || gf_site_write_is_in(write, "tdigest");
}

static int name_compare(const void *name, const void *entry)
{
    return strcmp(name, *(const char *const *)entry);
}

const void *gf_site_write_lookup(const struct gf_site_write *write, const void *table, size_t count,
                                 size_t entry_size)
{
    if (gf_site_write_is_in(write, "module"))
        return NULL;
    return bsearch(write->row->name, table, count, entry_size, name_compare);
}

/* ---- cells that the words name ---- */

static void words_list(struct listing *listing, enum gf_site_kind kind, uint32_t first,
                       int64_t count)
{
    const struct gf_site_write *write = listing->write;

    for (uint32_t i = first; i < write->count && count > 0; i += listing->verb.step, count--)
        gf_site_put_id(listing->ids, kind, write->words[i]);
}

static void list_names(struct listing *listing)
{
    words_list(listing, listing->verb.kind, listing->verb.first, INT64_MAX);
}

static void list_string(struct listing *listing)
{
    gf_site_put_id(listing->ids, GF_SITE_STRING, GF_BYTES(""));
}

static void list_increx(struct listing *listing)
{
    if (gf_site_word_find(listing->write, 2, "BYFLOAT") < listing->write->count)
        listing->verb.effect = GF_SITE_ADDS_REAL;
    list_string(listing);
}

static void list_fields(struct listing *listing)
{
    uint32_t at = gf_site_word_find(listing->write, 2, "FIELDS");

    words_list(listing, GF_SITE_HASH, at + 2, gf_site_word_number(listing->write, at + 1, 0));
}

static void list_members(struct listing *listing)
{
    uint32_t at = gf_site_word_find(listing->write, 2, "MEMBERS");

    words_list(listing, GF_SITE_SET, at + 2, gf_site_word_number(listing->write, at + 1, 0));
}

/* ZADD and GEOADD: options, then groups of words that end with a member. */
static void list_scored(struct listing *listing)
{
    uint32_t at = 2;
    bool adds = false;

    for (;; at++) {
        struct gf_bytes word = gf_site_word(listing->write, at);

        if (gf_bytes_is(word, "NX") || gf_bytes_is(word, "XX") || gf_bytes_is(word, "GT") ||
            gf_bytes_is(word, "LT"))
            listing->verb.effect = GF_SITE_MAY_WRITE;
        else if (gf_bytes_is(word, "INCR"))
            adds = true;
        else if (!gf_bytes_is(word, "CH"))
            break;
    }
    if (adds)
        listing->verb.effect = GF_SITE_ADDS_REAL;
    words_list(listing, GF_SITE_ZSET, at + listing->verb.step - 1, INT64_MAX);
}

/* ---- members that only the value tells ---- */

static void list_spop(struct listing *listing)
{
    const struct gf_object *set = gf_site_find(listing->key, GF_SITE_DATA);
    uint64_t seed = listing->write->seed;
    char text[GF_PACKED_TEXT_MAX];
    struct gf_packed_view member;

    if (gf_site_kind_of(set) != GF_SITE_SET)
        return;
    if (gf_site_word_number(listing->write, 2, 1) == 1) {
        gf_set_random(set, &seed, &member);
        gf_site_put_id(listing->ids, GF_SITE_SET, gf_packed_text(&member, text));
    } else if (gf_set_count(set, 0) <= GF_SITE_POP_MEMBERS_MAX ||
               gf_site_word_number(listing->write, 2, 1) >= (int64_t)gf_set_count(set, 0)) {
        (void)gf_site_scan(set, 0, UINT32_MAX, listing->ids);
    }
}

/* The value that members are taken from. */
static const struct gf_object *source_of(const struct listing *listing)
{
    const struct gf_site_write *write = listing->write;

    if (write->row->key_last == 2 && !gf_bytes_equal(write->words[1], listing->key->name))
        return write->source;
    return gf_site_find(listing->key, GF_SITE_DATA);
}

/* The members between two ranks, as ZRANGE counts them. */
static void ranks_list(struct listing *listing, int64_t first, int64_t last)
{
    const struct gf_object *object = source_of(listing);
    int64_t count = (int64_t)gf_site_count(object);
    struct gf_order_pair pair;
    struct gf_zset_walk walk;
    struct gf_zset zset;

    if (first < 0)
        first = first < -count ? 0 : first + count;
    if (last < 0)
        last += count;
    if (last >= count)
        last = count - 1;
    if (gf_site_kind_of(object) != GF_SITE_ZSET || first > last)
        return;
    zset = gf_zset_of(object);
    gf_zset_walk_init(&walk, &zset, (uint64_t)first, (uint64_t)(last - first + 1), false);
    while (gf_zset_walk_next(&walk, &pair))
        gf_site_put_id(listing->ids, GF_SITE_ZSET, pair.member);
}

static void end_list(struct listing *listing, bool is_highest, int64_t count)
{
    if (count > 0)
        ranks_list(listing, is_highest ? -count : 0, is_highest ? -1 : count - 1);
}

static void list_ranks(struct listing *listing)
{
    ranks_list(listing, gf_site_word_number(listing->write, 2, 0),
               gf_site_word_number(listing->write, 3, 0));
}

static void list_zpop(struct listing *listing)
{
    const struct gf_site_write *write = listing->write;

    end_list(listing, strstr(write->row->name, "MAX") != NULL,
             write->row->flags & GF_BLOCKING ? 1 : gf_site_word_number(write, 2, 1));
}

/* The words end with MIN or MAX, and then perhaps COUNT and a number. */
static void list_zmpop(struct listing *listing)
{
    const struct gf_site_write *write = listing->write;
    int64_t count = gf_site_word_number(write, write->count - 1, 0);
    struct gf_bytes end = gf_site_word(write, write->count - (count > 0 ? 3 : 1));

    end_list(listing, gf_bytes_is(end, "MAX"), count > 0 ? count : 1);
}

/* ZMOVE and BZMOVE. Both keys get exactly the members that will move. */
static void list_zmove(struct listing *listing)
{
    const struct gf_site_write *write = listing->write;
    const struct gf_object *source = source_of(listing);
    bool by_score = gf_bytes_is(write->words[3], "BYSCORE");
    int64_t count = gf_site_word_number(write, gf_site_word_find(write, 4, "COUNT") + 1,
                                        by_score ? INT64_MAX : 1);
    struct gf_args args = {.words = write->words, .count = write->count, .index = 4};
    struct gf_zset_bounds bounds;
    struct gf_zset_range range;
    struct gf_zset zset;

    if (!by_score) {
        end_list(listing, gf_bytes_is(write->words[3], "MAX"), count);
        return;
    }
    gf_zset_bounds_read(&args, GF_ZSET_BY_SCORE, false, &bounds);
    if (args.error != GF_MSG_NONE || gf_site_kind_of(source) != GF_SITE_ZSET)
        return;
    zset = gf_zset_of(source);
    range = gf_zset_bounds_find(&bounds, &zset);
    count = count < (int64_t)range.count ? count : (int64_t)range.count;
    if (count > 0)
        ranks_list(listing, (int64_t)range.first, (int64_t)range.first + count - 1);
}

static bool zset_has(const struct gf_object *object, struct gf_bytes member)
{
    struct gf_zset zset = gf_zset_of(gf_site_kind_of(object) == GF_SITE_ZSET ? object : NULL);
    double score;

    return zset.count > 0 && gf_zset_score(&zset, member, &score);
}

/* The source cannot know what NX and XX will let go, so it looks afterwards. */
static void list_zmovemember(struct listing *listing)
{
    const struct gf_site_write *write = listing->write;
    const struct gf_object *own = gf_site_find(listing->key, GF_SITE_DATA);
    uint64_t first = gf_site_word_find(write, 3, "MEMBERS") + 2;
    uint64_t end = first + (uint32_t)gf_site_word_number(write, first - 1, 0);
    struct gf_bytes condition = gf_site_word(write, first > 5 ? 3 : end);
    bool is_source = gf_bytes_equal(write->words[1], listing->key->name);

    if (is_source)
        listing->verb.effect = GF_SITE_MAY_WRITE;
    for (uint64_t i = first; i < end && i < write->count; i++) {
        struct gf_bytes member = write->words[i];

        if (is_source || (zset_has(write->source, member) &&
                          !gf_bytes_is(condition, zset_has(own, member) ? "NX" : "XX")))
            gf_site_put_id(listing->ids, GF_SITE_ZSET, member);
    }
}

/* Reads a line such as "$5\r\n" of this server's own reply. */
static size_t reply_next_number(const char **at)
{
    size_t number = 0;

    for ((*at)++; **at != '\r'; (*at)++)
        number = number * 10 + (size_t)(**at - '0');
    *at += 2;
    return number;
}

static void list_range(struct listing *listing)
{
    const struct gf_site_write *write = listing->write;
    struct gf_bytes by = gf_bytes_of(write->row->name + strlen("ZREMRANGE"));
    struct gf_bytes reply = GF_SITE_RUN(listing->key, GF_SITE_DATA, "ZRANGE",
                                        gf_site_word(write, 2), gf_site_word(write, 3), by);
    const char *at = reply.data;

    if (reply.size == 0 || *at != '*')
        return;
    for (size_t left = reply_next_number(&at); left > 0; left--) {
        size_t size = reply_next_number(&at);

        gf_site_put_id(listing->ids, GF_SITE_ZSET, (struct gf_bytes){.data = at, .size = size});
        at += size + 2;
    }
}

#define NAMES(of, from, every)                                                                     \
    .list = list_names, .kind = GF_SITE_##of, .first = (from), .step = (every)

/* Sorted by name. */
static const struct verb verbs[] = {
    {.name = "APPEND", .effect = GF_SITE_EDITS},
    {.name = "BITFIELD", .effect = GF_SITE_EDITS},
    {.name = "BZMOVE", .effect = GF_SITE_WRITES, .list = list_zmove},
    {.name = "BZMPOP", .effect = GF_SITE_TAKES, .list = list_zmpop},
    {.name = "BZPOPMAX", .effect = GF_SITE_TAKES, .list = list_zpop},
    {.name = "BZPOPMIN", .effect = GF_SITE_TAKES, .list = list_zpop},
    {.name = "DECR", .effect = GF_SITE_INCREMENTS, .list = list_string},
    {.name = "DECRBY", .effect = GF_SITE_INCREMENTS, .list = list_string},
    {.name = "EXPIRE", .effect = GF_SITE_EXPIRES},
    {.name = "EXPIREAT", .effect = GF_SITE_EXPIRES},
    {.name = "FT.SUGADD", .effect = GF_SITE_EDITS},
    {.name = "FT.SUGDEL", .effect = GF_SITE_EDITS},
    {.name = "GEOADD", .effect = GF_SITE_WRITES, .list = list_scored, .step = 3},
    {.name = "GETEX", .effect = GF_SITE_EXPIRES},
    {.name = "HDEL", .effect = GF_SITE_WRITES, NAMES(HASH, 2, 1)},
    {.name = "HGETDEL", .effect = GF_SITE_WRITES, .list = list_fields, .step = 1},
    {.name = "HINCRBY", .effect = GF_SITE_INCREMENTS, NAMES(HASH, 2, 2)},
    {.name = "HINCRBYFLOAT", .effect = GF_SITE_ADDS_REAL, NAMES(HASH, 2, 2)},
    {.name = "HMSET", .effect = GF_SITE_WRITES, NAMES(HASH, 2, 2)},
    {.name = "HSET", .effect = GF_SITE_WRITES, NAMES(HASH, 2, 2)},
    {.name = "HSETEX", .effect = GF_SITE_WRITES, .list = list_fields, .step = 2},
    {.name = "HSETNX", .effect = GF_SITE_WRITES, NAMES(HASH, 2, 2)},
    {.name = "INCR", .effect = GF_SITE_INCREMENTS, .list = list_string},
    {.name = "INCRBY", .effect = GF_SITE_INCREMENTS, .list = list_string},
    {.name = "INCRBYFLOAT", .effect = GF_SITE_ADDS_REAL, .list = list_string},
    {.name = "INCREX", .effect = GF_SITE_INCREMENTS, .list = list_increx},
    {.name = "PERSIST", .effect = GF_SITE_EXPIRES},
    {.name = "PEXPIRE", .effect = GF_SITE_EXPIRES},
    {.name = "PEXPIREAT", .effect = GF_SITE_EXPIRES},
    {.name = "PFADD", .effect = GF_SITE_EDITS},
    {.name = "PFCOUNT", .effect = GF_SITE_READS},
    {.name = "PFDEBUG", .effect = GF_SITE_EDITS},
    {.name = "PFMERGE", .effect = GF_SITE_EDITS},
    {.name = "SADD", .effect = GF_SITE_WRITES, NAMES(SET, 2, 1)},
    {.name = "SADDEX", .effect = GF_SITE_WRITES, .list = list_members, .step = 1},
    {.name = "SETBIT", .effect = GF_SITE_EDITS},
    {.name = "SETRANGE", .effect = GF_SITE_EDITS},
    {.name = "SMOVE", .effect = GF_SITE_WRITES, NAMES(SET, 3, 1)},
    {.name = "SPOP", .effect = GF_SITE_TAKES, .list = list_spop},
    {.name = "SREM", .effect = GF_SITE_WRITES, NAMES(SET, 2, 1)},
    {.name = "ZADD", .effect = GF_SITE_WRITES, .list = list_scored, .step = 2},
    {.name = "ZINCRBY", .effect = GF_SITE_ADDS_REAL, NAMES(ZSET, 3, 1)},
    {.name = "ZMOVE", .effect = GF_SITE_WRITES, .list = list_zmove},
    {.name = "ZMOVEMEMBER", .effect = GF_SITE_WRITES, .list = list_zmovemember},
    {.name = "ZMPOP", .effect = GF_SITE_TAKES, .list = list_zmpop},
    {.name = "ZPOPMAX", .effect = GF_SITE_TAKES, .list = list_zpop},
    {.name = "ZPOPMIN", .effect = GF_SITE_TAKES, .list = list_zpop},
    {.name = "ZREM", .effect = GF_SITE_WRITES, NAMES(ZSET, 2, 1)},
    {.name = "ZREMRANGEBYLEX", .effect = GF_SITE_TAKES, .list = list_range},
    {.name = "ZREMRANGEBYRANK", .effect = GF_SITE_TAKES, .list = list_ranks},
    {.name = "ZREMRANGEBYSCORE", .effect = GF_SITE_TAKES, .list = list_range},
};

enum gf_site_effect gf_site_effect_of(struct gf_site_key *key, const struct gf_site_write *write,
                                      struct gf_buf *ids)
{
    const struct verb *verb = gf_site_write_lookup(write, verbs, GF_COUNT(verbs), sizeof(*verb));
    struct listing listing = {.key = key, .write = write, .ids = ids};

    if (!verb) {
        bool edits = gf_site_write_is_in(write, "list") || gf_site_write_is_in(write, "json") ||
                     gf_site_write_is_in(write, "bf") || gf_site_write_is_in(write, "array") ||
                     gf_site_write_is_in(write, "timeseries") || gf_site_write_is_of_sketch(write);

        return edits ? GF_SITE_EDITS : GF_SITE_REPLACES;
    }
    listing.verb = *verb;
    if (verb->list)
        verb->list(&listing);
    return listing.verb.effect;
}

/* IFEQ and its kin have an operand, which may look like an option. */
static bool has_option(const struct gf_site_write *write, uint64_t first, const char *option)
{
    for (uint64_t i = first; i < write->count; i++) {
        if (gf_bytes_is(write->words[i], option))
            return true;
        if (gf_bytes_is(gf_text_head(write->words[i], 2), "IF"))
            i++;
    }
    return false;
}

bool gf_site_sets_deadline(const struct gf_site_write *write)
{
    if (!write->row || write->effect == GF_SITE_EXPIRES)
        return true;
    if (strcmp(write->row->name, "SET") == 0)
        return !has_option(write, 3, "KEEPTTL");
    if (strcmp(write->row->name, "MSETEX") == 0)
        return !has_option(write, 2 + 2 * (uint64_t)gf_site_word_number(write, 1, 0), "KEEPTTL");
    if (strcmp(write->row->name, "INCREX") == 0)
        return (has_option(write, 2, "EXAT") || has_option(write, 2, "PXAT") ||
                has_option(write, 2, "PERSIST")) &&
               !has_option(write, 2, "ENX");
    /* RESTORE, RENAME and COPY bring a deadline. A module sets one only by changing it. */
    return write->effect == GF_SITE_REPLACES && !gf_site_write_is_in(write, "module") &&
           (write->deadline_ms == 0 || gf_site_write_is_in(write, "generic"));
}
