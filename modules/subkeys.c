/* Lists of subkeys, and the messages that are made of them. See subkeys.h. */
#include "modules/subkeys.h"

#include "core/error.h"
#include "core/text.h"

#define FRAME_SIZE (GF_I64_TEXT_MAX + 2) /* of a name: its size, a colon and a separator */

static void name_add(struct gf_buf *buf, struct gf_bytes name)
{
    char text[GF_I64_TEXT_MAX];

    gf_buf_add(buf, gf_bytes_of_u64(text, name.size));
    gf_buf_add_text(buf, ":");
    gf_buf_add(buf, name);
}

/* Takes a name, and the separator behind it. Any bytes may come, from PUBLISH. */
static struct gf_bytes name_take(struct gf_bytes *rest)
{
    uint64_t size = 0;
    struct gf_bytes name;

    (void)gf_bytes_parse_u64(gf_text_cut(rest, ':'), &size);
    name = gf_text_head(*rest, size);
    *rest = gf_text_skip(*rest, name.size + (name.size < rest->size));
    return name;
}

void gf_subkeys_add(struct gf_buf *list, struct gf_bytes name)
{
    if (gf_buf_try_reserve(list, name.size + FRAME_SIZE) != GF_OK)
        return;
    if (list->size > 0)
        gf_buf_add_text(list, ",");
    name_add(list, name);
}

void gf_subkeys_emit(struct gf_events *events, struct gf_exec *x, struct gf_subkey_event event,
                     const struct gf_buf *list)
{
    struct gf_buf both = {0};

    if (list->size == 0 || !event.name || !(events->wanted & event.class) ||
        gf_buf_try_reserve(&both, event.key.size + FRAME_SIZE + list->size) != GF_OK)
        return;
    name_add(&both, event.key);
    gf_buf_add_text(&both, "|");
    gf_buf_add(&both, gf_buf_bytes(list));
    events->emit(events, x, event.class, event.name, event.db, gf_buf_bytes(&both));
    gf_buf_deinit(&both);
}

uint32_t gf_subkeys_wanted(uint32_t flags)
{
    if (!(flags & GF_SUBKEY_CHANNELS))
        return 0;
    return (flags & GF_EVENT_HASH ? GF_EVENT_FIELDS : 0) |
           (flags & GF_EVENT_SET ? GF_EVENT_MEMBERS : 0);
}

/* ---- messages -------------------------------------------------------------------------------- */

/* The result is good until the next call with this buffer. */
static struct gf_bytes joined(struct gf_buf *buf, struct gf_bytes first, const char *separator,
                              struct gf_bytes second)
{
    buf->size = 0;
    gf_buf_add(buf, first);
    gf_buf_add_text(buf, separator);
    gf_buf_add(buf, second);
    return gf_buf_bytes(buf);
}

void gf_subkeys_publish(struct gf_subkey_event event, uint32_t channels,
                        void (*publish)(void *context, struct gf_notification notification),
                        void *context)
{
    struct gf_bytes name = gf_bytes_of(event.name);
    struct gf_bytes list = event.key;
    struct gf_bytes key = name_take(&list);
    struct gf_buf buf = {0};

#define SEND(kind, ...) publish(context, (struct gf_notification){kind, event.db, key, __VA_ARGS__})
    if (channels & GF_SUBKEY_SPACE)
        SEND("subkeyspace", key, joined(&buf, name, "|", list));
    if (channels & GF_SUBKEY_EVENT)
        SEND("subkeyevent", name, event.key);
    if ((channels & GF_SUBKEY_SPACE_ITEM) && !gf_text_has_any(key, GF_BYTES("\n"))) {
        for (struct gf_bytes rest = list; rest.size > 0;)
            SEND("subkeyspaceitem", joined(&buf, key, "\n", name_take(&rest)), name);
    }
    if (channels & GF_SUBKEY_SPACE_EVENT)
        SEND("subkeyspaceevent", joined(&buf, name, "|", key), list);
#undef SEND
    gf_buf_deinit(&buf);
}

bool gf_notification_key(struct gf_bytes kind, struct gf_bytes subject, struct gf_bytes message,
                         struct gf_bytes *ret_key)
{
    if (gf_bytes_is(kind, "keyspace") || gf_bytes_is(kind, "subkeyspace")) {
        *ret_key = subject;
    } else if (gf_bytes_is(kind, "keyevent")) {
        *ret_key = message;
    } else if (gf_bytes_is(kind, "subkeyevent")) {
        *ret_key = name_take(&message);
    } else if (gf_bytes_is(kind, "subkeyspaceitem")) {
        *ret_key = gf_text_cut(&subject, '\n');
    } else if (gf_bytes_is(kind, "subkeyspaceevent")) {
        (void)gf_text_cut(&subject, '|');
        *ret_key = subject;
    } else {
        return false;
    }
    return true;
}
