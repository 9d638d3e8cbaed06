/* See type.h. A whole value is saved as one piece would be. The links are saved too: a start need
 * not build the graph again, and all copies give the same approximate answers. */
#include "modules/vectorsets/type.h"

#include <math.h>

#include "core/hash.h"
#include "modules/vectorsets/quantize.h"

#define SAVED 0     /* index of the tap's cursor: the draft has the elements up to this number */
#define HAS_SHAPE 1 /* ... and of whether it has the shape */
#define LINKS_STEPS 32u /* to load a layer: each link is looked up at its other end */

enum operation {
    OP_SHAPE = 1, /* quantization, dim, input_dim, m */
    OP_PUT,       /* number, name, attributes, data, norm, range, level, the links of each layer */
    OP_LINKS,     /* number, layer, links */
    OP_POP,       /* the last element goes */
};

/* ---- saving ---------------------------------------------------------------------------------- */

static void shape_save(struct gf_saver *saver, const struct gf_vset_shape *shape)
{
    gf_save_u64(saver, OP_SHAPE);
    gf_save_u64(saver, shape->quantization);
    gf_save_u64(saver, shape->dim);
    gf_save_u64(saver, shape->input_dim);
    gf_save_u64(saver, shape->m);
}

static void put_save(struct gf_saver *saver, const struct gf_vset *set, uint32_t number)
{
    struct gf_vset_element element = gf_vset_at(set, number);
    uint32_t level = gf_points_at(set->points, number).level;

    gf_save_u64(saver, OP_PUT);
    gf_save_u64(saver, number);
    gf_save_bytes(saver, element.name);
    gf_save_bytes(saver, element.attributes);
    gf_save_bytes(saver, (struct gf_bytes){element.vector.data, gf_vset_vector_size(&set->shape)});
    gf_save_double(saver, element.vector.norm);
    gf_save_double(saver, element.vector.range);
    gf_save_u64(saver, level);
    for (uint32_t layer = 0; layer <= level; layer++)
        gf_save_bytes(saver, gf_points_links(set->points, number, layer));
}

/* Saves from the cursor on, until the chain has `end` bytes. Returns whether nothing is left. */
static bool part_save(const struct gf_vset *set, uint64_t *cursor, struct gf_saver *saver,
                      size_t end)
{
    if (!cursor[HAS_SHAPE])
        shape_save(saver, &set->shape);
    cursor[HAS_SHAPE] = true;
    while (cursor[SAVED] < gf_vset_count(set) && gf_chain_size(saver->chain) < end)
        put_save(saver, set, (uint32_t)++cursor[SAVED]);
    gf_save_u64(saver, GF_PIECE_END);
    if (cursor[SAVED] < gf_vset_count(set))
        return false;
    gf_save_u64(saver, gf_points_start(set->points));
    gf_save_u64(saver, set->puts_count);
    return true;
}

static void set_save(const struct gf_object *object, struct gf_saver *saver)
{
    (void)part_save(gf_object_pointer(object), (uint64_t[2]){0}, saver, SIZE_MAX);
}

static bool piece_save(const struct gf_value *value, struct gf_tap *tap, struct gf_saver *saver,
                       size_t end)
{
    return part_save(value->pointer, gf_tap_cursor(tap), saver, end);
}

/* Where to write a patch of the element; NULL: it needs none. */
static struct gf_saver *patch_of(struct gf_vset *set, uint32_t number, size_t size)
{
    if (!set->tap || number > gf_tap_cursor(set->tap)[SAVED])
        return NULL;
    return gf_tap_patch(set->tap, size);
}

static void links_tell(void *watcher, uint32_t number, uint32_t layer)
{
    struct gf_vset *set = watcher;
    struct gf_bytes links = gf_points_links(set->points, number, layer);
    struct gf_saver *saver = patch_of(set, number, links.size);

    if (!saver)
        return;
    gf_save_u64(saver, OP_LINKS);
    gf_save_u64(saver, number);
    gf_save_u64(saver, layer);
    gf_save_bytes(saver, links);
}

void gf_vset_tell_put(struct gf_vset *set, uint32_t number)
{
    struct gf_vset_element element = gf_vset_at(set, number);
    size_t size = element.name.size + element.attributes.size + gf_vset_vector_size(&set->shape) +
                  gf_points_links(set->points, number, 0).size;
    struct gf_saver *saver = patch_of(set, number, size);

    if (saver)
        put_save(saver, set, number);
}

void gf_vset_tell_removed(struct gf_vset *set, uint32_t number)
{
    struct gf_saver *saver = patch_of(set, gf_vset_count(set) + 1, 0);

    if (saver) {
        gf_tap_cursor(set->tap)[SAVED]--;
        gf_save_u64(saver, OP_POP);
    }
    if (number <= gf_vset_count(set))
        gf_vset_tell_put(set, number);
}

static void tap_attach(void *value, struct gf_tap *tap)
{
    struct gf_vset *set = value;

    set->tap = tap;
    gf_points_watch(set->points, tap ? links_tell : NULL, set);
}

/* ---- loading --------------------------------------------------------------------------------- */

static uint32_t small_load(struct gf_loader *loader)
{
    uint64_t number = gf_load_u64(loader);

    if (number > UINT32_MAX)
        gf_loader_fail(loader);
    return (uint32_t)number;
}

static bool shape_load(struct gf_vset *set, struct gf_loader *loader)
{
    struct gf_vset_shape shape = {.quantization = (enum gf_vset_quantization)small_load(loader)};

    shape.dim = small_load(loader);
    shape.input_dim = small_load(loader);
    shape.m = small_load(loader);
    if (!gf_vset_shape_is_valid(&shape))
        return false;
    gf_vset_shape_set(set, &shape);
    return true;
}

static bool links_load(struct gf_vset *set, uint32_t number, uint32_t layer,
                       struct gf_loader *loader)
{
    gf_pace_step(loader->pace, LINKS_STEPS);
    return gf_points_put_links(set->points, number, layer, gf_load_bytes(loader));
}

static bool vector_load(const struct gf_vset *set, struct gf_loader *loader,
                        struct gf_vset_vector *ret_vector)
{
    struct gf_vector_space space = gf_vset_space(&set->shape);
    struct gf_bytes data = gf_load_bytes(loader);

    ret_vector->data = data.data;
    ret_vector->norm = (float)gf_load_double(loader);
    ret_vector->range = (float)gf_load_double(loader);
    return data.size == gf_vset_vector_size(&set->shape) && !isnan(ret_vector->norm) &&
           isfinite(ret_vector->range) && gf_vector_is_finite(&space, data.data);
}

static bool put_load(struct gf_vset *set, uint32_t number, struct gf_loader *loader)
{
    struct gf_vset_element element = {.name = gf_load_bytes(loader)};
    uint32_t level;

    element.attributes = gf_load_bytes(loader);
    if (!vector_load(set, loader, &element.vector))
        return false;
    level = small_load(loader);
    if (!gf_vset_load(set, number, &element, level))
        return false;
    for (uint32_t layer = 0; layer <= level; layer++)
        if (!links_load(set, number, layer, loader))
            return false;
    return true;
}

static bool operation_load(struct gf_value *draft, uint64_t operation, struct gf_loader *loader)
{
    struct gf_vset *set = draft->pointer;
    uint32_t number;

    if (!set->points)
        return operation == OP_SHAPE && shape_load(set, loader);
    if (operation == OP_POP && gf_vset_count(set) > 0) {
        gf_vset_pop(set);
        return true;
    }
    number = small_load(loader);
    if (operation == OP_LINKS)
        return links_load(set, number, small_load(loader), loader);
    return operation == OP_PUT && put_load(set, number, loader);
}

static void *draft_create(uint64_t hash_seed)
{
    (void)hash_seed;
    return gf_vset_create(NULL);
}

static bool draft_finish(struct gf_loader *loader, struct gf_value *draft)
{
    struct gf_vset *set = draft->pointer;
    uint32_t start = small_load(loader);

    set->puts_count = gf_load_u64(loader);
    return gf_loader_ok(loader) && set->points && gf_points_finish(set->points, start);
}

static bool set_load(struct gf_loader *loader, struct gf_value *ret_value)
{
    struct gf_value draft = {.type = GF_TYPE_VECTOR_SET, .pointer = gf_vset_create(NULL)};
    uint64_t operation = gf_load_u64(loader);

    while (operation != GF_PIECE_END && operation_load(&draft, operation, loader))
        operation = gf_load_u64(loader);
    if (operation != GF_PIECE_END || !draft_finish(loader, &draft)) {
        gf_vset_destroy(draft.pointer, loader->pace);
        return false;
    }
    *ret_value = draft;
    return true;
}

const struct gf_piece_type gf_vset_pieces = {
    .attach = tap_attach,
    .save = piece_save,
    .create = draft_create,
    .load = operation_load,
    .finish = draft_finish,
};

/* ---- the rest of the type -------------------------------------------------------------------- */

static const char *set_encoding_name(const struct gf_object *object)
{
    (void)object;
    return "raw";
}

static void set_free(void *set)
{
    gf_vset_destroy(set, NULL);
}

static bool set_free_slice(void *set, uint64_t budget)
{
    return gf_vset_destroy_slice(set, budget);
}

static void *set_copy(const void *set, struct gf_pace *pace)
{
    return gf_vset_copy(set, pace);
}

/* A dump writes the projection out. */
static uint64_t set_length(const void *value)
{
    const struct gf_vset *set = value;

    return gf_vset_steps(set) + gf_vset_project_steps(&set->shape);
}

static size_t set_memory(const void *set, uint64_t samples, struct gf_pace *pace)
{
    (void)samples;
    (void)pace;
    return gf_vset_memory(set);
}

/* Without the links: an import makes other ones. */
static uint64_t set_digest(const struct gf_object *object, uint64_t seed)
{
    const struct gf_vset *set = gf_object_pointer(object);

#ifdef GF_VERIFY_ENABLED
    gf_vset_check(set);
#endif
    seed = gf_hash64(&set->shape, sizeof(set->shape), seed);
    return gf_hash64(&set->digest, sizeof(set->digest), seed);
}

const struct gf_type gf_vset_type = {
    .name = GF_RDB_VSET_NAME,
    .id = GF_TYPE_VECTOR_SET,
    .encoding_name = set_encoding_name,
    .free = set_free,
    .free_slice = set_free_slice,
    .length = set_length,
    .memory = set_memory,
    .copy = set_copy,
    .digest = set_digest,
    .save = set_save,
    .load = set_load,
};
