/* SPDX-License-Identifier: MIT */
#include "cli/shell/statement.h"

#include "test.h"

/* What a line becomes. */
static void check(const char *line, const char *expected)
{
    struct pl_statement s = { 0 };

    CHECK_MSG(pl_statement_add(&s, pl_str(line), 1) == PL_STATEMENT_WHOLE, "%s", line);
    pl_statement_spell(&s);
    CHECK_MSG(pl_bytes_equal(pl_buf_view(&s.text), pl_str(expected)), "%s: %.*s", line, (int)s.text.len,
              s.text.data);
    pl_statement_deinit(&s);
}

static void verbs_and_clauses_may_be_written_small(void)
{
    check("scan Messages filter Likes > 3 and not Likes in (7) limit 5 select Text, Likes",
          "SCAN Messages FILTER Likes > 3 and not Likes in (7) LIMIT 5 SELECT Text, Likes");
    check("query Notes/ByDay where Day = \"limit 1\" desc consistent",
          "QUERY Notes/ByDay WHERE Day = \"limit 1\" DESC CONSISTENT");
    check("update Users {\"limit\":1} set a = if_not_exists(a, 0) + 1 remove b return all_new",
          "UPDATE Users {\"limit\":1} SET a = if_not_exists(a, 0) + 1 REMOVE b RETURN ALL_NEW");
    check("del Users {\"Id\":1} if @owner {\"if\":2} else All_Old capacity Total",
          "DEL Users {\"Id\":1} IF @owner {\"if\":2} ELSE ALL_OLD CAPACITY TOTAL");
    check("scan Users segment 0 of 4", "SCAN Users SEGMENT 0 OF 4");
    check("batch get {\"Users\":[]}", "BATCH GET {\"Users\":[]}");
    check("tail Users from OLDEST", "TAIL Users FROM oldest");
    check("deadletters Users/mail purge 7", "DEADLETTERS Users/mail PURGE 7");
}

static void names_keep_their_case(void)
{
    check("SCAN limit FILTER count > 3 AND limit = values", "SCAN limit FILTER count > 3 AND limit = values");
    check("SCAN Users SELECT count, limit", "SCAN Users SELECT count, limit");
    check("UPDATE Users {\"Id\":1} SET filter = :set, #if = limit + count",
          "UPDATE Users {\"Id\":1} SET filter = :set, #if = limit + count");
    check("UPDATE Rooms {\"Id\":1} SET free = total - capacity",
          "UPDATE Rooms {\"Id\":1} SET free = total - capacity");
    check("GET Users {\"Id\":1} SELECT a.limit", "GET Users {\"Id\":1} SELECT a.limit");
    check("HELP count", "HELP count");
    check("AUTH limit select;", "AUTH limit select;");
    check("NONSENSE a limit", "NONSENSE a limit");
}

static void a_semicolon_may_end_it(void)
{
    check("exit ;", "QUIT");
    check("SCAN Users FILTER a = \";\";;", "SCAN Users FILTER a = \";\"");
}

static void lua_mode_keeps_lines_as_they_are(void)
{
    static const char *const lines[] = { "eval", "count = { \"a\\n\";", "", "# limit", "put }" };
    struct pl_statement s = { 0 };

    for (size_t i = 0; i < sizeof lines / sizeof lines[0]; i++) {
        CHECK(!pl_statement_ends_before(&s, pl_str(lines[i])));
        CHECK(pl_statement_add(&s, pl_str(lines[i]), 1) == PL_STATEMENT_OPEN);
    }
    CHECK(pl_statement_add(&s, pl_str(" . "), 1) == PL_STATEMENT_WHOLE);
    pl_statement_spell(&s);
    CHECK(pl_bytes_equal(pl_buf_view(&s.text),
                         pl_str("EVAL \"count = { \\\"a\\\\n\\\";\\n\\n# limit\\nput }\\n\"")));
    pl_statement_clear(&s);
    CHECK(pl_statement_add(&s, pl_str("PING"), 1) == PL_STATEMENT_WHOLE);
    pl_statement_deinit(&s);
}

int main(void)
{
    RUN(verbs_and_clauses_may_be_written_small);
    RUN(names_keep_their_case);
    RUN(a_semicolon_may_end_it);
    RUN(lua_mode_keeps_lines_as_they_are);
    return test_summary();
}
