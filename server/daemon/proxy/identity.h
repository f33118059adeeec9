/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_PROXY_IDENTITY_H
#define PL_DAEMON_PROXY_IDENTITY_H

#include "base/error.h"
#include "protocol/net/address.h"

/**
 * Decides which database is the cache's origin. It is the first one that answers. When an address answers with another
 * identity, its history says what that means:
 *
 *     it is its first attempt               the flags are wrong
 *     it has never led to the origin        it is not used
 *     it has, and the origin is still heard it is not used
 *     it has, and the origin stays silent   the database was replaced, and the new one becomes the origin
 *
 * A copy has the same ID, but another *instance* (model/instance.h), and counts as another database. A restart changes the instance
 * too. It is believed at an address that has led to the origin: with the same directory, and of a cluster only if it
 * is young enough. Such a cluster may also replace a silent origin at other addresses, because its first node may never return.
 *
 * This has no lock and no clock. Times are monotonic, and above 0.
 */
enum {
    PL_IDENTITY_BYTES = 64,
    /* An address is the index of a URL, or PL_IDENTITY_LINES plus that of an address of --origin-line. */
    PL_IDENTITY_LINES = PL_ADDRESS_LIST_MAX,
    PL_IDENTITY_UNLISTED = 2 * PL_ADDRESS_LIST_MAX, /* a node that the origin has named */
};

/** Set `address_count`, and zero the rest. */
struct pl_identity {
    uint32_t address_count;           /* of both flags */
    char id[PL_IDENTITY_BYTES];       /* as in the reply to HELLO. Empty: no reply has named it yet */
    char instance[PL_IDENTITY_BYTES]; /* its name; empty: no reply has had one yet */
    uint64_t named_ms;                /* the last reply that had it, and a leader */
    uint64_t heard_ms;                /* the origin's last reply, at any address. The caller may advance it */
    struct pl_identity_address {
        bool was_tried;
        bool has_led_to_origin;
        uint64_t differs_since_ms; /* 0: it has not answered with another identity since it last led there */
    } addresses[PL_IDENTITY_UNLISTED + 1];
};

enum pl_identity_verdict {
    PL_IDENTITY_SAME,
    PL_IDENTITY_REPLACED, /* `id` has changed to the one that was checked */
    PL_IDENTITY_NEWLY_OTHER,
    PL_IDENTITY_STILL_OTHER,
    PL_IDENTITY_MISCONFIGURED,
};

/** `address` has answered with the identity `id`, which is not empty. `instance` may be. */
enum pl_identity_verdict pl_identity_check(struct pl_identity *identity, uint32_t address, struct pl_bytes id,
                                           struct pl_bytes instance, uint64_t now_ms);

#endif
