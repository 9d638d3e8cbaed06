/* Passes on the chunks of a backup up to its last mark.
 *
 * A chunk behind a mark waits in a file, because its own mark may be too late, or never come. What
 * goes wrong ends the program, as in client.h.
 */
#pragma once

#include "tools/backup_part.h"

struct backup_marks {
    void (*take)(struct backup_marks *marks, struct gf_bytes chunk);
    const char *dir; /* of the file; borrowed */
    int fd;          /* the chunks since the last mark: each a size_t, and its bytes */
    bool has_mark;
};

void backup_marks_open(struct backup_marks *marks, const char *dir,
                       void (*take)(struct backup_marks *marks, struct gf_bytes chunk));
void backup_marks_add(struct backup_marks *marks, struct backup_record record);
/* backup_marks_close - there must have been a mark. */
void backup_marks_close(struct backup_marks *marks);
