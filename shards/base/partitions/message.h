/* Messages between the cores of a node. One may also be for its own core.
 *
 *     home: gf_message_send --> `to`: kind->arrive ... gf_message_return --> home: kind->home
 *
 * Those from one core to another arrive in order. On one core, the handlers run within the calls.
 */
#pragma once

#include "core/mesh.h"

struct gf_worker;

struct gf_message_kind {
    void (*arrive)(struct gf_worker *worker, struct gf_message *message);
    void (*home)(struct gf_worker *worker, struct gf_message *message);
    bool may_visit; /* as in struct gf_message */
};

/* gf_message_of - on its home core. */
struct gf_message gf_message_of(const struct gf_worker *worker, const struct gf_message_kind *kind,
                                uint16_t to);

void gf_message_send(struct gf_worker *worker, struct gf_message *message);
void gf_message_return(struct gf_worker *worker, struct gf_message *message);
