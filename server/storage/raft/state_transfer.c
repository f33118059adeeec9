/* SPDX-License-Identifier: MIT */
#include "storage/raft/state_transfer.h"

enum {
    REQUEST_BYTES = 8,
    ANSWER_BYTES = 32,
    RECORD_BYTES = 6,
    LAST_BIT = 1,
    IDLE_BIT = 2,
    PAGE_BYTES_MAX = 8 << 20,
    CHECKPOINT_BYTES_MIN = 2 << 20,
    CHECKPOINT_BYTES_MAX = 32 << 20,
    CHECKPOINT_DIVISOR = 16,
    DELETES_MAX = 20000, /* for one page: they take memory, and time */
};

/* ---- messages --------------------------------------------------------------------------------------- */

void pl_state_transfer_write_request(struct pl_buf *out, const struct pl_state_transfer_request *request)
{
    uint8_t head[REQUEST_BYTES] = { (uint8_t)request->kind, request->asks_if_idle };

    pl_put_le32(head + 4, request->bytes);
    pl_buf_append(out, head, sizeof head);
    pl_buf_append_bytes(out, request->after);
}

bool pl_state_transfer_read_request(struct pl_bytes bytes, struct pl_state_transfer_request *out)
{
    if (bytes.len < REQUEST_BYTES || bytes.len > REQUEST_BYTES + PL_STORE_KEY_MAX ||
        (bytes.data[0] != PL_STATE_TRANSFER_HEADS && bytes.data[0] != PL_STATE_TRANSFER_PAGE))
        return false;
    *out = (struct pl_state_transfer_request){ .kind = (enum pl_state_transfer_kind)bytes.data[0],
                                               .asks_if_idle = bytes.data[1] != 0,
                                               .bytes = pl_get_le32(bytes.data + 4),
                                               .after = pl_bytes(bytes.data + REQUEST_BYTES,
                                                                 bytes.len - REQUEST_BYTES) };
    return true;
}

void pl_state_transfer_write_answer(struct pl_buf *out, const struct pl_state_transfer_answer *answer)
{
    uint8_t head[ANSWER_BYTES] = { (uint8_t)answer->kind, answer->last };

    pl_put_le16(head + 2, (uint16_t)answer->front.len);
    pl_put_le32(head + 4, answer->partition_count);
    pl_put_le64(head + 8, answer->term);
    pl_put_le64(head + 16, answer->index);
    pl_put_le64(head + 24, answer->kind == PL_STATE_TRANSFER_PAGE ? answer->oldest : answer->index_term);
    pl_buf_append(out, head, sizeof head);
    pl_buf_append_bytes(out, answer->front);
}

bool pl_state_transfer_read_answer(struct pl_bytes bytes, struct pl_state_transfer_answer *out)
{
    const char *data = bytes.data;
    size_t front;

    if (bytes.len < ANSWER_BYTES || (data[0] != PL_STATE_TRANSFER_HEADS && data[0] != PL_STATE_TRANSFER_PAGE))
        return false;
    front = pl_get_le16(data + 2);
    if (bytes.len - ANSWER_BYTES < front)
        return false;
    *out = (struct pl_state_transfer_answer){
        .kind = (enum pl_state_transfer_kind)data[0],
        .last = (data[1] & LAST_BIT) != 0,
        .is_idle = (data[1] & IDLE_BIT) != 0,
        .partition_count = pl_get_le32(data + 4),
        .term = pl_get_le64(data + 8),
        .index = pl_get_le64(data + 16),
        .index_term = data[0] == PL_STATE_TRANSFER_HEADS ? pl_get_le64(data + 24) : 0,
        .oldest = data[0] == PL_STATE_TRANSFER_PAGE ? pl_get_le64(data + 24) : 0,
        .front = pl_bytes(data + ANSWER_BYTES, front),
        .records = pl_bytes(data + ANSWER_BYTES + front, bytes.len - ANSWER_BYTES - front),
    };
    return true;
}

void pl_state_transfer_mark_idle(struct pl_buf *answer, struct pl_bytes request)
{
    struct pl_state_transfer_request asked;

    if (answer->len >= ANSWER_BYTES && pl_state_transfer_read_request(request, &asked) && asked.asks_if_idle)
        answer->data[1] |= IDLE_BIT;
}

void pl_state_transfer_add_record(struct pl_buf *out, struct pl_bytes key, struct pl_bytes value)
{
    uint8_t head[RECORD_BYTES];

    pl_put_le16(head, (uint16_t)key.len);
    pl_put_le32(head + 2, (uint32_t)value.len);
    pl_buf_append(out, head, sizeof head);
    pl_buf_append_bytes(out, key);
    pl_buf_append_bytes(out, value);
}

int pl_state_transfer_take_record(struct pl_bytes *records, struct pl_bytes *key, struct pl_bytes *value)
{
    size_t key_len, value_len;

    if (records->len == 0)
        return 0;
    if (records->len < RECORD_BYTES)
        return PL_ECORRUPT;
    key_len = pl_get_le16(records->data);
    value_len = pl_get_le32(records->data + 2);
    if (key_len == 0 || key_len > PL_STORE_KEY_MAX || records->len - RECORD_BYTES < key_len ||
        records->len - RECORD_BYTES - key_len < value_len)
        return PL_ECORRUPT;
    *key = pl_bytes(records->data + RECORD_BYTES, key_len);
    *value = pl_bytes(key->data + key_len, value_len);
    records->data = value->data + value_len;
    records->len -= RECORD_BYTES + key_len + value_len;
    return 1;
}

/* ---- reading a page --------------------------------------------------------------------------------- */

static int seek_after(struct pl_snapshot *snapshot, struct pl_bytes after, struct pl_bytes *key,
                      struct pl_bytes *value)
{
    int rc = pl_snapshot_renew(snapshot);

    if (rc == 0)
        rc = pl_snapshot_seek(snapshot, after, key, value);
    return rc == 0 && pl_bytes_equal(*key, after) ? pl_snapshot_next(snapshot, key, value) : rc;
}

/* At least one record, however large, or it would never end. */
static int add_records(struct pl_snapshot *snapshot, const struct pl_state_transfer_request *request,
                       pl_state_transfer_own_fn is_own, struct pl_buf *out)
{
    size_t begin = out->len, most = request->bytes < PAGE_BYTES_MAX ? request->bytes : PAGE_BYTES_MAX;
    struct pl_bytes key, value;
    int rc = seek_after(snapshot, request->after, &key, &value);

    while (rc == 0 && (out->len == begin || out->len - begin < most)) {
        if (!is_own(key))
            pl_state_transfer_add_record(out, key, value);
        rc = pl_buf_status(out);
        if (rc == 0)
            rc = pl_snapshot_next(snapshot, &key, &value);
    }
    return rc;
}

int pl_state_transfer_read_page(struct pl_snapshot *snapshot, const struct pl_state_transfer_request *request,
                                uint64_t oldest, pl_state_transfer_own_fn is_own, struct pl_buf *out)
{
    struct pl_state_transfer_answer answer = { .kind = PL_STATE_TRANSFER_PAGE,
                                               .oldest = oldest,
                                               .front = request->after };
    size_t begin = out->len;
    int rc;

    pl_state_transfer_write_answer(out, &answer);
    rc = pl_buf_status(out);
    if (rc == 0)
        rc = add_records(snapshot, request, is_own, out);
    pl_snapshot_reset(snapshot);
    if (rc != PL_ENOTFOUND)
        return rc;
    out->data[begin + 1] = 1; /* it is the last page */
    return 0;
}

void pl_state_transfer_stamp(struct pl_buf *answer, uint32_t partition_count, uint64_t term, uint64_t index)
{
    PL_ASSERT(answer->len >= ANSWER_BYTES);
    pl_put_le32(answer->data + 4, partition_count);
    pl_put_le64(answer->data + 8, term);
    pl_put_le64(answer->data + 16, index);
}

/* ---- putting it into a state ------------------------------------------------------------------------ */

/* What is there already, and stands beside the page's records: one walk over both. */
struct merge {
    struct pl_state *state;
    struct pl_snapshot *snapshot;
    pl_state_transfer_own_fn is_own;
    struct pl_bytes key, value; /* the next that is there */
    int there;                  /* 0: there is one; PL_ENOTFOUND: no more */
    struct pl_bytes last;       /* up to here all is as in the page */
    uint32_t deletes;
};

/* Delete what stands before `end`; NULL: everything. PL_ELIMIT: that is too much for once. */
static int delete_before(struct merge *merge, const struct pl_bytes *end)
{
    while (merge->there == 0 && (end == NULL || pl_bytes_compare(merge->key, *end) < 0)) {
        int rc = 0;

        if (!merge->is_own(merge->key)) {
            if (merge->deletes++ == DELETES_MAX)
                return PL_ELIMIT;
            rc = pl_state_set(merge->state, merge->key, pl_bytes(NULL, 0), true);
        }
        if (rc != 0)
            return rc;
        pl_snapshot_release_step(merge->snapshot);
        merge->last = merge->key;
        merge->there = pl_snapshot_next(merge->snapshot, &merge->key, &merge->value);
    }
    return merge->there == PL_ENOTFOUND ? 0 : merge->there;
}

static int put_record(struct merge *merge, struct pl_bytes key, struct pl_bytes value)
{
    int rc = delete_before(merge, &key);

    if (rc == 0)
        rc = pl_state_set(merge->state, key, value, false);
    if (rc != 0)
        return rc;
    pl_snapshot_release_step(merge->snapshot);
    merge->last = key;
    if (merge->there == 0 && pl_bytes_equal(merge->key, key))
        merge->there = pl_snapshot_next(merge->snapshot, &merge->key, &merge->value);
    return 0;
}

bool pl_state_transfer_is_page(const struct pl_state_transfer *copy,
                               const struct pl_state_transfer_answer *page, pl_state_transfer_own_fn is_own)
{
    struct pl_bytes records = page->records, before = pl_buf_view(&copy->after), key, value;
    int rc;

    while ((rc = pl_state_transfer_take_record(&records, &key, &value)) == 1) {
        if (pl_bytes_compare(before, key) >= 0 || is_own(key))
            return false;
        before = key;
    }
    return rc == 0 && (page->records.len > 0 || page->last);
}

static int put_records(struct merge *merge, const struct pl_state_transfer_answer *page)
{
    struct pl_bytes records = page->records, key, value;
    int rc = 0;

    while (rc == 0 && pl_state_transfer_take_record(&records, &key, &value) == 1)
        rc = put_record(merge, key, value);
    return rc == 0 && page->last ? delete_before(merge, NULL) : rc;
}

static int remember(struct pl_state_transfer *copy, struct pl_bytes last)
{
    struct pl_buf after = { 0 };

    pl_buf_append_bytes(&after, last);
    if (pl_buf_status(&after) != 0)
        return PL_ENOMEM;
    pl_buf_deinit(&copy->after);
    copy->after = after;
    return 0;
}

size_t pl_state_transfer_checkpoint_bytes(const struct pl_state_transfer *copy)
{
    uint64_t bytes = copy->taken_bytes / CHECKPOINT_DIVISOR;

    if (copy->has_pages || bytes > CHECKPOINT_BYTES_MAX)
        return CHECKPOINT_BYTES_MAX;
    return bytes < CHECKPOINT_BYTES_MIN ? CHECKPOINT_BYTES_MIN : (size_t)bytes;
}

int pl_state_transfer_put_page(struct pl_state_transfer *copy, struct pl_state *state,
                               struct pl_snapshot *snapshot, const struct pl_state_transfer_answer *page,
                               pl_state_transfer_own_fn is_own)
{
    struct merge merge = { .state = state, .snapshot = snapshot, .is_own = is_own };
    bool whole;
    int rc;

    copy->taken_bytes += page->records.len;
    if (page->index > copy->whole_at)
        copy->whole_at = page->index;
    merge.last = pl_buf_view(&copy->after);
    merge.there = seek_after(snapshot, merge.last, &merge.key, &merge.value);
    rc = merge.there == PL_ENOTFOUND ? 0 : merge.there;
    if (rc == 0)
        rc = put_records(&merge, page);
    whole = rc == 0;
    if (rc == 0 || rc == PL_ELIMIT)
        rc = remember(copy, merge.last);
    if (rc == 0)
        copy->has_pages = whole && page->last;
    pl_snapshot_reset(snapshot);
    return rc;
}
