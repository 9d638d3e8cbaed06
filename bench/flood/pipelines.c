/* See pipelines.h. */
#include "bench/flood/pipelines.h"

#include <err.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "bench/load/key.h"
#include "core/alloc.h"
#include "core/text.h"

#define KEY_SIZE 16
#define COMMAND_KEYS_MAX 1000
#define DRAWS_PER_KEY 3 /* so a uniform load touches 95 % of the keys */
#define SAMPLE_EVERY 61 /* pipelines; a prime, so that it meets all connections */
#define SHOWN_SIZE 80   /* of a wrong reply */

enum verb { VERB_GET, VERB_SET, VERB_MGET, VERB_MSET, VERB_EXISTS, VERBS_COUNT };

static const char *const verb_names[VERBS_COUNT] = {"GET", "SET", "MGET", "MSET", "EXISTS"};

struct command {
    enum verb verb;
    uint32_t keys_count;
};

/* ---- encoding -------------------------------------------------------------------------------- */

static void add_number(struct gf_buf *buf, const char *kind, uint64_t number)
{
    char digits[GF_I64_TEXT_MAX];

    gf_buf_add_text(buf, kind);
    gf_buf_add(buf, gf_bytes_of_u64(digits, number));
    gf_buf_add_text(buf, "\r\n");
}

static void add_bulk(struct gf_buf *buf, const char *text, size_t size)
{
    add_number(buf, "$", size);
    gf_buf_add(buf, (struct gf_bytes){text, size});
    gf_buf_add_text(buf, "\r\n");
}

static bool verb_writes(enum verb verb)
{
    return verb == VERB_SET || verb == VERB_MSET;
}

/* Its keys must follow. */
static void prepared_add_command(struct gf_prepared *prepared, struct command command)
{
    const char *name = verb_names[command.verb];
    bool writes = verb_writes(command.verb);

    add_number(&prepared->requests, "*", 1 + command.keys_count * (writes ? 2 : 1));
    add_bulk(&prepared->requests, name, strlen(name));
    if (writes)
        gf_buf_add_text(&prepared->replies, "+OK\r\n");
    else if (command.verb != VERB_GET)
        add_number(&prepared->replies, command.verb == VERB_MGET ? "*" : ":", command.keys_count);
    prepared->commands_count++;
}

static void prepared_add_key(struct gf_prepared *prepared, enum verb verb, uint64_t number)
{
    char value[2 * KEY_SIZE] = "key:000000000000";

    for (size_t i = KEY_SIZE - 1; number > 0; i--, number /= 10)
        value[i] = (char)('0' + number % 10);
    memcpy(value + KEY_SIZE, value, KEY_SIZE);
    add_bulk(&prepared->requests, value, KEY_SIZE);
    if (verb != VERB_EXISTS)
        add_bulk(verb_writes(verb) ? &prepared->requests : &prepared->replies, value,
                 sizeof(value));
    prepared->keys_count++;
}

/* The replies so far become the elements of EXEC's. */
static void prepared_wrap_in_multi(struct gf_prepared *prepared)
{
    struct gf_prepared inner = *prepared;

    prepared->requests = prepared->replies = (struct gf_buf){0};
    gf_buf_add_text(&prepared->requests, "*1\r\n$5\r\nMULTI\r\n");
    gf_buf_add(&prepared->requests, gf_buf_bytes(&inner.requests));
    gf_buf_add_text(&prepared->requests, "*1\r\n$4\r\nEXEC\r\n");
    gf_buf_add_text(&prepared->replies, "+OK\r\n");
    for (uint32_t i = 0; i < inner.commands_count; i++)
        gf_buf_add_text(&prepared->replies, "+QUEUED\r\n");
    add_number(&prepared->replies, "*", inner.commands_count);
    gf_buf_add(&prepared->replies, gf_buf_bytes(&inner.replies));
    gf_buf_deinit(&inner.requests);
    gf_buf_deinit(&inner.replies);
}

static void prepared_deinit(struct gf_prepared *prepared)
{
    gf_buf_deinit(&prepared->requests);
    gf_buf_deinit(&prepared->replies);
}

/* ---- drawing --------------------------------------------------------------------------------- */

struct source {
    const struct gf_flood_options *options;
    const char *next; /* in options->commands */
    struct gf_key_source keys;
    struct gf_dice dice;
    uint32_t *numbers; /* of the keys, by what `keys` draws; owned */
};

/* Returns how many numbers the file has. */
static uint32_t source_read_numbers(struct source *source)
{
    const struct gf_flood_options *options = source->options;
    FILE *file = fopen(options->key_file, "r");
    char line[GF_I64_TEXT_MAX + 2];
    uint32_t count = 0;

    if (!file)
        err(EXIT_FAILURE, "--key-file %s", options->key_file);
    while (fgets(line, sizeof(line), file)) {
        int64_t number;

        if (!gf_bytes_parse_i64((struct gf_bytes){line, strcspn(line, "\n")}, &number) ||
            number < 0 || number >= options->keys || count == options->keys)
            errx(EXIT_FAILURE, "--key-file wants at most --keys numbers, each below --keys");
        source->numbers[count++] = (uint32_t)number;
    }
    fclose(file);
    if (count == 0)
        errx(EXIT_FAILURE, "--key-file has no numbers");
    return count;
}

static void source_init(struct source *source, const struct gf_flood_options *options)
{
    uint32_t count = options->keys;

    *source = (struct source){.options = options, .next = options->commands, .dice = {1}};
    source->numbers = gf_alloc_zero(GF_MEMORY_OTHER, count * sizeof(*source->numbers));
    for (uint32_t i = 0; i < count; i++)
        source->numbers[i] = i;
    if (options->key_file)
        count = source_read_numbers(source);
    gf_key_source_init(&source->keys, count, options->zipf_percent / 100.0);
}

/* Parses "name" or "name:keys", up to a comma. */
static struct command command_parse(const char *text)
{
    struct gf_bytes word = {text, strcspn(text, ",")};
    struct gf_bytes name = {text, strcspn(text, ",:")};
    enum verb verb = VERB_GET;
    int64_t count = 1;

    while (verb < VERBS_COUNT && !gf_bytes_is(name, verb_names[verb]))
        verb++;
    if (name.size < word.size && !gf_bytes_parse_i64(gf_text_skip(word, name.size + 1), &count))
        count = 0;
    if (verb == VERBS_COUNT || count < 1 || count > (verb <= VERB_SET ? 1 : COMMAND_KEYS_MAX))
        errx(EXIT_FAILURE, "--commands: cannot send '%.*s'; try --help", (int)word.size, text);
    return (struct command){verb, (uint32_t)count};
}

static void prepared_draw_command(struct gf_prepared *prepared, struct source *source)
{
    struct command command = command_parse(source->next);
    const char *comma = strchr(source->next, ',');

    source->next = comma ? comma + 1 : source->options->commands;
    if ((command.verb == VERB_GET || command.verb == VERB_MGET) &&
        gf_dice_next(&source->dice) % 100 < source->options->writes_percent)
        command.verb = command.verb == VERB_GET ? VERB_SET : VERB_MSET;
    prepared_add_command(prepared, command);
    for (uint32_t i = 0; i < command.keys_count; i++)
        prepared_add_key(prepared, command.verb,
                         source->numbers[gf_key_source_next(&source->keys, &source->dice)]);
}

void gf_pipelines_init(struct gf_pipelines *pipelines, const struct gf_flood_options *options)
{
    struct source source;
    size_t draws = (size_t)DRAWS_PER_KEY * options->keys;
    size_t count_max = draws / options->depth + 1;

    *pipelines = (struct gf_pipelines){0};
    if (options->first) {
        gf_text_format(&pipelines->first.requests, "%s\r\n", options->first);
        gf_buf_add_text(&pipelines->first.replies, "+OK\r\n");
    }
    for (uint32_t key = 0; key < options->keys; key++) {
        prepared_add_command(&pipelines->fill, (struct command){VERB_SET, 1});
        prepared_add_key(&pipelines->fill, VERB_SET, key);
    }
    source_init(&source, options);
    pipelines->items = gf_alloc_zero(GF_MEMORY_OTHER, count_max * sizeof(*pipelines->items));
    for (size_t drawn = 0; drawn < draws; pipelines->count++) {
        struct gf_prepared *prepared = &pipelines->items[pipelines->count];

        GF_ASSERT(pipelines->count < count_max);
        while (prepared->commands_count < options->depth)
            prepared_draw_command(prepared, &source);
        if (options->multi)
            prepared_wrap_in_multi(prepared);
        drawn += prepared->keys_count;
    }
    gf_free(GF_MEMORY_OTHER, source.numbers);
}

void gf_pipelines_deinit(struct gf_pipelines *pipelines)
{
    prepared_deinit(&pipelines->first);
    prepared_deinit(&pipelines->fill);
    for (uint32_t i = 0; i < pipelines->count; i++)
        prepared_deinit(&pipelines->items[i]);
    gf_free(GF_MEMORY_OTHER, pipelines->items);
}

/* ---- a run ----------------------------------------------------------------------------------- */

void gf_flood_tally_print(const struct gf_flood_tally *tally, uint64_t took_ns)
{
    printf("{\"commands\": %" PRIu64 ", \"keys\": %" PRIu64 ", \"rate\": %.1f}\n",
           tally->commands_count, tally->keys_count,
           (double)tally->commands_count * 1e9 / (double)took_ns);
}

struct gf_flight gf_flight_begin(const struct gf_prepared *prepared, struct gf_flood_tally *tally)
{
    tally->commands_count += prepared->commands_count;
    tally->keys_count += prepared->keys_count;
    return (struct gf_flight){
        .unsent = gf_buf_bytes(&prepared->requests),
        .owed = gf_buf_bytes(&prepared->replies),
        .is_sampled = tally->pipelines_count++ % SAMPLE_EVERY == 0,
    };
}

static _Noreturn void fail_at_difference(struct gf_bytes got, struct gf_bytes owed)
{
    size_t same = 0;

    while (got.data[same] == owed.data[same])
        same++;
    got = gf_text_head(gf_text_skip(got, same), SHOWN_SIZE);
    owed = gf_text_head(gf_text_skip(owed, same), SHOWN_SIZE);
    errx(EXIT_FAILURE, "a wrong reply:\n%.*s\nin place of:\n%.*s", (int)got.size, got.data,
         (int)owed.size, owed.data);
}

void gf_flight_receive(struct gf_flight *flight, struct gf_bytes replies)
{
    size_t size = gf_text_head(flight->owed, replies.size).size;

    if (flight->is_sampled && memcmp(replies.data, flight->owed.data, size) != 0)
        fail_at_difference(replies, flight->owed);
    if (replies.size > size)
        errx(EXIT_FAILURE, "the replies to a pipeline are too long");
    flight->owed = gf_text_skip(flight->owed, size);
}
