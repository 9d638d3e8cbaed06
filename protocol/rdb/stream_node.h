/* Entries of a stream as an RDB file holds them: some together in one listpack.
 *
 * Its first elements are how many entries there are, how many are deleted, and the fields of the
 * first entry. An entry with the same fields is its values only.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/buf.h"
#include "core/bytes.h"
#include "core/pace.h"
#include "protocol/rdb/id.h"

struct gf_rdb_stream_node {
    struct gf_pace *pace;   /* borrowed; or NULL */
    struct gf_rdb_id first; /* entry */
    uint32_t entries;
    uint32_t names_count;
    struct gf_buf names; /* fields of the first entry, as elements; owned */
    struct gf_buf pack;  /* the entries, as elements; owned */
    uint64_t elements;   /* in `pack` */
    struct gf_buf own;   /* fields of the entry being added; owned */
};

/* gf_rdb_stream_node_add - one more entry, later than those before.
 *
 * words      fields and values in turn
 */
void gf_rdb_stream_node_add(struct gf_rdb_stream_node *node, struct gf_rdb_id id,
                            const struct gf_bytes *words, uint32_t words_count);

/* gf_rdb_stream_node_write - append the node to a file; it is empty and usable afterwards.
 *
 * Returns    false when it is larger than a listpack can be: nothing is written.
 */
bool gf_rdb_stream_node_write(struct gf_rdb_stream_node *node, struct gf_chain *chain);

void gf_rdb_stream_node_deinit(struct gf_rdb_stream_node *node);
