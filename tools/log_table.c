/* Counting what lies before the end of a log, and what lies behind it. */
#include "tools/log_table.h"

#include <inttypes.h>
#include <stdio.h>

#include "core/alloc.h"
#include "core/core.h"
#include "raft/group.h"
#include "tools/print.h"

/* ---- counting ------------------------------------------------------------------------------ */

static void groups_add(struct log_groups *groups, uint16_t group)
{
    uint8_t bit = (uint8_t)(1u << group % 8);

    groups->count += (groups->bits[group / 8] & bit) == 0;
    groups->bits[group / 8] |= bit;
}

static struct log_row *row_of(struct log_table *table)
{
    return &table->rows[table->survey.index];
}

/* What was found last lies behind the end of the log, or its first damage. */
static bool is_behind(const struct log_table *table)
{
    const struct gf_recover_place *place = &table->check->recover.place;

    return table->survey.index > place->index ||
           (table->survey.index == place->index && table->survey.offset >= place->offset);
}

static void lost_note(struct log_table *table)
{
    if (row_of(table)->lost == 0)
        row_of(table)->lost = table->survey.offset;
}

/* Is it what an older segment has left in the file? Positions only grow. */
static bool scrap_is_old(struct log_table *table)
{
    const struct gf_frame *frame = &table->survey.frame;

    if (frame->position > table->position)
        table->scrap_end = table->survey.offset + gf_frame_room(frame->size);
    return table->survey.offset >= table->scrap_end;
}

/* When the first command of an entry ran; 0 = it has none. */
static uint64_t record_time(const struct gf_record *record)
{
    struct gf_entry_reader reader = {0};
    struct gf_limits limits;
    uint64_t time_ms;

    if (!gf_record_is_command(record))
        return 0;
    gf_entry_read(&reader, record->payload, &limits);
    (void)gf_entry_next(&reader); /* whatever it is, its time is set */
    time_ms = reader.seen.now_ms;
    gf_entry_reader_deinit(&reader);
    return time_ms;
}

static void record_count(struct log_table *table)
{
    const struct gf_record *record = &table->survey.record;
    uint64_t time_ms = record_time(record);

    groups_add(&table->groups, record->group);
    row_of(table)->groups_count = table->groups.count;
    row_of(table)->records++;
    groups_add(&table->behind.groups, record->group);
    table->behind.records++;
    if (time_ms > table->last_ms)
        table->last_ms = time_ms;
}

static void frame_count(struct log_table *table)
{
    const struct gf_frame *frame = &table->survey.frame;
    struct log_row *row = row_of(table);

    if (row->first == 0)
        row->first = frame->position;
    row->last = frame->position;
    table->position = frame->position;
    row->end = table->survey.offset + gf_frame_room(frame->size);
    table->behind.size += gf_frame_room(frame->size);
    table->ending = frame->behind == 0 && !is_behind(table) ? frame->oldest : 0;
    if (is_behind(table) && table->check->error == GF_OK)
        lost_note(table);
}

/* All records of the last frame were counted. If it ends a batch, all until now count. */
static void frame_end(struct log_table *table)
{
    if (table->ending == 0)
        return;
    table->oldest = table->ending;
    table->ending = 0;
    table->kept_ms = table->last_ms;
    table->behind = (struct log_behind){0};
}

/* Returns false at the end. */
static bool table_count(struct log_table *table, enum gf_survey_result result)
{
    if (result != GF_SURVEY_RECORD && result != GF_SURVEY_WAIT)
        frame_end(table);
    switch (result) {
    case GF_SURVEY_SEGMENT:
        row_of(table)->has_header = table->survey.error == GF_OK;
        table->groups = (struct log_groups){0};
        table->scrap_end = 0;
        return true;
    case GF_SURVEY_FRAME:
        frame_count(table);
        return true;
    case GF_SURVEY_RECORD:
        record_count(table);
        return true;
    case GF_SURVEY_SCRAP:
        if (scrap_is_old(table))
            return true;
        lost_note(table);
        table->behind.size += GF_FILE_BLOCK;
        return true;
    case GF_SURVEY_WAIT:
        gf_core_turn(table->check->recover.core, true);
        return true;
    case GF_SURVEY_FAILED:
        table->error = table->survey.error;
        return false;
    case GF_SURVEY_END:
        break;
    }
    return false;
}

void log_table_read(struct log_table *table, const struct log_check *check)
{
    struct gf_segments segments = check->segments; /* the survey notes their sizes */

    *table = (struct log_table){.check = check};
    table->rows = gf_alloc_zero(GF_MEMORY_OTHER, segments.count * sizeof(*table->rows));
    gf_survey_start(&table->survey, &segments);
    while (table_count(table, gf_survey_next(&table->survey)))
        continue;
    while (gf_survey_is_busy(&table->survey))
        gf_core_turn(check->recover.core, true);
    gf_survey_deinit(&table->survey);
    if (check->error != GF_OK)
        table->error = check->error;
}

void log_table_deinit(struct log_table *table)
{
    gf_free(GF_MEMORY_OTHER, table->rows);
    table->rows = NULL;
}

/* ---- rows ---------------------------------------------------------------------------------- */

static void row_print_state(const struct log_table *table, uint32_t index, bool is_used)
{
    const struct log_check *check = table->check;
    const struct gf_recover *recover = &check->recover;
    const struct log_row *row = &table->rows[index];

    if (!row->has_header)
        printf("  its header is damaged");
    else if (recover->is_damaged && index == recover->place.index && recover->place.offset > 0)
        printf("  damaged at offset %" PRIu64, recover->place.offset);
    else if (row->lost > 0 && is_used)
        printf("  being written");
    else if (row->lost > 0)
        printf("  %s at offset %" PRIu64, check->error == GF_OK ? "torn" : "does not read",
               row->lost);
    else if (row->first == 0)
        printf("  not used yet");
}

static void rows_print(const struct log_table *table, bool is_used)
{
    printf("%-20s %8s %8s  %-15s %9s %11s\n", "segment", "KiB", "used", "frames", "records",
           "partitions");
    for (uint32_t i = 0; i < table->check->segments.count; i++) {
        const struct gf_segments_item *item = &table->check->segments.items[i];
        const struct log_row *row = &table->rows[i];
        char path[GF_SEGMENT_PATH_MAX];
        char frames[64] = "-";

        gf_segment_path(path, "", item->number, true);
        if (row->first > 0)
            snprintf(frames, sizeof(frames), "%" PRIu64 "-%" PRIu64, row->first, row->last);
        printf("%s %8" PRIu64 " %8" PRIu64 "  %-15s %9" PRIu64 " %11" PRIu32, path + 1,
               item->size / 1024, row->end / 1024, frames, row->records, row->groups_count);
        row_print_state(table, i, is_used);
        putchar('\n');
    }
}

/* ---- sentences ----------------------------------------------------------------------------- */

/* The path of a segment, as a word for a shell. */
static void path_print(const struct log_check *check, uint32_t index)
{
    char path[GF_SEGMENT_PATH_MAX];

    gf_segment_path(path, check->options.dir, check->segments.items[index].number, true);
    putchar('\'');
    for (const char *at = path; *at; at++) {
        if (*at == '\'')
            printf("'\\''");
        else
            putchar(*at);
    }
    putchar('\'');
}

/* What follows the last whole batch, in a log that is good. */
static void end_explain(const struct log_table *table, bool is_used)
{
    const struct gf_recover_place *place = &table->check->recover.place;

    if (table->check->segments.count == 0) {
        puts("Nothing was written yet.");
    } else if (table->behind.size == 0) {
        puts("The log is good.");
    } else if (is_used) {
        puts("The log is good, and its end is being written.");
    } else {
        printf("The log is good. Its end is torn: %" PRIu64 " KiB, from offset %" PRIu64
               " on, in\n",
               table->behind.size / 1024, place->offset);
        path_print(table->check, place->index);
        puts("\nThat was being written when the server or the machine stopped. It is normal: "
             "nobody was told\nthat it is safe, and the next start cuts it off.");
    }
}

/* A file keeps its size: one that is shorter was not copied whole. */
static void cut_print(const struct log_check *check, const struct gf_recover_place *place)
{
    const struct gf_segments_item *item = &check->segments.items[place->index];
    const struct gf_segment *segment = &check->recover.segment;
    uint64_t made_size = segment->number == item->number ? segment->size : 0;
    uint64_t sizes[] = {place->offset, made_size > item->size ? made_size : item->size};

    for (size_t i = 0; i < GF_COUNT(sizes); i++) {
        printf("    truncate --size %" PRIu64 " ", sizes[i]);
        path_print(check, place->index);
        putchar('\n');
    }
}

/* The segment before the cut says that the log goes on (its mark, raft/segment.h). */
static void mark_cut_print(const struct log_table *table)
{
    const struct gf_recover_place *place = &table->check->recover.place;
    struct gf_recover_place end;

    if (place->index == 0 || place->offset > GF_SEGMENT_HEADER_SIZE)
        return;
    end = (struct gf_recover_place){.index = place->index - 1,
                                    .offset = table->rows[place->index - 1].end};
    if (end.offset > 0)
        cut_print(table->check, &end);
}

/* How to go on without what lies behind the damage. Only a log that still has all that was needed
 * at that time can be cut off there. */
static void cut_explain(const struct log_table *table)
{
    const struct log_check *check = table->check;
    const struct gf_recover_place *place = &check->recover.place;

    if (table->oldest == 0 || table->oldest < check->segments.items[0].number) {
        puts("What lies before it is of no use without that.");
        return;
    }
    printf("If there is no copy, the log can be cut off there. It ends then with what was written "
           "until\n");
    print_time(table->kept_ms);
    puts(" UTC, and of commands over several cores a part may be missing.\n"
         "Make a copy of the whole data directory first, then:");
    mark_cut_print(table);
    if (place->offset > 0)
        cut_print(check, place);
    for (uint32_t i = place->index + (place->offset > 0); i < check->segments.count; i++) {
        printf("    rm ");
        path_print(check, i);
        putchar('\n');
    }
}

static void damage_explain(const struct log_table *table)
{
    const struct log_check *check = table->check;

    puts(check->recover.reason);
    if (check->wrong[0])
        puts(check->wrong);
    if (!check->recover.is_damaged)
        return;
    printf("Of what lies there and behind it, %" PRIu64 " records of %" PRIu32
           " partitions can be read.\n",
           table->behind.records, table->behind.groups.count);
    if (!check->is_member)
        cut_explain(table);
}

void log_table_print(const struct log_table *table, bool is_used)
{
    rows_print(table, is_used);
    if (table->check->error != GF_OK)
        damage_explain(table);
    else if (table->error == GF_OK)
        end_explain(table, is_used);
    else
        printf("A segment could not be read: %s.\n", gf_error_text(table->error));
    if (is_used && table->error == GF_ENOENT)
        puts("The server has removed segments while they were read: look again.");
}
