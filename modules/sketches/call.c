/* See call.h. */
#include "modules/sketches/call.h"

#include "modules/row.h"
#include "modules/store.h"

const struct gf_key_spec gf_sketch_merge_specs[2] = {
    {.flags = GF_KEY_RW | GF_KEY_UPDATE, .begin_index = 1, .step = 1},
    {.flags = GF_KEY_RO | GF_KEY_ACCESS, .begin_index = 2, .counted = true, .step = 1},
};

uint32_t gf_sketch_merge_keys(const struct gf_bytes *words, uint32_t count, uint32_t *ret_indexes,
                              uint32_t max)
{
    uint32_t has_room = max > 0;

    if (has_room)
        ret_indexes[0] = 1;
    return 1 + gf_command_counted_keys(words, count, 2, has_room ? ret_indexes + 1 : NULL,
                                       max - has_room);
}

bool gf_sketch_passes(struct gf_exec *x, const char *error)
{
    if (error)
        gf_reply_error_text(x->reply, error);
    return !error;
}

void gf_sketch_wrong_arity(struct gf_exec *x, const char *name)
{
    gf_reply_error_explain(x->reply, GF_MSG_WRONG_ARITY, name, "");
}

bool gf_sketch_next_within(struct gf_args *args, int64_t min, int64_t max, uint64_t *ret_number)
{
    int64_t number;

    if (!gf_bytes_parse_i64(gf_args_next(args), &number) || number < min || number > max)
        return false;
    *ret_number = (uint64_t)number;
    return true;
}

bool gf_sketch_find(struct gf_exec *x, const struct gf_place *place,
                    const struct gf_sketch_kind *kind, void **ret_sketch)
{
    struct gf_object *object = gf_place_find(x, place);

    if (object && gf_object_type(object) != kind->type_id) {
        gf_reply_error(x->reply, GF_MSG_WRONGTYPE);
        return false;
    }
    *ret_sketch = object ? gf_object_pointer(object) : NULL;
    return true;
}

void *gf_sketch_existing(struct gf_exec *x, const struct gf_place *place,
                         const struct gf_sketch_kind *kind)
{
    void *sketch = NULL;

    if (gf_sketch_find(x, place, kind, &sketch) && !sketch)
        gf_reply_error_text(x->reply, kind->missing);
    return sketch;
}

void *gf_sketch_of_word(struct gf_exec *x, uint32_t word, const struct gf_sketch_kind *kind)
{
    struct gf_place place = gf_place_of(x, x->db, x->args->words[word]);

    return gf_sketch_existing(x, &place, kind);
}

bool gf_sketch_may_create(struct gf_exec *x, const struct gf_place *place,
                          const struct gf_sketch_kind *kind, uint64_t size)
{
    void *sketch;

    if (!gf_sketch_find(x, place, kind, &sketch) ||
        !gf_sketch_passes(x, sketch ? kind->busy : NULL))
        return false;
    if (size > GF_SKETCH_SIZE_MAX || !gf_exec_has_room(x, size)) {
        gf_reply_error(x->reply, GF_MSG_OOM);
        return false;
    }
    return !gf_sketch_table_is_long(x, size);
}

static struct gf_value value_of(struct gf_sketch *sketch)
{
    return (struct gf_value){.type = sketch ? sketch->kind->type_id : 0, .pointer = sketch};
}

bool gf_sketch_store(struct gf_exec *x, const struct gf_place *place, void *sketch)
{
    struct gf_value value = value_of(sketch);

    if (!sketch || !gf_keyspace_put(place->keyspace, place->hash, place->key, &value,
                                    GF_KEEP_EXPIRE, x->now_ms)) {
        gf_sketch_destroy(sketch);
        gf_reply_error(x->reply, GF_MSG_OOM);
        return false;
    }
    gf_exec_changed(x, x->db, place->key, GF_EVENT_MODULE, NULL);
    return true;
}

/* The log takes such a value whole, and may ask for it in pieces. */
void gf_sketch_store_merged(struct gf_exec *x, const struct gf_place *place, void *sketch)
{
    struct gf_value value = value_of(sketch);

    if (sketch && !gf_exec_may_store(x, place->key, &value)) {
        gf_sketch_destroy(sketch);
        sketch = NULL;
    }
    if (gf_sketch_store(x, place, sketch))
        gf_reply_ok(x->reply);
}

bool gf_sketch_is_long(struct gf_exec *x, uint64_t word_steps, uint64_t steps)
{
    for (uint32_t i = x->args->index; i < x->args->count && steps <= x->at_once; i++)
        steps += word_steps + x->args->words[i].size / GF_PACE_STEP_SIZE;
    return gf_exec_is_long(x, steps);
}

bool gf_sketch_table_is_long(struct gf_exec *x, uint64_t size)
{
    return size > GF_CELLS_SMALL_SIZE && gf_exec_is_long(x, size / GF_PACE_STEP_SIZE);
}

uint64_t gf_sketch_hash(struct gf_exec *x, uint32_t word)
{
    gf_exec_pause(x, 1);
    return gf_sketch_hash_of(x->args->words[word], &x->pace);
}

uint64_t gf_sketch_seed(const struct gf_exec *x, uint32_t word)
{
    return gf_random_next(&(uint64_t){x->seed + word});
}

void gf_sketch_reply_facts(struct gf_reply *reply, const struct gf_sketch_fact *facts, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        gf_reply_status(reply, gf_bytes_of(facts[i].name));
        gf_reply_int(reply, (int64_t)facts[i].value);
    }
}
