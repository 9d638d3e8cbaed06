/* See capture.h. */
#include "shards/storage/hints/capture.h"

#include <ctype.h>

#include "core/text.h"
#include "modules/calls.h"
#include "modules/registry.h"
#include "modules/subkeys.h"
#include "shards/base/partitions/keys.h"
#include "shards/storage/hints/departure.h"
#include "shards/storage/hints/feed_hint.h"
#include "shards/storage/hints/feed_words.h"
#include "shards/storage/hints/hints.h"
#include "shards/worker.h"

#define LETTER_CLASSES ((GF_EVENT_CHANGED - 1) | GF_EVENT_ARRAY)
/* A second event of one change lacks GF_EVENT_CHANGED. departure.h reports expiries. */
#define CAPTURED_CLASSES                                                                           \
    (GF_EVENT_CHANGED |                                                                            \
     (LETTER_CLASSES & ~(uint32_t)(GF_EVENT_EXPIRED | GF_EVENT_NEW | GF_EVENT_KEY_MISS)))

/* In gf_capture.changes, its three texts follow each. */
struct change_head {
    uint32_t class;
    size_t key_size, event_size, said_size;
};

static bool is_internal(const struct gf_exec *x)
{
    return x->command && (x->command->more_flags & GF_INTERNAL);
}

/* Its words do the same to any copy of its key. Only go-fish knows the edits of a link. */
static bool is_repeatable(const struct gf_exec *x)
{
    return x->command && gf_command_has_one_key(x->command) && !x->reply->failed &&
           !is_internal(x) && !(x->command->flags & (GF_SEEDED | GF_ADMIN)) &&
           !gf_command_is_strict(x->command);
}

/* ---- the sink -------------------------------------------------------------------------------- */

static struct gf_capture *capture_of(struct gf_event_sink *sink, const struct gf_exec *x)
{
    struct gf_capture *capture = gf_container(sink, struct gf_hints, sink)->captures;

    while (capture && capture->x != x)
        capture = capture->next;
    return capture;
}

static void sink_did(struct gf_event_sink *sink, struct gf_exec *x, const struct gf_bytes *words,
                     uint32_t count)
{
    struct gf_capture *capture = capture_of(sink, x);

    if (capture && !gf_command_is_strict(x->command)) /* whose effects only a log takes */
        gf_feed_words_write(&capture->said, words, count);
}

/* A change for which Redis has no event is named after its command. */
static void change_note(struct gf_capture *capture, const struct gf_event *event)
{
    const struct gf_command *command = event->x->command;
    const char *text = event->name ?: command ? command->name : NULL;
    struct gf_bytes name = text ? gf_bytes_of(text) : capture->command_name;
    struct gf_buf *changes = &capture->changes;
    const struct change_head head = {.class = event->classes & LETTER_CLASSES,
                                     .key_size = event->key.size,
                                     .event_size = name.size,
                                     .said_size = capture->said.size};

    gf_buf_add(changes, (struct gf_bytes){(const char *)&head, sizeof(head)});
    gf_buf_add(changes, event->key);
    gf_buf_add(changes, name);
    for (size_t i = changes->size - name.size; !event->name && i < changes->size; i++)
        changes->data[i] = (char)tolower((uint8_t)changes->data[i]);
    gf_buf_add(changes, gf_buf_bytes(&capture->said));
}

static bool is_xadd(const struct gf_exec *x)
{
    return x->command && gf_bytes_is(gf_bytes_of(x->command->name), "XADD");
}

/* Without an event, an internal command only keeps books, and an XADD is a repeat under IDMP. */
static void sink_take(struct gf_event_sink *sink, const struct gf_event *event)
{
    struct gf_capture *capture = capture_of(sink, event->x);

    if (!capture)
        return;
    if (event->db == 0 && gf_hints_covering(capture->cause.worker, event->key) != 0 &&
        (event->name || !(is_xadd(event->x) || is_internal(event->x))))
        change_note(capture, event);
    capture->said.size = 0;
}

/* The sink is on the bus only while it is needed, so other events pay nothing for it. */
void gf_captures_listen(struct gf_worker *worker)
{
    struct gf_event_sink *sink = &worker->hints->sink;
    bool is_needed = worker->hints->captures && worker->destinations;

    if (is_needed && gf_link_is_free(&sink->link)) {
        *sink =
            (struct gf_event_sink){.wanted = CAPTURED_CLASSES, .take = sink_take, .did = sink_did};
        gf_events_add(&worker->events, sink);
    } else if (!is_needed && !gf_link_is_free(&sink->link)) {
        gf_events_remove(&worker->events, sink);
    }
}

/* ---- before the write ------------------------------------------------------------------------ */

void gf_capture_init(struct gf_capture *capture, const struct gf_edit_cause *cause,
                     const struct gf_exec *x)
{
    struct gf_hints *hints = cause->worker->hints;

    capture->next = hints->captures;
    capture->cause = *cause;
    capture->x = x;
    capture->command_name = GF_BYTES("change");
    capture->changes = capture->said = (struct gf_buf){0};
    capture->site = (struct gf_site_writes){0};
    capture->is_flush = false;
    hints->captures = capture;
    gf_captures_listen(cause->worker);
}

static void key_prepare(struct gf_capture *capture, struct gf_bytes key, const struct gf_exec *x)
{
    struct gf_key_edit edit;

    if (gf_hints_covering(capture->cause.worker, key) == 0)
        return;
    gf_key_edit_init(&edit, &capture->cause, key);
    gf_departure_reap(&edit);
    if (x->command && gf_hints_site_of(capture->cause.worker, key))
        gf_site_writes_prepare(&capture->site, &edit, x);
    gf_key_edit_deinit(&edit);
}

/* Of the commands that run on copies, only PFMERGE adds to a value that the other site merges. */
void gf_capture_prepare_copy(struct gf_capture *capture, struct gf_bytes key, struct gf_bytes event)
{
    static const struct gf_bytes words[] = {{"PFMERGE", sizeof("PFMERGE") - 1}, {"", 0}};
    struct gf_worker *worker = capture->cause.worker;
    struct gf_args args = {.words = words, .count = GF_COUNT(words)};
    struct gf_exec x = {.args = &args};

    if (gf_bytes_is(event, "pfadd"))
        x.command = gf_registry_find(worker->plugins->registry, words[0]);
    key_prepare(capture, key, &x);
}

/* MOVE and COPY name the database of their target. */
bool gf_capture_may_change(const struct gf_exec *x, uint32_t at)
{
    const struct gf_args *args = x->args;
    bool is_first_db = x->db == 0;

    if (x->command->flags & GF_TWO_DATABASES)
        return is_first_db || gf_bytes_is(args->words[2], "0");
    for (uint32_t i = 3; (x->command->traits & GF_NAMES_DATABASES) && i + 1 < args->count; i++) {
        if (gf_bytes_is(args->words[i], "DB"))
            is_first_db = gf_bytes_is(args->words[i + 1], "0");
    }
    return is_first_db &&
           !(gf_command_key_flags(x->command, args->words, args->count, at) & GF_KEY_RO);
}

void gf_capture_prepare(struct gf_capture *capture)
{
    const struct gf_exec *x = capture->x;
    const struct gf_command *command = x->command;
    const struct gf_args *args = x->args;
    struct gf_keys keys;

    if (!capture->cause.worker->destinations ||
        (x->db != 0 && !(command->traits & (GF_NAMES_DATABASES | GF_ALL_DATABASES))))
        return;
    capture->is_flush = command->traits & GF_FLUSHES;
    if (capture->is_flush)
        gf_feed_flush_begin(&capture->flush, &capture->cause, x);
    gf_keys_init(&keys, command, args->words, args->count);
    for (uint32_t i = 0; i < keys.count; i++) {
        if (gf_capture_may_change(x, keys.indexes[i]))
            key_prepare(capture, args->words[keys.indexes[i]], x);
    }
    gf_keys_deinit(&keys);
}

/* ---- after it -------------------------------------------------------------------------------- */

static struct gf_bytes text_take(struct gf_bytes *rest, size_t size)
{
    struct gf_bytes text = gf_text_head(*rest, size);

    *rest = gf_text_skip(*rest, size);
    return text;
}

/* Returns the key. */
static struct gf_bytes change_next(struct gf_bytes *rest, struct gf_feed_change *ret_change)
{
    struct change_head head;
    struct gf_bytes key;

    memcpy(&head, text_take(rest, sizeof(head)).data, sizeof(head));
    key = text_take(rest, head.key_size);
    *ret_change = (struct gf_feed_change){.class = head.class};
    ret_change->event = text_take(rest, head.event_size);
    ret_change->command = text_take(rest, head.said_size);
    return key;
}

/* Returns whether the entry tells all that the write has done to the key's value. */
static bool feeds_tell(struct gf_capture *capture, struct gf_key_edit *edit,
                       struct gf_feed_change *change)
{
    const struct gf_exec *x = capture->x;
    uint32_t feeds = gf_hints_covering(capture->cause.worker, edit->key);
    bool is_whole = change->class != GF_EVENT_GENERIC && is_repeatable(x);
    enum gf_feed_detail detail;

    change->alive_ms = capture->cause.now_ms;
    change->is_bare |= change->class == GF_EVENT_EXPIRED || gf_bytes_is(change->event, "expire") ||
                       gf_bytes_is(change->event, "persist") || gf_event_is_purge(change->event);
    if (is_whole && gf_feed_hints_want_values(capture->cause.worker, feeds, change->class)) {
        if (is_xadd(x))
            gf_feed_words_write_xadd(&capture->said, x->args->words, x->args->count, edit);
        else
            gf_feed_words_write(&capture->said, x->args->words, x->args->count);
        change->command = gf_buf_bytes(&capture->said);
    }
    detail = gf_feed_hints_add(edit, feeds, change);
    /* A write without effect is not logged, though it has freed fields. */
    if (!x->changed && (feeds & GF_ALL_FEEDS) && x->command && gf_event_is_purge(change->event))
        gf_key_edit_log_expiry(edit);
    /* A rotation has two events, and one LMOVE makes both. */
    return detail == GF_FEED_DUMP ||
           (detail == GF_FEED_COMMAND && (is_whole || change->class == GF_EVENT_LIST));
}

void gf_capture_end(struct gf_capture *capture)
{
    struct gf_worker *worker = capture->cause.worker;
    struct gf_capture **place = &worker->hints->captures;
    struct gf_bytes rest = gf_buf_bytes(&capture->changes);
    struct gf_bytes told = {0}; /* the last key for which feeds_tell has said so */

    while (*place != capture)
        place = &(*place)->next;
    *place = capture->next;
    gf_captures_listen(worker);
    if (capture->is_flush && !capture->x->reply->failed)
        gf_feed_flush_end(&capture->flush, &capture->cause, capture->x);
    while (rest.size > 0) {
        struct gf_feed_change change;
        struct gf_key_edit edit;

        gf_key_edit_init(&edit, &capture->cause, change_next(&rest, &change));
        change.is_bare = told.data && gf_bytes_equal(told, edit.key);
        if (feeds_tell(capture, &edit, &change))
            told = edit.key;
        if (!capture->cause.is_merge && gf_hints_site_of(worker, edit.key))
            gf_site_writes_note(&capture->site, edit.key);
        gf_key_edit_deinit(&edit);
    }
    capture->has_stamped = gf_site_writes_end(&capture->site, &capture->cause, capture->x);
    gf_buf_deinit(&capture->changes);
    gf_buf_deinit(&capture->said);
}
