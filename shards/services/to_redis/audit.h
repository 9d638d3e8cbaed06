/* Finds out whether a replica has refused a command or evicted a key. For the outflow's fiber.
 *
 * A Redis only counts such faults, and acknowledges the bytes all the same. Its primary hears
 * nothing from it but offsets. So a question about that count is put in a way that offsets answer:
 *
 *   WATCH k
 *   EVAL ...       sets and deletes k, unless the count is in the range that is asked for
 *   MULTI          <-- the question's offset; that of a replica stands still inside a transaction
 *   REPLCONF GETACK, several times
 *   EXEC
 *
 * Several acknowledgements of the question's offset mean yes. The periodic one may be there anyway.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_outflow;

enum gf_audit_state {
    GF_AUDIT_NEEDLESS, /* it is a tool, which does not go on after an error in silence */
    GF_AUDIT_ON,
    GF_AUDIT_IMPOSSIBLE, /* it lacks one of those commands, so it is never known to be complete */
};

struct gf_audit {
    enum gf_audit_state state;
    uint64_t faults_count; /* of the replica, when it had loaded the snapshot */
    uint64_t offset;       /* of the last question ... */
    uint64_t end_offset;   /* ... which is answered when this one is acknowledged */
    uint64_t acks_count;   /* of `offset` */
};

/* gf_audit_begin - between the snapshot and the first change. It waits for the replica. */
void gf_audit_begin(struct gf_outflow *outflow);

/* gf_audit_ask - about all that was written so far. It also asks for an acknowledgement. */
void gf_audit_ask(struct gf_outflow *outflow);

/* gf_audit_has_passed - false until the last question is answered. A fault fails the outflow. */
bool gf_audit_has_passed(struct gf_outflow *outflow);

static inline void gf_audit_note_ack(struct gf_audit *audit, uint64_t offset)
{
    audit->acks_count += offset == audit->offset;
}
