/* KEEPREF, DELREF and ACKED. See stream_refs.h. */
#include "modules/streams/stream_refs.h"

#include "modules/streams/stream_group.h"

bool gf_stream_is_unread(const struct gf_stream *stream, struct gf_id id)
{
    for (uint32_t i = 0; i < stream->groups_count; i++) {
        if (gf_id_compare(stream->groups[i]->last_id, id) < 0)
            return true;
    }
    return false;
}

static bool is_pending(const struct gf_stream *stream, struct gf_id id)
{
    for (uint32_t i = 0; i < stream->groups_count; i++) {
        if (gf_stream_pending_find(stream->groups[i], id))
            return true;
    }
    return false;
}

bool gf_stream_refs_settle(struct gf_stream *stream, struct gf_id id, enum gf_stream_refs refs)
{
    if (refs == GF_STREAM_ACKED)
        return !gf_stream_is_unread(stream, id) && !is_pending(stream, id);
    for (uint32_t i = 0; refs == GF_STREAM_DELREF && i < stream->groups_count; i++)
        (void)gf_stream_pending_remove(stream->groups[i], id);
    return true;
}
