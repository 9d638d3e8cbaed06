/* Reading the words of commands about slots. A function that returns false has answered. */
#pragma once

#include <stdbool.h>

#include "shards/map/slot.h"

struct gf_exec;

/* gf_slot_args_refuse - answers "ERR" and this text; always false. */
bool gf_slot_args_refuse(struct gf_exec *x, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* gf_slot_args_slot - the next word, as a slot. */
bool gf_slot_args_slot(struct gf_exec *x, int *ret_slot);

/* gf_slot_args_count - the next word, as a number of 1 .. max. */
bool gf_slot_args_count(struct gf_exec *x, uint32_t max, const char *complaint,
                        uint32_t *ret_count);
