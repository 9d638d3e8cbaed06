/* The rarely used halves of exec.h: events for listeners, and postponing a long command. */
#include "modules/exec.h"

#include "core/assert.h"
#include "modules/keyspace/heap.h"
#include "modules/keyspace/observer.h"
#include "modules/keyspace/stub.h"
#include "modules/place.h"
#include "modules/row.h"

/* As a rule it is the command's only key, whose place is known. */
static struct gf_place place_of_changed(struct gf_exec *x, uint32_t db, struct gf_bytes key)
{
    const struct gf_bytes *only = NULL;

    if (x->keyspace && db == x->db && x->command && x->args && gf_command_has_one_key(x->command) &&
        (uint32_t)x->command->key_first < x->args->count)
        only = &x->args->words[x->command->key_first];
    if (!only || only->data != key.data || only->size != key.size)
        return gf_place_of(x, db, key);
    GF_VERIFY(gf_place_of(x, db, key).keyspace == x->keyspace);
    GF_VERIFY(gf_place_of(x, db, key).hash == x->key_hash);
    return (struct gf_place){.keyspace = x->keyspace, .key = key, .hash = x->key_hash};
}

/* A change that made its key: say so before the change itself. */
static void emit_made(struct gf_exec *x, uint32_t db, struct gf_bytes key)
{
    struct gf_place place = place_of_changed(x, db, key);
    enum gf_made made = gf_keyspace_made(place.keyspace, place.hash, x->now_ms);

    if (made == GF_MADE_OVER_EXPIRED && (x->events->wanted & GF_EVENT_EXPIRED) != 0)
        x->events->emit(x->events, x, GF_EVENT_EXPIRED, "expired", db, key);
    if (made != GF_MADE_NOT && (x->events->wanted & GF_EVENT_NEW) != 0)
        x->events->emit(x->events, x, GF_EVENT_NEW, "new", db, key);
}

/* For observers, and for the policies that evict by the time of the last change. */
static void change_stamp(struct gf_exec *x, uint32_t db, struct gf_bytes key)
{
    struct gf_place place = place_of_changed(x, db, key);
    struct gf_object *object = gf_keyspace_peek_key(place.keyspace, place.hash, key, x->now_ms);
    const struct gf_keyspace_context *context = gf_keyspace_context_of(place.keyspace);

    if (!object)
        return;
    gf_keyspace_changed(place.keyspace, object);
    if (context->lrm)
        gf_object_set_idle_ms(object, 0, x->now_ms);
}

void gf_exec_emit(struct gf_exec *x, uint32_t classes, const char *name, uint32_t db,
                  struct gf_bytes key)
{
    if ((x->events->wanted & GF_EVENT_STAMP) != 0 && (classes & GF_EVENT_CHANGED) != 0)
        change_stamp(x, db, key);
    if ((classes & GF_EVENT_CHANGED) != 0 &&
        (x->events->wanted & (GF_EVENT_NEW | GF_EVENT_EXPIRED)) != 0)
        emit_made(x, db, key);
    if ((x->events->wanted & classes) != 0)
        x->events->emit(x->events, x, classes, name, db, key);
}

bool gf_exec_postpone(struct gf_exec *x)
{
    x->postponed = x->may_postpone;
    x->changed &= !x->postponed; /* only its second run is logged */
    return x->postponed;
}
