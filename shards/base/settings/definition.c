/* Reads and writes the lines of definition.h. */
#include "shards/base/settings/definition.h"

#include "core/alloc.h"
#include "core/text.h"

#define ESCAPE_SIZE 3u
#define NAMES_COUNT 2u /* the words that every line has */

/* Returns the size written. */
static size_t byte_write(char to[ESCAPE_SIZE], uint8_t byte)
{
    static const char digits[] = "0123456789abcdef";

    if (byte > ' ' && byte <= '~' && byte != '%' && byte != ';') {
        to[0] = (char)byte;
        return 1;
    }
    to[0] = '%';
    to[1] = digits[byte / 16];
    to[2] = digits[byte % 16];
    return ESCAPE_SIZE;
}

void gf_definition_write_word(struct gf_buf *text, struct gf_bytes word)
{
    char piece[128];
    size_t size = 0;

    piece[size++] = ' ';
    for (size_t i = 0; i < word.size; i++) {
        if (size + ESCAPE_SIZE > sizeof(piece)) {
            gf_buf_add(text, (struct gf_bytes){piece, size});
            size = 0;
        }
        size += byte_write(piece + size, (uint8_t)word.data[i]);
    }
    gf_buf_add(text, (struct gf_bytes){piece, size});
}

void gf_definition_write(struct gf_buf *text, const char *kind, const struct gf_bytes *words,
                         uint32_t count)
{
    gf_buf_add_text(text, kind);
    for (uint32_t i = 0; i < count; i++)
        gf_definition_write_word(text, words[i]);
    gf_buf_add_text(text, ";");
}

struct gf_bytes gf_definition_read_word(struct gf_bytes text, char *to)
{
    size_t size = 0;

    for (size_t i = 0; i < text.size; i++) {
        const char *at = &text.data[i];

        to[size++] = *at;
        if (*at == '%' && i + 2 < text.size) {
            to[size - 1] = (char)(gf_text_hex_value(at[1]) * 16 + gf_text_hex_value(at[2]));
            i += 2;
        }
    }
    return (struct gf_bytes){.data = to, .size = size};
}

/* The words' bytes follow their array, in one block. Missing words are empty. */
static void line_read(struct gf_definition *definition, struct gf_bytes line)
{
    size_t counted_size = definition->wants_names_only ? 0 : line.size;
    uint32_t count = 0;
    char *to;

    for (size_t i = 0; i < counted_size; i++)
        count += line.data[i] == ' ';
    count = count < NAMES_COUNT ? NAMES_COUNT : count;
    definition->line = line;
    definition->kind = gf_text_cut(&line, ' ');
    definition->words = gf_alloc(GF_MEMORY_OTHER, count * sizeof(struct gf_bytes) + line.size);
    definition->words_count = count;
    to = (char *)(definition->words + count);
    for (uint32_t i = 0; i < count; i++) {
        definition->words[i] = gf_definition_read_word(gf_text_cut(&line, ' '), to);
        to += definition->words[i].size;
    }
}

bool gf_definition_next(struct gf_bytes *rest, struct gf_definition *definition)
{
    gf_free(GF_MEMORY_OTHER, definition->words);
    definition->words = NULL;
    if (rest->size == 0)
        return false;
    line_read(definition, gf_text_cut(rest, ';'));
    return true;
}
