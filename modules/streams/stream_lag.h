/* How many entries a group has read, and how many it has not, as far as that can be known. */
#pragma once

#include "modules/streams/stream.h"
#include "modules/streams/stream_group.h"

/* gf_stream_lag - false if it is not known. */
bool gf_stream_lag(const struct gf_stream *stream, const struct gf_stream_group *group,
                   int64_t *ret_lag);

/* The next two obey limits->stream_counts_trimmed, so that an old log gives the same data. */

/* gf_stream_group_advance - the group has read this entry, which is behind its last one. */
void gf_stream_group_advance(const struct gf_stream *stream, struct gf_stream_group *group,
                             struct gf_id id, const struct gf_limits *limits);
/* gf_stream_group_set_read - as ENTRIESREAD asks. */
void gf_stream_group_set_read(const struct gf_stream *stream, struct gf_stream_group *group,
                              int64_t count, const struct gf_limits *limits);
