/* See change.h.
 *
 * Edits that move little are made in place, without a pause. All others make a new block, which
 * takes the old one's place at the end. So nobody ever sees half a change.
 */
#include "modules/json/change.h"

#include "core/alloc.h"
#include "modules/keyspace/annex.h"
#include "modules/keyspace/observer.h"
#include "modules/keyspace/pieces.h"
#include "modules/shapes/block.h"
#include "modules/shapes/rows.h"
#include "modules/store.h"
#include "modules/strings/strings.h"

#define MOVE_SIZE_MAX (1u << 20) /* bytes that an edit in place may move: some 50 microseconds */
#define SERIES_SIZE_MIN 8192u
#define SERIES_PARTS 8u /* a series adds and removes at most this part of its document */
#define SAVED 0         /* index of gf_tap.cursor, as for a string: the bytes that were saved */

bool gf_json_edit(struct gf_json_call *call, struct gf_doc_edit edit)
{
    struct gf_doc_edit *added = gf_doc_output_extend(&call->edits, sizeof(edit));

    if (added)
        *added = edit;
    return gf_budget_step(&call->budget, 1);
}

bool gf_json_replace(struct gf_json_call *call, struct gf_doc_node node, size_t offset)
{
    return gf_json_edit(call,
                        (struct gf_doc_edit){.node = node,
                                             .action = GF_DOC_REPLACE,
                                             .offset = (uint32_t)offset,
                                             .size = (uint32_t)(call->values.buf.size - offset)});
}

static struct gf_doc_edit *list_of(const struct gf_json_call *call)
{
    return (void *)call->edits.buf.data;
}

static struct gf_doc_edits edits_of(const struct gf_json_call *call)
{
    return (struct gf_doc_edits){.list = list_of(call),
                                 .count = gf_json_edits_count(call),
                                 .bytes = call->values.buf.data,
                                 .depth = call->values_depth};
}

bool gf_json_size_fits(struct gf_json_call *call, size_t size)
{
    if (size <= call->document.size)
        return true;
    if (size > gf_json_size_max(call) || size > GF_DOC_SIZE_MAX)
        return gf_json_fail(call, "ERR the document would be larger than proto-max-bulk-len");
    return gf_exec_has_room(call->x, size) || gf_json_fail_memory(call);
}

/* ---- into a new block ------------------------------------------------------------------------ */

static int edit_compare(const void *context, const void *a, const void *b)
{
    const char *left = gf_doc_start(((const struct gf_doc_edit *)a)->node);
    const char *right = gf_doc_start(((const struct gf_doc_edit *)b)->node);

    (void)context;
    return (left > right) - (left < right);
}

static void edits_sort(struct gf_json_call *call)
{
    struct gf_rows rows = {.size = sizeof(struct gf_doc_edit)};
    struct gf_doc_edit *list = list_of(call);

    for (size_t i = 0; i < gf_json_edits_count(call) && gf_budget_step(&call->budget, 1); i++) {
        struct gf_doc_edit *row = gf_rows_add(&rows);

        if (row)
            *row = list[i];
        else
            gf_json_fail_memory(call);
    }
    if (gf_json_is_ok(call) && !gf_rows_sort(&rows, edit_compare, NULL, call->budget.pace))
        gf_json_fail_memory(call);
    for (size_t i = 0; i < rows.count && gf_budget_step(&call->budget, 1); i++)
        list[i] = *(struct gf_doc_edit *)gf_rows_at(&rows, i);
    gf_rows_deinit(&rows, call->budget.pace);
}

static void edits_order(struct gf_json_call *call)
{
    const struct gf_doc_edit *list = list_of(call);

    for (size_t i = 1; i < gf_json_edits_count(call); i++) {
        if (edit_compare(NULL, &list[i - 1], &list[i]) > 0) {
            edits_sort(call);
            return;
        }
        gf_exec_pause(call->x, 1);
    }
}

/* The size after ordered edits, but for heads, removed names and trimmed elements. */
static size_t size_estimate(struct gf_json_call *call)
{
    const struct gf_doc_edit *edit = list_of(call);
    const char *reached = call->document.data;
    size_t size = call->document.size;

    for (size_t left = gf_json_edits_count(call); left > 0; left--, edit++) {
        bool drops_node = edit->action == GF_DOC_REPLACE || edit->action == GF_DOC_REMOVE;

        gf_exec_pause(call->x, 1);
        if (gf_doc_start(edit->node) < reached)
            continue;
        size = size + edit->size - (drops_node ? edit->node.head_size + edit->node.size : 0);
        reached = drops_node ? gf_doc_end(edit->node) : gf_doc_start(edit->node) + 1;
    }
    return size;
}

/* `splice` is the plan for the only edit; or NULL. */
static size_t block_write(struct gf_json_call *call, const struct gf_doc_splice *splice,
                          struct gf_doc_output *out)
{
    size_t done_count = 1;
    size_t size;

    edits_order(call);
    size = size_estimate(call);
    if (!gf_json_size_fits(call, size))
        return 0;
    if (call->budget.bytes_left < 2 * size) /* the document has limits of its own */
        call->budget.bytes_left = 2 * size;
    gf_json_reserve(out, size);
    if (splice)
        gf_doc_splice_copy(splice, call->document, out);
    else
        done_count = gf_doc_edit(out, gf_doc_root(call->document), edits_of(call));
    if (done_count == 0)
        gf_json_fail(call, "ERR recursion limit exceeded");
    return gf_json_is_ok(call) ? done_count : 0;
}

static bool splice_plan(struct gf_json_call *call, struct gf_doc_splice *splice,
                        struct gf_doc_output *room)
{
    return gf_doc_splice_plan(splice, gf_doc_root(call->document), edits_of(call), &call->tables,
                              room);
}

size_t gf_json_rebuild(struct gf_json_call *call, struct gf_doc_output *out)
{
    struct gf_doc_output room = {.budget = &call->budget};
    struct gf_doc_splice splice;
    size_t done_count = block_write(call, splice_plan(call, &splice, &room) ? &splice : NULL, out);

    gf_doc_output_deinit(&room);
    return done_count;
}

/* Returns the new object, or NULL. */
static struct gf_object *block_store(struct gf_json_call *call, struct gf_doc_output *out)
{
    struct gf_value value = {.type = GF_TYPE_JSON, .bytes = gf_doc_output_bytes(out)};
    const struct gf_place *place = &call->place;
    struct gf_exec *x = call->x;
    struct gf_object *object = NULL;

    if (!out->is_on_heap)
        return gf_keyspace_put(place->keyspace, place->hash, place->key, &value, GF_KEEP_EXPIRE,
                               x->now_ms);
    if (!gf_doc_output_take(out, &value.bytes))
        return NULL;
    if (!x->pace.pause || gf_exec_may_store(x, place->key, &value))
        object = gf_keyspace_give(place->keyspace, place->hash, place->key, &value, GF_KEEP_EXPIRE,
                                  x->now_ms);
    gf_free(GF_MEMORY_DATA, (char *)value.bytes.data); /* NULL if it was given */
    return object;
}

bool gf_json_store(struct gf_json_call *call, struct gf_doc_output *out, const char *event)
{
    if (!gf_json_is_ok(call) || !gf_json_size_fits(call, out->buf.size))
        return false;
    call->object = block_store(call, out);
    if (!call->object)
        return gf_json_fail_memory(call);
    gf_exec_changed(call->x, call->x->db, call->place.key, GF_EVENT_MODULE, event);
    return true;
}

/* ---- in place -------------------------------------------------------------------------------- */

static size_t size_after(const struct gf_json_call *call, const struct gf_doc_splice *splice)
{
    return call->document.size - splice->old_size + splice->bytes.size;
}

static size_t capacity_of(const struct gf_object *object)
{
    return object->flags & GF_OBJECT_BLOCK ? gf_alloc_size(gf_object_block(object).data)
                                           : gf_object_block_size(object);
}

/* A document that has shrunk much gets a new block, which frees the rest. So does one that
 * goes to the log, which takes only a new block in pieces. */
static bool suits_in_place(const struct gf_json_call *call, const struct gf_doc_splice *splice)
{
    size_t size = size_after(call, splice);

    if (gf_exec_is_inexact(call->x))
        return false;
    if (size == call->document.size)
        return splice->bytes.size <= MOVE_SIZE_MAX;
    return size - splice->offset <= MOVE_SIZE_MAX &&
           (size > call->document.size || 2 * size >= capacity_of(call->object));
}

/* Gives the range its new size, and returns the document's bytes; or NULL. A document that is being
 * saved in pieces keeps its tap unless it shrinks below what was saved. */
static char *range_resize(struct gf_json_call *call, const struct gf_doc_splice *splice)
{
    struct gf_block block = gf_block_of(call->place.keyspace, call->place.hash, call->object);
    size_t tail_size = block.size - splice->offset - splice->old_size;
    size_t size = size_after(call, splice);
    const struct gf_tap *tap = gf_tap_of(block.keyspace, block.object);

    if (tap && size != block.size && size >= tap->cursor[SAVED]) {
        block.object =
            gf_keyspace_grow_tapped(block.keyspace, block.hash, block.object, size, &block.data);
        if (!block.object)
            return NULL;
        memmove(block.data + size - tail_size, block.data + block.size - tail_size, tail_size);
    } else if (!gf_block_splice(&block, splice->offset, splice->old_size, splice->bytes.size)) {
        return NULL;
    }
    call->object = block.object;
    return block.data;
}

static void tap_tell(struct gf_json_call *call, const struct gf_doc_splice *splice,
                     const char *data)
{
    struct gf_exec x = {.keyspace = call->place.keyspace}; /* call->x has that of the first key */
    struct gf_bytes key = call->place.key;
    size_t size = size_after(call, splice);

    gf_string_edited(&x, key, data, splice->offset,
                     size == call->document.size ? splice->bytes.size : size - splice->offset);
    for (uint32_t i = 0; i < splice->heads_count; i++)
        gf_string_edited(&x, key, data, splice->heads[i].offset, splice->heads[i].size);
}

/* False without memory. */
static bool splice_write(struct gf_json_call *call, const struct gf_doc_splice *splice)
{
    char *data = range_resize(call, splice);

    if (!data)
        return false;
    memcpy(data + splice->offset, splice->bytes.data, splice->bytes.size);
    gf_doc_splice_mend(splice, data);
    tap_tell(call, splice, data);
    return true;
}

static bool splice_apply(struct gf_json_call *call, const struct gf_doc_splice *splice,
                         const char *event)
{
    if (!gf_json_size_fits(call, size_after(call, splice)))
        return false;
    if (!splice_write(call, splice))
        return gf_json_fail_memory(call);
    gf_keyspace_changed(call->place.keyspace, call->object);
    gf_exec_changed(call->x, call->x->db, call->place.key, GF_EVENT_MODULE, event);
    return true;
}

static size_t block_replace(struct gf_json_call *call, const struct gf_doc_splice *splice,
                            const char *event)
{
    char room[GF_JSON_ROOM_SIZE];
    struct gf_doc_output out = gf_doc_output_in(room, sizeof(room), &call->budget);
    size_t done_count = block_write(call, splice, &out);
    bool is_stored = gf_json_store(call, &out, event);

    gf_doc_output_deinit(&out);
    return is_stored ? done_count : 0;
}

/* A new block of a document that shrinks is to free memory, so it gets no tables. */
static bool splice_commit(struct gf_json_call *call, const struct gf_doc_splice *splice,
                          const char *event)
{
    bool is_in_place = suits_in_place(call, splice);
    struct gf_annex *tables = NULL;
    bool is_done;

    /* A trial that cannot pay for the copy ends here, while the key still has its tables. */
    if (!is_in_place && !gf_budget_step(&call->budget, call->document.size / GF_PACE_STEP_SIZE))
        return false;
    if (is_in_place || splice->bytes.size >= splice->old_size)
        tables =
            gf_doc_tables_take(call->object, (struct gf_doc_splices){splice, 1}, call->budget.pace);
    is_done = is_in_place ? splice_apply(call, splice, event) : block_replace(call, splice, event);
    if (is_done)
        gf_object_set_annexes(call->object, tables);
    else
        gf_annexes_free(tables);
    return is_done;
}

/* ---- several edits in place ------------------------------------------------------------------ */

/* In bytes. */
struct series_cost {
    size_t added, removed, moved;
};

static struct series_cost series_cost(struct gf_doc_splices splices, size_t size)
{
    struct series_cost cost = {0};

    for (const struct gf_doc_splice *it = splices.list; it < splices.list + splices.count; it++) {
        size = size - it->old_size + it->bytes.size;
        if (it->bytes.size > it->old_size)
            cost.added += it->bytes.size - it->old_size;
        else
            cost.removed += it->old_size - it->bytes.size;
        cost.moved += it->bytes.size == it->old_size ? it->old_size : size - it->offset;
    }
    return cost;
}

/* Grows the block and takes the growth back. A block that stays half full keeps its capacity. */
static bool block_reserve(struct gf_json_call *call, size_t size)
{
    const struct gf_place *place = &call->place;
    struct gf_annex *tables = gf_object_annexes(call->object);
    struct gf_object *grown;
    char *data;

    gf_object_set_annexes(call->object, NULL);
    grown = gf_keyspace_grow_tapped(place->keyspace, place->hash, call->object, size, &data);
    if (grown) {
        call->object = gf_keyspace_grow_tapped(place->keyspace, place->hash, grown,
                                               call->document.size, &data);
        GF_ASSERT(call->object == grown);
        call->document.data = data;
    }
    gf_object_set_annexes(call->object, tables);
    return grown || gf_json_fail_memory(call);
}

bool gf_json_suits_series(const struct gf_json_call *call)
{
    return call->object && (call->object->flags & GF_OBJECT_BLOCK) &&
           call->document.size >= SERIES_SIZE_MIN && !gf_exec_is_inexact(call->x);
}

bool gf_json_series_add(struct gf_json_call *call, struct gf_doc_series *series)
{
    return gf_doc_series_add(series, gf_doc_root(call->document), edits_of(call), &call->tables);
}

bool gf_json_series_prepare(struct gf_json_call *call, struct gf_doc_series *series)
{
    size_t size = call->document.size, capacity = capacity_of(call->object);
    struct series_cost cost;

    GF_ASSERT(gf_json_suits_series(call));
    if (!gf_doc_series_close(series, gf_doc_root(call->document)))
        return false;
    cost = series_cost(gf_doc_series_splices(series), size);
    if (cost.moved > MOVE_SIZE_MAX || cost.added + cost.removed > size / SERIES_PARTS ||
        2 * (size - cost.removed) < capacity)
        return false;
    return gf_budget_step(&call->budget, cost.moved / GF_PACE_STEP_SIZE) &&
           gf_json_size_fits(call, size + cost.added - cost.removed) &&
           (size + cost.added <= capacity || block_reserve(call, size + cost.added));
}

void gf_json_series_apply(struct gf_json_call *call, const struct gf_doc_series *series)
{
    struct gf_doc_splices splices = gf_doc_series_splices(series);
    struct series_cost cost = series_cost(splices, gf_object_bytes(call->object).size);
    struct gf_annex *tables = gf_doc_tables_take(call->object, splices, call->budget.pace);

    gf_pace_step(call->budget.pace, (uint32_t)(splices.count + cost.moved / GF_PACE_STEP_SIZE));
    for (size_t i = 0; i < splices.count; i++) {
        bool has_room;

        call->document = gf_object_bytes(call->object);
        has_room = splice_write(call, &splices.list[i]);
        GF_ASSERT(has_room);
    }
    gf_object_set_annexes(call->object, tables);
    gf_keyspace_changed(call->place.keyspace, call->object);
}

static size_t series_commit(struct gf_json_call *call, const char *event)
{
    struct gf_doc_series series;
    bool is_prepared;

    gf_doc_series_init(&series, &call->budget);
    is_prepared = gf_json_series_add(call, &series) && gf_json_series_prepare(call, &series);
    if (is_prepared)
        gf_json_series_apply(call, &series);
    gf_doc_series_deinit(&series);
    if (!is_prepared)
        return gf_json_is_ok(call) ? block_replace(call, NULL, event) : 0;
    gf_exec_changed(call->x, call->x->db, call->place.key, GF_EVENT_MODULE, event);
    return gf_json_edits_count(call);
}

/* Several edits of a singular path come from a patch. Other paths pass over much anyway. */
size_t gf_json_commit(struct gf_json_call *call, const char *event)
{
    char bytes[GF_JSON_ROOM_SIZE];
    struct gf_doc_output room = gf_doc_output_in(bytes, sizeof(bytes), &call->budget);
    struct gf_doc_splice splice;
    size_t done_count;

    if (gf_json_edits_count(call) == 0 || !gf_json_is_ok(call))
        return 0;
    if (gf_json_edits_count(call) > 1 && call->path.is_singular && gf_json_suits_series(call))
        return series_commit(call, event);
    done_count = splice_plan(call, &splice, &room) ? splice_commit(call, &splice, event)
                                                   : block_replace(call, NULL, event);
    gf_doc_output_deinit(&room);
    return done_count;
}
