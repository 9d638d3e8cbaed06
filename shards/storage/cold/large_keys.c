/* See large_keys.h. */
#include "shards/storage/cold/large_keys.h"

#include "shards/storage/cold/state.h"
#include "shards/worker.h"

#define LARGE_SIZE (256u << 10)

static bool is_large(const struct gf_cold *cold, const struct gf_object *object)
{
    const struct gf_pager *pager = gf_stub_pager_of(&cold->file.store, object);

    if (pager)
        return pager->memory_size(gf_object_pointer(object)) > LARGE_SIZE;
    return (object->flags & (GF_OBJECT_BLOCK | GF_OBJECT_POINTER)) == GF_OBJECT_BLOCK &&
           gf_object_block(object).size > LARGE_SIZE;
}

void gf_large_keys_note(struct gf_cold *cold, struct gf_large_key key,
                        const struct gf_object *object, size_t size)
{
    struct gf_large_key *it = &cold->large.all[key.hash % GF_LARGE_KEYS];

    if (key.db >= cold->worker->settings.databases ||
        (size <= LARGE_SIZE && !(object && is_large(cold, object))))
        return;
    if (size > LARGE_SIZE)
        gf_spill_expect(cold);
    cold->large.count += !it->is_there;
    *it = key;
    it->is_there = true;
}

/* It is forgotten unless it is large, or cannot be looked at now. */
static struct gf_object *key_find(struct gf_cold *cold, struct gf_large_key *key,
                                  uint32_t *ret_form)
{
    if (!gf_cold_key_is_free(cold->worker, key->partition, key->hash)) {
        cold->large.has_met_lock = true;
        return NULL;
    }
    for (uint32_t form = 0; form < GF_COLD_FORMS; form++) {
        struct gf_keyspace *const *databases =
            gf_cold_databases(cold->worker, key->partition, form);
        struct gf_object *object = databases && databases[key->db]
                                       ? gf_keyspace_find_hash(databases[key->db], key->hash)
                                       : NULL;

        if (object && is_large(cold, object)) {
            *ret_form = form;
            return object;
        }
    }
    key->is_there = false;
    cold->large.count--;
    return NULL;
}

struct gf_object *gf_large_keys_next(struct gf_cold *cold, struct gf_large_key *ret_key,
                                     uint32_t *ret_form)
{
    struct gf_large_keys *large = &cold->large;

    for (uint32_t i = 0; i < GF_LARGE_KEYS && large->count > 0; i++) {
        struct gf_large_key *key = &large->all[large->next++ % GF_LARGE_KEYS];
        struct gf_object *object = key->is_there ? key_find(cold, key, ret_form) : NULL;

        if (object) {
            *ret_key = *key;
            return object;
        }
    }
    return NULL;
}
