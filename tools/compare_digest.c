/* Elements in order are hashed in a chain, and the others are summed. See compare_digest.h. */
#include "tools/compare_digest.h"

#include "core/hash.h"
#include "modules/document/parse.h"
#include "modules/strings/hll.h"
#include "protocol/rdb/functions.h"
#include "protocol/rdb/array.h"
#include "protocol/rdb/payload.h"
#include "protocol/rdb/stream_reader.h"
#include "protocol/rdb/values.h"
#include "protocol/rdb/vector_set.h"

struct digest {
    enum gf_rdb_kind kind;
    uint64_t now_ms;
    uint64_t chain;
    uint64_t sum;
    uint64_t group; /* the hash of the one that is being read */
};

static uint64_t with_text(uint64_t hash, struct gf_bytes text)
{
    return gf_hash64(text.data, text.size, hash);
}

static uint64_t with_number(uint64_t hash, uint64_t number)
{
    return gf_hash64(&number, sizeof(number), hash);
}

static uint64_t with_id(uint64_t hash, struct gf_rdb_id id)
{
    return gf_hash64(&id, sizeof(id), hash);
}

static uint64_t with_vector(uint64_t hash, const struct gf_rdb_vector *vector)
{
    struct gf_bytes data = {vector->vector.data, gf_vset_vector_size(&vector->shape)};

    hash = gf_hash64(&vector->shape, sizeof(vector->shape), hash);
    return with_text(gf_hash64(&vector->vector.norm, sizeof(float), hash), data);
}

/* A HyperLogLog has two forms, and a count that any reader may renew. */
static uint64_t hash_of_hll(struct gf_bytes text)
{
    uint8_t registers[GF_HLL_REGISTERS] = {0};

    return gf_hll_merge(registers, text) ? gf_hash64(registers, sizeof(registers), 0)
                                         : with_text(0, text);
}

/* Servers write numbers and escapes differently, and the packed form has one way for each. */
static uint64_t hash_of_document(struct gf_bytes text)
{
    struct gf_budget budget = gf_budget_unlimited(NULL);
    struct gf_doc_output out = {.budget = &budget};
    uint64_t hash = with_text(0, gf_doc_parse(&out, text, NULL) ? gf_doc_output_bytes(&out) : text);

    gf_doc_output_deinit(&out);
    return hash;
}

static void element_add(void *context, const struct gf_rdb_element *element)
{
    struct digest *digest = context;
    uint64_t hash = with_text(digest->kind, element->text);
    double score = element->score + 0.0; /* some encodings have no -0 */

    if (digest->kind == GF_RDB_KIND_LIST)
        digest->chain = with_number(digest->chain, hash);
    else if (digest->kind == GF_RDB_KIND_ARRAY)
        digest->sum += with_number(hash, element->iterator);
    else if (digest->kind == GF_RDB_KIND_JSON)
        digest->sum += hash_of_document(element->text);
    else if (digest->kind == GF_RDB_KIND_BLOOM) /* the header has logarithms, which may differ */
        digest->chain = with_number(digest->chain, element->iterator > 1 ? hash : 0);
    else if (digest->kind == GF_RDB_KIND_VSET)
        digest->sum += with_vector(with_text(hash, element->value), element->vector);
    else if (digest->kind == GF_RDB_KIND_ZSET)
        digest->sum += gf_hash64(&score, sizeof(score), hash);
    else if (digest->kind == GF_RDB_KIND_TRIE)
        digest->sum += gf_hash64(&score, sizeof(score), with_text(hash, element->value));
    else if (digest->kind == GF_RDB_KIND_STRING && gf_hll_valid(element->text))
        digest->sum += hash_of_hll(element->text);
    else if (digest->kind != GF_RDB_KIND_HASH)
        digest->sum += hash;
    else if (element->expire_ms == 0 || element->expire_ms > digest->now_ms)
        digest->sum += with_number(with_text(hash, element->value), element->expire_ms);
}

static void entry_add(void *context, const struct gf_rdb_entry *entry)
{
    struct digest *digest = context;

    digest->chain = with_id(digest->chain, entry->id);
    for (uint32_t i = 0; i < entry->count; i++)
        digest->chain = with_text(digest->chain, entry->words[i]);
}

static void state_add(void *context, const struct gf_rdb_stream_state *state)
{
    struct digest *digest = context;

    digest->chain = with_id(digest->chain, state->last);
}

static void group_add(void *context, const struct gf_rdb_group *group)
{
    struct digest *digest = context;

    digest->group = with_id(with_text(0, group->name), group->last);
    digest->sum += digest->group;
}

static void pending_add(void *context, struct gf_bytes consumer,
                        const struct gf_rdb_pending *pending)
{
    struct digest *digest = context;

    digest->sum += with_id(with_text(digest->group, consumer), pending->id);
}

uint64_t digest_of_value(struct gf_bytes payload, uint64_t now_ms)
{
    static const struct gf_rdb_stream_visitor stream = {
        .entry = entry_add, .state = state_add, .group = group_add, .pending = pending_add};
    struct digest digest = {.now_ms = now_ms};
    struct gf_rdb_reader reader;
    bool is_understood = true;

    if (!gf_rdb_payload_open(&reader, payload, NULL))
        return with_text(0, payload);
    digest.kind = gf_rdb_value_kind(&reader);
    if (digest.kind == GF_RDB_KIND_STREAM)
        gf_rdb_stream_read(&reader, &stream, &digest);
    else if (digest.kind == GF_RDB_KIND_ARRAY)
        digest.chain = with_number(0, gf_rdb_array_read(&reader, element_add, &digest));
    else if (digest.kind >= GF_RDB_KIND_STRING && digest.kind <= GF_RDB_KIND_TRIE)
        gf_rdb_elements_read(&reader, element_add, &digest);
    else
        is_understood = false;
    is_understood &= gf_rdb_ok(&reader.cursor);
    gf_rdb_reader_deinit(&reader);
    return is_understood ? digest.chain + digest.sum : with_text(0, payload);
}

uint64_t digest_of_functions(struct gf_bytes payload)
{
    struct gf_rdb_reader reader;
    uint64_t sum = DIGEST_NOTHING;

    if (!gf_rdb_payload_verify(&reader, payload, NULL))
        return with_text(0, payload);
    while (gf_rdb_functions_next(&reader))
        sum += with_text(0, reader.library);
    gf_rdb_reader_deinit(&reader);
    return sum;
}
