/* A schema in the first line, and a document in each other one: JSON, or the words of HSET.
 *
 * Each document is put with its first allocation failing, then its second, and so on. The index
 * must be valid each time, and hold nothing once its documents are gone.
 */
#include "core/alloc.h"
#include "fuzz/fuzz.h"
#include "modules/index/index_fixture.h"

#define KEYS "abcde" /* its suffixes */
#define FAILURES_MAX 40

const struct gf_bytes fuzz_seeds[] = {
    GF_BYTES(
        "i PREFIX 1 a STOPWORDS 1 of SCORE_FIELD n SCHEMA t TEXT WEIGHT 2 SORTABLE t AS g TAG "
        "SEPARATOR , INDEXEMPTY n NUMERIC p GEO\nt Running,of,extraordinarily,\xc3\x84 n 1\n"
        "t running,runs n 2 p 1,2\nt running\nt running,a\\-b,\nt running n -0\nt runs n 5\nn x"),
    GF_BYTES("i SKIPINITIALSCAN LANGUAGE_FIELD l NOHL "
             "SCHEMA t TEXT v VECTOR HNSW 8 TYPE INT8 DIM 2 "
             "DISTANCE_METRIC COSINE M 2 INDEXMISSING\nv ab t katzen l german\nv cd t katzen\nv e"),
    GF_BYTES("i ON JSON SCORE_FIELD $.s SCHEMA $..t AS t TEXT $.g[*] TAG SORTABLE $.n NUMERIC "
             "$.p GEO $.v VECTOR FLAT 6 TYPE FLOAT16 DIM 2 DISTANCE_METRIC IP\n"
             "{\"t\":[\"cats ran\",null],\"g\":[true,\"X\"],\"n\":[1,2,1],\"v\":[1,2],\"s\":0.5}\n"
             "{\"p\":[\"1 2\"],\"n\":[3,4]}\n{\"n\":[1,2]}\n{\"n\":[5,6]}\n{\"v\":[[1,2],[3,4]]}\n"
             "{\"t\":\"cats\",\"a\":{\"t\":\"dogs\"},\"n\":7}"),
    {0},
};

static int64_t allocations_left = INT64_MAX;

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names */
void *__real_gf_realloc_try(enum gf_memory_kind kind, void *block, size_t size);
void *__wrap_gf_realloc_try(enum gf_memory_kind kind, void *block, size_t size);

void *__wrap_gf_realloc_try(enum gf_memory_kind kind, void *block, size_t size)
{
    return allocations_left-- > 0 ? __real_gf_realloc_try(kind, block, size) : NULL;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

static const struct gf_object *object_of(struct exec_fixture *exec, bool is_json,
                                         struct gf_bytes line)
{
    struct gf_bytes words[2 + FIXTURE_WORDS_MAX] = {gf_bytes_of(is_json ? "JSON.SET" : "HSET"),
                                                    GF_BYTES("k"), GF_BYTES("$"), line};

    exec_run(exec, "DEL k");
    exec_run_words(exec, words, is_json ? 4 : 2 + fixture_split(line, words + 2), NULL);
    if (line.size % 2 == 0)
        exec_run(exec, "EXPIRE k 9");
    return exec_find(exec, "k");
}

static bool put_with(struct gf_index *index, struct gf_bytes key, const struct gf_extract *extract,
                     int64_t allocations)
{
    struct gf_budget budget = gf_budget_unlimited(NULL);
    bool is_put;

    allocations_left = allocations;
    is_put = gf_index_put(index, key, 0, extract, &budget);
    (void)gf_index_tend(index, NULL); /* one step, so that some vectors stay unlinked or dead */
    allocations_left = INT64_MAX;
    GF_ASSERT((gf_index_find(index, key) != GF_NO_DOC) == (is_put && !extract->failure));
    gf_index_check(index);
    return is_put;
}

/* Every other document replaces the values of the one before it, so that updates fail too. */
static void documents_put(struct gf_index *index, struct exec_fixture *exec, struct gf_bytes lines)
{
    const struct gf_schema *schema = gf_index_schema(index);
    struct gf_budget budget = gf_budget_unlimited(NULL);
    struct gf_extract extracts[2] = {0};

    for (uint32_t count = 0; lines.size > 0;) {
        const struct gf_object *object =
            object_of(exec, schema->is_json, gf_text_cut(&lines, '\n'));
        struct gf_bytes key = gf_bytes_of(&KEYS[count % strlen(KEYS)]);

        if (!object)
            continue;
        GF_ASSERT(gf_extract_read(&extracts[count % 2], schema, object, exec->now_ms, &budget));
        for (int64_t allocations = 0; allocations < FAILURES_MAX; allocations++) {
            if (count % 2 == 1)
                GF_ASSERT(put_with(index, key, &extracts[0], INT64_MAX));
            if (put_with(index, key, &extracts[count % 2], allocations))
                break;
        }
        count++;
    }
    gf_extract_deinit(&extracts[0]);
    gf_extract_deinit(&extracts[1]);
}

static void emptied_check(struct gf_index *index, uint8_t resp)
{
    struct gf_index_statistics sum = {0};
    struct gf_chain chain = {0};
    struct gf_reply reply;

    allocations_left = 0;
    GF_ASSERT(gf_index_drop_partition(index, 0, UINT32_MAX, NULL));
    while (gf_index_sweep(index, NULL))
        continue;
    allocations_left = INT64_MAX;
    gf_index_add_statistics(index, &sum);
    GF_ASSERT(sum.figures[GF_INDEX_INVERTED_SIZE] == 0 && sum.figures[GF_INDEX_RECORDS] == 0);
    GF_ASSERT(gf_index_first_expire_ms(index) == UINT64_MAX);
    gf_reply_init(&reply, &chain, resp);
    gf_index_reply_info(&reply, gf_index_schema(index), &sum);
    gf_reply_end(&reply);
    gf_chain_clear(&chain);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct exec_fixture exec;
    struct gf_bytes lines = {.data = (const char *)data, .size = size};
    char error[GF_SCHEMA_ERROR_SIZE];
    struct gf_schema *schema = fixture_schema(gf_text_cut(&lines, '\n'), error);
    struct gf_index *index;

    if (!schema)
        return 0;
    if (!exec.registry)
        exec_fixture_init(&exec);
    index = gf_index_create(schema, size);
    gf_schema_release(schema);
    documents_put(index, &exec, lines);
    emptied_check(index, size % 2 ? 2 : 3);
    gf_index_destroy(index, NULL);
    return 0;
}
