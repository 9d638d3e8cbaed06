/* The option notify-keyspace-events: its letters as bits, and back. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#define GF_NOTIFY_KEYSPACE (1u << 30) /* K; lower bits: gf_event_class and subkeys.h */
#define GF_NOTIFY_KEYEVENT (1u << 31) /* E */
#define GF_NOTIFY_TEXT_MAX 32

/* gf_notify_parse - Redis's letters; false when one is none of them.
 * gf_notify_format - in Redis's order; at most GF_NOTIFY_TEXT_MAX bytes, terminated. */
bool gf_notify_parse(const char *text, uint32_t *ret_flags);
void gf_notify_format(uint32_t flags, char *text);
