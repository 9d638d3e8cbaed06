/* Whether there is memory for the copies of a whole value, under a cap on the process's memory.
 *
 * The log records a value that a command moves or stores as a result, and cannot always take it in
 * small pieces (gf_exec_will_store). So such a command asks here before it changes anything, and
 * answers GF_MSG_OOM if the answer is no. A replay is never refused, because it records nothing.
 * See core/reserve.h.
 */
#pragma once

#include "core/reserve.h"
#include "modules/place.h"

#define GF_COPIES_LOGGED 3 /* of a value at one time: as saved, in an entry, in a batch */

/* gf_exec_is_logged_under_cap - false: the command need not measure its value. */
static inline bool gf_exec_is_logged_under_cap(const struct gf_exec *x)
{
    return gf_reserve_is_capped() && x->events->did != NULL;
}

/* gf_exec_may_log - the log can record a value of `size` bytes. */
static inline bool gf_exec_may_log(const struct gf_exec *x, size_t size)
{
    return !gf_exec_is_logged_under_cap(x) || gf_reserve_promise(GF_COPIES_LOGGED * size, 0);
}

/* gf_value_measure - the bytes of an object's value. It looks at every element, and may pause. */
static inline size_t gf_value_measure(struct gf_exec *x, const struct gf_place *place,
                                      const struct gf_object *object)
{
    return gf_type_memory(gf_place_type(place, object), object, 0, &x->pace);
}

/* gf_exec_may_log_object - the log can record this object's value. */
static inline bool gf_exec_may_log_object(struct gf_exec *x, const struct gf_place *place,
                                          const struct gf_object *object)
{
    return !gf_exec_is_logged_under_cap(x) ||
           gf_exec_may_log(x, gf_value_measure(x, place, object));
}
