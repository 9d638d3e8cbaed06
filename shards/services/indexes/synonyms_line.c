/* Reads and extends a line of synonyms. Two spaces, around an empty word, part its groups. */
#include "shards/services/indexes/synonyms_line.h"

#include "core/hash_paced.h"
#include "core/text.h"
#include "shards/base/settings/definition.h"

#define READ_PER_STEP 16u
#define WRITTEN_SIZE_MAX (3 * (size_t)GF_SYNONYM_SIZE_MAX) /* of a term that is all %XX */

static bool begins_with(struct gf_bytes text, struct gf_bytes head)
{
    return gf_bytes_equal(gf_text_head(text, head.size), head);
}

static void word_step(struct gf_pace *pace, struct gf_bytes word)
{
    gf_pace_step(pace, 1 + (uint32_t)(word.size / READ_PER_STEP));
}

/* Takes a space and the word behind it. */
static struct gf_bytes word_take(struct gf_bytes *rest, struct gf_pace *pace)
{
    struct gf_bytes after = gf_text_skip(*rest, 1), word = gf_text_cut(&after, ' ');

    *rest = gf_text_skip(*rest, 1 + word.size);
    word_step(pace, word);
    return word;
}

/* ---- reading --------------------------------------------------------------------------------- */

bool gf_synonyms_line_is_next(struct gf_bytes rest)
{
    return begins_with(rest, GF_BYTES(GF_DEFINITION_SYNONYMS " "));
}

void gf_synonyms_line_find(struct gf_synonyms_line *line)
{
    struct gf_rope_line it = {0};

    GF_ASSERT(!line->groups.data);
    while (!line->groups.data && gf_rope_find(line->setting, 1, line->index, &it)) {
        struct gf_bytes rest = it.text;

        if (!gf_synonyms_line_is_next(rest))
            continue;
        rest = gf_text_skip(rest, strlen(GF_DEFINITION_SYNONYMS));
        (void)word_take(&rest, line->pace);
        if (rest.size > 0)
            line->groups = rest;
        line->offset = it.range.offset + it.text.size - rest.size;
    }
    for (struct gf_bytes rest = line->groups; rest.size > 0; line->words_count++)
        (void)word_take(&rest, line->pace);
    if (line->groups.data)
        line->hash = gf_hash64_paced(line->pace, line->groups);
}

struct gf_synonyms *gf_synonyms_line_acquire(struct gf_synonyms *old,
                                             const struct gf_synonyms_line *line)
{
    struct gf_bytes groups = line->groups;
    struct gf_synonyms *synonyms;

    if (line->words_count < 2 || line->words_count > GF_SYNONYMS_WORDS_MAX ||
        groups.data[groups.size - 1] != ' ')
        return NULL;
    if (old && old->source_hash == line->hash)
        return gf_synonyms_acquire(old);
    synonyms = gf_synonyms_create((uint32_t)line->words_count, groups.size);
    synonyms->source_hash = line->hash;
    synonyms->unread = groups;
    return synonyms;
}

/* A word does not grow when it is decoded, so the list has room for it. */
void gf_synonyms_line_read(struct gf_synonyms *synonyms, struct gf_pace *pace)
{
    while (synonyms && synonyms->words_count < synonyms->words_max) {
        struct gf_bytes written = word_take(&synonyms->unread, NULL);

        gf_synonyms_add(synonyms, gf_definition_read_word(written, synonyms->room));
        word_step(pace, written);
    }
}

/* ---- adding ---------------------------------------------------------------------------------- */

/* The terms of one group, each after its space. No data: there is no such group. */
static struct gf_bytes terms_find(const struct gf_synonyms_line *line, struct gf_bytes name)
{
    char room[WRITTEN_SIZE_MAX];

    for (struct gf_bytes rest = line->groups; rest.size > 0;) {
        struct gf_bytes written = gf_text_head(word_take(&rest, line->pace), sizeof(room));
        struct gf_bytes terms = {rest.data, 0};

        while (rest.size > 0 && word_take(&rest, line->pace).size > 0)
            terms.size = (size_t)(rest.data - terms.data);
        if (gf_bytes_equal(gf_definition_read_word(written, room), name))
            return terms;
    }
    return (struct gf_bytes){0};
}

/* Writes the terms of the group that are not among the old ones. Returns any error. */
static const char *terms_write(const struct gf_synonyms_line *line, const struct gf_synonyms *group,
                               struct gf_bytes old, struct gf_buf *to)
{
    bool is_old[1 + GF_SYNONYMS_GROUP_MAX] = {0};
    char room[WRITTEN_SIZE_MAX];
    size_t old_count = 0, count = 0, frame_count = old.data ? 0 : 2;

    GF_ASSERT(group->terms_count <= GF_SYNONYMS_GROUP_MAX);
    for (; old.size > 0; old_count++) {
        struct gf_bytes written = gf_text_head(word_take(&old, line->pace), sizeof(room));

        is_old[gf_synonyms_find(group, gf_definition_read_word(written, room))] = true;
    }
    for (uint32_t at = 1; at <= group->terms_count; at++) {
        if (!is_old[at])
            gf_definition_write_word(to, group->words[at]);
        count += !is_old[at];
        word_step(line->pace, group->words[at]);
    }
    if (old_count + count > GF_SYNONYMS_GROUP_MAX)
        return GF_SYNONYMS_GROUP_FULL;
    if (line->words_count + frame_count + count > GF_SYNONYMS_WORDS_MAX)
        return "ERR an index has at most 16384 synonyms, less two for each group";
    return NULL;
}

const char *gf_synonyms_line_add(const struct gf_synonyms_line *line,
                                 const struct gf_synonyms *group, struct gf_buf *added,
                                 size_t *ret_offset)
{
    struct gf_bytes terms = terms_find(line, group->words[0]);
    struct gf_bytes grown = terms.data ? terms : line->groups;
    const char *error;

    GF_ASSERT(line->setting->size > 0 && group->words_count == group->terms_count + 2);
    if (!line->groups.data) {
        struct gf_rope_line last = gf_rope_line_at(line->setting, line->setting->size - 1);

        gf_buf_add_text(added, last.range.size > last.text.size ? "" : ";");
        gf_buf_add_text(added, GF_DEFINITION_SYNONYMS);
        gf_definition_write_word(added, line->index);
    }
    if (!terms.data)
        gf_definition_write_word(added, group->words[0]);
    error = terms_write(line, group, terms, added);
    if (!terms.data)
        gf_buf_add_text(added, line->groups.data ? " " : " ;");
    *ret_offset = grown.data ? line->offset + (size_t)(grown.data - line->groups.data) + grown.size
                             : line->setting->size;
    return error;
}
