/* Whether an index here can stand for one of the source, so that it need not be built anew.
 *
 * Their words may differ: a snapshot does not keep those of FT.CREATE. Ours may have more fields,
 * and other options that only tune it.
 */
#pragma once

#include "core/pace.h"
#include "modules/index/schema.h"

bool gf_coverage_of_fields(const struct gf_schema *ours, const struct gf_schema *theirs,
                           struct gf_pace *pace);

/* gf_coverage_of_index - the fields, and the options of the whole. */
bool gf_coverage_of_index(const struct gf_schema *ours, const struct gf_schema *theirs,
                          struct gf_pace *pace);
