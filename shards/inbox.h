/* What a core receives from other cores: each message goes to the room that handles its kind. */
#pragma once

#include <stdint.h>

struct gf_core;
struct gf_message;

/* gf_inbox_receive - the gf_core.receive of every worker. */
void gf_inbox_receive(struct gf_core *core, struct gf_message **messages, uint32_t count);
