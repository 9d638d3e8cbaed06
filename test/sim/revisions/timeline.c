/* See timeline.h. */
#include "sim/revisions/timeline.h"

#include <inttypes.h>

#define REVISIONS_MAX 20000

const char *const sim_paths[] = {"/a/0", "/a/1", "/a/2", "/b/0", "/b/1", "/b/2", "/l/0", "/l/1"};

enum effect { UNKNOWN, UNCHANGED, CHANGED };

struct cell {
    enum effect effect;
    bool is_absent;         /* a reply has shown that the path does not exist in this revision */
    struct sim_entry entry; /* if CHANGED */
};

static struct {
    struct sim_world *world;
    int64_t origin;
    int64_t newest;
    int64_t changed[SIM_PATHS];
    struct cell cells[REVISIONS_MAX][SIM_PATHS];
} timeline;

void sim_timeline_init(struct sim_world *world, int64_t origin)
{
    timeline.world = world;
    timeline.origin = timeline.newest = origin;
}

int64_t sim_timeline_newest(void)
{
    return timeline.newest;
}

int64_t sim_timeline_changed(uint32_t path)
{
    return timeline.changed[path];
}

/* ---- cells ----------------------------------------------------------------------------------- */

_Noreturn static void cell_fail(uint32_t path, int64_t revision, const char *symptom)
{
    sim_fail(timeline.world, "%s: %s in revision %" PRId64, symptom, sim_paths[path], revision);
}

static struct cell *cell_touch(uint32_t path, int64_t revision)
{
    if (revision < timeline.origin || revision >= timeline.origin + REVISIONS_MAX)
        cell_fail(path, revision, "the tree is another one");
    if (timeline.newest < revision)
        timeline.newest = revision;
    return &timeline.cells[revision - timeline.origin][path];
}

static void unchanged_add(uint32_t path, int64_t after, int64_t last)
{
    for (int64_t revision = after + 1; revision <= last; revision++) {
        struct cell *cell = cell_touch(path, revision);

        if (cell->effect == CHANGED)
            cell_fail(path, revision, "replies disagree, a change is missing");
        cell->effect = UNCHANGED;
    }
}

static void change_add(struct sim_entry entry)
{
    struct cell *cell = cell_touch(entry.path, entry.revision);
    struct sim_entry known = cell->effect == CHANGED ? cell->entry : entry;

    if (cell->effect == UNCHANGED)
        cell_fail(entry.path, entry.revision, "replies disagree, a change was missing");
    if (entry.created == 0)
        entry.created = known.created;
    if (known.value != entry.value || known.lease != entry.lease ||
        (known.created != 0 && known.created != entry.created))
        cell_fail(entry.path, entry.revision, "replies disagree, there are two changes");
    cell->effect = CHANGED;
    cell->entry = entry;
    if (timeline.changed[entry.path] < entry.revision)
        timeline.changed[entry.path] = entry.revision;
}

void sim_timeline_add_write(struct sim_entry entry)
{
    change_add(entry);
    for (uint32_t path = 0; path < SIM_PATHS; path++) {
        if (path != entry.path)
            unchanged_add(path, entry.revision - 1, entry.revision);
    }
}

void sim_timeline_add_state(uint32_t path, int64_t changed, int64_t revision)
{
    if (changed == 0)
        cell_touch(path, revision)->is_absent = true;
    else
        unchanged_add(path, changed, revision);
}

/* ---- replies --------------------------------------------------------------------------------- */

bool sim_path_has_prefix(uint32_t path, const char *prefix)
{
    return strncmp(sim_paths[path], prefix, strlen(prefix)) == 0;
}

static struct sim_entry entry_parse(const struct sim_reply *reply, uint32_t index,
                                    const char *prefix)
{
    const struct sim_reply *fields = &reply->elements[1 + index * SIM_ENTRY_FIELDS];
    struct sim_entry entry = {
        .revision = fields[2].integer, .created = fields[3].integer, .lease = fields[4].integer};

    while (!sim_reply_is(&fields[0], SIM_REPLY_BULK, sim_paths[entry.path]))
        SIM_CHECK(timeline.world, ++entry.path < SIM_PATHS);
    if (fields[1].kind != SIM_REPLY_NULL)
        SIM_CHECK(timeline.world, gf_bytes_parse_i64(fields[1].text, &entry.value));
    SIM_CHECK(timeline.world, sim_path_has_prefix(entry.path, prefix));
    SIM_CHECK(timeline.world, entry.revision <= reply->elements[0].integer);
    return entry;
}

int64_t sim_timeline_add_snapshot(const char *prefix, const struct sim_reply *reply)
{
    int64_t revision = reply->elements[0].integer;
    int64_t changed[SIM_PATHS] = {0};

    for (uint32_t i = 0; i < reply->elements_count / SIM_ENTRY_FIELDS; i++) {
        struct sim_entry entry = entry_parse(reply, i, prefix);

        change_add(entry);
        changed[entry.path] = entry.revision;
    }
    for (uint32_t path = 0; path < SIM_PATHS; path++) {
        if (sim_path_has_prefix(path, prefix))
            sim_timeline_add_state(path, changed[path], revision);
    }
    return revision;
}

int64_t sim_timeline_add_events(const char *prefix, int64_t after, const struct sim_reply *reply)
{
    struct sim_entry last = {.revision = after ? after : timeline.origin, .path = SIM_PATHS};
    int64_t revision = reply->elements[0].integer;
    int64_t seen[SIM_PATHS];

    if (revision < last.revision)
        sim_fail(timeline.world, "the revision goes back in a watch");
    for (uint32_t path = 0; path < SIM_PATHS; path++)
        seen[path] = last.revision;
    for (uint32_t i = 0; i < reply->elements_count / SIM_ENTRY_FIELDS; i++) {
        struct sim_entry entry = entry_parse(reply, i, prefix);

        if (entry.revision < last.revision + (entry.path <= last.path))
            cell_fail(entry.path, entry.revision, "an event comes twice or out of order");
        unchanged_add(entry.path, seen[entry.path], entry.revision - 1);
        change_add(entry);
        seen[entry.path] = entry.revision;
        last = entry;
    }
    if (reply->elements_count == SIM_REPLY_ELEMENTS_MAX) /* the client has dropped the rest */
        revision = last.revision - 1;
    for (uint32_t path = 0; path < SIM_PATHS; path++) {
        if (sim_path_has_prefix(path, prefix))
            unchanged_add(path, seen[path], revision);
    }
    return revision;
}

/* ---- the whole history ----------------------------------------------------------------------- */

static void succession_check(const struct sim_entry *old, const struct sim_entry *next)
{
    int64_t created = old->value != 0 ? old->created : next->revision;

    if (old->value == next->value)
        cell_fail(next->path, next->revision, "a change is made twice");
    if (next->path >= SIM_PLAIN_PATHS && old->value != 0 && next->value != 0)
        cell_fail(next->path, next->revision, "a lock is given away while it is held");
    if (created != 0 && next->created != 0 && next->created != created)
        cell_fail(next->path, next->revision, "the revision of creation is wrong");
}

static void path_check(uint32_t path)
{
    static const struct sim_entry absent = {0};
    const struct sim_entry *state = &absent; /* NULL: unknown */

    for (int64_t revision = timeline.origin + 1; revision <= timeline.newest; revision++) {
        const struct cell *cell = cell_touch(path, revision);

        if (state && cell->effect == CHANGED)
            succession_check(state, &cell->entry);
        if (cell->effect != UNCHANGED)
            state = cell->effect == CHANGED ? &cell->entry : NULL;
        if (state && state->value != 0 && cell->is_absent)
            cell_fail(path, revision, "replies disagree, a path is missing");
    }
}

void sim_timeline_check(void)
{
    for (uint32_t path = 0; path < SIM_PATHS; path++)
        path_check(path);
    for (int64_t revision = timeline.origin + 1; revision <= timeline.newest; revision++) {
        uint32_t path = 0;

        while (path < SIM_PATHS && cell_touch(path, revision)->effect == UNCHANGED)
            path++;
        if (path == SIM_PATHS)
            sim_fail(timeline.world, "revision %" PRId64 " has no event", revision);
    }
}
