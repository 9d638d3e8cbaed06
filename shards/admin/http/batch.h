/* Commands in RESP, put together word by word. Zeroed: empty.
 *
 * No call fails. When memory runs out, `has_failed` is set, and the batch must not run.
 */
#pragma once

#include "core/buf.h"
#include "protocol/json/reader.h"

struct gf_http_batch {
    struct gf_buf bytes;
    uint32_t count;       /* of whole commands ... */
    size_t whole_size;    /* ... and their bytes */
    uint32_t words_count; /* of the unfinished one */
    bool has_failed;
};

void gf_http_batch_add_word(struct gf_http_batch *batch, struct gf_bytes word);

/* gf_http_batch_add_json - the reader's last value, as a word. */
void gf_http_batch_add_json(struct gf_http_batch *batch, const struct gf_json_reader *reader);

/* gf_http_batch_add_words - the words of `line`, which has one space between them. */
void gf_http_batch_add_words(struct gf_http_batch *batch, const char *line);

/* gf_http_batch_word - of the unfinished command; empty if it has fewer. */
struct gf_bytes gf_http_batch_word(const struct gf_http_batch *batch, uint32_t index);

/* gf_http_batch_end_command - it has at least one word. */
void gf_http_batch_end_command(struct gf_http_batch *batch);

/* gf_http_batch_add_command - a whole one, such as "INFO everything". */
void gf_http_batch_add_command(struct gf_http_batch *batch, const char *line);
