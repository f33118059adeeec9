/* SPDX-License-Identifier: MIT */
#include "protocol/net/secret.h"

#include "base/clock.h"
#include "base/text.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

enum { FILE_BYTES_MAX = 16 * 1024, NEW_SECRET_NUMBERS = 4 };

/* --- reading --- */

static int cannot(const char *what, const char *path, struct pl_reason *why)
{
    return pl_reason_set(why, PL_ECONFIG, "cannot %s the cluster's secret %s: %s", what, path,
                         strerror(errno));
}

/*
 * Kubernetes and systemd give a service a file of root that its group, or an access control list, lets it read.
 * Root accepts that only if the group is another than its own, or for a mounted secret, which not even the owner may write.
 */
static mode_t forbidden_modes(const struct stat *info)
{
    bool is_provided =
        info->st_uid == 0 && (geteuid() != 0 || info->st_gid != getegid() || (info->st_mode & S_IWUSR) == 0);

    return is_provided ? S_IWGRP | S_IRWXO : S_IRWXG | S_IRWXO;
}

static int check_file(int fd, const char *path, struct pl_reason *why)
{
    struct stat info;

    if (fstat(fd, &info) != 0)
        return cannot("read", path, why);
    if (!S_ISREG(info.st_mode))
        return pl_reason_set(why, PL_ECONFIG, "the cluster's secret %s is no file", path);
    if ((info.st_mode & forbidden_modes(&info)) != 0)
        return pl_reason_set(why, PL_ECONFIG,
                             "others than its owner may use the cluster's secret %s: run chmod 600 on it",
                             path);
    return 0;
}

static int read_all(int fd, const char *path, char *to, size_t *len, struct pl_reason *why)
{
    ssize_t got = 0;

    for (*len = 0; *len < FILE_BYTES_MAX; *len += (size_t)got) {
        got = read(fd, to + *len, FILE_BYTES_MAX - *len);
        if (got < 0)
            return cannot("read", path, why);
        if (got == 0)
            return 0;
    }
    return pl_reason_set(why, PL_ECONFIG,
                         "the cluster's secret %s is too long a file: perilune secret makes one", path);
}

static int add_line(struct pl_secrets *secrets, struct pl_bytes line, uint32_t number, const char *path,
                    struct pl_reason *why)
{
    struct pl_secret *secret = &secrets->each[secrets->count];

    line = pl_bytes_trim(line);
    if (line.len == 0)
        return 0;
    if (secrets->count == PL_SECRETS_MAX)
        return pl_reason_set(why, PL_ECONFIG, "the cluster's secret %s has more than %d lines", path,
                             PL_SECRETS_MAX);
    if (line.len < PL_SECRET_LEN_MIN || line.len > PL_SECRET_LEN_MAX)
        return pl_reason_set(
            why, PL_ECONFIG,
            "line %u of the cluster's secret %s has %zu characters, and %d to %d are allowed: "
            "perilune secret makes a good one",
            number, path, line.len, PL_SECRET_LEN_MIN, PL_SECRET_LEN_MAX);
    memcpy(secret->text, line.data, line.len);
    secret->len = line.len;
    secrets->count++;
    return 0;
}

static int read_lines(struct pl_secrets *secrets, struct pl_bytes text, const char *path,
                      struct pl_reason *why)
{
    int rc = 0;

    for (uint32_t number = 1; text.len > 0 && rc == 0; number++) {
        const char *end = memchr(text.data, '\n', text.len);
        size_t len = end == NULL ? text.len : (size_t)(end - text.data);

        rc = add_line(secrets, pl_bytes(text.data, len), number, path, why);
        len += end != NULL;
        text = pl_bytes(text.data + len, text.len - len);
    }
    if (rc == 0 && secrets->count == 0)
        rc = pl_reason_set(why, PL_ECONFIG, "the cluster's secret %s is empty: perilune secret makes one",
                           path);
    return rc;
}

static int read_file(int fd, const char *path, struct pl_secrets *out, struct pl_reason *why)
{
    char text[FILE_BYTES_MAX];
    struct pl_secrets secrets = { 0 };
    size_t len;
    int rc = read_all(fd, path, text, &len, why);

    if (rc == 0)
        rc = pl_text_clean(text, &len, why);
    if (rc == 0)
        rc = read_lines(&secrets, pl_bytes(text, len), path, why);
    if (rc == 0)
        *out = secrets;
    explicit_bzero(text, sizeof text);
    pl_secrets_wipe(&secrets);
    return rc;
}

int pl_secrets_read(const char *path, struct pl_secrets *out, struct pl_reason *why)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK); /* else a pipe would wait for its writer */
    int rc;

    if (fd < 0)
        return cannot("read", path, why);
    rc = check_file(fd, path, why);
    if (rc == 0)
        rc = read_file(fd, path, out, why);
    close(fd);
    return rc;
}

void pl_secrets_wipe(struct pl_secrets *secrets)
{
    explicit_bzero(secrets, sizeof *secrets);
}

/* --- making one --- */

static void write_secret(char *to, size_t room)
{
    struct pl_random random = pl_random_system();
    size_t len = 0;

    for (int i = 0; i < NEW_SECRET_NUMBERS; i++)
        len += (size_t)snprintf(to + len, room - len, "%016llx", (unsigned long long)pl_random_next(&random));
    snprintf(to + len, room - len, "\n");
}

int pl_secret_make(const char *path, struct pl_reason *why)
{
    char text[16 * NEW_SECRET_NUMBERS + 2];
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, S_IRUSR | S_IWUSR);
    int rc = 0;

    if (fd < 0 && errno == EEXIST)
        return pl_reason_set(why, PL_EINUSE, "%s is there already, and stays as it is", path);
    if (fd < 0)
        return pl_reason_set(why, PL_EIO, "cannot make %s: %s", path, strerror(errno));
    write_secret(text, sizeof text);
    errno = ENOSPC; /* what a short write means */
    if (write(fd, text, strlen(text)) != (ssize_t)strlen(text) || fsync(fd) != 0) {
        rc = pl_reason_set(why, pl_error_from_errno(errno), "cannot write %s: %s", path, strerror(errno));
        unlink(path);
    }
    explicit_bzero(text, sizeof text);
    close(fd);
    return rc;
}
