/* The type of documents. A value is the bytes of a packed block, so its pieces are a string's. */
#include "core/alloc.h"
#include "core/hash.h"
#include "modules/document/check.h"
#include "modules/document/number.h"
#include "modules/keyspace/pieces.h"
#include "modules/strings/strings.h"

static const char *json_encoding_name(const struct gf_object *object)
{
    (void)object;
    return "raw";
}

/* A number has several packed forms, so it hashes as its text. */
static uint64_t node_digest(struct gf_doc_node node, uint64_t seed)
{
    char number[GF_DOC_NUMBER_TEXT_MAX];

    seed += node.kind;
    if (gf_doc_is_number(node))
        return gf_hash64(number, gf_doc_number_format(number, node), seed);
    if (node.kind == GF_DOC_STRING)
        return gf_hash64(node.body, node.size, seed);
    for (struct gf_doc_walk walk = gf_doc_walk_of(node); gf_doc_next(&walk);)
        seed = node_digest(walk.node, gf_hash64(walk.name.data, walk.name.size, seed));
    return gf_hash64(&node.kind, 1, seed + gf_doc_is_true(node));
}

static uint64_t json_digest(const struct gf_object *object, uint64_t seed)
{
    return node_digest(gf_doc_root(gf_object_bytes(object)), seed);
}

static void json_save(const struct gf_object *object, struct gf_saver *saver)
{
    gf_save_bytes(saver, gf_object_bytes(object));
}

static bool value_check(struct gf_loader *loader, struct gf_value *value)
{
    struct gf_budget budget = gf_budget_unlimited(loader->pace);

    return gf_doc_check(value->bytes, &budget);
}

static bool json_load(struct gf_loader *loader, struct gf_value *ret_value)
{
    struct gf_value value = {.type = GF_TYPE_JSON, .bytes = gf_load_bytes(loader)};
    char *block =
        value_check(loader, &value) ? gf_alloc_try(GF_MEMORY_DATA, value.bytes.size) : NULL;

    if (!block)
        return false;
    gf_pace_copy(loader->pace, block, value.bytes);
    value.bytes.data = block;
    *ret_value = value;
    return true;
}

/* An edit that makes a new block loses the tap, however many patches it may have. So the pieces
 * double along with that limit, until all of them fit between two such edits. */
static bool piece_save(const struct gf_value *value, struct gf_tap *tap, struct gf_saver *saver,
                       size_t end)
{
    if (tap->keyspace && end < tap->patches_size_max / GF_PATCH_PIECES)
        end = tap->patches_size_max / GF_PATCH_PIECES;
    return gf_string_pieces.save(value, tap, saver, end);
}

static bool piece_load(struct gf_value *draft, uint64_t operation, struct gf_loader *loader)
{
    return gf_string_pieces.load(draft, operation, loader);
}

static const struct gf_type json_type = {
    .name = "ReJSON-RL",
    .id = GF_TYPE_JSON,
    .encoding_name = json_encoding_name,
    .digest = json_digest,
    .save = json_save,
    .load = json_load,
};

static const struct gf_piece_type json_pieces = {
    .save = piece_save,
    .load = piece_load,
    .finish = value_check,
};

const struct gf_module gf_json_module = {
    .abi = GF_MODULE_ABI,
    .name = "json",
    .type = &json_type,
    .pieces = &json_pieces,
};
