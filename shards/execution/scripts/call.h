/* One command within a batch, on its fiber: a redis.call, a command of an EXEC, or a job's own. */
#pragma once

#include "shards/base/partitions/caller.h"
#include "shards/execution/scripts/batch.h"

struct gf_conn;
struct gf_request;

struct gf_call {
    const struct gf_command *command;
    const struct gf_bytes *words;
    uint32_t words_count;
    struct gf_caller caller; /* its budget is that of `reply` */
    bool in_script;
    bool is_probe; /* these three as in struct gf_run */
    bool may_postpone;
    bool postponed;
    bool in_compound; /* compound.h */
    struct gf_chain *reply;
    uint64_t duration_ns; /* out */
};

/* gf_call_caller - that of the job, for a call whose reply goes elsewhere. */
struct gf_caller gf_call_caller(const struct gf_batch *batch, uint32_t db, uint8_t resp,
                                enum gf_reply_limit budget);

/* gf_call_note_strict - the job's answer waits for the commit, if that of the call would. */
void gf_call_note_strict(struct gf_batch *batch, const struct gf_call *call);

/* gf_call_on_keys - a command without GF_HOME: get its keys, and run it. Unless it returns GO, it
 * has not run. */
enum gf_txn_verdict gf_call_on_keys(struct gf_batch *batch, struct gf_call *call);

/* gf_call_on_keys_here - the same without a look at other nodes. */
enum gf_txn_verdict gf_call_on_keys_here(struct gf_batch *batch, struct gf_call *call);

/* gf_call_on_held_keys - the same, if the hold has all of its keys. */
void gf_call_on_held_keys(struct gf_batch *batch, struct gf_call *call,
                          const struct gf_hold_key *first);

/* gf_call_report - after that: show it to monitors, and to the slow log if it was slow. */
void gf_call_report(const struct gf_call *call, struct gf_conn *conn);

/* gf_call_on_conn - a GF_HOME command, for a connection of this core that is held. Returns when the
 * command has answered. The hold keeps its partitions meanwhile. Unless it returns GO, the
 * command has not run. */
enum gf_txn_verdict gf_call_on_conn(struct gf_batch *batch, const struct gf_call *call,
                                    struct gf_conn *conn);

/* gf_call_on_conn_here - the same without telling other nodes. */
enum gf_txn_verdict gf_call_on_conn_here(struct gf_batch *batch, const struct gf_call *call,
                                         struct gf_conn *conn);

/* gf_call_counts_keys - this GF_HOME command counts or lists keys. Like DBSIZE, it needs all.
 * The key proof must refuse each such command (modules/lua/proof_rules.c). */
bool gf_call_counts_keys(const struct gf_command *command, const struct gf_bytes *words,
                         uint32_t count);

/* gf_call_conn - a connection without a socket that stands for the script. Its address is "lua". */
struct gf_conn *gf_call_conn(struct gf_batch *batch, const struct gf_call *call);
void gf_call_conn_destroy(struct gf_conn *conn);
