/* The loop of EXEC, which runs at once or in a job. For transaction*.c and scripts. */
#pragma once

#include <stdint.h>

#include "shards/execution/transactions/transaction.h"

struct gf_page_in;

static inline struct gf_transaction *gf_transaction_of(struct gf_errand *errand)
{
    return gf_container(errand, struct gf_transaction, errand);
}

/* How each command of an EXEC is run. */
struct gf_transaction_runner {
    void (*run)(struct gf_transaction_runner *runner, struct gf_queued *queued,
                struct gf_chain *reply);
    bool is_of_source; /* then it ends at the first error */
};

/* gf_transaction_errand - runs the commands at once, then counts EXEC and frees the transaction. */
struct gf_errand gf_transaction_errand(void);

/* gf_transaction_show - show a command to the monitors, if there are any. On the home core. */
void gf_transaction_show(struct gf_conn *conn, const struct gf_command *command,
                         const struct gf_bytes *words, uint32_t count);

/* gf_transaction_is_long - with its keys here: one of its commands is worth slices. */
bool gf_transaction_is_long(const struct gf_worker *worker,
                            const struct gf_transaction *transaction, uint32_t db);

/* gf_transaction_find_cold - with its keys here: adds those whose values its commands need, if it
 * begins in this database. It foresees neither SWAPDB nor SORT with BY. */
void gf_transaction_find_cold(const struct gf_transaction *transaction, uint32_t db,
                              struct gf_page_in *in);

/* gf_transaction_open_reply - with the watched keys here: write the head of EXEC's array. false:
 * one of them has changed, and the reply is complete. */
bool gf_transaction_open_reply(struct gf_worker *worker, const struct gf_transaction *transaction);

/* gf_transaction_run - after that: all commands, in order. */
void gf_transaction_run(struct gf_transaction *transaction, struct gf_transaction_runner *runner);

/* gf_transaction_report - a command on keys has run: for the monitors, and for the slow log. */
void gf_transaction_report(struct gf_worker *worker, const struct gf_transaction *transaction,
                           struct gf_queued *queued, uint64_t duration_ns);
