/* The open cursors of one core: by id, and in sums for each user and index. No call walks them. */
#pragma once

#include "core/list.h"
#include "shards/base/partitions/name_table.h"

struct gf_cursor_sum {
    uint64_t count;
    uint64_t size; /* bytes */
};

/* Embedded in a cursor. The first paragraph must not change while it is in the table. */
struct gf_cursor_entry {
    uint64_t id;
    uint64_t user;
    uint64_t index_id;
    uint64_t size; /* bytes */

    struct gf_named named;
    struct gf_link link;
};

/* An empty table holds no memory. */
struct gf_cursor_table {
    struct gf_list entries; /* borrowed */
    struct gf_name_table by_id;
    struct gf_name_table users, indexes; /* their sums; owned */
    struct gf_cursor_sum all;
};

void gf_cursor_table_init(struct gf_cursor_table *table);
void gf_cursor_table_add(struct gf_cursor_table *table, struct gf_cursor_entry *entry);
void gf_cursor_table_remove(struct gf_cursor_table *table, struct gf_cursor_entry *entry);
struct gf_cursor_entry *gf_cursor_table_find(const struct gf_cursor_table *table, uint64_t id);

/* gf_cursor_table_rotate - each entry in turn. The table must not be empty. */
struct gf_cursor_entry *gf_cursor_table_rotate(struct gf_cursor_table *table);

/* gf_cursor_sum_of - of a user in `users`, or of an index in `indexes`. */
struct gf_cursor_sum gf_cursor_sum_of(const struct gf_name_table *sums, uint64_t id);
