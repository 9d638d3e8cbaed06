/* The work of one MIGRATE. It locks nothing, so a slow target holds up no other client.
 *
 *     do {
 *         here:    WATCH, and PTTL and DUMP of each key        // READ
 *         target:  connect, AUTH, SELECT; the first time only  // GREET
 *         target:  RESTORE each key                            // COPY
 *     } while (here: MULTI, DEL those that arrived, EXEC       // DELETE
 *              finds that a key has changed);
 *
 * A later round replaces what an earlier one has brought. So a key leaves only in the state in
 * which the target has it. One that has gone here meanwhile stays there: another MIGRATE may have
 * moved it.
 *
 * Failure: a key that the target refuses stays here. After any other error the keys may be on both
 * sides, as in Redis.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_exec;

/* The host is word 1 of the command. Each `first` is the index of a word, too. */
struct gf_migration_order {
    uint32_t keys_first;
    uint32_t keys_count;
    uint32_t login_first; /* the arguments of AUTH */
    uint32_t login_count;
    uint16_t port;
    int64_t target_db;
    uint64_t timeout_ms; /* without progress of the target */
    bool keeps;
    bool replaces;
};

/* gf_migration_start - holds the connection of a session command, and answers it later. */
void gf_migration_start(struct gf_exec *x, const struct gf_migration_order *order);
