/* What a connection's next command may have to wait for. requests/order.h uses it. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_conn_order {
    struct gf_waves *waves;           /* or NULL; owned. With these, its client is owed replies */
    bool is_awaited;                  /* writes are under way; with `strict`, any commands */
    const struct gf_command *command; /* of all of them; NULL: they differ */
    uint64_t key_hash;                /* of their only key; or 0 */
    bool is_unlatched;                /* with `strict`: its command in a batch lacks the latch */
    bool was_split; /* its last split command went into the batches of several cores */
};
