/* SPDX-License-Identifier: MIT */
#include "storage/raft/entries.h"

#include "failing_allocation.h"
#include "journal_fixture.h"

/* A log whose entry 1 is a batch of two changes, entry 2 one about members that came while entry 3 gathered. */
static struct pl_journal *journal;
static struct pl_entries entries;

static struct pl_entry append(uint8_t kind, uint64_t index, struct pl_bytes payload)
{
    struct pl_journal_record record = {
        .kind = kind, .partition = 1, .index = index, .term = 1, .payload = payload
    };
    struct pl_entry at = { .term = 1 };

    CHECK(pl_journal_append(journal, &record, PL_JOURNAL_SHRINK, &at.begin, NULL) == 0);
    at.end = pl_journal_end(journal);
    return at;
}

static struct pl_bytes end_of(enum pl_entry_type type, uint32_t change_count)
{
    static uint8_t payload[PL_ENTRY_PAYLOAD_MAX];
    struct pl_entry_end end = { .type = type,
                                .change_count = change_count,
                                .members = { .voters = { 1 }, .voter_count = 1 } };

    return pl_bytes(payload, pl_entry_end_encode(&end, payload));
}

static void add(uint64_t begin, struct pl_entry end)
{
    end.begin = begin;
    CHECK(pl_entries_reserve(&entries, 1) == 0);
    pl_entries_add(&entries, &end);
}

static void make_log(void)
{
    uint64_t first;

    journal = create();
    entries = (struct pl_entries){ .first = 1 };
    first = append(PL_JOURNAL_CHANGE, 1, pl_str("a")).begin;
    append(PL_JOURNAL_CHANGE, 2, pl_str("b"));
    add(first, append(PL_JOURNAL_ENTRY, 1, end_of(PL_ENTRY_BATCH, 2)));
    append(PL_JOURNAL_VOTE, 1, pl_str(""));
    first = append(PL_JOURNAL_CHANGE, 3, pl_str("c")).begin;
    add(first, append(PL_JOURNAL_ENTRY, 2, end_of(PL_ENTRY_MEMBERS, 0)));
    append(PL_JOURNAL_CHANGE, 4, pl_str("d"));
    add(first, append(PL_JOURNAL_ENTRY, 3, end_of(PL_ENTRY_BATCH, 2)));
}

static void close_log(void)
{
    pl_entries_deinit(&entries);
    pl_journal_close(journal);
}

static int read_entry(uint64_t index, struct pl_entry_view *out)
{
    struct pl_bytes bytes;
    int rc = pl_entries_read(&entries, journal, index, &bytes, NULL);

    if (rc == 0) {
        CHECK(pl_entry_take(&bytes, index, 1, out) == 0 && bytes.len == 0);
    }
    return rc;
}

static void check_first_change(struct pl_entry_view entry, const char *payload)
{
    struct pl_journal_record record;

    CHECK(pl_entry_take_record(&entry.bytes, &record) == 1 && record.kind == PL_JOURNAL_CHANGE);
    CHECK(pl_bytes_equal(record.payload, pl_str(payload)));
}

static void entries_are_read_back_from_the_journal_in_any_order(void)
{
    const uint64_t order[] = { 1, 2, 3, 3, 1, 3, 2 };
    struct pl_entry_view entry;

    make_log();
    CHECK(read_entry(1, &entry) == PL_ENOTFOUND); /* not written yet */
    flush(journal);
    for (size_t i = 0; i < sizeof order / sizeof order[0]; i++) {
        CHECK(read_entry(order[i], &entry) == 0);
        CHECK(entry.end.change_count == (order[i] == 2 ? 0 : 2));
        if (order[i] != 2)
            check_first_change(entry, order[i] == 1 ? "a" : "c");
    }
    CHECK(read_entry(0, &entry) == PL_ENOTFOUND && read_entry(4, &entry) == PL_ENOTFOUND);
    close_log();
}

static void what_was_cut_or_trimmed_is_not_there(void)
{
    struct pl_entry_view entry;

    make_log();
    flush(journal);
    CHECK(read_entry(3, &entry) == 0);
    pl_entries_cut(&entries, 3);
    CHECK(pl_entries_last(&entries) == 2 && read_entry(3, &entry) == PL_ENOTFOUND);
    pl_entries_trim(&entries, 1);
    CHECK(entries.first == 2 && read_entry(1, &entry) == PL_ENOTFOUND && read_entry(2, &entry) == 0);
    pl_entries_trim(&entries, 1);
    CHECK(entries.first == 2);
    close_log();
}

/* An entry that takes its place in the log is read, and not what the cursor had stood behind. */
static void an_entry_in_the_place_of_another_is_read(void)
{
    struct pl_entry_view entry;
    uint64_t first;

    make_log();
    flush(journal);
    CHECK(read_entry(2, &entry) == 0);
    pl_entries_cut(&entries, 2);
    append(PL_JOURNAL_CUT, 2, pl_str(""));
    first = append(PL_JOURNAL_CHANGE, 3, pl_str("e")).begin;
    add(first, append(PL_JOURNAL_ENTRY, 2, end_of(PL_ENTRY_BATCH, 1)));
    flush(journal);
    CHECK(read_entry(2, &entry) == 0 && entry.end.change_count == 1);
    check_first_change(entry, "e");
    close_log();
}

/* The cursor stands behind the last entry, among records that are no part of the log. */
static void an_entry_is_read_although_all_before_it_was_trimmed(void)
{
    static const char filler[1000];
    struct pl_entry_view entry;
    uint64_t first;

    make_log();
    flush(journal);
    CHECK(read_entry(3, &entry) == 0);
    for (int i = 0; i < 100; i++) {
        append(PL_JOURNAL_CHECKPOINT, 0, pl_bytes(filler, sizeof filler));
        flush(journal);
    }
    first = append(PL_JOURNAL_CHANGE, 5, pl_str("f")).begin;
    add(first, append(PL_JOURNAL_ENTRY, 4, end_of(PL_ENTRY_BATCH, 1)));
    flush(journal);
    pl_journal_trim(journal, first);
    CHECK(pl_journal_start(journal) > entries.at[2].end);
    CHECK(read_entry(4, &entry) == 0);
    check_first_change(entry, "f");
    close_log();
}

static void old_bytes_are_let_go_once_the_journal_has_them(void)
{
    enum { BYTES = 12 << 20 };

    entries = (struct pl_entries){ .first = 1 };
    for (uint64_t i = 0; i < 4; i++) {
        char *bytes = calloc(1, BYTES);

        CHECK(bytes != NULL);
        add(i * BYTES, (struct pl_entry){ .end = (i + 1) * BYTES, .bytes = bytes, .len = BYTES });
    }
    pl_entries_forget(&entries, BYTES - 1);
    CHECK(entries.at[0].bytes != NULL);
    pl_entries_forget(&entries, 4 * (uint64_t)BYTES);
    CHECK(entries.at[0].bytes == NULL && entries.at[1].bytes == NULL && entries.at[2].bytes != NULL);
    CHECK(entries.kept_bytes == 2 * BYTES);
    pl_entries_deinit(&entries);
}

static void reading_without_memory_fails_and_succeeds_later(void)
{
    struct pl_entry_view entry;

    make_log();
    flush(journal);
    for (long n = 0; allocation_failing(n, false); n++) {
        struct pl_bytes bytes;
        int rc = pl_entries_read(&entries, journal, 3, &bytes, NULL);

        CHECK(rc == (allocation_failed() ? PL_ENOMEM : 0));
        CHECK(read_entry(3, &entry) == 0);
        check_first_change(entry, "c");
        CHECK(read_entry(1, &entry) == 0); /* so that the next round opens its cursor anew */
    }
    close_log();
}

int main(void)
{
    dir = scratch_dir_make();
    RUN(entries_are_read_back_from_the_journal_in_any_order);
    RUN(what_was_cut_or_trimmed_is_not_there);
    RUN(an_entry_in_the_place_of_another_is_read);
    RUN(an_entry_is_read_although_all_before_it_was_trimmed);
    RUN(old_bytes_are_let_go_once_the_journal_has_them);
    RUN(reading_without_memory_fails_and_succeeds_later);
    scratch_dir_remove(&dir);
    return test_summary();
}
