/* SPDX-License-Identifier: MIT */
#include "daemon/http/json_call.h"

#include "model/attempt_deadline.h"
#include "model/call_wait.h"
#include "model/json/foreign.h"
#include "model/json/writer.h"
#include "model/matched_words.h"
#include "model/refusal.h"
#include "model/route.h"
#include "model/transaction.h"
#include "protocol/line/line_public.h"
#include "protocol/line/line_reply.h"

#include <ctype.h>
#include <inttypes.h>

/* --- header fields --- */

static struct pl_bytes unquoted(struct pl_bytes text)
{
    return text.len >= 2 && text.data[0] == '"' && text.data[text.len - 1] == '"'
               ? pl_bytes(text.data + 1, text.len - 2)
               : text;
}

/* Take the text before the first `separator` that is outside quotes. */
static struct pl_bytes take_part(struct pl_bytes *rest, char separator)
{
    struct pl_bytes part = pl_bytes(rest->data, 0);

    for (bool is_quoted = false; part.len < rest->len && (is_quoted || part.data[part.len] != separator);
         part.len++)
        is_quoted ^= part.data[part.len] == '"';
    *rest = part.len < rest->len ? pl_bytes(part.data + part.len + 1, rest->len - part.len - 1) : pl_str("");
    return pl_bytes_trim(part);
}

/* Other preferences, and all parameters, are ignored (RFC 7240). NULL data: there is none. */
static struct pl_bytes find_preference(const struct pl_http_head *head, const char *name)
{
    for (const struct pl_http_field *field = head->fields; field < head->fields + head->field_count;
         field++) {
        if (!pl_http_word_equal(pl_http_text(head, field->name), pl_str("prefer")))
            continue;
        for (struct pl_bytes rest = pl_http_text(head, field->value); rest.len > 0;) {
            struct pl_bytes preference = take_part(&rest, ','), value = take_part(&preference, ';');

            if (pl_http_word_equal(take_part(&value, '='), pl_str(name)))
                return unquoted(pl_bytes_trim(value));
        }
    }
    return (struct pl_bytes){ 0 };
}

/* Some clients put the key in quotes, as a structured field. */
int pl_json_call_read_head(struct pl_json_call *call, const struct pl_http_head *head, struct pl_reason *why)
{
    struct pl_bytes seconds = find_preference(head, "wait");
    struct pl_bytes deadline = pl_http_find(head, pl_str("perilune-deadline"));

    call->key = unquoted(pl_http_find(head, pl_str("idempotency-key")));
    call->seen = unquoted(pl_http_find(head, pl_str("perilune-seen")));
    call->deadline_ms = pl_attempt_deadline_parse(deadline);
    if (seconds.data != NULL && pl_call_wait_parse(seconds, 1000, &call->wait_ms) != 0)
        return pl_reason_set(why, PL_EINVALID, "Prefer: wait must be a whole number of seconds from 0 to %d",
                             PL_WAIT_MS_MAX / 1000);
    if (deadline.data != NULL && call->deadline_ms == 0)
        return pl_reason_set(why, PL_EINVALID, "Perilune-Deadline must be a time in milliseconds since 1970");
    return 0;
}

/* --- the line --- */

bool pl_json_call_is_name(struct pl_bytes name)
{
    for (size_t i = 0; i < name.len; i++)
        if (!isalnum((unsigned char)name.data[i]) && name.data[i] != '_')
            return false;
    return name.len > 0;
}

static int check_texts(const struct pl_json_call *call, struct pl_reason *why)
{
    if (call->key.data != NULL &&
        (!pl_bytes_is_utf8(call->key) || pl_transaction_check_token(call->key, NULL) != 0))
        return pl_reason_set(why, PL_EINVALID, "Idempotency-Key must have 1 to %d characters",
                             PL_TRANSACTION_TOKEN_MAX);
    if (call->is_live && !pl_bytes_is_utf8(call->seen))
        return pl_reason_set(why, PL_EINVALID, "Perilune-Seen must be the version of an earlier reply");
    if (!pl_bytes_is_utf8(call->caller))
        return pl_reason_set(why, PL_EINVALID, "Perilune-Caller must be UTF-8");
    return 0;
}

static int append_arguments(struct pl_buf *line, struct pl_bytes body, struct pl_arena *arena,
                            struct pl_reason *why)
{
    struct pl_json_reader reader;
    size_t start = line->len;
    int rc;

    if (body.len == 0)
        body = pl_str("{}");
    pl_json_reader_init(&reader, body, arena);
    if (pl_json_peek(&reader) != PL_JSON_OBJECT)
        return pl_reason_set(why, PL_ESYNTAX, "the body must be a JSON object with the arguments");
    rc = pl_json_skip(&reader, why);
    if (rc == 0)
        rc = pl_json_take_end(&reader, why);
    if (rc == 0)
        rc = pl_json_escape_foreign(body, arena, line);
    if (rc != 0)
        return rc;
    /* In valid JSON, a line break can only be white space. */
    for (char *at = line->data + start, *end = line->data + line->len; at < end; at++)
        if (*at == '\n' || *at == '\r')
            *at = ' ';
    return 0;
}

static void append_clause(struct pl_buf *line, const char *word, struct pl_bytes text)
{
    if (text.data == NULL)
        return;
    pl_buf_append_bytes(line, pl_str(word));
    pl_json_write_string(line, text);
}

static void append_clauses(struct pl_buf *line, const struct pl_json_call *call, size_t bytes_max)
{
    static const char asks_for_duplicate[] = " ELSE DUPLICATE";

    if (call->client != NULL)
        pl_line_write_public(line, call->client);
    append_clause(line, " AS ", call->caller);
    append_clause(line, " TOKEN ", call->key);
    if (call->is_live)
        append_clause(line, " SEEN ", call->seen.data != NULL ? call->seen : pl_str(""));
    if (call->wait_ms > 0)
        pl_buf_append_format(line, " WAIT %u", call->wait_ms);
    if (!call->is_live && line->len + strlen(asks_for_duplicate) <= bytes_max)
        pl_buf_append_bytes(line, pl_str(asks_for_duplicate));
    if (call->deadline_ms != 0)
        pl_buf_append_format(line, " DEADLINE %" PRIu64, call->deadline_ms);
}

int pl_json_call_write_line(const struct pl_json_call *call, size_t bytes_max, struct pl_arena *scratch,
                            struct pl_buf *line, struct pl_reason *why)
{
    int rc;

    pl_buf_append_bytes(line, pl_str("CALL "));
    pl_buf_append_bytes(line, call->name);
    pl_buf_append_byte(line, ' ');
    rc = pl_buf_status(line);
    if (rc == 0)
        rc = append_arguments(line, call->args, scratch, why);
    if (rc == 0)
        rc = check_texts(call, why);
    if (rc != 0)
        return rc;
    append_clauses(line, call, bytes_max);
    return pl_buf_status(line);
}

/* --- answers --- */

static void put_database_time(struct pl_json_writer *w, struct pl_bytes message)
{
    size_t len = strlen(PL_WORDS_DATABASE_TIME);
    const char *words = memmem(message.data, message.len, PL_WORDS_DATABASE_TIME, len);

    if (words != NULL)
        pl_json_put_uint(w, "time_ms",
                         pl_attempt_deadline_parse(
                             pl_bytes(words + len, (size_t)(message.data + message.len - words) - len)));
}

static unsigned write_error(struct pl_buf *body, struct pl_bytes code, struct pl_bytes message,
                            struct pl_bytes row)
{
    struct pl_json_writer w = { .out = body };

    pl_json_begin_object(&w, NULL);
    pl_json_put_bytes(&w, "code", code);
    pl_json_put_bytes(&w, "message", message);
    if (pl_bytes_equal(code, pl_str(pl_error_code(PL_EDEADLINE))))
        put_database_time(&w, message);
    if (pl_bytes_has_prefix(row, pl_str(PL_REFUSAL_ROW_START)))
        pl_json_put_raw(&w, NULL, pl_bytes(row.data + 1, row.len - 2)); /* the row's only member */
    else if (row.len > 0)
        pl_json_put_raw(&w, "duplicate", row);
    pl_json_end_object(&w);
    return pl_error_http_status(code);
}

unsigned pl_json_call_write_error(struct pl_buf *body, const char *code, const char *message)
{
    return write_error(body, pl_str(code), pl_str(message), pl_str(""));
}

/* The only row of a refused call has the duplicate, or the code and data. */
static struct pl_bytes row_of(struct pl_bytes lines)
{
    const char *end = lines.len == 0 ? NULL : memchr(lines.data, '\n', lines.len);
    struct pl_reply_line first =
        pl_reply_line_read(end == NULL ? lines : pl_bytes(lines.data, (size_t)(end - lines.data)));

    return first.kind == PL_REPLY_ROW ? first.text : pl_str("");
}

unsigned pl_json_call_write_answer(struct pl_buf *body, const struct pl_buf *reply_lines)
{
    struct pl_bytes lines = pl_buf_status(reply_lines) == 0 ? pl_buf_view(reply_lines) : pl_str("");
    struct pl_reply_line reply = pl_reply_line_read_last(lines);

    if (reply.kind == PL_REPLY_ERR)
        return write_error(body, reply.code, reply.message,
                           pl_reply_line_has_code(&reply, PL_EREJECTED) ? row_of(lines) : pl_str(""));
    if (reply.kind != PL_REPLY_OK)
        return pl_json_call_write_error(body, pl_error_code(PL_EUNSURE), pl_error_sentence(PL_EUNSURE));
    pl_buf_append_bytes(body, reply.text.len > 0 ? reply.text : pl_str("null"));
    return 200;
}
