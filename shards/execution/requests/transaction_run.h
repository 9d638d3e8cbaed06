/* Running a transaction as the errand of a request. For transaction*.c and scripts. */
#pragma once

#include <stdint.h>

#include "shards/execution/requests/transaction.h"

struct gf_page_in;

static inline struct gf_transaction *gf_transaction_of(struct gf_errand *errand)
{
    return gf_container(errand, struct gf_transaction, errand);
}

/* gf_transaction_errand - runs the commands, then counts EXEC and frees the transaction. */
struct gf_errand gf_transaction_errand(void);

/* gf_transaction_show - show a command to the monitors, if there are any. On the home core. */
void gf_transaction_show(struct gf_conn *conn, const struct gf_command *command,
                         const struct gf_bytes *words, uint32_t count);

/* gf_transaction_keys_max - its commands and watches name no more keys than this. */
uint32_t gf_transaction_keys_max(const struct gf_transaction *transaction);

/* gf_transaction_is_long - with its keys here: one of its commands is worth slices. Never with a
 * session command, which needs the core's stack. */
bool gf_transaction_is_long(const struct gf_worker *worker,
                            const struct gf_transaction *transaction, uint32_t db);

/* gf_transaction_find_cold - with its keys here: adds those whose values its commands need, if it
 * begins in this database. It foresees neither SWAPDB nor SORT with BY. */
void gf_transaction_find_cold(const struct gf_transaction *transaction, uint32_t db,
                              struct gf_page_in *in);

/* gf_transaction_open_reply - with the watched keys here: write the head of EXEC's array. false:
 * one of them has changed, and the reply is complete. */
bool gf_transaction_open_reply(struct gf_worker *worker, const struct gf_transaction *transaction,
                               struct gf_request *request);

/* gf_transaction_follow_conn - a session command of this EXEC has run. It may have changed what
 * holds for the commands behind it. */
void gf_transaction_follow_conn(struct gf_request *request, struct gf_conn *conn);

/* gf_transaction_skips - the client has gone, and this session command matters to nobody else. */
bool gf_transaction_skips(const struct gf_conn *conn, const struct gf_command *command);
