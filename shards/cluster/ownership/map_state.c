/* Writes and plays the entries of map_state.h. */
#include "shards/cluster/ownership/map_state.h"

#include "core/assert.h"
#include "shards/base/placement/shared.h"
#include "shards/base/placement/wire_format.h"
#include "shards/base/settings/splice.h"

#define HEAD_LINES 8u /* of CONFIG SET in RESP, before the value; the last one has its size */
#define REPLAY_SIZE_MAX (128u << 20) /* bytes of all states that a replay goes through */

void gf_map_state_clear(struct gf_map_state *state)
{
    gf_buf_deinit(&state->map);
    gf_buf_deinit(&state->shared);
    *state = (struct gf_map_state){0};
}

bool gf_map_state_is_empty(const struct gf_map_state *state)
{
    return state->map.size == 0 && !state->is_damaged;
}

static struct gf_bytes body_of(struct gf_bytes request)
{
    for (uint32_t i = 0; i < HEAD_LINES; i++)
        (void)gf_text_cut(&request, '\n');
    return request;
}

static struct gf_bytes body_find(const struct gf_map_state *state, struct gf_bytes subject)
{
    struct gf_bytes rest = gf_buf_bytes(&state->shared);
    struct gf_shared_command command;

    while (gf_shared_next(&rest, &command)) {
        if (gf_bytes_equal(command.subject, subject))
            return body_of(command.request);
    }
    return GF_BYTES("");
}

/* ---- playing --------------------------------------------------------------------------------- */

static bool command_play(struct gf_map_state *state, struct gf_loader *loader)
{
    struct gf_shared_command command;
    struct gf_buf request = {0};
    bool is_valid;

    command.version = gf_load_u64(loader);
    command.subject = gf_load_bytes(loader);
    gf_buf_add(&request, gf_load_bytes(loader));
    is_valid = gf_splice_apply(gf_load_bytes(loader), body_find(state, command.subject), &request);
    command.request = gf_buf_bytes(&request);
    if (is_valid)
        gf_shared_put(&state->shared, &command);
    gf_buf_deinit(&request);
    return is_valid;
}

static bool change_play(struct gf_map_state *state, struct gf_loader *loader)
{
    struct gf_buf map = {0};
    bool is_valid = state->map.size > 0 &&
                    gf_splice_apply(gf_load_bytes(loader), gf_buf_bytes(&state->map), &map);

    gf_buf_deinit(&state->map);
    state->map = map;
    while (is_valid && gf_loader_left(loader) > 0)
        is_valid = command_play(state, loader);
    return is_valid;
}

void gf_map_state_play(struct gf_map_state *state, struct gf_bytes entry)
{
    struct gf_loader loader = gf_loader_of(entry);
    struct gf_bytes map = gf_load_bytes(&loader);
    bool is_valid;

    if (map.size > 0) {
        gf_map_state_clear(state);
        gf_buf_add(&state->map, map);
        gf_buf_add(&state->shared, gf_load_bytes(&loader));
        is_valid = gf_shared_is_valid(gf_buf_bytes(&state->shared));
    } else {
        state->changes_count++;
        state->changes_size += entry.size > GF_SPLICE_TEXT_MIN ? entry.size : GF_SPLICE_TEXT_MIN;
        is_valid = !state->is_damaged && change_play(state, &loader);
    }
    state->is_damaged = !is_valid || !gf_loader_is_done(&loader);
}

/* ---- writing --------------------------------------------------------------------------------- */

static void splice_save(struct gf_saver *saver, struct gf_bytes before, struct gf_bytes after)
{
    struct gf_buf splice = {0};

    gf_splice_write(&splice, before, after);
    gf_save_bytes(saver, gf_buf_bytes(&splice));
    gf_buf_deinit(&splice);
}

static void change_save(struct gf_saver *saver, const struct gf_map_state *state,
                        struct gf_bytes map, struct gf_bytes shared)
{
    uint64_t known_version = gf_shared_version(gf_buf_bytes(&state->shared));
    struct gf_shared_command command;

    gf_save_bytes(saver, GF_BYTES(""));
    splice_save(saver, gf_buf_bytes(&state->map), map);
    while (gf_shared_next(&shared, &command)) {
        struct gf_bytes body;

        if (command.version <= known_version)
            continue;
        body = body_of(command.request);
        gf_save_u64(saver, command.version);
        gf_save_bytes(saver, command.subject);
        gf_save_bytes(saver, gf_text_head(command.request, command.request.size - body.size));
        splice_save(saver, body_find(state, command.subject), body);
    }
}

/* Only a whole entry lets the log drop the earlier ones. It comes when they have cost as much. */
static bool wants_whole(const struct gf_map_state *state)
{
    size_t size = state->shared.size;

    return state->changes_size + GF_SPLICE_TEXT_MIN > size ||
           state->changes_count * size > REPLAY_SIZE_MAX;
}

/* A change does not always give the next state: one of its commands may replace the command against
 * which a later one is spliced. */
bool gf_map_state_advance(struct gf_map_state *state, struct gf_bytes map, struct gf_bytes shared,
                          struct gf_buf *ret_entry)
{
    struct gf_chain chain = {0};
    struct gf_saver saver = {.chain = &chain};

    GF_ASSERT(map.size > 0 && ret_entry->size == 0 && !state->is_damaged);
    if (!wants_whole(state)) {
        change_save(&saver, state, map, shared);
        gf_buf_take_chain(ret_entry, &chain);
        gf_map_state_play(state, gf_buf_bytes(ret_entry));
        if (!state->is_damaged && gf_bytes_equal(gf_buf_bytes(&state->shared), shared))
            return false;
        ret_entry->size = 0;
    }
    gf_save_bytes(&saver, map);
    gf_save_bytes(&saver, shared);
    gf_buf_take_chain(ret_entry, &chain);
    gf_map_state_play(state, gf_buf_bytes(ret_entry));
    return true;
}
