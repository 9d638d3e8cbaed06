/* One entry of a stream, collected word by word. Its memory is used again for the next entry. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/buf.h"
#include "core/bytes.h"
#include "protocol/rdb/id.h"

#define GF_RDB_ENTRY_WORD_SIZE (sizeof(struct gf_bytes) + GF_I64_TEXT_MAX) /* memory per word */

struct gf_rdb_entry {
    struct gf_rdb_id id;
    struct gf_bytes *words; /* fields and values in turn; in `room` */
    uint32_t count;         /* of words */
    struct gf_buf room;     /* owned */
};

/* gf_rdb_entry_begin - an entry without words, with room for `count`. False: no memory. */
bool gf_rdb_entry_begin(struct gf_rdb_entry *entry, struct gf_rdb_id id, uint32_t count);
/* gf_rdb_entry_add - the word is borrowed, unless it is short enough to be the text of a number:
 * that is copied, so it may come from a temporary buffer. */
void gf_rdb_entry_add(struct gf_rdb_entry *entry, struct gf_bytes word);
void gf_rdb_entry_deinit(struct gf_rdb_entry *entry);
