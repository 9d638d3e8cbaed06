/* The nodes on which an outflow's keys change. For the outflow's fiber.
 *
 * In a spread cluster these are all owners of partitions and this node, each behind a circuit.
 * Otherwise there is one, behind the bridge. The loss of one fails the outflow.
 */
#pragma once

#include "core/buf.h"

struct gf_circuit;
struct gf_outflow;

struct gf_export_source {
    struct gf_outflow *outflow;
    struct gf_circuit *circuit; /* or NULL */
    struct gf_buf reply;
};

struct gf_export_sources {
    struct gf_outflow *outflow;
    struct gf_export_source *items; /* owned */
    uint32_t count;
    int64_t ownership; /* gf_tap_ownership, when they were chosen */
};

void gf_export_sources_open(struct gf_export_sources *sources, struct gf_outflow *outflow);
void gf_export_sources_close(struct gf_export_sources *sources);

/* gf_export_sources_ask - a command that answers a string, to all at once. */
void gf_export_sources_ask(struct gf_export_sources *sources, const struct gf_bytes *words,
                           uint32_t count);

/* gf_export_sources_tap - asks "REPLCONF tap verb" (tap.h). */
void gf_export_sources_tap(struct gf_export_sources *sources, const char *verb);

/* gf_export_sources_text - that string, until the next question. Empty if the outflow fails. */
struct gf_bytes gf_export_sources_text(const struct gf_export_sources *sources, uint32_t index);
