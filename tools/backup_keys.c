/* Fixed keys, and AssumeRoleWithWebIdentity. See backup_keys.h. */
#include "tools/backup_keys.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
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
static bool token_add(struct backup_keys *keys, struct gf_buf *form)
{
    const char *path = keys->token_path;
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    struct gf_buf token = {0};

    if (fd < 0) {
        snprintf(keys->flaw, sizeof(keys->flaw), "cannot read %s: %s", path, strerror(errno));
        return false;
    }
    backup_file_read(fd, &token, TOKEN_SIZE_MAX, path);
    close(fd);
    while (token.size > 0 && isspace((uint8_t)token.data[token.size - 1]))
        token.size--;
    backup_http_add_parameter(form, "WebIdentityToken", gf_buf_bytes(&token));
    if (token.size == 0)
        snprintf(keys->flaw, sizeof(keys->flaw), "%s has no token", path);
    gf_buf_deinit(&token);
    return !keys->flaw[0];
}

static bool sts_ask(struct backup_keys *keys, struct backup_http *http)
{
    const char *name = backup_http_setting(NULL, "AWS_ROLE_SESSION_NAME");
    struct gf_buf form = {0};
    bool is_done;

    if (!token_add(keys, &form))
        return false;
    backup_http_add_parameter(&form, "RoleArn", gf_bytes_of(keys->role));
    backup_http_add_parameter(&form, "RoleSessionName", gf_bytes_of(name ? name : "gofish-backup"));
    gf_buf_add_text(&form, "Action=AssumeRoleWithWebIdentity&Version=2011-06-15");
    is_done = backup_http_send(
        http, &(struct backup_http_request){"POST", keys->sts_url, gf_buf_bytes(&form)});
    gf_buf_deinit(&form);
    return is_done;
}

/* The old keys stay unless the answer is whole. */
static bool answer_take(struct backup_keys *keys, const struct backup_http *http)
{
    struct gf_bytes id = backup_http_text(http, "AccessKeyId");
    struct gf_bytes secret = backup_http_text(http, "SecretAccessKey");
    char expiry[CLIENT_QUOTED_MAX + 4];
    uint64_t expire_ms;

    client_quote(backup_http_text(http, "Expiration"), expiry);
    if (id.size == 0 || secret.size == 0 || !backup_time_parse(expiry, &expire_ms)) {
        snprintf(keys->flaw, sizeof(keys->flaw), "POST %s: the answer has no keys of STS",
                 keys->sts_url);
        return false;
    }
    text_set(&keys->id, id);
    text_set(&keys->secret, secret);
    text_set(&keys->session, backup_http_text(http, "SessionToken"));
    keys->expire_ms = expire_ms;
    return true;
}

/* Each try comes after half of the time that is left, so the old keys outlast an outage of STS. */
bool backup_keys_renew(struct backup_keys *keys, struct backup_http *http)
{
    if (!keys->token_path || backup_now_ms() < keys->renew_ms)
        return true;
    keys->flaw[0] = '\0';
    if (!(sts_ask(keys, http) && answer_take(keys, http)) && backup_now_ms() >= keys->expire_ms)
        return false;
    keys->flaw[0] = '\0';
    keys->renew_ms = (backup_now_ms() + keys->expire_ms) / 2;
    return true;
}

bool backup_keys_expire(struct backup_keys *keys)
{
    keys->renew_ms = keys->expire_ms = 0;
    return keys->token_path != NULL;
}
