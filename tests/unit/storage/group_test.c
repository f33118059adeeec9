/* SPDX-License-Identifier: MIT */
/* A group's log as it is found at the start. What a group does later is tested with whole shards: member_test.c. */
#include "storage/raft/group.h"

#include "failing_allocation.h"
#include "journal_fixture.h"

enum { RECORDS = 8 };

static const struct pl_members alone = { .voters = { 1 }, .voter_count = 1 };

/* Every call has a payload of its own. */
static struct pl_bytes end_with(enum pl_entry_type type, uint32_t change_count, uint64_t commit)
{
    static uint8_t payloads[256][PL_ENTRY_PAYLOAD_MAX];
    static uint8_t next;
    uint8_t *payload = payloads[next++];
    struct pl_entry_end end = {
        .type = type, .change_count = change_count, .commit = commit, .members = alone
    };

    return pl_bytes(payload, pl_entry_end_encode(&end, payload));
}

static struct pl_bytes nothing(uint64_t commit)
{
    return end_with(PL_ENTRY_NOTHING, 0, commit);
}

static struct pl_bytes members_of_one(void)
{
    static uint8_t payload[PL_MEMBERS_BYTES_MAX];

    return pl_bytes(payload, pl_members_encode(&alone, payload));
}

static struct pl_group *new_group(void)
{
    struct pl_group_options options = { .node = 1, .random = pl_random_system() };
    struct pl_group *group = NULL;

    CHECK(pl_group_new(&options, &group) == 0);
    return group;
}

/* The first result that is not 0; `applied` is what the store says. */
static int read_all(struct pl_group *group, const struct pl_journal_record *records, struct pl_reason *why)
{
    int rc = 0;

    for (uint64_t i = 0; i < RECORDS && records[i].kind != 0 && rc == 0; i++) {
        struct pl_journal_record record = records[i];

        record.position = i * 100;
        rc = pl_group_read(group, &record, why);
    }
    return rc;
}

static void refuse(const struct pl_journal_record *records, struct pl_group_head applied,
                   const char *sentence)
{
    struct pl_group *group = new_group();
    struct pl_journal *journal = create();
    struct pl_reason why = { 0 };
    int rc = read_all(group, records, &why);

    if (rc == 0)
        rc = pl_group_start(group, journal, 0, &applied, &why);
    CHECK_MSG(rc == PL_ECORRUPT && strstr(why.text, sentence) != NULL, "%s: %s", sentence, why.text);
    CHECK_MSG(strstr(why.text, "Start this node with an empty directory") != NULL, "%s", why.text);
    pl_group_free(group);
    pl_journal_close(journal);
}

#define CHANGE           { .kind = PL_JOURNAL_CHANGE, .index = 1, .term = 1 }
#define ENTRY(i, t, end) { .kind = PL_JOURNAL_ENTRY, .index = i, .term = t, .payload = end }
#define BASE(i, t)       { .kind = PL_JOURNAL_BASE, .index = i, .term = t, .payload = members_of_one() }

static void records_that_contradict_each_other_are_refused(void)
{
    const struct {
        struct pl_journal_record records[RECORDS];
        const char *sentence;
    } cases[] = {
        { { BASE(0, 0), ENTRY(2, 1, nothing(0)) }, "position 100: entry 2 stands where 1 should" },
        { { BASE(0, 0), CHANGE, ENTRY(1, 1, end_with(PL_ENTRY_BATCH, 2, 0)) },
          "an entry of 2 changes closes 1" },
        { { CHANGE, CHANGE, ENTRY(1, 1, end_with(PL_ENTRY_BATCH, 1, 0)) }, "an entry of 1 changes closes 2" },
        { { BASE(4, 7), ENTRY(5, 6, nothing(0)) }, "an entry of term 6 follows one of 7" },
        { { BASE(4, 7), ENTRY(5, 7, nothing(6)) }, "entry 5 is the last, and 6 is committed" },
        { { BASE(4, 7), ENTRY(5, 7, pl_str("?")) }, "the end of entry 5 of term 7 cannot be read" },
        { { BASE(4, 7), { .kind = PL_JOURNAL_CUT, .index = 4 } },
          "entries from 4 on are given up, and those up to 4 were committed" },
        { { BASE(4, 7), { .kind = PL_JOURNAL_CUT, .index = 6 } },
          "entries from 6 on are given up, and there are none from 5" },
        { { { .kind = PL_JOURNAL_VOTE, .term = 3, .index = 1 }, { .kind = PL_JOURNAL_VOTE, .term = 2 } },
          "a vote in term 2 follows another in term 3" },
        { { { .kind = PL_JOURNAL_VOTE, .term = 3, .index = 1 },
            { .kind = PL_JOURNAL_VOTE, .term = 3, .index = 2 } },
          "a vote in term 3 follows another in term 3" },
        { { ENTRY(5, 7, nothing(0)), { .kind = PL_JOURNAL_VOTE, .term = 6 } },
          "a vote in term 6 follows an entry of term 7" },
        { { { .kind = PL_JOURNAL_VOTE, .term = 3, .payload = pl_str("?") } },
          "a vote in term 3 has 1 bytes that cannot be read" },
        { { { .kind = PL_JOURNAL_VOTE, .term = 3, .index = 70000 } },
          "the vote in term 3 is for node 70000, which cannot be" },
        { { ENTRY(0, 7, nothing(0)) }, "there is no entry 0 of term 7" },
        { { ENTRY(5, 0, nothing(0)) }, "there is no entry 5 of term 0" },
        { { ENTRY(5, 7, nothing(0)), BASE(0, 0) }, "the log begins after entry 0, and had come to 5" },
        { { ENTRY(5, 7, nothing(4)), BASE(4, 7) }, "the log begins after entry 4, and had come to 5" },
        { { ENTRY(5, 7, nothing(0)), { .kind = PL_JOURNAL_BASE } },
          "the log begins after entry 0, and had come to 5" },
        { { { .kind = PL_JOURNAL_BASE, .index = 4, .term = 7 } },
          "the log begins after entry 4 of term 7 with no members" },
    };

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
        refuse(cases[i].records, (struct pl_group_head){ .known = false }, cases[i].sentence);
}

static void a_store_that_contradicts_the_log_is_refused(void)
{
    const struct pl_journal_record records[RECORDS] = { ENTRY(5, 7, nothing(0)), ENTRY(6, 7, nothing(0)) };
    const struct pl_journal_record half[RECORDS] = { CHANGE, ENTRY(5, 7, end_with(PL_ENTRY_BATCH, 2, 0)) };
    const struct pl_journal_record base[RECORDS] = { BASE(4, 7), ENTRY(5, 7, nothing(4)) };
    const struct pl_journal_record vote[RECORDS] = { { .kind = PL_JOURNAL_VOTE, .term = 3, .index = 1 } };
    const struct pl_group_head unknown = { .known = false };
    struct pl_group_head head = { .known = true, .term = 7, .members = alone };

    refuse(records, unknown, "the store does not say which of its entries it holds");
    refuse(vote, unknown, "the store does not say which of its entries it holds");
    head.index = 7;
    refuse(records, head,
           "has answered for entry 7 of its cluster's log, and its journal ends before entry 7");
    head.index = 3;
    refuse(records, head, "holds the cluster's log up to entry 3, and the journal begins with entry 5");
    head.index = 4;
    refuse(half, head, "holds the cluster's log up to entry 4, and the journal begins within entry 5");
    head.index = 5;
    head.term = 6;
    refuse(records, head, "the store holds entry 5 of term 6, and the journal has it of term 7");
    head.index = 4;
    refuse(base, head, "the store holds entry 4 of term 6, and the journal has it of term 7");
    head.term = 8;
    refuse(records, head, "the store holds entry 4 of term 8, and in the journal one of term 7 follows");
}

/* A crash came between the record that begins the log anew and the first checkpoint of what was copied. */
static void a_log_that_begins_with_a_copy_lacks_its_state_until_the_store_has_it(void)
{
    const struct pl_journal_record records[RECORDS] = { ENTRY(5, 7, nothing(4)), BASE(9, 8),
                                                        ENTRY(10, 8, nothing(9)) };
    const uint64_t stored[] = { 0, 4, 9, 10 };

    for (size_t i = 0; i < sizeof stored / sizeof stored[0]; i++) {
        struct pl_group_head head = {
            .known = stored[i] > 0, .index = stored[i], .term = 8, .members = alone
        };
        struct pl_group *group = new_group();
        struct pl_journal *journal = create();

        CHECK(read_all(group, records, NULL) == 0 && pl_group_start(group, journal, 0, &head, NULL) == 0);
        CHECK(pl_group_lacks_state(group) == (stored[i] < 9));
        CHECK(head.index == (stored[i] < 9 ? 9 : stored[i]) && pl_group_last(group) == 10);
        pl_group_free(group);
        pl_journal_close(journal);
    }
}

static struct pl_bytes promised(uint64_t index)
{
    static char payload[PL_VOTE_PAYLOAD_MAX];

    pl_put_le64(payload, index);
    return pl_bytes(payload, sizeof payload);
}

/* Does it vote for a node whose log ends with this entry? */
static bool votes_for(struct pl_group *group, struct pl_journal *journal, uint64_t index, uint64_t index_term)
{
    static uint64_t term = 100;
    struct pl_group_message vote = { .consensus = { .kind = PL_CONSENSUS_VOTE,
                                                    .from = 2,
                                                    .to = 1,
                                                    .term = ++term,
                                                    .index = index,
                                                    .index_term = index_term } };
    struct pl_group_message *reply;
    bool granted;

    CHECK(pl_group_receive(group, UINT64_C(1000000000), &vote) == 0);
    flush(journal);
    reply = pl_group_take_messages(group);
    CHECK(reply != NULL && reply->next == NULL && reply->consensus.kind == PL_CONSENSUS_VOTE_REPLY);
    granted = reply->consensus.granted;
    pl_group_message_free(reply);
    return granted;
}

/* It has answered for all up to `least`, and for nothing that came while it copied. */
static void a_copy_that_goes_on_remembers_what_was_promised_before_it_and_no_more(void)
{
    const struct {
        struct pl_journal_record records[RECORDS];
        uint64_t least;
    } cases[] = {
        { { BASE(4, 7), ENTRY(5, 7, nothing(4)), ENTRY(6, 7, nothing(4)) }, 4 },
        { { ENTRY(4, 7, nothing(4)),
            ENTRY(5, 7, nothing(4)),
            ENTRY(6, 7, nothing(4)),
            { .kind = PL_JOURNAL_VOTE, .term = 7, .payload = promised(5) },
            ENTRY(7, 7, nothing(4)) },
          5 },
        { { ENTRY(4, 7, nothing(4)),
            ENTRY(5, 7, nothing(4)),
            { .kind = PL_JOURNAL_VOTE, .term = 7, .payload = promised(5) },
            { .kind = PL_JOURNAL_CUT, .index = 5 },
            ENTRY(5, 7, nothing(4)) },
          4 },
        { { ENTRY(4, 7, nothing(4)), { .kind = PL_JOURNAL_VOTE, .term = 7 }, ENTRY(5, 7, nothing(4)) }, 5 },
    };

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct pl_group_head head = { .known = true, .index = 4, .term = 7, .members = alone };
        struct pl_group *group = new_group();
        struct pl_journal *journal = create();

        CHECK(read_all(group, cases[i].records, NULL) == 0);
        CHECK(pl_group_start(group, journal, 0, &head, NULL) == 0);
        pl_group_resume_copying(group);
        CHECK(!votes_for(group, journal, cases[i].least - 1, 7));
        CHECK_MSG(votes_for(group, journal, cases[i].least, 7), "case %zu", i);
        pl_group_free(group);
        pl_journal_close(journal);
    }
}

/* In what is left of a batch, an entry about members may stand. */
static void a_log_goes_on_from_the_first_entry_that_is_whole(void)
{
    const struct pl_journal_record records[RECORDS] = {
        CHANGE, ENTRY(5, 7, end_with(PL_ENTRY_MEMBERS, 0, 4)),
        CHANGE, ENTRY(6, 7, end_with(PL_ENTRY_BATCH, 4, 4)),
        CHANGE, ENTRY(7, 7, end_with(PL_ENTRY_BATCH, 1, 5)),
    };
    struct pl_group_head head = { .known = true, .index = 6, .term = 7, .members = alone };
    struct pl_group *group = new_group();
    struct pl_journal *journal = create();
    struct pl_bytes bytes;

    CHECK(read_all(group, records, NULL) == 0 && pl_group_start(group, journal, 0, &head, NULL) == 0);
    CHECK(pl_group_last(group) == 7 && pl_group_applicable(group) == 6 && pl_group_is_alone(group));
    CHECK(pl_group_entry(group, 6, &bytes, NULL) == PL_ENOTFOUND);
    CHECK(pl_group_position(group, 6) == 400);
    pl_group_free(group);
    pl_journal_close(journal);
}

static void a_journal_may_begin_among_entries_that_were_given_up(void)
{
    const struct pl_journal_record records[RECORDS] = { ENTRY(66, 2, nothing(63)),
                                                        { .kind = PL_JOURNAL_CUT, .index = 64 },
                                                        ENTRY(64, 3, nothing(63)) };
    struct pl_group_head head = { .known = true, .index = 63, .term = 2, .members = alone };
    struct pl_group *group = new_group();
    struct pl_journal *journal = create();

    CHECK(read_all(group, records, NULL) == 0 && pl_group_start(group, journal, 0, &head, NULL) == 0);
    CHECK(pl_group_last(group) == 64 && pl_group_term_of(group, 64) == 3);
    pl_group_free(group);
    pl_journal_close(journal);
}

static void starting_without_memory_fails_and_nothing_leaks(void)
{
    const struct pl_journal_record records[RECORDS] = {
        BASE(0, 0),
        ENTRY(1, 1, end_with(PL_ENTRY_MEMBERS, 0, 0)),
        CHANGE,
        ENTRY(2, 1, end_with(PL_ENTRY_BATCH, 1, 1)),
    };

    for (long n = 0; allocation_failing(n, true); n++) {
        struct pl_group_options options = { .node = 1, .random = pl_random_system() };
        struct pl_group_head head = { .known = false };
        struct pl_group *group = NULL;
        int rc = pl_group_new(&options, &group);

        if (rc == 0)
            rc = read_all(group, records, NULL);
        if (rc == 0)
            rc = pl_group_start(group, NULL, 0, &head, NULL);
        CHECK(rc == (allocation_failed() ? PL_ENOMEM : 0));
        pl_group_free(group);
    }
}

int main(void)
{
    dir = scratch_dir_make();
    RUN(records_that_contradict_each_other_are_refused);
    RUN(a_store_that_contradicts_the_log_is_refused);
    RUN(a_log_that_begins_with_a_copy_lacks_its_state_until_the_store_has_it);
    RUN(a_copy_that_goes_on_remembers_what_was_promised_before_it_and_no_more);
    RUN(a_log_goes_on_from_the_first_entry_that_is_whole);
    RUN(a_journal_may_begin_among_entries_that_were_given_up);
    RUN(starting_without_memory_fails_and_nothing_leaks);
    scratch_dir_remove(&dir);
    return test_summary();
}
