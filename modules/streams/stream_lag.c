/* The counters of groups. See stream_lag.h. */
#include "modules/streams/stream_lag.h"

#include "modules/exec.h"

static bool is_before_first(const struct gf_stream *stream, struct gf_id id)
{
    return gf_id_compare(id, gf_stream_first_id(stream)) < 0;
}

/* Entries from `id` on were deleted, or may have been. */
static bool has_gaps(const struct gf_stream *stream, struct gf_id id)
{
    return stream->length > 0 && gf_id_compare(id, stream->max_deleted) <= 0 &&
           !is_before_first(stream, stream->max_deleted);
}

/* RESTORE can set a stream's counter to any number. */
static int64_t capped(uint64_t count)
{
    return count < INT64_MAX ? (int64_t)count : INT64_MAX;
}

/* The number of the entry with this id among all that were ever added; or unknown. */
static int64_t number_of(const struct gf_stream *stream, struct gf_id id)
{
    int first_order = gf_id_compare(id, gf_stream_first_id(stream));
    int last_order = gf_id_compare(id, stream->last_id);

    if (stream->entries_added == 0 || last_order == 0 || (stream->length == 0 && last_order < 0))
        return capped(stream->entries_added);
    if (last_order < 0 && first_order <= 0 && is_before_first(stream, stream->max_deleted))
        return capped(stream->entries_added - stream->length + (first_order == 0));
    return GF_STREAM_READ_UNKNOWN;
}

bool gf_stream_lag(const struct gf_stream *stream, const struct gf_stream_group *group,
                   int64_t *ret_lag)
{
    int64_t read = group->entries_read;

    if (stream->length == 0 ||
        (is_before_first(stream, group->last_id) && is_before_first(stream, stream->max_deleted)))
        read = capped(stream->entries_added - stream->length);
    else if (read == GF_STREAM_READ_UNKNOWN || has_gaps(stream, group->last_id))
        read = number_of(stream, group->last_id);
    if (read == GF_STREAM_READ_UNKNOWN)
        return false;
    *ret_lag = (int64_t)((uint64_t)capped(stream->entries_added) - (uint64_t)read);
    return true;
}

void gf_stream_group_advance(const struct gf_stream *stream, struct gf_stream_group *group,
                             struct gf_id id, const struct gf_limits *limits)
{
    bool may_skip = limits->stream_counts_trimmed ? is_before_first(stream, group->last_id) ||
                                                        has_gaps(stream, group->last_id)
                                                  : has_gaps(stream, id);

    if (group->entries_read != GF_STREAM_READ_UNKNOWN && !may_skip)
        group->entries_read += group->entries_read < INT64_MAX;
    else if (stream->entries_added > 0)
        group->entries_read = number_of(stream, id);
    group->last_id = id;
}

void gf_stream_group_set_read(const struct gf_stream *stream, struct gf_stream_group *group,
                              int64_t count, const struct gf_limits *limits)
{
    if (limits->stream_counts_trimmed && count > 0 && (uint64_t)count > stream->entries_added)
        count = (int64_t)stream->entries_added;
    group->entries_read = count;
}
