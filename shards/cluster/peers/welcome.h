/* Brings a caller that has proved the secret to the right core, and answers it there. */
#pragma once

#include "shards/cluster/peers/greeting.h"
#include "shards/cluster/peers/opening.h"
#include "shards/cluster/peers/socket.h"

struct gf_peers;

struct gf_visit {
    struct gf_socket socket; /* nothing is in flight on it */
    char ip[GF_ADDRESS_TEXT_MAX];
    struct gf_opening opening;
    const struct gf_proof_key *key; /* that the caller has proved; borrowed */
    bool is_relay;                  /* it has a greeting, and no card */
    struct gf_card card;
    struct gf_greeting greeting;
};

/* gf_welcome - takes the socket. */
void gf_welcome(struct gf_peers *peers, const struct gf_visit *visit);
