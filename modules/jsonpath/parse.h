/* From the text of a path to its tree. */
#pragma once

#include "modules/jsonpath/tree.h"

/* gf_jsonpath_parse - sets the path's tree, or its mistake. `is_legacy` must be set already.
 * After a failure, too, the caller frees the tree. */
bool gf_jsonpath_parse(struct gf_jsonpath *path, struct gf_bytes text);
