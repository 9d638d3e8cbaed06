/* Events that name the parts of a value which they are about: fields of a hash, members of a set.
 *
 *   HSET h a 1 bb 2 --> the list "1:a,2:bb" --> gf_events.emit --> the messages of four channels
 *
 * Such an event follows the key's own. Its class is one of GF_EVENT_SUBKEYS, and in the place of
 * the key it has the key and the list, as "1:h|1:a,2:bb". This header is not installed.
 */
#pragma once

#include "modules/exec.h"
#include "modules/keyspace/object.h"

/* Beside enum gf_event_class. */
#define GF_EVENT_FIELDS (1u << 24)
#define GF_EVENT_MEMBERS (1u << 25)
#define GF_EVENT_SUBKEYS (GF_EVENT_FIELDS | GF_EVENT_MEMBERS)

/* The channels, with their letters in notify-keyspace-events. */
#define GF_SUBKEY_SPACE (1u << 26)       /* S */
#define GF_SUBKEY_EVENT (1u << 27)       /* T */
#define GF_SUBKEY_SPACE_ITEM (1u << 28)  /* I */
#define GF_SUBKEY_SPACE_EVENT (1u << 29) /* V */
#define GF_SUBKEY_CHANNELS (15u << 26)

/* What is told when parts of a value have expired. */
struct gf_purge_event {
    uint32_t class;   /* enum gf_event_class */
    uint32_t subkeys; /* one of GF_EVENT_SUBKEYS */
    const char *name;
};

static inline struct gf_purge_event gf_purge_event_of(const struct gf_object *object)
{
    if (gf_object_type(object) == GF_TYPE_SET)
        return (struct gf_purge_event){GF_EVENT_SET, GF_EVENT_MEMBERS, "sexpired"};
    return (struct gf_purge_event){GF_EVENT_HASH, GF_EVENT_FIELDS, "hexpired"};
}

static inline bool gf_event_is_purge(struct gf_bytes name)
{
    return gf_bytes_is(name, "hexpired") || gf_bytes_is(name, "sexpired");
}

/* ---- for commands ---------------------------------------------------------------------------- */

/* gf_subkeys_add - to a list, which begins zeroed. A name that finds no memory is left out. */
void gf_subkeys_add(struct gf_buf *list, struct gf_bytes name);

/* gf_subkeys_note - the same, if somebody listens to this class of GF_EVENT_SUBKEYS. */
static inline void gf_subkeys_note(const struct gf_exec *x, uint32_t class, struct gf_buf *list,
                                   struct gf_bytes name)
{
    if (GF_UNLIKELY(x->events->wanted & class))
        gf_subkeys_add(list, name);
}

struct gf_subkey_event {
    uint32_t class; /* one of GF_EVENT_SUBKEYS */
    const char *name;
    uint32_t db;
    struct gf_bytes key;
};

/* gf_subkeys_emit - does nothing for an empty list, or without a listener. x may be NULL. */
void gf_subkeys_emit(struct gf_events *events, struct gf_exec *x, struct gf_subkey_event event,
                     const struct gf_buf *list);

/* gf_subkeys_tell - the same for a command, which is done with the list then. */
static inline void gf_subkeys_tell(struct gf_exec *x, uint32_t class, const char *name,
                                   struct gf_bytes key, struct gf_buf *list)
{
    if (GF_LIKELY(list->size == 0))
        return;
    gf_subkeys_emit(x->events, x, (struct gf_subkey_event){class, name, x->db, key}, list);
    gf_buf_deinit(list);
}

/* ---- for the server -------------------------------------------------------------------------- */

/* gf_subkeys_wanted - the classes of GF_EVENT_SUBKEYS for these classes and channels. */
uint32_t gf_subkeys_wanted(uint32_t flags);

/* A notification. Its channel is "__<kind>@<db>__:<subject>". */
struct gf_notification {
    const char *kind;
    uint32_t db;
    struct gf_bytes key;
    struct gf_bytes subject;
    struct gf_bytes message;
};

/* gf_subkeys_publish - calls `publish` for each message of an emitted event on these channels. */
void gf_subkeys_publish(struct gf_subkey_event event, uint32_t channels,
                        void (*publish)(void *context, struct gf_notification notification),
                        void *context);

/* gf_notification_key - the key that a message is about. false: no notification has this kind. */
bool gf_notification_key(struct gf_bytes kind, struct gf_bytes subject, struct gf_bytes message,
                         struct gf_bytes *ret_key);
