/* What a write that survives a power cut costs, one at a time: past the cache and through it, onto
 * blocks that were written before, that are only allocated, and at the end of a file that grows.
 *
 *   file_bench [--short] [--epoll] [FOLDER]        FOLDER is on the disk that is meant; /tmp
 *
 * The kinds take turns, write by write, so that what else the disk does is spread over all of them.
 * Through the cache a sync write is what write and fdatasync are.
 *
 * Compare "quiet": the mean of the tenth of all rounds that took the least time together. The other
 * columns are about who else uses the disk.
 */
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/alloc.h"
#include "core/driver.h"
#include "core/error.h"

#define SIZE 4096            /* of one write */
#define WRITES 2048          /* of each kind */
#define QUIET_SHARE 10       /* one round in so many */
#define FILL_SIZE (1u << 20) /* of the writes that come before */

enum before { WRITTEN, ALLOCATED, EMPTY };

struct kind {
    const char *name;
    uint32_t flags;
    enum before before;
    int handle;
    char path[PATH_MAX];
    uint64_t samples_ns[WRITES];
};

struct bench {
    struct gf_driver *driver;
    struct gf_file_op op;
    int result;       /* of `op`; 1 while it is in flight */
    char *data;       /* FILL_SIZE bytes */
    uint64_t fill_ns; /* what writing before has cost */
    uint64_t filled;  /* bytes */
};

static void write_done(struct gf_op *op, int result)
{
    gf_container(op, struct bench, op.op)->result = result;
}

static bool bench_write(struct bench *bench, int handle, size_t size, uint64_t offset)
{
    bench->op = (struct gf_file_op){
        .op.done = write_done, .data = bench->data, .size = size, .offset = offset, .sync = true};
    bench->result = 1;
    bench->driver->ops->file_write_at(bench->driver, handle, &bench->op);
    while (bench->result == 1)
        bench->driver->ops->run(bench->driver, UINT64_MAX);
    return bench->result == GF_OK;
}

/* Makes the file, and brings it into the state that the kind wants. */
static bool kind_open(struct kind *kind, struct bench *bench, const char *folder)
{
    const struct gf_driver_ops *ops = bench->driver->ops;
    uint32_t flags = kind->flags | GF_FILE_CREATE | GF_FILE_WRITE;
    uint64_t begin_ns;

    snprintf(kind->path, sizeof(kind->path), "%s/file_bench-%d %s", folder, getpid(), kind->name);
    kind->handle = ops->file_open(bench->driver, kind->path, flags);
    if (kind->handle < 0)
        return false;
    if (kind->before == EMPTY)
        return true;
    if (ops->file_allocate(bench->driver, kind->handle, WRITES * SIZE) != GF_OK)
        return false;
    if (kind->before == ALLOCATED)
        return true;
    begin_ns = ops->now_ns(bench->driver);
    for (uint64_t offset = 0; offset < WRITES * SIZE; offset += FILL_SIZE)
        if (!bench_write(bench, kind->handle, FILL_SIZE, offset))
            return false;
    bench->fill_ns += ops->now_ns(bench->driver) - begin_ns;
    bench->filled += WRITES * SIZE;
    return true;
}

static void kind_close(struct kind *kind, struct bench *bench)
{
    if (kind->handle < 0)
        return;
    bench->driver->ops->file_close(bench->driver, kind->handle);
    (void)bench->driver->ops->file_remove(bench->driver, kind->path); /* a rest in /tmp, no more */
}

static bool kind_write(struct kind *kind, struct bench *bench, uint32_t index)
{
    uint64_t begin_ns = bench->driver->ops->now_ns(bench->driver);
    bool good = bench_write(bench, kind->handle, SIZE, (uint64_t)index * SIZE);

    kind->samples_ns[index] = bench->driver->ops->now_ns(bench->driver) - begin_ns;
    return good;
}

static struct kind kinds[] = {
    {.name = "direct, written before", .flags = GF_FILE_DIRECT, .before = WRITTEN},
    {.name = "direct, allocated", .flags = GF_FILE_DIRECT, .before = ALLOCATED},
    {.name = "direct, growing", .flags = GF_FILE_DIRECT, .before = EMPTY},
    {.name = "cached, written before", .before = WRITTEN},
    {.name = "cached, allocated", .before = ALLOCATED},
    {.name = "cached, growing", .before = EMPTY},
};

/* One write of each kind. */
struct round {
    uint64_t sum_ns;
    uint32_t index; /* of the samples */
};

static int number_compare(const void *a, const void *b)
{
    uint64_t left = *(const uint64_t *)a; /* of a round: its sum */
    uint64_t right = *(const uint64_t *)b;

    return (left > right) - (left < right);
}

static void kinds_print(uint32_t writes)
{
    static struct round rounds[WRITES];
    uint32_t quiet = writes / QUIET_SHARE + 1;

    for (uint32_t index = 0; index < writes; index++) {
        rounds[index] = (struct round){.index = index};
        for (size_t i = 0; i < GF_COUNT(kinds); i++)
            rounds[index].sum_ns += kinds[i].samples_ns[index];
    }
    qsort(rounds, writes, sizeof(rounds[0]), number_compare);
    for (size_t i = 0; i < GF_COUNT(kinds); i++) {
        uint64_t *samples_ns = kinds[i].samples_ns;
        uint64_t sum_ns = 0;

        for (uint32_t j = 0; j < quiet; j++)
            sum_ns += samples_ns[rounds[j].index];
        qsort(samples_ns, writes, sizeof(samples_ns[0]), number_compare);
        uint64_t p50_ns = samples_ns[writes / 2];
        uint64_t p99_ns = samples_ns[writes * 99 / 100];

        printf("%-24s %8.0f %8.0f %8.0f\n", kinds[i].name, (double)sum_ns / quiet / 1000,
               (double)p50_ns / 1000, (double)p99_ns / 1000);
    }
}

/* One write of each kind, in an order by chance: one may leave work to the next. */
static bool kinds_write(struct bench *bench, uint32_t index)
{
    uint8_t order[GF_COUNT(kinds)] = {0};
    uint8_t chances[GF_COUNT(kinds)];
    bool good = true;

    bench->driver->ops->random(bench->driver, chances, sizeof(chances));
    for (size_t i = 0; i < GF_COUNT(kinds); i++) {
        uint8_t place = chances[i] % (i + 1);

        order[i] = order[place];
        order[place] = (uint8_t)i;
    }
    for (size_t i = 0; i < GF_COUNT(kinds); i++)
        good = kind_write(&kinds[order[i]], bench, index) && good;
    return good;
}

static bool bench_run(struct bench *bench, const char *folder, uint32_t writes)
{
    bool good = true;

    for (size_t i = 0; i < GF_COUNT(kinds); i++)
        good = kind_open(&kinds[i], bench, folder) && good;
    for (uint32_t index = 0; good && index < writes; index++)
        good = kinds_write(bench, index);
    for (size_t i = 0; i < GF_COUNT(kinds); i++)
        kind_close(&kinds[i], bench);
    if (!good)
        return false;

    printf("%-24s %8s %8s %8s  us, %s\n", "4 KiB, on the disk", "quiet", "p50", "p99",
           bench->driver->ops->name);
    kinds_print(writes);
    printf("writing before: %.0f us per MiB\n",
           (double)bench->fill_ns / 1000 / ((double)bench->filled / (1 << 20)));
    return true;
}

int main(int argc, char **argv)
{
    struct gf_driver_options options = {
        .recv_buffer_size = 4096, .recv_buffer_count = 8, .queue_size = 8, .backlog = 1};
    struct bench bench = {0};
    const char *folder = "/tmp";
    uint32_t writes = WRITES;
    bool uses_epoll = false;
    bool good;

    for (int i = 1; i < argc; i++) {
        if (strcmp(argv[i], "--short") == 0)
            writes = 2;
        else if (strcmp(argv[i], "--epoll") == 0)
            uses_epoll = true;
        else
            folder = argv[i];
    }
    if ((uses_epoll || gf_driver_uring_create(&options, &bench.driver) != GF_OK) &&
        gf_driver_epoll_create(&options, &bench.driver) != GF_OK)
        return 1;
    bench.data = gf_alloc_aligned(GF_MEMORY_OTHER, FILL_SIZE, GF_FILE_BLOCK);
    memset(bench.data, 'x', FILL_SIZE);
    good = bench_run(&bench, folder, writes);
    gf_free(GF_MEMORY_OTHER, bench.data);
    bench.driver->ops->destroy(bench.driver);
    return good ? 0 : 1;
}
