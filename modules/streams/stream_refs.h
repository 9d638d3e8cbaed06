/* The references of groups to an entry: they have yet to read it, or to acknowledge it. */
#pragma once

#include "modules/streams/stream.h"

/* gf_stream_is_unread - some group has not read as far as this id. */
bool gf_stream_is_unread(const struct gf_stream *stream, struct gf_id id);

/* gf_stream_refs_settle - prepare the deletion of an entry as `refs` says. False: it must stay. */
bool gf_stream_refs_settle(struct gf_stream *stream, struct gf_id id, enum gf_stream_refs refs);
