/* A few keys that clients change, and a model of what a search must say about them.
 *
 * A document's fields follow from its version. A search is judged on
 * every key whose last write was acknowledged before the search was sent. A write without an
 * answer leaves its keys in doubt until the next scan.
 */
#pragma once

#include "sim/outside/load.h"

#define SIM_DOCUMENTS_INDEXES 2

struct sim_documents_index {
    const char *name;
    const char *definition;
};

extern const struct sim_documents_index sim_documents_indexes[SIM_DOCUMENTS_INDEXES];

/* sim_documents_init - sets load->write. A process plays one run, so there is one model. */
void sim_documents_init(struct sim_load *load);

/* sim_documents_allow_no_index - until the next audit, a search may miss its index. */
void sim_documents_allow_no_index(void);

/* sim_documents_flushed - all keys are gone. */
void sim_documents_flushed(void);

/* sim_documents_audit - reads every key, and searches on every node. Nobody may write meanwhile. */
void sim_documents_audit(void);

/* sim_documents_judged - how many answers to searches have been checked. */
uint64_t sim_documents_judged(void);
