/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_PROXY_URLS_H
#define PL_DAEMON_PROXY_URLS_H

#include "protocol/net/address.h"

/** The value of --origin. */
struct pl_origin_urls {
    struct pl_address_list addresses;
    char hosts[PL_ADDRESS_LIST_MAX][PL_ADDRESS_TEXT_MAX]; /* as written, for the Host field */
    bool is_tls;
};

/** `text` may be NULL. PL_ECONFIG, with the flag and an example. */
int pl_origin_urls_parse(const char *text, struct pl_origin_urls *out, struct pl_reason *why);

#endif
