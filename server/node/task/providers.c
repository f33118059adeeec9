/* SPDX-License-Identifier: MIT */
#include "node/task/providers.h"

#include "base/timed_wait.h"
#include "model/json/tree.h"
#include "model/jwt.h"
#include "node/task/url.h"

#include <arpa/inet.h>
#include <stdlib.h>
#include <strings.h>

enum {
    PROVIDERS_MAX = 256,
    FRESH_MS = 10 * 60 * 1000,
    USABLE_MS = FRESH_MS + 24 * 3600 * 1000,
    PAUSE_MS = 5000, /* between two fetches */
    TIMEOUT_MS = 4000,
    RESPONSE_BYTES_MAX = 256 << 10,
};

struct provider {
    struct pl_list link;
    struct pl_bytes issuer, keys_url; /* they follow it in memory */
    struct pl_buf keys;               /* as from pl_jwk_read_set() */
    int64_t fetched_ms, tried_ms;     /* by the wall clock; 0: never */
    bool is_fetching;                 /* then it stays in the list */
};

void pl_providers_init(struct pl_providers *providers, struct pl_clock clock, struct pl_script_log *log)
{
    *providers = (struct pl_providers){ .clock = clock, .log = log };
    pthread_mutex_init(&providers->lock, NULL);
    pl_timed_wait_cond_init(&providers->fetched);
    pl_list_init(&providers->known);
}

static void forget(struct pl_providers *providers, struct provider *provider)
{
    pl_list_remove(&provider->link);
    pl_buf_deinit(&provider->keys);
    free(provider);
    providers->count--;
}

void pl_providers_deinit(struct pl_providers *providers)
{
    PL_LIST_EACH (at, &providers->known)
        forget(providers, pl_container_of(at, struct provider, link));
    pthread_cond_destroy(&providers->fetched);
    pthread_mutex_destroy(&providers->lock);
}

/* ---- fetching. Nothing here needs the lock. --------------------------------------------------------- */

static bool is_loopback(struct pl_bytes host)
{
    char text[sizeof "255.255.255.255"] = "";
    struct in_addr address;

    if (host.len < sizeof text)
        memcpy(text, host.data, host.len);
    return strcasecmp(text, "localhost") == 0 || strcmp(text, "[::1]") == 0 ||
           (inet_pton(AF_INET, text, &address) == 1 && ntohl(address.s_addr) >> 24 == IN_LOOPBACKNET);
}

/* The body is then the client's. */
static int get(struct pl_http_client *client, struct pl_buf *url, struct pl_reason *why)
{
    struct pl_http_client_request request = { .method = "GET", .timeout_ms = TIMEOUT_MS };
    struct pl_url_host host;
    int rc;

    pl_buf_append_byte(url, '\0');
    if (pl_buf_status(url) != 0)
        return PL_ENOMEM;
    request.url = pl_bytes(url->data, url->len - 1);
    rc = pl_url_parse(request.url, &host, why);
    if (rc == 0 && strncasecmp(url->data, "https://", strlen("https://")) != 0 && !is_loopback(host.name))
        return pl_reason_set(why, PL_EINVALID, "keys must come by HTTPS");
    pl_http_client_reset(client);
    client->body_bytes_max = RESPONSE_BYTES_MAX;
    if (rc == 0)
        rc = pl_http_client_send(client, &request, why);
    return rc == 0 && client->status != 200
               ? pl_reason_set(why, PL_EIO, "it answers with status %ld", client->status)
               : rc;
}

/* OpenID Connect Discovery 1.0, section 4. `url` is empty, and gets that of the keys. */
static int discover(struct pl_http_client *client, struct pl_bytes issuer, struct pl_buf *url,
                    struct pl_reason *why)
{
    const char *named, *keys_url;
    cJSON *configuration;
    int rc;

    pl_buf_append(url, issuer.data, issuer.len - (issuer.data[issuer.len - 1] == '/'));
    pl_buf_append_bytes(url, pl_str("/.well-known/openid-configuration"));
    rc = get(client, url, why);
    if (rc != 0)
        return rc;
    configuration = cJSON_ParseWithLength(client->body.data, client->body.len);
    named = cJSON_GetStringValue(cJSON_GetObjectItemCaseSensitive(configuration, "issuer"));
    keys_url = cJSON_GetStringValue(cJSON_GetObjectItemCaseSensitive(configuration, "jwks_uri"));
    pl_buf_clear(url);
    if (named != NULL && keys_url != NULL && pl_bytes_equal(pl_str(named), issuer))
        pl_buf_append_bytes(url, pl_str(keys_url));
    else
        rc = pl_reason_set(why, PL_EIO, "its openid-configuration lacks jwks_uri, or names another issuer");
    cJSON_Delete(configuration);
    return rc;
}

/* False: it has failed, which is logged. */
static bool fetch_keys(const struct pl_providers *providers, const struct pl_provider *named,
                       struct pl_http_client *client, struct pl_buf *keys)
{
    struct pl_reason why = { .text = "" }, message;
    struct pl_buf url = { 0 };
    int rc = 0;

    if (named->keys_url.len > 0)
        pl_buf_append_bytes(&url, named->keys_url);
    else
        rc = discover(client, named->issuer, &url, &why);
    if (rc == 0)
        rc = get(client, &url, &why);
    if (rc == 0 && (rc = pl_jwk_read_set(pl_buf_view(&client->body), keys)) == PL_ESYNTAX)
        pl_reason_set(&why, rc, "its answer is no JSON key set");
    pl_buf_deinit(&url);
    if (rc == 0)
        return true;
    pl_reason_set(&message, rc, "%.*s: %s", (int)pl_bytes_shortened(named->issuer, 255).len,
                  named->issuer.data, pl_reason_text(&why, rc));
    pl_script_log_failure(providers->log, PL_LOG_WARN, "cannot fetch a provider's keys", pl_str(""),
                          pl_str("perilune.check_jwt"), message.text);
    return false;
}

/* ---- the list. The caller holds the lock. ----------------------------------------------------------- */

static struct provider *add(struct pl_providers *providers, const struct pl_provider *named)
{
    struct provider *provider = calloc(1, sizeof *provider + named->issuer.len + named->keys_url.len);

    if (provider == NULL)
        return NULL;
    provider->issuer =
        pl_bytes(memcpy(provider + 1, named->issuer.data, named->issuer.len), named->issuer.len);
    provider->keys_url = pl_bytes(
        memcpy((char *)(provider + 1) + named->issuer.len, named->keys_url.data, named->keys_url.len),
        named->keys_url.len);
    PL_LIST_EACH (at, &providers->known)
        if (providers->count >= PROVIDERS_MAX && !pl_container_of(at, struct provider, link)->is_fetching)
            forget(providers, pl_container_of(at, struct provider, link));
    pl_list_append(&providers->known, &provider->link);
    providers->count++;
    return provider;
}

/* NULL: no memory. The result is good until the lock is released. */
static struct provider *find(struct pl_providers *providers, const struct pl_provider *named)
{
    PL_LIST_EACH (at, &providers->known) {
        struct provider *provider = pl_container_of(at, struct provider, link);

        if (pl_bytes_equal(provider->issuer, named->issuer) &&
            pl_bytes_equal(provider->keys_url, named->keys_url)) {
            pl_list_remove(at);
            pl_list_append(&providers->known, at);
            return provider;
        }
    }
    return add(providers, named);
}

/* A clock that was set back makes everything old. */
static bool is_younger(const struct pl_providers *providers, int64_t time_ms, int64_t age_ms)
{
    return time_ms != 0 && llabs(pl_clock_wall_ms(&providers->clock) - time_ms) < age_ms;
}

/* Releases the lock meanwhile. */
static void fetch(struct pl_providers *providers, struct provider *provider, const struct pl_provider *named,
                  struct pl_http_client *client)
{
    struct pl_buf keys = { 0 };
    bool has_fetched;

    provider->is_fetching = true;
    pthread_mutex_unlock(&providers->lock);
    has_fetched = fetch_keys(providers, named, client, &keys);
    pthread_mutex_lock(&providers->lock);
    provider->is_fetching = false;
    provider->tried_ms = pl_clock_wall_ms(&providers->clock);
    pl_buf_deinit(has_fetched ? &provider->keys : &keys);
    if (has_fetched) {
        provider->keys = keys;
        provider->fetched_ms = provider->tried_ms;
    }
    pthread_cond_broadcast(&providers->fetched);
}

/* ---- checking --------------------------------------------------------------------------------------- */

enum { MUST_ASK = 1 }; /* in place of an error */

/*
 * Verify with a copy of the known keys. While one check renews old keys, the others still use them. MUST_ASK: newer keys might give
 * another result, and may be asked for now. PL_ECLOSED: there are none.
 */
static int verify(struct pl_providers *providers, const struct pl_provider *named,
                  const struct pl_signed_text *text, struct pl_arena *arena, bool has_asked)
{
    struct pl_bytes keys = { 0 };
    struct provider *provider;
    bool may_ask = false, is_due = false;
    int rc = PL_ENOMEM;

    pthread_mutex_lock(&providers->lock);
    provider = find(providers, named);
    if (provider != NULL) {
        may_ask = !has_asked && !is_younger(providers, provider->tried_ms, PAUSE_MS);
        is_due = !provider->is_fetching && !is_younger(providers, provider->fetched_ms, FRESH_MS);
        keys = provider->keys.len == 0 ? pl_str("") : pl_arena_copy(arena, pl_buf_view(&provider->keys));
        if (keys.data != NULL)
            rc = is_younger(providers, provider->fetched_ms, USABLE_MS) ? 0 : PL_ECLOSED;
    }
    pthread_mutex_unlock(&providers->lock);
    if (may_ask && is_due)
        return MUST_ASK;
    if (rc == 0)
        rc = pl_jwk_verify(keys, text);
    return may_ask && (rc == PL_ECLOSED || rc == PL_ENOTFOUND) ? MUST_ASK : rc;
}

/* Fetch the keys, or wait for the thread that does. */
static void ask(struct pl_providers *providers, const struct pl_provider *named,
                struct pl_http_client *client)
{
    enum { POLL_MS = 100 };
    struct provider *provider;

    pthread_mutex_lock(&providers->lock);
    while ((provider = find(providers, named)) != NULL && provider->is_fetching &&
           !client->is_cancelled(client->state)) {
        struct timespec until = pl_timed_wait_end(POLL_MS * PL_MS_NS);

        pthread_cond_timedwait(&providers->fetched, &providers->lock, &until);
    }
    if (provider != NULL && !provider->is_fetching && !is_younger(providers, provider->tried_ms, PAUSE_MS))
        fetch(providers, provider, named, client);
    pthread_mutex_unlock(&providers->lock);
}

static void answer(struct pl_errand *errand, int rc)
{
    if (rc == PL_ENOTFOUND || rc == PL_EREJECTED)
        pl_errand_fail(errand, PL_EREJECTED, "none of the provider's keys has signed the token");
    else if (rc == PL_ECLOSED)
        pl_errand_fail(errand, rc, "the provider's keys cannot be fetched: see the log");
    else
        pl_errand_fail(errand, rc, pl_error_sentence(rc));
}

/* The claims come first, so that no token of another issuer causes a request. */
bool pl_providers_check(struct pl_providers *providers, struct pl_errand *errand,
                        struct pl_http_client *client)
{
    struct pl_arena arena = { 0 };
    struct pl_signed_text text;
    int rc = 0;

    if (pl_jwt_check_claims(errand, pl_clock_latest_wall_ms(&providers->clock), &arena, &text)) {
        rc = verify(providers, &errand->provider, &text, &arena, false);
        if (rc == MUST_ASK && client != NULL) {
            ask(providers, &errand->provider, client);
            rc = verify(providers, &errand->provider, &text, &arena, true);
        }
        if (rc != MUST_ASK)
            answer(errand, rc);
    }
    pl_arena_deinit(&arena);
    return rc != MUST_ASK;
}
