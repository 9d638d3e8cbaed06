/* Both ways to say it. */
#include "tools/log_line.h"

#include <inttypes.h>
#include <stdio.h>

#include "core/assert.h"
#include "modules/keyspace/payload.h"
#include "modules/keyspace/uses.h"
#include "protocol/json/writer.h"
#include "raft/group.h"
#include "shards/base/settings/secret.h"
#include "shards/base/settings/settings.h"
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
    case GF_ENTRY_DIGEST:
        printf("a digest of some keys of database %" PRIu32, entry->seen.db);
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
        [GF_ENTRY_DRAFT] = "draft",     [GF_ENTRY_DIGEST] = "digest",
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

static void string_write(struct gf_json_writer *json, const char *name, struct gf_bytes text)
{
    gf_json_write_name(json, gf_bytes_of(name));
    gf_json_write_string(json, text);
}

static void number_write(struct gf_json_writer *json, const char *name, uint64_t number)
{
    char text[GF_I64_TEXT_MAX];

    gf_json_write_name(json, gf_bytes_of(name));
    gf_json_write_literal(json, gf_bytes_of_u64(text, number));
}

static void flag_write(struct gf_json_writer *json, const char *name, bool flag)
{
    gf_json_write_name(json, gf_bytes_of(name));
    gf_json_write_literal(json, gf_bytes_of(flag ? "true" : "false"));
}

static void id_write(struct gf_json_writer *json, const char *name, uint64_t id)
{
    char text[2 * sizeof(id) + 1];

    snprintf(text, sizeof(text), "%016" PRIx64, id);
    string_write(json, name, gf_bytes_of(text));
}

static void seen_write(struct gf_json_writer *json, const struct gf_entry_seen *seen)
{
    number_write(json, "time_ms", seen->now_ms);
    number_write(json, "db", seen->db);
}

static void command_write(struct gf_json_writer *json, const struct gf_entry_reader *entry)
{
    seen_write(json, &entry->seen);
    gf_json_write_name(json, GF_BYTES("words"));
    gf_json_write_begin(json, '[');
    for (uint32_t i = 0; i < entry->words_count; i++)
        gf_json_write_string(json, word_shown(entry, i));
    gf_json_write_end(json, ']');
}

static void bytes_write(struct gf_json_writer *json, const struct gf_entry_value *value,
                        const struct gf_type *const *types)
{
    if (value->draft != 0)
        id_write(json, "draft", value->draft);
    if (value->draft != 0 && value->bytes.size == 0)
        return;
    string_write(json, "holds", gf_payload_type_name(types, value->bytes));
    number_write(json, "size", value->bytes.size);
    if (value->is_piece) {
        flag_write(json, "first_piece", value->is_first);
        flag_write(json, "last_piece", value->is_last);
    }
}

static void value_write(struct gf_json_writer *json, const struct gf_entry_reader *entry,
                        const struct gf_type *const *types)
{
    seen_write(json, &entry->seen);
    string_write(json, "key", entry->value.key);
    bytes_write(json, &entry->value, types);
    number_write(json, "expire_ms", entry->value.expire_ms);
}

static void joint_write(struct gf_json_writer *json, const struct gf_entry_joint *joint)
{
    char text[GF_I64_TEXT_MAX];

    id_write(json, "joint", joint->number);
    gf_json_write_name(json, GF_BYTES("partitions"));
    gf_json_write_begin(json, '[');
    for (uint32_t i = 0; i < joint->partitions_count; i++)
        gf_json_write_literal(json, gf_bytes_of_u64(text, joint->partitions[i]));
    gf_json_write_end(json, ']');
}

static void walk_write(struct gf_json_writer *json, const struct gf_entry_reader *entry)
{
    number_write(json, "db", entry->walk.db);
    number_write(json, "cursor", entry->walk.cursor);
}

static void entry_write(struct gf_json_writer *json, const struct log_line *line,
                        const struct gf_type *const *types)
{
    const struct gf_entry_reader *entry = line->entry;

    if (line->joint != 0)
        id_write(json, "joint", line->joint);
    if (line->what == GF_ENTRY_RAN)
        command_write(json, entry);
    else if (line->what == GF_ENTRY_VALUE)
        value_write(json, entry, types);
    else if (line->what == GF_ENTRY_DRAFT)
        bytes_write(json, &entry->value, types);
    else if (line->what == GF_ENTRY_EXPIRED)
        number_write(json, "until_ms", entry->seen.now_ms);
    else if (line->what == GF_ENTRY_CLOCK)
        number_write(json, "until_ms", entry->epoch);
    else if (line->what == GF_ENTRY_JOINT)
        joint_write(json, &entry->joint);
    else if (line->what == GF_ENTRY_DONE || line->what == GF_ENTRY_ABORT ||
             line->what == GF_ENTRY_FORGET)
        id_write(json, "joint", entry->joint.number);
    else if (line->what == GF_ENTRY_EPOCH || line->what == GF_ENTRY_SAFE ||
             line->what == GF_ENTRY_VOID)
        number_write(json, "epoch", entry->epoch);
    else if (line->what == GF_ENTRY_WALKED)
        walk_write(json, entry);
}

/* Makes room by printing what the writer holds. */
static void json_flush(struct gf_json_writer *json, size_t size)
{
    GF_ASSERT(size <= json->out->capacity);
    fwrite(json->out->data, 1, json->out->size, stdout);
    json->out->size = 0;
}

void log_line_print_json(const struct log_line *line, const struct gf_type *const *types)
{
    const struct gf_record *record = line->record;
    char room[4096];
    struct gf_buf out = {.data = room, .capacity = sizeof(room)};
    struct gf_json_writer json = {.out = &out, .make_room = json_flush, .charset = GF_JSON_LATIN1};

    gf_json_write_begin(&json, '{');
    number_write(&json, "core", line->core);
    number_write(&json, "segment", line->segment);
    number_write(&json, "frame", line->frame);
    number_write(&json, "partition", record->group);
    if (record->type == GF_RECORD_HARDSTATE)
        id_write(&json, "vote", record->index);
    else
        number_write(&json, "index", record->index);
    number_write(&json, "term", record->term);
    string_write(&json, "type", gf_bytes_of(line_type(line)));
    if (line->entry)
        entry_write(&json, line, types);
    gf_json_write_end(&json, '}');
    json_flush(&json, 0);
    putchar('\n');
}
