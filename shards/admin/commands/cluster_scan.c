/* CLUSTERSCAN: one cursor for the keys of all nodes.
 *
 * A cursor is "<fingerprint>-{<tag>}-<position>". The tag hashes to the slot where the scan goes
 * on, so clients and nodes route the cursor like a key. One call stays in that slot's partition.
 * The position is a cursor of gf_keyspace_scan. It is valid only with the hash seed that the
 * fingerprint stands for: with another one, the partition is scanned from its start.
 */
#include <inttypes.h>
#include <stdio.h>

#include "core/assert.h"
#include "core/text.h"
#include "modules/arguments/scan.h"
#include "modules/keyspace/cursor.h"
#include "modules/keyspace/keyspace.h"
#include "modules/registry.h"
#include "modules/trait.h"
#include "shards/base/partitions/slot.h"

#define COUNT_DEFAULT 10
#define VISITS_MAX 2000 /* keys that one call looks at, whatever COUNT says */
#define ANY (-1)

struct scan {
    struct gf_bytes pattern;
    int type;  /* an id, or ANY */
    int slot;  /* of the option SLOT, or ANY */
    int first; /* the slots that are left */
    int last;
    int64_t count; /* keys of those slots that this call is still to look at */
    uint64_t position;
    char fingerprint[8];
    struct gf_buf found; /* of struct gf_bytes; owned */
};

static bool type_read(struct gf_exec *x, struct scan *scan)
{
    const struct gf_type *const *types = gf_registry_types(x->registry);
    struct gf_bytes name = gf_args_next(x->args);

    for (scan->type = 0; scan->type < GF_TYPE_IDS; scan->type++) {
        if (types[scan->type] && gf_bytes_is(name, types[scan->type]->name))
            return true;
    }
    gf_reply_error_format(x->reply, GF_MSG_UNKNOWN_TYPE, name, GF_BYTES(""));
    return false;
}

static bool option_read(struct gf_exec *x, struct scan *scan)
{
    struct gf_args *args = x->args;
    struct gf_bytes name = gf_args_next(args);
    bool has_value = gf_args_left(args) > 0;

    if (has_value && gf_bytes_is(name, "TYPE"))
        return type_read(x, scan);
    if (has_value && gf_bytes_is(name, "SLOT") && scan->slot != ANY)
        gf_args_fail(args, GF_MSG_SLOT_TWICE);
    else if (has_value && gf_bytes_is(name, "SLOT"))
        scan->slot = (int)gf_args_next_within(args, 0, GF_SLOTS - 1, GF_MSG_BAD_SLOT);
    else if (gf_bytes_is(name, "COUNT"))
        scan->count = gf_args_next_range(args, 1, INT64_MAX, GF_MSG_SYNTAX);
    else if (gf_bytes_is(name, "MATCH"))
        scan->pattern = gf_args_next(args);
    else
        gf_args_fail(args, gf_bytes_is(name, "NOVALUES") ? GF_MSG_ONLY_HSCAN : GF_MSG_SYNTAX);
    return gf_args_ok(args, x->reply);
}

static bool cursor_read(struct gf_exec *x, struct scan *scan, struct gf_bytes cursor)
{
    struct gf_bytes rest = cursor;
    struct gf_bytes fingerprint = gf_text_cut(&rest, '-');
    bool has_tag = gf_text_take(&rest, "{");

    (void)gf_text_cut(&rest, '}');
    if (!has_tag || !gf_text_take(&rest, "-") || rest.size == 0 ||
        !gf_scan_cursor_parse(rest, &scan->position))
        gf_args_fail(x->args, GF_MSG_SLOT_CURSOR);
    scan->first = gf_slot_of(cursor);
    if (scan->slot != ANY && scan->slot != scan->first)
        gf_args_fail(x->args, GF_MSG_SLOT_MISMATCH);
    if (!gf_bytes_is(fingerprint, scan->fingerprint))
        scan->position = 0;
    return gf_args_ok(x->args, x->reply);
}

/* The slot of all keys that match, or ANY. */
static int slot_of_pattern(struct gf_bytes pattern)
{
    struct gf_bytes tag = gf_slot_tag(pattern);
    struct gf_bytes head = gf_text_head(pattern, (size_t)(tag.data - pattern.data) + tag.size);

    return gf_text_has_any(head, GF_BYTES("*?[\\")) ? ANY : gf_slot_of(pattern);
}

static void scan_narrow(struct scan *scan, int slot)
{
    if (slot == ANY)
        return;
    if (slot > scan->first) {
        scan->first = slot;
        scan->position = 0;
    }
    if (slot < scan->last)
        scan->last = slot;
}

static bool scan_visit(void *context, struct gf_object *object)
{
    struct scan *scan = context;
    struct gf_bytes key = gf_object_key(object);
    int slot = gf_slot_of(key);

    if (slot < scan->first || slot > scan->last)
        return true;
    if ((scan->type == ANY || scan->type == (int)gf_object_type(object)) &&
        (gf_bytes_is(scan->pattern, "*") || gf_bytes_match(scan->pattern, key, false)))
        gf_buf_append(&scan->found, (struct gf_bytes){.data = (char *)&key, .size = sizeof(key)});
    return --scan->count > 0;
}

static void scan_partition(struct gf_exec *x, struct scan *scan)
{
    int slots_each = GF_SLOTS / (int)x->space->partitions;

    scan->position = gf_keyspace_scan_while(x->keyspace, scan->position, VISITS_MAX, x->now_ms,
                                            scan_visit, scan);
    if (scan->position == 0)
        scan->first += slots_each - scan->first % slots_each;
}

static void scan_answer(const struct scan *scan, struct gf_reply *reply)
{
    const struct gf_bytes *keys = (const void *)scan->found.data;
    size_t count = scan->found.size / sizeof(*keys);
    char tag[GF_SLOT_TAG_SIZE];
    char cursor[64] = "0";

    if (scan->first <= scan->last) {
        gf_slot_make_tag((uint16_t)scan->first, tag);
        snprintf(cursor, sizeof(cursor), "%s-{%s}-%" PRIu64,
                 scan->position ? scan->fingerprint : "0", tag, scan->position);
    }
    gf_reply_array(reply, 2);
    gf_reply_bulk_text(reply, cursor);
    gf_reply_array(reply, count);
    for (size_t i = 0; i < count; i++)
        gf_reply_bulk(reply, keys[i]);
}

static void clusterscan(struct gf_exec *x)
{
    struct scan scan = {
        .pattern = GF_BYTES("*"),
        .type = ANY,
        .slot = ANY,
        .last = GF_SLOTS - 1,
        .count = COUNT_DEFAULT,
    };
    uint64_t seed = gf_keyspace_context_of(x->keyspace)->hash_seed;
    struct gf_bytes cursor = gf_args_next(x->args);
    bool begins = gf_bytes_is(cursor, "0");

    snprintf(scan.fingerprint, sizeof(scan.fingerprint), "%06x",
             (unsigned)(gf_keyspace_hash(seed, GF_BYTES("fingerprint")) >> 40));
    while (gf_args_left(x->args) > 0) {
        if (!option_read(x, &scan))
            return;
    }
    if (!begins && !cursor_read(x, &scan, cursor))
        return;

    scan_narrow(&scan, scan.slot);
    scan_narrow(&scan, slot_of_pattern(scan.pattern));
    if (!begins && scan.first == gf_slot_of(cursor) && scan.first <= scan.last)
        scan_partition(x, &scan);
    scan_answer(&scan, x->reply);
    gf_buf_deinit(&scan.found);
}

/* A row with find_keys stays off the path of single keys, which would lock only the cursor. */
static uint32_t find_cursor(const struct gf_bytes *words, uint32_t count, uint32_t *ret_indexes,
                            uint32_t max)
{
    (void)words;
    if (max > 0)
        ret_indexes[0] = 1;
    return count > 1;
}

/* clang-format off */
static const struct gf_command commands[] = {
    {
        .name = "CLUSTERSCAN", .run = clusterscan, .flags = GF_READ, .arity = -2,
        .more_flags = GF_REPLACEABLE | GF_NEEDS_NO_VALUE,
        .traits = GF_ROUTED_ONLY,
        .key_first = 1, .key_last = 1, .key_step = 1, .key_flags = GF_KEY_NOT_KEY,
        .find_keys = find_cursor,
        .since = "9.1.0", .group = "generic", /* it needs no cluster-enabled */
        .complexity = "O(COUNT) for a call; O(N) for all of them, N = keys of the database",
        .summary = "Some keys of the cluster, and a cursor that is routed like a key.",
        .tips = "nondeterministic_output|request_policy:special|response_policy:special",
        GF_ARGS({.name = "cursor", .type = GF_ARG_STRING},
                {.name = "match-pattern", .type = GF_ARG_PATTERN, .token = "MATCH",
                 .flags = GF_ARG_OPTIONAL},
                {.name = "count", .type = GF_ARG_INTEGER, .token = "COUNT",
                 .flags = GF_ARG_OPTIONAL},
                {.name = "type", .type = GF_ARG_STRING, .token = "TYPE", .flags = GF_ARG_OPTIONAL},
                {.name = "slot", .type = GF_ARG_INTEGER, .token = "SLOT",
                 .flags = GF_ARG_OPTIONAL}),
    },
};
/* clang-format on */

const struct gf_module gf_cluster_scan_module = {
    .abi = GF_MODULE_ABI,
    .name = "cluster_scan",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
