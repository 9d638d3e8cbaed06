/* A place in the log of a group. It means the same on every node that has that log. */
#pragma once

#include <stdint.h>

/* In front of it lie all entries before `index`, and `offset` bytes of that one. */
struct gf_log_place {
    uint64_t index; /* 0: no place */
    uint64_t offset;
    uint64_t term;  /* of the last entry that lies in front of it, whole or in part */
    uint64_t check; /* of some bytes just in front of it; 0: of none */
};
