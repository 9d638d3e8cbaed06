/* Keeps writes from outrunning the indexes.
 *
 * Time: an instance *holds* the writes of its keys, on all cores, while too many keys are marked or
 * while the writers are in debt. Each written vector beyond search-max-unlinked is a debt, which a
 * step of the linker pays. So writers go at the linker's pace, and never wait for a whole graph.
 * After each hold every connection may write once, so an import does not shut out other clients. It
 * may also write twice a second, because changes that nothing holds can keep a hold up.
 *
 * Memory: a marked key takes its memory in the index only later. So a core's clients must wait with
 * all writes while its marks may need much of the room below maxmemory.
 *
 * Clients wait for a writer only as long as it makes progress: it may itself wait for their locks.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct gf_admission;
struct gf_instance;
struct gf_worker;

/* Of one instance. */
struct gf_backlog {
    uint64_t taken_count; /* keys that the pass has taken from the marks, and not indexed yet */
    bool takes_changes;   /* ... writes have marked them */

    /* Measured in each turn of a pass, and after it. */
    uint64_t changes_count; /* keys that writes have marked; raised in between */
    uint64_t changes_max;
    uint64_t scanned_count; /* other keys that wait */
    uint64_t document_size; /* bytes in the index on average */
    uint64_t size;          /* bytes that the changes may need; 0 without maxmemory */
    uint64_t noted_ns;      /* the last such turn */
    uint64_t progress_ns;   /* the same, or the time of the first change since */

    uint64_t unlinked_count;
    uint64_t written_count; /* those of them that no walk has brought, up to the limit */
    uint64_t debt;
    bool is_stalled; /* the writer has made no progress for a while */
    bool holds;
};

/* gf_backlog_add - a key has been marked. One turn of the core can bring thousands. */
void gf_backlog_add(struct gf_instance *instance);

/* gf_backlog_note - before each key of a pass. gf_backlog_count_vectors - after it. */
void gf_backlog_note(struct gf_instance *instance);
void gf_backlog_count_vectors(struct gf_instance *instance);

/* gf_backlog_end - after a pass, and when the marks are freed. */
void gf_backlog_end(struct gf_instance *instance);

/* gf_backlog_pay - after so many steps of the linker; UINT64_MAX when it cannot go on. */
void gf_backlog_pay(struct gf_instance *instance, uint64_t count);

/* gf_backlog_weigh_garbage - decides whether eviction and refusals wait for what the index is about
 * to free (memory/maxmemory.h). */
void gf_backlog_weigh_garbage(struct gf_instance *instance);

void gf_backlog_tick(struct gf_worker *worker);

/* gf_backlog_delays - gf_request_hooks.awaits_index. */
bool gf_backlog_delays(const struct gf_admission *a);

static inline uint64_t gf_backlog_pending_count(const struct gf_backlog *backlog)
{
    return backlog->changes_count + backlog->scanned_count;
}
