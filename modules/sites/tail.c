/* See tail.h. */
#include "modules/sites/tail.h"

#include "core/hash.h"
#include "core/text.h"
#include "modules/sites/effect.h"
#include "modules/strings/strings.h"

/* As head.tail_start: only APPEND has changed the string, but the other site has none of it. */
#define START_UNKNOWN 1u

/* Nothing for a short string, which is not worth a hash. */
static struct gf_bytes string_of(struct gf_site_key *key)
{
    const struct gf_object *object = gf_site_find(key, GF_SITE_DATA);
    char text[GF_I64_TEXT_MAX];
    struct gf_bytes string;

    if (gf_site_kind_of(object) != GF_SITE_STRING)
        return GF_BYTES("");
    string = gf_string_bytes(object, text);
    return string.size > GF_SITE_TEXT_MAX ? string : GF_BYTES("");
}

/* ---- the sender ---- */

uint64_t gf_site_tail_string_size(struct gf_site_key *key)
{
    return string_of(key).size;
}

void gf_site_tail_prepare(struct gf_site_key *key, struct gf_site_write *write)
{
    if (gf_bytes_is(gf_bytes_of(write->row->name), "APPEND"))
        write->appended_size = string_of(key).size;
}

uint64_t gf_site_tail_start(const struct gf_site_head *head, const struct gf_site_write *write)
{
    if (write->appended_size == 0)
        return 0;
    return head->phase == GF_SITE_SEND_RECORDS ? write->appended_size
                                               : head->tail_start ?: START_UNKNOWN;
}

/* With a record, the string has changed in other ways since. */
struct gf_bytes gf_site_tail_known(struct gf_site_hint *hint)
{
    const struct gf_site_head *head = &hint->head;

    if (head->phase != GF_SITE_SEND_FLOOR || head->tail_start <= GF_SITE_TEXT_MAX ||
        gf_site_hint_version(hint) == 1 || gf_site_hint_has_records(hint, GF_SITE_UNCONFIRMED))
        return GF_BYTES("");
    return gf_text_head(string_of(hint->key), head->tail_start);
}

/* ---- the receiver ---- */

bool gf_site_tail_fits(const struct gf_site_merge *merge)
{
    const struct gf_site_message *message = &merge->message;
    struct gf_bytes own = message->known_size > 0 ? string_of(merge->key) : GF_BYTES("");

    return message->known_size == 0 ||
           (own.size >= message->known_size &&
            gf_hash64(own.data, message->known_size, 0) == message->known_hash);
}

void gf_site_tail_join(struct gf_site_merge *merge, struct gf_site_cell *cell)
{
    if (merge->message.known_size == 0 || gf_site_id_kind(cell->id) != GF_SITE_STRING ||
        !cell->has_base)
        return;
    merge->joined.size = 0;
    gf_buf_add(&merge->joined, gf_text_head(string_of(merge->key), merge->message.known_size));
    gf_buf_add(&merge->joined, cell->base);
    cell->base = gf_site_bytes(&merge->joined);
}

bool gf_site_tail_append(struct gf_site_merge *merge, struct gf_bytes value)
{
    struct gf_bytes own = merge->joined.size > 0 ? string_of(merge->key) : GF_BYTES("");

    return own.size > 0 && value.data == merge->joined.data &&
           gf_bytes_equal(own, gf_text_head(value, own.size)) &&
           gf_site_reply_is_ok(
               GF_SITE_RUN(merge->key, GF_SITE_DATA, "APPEND", gf_text_skip(value, own.size)));
}
