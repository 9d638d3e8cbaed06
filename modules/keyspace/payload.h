/* One value in go-fish's own format. The log holds values so, without the footer. DUMP answers it
 * for what the RDB format cannot hold (modules/keys/rdb_dump.h); RESTORE takes it for every type.
 *
 *   OFFSET  SIZE  MEANING
 *   0       1     id of the value's type
 *   1       n     types from outside the tree: their name (gf_save_bytes), since an id may mean
 *                 another type elsewhere
 *   1 + n   m     what the type's `save` wrote
 *   end-10  2     GF_PAYLOAD_VERSION, low byte first
 *   end-8   8     checksum of everything before, low byte first: XXH3 of each 4096 bytes, and of
 *                 what is left, under the XXH3 of those before (0 at first)
 *
 * The checksum finds accidents. Who makes a payload by hand can make a good checksum, too: what is
 * inside is believed no more than any other bytes of a client.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/bytes.h"
#include "modules/keyspace/dump.h"
#include "modules/keyspace/keyspace.h"
#include "modules/keyspace/type.h"

#define GF_PAYLOAD_VERSION 0x4701u /* its high byte is no version of Redis's */
#define GF_PAYLOAD_FOOTER_SIZE 10

enum gf_payload_result {
    GF_PAYLOAD_OK,
    GF_PAYLOAD_DAMAGED, /* not of this version, or not as it was written */
    GF_PAYLOAD_ODD,     /* as it was written, but no value; or there is no memory for it */
    GF_PAYLOAD_EXPIRED, /* of gf_rdb_restore: a hash whose fields have all expired */
};

/* gf_payload_write - a value without version and checksum, for what has its own: append `object` to
 * the saver's chain. */
void gf_payload_write(const struct gf_type *type, const struct gf_object *object,
                      struct gf_saver *saver);
/* gf_payload_read - what was written so, as gf_payload_load gives it. false: it is no value, or
 * there is no memory for it. */
bool gf_payload_read(const struct gf_keyspace_context *context, struct gf_bytes bytes,
                     struct gf_pace *pace, struct gf_value *ret_value);

/* gf_payload_type_name - of a value that gf_payload_write wrote, also of a type that is not known
 * here. Empty: it is no value.
 *
 * types      as in struct gf_keyspace_context
 */
struct gf_bytes gf_payload_type_name(const struct gf_type *const *types, struct gf_bytes bytes);

/* gf_payload_save - append `object` to the saver's chain, which is empty. */
void gf_payload_save(const struct gf_type *type, const struct gf_object *object,
                     struct gf_saver *saver);

/* gf_payload_seal - append the footer to what the saver's chain holds: version and checksum. */
void gf_payload_seal(struct gf_saver *saver);

/* gf_payload_load - the value in `payload`, for a keyspace with this context.
 *
 * pace       or NULL
 * ret_value  as gf_keyspace_take gives one; gf_value_deinit frees what was not put
 */
enum gf_payload_result gf_payload_load(const struct gf_keyspace_context *context,
                                       struct gf_bytes payload, struct gf_pace *pace,
                                       struct gf_value *ret_value);

/* gf_payload_is_own - its footer has go-fish's version. Checks nothing else. */
bool gf_payload_is_own(struct gf_bytes payload);
