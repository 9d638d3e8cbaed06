/* The checks of admission for feeds and the other site (storage/hints/). */
#pragma once

#include "shards/execution/dispatch/admission.h"

/* gf_hints_mode_check_allowed - refuses what hints could not describe, and keeps clients from the
 * couriers' commands. */
enum gf_admission_verdict gf_hints_mode_check_allowed(struct gf_admission *a);

/* gf_hints_mode_check_room - a write waits while the hints of its keys are at their limit. It is
 * refused when those are not being delivered. */
enum gf_admission_verdict gf_hints_mode_check_room(struct gf_admission *a);
