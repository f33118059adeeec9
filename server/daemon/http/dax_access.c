/* SPDX-License-Identifier: MIT */
#include "daemon/http/dax_access.h"

#include "daemon/http/http_shared.h"
#include "daemon/loop/audit.h"
#include "protocol/access/key_set.h"

static void accept_key(struct pl_dax_access *access, const struct pl_loop *loop,
                       const struct pl_access_key *key)
{
    pl_key_set_unref(access->keys);
    access->keys = key == NULL ? NULL : pl_key_set_ref(loop->keys);
    access->key = key;
}

static void refuse(struct pl_dax_access *access, const struct pl_loop *loop, const char *type,
                   const char *message)
{
    accept_key(access, loop, NULL);
    access->refusal_type = type;
    pl_buf_clear(&access->refusal);
    pl_buf_append(&access->refusal, message, strlen(message) + 1);
}

static void verify(struct pl_dax_access *access, struct pl_client *client, const struct pl_http_head *head)
{
    struct pl_loop *loop = client->loop;
    struct pl_sigv4_request request = { .head = head,
                                        .body = pl_str(""),
                                        .now_ms = pl_http_shared_now_ms(loop->http_shared) };
    struct pl_sigv4_refusal refusal = { 0 };
    struct pl_sigv4 sigv4;

    pl_sigv4_init(&sigv4, &loop->options.settings.access_keys, pl_str("dax"));
    if (pl_sigv4_verify(&sigv4, &request, &loop->http_shared->words, &refusal))
        accept_key(access, loop, sigv4.key);
    else
        refuse(access, loop, refusal.type, refusal.sentence);
    if (refusal.key_id.len > 0)
        pl_audit_wrong_key(loop, &client->link, refusal.key_id);
    pl_sigv4_deinit(&sigv4);
}

void pl_dax_access_authorize(struct pl_dax_access *access, struct pl_client *client, struct pl_dax_call *call)
{
    struct pl_http_scan scan = { 0 };
    struct pl_http_head head;
    size_t len = 0;

    if (client->loop->options.settings.access_keys.count == 0)
        return;
    if (pl_dax_read_authorization(call) == 0 &&
        pl_http_scan_head(&scan, pl_buf_view(&call->json), &len) == 0 && len == call->json.len &&
        pl_http_head_read(&head, pl_buf_view(&call->json)) == 0)
        verify(access, client, &head);
    else
        refuse(access, client->loop, "IncompleteSignatureException",
               "the connection's authorization is malformed");
}

static void renew(struct pl_dax_access *access, const struct pl_loop *loop)
{
    const struct pl_access_key *key =
        pl_access_key_find(&loop->options.settings.access_keys, access->key->id);

    if (key != NULL && pl_bytes_equal(key->secret, access->key->secret))
        accept_key(access, loop, key);
    else
        refuse(access, loop, "UnrecognizedClientException",
               "The security token included in the request is invalid.");
}

const char *pl_dax_access_check(struct pl_dax_access *access, struct pl_loop *loop, const char **message)
{
    if (access->key != NULL && access->keys != loop->keys)
        renew(access, loop);
    if (access->key != NULL || loop->options.settings.access_keys.count == 0)
        return NULL;
    *message = access->refusal.len > 0 ? access->refusal.data : "the connection has not been authorized";
    return access->refusal_type != NULL ? access->refusal_type : "MissingAuthenticationTokenException";
}

bool pl_dax_access_may_write(const struct pl_dax_access *access)
{
    const struct pl_access_key *key = access->key;

    if (key == NULL || !key->is_limited)
        return true;
    for (uint32_t i = 0; i < key->grant_count; i++)
        if ((key->grants[i].allows & PL_PERMISSION_WRITE) != 0)
            return true;
    return false;
}

void pl_dax_access_deinit(struct pl_dax_access *access)
{
    pl_key_set_unref(access->keys);
    pl_buf_deinit(&access->refusal);
}
