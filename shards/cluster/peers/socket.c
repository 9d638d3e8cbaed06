/* The end of a connection to another node. See socket.h. */
#include "shards/cluster/peers/socket.h"

#include "core/tls_stream.h"
#include "shards/worker.h"

void gf_socket_deinit(struct gf_socket socket, struct gf_worker *worker)
{
    const char *failure;

    if (!socket.tls)
        return;
    failure = gf_tls_stream_failure(socket.tls);
    if (failure) {
        worker->counters.tls_failures++;
        gf_incident_log(worker, GF_INCIDENT_TLS,
                        "cluster: a connection to a node has failed in TLS: %s", failure);
    }
    socket.tls->ops->destroy(socket.tls);
}
