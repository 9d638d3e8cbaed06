/* Which beginnings of what was under way are there. See kept.h. */
#include "sim/kept.h"

#include <stdio.h>
#include <string.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "core/hash.h"
#include "modules/strings/strings.h"
#include "sim/clock.h"
#include "sim/fill.h"
#include "sim/model_step.h"
#include "sim/stubs.h"

struct sim_kept *sim_kept_create(const struct sim_model *model)
{
    struct sim_kept *kept = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*kept));

    sim_model_init(&kept->base, model->world, model->id);
    kept->base.db_first = model->db_first;
    gf_list_init(&kept->steps);
    kept->late_ns = model->world->kind.late ? SIM_S : 0;
    return kept;
}

static struct sim_step *step_of(struct gf_link *link)
{
    return gf_container(link, struct sim_step, kept_link);
}

static void steps_forget(struct sim_kept *kept)
{
    struct gf_link *link;

    while ((link = gf_list_pop_front(&kept->steps)))
        sim_step_free(step_of(link));
}

void sim_kept_destroy(struct sim_kept *kept)
{
    if (!kept)
        return;
    steps_forget(kept);
    sim_model_deinit(&kept->base);
    gf_free(GF_MEMORY_OTHER, kept);
}

/* What it does is known without its answer. */
static void step_run(struct sim_kept *kept, struct sim_step *step)
{
    const struct sim_reply nothing = {.kind = SIM_REPLY_OTHER};

    step->model = &kept->base;
    (void)step->row->apply(step, &nothing);
}

void sim_kept_take(struct sim_kept *kept, struct sim_step *step, const struct sim_reply *reply)
{
    uint64_t now_ns = kept->cut_ns ? kept->cut_ns : kept->base.world->now_ns;
    struct gf_link *link;

    if (step->row->kind == SIM_KEYS_VOLATILE && (!reply || kept->late_ns > 0) && step->request.sent)
        kept->unsure[step->db][step->keys[0] - SIM_MODEL_KEYS] = true;
    if (!step->request.sent || !step->row->writes || step->row->kind == SIM_KEYS_VOLATILE ||
        (reply && sim_reply_is_refusal(reply))) {
        sim_step_free(step);
        return;
    }
    kept->refused |= !reply && (kept->base.world->squeezed ||
                                sim_fill_was_full(kept->base.world, step->request.sent_ns));
    step->safe_ns = !reply ? UINT64_MAX : kept->late_ns > 0 ? now_ns + kept->late_ns : 0;
    gf_list_push_back(&kept->steps, &step->kept_link);
    if (kept->late_ns > 0 && sim_fill_was_full(kept->base.world, now_ns))
        return; /* what was answered may wait for room */
    while ((link = gf_list_peek_front(&kept->steps)) && step_of(link)->safe_ns <= now_ns) {
        gf_list_remove(link);
        step_run(kept, step_of(link));
        sim_step_free(step_of(link));
    }
}

/* ---- States -------------------------------------------------------------------------------- */

#define KEYS_COUNT (SIM_MODEL_DATABASES * SIM_MODEL_KEYS)

/* A hash of each key's value; 0 = it is not there. */
struct state {
    uint64_t keys[KEYS_COUNT];
};

struct look {
    struct sim_model *model;
    uint32_t steps_count;
    struct state there;     /* what is there now                             */
    struct state *states;   /* before the first step, and after each; owned  */
    bool *fits[KEYS_COUNT]; /* ... and that may be what a key has; owned     */
};

static struct state state_of(const struct sim_model *model)
{
    struct state state = {0};

    for (uint32_t i = 0; i < KEYS_COUNT; i++) {
        const struct sim_model_key *key = &model->keys[i / SIM_MODEL_KEYS][i % SIM_MODEL_KEYS];

        if (key->exists)
            state.keys[i] = gf_hash64(key->value.data, key->value.size, 1);
    }
    return state;
}

static struct gf_bytes key_name(const struct sim_model *model, uint32_t index, char text[32])
{
    return (struct gf_bytes){
        .data = text,
        .size = (size_t)snprintf(text, 32, "c%llu:%u", (unsigned long long)model->id, index)};
}

/* The model holds what the node holds. */
static void model_load(struct sim_model *model, const struct sim_node *node)
{
    char text[32];
    char number[GF_I64_TEXT_MAX];

    for (uint32_t db = 0; db < SIM_MODEL_DATABASES; db++) {
        for (uint32_t i = 0; i < SIM_MODEL_KEYS + SIM_MODEL_VOLATILE; i++) {
            struct sim_model_key *key = &model->keys[db][i];
            struct gf_bytes word = key_name(model, i, text);
            struct gf_keyspace *keyspace = sim_node_keyspace(node, model->db_first + db, word);
            struct gf_object *object = sim_node_find(node, model->db_first + db, word), *opened;

            sim_key_remove(key);
            if (!object)
                continue;
            opened = sim_stub_open(keyspace, object);
            sim_key_set(key, gf_string_bytes(opened, number));
            sim_stub_close(keyspace, object, opened);
            key->expires = gf_object_expire_ms(object) != 0;
            key->expire_min_ms = gf_object_expire_ms(object);
            key->expire_max_ms = gf_object_expire_ms(object);
        }
    }
}

static void look_init(struct look *look, struct sim_kept *kept)
{
    uint32_t count = 0;
    uint32_t at = 0;

    for (struct gf_link *link = gf_list_peek_front(&kept->steps); link;
         link = gf_list_next(&kept->steps, link))
        count++;
    look->steps_count = count;
    look->there = state_of(look->model);
    look->states = gf_alloc_zero(GF_MEMORY_OTHER, (count + 1) * sizeof(*look->states));
    look->states[0] = state_of(&kept->base);
    for (struct gf_link *link = gf_list_peek_front(&kept->steps); link;
         link = gf_list_next(&kept->steps, link)) {
        step_run(kept, step_of(link));
        look->states[++at] = state_of(&kept->base);
    }
    for (uint32_t key = 0; key < KEYS_COUNT; key++) {
        look->fits[key] = gf_alloc_zero(GF_MEMORY_OTHER, count + 1);
        for (uint32_t i = 0; i <= count; i++)
            look->fits[key][i] = look->states[i].keys[key] == look->there.keys[key];
    }
}

static void look_deinit(struct look *look)
{
    gf_free(GF_MEMORY_OTHER, look->states);
    for (uint32_t key = 0; key < KEYS_COUNT; key++)
        gf_free(GF_MEMORY_OTHER, look->fits[key]);
}

/* ---- Wholes -------------------------------------------------------------------------------- */

/* Whether the key may have something from before (or after) the step. */
static bool fits_in(const struct look *look, uint32_t key, uint32_t first, uint32_t end)
{
    while (first < end && !look->fits[key][first])
        first++;
    return first < end;
}

/* The step must have been done to a key, or cannot have: so it is with the others that it changed.
 * Returns whether that is news. */
static bool step_follow(struct look *look, uint32_t step, uint32_t key, uint32_t other)
{
    uint32_t end = look->steps_count + 1;
    bool before = fits_in(look, key, 0, step);
    bool after = fits_in(look, key, step, end);
    uint32_t first = before ? step : 0;
    bool news = false;

    if (before == after)
        return false;
    for (uint32_t i = first; i < (before ? end : step); i++) {
        news = news || look->fits[other][i];
        look->fits[other][i] = false;
    }
    return news;
}

static bool step_changes(const struct look *look, uint32_t step, uint32_t key)
{
    return look->states[step - 1].keys[key] != look->states[step].keys[key];
}

static bool wholes_follow(struct look *look)
{
    bool news = false;

    for (uint32_t step = 1; step <= look->steps_count; step++) {
        for (uint32_t key = 0; key < KEYS_COUNT; key++) {
            for (uint32_t other = 0; step_changes(look, step, key) && other < KEYS_COUNT; other++) {
                if (key != other && step_changes(look, step, other))
                    news = step_follow(look, step, key, other) || news;
            }
        }
    }
    return news;
}

static void keys_check(const struct look *look, const char *what)
{
    for (uint32_t key = 0; key < KEYS_COUNT; key++) {
        if (!fits_in(look, key, 0, look->steps_count + 1))
            sim_fail(look->model->world,
                     "after a crash, c%llu:%u of database %u has what %s; %u commands were under "
                     "way",
                     (unsigned long long)look->model->id, key % SIM_MODEL_KEYS,
                     key / SIM_MODEL_KEYS, what, look->steps_count);
    }
}

/* ---- Order --------------------------------------------------------------------------------- */

static void order_check(const struct look *look, const struct sim_kept *kept)
{
    uint64_t lost_ns = UINT64_MAX; /* when the first step that is surely lost was answered */
    uint32_t at = 1;

    for (struct gf_link *link = gf_list_peek_front(&kept->steps); link;
         link = gf_list_next(&kept->steps, link), at++) {
        const struct sim_step *step = step_of(link);

        for (uint32_t key = 0; key < KEYS_COUNT; key++) {
            if (!step_changes(look, at, key))
                continue;
            if (step->request.sent_ns > lost_ns && !fits_in(look, key, 0, at))
                sim_fail(look->model->world,
                         "after a crash, c%llu:%u has a write, but an earlier one is lost",
                         (unsigned long long)look->model->id, key % SIM_MODEL_KEYS);
            if (lost_ns == UINT64_MAX && step->safe_ns < kept->cut_ns + kept->late_ns &&
                !fits_in(look, key, at, look->steps_count + 1))
                lost_ns = step->safe_ns - kept->late_ns;
        }
    }
}

/* ---- Keys with a time to live -------------------------------------------------------------- */

/* key: as it was known; there: as it is. */
static bool volatile_fits(const struct sim_world *world, const struct sim_model_key *key,
                          const struct sim_model_key *there)
{
    if (!key->exists) /* a clock that was set back brings back what had expired */
        return !there->exists || (there->expires && world->kind.sets_clock);
    if (!there->exists)
        return key->expires && key->expire_min_ms <= sim_clock_high_ms(world->clock, world->now_ns);
    if (key->expires != there->expires || key->value.size != there->value.size ||
        (key->value.size > 0 && memcmp(key->value.data, there->value.data, key->value.size) != 0))
        return false;
    return !key->expires || (key->expire_min_ms <= there->expire_max_ms &&
                             there->expire_min_ms <= key->expire_max_ms);
}

static void volatile_check(const struct sim_model *before, const struct sim_model *there)
{
    for (uint32_t db = 0; db < SIM_MODEL_DATABASES; db++) {
        for (uint32_t i = 0; i < SIM_MODEL_VOLATILE; i++) {
            if (!before->kept->unsure[db][i] &&
                !volatile_fits(there->world, &before->keys[db][SIM_MODEL_KEYS + i],
                               &there->keys[db][SIM_MODEL_KEYS + i]))
                sim_fail(there->world,
                         "after a crash, the key with a time to live c%llu:%u is not what it was",
                         (unsigned long long)there->id, SIM_MODEL_KEYS + i);
        }
    }
}

static void states_check(struct look *look, struct sim_kept *kept)
{
    look_init(look, kept);
    keys_check(look, "it never had");
    while (wholes_follow(look))
        continue;
    keys_check(look, "is a part of a command that was to be whole");
    if (kept->is_ordered)
        order_check(look, kept);
    look_deinit(look);
}

/* Whether what was under way may have changed the key. */
static bool is_touched(const struct sim_kept *kept, uint32_t key)
{
    for (struct gf_link *link = gf_list_peek_front(&kept->steps); link;
         link = gf_list_next(&kept->steps, link)) {
        const struct sim_step *step = step_of(link);

        if (step->row->kind == SIM_KEYS_SOLE) /* whole databases */
            return true;
        for (uint32_t i = 0; i < step->keys_count; i++) {
            if (step->db * SIM_MODEL_KEYS + step->keys[i] == key)
                return true;
        }
    }
    return false;
}

/* Each of the commands may have been refused: what only others have changed is known. */
static void rest_check(const struct sim_model *there, const struct sim_kept *kept)
{
    struct state before = state_of(&kept->base);
    struct state now = state_of(there);

    for (uint32_t key = 0; key < KEYS_COUNT; key++) {
        if (before.keys[key] != now.keys[key] && !is_touched(kept, key))
            sim_fail(there->world, "after a crash, c%llu:%u of database %u is not what it was",
                     (unsigned long long)there->id, key % SIM_MODEL_KEYS, key / SIM_MODEL_KEYS);
    }
}

void sim_kept_check(struct sim_model *model, const struct sim_node *node)
{
    struct sim_model there = {.world = model->world, .id = model->id, .db_first = model->db_first};
    struct look look = {.model = &there};

    model_load(&there, node);
    volatile_check(model, &there);
    if (model->kept->refused)
        rest_check(&there, model->kept);
    else
        states_check(&look, model->kept);
    sim_model_deinit(&there);
    sim_kept_destroy(model->kept);
    model_load(model, node);
    model->kept = sim_kept_create(model);
    model_load(&model->kept->base, node);
    model->scan = (struct sim_model_scan){0};
}
