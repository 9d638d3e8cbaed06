/* The size of a value of any type, in steps of work and in bytes. */
#include "modules/keyspace/type.h"

#include "core/pace.h"
#include "modules/keyspace/object.h"
#include "modules/keyspace/stub.h"

#define BLOCK_STEPS 64u  /* of a value whose length is in blocks */
#define MANY_STEPS 4096u /* more are long work, whatever the size of the elements */
#define ELEMENT_SIZE 16u /* bytes of a saved element; a guess */
#define SIZE_SAMPLES 64u /* of a value with more elements than that */

uint64_t gf_type_steps(const struct gf_type *type, const struct gf_object *object)
{
    if (!(object->flags & GF_OBJECT_POINTER))
        return gf_object_bytes(object).size / GF_PACE_STEP_SIZE;
    if (gf_object_is_stub(object))
        return gf_object_cold_size(object) / (type->length ? ELEMENT_SIZE : GF_PACE_STEP_SIZE);
    if (!type->length)
        return 0;
    return type->length(gf_object_pointer(object)) *
           (type->id == GF_TYPE_LIST || type->id == GF_TYPE_STREAM ? BLOCK_STEPS : 1);
}

uint64_t gf_type_samples(const struct gf_type *type, const void *value)
{
    return value && type->length && type->length(value) <= MANY_STEPS ? 0 : SIZE_SAMPLES;
}

uint64_t gf_type_copy_steps(const struct gf_type *type, const struct gf_object *object)
{
    uint64_t steps = gf_type_steps(type, object);

    if (steps > MANY_STEPS || !gf_object_is_structure(object))
        return steps;
    return steps +
           gf_type_memory(type, object, gf_type_samples(type, gf_object_pointer(object)), NULL) /
               GF_PACE_STEP_SIZE;
}

size_t gf_type_memory(const struct gf_type *type, const struct gf_object *object, uint64_t samples,
                      struct gf_pace *pace)
{
    size_t size = gf_object_memory(object);

    if (gf_object_is_structure(object))
        size += type->memory(gf_object_pointer(object), samples, pace);
    return size;
}
