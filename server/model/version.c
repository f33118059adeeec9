/* SPDX-License-Identifier: MIT */
#include "model/version.h"

enum { EXPIRED = 1, DELETED = 2, HEAD_BYTES = 4 + 8 + 8 };

bool pl_seen_take(struct pl_bytes *seen, struct pl_timestamp *out)
{
    if (seen->len < PL_SEEN_ENTRY_BYTES)
        return false;
    *out = (struct pl_timestamp){ .incarnation = pl_get_le64(seen->data),
                                  .time_us = pl_get_le64(seen->data + 8) };
    *seen = pl_bytes(seen->data + PL_SEEN_ENTRY_BYTES, seen->len - PL_SEEN_ENTRY_BYTES);
    return true;
}

bool pl_version_builds_on(const struct pl_version *version, struct pl_timestamp at)
{
    struct pl_bytes seen = version->seen;
    struct pl_timestamp entry = version->at;

    while (entry.incarnation != at.incarnation)
        if (!pl_seen_take(&seen, &entry))
            return false;
    return entry.time_us >= at.time_us;
}

void pl_version_put(struct pl_buf *out, const struct pl_version *version)
{
    size_t count = version->seen.len / PL_SEEN_ENTRY_BYTES;
    uint8_t head[HEAD_BYTES] = { (version->at.is_expired ? EXPIRED : 0) | (version->is_deleted ? DELETED : 0),
                                 (uint8_t)version->actor, version->cascade_depth,
                                 count < UINT8_MAX ? (uint8_t)count : UINT8_MAX };

    pl_put_le64(head + 4, version->at.time_us);
    pl_put_le64(head + 12, version->at.incarnation);
    pl_buf_append(out, head, sizeof head);
    pl_buf_append_bytes(out, version->seen);
}

static bool is_sorted(struct pl_bytes seen)
{
    struct pl_timestamp entry;

    for (uint64_t previous = 0; pl_seen_take(&seen, &entry); previous = entry.incarnation)
        if (entry.incarnation <= previous)
            return false;
    return true;
}

void pl_version_take(struct pl_fields *in, struct pl_version *out)
{
    const uint8_t *head = (const uint8_t *)pl_fields_take_bytes(in, HEAD_BYTES).data;

    *out = (struct pl_version){ 0 };
    pl_fields_require(in, !in->failed && head[0] <= (EXPIRED | DELETED) && head[0] != EXPIRED &&
                              head[1] <= PL_ACTOR_RAW && head[3] <= PL_SEEN_MAX);
    if (in->failed)
        return;
    out->at =
        (struct pl_timestamp){ pl_get_le64(head + 4), pl_get_le64(head + 12), (head[0] & EXPIRED) != 0 };
    out->is_deleted = (head[0] & DELETED) != 0;
    out->actor = head[1];
    out->cascade_depth = head[2];
    out->seen = pl_fields_take_bytes(in, (size_t)head[3] * PL_SEEN_ENTRY_BYTES);
    pl_fields_require(in, out->at.time_us <= PL_TIME_US_MAX && is_sorted(out->seen));
}

void pl_version_row_put(struct pl_buf *rows, const struct pl_version_row *row)
{
    pl_version_put(rows, &row->version);
    pl_fields_put_sized(rows, row->item.bytes);
}

bool pl_version_row_take(struct pl_fields *in, struct pl_version_row *out)
{
    if (!pl_fields_remain(in))
        return false;
    pl_version_take(in, &out->version);
    pl_fields_require(in, pl_item_check(pl_fields_take_sized(in), &out->item) == 0);
    return !in->failed;
}
