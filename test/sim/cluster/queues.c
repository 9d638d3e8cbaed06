/* Job queues with priorities, as Sidekiq has them. Each element is a number that is pushed once.
 * Workers block on several queues, and must be served from the first one that has an element.
 *
 * An answer can prove that an element is gone: it was delivered, a read has missed it, or a pop has
 * passed over its queue. No request that is sent after such an answer may find the element.
 */
#include <stdio.h>

#include "sim/cluster/users.h"

#define QUEUES 3 /* of each type; the first is the most urgent */
#define ELEMENTS_MAX 4096
#define PUSHED_MAX 3                                   /* by one command */
#define HELD_MAX (SIM_REPLY_ELEMENTS_MAX - PUSHED_MAX) /* so that one reply shows them all */
#define PASSED_OVER "a pop has passed over an element"

enum type { LISTS, SORTED_SETS, TYPES };

struct element {
    uint64_t sent_tick;
    uint64_t there_tick; /* when an answer first proved that it was pushed; or 0 */
    uint64_t gone_tick;  /* ... that it is gone; or 0 */
    const char *symptom; /* if it is found after that */
    uint8_t queue;
    bool is_refused;
    bool is_delivered;
};

/* The queues of one type. A call's `key` is the type. */
struct family {
    char names[QUEUES][16];
    struct element elements[ELEMENTS_MAX];
    uint32_t count;
    uint32_t unanswered_count; /* pops; each may have taken one element */
};

static struct family *family_of(const struct sim_call *call)
{
    return (struct family *)call->state + call->key;
}

/* The names are drawn, so that seeds differ in which queues share a partition or a core. */
static struct family *family_choose(struct sim_call *call, enum type type)
{
    struct family *family;

    call->key = type;
    family = family_of(call);
    for (uint32_t i = 0; i < QUEUES; i++) {
        if (family->names[i][0] == '\0')
            snprintf(family->names[i], sizeof(family->names[i]), "q%u%u:%u", type, i,
                     sim_call_draw(call, 1000));
    }
    return family;
}

/* ---- what answers prove ---------------------------------------------------------------------- */

static bool was_there(const struct element *element, uint64_t tick)
{
    return element->there_tick != 0 && element->there_tick < tick;
}

static void element_prove(const struct sim_call *call, struct element *element)
{
    if (element->there_tick == 0)
        element->there_tick = ++call->users->ticks;
}

static void element_bury(const struct sim_call *call, struct element *element, const char *symptom)
{
    if (element->gone_tick != 0)
        return;
    element->gone_tick = ++call->users->ticks;
    element->symptom = symptom;
}

/* The answer to the call has this element. */
static struct element *element_find(const struct sim_call *call, const struct sim_reply *reply)
{
    struct family *family = family_of(call);
    int64_t number = sim_call_number(call, reply);
    struct element *element;

    sim_call_expect(call, number >= 0 && number < family->count, "nobody has pushed this");
    element = &family->elements[number];
    sim_call_expect(call, !element->is_refused, "a refused write has run");
    sim_call_expect_durable(call, element->gone_tick == 0 || element->gone_tick > call->tick,
                            element->symptom);
    element_prove(call, element);
    return element;
}

/* At some time after the tick, a pop has found the first `count` queues empty. */
static void queues_pass(const struct sim_call *call, uint32_t count, uint64_t tick)
{
    struct family *family = family_of(call);

    for (uint32_t i = 0; i < family->count; i++) {
        if (family->elements[i].queue < count && was_there(&family->elements[i], tick))
            element_bury(call, &family->elements[i], PASSED_OVER);
    }
}

/* ---- popping --------------------------------------------------------------------------------- */

static void pop_answered(struct sim_call *call, const struct sim_reply *reply)
{
    struct element *element;

    if (reply->kind == SIM_REPLY_NULL) {
        queues_pass(call, call->value, call->tick);
        return;
    }
    sim_call_expect(call, reply->elements_count >= 2, "the answer is no pair");
    element = element_find(call, &reply->elements[1]);
    sim_call_expect(
        call,
        sim_reply_is(&reply->elements[0], SIM_REPLY_BULK, family_of(call)->names[element->queue]),
        "an element comes from another queue");
    sim_call_expect_durable(call, !element->is_delivered, "an element is delivered twice");
    element->is_delivered = true;
    element_bury(call, element, "an element that was delivered is back");
    queues_pass(call, element->queue,
                call->tick > element->sent_tick ? call->tick : element->sent_tick);
    sim_call_count_write(call);
}

static void pop_lost(struct sim_call *call)
{
    family_of(call)->unanswered_count++;
}

/* It takes from the first `value` queues, and returns their names. */
static const char *pop_prepare(struct sim_call *call, char *keys, size_t size)
{
    const struct family *family = family_choose(call, sim_call_draw(call, TYPES));
    size_t used = 0;

    call->value = sim_one_in(call->world, 4) ? 1 + sim_call_draw(call, QUEUES) : QUEUES;
    call->answered = pop_answered;
    call->lost = pop_lost;
    for (uint32_t i = 0; i < call->value; i++)
        used += (size_t)snprintf(keys + used, size - used, " %s", family->names[i]);
    return keys + 1;
}

void sim_queues_block(struct sim_call *call)
{
    char text[64];
    const char *keys = pop_prepare(call, text, sizeof(text));
    const char *timeout = sim_one_in(call->world, 2) ? "0.01" : "0.2";

    if (call->key == SORTED_SETS)
        sim_call_send(call, "BZPOPMIN %s %s", keys, timeout);
    else if (sim_one_in(call->world, 3))
        sim_call_send(call, "BLMPOP %s %u %s LEFT", timeout, call->value, keys);
    else
        sim_call_send(call, "%s %s %s", sim_one_in(call->world, 2) ? "BLPOP" : "BRPOP", keys,
                      timeout);
}

static void pop_at_once(struct sim_call *call)
{
    char text[64];
    const char *keys = pop_prepare(call, text, sizeof(text));

    sim_call_send(call, call->key == LISTS ? "LMPOP %u %s LEFT" : "ZMPOP %u %s MIN", call->value,
                  keys);
}

/* ---- pushing: the elements from `floor` up to `value` ---------------------------------------- */

static void push_answered(struct sim_call *call, const struct sim_reply *reply)
{
    sim_call_expect(call, sim_call_number(call, reply) >= call->value - call->floor,
                    "a push counts too few elements");
    for (uint32_t i = call->floor; i < call->value; i++)
        element_prove(call, &family_of(call)->elements[i]);
    sim_call_count_write(call);
}

static void push_refused(struct sim_call *call)
{
    for (uint32_t i = call->floor; i < call->value; i++)
        family_of(call)->elements[i].is_refused = true;
}

static bool is_full(const struct family *family)
{
    uint32_t held = 0;

    for (uint32_t i = 0; i < family->count; i++)
        held += family->elements[i].gone_tick == 0 && !family->elements[i].is_refused;
    return held > HELD_MAX || family->count + PUSHED_MAX > ELEMENTS_MAX;
}

static void queues_write(struct sim_call *call)
{
    struct family *family = family_choose(call, sim_call_draw(call, TYPES));
    uint8_t queue = (uint8_t)sim_call_draw(call, QUEUES);
    char words[64];
    size_t used = 0;

    if (is_full(family) || sim_one_in(call->world, 6)) {
        pop_at_once(call);
        return;
    }
    call->floor = family->count;
    call->value = family->count += 1 + sim_call_draw(call, PUSHED_MAX);
    call->answered = push_answered;
    call->refused = push_refused;
    for (uint32_t i = call->floor; i < call->value; i++) {
        family->elements[i] = (struct element){.sent_tick = call->tick, .queue = queue};
        used += (size_t)snprintf(words + used, sizeof(words) - used, "%s %u",
                                 call->key == LISTS ? "" : " 0", i);
    }
    sim_call_send(call, "%s %s%s", call->key == LISTS ? "RPUSH" : "ZADD", family->names[queue],
                  words);
}

/* ---- reading all queues at once -------------------------------------------------------------- */

/* Whoever took `taken` found the queues before it empty, even if nobody has heard of that pop. */
static void priority_check(const struct sim_call *call, const struct sim_reply *reply,
                           const struct element *taken)
{
    for (uint32_t i = 0; i < reply->elements_count; i++) {
        const struct element *left = element_find(call, &reply->elements[i]);

        sim_call_expect_durable(
            call, left->queue >= taken->queue || !was_there(left, taken->sent_tick), PASSED_OVER);
    }
}

static void read_answered(struct sim_call *call, const struct sim_reply *reply)
{
    struct family *family = family_of(call);
    bool is_shown[ELEMENTS_MAX] = {false};

    for (uint32_t i = 0; i < reply->elements_count; i++) {
        ptrdiff_t number = element_find(call, &reply->elements[i]) - family->elements;

        sim_call_expect(call, !is_shown[number], "a write has run twice");
        is_shown[number] = true;
    }
    for (uint32_t i = 0; i < family->count; i++) {
        if (is_shown[i] || !was_there(&family->elements[i], call->tick))
            continue;
        priority_check(call, reply, &family->elements[i]);
        element_bury(call, &family->elements[i], "an element that was gone is back");
    }
}

static void queues_audit(struct sim_call *call)
{
    const struct family *family = family_choose(call, call->key);
    const char *range = call->key == LISTS ? "LRANGE" : "ZRANGE";

    call->answered = read_answered;
    sim_call_send(call, "MULTI;%s %s 0 -1;%s %s 0 -1;%s %s 0 -1;EXEC", range, family->names[0],
                  range, family->names[1], range, family->names[2]);
}

static void queues_read(struct sim_call *call)
{
    call->key = sim_call_draw(call, TYPES);
    queues_audit(call);
}

static void queues_finish(struct sim_users *users, void *state)
{
    const struct family *families = state;

    for (const struct family *family = families; family < families + TYPES; family++) {
        uint32_t missing = 0;

        for (uint32_t i = 0; i < family->count; i++)
            missing += family->elements[i].gone_tick != 0 && !family->elements[i].is_delivered;
        if (missing > family->unanswered_count && !users->may_lose)
            sim_fail(users->cluster->world, "a push is lost: %u are missing, %u pops got no answer",
                     missing, family->unanswered_count);
    }
}

const struct sim_subject sim_queues = {
    .state_size = TYPES * sizeof(struct family),
    .write = queues_write,
    .read = queues_read,
    .audit = queues_audit,
    .keys_count = TYPES,
    .finish = queues_finish,
};
