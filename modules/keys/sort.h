/* What the files of SORT share.
 *
 * Nothing is changed until the order is known. Elements are copied first, so that all of this does
 * not depend on how a list, a set or a sorted set keeps them.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/bytes.h"
#include "modules/keyspace/object.h"
#include "modules/keyspace/stub.h"
#include "modules/module.h"
#include "modules/shapes/packed.h"
#include "modules/shapes/rows.h"

/* What a request asks for. */
struct gf_sort_order {
    struct gf_bytes by; /* pattern; size 0: elements are their own weights */
    bool unsorted;      /* BY without a star */
    bool descending;
    bool alpha;
    int64_t limit_start;
    int64_t limit_count; /* negative: to the end */
};

/* One element. Texts are in gf_sort_items.texts. */
struct gf_sort_item {
    struct gf_bytes text;
    union {
        double score;
        struct gf_bytes weight; /* data NULL: there is none, which comes before all others */
    };
};

struct gf_sort_text;

struct gf_sort_items {
    struct gf_rows rows;        /* of struct gf_sort_item; owned */
    struct gf_sort_text *texts; /* chunks of them, the one that is being filled first; owned */
    size_t longest;             /* bytes of an element */
    char *room;           /* for the name of a key that a pattern makes of an element; owned */
    struct gf_pace *pace; /* borrowed; or NULL */
};

static inline struct gf_bytes gf_sort_text(const struct gf_sort_items *items, uint64_t index)
{
    return ((const struct gf_sort_item *)gf_rows_at(&items->rows, index))->text;
}

/* gf_sort_items_deinit - may pause. */
void gf_sort_items_deinit(struct gf_sort_items *items);

/* gf_sort_items_add - false when there is no memory. May pause. */
bool gf_sort_items_add(struct gf_sort_items *items, struct gf_bytes text);

/* gf_sort_items_load - elements of a collection, in its own order.
 *
 * object     a list, set or sorted set; or NULL
 * order      of lists and sorted sets that are not to be sorted: only the range in it is loaded
 * ret_first  of the items, where the range begins; they may be more or fewer than it asks for
 * ret_count  how many from there on
 * Returns    false when there is no memory
 */
bool gf_sort_items_load(struct gf_exec *x, struct gf_object *object,
                        const struct gf_sort_order *order, struct gf_sort_items *items,
                        uint64_t *ret_first, uint64_t *ret_count);

enum gf_sort_result {
    GF_SORT_OK,
    GF_SORT_NOT_NUMBERS, /* a weight is no number */
    GF_SORT_NO_MEMORY,
};

/* gf_sort_items_sort - finds their weights and sorts them.
 *
 */
enum gf_sort_result gf_sort_items_sort(struct gf_exec *x, struct gf_sort_items *items,
                                       const struct gf_sort_order *order);

/* A value that a pattern names. */
struct gf_sort_value {
    bool found;
    struct gf_bytes bytes; /* good until anything changes */
    char text[GF_PACKED_TEXT_MAX];
};

/* gf_sort_value_room - makes room in `items` for the names that patterns of up to `size` bytes make
 * of its elements. False when there is no memory. */
bool gf_sort_value_room(struct gf_sort_items *items, size_t size);

/* gf_sort_value_find - what `pattern` names for an element: the value of the key that it is with
 * the element for its first star; with "->field" behind the star, that field of it; "#" is the
 * element itself.
 *
 * room       of gf_sort_value_room
 */
void gf_sort_value_find(struct gf_exec *x, struct gf_bytes pattern, struct gf_bytes element,
                        char *room, struct gf_sort_value *ret_value);

/* gf_sort_values_page_in - before gf_sort_value_find is called with these patterns for `count`
 * items from `first` on: reads those values that are on disk. False when there is no memory. */
bool gf_sort_values_page_in(struct gf_exec *x, const struct gf_sort_items *items,
                            const struct gf_bytes *patterns, uint32_t patterns_count,
                            uint64_t first, uint64_t count);

/* Goes through the names that each pattern makes of each of some items. */
struct gf_sort_names {
    struct gf_found_keys keys;
    struct gf_exec *x;
    const struct gf_sort_items *items;
    const struct gf_bytes *patterns;
    uint32_t patterns_count;
    uint64_t next, end; /* item * patterns_count + pattern */
};

/* gf_sort_names_of - for `count` items from `first` on. */
struct gf_sort_names gf_sort_names_of(struct gf_exec *x, const struct gf_sort_items *items,
                                      const struct gf_bytes *patterns, uint32_t patterns_count,
                                      uint64_t first, uint64_t count);

/* ---- for a server that locks only the keys that a SORT may use ---- */

/* gf_sort_has_patterns - it is SORT or SORT_RO, and uses keys that it does not name. */
bool gf_sort_has_patterns(const struct gf_command *command, const struct gf_bytes *words,
                          uint32_t count);

/* gf_sort_keys_visit - visits all keys that its patterns can name, whatever the order will be.
 *
 * x          has `command`, `args`, a `reply` that is discarded, and a `pace`
 * object     of the key that is sorted; or NULL
 * visit      may pause. false: no more
 * Returns    false: the keys are more than `count_max`, there is no memory, or `visit` said so
 */
bool gf_sort_keys_visit(struct gf_exec *x, struct gf_object *object, uint64_t count_max,
                        bool (*visit)(void *context, struct gf_bytes key), void *context);
