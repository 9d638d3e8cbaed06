/* The type of strings: named, hashed, saved and loaded. */
#include "core/alloc.h"
#include "core/hash.h"
#include "modules/keyspace/dump.h"
#include "modules/strings/strings.h"

static const char *string_encoding_name(const struct gf_object *object)
{
    switch ((enum gf_string_encoding)gf_object_encoding(object)) {
    case GF_STRING_INT:
        return "int";
    case GF_STRING_EMBSTR:
        return "embstr";
    case GF_STRING_RAW:
        return "raw";
    }
    gf_panic(__FILE__, __LINE__, "a string has one of its encodings");
}

/* A number hashes as its text does. */
static uint64_t string_digest(const struct gf_object *object, uint64_t seed)
{
    char number[GF_I64_TEXT_MAX];
    struct gf_bytes bytes = gf_string_bytes(object, number);

    return gf_hash64(bytes.data, bytes.size, seed);
}

static void string_save(const struct gf_object *object, struct gf_saver *saver)
{
    uint8_t encoding = gf_object_encoding(object);

    gf_save_u64(saver, encoding);
    if (encoding == GF_STRING_INT)
        gf_save_i64(saver, gf_object_int(object));
    else
        gf_save_bytes(saver, gf_object_bytes(object));
}

static bool string_load(struct gf_loader *loader, struct gf_value *ret_value)
{
    uint64_t encoding = gf_load_u64(loader);
    int64_t number;
    struct gf_bytes bytes = {.data = (const char *)&number, .size = sizeof(number)};
    char *block;

    if (encoding == GF_STRING_INT)
        number = gf_load_i64(loader);
    else
        bytes = gf_load_bytes(loader);
    if (encoding > GF_STRING_RAW ||
        (encoding == GF_STRING_EMBSTR && bytes.size > GF_STRING_EMBSTR_MAX) ||
        !gf_loader_ok(loader))
        return false;
    block = gf_alloc_try(GF_MEMORY_DATA, bytes.size);
    if (block == NULL)
        return false;
    gf_pace_copy(loader->pace, block, bytes);
    *ret_value = (struct gf_value){.type = GF_TYPE_STRING,
                                   .encoding = (uint8_t)encoding,
                                   .bytes = {.data = block, .size = bytes.size}};
    return true;
}

const struct gf_type gf_string_type = {
    .name = "string",
    .id = GF_TYPE_STRING,
    .encoding_name = string_encoding_name,
    .digest = string_digest,
    .save = string_save,
    .load = string_load,
};
