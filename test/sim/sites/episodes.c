/* What the clients of the two sites write. */
#include "sim/sites/run.h"

#include <stdio.h>
#include <stdlib.h>

#include "modules/sites/value.h"
#include "support/exec_words.h"

#define LARGE_COUNT 600u /* elements: several parts */

#define PICK(run, lines) ((lines)[sites_below((run), GF_COUNT(lines))])

/* In a pattern, ? is one of four letters, # a number below 150, @ one below LARGE_COUNT, and ! a
 * number that is used once. */
static const char *play(struct sites_run *run, uint8_t site, const char *pattern)
{
    char line[200], *at = line;
    const char *reply;

    for (; *pattern; pattern++) {
        if (*pattern == '?')
            *at++ = (char)('a' + sites_below(run, 4));
        else if (*pattern == '#' || *pattern == '@')
            at += gf_u64_format(at, sites_below(run, *pattern == '#' ? 150 : LARGE_COUNT));
        else if (*pattern == '!')
            at += gf_u64_format(at, run->serial++);
        else
            *at++ = *pattern;
    }
    *at = '\0';
    if (run->traces)
        printf("site %u: %s\n", site, line);
    reply = site_run(&run->sites[site], "%s", line);
    if (run->episode->is_exact)
        (void)exec_run(&run->alone.exec, line);
    return reply;
}

static void write_counters(struct sites_run *run, uint8_t site)
{
    static const char *const lines[] = {
        "INCR n",        "DECRBY n #",      "INCREX n BYINT #", "HINCRBY h ? #",
        "HINCRBY h @ 1", "HINCRBY h ? -1#", "SADD s ! !",       "ZADD z # !",
    };

    (void)play(run, site, PICK(run, lines));
}

/* These floats round differently in another order. */
static void write_floats(struct sites_run *run, uint8_t site)
{
    static const char *const lines[] = {
        "INCRBYFLOAT f 0.#", "INCRBYFLOAT f -#.7", "SET f #.#",        "HINCRBYFLOAT h ? -#.1",
        "HSET h ? 0.#",      "ZINCRBY z 0.# ?",    "ZINCRBY z -#.3 ?", "ZADD z 0.# ?",
    };

    (void)play(run, site, PICK(run, lines));
}

/* These floats add up exactly. A filter whose marks were dropped may count fewer items. */
static void write_additions(struct sites_run *run, uint8_t site)
{
    static const char *const lines[] = {
        "INCRBYFLOAT f #.25",
        "HINCRBYFLOAT h ? -#.5",
        "ZINCRBY z #.125 ?",
        "ZADD z INCR 1 @",
        "PFADD p ! !",
        "PFMERGE p",
        "SETBIT b @ 1",
        "BITFIELD b SET u3 @ 7",
        "BF.INSERT g ERROR 0.0000001 CAPACITY 1000 ITEMS ! !",
    };

    (void)play(run, site, lines[sites_below(run, GF_COUNT(lines) - (run->episode->upsets != 0))]);
}

/* Few of the first site's keys get their deadline before the second site writes them. */
static void write_deadlines(struct sites_run *run, uint8_t site)
{
    if (site == 1) {
        (void)play(run, 1, run->mix & 1 ? "HSET s? seen 1" : "INCR s?");
        return;
    }
    for (int name = 'a'; name <= 'd'; name++) {
        char line[40];

        (void)snprintf(line, sizeof(line), run->mix & 1 ? "HSET s%c user !" : "INCR s%c", name);
        (void)play(run, 0, line);
        (void)snprintf(line, sizeof(line), "EXPIRE s%c 100000 NX", name);
        (void)play(run, 0, line);
    }
}

static int64_t number_ask(struct site_fixture *site, const char *line)
{
    return strtoll(exec_run(&site->exec, line) + 1, NULL, 10);
}

/* The filter gets several layers. */
static void write_items(struct sites_run *run, uint8_t site)
{
    (void)play(run, site, "BF.INSERT g ERROR 0.0000001 CAPACITY 20 ITEMS ! !");
}

static bool filter_has_all(struct sites_run *run)
{
    bool has_all = true;

    for (uint32_t i = 0; i < run->serial && has_all; i++) {
        char line[40];

        (void)snprintf(line, sizeof(line), "BF.EXISTS g %u", i);
        has_all = number_ask(&run->sites[0], line) == 1;
    }
    return has_all;
}

/* `alone` has a set of the elements that were pushed, and not popped. */
static void write_queue(struct sites_run *run, uint8_t site)
{
    static const char *const pushes[] = {"RPUSH q !", "RPUSH q !", "LPUSH q !",
                                         "LINSERT q AFTER # !"};
    static const char *const pops[] = {"LPOP q", "LPOP q", "RPOP q"};
    char line[40];

    for (uint32_t count = sites_below(run, 10) == 0 ? 40 : 1; count > 0; count--) {
        bool is_push = sites_below(run, 100) < 50 + run->mix % 30;
        const char *reply = play(run, site, is_push ? PICK(run, pushes) : PICK(run, pops));

        if (reply[1] == '-' || reply[1] == '0')
            continue;
        if (is_push)
            (void)snprintf(line, sizeof(line), "SADD q %u", run->serial - 1);
        else
            (void)snprintf(line, sizeof(line), "SREM q %ld", strtol(strchr(reply, '\n'), NULL, 10));
        (void)exec_run(&run->alone.exec, line);
    }
}

static bool queue_is_whole(struct sites_run *run)
{
    struct exec_fixture *alone = &run->alone.exec;
    char *expected = strdup(exec_run(alone, "SORT q"));
    bool is_whole = strcmp(expected, exec_run(&run->sites[0].exec, "SORT q")) == 0;

    free(expected);
    return is_whole;
}

/* Short lists, which are often emptied and replaced. */
static void write_lists(struct sites_run *run, uint8_t site)
{
    static const char *const lines[] = {
        "RPUSH k ?",
        "LPUSH k ? ?",
        "LPOP k 3",
        "RPOP k",
        "LINSERT k BEFORE ? ?",
        "LREM k 0 ?",
        "LMOVE k l LEFT RIGHT",
        "LSET k 0 ?",
        "RENAME l k",
        "LTRIM k 1 2",
        "LPOP k 9",
        "LMOVE k k RIGHT LEFT",
        "RPUSH l ? ?",
        "EXPIRE k #",
        "LMOVEM k l RIGHT LEFT COUNT 3 BULK",
        "LMOVEM k k LEFT LEFT EXACTLY 2 OBO",
    };

    (void)play(run, site, PICK(run, lines));
}

/* Strings that are long enough for APPEND to send only a tail. */
static void write_tails(struct sites_run *run, uint8_t site)
{
    static const char *const lines[] = {
        "APPEND k !",       "APPEND k !",       "APPEND k !",       "APPEND k !",
        "APPEND k !",       "SETRANGE k 300 !", "SETBIT k @ 1",     "DEL k",
        "COPY k l REPLACE", "RENAME l k",       "SETRANGE k 300 !", "EXPIRE k 1#",
    };

    (void)play(run, run->episode->is_exact ? 0 : site, PICK(run, lines));
}

/* Site 0 replaces a sorted set by ones of LARGE_COUNT members with one score. Site 1 adds members
 * with scores below 0. */
static void write_whole(struct sites_run *run, uint8_t site)
{
    struct exec_fixture *first = &run->sites[0].exec;
    char line[40];

    if (site == 1 || sites_below(run, 8) > 0) {
        (void)play(run, 1, sites_below(run, 2) ? "ZADD w -1 own!" : "ZINCRBY w -1 own?");
        return;
    }
    for (uint32_t i = 0; i < LARGE_COUNT; i++) {
        (void)snprintf(line, sizeof(line), "ZADD next %u %u", run->serial, run->serial + i);
        (void)exec_run(first, line);
    }
    run->serial++;
    (void)play(run, 0, "ZUNIONSTORE w 1 next");
    (void)exec_run(first, "DEL next");
}

static bool value_is_whole(struct sites_run *run)
{
    struct site_fixture *site = &run->sites[1];
    int64_t count = number_ask(site, "ZCOUNT w 0 inf");
    const char *last = exec_run(&site->exec, "ZRANGE w -1 -1 WITHSCORES");
    char line[60];

    if (count == 0)
        return true;
    (void)snprintf(line, sizeof(line), "ZCOUNT w %ld inf",
                   strtol(strchr(strrchr(last, '$'), '\n'), NULL, 10));
    return count == LARGE_COUNT && number_ask(site, line) == LARGE_COUNT;
}

/* Each write changes something at both sites, so the later one must win. */
static void write_later(struct sites_run *run, uint8_t site)
{
    static const char *const lines[] = {
        "SET k !", "HSET h ? ! ? !", "ZADD z ! ?", "SADD s ? !", "JSON.SET j $ [!]",
    };
    static const char *const removals[] = {"HDEL h own ?", "HDEL h own ?", "DEL h"};

    if (sites_below(run, 3) > 0) {
        (void)play(run, site, PICK(run, lines));
        return;
    }
    (void)play(run, site, "HSET h own 1");
    (void)play(run, site, PICK(run, removals));
}

/* Keys are deleted and made anew by writes that set no deadline. One that is set is seldom sent
 * before its key is gone. */
static void write_anew(struct sites_run *run, uint8_t site)
{
    for (int name = 'a'; name <= 'h'; name++) {
        bool deletes = (site == 0 || run->mix & 2) && sites_below(run, 3) == 0;
        char line[40];

        (void)snprintf(line, sizeof(line), run->mix & 12 ? "SET %c ! KEEPTTL" : "HSET %c ? !",
                       name);
        if (sites_below(run, 3) != 0)
            (void)play(run, site, line);
        if (!deletes)
            continue;
        (void)snprintf(line, sizeof(line), "EXPIRE %c %s", name, run->mix & 48 ? "100000#" : "#");
        (void)play(run, site, line);
        (void)snprintf(line, sizeof(line), "DEL %c", name);
        (void)play(run, site, line);
    }
}

static void write_mixed(struct sites_run *run, uint8_t site)
{
    static const char *const groups[][5] = {
        {"SET k #", "SET k ? EX 1#", "APPEND k 1", "SET k # KEEPTTL", "INCRBYFLOAT k 0.5"},
        {"INCR k", "INCR k", "DECRBY k #", "INCREX k EX 20 ENX", "INCR k"},
        {"HSET k ? #", "HDEL k ? ? ?", "HINCRBY k ? #", "HINCRBY k ? 1", "HSETNX k ? ?"},
        {"SADD k ? ?", "SREM k ? ? ?", "SPOP k", "SPOP k 2", "SMOVE k l ?"},
        {"ZADD k # ?", "ZADD k GT # ? # ?", "ZPOPMIN k", "ZREMRANGEBYSCORE k 0 #", "ZINCRBY k 1 ?"},
        {"RPUSH k #", "LPOP k 2", "LMOVE k l LEFT LEFT", "JSON.SET k $ [#]", "JSON.DEL k"},
        {"RPUSH k # #", "LINSERT k BEFORE # #", "LSET k -1 #", "LREM k -1 #", "LTRIM k 1 -2"},
        {"SETBIT k # 1", "SETBIT k # 0", "BITFIELD k INCRBY u5 # 3", "PFADD k #", "PFMERGE k l"},
        {"BF.MADD k # # #", "BF.ADD k #", "BF.RESERVE k 0.1 2", "BF.RESERVE k 0.1 2", "BF.ADD k ?"},
        {"INCRBYFLOAT k 0.#", "HINCRBYFLOAT k ? -#.1", "ZINCRBY k 0.# ?", "ZREM k ?", "ZADD k # ?"},
        {"DEL k", "DEL k l", "RENAME k l", "COPY l k REPLACE", "UNLINK k"},
        {"EXPIRE k #", "EXPIRE k #", "PEXPIRE k #00", "EXPIRE k 1#", "PERSIST k"},
    };
    /* Few groups in a run, because a replacement hides what went wrong before it. */
    uint32_t chosen = (run->mix & run->mix >> 12 & run->mix >> 17 & 0x3ff) | (run->mix & 0xc00);
    uint32_t group = sites_below(run, GF_COUNT(groups));

    chosen |= 1u << (run->mix >> 20) % 10;
    while (!(chosen >> group & 1))
        group = sites_below(run, GF_COUNT(groups));
    (void)play(run, site, PICK(run, groups[group]));
}

static void write_large(struct sites_run *run, uint8_t site)
{
    static const char *const fills[] = {"HSET h @ #", "HINCRBY h @ #", "SADD h @", "ZADD h # @",
                                        "ZINCRBY h 0.# @"};
    static const char *const lines[] = {
        "HSET h @ #",       "HINCRBY h @ 1", "HDEL h @ @ @", "SADD h @",    "SPOP h",
        "ZPOPMAX h #",      "DEL h",         "EXPIRE h #",   "EXPIRE h 1#", "PERSIST h",
        "COPY h l REPLACE", "RENAME l h",
    };
    const char *fill = fills[(run->mix + sites_below(run, 2)) % GF_COUNT(fills)];

    for (uint32_t i = sites_below(run, 24) == 0 ? LARGE_COUNT : 0; i > 0; i--)
        (void)play(run, site, fill);
    (void)play(run, site, PICK(run, lines));
}

/* Whatever the network does, the other site must not disturb the only writer. */
static void write_one_site(struct sites_run *run, uint8_t site)
{
    (void)site;
    if (run->mix >> 8 & 7)
        write_mixed(run, 0);
    else
        write_large(run, 0);
}

/* Site 1 dies with unsent writes, so all writes of site 0 that meet them are later. */
static void write_return(struct sites_run *run, uint8_t site)
{
    bool is_dead = site_digest(&run->sites[0], GF_SITE_UNCONFIRMED) != 0 ||
                   run->comparison.stage != SITES_COMPARED;

    if (site == 0 ? sites_below(run, 3) == 0 || is_dead : !is_dead)
        write_later(run, site);
}

/* Site 0 has replaced a large hash. From then on, each field is written by one site only. */
static void write_halves(struct sites_run *run, uint8_t site)
{
    static const char *const lines[][2] = {{"HSET h a? !", "HDEL h a?"},
                                           {"HSET h b? !", "HDEL h b?"}};

    if (run->serial == 0) {
        (void)play(run, 0, "SET h gone");
        (void)play(run, 0, "DEL h");
        for (uint32_t i = 0; i < LARGE_COUNT; i++)
            (void)play(run, 0, "HSET h ?? 0 ! 0");
        site_settle(&run->sites[0], &run->sites[1]);
    }
    (void)play(run, site, PICK(run, lines[site]));
}

/* Site 0 changes a hash from before the link. */
static void write_copied(struct sites_run *run, uint8_t site)
{
    (void)site;
    (void)play(run, 0, sites_below(run, 2) ? "HDEL h @ @ @" : "HSET h @ !");
}

static void write_all(struct sites_run *run, uint8_t site)
{
    if (run->mix >> 5 & 7)
        (run->mix >> 2 & 7 ? write_mixed : write_lists)(run, site);
    else
        write_large(run, site);
}

/* Site 1 renews a session for as long as it has it. */
static void write_session(struct sites_run *run, uint8_t site)
{
    (void)site;
    if (run->serial == 0) {
        (void)play(run, 0, run->mix & 1 ? "SET k !" : "HSET k a ! b !");
        (void)play(run, 0, "EXPIRE k 100");
        site_settle(&run->sites[0], &run->sites[1]);
    }
    (void)play(run, 1, sites_below(run, 8) == 0 ? "EXPIRE k 100000 GT" : "EXPIRE k 200 GT");
}

/* What site 1 has had confirmed, site 0 has stored. */
static bool session_is_stored(struct sites_run *run)
{
    return run->serial == 0 || site_digest(&run->sites[1], GF_SITE_UNCONFIRMED) != 0 ||
           number_ask(&run->sites[0], "EXISTS k") >= number_ask(&run->sites[1], "EXISTS k");
}

static void write_any(struct sites_run *run, uint8_t site)
{
    static struct exec_words drawn;

    for (uint32_t i = 0; i < 10; i++) {
        exec_words_draw(&drawn, run->alone.exec.registry, &run->random);
        /* Two reach the hidden databases, and one changes a cache that is not sent. */
        if (gf_bytes_is(drawn.words[0], "MOVE") || gf_bytes_is(drawn.words[0], "COPY") ||
            gf_bytes_is(drawn.words[0], "PFCOUNT"))
            continue;
        if (run->traces)
            printf("site %u, version %u: ", site, run->sites[site].key.version);
        for (uint32_t j = 0; run->traces && j < drawn.count; j++)
            printf("%.*s%c", (int)drawn.words[j].size, drawn.words[j].data,
                   j + 1 < drawn.count ? ' ' : '\n');
        (void)site_run_words(&run->sites[site], drawn.words, drawn.count);
    }
}

const struct sites_episode sites_episodes[] = {
    {.name = "counters", .write = write_counters, .is_exact = true, .has_first_copy = true},
    {.name = "additions", .write = write_additions, .is_exact = true},
    {.name = "floats", .write = write_floats},
    {.name = "queue", .write = write_queue, .ends_well = queue_is_whole},
    {.name = "whole", .write = write_whole, .holds = value_is_whole},
    {.name = "deadlines", .write = write_deadlines, .is_exact = true, .has_one_clock = true},
    {.name = "later",
     .write = write_later,
     .is_exact = true,
     .has_one_clock = true,
     .has_first_copy = true},
    {.name = "one-site",
     .write = write_one_site,
     .first_may_yield = true,
     .is_exact = true,
     .has_one_clock = true},
    {.name = "session",
     .write = write_session,
     .holds = session_is_stored,
     .first_may_yield = true,
     .is_exact = true,
     .has_one_clock = true},
    {.name = "anew", .write = write_anew, .is_updated = true},
    {.name = "mixed", .write = write_mixed, .is_updated = true},
    {.name = "large", .write = write_large, .has_first_copy = true, .is_updated = true},
    {.name = "lists", .write = write_lists, .is_updated = true},
    {.name = "any", .write = write_any, .is_updated = true},
    {.name = "one-tail", .write = write_tails, .is_exact = true, .has_one_clock = true},
    {.name = "tails", .write = write_tails, .upsets = SITES_FIRST_DROPS | SITES_SECOND_EVICTS},
    {.name = "survivor",
     .write = write_one_site,
     .first_may_yield = true,
     .is_exact = true,
     .has_one_clock = true,
     .upsets = SITES_FIRST_DROPS | SITES_FILTER_ERRS},
    {.name = "return",
     .write = write_return,
     .is_exact = true,
     .has_one_clock = true,
     .upsets = SITES_FIRST_DROPS},
    {.name = "dropped-counters",
     .write = write_counters,
     .is_exact = true,
     .upsets = SITES_FIRST_DROPS | SITES_SECOND_DROPS},
    {.name = "dropped-additions",
     .write = write_additions,
     .is_exact = true,
     .upsets = SITES_FIRST_DROPS | SITES_SECOND_DROPS},
    {.name = "dropped-halves",
     .write = write_halves,
     .is_exact = true,
     .upsets = SITES_FIRST_DROPS | SITES_SECOND_DROPS | SITES_COMPARISON_LASTS},
    {.name = "dropped-copy",
     .write = write_copied,
     .is_exact = true,
     .has_first_copy = true,
     .upsets = SITES_FIRST_DROPS | SITES_COMPARISON_LASTS},
    {.name = "dropped-filter",
     .write = write_items,
     .ends_well = filter_has_all,
     .upsets = SITES_FIRST_DROPS | SITES_SECOND_DROPS},
    {.name = "dropped-queue",
     .write = write_queue,
     .ends_well = queue_is_whole,
     .upsets = SITES_FIRST_DROPS | SITES_SECOND_DROPS},
    {.name = "dropped",
     .write = write_all,
     .upsets = SITES_FIRST_DROPS | SITES_SECOND_DROPS | SITES_FILTER_ERRS},
    {.name = "restored",
     .write = write_one_site,
     .is_exact = true,
     .has_one_clock = true,
     .upsets = SITES_FIRST_DROPS | SITES_SECOND_GOES_BACK},
    {.name = "epochs", .write = write_all, .upsets = SITES_FIRST_DROPS | SITES_SECOND_GOES_BACK},
    {.name = "cache", .write = write_all, .upsets = SITES_SECOND_EVICTS | SITES_SECOND_DROPS},
    {.name = "caches",
     .write = write_all,
     .upsets = SITES_FIRST_EVICTS | SITES_SECOND_EVICTS | SITES_FIRST_DROPS},
    {0},
};
