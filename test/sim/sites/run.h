/* One seed of two sites: main.c is the network and the checks, episodes.c is the clients, and
 * upsets.c is all else that befalls them. */
#pragma once

#include "support/site_fixture.h"

enum sites_upset {
    SITES_FIRST_DROPS = 1,
    SITES_SECOND_DROPS = 2,
    SITES_FILTER_ERRS = 4,
    SITES_SECOND_GOES_BACK = 8,
    SITES_FIRST_EVICTS = 16,
    SITES_SECOND_EVICTS = 32,
    SITES_COMPARISON_LASTS = 64, /* so that drops meet the values that it sends */
};

struct sites_comparison {
    enum { SITES_COMPARED, SITES_DUE, SITES_COMPARING } stage;
    enum gf_site_role roles[2];
    struct gf_buf names[2];
    struct gf_loader rest[2]; /* of those names */
};

struct sites_run {
    struct site_fixture sites[2];
    struct site_fixture alone; /* a server without a link, which gets the writes of both */
    const struct sites_episode *episode;
    uint64_t seed;
    uint64_t random;
    uint32_t mix;    /* drawn once, for the episode's own use */
    uint32_t serial; /* for names that are used once */
    bool traces;
    struct sites_comparison comparison;
    struct gf_buf copy; /* of site 1, at an earlier time */
};

struct sites_episode {
    const char *name;
    void (*write)(struct sites_run *run, uint8_t site); /* a client's step */
    /* What must hold after each step of the network, and once it has healed. Each may be NULL. */
    bool (*holds)(struct sites_run *run);
    bool (*ends_well)(struct sites_run *run);
    bool is_exact; /* both sites must end as `alone` does */
    bool has_one_clock;
    bool has_first_copy;  /* site 0 has data from before the link */
    bool is_updated;      /* both may begin with version 1 */
    bool first_may_yield; /* the seed picks which site loses a tie; otherwise it is site 1 */
    uint32_t upsets;      /* enum sites_upset */
};

/* The last one has no name. */
extern const struct sites_episode sites_episodes[];

void sites_time_pass(uint64_t time_ms);

/* sites_messages_lose - all that were read up to then are refused from now on. */
void sites_messages_lose(uint64_t read_ms);

void sites_upsets_begin(struct sites_run *run);
void sites_upsets_step(struct sites_run *run);
void sites_upsets_deinit(struct sites_run *run);

/* sites_comparison_finish - if one is due, or under way. */
void sites_comparison_finish(struct sites_run *run);

static inline uint32_t sites_below(struct sites_run *run, size_t limit)
{
    return (uint32_t)(gf_random_next(&run->random) % limit);
}
