/* Whether a request must run as a job, so that it can call other commands (modules/calls.h). */
#pragma once

#include "modules/calls.h"

struct gf_worker;

/* gf_calling_may_link - the key may have links, or is on another node. */
bool gf_calling_may_link(const struct gf_worker *worker, uint32_t partition, uint64_t hash);

bool gf_calling_keys_need(const struct gf_worker *worker, const struct gf_command *command,
                          const struct gf_bytes *words, uint32_t count);

static inline bool gf_calling_is_needed(const struct gf_worker *worker,
                                        const struct gf_command *command,
                                        const struct gf_bytes *words, uint32_t count)
{
    return __builtin_expect(gf_command_may_call(command, words, count), 0) &&
           gf_calling_keys_need(worker, command, words, count);
}
