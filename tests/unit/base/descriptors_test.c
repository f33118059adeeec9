/* SPDX-License-Identifier: MIT */
#include "base/descriptors.h"

#include "test.h"

#include <fcntl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

/* In a child, as it is about the process's own. True when `body` says so. */
static bool in_child(bool (*body)(void))
{
    pid_t child = fork();
    int status;

    if (child == 0)
        _exit(body() ? 0 : 1);
    return waitpid(child, &status, 0) == child && WIFEXITED(status) && WEXITSTATUS(status) == 0;
}

static bool a_file_gets_a_number_of_its_own(void)
{
    struct stat null, at[3];
    int file;

    for (int fd = 0; fd < 3; fd++)
        close(fd);
    pl_descriptors_occupy_standard();
    file = open("/", O_RDONLY);
    for (int fd = 0; fd < 3; fd++)
        if (fstat(fd, &at[fd]) != 0)
            return false;
    return file > 2 && stat("/dev/null", &null) == 0 && at[0].st_rdev == null.st_rdev &&
           at[2].st_rdev == null.st_rdev && write(2, "x", 1) == 1;
}

static void closed_standard_descriptors_are_occupied(void)
{
    CHECK(in_child(a_file_gets_a_number_of_its_own));
}

static bool an_open_one_keeps_its_file(void)
{
    struct stat before, after;

    if (fstat(1, &before) != 0)
        return false;
    close(0);
    pl_descriptors_occupy_standard();
    return fstat(1, &after) == 0 && before.st_ino == after.st_ino && fcntl(0, F_GETFD) >= 0;
}

static void standard_descriptors_that_are_open_stay_what_they_are(void)
{
    CHECK(in_child(an_open_one_keeps_its_file));
}

static bool as_many_can_be_opened_as_are_left(void)
{
    struct rlimit low = { .rlim_cur = 50, .rlim_max = 80 };
    uint64_t left, opened = 0;

    if (setrlimit(RLIMIT_NOFILE, &low) != 0 || pl_descriptors_raise_limit() != 80)
        return false;
    left = pl_descriptors_left();
    while (dup(0) >= 0)
        opened++;
    return left > 0 && left == opened && pl_descriptors_left() == 0;
}

static void what_is_left_is_counted_under_the_raised_limit(void)
{
    CHECK(in_child(as_many_can_be_opened_as_are_left));
}

int main(void)
{
    RUN(closed_standard_descriptors_are_occupied);
    RUN(standard_descriptors_that_are_open_stay_what_they_are);
    RUN(what_is_left_is_counted_under_the_raised_limit);
    return test_summary();
}
