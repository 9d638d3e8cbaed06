/* Freeing the expired parts of values, such as fields of hashes. Commands have already stopped
 * seeing them.
 *
 * A slice goes on where the last one ended, round the segments that hold such values. Each value
 * gets a small share of it, then it is the next one's turn: a hash with millions of fields to
 * remove does not keep the others waiting, nor the core.
 */
#include "core/assert.h"
#include "modules/keyspace/event_class.h"
#include "modules/keyspace/expired.h"
#include "modules/keyspace/freed.h"
#include "modules/keyspace/keyspace_parts.h"
#include "modules/keyspace/observer.h"
#include "modules/keyspace/stub.h"
#include "modules/keyspace/table_directory.h"
#include "modules/keyspace/type.h"

#define PURGE_SHARE 16u /* steps for one value in one slice */
#define PURGE_STEPS 64u /* of a slice; the last value's share may go beyond */
#define FEW_PARTS 64u   /* are purged one by one even if their whole value has ended */

/* A slice in the making. */
struct slice {
    struct gf_keyspace *keyspace;
    uint64_t now_ms;
    uint32_t steps; /* taken so far */
    bool more;      /* some value had more than its share */
    bool names_all; /* gf_keyspace_name_parts */
};

void gf_keyspace_note_freed(struct gf_keyspace *keyspace, uint64_t now_ms)
{
    if (now_ms > keyspace->freed_ms)
        keyspace->freed_ms = now_ms;
}

uint64_t gf_keyspace_take_freed_ms(struct gf_keyspace *keyspace)
{
    uint64_t freed_ms = keyspace->freed_ms;

    keyspace->freed_ms = 0;
    return freed_ms;
}

struct gf_buf *gf_keyspace_purged_names(const struct gf_keyspace *keyspace)
{
    return keyspace->purged_names;
}

void gf_keyspace_name_parts(struct gf_keyspace *keyspace, bool is_on)
{
    keyspace->names_parts = is_on;
}

static void purged_tell(const struct gf_purge *purge, bool gone)
{
    struct gf_keyspace *keyspace = purge->keyspace;

    gf_keyspace_note_freed(keyspace, purge->now_ms);
    gf_keyspace_changed(keyspace, purge->object);
    if (keyspace->context->purged)
        keyspace->context->purged(keyspace->context, keyspace, purge->object, purge->count, gone);
}

/* A value that has ended as a whole is freed as one: in slices, when it is a big structure. */
static void gone_remove(struct slice *slice, struct gf_purge *purge)
{
    struct gf_keyspace *keyspace = slice->keyspace;
    const struct gf_type *type = keyspace->context->types[gf_object_type(purge->object)];

    if ((purge->object->flags & GF_OBJECT_POINTER) != 0)
        purge->count = type->length ? type->length(gf_object_pointer(purge->object)) : 1;
    else
        type->purge(purge);
    purged_tell(purge, true);
    gf_keyspace_remove(keyspace, purge->hash, purge->object);
    slice->steps++;
}

/* Only gf_type.purge tells the names of the parts. Types from outside the tree tell none. */
static bool ends_part_by_part(const struct slice *slice, const struct gf_type *type,
                              const struct gf_object *object)
{
    return slice->keyspace->purged_names && gf_object_is_structure(object) &&
           !gf_type_is_plugin(type->id) &&
           (slice->names_all || type->length(gf_object_pointer(object)) <= FEW_PARTS);
}

static bool parts_purge(struct slice *slice, const struct gf_table_entry *entry)
{
    struct gf_keyspace *keyspace = slice->keyspace;
    const struct gf_type *type = keyspace->context->types[gf_object_type(entry->object)];
    struct gf_purge purge = {.keyspace = keyspace,
                             .hash = entry->hash,
                             .object = entry->object,
                             .now_ms = slice->now_ms,
                             .steps = PURGE_SHARE};
    bool is_gone;

    if (!type->purge)
        return false;
    is_gone = gf_keyspace_value_is_gone(keyspace, entry->object, slice->now_ms);
    if (is_gone && !ends_part_by_part(slice, type, entry->object)) {
        gone_remove(slice, &purge);
        return false;
    }
    type->purge(&purge);
    if (purge.count == 0)
        return purge.more;
    is_gone = is_gone && type->length(gf_object_pointer(purge.object)) == 0;
    purged_tell(&purge, is_gone);
    if (is_gone)
        gf_keyspace_remove(keyspace, purge.hash, purge.object);
    slice->steps += purge.more ? PURGE_SHARE : 1;
    slice->more = slice->more || purge.more;
    return purge.more;
}

/* Returns whether the value may have more expired parts. */
static bool value_purge(struct slice *slice, const struct gf_table_entry *entry)
{
    struct gf_keyspace *keyspace = slice->keyspace;
    struct gf_buf *outer = keyspace->purged_names;
    struct gf_buf names = {0};
    bool has_more;

    keyspace->purged_names = keyspace->context->purged ? &names : NULL;
    has_more = parts_purge(slice, entry);
    keyspace->purged_names = outer;
    gf_buf_deinit(&names);
    return has_more;
}

void gf_keyspace_spare_parts(struct gf_keyspace *keyspace, enum gf_spared spared)
{
    keyspace->spared = (uint8_t)spared;
}

static bool keeps_parts(const struct gf_keyspace *keyspace, const struct gf_object *object)
{
    if (keyspace->spared == GF_SPARES_NONE || keyspace->context->purged)
        return gf_keyspace_keeps(keyspace, object, GF_EVENT_HASH);
    return keyspace->spared == GF_SPARES_ALL ||
           (keyspace->heap->keeps && keyspace->heap->keeps(keyspace, object, GF_EVENT_HASH));
}

/* A later round finds the value of a stub in memory. */
static bool is_at_hand(const struct slice *slice, const struct gf_object *object)
{
    if (!gf_object_is_stub(object))
        return true;
    if (gf_stub_deadlines(object).first_ms <= slice->now_ms)
        slice->keyspace->heap->stubs->warm(slice->keyspace->heap->stubs, slice->keyspace, object);
    return false;
}

/* Objects may move, and removing one may free the bucket: collect first. */
static void bucket_purge(struct slice *slice, struct gf_bucket *bucket)
{
    const struct gf_keyspace *keyspace = slice->keyspace;
    struct gf_table_entry entries[GF_BUCKET_SLOTS];
    uint32_t count = 0;

    for (uint32_t used = gf_bucket_used(bucket); used; used &= used - 1) {
        struct gf_object *object = gf_bucket_object(bucket, (uint32_t)__builtin_ctz(used));

        if (gf_object_goes(object) && !gf_object_is_over(object, slice->now_ms) &&
            is_at_hand(slice, object) && !keeps_parts(keyspace, object))
            entries[count++] = (struct gf_table_entry){
                .hash = gf_table_hash(&keyspace->table, object), .object = object};
    }
    for (uint32_t i = 0; i < count; i++)
        (void)value_purge(slice, &entries[i]);
}

/* Purges the next bucket, or skips some segments. Returns how many lines that were. */
static uint32_t slice_advance(struct slice *slice)
{
    struct gf_keyspace *keyspace = slice->keyspace;
    struct gf_bucket *bucket;
    uint32_t skipped;

    if (keyspace->purge_line >= gf_table_lines(&keyspace->table))
        keyspace->purge_line = 0;
    skipped = gf_table_skip_to_going(&keyspace->table, keyspace->purge_line);
    keyspace->purge_line += skipped;
    if (skipped > 0)
        return skipped;
    bucket = gf_table_line(&keyspace->table, keyspace->purge_line++);
    if (bucket && (bucket->meta & GF_BUCKET_VOLATILE) != 0)
        bucket_purge(slice, bucket);
    return 1;
}

bool gf_keyspace_purge_slice(struct gf_keyspace *keyspace, uint32_t budget, uint64_t now_ms)
{
    struct slice slice = {
        .keyspace = keyspace, .now_ms = now_ms, .names_all = keyspace->names_parts};
    int64_t left = gf_table_lines(&keyspace->table);

    while (budget > 0 && left > 0 && slice.steps < PURGE_STEPS && keyspace->going_count > 0) {
        left -= slice_advance(&slice);
        budget--;
    }
    return slice.more || slice.steps >= PURGE_STEPS;
}

enum gf_catch_up gf_keyspace_catch_up(struct gf_keyspace *keyspace, uint64_t hash,
                                      struct gf_bytes key, uint64_t now_ms)
{
    struct slice slice = {.keyspace = keyspace, .now_ms = now_ms};
    struct gf_object *object = gf_table_find(&keyspace->table, hash, key, NULL);

    if (object && gf_object_is_over(object, now_ms)) {
        gf_keyspace_note_freed(keyspace, now_ms);
        gf_keyspace_going(keyspace, object, GF_EVENT_EXPIRED);
        gf_keyspace_remove(keyspace, hash, object);
        return GF_CATCH_UP_EXPIRED;
    }
    if (object && gf_object_goes(object) &&
        (object = gf_stub_load_due(keyspace, hash, object, now_ms)) &&
        value_purge(&slice, &(struct gf_table_entry){.hash = hash, .object = object}))
        return GF_CATCH_UP_MORE;
    return GF_CATCH_UP_DONE;
}
