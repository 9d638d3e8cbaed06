/* Earlier versions of go-fish answer DUMP in go-fish's own format. This converts such an answer to
 * the RDB format, with the server's code for RESTORE and DUMP. A set whose members expire still
 * comes in that format, and loses their expiry. */
#pragma once

#include "core/buf.h"
#include "modules/keyspace/payload.h"
#include "modules/registry.h"

struct old_dump {
    struct gf_registry *registry; /* owned */
    struct gf_keyspace_context context;
    struct gf_keyspace *keyspace; /* holds the value that was converted last; owned */
};

void old_dump_init(struct old_dump *old);
void old_dump_deinit(struct old_dump *old);

/* old_dump_convert - replaces `payload` if the result is GF_PAYLOAD_OK.
 *
 * Returns    GF_PAYLOAD_DAMAGED for another format, GF_PAYLOAD_EXPIRED for a value whose parts have
 *            all expired, GF_PAYLOAD_ODD for a value that cannot be converted
 */
enum gf_payload_result old_dump_convert(struct old_dump *old, struct gf_buf *payload);
