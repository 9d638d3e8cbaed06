/* A planted fault: a command on a local key runs at once, though its core has not caught up. In the
 * place of shards/execution/dispatch/dispatch.c. */
#include "core/multicast.h"

#define gf_multicast_catch_up(core) 0
#include "shards/execution/dispatch/dispatch.c"
