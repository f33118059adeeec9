/* SPDX-License-Identifier: MIT */
#include "daemon/http/procedure_endpoint.h"

#include "daemon/http/json_call.h"
#include "daemon/http/local_endpoint.h"
#include "daemon/line/line_call.h"
#include "daemon/loop/audit.h"
#include "model/attempt_deadline.h"
#include "model/base64.h"
#include "model/route.h"

#include <stdlib.h>

#define ROOT      "/call/"
#define READ_ROOT "/read/"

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
    x->reply.content_type = pl_str(PL_JSON_CALL_TYPE);
    x->answer = pl_buf_view(body);
    pl_local_endpoint_answer(x);
}

void pl_procedure_endpoint_fail(struct pl_exchange *x, int rc, const struct pl_reason *why)
{
    answer(x, pl_json_call_write_error(&x->call.dynamo.body, pl_error_code(rc), pl_reason_text(why, rc)));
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
    (void)pl_json_call_write_error(&x->call.dynamo.body, code, message);
    answer(x, status);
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

/* --- the call --- */

static int read_request(const struct pl_exchange *x, struct pl_json_call *out, struct pl_reason *why)
{
    out->name = name_of(x);
    out->is_live = is_live_read(x);
    out->caller = pl_http_find(&x->head, pl_str("perilune-caller"));
    if (!pl_json_call_is_name(out->name))
        return pl_reason_set(why, PL_ENOTFOUND,
                             "the path must be %sNAME, where NAME has only letters, digits and _",
                             out->is_live ? READ_ROOT : ROOT);
    return pl_json_call_read_head(out, &x->head, why);
}

/* It is not in the exchange's arena, because a call that waits would keep a whole chunk for it. */
struct running_call {
    struct pl_line_call call;
    struct pl_exchange *exchange;
};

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
    else
        answer(x, pl_json_call_write_answer(&x->call.dynamo.body, &reply));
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
static bool inject_fault(struct pl_exchange *x, const struct pl_json_call *asked)
{
    const struct pl_access_key *key = x->call.dynamo.access.key;

    if (asked->deadline_ms == PL_DEADLINE_ONLY_ASKS)
        return false;
    return (key == NULL || pl_key_may(key, PL_PERMISSION_CALL, name_of(x))) &&
           pl_api_call_inject_fault(&x->call);
}

static void call(struct pl_exchange *x, struct pl_bytes body)
{
    size_t bytes_max = loop_of(x)->options.settings.line_bytes_max;
    struct pl_operation *op = &x->call.dynamo.op; /* only for faults: the line gets one of its own */
    struct pl_buf *line = &x->rpc_request;
    struct pl_json_call asked = { .args = body };
    struct pl_reason why;
    int rc;

    why.text[0] = '\0';
    rc = read_request(x, &asked, &why);
    if (rc == 0)
        rc = pl_json_call_write_line(&asked, bytes_max, &x->call.dynamo.arena, line, &why);
    x->call.loop = loop_of(x);
    op->name = PL_OP_CALL;
    if (rc != 0) {
        refuse(x, pl_error_http_status(pl_str(pl_error_code(rc))), rc, pl_reason_text(&why, rc));
    } else if (line->len > bytes_max) {
        pl_reason_set(&why, PL_ELIMIT, "the call is longer than the %zu bytes of --max-line-bytes",
                      bytes_max);
        refuse(x, 413, PL_ELIMIT, why.text);
    } else if (loop_of(x)->options.local != NULL && inject_fault(x, &asked)) {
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
    else if (!pl_http_word_equal(pl_http_content_type(&x->head), pl_str(PL_JSON_CALL_TYPE)))
        refuse(x, 415, PL_ESYNTAX, "send the arguments with Content-Type: " PL_JSON_CALL_TYPE);
    else if (authenticate(x) && (loop_of(x)->options.local == NULL || pl_local_endpoint_route(x, body)))
        call(x, body);
}
