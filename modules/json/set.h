/* What JSON.MSET shares with JSON.SET. */
#pragma once

#include "modules/json/call.h"

/* gf_json_set_plan - notes the edits that put call->values at the path, which is not the root.
 * There are none if the path leads nowhere. */
bool gf_json_set_plan(struct gf_json_call *call);
