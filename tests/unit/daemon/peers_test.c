/* SPDX-License-Identifier: MIT */
#include "daemon/peers/peers.h"

#include "base/oldest_peer.h"
#include "test.h"

#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <unistd.h>

/* One node: its links, and what came by them. */
struct member {
    struct pl_peers *peers;
    struct pl_peers_options options;
    struct pl_logger logger;
    char *said; /* its log */
    size_t said_len;
    pthread_mutex_t lock;
    struct pl_group_message *got, **got_end;
    atomic_uint count, met, posted;
    atomic_uint with_entries; /* of `count` */
};

static struct pl_secrets secrets = { .each[0] = { "0123456789abcdef0123456789abcdef", 32 }, .count = 1 };

static void received(void *state, struct pl_group_message *message)
{
    struct member *member = state;

    atomic_fetch_add(&member->with_entries, message->entries.len > 0);
    pthread_mutex_lock(&member->lock);
    *member->got_end = message;
    member->got_end = &message->next;
    pthread_mutex_unlock(&member->lock);
    atomic_fetch_add(&member->count, 1);
}

static void met(void *state, const struct pl_hello *hello)
{
    struct member *member = state;

    if (hello->name[0] == 'n')
        atomic_fetch_add(&member->met, 1);
}

/* Only what test posts is counted. */
static void posted(void *state, uint16_t from, const struct pl_frame *frame)
{
    struct member *member = state;

    if (from == 3 && frame->kind == PL_FRAME_COPY_REQUEST && frame->group == 7 &&
        pl_bytes_equal(frame->payload, pl_str("heads, please")))
        atomic_fetch_add(&member->posted, 1);
}

/* Number `number` of cluster 7, on a free port. */
static void prepare(struct member *member, uint8_t number)
{
    *member = (struct member){ .options = { .listen = { .host = "127.0.0.1" },
                                            .secrets = &secrets,
                                            .clock = pl_clock_system(),
                                            .random = pl_random_system() } };
    member->options.self = (struct pl_hello){
        .cluster = { 7 }, .directory = { number }, .features = PL_OLDEST_PEER_FEATURE, .node = number
    };
    snprintf(member->options.self.name, sizeof member->options.self.name, "n%u", number);
    member->logger.out = open_memstream(&member->said, &member->said_len);
    member->options.logger = &member->logger;
    member->options.events =
        (struct pl_peers_events){ .received = received, .met = met, .posted = posted, .state = member };
    member->got_end = &member->got;
    pthread_mutex_init(&member->lock, NULL);
}

static void start(struct member *member)
{
    struct pl_reason why = { { 0 } };

    CHECK_MSG(pl_peers_start(&member->options, &member->peers, &why) == 0, "%s", why.text);
    pl_peers_open_inbox(member->peers, true);
}

static void begin(struct member *member, uint8_t number)
{
    prepare(member, number);
    start(member);
}

static struct pl_group_message *take(struct member *member)
{
    struct pl_group_message *message;

    pthread_mutex_lock(&member->lock);
    message = member->got;
    if (message != NULL) {
        member->got = message->next;
        if (member->got == NULL)
            member->got_end = &member->got;
    }
    pthread_mutex_unlock(&member->lock);
    return message;
}

static void give_back_all(struct member *member)
{
    for (struct pl_group_message *message = take(member); message != NULL; message = take(member))
        pl_peers_take_back(member->peers, message);
}

static void stop(struct member *member)
{
    pl_peers_open_inbox(member->peers, false);
    give_back_all(member);
    pl_peers_stop(member->peers);
}

static void end(struct member *member)
{
    stop(member);
    fclose(member->logger.out);
    free(member->said);
    pthread_mutex_destroy(&member->lock);
}

static void dial(struct member *member, const struct member *whom)
{
    CHECK(pl_peers_dial(member->peers, pl_peers_address(whom->peers)) == 0);
}

static bool is_connected(struct member *member, uint16_t node)
{
    struct pl_peer_status known[PL_PEERS_MAX];
    uint32_t count = pl_peers_list(member->peers, known);

    for (uint32_t i = 0; i < count; i++)
        if (known[i].hello.node == node && known[i].connected)
            return true;
    return false;
}

/* Until the condition holds; it is false when that takes too long. */
#define WAIT_UNTIL(condition)                                                                                \
    do {                                                                                                     \
        for (int waited_ms = 0; waited_ms < test_patience_ms() && !(condition); waited_ms += 5)              \
            usleep(5000);                                                                                    \
        CHECK(condition);                                                                                    \
    } while (0)

static void wait_for_both(struct member *a, struct member *b)
{
    WAIT_UNTIL(is_connected(a, b->options.self.node) && is_connected(b, a->options.self.node));
}

/* What a leader of term 5 says. */
static struct pl_group_message *append(uint16_t from, uint16_t to, uint64_t index, size_t entries)
{
    struct pl_group_message *message = calloc(1, sizeof *message);

    CHECK(message != NULL);
    message->node = to;
    message->consensus = (struct pl_consensus_message){ .kind = PL_CONSENSUS_APPEND,
                                                        .from = from,
                                                        .to = to,
                                                        .term = 5,
                                                        .index = index,
                                                        .index_term = 4,
                                                        .last = index + (entries > 0),
                                                        .entry_term = entries > 0 ? 5 : 4,
                                                        .commit = index,
                                                        .clock_ns = index * 1000 };
    if (entries > 0) {
        CHECK(pl_buf_reserve(&message->entries, entries) != NULL);
        memset(message->entries.data, (int)index, entries);
        message->entries.len = entries;
    }
    return message;
}

static void check_address(struct member *member, uint16_t node, const char *expected)
{
    struct pl_buf text = { 0 };

    pl_peers_client_address(member->peers, node, &text);
    CHECK_MSG(pl_bytes_equal(pl_buf_view(&text), pl_str(expected)), "%.*s", (int)text.len, text.data);
    pl_buf_deinit(&text);
}

static bool has_logged(struct member *member, const char *text)
{
    bool found;

    flockfile(member->logger.out);
    fflush(member->logger.out);
    found = member->said != NULL && strstr(member->said, text) != NULL;
    funlockfile(member->logger.out);
    return found;
}

/* --- what works --- */

static void three_nodes_carry_messages_to_each_other(void)
{
    struct member all[3];

    for (uint8_t i = 0; i < 3; i++)
        begin(&all[i], i + 1);
    for (int i = 0; i < 3; i++)
        for (int j = 0; j < 3; j++)
            dial(&all[i], &all[j]); /* itself too, which changes nothing */
    for (int i = 0; i < 3; i++)
        wait_for_both(&all[i], &all[(i + 1) % 3]);
    for (int i = 0; i < 3; i++) {
        struct pl_group_message *first = append(i + 1, (i + 1) % 3 + 1, 10, 0);

        first->next = append(i + 1, (i + 2) % 3 + 1, 11, 300000);
        pl_peers_send(all[i].peers, first);
    }
    for (int i = 0; i < 3; i++) {
        WAIT_UNTIL(atomic_load(&all[i].count) == 2);
        CHECK(atomic_load(&all[i].met) >= 2);
        for (struct pl_group_message *got = take(&all[i]); got != NULL; got = take(&all[i])) {
            CHECK(got->consensus.to == i + 1 && got->consensus.index == (got->entries.len > 0 ? 11 : 10));
            CHECK(got->entries.len == 0 || (got->entries.len == 300000 && got->entries.data[299999] == 11));
            pl_peers_take_back(all[i].peers, got);
        }
    }
    for (int i = 0; i < 3; i++)
        end(&all[i]);
}

static void who_was_away_is_connected_again(void)
{
    struct member a, b;

    begin(&a, 1);
    begin(&b, 2);
    dial(&a, &b);
    wait_for_both(&a, &b);
    b.options.listen = *pl_peers_address(b.peers);
    stop(&b);
    WAIT_UNTIL(!is_connected(&a, 2));
    CHECK(has_logged(&a, "lost a node"));
    pl_peers_send(a.peers, append(1, 2, 10, 0)); /* lost */
    start(&b);
    wait_for_both(&a, &b);
    pl_peers_send(a.peers, append(1, 2, 11, 0));
    WAIT_UNTIL(atomic_load(&b.count) == 1);
    CHECK(b.got->consensus.index == 11);
    end(&a);
    end(&b);
}

/* Its old directory was lost, and with it the address at which the others look for it. */
static void a_node_that_came_back_elsewhere_is_reached_there(void)
{
    struct member a, b;

    begin(&a, 1);
    prepare(&b, 2);
    strcpy(b.options.self.address, "old.example:7890");
    start(&b);
    dial(&b, &a);
    wait_for_both(&a, &b);
    end(&b);
    WAIT_UNTIL(!is_connected(&a, 2));
    prepare(&b, 2);
    b.options.self.directory[1] = 1;
    strcpy(b.options.self.address, "new.example:7890");
    start(&b);
    dial(&b, &a);
    wait_for_both(&a, &b);
    check_address(&a, 2, "new.example:7890");
    pl_peers_send(a.peers, append(1, 2, 10, 0));
    WAIT_UNTIL(atomic_load(&b.count) == 1);
    end(&a);
    end(&b);
}

/* So a node that was dialled need not be told where the other is. */
static void who_has_come_is_dialled_when_its_link_breaks(void)
{
    struct member a, b;

    begin(&a, 1);
    begin(&b, 2);
    dial(&b, &a);
    wait_for_both(&a, &b);
    b.options.listen = *pl_peers_address(b.peers);
    stop(&b);
    start(&b); /* which dials nobody */
    wait_for_both(&a, &b);
    CHECK(pl_peers_forget(a.peers, 2) == 0);
    WAIT_UNTIL(!is_connected(&a, 2) && !is_connected(&b, 1));
    end(&a);
    end(&b);
}

static atomic_bool holds_hellos;

static int admit_when_let(void *state, const struct pl_hello *hello, struct pl_reason *why)
{
    (void)state, (void)why;
    for (int ms = 0; ms < test_patience_ms() && hello->use == PL_LINK_CONSENSUS && atomic_load(&holds_hellos);
         ms += 5)
        usleep(5000);
    return 0;
}

static bool has_lost_its_peer(struct member *member, bool was_cut)
{
    struct pl_peer_status known[PL_PEERS_MAX];

    return pl_peers_list(member->peers, known) == 1 && !known[0].connected && known[0].was_cut == was_cut;
}

static void a_link_counts_as_cut_until_dialling_has_failed(void)
{
    struct member a, b;

    prepare(&a, 1);
    a.options.events.admit = admit_when_let;
    start(&a);
    begin(&b, 2);
    dial(&b, &a);
    wait_for_both(&a, &b);
    atomic_store(&holds_hellos, true);
    CHECK(pl_peers_forget(a.peers, 2) == 0);
    WAIT_UNTIL(has_lost_its_peer(&b, true));
    atomic_store(&holds_hellos, false);
    end(&a);
    WAIT_UNTIL(has_lost_its_peer(&b, false));
    end(&b);
}

/* Two that have never heard of each other, and what they post. */
static void one_address_is_enough_to_find_all_nodes(void)
{
    struct member all[4];

    for (uint8_t i = 0; i < 4; i++) {
        begin(&all[i], i + 1);
        if (i > 0)
            dial(&all[i], &all[0]);
    }
    for (int i = 0; i < 4; i++)
        for (int j = 0; j < i; j++)
            wait_for_both(&all[i], &all[j]);
    for (int tries = 0; tries < 1000 && atomic_load(&all[1].posted) == 0; tries++) {
        CHECK(pl_peers_post(all[2].peers, 2, PL_FRAME_COPY_REQUEST, 7, pl_str("heads, please")) == 0);
        usleep(5000);
    }
    CHECK(atomic_load(&all[1].posted) > 0 && atomic_load(&all[0].posted) == 0);
    for (int i = 0; i < 4; i++)
        end(&all[i]);
}

static void clients_can_be_sent_to_another_node(void)
{
    struct member a, b;

    prepare(&a, 1);
    strcpy(a.options.self.address, "db1.example:7890");
    start(&a);
    prepare(&b, 2);
    strcpy(b.options.self.address, "0.0.0.0:7899");
    start(&b);
    dial(&a, &b);
    wait_for_both(&a, &b);
    check_address(&b, 1, "db1.example:7890");
    check_address(&a, 2, "127.0.0.1:7899");
    check_address(&a, 3, "");
    end(&a);
    end(&b);
}

/* The links are there before the shard, and after it. */
static void a_closed_inbox_gets_nothing(void)
{
    struct member a, b;
    uint32_t count;

    begin(&a, 1);
    begin(&b, 2);
    pl_peers_open_inbox(b.peers, false);
    dial(&a, &b);
    wait_for_both(&a, &b);
    pl_peers_send(a.peers, append(1, 2, 10, 0));
    usleep(100000);
    CHECK(atomic_load(&b.count) == 0);
    pl_peers_open_inbox(b.peers, true);
    pl_peers_beat(a.peers, 1, 5);
    WAIT_UNTIL(atomic_load(&b.count) > 0);
    pl_peers_open_inbox(b.peers, false);
    count = atomic_load(&b.count);
    usleep(200000);
    CHECK(atomic_load(&b.count) == count && is_connected(&a, 2));
    end(&a);
    end(&b);
}

static void a_leader_that_is_busy_is_heard_all_the_same(void)
{
    struct member a, b;
    uint32_t count;

    begin(&a, 1);
    begin(&b, 2);
    dial(&a, &b);
    wait_for_both(&a, &b);
    pl_peers_beat(a.peers, 1, 5);
    pl_peers_send(a.peers, append(1, 2, 10, 7));
    WAIT_UNTIL(atomic_load(&b.count) >= 5);
    for (struct pl_group_message *got = take(&b); got != NULL; got = take(&b)) {
        CHECK(got->consensus.clock_ns == 10000 && got->consensus.index == 10);
        CHECK(got->consensus.last == (got->entries.len > 0 ? 11 : 10));
        pl_peers_take_back(b.peers, got);
    }
    pl_peers_beat(a.peers, 1, 0);
    for (int tries = 0; tries < 20; tries++) { /* some may be on their way */
        count = atomic_load(&b.count);
        usleep(300000);
        if (atomic_load(&b.count) == count)
            break;
    }
    CHECK(atomic_load(&b.count) == count);
    end(&a);
    end(&b);
}

static void a_full_inbox_stops_the_reading_and_loses_nothing_that_was_sent(void)
{
    enum { LARGE = 8 << 20, FITS = 9 };
    struct member a, b;

    begin(&a, 1);
    begin(&b, 2);
    dial(&a, &b);
    wait_for_both(&a, &b);
    pl_peers_send(a.peers, append(1, 2, 1, 1));
    for (uint32_t i = 1; i <= FITS; i++) {
        pl_peers_send(a.peers, append(1, 2, i, LARGE));
        WAIT_UNTIL(atomic_load(&b.with_entries) == i + 1);
    }
    pl_peers_send(a.peers, append(1, 2, 100, 1));
    usleep(300000);
    CHECK(atomic_load(&b.with_entries) == FITS + 1 && is_connected(&a, 2));
    pl_peers_take_back(b.peers, take(&b)); /* a short one: the inbox is still full */
    usleep(300000);
    CHECK(atomic_load(&b.with_entries) == FITS + 1);
    give_back_all(&b);
    WAIT_UNTIL(atomic_load(&b.with_entries) == FITS + 2);
    end(&a);
    end(&b);
}

/* --- what is refused --- */

/* `b` dials `a`, and both say why that does not work. */
static void check_refused(struct member *a, struct member *b, const char *sentence)
{
    start(b);
    dial(b, a);
    WAIT_UNTIL(has_logged(a, sentence) && has_logged(b, sentence));
    CHECK(!is_connected(b, 1));
    end(b);
}

static void who_does_not_belong_here_is_refused_with_a_sentence_on_both_sides(void)
{
    struct pl_secrets others = { .each[0] = { "fedcba9876543210fedcba9876543210", 32 }, .count = 1 };
    struct member a, b, c;

    begin(&a, 1);
    begin(&b, 2);
    dial(&b, &a);
    wait_for_both(&a, &b);

    prepare(&c, 3);
    c.options.self.cluster[0] = 8;
    check_refused(&a, &c, "n3 and n1 are of different clusters");
    prepare(&c, 3);
    strcpy(c.options.self.name, "n2");
    check_refused(&a, &c, "the name n2 is in use");
    prepare(&c, 3);
    c.options.self.node = 2;
    check_refused(&a, &c, "n3 and n2 both are number 2 of the cluster");
    prepare(&c, 2);
    check_refused(&a, &c, "the data directory of n2 is a copy");
    prepare(&c, 3);
    c.options.self.features = pl_features_supported() & ~(pl_feature_set)PL_OLDEST_PEER_FEATURE;
    strcpy(c.options.self.release, "0.5.0");
    check_refused(&a, &c, "node n3 runs 0.5.0: upgrade all nodes to " PL_OLDEST_PEER_RELEASE " first");
    prepare(&c, 3);
    c.options.secrets = &others;
    check_refused(&a, &c, "another cluster secret");
    prepare(&c, 3);
    c.options.secrets = NULL;
    start(&c);
    dial(&c, &a);
    WAIT_UNTIL(has_logged(&a, "does not prove that it has the cluster's secret"));
    WAIT_UNTIL(has_logged(&c, "a cluster secret, "));
    end(&c);

    wait_for_both(&a, &b); /* nothing of this has disturbed them */
    end(&a);
    end(&b);
}

static int admit_later_runs(void *state, const struct pl_hello *hello, struct pl_reason *why)
{
    (void)state;
    return hello->run == 5 && hello->start_entry == 70 ? 0
                                                       : pl_reason_set(why, PL_ECONFIG, "n2 is of no use");
}

static void a_node_that_is_refused_stays_out_until_it_is_started_again(void)
{
    struct member a, b;

    prepare(&a, 1);
    a.options.events.admit = admit_later_runs;
    start(&a);
    begin(&b, 2);
    dial(&b, &a);
    WAIT_UNTIL(has_logged(&a, "n2 is of no use") && has_logged(&b, "n2 is of no use"));
    WAIT_UNTIL(!is_connected(&a, 2) && !is_connected(&b, 1));
    /* It tries again and again, and takes itself for connected until it has read the answer. */
    for (int i = 0; i < 60; i++) {
        usleep(5000);
        CHECK(!is_connected(&a, 2));
    }
    stop(&b);
    b.options.self.run = 5;
    b.options.self.start_entry = 70;
    start(&b);
    dial(&b, &a);
    wait_for_both(&a, &b);
    end(&a);
    end(&b);
}

static bool beyond_this_machine;

bool __real_pl_address_is_loopback(const struct pl_address *address);
bool __wrap_pl_address_is_loopback(const struct pl_address *address);

bool __wrap_pl_address_is_loopback(const struct pl_address *address)
{
    return !beyond_this_machine && __real_pl_address_is_loopback(address);
}

static void without_a_secret_nodes_stay_on_one_machine(void)
{
    struct pl_reason why = { { 0 } };
    struct member a, b;

    prepare(&a, 1);
    a.options.secrets = NULL;
    beyond_this_machine = true; /* so that this test never listens there */
    CHECK(pl_peers_start(&a.options, &a.peers, &why) == PL_ECONFIG);
    beyond_this_machine = false;
    CHECK_MSG(strstr(why.text, "perilune secret makes one") != NULL, "%s", why.text);
    start(&a);
    prepare(&b, 2);
    b.options.secrets = NULL;
    start(&b);
    dial(&a, &b);
    wait_for_both(&a, &b);
    end(&a);
    end(&b);
}

static void a_port_in_use_is_told(void)
{
    struct pl_reason why = { { 0 } };
    struct member a, b;

    begin(&a, 1);
    prepare(&b, 2);
    b.options.listen = *pl_peers_address(a.peers);
    CHECK(pl_peers_start(&b.options, &b.peers, &why) == PL_EINUSE &&
          strstr(why.text, "cannot listen") != NULL);
    b.options.listen.port = 0;
    start(&b);
    end(&a);
    end(&b);
}

int main(void)
{
    signal(SIGPIPE, SIG_IGN);
    RUN(three_nodes_carry_messages_to_each_other);
    RUN(who_was_away_is_connected_again);
    RUN(a_node_that_came_back_elsewhere_is_reached_there);
    RUN(who_has_come_is_dialled_when_its_link_breaks);
    RUN(a_link_counts_as_cut_until_dialling_has_failed);
    RUN(one_address_is_enough_to_find_all_nodes);
    RUN(clients_can_be_sent_to_another_node);
    RUN(a_closed_inbox_gets_nothing);
    RUN(a_leader_that_is_busy_is_heard_all_the_same);
    RUN(a_full_inbox_stops_the_reading_and_loses_nothing_that_was_sent);
    RUN(who_does_not_belong_here_is_refused_with_a_sentence_on_both_sides);
    RUN(a_node_that_is_refused_stays_out_until_it_is_started_again);
    RUN(without_a_secret_nodes_stay_on_one_machine);
    RUN(a_port_in_use_is_told);
    return test_summary();
}
