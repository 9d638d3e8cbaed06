/* The rows of an EXEC on one core, when one of them has to wait or to pause.
 *
 * Nobody may come between them, not even a blocked client. So they queue for all their keys with
 * one claim, run in order, and release the keys together.
 *
 *     await the keys; for each row: await its partitions, which may be on loan; run it
 */
#pragma once

struct gf_exec_rows;
struct gf_request;
struct gf_worker;

struct gf_exec_rows *gf_exec_rows_create(struct gf_worker *worker);

/* gf_exec_rows_add - the next row, as a request that has its keys and words. */
void gf_exec_rows_add(struct gf_exec_rows *rows, struct gf_request *request);

/* gf_exec_rows_start - all are added. They may run within this call, and free `rows` in the end. */
void gf_exec_rows_start(struct gf_exec_rows *rows);

/* gf_exec_rows_ran - the row that was begun last has ended. */
void gf_exec_rows_ran(struct gf_exec_rows *rows);
