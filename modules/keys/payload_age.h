/* Which payloads of RESTORE the nodes of a cluster of version 3 cannot load. */
#pragma once

#include "core/bytes.h"

/* gf_payload_is_later - it has a built-in type from GF_TYPE_SERIES on, members that expire, or an
 * RDB type that those nodes do not know. Looks only at its ends, and verifies nothing. */
bool gf_payload_is_later(struct gf_bytes payload);
