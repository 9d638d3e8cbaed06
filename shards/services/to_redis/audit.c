/* See audit.h. */
#include "shards/services/to_redis/audit.h"

#include "shards/cluster/transport/resp.h"
#include "shards/execution/clients/conn_log.h"
#include "shards/services/to_redis/outflow.h"
#include "shards/services/to_redis/query.h"

#define ACKS_FOR_YES 4u
#define FAULTS_MAX (UINT64_C(1) << 52) /* Lua counts exactly up to there */
#define KEY GF_BYTES("gofish:audit:5c1d8e07b3a94f62")
#define SCRIPT(count)                                                                              \
    GF_BYTES("local ok, n = pcall(function() " count " end) "                                      \
             "if not ok or n < 0 + ARGV[1] or n > 0 + ARGV[2] then "                               \
             "redis.call('SET', KEYS[1], '') redis.call('DEL', KEYS[1]) end")
#define FAULTS                                                                                     \
    SCRIPT("local s = redis.call('INFO', 'stats') "                                                \
           "return s:match('unexpected_error_replies:(%d+)') + s:match('evicted_keys:(%d+)')")
/* Of the snapshot's keys. A replica evicts them before it can tell its first count of faults. */
#define MISSING_KEYS                                                                               \
    SCRIPT("local n = redis.call('INFO', 'persistence'):match('load_keys_loaded:(%d+)') or 0 "     \
           "for keys in redis.call('INFO', 'keyspace'):gmatch(':keys=(%d+)') do n = n - keys end " \
           "return math.max(n, 0)")

static void ack_ask(struct gf_outflow *outflow)
{
    gf_resp_put_request(&outflow->out,
                        GF_WORDS(GF_BYTES("REPLCONF"), GF_BYTES("GETACK"), GF_BYTES("*")));
}

static void question_write(struct gf_outflow *outflow, struct gf_bytes script, uint64_t least,
                           uint64_t most)
{
    struct gf_bytes eval[] = {GF_BYTES("EVAL"),  script,          GF_BYTES("1"), KEY,
                              GF_WORD_OF(least), GF_WORD_OF(most)};

    gf_resp_put_request(&outflow->out, GF_WORDS(GF_BYTES("WATCH"), KEY));
    gf_resp_put_request(&outflow->out, eval, GF_COUNT(eval));
    outflow->audit.offset = outflow->offset + gf_chain_size(&outflow->out);
    outflow->audit.acks_count = 0;
    gf_resp_put_request(&outflow->out, &GF_BYTES("MULTI"), 1);
    for (uint32_t i = 0; i < ACKS_FOR_YES; i++)
        ack_ask(outflow);
    gf_resp_put_request(&outflow->out, &GF_BYTES("EXEC"), 1);
    outflow->audit.end_offset = outflow->offset + gf_chain_size(&outflow->out);
    ack_ask(outflow);
}

static bool counts_between(struct gf_outflow *outflow, struct gf_bytes script, uint64_t least,
                           uint64_t most)
{
    question_write(outflow, script, least, most);
    gf_outflow_flush(outflow);
    while (outflow->acked_offset < outflow->audit.end_offset && gf_outflow_await_replica(outflow))
        continue;
    return outflow->audit.acks_count >= ACKS_FOR_YES;
}

/* A binary search whose range grows from 0, which is the usual count. */
static uint64_t faults_count_find(struct gf_outflow *outflow)
{
    uint64_t least = 0, most = 0;

    while (most < FAULTS_MAX && !counts_between(outflow, FAULTS, least, most)) {
        least = most + 1;
        most = 2 * least;
    }
    while (least < most) {
        uint64_t middle = least + (most - least) / 2;

        if (counts_between(outflow, FAULTS, least, middle))
            most = middle;
        else
            least = middle + 1;
    }
    return least;
}

void gf_audit_begin(struct gf_outflow *outflow)
{
    GF_ASSERT(outflow->audit.state == GF_AUDIT_NEEDLESS);
    if (!gf_outflow_is_for_server(outflow))
        return;
    if (counts_between(outflow, FAULTS, 0, FAULTS_MAX) && !counts_between(outflow, FAULTS, 1, 0)) {
        outflow->audit.state = GF_AUDIT_ON;
        outflow->audit.faults_count = faults_count_find(outflow);
        if (!counts_between(outflow, MISSING_KEYS, 0, 0) && gf_outflow_is_on(outflow)) {
            gf_outflow_bar(outflow);
            gf_outflow_fail(outflow, "it has evicted keys of the snapshot: see its maxmemory");
        }
        gf_audit_ask(outflow);
    } else if (gf_outflow_is_on(outflow)) {
        outflow->audit.state = GF_AUDIT_IMPOSSIBLE;
        gf_conn_log(outflow->conn, GF_INCIDENT_REPLICA_LOST,
                    "does not count for CATCH-UP: it cannot be checked without its commands EVAL, "
                    "INFO, SET, DEL, WATCH, MULTI and EXEC");
    }
}

void gf_audit_ask(struct gf_outflow *outflow)
{
    if (outflow->audit.state == GF_AUDIT_ON)
        question_write(outflow, FAULTS, outflow->audit.faults_count, outflow->audit.faults_count);
    else if (outflow->terms.is_psync)
        ack_ask(outflow);
}

bool gf_audit_has_passed(struct gf_outflow *outflow)
{
    if (outflow->audit.state != GF_AUDIT_ON)
        return true;
    if (outflow->acked_offset < outflow->audit.end_offset)
        return false;
    if (outflow->audit.acks_count >= ACKS_FOR_YES)
        return true;
    gf_outflow_bar(outflow);
    gf_outflow_fail(outflow,
                    "it has refused a write or evicted a key: see its log. It may lack RedisJSON, "
                    "RedisBloom, RediSearch, a database or a renamed command");
    return false;
}
