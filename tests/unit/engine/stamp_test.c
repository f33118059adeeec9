/* SPDX-License-Identifier: MIT */
#include "base/feature.h"
#include "engine/archive/chunk.h"
#include "engine/archive/stamp.h"
#include "test.h"

#define DAY_MS INT64_C(86400000)
#define NOW_MS (20000 * DAY_MS)

static struct pl_stamp stamp_at(const struct pl_stamp *last, int64_t wall_ms, unsigned flags)
{
    int64_t at_ms = wall_ms > pl_stamp_next_ms(last) ? wall_ms : pl_stamp_next_ms(last);

    return pl_stamp_after(last,
                          &(struct pl_stamp_input){ .flags = flags, .at_ms = at_ms, .wall_ms = wall_ms });
}

static void a_pause_and_a_small_step_back_make_no_time_unsure(void)
{
    struct pl_stamp first = stamp_at(&(struct pl_stamp){ 0 }, NOW_MS, 0);
    struct pl_stamp later = stamp_at(&first, NOW_MS + DAY_MS, PL_STAMP_CLOSES);
    struct pl_stamp back = stamp_at(&later, NOW_MS + DAY_MS - 5000, 0);

    CHECK(first.unsure_from_ms == 0 && later.unsure_from_ms == 0 && back.unsure_from_ms == 0);
    CHECK(back.at_ms == later.at_ms + 1 && back.previous_id == later.id && back.id != later.id);
}

static void a_leap_that_is_undone_is_unsure_from_its_beginning(void)
{
    struct pl_stamp right = stamp_at(&(struct pl_stamp){ 0 }, NOW_MS, 0);
    struct pl_stamp ahead = stamp_at(&right, NOW_MS + 365 * DAY_MS, 0);
    struct pl_stamp corrected = stamp_at(&ahead, NOW_MS + 60000, 0);

    CHECK(corrected.at_ms == ahead.at_ms && corrected.unsure_from_ms == NOW_MS);
}

static void an_old_pause_is_not_taken_for_the_cause_of_a_step_back(void)
{
    struct pl_stamp stamp = stamp_at(&(struct pl_stamp){ 0 }, NOW_MS - DAY_MS, 0);

    for (int64_t ms = NOW_MS; ms <= NOW_MS + 60000; ms += 5000)
        stamp = stamp_at(&stamp, ms, 0);
    CHECK(stamp_at(&stamp, NOW_MS + 30000, 0).unsure_from_ms == NOW_MS + 30000);
}

static void a_chunk_of_a_newer_release_is_told_from_a_damaged_one(void)
{
    struct pl_archive_chunk chunk = { .kind = PL_ARCHIVE_CHUNK_LOG,
                                      .partition_count = 8,
                                      .body = pl_str("") };
    struct pl_buf bytes = { 0 };

    pl_archive_chunk_write(&chunk, &bytes);
    CHECK(pl_archive_chunk_read(pl_buf_view(&bytes), &chunk, NULL) == 0);
    for (size_t len = 0; len < bytes.len; len++)
        CHECK(pl_archive_chunk_read(pl_bytes(bytes.data, len), &chunk, NULL) == PL_ECORRUPT);
    bytes.data[0]++;
    CHECK(pl_archive_chunk_read(pl_buf_view(&bytes), &chunk, NULL) == PL_EFORMAT);
    pl_buf_clear(&bytes);
    chunk.features = UINT64_C(1) << 63;
    chunk.body = pl_str("");
    pl_archive_chunk_write(&chunk, &bytes);
    CHECK(pl_archive_chunk_read(pl_buf_view(&bytes), &chunk, NULL) == PL_EFORMAT);
    pl_buf_deinit(&bytes);
}

static void an_older_archiver_reads_a_chunk_with_a_feature_above_31(void)
{
    enum { FEATURES_AT = 8 };
    const pl_feature_set features = PL_FEATURE_ARCHIVE | PL_FEATURE_DEFINITIONS_3;
    struct pl_archive_chunk chunk = {
        .kind = PL_ARCHIVE_CHUNK_LOG, .partition_count = 8, .features = features, .body = pl_str("units")
    };
    struct pl_buf bytes = { 0 };
    struct pl_fields body;

    pl_archive_chunk_write(&chunk, &bytes);
    CHECK(pl_archive_chunk_read(pl_buf_view(&bytes), &chunk, NULL) == 0);
    CHECK(chunk.features == features && pl_bytes_equal(chunk.body, pl_str("units")));
    for (size_t len = 0; len < bytes.len - chunk.body.len; len++)
        CHECK(pl_archive_chunk_look(pl_bytes(bytes.data, len), &chunk, NULL) == PL_ECORRUPT);

    /* Without bit 31, this release reads the chunk as an older one does. */
    CHECK(pl_get_le32(bytes.data + FEATURES_AT) == (PL_FEATURE_ARCHIVE | PL_FEATURES_HAS_UPPER_HALF));
    pl_put_le32(bytes.data + FEATURES_AT, PL_FEATURE_ARCHIVE);
    CHECK(pl_archive_chunk_look(pl_buf_view(&bytes), &chunk, NULL) == 0);
    body = (struct pl_fields){ .rest = chunk.body };
    (void)pl_fields_take_u64(&body);
    CHECK(pl_fields_take_sized(&body).len == 0 && pl_bytes_equal(body.rest, pl_str("units")));
    pl_buf_deinit(&bytes);
}

int main(void)
{
    RUN(a_pause_and_a_small_step_back_make_no_time_unsure);
    RUN(a_leap_that_is_undone_is_unsure_from_its_beginning);
    RUN(an_old_pause_is_not_taken_for_the_cause_of_a_step_back);
    RUN(a_chunk_of_a_newer_release_is_told_from_a_damaged_one);
    RUN(an_older_archiver_reads_a_chunk_with_a_feature_above_31);
    return test_summary();
}
