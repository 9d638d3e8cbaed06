/* Lending partitions to another core, which then runs commands on them as if they were its own.
 *
 * A loan begins and ends on the core that the partitions belong to, while the caller has them
 * locked as a whole (lock.h). The caller also lends the heap: gf_heap_lend, gf_heap_return. A
 * caller that has taken the whole core (borrow.h) needs neither.
 */
#pragma once

#include <stdint.h>

#include "shards/execution/txn/participant.h"

struct gf_worker;

/* What a participant does with loans and blocked clients. */
extern const struct gf_txn_hooks gf_loan_txn_hooks;

/* gf_loan_end - the partitions are back. Blocked clients may have become ready, so the caller calls
 * gf_waiters_after when it has unlocked. */
void gf_loan_end(struct gf_worker *worker, const uint16_t *partitions, uint32_t count);
