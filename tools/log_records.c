/* From segments to lines. */
#include "tools/log_records.h"

#include "core/alloc.h"
#include "core/core.h"
#include "core/error.h"
#include "modules/registry.h"
#include "raft/group.h"
#include "raft/survey.h"
#include "tools/log_line.h"

struct printer {
    const struct gf_registry *registry;
    const struct log_filter *filter;
    const char *dir;
    struct gf_segments segments;
    struct gf_survey survey;
    struct log_line line;
    bool has_head; /* of this segment */
    struct gf_limits limits;
    struct gf_entry_reader reader;
    struct gf_entry_reader inner; /* of an entry within an entry */
};

static void line_print(struct printer *printer)
{
    const struct gf_type *const *types = gf_registry_types(printer->registry);
    char path[GF_SEGMENT_PATH_MAX];

    if (printer->filter->json) {
        log_line_print_json(&printer->line, types);
        return;
    }
    if (!printer->has_head) {
        gf_segment_path(path, printer->dir, printer->line.segment, true);
        log_line_print_head(path);
        printer->has_head = true;
    }
    log_line_print(&printer->line, types);
}

/* ---- which --------------------------------------------------------------------------------- */

static bool command_has_key(const struct printer *printer, const struct gf_entry_reader *reader)
{
    const struct gf_command *container;
    const struct gf_command *command =
        gf_registry_find_words(printer->registry, reader->words, reader->words_count, &container);
    uint32_t *indexes;
    uint32_t count;
    bool found = false;

    /* Of a module that is not here: any word may be one. */
    if (!command) {
        for (uint32_t i = 1; i < reader->words_count; i++)
            found |= gf_bytes_equal(reader->words[i], printer->filter->key);
        return found;
    }
    indexes = gf_alloc(GF_MEMORY_OTHER, reader->words_count * sizeof(*indexes));
    count =
        gf_command_keys(command, reader->words, reader->words_count, indexes, reader->words_count);
    for (uint32_t i = 0; i < count; i++)
        found |= gf_bytes_equal(reader->words[indexes[i]], printer->filter->key);
    gf_free(GF_MEMORY_OTHER, indexes);
    return found || (count == 0 && !(command->flags & GF_HOME)); /* FLUSHDB, but not FUNCTION */
}

static bool is_wanted(const struct printer *printer, const struct gf_entry_reader *reader,
                      enum gf_entry_result what)
{
    if (!printer->filter->key.data)
        return true;
    if (what == GF_ENTRY_RAN)
        return command_has_key(printer, reader);
    return what == GF_ENTRY_VALUE && gf_bytes_equal(reader->value.key, printer->filter->key);
}

/* ---- what ---------------------------------------------------------------------------------- */

/* What a reader says next. Returns false when that was all. */
static bool entry_next(struct printer *printer, struct gf_entry_reader *reader)
{
    enum gf_entry_result what = gf_entry_next(reader);

    printer->line.entry = reader;
    printer->line.what = what;
    if (what != GF_ENTRY_END && is_wanted(printer, reader, what))
        line_print(printer);
    return what != GF_ENTRY_END && what != GF_ENTRY_DAMAGED;
}

static void joint_print(struct printer *printer)
{
    const struct gf_entry_joint *joint = &printer->reader.joint;

    printer->line.joint = joint->number;
    gf_entry_read(&printer->inner, joint->entry, &printer->limits);
    while (entry_next(printer, &printer->inner))
        continue;
    printer->line.joint = 0;
}

static void record_print(struct printer *printer)
{
    const struct gf_record *record = &printer->survey.record;
    const struct log_filter *filter = printer->filter;

    if (filter->has_partition && record->group != filter->partition)
        return;
    printer->line.frame = printer->survey.frame.position;
    printer->line.record = record;
    printer->line.entry = NULL;
    if (!gf_record_is_command(record)) {
        if (!filter->key.data)
            line_print(printer);
        return;
    }
    gf_entry_read(&printer->reader, record->payload, &printer->limits);
    while (entry_next(printer, &printer->reader)) {
        if (printer->line.what == GF_ENTRY_JOINT)
            joint_print(printer);
    }
}

static int records_print(struct printer *printer)
{
    struct gf_survey *survey = &printer->survey;

    for (;;) {
        switch (gf_survey_next(survey)) {
        case GF_SURVEY_SEGMENT:
            printer->line.segment = printer->segments.items[survey->index].number;
            printer->has_head = false;
            break;
        case GF_SURVEY_RECORD:
            record_print(printer);
            break;
        case GF_SURVEY_WAIT:
            gf_core_turn(printer->segments.core, true);
            break;
        case GF_SURVEY_FRAME:
        case GF_SURVEY_SCRAP:
            break;
        case GF_SURVEY_FAILED:
            return survey->error;
        case GF_SURVEY_END:
            return GF_OK;
        }
    }
}

/* Only this one is left. */
static int segments_choose(struct gf_segments *segments, uint64_t number)
{
    for (uint32_t i = 0; i < segments->count; i++) {
        if (segments->items[i].number != number)
            continue;
        segments->items[0] = segments->items[i];
        segments->count = 1;
        return GF_OK;
    }
    return GF_ENOENT;
}

int log_records_print(struct gf_core *here, const struct gf_registry *registry, uint32_t core,
                      const char *dir, const struct log_filter *filter)
{
    struct printer printer = {
        .registry = registry, .filter = filter, .dir = dir, .line.core = core};
    uint64_t missing;
    int error;

    gf_segments_init(&printer.segments, here, dir);
    error = gf_segments_look(&printer.segments, &missing);
    if (error == GF_ECORRUPT) /* one is missing: the others are there */
        error = GF_OK;
    if (error == GF_OK && filter->segment != 0)
        error = segments_choose(&printer.segments, filter->segment);
    if (error == GF_OK) {
        gf_survey_start(&printer.survey, &printer.segments);
        error = records_print(&printer);
        while (gf_survey_is_busy(&printer.survey))
            gf_core_turn(here, true);
        gf_survey_deinit(&printer.survey);
    }
    gf_entry_reader_deinit(&printer.reader);
    gf_entry_reader_deinit(&printer.inner);
    gf_segments_deinit(&printer.segments);
    return error;
}
