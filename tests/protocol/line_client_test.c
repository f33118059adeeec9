/* SPDX-License-Identifier: MIT */
/* The client and the test share one thread: the test is the server, and turns the client's loop while it waits. */
#include "protocol/line/line_client.h"

#include "test.h"

#include <signal.h>
#include <sys/socket.h>
#include <unistd.h>

enum { PATIENCE_MS = 60000, REPLY_BYTES_MAX = 100 };

static uv_loop_t loop;
static struct pl_link_scratch scratch;
static struct pl_address_list addresses;
static struct pl_line_client *client;
static int listeners[2], peer;

struct result {
    bool is_done;
    int rc;
    char text[PL_REASON_MAX];
};

static void turn_until(const bool *is_so)
{
    for (uint64_t end_ms = uv_now(&loop) + PATIENCE_MS; !*is_so; uv_run(&loop, UV_RUN_ONCE))
        CHECK(uv_now(&loop) < end_ms);
}

static int prove(void *state, struct pl_bytes nonce, struct pl_buf *out, struct pl_reason *why)
{
    (void)state;
    (void)why;
    pl_buf_append_format(out, "proof-of-%.*s", (int)nonce.len, nonce.data);
    return 0;
}

static bool is_closed;

static void closed(void *state)
{
    (void)state;
    is_closed = true;
}

static void open_client(const char *user, uint32_t silence_ms)
{
    struct pl_line_client_options options = { .loop = &loop,
                                              .scratch = &scratch,
                                              .addresses = &addresses,
                                              .user = user,
                                              .silence_ms = silence_ms,
                                              .requests_max = 2,
                                              .reply_bytes_max = REPLY_BYTES_MAX,
                                              .prove = prove,
                                              .closed = closed };
    uint32_t count;

    for (addresses.count = 0; addresses.count < 2; addresses.count++) {
        int fds[PL_ADDRESS_SOCKETS_MAX];

        addresses.each[addresses.count] = (struct pl_address){ "127.0.0.1", 0 };
        CHECK(pl_address_listen(&addresses.each[addresses.count], fds, &count, NULL) == 0);
        listeners[addresses.count] = fds[0];
    }
    peer = -1;
    is_closed = false;
    CHECK(pl_line_client_open(&options, &client) == 0);
}

static void close_client(void)
{
    pl_line_client_close(client);
    turn_until(&is_closed);
    close(listeners[0]);
    close(listeners[1]);
    if (peer >= 0)
        close(peer);
}

static void turn_briefly(uint64_t end_ms)
{
    uv_run(&loop, UV_RUN_NOWAIT);
    usleep(200);
    CHECK(uv_now(&loop) < end_ms);
}

static void accept_at(int which)
{
    uint64_t end_ms = uv_now(&loop) + PATIENCE_MS;

    if (peer >= 0)
        close(peer);
    while ((peer = accept4(listeners[which], NULL, NULL, SOCK_NONBLOCK)) < 0)
        turn_briefly(end_ms);
}

static void expect(const char *text)
{
    uint64_t end_ms = uv_now(&loop) + PATIENCE_MS;
    char byte;

    for (const char *at = text; *at != '\0'; at++) {
        while (read(peer, &byte, 1) != 1)
            turn_briefly(end_ms);
        CHECK_MSG(byte == *at, "%c in place of %s", byte, at);
    }
}

static void say(const char *text)
{
    CHECK(write(peer, text, strlen(text)) == (ssize_t)strlen(text));
    uv_run(&loop, UV_RUN_NOWAIT);
}

static void welcome_at(int which)
{
    accept_at(which);
    expect("PING\n");
    say("OK\n");
}

static void done(void *state, int rc, const struct pl_reason *why, struct pl_bytes reply)
{
    struct result *result = state;
    struct pl_bytes text = rc == 0 ? reply : pl_str(why->text);

    result->is_done = true;
    result->rc = rc;
    snprintf(result->text, sizeof result->text, "%.*s", (int)text.len, text.data);
}

static void ask(const char *line, uint32_t timeout_ms, struct result *result)
{
    *result = (struct result){ 0 };
    CHECK(pl_line_client_send(client, pl_str(line), timeout_ms, done, result) == 0);
}

static void expect_result(struct result *result, int rc, const char *text)
{
    turn_until(&result->is_done);
    CHECK_MSG(result->rc == rc && strstr(result->text, text) != NULL, "%d %s", result->rc, result->text);
}

static void replies_are_gathered_by_their_tags(void)
{
    struct result a, b;

    open_client("app", PATIENCE_MS);
    ask("A", PATIENCE_MS, &a);
    ask("B", PATIENCE_MS, &b);
    CHECK(pl_line_client_send(client, pl_str("C"), PATIENCE_MS, done, NULL) == PL_EOVERLOAD);
    accept_at(0);
    expect("AUTH app\n");
    say("OK {\"nonce\":\"12\"}\n");
    expect("AUTH app proof-of-12\n");
    say("OK\n");
    expect("PING\n");
    say("OK\n");
    expect("#1 A\n#2 B\n");
    say("#1 ROW 1\n#2 ERR No\n#1 R");
    say("OW 2\n#7 OK\n#1 END\n");
    expect_result(&a, 0, "ROW 1\nROW 2\nEND\n");
    expect_result(&b, 0, "ERR No\n");
    close_client();
}

static void a_request_waits_for_all_addresses_and_gets_the_clearest_failure(void)
{
    struct result a;

    open_client("app", PATIENCE_MS);
    ask("A", PATIENCE_MS, &a);
    accept_at(0);
    say("OK {\"nonce\":\"12\"}\nERR UnrecognizedClientException no\n");
    accept_at(1);
    CHECK(!a.is_done);
    shutdown(peer, SHUT_RDWR);
    expect_result(&a, PL_ECLOSED, "it refuses the access key app");
    close_client();
}

static void a_delayed_verdict_on_the_proof_is_no_silence(void)
{
    enum { SILENCE_MS = 1000 };
    struct result a;

    open_client("app", SILENCE_MS);
    ask("A", PATIENCE_MS, &a);
    accept_at(0);
    say("OK {\"nonce\":\"12\"}\n");
    expect("AUTH app\nAUTH app proof-of-12\n");
    for (uint64_t end_ms = uv_now(&loop) + SILENCE_MS + 300; uv_now(&loop) < end_ms;)
        uv_run(&loop, UV_RUN_ONCE);
    say("OK\nOK\n");
    expect("PING\n#1 A\n");
    say("#1 OK\n");
    expect_result(&a, 0, "OK\n");
    close_client();
}

static void a_wrong_reply_ends_the_connection_and_the_next_address_is_used(void)
{
    static const char *const cases[][2] = {
        { "OK\n", "answers no request: OK" },
        { "#99999999999999999999 OK\n", "answers no request" },
        { "#3 ROW 0123456789012345678901234567890123456789012345678901234567890123456789\n"
          "#3 ROW 01234567890123456789012345678901234567890123456789",
          "more than 100 bytes" },
    };
    struct result a;

    open_client(NULL, PATIENCE_MS);
    for (int i = 0; i < 3; i++) {
        welcome_at(i % 2);
        ask("A", PATIENCE_MS, &a);
        say(cases[i][0]);
        expect_result(&a, PL_ECLOSED, cases[i][1]);
    }
    close_client();
}

static void a_held_client_reads_nothing_but_keeps_its_deadlines(void)
{
    struct result a, b;

    open_client(NULL, PATIENCE_MS);
    ask("A", PATIENCE_MS, &a);
    welcome_at(0);
    expect("#1 A\n");
    pl_line_client_hold(client, true);
    say("#1 OK\n");
    ask("B", 1, &b);
    expect_result(&b, PL_ECLOSED, "no reply in time");
    CHECK(!a.is_done);
    pl_line_client_hold(client, false);
    expect_result(&a, 0, "OK\n");
    ask("C", PATIENCE_MS, &a);
    close_client();
    expect_result(&a, PL_ECLOSED, "was closed");
}

static void a_silent_server_is_left(void)
{
    struct result a;

    open_client(NULL, 100);
    ask("A", PATIENCE_MS, &a);
    expect_result(&a, PL_ECLOSED, "it does not answer");
    close_client();
}

static void write_in_order(const char *line, uint32_t timeout_ms, struct result *result)
{
    *result = (struct result){ 0 };
    CHECK(pl_line_client_send_as(client, pl_str(line), PL_LINE_CLIENT_IN_ORDER | PL_LINE_CLIENT_WRITE,
                                 timeout_ms, done, result) == 0);
}

static void a_late_reply_without_a_tag_answers_no_other_request(void)
{
    struct result a, b;

    open_client(NULL, PATIENCE_MS);
    write_in_order("A", PATIENCE_MS, &a);
    write_in_order("B", PATIENCE_MS, &b);
    welcome_at(0);
    expect("A\nB\n");
    say("ROW 1\n#0 OK\nEND\nOK 2\n");
    expect_result(&a, 0, "ROW 1\nEND\n");
    expect_result(&b, 0, "OK 2\n");
    write_in_order("A", 1, &a);
    write_in_order("B", PATIENCE_MS, &b);
    expect_result(&a, PL_EUNSURE, "no reply in time");
    expect_result(&b, PL_EUNSURE, "no reply in time");
    write_in_order("never sent", 1, &a);
    expect_result(&a, PL_ECLOSED, "");
    close_client();
}

static void a_patient_request_waits_behind_other_replies_but_not_for_good(void)
{
    enum { TIMEOUT_MS = 60 };
    struct result a = { 0 };
    uint64_t began_ms;

    open_client(NULL, PATIENCE_MS);
    welcome_at(0);
    began_ms = uv_now(&loop);
    CHECK(pl_line_client_send_as(client, pl_str("A"), PL_LINE_CLIENT_PATIENT, TIMEOUT_MS, done, &a) == 0);
    for (say("#9 "); !a.is_done; turn_briefly(began_ms + PATIENCE_MS))
        say("OK\n#9 ");
    expect_result(&a, PL_ECLOSED, "no reply in time");
    close_client();
}

int main(void)
{
    signal(SIGPIPE, SIG_IGN);
    uv_loop_init(&loop);
    RUN(replies_are_gathered_by_their_tags);
    RUN(a_request_waits_for_all_addresses_and_gets_the_clearest_failure);
    RUN(a_delayed_verdict_on_the_proof_is_no_silence);
    RUN(a_wrong_reply_ends_the_connection_and_the_next_address_is_used);
    RUN(a_held_client_reads_nothing_but_keeps_its_deadlines);
    RUN(a_late_reply_without_a_tag_answers_no_other_request);
    RUN(a_silent_server_is_left);
    RUN(a_patient_request_waits_behind_other_replies_but_not_for_good);
    uv_loop_close(&loop);
    return test_summary();
}
