/* SPDX-License-Identifier: MIT */
/*
 * Journals of random records, each of which is sound for itself. A member either starts with them and goes on, or refuses
 * them with a sentence that says what is wrong and what to do.
 */
#include "member_rig.h"

#include "engine/records/change.h"

enum { ROUNDS = 300, RECORDS_MAX = 12, PARTITIONS = 4, DEVIATES = 20 };

static uint64_t seed, random_state;
static uint64_t started, refused;

static uint64_t draw(uint64_t n)
{
    return test_random(&random_state) % n;
}

/* What the next record would say if all were well. */
struct expected {
    uint64_t index, term, commit;
    uint64_t changes[PARTITIONS];
    uint32_t open_count;
    bool has_log; /* changes before it are a one-node database's, whose damage has sentences of its own */
};

static int note(void *arg, const struct pl_journal_record *record)
{
    struct expected *expected = arg;
    struct pl_entry_end end;

    if (record->kind == PL_JOURNAL_CHANGE && record->partition < PARTITIONS) {
        expected->changes[record->partition] = record->index;
        expected->open_count++;
    }
    if (record->kind == PL_JOURNAL_CUT || record->kind == PL_JOURNAL_BASE || record->kind == PL_JOURNAL_ENTRY)
        expected->index = record->index + (record->kind != PL_JOURNAL_CUT);
    if (record->kind == PL_JOURNAL_ENTRY && pl_entry_end_decode(record->payload, &end)) {
        expected->commit = end.commit;
        if (end.type != PL_ENTRY_BATCH)
            return 0;
    }
    if (record->kind >= PL_JOURNAL_ENTRY && record->kind != PL_JOURNAL_VOTE) {
        expected->open_count = 0;
        expected->has_log = true;
    }
    if (record->kind >= PL_JOURNAL_ENTRY && record->term > expected->term)
        expected->term = record->term;
    return 0;
}

static uint64_t about(uint64_t value)
{
    return draw(DEVIATES) == 0 ? draw(10) : value;
}

static struct pl_members some_members(void)
{
    struct pl_members members = { .voters = { 1 }, .voter_count = 1 };

    if (draw(3) == 0) {
        members.voter_count = (uint8_t)(1 + draw(3));
        for (uint8_t i = 0; i < members.voter_count; i++)
            members.voters[i] = (uint16_t)about(i + 1);
    }
    if (draw(4) == 0)
        members.old_voters[members.old_voter_count++] = (uint16_t)(1 + draw(4));
    return members;
}

static struct pl_bytes a_change(uint8_t *payload)
{
    struct pl_buf change = { 0 };
    struct pl_bytes made;

    pl_change_put(&change, pl_str("\1\1\1nothing that anybody reads"), pl_str("?"));
    memcpy(payload, change.data, change.len);
    made = pl_bytes(payload, change.len);
    pl_buf_deinit(&change);
    return made;
}

static struct pl_bytes an_end(const struct expected *expected, uint8_t *payload)
{
    struct pl_entry_end end = { .type = PL_ENTRY_BATCH,
                                .change_count = (uint32_t)about(expected->open_count),
                                .commit = about(expected->commit + draw(2)),
                                .members = some_members() };

    if (end.change_count == 0)
        end.type = draw(3) == 0 ? PL_ENTRY_MEMBERS : PL_ENTRY_NOTHING;
    return pl_bytes(payload, pl_entry_end_encode(&end, payload));
}

static struct pl_journal_record draw_record(const struct expected *expected, uint8_t *payload)
{
    static const uint8_t kinds[] = {
        PL_JOURNAL_CHANGE, PL_JOURNAL_CHANGE, PL_JOURNAL_ENTRY, PL_JOURNAL_ENTRY,
        PL_JOURNAL_ENTRY,  PL_JOURNAL_VOTE,   PL_JOURNAL_CUT,   PL_JOURNAL_BASE
    };
    struct pl_journal_record record = { .kind = kinds[draw(sizeof kinds)],
                                        .index = about(expected->index),
                                        .term = about(expected->term + (draw(4) == 0)) };
    struct pl_members members = some_members();

    switch (record.kind) {
    case PL_JOURNAL_CHANGE:
        record.partition = (uint16_t)draw(PARTITIONS);
        record.index = expected->changes[record.partition] + 1;
        if (expected->has_log && draw(DEVIATES) == 0)
            record.index = record.partition = (uint16_t)draw(10);
        record.payload = a_change(payload);
        break;
    case PL_JOURNAL_ENTRY:
        record.payload = an_end(expected, payload);
        break;
    case PL_JOURNAL_VOTE:
        record.index = about(draw(3));
        break;
    case PL_JOURNAL_CUT:
        record.index -= record.index > 0 ? draw(2) : 0;
        break;
    default:
        record.payload = pl_bytes(payload, pl_members_encode(&members, payload));
    }
    return record;
}

static void append_random_records(struct rig *r)
{
    struct pl_journal_options options = { .disk = &r->disk, .random = pl_random_system() };
    struct pl_journal_record records[RECORDS_MAX];
    uint8_t payloads[RECORDS_MAX][256];
    struct expected expected = { .index = 1, .term = 1 };
    size_t count = 1 + draw(RECORDS_MAX);

    CHECK(pl_journal_verify(options.disk, scratch_path(r->path, "journal/0"), note, &expected,
                            &(struct pl_journal_extent){ 0 }, &r->why) == 0);
    for (size_t i = 0; i < count; i++) {
        records[i] = draw_record(&expected, payloads[i]);
        note(&expected, &records[i]);
    }
    append_records(r, records, count);
}

/* ---- what becomes of them --------------------------------------------------------------------------- */

static void check_sentence(int rc, const char *sentence)
{
    CHECK_MSG(rc == PL_ECORRUPT, "PL_SEED=%llu: %s: %s", (unsigned long long)seed, pl_error_name(rc),
              sentence);
    CHECK_MSG(strstr(sentence, "Start this node with an empty directory") != NULL, "PL_SEED=%llu: %s",
              (unsigned long long)seed, sentence);
}

/* Others never answer here. Alone it leads, and then it writes. */
static void go_on(struct rig *r)
{
    struct pl_operation op;
    const char *sentence;

    for (int i = 0; i < 80 && pl_shard_failed(r->shard, NULL) == 0; i++) {
        pass_ms(r, 10);
        run_until_idle(r);
        for (struct pl_group_message *message = pl_shard_take_messages(r->shard), *next; message != NULL;
             message = next) {
            next = message->next;
            pl_group_message_free(message);
        }
    }
    if (pl_shard_failed(r->shard, &sentence) != 0) {
        check_sentence(pl_shard_failed(r->shard, NULL), sentence);
        return;
    }
    started++;
    if (!pl_shard_stats(r->shard).leads || r->tables == NULL ||
        pl_tables_find(r->tables, pl_str("Things")) == NULL)
        return;
    prepare_put(r, &op, "{\"P\":\"b\",\"V\":1}");
    pl_shard_submit(r->shard, &op);
    run_until_idle(r);
    CHECK_MSG(pl_shard_take(r->shard) == &op && op.reply.rc == 0, "PL_SEED=%llu: %s",
              (unsigned long long)seed, pl_reply_sentence(&op.reply));
    pl_operation_deinit(&op);
}

static void try_again(struct rig *r)
{
    for (int i = 0; i < 2; i++) {
        int rc = open_member(r, 1);

        if (rc != 0) {
            check_sentence(rc, r->why.text);
            refused += i == 0;
            return;
        }
        go_on(r);
        close_rig(r, draw(2) == 0);
    }
}

static void any_journal_starts_or_is_refused_with_a_sentence(void)
{
    const char *rounds = getenv("PL_ROUNDS");
    char origins[3][PATH_MAX];
    struct rig r;

    /* A one-node database; a member that was killed; one that ended in peace. */
    for (int i = 0; i < 3; i++) {
        if (i == 0)
            start(&r);
        else
            make_log(&r);
        close_rig(&r, i == 2);
        snprintf(origins[i], PATH_MAX, "%s", r.path);
    }
    seed = test_seed();
    for (int i = rounds == NULL ? ROUNDS : atoi(rounds); i > 0; i--, seed++) {
        random_state = seed * UINT64_C(0x9E3779B97F4A7C15);
        snprintf(r.path, PATH_MAX, "%s", scratch_fresh("tried"));
        scratch_copy(origins[draw(3)], r.path);
        append_random_records(&r);
        try_again(&r);
    }
    printf("%llu started, %llu were refused\n", (unsigned long long)started, (unsigned long long)refused);
    CHECK(rounds != NULL || (started > 30 && refused > 30));
}

int main(void)
{
    RUN(any_journal_starts_or_is_refused_with_a_sentence);
    return test_summary();
}
