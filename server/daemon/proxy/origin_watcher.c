/* SPDX-License-Identifier: MIT */
#include "daemon/proxy/origin_watcher.h"

#include "daemon/cache/watch.h"
#include "daemon/proxy/health.h"
#include "daemon/proxy/tables.h"
#include "model/json/tree.h"
#include "protocol/line/line_reply.h"

#include <stdlib.h>

/*
 * The *seed* is the connection to one of the addresses of --origin-line. It asks NODES and RING LEADERS while a partition's lease is not
 * being renewed. It also carries the requests for groups that its own node leads, so a single server needs no other address.
 */
enum {
    TICK_MS = 25,
    RETRY_MS = 100,    /* after a WATCH has failed */
    OVERDUE_MS = 250,  /* an idle group renews a lease before it is this old, unless it is far away */
    SEARCH_MS = 250,   /* between two questions for the leaders */
    MOVE_ON_MS = 2000, /* a seed that does not help for so long may be cut off from the other nodes */
    REFRESH_MS = 5000, /* with several groups: a partition may move without the end of a lease */
    WATCH_TIMEOUT_MS = 3000,
    SEARCH_TIMEOUT_MS = 10000, /* RING waits for the leader of group 0 */
    REQUESTS_MAX = 1024,
};

struct link {
    struct link *next;
    struct pl_proxy_dialer dialer;
    struct pl_origin_watcher *watcher;
    struct pl_line_client *client;
    struct pl_address_list addresses;
};

struct group {
    struct group *next;
    struct pl_origin_watcher *watcher;
    struct pl_watch_group state;
    struct link *link; /* to its leader. NULL: it has no partitions, or its leader is unknown */
    uint32_t open_count;
    uint64_t retry_ms;
    bool is_failing, is_listed;
};

struct request {
    struct group *group;
    struct pl_watch_request state;
};

struct pl_origin_watcher {
    struct pl_proxy *proxy;
    struct pl_cache_watch *watch;
    uv_thread_t thread;
    uv_loop_t uv;
    uv_async_t wake, stop;
    uv_timer_t tick;
    bool is_stopping;

    struct link *seed, *links; /* the second: those to other nodes */
    struct group *groups;
    cJSON *nodes; /* the last reply to NODES */
    uint64_t search_ms, move_on_ms;
    bool search_is_failing;
    bool has_several_groups;
    bool is_refreshing; /* the search is only for leaders.h: the groups keep their links, which work */
    struct pl_buf line;
    struct pl_link_scratch scratch;
};

/* The reply without its line feed, or why there is none. */
static struct pl_bytes text_of(int rc, const struct pl_reason *why, struct pl_bytes reply)
{
    return rc != 0 ? pl_str(why->text) : pl_bytes(reply.data, reply.len - (reply.len > 0));
}

/* False: it is a failure. */
static bool take_ok(int rc, struct pl_bytes *text)
{
    struct pl_reply_line line = pl_reply_line_read(*text);

    if (rc != 0 || line.kind != PL_REPLY_OK)
        return false;
    *text = line.text;
    return true;
}

/* ---- links ---- */

static void link_closed(struct pl_proxy_dialer *dialer)
{
    free(pl_container_of(dialer, struct link, dialer));
}

/* NULL: no memory. */
static struct link *open_link(struct pl_origin_watcher *watcher, const struct pl_address_list *addresses)
{
    struct link *link = malloc(sizeof *link);
    struct pl_line_client_options options;

    if (link == NULL)
        return NULL;
    *link = (struct link){ .dialer = { .proxy = watcher->proxy, .closed = link_closed },
                           .watcher = watcher,
                           .addresses = *addresses };
    options = pl_proxy_line_options(&link->dialer, &watcher->uv, &watcher->scratch);
    options.addresses = &link->addresses;
    options.silent = NULL; /* its bits are for other addresses, and WATCH has a short deadline */
    options.requests_max = REQUESTS_MAX;
    if (pl_line_client_open(&options, &link->client) == 0)
        return link;
    free(link);
    return NULL;
}

/* NULL: it is no address, or there is no memory. */
static struct link *link_to(struct pl_origin_watcher *watcher, const char *address)
{
    struct pl_address_list addresses = { .count = 1 };
    struct pl_reason why;
    struct link *link = watcher->links;

    if (address == NULL || pl_address_parse(address, &addresses.each[0], &why) != 0)
        return NULL;
    while (link != NULL && !pl_address_equal(&link->addresses.each[0], &addresses.each[0]))
        link = link->next;
    if (link == NULL && (link = open_link(watcher, &addresses)) != NULL) {
        link->next = watcher->links;
        watcher->links = link;
    }
    return link;
}

static bool is_used(const struct link *link, bool only_if_healthy)
{
    for (const struct group *group = link->watcher->groups; group != NULL; group = group->next)
        if (group->link == link && !(only_if_healthy && group->is_failing))
            return true;
    return false;
}

static void release_unused(struct pl_origin_watcher *watcher)
{
    for (struct link **at = &watcher->links, *link; (link = *at) != NULL;) {
        if (is_used(link, false)) {
            at = &link->next;
            continue;
        }
        *at = link->next;
        pl_line_client_close(link->client);
    }
    for (struct group **at = &watcher->groups, *group; (group = *at) != NULL;) {
        if (group->is_listed || group->open_count > 0) {
            at = &group->next;
            continue;
        }
        *at = group->next;
        free(group);
    }
}

/* ---- WATCH ---- */

static void answered(void *state, int rc, const struct pl_reason *why, struct pl_bytes reply);

static void note_failure(struct group *group, struct pl_bytes text)
{
    struct pl_origin_watcher *watcher = group->watcher;

    if (!group->is_failing && group->link != NULL)
        pl_log(watcher->proxy->options.logger, PL_LOG_WARN, "cannot watch the origin", "g%u: %.*s",
               group->state.id, (int)pl_bytes_shortened(text, 300).len, text.data);
    if (!group->is_failing)
        watcher->proxy->leaders.partition_count = 0; /* until the next search */
    group->is_failing = true;
    group->retry_ms = uv_now(&watcher->uv) + RETRY_MS;
}

static int send_watch(struct group *group, const struct pl_watch_request *state)
{
    const struct pl_buf *line = &group->watcher->line;
    struct request *request = pl_buf_status(line) != 0 ? NULL : malloc(sizeof *request);
    int rc;

    if (request == NULL)
        return PL_ENOMEM;
    *request = (struct request){ .group = group, .state = *state };
    rc = pl_line_client_send(group->link->client, pl_buf_view(line), WATCH_TIMEOUT_MS, answered, request);
    if (rc != 0)
        free(request);
    group->open_count += rc == 0;
    return rc;
}

static void ask(struct group *group)
{
    struct pl_origin_watcher *watcher = group->watcher;
    struct pl_watch_request request;
    int rc;

    if (group->link == NULL || uv_now(&watcher->uv) < group->retry_ms)
        return;
    pl_buf_clear(&watcher->line);
    if (!pl_cache_watch_next(watcher->watch, &group->state, pl_proxy_now_ns(), &request, &watcher->line))
        return;
    rc = send_watch(group, &request);
    if (rc == 0)
        return;
    pl_cache_watch_fail(&group->state, &request);
    note_failure(group, pl_str(pl_error_sentence(rc)));
}

static void take_reply(struct group *group, const struct pl_watch_request *request, struct pl_bytes json)
{
    struct pl_origin_watcher *watcher = group->watcher;

    if (pl_cache_watch_reply(watcher->watch, &group->state, request, json, pl_proxy_now_ns()) != 0) {
        note_failure(group, pl_str("the reply to WATCH is malformed"));
        return;
    }
    if (group->is_failing)
        pl_log(watcher->proxy->options.logger, PL_LOG_INFO, "watching the origin again", "g%u",
               group->state.id);
    pl_proxy_note_reply(watcher->proxy);
    group->is_failing = false;
    group->retry_ms = 0;
    pl_cache_watch_tick(watcher->watch, pl_proxy_now_ns());
    ask(group);
}

static void answered(void *state, int rc, const struct pl_reason *why, struct pl_bytes reply)
{
    struct request request = *(struct request *)state;
    struct pl_bytes text = text_of(rc, why, reply);

    free(state);
    request.group->open_count--;
    if (request.group->watcher->is_stopping)
        return;
    if (take_ok(rc, &text))
        take_reply(request.group, &request.state, text);
    else if (pl_cache_watch_fail(&request.group->state, &request.state))
        note_failure(request.group, text);
}

/* ---- finding the leaders ---- */

/* NODES lists the node that answers first. If the leader is unknown, that one is asked, and says whether it leads. */
static struct link *link_to_leader(struct pl_origin_watcher *watcher, const char *leader)
{
    for (const cJSON *node = watcher->nodes->child; node != NULL && leader != NULL; node = node->next) {
        const char *name = pl_json_get_text(node, "node", NULL);

        if (name != NULL && strcmp(name, leader) == 0 && node != watcher->nodes->child)
            return link_to(watcher, pl_json_get_text(node, "address", NULL));
    }
    return watcher->seed;
}

static void list_group(struct pl_origin_watcher *watcher, uint16_t id, const char *leader)
{
    struct group *group = watcher->groups;
    struct link *link;

    while (group != NULL && group->state.id != id)
        group = group->next;
    if (group == NULL && (group = malloc(sizeof *group)) != NULL) {
        *group = (struct group){ .next = watcher->groups, .watcher = watcher, .state = { .id = id } };
        watcher->groups = group;
    }
    if (group == NULL)
        return;
    group->is_listed = true;
    link = leader == NULL && group->link != NULL ? group->link : link_to_leader(watcher, leader);
    if (link != group->link) {
        pl_cache_watch_abandon(&group->state);
        group->link = link;
        group->retry_ms = 0;
    }
    ask(group);
}

static void list_groups(struct pl_origin_watcher *watcher, const cJSON *ring)
{
    const cJSON *rows = pl_json_get(ring, "groups");

    for (struct group *group = watcher->groups; group != NULL; group = group->next)
        group->is_listed = false;
    if (!cJSON_IsArray(rows))
        list_group(watcher, 0, pl_json_get_text(ring, "leader", NULL));
    for (const cJSON *row = cJSON_IsArray(rows) ? rows->child : NULL; row != NULL; row = row->next) {
        const char *name = pl_json_get_text(row, "group", NULL);

        if (name != NULL && name[0] == 'g' && cJSON_GetArraySize(pl_json_get(row, "partitions")) > 0)
            list_group(watcher, (uint16_t)strtoul(name + 1, NULL, 10), pl_json_get_text(row, "leader", NULL));
    }
    for (struct group *group = watcher->groups; group != NULL; group = group->next)
        if (!group->is_listed)
            group->link = NULL;
    release_unused(watcher);
}

/* As in leaders.h. A leader that does not answer WATCH gets no other requests either. */
static uint8_t find_leader(const struct pl_origin_watcher *watcher, const cJSON *row)
{
    const struct pl_address_list *given = &watcher->proxy->options.settings.origin_line;
    const char *name = pl_json_get_text(row, "group", "g"), *leader = pl_json_get_text(row, "leader", "");
    const struct group *group = watcher->groups;
    const cJSON *node = watcher->nodes->child;
    struct pl_address address;
    struct pl_reason why;

    while (group != NULL && (name[0] != 'g' || group->state.id != strtoul(name + 1, NULL, 10)))
        group = group->next;
    while (node != NULL && strcmp(pl_json_get_text(node, "node", ""), leader) != 0)
        node = node->next;
    if (group == NULL || group->is_failing || node == NULL ||
        pl_address_parse(pl_json_get_text(node, "address", ""), &address, &why) != 0)
        return 0;
    for (uint32_t i = 0; i < given->count; i++)
        if (pl_address_equal(&given->each[i], &address))
            return (uint8_t)(i + 1);
    return 0;
}

static void publish_leaders(struct pl_origin_watcher *watcher, const cJSON *ring)
{
    struct pl_proxy_leaders *leaders = &watcher->proxy->leaders;
    const cJSON *rows = pl_json_get(ring, "groups"), *total = pl_json_get(ring, "partitions"), *row, *number;
    int count = cJSON_IsNumber(total) ? total->valueint : 0;
    unsigned addresses = 0;

    watcher->has_several_groups = cJSON_GetArraySize(rows) > 1 && count > 0 &&
                                  count <= PL_LEASES_PARTITIONS_MAX && (count & (count - 1)) == 0 &&
                                  watcher->proxy->options.settings.origin_line.count > 1;
    for (row = watcher->has_several_groups ? rows->child : NULL; row != NULL; row = row->next) {
        const cJSON *partitions = pl_json_get(row, "partitions");
        uint8_t leader = find_leader(watcher, row);

        addresses |= leader == 0 ? 0 : 1U << (leader - 1);
        for (number = partitions == NULL ? NULL : partitions->child; number != NULL; number = number->next)
            if (number->valueint >= 0 && number->valueint < count)
                leaders->of[number->valueint] = leader;
    }
    leaders->addresses = addresses;
    leaders->partition_count = addresses == 0 ? 0 : (unsigned)count;
}

/* NULL after a failure. */
static cJSON *parse_answer(struct pl_origin_watcher *watcher, int rc, struct pl_bytes text)
{
    cJSON *json = take_ok(rc, &text) ? cJSON_ParseWithLength(text.data, text.len) : NULL;

    if (json == NULL && !watcher->search_is_failing && !watcher->is_stopping)
        pl_log(watcher->proxy->options.logger, PL_LOG_WARN, "cannot find the origin's leaders", "%.*s",
               (int)pl_bytes_shortened(text, 300).len, text.data);
    if (!watcher->is_stopping)
        pl_origin_report_line(watcher->proxy, json == NULL ? text : pl_str(""));
    watcher->search_is_failing = json == NULL;
    return json;
}

static void ring_answered(void *state, int rc, const struct pl_reason *why, struct pl_bytes reply)
{
    struct pl_origin_watcher *watcher = state;
    cJSON *ring = parse_answer(watcher, rc, text_of(rc, why, reply));

    if (ring != NULL && watcher->nodes != NULL && !watcher->is_stopping) {
        if (!watcher->is_refreshing)
            list_groups(watcher, ring);
        publish_leaders(watcher, ring);
    }
    cJSON_Delete(ring);
}

static void nodes_answered(void *state, int rc, const struct pl_reason *why, struct pl_bytes reply)
{
    struct pl_origin_watcher *watcher = state;
    cJSON *nodes = parse_answer(watcher, rc, text_of(rc, why, reply));

    if (nodes == NULL)
        return;
    cJSON_Delete(watcher->nodes);
    watcher->nodes = nodes;
    if (!watcher->is_stopping)
        (void)pl_line_client_send(watcher->seed->client, pl_str("RING LEADERS"), SEARCH_TIMEOUT_MS,
                                  ring_answered, watcher);
}

/* A question that cannot be sent is asked again at a later tick. */
static void search(struct pl_origin_watcher *watcher)
{
    uint64_t now_ms = uv_now(&watcher->uv);
    bool is_complete = pl_cache_watch_is_complete(watcher->watch, pl_proxy_now_ns(), OVERDUE_MS);

    if (is_complete || is_used(watcher->seed, true) || watcher->move_on_ms == 0) {
        watcher->move_on_ms = now_ms + MOVE_ON_MS;
    } else if (now_ms >= watcher->move_on_ms) {
        watcher->move_on_ms = now_ms + MOVE_ON_MS;
        pl_line_client_move_on(watcher->seed->client);
    }
    if (is_complete && !watcher->has_several_groups)
        return;
    if (now_ms < watcher->search_ms + (is_complete ? REFRESH_MS : 0))
        return;
    watcher->is_refreshing = is_complete;
    watcher->search_ms = now_ms + SEARCH_MS;
    (void)pl_line_client_send(watcher->seed->client, pl_str("NODES"), SEARCH_TIMEOUT_MS, nodes_answered,
                              watcher);
}

/* ---- the thread ---- */

static void woken(uv_async_t *wake)
{
    struct pl_origin_watcher *watcher = pl_container_of(wake, struct pl_origin_watcher, wake);

    pl_cache_watch_tick(watcher->watch, pl_proxy_now_ns());
    for (struct group *group = watcher->groups; group != NULL; group = group->next)
        ask(group);
}

static void ticked(uv_timer_t *tick)
{
    struct pl_origin_watcher *watcher = pl_container_of(tick, struct pl_origin_watcher, tick);

    woken(&watcher->wake);
    search(watcher);
}

static void close_handle(uv_handle_t *handle)
{
    if (handle->loop != NULL)
        uv_close(handle, NULL);
}

static void stopped(uv_async_t *stop)
{
    struct pl_origin_watcher *watcher = pl_container_of(stop, struct pl_origin_watcher, stop);

    watcher->is_stopping = true;
    if (watcher->watch != NULL)
        pl_cache_watch_stop(watcher->watch);
    for (struct group *group = watcher->groups; group != NULL; group = group->next) {
        group->link = NULL;
        group->is_listed = false;
    }
    release_unused(watcher);
    if (watcher->seed != NULL)
        pl_line_client_close(watcher->seed->client);
    close_handle((uv_handle_t *)&watcher->wake);
    close_handle((uv_handle_t *)&watcher->stop);
    close_handle((uv_handle_t *)&watcher->tick);
}

static void run(void *state)
{
    uv_run(&((struct pl_origin_watcher *)state)->uv, UV_RUN_DEFAULT);
}

static void free_watcher(struct pl_origin_watcher *watcher)
{
    release_unused(watcher);
    uv_loop_close(&watcher->uv);
    cJSON_Delete(watcher->nodes);
    pl_buf_deinit(&watcher->line);
    free(watcher);
}

static void wake(void *state)
{
    uv_async_send(&((struct pl_origin_watcher *)state)->wake);
}

static void table_changed(void *state, struct pl_bytes name)
{
    pl_proxy_tables_expire(((struct pl_origin_watcher *)state)->proxy, name);
}

static bool start(struct pl_origin_watcher *watcher)
{
    struct pl_cache_watch_events events = { .wake = wake, .table_changed = table_changed, .state = watcher };

    if (uv_async_init(&watcher->uv, &watcher->wake, woken) != 0 ||
        uv_async_init(&watcher->uv, &watcher->stop, stopped) != 0)
        return false;
    uv_timer_init(&watcher->uv, &watcher->tick);
    uv_timer_start(&watcher->tick, ticked, 0, TICK_MS);
    watcher->watch = pl_cache_watch_start(watcher->proxy->cache, &events);
    watcher->seed = open_link(watcher, &watcher->proxy->options.settings.origin_line);
    return watcher->seed != NULL && uv_thread_create(&watcher->thread, run, watcher) == 0;
}

int pl_origin_watcher_open(struct pl_proxy *proxy, struct pl_origin_watcher **out, struct pl_reason *why)
{
    struct pl_origin_watcher *watcher = calloc(1, sizeof *watcher);

    if (watcher != NULL && uv_loop_init(&watcher->uv) == 0) {
        watcher->proxy = proxy;
        if (start(watcher)) {
            *out = watcher;
            return 0;
        }
        stopped(&watcher->stop);
        run(watcher);
        uv_loop_close(&watcher->uv);
    }
    free(watcher);
    return pl_reason_set(why, PL_ENOMEM, "the thread that watches the origin cannot be started");
}

void pl_origin_watcher_close(struct pl_origin_watcher *watcher)
{
    if (watcher == NULL)
        return;
    uv_async_send(&watcher->stop);
    uv_thread_join(&watcher->thread);
    free_watcher(watcher);
}
