/* A planted fault: a script announces no key, so sets are placed behind it. In the place of
 * shards/execution/scripts/hold_keys.c. */
#include "shards/execution/txn/txn.h"

#define gf_txn_announce(txn, hash) ((void)0)
#include "shards/execution/scripts/hold_keys.c"
