/* The type of trees. */
#pragma once

#include "modules/keyspace/type.h"

extern const struct gf_type gf_rev_type;
