/* See gaps.h. */
#include "shards/storage/hints/gaps.h"

#include "core/text.h"
#include "modules/sets/sets.h"
#include "modules/sites/cell.h"
#include "modules/strings/strings.h"
#include "shards/base/stats/bounds.h"
#include "shards/server.h"
#include "shards/storage/hints/hints.h"
#include "shards/storage/hints/survey.h"
#include "shards/worker.h"

#define ITEM_SHIFT 9  /* the rest is packed into 7 bytes */
#define ITEM_SIZE 10u /* bytes in a set, about */
#define COMMAND_ITEMS 64u
#define FILTER_SHARES 2u     /* of the limit of hints, or of the default if that is higher */
#define EVICTED_STEP_MS 100u /* so that few evictions write the stamp */
#define TRACE "linked"

struct name {
    char text[GF_SLOT_TAG_SIZE + 2];
};

static struct gf_bytes name_of(const struct gf_worker *worker, const struct gf_partition *partition,
                               bool is_filter, struct name *name)
{
    const char *tag = gf_hints_tag(worker, partition->id);
    size_t size = strlen(tag);

    memcpy(name->text + 1, tag, size);
    name->text[0] = '{';
    name->text[size + 1] = '}';
    return is_filter ? (struct gf_bytes){name->text, size + 2}
                     : (struct gf_bytes){name->text + 1, size};
}

static const struct gf_object *object_find(const struct gf_worker *worker,
                                           const struct gf_partition *partition, bool is_filter)
{
    const struct gf_keyspace *keyspace = partition->databases[gf_hints_db(worker, GF_HIDDEN_GAPS)];
    struct gf_bytes key;
    struct name name;

    if (!keyspace || gf_keyspace_count(keyspace) == 0)
        return NULL;
    key = name_of(worker, partition, is_filter, &name);
    return gf_keyspace_peek(keyspace, gf_keyspace_hash(worker->server->hash_seed, key), key, 0);
}

/* Fills in words[1]. */
static void command_run(const struct gf_key_edit *cause, bool is_filter, struct gf_bytes *words,
                        uint32_t count)
{
    const struct gf_worker *worker = cause->cause.worker;
    struct gf_key_edit edit;
    struct name name;

    words[1] = name_of(worker, cause->partition, is_filter, &name);
    gf_key_edit_init(&edit, &cause->cause, words[1]);
    (void)gf_key_edit_run(&edit, gf_hints_db(worker, GF_HIDDEN_GAPS), words, count);
    gf_key_edit_deinit(&edit);
}

/* ---- the numbers ----------------------------------------------------------------------------- */

static struct gf_gaps gaps_load(const struct gf_worker *worker,
                                const struct gf_partition *partition)
{
    const struct gf_object *object = object_find(worker, partition, false);
    uint64_t link = gf_hints_destination(worker, GF_SITE_INDEX)->number;
    char text[GF_I64_TEXT_MAX];
    struct gf_loader loader;
    struct gf_gaps gaps;

    if (!object || gf_object_type(object) != GF_TYPE_STRING)
        return (struct gf_gaps){.link = link};
    loader = gf_site_loader(gf_string_bytes(object, text));
    gf_site_load_numbers(&loader, &gaps, sizeof(gaps));
    return gaps.link == link ? gaps
                             : (struct gf_gaps){.link = link, .evicted_stamp = gaps.evicted_stamp};
}

struct gf_gaps gf_gaps_of(const struct gf_key_edit *edit)
{
    return gaps_load(edit->cause.worker, edit->partition);
}

static void gaps_store(const struct gf_key_edit *edit, const struct gf_gaps *gaps)
{
    struct gf_buf text = {0};

    gf_site_put_numbers(&text, gaps, sizeof(*gaps));
    command_run(edit, false, (struct gf_bytes[]){GF_BYTES("SET"), {0}, gf_buf_bytes(&text)}, 3);
    gf_buf_deinit(&text);
}

void gf_gaps_fence(const struct gf_key_edit *edit, uint64_t deadline_min_ms)
{
    struct gf_gaps gaps = gf_gaps_of(edit);

    gaps.deadline_min_ms = gf_greater(gaps.deadline_min_ms, deadline_min_ms);
    gaps_store(edit, &gaps);
}

void gf_gaps_add_evicted(const struct gf_key_edit *edit, uint64_t stamp)
{
    struct gf_gaps gaps = gf_gaps_of(edit);

    if (stamp <= gaps.evicted_stamp)
        return;
    gaps.evicted_stamp = stamp + gf_stamp_at(EVICTED_STEP_MS);
    gaps_store(edit, &gaps);
}

/* ---- the filter ------------------------------------------------------------------------------ */

const struct gf_object *gf_gaps_filter(const struct gf_worker *worker,
                                       const struct gf_partition *partition)
{
    const struct gf_object *object = object_find(worker, partition, true);

    return object && gf_object_type(object) == GF_TYPE_SET ? object : NULL;
}

bool gf_gaps_filter_has(const struct gf_object *filter, uint64_t item)
{
    char text[GF_I64_TEXT_MAX];

    return gf_set_has(filter, gf_bytes_of_u64(text, item >> ITEM_SHIFT), 0);
}

static void filter_remove(const struct gf_key_edit *edit)
{
    if (object_find(edit->cause.worker, edit->partition, true))
        command_run(edit, true, (struct gf_bytes[]){GF_BYTES("UNLINK"), {0}}, 2);
}

void gf_gaps_add_dropped(const struct gf_key_edit *edit, struct gf_bytes items, uint64_t stamp,
                         uint64_t ticket_ms)
{
    struct gf_bytes words[2 + COMMAND_ITEMS] = {GF_BYTES("SADD")};
    char texts[GF_COUNT(words)][GF_I64_TEXT_MAX];
    struct gf_gaps gaps = gf_gaps_of(edit);

    if (gaps.dropped_stamp == GF_STAMP_NEVER) /* it would be of an earlier epoch */
        filter_remove(edit);
    for (size_t at = 0; at < items.size;) {
        uint32_t count = 2;

        for (uint64_t item; at < items.size && count < GF_COUNT(words); at += sizeof(item)) {
            memcpy(&item, items.data + at, sizeof(item));
            words[count] = gf_bytes_of_u64(texts[count], item >> ITEM_SHIFT);
            count++;
        }
        command_run(edit, true, words, count);
    }
    if (stamp <= gaps.dropped_stamp && ticket_ms <= gaps.dropped_ms)
        return;
    gaps.dropped_stamp = gf_greater(gaps.dropped_stamp, stamp);
    gaps.dropped_ms = gf_greater(gaps.dropped_ms, ticket_ms);
    gaps_store(edit, &gaps);
}

void gf_gaps_forget_dropped(const struct gf_key_edit *edit, uint64_t ticket_ms)
{
    struct gf_gaps gaps = gf_gaps_of(edit);

    if (gaps.dropped_ms > ticket_ms)
        return;
    filter_remove(edit);
    if (gaps.dropped_stamp == GF_STAMP_NEVER)
        return;
    gaps.dropped_stamp = gaps.dropped_ms = 0;
    gaps_store(edit, &gaps);
}

bool gf_gaps_are_full(const struct gf_worker *worker)
{
    uint64_t share =
        FILTER_SHARES * gf_greater(gf_survey_limit(worker), gf_survey_usual_limit(worker));
    uint64_t size = 0;

    for (uint32_t i = 0; i < worker->owned_count; i++) {
        uint16_t id = worker->owned[i];
        const struct gf_object *filter = gf_hints_keyspace(worker, id, GF_HIDDEN_GAPS)
                                             ? gf_gaps_filter(worker, worker->partitions[id])
                                             : NULL;

        if (filter && gaps_load(worker, worker->partitions[id]).dropped_stamp != GF_STAMP_NEVER)
            size += ITEM_SIZE * gf_set_count(filter, 0);
    }
    return size > share / worker->server->cores_count;
}

/* ---- traces ---------------------------------------------------------------------------------- */

bool gf_gaps_is_trace(const struct gf_object *object)
{
    char text[GF_I64_TEXT_MAX];

    return object && gf_object_type(object) == GF_TYPE_STRING &&
           gf_bytes_equal(gf_string_bytes(object, text), GF_BYTES(TRACE));
}

bool gf_gaps_has_trace(const struct gf_key_edit *edit)
{
    return gf_gaps_is_trace(
        gf_key_edit_peek(edit, gf_hints_db(edit->cause.worker, GF_HIDDEN_GAPS), 0));
}

void gf_gaps_leave_trace(struct gf_key_edit *edit)
{
    uint32_t db = gf_hints_db(edit->cause.worker, GF_HIDDEN_GAPS);

    if (!gf_key_edit_peek(edit, db, 0))
        (void)gf_key_edit_run(edit, db, GF_WORDS(GF_BYTES("SET"), edit->key, GF_BYTES(TRACE)));
}
