/* SPDX-License-Identifier: MIT */
#include "caller.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { PAUSE_MS = 10, ROUNDS_MAX = 6000, ORDER_PATIENCE_MS = 30000 };

static const char refusal[] = "ERR NotLeaderException ";

uint64_t caller_now_ns(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec;
}

void caller_init(struct caller *caller, const struct trio *trio, unsigned patience_ms)
{
    caller->trio = trio;
    caller->patience_ms = patience_ms;
    caller->node = 0;
    caller->link.fd = -1;
}

void caller_lose(struct caller *caller)
{
    link_close(&caller->link);
    caller->node = (caller->node + 1) % caller->trio->count;
}

bool caller_node_stayed_up(const struct caller *caller)
{
    return caller->up != 0 && caller->up == atomic_load(&caller->trio->nodes[caller->node].up);
}

void caller_go_to(struct caller *caller, int node)
{
    if (atomic_load(&caller->trio->nodes[node].up) == 0 ||
        (caller->node == node && caller_node_stayed_up(caller)))
        return;
    link_close(&caller->link);
    caller->node = node;
}

static bool goes_on(const struct caller *caller)
{
    return caller->gives_up == NULL || !atomic_load(caller->gives_up);
}

bool caller_connect(struct caller *caller)
{
    for (int i = 0; caller->link.fd < 0 && goes_on(caller) && i < ROUNDS_MAX; i++) {
        caller->up = atomic_load(&caller->trio->nodes[caller->node].up);
        if (link_open(&caller->link, caller->trio->nodes[caller->node].served.listen)) {
            link_be_patient(&caller->link, caller->patience_ms);
            return true;
        }
        caller_lose(caller);
        usleep(PAUSE_MS * 1000);
    }
    return caller->link.fd >= 0 && goes_on(caller);
}

static int node_at(const struct trio *trio, const char *address)
{
    const char *port = strchr(address, ':');

    for (int i = 0; i < trio->count && port != NULL; i++)
        if (trio->nodes[i].served.listen == atoi(port + 1))
            return i;
    return -1;
}

bool caller_finds_no_leader(const char *reply)
{
    return strncmp(reply, refusal, sizeof refusal - 1) == 0;
}

bool caller_finds_no_owner(const char *reply)
{
    static const char unavailable[] = "ERR ServiceUnavailable ";

    return strncmp(reply, unavailable, sizeof unavailable - 1) == 0;
}

bool caller_is_sent_on(struct caller *caller, const char *reply)
{
    int leader;

    if (!caller_finds_no_leader(reply))
        return false;
    leader = reply[sizeof refusal - 1] == '-' ? -1 : node_at(caller->trio, reply + sizeof refusal - 1);
    if (leader == -1 || leader == caller->node)
        usleep(PAUSE_MS * 1000);
    caller_lose(caller);
    if (leader != -1)
        caller->node = leader;
    return true;
}

bool caller_is_unsure(const char *reply)
{
    return strncmp(reply, "ERR ", 4) == 0 && strstr(reply, "may or may not have happened") != NULL;
}

const char *caller_ask_once(struct caller *caller, const char *line)
{
    if (!caller_connect(caller))
        return NULL;
    caller->asked_ns = caller_now_ns();
    return link_ask(&caller->link, line);
}

bool caller_order(const struct trio *trio, const char *line)
{
    struct caller caller = { 0 };
    const char *reply;

    caller_init(&caller, trio, ORDER_PATIENCE_MS);
    do
        reply = caller_ask_once(&caller, line);
    while (reply != NULL && caller_is_sent_on(&caller, reply));
    link_close(&caller.link);
    if (reply != NULL && strncmp(reply, "OK", 2) == 0)
        return true;
    fprintf(stderr, "%s%s\n", line, reply != NULL ? reply : "no answer");
    return false;
}

bool caller_insist(const struct trio *trio, const char *line)
{
    struct caller caller = { 0 };
    const char *reply = NULL;

    caller_init(&caller, trio, ORDER_PATIENCE_MS);
    for (int i = 0; i < ROUNDS_MAX; i++) {
        reply = caller_ask_once(&caller, line);
        if (reply == NULL ||
            !(caller_finds_no_leader(reply) || caller_finds_no_owner(reply) || caller_is_unsure(reply)))
            break;
        usleep(PAUSE_MS * 1000);
    }
    link_close(&caller.link);
    if (reply != NULL && (strncmp(reply, "OK", 2) == 0 || strstr(reply, "already exists") != NULL))
        return true;
    fprintf(stderr, "%.200s: %s\n", line, reply != NULL ? reply : "no answer");
    return false;
}
