/* What commands say that they did to a key (GF_EXEC_DID) is exactly that: who runs those words
 * instead has the same data, to the last byte of what is saved. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "core/assert.h"
#include "core/random.h"
#include "support/exec_fixture.h"
#include "support/exec_reload.h"
#include "support/exec_words.h"

#define COMMANDS 60000
#define COMMANDS_PER_LOOK 10
#define DEEDS_MAX 256
#define WORDS_MAX 256
#define SAID_MIN 5 /* times, of each command that is to say it */

struct deed {
    struct gf_bytes words[WORDS_MAX]; /* owned by `texts` */
    uint32_t count;
};

static struct exec_fixture real;   /* runs the commands */
static struct exec_fixture copied; /* ... what they say they did, if they say it */
static struct exec_words words;
static struct deed deeds[DEEDS_MAX];
static uint32_t deeds_count;
static uint32_t changes_count; /* of which one was said each, while `all_said` */
static bool all_said;
static char texts[1u << 20];
static size_t texts_size;

static void hear_did(struct gf_events *events, struct gf_exec *x, const struct gf_bytes *said,
                     uint32_t count)
{
    struct deed *deed = &deeds[changes_count];

    (void)events;
    (void)x;
    cr_assert_lt(changes_count, DEEDS_MAX);
    cr_assert_leq(count, WORDS_MAX);
    deeds_count = changes_count + 1; /* what was said and not done is forgotten */
    deed->count = count;
    for (uint32_t i = 0; i < count; i++) {
        char *text = texts + texts_size;

        cr_assert_leq(texts_size + said[i].size, sizeof(texts));
        memcpy(text, said[i].data, said[i].size);
        texts_size += said[i].size;
        deed->words[i] = (struct gf_bytes){.data = text, .size = said[i].size};
    }
}

static void hear_changed(struct gf_events *events, struct gf_exec *x, uint32_t classes,
                         const char *name, uint32_t db, struct gf_bytes key)
{
    (void)events;
    (void)x;
    (void)classes;
    (void)name;
    (void)db;
    (void)key;
    changes_count++;
    all_said = all_said && deeds_count == changes_count;
}

/* Collections become big early, so that both forms and the way between them are seen. */
static void fixture_init(struct exec_fixture *fixture)
{
    exec_fixture_init(fixture);
    fixture->limits.list_max_listpack_size = 6;
    fixture->limits.set_max_intset_entries = 6;
    fixture->limits.set_max_listpack_entries = 6;
    fixture->limits.zset_max_listpack_entries = 6;
    fixture->limits.stream_node_max_entries = 4;
}

static void fixtures_init(void)
{
    fixture_init(&real);
    fixture_init(&copied);
    real.events =
        (struct gf_events){.wanted = GF_EVENT_CHANGED, .emit = hear_changed, .did = hear_did};
}

static void fixtures_deinit(void)
{
    exec_fixture_deinit(&real);
    exec_fixture_deinit(&copied);
}

TestSuite(did, .init = fixtures_init, .fini = fixtures_deinit, .timeout = 120);

/* What random words hardly ever get right: a member, a group. */
static const char *const lines[] = {
    "SADD s%u %u a",
    "SADD s%u b%u",
    "SMOVE s%u s%u a",
    "SMOVE s%u s%u %u",
    "SMOVE s%u s%u b%u",
    "ZADD z%u 1 m%u 2 n%u",
    "ZADD z%u 3 a%u 4 b%u 5 c 6 d 7 e 8 f",
    "BZPOPMIN z%u z%u 0",
    "BZPOPMAX z%u z%u 0",
    "BZMPOP 0 2 z%u z%u MAX",
    "BZPOPDUE 0 2 z%u z%u",
    "BZMOVE z%u z%u MIN 0",
    "ZMOVEDUE z%u l%u LEFT COUNT 1%u",
    "BZMOVEDUE z%u l%u RIGHT 0",
    "ZMOVEMEMBER z%u z%u MEMBERS 2 m1 m%u",
    "LMOVEM l%u l%u LEFT LEFT COUNT 1%u OBO",
    "XREADGROUP GROUP g c CLAIM 0 MAXSIZE 99 STREAMS x%u x%u > >",
    "XREADGROUP GROUP g c MAXCOUNT 3 STREAMS x%u x%u 0 >",
    "HSETEX h%u EX 100 FIELDS 1 f%u 1.5",
    "HINCRBYFLOAT h%u f%u 0.%u",
    "XADD x%u * field %u",
    "XGROUP CREATE x%u g 0 MKSTREAM",
    "XGROUP DELCONSUMER x%u g c%u",
    "XREADGROUP GROUP g c COUNT 2 STREAMS x%u x%u > >",
    "XREADGROUP GROUP g c3 COUNT 2 CLAIM 0 NOACK STREAMS x%u x%u > >",
    "XREADGROUP GROUP g c1 STREAMS x%u >",
    "XREADGROUP GROUP g c2 COUNT 1 NOACK STREAMS x%u x%u > >",
    "XREADGROUP GROUP g c STREAMS x%u x%u 0 >",
};

/* Commands that change a little of each key, and whose words the log cannot always use. */
static struct {
    const char *name;
    uint32_t said;
} expected[] = {
    {.name = "BLPOP"},    {.name = "BRPOP"},      {.name = "LMPOP"},        {.name = "BLMPOP"},
    {.name = "LMOVE"},    {.name = "BLMOVE"},     {.name = "RPOPLPUSH"},    {.name = "BRPOPLPUSH"},
    {.name = "SMOVE"},    {.name = "ZMPOP"},      {.name = "BZMPOP"},       {.name = "BZPOPMIN"},
    {.name = "BZPOPMAX"}, {.name = "XREADGROUP"}, {.name = "HINCRBYFLOAT"}, {.name = "ZPOPDUE"},
    {.name = "BZPOPDUE"}, {.name = "ZMOVEDUE"},   {.name = "BZMOVEDUE"},    {.name = "LMOVEM"},
    {.name = "BLMOVEM"},  {.name = "ZMOVE"},      {.name = "BZMOVE"},       {.name = "ZMOVEMEMBER"},
};

static void count(struct gf_bytes name)
{
    for (size_t i = 0; i < GF_COUNT(expected); i++)
        expected[i].said += gf_bytes_is(name, expected[i].name);
}

/* The copy does what was said; or the same, where something was not. */
static void copy(struct gf_bytes name, const char *line)
{
    if (!all_said || changes_count == 0) {
        if (line)
            exec_run(&copied, line);
        else
            exec_run_words(&copied, words.words, words.count, NULL);
        return;
    }
    count(name);
    for (uint32_t i = 0; i < changes_count; i++) {
        const char *answer = exec_run_words(&copied, deeds[i].words, deeds[i].count, NULL);

        cr_assert_neq(answer[0], '-', "%.*s answers %s", (int)deeds[i].words[0].size,
                      deeds[i].words[0].data, answer);
    }
}

static unsigned draw(uint64_t *seed, unsigned limit)
{
    return (unsigned)(gf_random_next(seed) % limit);
}

static void step(uint64_t *seed)
{
    char line[200];

    deeds_count = changes_count = 0;
    texts_size = 0;
    all_said = true;
    copied.seed = real.seed;
    if (draw(seed, 3) == 0) {
        snprintf(line, sizeof(line), lines[draw(seed, (unsigned)GF_COUNT(lines))], draw(seed, 4),
                 draw(seed, 4), draw(seed, 9));
        exec_run(&real, line);
        copy((struct gf_bytes){.data = line, .size = strcspn(line, " ")}, line);
    } else {
        exec_words_draw(&words, real.registry, seed);
        exec_run_words(&real, words.words, words.count, NULL);
        copy(words.words[0], NULL);
    }
}

/* The clock stands still: that a consumer was seen again is no change that anybody is told of. */
Test(did, is_what_was_done)
{
    uint64_t seed = 20;

    for (uint32_t i = 0; i < COMMANDS; i++) {
        step(&seed);
        if (i % COMMANDS_PER_LOOK == 0)
            exec_expect_same(&real, &copied);
    }
    for (size_t i = 0; i < GF_COUNT(expected); i++)
        cr_expect_geq(expected[i].said, SAID_MIN, "%s: %u", expected[i].name, expected[i].said);
}
