/* Requests are written as answers are: both are RESP. */
#include "protocol/rdb/requests.h"

#include "core/assert.h"

/* A request that makes part of a collection. More gains nothing: by then what a request costs by
 * itself is less than a hundredth. */
#define REQUEST_WORDS_MAX 512
#define REQUEST_SIZE_MAX 65536

void gf_rdb_requests_init(struct gf_rdb_requests *requests,
                          bool (*done)(struct gf_rdb_requests *requests))
{
    *requests = (struct gf_rdb_requests){.done = done};
    gf_reply_init(&requests->reply, &requests->chain, 2);
}

void gf_rdb_requests_deinit(struct gf_rdb_requests *requests)
{
    gf_chain_clear(&requests->chain);
}

void gf_rdb_request_begin_alone(struct gf_rdb_requests *requests, const char *command)
{
    GF_ASSERT(requests->words == 0);
    requests->open = gf_reply_array_open(&requests->reply);
    gf_rdb_request_add_text(requests, command);
}

void gf_rdb_request_begin(struct gf_rdb_requests *requests, const char *command,
                          struct gf_bytes first)
{
    gf_rdb_request_begin_alone(requests, command);
    gf_rdb_request_add(requests, first);
}

void gf_rdb_request_add(struct gf_rdb_requests *requests, struct gf_bytes word)
{
    gf_reply_bulk(&requests->reply, word);
    requests->words++;
    requests->size += word.size;
}

void gf_rdb_request_add_text(struct gf_rdb_requests *requests, const char *word)
{
    gf_rdb_request_add(requests, gf_bytes_of(word));
}

void gf_rdb_request_add_number(struct gf_rdb_requests *requests, int64_t number)
{
    char text[GF_I64_TEXT_MAX];

    gf_rdb_request_add(requests, gf_bytes_of_i64(text, number));
}

bool gf_rdb_request_is_large(const struct gf_rdb_requests *requests)
{
    return requests->words >= REQUEST_WORDS_MAX || requests->size >= REQUEST_SIZE_MAX;
}

void gf_rdb_request_end(struct gf_rdb_requests *requests)
{
    GF_ASSERT(requests->words > 0);
    gf_reply_close(&requests->reply, requests->open, requests->words);
    gf_reply_end(&requests->reply);
    requests->words = 0;
    requests->size = 0;
    if (requests->done && !requests->stopped && !requests->done(requests))
        requests->stopped = true;
}
