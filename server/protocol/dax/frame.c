/* SPDX-License-Identifier: MIT */
#include "protocol/dax/frame.h"

#include "protocol/dax/token.h"

#define UNTIL_BREAK UINT32_MAX

static const struct {
    int32_t number;
    uint32_t argument_count;
    const char *target;
} methods[] = {
#define METHOD(name, number, argument_count, call) { number, argument_count, "DynamoDB_20120810." call },
    PL_DAX_METHOD_MAP(METHOD)
#undef METHOD
};

struct pl_bytes pl_dax_target(enum pl_dax_method method)
{
    return pl_str(methods[method].target);
}

static void begin(struct pl_dax_framer *framer, enum pl_dax_method method, size_t head_len,
                  uint32_t value_count)
{
    framer->method = method;
    framer->at = framer->arguments_at = head_len;
    framer->missing[0] = value_count;
}

static int read_greeting(struct pl_dax_framer *framer, struct pl_bytes in, struct pl_reason *why)
{
    const struct pl_bytes magic = pl_str("\x67J7yne5G");

    if (pl_bytes_has_prefix(in, magic))
        begin(framer, PL_DAX_GREETING, magic.len, 4);
    else if (!pl_bytes_has_prefix(magic, in))
        return pl_reason_set(why, PL_ESYNTAX, "this port speaks the DAX protocol: connect with a DAX client");
    return 0;
}

static bool is_integer(const struct pl_cbor_token *token, int32_t value)
{
    return value >= 0 ? token->type == PL_CBOR_UNSIGNED && token->number == (uint64_t)value
                      : token->type == PL_CBOR_NEGATIVE && token->number == (uint64_t)(-1 - value);
}

static int read_method(struct pl_dax_framer *framer, struct pl_bytes in, struct pl_reason *why)
{
    enum { SERVICE = 1, INTEGER_BYTES_MAX = 9 };
    struct pl_cbor_token token;
    size_t len;

    if (in.len == 0)
        return 0;
    if (in.data[0] != SERVICE)
        return pl_reason_set(why, PL_ESYNTAX, "a DAX request begins with the number 1");
    len = pl_cbor_read(pl_bytes(in.data + 1, in.len - 1), &token);
    if (len >= in.len && len <= INTEGER_BYTES_MAX)
        return 0;
    for (size_t i = 0; i < sizeof methods / sizeof methods[0]; i++) {
        if (is_integer(&token, methods[i].number)) {
            begin(framer, (enum pl_dax_method)i, 1 + len, methods[i].argument_count);
            return 0;
        }
    }
    return pl_reason_set(why, PL_EUNKNOWN, "there is no such DAX method: use DynamoDB's API for other calls");
}

static int refuse_size(size_t bytes_max, struct pl_reason *why)
{
    return pl_reason_set(why, PL_EINVALID, "the request is longer than %zu bytes", bytes_max);
}

/* A tag is counted with the value that follows it. */
static int count_token(struct pl_dax_framer *framer, const struct pl_cbor_token *token, size_t bytes_max,
                       struct pl_reason *why)
{
    uint32_t *missing = &framer->missing[framer->depth];
    bool has_count = token->type == PL_CBOR_ARRAY || token->type == PL_CBOR_MAP;

    if (token->type == PL_CBOR_BAD || (token->type == PL_CBOR_BREAK && *missing != UNTIL_BREAK))
        return pl_reason_set(why, PL_ESYNTAX, "the request is not valid CBOR");
    if (token->type == PL_CBOR_BREAK)
        *missing = 0;
    else if (token->type != PL_CBOR_TAG && *missing != UNTIL_BREAK)
        --*missing;
    if (has_count || token->is_indefinite) {
        if (framer->depth == PL_DAX_DEPTH_MAX)
            return pl_reason_set(why, PL_ESYNTAX, "the request is nested deeper than %d levels",
                                 PL_DAX_DEPTH_MAX);
        if (token->number > bytes_max)
            return refuse_size(bytes_max, why);
        framer->missing[++framer->depth] =
            token->is_indefinite ? UNTIL_BREAK
                                 : (uint32_t)token->number * (token->type == PL_CBOR_MAP ? 2 : 1);
    }
    while (framer->depth > 0 && framer->missing[framer->depth] == 0)
        framer->depth--;
    return 0;
}

int pl_dax_frame_find(struct pl_dax_framer *framer, struct pl_bytes in, size_t bytes_max,
                      struct pl_dax_frame *out, struct pl_reason *why)
{
    int rc = 0;

    out->len = 0;
    if (framer->arguments_at == 0)
        rc = framer->is_greeted ? read_method(framer, in, why) : read_greeting(framer, in, why);
    if (rc != 0 || framer->arguments_at == 0)
        return rc;
    while (framer->depth > 0 || framer->missing[0] > 0) {
        struct pl_cbor_token token;
        size_t len = pl_cbor_read(pl_bytes(in.data + framer->at, in.len - framer->at), &token);

        if (len > bytes_max || framer->at + len > bytes_max)
            return refuse_size(bytes_max, why);
        if (len > in.len - framer->at)
            return 0;
        rc = count_token(framer, &token, bytes_max, why);
        if (rc != 0)
            return rc;
        framer->at += len;
    }
    *out = (struct pl_dax_frame){
        .len = framer->at,
        .method = framer->method,
        .arguments = pl_bytes(in.data + framer->arguments_at, framer->at - framer->arguments_at),
    };
    framer->is_greeted = true;
    framer->at = framer->arguments_at = 0;
    return 0;
}
