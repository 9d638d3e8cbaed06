/* A page-in brings the cold values of a command's keys into memory before the command runs.
 *
 *     gf_page_in_add for each key; while (!gf_page_in_step) await fetch.done
 *
 * It works on the core that runs the command. The caller has locked the keys, so the values stay
 * until it releases them. Their partitions must be here during each call, as this core's own or on
 * loan. They may go back while the disk works. It first waits for the budget (memory/passing.h).
 * A large page-in also waits for other values to make room for its own.
 *
 * Only with gf_worker.cold.
 */
#pragma once

#include "core/timer.h"
#include "shards/base/partitions/key_table.h"
#include "shards/storage/cold/fetch.h"
#include "shards/storage/memory/passing.h"

struct gf_slice;

struct gf_page_in_key {
    struct gf_key_node keyed; /* without a name */
    struct gf_page_in_key *below;
    uint32_t size; /* of its record */
    uint16_t partition;
    bool is_use, is_long;
};

/* What one job has of the node's budget. */
struct gf_page_in_share {
    struct gf_reservation reservation;
    struct gf_page_in *waiting;
};

/* Zeroed but for the first five fields and `fetch.done`. It must not move while it has keys. */
struct gf_page_in {
    struct gf_worker *worker;
    struct gf_slice *slice;         /* of the job that waits for it */
    struct gf_page_in_share *share; /* ... and that job's */
    bool no_touch;                  /* the keys that are added do not count as used */
    bool must_run; /* a refusal would leave half of a script, or of another server's work */
    struct gf_fetch fetch;
    uint64_t size;               /* bytes of the records that are still to be loaded */
    struct gf_page_in_key *top;  /* a stack of their keys; owned */
    uint32_t fetching_count;     /* so many from the top are in `fetch` */
    struct gf_page_in_key first; /* the lowest, which needs no allocation */
    struct gf_name_table others;
    bool writes; /* its command changes the values, so a long one is no guest */
    bool is_reserved;
    bool is_refused;      /* after the last step: it has loaded nothing, for lack of memory */
    uint64_t long_size;   /* the part of `size` that long strings have */
    bool is_large;        /* it has no memory for the records beside their values */
    uint64_t loaded_size; /* since it last looked at the memory */
    struct gf_timer rest; /* while it waits for room */
};

/* gf_page_in_limit - bytes of cold values that one command may need at once. */
uint64_t gf_page_in_limit(const struct gf_worker *worker, bool must_run);

/* gf_page_in_add - does nothing unless the key is a stub, and is new to the page-in. */
void gf_page_in_add(struct gf_page_in *in, uint32_t db, uint16_t partition, uint64_t hash);
void gf_page_in_add_key(struct gf_page_in *in, uint32_t db, struct gf_bytes key);

/* gf_page_in_fits - within the limit, if the command needs `other_size` bytes beside these. */
bool gf_page_in_fits(const struct gf_page_in *in, uint64_t other_size);

/* gf_page_in_trim - before the first step: forgets the keys that came since it had this size.
 * Returns whether there were any. */
bool gf_page_in_trim(struct gf_page_in *in, uint64_t size);

/* gf_page_in_step - loads what has been read, and starts the next reads. true: all values are in
 * memory, and the page-in is empty. false: `fetch.done` follows. */
bool gf_page_in_step(struct gf_page_in *in);

/* gf_page_in_is_waiting - `fetch.done` is yet to come. */
bool gf_page_in_is_waiting(const struct gf_page_in *in);
