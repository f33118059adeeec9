/* SPDX-License-Identifier: MIT */
#include "protocol/line/line_reply.h"

#include "test.h"

static bool is(struct pl_bytes found, const char *wanted)
{
    return pl_bytes_equal(found, pl_str(wanted));
}

static void a_line_is_taken_apart(void)
{
    static const struct {
        const char *line;
        enum pl_reply_kind kind;
        const char *tag, *text, *code, *message;
    } rows[] = {
        { "OK", PL_REPLY_OK, "", "", "", "" },
        { "#a OK\n", PL_REPLY_OK, "#a", "", "", "" },
        { "ROW {\"A\":\"ERR x\"}\n", PL_REPLY_ROW, "", "{\"A\":\"ERR x\"}", "", "" },
        { "END {}", PL_REPLY_END, "", "{}", "", "" },
        { "#7 ERR Code two words\n", PL_REPLY_ERR, "#7", "Code two words", "Code", "two words" },
        { "ERR Code", PL_REPLY_ERR, "", "Code", "Code", "" },
        { "OKAY then", PL_REPLY_MALFORMED, "", "OKAY then", "", "" },
        { "#7", PL_REPLY_MALFORMED, "#7", "", "", "" },
        { "\n", PL_REPLY_MALFORMED, "", "", "", "" },
        { "", PL_REPLY_MALFORMED, "", "", "", "" },
    };

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct pl_reply_line line = pl_reply_line_read(pl_str(rows[i].line));

        CHECK_MSG(line.kind == rows[i].kind && is(line.tag, rows[i].tag) && is(line.text, rows[i].text) &&
                      is(line.code, rows[i].code) && is(line.message, rows[i].message),
                  "%s", rows[i].line);
    }
}

static int error_of(const char *lines)
{
    struct pl_reply_line last = pl_reply_line_read_last(pl_str(lines));

    return pl_reply_line_error(&last);
}

static void the_last_line_gives_the_error(void)
{
    CHECK(error_of("") == 0);
    CHECK(error_of("ROW {}\nEND {}\n") == 0);
    CHECK(error_of("OK \"the write may or may not have happened\"\n") == 0);
    CHECK(error_of("#1 ROW {}\n#1 ERR TransactionCanceledException no\n") == PL_ECANCELLED);
    CHECK(error_of("ERR InternalServerError the write may or may not have happened: a cut\n") == PL_EUNSURE);
    CHECK(error_of("ERR ValidationExceptionOfTomorrow no\n") == PL_EIO);
}

int main(void)
{
    RUN(a_line_is_taken_apart);
    RUN(the_last_line_gives_the_error);
    return test_summary();
}
