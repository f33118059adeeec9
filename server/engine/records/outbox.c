/* SPDX-License-Identifier: MIT */
#include "engine/records/outbox.h"

#include "engine/records/change.h"

enum { OTHER_AT = 7, NUMBER_AT = 9, INBOX_KEY_BYTES = NUMBER_AT, ID_AT = 3, HEAD_BYTES = 3 * 8 };
enum { CHANGES_CLAIM = 2 }; /* no item field begins with this byte */

static void begin_key(uint8_t *key, enum pl_key_kind kind, uint16_t partition, uint16_t other)
{
    pl_put_be16(key, partition);
    key[2] = (uint8_t)kind;
    pl_put_be32(key + ID_AT, 0);
    pl_put_be16(key + OTHER_AT, other);
}

struct pl_bytes pl_outbox_key(uint8_t key[PL_OUTBOX_KEY_BYTES], struct pl_outbox_pair pair, uint64_t number)
{
    begin_key(key, PL_KIND_OUTBOX, pair.source, pair.target);
    pl_put_be64(key + NUMBER_AT, number);
    return pl_bytes(key, PL_OUTBOX_KEY_BYTES);
}

/* ---- heads -------------------------------------------------------------------------------------------- */

bool pl_outbox_read_head_key(struct pl_bytes key, struct pl_outbox_pair *out)
{
    if (key.len != PL_OUTBOX_KEY_BYTES || key.data[2] != PL_KIND_OUTBOX ||
        pl_get_be64(key.data + NUMBER_AT) != 0)
        return false;
    *out = (struct pl_outbox_pair){ pl_get_be16(key.data), pl_get_be16(key.data + OTHER_AT) };
    return true;
}

int pl_outbox_read_head(struct pl_bytes value, struct pl_outbox_head *out)
{
    struct pl_fields in = { .rest = value };

    out->drawn = pl_fields_take_u64(&in);
    out->removed = pl_fields_take(&in, 8, out->drawn);
    out->bytes = pl_fields_take_u64(&in);
    out->record = in.rest;
    pl_fields_require(&in, out->record.len == 0 || out->drawn == out->removed + 1);
    return in.failed ? PL_ECORRUPT : 0;
}

int pl_outbox_get_head(const struct pl_write_view *view, struct pl_outbox_pair pair,
                       struct pl_outbox_head *out)
{
    uint8_t key[PL_OUTBOX_KEY_BYTES];
    struct pl_bytes value;
    int rc = pl_write_view_get(view, pl_outbox_key(key, pair, 0), &value);

    *out = (struct pl_outbox_head){ 0 };
    if (rc != 0)
        return rc == PL_ENOTFOUND ? 0 : rc;
    return pl_outbox_read_head(value, out);
}

void pl_outbox_put_head(struct pl_buf *change, struct pl_outbox_pair pair, const struct pl_outbox_head *head)
{
    uint8_t key[PL_OUTBOX_KEY_BYTES];
    size_t begun = pl_change_begin_put(change, pl_outbox_key(key, pair, 0));

    pl_fields_put(change, head->drawn, 8);
    pl_fields_put(change, head->removed, 8);
    pl_fields_put(change, head->bytes, 8);
    pl_buf_append(change, head->record.data, head->record.len);
    pl_change_end_put(change, begun);
}

/* A direct write must not overtake what is queued. */
int pl_outbox_is_needed(const struct pl_outbox_routes *routes, const struct pl_write_view *view,
                        struct pl_outbox_pair pair)
{
    struct pl_outbox_head head;
    int rc;

    if (routes->epochs[pair.target] == 0)
        return 1;
    if (routes->queued_bytes != NULL && routes->queued_bytes[pair.target] == 0)
        return 0;
    rc = pl_outbox_get_head(view, pair, &head);
    return rc != 0 ? rc : head.drawn > head.removed;
}

/* ---- records ------------------------------------------------------------------------------------------ */

bool pl_outbox_holds_record(struct pl_bytes key, struct pl_bytes value)
{
    struct pl_outbox_pair pair;

    return key.data[2] == PL_KIND_OUTBOX && (!pl_outbox_read_head_key(key, &pair) || value.len > HEAD_BYTES);
}

/* The head comes first, because a record can move from there to its own key while another thread reads. */
int pl_outbox_get_record(const struct pl_write_view *view, struct pl_outbox_pair pair, uint64_t number,
                         struct pl_bytes *out)
{
    uint8_t key[PL_OUTBOX_KEY_BYTES];
    struct pl_outbox_head head;
    int rc = pl_outbox_get_head(view, pair, &head);

    if (rc != 0)
        return rc;
    if (number <= head.removed || number > head.drawn)
        return PL_ENOTFOUND;
    if (head.record.len == 0)
        return pl_write_view_get(view, pl_outbox_key(key, pair, number), out);
    *out = head.record;
    return 0;
}

static struct pl_outbox_head emptied(const struct pl_outbox_head *head)
{
    return (struct pl_outbox_head){ .drawn = head->drawn, .removed = head->drawn };
}

int pl_outbox_remove(const struct pl_write_view *view, struct pl_outbox_pair pair, uint64_t last,
                     struct pl_buf *change)
{
    struct pl_outbox_head head;
    int rc = pl_outbox_get_head(view, pair, &head);

    if (rc != 0 || last <= head.removed)
        return rc;
    if (head.record.len > 0)
        head = emptied(&head);
    while (head.removed < last) {
        uint8_t bytes[PL_OUTBOX_KEY_BYTES];
        struct pl_bytes key = pl_outbox_key(bytes, pair, ++head.removed), record;

        rc = pl_write_view_get(view, key, &record);
        if (rc != 0)
            return rc == PL_ENOTFOUND ? PL_ECORRUPT : rc;
        head.bytes -= record.len;
        pl_change_delete(change, key);
    }
    pl_outbox_put_head(change, pair, &head);
    return pl_buf_status(change);
}

/* ---- entries ------------------------------------------------------------------------------------------ */

void pl_outbox_put_entry(struct pl_buf *entries, const struct pl_place *place, const struct pl_item *item,
                         bool changes_claim)
{
    pl_fields_put_sized(entries, place->key);
    pl_fields_put_sized(entries, place->full);
    if (changes_claim)
        pl_fields_put(entries, CHANGES_CLAIM, 1);
    pl_item_field_put(entries, item);
}

bool pl_outbox_take_entry(struct pl_fields *in, struct pl_outbox_entry *out)
{
    if (!pl_fields_remain(in))
        return false;
    out->place.key = pl_fields_take_sized(in);
    out->place.full = pl_fields_take_sized(in);
    out->changes_claim = pl_fields_remain(in) && in->rest.data[0] == CHANGES_CLAIM;
    (void)pl_fields_take_bytes(in, out->changes_claim);
    out->has_item = pl_item_field_take(in, &out->item);
    pl_fields_require(in, out->place.key.len > PL_KEY_PREFIX_BYTES && out->place.key.len <= PL_KEY_BYTES_MAX);
    return !in->failed;
}

static uint16_t target_of(const struct pl_outbox_entry *entry)
{
    return pl_get_be16(entry->place.key.data);
}

bool pl_outbox_is_full(const struct pl_outbox_routes *routes, struct pl_bytes entries)
{
    struct pl_fields in = { .rest = entries };
    struct pl_outbox_entry entry;

    while (pl_outbox_take_entry(&in, &entry))
        if (routes->queued_bytes[target_of(&entry)] >= PL_OUTBOX_BYTES_MAX)
            return true;
    return false;
}

/* The lowest target above `after` that an entry has, or UINT32_MAX. */
static uint32_t next_target(struct pl_bytes entries, int32_t after)
{
    struct pl_fields in = { .rest = entries };
    struct pl_outbox_entry entry;
    uint32_t next = UINT32_MAX;

    while (pl_outbox_take_entry(&in, &entry))
        if (target_of(&entry) > after && target_of(&entry) < next)
            next = target_of(&entry);
    return next;
}

static void write_record(uint32_t table_id, struct pl_bytes entries, uint16_t target, struct pl_buf *out)
{
    struct pl_fields in = { .rest = entries };
    struct pl_outbox_entry entry;

    pl_buf_clear(out);
    pl_fields_put(out, table_id, 4);
    for (const char *at = in.rest.data; pl_outbox_take_entry(&in, &entry); at = in.rest.data)
        if (target_of(&entry) == target)
            pl_buf_append(out, at, (size_t)(in.rest.data - at));
}

static int push_record(const struct pl_outbox_routes *routes, const struct pl_write_view *view,
                       struct pl_outbox_pair pair, struct pl_bytes record, struct pl_buf *change)
{
    bool may_use_head = routes->acknowledged != NULL;
    uint8_t key[PL_OUTBOX_KEY_BYTES];
    struct pl_outbox_head head;
    int rc = pl_outbox_get_head(view, pair, &head);

    if (rc != 0)
        return rc;
    if (head.record.len > 0 && may_use_head && routes->acknowledged(routes->state, pair) >= head.drawn)
        head = emptied(&head);
    if (head.record.len > 0)
        pl_change_put(change, pl_outbox_key(key, pair, head.drawn), head.record);
    head.record = may_use_head && head.drawn == head.removed ? record : pl_str("");
    head.drawn++;
    head.bytes += record.len;
    if (head.record.len == 0)
        pl_change_put(change, pl_outbox_key(key, pair, head.drawn), record);
    pl_outbox_put_head(change, pair, &head);
    return pl_buf_status(change);
}

int pl_outbox_push(const struct pl_outbox_routes *routes, const struct pl_write_view *view, uint16_t source,
                   uint32_t table_id, struct pl_bytes entries, struct pl_buf *change)
{
    struct pl_buf record = { 0 };
    int rc = 0;

    for (uint32_t target = next_target(entries, -1); target != UINT32_MAX && rc == 0;
         target = next_target(entries, (int32_t)target)) {
        struct pl_outbox_pair pair = { source, (uint16_t)target };

        write_record(table_id, entries, pair.target, &record);
        rc = pl_buf_status(&record);
        if (rc == 0)
            rc = push_record(routes, view, pair, pl_buf_view(&record), change);
    }
    pl_buf_deinit(&record);
    return rc;
}

/* ---- the inbox ---------------------------------------------------------------------------------------- */

int pl_inbox_get(const struct pl_write_view *view, struct pl_outbox_pair pair, uint64_t *out)
{
    uint8_t key[INBOX_KEY_BYTES];
    struct pl_fields in = { 0 };
    int rc;

    begin_key(key, PL_KIND_INBOX, pair.target, pair.source);
    rc = pl_write_view_get(view, pl_bytes(key, sizeof key), &in.rest);
    *out = rc == 0 ? pl_fields_take_u64(&in) : 0;
    if (in.failed)
        return PL_ECORRUPT;
    return rc == PL_ENOTFOUND ? 0 : rc;
}

void pl_inbox_put(struct pl_buf *change, struct pl_outbox_pair pair, uint64_t number)
{
    uint8_t key[INBOX_KEY_BYTES], value[8];

    begin_key(key, PL_KIND_INBOX, pair.target, pair.source);
    pl_put_le64(value, number);
    pl_change_put(change, pl_bytes(key, sizeof key), pl_bytes(value, sizeof value));
}
