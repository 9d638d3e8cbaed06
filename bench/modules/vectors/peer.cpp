/* hnswlib with the inner product, which is how it does cosines. */
extern "C" {
#include "peer.h"
}

#include <hnswlib/hnswlib.h>

struct peer {
    hnswlib::InnerProductSpace space;
    hnswlib::HierarchicalNSW<float> graph;

    peer(uint32_t dim, uint32_t capacity, uint32_t m, uint32_t ef_construction)
        : space(dim), graph(&space, capacity, m, ef_construction)
    {
    }
};

peer *peer_create(uint32_t dim, uint32_t capacity, uint32_t m, uint32_t ef_construction)
{
    return new peer(dim, capacity, m, ef_construction);
}

void peer_destroy(peer *self)
{
    delete self;
}

void peer_add(peer *self, uint32_t number, const float *vector)
{
    self->graph.addPoint(vector, number);
}

void peer_search(peer *self, const float *vector, uint32_t ef, uint32_t k, uint32_t *ret_numbers)
{
    self->graph.setEf(ef);
    for (auto found = self->graph.searchKnn(vector, k); !found.empty(); found.pop())
        *ret_numbers++ = found.top().second;
}
