/* Single requests to S3 and STS, by libcurl. What cannot pass ends the program, as in client.h. */
#pragma once

#include <curl/curl.h>

#include "core/buf.h"

struct backup_http_request {
    const char *method, *url;
    struct gf_bytes body;
};

/* It must stay where backup_http_init has made it. */
struct backup_http {
    CURL *curl;
    struct curl_slist *headers; /* of the next request */
    bool was_answered;          /* ever */

    /* Of the last request. */
    const char *method, *url; /* borrowed */
    long status;              /* 0: there was no answer */
    CURLcode code;
    char error[CURL_ERROR_SIZE];
    struct gf_buf answer;
};

/* backup_http_setting - the option, or else the environment's variable, or else NULL. */
const char *backup_http_setting(const char *option, const char *variable);

/* backup_http_init - `cacert` may be NULL. */
void backup_http_init(struct backup_http *http, const char *cacert);
void backup_http_deinit(struct backup_http *http);

/* backup_http_add_parameter - appends "name=value&" to a query, unless the value is empty. */
void backup_http_add_parameter(struct gf_buf *query, const char *name, struct gf_bytes value);
void backup_http_add_header(struct backup_http *http, const char *name, const char *value);

/* backup_http_send - one try. Returns whether the status is 2xx. */
bool backup_http_send(struct backup_http *http, const struct backup_http_request *request);

/* backup_http_text - of the answer's first element with this name; or empty. */
struct gf_bytes backup_http_text(const struct backup_http *http, const char *name);

/* After a try that has failed. */
bool backup_http_has_code(const struct backup_http *http, const char *code);
bool backup_http_is_worth_retry(const struct backup_http *http);
_Noreturn void backup_http_fail(const struct backup_http *http);
