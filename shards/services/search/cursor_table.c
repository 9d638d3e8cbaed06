/* Three hash tables and a list. See cursor_table.h. */
#include "shards/services/search/cursor_table.h"

#include "core/assert.h"
#include "core/random.h"

struct tally {
    struct gf_named named; /* first */
    struct gf_cursor_sum sum;
};

/* A bijection, so equal hashes mean equal ids. */
static uint64_t hash_of(uint64_t id)
{
    return gf_random_next(&id);
}

static struct tally *tally_find(const struct gf_name_table *sums, uint64_t id)
{
    return (struct tally *)gf_name_table_find(sums, hash_of(id));
}

static void sum_add(struct gf_name_table *sums, uint64_t id, uint64_t size)
{
    struct tally *tally = tally_find(sums, id);

    if (!tally) {
        tally = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*tally));
        gf_name_table_add(sums, &tally->named, hash_of(id));
    }
    tally->sum.count++;
    tally->sum.size += size;
}

static void sum_remove(struct gf_name_table *sums, uint64_t id, uint64_t size)
{
    struct tally *tally = tally_find(sums, id);

    GF_ASSERT(tally && tally->sum.size >= size);
    tally->sum.size -= size;
    if (--tally->sum.count > 0)
        return;
    GF_ASSERT(tally->sum.size == 0);
    gf_name_table_remove(sums, &tally->named);
    gf_free(GF_MEMORY_OTHER, tally);
}

struct gf_cursor_sum gf_cursor_sum_of(const struct gf_name_table *sums, uint64_t id)
{
    const struct tally *tally = tally_find(sums, id);

    return tally ? tally->sum : (struct gf_cursor_sum){0};
}

void gf_cursor_table_init(struct gf_cursor_table *table)
{
    *table = (struct gf_cursor_table){0};
    gf_list_init(&table->entries);
}

void gf_cursor_table_add(struct gf_cursor_table *table, struct gf_cursor_entry *entry)
{
    GF_ASSERT(!gf_cursor_table_find(table, entry->id));
    gf_list_push_back(&table->entries, &entry->link);
    gf_name_table_add(&table->by_id, &entry->named, hash_of(entry->id));
    sum_add(&table->users, entry->user, entry->size);
    sum_add(&table->indexes, entry->index_id, entry->size);
    table->all.count++;
    table->all.size += entry->size;
}

void gf_cursor_table_remove(struct gf_cursor_table *table, struct gf_cursor_entry *entry)
{
    gf_list_remove(&entry->link);
    gf_name_table_remove(&table->by_id, &entry->named);
    sum_remove(&table->users, entry->user, entry->size);
    sum_remove(&table->indexes, entry->index_id, entry->size);
    table->all.count--;
    table->all.size -= entry->size;
}

struct gf_cursor_entry *gf_cursor_table_find(const struct gf_cursor_table *table, uint64_t id)
{
    struct gf_named *named = gf_name_table_find(&table->by_id, hash_of(id));

    return named ? gf_container(named, struct gf_cursor_entry, named) : NULL;
}

struct gf_cursor_entry *gf_cursor_table_rotate(struct gf_cursor_table *table)
{
    struct gf_link *link = gf_list_pop_front(&table->entries);

    GF_ASSERT(link);
    gf_list_push_back(&table->entries, link);
    return gf_container(link, struct gf_cursor_entry, link);
}
