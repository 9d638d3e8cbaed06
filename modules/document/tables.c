/* See tables.h.
 *
 *     name --hash--> slot --> entry --> the member's offset from the start of its object
 *
 * Entries ascend, so a splice moves only those behind it, and no slot. The entry of a removed
 * member points at the next member. That is harmless, because a search compares the name. At the
 * end such entries are dropped, but their slots stay taken, so the capacity shrinks with them.
 */
#include "modules/document/tables.h"

#include "core/alloc_paced.h"
#include "core/hash.h"
#include "modules/document/splice.h"
#include "modules/keyspace/annex.h"
#include "modules/keyspace/object.h"

#define MEMBERS_MIN 256u    /* fewer are passed over in a microsecond or two */
#define TABLES_MAX 16u      /* of one document; the one that was not written for longest goes */
#define NAME_SIZE_MAX 4096u /* longer names get no slot */
#define COVER_PARTS 4u
#define COVER_SIZE_MIN 256u
#define COVER_STEPS 2u /* for a member */
#define MOVES_PER_STEP 64u

struct table {
    struct gf_annex annex;
    uint32_t start; /* of the object, in the block */
    uint32_t count; /* of entries; entries[count] is where the covered members end */
    uint32_t capacity;
    uint32_t slots_count;
    uint32_t *slots; /* behind the entries; 1 + the index of an entry, or 0 */
    uint32_t entries[];
};

/* ---- one table ------------------------------------------------------------------------------- */

/* NULL without memory, or if the budget has ended. */
static struct table *table_create(struct gf_doc_node object, uint32_t start,
                                  struct gf_budget *budget)
{
    uint32_t capacity = gf_doc_count(object) / 2 * 3;
    uint32_t slots_count = capacity / 2 * 3;
    size_t size = sizeof(struct table) + ((size_t)capacity + 1 + slots_count) * sizeof(uint32_t);
    struct table *table = gf_budget_step(budget, size / GF_PACE_STEP_SIZE)
                              ? gf_alloc_zero_paced(GF_MEMORY_DATA, size, budget->pace)
                              : NULL;

    if (!table)
        return NULL;
    table->start = start;
    table->capacity = capacity;
    table->slots_count = slots_count;
    table->slots = table->entries + capacity + 1;
    table->entries[0] = object.head_size;
    return table;
}

/* The slot with this name, or the free slot for it. The table's address seeds the hash, so that a
 * client cannot choose names that collide. */
static uint32_t *slot_find(const struct table *table, struct gf_doc_node object,
                           struct gf_bytes name)
{
    uint32_t at = (uint32_t)gf_hash64(name.data, name.size, (uintptr_t)table) % table->slots_count;
    const char *start = gf_doc_start(object);

    for (; table->slots[at] != 0; at = (at + 1) % table->slots_count) {
        uint32_t entry = table->slots[at] - 1;

        if (entry < table->count &&
            gf_bytes_equal(gf_doc_string(gf_doc_at(start + table->entries[entry])), name))
            break;
    }
    return &table->slots[at];
}

/* The members that are not covered, as an object without a head. */
static struct gf_doc_node rest_of(const struct table *table, struct gf_doc_node object)
{
    uint32_t covered_size = table->entries[table->count] - object.head_size;

    GF_ASSERT(covered_size <= object.size);
    object.body += covered_size;
    object.size -= covered_size;
    return object;
}

/* If the name has a slot already, that is of a removed member, and is used again. */
static void table_cover(struct table *table, struct gf_doc_node object, struct gf_budget *budget)
{
    struct gf_doc_node rest = rest_of(table, object);
    struct gf_doc_walk walk = gf_doc_walk_of(rest);

    while (table->count < table->capacity &&
           walk.at - rest.body < COVER_SIZE_MIN + rest.size / COVER_PARTS && gf_doc_next(&walk) &&
           gf_budget_step(budget, COVER_STEPS + walk.name.size / GF_PACE_STEP_SIZE)) {
        if (walk.name.size <= NAME_SIZE_MAX)
            *slot_find(table, object, walk.name) = table->count + 1;
        table->entries[++table->count] = (uint32_t)(walk.at - gf_doc_start(object));
    }
}

/* How many entries are below `offset`. The end of the covered members counts as one. */
static uint32_t entries_below(const struct table *table, size_t offset)
{
    uint32_t low = 0;

    for (uint32_t high = table->count + 1; low < high;) {
        uint32_t middle = low + (high - low) / 2;

        if (table->entries[middle] < offset)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* ---- the tables of a document ---------------------------------------------------------------- */

/* False if the node can have no table. */
static bool start_find(const struct gf_doc_tables *tables, struct gf_doc_node node,
                       uint32_t *ret_start)
{
    struct gf_bytes block;
    uintptr_t start;

    if (!tables || !tables->owner || !(tables->owner->flags & GF_OBJECT_BLOCK) ||
        node.kind != GF_DOC_OBJECT || node.size < MEMBERS_MIN || gf_doc_count(node) < MEMBERS_MIN)
        return false;
    block = gf_object_bytes(tables->owner);
    start = (uintptr_t)gf_doc_start(node) - (uintptr_t)block.data;
    *ret_start = (uint32_t)start;
    return start < block.size;
}

static const struct table *table_find(const struct gf_doc_tables *tables, struct gf_doc_node object)
{
    uint32_t start;
    struct gf_annex *annex =
        start_find(tables, object, &start) ? gf_object_annexes(tables->owner) : NULL;

    while (annex && ((struct table *)annex)->start != start)
        annex = annex->next;
    return (struct table *)annex;
}

/* Takes off the table with this start; or else the last one of a full list; or none. */
static struct table *table_unlink(struct gf_object *owner, uint32_t start)
{
    struct gf_annex *first = gf_object_annexes(owner);
    struct gf_annex **link = &first;
    struct table *table;

    for (uint32_t i = 1; i < TABLES_MAX && *link && ((struct table *)*link)->start != start; i++)
        link = &(*link)->next;
    table = (struct table *)*link;
    if (table)
        *link = table->annex.next;
    gf_object_set_annexes(owner, first);
    return table;
}

/* A full table is begun anew, which also drops the entries of removed members. */
static void table_grow(struct gf_object *owner, struct gf_doc_node object, uint32_t start,
                       struct gf_budget *budget)
{
    struct table *table = table_unlink(owner, start);

    if (!table || table->start != start || table->count == table->capacity) {
        gf_free(GF_MEMORY_DATA, table);
        table = table_create(object, start, budget);
    }
    if (!table)
        return;
    table_cover(table, object, budget);
    table->annex.next = gf_object_annexes(owner);
    gf_object_set_annexes(owner, &table->annex);
}

bool gf_doc_tables_member(const struct gf_doc_tables *tables, struct gf_doc_node object,
                          struct gf_bytes name, struct gf_budget *budget,
                          struct gf_doc_node *ret_node)
{
    const struct table *table = NULL;
    uint32_t start, slot;

    if (start_find(tables, object, &start) && name.size <= NAME_SIZE_MAX) {
        if (tables->may_grow)
            table_grow(tables->owner, object, start, budget);
        table = table_find(tables, object);
    }
    if (!table)
        return gf_doc_member(object, name, budget, ret_node);
    slot = *slot_find(table, object, name);
    if (slot == 0)
        return gf_doc_member(rest_of(table, object), name, budget, ret_node);
    *ret_node = gf_doc_at(gf_doc_end(gf_doc_at(gf_doc_start(object) + table->entries[slot - 1])));
    return true;
}

bool gf_doc_tables_serve(const struct gf_doc_tables *tables, struct gf_doc_node object)
{
    uint32_t start;

    return gf_doc_count(object) < MEMBERS_MIN ||
           (start_find(tables, object, &start) && tables->may_grow);
}

const char *gf_doc_tables_seek(const struct gf_doc_tables *tables, struct gf_doc_node container,
                               const char *at)
{
    const struct table *table = table_find(tables, container);
    const char *start = gf_doc_start(container);

    GF_ASSERT(at >= container.body);
    if (!table)
        return container.body;
    return start + table->entries[entries_below(table, (size_t)(at - start) + 1) - 1];
}

/* ---- following a splice ---------------------------------------------------------------------- */

static bool is_within_member(const struct table *table, const struct gf_doc_splice *splice)
{
    for (uint32_t i = 0; i + 1 < splice->heads_count; i++) {
        if (splice->heads[i].offset == table->start)
            return true;
    }
    return false;
}

/* The inner loop has a fixed length, so that the compiler makes vector instructions of it. */
static void entries_move(struct table *table, uint32_t first, uint32_t growth, struct gf_pace *pace)
{
    uint32_t *at = table->entries + first;
    const uint32_t *end = table->entries + table->count + 1;

    for (; end - at >= MOVES_PER_STEP; at += MOVES_PER_STEP) {
        for (size_t i = 0; i < MOVES_PER_STEP; i++)
            at[i] += growth;
        gf_pace_step(pace, 1);
    }
    while (at < end)
        *at++ += growth;
}

static void entries_trim(struct table *table)
{
    uint32_t count = entries_below(table, table->entries[table->count]);

    table->capacity -= table->count - count;
    table->count = count;
}

/* Returns false if the splice replaces or removes the object. */
static bool table_follow(struct table *table, const struct gf_doc_splice *splice,
                         struct gf_pace *pace)
{
    uint32_t growth = (uint32_t)(splice->bytes.size - splice->old_size); /* modulo 2^32 */
    size_t moved;

    if (splice->offset <= table->start) {
        bool stays = splice->offset + splice->old_size <= table->start;

        table->start += growth;
        return stays;
    }
    if (growth == 0)
        return true;
    /* An entry at the splice itself moves only if the member before it grows at its end. */
    moved = splice->offset - table->start + !is_within_member(table, splice);
    entries_move(table, entries_below(table, moved), growth, pace);
    if (splice->bytes.size == 0)
        entries_trim(table);
    return true;
}

struct gf_annex *gf_doc_tables_take(struct gf_object *owner, struct gf_doc_splices splices,
                                    struct gf_pace *pace)
{
    struct gf_annex *first = gf_object_annexes(owner);

    gf_object_set_annexes(owner, NULL);
    for (struct gf_annex **link = &first; *link;) {
        struct gf_annex *annex = *link;
        bool stays = true;

        for (size_t i = 0; i < splices.count && stays; i++)
            stays = table_follow((struct table *)annex, &splices.list[i], pace);
        gf_pace_step(pace, (uint32_t)splices.count);
        if (stays) {
            link = &annex->next;
        } else {
            *link = annex->next;
            gf_free(GF_MEMORY_DATA, annex);
        }
    }
    return first;
}
