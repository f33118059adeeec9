/* SPDX-License-Identifier: MIT */
#include "storage/raft/entry.h"

#include "test.h"

static const struct pl_members joint = { .voters = { 1, 2, 3 },
                                         .voter_count = 3,
                                         .old_voters = { 1 },
                                         .old_voter_count = 1,
                                         .learners = { 65535, 4 },
                                         .learner_count = 2 };

static void members_come_back_as_they_were(void)
{
    uint8_t bytes[PL_MEMBERS_BYTES_MAX];
    struct pl_members out = { 0 };
    size_t len = pl_members_encode(&joint, bytes);

    CHECK(len == 3 + 2 * 6 && pl_members_decode(pl_bytes(bytes, len), &out));
    CHECK(memcmp(&out, &joint, sizeof out) == 0);
}

/* It would have two votes. */
static void a_node_stands_once_in_each_list(void)
{
    struct pl_members members = joint;
    uint8_t bytes[PL_MEMBERS_BYTES_MAX];
    struct pl_members out;

    CHECK(pl_members_valid(&members));
    members.voters[2] = members.voters[0];
    CHECK(!pl_members_valid(&members));
    CHECK(!pl_members_decode(pl_bytes(bytes, pl_members_encode(&members, bytes)), &out));
}

static void members_that_are_cut_short_or_unknown_are_none(void)
{
    uint8_t bytes[PL_MEMBERS_BYTES_MAX + 1] = { 0 };
    struct pl_members out;
    size_t len = pl_members_encode(&joint, bytes);

    for (size_t i = 0; i <= sizeof bytes; i++)
        CHECK(pl_members_decode(pl_bytes(bytes, i), &out) == (i == len));
    bytes[3] = 0; /* nodes have numbers from 1 on */
    CHECK(!pl_members_decode(pl_bytes(bytes, len), &out));
    for (int i = 0; i < 3; i++) {
        uint8_t many[3 + 2 * 256] = { 1 };

        memset(many + 3, 1, sizeof many - 3);
        many[i] = 255;
        CHECK(!pl_members_decode(pl_bytes(many, 3 + 2 * (size_t)(many[0] + many[1] + many[2])), &out));
    }
}

static struct pl_bytes end_of(enum pl_entry_type type, uint32_t change_count)
{
    static uint8_t payload[PL_ENTRY_PAYLOAD_MAX];
    struct pl_entry_end end = { .type = type, .change_count = change_count, .commit = 7, .members = joint };

    return pl_bytes(payload, pl_entry_end_encode(&end, payload));
}

static void an_entry_says_what_it_closes(void)
{
    struct pl_entry_end end;

    CHECK(pl_entry_end_decode(end_of(PL_ENTRY_BATCH, 3), &end));
    CHECK(end.type == PL_ENTRY_BATCH && end.change_count == 3 && end.commit == 7);
    CHECK(pl_entry_end_decode(end_of(PL_ENTRY_NOTHING, 0), &end) && end.type == PL_ENTRY_NOTHING);
    CHECK(pl_entry_end_decode(end_of(PL_ENTRY_MEMBERS, 0), &end) && end.members.voter_count == 3);
}

static void an_end_that_contradicts_itself_is_none(void)
{
    struct pl_entry_end end;

    CHECK(!pl_entry_end_decode(end_of(PL_ENTRY_BATCH, 0), &end));
    CHECK(!pl_entry_end_decode(end_of(PL_ENTRY_NOTHING, 1), &end));
    CHECK(!pl_entry_end_decode(end_of(PL_ENTRY_MEMBERS, 1), &end));
    CHECK(!pl_entry_end_decode(end_of((enum pl_entry_type)4, 0), &end));
    CHECK(!pl_entry_end_decode(pl_bytes("", 0), &end));
}

static void add(struct pl_buf *entry, uint8_t kind, uint64_t index, struct pl_bytes payload)
{
    struct pl_journal_record record = {
        .kind = kind, .partition = 9, .index = index, .term = 2, .payload = payload
    };

    pl_entry_add_record(entry, &record);
}

static struct pl_buf two_entries(void)
{
    struct pl_buf both = { 0 };

    add(&both, PL_JOURNAL_CHANGE, 70, pl_str("one"));
    add(&both, PL_JOURNAL_CHANGE, 71, pl_str("two"));
    add(&both, PL_JOURNAL_ENTRY, 5, end_of(PL_ENTRY_BATCH, 2));
    add(&both, PL_JOURNAL_ENTRY, 6, end_of(PL_ENTRY_NOTHING, 0));
    CHECK(pl_buf_status(&both) == 0);
    return both;
}

static void entries_are_taken_one_behind_the_other(void)
{
    struct pl_buf both = two_entries();
    struct pl_bytes rest = pl_buf_view(&both);
    struct pl_journal_record record;
    struct pl_entry_view entry;

    CHECK(pl_entry_take(&rest, 5, 2, &entry) == 0 && entry.end.change_count == 2);
    CHECK(pl_entry_take_record(&entry.bytes, &record) == 1);
    CHECK(record.kind == PL_JOURNAL_CHANGE && record.partition == 9 && record.index == 70 &&
          record.term == 2);
    CHECK(pl_bytes_equal(record.payload, pl_str("one")));
    CHECK(pl_entry_take(&rest, 6, 2, &entry) == 0 && entry.end.type == PL_ENTRY_NOTHING && rest.len == 0);
    CHECK(pl_entry_take_record(&rest, &record) == 0);
    pl_buf_deinit(&both);
}

static void entries_of_another_place_or_cut_short_are_corrupt(void)
{
    struct pl_buf both = two_entries(), few = { 0 };
    struct pl_bytes whole = pl_buf_view(&both), rest;
    struct pl_entry_view entry;
    size_t first;

    rest = whole;
    CHECK(pl_entry_take(&rest, 6, 2, &entry) == PL_ECORRUPT &&
          pl_entry_take(&rest, 5, 3, &entry) == PL_ECORRUPT);
    CHECK(rest.len == whole.len);
    CHECK(pl_entry_take(&rest, 5, 2, &entry) == 0);
    first = entry.bytes.len;
    for (size_t i = 0; i < first; i++) {
        rest = pl_bytes(whole.data, i);
        CHECK(pl_entry_take(&rest, 5, 2, &entry) == PL_ECORRUPT);
    }
    add(&few, PL_JOURNAL_CHANGE, 70, pl_str("one"));
    add(&few, PL_JOURNAL_ENTRY, 5, end_of(PL_ENTRY_BATCH, 2));
    rest = pl_buf_view(&few);
    CHECK(pl_entry_take(&rest, 5, 2, &entry) == PL_ECORRUPT); /* it closes more than there is */
    pl_buf_clear(&few);
    add(&few, PL_JOURNAL_VOTE, 1, pl_str(""));
    add(&few, PL_JOURNAL_ENTRY, 5, end_of(PL_ENTRY_NOTHING, 0));
    rest = pl_buf_view(&few);
    CHECK(pl_entry_take(&rest, 5, 2, &entry) == PL_ECORRUPT); /* votes do not travel */
    pl_buf_deinit(&few);
    pl_buf_deinit(&both);
}

int main(void)
{
    RUN(members_come_back_as_they_were);
    RUN(a_node_stands_once_in_each_list);
    RUN(members_that_are_cut_short_or_unknown_are_none);
    RUN(an_entry_says_what_it_closes);
    RUN(an_end_that_contradicts_itself_is_none);
    RUN(entries_are_taken_one_behind_the_other);
    RUN(entries_of_another_place_or_cut_short_are_corrupt);
    return test_summary();
}
