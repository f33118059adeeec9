/* SPDX-License-Identifier: MIT */
#include "cli/format/output.h"

#include "base/text.h"
#include "cli/format/cancel.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>
#include <zlib.h>

/* While a slow reader of a pipe holds up a write, the database gets no sign of life. */
enum { DRAIN_BYTES = 256 << 10, PIPE_DRAIN_BYTES = 16 << 10 };

/* The lock tells the file of a running process from one that a killed process has left. */
static int open_staging(struct pl_output *output, mode_t mode, struct pl_reason *why)
{
    int rc = pl_path_format(output->staging, why, "%s.unfinished", output->target);

    if (rc != 0)
        return rc;
    output->fd = open(output->staging, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, mode);
    if (output->fd < 0)
        return pl_file_failed("write", output->name, why);
    if (flock(output->fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK)
        rc = pl_reason_set(why, PL_EINUSE, "another process is writing %s", output->name);
    else if (ftruncate(output->fd, 0) != 0)
        rc = pl_file_failed("write", output->name, why);
    if (rc != 0)
        close(output->fd);
    return rc;
}

static int open_file(struct pl_output *output, const char *path, struct pl_reason *why)
{
    struct stat old;

    if (path == NULL)
        output->fd = dup(STDOUT_FILENO);
    else if (pl_file_resolve(path, output->target))
        return open_staging(output, stat(path, &old) == 0 ? old.st_mode & 0777 : 0600, why);
    else
        output->fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (output->fd < 0)
        return pl_file_failed("write", output->name, why);
    output->is_terminal = isatty(output->fd);
    return 0;
}

int pl_output_open(struct pl_output *output, const char *path, struct pl_reason *why)
{
    const char *extension = path == NULL ? NULL : strrchr(path, '.');
    int rc;

    *output = (struct pl_output){ .name = path == NULL ? "to standard output" : path };
    rc = open_file(output, path, why);
    if (rc != 0 || extension == NULL || strcasecmp(extension, ".gz") != 0)
        return rc;
    output->gzip = gzdopen(dup(output->fd), "w1");
    return output->gzip != NULL ? 0 : pl_output_close(output, PL_ENOMEM, why);
}

static void escape_pending(struct pl_output *output)
{
    struct pl_buf escaped = { .failed = output->pending.failed };

    pl_text_escape(&escaped, pl_buf_view(&output->pending));
    pl_buf_deinit(&output->pending);
    output->pending = escaped;
}

static int flush(struct pl_output *output, struct pl_reason *why)
{
    struct pl_buf *pending = &output->pending;

    if (output->is_terminal)
        escape_pending(output);
    if (pl_buf_status(pending) != 0)
        return PL_ENOMEM;
    for (size_t done = 0; done < pending->len;) {
        int rc = pl_cancel_wait(output->fd, POLLOUT, why);
        ssize_t len;

        if (rc != 0)
            return rc;
        len = output->gzip != NULL
                  ? gzwrite(output->gzip, pending->data + done, (unsigned)(pending->len - done))
                  : write(output->fd, pending->data + done, pending->len - done);
        if (len <= 0)
            return pl_file_failed("write", output->name, why);
        done += (size_t)len;
    }
    pl_buf_clear(pending);
    /* One large sync at the end would hold up a journal on the same disk. That sync reports any failure. */
    if (output->staging[0] != '\0')
        (void)sync_file_range(output->fd, 0, 0, SYNC_FILE_RANGE_WRITE);
    return 0;
}

int pl_output_drain(struct pl_output *output, struct pl_reason *why)
{
    size_t bytes = output->staging[0] != '\0' ? DRAIN_BYTES : PIPE_DRAIN_BYTES;

    return output->pending.len < bytes ? pl_buf_status(&output->pending) : flush(output, why);
}

static int publish(struct pl_output *output, struct pl_reason *why)
{
    if (fsync(output->fd) != 0 || rename(output->staging, output->target) != 0)
        return pl_file_failed("write", output->name, why);
    return pl_file_sync_name(output->target, why);
}

int pl_output_close(struct pl_output *output, int rc, struct pl_reason *why)
{
    if (rc == 0)
        rc = flush(output, why);
    if (output->gzip != NULL && gzclose(output->gzip) != Z_OK && rc == 0)
        rc = pl_file_failed("write", output->name, why);
    if (rc == 0 && output->staging[0] != '\0')
        rc = publish(output, why);
    if (rc != 0 && output->staging[0] != '\0')
        unlink(output->staging);
    if (close(output->fd) != 0 && rc == 0)
        rc = pl_file_failed("write", output->name, why);
    pl_buf_deinit(&output->pending);
    return rc;
}

int pl_output_write_file(const char *folder, const char *name, struct pl_bytes text, struct pl_reason *why)
{
    struct pl_output output;
    char path[PATH_MAX];
    int rc = pl_path_format(path, why, "%s/%s", folder, name);

    if (rc == 0)
        rc = pl_output_open(&output, path, why);
    if (rc != 0)
        return rc;
    pl_buf_append_bytes(&output.pending, text);
    return pl_output_close(&output, 0, why);
}
