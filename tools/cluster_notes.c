/* Reads INFO persistence and CLUSTER FIGURES. See cluster_notes.h. */
#include "tools/cluster_notes.h"

#include <inttypes.h>
#include <stdio.h>

#include "shards/storage/log/disk_room.h"
#include "shards/storage/log/partial.h"

#define BACKUP_OLD_H 26 /* as in monitoring/alerts.yaml */

const char *notes_refusal(struct gf_bytes cause)
{
    static const char *const causes[][2] = {
        {"memory", "its memory is full, or that of a node with its copies (OOM)"},
        {"disk", "its disk is full, or that of a node with its copies (MISCONF)"},
        {"hints", "too many changes wait for a feed or for the other site (HINTSFULL)"},
        {"script", "a script runs for too long (BUSY)"},
        {"replica", "it follows another server (READONLY)"},
    };

    for (size_t i = 0; i < GF_COUNT(causes); i++) {
        if (gf_bytes_is(cause, causes[i][0]))
            return causes[i][1];
    }
    return cause.size == 0 || gf_bytes_is(cause, "no") ? NULL : "see its INFO persistence";
}

bool notes_print_refusal(const char *node, const char *refusal)
{
    if (refusal)
        printf("\n%s REFUSES WRITES: %s.\n", node, refusal);
    return refusal != NULL;
}

struct notes notes_parse(struct gf_bytes info)
{
    struct notes notes = {.refusal = notes_refusal(text_after(info, "refuses_writes:", "\r"))};

    notes.hears_twin = gf_bytes_is(text_after(info, "cluster_twin:", "\r"), "1");
    notes.has_backups =
        gf_bytes_is(text_after(info, "aof_enabled:", "\r"), "1") &&
        gf_bytes_parse_i64(text_after(info, "last_backup_age_sec:", "\r"), &notes.backup_age_s);
    notes.is_partial = figure_after(info, "restore_unfinished:") != 0;
    notes.disk_percent = figure_after(info, "disk_full_perc:");
    notes.disk_room = figure_after(info, "disk_room:");
    return notes;
}

void notes_print_twin(const struct notes *notes)
{
    if (notes->hears_twin)
        puts("\nTHERE MAY BE TWO DATABASES: another cluster claims the same founders. Either may "
             "have\n"
             "the last copies of the data. Keep all directories, and see \"A twin\" in the "
             "runbook.");
}

void notes_print_backup(const struct notes *notes)
{
    if (notes->has_backups && notes->backup_age_s < 0)
        puts("\nNo backup has run since this node started.");
    else if (notes->has_backups && notes->backup_age_s / 3600 >= BACKUP_OLD_H)
        printf("\nThe last backup is %" PRId64 " hours old.\n", notes->backup_age_s / 3600);
}

bool notes_print_restore(const struct notes *notes)
{
    if (notes->is_partial)
        puts("\nTHE DATA IS NOT WHOLE: a restore is unfinished. If it has "
             "stopped,\n" GF_PARTIAL_ADVICE ".");
    return notes->is_partial;
}

bool notes_print_disk(const char *node, const struct notes *notes)
{
    if (notes->disk_percent < GF_DISK_WARNING_PERCENT)
        return false;
    printf("\n%s is at %" PRId64
           " %% of what its disk can hold: %.1f MiB are left until writes are refused.\n",
           node, notes->disk_percent, (double)notes->disk_room / (1 << 20));
    return true;
}

struct survey {
    struct client *client;
    struct gf_buf seats; /* INFO replication */
};

/* With one leader, the figures have the number of a node's seat in place of its name. */
static const char *name_of(const struct survey *survey, struct gf_bytes node, char name[TEXT_MAX])
{
    struct gf_bytes seat, host;

    snprintf(name, TEXT_MAX, "\nnode%.*s:", (int)node.size, node.data);
    seat = text_after(gf_buf_bytes(&survey->seats), name, "\r");
    host = text_after(seat, "host=", ",");
    if (host.size > 0)
        snprintf(name, TEXT_MAX, "%.*s:%" PRId64, (int)host.size, host.data,
                 number_after(seat, "port="));
    else
        snprintf(name, TEXT_MAX, "%.*s", (int)node.size, node.data);
    return name;
}

static void disks_step(void *context)
{
    struct survey *survey = context;
    struct gf_bytes rest;

    gf_buf_add(&survey->seats, ask(survey->client, (const char *[]){"INFO", "replication", NULL}));
    rest = ask(survey->client, (const char *[]){"CLUSTER", "FIGURES", NULL});
    while (rest.size > 0) {
        struct gf_bytes line = gf_text_cut(&rest, '\n');
        struct notes notes = {.disk_percent = figure_after(line, ",disk_full_perc="),
                              .disk_room = figure_after(line, ",disk_room=")};
        char name[TEXT_MAX];

        (void)notes_print_disk(name_of(survey, text_after(line, "node=", ","), name), &notes);
    }
}

/* The user may lack the right to ask for the others. */
void notes_print_disks(struct client *client, const struct notes *own)
{
    struct survey survey = {.client = client};
    char why[CLIENT_WHY_MAX];

    if (!client_try(disks_step, &survey, why))
        (void)notes_print_disk("This node", own);
    gf_buf_deinit(&survey.seats);
}
