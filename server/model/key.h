/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_KEY_H
#define PL_MODEL_KEY_H

#include "model/item.h"

/**
 * Where an item stands in the store. A key is made of encoded components whose byte order is their value
 * order:
 *
 *     N      pl_number_encode()
 *     S, B   every 00 becomes 00 FF, and 00 01 ends it: a prefix sorts first
 *
 *     store key = partition u16 ▸ kind u8 ▸ id u32 ▸ hash64(pk) ▸ 00 ▸ pk ▸ tail
 *                                                              ▸ 01 ▸ XXH3-128(pk) ▸ tail    when pk is long
 *     tail      = sort key components ▸ for index entries: the base table's pk ▸ sk (the item's identity)
 *
 * All integers are big-endian. LMDB holds keys of at most 511 bytes. A key is *shortened* when it has a
 * digest in it, or when its tail was cut to fit. Several items may share a shortened key. The record under it
 * holds them all with their full keys, in the order of these (record.h). So a collision can never return the
 * wrong item.
 */
enum {
    PL_KEY_BYTES_MAX = 511,
    PL_PARTITION_KEY_MAX = 2048, /* bytes of a value, as DynamoDB limits it */
    PL_SORT_KEY_MAX = 1024,
    PL_KEY_PLAIN_PK_MAX = 128,      /* a longer encoded pk is replaced by its digest */
    PL_KEY_KIND_BYTES = 2 + 1,      /* what the keys of one kind in one partition share */
    PL_KEY_SPACE_BYTES = 2 + 1 + 4, /* and those of one keyspace */
    PL_KEY_PREFIX_BYTES = 2 + 1 + 4 + 8,
    PL_KEY_HEAD_BYTES = PL_KEY_PREFIX_BYTES + 1, /* what stands before pk ▸ tail in a whole key */
    PL_KEY_COMPONENTS_MAX = 4, /* partition key attributes, and sort key attributes, of an index */
};

/** What a store key leads to. The number is on disk: never reuse one. */
enum pl_key_kind {
    PL_KIND_CATALOG = 1, /* tables, and the remains of dropped ones, by id */
    PL_KIND_HEAD = 2,    /* a partition's applied index and its counters */
    PL_KIND_GROUP = 3,   /* how much of its cluster's log is applied */
    PL_KIND_RING = 4,    /* the ring metadata, in partition 0 */
    PL_KIND_OWNER = 5,   /* which partitions a group of a ring owns, and its last move, in partition 0 */
    PL_KIND_DISCARD = 6, /* the markers of storage/store/discards.h, in partition 0 */
    PL_KIND_ARCHIVE = 7, /* a group's last stamp and how far it is archived, in partition 0 */
    PL_KIND_ITEM = 16,
    PL_KIND_LOCAL_INDEX = 17,
    PL_KIND_GLOBAL_INDEX = 18,
    PL_KIND_INDEX_PLACE = 19, /* where an index's function put an item's entry, by the item's key */
    PL_KIND_EXPIRY = 20,      /* items by the second in which they expire, under the table's expiry id */
    PL_KIND_STREAM = 21,      /* what happened to items, by sequence number, under the stream's id */
    PL_KIND_TRIGGER = 22,     /* how far a trigger has come, and its dead letters, under the trigger's id */
    PL_KIND_JOB = 23,         /* the state of a job's latest run, by the hash of its name */
    PL_KIND_TOKEN = 24,       /* a transaction's ClientRequestToken */
    PL_KIND_TOKEN_AGE = 25,   /* the same by the time it was used */
    PL_KIND_COLLECTION = 26,  /* the size of what shares one partition key value */
    /* Only in a ring. */
    PL_KIND_OUTBOX = 27, /* index entries on their way to another partition */
    PL_KIND_INBOX = 28,  /* how many of those have arrived */
    PL_KIND_LOCK = 29,   /* a partition's share of a prepared transaction */
    PL_KIND_COMMIT = 30, /* a committed transaction that may still hold locks */
    /* Of a global table, under its versions id: see engine/records/version.h. */
    PL_KIND_VERSION = 31, /* an item's timestamp, by the item's key */
    PL_KIND_CHANGED = 32, /* keys in the order of their last change, by sequence number */
    PL_KIND_REGION = 33,  /* positions in other regions, and how far tombstones are purged */
    /* Point-in-time recovery and backups: see model/recovery.h. */
    PL_KIND_HISTORY = 34, /* previous images of items, by sequence number, under the history's id */
    PL_KIND_RESTORE = 35, /* how far a restore has come in the partition, under its fill id */

    PL_KIND_MIGRATION = 36, /* which items have passed a migration, under its id */
    PL_KIND_UNIQUE = 40,    /* how many entries of a unique index have a value, under the index's id */

    /* the additions that a trigger has stored for a record, under the trigger's id */
    PL_KIND_ADDITION_MARK = 45,
    PL_KIND_CLAIM = 46, /* who has a value of a unique global index, under the index's id */
    PL_KIND_RANK = 47,  /* how many entries of a ranked index begin with some digits, under the index's id */
};

struct pl_key {
    uint8_t bytes[PL_KEY_BYTES_MAX];
    uint16_t len;
    bool shortened;
};

static inline struct pl_bytes pl_key_view(const struct pl_key *key)
{
    return pl_bytes(key->bytes, key->len);
}

/**
 * Where an item or index entry stands: its store key, and for when that had to be shortened and others may share it,
 * its full key. Views of memory that somebody else owns: engine/records/place.h makes them.
 */
struct pl_place {
    struct pl_bytes key;
    struct pl_bytes full; /* pk ▸ tail; empty: the key is whole */
};

/** Append one component. `value` is S, N or B and within its length limit (the caller checked). */
void pl_key_append_component(struct pl_buf *out, struct pl_value value);

/** The length of the component of `type` at the front of `in`, 0 when there is no whole one. */
size_t pl_key_component_length(struct pl_bytes in, enum pl_type type);

/**
 * Read the component back as a value, append it through the builder (whose `pl_builder_name` was called
 * before), and step over it. PL_ECORRUPT when there is no whole one, PL_ENOMEM: nothing was stepped over or
 * appended. The builder's own failures show when it is finished.
 */
int pl_key_decode_component(struct pl_bytes *in, enum pl_type type, struct pl_builder *b,
                            struct pl_arena *arena);

/** XXH3-64 of the encoded partition key: the item's place on the ring. */
uint64_t pl_key_hash(struct pl_bytes pk);

/** The partition a hash falls in: the top bits. `partition_count` is a power of two. */
static inline uint16_t pl_key_partition(uint64_t hash, uint32_t partition_count)
{
    return partition_count == 1 ? 0 : (uint16_t)(hash >> (64 - __builtin_ctz(partition_count)));
}

/**
 * A number by which to sort keys with this hash, so that they come in the store's order at 64 places in turn. Plain order would
 * keep one group of a ring busy at a time.
 */
static inline uint64_t pl_key_spread_order(uint64_t hash)
{
    return hash << 6 | hash >> 58;
}

/** Which table or index the entries belong to, and how many partitions there are. */
struct pl_keyspace {
    enum pl_key_kind kind;
    uint32_t id;
    uint32_t partition_count;
};

/** Build the store key of (pk, tail), both encoded. */
void pl_key_build(struct pl_key *out, const struct pl_keyspace *space, struct pl_bytes pk,
                  struct pl_bytes tail);

/**
 * The same in place: `bytes` has PL_KEY_HEAD_BYTES of room, then pk ▸ tail. False when the key must be
 * shortened; then nothing is written.
 */
bool pl_key_complete(char *bytes, const struct pl_keyspace *space, size_t pk_len, size_t tail_len);

/**
 * A key that begins with a second, for expiries:
 *
 *     partition u16 ▸ kind u8 ▸ id u32 ▸ second u64 ▸ hash64(pk) ▸ pk ▸ tail, cut and shortened as above
 */
void pl_key_build_at(struct pl_key *out, const struct pl_keyspace *space, uint64_t second, struct pl_bytes pk,
                     struct pl_bytes tail);

/**
 * The store key at which a walk over `pk` starts, from the first tail that is not before `tail`. It has the
 * same bytes as pl_key_build() gives, so that seeking to it finds the first candidate. `prefix_len` receives
 * the length of the part that all entries of `pk` share.
 */
void pl_key_seek(struct pl_key *out, const struct pl_keyspace *space, struct pl_bytes pk,
                 struct pl_bytes tail, uint16_t *prefix_len);

/** The smallest store key of hash `hash` or higher: where a scan (or a segment of one) starts. */
void pl_key_scan_start(struct pl_key *out, const struct pl_keyspace *space, uint64_t hash);

/** True when `key` (from the store) belongs to `space`; `hash` receives its hash. */
bool pl_key_in_space(struct pl_bytes key, const struct pl_keyspace *space, uint64_t *hash);

/** The smallest store key of the keyspace in a partition whose next eight bytes (hash, second) are `from` or more. */
void pl_key_partition_start(struct pl_key *out, const struct pl_keyspace *space, uint16_t partition,
                            uint64_t from);

/** True when `key` belongs to the keyspace's part in the partition, whatever its next eight bytes are. */
bool pl_key_in_partition(struct pl_bytes key, const struct pl_keyspace *space, uint16_t partition);

/**
 * The smallest byte string greater than every string that begins with `prefix`;
 * false when there is none. For upper bounds of begins_with().
 */
bool pl_key_successor(struct pl_bytes prefix, struct pl_buf *out);

#endif
