/* Both ends of TS._PEEK. See peek.h. */
#include "modules/series/peek.h"

#include "core/alloc.h"
#include "modules/series/compaction.h"
#include "modules/series/options.h"
#include "modules/series/reader.h"
#include "modules/series/wire.h"

#define PEEK_WORDS 3u

/* ---- where the series is --------------------------------------------------------------------- */

static void run_save(struct gf_saver *saver, struct gf_period period, uint64_t count, uint64_t size)
{
    gf_save_u64(saver, (uint64_t)period.from);
    gf_save_u64(saver, (uint64_t)period.to);
    gf_save_u64(saver, count);
    gf_save_u64(saver, size);
}

/* The tail counts as a block. So does the nothing of an empty series, as in Redis. */
void gf_series_facts_save(const struct gf_series *series, bool has_blocks, struct gf_saver *saver)
{
    int64_t floor_ms = gf_series_floor_ms(series),
            last_ms = gf_time_max(gf_series_last_ms(series), 0);
    bool has_tail = series->tail_count > 0 || series->blocks_count == 0;
    struct gf_series_reader reader;
    struct gf_tally hidden = {0};
    struct gf_sample first = {0};

    gf_series_reader_init(&reader, series, NULL, 0, saver->pace);
    gf_series_tally(&reader, (struct gf_period){0, floor_ms - 1}, false, &hidden);
    (void)gf_series_seek(&reader, (struct gf_period){floor_ms, INT64_MAX}, false, &first);
    gf_save_u64(saver, series->packed_count + series->tail_count - hidden.count - hidden.nan_count);
    gf_save_u64(saver, gf_series_memory(series));
    gf_save_u64(saver, (uint64_t)first.time_ms);
    gf_save_u64(saver, (uint64_t)last_ms);
    gf_save_u64(saver, series->blocks_count + has_tail);
    for (uint32_t i = 0; has_blocks && i < series->blocks_count; i++)
        run_save(saver, series->blocks[i]->period, series->blocks[i]->count,
                 series->blocks[i]->size);
    if (has_blocks && has_tail)
        run_save(saver,
                 (struct gf_period){series->tail_count ? series->tail[0].time_ms : 0, last_ms},
                 series->tail_count, series->tail_capacity * sizeof(*series->tail));
}

static void touched_save(const struct gf_exec *x, const struct gf_series *series,
                         struct gf_bytes time, struct gf_saver *saver)
{
    int64_t time_ms;

    if (gf_series_time_parse(time, x->now_ms, &time_ms))
        time_ms = -1;
    for (uint32_t i = 0; i < gf_series_rules_count(&series->head); i++) {
        if (gf_compaction_is_touched(&series->head.links->rules[i], time_ms))
            gf_save_bytes(saver, series->head.links->rules[i].key);
    }
}

static void latest_save(const struct gf_series *series, struct gf_bytes target,
                        struct gf_saver *saver)
{
    const struct gf_series_rule *rule = gf_series_link_find(&series->head, false, target);
    struct gf_sample sample;

    if (rule && gf_compaction_latest(series, rule, saver->pace, &sample))
        gf_chain_append(saver->chain, (struct gf_bytes){(const char *)&sample, sizeof(sample)});
}

static bool rows_save(const struct gf_series *series, struct gf_bytes saved, struct gf_saver *saver)
{
    struct gf_loader loader = gf_series_loader(saved);
    struct gf_series_rows rows = {0};
    struct gf_range range;
    bool has_rows = gf_range_load(&range, &loader) &&
                    gf_range_run(&range, series, gf_series_floor_ms(series), saver->pace, &rows);

    if (has_rows)
        gf_pace_append(saver->pace, saver->chain, gf_buf_bytes(&rows.cells));
    gf_buf_deinit(&rows.cells);
    return has_rows;
}

static bool answer_save(struct gf_exec *x, const struct gf_series *series, char question,
                        struct gf_bytes operand, struct gf_chain *answer)
{
    struct gf_saver saver = {.chain = answer, .pace = &x->pace};
    bool is_target = gf_series_is_target(&series->head);

    if (question == GF_PEEK_LINK && gf_series_link_find(&series->head, is_target, operand))
        gf_chain_append(answer, (struct gf_bytes){&(char){is_target}, 1});
    if (question == GF_PEEK_HEAD || question == GF_PEEK_FACTS)
        gf_series_head_save(&series->head, &saver);
    if (question == GF_PEEK_FACTS)
        gf_series_facts_save(series, operand.size > 0, &saver);
    if (question == GF_PEEK_TOUCHED)
        touched_save(x, series, operand, &saver);
    if (question == GF_PEEK_LATEST)
        latest_save(series, operand, &saver);
    return question != GF_PEEK_ROWS || rows_save(series, operand, &saver);
}

/* Only what a client has asked for is a use of the key. */
static void peek_answer(struct gf_exec *x)
{
    struct gf_place place = gf_place_next(x);
    struct gf_bytes word = gf_args_next(x->args), operand = gf_args_next(x->args);
    char question = word.size > 0 ? word.data[0] : GF_PEEK_HEAD;
    const struct gf_object *object =
        question == GF_PEEK_ROWS || question == GF_PEEK_FACTS
            ? gf_place_find(x, &place)
            : gf_keyspace_peek(place.keyspace, place.hash, place.key, x->now_ms);
    char status = !object ? GF_PEEK_MISSING : GF_PEEK_WRONG_TYPE;
    struct gf_chain answer = {0};

    gf_chain_append(&answer, (struct gf_bytes){&(char){GF_PEEK_FOUND}, 1});
    if (gf_series_of(object))
        status = answer_save(x, gf_series_of(object), question, operand, &answer)
                     ? GF_PEEK_FOUND
                     : GF_PEEK_TOO_LARGE;
    if (status == GF_PEEK_FOUND)
        gf_reply_bulk_chain(x->reply, &answer);
    else
        gf_reply_bulk(x->reply, (struct gf_bytes){&status, 1});
    gf_chain_clear(&answer);
}

static void peek(struct gf_exec *x)
{
    if (gf_args_left(x->args) % PEEK_WORDS != 0) {
        gf_reply_error_text(x->reply, GF_SERIES_BAD_WORDS);
        return;
    }
    gf_reply_array(x->reply, gf_args_left(x->args) / PEEK_WORDS);
    while (gf_args_left(x->args) > 0) {
        peek_answer(x);
        gf_exec_pause(x, 1);
    }
}

/* ---- where the question is asked ------------------------------------------------------------- */

void gf_peeks_add(struct gf_peeks *peeks, struct gf_bytes key, enum gf_peek_question question,
                  struct gf_bytes operand)
{
    struct gf_peek it = {.key = key, .operand = operand, .question = (char)question};

    gf_buf_add(&peeks->all, (struct gf_bytes){(const char *)&it, sizeof(it)});
}

static struct gf_bytes peeks_call(const struct gf_peeks *peeks, struct gf_calls *calls)
{
    size_t count = 1 + PEEK_WORDS * gf_peeks_count(peeks);
    struct gf_bytes *words = gf_alloc(GF_MEMORY_OTHER, count * sizeof(*words));
    struct gf_bytes *at = words, reply;

    *at++ = GF_BYTES("TS._PEEK");
    for (size_t i = 0; i < gf_peeks_count(peeks); i++) {
        *at++ = gf_peeks_at(peeks, i)->key;
        *at++ = (struct gf_bytes){&gf_peeks_at(peeks, i)->question, 1};
        *at++ = gf_peeks_at(peeks, i)->operand;
    }
    reply = calls->call(calls, words, (uint32_t)count);
    gf_free(GF_MEMORY_OTHER, words);
    return reply;
}

bool gf_peeks_ask(struct gf_peeks *peeks, struct gf_calls *calls)
{
    struct gf_bytes rest;

    if (gf_peeks_count(peeks) == 0)
        return true;
    rest = peeks_call(peeks, calls);
    if (!gf_calls_check(calls, rest))
        return false;
    if (gf_buf_try_reserve(&peeks->reply, rest.size) != GF_OK) {
        gf_reply_error(calls->exec.reply, GF_MSG_OOM);
        return false;
    }
    gf_pace_copy(&calls->exec.pace, peeks->reply.data, rest);
    rest.data = peeks->reply.data;
    for (size_t i = 0; i < gf_peeks_count(peeks); i++) {
        struct gf_peek *it = gf_peeks_at(peeks, i);

        if (!gf_calls_next(&rest, &it->answer) || it->answer.size == 0) {
            gf_reply_error(calls->exec.reply, GF_MSG_OOM);
            return false;
        }
        it->status = (uint8_t)it->answer.data[0];
        it->answer = gf_text_skip(it->answer, 1);
    }
    return true;
}

void gf_peeks_deinit(struct gf_peeks *peeks)
{
    gf_buf_deinit(&peeks->all);
    gf_buf_deinit(&peeks->reply);
}

bool gf_peek_is_found(struct gf_exec *x, const struct gf_peek *it)
{
    if (it->status == GF_PEEK_WRONG_TYPE)
        gf_reply_error(x->reply, GF_MSG_WRONGTYPE);
    else if (it->status != GF_PEEK_FOUND)
        gf_reply_error_text(x->reply, it->status == GF_PEEK_MISSING ? GF_SERIES_NO_KEY
                                                                    : GF_SERIES_TOO_MANY_ROWS);
    return it->status == GF_PEEK_FOUND;
}

bool gf_peek_head(struct gf_exec *x, const struct gf_peek *it, struct gf_series_head *ret_head)
{
    struct gf_loader loader = gf_series_loader(it->answer);

    if (!gf_peek_is_found(x, it))
        return false;
    if (gf_series_head_load(ret_head, &loader))
        return true;
    gf_reply_error(x->reply, GF_MSG_OOM);
    return false;
}

/* clang-format off */
static const struct gf_command commands[] = {
    {
        .name = "TS._PEEK", .run = peek, .flags = GF_READ | GF_SLICED | GF_DISABLED,
        .more_flags = GF_INTERNAL, .arity = -4, GF_SERIES_ROW, .merge = GF_MERGE_KEYS,
        .key_first = 1, .key_last = -1, .key_step = PEEK_WORDS,
        .key_flags = GF_KEY_RO | GF_KEY_ACCESS, .complexity = "Depends on the questions",
        .summary = "Answers the questions of another command about time series.",
    },
};
/* clang-format on */

const struct gf_module gf_series_peek_module = {
    .abi = GF_MODULE_ABI,
    .name = "series_peek",
    .commands = commands,
    .commands_count = GF_COUNT(commands),
};
