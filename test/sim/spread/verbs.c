/* The model of the commands, and their tables. See verbs.h. */
#include "sim/spread/verbs.h"

#include <stdlib.h>
#include <string.h>

#include "core/assert.h"

struct sim_run {
    struct sim_value *keys[SIM_FAMILY_KEYS];
    const struct sim_arguments *arguments;
    uint32_t keys_count;
    int32_t number;
    uint64_t answer;
};

static uint64_t answer_add(uint64_t answer, int32_t number)
{
    return (answer + (uint32_t)number + 1) * UINT64_C(0x9e3779b97f4a7c15);
}

static void say(struct sim_run *run, int32_t number)
{
    run->answer = answer_add(run->answer, number);
}

static int32_t first_of(const struct sim_value *value)
{
    return value->count > 0 ? value->items[0] : SIM_NIL;
}

static void insert(struct sim_value *value, uint32_t place, int32_t item)
{
    if (value->count == SIM_ITEMS_MAX) /* only in a wrong order: users keep their lists short */
        return;
    memmove(&value->items[place + 1], &value->items[place], (value->count - place) * sizeof(item));
    value->items[place] = item;
    value->count++;
}

static int32_t take(struct sim_value *value, uint32_t place)
{
    int32_t item = value->items[place];

    value->count--;
    memmove(&value->items[place], &value->items[place + 1], (value->count - place) * sizeof(item));
    return item;
}

/* ---- any type -------------------------------------------------------------------------------- */

static void run_clear(struct sim_run *run)
{
    for (uint32_t i = 0; i < run->keys_count; i++)
        run->keys[i]->count = 0;
}

static void run_exists(struct sim_run *run)
{
    int32_t count = 0;

    for (uint32_t i = 0; i < run->keys_count; i++)
        count += run->keys[i]->count > 0;
    say(run, count);
}

static void run_del(struct sim_run *run)
{
    run_exists(run);
    run_clear(run);
}

static void run_rename(struct sim_run *run)
{
    if (run->keys[0]->count == 0) {
        say(run, SIM_NIL);
        return;
    }
    *run->keys[1] = *run->keys[0];
    run->keys[0]->count = 0;
}

static void run_lengths(struct sim_run *run)
{
    for (uint32_t i = 0; i < run->keys_count; i++)
        say(run, (int32_t)run->keys[i]->count);
}

static void run_items(struct sim_run *run)
{
    for (uint32_t i = 0; i < run->keys_count; i++) {
        for (uint32_t place = 0; place < run->keys[i]->count; place++)
            say(run, run->keys[i]->items[place]);
    }
}

/* ---- strings --------------------------------------------------------------------------------- */

static void store(struct sim_value *value, int32_t number)
{
    value->count = 1;
    value->items[0] = number;
}

static void add(struct sim_run *run, uint32_t key, int32_t amount)
{
    store(run->keys[key], amount + (run->keys[key]->count > 0 ? run->keys[key]->items[0] : 0));
    say(run, run->keys[key]->items[0]);
}

static void run_get(struct sim_run *run)
{
    for (uint32_t i = 0; i < run->keys_count; i++)
        say(run, first_of(run->keys[i]));
}

static void run_set(struct sim_run *run)
{
    for (uint32_t i = 0; i < run->keys_count; i++)
        store(run->keys[i], run->number);
}

static void run_get_set(struct sim_run *run)
{
    run_get(run);
    run_set(run);
}

static void run_set_if_none(struct sim_run *run)
{
    bool are_missing = run->keys[0]->count == 0 && run->keys[1]->count == 0;

    if (are_missing)
        run_set(run);
    say(run, are_missing);
}

static void run_incr(struct sim_run *run)
{
    add(run, 0, 1);
}

static void run_debit(struct sim_run *run)
{
    add(run, 0, -run->number);
}

static void run_transfer(struct sim_run *run)
{
    run_debit(run);
    add(run, 1, run->number);
}

/* An EXEC that answers null is no part of the history: it may always do so. */
static void run_swap(struct sim_run *run)
{
    if (first_of(run->keys[0]) != run->arguments->watched[0] ||
        first_of(run->keys[1]) != run->arguments->watched[1])
        return;
    run_debit(run);
    add(run, 2, run->number);
}

/* ---- lists ----------------------------------------------------------------------------------- */

static void run_push(struct sim_run *run)
{
    insert(run->keys[0], run->keys[0]->count, run->number);
    say(run, (int32_t)run->keys[0]->count);
}

static void run_pop(struct sim_run *run)
{
    uint32_t i = 0;

    while (i + 1 < run->keys_count && run->keys[i]->count == 0)
        i++;
    say(run, run->keys[i]->count > 0 ? take(run->keys[i], 0) : SIM_NIL);
}

static void run_list_move(struct sim_run *run)
{
    say(run, first_of(run->keys[0]));
    if (run->keys[0]->count > 0)
        insert(run->keys[1], run->keys[1]->count, take(run->keys[0], 0));
}

/* ---- sets ------------------------------------------------------------------------------------ */

static uint32_t place_of(const struct sim_value *set, int32_t member)
{
    uint32_t place = 0;

    while (place < set->count && set->items[place] < member)
        place++;
    return place;
}

static bool member_add(struct sim_value *set, int32_t member)
{
    uint32_t place = place_of(set, member);
    bool is_new = place == set->count || set->items[place] != member;

    if (is_new)
        insert(set, place, member);
    return is_new;
}

static bool member_remove(struct sim_value *set, int32_t member)
{
    uint32_t place = place_of(set, member);
    bool is_there = place < set->count && set->items[place] == member;

    if (is_there)
        (void)take(set, place);
    return is_there;
}

static void run_add(struct sim_run *run)
{
    say(run, member_add(run->keys[0], run->number % SIM_ITEMS_MAX));
}

static void run_add_many(struct sim_run *run)
{
    int32_t count = 0;

    for (int32_t member = 0; member < SIM_ITEMS_MAX; member += 2)
        count += member_add(run->keys[0], member);
    say(run, count);
}

static void run_remove(struct sim_run *run)
{
    say(run, member_remove(run->keys[0], run->number % SIM_ITEMS_MAX));
}

static void run_set_move(struct sim_run *run)
{
    bool is_there = member_remove(run->keys[0], run->number % SIM_ITEMS_MAX);

    if (is_there)
        (void)member_add(run->keys[1], run->number % SIM_ITEMS_MAX);
    say(run, is_there);
}

static void run_union(struct sim_run *run)
{
    *run->keys[0] = *run->keys[1];
    for (uint32_t place = 0; place < run->keys[2]->count; place++)
        (void)member_add(run->keys[0], run->keys[2]->items[place]);
    say(run, (int32_t)run->keys[0]->count);
}

/* ---- the tables; each begins with its audit -------------------------------------------------- */

#define TRANSFER(from, to, amount)                                                                 \
    "{redis.call('DECRBY'," from "," amount "),redis.call('INCRBY'," to "," amount ")}"
/* Its text is new. The first run keeps to its declared key, so the node trusts the second,
 * if both keys have one hash tag. */
#define STRAY "EVAL return" TRANSFER("KEYS[1]", "ARGV[1]or(KEYS[1])", "$n")

const struct sim_verb sim_verb_get = {"GET $a", run_get, 1, SIM_VERB_READS};
const struct sim_verb sim_verb_increment = {"INCR $a", run_incr, 1, 0};
const struct sim_verb sim_verb_push = {"RPUSH $a $n", run_push, 1, SIM_VERB_PUSHES};
const struct sim_verb sim_verb_swap = {"MULTI;DECRBY $a $n;INCRBY $c $n;EXEC", run_swap, 3, 0};
const struct sim_verb sim_verb_debit = {"", run_debit, 1, 0};
const struct sim_verb sim_verb_flush = {"FLUSHALL", run_clear, SIM_FAMILY_KEYS, 0};
const struct sim_verb sim_verb_lose = {"(loses $a)", run_clear, 1, 0};

static const struct sim_verb strings[] = {
    {"MGET $a $b $c $d", run_get, 4, SIM_VERB_READS},
    {"MGET $a $b", run_get, 2, SIM_VERB_READS},
    {"GET $a", run_get, 1, SIM_VERB_READS},
    {"GET $a", run_get, 1, SIM_VERB_READS},
    {"EXISTS $a $b $c", run_exists, 3, SIM_VERB_READS},
    {"EVAL return{redis.call('GET',ARGV[1]),redis.call('GET',ARGV[2])} 0 $a $b", run_get, 2,
     SIM_VERB_READS},
    {"WATCH $a $b;MGET $a $b", run_get, 2, SIM_VERB_READS | SIM_VERB_WATCHES},
    {"WATCH $a $b;MGET $a $b", run_get, 2, SIM_VERB_READS | SIM_VERB_WATCHES},
    {"INCR $a", run_incr, 1, 0},
    {"INCR $a", run_incr, 1, 0},
    {"INCR $a", run_incr, 1, 0},
    {"SET $a $n", run_set, 1, 0},
    {"SET $a $n GET", run_get_set, 1, 0},
    {"DEL $a", run_del, 1, 0},
    {"DEL $a $b", run_del, 2, 0},
    {"MSET $a $n $b $n $c $n", run_set, 3, 0},
    {"MSETNX $a $n $b $n", run_set_if_none, 2, 0},
    {"RENAME $a $b", run_rename, 2, 0},
    {"MULTI;DECRBY $a $n;INCRBY $b $n;EXEC", run_transfer, 2, 0},
    {"EVAL return" TRANSFER("KEYS[1]", "KEYS[2]", "ARGV[1]") " 2 $a $b $n", run_transfer, 2, 0},
    {"EVAL return" TRANSFER("ARGV[1]", "ARGV[2]", "ARGV[3]") " 0 $a $b $n", run_transfer, 2, 0},
    {STRAY " 1 $ax;" STRAY " 1 $a $b", run_transfer, 2, SIM_VERB_STRAYS},
};

static const struct sim_verb lists[] = {
    {"MULTI;LRANGE $a 0 -1;LRANGE $b 0 -1;LRANGE $c 0 -1;LRANGE $d 0 -1;EXEC", run_items, 4,
     SIM_VERB_READS},
    {"LRANGE $a 0 -1", run_items, 1, SIM_VERB_READS},
    {"RPUSH $a $n", run_push, 1, SIM_VERB_PUSHES},
    {"RPUSH $a $n", run_push, 1, SIM_VERB_PUSHES},
    {"RPUSH $a $n", run_push, 1, SIM_VERB_PUSHES},
    {"RPUSH $a $n", run_push, 1, SIM_VERB_PUSHES},
    {"LPOP $a", run_pop, 1, SIM_VERB_POPS},
    {"LMPOP 2 $a $b LEFT", run_pop, 2, SIM_VERB_POPS},
    {"LMOVE $a $b LEFT RIGHT", run_list_move, 2, 0},
    {"RENAME $a $b", run_rename, 2, 0},
    {"BLPOP $a $t", run_pop, 1, SIM_VERB_POPS | SIM_VERB_BLOCKS},
    {"BLPOP $a $b $t", run_pop, 2, SIM_VERB_POPS | SIM_VERB_BLOCKS},
    {"BLMOVE $a $b LEFT RIGHT $t", run_list_move, 2, SIM_VERB_BLOCKS},
};

static const struct sim_verb sets[] = {
    {"MULTI;SCARD $a;SCARD $b;SCARD $c;SCARD $d;EXEC", run_lengths, 4, SIM_VERB_READS},
    {"SORT_RO $a", run_items, 1, SIM_VERB_READS},
    {"SADD $a 0 2 4 6 8 10 12 14 16 18 20 22 24 26 28 30 32 34 36 38", run_add_many, 1, 0},
    {"SADD $a $m", run_add, 1, 0},
    {"SADD $a $m", run_add, 1, 0},
    {"SREM $a $m", run_remove, 1, 0},
    {"SMOVE $a $b $m", run_set_move, 2, 0},
    {"SUNIONSTORE $a $b $c", run_union, 3, 0},
};

static const struct {
    const struct sim_verb *verbs;
    size_t count;
} tables[SIM_FAMILY_TYPES] = {
    [SIM_STRINGS] = {strings, GF_COUNT(strings)},
    [SIM_LISTS] = {lists, GF_COUNT(lists)},
    [SIM_SETS] = {sets, GF_COUNT(sets)},
};

const struct sim_verb *sim_verb_draw(struct sim_world *world, enum sim_family_type type,
                                     bool blocks)
{
    const struct sim_verb *verb;

    do
        verb = &tables[type].verbs[sim_below(world, tables[type].count)];
    while (((verb->flags & SIM_VERB_BLOCKS) != 0) != blocks);
    return verb;
}

const struct sim_verb *sim_verb_audit(enum sim_family_type type)
{
    return tables[type].verbs;
}

uint64_t sim_verb_run(const struct sim_verb *verb, const struct sim_arguments *arguments,
                      struct sim_keys *keys)
{
    struct sim_run run = {
        .arguments = arguments, .keys_count = verb->keys_count, .number = arguments->number};

    for (uint32_t i = 0; i < SIM_FAMILY_KEYS; i++)
        run.keys[i] = &keys->of[arguments->keys[i]];
    verb->run(&run);
    return run.answer;
}

int32_t sim_number_of(const struct sim_reply *element)
{
    if (element->kind != SIM_REPLY_INTEGER && element->kind != SIM_REPLY_BULK)
        return SIM_NIL;
    return (int32_t)strtol(element->text.data, NULL, 10); /* a line end follows */
}

/* A status and the name of a key say nothing. */
uint64_t sim_answer_of(const struct sim_reply *reply)
{
    bool is_array = reply->kind == SIM_REPLY_ARRAY;
    uint64_t answer = 0;

    for (uint32_t i = 0; i < (is_array ? reply->elements_count : 1); i++) {
        const struct sim_reply *it = is_array ? &reply->elements[i] : reply;

        if (it->kind != SIM_REPLY_STATUS && (it->kind != SIM_REPLY_BULK || it->text.data[0] < 'a'))
            answer = answer_add(answer, sim_number_of(it));
    }
    return answer;
}
