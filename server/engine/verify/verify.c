/* SPDX-License-Identifier: MIT */
#include "engine/verify/verify.h"

#include "engine/execute/computed_index.h"
#include "engine/execute/expiry.h"
#include "engine/execute/index_vector.h"
#include "engine/records/collection.h"
#include "engine/records/token.h"
#include "model/record.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

enum { SENTENCES_MAX = 100 };

void pl_verify_fault(struct pl_verify *verify, const char *format, ...)
{
    struct pl_reason said;
    va_list args;

    if (verify->faults++ >= SENTENCES_MAX)
        return;
    va_start(args, format);
    pl_reason_vset(&said, PL_ECORRUPT, format, args);
    va_end(args);
    pl_buf_append_format(verify->sentences, "%s\n", said.text);
}

/* A walk over one keyspace. */
struct walk {
    struct pl_verify *verify;
    const struct pl_table *table;
    const struct pl_index *index; /* NULL: the items */
    struct pl_index_work *work;
    struct pl_keyspace space;
    uint64_t count, size_bytes;
    bool has_all_entries;        /* of the global indexes, and all their items */
    struct pl_index_sums **sums; /* by the table's indexes; NULL for one that is not compared by sums */
    size_t balance_count;        /* of those in `verify->balances`, how many belong to earlier indexes */
    bool needs_lookups;          /* the sums of one of the table's indexes differ */
};

static bool has_no_function(const struct pl_index *index)
{
    return index->projection != PL_PROJECT_FUNCTION;
}

/* NULL if the index is not compared by sums. */
static struct pl_index_sums *sums_of(const struct walk *walk, const struct pl_index *index)
{
    return walk->sums == NULL ? NULL : walk->sums[index - walk->table->indexes];
}

/* ---- an item ---------------------------------------------------------------------------------------- */

static void index_fault(struct walk *walk, const struct pl_index *index, const char *text)
{
    pl_verify_fault(walk->verify, "%.*s/%.*s: %s", (int)walk->table->name.len, walk->table->name.data,
                    (int)index->name.len, index->name.data, text);
}

static bool uses_lookups(const struct walk *walk, const struct pl_index *index)
{
    return !index->global || (walk->has_all_entries && sums_of(walk, index) == NULL);
}

/* An entry of a function has no bytes to compare. One in a list has a `hash` of them, which is otherwise NULL. */
static int check_entry(struct walk *walk, const struct pl_index *index, const struct pl_index_entry *entry,
                       const uint64_t *hash)
{
    struct pl_item there;
    int rc;

    if (!uses_lookups(walk, index)) {
        pl_index_sums_expect(sums_of(walk, index), entry, hash);
        return 0;
    }
    rc = pl_place_get(&entry->place, walk->work->view, &there);
    if (rc == 0 && (has_no_function(index) ? !pl_bytes_equal(there.bytes, entry->item.bytes)
                                           : hash != NULL && *hash != pl_key_hash(there.bytes)))
        index_fault(walk, index, "an entry differs from its item");
    return rc;
}

static int check_computed_entries(struct walk *walk, const struct pl_index *index, const struct pl_item *item)
{
    struct pl_computed_entries entries;
    struct pl_index_entry entry = { 0 };
    int rc = pl_computed_index_recall(walk->work, index, *item, &entries);

    for (uint32_t i = 0; rc == 0 && i < entries.count; i++) {
        rc = pl_computed_entry_place(walk->work, index, &entries, &entries.all[i], &entry.place);
        if (rc == 0)
            rc = check_entry(walk, index, &entry, entries.is_list ? &entries.all[i].hash : NULL);
    }
    if (rc != PL_ENOTFOUND && rc != PL_ECORRUPT)
        return rc;
    index_fault(walk, index, "an item's entry is not where it was put");
    return 0;
}

static int check_entries(struct walk *walk, const struct pl_index *index, const struct pl_item *item)
{
    struct pl_index_entry entry;
    int rc;

    if (index->state != PL_INDEX_ACTIVE || (!uses_lookups(walk, index) && sums_of(walk, index) == NULL))
        return 0;
    if (!has_no_function(index))
        return check_computed_entries(walk, index, item);
    rc = pl_index_entry_of(walk->work, index, item, &entry, NULL);
    if (rc == PL_ENOTFOUND || rc == PL_EINVALID)
        return 0; /* it has none */
    if (rc == 0)
        rc = check_entry(walk, index, &entry, NULL);
    if (rc != PL_ENOTFOUND)
        return rc;
    if (!pl_vector_has_null_filter(index, *item))
        index_fault(walk, index, "an item has no entry");
    return 0;
}

/* The entry for the second in which the item expires, if it does. */
static int check_expiry(struct walk *walk, const struct pl_item *item)
{
    struct pl_place place;
    struct pl_item there;
    int rc = pl_expiry_place(walk->work, item, &place);

    if (rc != 0)
        return rc == PL_ENOTFOUND ? 0 : rc;
    rc = pl_place_get(&place, walk->work->view, &there);
    if (rc != PL_ENOTFOUND)
        return rc;
    pl_verify_fault(walk->verify, "%.*s: an item that expires has no expiry", (int)walk->table->name.len,
                    walk->table->name.data);
    return 0;
}

/* PL_ENOTFOUND when the item lacks a part of its key. */
static int encode_key(const struct walk *walk, struct pl_item item, struct pl_buf *pk, struct pl_buf *tail)
{
    if (pl_key_schema_encode(&walk->table->keys, item, pk, tail, NULL) != PL_KEY_WHOLE)
        return PL_ENOTFOUND;
    return pl_buf_status(pk) != 0 || pl_buf_status(tail) != 0 ? PL_ENOMEM : 0;
}

static int check_item(struct walk *walk, struct pl_bytes key, struct pl_item item)
{
    struct pl_keyspace space = { PL_KIND_ITEM, walk->table->id, walk->verify->partition_count };
    struct pl_buf pk = { 0 }, tail = { 0 };
    struct pl_key place;
    int rc = encode_key(walk, item, &pk, &tail);

    if (rc == PL_ENOTFOUND) {
        rc = 0;
        pl_verify_fault(walk->verify, "%.*s: an item lacks its key", (int)walk->table->name.len,
                        walk->table->name.data);
    } else if (rc == 0) {
        pl_key_build(&place, &space, pl_buf_view(&pk), pl_buf_view(&tail));
        if (!pl_bytes_equal(pl_key_view(&place), key))
            pl_verify_fault(walk->verify, "%.*s: an item stands in another's place",
                            (int)walk->table->name.len, walk->table->name.data);
        for (uint32_t i = 0; i < walk->table->index_count && rc == 0; i++)
            rc = check_entries(walk, &walk->table->indexes[i], &item);
        if (rc == 0 && walk->table->expiry_id != 0 && !walk->table->expiry_filling)
            rc = check_expiry(walk, &item);
    }
    pl_buf_deinit(&pk);
    pl_buf_deinit(&tail);
    return rc;
}

/* ---- an entry --------------------------------------------------------------------------------------- */

/* PL_ECORRUPT: the keys that a function's entry has do not lead to `place`. `found` gets its key. */
static int check_is_at_place(struct walk *walk, struct pl_place place,
                             const struct pl_computed_entries *of_item, struct pl_computed_entry *found)
{
    struct pl_place own;
    int rc = pl_computed_entry_encode(walk->work, walk->index, found, NULL);

    if (rc == 0)
        rc = pl_computed_entry_place(walk->work, walk->index, of_item, found, &own);
    return rc == PL_ENOTFOUND || rc == PL_ESCRIPT || (rc == 0 && !pl_place_equal(&own, &place)) ? PL_ECORRUPT
                                                                                                : rc;
}

/* The place that is stored for a function's entry must be the entry's own: nothing else leads to it. */
static int check_is_remembered(struct walk *walk, struct pl_place place, struct pl_item entry)
{
    struct pl_computed_entry found = { .item = entry };
    struct pl_computed_entries remembered;
    uint32_t at;
    int rc = pl_computed_index_recall(walk->work, walk->index, entry, &remembered);

    if (rc == 0)
        rc = check_is_at_place(walk, place, &remembered, &found);
    if (rc != 0 && rc != PL_ECORRUPT)
        return rc;
    if (rc != 0 || !pl_computed_entries_find(&remembered, found.key, &at))
        index_fault(walk, walk->index, "an entry that its item does not know");
    return 0;
}

static int subtract_found(struct walk *walk, struct pl_bytes key, const struct pl_record_entry *found)
{
    struct pl_index_entry entry = { { key, found->full_key }, found->item };
    struct pl_index_sums *sums = sums_of(walk, walk->index);
    struct pl_computed_entries of_item;
    int rc = 0;

    if (sums == NULL)
        return 0;
    if (!has_no_function(walk->index) &&
        (rc = pl_computed_entries_init(&of_item, walk->work, entry.item)) == 0)
        rc =
            check_is_at_place(walk, entry.place, &of_item, &(struct pl_computed_entry){ .item = entry.item });
    pl_index_sums_find(sums, &entry, rc == 0);
    return rc == PL_ECORRUPT ? 0 : rc;
}

static int check_entry_item(struct walk *walk, struct pl_bytes key, const struct pl_record_entry *entry)
{
    struct pl_item item;
    int rc = pl_index_find_item(walk->work, entry->item, &item);

    if (rc == 0 && !has_no_function(walk->index) && !pl_index_is_refilling(walk->index))
        return check_is_remembered(walk, (struct pl_place){ key, entry->full_key }, entry->item);
    if (rc != PL_ENOTFOUND)
        return rc;
    index_fault(walk, walk->index, "an entry has no item");
    return 0;
}

static int check_expiry_item(struct walk *walk, struct pl_bytes key, struct pl_item entry)
{
    struct pl_place place;
    struct pl_item item;
    int rc = pl_index_find_item(walk->work, entry, &item);

    if (rc == 0)
        rc = pl_expiry_place(walk->work, &item, &place);
    if (rc == 0 && pl_bytes_equal(place.key, key))
        return 0;
    if (rc != 0 && rc != PL_ENOTFOUND)
        return rc;
    pl_verify_fault(walk->verify, "%.*s: an expiry whose item does not expire then",
                    (int)walk->table->name.len, walk->table->name.data);
    return 0;
}

/* ---- places of functions' entries ------------------------------------------------------------------- */

/* The walk over items checks their stored places and entries. Those without an item are found only here. */
static int check_place_item(struct walk *walk, struct pl_item remembered)
{
    struct pl_item item;
    int rc = pl_index_find_item(walk->work, remembered, &item);

    if (rc != PL_ENOTFOUND)
        return rc;
    index_fault(walk, walk->index, "an entry's place is remembered for an item that is not there");
    return 0;
}

/* ---- a collection ----------------------------------------------------------------------------------- */

static int check_collection(struct walk *walk, struct pl_bytes key, const struct pl_record_entry *entry)
{
    struct pl_collection_work work = { .view = walk->work->view,
                                       .partition_count = walk->verify->partition_count,
                                       .table = walk->table };
    uint64_t recorded = 0, found = 0;
    int rc = pl_collection_check(&work, key, entry->full_key, entry->item, &recorded, &found);

    if (rc == PL_ECORRUPT || (rc == 0 && recorded != found)) {
        pl_verify_fault(walk->verify, "%.*s: a collection's size is %llu, and its record says %llu",
                        (int)walk->table->name.len, walk->table->name.data, (unsigned long long)found,
                        (unsigned long long)recorded);
        rc = 0;
    }
    return rc;
}

/* ---- the walk --------------------------------------------------------------------------------------- */

static int check_one(struct walk *walk, struct pl_bytes key, const struct pl_record_entry *entry)
{
    switch (walk->space.kind) {
    case PL_KIND_ITEM:
        return check_item(walk, key, entry->item);
    case PL_KIND_INDEX_PLACE:
        return check_place_item(walk, entry->item);
    case PL_KIND_COLLECTION:
        return check_collection(walk, key, entry);
    case PL_KIND_EXPIRY:
        return check_expiry_item(walk, key, entry->item);
    case PL_KIND_GLOBAL_INDEX:
        return uses_lookups(walk, walk->index) ? check_entry_item(walk, key, entry)
                                               : subtract_found(walk, key, entry);
    default:
        return check_entry_item(walk, key, entry);
    }
}

static int check_record(struct walk *walk, struct pl_bytes key, struct pl_bytes record)
{
    struct pl_record_cursor cursor;
    struct pl_record_entry entry;
    struct pl_item checked;
    int rc = pl_record_open(record, &cursor);

    if (rc != 0) {
        pl_verify_fault(walk->verify, "%.*s: a record cannot be read", (int)walk->table->name.len,
                        walk->table->name.data);
        return 0;
    }
    while (rc == 0 && pl_record_next(&cursor, &entry)) {
        walk->count++;
        walk->size_bytes += entry.item.size_bytes;
        if (pl_item_check(entry.item.bytes, &checked) != 0 || checked.size_bytes != entry.item.size_bytes) {
            pl_verify_fault(walk->verify, "%.*s: an item is malformed", (int)walk->table->name.len,
                            walk->table->name.data);
            continue;
        }
        rc = check_one(walk, key, &entry);
        pl_arena_reset(walk->work->arena);
    }
    return rc;
}

static int walk_partition(struct walk *walk, uint32_t p)
{
    struct pl_bytes key, record;
    struct pl_key start;
    int rc;

    pl_snapshot_release_values(walk->verify->snapshot);
    pl_key_partition_start(&start, &walk->space, (uint16_t)p, 0);
    rc = pl_snapshot_seek(walk->verify->snapshot, pl_key_view(&start), &key, &record);
    while (rc == 0 && pl_key_in_partition(key, &walk->space, (uint16_t)p)) {
        rc = check_record(walk, key, record);
        pl_snapshot_release_values(walk->verify->snapshot);
        /* Checking a collection walks its items, and a snapshot has only one walk at a time. */
        if (rc == 0 && walk->space.kind == PL_KIND_COLLECTION)
            rc = pl_snapshot_seek(walk->verify->snapshot, key, &key, &record);
        if (rc == 0)
            rc = pl_snapshot_next(walk->verify->snapshot, &key, &record);
    }
    return rc == PL_ENOTFOUND ? 0 : rc;
}

static int walk_keyspace(struct walk *walk, enum pl_key_kind kind, uint32_t id)
{
    int rc = 0;

    walk->space = (struct pl_keyspace){ kind, id, walk->verify->partition_count };
    walk->count = walk->size_bytes = 0;
    for (uint32_t p = 0; p < walk->space.partition_count && rc == 0; p++) {
        rc = pl_verify_owns(walk->verify, p) ? walk_partition(walk, p) : 0;
        if (rc == PL_ECORRUPT) {
            pl_verify_fault(walk->verify, "%.*s: partition %u: stored data failed its checksum",
                            (int)walk->table->name.len, walk->table->name.data, p);
            rc = 0;
        }
    }
    return rc;
}

static void compare_counts(struct walk *walk)
{
    struct pl_count counted;

    if (!pl_verify_total(walk->verify, walk->space.id, (int64_t)walk->count, (int64_t)walk->size_bytes,
                         &counted))
        pl_verify_fault(walk->verify, "%.*s%s%.*s: counted %lld items of %lld bytes, found %llu of %llu",
                        (int)walk->table->name.len, walk->table->name.data, walk->index == NULL ? "" : "/",
                        walk->index == NULL ? 0 : (int)walk->index->name.len,
                        walk->index == NULL ? "" : walk->index->name.data, (long long)counted.items,
                        (long long)counted.size_bytes, (unsigned long long)walk->count,
                        (unsigned long long)walk->size_bytes);
    walk->verify->size_bytes += walk->size_bytes;
}

static int add_to_balance(struct walk *walk, const struct pl_index_sums *sums)
{
    struct pl_buf *balances = walk->verify->balances;

    if (balances->len == walk->balance_count * sizeof(struct pl_index_balance))
        pl_buf_append(balances, &(struct pl_index_balance){ 0 }, sizeof(struct pl_index_balance));
    if (pl_buf_status(balances) != 0)
        return PL_ENOMEM;
    pl_index_balance_add((struct pl_index_balance *)balances->data + walk->balance_count++, sums);
    return 0;
}

/* Only who has all entries can judge the sums. Others pass them on. */
static int conclude_sums(struct walk *walk)
{
    const struct pl_index_sums *sums = sums_of(walk, walk->index);
    struct pl_verify *verify = walk->verify;
    struct pl_index_balance balance = { 0 };

    if (sums == NULL) {
        verify->skips_indexes |= !uses_lookups(walk, walk->index) && verify->sums == NULL;
    } else if (walk->has_all_entries) {
        pl_index_balance_add(&balance, sums);
        walk->needs_lookups |= !pl_index_balance_is_even(&balance);
    } else if (verify->sums != NULL) {
        pl_index_sums_write(sums, walk->table, verify->sums);
    } else {
        return add_to_balance(walk, sums);
    }
    return 0;
}

static bool has_all_sums(const struct pl_verify *verify)
{
    return verify->sums != NULL || verify->balances != NULL;
}

static int verify_index(struct walk *walk)
{
    enum pl_key_kind kind = walk->index->global ? PL_KIND_GLOBAL_INDEX : PL_KIND_LOCAL_INDEX;
    int rc = walk_keyspace(walk, kind, walk->index->id);

    if (rc == 0 && walk->index->is_unique)
        rc = pl_verify_unique(walk->verify, walk->work->view, walk->table, walk->index);
    if (rc == 0 && walk->index->is_ranked && !pl_index_is_refilling(walk->index))
        rc = pl_verify_ranks(walk->verify, walk->table, walk->index);
    if (rc == 0 && walk->index->has_claims &&
        (has_all_sums(walk->verify) || (walk->has_all_entries && walk->verify->transit.commits == 0)))
        rc = pl_verify_claims(walk->verify, walk->work->view, walk->table, walk->index);
    if (rc != 0)
        return rc;
    compare_counts(walk);
    walk->verify->entries += walk->count;
    rc = conclude_sums(walk);
    return rc != 0 || has_no_function(walk->index)
               ? rc
               : walk_keyspace(walk, PL_KIND_INDEX_PLACE, walk->index->id);
}

/* Its indexes are only definitions, and its items are not in the report's totals. */
static int verify_backup(struct walk *walk, const struct pl_table *backup)
{
    struct pl_table bare = { .id = backup->id,
                             .name = backup->backup.name.len > 0 ? backup->backup.name : backup->name,
                             .keys = backup->keys };
    uint64_t size_bytes = walk->verify->size_bytes;
    int rc;

    walk->index = NULL;
    walk->table = &bare;
    rc = walk_keyspace(walk, PL_KIND_ITEM, backup->id);
    if (rc == 0)
        compare_counts(walk);
    walk->verify->size_bytes = size_bytes;
    walk->table = backup;
    return rc;
}

static int walk_table(struct walk *walk)
{
    int rc;

    walk->index = NULL;
    walk->work->table = walk->table;
    rc = walk_keyspace(walk, PL_KIND_ITEM, walk->table->id);
    if (rc == 0)
        compare_counts(walk);
    walk->verify->items += walk->count;
    if (rc == 0 && walk->table->expiry_id != 0) {
        rc = walk_keyspace(walk, PL_KIND_EXPIRY, walk->table->expiry_id);
        walk->verify->expiries += walk->count;
    }
    for (uint32_t i = 0; i < walk->table->index_count && rc == 0; i++) {
        walk->index = &walk->table->indexes[i];
        rc = verify_index(walk);
    }
    if (rc == 0 && walk->table->collection_id != 0)
        rc = walk_keyspace(walk, PL_KIND_COLLECTION, walk->table->collection_id);
    if (rc == 0 && walk->table->global != NULL)
        rc = pl_verify_versions(walk->verify, walk->work->view, walk->table);
    return rc;
}

static int begin_sums(struct walk *walk)
{
    const struct pl_table *table = walk->table;
    bool is_narrow = !walk->has_all_entries && walk->verify->has_narrow_sums;

    walk->needs_lookups = false;
    if (table->index_count == 0 || (!walk->has_all_entries && !has_all_sums(walk->verify)))
        return 0;
    walk->sums = calloc(table->index_count, sizeof(struct pl_index_sums *));
    for (uint32_t i = 0; walk->sums != NULL && i < table->index_count; i++) {
        if (!table->indexes[i].global || table->indexes[i].state != PL_INDEX_ACTIVE)
            continue;
        walk->sums[i] = pl_index_sums_new(&table->indexes[i], walk->verify->partition_count, is_narrow);
        if (walk->sums[i] == NULL)
            return PL_ENOMEM;
    }
    return walk->sums == NULL ? PL_ENOMEM : 0;
}

static void end_sums(struct walk *walk)
{
    for (uint32_t i = 0; walk->sums != NULL && i < walk->table->index_count; i++)
        free(walk->sums[i]);
    free(walk->sums);
    walk->sums = NULL;
}

static int verify_table(struct walk *walk)
{
    struct pl_verify before = *walk->verify;
    size_t sentence_bytes = before.sentences->len;
    int rc = begin_sums(walk);

    if (rc == 0)
        rc = walk_table(walk);
    end_sums(walk);
    if (rc != 0 || !walk->needs_lookups)
        return rc;
    *walk->verify = before;
    before.sentences->len = sentence_bytes;
    return walk_table(walk);
}

/* ---- tokens ----------------------------------------------------------------------------------------- */

/* The two kinds of a token's records follow each other. */
static int verify_tokens_of(struct pl_verify *verify, const struct pl_write_view *view, uint16_t partition)
{
    uint8_t first[3] = { 0, 0, PL_KIND_TOKEN };
    struct pl_bytes key, value;
    const char *why_not;
    int rc;

    pl_put_be16(first, partition);
    rc = pl_snapshot_seek(verify->snapshot, pl_bytes(first, sizeof first), &key, &value);
    while (rc == 0 && pl_token_is_in(key) && pl_get_be16(key.data) == partition) {
        rc = pl_token_verify(view, key, value, verify->partition_count, &why_not);
        if (rc == 0 && why_not != NULL)
            pl_verify_fault(verify, "partition %u: %s", partition, why_not);
        if (rc == 0)
            rc = pl_snapshot_next(verify->snapshot, &key, &value);
    }
    return rc == PL_ENOTFOUND ? 0 : rc;
}

static int verify_tokens(struct pl_verify *verify, const struct pl_write_view *view)
{
    int rc = 0;

    for (uint32_t p = 0; p < verify->partition_count && rc == 0; p++) {
        rc = pl_verify_owns(verify, p) ? verify_tokens_of(verify, view, (uint16_t)p) : 0;
        if (rc == PL_ECORRUPT) {
            pl_verify_fault(verify, "partition %u: a token's record failed its checksum", p);
            rc = 0;
        }
    }
    return rc;
}

/* No record needs a piece's filter or index to be read, and a hidden record is not read at all. */
static void verify_pieces(struct pl_verify *verify)
{
    struct pl_reason why;

    if (pl_snapshot_verify_names(verify->snapshot, &why) != 0)
        pl_verify_fault(verify, "%s", why.text);
    if (pl_snapshot_verify_dictionaries(verify->snapshot) != 0)
        pl_verify_fault(verify, "a copy of a compression dictionary is damaged");
    if (pl_snapshot_verify_pieces(verify->snapshot, &why) != 0)
        pl_verify_fault(verify, "%s", why.text);
}

int pl_verify(struct pl_verify *verify)
{
    struct pl_arena arena = { 0 };
    struct pl_inflight *nothing = NULL;
    struct pl_write_view view = { .snapshot = verify->snapshot, .same_catalog = true };
    struct pl_index_work work = { .view = &view,
                                  .partition_count = verify->partition_count,
                                  .arena = &arena };
    struct walk walk = { .verify = verify, .work = &work };
    int rc = pl_inflight_new(0, &nothing);

    view.inflight = nothing;
    verify_pieces(verify);
    if (rc == 0)
        rc = pl_verify_transit(verify);
    walk.has_all_entries =
        verify->ownership == NULL || (pl_ownership_is_complete(verify->ownership) &&
                                      (verify->transit.queued == 0 || verify->sums != NULL));
    for (uint32_t i = 0; rc == 0 && (walk.table = pl_tables_stored_at(verify->tables, i)) != NULL; i++) {
        rc = walk.table->backup.kind == PL_BACKUP_NONE ? verify_table(&walk)
                                                       : verify_backup(&walk, walk.table);
        if (rc == 0 && walk.table->history.id != 0)
            rc = pl_verify_history(verify, walk.table);
    }
    if (rc == 0)
        rc = verify_tokens(verify, &view);
    if (rc == 0)
        rc = pl_verify_streams(verify);
    if (rc == 0)
        rc = pl_verify_triggers(verify);
    pl_inflight_free(nothing);
    pl_arena_deinit(&arena);
    return rc != 0 ? rc : pl_buf_status(verify->sentences);
}
