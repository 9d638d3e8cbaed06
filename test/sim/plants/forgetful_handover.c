/* A planted fault: a connection that moves loses what its client had sent meanwhile. In the place
 * of shards/execution/dispatch/handover.c. */
#include "shards/execution/clients/conn.h"

#define gf_conn_adopt(worker, handle, session, in, round)                                          \
    (gf_buf_deinit(in), gf_conn_adopt(worker, handle, session, in, round))
#include "shards/execution/dispatch/handover.c"
