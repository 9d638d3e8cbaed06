/* A search in depth. See order.h.
 *
 * An operation without an answer is a *guess*. Four rules keep guesses from multiplying the work.
 * They are tried last. The next answer must depend on the last guess. A state is not tried again
 * with more guesses used up. And the first searches allow only a few guesses in a row.
 */
#include "sim/spread/order.h"

#include "core/alloc.h"
#include "core/assert.h"
#include "core/hash.h"

#define TRIED_MIN 1024u
#define TRIED_MAX (1u << 19) /* states of the last search; the earlier ones get a sixteenth */
#define GUESS_BITS 64u       /* guesses that are open together; with more, an order may be missed */

struct tried {
    uint64_t digest; /* of the keys and the answered operations so far; 0: free */
    uint64_t used;   /* a bit for each guess */
};

struct search {
    const struct sim_operation *operations;
    uint32_t count;
    bool *is_placed;   /* owned */
    uint32_t *masks;   /* of each operation's keys; owned */
    uint32_t *guesses; /* their indexes; owned */
    uint32_t guesses_count;
    uint32_t row_max;    /* of guesses */
    struct tried *tried; /* owned */
    uint32_t tried_count;
    uint32_t tried_capacity;
    uint32_t tried_max;
    const struct sim_operation *furthest;
};

/* The beginning of an order. */
struct state {
    struct sim_keys keys;
    uint32_t first;                    /* all answered operations before it are placed */
    uint64_t placed_digest;            /* of the answered ones */
    uint64_t tick;                     /* at which the latest of them was sent */
    const struct sim_operation *guess; /* that was placed last; or NULL */
    uint32_t row;                      /* guesses since the last answer */
};

/* Returns false: it was there, with no more guesses used. */
static bool tried_add(struct search *search, struct tried state)
{
    uint32_t mask = search->tried_capacity - 1;
    uint32_t at = (uint32_t)(state.digest >> 32) & mask;

    for (; search->tried[at].digest != 0; at = (at + 1) & mask) {
        if (search->tried[at].digest == state.digest && (search->tried[at].used & ~state.used) == 0)
            return false;
    }
    search->tried[at] = state;
    search->tried_count++;
    return true;
}

static void tried_resize(struct search *search, uint32_t capacity)
{
    struct search old = *search;

    search->tried = gf_alloc_zero(GF_MEMORY_OTHER, capacity * sizeof(*search->tried));
    search->tried_capacity = capacity;
    search->tried_count = 0;
    for (uint32_t at = 0; at < old.tried_capacity; at++) {
        if (old.tried[at].digest != 0)
            (void)tried_add(search, old.tried[at]);
    }
    gf_free(GF_MEMORY_OTHER, old.tried);
}

static uint64_t digest_of(const struct sim_keys *keys)
{
    uint64_t digest = 0;

    for (uint32_t i = 0; i < SIM_FAMILY_KEYS; i++)
        digest = gf_hash64(&keys->of[i], (1 + keys->of[i].count) * sizeof(int32_t), digest);
    return digest;
}

static uint32_t mask_make(const struct sim_operation *operation)
{
    uint32_t mask = 0;

    for (uint32_t i = 0; i < operation->verb->keys_count; i++)
        mask |= 1u << operation->arguments.keys[i];
    return mask;
}

static uint32_t keys_of(const struct search *search, const struct sim_operation *operation)
{
    return search->masks[operation - search->operations];
}

static bool is_new(struct search *search, const struct state *state)
{
    uint64_t guess = state->guess ? 1 + (uint64_t)(state->guess - search->operations) : 0;
    struct tried tried = {(digest_of(&state->keys) ^ state->placed_digest ^ guess << 40) | 1, 0};

    if (search->tried_count >= search->tried_max)
        return false;
    if (2 * search->tried_count >= search->tried_capacity)
        tried_resize(search, 2 * search->tried_capacity);
    for (uint32_t i = 0; i < search->guesses_count; i++) {
        uint32_t index = search->guesses[i];

        if (search->is_placed[index] && search->operations[index].end_tick >= state->tick)
            tried.used |= UINT64_C(1) << i % GUESS_BITS;
    }
    return tried_add(search, tried);
}

static bool is_owed(const struct search *search, uint32_t index)
{
    return !search->is_placed[index] && search->operations[index].fate == SIM_FATE_ANSWERED;
}

static bool overtakes(const struct search *search, uint32_t first, uint32_t index)
{
    const struct sim_operation *it = &search->operations[index];

    for (uint32_t i = first; i < index && it->connection != 0; i++) {
        const struct sim_operation *earlier = &search->operations[i];

        if (is_owed(search, i) && earlier->connection == it->connection &&
            (keys_of(search, earlier) & keys_of(search, it)))
            return true;
    }
    return false;
}

/* The operations that may come next: none that is owed had ended before they were sent. */
struct window {
    uint32_t end;
    uint32_t keys; /* an operation on other keys can wait until the first answer is explained */
};

static bool is_open(const struct search *search, const struct state *state, uint32_t index)
{
    const struct sim_operation *it = &search->operations[index];

    return !search->is_placed[index] && it->fate != SIM_FATE_VOID && it->end_tick >= state->tick;
}

static uint32_t keys_widen(const struct search *search, const struct state *state, uint32_t index,
                           const struct sim_operation *due, uint32_t keys)
{
    bool is_tied =
        (search->masks[index] & keys) || search->operations[index].end_tick < due->end_tick;

    return is_tied && is_open(search, state, index) ? keys | search->masks[index] : keys;
}

/* Before `first`, only guesses can be open. */
static uint32_t keys_reach(const struct search *search, const struct state *state, uint32_t end,
                           const struct sim_operation *due)
{
    uint32_t keys = keys_of(search, due);

    for (uint32_t before = 0; keys != before && keys + 1 != 1u << SIM_FAMILY_KEYS;) {
        before = keys;
        for (uint32_t i = 0; i < search->guesses_count && search->guesses[i] < state->first; i++)
            keys = keys_widen(search, state, search->guesses[i], due, keys);
        for (uint32_t i = state->first; i < end; i++)
            keys = keys_widen(search, state, i, due, keys);
    }
    return keys;
}

static struct window window_of(struct search *search, const struct state *state)
{
    const struct sim_operation *all = search->operations;
    const struct sim_operation *due = &all[state->first];
    uint32_t end = state->first;

    for (; end < search->count && all[end].sent_tick <= due->end_tick; end++) {
        if (is_owed(search, end) && all[end].end_tick < due->end_tick)
            due = &all[end];
    }
    if (!search->furthest || due->end_tick > search->furthest->end_tick)
        search->furthest = due;
    return (struct window){end, keys_reach(search, state, end, due)};
}

static bool complete(struct search *search, struct state *state);

static bool place(struct search *search, struct state *next, uint32_t index)
{
    bool is_found;

    search->is_placed[index] = true;
    is_found = complete(search, next);
    search->is_placed[index] = false;
    return is_found;
}

/* Returns whether the operation can come next, and gives its answer then. */
static bool fits(const struct search *search, const struct state *state, uint32_t index,
                 struct state *ret_next)
{
    const struct sim_operation *it = &search->operations[index];
    const struct sim_operation *guess = state->guess;

    if (!is_owed(search, index) || overtakes(search, state->first, index) ||
        (guess && !(keys_of(search, guess) & keys_of(search, it)) &&
         it->sent_tick <= guess->end_tick))
        return false;
    *ret_next = *state;
    ret_next->guess = NULL;
    ret_next->row = 0;
    ret_next->placed_digest ^= gf_hash64(&index, sizeof(index), 0);
    if (it->sent_tick > state->tick)
        ret_next->tick = it->sent_tick;
    return sim_verb_run(it->verb, &it->arguments, &ret_next->keys) == it->answer;
}

static bool guess_try(struct search *search, const struct state *state, uint32_t index,
                      const struct sim_verb *verb)
{
    struct state next = *state;

    next.guess = &search->operations[index];
    next.row++;
    (void)sim_verb_run(verb, &next.guess->arguments, &next.keys);
    return digest_of(&next.keys) != digest_of(&state->keys) && place(search, &next, index);
}

static bool guesses_try(struct search *search, const struct state *state, struct window window)
{
    for (uint32_t i = 0; i < search->guesses_count && search->guesses[i] < window.end; i++) {
        uint32_t index = search->guesses[i];
        const struct sim_operation *it = &search->operations[index];

        if (!is_open(search, state, index) || !(keys_of(search, it) & window.keys) ||
            overtakes(search, state->first, index))
            continue;
        if (guess_try(search, state, index, it->verb) ||
            ((it->verb->flags & SIM_VERB_STRAYS) &&
             guess_try(search, state, index, &sim_verb_debit)))
            return true;
    }
    return false;
}

/* A read that fits takes nothing from the other operations, unless its time closes a guess. */
static bool is_harmless(const struct search *search, const struct state *state, uint32_t index)
{
    for (uint32_t i = 0; i < search->guesses_count; i++) {
        uint64_t end_tick = search->operations[search->guesses[i]].end_tick;

        if (end_tick >= state->tick && end_tick < search->operations[index].sent_tick)
            return false;
    }
    return search->operations[index].verb->flags & SIM_VERB_READS;
}

/* The owed operation before `end` that ends next after that tick; or `end`. The order of the
 * answers is the likeliest one. */
static uint32_t next_to_end(const struct search *search, uint32_t first, uint32_t end,
                            uint64_t tick)
{
    const struct sim_operation *all = search->operations;
    uint32_t next = end;

    for (uint32_t i = first; i < end; i++) {
        if (is_owed(search, i) && all[i].end_tick > tick &&
            (next == end || all[i].end_tick < all[next].end_tick))
            next = i;
    }
    return next;
}

static bool complete(struct search *search, struct state *state)
{
    struct window window;

    while (state->first < search->count && !is_owed(search, state->first))
        state->first++;
    if (state->first == search->count || !is_new(search, state))
        return state->first == search->count;
    window = window_of(search, state);
    for (uint32_t i = next_to_end(search, state->first, window.end, 0); i < window.end;
         i = next_to_end(search, state->first, window.end, search->operations[i].end_tick)) {
        struct state next;

        if (!(keys_of(search, &search->operations[i]) & window.keys) ||
            !fits(search, state, i, &next))
            continue;
        if (place(search, &next, i))
            return true;
        if (is_harmless(search, state, i))
            return false;
    }
    return state->row < search->row_max && guesses_try(search, state, window);
}

const struct sim_operation *sim_order_find(const struct sim_operation *operations, uint32_t count,
                                           bool *ret_is_too_long)
{
    struct search search = {.operations = operations,
                            .count = count,
                            .is_placed = gf_alloc_zero(GF_MEMORY_OTHER, count + 1),
                            .masks = gf_alloc(GF_MEMORY_OTHER, (count + 1) * sizeof(uint32_t)),
                            .guesses = gf_alloc(GF_MEMORY_OTHER, (count + 1) * sizeof(uint32_t))};
    static const uint32_t rows[] = {1, 2, 3, 5, UINT32_MAX};
    bool is_found = false;

    for (uint32_t i = 0; i < count; i++) {
        search.masks[i] = mask_make(&operations[i]);
        if (operations[i].fate == SIM_FATE_UNKNOWN)
            search.guesses[search.guesses_count++] = i;
    }
    for (size_t i = 0; i < GF_COUNT(rows) && !is_found; i++) {
        search.row_max = rows[i];
        search.tried_max = rows[i] >= search.guesses_count ? TRIED_MAX : TRIED_MAX / 16;
        search.tried_capacity = 0;
        tried_resize(&search, TRIED_MIN);
        is_found = complete(&search, &(struct state){0});
        if (rows[i] >= search.guesses_count)
            break;
    }
    *ret_is_too_long = search.tried_count >= TRIED_MAX;
    gf_free(GF_MEMORY_OTHER, search.is_placed);
    gf_free(GF_MEMORY_OTHER, search.masks);
    gf_free(GF_MEMORY_OTHER, search.guesses);
    gf_free(GF_MEMORY_OTHER, search.tried);
    return is_found ? NULL : search.furthest;
}
