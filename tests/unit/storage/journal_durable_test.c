/* SPDX-License-Identifier: MIT */
/* The file `durable`, which shows that the journal has lost its last records. */
#include "journal_fixture.h"

enum { FILE_BYTES = 24 };

static const char zeros[FIRST];

static void erase_from(uint64_t position)
{
    write_segment(1, zeros, FIRST - PL_JOURNAL_DATA_OFFSET - position, PL_JOURNAL_DATA_OFFSET + position);
}

static void remove_segment(uint64_t number)
{
    char *path = segment_path(number, ".journal");

    CHECK(unlink(path) == 0);
    free(path);
}

static void read_file(char bytes[FILE_BYTES])
{
    FILE *in = fopen(durable_path(), "rb");

    CHECK(in != NULL && fread(bytes, 1, FILE_BYTES, in) == FILE_BYTES && fclose(in) == 0);
}

static void write_file(const char *bytes, size_t len)
{
    FILE *out = fopen(durable_path(), "wb");

    CHECK(out != NULL && fwrite(bytes, 1, len, out) == len && fclose(out) == 0);
}

/* What a start would find if the process were killed now. */
static int verify(void)
{
    struct pl_journal_extent extent;

    return pl_journal_verify(&fault.below, dir.path, NULL, NULL, &extent, NULL);
}

static struct pl_journal *create_with_records(uint64_t count)
{
    struct pl_journal *journal = create();

    for (uint64_t id = 1; id <= count; id++) {
        put(journal, id, 40);
        flush(journal);
    }
    return journal;
}

static void cut_and_write_on(size_t kept)
{
    struct pl_journal *journal;
    struct seen seen;
    uint64_t end;

    CHECK(pl_journal_cut(&fault.disk, dir.path, &end, NULL) == 0);
    journal = reopen(NULL, NULL);
    put(journal, 100, 8);
    flush(journal);
    pl_journal_close(reopen(journal, &seen));
    CHECK(seen.count == kept + 1 && seen.ids[kept] == 100);
}

static void the_loss_of_any_synced_tail_is_damage(void)
{
    struct pl_journal *journal = create_with_records(3);

    CHECK(verify() == 0);
    for (uint64_t position = pl_journal_end(journal); position-- > 0;) {
        erase_from(position);
        CHECK_MSG(verify() == PL_ECORRUPT, "from position %d on", (int)position);
    }
    pl_journal_close(journal);
}

static void the_loss_of_a_mark_or_of_an_unsynced_write_is_no_damage(void)
{
    struct pl_journal *journal = create_with_records(1);
    uint64_t synced = pl_journal_end(journal), end;

    CHECK(pl_journal_mark(journal) == 0);
    flush(journal);
    put(journal, 2, 40);
    CHECK(pl_journal_seal(journal, false, &end));
    pl_journal_end_sync(journal, pl_journal_run_sync(journal, NULL));
    put(journal, 3, 40);
    fault_disk_fail(&fault, FAULT_SYNC, 1, false, PL_EIO);
    CHECK(try_flush(journal) == PL_EIO);
    pl_journal_close(journal);
    erase_from(synced);
    CHECK(open_result(NULL) == 0);
}

static void a_lost_tail_can_be_cut_wherever_the_first_attempt_fails(void)
{
    uint64_t end;

    for (int n = 1, rc = PL_EIO; rc != 0; n++) {
        pl_journal_close(create_with_records(3));
        erase_from(2 * pl_journal_record_bytes(40));
        fault_disk_fail(&fault, FAULT_ANY, (uint64_t)n, true, PL_EIO);
        rc = pl_journal_cut(&fault.disk, dir.path, &end, NULL);
        fault_disk_heal(&fault);
        cut_and_write_on(2);
    }
}

static void a_missing_last_segment_is_damage_and_can_be_cut(void)
{
    struct pl_journal *journal = create();
    struct pl_reason why = { 0 };

    fill_segments(journal, 5);
    pl_journal_close(journal);
    CHECK(!exists(3, ".journal"));
    remove_segment(2);
    CHECK(open_result(&why) == PL_ECORRUPT);
    CHECK(strstr(why.text, "0000000000000002.journal is missing") != NULL);
    cut_and_write_on(3);
}

static void no_new_journal_replaces_one_that_has_lost_all_segments(void)
{
    struct pl_journal_options o = options();
    struct pl_journal *journal = NULL;

    pl_journal_close(create_with_records(1));
    remove_segment(1);
    CHECK(pl_journal_create(dir.path, &o, &journal, NULL) == PL_ECORRUPT);
    CHECK(!exists(1, ".journal") && fault.open_files == 0);
}

static void a_missing_damaged_or_foreign_file_is_replaced(void)
{
    char foreign[FILE_BYTES], sound[FILE_BYTES], bytes[FILE_BYTES];

    pl_journal_close(create_with_records(9));
    read_file(foreign);
    pl_journal_close(create_with_records(1));
    read_file(sound);
    for (size_t at = 0; at < FILE_BYTES; at++) {
        memcpy(bytes, sound, FILE_BYTES);
        bytes[at] ^= 16;
        write_file(bytes, FILE_BYTES);
        CHECK(open_result(NULL) == 0);
        write_file(sound, at);
        CHECK(open_result(NULL) == 0);
    }
    write_file(foreign, FILE_BYTES);
    CHECK(open_result(NULL) == 0);
    CHECK(unlink(durable_path()) == 0 && open_result(NULL) == 0);
    read_file(bytes);
    CHECK(memcmp(bytes, sound, FILE_BYTES) == 0);
}

static void a_read_only_journal_opens_with_an_outdated_file_or_none(void)
{
    struct pl_disk read_only = pl_disk_read_only(&fault.disk);
    struct pl_journal_options o = { .disk = &read_only };
    struct pl_reason why = { 0 };
    struct pl_journal *journal;

    pl_journal_close(create_with_records(1));
    write_file(zeros, FILE_BYTES);
    CHECK(pl_journal_open(dir.path, &o, NULL, NULL, &journal, &why) == 0);
    pl_journal_close(journal);
    CHECK(unlink(durable_path()) == 0);
    CHECK(pl_journal_open(dir.path, &o, NULL, NULL, &journal, &why) == 0);
    pl_journal_close(journal);
    CHECK(why.text[0] == '\0');
}

static void a_failed_write_of_the_file_stops_the_journal_unless_the_disk_is_full(void)
{
    struct pl_journal *journal = create();

    put(journal, 1, 40);
    fault_disk_fail(&fault, FAULT_WRITE, 2, false, PL_EFULL);
    CHECK(try_flush(journal) == 0 && fault.failures == 1);
    put(journal, 2, 40);
    fault_disk_fail(&fault, FAULT_WRITE, 2, false, PL_EIO);
    CHECK(try_flush(journal) == PL_EIO && pl_journal_failed(journal));
    pl_journal_close(journal);
}

static int open_on_full_disk(void *state, const char *path, int flags, struct pl_file **file,
                             struct pl_reason *why)
{
    return flags & PL_DISK_CREATE ? PL_EFULL : fault.disk.open(state, path, flags, file, why);
}

/* The disk was too full for the file when the journal was opened, and has room now. */
static struct pl_journal *open_without_the_file(void)
{
    static struct pl_disk disk;
    struct pl_journal_options o = { .disk = &disk };
    struct pl_journal *journal;

    pl_journal_close(create_with_records(1));
    CHECK(unlink(durable_path()) == 0);
    disk = fault.disk;
    disk.open = open_on_full_disk;
    CHECK(pl_journal_open(dir.path, &o, NULL, NULL, &journal, NULL) == 0);
    disk = fault.disk;
    return journal;
}

static void the_file_is_created_when_a_full_disk_has_room_again(void)
{
    struct pl_journal *journal = open_without_the_file();

    CHECK(pl_journal_mark(journal) == 0);
    flush(journal);
    pl_journal_close(journal);
    erase_from(0);
    CHECK(verify() == PL_ECORRUPT);
}

static int flush_with_the_file(struct pl_journal *journal, uint64_t id)
{
    pl_journal_schedule_durable_file(journal);
    put(journal, id, 40);
    return try_flush(journal);
}

static void the_name_of_a_late_file_is_synced_until_that_succeeds(void)
{
    struct pl_journal *journal = open_without_the_file();

    fault_disk_fail(&fault, FAULT_SYNC_DIR, 1, false, PL_EFULL);
    for (uint64_t id = 2; id <= 4; id++)
        CHECK(flush_with_the_file(journal, id) == 0);
    CHECK(fault.failures == 1 && fault.count == 2);
    pl_journal_close(journal);
}

static void a_failed_sync_of_that_name_stops_the_journal(void)
{
    struct pl_journal *journal = open_without_the_file();

    fault_disk_fail(&fault, FAULT_SYNC_DIR, 1, false, PL_EIO);
    CHECK(flush_with_the_file(journal, 2) == PL_EIO && pl_journal_failed(journal));
    pl_journal_close(journal);
    CHECK(fault.open_files == 0);
}

static void the_error_of_an_unreadable_file_says_what_to_do(void)
{
    struct pl_reason why = { 0 };

    pl_journal_close(create_with_records(1));
    fault_disk_fail(&fault, FAULT_READ, 2, false, PL_EIO); /* the segment's header is read first */
    CHECK(open_result(&why) == PL_EIO);
    CHECK(strstr(why.text, durable_path()) != NULL && strstr(why.text, "delete it") != NULL);
}

static uint64_t syncs_of_flush(struct pl_journal *journal)
{
    fault_disk_fail(&fault, FAULT_SYNC, 0, false, PL_EIO);
    flush(journal);
    return fault.count;
}

static void the_file_is_synced_only_when_scheduled_with_a_mark_and_at_the_end(void)
{
    struct pl_journal *journal = create();

    pl_journal_schedule_durable_file(journal);
    put(journal, 1, 40);
    CHECK(syncs_of_flush(journal) == 2);
    put(journal, 2, 40);
    CHECK(syncs_of_flush(journal) == 1);
    CHECK(pl_journal_mark(journal) == 0 && syncs_of_flush(journal) == 2);
    put(journal, 3, 40);
    CHECK(syncs_of_flush(journal) == 1);
    pl_journal_close(journal);
    CHECK(fault.count == 2);
}

int main(void)
{
    dir = scratch_dir_make();
    RUN(the_loss_of_any_synced_tail_is_damage);
    RUN(the_loss_of_a_mark_or_of_an_unsynced_write_is_no_damage);
    RUN(a_lost_tail_can_be_cut_wherever_the_first_attempt_fails);
    RUN(a_missing_last_segment_is_damage_and_can_be_cut);
    RUN(no_new_journal_replaces_one_that_has_lost_all_segments);
    RUN(a_missing_damaged_or_foreign_file_is_replaced);
    RUN(a_read_only_journal_opens_with_an_outdated_file_or_none);
    RUN(a_failed_write_of_the_file_stops_the_journal_unless_the_disk_is_full);
    RUN(the_file_is_created_when_a_full_disk_has_room_again);
    RUN(the_name_of_a_late_file_is_synced_until_that_succeeds);
    RUN(a_failed_sync_of_that_name_stops_the_journal);
    RUN(the_error_of_an_unreadable_file_says_what_to_do);
    RUN(the_file_is_synced_only_when_scheduled_with_a_mark_and_at_the_end);
    scratch_dir_remove(&dir);
    return test_summary();
}
