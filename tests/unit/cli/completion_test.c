/* SPDX-License-Identifier: MIT */
#include "cli/shell/completion.h"

#include "test.h"

/* The tables Messages, with two indexes and a trigger, and Users. */
static void name(void *state, enum pl_lookup_kind kind, struct pl_bytes source, struct pl_buf *names)
{
    bool messages = pl_bytes_has_prefix(source, pl_str("Messages"));
    const char *found = "";

    (void)state;
    if (kind == PL_LOOKUP_TABLES)
        found = "Messages\nUsers\n";
    else if (kind == PL_LOOKUP_INDEXES && messages)
        found = "Messages/ByLikes\nMessages/ByUser\n";
    else if (kind == PL_LOOKUP_TRIGGERS && messages)
        found = "Messages/welcome\n";
    else if (kind == PL_LOOKUP_KEY)
        found = messages ? "ChatID\nMsgID\n" : "UserID\n";
    else if (kind == PL_LOOKUP_ATTRIBUTES && pl_bytes_equal(source, pl_str("Messages/ByUser")))
        found = "ChatID\nPreview\n";
    else if (kind == PL_LOOKUP_ATTRIBUTES)
        found = "ChatID\nMsgID\nLikes\nlinks\nLast seen\n2nd\n";
    pl_buf_append_bytes(names, pl_str(found));
}

/* `expected` has the words with spaces between them, each as it is inserted, or "" for none. */
static void check(const char *text, const char *typed, const char *common, const char *expected)
{
    struct pl_completion c;

    pl_complete(pl_str(text), name, NULL, &c);
    for (size_t i = 0; i < c.words.len; i++)
        if (c.words.data[i] == '\n')
            c.words.data[i] = i + 1 < c.words.len ? ' ' : '\0';
    CHECK_MSG(pl_bytes_equal(c.typed, pl_str(typed)), "%s: %.*s", text, (int)c.typed.len, c.typed.data);
    CHECK_MSG(strcmp(c.count == 0 ? "" : c.words.data, expected) == 0, "%s: %s", text, c.words.data);
    CHECK_MSG(pl_bytes_equal(pl_buf_view(&c.common), pl_str(common)), "%s: %.*s", text, (int)c.common.len,
              c.common.data);
    pl_completion_deinit(&c);
}

static void a_statement_begins_with_a_verb(void)
{
    check("", "", "",
          "PUT GET UPDATE DEL QUERY SCAN COUNT SEARCH BATCH TRANSACT CALL EVAL TABLES DESCRIBE CREATE "
          "ALTER DROP RECOVERY TAIL DEADLETTERS JOB RING NODES NODE REGION STATS RELOAD UPGRADE CHECK BACKUP "
          "ARCHIVE PING HELLO AUTH "
          "HELP ORDER QUIT WATCH INVALIDATE HEALTH METRICS WHOAMI SYNC CLIENTS CONFIG PROBLEMS");
    check("qu", "qu", "QU", "QUERY QUIT");
    check("  UPD", "UPD", "UPDATE", "UPDATE");
    check("HELP D", "D", "D", "DEL DESCRIBE DROP DEADLETTERS");
    check("NONSENSE ", "", "", "");
}

static void a_verb_is_followed_by_what_it_takes(void)
{
    check("GET ", "", "", "Messages Users");
    check("GET M", "M", "Messages", "Messages");
    check("scan M", "M", "Messages", "Messages Messages/ByLikes Messages/ByUser");
    check("SCAN Messages/ByU", "Messages/ByU", "Messages/ByUser", "Messages/ByUser");
    check("DEADLETTERS Messages/", "Messages/", "Messages/welcome", "Messages/welcome");
    check("STATS U", "U", "Users", "Users");
    check("BATCH ", "", "", "GET WRITE");
    check("RELOAD ", "", "", "CHECK FORCE");
    check("TAIL Messages ", "", "FROM", "FROM");
    check("TAIL Messages FROM ", "", "", "oldest latest");
    check("DEADLETTERS Messages/welcome R", "R", "REPLAY", "REPLAY");
    check("REGION RE", "RE", "RE", "REMOVE RESUME REJOIN");
    check("REGION wait ", "", "", "Messages Users");
    check("REGION PAUSE ", "", "", "");
    check("PING ", "", "", "");
}

static void json_begins_with_a_brace(void)
{
    check("GET Users ", "", "{\"", "{\"");
    check("CREATE Notes ", "", "{\"", "{\"");
    check("BATCH GET ", "", "{\"", "{\"");
    check("SCAN Users AFTER ", "", "{\"", "{\"");
}

static void a_text_search_has_its_own_clauses(void)
{
    check("SEARCH Messages/ByText \"a\" M", "M", "MATCH", "MATCH");
    check("SEARCH Messages/ByText \"a\" MATCH ", "", "A", "ANY ALL");
    check("SEARCH Messages/ByText \"a\" SNIPPETS Ch", "Ch", "ChatID", "ChatID");
    check("SEARCH Messages/ByText \"a\" AFTER ", "", "", "");
}

static void json_has_the_members_that_are_missing(void)
{
    check("GET Messages {\"", "", "", "ChatID MsgID");
    check("GET Messages {\"ChatID\":\"a\", \"", "", "MsgID", "MsgID");
    check("PUT Messages {\"La", "La", "Last seen", "Last seen");
    check("SCAN Messages AFTER {\"M", "M", "MsgID", "MsgID");
    check("BATCH GET {\"", "", "", "Messages Users");
    /* Values, lists, objects in objects, and other JSON have names that nobody knows. */
    check("GET Messages {\"ChatID\":\"", "", "", "");
    check("PUT Messages {\"Tags\":[\"a\",\"", "", "", "");
    check("PUT Messages {\"Place\":{\"", "", "", "");
    check("PUT Messages {\"Likes\":1,", "", "", "");
    check("SCAN Messages NAMES {\"", "", "", "");
    check("ALTER Messages {\"", "", "", "");
}

static void clauses_follow_and_none_comes_twice(void)
{
    check("DEL Users {\"UserID\":\"a {\\\" b\"} ", "", "", "IF ELSE RETURN NAMES VALUES CAPACITY RAW");
    check("GET Users {\"UserID\":1} SELECT a CAPACITY TOTAL ", "", "", "CONSISTENT NAMES");
    check("SCAN Messages COUNT L", "L", "LIMIT", "LIMIT");
    check("SCAN Messages li", "li", "LIMIT", "LIMIT");
}

static void clauses_have_their_own_words(void)
{
    check("DEL Users {} RETURN ", "", "", "ALL_OLD ALL_NEW UPDATED_OLD UPDATED_NEW NONE");
    check("SCAN Users CAPACITY T", "T", "TOTAL", "TOTAL");
    check("SCAN Users LIMIT ", "", "", "");
}

static void expressions_have_attributes(void)
{
    const char *all = "ChatID MsgID Likes links"; /* the other names need a placeholder */

    check("QUERY Messages WHERE ", "", "", all);
    check("SCAN Messages FILTER size(", "", "", all);
    check("SCAN Messages FILTER NOT ", "", "", all);
    check("UPDATE Messages {} SET Likes = 1, ", "", "", all);
    check("SCAN Messages FILTER ChatID = \"x\" AND m", "m", "MsgID", "MsgID");
    check("QUERY Messages/ByUser WHERE P", "P", "Preview", "Preview");
    check("QUERY Messages WHERE ChatID = \"x\" F", "F", "FILTER", "FILTER");
    check("SCAN Messages FILTER contains(Likes, 1) SEL", "SEL", "SELECT", "SELECT");
}

static void the_case_that_was_typed_comes_first(void)
{
    check("GET u", "u", "Users", "Users");
    check("SCAN Messages FILTER li", "li", "links", "links");
    check("SCAN Messages FILTER LI", "LI", "", "Likes links");
}

int main(void)
{
    RUN(a_statement_begins_with_a_verb);
    RUN(a_verb_is_followed_by_what_it_takes);
    RUN(json_begins_with_a_brace);
    RUN(a_text_search_has_its_own_clauses);
    RUN(json_has_the_members_that_are_missing);
    RUN(clauses_follow_and_none_comes_twice);
    RUN(clauses_have_their_own_words);
    RUN(expressions_have_attributes);
    RUN(the_case_that_was_typed_comes_first);
    return test_summary();
}
