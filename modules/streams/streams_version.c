/* The options and payloads that need cluster version 2. See streams_version.h. */
#include "modules/streams/streams_version.h"

#include "modules/streams/stream_rdb.h"
#include "modules/streams/streams.h"

#define FOOTER_SIZE (2 + GF_RDB_CHECKSUM_SIZE) /* of a payload */

bool gf_streams_write_is_new(const struct gf_bytes *words, uint32_t count)
{
    struct gf_args args = {.words = words, .count = count, .index = 2};
    struct gf_streams_trim_options options = {.limited = false};

    while (gf_streams_next_trim(&args, &options) || gf_args_skip_if(&args, "NOMKSTREAM"))
        continue;
    return options.trim.refs != GF_STREAM_REFS_DEFAULT || gf_args_skip_if(&args, "IDMP") ||
           gf_args_skip_if(&args, "IDMPAUTO");
}

bool gf_streams_read_is_new(const struct gf_bytes *words, uint32_t count)
{
    for (uint32_t i = 1; i < count && !gf_bytes_is(words[i], "STREAMS"); i++) {
        if (gf_bytes_is(words[i], "CLAIM"))
            return true;
        if (gf_bytes_is(words[i], "GROUP"))
            i += 2;
    }
    return false;
}

bool gf_streams_restore_is_new(const struct gf_bytes *words, uint32_t count)
{
    struct gf_bytes end = GF_BYTES(GF_STREAM_ANNEX_END);
    struct gf_bytes payload = words[3];

    GF_ASSERT(count > 3);
    if (payload.size <= end.size + FOOTER_SIZE)
        return false;
    return payload.data[0] == GF_RDB_STREAM_4 || payload.data[0] == GF_RDB_STREAM_5 ||
           (payload.data[0] >= GF_RDB_STREAM &&
            memcmp(payload.data + payload.size - FOOTER_SIZE - end.size, end.data, end.size) == 0);
}
