/* TS._PEEK: what a command that calls may ask of series on any core or node.
 *
 *     TS._PEEK key question operand [key question operand ...]
 *
 * Each answer is a bulk string: a byte of enum gf_peek_status, and then what the question says.
 */
#pragma once

#include "modules/series/type.h"

enum gf_peek_question {
    GF_PEEK_HEAD = 'H',    /* as gf_series_head_save */
    GF_PEEK_FACTS = 'F',   /* the head, and gf_series_facts_save; with any operand, the blocks */
    GF_PEEK_LINK = 'K',    /* if it has a link to this key, a byte: whether it is the target */
    GF_PEEK_TOUCHED = 'T', /* the targets that a sample at this time may concern; or all */
    GF_PEEK_LATEST = 'L',  /* the struct gf_sample of the rule for this target; or nothing */
    GF_PEEK_ROWS = 'R',    /* the cells for this saved range */
};

enum gf_peek_status { GF_PEEK_FOUND, GF_PEEK_MISSING, GF_PEEK_WRONG_TYPE, GF_PEEK_TOO_LARGE };

struct gf_peek {
    struct gf_bytes key; /* these three are borrowed */
    struct gf_bytes operand;
    char question;
    /* Set by gf_peeks_ask: */
    enum gf_peek_status status;
    struct gf_bytes answer; /* valid as long as the peeks */
};

/* Questions that are asked together. Zeroed at first. */
struct gf_peeks {
    struct gf_buf all;   /* struct gf_peek */
    struct gf_buf reply; /* has the answers */
};

static inline size_t gf_peeks_count(const struct gf_peeks *peeks)
{
    return peeks->all.size / sizeof(struct gf_peek);
}

static inline struct gf_peek *gf_peeks_at(const struct gf_peeks *peeks, size_t index)
{
    return (struct gf_peek *)(void *)peeks->all.data + index;
}

void gf_peeks_add(struct gf_peeks *peeks, struct gf_bytes key, enum gf_peek_question question,
                  struct gf_bytes operand);

/* gf_peeks_ask - in one call, once. false: it has failed, which is answered. */
bool gf_peeks_ask(struct gf_peeks *peeks, struct gf_calls *calls);

void gf_peeks_deinit(struct gf_peeks *peeks);

/* gf_peek_is_found - answers the error if it is not. */
bool gf_peek_is_found(struct gf_exec *x, const struct gf_peek *peek);

/* gf_peek_head - into a zeroed head, which needs gf_series_head_deinit. false: there is none, which
 * is answered. */
bool gf_peek_head(struct gf_exec *x, const struct gf_peek *peek, struct gf_series_head *ret_head);

/* gf_peek_confirms - of a GF_PEEK_LINK: the series has the link, and is that end of it. */
static inline bool gf_peek_confirms(const struct gf_peek *peek, bool is_target)
{
    return peek->answer.size == 1 && peek->answer.data[0] == is_target;
}

/* gf_series_facts_save - for TS.INFO: the count of samples, the memory, the first and last time,
 * and the count of blocks. `has_blocks` adds the two times, the count and the size of each. */
void gf_series_facts_save(const struct gf_series *series, bool has_blocks, struct gf_saver *saver);
