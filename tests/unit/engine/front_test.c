/* SPDX-License-Identifier: MIT */
/* Queries that remember the fronts of collections must find what queries without that memory find. */
#include "engine/execute/prepare_transaction.h"
#include "engine/execute/read.h"
#include "engine/execute/read_set.h"
#include "engine/records/change.h"
#include "engine/records/front.h"
#include "engine/shard/internal.h"
#include "engine/shard/pipeline.h"
#include "protocol/line/line.h"

#include "member_rig.h"

enum { PARTITIONS = 4, LINE_BYTES = 4096, LONG_BYTES = 600, WRITES_MAX = 64, WORK = 1 << 30 };

static const char *const queues = "{\"table\":\"Things\",\"partition_key\":\"P:S\",\"sort_key\":\"S:S\","
                                  "\"indexes\":{\"ByDue\":{\"sort_key\":\"Due:N\"}}}";

struct world {
    struct rig rig;
    struct pl_operation writes[WRITES_MAX]; /* that the shard may still have */
    uint32_t write_count;
    uint64_t random;
};

/* `~` stands for a text that is too long for a store key. */
static void parse(struct world *w, struct pl_operation *op, const char *words)
{
    struct pl_line line;
    size_t len = 0;
    char *text;
    int rc;

    pl_operation_init(op, PL_OP_GET);
    CHECK((text = pl_arena_alloc(&op->arena, LINE_BYTES)) != NULL);
    for (const char *at = words; *at != '\0'; at++) {
        size_t count = *at == '~' ? LONG_BYTES : 1;

        CHECK(len + count < LINE_BYTES);
        memset(text + len, *at, count);
        len += count;
    }
    CHECK_MSG(pl_line_read(pl_bytes(text, len), &line, &w->rig.why) == 0 &&
                  pl_line_parse(&line, op, &w->rig.why) == 0,
              "%s: %s", words, w->rig.why.text);
    rc = op->name == PL_OP_TRANSACT_WRITE ? pl_prepare_transaction(op, w->rig.tables, PARTITIONS)
                                          : pl_prepare(op, w->rig.tables, PARTITIONS);
    CHECK_MSG(rc == 0, "%s: %s", words, pl_reply_sentence(&op->reply));
}

static void apply_all(struct world *w)
{
    run_until_idle(&w->rig);
    while (follow(&w->rig))
        continue;
    drop_finished(&w->rig);
    while (w->write_count > 0)
        pl_operation_deinit(&w->writes[--w->write_count]);
}

/* The write is evaluated, and stays in flight. */
__attribute__((format(printf, 2, 3))) static void submit(struct world *w, const char *format, ...)
{
    char words[LINE_BYTES];
    va_list args;

    if (w->write_count == WRITES_MAX)
        apply_all(w);
    va_start(args, format);
    vsnprintf(words, sizeof words, format, args);
    va_end(args);
    parse(w, &w->writes[w->write_count], words);
    pl_shard_submit(w->rig.shard, &w->writes[w->write_count++]);
    pl_shard_turn(w->rig.shard);
}

/* ---- queries ---------------------------------------------------------------------------------------- */

struct answer {
    struct pl_buf bytes; /* the rows, the last key and the read set */
    struct pl_bytes first_s;
    char first_s_bytes[LINE_BYTES];
    uint64_t count;
    int64_t work;
    bool has_met_write;
};

static int keep_row(struct pl_operation *op, struct pl_item item)
{
    struct answer *answer = op->owner;
    struct pl_value s;

    if (answer->bytes.len == 0 && pl_item_find(item, pl_str("S"), &s))
        answer->first_s =
            pl_bytes(memcpy(answer->first_s_bytes, s.payload.data, s.payload.len), s.payload.len);
    pl_buf_append_bytes(&answer->bytes, item.bytes);
    return 0;
}

/* As a direct run does. */
static void query(struct world *w, const char *words, struct pl_fronts *fronts, struct answer *out)
{
    struct pl_shard *shard = w->rig.shard;
    struct pl_run_budget budget = { .work_left = WORK };
    struct pl_read_overlay overlay = { .inflight = shard->inflight, .fronts = fronts, .budget = &budget };
    struct pl_read_context context = { .overlay = &overlay, .partition_count = PARTITIONS };
    struct pl_read_set reads = { .seed = 7 };
    struct pl_operation op;

    *out = (struct answer){ .first_s = pl_str("") };
    CHECK(pl_shard_renew_view(shard) == 0);
    context.snapshot = shard->evaluator.view.snapshot;
    context.clock = w->rig.options.clock;
    parse(w, &op, words);
    op.row = keep_row;
    op.owner = out;
    op.plan.read_set = &reads;
    CHECK(pl_read(&context, &op) == 0);
    pl_buf_append_format(&out->bytes, "%d %d", (int)op.reply.scanned, op.reply.has_last_key);
    pl_buf_append_bytes(&out->bytes, pl_buf_view(&reads.entries));
    out->count = op.reply.count;
    out->work = WORK - budget.work_left;
    out->has_met_write = overlay.has_met_write;
    pl_operation_deinit(&op);
    pl_read_set_deinit(&reads);
    pl_read_context_deinit(&context);
    pl_buf_deinit(&overlay.records);
}

/* `out` gets the answer of the query that remembers, without its bytes. */
static void compare(struct world *w, const char *words, struct answer *out)
{
    struct answer plain;

    CHECK(pl_shard_fronts(w->rig.shard) != NULL);
    query(w, words, NULL, &plain);
    query(w, words, pl_shard_fronts(w->rig.shard), out);
    CHECK_MSG(pl_bytes_equal(pl_buf_view(&out->bytes), pl_buf_view(&plain.bytes)),
              "%s: another answer, with %d rows instead of %d", words, (int)out->count, (int)plain.count);
    pl_buf_deinit(&plain.bytes);
    pl_buf_deinit(&out->bytes);
}

static const char *const take = "QUERY Things WHERE P = \"a\" LIMIT 1";

static void check_first(struct world *w, const char *s)
{
    struct answer answer;

    compare(w, take, &answer);
    CHECK(pl_bytes_equal(answer.first_s, pl_str(s)));
}

static void begin(struct world *w)
{
    w->write_count = 0;
    start(&w->rig);
    CHECK(schema(&w->rig, PL_OP_CREATE, "", queues) == 0);
}

static void finish(struct world *w)
{
    apply_all(w);
    end(&w->rig);
}

/* ---- the tests -------------------------------------------------------------------------------------- */

static void a_take_neither_walks_over_deletes_nor_sorts(void)
{
    struct answer answer;
    struct world w;

    begin(&w);
    for (int i = 10; i < 40; i++)
        submit(&w, "PUT Things {\"P\":\"a\",\"S\":\"%d\"}", i);
    apply_all(&w);
    for (int i = 10; i < 30; i++) {
        submit(&w, "DEL Things {\"P\":\"a\",\"S\":\"%d\"}", i);
        submit(&w, "PUT Things {\"P\":\"a\",\"S\":\"%d\"}", i + 50);
    }
    compare(&w, take, &answer);
    CHECK(answer.has_met_write);
    for (int64_t first_work = answer.work, i = 0; i < 2; i++) {
        compare(&w, take, &answer);
        CHECK(!answer.has_met_write && answer.work < first_work);
        CHECK(pl_bytes_equal(answer.first_s, pl_str("30")));
    }
    finish(&w);
}

/* Moves, restores, regions and migrations append changes that no request has made. This one brings an item back. */
static void a_change_without_a_request_lowers_the_front(void)
{
    struct pl_buf change = { 0 };
    struct world w;

    begin(&w);
    submit(&w, "PUT Things {\"P\":\"a\",\"S\":\"1\"}");
    pl_buf_append_bytes(&change, pl_buf_view(&w.rig.shard->evaluator.change));
    submit(&w, "PUT Things {\"P\":\"a\",\"S\":\"2\"}");
    submit(&w, "DEL Things {\"P\":\"a\",\"S\":\"1\"}");
    apply_all(&w);
    check_first(&w, "2");
    CHECK(pl_shard_append(w.rig.shard, 0, pl_buf_view(&change), PL_JOURNAL_GROW, &w.rig.why) == 0);
    check_first(&w, "1");
    apply_all(&w);
    check_first(&w, "1");
    pl_buf_deinit(&change);
    finish(&w);
}

/* The next leader's log lacks the delete, so the item is back without any put. */
static void losing_the_lead_forgets_the_fronts(void)
{
    struct pl_consensus_message append = { .kind = PL_CONSENSUS_APPEND };
    struct pl_buf entry = { 0 };
    struct world w = { .write_count = 0 };
    struct pl_operation create;

    begin_one_of_three(&w.rig);
    elect(&w.rig);
    pl_operation_init(&create, PL_OP_CREATE);
    create.asked.definition = pl_str(queues);
    CHECK(pl_shard_run_prepare(w.rig.shard, &w.rig.why) == 0 && answer_to(&w.rig, &create) == 0);
    pl_operation_deinit(&create);
    submit(&w, "PUT Things {\"P\":\"a\",\"S\":\"1\"}");
    submit(&w, "PUT Things {\"P\":\"a\",\"S\":\"2\"}");
    apply_all(&w);
    submit(&w, "DEL Things {\"P\":\"a\",\"S\":\"1\"}");
    run_until_idle(&w.rig);
    check_first(&w, "2");

    append.index = pl_shard_stats(w.rig.shard).applied_entry;
    append.index_term = pl_group_lead_term(w.rig.shard->group);
    append.last = append.commit = append.index + 1;
    append.term = append.entry_term = append.index_term + 1;
    say(&w.rig, 3, append, nothing_at(&entry, append.last, append.entry_term));
    CHECK(pl_shard_fronts(w.rig.shard) == NULL);
    elect(&w.rig);
    check_first(&w, "1");
    pl_buf_deinit(&entry);
    finish(&w);
}

static int below(struct world *w, int bound)
{
    return (int)(test_random(&w->random) % (uint64_t)bound);
}

/* Keys that are cut to fit share a record, and a long partition key is replaced by its digest. */
static const char *any_p(struct world *w)
{
    return (const char *[]){ "a", "a", "a", "b", "~" }[below(w, 5)];
}

static const char *any_s(struct world *w, char out[8])
{
    snprintf(out, 8, "%c%s%d", 'a' + below(w, 6), below(w, 8) == 0 ? "~" : "", below(w, 3));
    return out;
}

static void write_at_random(struct world *w)
{
    const char *p = any_p(w);
    int kind = below(w, 10), due = below(w, 30);
    char s[8], other[8];

    any_s(w, s);
    if (kind < 2)
        submit(w, "PUT Things {\"P\":\"%s\",\"S\":\"%s\",\"Due\":%d}", p, s, due);
    else if (kind < 4)
        submit(w, "UPDATE Things {\"P\":\"%s\",\"S\":\"%s\"} SET Due = %d", p, s, due);
    else if (kind < 9 || strcmp(s, any_s(w, other)) == 0)
        submit(w, "DEL Things {\"P\":\"%s\",\"S\":\"%s\"}", p, s);
    else
        submit(w,
               "TRANSACT [{\"delete\":\"Things\",\"key\":{\"P\":\"%s\",\"S\":\"%s\"}},"
               "{\"put\":\"Things\",\"item\":{\"P\":\"%s\",\"S\":\"%s\",\"Due\":%d}}]",
               p, s, p, other, due);
}

/* Half of the queries take what they find first, so that fronts advance and collections become empty. */
static void query_at_random(struct world *w)
{
    const char *p = any_p(w), *comparison = (const char *[]){ ">=", ">", "<=" }[below(w, 3)];
    bool by_due = below(w, 2) == 0;
    char words[256], bound[32] = "", s[8];
    struct answer answer;
    int len;

    if (below(w, 2) == 0 && by_due)
        snprintf(bound, sizeof bound, " AND Due %s %d", comparison, below(w, 30));
    else if (below(w, 2) == 0 && !by_due)
        snprintf(bound, sizeof bound, " AND S %s \"%s\"", comparison, any_s(w, s));
    len =
        snprintf(words, sizeof words, "QUERY Things%s WHERE P = \"%s\"%s", by_due ? "/ByDue" : "", p, bound);
    snprintf(words + len, sizeof words - (size_t)len, " LIMIT %d%s", below(w, 3) == 0 ? 1 + below(w, 20) : 1,
             below(w, 10) == 0 ? " DESC" : "");
    compare(w, words, &answer);
    if (answer.count > 0 && answer.first_s.len < LONG_BYTES && below(w, 2) == 0)
        submit(w, "DEL Things {\"P\":\"%s\",\"S\":\"%.*s\"}", p, (int)answer.first_s.len,
               answer.first_s.data);
}

static void random_queries_find_the_same_without_fronts(void)
{
    struct world w;

    begin(&w);
    w.random = test_seed();
    w.rig.options.settings.sync.mode = PL_SYNC_NEVER;
    close_rig(&w.rig, true);
    open_rig(&w.rig);
    for (int i = 0, steps = test_count(20000, 500000); i < steps; i++) {
        int step = below(&w, 100);

        if (step < 45) {
            write_at_random(&w);
        } else if (step < 92) {
            query_at_random(&w);
        } else if (step < 98 && pl_shard_wants_sync(w.rig.shard)) {
            sync_once(&w.rig, 0); /* of the oldest writes only */
            pl_shard_apply(w.rig.shard);
        } else {
            apply_all(&w);
            pass_ms(&w.rig, 2000);
            if (pl_shard_wants_checkpoint(w.rig.shard))
                checkpoint(&w.rig);
        }
    }
    finish(&w);
}

#define COLLECTION "the collection:"

static bool skips_to(struct pl_fronts *fronts, const char *start, const char *expected)
{
    struct pl_key key = { .len = (uint16_t)strlen(start) };

    memcpy(key.bytes, start, key.len);
    return pl_fronts_skip(fronts, pl_bytes(start, strlen(COLLECTION)), &key) ==
               (strcmp(start, expected) != 0) &&
           pl_bytes_equal(pl_key_view(&key), pl_str(expected));
}

static void a_check_for_cold_pages_skips_only_what_a_query_would_skip(void)
{
    struct pl_fronts fronts = { 0 };
    struct pl_front *front = pl_fronts_get(&fronts, pl_str(COLLECTION));
    struct pl_bytes first = pl_str(COLLECTION "m");

    CHECK(front != NULL && pl_front_enter(front, pl_str(COLLECTION "c")));
    pl_front_set_first(front, &first);
    CHECK(skips_to(&fronts, COLLECTION "c", COLLECTION "m") &&
          skips_to(&fronts, COLLECTION "d", COLLECTION "m"));
    CHECK(skips_to(&fronts, COLLECTION "b", COLLECTION "b") &&
          skips_to(&fronts, COLLECTION "n", COLLECTION "n"));
    CHECK(skips_to(&fronts, "the Collection:d", "the Collection:d"));
    pl_fronts_forget(&fronts);
}

int main(void)
{
    RUN(a_check_for_cold_pages_skips_only_what_a_query_would_skip);
    RUN(a_take_neither_walks_over_deletes_nor_sorts);
    RUN(losing_the_lead_forgets_the_fronts);
    RUN(random_queries_find_the_same_without_fronts);
    RUN(a_change_without_a_request_lowers_the_front);
    return test_summary();
}
