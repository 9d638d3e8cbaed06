/* Who may write while REPLICAOF is on: only the node that talks to the source, and only for it.
 * Clients may still define indexes, which changes no key. */
#pragma once

#include "shards/execution/dispatch/admission.h"

enum gf_admission_verdict gf_source_mode_check(struct gf_admission *a);

/* gf_source_mode_is_order - a REPLICAOF that would change something. It aborts its transaction, in
 * which a Sentinel also sends CLIENT KILL. */
bool gf_source_mode_is_order(const struct gf_admission *a);
