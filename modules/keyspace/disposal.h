/* Frees the structures of deleted values, so that a crash in there can be named and avoided.
 *
 * Such a crash often comes in the background, long after the command. No key is to blame for it.
 */
#pragma once

#include "modules/keyspace/type.h"

/* As the type's `free` and `free_slice`. */
void gf_disposal_free(const struct gf_type *type, void *value);
bool gf_disposal_free_slice(const struct gf_type *type, void *value, uint64_t budget);

/* gf_disposal_type - whose value this thread is freeing; or NULL. For the handler of a signal. */
const struct gf_type *gf_disposal_type(void);

/* gf_disposal_leak - from now on, the process frees no values of these types (a bit for each
 * id). */
void gf_disposal_leak(uint32_t types);
bool gf_disposal_leaks(void);
