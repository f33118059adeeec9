/* SPDX-License-Identifier: MIT */
#include "proxy/health.h"

#include "proxy/origin.h"

#include <stdlib.h>

enum { PROBE_MS = 500 };

struct pl_origin_probe {
    struct pl_proxy_thread *thread;
    uv_timer_t timer;
    struct pl_origin_call call;
    bool is_under_way, has_advised;
};

void pl_origin_report_success(struct pl_proxy *proxy)
{
    if (proxy->health != 0 && atomic_exchange(&proxy->health, 0) == PL_ECLOSED)
        pl_log(proxy->options.logger, PL_LOG_INFO, "the origin answers again", "%s", "");
}

void pl_origin_report_failure(struct pl_proxy *proxy, const struct pl_reason *why)
{
    pthread_mutex_lock(&proxy->lock);
    proxy->health_reason = *why;
    pthread_mutex_unlock(&proxy->lock);
    if (atomic_exchange(&proxy->health, PL_ECLOSED) != PL_ECLOSED)
        pl_log(proxy->options.logger, PL_LOG_WARN, "the origin is unavailable", "%s", why->text);
}

int pl_origin_check_health(struct pl_proxy *proxy, struct pl_reason *why)
{
    int rc = proxy->health;

    proxy->wants_probe = true;
    pthread_mutex_lock(&proxy->lock);
    pl_reason_set(why, rc, "%s",
                  rc == PL_ECLOSED ? proxy->health_reason.text
                  : rc != 0        ? "the origin has not answered yet"
                                   : "");
    pthread_mutex_unlock(&proxy->lock);
    return rc;
}

static void probed(struct pl_origin_call *call, const struct pl_origin_answer *reply)
{
    struct pl_origin_probe *probe = pl_container_of(call, struct pl_origin_probe, call);
    struct pl_proxy *proxy = probe->thread->proxy;
    char id[PL_PROXY_DATABASE_ID_MAX];
    struct pl_reason why;

    probe->is_under_way = false;
    if (probe->thread->is_closing)
        return;
    if (reply->rc != 0 || reply->status >= 500) {
        pl_reason_set(&why, 0, "%s%.*s", reply->rc != 0 ? "" : "the origin answers ", (int)reply->text.len,
                      reply->text.data);
        pl_origin_report_failure(proxy, &why);
    }
    pl_proxy_database_id(proxy, id);
    if (id[0] != '\0' && !pl_proxy_is_watching(proxy) && !probe->has_advised) {
        probe->has_advised = true;
        pl_log(proxy->options.logger, PL_LOG_WARN, "writes at the origin are unseen until the TTL", "%s",
               "the origin is Perilune: with --origin-line HOST:PORT they are seen at once");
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

    if (probe == NULL)
        return NULL;
    probe->thread = thread;
    probe->call = (struct pl_origin_call){
        .call = &pl_dynamo_list_tables, .body = pl_str("{\"Limit\":1}"), .is_fill = true, .done = probed
    };
    thread->holds++;
    uv_timer_init(&thread->loop->uv, &probe->timer);
    uv_timer_start(&probe->timer, ticked, 0, PROBE_MS);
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
    if (probe != NULL)
        uv_close((uv_handle_t *)&probe->timer, closed);
}
