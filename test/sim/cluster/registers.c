/* Registers, to which every write brings a new value. Their histories must be linearizable.
 *
 * An even register is one key. An odd one is three keys, which are always written together.
 */
#include "sim/cluster/users.h"
#include "sim/history.h"

#define REGISTERS 6

struct registers {
    struct sim_history histories[REGISTERS];
    uint32_t last_value;
};

static struct sim_history *history_of(const struct sim_call *call)
{
    return &((struct registers *)call->state)->histories[call->key];
}

static void write_answered(struct sim_call *call, const struct sim_reply *reply)
{
    sim_call_expect(call, sim_reply_is(reply, SIM_REPLY_STATUS, "OK"), "the answer is not OK");
    sim_history_write(history_of(call), call->value, call->tick, call->users->ticks);
    sim_call_count_write(call);
}

static void write_lost(struct sim_call *call)
{
    sim_history_write(history_of(call), call->value, call->tick, SIM_NEVER_ANSWERED);
}

static void registers_write(struct sim_call *call)
{
    struct registers *registers = call->state;
    uint32_t key = call->key = sim_call_draw(call, REGISTERS);
    uint32_t value = call->value = ++registers->last_value;

    call->answered = write_answered;
    call->lost = write_lost;
    if (key % 2 == 0)
        sim_call_send(call, "SET reg:%u:0 %u", key, value);
    else
        sim_call_send(call, "MSET reg:%u:0 %u reg:%u:1 %u reg:%u:2 %u", key, value, key, value, key,
                      value);
}

static void read_answered(struct sim_call *call, const struct sim_reply *reply)
{
    int64_t value = sim_call_number(call, reply->elements_count > 0 ? reply->elements : reply);

    for (uint32_t i = 1; i < reply->elements_count; i++)
        sim_call_expect(call, sim_call_number(call, &reply->elements[i]) == value,
                        "an MSET is torn");
    sim_history_read(history_of(call), (uint64_t)value, call->tick, call->users->ticks);
}

static void registers_audit(struct sim_call *call)
{
    call->answered = read_answered;
    if (call->key % 2 == 0)
        sim_call_send(call, "GET reg:%u:0", call->key);
    else
        sim_call_send(call, "MGET reg:%u:0 reg:%u:1 reg:%u:2", call->key, call->key, call->key);
}

static void registers_read(struct sim_call *call)
{
    call->key = sim_call_draw(call, REGISTERS);
    call->answered = read_answered;
    if (call->key % 2 == 1 && sim_one_in(call->world, 2))
        sim_call_send(call, "GET reg:%u:%u", call->key, sim_call_draw(call, 3));
    else
        registers_audit(call);
}

static void registers_finish(struct sim_users *users, void *state)
{
    struct registers *registers = state;
    char why[256];

    for (uint32_t key = 0; key < REGISTERS; key++) {
        if (!users->may_lose && !sim_history_check(&registers->histories[key], why, sizeof(why)))
            sim_fail(users->cluster->world, "reg:%u is not linearizable: %s", key, why);
        sim_history_deinit(&registers->histories[key]);
    }
}

const struct sim_subject sim_registers = {
    .state_size = sizeof(struct registers),
    .write = registers_write,
    .read = registers_read,
    .audit = registers_audit,
    .keys_count = REGISTERS,
    .finish = registers_finish,
};
