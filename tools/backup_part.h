/* The format of a stored backup: a sequence of parts, each a header and then records.
 *
 * The header is "GOFISHBK" and ten numbers of 8 bytes, little-endian:
 *
 *   OFFSET  MEANING
 *        8  BACKUP_FORMAT. Every later format keeps it here
 *       16  the eight fields of struct backup_header, in their order
 *       80  XXH3 of the 80 bytes before
 *
 * A record is 'C', a size of 8 bytes and a chunk of that size; or 'M' and the time of a mark.
 * backup_capture.h says what those are.
 *
 * Functions that return a text give the reason for a refusal, as in "part 3 is cut short", or NULL.
 */
#pragma once

#include "core/buf.h"

#define BACKUP_FORMAT 1
#define BACKUP_HEADER_SIZE 88
#define BACKUP_PART_MAX (16u << 20) /* bytes, with the header */

/* It describes its part, and the backup up to the end of that part. */
struct backup_header {
    uint64_t id;         /* random; the same in all parts of a backup */
    uint64_t number;     /* of the part, from 1 */
    uint64_t size;       /* of the part */
    uint64_t checksum;   /* XXH3 of its records */
    uint64_t total_size; /* of all parts so far */
    uint64_t first_ms;   /* the first mark so far, or 0 */
    uint64_t last_ms;    /* the last mark so far, or 0 */
    uint64_t is_last;    /* 1 if no part follows */
};

struct backup_record {
    uint64_t time_ms; /* of a mark; 0 for a chunk */
    struct gf_bytes chunk;
};

/* The part that is being written. It starts zeroed, but for header.id. */
struct backup_part {
    struct backup_header header;
    struct gf_buf bytes; /* owned */
};

bool backup_part_has_room(const struct backup_part *part, struct backup_record record);
void backup_part_add(struct backup_part *part, struct backup_record record);
/* backup_part_seal - returns the whole part, valid until the next call, and begins the next one. */
struct gf_bytes backup_part_seal(struct backup_part *part, bool is_last);

/* backup_header_parse - the header that `bytes` begin with. */
const char *backup_header_parse(struct gf_bytes bytes, struct backup_header *ret_header);

/* backup_part_check - whether this part is whole, and the next one of its backup.
 *
 * header     of the part before, or zeroed. It becomes that of this part, if the part is good.
 */
const char *backup_part_check(struct gf_bytes part, struct backup_header *header);

/* backup_record_next - takes a record off `records`; false if they do not begin with one. */
bool backup_record_next(struct gf_bytes *records, struct backup_record *ret_record);
