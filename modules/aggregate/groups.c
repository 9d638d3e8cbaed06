/* Finds the groups of rows, and calls their reducers. */
#include "modules/aggregate/groups.h"

/* The group with these keys, which may be new; or NULL. */
static struct gf_distinct_entry *group_of(struct gf_groups *groups, const struct gf_datum *keys)
{
    struct gf_work *work = groups->scratch->work;
    struct gf_distinct_entry *group =
        gf_distinct_add(&groups->set, work, keys, groups->grouping->keys_count);

    if (group && !group->state)
        group->state = gf_work_alloc(work, 1, groups->grouping->state_size);
    return gf_work_step(work, groups->grouping->clauses_count) ? group : NULL;
}

static struct gf_reduction reduction_of(struct gf_groups *groups,
                                        const struct gf_distinct_entry *group, uint32_t index)
{
    const struct gf_reduce_clause *clause = &groups->grouping->clauses[index];

    return (struct gf_reduction){.reducer = &clause->reducer,
                                 .state = (char *)group->state + clause->state_offset,
                                 .scratch = groups->scratch,
                                 .seed = &groups->seed};
}

/* Writes the keys of a combination, whose digits are indexes into the row's lists. Returns false
 * if there are not so many combinations. */
static bool keys_choose(const struct gf_grouping *grouping, const struct gf_datum *row,
                        uint64_t combination, struct gf_datum *keys)
{
    for (uint32_t i = 0; i < grouping->keys_count; i++) {
        struct gf_datum value = row[grouping->keys[i]];

        keys[i] = gf_datum_exists(value) && value.kind != GF_DATUM_LIST ? value : GF_NULL_DATUM;
        if (value.kind == GF_DATUM_LIST && value.length > 0) {
            keys[i] = value.items[combination % value.length];
            combination /= value.length;
        }
    }
    return combination == 0;
}

void gf_groups_add(struct gf_groups *groups, const struct gf_datum *row, struct gf_datum position)
{
    const struct gf_grouping *grouping = groups->grouping;
    struct gf_datum *keys = gf_scratch_alloc(groups->scratch, grouping->keys_count * sizeof(*keys));
    struct gf_work *work = groups->scratch->work;
    uint64_t combination = 0;

    while (keys && keys_choose(grouping, row, combination++, keys) && gf_work_ok(work)) {
        bool is_wanted = !groups->range || gf_best_range_has(work, groups->range, keys);
        const struct gf_distinct_entry *group = is_wanted ? group_of(groups, keys) : NULL;

        for (uint32_t i = 0; group && i < grouping->clauses_count; i++) {
            struct gf_reduction reduction = reduction_of(groups, group, i);

            reduction.position = position;
            reduction.reducer->type->add(&reduction, row);
        }
    }
}

/* A group begins with its number of keys, so that even one without keys and reducers has bytes. */
void gf_groups_put_one(struct gf_groups *groups, const struct gf_distinct_entry *group,
                       struct gf_search_wire *wire)
{
    const struct gf_grouping *grouping = groups->grouping;

    gf_search_put_u64(wire, grouping->keys_count);
    gf_datums_put(wire, group->row, grouping->keys_count);
    for (uint32_t i = 0; i < grouping->clauses_count && gf_work_step(wire->work, 1); i++) {
        struct gf_reduction reduction = reduction_of(groups, group, i);

        reduction.reducer->type->state->put(&reduction, wire);
    }
}

void gf_groups_put(struct gf_groups *groups, struct gf_search_wire *wire)
{
    for (const struct gf_distinct_entry *group = groups->set.first; group && gf_work_ok(wire->work);
         group = group->next)
        gf_groups_put_one(groups, group, wire);
}

void gf_groups_merge(struct gf_groups *groups, struct gf_loader *loader)
{
    const struct gf_distinct_entry *group;
    const struct gf_datum *keys;

    if (gf_load_u64(loader) != groups->grouping->keys_count)
        gf_loader_fail(loader);
    keys = gf_datums_load(groups->scratch, loader, groups->grouping->keys_count);
    group = keys ? group_of(groups, keys) : NULL;
    for (uint32_t i = 0; group && i < groups->grouping->clauses_count; i++) {
        struct gf_reduction reduction = reduction_of(groups, group, i);

        reduction.reducer->type->state->merge(&reduction, loader);
    }
    gf_scratch_reset(groups->scratch);
}

struct gf_datum *gf_groups_row(struct gf_groups *groups, const struct gf_distinct_entry *group)
{
    const struct gf_grouping *grouping = groups->grouping;
    size_t size = grouping->layout.width * sizeof(struct gf_datum);
    struct gf_datum *row = gf_scratch_alloc(groups->scratch, size);

    if (!row || !gf_work_step(groups->scratch->work, 1 + grouping->layout.width))
        return NULL;
    memset(row, 0, size);
    memcpy(row, group->row, grouping->keys_count * sizeof(*row));
    for (uint32_t i = 0; i < grouping->clauses_count; i++) {
        struct gf_reduction reduction = reduction_of(groups, group, i);

        row[grouping->keys_count + i] = reduction.reducer->type->result(&reduction);
    }
    return row;
}
