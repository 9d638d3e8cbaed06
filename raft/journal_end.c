/* Entries that end before their batch leaves. See journal.h.
 *
 * Such an entry is copied to the wal's collecting batch at once. That keeps large values out of the
 * groups' buffers, where getting and returning pages costs more than copying. A group may so have
 * several entries in one batch, and some in the next batch while the first is written.
 *
 * Only a single node does this. A cluster keeps each entry in memory for its followers.
 */
#include "raft/journal.h"

#include "core/assert.h"
#include "raft/journal_parts.h"

/* An inset is at least this part of a frame: 4 KiB, and less in logs with small segments. */
#define INSET_PART 256u
#define LONG_PART 16u /* ... and a long entry this part: 64 KiB */
/* A longer entry takes less memory without an inset, because its batch copies it late (batch.h). */
#define INSET_ENTRY_SIZE_MAX (4u << 20)

/* Whether the wal collects for the next batch. If it was busy with something else when the last
 * batch left, it has not started that one yet, and a record would still join it. */
static bool journal_may_submit(const struct gf_journal *journal)
{
    return !journal->replicas && journal->state == JOURNAL_OPEN &&
           gf_wal_collecting(journal->wal) > journal->flying_number;
}

/* The group stays in the list of open ones, so journal_write knows of its entry. */
static void journal_submit(struct gf_journal *journal, struct gf_group *group,
                           const struct gf_inset *inset)
{
    size_t size = group->open.size + (inset ? inset->bytes.size : 0);

    GF_ASSERT(journal_may_submit(journal));
    GF_ASSERT(group->is_open);

    journal_count(journal);
    journal->begun = NULL;
    journal->open_size -= group->open.size;
    journal->ended_size += size;
    journal->appended += size;
    gf_group_submit(group, inset, journal_now_ms(journal));
    if (journal->ended_size + journal->open_size >= OPEN_SIZE_MAX)
        gf_journal_flush(journal);
}

bool gf_journal_takes_inset(const struct gf_journal *journal, size_t inset_size, size_t rest_size)
{
    return journal_may_submit(journal) && inset_size >= journal->frame_size_max / INSET_PART &&
           journal->begun->open.size + inset_size + rest_size <= INSET_ENTRY_SIZE_MAX;
}

void gf_journal_end_with_inset(struct gf_journal *journal, size_t offset, struct gf_bytes inset)
{
    journal_submit(journal, journal->begun, &(struct gf_inset){.offset = offset, .bytes = inset});
}

void gf_journal_end_if_long(struct gf_journal *journal, uint16_t id)
{
    struct gf_group *group = journal_find(journal, id);

    if (!journal_may_submit(journal) || group->open.size < journal->frame_size_max / LONG_PART)
        return;
    journal_submit(journal, group, NULL);
    gf_buf_deinit(&group->open); /* a large word that found room there would be no inset */
}
