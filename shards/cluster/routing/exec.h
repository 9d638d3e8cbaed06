/* An EXEC as one request between nodes.
 *
 * If its commands are independent (batches/batching.h), it joins a round of reads or a group of
 * writes like MGET or MSET, and its request owns the transaction. To be passed on, it is *packed*:
 * the request then has two words, its name and the bytes of all requests from MULTI to EXEC.
 */
#pragma once

#include "modules/row.h"
#include "shards/execution/transactions/transaction.h"

struct gf_call;
struct gf_hold_key;

/* The commands of a request that joins a round or a group. */
struct gf_commands {
    const struct gf_queued *items;
    uint32_t count;
    size_t size;          /* bytes of their words */
    struct gf_queued one; /* `items`, unless it is an EXEC */
};

/* gf_commands_init - `commands` must not move. It lasts until the request is packed or ends. */
void gf_commands_init(struct gf_commands *commands, const struct gf_request *request);

/* Each such command has one key, or evenly spaced keys up to its last word. So its keys need no
 * list, which gf_keys_init would make anew for each pass over them. */
static inline uint32_t gf_queued_keys_count(const struct gf_queued *queued)
{
    const struct gf_command *row = queued->command;

    if (gf_command_has_one_key(row))
        return 1;
    return (queued->words_count - (uint32_t)row->key_first) / (uint32_t)row->key_step;
}

static inline struct gf_bytes gf_queued_key(const struct gf_queued *queued, uint32_t index)
{
    const struct gf_command *row = queued->command;

    return queued->words[(uint32_t)row->key_first + index * (uint32_t)row->key_step];
}

/* gf_commands_keys_count - of all these commands. */
uint32_t gf_commands_keys_count(const struct gf_queued *commands, uint32_t count);

/* gf_commands_locate - lists their keys in order, and returns how many they are. */
uint32_t gf_commands_locate(const struct gf_commands *commands, const struct gf_worker *worker,
                            struct gf_hold_key *ret_keys);

/* gf_exec_request_create - takes the connection's transaction. */
struct gf_request *gf_exec_request_create(struct gf_conn *conn, const struct gf_command *exec);

/* These take any request, and do nothing to one that owns no transaction.
 *
 * gf_exec_begin_reply - the replies of its commands follow.
 * gf_exec_end - it has run, and is about to go home.
 * gf_exec_pack - it has not, and is to be passed on. */
void gf_exec_begin_reply(struct gf_request *request);
void gf_exec_end(struct gf_worker *worker, struct gf_request *request);
void gf_exec_pack(struct gf_worker *worker, struct gf_request *request);

/* gf_exec_make_calls - one for each command of any request, whose reply it begins. Returns how
 * many. */
uint32_t gf_exec_make_calls(struct gf_request *request, struct gf_call *ret_calls);

/* gf_exec_report_packed - another node has answered it. */
void gf_exec_report_packed(const struct gf_worker *worker, const struct gf_request *request);
