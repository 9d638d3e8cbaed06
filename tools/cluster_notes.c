/* Reads INFO persistence. See cluster_notes.h. */
#include "tools/cluster_notes.h"

#include <inttypes.h>
#include <stdio.h>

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

    notes.has_backups =
        gf_bytes_is(text_after(info, "aof_enabled:", "\r"), "1") &&
        gf_bytes_parse_i64(text_after(info, "last_backup_age_sec:", "\r"), &notes.backup_age_s);
    return notes;
}

void notes_print_backup(const struct notes *notes)
{
    if (notes->has_backups && notes->backup_age_s < 0)
        puts("\nNo backup has run since this node started.");
    else if (notes->has_backups && notes->backup_age_s / 3600 >= BACKUP_OLD_H)
        printf("\nThe last backup is %" PRId64 " hours old.\n", notes->backup_age_s / 3600);
}
