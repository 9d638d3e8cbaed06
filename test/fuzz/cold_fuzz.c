/* Records of the file of cold values: any bytes, also with a right checksum, and damaged ones. */
#include "fuzz/fuzz.h"

/* Only a running core can make a record through the header. */
#include "shards/storage/cold/file.c" /* NOLINT(bugprone-suspicious-include) */

const struct gf_bytes fuzz_seeds[] = {
    GF_BYTES("checksum\x18\0\0\0\x03\0\0\0keyvalue"),
    GF_BYTES("checksum\x11\0\0\0\0\0\0\0v"),
    {0},
};

/* An accepted record is valid only at its place, in its generation, and with every bit. */
static void record_try(struct gf_cold_file *file, char *data, uint32_t size)
{
    uint64_t place = gf_cold_place(0, size);
    uint64_t checksum = checksum_of(file, place, data);
    struct gf_cold_record record;

    memcpy(data, &checksum, sizeof(checksum));
    if (!gf_cold_file_parse(file, place, data, &record))
        return;
    GF_ASSERT(record.key.size < size && record.payload.size > 0 && record.payload.size < size);
    GF_ASSERT(record.payload.data + record.payload.size == data + size);
    GF_ASSERT(!gf_cold_file_parse(file, gf_cold_place(GF_FILE_BLOCK, size), data, &record));
    file->segments->generation++;
    GF_ASSERT(!gf_cold_file_parse(file, place, data, &record));
    file->segments->generation--;
    ((uint8_t *)data)[checksum / CHAR_BIT % size] ^= (uint8_t)(1u << checksum % CHAR_BIT);
    GF_ASSERT(!gf_cold_file_parse(file, place, data, &record));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct gf_cold_segment segment = {0};
    struct gf_cold_file file = {
        .segments = &segment, .segments_count = 1, .segment_size = SEGMENT_SIZE_MAX};
    uint32_t claimed = size < VALUE_SIZE_MAX ? (uint32_t)size : VALUE_SIZE_MAX;
    struct gf_cold_record record;
    char *copy;

    (void)gf_cold_file_parse(&file, gf_cold_place(0, claimed), (const char *)data, &record);
    if (size < GF_COLD_HEADER_SIZE)
        return 0;
    copy = gf_alloc(GF_MEMORY_OTHER, claimed);
    memcpy(copy, data, claimed);
    memcpy(copy + offsetof(struct header, size), &claimed, sizeof(claimed));
    record_try(&file, copy, claimed);
    gf_free(GF_MEMORY_OTHER, copy);
    return 0;
}
