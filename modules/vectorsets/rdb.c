/* See rdb.h. Each side takes the other's graph: building one costs many times as much. */
#include "modules/vectorsets/rdb.h"

#include "core/error.h"
#include "core/reserve.h"
#include "modules/streams/id_tree.h"
#include "modules/vectorsets/quantize.h"

#define FREED_COUNT 4096u /* ids, between two pauses */

static void layer_write(const struct gf_rdb_vset_writer *writer, const struct gf_vset *set,
                        uint32_t number, uint32_t layer_number)
{
    struct gf_bytes bytes = gf_points_links(set->points, number, layer_number);
    const struct gf_point_link *links = (const void *)bytes.data;
    uint32_t ids[2 * GF_VECTORS_M_MAX];
    struct gf_rdb_vset_layer layer = {.number = layer_number, .ids = ids};

    for (; layer.count < bytes.size / sizeof(*links); layer.count++)
        ids[layer.count] = links[layer.count].number;
    if (layer.count > 0)
        layer.farthest = gf_vset_distance(&set->shape, gf_vset_at(set, number).vector,
                                          gf_vset_at(set, ids[layer.count - 1]).vector);
    gf_rdb_vset_write_layer(writer, &layer);
}

static void element_write(const struct gf_rdb_vset_writer *writer, const struct gf_vset *set,
                          uint32_t number)
{
    struct gf_vset_element element = gf_vset_at(set, number);
    struct gf_rdb_vector vector = {.shape = set->shape, .vector = element.vector};
    struct gf_rdb_element view = {
        .text = element.name, .value = element.attributes, .vector = &vector};
    struct gf_rdb_vset_node node = {.id = number, .level = gf_points_at(set->points, number).level};

    for (uint32_t layer = 0; layer <= node.level; layer++)
        node.links_count += (uint32_t)(gf_points_links(set->points, number, layer).size /
                                       sizeof(struct gf_point_link));
    gf_rdb_vset_write_begin(writer, &view, node);
    for (uint32_t layer = 0; layer <= node.level; layer++)
        layer_write(writer, set, number, layer);
    gf_rdb_vset_write_end(writer, element.vector);
}

uint32_t gf_vset_rdb_write(const struct gf_vset *set, struct gf_chain *chain, struct gf_pace *pace)
{
    struct gf_rdb_vset_writer writer = {.chain = chain,
                                        .pace = pace,
                                        .shape = set->shape,
                                        .has_attributes = set->attributes_count > 0};
    size_t projection_size = sizeof(float) * set->shape.dim * set->shape.input_dim;

    if (gf_reserve_is_capped() && !gf_reserve_promise(projection_size, 0))
        return 0;
    gf_rdb_vset_write_head(&writer, gf_vset_count(set));
    for (uint32_t number = 1; number <= gf_vset_count(set); number++)
        element_write(&writer, set, number);
    gf_rdb_module_write_end(chain);
    return GF_RDB_VERSION_MODULE;
}

struct build {
    struct gf_rdb_cursor *cursor;
    struct gf_vset *set;
    struct gf_buf room;      /* for a vector that is cleaned */
    struct gf_id_tree known; /* struct known, for the elements so far */
};

struct known {
    struct gf_id id; /* id.ms is the element's id in the dump */
    uint32_t number;
};

/* A dump has each link at both of its ends. It is made when the later end comes. */
static bool node_add(struct build *build, const struct gf_vset_element *element,
                     const struct gf_rdb_vector *node)
{
    struct gf_pace *pace = build->cursor->pace;
    struct gf_id id = {.ms = node->id};

    if (gf_id_tree_find(&build->known, id) ||
        !gf_vset_add_unlinked(build->set, element, node->level, pace))
        return false;
    for (size_t i = 0; i < node->links_count; i++) {
        const struct known *other =
            gf_id_tree_find(&build->known, (struct gf_id){.ms = node->links[i].id});

        if (other)
            gf_points_link(build->set->points, other->number, node->links[i].layer, pace);
        gf_pace_step(pace, 2);
    }
    ((struct known *)gf_id_tree_add(&build->known, id))->number = gf_vset_count(build->set);
    return true;
}

static bool element_put(struct build *build, const struct gf_rdb_element *from)
{
    const struct gf_vset_shape *shape = &from->vector->shape;
    struct gf_vset_element element = {from->text, from->value, from->vector->vector};

    if (!build->set)
        build->set = gf_vset_create(shape);
    build->room.size = 0;
    if (gf_vset_find(build->set, element.name) ||
        gf_buf_append(&build->room,
                      (struct gf_bytes){element.vector.data, gf_vset_vector_size(shape)}) != GF_OK)
        return false;
    gf_vset_clean(shape, build->room.data);
    element.vector.data = build->room.data;
    if (from->vector->has_node)
        return node_add(build, &element, from->vector);
    return gf_vset_put(build->set, &element, GF_VSET_EF_DEFAULT, build->cursor->pace) != 0;
}

static void element_add(void *context, const struct gf_rdb_element *element)
{
    struct build *build = context;

    if (!element_put(build, element))
        gf_rdb_fail(build->cursor, "a duplicate, or no memory");
}

struct gf_vset *gf_vset_rdb_read(struct gf_rdb_reader *reader)
{
    struct build build = {.cursor = &reader->cursor};

    gf_id_tree_init(&build.known, sizeof(struct known));
    gf_rdb_elements_read(reader, element_add, &build);
    while (!gf_id_tree_clear_slice(&build.known, &(uint64_t){FREED_COUNT}))
        gf_pace_step(build.cursor->pace, 64);
    gf_buf_deinit(&build.room);
    if (!build.set || gf_rdb_ok(build.cursor))
        return build.set;
    gf_vset_destroy(build.set, build.cursor->pace);
    return NULL;
}
