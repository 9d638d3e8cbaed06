/* The rounds of modules/search/engine.h in one thread. The host asserts its rules. */
#include "support/query_fixture.h"

#include <stdio.h>

#include "core/alloc.h"
#include "core/hash.h"
#include "core/text.h"
#include "modules/index/index.h"
#include "protocol/reply.h"

#define WORDS_MAX 512
#define KEY_SIZE_MAX 64

/* Each word has a block of its own size, so that a sanitizer sees a read beyond it. */
struct line {
    struct gf_bytes words[WORDS_MAX];
    char *blocks[WORDS_MAX];
    uint32_t count;
    char separator; /* see query_fixture */
};

static void line_add(struct line *line, struct gf_bytes text)
{
    do {
        struct gf_bytes word = gf_text_cut(&text, (char)(line->separator ? line->separator : ','));
        char *block = gf_alloc(GF_MEMORY_OTHER, word.size);

        for (size_t i = 0; i < word.size; i++)
            block[i] = (char)(word.data[i] == '^' && !line->separator ? ',' : word.data[i]);
        line->blocks[line->count] = block;
        line->words[line->count++] = (struct gf_bytes){block, word.size};
    } while (text.size > 0 && line->count < WORDS_MAX);
}

static void line_deinit(struct line *line)
{
    for (uint32_t i = 0; i < line->count; i++)
        gf_free(GF_MEMORY_OTHER, line->blocks[i]);
}

static const struct gf_object *value_find(struct query_fixture *fixture, struct gf_bytes key)
{
    char text[KEY_SIZE_MAX];

    (void)snprintf(text, sizeof(text), "%.*s", GF_WORK_QUOTE(key));
    return exec_find(&fixture->exec, text);
}

void query_fixture_init(struct query_fixture *fixture, uint32_t parts_count, const char *definition)
{
    char error[GF_SCHEMA_ERROR_SIZE];
    struct line line = {0};

    *fixture =
        (struct query_fixture){.budget = gf_budget_unlimited(NULL), .parts_count = parts_count};
    exec_fixture_init(&fixture->exec);
    line_add(&line, gf_bytes_of(definition));
    fixture->schema = gf_schema_create(line.words, line.count, error);
    GF_ASSERT(fixture->schema);
    for (uint32_t i = 0; i < parts_count; i++)
        fixture->parts[i] = gf_index_create(fixture->schema, i);
    line_deinit(&line);
}

void query_fixture_deinit(struct query_fixture *fixture)
{
    for (uint32_t i = 0; i < fixture->parts_count; i++)
        gf_index_destroy(fixture->parts[i], NULL);
    gf_schema_release(fixture->schema);
    gf_buf_deinit(&fixture->reply);
    exec_fixture_deinit(&fixture->exec);
}

void query_put(struct query_fixture *fixture, const char *text)
{
    struct gf_budget budget = gf_budget_unlimited(NULL);
    struct gf_extract extract = {0};
    struct line line = {0};
    struct gf_index *part;
    struct gf_bytes key;
    bool is_indexed;

    line_add(&line, GF_BYTES("HSET"));
    line_add(&line, gf_bytes_of(text));
    exec_run_words(&fixture->exec, line.words, line.count, NULL);
    key = line.words[1];
    part = fixture->parts[(uint8_t)key.data[key.size - 1] % fixture->parts_count];
    is_indexed = gf_extract_read(&extract, fixture->schema, value_find(fixture, key), 0, &budget) &&
                 !extract.failure && gf_index_put(part, key, 0, &extract, &budget);
    GF_ASSERT(is_indexed);
    while (gf_index_tend(part, NULL))
        continue;
    gf_extract_deinit(&extract);
    line_deinit(&line);
}

/* ---- the host ------------------------------------------------------------------------------ */

struct host {
    struct gf_search_host callbacks;
    struct query_fixture *fixture;
    bool is_busy; /* the index is entered, or a key is open */
};

static struct gf_index *host_enter(struct gf_search_host *callbacks)
{
    struct host *host = (struct host *)callbacks;

    GF_ASSERT(!host->is_busy);
    host->is_busy = true;
    return host->fixture->parts[callbacks->part];
}

static void host_release(struct gf_search_host *callbacks)
{
    struct host *host = (struct host *)callbacks;

    GF_ASSERT(host->is_busy);
    host->is_busy = false;
}

static bool host_may_read(struct gf_search_host *callbacks, struct gf_bytes key)
{
    return !gf_text_take(&key, ((struct host *)callbacks)->fixture->hidden);
}

static bool host_is_stale(struct gf_search_host *callbacks)
{
    return ((struct host *)callbacks)->fixture->is_stale;
}

static const struct gf_object *host_open(struct gf_search_host *callbacks, struct gf_bytes key)
{
    struct host *host = (struct host *)callbacks;
    const struct gf_object *object = value_find(host->fixture, key);

    GF_ASSERT(!host->is_busy);
    GF_ASSERT(!host->fixture->hidden || host_may_read(callbacks, key));
    host->fixture->loads++;
    host->is_busy = object != NULL;
    return object;
}

/* ---- the rounds ---------------------------------------------------------------------------- */

struct run {
    struct query_fixture *fixture;
    const struct gf_search_engine *engine;
    struct gf_search_plan *plan;
    struct gf_buf question, answers[QUERY_PARTS_MAX];
};

static void part_ask(struct run *run, uint32_t part)
{
    struct gf_work work = {.budget = run->fixture->budget};
    struct gf_search_plan *plan = run->engine->parse(&work, &run->plan->request);
    struct host host = {
        .callbacks = {.part = part,
                      .may_have_changed = host_is_stale,
                      .enter = host_enter,
                      .leave = host_release,
                      .may_read = run->fixture->hidden ? host_may_read : NULL,
                      .open = host_open,
                      .close = host_release},
        .fixture = run->fixture,
    };

    GF_ASSERT(plan);
    if (run->fixture->hidden)
        host.callbacks.rights = gf_hash64(run->fixture->hidden, strlen(run->fixture->hidden), 0);
    gf_buf_deinit(&run->answers[part]);
    if (!run->engine->answer(plan, &host.callbacks, gf_buf_bytes(&run->question),
                             &run->answers[part]))
        gf_work_fail(run->plan->work, "%s", gf_work_error(&work));
    GF_ASSERT(!host.is_busy);
    run->engine->destroy(plan);
    gf_work_deinit(&work);
}

static bool round_run(struct run *run)
{
    struct query_fixture *fixture = run->fixture;
    struct gf_bytes answers[QUERY_PARTS_MAX];

    fixture->rounds++;
    if (fixture->damage)
        fixture->damage(fixture, &run->question);
    for (uint32_t i = 0; i < fixture->parts_count; i++) {
        part_ask(run, i);
        if (fixture->damage)
            fixture->damage(fixture, &run->answers[i]);
        answers[i] = gf_buf_bytes(&run->answers[i]);
    }
    gf_buf_deinit(&run->question);
    return gf_work_ok(run->plan->work) &&
           run->engine->merge(run->plan, answers, &run->question) == GF_SEARCH_ASK_AGAIN;
}

static void reply_keep(const struct run *run)
{
    struct gf_chain chain = {0};
    struct gf_reply reply;

    gf_reply_init(&reply, &chain, run->fixture->exec.resp);
    run->engine->reply(run->plan, &reply);
    gf_reply_end(&reply);
    gf_chain_seal(&chain);
    for (const struct gf_chunk *chunk = chain.first; chunk; chunk = chunk->next)
        gf_buf_add(&run->fixture->reply, gf_chunk_bytes(chunk));
    gf_chain_clear(&chain);
}

static void rounds_run(struct run *run)
{
    if (run->fixture->ask)
        run->fixture->ask(run->fixture->context, run->plan, &run->question);
    while (round_run(run))
        continue;
    if (gf_work_ok(run->plan->work))
        reply_keep(run);
    run->engine->destroy(run->plan);
    gf_buf_deinit(&run->question);
    for (uint32_t i = 0; i < QUERY_PARTS_MAX; i++)
        gf_buf_deinit(&run->answers[i]);
}

const char *query_run(struct query_fixture *fixture, const struct gf_search_engine *engine,
                      struct gf_bytes text)
{
    struct run run = {.fixture = fixture, .engine = engine};
    struct gf_work work = {.budget = fixture->budget};
    struct line line = {0};

    line_add(&line, GF_BYTES("command,index"));
    line.separator = fixture->separator;
    line_add(&line, text);
    fixture->reply.size = fixture->rounds = fixture->loads = 0;
    run.plan =
        engine->parse(&work, &(struct gf_search_request){.words = line.words,
                                                         .words_count = line.count,
                                                         .schema = fixture->schema,
                                                         .synonyms = fixture->synonyms,
                                                         .parts_count = fixture->parts_count});
    if (run.plan)
        rounds_run(&run);
    if (fixture->reply.size == 0)
        gf_buf_add_text(&fixture->reply, gf_work_error(&work));
    gf_buf_add(&fixture->reply, GF_BYTES("\0"));
    gf_work_deinit(&work);
    line_deinit(&line);
    return fixture->reply.data;
}
