/* The contract between the commands that query an index and the server that runs them.
 *
 * An index has one *part* on each core of each node. The *origin* is the client's core. It does:
 *
 *     plan = engine->parse(work, request);
 *     question = no bytes;
 *     do {
 *         for each part, at the same time:             // with a work and a plan of its own
 *             engine->answer(plan, host, question, &answers[part]);
 *     } while (engine->merge(plan, answers, &question) == GF_SEARCH_ASK_AGAIN);
 *     engine->reply(plan, reply);
 *
 * Most queries take one round. Scored text takes one before it, for the statistics of its terms,
 * and a deep page one after it, for its values. The server need not know which round is which.
 *
 * A part keeps nothing between rounds: it may parse the request again for each. A plan belongs to
 * one core. The origin's own part may use the origin's plan.
 *
 * Every function may pause. If one fails, on the origin or on a part, gf_work_error of its work is
 * the client's answer. Questions and answers cross nodes, so their readers trust nothing.
 */
#pragma once

#include "modules/query/work.h"

struct gf_index;
struct gf_object;
struct gf_reply;
struct gf_schema;

/* The same on the origin and on all parts. A plan copies it, and borrows what it points at. */
struct gf_search_request {
    const struct gf_bytes *words; /* the command's name, the index's name, and so on */
    uint32_t words_count;         /* at least 3 */
    const struct gf_schema *schema;
    /* Or NULL. Only `parse` may read them. During FT.SYNUPDATE, they differ between parts. */
    const struct gf_synonyms *synonyms;
    uint32_t parts_count;
    uint8_t dialect; /* of a query without DIALECT; 0 means 1 */
};

/* What the server gives to one part for one round. The server embeds it in a struct of its own. */
struct gf_search_host {
    uint32_t part;   /* the index of this part's answer; the same in every round */
    uint64_t now_ms; /* hash fields that have expired by then are not loaded */

    /* Waits until the index has all earlier writes, and keeps it unchanged until `leave`. A round
     * may enter again. NULL: the host has failed the work, and `leave` is not called. */
    struct gf_index *(*enter)(struct gf_search_host *host);
    void (*leave)(struct gf_search_host *host);

    /* Whether the user may read this key. NULL: the user may read every key of the index. */
    bool (*may_read)(struct gf_search_host *host, struct gf_bytes key);
    uint64_t rights; /* hosts with the same number have the same `may_read`; 0: unknown */

    /* The value of a key, of any type. It stays unchanged until `close`, also during pauses. Never
     * called between `enter` and `leave`, and for one key at a time. It may wait.
     * NULL: the key is gone, or the host has failed the work; `close` is not called. */
    const struct gf_object *(*open)(struct gf_search_host *host, struct gf_bytes key);
    void (*close)(struct gf_search_host *host);

    /* Before `open`: names its key, and then the later ones for as long as this returns true. Their
     * values are read from disk together. It never pauses. NULL: all values are in memory. */
    bool (*prefetch)(struct gf_search_host *host, struct gf_bytes key);

    /* Counts the open key as used, for eviction. NULL: the client's reads leave no trace. */
    void (*use)(struct gf_search_host *host);
    bool evicts_by_use; /* so keys should not be used on a guess */

    /* Whether the open key may differ from what the index showed. Always true in a round that has
     * not entered the index. NULL: keys never change. */
    bool (*may_have_changed)(struct gf_search_host *host);
};

/* A parsed request. Each engine's own plan begins with this. */
struct gf_search_plan {
    struct gf_work *work; /* borrowed; the plan is in its memory */
    struct gf_search_request request;
    int64_t timeout_ms;    /* TIMEOUT, for the server to enforce; 0: none; -1: not given */
    uint64_t elapsed_ns;   /* since the request arrived; the server sets it before `reply` */
    bool keeps_statistics; /* for later requests, so even a single part is asked for them */
};

enum gf_search_next {
    GF_SEARCH_FAILED,
    GF_SEARCH_ASK_AGAIN,
    GF_SEARCH_REPLY,
};

struct gf_search_engine {
    /* Returns NULL if it fails. */
    struct gf_search_plan *(*parse)(struct gf_work *work, const struct gf_search_request *request);

    /* Appends a part's answer to an empty buffer of the caller's. Returns false if it fails. */
    bool (*answer)(struct gf_search_plan *plan, struct gf_search_host *host,
                   struct gf_bytes question, struct gf_buf *answer);

    /* Takes the `parts_count` answers of a round, and appends the next question, if any, to an
     * empty buffer of the caller's. The last round's answers are borrowed until `destroy`. */
    enum gf_search_next (*merge)(struct gf_search_plan *plan, const struct gf_bytes *answers,
                                 struct gf_buf *question);

    /* Writes one whole reply, even if the budget ends meanwhile. */
    void (*reply)(struct gf_search_plan *plan, struct gf_reply *reply);

    /* Frees what the plan holds outside its work. Call it before gf_work_deinit. */
    void (*destroy)(struct gf_search_plan *plan);
};

extern const struct gf_search_engine gf_search_engine;  /* FT.SEARCH */
extern const struct gf_search_engine gf_tagvals_engine; /* FT.TAGVALS */
extern const struct gf_search_engine gf_explain_engine; /* FT.EXPLAIN */
