/* SPDX-License-Identifier: MIT */
#include "storage/raft/message.h"

#include "failing_allocation.h"

static const struct pl_members members = {
    .voters = { 1, 2, 3 }, .voter_count = 3, .learners = { 9 }, .learner_count = 1
};

/* One of each kind, as the consensus makes them. */
static const struct pl_consensus_message messages[] = {
    { .kind = PL_CONSENSUS_VOTE,
      .from = 1,
      .to = 2,
      .term = 8,
      .index = 70,
      .index_term = 7,
      .trial = true,
      .transfer = true },
    { .kind = PL_CONSENSUS_VOTE_REPLY, .from = 2, .to = 1, .term = 8, .trial = true, .granted = true },
    { .kind = PL_CONSENSUS_APPEND,
      .from = 1,
      .to = 65535,
      .term = 8,
      .index = 70,
      .index_term = 7,
      .last = 70,
      .entry_term = 7,
      .commit = 69,
      .clock_ns = UINT64_MAX },
    { .kind = PL_CONSENSUS_APPEND,
      .from = 1,
      .to = 2,
      .term = 8,
      .index = 70,
      .index_term = 7,
      .last = 72,
      .entry_term = 8,
      .commit = 69,
      .clock_ns = 5,
      .has_members = true,
      .members = members },
    { .kind = PL_CONSENSUS_APPEND_REPLY,
      .from = 2,
      .to = 1,
      .term = 8,
      .index = 72,
      .stored = 71,
      .clock_ns = 5,
      .granted = true,
      .copying = true },
    { .kind = PL_CONSENSUS_STAND, .from = 1, .to = 2, .term = 8 },
    { .kind = PL_CONSENSUS_COPY,
      .from = 1,
      .to = 2,
      .term = 8,
      .index = 60,
      .index_term = 6,
      .has_members = true,
      .members = members },
};
enum { MESSAGES = sizeof messages / sizeof messages[0] };

static bool has_entries(const struct pl_consensus_message *message)
{
    return message->kind == PL_CONSENSUS_APPEND && message->last > message->index;
}

static struct pl_buf encoded(const struct pl_consensus_message *consensus, const char *entries)
{
    struct pl_group_message message = { .consensus = *consensus };
    struct pl_buf out = { 0 };

    pl_buf_append_bytes(&message.entries, pl_str(entries));
    pl_group_message_encode(&message, &out);
    CHECK(pl_buf_status(&out) == 0);
    pl_buf_deinit(&message.entries);
    return out;
}

static void check_equal(const struct pl_consensus_message *a, const struct pl_consensus_message *b)
{
    CHECK(a->kind == b->kind && a->from == b->from && a->to == b->to && a->term == b->term);
    CHECK(a->index == b->index && a->index_term == b->index_term && a->last == b->last);
    CHECK(a->entry_term == b->entry_term && a->commit == b->commit && a->stored == b->stored);
    CHECK(a->clock_ns == b->clock_ns && a->trial == b->trial && a->transfer == b->transfer);
    CHECK(a->granted == b->granted && a->has_members == b->has_members && a->copying == b->copying);
    CHECK(memcmp(&a->members, &b->members, sizeof a->members) == 0);
}

static void messages_come_back_as_they_were(void)
{
    for (int i = 0; i < MESSAGES; i++) {
        const char *entries = has_entries(&messages[i]) ? "whatever they say" : "";
        struct pl_buf bytes = encoded(&messages[i], entries);
        struct pl_group_message *got = NULL;

        CHECK(pl_group_message_decode(pl_buf_view(&bytes), &got, NULL) == 0);
        check_equal(&got->consensus, &messages[i]);
        CHECK(pl_bytes_equal(pl_buf_view(&got->entries), pl_str(entries)) && got->next == NULL);
        pl_group_message_free(got);
        pl_buf_deinit(&bytes);
    }
}

static void check_refused(struct pl_bytes bytes, const char *sentence)
{
    struct pl_group_message *got = NULL;
    struct pl_reason why = { { 0 } };

    CHECK(pl_group_message_decode(bytes, &got, &why) == PL_ESYNTAX && got == NULL);
    CHECK_MSG(strstr(why.text, sentence) != NULL, "%s", why.text);
}

/* The message with one number changed. */
static void check_changed(int message, size_t at, uint8_t to, const char *sentence)
{
    struct pl_buf bytes = encoded(&messages[message], has_entries(&messages[message]) ? "entries" : "");

    bytes.data[at] = (char)to;
    check_refused(pl_buf_view(&bytes), sentence);
    pl_buf_deinit(&bytes);
}

static void what_no_member_says_is_refused(void)
{
    struct pl_buf bytes = encoded(&messages[2], "entries");

    check_refused(pl_buf_view(&bytes), "does not have the entries"); /* a heartbeat has none */
    pl_buf_deinit(&bytes);
    bytes = encoded(&messages[3], "");
    check_refused(pl_buf_view(&bytes), "does not have the entries");
    for (size_t len = 0; len < bytes.len; len++)
        check_refused(pl_bytes(bytes.data, len), "is cut short");
    pl_buf_deinit(&bytes);

    check_changed(0, 0, 6, "no known kind");
    check_changed(0, 1, 16, "says what its kind does not");
    check_changed(0, 1, 4, "says what its kind does not"); /* a request that is granted */
    check_changed(5, 1, 8, "says what its kind does not"); /* members, with the order to stand */
    check_changed(0, 2, 0, "from one node to another");
    check_changed(0, 4, 1, "from one node to another");
    check_changed(6, 1, 0, "names no members");
    check_changed(3, 16, 200, "contradict each other"); /* entries that end before they begin */
    check_changed(3, 24, 200, "contradict each other"); /* older than the one before them */
    check_changed(3, 40, 200, "contradict each other"); /* of a later term than the leader's */
    check_changed(3, 72, 0, "members that cannot be");
    check_changed(5, 6, 1, "is cut short");
    check_changed(3, 6, 10, "members that cannot be");
}

static void without_memory_there_is_no_message(void)
{
    struct pl_buf bytes = encoded(&messages[3], "entries");
    long n;

    for (n = 0; allocation_failing(n, false); n++) {
        struct pl_group_message *got = NULL;
        int rc = pl_group_message_decode(pl_buf_view(&bytes), &got, NULL);

        CHECK(rc == (allocation_failed() ? PL_ENOMEM : 0) && (got == NULL) == (rc != 0));
        pl_group_message_free(got);
    }
    CHECK(n == 3);
    pl_buf_deinit(&bytes);
}

int main(void)
{
    RUN(messages_come_back_as_they_were);
    RUN(what_no_member_says_is_refused);
    RUN(without_memory_there_is_no_message);
    return test_summary();
}
