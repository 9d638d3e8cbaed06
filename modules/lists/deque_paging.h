/* How the inner blocks of a big list go to disk. */
#pragma once

#include "modules/keyspace/paging.h"

struct gf_deque;

extern const struct gf_pager gf_deque_pager;

/* gf_deque_pop_may_wait - so many pops need a block that has not been read. */
bool gf_deque_pop_may_wait(const struct gf_deque *deque, uint64_t count, bool front);
