/* Whether one Redis could have given all answers about a family of keys.
 *
 * It searches for an order of the operations in which the model (verbs.h) gives each answer. An
 * operation that was answered before another was sent comes before it. So does an earlier one of
 * the same connection with a common key. This is the search of Wing and Gong (1993), with Lowe's
 * table of the states that have been tried (2017).
 */
#pragma once

#include "sim/spread/verbs.h"

#define SIM_OPEN UINT64_MAX /* as end_tick: not known yet */

enum sim_fate {
    SIM_FATE_VOID,     /* it has had no effect */
    SIM_FATE_ANSWERED, /* it has run once */
    SIM_FATE_UNKNOWN,  /* it has run at most once */
};

struct sim_operation {
    const struct sim_verb *verb;
    struct sim_arguments arguments;
    enum sim_fate fate;
    uint32_t connection; /* 0: none */
    uint64_t sent_tick;
    uint64_t end_tick;
    uint64_t answer;
    uint64_t sent_ns;
};

/* sim_order_find - `operations` are sorted by sent_tick. Returns NULL if there is an order.
 * Otherwise it returns the operation that the longest attempt could not place; perhaps only
 * because the search was cut short. */
const struct sim_operation *sim_order_find(const struct sim_operation *operations, uint32_t count,
                                           bool *ret_is_too_long);
