/* See documents.h. */
#include "sim/search/documents.h"

#include <stdio.h>

#define KEYS 24
#define COVERED_KEYS 15 /* the first ones have the prefix; their rows fit a sim_reply */
#define TAGS 3
#define WORDS 4
#define VECTORS 17 /* so few that documents share them, and dead ones return */
#define GRAPH " VECTOR HNSW 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2"

const struct sim_documents_index sim_documents_indexes[] = {
    {"hashes", "ON HASH PREFIX 1 d SCHEMA n NUMERIC t TAG w TEXT v" GRAPH},
    {"json",
     "ON JSON PREFIX 1 d SCHEMA $.n AS n NUMERIC $.t AS t TAG $.w AS w TEXT $.v AS v" GRAPH},
};

enum type { HASH, JSON, OTHER }; /* OTHER: a string, or no key */

struct key {
    char name[8];
    enum type type;
    uint32_t version;
    bool is_unsettled; /* a write has been sent, and not acknowledged */
    bool expires;      /* it may be gone */
    uint64_t settled_tick;
};

enum query { ALL, TAG, NOT_TAG, WORD, NEAREST, QUERIES_COUNT };

/* What one connection is doing. */
struct task {
    struct key *keys[2];
    bool searches;
    enum type type;
    enum query query;
    uint32_t choice; /* of the tag or word */
    uint64_t sent_tick;
};

static struct {
    struct sim_load *load;
    struct sim_world *world;
    struct key keys[KEYS];
    struct task tasks[SIM_LOAD_WRITERS];
    uint32_t version;
    uint64_t ticks;
    uint64_t judged_count;
    bool allows_no_index;
} model;

static struct task *task_of(const struct sim_probe *probe)
{
    return &model.tasks[probe - model.load->writers];
}

/* ---- searches -------------------------------------------------------------------------------- */

static bool is_match(const struct task *task, const struct key *key)
{
    if (key->type != task->type || key - model.keys >= COVERED_KEYS)
        return false;
    if (task->query == WORD)
        return key->version % WORDS == task->choice;
    return task->query == ALL || task->query == NEAREST ||
           (key->version % TAGS == task->choice) == (task->query == TAG);
}

/* Both commands answer the key, the name "n" and the version, one after the other. */
static void key_judge(const struct task *task, const struct key *key, const struct sim_reply *reply)
{
    uint32_t count = 0;
    int64_t version = 0;

    for (uint32_t i = 0; i < reply->elements_count; i++) {
        if (!sim_reply_is(&reply->elements[i], SIM_REPLY_BULK, key->name))
            continue;
        count++;
        if (i + 2 < reply->elements_count)
            (void)gf_bytes_parse_i64(reply->elements[i + 2].text, &version); /* or it stays 0 */
    }
    if (count > 1)
        sim_fail(model.world, "a search finds %s twice", key->name);
    if (key->is_unsettled || key->settled_tick > task->sent_tick || (key->expires && !version))
        return;
    if (count != is_match(task, key))
        sim_fail(model.world, "a search %s %s", count ? "wrongly finds" : "misses", key->name);
    if (count > 0 && version != key->version)
        sim_fail(model.world, "a search finds %s in version %d, not %u", key->name, (int)version,
                 key->version);
}

static void search_heard(struct sim_probe *probe, const struct sim_reply *reply)
{
    SIM_CHECK(model.world, reply->kind == SIM_REPLY_ARRAY);
    SIM_CHECK(model.world, reply->elements_count < SIM_REPLY_ELEMENTS_MAX);
    for (uint32_t i = 0; i < KEYS; i++)
        key_judge(task_of(probe), &model.keys[i], reply);
    model.judged_count++;
}

static void search_send(struct sim_probe *probe, enum type type, enum query query)
{
    static const char *const queries[] = {"*", "@t:{t#}", "-@t:{t#}", "@w:word#",
                                          "*=>[KNN\t99\t@v\t$q]"};
    static const char *const forms[][2] = {
        {"SEARCH", "RETURN 1 n LIMIT 0 99"},
        {"SEARCH", "RETURN 1 n SORTBY n LIMIT 0 9999"},
        {"AGGREGATE", "LOAD 1 @__key FILTER @n>0"}, /* this version comes from the index */
    };
    /* FT.AGGREGATE would add the distances, and its rows would not fit a sim_reply. */
    const char *const *form = forms[sim_below(model.world, GF_COUNT(forms) - (query == NEAREST))];
    struct task *task = task_of(probe);
    char text[32];

    *task = (struct task){.searches = true,
                          .type = type,
                          .query = query,
                          .choice = (uint32_t)sim_below(model.world, TAGS),
                          .sent_tick = ++model.ticks};
    snprintf(text, sizeof(text), "%s", queries[query]);
    if (strchr(text, '#'))
        text[strcspn(text, "#")] = (char)('0' + task->choice);
    probe->heard = search_heard;
    sim_probe_send(probe, "FT.%s %s %s %s%s", form[0], sim_documents_indexes[type].name, text,
                   form[1], query == NEAREST ? " PARAMS 2 q 0000 DIALECT 2" : "");
}

static void search_draw(struct sim_probe *probe, enum type type)
{
    search_send(probe, type == OTHER ? (enum type)sim_below(model.world, OTHER) : type,
                (enum query)sim_below(model.world, QUERIES_COUNT));
}

/* During faults a search may be refused, but it must not lose its index. */
static void refusal_judge(const struct sim_probe *probe)
{
    if (task_of(probe)->searches && !model.allows_no_index &&
        (strcasestr(probe->text, "no such index") || strcasestr(probe->text, "unknown index")))
        sim_fail(model.world, "a search gets: %s", probe->text);
}

/* ---- writes ---------------------------------------------------------------------------------- */

static void key_settle(struct key *key)
{
    key->is_unsettled = false;
    key->settled_tick = ++model.ticks;
}

static void write_heard(struct sim_probe *probe, const struct sim_reply *reply)
{
    struct key **keys = task_of(probe)->keys;

    for (uint32_t i = 0; i < reply->elements_count; i++)
        SIM_CHECK(model.world, reply->elements[i].kind != SIM_REPLY_ERROR);
    key_settle(keys[0]);
    key_settle(keys[1]);
    search_draw(probe, keys[1]->type);
}

/* Once a read has missed the key, searches must miss it, too. */
static void expiry_heard(struct sim_probe *probe, const struct sim_reply *reply)
{
    struct key *key = task_of(probe)->keys[0];
    enum type type = key->type;

    if (reply->integer == 0) {
        key->type = OTHER;
        key->expires = false;
    }
    key_settle(key);
    search_draw(probe, type);
}

/* Gives the key its next version, and writes the command for that. */
static const char *document_format(struct key *key, enum type type, char *text, size_t size)
{
    uint32_t version = key->version = ++model.version;

    key->type = type;
    snprintf(text, size,
             type == HASH ? "HSET %s n %u t t%u w word%u v %04u"
                          : "JSON.SET %s $ {\"n\":%u,\"t\":\"t%u\",\"w\":\"word%u\",\"v\":[%u]}",
             key->name, version, version % TAGS, version % WORDS, version % VECTORS);
    return text;
}

static void pair_write(struct sim_probe *probe, struct key *from, struct key *to)
{
    char first[80], second[80];
    bool copies = sim_one_in(model.world, 3);

    if (from->type == OTHER || sim_one_in(model.world, 3)) {
        document_format(from, copies ? HASH : JSON, first, sizeof(first));
        document_format(to, copies ? JSON : HASH, second, sizeof(second));
        sim_probe_send(probe, "MULTI;DEL %s %s;%s;%s;EXEC", from->name, to->name, first, second);
        return;
    }
    sim_probe_send(probe, copies ? "COPY %s %s REPLACE" : "RENAME %s %s", from->name, to->name);
    to->type = from->type;
    to->version = from->version;
    from->type = copies ? from->type : OTHER;
}

static void single_write(struct sim_probe *probe, struct key *key)
{
    uint32_t life_ms = 1 + (uint32_t)sim_below(model.world, 300);
    char text[80];

    switch (sim_below(model.world, key->type == OTHER ? 1 : 6)) {
    case 0:
        sim_probe_send(probe, life_ms % 2 ? "DEL %s" : "SET %s text", key->name);
        key->type = OTHER;
        break;
    case 1:
        sim_probe_send(probe,
                       key->type == HASH && life_ms % 2 ? "HPEXPIRE %s %u FIELDS 4 n t w v"
                                                        : "PEXPIRE %s %u",
                       key->name, life_ms);
        key->expires = true;
        break;
    case 2: /* the tag and the word stay right */
        sim_probe_send(probe, key->type == HASH ? "HINCRBY %s n %u" : "JSON.NUMINCRBY %s $.n %u",
                       key->name, TAGS * WORDS);
        key->version += TAGS * WORDS;
        break;
    default:
        sim_probe_send(probe, "%s", document_format(key, key->type, text, sizeof(text)));
    }
}

static void task_begin(struct sim_probe *probe)
{
    struct key *key = &model.keys[sim_below(model.world, KEYS)];
    struct key *other = &model.keys[sim_below(model.world, KEYS)];
    bool has_failed = !probe->is_answered;

    refusal_judge(probe);
    if (key->is_unsettled || has_failed) { /* writes to a troubled node would put all in doubt */
        search_draw(probe, OTHER);
        return;
    }
    if (key->expires || other->expires || other->is_unsettled || sim_one_in(model.world, 2))
        other = key;
    *task_of(probe) = (struct task){.keys = {key, other}};
    key->is_unsettled = other->is_unsettled = true;
    probe->heard = key->expires ? expiry_heard : write_heard;
    if (key->expires)
        sim_probe_send(probe, "EXISTS %s", key->name);
    else if (key == other)
        single_write(probe, key);
    else
        pair_write(probe, key, other);
}

/* ---- audits ---------------------------------------------------------------------------------- */

static void scan_heard(struct sim_probe *probe, const struct sim_reply *reply)
{
    struct key *key = task_of(probe)->keys[0];
    enum type type = HASH;
    int64_t version = 0;

    SIM_CHECK(model.world, reply->elements_count == OTHER);
    while (type < OTHER && (reply->elements[type].kind != SIM_REPLY_BULK ||
                            !gf_bytes_parse_i64(reply->elements[type].text, &version)))
        type++;
    if (!key->is_unsettled && !key->expires &&
        (type != key->type || (type != OTHER && version != key->version)))
        sim_fail(model.world, "%s is not what was written", key->name);
    key->type = type;
    key->version = (uint32_t)version;
    key->expires &= type != OTHER;
    key_settle(key);
}

/* Reads a key, or searches an index if `key` is NULL, until the node answers. */
static void audit_insist(struct sim_member *member, struct key *key, enum type type)
{
    struct sim_probe *probe = &model.load->writers[0];

    for (uint32_t attempt = 0; attempt < SIM_LOAD_PATIENCE; attempt++) {
        sim_probe_open(probe, member);
        *task_of(probe) = (struct task){.keys = {key}};
        probe->heard = scan_heard;
        if (key)
            sim_probe_send(probe, "MULTI;HGET %s n;JSON.GET %s .n;EXEC", key->name, key->name);
        else
            search_send(probe, type, ALL);
        (void)sim_probe_wait(probe, SIM_LOAD_PATIENCE);
        SIM_CHECK(model.world, probe->client.requests_count == 0);
        sim_probe_close(probe);
        if (probe->is_answered)
            return;
        refusal_judge(probe);
        sim_cluster_run(member->cluster, member->cluster->timeout_ns);
    }
    sim_fail(model.world, "node %u still answers: %s", member->seat, probe->text);
}

void sim_documents_audit(void)
{
    struct sim_side nodes = model.load->written;

    model.allows_no_index = false;
    for (uint32_t i = 0; i < KEYS; i++)
        audit_insist(sim_side_draw(nodes), &model.keys[i], OTHER);
    for (uint32_t i = 0; i < nodes.count; i++) {
        audit_insist(&nodes.first[i], NULL, HASH);
        audit_insist(&nodes.first[i], NULL, JSON);
    }
}

void sim_documents_flushed(void)
{
    for (uint32_t i = 0; i < KEYS; i++) {
        model.keys[i] = (struct key){.type = OTHER};
        snprintf(model.keys[i].name, sizeof(model.keys[i].name), "%c%u",
                 i < COVERED_KEYS ? 'd' : 'x', i);
    }
}

void sim_documents_init(struct sim_load *load)
{
    model.load = load;
    model.world = load->written.first->node.world;
    load->write = task_begin;
    sim_documents_flushed();
}

void sim_documents_allow_no_index(void)
{
    model.allows_no_index = true;
}

uint64_t sim_documents_judged(void)
{
    return model.judged_count;
}
