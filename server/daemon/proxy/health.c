/* SPDX-License-Identifier: MIT */
#include "daemon/proxy/health.h"

#include "daemon/proxy/origin.h"

#include <stdlib.h>

enum { PROBE_MS = 500, WITNESS_SILENCE_MS = 1500 };

struct witness {
    struct pl_proxy_dialer dialer;
    struct pl_proxy_thread *thread;
    struct pl_address_list address;
    struct pl_line_client *client;
    struct witness *next;
};

struct pl_origin_probe {
    struct pl_proxy_thread *thread;
    uv_timer_t timer;
    struct pl_origin_call call;
    struct witness *witnesses;
    bool is_under_way;
};

void pl_origin_report_success(struct pl_proxy *proxy)
{
    if (proxy->is_key_refused)
        proxy->is_key_refused = false;
    if (proxy->health != 0 && atomic_exchange(&proxy->health, 0) == PL_ECLOSED)
        pl_log(proxy->options.logger, PL_LOG_INFO, "the origin answers again", "%s", "");
}

void pl_origin_report_failure(struct pl_proxy *proxy, const struct pl_reason *why)
{
    pthread_mutex_lock(&proxy->lock);
    proxy->health_reason = *why;
    if (proxy->health == 0) /* leases go on for ever if only the HTTP port fails */
        proxy->bridged_until_ns = pl_proxy_now_ns() + proxy->options.settings.max_stale_ms * 1000000;
    pthread_mutex_unlock(&proxy->lock);
    if (atomic_exchange(&proxy->health, PL_ECLOSED) != PL_ECLOSED)
        pl_log(proxy->options.logger, PL_LOG_WARN, "the origin is unavailable", "%s", why->text);
}

void pl_origin_report_line(struct pl_proxy *proxy, struct pl_bytes failure)
{
    failure = pl_bytes_shortened(failure, 300);
    pthread_mutex_lock(&proxy->lock);
    proxy->has_reached_line = proxy->has_reached_line || failure.len == 0;
    pl_reason_set(&proxy->line_reason, 0, "--origin-line: %.*s", (int)failure.len, failure.data);
    if (proxy->has_reached_line)
        proxy->line_reason.text[0] = '\0';
    pthread_mutex_unlock(&proxy->lock);
}

int pl_origin_check_health(struct pl_proxy *proxy, struct pl_reason *why)
{
    uint64_t now_ns = pl_proxy_now_ns();
    int rc = proxy->health;

    proxy->wants_probe = true;
    why->text[0] = '\0';
    pthread_mutex_lock(&proxy->lock);
    if (rc == PL_ECLOSED && now_ns < proxy->bridged_until_ns && pl_cache_has_lease(proxy->cache, now_ns))
        rc = 0;
    else if (rc != 0)
        pl_reason_set(why, rc, "%s",
                      rc == PL_ECLOSED ? proxy->health_reason.text : "the origin has not answered yet");
    else if (proxy->line_reason.text[0] != '\0')
        rc = pl_reason_set(why, PL_ECLOSED, "%s", proxy->line_reason.text);
    pthread_mutex_unlock(&proxy->lock);
    return rc;
}

static void witness_closed(struct pl_proxy_dialer *dialer)
{
    struct witness *witness = pl_container_of(dialer, struct witness, dialer);

    pl_proxy_release(witness->thread);
    free(witness);
}

/* Without memory there is none, and requests notice the silence by their own deadlines. */
static void open_witness(struct pl_origin_probe *probe, uint32_t index)
{
    struct pl_proxy_thread *thread = probe->thread;
    struct witness *witness = malloc(sizeof *witness);
    struct pl_line_client_options options;

    if (witness == NULL)
        return;
    *witness = (struct witness){
        .dialer = { .proxy = thread->proxy, .closed = witness_closed },
        .thread = thread,
        .address = { .count = 1, .each = { thread->proxy->options.settings.origin_line.each[index] } },
        .next = probe->witnesses,
    };
    options = pl_proxy_line_options(&witness->dialer, &thread->loop->uv, &thread->loop->scratch->wire);
    options.addresses = &witness->address;
    options.silence_ms = WITNESS_SILENCE_MS;
    options.witness_bit = 1U << index;
    if (pl_line_client_open(&options, &witness->client) != 0) {
        free(witness);
        return;
    }
    probe->witnesses = witness;
    thread->holds++;
}

static void probed(struct pl_origin_call *call, const struct pl_origin_answer *reply)
{
    struct pl_origin_probe *probe = pl_container_of(call, struct pl_origin_probe, call);
    struct pl_proxy *proxy = probe->thread->proxy;
    struct pl_reason why;

    probe->is_under_way = false;
    if (probe->thread->is_closing)
        return;
    if (reply->rc != 0 || reply->status >= 500) {
        pl_reason_set(&why, 0, "%s%.*s", reply->rc != 0 ? "" : "the origin answers ", (int)reply->text.len,
                      reply->text.data);
        pl_origin_report_failure(proxy, &why);
    }
}

static void ticked(uv_timer_t *timer)
{
    struct pl_origin_probe *probe = pl_container_of(timer, struct pl_origin_probe, timer);
    struct pl_proxy *proxy = probe->thread->proxy;

    if (!probe->is_under_way && (atomic_exchange(&proxy->wants_probe, false) || proxy->health != 0))
        probe->is_under_way = pl_origin_send(probe->thread->origin, &probe->call) == 0;
}

struct pl_origin_probe *pl_origin_probe_open(struct pl_proxy_thread *thread)
{
    struct pl_origin_probe *probe = calloc(1, sizeof *probe);
    uint32_t line_count = thread->proxy->options.settings.origin_line.count;

    if (probe == NULL)
        return NULL;
    probe->thread = thread;
    probe->call = (struct pl_origin_call){
        .call = &pl_dynamo_list_tables,
        .body = pl_str("{\"Limit\":1}"),
        .is_fill = true,
        .is_probe = true,
        .done = probed,
    };
    thread->holds++;
    uv_timer_init(&thread->loop->uv, &probe->timer);
    uv_timer_start(&probe->timer, ticked, 0, PROBE_MS);
    pl_origin_survey(thread->origin);
    for (uint32_t i = 0; line_count > 1 && i < line_count; i++)
        open_witness(probe, i);
    return probe;
}

static void closed(uv_handle_t *timer)
{
    struct pl_origin_probe *probe = pl_container_of(timer, struct pl_origin_probe, timer);

    pl_proxy_release(probe->thread);
    free(probe);
}

void pl_origin_probe_close(struct pl_origin_probe *probe)
{
    if (probe == NULL)
        return;
    for (struct witness *witness = probe->witnesses; witness != NULL; witness = witness->next)
        pl_line_client_close(witness->client);
    uv_close((uv_handle_t *)&probe->timer, closed);
}
