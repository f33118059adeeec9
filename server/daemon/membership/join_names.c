/* SPDX-License-Identifier: MIT */
#include "daemon/membership/join_names.h"

#include <strings.h>

enum { RESOLVE_MS = 1000 };

void pl_join_names_resolve(struct pl_join_names *names, uint64_t now_ms)
{
    bool is_due = now_ms >= names->due_ms;

    if (is_due)
        names->due_ms = now_ms + RESOLVE_MS;
    for (uint32_t i = 0; i < names->join->count; i++) {
        struct pl_lookup *pending = &names->pending[i];

        if (is_due)
            pl_lookup_start(pending, &names->join->each[i]);
        else if (pending->query == NULL)
            continue;
        pl_lookup_poll(pending);
        if (pending->query == NULL) {
            names->resolved[i] = *pending;
            pl_lookup_clear(pending);
        }
    }
}

void pl_join_names_deinit(struct pl_join_names *names)
{
    for (uint32_t i = 0; i < names->join->count; i++)
        pl_lookup_clear(&names->pending[i]);
}

/* One of the two may lack its domain. */
static bool is_same_host(const char *a, const char *b)
{
    size_t len = strnlen(a, strlen(b));

    return strncasecmp(a, b, len) == 0 && (a[len] == b[len] || a[len] == '.' || b[len] == '.');
}

static bool confirms(const struct pl_hello *hello, const char *host)
{
    struct pl_address advertised;

    return is_same_host(hello->name, host) ||
           (pl_address_parse(hello->peer_address, &advertised, NULL) == 0 &&
            is_same_host(advertised.host, host));
}

static bool is_for_one_node(const struct pl_address *listed, const struct pl_lookup *resolved)
{
    return pl_lookup_is_name(listed) && strcmp(listed->host, "localhost") != 0 &&
           pl_lookup_count(resolved, AF_INET) <= 1 && pl_lookup_count(resolved, AF_INET6) <= 1;
}

static enum pl_name_doubt check_unconfirmed(const struct pl_join_names *names, uint32_t index)
{
    if (names->resolved[index].count == 0)
        return PL_NAME_UNKNOWN;
    for (uint32_t i = 0; i < names->join->count; i++)
        if (!is_same_host(names->join->each[i].host, names->join->each[index].host) &&
            pl_lookup_has(&names->resolved[i], names->resolved[index].found))
            return PL_NAME_SUSPECT;
    return PL_NAME_ALIAS;
}

enum pl_name_doubt pl_join_names_check(const struct pl_join_names *names, const struct pl_hello *self,
                                       const struct pl_peer_status *others, uint32_t count, const char **host)
{
    enum pl_name_doubt greatest = PL_NAME_CONFIRMED;
    bool is_any_confirmed = false;

    for (uint32_t i = 0; i < names->join->count; i++) {
        const struct pl_address *listed = &names->join->each[i];
        bool is_confirmed = confirms(self, listed->host);
        enum pl_name_doubt doubt;

        if (!is_for_one_node(listed, &names->resolved[i]))
            continue;
        for (const struct pl_peer_status *other = others; other < others + count && !is_confirmed; other++)
            is_confirmed = other->connected && confirms(&other->hello, listed->host);
        is_any_confirmed = is_any_confirmed || is_confirmed;
        doubt = is_confirmed ? PL_NAME_CONFIRMED : check_unconfirmed(names, i);
        if (doubt > greatest) {
            greatest = doubt;
            *host = listed->host;
        }
    }
    return greatest == PL_NAME_ALIAS && is_any_confirmed ? PL_NAME_SUSPECT : greatest;
}
