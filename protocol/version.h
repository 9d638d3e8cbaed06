/* The version of Redis whose commands and replies these are. INFO, HELLO and scripts report it, and
 * clients decide by it what they may send. */
#pragma once

#define GF_REDIS_VERSION "7.4.0"
#define GF_REDIS_VERSION_NUMBER 0x070400 /* one byte for each part */
