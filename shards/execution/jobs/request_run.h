/* A request on its owner core: it waits for its keys, runs, and goes home. See request.h. */
#pragma once

#include "shards/execution/requests/request.h"

struct gf_reply;
struct gf_run;

/* gf_request_arrive - on the owner: run it, or let it wait behind a lock. */
void gf_request_arrive(struct gf_worker *worker, struct gf_request *request);

/* gf_request_run_here - gf_request_arrive without a look at the locks. */
void gf_request_run_here(struct gf_worker *worker, struct gf_request *request);

/* gf_request_run - run the command or the errand. Its partitions are free.
 * true: the request is DONE. false: gf_request_ran follows later. */
bool gf_request_run(struct gf_worker *worker, struct gf_request *request);

/* gf_request_is_worth_slices - of its command, as far as that can be told before it runs. */
bool gf_request_is_worth_slices(const struct gf_worker *worker, const struct gf_request *request);

/* gf_request_run_again - the command has asked for slices (gf_run.postponed). Locks its keys, which
 * must be free, and runs it again. Returns as gf_request_run. */
bool gf_request_run_again(struct gf_worker *worker, struct gf_request *request);

/* gf_request_slice - in place of gf_request_arrive, for a command that has run on its home core and
 * asked for slices. Its keys must be free. */
void gf_request_slice(struct gf_worker *worker, struct gf_request *request);

/* gf_request_make_run - what a run of its command needs, and the start of its reply. */
void gf_request_make_run(struct gf_worker *worker, struct gf_request *request,
                         struct gf_reply *reply, struct gf_run *ret_run);

/* gf_request_limit_burst - on the owner: cuts a long reply if its client has too many of them. */
void gf_request_limit_burst(struct gf_worker *worker, struct gf_request *request);

/* gf_request_ran - a request for which gf_request_run returned false is done. On the same core. */
void gf_request_ran(struct gf_worker *worker, struct gf_request *request);

/* gf_request_refuse - make it DONE with an error, without running it. EXEC gets EXECABORT. */
void gf_request_refuse(struct gf_worker *worker, struct gf_request *request,
                       enum gf_message_id error);

/* gf_request_foresee - it waits at its place, while later commands of its client may take effect.
 * So their events must wait for it, and a query for what it writes. */
void gf_request_foresee(struct gf_worker *worker, struct gf_request *request);

/* gf_request_return - on the owner: it is done, and goes home. */
void gf_request_return(struct gf_worker *worker, struct gf_request *request);

/* gf_request_home - on the home core, done: its connection takes the reply. */
void gf_request_home(struct gf_worker *worker, struct gf_request *request);
