/* The built-in types whose blocks can move (core/defrag.h). struct gf_type is installed, and has no
 * room for another function. */
#pragma once

#include "core/defrag.h"

struct gf_object;

/* gf_object_defrag - one step through the blocks of any object's value; true at the end.
 *
 * The value's content and order stay, and so do the object and gf_object_pointer. No command may be
 * in the middle of the value. It may have a tap.
 */
bool gf_object_defrag(const struct gf_object *object, struct gf_defrag_walk *walk);
