/* SPDX-License-Identifier: MIT */
#include "base/oldest_peer.h"
#include "daemon/peers/peers.h"
#include "protocol/net/link.h"

#include "test.h"

#include <netdb.h>
#include <signal.h>
#include <stdatomic.h>
#include <sys/socket.h>
#include <unistd.h>
#include <uv.h>

/* What a node does with connections that do not keep to the protocol. The test speaks the frames itself, without a secret. */
struct stage {
    struct pl_peers *peers;
    struct pl_logger logger;
    atomic_uint count; /* of messages */
};

static void received(void *state, struct pl_group_message *message)
{
    struct stage *stage = state;

    atomic_fetch_add(&stage->count, 1);
    pl_peers_take_back(stage->peers, message);
}

static void stage_open_with(struct stage *stage,
                            int (*admit)(void *, const struct pl_hello *, struct pl_reason *))
{
    struct pl_peers_options options = { .self = { .cluster = { 7 },
                                                  .directory = { 1 },
                                                  .features = PL_OLDEST_PEER_FEATURE,
                                                  .node = 1,
                                                  .name = "n1" },
                                        .listen = { .host = "127.0.0.1" },
                                        .clock = pl_clock_system(),
                                        .random = pl_random_system(),
                                        .events = { .received = received, .admit = admit, .state = stage } };

    *stage = (struct stage){ 0 };
    stage->logger.out = tmpfile();
    options.logger = &stage->logger;
    CHECK(pl_peers_start(&options, &stage->peers, NULL) == 0);
    pl_peers_open_inbox(stage->peers, true);
}

static void stage_open(struct stage *stage)
{
    stage_open_with(stage, NULL);
}

static void stage_close(struct stage *stage)
{
    pl_peers_open_inbox(stage->peers, false);
    pl_peers_stop(stage->peers);
    fclose(stage->logger.out);
}

/* Returns the rest of the log from there. It is a file, because ThreadSanitizer does not see the lock of a stream in memory. */
static const char *wait_for_log(struct stage *stage, const char *text)
{
    static char said[1 << 20];
    bool found = false;

    for (int i = 0; i < 3000 && !found; i++) {
        ssize_t len;

        usleep(5000);
        fflush(stage->logger.out);
        len = pread(fileno(stage->logger.out), said, sizeof said - 1, 0);
        CHECK(len >= 0);
        said[len] = '\0';
        found = strstr(said, text) != NULL;
    }
    CHECK_MSG(found, "%s, in: %s", text, said);
    return strstr(said, text);
}

/* --- a stranger --- */

struct stranger {
    int fd;
    struct pl_frame_reader reader;
    struct pl_buf frame; /* the last one that came */
    enum pl_frame_kind kind;
};

static struct stranger come(struct stage *stage)
{
    struct stranger stranger = { .reader.payload_max = PL_FRAME_PAYLOAD_MAX };

    CHECK(pl_address_connect(pl_peers_address(stage->peers), &stranger.fd, NULL) == 0);
    return stranger;
}

static void leave(struct stranger *stranger)
{
    close(stranger->fd);
    pl_frame_reader_deinit(&stranger->reader);
    pl_buf_deinit(&stranger->frame);
}

static void say_bytes(struct stranger *stranger, const void *bytes, size_t len)
{
    CHECK(send(stranger->fd, bytes, len, MSG_NOSIGNAL) == (ssize_t)len);
}

static void say(struct stranger *stranger, enum pl_frame_kind kind, struct pl_bytes payload)
{
    struct pl_frame frame = { .kind = kind, .payload = payload };
    struct pl_buf bytes = { 0 };

    pl_frame_append(&bytes, &frame);
    say_bytes(stranger, bytes.data, bytes.len);
    pl_buf_deinit(&bytes);
}

/* The next frame that is more than a sign of life. Byte by byte, so that nothing is left over. False: the connection has ended. */
static bool hear(struct stranger *stranger)
{
    struct pl_frame frame;
    char byte;

    while (recv(stranger->fd, &byte, 1, 0) == 1) {
        struct pl_bytes in = pl_bytes(&byte, 1);

        if (pl_frame_take(&stranger->reader, &in, &frame, NULL) != 1 || frame.kind == PL_FRAME_ALIVE)
            continue;
        stranger->kind = frame.kind;
        pl_buf_clear(&stranger->frame);
        pl_buf_append_bytes(&stranger->frame, frame.payload);
        return true;
    }
    return false;
}

static char told_address[PL_ADDRESS_TEXT_MAX]; /* where strangers say that they are reached */

/* It says that it is node `number`, by the link for `use`. */
static struct stranger greeting(struct stage *stage, uint8_t number, enum pl_link_use use)
{
    struct pl_hello hello = { .use = use,
                              .cluster = { 7 },
                              .directory = { number },
                              .features = PL_OLDEST_PEER_FEATURE,
                              .run = 1,
                              .node = number };
    struct stranger stranger = come(stage);
    struct pl_buf payload = { 0 };

    snprintf(hello.name, sizeof hello.name, "n%u", number);
    strcpy(hello.peer_address, told_address);
    pl_hello_encode(&hello, &payload);
    say(&stranger, PL_FRAME_HELLO, pl_buf_view(&payload));
    pl_buf_deinit(&payload);
    return stranger;
}

static struct stranger introduced(struct stage *stage, uint8_t number, enum pl_link_use use)
{
    struct stranger stranger = greeting(stage, number, use);

    CHECK(hear(&stranger) && stranger.kind == PL_FRAME_HELLO);
    return stranger;
}

static void check_refused(struct stage *stage, struct stranger *stranger, const char *sentence)
{
    CHECK(hear(stranger) && stranger->kind == PL_FRAME_REFUSAL);
    CHECK_MSG(memmem(stranger->frame.data, stranger->frame.len, sentence, strlen(sentence)) != NULL, "%.*s",
              (int)stranger->frame.len, stranger->frame.data);
    CHECK(!hear(stranger));
    leave(stranger);
    wait_for_log(stage, sentence);
}

static void frames_out_of_turn_end_the_link_with_a_sentence(void)
{
    static const char later[] = "PRLN\x05\0\x09\0whatever comes then";
    struct stranger stranger;
    struct stage stage;

    stage_open(&stage);
    stranger = come(&stage);
    say(&stranger, PL_FRAME_MESSAGE, pl_str(""));
    check_refused(&stage, &stranger, "a frame of kind 4 out of turn");
    stranger = come(&stage);
    say(&stranger, PL_FRAME_HELLO, pl_bytes(later, sizeof later - 1));
    check_refused(&stage, &stranger, "the protocols 5 to 9, and this node 2 to 3: upgrade this node");
    stranger = introduced(&stage, 2, PL_LINK_CONSENSUS);
    say(&stranger, PL_FRAME_HELLO, pl_bytes(later, sizeof later - 1));
    check_refused(&stage, &stranger, "a frame of kind 1 out of turn");
    stranger = introduced(&stage, 2, PL_LINK_CONSENSUS);
    say(&stranger, PL_FRAME_COPY_REQUEST, pl_str(""));
    check_refused(&stage, &stranger, "a frame of kind 6 out of turn");
    stranger = introduced(&stage, 2, PL_LINK_REST);
    say(&stranger, PL_FRAME_NEIGHBOUR, pl_str("nowhere"));
    check_refused(&stage, &stranger, "expected HOST:PORT");
    stage_close(&stage);
}

static void a_node_speaks_for_itself_alone(void)
{
    static char message[72] = { PL_CONSENSUS_STAND, 0, 3, 0, 1, 0 };
    struct stranger stranger;
    struct stage stage;

    stage_open(&stage);
    stranger = introduced(&stage, 2, PL_LINK_CONSENSUS);
    say(&stranger, PL_FRAME_MESSAGE, pl_bytes(message, sizeof message));
    check_refused(&stage, &stranger, "a message from node 3 to node 1, and is node 2");
    stranger = introduced(&stage, 2, PL_LINK_CONSENSUS);
    say(&stranger, PL_FRAME_MESSAGE, pl_bytes(message, 71));
    check_refused(&stage, &stranger, "is cut short");
    stage_close(&stage);
}

static void bytes_that_are_no_peers_are_dropped_with_their_connection(void)
{
    struct stranger stranger;
    struct stage stage;

    stage_open(&stage);
    stranger = come(&stage);
    CHECK(send(stranger.fd, "GET / HTTP/1.1\r\n\r\n", 18, MSG_NOSIGNAL) == 18);
    CHECK(!hear(&stranger));
    leave(&stranger);
    wait_for_log(&stage, "it is no node (a frame is of the unknown kind 47)");
    stranger = come(&stage);
    CHECK(send(stranger.fd, "\0\0\1\0\1\0\0\0\0\0\0\0", 12, MSG_NOSIGNAL) == 12);
    CHECK(!hear(&stranger));
    leave(&stranger);
    wait_for_log(&stage, "too long: 65536 bytes, and at most 4096");
    stage_close(&stage);
}

/* One never says who it is, the others nothing more: one of them in the middle of a message. */
static void who_is_silent_is_given_up(void)
{
    static const char begun[] = { 0, 1, 0, 0, PL_FRAME_MESSAGE, 0, 0, 0, 0, 0, 0, 0, 1 };
    struct stranger mute, silent, torn;
    struct stage stage;

    stage_open(&stage);
    mute = come(&stage);
    silent = introduced(&stage, 2, PL_LINK_CONSENSUS);
    torn = introduced(&stage, 3, PL_LINK_CONSENSUS);
    say_bytes(&torn, begun, sizeof begun);
    CHECK(!hear(&mute) && !hear(&silent) && !hear(&torn));
    wait_for_log(&stage, "it did not say who it is within ");
    wait_for_log(&stage, "nothing came from it for ");
    leave(&mute);
    leave(&silent);
    leave(&torn);
    stage_close(&stage);
}

/* Its first byte comes after 2.5 s, and its last one when a caller that came at the same time has been given up. */
static void a_slow_handshake_goes_on_while_it_makes_progress(void)
{
    struct pl_hello hello = { .cluster = { 7 },
                              .directory = { 2 },
                              .features = PL_OLDEST_PEER_FEATURE,
                              .run = 1,
                              .node = 2,
                              .name = "n2" };
    struct pl_buf payload = { 0 }, bytes = { 0 };
    struct stranger slow, mute;
    struct stage stage;

    pl_hello_encode(&hello, &payload);
    pl_frame_append(&bytes, &(struct pl_frame){ .kind = PL_FRAME_HELLO, .payload = pl_buf_view(&payload) });
    stage_open(&stage);
    slow = come(&stage);
    mute = come(&stage);
    usleep(2500 * 1000);
    say_bytes(&slow, bytes.data, 1);
    CHECK(!hear(&mute));
    say_bytes(&slow, bytes.data + 1, bytes.len - 1);
    CHECK(hear(&slow) && slow.kind == PL_FRAME_HELLO);
    leave(&slow);
    leave(&mute);
    stage_close(&stage);
    pl_buf_deinit(&payload);
    pl_buf_deinit(&bytes);
}

/* Who has gone leaves its place to others after some seconds. */
static void only_so_many_nodes_fit_at_a_time(void)
{
    struct stranger all[PL_PEERS_MAX], more;
    struct pl_address another = { .host = "127.0.0.1", .port = 1 };
    struct stage stage;

    stage_open(&stage);
    for (uint8_t i = 0; i < PL_PEERS_MAX; i++)
        all[i] = greeting(&stage, i + 2, PL_LINK_CONSENSUS);
    for (int i = 0; i < PL_PEERS_MAX; i++)
        CHECK(hear(&all[i]) && all[i].kind == PL_FRAME_HELLO);
    more = greeting(&stage, PL_PEERS_MAX + 2, PL_LINK_CONSENSUS);
    check_refused(&stage, &more,
                  "143 other nodes are known here, and no more fit: stop one that is not needed");
    CHECK(pl_peers_dial(stage.peers, &another) == 0);
    wait_for_log(&stage, "127.0.0.1:1: 143 other nodes are known here");
    for (int i = 0; i < PL_PEERS_MAX; i++)
        leave(&all[i]);
    for (int tries = 0; tries < 100; tries++) {
        more = greeting(&stage, PL_PEERS_MAX + 2, PL_LINK_CONSENSUS);
        if (hear(&more) && more.kind == PL_FRAME_HELLO)
            break;
        leave(&more);
        usleep(100000);
    }
    CHECK(more.kind == PL_FRAME_HELLO);
    leave(&more);
    stage_close(&stage);
}

/* More than are accepted at a time. A node speaks at once. */
static void silent_strangers_keep_nobody_away_for_long(void)
{
    enum { CROWD = 128 + 10 };
    struct stranger crowd[CROWD], node;
    struct stage stage;

    stage_open(&stage);
    for (int i = 0; i < CROWD; i++)
        crowd[i] = come(&stage);
    node = introduced(&stage, 2, PL_LINK_CONSENSUS);
    wait_for_log(&stage, "it did not say who it is within 1 s");
    CHECK(!hear(&crowd[0]));
    leave(&node);
    for (int i = 0; i < CROWD; i++)
        leave(&crowd[i]);
    stage_close(&stage);
}

/* --- what takes long --- */

static uint32_t count_later(struct stage *stage, uint32_t wait_ms)
{
    usleep(wait_ms * 1000);
    return atomic_load(&stage->count);
}

/* Returns the counter as soon as it is above `count`, or after a minute. */
static uint32_t await_more_than(_Atomic uint32_t *counter, uint32_t count)
{
    uint64_t deadline_ns = uv_hrtime() + UINT64_C(60000000000);

    while (*counter <= count && uv_hrtime() < deadline_ns)
        usleep(5000);
    return *counter;
}

/* Its heartbeats wait behind the entries. */
static void a_leader_whose_message_is_still_coming_is_heard(void)
{
    char heartbeat[72] = { PL_CONSENSUS_APPEND, 0, 2, 0, 1, 0 };
    char header[PL_FRAME_HEADER_BYTES] = { 0, 0, 16, 0, PL_FRAME_MESSAGE };
    struct stranger leader;
    struct stage stage;
    uint32_t count;

    stage_open(&stage);
    leader = introduced(&stage, 2, PL_LINK_CONSENSUS);
    heartbeat[8] = heartbeat[16] = heartbeat[24] = heartbeat[32] = heartbeat[40] = 1; /* term, and the rest */
    say(&leader, PL_FRAME_MESSAGE, pl_bytes(heartbeat, sizeof heartbeat));
    await_more_than(&stage.count, 0);
    count = count_later(&stage, 300);
    CHECK_MSG(count == 1, "%u", count);
    say_bytes(&leader, header, sizeof header);
    for (int i = 0; i < 10; i++) {
        say_bytes(&leader, heartbeat, sizeof heartbeat);
        CHECK_MSG(await_more_than(&stage.count, count) > count, "%u after %d pieces", count, i);
        count = count_later(&stage, 150);
    }
    CHECK(count_later(&stage, 300) == count);
    leave(&leader);
    stage_close(&stage);
}

/* --- addresses --- */

/* A slow lookup counts itself, and returns when the test allows it. */
static _Atomic uint32_t lookups_begun, lookups_allowed, lookups_ended;

int __real_getaddrinfo(const char *host, const char *service, const struct addrinfo *hints,
                       struct addrinfo **out);
int __wrap_getaddrinfo(const char *host, const char *service, const struct addrinfo *hints,
                       struct addrinfo **out);

/* Nobody is asked for names, and for one of them that takes long. */
int __wrap_getaddrinfo(const char *host, const char *service, const struct addrinfo *hints,
                       struct addrinfo **out)
{
    struct addrinfo numeric = *hints;

    if (strcmp(host, "slow") == 0 && (hints->ai_flags & AI_NUMERICHOST) == 0) {
        lookups_begun++;
        await_more_than(&lookups_allowed, 0);
        lookups_ended++;
    }
    numeric.ai_flags |= AI_NUMERICHOST;
    return __real_getaddrinfo(host, service, &numeric, out);
}

static void a_name_server_that_does_not_answer_keeps_nobody_waiting(void)
{
    struct pl_address slow = { .host = "slow", .port = 1 };
    struct stage stage;

    stage_open(&stage);
    CHECK(pl_peers_dial(stage.peers, &slow) == 0);
    CHECK(await_more_than(&lookups_begun, 0) > 0);
    stage_close(&stage);
    CHECK(lookups_ended == 0);
    lookups_allowed = 1;
    CHECK(await_more_than(&lookups_ended, 0) > 0);
    sleep(1); /* what was left behind ends by itself */
}

static atomic_bool is_elsewhere;

void __real_pl_link_remote(const struct pl_link *link, struct pl_remote *out);
void __wrap_pl_link_remote(const struct pl_link *link, struct pl_remote *out);

/* Whoever comes may seem to come from another machine. */
void __wrap_pl_link_remote(const struct pl_link *link, struct pl_remote *out)
{
    __real_pl_link_remote(link, out);
    if (atomic_load(&is_elsewhere))
        strcpy(out->host, "192.0.2.7");
}

static void addresses_of_this_machine_alone_are_not_told_to_others(void)
{
    struct pl_address address = { .host = "127.0.0.1" };
    struct stranger here, near, far;
    int fds[PL_ADDRESS_SOCKETS_MAX];
    struct stage stage;
    uint32_t count;

    stage_open(&stage);
    CHECK(pl_address_listen(&address, fds, &count, NULL) == 0 && count == 1);
    pl_address_format(&address, told_address);
    here = introduced(&stage, 2, PL_LINK_REST);
    told_address[0] = '\0';
    near = introduced(&stage, 3, PL_LINK_REST);
    CHECK(hear(&near) && near.kind == PL_FRAME_NEIGHBOUR);
    CHECK(pl_bytes_has_prefix(pl_buf_view(&near.frame), pl_str("127.0.0.1:")));
    atomic_store(&is_elsewhere, true);
    far = introduced(&stage, 4, PL_LINK_REST);
    say(&far, PL_FRAME_HELLO, pl_str("")); /* so that the link ends, and all that was said is heard */
    CHECK(hear(&far) && far.kind == PL_FRAME_REFUSAL);
    atomic_store(&is_elsewhere, false);
    leave(&here);
    leave(&near);
    leave(&far);
    stage_close(&stage);
    close(fds[0]);
}

static void an_address_that_is_of_no_use_is_told_once(void)
{
    struct pl_address unknown = { .host = "nobody", .port = 1 }, elsewhere = { .host = "0.0.0.0", .port = 1 };
    struct stage stage;

    stage_open(&stage);
    CHECK(pl_peers_dial(stage.peers, &unknown) == 0 && pl_peers_dial(stage.peers, &elsewhere) == 0);
    wait_for_log(&stage, "nobody:1: the host is not known");
    wait_for_log(&stage, "0.0.0.0:1: it is on another machine, and that takes a cluster secret");
    usleep(300000);
    CHECK(strstr(wait_for_log(&stage, "nobody:1") + 1, "nobody:1") == NULL);
    stage_close(&stage);
}

/* Node 2 is connected, but never answers a dial. Returns the socket at which those wait. */
static int open_with_slow_node(struct stage *stage, struct stranger *node)
{
    struct sockaddr_in address = { .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
    socklen_t len = sizeof address;
    int listener = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);

    CHECK(bind(listener, (struct sockaddr *)&address, len) == 0 && listen(listener, 128) == 0);
    CHECK(getsockname(listener, (struct sockaddr *)&address, &len) == 0);
    snprintf(told_address, sizeof told_address, "127.0.0.1:%u", ntohs(address.sin_port));
    stage_open(stage);
    *node = introduced(stage, 2, PL_LINK_CONSENSUS);
    told_address[0] = '\0';
    return listener;
}

static void dials_for_requests_pause_while_earlier_handshakes_wait(void)
{
    struct stranger stranger;
    struct stage stage;
    int listener = open_with_slow_node(&stage, &stranger), fd, first[2], dials = 0, asked = 0;

    for (; dials < 2; asked++) { /* one of them may be for another use */
        CHECK(asked < 3000);
        pl_peers_dial_for_requests(stage.peers, 2, 1);
        usleep(5000);
        dials += (first[dials] = accept(listener, NULL, NULL)) >= 0;
    }
    for (int i = 0; i < 50; i++) {
        pl_peers_dial_for_requests(stage.peers, 2, 1);
        usleep(5000);
    }
    for (; (fd = accept(listener, NULL, NULL)) >= 0; dials++)
        close(fd);
    CHECK_MSG(dials < asked + 25, "%d", dials);
    close(first[0]);
    close(first[1]);
    leave(&stranger);
    stage_close(&stage);
    close(listener);
}

/* False: no dial waits, or it was for another use. */
static bool accept_dial_for_requests(int listener, struct stranger *out)
{
    struct pl_hello hello;

    *out =
        (struct stranger){ .fd = accept(listener, NULL, NULL), .reader.payload_max = PL_FRAME_PAYLOAD_MAX };
    if (out->fd < 0)
        return false;
    if (hear(out) && pl_hello_decode(pl_buf_view(&out->frame), &hello, NULL) == 0 &&
        hello.use == PL_LINK_REQUESTS)
        return true;
    leave(out);
    return false;
}

static void a_connected_dial_is_repeated_only_after_the_longest_pause(void)
{
    struct stranger stranger, first, second;
    struct stage stage;
    int listener = open_with_slow_node(&stage, &stranger);
    uint64_t began_ns = uv_hrtime();

    pl_peers_dial_for_requests(stage.peers, 2, 1);
    for (int i = 0; !accept_dial_for_requests(listener, &first); i++) {
        CHECK(i < 3000);
        usleep(5000);
    }
    for (int i = 0; !accept_dial_for_requests(listener, &second); i++) {
        CHECK(i < 100);
        usleep(150000);
        say(&stranger, PL_FRAME_ALIVE, pl_str(""));
        pl_peers_dial_for_requests(stage.peers, 2, 1);
    }
    CHECK((uv_hrtime() - began_ns) / 1000000 >= 1000);
    leave(&first);
    leave(&second);
    leave(&stranger);
    stage_close(&stage);
    close(listener);
}

enum { BURST = 32 };

struct burst {
    struct stage stage;
    struct stranger node;   /* whose link gets a message during the burst */
    uv_barrier_t gate;      /* holds the peers thread until all dials wait */
    atomic_uint greeted;    /* dials for requests, including the one at the gate */
    atomic_uint overtaking; /* those that were greeted while the message waited */
};

static int admit_burst(void *state, const struct pl_hello *hello, struct pl_reason *why)
{
    struct burst *burst = state;
    unsigned number = hello->use == PL_LINK_REQUESTS ? ++burst->greeted : 0;
    char bytes[4096];

    (void)why;
    if (number == 1) {
        uv_barrier_wait(&burst->gate);
        uv_barrier_wait(&burst->gate);
    } else if (number == 2) {
        CHECK(pl_peers_post(burst->stage.peers, 2, PL_FRAME_STATUS, 0, pl_str("urgent")) == 0);
    } else if (number > 2) {
        ssize_t len = recv(burst->node.fd, bytes, sizeof bytes, MSG_PEEK | MSG_DONTWAIT);

        burst->overtaking += len <= 0 || memmem(bytes, (size_t)len, "urgent", 6) == NULL;
    }
    return 0;
}

static void a_burst_of_dials_does_not_hold_up_messages(void)
{
    struct stranger consensus, dials[BURST];
    struct burst burst = { 0 };

    CHECK(uv_barrier_init(&burst.gate, 2) == 0);
    stage_open_with(&burst.stage, admit_burst);
    consensus = introduced(&burst.stage, 2, PL_LINK_CONSENSUS);
    burst.node = introduced(&burst.stage, 2, PL_LINK_REST);
    for (int i = 0; i < BURST; i++) {
        dials[i] = greeting(&burst.stage, 2, PL_LINK_REQUESTS);
        if (i == 0 || i == BURST - 1)
            uv_barrier_wait(&burst.gate);
    }
    for (int i = 0; i < BURST; i++) {
        CHECK(hear(&dials[i]) && dials[i].kind == PL_FRAME_HELLO);
        leave(&dials[i]);
    }
    stage_close(&burst.stage);
    CHECK(burst.greeted == BURST);
    CHECK_MSG(burst.overtaking < BURST / 4, "%u", (unsigned)burst.overtaking);
    leave(&consensus);
    leave(&burst.node);
    uv_barrier_destroy(&burst.gate);
}

int main(void)
{
    signal(SIGPIPE, SIG_IGN);
    RUN(frames_out_of_turn_end_the_link_with_a_sentence);
    RUN(a_node_speaks_for_itself_alone);
    RUN(bytes_that_are_no_peers_are_dropped_with_their_connection);
    RUN(dials_for_requests_pause_while_earlier_handshakes_wait);
    RUN(a_connected_dial_is_repeated_only_after_the_longest_pause);
    RUN(a_burst_of_dials_does_not_hold_up_messages);
    RUN(who_is_silent_is_given_up);
    RUN(a_slow_handshake_goes_on_while_it_makes_progress);
    RUN(only_so_many_nodes_fit_at_a_time);
    RUN(silent_strangers_keep_nobody_away_for_long);
    RUN(a_leader_whose_message_is_still_coming_is_heard);
    RUN(a_name_server_that_does_not_answer_keeps_nobody_waiting);
    RUN(addresses_of_this_machine_alone_are_not_told_to_others);
    RUN(an_address_that_is_of_no_use_is_told_once);
    return test_summary();
}
