/* SPDX-License-Identifier: MIT */
#include "daemon/peers/lookup.h"

#include <netdb.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

struct pl_lookup_query {
    atomic_int holders; /* the lookup and the thread: the last of them frees it */
    atomic_bool ended;
    struct pl_address address;
    struct pl_lookup result;
};

static void resolve(const struct pl_address *address, int flags, struct pl_lookup *out)
{
    struct addrinfo hints = { .ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV | flags }, *all;
    char port[8];

    snprintf(port, sizeof port, "%u", address->port);
    if (getaddrinfo(address->host, port, &hints, &all) != 0)
        return;
    for (struct addrinfo *at = all; at != NULL && out->count < PL_LOOKUP_ENDPOINTS_MAX; at = at->ai_next)
        if (at->ai_addrlen <= sizeof out->found[0])
            memcpy(&out->found[out->count++], at->ai_addr, at->ai_addrlen);
    freeaddrinfo(all);
}

/* --- endpoints --- */

bool pl_endpoint_parse(const struct pl_address *address, union pl_endpoint *out)
{
    struct pl_lookup result = { 0 };

    resolve(address, AI_NUMERICHOST, &result);
    if (result.count > 0)
        *out = result.found[0];
    return result.count > 0;
}

struct pl_address pl_endpoint_address(const union pl_endpoint *endpoint)
{
    bool is_six = endpoint->any.sa_family == AF_INET6;
    struct pl_address address = { .port = ntohs(is_six ? endpoint->six.sin6_port : endpoint->four.sin_port) };

    (void)getnameinfo(&endpoint->any, sizeof *endpoint, address.host, sizeof address.host, NULL, 0,
                      NI_NUMERICHOST);
    return address;
}

bool pl_endpoint_equal(const union pl_endpoint *a, const union pl_endpoint *b)
{
    return memcmp(&a->six, &b->six, sizeof a->six) == 0;
}

/* --- queries --- */

bool pl_lookup_is_name(const struct pl_address *address)
{
    union pl_endpoint ignored;

    return address->host[0] != '\0' && !pl_endpoint_parse(address, &ignored);
}

static void release(struct pl_lookup_query *query)
{
    if (query != NULL && atomic_fetch_sub(&query->holders, 1) == 1)
        free(query);
}

static void *run(void *arg)
{
    struct pl_lookup_query *query = arg;

    pthread_setname_np(pthread_self(), "pl-lookup");
    resolve(&query->address, 0, &query->result);
    atomic_store(&query->ended, true);
    release(query);
    return NULL;
}

void pl_lookup_start(struct pl_lookup *lookup, const struct pl_address *address)
{
    struct pl_lookup_query *query;
    pthread_t thread;

    if (pl_endpoint_parse(address, &lookup->found[0])) {
        lookup->count = 1;
        return;
    }
    query = lookup->query == NULL ? calloc(1, sizeof *query) : NULL;
    if (query == NULL)
        return;
    query->address = *address;
    query->holders = 2;
    if (pthread_create(&thread, NULL, run, query) != 0) {
        free(query);
        return;
    }
    pthread_detach(thread);
    lookup->query = query;
}

void pl_lookup_poll(struct pl_lookup *lookup)
{
    struct pl_lookup_query *query = lookup->query;

    if (query == NULL || !atomic_load(&query->ended))
        return;
    if (query->result.count > 0)
        *lookup = query->result;
    lookup->query = NULL;
    release(query);
}

bool pl_lookup_has(const struct pl_lookup *lookup, const union pl_endpoint *endpoint)
{
    for (uint32_t i = 0; i < lookup->count; i++)
        if (pl_endpoint_equal(&lookup->found[i], endpoint))
            return true;
    return false;
}

uint32_t pl_lookup_count(const struct pl_lookup *lookup, int family)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < lookup->count; i++)
        count += lookup->found[i].any.sa_family == family;
    return count;
}

void pl_lookup_clear(struct pl_lookup *lookup)
{
    release(lookup->query);
    *lookup = (struct pl_lookup){ 0 };
}
