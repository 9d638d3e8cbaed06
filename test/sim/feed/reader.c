/* See reader.h. */
#include "sim/feed/reader.h"

#include <stdio.h>

#include "core/text.h"
#include "shards/base/partitions/slot.h"

#define READ_COUNT 4 /* entries that fit into SIM_REPLY_ELEMENTS_MAX */

struct entry {
    struct gf_bytes key, event, id, value, slots;
};

static void expect(const struct sim_reader *reader, const struct entry *entry, bool holds,
                   const char *symptom)
{
    if (!holds)
        sim_fail(reader->probe.client.world, "%s: %.*s of %.*s, in entry %s", symptom,
                 (int)entry->event.size, entry->event.data, (int)entry->key.size, entry->key.data,
                 reader->last_id);
}

static uint64_t number_of(struct gf_bytes text)
{
    uint64_t number;

    return gf_bytes_parse_u64(text, &number) ? number : UINT64_MAX;
}

/* ---- entries --------------------------------------------------------------------------------- */

static bool slots_have(struct gf_bytes slots, const char *key)
{
    uint64_t slot = gf_slot_of(gf_bytes_of(key));

    return number_of(gf_text_cut(&slots, '-')) <= slot && slot <= number_of(slots);
}

static void flush_apply(struct sim_reader *reader, const struct entry *entry)
{
    expect(reader, entry,
           gf_bytes_is(entry->slots, "0-16383") ? reader->entries_count == 1
                                                : reader->may_lose_partitions,
           "a flush has no cause");
    reader->lacks_beginning &= !slots_have(entry->slots, SIM_FEED_STREAM);
    for (uint32_t i = 0; i < SIM_FEED_KEYS; i++) {
        struct sim_copy *copy = &reader->copies[i];
        char key[16];

        snprintf(key, sizeof(key), "k%u", i);
        if (slots_have(entry->slots, key)) {
            copy->value.size = 0;
            copy->is_known = copy->was_flushed = true;
        }
    }
}

/* Returns the entry's value without its last mark. */
static struct gf_bytes mark_take(struct sim_reader *reader, const struct entry *entry)
{
    size_t size = entry->value.size;
    uint64_t mark;

    while (size > 0 && entry->value.data[size - 1] != ',')
        size--;
    expect(reader, entry, size > 0, "a value is missing");
    mark = number_of(gf_text_skip(entry->value, size));
    expect(reader, entry, mark < reader->writes->marks_count, "nobody has written this");
    expect(reader, entry, !reader->writes->marks[mark].has_arrived, "a change arrives twice");
    reader->writes->marks[mark].has_arrived = true;
    return gf_text_head(entry->value, size - 1);
}

static void change_apply(struct sim_reader *reader, const struct entry *entry,
                         struct sim_copy *copy)
{
    struct gf_bytes event = entry->event, old = gf_buf_bytes(&copy->value);
    bool departs = gf_bytes_is(event, "expired") || gf_bytes_is(event, "evicted");
    bool fits = true;

    if (gf_bytes_is(event, "append"))
        fits = gf_bytes_equal(mark_take(reader, entry), old);
    else if (gf_bytes_is(event, "set"))
        fits = mark_take(reader, entry).size == 0;
    else if (gf_bytes_is(event, "copy_to"))
        fits = old.size == 0;
    else if (entry->value.size == 0)
        fits = old.size > 0;
    else if (departs)
        fits = gf_bytes_equal(entry->value, old);
    expect(reader, entry, fits || !copy->is_known, "an entry does not follow from the last");
    if (gf_bytes_is(event, "expire") || gf_bytes_is(event, "persist"))
        return;
    copy->is_known = true;
    copy->value.size = 0;
    if (!departs)
        gf_buf_add(&copy->value, entry->value);
}

static void entry_apply(struct sim_reader *reader, const struct entry *entry)
{
    uint64_t id = number_of(entry->id), key;
    bool is_beginning = gf_bytes_is(entry->key, SIM_FEED_FIRST_KEY);

    sim_cluster_say(reader->probe.cluster, "ENTRY %s %.*s %.*s %.*s%.*s", reader->last_id,
                    (int)entry->event.size, entry->event.data, (int)entry->key.size,
                    entry->key.data, (int)entry->value.size, entry->value.data,
                    (int)entry->slots.size, entry->slots.data);
    for (size_t at = 0; at < reader->ids.size; at += sizeof(id))
        expect(reader, entry, memcmp(reader->ids.data + at, &id, sizeof(id)) != 0,
               "a change arrives twice");
    gf_buf_add(&reader->ids, (struct gf_bytes){(const char *)&id, sizeof(id)});
    if (reader->entries_count++ == 0) {
        reader->lacks_beginning = !is_beginning;
        for (uint32_t i = 0; i < SIM_FEED_KEYS; i++)
            reader->copies[i] =
                (struct sim_copy){.is_known = is_beginning, .was_flushed = !is_beginning};
    }
    if (entry->slots.size > 0) {
        flush_apply(reader, entry);
    } else if (!is_beginning) {
        key = number_of(gf_text_skip(entry->key, 1));
        expect(reader, entry, key < SIM_FEED_KEYS, "nobody has written this");
        change_apply(reader, entry, &reader->copies[key]);
    }
}

/* The reply is flat. An entry's id begins with a digit, and the name of a field does not. */
static void entries_heard(struct sim_probe *probe, const struct sim_reply *reply)
{
    struct sim_reader *reader = gf_container(probe, struct sim_reader, probe);
    const struct sim_reply *words = reply->elements;

    for (uint32_t i = 0; i < reply->elements_count;) {
        struct entry entry = {.key = words[i + 2].text,
                              .event = words[i + 4].text,
                              .id = words[i + 8].text,
                              .value = GF_BYTES(""),
                              .slots = GF_BYTES("")};

        snprintf(reader->last_id, sizeof(reader->last_id), "%.*s", (int)words[i].text.size,
                 words[i].text.data);
        for (i++; i < reply->elements_count && words[i].text.data[0] > '9'; i += 2) {
            if (gf_bytes_is(words[i].text, "value"))
                entry.value = words[i + 1].text;
            else if (gf_bytes_is(words[i].text, "slots"))
                entry.slots = words[i + 1].text;
        }
        entry_apply(reader, &entry);
    }
}

/* ---- the comparison -------------------------------------------------------------------------- */

static void values_heard(struct sim_probe *probe, const struct sim_reply *reply)
{
    struct sim_reader *reader = gf_container(probe, struct sim_reader, probe);

    reader->difference[0] = '\0';
    for (uint32_t i = 0; i < SIM_FEED_KEYS; i++) {
        const struct sim_reply *it = &reply->elements[i];
        struct gf_bytes value = it->kind == SIM_REPLY_NULL ? GF_BYTES("") : it->text;
        const struct sim_copy *copy = &reader->copies[i];

        if (copy->is_known && !gf_bytes_equal(value, gf_buf_bytes(&copy->value)))
            snprintf(reader->difference, sizeof(reader->difference),
                     "the copy differs: k%u has '%.*s'", i, (int)value.size, value.data);
    }
}

static bool entries_read(struct sim_reader *reader)
{
    uint64_t before;

    reader->probe.heard = entries_heard;
    do {
        before = reader->entries_count;
        sim_probe_send(&reader->probe, "XRANGE " SIM_FEED_STREAM " (%s + COUNT %d",
                       before > 0 ? reader->last_id : "0-0", READ_COUNT);
    } while (sim_probe_wait(&reader->probe, SIM_LOAD_PATIENCE) && reader->entries_count > before);
    return reader->probe.is_answered;
}

static bool values_read(struct sim_reader *reader)
{
    struct sim_command command = {0};

    sim_command_print(&command, "MGET");
    for (uint32_t i = 0; i < SIM_FEED_KEYS; i++)
        sim_command_print(&command, "k%u", i);
    reader->probe.heard = values_heard;
    sim_probe_send_command(&reader->probe, &command);
    return sim_probe_wait(&reader->probe, SIM_LOAD_PATIENCE);
}

const char *sim_reader_catch_up(struct sim_reader *reader, struct sim_member *member)
{
    bool is_answered;

    sim_probe_open(&reader->probe, member);
    is_answered = entries_read(reader) && values_read(reader);
    sim_probe_close(&reader->probe);
    if (!is_answered)
        return "the reader gets no answer";
    if (reader->lacks_beginning || reader->entries_count == 0)
        return "the stream is lost, and no entry says so";
    return reader->difference[0] ? reader->difference : NULL;
}

void sim_reader_check_marks(const struct sim_reader *reader)
{
    for (uint32_t i = 0; i < reader->writes->marks_count; i++) {
        const struct sim_mark *mark = &reader->writes->marks[i];

        if (mark->is_acknowledged && !mark->has_arrived && !reader->copies[mark->key].was_flushed)
            sim_fail(reader->probe.cluster->world,
                     "an acknowledged write never arrives: ,%u of k%u", i, mark->key);
    }
}
