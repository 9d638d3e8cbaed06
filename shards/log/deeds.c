/* Changes and what was said about them, as bytes. */
#include "shards/log/deeds.h"

#include <string.h>

/* A changed key, or words about the key that follows. Behind it: of each text, size and bytes. */
struct note {
    uint32_t db;
    uint32_t words_count; /* 0: a key */
};

static void add_note(struct gf_deeds *deeds, struct note note)
{
    gf_buf_add(&deeds->notes, (struct gf_bytes){.data = (char *)&note, .size = sizeof(note)});
}

static void add_text(struct gf_deeds *deeds, struct gf_bytes text)
{
    struct gf_bytes size = {.data = (char *)&text.size, .size = sizeof(text.size)};

    gf_buf_add(&deeds->notes, size);
    gf_buf_add(&deeds->notes, text);
}

static struct gf_bytes next_text(const char **at)
{
    struct gf_bytes text;

    memcpy(&text.size, *at, sizeof(text.size));
    text.data = *at + sizeof(text.size);
    *at = text.data + text.size;
    return text;
}

void gf_deeds_say(struct gf_deeds *deeds, const struct gf_bytes *words, uint32_t count)
{
    add_note(deeds, (struct note){.words_count = count});
    for (uint32_t i = 0; i < count; i++)
        add_text(deeds, words[i]);
    deeds->said = true;
}

void gf_deeds_change(struct gf_deeds *deeds, uint32_t db, struct gf_bytes key)
{
    add_note(deeds, (struct note){.db = db});
    add_text(deeds, key);
    deeds->unsaid = deeds->unsaid || !deeds->said;
    deeds->said = false;
}

bool gf_deeds_next(const struct gf_deeds *deeds, size_t *place, struct gf_deed *ret_deed)
{
    const char *at = deeds->notes.data + *place;
    const char *end = deeds->notes.data + deeds->notes.size;
    struct gf_deed deed = {0};

    while (at < end) {
        struct note note;

        memcpy(&note, at, sizeof(note));
        at += sizeof(note);
        if (note.words_count == 0) {
            deed.db = note.db;
            deed.key = next_text(&at);
            *place = (size_t)(at - deeds->notes.data);
            *ret_deed = deed;
            return true;
        }
        deed.words_count = deeds->unsaid ? 0 : note.words_count;
        deed.words = at;
        for (uint32_t i = 0; i < note.words_count; i++)
            (void)next_text(&at);
    }
    return false;
}

struct gf_bytes gf_deed_word(struct gf_deed *deed)
{
    return next_text(&deed->words);
}

void gf_deeds_clear(struct gf_deeds *deeds)
{
    gf_buf_deinit(&deeds->notes);
    *deeds = (struct gf_deeds){0};
}
