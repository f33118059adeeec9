/* SPDX-License-Identifier: MIT */
#include "storage/store/piece_cursor.h"

#include "base/prefetch.h"
#include "storage/store/page_cache.h"
#include "storage/store/store_internal.h"

enum {
    READ_AHEAD_AFTER_BYTES = 48 << 10, /* a shorter walk was loaded before, if it was cold (store_probe.c) */
    READ_AHEAD_BYTES_MAX = 1 << 20,
    LONG_BLOCK_BYTES = 16 << 10,
    SCRUB_BLOCKS = 64,
};

/* ---- the index ---- */

struct pl_piece_search pl_piece_search_begin(const struct pl_piece *piece, struct pl_bytes key)
{
    return (struct pl_piece_search){ piece, key, pl_piece_hint_of(key), 0, piece->facts.block_count };
}

static bool is_tail_above(const struct pl_piece *piece, const uint8_t *entry, struct pl_bytes key)
{
    uint32_t from = pl_get_le32(entry + PL_PIECE_ENTRY_BYTES - 4);
    uint32_t to = pl_get_le32(entry + 2 * PL_PIECE_ENTRY_BYTES - 4);

    if (from >= to || to > piece->tails.len)
        return false;
    return key.len <= PL_PIECE_HINT_BYTES ||
           pl_bytes_compare(pl_bytes(piece->tails.data + from, to - from),
                            pl_bytes(key.data + PL_PIECE_HINT_BYTES, key.len - PL_PIECE_HINT_BYTES)) > 0;
}

static inline void halve(struct pl_piece_search *s)
{
    uint32_t half = s->count / 2;
    const uint8_t *entry = pl_piece_entry(s->piece, s->block + half);
    uint64_t high = pl_get_le64(entry), low = pl_get_le64(entry + 8);
    bool is_above = (high > s->hint.high) | ((high == s->hint.high) & (low > s->hint.low));

    if (low == s->hint.low && high == s->hint.high)
        is_above = is_tail_above(s->piece, entry, s->key);
    s->block += is_above ? 0 : half;
    s->count -= half;
}

bool pl_piece_search_step(struct pl_piece_search *search)
{
    if (search->count <= 1)
        return false;
    halve(search);
    __builtin_prefetch(pl_piece_entry(search->piece, search->block + search->count / 2));
    return true;
}

uint32_t pl_piece_find_block(const struct pl_piece *piece, struct pl_bytes key)
{
    struct pl_piece_search search = pl_piece_search_begin(piece, key);

    while (search.count > 1)
        halve(&search);
    return search.block;
}

static uint64_t span_of_block(const struct pl_piece *piece, uint32_t block)
{
    return pl_get_le64(pl_piece_entry(piece, block)) >> 8;
}

struct census {
    const struct pl_piece *piece;
    const struct pl_discards *discards;
    uint64_t bytes;
};

static int count_discarded(void *arg)
{
    struct census *census = arg;
    const struct pl_piece *piece = census->piece;
    char room[PL_SPAN_BYTES + 1];

    for (uint32_t block = 0, end; block < piece->facts.block_count; block = end) {
        uint64_t span = span_of_block(piece, block), next = pl_discards_next(census->discards, span);

        if (next == PL_SPAN_NONE)
            break;
        end = pl_piece_find_block(piece, pl_span_start(next + (next == span), room));
        end = (end > block ? end : block) + 1;
        if (next == span)
            census->bytes += pl_piece_blocks(piece, block, end).len;
    }
    return 0;
}

uint64_t pl_piece_count_discarded(const struct pl_piece *piece, const struct pl_discards *discards)
{
    struct census census = { piece, discards };

    (void)pl_guard_run(count_discarded, &census);
    return census.bytes;
}

/* ---- within a block ---- */

static const char *end_of(struct pl_bytes bytes)
{
    return bytes.data + bytes.len;
}

static int read_record(struct pl_piece_cursor *cursor, const char *at)
{
    size_t left = (size_t)(end_of(cursor->records) - at), key_len, value_len;
    struct pl_run_record *record = &cursor->record;

    if (left < PL_PIECE_RECORD_HEAD_BYTES)
        return PL_ECORRUPT;
    key_len = pl_get_le16(at);
    record->is_tombstone = pl_get_le32(at + 2) == PL_PIECE_TOMBSTONE;
    value_len = record->is_tombstone ? 0 : pl_get_le32(at + 2);
    if (key_len + value_len > left - PL_PIECE_RECORD_HEAD_BYTES)
        return PL_ECORRUPT;
    record->key = pl_bytes(at + PL_PIECE_RECORD_HEAD_BYTES, key_len);
    record->value = pl_bytes(end_of(record->key), value_len);
    return 0;
}

/* Records have no links backwards, but a block has few. */
static int read_record_before(struct pl_piece_cursor *cursor, const char *end)
{
    int rc = read_record(cursor, cursor->records.data);

    while (rc == 0 && end_of(cursor->record.value) < end)
        rc = read_record(cursor, end_of(cursor->record.value));
    return rc;
}

/* ---- from block to block ---- */

static bool is_filter_intact_for(const struct pl_piece *piece, uint32_t block)
{
    uint64_t count = piece->filter.block_count,
             end = (block + SCRUB_BLOCKS) * count / piece->facts.block_count;

    return pl_filter_is_intact(&piece->filter, (uint32_t)(block * count / piece->facts.block_count),
                               (uint32_t)(end < count ? end : count));
}

/* Come to the block's first record, or with `by` -1 to its last one. */
static int enter_block(struct pl_piece_cursor *cursor, uint32_t block, int by)
{
    int rc = cursor->probe == NULL ? 0 : pl_page_probe_block(cursor, block);

    if (rc == 0)
        rc = pl_piece_read_block(cursor->piece, block, &cursor->records);
    if (rc == 0 && cursor->scrubs && block % SCRUB_BLOCKS == 0 && !is_filter_intact_for(cursor->piece, block))
        rc = PL_ECORRUPT;
    if (rc != 0)
        return rc;
    cursor->block = block;
    return by > 0 ? read_record(cursor, cursor->records.data)
                  : read_record_before(cursor, end_of(cursor->records));
}

/* Up to `count` blocks in the direction of the walk, from `block` on. */
static struct pl_bytes blocks_from(const struct pl_piece *piece, uint32_t block, uint32_t count, int by)
{
    uint32_t left = by > 0 ? piece->facts.block_count - block : block + 1;

    count = count < left ? count : left;
    return by > 0 ? pl_piece_blocks(piece, block, block + count)
                  : pl_piece_blocks(piece, block + 1 - count, block + 1);
}

/* The longer a walk lasts, the further it reads ahead. It asks for more when half of that is left. */
static void read_ahead(struct pl_piece_cursor *cursor, uint32_t block, int by)
{
    struct pl_bytes bytes = pl_piece_blocks(cursor->piece, block, block + 1);
    size_t offset = (size_t)(bytes.data - (const char *)cursor->piece->map);
    size_t left = by > 0 ? cursor->piece->facts.data_bytes - offset : offset + bytes.len;
    size_t walked = cursor->walked_bytes + bytes.len, done = cursor->ahead_bytes, wanted = 0;

    if (cursor->probe != NULL && !cursor->probe->may_wait)
        return;
    walked = walked < READ_AHEAD_BYTES_MAX ? walked : READ_AHEAD_BYTES_MAX;
    if (walked >= READ_AHEAD_AFTER_BYTES && done < bytes.len + walked)
        wanted = bytes.len + 2 * walked < left ? bytes.len + 2 * walked : left;
    else if (bytes.len >= LONG_BLOCK_BYTES)
        wanted = bytes.len;
    if (wanted > done) {
        pl_page_cache_request(pl_bytes(by > 0 ? bytes.data + done : end_of(bytes) - wanted, wanted - done));
        done = wanted;
    }
    cursor->walked_bytes = (uint32_t)walked;
    cursor->ahead_bytes = (uint32_t)(done > bytes.len ? done - bytes.len : 0);
}

/* A move to another block, which runs under a guard. */
struct move {
    struct pl_piece_cursor *cursor;
    uint32_t block; /* after a failure, the one that could not be read */
    int by;
    const struct pl_bytes *at_least; /* of a seek */
};

static int walk_to_block(void *arg)
{
    const struct move *move = arg;
    struct pl_piece_cursor *cursor = move->cursor;
    int by = move->by;
    struct pl_bytes near = blocks_from(cursor->piece, move->block, 2, by);

    read_ahead(cursor, move->block, by);
    if (near.len <= 2 * PL_PIECE_BLOCK_BYTES)
        pl_prefetch(by > 0 ? near.data + near.len / 2 : near.data, near.len / 2);
    return enter_block(cursor, move->block, by);
}

int pl_piece_seek_block(struct pl_piece_cursor *cursor, uint32_t block)
{
    return pl_guard_run(walk_to_block, &(struct move){ cursor, block, 1 });
}

/* ---- damage among discarded records ---- */

static bool is_readable(const struct pl_piece *piece, uint32_t block)
{
    return pl_piece_seek_block(&(struct pl_piece_cursor){ .piece = piece }, block) == 0;
}

/* True if the index and the unverified block agree that it has just one record, and that is of this span. */
static bool is_one_record_of(const struct pl_piece *piece, uint32_t block, uint64_t span)
{
    struct pl_piece_cursor cursor = { .records = pl_piece_blocks(piece, block, block + 1) };

    return cursor.records.len > PL_PIECE_BLOCK_BYTES && span_of_block(piece, block) == span &&
           read_record(&cursor, cursor.records.data + PL_PIECE_CHECKSUM_BYTES) == 0 &&
           end_of(cursor.record.value) == end_of(cursor.records) && pl_span_of(cursor.record.key) == span;
}

/*
 * Go on after the damaged blocks, if they begin and end in one discarded span. The index says where they begin. That entry can be
 * trusted, because it also ends the block before them, which is intact.
 */
static int pass_damage(void *arg)
{
    const struct move *move = arg;
    struct pl_piece_cursor *cursor = move->cursor;
    const struct pl_piece *piece = cursor->piece;
    uint32_t first = move->block + 1, end = first;
    char room[PL_SPAN_BYTES + 1];
    uint64_t span;
    int rc;

    while (first > 0 && !is_readable(piece, first - 1))
        first--;
    span = span_of_block(piece, first);
    if (first == end || !pl_discards_have(cursor->discards, span) ||
        (first > 0 && move->at_least != NULL &&
         pl_bytes_compare(*move->at_least, pl_span_start(span, room)) < 0))
        return PL_ECORRUPT;
    while (end < piece->facts.block_count && !is_readable(piece, end))
        end++;
    rc = end < piece->facts.block_count ? enter_block(cursor, end, 1) : PL_ENOTFOUND;
    if (pl_span_of(rc == 0 ? cursor->record.key : pl_piece_last_key(piece)) == span ||
        is_one_record_of(piece, end - 1, span))
        return rc;
    return PL_ECORRUPT;
}

static int run_move(int (*body)(void *arg), struct move *move)
{
    int rc = pl_guard_run(body, move);

    return rc == PL_ECORRUPT && move->cursor->discards != NULL ? pl_guard_run(pass_damage, move) : rc;
}

/* ---- steps and seeks ---- */

static int walk_to(struct pl_piece_cursor *cursor, uint32_t block, int by)
{
    return run_move(walk_to_block, &(struct move){ cursor, block, by });
}

int pl_piece_enter(struct pl_piece_cursor *cursor, const struct pl_piece *piece, int by)
{
    cursor->piece = piece;
    cursor->ahead_bytes = 0;
    return walk_to(cursor, by > 0 ? 0 : piece->facts.block_count - 1, by);
}

/* After PL_ENOTFOUND the cursor stays where it was. */
int pl_piece_step(struct pl_piece_cursor *cursor, int by)
{
    const char *start = cursor->record.key.data - PL_PIECE_RECORD_HEAD_BYTES;
    uint32_t block = cursor->block + (uint32_t)by; /* there is none below 0, which is a large number here */

    if (by > 0 && end_of(cursor->record.value) < end_of(cursor->records))
        return read_record(cursor, end_of(cursor->record.value));
    if (by < 0 && start > cursor->records.data)
        return read_record_before(cursor, start);
    return block < cursor->piece->facts.block_count ? walk_to(cursor, block, by) : PL_ENOTFOUND;
}

/* The search goes on from a verified record that is not above the key, or from the first of all. So it can skip none. */
static int find_start(void *arg)
{
    struct move *move = arg;
    struct pl_piece_cursor *cursor = move->cursor;
    int rc;

    move->block = pl_piece_find_block(cursor->piece, *move->at_least);
    if (cursor->is_walk)
        read_ahead(cursor, move->block, 1);
    rc = enter_block(cursor, move->block, 1);
    while (rc == 0 && move->block > 0 && pl_run_compare(cursor->record.key, *move->at_least) > 0)
        rc = enter_block(cursor, --move->block, 1);
    return rc;
}

int pl_piece_seek(struct pl_piece_cursor *cursor, const struct pl_piece *piece, struct pl_bytes at_least)
{
    int rc;

    cursor->piece = piece;
    cursor->walked_bytes = cursor->ahead_bytes = 0;
    rc = run_move(find_start, &(struct move){ cursor, 0, 1, &at_least });
    while (rc == 0 && pl_run_compare(cursor->record.key, at_least) < 0)
        rc = pl_piece_step(cursor, 1);
    return rc;
}

int pl_piece_seek_before(struct pl_piece_cursor *cursor, const struct pl_piece *piece, struct pl_bytes below)
{
    int rc = pl_piece_seek(cursor, piece, below);

    cursor->ahead_bytes = 0; /* those lie in the other direction */
    if (rc == PL_ENOTFOUND)
        return 0;
    return rc != 0 ? rc : pl_piece_step(cursor, -1);
}
