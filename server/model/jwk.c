/* SPDX-License-Identifier: MIT */
#include "model/jwk.h"

#include "base/fields.h"
#include "model/base64url.h"
#include "model/json/tree.h"

#include <nettle/bignum.h>
#include <nettle/ecc-curve.h>
#include <nettle/ecdsa.h>
#include <nettle/rsa.h>

/*
 * The form of `keys`, for each:
 *
 *     algorithm u8 ▸ id ▸ first ▸ second          each with a length u32
 *
 * RS256 has the modulus and the exponent, ES256 the point's x and y, and EdDSA only its 32 bytes.
 */
struct key {
    enum pl_jwk_algorithm algorithm;
    struct pl_bytes id, first, second;
};

enum {
    KEYS_MAX = 256,
    TRIES_MAX = 8, /* for one token */
    RSA_BYTES_MIN = 2048 / 8,
    RSA_BYTES_MAX = 8192 / 8,
    EXPONENT_BYTES_MAX = 8,
    COORDINATE_BYTES = 32,
};

enum pl_jwk_algorithm pl_jwk_algorithm(struct pl_bytes name)
{
    if (pl_bytes_equal(name, pl_str("RS256")))
        return PL_JWK_RS256;
    if (pl_bytes_equal(name, pl_str("ES256")))
        return PL_JWK_ES256;
    /* RFC 9864 gives the second name to EdDSA on that curve. */
    return pl_bytes_equal(name, pl_str("EdDSA")) || pl_bytes_equal(name, pl_str("Ed25519")) ? PL_JWK_EDDSA
                                                                                            : PL_JWK_NONE;
}

/* ---- reading ---------------------------------------------------------------------------------------- */

static struct pl_bytes text_of(const cJSON *json)
{
    return pl_str(cJSON_IsString(json) ? json->valuestring : "");
}

static bool has_text(const cJSON *jwk, const char *name, const char *text)
{
    return pl_bytes_equal(text_of(pl_json_get(jwk, name)), pl_str(text));
}

/* Empty if it is missing, malformed or too long. */
static struct pl_bytes decode_member(const cJSON *jwk, const char *name, char memory[RSA_BYTES_MAX + 1])
{
    size_t len;

    return pl_base64url_decode(text_of(pl_json_get(jwk, name)), memory, RSA_BYTES_MAX + 1, &len)
               ? pl_bytes(memory, len)
               : pl_str("");
}

static enum pl_jwk_algorithm algorithm_of_kind(const cJSON *jwk)
{
    if (has_text(jwk, "kty", "RSA"))
        return PL_JWK_RS256;
    if (has_text(jwk, "kty", "EC") && has_text(jwk, "crv", "P-256"))
        return PL_JWK_ES256;
    return has_text(jwk, "kty", "OKP") && has_text(jwk, "crv", "Ed25519") ? PL_JWK_EDDSA : PL_JWK_NONE;
}

static bool is_for_signatures(const cJSON *jwk, enum pl_jwk_algorithm algorithm)
{
    const cJSON *named = pl_json_get(jwk, "alg"), *operations = pl_json_get(jwk, "key_ops"), *operation;
    bool verifies = operations == NULL;

    cJSON_ArrayForEach(operation, operations) verifies |=
        pl_bytes_equal(text_of(operation), pl_str("verify"));
    return verifies && (pl_json_get(jwk, "use") == NULL || has_text(jwk, "use", "sig")) &&
           (named == NULL || pl_jwk_algorithm(text_of(named)) == algorithm);
}

/* Some providers write numbers with a sign byte. */
static struct pl_bytes without_zeroes(struct pl_bytes number)
{
    while (number.len > 0 && number.data[0] == 0)
        number = pl_bytes(number.data + 1, number.len - 1);
    return number;
}

/* With the exponent 1, anybody could sign. */
static bool is_strong_rsa(struct pl_bytes modulus, struct pl_bytes exponent)
{
    return (modulus.len > RSA_BYTES_MIN ||
            (modulus.len == RSA_BYTES_MIN && (uint8_t)modulus.data[0] >= 0x80)) &&
           modulus.len <= RSA_BYTES_MAX && exponent.len > 0 && exponent.len <= EXPONENT_BYTES_MAX &&
           (exponent.len > 1 || (uint8_t)exponent.data[0] >= 3);
}

/* False: it is skipped. */
static bool add_key(const cJSON *jwk, struct pl_buf *keys)
{
    enum pl_jwk_algorithm algorithm = algorithm_of_kind(jwk);
    char first_memory[RSA_BYTES_MAX + 1], second_memory[RSA_BYTES_MAX + 1];
    struct pl_bytes first = decode_member(jwk, algorithm == PL_JWK_RS256 ? "n" : "x", first_memory);
    struct pl_bytes second = decode_member(jwk, algorithm == PL_JWK_RS256 ? "e" : "y", second_memory);

    if (algorithm == PL_JWK_NONE || !is_for_signatures(jwk, algorithm))
        return false;
    if (algorithm == PL_JWK_RS256 && !is_strong_rsa(without_zeroes(first), without_zeroes(second)))
        return false;
    if (algorithm == PL_JWK_EDDSA && first.len != crypto_sign_ed25519_PUBLICKEYBYTES)
        return false;
    pl_fields_put(keys, algorithm, 1);
    pl_fields_put_sized(keys, text_of(pl_json_get(jwk, "kid")));
    pl_fields_put_sized(keys, first);
    pl_fields_put_sized(keys, second);
    return true;
}

int pl_jwk_read_set(struct pl_bytes json, struct pl_buf *keys)
{
    cJSON *set = json.len == 0 ? NULL : cJSON_ParseWithLength(json.data, json.len);
    const cJSON *all = cJSON_IsObject(set) ? pl_json_get(set, "keys") : NULL;
    bool is_set = all != NULL && cJSON_IsArray(all);
    uint32_t count = 0;

    for (const cJSON *jwk = is_set ? all->child : NULL; jwk != NULL && count < KEYS_MAX; jwk = jwk->next)
        count += cJSON_IsObject(jwk) && add_key(jwk, keys);
    cJSON_Delete(set);
    return is_set ? pl_buf_status(keys) : PL_ESYNTAX;
}

/* ---- verifying -------------------------------------------------------------------------------------- */

static void set_number(mpz_t number, struct pl_bytes bytes)
{
    nettle_mpz_set_str_256_u(number, bytes.len, (const uint8_t *)bytes.data);
}

static bool verify_rsa(const struct key *key, const uint8_t *digest, struct pl_bytes signature)
{
    struct rsa_public_key rsa;
    bool is_valid;
    mpz_t number;

    rsa_public_key_init(&rsa);
    mpz_init(number);
    set_number(rsa.n, key->first);
    set_number(rsa.e, key->second);
    set_number(number, signature);
    is_valid = rsa_public_key_prepare(&rsa) && signature.len == rsa.size &&
               rsa_sha256_verify_digest(&rsa, digest, number);
    mpz_clear(number);
    rsa_public_key_clear(&rsa);
    return is_valid;
}

/* ecc_point_set() refuses a point that is not on the curve. */
static bool verify_ecdsa(const struct key *key, const uint8_t *digest, struct pl_bytes signature)
{
    struct dsa_signature parts;
    struct ecc_point point;
    bool is_valid;
    mpz_t x, y;

    if (signature.len != 2 * (size_t)COORDINATE_BYTES)
        return false;
    ecc_point_init(&point, nettle_get_secp_256r1());
    dsa_signature_init(&parts);
    mpz_inits(x, y, NULL);
    set_number(x, key->first);
    set_number(y, key->second);
    set_number(parts.r, pl_bytes(signature.data, COORDINATE_BYTES));
    set_number(parts.s, pl_bytes(signature.data + COORDINATE_BYTES, COORDINATE_BYTES));
    is_valid = ecc_point_set(&point, x, y) && ecdsa_verify(&point, SHA256_DIGEST_SIZE, digest, &parts);
    mpz_clears(x, y, NULL);
    dsa_signature_clear(&parts);
    ecc_point_clear(&point);
    return is_valid;
}

/* For EdDSA, libsodium also refuses weak keys and second spellings of a signature. */
static bool has_signed(const struct key *key, struct pl_bytes text, struct pl_bytes signature)
{
    uint8_t digest[crypto_hash_sha256_BYTES];

    if (key->algorithm == PL_JWK_EDDSA)
        return signature.len == crypto_sign_ed25519_BYTES &&
               crypto_sign_ed25519_verify_detached((const uint8_t *)signature.data,
                                                   (const uint8_t *)text.data, text.len,
                                                   (const uint8_t *)key->first.data) == 0;
    crypto_hash_sha256(digest, (const uint8_t *)text.data, text.len);
    return key->algorithm == PL_JWK_RS256 ? verify_rsa(key, digest, signature)
                                          : verify_ecdsa(key, digest, signature);
}

int pl_jwk_verify(struct pl_bytes keys, const struct pl_signed_text *signed_text)
{
    struct pl_fields in = { .rest = keys };
    uint32_t tries = 0;
    int rc = PL_ENOTFOUND;

    while (pl_fields_remain(&in) && tries < TRIES_MAX) {
        struct key key = { .algorithm = (enum pl_jwk_algorithm)pl_fields_take(&in, 1, PL_JWK_EDDSA) };

        key.id = pl_fields_take_sized(&in);
        key.first = pl_fields_take_sized(&in);
        key.second = pl_fields_take_sized(&in);
        if (signed_text->key_id.len > 0 && !pl_bytes_equal(key.id, signed_text->key_id))
            continue;
        if (signed_text->key_id.len > 0)
            rc = PL_EREJECTED;
        if (key.algorithm != signed_text->algorithm)
            continue;
        if (has_signed(&key, signed_text->text, signed_text->signature))
            return 0;
        tries++;
    }
    return rc;
}
