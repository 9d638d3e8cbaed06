/* Indexes as clients write and read them. See call.h. */
#include "modules/arrays/call.h"

#include <ctype.h>

#include "core/text.h"

bool gf_array_refuse(struct gf_exec *x, const char *error)
{
    gf_reply_error_text(x->reply, error);
    return false;
}

bool gf_array_refuse_arity(struct gf_exec *x, const char *name)
{
    gf_reply_error_explain(x->reply, GF_MSG_WRONG_ARITY, name, "");
    return false;
}

bool gf_array_open(struct gf_exec *x, const struct gf_place *place, struct gf_array *ret_array)
{
    struct gf_object *object = gf_place_find(x, place);

    if (object && gf_object_type(object) != GF_TYPE_ARRAY) {
        gf_reply_error(x->reply, GF_MSG_WRONGTYPE);
        return false;
    }
    *ret_array = gf_array_of(object);
    ret_array->place = *place;
    return true;
}

/* What is no plain integer is read as strtoull reads it: up to a zero byte, with spaces and a sign
 * in front. */
bool gf_array_parse_position(struct gf_bytes word, uint64_t *ret_position)
{
    int64_t plain;
    bool is_negated;

    if (gf_bytes_parse_i64(word, &plain)) {
        *ret_position = (uint64_t)plain;
        return plain >= 0;
    }
    word = gf_text_cut(&word, '\0');
    while (word.size > 0 && isspace((uint8_t)word.data[0]))
        word = gf_text_skip(word, 1);
    is_negated = !gf_text_take(&word, "+") && gf_text_take(&word, "-");
    if (!gf_bytes_parse_u64(word, ret_position))
        return false;
    if (is_negated)
        *ret_position = -*ret_position;
    return true;
}

static bool index_parse(struct gf_exec *x, struct gf_bytes word, uint64_t *ret_index)
{
    return (gf_array_parse_position(word, ret_index) && *ret_index <= GF_ARRAY_INDEX_MAX) ||
           gf_array_refuse(x, GF_ARRAY_BAD_INDEX);
}

bool gf_array_next_index(struct gf_exec *x, uint64_t *ret_index)
{
    return index_parse(x, gf_args_next(x->args), ret_index);
}

bool gf_array_next_range(struct gf_exec *x, struct gf_array_range *ret_range)
{
    return gf_array_next_index(x, &ret_range->first) && gf_array_next_index(x, &ret_range->last);
}

bool gf_array_next_limit(struct gf_exec *x, uint64_t *ret_limit)
{
    int64_t limit = gf_args_next_i64(x->args);

    if (!gf_args_ok(x->args, x->reply))
        return false;
    *ret_limit = (uint64_t)limit;
    return limit > 0 || gf_array_refuse(x, "ERR LIMIT must be positive");
}

bool gf_array_check_indexes(struct gf_exec *x, uint32_t step)
{
    uint64_t index;

    for (uint32_t i = x->args->index; i < x->args->count; i += step) {
        if (!index_parse(x, x->args->words[i], &index))
            return false;
        gf_exec_pause(x, 1);
    }
    return true;
}

void gf_array_reply_index(struct gf_reply *reply, uint64_t index)
{
    char line[1 + GF_I64_TEXT_MAX + 2];
    size_t size;

    if (GF_LIKELY(index <= INT64_MAX) || reply->discard) {
        gf_reply_int(reply, (int64_t)index);
        return;
    }
    size = gf_u64_format(line + 1, index);
    if (reply->resp == 2) {
        gf_reply_bulk(reply, (struct gf_bytes){line + 1, size});
        return;
    }
    line[0] = '(';
    line[++size] = '\r';
    line[++size] = '\n';
    gf_reply_raw(reply, (struct gf_bytes){line, size + 1}, 1);
}

void gf_array_reply_element(struct gf_reply *reply, const struct gf_array_element *element)
{
    gf_reply_array(reply, 2);
    gf_array_reply_index(reply, element->index);
    gf_packed_reply(reply, &element->value);
}
