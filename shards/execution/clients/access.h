/* The settings that decide who may come in: user, requirepass, second-password and protected-mode.
 *
 * They can change through the log; on a single node only `user` does. A node may be behind that
 * log, or still be reading it. Two things close the gap:
 *
 * - The file `access` has the logged values that the node last knew. They hold from its start on.
 *   It consists of names and values, each with a zero byte at its end.
 * - The leader publishes a digest of its logged values. A client that comes in while this node
 *   cannot confirm that digest is provisional. The gate holds it back while the digests differ, and
 *   it is judged again when the values change.
 *
 * A value that the log lacks comes from each node's own options, which may differ. So the nodes
 * also compare digests of the passwords that they take.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "shards/execution/clients/access_file.h"

struct gf_conn;
struct gf_driver;
struct gf_option;
struct gf_server;
struct gf_settings;
struct gf_view;
struct gf_worker;

/* Of one core. */
struct gf_access {
    uint32_t logged;     /* a bit for each of the settings that the log has */
    bool is_unconfirmed; /* there is no leader, or it has other values */
    uint64_t digest;     /* of the logged values */
    uint64_t published;  /* the digest that the nodes compare ... */
    bool publishes_text; /* ... which before version 4 is that of the whole text */
    uint64_t stored;     /* the digest of the file, on the core that writes it */
    uint64_t retry_ns;   /* ... and when it repeats a write that has failed; or 0 */
    struct gf_access_file file;
    uint64_t aclfile_digest; /* of its text, when that core last read it ... */
    uint64_t aclfile_users;  /* ... and of the users in it */
    bool has_edits; /* gf_server.edits overrule the logged values, until the log has them */
    struct gf_acl_edits *edits; /* on core 0, while it sends them; or NULL; owned */
};

/* gf_access_check - without a secret, any local process can pose as a peer. So settings that
 * restrict clients need one. Returns GF_OK, or GF_EINVAL and ret_why. */
int gf_access_check(const struct gf_settings *settings, char *ret_why, size_t why_size);

/* gf_access_read - before the cores start: fills server->access, and checks the result. */
int gf_access_read(struct gf_server *server, struct gf_driver *driver, char *ret_why,
                   size_t why_size);

/* gf_access_compare - fills server->edits, and logs which other options of the node the file
 * overrules. Returns GF_OK; or an error and ret_why, as when its users would open a server that
 * those of the options close. */
int gf_access_compare(struct gf_server *server, struct gf_driver *driver, char *ret_why,
                      size_t why_size);

/* gf_access_init - puts the values of the file into the core's settings. */
void gf_access_init(struct gf_worker *worker);

/* gf_access_drop_replaced - a starting core has got the logged users. A single node does not log
 * requirepass, so its options may still have one that they have replaced. */
void gf_access_drop_replaced(struct gf_worker *worker);

/* gf_access_note - whether the log has the core's value of `row`, which may be any option. */
void gf_access_note(struct gf_worker *worker, const struct gf_option *row, bool is_logged);

/* gf_access_store - writes the file if the values have changed, and blocks for that. */
void gf_access_store(struct gf_worker *worker);

/* gf_access_tick - writes it once the disk takes it again. */
void gf_access_tick(struct gf_worker *worker);

/* gf_access_digest - of the logged values; 0 if there are none. */
uint64_t gf_access_digest(const struct gf_worker *worker);

/* gf_access_is_spreading - this node leads, and a follower that serves has other values yet. */
bool gf_access_is_spreading(const struct gf_worker *worker);

/* gf_access_passwords - for gf_node_status.passwords. Having no password counts as one. */
void gf_access_passwords(const struct gf_worker *worker, uint64_t ret_digests[2]);

/* gf_access_lacks_common_password - this node refuses the password that opens the most nodes. So
 * one password opens all nodes for which this is false. */
bool gf_access_lacks_common_password(const struct gf_view *view);

/* gf_access_look - the core's view has been renewed. */
void gf_access_look(struct gf_worker *worker);

/* gf_access_review - judges the provisional clients again, after a change from the log. On a
 * single node, those are all that came in while it was loading. */
void gf_access_review(struct gf_worker *worker);

/* gf_access_may_review - gf_access_review may still have to find the connection on its core. */
bool gf_access_may_review(const struct gf_conn *conn);
