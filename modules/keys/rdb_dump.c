/* One function per type: each writes the RDB type and the value, and returns the RDB version. */
#include "modules/keys/rdb_dump.h"

#include "core/reserve.h"
#include "modules/arrays/type.h"
#include "modules/bloom/filter.h"
#include "modules/document/print.h"
#include "modules/hashes/hashes.h"
#include "modules/lists/lists.h"
#include "modules/sets/sets.h"
#include "modules/streams/stream_rdb.h"
#include "modules/strings/strings.h"
#include "modules/suggest/dictionary.h"
#include "modules/vectorsets/rdb.h"
#include "modules/zsets/zsets.h"
#include "protocol/rdb/document.h"
#include "protocol/rdb/payload.h"
#include "protocol/rdb/writer.h"

#define DOCUMENT_STEP_SIZE 4 /* bytes of a small value in a document */

static void collection_begin(struct gf_rdb_collection *out, enum gf_rdb_type type, uint64_t count)
{
    out->type = type;
    out->count = count;
    gf_rdb_write_number(out->chain, type, 1);
    gf_rdb_collection_begin(out);
}

static uint32_t string_dump(const struct gf_object *object, struct gf_chain *chain,
                            struct gf_pace *pace)
{
    char number[GF_I64_TEXT_MAX];

    gf_rdb_write_number(chain, GF_RDB_STRING, 1);
    gf_rdb_write_string_paced(chain, gf_string_bytes(object, number), pace);
    return GF_RDB_VERSION_DUMP;
}

static uint32_t list_dump(struct gf_object *object, struct gf_rdb_collection *out)
{
    struct gf_list_value list;
    struct gf_element element;

    gf_list_open((struct gf_place){0}, object, &list);
    collection_begin(out, GF_RDB_LIST, gf_list_count(&list));
    for (uint32_t number = 0; number < gf_list_runs(&list); number++) {
        const struct gf_run *run = gf_list_run(&list, number);
        uint32_t offset = run->begin;

        for (uint32_t i = 0; i < run->count; i++) {
            offset = gf_run_get(run, offset, &element);
            gf_rdb_collection_add(out, &(struct gf_rdb_element){.text = gf_element_text(&element)});
        }
    }
    return GF_RDB_VERSION_DUMP;
}

static uint32_t members_dump(struct gf_exec *x, const struct gf_object *object,
                             struct gf_rdb_collection *out)
{
    struct gf_set_walk walk;
    struct gf_packed_view member;
    char text[GF_PACKED_TEXT_MAX];

    collection_begin(out, GF_RDB_SET, gf_set_count(object, x->now_ms));
    gf_set_walk_init(&walk, object, x);
    while (gf_set_walk_next(&walk, &member))
        gf_rdb_collection_add(out, &(struct gf_rdb_element){.text = gf_packed_text(&member, text)});
    return GF_RDB_VERSION_DUMP;
}

/* Redis's form for members that expire is not known here. One that has expired is no obstacle. */
static uint32_t set_dump(struct gf_exec *x, const struct gf_object *object,
                         struct gf_rdb_collection *out)
{
    const struct gf_dict *dict = gf_object_goes(object) ? gf_object_pointer(object) : NULL;

    if (dict && dict->expiring_count > gf_dict_expired_count(dict, x->now_ms))
        return 0;
    return members_dump(x, object, out);
}

static uint32_t zset_dump(const struct gf_object *object, struct gf_rdb_collection *out)
{
    struct gf_zset zset = gf_zset_of(object);
    struct gf_zset_walk walk;
    struct gf_order_pair pair;

    collection_begin(out, GF_RDB_ZSET, zset.count);
    gf_zset_walk_init(&walk, &zset, 0, UINT64_MAX, false);
    while (gf_zset_walk_next(&walk, &pair))
        gf_rdb_collection_add(out,
                              &(struct gf_rdb_element){.text = pair.member, .score = pair.score});
    return GF_RDB_VERSION_DUMP;
}

/* Count the live fields, and find their earliest expiry. */
static void hash_measure(const struct gf_hash *hash, struct gf_rdb_collection *out)
{
    struct gf_hash_walk walk;
    struct gf_dict_entry entry;

    if (!gf_object_goes(hash->object)) {
        out->count = gf_hash_count(hash);
        return;
    }
    gf_hash_walk_init(&walk, hash);
    while (gf_hash_walk_next(&walk, &entry)) {
        gf_rdb_collection_count(out, entry.expire_ms);
        gf_pace_step(out->pace, 1);
    }
}

static uint32_t hash_dump(const struct gf_hash *hash, struct gf_rdb_collection *out)
{
    struct gf_hash_walk walk;
    struct gf_dict_entry entry;
    char texts[2][GF_PACKED_TEXT_MAX];

    hash_measure(hash, out);
    collection_begin(out, out->earliest_ms != 0 ? GF_RDB_HASH_EXPIRING : GF_RDB_HASH, out->count);
    gf_hash_walk_init(&walk, hash);
    while (gf_hash_walk_next(&walk, &entry)) {
        struct gf_rdb_element field = {.text = gf_packed_text(&entry.key, texts[0]),
                                       .value = gf_packed_text(&entry.value, texts[1]),
                                       .expire_ms = entry.expire_ms};

        gf_rdb_collection_add(out, &field);
    }
    return out->type == GF_RDB_HASH ? GF_RDB_VERSION_DUMP : GF_RDB_VERSION_FIELD_EXPIRY;
}

/* The text may be much longer than the document, so the memory for it is asked for here. */
static uint32_t document_dump(const struct gf_object *object, struct gf_chain *chain,
                              struct gf_pace *pace)
{
    struct gf_budget budget = gf_budget_unlimited(pace);
    struct gf_doc_output text = {.budget = &budget, .is_scratch = true};
    bool has_memory = gf_doc_print(&text, gf_doc_root(gf_object_bytes(object))) &&
                      (!gf_reserve_is_capped() || gf_reserve_promise(text.buf.size, 0));

    if (has_memory)
        gf_rdb_document_write(chain, gf_doc_output_bytes(&text), pace);
    gf_doc_output_deinit(&text);
    return has_memory ? GF_RDB_VERSION_MODULE : 0;
}

static uint32_t bloom_dump(const struct gf_bloom *bloom, struct gf_chain *chain,
                           struct gf_pace *pace)
{
    gf_rdb_bloom_write_head(chain, &bloom->head);
    for (uint32_t i = 0; i < bloom->head.layers; i++)
        gf_rdb_bloom_write_layer(chain, &bloom->layers[i].shape, bloom->layers[i].bits, pace);
    gf_rdb_module_write_end(chain);
    return GF_RDB_VERSION_MODULE;
}

static uint32_t suggestions_dump(const struct gf_suggestions *dictionary, struct gf_chain *chain,
                                 struct gf_pace *pace)
{
    uint32_t count = gf_suggestion_count(dictionary->root);

    gf_rdb_trie_write_head(chain, count);
    for (uint32_t rank = 0; rank < count; rank++) {
        struct gf_rdb_element content = gf_suggestion_content(gf_suggestions_at(dictionary, rank));

        gf_rdb_trie_write(chain, &content, pace);
    }
    gf_rdb_module_write_end(chain);
    return GF_RDB_VERSION_MODULE;
}

/* Returns 0 when no version can hold the value, or a document's text finds no room. */
static uint32_t value_dump(struct gf_exec *x, struct gf_object *object, struct gf_chain *chain)
{
    struct gf_rdb_collection out = {.chain = chain, .pace = &x->pace};

    switch ((uint8_t)gf_object_type(object)) {
    case GF_TYPE_STRING:
        return string_dump(object, chain, &x->pace);
    case GF_TYPE_LIST:
        return list_dump(object, &out);
    case GF_TYPE_SET:
        return set_dump(x, object, &out);
    case GF_TYPE_ZSET:
        return zset_dump(object, &out);
    case GF_TYPE_HASH:
        return hash_dump(&(struct gf_hash){.x = x, .object = object}, &out);
    case GF_TYPE_STREAM:
        return gf_stream_rdb_write(gf_object_pointer(object), chain, &x->pace);
    case GF_TYPE_ARRAY:
        return gf_array_rdb_write(object, chain, &x->pace);
    case GF_TYPE_JSON:
        return document_dump(object, chain, &x->pace);
    case GF_TYPE_VECTOR_SET:
        return gf_vset_rdb_write(gf_object_pointer(object), chain, &x->pace);
    case GF_TYPE_BLOOM:
        return bloom_dump(gf_object_pointer(object), chain, &x->pace);
    case GF_TYPE_SUGGESTIONS:
        return suggestions_dump(gf_object_pointer(object), chain, &x->pace);
    default:
        return 0;
    }
}

uint64_t gf_rdb_dump_steps(const struct gf_type *type, const struct gf_object *object)
{
    uint64_t steps = gf_type_steps(type, object);

    if (type->id == GF_TYPE_STREAM)
        steps += ((const struct gf_stream *)gf_object_pointer(object))->length;
    else if (type->id == GF_TYPE_LIST && (object->flags & GF_OBJECT_POINTER))
        steps += ((const struct gf_deque *)gf_object_pointer(object))->count;
    else if (type->id == GF_TYPE_JSON)
        steps += gf_object_bytes(object).size / DOCUMENT_STEP_SIZE;
    return steps;
}

bool gf_rdb_dump(struct gf_exec *x, struct gf_object *object, struct gf_chain *chain)
{
    uint32_t version = value_dump(x, object, chain);

    if (version == 0) {
        gf_chain_clear(chain);
        return false;
    }
    gf_rdb_payload_seal(chain, version, &x->pace);
    return true;
}

void gf_rdb_dump_members(struct gf_exec *x, const struct gf_object *set, struct gf_chain *chain)
{
    struct gf_rdb_collection out = {.chain = chain, .pace = &x->pace};

    gf_rdb_payload_seal(chain, members_dump(x, set, &out), &x->pace);
}
