/* SPDX-License-Identifier: MIT */
#include "engine/records/sequence.h"

#include "engine/records/stream.h"

#include "test.h"

static struct pl_bytes key_of(uint8_t key[PL_STREAM_KEY_BYTES], uint16_t partition, uint64_t sequence)
{
    return pl_stream_key(key, partition, 9, sequence);
}

static void each_partition_has_its_own_numbers(void)
{
    struct pl_sequences sequences;

    CHECK(pl_sequences_init(&sequences, 4) == 0);
    for (uint64_t i = 1; i <= 100; i++)
        CHECK(pl_sequences_draw(&sequences, 1) == i);
    CHECK(pl_sequences_draw(&sequences, 3) == 1 && pl_sequences_draw(&sequences, 0) == 1);
    CHECK(pl_sequences_draw(&sequences, 1) == 101);
    pl_sequences_deinit(&sequences);
}

static void what_is_drawn_is_not_applied_until_it_is_noted(void)
{
    struct pl_sequences sequences;
    uint8_t key[PL_STREAM_KEY_BYTES];

    CHECK(pl_sequences_init(&sequences, 4) == 0);
    for (int i = 0; i < 5; i++)
        pl_sequences_draw(&sequences, 2);
    CHECK(pl_sequences_applied(&sequences, 2) == 0);
    CHECK(pl_sequences_note(&sequences, key_of(key, 2, 3)));
    CHECK(pl_sequences_applied(&sequences, 2) == 3);
    CHECK(pl_sequences_note(&sequences, key_of(key, 2, 2))); /* never backwards */
    CHECK(pl_sequences_note(&sequences, key_of(key, 2, 0))); /* how far it was trimmed: no number */
    CHECK(pl_sequences_applied(&sequences, 2) == 3 && pl_sequences_applied(&sequences, 1) == 0);
    CHECK(pl_sequences_draw(&sequences, 2) == 6);
    pl_sequences_deinit(&sequences);
}

static struct pl_bytes key_of_stream(uint8_t key[PL_STREAM_KEY_BYTES], uint32_t stream_id, uint64_t sequence)
{
    return pl_stream_key(key, 1, stream_id, sequence);
}

static void readers_of_a_stream_need_not_look_when_others_are_written(void)
{
    struct pl_sequences sequences;
    uint8_t key[PL_STREAM_KEY_BYTES];

    CHECK(pl_sequences_init(&sequences, 4) == 0);
    pl_sequences_note(&sequences, key_of_stream(key, 9, 3));
    pl_sequences_note(&sequences, key_of_stream(key, 10, 5));
    CHECK(pl_sequences_applied(&sequences, 1) == 5);
    CHECK(pl_sequences_applied_of(&sequences, 1, 9) == 3 && pl_sequences_applied_of(&sequences, 1, 10) == 5);
    CHECK(pl_sequences_applied_of(&sequences, 1, 11) == 0 && pl_sequences_applied_of(&sequences, 2, 9) == 0);
    /* They look again when it is not known whose records were applied. */
    pl_sequences_restore(&sequences, 1, 7);
    CHECK(pl_sequences_applied_of(&sequences, 1, 9) == 7 && pl_sequences_applied_of(&sequences, 1, 11) == 7);
    pl_sequences_deinit(&sequences);
}

static void trimmings_are_counted_and_apply_no_record(void)
{
    struct pl_sequences sequences;
    uint8_t key[PL_STREAM_KEY_BYTES];

    CHECK(pl_sequences_init(&sequences, 4) == 0);
    pl_sequences_note(&sequences, key_of_stream(key, 9, 3));
    CHECK(pl_sequences_trims(&sequences, 1) == 0);
    CHECK(pl_sequences_note(&sequences, key_of_stream(key, 9, 0)));
    CHECK(pl_sequences_trims(&sequences, 1) == 1 && pl_sequences_trims(&sequences, 2) == 0);
    CHECK(pl_sequences_applied(&sequences, 1) == 3 && pl_sequences_applied_of(&sequences, 1, 9) == 3);
    pl_sequences_deinit(&sequences);
}

static void what_was_drawn_before_is_never_drawn_again(void)
{
    struct pl_sequences sequences;
    uint8_t key[PL_STREAM_KEY_BYTES];

    CHECK(pl_sequences_init(&sequences, 4) == 0);
    pl_sequences_restore(&sequences, 1, 1000);          /* from the head */
    pl_sequences_note(&sequences, key_of(key, 1, 990)); /* replayed */
    CHECK(pl_sequences_applied(&sequences, 1) == 1000);
    CHECK(pl_sequences_draw(&sequences, 1) == 1001);
    pl_sequences_note(&sequences, key_of(key, 1, 2000));
    pl_sequences_restore(&sequences, 1, 5);
    CHECK(pl_sequences_draw(&sequences, 1) == 2001);
    pl_sequences_deinit(&sequences);
}

static void other_keys_are_not_taken_for_records(void)
{
    struct pl_sequences sequences;
    uint8_t key[PL_STREAM_KEY_BYTES + 1];

    CHECK(pl_sequences_init(&sequences, 4) == 0);
    key_of(key, 1, 7);
    CHECK(pl_sequence_is_in(pl_bytes(key, PL_STREAM_KEY_BYTES)));
    CHECK(!pl_sequences_note(&sequences, pl_bytes(key, PL_STREAM_KEY_BYTES - 1)));
    CHECK(!pl_sequences_note(&sequences, pl_bytes(key, PL_STREAM_KEY_BYTES + 1)));
    key[2] = PL_KIND_ITEM;
    CHECK(!pl_sequences_note(&sequences, pl_bytes(key, PL_STREAM_KEY_BYTES)));
    CHECK(pl_sequences_note(&sequences, key_of(key, 4, 7))); /* of a partition that is not there: nobody's */
    for (uint16_t p = 0; p < 4; p++)
        CHECK(pl_sequences_applied(&sequences, p) == 0);
    pl_sequences_deinit(&sequences);
}

static void a_record_is_news_only_for_its_own_stream(void)
{
    static const char record_of_7[] = { 0, 1, PL_KIND_STREAM, 0, 0, 0, 7, 0, 0, 0, 0, 0, 0, 0, 5 };
    struct pl_sequences sequences;
    uint32_t own, other;

    CHECK(pl_sequences_init(&sequences, 4) == 0);
    own = pl_sequences_news(&sequences, 7);
    other = pl_sequences_news(&sequences, 7 + PL_SEQUENCE_GROUPS);
    CHECK(pl_sequences_note(&sequences, pl_bytes(record_of_7, sizeof record_of_7)));
    CHECK(pl_sequences_news(&sequences, 7) != own &&
          pl_sequences_news(&sequences, 7 + PL_SEQUENCE_GROUPS) == other);
    pl_sequences_suspend(&sequences, false);
    CHECK(pl_sequences_news(&sequences, 7 + PL_SEQUENCE_GROUPS) != other);
    pl_sequences_deinit(&sequences);
}

int main(void)
{
    RUN(a_record_is_news_only_for_its_own_stream);
    RUN(each_partition_has_its_own_numbers);
    RUN(what_is_drawn_is_not_applied_until_it_is_noted);
    RUN(readers_of_a_stream_need_not_look_when_others_are_written);
    RUN(trimmings_are_counted_and_apply_no_record);
    RUN(what_was_drawn_before_is_never_drawn_again);
    RUN(other_keys_are_not_taken_for_records);
    return test_summary();
}
