/* Sets: the type. */
#include "modules/sets/sets.h"

#include "core/alloc.h"
#include "core/hash.h"
#include "modules/shapes/dict_pieces.h"

static const char *set_encoding_name(const struct gf_object *object)
{
    switch ((enum gf_set_encoding)(gf_object_encoding(object) & ~GF_ENCODING_GOES)) {
    case GF_SET_INTS:
        return "intset";
    case GF_SET_PACKED:
        return "listpack";
    case GF_SET_TABLE:
        return "hashtable";
    }
    gf_panic(__FILE__, __LINE__, "a set has one of its encodings");
}

static void set_free(void *value)
{
    gf_dict_deinit(value);
    gf_free(GF_MEMORY_DATA, value);
}

static bool set_free_slice(void *value, uint64_t budget)
{
    if (!gf_dict_free_slice(value, budget))
        return false;
    set_free(value);
    return true;
}

static void *set_copy(const void *value, struct gf_pace *pace)
{
    struct gf_dict *copy = gf_alloc(GF_MEMORY_DATA, sizeof(*copy));

    if (gf_dict_copy(copy, value, pace))
        return copy;
    gf_free(GF_MEMORY_DATA, copy);
    return NULL;
}

static size_t set_memory(const void *value, uint64_t samples, struct gf_pace *pace)
{
    return gf_alloc_size(value) + gf_dict_memory(value, samples, pace);
}

static uint64_t set_length(const void *value)
{
    return gf_dict_count(value);
}

static const void *set_prefetch(const void *value, struct gf_bytes element, uint32_t step,
                                const void *at)
{
    return gf_dict_prefetch(value, element, step, at);
}

static uint64_t member_digest(const struct gf_dict_entry *entry, uint64_t seed)
{
    char text[GF_PACKED_TEXT_MAX];
    struct gf_bytes bytes = gf_packed_text(&entry->key, text);

    return gf_hash64(bytes.data, bytes.size, seed + entry->expire_ms);
}

/* Does not depend on the order: a sum. */
uint64_t gf_set_digest(const struct gf_object *object, uint64_t seed, uint64_t now_ms)
{
    struct gf_dict_entry entry = {0};
    struct gf_hash_walk table;
    struct gf_set_walk small;
    uint64_t sum = 0;

    if (!gf_set_is_table(object)) {
        for (gf_set_walk_init(&small, object, NULL); gf_set_walk_next(&small, &entry.key);)
            sum += member_digest(&entry, seed);
        return sum;
    }
    gf_hash_walk_all(&table, object);
    table.now_ms = now_ms;
    while (gf_hash_walk_next(&table, &entry))
        sum += member_digest(&entry, seed);
    return sum;
}

static uint64_t set_digest(const struct gf_object *object, uint64_t seed)
{
    return gf_set_digest(object, seed, 0);
}

static void *set_create_draft(uint64_t hash_seed)
{
    return gf_dict_create_draft(GF_DICT_KEYS, hash_seed);
}

static bool set_finish(struct gf_loader *loader, struct gf_value *draft)
{
    return gf_dict_finish(loader, draft) && gf_set_table_fits(draft->pointer, draft->encoding);
}

static const struct gf_piece_type set_pieces = {
    .attach = gf_dict_attach,
    .save = gf_dict_save_piece,
    .create = set_create_draft,
    .load = gf_dict_load_operation,
    .finish = set_finish,
    .load_long = gf_dict_load_long,
    .long_front_size = sizeof(struct gf_packed_far),
};

static const struct gf_type set_type = {
    .name = "set",
    .id = GF_TYPE_SET,
    .encoding_name = set_encoding_name,
    .free = set_free,
    .free_slice = set_free_slice,
    .copy = set_copy,
    .memory = set_memory,
    .length = set_length,
    .prefetch = set_prefetch,
    .gone = gf_hash_gone,
    .purge = gf_hash_purge_fields,
    .digest = set_digest,
    .save = gf_set_save,
    .load = gf_set_load,
};

const struct gf_module gf_sets_module = {
    .abi = GF_MODULE_ABI,
    .name = "sets",
    .type = &set_type,
    .pieces = &set_pieces,
};
