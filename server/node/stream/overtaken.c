/* SPDX-License-Identifier: MIT */
#include "node/stream/overtaken.h"

#include "node/stream/trigger_internal.h"

#include <stdlib.h>

enum { LETTERS_MAX = 16384, PIECE_RECORDS = 4096 };

struct item {
    uint64_t hash;
    uint64_t
        handled; /* the sequence number of its last record that the trigger has handled; 0: none was found */
};

/* One call of pl_letter_is_overtaken(). */
struct check {
    struct pl_letter_search *search;
    struct pl_trigger_context *context;
    const struct pl_trigger_source *source;
    const struct pl_dead_letter *letter;
    struct pl_fresh_letter fresh;
    uint8_t slot; /* of the letter's record */
};

void pl_letter_search_deinit(struct pl_letter_search *search)
{
    pl_buf_deinit(&search->items);
}

static int compare_items(const void *a, const void *b)
{
    uint64_t left = ((const struct item *)a)->hash, right = ((const struct item *)b)->hash;

    return (left > right) - (left < right);
}

/* If several letters have the same item, this always gives the same one of its entries. NULL: it has no letter. */
static struct item *find_item(const struct pl_letter_search *search, uint64_t hash)
{
    return bsearch(&(struct item){ .hash = hash }, search->items.data,
                   search->items.len / sizeof(struct item), sizeof(struct item), compare_items);
}

/* Begin a search for the items of the checked letter, and of those after it in its partition. */
static int gather_items(const struct check *c, uint32_t parallel)
{
    struct pl_letter_search *search = c->search;
    struct pl_dead_letter letter = *c->letter;
    struct pl_fresh_letter fresh;
    int rc = 0;

    pl_buf_clear(&search->items);
    search->partition = letter.partition;
    search->first = letter.sequence;
    search->searched.parallel = parallel;
    for (uint32_t i = 0; i < parallel; i++)
        search->searched.sequences[i] = letter.sequence;
    for (int i = 0; i < LETTERS_MAX && rc == 0; i++) {
        rc = pl_trigger_name_letter(c->context, c->source, &letter, &fresh);
        if (rc != 0)
            return rc;
        pl_buf_append(&search->items, &(struct item){ .hash = fresh.item_hash }, sizeof(struct item));
        search->last = letter.sequence;
        rc = pl_dead_letter_find(c->context->snapshot, letter.partition + 1U, c->source->trigger.id,
                                 letter.partition, letter.sequence + 1, &letter);
    }
    if (pl_buf_status(&search->items) != 0)
        return PL_ENOMEM;
    qsort(search->items.data, search->items.len / sizeof(struct item), sizeof(struct item), compare_items);
    return rc == PL_ENOTFOUND ? 0 : rc;
}

static int note_record(const struct check *c, const struct pl_stream_record *record)
{
    const struct pl_trigger_source *source = c->source;
    uint8_t key[PL_DEAD_LETTER_KEY_BYTES], slot;
    struct pl_fresh_letter fresh;
    struct pl_bytes unused;
    struct item *item;
    int rc = pl_trigger_name_record(c->context, source, record, &fresh);

    if (rc != 0 || (item = find_item(c->search, fresh.item_hash)) == NULL ||
        !pl_backlog_wants(source->table->global, &source->trigger, record))
        return rc;
    rc = pl_backlog_slot(source->table, c->search->searched.parallel, record, &c->context->scratch, &slot);
    if (rc != 0 || slot != c->slot)
        return rc;
    rc = pl_snapshot_get(c->context->snapshot,
                         pl_dead_letter_key(key, record->partition, source->trigger.id, record->sequence),
                         &unused);
    if (rc == PL_ENOTFOUND)
        item->handled = record->sequence;
    return rc == PL_ENOTFOUND ? 0 : rc;
}

/* The snapshot is renewed between two pieces, so that a long search does not keep old pages. */
static int search_piece(const struct check *c, const struct pl_stream_walk *walk, uint64_t position)
{
    uint64_t *searched = &c->search->searched.sequences[c->slot];
    struct pl_stream_record record;
    int rc;

    pl_snapshot_reset(walk->snapshot);
    rc = pl_snapshot_renew(walk->snapshot);
    if (rc == 0)
        rc = pl_stream_seek(walk, *searched + 1, &record);
    for (int i = 0; rc == 0 && record.sequence <= position; i++) {
        if (i == PIECE_RECORDS || (rc = note_record(c, &record)) != 0)
            return rc;
        *searched = record.sequence;
        pl_snapshot_release_step(walk->snapshot);
        rc = pl_stream_next(walk, &record);
    }
    *searched = position;
    return rc == PL_ENOTFOUND ? 0 : rc;
}

static int search_stream(struct check *c, bool *out)
{
    const struct pl_dead_letter *letter = c->letter;
    struct pl_letter_search *search = c->search;
    struct pl_stream_walk walk = { c->context->snapshot, c->source->table->stream_id, letter->partition };
    struct pl_slot_positions positions;
    struct pl_stream_record record;
    uint64_t trimmed = 0;
    int rc = pl_slot_positions_get(walk.snapshot, letter->partition, c->source->trigger.id, &positions);

    if (rc == 0)
        rc = pl_dead_letter_record(letter, walk.stream_id, &record);
    if (rc == 0)
        rc = pl_backlog_slot(c->source->table, positions.parallel, &record, &c->context->scratch, &c->slot);
    if (rc == 0 && (search->partition != letter->partition || letter->sequence < search->first ||
                    letter->sequence > search->last || search->searched.parallel != positions.parallel))
        rc = gather_items(c, positions.parallel);
    while (rc == 0 && search->searched.sequences[c->slot] < positions.sequences[c->slot])
        rc = search_piece(c, &walk, positions.sequences[c->slot]);
    if (rc == 0)
        rc = pl_stream_trimmed(&walk, &trimmed);
    if (rc == 0) {
        const struct item *item = find_item(search, c->fresh.item_hash);

        *out = (item != NULL && item->handled > letter->sequence) ||
               (trimmed > letter->sequence && positions.sequences[c->slot] > letter->sequence);
    }
    return rc;
}

static int look_up(const struct check *c, bool *out)
{
    uint8_t key[PL_FRESH_LETTER_KEY_BYTES];
    struct pl_bytes unused;
    int rc = pl_snapshot_get(c->context->snapshot, pl_fresh_letter_key(key, c->fresh), &unused);

    *out = rc == PL_ENOTFOUND;
    return *out ? 0 : rc;
}

/* Another leader may have replayed or purged it since it was read. */
static int check_still_there(const struct check *c)
{
    uint8_t key[PL_DEAD_LETTER_KEY_BYTES];
    struct pl_bytes unused;
    int rc = pl_snapshot_get(
        c->context->snapshot,
        pl_dead_letter_key(key, c->fresh.partition, c->fresh.trigger_id, c->fresh.sequence), &unused);

    return rc == PL_ENOTFOUND ? PL_EINUSE : rc;
}

int pl_letter_is_overtaken(struct pl_letter_search *search, struct pl_trigger_context *context,
                           const struct pl_trigger_source *source, const struct pl_dead_letter *letter,
                           bool *out)
{
    struct check c = { .search = search, .context = context, .source = source, .letter = letter };
    int rc = pl_trigger_name_letter(context, source, letter, &c.fresh);

    if (rc == 0)
        rc = pl_snapshot_renew(context->snapshot);
    if (rc == 0)
        rc = letter->is_tracked ? look_up(&c, out) : search_stream(&c, out);
    if (rc == 0 && *out)
        rc = check_still_there(&c);
    pl_snapshot_reset(context->snapshot);
    return rc;
}
