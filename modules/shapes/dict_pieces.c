/* A dict in pieces, and the patches of its changes. See dict_pieces.h.
 *
 * An operation is a number: OPERATIONS * (how many buckets the draft has behind the one that is
 * meant) + enum operation.
 */
#include "modules/shapes/dict_pieces.h"

#include "core/alloc.h"
#include "core/pace.h"
#include "modules/keyspace/observer.h"
#include "modules/shapes/dict_parts.h"

enum operation {
    OP_GROW = 1, /*                   the draft gets one more bucket */
    OP_SHRINK,   /*                   its last bucket goes, with the entries */
    OP_ADD,      /* entry             behind the others of the bucket */
    OP_CHANGE,   /* position, entry */
    OP_REMOVE,   /* position */
    OP_EXPIRE,   /* position, time    only in a set, whose entries are saved without one */
    OPERATIONS = 8,
};

/* Indexes of gf_tap.cursor. */
enum {
    BUCKETS, /* that the draft has */
    ENTRIES, /* that the last of them has; the others have all */
};

/* The place of an entry that is there. */
static struct gf_dict_place place_at(const struct gf_dict *dict, uint32_t index, uint64_t position)
{
    struct gf_dict_bucket **slot = gf_dict_slot(dict, index);
    const char *at = (*slot)->entries;

    for (; position > 0; position--)
        at = gf_dict_entry_next(dict, (*slot)->expiring, at);
    return (struct gf_dict_place){
        .index = index, .bucket = slot, .offset = (size_t)(at - (*slot)->entries)};
}

static uint32_t position_of(const struct gf_dict *dict, const struct gf_dict_place *place)
{
    const struct gf_dict_bucket *bucket = *place->bucket;
    uint32_t position = 0;

    for (const char *at = bucket->entries; at < bucket->entries + place->offset; position++)
        at = gf_dict_entry_next(dict, bucket->expiring, at);
    return position;
}

static void operation_save(const struct gf_tap *tap, struct gf_saver *saver,
                           enum operation operation, uint32_t index)
{
    gf_save_u64(saver, (tap->cursor[BUCKETS] - 1 - index) * OPERATIONS + operation);
}

static void expiry_save(const struct gf_dict *dict, struct gf_saver *saver, uint32_t index,
                        uint64_t position, uint64_t expire_ms)
{
    operation_save(dict->tap, saver, OP_EXPIRE, index);
    gf_save_u64(saver, position);
    gf_save_u64(saver, expire_ms);
}

/* ---- patches --------------------------------------------------------------------------------- */

/* The entry at this place changes. Returns whether the draft has it, and the dict still a tap. */
static bool touch(const struct gf_dict *dict, uint32_t index, uint32_t position)
{
    struct gf_tap *tap = dict->tap;

    if (!tap || index + 1 != tap->cursor[BUCKETS])
        return tap && index < tap->cursor[BUCKETS];
    if (position != tap->cursor[ENTRIES])
        return position < tap->cursor[ENTRIES];
    gf_tap_forget_long(tap);
    return false;
}

static void entry_patch(const struct gf_dict *dict, enum operation operation, uint32_t index,
                        uint32_t position)
{
    struct gf_dict_entry entry = {0};
    struct gf_dict_place place;
    struct gf_saver *saver;

    if (!touch(dict, index, position))
        return;
    place = place_at(dict, index, position);
    gf_dict_place_read(dict, &place, &entry);
    saver = gf_tap_patch(dict->tap, entry.key.size + entry.value.size);
    if (!saver)
        return;
    if (dict->kind != GF_DICT_KEYS || operation == OP_ADD) {
        operation_save(dict->tap, saver, operation, index);
        if (operation == OP_CHANGE)
            gf_save_u64(saver, position);
        gf_dict_entry_save(dict, &entry, dict->kind == GF_DICT_BYTES, saver);
    }
    if (dict->kind == GF_DICT_KEYS && (operation == OP_CHANGE || entry.expire_ms != 0))
        expiry_save(dict, saver, index, position, entry.expire_ms);
}

void gf_dict_tell_added(const struct gf_dict *dict, uint32_t index)
{
    entry_patch(dict, OP_ADD, index, gf_dict_bucket_count(dict, index) - 1);
}

void gf_dict_tell_changed(const struct gf_dict *dict, const struct gf_dict_place *place)
{
    entry_patch(dict, OP_CHANGE, place->index, position_of(dict, place));
}

void gf_dict_tell_gone(const struct gf_dict *dict, uint32_t index, uint32_t position)
{
    struct gf_tap *tap = dict->tap;
    struct gf_saver *saver = touch(dict, index, position) ? gf_tap_patch(tap, 0) : NULL;

    if (!saver)
        return;
    operation_save(tap, saver, OP_REMOVE, index);
    gf_save_u64(saver, position);
    tap->cursor[ENTRIES] -= index + 1 == tap->cursor[BUCKETS];
}

void gf_dict_tell_removing(const struct gf_dict *dict, const struct gf_dict_place *place)
{
    if (dict->count == 1)
        gf_tap_detach(dict->tap->keyspace); /* an empty dict forgets its tap */
    else
        gf_dict_tell_gone(dict, place->index, position_of(dict, place));
}

void gf_dict_tell_merged(const struct gf_dict *dict, uint32_t index, uint32_t moved)
{
    uint32_t count = gf_dict_bucket_count(dict, index);
    struct gf_saver *saver;

    for (uint32_t position = count - moved; position < count; position++)
        entry_patch(dict, OP_ADD, index, position);
    if (!dict->tap || dict->tap->cursor[BUCKETS] <= dict->buckets_count)
        return;
    gf_tap_forget_long(dict->tap);
    saver = dict->tap ? gf_tap_patch(dict->tap, 0) : NULL;
    if (!saver)
        return;
    gf_save_u64(saver, OP_SHRINK);
    dict->tap->cursor[BUCKETS]--;
    dict->tap->cursor[ENTRIES] = gf_dict_bucket_count(dict, dict->buckets_count - 1);
}

/* ---- saving ---------------------------------------------------------------------------------- */

void gf_dict_attach(void *value, struct gf_tap *tap)
{
    ((struct gf_dict *)value)->tap = tap;
}

static struct gf_bytes far_bytes(const struct gf_packed_view *view)
{
    return (struct gf_bytes){.data = view->data, .size = view->far ? view->size : 0};
}

/* Returns false: the piece is full, and has only a part of the entry. */
static bool entry_save(const struct gf_dict *dict, struct gf_dict_entry *entry,
                       struct gf_saver *saver, size_t end)
{
    struct gf_bytes strings[] = {far_bytes(&entry->key), far_bytes(&entry->value)};
    bool key_is_long = gf_tap_is_long(dict->tap, strings[0].size);
    bool value_is_long = gf_tap_is_long(dict->tap, strings[1].size);

    if (!key_is_long && !value_is_long)
        gf_save_u64(saver, OP_ADD);
    else if (!gf_tap_save_long(dict->tap, saver, end, strings))
        return false;
    if (key_is_long)
        entry->key.size = 0;
    if (value_is_long)
        entry->value.size = 0;
    gf_dict_entry_save(dict, entry, dict->kind == GF_DICT_BYTES, saver);
    return true;
}

/* Goes on with the draft's last bucket. Returns whether the draft has all of that bucket. */
static bool bucket_save(const struct gf_dict *dict, struct gf_tap *tap, struct gf_saver *saver,
                        size_t end)
{
    uint32_t index = (uint32_t)tap->cursor[BUCKETS] - 1;
    const struct gf_dict_bucket *bucket = *gf_dict_slot(dict, index);
    const char *at;

    if (!bucket)
        return true;
    at = bucket->entries + place_at(dict, index, tap->cursor[ENTRIES]).offset;
    for (; tap->cursor[ENTRIES] < bucket->count; tap->cursor[ENTRIES]++) {
        struct gf_dict_entry entry = {0};

        at = gf_dict_entry_read(dict, bucket->expiring, at, &entry);
        if (gf_chain_size(saver->chain) >= end || !entry_save(dict, &entry, saver, end))
            return false;
        if (dict->kind == GF_DICT_KEYS && entry.expire_ms != 0)
            expiry_save(dict, saver, index, tap->cursor[ENTRIES], entry.expire_ms);
    }
    return true;
}

bool gf_dict_save_piece(const struct gf_value *value, struct gf_tap *tap, struct gf_saver *saver,
                        size_t end)
{
    const struct gf_dict *dict = tap->value;

    GF_ASSERT(dict->tap == tap);
    while (tap->cursor[BUCKETS] == 0 || bucket_save(dict, tap, saver, end)) {
        if (tap->cursor[BUCKETS] == dict->buckets_count) {
            gf_save_u64(saver, GF_PIECE_END);
            gf_save_u64(saver, dict->largest);
            gf_save_u64(saver,
                        value->encoding & ~(value->type == GF_TYPE_HASH ? GF_HASH_OBSERVED : 0));
            return true;
        }
        gf_save_u64(saver, OP_GROW);
        tap->cursor[BUCKETS]++;
        tap->cursor[ENTRIES] = 0;
    }
    gf_save_u64(saver, GF_PIECE_END);
    return false;
}

/* ---- loading --------------------------------------------------------------------------------- */

static bool entry_add(struct gf_dict *dict, uint32_t index, struct gf_loader *loader)
{
    struct gf_packed_draft key;
    struct gf_dict_draft draft;

    return gf_dict_entry_load(dict, dict->kind == GF_DICT_BYTES, loader, &key, &draft) &&
           gf_dict_append(dict, index, &key, &draft);
}

static bool entry_change(struct gf_dict *dict, uint32_t index, struct gf_loader *loader)
{
    uint64_t position = gf_load_u64(loader);
    struct gf_packed_draft key;
    struct gf_dict_draft draft;
    struct gf_dict_place place;

    if (position >= gf_dict_bucket_count(dict, index) ||
        !gf_dict_entry_load(dict, dict->kind == GF_DICT_BYTES, loader, &key, &draft) ||
        !gf_dict_expiry_prepare(dict, index, draft.expire_ms))
        return false;
    place = place_at(dict, index, position);
    return gf_dict_change_at(dict, &place, &draft);
}

static bool entry_expire(struct gf_dict *dict, uint32_t index, struct gf_loader *loader)
{
    uint64_t position = gf_load_u64(loader);
    struct gf_dict_draft draft = {.expire_ms = gf_load_u64(loader)};
    struct gf_dict_place place;

    if (dict->kind != GF_DICT_KEYS || position >= gf_dict_bucket_count(dict, index) ||
        draft.expire_ms > INT64_MAX || !gf_dict_expiry_prepare(dict, index, draft.expire_ms))
        return false;
    place = place_at(dict, index, position);
    return gf_dict_change_at(dict, &place, &draft);
}

static bool entry_remove(struct gf_dict *dict, uint32_t index, uint64_t position)
{
    struct gf_dict_place place;

    if (position >= gf_dict_bucket_count(dict, index))
        return false;
    place = place_at(dict, index, position);
    gf_dict_take_out(dict, &place);
    return true;
}

bool gf_dict_load_operation(struct gf_value *draft, uint64_t number, struct gf_loader *loader)
{
    struct gf_dict *dict = draft->pointer;
    uint32_t index = dict->buckets_count - 1 - (uint32_t)(number / OPERATIONS);

    if (number == OP_GROW)
        return gf_dict_add_bucket(dict);
    if (number / OPERATIONS >= dict->buckets_count)
        return false;
    if (number == OP_SHRINK) {
        while (entry_remove(dict, index, 0))
            continue;
        gf_dict_drop_bucket(dict);
        return true;
    }
    if (number % OPERATIONS == OP_ADD)
        return entry_add(dict, index, loader);
    if (number % OPERATIONS == OP_CHANGE)
        return entry_change(dict, index, loader);
    if (number % OPERATIONS == OP_EXPIRE)
        return entry_expire(dict, index, loader);
    return number % OPERATIONS == OP_REMOVE && entry_remove(dict, index, gf_load_u64(loader));
}

/* NULL: the string is not long. */
static struct gf_packed_far *far_of(const struct gf_long_string *string)
{
    struct gf_packed_far *far = (void *)string->block;

    if (far)
        far->size = string->size;
    return far;
}

bool gf_dict_load_long(struct gf_value *draft, struct gf_long_string *strings,
                       struct gf_loader *loader)
{
    struct gf_dict *dict = draft->pointer;
    struct gf_packed_draft key;
    struct gf_dict_draft entry;

    if (dict->buckets_count == 0 || (strings[1].block && dict->kind != GF_DICT_BYTES) ||
        !gf_dict_entry_load(dict, dict->kind == GF_DICT_BYTES, loader, &key, &entry))
        return false;
    if (strings[0].block)
        key = gf_packed_draft_far(far_of(&strings[0]));
    entry.far = far_of(&strings[1]);
    if (!gf_dict_append(dict, dict->buckets_count - 1, &key, &entry))
        return false;
    strings[0].block = strings[1].block = NULL;
    return true;
}

struct gf_dict *gf_dict_create_draft(enum gf_dict_kind kind, uint64_t hash_seed)
{
    struct gf_dict *dict = gf_alloc(GF_MEMORY_DATA, sizeof(*dict));

    gf_dict_init(dict, kind, hash_seed);
    return dict;
}

/* A look-up finds each entry where it is. So it is in the right bucket, and there only once. */
static bool bucket_is_sound(const struct gf_dict *dict, uint32_t index)
{
    const struct gf_dict_bucket *bucket = *gf_dict_slot(dict, index);

    for (size_t offset = 0; bucket && offset < bucket->size;) {
        char text[GF_PACKED_TEXT_MAX];
        struct gf_dict_entry entry;
        struct gf_packed_draft key;
        struct gf_dict_place place;
        const char *next =
            gf_dict_entry_read(dict, bucket->expiring, bucket->entries + offset, &entry);

        gf_packed_draft(gf_packed_text(&entry.key, text), &key);
        if (!gf_dict_locate(dict, &key, &place) || place.index != index || place.offset != offset)
            return false;
        offset = (size_t)(next - bucket->entries);
    }
    return true;
}

bool gf_dict_finish(struct gf_loader *loader, struct gf_value *draft)
{
    struct gf_dict *dict = draft->pointer;
    uint64_t largest = gf_load_u64(loader);

    draft->encoding = (uint8_t)gf_load_u64(loader);
    if (!gf_dict_loaded(dict, largest))
        return false;
    for (uint32_t index = 0; index < dict->buckets_count; index++) {
        if (!bucket_is_sound(dict, index))
            return false;
        gf_pace_step(loader->pace, GF_DICT_LOAD);
    }
    return true;
}
