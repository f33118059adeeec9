/* SPDX-License-Identifier: MIT */
#include "engine/records/rank.h"

#include "engine/records/change.h"

enum {
    KIND_AT = PL_KEY_KIND_BYTES - 1,
    POSITIVE = 0xC0, /* the first byte of such a number */
};

void pl_rank_key(struct pl_bytes entry, size_t len, struct pl_key *out)
{
    memcpy(out->bytes, entry.data, len);
    out->bytes[KIND_AT] = PL_KIND_RANK;
    out->len = (uint16_t)len;
    out->shortened = false;
}

/* Zero has one byte, and none that ends it. */
size_t pl_rank_digits_end(struct pl_bytes entry, size_t shared_len)
{
    size_t len =
        pl_key_component_length(pl_bytes(entry.data + shared_len, entry.len - shared_len), PL_TYPE_N);

    return len == 0 ? 0 : shared_len + (len > 1 ? len - 1 : len);
}

void pl_rank_append_count(struct pl_buf *record, uint8_t byte, uint32_t count)
{
    if (count == 0)
        return;
    pl_buf_append_byte(record, byte);
    pl_buf_append_varint(record, count);
}

/* Nearly all counts have one or two bytes. */
static inline bool take_count(struct pl_bytes *record, uint8_t *byte, uint32_t *count)
{
    const uint8_t *data = (const uint8_t *)record->data;
    struct pl_bytes rest;

    if (record->len < 2)
        return false;
    *byte = data[0];
    if (data[1] < 0x80) {
        *count = data[1];
        *record = pl_bytes(data + 2, record->len - 2);
        return true;
    }
    if (record->len > 2 && data[2] > 0 && data[2] < 0x80) {
        *count = (data[1] & 0x7Fu) | (uint32_t)data[2] << 7;
        *record = pl_bytes(data + 3, record->len - 3);
        return true;
    }
    rest = pl_bytes(data + 1, record->len - 1);
    if (!pl_bytes_take_varint(&rest, count))
        return false;
    *record = rest;
    return true;
}

/* A record that does not exist is empty. */
static int get_record(const struct pl_write_view *view, const struct pl_key *key, struct pl_bytes *out)
{
    int rc = pl_write_view_get(view, pl_key_view(key), out);

    if (rc == PL_ENOTFOUND)
        *out = pl_str("");
    return rc == PL_ENOTFOUND ? 0 : rc;
}

/* ---- counting --------------------------------------------------------------------------------------- */

/* The entries of one record, by how their next byte compares with a given one. */
struct sums {
    uint64_t less, equal, all;
};

static int add_counts(struct pl_bytes record, uint8_t wanted, struct sums *out)
{
    struct sums sums = { 0 };
    uint32_t count;
    uint8_t byte;

    while (take_count(&record, &byte, &count)) {
        if (byte < wanted)
            sums.less += count;
        else if (byte == wanted)
            sums.equal += count;
        sums.all += count;
    }
    *out = sums;
    return record.len == 0 ? 0 : PL_ECORRUPT;
}

static int add_up(const struct pl_write_view *view, struct pl_bytes bound, size_t len, struct sums *out)
{
    uint8_t wanted = len < bound.len ? (uint8_t)bound.data[len] : 0;
    struct pl_bytes record;
    struct pl_key key;
    int rc;

    pl_rank_key(bound, len, &key);
    rc = get_record(view, &key, &record);
    if (rc != 0)
        return rc;
    return add_counts(record, wanted, out);
}

/* A positive number ends with the byte 00, and so comes before all that have more digits. A negative one comes after them. */
static int count_below(const struct pl_write_view *view, struct pl_bytes bound, size_t shared_len,
                       uint64_t *out)
{
    struct sums sums = { 0 };

    *out = 0;
    for (size_t len = shared_len; len < bound.len && (len == shared_len || sums.equal > 0); len++) {
        uint64_t with_prefix = sums.equal;
        int rc = add_up(view, bound, len, &sums);

        if (rc != 0)
            return rc;
        *out += sums.less;
        if ((uint8_t)bound.data[shared_len] == POSITIVE && bound.data[len] != 0 && with_prefix > sums.all)
            *out += with_prefix - sums.all;
    }
    return 0;
}

int pl_rank_count(const struct pl_write_view *view, struct pl_rank_range range, uint64_t *out)
{
    struct pl_bytes shared = pl_bytes(range.low.data, range.shared_len);
    struct sums end = { 0 };
    uint64_t start;
    int rc;

    if (range.shared_len <= PL_KEY_HEAD_BYTES || range.shared_len > range.low.len ||
        range.low.len > PL_KEY_BYTES_MAX || range.high.len > PL_KEY_BYTES_MAX)
        return PL_ECORRUPT;
    rc = count_below(view, range.low, shared.len, &start);
    if (rc == 0)
        rc = pl_bytes_has_prefix(range.high, shared) ? count_below(view, range.high, shared.len, &end.all)
                                                     : add_up(view, shared, shared.len, &end);
    if (rc == 0)
        *out = end.all > start ? end.all - start : 0;
    return rc;
}

int pl_rank_count_equal(const struct pl_write_view *view, struct pl_bytes entry, size_t shared_len,
                        uint64_t *out)
{
    size_t end = pl_rank_digits_end(entry, shared_len);
    struct sums parent, longer;
    int rc = end == 0 ? PL_ECORRUPT : add_up(view, entry, end - 1, &parent);

    if (rc == 0)
        rc = add_up(view, entry, end, &longer);
    if (rc == 0)
        *out = parent.equal - longer.all;
    return rc;
}

/* ---- changing --------------------------------------------------------------------------------------- */

struct edit {
    uint8_t byte;
    int64_t count;
};

/* `edits` are for different bytes, in rising order. Counts that are too low, as after damage, stop at 0 and fail no write. */
static int edit_record(struct pl_bytes record, const struct edit *edits, size_t edit_count,
                       struct pl_buf *out)
{
    const char *copied = record.data;

    pl_buf_clear(out);
    for (const struct edit *edit = edits; edit < edits + edit_count; edit++) {
        struct pl_bytes next = record;
        int64_t sum = edit->count;
        uint32_t count;
        uint8_t byte;
        bool has_next;

        while ((has_next = take_count(&next, &byte, &count)) && byte < edit->byte)
            record = next;
        if (!has_next && record.len > 0)
            return PL_ECORRUPT;
        pl_buf_append(out, copied, (size_t)(record.data - copied));
        if (has_next && byte == edit->byte) {
            sum += count;
            record = next;
        }
        pl_rank_append_count(out, edit->byte, sum > 0 ? (uint32_t)sum : 0);
        copied = record.data;
    }
    pl_buf_append_bytes(out, record);
    return pl_buf_status(out);
}

static int change_record(const struct pl_write_view *view, const struct pl_key *key, const struct edit *edits,
                         size_t edit_count, struct pl_buf *scratch, struct pl_buf *change)
{
    struct pl_bytes record;
    int rc = get_record(view, key, &record);

    if (rc == 0)
        rc = edit_record(record, edits, edit_count, scratch);
    if (rc != 0)
        return rc;
    if (scratch->len == 0)
        pl_change_delete(change, pl_key_view(key));
    else
        pl_change_put(change, pl_key_view(key), pl_buf_view(scratch));
    return 0;
}

/* The edits that the deltas from `first` to `last` make to the record for `len` bytes, which is the same for them. */
static size_t gather_edits(const struct pl_rank_delta *first, const struct pl_rank_delta *last, size_t len,
                           struct edit out[2])
{
    struct edit a = { (uint8_t)first->entry.data[len], first->count },
                b = { (uint8_t)last->entry.data[len], last->count };

    if (first == last || a.byte == b.byte) {
        out[0] = (struct edit){ a.byte, first == last ? a.count : a.count + b.count };
        return out[0].count != 0;
    }
    out[0] = a.byte < b.byte ? a : b;
    out[1] = a.byte < b.byte ? b : a;
    return 2;
}

int pl_rank_change(const struct pl_write_view *view, const struct pl_rank_delta deltas[2], size_t shared_len,
                   struct pl_buf *scratch, struct pl_buf *change)
{
    size_t ends[2] = { 0 }, common_end = shared_len; /* both have the records for fewer bytes than that */
    int rc = 0;

    for (int i = 0; i < 2; i++)
        if (deltas[i].count != 0 && (ends[i] = pl_rank_digits_end(deltas[i].entry, shared_len)) == 0)
            return PL_ECORRUPT;
    while (common_end < ends[0] && common_end < ends[1] &&
           (common_end == shared_len ||
            deltas[0].entry.data[common_end - 1] == deltas[1].entry.data[common_end - 1]))
        common_end++;
    for (int i = 0; i < 2; i++) {
        for (size_t len = i == 0 ? shared_len : common_end; len < ends[i] && rc == 0; len++) {
            struct edit edits[2];
            size_t edit_count =
                gather_edits(&deltas[i], len < common_end ? &deltas[1] : &deltas[i], len, edits);
            struct pl_key key;

            pl_rank_key(deltas[i].entry, len, &key);
            rc = edit_count == 0 ? 0 : change_record(view, &key, edits, edit_count, scratch, change);
        }
    }
    return rc;
}
