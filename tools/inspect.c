/* Shows what a data directory holds, and whether a server would start with it. Nothing in it is
 * changed: what could write is taken out of the driver (look.h).
 *
 * A server may use it meanwhile. What that one is writing can look damaged; at another look it does
 * not, or not at the same place.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/error.h"
#include "modules/builtin/builtin.h"
#include "modules/registry.h"
#include "raft/journal.h"
#include "shards/base/partitions/router.h"
#include "shards/cluster/peers/membership.h"
#include "shards/modules.h"
#include "shards/storage/log/datadir.h"
#include "tools/about.h"
#include "tools/log_check.h"
#include "tools/log_records.h"
#include "tools/log_table.h"
#include "tools/look.h"

#define STATUS_DAMAGED 1
#define STATUS_USAGE 2
#define LOOKS_MAX 20
#define LAYOUTS_MAX 1000                         /* that are looked for */
#define DIR_SIZE_MAX (GF_DATADIR_PATH_MAX - 100) /* room for the name of a segment */

static const char usage[] =
    "[DIRECTORY] [options]\n"
    "Shows what a data directory of gofish (./gofish-data) holds, and whether it is good. Nothing\n"
    "in it is changed. A server may use it meanwhile.\n\n"
    "  --core NUMBER       only the log of this core\n"
    "  --records           print what the logs say, instead: one line for each command\n"
    "  --segment NUMBER    ... only what is in this segment\n"
    "  --partition NUMBER  ... only what is about this partition\n"
    "  --key KEY           ... only what is about this key, or about whole databases\n"
    "  --json              ... as lines of JSON, with all words in full; a byte of a word is the\n"
    "                      character of that number (latin-1)\n\n"
    "status: 0 it is good, 1 it is damaged, or cannot be read, 2 wrong arguments\n";

struct inspect {
    const char *dir;
    uint64_t core; /* UINT64_MAX = all */
    bool prints_records;
    struct log_filter filter;
    struct look look;
    struct gf_datadir datadir;
    struct gf_membership membership; /* zeroed for a single node */
    bool is_unread;                  /* a file could not be judged, so it may be good */
    bool is_used;
    struct log_check check; /* of the core's log that is looked at */
    struct log_table table;
};

__attribute__((format(printf, 1, 2))) _Noreturn static void usage_fail(const char *format, ...)
{
    va_list arguments;

    fprintf(stderr, "%s: ", program_invocation_short_name);
    va_start(arguments, format);
    vfprintf(stderr, format, arguments);
    va_end(arguments);
    fputc('\n', stderr);
    exit(STATUS_USAGE);
}

/* ---- arguments ----------------------------------------------------------------------------- */

static uint64_t number_read(const char *name, const char *value, uint64_t min, uint64_t max)
{
    uint64_t number;

    if (!gf_bytes_parse_u64(gf_bytes_of(value), &number) || number < min || number > max)
        usage_fail("%s takes a number from %" PRIu64 " to %" PRIu64, name, min, max);
    return number;
}

/* Returns whether it is an option with a value. */
static bool option_read(struct inspect *inspect, const char *name, const char *value)
{
    struct log_filter *filter = &inspect->filter;

    if (strcmp(name, "--core") == 0) {
        inspect->core = number_read(name, value, 0, GF_CORES_MAX - 1);
        return true;
    }
    if (strcmp(name, "--segment") == 0) {
        filter->segment = number_read(name, value, 1, UINT64_MAX);
    } else if (strcmp(name, "--partition") == 0) {
        filter->partition = (uint16_t)number_read(name, value, 0, UINT16_MAX);
        filter->has_partition = true;
    } else if (strcmp(name, "--key") == 0) {
        filter->key = gf_bytes_of(value);
    } else {
        return false;
    }
    inspect->prints_records = true;
    return true;
}

static void arguments_read(struct inspect *inspect, int argc, char **argv)
{
    for (int i = 1; i < argc; i++) {
        about_answer(argv, i, usage);
        if (strcmp(argv[i], "--records") == 0)
            inspect->prints_records = true;
        else if (strcmp(argv[i], "--json") == 0)
            inspect->prints_records = inspect->filter.json = true;
        else if (argv[i][0] != '-' && !inspect->dir)
            inspect->dir = argv[i];
        else if (i + 1 < argc && option_read(inspect, argv[i], argv[i + 1]))
            i++;
        else
            usage_fail("what is '%s'? --help tells what there is", argv[i]);
    }
    if (!inspect->dir)
        inspect->dir = "gofish-data";
    if (strlen(inspect->dir) > DIR_SIZE_MAX)
        usage_fail("the name of the directory is too long");
}

/* ---- the directory ------------------------------------------------------------------------- */

static void name_ignore(void *context, const char *name)
{
    (void)context;
    (void)name;
}

static bool log_exists(const struct inspect *inspect, uint64_t layout, uint16_t core)
{
    struct gf_driver *driver = inspect->look.core.driver;
    char path[GF_DATADIR_PATH_MAX];

    gf_datadir_log(inspect->dir, layout, core, path);
    return driver->ops->dir_list(driver, path, name_ignore, NULL) == GF_OK;
}

/* The oldest logs there are: newer ones may not be complete. */
static struct gf_datadir logs_find(const struct inspect *inspect)
{
    struct gf_datadir datadir = {.layout = 1};

    while (datadir.layout < LAYOUTS_MAX && !log_exists(inspect, datadir.layout, 0))
        datadir.layout++;
    while (datadir.cores < GF_CORES_MAX &&
           log_exists(inspect, datadir.layout, (uint16_t)datadir.cores))
        datadir.cores++;
    return datadir;
}

static void error_note(struct inspect *inspect, int error)
{
    inspect->is_unread |=
        error == GF_EMFILE || error == GF_ENOMEM || error == GF_EACCES || error == GF_EUNSUPPORTED;
}

/* What the directory says about itself; where it says nothing, what can be seen. Returns whether it
 * says it. */
static bool datadir_read(struct inspect *inspect)
{
    struct gf_datadir *datadir = &inspect->datadir;
    int error = gf_datadir_read(inspect->look.core.driver, inspect->dir, datadir);

    if (error == GF_OK && datadir->cores <= GF_CORES_MAX)
        return true;
    if (error == GF_EACCES) {
        fprintf(stderr, "%s: %s cannot be read: %s\n", program_invocation_short_name, inspect->dir,
                gf_error_text(error));
        exit(STATUS_DAMAGED);
    }
    error_note(inspect, error);
    *datadir = logs_find(inspect);
    if (datadir->cores == 0)
        usage_fail("%s is no data directory of gofish", inspect->dir);
    fprintf(stderr,
            "%s/gofish: %s. A server does not start without it: put it back from a copy. The logs "
            "are looked at all the same.\n",
            inspect->dir, gf_error_text(error == GF_OK ? GF_ECORRUPT : error));
    return false;
}

/* Returns false if a member lacks its charter. */
static bool membership_read(struct inspect *inspect)
{
    int error = gf_membership_read(&inspect->membership, inspect->look.core.driver, inspect->dir);

    if (error != GF_OK)
        inspect->membership = (struct gf_membership){0};
    inspect->datadir.is_member |= inspect->membership.charter.cluster != 0;
    if (error == GF_OK || !inspect->datadir.is_member)
        return true;
    error_note(inspect, error);
    fprintf(stderr, "%s/cluster: %s. A server does not start without it.\n", inspect->dir,
            gf_error_text(error));
    return false;
}

static void datadir_print(const struct inspect *inspect)
{
    const struct gf_charter *charter = &inspect->membership.charter;
    const struct gf_datadir *datadir = &inspect->datadir;

    printf("%s: ", inspect->dir);
    if (datadir->node != 0)
        printf("node %016" PRIx64 ", %" PRIu64 " partitions, ", datadir->node, datadir->partitions);
    printf("%" PRIu64 " %s; %s uses it\n", datadir->cores, datadir->cores == 1 ? "core" : "cores",
           inspect->is_used ? "a server" : "no server");
    if (charter->cluster != 0 && inspect->membership.is_spread)
        printf("It belongs to a node of the spread cluster %016" PRIx64 ", and has copies of some "
               "partitions.\n",
               charter->cluster);
    else if (charter->cluster != 0)
        printf("It belongs to %s, one of %" PRIu32 " nodes of cluster %016" PRIx64 ".\n",
               inspect->membership.list.seats[charter->seat].text, charter->seats_count,
               charter->cluster);
}

/* Only the log of its partition says something about a key. */
static void key_route(struct inspect *inspect)
{
    struct log_filter *filter = &inspect->filter;
    struct gf_router router;

    if (!filter->key.data || filter->has_partition || inspect->datadir.partitions == 0)
        return;
    gf_router_init(&router, (uint32_t)inspect->datadir.partitions,
                   (uint16_t)inspect->datadir.cores);
    filter->partition = (uint16_t)gf_router_partition(&router, filter->key);
    filter->has_partition = true;
    gf_router_deinit(&router);
}

/* ---- the logs ------------------------------------------------------------------------------ */

/* While a server writes, only damage that is found twice is damage, and segments may go. */
static void log_read(struct inspect *inspect, const char *path)
{
    const struct gf_recover *recover = &inspect->check.recover;
    char damage[GF_RECOVER_REASON_MAX] = "";

    for (int looks = 1;; looks++) {
        log_check_run(&inspect->check, &inspect->look.core, path, &inspect->datadir);
        log_table_read(&inspect->table, &inspect->check);
        if (!inspect->is_used || inspect->table.error == GF_OK || looks == LOOKS_MAX ||
            (recover->is_damaged && strcmp(recover->reason, damage) == 0))
            return;
        memcpy(damage, recover->reason, sizeof(damage));
        log_table_deinit(&inspect->table);
        log_check_deinit(&inspect->check);
    }
}

static bool log_print_table(struct inspect *inspect, const char *path)
{
    bool is_good;

    log_read(inspect, path);
    error_note(inspect, inspect->table.error);
    is_good = inspect->table.error == GF_OK;
    printf("\n%s\n", path);
    log_table_print(&inspect->table, inspect->is_used);
    log_table_deinit(&inspect->table);
    log_check_deinit(&inspect->check);
    return is_good;
}

static bool log_print_records(struct inspect *inspect, const struct gf_registry *registry,
                              uint32_t core, const char *path)
{
    int error = log_records_print(&inspect->look.core, registry, core, path, &inspect->filter);

    error_note(inspect, error);
    if (error != GF_OK)
        fprintf(stderr, "%s: %s\n", path, gf_error_text(error));
    return error == GF_OK;
}

/* One that was never begun is as good as an empty one. */
static bool log_is_lost(const struct inspect *inspect, const char *path)
{
    if (!inspect->datadir.has_logs || gf_journal_exists(inspect->look.core.driver, path))
        return false;
    fprintf(stderr,
            "%s: the log is missing. A server does not start without it: put it back from a "
            "copy.\n",
            path);
    return true;
}

/* Returns whether all of them are good. */
static bool logs_print(struct inspect *inspect)
{
    struct gf_registry *registry;
    char path[GF_DATADIR_PATH_MAX];
    char why[200];
    bool is_good = true;

    if (gf_registry_create(gf_server_modules, gf_server_modules_count, &registry, why,
                           sizeof(why)) != GF_OK)
        usage_fail("%s", why);
    if (inspect->core != UINT64_MAX && inspect->core >= inspect->datadir.cores)
        usage_fail("there is no core %" PRIu64, inspect->core);
    if (inspect->filter.segment != 0 && inspect->core == UINT64_MAX && inspect->datadir.cores > 1)
        usage_fail("--segment of which --core?");
    for (uint32_t core = 0; core < inspect->datadir.cores; core++) {
        if (inspect->core != UINT64_MAX && inspect->core != core)
            continue;
        gf_datadir_log(inspect->dir, inspect->datadir.layout, (uint16_t)core, path);
        if (!inspect->datadir.has_logs && inspect->membership.charter.seats_count > 0 &&
            !log_exists(inspect, inspect->datadir.layout, (uint16_t)core))
            continue; /* a blank node has no logs */
        if (log_is_lost(inspect, path)) {
            is_good = false;
            continue;
        }
        is_good &= inspect->prints_records ? log_print_records(inspect, registry, core, path)
                                           : log_print_table(inspect, path);
    }
    gf_registry_destroy(registry);
    return is_good;
}

int main(int argc, char **argv)
{
    static struct inspect inspect = {.core = UINT64_MAX};
    bool is_good;

    arguments_read(&inspect, argc, argv);
    look_open(&inspect.look);
    is_good = datadir_read(&inspect);
    is_good &= membership_read(&inspect);
    key_route(&inspect);
    inspect.is_used = look_is_used(inspect.dir);
    if (!inspect.prints_records)
        datadir_print(&inspect);
    is_good &= logs_print(&inspect);
    if (!is_good && !inspect.is_unread && inspect.datadir.is_member)
        fputs("\n" GF_DATADIR_MEMBER_ADVICE ".\n", stderr);
    look_close(&inspect.look);
    return is_good ? EXIT_SUCCESS : STATUS_DAMAGED;
}
