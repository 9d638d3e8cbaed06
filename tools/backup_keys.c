/* Fixed keys, and AssumeRoleWithWebIdentity. See backup_keys.h. */
#include "tools/backup_keys.h"

#include <ctype.h>
#include <fcntl.h>
#include <unistd.h>

#include "core/text.h"
#include "tools/backup_file.h"
#include "tools/backup_text.h"
#include "tools/client.h"

#define TOKEN_SIZE_MAX 65536u

static void text_set(struct gf_buf *text, struct gf_bytes value)
{
    text->size = 0;
    gf_text_format(text, "%.*s%c", (int)value.size, value.data, 0);
}

/* A token that is meant for another store must not go to Amazon. */
static void sts_locate(struct backup_keys *keys, const char *endpoint)
{
    const char *own = backup_http_setting(NULL, "AWS_ENDPOINT_URL_STS");

    if (own || endpoint)
        backup_file_path(keys->sts_url, "%s", own ? own : endpoint);
    else
        backup_file_path(keys->sts_url, "https://sts.%s.amazonaws.com", keys->region);
    if (!strstr(keys->sts_url, "://"))
        client_fail(CLIENT_USAGE, "the endpoint of STS must begin with https:// or http://");
}

void backup_keys_init(struct backup_keys *keys, const char *region, const char *endpoint)
{
    const char *id = backup_http_setting(NULL, "AWS_ACCESS_KEY_ID");
    const char *secret = backup_http_setting(NULL, "AWS_SECRET_ACCESS_KEY");
    const char *session = backup_http_setting(NULL, "AWS_SESSION_TOKEN");

    *keys = (struct backup_keys){.region = region};
    if (id && secret) {
        text_set(&keys->id, gf_bytes_of(id));
        text_set(&keys->secret, gf_bytes_of(secret));
        text_set(&keys->session, gf_bytes_of(session ? session : ""));
        return;
    }
    keys->token_path = backup_http_setting(NULL, "AWS_WEB_IDENTITY_TOKEN_FILE");
    keys->role = backup_http_setting(NULL, "AWS_ROLE_ARN");
    if (!keys->token_path || !keys->role)
        client_fail(CLIENT_USAGE, "S3 needs AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or "
                                  "AWS_WEB_IDENTITY_TOKEN_FILE and AWS_ROLE_ARN");
    sts_locate(keys, endpoint);
}

void backup_keys_deinit(struct backup_keys *keys)
{
    gf_buf_deinit(&keys->id);
    gf_buf_deinit(&keys->secret);
    gf_buf_deinit(&keys->session);
}

/* The file is read each time, because Kubernetes replaces it. */
static void token_add(struct gf_buf *form, const char *path)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    struct gf_buf token = {0};

    if (fd < 0)
        backup_file_fail("read", path);
    backup_file_read(fd, &token, TOKEN_SIZE_MAX, path);
    close(fd);
    while (token.size > 0 && isspace((uint8_t)token.data[token.size - 1]))
        token.size--;
    backup_http_add_parameter(form, "WebIdentityToken", gf_buf_bytes(&token));
    gf_buf_deinit(&token);
}

static bool sts_ask(const struct backup_keys *keys, struct backup_http *http)
{
    const char *name = backup_http_setting(NULL, "AWS_ROLE_SESSION_NAME");
    struct gf_buf form = {0};
    bool is_done;

    token_add(&form, keys->token_path);
    backup_http_add_parameter(&form, "RoleArn", gf_bytes_of(keys->role));
    backup_http_add_parameter(&form, "RoleSessionName", gf_bytes_of(name ? name : "gofish-backup"));
    gf_buf_add_text(&form, "Action=AssumeRoleWithWebIdentity&Version=2011-06-15");
    is_done = backup_http_send(
        http, &(struct backup_http_request){"POST", keys->sts_url, gf_buf_bytes(&form)});
    gf_buf_deinit(&form);
    return is_done;
}

static void answer_take(struct backup_keys *keys, const struct backup_http *http)
{
    char expiry[CLIENT_QUOTED_MAX + 4];

    text_set(&keys->id, backup_http_text(http, "AccessKeyId"));
    text_set(&keys->secret, backup_http_text(http, "SecretAccessKey"));
    text_set(&keys->session, backup_http_text(http, "SessionToken"));
    client_quote(backup_http_text(http, "Expiration"), expiry);
    if (!keys->id.data[0] || !keys->secret.data[0] || !backup_time_parse(expiry, &keys->expire_ms))
        client_fail(CLIENT_FAILED, "POST %s: the answer has no keys of STS", keys->sts_url);
}

/* Each try comes after half of the time that is left, so the old keys outlast an outage of STS. */
bool backup_keys_renew(struct backup_keys *keys, struct backup_http *http)
{
    if (!keys->token_path || backup_now_ms() < keys->renew_ms)
        return true;
    if (sts_ask(keys, http))
        answer_take(keys, http);
    else if (backup_now_ms() >= keys->expire_ms)
        return false;
    keys->renew_ms = (backup_now_ms() + keys->expire_ms) / 2;
    return true;
}

bool backup_keys_expire(struct backup_keys *keys)
{
    keys->renew_ms = keys->expire_ms = 0;
    return keys->token_path != NULL;
}
