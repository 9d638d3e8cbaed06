/* What the clients of the two sites write. */
#include "sim/sites/run.h"

#include <stdio.h>

#include "support/exec_words.h"

#define LARGE_COUNT 600u /* elements: several parts, and several steps of erasing */

#define PICK(run, lines) ((lines)[sites_below((run), GF_COUNT(lines))])

/* In a pattern, ? is one of four letters, # a number below 150, @ one below LARGE_COUNT, and ! a
 * number that is used once. */
static void play(struct sites_run *run, uint8_t site, const char *pattern)
{
    char line[200], *at = line;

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
    (void)site_run(&run->sites[site], "%s", line);
    if (run->episode->is_exact)
        (void)exec_run(&run->alone.exec, line);
}

static void write_counters(struct sites_run *run, uint8_t site)
{
    static const char *const lines[] = {
        "INCR n",        "DECRBY n #",      "INCREX n BYINT #", "HINCRBY h ? #",
        "HINCRBY h @ 1", "HINCRBY h ? -1#", "SADD s ! !",       "ZADD z # !",
    };

    play(run, site, PICK(run, lines));
}

/* Each write changes something at both sites, so the later one must win. */
static void write_later(struct sites_run *run, uint8_t site)
{
    static const char *const lines[] = {
        "SET k !", "HSET h ? ! ? !", "ZADD z ! ?", "SADD s ? !", "JSON.SET j $ [!]",
    };
    static const char *const removals[] = {"HDEL h own ?", "HDEL h own ?", "DEL h"};

    if (sites_below(run, 3) > 0) {
        play(run, site, PICK(run, lines));
        return;
    }
    play(run, site, "HSET h own 1");
    play(run, site, PICK(run, removals));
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
        {"DEL k", "DEL k l", "RENAME k l", "COPY l k REPLACE", "UNLINK k"},
        {"EXPIRE k #", "EXPIRE k #", "PEXPIRE k #00", "EXPIRE k 1#", "PERSIST k"},
    };
    /* Few groups in a run, because a replacement hides what went wrong before it. */
    uint32_t chosen = (run->mix & run->mix >> 12 & 0x7f) | (run->mix & 0x80);
    uint32_t group = sites_below(run, GF_COUNT(groups));

    chosen |= 1u << (run->mix >> 20) % 6;
    while (!(chosen >> group & 1))
        group = sites_below(run, GF_COUNT(groups));
    play(run, site, PICK(run, groups[group]));
}

static void write_large(struct sites_run *run, uint8_t site)
{
    static const char *const fills[] = {"HSET h @ #", "HINCRBY h @ #", "SADD h @", "ZADD h # @"};
    static const char *const lines[] = {
        "HSET h @ #",       "HINCRBY h @ 1", "HDEL h @ @ @", "SADD h @",    "SPOP h",
        "ZPOPMAX h #",      "DEL h",         "EXPIRE h #",   "EXPIRE h 1#", "PERSIST h",
        "COPY h l REPLACE", "RENAME l h",
    };
    const char *fill = fills[(run->mix + sites_below(run, 2)) % GF_COUNT(fills)];

    for (uint32_t i = sites_below(run, 24) == 0 ? LARGE_COUNT : 0; i > 0; i--)
        play(run, site, fill);
    play(run, site, PICK(run, lines));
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

/* Site 1 renews a session for as long as it has it. */
static void write_session(struct sites_run *run, uint8_t site)
{
    (void)site;
    if (run->serial == 0) {
        play(run, 0, run->mix & 1 ? "SET k !" : "HSET k a ! b !");
        play(run, 0, "EXPIRE k 100");
        site_settle(&run->sites[0], &run->sites[1]);
    }
    play(run, 1, sites_below(run, 8) == 0 ? "EXPIRE k 100000 GT" : "EXPIRE k 200 GT");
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
        for (uint32_t j = 0; run->traces && j < drawn.count; j++)
            printf("%.*s%c", (int)drawn.words[j].size, drawn.words[j].data,
                   j + 1 < drawn.count ? ' ' : '\n');
        (void)site_run_words(&run->sites[site], drawn.words, drawn.count);
    }
}

const struct sites_episode sites_episodes[] = {
    {.name = "counters", .write = write_counters, .is_exact = true, .has_first_copy = true},
    {.name = "later",
     .write = write_later,
     .is_exact = true,
     .has_one_clock = true,
     .has_first_copy = true},
    {.name = "one-site", .write = write_one_site, .is_exact = true, .has_one_clock = true},
    {.name = "session", .write = write_session, .is_exact = true, .has_one_clock = true},
    {.name = "mixed", .write = write_mixed},
    {.name = "large", .write = write_large, .has_first_copy = true},
    {.name = "any", .write = write_any},
    {0},
};
