/* The strings of a query's reply, and its frame in RESP3. */
#include "modules/search/results.h"

void gf_results_bytes(struct gf_reply *reply, struct gf_bytes bytes, struct gf_pace *pace)
{
    gf_reply_bulk_paced(reply, bytes, pace);
    gf_pace_step(pace, 1 + (uint32_t)(bytes.size / GF_PACE_STEP_SIZE));
}

void gf_results_begin(struct gf_reply *reply, uint64_t count)
{
    gf_reply_map(reply, 5);
    gf_reply_status(reply, GF_BYTES("attributes"));
    gf_reply_array(reply, 0);
    gf_reply_status(reply, GF_BYTES("format"));
    gf_reply_status(reply, GF_BYTES("STRING"));
    gf_reply_status(reply, GF_BYTES("results"));
    gf_reply_array(reply, count);
}

void gf_results_end_row(struct gf_reply *reply)
{
    gf_reply_status(reply, GF_BYTES("values"));
    gf_reply_array(reply, 0);
}

void gf_results_end(struct gf_reply *reply, uint64_t total, const char *warning)
{
    gf_reply_status(reply, GF_BYTES("total_results"));
    gf_reply_int(reply, (int64_t)total);
    gf_reply_status(reply, GF_BYTES("warning"));
    gf_reply_array(reply, warning != NULL);
    if (warning)
        gf_reply_status(reply, gf_bytes_of(warning));
}
