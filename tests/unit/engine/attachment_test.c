/* SPDX-License-Identifier: MIT */
#include "engine/region/attachment.h"

#include "base/error.h"
#include "test.h"

static void check_round_trip(struct pl_bytes bytes)
{
    struct pl_buf line = { 0 }, taken = { 0 };
    struct pl_bytes reply;

    pl_buf_append_bytes(&line, pl_str("{}"));
    pl_region_attachment_write(&line, bytes);
    reply = pl_buf_view(&line);
    CHECK(memchr(line.data, '\n', line.len) == NULL && line.len <= bytes.len + bytes.len / 200 + 4);
    CHECK(pl_region_attachment_take(&reply, &taken) == 0 && pl_bytes_equal(reply, pl_str("{}")));
    CHECK(pl_bytes_equal(pl_buf_view(&taken), bytes));
    pl_buf_deinit(&line);
    pl_buf_deinit(&taken);
}

static void any_bytes_fit_on_one_line_and_hardly_grow(void)
{
    char bytes[500];

    for (size_t period = 1; period <= sizeof bytes; period += period < 230 ? 1 : 27) {
        for (size_t i = 0; i < sizeof bytes; i++)
            bytes[i] = (char)((i + 1) % period == 0 ? '\n' : i % 256 == '\n' ? 0 : i);
        for (size_t len = 1; len <= sizeof bytes; len++)
            check_round_trip(pl_bytes(bytes, len));
    }
}

static void a_reply_may_have_none_but_no_broken_one(void)
{
    struct pl_bytes plain = pl_str("{}"), cut = pl_str("{}\t#ab"), control = pl_str("{}\t\001a");
    struct pl_buf taken = { 0 };

    CHECK(pl_region_attachment_take(&plain, &taken) == 0 && plain.len == 2 && taken.len == 0);
    CHECK(pl_region_attachment_take(&cut, &taken) == PL_ESYNTAX);
    CHECK(pl_region_attachment_take(&control, &taken) == PL_ESYNTAX);
    pl_buf_deinit(&taken);
}

int main(void)
{
    RUN(any_bytes_fit_on_one_line_and_hardly_grow);
    RUN(a_reply_may_have_none_but_no_broken_one);
    return test_summary();
}
