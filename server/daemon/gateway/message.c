/* SPDX-License-Identifier: MIT */
#include "daemon/gateway/message.h"

#include "model/call_wait.h"
#include "model/json/json.h"

enum member { ID, CALL, READ, ARGS, SESSION, KEY, SEEN, WAIT, DEADLINE, CANCEL, MEMBER_TOTAL };

static const char *const member_names[MEMBER_TOTAL] = {
    [ID] = "id",   [CALL] = "call", [READ] = "read", [ARGS] = "args",         [SESSION] = "session",
    [KEY] = "key", [SEEN] = "seen", [WAIT] = "wait", [DEADLINE] = "deadline", [CANCEL] = "cancel",
};

/* The largest whole number that JavaScript keeps exactly. */
constexpr uint64_t NUMBER_MAX = (UINT64_C(1) << 53) - 1;

static int take_number(struct pl_json_reader *r, enum member member, uint64_t *out, struct pl_reason *why)
{
    struct pl_bytes digits;
    int rc = pl_json_take_number_text(r, &digits, why);

    *out = 0;
    for (size_t i = 0; rc == 0 && i < digits.len; i++) {
        *out = 10 * *out + (uint64_t)(digits.data[i] - '0');
        if (digits.data[i] < '0' || digits.data[i] > '9' || *out > NUMBER_MAX)
            rc = pl_reason_set(why, PL_ESYNTAX, "%s must be a whole number from 0 to 2^53 - 1",
                               member_names[member]);
    }
    return rc;
}

/* An empty string must not look absent. */
static int take_text(struct pl_json_reader *r, struct pl_bytes *out, struct pl_reason *why)
{
    int rc = pl_json_take_string(r, out, why);

    if (rc == 0 && out->len == 0)
        *out = pl_str("");
    return rc;
}

static int take_arguments(struct pl_json_reader *r, struct pl_bytes *out, struct pl_reason *why)
{
    const char *start = r->at;
    int rc = pl_json_skip(r, why);

    *out = pl_bytes(start, (size_t)(r->at - start));
    return rc;
}

static int take_wait(struct pl_json_reader *r, uint32_t *out_ms, struct pl_reason *why)
{
    uint64_t seconds;
    int rc = take_number(r, WAIT, &seconds, why);

    *out_ms = seconds < PL_WAIT_MS_MAX / 1000 ? (uint32_t)seconds * 1000 : PL_WAIT_MS_MAX;
    return rc;
}

static int take_value(struct pl_json_reader *r, enum member member, struct pl_socket_message *out,
                      struct pl_reason *why)
{
    switch (member) {
    case ID:
    case CANCEL:
        return take_number(r, member, &out->id, why);
    case CALL:
    case READ:
        return take_text(r, &out->call.name, why);
    case ARGS:
        return take_arguments(r, &out->call.args, why);
    case SESSION:
        return take_text(r, &out->session, why);
    case KEY:
        return take_text(r, &out->call.key, why);
    case SEEN:
        return take_text(r, &out->call.seen, why);
    case WAIT:
        return take_wait(r, &out->call.wait_ms, why);
    default:
        return take_number(r, member, &out->call.deadline_ms, why);
    }
}

/* `*taken` has a bit for each member with a value. */
static int take_member(struct pl_json_reader *r, unsigned *taken, struct pl_socket_message *out,
                       struct pl_reason *why)
{
    enum member member = 0;
    struct pl_bytes name;
    int rc = pl_json_take_name(r, &name, why);

    if (rc != 0)
        return rc;
    while (member < MEMBER_TOTAL && !pl_bytes_equal(name, pl_str(member_names[member])))
        member++;
    if (member == MEMBER_TOTAL || (*taken & 1U << member) != 0)
        return pl_reason_set(why, PL_ESYNTAX, "the message has an unknown member, or has one twice");
    if (pl_json_peek(r) == PL_JSON_NULL)
        return pl_json_take_literal(r, why);
    rc = take_value(r, member, out, why);
    *taken |= rc == 0 ? 1U << member : 0;
    return rc;
}

int pl_socket_message_read(struct pl_bytes text, struct pl_arena *arena, struct pl_socket_message *out,
                           struct pl_reason *why)
{
    struct pl_json_reader r;
    unsigned taken = 0, kind;
    bool more;
    int rc;

    *out = (struct pl_socket_message){ .session = pl_str("") };
    pl_json_reader_init(&r, text, arena);
    rc = pl_json_enter_object(&r, &more, why);
    while (rc == 0 && more) {
        rc = take_member(&r, &taken, out, why);
        if (rc == 0)
            rc = pl_json_next(&r, '}', &more, why);
    }
    if (rc == 0)
        rc = pl_json_take_end(&r, why);
    kind = taken & (1U << CALL | 1U << READ | 1U << CANCEL);
    out->has_id = (taken & (1U << ID | 1U << CANCEL)) == 1U << ID;
    out->cancels = taken == 1U << CANCEL;
    out->call.is_live = kind == 1U << READ;
    if (rc != 0 || out->cancels || (out->has_id && (kind == 1U << CALL || kind == 1U << READ)))
        return rc;
    return pl_reason_set(why, PL_ESYNTAX,
                         "a message has either cancel alone, or id with one of call and read");
}
