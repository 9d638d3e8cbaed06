/* Watches the cores' turns, and serves the lines. See beacon.h. */
#include "core/beacon.h"

#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "core/core.h"
#include "core/thread.h"
#include "core/tls_socket.h"

#define SECOND_NS UINT64_C(1000000000)
#define NAP_MAX_NS 25000000u /* so long may the end of the thread take */
#define TIMEOUT_LOOKS 20u
#define LONG_LOOKS 2u /* in one turn */
#define DISK_LOOKS (4 * TIMEOUT_LOOKS)
#define HUNG_LOOKS (20 * TIMEOUT_LOOKS)
#define FRESH_LOOKS 8u /* for which "busy" holds */
#define CPU_PART 50u   /* of the time is enough: a working core may share its CPU with many */

/* A core, as it was at the last look. */
struct watch {
    const struct gf_thread *thread;
    clockid_t cpu_clock;
    uint64_t cpu_ns;
    uint64_t turns;
    uint64_t looks;      /* since `turns` has changed */
    uint64_t idle_looks; /* ... or since it has used the CPU */
};

struct line {
    _Atomic int handle;          /* owned; or -1 */
    _Atomic uint32_t busy_looks; /* that are left */
    struct ssl_st *ssl;          /* owned; or NULL */
};

struct gf_beacon {
    pthread_t thread;
    pthread_mutex_t mutex; /* for all changes; the thread holds it unless it rests */
    bool runs;
    uint64_t rest_ns;
    _Atomic uint32_t busy_looks;
    _Atomic bool hears_busy; /* on some line */
    struct watch watches[GF_CORES_MAX];
    uint32_t watches_count;
    uint32_t lines_count;
    struct line lines[];
};

/* 0 for the clock of a thread that has ended. */
static uint64_t clock_read_ns(clockid_t id)
{
    struct timespec now;

    if (clock_gettime(id, &now) != 0)
        return 0;
    return (uint64_t)now.tv_sec * SECOND_NS + (uint64_t)now.tv_nsec;
}

static void busy_note(_Atomic uint32_t *looks, bool is_busy)
{
    if (is_busy)
        atomic_store(looks, FRESH_LOOKS);
    else if (atomic_load(looks) > 0)
        atomic_fetch_sub(looks, 1);
}

/* Returns whether the core works on a long turn. */
static bool core_look(struct watch *watch, uint64_t cpu_min_ns)
{
    uint64_t turns = atomic_load_explicit(&watch->thread->core->turns, memory_order_relaxed);
    uint64_t cpu_ns = clock_read_ns(watch->cpu_clock);
    bool is_same = turns == watch->turns;

    watch->looks = is_same ? watch->looks + 1 : 0;
    watch->idle_looks = is_same && cpu_ns < watch->cpu_ns + cpu_min_ns ? watch->idle_looks + 1 : 0;
    watch->turns = turns;
    watch->cpu_ns = cpu_ns;
    if (watch->idle_looks == 0)
        return watch->looks >= LONG_LOOKS;
    return watch->looks > LONG_LOOKS && watch->idle_looks <= DISK_LOOKS &&
           gf_thread_waits_for_disk(watch->thread);
}

/* Returns whether the process is busy. */
static bool cores_look(struct gf_beacon *beacon)
{
    bool works = false;
    bool hangs = false;

    for (uint32_t i = 0; i < beacon->watches_count; i++) {
        works |= core_look(&beacon->watches[i], beacon->rest_ns / CPU_PART);
        hangs |= beacon->watches[i].looks > HUNG_LOOKS;
    }
    return works && !hangs;
}

static void line_close(struct line *line)
{
    int handle = atomic_exchange(&line->handle, -1);

    atomic_store(&line->busy_looks, 0);
    gf_tls_socket_destroy(line->ssl);
    line->ssl = NULL;
    if (handle >= 0)
        close(handle);
}

/* Like gf_tls_socket_drain. */
static int plain_drain(int handle)
{
    char bytes[HUNG_LOOKS];
    ssize_t size = recv(handle, bytes, sizeof(bytes), MSG_DONTWAIT);

    if (size > 0)
        return (int)size;
    return size < 0 && errno == EAGAIN ? 0 : GF_EIO;
}

static void line_serve(struct line *line, bool is_busy)
{
    int handle = atomic_load(&line->handle);
    int count;

    if (handle < 0)
        return;
    if (is_busy && line->ssl)
        gf_tls_socket_signal(line->ssl);
    else if (is_busy) /* recv reports a broken socket, too */
        (void)send(handle, "B", 1, MSG_DONTWAIT | MSG_NOSIGNAL);
    count = line->ssl ? gf_tls_socket_drain(line->ssl, HUNG_LOOKS) : plain_drain(handle);
    if (count < 0)
        line_close(line);
    else
        busy_note(&line->busy_looks, count > 0);
}

/* Not until a deadline: under libfaketime, which people use to try wrong clocks, that would always
 * have passed. */
static void beacon_rest(struct gf_beacon *beacon)
{
    uint64_t naps = (beacon->rest_ns + NAP_MAX_NS - 1) / NAP_MAX_NS;

    for (uint64_t i = 0; i < naps && beacon->runs; i++) {
        pthread_mutex_unlock(&beacon->mutex);
        nanosleep(&(struct timespec){.tv_nsec = (long)(beacon->rest_ns / naps)}, NULL);
        pthread_mutex_lock(&beacon->mutex);
    }
}

static void *beacon_main(void *context)
{
    struct gf_beacon *beacon = context;

    (void)pthread_setname_np(pthread_self(), "beacon"); /* for people looking at top */
    pthread_mutex_lock(&beacon->mutex);
    while (beacon->runs) {
        bool is_busy = cores_look(beacon);
        bool hears_busy = false;

        busy_note(&beacon->busy_looks, is_busy);
        for (uint32_t i = 0; i < beacon->lines_count; i++) {
            line_serve(&beacon->lines[i], is_busy);
            hears_busy |= gf_beacon_hears_busy(beacon, i);
        }
        atomic_store(&beacon->hears_busy, hears_busy);
        beacon_rest(beacon);
    }
    pthread_mutex_unlock(&beacon->mutex);
    return NULL;
}

struct gf_beacon *gf_beacon_create(uint32_t lines_count, uint64_t timeout_ns)
{
    struct gf_beacon *beacon =
        gf_alloc_zero(GF_MEMORY_OTHER, sizeof(*beacon) + lines_count * sizeof(struct line));

    beacon->rest_ns = timeout_ns / TIMEOUT_LOOKS;
    beacon->lines_count = lines_count;
    for (uint32_t i = 0; i < lines_count; i++)
        atomic_init(&beacon->lines[i].handle, -1);
    pthread_mutex_init(&beacon->mutex, NULL);
    return beacon;
}

bool gf_beacon_start(struct gf_beacon *beacon, const struct gf_thread *threads, uint16_t count)
{
    GF_ASSERT(!beacon->runs);
    for (uint16_t i = 0; i < count; i++) {
        struct watch watch = {.thread = &threads[i]};

        if (pthread_getcpuclockid((pthread_t)threads[i].handle, &watch.cpu_clock) == 0)
            beacon->watches[beacon->watches_count++] = watch;
    }
    beacon->runs = true;
    if (pthread_create(&beacon->thread, NULL, beacon_main, beacon) != 0)
        beacon->runs = false;
    return beacon->runs;
}

void gf_beacon_destroy(struct gf_beacon *beacon)
{
    if (!beacon)
        return;
    if (beacon->runs) {
        pthread_mutex_lock(&beacon->mutex);
        beacon->runs = false;
        pthread_mutex_unlock(&beacon->mutex);
        pthread_join(beacon->thread, NULL);
    }
    for (uint32_t i = 0; i < beacon->lines_count; i++)
        line_close(&beacon->lines[i]);
    pthread_mutex_destroy(&beacon->mutex);
    gf_free(GF_MEMORY_OTHER, beacon);
}

void gf_beacon_connect(struct gf_beacon *beacon, uint32_t line, int handle, struct ssl_st *ssl)
{
    GF_ASSERT(line < beacon->lines_count);
    pthread_mutex_lock(&beacon->mutex);
    line_close(&beacon->lines[line]);
    beacon->lines[line].ssl = ssl;
    atomic_store(&beacon->lines[line].handle, handle);
    if (ssl && !gf_tls_socket_attach(ssl, handle))
        line_close(&beacon->lines[line]);
    pthread_mutex_unlock(&beacon->mutex);
}

bool gf_beacon_is_connected(const struct gf_beacon *beacon, uint32_t line)
{
    return atomic_load(&beacon->lines[line].handle) >= 0;
}

bool gf_beacon_is_busy(const struct gf_beacon *beacon)
{
    return atomic_load(&beacon->busy_looks) > 0;
}

bool gf_beacon_hears_any_busy(const struct gf_beacon *beacon)
{
    return atomic_load(&beacon->hears_busy);
}

bool gf_beacon_hears_busy(const struct gf_beacon *beacon, uint32_t line)
{
    return atomic_load(&beacon->lines[line].busy_looks) > 0;
}
