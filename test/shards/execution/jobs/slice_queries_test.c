/* Searches for places, what is taken from the first of several keys, and what is read of streams or
 * done to many ids: others are answered meanwhile, and what is answered and left is the same as in
 * one go. Those of them that may wait for keys, when they have waited. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "shards/execution/jobs/job_fiber.h"
#include "support/node_fixture.h"

#define ELEMENTS 300
#define TEXT_MAX (200 * ELEMENTS)

static struct node node;
static struct node_client client; /* asks for what takes long */
static struct node_client other;
static char text[TEXT_MAX];
static size_t text_size;
static char answer[TEXT_MAX];
static char left[TEXT_MAX];

static void one_element(struct gf_settings *settings)
{
    settings->command_slice_elements = 1;
    settings->enable_debug_command = GF_DEBUG_YES;
}

static void start(uint16_t cores)
{
    node_start(&node, cores, one_element);
    node_client_open(&client, &node, 0);
    node_client_open(&other, &node, 0);
}

static void setup(void)
{
    start(1);
}

static void teardown(void)
{
    node_client_close(&client);
    node_client_close(&other);
    node_end(&node);
}

/* After the suite's setup, which runs as well. */
static void setup_two(void)
{
    teardown();
    start(2);
}

TestSuite(slice_queries, .init = setup, .fini = teardown, .timeout = 120);

/* A command pauses, on whatever core it runs. */
static bool is_suspended(void)
{
    return gf_slices_anywhere(node_worker(&node, 0));
}

/* Everything that is answered up to a PING behind it. */
static void read_all(struct node_client *from, char *ret_text)
{
    const char *end = "+PONG\r\n";

    node_client_send(from, "PING\r\n");
    for (unsigned i = 0; i < 100000; i++) {
        node_client_read(from);
        if (from->in_size >= strlen(end) &&
            strcmp(from->in + from->in_size - strlen(end), end) == 0) {
            snprintf(ret_text, TEXT_MAX, "%.*s", (int)(from->in_size - strlen(end)), from->in);
            from->in_size = 0;
            return;
        }
        node_turn_all(&node, 1);
    }
    cr_assert_fail("no answer");
}

static void ask(const char *commands, char *ret_text)
{
    node_client_send(&other, commands);
    node_client_send(&other, "\r\n");
    read_all(&other, ret_text);
}

/* ---- what is there before ------------------------------------------------------------------ */

__attribute__((format(printf, 1, 2))) static void add(const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    text_size += (size_t)vsnprintf(text + text_size, TEXT_MAX - text_size, format, arguments);
    va_end(arguments);
    cr_assert_lt(text_size, TEXT_MAX);
}

static void make_places(void)
{
    add("GEOADD a");
    for (unsigned i = 0; i < ELEMENTS; i++)
        add(" %u.%u %u.5 place:%u", i % 20, i % 7, i / 20, i);
}

static void make_list(void)
{
    add("RPUSH a");
    for (unsigned i = 0; i < ELEMENTS; i++)
        add(" element:%u:that_fills_a_block_of_a_list_sooner", i);
}

static void make_zset(void)
{
    add("ZADD a");
    for (unsigned i = 0; i < ELEMENTS; i++)
        add(" %u member:%u", i, i);
}

static void make_streams(void)
{
    for (unsigned i = 1; i <= ELEMENTS; i++)
        add("XADD a %u-1 field value\r\n", i);
    add("XADD b 1-1 field value");
}

static void make_group(void)
{
    make_streams();
    add("\r\nXGROUP CREATE a group 0");
}

static void make_pending(void)
{
    make_group();
    add("\r\nXREADGROUP GROUP group first STREAMS a >");
}

/* Elements, and for each a weight and a text elsewhere. */
static void make_table(void)
{
    add("SADD a");
    for (unsigned i = 0; i < ELEMENTS; i++)
        add(" %u", i);
    add("\r\nMSET");
    for (unsigned i = 0; i < ELEMENTS; i++)
        add(" weight:%u %u text:%u %x", i, i * 7 % 31, i, i);
}

static void make(void (*maker)(void))
{
    text_size = 0;
    add("FLUSHALL\r\n");
    maker();
    ask(text, text);
}

/* ---- in one go, and in slices -------------------------------------------------------------- */

struct row {
    void (*maker)(void);
    const char *command;
    const char *left; /* a command that tells what it leaves; NULL: all keys and values */
};

static void run_in_one_go(const struct row *row)
{
    make(row->maker);
    ask("CONFIG SET command-slice-elements 0", text);
    ask(row->command, answer);
    ask("CONFIG SET command-slice-elements 1", text);
    ask(row->left ? row->left : "DEBUG DIGEST", left);
}

static void run_in_slices(const struct row *row)
{
    make(row->maker);
    node_client_format(&client, "%s\r\n", row->command);
    for (unsigned i = 0; i < 10 && !is_suspended(); i++)
        node_turn_all(&node, 1);
    cr_assert(is_suspended(), "%s: does not pause", row->command);
    node_client_send(&other, "SET x 1\r\nDEL x\r\n");
    node_client_expect(&other, "+OK\r\n:1\r\n");
    cr_assert(is_suspended(), "%s: nobody is answered between its slices", row->command);
    read_all(&client, text);
    cr_assert_str_eq(text, answer, "%s", row->command);
    ask(row->left ? row->left : "DEBUG DIGEST", text);
    cr_assert_str_eq(text, left, "%s", row->command);
}

static void expect_rows(const struct row *rows, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        run_in_one_go(&rows[i]);
        run_in_slices(&rows[i]);
    }
}

#define EXPECT_ROWS(...)                                                                           \
    expect_rows((const struct row[]){__VA_ARGS__},                                                 \
                sizeof((const struct row[]){__VA_ARGS__}) / sizeof(struct row))

Test(slice_queries, places)
{
    EXPECT_ROWS(
        {make_places, "GEOSEARCH a FROMLONLAT 9 9 BYRADIUS 900 km", NULL},
        {make_places, "GEOSEARCH a FROMMEMBER place:17 BYBOX 4000 4000 km DESC WITHDIST", NULL},
        {make_places, "GEOSEARCH a FROMLONLAT 9 9 BYRADIUS 900 km COUNT 7 WITHCOORD WITHHASH",
         NULL},
        {make_places, "GEOSEARCH a FROMLONLAT 9 9 BYRADIUS 900 km COUNT 30 ANY", NULL},
        {make_places, "GEORADIUS a 9 9 900 km ASC", NULL},
        {make_places, "GEORADIUS_RO a 9 9 900 km ASC", NULL},
        {make_places, "GEORADIUSBYMEMBER a place:3 900 km ASC", NULL},
        {make_places, "GEORADIUSBYMEMBER_RO a place:3 900 km ASC", NULL},
        {make_places, "GEORADIUS a 9 9 900 km STORE b", NULL},
        {make_places, "GEORADIUSBYMEMBER a place:3 900 km COUNT 50 STOREDIST a", NULL},
        {make_places, "GEOSEARCHSTORE b a FROMLONLAT 9 9 BYRADIUS 900 km STOREDIST", NULL});
}

Test(slice_queries, the_first_of_several)
{
    EXPECT_ROWS({make_list, "LMPOP 2 no a LEFT COUNT 290", NULL},
                {make_list, "LMPOP 1 a RIGHT COUNT 1000", NULL},
                {make_list, "BLMPOP 0 2 no a RIGHT COUNT 290", NULL},
                {make_zset, "ZMPOP 2 no a MIN COUNT 290", NULL},
                {make_zset, "ZMPOP 1 a MAX COUNT 1000", NULL},
                {make_zset, "BZMPOP 0 2 a no MAX COUNT 290", NULL});
}

#define PENDING "XPENDING a group"
#define IDS "3-1 4-1 5-1 6-1 7-1 99-9 8-1 9-1 10-1 11-1 12-1 13-1 14-1 15-1 16-1"

Test(slice_queries, streams)
{
    EXPECT_ROWS({make_streams, "XREAD STREAMS a b 3 0", NULL},
                {make_streams, "XREAD COUNT 200 BLOCK 0 STREAMS b a 0 0", NULL},
                {make_streams, "XDEL a " IDS, NULL},
                {make_group, "XREADGROUP GROUP group first STREAMS a >", PENDING},
                {make_group, "XREADGROUP GROUP group first COUNT 100 BLOCK 0 STREAMS a >", PENDING},
                {make_pending, "XREADGROUP GROUP group first COUNT 100 STREAMS a 9", PENDING},
                {make_pending, "XACK a group " IDS, PENDING},
                {make_pending, "XCLAIM a group second 0 " IDS, PENDING},
                {make_group, "XCLAIM a group second 0 " IDS " JUSTID FORCE", PENDING});
}

/* SORT looks at keys that it does not name: others may read whatever they like between its slices,
 * and change nothing. */
static void expect_sort_is_read_beside(void)
{
    const struct row row = {make_table, "SORT a BY weight:* GET text:* GET # LIMIT 10 100", NULL};
    struct node_client writer;

    run_in_one_go(&row);
    make(row.maker);
    node_client_open(&writer, &node, 0);
    node_client_format(&client, "%s\r\n", row.command);
    for (unsigned i = 0; i < 10 && !is_suspended(); i++)
        node_turn_all(&node, 1);
    cr_assert(is_suspended(), "it does not pause");
    node_client_send(&writer, "SET weight:3 1000\r\n");
    node_client_send(&other, "GET weight:1\r\nGET weight:2\r\nSCARD a\r\nMGET text:1 text:2\r\n"
                             "SUNION a b c\r\nDBSIZE\r\n");
    node_client_expect(&other, "$1\r\n7\r\n$2\r\n14\r\n:300\r\n*2\r\n$1\r\n1\r\n$1\r\n2\r\n");
    node_client_expect(&other, "*300\r\n");
    cr_assert(is_suspended(), "nobody reads between its slices");
    node_client_read(&writer);
    cr_assert_eq(writer.in_size, 0, "%s", writer.in);
    read_all(&client, text);
    cr_assert_str_eq(text, answer);
    node_client_expect(&writer, "+OK\r\n");
    read_all(&other, text);
    cr_assert_not_null(strstr(text, ":601\r\n"));
    node_client_close(&writer);
}

/* With STORE it changes one of them: nobody reads, but who wants no keys is answered. */
static void expect_sort_stores(void)
{
    const struct row row = {make_table, "SORT a BY weight:* GET text:* STORE b", NULL};
    struct node_client reader;

    run_in_one_go(&row);
    make(row.maker);
    node_client_open(&reader, &node, 0);
    node_client_format(&client, "%s\r\n", row.command);
    for (unsigned i = 0; i < 10 && !is_suspended(); i++)
        node_turn_all(&node, 1);
    cr_assert(is_suspended(), "it does not pause");
    node_client_send(&reader, "LLEN b\r\n");
    node_client_send(&other, "ECHO x\r\n");
    node_client_expect(&other, "$1\r\nx\r\n");
    cr_assert(is_suspended(), "nobody is answered between its slices");
    node_client_read(&reader);
    cr_assert_eq(reader.in_size, 0, "%s", reader.in);
    read_all(&client, text);
    cr_assert_str_eq(text, answer);
    node_client_expect(&reader, ":300\r\n");
    ask("DEBUG DIGEST", text);
    cr_assert_str_eq(text, left);
    node_client_close(&reader);
}

Test(slice_queries, sort)
{
    expect_sort_is_read_beside();
    expect_sort_stores();
}

Test(slice_queries, sort_over_cores, .init = setup_two)
{
    expect_sort_is_read_beside();
    expect_sort_stores();
}

/* ---- after a wait -------------------------------------------------------------------------- */

static void expect_begins(struct node_client *from, const char *begin)
{
    read_all(from, text);
    cr_assert_eq(strncmp(text, begin, strlen(begin)), 0, "%.100s", text);
}

/* A list that is there all at once ends the wait of `client`, which pauses; who came later gets
 * what is left, and nobody takes anything from the list meanwhile.
 *
 * keys       that `client` waits for, with their number; the last one comes
 */
static void expect_turns(const char *keys)
{
    const char *key = strrchr(keys, ' ') + 1;
    struct node_client later;
    struct node_client last;

    make(make_list);
    node_client_open(&later, &node, 0);
    node_client_open(&last, &node, 0);
    node_client_format(&client, "BLMPOP 0 %s LEFT COUNT 298\r\n", keys);
    node_turn_all(&node, 20);
    node_client_format(&later, "BLPOP %s 0\r\n", key);
    node_turn_all(&node, 20);
    node_client_format(&other, "RENAME a %s\r\n", key);
    node_client_expect(&other, "+OK\r\n");
    for (unsigned i = 0; i < 20 && !is_suspended(); i++)
        node_turn_all(&node, 1);
    cr_assert(is_suspended(), "it does not pause");
    node_client_send(&other, "SET x 1\r\n");
    node_client_expect(&other, "+OK\r\n");
    node_client_format(&last, "LPOP %s\r\n", key);
    node_turn_all(&node, 2);
    cr_assert(is_suspended(), "nobody is answered between its slices");
    node_client_read(&later);
    cr_assert_eq(later.in_size, 0);
    expect_begins(&client, "*2\r\n$");
    cr_assert_not_null(strstr(text, "*298\r\n$45\r\nelement:0:"), "%.100s", text);
    read_all(&later, text);
    read_all(&last, answer);
    cr_assert(strstr(text, "element:298:") || strstr(answer, "element:298:"));
    cr_assert(strstr(text, "element:299:") || strstr(answer, "element:299:"));
    ask("DBSIZE", text);
    cr_assert_str_eq(text, ":1\r\n", "%s", text); /* x */
    node_client_close(&later);
    node_client_close(&last);
}

Test(slice_queries, who_has_waited_pauses)
{
    expect_turns("1 b");
    expect_turns("2 c b");
}

/* On another core, and over both. */
Test(slice_queries, who_has_waited_on_other_cores_pauses, .init = setup_two)
{
    char here[16];
    char there[16];
    char keys[64];

    node_key(&node, 0, 0, here);
    node_key(&node, 1, 0, there);
    snprintf(keys, sizeof(keys), "1 %s", there);
    expect_turns(keys);
    snprintf(keys, sizeof(keys), "2 %s %s", here, there);
    expect_turns(keys);
    snprintf(keys, sizeof(keys), "2 %s %s", there, here);
    expect_turns(keys);
}
