/* A client for scenes. It talks to one node, and keeps the last reply. */
#pragma once

#include "sim/client.h"
#include "sim/cluster/cluster.h"

struct sim_probe {
    struct sim_client client;
    struct sim_cluster *cluster;
    uint64_t ticks;
    bool is_answered; /* the last command, and not with an error */
    char text[256];   /* the beginning of the reply, or of its first element */
    void (*heard)(struct sim_probe *probe, const struct sim_reply *reply); /* the answer; or NULL */
    /* The same, but also for an error, and with NULL for a lost connection. */
    void (*ended)(struct sim_probe *probe, const struct sim_reply *reply);
};

void sim_probe_open(struct sim_probe *probe, struct sim_member *member);
void sim_probe_close(struct sim_probe *probe);

/* sim_probe_send - words are separated by spaces, and commands by semicolons. */
void sim_probe_send(struct sim_probe *probe, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* sim_probe_send_command - takes the command. */
void sim_probe_send_command(struct sim_probe *probe, struct sim_command *command);

/* sim_probe_set - sends a SET with a value of so many bytes. */
void sim_probe_set(struct sim_probe *probe, const char *key, size_t size);

/* sim_probe_wait - runs the cluster for at most so many election timeouts. Returns is_answered. */
bool sim_probe_wait(struct sim_probe *probe, uint32_t timeouts);

/* sim_ask - repeats a request until a leader answers it. Returns the reply as a number. */
int64_t sim_ask(struct sim_cluster *cluster, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
