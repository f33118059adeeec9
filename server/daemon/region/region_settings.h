/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_REGION_REGION_SETTINGS_H
#define PL_DAEMON_REGION_REGION_SETTINGS_H

#include "protocol/net/address.h"

/** The other regions, as --regions lists them: NAME=HOST:PORT,... A name that is repeated has several addresses. */
enum { PL_REGION_PEERS_MAX = 32, PL_REGION_PEER_NAME_MAX = 63 };

struct pl_region_peers {
    struct pl_region_address {
        char name[PL_REGION_PEER_NAME_MAX + 1];
        struct pl_address_list addresses;
    } each[PL_REGION_PEERS_MAX];
    uint32_t count;
};

/** Entries with the name `own` are skipped, so that all regions can share one list. `out` is zeroes. PL_ECONFIG. */
int pl_region_peers_read(const char *text, struct pl_bytes own, struct pl_region_peers *out,
                         struct pl_reason *why);

/** The first address that may lead to another machine, or NULL. Host names other than `localhost` do, and are not looked up. */
const struct pl_address *pl_region_peers_find_remote(const struct pl_region_peers *peers);

#endif
