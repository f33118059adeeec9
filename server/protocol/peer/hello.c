/* SPDX-License-Identifier: MIT */
#include "protocol/peer/hello.h"

/* Never used again, like the numbers of frames. */
enum tag {
    TAG_USE = 1,
    TAG_CLUSTER = 2,
    TAG_DIRECTORY = 3,
    TAG_RUN = 4,
    TAG_NODE = 5,
    TAG_RELEASE = 6,
    TAG_NAME = 7,
    TAG_ZONE = 8,
    TAG_ADDRESS = 9,
    TAG_PEER_ADDRESS = 10,
    TAG_WALL = 11,
    TAG_PARTITIONS = 12,
    TAG_NAMED = 13,
    TAG_START_ENTRY = 14,
    TAG_FEATURES = 15,
    TAG_CALLEE = 16,
    TAG_EXPECTS = 17,
    TAG_RING_VERSION = 18,
    TAG_KEYS = 19,
    TAG_UPPER_FEATURES = 20,
    TAG_LAST = TAG_UPPER_FEATURES,
};

enum {
    HEAD_BYTES = 8,
    FIELD_HEAD_BYTES = 3,
    REQUIRED = 1 << TAG_USE | 1 << TAG_DIRECTORY | 1 << TAG_RUN,
};

static const char magic[4] = { 'P', 'R', 'L', 'N' };

/* --- writing --- */

static void add(struct pl_buf *out, enum tag tag, const void *bytes, size_t len)
{
    char head[FIELD_HEAD_BYTES] = { (char)tag };

    pl_put_le16(head + 1, (uint16_t)len);
    pl_buf_append(out, head, sizeof head);
    pl_buf_append(out, bytes, len);
}

static void add_number(struct pl_buf *out, enum tag tag, uint64_t number, size_t len)
{
    char bytes[8];

    pl_put_le64(bytes, number);
    add(out, tag, bytes, len);
}

void pl_hello_encode(const struct pl_hello *hello, struct pl_buf *out)
{
    char head[HEAD_BYTES];

    memcpy(head, magic, sizeof magic);
    pl_put_le16(head + 4, PL_PROTOCOL_LOWEST);
    pl_put_le16(head + 6, PL_PROTOCOL_HIGHEST);
    pl_buf_append(out, head, sizeof head);
    add_number(out, TAG_USE, hello->use, 1);
    add(out, TAG_CLUSTER, hello->cluster, sizeof hello->cluster);
    add(out, TAG_DIRECTORY, hello->directory, sizeof hello->directory);
    add_number(out, TAG_RUN, hello->run, 8);
    add_number(out, TAG_NODE, hello->node, 2);
    add(out, TAG_RELEASE, hello->release, strlen(hello->release));
    add(out, TAG_NAME, hello->name, strlen(hello->name));
    add(out, TAG_ZONE, hello->zone, strlen(hello->zone));
    add(out, TAG_ADDRESS, hello->address, strlen(hello->address));
    add(out, TAG_PEER_ADDRESS, hello->peer_address, strlen(hello->peer_address));
    add_number(out, TAG_WALL, (uint64_t)hello->wall_ms, 8);
    add_number(out, TAG_PARTITIONS, hello->partitions, 4);
    add_number(out, TAG_NAMED, hello->named, 1);
    add_number(out, TAG_START_ENTRY, hello->start_entry, 8);
    add_number(out, TAG_FEATURES, pl_features_lower_half(hello->features), 4);
    add(out, TAG_CALLEE, hello->callee, strlen(hello->callee));
    add_number(out, TAG_EXPECTS, hello->expects, 1);
    add_number(out, TAG_RING_VERSION, hello->ring_version, 8);
    if (hello->keys != PL_HELLO_KEYS_UNKNOWN)
        add_number(out, TAG_KEYS, hello->keys, 1);
    if (pl_features_upper_half(hello->features) != 0)
        add_number(out, TAG_UPPER_FEATURES, pl_features_upper_half(hello->features), 4);
}

/* --- reading --- */

static int broken(struct pl_reason *why, const char *what)
{
    return pl_reason_set(why, PL_ESYNTAX, "its HELLO cannot be read: %s", what);
}

/* These texts are logged and shown in tables, so they are one line each. */
static bool get_text(struct pl_bytes bytes, char *to, size_t room)
{
    if (bytes.len >= room || !pl_bytes_is_utf8(bytes))
        return false;
    for (size_t i = 0; i < bytes.len; i++)
        if ((uint8_t)bytes.data[i] < ' ' || bytes.data[i] == 0x7F)
            return false;
    if (bytes.len > 0)
        memcpy(to, bytes.data, bytes.len);
    to[bytes.len] = '\0';
    return true;
}

static bool get_number(struct pl_bytes bytes, size_t len, uint64_t *to)
{
    char all[8] = { 0 };

    if (bytes.len != len)
        return false;
    memcpy(all, bytes.data, len);
    *to = pl_get_le64(all);
    return true;
}

static bool get_id(struct pl_bytes bytes, uint8_t to[PL_HELLO_ID_BYTES])
{
    if (bytes.len != PL_HELLO_ID_BYTES)
        return false;
    memcpy(to, bytes.data, PL_HELLO_ID_BYTES);
    return true;
}

static bool get_field(struct pl_hello *hello, uint8_t tag, struct pl_bytes bytes)
{
    uint64_t number = 0;
    bool sound;

    switch ((enum tag)tag) {
    case TAG_USE:
        sound = get_number(bytes, 1, &number) && number < PL_LINK_USES;
        hello->use = sound ? (enum pl_link_use)number : PL_LINK_CONSENSUS;
        return sound;
    case TAG_CLUSTER:
        return get_id(bytes, hello->cluster);
    case TAG_DIRECTORY:
        return get_id(bytes, hello->directory);
    case TAG_RUN:
        return get_number(bytes, 8, &hello->run);
    case TAG_START_ENTRY:
        return get_number(bytes, 8, &hello->start_entry);
    case TAG_RING_VERSION:
        return get_number(bytes, 8, &hello->ring_version);
    case TAG_NODE:
        sound = get_number(bytes, 2, &number);
        hello->node = (uint16_t)number;
        return sound;
    case TAG_RELEASE:
        return get_text(bytes, hello->release, sizeof hello->release);
    case TAG_NAME:
        return get_text(bytes, hello->name, sizeof hello->name);
    case TAG_ZONE:
        return get_text(bytes, hello->zone, sizeof hello->zone);
    case TAG_ADDRESS:
        return get_text(bytes, hello->address, sizeof hello->address);
    case TAG_PEER_ADDRESS:
        return get_text(bytes, hello->peer_address, sizeof hello->peer_address);
    case TAG_WALL:
        sound = get_number(bytes, 8, &number);
        hello->wall_ms = (int64_t)number;
        return sound;
    case TAG_PARTITIONS:
        sound = get_number(bytes, 4, &number);
        hello->partitions = (uint32_t)number;
        return sound;
    case TAG_FEATURES:
        sound = get_number(bytes, 4, &number);
        hello->features |= pl_features_join((uint32_t)number, 0);
        return sound;
    case TAG_UPPER_FEATURES:
        sound = get_number(bytes, 4, &number);
        hello->features |= pl_features_join(0, (uint32_t)number);
        return sound;
    case TAG_CALLEE:
        return get_text(bytes, hello->callee, sizeof hello->callee);
    case TAG_KEYS:
        sound = get_number(bytes, 1, &number);
        hello->keys = (uint8_t)number;
        return sound;
    case TAG_EXPECTS:
        sound = get_number(bytes, 1, &number);
        hello->expects = (uint8_t)number;
        return sound;
    case TAG_NAMED:
        sound = get_number(bytes, 1, &number) && number <= 1;
        hello->named = number == 1;
        return sound;
    }
    return true;
}

static int get_fields(struct pl_bytes rest, struct pl_hello *hello, struct pl_reason *why)
{
    uint32_t seen = 0;

    while (rest.len > 0) {
        uint8_t tag = (uint8_t)rest.data[0];
        size_t len = rest.len < FIELD_HEAD_BYTES ? 0 : pl_get_le16(rest.data + 1);

        if (rest.len < FIELD_HEAD_BYTES + len)
            return broken(why, "it is cut short");
        if (!get_field(hello, tag, pl_bytes(rest.data + FIELD_HEAD_BYTES, len)))
            return pl_reason_set(why, PL_ESYNTAX, "its HELLO cannot be read: field %u is not valid", tag);
        if (tag <= TAG_LAST)
            seen |= UINT32_C(1) << tag;
        rest = pl_bytes(rest.data + FIELD_HEAD_BYTES + len, rest.len - FIELD_HEAD_BYTES - len);
    }
    return (seen & REQUIRED) == REQUIRED ? 0 : broken(why, "it does not say who that is");
}

static int check_protocols(const struct pl_hello *hello, struct pl_reason *why)
{
    if (hello->protocol_lowest > hello->protocol_highest)
        return broken(why, "its lowest protocol is above its highest");
    if (hello->protocol_highest < PL_PROTOCOL_LOWEST)
        return pl_reason_set(
            why, PL_EFORMAT,
            "it speaks the protocols %u to %u, and this node %d to %d: upgrade the other node",
            hello->protocol_lowest, hello->protocol_highest, PL_PROTOCOL_LOWEST, PL_PROTOCOL_HIGHEST);
    if (hello->protocol_lowest > PL_PROTOCOL_HIGHEST)
        return pl_reason_set(
            why, PL_EFORMAT, "it speaks the protocols %u to %u, and this node %d to %d: upgrade this node",
            hello->protocol_lowest, hello->protocol_highest, PL_PROTOCOL_LOWEST, PL_PROTOCOL_HIGHEST);
    return 0;
}

int pl_hello_decode(struct pl_bytes payload, struct pl_hello *out, struct pl_reason *why)
{
    struct pl_hello hello = { 0 };
    int rc;

    if (payload.len < HEAD_BYTES || memcmp(payload.data, magic, sizeof magic) != 0)
        return broken(why, "it does not begin like one");
    hello.protocol_lowest = pl_get_le16(payload.data + 4);
    hello.protocol_highest = pl_get_le16(payload.data + 6);
    rc = check_protocols(&hello, why);
    if (rc == 0)
        rc = get_fields(pl_bytes(payload.data + HEAD_BYTES, payload.len - HEAD_BYTES), &hello, why);
    if (rc == 0)
        *out = hello;
    return rc;
}

void pl_refusal_decode(struct pl_bytes payload, struct pl_reason *out)
{
    struct pl_bytes text = pl_bytes_shortened(payload, PL_REFUSAL_BYTES_MAX);

    if (text.len == 0 || !pl_bytes_is_utf8(text) || memchr(text.data, '\0', text.len) != NULL)
        text = pl_str("it gives no reason");
    pl_reason_set(out, 0, "%.*s", (int)text.len, text.data);
}
