/* What a client may do on sentinel-port. The port can lack a password while the data has one, so it
 * gives nothing but the addresses and the state of the nodes. */
#pragma once

#include "shards/execution/dispatch/admission.h"

/* Checks of admission. gf_sentinel_mode_check_offered - other commands are unknown on this port.
 * gf_sentinel_mode_check_allowed - for a known command of an authenticated client. */
enum gf_admission_verdict gf_sentinel_mode_check_offered(struct gf_admission *a);
enum gf_admission_verdict gf_sentinel_mode_check_allowed(struct gf_admission *a);
