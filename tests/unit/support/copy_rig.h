/* SPDX-License-Identifier: MIT */
#ifndef PL_TESTS_UNIT_COPY_RIG_H
#define PL_TESTS_UNIT_COPY_RIG_H

#include "member_rig.h"

/** Node 1, which founds a cluster and leads, and node 2, which joins it. All messages between them arrive at once. */
struct pair {
    struct rig leader, newcomer;
    struct pl_snapshot *copied; /* of the leader's state */
    bool cut;                   /* nothing arrives */
    bool is_idle;               /* the leader has no clients */
    uint64_t answers, answer_bytes;
};

/* A row of items, and so many bytes each. */
static inline void put_items(struct rig *r, int from, int to, int bytes)
{
    char json[4096];

    for (int i = from; i < to; i++) {
        if (pl_shard_wants_prepare(r->shard))
            CHECK(pl_shard_run_prepare(r->shard, &r->why) == 0);
        snprintf(json, sizeof json, "{\"P\":\"%d\",\"F\":\"%0*d\"}", i, bytes, i);
        put(r, json);
    }
}

static inline void begin_pair(struct pair *pair, int items)
{
    *pair = (struct pair){ 0 };
    begin_member(&pair->leader);
    wait_for_lead(&pair->leader);
    CHECK(schema(&pair->leader, PL_OP_CREATE, "", things) == 0);
    put_items(&pair->leader, 0, items, 300);
    CHECK(pl_snapshot_open(pl_shard_state(pair->leader.shard), &pair->copied) == 0);
    start(&pair->newcomer);
    close_rig(&pair->newcomer, false);
    scratch_remove(pair->newcomer.path);
    pair->newcomer.options.joins = true;
    pair->newcomer.options.copy_page_bytes = 1000;
}

static inline void open_newcomer(struct pair *pair)
{
    CHECK_MSG(open_member(&pair->newcomer, 2) == 0, "%s", pair->newcomer.why.text);
}

/* Node 2 follows, without a vote. */
static inline void add_newcomer(struct pair *pair)
{
    const struct pl_members members = {
        .voters = { 1 }, .voter_count = 1, .learners = { 2 }, .learner_count = 1
    };

    CHECK(pl_shard_change_members(pair->leader.shard, &members));
}

static inline void carry_messages(struct pair *pair, struct rig *from, struct rig *to)
{
    for (struct pl_group_message *message = pl_shard_take_messages(from->shard), *next; message != NULL;
         message = next) {
        next = message->next;
        if (!pair->cut)
            CHECK(pl_shard_receive(to->shard, message) == 0);
        pl_group_message_free(message);
    }
}

/* What the leader answers when it is asked now: empty, if it is not, or cannot. */
static inline void answer_request(struct pair *pair, struct pl_buf *answer)
{
    struct pl_shard_stats before = pl_shard_stats(pair->leader.shard);
    struct pl_buf request = { 0 };

    if (pl_shard_ask_copy(pair->newcomer.shard, &request) == 1 && !pair->cut) {
        CHECK(pl_shard_read_copy(pair->copied, &before, pl_buf_view(&request), answer) == 0);
        if (pair->is_idle)
            pl_state_transfer_mark_idle(answer, pl_buf_view(&request));
        CHECK(pl_shard_complete_copy(pair->leader.shard, answer) == 0);
    }
    pl_buf_deinit(&request);
}

static inline void carry_copy(struct pair *pair)
{
    struct pl_buf answer = { 0 };

    answer_request(pair, &answer);
    if (answer.len > 0) {
        pair->answers++;
        pair->answer_bytes += answer.len;
        CHECK_MSG(pl_shard_take_copy(pair->newcomer.shard, 1, pl_buf_view(&answer), &pair->newcomer.why) == 0,
                  "%s", pair->newcomer.why.text);
    }
    pl_buf_deinit(&answer);
}

static inline void turn_pair(struct pair *pair)
{
    turn_node(&pair->leader);
    turn_node(&pair->newcomer);
    carry_messages(pair, &pair->leader, &pair->newcomer);
    carry_messages(pair, &pair->newcomer, &pair->leader);
    carry_copy(pair);
}

static inline bool is_whole(const struct pair *pair)
{
    return pl_shard_stats(pair->newcomer.shard).whole;
}

/* It has the same as the leader, and says so. */
static inline bool has_caught_up(const struct pair *pair)
{
    return is_whole(pair) && pl_shard_is_whole(pair->leader.shard, 2) &&
           pl_shard_stats(pair->newcomer.shard).applied_entry ==
               pl_shard_stats(pair->leader.shard).applied_entry;
}

static inline void catch_up(struct pair *pair, int turns)
{
    for (int i = 0; i < turns && !has_caught_up(pair); i++)
        turn_pair(pair);
    CHECK_MSG(has_caught_up(pair), "entry %llu, and the leader has %llu; %u %% copied",
              (unsigned long long)pl_shard_stats(pair->newcomer.shard).applied_entry,
              (unsigned long long)pl_shard_stats(pair->leader.shard).applied_entry,
              pl_shard_stats(pair->newcomer.shard).copied_percent);
}

static inline void end_pair(struct pair *pair)
{
    pl_snapshot_close(pair->copied);
    stop_node(&pair->newcomer, true);
    stop_node(&pair->leader, true);
    scratch_remove(pair->newcomer.path);
    scratch_remove(pair->leader.path);
}

#endif
