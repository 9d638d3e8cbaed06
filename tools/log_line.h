/* One thing that a log says, as a line for people or of JSON. */
#pragma once

#include <stdint.h>

#include "raft/record.h"
#include "shards/storage/log/entry.h"

struct gf_type;

struct log_line {
    uint32_t core;
    uint64_t segment; /* number */
    uint64_t frame;   /* position */
    const struct gf_record *record;
    /* When it is an entry with commands: what the reader has read last, and what that is. */
    const struct gf_entry_reader *entry; /* or NULL */
    enum gf_entry_result what;
    uint64_t joint; /* of which it is a part; 0 = of none */
};

/* log_line_print_head - above the lines of a segment. */
void log_line_print_head(const char *path);

/* log_line_print, log_line_print_json
 *
 * types      as in struct gf_keyspace_context
 */
void log_line_print(const struct log_line *line, const struct gf_type *const *types);
void log_line_print_json(const struct log_line *line, const struct gf_type *const *types);
