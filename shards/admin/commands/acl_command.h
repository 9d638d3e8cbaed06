/* What the files of ACL share.
 *
 *   acl_command.c   the rows, and the subcommands that only look
 *   acl_change.c    SETUSER, DELUSER, LOAD and SAVE
 *   acl_log.c       LOG
 *   acl_review.c    what becomes of connections when their users change
 */
#pragma once

struct gf_exec;
struct gf_worker;

void gf_acl_setuser(struct gf_exec *x);
void gf_acl_deluser(struct gf_exec *x);
void gf_acl_load(struct gf_exec *x);
void gf_acl_save(struct gf_exec *x);
void gf_acl_log(struct gf_exec *x);

/* gf_acl_apply_settings - makes the core's users follow its settings. */
void gf_acl_apply_settings(struct gf_worker *worker);
