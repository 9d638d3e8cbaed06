/* Conditions on what a string holds: its bytes, or its digest (XXH3 as 16 hex digits). */
#pragma once

#include "modules/keyspace/object.h"
#include "modules/strings/strings_options.h"

/* gf_string_compare - checks the one of GF_STRING_COMPARES that was given. It may pause.
 *
 * object     NULL: there is no key, which differs from every value
 * Returns    false when an error is answered or the command is put off (gf_exec_is_long)
 */
bool gf_string_compare(struct gf_exec *x, const struct gf_string_options *options,
                       const struct gf_object *object, bool *ret_holds);
