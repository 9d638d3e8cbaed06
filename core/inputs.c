/* Passes over the watched connections. See inputs.h. */
#include "core/inputs.h"

#include "core/alloc.h"
#include "core/assert.h"
#include "core/core.h"

struct gf_watched_input {
    struct gf_watched_input *next;
    struct gf_input input;
    bool is_owed;  /* the pass still waits for it ... */
    uint32_t goal; /* ... to reach this gf_input_sizes.delivered */
};

/* There is one entry for each handle that was ever watched. The system reuses those numbers. */
struct gf_input gf_inputs_watch(struct gf_core *core, int handle)
{
    struct gf_watched_input **it = &core->inputs.first;

    while (*it && (*it)->input.handle != handle)
        it = &(*it)->next;
    if (!*it)
        *it = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(**it));
    (*it)->input = core->driver->ops->input(core->driver, handle);
    return (*it)->input;
}

static void pass_begin(struct gf_core *core)
{
    struct gf_inputs *inputs = &core->inputs;

    GF_ASSERT(inputs->begun_count == inputs->ended_count);
    inputs->begun_count++;
    inputs->begun_ns = gf_core_clock_ns(core);
    for (struct gf_watched_input *it = inputs->first; it; it = it->next) {
        struct gf_input_sizes sizes = core->driver->ops->input_sizes(core->driver, &it->input);

        it->is_owed = sizes.waiting > 0;
        it->goal = sizes.delivered + sizes.waiting;
    }
}

static bool pass_is_over(struct gf_core *core)
{
    for (struct gf_watched_input *it = core->inputs.first; it; it = it->next) {
        struct gf_input_sizes sizes;

        if (!it->is_owed)
            continue;
        sizes = core->driver->ops->input_sizes(core->driver, &it->input);
        if (sizes.waiting > 0 && (int32_t)(it->goal - sizes.delivered) > 0)
            return false;
        it->is_owed = false;
    }
    return true;
}

bool gf_inputs_reach(struct gf_core *core, uint64_t pass)
{
    struct gf_inputs *inputs = &core->inputs;

    GF_ASSERT(pass <= gf_inputs_next_pass(inputs));
    while (inputs->ended_count < pass) {
        if (inputs->begun_count == inputs->ended_count)
            pass_begin(core);
        if (!pass_is_over(core))
            return false;
        inputs->ended_count++;
        atomic_store(&inputs->read_until_ns, inputs->begun_ns);
    }
    return true;
}

void gf_inputs_deinit(struct gf_inputs *inputs)
{
    while (inputs->first) {
        struct gf_watched_input *next = inputs->first->next;

        gf_free(GF_MEMORY_OTHER, inputs->first);
        inputs->first = next;
    }
}
