/* SPDX-License-Identifier: MIT */
#include "protocol/access/access_key.h"

#include <ctype.h>
#include <nettle/hmac.h>
#include <nettle/memops.h>
#include <stdlib.h>

/* --- the list --- */

/* A variable of the environment may end with a line's end. */
static struct pl_bytes trim(struct pl_bytes text)
{
    while (text.len > 0 && isspace((unsigned char)text.data[0]))
        text = pl_bytes(text.data + 1, text.len - 1);
    while (text.len > 0 && isspace((unsigned char)text.data[text.len - 1]))
        text.len--;
    return text;
}

/* A signature's Credential ends its id at a slash or a blank, and AUTH at a blank: nobody could use another one. */
static bool can_be_sent(struct pl_bytes id)
{
    for (size_t i = 0; i < id.len; i++)
        if (id.data[i] == '/' || isspace((unsigned char)id.data[i]))
            return false;
    return id.len > 0;
}

static bool read_key(struct pl_bytes pair, struct pl_access_key *out)
{
    const char *colon = memchr(pair.data, ':', pair.len);

    if (colon == NULL)
        return false;
    out->id = pl_bytes(pair.data, (size_t)(colon - pair.data));
    out->secret = pl_bytes(colon + 1, pair.len - out->id.len - 1);
    return can_be_sent(out->id) && out->secret.len > 0;
}

int pl_access_keys_read(const char *text, struct pl_access_keys *out)
{
    struct pl_access_key *keys;
    uint32_t most = 1;

    *out = (struct pl_access_keys){ 0 };
    if (*text == '\0')
        return 0;
    for (const char *at = text; *at != '\0'; at++)
        most += *at == ',';
    keys = calloc(most, sizeof *keys);
    if (keys == NULL)
        return PL_ENOMEM;
    out->keys = keys;
    while (*text != '\0') {
        size_t len = strcspn(text, ",");

        if (!read_key(trim(pl_bytes(text, len)), &keys[out->count]))
            return PL_ECONFIG;
        out->count++;
        text += len + (text[len] == ',');
    }
    return 0;
}

static bool is_same(struct pl_bytes a, struct pl_bytes b)
{
    return a.len == b.len && memeql_sec(a.data, b.data, a.len);
}

/* Every id takes the same number of steps. There is at least one key. */
static const struct pl_access_key *find_sorted(const struct pl_access_keys *keys, struct pl_bytes id)
{
    const struct pl_access_key *first = keys->keys;

    for (uint32_t count = keys->count; count > 1; count -= count / 2)
        if (pl_bytes_compare(first[count / 2 - 1].id, id) < 0)
            first += count / 2;
    return is_same(first->id, id) ? first : NULL;
}

const struct pl_access_key *pl_access_key_find(const struct pl_access_keys *keys, struct pl_bytes id)
{
    const struct pl_access_key *found = NULL;

    if (keys->is_sorted)
        return find_sorted(keys, id);
    for (uint32_t i = 0; i < keys->count; i++)
        if (is_same(keys->keys[i].id, id) && found == NULL)
            found = &keys->keys[i];
    return found;
}

/* --- proofs --- */

void pl_access_proof_make(struct pl_bytes secret, struct pl_bytes nonce, char proof[PL_ACCESS_PROOF_LEN])
{
    static const char digits[] = "0123456789abcdef";
    struct hmac_sha256_ctx hmac;
    uint8_t code[SHA256_DIGEST_SIZE];

    hmac_sha256_set_key(&hmac, secret.len, (const uint8_t *)secret.data);
    hmac_sha256_update(&hmac, nonce.len, (const uint8_t *)nonce.data);
    hmac_sha256_digest(&hmac, sizeof code, code);
    explicit_bzero(&hmac, sizeof hmac);
    for (int i = 0; i < PL_ACCESS_PROOF_LEN; i++)
        proof[i] = digits[i % 2 == 0 ? code[i / 2] >> 4 : code[i / 2] & 15];
}

int pl_access_proof_verify(const struct pl_access_keys *keys, struct pl_bytes id, struct pl_bytes nonce,
                           struct pl_bytes proof, const struct pl_access_key **out)
{
    const struct pl_access_key *key = pl_access_key_find(keys, id);
    char expected[PL_ACCESS_PROOF_LEN];
    bool good;

    /* An unknown id costs what a wrong secret costs. */
    pl_access_proof_make(key != NULL ? key->secret : keys->keys[0].secret, nonce, expected);
    good = is_same(proof, pl_bytes(expected, sizeof expected));
    explicit_bzero(expected, sizeof expected);
    if (!good || key == NULL)
        return PL_EAUTH;
    *out = key;
    return 0;
}
