/* Splits and joins the lists of word_list.h. */
#include "shards/base/settings/word_list.h"

#include "core/buf.h"
#include "shards/base/settings/settings.h"

struct item {
    struct gf_bytes first;
    struct gf_bytes second; /* empty unless the items are pairs */
};

uint32_t gf_word_list_item_words(const struct gf_option *row)
{
    if (row->offset == offsetof(struct gf_settings, renamed_commands))
        return 2;
    return row->offset == offsetof(struct gf_settings, disabled_commands) ||
           row->offset == offsetof(struct gf_settings, load_module);
}

struct gf_bytes gf_word_list_next(struct gf_bytes *rest)
{
    struct gf_bytes word = {0};

    while (rest->size > 0 && rest->data[0] == ' ')
        *rest = (struct gf_bytes){.data = rest->data + 1, .size = rest->size - 1};
    word.data = rest->data;
    while (word.size < rest->size && word.data[word.size] != ' ')
        word.size++;
    *rest = (struct gf_bytes){.data = rest->data + word.size, .size = rest->size - word.size};
    return word;
}

static bool item_next(const struct gf_option *row, struct gf_bytes *rest, struct item *ret_item)
{
    ret_item->first = gf_word_list_next(rest);
    ret_item->second = gf_word_list_item_words(row) == 2 ? gf_word_list_next(rest) : GF_BYTES("");
    return ret_item->first.size > 0;
}

static bool item_is_among(const struct gf_option *row, struct item item, struct gf_bytes list)
{
    struct item other;

    while (item_next(row, &list, &other)) {
        if (gf_bytes_equal(item.first, other.first) && gf_bytes_equal(item.second, other.second))
            return true;
    }
    return false;
}

static void word_add(struct gf_buf *list, struct gf_bytes word)
{
    gf_buf_add_text(list, list->size > 0 && word.size > 0 ? " " : "");
    gf_buf_add(list, word);
}

void gf_word_list_add_missing(struct gf_buf *list, const struct gf_option *row,
                              struct gf_bytes items, struct gf_bytes known)
{
    struct item item;

    while (item_next(row, &items, &item)) {
        if (item_is_among(row, item, known))
            continue;
        word_add(list, item.first);
        word_add(list, item.second);
    }
}
