/* What the library may be told, and what is done with its answers. */
#include "raft/step.h"

#include <raft.h>
#include <stdio.h>

#include "core/alloc.h"
#include "core/assert.h"
#include "raft/group.h"
#include "raft/history.h"
#include "raft/wal.h"

#define TAKEN_SIZE_MIN (2u << 20) /* the journal reuses the memory of smaller entries */

_Static_assert(GF_ENTRY_COMMAND == (int)RAFT_COMMAND, "kinds of entries are written to disk");
_Static_assert(GF_ENTRY_BARRIER == (int)RAFT_BARRIER, "kinds of entries are written to disk");
_Static_assert(GF_ENTRY_MEMBERS == (int)RAFT_CHANGE, "kinds of entries are written to disk");

/* -- its memory: ours, and never refused, because hardly any of its paths that run out of it were
 * ever taken ----------------------------------------------------------------------------------- */

static void *heap_alloc(void *context, size_t size)
{
    (void)context;
    return gf_alloc(GF_MEMORY_LOG, size);
}

static void *heap_alloc_zero(void *context, size_t count, size_t size)
{
    size_t total;

    (void)context;
    GF_ASSERT(!__builtin_mul_overflow(count, size, &total));
    return gf_alloc_zero(GF_MEMORY_LOG, total);
}

static void *heap_realloc(void *context, void *block, size_t size)
{
    void *moved = gf_realloc_reserved(GF_MEMORY_LOG, block, size);

    (void)context;
    GF_ASSERT(moved != NULL);
    return moved;
}

static void *heap_alloc_aligned(void *context, size_t alignment, size_t size)
{
    (void)context;
    return gf_alloc_aligned(GF_MEMORY_LOG, size, alignment);
}

static void heap_free(void *context, void *block)
{
    (void)context;
    gf_free(GF_MEMORY_LOG, block);
}

static void heap_free_aligned(void *context, size_t alignment, void *block)
{
    (void)alignment;
    heap_free(context, block);
}

static const struct raft_heap heap = {
    .malloc = heap_alloc,
    .free = heap_free,
    .calloc = heap_alloc_zero,
    .realloc = heap_realloc,
    .aligned_alloc = heap_alloc_aligned,
    .aligned_free = heap_free_aligned,
};

/* The library has one hook per process and cores start on threads of their own: so it is set before
 * there are any. It only reads what it is given. */
__attribute__((constructor)) static void heap_set(void)
{
    raft_heap_set((struct raft_heap *)&heap);
}

/* -- open, close ------------------------------------------------------------------------------- */

void gf_step_address(uint64_t node, char address[GF_STEP_ADDRESS_SIZE])
{
    snprintf(address, GF_STEP_ADDRESS_SIZE, "%llu", (unsigned long long)node);
}

struct raft *gf_step_create(uint64_t node)
{
    struct raft *raft = gf_alloc_zero(GF_MEMORY_LOG, sizeof(*raft));
    char address[GF_STEP_ADDRESS_SIZE];
    int error;

    GF_ASSERT(node != 0);
    gf_step_address(node, address);
    error = raft_init(raft, NULL, NULL, node, address);
    GF_ASSERT(error == 0);
    /* Its tracer formats a line per step, into a buffer that all threads share. */
    raft->tracer = NULL;
    raft_set_pre_vote(raft, true);
    return raft;
}

void gf_step_destroy(struct raft *raft)
{
    if (!raft)
        return;
    raft_close(raft, NULL);
    gf_free(GF_MEMORY_LOG, raft);
}

/* -- one step ---------------------------------------------------------------------------------- */

static void step_check_entries(const struct gf_group *group, const struct raft_event *event)
{
    GF_ASSERT(raft_state(group->raft) == RAFT_LEADER);
    GF_ASSERT(event->submit.n > 0);
    for (unsigned i = 0; i < event->submit.n; i++) {
        GF_ASSERT(event->submit.entries[i].term == group->term);
        /* Of several new entries only the first may change the members: of others it would note
         * the wrong index. */
        GF_ASSERT(event->submit.entries[i].type != RAFT_CHANGE || event->submit.n == 1);
    }
}

/* What it would believe, and must be true. */
static void step_check(const struct gf_group *group, const struct raft_event *event)
{
    GF_ASSERT(group->raft != NULL);
    switch (event->type) {
    case RAFT_START:
        GF_ASSERT(group->state == GF_GROUP_CAMPAIGNING);
        GF_ASSERT(event->start.term == group->term);
        break;
    case RAFT_SUBMIT:
        step_check_entries(group, event);
        break;
    case RAFT_PERSISTED_ENTRIES:
        GF_ASSERT(event->persisted_entries.index > group->persisted_index);
        GF_ASSERT(event->persisted_entries.index <= group->last_index);
        break;
    case RAFT_SNAPSHOT:
        GF_ASSERT(event->snapshot.metadata.index <= group->commit_index);
        GF_ASSERT(group->members_index <= group->commit_index);
        break;
    case RAFT_RECEIVE:
    case RAFT_PERSISTED_SNAPSHOT:
    case RAFT_CONFIGURATION:
    case RAFT_TIMEOUT:
    case RAFT_CATCH_UP:
    case RAFT_TRANSFER:
        GF_ASSERT(!"a group alone has none of these");
        break;
    }
}

static void step_write_hard_state(struct gf_group *group)
{
    group->term = raft_current_term(group->raft);
    group->vote = raft_voted_for(group->raft);
    gf_group_write_hard_state(group);
}

static void step_write_entries(struct gf_group *group, const struct raft_update *update)
{
    GF_ASSERT(update->entries.index == group->last_index + 1);
    for (unsigned i = 0; i < update->entries.n; i++) {
        const struct raft_entry *entry = &update->entries.batch[i];
        struct gf_kept *holder = NULL;

        if (entry->buf.len > TAKEN_SIZE_MIN && entry->buf.base == group->open.data && !group->inset)
            holder = gf_kept_take(GF_ENTRY_COMMAND, entry->term, &group->open);
        group->last_index++;
        group->last_term = entry->term;
        gf_wal_append(group->wal, &(struct gf_record){
                                      .type = GF_RECORD_ENTRY,
                                      .kind = (uint8_t)entry->type,
                                      .group = group->id,
                                      .index = group->last_index,
                                      .term = entry->term,
                                      .payload = {entry->buf.base, entry->buf.len},
                                      .holder = holder,
                                      .inset = group->inset,
                                  });
        gf_kept_release(holder);
    }
}

void gf_step(struct gf_group *group, struct raft_event *event)
{
    struct raft_update update;
    int error;

    step_check(group, event);
    update.flags = 0;
    error = raft_step(group->raft, event, &update);
    /* It refuses what others ask for at a bad time. We do not, and memory never lacks. */
    GF_ASSERT(error == 0);

    if (update.flags & ((RAFT_UPDATE_CURRENT_TERM) | (RAFT_UPDATE_VOTED_FOR)))
        step_write_hard_state(group);
    if (update.flags & (RAFT_UPDATE_ENTRIES))
        step_write_entries(group, &update);
    GF_ASSERT(!(update.flags & ((RAFT_UPDATE_MESSAGES) | (RAFT_UPDATE_SNAPSHOT))));
    /* Its own index can fall after a message that is all right; what was agreed on stays so. */
    if (raft_commit_index(group->raft) > group->commit_index)
        group->commit_index = raft_commit_index(group->raft);
}
