/* SPDX-License-Identifier: MIT */
#include "daemon/http/procedure_endpoint.h"

#include "daemon/http/local_endpoint.h"
#include "daemon/line/line_call.h"
#include "daemon/loop/audit.h"
#include "model/attempt_deadline.h"
#include "model/call_wait.h"
#include "model/json/foreign.h"
#include "model/json/json.h"
#include "model/matched_words.h"
#include "model/refusal.h"
#include "model/transaction.h"
#include "protocol/line/line_reply.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>

#define ROOT      "/call/"
#define READ_ROOT "/read/"
#define JSON      "application/json"

_Static_assert(sizeof ROOT == sizeof READ_ROOT, "name_of() skips either");

static struct pl_loop *loop_of(const struct pl_exchange *x)
{
    return x->client->loop;
}

static bool is_live_read(const struct pl_exchange *x)
{
    return pl_bytes_has_prefix(pl_http_text(&x->head, x->head.path), pl_str(READ_ROOT));
}

/* --- answers --- */

/* A reply from another node has only a code, so each row stands for all errors with the same code. */
static unsigned status_of(struct pl_bytes code)
{
    static const struct {
        int rc;
        unsigned status;
    } rows[] = {
        { PL_EAUTH, 401 },      { PL_ENEEDAUTH, 401 }, { PL_EDENIED, 403 },     { PL_ENOTFOUND, 404 },
        { PL_ECONDITION, 409 }, { PL_ECONFLICT, 409 }, { PL_ECANCELLED, 409 },  { PL_EINPROGRESS, 409 },
        { PL_EREJECTED, 422 },  { PL_EMISMATCH, 422 }, { PL_ETHROUGHPUT, 429 }, { PL_EOVERLOAD, 429 },
        { PL_ESCRIPT, 500 },    { PL_EIO, 500 },       { PL_ECLOSED, 503 },     { PL_ENOTLEADER, 503 },
        { PL_EFULL, 507 },      { PL_EDEADLINE, 412 },
    };

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++)
        if (pl_bytes_equal(code, pl_str(pl_error_code(rows[i].rc))))
            return rows[i].status;
    return 400;
}

/* The body is in `call.dynamo.body`. */
static void answer(struct pl_exchange *x, unsigned status)
{
    struct pl_buf *body = &x->call.dynamo.body;

    /* A challenge for Basic would make a browser ask for a secret, and later send it by itself. */
    if (status == 401)
        pl_buf_append_bytes(&x->more, pl_str("WWW-Authenticate: AWS4-HMAC-SHA256\r\n"));
    if (status == 405)
        pl_buf_append_bytes(&x->more, pl_str("Allow: POST\r\n"));
    if (status == 503) /* behind a balancer, the next connection may reach a healthy node */
        x->keep_alive = false;
    if (pl_buf_status(body) != 0 || pl_buf_status(&x->more) != 0) {
        pl_buf_clear(body);
        pl_buf_clear(&x->more);
        status = 500;
    }
    x->reply.status = status;
    x->reply.content_type = pl_str(JSON);
    x->answer = pl_buf_view(body);
    pl_local_endpoint_answer(x);
}

static void append_database_time(struct pl_buf *body, struct pl_bytes message)
{
    size_t len = strlen(PL_WORDS_DATABASE_TIME);
    const char *words = memmem(message.data, message.len, PL_WORDS_DATABASE_TIME, len);

    if (words != NULL)
        pl_buf_append_format(body, ",\"time_ms\":%" PRIu64,
                             pl_attempt_deadline_parse(
                                 pl_bytes(words + len, (size_t)(message.data + message.len - words) - len)));
}

static void answer_error(struct pl_exchange *x, unsigned status, struct pl_bytes code,
                         struct pl_bytes message, struct pl_bytes row)
{
    struct pl_buf *body = &x->call.dynamo.body;

    pl_buf_append_bytes(body, pl_str("{\"code\":"));
    pl_json_write_string(body, code);
    pl_buf_append_bytes(body, pl_str(",\"message\":"));
    pl_json_write_string(body, message);
    if (pl_bytes_equal(code, pl_str(pl_error_code(PL_EDEADLINE))))
        append_database_time(body, message);
    if (pl_bytes_has_prefix(row, pl_str(PL_REFUSAL_ROW_START)))
        pl_buf_append_format(body, ",%.*s", (int)row.len - 2, row.data + 1);
    else if (row.len > 0)
        pl_buf_append_format(body, ",\"duplicate\":%.*s", (int)row.len, row.data);
    pl_buf_append_byte(body, '}');
    answer(x, status);
}

void pl_procedure_endpoint_fail(struct pl_exchange *x, int rc, const struct pl_reason *why)
{
    struct pl_bytes code = pl_str(pl_error_code(rc));

    answer_error(x, status_of(code), code, pl_str(pl_reason_text(why, rc)), pl_str(""));
}

static struct pl_bytes name_of(const struct pl_exchange *x)
{
    struct pl_bytes path = pl_http_text(&x->head, x->head.path);

    return pl_bytes(path.data + strlen(ROOT), path.len - strlen(ROOT));
}

void pl_procedure_endpoint_count_refusal(const struct pl_exchange *x, const char *code)
{
    struct pl_metered_request metered = { .client = x->client,
                                          .protocol = PL_METERED_LINE,
                                          .index = PL_VERB_CALL,
                                          .error_code = pl_str(code),
                                          .kind = PL_TALLY_PROCEDURE,
                                          .name = name_of(x) };

    pl_client_set_key(x->client, x->call.dynamo.access.key);
    if (loop_of(x)->options.meter != NULL)
        pl_request_meter_count(loop_of(x)->options.meter, &metered);
}

static void refuse_with_code(struct pl_exchange *x, unsigned status, const char *code, const char *message)
{
    pl_procedure_endpoint_count_refusal(x, code);
    answer_error(x, status, pl_str(code), pl_str(message), pl_str(""));
}

static void refuse(struct pl_exchange *x, unsigned status, int rc, const char *message)
{
    refuse_with_code(x, status, pl_error_code(rc), message);
}

/* --- who calls --- */

/* `pair` is ID:SECRET. Comparing proofs takes the same time whatever is wrong. */
static bool check_secret(struct pl_exchange *x, struct pl_bytes pair)
{
    const char *colon = pair.len == 0 ? NULL : memchr(pair.data, ':', pair.len);
    struct pl_bytes id, nonce = pl_str("Basic");
    char proof[PL_ACCESS_PROOF_LEN];

    if (colon == NULL)
        return false;
    id = pl_bytes(pair.data, (size_t)(colon - pair.data));
    pl_access_proof_make(pl_bytes(colon + 1, pair.len - id.len - 1), nonce, proof);
    if (pl_access_proof_verify(loop_of(x)->http_shared->sigv4.keys, id, nonce, pl_bytes(proof, sizeof proof),
                               &x->call.dynamo.access.key) == 0)
        return true;
    pl_audit_wrong_key(loop_of(x), &x->client->link, id);
    return false;
}

static bool verify_basic(struct pl_exchange *x, struct pl_bytes encoded)
{
    struct pl_buf *pair = &loop_of(x)->http_shared->words;
    bool is_right;

    if (x->client->tls == NULL) {
        refuse(x, 401, PL_ENEEDAUTH,
               "Basic authentication needs TLS, because it sends the secret: sign the request instead");
        return false;
    }
    pl_buf_clear(pair);
    is_right = pl_base64_read(encoded, pair) && check_secret(x, pl_buf_view(pair));
    if (pair->len > 0)
        explicit_bzero(pair->data, pair->len);
    if (!is_right)
        refuse(x, 401, PL_EAUTH, "there is no such access key, or the secret is wrong");
    return is_right;
}

static bool verify_signature(struct pl_exchange *x)
{
    struct pl_sigv4_refusal refusal;

    if (pl_exchange_verify(x, &refusal))
        return true;
    refuse_with_code(x, 401, refusal.type, refusal.sentence);
    return false;
}

/* Leaves the key in `call.dynamo.access`. False: the request was refused. */
static bool authenticate(struct pl_exchange *x)
{
    struct pl_bytes field = pl_http_value(&x->head, PL_HTTP_AUTHORIZATION), basic = pl_str("Basic ");

    if (loop_of(x)->http_shared->sigv4.keys == NULL)
        return true;
    if (field.len > basic.len && pl_http_word_equal(pl_bytes(field.data, basic.len), basic))
        return verify_basic(x, pl_bytes_trim(pl_bytes(field.data + basic.len, field.len - basic.len)));
    return verify_signature(x);
}

/* --- the line. Each part is checked, so that none can pass for another. --- */

static int append_name(struct pl_buf *line, const struct pl_exchange *x, struct pl_reason *why)
{
    struct pl_bytes name = name_of(x);
    size_t len = 0;

    while (len < name.len && (isalnum((unsigned char)name.data[len]) || name.data[len] == '_'))
        len++;
    if (len == 0 || len < name.len)
        return pl_reason_set(why, PL_ENOTFOUND,
                             "the path must be %sNAME, where NAME has only letters, digits and _",
                             is_live_read(x) ? READ_ROOT : ROOT);
    pl_buf_append_bytes(line, pl_str("CALL "));
    pl_buf_append_bytes(line, name);
    pl_buf_append_byte(line, ' ');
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

static struct pl_bytes unquoted(struct pl_bytes text)
{
    return text.len >= 2 && text.data[0] == '"' && text.data[text.len - 1] == '"'
               ? pl_bytes(text.data + 1, text.len - 2)
               : text;
}

/* Some clients put the key in quotes, as a structured field. */
static int append_token(struct pl_buf *line, const struct pl_http_head *head, struct pl_reason *why)
{
    struct pl_bytes token = pl_http_find(head, pl_str("idempotency-key"));

    if (token.data == NULL)
        return 0;
    token = unquoted(token);
    if (!pl_bytes_is_utf8(token) || pl_transaction_check_token(token, NULL) != 0)
        return pl_reason_set(why, PL_EINVALID, "Idempotency-Key must have 1 to %d characters",
                             PL_TRANSACTION_TOKEN_MAX);
    pl_buf_append_bytes(line, pl_str(" TOKEN "));
    pl_json_write_string(line, token);
    return 0;
}

static int append_seen(struct pl_buf *line, const struct pl_http_head *head, struct pl_reason *why)
{
    struct pl_bytes seen = pl_http_find(head, pl_str("perilune-seen"));

    seen = seen.data != NULL ? unquoted(seen) : pl_str("");
    if (!pl_bytes_is_utf8(seen))
        return pl_reason_set(why, PL_EINVALID, "Perilune-Seen must be the version of an earlier reply");
    pl_buf_append_bytes(line, pl_str(" SEEN "));
    pl_json_write_string(line, seen);
    return 0;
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

static int append_wait(struct pl_buf *line, const struct pl_http_head *head, struct pl_reason *why)
{
    struct pl_bytes seconds = find_preference(head, "wait");
    uint32_t wait_ms;

    if (seconds.data == NULL)
        return 0;
    if (pl_call_wait_parse(seconds, 1000, &wait_ms) != 0)
        return pl_reason_set(why, PL_EINVALID, "Prefer: wait must be a whole number of seconds from 0 to %d",
                             PL_WAIT_MS_MAX / 1000);
    if (wait_ms > 0)
        pl_buf_append_format(line, " WAIT %u", wait_ms);
    return 0;
}

#define ASKS_FOR_DUPLICATE " ELSE DUPLICATE"

static struct pl_bytes deadline_of(const struct pl_http_head *head)
{
    return pl_http_find(head, pl_str("perilune-deadline"));
}

static int append_deadline(struct pl_buf *line, const struct pl_http_head *head, struct pl_reason *why)
{
    struct pl_bytes digits = deadline_of(head);
    uint64_t deadline_ms = pl_attempt_deadline_parse(digits);

    if (digits.data == NULL)
        return 0;
    if (deadline_ms == 0)
        return pl_reason_set(why, PL_EINVALID, "Perilune-Deadline must be a time in milliseconds since 1970");
    pl_buf_append_format(line, " DEADLINE %" PRIu64, deadline_ms);
    return 0;
}

static int write_line(struct pl_exchange *x, struct pl_bytes body, struct pl_buf *line, struct pl_reason *why)
{
    int rc = append_name(line, x, why);

    if (rc == 0)
        rc = pl_buf_status(line);
    if (rc == 0)
        rc = append_arguments(line, body, &x->call.dynamo.arena, why);
    if (rc == 0)
        rc = append_token(line, &x->head, why);
    if (rc == 0 && is_live_read(x))
        rc = append_seen(line, &x->head, why);
    if (rc == 0)
        rc = append_wait(line, &x->head, why);
    if (rc == 0 && !is_live_read(x) &&
        line->len + strlen(ASKS_FOR_DUPLICATE) <= loop_of(x)->options.settings.line_bytes_max)
        pl_buf_append_bytes(line, pl_str(ASKS_FOR_DUPLICATE));
    if (rc == 0)
        rc = append_deadline(line, &x->head, why);
    return rc != 0 ? rc : pl_buf_status(line);
}

/* --- the call --- */

/* It is not in the exchange's arena, because a call that waits would keep a whole chunk for it. */
struct running_call {
    struct pl_line_call call;
    struct pl_exchange *exchange;
};

/* The only row of a refused call has the duplicate, or the code and data. */
static struct pl_bytes row_of(struct pl_bytes lines)
{
    const char *end = lines.len == 0 ? NULL : memchr(lines.data, '\n', lines.len);
    struct pl_reply_line first =
        pl_reply_line_read(end == NULL ? lines : pl_bytes(lines.data, (size_t)(end - lines.data)));

    return first.kind == PL_REPLY_ROW ? first.text : pl_str("");
}

static void answer_reply(struct pl_exchange *x, struct pl_bytes lines)
{
    struct pl_reply_line reply = pl_reply_line_read_last(lines);

    if (reply.kind == PL_REPLY_OK) {
        pl_buf_append_bytes(&x->call.dynamo.body, reply.text.len > 0 ? reply.text : pl_str("null"));
        answer(x, 200);
    } else if (reply.kind == PL_REPLY_ERR) {
        answer_error(x, status_of(reply.code), reply.code, reply.message,
                     pl_reply_line_has_code(&reply, PL_EREJECTED) ? row_of(lines) : pl_str(""));
    } else {
        pl_procedure_endpoint_fail(x, PL_EUNSURE, NULL);
    }
}

static void called(struct pl_line_call *call)
{
    struct pl_exchange *x = pl_container_of(call, struct running_call, call)->exchange;
    struct pl_buf reply = call->reply;

    x->line_call = NULL;
    call->reply = (struct pl_buf){ 0 };
    pl_line_call_deinit(call);
    free(pl_container_of(call, struct running_call, call));
    if (x->call.fault.kind == PL_FAULT_ERROR_AFTER_WRITE)
        pl_procedure_endpoint_fail(x, PL_EIO, &pl_fault_reason);
    else if (pl_buf_status(&reply) != 0)
        pl_procedure_endpoint_fail(x, PL_EUNSURE, NULL);
    else
        answer_reply(x, pl_buf_view(&reply));
    pl_buf_deinit(&reply);
}

static void run(struct pl_exchange *x, struct pl_bytes line)
{
    struct running_call *running = calloc(1, sizeof *running);

    if (running == NULL) {
        pl_procedure_endpoint_fail(x, PL_ENOMEM, NULL);
        return;
    }
    running->exchange = x;
    running->call.auth.client = x->client;
    running->call.auth.key = x->call.dynamo.access.key;
    running->call.auth.keys = pl_key_set_ref(loop_of(x)->keys);
    running->call.guest = x->call.guest;
    running->call.eval = PL_EVAL_OFF;
    running->call.done = called;
    x->line_call = &running->call;
    pl_line_call_run(&running->call, line);
}

/*
 * A call that will be denied, or that only asks for the time, must leave a requested failure for the next one.
 * True: the call has failed.
 */
static bool inject_fault(struct pl_exchange *x)
{
    const struct pl_access_key *key = x->call.dynamo.access.key;

    if (pl_attempt_deadline_parse(deadline_of(&x->head)) == PL_DEADLINE_ONLY_ASKS)
        return false;
    return (key == NULL || pl_key_may(key, PL_PERMISSION_CALL, name_of(x))) &&
           pl_api_call_inject_fault(&x->call);
}

static void call(struct pl_exchange *x, struct pl_bytes body)
{
    size_t bytes_max = loop_of(x)->options.settings.line_bytes_max;
    struct pl_operation *op = &x->call.dynamo.op; /* only for faults: the line gets one of its own */
    struct pl_buf *line = &x->rpc_request;
    struct pl_reason why;
    int rc;

    why.text[0] = '\0';
    rc = write_line(x, body, line, &why);
    x->call.loop = loop_of(x);
    op->name = PL_OP_CALL;
    if (rc != 0) {
        refuse(x, status_of(pl_str(pl_error_code(rc))), rc, pl_reason_text(&why, rc));
    } else if (line->len > bytes_max) {
        pl_reason_set(&why, PL_ELIMIT, "the call is longer than the %zu bytes of --max-line-bytes",
                      bytes_max);
        refuse(x, 413, PL_ELIMIT, why.text);
    } else if (loop_of(x)->options.local != NULL && inject_fault(x)) {
        pl_procedure_endpoint_fail(x, op->reply.rc, op->reply.why);
    } else {
        run(x, pl_buf_view(line));
    }
}

bool pl_procedure_endpoint_is_for(const struct pl_exchange *x)
{
    return pl_bytes_has_prefix(pl_http_text(&x->head, x->head.path), pl_str(ROOT)) || is_live_read(x);
}

/* No form can send this content type, so a browser always asks first whether another page may call. */
void pl_procedure_endpoint_serve(struct pl_exchange *x, struct pl_bytes body)
{
    if (x->head.method != PL_HTTP_POST)
        refuse(x, 405, PL_EUNKNOWN, "call a procedure with POST");
    else if (!pl_http_word_equal(pl_http_content_type(&x->head), pl_str(JSON)))
        refuse(x, 415, PL_ESYNTAX, "send the arguments with Content-Type: " JSON);
    else if (authenticate(x) && (loop_of(x)->options.local == NULL || pl_local_endpoint_route(x, body)))
        call(x, body);
}
