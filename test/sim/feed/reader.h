/* Keeps a copy of the keys by the feed alone. Each entry must fit what the copy has. */
#pragma once

#include "sim/feed/writes.h"

#define SIM_FEED_STREAM "changes"
#define SIM_FEED_FIRST_KEY "k-first" /* its entry shows that the stream has its beginning */

struct sim_copy {
    struct gf_buf value; /* empty: there is no such key */
    bool is_known;       /* false: its entries were lost with the stream of a cache */
    bool was_flushed;    /* so its earlier changes need not arrive */
};

/* The owner sets the first paragraph, and zeroes the rest. */
struct sim_reader {
    struct sim_writes *writes;
    bool may_lose_partitions;

    struct sim_probe probe;
    struct sim_copy copies[SIM_FEED_KEYS];
    char last_id[48];
    struct gf_buf ids; /* the field `id` of each entry, as uint64_t */
    uint64_t entries_count;
    bool lacks_beginning; /* and no entry has said so yet */
    char difference[96];
};

/* sim_reader_catch_up - reads the new entries. Returns how the copy differs from the data; or
 * NULL. */
const char *sim_reader_catch_up(struct sim_reader *reader, struct sim_member *member);

/* sim_reader_check_marks - each acknowledged write has arrived, unless a flush explains it. */
void sim_reader_check_marks(const struct sim_reader *reader);
