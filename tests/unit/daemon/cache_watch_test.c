/* SPDX-License-Identifier: MIT */
#include "daemon/cache/watch.h"
#include "model/base64.h"

#include "cache_fixture.h"

#define ALL_IDS "\"Users\":{\"version\":1,\"ids\":[5,6,7]}"

/* What the origin replies. Zeroes stand for the usual. */
struct reply {
    const char *database, *leads, *tables;
    int term;
    bool more, gap;
    struct pl_scope scope;
};

static struct pl_cache_watch *watch;
static struct pl_watch_group group;
static char line[256];
static int changed_tables, position;

static void table_changed(void *state, struct pl_bytes name)
{
    (void)state;
    changed_tables += pl_bytes_equal(name, users.name);
}

/* The request's number is 0 if none is due. */
static struct pl_watch_request ask(void)
{
    struct pl_watch_request request = { 0 };
    struct pl_buf text = { 0 };

    now_ns++;
    if (pl_cache_watch_next(watch, &group, now_ns, &request, &text))
        snprintf(line, sizeof line, "%.*s", (int)text.len, text.data);
    pl_buf_deinit(&text);
    return request;
}

static void answer(struct pl_watch_request request, struct reply reply)
{
    struct pl_buf json = { 0 };
    int rc;

    position += reply.scope.id != 0 || reply.gap;
    pl_buf_append_format(
        &json,
        "{\"database\":\"%s\",\"position\":\"%x\",\"partitions\":2,\"term\":%d,\"leads\":[%s],"
        "\"catalog\":\"c\",\"tables\":{%s},\"more\":%s,\"gap\":%s,\"invalidations\":\"",
        reply.database ? reply.database : "d1", position, reply.term, reply.leads ? reply.leads : "[0,1,1]",
        reply.tables ? reply.tables : ALL_IDS, reply.more ? "true" : "false", reply.gap ? "true" : "false");
    pl_base64_write(&json, pl_bytes(&reply.scope, reply.scope.id != 0 ? sizeof reply.scope : 0));
    pl_buf_append_bytes(&json, pl_str("\"}"));
    rc = pl_cache_watch_reply(watch, &group, &request, pl_buf_view(&json), now_ns);
    pl_buf_deinit(&json);
    CHECK(request.number != 0 && rc == 0);
    pl_cache_watch_tick(watch, now_ns);
    pl_cache_deliver(thread);
}

#define EXCHANGE(...) answer(ask(), (struct reply){ __VA_ARGS__ })

static bool fills(struct pl_cache_key key)
{
    return keep(key, pl_str("value")) && has(key);
}

/* With a lease, and the item a/1. */
static void begin(void)
{
    open_cache(1 << 20, 1000);
    watch = pl_cache_watch_start(cache, &(struct pl_cache_watch_events){ do_nothing, table_changed });
    group = (struct pl_watch_group){ 0 };
    changed_tables = 0;
    CHECK(!fills(item("a", "1")) && metrics().partitions_without_lease == 1);
    EXCHANGE(.gap = true);
    CHECK(fills(item("a", "1")) && metrics().partitions_without_lease == 0 && metrics().gaps == 0);
}

static void a_lease_runs_from_the_request_and_entries_outlast_it(void)
{
    struct pl_watch_request request;

    begin();
    request = ask();
    CHECK(strstr(line, "\"tables\":[\"Users\"]") != NULL && strstr(line, "wait") == NULL &&
          ask().number == 0);
    now_ns += 999 * MS;
    answer(request, (struct reply){ 0 });
    CHECK(has(item("a", "1")));
    now_ns += MS;
    CHECK(!has(item("a", "1")) && !fills(item("b", "1")) && metrics().partitions_without_lease == 2);
    EXCHANGE(.more = true);
    CHECK(!has(item("a", "1")));
    EXCHANGE(0);
    CHECK(has(item("a", "1")));
}

static void a_new_index_is_asked_about_at_once_and_passed_until_then(void)
{
    struct pl_watch_request poll, prompt;
    struct pl_cache_key key = query(&indexes[0], "g", "request");

    begin();
    poll = ask();
    CHECK(!fills(key));
    prompt = ask();
    CHECK(strstr(line, "\"catalog\":\"\",\"wait\":false,\"tables\":[\"Users\"]") != NULL);
    answer(prompt, (struct reply){ 0 });
    CHECK(fills(key) && ask().number != 0);
    answer(poll, (struct reply){ .term = 9 }); /* it is outdated */
    CHECK(has(key));
}

static void a_global_index_is_invalidated_by_its_own_scopes(void)
{
    struct pl_cache_key key = query(&indexes[0], "g", "request"), other = query(&indexes[0], "h", "other");

    begin();
    CHECK(!fills(key));
    EXCHANGE(0);
    CHECK(fills(key) && fills(other) && fills(scan(&indexes[0])) && fills(scan(NULL)));
    EXCHANGE(.scope = item("a", "1").scope);
    CHECK(!has(item("a", "1")) && !has(scan(NULL)) && has(key) && has(scan(&indexes[0])));
    EXCHANGE(.scope = key.scope);
    CHECK(!has(key) && !has(scan(&indexes[0])) && has(other));
}

static void a_failover_or_move_empties_only_its_partition_and_scans(void)
{
    const char *pks[2] = { NULL, NULL }, *each[] = { "b", "c", "d", "e", "f", "g", "h", "i" };

    begin();
    for (size_t i = 0; i < 8; i++)
        pks[pl_key_partition(pl_key_hash(pl_str(each[i])), 2)] = each[i];
    CHECK(fills(item(pks[0], "")) && fills(item(pks[1], "")) && fills(scan(NULL)));
    EXCHANGE(.leads = "[0,0,1],[1,1,3]");
    CHECK(has(item(pks[0], "")) && !has(item(pks[1], "")) && !has(scan(NULL)));
    EXCHANGE(.leads = "[0,0,1]", .term = 2);
    CHECK(!has(item(pks[0], "")));
    CHECK(fills(item(pks[0], "")));
    EXCHANGE(.leads = "[0,0,1]", .term = 2, .gap = true);
    CHECK(!has(item(pks[0], "")) && metrics().gaps == 1);
}

static void expect_that_the_table_is_read_again(struct reply reply)
{
    begin();
    answer(ask(), reply);
    CHECK(changed_tables == 1 && !has(item("a", "1")) && !fills(item("a", "1")));
    now_ns += 250 * MS;
    EXCHANGE(.database = reply.database);
    CHECK(!fills(item("b", "1")));
    EXCHANGE(.database = reply.database);
    CHECK(!has(item("a", "1")) && fills(item("a", "1")));
}

static void a_table_that_was_dropped_replaced_or_altered_is_not_served(void)
{
    expect_that_the_table_is_read_again((struct reply){ .tables = "" });
    expect_that_the_table_is_read_again((struct reply){ .tables = "\"Users\":{\"version\":1,\"ids\":[9]}" });
    expect_that_the_table_is_read_again((struct reply){ .tables = "\"Users\":{\"version\":2,\"ids\":[5]}" });
    expect_that_the_table_is_read_again((struct reply){ .database = "d2" });
}

static void a_procedure_waits_for_a_request_that_was_sent_after_it(void)
{
    struct reader first = READER, second = READER;
    struct pl_watch_request poll, prompt;

    begin();
    poll = ask();
    pl_cache_sync(thread, now_ns, &first.waiter);
    pl_cache_sync(thread, now_ns, &second.waiter);
    prompt = ask();
    CHECK(strstr(line, "\"wait\":false") != NULL && ask().number == 0);
    answer(poll, (struct reply){ 0 });
    CHECK(first.answers == 0);
    answer(prompt, (struct reply){ 0 });
    CHECK(first.answers == 1 && second.answers == 1);
}

static void a_procedure_waits_at_most_until_the_leases_end(void)
{
    struct reader reader = READER, last = READER;
    struct pl_watch_request poll;

    begin();
    now_ns += 900 * MS;
    poll = ask();
    pl_cache_sync(thread, now_ns, &reader.waiter);
    now_ns += 100 * MS;
    pl_cache_watch_tick(watch, now_ns);
    pl_cache_deliver(thread);
    CHECK(reader.answers == 1);
    answer(poll, (struct reply){ 0 }); /* it may lack the procedure's writes */
    CHECK(!has(item("a", "1")));
    EXCHANGE(0);
    pl_cache_sync(thread, now_ns, &last.waiter);
    pl_cache_watch_stop(watch);
    pl_cache_deliver(thread);
    CHECK(last.answers == 1 && !has(item("a", "1")));
}

static void a_malformed_reply_extends_no_lease(void)
{
    static const char *const replies[] = {
        "",
        "[]",
        "{\"database\":\"d1\",\"position\":\"\\\"\",\"catalog\":\"\",\"term\":0,\"partitions\":2,\"leads\":[]"
        ",\"invalidations\":\"\"}",
        "{\"database\":\"d1\",\"position\":\"1\",\"catalog\":\"\",\"term\":0,\"partitions\":3,\"leads\":[],"
        "\"invalidations\":\"\"}",
        "{\"database\":\"d1\",\"position\":\"1\",\"catalog\":\"\",\"term\":0,\"partitions\":2,\"leads\":[],"
        "\"invalidations\":\"AAAA\"}",
    };

    begin();
    now_ns += 1000 * MS;
    for (size_t i = 0; i < sizeof replies / sizeof replies[0]; i++) {
        struct pl_watch_request request = ask();

        CHECK(pl_cache_watch_reply(watch, &group, &request, pl_str(replies[i]), now_ns) == PL_ESYNTAX);
    }
    EXCHANGE(.leads = "[0,4096,1],[-1,1,1]");
    CHECK(metrics().partitions_without_lease == 2);
}

int main(void)
{
    RUN(a_lease_runs_from_the_request_and_entries_outlast_it);
    RUN(a_new_index_is_asked_about_at_once_and_passed_until_then);
    RUN(a_global_index_is_invalidated_by_its_own_scopes);
    RUN(a_failover_or_move_empties_only_its_partition_and_scans);
    RUN(a_table_that_was_dropped_replaced_or_altered_is_not_served);
    RUN(a_procedure_waits_for_a_request_that_was_sent_after_it);
    RUN(a_procedure_waits_at_most_until_the_leases_end);
    RUN(a_malformed_reply_extends_no_lease);
    close_cache();
    return test_summary();
}
