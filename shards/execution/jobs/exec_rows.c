/* Locks the keys of an EXEC's rows, and runs them in order. See exec_rows.h. */
#include "shards/execution/jobs/exec_rows.h"

#include "core/alloc.h"
#include "core/assert.h"
#include "shards/execution/jobs/request_run.h"
#include "shards/execution/requests/request.h"
#include "shards/worker.h"

struct gf_exec_rows {
    struct gf_worker *worker;
    struct gf_request *first; /* that has not begun; the others follow by gf_row.next */
    struct gf_request **end;
    struct gf_moment last_moment;
    struct gf_buf hashes;
    struct gf_buf partitions;
    struct gf_claim keys;
    struct gf_claim loan; /* while the first one waits for its partitions */
    bool is_running;      /* a row has begun, and has not ended */
    bool is_in_loop;      /* of rows_run */
};

struct gf_exec_rows *gf_exec_rows_create(struct gf_worker *worker)
{
    struct gf_exec_rows *rows = gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*rows));

    rows->worker = worker;
    rows->end = &rows->first;
    return rows;
}

void gf_exec_rows_add(struct gf_exec_rows *rows, struct gf_request *request)
{
    uint32_t count = request->partitions_count;

    gf_buf_add(&rows->hashes,
               (struct gf_bytes){(const char *)request->hashes, count * sizeof(uint64_t)});
    gf_buf_add(&rows->partitions,
               (struct gf_bytes){(const char *)request->partitions, count * sizeof(uint16_t)});
    rows->keys.count += count;
    rows->keys.changes |= gf_request_writes(request);
    rows->last_moment = request->row.late.moment;
    request->row.exec = rows;
    request->holds = true;
    request->claim = (struct gf_claim){.hashes = request->hashes};
    gf_request_foresee(rows->worker, request);
    *rows->end = request;
    rows->end = &request->row.next;
}

static void rows_end(struct gf_exec_rows *rows)
{
    struct gf_worker *worker = rows->worker;
    struct gf_moment outer = gf_moment_keep(worker, rows->last_moment);

    gf_waiters_after(worker); /* they queue before the others */
    gf_locks_release(&worker->locks, &rows->keys);
    (void)gf_moment_keep(worker, outer);
    gf_buf_deinit(&rows->hashes);
    gf_buf_deinit(&rows->partitions);
    gf_free(GF_MEMORY_OTHER, rows);
}

static void first_begin(struct gf_claim *claim)
{
    struct gf_exec_rows *rows = gf_container(claim, struct gf_exec_rows, loan);
    struct gf_request *request = rows->first;
    struct gf_worker *worker = rows->worker;
    struct gf_moment outer = gf_moment_keep(worker, request->row.late.moment);

    rows->first = request->row.next;
    if (request->row.has_postponed)
        gf_request_slice(worker, request);
    else
        gf_request_run_here(worker, request);
    (void)gf_moment_keep(worker, outer);
}

static void rows_run(struct gf_claim *claim)
{
    struct gf_exec_rows *rows = gf_container(claim, struct gf_exec_rows, keys);

    rows->is_in_loop = true;
    while (rows->first && !rows->is_running) {
        rows->is_running = true;
        rows->loan = (struct gf_claim){.partitions = rows->first->partitions,
                                       .count = rows->first->partitions_count,
                                       .takes = true,
                                       .granted = first_begin};
        if (gf_locks_claim(&rows->worker->locks, &rows->loan))
            first_begin(&rows->loan);
    }
    rows->is_in_loop = false;
    if (!rows->is_running)
        rows_end(rows);
}

void gf_exec_rows_start(struct gf_exec_rows *rows)
{
    rows->keys.partitions = (const void *)rows->partitions.data;
    rows->keys.hashes = (const void *)rows->hashes.data;
    rows->keys.holds = true;
    rows->keys.is_placed = true;
    rows->keys.granted = rows_run;
    if (gf_locks_claim(&rows->worker->locks, &rows->keys))
        rows_run(&rows->keys);
}

void gf_exec_rows_ran(struct gf_exec_rows *rows)
{
    GF_ASSERT(rows->is_running);
    rows->is_running = false;
    if (!rows->is_in_loop)
        rows_run(&rows->keys);
}
