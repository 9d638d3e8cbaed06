/* Values that BY and GET name by patterns. */
#include <string.h>

#include "core/alloc.h"
#include "modules/hashes/hashes.h"
#include "modules/keys/sort.h"
#include "modules/keyspace/heap.h"
#include "modules/keyspace/stub.h"
#include "modules/place.h"
#include "modules/strings/strings.h"

/* A pattern in its parts: before and behind the star, and the field of a hash. */
struct parts {
    struct gf_bytes before;
    struct gf_bytes behind;
    struct gf_bytes field; /* size 0: the value of a string is wanted */
};

/* False when there is no star. */
static bool parts_of(struct gf_bytes pattern, struct parts *parts)
{
    const char *end = pattern.data + pattern.size;
    const char *star = pattern.size > 0 ? memchr(pattern.data, '*', pattern.size) : NULL;
    const char *arrow;

    if (star == NULL)
        return false;
    parts->before = (struct gf_bytes){pattern.data, (size_t)(star - pattern.data)};
    parts->behind = (struct gf_bytes){star + 1, (size_t)(end - star - 1)};
    parts->field = GF_BYTES("");
    arrow = memmem(parts->behind.data, parts->behind.size, "->", 2);
    if (arrow != NULL && arrow + 2 < end) {
        parts->behind.size = (size_t)(arrow - parts->behind.data);
        parts->field = (struct gf_bytes){arrow + 2, (size_t)(end - arrow - 2)};
    }
    return true;
}

static struct gf_bytes name_of(const struct parts *parts, struct gf_bytes element, char *room)
{
    memcpy(room, parts->before.data, parts->before.size);
    memcpy(room + parts->before.size, element.data, element.size);
    memcpy(room + parts->before.size + element.size, parts->behind.data, parts->behind.size);
    return (struct gf_bytes){room, parts->before.size + element.size + parts->behind.size};
}

static void value_of_string(const struct gf_object *object, struct gf_sort_value *value)
{
    if (gf_object_type(object) != GF_TYPE_STRING)
        return;
    value->bytes = gf_string_bytes(object, value->text);
    value->found = true;
}

static void value_of_field(struct gf_exec *x, struct gf_bytes key, struct gf_object *object,
                           struct gf_bytes field, struct gf_sort_value *value)
{
    struct gf_hash hash = {.x = x, .key = key, .object = object};
    struct gf_dict_entry entry;

    if (gf_object_type(object) != GF_TYPE_HASH || !gf_hash_get(&hash, field, &entry))
        return;
    value->bytes = gf_packed_text(&entry.value, value->text);
    value->found = true;
}

static void value_of_key(struct gf_exec *x, struct gf_bytes key, const struct parts *parts,
                         struct gf_sort_value *value)
{
    struct gf_place place = gf_place_of(x, x->db, key);
    struct gf_object *object = gf_keyspace_find(place.keyspace, place.hash, place.key, x->now_ms);

    gf_exec_answered(x, key, object != NULL);
    if (object == NULL)
        return;
    if (parts->field.size > 0)
        value_of_field(x, key, object, parts->field, value);
    else
        value_of_string(object, value);
}

bool gf_sort_value_room(struct gf_sort_items *items, size_t size)
{
    gf_free(GF_MEMORY_OTHER, items->room);
    items->room = gf_alloc_try(GF_MEMORY_OTHER, items->longest + size);
    return items->room != NULL;
}

void gf_sort_value_find(struct gf_exec *x, struct gf_bytes pattern, struct gf_bytes element,
                        char *room, struct gf_sort_value *ret_value)
{
    struct parts parts;

    ret_value->found = false;
    if (gf_bytes_equal(pattern, GF_BYTES("#"))) {
        ret_value->bytes = element;
        ret_value->found = true;
        return;
    }
    if (!parts_of(pattern, &parts))
        return;
    value_of_key(x, name_of(&parts, element, room), &parts, ret_value);
}

static bool names_next(struct gf_found_keys *keys, struct gf_bytes *ret_key)
{
    struct gf_sort_names *names = gf_container(keys, struct gf_sort_names, keys);
    struct parts parts;

    while (names->next < names->end) {
        struct gf_bytes element = gf_sort_text(names->items, names->next / names->patterns_count);

        gf_exec_pause(names->x, 1);
        if (parts_of(names->patterns[names->next++ % names->patterns_count], &parts)) {
            *ret_key = name_of(&parts, element, names->items->room);
            return true;
        }
    }
    return false;
}

struct gf_sort_names gf_sort_names_of(struct gf_exec *x, const struct gf_sort_items *items,
                                      const struct gf_bytes *patterns, uint32_t patterns_count,
                                      uint64_t first, uint64_t count)
{
    return (struct gf_sort_names){.keys.next = names_next,
                                  .x = x,
                                  .items = items,
                                  .patterns = patterns,
                                  .patterns_count = patterns_count,
                                  .next = first * patterns_count,
                                  .end = (first + count) * patterns_count};
}

bool gf_sort_values_page_in(struct gf_exec *x, const struct gf_sort_items *items,
                            const struct gf_bytes *patterns, uint32_t patterns_count,
                            uint64_t first, uint64_t count)
{
    const struct gf_heap *heap = gf_keyspace_context_of(x->keyspace)->heap;
    struct gf_sort_names names = gf_sort_names_of(x, items, patterns, patterns_count, first, count);

    return !heap || !heap->stubs || !heap->stubs->page_in || heap->stubs->page_in(x, &names.keys);
}
