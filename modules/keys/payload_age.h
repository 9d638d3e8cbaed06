/* Which payloads of RESTORE the nodes of a cluster of version 3 cannot load. */
#pragma once

#include "core/bytes.h"

/* gf_payload_has_later_type - it has a built-in type from GF_TYPE_SERIES on, or an RDB type that
 * those nodes do not know. Looks only at its ends, and verifies nothing. */
bool gf_payload_has_later_type(struct gf_bytes payload);
