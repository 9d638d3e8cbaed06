/* An array of commands that lists share. See shared_list.h. */
#include "shards/base/placement/shared_list.h"

#include "core/alloc.h"
#include "core/text.h"
#include "shards/base/placement/wire_format.h"
#include "shards/base/settings/rope_diff.h"
#include "shards/base/settings/splice.h"

#define HEAD_LINES 8u /* of CONFIG SET in RESP, before the value; the last one has its size */
#define VALUE_END GF_BYTES("\r\n")

/* The options whose new value follows from the old one. */
static const struct edited {
    const char *subject; /* how it begins */
    const char *name;
    enum gf_rope_syntax syntax;
} edited_options[] = {
    {GF_SHARED_USERS, "user", GF_ROPE_USERS},
    {GF_SHARED_INDEXES, "search-indexes", GF_ROPE_DEFINITIONS},
    {GF_SHARED_DESTINATIONS, "hint-destinations", GF_ROPE_BYTES},
};

static const struct edited *edited_by(struct gf_bytes subject)
{
    for (size_t i = 0; i < GF_COUNT(edited_options); i++) {
        if (gf_text_take(&subject, edited_options[i].subject))
            return &edited_options[i];
    }
    return NULL;
}

/* ---- items ----------------------------------------------------------------------------------- */

/* The command's request is only the head. Takes over the hold of the body. */
static struct gf_shared_item *item_create(struct gf_shared_command command, struct gf_rope *body)
{
    struct gf_bytes subject = command.subject, head = command.request;
    struct gf_shared_item *item =
        gf_alloc(GF_MEMORY_OTHER, sizeof(*item) + subject.size + head.size);

    *item = (struct gf_shared_item){.version = command.version,
                                    .subject = {item->data, subject.size},
                                    .head = {item->data + subject.size, head.size},
                                    .body = body};
    if (subject.size > 0)
        memcpy(item->data, subject.data, subject.size);
    if (head.size > 0)
        memcpy(item->data + subject.size, head.data, head.size);
    return item;
}

static const struct gf_shared_item *item_find(const struct gf_shared_list *list,
                                              struct gf_bytes subject)
{
    for (uint32_t i = 0; i < gf_shared_list_count(list); i++) {
        if (gf_bytes_equal(list->items[i]->subject, subject))
            return list->items[i];
    }
    return NULL;
}

/* Of the list's command with this subject; or an empty one. */
static struct gf_rope *body_acquire(const struct gf_shared_list *list, struct gf_bytes subject)
{
    const struct gf_shared_item *item = item_find(list, subject);
    const struct edited *option = edited_by(subject);

    return item ? gf_rope_acquire(item->body)
                : gf_rope_create(option ? option->syntax : GF_ROPE_BYTES);
}

/* An edited option shares blocks with its value in `earlier`. */
static struct gf_shared_item *item_parse(struct gf_shared_command command,
                                         const struct gf_shared_list *earlier)
{
    struct gf_rope *body =
        body_acquire(edited_by(command.subject) ? earlier : NULL, command.subject);
    struct gf_bytes rest = command.request;

    for (uint32_t i = 0; i < HEAD_LINES; i++)
        (void)gf_text_cut(&rest, '\n');
    command.request.size -= rest.size;
    gf_rope_assign(&body, rest);
    return item_create(command, body);
}

void gf_shared_item_format(const struct gf_shared_item *item, struct gf_buf *out)
{
    gf_buf_add(out, item->head);
    gf_rope_copy(item->body, (struct gf_rope_range){.size = item->body->size}, out);
}

/* ---- lists ----------------------------------------------------------------------------------- */

static struct gf_shared_list *list_create(uint32_t count_max)
{
    struct gf_shared_list *list =
        gf_alloc(GF_MEMORY_OTHER, sizeof(*list) + count_max * sizeof(struct gf_shared_item *));

    *list = (struct gf_shared_list){0};
    return list;
}

static void list_push(struct gf_shared_list *list, struct gf_shared_item *item)
{
    item->holders_count++;
    list->items[list->count++] = item;
    list->size += item->subject.size + item->head.size + item->body->size;
}

void gf_shared_list_set(struct gf_shared_list **list, struct gf_shared_list *other)
{
    struct gf_shared_list *old = *list;

    if (other)
        other->holders_count++;
    *list = other;
    if (!old || --old->holders_count > 0)
        return;
    for (uint32_t i = 0; i < old->count; i++) {
        if (--old->items[i]->holders_count > 0)
            continue;
        gf_rope_release(old->items[i]->body);
        gf_free(GF_MEMORY_OTHER, old->items[i]);
    }
    gf_free(GF_MEMORY_OTHER, old);
}

static void item_put(struct gf_shared_list **list, struct gf_shared_item *item)
{
    uint32_t count = gf_shared_list_count(*list);
    struct gf_shared_list *next = list_create(count + 1);

    for (uint32_t i = 0; i < count; i++) {
        struct gf_shared_item *old = (*list)->items[i];

        if (!gf_bytes_equal(gf_text_head(old->subject, item->subject.size), item->subject))
            list_push(next, old);
    }
    list_push(next, item);
    gf_shared_list_set(list, next);
}

void gf_shared_list_put(struct gf_shared_list **list, const struct gf_shared_command *command)
{
    item_put(list, item_parse(*command, *list));
}

bool gf_shared_list_parse(struct gf_shared_list **list, struct gf_bytes bytes)
{
    struct gf_shared_command command;
    struct gf_shared_list *next;
    uint32_t count = 0;

    for (struct gf_bytes rest = bytes; gf_shared_next(&rest, &command);)
        count++;
    next = count > 0 ? list_create(count) : NULL;
    while (next && gf_shared_next(&bytes, &command))
        list_push(next, item_parse(command, *list));
    gf_shared_list_set(list, next);
    return bytes.size == 0;
}

void gf_shared_list_format(const struct gf_shared_list *list, struct gf_buf *out)
{
    struct gf_buf request = {0};

    for (uint32_t i = 0; i < gf_shared_list_count(list); i++) {
        const struct gf_shared_item *item = list->items[i];

        request.size = 0;
        gf_shared_item_format(item, &request);
        gf_shared_write(
            out, &(struct gf_shared_command){item->version, item->subject, gf_buf_bytes(&request)});
    }
    gf_buf_deinit(&request);
}

/* A node that asks again, after a change of the leader, may find its own command. */
bool gf_shared_list_overtakes(const struct gf_shared_list *list,
                              const struct gf_shared_command *command, uint64_t known_version)
{
    const struct edited *option = edited_by(command->subject);
    bool overtakes = false;

    for (uint32_t i = 0; option && !overtakes && i < gf_shared_list_count(list); i++) {
        const struct gf_shared_item *old = list->items[i];
        struct gf_buf request = {0};

        if (old->version <= known_version || edited_by(old->subject) != option)
            continue;
        gf_shared_item_format(old, &request);
        overtakes = !gf_bytes_equal(gf_buf_bytes(&request), command->request);
        gf_buf_deinit(&request);
    }
    return overtakes;
}

/* ---- changes --------------------------------------------------------------------------------- */

bool gf_shared_list_play(struct gf_shared_list **list, struct gf_loader *loader)
{
    while (gf_loader_left(loader) > 0) {
        struct gf_shared_command command;
        struct gf_rope *body;

        command.version = gf_load_u64(loader);
        command.subject = gf_load_bytes(loader);
        command.request = gf_load_bytes(loader);
        body = body_acquire(*list, command.subject);
        if (!gf_rope_splice(&body, gf_load_bytes(loader))) {
            gf_rope_release(body);
            return false;
        }
        item_put(list, item_create(command, body));
    }
    return gf_loader_ok(loader);
}

static void item_save_change(const struct gf_shared_item *item, const struct gf_shared_list *before,
                             struct gf_saver *saver)
{
    struct gf_rope *old = body_acquire(before, item->subject);
    struct gf_rope_diff diff = {.before = old, .after = item->body};

    (void)gf_rope_diff_next(&diff);
    do {
        struct gf_buf splice = {0};

        gf_rope_diff_write(&diff, &splice);
        gf_save_u64(saver, item->version);
        gf_save_bytes(saver, item->subject);
        gf_save_bytes(saver, item->head);
        gf_save_bytes(saver, gf_buf_bytes(&splice));
        gf_buf_deinit(&splice);
    } while (gf_rope_diff_next(&diff));
    gf_rope_release(old);
}

/* One new command may replace the command against which a later one would be spliced. So this
 * follows the list as its reader will. */
bool gf_shared_list_save_change(struct gf_shared_list *before, const struct gf_shared_list *after,
                                struct gf_saver *saver)
{
    uint32_t count = gf_shared_list_count(after);
    struct gf_shared_list *played = NULL;
    bool is_same;

    gf_shared_list_set(&played, before);
    for (uint32_t i = 0; i < count; i++) {
        if (after->items[i]->version <= gf_shared_list_version(before))
            continue;
        item_save_change(after->items[i], played, saver);
        item_put(&played, after->items[i]);
    }
    is_same = gf_shared_list_count(played) == count;
    for (uint32_t i = 0; is_same && i < count; i++)
        is_same = played->items[i] == after->items[i];
    gf_shared_list_set(&played, NULL);
    return is_same;
}

/* ---- patches --------------------------------------------------------------------------------- */

/* The value of a command that sets nothing but a long list; else NULL. The caller holds it. */
static struct gf_rope *value_acquire(const struct gf_shared_item *item)
{
    const struct edited *option = item ? edited_by(item->subject) : NULL;
    struct gf_rope *value;

    if (!option || option->syntax == GF_ROPE_BYTES || item->body->size < GF_SPLICE_TEXT_MIN ||
        item->subject.size != strlen(option->subject) + 1)
        return NULL;
    value = gf_rope_acquire(item->body);
    gf_rope_replace(&value, (struct gf_rope_range){value->size - VALUE_END.size, VALUE_END.size},
                    GF_BYTES(""), NULL);
    return value;
}

bool gf_shared_list_patch(struct gf_shared_list **list, const struct gf_shared_command *command,
                          uint64_t known_version)
{
    struct gf_rope *value = value_acquire(item_find(*list, command->subject));
    const struct edited *option = edited_by(command->subject);
    struct gf_shared_command next = *command;
    struct gf_buf head = {0};

    if (!value || !option || gf_shared_list_overtakes(*list, command, known_version) ||
        !gf_rope_patch(&value, command->request)) {
        gf_rope_release(value);
        return false;
    }
    gf_text_format(&head, "*4\r\n$6\r\nCONFIG\r\n$3\r\nSET\r\n$%zu\r\n%s\r\n$%zu\r\n",
                   strlen(option->name), option->name, value->size);
    gf_rope_replace(&value, (struct gf_rope_range){.offset = value->size}, VALUE_END, NULL);
    next.request = gf_buf_bytes(&head);
    item_put(list, item_create(next, value));
    gf_buf_deinit(&head);
    return true;
}

const char *gf_shared_item_write_patch(const struct gf_shared_item *item,
                                       const struct gf_shared_list *before, struct gf_buf *patch)
{
    struct gf_rope *value = value_acquire(item);
    struct gf_rope *old = value ? value_acquire(item_find(before, item->subject)) : NULL;
    const char *name = old ? edited_by(item->subject)->name : NULL;

    if (old)
        gf_rope_write_patch(old, value, patch);
    gf_rope_release(value);
    gf_rope_release(old);
    return name;
}
