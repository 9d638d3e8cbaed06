/* See type.h. A whole value is saved as one piece would be. Folded texts are never saved, so the
 * folding may change between releases. */
#include "modules/suggest/type.h"

#include <math.h>

#include "core/hash.h"

#define SAVED 0        /* index of the tap's cursor: the draft has all ranks below this one */
#define VISIT_STEPS 4u /* to find a suggestion by its rank, and to save or hash it */

enum operation {
    OP_PUT = 1, /* text, score, payload   as gf_suggestions_put */
    OP_REMOVE,  /* text */
};

/* ---- saving ---------------------------------------------------------------------------------- */

static void put_save(struct gf_saver *saver, struct gf_rdb_element content)
{
    gf_save_u64(saver, OP_PUT);
    gf_save_bytes(saver, content.text);
    gf_save_double(saver, content.score);
    gf_save_bytes(saver, content.value);
}

/* Saves from *rank on, until the chain has `end` bytes. Returns whether none is left. */
static bool ranks_save(const struct gf_suggestions *dictionary, uint64_t *rank,
                       struct gf_saver *saver, size_t end)
{
    uint32_t count = gf_suggestion_count(dictionary->root);

    GF_ASSERT(*rank <= count);
    for (; *rank < count && gf_chain_size(saver->chain) < end; ++*rank)
        put_save(saver, gf_suggestion_content(gf_suggestions_at(dictionary, *rank)));
    gf_save_u64(saver, GF_PIECE_END);
    return *rank == count;
}

static void dictionary_save(const struct gf_object *object, struct gf_saver *saver)
{
    (void)ranks_save(gf_object_pointer(object), &(uint64_t){0}, saver, SIZE_MAX);
}

static bool piece_save(const struct gf_value *value, struct gf_tap *tap, struct gf_saver *saver,
                       size_t end)
{
    return ranks_save(value->pointer, &gf_tap_cursor(tap)[SAVED], saver, end);
}

static void tap_attach(void *dictionary, struct gf_tap *tap)
{
    ((struct gf_suggestions *)dictionary)->tap = tap;
}

static bool needs_patch(const struct gf_suggestions *dictionary, struct gf_bytes text)
{
    return dictionary->tap &&
           gf_suggestions_rank(dictionary, text) < gf_tap_cursor(dictionary->tap)[SAVED];
}

void gf_suggestions_tell_put(struct gf_suggestions *dictionary,
                             const struct gf_rdb_element *content, bool is_new)
{
    struct gf_saver *saver;

    if (!needs_patch(dictionary, content->text))
        return;
    gf_tap_cursor(dictionary->tap)[SAVED] += is_new;
    saver = gf_tap_patch(dictionary->tap, content->text.size + content->value.size);
    if (saver)
        put_save(saver, *content);
}

void gf_suggestions_tell_removed(struct gf_suggestions *dictionary, struct gf_bytes text)
{
    struct gf_saver *saver;

    if (!needs_patch(dictionary, text))
        return;
    gf_tap_cursor(dictionary->tap)[SAVED]--;
    saver = gf_tap_patch(dictionary->tap, text.size);
    if (!saver)
        return;
    gf_save_u64(saver, OP_REMOVE);
    gf_save_bytes(saver, text);
}

/* ---- loading --------------------------------------------------------------------------------- */

static void *draft_create(uint64_t hash_seed)
{
    (void)hash_seed;
    return gf_suggestions_create();
}

static bool operation_load(struct gf_value *draft, uint64_t operation, struct gf_loader *loader)
{
    struct gf_rdb_element content = {.text = gf_load_bytes(loader)};

    gf_pace_step(loader->pace, GF_SUGGESTION_PUT_STEPS);
    if (operation != OP_PUT)
        return operation == OP_REMOVE && gf_suggestions_remove(draft->pointer, content.text);
    content.score = gf_load_double(loader);
    content.value = gf_load_bytes(loader);
    return gf_loader_ok(loader) && gf_trie_text_fits(content.text) && !isnan(content.score) &&
           content.value.size <= GF_TRIE_PAYLOAD_SIZE_MAX &&
           gf_suggestions_put(draft->pointer, &content);
}

static bool draft_finish(struct gf_loader *loader, struct gf_value *draft)
{
    return gf_loader_ok(loader) && ((struct gf_suggestions *)draft->pointer)->root;
}

static bool dictionary_load(struct gf_loader *loader, struct gf_value *ret_value)
{
    struct gf_value draft = {.type = GF_TYPE_SUGGESTIONS, .pointer = gf_suggestions_create()};
    uint64_t operation = gf_load_u64(loader);

    while (operation == OP_PUT && operation_load(&draft, operation, loader))
        operation = gf_load_u64(loader);
    if (operation != GF_PIECE_END || !draft_finish(loader, &draft)) {
        gf_suggestions_destroy(draft.pointer, loader->pace);
        return false;
    }
    *ret_value = draft;
    return true;
}

const struct gf_piece_type gf_suggestions_pieces = {
    .attach = tap_attach,
    .save = piece_save,
    .create = draft_create,
    .load = operation_load,
    .finish = draft_finish,
};

/* ---- the rest of the type -------------------------------------------------------------------- */

static const char *dictionary_encoding_name(const struct gf_object *object)
{
    (void)object;
    return "raw";
}

static void dictionary_free(void *dictionary)
{
    gf_suggestions_destroy(dictionary, NULL);
}

static bool dictionary_free_slice(void *dictionary, uint64_t budget)
{
    return gf_suggestions_destroy_slice(dictionary, budget);
}

static void *dictionary_copy(const void *dictionary, struct gf_pace *pace)
{
    return gf_suggestions_copy(dictionary, pace);
}

static uint64_t dictionary_length(const void *value)
{
    const struct gf_suggestions *dictionary = value;

    return (uint64_t)gf_suggestion_count(dictionary->root) * VISIT_STEPS +
           dictionary->size / GF_PACE_STEP_SIZE;
}

static size_t dictionary_memory(const void *value, uint64_t samples, struct gf_pace *pace)
{
    const struct gf_suggestions *dictionary = value;

    (void)samples;
    (void)pace;
    return sizeof(*dictionary) + dictionary->size;
}

static uint64_t dictionary_digest(const struct gf_object *object, uint64_t seed)
{
    const struct gf_suggestions *dictionary = gf_object_pointer(object);
    const struct gf_suggestion *node;

#ifdef GF_VERIFY_ENABLED
    gf_suggestions_check(dictionary);
#endif
    for (uint32_t rank = 0; (node = gf_suggestions_at(dictionary, rank)); rank++) {
        struct gf_rdb_element content = gf_suggestion_content(node);

        seed = gf_hash64(content.text.data, content.text.size, seed);
        seed = gf_hash64(&content.score, sizeof(content.score), seed);
        seed = gf_hash64(content.value.data, content.value.size, seed);
    }
    return seed;
}

const struct gf_type gf_suggestions_type = {
    .name = GF_RDB_TRIE_NAME,
    .id = GF_TYPE_SUGGESTIONS,
    .encoding_name = dictionary_encoding_name,
    .free = dictionary_free,
    .free_slice = dictionary_free_slice,
    .length = dictionary_length,
    .memory = dictionary_memory,
    .copy = dictionary_copy,
    .digest = dictionary_digest,
    .save = dictionary_save,
    .load = dictionary_load,
};
