/* Opening keys and reading their fields. */
#include "modules/search/content.h"

#include "core/text.h"
#include "modules/search/selection_parts.h"

#define PATH_BYTES_PER_BYTE 64u /* of a compiled path and its text, at most */

struct gf_content_source {
    struct gf_content_source *next;
    const struct gf_locator *locator; /* a field's, or `own`; NULL: no document has this value */
    struct gf_locator own;
    bool is_sortable;
    bool is_key;
};

static void text_clear(struct gf_content *content)
{
    gf_budget_give(&content->plan->work->budget, content->text.size);
    content->text.size = 0;
}

void gf_content_deinit(struct gf_content *content)
{
    for (; content->sources; content->sources = content->sources->next)
        gf_locator_deinit(&content->sources->own);
    gf_buf_deinit(&content->text);
}

const struct gf_content_source *gf_content_source(struct gf_content *content, struct gf_bytes name)
{
    const struct gf_schema *schema = content->plan->request.schema;
    const struct gf_field *field = gf_schema_find(schema, name);
    struct gf_work *work = content->plan->work;
    struct gf_content_source *source = gf_work_alloc(work, 1, sizeof(*source));
    bool is_path = schema->is_json && name.size > 0 && name.data[0] == '$';

    if (!gf_work_step(work, 1 + (schema->fields_count + name.size) / 8) ||
        !gf_budget_take(&work->budget, is_path ? name.size * PATH_BYTES_PER_BYTE : 0))
        return NULL;
    if (field) {
        source->locator = &field->locator;
        source->is_sortable = field->flags & GF_FIELD_SORTABLE;
    } else if (gf_bytes_equal(name, GF_BYTES("__key"))) {
        source->is_key = true;
    } else if ((is_path || !schema->is_json) && gf_locator_init(&source->own, schema, name)) {
        source->locator = &source->own;
        source->next = content->sources;
        content->sources = source;
    }
    return source;
}

static bool still_matches(struct gf_content *content)
{
    struct gf_search_host *host = content->host;

    if (!gf_schema_takes(content->plan->request.schema, content->object))
        return false;
    content->may_be_newer = host->may_have_changed && host->may_have_changed(host);
    return !content->selection || !content->may_be_newer ||
           gf_selection_confirm_value(content->selection, content->object, host->now_ms);
}

bool gf_content_open(struct gf_content *content, struct gf_search_host *host, struct gf_bytes key)
{
    if (!gf_work_step(content->plan->work, 4 + key.size / GF_PACE_STEP_SIZE))
        return false;
    content->host = host;
    content->key = key;
    content->object = host->open(host, key);
    if (content->object && !still_matches(content))
        gf_content_close(content);
    if (content->object && host->use && !content->is_peek)
        host->use(host);
    return content->object != NULL;
}

void gf_content_close(struct gf_content *content)
{
    GF_ASSERT(content->object);
    content->host->close(content->host);
    content->object = NULL;
}

static bool value_load(struct gf_content *content, const struct gf_content_source *source,
                       bool wants_all, struct gf_bytes *ret_value)
{
    text_clear(content);
    content->kind = source->is_key ? GF_LOADED_STRING : GF_LOADED_NOTHING;
    if (source->locator)
        content->kind = gf_locator_load(source->locator, content->object, content->host->now_ms,
                                        wants_all, &content->plan->work->budget, &content->text);
    *ret_value = source->is_key ? content->key : gf_buf_bytes(&content->text);
    if (content->kind == GF_LOADED_BOOLEAN && !source->is_sortable) { /* as in RediSearch */
        *ret_value = gf_bytes_is(*ret_value, "true") ? GF_BYTES("1") : GF_BYTES("0");
        content->kind = GF_LOADED_NUMBER;
    }
    return content->kind != GF_LOADED_NOTHING;
}

bool gf_content_shows_arrays(const struct gf_content *content)
{
    return content->dialect >= 3 && content->plan->request.schema->is_json;
}

bool gf_content_get(struct gf_content *content, const struct gf_content_source *source,
                    struct gf_bytes *ret_value)
{
    return value_load(content, source, gf_content_shows_arrays(content), ret_value);
}

bool gf_content_first(struct gf_content *content, const struct gf_content_source *source,
                      struct gf_bytes *ret_value)
{
    return value_load(content, source, false, ret_value);
}

struct visit {
    gf_content_visitor visitor;
    void *context;
};

static bool field_visit(void *context, struct gf_bytes name, struct gf_bytes value)
{
    const struct visit *visit = context;

    visit->visitor(visit->context, name, value);
    return true;
}

void gf_content_visit(struct gf_content *content, gf_content_visitor visitor, void *context)
{
    struct visit visit = {visitor, context};
    struct gf_bytes text;

    if (!content->plan->request.schema->is_json) {
        gf_load_all_fields(content->object, content->host->now_ms, &content->plan->work->budget,
                           field_visit, &visit);
        return;
    }
    if (!content->root)
        content->root = gf_content_source(content, GF_BYTES("$"));
    if (content->root && gf_content_get(content, content->root, &text))
        visitor(context, GF_BYTES("$"), text);
}
