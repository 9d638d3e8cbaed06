/* Writes and plays the entries of map_state.h. */
#include "shards/cluster/ownership/map_state.h"

#include "core/assert.h"
#include "shards/base/placement/wire_format.h"
#include "shards/base/settings/splice.h"

#define REPLAY_SIZE_MAX (128u << 20) /* bytes of all states that a replay goes through */

void gf_map_state_clear(struct gf_map_state *state)
{
    gf_buf_deinit(&state->map);
    gf_shared_list_set(&state->shared, NULL);
    *state = (struct gf_map_state){0};
}

bool gf_map_state_is_empty(const struct gf_map_state *state)
{
    return state->map.size == 0 && !state->is_damaged;
}

static void change_count(struct gf_map_state *state, size_t size)
{
    state->changes_count++;
    state->changes_size += size > GF_SPLICE_TEXT_MIN ? size : GF_SPLICE_TEXT_MIN;
}

/* ---- playing --------------------------------------------------------------------------------- */

static bool change_play(struct gf_map_state *state, struct gf_loader *loader)
{
    struct gf_buf map = {0};
    bool is_valid = state->map.size > 0 &&
                    gf_splice_apply(gf_load_bytes(loader), gf_buf_bytes(&state->map), &map);

    gf_buf_deinit(&state->map);
    state->map = map;
    return is_valid && gf_shared_list_play(&state->shared, loader);
}

void gf_map_state_play(struct gf_map_state *state, struct gf_bytes entry)
{
    struct gf_loader loader = gf_loader_of(entry);
    struct gf_bytes map = gf_load_bytes(&loader);
    bool is_valid;

    if (map.size > 0) {
        gf_map_state_clear(state);
        gf_buf_add(&state->map, map);
        is_valid = gf_shared_list_parse(&state->shared, gf_load_bytes(&loader));
    } else {
        change_count(state, entry.size);
        is_valid = !state->is_damaged && change_play(state, &loader);
    }
    state->is_damaged = !is_valid || !gf_loader_is_done(&loader);
}

/* ---- writing --------------------------------------------------------------------------------- */

static bool change_save(struct gf_saver *saver, const struct gf_map_state *state,
                        struct gf_bytes map, const struct gf_shared_list *shared)
{
    struct gf_buf splice = {0};

    gf_splice_write(&splice, gf_buf_bytes(&state->map), map);
    gf_save_bytes(saver, GF_BYTES(""));
    gf_save_bytes(saver, gf_buf_bytes(&splice));
    gf_buf_deinit(&splice);
    return gf_shared_list_save_change(state->shared, shared, saver);
}

static void whole_save(struct gf_saver *saver, struct gf_bytes map,
                       const struct gf_shared_list *shared)
{
    struct gf_buf list = {0};

    gf_shared_list_format(shared, &list);
    gf_save_bytes(saver, map);
    gf_save_bytes(saver, gf_buf_bytes(&list));
    gf_buf_deinit(&list);
}

/* Only a whole entry lets the log drop the earlier ones. It comes when they have cost as much. */
static bool wants_whole(const struct gf_map_state *state)
{
    size_t size = state->shared ? state->shared->size : 0;

    return state->changes_size + GF_SPLICE_TEXT_MIN > size ||
           state->changes_count * size > REPLAY_SIZE_MAX;
}

bool gf_map_state_advance(struct gf_map_state *state, struct gf_bytes map,
                          struct gf_shared_list *shared, struct gf_buf *ret_entry)
{
    struct gf_chain chain = {0};
    struct gf_saver saver = {.chain = &chain};
    bool is_whole;

    GF_ASSERT(map.size > 0 && ret_entry->size == 0 && !state->is_damaged);
    is_whole = wants_whole(state) || !change_save(&saver, state, map, shared);
    if (is_whole) {
        gf_chain_clear(&chain);
        whole_save(&saver, map, shared);
        state->changes_count = state->changes_size = 0;
    } else {
        change_count(state, gf_chain_size(&chain));
    }
    gf_buf_take_chain(ret_entry, &chain);
    state->map.size = 0;
    gf_buf_add(&state->map, map);
    gf_shared_list_set(&state->shared, shared);
    return is_whole;
}
