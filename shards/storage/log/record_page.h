/* An entry that is being written: a log's open one, or a staged one. Private to record*.c. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "shards/storage/log/entry.h"

struct gf_object;
struct gf_worker;

struct gf_page {
    struct gf_buf *entry;
    struct gf_entry_state *state;
};

/* gf_page_of_log - the open entry of a partition of this core, ready for a command. */
struct gf_page gf_page_of_log(struct gf_worker *worker, uint16_t partition);

/* gf_page_seen - for a step about a database that may be hidden. */
struct gf_entry_seen gf_page_seen(const struct gf_worker *worker, uint32_t db, uint64_t now_ms);

/* gf_page_bare - the same entry as it is: no other step may come between the keys of a block. */
struct gf_page gf_page_bare(struct gf_worker *worker, uint16_t partition);

/* gf_page_tell_safe - adds a SAFE, if all disks have more than this log says. */
void gf_page_tell_safe(const struct gf_worker *worker, const struct gf_page *page);

/* gf_page_add_object - adds a KEY if `anew`, and otherwise a VALUE. */
void gf_page_add_object(const struct gf_worker *worker, const struct gf_page *page,
                        const struct gf_entry_seen *seen, const struct gf_object *object,
                        bool anew);

/* gf_page_tie - what follows counts only with the core's epoch. */
void gf_page_tie(struct gf_worker *worker, const struct gf_page *page);
