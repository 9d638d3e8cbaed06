/* A planted fault: a core takes locks as soon as the sets with the latch are posted, though it has
 * not run them. In the place of shards/execution/requests/latch.c. */
#include "core/multicast.h"

#define gf_multicast_has_reached(core, number) true
#include "shards/execution/requests/latch.c"
