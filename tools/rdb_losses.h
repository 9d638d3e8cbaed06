/* What an exported file cannot hold. Each ends the export, unless --accept names it. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/bytes.h"

enum rdb_loss {
    RDB_LOSS_TREES,
    RDB_LOSS_FIELD_EXPIRY,
    RDB_LOSS_MEMBER_EXPIRY,
    RDB_LOSS_STREAM_MARKS,
    RDB_LOSS_OLD_STREAMS,
    RDB_LOSS_MOVES,
    RDB_LOSS_PARTIAL,
    RDB_LOSSES_COUNT,
};

struct rdb_losses {
    bool is_accepted[RDB_LOSSES_COUNT];
    uint64_t counts[RDB_LOSSES_COUNT];
};

/* rdb_losses_accept - the value of --accept. An unknown name ends the program. */
void rdb_losses_accept(struct rdb_losses *losses, const char *list);

/* rdb_losses_add - `key` is NULL if none is known. */
void rdb_losses_add(struct rdb_losses *losses, enum rdb_loss loss, const struct gf_bytes *key);

void rdb_losses_show(const struct rdb_losses *losses, bool is_quiet);
