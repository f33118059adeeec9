/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_EXECUTE_LOCK_H
#define PL_ENGINE_EXECUTE_LOCK_H

#include "engine/records/claim.h"
#include "engine/records/item_field.h"
#include "model/operation.h"

/**
 * What a transaction across groups stores (engine/two_phase/coordinator.h). A LOCK record is one partition's share of a prepared
 * transaction, and a COMMIT record is the decision. Both move with their partitions.
 *
 *     LOCK     partition ▸ kind ▸ 0 u32 ▸ prepare id   ─▸ attempt id ▸ priority ▸ coordinator u16 ▸ length u32 ▸ lock keys ▸ intents
 *     COMMIT   partition ▸ kind ▸ 0 u32 ▸ attempt id   ─▸ time u64 ▸ token hash u64 ▸ for each partition: partition u16 ▸ prepare id
 *
 *     id         group u16 ▸ term u64 ▸ counter u64 ▸ retry u16
 *     priority   time u64 ▸ serial u64
 *     lock key   mode u8 ▸ hash of the partition key u64 ▸ hash of the item's key u64
 *     intent     partition u16 ▸ length u32 ▸ table id u32 ▸ actor u8 ▸ cascade depth u8 ▸ length u32 ▸ pk ▸ length u32 ▸ tail ▸
 *                item ▸ for each index with a function: index id u32 ▸ the function's result
 *     or         partition u16 ▸ length u32 ▸ 0 u32 ▸ the change of a claim (engine/records/claim.h)
 *
 * Numbers after the kind are little-endian, times are milliseconds of the wall clock, and items have the form of item_field.h.
 * In a table with a history, the actor has its highest bit set, and the table's version u64 follows the cascade depth.
 * An intent holds the new item and no effects, because buckets, counts and sequence numbers change until it is resolved.
 * If the second round prepares the claims of some indexes, the actor has the bit 0x20 set, and length u32 ▸ their ids u32 precede pk.
 * Under a shared lock (shared_lock.h), the actor has the bit 0x40 set, and the item has only the key and the amounts to add.
 *
 * Writers append, and failures show in pl_buf_status(). Readers return views.
 */

/** Names an attempt of a coordinator, or a prepare of a participant. It is never used again. Zeroes: none. */
struct pl_lock_id {
    uint64_t term, counter;
    uint16_t group, retry;
};

void pl_lock_id_put(struct pl_buf *out, struct pl_lock_id id);
struct pl_lock_id pl_lock_id_take(struct pl_fields *in);

static inline bool pl_lock_id_equal(struct pl_lock_id a, struct pl_lock_id b)
{
    return a.counter == b.counter && a.term == b.term && a.group == b.group && a.retry == b.retry;
}

/** The older request goes first. A wrong clock affects only fairness. Zeroes: none yet. */
struct pl_priority {
    uint64_t time_ms, serial;
};

void pl_priority_put(struct pl_buf *out, struct pl_priority priority);
struct pl_priority pl_priority_take(struct pl_fields *in);

static inline bool pl_priority_is_older(struct pl_priority a, struct pl_priority b)
{
    return a.time_ms != b.time_ms ? a.time_ms < b.time_ms : a.serial < b.serial;
}

/* ---- lock keys ---- */

/** The numbers are on disk. lock_table.h says which modes conflict. */
enum pl_lock_mode { PL_LOCK_READ, PL_LOCK_RESERVE, PL_LOCK_WRITE, PL_LOCK_ADD };

/** Equal hashes of different keys only make a request wait in vain. */
struct pl_lock_key {
    uint64_t pk_hash;
    uint64_t item_hash; /* 0: all items with that partition key, in all tables */
    enum pl_lock_mode mode;
};

enum { PL_LOCK_KEY_BYTES = 1 + 8 + 8 };

void pl_lock_key_put(struct pl_buf *keys, struct pl_lock_key key);
/** False at the end, or if `in` fails. */
bool pl_lock_key_take(struct pl_fields *in, struct pl_lock_key *out);

struct pl_lock_key pl_lock_key_of(const struct pl_place *place, enum pl_lock_mode mode);

/** Append the keys of a prepared operation: of its item, its query or its children, of its read set in `read_mode`, and of unique.h. */
void pl_lock_keys_of(const struct pl_operation *op, enum pl_lock_mode read_mode, struct pl_buf *keys);

/* ---- intents ---- */

struct pl_intent {
    uint16_t partition;
    uint32_t table_id;
    enum pl_actor actor;
    uint8_t cascade_depth;
    struct pl_bytes pk, tail;
    bool has_item;
    bool adds; /* `item` has the key and the amounts */
    struct pl_item item;
    uint64_t table_version;          /* at the prepare; 0: the table had no history */
    struct pl_bytes results;         /* of the indexes' functions */
    struct pl_bytes claimed_indexes; /* ids u32 */

    bool is_claim; /* then it has only `partition` and `claim`, and its `table_id` is 0, which no table has */
    struct pl_claim_change claim;
};

/**
 * `item` is NULL for a delete, and has the amounts if the write shares its lock. Append the results, and then call
 * pl_fields_end_sized() with what this has returned.
 */
size_t pl_intent_begin(struct pl_buf *intents, const struct pl_operation *write, const struct pl_table *table,
                       const struct pl_item *item);
void pl_intent_put_claim(struct pl_buf *intents, const struct pl_claim_change *change);
/** False at the end, or if `in` fails. */
bool pl_intent_take(struct pl_fields *in, struct pl_intent *out);

/* ---- records ---- */

enum { PL_LOCK_RECORD_KEY_BYTES = 2 + 1 + 4 + 20 };

/** `kind` is PL_KIND_LOCK or PL_KIND_COMMIT. With an id of zeroes, it is the lowest key of that kind in the partition. */
struct pl_bytes pl_lock_record_key(uint8_t key[PL_LOCK_RECORD_KEY_BYTES], enum pl_key_kind kind,
                                   uint16_t partition, struct pl_lock_id id);

struct pl_lock_record {
    uint16_t partition, coordinator; /* both are partitions */
    struct pl_lock_id prepare, attempt;
    struct pl_priority priority;
    struct pl_bytes keys, intents;
};

/** Append the effect that stores the record. */
void pl_lock_record_put(struct pl_buf *change, const struct pl_lock_record *record);
/** PL_ECORRUPT. */
int pl_lock_record_read(struct pl_bytes key, struct pl_bytes value, struct pl_lock_record *out);

struct pl_commit_record {
    uint16_t partition;
    struct pl_lock_id attempt;
    uint64_t time_ms;    /* not before the time of any participant */
    uint64_t token_hash; /* 0: it has no token */
    struct pl_bytes prepares;
};

enum { PL_COMMIT_PREPARE_BYTES = 2 + 20 };

void pl_commit_record_put(struct pl_buf *change, const struct pl_commit_record *record);
/** PL_ECORRUPT. */
int pl_commit_record_read(struct pl_bytes key, struct pl_bytes value, struct pl_commit_record *out);

#endif
