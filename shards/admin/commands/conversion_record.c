/* Words the logged settings and the libraries as shared commands (placement/shared.h). */
#include "shards/admin/commands/conversion_record.h"

#include "shards/admin/commands/config_log.h"
#include "shards/base/placement/shared.h"
#include "shards/base/placement/wire_format.h"
#include "shards/cluster/one_leader/conversion.h"
#include "shards/cluster/transport/resp.h"
#include "shards/execution/script_store/catalog.h"
#include "shards/worker.h"

/* No subject replaces another, so the list only grows. */
static void command_add(struct gf_buf *list, const char *kind, struct gf_bytes name,
                        struct gf_chain *words)
{
    struct gf_buf subject = {0}, request = {0};

    gf_shared_subject(&subject, kind, name);
    gf_buf_take_chain(&request, words);
    gf_shared_write(list, &(struct gf_shared_command){.version = 1,
                                                      .subject = gf_buf_bytes(&subject),
                                                      .request = gf_buf_bytes(&request)});
    gf_buf_deinit(&subject);
    gf_buf_deinit(&request);
}

/* In one command, because options may be valid only together. */
static void settings_add(struct gf_buf *list, const struct gf_worker *keeper)
{
    size_t rows_count;
    const struct gf_option *rows = gf_settings_rows(&rows_count);
    struct gf_chain words = {0};
    uint32_t count = 0;

    for (size_t i = 0; i < rows_count; i++)
        count += gf_config_log_find(keeper, &rows[i]) != NULL;
    if (count == 0)
        return;
    gf_resp_put_header(&words, '*', 2 + 2 * count);
    gf_resp_put_word(&words, GF_BYTES("CONFIG"));
    gf_resp_put_word(&words, GF_BYTES("SET"));
    for (size_t i = 0; i < rows_count; i++) {
        const struct gf_settings *logged = gf_config_log_find(keeper, &rows[i]);
        char number[GF_SETTINGS_VALUE_SIZE];
        char hidden[GF_PASSWORD_HIDDEN_SIZE];
        char name[64];

        if (!logged)
            continue;
        gf_resp_put_word(&words, gf_bytes_of(gf_option_public_name(&rows[i], name)));
        gf_resp_put_word(
            &words,
            gf_password_hide(&rows[i], gf_settings_value(logged, &rows[i], number), hidden));
    }
    command_add(list, GF_SHARED_SETTINGS, GF_BYTES("-"), &words);
}

static void libraries_add(struct gf_buf *list, const struct gf_library_set *set)
{
    for (const struct gf_library_entry *at = NULL; (at = gf_library_set_next(set, at));) {
        const struct gf_bytes load[] = {GF_BYTES("FUNCTION"), GF_BYTES("LOAD"), GF_BYTES("REPLACE"),
                                        at->library->text};
        struct gf_chain words = {0};

        gf_resp_put_request(&words, load, GF_COUNT(load));
        command_add(list, GF_SHARED_LIBRARIES, at->library->name, &words);
    }
}

bool gf_conversion_record_replay(struct gf_worker *keeper, const struct gf_bytes *words,
                                 uint32_t count)
{
    struct gf_buf list = {0};
    bool has_run;

    settings_add(&list, keeper);
    libraries_add(&list, &keeper->catalog->libraries);
    has_run = gf_conversion_replay(keeper, words, count, gf_buf_bytes(&list));
    gf_buf_deinit(&list);
    return has_run;
}
