/* SPDX-License-Identifier: MIT */
#include "daemon/proxy/origin_reply.h"

#include "daemon/proxy/urls.h"
#include "model/matched_words.h"
#include "protocol/dynamo/replies.h"

enum { QUOTED_BYTES_MAX = 200 };

static void explain(const struct pl_origin_exchange *x, const char *sentence, struct pl_reason *why)
{
    pl_reason_set(why, 0, "the origin %s: %s", x->proxy->urls->hosts[x->url], sentence);
}

static bool contains(struct pl_bytes text, const char *part)
{
    return text.len > 0 && memmem(text.data, text.len, part, strlen(part)) != NULL;
}

/* A database may deny or throttle a ListTables. Any other complaint about it comes from something else. */
static bool answers_probe(const struct pl_origin_answer *reply)
{
    if (reply->status == 200)
        return contains(reply->text, "\"TableNames\"");
    return reply->status >= 500 || reply->error == PL_EDENIED || contains(reply->text, "Throttling") ||
           contains(reply->text, "Exceeded");
}

static enum pl_origin_verdict check_body(const struct pl_origin_exchange *x, struct pl_origin_answer *reply,
                                         struct pl_reason *why)
{
    struct pl_dynamo_remote_error error;
    char sentence[64];

    if (reply->status == 200 && (reply->text.len == 0 || pl_dynamo_input_is_json(reply->text)))
        return PL_ORIGIN_USABLE;
    pl_arena_reset(x->scratch);
    if (reply->status < 400 || pl_dynamo_reply_error(reply->text, x->scratch, &error) != 0) {
        snprintf(sentence, sizeof sentence, "the reply, with status %u, is not DynamoDB's JSON",
                 reply->status);
        explain(x, sentence, why);
        return PL_ORIGIN_UNREADABLE;
    }
    reply->error = error.rc == PL_EINVALID && reply->status >= 500 ? PL_EIO : error.rc;
    if (x->proxy->origin_tls == NULL && pl_bytes_has_prefix(error.message, pl_str(PL_WORDS_REQUIRES_TLS))) {
        explain(x, "it requires TLS, so --origin must begin with https://", why);
        return PL_ORIGIN_MISCONFIGURED;
    }
    if (error.rc != PL_EAUTH)
        return PL_ORIGIN_USABLE;
    /* The origin's message may quote the signed request, with the session token. */
    error.type = pl_bytes_shortened(error.type, QUOTED_BYTES_MAX);
    pl_reason_set(why, 0, "the origin refuses the cache's access key (%.*s)", (int)error.type.len,
                  error.type.data);
    return PL_ORIGIN_KEY_REFUSED;
}

bool pl_origin_check_database(const struct pl_origin_exchange *x, struct pl_reason *why)
{
    const char *id = x->response->database_id;
    struct pl_reason other;

    if (id[0] == '\0' || pl_proxy_check_database(x->proxy, x->url, x->proxy->urls->hosts[x->url], pl_str(id),
                                                 pl_str(x->response->instance), &other))
        return true;
    explain(x, other.text, why);
    return false;
}

enum pl_origin_verdict pl_origin_check_reply(const struct pl_origin_exchange *x,
                                             struct pl_origin_answer *reply, struct pl_reason *why)
{
    const struct pl_http_response *response = x->response;
    enum pl_origin_verdict verdict;

    if (response->is_from_cache) {
        explain(x, "it is a cache, and --origin must name the database itself", why);
        return PL_ORIGIN_MISCONFIGURED;
    }
    if (!pl_origin_check_database(x, why))
        return PL_ORIGIN_OTHER_DATABASE;
    if (response->database_id[0] == '\0' && x->call->is_fill && reply->status == 200 &&
        pl_proxy_is_watching(x->proxy)) {
        explain(
            x,
            "it does not know fills, so it is not Perilune, or a release without WATCH: omit --origin-line",
            why);
        return PL_ORIGIN_MISCONFIGURED;
    }
    verdict = check_body(x, reply, why);
    if (verdict != PL_ORIGIN_USABLE || !x->call->is_probe || answers_probe(reply))
        return verdict;
    pl_reason_set(why, 0, "the origin %s: it answers ListTables with status %u and no list of tables",
                  x->proxy->urls->hosts[x->url], reply->status);
    return PL_ORIGIN_MISCONFIGURED;
}
