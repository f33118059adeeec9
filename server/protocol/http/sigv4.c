/* SPDX-License-Identifier: MIT */
#include "protocol/http/sigv4.h"

#include "base/error.h"
#include "protocol/http/sigv4_internal.h"

#include <nettle/memops.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

enum {
    HASH_BYTES = SHA256_DIGEST_SIZE,
    HEX_BYTES = 2 * HASH_BYTES,
    PAIRS_MAX = 64, /* of a query */
};

/* --- hashes --- */

static void hash(struct pl_bytes bytes, uint8_t out[HASH_BYTES])
{
    struct sha256_ctx sha256;

    sha256_init(&sha256);
    sha256_update(&sha256, bytes.len, (const uint8_t *)bytes.data);
    sha256_digest(&sha256, HASH_BYTES, out);
}

/* With the key that `hmac` was given, which it keeps for the next text. */
static void sign(struct hmac_sha256_ctx *hmac, struct pl_bytes text, uint8_t out[HASH_BYTES])
{
    hmac_sha256_update(hmac, text.len, (const uint8_t *)text.data);
    hmac_sha256_digest(hmac, HASH_BYTES, out);
}

void pl_sigv4_init(struct pl_sigv4 *sigv4, const struct pl_access_keys *keys, struct pl_bytes service)
{
    *sigv4 = (struct pl_sigv4){ .keys = keys != NULL && keys->count > 0 ? keys : NULL, .service = service };
}

void pl_sigv4_deinit(struct pl_sigv4 *sigv4)
{
    pl_buf_deinit(&sigv4->canonical);
    pl_buf_deinit(&sigv4->to_sign);
    explicit_bzero(sigv4, sizeof *sigv4);
}

static void write_hex(const uint8_t bytes[HASH_BYTES], char hex[HEX_BYTES])
{
    static const char digits[] = "0123456789abcdef";

    for (int i = 0; i < HASH_BYTES; i++) {
        hex[2 * i] = digits[bytes[i] >> 4];
        hex[2 * i + 1] = digits[bytes[i] & 15];
    }
}

/* --- the signer --- */

static const struct pl_http_head *head_of(const struct pl_sigv4_verifier *v)
{
    return v->request->head;
}

static bool is_signed(const struct pl_sigv4_verifier *v, const char *wanted)
{
    struct pl_bytes rest = v->signature.signed_names;

    while (rest.len > 0)
        if (pl_http_word_equal(pl_sigv4_cut(&rest, ';'), pl_str(wanted)))
            return true;
    return false;
}

/* --- the canonical request --- */

void pl_sigv4_append_escaped(struct pl_buf *out, uint8_t c)
{
    static const char digits[] = "0123456789ABCDEF";
    char code[3] = { '%', digits[c >> 4], digits[c & 15] };

    if ((c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '-' || c == '_' ||
        c == '.' || c == '~')
        pl_buf_append_byte(out, c);
    else
        pl_buf_append(out, code, sizeof code);
}

static void append_encoded(struct pl_buf *out, struct pl_bytes text)
{
    while (text.len > 0) {
        bool space = text.data[0] == '+';
        uint8_t c = (uint8_t)pl_sigv4_take_decoded(&text);

        pl_sigv4_append_escaped(out, space ? ' ' : c);
    }
}

/* The place of an encoded parameter in a buffer that may still move. */
struct pair {
    size_t name, value, end;
};

static int compare_pairs(const void *left, const void *right, void *text)
{
    const struct pair *a = left, *b = right;
    const char *bytes = text;
    int order = pl_bytes_compare(pl_bytes(bytes + a->name, a->value - a->name),
                                 pl_bytes(bytes + b->name, b->value - b->name));

    return order != 0 ? order
                      : pl_bytes_compare(pl_bytes(bytes + a->value, a->end - a->value),
                                         pl_bytes(bytes + b->value, b->end - b->value));
}

/* Append the encoded parameters in order, without the signature itself. False: there are too many. */
static bool append_query(struct pl_sigv4_verifier *v, struct pl_buf *out)
{
    struct pl_bytes rest = pl_http_text(head_of(v), head_of(v)->query);
    struct pair pairs[PAIRS_MAX];
    struct pl_buf encoded = { 0 };
    size_t count = 0;

    while (rest.len > 0) {
        struct pl_bytes value = pl_sigv4_cut(&rest, '&'), name = pl_sigv4_cut(&value, '=');

        if ((name.len == 0 && value.len == 0) ||
            (v->signature.in_query && pl_bytes_equal(name, pl_str("X-Amz-Signature"))))
            continue;
        if (count == PAIRS_MAX)
            break;
        pairs[count].name = encoded.len;
        append_encoded(&encoded, name);
        pairs[count].value = encoded.len;
        append_encoded(&encoded, value);
        pairs[count++].end = encoded.len;
    }
    if (pl_buf_status(&encoded) == 0) {
        qsort_r(pairs, count, sizeof pairs[0], compare_pairs, encoded.data);
        for (size_t i = 0; i < count; i++) {
            if (i > 0)
                pl_buf_append_byte(out, '&');
            pl_buf_append(out, encoded.data + pairs[i].name, pairs[i].value - pairs[i].name);
            pl_buf_append_byte(out, '=');
            pl_buf_append(out, encoded.data + pairs[i].value, pairs[i].end - pairs[i].value);
        }
    }
    out->failed = out->failed || encoded.failed;
    pl_buf_deinit(&encoded);
    return rest.len == 0;
}

/* Is there a tab, or a space beside another one? */
static bool has_long_blanks(struct pl_bytes value)
{
    const char *at = value.data, *end = value.data + value.len;

    if (memchr(at, '\t', value.len) != NULL)
        return true;
    while ((at = memchr(at, ' ', (size_t)(end - at))) != NULL)
        if (++at < end && *at == ' ')
            return true;
    return false;
}

/* Each run of white space becomes one space. */
static void append_collapsed(struct pl_buf *out, struct pl_bytes value)
{
    bool white = false;

    if (!has_long_blanks(value)) {
        pl_buf_append_bytes(out, value);
        return;
    }
    for (size_t i = 0; i < value.len; i++) {
        bool is_white = value.data[i] == ' ' || value.data[i] == '\t';

        if (!is_white)
            pl_buf_append_byte(out, (uint8_t)value.data[i]);
        else if (!white)
            pl_buf_append_byte(out, ' ');
        white = is_white;
    }
}

/* name:value, or all its values when it came more than once. */
static void append_field(struct pl_sigv4_verifier *v, struct pl_buf *out, struct pl_bytes name)
{
    const struct pl_http_head *head = head_of(v);
    bool again = false;

    pl_buf_append_bytes(out, name);
    pl_buf_append_byte(out, ':');
    for (uint16_t i = 0; i < head->field_count; i++) {
        if (head->fields[i].name.len != name.len ||
            !pl_http_word_equal(pl_http_text(head, head->fields[i].name), name))
            continue;
        if (again)
            pl_buf_append_byte(out, ',');
        append_collapsed(out, pl_http_text(head, head->fields[i].value));
        again = true;
    }
    pl_buf_append_byte(out, '\n');
}

static const char unsigned_payload[] = "UNSIGNED-PAYLOAD";

/* The body's hash, unless a signed header says that the body is not signed. */
static void append_payload(struct pl_sigv4_verifier *v, struct pl_buf *out)
{
    struct pl_bytes told = pl_http_value(head_of(v), PL_HTTP_X_AMZ_CONTENT_SHA256);
    uint8_t digest[HASH_BYTES];
    char hex[HEX_BYTES];

    if (pl_bytes_equal(told, pl_str(unsigned_payload)) && is_signed(v, "x-amz-content-sha256")) {
        pl_buf_append_bytes(out, told);
        return;
    }
    hash(v->request->body, digest);
    write_hex(digest, hex);
    pl_buf_append(out, hex, sizeof hex);
}

static bool append_canonical(struct pl_sigv4_verifier *v, struct pl_buf *out)
{
    struct pl_bytes names = v->signature.signed_names;
    bool whole;

    pl_buf_append_bytes(out, pl_http_text(head_of(v), head_of(v)->method_word));
    pl_buf_append_byte(out, '\n');
    pl_buf_append_bytes(out, pl_http_text(head_of(v), head_of(v)->path));
    pl_buf_append_byte(out, '\n');
    whole = append_query(v, out);
    pl_buf_append_byte(out, '\n');
    while (names.len > 0)
        append_field(v, out, pl_sigv4_cut(&names, ';'));
    pl_buf_append_byte(out, '\n');
    pl_buf_append_bytes(out, v->signature.signed_names);
    pl_buf_append_byte(out, '\n');
    append_payload(v, out);
    return whole;
}

/* --- the signature --- */

static void append_string_to_sign(const struct pl_sigv4_signature *s, struct pl_buf *out,
                                  struct pl_bytes canonical)
{
    uint8_t digest[HASH_BYTES];
    char hex[HEX_BYTES];

    hash(canonical, digest);
    write_hex(digest, hex);
    pl_buf_append_bytes(out, pl_str("AWS4-HMAC-SHA256"));
    pl_buf_append_byte(out, '\n');
    pl_buf_append(out, s->time, PL_SIGV4_TIME_LEN);
    for (int i = 1; i < PL_SIGV4_SCOPE_PARTS; i++) {
        pl_buf_append_byte(out, i == 1 ? '\n' : '/');
        pl_buf_append_bytes(out, s->scope[i]);
    }
    pl_buf_append_byte(out, '\n');
    pl_buf_append(out, hex, sizeof hex);
}

/* The scope without the key's id determines the signing key, which changes once a day. */
static struct pl_bytes scope_of(const struct pl_sigv4_signature *s)
{
    size_t before = s->scope[0].len + 1;

    return pl_bytes(s->credential.data + before, s->credential.len - before);
}

static bool is_cached(const struct pl_sigv4 *sigv4, const struct pl_sigv4_signature *s)
{
    return s->key != NULL && sigv4->cached_key == s->key &&
           pl_bytes_equal(scope_of(s), pl_bytes(sigv4->cached_scope, sigv4->cached_scope_len));
}

/* An unknown key id takes the same time as a wrong secret. False: there is no memory. */
static bool make_signing_key(const struct pl_sigv4_signature *s, uint8_t key[HASH_BYTES])
{
    struct hmac_sha256_ctx hmac;
    struct pl_buf first = { 0 };
    bool good;

    pl_buf_append_bytes(&first, pl_str("AWS4"));
    pl_buf_append_bytes(&first, s->key != NULL ? s->key->secret : pl_str("nobody's secret"));
    good = pl_buf_status(&first) == 0;
    if (good) {
        hmac_sha256_set_key(&hmac, first.len, (const uint8_t *)first.data);
        sign(&hmac, s->scope[1], key);
        for (int i = 2; i < PL_SIGV4_SCOPE_PARTS; i++) {
            hmac_sha256_set_key(&hmac, HASH_BYTES, key);
            sign(&hmac, s->scope[i], key);
        }
        explicit_bzero(&hmac, sizeof hmac);
    }
    if (first.data != NULL)
        explicit_bzero(first.data, first.capacity);
    pl_buf_deinit(&first);
    return good;
}

/* Give the signing key to `signer`. Only that of a known key id stays there. */
static bool prepare_signer(struct pl_sigv4_verifier *v)
{
    const struct pl_sigv4_signature *s = &v->signature;
    struct pl_sigv4 *sigv4 = v->sigv4;
    struct pl_bytes scope = scope_of(s);
    uint8_t key[HASH_BYTES];
    bool good;

    if (is_cached(sigv4, s))
        return true;
    sigv4->cached_key = NULL;
    good = make_signing_key(s, key);
    if (good)
        hmac_sha256_set_key(&sigv4->signer, sizeof key, key);
    explicit_bzero(key, sizeof key);
    if (good && s->key != NULL && scope.len <= sizeof sigv4->cached_scope) {
        sigv4->cached_key = s->key;
        memcpy(sigv4->cached_scope, scope.data, scope.len);
        sigv4->cached_scope_len = scope.len;
    }
    return good;
}

static const char mismatch[] =
    "The request signature we calculated does not match the signature you provided. Check your AWS Secret "
    "Access Key and signing method. Consult the service documentation for details.\n\n"
    "The Canonical String for this request should have been\n'";

static bool refuse_signature(struct pl_sigv4_verifier *v, struct pl_bytes canonical, struct pl_bytes to_sign)
{
    pl_buf_clear(v->words);
    pl_buf_append_bytes(v->words, pl_str(mismatch));
    pl_buf_append_bytes(v->words, canonical);
    pl_buf_append_bytes(v->words, pl_str("'\n\nThe String-to-Sign should have been\n'"));
    pl_buf_append_bytes(v->words, to_sign);
    pl_buf_append_bytes(v->words, pl_str("'\n"));
    return pl_sigv4_refuse_in_words(v, "InvalidSignatureException");
}

static bool refuse_for_memory(struct pl_sigv4_verifier *v)
{
    return pl_sigv4_refuse(v, "InternalServerError", pl_error_sentence(PL_ENOMEM));
}

static bool judge_signature(struct pl_sigv4_verifier *v, struct pl_bytes canonical, struct pl_bytes to_sign)
{
    const struct pl_sigv4_signature *s = &v->signature;
    uint8_t digest[HASH_BYTES];
    char hex[HEX_BYTES];
    bool good;

    if (!prepare_signer(v))
        return refuse_for_memory(v);
    sign(&v->sigv4->signer, to_sign, digest);
    write_hex(digest, hex);
    good = s->signature.len == HEX_BYTES && memeql_sec(s->signature.data, hex, HEX_BYTES);
    if (s->key == NULL)
        return pl_sigv4_refuse(v, "UnrecognizedClientException",
                               "The security token included in the request is invalid.");
    return good || refuse_signature(v, canonical, to_sign);
}

static bool check_signature(struct pl_sigv4_verifier *v)
{
    struct pl_buf *canonical = &v->sigv4->canonical, *to_sign = &v->sigv4->to_sign;

    pl_buf_clear(canonical);
    pl_buf_clear(to_sign);
    if (!append_canonical(v, canonical))
        pl_buf_append_byte(canonical, '\n'); /* no request has this form, so no signature matches */
    append_string_to_sign(&v->signature, to_sign, pl_buf_view(canonical));
    if (pl_buf_status(canonical) != 0 || pl_buf_status(to_sign) != 0)
        return refuse_for_memory(v);
    return judge_signature(v, pl_buf_view(canonical), pl_buf_view(to_sign));
}

static bool judge_signed_names(struct pl_sigv4_verifier *v)
{
    if (!is_signed(v, "host"))
        return pl_sigv4_refuse(v, "InvalidSignatureException",
                               "'Host' or ':authority' must be a 'SignedHeader' in the AWS Authorization.");
    if (!v->signature.in_query && !is_signed(v, "x-amz-date") && !is_signed(v, "date"))
        return pl_sigv4_refuse(v, "InvalidSignatureException",
                               "'X-Amz-Date' or 'Date' must be a 'SignedHeader' in the AWS Authorization.");
    return true;
}

static const struct pl_access_key *find_key(const struct pl_sigv4 *sigv4, struct pl_bytes id)
{
    const struct pl_access_key *last = sigv4->cached_key;

    return last != NULL && pl_bytes_equal(last->id, id) ? last : pl_access_key_find(sigv4->keys, id);
}

bool pl_sigv4_verify(struct pl_sigv4 *sigv4, const struct pl_sigv4_request *request, struct pl_buf *words,
                     struct pl_sigv4_refusal *refusal)
{
    struct pl_sigv4_verifier v = { .sigv4 = sigv4, .request = request, .words = words, .refusal = refusal };

    pl_buf_clear(words);
    if (!pl_sigv4_read_form(&v))
        return false;
    if (sigv4->keys == NULL)
        return true;
    if (!pl_sigv4_read_claims(&v))
        return false;
    v.signature.key = find_key(sigv4, v.signature.scope[0]);
    if (!judge_signed_names(&v) || !check_signature(&v)) {
        refusal->key_id = v.signature.scope[0];
        return false;
    }
    sigv4->key = v.signature.key;
    return true;
}

/* --- signing --- */

void pl_sigv4_signer_use(struct pl_sigv4_signer *signer, const struct pl_sigv4_key *key)
{
    signer->key = *key;
    signer->day[0] = '\0';
}

void pl_sigv4_signer_deinit(struct pl_sigv4_signer *signer)
{
    pl_buf_deinit(&signer->text);
    explicit_bzero(signer, sizeof *signer);
}

static bool prepare_day(struct pl_sigv4_signer *signer, const struct pl_sigv4_signature *s)
{
    uint8_t key[HASH_BYTES];

    if (memcmp(signer->day, s->time, sizeof signer->day) == 0)
        return true;
    if (!make_signing_key(s, key))
        return false;
    hmac_sha256_set_key(&signer->hmac, sizeof key, key);
    explicit_bzero(key, sizeof key);
    memcpy(signer->day, s->time, sizeof signer->day);
    return true;
}

/* In their canonical form, which is valid HTTP too. */
static void append_fields(struct pl_buf *out, const char *const fields[][2], size_t count,
                          const char *line_end)
{
    for (size_t i = 0; i < count; i++)
        if (fields[i][1][0] != '\0') {
            pl_buf_append_bytes(out, pl_str(fields[i][0]));
            pl_buf_append_bytes(out, pl_str(fields[i][1]));
            pl_buf_append_bytes(out, pl_str(line_end));
        }
}

static void write_hash(struct pl_bytes bytes, char hex[HEX_BYTES])
{
    uint8_t digest[HASH_BYTES];

    hash(bytes, digest);
    write_hex(digest, hex);
}

static void write_time(int64_t now_ms, char out[PL_SIGV4_TIME_LEN + 1])
{
    time_t now_s = (time_t)(now_ms / 1000);
    struct tm calendar;

    strftime(out, PL_SIGV4_TIME_LEN + 1, "%Y%m%dT%H%M%SZ", gmtime_r(&now_s, &calendar));
}

/* `signer->text` has the canonical request up to its last line. `hex` has the body's hash, and receives the signature. */
static bool sign_text(struct pl_sigv4_signer *signer, const char *service, const char *time,
                      char hex[HEX_BYTES])
{
    struct pl_access_key key = { .secret = pl_str(signer->key.secret) };
    struct pl_sigv4_signature s = { .scope = { [1] = pl_bytes(time, sizeof signer->day),
                                               signer->region,
                                               pl_str(service),
                                               pl_str("aws4_request") },
                                    .key = &key };
    struct pl_buf *text = &signer->text;
    uint8_t digest[HASH_BYTES];
    size_t canonical_len;

    memcpy(s.time, time, sizeof s.time);
    pl_buf_append(text, hex, HEX_BYTES);
    if (text->failed || !prepare_day(signer, &s))
        return false;
    canonical_len = text->len;
    text->len = 0; /* it is hashed before anything is appended */
    append_string_to_sign(&s, text, pl_bytes(text->data, canonical_len));
    sign(&signer->hmac, pl_buf_view(text), digest);
    write_hex(digest, hex);
    return !text->failed;
}

static void append_authorization(const struct pl_sigv4_signer *signer, const char *service, const char *time,
                                 const char *names, const char hex[HEX_BYTES], struct pl_buf *out)
{
    pl_buf_append_format(out,
                         "Authorization: AWS4-HMAC-SHA256 Credential=%s/%.8s/%.*s/%s/aws4_request, "
                         "SignedHeaders=%s, Signature=%.*s\r\n",
                         signer->key.id, time, (int)signer->region.len, signer->region.data, service, names,
                         HEX_BYTES, hex);
}

void pl_sigv4_write_call(struct pl_sigv4_signer *signer, const char *host, const char *target,
                         struct pl_bytes body, int64_t now_ms, struct pl_buf *out)
{
    char time[PL_SIGV4_TIME_LEN + 1] = "", hex[HEX_BYTES];
    const char *const fields[][2] = { { "content-type:", "application/x-amz-json-1.0" },
                                      { "host:", host },
                                      { "x-amz-date:", time },
                                      { "x-amz-security-token:", signer->key.token },
                                      { "x-amz-target:", target } };
    const char *names = signer->key.token[0] != '\0'
                            ? "content-type;host;x-amz-date;x-amz-security-token;x-amz-target"
                            : "content-type;host;x-amz-date;x-amz-target";

    write_time(now_ms, time);
    write_hash(body, hex);
    pl_buf_clear(&signer->text);
    pl_buf_append_bytes(&signer->text, pl_str("POST\n/\n\n"));
    append_fields(&signer->text, fields, sizeof fields / sizeof fields[0], "\n");
    pl_buf_append_format(&signer->text, "\n%s\n", names);
    if (!sign_text(signer, "dynamodb", time, hex)) {
        out->failed = true;
        return;
    }
    pl_buf_append_bytes(out, pl_str("POST / HTTP/1.1\r\n"));
    append_fields(out, fields, sizeof fields / sizeof fields[0], "\r\n");
    append_authorization(signer, "dynamodb", time, names, hex, out);
}

void pl_sigv4_write_s3_fields(struct pl_sigv4_signer *signer, const struct pl_sigv4_s3_request *request,
                              struct pl_buf *out)
{
    char time[PL_SIGV4_TIME_LEN + 1] = "", body_hash[HEX_BYTES + 1] = "", hex[HEX_BYTES];
    bool is_upload = request->content_md5 != NULL;
    const char *const fields[][2] = { { "content-md5:", is_upload ? request->content_md5 : "" },
                                      { "content-type:", is_upload ? "application/octet-stream" : "" },
                                      { "host:", request->host },
                                      { "x-amz-content-sha256:", body_hash },
                                      { "x-amz-date:", time },
                                      { "x-amz-security-token:", signer->key.token },
                                      { "x-amz-server-side-encryption:",
                                        is_upload && request->encryption != NULL ? request->encryption : "" },
                                      { "x-amz-server-side-encryption-aws-kms-key-id:",
                                        is_upload && request->kms_key != NULL ? request->kms_key : "" } };
    const size_t count = sizeof fields / sizeof fields[0], host_row = 2;
    char names[256] = "";

    write_time(request->now_ms, time);
    write_hash(request->body, body_hash);
    for (size_t i = 0, len = 0; i < count; i++)
        if (fields[i][1][0] != '\0')
            len += (size_t)snprintf(names + len, sizeof names - len, "%s%.*s", len > 0 ? ";" : "",
                                    (int)strlen(fields[i][0]) - 1, fields[i][0]);
    memcpy(hex, body_hash, sizeof hex);
    pl_buf_clear(&signer->text);
    pl_buf_append_format(&signer->text, "%s\n%s\n%s\n", request->method, request->path, request->query);
    append_fields(&signer->text, fields, count, "\n");
    pl_buf_append_format(&signer->text, "\n%s\n", names);
    if (!sign_text(signer, "s3", time, hex)) {
        out->failed = true;
        return;
    }
    append_fields(out, fields, host_row, "\r\n");
    append_fields(out, fields + host_row + 1, count - host_row - 1, "\r\n");
    append_authorization(signer, "s3", time, names, hex, out);
}
