/* Things that move between partitions, and must neither vanish nor multiply: a token that is
 * renamed, money in accounts, and the elements of lists. This holds with `async`, too. */
#include "sim/cluster/subject.h"

#define PLACES 3

/* The numbers in each answer have a fixed sum. */
static const struct {
    const char *request;
    int64_t sum;
    const char *symptom;
} counts[] = {
    {.request = "MGET token:0 token:1 token:2", .sum = 1, .symptom = "a RENAME is torn"},
    {.request = "MGET account:0 account:1 account:2", .sum = 0, .symptom = "a transfer is torn"},
    {.request = "MULTI;LRANGE list:0 0 -1;LRANGE list:1 0 -1;LRANGE list:2 0 -1;EXEC",
     .sum = 111,
     .symptom = "an LMOVE is torn"},
};

static void transfers_prepare(struct sim_call *call)
{
    sim_call_send(call, "MULTI;SET token:0 1;RPUSH list:0 1 10 100;EXEC");
}

static void transfers_write(struct sim_call *call)
{
    uint32_t from = sim_call_draw(call, PLACES);
    uint32_t to = (from + 1 + sim_call_draw(call, PLACES - 1)) % PLACES;
    uint32_t amount = 1 + sim_call_draw(call, 1000);

    switch (sim_call_draw(call, 5)) {
    case 0:
        call->may_fail = true; /* the token may be elsewhere */
        sim_call_send(call, "RENAME token:%u token:%u", from, to);
        break;
    case 1:
        sim_call_send(call, "MULTI;DECRBY account:%u %u;INCRBY account:%u %u;EXEC", from, amount,
                      to, amount);
        break;
    case 2:
        sim_call_send(call,
                      "EVAL redis.call('DECRBY',KEYS[1],%u)redis.call('INCRBY',KEYS[2],%u) "
                      "2 account:%u account:%u",
                      amount, amount, from, to);
        break;
    default:
        sim_call_send(call, "LMOVE list:%u list:%u LEFT RIGHT", from, to);
    }
}

void sim_transfers_block(struct sim_call *call)
{
    uint32_t from = sim_call_draw(call, PLACES);

    sim_call_send(call, "BLMOVE list:%u list:%u LEFT RIGHT 0.2", from, (from + 1) % PLACES);
}

static void count_answered(struct sim_call *call, const struct sim_reply *reply)
{
    int64_t sum = 0;

    for (uint32_t i = 0; i < reply->elements_count; i++)
        sum += sim_call_number(call, &reply->elements[i]);
    sim_call_expect(call, sum == counts[call->key].sum, counts[call->key].symptom);
}

static void transfers_audit(struct sim_call *call)
{
    call->answered = count_answered;
    sim_call_send(call, "%s", counts[call->key].request);
}

static void transfers_read(struct sim_call *call)
{
    call->key = sim_call_draw(call, GF_COUNT(counts));
    transfers_audit(call);
}

const struct sim_subject sim_transfers = {
    .prepare = transfers_prepare,
    .write = transfers_write,
    .read = transfers_read,
    .audit = transfers_audit,
    .keys_count = GF_COUNT(counts),
};
