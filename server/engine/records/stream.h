/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_RECORDS_STREAM_H
#define PL_ENGINE_RECORDS_STREAM_H

#include "engine/records/sequence.h"
#include "model/operation.h"
#include "storage/store/state.h"

/**
 * A table's stream: the changes of its items, in order. Each partition has its own part of it, so all records
 * of one item, and of one partition key, stand in order in one partition. The change that modifies an item
 * also contains its stream record (change.h), so neither exists without the other.
 *
 *     key     partition u16 ▸ STREAM ▸ stream id u32 ▸ sequence u64                   (big-endian)
 *     value   format u8 (1) ▸ event u8 ▸ view u8 ▸ actor u8 ▸ cascade depth u8 ▸ parts u8 ▸ at ms u64 ▸
 *             the parts that are there, of keys, new image, old image: size u32 ▸ length u32 ▸ item bytes
 *                                                                                      (little-endian)
 *
 * A global table's records have format 3. After the time they have: flags u8 (1: remote, 2: conflict, 4: rejoin) ▸ length u8 ▸
 * region. Only a database with PL_FEATURE_HISTORY_GAPS has the last flag.
 *
 * The keys are stored separately only when no image has them. Sequence numbers grow within a partition, with
 * gaps (sequence.h), and begin with 1. Number 0 holds how far a partition has been trimmed, if it was: format
 * u8 (2) ▸ sequence u64. A reader has missed records only when that number is higher than the last record
 * that it saw. Trimmed records stay in the store while they are in a trigger's backlog (backlog.h).
 */
enum pl_stream_event { PL_STREAM_INSERT = 1, PL_STREAM_MODIFY, PL_STREAM_REMOVE };

/** "insert", "modify", "remove". */
const char *pl_stream_event_name(enum pl_stream_event event);

/** Where a write to a global table was made. Zeroes for a local table. */
struct pl_stream_origin {
    /** An expiry belongs to the item's last writer, or if that was removed, to the first region by name. */
    struct pl_bytes region;
    bool is_remote; /* that is not this database's incarnation */
    bool
        is_conflict; /* the old item was written here, and this write did not build on it. The images may be equal */
    /** It was in a backup, or a rejoin has brought it after a restore. A trigger may have handled it before that restore. */
    bool is_from_rejoin;
};

/** Why such a record becomes a dead letter, if running it again could repeat an effect that the restore has not undone. */
#define PL_STREAM_REJOIN_ERROR                                                                               \
    "the table has rejoined or was restored, and the trigger may have handled this change before: replay "   \
    "or purge it"

/** If this is a record of a global table's stream, append it with `is_from_rejoin` and return 1. Otherwise 0, or PL_ENOMEM. */
int pl_stream_restore_record(struct pl_bytes key, struct pl_bytes value, struct pl_buf *out);

/** Views into the bytes from which it was read. */
struct pl_stream_record {
    uint16_t partition;
    uint64_t sequence;
    enum pl_stream_event event;
    enum pl_stream_view view; /* of the table when it was written */
    enum pl_actor actor;
    uint8_t cascade_depth;
    int64_t at_ms; /* wall clock of the leader */
    bool has_new, has_old;
    struct pl_item new, old;
    bool has_keys; /* no image has them: pl_stream_record_keys() finds them in either case */
    struct pl_item keys;
    struct pl_stream_origin origin;
};

/** One write's part in the stream of its table. Either item may be NULL, not both; they differ, except in a conflict. */
struct pl_stream_write {
    const struct pl_table *table; /* with a stream */
    uint16_t partition;
    uint64_t sequence; /* drawn for it: pl_sequences_draw() */
    const struct pl_item *old, *new;
    enum pl_actor actor;
    uint8_t cascade_depth;
    int64_t at_ms;
    struct pl_stream_origin origin;
};

/** Append the effect to `change`. */
void pl_stream_append(const struct pl_stream_write *write, struct pl_buf *change);

/** Room for a record's store key. */
enum { PL_STREAM_KEY_BYTES = 2 + 1 + 4 + 8 };
struct pl_bytes pl_stream_key(uint8_t key[PL_STREAM_KEY_BYTES], uint16_t partition, uint32_t stream_id,
                              uint64_t sequence);

/** Read a record from what is stored. PL_ECORRUPT when it is none. */
int pl_stream_record_read(struct pl_bytes key, struct pl_bytes value, struct pl_stream_record *out);

/** The item of the key attributes alone: a view into the record, or built at the end of `buf`. PL_ENOMEM. */
int pl_stream_record_keys(const struct pl_stream_record *record, const struct pl_key_schema *keys,
                          struct pl_buf *buf, struct pl_item *out);

/** The size that DynamoDB would report: of keys and images. */
uint32_t pl_stream_record_size_bytes(const struct pl_stream_record *record, const struct pl_key_schema *keys);

/** The record as DynamoDB's API shows it. Uses `buf` and fails as pl_stream_record_keys(). */
int pl_stream_record_to_reply(const struct pl_stream_record *record, const struct pl_key_schema *keys,
                              struct pl_buf *buf, struct pl_reply_record *out);

/**
 * A walk upwards over one partition of a stream. The snapshot must be renewed, and have no other walk
 * meanwhile. Views are good until the snapshot is reset. Records that are written meanwhile may be seen or
 * not, but never one without those before it. PL_ENOTFOUND: no more; PL_ECORRUPT; PL_EIO.
 */
struct pl_stream_walk {
    struct pl_snapshot *snapshot;
    uint32_t stream_id;
    uint16_t partition;
};
/** The first record with `sequence` or a higher one. */
int pl_stream_seek(const struct pl_stream_walk *walk, uint64_t sequence, struct pl_stream_record *out);
/** The one after the last. */
int pl_stream_next(const struct pl_stream_walk *walk, struct pl_stream_record *out);

/**
 * The last sequence number that was trimmed from this partition; 0: none. Ends the walk. Call it after a
 * walk: then it also covers what was trimmed during the walk. A reader whose position is lower has missed
 * records.
 */
int pl_stream_trimmed(const struct pl_stream_walk *walk, uint64_t *out);

/** The sequence number of the partition's last record, even if it was trimmed; 0: it never had one. Ends the walk. */
int pl_stream_last(const struct pl_stream_walk *walk, uint64_t *out);

/** Append to `change`, before the deletions, that the records up to `sequence` are trimmed. */
void pl_stream_append_trim(struct pl_buf *change, uint16_t partition, uint32_t stream_id, uint64_t sequence);

#endif
