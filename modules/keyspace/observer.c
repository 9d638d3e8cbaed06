/* The observers of a keyspace, and which objects they concern. See observer.h. */
#include "modules/keyspace/observer.h"

#include <string.h>

#include "modules/keyspace/keyspace_parts.h"
#include "modules/keyspace/links.h"
#include "modules/keyspace/rewind.h"

struct attachment {
    const struct gf_observer *observer;
    void *state;
    gf_observer_sieve *sieve; /* or NULL */
};

static size_t attachments_count(const struct gf_keyspace *keyspace)
{
    return keyspace->observers.size / sizeof(struct attachment);
}

static struct attachment *attachment_at(const struct gf_keyspace *keyspace, size_t index)
{
    return (struct attachment *)(void *)keyspace->observers.data + index;
}

static struct attachment *attachment_find(const struct gf_keyspace *keyspace,
                                          const struct gf_observer *observer)
{
    for (size_t i = 0; i < attachments_count(keyspace); i++) {
        if (attachment_at(keyspace, i)->observer == observer)
            return attachment_at(keyspace, i);
    }
    return NULL;
}

/* ---- telling --------------------------------------------------------------------------------- */

static bool has_prefix(struct gf_bytes key, struct gf_bytes prefix)
{
    return prefix.size == 0 || (key.size >= prefix.size && key.data[0] == prefix.data[0] &&
                                memcmp(key.data, prefix.data, prefix.size) == 0);
}

static bool covers(const struct gf_observer *observer, const struct gf_object *object)
{
    if (!(observer->types >> gf_object_type(object) & 1))
        return false;
    for (uint32_t i = 0; i < observer->prefixes_count; i++) {
        if (has_prefix(gf_object_key(object), observer->prefixes[i]))
            return true;
    }
    return observer->prefixes_count == 0;
}

bool gf_observer_adopt(const struct gf_observer *observer, struct gf_object *object)
{
    if (!covers(observer, object))
        return false;
    gf_observer_heed(object);
    return true;
}

/* Not inlined: a key that no observer covers would save registers for it. */
static __attribute__((noinline)) void observers_tell(struct gf_keyspace *keyspace,
                                                     struct gf_object *object)
{
    for (size_t i = 0; i < attachments_count(keyspace); i++) {
        const struct attachment *it = attachment_at(keyspace, i);

        if (!it->sieve && gf_observer_adopt(it->observer, object))
            it->observer->changed(it->state, gf_object_key(object));
        if (it->sieve && it->sieve(it->state, object) && object->type == GF_TYPE_HASH)
            object->encoding |= GF_HASH_OBSERVED;
    }
}

/* A bit for the first byte of a key or a prefix. */
static uint64_t initial_of(struct gf_bytes text)
{
    return text.size > 0 ? (uint64_t)1 << (text.data[0] & 63) : UINT64_MAX;
}

void gf_keyspace_changed(struct gf_keyspace *keyspace, struct gf_object *object)
{
    if (object->type == GF_TYPE_HASH)
        object->encoding &= ~GF_HASH_OBSERVED & 15u;
    if (keyspace->observed_initials & initial_of(gf_object_key(object)))
        observers_tell(keyspace, object);
}

void gf_keyspace_heed(struct gf_keyspace *keyspace, struct gf_object *object, int64_t count)
{
    if (gf_object_goes(object))
        keyspace->going_count += (uint64_t)count;
    else if (gf_object_is_unevictable(object))
        keyspace->unevictable_counts[gf_object_expire_ms(object) != 0] += (uint64_t)count;
    if (gf_object_type(object) == GF_TYPE_REVISIONS)
        gf_rewind_watch(gf_object_pointer(object), count > 0 ? &keyspace->rewinds_count : NULL);
    if (count > 0 && gf_type_may_link(gf_object_type(object)))
        gf_links_note(keyspace, object);
    if (attachments_count(keyspace) > 0)
        gf_keyspace_changed(keyspace, object);
}

void gf_rewind_keyspace(struct gf_keyspace *keyspace)
{
    if (keyspace)
        keyspace->rewinds_count++;
}

/* ---- attaching ------------------------------------------------------------------------------- */

static uint8_t heeds_of(const struct gf_object *object, uint32_t types)
{
    if (gf_object_goes(object) || gf_object_is_unevictable(object) ||
        gf_type_may_link(gf_object_type(object)))
        return GF_HEED_NEW | GF_HEED_KNOWN;
    if (!(types >> gf_object_type(object) & 1))
        return 0;
    if (object->type == GF_TYPE_HASH && !(object->encoding & GF_HASH_OBSERVED))
        return GF_HEED_NEW;
    return GF_HEED_NEW | GF_HEED_KNOWN;
}

static uint64_t initials_of(const struct gf_observer *observer)
{
    uint64_t initials = observer->prefixes_count > 0 ? 0 : UINT64_MAX;

    for (uint32_t i = 0; i < observer->prefixes_count; i++)
        initials |= initial_of(observer->prefixes[i]);
    return initials;
}

static void heeds_renew(struct gf_keyspace *keyspace)
{
    uint32_t types = 0;

    keyspace->observed_initials = 0;
    for (size_t i = 0; i < attachments_count(keyspace); i++) {
        types |= attachment_at(keyspace, i)->observer->types;
        keyspace->observed_initials |= initials_of(attachment_at(keyspace, i)->observer);
    }
    for (uint32_t i = 0; i < GF_COUNT(keyspace->heeds); i++) {
        const struct gf_object object = {.type = i & 15u, .encoding = i >> 4 & 15u};

        keyspace->heeds[gf_object_form(&object)] = heeds_of(&object, types);
    }
}

void gf_observer_attach(const struct gf_observer *observer, struct gf_keyspace *keyspace,
                        void *state)
{
    gf_observer_attach_sieve(observer, keyspace, state, NULL);
}

void gf_observer_attach_sieve(const struct gf_observer *observer, struct gf_keyspace *keyspace,
                              void *state, gf_observer_sieve *sieve)
{
    const struct attachment it = {.observer = observer, .state = state, .sieve = sieve};

    gf_buf_add(&keyspace->observers, (struct gf_bytes){(const char *)&it, sizeof(it)});
    heeds_renew(keyspace);
}

void gf_observer_detach(const struct gf_observer *observer, struct gf_keyspace *keyspace)
{
    struct attachment *it = attachment_find(keyspace, observer);

    GF_ASSERT(it != NULL);
    *it = *attachment_at(keyspace, attachments_count(keyspace) - 1);
    keyspace->observers.size -= sizeof(*it);
    heeds_renew(keyspace);
}

void *gf_observer_state(const struct gf_observer *observer, const struct gf_keyspace *keyspace)
{
    const struct attachment *it = attachment_find(keyspace, observer);

    return it ? it->state : NULL;
}

void gf_keyspace_begin_observers(struct gf_keyspace *keyspace)
{
    const struct gf_heap *heap = keyspace->heap;
    const uint8_t first_going = gf_object_form(&(struct gf_object){.encoding = GF_ENCODING_GOES});

    GF_ASSERT(first_going == sizeof(keyspace->heeds) / 2);
    memset(keyspace->heeds + first_going, GF_HEED_NEW | GF_HEED_KNOWN, first_going);
    for (uint32_t id = GF_TYPES_MAX; id < GF_TYPE_IDS; id++) {
        const struct gf_object object = {.type = GF_TYPE_STREAM,
                                         .encoding = (id - (GF_TYPES_MAX - 1)) & 15u};

        keyspace->heeds[gf_object_form(&object)] = heeds_of(&object, 0);
    }
    for (uint32_t i = 0; i < heap->observers_count; i++)
        gf_observer_attach(heap->observers[i], keyspace, heap->observers[i]->create());
}

void gf_keyspace_end_observers(struct gf_keyspace *keyspace)
{
    for (size_t i = 0; i < attachments_count(keyspace); i++)
        attachment_at(keyspace, i)->observer->ended(attachment_at(keyspace, i)->state);
    gf_buf_deinit(&keyspace->observers);
}
