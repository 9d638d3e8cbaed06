/* See capture.h. */
#include "sim/outside/capture.h"

#include "core/text.h"
#include "shards/base/placement/wire_format.h"
#include "sim/outside/restore.h"

#define READS_MAX 200 /* for one cut; then the reader is opened again */

void sim_capture_init(struct sim_capture *capture, struct sim_side nodes)
{
    *capture = (struct sim_capture){.nodes = nodes, .state = GF_TAIL_GONE};
    sim_probe_open(&capture->probe, nodes.first);
}

void sim_capture_deinit(struct sim_capture *capture)
{
    gf_buf_deinit(&capture->goals);
    gf_buf_deinit(&capture->origin);
    gf_buf_deinit(&capture->log);
}

static void origin_heard(struct sim_probe *probe, const struct sim_reply *reply)
{
    struct gf_buf *chunk = &gf_container(probe, struct sim_capture, probe)->origin;
    struct gf_loader loader = gf_loader_of(reply->text);
    struct gf_archive_origin origin;

    SIM_CHECK(probe->client.world, gf_archive_load_origin(&loader, &origin) == GF_OK);
    chunk->size = 0;
    gf_buf_add(chunk,
               (struct gf_bytes){reply->text.data, reply->text.size - gf_loader_left(&loader)});
}

static void goals_set(struct sim_capture *capture, const struct gf_log_place *places)
{
    struct gf_chain chain = {0};

    for (uint32_t id = 0; id < capture->probe.cluster->partitions; id++)
        gf_archive_save_place(&(struct gf_saver){.chain = &chain}, (uint16_t)id, places[id]);
    gf_buf_take_chain(&capture->goals, &chain);
}

static void cut_heard(struct sim_probe *probe, const struct sim_reply *reply)
{
    struct gf_log_place ends[SIM_CLUSTER_PARTITIONS_MAX] = {0};

    for (uint32_t i = 0; i < reply->elements_count; i++) {
        struct gf_loader loader = gf_loader_of(reply->elements[i].text);

        (void)gf_load_u64(&loader); /* the time */
        while (gf_loader_left(&loader) > 0) {
            struct gf_log_place end;
            uint16_t id = gf_archive_load_place(&loader, probe->cluster->partitions, &end);

            ends[id] = end;
        }
    }
    goals_set(gf_container(probe, struct sim_capture, probe), ends);
}

static void fragments_heard(struct sim_probe *probe, const struct sim_reply *reply)
{
    struct sim_capture *capture = gf_container(probe, struct sim_capture, probe);
    struct gf_loader loader = gf_loader_of(reply->text);
    struct gf_fragment fragment;

    capture->state = (enum gf_tail_state)gf_load_u64(&loader);
    gf_buf_add(&capture->log, (struct gf_bytes){loader.at, gf_loader_left(&loader)});
    while (gf_loader_left(&loader) > 0) {
        if (!gf_archive_load_fragment(&loader, capture->places, probe->cluster->partitions,
                                      &fragment))
            sim_fail(probe->client.world, "a fragment does not continue its log");
    }
}

/* It uses up the goals as its last word. */
static bool ask(struct sim_capture *capture, const char *request,
                void (*heard)(struct sim_probe *, const struct sim_reply *))
{
    struct sim_command command = {0};

    sim_cluster_say(capture->probe.cluster, "backup sends: %s", request);
    for (struct gf_bytes words = gf_bytes_of(request); words.size > 0;)
        sim_command_add(&command, gf_text_cut(&words, ' '));
    if (capture->goals.size > 0)
        sim_command_add(&command, gf_buf_bytes(&capture->goals));
    capture->goals.size = 0;
    capture->state = GF_TAIL_BROKEN;
    capture->probe.heard = heard;
    sim_probe_send_command(&capture->probe, &command);
    return sim_probe_wait(&capture->probe, SIM_LOAD_PATIENCE);
}

static bool reader_open(struct sim_capture *capture)
{
    if (capture->state == GF_TAIL_GONE) {
        memset(capture->places, 0, sizeof(capture->places));
        capture->start = capture->log.size;
    }
    sim_probe_close(&capture->probe);
    sim_probe_open(&capture->probe, sim_side_draw(capture->nodes));
    if (!ask(capture, "ARCHIVE DESCRIBE", origin_heard))
        return false;
    goals_set(capture, capture->places);
    return ask(capture, "ARCHIVE OPEN 1 60", NULL);
}

static bool cut_try(struct sim_capture *capture)
{
    if (capture->state != GF_TAIL_REACHED && capture->state != GF_TAIL_MISSED &&
        !reader_open(capture))
        return false;
    if (!ask(capture, "ARCHIVE CUT", cut_heard))
        return false;
    for (int i = 0; i < READS_MAX && ask(capture, "ARCHIVE READ 1", fragments_heard); i++) {
        if (capture->state != GF_TAIL_READING && capture->state != GF_TAIL_WAITING)
            break;
        sim_cluster_run(capture->probe.cluster,
                        capture->state == GF_TAIL_WAITING ? (uint64_t)i * SIM_MS : 0);
    }
    return capture->state == GF_TAIL_REACHED;
}

struct sim_cut sim_capture_cut(struct sim_capture *capture)
{
    struct sim_cluster *cluster = capture->probe.cluster;

    for (uint32_t tries = 0; !cut_try(capture); tries++) {
        SIM_CHECK(cluster->world, tries < SIM_LOAD_PATIENCE);
        sim_cluster_run(cluster, cluster->timeout_ns);
    }
    return (struct sim_cut){.start = capture->start, .end = capture->log.size};
}

void sim_capture_restore(const struct sim_capture *capture, struct sim_cut cut,
                         struct sim_member *member)
{
    struct gf_bytes log = {capture->log.data + cut.start, cut.end - cut.start};

    sim_member_replace_disk(member, NULL);
    sim_restore(&member->node.machine, gf_buf_bytes(&capture->origin), log);
}
