/* The metrics, one row each, and where in the text of INFO their values are.
 *
 * A line of that text is `name:value`, or `name:field=value,...`. A pattern is a name, or a prefix
 * and `*`. A row gives one sample for each line and field that match.
 */
#pragma once

#include <stddef.h>

struct gf_metric {
    const char *name;
    const char *type;  /* Prometheus's; NULL if the row adds to the summary above it */
    const char *line;  /* a pattern                                                  */
    const char *field; /* a pattern; NULL for the whole value of the line            */
    /* `label=source,...`, or only `label` if the source has that name. A source is a field of the
     * line, or else another line. $line is the line's name; $1 and $2 are what the stars of `line`
     * and `field` have matched. */
    const char *labels;
    const char *is; /* a pattern: the sample is 1 if the value matches, else 0 */
    double divisor; /* 0 = none                                                */
    const char *help;
};

extern const struct gf_metric gf_metric_table[];
extern const size_t gf_metric_table_count;
