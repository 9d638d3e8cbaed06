/* See switch_master.h. */
#include "shards/cluster/switch_master.h"

#include "shards/clients/cluster.h"
#include "shards/messages/publish.h"
#include "shards/worker.h"

static void address_add(struct gf_buf *text, const struct gf_worker *worker, uint32_t seat)
{
    char port[GF_I64_TEXT_MAX];

    gf_buf_add_text(text, " ");
    gf_buf_add_text(text, gf_cluster_seat_host(worker, seat).endpoint);
    gf_buf_add_text(text, " ");
    gf_buf_add(text, gf_bytes_of_u64(port, worker->view.seats[seat].port));
}

void gf_switch_master_tell(struct gf_worker *worker, uint32_t former)
{
    const struct gf_view *view = &worker->view;
    struct gf_buf text = {0};

    if (view->last_leader == former || !worker->settings.sentinel_master_name[0])
        return;
    gf_buf_add_text(&text, worker->settings.sentinel_master_name);
    address_add(&text, worker, former == GF_NO_SEAT ? view->self : former);
    address_add(&text, worker, view->last_leader);
    gf_publish_here(worker, GF_SUBSCRIPTION_CHANNEL, GF_BYTES("+switch-master"),
                    (struct gf_bytes){.data = text.data, .size = text.size});
    gf_buf_deinit(&text);
}
