/* The validator for blocks that anybody may have written. */
#pragma once

#include "modules/budget.h"

/* gf_doc_check - the bytes are one value, and keep all promises of node.h. Linear time. */
bool gf_doc_check(struct gf_bytes block, struct gf_budget *budget);

/* gf_doc_check_utf8 - the bytes may be a string or a name. */
bool gf_doc_check_utf8(struct gf_bytes text, struct gf_budget *budget);
