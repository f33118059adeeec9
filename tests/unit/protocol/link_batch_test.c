/* SPDX-License-Identifier: MIT */
#include "protocol/net/link_batch.h"

#include "test.h"

#include <errno.h>
#include <liburing.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

/* Links that echo what they receive, on a loop that the test turns by hand. */
struct echo {
    struct pl_link link;
    int peer;
    size_t said, heard; /* by the peer */
    size_t received;
    int ended, ended_rc, flush_rc;
    struct echo *victim; /* is closed when this one receives bytes */
};

static struct {
    uv_loop_t uv;
    uv_check_t check;
    struct pl_link_scratch scratch;
    struct pl_link_batch *batch;
    struct pl_logger logger;
    char log[1024];
    struct echo *echoes;
    size_t count;
    int submits;
} stage;

static bool uses_uring;

/* The submit with this number fails, in one of these ways. */
static int failing_submit;
static enum { WHOLE_CALL, FIRST_ENTRY, MIDDLE_ENTRY, LAST_ENTRY, WAYS } failing_way;

int __real_io_uring_submit(struct io_uring *uring);
int __wrap_io_uring_submit(struct io_uring *uring);

/* The kernel refuses an unknown operation, and takes none of the entries after it. */
int __wrap_io_uring_submit(struct io_uring *uring)
{
    unsigned last = uring->sq.sqe_tail - uring->sq.sqe_head - 1;
    unsigned spoiled = failing_way == FIRST_ENTRY ? 0 : failing_way == MIDDLE_ENTRY ? last / 2 : last;

    if (++stage.submits == failing_submit && failing_way == WHOLE_CALL)
        return -ENOMEM;
    if (stage.submits == failing_submit)
        uring->sq.sqes[(uring->sq.sqe_head + spoiled) % uring->sq.ring_entries].opcode = UINT8_MAX;
    return __real_io_uring_submit(uring);
}

static struct echo *echo_of(struct pl_link *link)
{
    return pl_container_of(link, struct echo, link);
}

static bool readable(struct pl_link *link)
{
    return pl_link_batch_add(stage.batch, link);
}

static void received(struct pl_link *link, struct pl_bytes bytes)
{
    echo_of(link)->received += bytes.len;
    pl_buf_append_bytes(pl_link_out(link), bytes);
    if (echo_of(link)->victim != NULL)
        pl_link_close(&echo_of(link)->victim->link);
}

static void ended(struct pl_link *link, int rc)
{
    echo_of(link)->ended++;
    echo_of(link)->ended_rc = rc;
}

static void ignore(struct pl_link *link)
{
    (void)link;
}

static const struct pl_link_events events = {
    .readable = readable, .received = received, .ended = ended, .drained = ignore, .closed = ignore
};

static void send_all(void)
{
    for (size_t first = 0; first < stage.count; first += PL_LINK_BATCH_SIZE) {
        struct pl_link *links[PL_LINK_BATCH_SIZE];
        size_t count = 0;

        for (size_t i = first; i < stage.count && count < PL_LINK_BATCH_SIZE; i++)
            links[count++] = &stage.echoes[i].link;
        pl_link_batch_send(stage.batch, links, count);
        for (size_t i = 0; i < count; i++)
            if (!links[i]->closing && (echo_of(links[i])->flush_rc = pl_link_flush(links[i])) != 0)
                pl_link_close(links[i]);
    }
}

static void checked(uv_check_t *check)
{
    (void)check;
    while (pl_link_batch_receive(stage.batch))
        continue;
    send_all();
}

static void turn(void)
{
    uv_run(&stage.uv, UV_RUN_NOWAIT);
}

static void stage_open(size_t count)
{
    memset(&stage, 0, sizeof stage);
    stage.logger.out = fmemopen(stage.log, sizeof stage.log, "w");
    stage.batch = pl_link_batch_new(&stage.logger);
    stage.echoes = calloc(count, sizeof *stage.echoes);
    stage.count = count;
    CHECK(stage.batch != NULL && stage.echoes != NULL && uv_loop_init(&stage.uv) == 0);
    CHECK(!uses_uring || pl_link_batch_open_uring(stage.batch, 2) == 0);
    CHECK(uv_check_init(&stage.uv, &stage.check) == 0 && uv_check_start(&stage.check, checked) == 0);
    for (struct echo *e = stage.echoes; e < stage.echoes + count; e++) {
        int ends[2];

        CHECK(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends) == 0);
        CHECK(pl_link_open(&e->link, &stage.uv, ends[0], &stage.scratch, &events) == 0);
        CHECK(pl_link_read_start(&e->link) == 0);
        e->peer = ends[1];
    }
}

static void stage_close(void)
{
    CHECK(pl_link_batch_has_uring(stage.batch) == (uses_uring && failing_submit == 0));
    for (struct echo *e = stage.echoes; e < stage.echoes + stage.count; e++) {
        pl_link_close(&e->link);
        if (e->peer >= 0)
            close(e->peer);
    }
    uv_close((uv_handle_t *)&stage.check, NULL);
    CHECK(uv_run(&stage.uv, UV_RUN_DEFAULT) == 0 && uv_loop_close(&stage.uv) == 0);
    pl_link_batch_free(stage.batch);
    fclose(stage.logger.out);
    free(stage.echoes);
}

/* Each peer has a sequence of its own, so a byte that is lost, repeated or misdirected shows. */
static char byte_at(const struct echo *e, size_t offset)
{
    return (char)((offset + (size_t)(e - stage.echoes) * 7) % 251);
}

static void say(struct echo *e, size_t len)
{
    static char bytes[150000];
    ssize_t sent;

    for (size_t i = 0; i < len; i++)
        bytes[i] = byte_at(e, e->said + i);
    sent = send(e->peer, bytes, len, MSG_NOSIGNAL);
    e->said += sent > 0 ? (size_t)sent : 0;
}

/* True: all that the peer has said has come back. */
static bool hear(struct echo *e)
{
    char bytes[16384];
    ssize_t len;

    while ((len = recv(e->peer, bytes, sizeof bytes, 0)) > 0)
        for (ssize_t i = 0; i < len; i++)
            CHECK(bytes[i] == byte_at(e, e->heard++));
    return e->heard == e->said;
}

static void echo_in_one_turn(void)
{
    for (size_t i = 0; i < stage.count; i++)
        say(&stage.echoes[i], 10 + i);
    turn();
    for (size_t i = 0; i < stage.count; i++)
        CHECK(hear(&stage.echoes[i]) && stage.echoes[i].heard > 0);
}

static void a_batch_takes_one_submit_in_each_direction(void)
{
    stage_open(3 * PL_LINK_BATCH_SIZE);
    echo_in_one_turn();
    CHECK(stage.submits == (uses_uring ? 6 : 0));
    say(&stage.echoes[0], 5);
    turn();
    turn();
    CHECK(hear(&stage.echoes[0]) && stage.submits == (uses_uring ? 6 : 0));
    stage_close();
}

/* More than a batch keeps waiting, and than libuv takes from one poll. */
static void a_crowd_is_served_in_one_turn(void)
{
    struct rlimit files;

    CHECK(getrlimit(RLIMIT_NOFILE, &files) == 0);
    files.rlim_cur = files.rlim_max;
    CHECK(setrlimit(RLIMIT_NOFILE, &files) == 0);
    stage_open(1600);
    echo_in_one_turn();
    stage_close();
}

static void slow_readers_get_every_byte_in_order(void)
{
    uint64_t random = test_seed();
    bool has_waited = false;

    stage_open(20);
    for (int round = 0; round < 20; round++) {
        for (struct echo *e = stage.echoes; e < stage.echoes + stage.count; e++) {
            say(e, 1 + test_random(&random) % (test_random(&random) % 4 == 0 ? 150000 : 100));
            has_waited |= e->link.writing;
            if (test_random(&random) % 12 == 0)
                hear(e);
        }
        turn();
    }
    CHECK(has_waited);
    for (struct echo *e = stage.echoes; e < stage.echoes + stage.count; e++)
        for (int turns = 0; !hear(e); turns++) {
            CHECK(turns < 1000);
            turn();
        }
    stage_close();
}

static void peers_that_vanish_disturb_no_others(void)
{
    struct echo *silent, *hasty, *deaf, *staying;

    stage_open(4);
    silent = &stage.echoes[0], hasty = silent + 1, deaf = silent + 2, staying = silent + 3;
    say(deaf, 10);
    turn();
    say(hasty, 10);
    say(staying, 10);
    for (struct echo *e = silent; e < staying; e++) {
        close(e->peer);
        e->peer = -1;
    }
    turn();
    CHECK(silent->ended == 1 && silent->ended_rc == 0);
    CHECK(hasty->received == 10 && hasty->flush_rc == PL_ECLOSED);
    CHECK(deaf->ended == 1 && deaf->ended_rc == PL_ECLOSED);
    CHECK(hear(staying) && staying->ended == 0);
    stage_close();
}

/* The victim is in the same batch, where it may have been read already, or in the next. */
static void a_link_that_was_closed_in_the_turn_gets_no_bytes(void)
{
    for (size_t victim = 1; victim < 20; victim += 18) {
        stage_open(20);
        stage.echoes[0].victim = &stage.echoes[victim];
        turn(); /* from now on, the poll reports the links in the order in which bytes come */
        for (size_t i = 0; i < stage.count; i++)
            say(&stage.echoes[i], 10);
        turn();
        for (size_t i = 0; i < stage.count; i++)
            CHECK(stage.echoes[i].received == (i == victim ? 0 : 10) && stage.echoes[i].ended == 0);
        stage_close();
    }
}

static void a_failure_of_io_uring_loses_and_repeats_nothing(void)
{
    for (failing_way = 0; failing_way < WAYS; failing_way++)
        for (failing_submit = 1; failing_submit <= 4; failing_submit++) {
            const char *warning;

            stage_open(2 * PL_LINK_BATCH_SIZE);
            echo_in_one_turn();
            echo_in_one_turn();
            CHECK(stage.submits == failing_submit);
            stage_close();
            warning = strstr(stage.log, "stopped using io_uring");
            CHECK(warning != NULL && strstr(warning + 1, "stopped using io_uring") == NULL);
        }
    failing_submit = 0;
}

/* Reading a local socket without a peer gives EINVAL, as a timeout behind a blackhole route does. */
static void the_error_of_one_socket_ends_only_its_connection(void)
{
    int broken = socket(AF_UNIX, SOCK_STREAM, 0);

    stage_open(4);
    CHECK(dup2(broken, pl_link_socket(&stage.echoes[1].link)) >= 0 && close(broken) == 0);
    say(&stage.echoes[2], 10);
    for (size_t i = 0; i < stage.count; i++)
        CHECK(pl_link_batch_add(stage.batch, &stage.echoes[i].link));
    pl_link_batch_receive(stage.batch);
    CHECK(stage.echoes[1].ended_rc == PL_EIO && stage.echoes[2].received == 10);
    CHECK(pl_link_batch_has_uring(stage.batch) == uses_uring);
    stage_close();
}

static void run_all(void)
{
    RUN(a_batch_takes_one_submit_in_each_direction);
    RUN(a_crowd_is_served_in_one_turn);
    RUN(slow_readers_get_every_byte_in_order);
    RUN(the_error_of_one_socket_ends_only_its_connection);
    RUN(peers_that_vanish_disturb_no_others);
    RUN(a_link_that_was_closed_in_the_turn_gets_no_bytes);
}

int main(void)
{
    struct io_uring probe;

    run_all();
    uses_uring = io_uring_queue_init(1, &probe, IORING_SETUP_SINGLE_ISSUER | IORING_SETUP_DEFER_TASKRUN) == 0;
    if (!uses_uring) {
        puts("skipped: batches with io_uring: this machine refuses io_uring");
        return test_summary();
    }
    io_uring_queue_exit(&probe);
    run_all();
    RUN(a_failure_of_io_uring_loses_and_repeats_nothing);
    return test_summary();
}
