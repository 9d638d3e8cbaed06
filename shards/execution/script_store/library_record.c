/* Writes and reads the records of library_record.h. */
#include "shards/execution/script_store/library_record.h"

#include "core/alloc.h"
#include "core/assert.h"
#include "shards/execution/script_store/catalog.h"
#include "shards/storage/log/hooks.h"
#include "shards/storage/log/record.h"
#include "shards/worker.h"

#define HEAD_WORDS 4u     /* FUNCTION LOAD name text */
#define FUNCTION_WORDS 3u /* function flags description */
#define HAS_DESCRIPTION 256u

_Static_assert(GF_SCRIPT_NO_WRITES == 1 && GF_SCRIPT_ALLOW_OOM == 2 && GF_SCRIPT_ALLOW_STALE == 4 &&
                   GF_SCRIPT_NO_CLUSTER == 8 && GF_SCRIPT_ALLOW_CROSS_SLOT == 16,
               "logs hold these numbers");

static struct gf_buf *record_begin(struct gf_worker *keeper, struct gf_staged_entry **staged,
                                   uint32_t words_count)
{
    return staged ? gf_record_stage_command(keeper, staged, GF_LIBRARIES_PARTITION, words_count)
                  : gf_record_command(keeper, GF_LIBRARIES_PARTITION, words_count);
}

static uint32_t load_words_count(const struct gf_library *library)
{
    return HEAD_WORDS + library->functions_count * FUNCTION_WORDS;
}

static void load_words_add(struct gf_buf *entry, const struct gf_library *library)
{
    gf_entry_add_word(entry, GF_BYTES("FUNCTION"));
    gf_entry_add_word(entry, GF_BYTES("LOAD"));
    gf_entry_add_word(entry, library->name);
    gf_entry_add_word(entry, library->text);
    for (uint32_t i = 0; i < library->functions_count; i++) {
        const struct gf_function *function = &library->functions[i];
        bool is_described = function->description.data != NULL;
        uint32_t flags = function->program.flags | (is_described ? HAS_DESCRIPTION : 0);
        char text[GF_I64_TEXT_MAX];

        gf_entry_add_word(entry, function->program.name);
        gf_entry_add_word(entry, gf_bytes_of_u64(text, flags));
        gf_entry_add_word(entry, is_described ? function->description : GF_BYTES(""));
    }
}

void gf_library_record_all(struct gf_worker *keeper, struct gf_staged_entry **staged,
                           const struct gf_library_set *set)
{
    for (const struct gf_library_entry *at = NULL; (at = gf_library_set_next(set, at));) {
        uint32_t count = load_words_count(at->library);

        load_words_add(record_begin(keeper, staged, count), at->library);
    }
}

void gf_library_record_into(struct gf_buf *entry, struct gf_entry_state *state,
                            const struct gf_library_set *set)
{
    for (const struct gf_library_entry *at = NULL; (at = gf_library_set_next(set, at));) {
        gf_entry_add(entry, state, &(struct gf_entry_seen){0}, load_words_count(at->library));
        load_words_add(entry, at->library);
    }
}

void gf_library_record_words(struct gf_worker *keeper, struct gf_staged_entry **staged,
                             const struct gf_bytes *words, uint32_t count)
{
    struct gf_buf *entry = record_begin(keeper, staged, count);

    for (uint32_t i = 0; i < count; i++)
        gf_entry_add_word(entry, words[i]);
}

static bool function_parse(const struct gf_bytes *words, struct gf_lua_function *ret_function)
{
    uint64_t flags;

    if (words[0].size == 0 || !gf_bytes_parse_u64(words[1], &flags))
        return false;
    *ret_function = (struct gf_lua_function){.name = words[0], .flags = flags % HAS_DESCRIPTION};
    if (flags & HAS_DESCRIPTION)
        ret_function->description = words[2].size > 0 ? words[2] : GF_BYTES("");
    return true;
}

static bool replay_load(struct gf_library_set *set, const struct gf_bytes *words,
                        uint32_t words_count)
{
    uint32_t count = (words_count - HEAD_WORDS) / FUNCTION_WORDS;
    struct gf_lua_function *functions = gf_alloc(GF_MEMORY_OTHER, count * sizeof(*functions));
    bool is_valid = words_count == HEAD_WORDS + count * FUNCTION_WORDS;

    for (uint32_t i = 0; is_valid && i < count; i++)
        is_valid = function_parse(&words[HEAD_WORDS + i * FUNCTION_WORDS], &functions[i]);
    if (is_valid) {
        struct gf_library *library = gf_library_create(words[2], words[3], functions, count);

        gf_library_set_add(set, library);
        gf_library_release(library);
    }
    gf_free(GF_MEMORY_OTHER, functions);
    return is_valid;
}

bool gf_library_record_replay(struct gf_worker *keeper, const struct gf_bytes *words,
                              uint32_t count)
{
    struct gf_library_set *set = &keeper->catalog->libraries;

    if (count > HEAD_WORDS && gf_bytes_is(words[1], "LOAD"))
        return replay_load(set, words, count);
    if (count == 3 && gf_bytes_is(words[1], "DELETE"))
        gf_library_set_remove(set, words[2]);
    else if (count == 2 && gf_bytes_is(words[1], "FLUSH"))
        gf_library_set_clear(set);
    else
        return false;
    return true;
}

void gf_library_record_forget(struct gf_worker *keeper)
{
    gf_library_set_clear(&keeper->catalog->libraries);
}
