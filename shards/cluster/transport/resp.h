/* RESP as a caller sees it: writing requests, and reading replies. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "core/buf.h"
#include "shards/base/partitions/keys.h"

/* Two replies of their own that only circuits carry. No command or script can make them. */
#define GF_RESP_BOUNCE                                                                             \
    '@' /* and a version of the map: the request has not run, nor will later ones */
#define GF_RESP_PUSH '>'

/* Finds the ends of replies in a stream that arrives in pieces. Zeroed: between two replies. */
struct gf_resp_scanner {
    uint64_t elements_left; /* of the reply, with the one that is being read */
    uint64_t bytes_left;    /* of a bulk string */
    char line[20];          /* the beginning of the line that is being read */
    uint8_t line_size;      /* 0: it has not begun */
    char last;              /* of its bytes */
    bool ends_bulk;         /* it follows the bytes of a bulk string, and must be empty */
    bool is_broken;         /* the stream is no RESP */
};

/* gf_resp_scan - takes bytes up to the end of a reply. Returns how many; or 0 if the reply goes on
 * beyond them, or the scanner is broken. */
size_t gf_resp_scan(struct gf_resp_scanner *scanner, struct gf_bytes bytes);

/* The rest take whole replies. They pass over what does not fit, and never read beyond the end. */

static inline bool gf_resp_is(struct gf_bytes reply, char type)
{
    return reply.size > 0 && reply.data[0] == type;
}

bool gf_resp_is_null(struct gf_bytes reply);

/* gf_resp_number - of an integer or a bounce; the count of an aggregate. 0 if there is none. */
int64_t gf_resp_number(struct gf_bytes reply);

/* gf_resp_count - of an array, a set or a push, which has that many elements; otherwise 0. */
uint64_t gf_resp_count(struct gf_bytes reply);

/* gf_resp_body - the elements of an aggregate, or the bytes of a bulk string. */
struct gf_bytes gf_resp_body(struct gf_bytes reply);

/* gf_resp_next - takes the first element off `rest`; empty if there is none. */
struct gf_bytes gf_resp_next(struct gf_bytes *rest);

/* gf_resp_next_text - gf_resp_body of gf_resp_next. */
struct gf_bytes gf_resp_next_text(struct gf_bytes *rest);

#define GF_RESP_HEADER_SIZE_MAX (GF_I64_TEXT_MAX + 3)

/* gf_resp_format_header - the line that begins an array ('*') or a word ('$'), in `room`. */
struct gf_bytes gf_resp_format_header(char room[GF_RESP_HEADER_SIZE_MAX], char type,
                                      uint64_t number);

/* GF_WORD_OF - the digits of an unsigned number. They last until the end of the block. */
#define GF_WORD_OF(number) gf_bytes_of_u64((char[GF_I64_TEXT_MAX]){0}, number)

/* A request is a header with the number of its words, and each word. */
void gf_resp_put_header(struct gf_chain *out, char type, uint64_t number);
void gf_resp_put_word(struct gf_chain *out, struct gf_bytes word);
void gf_resp_put_number(struct gf_chain *out, uint64_t number);
/* gf_resp_put_chain - a word; the chain is empty afterwards. */
void gf_resp_put_chain(struct gf_chain *out, struct gf_chain *word);
void gf_resp_put_request(struct gf_chain *out, const struct gf_bytes *words, uint32_t count);

/* The same for a buffer, like gf_buf_add. */
void gf_resp_add_word(struct gf_buf *out, struct gf_bytes word);
void gf_resp_add_request(struct gf_buf *out, const struct gf_bytes *words, uint32_t count);

/* gf_resp_error_text - of a whole error reply: its line, without the sign. */
static inline struct gf_bytes gf_resp_error_text(struct gf_bytes reply)
{
    return (struct gf_bytes){reply.data + 1, reply.size - 3};
}
