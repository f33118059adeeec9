/* SPDX-License-Identifier: MIT */
#include "protocol/peer/frame.h"

#include "failing_allocation.h"

enum { FRAMES = 40 };

static char text[200000];

static struct pl_frame frame_number(int i)
{
    size_t len = i % 5 == 4 ? 70000 + (size_t)i * 1000 : (size_t)i * 3 % 50;

    return (struct pl_frame){ .kind = i % 2 == 0 ? PL_FRAME_MESSAGE : PL_FRAME_ALIVE,
                              .group = (uint16_t)(i * 999),
                              .request = UINT32_C(4000000000) + (uint32_t)i,
                              .payload = pl_bytes(text + i, len) };
}

static struct pl_buf frames_one_behind_the_other(void)
{
    struct pl_buf out = { 0 };

    for (size_t i = 0; i < sizeof text; i++)
        text[i] = (char)(i * 7 % 251);
    for (int i = 0; i < FRAMES; i++) {
        struct pl_frame frame = frame_number(i);

        pl_frame_append(&out, &frame);
    }
    CHECK(pl_buf_status(&out) == 0);
    return out;
}

static void check_frame(const struct pl_frame *frame, int i)
{
    struct pl_frame expected = frame_number(i);

    CHECK(frame->kind == expected.kind && frame->flags == 0 && frame->group == expected.group);
    CHECK(frame->request == expected.request && pl_bytes_equal(frame->payload, expected.payload));
}

/* Each piece lies in memory of its own, so that the sanitizers see who looks at it later. */
static int take_piece(struct pl_frame_reader *reader, struct pl_bytes piece, int next)
{
    char *copy = malloc(piece.len);
    struct pl_bytes in = pl_bytes(memcpy(copy, piece.data, piece.len), piece.len);
    struct pl_frame frame;
    int rc;

    while ((rc = pl_frame_take(reader, &in, &frame, NULL)) == 1)
        check_frame(&frame, next++);
    CHECK(rc == 0 && in.len == 0);
    free(copy);
    return next;
}

static void frames_come_whole_out_of_pieces_of_any_size(void)
{
    static const size_t sizes[] = { 1, 2, 11, 12, 13, 100, 4096, 65536, 10000000 };
    struct pl_buf all = frames_one_behind_the_other();

    for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
        struct pl_frame_reader reader = { .payload_max = PL_FRAME_PAYLOAD_MAX };
        int next = 0;

        for (size_t at = 0; at < all.len; at += sizes[i])
            next = take_piece(
                &reader, pl_bytes(all.data + at, all.len - at < sizes[i] ? all.len - at : sizes[i]), next);
        CHECK(next == FRAMES && pl_frame_end(&reader, NULL) == 0);
        pl_frame_reader_deinit(&reader);
    }
    pl_buf_deinit(&all);
}

static void a_frame_that_comes_whole_is_not_copied(void)
{
    struct pl_frame_reader reader = { .payload_max = 100 };
    struct pl_frame frame = { .kind = PL_FRAME_ALIVE, .payload = pl_str("here") };
    struct pl_buf out = { 0 };
    struct pl_bytes in;

    pl_frame_append(&out, &frame);
    in = pl_buf_view(&out);
    CHECK(pl_frame_take(&reader, &in, &frame, NULL) == 1);
    CHECK(frame.payload.data == out.data + PL_FRAME_HEADER_BYTES && reader.partial.data == NULL);
    pl_buf_deinit(&out);
}

static void memory_for_a_long_frame_is_given_back(void)
{
    struct pl_frame_reader reader = { .payload_max = PL_FRAME_PAYLOAD_MAX };
    struct pl_frame frame = { .kind = PL_FRAME_MESSAGE, .payload = pl_bytes(text, sizeof text) };
    struct pl_buf out = { 0 };
    struct pl_bytes in;

    pl_frame_append(&out, &frame);
    in = pl_bytes(out.data, 100);
    CHECK(pl_frame_take(&reader, &in, &frame, NULL) == 0);
    in = pl_bytes(out.data + 100, out.len - 100);
    CHECK(pl_frame_take(&reader, &in, &frame, NULL) == 1 && reader.partial.capacity >= sizeof text);
    CHECK(pl_frame_take(&reader, &in, &frame, NULL) == 0 && reader.partial.capacity == 0);
    pl_buf_deinit(&out);
}

/* The same refusal, whether the header comes whole or byte by byte. */
static void check_refused(const char *header, const char *sentence)
{
    for (size_t size = 1; size <= PL_FRAME_HEADER_BYTES; size += PL_FRAME_HEADER_BYTES - 1) {
        struct pl_frame_reader reader = { .payload_max = 1000 };
        struct pl_reason why = { { 0 } };
        struct pl_frame frame;
        int rc = 0;

        for (size_t at = 0; at < PL_FRAME_HEADER_BYTES && rc == 0; at += size) {
            struct pl_bytes in = pl_bytes(header + at, size);

            rc = pl_frame_take(&reader, &in, &frame, &why);
        }
        CHECK_MSG(rc == PL_ESYNTAX && strstr(why.text, sentence) != NULL, "%d, %s", rc, why.text);
        pl_frame_reader_deinit(&reader);
    }
}

static void what_is_no_frame_is_refused_with_a_sentence(void)
{
    check_refused("\xE9\x03\0\0\x04\0\0\0\0\0\0\0", "too long: 1001 bytes, and at most 1000");
    check_refused("\xFF\xFF\xFF\xFF\x04\0\0\0\0\0\0\0", "too long: 4294967295 bytes");
    check_refused("\x01\0\0\0\0\0\0\0\0\0\0\0", "unknown kind 0");
    check_refused("\x01\0\0\0\xFF\0\0\0\0\0\0\0", "unknown kind 255");
    check_refused("\x01\0\0\0\x04\x80\0\0\0\0\0\0", "unknown flags 128");
    check_refused("GET / HTTP/1.1\r\n", "unknown kind 47");
}

static void bytes_that_end_within_a_frame_are_told_from_a_good_end(void)
{
    struct pl_frame_reader reader = { .payload_max = 1000 };
    struct pl_bytes in = pl_bytes("\x09\0\0\0\x04\0\0\0\0\0\0\0begin", 17);
    struct pl_reason why = { { 0 } };
    struct pl_frame frame;

    CHECK(pl_frame_end(&reader, NULL) == 0);
    CHECK(pl_frame_take(&reader, &in, &frame, NULL) == 0);
    CHECK(pl_frame_end(&reader, &why) == PL_ESYNTAX && strstr(why.text, "after 17 bytes") != NULL);
    pl_frame_reader_deinit(&reader);
}

static void without_memory_the_frame_is_lost_and_that_is_told(void)
{
    struct pl_buf all = frames_one_behind_the_other();

    for (long n = 0; allocation_failing(n, false); n++) {
        struct pl_frame_reader reader = { .payload_max = PL_FRAME_PAYLOAD_MAX };
        struct pl_frame frame;
        int rc = 1;

        for (size_t at = 0; at < all.len && rc >= 0; at += 1000) {
            struct pl_bytes in = pl_bytes(all.data + at, all.len - at < 1000 ? all.len - at : 1000);

            while ((rc = pl_frame_take(&reader, &in, &frame, NULL)) == 1)
                continue;
        }
        CHECK(rc == (allocation_failed() ? PL_ENOMEM : 0));
        pl_frame_reader_deinit(&reader);
    }
    pl_buf_deinit(&all);
}

int main(void)
{
    RUN(frames_come_whole_out_of_pieces_of_any_size);
    RUN(a_frame_that_comes_whole_is_not_copied);
    RUN(memory_for_a_long_frame_is_given_back);
    RUN(what_is_no_frame_is_refused_with_a_sentence);
    RUN(bytes_that_end_within_a_frame_are_told_from_a_good_end);
    RUN(without_memory_the_frame_is_lost_and_that_is_told);
    return test_summary();
}
