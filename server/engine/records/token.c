/* SPDX-License-Identifier: MIT */
#include "engine/records/token.h"

#include "base/fields.h"
#include "engine/records/change.h"
#include "model/transaction.h"

enum {
    FORMAT = 1,
    POINTER_FORMAT = 2,
    HEAD_BYTES = 2 + 1 + 4 + 8, /* partition, kind, id, and the hash or the time */
    KEY_BYTES_MAX = HEAD_BYTES + PL_TRANSACTION_TOKEN_BYTES_MAX,
    VALUE_BYTES = 1 + 8 + 16,
    POINTER_BYTES = 1 + 8 + 2,
};

struct key {
    uint8_t bytes[KEY_BYTES_MAX];
    size_t len;
};

static struct pl_bytes view_of(const struct key *key)
{
    return pl_bytes(key->bytes, key->len);
}

static void make_key(struct key *key, enum pl_key_kind kind, uint16_t partition, uint64_t order,
                     struct pl_bytes token)
{
    PL_ASSERT(token.len <= PL_TRANSACTION_TOKEN_BYTES_MAX);
    pl_put_be16(key->bytes, partition);
    key->bytes[2] = (uint8_t)kind;
    pl_put_be32(key->bytes + 3, 0);
    pl_put_be64(key->bytes + 7, order);
    if (token.len > 0)
        memcpy(key->bytes + HEAD_BYTES, token.data, token.len);
    key->len = HEAD_BYTES + token.len;
}

static bool is_younger(struct pl_trusted_clock *trust, uint64_t time_ms, uint64_t now_ms, int64_t life_ms)
{
    return now_ms < time_ms || pl_trusted_clock_age_ms(trust, (int64_t)time_ms, (int64_t)now_ms) < life_ms;
}

bool pl_token_is_alive(struct pl_trusted_clock *trust, uint64_t time_ms, uint64_t now_ms)
{
    return is_younger(trust, time_ms, now_ms, PL_TOKEN_LIFE_MS);
}

bool pl_token_record_is_alive(struct pl_trusted_clock *trust, const struct pl_token *record, uint64_t now_ms)
{
    return is_younger(trust, record->time_ms, now_ms,
                      record->is_pointer ? PL_TOKEN_POINTER_LIFE_MS : PL_TOKEN_LIFE_MS);
}

static int decode(struct pl_bytes value, struct pl_token *out)
{
    struct pl_bytes rest;
    struct pl_value result;

    if (value.len == POINTER_BYTES && value.data[0] == POINTER_FORMAT) {
        out->is_pointer = true;
        out->time_ms = pl_get_le64(value.data + 1);
        out->home = pl_get_le16(value.data + 9);
        return 0;
    }
    if (value.len < VALUE_BYTES || value.data[0] != FORMAT)
        return PL_ECORRUPT;
    out->result = rest = pl_bytes(value.data + VALUE_BYTES, value.len - VALUE_BYTES);
    if (rest.len > 0 && (!pl_value_step(&rest, &result) || rest.len > 0))
        return PL_ECORRUPT;
    out->time_ms = pl_get_le64(value.data + 1);
    out->digest.high = pl_get_le64(value.data + 9);
    out->digest.low = pl_get_le64(value.data + 17);
    return 0;
}

struct pl_bytes pl_token_key(struct pl_bytes token, uint16_t partition, struct pl_arena *arena)
{
    struct key key;

    if (token.len > PL_TRANSACTION_TOKEN_BYTES_MAX)
        return pl_bytes(NULL, 0);
    make_key(&key, PL_KIND_TOKEN, partition, pl_key_hash(token), token);
    return pl_arena_copy(arena, view_of(&key));
}

int pl_token_find(const struct pl_write_view *view, struct pl_bytes token, uint16_t partition,
                  struct pl_token *out)
{
    struct pl_bytes value;
    struct key key;
    int rc;

    make_key(&key, PL_KIND_TOKEN, partition, pl_key_hash(token), token);
    rc = pl_write_view_get(view, view_of(&key), &value);
    *out = (struct pl_token){ .known = rc == 0 };
    if (rc == 0)
        rc = decode(value, out);
    return rc == PL_ENOTFOUND ? 0 : rc;
}

void pl_token_set(struct pl_bytes token, uint16_t partition, const struct pl_token *known,
                  const struct pl_digest *digest, uint64_t now_ms, struct pl_buf *change)
{
    static const char age_value[] = { FORMAT };
    size_t begun;
    struct key key;

    if (known->known) {
        make_key(&key, PL_KIND_TOKEN_AGE, partition, known->time_ms, token);
        pl_change_delete(change, view_of(&key));
    }
    make_key(&key, PL_KIND_TOKEN, partition, pl_key_hash(token), token);
    begun = pl_change_begin_put(change, view_of(&key));
    pl_fields_put(change, known->is_pointer ? POINTER_FORMAT : FORMAT, 1);
    pl_fields_put(change, now_ms, 8);
    if (known->is_pointer) {
        pl_fields_put(change, known->home, 2);
    } else {
        pl_fields_put(change, digest->high, 8);
        pl_fields_put(change, digest->low, 8);
        pl_buf_append_bytes(change, known->result);
    }
    pl_change_end_put(change, begun);
    make_key(&key, PL_KIND_TOKEN_AGE, partition, now_ms, token);
    pl_change_put(change, view_of(&key), pl_bytes(age_value, sizeof age_value));
}

/* ---- forgetting ------------------------------------------------------------------------------------- */

/* The token that the key of an age names, if it is one of this partition. */
static bool take_age(struct pl_bytes key, uint16_t partition, uint64_t *time_ms, struct pl_bytes *token)
{
    if (key.len <= HEAD_BYTES || key.len > KEY_BYTES_MAX || pl_get_be16(key.data) != partition ||
        (uint8_t)key.data[2] != PL_KIND_TOKEN_AGE)
        return false;
    *time_ms = pl_get_be64(key.data + 7);
    *token = pl_bytes(key.data + HEAD_BYTES, key.len - HEAD_BYTES);
    return true;
}

/*
 * The snapshot may be older than what is in flight. If the token was used again there, its record has another
 * time, and only the age is removed. A damaged record is treated in the same way: nobody knows when it was
 * used last, and it must not prevent the removal of others.
 */
static int forget(const struct pl_write_view *view, uint16_t partition, uint64_t time_ms,
                  struct pl_bytes token, struct pl_buf *change)
{
    struct pl_token now;
    struct key key;
    int rc = pl_token_find(view, token, partition, &now);

    if (rc != 0 && rc != PL_ECORRUPT)
        return rc;
    make_key(&key, PL_KIND_TOKEN_AGE, partition, time_ms, token);
    pl_change_delete(change, view_of(&key));
    if (rc == PL_ECORRUPT || !now.known || now.time_ms != time_ms)
        return 0;
    make_key(&key, PL_KIND_TOKEN, partition, pl_key_hash(token), token);
    pl_change_delete(change, view_of(&key));
    return 0;
}

/* A pointer lives longer, so it delays the removal of the tokens after it by up to the difference. */
static bool must_stay(const struct pl_write_view *view, uint16_t partition, struct pl_trusted_clock *trust,
                      uint64_t time_ms, struct pl_bytes token, uint64_t now_ms)
{
    struct pl_token record;
    int rc;

    if (pl_token_is_alive(trust, time_ms, now_ms))
        return true;
    rc = pl_token_find(view, token, partition, &record);
    if (rc != 0)
        return rc != PL_ECORRUPT;
    return record.time_ms == time_ms && pl_token_record_is_alive(trust, &record, now_ms);
}

int pl_token_sweep(const struct pl_write_view *view, uint16_t partition, struct pl_trusted_clock *trust,
                   uint64_t now_ms, struct pl_buf *change, uint64_t *oldest_ms)
{
    struct pl_bytes key, value, token;
    struct key first;
    uint64_t time_ms;
    int rc;

    make_key(&first, PL_KIND_TOKEN_AGE, partition, 0, pl_bytes(NULL, 0));
    rc = pl_snapshot_seek_in(view->snapshot, view_of(&first), PL_KEY_KIND_BYTES, &key, &value);
    for (int i = 0; rc == 0 && take_age(key, partition, &time_ms, &token); i++) {
        if (time_ms < *oldest_ms)
            *oldest_ms = time_ms;
        if (i == PL_TOKEN_STEP_RECORDS || must_stay(view, partition, trust, time_ms, token, now_ms))
            break;
        rc = forget(view, partition, time_ms, token, change);
        if (rc == 0)
            rc = pl_snapshot_next(view->snapshot, &key, &value);
    }
    return rc == 0 || rc == PL_ENOTFOUND ? pl_buf_status(change) : rc;
}

int pl_token_forget(const struct pl_write_view *view, uint16_t partition, struct pl_buf *next,
                    struct pl_buf *change)
{
    struct pl_bytes key, value, token;
    struct key first;
    uint64_t time_ms;
    int rc;

    make_key(&first, PL_KIND_TOKEN_AGE, partition, 0, pl_bytes(NULL, 0));
    rc = pl_snapshot_seek_in(view->snapshot, next->len > 0 ? pl_buf_view(next) : view_of(&first),
                             PL_KEY_KIND_BYTES, &key, &value);
    pl_buf_clear(next);
    for (int i = 0; rc == 0 && take_age(key, partition, &time_ms, &token); i++) {
        if (i == PL_TOKEN_STEP_RECORDS) {
            pl_buf_append_bytes(next, key);
            rc = pl_buf_status(next);
            break;
        }
        rc = forget(view, partition, time_ms, token, change);
        if (rc == 0)
            rc = pl_snapshot_next(view->snapshot, &key, &value);
    }
    return rc == 0 || rc == PL_ENOTFOUND ? pl_buf_status(change) : rc;
}

/* ---- checking --------------------------------------------------------------------------------------- */

bool pl_token_is_in(struct pl_bytes key)
{
    return key.len > 2 &&
           ((uint8_t)key.data[2] == PL_KIND_TOKEN || (uint8_t)key.data[2] == PL_KIND_TOKEN_AGE);
}

static bool is_sound(struct pl_bytes key, struct pl_bytes value, struct pl_bytes token,
                     uint32_t partition_count)
{
    uint64_t hash = pl_key_hash(token);
    struct pl_token record = { 0 };

    if (pl_get_be32(key.data + 3) != 0 || pl_get_be16(key.data) >= partition_count)
        return false;
    if ((uint8_t)key.data[2] == PL_KIND_TOKEN_AGE)
        return value.len == 1 && value.data[0] == FORMAT;
    if (pl_get_be64(key.data + 7) != hash || decode(value, &record) != 0)
        return false;
    return !record.is_pointer || (pl_get_be16(key.data) == pl_key_partition(hash, partition_count) &&
                                  record.home < partition_count && record.home != pl_get_be16(key.data));
}

/* The other record of the pair: for a token's record its age, for an age the token's record with the same time. */
static int find_twin(const struct pl_write_view *view, struct pl_bytes key, struct pl_bytes value,
                     struct pl_bytes token)
{
    uint16_t partition = pl_get_be16(key.data);
    struct pl_token record;
    struct key twin;
    int rc;

    if ((uint8_t)key.data[2] == PL_KIND_TOKEN) {
        make_key(&twin, PL_KIND_TOKEN_AGE, partition, pl_get_le64(value.data + 1), token);
        return pl_write_view_get(view, view_of(&twin), &value);
    }
    rc = pl_token_find(view, token, partition, &record);
    if (rc == 0 && (!record.known || record.time_ms != pl_get_be64(key.data + 7)))
        rc = PL_ENOTFOUND;
    return rc;
}

int pl_token_verify(const struct pl_write_view *view, struct pl_bytes key, struct pl_bytes value,
                    uint32_t partition_count, const char **why_not)
{
    struct pl_bytes token = pl_bytes(NULL, 0);
    int rc = PL_ECORRUPT;

    *why_not = NULL;
    if (key.len > HEAD_BYTES && key.len <= KEY_BYTES_MAX) {
        token = pl_bytes(key.data + HEAD_BYTES, key.len - HEAD_BYTES);
        rc = is_sound(key, value, token, partition_count) ? find_twin(view, key, value, token) : PL_ECORRUPT;
    }
    if (rc == PL_ECORRUPT)
        *why_not = "a transaction's token is malformed";
    else if (rc == PL_ENOTFOUND)
        *why_not = "a transaction's token and its age do not agree";
    return rc == PL_ECORRUPT || rc == PL_ENOTFOUND ? 0 : rc;
}
