/* SPDX-License-Identifier: MIT */
#include "cli/format/input.h"

#include "cli/format/cancel.h"
#include "cli/format/gunzip.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

enum { CHUNK_BYTES = 64 << 10, UTF8_BYTES_MAX = 4 };

/* ---- bytes ------------------------------------------------------------------------------------------ */

static int read_chunk(struct pl_input *input, struct pl_buf *to, struct pl_reason *why)
{
    size_t before = to->len;
    int rc = pl_gunzip_read(input->file, CHUNK_BYTES, to, why);

    input->ended = rc == 0 && to->len - before < CHUNK_BYTES;
    return rc;
}

/* An incomplete character stays in `raw` for the next chunk. */
static int convert(struct pl_input *input, struct pl_reason *why)
{
    size_t left = input->raw.len, room = (left + 1) * UTF8_BYTES_MAX;
    char *from = input->raw.data, *to = pl_buf_reserve(&input->text, room);

    if (to == NULL)
        return PL_ENOMEM;
    if (iconv(input->converter, &from, &left, &to, &room) == (size_t)-1 && (errno == EILSEQ || input->ended))
        return pl_reason_set(why, PL_EINVALID, "%s is not valid %s: name its encoding with --encoding",
                             input->name, input->encoding);
    if (input->ended)
        iconv(input->converter, NULL, NULL, &to, &room);
    input->text.len = (size_t)(to - input->text.data);
    pl_buf_consume(&input->raw, input->raw.len - left);
    return 0;
}

static int read_text(struct pl_input *input, struct pl_reason *why)
{
    int rc;

    if (input->converter == NULL)
        return read_chunk(input, &input->text, why);
    rc = read_chunk(input, &input->raw, why);
    return rc != 0 ? rc : convert(input, why);
}

static int append_to_copy(struct pl_input *input, size_t offset, struct pl_reason *why)
{
    size_t len = input->text.len - offset;

    if (fwrite(input->text.data + offset, 1, len, input->copy) != len || fflush(input->copy) != 0)
        return pl_file_temporary_failed(why);
    return 0;
}

/* After a rewind the text comes from the copy, and then from the pipe again. */
static int read_through_copy(struct pl_input *input, struct pl_reason *why)
{
    size_t before = input->text.len;
    char *to = pl_buf_reserve(&input->text, CHUNK_BYTES);
    int rc;

    if (to == NULL)
        return PL_ENOMEM;
    input->text.len += fread(to, 1, CHUNK_BYTES, input->copy);
    if (ferror(input->copy))
        return pl_file_temporary_failed(why);
    if (input->text.len > before)
        return 0;
    rc = read_text(input, why);
    return rc != 0 ? rc : append_to_copy(input, before, why);
}

int pl_input_fill(struct pl_input *input, struct pl_reason *why)
{
    int rc = pl_cancel_check(why);

    if (rc != 0)
        return rc;
    if (input->taken_bytes > 0)
        pl_buf_consume(&input->text, input->taken_bytes);
    input->taken_bytes = 0;
    return input->copy != NULL ? read_through_copy(input, why) : read_text(input, why);
}

struct pl_bytes pl_input_buffered(const struct pl_input *input)
{
    return pl_bytes(input->text.data + input->taken_bytes, input->text.len - input->taken_bytes);
}

void pl_input_consume(struct pl_input *input, size_t len)
{
    const char *at = input->text.data + input->taken_bytes, *end = input->text.data + input->text.len;

    input->taken_bytes += len;
    for (; len > 0; len--, at++)
        input->line += *at == '\n' || (*at == '\r' && at + 1 < end && at[1] != '\n');
}

/* ---- the beginning ---------------------------------------------------------------------------------- */

static int refuse_other_formats(const struct pl_input *input, struct pl_reason *why)
{
    static const char ion[] = "Amazon Ion, which is not supported: export the table as DYNAMODB_JSON";
    static const struct {
        char magic[5];
        const char *what;
    } formats[] = {
        { "$ion", ion },
        { "\xE0\x01\x00\xEA", ion },
        { "PK\x03\x04", "a ZIP archive or a spreadsheet: unpack it, or save it as CSV" },
        { "\xD0\xCF\x11\xE0", "a spreadsheet: save it as CSV" },
        { "\x28\xB5\x2F\xFD", "compressed with zstd: unpack it first" },
        { "\xFD\x37zX", "compressed with xz: unpack it first" },
        { "BZh9", "compressed with bzip2: unpack it first" },
    };

    for (size_t i = 0; i < sizeof formats / sizeof formats[0]; i++)
        if (pl_bytes_has_prefix(pl_buf_view(&input->raw), pl_bytes(formats[i].magic, 4)))
            return pl_reason_set(why, PL_EINVALID, "%s is %s", input->name, formats[i].what);
    return 0;
}

static void close_converter(struct pl_input *input)
{
    if (input->converter != NULL)
        iconv_close(input->converter);
    input->converter = NULL;
}

static int decode_first_chunk(struct pl_input *input, struct pl_reason *why)
{
    iconv_t converter;

    if (input->encoding == NULL) {
        pl_buf_append_bytes(&input->text, pl_buf_view(&input->raw));
        return pl_buf_status(&input->text);
    }
    converter = iconv_open("UTF-8", input->encoding);
    if (converter == (iconv_t)-1)
        return pl_reason_set(why, PL_EINVALID, "there is no encoding %s: iconv --list shows the valid names",
                             input->encoding);
    input->converter = converter;
    return convert(input, why);
}

static int begin(struct pl_input *input, struct pl_reason *why)
{
    struct pl_bytes mark = pl_str("\xEF\xBB\xBF");
    int rc =
        pl_buf_reserve(&input->text, CHUNK_BYTES) == NULL ? PL_ENOMEM : read_chunk(input, &input->raw, why);

    if (rc == 0)
        rc = refuse_other_formats(input, why);
    if (rc == 0)
        rc = decode_first_chunk(input, why);
    input->line = 0;
    input->taken_bytes = pl_bytes_has_prefix(pl_buf_view(&input->text), mark) ? mark.len : 0;
    return rc;
}

int pl_input_open(struct pl_input *input, const char *path, const char *encoding, struct pl_reason *why)
{
    int fd = path == NULL ? dup(STDIN_FILENO) : open(path, O_RDONLY | O_CLOEXEC);

    *input = (struct pl_input){ .name = path == NULL ? "standard input" : path, .encoding = encoding };
    if (fd < 0)
        return pl_file_failed("read", input->name, why);
    input->is_pipe = lseek(fd, 0, SEEK_CUR) < 0;
    input->file = pl_gunzip_open(fd, input->name);
    if (input->file != NULL)
        return begin(input, why);
    close(fd);
    return PL_ENOMEM;
}

int pl_input_allow_rewind(struct pl_input *input, struct pl_reason *why)
{
    int rc;

    if (!input->is_pipe)
        return 0;
    rc = pl_file_open_temporary(&input->copy, why);
    return rc != 0 ? rc : append_to_copy(input, input->taken_bytes, why);
}

int pl_input_rewind(struct pl_input *input, struct pl_reason *why)
{
    int rc;

    if (input->copy != NULL) {
        input->line = input->taken_bytes = input->text.len = 0;
        input->ended = false;
        return fseek(input->copy, 0, SEEK_SET) == 0 ? 0 : pl_file_temporary_failed(why);
    }
    rc = pl_gunzip_rewind(input->file, why);
    close_converter(input);
    pl_buf_clear(&input->raw);
    pl_buf_clear(&input->text);
    return rc != 0 ? rc : begin(input, why);
}

void pl_input_close(struct pl_input *input)
{
    if (input->file != NULL)
        pl_gunzip_close(input->file);
    if (input->copy != NULL)
        fclose(input->copy);
    close_converter(input);
    pl_buf_deinit(&input->raw);
    pl_buf_deinit(&input->text);
}

/* ---- lines ------------------------------------------------------------------------------------------ */

/* With its end, which is not within the first `scanned` bytes. 0: it may go on after `text`. */
static size_t line_length(struct pl_bytes text, size_t scanned)
{
    const char *from = text.data + scanned, *end = text.data + text.len;
    const char *lf = memchr(from, '\n', (size_t)(end - from));
    const char *limit = lf != NULL ? lf : end, *cr = memchr(from, '\r', (size_t)(limit - from));

    if (cr != NULL && cr + 1 < limit)
        return (size_t)(cr + 1 - text.data);
    return lf == NULL ? 0 : (size_t)(lf + 1 - text.data);
}

int pl_input_next(struct pl_input *input, struct pl_bytes *line, struct pl_reason *why)
{
    for (size_t scanned = 0;;) {
        struct pl_bytes rest = pl_input_buffered(input);
        size_t len = line_length(rest, scanned);
        int rc;

        if (len > 0 || input->ended) {
            *line = len > 0 ? pl_bytes(rest.data, len) : rest;
            input->taken_bytes += line->len;
            input->line += line->len > 0;
            return line->len > 0;
        }
        if (rest.len > PL_INPUT_LINE_BYTES_MAX)
            return pl_reason_set(why, PL_ELIMIT,
                                 "%s:%llu: the line is longer than 16 MiB: each item needs a line of its own",
                                 input->name, (unsigned long long)input->line + 1);
        scanned = rest.len - (rest.len > 0);
        rc = pl_input_fill(input, why);
        if (rc != 0)
            return rc;
    }
}

int pl_input_skip_line(struct pl_input *input, struct pl_reason *why)
{
    struct pl_bytes tail;
    int rc;

    /* The last byte stays, because it may be the CR that ends the line. */
    while ((rc = pl_input_next(input, &tail, why)) == PL_ELIMIT)
        input->taken_bytes = input->text.len - 1;
    return rc < 0 ? rc : 0;
}

struct pl_bytes pl_input_without_line_end(struct pl_bytes line)
{
    while (line.len > 0 && (line.data[line.len - 1] == '\n' || line.data[line.len - 1] == '\r'))
        line.len--;
    return line;
}

int pl_input_check_first_line(const struct pl_input *input, struct pl_bytes text, struct pl_reason *why)
{
    size_t len = line_length(text, 0);

    text = len > 0 ? pl_bytes(text.data, len) : pl_bytes_shortened(text, CHUNK_BYTES / 2);
    if (pl_bytes_is_utf8(text) && memchr(text.data, '\0', text.len) == NULL)
        return 0;
    return pl_reason_set(why, PL_EINVALID, "%s:1: " PL_INPUT_NOT_UTF8, input->name);
}
