/* The server's way through a log, without the server. */
#include "tools/log_check.h"

#include <inttypes.h>
#include <stdio.h>

#include "core/alloc.h"
#include "core/core.h"
#include "raft/group.h"
#include "raft/history.h"
#include "raft/survey.h"
#include "shards/storage/log/datadir.h"

#define GROUPS_COUNT (UINT16_MAX + 1u)

static bool entry_reads(struct log_check *check, struct gf_bytes entry)
{
    enum gf_entry_result result;

    gf_entry_read(&check->reader, entry, &check->limits);
    do {
        result = gf_entry_next(&check->reader);
    } while (result != GF_ENTRY_END && result != GF_ENTRY_DAMAGED);
    return result == GF_ENTRY_END;
}

/* Returns what is wrong with the record, or NULL. */
static const char *record_restore(struct log_check *check, const struct gf_record *record,
                                  uint64_t *ret_last_index)
{
    struct gf_group_history **history = &check->histories[record->group];
    const char *wrong;

    if (!check->is_member) {
        wrong = gf_group_restore(&check->groups[record->group], record);
        *ret_last_index = check->groups[record->group].last_index;
        return wrong;
    }
    if (!*history) {
        *history = gf_alloc(GF_MEMORY_LOG, sizeof(**history));
        **history = (struct gf_group_history){
            .group = record->group, .is_restoring = true, .kept_total = &check->kept_size};
    }
    wrong = gf_history_restore(*history, record, check->options.node);
    *ret_last_index = (*history)->last_index;
    return wrong;
}

static int check_record(struct gf_wal_owner *owner, const struct gf_record *record)
{
    struct log_check *check = gf_container(owner, struct log_check, owner);
    uint64_t last_index;
    const char *wrong = record_restore(check, record, &last_index);

    /* Entries of which the beginning is gone are passed over. */
    if (!wrong && gf_record_is_command(record) && record->index == last_index &&
        !entry_reads(check, record->payload))
        wrong = "has an entry that does not read";
    if (!wrong)
        return GF_OK;
    snprintf(check->wrong, sizeof(check->wrong), "Partition %u %s.", record->group, wrong);
    return GF_ECORRUPT;
}

static void check_done(struct gf_recover *recover, int error)
{
    struct log_check *check = gf_container(recover, struct log_check, recover);

    check->is_over = true;
    check->error = error;
}

/* The first segment with a header says whose log it is; where none has one, it does not matter. */
static uint64_t node_find(struct gf_core *core, const char *dir)
{
    struct gf_segments segments;
    struct gf_survey survey;
    enum gf_survey_result result;
    uint64_t missing;

    gf_segments_init(&segments, core, dir);
    (void)gf_segments_look(&segments, &missing); /* what there is will do */
    gf_survey_start(&survey, &segments);
    do {
        result = gf_survey_next(&survey);
        if (result == GF_SURVEY_WAIT)
            gf_core_turn(core, true);
    } while (survey.segment.node == 0 && result != GF_SURVEY_END && result != GF_SURVEY_FAILED);
    while (gf_survey_is_busy(&survey))
        gf_core_turn(core, true);
    gf_survey_deinit(&survey);
    gf_segments_deinit(&segments);
    return survey.segment.node ? survey.segment.node : 1;
}

void log_check_run(struct log_check *check, struct gf_core *core, const char *dir,
                   const struct gf_datadir *datadir)
{
    uint64_t node = datadir->node ? datadir->node : node_find(core, dir);

    *check = (struct log_check){
        .is_member = datadir->is_member,
        .options = {.dir = dir, .node = node, .only_read = true},
        .owner.record = check_record,
        .recover = {.core = core, .done = check_done},
    };
    gf_segments_init(&check->segments, core, dir);
    check->recover.options = &check->options;
    check->recover.owner = &check->owner;
    check->recover.segments = &check->segments;
    check->groups = gf_alloc_zero(GF_MEMORY_LOG, GROUPS_COUNT * sizeof(*check->groups));
    check->histories = gf_alloc_zero(GF_MEMORY_LOG, GROUPS_COUNT * sizeof(*check->histories));
    for (uint32_t id = 0; id < GROUPS_COUNT; id++)
        gf_group_init(&check->groups[id], (uint16_t)id, check->options.node);
    gf_recover_start(&check->recover);
    while (!check->is_over)
        gf_core_turn(core, true);
    for (uint32_t id = 0; id < GROUPS_COUNT; id++) {
        gf_group_deinit(&check->groups[id]);
        if (check->histories[id])
            gf_history_deinit(check->histories[id]);
        gf_free(GF_MEMORY_LOG, check->histories[id]);
    }
    gf_free(GF_MEMORY_LOG, check->histories);
    gf_free(GF_MEMORY_LOG, check->groups);
    gf_entry_reader_deinit(&check->reader);
}

void log_check_deinit(struct log_check *check)
{
    gf_segments_deinit(&check->segments);
}
