/* The keys that sign requests to S3. They come from the environment, or STS gives them for a web
 * identity token, such as that of a service account in Kubernetes. */
#pragma once

#include <limits.h>

#include "tools/backup_http.h"

struct backup_keys {
    const char *region;
    struct gf_buf id, secret, session; /* each ends with a 0; the session token may be "" */

    const char *token_path; /* NULL: the keys are the environment's, and the rest is not used */
    const char *role;
    char sts_url[PATH_MAX];
    uint64_t renew_ms, expire_ms; /* Unix time */
    char flaw[PATH_MAX + 128];    /* of the last renewal, unless its request tells; or empty */
};

/* backup_keys_init - `endpoint` is that of S3; NULL for Amazon's. */
void backup_keys_init(struct backup_keys *keys, const char *region, const char *endpoint);
void backup_keys_deinit(struct backup_keys *keys);

/* backup_keys_renew - asks STS once, if that is due. false: there are no valid keys, and `flaw` or
 * else `http` has the failure. */
bool backup_keys_renew(struct backup_keys *keys, struct backup_http *http);

/* backup_keys_expire - S3 does not take them any more. Returns whether there can be new ones. */
bool backup_keys_expire(struct backup_keys *keys);
