/* A value from the payload of Redis's or Valkey's DUMP (protocol/rdb/payload.h).
 *
 * The result depends only on the payload, the limits, the clock and the hash seed. The log has all
 * four, so a replay makes the same value.
 */
#pragma once

#include "modules/exec.h"
#include "modules/keyspace/payload.h"

/* gf_rdb_restore - the value in `payload`, which may be any bytes. Changes no key. May pause.
 *
 * ret_value  as gf_keyspace_take gives one, for x->keyspace
 */
enum gf_payload_result gf_rdb_restore(struct gf_exec *x, struct gf_bytes payload,
                                      struct gf_value *ret_value);
