/* A collection is built by the functions behind RPUSH, SADD, ZADD and HSET, so it gets the form
 * that those commands would give it. They work on a key, and no client may see half a value. So the
 * key is in a private keyspace, and the value is taken out of it when the payload has proved good.
 */
#include "modules/keys/rdb_restore.h"

#include "core/alloc.h"
#include "modules/arrays/type.h"
#include "modules/bloom/filter.h"
#include "modules/document/parse.h"
#include "modules/hashes/hashes.h"
#include "modules/lists/lists.h"
#include "modules/sets/sets.h"
#include "modules/streams/stream_rdb.h"
#include "modules/suggest/dictionary.h"
#include "modules/vectorsets/rdb.h"
#include "modules/zsets/zsets.h"
#include "protocol/rdb/payload.h"
#include "protocol/rdb/values.h"

/* A value that is being built. */
struct build {
    struct gf_rdb_reader reader;
    struct gf_exec x;      /* the command's limits and clock, and the private keyspace */
    struct gf_place place; /* in that keyspace */
    bool may_be_empty;     /* then the payload is good, and makes no key */
    union {
        struct gf_list_value list;
        struct gf_set set;
        struct gf_zset zset;
        struct gf_hash hash;
        struct gf_bloom *bloom;
        struct gf_suggestions *suggestions;
    };
};

/* Returns whether the build is still good. */
static bool build_check(struct build *build, bool succeeded)
{
    if (!succeeded)
        gf_rdb_fail(&build->reader.cursor, "a duplicate, or no memory");
    return gf_rdb_ok(&build->reader.cursor);
}

static void element_done(struct build *build, const struct gf_rdb_element *element, bool added)
{
    size_t size = element->text.size + element->value.size;

    if (build_check(build, added))
        gf_pace_step(build->reader.cursor.pace, 1 + (uint32_t)(size / GF_PACE_STEP_SIZE));
}

/* Put a whole value under the key, or free it. */
static void build_give(struct build *build, struct gf_value *value)
{
    const struct gf_place *place = &build->place;

    if (gf_keyspace_give(place->keyspace, place->hash, place->key, value, 0, build->x.now_ms))
        return;
    gf_value_deinit(value, gf_keyspace_context_of(place->keyspace));
}

static void string_add(void *context, const struct gf_rdb_element *element)
{
    struct build *build = context;
    char *block = gf_alloc_try(GF_MEMORY_DATA, element->text.size);
    struct gf_value value = {.type = GF_TYPE_STRING,
                             .encoding = GF_STRING_RAW,
                             .bytes = {.data = block, .size = element->text.size}};

    if (block == NULL)
        return;
    gf_pace_copy(build->reader.cursor.pace, block, element->text);
    build_give(build, &value);
}

static void list_add(void *context, const struct gf_rdb_element *element)
{
    struct build *build = context;

    gf_list_grows(&build->x, &build->list, element->text.size, 1);
    element_done(build, element, gf_list_push(&build->list, element->text, false));
}

static void set_add(void *context, const struct gf_rdb_element *member)
{
    struct build *build = context;

    element_done(build, member,
                 gf_set_add(&build->x, &build->set, member->text, 1) == GF_SET_ADDED);
}

static void zset_add(void *context, const struct gf_rdb_element *member)
{
    struct build *build = context;
    double score = member->score;

    element_done(build, member,
                 gf_zset_add(&build->zset, member->text, 0, &score) == GF_ZSET_ADDED);
}

static void hash_add(void *context, const struct gf_rdb_element *field)
{
    struct build *build = context;
    struct gf_dict_draft draft = {.value = field->value, .expire_ms = field->expire_ms};

    if (field->expire_ms != 0 && field->expire_ms <= build->x.now_ms)
        build->may_be_empty = true;
    else
        element_done(build, field, gf_hash_put(&build->hash, field->text, &draft) == GF_DICT_ADDED);
}

static void document_add(void *context, const struct gf_rdb_element *element)
{
    struct build *build = context;
    struct gf_budget budget = gf_budget_unlimited(build->reader.cursor.pace);
    struct gf_doc_output out = {.budget = &budget};
    struct gf_value value = {.type = GF_TYPE_JSON};

    if (gf_doc_parse(&out, element->text, NULL) && gf_doc_output_take(&out, &value.bytes))
        build_give(build, &value);
    gf_doc_output_deinit(&out);
}

static void bloom_add(void *context, const struct gf_rdb_element *chunk)
{
    struct build *build = context;

    if (build->bloom) {
        build_check(build, gf_bloom_write(build->bloom, chunk->iterator - 1 - chunk->text.size,
                                          chunk->text, build->reader.cursor.pace));
    } else {
        struct gf_budget budget = gf_budget_unlimited(build->reader.cursor.pace);

        build->bloom = gf_bloom_create_from_header(chunk->text, &budget);
        build_check(build, build->bloom != NULL);
    }
}

static void bloom_build(struct build *build)
{
    build->bloom = NULL;
    gf_rdb_elements_read(&build->reader, bloom_add, build);
    if (build->bloom)
        build_give(build, &(struct gf_value){.type = GF_TYPE_BLOOM, .pointer = build->bloom});
}

static void vector_set_build(struct build *build)
{
    struct gf_vset *set = gf_vset_rdb_read(&build->reader);

    if (set)
        build_give(build, &(struct gf_value){.type = GF_TYPE_VECTOR_SET, .pointer = set});
}

static void suggestion_add(void *context, const struct gf_rdb_element *element)
{
    struct build *build = context;

    element_done(build, element, gf_suggestions_put(build->suggestions, element));
    gf_pace_step(build->reader.cursor.pace, GF_SUGGESTION_PUT_STEPS);
}

/* RediSearch can have an empty dictionary. */
static void suggestions_build(struct build *build)
{
    struct gf_value value = {.type = GF_TYPE_SUGGESTIONS, .pointer = gf_suggestions_create()};

    build->suggestions = value.pointer;
    gf_rdb_elements_read(&build->reader, suggestion_add, build);
    build->may_be_empty = !build->suggestions->root;
    if (build->may_be_empty)
        gf_suggestions_destroy(build->suggestions, NULL);
    else
        build_give(build, &value);
}

static void array_build(struct build *build)
{
    struct gf_value value = gf_array_rdb_read(&build->reader);

    build_give(build, &value);
}

static void stream_build(struct build *build)
{
    struct gf_value value = {.type = GF_TYPE_STREAM, .pointer = gf_stream_create()};

    gf_stream_rdb_read(value.pointer, &build->reader);
    build_give(build, &value);
}

/* What was built is under the key afterwards, also after a failure: there it is freed in slices. */
static void value_build(struct build *build)
{
    struct gf_rdb_reader *reader = &build->reader;

    switch (gf_rdb_value_kind(reader)) {
    case GF_RDB_KIND_STRING:
        gf_rdb_elements_read(reader, string_add, build);
        break;
    case GF_RDB_KIND_LIST:
        gf_list_open(build->place, NULL, &build->list);
        gf_rdb_elements_read(reader, list_add, build);
        build_check(build, gf_list_store(&build->x, &build->list, false));
        break;
    case GF_RDB_KIND_SET:
        build->set = (struct gf_set){.place = build->place};
        gf_rdb_elements_read(reader, set_add, build);
        break;
    case GF_RDB_KIND_ZSET:
        gf_zset_init(&build->x, &build->zset);
        gf_rdb_elements_read(reader, zset_add, build);
        build_check(build, gf_zset_store(&build->x, &build->place, &build->zset));
        break;
    case GF_RDB_KIND_HASH:
        build->hash = (struct gf_hash){.x = &build->x, .key = build->place.key};
        gf_rdb_elements_read(reader, hash_add, build);
        break;
    case GF_RDB_KIND_ARRAY:
        array_build(build);
        break;
    case GF_RDB_KIND_JSON:
        gf_rdb_elements_read(reader, document_add, build);
        break;
    case GF_RDB_KIND_VSET:
        vector_set_build(build);
        break;
    case GF_RDB_KIND_BLOOM:
        bloom_build(build);
        break;
    case GF_RDB_KIND_STREAM:
        stream_build(build);
        break;
    case GF_RDB_KIND_TRIE:
        suggestions_build(build);
        break;
    case GF_RDB_KIND_MODULE:
    case GF_RDB_KIND_UNKNOWN:
        break;
    }
}

static enum gf_payload_result value_take(struct build *build, struct gf_value *ret_value)
{
    const struct gf_rdb_cursor *cursor = &build->reader.cursor;
    const struct gf_place *place = &build->place;
    struct gf_object *object =
        gf_keyspace_peek(place->keyspace, place->hash, place->key, build->x.now_ms);
    uint64_t expire_ms;

    if (!gf_rdb_ok(cursor) || cursor->at != cursor->end)
        return GF_PAYLOAD_ODD;
    if (object == NULL)
        return build->may_be_empty ? GF_PAYLOAD_EXPIRED : GF_PAYLOAD_ODD;
    gf_keyspace_take(place->keyspace, place->hash, object, ret_value, &expire_ms);
    return GF_PAYLOAD_OK;
}

enum gf_payload_result gf_rdb_restore(struct gf_exec *x, struct gf_bytes payload,
                                      struct gf_value *ret_value)
{
    const struct gf_keyspace_context *context = gf_keyspace_context_of(x->keyspace);
    struct build build = {.x = {.limits = x->limits, .now_ms = x->now_ms},
                          .place.key = GF_BYTES("new")};
    enum gf_payload_result result;

    if (!gf_rdb_payload_open(&build.reader, payload, &x->pace))
        return GF_PAYLOAD_DAMAGED;
    build.reader.cursor.room_max = x->limits->bulk_size_max;
    build.x.keyspace = build.place.keyspace = gf_keyspace_create(context);
    build.x.key_hash = build.place.hash = gf_keyspace_hash(context->hash_seed, build.place.key);
    value_build(&build);
    result = value_take(&build, ret_value);
    gf_keyspace_destroy(build.place.keyspace);
    gf_rdb_reader_deinit(&build.reader);
    return result;
}
