/* Whatever other nodes say to a whole server of a spread cluster (test/sim), on relays in both
 * directions: it sends only frames and RESP, needs little memory, stops, and leaves nothing.
 *
 * The input is lines. If it begins with "=", the server leads the map. Otherwise it has joined.
 * After "==" the cluster has copies, and the server owns all partitions, as their only voter.
 * After "===" another node is there first, and owns them.
 * After "+" its map names a version, and it logs in pieces.
 *
 *   0 .. 7 words      a request on that circuit; 4 to 7 go to core 1
 *   t n version db flags    terms for circuit n; the version is added to the map's
 *   f n kind          a frame without bytes, for circuit n
 *   c, d text         a command of one of two clients
 *   r name lines      the reply to each later request or @call of that name; others get any
 *   p lines           a reply that was not asked for, on each circuit of the server but the beats'
 *   g kind            a frame without bytes, for the same circuits
 *   l words           a push of the map's leader
 *   m owners          the next map; for each partition a node, "-", or a move "I"n or "O"ut
 *   x n               the relays to the server break; or, for 1, those from it
 *   n n core life id cores own_core    calls that core anew for lane n (0 or 1)
 *   e n type kind group recoveries term index index_term commit payload    a message on lane n
 *   w n               so many tenths of an election timeout pass
 *
 * In a word, "~" is a line end. "$v" is the map's version, and "$long" a long word. "$index" is
 * the id of the index i, and "$layout" the server's layout, for @search. A word that begins with
 * "#" is binary, made of a list of these:
 *
 *   7, text, '7       a number; a text; a text of digits
 *   =k, !k            key k as @lock names it; the same with a wrong partition
 *   &k, <k, >k        the server's value of k; its first piece; its second, which is the last
 *
 * Changed bytes rarely make a nearly valid word. So in all but the good inputs, words are also
 * replaced, and lines of other inputs come in between. FUZZ_TRACE=1 prints all that is said.
 */
#include "fuzz/fuzz.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

#include "core/hash.h"
#include "fuzz/fake_node.h"
#include "modules/keyspace/payload.h"
#include "modules/keyspace/pieces.h"
#include "modules/registry.h"
#include "raft/recovery.h"
#include "raft/rpc.h"
#include "shards/base/placement/directory.h"
#include "shards/base/placement/wire_format.h"
#include "shards/cluster/peers/identity.h"
#include "shards/services/indexes/indexes.h"
#include "shards/services/search/layout.h"
#include "shards/storage/log/datadir.h"
#include "shards/worker.h"
#include "sim/clock.h"
#include "sim/driver_sim.h"

#define INPUT_MAX 4096
#define PARTITIONS 4
#define TIMEOUT_NS (50 * SIM_MS)
#define WAIT_MAX_NS (60 * SIM_S)
#define MEMORY_MAX (64 << 20)
#define BEATS_CIRCUIT 9
#define RULES_MAX 16
#define LONG_SIZE 9000 /* bytes; a value with such an element can go in pieces */

static const char *const odd_words[] = {
    "0",
    "1",
    "2",
    "3",
    "4",
    "16",
    "255",
    "65536",
    "4294967295",
    "9223372036854775807",
    "18446744073709551615",
    "-1",
    "",
    "a",
    "b",
    "c",
    "d",
    "=a",
    "=b",
    "=c",
    "!a",
    "!b",
    "&a",
    "&b",
    "<a",
    ">a",
    "$v",
    "$long",
    "#",
    "*1",
    "*2",
    "_",
    ":4294967295",
    "$-1",
    "MULTI",
    "EXEC",
    "RENAME",
    "MOVE",
    "BLPOP",
    "SUBSCRIBE",
    "RESET",
    "@lock",
    "@prepare",
    "@commit",
    "@indexed",
};

static const char *const odd_replies[] = {
    "+OK",
    "+OK",
    ":0",
    ":1",
    ":1",
    ":-1",
    ":9223372036854775807",
    ":x",
    "$-1",
    "$1 v",
    "$0  ",
    "_",
    "*0",
    "*-1",
    "*1 $1 v",
    "*2 $1 7 *1 $1 k",
    "*1 *2 $1 c *0",
    "*2 :1 :9223372036854775807",
    "%1 +a :1",
    "|1 +a :1 :1",
    "- ",
    "-ERR no",
    "@1",
    "@99",
    ">0",
    ">2 $10 invalidate :-5",
    "+a :1",
    "?",
};

static struct run {
    struct sim_world world;
    struct sim_clock clock;
    struct sim_network network;
    struct sim_node node;
    struct fake_node fake;
    bool leads;
    bool has_copies;
    bool fake_waits; /* with its first beat, until the server has a lease */
    bool twists;
    struct gf_cluster_map map;  /* of the leader that is played here */
    struct fake_end *beats_end; /* where the server has last sent a beat; or NULL */
    uint32_t beats_number;
    uint64_t beat_ns;               /* when a node that is played here sends its next one */
    struct gf_buf rules[RULES_MAX]; /* the lines "r", without that word */
    uint32_t rules_count;
} run;

#define ANY(array) gf_bytes_of((array)[sim_below(&run.world, GF_COUNT(array))])

/* Takes the bytes up to the separator off `rest`, and the separator. */
static struct gf_bytes cut(struct gf_bytes *rest, char separator)
{
    const char *end = memchr(rest->data, separator, rest->size);
    struct gf_bytes front = {rest->data, end ? (size_t)(end - rest->data) : rest->size};
    size_t size = front.size + (end != NULL);

    *rest = (struct gf_bytes){rest->data + size, rest->size - size};
    return front;
}

static uint64_t number_cut(struct gf_bytes *rest)
{
    uint64_t number;

    return gf_bytes_parse_u64(cut(rest, ' '), &number) ? number : 0;
}

static uint64_t version_now(void)
{
    return run.node.server.workers[0].directory->map.version;
}

/* ---- words ----------------------------------------------------------------------------------- */

static void text_add(struct gf_buf *out, struct gf_bytes text)
{
    for (size_t i = 0; i < text.size; i++)
        gf_buf_add(out,
                   text.data[i] == '~' ? GF_BYTES("\r\n") : (struct gf_bytes){text.data + i, 1});
}

/* Not of a value that a command is changing, or that a move is sending. */
static void value_add(struct gf_buf *out, char form, struct gf_bytes key)
{
    const struct gf_server *server = &run.node.server;
    const struct gf_registry *registry = server->plugins->registry;
    const struct gf_object *object = sim_node_find(&run.node, 0, key);
    const struct gf_type *type =
        object ? gf_registry_types(registry)[gf_object_type(object)] : NULL;
    struct gf_chain chain = {0};
    struct gf_value value;
    struct gf_tap tap;

    if (!type || sim_node_is_slicing(&run.node) ||
        server->partitions[gf_router_partition(&server->router, key)]->move_notes)
        return;
    if (form == '&') {
        gf_payload_write(type, object, &(struct gf_saver){.chain = &chain});
        gf_buf_take_chain(out, &chain);
        return;
    }
    value = gf_value_of(object);
    if (!value.pointer && type->id != GF_TYPE_STRING)
        return;
    gf_tap_open(&tap, &value, gf_registry_pieces(registry, type->id), type->name);
    for (bool is_first = true, is_last = false; !is_last; is_first = false) {
        is_last = gf_tap_next(&tap, &value, &chain, is_first ? 1 : SIZE_MAX / 2);
        if (is_first == (form == '<'))
            gf_buf_take_chain(out, &chain);
        gf_chain_clear(&chain);
    }
}

static void item_save(struct gf_saver *saver, struct gf_bytes item)
{
    struct gf_bytes key = {item.data + (item.size > 0), item.size - (item.size > 0)};
    struct gf_buf bytes = {0};
    uint64_t number = version_now();

    if (gf_bytes_is(item, "$v") || gf_bytes_parse_u64(item, &number)) {
        gf_save_u64(saver, number);
    } else if (gf_resp_is(item, '=') || gf_resp_is(item, '!')) {
        gf_save_u64(saver, gf_keyspace_hash(run.node.server.hash_seed, key));
        gf_save_u64(saver, gf_router_partition(&run.node.server.router, key) ^
                               (item.data[0] == '!' ? 3u : 0));
    } else {
        if (gf_resp_is(item, '&') || gf_resp_is(item, '<') || gf_resp_is(item, '>'))
            value_add(&bytes, item.data[0], key);
        else
            text_add(&bytes, gf_resp_is(item, '\'') ? key : item);
        if (run.twists && bytes.size > 0 && sim_one_in(&run.world, 8))
            bytes.data[sim_below(&run.world, bytes.size)] ^= (char)sim_size(&run.world, 255);
        gf_save_bytes(saver, gf_buf_bytes(&bytes));
        gf_buf_deinit(&bytes);
    }
}

static bool variable_find(struct gf_bytes word, uint64_t *ret_number)
{
    const struct gf_worker *worker = &run.node.server.workers[0];
    const struct gf_instance *index = gf_indexes_find(worker, GF_BYTES("i"));

    if (gf_bytes_is(word, "$v"))
        *ret_number = version_now();
    else if (gf_bytes_is(word, "$layout"))
        *ret_number = gf_layout_of_self(worker->directory);
    else if (gf_bytes_is(word, "$index") && index)
        *ret_number = index->id;
    else
        return false;
    return true;
}

static void word_put(struct gf_chain *out, struct gf_bytes word)
{
    struct gf_chain items = {0};
    struct gf_buf bytes = {0};
    uint64_t number;

    if (variable_find(word, &number)) {
        gf_resp_put_number(out, number);
        return;
    }
    if (gf_resp_is(word, '#')) {
        for ((void)cut(&word, '#'); word.size > 0;)
            item_save(&(struct gf_saver){.chain = &items}, cut(&word, ','));
        gf_buf_take_chain(&bytes, &items);
    } else if (gf_bytes_is(word, "$long")) {
        while (bytes.size < LONG_SIZE)
            gf_buf_add_text(&bytes, "a long word, ");
    } else {
        text_add(&bytes, word);
    }
    gf_resp_put_word(out, gf_buf_bytes(&bytes));
    gf_buf_deinit(&bytes);
}

static void words_put(struct fake_end *end, uint32_t number, char type, struct gf_bytes words)
{
    struct gf_chain chain = {0};
    uint64_t count = 0;

    for (struct gf_bytes rest = words; rest.size > 0; count++)
        (void)cut(&rest, ' ');
    gf_resp_put_header(&chain, type, count);
    while (words.size > 0)
        word_put(&chain, cut(&words, ' '));
    fake_end_put(end, end->is_caller ? GF_RELAY_REQUESTS : GF_RELAY_REPLIES, number, &chain);
}

/* ---- requests to the server ------------------------------------------------------------------ */

static struct fake_end *caller_of(uint64_t number)
{
    return fake_node_caller(&run.fake, number / 4 % 2);
}

static void terms_send(uint32_t number, struct gf_bytes rest)
{
    struct fake_end *end = caller_of(number);
    struct gf_circuit_terms terms = {.client = 100 + number,
                                     .version = version_now() + number_cut(&rest)};
    struct gf_chain chain = {0};

    terms.db = (uint32_t)number_cut(&rest);
    terms.flags = (uint8_t)number_cut(&rest);
    gf_relay_put_terms(&chain, &terms);
    fake_end_put(end, end->circuits[number].is_open ? GF_RELAY_REUSE : GF_RELAY_CREATE, number,
                 &chain);
    end->circuits[number].is_open = true;
}

static void request_send(uint32_t number, struct gf_bytes words)
{
    if (!caller_of(number)->circuits[number].is_open)
        terms_send(number, GF_BYTES(""));
    words_put(caller_of(number), number, '*', words);
}

/* ---- replies --------------------------------------------------------------------------------- */

static void lines_put(struct fake_end *end, uint32_t number, struct gf_bytes lines)
{
    struct gf_chain chain = {0};

    while (lines.size > 0) {
        struct gf_bytes line = cut(&lines, ' ');

        if (gf_resp_is(line, '#')) {
            word_put(&chain, line);
            continue;
        }
        gf_chain_append(&chain, line);
        gf_chain_append(&chain, GF_BYTES("\r\n"));
    }
    fake_end_put(end, GF_RELAY_REPLIES, number, &chain);
}

static bool beats_come(void)
{
    return run.beats_end && run.beats_end->circuits[run.beats_number].is_open;
}

static void push_put(const char *name, struct gf_bytes word)
{
    struct gf_chain chain = {0};

    gf_resp_put_header(&chain, GF_RESP_PUSH, 2);
    gf_resp_put_word(&chain, gf_bytes_of(name));
    gf_resp_put_word(&chain, word);
    fake_end_put(run.beats_end, GF_RELAY_REPLIES, run.beats_number, &chain);
}

static void map_push(void)
{
    struct gf_buf bytes = {0};

    gf_cluster_map_format(&run.map, &bytes);
    push_put("map", gf_buf_bytes(&bytes));
    gf_buf_deinit(&bytes);
}

static void beat_answer(struct gf_bytes bytes)
{
    struct gf_loader loader = gf_loader_of(bytes);
    struct gf_map_node node;
    char asked[GF_I64_TEXT_MAX];

    gf_map_node_load(&node, &loader);
    run.map.nodes[0] = node;
    map_push();
    push_put("lease", (struct gf_bytes){asked, gf_u64_format(asked, gf_load_u64(&loader))});
}

/* NULL: any reply. */
static const char *usual_reply(struct gf_bytes name)
{
    if (!gf_resp_is(name, '@') || (run.twists && sim_one_in(&run.world, 12)))
        return gf_bytes_is(name, "WATCH") || gf_bytes_is(name, "CLIENT") ? "+OK" : NULL;
    if (gf_bytes_is(name, "@lock") || gf_bytes_is(name, "@ask"))
        return ":0";
    if (gf_bytes_is(name, "@get"))
        return sim_one_in(&run.world, 2) ? "#1,0,c,0,0,&a,9" : "#0,0,c";
    if (gf_bytes_is(name, "@watched") || gf_bytes_is(name, "@known"))
        return ":1";
    if (gf_bytes_is(name, "@heritage"))
        return "$0  ";
    if (gf_bytes_is(name, "@time"))
        return "";
    return gf_bytes_is(name, "@event") || gf_bytes_is(name, "@scout") ? "" : "+OK";
}

static void asked(struct fake_end *end, uint32_t number, struct gf_bytes request)
{
    struct gf_bytes rest = gf_resp_body(request);
    struct gf_bytes name = gf_resp_next_text(&rest);
    const char *usual;

    if (gf_bytes_is(name, "@beat")) {
        run.beats_end = end;
        run.beats_number = number;
        beat_answer(gf_resp_next_text(&rest));
        return;
    }
    for (int left = gf_bytes_is(name, "@call") || gf_bytes_is(name, "@script-call") ? 3 : 0;
         left > 0; left--)
        name = gf_resp_next_text(&rest);
    for (uint32_t i = run.rules_count; i > 0; i--) {
        struct gf_bytes rule = gf_buf_bytes(&run.rules[i - 1]);

        if (gf_bytes_equal(cut(&rule, ' '), name)) {
            lines_put(end, number, rule);
            return;
        }
    }
    usual = usual_reply(name);
    lines_put(end, number, usual ? gf_bytes_of(usual) : ANY(odd_replies));
}

static void circuits_disturb(bool with_frame, struct gf_bytes rest)
{
    enum gf_relay_frame kind = with_frame ? (uint8_t)number_cut(&rest) : GF_RELAY_REPLIES;

    for (uint32_t i = 0; i < FAKE_ANSWERERS * FAKE_CIRCUITS; i++) {
        struct fake_end *end = &run.fake.answerers[i / FAKE_CIRCUITS];
        uint32_t number = i % FAKE_CIRCUITS;

        if (!end->circuits[number].is_open || (end == run.beats_end && number == run.beats_number))
            continue;
        if (with_frame)
            gf_relay_put_header(&end->later, kind, number, 0);
        else
            lines_put(end, number, rest);
        end->circuits[number].is_open = !with_frame;
    }
}

static void map_change(struct gf_bytes owners)
{
    run.map.version++;
    for (uint32_t id = 0; id < PARTITIONS && id < owners.size; id++) {
        struct gf_map_partition *it = &run.map.partitions[id];
        uint8_t letter = (uint8_t)owners.data[id];
        uint16_t owner = letter == '-' ? GF_NO_NODE : letter % 3;
        bool moves = letter == 'I' || letter == 'O';

        if (moves)
            owner = letter == 'I';
        if (it->owner != owner)
            *it = (struct gf_map_partition){
                .owner = owner, .since = run.map.version, .came_by = it->move};
        it->target = moves ? !owner : GF_NO_NODE;
        it->move = moves ? run.map.version : 0;
    }
    if (beats_come())
        map_push();
}

/* ---- lanes ----------------------------------------------------------------------------------- */

static void lane_call(uint32_t index, struct gf_bytes rest)
{
    struct gf_greeting greeting = {.core = (uint16_t)number_cut(&rest)};

    greeting.from_life = number_cut(&rest);
    greeting.lane.id = number_cut(&rest);
    greeting.lane.cores = (uint16_t)number_cut(&rest);
    greeting.lane.core = (uint16_t)number_cut(&rest);
    fake_node_lane(&run.fake, index, &greeting);
}

static void lane_send(struct fake_end *end, struct gf_bytes rest)
{
    struct gf_rpc message = {.type = 1 + (number_cut(&rest) - 1) % (GF_RPC_TYPES_END - 1)};
    char header[GF_RPC_HEADER_MAX];

    message.kind = (uint8_t)number_cut(&rest);
    message.group = (uint16_t)number_cut(&rest);
    message.term = number_cut(&rest) << GF_RECOVERY_SHIFT;
    message.entry_term = message.term += number_cut(&rest);
    message.index = number_cut(&rest);
    message.index_term = number_cut(&rest);
    message.commit = number_cut(&rest);
    message.size = rest.size;
    if (!end->socket)
        return;
    gf_chain_append(&end->later, (struct gf_bytes){header, gf_rpc_format(&message, header)});
    if (rest.size > 0)
        gf_chain_append(&end->later, rest);
}

/* ---- lines ----------------------------------------------------------------------------------- */

static void step(void)
{
    SIM_CHECK(&run.world, sim_world_step(&run.world) && !run.node.machine.ended);
    if (sim_node_is_stopping(&run.node) || run.node.started < run.node.server.cores_count)
        return;
    fake_node_poll(&run.fake);
    run.fake_waits &= run.node.server.workers[0].directory->lease_end_ns == 0;
    if (run.leads && !run.fake_waits && run.world.now_ns >= run.beat_ns) {
        run.beat_ns = run.world.now_ns + TIMEOUT_NS / 2;
        request_send(BEATS_CIRCUIT,
                     run.has_copies ? GF_BYTES(FAKE_BEAT("2,0,9,10.0.0.3:1", "0,0,1", FAKE_PLAIN))
                                    : GF_BYTES(FAKE_BEAT("2,0,0,n:2", "0,0,0", FAKE_PLAIN)));
    }
}

static void time_pass(uint64_t span_ns)
{
    for (uint64_t end_ns = run.world.now_ns + span_ns;
         run.world.now_ns < end_ns && !sim_node_is_stopping(&run.node);)
        step();
    SIM_CHECK(&run.world,
              sim_node_is_stopping(&run.node) || gf_server_memory(&run.node.server) < MEMORY_MAX);
}

static void relays_break(bool from_server)
{
    for (size_t i = 0; i < (from_server ? FAKE_ANSWERERS : GF_COUNT(run.fake.callers)); i++)
        fake_end_close(from_server ? &run.fake.answerers[i] : &run.fake.callers[i]);
}

static void line_run(struct gf_bytes line)
{
    struct gf_bytes verb = cut(&line, ' ');
    char letter = verb.size == 1 ? verb.data[0] : '=';
    uint32_t number = letter && strchr("tfxwne", letter) ? number_cut(&line) % 32 : 0;

    if (letter >= '0' && letter <= '7') {
        request_send((uint32_t)(letter - '0'), line);
    } else if (letter == 't') {
        terms_send(number % 8, line);
    } else if (letter == 'f') {
        gf_relay_put_header(&caller_of(number)->later, (uint8_t)number_cut(&line), number, 0);
    } else if (letter == 'c' || letter == 'd') {
        gf_chain_append(&fake_node_client(&run.fake, letter == 'd')->later, line);
        gf_chain_append(&fake_node_client(&run.fake, letter == 'd')->later, GF_BYTES("\n"));
    } else if (letter == 'r' && run.rules_count < RULES_MAX) {
        gf_buf_add(&run.rules[run.rules_count++], line);
    } else if (letter == 'p' || letter == 'g') {
        circuits_disturb(letter == 'g', line);
    } else if (letter == 'l' && beats_come()) {
        words_put(run.beats_end, run.beats_number, GF_RESP_PUSH, line);
    } else if (letter == 'm') {
        map_change(line);
    } else if (letter == 'x') {
        relays_break(number % 2);
    } else if (letter == 'n') {
        lane_call(number % 2, line);
    } else if (letter == 'e') {
        lane_send(&run.fake.lanes[number % 2], line);
    } else if (letter == 'w') {
        time_pass(number * TIMEOUT_NS / 10);
    }
}

/* Replaces one word, or one item of a binary word. */
static void line_twist(struct gf_buf *out, struct gf_bytes line)
{
    size_t begin = sim_below(&run.world, line.size + 1), end = begin;

    while (begin > 0 && !strchr(" ,#", line.data[begin - 1]))
        begin--;
    while (end < line.size && !strchr(" ,", line.data[end]))
        end++;
    gf_buf_add(out, (struct gf_bytes){line.data, begin});
    gf_buf_add(out, ANY(odd_words));
    gf_buf_add(out, (struct gf_bytes){line.data + end, line.size - end});
}

static void line_play(struct gf_bytes line)
{
    struct gf_buf text = {0};

    if (run.twists && sim_one_in(&run.world, 6))
        line_twist(&text, line);
    else
        gf_buf_add(&text, line);
    if (run.fake.traces)
        fprintf(stderr, "%.*s\n", (int)text.size, gf_buf_bytes(&text).data);
    if (!sim_node_is_stopping(&run.node))
        line_run(gf_buf_bytes(&text));
    gf_buf_deinit(&text);
    time_pass(run.twists && sim_one_in(&run.world, 3) ? 0 : SIM_MS);
}

static struct gf_bytes line_draw(struct gf_bytes input)
{
    struct gf_bytes line = GF_BYTES("");
    size_t count = 0;

    while (fuzz_seeds[count].size > 0)
        count++;
    if (sim_one_in(&run.world, 2))
        input = fuzz_seeds[sim_below(&run.world, count)];
    for (count = 1; input.size > 0; count++) {
        struct gf_bytes next = cut(&input, '\n');

        line = sim_one_in(&run.world, count) ? next : line;
    }
    return line;
}

/* ---- a run ----------------------------------------------------------------------------------- */

static void file_write(const char *path, const char *text)
{
    GF_ASSERT(sim_disk_replace(&run.node.machine.disk, path, gf_bytes_of(text)) == GF_OK);
}

/* A member whose directory is new would take another id. */
static void datadir_make(const struct gf_settings *settings, struct gf_driver *driver)
{
    struct gf_datadir datadir = {.node = 1,
                                 .partitions = PARTITIONS,
                                 .cores = (uint16_t)settings->cores,
                                 .layout = 1,
                                 .is_member = true,
                                 .hash_seed = 9};
    char why[512];

    GF_ASSERT(gf_datadir_change(settings, &datadir, driver, why, sizeof(why)) == GF_OK);
}

/* A founder that is `alone` is the one voter of the map's group. */
static void server_start(void)
{
    char *words[] = {(char[]){"gofish"}, (char[]){"--config"}, (char[]){"/gofish.conf"}, NULL};
    struct gf_settings_source source = {.argc = 3, .argv = words, .environment = &words[3]};
    struct gf_settings settings;
    enum gf_settings_action action;
    const char *path;
    char text[512];

    file_write("/secret", "known to the simulated nodes");
    snprintf(text, sizeof(text),
             "gofish-cluster 3\nid %d\ncluster 7\nfounder 16\nfounder %d\nfounder %d\nfounder 0\n"
             "founder 0\nhash-seed 9\npartitions %d\ndatabases 3\nalone %d\nstale 0\n"
             "peers %s,10.0.0.3:1,10.0.0.4:1\nspread 1\n%s",
             run.leads ? 16 : 15, run.has_copies ? 9 : 0, run.has_copies ? 10 : 0, PARTITIONS,
             run.leads, run.leads ? "10.0.0.1:6379" : FAKE_IP ":7000",
             run.has_copies ? "copies 3\n" : "");
    file_write("/data/cluster", text);
    snprintf(text, sizeof(text),
             "search-indexes \"index i SCHEMA t TEXT g TAG;\"\n"
             "dir /data\ncluster-secret-file /secret\nnode-name 10.0.0.1\nprotected-mode no\n"
             "pin-cores no\ncluster-election-timeout 50\nproto-max-bulk-len 1mb\ncores %d\n"
             "cluster-enabled yes\nenable-debug-command yes\ncluster-encryption no\n"
             "notify-keyspace-events Eg\n%s",
             run.twists && sim_one_in(&run.world, 4) ? 1 : 2,
             run.map.cluster_version != 0 ? "log-piece-size 256\n" : "");
    file_write("/gofish.conf", text);
    source.driver = sim_driver_create(&run.node.machine, NULL);
    if (gf_settings_load(&settings, &source, &action, &path, text, sizeof(text)) != GF_OK)
        sim_fail(&run.world, "%s", text);
    if (run.has_copies)
        datadir_make(&settings, source.driver);
    sim_driver_drop(source.driver);
    SIM_CHECK(&run.world, sim_node_start(&run.node, &settings));
    gf_settings_deinit(&settings);
}

static bool serves(void)
{
    const struct gf_directory *directory = run.node.server.workers[0].directory;

    return sim_node_is_serving(&run.node) && directory->lease_end_ns != 0 &&
           directory->is_settled &&
           gf_cluster_map_find_life(&directory->map, FAKE_LIFE) != GF_NO_NODE;
}

static void run_begin(struct gf_bytes input)
{
    memset(&run, 0, sizeof(run));
    sim_world_init(&run.world, gf_hash64(input.data, input.size, 0));
    sim_clock_init(&run.clock, &run.world);
    run.world.climate = (struct sim_climate){.delay_max_ns = 20 * SIM_US,
                                             .turn_max_ns = 5 * SIM_US,
                                             .piece_max = sim_one_in(&run.world, 8) ? 40 : 16384,
                                             .window_max = 262144};
    run.world.kind.segment_size = 65536;
    run.twists = true;
    for (const struct gf_bytes *seed = fuzz_seeds; seed->size > 0; seed++)
        run.twists &= !gf_bytes_equal(*seed, input);
    run.network.has_liars = true;
    run.leads = gf_resp_is(input, '=');
    run.has_copies = run.leads && input.size > 1 && input.data[1] == '=';
    run.fake_waits = run.has_copies && (input.size == 2 || input.data[2] != '=');
    sim_node_init(&run.node, &run.world, 1);
    sim_network_join(&run.network, &run.node.machine);
    fake_node_init(&run.fake, &run.node, &run.network);
    run.fake.asked = asked;
    run.fake.traces = getenv("FUZZ_TRACE") != NULL;
    gf_cluster_map_init(&run.map, PARTITIONS);
    run.map.leader_life = FAKE_LIFE;
    run.map.cluster_version = gf_resp_is(input, '+') ? GF_MAP_VERSIONED : 0;
    for (uint64_t life = FAKE_LIFE - 1; life <= FAKE_LIFE + 1; life++) {
        struct gf_map_node node = {.life = life,
                                   .name = {(char)('a' + life)},
                                   .ip = FAKE_IP,
                                   .port = FAKE_PORT,
                                   .cores = 1};

        GF_ASSERT(gf_cluster_map_add(&run.map, &node));
    }
    map_change(GF_BYTES("0120"));
    server_start();
    while (!serves() && run.world.now_ns < WAIT_MAX_NS)
        step();
    SIM_CHECK(&run.world, serves());
}

static void run_end(void)
{
    uint64_t end_ns = run.world.now_ns + WAIT_MAX_NS;

    fake_node_deinit(&run.fake);
    sim_node_stop(&run.node);
    while (!sim_node_has_stopped(&run.node) || run.world.events_busy > 0) {
        step();
        if (run.world.now_ns > end_ns)
            sim_fail(&run.world, "it does not stop");
    }
    for (int kind = 0; kind < GF_MEMORY_OTHER; kind++) { /* that has the cores themselves */
        int64_t size = 0;

        for (uint16_t core = 0; core < run.node.server.cores_count; core++)
            size += run.node.server.cores[core].memory.bytes[kind];
        SIM_CHECK(&run.world, size == 0);
    }
    sim_clock_stop(&run.clock);
    sim_node_end(&run.node);
    sim_node_deinit(&run.node);
    sim_machine_deinit(&run.fake.machine);
    sim_world_deinit(&run.world);
    gf_cluster_map_deinit(&run.map);
    for (uint32_t i = 0; i < run.rules_count; i++)
        gf_buf_deinit(&run.rules[i]);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct gf_bytes input = {.data = (const char *)data, .size = size};

    if (size > INPUT_MAX)
        return 0;
    signal(SIGTERM, SIG_IGN); /* SHUTDOWN raises it at its own process */
    run_begin(input);
    for (struct gf_bytes rest = input; rest.size > 0;)
        line_play(run.twists && sim_one_in(&run.world, 5) ? line_draw(input) : cut(&rest, '\n'));
    time_pass(TIMEOUT_NS / 5);
    run_end();
    return 0;
}
