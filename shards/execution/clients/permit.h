/* Ties connections to their users (users/), and tells of what those may not do.
 *
 * Each node that a request passes checks it by its own users. A user that a node does not know has
 * no rights there.
 */
#pragma once

#include "shards/base/users/rights.h"

struct gf_conn;
struct gf_worker;

/* gf_permit_limits_of - NULL: this user may do everything. Borrowed until the settings change. */
struct gf_user *gf_permit_limits_of(const struct gf_worker *worker, uint64_t user_id);

/* gf_permit_bind - the connection's requests are this user's from now on. */
void gf_permit_bind(struct gf_conn *conn, uint64_t user_id);

const char *gf_permit_user_name(const struct gf_conn *conn);

/* gf_permit_request - in database 0. gf_permit_request_of - in the connection's database. */
struct gf_rights_request gf_permit_request(const struct gf_worker *worker,
                                           const struct gf_command *command,
                                           const struct gf_bytes *words, uint32_t count);
struct gf_rights_request gf_permit_request_of(const struct gf_conn *conn,
                                              const struct gf_command *command,
                                              const struct gf_bytes *words, uint32_t count);

/* A denial, with all that its error and ACL LOG say. Everything is borrowed. */
struct gf_permit_refusal {
    struct gf_denial denial;
    struct gf_rights_request request; /* zero for a login */
    struct gf_bytes user;
    struct gf_conn *conn;
    bool is_of_script;
};

/* gf_permit_refuses - whether the connection's user may not make the request. That is logged. */
bool gf_permit_refuses(struct gf_conn *conn, struct gf_rights_request request,
                       struct gf_permit_refusal *ret_refusal);

void gf_permit_log(const struct gf_permit_refusal *refusal);
void gf_permit_reply(const struct gf_permit_refusal *refusal, struct gf_reply *reply);

/* gf_permit_explain - appends the sentence of ACL DRYRUN, which names the key or channel. */
void gf_permit_explain(const struct gf_permit_refusal *refusal, struct gf_buf *out);
