/* Two hash tables and a list over some libraries. See library_set.h. */
#include "shards/execution/script_store/library_set.h"

#include "core/alloc.h"
#include "core/hash.h"
#include "shards/execution/script_store/caseless.h"

void gf_library_set_init(struct gf_library_set *set, uint64_t seed)
{
    *set = (struct gf_library_set){.seed = seed};
    gf_list_init(&set->entries);
}

struct gf_library_entry *gf_library_set_next(const struct gf_library_set *set,
                                             const struct gf_library_entry *entry)
{
    struct gf_link *link = gf_list_next(&set->entries, entry ? &entry->link : &set->entries.head);

    return link ? gf_container(link, struct gf_library_entry, link) : NULL;
}

static uint64_t name_hash(const struct gf_library_set *set, struct gf_bytes name)
{
    return gf_hash64(name.data, name.size, set->seed);
}

struct gf_library_entry *gf_library_set_find(const struct gf_library_set *set, struct gf_bytes name)
{
    for (struct gf_named *at = gf_name_table_find(&set->libraries, name_hash(set, name)); at;
         at = gf_name_table_next(at)) {
        struct gf_library_entry *entry = gf_container(at, struct gf_library_entry, named);

        if (gf_bytes_equal(entry->library->name, name))
            return entry;
    }
    return NULL;
}

struct gf_function *gf_library_set_find_function(const struct gf_library_set *set,
                                                 struct gf_bytes name)
{
    for (struct gf_named *at =
             gf_name_table_find(&set->functions, gf_caseless_hash(name, set->seed));
         at; at = gf_name_table_next(at)) {
        struct gf_function *function = gf_container(at, struct gf_function_entry, named)->function;

        if (gf_caseless_equal(function->program.name, name))
            return function;
    }
    return NULL;
}

const struct gf_function *gf_library_set_find_clash(const struct gf_library_set *set,
                                                    const struct gf_library *library,
                                                    const struct gf_library_set *replacing)
{
    for (uint32_t i = 0; i < library->functions_count; i++) {
        const struct gf_function *other =
            gf_library_set_find_function(set, library->functions[i].program.name);

        if (other && !(replacing && gf_library_set_find(replacing, other->library->name)))
            return &library->functions[i];
    }
    return NULL;
}

static void entry_remove(struct gf_library_set *set, struct gf_library_entry *entry)
{
    for (uint32_t i = 0; i < entry->library->functions_count; i++)
        gf_name_table_remove(&set->functions, &entry->functions[i].named);
    gf_name_table_remove(&set->libraries, &entry->named);
    gf_list_remove(&entry->link);
    set->shared_size -= entry->library->size;
    set->changes_count++;
    for (uint32_t i = 0; i < entry->idle_count; i++)
        gf_lua_library_deinit(&entry->idle[i]);
    gf_library_release(entry->library);
    gf_free(GF_MEMORY_OTHER, entry);
}

void gf_library_set_remove(struct gf_library_set *set, struct gf_bytes name)
{
    struct gf_library_entry *entry = gf_library_set_find(set, name);

    if (entry)
        entry_remove(set, entry);
}

void gf_library_set_clear(struct gf_library_set *set)
{
    struct gf_library_entry *entry;

    while ((entry = gf_library_set_next(set, NULL)))
        entry_remove(set, entry);
}

void gf_library_set_add(struct gf_library_set *set, struct gf_library *library)
{
    struct gf_library_entry *entry = gf_alloc_zero(
        GF_MEMORY_OTHER, sizeof(*entry) + library->functions_count * sizeof(*entry->functions));

    entry->library = gf_library_acquire(library);
    gf_library_set_remove(set, library->name);
    set->changes_count++;
    for (uint32_t i = 0; i < library->functions_count; i++) {
        entry->functions[i].function = &library->functions[i];
        gf_name_table_add(&set->functions, &entry->functions[i].named,
                          gf_caseless_hash(library->functions[i].program.name, set->seed));
    }
    gf_name_table_add(&set->libraries, &entry->named, name_hash(set, library->name));
    gf_list_push_back(&set->entries, &entry->link);
    set->shared_size += library->size;
}

void gf_library_set_add_all(struct gf_library_set *set, const struct gf_library_set *from)
{
    for (const struct gf_library_entry *at = NULL; (at = gf_library_set_next(from, at));)
        gf_library_set_add(set, at->library);
}
