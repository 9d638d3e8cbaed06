/* AWS Signature Version 4. libcurl can sign, too, but its versions differ in how they escape a
 * query, and 8.14 does it wrong. */
#pragma once

#include "tools/backup_keys.h"

/* backup_sign - adds all headers of a request to S3. Its URL must be canonical: it has a path that
 * needs no escapes, and its parameters are sorted and escaped. */
void backup_sign(struct backup_http *http, const struct backup_keys *keys,
                 const struct backup_http_request *request);
