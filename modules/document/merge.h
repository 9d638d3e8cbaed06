/* JSON Merge Patch, RFC 7396. */
#pragma once

#include "modules/document/build.h"

/* gf_doc_merge - appends the patched value. Neither node is in `out`. `target` may be zeroed. */
void gf_doc_merge(struct gf_doc_output *out, struct gf_doc_node target, struct gf_doc_node patch);
