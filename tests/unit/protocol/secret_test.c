/* SPDX-License-Identifier: MIT */
#include "protocol/net/secret.h"

#include "scratch_dir.h"
#include "test.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/resource.h>
#include <sys/stat.h>

static const char first[] = "0123456789abcdef0123456789abcdef",
                  second[] = "another secret, for the days after the change";

static struct scratch_dir dir;
static char path[128];

static void write_file(const char *text, mode_t mode)
{
    FILE *out;

    unlink(path);
    out = fopen(path, "w");
    CHECK(out != NULL && fputs(text, out) >= 0 && fclose(out) == 0 && chmod(path, mode) == 0);
}

static void check_refused(const char *text, mode_t mode, const char *sentence)
{
    struct pl_secrets secrets = { .count = 77 };
    struct pl_reason why = { { 0 } };

    write_file(text, mode);
    CHECK(pl_secrets_read(path, &secrets, &why) == PL_ECONFIG && secrets.count == 77);
    CHECK_MSG(strstr(why.text, sentence) != NULL && strstr(why.text, path) != NULL, "%s", why.text);
}

static void a_file_has_one_line_or_several(void)
{
    struct pl_secrets secrets;
    char text[256];

    write_file(first, 0600);
    CHECK(pl_secrets_read(path, &secrets, NULL) == 0 && secrets.count == 1);
    CHECK(secrets.each[0].len == strlen(first) && memcmp(secrets.each[0].text, first, strlen(first)) == 0);

    snprintf(text, sizeof text, "\xEF\xBB\xBF\r\n  %s \r\n\n%s\n\n", first, second);
    write_file(text, 0400);
    CHECK(pl_secrets_read(path, &secrets, NULL) == 0 && secrets.count == 2);
    CHECK(secrets.each[0].len == strlen(first) && secrets.each[1].len == strlen(second));
    CHECK(memcmp(secrets.each[1].text, second, strlen(second)) == 0);
    pl_secrets_wipe(&secrets);
    CHECK(secrets.count == 0 && secrets.each[1].text[0] == '\0');
}

static void a_file_that_others_can_use_is_refused(void)
{
    check_refused(first, 0640, "chmod 600");
    check_refused(first, 0604, "chmod 600");
    check_refused(first, 0620, "chmod 600");
}

static void an_empty_or_short_secret_is_refused(void)
{
    char text[PL_SECRETS_MAX * 40 + 40] = "", *longer;

    check_refused("", 0600, "is empty");
    check_refused("\n \n", 0600, "is empty");
    check_refused("secret\n", 0600, "line 1");
    check_refused("0123456789abcdef0123456789abcdef\n\nshort\n", 0600, "line 3");
    for (int i = 0; i <= PL_SECRETS_MAX; i++) {
        strcat(text, first);
        strcat(text, "\n");
    }
    check_refused(text, 0600, "more than 8 lines");
    longer = calloc(1, 20000);
    memset(longer, 'x', 300);
    check_refused(longer, 0600, "has 300 characters");
    memset(longer, '\n', 19999);
    check_refused(longer, 0600, "too long a file");
    free(longer);
}

static void what_is_no_file_is_refused_at_once(void)
{
    struct pl_secrets secrets;
    struct pl_reason why;

    unlink(path);
    CHECK(pl_secrets_read(path, &secrets, &why) == PL_ECONFIG && strstr(why.text, "No such file") != NULL);
    CHECK(mkfifo(path, 0600) == 0);
    CHECK(pl_secrets_read(path, &secrets, &why) == PL_ECONFIG && strstr(why.text, "is no file") != NULL);
    unlink(path);
    CHECK(mkdir(path, 0700) == 0);
    CHECK(pl_secrets_read(path, &secrets, &why) == PL_ECONFIG && strstr(why.text, "is no file") != NULL);
    rmdir(path);
}

static void a_new_secret_is_for_its_owner_alone_and_good_at_once(void)
{
    struct pl_secrets one, other;
    struct stat info;
    mode_t mask = umask(0);

    unlink(path);
    CHECK(pl_secret_make(path, NULL) == 0);
    umask(mask);
    CHECK(stat(path, &info) == 0 && (info.st_mode & 0777) == 0600);
    CHECK(pl_secrets_read(path, &one, NULL) == 0 && one.count == 1 && one.each[0].len == 64);
    unlink(path);
    CHECK(pl_secret_make(path, NULL) == 0 && pl_secrets_read(path, &other, NULL) == 0);
    CHECK(memcmp(one.each[0].text, other.each[0].text, 64) != 0);
}

static void making_a_secret_never_overwrites(void)
{
    struct pl_secrets secrets;
    struct pl_reason why;

    write_file(first, 0600);
    CHECK(pl_secret_make(path, &why) == PL_EINUSE && strstr(why.text, "is there already") != NULL);
    CHECK(pl_secrets_read(path, &secrets, NULL) == 0 && memcmp(secrets.each[0].text, first, 32) == 0);
    unlink(path);
    CHECK(symlink("nowhere", path) == 0);
    CHECK(pl_secret_make(path, &why) == PL_EINUSE);
    unlink(path);
}

static void a_disk_that_takes_no_secret_leaves_no_file(void)
{
    struct rlimit old, none;
    struct pl_reason why;
    int rc;

    unlink(path);
    CHECK(getrlimit(RLIMIT_FSIZE, &old) == 0);
    none = (struct rlimit){ .rlim_cur = 10, .rlim_max = old.rlim_max };
    CHECK(setrlimit(RLIMIT_FSIZE, &none) == 0);
    rc = pl_secret_make(path, &why);
    CHECK(setrlimit(RLIMIT_FSIZE, &old) == 0);
    CHECK(rc == PL_EFULL && strstr(why.text, "cannot write") != NULL && access(path, F_OK) != 0);
    snprintf(path + strlen(dir.path), sizeof path - strlen(dir.path), "/no/where");
    CHECK(pl_secret_make(path, &why) == PL_EIO && strstr(why.text, "cannot make") != NULL);
}

int main(void)
{
    signal(SIGXFSZ, SIG_IGN);
    dir = scratch_dir_make();
    snprintf(path, sizeof path, "%s/secret", dir.path);
    RUN(a_file_has_one_line_or_several);
    RUN(a_file_that_others_can_use_is_refused);
    RUN(an_empty_or_short_secret_is_refused);
    RUN(what_is_no_file_is_refused_at_once);
    RUN(a_new_secret_is_for_its_owner_alone_and_good_at_once);
    RUN(making_a_secret_never_overwrites);
    RUN(a_disk_that_takes_no_secret_leaves_no_file);
    scratch_dir_remove(&dir);
    return test_summary();
}
