/* The classes of events on keys. The letters are those of notify-keyspace-events. */
#pragma once

enum gf_event_class {
    GF_EVENT_GENERIC = 1u << 0,  /* g: DEL, EXPIRE, RENAME …            */
    GF_EVENT_STRING = 1u << 1,   /* $: SET, APPEND, INCR …              */
    GF_EVENT_LIST = 1u << 2,     /* l                                   */
    GF_EVENT_SET = 1u << 3,      /* s                                   */
    GF_EVENT_HASH = 1u << 4,     /* h                                   */
    GF_EVENT_ZSET = 1u << 5,     /* z                                   */
    GF_EVENT_STREAM = 1u << 6,   /* t                                   */
    GF_EVENT_EXPIRED = 1u << 7,  /* x                                   */
    GF_EVENT_EVICTED = 1u << 8,  /* e                                   */
    GF_EVENT_KEY_MISS = 1u << 9, /* m                                   */
    GF_EVENT_NEW = 1u << 10,     /* n                                   */
    GF_EVENT_MODULE = 1u << 11,  /* d: types from outside the tree      */
    GF_EVENT_CHANGED = 1u << 12, /* no letter: the key is not what it was; for who watches keys */
    GF_EVENT_BARREN = 1u << 13,  /* besides CHANGED: it has nothing new for who waits for the key */
    GF_EVENT_STAMP = 1u << 14,   /* never emitted: a change sets its key's access time */
    GF_EVENT_ARRAY = 1u << 15,   /* a                                   */
};
