/* This node's part in its cluster, in Redis's words. */
#pragma once

#include "shards/map/view.h"

static inline bool gf_role_is_master(const struct gf_view *view)
{
    return view->role == GF_ROLE_LEADER || view->role == GF_ROLE_YIELDING;
}
