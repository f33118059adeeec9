/* SPDX-License-Identifier: MIT */
#include "model/caller.h"

#include "model/base64url.h"
#include "model/wire_format.h"

#include <nettle/sha2.h>
#include <sodium.h>

enum {
    RANDOM_BYTES = 32,
    STRANGERS_KEY_BYTES_MIN = 32,
    TOKEN_BYTES = 24, /* in base64 they fit into a token */
    BASE64URL = sodium_base64_VARIANT_URLSAFE_NO_PADDING,
    SEAL_BYTES = crypto_secretbox_NONCEBYTES + crypto_secretbox_MACBYTES,
};

/* The numbers of the keys that are derived from a call's secret. */
enum purpose { FOR_DIGEST = 1, FOR_RESULT };

static_assert(PL_CALLER_SECRET_BYTES == crypto_kdf_KEYBYTES);

/* ---- sessions --------------------------------------------------------------------------------------- */

struct parsed_token {
    char id[PL_CALLER_ID_BYTES_MAX];
    size_t id_len;
    uint8_t random[RANDOM_BYTES];
};

bool pl_caller_id_is_valid(struct pl_bytes id)
{
    return id.len > 0 && id.len <= PL_CALLER_ID_BYTES_MAX && pl_bytes_is_utf8(id);
}

static void write_key(const uint8_t random[RANDOM_BYTES], char out[PL_SESSION_KEY_BYTES + 1])
{
    uint8_t digest[SHA256_DIGEST_SIZE];
    struct sha256_ctx context;

    sha256_init(&context);
    sha256_update(&context, RANDOM_BYTES, random);
    sha256_digest(&context, sizeof digest, digest);
    sodium_bin2hex(out, PL_SESSION_KEY_BYTES + 1, digest, sizeof digest);
}

void pl_session_make(struct pl_bytes id, struct pl_new_session *out)
{
    uint8_t random[RANDOM_BYTES];
    size_t len;

    PL_ASSERT(sodium_init() >= 0);
    randombytes_buf(random, sizeof random);
    len =
        strlen(sodium_bin2base64(out->token, sizeof out->token, (const uint8_t *)id.data, id.len, BASE64URL));
    out->token[len++] = '.';
    sodium_bin2base64(out->token + len, sizeof out->token - len, random, sizeof random, BASE64URL);
    write_key(random, out->key);
}

static bool parse_token(struct pl_bytes token, struct parsed_token *out)
{
    const char *dot = token.len == 0 ? NULL : memchr(token.data, '.', token.len);
    size_t len;

    if (dot == NULL || !pl_base64url_decode(pl_bytes(token.data, (size_t)(dot - token.data)), out->id,
                                            sizeof out->id, &out->id_len))
        return false;
    return pl_base64url_decode(pl_bytes(dot + 1, (size_t)(token.data + token.len - dot - 1)), out->random,
                               sizeof out->random, &len) &&
           len == sizeof out->random && pl_caller_id_is_valid(pl_bytes(out->id, out->id_len));
}

bool pl_session_is_well_formed(struct pl_bytes token)
{
    struct parsed_token parsed;

    return parse_token(token, &parsed);
}

/* ---- callers ---------------------------------------------------------------------------------------- */

int pl_call_name_caller(struct pl_operation *call, struct pl_bytes id, struct pl_reason *why)
{
    struct pl_caller *caller = pl_arena_zalloc(&call->arena, 1, sizeof *caller);

    if (caller == NULL)
        return PL_ENOMEM;
    if (!pl_caller_id_is_valid(id))
        return pl_reason_set(why, PL_EINVALID, "a caller is a text of 1 to %zu bytes",
                             PL_CALLER_ID_BYTES_MAX);
    caller->id = id;
    call->asked.caller = caller;
    return 0;
}

/* With its length, so that no byte can pass for one of the next part. */
static void hash_part(crypto_generichash_state *state, struct pl_bytes part)
{
    uint8_t len[8];

    pl_put_le64(len, part.len);
    crypto_generichash_update(state, len, sizeof len);
    if (part.len > 0)
        crypto_generichash_update(state, (const uint8_t *)part.data, part.len);
}

/* `session` is empty for a stranger. */
static int derive_from_key(struct pl_operation *call, struct pl_caller *caller, struct pl_bytes session)
{
    uint8_t both[TOKEN_BYTES + PL_CALLER_SECRET_BYTES];
    char token[sodium_base64_ENCODED_LEN(TOKEN_BYTES, BASE64URL)];
    crypto_generichash_state state;

    crypto_generichash_init(&state, NULL, 0, sizeof both);
    hash_part(&state, session);
    hash_part(&state, call->asked.token);
    crypto_generichash_final(&state, both, sizeof both);
    sodium_bin2base64(token, sizeof token, both, TOKEN_BYTES, BASE64URL);
    call->asked.token = pl_arena_copy(&call->arena, pl_str(token));
    caller->secret = pl_arena_copy(&call->arena, pl_bytes(both + TOKEN_BYTES, PL_CALLER_SECRET_BYTES));
    return call->asked.token.data == NULL || caller->secret.data == NULL ? PL_ENOMEM : 0;
}

int pl_call_make_public(struct pl_operation *call, struct pl_bytes session, struct pl_bytes address,
                        uint32_t rate, struct pl_reason *why)
{
    struct pl_caller *caller = pl_arena_alloc(&call->arena, sizeof *caller);
    char key[PL_SESSION_KEY_BYTES + 1];
    struct parsed_token parsed;
    bool has_session = parse_token(session, &parsed);

    if (caller == NULL)
        return PL_ENOMEM;
    *caller = (struct pl_caller){ .address = address, .rate = rate, .is_public = true };
    call->asked.caller = caller;
    if (has_session) {
        write_key(parsed.random, key);
        caller->id = pl_arena_copy(&call->arena, pl_bytes(parsed.id, parsed.id_len));
        caller->session = pl_arena_copy(&call->arena, pl_bytes(key, PL_SESSION_KEY_BYTES));
        if (caller->id.data == NULL || caller->session.data == NULL)
            return PL_ENOMEM;
    }
    if (call->asked.token.data == NULL)
        return 0;
    if (!has_session && call->asked.token.len < STRANGERS_KEY_BYTES_MIN)
        return pl_reason_set(why, PL_EINVALID,
                             "without a session, an idempotency key needs at least %d random characters",
                             STRANGERS_KEY_BYTES_MIN);
    return derive_from_key(call, caller, has_session ? session : pl_str(""));
}

/* ---- what a token's record stores ------------------------------------------------------------------- */

static bool has_secret(const struct pl_operation *call)
{
    return pl_caller_of(call) != NULL && call->asked.caller->secret.len > 0;
}

static void derive_key(const struct pl_operation *call, enum purpose purpose,
                       uint8_t out[crypto_secretbox_KEYBYTES])
{
    crypto_kdf_derive_from_key(out, crypto_secretbox_KEYBYTES, purpose, "perilune",
                               (const uint8_t *)call->asked.caller->secret.data);
}

struct pl_digest pl_call_digest(const struct pl_operation *call)
{
    uint8_t key[crypto_secretbox_KEYBYTES] = { 0 }, hash[16];
    crypto_generichash_state state;

    if (has_secret(call))
        derive_key(call, FOR_DIGEST, key);
    crypto_generichash_init(&state, key, sizeof key, sizeof hash);
    hash_part(&state, call->asked.caller->id);
    hash_part(&state, call->asked.procedure);
    hash_part(&state, call->asked.item.bytes);
    crypto_generichash_final(&state, hash, sizeof hash);
    return (struct pl_digest){ pl_get_le64(hash), pl_get_le64(hash + 8) };
}

/* Returns room for `len` bytes after a value, which `*value` then points to. NULL: no memory. */
static uint8_t *new_result(struct pl_operation *call, size_t len, struct pl_value **value)
{
    *value = pl_arena_alloc(&call->arena, sizeof **value + len);
    return *value == NULL ? NULL : (uint8_t *)(*value + 1);
}

/* A sealed result is a binary value: nonce ▸ tag ▸ the encrypted value. */
int pl_call_seal_result(struct pl_operation *call)
{
    uint8_t key[crypto_secretbox_KEYBYTES], *to, *nonce;
    char head[1 + PL_VARINT_MAX] = { PL_TYPE_B };
    struct pl_buf length = { .data = head, .len = 1, .capacity = sizeof head };
    struct pl_bytes plain, whole;
    struct pl_value *sealed;

    if (!has_secret(call) || call->reply.result == NULL)
        return 0;
    plain = call->reply.result->whole;
    pl_buf_append_varint(&length, (uint32_t)(SEAL_BYTES + plain.len));
    whole.len = length.len + SEAL_BYTES + plain.len;
    to = new_result(call, whole.len, &sealed);
    if (to == NULL)
        return PL_ENOMEM;
    whole.data = memcpy(to, head, length.len);
    nonce = to + length.len;
    PL_ASSERT(sodium_init() >= 0);
    randombytes_buf(nonce, crypto_secretbox_NONCEBYTES);
    derive_key(call, FOR_RESULT, key);
    crypto_secretbox_easy(nonce + crypto_secretbox_NONCEBYTES, (const uint8_t *)plain.data, plain.len, nonce,
                          key);
    PL_ASSERT(pl_value_take(&whole, sealed));
    call->reply.result = sealed;
    return 0;
}

int pl_call_unseal_result(struct pl_operation *call)
{
    uint8_t key[crypto_secretbox_KEYBYTES], *to;
    const uint8_t *nonce;
    struct pl_bytes sealed, plain;
    struct pl_value *result;

    if (!has_secret(call) || call->reply.result == NULL)
        return 0;
    sealed = call->reply.result->payload;
    call->reply.result = NULL;
    to = sealed.len <= SEAL_BYTES ? NULL : new_result(call, sealed.len - SEAL_BYTES, &result);
    nonce = (const uint8_t *)sealed.data;
    derive_key(call, FOR_RESULT, key);
    if (to == NULL || crypto_secretbox_open_easy(to, nonce + crypto_secretbox_NONCEBYTES,
                                                 sealed.len - crypto_secretbox_NONCEBYTES, nonce, key) != 0)
        return PL_EUNSURE;
    plain = pl_bytes(to, sealed.len - SEAL_BYTES);
    PL_ASSERT(pl_value_take(&plain, result));
    call->reply.result = result;
    return 0;
}

/* ---- errors ----------------------------------------------------------------------------------------- */

static bool has_code(struct pl_bytes code, int rc)
{
    return pl_bytes_equal(code, pl_str(pl_error_code(rc)));
}

/* Clients learn from two messages whether a call is in doubt, and what the database's time is. */
struct pl_bytes pl_public_message(struct pl_bytes code, struct pl_bytes message)
{
    struct pl_bytes unsure = pl_str(pl_error_sentence(PL_EUNSURE));

    if (has_code(code, PL_EREJECTED) || has_code(code, PL_EINVALID) || has_code(code, PL_ESYNTAX) ||
        has_code(code, PL_EDEADLINE))
        return message;
    if (has_code(code, PL_EUNSURE) && memmem(message.data, message.len, unsure.data, unsure.len) != NULL)
        return unsure;
    if (has_code(code, PL_ENOTFOUND))
        return pl_str(PL_PUBLIC_NOT_FOUND);
    if (has_code(code, PL_ENEEDAUTH))
        return pl_str("this needs a session: sign in first");
    if (has_code(code, PL_EOVERLOAD) || has_code(code, PL_ETHROUGHPUT) || has_code(code, PL_ECLOSED))
        return pl_str("the call cannot run now: try again later");
    return pl_str("the call has failed");
}

/* ---- between nodes ---------------------------------------------------------------------------------- */

void pl_caller_put(struct pl_buf *out, const struct pl_caller *caller)
{
    pl_wire_put_number(out, caller->is_public);
    pl_wire_put_bytes(out, caller->id);
    pl_wire_put_bytes(out, caller->session);
    pl_wire_put_bytes(out, caller->address);
    pl_wire_put_bytes(out, caller->secret);
    pl_wire_put_number(out, caller->rate);
}

const struct pl_caller *pl_caller_take(struct pl_wire_reader *r)
{
    struct pl_caller *caller = pl_wire_alloc(r, 1, sizeof *caller);

    if (caller == NULL)
        return NULL;
    caller->is_public = pl_wire_take_number(r, 1) == 1;
    caller->id = pl_wire_take_text(r);
    caller->session = pl_wire_take_text(r);
    caller->address = pl_wire_take_text(r);
    caller->secret = pl_wire_take_bytes(r);
    caller->rate = (uint32_t)pl_wire_take_number(r, UINT32_MAX);
    pl_wire_require(r, caller->secret.len == 0 || caller->secret.len == PL_CALLER_SECRET_BYTES,
                    "its caller is malformed");
    return caller;
}
