/* Fields as text, for the rows of a reply. */
#include "modules/index/extract.h"

#include "modules/document/print.h"
#include "modules/document/tables.h"
#include "modules/exec.h"
#include "modules/hashes/hashes.h"
#include "modules/index/sections.h"

#define ROOM_SIZE 2048 /* a shorter JSON text is printed on the stack */

bool gf_locator_init(struct gf_locator *locator, const struct gf_schema *schema,
                     struct gf_bytes identifier)
{
    *locator = (struct gf_locator){.identifier = identifier};
    if (!schema->is_json)
        return true;
    return identifier.size > 0 && identifier.data[0] == '$' &&
           gf_jsonpath_compile(&locator->path, identifier);
}

void gf_locator_deinit(struct gf_locator *locator)
{
    gf_jsonpath_deinit(&locator->path);
}

static bool size_step(struct gf_budget *budget, size_t size)
{
    return gf_budget_step(budget, 1 + size / GF_PACE_STEP_SIZE);
}

static enum gf_loaded hash_load(const struct gf_locator *locator, const struct gf_object *object,
                                uint64_t now_ms, struct gf_budget *budget, struct gf_buf *text)
{
    struct gf_exec x = {.now_ms = now_ms};
    struct gf_hash hash = {.x = &x, .object = (struct gf_object *)object};
    struct gf_dict_entry entry;
    char room[GF_PACKED_TEXT_MAX];

    if (!gf_hash_get(&hash, locator->identifier, &entry))
        return GF_LOADED_NOTHING;
    gf_section_append(text, gf_packed_text(&entry.value, room), budget);
    return GF_LOADED_STRING;
}

static bool match_print(void *context, struct gf_doc_node match)
{
    struct gf_doc_output *out = context;

    gf_doc_output_append(out, out->buf.size == 0 ? GF_BYTES("[") : GF_BYTES(","));
    return gf_doc_print(out, match);
}

static enum gf_loaded all_print(const struct gf_jsonpath *path, struct gf_doc_node root,
                                struct gf_doc_output *out)
{
    if (!gf_jsonpath_run(path, root, out->budget, match_print, out) || out->buf.size == 0)
        return GF_LOADED_NOTHING;
    gf_doc_output_append(out, GF_BYTES("]"));
    return GF_LOADED_JSON;
}

static enum gf_loaded first_print(const struct gf_jsonpath *path, struct gf_doc_node root,
                                  struct gf_doc_output *out)
{
    static const enum gf_loaded kinds[] = {
        [GF_DOC_NULL] = GF_LOADED_NULL,      [GF_DOC_BOOLEAN] = GF_LOADED_BOOLEAN,
        [GF_DOC_INTEGER] = GF_LOADED_NUMBER, [GF_DOC_FLOAT] = GF_LOADED_NUMBER,
        [GF_DOC_STRING] = GF_LOADED_STRING,  [GF_DOC_ARRAY] = GF_LOADED_JSON,
        [GF_DOC_OBJECT] = GF_LOADED_JSON,
    };
    struct gf_doc_node node;

    if (!gf_jsonpath_first(path, root, out->budget, &node))
        return GF_LOADED_NOTHING;
    if (node.kind == GF_DOC_STRING)
        gf_doc_output_append(out, gf_doc_string(node));
    else
        gf_doc_print(out, node);
    return kinds[node.kind];
}

static enum gf_loaded json_load(const struct gf_locator *locator, const struct gf_object *object,
                                bool wants_all, struct gf_budget *budget, struct gf_buf *text)
{
    char room[ROOM_SIZE];
    struct gf_doc_output out = gf_doc_output_in(room, sizeof(room), budget);
    struct gf_doc_node root = gf_doc_root(gf_object_bytes(object));
    struct gf_doc_tables tables = {.owner = (struct gf_object *)object};
    struct gf_jsonpath path = locator->path;
    enum gf_loaded loaded;

    path.tables = &tables;
    loaded = (wants_all ? all_print : first_print)(&path, root, &out);
    gf_section_append(text, gf_doc_output_bytes(&out), budget);
    gf_doc_output_deinit(&out);
    return loaded;
}

enum gf_loaded gf_locator_load(const struct gf_locator *locator, const struct gf_object *object,
                               uint64_t now_ms, bool wants_all, struct gf_budget *budget,
                               struct gf_buf *text)
{
    size_t before = text->size;
    enum gf_loaded loaded = gf_object_type(object) == GF_TYPE_JSON
                                ? json_load(locator, object, wants_all, budget, text)
                                : hash_load(locator, object, now_ms, budget, text);

    return size_step(budget, text->size - before) ? loaded : GF_LOADED_NOTHING;
}

static bool json_visit(const struct gf_object *object, struct gf_budget *budget,
                       gf_load_visit *visit, void *context)
{
    char room[ROOM_SIZE];
    struct gf_doc_output out = gf_doc_output_in(room, sizeof(room), budget);
    bool goes_on = gf_doc_print(&out, gf_doc_root(gf_object_bytes(object))) &&
                   visit(context, GF_BYTES("$"), gf_doc_output_bytes(&out));

    gf_doc_output_deinit(&out);
    return goes_on;
}

bool gf_load_all_fields(const struct gf_object *object, uint64_t now_ms, struct gf_budget *budget,
                        gf_load_visit *visit, void *context)
{
    char name[GF_PACKED_TEXT_MAX], value[GF_PACKED_TEXT_MAX];
    struct gf_hash_walk walk;
    struct gf_dict_entry entry;

    if (gf_object_type(object) == GF_TYPE_JSON)
        return json_visit(object, budget, visit, context);
    gf_hash_walk_all(&walk, object);
    walk.now_ms = now_ms;
    walk.pace = budget->pace;
    while (gf_hash_walk_next(&walk, &entry)) {
        if (!gf_budget_step(budget, 1) ||
            !visit(context, gf_packed_text(&entry.key, name), gf_packed_text(&entry.value, value)))
            return false;
    }
    return true;
}
