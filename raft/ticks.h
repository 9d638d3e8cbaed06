/* Replication counts time in ticks, and reads no clock. So a core that has stood still for a while
 * does not conclude that all others are dead. */
#pragma once

#include <stdint.h>

#define GF_ELECTION_TICKS 10u
#define GF_HEARTBEAT_TICKS 2u
#define GF_CURRENT_TICKS (6 * (uint64_t)GF_ELECTION_TICKS) /* twice the lag that always passes */
