/* Says whether two servers hold the same keys, values, expiry times and function libraries.
 *
 * Each key of the first side is read on both. Each key of the second is only looked for on the
 * first. A key that differs is a suspect: it may have expired or changed between the two reads.
 * Suspects are read again after a pause, and only those that never agree count.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "core/text.h"
#include "tools/about.h"
#include "tools/compare_digest.h"
#include "tools/compare_side.h"
#include "tools/progress.h"

#define STATUS_DIFFERENT 3
#define DATABASES_MAX 65536
#define PAGE_KEYS_MAX 256u
#define PAGE_SIZE_WANTED (1u << 20) /* of the values that are asked for at once */
#define SUSPECTS_SIZE_MAX (16u << 20)
#define RETRIES 3
#define RETRY_PAUSE_US 200000
#define SHOWN_MAX 20
#define TTL_SLACK_MS 2000 /* between two answers to PTTL */

static const char usage[] =
    "[options] HOST:PORT [options] HOST:PORT [options]\n"
    "Says whether two servers hold the same. Each may be go-fish, Redis or Valkey, and any node\n"
    "stands for its cluster. Options behind an address are for that side only.\n\n"
    "  --user NAME        for AUTH (default)\n"
    "  --password TEXT    for AUTH; the variable REDISCLI_AUTH does the same, unseen by others\n"
    "  --all              name every key that differs, not only the first 20\n"
    "  --quiet            show no progress\n\n"
    "For a port with TLS:\n" CLIENT_TLS_USAGE "\n"
    "A key that differs is read three more times, in case it has just changed.\n"
    "Left out: users, cached scripts, the counters and times of streams, and consumers that have\n"
    "nothing pending. The functions of a Redis Cluster are those of one primary.\n"
    "status: 0 the same, 1 a server failed, 2 wrong arguments, 3 different\n";

struct comparison {
    struct side sides[2];
    bool shows_all;
    bool is_quiet;
    bool has_exact_times;
    uint32_t database;
    struct gf_buf suspects; /* a list of keys; owned */
    uint32_t page_keys;     /* to ask for at once */
    uint64_t page_size;     /* of the values since that was chosen */
    uint64_t keys_count;
    uint64_t differences_count;
    struct progress progress;
};

/* A key on one side. */
struct look {
    uint64_t digest;
    int64_t expiry_ms; /* negative: none */
};

static uint64_t unix_ms(void)
{
    struct timespec now;

    (void)timespec_get(&now, TIME_UTC); /* that clock is always there */
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

/* ---- a page of keys -------------------------------------------------------------------------- */

static void page_ask(const struct comparison *c, struct side *side, struct gf_bytes keys)
{
    while (keys.size > 0 && side->has_database) {
        struct gf_bytes key = keys_next(&keys);

        side_ask(side, c->has_exact_times ? "PEXPIRETIME" : "PTTL", key);
        side_ask(side, "DUMP", key);
    }
    side_send(side);
}

static struct look look_read(struct comparison *c, struct side *side, struct gf_bytes key,
                             uint64_t now_ms)
{
    struct look look = {.digest = DIGEST_NOTHING};
    struct client_element dump;

    if (!side->has_database)
        return look;
    look.expiry_ms = side_read(side, key).number;
    dump = side_read(side, key);
    if (dump.number >= 0)
        look.digest = digest_of_value(dump.text, now_ms);
    c->page_size += dump.text.size;
    return look;
}

/* NULL: there is none. */
static const char *difference_of(const struct comparison *c, struct look a, struct look b)
{
    if (a.digest == DIGEST_NOTHING)
        return b.digest == DIGEST_NOTHING ? NULL : "only the second has it";
    if (b.digest == DIGEST_NOTHING)
        return "only the first has it";
    if (a.digest != b.digest)
        return "the values differ";
    if (a.expiry_ms == b.expiry_ms ||
        (!c->has_exact_times && a.expiry_ms >= 0 && b.expiry_ms >= 0 &&
         llabs(a.expiry_ms - b.expiry_ms) <= TTL_SLACK_MS))
        return NULL;
    return "the expiry times differ";
}

static void difference_tell(struct comparison *c, struct gf_bytes key, const char *difference)
{
    char text[CLIENT_QUOTED_MAX + 4];

    if (c->differences_count++ >= SHOWN_MAX && !c->shows_all)
        return;
    progress_end(&c->progress);
    printf("database %" PRIu32 ", key '%s': %s\n", c->database, client_quote(key, text),
           difference);
}

/* Returns how many keys there were. */
static uint32_t page_compare(struct comparison *c, struct gf_bytes keys, bool is_last_try)
{
    uint32_t count = 0;

    c->page_size = 0;
    page_ask(c, &c->sides[0], keys);
    page_ask(c, &c->sides[1], keys);
    for (; keys.size > 0; count++) {
        struct gf_bytes key = keys_next(&keys);
        uint64_t now_ms = unix_ms();
        struct look first = look_read(c, &c->sides[0], key, now_ms);
        const char *difference = difference_of(c, first, look_read(c, &c->sides[1], key, now_ms));

        if (difference && is_last_try)
            difference_tell(c, key, difference);
        else if (difference)
            keys_add(&c->suspects, key);
    }
    if (c->page_size > PAGE_SIZE_WANTED)
        c->page_keys = (uint32_t)((uint64_t)count * PAGE_SIZE_WANTED / c->page_size + 1);
    else if (c->page_keys < PAGE_KEYS_MAX)
        c->page_keys *= 2;
    return count;
}

static void page_look_for(struct comparison *c, struct gf_bytes keys)
{
    struct side *first = &c->sides[0];

    for (struct gf_bytes rest = keys; rest.size > 0 && first->has_database;)
        side_ask(first, "EXISTS", keys_next(&rest));
    side_send(first);
    while (keys.size > 0) {
        struct gf_bytes key = keys_next(&keys);

        if (!first->has_database || side_read(first, key).number == 0)
            keys_add(&c->suspects, key);
    }
}

/* ---- a database ------------------------------------------------------------------------------ */

static void suspects_judge(struct comparison *c)
{
    for (int try = 1; c->suspects.size > 0; try++) {
        struct gf_buf keys = c->suspects;

        c->suspects = (struct gf_buf){0};
        c->page_keys = 1;
        (void)usleep(RETRY_PAUSE_US); /* a signal: they are read sooner */
        for (struct gf_bytes rest = gf_buf_bytes(&keys); rest.size > 0;) {
            struct gf_bytes page = rest;

            for (uint32_t i = 0; i < c->page_keys && rest.size > 0; i++)
                (void)keys_next(&rest);
            (void)page_compare(c, gf_text_head(page, page.size - rest.size), try == RETRIES);
        }
        gf_buf_deinit(&keys);
    }
}

static void side_walk(struct comparison *c, struct side *side)
{
    bool is_first = side == c->sides;
    struct side_scan scan = {0};
    struct gf_buf keys = {0};

    c->page_keys = 1;
    for (; side_scan(side, &scan, is_first ? c->page_keys : PAGE_KEYS_MAX, &keys); keys.size = 0) {
        if (is_first)
            c->keys_count += page_compare(c, gf_buf_bytes(&keys), false);
        else
            page_look_for(c, gf_buf_bytes(&keys));
        if (c->suspects.size > SUSPECTS_SIZE_MAX)
            suspects_judge(c);
        progress_tell(&c->progress, "%" PRIu64 " keys compared; in database %" PRIu32 " of %s",
                      c->keys_count, c->database, side->name);
    }
    gf_buf_deinit(&keys);
}

/* false: neither side has it. */
static bool database_compare(struct comparison *c)
{
    bool first_has_it = side_select(&c->sides[0], c->database);

    if (!side_select(&c->sides[1], c->database) && !first_has_it)
        return false;
    side_walk(c, &c->sides[0]);
    side_walk(c, &c->sides[1]);
    suspects_judge(c);
    return true;
}

/* ---- the program ----------------------------------------------------------------------------- */

static void arguments_read(struct comparison *c, int argc, char **argv)
{
    struct client_options common = CLIENT_OPTIONS_DEFAULT;
    struct client_options *options = &common;
    size_t count = 0;

    for (int i = 1; i < argc; i++) {
        about_answer(argv, i, usage);
        if (strcmp(argv[i], "--all") == 0) {
            c->shows_all = true;
        } else if (strcmp(argv[i], "--quiet") == 0) {
            c->is_quiet = true;
        } else if (argv[i][0] != '-' && count < GF_COUNT(c->sides)) {
            c->sides[count].name = argv[i];
            options = &c->sides[count++].options;
            *options = common;
        } else if (strcmp(argv[i], "--host") == 0 || strcmp(argv[i], "--port") == 0 ||
                   !client_option(options, argv, &i)) {
            client_fail(CLIENT_USAGE, "what is '%s'? --help tells what there is", argv[i]);
        }
    }
    if (count < GF_COUNT(c->sides))
        client_fail(CLIENT_USAGE, "which two servers? --help tells more");
}

int main(int argc, char **argv)
{
    struct comparison c = {0};

    arguments_read(&c, argc, argv);
    progress_start(&c.progress, c.is_quiet);
    side_open(&c.sides[0], c.is_quiet);
    side_open(&c.sides[1], c.is_quiet);
    c.has_exact_times = c.sides[0].tells_expire_time && c.sides[1].tells_expire_time;
    while (c.database < DATABASES_MAX && database_compare(&c))
        c.database++;
    progress_end(&c.progress);
    if (side_functions(&c.sides[0]) != side_functions(&c.sides[1])) {
        puts("the function libraries differ");
        c.differences_count++;
    }
    side_close(&c.sides[0]);
    side_close(&c.sides[1]);
    printf("keys compared: %" PRIu64 "; differences: %" PRIu64 "\n", c.keys_count,
           c.differences_count);
    return c.differences_count == 0 ? EXIT_SUCCESS : STATUS_DIFFERENT;
}
