/* Chooses the walk by the type. See defrag.h. */
#include "modules/builtin/defrag.h"

#include "modules/arrays/tree.h"
#include "modules/keyspace/stub.h"
#include "modules/lists/deque.h"
#include "modules/shapes/dict_defrag.h"
#include "modules/streams/stream.h"
#include "modules/suggest/dictionary.h"
#include "modules/vectorsets/set.h"
#include "modules/zsets/zsets.h"

bool gf_object_defrag(const struct gf_object *object, struct gf_defrag_walk *walk)
{
    if (!gf_object_is_structure(object))
        return true;
    switch ((int)gf_object_type(object)) {
    case GF_TYPE_HASH:
    case GF_TYPE_SET:
        return gf_dict_defrag(gf_object_pointer(object), walk, NULL);
    case GF_TYPE_ZSET:
        return gf_zset_tree_defrag(gf_object_pointer(object), walk);
    case GF_TYPE_LIST:
        return gf_deque_defrag(gf_object_pointer(object), walk);
    case GF_TYPE_ARRAY:
        return gf_array_tree_defrag(gf_object_pointer(object), walk);
    case GF_TYPE_STREAM:
        return gf_stream_defrag(gf_object_pointer(object), walk);
    case GF_TYPE_SUGGESTIONS:
        return gf_suggestions_defrag(gf_object_pointer(object), walk);
    case GF_TYPE_VECTOR_SET:
        return gf_vset_defrag(gf_object_pointer(object), walk);
    default:
        return true;
    }
}
