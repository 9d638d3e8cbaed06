/* A planted fault: a set is not compared with the intents, so its rows wait for scripts. In the
 * place of shards/execution/batches/batch_intents.c. */
#include "shards/base/partitions/intent.h"

#define gf_intents_exist(intents) false
#include "shards/execution/batches/batch_intents.c"
