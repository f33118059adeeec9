/* SPDX-License-Identifier: MIT */
#include "daemon/loop/audit.h"

#include "daemon/loop/client.h"

#define SHOWN(bytes) (int)pl_bytes_shortened(bytes, 255).len, (bytes).len > 0 ? (bytes).data : ""

static const char *address_of(const struct pl_link *link)
{
    return link == NULL ? "-" : pl_container_of(link, const struct pl_client, link)->remote.host;
}

/* People swap the id and the secret, or give ID:SECRET as the id. */
static bool holds_secret(const struct pl_access_keys *keys, struct pl_bytes id)
{
    if (pl_access_key_find(keys, id) != NULL)
        return false;
    for (uint32_t i = 0; i < keys->count; i++)
        if (memmem(id.data, id.len, keys->keys[i].secret.data, keys->keys[i].secret.len) != NULL)
            return true;
    return false;
}

void pl_audit_wrong_key(const struct pl_loop *loop, const struct pl_link *link, struct pl_bytes id)
{
    if (holds_secret(&loop->options.settings.access_keys, pl_bytes_shortened(id, 512)))
        id = pl_str("***");
    id = pl_bytes_shortened(id, 64);
    pl_log(loop->options.logger, PL_LOG_WARN, "refused an access key", "id=%.*s address=%s", SHOWN(id),
           address_of(link));
}

void pl_audit_refusal(const struct pl_loop *loop, const struct pl_link *link, const struct pl_access *access,
                      const char *request)
{
    struct pl_bytes name = access->name.len > 0 ? access->name : pl_str("*");

    pl_log(loop->options.logger, PL_LOG_WARN, "denied a request", "id=%.*s address=%s %s needs %s on %.*s",
           SHOWN(access->key->id), address_of(link), request, pl_permission_word(access->permission),
           SHOWN(name));
}

void pl_audit_action(const struct pl_loop *loop, const struct pl_link *link, const struct pl_access *access,
                     const char *request, struct pl_bytes subject)
{
    struct pl_logger without_quota = pl_logger_without_quota(loop->options.logger);

    pl_log(&without_quota, PL_LOG_INFO, "allowed an administrative request", "id=%.*s address=%s %s%s%.*s",
           SHOWN(access->key->id), address_of(link), request, subject.len > 0 ? " " : "", SHOWN(subject));
}
