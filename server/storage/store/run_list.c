/* SPDX-License-Identifier: MIT */
#include "storage/store/run_list.h"

#include "base/fields.h"

#include <stdlib.h>

void pl_run_key_set(struct pl_run_key *key, struct pl_bytes bytes)
{
    key->len = (uint16_t)(bytes.len < sizeof key->bytes ? bytes.len : sizeof key->bytes);
    if (key->len > 0)
        memmove(key->bytes, bytes.data, key->len);
}

/* ---- one run ---- */

uint32_t pl_run_find_piece(const struct pl_run *run, struct pl_bytes key)
{
    uint32_t low = 0, high = run->piece_count;

    while (low < high) {
        uint32_t middle = low + (high - low) / 2;

        if (pl_run_compare(pl_piece_last_key(run->pieces[middle]), key) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* The array doubles whenever its length is a power of two. It may be larger than that needs, after pieces were dropped. */
int pl_run_append(struct pl_run *run, struct pl_piece *piece)
{
    uint32_t count = run->piece_count;

    if ((count & (count - 1)) == 0) {
        struct pl_piece **grown = realloc(run->pieces, (count == 0 ? 1 : 2 * (size_t)count) * sizeof(void *));

        if (grown == NULL)
            return PL_ENOMEM;
        run->pieces = grown;
    }
    run->pieces[run->piece_count++] = piece;
    run->bytes += piece->facts.file_bytes;
    run->dead_bytes += piece->facts.dead_bytes;
    piece->list_count++;
    return 0;
}

static void release(struct pl_run *run, struct pl_piece *piece, const struct pl_piece_folder *folder)
{
    uint64_t number = piece->facts.number;

    run->bytes -= piece->facts.file_bytes;
    run->dead_bytes -= piece->facts.dead_bytes;
    if (--piece->list_count > 0)
        return;
    pl_piece_free(piece);
    if (folder != NULL)
        pl_piece_remove(folder, number);
}

void pl_run_deinit(struct pl_run *run, const struct pl_piece_folder *folder)
{
    while (run->piece_count > 0)
        release(run, run->pieces[--run->piece_count], folder);
    free(run->pieces);
    run->pieces = NULL;
}

void pl_run_raise_from(struct pl_run *run, struct pl_bytes from)
{
    uint32_t dropped = pl_run_find_piece(run, from);

    if (pl_bytes_compare(from, pl_run_key_view(&run->from)) > 0)
        pl_run_key_set(&run->from, from);
    for (uint32_t i = 0; i < dropped; i++)
        release(run, run->pieces[i], NULL);
    run->piece_count -= dropped;
    if (dropped > 0)
        memmove(run->pieces, run->pieces + dropped, run->piece_count * sizeof(void *));
}

/* ---- the list ---- */

uint64_t pl_run_list_bytes(const struct pl_run_list *list)
{
    uint64_t bytes = 0;

    for (uint32_t r = 0; r < list->count; r++)
        bytes += list->runs[r].bytes;
    return bytes;
}

int pl_run_list_insert(struct pl_run_list *list, uint32_t index)
{
    struct pl_run *runs = realloc(list->runs, (list->count + 1) * sizeof *runs);

    if (runs == NULL)
        return PL_ENOMEM;
    memmove(runs + index + 1, runs + index, (list->count - index) * sizeof *runs);
    memset(runs + index, 0, sizeof *runs);
    list->runs = runs;
    list->count++;
    return 0;
}

void pl_run_list_remove(struct pl_run_list *list, uint32_t index)
{
    pl_run_deinit(&list->runs[index], NULL);
    list->count--;
    memmove(list->runs + index, list->runs + index + 1, (list->count - index) * sizeof *list->runs);
}

static int copy_run(struct pl_run_list *list, const struct pl_run *original)
{
    struct pl_run *run;
    int rc = pl_run_list_insert(list, list->count);

    if (rc != 0)
        return rc;
    run = &list->runs[list->count - 1];
    run->from = original->from;
    run->state = original->state;
    run->input_count = original->input_count;
    run->position = original->position;
    for (uint32_t i = 0; i < original->piece_count && rc == 0; i++)
        rc = pl_run_append(run, original->pieces[i]);
    return rc;
}

struct pl_run_list *pl_run_list_copy(const struct pl_run_list *list)
{
    struct pl_run_list *copy = calloc(1, sizeof *copy);

    if (copy == NULL || list == NULL)
        return copy;
    copy->kinds = list->kinds;
    copy->tree_has_items = list->tree_has_items;
    copy->flush_count = list->flush_count;
    for (uint32_t i = 0; i < list->count; i++)
        if (copy_run(copy, &list->runs[i]) != 0) {
            pl_run_list_free(copy, NULL);
            return NULL;
        }
    return copy;
}

void pl_run_list_free(struct pl_run_list *list, const struct pl_piece_folder *folder)
{
    if (list == NULL)
        return;
    for (uint32_t i = 0; i < list->count; i++)
        pl_run_deinit(&list->runs[i], folder);
    free(list->runs);
    free(list);
}

/*
 * ---- in the tree ----
 *
 *     list    kinds u64 ▸ tree has items u8 ▸ next number u64 ▸ runs                                         (little-endian)
 *     run     state u8 ▸ inputs u32 ▸ position ▸ from ▸ count u32 ▸ pieces
 *     piece   number u64 ▸ file bytes u64 ▸ digest u64 ▸ dead bytes u64 ▸ data bytes u32 ▸ records u32 ▸ blocks u32 ▸
 *             filter blocks u32 ▸ last key
 *     key     length u32 ▸ bytes
 */

static void write_piece(const struct pl_piece *piece, struct pl_buf *out)
{
    pl_fields_put(out, piece->facts.number, 8);
    pl_fields_put(out, piece->facts.file_bytes, 8);
    pl_fields_put(out, piece->facts.digest, 8);
    pl_fields_put(out, piece->facts.dead_bytes, 8);
    pl_fields_put(out, piece->facts.data_bytes, 4);
    pl_fields_put(out, piece->facts.record_count, 4);
    pl_fields_put(out, piece->facts.block_count, 4);
    pl_fields_put(out, piece->facts.filter_block_count, 4);
    pl_fields_put_sized(out, pl_piece_last_key(piece));
}

void pl_run_list_write(const struct pl_run_list *list, struct pl_buf *out)
{
    pl_fields_put(out, list->kinds, 8);
    pl_fields_put(out, list->tree_has_items, 1);
    pl_fields_put(out, list->next_number, 8);
    for (uint32_t r = 0; r < list->count; r++) {
        const struct pl_run *run = &list->runs[r];

        pl_fields_put(out, run->state, 1);
        pl_fields_put(out, run->input_count, 4);
        pl_fields_put_sized(out, pl_run_key_view(&run->position));
        pl_fields_put_sized(out, pl_run_key_view(&run->from));
        pl_fields_put(out, run->piece_count, 4);
        for (uint32_t i = 0; i < run->piece_count; i++)
            write_piece(run->pieces[i], out);
    }
}

static struct pl_bytes take_key(struct pl_fields *in)
{
    return pl_fields_take_bytes(in, pl_fields_take(in, 4, PL_STORE_KEY_MAX));
}

static int read_piece(struct pl_fields *in, struct pl_run *run)
{
    struct pl_piece_facts facts;
    struct pl_piece *piece;
    struct pl_bytes last_key;

    facts.number = pl_fields_take_u64(in);
    facts.file_bytes = pl_fields_take_u64(in);
    facts.digest = pl_fields_take_u64(in);
    facts.dead_bytes = pl_fields_take_u64(in);
    facts.data_bytes = pl_fields_take_u32(in);
    facts.record_count = pl_fields_take_u32(in);
    facts.block_count = pl_fields_take_u32(in);
    facts.filter_block_count = pl_fields_take_u32(in);
    last_key = take_key(in);
    if (in->failed || facts.record_count == 0 || facts.block_count == 0 || facts.filter_block_count == 0)
        return PL_ECORRUPT;
    piece = pl_piece_new(&facts, last_key);
    if (piece != NULL && pl_run_append(run, piece) == 0)
        return 0;
    pl_piece_free(piece);
    return PL_ENOMEM;
}

static int read_run(struct pl_fields *in, struct pl_run_list *list)
{
    struct pl_run *run;
    int rc = pl_run_list_insert(list, list->count);

    if (rc != 0)
        return rc;
    run = &list->runs[list->count - 1];
    run->state = (enum pl_run_state)pl_fields_take(in, 1, PL_RUN_MERGES_TREE_TOO);
    run->input_count = (uint32_t)pl_fields_take(in, 4, list->count - 1);
    pl_run_key_set(&run->position, take_key(in));
    pl_run_key_set(&run->from, take_key(in));
    for (uint32_t left = pl_fields_take_u32(in); left > 0 && rc == 0; left--)
        rc = read_piece(in, run);
    return rc;
}

int pl_run_list_read(struct pl_bytes stored, struct pl_run_list **out)
{
    struct pl_fields in = { .rest = stored };
    struct pl_run_list *list = pl_run_list_copy(NULL);
    int rc = 0;

    if (list == NULL)
        return PL_ENOMEM;
    list->kinds = pl_fields_take_u64(&in);
    list->tree_has_items = pl_fields_take_bool(&in);
    list->next_number = pl_fields_take_u64(&in);
    while (rc == 0 && pl_fields_remain(&in))
        rc = read_run(&in, list);
    if (rc != 0 || in.failed) {
        pl_run_list_free(list, NULL);
        return rc != 0 ? rc : PL_ECORRUPT;
    }
    *out = list;
    return 0;
}
