/* See cluster_action.h. The command itself judges whether its arguments go together. */
#include "shards/admin/http/cluster_action.h"

#include "core/text.h"
#include "protocol/json/reader.h"

#define ARGUMENTS_MAX 4

struct argument {
    const char *name;
    enum gf_json_token type; /* a boolean has only its keyword, and only if it is true */
    const char *keyword;     /* stands before the value */
};

/* clang-format off */
static const struct action {
    const char *path;
    const char *command;
    struct argument arguments[ARGUMENTS_MAX]; /* in the command's order */
} actions[] = {
    {"/api/cluster/failover", "FAILOVER",        {{"host", GF_JSON_STRING, "TO"},
                                                  {"port", GF_JSON_NUMBER, ""},
                                                  {"timeout_ms", GF_JSON_NUMBER, "TIMEOUT"}}},
    {"/api/cluster/forget",   "CLUSTER FORGET",  {{"node", GF_JSON_STRING, ""}}},
    {"/api/cluster/spread",   "CLUSTER SPREAD",  {{0}}},
    {"/api/cluster/drain",    "CLUSTER DRAIN",   {{"node", GF_JSON_STRING, ""},
                                                  {"cancel", GF_JSON_BOOLEAN, "CANCEL"}}},
    {"/api/cluster/recover",  "CLUSTER RECOVER", {{"accept_data_loss", GF_JSON_BOOLEAN,
                                                   "ACCEPT-DATA-LOSS"},
                                                  {"force", GF_JSON_BOOLEAN, "FORCE"},
                                                  {"map", GF_JSON_BOOLEAN, "MAP"},
                                                  {"partition", GF_JSON_NUMBER, "PARTITION"}}},
};
/* clang-format on */

/* -1: it has none of that name. */
static int argument_find(const struct action *action, struct gf_bytes name)
{
    for (int i = 0; i < ARGUMENTS_MAX && action->arguments[i].name; i++) {
        if (gf_bytes_is(name, action->arguments[i].name))
            return i;
    }
    return -1;
}

/* For each argument that is given, `values` gets the reader as it was at its value. */
static bool arguments_read(const struct action *action, struct gf_bytes body,
                           struct gf_json_reader values[ARGUMENTS_MAX])
{
    struct gf_json_reader reader = {.rest = body.size > 0 ? body : GF_BYTES("{}")};

    if (gf_json_read(&reader) != GF_JSON_OBJECT_BEGIN)
        return false;
    while (gf_json_read(&reader) == GF_JSON_STRING) {
        int i = argument_find(action, reader.text);

        if (i < 0 || values[i].text.data || gf_json_read(&reader) != action->arguments[i].type)
            return false;
        values[i] = reader;
    }
    return gf_json_read(&reader) == GF_JSON_END;
}

static void argument_add(struct gf_http_batch *batch, const struct argument *argument,
                         const struct gf_json_reader *value)
{
    bool is_flag = argument->type == GF_JSON_BOOLEAN;

    if (!is_flag || gf_bytes_is(value->text, "true"))
        gf_http_batch_add_words(batch, argument->keyword);
    if (!is_flag)
        gf_http_batch_add_json(batch, value);
}

static void action_ask(struct gf_http_call *call, const struct action *action)
{
    struct gf_json_reader values[ARGUMENTS_MAX] = {0};

    if (!arguments_read(action, gf_buf_bytes(&call->request.body), values)) {
        gf_http_response_fail(&call->response, 400,
                              GF_BYTES("ERR expected a JSON object with this action's arguments"));
        return;
    }
    gf_http_batch_add_words(&call->batch, action->command);
    for (size_t i = 0; i < ARGUMENTS_MAX; i++) {
        if (values[i].text.data)
            argument_add(&call->batch, &action->arguments[i], &values[i]);
    }
    gf_http_batch_end_command(&call->batch);
}

void gf_http_cluster_action_ask(struct gf_http_call *call)
{
    for (size_t i = 0; i < GF_COUNT(actions); i++) {
        if (gf_bytes_is(call->request.path, actions[i].path)) {
            action_ask(call, &actions[i]);
            return;
        }
    }
    gf_http_response_fail(&call->response, 404, GF_BYTES("ERR there is no such action"));
}
