/* SPDX-License-Identifier: MIT */
#include "model/jwt.h"

#include "model/base64url.h"
#include "model/caller.h"
#include "model/json/foreign.h"

#include <stdlib.h>
#include <strings.h>

enum part { HEADER, CLAIMS, SIGNATURE, PART_COUNT };
enum { LEEWAY_S = 60 };

#define OF_EVENT "the token reports an event, such as a logout"

/* False unless it has exactly three parts. */
static bool split(struct pl_bytes jwt, struct pl_bytes parts[PART_COUNT])
{
    for (int i = HEADER; i < SIGNATURE; i++) {
        const char *dot = jwt.len == 0 ? NULL : memchr(jwt.data, '.', jwt.len);

        if (dot == NULL)
            return false;
        parts[i] = pl_bytes(jwt.data, (size_t)(dot - jwt.data));
        jwt = pl_bytes(dot + 1, jwt.len - parts[i].len - 1);
    }
    parts[SIGNATURE] = jwt; /* a further dot is no base64 */
    return true;
}

static int decode(struct pl_bytes text, struct pl_arena *arena, struct pl_bytes *out)
{
    char *memory = pl_arena_alloc(arena, text.len + 1);

    out->data = memory;
    if (memory == NULL)
        return PL_ENOMEM;
    return pl_base64url_decode(text, memory, text.len, &out->len) ? 0 : PL_ESYNTAX;
}

/* The reader of items refuses a name that is given twice, on which other readers might disagree. */
static int read_object(struct pl_bytes text, struct pl_arena *arena, struct pl_item *out)
{
    struct pl_buf escaped = { 0 }, bytes = { 0 };
    struct pl_json_reader reader;
    struct pl_bytes json;
    int rc = decode(text, arena, &json);

    if (rc != 0)
        return rc;
    pl_json_reader_init(&reader, json, arena);
    rc = pl_json_peek(&reader) == PL_JSON_OBJECT ? pl_json_skip(&reader, NULL) : PL_ESYNTAX;
    if (rc == 0)
        rc = pl_json_take_end(&reader, NULL);
    if (rc == 0)
        rc = pl_json_escape_foreign(json, arena, &escaped);
    if (rc == 0)
        rc = pl_json_read_item(pl_buf_view(&escaped), PL_JSON_PLAIN, arena, &bytes, out, NULL);
    if (rc == 0 && (out->bytes = pl_arena_copy(arena, out->bytes)).data == NULL)
        rc = PL_ENOMEM;
    pl_buf_deinit(&escaped);
    pl_buf_deinit(&bytes);
    return rc;
}

/* Of type 0 if there is none. */
static struct pl_value find(struct pl_item object, const char *name)
{
    struct pl_value value;

    return pl_item_find(object, pl_str(name), &value) ? value : (struct pl_value){ 0 };
}

/* Empty unless it is a string. */
static struct pl_bytes text_of(struct pl_value value)
{
    return value.type == PL_TYPE_S ? value.payload : pl_str("");
}

static double seconds_of(struct pl_value number)
{
    char text[PL_NUMBER_TEXT_MAX + 1];

    text[pl_number_format_encoded(number.payload, text)] = '\0';
    return strtod(text, NULL);
}

static bool names_audience(struct pl_value claim, struct pl_bytes audience)
{
    struct pl_value element;

    for (struct pl_bytes rest = claim.payload; claim.type == PL_TYPE_L && pl_value_take(&rest, &element);)
        if (pl_bytes_equal(text_of(element), audience))
            return true;
    return pl_bytes_equal(text_of(claim), audience);
}

/* A media type, whose "application/" may be left out. */
static bool has_type(struct pl_item header, const char *subtype)
{
    struct pl_bytes type = text_of(find(header, "typ"));
    size_t len = strlen(subtype);

    return type.len >= len && strncasecmp(type.data + type.len - len, subtype, len) == 0;
}

/* These two return a problem, or NULL. */
static const char *check_header(struct pl_item header, struct pl_signed_text *out)
{
    struct pl_value key_id = find(header, "kid");

    out->algorithm = pl_jwk_algorithm(text_of(find(header, "alg")));
    out->key_id = text_of(key_id);
    if (out->algorithm == PL_JWK_NONE)
        return "the token is not signed with RS256, ES256 or EdDSA";
    if (has_type(header, "logout+jwt") || has_type(header, "secevent+jwt"))
        return OF_EVENT;
    if (find(header, "crit").type != 0)
        return "the token needs an extension";
    return key_id.type == 0 || key_id.type == PL_TYPE_S ? NULL : "the token's kid is no string";
}

static const char *check_claims(struct pl_item claims, const struct pl_provider *provider, double now_s)
{
    struct pl_value expires = find(claims, "exp"), not_before = find(claims, "nbf");
    struct pl_bytes subject = text_of(find(claims, "sub"));

    if (!pl_bytes_equal(text_of(find(claims, "iss")), provider->issuer))
        return "the token is from another issuer";
    if (!names_audience(find(claims, "aud"), provider->audience))
        return "the token is for another audience";
    if (find(claims, "events").type == PL_TYPE_M)
        return OF_EVENT;
    if (subject.len == 0 || provider->issuer.len + 1 + subject.len > PL_CALLER_ID_BYTES_MAX)
        return "the token has no usable sub";
    if (expires.type != PL_TYPE_N || (not_before.type != 0 && not_before.type != PL_TYPE_N))
        return "the token's exp or nbf is no time";
    if (now_s >= seconds_of(expires) + LEEWAY_S)
        return "the token has expired";
    return not_before.type != 0 && now_s < seconds_of(not_before) - LEEWAY_S ? "the token is not valid yet"
                                                                             : NULL;
}

bool pl_jwt_check_claims(struct pl_errand *errand, int64_t now_ms, struct pl_arena *arena,
                         struct pl_signed_text *out)
{
    struct pl_bytes parts[PART_COUNT];
    struct pl_item header, claims;
    const char *problem;
    int rc = errand->jwt.len <= PL_JWT_BYTES_MAX && split(errand->jwt, parts) ? 0 : PL_ESYNTAX;

    if (rc == 0)
        rc = read_object(parts[HEADER], arena, &header);
    if (rc == 0)
        rc = read_object(parts[CLAIMS], arena, &claims);
    if (rc == 0)
        rc = decode(parts[SIGNATURE], arena, &out->signature);
    if (rc == PL_ENOMEM) {
        pl_errand_fail(errand, rc, pl_error_sentence(rc));
        return false;
    }
    problem = rc != 0 ? "the token is malformed" : check_header(header, out);
    if (problem == NULL)
        problem = check_claims(claims, &errand->provider, (double)now_ms / 1000);
    if (problem == NULL)
        out->text = pl_bytes(errand->jwt.data, parts[HEADER].len + 1 + parts[CLAIMS].len);
    else
        pl_errand_fail(errand, PL_EREJECTED, problem);
    return problem == NULL;
}

struct pl_bytes pl_jwt_claims(struct pl_bytes jwt, char *memory)
{
    struct pl_bytes parts[PART_COUNT];
    size_t len;

    PL_ASSERT(split(jwt, parts) && pl_base64url_decode(parts[CLAIMS], memory, jwt.len, &len));
    return pl_bytes(memory, len);
}
