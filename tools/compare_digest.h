/* A number for what a value means to its user, whichever server has encoded it.
 *
 * It leaves out what Redis does not pass on to its own replicas either: the times and counters of
 * consumer groups, and consumers without pending entries.
 */
#pragma once

#include <stdint.h>

#include "core/bytes.h"

#define DIGEST_NOTHING 0 /* also of a hash whose fields have all expired */

/* digest_of_value - of an answer to DUMP. An unknown type counts by its bytes. */
uint64_t digest_of_value(struct gf_bytes payload, uint64_t now_ms);

/* digest_of_functions - of an answer to FUNCTION DUMP. */
uint64_t digest_of_functions(struct gf_bytes payload);
