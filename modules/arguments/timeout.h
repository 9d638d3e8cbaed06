/* The timeout argument of blocking commands. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "modules/exec.h"

/* gf_timeout_read - a word as seconds with a fraction, rounded up to milliseconds; an error is
 * remembered in x->args. 0 = for ever. */
uint64_t gf_timeout_read(struct gf_exec *x, struct gf_bytes word);

/* gf_timeout_next - the next word, which is the last; false: an error is answered. */
bool gf_timeout_next(struct gf_exec *x, uint64_t *ret_timeout_ms);

/* gf_timeout_has_passed - this is the last run of a command that has waited in vain. One without
 * GF_POPS gets that run even during CLIENT PAUSE, so it must take nothing then. */
static inline bool gf_timeout_has_passed(const struct gf_exec *x)
{
    return x->wait && x->wait->over && x->wait->again;
}
