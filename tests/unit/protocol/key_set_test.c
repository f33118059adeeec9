/* SPDX-License-Identifier: MIT */
#include "model/operation.h"
#include "protocol/access/key_set.h"

#include "failing_allocation.h"

#include <fnmatch.h>

static const struct pl_access_key root = { { "root", 4 }, { "r", 1 } };
static const struct pl_access_keys others = { &root, 1 };

static struct pl_key_set *parse(const char *text)
{
    struct pl_key_set *set = NULL;

    return pl_key_set_parse("keys", pl_str(text), &others, &set, NULL) == 0 ? set : NULL;
}

static const struct pl_access_key *find(const struct pl_key_set *set, const char *id)
{
    return pl_access_key_find(pl_key_set_keys(set), pl_str(id));
}

static void a_key_means_the_same_however_it_is_saved(void)
{
    static const char *const texts[] = {
        "app s#3= read=Aaa,B* write=Ccc",
        "\xEF\xBB\xBF"
        "app s#3= read=Aaa,B* write=Ccc\r\n",
        "# caf\xE9\r\r  app\ts#3=\tread=Aaa read=B*\twrite=Ccc # admin=*\r",
        "app\xC2\xA0s#3= READ = Aaa , B*, Write= Ccc,\xC2\xA0\n\n",
    };

    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        struct pl_key_set *set = parse(texts[i]);
        const struct pl_access_key *key = set == NULL ? NULL : find(set, "app");

        CHECK(key != NULL && pl_bytes_equal(key->secret, pl_str("s#3=")) && key->grant_count == 3 &&
              pl_key_may(key, PL_PERMISSION_READ, pl_str("Aaa")) &&
              pl_key_may(key, PL_PERMISSION_READ, pl_str("Bbb")) &&
              pl_key_may(key, PL_PERMISSION_WRITE, pl_str("Ccc")) &&
              !pl_key_may(key, PL_PERMISSION_READ, pl_str("Ccc")));
        pl_key_set_unref(set);
    }
}

static void a_mistake_is_reported_with_its_line_and_without_its_words(void)
{
    static const char *const lines[][2] = {
        { "HIDDEN", "expected a secret" },
        { "app read=HIDDEN write=*", "expected a secret" },
        { "app #HIDDEN read=*", "expected a secret" },
        { "app:HIDDEN read=*", "expected an ID" },
        { "app,HIDDEN,read=*", "expected an ID" },
        { "app \"HIDDEN\" read=*", "a secret has only" },
        { "app HIDDEN\xE2\x80\x8B read=*", "a secret has only" },
        { "app HIDDEN", "the key has no permission" },
        { "app x HIDDEN= read=*", "permission 1 does not" },
        { "app HIDDEN admin", "permission 1 does not" },
        { "app x read=Aaa HIDDEN", "permission 2 does not" },
        { "app HIDDEN raed=Aaa",
          "permission 1 does not begin with read=, write=, call=, replicate= or admin=. Two valid examples" },
        { "app HIDDEN read=Aaa, *", "a * among the names after read=" },
        { "app HIDDEN write=*,Aaa", "a * among the names after write=" },
        { "app HIDDEN read=", "expected names after read=" },
        { "app HIDDEN read= write=*", "expected names after read=" },
        { "app HIDDEN read=Aaa,,Bbb", "expected names after read=" },
        { "app HIDDEN call=a;b", "expected names after call=" },
        { "first HIDDEN read=*", "the key in line 1 has" },
        { "root HIDDEN read=*", "a key of --access-keys has" },
    };

    for (size_t i = 0; i < sizeof lines / sizeof lines[0]; i++) {
        struct pl_key_set *set = NULL;
        struct pl_reason why;
        char text[128], expected[128];

        snprintf(text, sizeof text, "first x read=*\r\n\r\n%s\r\n", lines[i][0]);
        snprintf(expected, sizeof expected, "keys:3: %s", lines[i][1]);
        CHECK(pl_key_set_parse("keys", pl_str(text), &others, &set, &why) == PL_ECONFIG && set == NULL);
        CHECK(pl_bytes_has_prefix(pl_str(why.text), pl_str(expected)) && strstr(why.text, "HIDDEN") == NULL);
    }
}

static void each_key_is_found_among_any_number(void)
{
    struct pl_buf text = { 0 };

    for (int count = 0; count < 40; count++) {
        struct pl_key_set *set = NULL;
        char id[16];

        CHECK(pl_key_set_parse("keys", pl_buf_view(&text), &others, &set, NULL) == 0);
        for (int i = 0; i <= count; i++) {
            const struct pl_access_key *key;

            snprintf(id, sizeof id, "k%d", i);
            key = find(set, id);
            CHECK(i == count ? key == NULL : key != NULL && pl_key_may(key, PL_PERMISSION_READ, pl_str(id)));
        }
        CHECK(!find(set, "root")->is_limited && find(set, "zz") == NULL);
        pl_key_set_unref(set);
        pl_buf_append_format(&text, "k%d secret write=* read=k%d\n", count, count);
    }
    pl_buf_deinit(&text);
}

/* The `number`th of all words over these letters. */
static void spell(unsigned number, const char *letters, char out[16])
{
    for (; number > 0; number = (number - 1) / (unsigned)strlen(letters))
        *out++ = letters[(number - 1) % strlen(letters)];
    *out = '\0';
}

static void patterns_match_as_those_of_the_shell(void)
{
    char pattern[16], name[16];

    for (unsigned p = 1; p < 364; p++) {
        struct pl_grant grant;
        struct pl_access_key key = { .is_limited = true, .grant_count = 1, .grants = &grant };

        spell(p, "ab*", pattern);
        grant = pl_grant_make(PL_PERMISSION_READ, pl_str(pattern));
        for (unsigned n = 0; n < 127; n++) {
            spell(n, "ab", name);
            CHECK(pl_key_may(&key, PL_PERMISSION_READ, pl_str(name)) == (fnmatch(pattern, name, 0) == 0));
        }
    }
}

static void an_operation_without_a_rule_is_denied_even_to_an_administrator(void)
{
    struct pl_key_set *set = parse("ops x admin=*");
    struct pl_access access = { .key = find(set, "ops") };
    struct pl_operation op;

    pl_operation_init(&op, PL_OP_COMMIT);
    CHECK(pl_access_require_operation(&access, &op) == PL_EDENIED);
    pl_operation_deinit(&op);
    pl_key_set_unref(set);
}

static void a_faulty_line_keeps_only_the_key_that_it_begins_with(void)
{
    static const struct {
        const char *text, *secret; /* of the key `app` afterwards; NULL: it is revoked */
        uint32_t grant_count;
    } cases[] = {
        { "", NULL },
        { "app old read=Ccc", "old", 1 },
        { "app old raed=Ccc", "old", 2 },
        { "app old read=Ccc wirte=Ddd", "old", 2 },
        { "app old", "old", 2 },
        { "app new raed=Ccc", NULL },
        { "app read=Ccc", NULL },
        { "/app old read=Ccc", NULL },
        { "#app old read=Ccc", NULL },
        { "app old raed=Ccc\napp new read=Ccc", "new", 1 },
        { "app new read=Ccc\r\napp old admin=*", "old", 2 },
        { "app new read=Ccc\rapp newer read=Ccc", NULL },
        { "app new read=Ccc # caf\xE9", "new", 1 },
    };
    struct pl_key_set *old = parse("gone g admin=*\napp old read=Aaa write=Bbb"), *set = NULL;

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const struct pl_access_key *key;
        char text[200];

        snprintf(text, sizeof text, "\xEF\xBB\xBF%s\nroot x admin=*\ntypo t raed=*\n%s", "added a call=*",
                 cases[i].text);
        CHECK(pl_key_set_salvage(pl_str(text), &others, old, &set) == 0);
        CHECK(find(set, "added") != NULL && find(set, "gone") == NULL && find(set, "typo") == NULL);
        CHECK(pl_bytes_equal(find(set, "root")->secret, root.secret));
        key = find(set, "app");
        CHECK_MSG(cases[i].secret == NULL
                      ? key == NULL
                      : key != NULL && pl_bytes_equal(key->secret, pl_str(cases[i].secret)) &&
                            key->grant_count == cases[i].grant_count,
                  "%s", cases[i].text);
        pl_key_set_unref(set);
    }
    CHECK(pl_key_set_salvage(pl_bytes("a\0p\0p\0", 6), &others, old, &set) == PL_ECONFIG);
    pl_key_set_unref(old);
}

static void without_memory_there_is_no_set(void)
{
    for (long n = 0; allocation_failing(n, false); n++) {
        struct pl_key_set *set = NULL;
        int rc = pl_key_set_parse("keys", pl_str("a b read=*\nc d call=*"), &others, &set, NULL);

        CHECK(rc == (allocation_failed() ? PL_ENOMEM : 0) && (set != NULL) == (rc == 0));
        pl_key_set_unref(set);
    }
}

int main(void)
{
    RUN(a_key_means_the_same_however_it_is_saved);
    RUN(a_mistake_is_reported_with_its_line_and_without_its_words);
    RUN(each_key_is_found_among_any_number);
    RUN(patterns_match_as_those_of_the_shell);
    RUN(an_operation_without_a_rule_is_denied_even_to_an_administrator);
    RUN(a_faulty_line_keeps_only_the_key_that_it_begins_with);
    RUN(without_memory_there_is_no_set);
    return test_summary();
}
