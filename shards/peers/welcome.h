/* Brings a caller that has proved the secret to the right core, and answers it there. */
#pragma once

#include "shards/peers/greeting.h"

struct gf_peers;

struct gf_visit {
    int handle; /* nothing is in flight on it */
    char ip[GF_ADDRESS_TEXT_MAX];
    struct gf_nonces nonces;
    bool is_relay; /* it has a greeting, and no card */
    struct gf_card card;
    struct gf_greeting greeting;
};

/* gf_welcome - takes the handle. */
void gf_welcome(struct gf_peers *peers, const struct gf_visit *visit);
