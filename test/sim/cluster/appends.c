/* Strings to which every write appends its own number. Nothing is overwritten, so each string shows
 * its whole history, and no later write can hide a lost one.
 *
 * What anybody sees of a string must be a prefix of its final value: a read, a READONLY read, or
 * a copy in another partition. A write that a subscriber has heard of must be there in the end.
 */
#include <stdlib.h>

#include "sim/cluster/users.h"

#define STRINGS 4
#define WRITES_MAX 8192
#define ITEM "%04u,"
#define ITEM_SIZE 5
/* Writes announce themselves here, by PUBLISH or by a keyspace event. */
#define CHANNEL "__keyevent@0__:setbit"

struct write {
    uint8_t strings; /* a bit for each that it appends to; 0 once it is refused */
    uint8_t found;   /* ... that has it in the end */
    bool is_heard;
};

struct appends {
    struct write writes[WRITES_MAX]; /* by number, from 1 */
    uint32_t last_number;
    uint16_t items[STRINGS][WRITES_MAX]; /* as far as they were seen; or 0 */
    uint32_t lengths[STRINGS];           /* the most items that were seen */
};

static void item_see(struct sim_call *call, uint32_t string, uint32_t place, uint32_t number)
{
    struct appends *appends = call->state;
    uint16_t *item = &appends->items[string][place];

    sim_call_expect_durable(call, *item == 0 || *item == number, "a write that was seen is lost");
    *item = (uint16_t)number;
    if (appends->lengths[string] <= place)
        appends->lengths[string] = place + 1;
}

static void string_choose(struct sim_call *call, uint32_t string)
{
    call->key = string;
    call->floor = ((struct appends *)call->state)->lengths[string];
}

/* ---- writing --------------------------------------------------------------------------------- */

static void write_answered(struct sim_call *call, const struct sim_reply *reply)
{
    int64_t length =
        sim_call_number(call, reply->elements_count > 0 ? reply->elements : reply) / ITEM_SIZE;

    sim_call_expect(call, length > 0 && length < WRITES_MAX, "the length cannot be");
    sim_call_expect_durable(call, length > call->floor, "a write that was seen is lost");
    item_see(call, call->key, (uint32_t)length - 1, call->value);
    sim_call_count_write(call);
}

static void write_refused(struct sim_call *call)
{
    ((struct appends *)call->state)->writes[call->value].strings = 0;
}

static void append(struct sim_call *call, struct write *write)
{
    uint32_t key = call->key;
    uint32_t other = (key + 1 + sim_call_draw(call, STRINGS - 1)) % STRINGS;
    uint32_t number = call->value;

    write->strings = (uint8_t)(1u << key);
    switch (sim_call_draw(call, 6)) {
    case 0:
        write->strings |= (uint8_t)(1u << other);
        sim_call_send(
            call, "MULTI;APPEND str:%u " ITEM ";APPEND str:%u " ITEM ";PUBLISH " CHANNEL " %u;EXEC",
            key, number, other, number, number);
        break;
    case 1:
        sim_call_send(call, "MULTI;APPEND str:%u " ITEM ";SETBIT %u{str:%u} 0 1;EXEC", key, number,
                      number, key);
        break;
    case 2:
        sim_call_send(call,
                      "EVAL return{redis.call('APPEND',KEYS[1],ARGV[1]),"
                      "redis.call('PUBLISH','" CHANNEL "',ARGV[1])} 1 str:%u " ITEM,
                      key, number);
        break;
    default:
        sim_call_send(call, "APPEND str:%u " ITEM, key, number);
    }
}

static void appends_write(struct sim_call *call)
{
    struct appends *appends = call->state;

    string_choose(call, sim_call_draw(call, STRINGS));
    if (sim_one_in(call->world, 5) || appends->last_number + 1 == WRITES_MAX) {
        sim_call_send(call, "COPY str:%u copy:%u REPLACE", call->key, call->key);
        return;
    }
    call->value = ++appends->last_number;
    call->answered = write_answered;
    call->refused = write_refused;
    append(call, &appends->writes[call->value]);
}

/* ---- reading --------------------------------------------------------------------------------- */

static uint32_t length_of(const struct sim_reply *reply)
{
    return reply->kind == SIM_REPLY_BULK ? (uint32_t)(reply->text.size / ITEM_SIZE) : 0;
}

static uint32_t number_at(struct sim_world *world, const struct appends *appends, const char *text)
{
    unsigned long number = strtoul(text, NULL, 10);

    SIM_CHECK(world, number > 0 && number <= appends->last_number);
    return (uint32_t)number;
}

static void read_answered(struct sim_call *call, const struct sim_reply *reply)
{
    sim_call_expect_durable(call, length_of(reply) >= call->floor,
                            "a read is stale, or a write that was seen is lost");
    for (size_t place = 0; place < length_of(reply); place++)
        item_see(call, call->key, (uint32_t)place,
                 number_at(call->world, call->state, reply->text.data + place * ITEM_SIZE));
}

static void appends_read(struct sim_call *call)
{
    bool is_copy = sim_one_in(call->world, 4);

    string_choose(call, sim_call_draw(call, STRINGS));
    call->floor = is_copy ? 0 : call->floor;
    call->answered = read_answered;
    sim_call_send(call, "GET %s:%u", is_copy ? "copy" : "str", call->key);
}

void sim_appends_read_stale(struct sim_call *call)
{
    call->key = sim_call_draw(call, STRINGS);
    call->answered = read_answered;
    sim_call_send(call, "READONLY;GET str:%u", call->key);
}

void sim_appends_subscribe(struct sim_call *call)
{
    sim_call_send(call, "SUBSCRIBE " CHANNEL);
}

void sim_appends_hear(struct sim_world *world, void *state, struct gf_bytes message)
{
    struct appends *appends = state;

    appends->writes[number_at(world, appends, message.data)].is_heard = true;
}

/* ---- in the end ------------------------------------------------------------------------------ */

static void audit_answered(struct sim_call *call, const struct sim_reply *reply)
{
    struct appends *appends = call->state;
    const struct sim_reply *string = &reply->elements[0];

    sim_call_expect(call, reply->elements_count == 2, "the answer is no pair");
    call->floor = 0;
    read_answered(call, &reply->elements[1]);
    string_choose(call, call->key);
    read_answered(call, string);
    for (uint32_t place = 0; place < length_of(string); place++) {
        struct write *write = &appends->writes[appends->items[call->key][place]];

        sim_call_expect(call, !(write->found >> call->key & 1), "a write has run twice");
        write->found |= (uint8_t)(1u << call->key);
    }
}

static void appends_audit(struct sim_call *call)
{
    call->answered = audit_answered;
    sim_call_send(call, "MGET str:%u copy:%u", call->key, call->key);
}

static void appends_finish(struct sim_users *users, void *state)
{
    const struct appends *appends = state;
    struct sim_world *world = users->cluster->world;

    for (uint32_t number = 1; number <= appends->last_number; number++) {
        const struct write *write = &appends->writes[number];

        if (write->found != 0 && write->strings == 0)
            sim_fail(world, "a refused write has run: " ITEM, number);
        if (write->found != 0 && write->found != write->strings)
            sim_fail(world, "a transaction is torn: " ITEM, number);
        if (write->found == 0 && write->is_heard && !users->may_lose)
            sim_fail(world, "a subscriber has heard of a lost write: " ITEM, number);
    }
}

const struct sim_subject sim_appends = {
    .state_size = sizeof(struct appends),
    .write = appends_write,
    .read = appends_read,
    .audit = appends_audit,
    .keys_count = STRINGS,
    .finish = appends_finish,
};
