/* The letters of notify-keyspace-events. */
#include "shards/base/settings/notify_flags.h"

#include "core/assert.h"
#include "modules/subkeys.h"

/* In the order in which they are shown. */
static const struct {
    char letter;
    uint32_t flag;
} letters[] = {
    {'g', GF_EVENT_GENERIC},      {'$', GF_EVENT_STRING},    {'l', GF_EVENT_LIST},
    {'s', GF_EVENT_SET},          {'h', GF_EVENT_HASH},      {'z', GF_EVENT_ZSET},
    {'x', GF_EVENT_EXPIRED},      {'e', GF_EVENT_EVICTED},   {'t', GF_EVENT_STREAM},
    {'d', GF_EVENT_MODULE},       {'a', GF_EVENT_ARRAY},     {'n', GF_EVENT_NEW},
    {'K', GF_NOTIFY_KEYSPACE},    {'E', GF_NOTIFY_KEYEVENT}, {'m', GF_EVENT_KEY_MISS},
    {'S', GF_SUBKEY_SPACE},       {'T', GF_SUBKEY_EVENT},    {'I', GF_SUBKEY_SPACE_ITEM},
    {'V', GF_SUBKEY_SPACE_EVENT},
};

#define ALL_CLASSES                                                                                \
    (GF_EVENT_GENERIC | GF_EVENT_STRING | GF_EVENT_LIST | GF_EVENT_SET | GF_EVENT_HASH |           \
     GF_EVENT_ZSET | GF_EVENT_EXPIRED | GF_EVENT_EVICTED | GF_EVENT_STREAM | GF_EVENT_MODULE)

bool gf_notify_parse(const char *text, uint32_t *ret_flags)
{
    uint32_t flags = 0;

    for (; *text; text++) {
        size_t i = 0;

        if (*text == 'A') {
            flags |= ALL_CLASSES;
            continue;
        }
        while (i < GF_COUNT(letters) && letters[i].letter != *text)
            i++;
        if (i == GF_COUNT(letters))
            return false;
        flags |= letters[i].flag;
    }
    if ((flags & ALL_CLASSES) == ALL_CLASSES) /* they are shown as A, which has arrays too */
        flags |= GF_EVENT_ARRAY;
    *ret_flags = flags;
    return true;
}

void gf_notify_format(uint32_t flags, char *text)
{
    bool all = (flags & ALL_CLASSES) == ALL_CLASSES;

    /* A stands for n as well here, as in Redis, though it does not mean it. */
    if (all) {
        *text++ = 'A';
        flags &= ~(uint32_t)(ALL_CLASSES | GF_EVENT_ARRAY | GF_EVENT_NEW);
    }
    for (size_t i = 0; i < GF_COUNT(letters); i++) {
        if (flags & letters[i].flag)
            *text++ = letters[i].letter;
    }
    *text = '\0';
}
