/* SPDX-License-Identifier: MIT */
#include "protocol/line/line_reply.h"

/* Returns what precedes the first space, and leaves what follows it. */
static struct pl_bytes take_word(struct pl_bytes *text)
{
    const char *space = text->len == 0 ? NULL : memchr(text->data, ' ', text->len);
    struct pl_bytes word = space == NULL ? *text : pl_bytes(text->data, (size_t)(space - text->data));

    *text = space == NULL ? pl_str("") : pl_bytes(space + 1, text->len - word.len - 1);
    return word;
}

struct pl_reply_line pl_reply_line_read(struct pl_bytes line)
{
    static const char *const words[] = {
        [PL_REPLY_OK] = "OK", [PL_REPLY_ERR] = "ERR", [PL_REPLY_ROW] = "ROW", [PL_REPLY_END] = "END"
    };
    struct pl_reply_line out = { .tag = pl_str(""), .code = pl_str(""), .message = pl_str("") };
    struct pl_bytes word;

    line.len -= line.len > 0 && line.data[line.len - 1] == '\n';
    if (line.len > 0 && line.data[0] == '#')
        out.tag = take_word(&line);
    out.text = line;
    word = take_word(&line);
    while (out.kind < PL_REPLY_MALFORMED && !pl_bytes_equal(word, pl_str(words[out.kind])))
        out.kind++;
    if (out.kind != PL_REPLY_MALFORMED)
        out.text = line;
    if (out.kind == PL_REPLY_ERR) {
        out.code = take_word(&line);
        out.message = line;
    }
    return out;
}

struct pl_reply_line pl_reply_line_read_last(struct pl_bytes lines)
{
    const char *before = lines.len == 0 ? NULL : memrchr(lines.data, '\n', lines.len - 1);

    if (before != NULL)
        lines = pl_bytes(before + 1, lines.len - (size_t)(before + 1 - lines.data));
    return pl_reply_line_read(lines);
}

bool pl_reply_line_has_code(const struct pl_reply_line *line, int error)
{
    return pl_bytes_equal(line->code, pl_str(pl_error_code(error)));
}

bool pl_reply_line_is_unsure(const struct pl_reply_line *line)
{
    const char *words = pl_error_sentence(PL_EUNSURE);

    return memmem(line->message.data, line->message.len, words, strlen(words)) != NULL;
}

int pl_reply_line_error(const struct pl_reply_line *line)
{
    static const int errors[] = {
#define PL_ERROR_ENTRY(name, number, code, sentence) PL_##name,
        PL_ERROR_MAP(PL_ERROR_ENTRY)
#undef PL_ERROR_ENTRY
    };

    if (line->kind != PL_REPLY_ERR)
        return 0;
    if (pl_reply_line_is_unsure(line))
        return PL_EUNSURE;
    for (size_t i = 0; i < sizeof errors / sizeof errors[0]; i++)
        if (pl_reply_line_has_code(line, errors[i]))
            return errors[i];
    return PL_EIO;
}
