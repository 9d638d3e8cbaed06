/* Reads and extends a line of synonyms. Two spaces, around an empty word, part its groups. */
#include "shards/services/indexes/synonyms_line.h"

#include "core/hash.h"
#include "core/pace.h"
#include "core/text.h"
#include "shards/services/indexes/definition.h"

#define BLOCK_SIZE 128u /* a loop of a fixed length becomes vector instructions */
#define READ_PER_STEP 16u
#define WRITTEN_SIZE_MAX (3 * (size_t)GF_SYNONYM_SIZE_MAX) /* of a term that is all %XX */

static size_t spaces_count(struct gf_bytes text)
{
    size_t count = 0;

    for (; text.size >= BLOCK_SIZE; text = gf_text_skip(text, BLOCK_SIZE)) {
        uint8_t in_block = 0;

        for (size_t i = 0; i < BLOCK_SIZE; i++)
            in_block += text.data[i] == ' ';
        count += in_block;
    }
    for (size_t i = 0; i < text.size; i++)
        count += text.data[i] == ' ';
    return count;
}

static bool begins_with(struct gf_bytes text, struct gf_bytes head)
{
    return gf_bytes_equal(gf_text_head(text, head.size), head);
}

/* ---- reading --------------------------------------------------------------------------------- */

bool gf_synonyms_line_is_next(struct gf_bytes rest)
{
    return begins_with(rest, GF_BYTES(GF_DEFINITION_SYNONYMS " "));
}

struct gf_synonyms *gf_synonyms_line_acquire(struct gf_synonyms *old, struct gf_bytes line)
{
    uint64_t hash = gf_hash64(line.data, line.size, 0);
    struct gf_synonyms *synonyms;
    size_t count;

    if (old && old->source_hash == hash)
        return gf_synonyms_acquire(old);
    (void)gf_text_cut(&line, ' '); /* the kind */
    (void)gf_text_cut(&line, ' '); /* the index */
    count = 1 + spaces_count(line);
    if (line.size == 0 || line.data[line.size - 1] != ' ' || count > GF_SYNONYMS_WORDS_MAX)
        return NULL;
    synonyms = gf_synonyms_create((uint32_t)count, line.size);
    synonyms->source_hash = hash;
    synonyms->unread = (struct gf_bytes){memcpy(synonyms->room, line.data, line.size), line.size};
    return synonyms;
}

/* A word does not grow when it is decoded, so it never overwrites what is unread. */
void gf_synonyms_line_read(struct gf_synonyms *synonyms, struct gf_pace *pace)
{
    while (synonyms && synonyms->words_count < synonyms->words_max) {
        struct gf_bytes written = gf_text_cut(&synonyms->unread, ' ');

        gf_synonyms_add(synonyms, gf_definition_read_word(written, synonyms->room));
        gf_pace_step(pace, 1 + (uint32_t)(written.size / READ_PER_STEP));
    }
}

/* ---- adding ---------------------------------------------------------------------------------- */

/* The words behind the name of the index, each after its space. No data: there is no such line. */
static struct gf_bytes groups_find(struct gf_bytes setting, struct gf_bytes index)
{
    struct gf_bytes groups = {0};
    struct gf_buf head = {0};

    gf_buf_add_text(&head, GF_DEFINITION_SYNONYMS);
    gf_definition_write_word(&head, index);
    gf_buf_add_text(&head, " ");
    while (setting.size > 0 && !groups.data) {
        struct gf_bytes line = gf_text_cut(&setting, ';');

        if (begins_with(line, gf_buf_bytes(&head)))
            groups = gf_text_skip(line, head.size - 1);
    }
    gf_buf_deinit(&head);
    return groups;
}

/* The terms of one group, likewise. */
static struct gf_bytes terms_find(struct gf_bytes groups, struct gf_bytes name)
{
    struct gf_bytes terms = {0};
    struct gf_buf head = {0};
    const char *at;

    gf_buf_add_text(&head, " ");
    gf_definition_write_word(&head, name);
    gf_buf_add_text(&head, " ");
    if (begins_with(groups, gf_text_skip(gf_buf_bytes(&head), 1)))
        terms = gf_text_skip(groups, head.size - 2);
    else if ((at = memmem(groups.data, groups.size, head.data, head.size)))
        terms = gf_text_skip(groups, (size_t)(at - groups.data) + head.size - 1);
    gf_buf_deinit(&head);
    if (!terms.data)
        return terms;
    at = memmem(terms.data, terms.size, "  ", 2);
    return gf_text_head(terms, at ? (size_t)(at - terms.data) : terms.size - 1);
}

/* Writes the terms of the group that are not among the old ones. Returns how many. */
static uint32_t terms_write(struct gf_buf *to, struct gf_bytes old, const struct gf_synonyms *group)
{
    bool is_old[1 + GF_SYNONYMS_GROUP_MAX] = {0};
    char room[WRITTEN_SIZE_MAX];
    uint32_t count = 0;

    GF_ASSERT(group->terms_count <= GF_SYNONYMS_GROUP_MAX);
    while (old.size > 0) {
        struct gf_bytes written = gf_text_head(gf_text_cut(&old, ' '), sizeof(room));

        is_old[gf_synonyms_find(group, gf_definition_read_word(written, room))] = true;
    }
    for (uint32_t at = 1; at <= group->terms_count; at++) {
        if (!is_old[at])
            gf_definition_write_word(to, group->words[at]);
        count += !is_old[at];
    }
    return count;
}

const char *gf_synonyms_line_add(struct gf_buf *to, struct gf_bytes setting, struct gf_bytes index,
                                 const struct gf_synonyms *group)
{
    struct gf_bytes groups = groups_find(setting, index);
    struct gf_bytes terms = groups.data ? terms_find(groups, group->words[0]) : groups;
    struct gf_bytes grown = terms.data ? terms : groups;
    size_t place = grown.data ? (size_t)(grown.data - setting.data) + grown.size : setting.size;
    uint32_t count = group->words_count;

    GF_ASSERT(setting.size > 0 && count == group->terms_count + 2);
    gf_buf_add(to, gf_text_head(setting, place));
    if (!groups.data) {
        gf_buf_add_text(to, setting.data[place - 1] == ';' ? "" : ";");
        gf_buf_add_text(to, GF_DEFINITION_SYNONYMS);
        gf_definition_write_word(to, index);
    }
    for (uint32_t at = 0; at < count && !terms.data; at++)
        gf_definition_write_word(to, group->words[at]);
    if (terms.data)
        count = terms_write(to, terms, group);
    gf_buf_add(to, groups.data ? gf_text_skip(setting, place) : GF_BYTES(";"));

    if (terms.data && spaces_count(terms) + count > GF_SYNONYMS_GROUP_MAX)
        return GF_SYNONYMS_GROUP_FULL;
    if (spaces_count(groups) + count > GF_SYNONYMS_WORDS_MAX)
        return "ERR an index has at most 16384 synonyms, less two for each group";
    return NULL;
}
