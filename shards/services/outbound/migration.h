/* The work of one MIGRATE, a compound command (scripts/compound.h). Its keys are locked throughout.
 *
 *     target:  connect, AUTH, SELECT
 *     for each key:
 *         here:    PTTL and DUMP
 *         target:  RESTORE
 *     here:    DEL the keys that the target has confirmed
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

/* gf_migration_run - writes the reply. */
void gf_migration_run(struct gf_exec *x, const struct gf_migration_order *order);
