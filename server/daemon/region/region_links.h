/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_REGION_REGION_LINKS_H
#define PL_DAEMON_REGION_REGION_LINKS_H

#include "daemon/loop/loop.h"
#include "daemon/region/region_settings.h"

/** A node's connections to the other regions (protocol/line/line_client.h). Each is opened when it is first needed. Loop's thread only. */
struct pl_region_links {
    /* The owner sets these, and lends them until `open` is 0 after pl_region_links_close(). The rest begins as zeroes. */
    struct pl_loop *loop;
    const struct pl_region_peers *peers;
    struct pl_tls_keys *tls; /* NULL: plain text */
    const char *user;        /* one of the loop's access keys; NULL: none */
    size_t reply_bytes_max;
    /** `text` is the JSON after "OK ", or an error message. `rc` is PL_EINVALID for a ValidationException. */
    void (*replied)(struct pl_region_links *links, void *call, int rc, struct pl_bytes text);

    struct pl_region_connection *first;
    uint32_t open; /* when it falls, the loop is woken */
    bool is_closing;
    struct pl_buf line;
};

/** Send "REGION " and `request`. After 0, `replied` is called exactly once, later. PL_ECLOSED, PL_EOVERLOAD, PL_ENOMEM. */
int pl_region_links_send(struct pl_region_links *links, uint32_t region, struct pl_bytes request,
                         uint32_t timeout_ms, void *call);

/** Open requests fail soon afterwards. */
void pl_region_links_close(struct pl_region_links *links);

#endif
