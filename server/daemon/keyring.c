/* SPDX-License-Identifier: MIT */
#include "daemon/keyring.h"

#include "base/folder.h"
#include "daemon/http/http_shared.h"
#include "daemon/line/connection.h"
#include "daemon/line/waiting_call.h"

static int replace_keys(struct pl_keyring *keyring, const char *path, const struct pl_access_keys *others,
                        struct pl_reason *why)
{
    struct pl_key_set *set, *old;
    int rc = pl_key_set_read(path, others, keyring->set, &set, why);

    if (rc != 0)
        return rc;
    pthread_mutex_lock(&keyring->lock);
    old = keyring->set;
    keyring->set = set;
    pthread_mutex_unlock(&keyring->lock);
    pl_key_set_unref(old);
    return 0;
}

int pl_keyring_load(struct pl_keyring *keyring, const char *path, const struct pl_access_keys *others,
                    struct pl_reason *why)
{
    int rc = replace_keys(keyring, path, others, why);

    if (rc == 0 && pl_file_is_open_to_all(path))
        rc = pl_reason_set(why, PL_ECONFIG,
                           "all users of this machine may read or write the keys file: run chmod o-rw %s",
                           path);
    return rc;
}

void pl_keyring_reload(struct pl_keyring *keyring, const char *path, const struct pl_access_keys *others,
                       struct pl_loop *const *loops, uint32_t loop_count, const struct pl_logger *logger)
{
    struct pl_reason why = { { 0 } };
    /* An operator must see whether a revocation has worked. */
    struct pl_logger without_quota = pl_logger_without_quota(logger);
    int rc = replace_keys(keyring, path, others, &why);

    if (rc != 0) {
        pl_log(&without_quota, PL_LOG_ERROR, "kept the old access keys", "%s", pl_reason_text(&why, rc));
        return;
    }
    for (uint32_t i = 0; i < loop_count; i++)
        uv_async_send(&loops[i]->wake);
    if (why.text[0] != '\0')
        pl_log(&without_quota, PL_LOG_ERROR, "the keys file has a faulty line",
               "%s. The sound lines apply, but the next start fails", why.text);
    if (pl_file_is_open_to_all(path))
        pl_log(logger, PL_LOG_WARN, "the keys file is open to all users",
               "run chmod o-rw %s, or the next start fails", path);
    pl_log(&without_quota, PL_LOG_INFO, "loaded the keys file", "keys=%u file=%s",
           pl_key_set_count_of_file(keyring->set), path);
}

void pl_keyring_deinit(struct pl_keyring *keyring)
{
    pl_key_set_unref(keyring->set);
    keyring->set = NULL;
}

void pl_keyring_adopt(struct pl_loop *loop)
{
    struct pl_keyring *keyring = loop->options.keyring;
    struct pl_key_set *old = loop->keys;

    pthread_mutex_lock(&keyring->lock);
    if (keyring->set != old)
        loop->keys = pl_key_set_ref(keyring->set);
    pthread_mutex_unlock(&keyring->lock);
    if (loop->keys == old)
        return;
    loop->options.settings.access_keys = *pl_key_set_keys(loop->keys);
    if (loop->http_shared != NULL)
        loop->http_shared->sigv4.cached_key = NULL;
    for (struct pl_client *client = loop->clients; client != NULL; client = client->links.next)
        pl_auth_renew(client);
    pl_waiting_calls_check_keys(loop);
    pl_request_meter_renew_keys(loop->options.meter, loop);
    pl_key_set_unref(old);
}
