/* Both ways to say it. */
#include "tools/log_line.h"

#include <inttypes.h>
#include <stdio.h>

#include "core/assert.h"
#include "modules/keyspace/payload.h"
#include "modules/keyspace/uses.h"
#include "raft/group.h"
#include "shards/settings/secret.h"
#include "shards/settings/settings.h"
#include "tools/print.h"

/* ---- for people ---------------------------------------------------------------------------- */

void log_line_print_head(const char *path)
{
    printf("%s\n%9s %9s %9s %5s  %s\n", path, "frame", "partition", "index", "term", "what");
}

static void seen_print(const struct gf_entry_seen *seen)
{
    print_time(seen->now_ms);
    printf(" [%" PRIu32 "]", seen->db);
}

/* The log of a cluster holds the CONFIG SET of its password. */
static struct gf_bytes word_shown(const struct gf_entry_reader *entry, uint32_t index)
{
    bool is_secret = index >= 3 && gf_bytes_is(entry->words[0], "CONFIG") &&
                     gf_settings_is_secret(gf_settings_find(entry->words[index - 1]));

    return is_secret ? GF_BYTES("(redacted)") : entry->words[index];
}

static void command_print(const struct gf_entry_reader *entry)
{
    seen_print(&entry->seen);
    for (uint32_t i = 0; i < entry->words_count; i++) {
        putchar(' ');
        print_word(word_shown(entry, i));
    }
}

static void bytes_print(const struct gf_entry_value *value, const struct gf_type *const *types)
{
    if (value->is_piece)
        printf(" gets %s piece, ", value->is_last    ? "its last"
                                   : value->is_first ? "its first"
                                                     : "a");
    else
        printf(" holds ");
    printf("%zu bytes of type ", value->bytes.size);
    print_word(gf_payload_type_name(types, value->bytes));
}

static void value_print(const struct gf_entry_reader *entry, const struct gf_type *const *types)
{
    const struct gf_entry_value *value = &entry->value;

    seen_print(&entry->seen);
    putchar(' ');
    print_word(value->key);
    if (value->draft != 0)
        printf(" holds draft %016" PRIx64, value->draft);
    else
        bytes_print(value, types);
    if (value->expire_ms > 0) {
        printf(" until ");
        print_time(value->expire_ms);
    }
}

static void draft_print(const struct gf_entry_value *piece, const struct gf_type *const *types)
{
    printf("draft %016" PRIx64, piece->draft);
    if (piece->bytes.size == 0)
        printf(" will never be stored");
    else
        bytes_print(piece, types);
}

static void joint_print(const struct gf_entry_joint *joint)
{
    printf("part of command %016" PRIx64 ", which counts when it is there for partitions",
           joint->number);
    for (uint32_t i = 0; i < joint->partitions_count; i++)
        printf("%s %u", i > 0 ? "," : "", joint->partitions[i]);
}

static void entry_print(const struct log_line *line, const struct gf_type *const *types)
{
    const struct gf_entry_reader *entry = line->entry;

    if (line->joint != 0)
        printf("  ");
    switch (line->what) {
    case GF_ENTRY_RAN:
        command_print(entry);
        break;
    case GF_ENTRY_VALUE:
        value_print(entry, types);
        break;
    case GF_ENTRY_DRAFT:
        draft_print(&entry->value, types);
        break;
    case GF_ENTRY_EXPIRED:
        printf("what has expired by ");
        print_time(entry->seen.now_ms);
        printf(" may leave memory");
        break;
    case GF_ENTRY_JOINT:
        joint_print(&entry->joint);
        break;
    case GF_ENTRY_DONE:
        printf("command %016" PRIx64 " counts", entry->joint.number);
        break;
    case GF_ENTRY_ABORT:
        printf("command %016" PRIx64 " does not count", entry->joint.number);
        break;
    case GF_ENTRY_FORGET:
        printf("the outcomes of commands before %016" PRIx64 " may be forgotten",
               entry->joint.number);
        break;
    case GF_ENTRY_EPOCH:
        printf("what follows counts when epoch %" PRIu64 " is safe", entry->epoch);
        break;
    case GF_ENTRY_SAFE:
        printf("epoch %" PRIu64 " is safe", entry->epoch);
        break;
    case GF_ENTRY_VOID:
        printf("after a crash: what came before counts up to epoch %" PRIu64, entry->epoch);
        break;
    case GF_ENTRY_CLOCK:
        printf("no answer depends on a time after ");
        print_time(entry->epoch);
        break;
    case GF_ENTRY_USED:
        printf("%zu keys of database %" PRIu32 " were used", entry->value.bytes.size / GF_USE_SIZE,
               entry->seen.db);
        break;
    case GF_ENTRY_ANEW:
        printf("written anew from here on: what was before is not needed");
        break;
    case GF_ENTRY_WALKED:
        printf("written anew up to cursor %" PRIu64 " of database %" PRIu32, entry->walk.cursor,
               entry->walk.db);
        break;
    case GF_ENTRY_WRITTEN:
        printf("written anew: all keys");
        break;
    case GF_ENTRY_DAMAGED:
        printf("what does not read, in an entry of %zu bytes", line->record->payload.size);
        break;
    case GF_ENTRY_END:
        break;
    }
}

static void record_print(const struct gf_record *record)
{
    switch (record->type) {
    case GF_RECORD_ENTRY:
        printf(record->kind == GF_ENTRY_MEMBERS ? "who has copies" : "a new leader's first entry");
        break;
    case GF_RECORD_HARDSTATE:
        printf("a new term, with a vote for node %016" PRIx64, record->index);
        break;
    case GF_RECORD_TRUNCATE:
        printf("the entries from here on are no more");
        break;
    case GF_RECORD_BEGIN:
        printf("the log of the partition can begin behind this entry");
        break;
    case GF_RECORD_COMMIT:
        printf("the entries up to here are committed");
        break;
    case GF_RECORD_RESET:
        printf("all earlier entries are void; the log begins again behind this one");
        break;
    case GF_RECORD_TYPES_END:
        break;
    }
}

void log_line_print(const struct log_line *line, const struct gf_type *const *types)
{
    const struct gf_record *record = line->record;

    printf("%9" PRIu64 " %9u", line->frame, record->group);
    if (record->type == GF_RECORD_HARDSTATE)
        printf(" %9s", "-");
    else
        printf(" %9" PRIu64, record->index);
    printf(" %5" PRIu64 "  ", record->term);
    if (line->entry)
        entry_print(line, types);
    else
        record_print(record);
    putchar('\n');
}

/* ---- for programs -------------------------------------------------------------------------- */

static const char *line_type(const struct log_line *line)
{
    static const char *const entries[] = {
        [GF_ENTRY_RAN] = "command",     [GF_ENTRY_VALUE] = "value",
        [GF_ENTRY_JOINT] = "joint",     [GF_ENTRY_DONE] = "done",
        [GF_ENTRY_ABORT] = "abort",     [GF_ENTRY_FORGET] = "forget",
        [GF_ENTRY_EPOCH] = "epoch",     [GF_ENTRY_SAFE] = "safe",
        [GF_ENTRY_VOID] = "void",       [GF_ENTRY_ANEW] = "anew",
        [GF_ENTRY_WALKED] = "walked",   [GF_ENTRY_WRITTEN] = "written",
        [GF_ENTRY_DAMAGED] = "damaged", [GF_ENTRY_EXPIRED] = "expired",
        [GF_ENTRY_CLOCK] = "clock",     [GF_ENTRY_USED] = "used",
        [GF_ENTRY_DRAFT] = "draft",
    };
    static const char *const records[] = {
        [GF_RECORD_HARDSTATE] = "term", [GF_RECORD_TRUNCATE] = "truncate",
        [GF_RECORD_BEGIN] = "begin",    [GF_RECORD_COMMIT] = "commit",
        [GF_RECORD_RESET] = "reset",
    };

    if (line->entry)
        return entries[line->what];
    if (line->record->type == GF_RECORD_ENTRY)
        return line->record->kind == GF_ENTRY_MEMBERS ? "members" : "barrier";
    return records[line->record->type];
}

static void seen_print_json(const struct gf_entry_seen *seen)
{
    printf(",\"time_ms\":%" PRIu64 ",\"db\":%" PRIu32, seen->now_ms, seen->db);
}

static void command_print_json(const struct gf_entry_reader *entry)
{
    seen_print_json(&entry->seen);
    for (uint32_t i = 0; i < entry->words_count; i++) {
        printf(i > 0 ? "," : ",\"words\":[");
        print_json(word_shown(entry, i));
    }
    putchar(']');
}

static void bytes_print_json(const struct gf_entry_value *value, const struct gf_type *const *types)
{
    if (value->draft != 0)
        printf(",\"draft\":\"%016" PRIx64 "\"", value->draft);
    if (value->draft != 0 && value->bytes.size == 0)
        return;
    printf(",\"holds\":");
    print_json(gf_payload_type_name(types, value->bytes));
    printf(",\"size\":%zu", value->bytes.size);
    if (value->is_piece)
        printf(",\"first_piece\":%s,\"last_piece\":%s", value->is_first ? "true" : "false",
               value->is_last ? "true" : "false");
}

static void value_print_json(const struct gf_entry_reader *entry,
                             const struct gf_type *const *types)
{
    seen_print_json(&entry->seen);
    printf(",\"key\":");
    print_json(entry->value.key);
    bytes_print_json(&entry->value, types);
    printf(",\"expire_ms\":%" PRIu64, entry->value.expire_ms);
}

static void joint_print_json(const struct gf_entry_joint *joint)
{
    printf(",\"joint\":\"%016" PRIx64 "\",\"partitions\":[", joint->number);
    for (uint32_t i = 0; i < joint->partitions_count; i++)
        printf("%s%u", i > 0 ? "," : "", joint->partitions[i]);
    putchar(']');
}

static void entry_print_json(const struct log_line *line, const struct gf_type *const *types)
{
    const struct gf_entry_reader *entry = line->entry;

    if (line->joint != 0)
        printf(",\"joint\":\"%016" PRIx64 "\"", line->joint);
    if (line->what == GF_ENTRY_RAN)
        command_print_json(entry);
    else if (line->what == GF_ENTRY_VALUE)
        value_print_json(entry, types);
    else if (line->what == GF_ENTRY_DRAFT)
        bytes_print_json(&entry->value, types);
    else if (line->what == GF_ENTRY_EXPIRED)
        printf(",\"until_ms\":%" PRIu64, entry->seen.now_ms);
    else if (line->what == GF_ENTRY_CLOCK)
        printf(",\"until_ms\":%" PRIu64, entry->epoch);
    else if (line->what == GF_ENTRY_JOINT)
        joint_print_json(&entry->joint);
    else if (line->what == GF_ENTRY_DONE || line->what == GF_ENTRY_ABORT ||
             line->what == GF_ENTRY_FORGET)
        printf(",\"joint\":\"%016" PRIx64 "\"", entry->joint.number);
    else if (line->what == GF_ENTRY_EPOCH || line->what == GF_ENTRY_SAFE ||
             line->what == GF_ENTRY_VOID)
        printf(",\"epoch\":%" PRIu64, entry->epoch);
    else if (line->what == GF_ENTRY_WALKED)
        printf(",\"db\":%" PRIu32 ",\"cursor\":%" PRIu64, entry->walk.db, entry->walk.cursor);
}

void log_line_print_json(const struct log_line *line, const struct gf_type *const *types)
{
    const struct gf_record *record = line->record;

    printf("{\"core\":%" PRIu32 ",\"segment\":%" PRIu64 ",\"frame\":%" PRIu64 ",\"partition\":%u",
           line->core, line->segment, line->frame, record->group);
    if (record->type == GF_RECORD_HARDSTATE)
        printf(",\"vote\":\"%016" PRIx64 "\"", record->index);
    else
        printf(",\"index\":%" PRIu64, record->index);
    printf(",\"term\":%" PRIu64 ",\"type\":\"%s\"", record->term, line_type(line));
    if (line->entry)
        entry_print_json(line, types);
    puts("}");
}
