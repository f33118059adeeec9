/* SPDX-License-Identifier: MIT */
#include "daemon/region/region_settings.h"

#include "base/config_file.h"

#include <arpa/inet.h>
#include <stdio.h>

static int add_entry(struct pl_region_peers *peers, char *entry, struct pl_bytes own, struct pl_reason *why)
{
    size_t len = strspn(entry, "abcdefghijklmnopqrstuvwxyz0123456789-");
    struct pl_region_address *peer = peers->each;
    struct pl_address address;

    if (len == 0 || len > PL_REGION_PEER_NAME_MAX || entry[len] != '=' ||
        pl_address_parse(entry + len + 1, &address, NULL) != 0 || address.port == 0)
        return pl_reason_set(
            why, PL_ECONFIG,
            "regions: expected NAME=HOST:PORT, such as eu-west-1=eu.example:7890, found '%s'",
            pl_config_shown(entry));
    entry[len] = '\0';
    if (pl_bytes_equal(pl_str(entry), own))
        return 0;
    while (peer < peers->each + peers->count && strcmp(peer->name, entry) != 0)
        peer++;
    if (peer == peers->each + PL_REGION_PEERS_MAX)
        return pl_reason_set(why, PL_ECONFIG, "regions: there are more than %d names", PL_REGION_PEERS_MAX);
    if (peer->addresses.count == PL_ADDRESS_LIST_MAX)
        return pl_reason_set(why, PL_ECONFIG, "regions: %s has more than %d addresses", entry,
                             PL_ADDRESS_LIST_MAX);
    peers->count += peer->addresses.count == 0;
    memcpy(peer->name, entry, len + 1);
    peer->addresses.each[peer->addresses.count++] = address;
    return 0;
}

int pl_region_peers_read(const char *text, struct pl_bytes own, struct pl_region_peers *out,
                         struct pl_reason *why)
{
    do {
        size_t len = strcspn(text, ",");
        struct pl_bytes trimmed = pl_bytes_trim(pl_bytes(text, len));
        char entry[PL_REGION_PEER_NAME_MAX + 1 + PL_ADDRESS_TEXT_MAX];

        snprintf(entry, sizeof entry, "%.*s", (int)trimmed.len, trimmed.data);
        if (add_entry(out, entry, own, why) != 0)
            return PL_ECONFIG;
        text += len;
    } while (*text++ == ',');
    if (out->count == 0)
        return pl_reason_set(why, PL_ECONFIG,
                             "regions: it names only %.*s, which is this server's own --region", (int)own.len,
                             own.data);
    return 0;
}

static bool is_local(const struct pl_address *address)
{
    struct in6_addr number;

    if (inet_pton(AF_INET, address->host, &number) == 1 || inet_pton(AF_INET6, address->host, &number) == 1)
        return pl_address_is_loopback(address);
    return strcmp(address->host, "localhost") == 0;
}

const struct pl_address *pl_region_peers_find_remote(const struct pl_region_peers *peers)
{
    for (const struct pl_region_address *peer = peers->each; peer < peers->each + peers->count; peer++)
        for (uint32_t i = 0; i < peer->addresses.count; i++)
            if (!is_local(&peer->addresses.each[i]))
                return &peer->addresses.each[i];
    return NULL;
}
