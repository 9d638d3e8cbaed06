/* The validator for blocks that anybody may have written. */
#pragma once

#include "modules/budget.h"

/* gf_doc_check - the bytes are one value, and keep all promises of node.h. Linear time. */
bool gf_doc_check(struct gf_bytes block, struct gf_budget *budget);
