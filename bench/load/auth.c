/* SPDX-License-Identifier: MIT */
#include "load/auth.h"

#include "load/connection.h"

#include <nettle/hmac.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const char blanks[] = " \t\r\n";

/* PERILUNE_ACCESS_KEYS is ID:SECRET,ID:SECRET, with blanks around each: the secret of `id`, or NULL. */
static const char *find_secret(const char *id, size_t *len)
{
    const char *at = getenv("PERILUNE_ACCESS_KEYS");
    size_t id_len = strlen(id);

    while (at != NULL) {
        at += strspn(at, blanks);
        if (strncmp(at, id, id_len) == 0 && at[id_len] == ':') {
            at += id_len + 1;
            *len = strcspn(at, ",");
            while (*len > 0 && strchr(blanks, at[*len - 1]) != NULL)
                (*len)--;
            return at;
        }
        at = strchr(at, ',');
        at = at == NULL ? NULL : at + 1;
    }
    return NULL;
}

const char *auth_prove(struct connection *c, const char *id)
{
    static char reply[256];
    struct hmac_sha256_ctx hmac;
    unsigned char code[SHA256_DIGEST_SIZE];
    char line[512], nonce[128];
    size_t secret_len, at;
    const char *secret = find_secret(id, &secret_len);

    if (secret == NULL)
        return "PERILUNE_ACCESS_KEYS has no secret of it";
    snprintf(line, sizeof line, "AUTH %.255s\n", id);
    connection_ask(c, line, reply);
    if (sscanf(reply, "OK {\"nonce\":\"%127[^\"]", nonce) != 1)
        return reply;
    hmac_sha256_set_key(&hmac, secret_len, (const unsigned char *)secret);
    hmac_sha256_update(&hmac, strlen(nonce), (const unsigned char *)nonce);
    hmac_sha256_digest(&hmac, sizeof code, code);
    at = (size_t)snprintf(line, sizeof line, "AUTH %.255s ", id);
    for (int i = 0; i < 32; i++)
        at += (size_t)snprintf(line + at, sizeof line - at, "%02x", code[i]);
    snprintf(line + at, sizeof line - at, "\n");
    connection_ask(c, line, reply);
    return strcmp(reply, "OK") == 0 ? NULL : reply;
}
