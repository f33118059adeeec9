/* SPDX-License-Identifier: MIT */
#include "daemon/http/console.h"

#include "daemon/http/endpoint.h"
#include "daemon/http/http_metrics.h"
#include "daemon/http/local_endpoint.h"
#include "daemon/http/web_origin.h"
#include "daemon/line/line_call.h"
#include "daemon/local/local.h"
#include "daemon/loop/audit.h"
#include "model/json/tree.h"

#include <inttypes.h>
#include <stdlib.h>
#include <xxhash.h>

#define ROOT  "/console/"
#define PLAIN "text/plain; charset=utf-8"

static const char policies[] =
    "Content-Security-Policy: default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; "
    "connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'\r\n"
    "Cross-Origin-Resource-Policy: same-origin\r\n"
    "Referrer-Policy: same-origin\r\n"
    "X-Content-Type-Options: nosniff\r\n";

static const char console_is_off[] =
    "The console is off here. To use it, start the server with --console on, or set PERILUNE_CONSOLE=on.\n"
    "Without access keys, everybody who reaches the console can read and change all data.\n"
    "A cache has no console, so open that of its database.\n";

static const char console_is_absent[] = "This server was built without the console (PL_CONSOLE=OFF).\n";

static struct pl_loop *loop_of(const struct pl_exchange *x)
{
    return x->client->loop;
}

static struct pl_http_shared *shared(const struct pl_exchange *x)
{
    return loop_of(x)->http_shared;
}

/* A buffer that lives until the answer is sent. */
static struct pl_buf *scratch(struct pl_exchange *x)
{
    return &x->call.dynamo.body;
}

static void answer(struct pl_exchange *x, unsigned status, const char *content_type, struct pl_bytes body)
{
    pl_buf_append_bytes(&x->more, pl_str(policies));
    if (pl_buf_status(&x->more) != 0) {
        pl_buf_clear(&x->more);
        status = 503;
    }
    x->reply.status = status;
    x->reply.content_type = pl_str(content_type);
    x->answer = status == 503 ? pl_str("") : body;
    x->answered(x);
}

static void answer_with(struct pl_exchange *x, unsigned status, const char *content_type,
                        const struct pl_buf *body)
{
    answer(x, pl_buf_status(body) != 0 ? 503 : status, content_type, pl_buf_view(body));
}

/* --- files --- */

/* The browser asks each time whether its copy is current, so it never mixes the files of two releases. */
static void serve_file(struct pl_exchange *x, struct pl_bytes path)
{
    const struct pl_console_file *file = pl_console_files;
    struct pl_bytes bytes;
    char tag[24];

    while (file->path != NULL && !pl_bytes_equal(path, pl_str(file->path)))
        file++;
    if (file->path == NULL) {
        answer(x, 404, PLAIN, pl_str("the console has no such file\n"));
        return;
    }
    bytes = pl_bytes(file->begin, (size_t)((uintptr_t)file->end - (uintptr_t)file->begin));
    snprintf(tag, sizeof tag, "W/\"%016" PRIx64 "\"", (uint64_t)XXH3_64bits(bytes.data, bytes.len));
    pl_buf_append_format(&x->more, "Cache-Control: no-cache\r\nETag: %s\r\n", tag);
    if (!pl_http_lists(&x->head, "if-none-match", tag)) {
        answer(x, 200, pl_http_file_type(file->path, PLAIN), bytes);
        return;
    }
    x->head_only = true;
    x->accepts = PL_ENCODING_IDENTITY;
    answer(x, 304, pl_http_file_type(file->path, PLAIN), bytes);
}

/* --- who may use it --- */

static bool has_keys(const struct pl_exchange *x)
{
    return shared(x)->sigv4.keys != NULL;
}

static int check_origin(const struct pl_exchange *x, struct pl_reason *why)
{
    struct pl_bytes origin = pl_http_value(&x->head, PL_HTTP_ORIGIN), shown = pl_bytes_shortened(origin, 300);
    const char *list = shared(x)->options->settings.origins;

    if (origin.len == 0 ||
        !pl_web_origin_is_own(origin, pl_http_value(&x->head, PL_HTTP_HOST), x->client->tls != NULL))
        return pl_reason_set(
            why, PL_EDENIED,
            "Only the console's own page may send this request: its Origin must match its Host. "
            "A proxy must pass both on unchanged.");
    if (has_keys(x) ? pl_bytes_has_prefix(origin, pl_str("https:")) || pl_web_origin_is_allowed(origin, list)
                    : pl_web_origin_is_named(origin, list))
        return 0;
    return pl_reason_set(
        why, PL_EDENIED,
        "Away from loopback, the console needs access keys with TLS. To allow this page without "
        "them, start the server with --http-origins %.*s",
        (int)shown.len, shown.data);
}

/* --- the start --- */

static bool separates_pairs(const struct pl_exchange *x)
{
    const struct pl_local *local = loop_of(x)->options.local;

    return local != NULL && pl_local_options(local)->mode.separates_pairs;
}

static void add_pair(void *pairs, struct pl_bytes name)
{
    const char *slash = memchr(name.data, '/', name.len);
    size_t key_len = slash == NULL ? 0 : (size_t)(slash - name.data);
    cJSON *pair = pl_json_add_object(pairs, NULL);

    pl_json_add_bytes(pair, "key", pl_bytes(name.data, key_len));
    pl_json_add_bytes(pair, "region", pl_bytes(name.data + key_len + 1, name.len - key_len - 1));
}

/* The IDs of real keys are not for a client that has signed nothing. */
static void add_pairs(const struct pl_exchange *x, cJSON *pairs)
{
    if (!has_keys(x))
        pl_local_visit_pairs(loop_of(x)->options.local, add_pair, pairs);
}

static void add_facts(const struct pl_exchange *x, cJSON *to)
{
    const struct pl_loop *loop = loop_of(x);

    pl_json_add_text(to, "version", PL_VERSION);
    pl_json_add_text(to, "node", loop->role == NULL ? "n1" : pl_node_facts(loop->options.node)->name);
    pl_json_add_bytes(to, "region", shared(x)->options->region);
    pl_json_add_bool(to, "clustered", loop->role != NULL);
    pl_json_add_number(to, "now_ms", (double)pl_http_shared_now_ms(shared(x)));
    if (separates_pairs(x))
        add_pairs(x, pl_json_add_array(to, "pairs"));
}

static void serve_start(struct pl_exchange *x)
{
    cJSON *json = cJSON_CreateObject();
    struct pl_reason why;
    bool is_allowed = check_origin(x, &why) == 0;

    pl_json_add_bool(json, "allowed", is_allowed);
    pl_json_add_bool(json, "keys", has_keys(x));
    if (is_allowed)
        add_facts(x, json);
    else
        pl_json_add_text(json, "reason", why.text);
    pl_json_print_and_delete(json, scratch(x));
    answer_with(x, 200, "application/json", scratch(x));
}

/* --- lines --- */

static void answer_error(struct pl_exchange *x, unsigned status, int rc, const struct pl_reason *why)
{
    pl_line_write_error(scratch(x), pl_str(""), rc, why);
    answer_with(x, status, PLAIN, scratch(x));
}

void pl_console_fail(struct pl_exchange *x, int rc, const struct pl_reason *why)
{
    answer_error(x, 200, rc, why);
}

/* False: it was refused. The message of a wrong signature goes on with the canonical request, over several lines. */
static bool verify(struct pl_exchange *x)
{
    struct pl_sigv4_request request = { .head = &x->head,
                                        .body = pl_buf_view(&x->body),
                                        .now_ms = pl_http_shared_now_ms(shared(x)) };
    struct pl_sigv4_refusal refusal = { 0 };

    if ((!has_keys(x) && !separates_pairs(x)) ||
        pl_sigv4_verify(&shared(x)->sigv4, &request, &shared(x)->words, &refusal))
        return true;
    if (refusal.key_id.len > 0)
        pl_audit_wrong_key(loop_of(x), &x->client->link, refusal.key_id);
    pl_http_metrics_count_refusal(x->client, x, refusal.type);
    pl_buf_append_format(scratch(x), "ERR %s %.*s\n", refusal.type, (int)strcspn(refusal.sentence, "\r\n"),
                         refusal.sentence);
    answer_with(x, 200, PLAIN, scratch(x));
    return false;
}

struct running_line {
    struct pl_line_call call;
    struct pl_exchange *exchange;
};

static void line_done(struct pl_line_call *call)
{
    struct running_line *line = pl_container_of(call, struct running_line, call);

    line->exchange->line_call = NULL;
    answer_with(line->exchange, 200, PLAIN, &call->reply);
    pl_line_call_deinit(call);
    free(line);
}

/* The name is percent-encoded, because it may come from that of a directory. */
static void name_node(struct pl_exchange *x)
{
    pl_buf_append_bytes(&x->more, pl_str("X-Perilune-Node: "));
    for (const char *at = pl_node_facts(loop_of(x)->options.node)->name; *at != '\0'; at++)
        if (*at > '%' && *at <= '~')
            pl_buf_append_byte(&x->more, (uint8_t)*at);
        else
            pl_buf_append_format(&x->more, "%%%02X", (unsigned)(uint8_t)*at);
    pl_buf_append_bytes(&x->more, pl_str("\r\n"));
}

static void run_line(struct pl_exchange *x, struct pl_bytes text)
{
    struct running_line *line = calloc(1, sizeof *line);

    if (line == NULL) {
        pl_console_fail(x, PL_ENOMEM, NULL);
        return;
    }
    if (loop_of(x)->role != NULL)
        name_node(x);
    line->exchange = x;
    line->call.auth.client = x->client;
    line->call.auth.key = has_keys(x) ? shared(x)->sigv4.key : NULL;
    line->call.auth.keys = pl_key_set_ref(loop_of(x)->keys);
    line->call.guest = x->call.guest;
    line->call.eval = shared(x)->options->console_eval;
    line->call.done = line_done;
    x->line_call = &line->call;
    pl_line_call_run(&line->call, text);
}

/* False: the request is from another page, and was refused. Otherwise its signature is where the verifier looks for it. */
static bool admit(struct pl_exchange *x)
{
    struct pl_bytes origin = pl_bytes_shortened(pl_http_value(&x->head, PL_HTTP_ORIGIN), 300);
    struct pl_reason why;

    if (check_origin(x, &why) != 0) {
        pl_log(loop_of(x)->options.logger, PL_LOG_WARN, "refused a web page", "%.*s may not use the console",
               (int)origin.len, origin.len > 0 ? origin.data : "");
        pl_http_metrics_count_refusal(x->client, x, pl_error_code(PL_EDENIED));
        answer_error(x, 403, PL_EDENIED, &why);
        return false;
    }
    for (uint16_t i = 0; i < x->head.field_count; i++)
        if (pl_http_word_equal(pl_http_text(&x->head, x->head.fields[i].name),
                               pl_str("x-perilune-authorization")))
            x->head.known[PL_HTTP_AUTHORIZATION] = (uint8_t)(i + 1);
    return true;
}

static void serve_line(struct pl_exchange *x, struct pl_bytes text)
{
    if (admit(x) && verify(x) && (!separates_pairs(x) || pl_local_endpoint_route(x, text)))
        run_line(x, text);
}

static void serve_api(struct pl_exchange *x, struct pl_bytes body)
{
    if (!admit(x))
        return;
    x->head.path.len = 1; /* which leaves the first slash */
    pl_endpoint_serve(x, body);
}

/* --- paths --- */

bool pl_console_is_for(const struct pl_exchange *x)
{
    struct pl_bytes path = pl_http_text(&x->head, x->head.path);

    return (shared(x)->options->has_console || x->head.method == PL_HTTP_GET) &&
           (pl_bytes_has_prefix(path, pl_str(ROOT)) || pl_bytes_equal(path, pl_str("/console")));
}

static void serve_get(struct pl_exchange *x, struct pl_bytes path)
{
    size_t root_len = strlen(ROOT);

    if (!shared(x)->options->has_console) {
        answer(x, 404, PLAIN, pl_str(pl_console_is_built() ? console_is_off : console_is_absent));
    } else if (path.len < root_len) {
        /* The address is relative, so that it stays under a proxy's prefix. */
        pl_buf_append_bytes(&x->more, pl_str("Location: console/\r\n"));
        answer(x, 308, PLAIN, pl_str(""));
    } else if (path.len == root_len) {
        serve_file(x, pl_str("index.html"));
    } else {
        serve_file(x, pl_bytes(path.data + root_len, path.len - root_len));
    }
}

void pl_console_serve(struct pl_exchange *x, struct pl_bytes body)
{
    struct pl_bytes path = pl_http_text(&x->head, x->head.path);
    bool is_post = x->head.method == PL_HTTP_POST;

    if (x->head.method == PL_HTTP_GET || x->head.method == PL_HTTP_HEAD)
        serve_get(x, path);
    else if (is_post && pl_bytes_equal(path, pl_str(ROOT "lines")))
        serve_line(x, body);
    else if (is_post && pl_bytes_equal(path, pl_str(ROOT "api")))
        serve_api(x, body);
    else if (is_post && pl_bytes_equal(path, pl_str(ROOT "start")))
        serve_start(x);
    else
        answer(x, 404, PLAIN, pl_str("the console has no such route\n"));
}
