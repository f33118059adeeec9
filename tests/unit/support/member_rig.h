/* SPDX-License-Identifier: MIT */
#ifndef PL_TESTS_UNIT_MEMBER_RIG_H
#define PL_TESTS_UNIT_MEMBER_RIG_H

#include "storage/raft/entry.h"

#include "shard_rig.h"

/** A shard that is a member of a cluster: node 1, and alone unless `options.founders` say otherwise. */

static const char *const things = "{\"table\":\"Things\",\"partition_key\":\"P:S\"}";

/* A shard that is node 1 of a cluster, alone. */
static inline int open_member(struct rig *r, uint16_t node)
{
    struct pl_datadir_options dir = {
        .partition_count = 4, .random = pl_random_system(), .node = node, .found = true
    };
    int rc = pl_datadir_open(&r->disk, r->path, &dir, &r->dir, &r->why);

    if (rc != 0)
        return rc;
    r->options.dir = r->dir;
    rc = pl_shard_open(&r->options, &r->shard, &r->why);
    if (rc != 0) {
        pl_datadir_close(r->dir);
        return rc;
    }
    take_tables(r);
    return 0;
}

static inline void begin_member(struct rig *r)
{
    start(r);
    close_rig(r, true);
    CHECK_MSG(open_member(r, 1) == 0, "%s", r->why.text);
}

/* A leader of 0.6.0 may count on a node for a while after its start, so even a node that is alone waits before it leads. */
static inline void wait_for_lead(struct rig *r)
{
    for (int i = 0; i < 100 && !pl_shard_stats(r->shard).leads; i++) {
        pass_ms(r, 10);
        run_until_idle(r);
    }
    CHECK(pl_shard_stats(r->shard).leads);
}

/* As whoever drives it does, once. */
static inline void turn_node(struct rig *r)
{
    pass_ms(r, 10);
    pl_shard_turn(r->shard);
    if (pl_shard_wants_sync(r->shard))
        sync_once(r, 0);
    if (pl_shard_wants_checkpoint(r->shard))
        pl_shard_end_checkpoint(r->shard, pl_shard_run_checkpoint(r->shard, &r->why), &r->why);
    if (pl_shard_wants_prepare(r->shard))
        (void)pl_shard_run_prepare(r->shard, &r->why);
    pl_shard_apply(r->shard);
    take_tables(r);
}

/* A worker ends what it does before its node is closed. */
static inline void stop_node(struct rig *r, bool clean)
{
    while (pl_shard_wants_sync(r->shard))
        sync_once(r, 0);
    close_rig(r, clean);
}

static inline void reopen(struct rig *r, bool clean)
{
    close_rig(r, clean);
    CHECK_MSG(open_member(r, 1) == 0, "%s", r->why.text);
}

/* To a journal that is closed. */
static inline void append_records(struct rig *r, const struct pl_journal_record *records, size_t count)
{
    struct pl_journal_options options = { .disk = &r->disk, .random = pl_random_system() };
    struct pl_journal *journal;
    uint64_t at;

    CHECK(pl_journal_open(scratch_path(r->path, "journal/0"), &options, NULL, NULL, &journal, &r->why) == 0);
    for (size_t i = 0; i < count; i++)
        CHECK(pl_journal_append(journal, &records[i], PL_JOURNAL_GROW, NULL, &r->why) == 0);
    CHECK(pl_journal_seal(journal, true, &at));
    pl_journal_end_sync(journal, pl_journal_run_sync(journal, &r->why));
    pl_journal_close(journal);
}

/* Entries: 1 nothing, 2 the table, 3 the item; then a restart, and 4 nothing. */
static inline void make_log(struct rig *r)
{
    begin_member(r);
    wait_for_lead(r);
    CHECK(schema(r, PL_OP_CREATE, "", things) == 0);
    put(r, "{\"P\":\"a\",\"V\":1}");
    reopen(r, false);
    wait_for_lead(r);
    CHECK(pl_shard_stats(r->shard).applied_entry == 4);
}

/* ---- one of three: the test plays the others ---------------------------------------------------------- */

static inline void begin_one_of_three(struct rig *r)
{
    start(r);
    close_rig(r, true);
    r->options.founders = (struct pl_members){ .voters = { 1, 2, 3 }, .voter_count = 3 };
    CHECK_MSG(open_member(r, 1) == 0, "%s", r->why.text);
}

/* The newest message of this kind to node 2; all others are lost. NULL: there is none. */
static inline struct pl_group_message *sent(struct rig *r, enum pl_consensus_kind kind)
{
    struct pl_group_message *newest = NULL;

    for (struct pl_group_message *message = pl_shard_take_messages(r->shard), *next; message != NULL;
         message = next) {
        next = message->next;
        if (message->consensus.kind == kind && message->consensus.to == 2) {
            pl_group_message_free(newest);
            newest = message;
        } else {
            pl_group_message_free(message);
        }
    }
    return newest;
}

static inline void say(struct rig *r, uint16_t from, struct pl_consensus_message head,
                       struct pl_bytes entries)
{
    struct pl_group_message message = { .consensus = head };

    message.consensus.from = from;
    message.consensus.to = 1;
    pl_buf_append_bytes(&message.entries, entries);
    CHECK(pl_shard_receive(r->shard, &message) == 0);
    pl_buf_deinit(&message.entries);
    run_until_idle(r);
}

static inline void vote_for_it(struct rig *r)
{
    struct pl_group_message *asked = sent(r, PL_CONSENSUS_VOTE);

    if (asked == NULL)
        return;
    say(r, 2,
        (struct pl_consensus_message){ .kind = PL_CONSENSUS_VOTE_REPLY,
                                       .term = asked->consensus.term,
                                       .trial = asked->consensus.trial,
                                       .granted = true },
        pl_str(""));
    pl_group_message_free(asked);
}

/* Node 2 has on disk what it was sent. False: nothing was. */
static inline bool follow(struct rig *r)
{
    struct pl_group_message *told = sent(r, PL_CONSENSUS_APPEND);

    if (told == NULL)
        return false;
    say(r, 2,
        (struct pl_consensus_message){ .kind = PL_CONSENSUS_APPEND_REPLY,
                                       .term = told->consensus.term,
                                       .index = told->consensus.index,
                                       .stored = told->consensus.last,
                                       .clock_ns = told->consensus.clock_ns,
                                       .granted = true },
        pl_str(""));
    pl_group_message_free(told);
    return true;
}

static inline void elect_within(struct rig *r, int turns)
{
    for (int i = 0; i < turns && !pl_shard_stats(r->shard).leads; i++) {
        pass_ms(r, 10);
        run_until_idle(r);
        vote_for_it(r);
        vote_for_it(r);
        while (follow(r))
            ;
    }
    CHECK(pl_shard_stats(r->shard).leads);
}

static inline void elect(struct rig *r)
{
    elect_within(r, 200);
}

static inline int answer_to(struct rig *r, struct pl_operation *op)
{
    pl_shard_submit(r->shard, op);
    run_until_idle(r);
    while (follow(r))
        ;
    CHECK(pl_shard_take(r->shard) == op);
    return op->reply.rc;
}

static inline struct pl_bytes nothing_at(struct pl_buf *entry, uint64_t index, uint64_t term)
{
    struct pl_entry_end end = { .type = PL_ENTRY_NOTHING };
    struct pl_journal_record record = { .kind = PL_JOURNAL_ENTRY, .index = index, .term = term };
    uint8_t payload[PL_ENTRY_PAYLOAD_MAX];

    record.payload = pl_bytes(payload, pl_entry_end_encode(&end, payload));
    pl_buf_clear(entry);
    pl_entry_add_record(entry, &record);
    return pl_buf_view(entry);
}

#endif
