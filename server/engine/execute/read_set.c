/* SPDX-License-Identifier: MIT */
#include "engine/execute/read_set.h"

#include "engine/records/place.h"
#include "engine/records/rank.h"

#include <stdlib.h>
#include <xxhash.h>

enum kind { ITEM = 1, RANGE, COUNT };
enum { HEAD_BYTES = 1 + 16 + 2 + 2, UNINDEXED_ENTRIES_MAX = 16 };

struct entry {
    enum kind kind;
    struct pl_digest digest;
    struct pl_bytes first, second;
};

void pl_read_set_clear(struct pl_read_set *set)
{
    pl_buf_clear(&set->entries);
    free(set->slots);
    *set = (struct pl_read_set){ .entries = set->entries, .seed = set->seed };
}

void pl_read_set_deinit(struct pl_read_set *set)
{
    pl_read_set_clear(set);
    pl_buf_deinit(&set->entries);
}

static bool take_entry(struct pl_bytes *entries, struct entry *out)
{
    const char *head = entries->data;
    size_t len;

    if (entries->len < HEAD_BYTES)
        return false;
    len = HEAD_BYTES + (size_t)pl_get_le16(head + 17) + pl_get_le16(head + 19);
    if (len > entries->len)
        return false;
    out->kind = (enum kind)head[0];
    out->digest = (struct pl_digest){ pl_get_le64(head + 1), pl_get_le64(head + 9) };
    out->first = pl_bytes(head + HEAD_BYTES, pl_get_le16(head + 17));
    out->second = pl_bytes(out->first.data + out->first.len, pl_get_le16(head + 19));
    *entries = pl_bytes(head + len, entries->len - len);
    return true;
}

bool pl_read_set_take(struct pl_bytes *entries, struct pl_read *out)
{
    struct pl_bytes rest = *entries;
    struct entry entry;

    if (!take_entry(&rest, &entry) || entry.first.len < PL_KEY_PREFIX_BYTES ||
        entry.first.len > PL_KEY_BYTES_MAX + (size_t)(entry.kind == RANGE))
        return false;
    *out = (struct pl_read){ .is_range = entry.kind != ITEM,
                             .place = { entry.first, entry.second },
                             .whole = pl_bytes(entries->data, entries->len - rest.len) };
    *entries = rest;
    return true;
}

/* Items and records contain their key attributes, so the store key need not be hashed. */
static void add_to_digest(struct pl_digest *sum, struct pl_bytes bytes, uint64_t seed)
{
    XXH128_hash_t hash = XXH3_128bits_withSeed(bytes.data, bytes.len, seed);

    sum->high += hash.high64;
    sum->low += hash.low64;
}

static bool digests_equal(struct pl_digest a, struct pl_digest b)
{
    return a.high == b.high && a.low == b.low;
}

static bool is_same_item(struct entry a, struct entry b)
{
    return a.kind == b.kind && digests_equal(a.digest, b.digest) && pl_bytes_equal(a.first, b.first) &&
           pl_bytes_equal(a.second, b.second);
}

/* The slot that has this item's entry, or the empty one where it would go. */
static uint32_t *find_slot(const struct pl_read_set *set, struct entry item)
{
    struct pl_digest hash = item.digest;

    add_to_digest(&hash, item.first, set->seed);
    add_to_digest(&hash, item.second, set->seed);
    for (uint64_t at = hash.low;; at++) {
        uint32_t *slot = &set->slots[at % set->slot_count];
        struct pl_bytes rest;
        struct entry other;

        if (*slot == 0)
            return slot;
        rest = pl_bytes(set->entries.data + *slot - 1, set->entries.len - *slot + 1);
        if (take_entry(&rest, &other) && is_same_item(item, other))
            return slot;
    }
}

/* Put the entries from `offset` on into the hash table. Without memory for that, has_item() is only slower. */
static void index_entries(struct pl_read_set *set, size_t offset)
{
    struct pl_bytes rest;
    struct entry entry;

    if (set->entry_count * 2 > set->slot_count) {
        free(set->slots);
        set->slot_count = set->entry_count * 8;
        set->slots = calloc(set->slot_count, sizeof *set->slots);
        offset = 0;
    }
    rest = pl_bytes(set->entries.data + offset, set->entries.len - offset);
    for (; set->slots != NULL && take_entry(&rest, &entry); offset = set->entries.len - rest.len)
        if (entry.kind == ITEM)
            *find_slot(set, entry) = (uint32_t)offset + 1;
}

static void append_entry(struct pl_read_set *set, struct entry entry)
{
    uint8_t head[HEAD_BYTES] = { (uint8_t)entry.kind };
    size_t offset = set->entries.len;

    pl_put_le64(head + 1, entry.digest.high);
    pl_put_le64(head + 9, entry.digest.low);
    pl_put_le16(head + 17, (uint16_t)entry.first.len);
    pl_put_le16(head + 19, (uint16_t)entry.second.len);
    pl_buf_append(&set->entries, head, sizeof head);
    pl_buf_append_bytes(&set->entries, entry.first);
    pl_buf_append_bytes(&set->entries, entry.second);
    if (++set->entry_count > UNINDEXED_ENTRIES_MAX && pl_buf_status(&set->entries) == 0)
        index_entries(set, offset);
}

static bool has_item(const struct pl_read_set *set, struct entry entry)
{
    struct pl_bytes rest = pl_buf_view(&set->entries);
    struct entry other;

    if (set->slots != NULL)
        return *find_slot(set, entry) != 0;
    while (take_entry(&rest, &other))
        if (is_same_item(entry, other))
            return true;
    return false;
}

static bool is_repeated(struct pl_read_set *set, struct entry entry)
{
    struct pl_bytes entries = pl_buf_view(&set->entries);
    struct entry first;

    if (!has_item(set, entry))
        return false;
    set->repeats_first |= take_entry(&entries, &first) && is_same_item(entry, first);
    return true;
}

void pl_read_set_add_item(struct pl_read_set *set, const struct pl_place *place, const struct pl_item *item)
{
    struct entry entry = { .kind = ITEM, .first = place->key, .second = place->full };

    if (pl_buf_status(&set->entries) != 0)
        return;
    if (item != NULL)
        add_to_digest(&entry.digest, item->bytes, set->seed);
    if (is_repeated(set, entry))
        return;
    append_entry(set, entry);
    set->item_count++;
    set->size_bytes += item != NULL ? item->size_bytes : 0;
}

/* Entries have no sizes, so an item that a query fetches again is counted once, but its bytes twice. */
bool pl_read_set_merge(struct pl_read_set *set, const struct pl_reply_reads *reads)
{
    struct pl_bytes rest = reads->entries;
    size_t len = set->entries.len;
    struct entry entry;

    set->item_count += reads->item_count;
    while (take_entry(&rest, &entry))
        if (entry.kind == ITEM && is_repeated(set, entry))
            set->item_count--;
        else
            append_entry(set, entry);
    if (set->entries.len > len)
        set->size_bytes += reads->size_bytes;
    return rest.len == 0 && reads->entries.len > 0;
}

/* ---- ranges ----------------------------------------------------------------------------------------- */

/* A zero byte after a key makes the smallest key that is greater. */
static void set_bound(struct pl_read_bound *bound, struct pl_bytes key, bool after_key)
{
    memcpy(bound->bytes, key.data, key.len);
    bound->bytes[key.len] = 0;
    bound->len = (uint16_t)(key.len + after_key);
}

static void move_after_prefix(struct pl_read_bound *bound, uint16_t prefix_len)
{
    bound->len = prefix_len;
    while (bound->bytes[bound->len - 1] == UINT8_MAX)
        bound->len--; /* ends at the partition number at the latest */
    bound->bytes[bound->len - 1]++;
}

static struct entry entry_of(const struct pl_read_range *range)
{
    return (struct entry){ RANGE, range->digest, pl_bytes(range->low.bytes, range->low.len),
                           pl_bytes(range->high.bytes, range->high.len) };
}

static bool contains(struct entry range, struct pl_bytes key)
{
    return pl_bytes_compare(key, range.first) >= 0 && pl_bytes_compare(key, range.second) < 0;
}

/* The record under a key that was cut to fit may hold items on both sides of a bound, so it belongs to the range. */
void pl_read_range_begin(struct pl_read_range *range, const struct pl_operation *query,
                         const struct pl_keyspace *space)
{
    const struct pl_plan_walk *walk = &query->plan.walk;
    bool descending = query->asked.walk.descending;
    bool resumes_up = query->asked.walk.has_start_key && !descending;
    struct pl_bytes high = query->asked.walk.has_start_key && descending ? walk->start_tail : walk->high;
    struct pl_key key;
    uint16_t prefix_len;

    *range = (struct pl_read_range){ .set = query->plan.read_set, .descending = descending };
    pl_key_seek(&key, space, query->plan.pk, resumes_up ? walk->start_tail : walk->low, &prefix_len);
    set_bound(&range->low, pl_key_view(&key), resumes_up && key.len < PL_KEY_BYTES_MAX);
    pl_key_seek(&key, space, query->plan.pk, high, &prefix_len);
    set_bound(&range->high, pl_key_view(&key), key.len == PL_KEY_BYTES_MAX);
    if (high.len == 0)
        move_after_prefix(&range->high, prefix_len);
}

void pl_read_range_visit(struct pl_read_range *range, struct pl_bytes key, struct pl_bytes record,
                         bool is_last)
{
    if (!contains(entry_of(range), key))
        return;
    add_to_digest(&range->digest, record, range->set->seed);
    range->record_count++;
    range->set->size_bytes += record.len;
    if (is_last)
        set_bound(range->descending ? &range->low : &range->high, key, !range->descending);
}

void pl_read_range_end(const struct pl_read_range *range)
{
    append_entry(range->set, entry_of(range));
    range->set->item_count += range->record_count > 0 ? range->record_count : 1;
}

void pl_read_set_add_count(struct pl_read_set *set, const struct pl_rank_range *range, uint64_t count)
{
    append_entry(
        set, (struct entry){ COUNT, { .high = range->shared_len, .low = count }, range->low, range->high });
    set->item_count++;
}

/* ---- validation ------------------------------------------------------------------------------------- */

static int digest_item(struct entry entry, uint64_t seed, const struct pl_write_view *view,
                       struct pl_digest *out)
{
    struct pl_place place = { .key = entry.first, .full = entry.second };
    struct pl_item item;
    int rc = pl_place_get(&place, view, &item);

    if (rc == 0)
        add_to_digest(out, item.bytes, seed);
    return rc == PL_ENOTFOUND ? 0 : rc;
}

static int digest_range(struct entry entry, uint64_t seed, const struct pl_write_view *view,
                        struct pl_digest *out)
{
    struct pl_bytes key, record;
    int rc = pl_snapshot_seek_in(view->snapshot, entry.first, PL_KEY_PREFIX_BYTES, &key, &record);

    for (; rc == 0 && contains(entry, key); rc = pl_snapshot_next(view->snapshot, &key, &record))
        add_to_digest(out, record, seed);
    return rc == PL_ENOTFOUND ? 0 : rc;
}

static int digest_entry(struct entry entry, uint64_t seed, const struct pl_write_view *view,
                        struct pl_digest *out)
{
    if (entry.kind != COUNT)
        return entry.kind == ITEM ? digest_item(entry, seed, view, out)
                                  : digest_range(entry, seed, view, out);
    out->high = entry.digest.high;
    return pl_rank_count(view, (struct pl_rank_range){ entry.first, entry.second, entry.digest.high },
                         &out->low);
}

/* `out` gets the bytes that an entry has after its kind. */
static int digest_read(const struct pl_read *read, uint64_t seed, const struct pl_write_view *view,
                       uint8_t out[16])
{
    struct pl_bytes whole = read->whole;
    struct pl_digest now = { 0 };
    struct entry entry;
    int rc = take_entry(&whole, &entry) ? digest_entry(entry, seed, view, &now) : PL_ECORRUPT;

    pl_put_le64(out, now.high);
    pl_put_le64(out + 8, now.low);
    return rc;
}

int pl_read_check(const struct pl_read *read, uint64_t seed, const struct pl_write_view *view)
{
    uint8_t digest[16];
    int rc = digest_read(read, seed, view, digest);

    return rc == 0 && memcmp(digest, read->whole.data + 1, sizeof digest) != 0 ? PL_ECONFLICT : rc;
}

int pl_read_renew(const struct pl_read *read, uint64_t seed, const struct pl_write_view *view,
                  struct pl_buf *out)
{
    size_t offset = out->len;

    pl_buf_append_bytes(out, read->whole);
    return pl_buf_status(out) != 0 ? PL_ENOMEM
                                   : digest_read(read, seed, view, (uint8_t *)out->data + offset + 1);
}

/* Sorted, and without overlaps. */
struct ranges {
    struct entry *all;
    size_t count;
};

static int compare_ranges(const void *a, const void *b)
{
    return pl_bytes_compare(((const struct entry *)a)->first, ((const struct entry *)b)->first);
}

static int compare_key_with_range(const void *key, const void *range)
{
    const struct pl_bytes *bytes = key;
    const struct entry *bounds = range;

    return pl_bytes_compare(*bytes, bounds->first) < 0 ? -1 : pl_bytes_compare(*bytes, bounds->second) >= 0;
}

static bool any_range_contains(void *state, struct pl_bytes key)
{
    const struct ranges *ranges = state;

    return bsearch(&key, ranges->all, ranges->count, sizeof *ranges->all, compare_key_with_range) != NULL;
}

static struct ranges join_ranges(struct entry *all, size_t count)
{
    size_t last = 0;

    qsort(all, count, sizeof *all, compare_ranges);
    for (size_t i = 1; i < count; i++)
        if (pl_bytes_compare(all[i].first, all[last].second) > 0)
            all[++last] = all[i];
        else if (pl_bytes_compare(all[i].second, all[last].second) > 0)
            all[last].second = all[i].second;
    return (struct ranges){ all, last + 1 };
}

/* A walk sees only applied writes. Those in flight are not sorted, so each of them is looked up in the ranges. */
static int check_inflight(struct pl_bytes entries, size_t range_count, const struct pl_inflight *inflight)
{
    struct entry *all = calloc(range_count, sizeof *all);
    struct ranges ranges;
    bool conflicts;

    if (all == NULL)
        return PL_ENOMEM;
    for (size_t i = 0; i < range_count && take_entry(&entries, &all[i]);)
        i += all[i].kind == RANGE;
    ranges = join_ranges(all, range_count);
    conflicts = pl_inflight_any(inflight, any_range_contains, &ranges);
    free(all);
    return conflicts ? PL_ECONFLICT : 0;
}

int pl_read_set_validate(struct pl_bytes entries, uint64_t seed, const struct pl_write_view *view)
{
    struct pl_bytes rest = entries;
    struct entry entry;
    size_t range_count = 0;

    while (take_entry(&rest, &entry)) {
        struct pl_digest now = { 0 };
        int rc = digest_entry(entry, seed, view, &now);

        if (rc != 0)
            return rc;
        if (!digests_equal(now, entry.digest))
            return PL_ECONFLICT;
        range_count += entry.kind == RANGE;
    }
    if (range_count > 0 && pl_inflight_count(view->inflight) > 0)
        return check_inflight(entries, range_count, view->inflight);
    return 0;
}
