/* The file `scripts`, which carries a node's script cache over the restart of CLUSTER SPREAD. The
 * log cannot, because a spread cluster does not read scripts from it.
 *
 * For each script it has whether it is pinned, and its text (modules/keyspace/dump.h). All
 * functions block. The first two run on the keeper (change.h).
 */
#pragma once

struct gf_worker;

/* gf_script_file_write - returns GF_OK, or the error of the disk. An empty cache makes no file. */
int gf_script_file_write(const struct gf_worker *keeper);

/* gf_script_file_read - adds its scripts on all cores, if there is such a file. */
void gf_script_file_read(struct gf_worker *keeper);

void gf_script_file_remove(const struct gf_worker *worker);
