/* SPDX-License-Identifier: MIT */
#include "daemon/http/dax_shared.h"

#include "base/clock.h"
#include "base/folder.h"

#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>

/* A file may be the concatenation of several full ones. */
enum { FILE_BYTES_MAX = 4 * PL_DAX_NAMES_BYTES_MAX, READ_BYTES = 64 * 1024 };

static const char heading[] = "# Attribute lists of DAX clients\n";

static int append(struct pl_dax_shared *shared, struct pl_bytes text, struct pl_reason *why)
{
    if (shared->path == NULL)
        return 0;
    while (text.len > 0) {
        ssize_t len = write(shared->fd, text.data, text.len);

        if (len < 0 && errno != EINTR)
            return pl_file_failed("write", shared->path, why);
        if (len > 0)
            text = pl_bytes(text.data + len, text.len - (size_t)len);
    }
    return fdatasync(shared->fd) == 0 ? 0 : pl_file_failed("sync", shared->path, why);
}

static int read_file(struct pl_dax_shared *shared, struct pl_buf *text, struct pl_reason *why)
{
    while (text->len <= FILE_BYTES_MAX) {
        char *room = pl_buf_reserve(text, READ_BYTES);
        ssize_t len = room == NULL ? 0 : read(shared->fd, room, READ_BYTES);

        if (len == 0)
            return pl_buf_status(text);
        if (len < 0 && errno != EINTR)
            return pl_file_failed("read", shared->path, why);
        text->len += len > 0 ? (size_t)len : 0;
    }
    return pl_reason_set(why, PL_ECONFIG, "%s is too large for a file of attribute lists", shared->path);
}

static int load(struct pl_dax_shared *shared, struct pl_bytes text, struct pl_reason *why)
{
    int rc = 0;

    if (text.len < strlen(heading) && pl_bytes_has_prefix(pl_str(heading), text))
        return append(shared, pl_str(heading + text.len), why);
    if (!pl_bytes_has_prefix(text, pl_str(heading)))
        return pl_reason_set(why, PL_ECONFIG, "%s is not a file of attribute lists: name a new file",
                             shared->path);
    shared->ends_in_line = text.data[text.len - 1] != '\n';
    for (const char *end; rc == 0 && (end = memchr(text.data, '\n', text.len)) != NULL;) {
        struct pl_bytes line = pl_bytes(text.data, (size_t)(end - text.data));

        if (line.len > 0 && line.data[0] == '[' && end[-1] == ']')
            rc = pl_dax_names_keep(shared->names, line, why);
        text = pl_bytes(end + 1, text.len - line.len - 1);
    }
    /* A process that was killed may have written lists that it never synced. */
    return rc == 0 ? append(shared, pl_str(""), why) : rc;
}

static int open_file(struct pl_dax_shared *shared, struct pl_reason *why)
{
    struct pl_buf text = { 0 };
    int rc;

    shared->fd = open(shared->path, O_RDWR | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    if (shared->fd < 0)
        return pl_file_failed("open", shared->path, why);
    if (flock(shared->fd, LOCK_EX | LOCK_NB) != 0)
        return errno != EWOULDBLOCK
                   ? pl_file_failed("lock", shared->path, why)
                   : pl_reason_set(why, PL_ELOCKED, "another process uses %s: each needs its own --dax-names",
                                   shared->path);
    rc = read_file(shared, &text, why);
    if (rc == 0)
        rc = load(shared, pl_buf_view(&text), why);
    pl_buf_deinit(&text);
    return rc == 0 ? pl_file_sync_name(shared->path, why) : rc;
}

/* The protocol announces an address as bytes. */
static int resolve(struct pl_dax_shared *shared, struct pl_reason *why)
{
    struct addrinfo hints = { .ai_socktype = SOCK_STREAM }, *found;
    int rc = getaddrinfo(shared->advertised.host, NULL, &hints, &found);

    if (rc != 0)
        return pl_reason_set(why, PL_ECONFIG, "--advertise-dax: cannot resolve %s: %s",
                             shared->advertised.host, gai_strerror(rc));
    memcpy(&shared->resolved, found->ai_addr, found->ai_addrlen);
    freeaddrinfo(found);
    return 0;
}

int pl_dax_shared_open(const char *path, const struct pl_address *advertised, struct pl_dax_shared **out,
                       struct pl_reason *why)
{
    struct pl_random random = pl_random_system();
    struct pl_dax_shared *shared = malloc(sizeof *shared);
    int rc;

    if (shared == NULL)
        return PL_ENOMEM;
    *shared = (struct pl_dax_shared){ .names = pl_dax_names_new(pl_random_next(&random)),
                                      .advertised = *advertised,
                                      .fd = -1,
                                      .path = path == NULL ? NULL : strdup(path) };
    pthread_mutex_init(&shared->file_lock, NULL);
    rc = shared->names == NULL || (path != NULL && shared->path == NULL) ? PL_ENOMEM : 0;
    if (rc == 0 && advertised->host[0] != '\0')
        rc = resolve(shared, why);
    if (rc == 0 && path != NULL)
        rc = open_file(shared, why);
    if (rc == 0)
        *out = shared;
    else
        pl_dax_shared_close(shared);
    return rc;
}

void pl_dax_shared_close(struct pl_dax_shared *shared)
{
    if (shared == NULL)
        return;
    if (shared->fd >= 0)
        close(shared->fd);
    pthread_mutex_destroy(&shared->file_lock);
    pl_dax_names_free(shared->names);
    free(shared->path);
    free(shared);
}

static int save(struct pl_dax_shared *shared, struct pl_bytes list, struct pl_reason *why)
{
    struct pl_buf line = { 0 };
    int rc;

    pl_buf_append_bytes(&line, pl_str(shared->ends_in_line ? "\n" : ""));
    pl_buf_append_bytes(&line, list);
    pl_buf_append_byte(&line, '\n');
    rc = pl_buf_status(&line);
    if (rc == 0)
        rc = append(shared, pl_buf_view(&line), why);
    shared->ends_in_line = rc != 0;
    pl_buf_deinit(&line);
    return rc == 0 ? pl_dax_names_keep(shared->names, list, why) : rc;
}

int pl_dax_shared_define(struct pl_dax_shared *shared, struct pl_bytes list, struct pl_reason *why)
{
    uint64_t number;
    int rc;

    pthread_mutex_lock(&shared->file_lock);
    rc = pl_dax_names_check(shared->names, list, &number, why);
    if (rc == PL_ENOTFOUND)
        rc = save(shared, list, why);
    pthread_mutex_unlock(&shared->file_lock);
    return rc;
}
