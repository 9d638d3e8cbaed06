/* How many bytes a request asks of a new sketch, for those who refuse it before it runs.
 *
 * `args` stands behind the key. The result is 0 if the arguments are wrong.
 */
#pragma once

#include "protocol/args.h"

/* CF.RESERVE, CF.INSERT and CF.INSERTNX. */
uint64_t gf_cuckoo_size_asked(struct gf_args *args);

/* CMS.INITBYDIM and CMS.INITBYPROB. */
uint64_t gf_count_min_size_asked(struct gf_args *args);

/* TOPK.RESERVE. */
uint64_t gf_top_k_size_asked(struct gf_args *args);
