/* SPDX-License-Identifier: MIT */
#include "cli/shell/source.h"

#include "base/text.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

enum { READ_BYTES = 64 * 1024 };

int pl_source_open(struct pl_source *source, const char *path, struct pl_reason *why)
{
    bool is_stdin = strcmp(path, "-") == 0;
    int fd = is_stdin ? STDIN_FILENO : open(path, O_RDONLY | O_CLOEXEC);

    if (fd < 0)
        return pl_reason_set(why, PL_EIO, "cannot open %s: %s", path, strerror(errno));
    *source = (struct pl_source){ .name = is_stdin ? "stdin" : path, .fd = fd };
    return 0;
}

void pl_source_open_pipe(struct pl_source *source)
{
    *source = (struct pl_source){ .fd = STDIN_FILENO };
}

void pl_source_open_text(struct pl_source *source, const char *text)
{
    *source = (struct pl_source){ .fd = -1, .statement = { .tags = true } };
    pl_buf_append_bytes(&source->input, pl_str(text));
}

void pl_source_close(struct pl_source *source)
{
    if (source->fd > STDIN_FILENO)
        close(source->fd);
    pl_buf_deinit(&source->input);
    pl_statement_deinit(&source->statement);
    *source = (struct pl_source){ .fd = -1 };
}

/* ---- reading ---------------------------------------------------------------------------------------- */

/* True when reading would wait. It never does for a regular file. */
static bool would_wait(const struct pl_source *source)
{
    struct pollfd waits = { .fd = source->fd, .events = POLLIN };

    return source->fd >= 0 && poll(&waits, 1, 0) == 0;
}

static int read_more(struct pl_source *source, struct pl_reason *why)
{
    ssize_t len = 0;
    char *to;

    pl_buf_consume(&source->input, source->taken_bytes);
    source->taken_bytes = 0;
    to = pl_buf_reserve(&source->input, READ_BYTES);
    if (to == NULL)
        return pl_reason_set(why, PL_ENOMEM, "out of memory");
    if (source->fd >= 0)
        len = read(source->fd, to, READ_BYTES);
    if (len < 0 && errno != EINTR)
        return pl_reason_set(why, PL_EIO, "cannot read %s: %s", source->name == NULL ? "stdin" : source->name,
                             strerror(errno));
    source->at_end = len == 0;
    source->input.len += len < 0 ? 0 : (size_t)len;
    return 0;
}

/* Otherwise each line of such a file would get an error of its own. */
static int refuse_zero_bytes(const struct pl_source *source, struct pl_reason *why)
{
    if (source->line > 0 || memchr(source->input.data, '\0', source->input.len) == NULL)
        return 0;
    return pl_reason_set(why, PL_ESYNTAX, "cannot read %s: " PL_TEXT_NOT_UTF8,
                         source->name == NULL ? "stdin" : source->name);
}

/* The line's end: a line feed or a carriage return. Its first `scanned` bytes have none. NULL: not there yet. */
static const char *find_line_end(const struct pl_source *source, size_t scanned)
{
    size_t from = source->taken_bytes + scanned, len = source->input.len - from;
    const char *at, *feed, *carriage;

    if (len == 0)
        return NULL;
    at = source->input.data + from;
    feed = memchr(at, '\n', len);
    carriage = memchr(at, '\r', feed == NULL ? len : (size_t)(feed - at));
    return carriage != NULL ? carriage : feed;
}

/* The next line, without its end. It stays in the input. */
static enum pl_source_state peek_line(struct pl_source *source, bool wait, struct pl_bytes *out,
                                      struct pl_reason *why)
{
    const char *start, *end;
    size_t scanned = 0;

    while ((end = find_line_end(source, scanned)) == NULL) {
        scanned = source->input.len - source->taken_bytes;
        if (source->at_end && scanned == 0)
            return PL_SOURCE_END;
        if (source->at_end) {
            end = source->input.data + source->input.len;
            break;
        }
        if (!wait && would_wait(source))
            return PL_SOURCE_NOT_YET;
        if (read_more(source, why) != 0 || refuse_zero_bytes(source, why) != 0)
            return PL_SOURCE_FAILED;
    }
    start = source->input.data + source->taken_bytes;
    *out = pl_bytes(start, (size_t)(end - start));
    return PL_SOURCE_STATEMENT;
}

/* The line feed in CR LF looks like a line of its own, but does not count: then it returns false. */
static bool take_line(struct pl_source *source, struct pl_bytes line)
{
    bool has_end = source->taken_bytes + line.len < source->input.len;
    char end = has_end ? line.data[line.len] : '\0';
    bool counts = line.len > 0 || end != '\n' || !source->after_return;

    source->taken_bytes += line.len + has_end;
    source->line += counts;
    source->after_return = end == '\r';
    return counts;
}

/* ---- statements ------------------------------------------------------------------------------------- */

enum pl_source_state pl_source_next(struct pl_source *source, bool wait, struct pl_reason *why)
{
    struct pl_statement *statement = &source->statement;
    enum pl_statement_state state = PL_STATEMENT_NOTHING;
    struct pl_bytes line;

    if (statement->depth == 0)
        pl_statement_clear(statement);
    while (state != PL_STATEMENT_WHOLE) {
        enum pl_source_state found = peek_line(source, wait, &line, why);

        if (found == PL_SOURCE_END && statement->depth == 0)
            return PL_SOURCE_END;
        if (found == PL_SOURCE_END ||
            (found == PL_SOURCE_STATEMENT && pl_statement_ends_before(statement, line))) {
            statement->depth = 0;
            return PL_SOURCE_STATEMENT;
        }
        if (found != PL_SOURCE_STATEMENT)
            return found;
        if (take_line(source, line))
            state = pl_statement_add(statement, line, source->line);
    }
    if (pl_buf_status(&statement->text) == 0)
        return PL_SOURCE_STATEMENT;
    pl_reason_set(why, PL_ENOMEM, "out of memory");
    return PL_SOURCE_FAILED;
}
