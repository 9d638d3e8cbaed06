/* A planted fault: a connection that moves speaks RESP2 again. In the place of
 * shards/execution/dispatch/handover.c; connections move sooner, so that many do. */
#include "shards/execution/dispatch/handover.h"

#undef GF_HANDOVER_AFTER
#define GF_HANDOVER_AFTER 1
#define gf_conn_adopt(worker, handle, session, in, round)                                          \
    ((session)->resp = 2, gf_conn_adopt(worker, handle, session, in, round))
#include "shards/execution/dispatch/handover.c"
