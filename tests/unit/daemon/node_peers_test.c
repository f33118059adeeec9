/* SPDX-License-Identifier: MIT */
/* Three nodes of a cluster in one process, with all their threads, and real links between them. */
#include "daemon/peers/peers.h"

#include "base/oldest_peer.h"
#include "rig.h"
#include "test.h"

#include <signal.h>
#include <unistd.h>

enum { NODES = 3, ITEMS = 60 };

struct member {
    struct rig rig;
    struct pl_disk disk;
    struct pl_node_cluster options;
    struct pl_peers_options links;
    struct pl_peers *peers;
    bool up;
};

static const uint8_t cluster_id[PL_HELLO_ID_BYTES] = { 7 };
static struct pl_secrets secrets = { .each[0] = { "0123456789abcdef0123456789abcdef", 32 }, .count = 1 };

/* ---- what joins a node and its links ------------------------------------------------------------------ */

static void send_messages(void *state, struct pl_group_message *first)
{
    pl_peers_send(((struct member *)state)->peers, first);
}

static void take_back(void *state, struct pl_group_message *message)
{
    pl_peers_take_back(((struct member *)state)->peers, message);
}

static void beat(void *state, uint16_t member, uint64_t lead_term)
{
    pl_peers_beat(((struct member *)state)->peers, member, lead_term);
}

static void address(void *state, uint16_t node, struct pl_buf *out)
{
    pl_peers_client_address(((struct member *)state)->peers, node, out);
}

static void received(void *state, struct pl_group_message *message)
{
    pl_node_receive(((struct member *)state)->rig.node, message);
}

static void ask_copy(void *state, uint16_t from, uint16_t group, struct pl_bytes request)
{
    CHECK(pl_peers_post(((struct member *)state)->peers, from, PL_FRAME_COPY_REQUEST, group, request) == 0);
}

static void send_copy(void *state, uint16_t to, uint16_t group, struct pl_bytes answer)
{
    CHECK(pl_peers_post(((struct member *)state)->peers, to, PL_FRAME_COPY_ANSWER, group, answer) == 0);
}

static void posted(void *state, uint16_t from, const struct pl_frame *frame)
{
    struct member *m = state;

    if (frame->kind == PL_FRAME_COPY_REQUEST)
        pl_node_answer_copy(m->rig.node, from, frame->group, frame->payload);
    else
        pl_node_take_copy(m->rig.node, from, frame->group, frame->payload);
}

/* The links are there before the node, and after it. */
static void member_up(struct member *m)
{
    struct pl_reason why = { { 0 } };

    CHECK_MSG(pl_peers_start(&m->links, &m->peers, &why) == 0, "%s", why.text);
    m->links.listen = *pl_peers_address(m->peers);
    CHECK_MSG(rig_open(&m->rig) == 0, "node %u: %s", m->options.number, m->rig.why.text);
    pl_peers_open_inbox(m->peers, true);
    m->up = true;
}

static void member_down(struct member *m)
{
    if (!m->up)
        return;
    pl_peers_open_inbox(m->peers, false);
    rig_close(&m->rig);
    pl_peers_stop(m->peers);
    m->up = false;
}

static void member_init(struct member *m, uint8_t number)
{
    *m = (struct member){ .disk = rig_disk() };
    rig_init(&m->rig, &m->disk);
    m->rig.threads = m->rig.in_time = true;
    m->options = (struct pl_node_cluster){ .number = number,
                                           .id = cluster_id,
                                           .founders = { .voters = { 1, 2, 3 }, .voter_count = NODES },
                                           .transport = { .send = send_messages,
                                                          .take_back = take_back,
                                                          .beat = beat,
                                                          .ask_copy = ask_copy,
                                                          .send_copy = send_copy,
                                                          .state = m },
                                           .address = address };
    m->rig.cluster = &m->options;
    m->links = (struct pl_peers_options){
        .self = { .directory = { number }, .features = PL_OLDEST_PEER_FEATURE, .node = number },
        .listen = { .host = "127.0.0.1" },
        .secrets = &secrets,
        .clock = pl_clock_system(),
        .random = pl_random_system(),
        .events = { .received = received, .posted = posted, .state = m }
    };
    memcpy(m->links.self.cluster, cluster_id, sizeof cluster_id);
    snprintf(m->links.self.name, sizeof m->links.self.name, "n%u", number);
    snprintf(m->links.self.address, sizeof m->links.self.address, "10.0.0.%u:7890", number);
}

/* ---- clients ------------------------------------------------------------------------------------------ */

/* Ask one after the other, until one that leads has answered. */
static struct member *must(struct member *all, const char *line)
{
    for (int waited_ms = 0; waited_ms < test_patience_ms(); waited_ms += 5) {
        for (int i = 0; i < NODES; i++) {
            int rc = all[i].up ? rig_ask(&all[i].rig, line) : PL_ENOTLEADER;

            CHECK_MSG(rc == 0 || rc == PL_ENOTLEADER || rc == PL_EUNSURE, "%s: %s", line,
                      pl_reply_sentence(&all[i].rig.op.reply));
            if (rc == 0)
                return &all[i];
        }
        usleep(5000);
    }
    CHECK_MSG(false, "nobody has answered %s", line);
    return NULL;
}

static void put(struct member *all, int number)
{
    char line[64];

    snprintf(line, sizeof line, "PUT Things {\"P\":\"%d\"}", number);
    must(all, line);
}

static void wait_until_it_has_all(struct member *m)
{
    char line[64];

    for (int i = 0, waited_ms = 0; i < ITEMS; i++) {
        snprintf(line, sizeof line, "GET Things {\"P\":\"%d\"}", i);
        while (rig_ask(&m->rig, line) != 0 || !m->rig.op.reply.has_item) {
            CHECK_MSG(waited_ms < test_patience_ms(), "node %u lacks item %d", m->options.number, i);
            usleep(5000);
            waited_ms += 5;
        }
    }
}

static void a_write_is_on_all_nodes_and_outlives_its_leader(void)
{
    static struct member all[NODES];
    struct member *leader, *other;

    for (uint8_t i = 0; i < NODES; i++) {
        member_init(&all[i], i + 1);
        member_up(&all[i]);
        if (i > 0)
            CHECK(pl_peers_dial(all[i].peers, pl_peers_address(all[0].peers)) == 0);
    }
    leader = must(all, "CREATE Things {\"partition_key\":\"P:S\"}");
    for (int i = 0; i < ITEMS / 2; i++)
        put(all, i);
    other = leader == all ? all + 1 : all;
    CHECK(rig_ask(&other->rig, "PUT Things {\"P\":\"x\"}") == PL_ENOTLEADER);
    CHECK_MSG(strstr(pl_reply_sentence(&other->rig.op.reply), "10.0.0.") != NULL, "%s",
              pl_reply_sentence(&other->rig.op.reply));
    member_down(leader);
    for (int i = ITEMS / 2; i < ITEMS; i++)
        put(all, i);
    member_up(leader); /* the others find it where it was */
    for (int i = 0; i < NODES; i++)
        wait_until_it_has_all(&all[i]);
    for (int i = 0; i < NODES; i++)
        member_down(&all[i]);
    for (int i = 0; i < NODES; i++)
        rig_deinit(&all[i].rig);
}

/* ---- joining ------------------------------------------------------------------------------------------ */

static void heed_others(struct member *m)
{
    struct pl_peer_status others[PL_PEERS_MAX];
    struct pl_connected_node connected[PL_PEERS_MAX];
    uint32_t count = pl_peers_list(m->peers, others), heard = 0;

    for (uint32_t i = 0; i < count; i++)
        if (others[i].connected)
            connected[heard++] = (struct pl_connected_node){ .node = others[i].hello.node };
    pl_node_heed_others(m->rig.node, connected, heard, NODES);
}

/* The leader takes the others in by itself. */
static void wait_for_votes(struct member *all, int count)
{
    uint32_t voters = 0;

    for (int waited_ms = 0; voters != NODES; waited_ms += 20) {
        CHECK_MSG(waited_ms < test_patience_ms(), "%u voters", voters);
        for (int i = 0; i < count; i++)
            heed_others(&all[i]);
        usleep(20000);
        voters = pl_node_standing(all[0].rig.node).members.voter_count;
        CHECK_MSG(voters <= 1 || voters == NODES, "%u voters", voters);
    }
}

static void newcomers_copy_what_there_is_and_get_their_votes_together(void)
{
    static struct member all[NODES];

    for (uint8_t i = 0; i < NODES; i++) {
        member_init(&all[i], i + 1);
        all[i].options.founders = (struct pl_members){ 0 };
        all[i].options.joins = i > 0;
        member_up(&all[i]);
    }
    CHECK(must(all, "CREATE Things {\"partition_key\":\"P:S\"}") == all);
    for (int i = 0; i < ITEMS / 2; i++)
        put(all, i);
    /* Whoever began to join goes on joining, and founds nothing, when that is not said again. */
    member_down(&all[1]);
    all[1].options.joins = false;
    member_up(&all[1]);
    CHECK(pl_node_facts(all[1].rig.node)->joined && !pl_node_facts(all[0].rig.node)->joined);
    CHECK(!pl_node_standing(all[1].rig.node).whole);
    for (int i = 1; i < NODES; i++)
        CHECK(pl_peers_dial(all[i].peers, pl_peers_address(all[0].peers)) == 0);
    wait_for_votes(all, NODES);
    member_down(&all[0]);
    for (int i = ITEMS / 2; i < ITEMS; i++)
        put(all, i);
    member_up(&all[0]);
    for (int i = 0; i < NODES; i++)
        wait_until_it_has_all(&all[i]);
    for (int i = 0; i < NODES; i++)
        member_down(&all[i]);
    for (int i = 0; i < NODES; i++)
        rig_deinit(&all[i].rig);
}

int main(void)
{
    signal(SIGPIPE, SIG_IGN);
    RUN(newcomers_copy_what_there_is_and_get_their_votes_together);
    RUN(a_write_is_on_all_nodes_and_outlives_its_leader);
    return test_summary();
}
