/* What the rooms of a command's way need from rooms above them. worker.c fills in the table.
 *
 * No hook is called on the hot path.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_admission;
struct gf_ahead;
struct gf_bytes;
struct gf_command;
struct gf_conn;
struct gf_plan;
struct gf_request;
struct gf_waiter;
struct gf_worker;

enum gf_admission_verdict {
    GF_ADMIT_GO,
    GF_ADMIT_REFUSE, /* an error was written to `reply`; the caller ends and counts it */
    GF_ADMIT_LATER,  /* try the request again: at once, unless the connection is held */
    GF_ADMIT_PASSED, /* it was passed on to another node, which answers it */
};

struct gf_request_hooks {
    /* See gf_admit_user, gf_route_to_slices, gf_batching_row_home and gf_scan_relay_goes_on. */
    bool (*admit_user)(const struct gf_conn *conn, const struct gf_ahead *ahead,
                       const struct gf_bytes *words);
    void (*postpone)(struct gf_conn *conn, struct gf_worker *owner, const struct gf_ahead *ahead,
                     const struct gf_bytes *words);
    bool (*row_home)(struct gf_worker *worker, struct gf_request *request);
    bool (*scan_goes_on)(struct gf_worker *worker, struct gf_request *request);
    /* Shows a command to the monitors. Called only while there are some. */
    void (*monitor)(struct gf_conn *conn, const struct gf_bytes *words, uint32_t words_count);
    /* Starts a command with GF_PUBLISHES outside a transaction. false: try it again later. */
    bool (*publish)(struct gf_conn *conn, const struct gf_ahead *ahead,
                    const struct gf_bytes *words);
    /* See gf_publish_has_heard_all. */
    bool (*has_heard_all)(struct gf_conn *conn);
    /* How many subscriptions of all kinds the connection has. */
    uint32_t (*subscriptions_count)(const struct gf_conn *conn);
    /* Starts a script, compound command or flush outside a transaction. false: try it later. */
    bool (*script)(struct gf_conn *conn, const struct gf_command *command,
                   const struct gf_bytes *words, uint32_t count);
    /* Starts a job: see gf_scripts_start_command. */
    void (*start_command)(struct gf_request *request, struct gf_plan *plan);
    /* Whether an EXEC with scripts would meet an EVALSHA that gets NOSCRIPT. */
    bool (*script_is_missing)(const struct gf_conn *conn);
    /* The error for an EXEC whose queries would wait for its own locks; or NULL. */
    const char *(*why_no_search)(const struct gf_conn *conn);
    /* Whether a write must wait for an index. Called only with GF_ATTENTION_BACKLOG. */
    bool (*awaits_index)(const struct gf_admission *a);
    /* A queued row has locked this key of database 0, and may change it. Only with indexes. */
    void (*foresee_write)(struct gf_worker *worker, uint16_t partition, struct gf_bytes key);
    /* Decides which node runs a request. Called only with GF_ATTENTION_GATE. */
    enum gf_admission_verdict (*gate)(const struct gf_admission *a);
    /* Runs a peer's request that is no command. false: it is unknown. */
    bool (*tunnel)(struct gf_conn *conn, const struct gf_bytes *words, uint32_t count);

    /* The rest is called only in a spread cluster. */

    /* Decides which node runs an admitted request. */
    enum gf_admission_verdict (*route)(struct gf_conn *conn, const struct gf_ahead *ahead,
                                       const struct gf_bytes *words);
    /* Whether this core has yet to index a partition that it has got. */
    bool (*is_indexing)(struct gf_worker *worker);
    /* As `tunnel`, for a circuit. */
    bool (*step)(struct gf_conn *conn, const struct gf_bytes *words, uint32_t count);
    /* Ends the watches that a connection has on any node. */
    void (*unwatch)(struct gf_conn *conn);
    /* Takes over a wait that has ended with GF_WAIT_AWAY. true: its connection stays held. */
    bool (*send_away)(struct gf_waiter *waiter);
};
