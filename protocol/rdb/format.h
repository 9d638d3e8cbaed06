/* The numbers of the RDB format: what a byte in front of a record says.
 *
 *   "REDIS0011"  the version, four digits; or "VALKEY080", three
 *   records      a byte of gf_rdb_opcode and its data; or expiry, a byte of gf_rdb_type, key, value
 *   0xff         the end, and since version 5 the CRC-64 of all before, low byte first; 0 = none
 *
 * A length says with its first two bits how long it is itself, or that a number or compressed text
 * follows (protocol/rdb/cursor.h).
 */
#pragma once

#define GF_RDB_MAGIC "REDIS"
#define GF_RDB_MAGIC_VALKEY "VALKEY"
#define GF_RDB_HEADER_SIZE 9 /* the magic and the version */
#define GF_RDB_CHECKSUM_SIZE 8

/* The first version that has ... */
#define GF_RDB_VERSION_CHECKED 5       /* a checksum */
#define GF_RDB_VERSION_DUMP 6          /* DUMP and RESTORE: Redis 2.6 */
#define GF_RDB_VERSION_MODULE 8        /* GF_RDB_MODULE_2: Redis 4.0 */
#define GF_RDB_VERSION_STREAM 9        /* GF_RDB_STREAM: Redis 5.0 */
#define GF_RDB_VERSION_STREAM_2 10     /* GF_RDB_STREAM_2: Redis 7.0 */
#define GF_RDB_VERSION_FUNCTION 10     /* GF_RDB_FUNCTION: Redis 7.0 */
#define GF_RDB_VERSION_FIELD_EXPIRY 12 /* GF_RDB_HASH_EXPIRING: Redis 7.4 */
#define GF_RDB_VERSION_ARRAY 14        /* GF_RDB_ARRAY: Redis 8.8 */
#define GF_RDB_VERSION_VALKEY 80       /* Valkey's own magic and types: Valkey 9.0 */

enum gf_rdb_opcode {
    GF_RDB_KEY_META = 243,   /* Redis 8.6: what modules have attached to the next key */
    GF_RDB_SLOT = 244,       /* how many keys a slot has: three lengths */
    GF_RDB_FUNCTION = 245,   /* a library: its text */
    GF_RDB_MODULE_AUX = 247, /* what a module keeps besides keys */
    GF_RDB_IDLE = 248,       /* of the next key, in seconds */
    GF_RDB_FREQUENCY = 249,  /* of the next key; a byte */
    GF_RDB_AUX = 250,        /* a name and a value, both texts */
    GF_RDB_RESIZE = 251,     /* keys, and keys that expire */
    GF_RDB_EXPIRE_MS = 252,  /* of the next key: 8 bytes */
    GF_RDB_EXPIRE_S = 253,   /* the same: 4 bytes */
    GF_RDB_DATABASE = 254,   /* of the keys that follow */
    GF_RDB_END = 255,
};

enum gf_rdb_type {
    GF_RDB_STRING = 0,
    GF_RDB_LIST = 1,
    GF_RDB_SET = 2,
    GF_RDB_ZSET = 3, /* scores as text */
    GF_RDB_HASH = 4,
    GF_RDB_ZSET_2 = 5, /* scores as 8 bytes */
    GF_RDB_MODULE = 6, /* of a version of modules that was never released; its end is unknown */
    GF_RDB_MODULE_2 = 7,
    GF_RDB_HASH_ZIPMAP = 9,
    GF_RDB_LIST_ZIPLIST = 10,
    GF_RDB_SET_INTSET = 11,
    GF_RDB_ZSET_ZIPLIST = 12,
    GF_RDB_HASH_ZIPLIST = 13,
    GF_RDB_LIST_QUICKLIST = 14, /* of ziplists */
    GF_RDB_STREAM = 15,
    GF_RDB_HASH_LISTPACK = 16,
    GF_RDB_ZSET_LISTPACK = 17,
    GF_RDB_LIST_QUICKLIST_2 = 18, /* of listpacks and single elements */
    GF_RDB_STREAM_2 = 19,         /* and what was deleted, and what groups have read */
    GF_RDB_SET_LISTPACK = 20,
    GF_RDB_STREAM_3 = 21, /* and when consumers were active */
    /* From here on, Redis and Valkey give the same numbers to different types. Valkey: */
    GF_RDB_HASH_2 = 22, /* field, value, expiry in 8 bytes or -1 */
    /* The release candidates of Redis 7.4: */
    GF_RDB_HASH_EXPIRING_RC = 22,          /* expiry or 0, as a length; field, value */
    GF_RDB_HASH_LISTPACK_EXPIRING_RC = 23, /* field, value, expiry or 0 */
    /* Redis. Both hashes begin with their earliest expiry, in 8 bytes: */
    GF_RDB_HASH_EXPIRING = 24,          /* 1 + expiry - the earliest, or 0; field, value */
    GF_RDB_HASH_LISTPACK_EXPIRING = 25, /* field, value, expiry or 0 */
    GF_RDB_STREAM_4 = 26,               /* and the ids by which XADD recognises duplicates */
    GF_RDB_STREAM_5 = 27,               /* and pending entries that XNACK has released */
    GF_RDB_ARRAY = 28,                  /* array.h */
};

/* A score of GF_RDB_ZSET begins with the size of its text, or is one of these bytes. */
#define GF_RDB_SCORE_NAN 253
#define GF_RDB_SCORE_INFINITY 254
#define GF_RDB_SCORE_MINUS_INFINITY 255

/* An entry of a stream's listpack, its first element. */
#define GF_RDB_ENTRY_DELETED 1
#define GF_RDB_ENTRY_SAME_FIELDS 2 /* as the first of its listpack */
