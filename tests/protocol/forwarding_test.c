/* SPDX-License-Identifier: MIT */
/* A node that forwards, between its clients and a leader that the test plays. */
#include "cluster_stage.h"

#include "daemon/rpc/named.h"
#include "daemon/rpc/port.h"
#include "model/wire.h"

#define UNSURE     "ERR InternalServerError the write may or may not have happened\n"
#define NOBODY     "ERR NotLeaderException " STANDIN_NOBODY_LEADS "\n"
#define WITH_TOKEN "TRANSACT TOKEN \"t\" [{\"put\":\"Things\",\"item\":{\"id\":1}}]"

/* Wait until the node dials its leader, and be that one. */
static int be_leader(struct member *m)
{
    struct pl_rpc_open open;
    struct pl_frame frame = { 0 };
    int fd = -1;

    while (frame.kind == 0) { /* the answer to an older dial is not wanted */
        close(fd);
        WAIT_UNTIL(atomic_exchange(&m->dialled, 0) == m->shard.leader);
        fd = link_to(m, m->shard.leader, 1);
        frame = hear_frame(fd, 0);
    }
    CHECK(frame.kind == PL_FRAME_OPEN && pl_rpc_read_open(frame.payload, &open, NULL) == 0);
    CHECK(open.term == m->shard.term);
    atomic_store(&m->dialled, 0);
    say_open(fd, open.term, open.origin);
    return fd;
}

static uint32_t hear_request(int leader, const char *head, struct pl_rpc_request *out)
{
    struct pl_frame frame = hear_frame(leader, PL_FRAME_OPEN);

    CHECK(frame.kind == PL_FRAME_REQUEST && pl_rpc_read_request(frame.payload, out, NULL) == 0);
    CHECK_MSG(pl_bytes_equal(out->head, pl_str(head)), "%.*s", (int)out->head.len, out->head.data);
    return frame.request;
}

/* The number of the next request, which is this one. */
static uint32_t asked(int leader, const char *head)
{
    struct pl_rpc_request request;

    return hear_request(leader, head, &request);
}

static void say_reply_bytes(int leader, uint32_t number, struct pl_rpc_reply reply, struct pl_bytes bytes)
{
    char head[PL_RPC_REPLY_HEAD_BYTES];
    struct pl_buf payload = { 0 };

    pl_rpc_write_reply_head(head, &reply);
    pl_buf_append(&payload, head, sizeof head);
    pl_buf_append_bytes(&payload, bytes);
    say_frame(leader, PL_FRAME_REPLY, number, &payload);
}

static void say_reply(int leader, uint32_t number, struct pl_rpc_reply reply, const char *bytes)
{
    say_reply_bytes(leader, number, reply, pl_str(bytes));
}

static void written(int leader, uint32_t number, const char *bytes)
{
    say_reply(leader, number, (struct pl_rpc_reply){ .outcome = PL_OUTCOME_WRITTEN, .status = 200 }, bytes);
}

static void answered(int leader, uint32_t number, const char *bytes)
{
    say_reply(leader, number, (struct pl_rpc_reply){ .outcome = PL_OUTCOME_UNCHANGED, .status = 200 }, bytes);
}

static void refused(int leader, uint32_t number)
{
    say_reply(leader, number, (struct pl_rpc_reply){ .outcome = PL_OUTCOME_REFUSED }, "");
}

/* All that the client has said before is taken up when this returns. */
static void settle(int client)
{
    say(client, "#s PING\n");
    hear(client, "#s OK\n");
}

static void hear_overtaken(int client)
{
    hear(client, "ERR ServiceUnavailable ");
    hear(client, pl_forward_overtaken.text);
    hear(client, "\n");
}

struct scene {
    struct member m;
    int client, leader;
};

/* A follower of node 2, whose client has said `lines`. */
static void begin(struct scene *s, const char *lines)
{
    member_open(&s->m, 2);
    s->client = stage_client(&s->m.stage);
    say(s->client, lines);
    s->leader = be_leader(&s->m);
}

static void break_link(struct scene *s)
{
    close(s->leader);
    s->leader = be_leader(&s->m);
}

static void end(struct scene *s)
{
    close(s->client);
    close(s->leader);
    member_close(&s->m);
}

/* --- what travels --- */

static void replies_keep_the_order_of_requests_without_tags(void)
{
    struct scene s;
    uint32_t first, second;

    begin(&s, PUT(1) "\n" PUT(2) "\n#t " PUT(3) "\nPING\n");
    first = asked(s.leader, PUT(1));
    second = asked(s.leader, PUT(2));
    written(s.leader, second, "OK 2\n");
    written(s.leader, asked(s.leader, "#t " PUT(3)), "#t OK 3\n");
    hear(s.client, "#t OK 3\n");
    written(s.leader, first, "OK 1\n");
    hear(s.client, "OK 1\nOK 2\nOK\n");
    end(&s);
}

static void an_eventual_read_stays_here_and_no_write_passes_a_strong_one(void)
{
    struct scene s;
    uint32_t get;

    begin(&s, STRONG_GET(1) "\n" GET(2) "\n" PUT(1) "\n");
    get = asked(s.leader, STRONG_GET(1));
    CHECK(is_silent(s.leader) && is_silent(s.client));
    answered(s.leader, get, "OK {}\n");
    hear(s.client, "OK {}\nOK\n");
    written(s.leader, asked(s.leader, PUT(1)), "OK\n");
    hear(s.client, "OK\n");
    end(&s);
}

static void dead_letters_are_listed_after_the_purge_before_it(void)
{
    struct scene s;
    uint32_t purge;

    begin(&s, "DEADLETTERS Things/t PURGE ALL\nDEADLETTERS Things/t\n#t PING\n");
    purge = asked(s.leader, "DEADLETTERS Things/t PURGE ALL");
    CHECK(is_silent(s.client));
    written(s.leader, purge, "OK\n");
    hear(s.client, "OK\n");
    end(&s);
}

static void rows_that_were_read_here_in_vain_are_dropped(void)
{
    struct scene s;

    begin(&s, "PING\nSCAN Lapsing\n");
    answered(s.leader, asked(s.leader, "SCAN Lapsing"), "END {}\n");
    hear(s.client, "OK\nEND {}\n");
    end(&s);
}

static void a_reload_carries_the_modules_of_this_node(void)
{
    struct pl_rpc_request request;
    struct scene s;

    member_open(&s.m, 2);
    atomic_store(&s.m.stage.standin.refuses, 1);
    s.client = stage_client(&s.m.stage);
    say(s.client, "RELOAD\n");
    s.leader = be_leader(&s.m);
    written(s.leader, hear_request(s.leader, "RELOAD", &request), "OK\n");
    CHECK(pl_bytes_equal(request.body, pl_str(STANDIN_MODULES)));
    hear(s.client, "OK\n");
    end(&s);
}

/* --- own writes --- */

static void reads_go_to_the_leader_until_an_own_write_is_applied(void)
{
    struct pl_rpc_reply reply = { .outcome = PL_OUTCOME_WRITTEN, .term = 1, .entry = 7 };
    struct scene s;

    begin(&s, PUT(1) "\n" GET(1) "\n");
    say_reply(s.leader, asked(s.leader, PUT(1)), reply, "OK\n");
    hear(s.client, "OK\n");
    CHECK(atomic_load(&s.m.stage.standin.commit) == 7 && is_silent(s.client));
    answered(s.leader, asked(s.leader, GET(1)), "OK {\"id\":1}\n");
    hear(s.client, "OK {\"id\":1}\n");
    apply(&s.m, 7);
    say(s.client, GET(2) "\n");
    hear(s.client, "OK\n");
    end(&s);
}

static void add_table(struct member *m, const char *definition)
{
    struct pl_tables *before = m->stage.standin.tables;
    struct pl_table *table;

    CHECK(pl_table_from_text(pl_str(definition), false, &table, NULL) == 0);
    m->stage.standin.tables = pl_tables_with(before, 0, table);
    pl_tables_unref(before);
    pl_table_unref(table);
}

static void write_at(struct scene *s, const char *line, uint64_t entry)
{
    say(s->client, line);
    say(s->client, "\n");
    if (s->leader < 0)
        s->leader = be_leader(&s->m);
    say_reply(s->leader, asked(s->leader, line),
              (struct pl_rpc_reply){ .outcome = PL_OUTCOME_WRITTEN, .term = 1, .entry = entry }, "OK\n");
    hear(s->client, "OK\n");
}

static void read_at_leader(struct scene *s, const char *line)
{
    say(s->client, line);
    say(s->client, "\n");
    answered(s->leader, asked(s->leader, line), "END leader\n");
    hear(s->client, "END leader\n");
}

static void only_the_reads_that_a_write_concerns_go_to_the_leader(void)
{
    struct scene s = { .leader = -1 };

    member_init(&s.m);
    add_table(&s.m, "{\"table\":\"Things\",\"partition_key\":\"id:N\",\"indexes\":{\"ByG\":{\"partition_"
                    "key\":\"G:N\"}}}");
    member_start(&s.m);
    elect(&s.m, 2);
    s.client = stage_client(&s.m.stage);
    write_at(&s, PUT(9), 6); /* the first write with these tables counts for all keys */
    apply(&s.m, 6);
    write_at(&s, PUT(1), 7);
    write_at(&s, "TRANSACT [{\"put\":\"Things\",\"item\":{\"id\":3}}]", 8);
    say(s.client, GET(2) "\n");
    hear(s.client, "OK\n");
    read_at_leader(&s, GET(1));
    read_at_leader(&s, "QUERY Things WHERE id = 3");
    read_at_leader(&s, "QUERY Things/ByG WHERE G = 2");
    read_at_leader(&s, "SCAN Things");
    write_at(&s, "CALL any {}", 9);
    read_at_leader(&s, GET(2));
    apply(&s.m, 9);
    write_at(&s, PUT(1), 10);
    say(s.client, "#q QUERY Things WHERE id = 2\n");
    hear(s.client, "#q ");
    end(&s);
}

static void a_change_of_tables_is_acknowledged_when_it_is_applied_here(void)
{
    struct pl_rpc_reply reply = { .outcome = PL_OUTCOME_ALTERED, .term = 1, .entry = 7 };
    struct scene s;

    begin(&s, "DROP Things\n");
    say_reply(s.leader, asked(s.leader, "DROP Things"), reply, "OK\n");
    apply(&s.m, 6);
    CHECK(is_silent(s.client));
    apply(&s.m, 7);
    hear(s.client, "OK\n");
    end(&s);
}

static void a_node_that_is_far_behind_or_not_whole_leaves_reads_to_the_leader(void)
{
    struct scene s;

    begin(&s, "STATS Things\n");
    answered(s.leader, asked(s.leader, "STATS Things"), "OK {}\n");
    hear(s.client, "OK {}\n");
    for (int whole = 0; whole < 2; whole++) {
        s.m.shard.whole = whole;
        s.m.shard.behind_ms = whole ? 10001 : 0;
        pl_role_publish(&s.m.role, &s.m.shard);
        say(s.client, GET(1) "\n");
        answered(s.leader, asked(s.leader, GET(1)), "OK {}\n");
        hear(s.client, "OK {}\n");
    }
    end(&s);
}

/* --- failovers --- */

static void nothing_reaches_a_new_leader_while_anything_is_open_at_the_old_one(void)
{
    struct scene s;
    uint32_t first;
    int old;

    begin(&s, PUT(1) "\n" PUT(2) "\n");
    old = s.leader;
    first = asked(old, PUT(1));
    refused(old, asked(old, PUT(2)));
    elect(&s.m, 0);
    say(s.client, PUT(3) "\n");
    settle(s.client);
    CHECK(is_silent(old));
    refused(old, first);
    elect(&s.m, 3);
    s.leader = be_leader(&s.m);
    written(s.leader, asked(s.leader, PUT(1)), "OK 1\n");
    written(s.leader, asked(s.leader, PUT(2)), "OK 2\n");
    written(s.leader, asked(s.leader, PUT(3)), "OK 3\n");
    hear(s.client, "OK 1\nOK 2\nOK 3\n");
    hear_end(old);
    end(&s);
}

static void a_write_whose_link_broke_is_called_unknown_and_is_not_sent_again(void)
{
    struct scene s;

    begin(&s, "#w " PUT(1) "\n#r " STRONG_GET(1) "\n#t " WITH_TOKEN "\n");
    asked(s.leader, "#w " PUT(1));
    asked(s.leader, "#r " STRONG_GET(1));
    asked(s.leader, "#t " WITH_TOKEN);
    break_link(&s);
    answered(s.leader, asked(s.leader, "#r " STRONG_GET(1)), "#r OK\n");
    written(s.leader, asked(s.leader, "#t " WITH_TOKEN), "#t OK\n");
    hear(s.client, "#w " UNSURE "#r OK\n#t OK\n");
    end(&s);
}

static void a_transaction_that_was_lost_and_finds_no_leader_is_unknown_too(void)
{
    struct scene s;

    begin(&s, WITH_TOKEN "\n");
    asked(s.leader, WITH_TOKEN);
    pl_role_set_isolated(&s.m.role, true);
    shutdown(s.leader, SHUT_WR);
    hear(s.client, UNSURE);
    end(&s);
}

static void of_two_lost_transactions_only_the_last_is_repeated_and_its_failure_proves_nothing(void)
{
    struct scene s;

    begin(&s, WITH_TOKEN "\n" WITH_TOKEN " CAPACITY TOTAL\n");
    asked(s.leader, WITH_TOKEN);
    asked(s.leader, WITH_TOKEN " CAPACITY TOTAL");
    break_link(&s);
    answered(s.leader, asked(s.leader, WITH_TOKEN " CAPACITY TOTAL"),
             "ERR InternalServerError out of memory\n");
    hear(s.client, UNSURE UNSURE);
    end(&s);
}

static void a_leader_that_is_silent_is_given_up_whether_another_leads_or_not(void)
{
    for (int replaced = 0; replaced < 2; replaced++) {
        struct scene s;

        begin(&s, PUT(1) "\n");
        asked(s.leader, PUT(1));
        if (replaced)
            elect(&s.m, 3);
        hear(s.client, UNSURE);
        end(&s);
    }
}

/* The link is closed whether the question is answered late or never, so a slow machine changes nothing. */
static void a_replaced_leader_that_was_silent_is_asked_for_a_sign_of_life(void)
{
    struct scene s;

    begin(&s, PUT(1) "\n");
    asked(s.leader, PUT(1));
    usleep(400000);
    elect(&s.m, 3);
    CHECK(hear_frame(s.leader, 0).kind == PL_FRAME_OPEN);
    hear(s.client, UNSURE);
    end(&s);
}

/* True if the write is still open after twice the usual time. */
static bool gives_more_time(void)
{
    struct pl_buf wait = { 0 };
    struct scene s;
    int rounds = 0;

    pl_frame_append(&wait, &(struct pl_frame){ .kind = PL_FRAME_ALIVE, .payload = pl_str("wait") });
    begin(&s, PUT(1) "\n");
    asked(s.leader, PUT(1));
    elect(&s.m, 3);
    while (rounds < 14 && hear_frame(s.leader, 0).kind == PL_FRAME_OPEN &&
           send(s.leader, wait.data, wait.len, MSG_NOSIGNAL) > 0 && is_silent(s.client))
        rounds++;
    hear(s.client, UNSURE); /* once it stops asking */
    pl_buf_deinit(&wait);
    end(&s);
    return rounds == 14;
}

/* A slow machine can delay the test's answers, so one success is enough. */
static void a_replaced_leader_that_asks_for_more_time_gets_it(void)
{
    uint64_t began_ns = uv_hrtime();

    while (!gives_more_time())
        CHECK((uv_hrtime() - began_ns) / 1000000 < 2 * (uint64_t)PATIENCE_MS);
}

static void what_a_stopping_leader_has_not_answered_goes_to_the_next(void)
{
    struct scene s;

    begin(&s, PUT(1) "\n");
    asked(s.leader, PUT(1));
    say_frame(s.leader, PL_FRAME_CLOSE, 0, &(struct pl_buf){ 0 });
    break_link(&s);
    written(s.leader, asked(s.leader, PUT(1)), "OK\n");
    hear(s.client, "OK\n");
    end(&s);
}

static void a_request_is_not_repeated_behind_a_later_write(void)
{
    struct scene s;

    begin(&s, PUT(1) "\n" PUT(2) "\n");
    refused(s.leader, asked(s.leader, PUT(1)));
    written(s.leader, asked(s.leader, PUT(2)), "OK\n");
    CHECK(is_silent(s.leader));
    hear_overtaken(s.client);
    hear(s.client, "OK\n");
    end(&s);
}

static void a_read_behind_one_that_is_repeated_is_repeated_too(void)
{
    struct scene s;

    begin(&s, STRONG_GET(1) "\n" STRONG_GET(2) "\n");
    refused(s.leader, asked(s.leader, STRONG_GET(1)));
    answered(s.leader, asked(s.leader, STRONG_GET(2)), "OK old\n");
    answered(s.leader, asked(s.leader, STRONG_GET(1)), "OK new\n");
    answered(s.leader, asked(s.leader, STRONG_GET(2)), "OK new\n");
    hear(s.client, "OK new\nOK new\n");
    end(&s);
}

/* A leader that has taken up two writes, and refuses the first `count` of them once node 2 leads. */
static void lose_lead(struct scene *s, uint32_t count)
{
    member_open(&s->m, SELF);
    s->client = stage_client(&s->m.stage);
    atomic_store(&s->m.stage.standin.hold, true);
    say(s->client, PUT(1) "\n" PUT(2) "\n");
    settle(s->client);
    elect(&s->m, 2);
    say(s->client, PUT(3) "\n");
    settle(s->client);
    atomic_store(&s->m.stage.standin.refuses, count);
    standin_release(&s->m.stage.standin);
    s->leader = be_leader(&s->m);
}

static void a_node_that_loses_the_lead_forwards_what_it_has_not_done_in_order(void)
{
    struct scene s;

    lose_lead(&s, 2);
    written(s.leader, asked(s.leader, PUT(1)), "OK 1\n");
    written(s.leader, asked(s.leader, PUT(2)), "OK 2\n");
    written(s.leader, asked(s.leader, PUT(3)), "OK 3\n");
    hear(s.client, "OK 1\nOK 2\nOK 3\n");
    end(&s);

    lose_lead(&s, 1);
    written(s.leader, asked(s.leader, PUT(3)), "OK 3\n");
    hear_overtaken(s.client);
    hear(s.client, "OK\nOK 3\n");
    end(&s);
}

static void a_node_that_wins_the_election_does_what_has_waited(void)
{
    struct scene s = { .leader = -1 };

    member_open(&s.m, 0);
    s.client = stage_client(&s.m.stage);
    say(s.client, "PUT Things {\"id\":1,\"v\":1}\n");
    settle(s.client);
    elect(&s.m, SELF);
    say(s.client, "PUT Things {\"id\":1,\"v\":2}\n" STRONG_GET(1) "\n");
    hear(s.client, "OK\nOK\nOK {\"id\":1,\"v\":2}\n");
    end(&s);
}

/* --- without a leader --- */

static void requests_wait_for_a_leader_for_a_time_and_on_an_isolated_node_not_at_all(void)
{
    for (int isolated = 0; isolated < 2; isolated++) {
        struct scene s = { .leader = -1 };

        member_init(&s.m);
        s.m.options.wait_ms = isolated ? UINT32_MAX : 50;
        member_start(&s.m);
        pl_role_set_isolated(&s.m.role, isolated);
        s.client = stage_client(&s.m.stage);
        say(s.client, PUT(1) "\n" STRONG_GET(1) "\n" GET(1) "\n");
        hear(s.client, isolated ? NOBODY NOBODY "OK\n" : NOBODY NOBODY NOBODY); /* it has just started */
        end(&s);
    }
}

static void the_newest_are_turned_away_when_too_many_wait(void)
{
    for (int by_bytes = 0; by_bytes < 2; by_bytes++) {
        struct scene s = { .leader = -1 };

        member_init(&s.m);
        if (by_bytes)
            s.m.options.waiting_bytes_max = 2 * strlen("#a " PUT(1));
        else
            s.m.options.waiting_max = 2;
        member_start(&s.m);
        s.client = stage_client(&s.m.stage);
        say(s.client, "#a " PUT(1) "\n#b " PUT(2) "\n#c " PUT(3) "\n");
        hear(s.client,
             "#c ERR ServiceUnavailable nobody leads, and too many requests wait for a leader already: "
             "try again in a moment\n");
        elect(&s.m, SELF);
        hear(s.client, "#a OK\n#b OK\n");
        end(&s);
    }
}

/* --- clients and leaders that misbehave --- */

static void the_reply_to_a_client_that_has_gone_harms_nobody(void)
{
    struct scene s;
    uint32_t number;

    begin(&s, "#a PING\n" PUT(1) "\n");
    number = asked(s.leader, PUT(1));
    close(s.client); /* with a reply unread, so it is reset */
    WAIT_UNTIL(pl_loop_connection_count(s.m.stage.loop) == 0);
    written(s.leader, number, "OK 1\n");
    s.client = stage_client(&s.m.stage);
    say(s.client, PUT(2) "\n");
    written(s.leader, asked(s.leader, PUT(2)), "OK 2\n");
    hear(s.client, "OK 2\n");
    end(&s);
}

static void a_client_that_does_not_read_is_held_back_and_the_others_go_on(void)
{
    static const char scan[] = "#s SCAN Things CONSISTENT";
    static char page[1 << 20];
    struct scene s;
    int other, pages = 0;

    memset(page, '\n', sizeof page - 1);
    begin(&s, "#s SCAN Things CONSISTENT\n");
    for (int i = 0; i < 100; i++)
        say(s.client, "#s SCAN Things CONSISTENT\n");
    for (; pages < 8 || !is_silent(s.leader); pages++)
        answered(s.leader, asked(s.leader, scan), page);
    CHECK_MSG(pages <= 12, "%d", pages);
    other = stage_client(&s.m.stage);
    say(other, PUT(1) "\n");
    written(s.leader, asked(s.leader, PUT(1)), "OK\n");
    hear(other, "OK\n");
    close(other);
    end(&s);
}

static void a_request_that_is_too_long_for_a_frame_is_told_where_to_go(void)
{
    static char padding[(1 << 20) + 1];
    struct scene s;

    memset(padding, ' ', sizeof padding - 1);
    member_init(&s.m);
    s.m.stage.options.settings.line_bytes_max = 64 << 20;
    member_start(&s.m);
    elect(&s.m, 2);
    s.client = stage_client(&s.m.stage);
    say(s.client, "PUT Things ");
    for (int i = 0; i < 40; i++)
        say(s.client, padding);
    say(s.client, "{\"id\":1}\n" PUT(2) "\n");
    s.leader = be_leader(&s.m);
    written(s.leader, asked(s.leader, PUT(2)), "OK\n");
    hear(s.client,
         "ERR LimitExceededException a request of more than 40 MiB cannot be forwarded: send it to the "
         "node that leads\nOK\n");
    end(&s);
}

static void say_nonsense(int leader, uint32_t number, int which)
{
    struct pl_buf nothing = { 0 };

    if (which == 0)
        say_frame(leader, PL_FRAME_REPLY, number, &nothing);
    else if (which == 1)
        say_frame(leader, PL_FRAME_MESSAGE, number, &nothing);
    else if (which == 2)
        written(leader, number + 1, "OK\n");
    else if (which == 3)
        written(leader, number, "OK without its end");
    else
        say(leader, "\xFF\xFF\xFF\x7F\x0A too long");
}

static void a_reply_that_is_none_ends_the_link_and_the_next_one_works(void)
{
    struct scene s;

    begin(&s, PUT(1) "\n");
    for (int which = 0; which < 5; which++) {
        say_nonsense(s.leader, asked(s.leader, PUT(1)), which);
        hear(s.client, UNSURE);
        say(s.client, PUT(1) "\n");
        break_link(&s);
    }
    written(s.leader, asked(s.leader, PUT(1)), "OK\n");
    hear(s.client, "OK\n");
    end(&s);
}

/* --- HTTP --- */

static int http_client(struct member *m, const char *request)
{
    int ends[2];

    CHECK(socketpair(AF_UNIX, SOCK_STREAM, 0, ends) == 0);
    CHECK(pl_loop_adopt(m->stage.loop, &pl_http_connection_kind, ends[1]) == 0);
    say(ends[0], request);
    return ends[0];
}

/* Up to the connection's end. */
static void hear_http(int fd, const char *status, const char *part)
{
    char text[4096] = "";

    CHECK(recv(fd, text, sizeof text - 1, MSG_WAITALL) > 0);
    CHECK_MSG(strncmp(text + strlen("HTTP/1.1 "), status, 3) == 0 && strstr(text, part) != NULL, "%s", text);
    close(fd);
}

static void a_call_travels_with_what_its_answer_needs_of_this_node(void)
{
    struct pl_rpc_request request;
    struct scene s = { .client = -1 };
    int client;

    member_open(&s.m, 2);
    client = http_client(&s.m, call_text("PutItem", PUT_ITEM));
    s.leader = be_leader(&s.m);
    written(s.leader, hear_request(s.leader, "DynamoDB_20120810.PutItem", &request), "{}");
    CHECK(pl_bytes_equal(request.body, pl_str(PUT_ITEM)) && pl_bytes_equal(request.host, pl_str("db:8000")));
    CHECK(pl_bytes_equal(request.region, pl_str("eu-west-1")) &&
          pl_bytes_equal(request.account, pl_str("000000000007")));
    hear_http(client, "200", "x-amz-crc32: 2745614147\r\n");

    client = http_client(&s.m, call_text("DescribeTimeToLive", "{\"TableName\":\"Newest\"}"));
    asked(s.leader, "DynamoDB_20120810.DescribeTimeToLive");
    break_link(&s);
    answered(s.leader, asked(s.leader, "DynamoDB_20120810.DescribeTimeToLive"), "{\"known\":1}");
    hear_http(client, "200", "\r\n\r\n{\"known\":1}");

    client = http_client(&s.m, call_text("DeleteTable", "{\"TableName\":\"Elsewhere\"}"));
    asked(s.leader, "DynamoDB_20120810.DeleteTable");
    shutdown(s.leader, SHUT_WR);
    hear_http(client, "500", "may or may not have happened");
    end(&s);
}

static void without_a_leader_calls_and_health_checks_are_unavailable(void)
{
    static const char health[] = "GET / HTTP/1.1\r\nHost: db\r\nConnection: close\r\n\r\n";
    char kept_alive[2048];
    struct member m;

    snprintf(kept_alive, sizeof kept_alive, "%s", call_text("PutItem", PUT_ITEM));
    *strstr(kept_alive, "Connection") = 'X';
    member_open(&m, 2);
    hear_http(http_client(&m, health), "200", "healthy: dynamodb.eu-west-1.amazonaws.com ");
    elect(&m, 0);
    hear_http(http_client(&m, health), "503", "unavailable " STANDIN_NOBODY_LEADS);
    pl_role_set_isolated(&m.role, true);
    hear_http(http_client(&m, kept_alive), "503",
              "#ServiceUnavailable\",\"message\":\"" STANDIN_NOBODY_LEADS);
    elect(&m, SELF);
    hear_http(http_client(&m, health), "200", "healthy");
    member_close(&m);
}

/* The next request is an operation, which a node of a ring sends in place of its client's line. */
static uint32_t asked_operation(int leader, uint64_t watermark)
{
    struct pl_rpc_request request;
    uint32_t number = hear_request(leader, "", &request);

    CHECK(request.protocol == PL_RPC_OPERATION && request.watermark == watermark);
    return number;
}

static void a_reply_that_cannot_be_read_is_an_error_and_later_reads_carry_its_entry(void)
{
    struct scene s;

    member_init(&s.m);
    s.m.shard = (struct pl_shard_role){ 0 };
    pl_role_clear(&s.m.role);
    pl_role_restore_watermark(&s.m.role);
    pl_role_hear(&s.m.role, &(struct pl_role_news){ .leader = { .term = 1, .node = 2 } });
    member_start(&s.m);
    s.m.shard = (struct pl_shard_role){ .term = 1, .leader = 2 };
    s.client = stage_client(&s.m.stage);
    say(s.client, PUT(1) "\n");
    s.leader = be_leader(&s.m);
    say_reply(s.leader, asked_operation(s.leader, 0),
              (struct pl_rpc_reply){ .outcome = PL_OUTCOME_WRITTEN, .term = 1, .entry = 40 }, "\xFF");
    hear(s.client, UNSURE);
    say(s.client, GET(1) "\n");
    say_reply(s.leader, asked_operation(s.leader, 40),
              (struct pl_rpc_reply){ .outcome = PL_OUTCOME_UNCHANGED }, "\xFF");
    hear(s.client, "ERR InternalServerError another node's reply cannot be read");
    end(&s);
}

/* Answers the next request, an operation, with success. Returns whether it was to be read at the leader. */
static bool answer_read(int leader, uint64_t watermark, uint64_t entry)
{
    struct pl_rpc_request request;
    uint32_t number = hear_request(leader, "", &request);
    struct pl_operation op;
    struct pl_buf reply = { 0 };
    bool needs_leader;

    pl_operation_init(&op, PL_OP_GET);
    needs_leader = pl_wire_read_request(request.body, &op, NULL) == 0 && op.asked.needs_leader;
    pl_wire_write_reply(&op, &reply);
    if (request.watermark == watermark)
        say_reply_bytes(leader, number,
                        (struct pl_rpc_reply){ .outcome = PL_OUTCOME_UNCHANGED, .term = 1, .entry = entry },
                        pl_buf_view(&reply));
    pl_buf_deinit(&reply);
    pl_operation_deinit(&op);
    return needs_leader;
}

static void the_first_read_after_a_start_needs_the_leader_and_sets_the_watermark(void)
{
    struct scene s;

    member_init(&s.m);
    s.m.shard = (struct pl_shard_role){ 0 };
    pl_role_clear(&s.m.role);
    pl_role_hear(&s.m.role, &(struct pl_role_news){ .leader = { .term = 1, .node = 2 } });
    member_start(&s.m);
    s.m.shard = (struct pl_shard_role){ .term = 1, .leader = 2 };
    s.client = stage_client(&s.m.stage);
    say(s.client, GET(1) "\n");
    s.leader = be_leader(&s.m);
    CHECK(answer_read(s.leader, 0, 40));
    hear(s.client, "OK\n");
    say(s.client, GET(2) "\n");
    CHECK(!answer_read(s.leader, 40, 50));
    hear(s.client, "OK\n");
    end(&s);
}

struct named {
    struct pl_loop_errand errand;
    struct pl_forward forward;
    struct pl_buf reply;
    int rc;
    atomic_bool is_done;
};

static void named_done(struct pl_forward *forward, int rc, const struct pl_reason *why)
{
    struct named *named = pl_container_of(forward, struct named, forward);

    (void)rc;
    (void)why;
    named->rc = pl_named_result(forward, &(struct pl_reason){ 0 });
    pl_buf_deinit(&named->reply);
    atomic_store(&named->is_done, true);
}

static void add_named(struct pl_loop_errand *errand, struct pl_loop *loop)
{
    pl_rpc_client_add(&loop->meta->rpc_client, NULL, &pl_container_of(errand, struct named, errand)->forward);
}

static void send_named(struct scene *s, struct named *named)
{
    *named = (struct named){ .errand.run = add_named,
                             .forward = { .request = { .protocol = PL_RPC_NAMED, .head = pl_str("new") },
                                          .reply = &named->reply,
                                          .done = named_done } };
    CHECK(pl_loop_send_errand(s->m.stage.loop, &named->errand) == 0);
}

static int result_of(struct named *named)
{
    WAIT_UNTIL(atomic_load(&named->is_done));
    return named->rc;
}

static void a_named_request_fails_only_at_a_node_that_lacks_the_name(void)
{
    struct named named;
    struct scene s;

    begin(&s, PUT(1) "\n");
    written(s.leader, asked(s.leader, PUT(1)), "OK\n");
    hear(s.client, "OK\n");

    send_named(&s, &named);
    say_reply(s.leader, asked(s.leader, "new"), (struct pl_rpc_reply){ .outcome = PL_OUTCOME_UNCHANGED }, "");
    CHECK(result_of(&named) == 0);
    send_named(&s, &named);
    say_reply(s.leader, asked(s.leader, "new"),
              (struct pl_rpc_reply){ .outcome = PL_OUTCOME_UNCHANGED, .status = PL_RPC_FAILED },
              (char[]){ -PL_EUNKNOWN, 0 });
    CHECK(result_of(&named) == PL_EUNKNOWN);
    close(s.leader);
    close(s.client);
    member_close(&s.m);
}

static void problems_gives_up_on_a_node_that_is_alive_and_never_answers(void)
{
    struct pl_buf announcement = { 0 }, alive = { 0 };
    struct member m;
    int client, other;

    member_init(&m);
    m.stage.standin.nodes =
        "[{\"node\":\"n1\"},{\"node\":\"n2\",\"number\":2},{\"node\":\"n3\",\"state\":\"gone\"}]";
    member_start(&m);
    elect(&m, SELF);
    client = stage_client(&m.stage);
    say(client, "PROBLEMS\n");
    WAIT_UNTIL(atomic_load(&m.dialled) == 2);
    other = link_to(&m, 2, 1);
    say_frame(other, PL_FRAME_OPEN, 0, &announcement);
    asked(other, "problems");
    pl_frame_append(&alive, &(struct pl_frame){ .kind = PL_FRAME_ALIVE });
    for (int rounds = 0; is_silent(client); rounds++) {
        CHECK(rounds < PATIENCE_MS / 100);
        (void)send(other, alive.data, alive.len, MSG_NOSIGNAL);
    }
    hear(client, "END {\"count\":0,\"unanswered\":[\"n2\"],\"incomplete\":\"n2 has not answered\"}\n");
    pl_buf_deinit(&alive);
    close(other);
    close(client);
    member_close(&m);
}

int main(void)
{
    signal(SIGPIPE, SIG_IGN);
    RUN(replies_keep_the_order_of_requests_without_tags);
    RUN(an_eventual_read_stays_here_and_no_write_passes_a_strong_one);
    RUN(dead_letters_are_listed_after_the_purge_before_it);
    RUN(rows_that_were_read_here_in_vain_are_dropped);
    RUN(a_reload_carries_the_modules_of_this_node);
    RUN(reads_go_to_the_leader_until_an_own_write_is_applied);
    RUN(only_the_reads_that_a_write_concerns_go_to_the_leader);
    RUN(a_change_of_tables_is_acknowledged_when_it_is_applied_here);
    RUN(a_node_that_is_far_behind_or_not_whole_leaves_reads_to_the_leader);
    RUN(nothing_reaches_a_new_leader_while_anything_is_open_at_the_old_one);
    RUN(a_write_whose_link_broke_is_called_unknown_and_is_not_sent_again);
    RUN(a_transaction_that_was_lost_and_finds_no_leader_is_unknown_too);
    RUN(of_two_lost_transactions_only_the_last_is_repeated_and_its_failure_proves_nothing);
    RUN(a_leader_that_is_silent_is_given_up_whether_another_leads_or_not);
    RUN(a_replaced_leader_that_was_silent_is_asked_for_a_sign_of_life);
    RUN(a_replaced_leader_that_asks_for_more_time_gets_it);
    RUN(what_a_stopping_leader_has_not_answered_goes_to_the_next);
    RUN(a_request_is_not_repeated_behind_a_later_write);
    RUN(a_read_behind_one_that_is_repeated_is_repeated_too);
    RUN(a_node_that_loses_the_lead_forwards_what_it_has_not_done_in_order);
    RUN(a_node_that_wins_the_election_does_what_has_waited);
    RUN(requests_wait_for_a_leader_for_a_time_and_on_an_isolated_node_not_at_all);
    RUN(the_newest_are_turned_away_when_too_many_wait);
    RUN(the_reply_to_a_client_that_has_gone_harms_nobody);
    RUN(a_client_that_does_not_read_is_held_back_and_the_others_go_on);
    RUN(a_request_that_is_too_long_for_a_frame_is_told_where_to_go);
    RUN(a_reply_that_is_none_ends_the_link_and_the_next_one_works);
    RUN(a_call_travels_with_what_its_answer_needs_of_this_node);
    RUN(without_a_leader_calls_and_health_checks_are_unavailable);
    RUN(the_first_read_after_a_start_needs_the_leader_and_sets_the_watermark);
    RUN(a_reply_that_cannot_be_read_is_an_error_and_later_reads_carry_its_entry);
    RUN(a_named_request_fails_only_at_a_node_that_lacks_the_name);
    RUN(problems_gives_up_on_a_node_that_is_alive_and_never_answers);
    return test_summary();
}
