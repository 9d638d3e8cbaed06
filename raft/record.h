/* One thing that a group writes down in the log of its core. */
#pragma once

#include <stdint.h>

#include "core/bytes.h"

struct gf_kept;

enum gf_record_type {
    GF_RECORD_ENTRY = 1, /* of a group's log: index, term, payload                       */
    GF_RECORD_HARDSTATE, /* of a group: term, and in `index` who it voted for; payload:
                          * 8 bytes of its floor (spread.h), if it has one               */
    GF_RECORD_TRUNCATE,  /* of a group: its entries from `index` on are no more          */
    GF_RECORD_BEGIN,     /* of a group: the last entry had this index and term; payload: its
                          * members. Who has nothing from before can begin here          */
    GF_RECORD_COMMIT,    /* in a cluster: its entries up to `index` are committed        */
    GF_RECORD_RESET,     /* in a cluster: as BEGIN, and all its earlier entries are void */
    GF_RECORD_TYPES_END
};

/* Bytes that belong at `offset` of a payload, and lie elsewhere in memory. */
struct gf_inset {
    size_t offset;
    struct gf_bytes bytes;
};

struct gf_record {
    enum gf_record_type type;
    uint8_t kind;   /* of an entry: what the group wants to know of it again    */
    uint16_t group; /* 0 .. partitions - 1                                      */
    uint64_t index;
    uint64_t term;
    struct gf_bytes payload;      /* any size; larger ones than a segment lie in several      */
    struct gf_kept *holder;       /* that owns the payload, and lets the log refer to it; or NULL */
    const struct gf_inset *inset; /* of a record without a holder that is appended; or NULL */
};
