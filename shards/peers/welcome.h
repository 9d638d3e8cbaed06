/* Brings a caller that has proved the secret to the right core, and answers it there. */
#pragma once

#include "shards/peers/frame.h"

struct gf_peers;

struct gf_visit {
    int handle; /* nothing is in flight on it */
    char ip[GF_ADDRESS_TEXT_MAX];
    struct gf_nonces nonces;
    struct gf_card card;
};

/* gf_welcome - takes the handle. */
void gf_welcome(struct gf_peers *peers, const struct gf_visit *visit);
