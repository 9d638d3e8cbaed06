/* A rolling update to a release of the future, which calls one write command new. */
#include "shards/base/partitions/release.h"
#include "shards/cluster/peers/identity.h"
#include "sim/spread/course.h"
#include "sim/spread/trials.h"

#define FUTURE 200 /* a version that no real release speaks */
#define NOVEL "ZREMRANGEBYLEX missing - +"

static const struct gf_novelty novelties[] = {{.name = "zremrangebylex", .version = FUTURE}, {0}};
static const struct gf_release future = {
    .oldest = GF_RELEASE_OLDEST, .newest = FUTURE, .novelties = novelties};

static const char *restart_lack(struct sim_cluster *cluster)
{
    for (uint32_t seat = 0; seat < cluster->size; seat++) {
        if (cluster->members[seat].rest_ns != 0)
            return "a node does not restart";
    }
    return sim_health_lack(cluster);
}

/* release: NULL for today's. */
static void update(struct sim_member *member, const struct gf_release *release)
{
    member->release = release;
    sim_member_stop(member, 1);
    sim_course_await(member->cluster, restart_lack);
}

static bool has_risen(const struct sim_member *member)
{
    return member->runs && atomic_load(&member->node.server.identity->version) == FUTURE;
}

static const char *rise_lack(struct sim_cluster *cluster)
{
    for (uint32_t seat = 0; seat < cluster->size; seat++) {
        if (!has_risen(&cluster->members[seat]))
            return "the version does not rise";
    }
    return NULL;
}

static void old_version_expect(struct sim_member *member)
{
    sim_cluster_run(member->cluster, 2 * SIM_AFTERMATH * member->cluster->timeout_ns);
    if (has_risen(member))
        sim_fail(member->cluster->world, "the version rises too early");
    if (sim_course_try(member, NOVEL) == 0)
        sim_fail(member->cluster->world, "a new command is not held back");
}

/* A cache forgets any node but a founder while it is down. */
void sim_trial_update(struct sim_cluster *cluster)
{
    struct sim_member *last = sim_course_draw(cluster);
    struct sim_member *other = &cluster->members[(last->seat + 1) % cluster->size];

    sim_course_quiet(cluster);
    for (uint32_t i = 1; i < cluster->size; i++)
        update(&cluster->members[(last->seat + i) % cluster->size], &future);
    old_version_expect(other);
    if (cluster->has_copies || last->seat < cluster->founders) {
        sim_member_stop(last, SIM_LASTING_NS);
        old_version_expect(other);
        update(last, NULL);
        old_version_expect(other);
    }
    sim_course.users.are_paused = false;
    sim_course_get_busy(cluster);
    update(last, &future);
    sim_course_await(cluster, rise_lack);
    sim_course_rest(cluster);
    if (sim_course_ask(other, NOVEL) != 0)
        sim_fail(cluster->world, "a new command is still held back");
}
