/* SPDX-License-Identifier: MIT */
/* A leader, and a node that forwards to it, which the test plays. */
#include "cluster_stage.h"

#include "model/json/json.h"
#include "model/wire.h"

static int be_follower(struct member *m, uint32_t origin)
{
    int fd = link_to(m, 2, 0);

    say_open(fd, m->shard.term, origin);
    CHECK(hear_frame(fd, PL_FRAME_ALIVE).kind == PL_FRAME_OPEN);
    return fd;
}

static void say_request(int fd, uint32_t number, struct pl_rpc_request request)
{
    struct pl_buf payload = { 0 };

    pl_rpc_write_request(&payload, &request);
    say_frame(fd, PL_FRAME_REQUEST, number, &payload);
}

static void ask(int fd, uint32_t number, const char *line)
{
    say_request(fd, number, (struct pl_rpc_request){ .head = pl_str(line) });
}

static void call(int fd, uint32_t number, const char *target, const char *body)
{
    say_request(fd, number,
                (struct pl_rpc_request){ .protocol = PL_RPC_HTTP,
                                         .head = pl_str(target),
                                         .body = pl_str(body),
                                         .host = pl_str("db:8000") });
}

/* The next reply is this request's, and has `part` in it. */
static struct pl_rpc_reply hear_reply(int fd, uint32_t number, enum pl_outcome outcome, const char *part)
{
    struct pl_frame frame = hear_frame(fd, PL_FRAME_ALIVE);
    struct pl_rpc_reply reply;

    CHECK(frame.kind == PL_FRAME_REPLY && frame.request == number);
    CHECK(pl_rpc_read_reply(frame.payload, PL_RPC_LINE, &reply, NULL) == 0 ||
          pl_rpc_read_reply(frame.payload, PL_RPC_HTTP, &reply, NULL) == 0);
    CHECK_MSG(reply.outcome == outcome && contains(reply.bytes, part), "%d %.*s", reply.outcome,
              (int)reply.bytes.len, reply.bytes.data);
    return reply;
}

static void hear_cut(int fd)
{
    CHECK(hear_frame(fd, PL_FRAME_ALIVE).kind == 0);
    close(fd);
}

static void a_reply_says_what_was_done_and_how_far_the_log_is_committed(void)
{
    struct pl_rpc_reply reply;
    struct member m;
    int fd;

    member_open(&m, SELF);
    apply(&m, 9);
    fd = be_follower(&m, 1);
    ask(fd, 1, "#t " PUT(1));
    reply = hear_reply(fd, 1, PL_OUTCOME_WRITTEN, "#t OK\n");
    CHECK(reply.term == 1 && reply.entry == 9);
    ask(fd, 2, "SCAN Things CONSISTENT");
    hear_reply(fd, 2, PL_OUTCOME_UNCHANGED, "ROW {\"id\":1}\nEND ");
    ask(fd, 3, "COUNT Pages CONSISTENT");
    hear_reply(fd, 3, PL_OUTCOME_UNCHANGED, "END {\"count\":7,");
    ask(fd, 4, "PUT Things {");
    hear_reply(fd, 4, PL_OUTCOME_UNCHANGED, "ERR SerializationException");
    ask(fd, 5, "DROP Things");
    hear_reply(fd, 5, PL_OUTCOME_ALTERED, "OK");
    close(fd);
    member_close(&m);
}

static void a_leader_without_a_port_for_http_answers_calls(void)
{
    struct member m;
    int fd;

    member_init(&m);
    m.stage.options.http = NULL;
    member_start(&m);
    elect(&m, SELF);
    fd = be_follower(&m, 1);
    call(fd, 1, "DynamoDB_20120810.PutItem", PUT_ITEM);
    CHECK(hear_reply(fd, 1, PL_OUTCOME_WRITTEN, "{}").status == 200);
    call(fd, 2, "DynamoDB_20120810.DescribeEndpoints", "{}");
    hear_reply(fd, 2, PL_OUTCOME_UNCHANGED, "db:8000");
    call(fd, 3, "DynamoDB_20120810.PutItem", "{");
    CHECK(hear_reply(fd, 3, PL_OUTCOME_UNCHANGED, "SerializationException").status == 400);
    close(fd);
    member_close(&m);
}

static void a_link_opens_only_when_this_node_judges_in_its_term(void)
{
    struct member m;
    int fd;

    member_open(&m, 0);
    fd = link_to(&m, 2, 0);
    say_open(fd, 2, 1);
    CHECK(is_silent(fd));
    elect(&m, SELF);
    say_open(fd, 2, 1);
    CHECK(hear_frame(fd, PL_FRAME_ALIVE).kind == PL_FRAME_OPEN);
    CHECK(hear_frame(fd, 0).kind == PL_FRAME_ALIVE);
    close(fd);
    member_close(&m);
}

/* The reply to a later request shows that the sign of life was no periodic one. */
static void a_former_leader_answers_another_open_with_a_sign_of_life(void)
{
    struct member m;
    int fd;

    member_open(&m, SELF);
    fd = be_follower(&m, 1);
    elect(&m, 3);
    say_open(fd, 1, 1);
    ask(fd, 1, PUT(1));
    CHECK(hear_frame(fd, 0).kind == PL_FRAME_ALIVE);
    hear_reply(fd, 1, PL_OUTCOME_REFUSED, "");
    close(fd);
    member_close(&m);
}

/* The refusal of a later request marks the end of the answer. */
static bool asks_for_time(int fd)
{
    struct pl_frame frame;
    bool asks = false;

    say_open(fd, 1, 1);
    ask(fd, 1, PUT(1));
    while ((frame = hear_frame(fd, 0)).kind == PL_FRAME_ALIVE)
        asks = asks || frame.payload.len > 0;
    return asks;
}

static void a_former_leader_asks_for_time_only_while_it_can_follow_the_new_one(void)
{
    struct member m;
    int fd;

    member_open(&m, SELF);
    fd = be_follower(&m, 1);
    elect(&m, 0);
    CHECK(!asks_for_time(fd));
    elect(&m, 3);
    CHECK(asks_for_time(fd));
    m.shard.disk_hangs = true;
    elect(&m, 3);
    CHECK(!asks_for_time(fd));
    close(fd);
    member_close(&m);
}

static void what_cannot_be_done_here_is_refused_and_not_forwarded_again(void)
{
    struct member m;
    int fd;

    member_open(&m, SELF);
    fd = be_follower(&m, 1);
    ask(fd, 1, "SCAN Lapsing CONSISTENT");
    CHECK(hear_reply(fd, 1, PL_OUTCOME_REFUSED, "").bytes.len == 0);
    atomic_store(&m.stage.standin.refuses, 1);
    call(fd, 2, "DynamoDB_20120810.PutItem", PUT_ITEM);
    hear_reply(fd, 2, PL_OUTCOME_REFUSED, "");
    elect(&m, 3);
    ask(fd, 3, PUT(1));
    hear_reply(fd, 3, PL_OUTCOME_REFUSED, "");
    elect(&m, SELF);
    ask(fd, 4, PUT(2));
    hear_reply(fd, 4, PL_OUTCOME_REFUSED, "");
    CHECK(atomic_load(&m.dialled) == 0);
    close(fd);
    member_close(&m);
}

static void add_things(struct member *m)
{
    struct pl_tables *tables;
    struct pl_table *table;

    CHECK(pl_table_from_text(pl_str("{\"table\":\"Things\",\"partition_key\":\"id:N\"}"), false, &table,
                             NULL) == 0);
    tables = pl_tables_with(m->stage.standin.tables, table->id, table);
    pl_table_unref(table);
    pl_tables_unref(m->stage.standin.tables);
    m->stage.standin.tables = tables;
}

static void a_batch_of_statements_that_is_partly_written_is_answered_and_not_refused(void)
{
    struct member m;
    int fd;

    member_init(&m);
    add_things(&m);
    member_start(&m);
    elect(&m, SELF);
    fd = be_follower(&m, 1);
    atomic_store(&m.stage.standin.hold, true);
    call(fd, 1, "DynamoDB_20120810.BatchExecuteStatement",
         "{\"Statements\":[{\"Statement\":\"INSERT INTO Things VALUE {'id':1}\"},"
         "{\"Statement\":\"INSERT INTO Things VALUE {'id':2}\"}]}");
    WAIT_UNTIL(atomic_load(&m.stage.standin.pending) == 1);
    elect(&m, 3);
    standin_release(&m.stage.standin);
    CHECK(hear_reply(fd, 1, PL_OUTCOME_WRITTEN, "\"Code\":\"RequestLimitExceeded\"").status == 200);
    CHECK(atomic_load(&m.stage.standin.puts) == 1);
    close(fd);
    member_close(&m);
}

static void a_new_link_of_a_thread_ends_its_old_one_and_no_other(void)
{
    struct member m;
    int old, other, new;

    member_open(&m, SELF);
    old = be_follower(&m, 1);
    other = be_follower(&m, 2);
    new = be_follower(&m, 1);
    hear_cut(old);
    ask(other, 1, PUT(1));
    hear_reply(other, 1, PL_OUTCOME_WRITTEN, "OK");
    close(other);
    close(new);
    member_close(&m);
}

static void a_node_that_does_not_read_is_not_read_from(void)
{
    struct member m;
    int slow, other;

    member_open(&m, SELF);
    slow = be_follower(&m, 1);
    for (uint32_t i = 1; i <= 20; i++)
        ask(slow, i, "SCAN Big");
    other = be_follower(&m, 2);
    ask(other, 1, PUT(1));
    hear_reply(other, 1, PL_OUTCOME_WRITTEN, "OK");
    CHECK(atomic_load(&m.stage.standin.scans) <= 4);
    for (uint32_t i = 1; i <= 20; i++)
        hear_reply(slow, i, PL_OUTCOME_UNCHANGED, "END {\"count\":1000,");
    close(slow);
    close(other);
    member_close(&m);
}

static void a_reply_that_is_too_long_for_a_frame_becomes_an_error(void)
{
    struct member m;
    int fd;

    member_open(&m, SELF);
    fd = be_follower(&m, 1);
    ask(fd, 1, "#t SCAN Huge");
    hear_reply(fd, 1, PL_OUTCOME_UNCHANGED, "#t ERR LimitExceededException a reply of more than 40 MiB");
    call(fd, 2, "DynamoDB_20120810.Scan", "{\"TableName\":\"Huge\"}");
    CHECK(hear_reply(fd, 2, PL_OUTCOME_UNCHANGED, "a reply of more than 40 MiB").status == 400);
    close(fd);
    member_close(&m);
}

static void a_leader_that_stops_answers_what_it_has_begun_and_says_so(void)
{
    struct member m;
    int fd, client;

    member_open(&m, SELF);
    fd = be_follower(&m, 1);
    client = stage_client(&m.stage);
    atomic_store(&m.stage.standin.hold, true);
    ask(fd, 1, PUT(1));
    WAIT_UNTIL(atomic_load(&m.stage.standin.pending) == 1);
    pl_loop_stop(m.stage.loop);
    hear_end(client);
    ask(fd, 2, PUT(2));
    standin_release(&m.stage.standin);
    hear_reply(fd, 1, PL_OUTCOME_WRITTEN, "OK");
    CHECK(hear_frame(fd, PL_FRAME_ALIVE).kind == PL_FRAME_CLOSE);
    hear_cut(fd);
    member_join(&m);
    CHECK(m.stage.standin.item_count == 1);
}

static const char *say_nonsense(int fd, int which)
{
    struct pl_buf nothing = { 0 };

    switch (which) {
    case 0:
        say_frame(fd, PL_FRAME_REQUEST, 1, &nothing);
        return "a forwarded request is cut short";
    case 1:
        say_request(fd, 1, (struct pl_rpc_request){ .protocol = 9 });
        return "a forwarded request is of no known form";
    case 2:
        ask(fd, 1, "TAIL Things");
        return "no request for the leader";
    case 3:
        say_frame(fd, PL_FRAME_OPEN, 0, &nothing);
        return "without naming a term";
    case 4:
        say_frame(fd, PL_FRAME_REPLY, 1, &nothing);
        return "out of turn";
    case 5:
        say(fd, "\xFF\xFF\xFF\x7F\x09 too long");
        return "a frame is too long";
    default:
        say(fd, "\x01");
        shutdown(fd, SHUT_WR);
        return "ended within a frame";
    }
}

static void what_is_no_request_ends_the_link_with_a_sentence_while_a_write_is_under_way(void)
{
    for (int which = 0; which < 7; which++) {
        char log[4096] = "";
        struct pl_logger logger = { .out = fmemopen(log, sizeof log - 1, "w") };
        const char *sentence;
        struct member m;
        int fd;

        member_init(&m);
        m.stage.options.logger = &logger;
        member_start(&m);
        elect(&m, SELF);
        fd = be_follower(&m, 1);
        atomic_store(&m.stage.standin.hold, true);
        ask(fd, 9, PUT(1));
        sentence = say_nonsense(fd, which);
        hear_cut(fd);
        standin_release(&m.stage.standin);
        close(be_follower(&m, 1));
        member_close(&m);
        fclose(logger.out);
        CHECK_MSG(strstr(log, sentence) != NULL, "%s", log);
    }
}

/* --- operations, which the nodes of a ring send --- */

/* On the item with the id 1. Good until the next. */
static struct pl_rpc_request operation(enum pl_operation_name name, bool consistent)
{
    static char bytes[256];
    struct pl_rpc_request request = { .protocol = PL_RPC_OPERATION };
    struct pl_buf written = { 0 };
    struct pl_operation op;

    pl_operation_init(&op, name);
    op.asked.table_name = pl_str("Things");
    op.asked.consistent = consistent;
    CHECK(pl_json_read_item(pl_str("{\"id\":1}"), PL_JSON_PLAIN, &op.arena, &op.bytes, &op.asked.item,
                            NULL) == 0);
    pl_wire_write_request(&op, &written);
    request.body = pl_bytes(memcpy(bytes, written.data, written.len), written.len);
    pl_buf_deinit(&written);
    pl_operation_deinit(&op);
    return request;
}

static struct pl_rpc_reply ask_operation(int fd, struct pl_rpc_request request)
{
    struct pl_rpc_reply reply;
    struct pl_frame frame;

    say_request(fd, 1, request);
    frame = hear_frame(fd, PL_FRAME_ALIVE);
    CHECK(frame.kind == PL_FRAME_REPLY &&
          pl_rpc_read_reply(frame.payload, PL_RPC_OPERATION, &reply, NULL) == 0);
    return reply;
}

static void an_operation_that_is_cut_short_or_unknown_is_answered_with_cause_and_remedy(void)
{
    struct pl_rpc_request put = operation(PL_OP_PUT, false), wrong = put;
    struct pl_rpc_reply reply;
    struct pl_reason why;
    struct member m;
    int fd;

    member_open(&m, SELF);
    fd = be_follower(&m, 1);
    for (size_t len = 0; len <= put.body.len; len++) {
        wrong.body = len < put.body.len ? pl_bytes(put.body.data, len) : pl_str("\xEE of a later release");
        reply = ask_operation(fd, wrong);
        CHECK(reply.outcome == PL_OUTCOME_UNCHANGED && reply.status == PL_RPC_FAILED);
        CHECK(pl_rpc_read_failure(reply.bytes, &why) == PL_EINVALID);
        CHECK_MSG(strstr(why.text, "check that all nodes run the same build") != NULL, "%s", why.text);
    }
    CHECK(ask_operation(fd, put).outcome == PL_OUTCOME_WRITTEN && atomic_load(&m.stage.standin.puts) == 1);
    close(fd);
    member_close(&m);
}

static void an_operation_whose_reply_is_too_long_for_a_frame_fails(void)
{
    struct pl_buf bytes = { 0 };
    struct pl_operation scan;
    struct pl_rpc_reply reply;
    struct pl_reason why;
    struct member m;
    int fd;

    member_open(&m, SELF);
    fd = be_follower(&m, 1);
    pl_operation_init(&scan, PL_OP_SCAN);
    scan.asked.table_name = pl_str("Huge");
    pl_wire_write_request(&scan, &bytes);
    reply = ask_operation(
        fd, (struct pl_rpc_request){ .protocol = PL_RPC_OPERATION, .body = pl_buf_view(&bytes) });
    CHECK(reply.status == PL_RPC_FAILED && pl_rpc_read_failure(reply.bytes, &why) == PL_ELIMIT);
    CHECK(strstr(why.text, "ask for less") != NULL);
    pl_buf_deinit(&bytes);
    pl_operation_deinit(&scan);
    close(fd);
    member_close(&m);
}

static void an_operation_that_was_parsed_with_other_tables_is_not_run(void)
{
    struct pl_rpc_request put = operation(PL_OP_PUT, false);
    struct member m;
    int fd;

    member_init(&m);
    put.tables_digest = pl_wire_tables_digest(m.stage.standin.tables);
    add_things(&m);
    member_start(&m);
    elect(&m, SELF);
    fd = be_follower(&m, 1);
    CHECK(ask_operation(fd, put).status == PL_RPC_STALE && atomic_load(&m.stage.standin.puts) == 0);
    put.tables_digest = pl_wire_tables_digest(m.stage.standin.tables);
    CHECK(ask_operation(fd, put).outcome == PL_OUTCOME_WRITTEN);
    close(fd);
    member_close(&m);
}

static void a_follower_answers_only_eventual_reads_whose_watermark_it_has_reached(void)
{
    struct pl_rpc_request get;
    struct member m;
    int fd;

    member_open(&m, 3);
    apply(&m, 8);
    fd = link_to(&m, 2, 0);
    say_open(fd, PL_RPC_ANY_TERM, 1);
    CHECK(hear_frame(fd, PL_FRAME_ALIVE).kind == PL_FRAME_OPEN);
    CHECK(ask_operation(fd, operation(PL_OP_PUT, false)).outcome == PL_OUTCOME_REFUSED);
    CHECK(ask_operation(fd, operation(PL_OP_GET, true)).outcome == PL_OUTCOME_REFUSED);
    get = operation(PL_OP_GET, false);
    get.watermark = 9;
    CHECK(ask_operation(fd, get).outcome == PL_OUTCOME_REFUSED);
    apply(&m, 9);
    CHECK(ask_operation(fd, get).outcome == PL_OUTCOME_UNCHANGED);
    close(fd);
    member_close(&m);
}

/* Each page has some kilobytes, and the link may hold only so much. */
static void polls_that_wake_together_are_told_to_ask_again_when_the_link_is_full(void)
{
    enum { POLLS = 200, EMPTY_BYTES = 100 };
    struct pl_rpc_request poll = { .protocol = PL_RPC_TAIL,
                                   .head = pl_str("\1Big"),
                                   .body = pl_str("latest") };
    uint32_t full = 0, empty = 0;
    struct member m;
    int fd;

    member_init(&m);
    m.stage.options.unsent_bytes_max = 20000;
    member_start(&m);
    elect(&m, SELF);
    fd = be_follower(&m, 1);
    while (full == 0) { /* a poll that has waited for a second is answered without records */
        empty = 0;
        for (uint32_t i = 1; i <= POLLS; i++)
            say_request(fd, i, poll);
        ask(fd, POLLS + 1, "SCAN Things");
        for (uint32_t i = 0; i <= POLLS; i++) {
            struct pl_frame frame = hear_frame(fd, PL_FRAME_ALIVE);

            CHECK(frame.kind == PL_FRAME_REPLY);
            if (frame.request > POLLS)
                standin_stream(&m.stage.standin, atomic_load(&m.stage.standin.records) + 5);
            else
                *(frame.payload.len > EMPTY_BYTES ? &full : &empty) += 1;
        }
    }
    CHECK_MSG(full < 10 && full + empty == POLLS, "%u", full);
    close(fd);
    member_close(&m);
}

static void a_request_of_an_unknown_name_leaves_the_link_open(void)
{
    static const char *const names[] = { "of a later release", "", "\xFF\n" };
    struct pl_reason why;
    struct member m;
    int fd;

    member_open(&m, SELF);
    fd = link_to(&m, 2, 0);
    say_open(fd, m.shard.term, 1);
    CHECK(hear_frame(fd, PL_FRAME_ALIVE).payload.len == 0);
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        struct pl_rpc_reply reply =
            ask_operation(fd, (struct pl_rpc_request){ .protocol = PL_RPC_NAMED, .head = pl_str(names[i]) });

        CHECK(reply.status == PL_RPC_FAILED && pl_rpc_read_failure(reply.bytes, &why) == PL_EUNKNOWN);
    }
    ask(fd, 1, PUT(1));
    hear_reply(fd, 1, PL_OUTCOME_WRITTEN, "OK");
    close(fd);
    member_close(&m);
}

int main(void)
{
    signal(SIGPIPE, SIG_IGN);
    RUN(a_reply_says_what_was_done_and_how_far_the_log_is_committed);
    RUN(a_leader_without_a_port_for_http_answers_calls);
    RUN(a_link_opens_only_when_this_node_judges_in_its_term);
    RUN(a_former_leader_answers_another_open_with_a_sign_of_life);
    RUN(a_former_leader_asks_for_time_only_while_it_can_follow_the_new_one);
    RUN(what_cannot_be_done_here_is_refused_and_not_forwarded_again);
    RUN(a_batch_of_statements_that_is_partly_written_is_answered_and_not_refused);
    RUN(a_new_link_of_a_thread_ends_its_old_one_and_no_other);
    RUN(a_node_that_does_not_read_is_not_read_from);
    RUN(a_reply_that_is_too_long_for_a_frame_becomes_an_error);
    RUN(a_leader_that_stops_answers_what_it_has_begun_and_says_so);
    RUN(what_is_no_request_ends_the_link_with_a_sentence_while_a_write_is_under_way);
    RUN(an_operation_that_is_cut_short_or_unknown_is_answered_with_cause_and_remedy);
    RUN(an_operation_whose_reply_is_too_long_for_a_frame_fails);
    RUN(an_operation_that_was_parsed_with_other_tables_is_not_run);
    RUN(a_follower_answers_only_eventual_reads_whose_watermark_it_has_reached);
    RUN(polls_that_wake_together_are_told_to_ask_again_when_the_link_is_full);
    RUN(a_request_of_an_unknown_name_leaves_the_link_open);
    return test_summary();
}
