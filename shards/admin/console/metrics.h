/* From the text of INFO to Prometheus's text format, by the rows of metric_table.h. */
#pragma once

#include "core/buf.h"

/* gf_metrics_format - appends the metrics whose lines are in `text`, and leaves out the others.
 *
 * In a label, a byte that is not printable ASCII appears as \xff.
 */
void gf_metrics_format(struct gf_bytes text, struct gf_buf *out);
