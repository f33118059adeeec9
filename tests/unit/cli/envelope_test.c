/* SPDX-License-Identifier: MIT */
#include "cli/repository/envelope.h"
#include "test.h"

#define NAME    "timeline/1"
#define CONTENT "a balance of 100, a balance of 100, a balance of 100"

static const struct pl_secret old_secret = { "old", 3 }, new_secret = { "new", 3 };
static struct pl_secrets only_old, only_new, rotated;
static struct pl_buf sealed, copy, opened;
static struct pl_reason why;

static int open_bytes(const struct pl_secrets *secrets, const char *name, struct pl_bytes bytes)
{
    pl_buf_clear(&copy);
    pl_buf_append_bytes(&copy, bytes);
    return pl_envelope_open(secrets, name, &copy, &opened, &why);
}

static bool opens(const struct pl_secrets *secrets, const char *content)
{
    return open_bytes(secrets, NAME, pl_buf_view(&sealed)) == 0 &&
           pl_bytes_equal(pl_buf_view(&opened), pl_str(content));
}

static bool is_refused(const struct pl_secrets *secrets, const char *words)
{
    return open_bytes(secrets, NAME, pl_buf_view(&sealed)) == PL_ECONFIG && strstr(why.text, words) != NULL;
}

static void the_first_secret_encrypts_and_all_decrypt(void)
{
    CHECK(pl_envelope_seal(&only_old, NAME, pl_str(CONTENT), &sealed) == 0);
    CHECK(opens(&only_old, CONTENT) && opens(&rotated, CONTENT) && is_refused(&only_new, "wrong key"));
    CHECK(pl_envelope_seal(&rotated, NAME, pl_str(""), &sealed) == 0);
    CHECK(opens(&only_new, "") && is_refused(&only_old, "wrong key"));
}

static void encrypted_and_plain_objects_are_not_mistaken_for_each_other(void)
{
    CHECK(pl_envelope_seal(NULL, NAME, pl_str(CONTENT), &sealed) == 0);
    CHECK(opens(NULL, CONTENT) && is_refused(&only_old, "is not encrypted"));
    CHECK(pl_envelope_seal(&only_old, NAME, pl_str(CONTENT), &sealed) == 0);
    CHECK(is_refused(NULL, "is encrypted") && memmem(sealed.data, sealed.len, "balance", 7) == NULL);
}

static void any_change_cut_or_renaming_is_refused(void)
{
    const struct pl_secrets *each[] = { NULL, &only_old };

    for (size_t i = 0; i < 2; i++) {
        CHECK(pl_envelope_seal(each[i], NAME, pl_str(CONTENT), &sealed) == 0);
        CHECK(open_bytes(each[i], "timeline/2", pl_buf_view(&sealed)) == PL_ECORRUPT);
        for (size_t at = 0; at < sealed.len; at++) {
            CHECK(open_bytes(each[i], NAME, pl_bytes(sealed.data, at)) == PL_ECORRUPT);
            sealed.data[at] ^= 4;
            CHECK_MSG(open_bytes(each[i], NAME, pl_buf_view(&sealed)) != 0, "byte %zu", at);
            sealed.data[at] ^= 4;
        }
        CHECK(opens(each[i], CONTENT));
    }
}

int main(void)
{
    only_old = (struct pl_secrets){ { old_secret }, 1 };
    only_new = (struct pl_secrets){ { new_secret }, 1 };
    rotated = (struct pl_secrets){ { new_secret, old_secret }, 2 };
    RUN(the_first_secret_encrypts_and_all_decrypt);
    RUN(encrypted_and_plain_objects_are_not_mistaken_for_each_other);
    RUN(any_change_cut_or_renaming_is_refused);
    pl_buf_deinit(&sealed);
    pl_buf_deinit(&copy);
    pl_buf_deinit(&opened);
    return test_summary();
}
