/* Stores the effects of a command in a buffer. See effects.h. */
#include "shards/storage/log/effects.h"

#include <string.h>

/* A changed key, or words about the key that follows. Behind it: of each text, size and bytes. */
struct note {
    uint32_t db;
    uint32_t words_count; /* 0: a key */
};

static void add_note(struct gf_effects *effects, struct note note)
{
    gf_buf_add(&effects->notes, (struct gf_bytes){.data = (char *)&note, .size = sizeof(note)});
}

static void add_text(struct gf_effects *effects, struct gf_bytes text)
{
    struct gf_bytes size = {.data = (char *)&text.size, .size = sizeof(text.size)};

    gf_buf_add(&effects->notes, size);
    gf_buf_add(&effects->notes, text);
}

static struct gf_bytes next_text(const char **at)
{
    struct gf_bytes text;

    memcpy(&text.size, *at, sizeof(text.size));
    text.data = *at + sizeof(text.size);
    *at = text.data + text.size;
    return text;
}

void gf_effects_say(struct gf_effects *effects, const struct gf_bytes *words, uint32_t count)
{
    add_note(effects, (struct note){.words_count = count});
    for (uint32_t i = 0; i < count; i++)
        add_text(effects, words[i]);
    effects->said = true;
}

void gf_effects_change(struct gf_effects *effects, uint32_t db, struct gf_bytes key)
{
    add_note(effects, (struct note){.db = db});
    add_text(effects, key);
    effects->unsaid = effects->unsaid || !effects->said;
    effects->said = false;
}

bool gf_effects_next(const struct gf_effects *effects, size_t *place, struct gf_effect *ret_effect)
{
    const char *at = effects->notes.data + *place;
    const char *end = effects->notes.data + effects->notes.size;
    struct gf_effect effect = {0};

    while (at < end) {
        struct note note;

        memcpy(&note, at, sizeof(note));
        at += sizeof(note);
        if (note.words_count == 0) {
            effect.db = note.db;
            effect.key = next_text(&at);
            *place = (size_t)(at - effects->notes.data);
            *ret_effect = effect;
            return true;
        }
        effect.words_count = effects->unsaid ? 0 : note.words_count;
        effect.words = at;
        for (uint32_t i = 0; i < note.words_count; i++)
            (void)next_text(&at);
    }
    return false;
}

struct gf_bytes gf_effect_word(struct gf_effect *effect)
{
    return next_text(&effect->words);
}

void gf_effects_clear(struct gf_effects *effects)
{
    gf_buf_deinit(&effects->notes);
    *effects = (struct gf_effects){0};
}
