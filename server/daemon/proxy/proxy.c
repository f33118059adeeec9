/* SPDX-License-Identifier: MIT */
#include "daemon/proxy/proxy.h"

#include "daemon/proxy/call.h"
#include "daemon/proxy/credentials.h"
#include "daemon/proxy/health.h"
#include "daemon/proxy/line_origin.h"
#include "daemon/proxy/line_request.h"
#include "daemon/proxy/origin.h"
#include "daemon/proxy/origin_watcher.h"
#include "daemon/proxy/tables.h"
#include "daemon/proxy/urls.h"
#include "protocol/net/tls.h"

#include <stdlib.h>

enum { LINE_SILENCE_MS = 3000, LINE_REQUESTS_MAX = 10000, LINE_REPLY_BYTES_MAX = 64 << 20 };

uint64_t pl_proxy_now_ns(void)
{
    struct timespec now;

    clock_gettime(CLOCK_BOOTTIME, &now);
    return (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec;
}

/* --- the origin's identity --- */

int pl_proxy_failure(struct pl_proxy *proxy, struct pl_reason *why)
{
    int rc;

    pthread_mutex_lock(&proxy->lock);
    rc = proxy->failure;
    *why = proxy->failure_reason;
    pthread_mutex_unlock(&proxy->lock);
    return rc;
}

void pl_proxy_database_id(struct pl_proxy *proxy, char id[PL_PROXY_DATABASE_ID_MAX])
{
    pthread_mutex_lock(&proxy->lock);
    memcpy(id, proxy->identity.id, PL_PROXY_DATABASE_ID_MAX);
    pthread_mutex_unlock(&proxy->lock);
}

void pl_proxy_name_database(struct pl_proxy *proxy, struct pl_buf *out)
{
    pthread_mutex_lock(&proxy->lock);
    if (proxy->identity.id[0] != '\0')
        pl_buf_append_format(out, "X-Perilune-Database: %s\r\n", proxy->identity.id);
    if (proxy->identity.instance[0] != '\0')
        pl_buf_append_format(out, "X-Perilune-Instance: %s\r\n", proxy->identity.instance);
    pthread_mutex_unlock(&proxy->lock);
}

static void forget_database(struct pl_proxy *proxy)
{
    proxy->replacements++;
    pl_proxy_tables_forget(proxy);
    pl_cache_invalidate_table(proxy->cache, NULL, pl_proxy_now_ns());
}

/* Only Perilune names its database. It could report its writes, so nobody expects old entries from its cache. */
static void pass_reads_unless_watching(struct pl_proxy *proxy)
{
    if (!pl_proxy_is_watching(proxy) && !proxy->options.settings.accepts_stale &&
        !atomic_exchange(&proxy->passes_reads, true))
        pl_log(proxy->options.logger, PL_LOG_WARN, "the cache passes all reads on", "%s",
               "the origin is Perilune, and its writes would be unseen until the TTL ends: add --origin-line "
               "HOST:PORT, or --origin-line off to accept old entries");
}

bool pl_proxy_check_database(struct pl_proxy *proxy, uint32_t address, const char *name, struct pl_bytes id,
                             struct pl_bytes instance, struct pl_reason *why)
{
    char known[PL_IDENTITY_BYTES];
    enum pl_identity_verdict verdict;
    bool is_copy;

    pass_reads_unless_watching(proxy);
    pthread_mutex_lock(&proxy->lock);
    memcpy(known, proxy->identity.id, sizeof known);
    is_copy = pl_bytes_equal(id, pl_str(known));
    verdict = pl_identity_check(&proxy->identity, address, id, instance, pl_proxy_now_ns() / 1000000);
    if (verdict == PL_IDENTITY_MISCONFIGURED && proxy->failure == 0)
        proxy->failure =
            pl_reason_set(&proxy->failure_reason, PL_ECONFIG,
                          "%s is the database %.*s, and another address is %s: --origin and "
                          "--origin-line must name one database",
                          name, (int)id.len, id.data, is_copy ? "a copy of it, or its original" : known);
    if (verdict == PL_IDENTITY_REPLACED)
        forget_database(proxy); /* under the lock, so that no other thread uses the new one before */
    pthread_mutex_unlock(&proxy->lock);
    if (verdict == PL_IDENTITY_SAME)
        return true;
    if (is_copy) {
        proxy->wants_probe =
            true; /* the origin may have restarted, which only an address that has led there can show */
        pl_reason_set(why, 0, "it is another copy of the database than the cache has used");
    } else {
        pl_reason_set(why, 0, "it is another database (%.*s) than the cache has used (%s)", (int)id.len,
                      id.data, known);
    }
    if (verdict == PL_IDENTITY_REPLACED)
        pl_log(proxy->options.logger, PL_LOG_WARN, "the origin was replaced", "%s: %s", name, why->text);
    if (verdict == PL_IDENTITY_NEWLY_OTHER)
        pl_log(proxy->options.logger, PL_LOG_WARN, "left an address of another database", "%s: %s", name,
               why->text);
    return verdict == PL_IDENTITY_REPLACED;
}

void pl_proxy_note_attempt(struct pl_proxy *proxy, uint32_t address)
{
    pthread_mutex_lock(&proxy->lock);
    proxy->identity.addresses[address].was_tried = true;
    pthread_mutex_unlock(&proxy->lock);
}

void pl_proxy_note_reply(struct pl_proxy *proxy)
{
    pthread_mutex_lock(&proxy->lock);
    proxy->identity.heard_ms = pl_proxy_now_ns() / 1000000;
    pthread_mutex_unlock(&proxy->lock);
}

bool pl_proxy_reword_denial(struct pl_bytes reply, struct pl_buf *out)
{
    const char *key = memmem(reply.data, reply.len, "the access key ", strlen("the access key "));

    if (key == NULL)
        return false;
    pl_buf_append(out, reply.data, (size_t)(key - reply.data));
    pl_buf_append_bytes(out, pl_str("at the origin, the cache's "));
    key += strlen("the ");
    pl_buf_append(out, key, (size_t)(reply.data + reply.len - key));
    return pl_buf_status(out) == 0;
}

/* --- connections of the line protocol --- */

static int prove(void *state, struct pl_bytes nonce, struct pl_buf *out, struct pl_reason *why)
{
    const struct pl_proxy_dialer *dialer = state;

    (void)why;
    pl_credentials_prove(dialer->proxy->credentials, nonce, out);
    return 0;
}

static uint32_t number_of(const struct pl_proxy *proxy, const struct pl_address *address)
{
    const struct pl_address_list *listed = &proxy->options.settings.origin_line;

    for (uint32_t i = 0; i < listed->count; i++)
        if (pl_address_equal(address, &listed->each[i]))
            return PL_IDENTITY_LINES + i;
    return PL_IDENTITY_UNLISTED;
}

static bool accepts(void *state, const struct pl_address *address, struct pl_bytes id,
                    struct pl_bytes instance, struct pl_reason *why)
{
    struct pl_proxy *proxy = ((struct pl_proxy_dialer *)state)->proxy;
    char name[PL_ADDRESS_TEXT_MAX];

    pl_address_format(address, name);
    return pl_proxy_check_database(proxy, number_of(proxy, address), name, id, instance, why);
}

static void left(void *state, const struct pl_address *address)
{
    struct pl_proxy *proxy = ((struct pl_proxy_dialer *)state)->proxy;

    pl_proxy_note_attempt(proxy, number_of(proxy, address));
}

static void line_closed(void *state)
{
    struct pl_proxy_dialer *dialer = state;

    dialer->closed(dialer);
}

struct pl_line_client_options pl_proxy_line_options(struct pl_proxy_dialer *dialer, uv_loop_t *uv,
                                                    struct pl_link_scratch *scratch)
{
    struct pl_proxy *proxy = dialer->proxy;

    return (struct pl_line_client_options){ .loop = uv,
                                            .scratch = scratch,
                                            .addresses = &proxy->options.settings.origin_line,
                                            .tls = proxy->origin_tls,
                                            .user = pl_credentials_user(proxy->credentials),
                                            .silence_ms = LINE_SILENCE_MS,
                                            .silent = &proxy->silent_lines,
                                            .requests_max = LINE_REQUESTS_MAX,
                                            .reply_bytes_max = LINE_REPLY_BYTES_MAX,
                                            .prove = prove,
                                            .proof_names_user = true,
                                            .accepts = accepts,
                                            .left = left,
                                            .replacements = &proxy->replacements,
                                            .closed = line_closed,
                                            .state = dialer };
}

/* --- threads --- */

static struct pl_proxy *proxy_of(const struct pl_loop *loop)
{
    return pl_container_of(loop->options.backend, struct pl_proxy, backend);
}

/* A fill usually ends on the thread of its waiter, which then needs no system call. */
static void wake(void *state)
{
    struct pl_proxy_thread *thread = state;

    if (pthread_equal(pthread_self(), thread->id))
        thread->has_answers = thread->loop->touched = true;
    else
        uv_async_send(&thread->loop->wake);
}

static void deliver(struct pl_loop *loop)
{
    if (loop->backend_state != NULL)
        pl_proxy_thread_of(loop)->has_answers = true;
}

static void flush(struct pl_loop *loop)
{
    struct pl_proxy_thread *thread = pl_proxy_thread_of(loop);

    if (thread->has_answers) {
        thread->has_answers = false;
        pl_cache_deliver(thread->cache);
    }
    pl_origin_flush(thread->origin);
}

static void close_thread(struct pl_proxy_thread *thread)
{
    thread->is_closing = true;
    if (thread->origin != NULL)
        pl_origin_close(thread->origin);
    pl_origin_probe_close(thread->probe);
    pl_proxy_tables_close(thread);
    pl_proxy_lines_close(thread);
}

static void free_thread(struct pl_proxy_thread *thread)
{
    thread->loop->backend_state = NULL;
    pl_proxy_lines_detach(thread);
    pl_proxy_tables_detach(thread);
    pl_origin_free(thread->origin);
    pl_cache_thread_free(thread->cache);
    free(thread);
}

/* Clients of other threads may wait for this one's fills, so its connections stay until all have lost their clients. */
static bool detach(struct pl_loop *loop)
{
    struct pl_proxy_thread *thread = pl_proxy_thread_of(loop);

    if (!thread->is_drained)
        thread->proxy->busy_threads--;
    thread->is_drained = true;
    if (thread->proxy->busy_threads > 0 && pl_origin_is_busy(thread->origin))
        return false;
    if (!thread->is_closing)
        close_thread(thread);
    if (thread->holds > 0)
        return false;
    free_thread(thread);
    return true;
}

static int attach(struct pl_backend *backend, struct pl_loop *loop)
{
    struct pl_proxy *proxy = pl_container_of(backend, struct pl_proxy, backend);
    struct pl_proxy_thread *thread = calloc(1, sizeof *thread);
    int rc;

    if (thread == NULL)
        return PL_ENOMEM;
    *thread = (struct pl_proxy_thread){ .proxy = proxy, .loop = loop, .id = pthread_self() };
    loop->backend_state = thread;
    rc = pl_cache_thread_new(proxy->cache, wake, thread, &thread->cache);
    if (rc == 0)
        rc = pl_proxy_tables_attach(thread);
    if (rc == 0)
        rc = pl_origin_open(thread, &thread->origin);
    if (rc == 0)
        rc = pl_proxy_lines_attach(thread);
    if (rc == 0 && proxy->busy_threads == 0 && (thread->probe = pl_origin_probe_open(thread)) == NULL)
        rc = PL_ENOMEM;
    if (rc == 0) {
        proxy->busy_threads++;
        return 0;
    }
    close_thread(thread);
    while (thread->holds > 0)
        uv_run(&loop->uv, UV_RUN_NOWAIT);
    free_thread(thread);
    return rc;
}

/* DAX requests get the names of their keys from these, so a table that may have been made again must be missing. */
static const struct pl_tables *tables(struct pl_loop *loop)
{
    return pl_proxy_current_tables(pl_proxy_thread_of(loop));
}

static int check_health(const struct pl_loop *loop, struct pl_reason *why)
{
    return pl_origin_check_health(proxy_of(loop), why);
}

/* --- the process --- */

static int open_cache(struct pl_proxy *proxy)
{
    const struct pl_proxy_settings *settings = &proxy->options.settings;
    struct pl_random random = pl_random_system();
    struct pl_cache_options options = { .memory_bytes = settings->memory_bytes,
                                        .item_ttl_ms = settings->item_ttl_ms,
                                        .query_ttl_ms = settings->query_ttl_ms,
                                        .max_stale_ms = pl_proxy_is_watching(proxy)
                                                            ? (uint32_t)settings->max_stale_ms
                                                            : 0,
                                        .seed = pl_random_next(&random) };

    return pl_cache_new(&options, &proxy->cache);
}

static int open_parts(struct pl_proxy *proxy, struct pl_reason *why)
{
    const struct pl_proxy_settings *settings = &proxy->options.settings;
    int rc;

    proxy->urls = malloc(sizeof *proxy->urls);
    proxy->tables = pl_proxy_tables_new();
    if (proxy->urls == NULL || proxy->tables == NULL)
        return PL_ENOMEM;
    rc = pl_origin_urls_parse(settings->origin, proxy->urls, why);
    if (rc == 0)
        proxy->identity.address_count = proxy->urls->addresses.count + settings->origin_line.count;
    if (rc == 0 && settings->origin_ca != NULL && !proxy->urls->is_tls)
        rc = pl_reason_set(why, PL_ECONFIG, "--origin-ca needs an --origin that begins with https://");
    if (rc == 0 && proxy->urls->is_tls)
        rc = pl_tls_keys_new_client(settings->origin_ca, &proxy->origin_tls, why);
    if (rc == 0 && proxy->urls->is_tls)
        pl_tls_keys_set_authority_flag(proxy->origin_tls, "--origin-ca");
    if (rc == 0)
        rc = pl_credentials_open(&proxy->options, &proxy->credentials, why);
    if (rc == 0)
        rc = open_cache(proxy);
    return rc == 0 && pl_proxy_is_watching(proxy) ? pl_origin_watcher_open(proxy, &proxy->watcher, why) : rc;
}

int pl_proxy_open(const struct pl_proxy_options *options, struct pl_proxy **out, struct pl_reason *why)
{
    struct pl_proxy *proxy = calloc(1, sizeof *proxy);
    int rc;

    if (proxy == NULL)
        return PL_ENOMEM;
    proxy->backend = (struct pl_backend){
        .attach = attach,
        .deliver = deliver,
        .flush = flush,
        .detach = detach,
        .tables = tables,
        .check_health = check_health,
        .run_call = pl_proxy_run_call,
        .lines = &pl_proxy_line_backend,
    };
    proxy->options = *options;
    proxy->health = PL_EINPROGRESS;
    proxy->spare_connections = (int)options->settings.origin_connections - (int)options->loop_count;
    pthread_mutex_init(&proxy->lock, NULL);
    rc = open_parts(proxy, why);
    if (rc == 0)
        *out = proxy;
    else
        pl_proxy_close(proxy);
    return rc;
}

void pl_proxy_stop(struct pl_proxy *proxy)
{
    pl_origin_watcher_close(proxy->watcher);
    proxy->watcher = NULL;
}

void pl_proxy_close(struct pl_proxy *proxy)
{
    if (proxy == NULL)
        return;
    pl_proxy_stop(proxy);
    pl_cache_free(proxy->cache);
    pl_proxy_tables_free(proxy->tables);
    pl_credentials_free(proxy->credentials);
    pl_tls_keys_free(proxy->origin_tls);
    free(proxy->urls);
    pthread_mutex_destroy(&proxy->lock);
    free(proxy);
}
