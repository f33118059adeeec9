/* SPDX-License-Identifier: MIT */
#include "cli/client/client.h"
#include "line_stage.h"

#include <signal.h>
#include <sys/resource.h>

/* Two loops, each over a stand-in of its own, which serves one thread. Clients are opened on the first. */
struct pair {
    struct stage stage, other;
    struct pl_loop *loops[2];
};

static void pair_open(struct pair *pair)
{
    stage_open(&pair->stage, 0, 0);
    stage_open(&pair->other, 0, 0);
    pair->loops[0] = pair->stage.loop;
    pair->loops[1] = pair->other.loop;
}

static void pair_close(struct pair *pair)
{
    pl_loop_stop(pair->loops[0]);
    pl_loop_stop(pair->loops[1]);
    pl_loop_join_all(pair->loops, 2);
    stage_check_end(&pair->stage);
    stage_check_end(&pair->other);
}

static void move_all(struct pair *pair, int from)
{
    pl_loop_migrate(pair->loops[from], from == 0 ? pair->loops[1] : NULL, 1);
    pl_loop_migrate(pair->loops[1 - from], NULL, 0);
}

static void ping(int fd)
{
    say(fd, "PING\n");
    hear(fd, "OK\n");
}

/* A client moves after a reply, so it may take one more before it is there. */
static void ping_until_moved(struct pair *pair, int fd, int to, uint32_t count)
{
    while (pl_loop_connection_count(pair->loops[to]) < count)
        ping(fd);
}

static void a_client_notices_nothing(void)
{
    enum { CLIENTS = 16, ROUNDS = 200 };
    struct pair pair;
    int fds[CLIENTS];

    pair_open(&pair);
    for (int i = 0; i < CLIENTS; i++)
        fds[i] = stage_client(&pair.stage);
    for (int round = 0; round < ROUNDS; round++) {
        if (round % 10 == 0)
            move_all(&pair, round / 10 % 2);
        for (int i = 0; i < CLIENTS; i++)
            say(fds[i], "PUT T {\"id\":1}\nGET T {\"id\":1}\nPING\n#t PI");
        for (int i = 0; i < CLIENTS; i++)
            say(fds[i], "NG\n");
        for (int i = 0; i < CLIENTS; i++)
            hear(fds[i], "OK\nOK {\"id\":1}\nOK\n#t OK\n");
    }
    for (int i = 0; i < CLIENTS; i++)
        close(fds[i]);
    pair_close(&pair);
}

static void one_in_two_moves_and_they_come_back(void)
{
    enum { CLIENTS = 8 };
    struct pair pair;
    int fds[CLIENTS];

    pair_open(&pair);
    for (int i = 0; i < CLIENTS; i++)
        fds[i] = stage_client(&pair.stage);
    pl_loop_migrate(pair.loops[0], pair.loops[1], 2);
    for (int round = 0; round < 20; round++)
        for (int i = 0; i < CLIENTS; i++)
            ping(fds[i]);
    while (pl_loop_connection_count(pair.loops[1]) != CLIENTS / 2)
        continue;
    CHECK(pl_loop_connection_count(pair.loops[0]) == CLIENTS / 2);
    move_all(&pair, 1);
    while (pl_loop_connection_count(pair.loops[0]) != CLIENTS)
        for (int i = 0; i < CLIENTS; i++)
            ping(fds[i]);
    for (int i = 0; i < CLIENTS; i++)
        close(fds[i]);
    pair_close(&pair);
}

/* A TAIL's reader belongs to the loop. */
static void a_client_in_the_middle_of_something_stays(void)
{
    struct pair pair;
    int tail, other;

    pair_open(&pair);
    standin_stream(&pair.stage.standin, 1);
    tail = stage_client(&pair.stage);
    other = stage_client(&pair.stage);
    move_all(&pair, 0);
    say(tail, "TAIL T FROM oldest\n");
    hear(tail, "ROW {\"n\":1}\nROW {\"position\":\"1\"}\n");
    ping_until_moved(&pair, other, 1, 1);
    while (pl_loop_connection_count(pair.loops[0]) != 1) /* both count a client that is on its way */
        continue;
    say(tail, "PING\n");
    hear(tail, "END {\"count\":1,\"position\":\"1\"}\nOK\n");
    ping_until_moved(&pair, tail, 1, 2);
    close(tail);
    close(other);
    pair_close(&pair);
}

static void a_write_on_its_way_holds_the_client(void)
{
    struct pair pair;
    int fd;

    pair_open(&pair);
    fd = stage_client(&pair.stage);
    atomic_store(&pair.stage.standin.hold, true);
    move_all(&pair, 0);
    say(fd, "#a PUT T {\"id\":1}\n");
    for (int i = 0; i < 100; i++) {
        say(fd, "#p PING\n");
        hear(fd, "#p OK\n");
    }
    CHECK(pl_loop_connection_count(pair.loops[0]) == 1 && pl_loop_connection_count(pair.loops[1]) == 0);
    standin_release(&pair.stage.standin);
    hear(fd, "#a OK\n");
    ping_until_moved(&pair, fd, 1, 1);
    close(fd);
    pair_close(&pair);
}

/* More than the kernel takes at once: the rest must not be lost with the old handle. */
static void unsent_replies_hold_the_client(void)
{
    enum { GETS = 200, VALUE_BYTES = 3000 };
    char value[VALUE_BYTES + 1], put[VALUE_BYTES + 64], reply[VALUE_BYTES + 64];
    struct pair pair;
    int fd, other;

    memset(value, 'v', VALUE_BYTES);
    value[VALUE_BYTES] = 0;
    snprintf(put, sizeof put, "PUT T {\"id\":1,\"v\":\"%s\"}\n", value);
    snprintf(reply, sizeof reply, "OK {\"id\":1,\"v\":\"%s\"}\n", value);
    pair_open(&pair);
    fd = stage_client(&pair.stage);
    other = stage_client(&pair.other);
    say(fd, put);
    hear(fd, "OK\n");
    say(other, put); /* for what is read after the move */
    hear(other, "OK\n");
    close(other);
    while (pl_loop_connection_count(pair.loops[1]) != 0)
        continue;
    for (int i = 0; i < GETS; i++)
        say(fd, "GET T {\"id\":1}\n");
    move_all(&pair, 0);
    for (int i = 0; i < GETS; i++)
        hear(fd, reply);
    ping_until_moved(&pair, fd, 1, 1);
    close(fd);
    pair_close(&pair);
}

static void without_a_free_descriptor_a_client_stays(void)
{
    struct rlimit before, none;
    struct pair pair;
    int fd;

    pair_open(&pair);
    fd = stage_client(&pair.stage);
    CHECK(getrlimit(RLIMIT_NOFILE, &before) == 0);
    none = (struct rlimit){ .rlim_cur = 3, .rlim_max = before.rlim_max };
    CHECK(setrlimit(RLIMIT_NOFILE, &none) == 0);
    move_all(&pair, 0);
    for (int i = 0; i < 100; i++)
        ping(fd);
    CHECK(pl_loop_connection_count(pair.loops[0]) == 1 && pl_loop_connection_count(pair.loops[1]) == 0);
    CHECK(setrlimit(RLIMIT_NOFILE, &before) == 0);
    close(fd);
    pair_close(&pair);
}

/* Either loop may be the first to stop while clients are on their way. */
static void a_server_may_stop_meanwhile(void)
{
    enum { CLIENTS = 8, TIMES = 50 };

    for (int time = 0; time < TIMES; time++) {
        struct pair pair;
        int fds[CLIENTS];

        pair_open(&pair);
        for (int i = 0; i < CLIENTS; i++)
            fds[i] = stage_client(&pair.stage);
        move_all(&pair, 0);
        for (int i = 0; i < CLIENTS; i++)
            ping(fds[i]);
        pl_loop_stop(pair.loops[time % 2]);
        pair_close(&pair);
        for (int i = 0; i < CLIENTS; i++)
            hear_end(fds[i]);
    }
}

/* --- with TLS --- */

static void make_keys(struct pl_tls_keys **of_server, struct pl_tls_keys **of_client)
{
    char folder[] = "/tmp/perilune-migration-XXXXXX", command[1024], chain[64], key[64], authority[64];

    CHECK(mkdtemp(folder) != NULL);
    snprintf(command, sizeof command, "'%s' %s 2>/dev/null", CERTIFICATES, folder);
    CHECK(system(command) == 0);
    snprintf(chain, sizeof chain, "%s/server.pem", folder);
    snprintf(key, sizeof key, "%s/server.key", folder);
    snprintf(authority, sizeof authority, "%s/ca.pem", folder);
    CHECK(pl_tls_keys_new_server(chain, key, of_server, NULL) == 0);
    CHECK(pl_tls_keys_new_client(authority, of_client, NULL) == 0);
    snprintf(command, sizeof command, "rm -r %s", folder);
    CHECK(system(command) == 0);
}

static void hear_ok(struct pl_shell_client *client)
{
    struct pl_reply_line line;

    CHECK(pl_shell_client_receive(client, &line, NULL) == 0 && line.kind == PL_REPLY_OK);
}

/* Each request comes with the start of the next record, so OpenSSL holds a part of one at every move. */
static void a_session_of_tls_moves_along(void)
{
    struct pl_tls_keys *of_server, *of_client;
    struct pl_shell_client client;
    struct pl_buf wire = { 0 };
    struct pair pair;

    make_keys(&of_server, &of_client);
    pl_tls_keys_renew_after(of_server, 3);
    for (int i = 0; i < 2; i++) {
        struct stage *stage = i == 0 ? &pair.stage : &pair.other;

        stage_init(stage);
        stage->options.tls = of_server;
        stage_start(stage);
        pair.loops[i] = stage->loop;
    }
    client = (struct pl_shell_client){ .fd = stage_client(&pair.stage) };
    CHECK(pl_tls_new_client(of_client, "localhost", &client.encrypted, &client.tls) == 0);
    CHECK(pl_shell_client_send(&client, pl_str("PING"), NULL) == 0);
    hear_ok(&client);
    pl_tls_move(client.tls, &wire);
    CHECK(pl_tls_write(client.tls, pl_str("PING\n")) == 0);
    for (int round = 0; round < 20; round++) {
        int from = round % 2;

        while (pl_loop_connection_count(pair.loops[from]) > 0 ||
               pl_loop_connection_count(pair.loops[1 - from]) == 0) {
            move_all(&pair, from); /* each time: a client that has just arrived sits one migration out */
            pl_tls_move(client.tls, &wire);
            CHECK(pl_tls_write(client.tls, pl_str("PING\n")) == 0);
            CHECK(send(client.fd, wire.data, wire.len - 9, 0) == (ssize_t)wire.len - 9);
            pl_buf_consume(&wire, wire.len - 9);
            hear_ok(&client);
        }
    }
    pl_shell_client_close(&client);
    pair_close(&pair);
    pl_buf_deinit(&wire);
    pl_tls_keys_free(of_server);
    pl_tls_keys_free(of_client);
}

int main(void)
{
    signal(SIGPIPE, SIG_IGN); /* as the server does */
    RUN(a_client_notices_nothing);
    RUN(one_in_two_moves_and_they_come_back);
    RUN(a_client_in_the_middle_of_something_stays);
    RUN(a_write_on_its_way_holds_the_client);
    RUN(unsent_replies_hold_the_client);
    RUN(without_a_free_descriptor_a_client_stays);
    RUN(a_server_may_stop_meanwhile);
    RUN(a_session_of_tls_moves_along);
    return test_summary();
}
