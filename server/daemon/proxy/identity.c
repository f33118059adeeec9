/* SPDX-License-Identifier: MIT */
#include "daemon/proxy/identity.h"

#include "model/instance.h"

#include <stdio.h>

enum {
    SEARCH_MS = 1000,    /* for each address: the time in which the origin would be found there */
    LATE_REPLY_MS = 500, /* another thread may still be reading a reply of the replaced database */
};

/*
 * A reply of the origin at the very start of the search may have been a late one. It may also be the only one that an idle cache
 * has asked for. So the search then begins again.
 */
static bool was_replaced(const struct pl_identity *identity, struct pl_identity_address *at, uint64_t now_ms)
{
    if (identity->address_count == 1)
        return true;
    if (identity->heard_ms > at->differs_since_ms + LATE_REPLY_MS ||
        now_ms < at->differs_since_ms + (uint64_t)identity->address_count * SEARCH_MS)
        return false;
    if (identity->heard_ms < at->differs_since_ms)
        return true;
    at->differs_since_ms = now_ms;
    return false;
}

static bool is_same_server(const struct pl_identity *identity, const struct pl_identity_address *at,
                           struct pl_bytes instance, bool may_be_restart)
{
    struct pl_bytes known = pl_str(identity->instance);

    if (pl_instance_name(instance).len == instance.len)
        may_be_restart = pl_instances_share_directory(known, instance);
    return !pl_instances_differ(known, instance) || (at->has_led_to_origin && may_be_restart);
}

static void accept_reply(struct pl_identity *identity, struct pl_identity_address *at, struct pl_bytes id,
                         struct pl_bytes instance, uint64_t now_ms)
{
    snprintf(identity->id, sizeof identity->id, "%.*s", (int)id.len, id.data);
    if (instance.len > 0 && pl_instance_has_leader(instance))
        identity->named_ms = now_ms;
    instance = pl_instance_name(instance);
    if (instance.len > 0)
        snprintf(identity->instance, sizeof identity->instance, "%.*s", (int)instance.len, instance.data);
    identity->heard_ms = now_ms;
    *at = (struct pl_identity_address){ .was_tried = true, .has_led_to_origin = true };
}

enum pl_identity_verdict pl_identity_check(struct pl_identity *identity, uint32_t address, struct pl_bytes id,
                                           struct pl_bytes instance, uint64_t now_ms)
{
    struct pl_identity_address *at = &identity->addresses[address];
    bool is_listed = address != PL_IDENTITY_UNLISTED, is_new = at->differs_since_ms == 0;
    bool has_same_id, may_be_restart;

    id = pl_bytes_shortened(id, PL_IDENTITY_BYTES - 1);
    instance = pl_bytes_shortened(instance, PL_IDENTITY_BYTES - 1);
    has_same_id = pl_bytes_equal(id, pl_str(identity->id));
    may_be_restart = has_same_id && pl_instance_may_be_restart(
                                        pl_str(identity->instance), instance,
                                        now_ms > identity->named_ms ? now_ms - identity->named_ms : 0);
    if (identity->id[0] == '\0' || (has_same_id && is_same_server(identity, at, instance, may_be_restart))) {
        accept_reply(identity, at, id, instance, now_ms);
        return PL_IDENTITY_SAME;
    }
    if (is_listed && !at->was_tried)
        return PL_IDENTITY_MISCONFIGURED;
    if (is_new)
        at->differs_since_ms = now_ms;
    if (!is_listed || !(at->has_led_to_origin || may_be_restart) || !was_replaced(identity, at, now_ms))
        return is_new ? PL_IDENTITY_NEWLY_OTHER : PL_IDENTITY_STILL_OTHER;
    for (int i = 0; i <= PL_IDENTITY_UNLISTED; i++)
        identity->addresses[i] = (struct pl_identity_address){ .was_tried = true };
    identity->instance[0] = '\0';
    accept_reply(identity, at, id, instance, now_ms);
    return PL_IDENTITY_REPLACED;
}
