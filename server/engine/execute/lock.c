/* SPDX-License-Identifier: MIT */
#include "engine/execute/lock.h"

#include "engine/execute/commit.h"
#include "engine/execute/region_plan.h"
#include "engine/execute/unique.h"
#include "engine/records/change.h"

enum { HASH_AT = 7, ID_AT = 7 };

void pl_lock_id_put(struct pl_buf *out, struct pl_lock_id id)
{
    uint8_t key[PL_LOCK_RECORD_KEY_BYTES];

    pl_lock_record_key(key, PL_KIND_LOCK, 0, id);
    pl_buf_append(out, key + ID_AT, sizeof key - ID_AT);
}

struct pl_lock_id pl_lock_id_take(struct pl_fields *in)
{
    struct pl_lock_id id;

    id.group = pl_fields_take_u16(in);
    id.term = pl_fields_take_u64(in);
    id.counter = pl_fields_take_u64(in);
    id.retry = pl_fields_take_u16(in);
    return id;
}

void pl_priority_put(struct pl_buf *out, struct pl_priority priority)
{
    pl_fields_put(out, priority.time_ms, 8);
    pl_fields_put(out, priority.serial, 8);
}

struct pl_priority pl_priority_take(struct pl_fields *in)
{
    struct pl_priority priority;

    priority.time_ms = pl_fields_take_u64(in);
    priority.serial = pl_fields_take_u64(in);
    return priority;
}

/* ---- lock keys ---------------------------------------------------------------------------------------- */

void pl_lock_key_put(struct pl_buf *keys, struct pl_lock_key key)
{
    pl_fields_put(keys, key.mode, 1);
    pl_fields_put(keys, key.pk_hash, 8);
    pl_fields_put(keys, key.item_hash, 8);
}

bool pl_lock_key_take(struct pl_fields *in, struct pl_lock_key *out)
{
    if (!pl_fields_remain(in))
        return false;
    out->mode = (enum pl_lock_mode)pl_fields_take(in, 1, PL_LOCK_ADD);
    out->pk_hash = pl_fields_take_u64(in);
    out->item_hash = pl_fields_take_u64(in);
    return !in->failed;
}

struct pl_lock_key pl_lock_key_of(const struct pl_place *place, enum pl_lock_mode mode)
{
    uint64_t item_hash = pl_key_hash(place->key) + (place->full.len > 0 ? pl_key_hash(place->full) : 0);

    return (struct pl_lock_key){ pl_get_be64(place->key.data + HASH_AT), item_hash | 1, mode };
}

/* Each lock takes memory and room in a record. So the rest of a large read set locks whole partition keys, and each about once. */
static void put_partition_keys(struct pl_bytes entries, enum pl_lock_mode mode, struct pl_buf *keys)
{
    enum { REMEMBERED = 1024 };
    uint64_t locked[REMEMBERED] = { 1 }; /* no slot begins with a hash that belongs into it */
    struct pl_read read;

    while (pl_read_set_take(&entries, &read)) {
        uint64_t hash = pl_lock_key_of(&read.place, mode).pk_hash;

        if (locked[hash % REMEMBERED] != hash)
            pl_lock_key_put(keys, (struct pl_lock_key){ .pk_hash = hash, .mode = mode });
        locked[hash % REMEMBERED] = hash;
    }
}

static void put_reads(struct pl_bytes entries, enum pl_lock_mode mode, struct pl_buf *keys)
{
    enum { ITEM_LOCKS_MAX = 1000 };
    struct pl_read read;

    for (int i = 0; i < ITEM_LOCKS_MAX && pl_read_set_take(&entries, &read); i++) {
        struct pl_lock_key key = pl_lock_key_of(&read.place, mode);

        if (read.is_range)
            key.item_hash = 0; /* so that no item is added to the range either */
        pl_lock_key_put(keys, key);
    }
    if (entries.len > 0)
        put_partition_keys(entries, mode, keys);
}

static void put_items(const struct pl_operation *op, enum pl_lock_mode read_mode, struct pl_buf *keys)
{
    switch (op->name) {
    case PL_OP_PUT:
    case PL_OP_UPDATE:
    case PL_OP_DELETE:
        pl_lock_key_put(keys,
                        pl_lock_key_of(&op->plan.place, op->plan.shares_lock ? PL_LOCK_ADD : PL_LOCK_WRITE));
        break;
    case PL_OP_GET:
    case PL_OP_CONDITION_CHECK:
        pl_lock_key_put(keys, pl_lock_key_of(&op->plan.place, PL_LOCK_READ));
        break;
    case PL_OP_QUERY:
        pl_lock_key_put(keys, (struct pl_lock_key){ .pk_hash = pl_key_hash(op->plan.pk) });
        break;
    case PL_OP_REGION_WRITE:
        for (uint32_t i = 0; i < op->asked.region.plan->row_count; i++)
            pl_lock_key_put(keys, pl_lock_key_of(&op->asked.region.plan->rows[i].place, PL_LOCK_WRITE));
        break;
    default:
        for (uint32_t i = 0; i < op->child_count; i++)
            put_items(&op->children[i], read_mode, keys);
        if (op->plan.commit != NULL)
            put_reads(op->plan.commit->reads, read_mode, keys);
    }
}

/* `last` is the key that was put before, because writes in a row often have the same. */
static void put_unique(const struct pl_operation *op, struct pl_lock_key *last, struct pl_buf *keys)
{
    struct pl_place values;
    struct pl_lock_key key;

    if ((op->name != PL_OP_PUT && op->name != PL_OP_UPDATE && op->name != PL_OP_DELETE) ||
        op->plan.table == NULL || !pl_table_has_unique_index(op->plan.table))
        return;
    values = pl_unique_lock_place(&op->plan.place);
    key = pl_lock_key_of(&values, PL_LOCK_WRITE);
    if (key.pk_hash != last->pk_hash || key.item_hash != last->item_hash)
        pl_lock_key_put(keys, key);
    *last = key;
}

void pl_lock_keys_of(const struct pl_operation *op, enum pl_lock_mode read_mode, struct pl_buf *keys)
{
    struct pl_lock_key last = { 0 };

    put_items(op, read_mode, keys);
    put_unique(op, &last, keys);
    for (uint32_t i = 0; i < op->child_count; i++)
        put_unique(&op->children[i], &last, keys);
}

/* ---- intents ------------------------------------------------------------------------------------------ */

enum { HAS_VERSION = 0x80, ADDS = 0x40, HAS_CLAIMS = 0x20, FLAGS = HAS_VERSION | ADDS | HAS_CLAIMS };

static void put_claimed_indexes(struct pl_buf *intents, const struct pl_table *table)
{
    size_t begun = pl_fields_begin_sized(intents);

    for (uint32_t i = 0; i < table->index_count; i++)
        if (table->indexes[i].has_claims && table->indexes[i].state == PL_INDEX_ACTIVE)
            pl_fields_put(intents, table->indexes[i].id, 4);
    pl_fields_end_sized(intents, begun);
}

size_t pl_intent_begin(struct pl_buf *intents, const struct pl_operation *write, const struct pl_table *table,
                       const struct pl_item *item)
{
    unsigned flags = (table->history.id != 0 ? HAS_VERSION : 0) | (write->plan.shares_lock ? ADDS : 0) |
                     (pl_table_has_claims(table) ? HAS_CLAIMS : 0);
    size_t begun;

    pl_fields_put(intents, write->plan.partition, 2);
    begun = pl_fields_begin_sized(intents);
    pl_fields_put(intents, table->id, 4);
    pl_fields_put(intents, pl_actor_stored(write->asked.actor) | flags, 1);
    pl_fields_put(intents, write->asked.cascade_depth, 1);
    if (table->history.id != 0)
        pl_fields_put(intents, table->version, 8);
    if ((flags & HAS_CLAIMS) != 0)
        put_claimed_indexes(intents, table);
    pl_fields_put_sized(intents, write->plan.pk);
    pl_fields_put_sized(intents, write->plan.tail);
    pl_item_field_put(intents, item);
    return begun;
}

void pl_intent_put_claim(struct pl_buf *intents, const struct pl_claim_change *change)
{
    size_t begun;

    pl_fields_put(intents, pl_claim_change_partition(change), 2);
    begun = pl_fields_begin_sized(intents);
    pl_fields_put(intents, 0, 4);
    pl_claim_change_put(intents, change);
    pl_fields_end_sized(intents, begun);
}

static bool take_claim(struct pl_fields *in, struct pl_fields *body, struct pl_intent *out)
{
    *out = (struct pl_intent){ .partition = out->partition, .is_claim = true };
    pl_fields_require(in, pl_claim_change_take(body, &out->claim) &&
                              pl_claim_change_partition(&out->claim) == out->partition);
    return !in->failed;
}

bool pl_intent_take(struct pl_fields *in, struct pl_intent *out)
{
    struct pl_fields body = { 0 };
    uint8_t actor;

    if (!pl_fields_remain(in))
        return false;
    out->partition = pl_fields_take_u16(in);
    body.rest = pl_fields_take_sized(in);
    out->table_id = pl_fields_take_u32(&body);
    if (out->table_id == 0)
        return take_claim(in, &body, out);
    out->is_claim = false;
    actor = (uint8_t)pl_fields_take(&body, 1, UINT8_MAX);
    pl_fields_require(&body, (actor & ~FLAGS) <= PL_ACTOR_RAW);
    out->actor = (enum pl_actor)(actor & ~FLAGS);
    out->adds = (actor & ADDS) != 0;
    out->cascade_depth = (uint8_t)pl_fields_take(&body, 1, UINT8_MAX);
    out->table_version = (actor & HAS_VERSION) != 0 ? pl_fields_take_u64(&body) : 0;
    out->claimed_indexes = (actor & HAS_CLAIMS) != 0 ? pl_fields_take_sized(&body) : pl_str("");
    out->pk = pl_fields_take_sized(&body);
    out->tail = pl_fields_take_sized(&body);
    out->has_item = pl_item_field_take(&body, &out->item);
    out->results = body.rest;
    pl_fields_require(in, !body.failed && (out->has_item || !out->adds));
    return !in->failed;
}

/* ---- records ------------------------------------------------------------------------------------------ */

struct pl_bytes pl_lock_record_key(uint8_t key[PL_LOCK_RECORD_KEY_BYTES], enum pl_key_kind kind,
                                   uint16_t partition, struct pl_lock_id id)
{
    pl_put_be16(key, partition);
    key[2] = (uint8_t)kind;
    pl_put_be32(key + 3, 0);
    pl_put_le16(key + ID_AT, id.group);
    pl_put_le64(key + ID_AT + 2, id.term);
    pl_put_le64(key + ID_AT + 10, id.counter);
    pl_put_le16(key + ID_AT + 18, id.retry);
    return pl_bytes(key, PL_LOCK_RECORD_KEY_BYTES);
}

static bool read_key(struct pl_bytes key, uint16_t *partition, struct pl_lock_id *id)
{
    struct pl_fields in = { .rest = key };

    if (key.len != PL_LOCK_RECORD_KEY_BYTES)
        return false;
    *partition = pl_get_be16(pl_fields_take_bytes(&in, ID_AT).data);
    *id = pl_lock_id_take(&in);
    return true;
}

void pl_lock_record_put(struct pl_buf *change, const struct pl_lock_record *record)
{
    uint8_t bytes[PL_LOCK_RECORD_KEY_BYTES];
    size_t begun = pl_change_begin_put(
        change, pl_lock_record_key(bytes, PL_KIND_LOCK, record->partition, record->prepare));

    pl_lock_id_put(change, record->attempt);
    pl_priority_put(change, record->priority);
    pl_fields_put(change, record->coordinator, 2);
    pl_fields_put_sized(change, record->keys);
    pl_buf_append_bytes(change, record->intents);
    pl_change_end_put(change, begun);
}

int pl_lock_record_read(struct pl_bytes key, struct pl_bytes value, struct pl_lock_record *out)
{
    struct pl_fields in = { .rest = value };

    pl_fields_require(&in, read_key(key, &out->partition, &out->prepare));
    out->attempt = pl_lock_id_take(&in);
    out->priority = pl_priority_take(&in);
    out->coordinator = pl_fields_take_u16(&in);
    out->keys = pl_fields_take_sized(&in);
    out->intents = in.rest;
    return in.failed || out->keys.len % PL_LOCK_KEY_BYTES != 0 ? PL_ECORRUPT : 0;
}

void pl_commit_record_put(struct pl_buf *change, const struct pl_commit_record *record)
{
    uint8_t key[PL_LOCK_RECORD_KEY_BYTES];
    size_t begun = pl_change_begin_put(
        change, pl_lock_record_key(key, PL_KIND_COMMIT, record->partition, record->attempt));

    pl_fields_put(change, record->time_ms, 8);
    pl_fields_put(change, record->token_hash, 8);
    pl_buf_append_bytes(change, record->prepares);
    pl_change_end_put(change, begun);
}

int pl_commit_record_read(struct pl_bytes key, struct pl_bytes value, struct pl_commit_record *out)
{
    struct pl_fields in = { .rest = value };

    pl_fields_require(&in, read_key(key, &out->partition, &out->attempt));
    out->time_ms = pl_fields_take_u64(&in);
    out->token_hash = pl_fields_take_u64(&in);
    out->prepares = in.rest;
    return in.failed || in.rest.len % PL_COMMIT_PREPARE_BYTES != 0 ? PL_ECORRUPT : 0;
}
