/* SPDX-License-Identifier: MIT */
#include "line_stage.h"

#include <errno.h>
#include <signal.h>

/* A server with access keys, as clients of the line protocol meet it. */
static const struct pl_access_key key_list[] = { { { "app", 3 }, { "correct-horse", 13 } },
                                                 { { "reports", 7 }, { "battery-staple", 14 } } };

#define WRONG                                                                                                \
    "ERR UnrecognizedClientException there is no such access key, or the proof is not right; each proof "    \
    "takes a nonce of its own\n"
#define MISSING                                                                                              \
    "ERR MissingAuthenticationTokenException this server asks for an access key: send AUTH first (perilune " \
    "shell --user ID does)\n"

static void stage_open_with_keys(struct stage *stage)
{
    stage_init(stage);
    stage->options.settings.access_keys = (struct pl_access_keys){ key_list, 2 };
    stage_start(stage);
}

static void ask_nonce(int fd, const char *id, char nonce[PL_ACCESS_NONCE_LEN])
{
    char line[64];

    snprintf(line, sizeof line, "AUTH %s\n", id);
    say(fd, line);
    hear(fd, "OK {\"nonce\":\"");
    CHECK(recv(fd, nonce, PL_ACCESS_NONCE_LEN, MSG_WAITALL) == PL_ACCESS_NONCE_LEN);
    hear(fd, "\"}\n");
}

/* `[tag ]AUTH id proof`, with a proof of its own that uses this secret. */
static void write_proof(int fd, const char *tag, const char *id, const char *secret, char line[160])
{
    char nonce[PL_ACCESS_NONCE_LEN], proof[PL_ACCESS_PROOF_LEN];

    ask_nonce(fd, id, nonce);
    pl_access_proof_make(pl_str(secret), pl_bytes(nonce, sizeof nonce), proof);
    snprintf(line, 160, "%sAUTH %s %.*s\n", tag, id, PL_ACCESS_PROOF_LEN, proof);
}

static void say_proof(int fd, const char *id, const char *secret)
{
    char line[160];

    write_proof(fd, "", id, secret, line);
    say(fd, line);
}

static void nothing_but_what_is_open_to_all_comes_before_auth(void)
{
    struct stage stage;
    int fd;

    stage_open_with_keys(&stage);
    fd = stage_client(&stage);
    say(fd, "PUT T {\"id\":1}\n#a GET T {\"id\":1}\nTAIL T\nRELOAD\nSTATS\nPUT T\nPING\n");
    hear(fd, MISSING "#a " MISSING MISSING MISSING MISSING MISSING "OK\n");
    say_proof(fd, "app", "correct-horse");
    hear(fd, "OK\n");
    say(fd, "COUNT T\nPUT T {\"id\":1}\n");
    hear(fd, "END {\"count\":0,\"scanned\":0}\nOK\n");
    close(fd);
    fd = stage_client(&stage);
    say(fd, "COUNT T\nQUIT\n");
    hear(fd, MISSING "OK\n");
    hear_end(fd);
    stage_close(&stage);
}

/* Byte for byte the same, for the id of a key, for one like it, and for none. */
static void an_unknown_id_is_answered_like_a_wrong_secret(void)
{
    static const char *const ids[] = { "app", "reports", "apq" };
    struct stage stage;
    int fd;

    stage_open_with_keys(&stage);
    for (size_t i = 0; i < 3; i++) {
        fd = stage_client(&stage);
        say_proof(fd, ids[i], i == 1 ? "correct-horse" : "wrong");
        hear(fd, WRONG);
        say(fd, "TABLES\n");
        hear(fd, MISSING);
        close(fd);
    }
    stage_close(&stage);
}

static void a_recorded_connection_has_no_secret_and_cannot_be_played_again(void)
{
    struct stage stage;
    char line[160], nonce[PL_ACCESS_NONCE_LEN];
    int fd;

    stage_open_with_keys(&stage);
    fd = stage_client(&stage);
    write_proof(fd, "", "app", "correct-horse", line);
    CHECK(strstr(line, "correct") == NULL && strstr(line, "horse") == NULL);
    say(fd, line);
    hear(fd, "OK\n");
    say(fd, line); /* the nonce is used up, also here */
    hear(fd, WRONG);
    say(fd, "COUNT T\n");
    hear(fd, MISSING);
    close(fd);
    fd = stage_client(&stage);
    say(fd, line);
    hear(fd, WRONG);
    ask_nonce(fd, "app", nonce);
    say(fd, line);
    hear(fd, WRONG);
    say(fd, "COUNT T\n");
    hear(fd, MISSING);
    close(fd);
    stage_close(&stage);
}

static void a_connection_is_who_its_last_proof_says(void)
{
    struct stage stage;
    int fd;

    stage_open_with_keys(&stage);
    fd = stage_client(&stage);
    say_proof(fd, "app", "correct-horse");
    hear(fd, "OK\n");
    say_proof(fd, "reports", "battery-staple");
    say(fd, "COUNT T\n");
    hear(fd, "OK\nEND {\"count\":0,\"scanned\":0}\n");
    say_proof(fd, "app", "battery-staple");
    say(fd, "COUNT T\n");
    hear(fd, WRONG MISSING);
    close(fd);
    stage_close(&stage);
}

static void what_follows_an_auth_waits_for_its_verdict(void)
{
    struct stage stage;
    char line[512];
    int fd;

    stage_open_with_keys(&stage);
    fd = stage_client(&stage);
    write_proof(fd, "#1 ", "app", "correct-horse", line);
    strcat(line, "#2 PING\nPUT T {\"id\":1}\nPUT T {\"id\":2}\nCOUNT T\n");
    say(fd, line);
    hear(fd, "#1 OK\n#2 OK\nOK\nOK\nEND {\"count\":2,\"scanned\":2}\n");
    /* And it waits itself for what was asked before. */
    write_proof(fd, "", "app", "wrong", line);
    atomic_store(&stage.standin.hold, true);
    say(fd, "PUT T {\"id\":3}\n");
    say(fd, line);
    say(fd, "#3 COUNT T\n");
    while (atomic_load(&stage.standin.pending) == 0)
        sched_yield();
    standin_release(&stage.standin);
    hear(fd, "OK\n" WRONG "#3 " MISSING);
    close(fd);
    stage_close(&stage);
}

static bool is_silent(int fd)
{
    char byte;

    return recv(fd, &byte, 1, MSG_DONTWAIT | MSG_PEEK) < 0 && errno == EAGAIN;
}

static void many_wrong_proofs_delay_the_next_verdict_and_nobody_else(void)
{
    struct stage stage;
    char line[512];
    int fd, other;

    stage_open_with_keys(&stage);
    fd = stage_client(&stage);
    other = stage_client(&stage);
    say_proof(other, "app", "correct-horse");
    hear(other, "OK\n");
    for (int i = 0; i < PL_AUTH_DELAY_FREE; i++) {
        say_proof(fd, "app", "wrong");
        hear(fd, WRONG);
    }
    write_proof(fd, "", "app", "correct-horse", line);
    strcat(line, "#2 PING\nCOUNT T\n");
    say(fd, line);
    for (int i = 0; i < 50; i++) {
        say(other, "COUNT T\n");
        hear(other, "END {\"count\":0,\"scanned\":0}\n");
    }
    CHECK(is_silent(fd));
    hear(fd, "OK\n#2 OK\nEND {\"count\":0,\"scanned\":0}\n");
    close(fd);
    close(other);
    stage_close(&stage);
}

static void a_client_may_go_and_a_loop_may_stop_while_a_verdict_waits(void)
{
    struct stage stage;
    char line[512];
    int fd, other;

    stage_open_with_keys(&stage);
    fd = stage_client(&stage);
    for (int i = 0; i < PL_AUTH_DELAY_FREE; i++) {
        say_proof(fd, "app", "wrong");
        hear(fd, WRONG);
    }
    write_proof(fd, "", "app", "correct-horse", line);
    say(fd, line);
    close(fd);
    fd = stage_client(&stage);
    write_proof(fd, "", "app", "correct-horse", line);
    strcat(line, "PING\n");
    say(fd, line);
    shutdown(fd, SHUT_WR);
    other = stage_client(&stage);
    say(other, "PING\n");
    hear(other, "OK\n"); /* so the loop has read the proof */
    close(other);
    pl_loop_stop(stage.loop);
    hear(fd, "OK\nOK\n");
    hear_end(fd);
    pl_loop_join(stage.loop);
    standin_deinit(&stage.standin);
}

static void a_stranger_holds_no_memory(void)
{
    char piece[1001];
    struct stage stage;
    int fd;

    memset(piece, 'x', 1000);
    piece[1000] = '\0';
    stage_open_with_keys(&stage);
    fd = stage_client(&stage);
    say(fd, "#9 PUT ");
    say(fd, piece);
    say(fd, piece);
    hear(fd, "#9 " MISSING);
    say(fd, "\n");
    say_proof(fd, "app", "correct-horse");
    say(fd, "PUT T {\"id\":1,\"v\":\"");
    say(fd, piece);
    say(fd, piece);
    say(fd, "\"}\n");
    hear(fd, "OK\nOK\n");
    close(fd);
    stage_close(&stage);
}

static void an_auth_that_cannot_be_read_says_what_it_wants(void)
{
    struct stage stage;
    int fd;

    stage_open_with_keys(&stage);
    fd = stage_client(&stage);
    say(fd, "AUTH\n#7 AUTH a b c\n");
    hear(fd, "ERR SerializationException AUTH expected an access key's id, found the end of the line. The "
             "grammar is: AUTH id [proof]\n"
             "#7 ERR SerializationException AUTH expected nothing more, found 'c'. The grammar is: AUTH id "
             "[proof]\n");
    close(fd);
    stage_close(&stage);
}

static void an_open_line_protocol_asks_for_nothing(void)
{
    struct stage stage;
    int fd;

    stage_init(&stage);
    stage.options.settings.access_keys = (struct pl_access_keys){ key_list, 2 };
    stage.options.settings.line_access = PL_LINE_ACCESS_OPEN;
    stage_start(&stage);
    fd = stage_client(&stage);
    say(fd, "COUNT T\nAUTH app\nCOUNT T\n");
    hear(fd, "END {\"count\":0,\"scanned\":0}\n"
             "ERR ValidationException AUTH is not needed: every connection to this port may do everything\n"
             "END {\"count\":0,\"scanned\":0}\n");
    close(fd);
    stage_close(&stage);
}

static void eval_is_off_by_default_for_a_client_without_a_key(void)
{
    static const char refusal[] = "ERR AccessDeniedException EVAL is off, because other machines can connect "
                                  "without an access key: require keys, or start with --eval on\n";
    struct stage stage;
    int fd;

    stage_init(&stage);
    stage_start(&stage);
    fd = stage_client(&stage);
    say(fd, "EVAL \"return 1\"\nCALL EVAL \"return 1\"\n");
    hear(fd, refusal);
    hear(fd, refusal);
    close(fd);
    stage_close(&stage);
}

int main(void)
{
    signal(SIGPIPE, SIG_IGN);
    RUN(nothing_but_what_is_open_to_all_comes_before_auth);
    RUN(an_unknown_id_is_answered_like_a_wrong_secret);
    RUN(a_recorded_connection_has_no_secret_and_cannot_be_played_again);
    RUN(a_connection_is_who_its_last_proof_says);
    RUN(what_follows_an_auth_waits_for_its_verdict);
    RUN(many_wrong_proofs_delay_the_next_verdict_and_nobody_else);
    RUN(a_client_may_go_and_a_loop_may_stop_while_a_verdict_waits);
    RUN(a_stranger_holds_no_memory);
    RUN(an_auth_that_cannot_be_read_says_what_it_wants);
    RUN(an_open_line_protocol_asks_for_nothing);
    RUN(eval_is_off_by_default_for_a_client_without_a_key);
    return test_summary();
}
