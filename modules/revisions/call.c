/* The steps that REV commands share. See call.h. */
#include "modules/revisions/call.h"

#include "modules/revisions/type.h"

#define SIZE_DEFAULT (32u << 20)
#define HISTORY_DEFAULT (4u << 20)
#define EXACT_MAX (UINT64_C(1) << 53) /* in a double */
#define ENTRY_STEPS 4u                /* an entry's reply has five elements */

#define NO_LOG                                                                                     \
    "NOLOG REV commands need a log: use durability async or sync, and in a spread cluster copies"
#define NO_LEASE                                                                                   \
    "NOLEASE the lease has ended, or never existed; its paths and locks are gone. Take a new one " \
    "with REV.LEASE key GRANT ms"
#define TREE_FULL                                                                                  \
    "TREEFULL the tree is at its size limit. Delete paths, revoke leases, use several trees, or "  \
    "raise the limit with REV.LIMIT key SIZE bytes"
#define TOO_LONG "ERR a path may have 1 KiB, and a value 1 MiB. Keep larger data in an ordinary key"

bool gf_rev_option(struct gf_args *args, const char *word, int64_t min, uint64_t *ret_number)
{
    if (!gf_args_skip_if(args, word))
        return false;
    *ret_number = (uint64_t)gf_args_next_range(args, min, INT64_MAX, GF_MSG_NOT_INTEGER);
    return true;
}

uint32_t gf_rev_find(const struct gf_rev_call *call, struct gf_bytes path)
{
    return call->tree ? gf_rev_paths_find(&call->tree->paths, path) : 0;
}

const struct gf_rev_entry *gf_rev_at(const struct gf_rev_call *call, uint32_t handle)
{
    return call->tree ? gf_rev_paths_at(&call->tree->paths, handle) : NULL;
}

struct gf_rev_walk gf_rev_under(const struct gf_rev_call *call, struct gf_bytes prefix)
{
    return call->tree ? gf_rev_walk_of(&call->tree->paths, GF_REV_ALL, prefix)
                      : (struct gf_rev_walk){0};
}

bool gf_rev_matches(const struct gf_rev_entry *entry, uint64_t revision)
{
    if (!entry)
        return revision == 0;
    return revision == entry->revision || (entry->is_lock && revision == entry->created);
}

/* ---- how long it takes ----------------------------------------------------------------------- */

uint32_t gf_rev_entry_steps(const struct gf_rev_entry *entry)
{
    return ENTRY_STEPS + (entry->path_size + entry->value_size) / GF_PACE_STEP_SIZE;
}

uint64_t gf_rev_walk_steps(const struct gf_exec *x, struct gf_rev_walk walk, uint64_t count)
{
    const struct gf_rev_entry *entry;
    uint64_t steps = 0;

    while (x->may_postpone && steps <= x->at_once && count-- > 0 &&
           (entry = gf_rev_walk_next(&walk)))
        steps += gf_rev_entry_steps(entry);
    return steps;
}

static uint64_t expiry_steps(const struct gf_exec *x, const struct gf_rev_tree *tree)
{
    struct gf_id_cursor cursor = {.leaf = tree->deadlines.first};
    const struct gf_id *deadline;
    uint64_t steps = 0;

    while (x->may_postpone && steps <= x->at_once &&
           (deadline = gf_id_cursor_at(&tree->deadlines, cursor)) && deadline->ms <= x->now_ms) {
        steps += GF_REV_CHANGE_STEPS * (1 + gf_rev_paths_count(&tree->paths, deadline->seq));
        gf_id_cursor_next(&cursor);
    }
    return steps;
}

/* The next change may push the oldest revision out of the history, and that can be a large one. */
static uint64_t trim_steps(const struct gf_exec *x, const struct gf_rev_tree *tree)
{
    struct gf_id_cursor cursor = {.leaf = tree->history.first ? tree->history.first->next : NULL};
    const struct gf_id *key;
    uint64_t steps = 0;

    while (x->may_postpone && steps <= x->at_once &&
           (key = gf_id_cursor_at(&tree->history, cursor)) && key->ms == tree->head.oldest + 1) {
        steps += cursor.leaf->count;
        cursor.leaf = cursor.leaf->next;
    }
    return steps;
}

/* ---- the beginning --------------------------------------------------------------------------- */

/* Of its revisions and lease ids, as a revision. */
static uint64_t highest_of(const struct gf_rev_tree *tree)
{
    const struct gf_rev_head *head = &tree->head;

    return head->revision + GF_REV_LEASE_OFFSET > head->last_lease
               ? head->revision
               : head->last_lease - GF_REV_LEASE_OFFSET;
}

/* Less than a quarter of the revisions from now on is left above it. That limit rises with the
 * clock, so trees that start just below it stay below it. */
static bool is_far(const struct gf_rev_call *call)
{
    return highest_of(call->tree) >= GF_REV_SKIP_MAX / 4 * 3 + call->x->now_ms * 1000 / 4;
}

/* A later tree in this partition starts above the revisions and lease ids of this one, unless that
 * would leave it too few. */
static void highest_note(const struct gf_rev_call *call)
{
    struct gf_strict *strict = call->x->strict;
    uint64_t highest = highest_of(call->tree);

    if (highest > strict->highest_far)
        strict->highest_far = highest;
    if (highest > strict->highest && !is_far(call))
        strict->highest = highest;
}

bool gf_rev_open(struct gf_rev_call *call)
{
    struct gf_exec *x = call->x;
    const struct gf_object *object;

    if (!gf_args_finish(x->args, x->reply))
        return false;
    if (!x->strict) {
        gf_reply_error_text(x->reply, NO_LOG);
        return false;
    }
    object = gf_place_find(x, &call->place);
    if (!object)
        return true;
    if (gf_object_type(object) != GF_TYPE_REVISIONS) {
        gf_reply_error(x->reply, GF_MSG_WRONGTYPE);
        return false;
    }
    call->tree = gf_object_pointer(object);
    highest_note(call);
    return true;
}

/* The gap above a deleted tree keeps a watcher of that one from going on in the new one. */
static uint64_t start_choose(const struct gf_exec *x)
{
    uint64_t now_us = x->now_ms * 1000;

    if (now_us <= x->strict->highest)
        return x->strict->highest + 1;
    return now_us;
}

void gf_rev_skip(struct gf_rev_call *call, uint64_t revision)
{
    struct gf_rev_head *head = &call->tree->head;

    gf_rewind_clear(&call->tree->rewind);
    if (head->last_lease < revision + GF_REV_LEASE_OFFSET)
        head->last_lease = revision + GF_REV_LEASE_OFFSET;
    if (head->revision < revision) {
        head->revision = revision;
        gf_rev_tree_forget(call->tree, revision, &call->x->pace);
    }
}

/* A tree makes less than one revision a microsecond. So where a new tree would start, a rewound one
 * is above all that its key has given out, here or on another server. */
static void rewind_mend(struct gf_rev_call *call)
{
    uint64_t start = is_far(call) ? call->x->strict->highest_far + 1 : start_choose(call->x);
    uint64_t revision = start < GF_REV_SKIP_MAX ? start : GF_REV_SKIP_MAX;
    char text[GF_I64_TEXT_MAX];
    const struct gf_bytes words[] = {GF_BYTES("REV.BUMP"),
                                     call->place.key,
                                     GF_BYTES("TO"),
                                     {text, gf_u64_format(text, revision)}};

    gf_rev_skip(call, revision);
    call->is_new = false;
    gf_rev_changed_as(call, "rev.bump", words, GF_COUNT(words));
}

/* A replay has no `did`, and mends a tree only where its log says so. */
static bool must_mend(const struct gf_rev_call *call)
{
    return gf_rewind_is_marked(&call->tree->rewind) && call->x->events->did;
}

void gf_rev_mend(struct gf_rev_call *call)
{
    if (must_mend(call))
        rewind_mend(call);
}

/* The log gets an expiry as REV.INFO, whose only effect is to end the leases that are due. */
bool gf_rev_begin(struct gf_rev_call *call, uint64_t steps)
{
    const struct gf_bytes expiry[] = {GF_BYTES("REV.INFO"), call->place.key};
    bool is_due, mends = false;

    if (!call->tree)
        return true;
    is_due = gf_rev_tree_deadline_ms(call->tree) <= call->x->now_ms;
    if (is_due || !gf_command_is_strict_read(call->x->command)) {
        mends = must_mend(call);
        steps += expiry_steps(call->x, call->tree) +
                 (mends ? gf_rev_type.length(call->tree) : trim_steps(call->x, call->tree));
    }
    if (gf_exec_is_long(call->x, steps))
        return false;
    if (mends)
        rewind_mend(call);
    if (is_due) {
        gf_rev_tree_expire(call->tree, gf_rev_now(call));
        gf_rev_changed_as(call, "rev.expired", expiry, GF_COUNT(expiry));
    }
    return true;
}

bool gf_rev_make(struct gf_rev_call *call)
{
    struct gf_exec *x = call->x;
    const struct gf_place *place = &call->place;
    uint64_t start = start_choose(x);
    struct gf_value value = {.type = GF_TYPE_REVISIONS};

    if (call->tree)
        return true;
    value.pointer = call->tree =
        gf_rev_tree_create(&(struct gf_rev_head){.start = start,
                                                 .oldest = start,
                                                 .revision = start,
                                                 .last_lease = start + GF_REV_LEASE_OFFSET,
                                                 .size_limit = SIZE_DEFAULT,
                                                 .history_limit = HISTORY_DEFAULT});
    call->is_new = gf_keyspace_put(place->keyspace, place->hash, place->key, &value, 0, x->now_ms);
    if (!call->is_new) {
        gf_rev_tree_destroy(call->tree);
        gf_reply_error(x->reply, GF_MSG_OOM);
    }
    return call->is_new;
}

/* ---- changes --------------------------------------------------------------------------------- */

bool gf_rev_fits(const struct gf_rev_call *call, uint64_t size, uint64_t freed_size)
{
    const struct gf_rev_tree *tree = call->tree;
    bool grows = size > freed_size;

    if (grows && call->x->strict->is_full) {
        gf_reply_error(call->x->reply, GF_MSG_OOM);
        return false;
    }
    if (tree && ((grows && tree->size + size - freed_size > tree->head.size_limit) ||
                 tree->head.revision >= EXACT_MAX || tree->head.last_lease >= EXACT_MAX)) {
        gf_reply_error_text(call->x->reply, TREE_FULL);
        return false;
    }
    return true;
}

struct gf_rev_lease *gf_rev_live_lease(const struct gf_rev_call *call, uint64_t id)
{
    struct gf_rev_lease *lease = call->tree ? gf_rev_tree_lease(call->tree, id) : NULL;

    if (!lease)
        gf_reply_error_text(call->x->reply, NO_LEASE);
    return lease;
}

bool gf_rev_store(struct gf_rev_call *call, const struct gf_rev_draft *draft)
{
    const struct gf_rev_entry head = {.lease = draft->lease, .is_lock = draft->is_lock};
    uint64_t size = GF_REV_ENTRY_OVERHEAD + draft->path.size + draft->value.size;
    uint64_t freed_size = draft->waits ? 0 : gf_rev_entry_size(gf_rev_at(call, draft->handle));
    struct gf_rev_entry *entry;

    if (draft->path.size > GF_REV_PATH_SIZE_MAX || draft->value.size > GF_REV_VALUE_SIZE_MAX) {
        gf_reply_error_text(call->x->reply, TOO_LONG);
        return false;
    }
    if (!gf_rev_fits(call, size, freed_size) || !gf_rev_make(call))
        return false;
    entry = gf_rev_entry_create(&head, draft->path, draft->value);
    if (entry &&
        (draft->waits ? gf_rev_tree_enqueue : gf_rev_tree_set)(call->tree, draft->handle, entry))
        return true;
    gf_rev_entry_release(entry);
    if (call->is_new)
        gf_rev_changed(call, NULL);
    gf_reply_error(call->x->reply, GF_MSG_OOM);
    return false;
}

void gf_rev_changed_as(struct gf_rev_call *call, const char *event, const struct gf_bytes *words,
                       uint32_t count)
{
    struct gf_exec *x = call->x;

    gf_rev_tree_trim(call->tree, &x->pace);
    highest_note(call);
    if (x->events->did && !call->is_new)
        x->events->did(x->events, x, words, count);
    gf_exec_changed(x, x->db, call->place.key, event ? GF_EVENT_MODULE : GF_EVENT_BARREN, event);
}

void gf_rev_changed(struct gf_rev_call *call, const char *event)
{
    gf_rev_changed_as(call, event, call->x->args->words, call->x->args->count);
}

/* ---- waiting --------------------------------------------------------------------------------- */

bool gf_rev_may_wait(const struct gf_rev_call *call, uint64_t block_ms)
{
    return block_ms != GF_REV_UNSET && call->x->wait && !call->x->wait->over;
}

void gf_rev_wait(const struct gf_rev_call *call, uint64_t block_ms, struct gf_interest interest)
{
    struct gf_exec *x = call->x;

    (void)gf_exec_wait(x, block_ms);
    interest.start = call->tree ? call->tree->head.start : 0;
    interest.deadline_ms = call->tree ? gf_rev_tree_deadline_ms(call->tree) : UINT64_MAX;
    *gf_interest_of(x->wait) = interest;
    if (interest.deadline_ms != UINT64_MAX) {
        uint64_t left_ms = interest.deadline_ms - x->now_ms;

        x->wait->retry_ms = left_ms < UINT32_MAX ? (uint32_t)left_ms : UINT32_MAX;
    }
}
