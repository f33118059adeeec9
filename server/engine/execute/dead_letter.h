/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_EXECUTE_DEAD_LETTER_H
#define PL_ENGINE_EXECUTE_DEAD_LETTER_H

#include "engine/execute/read.h"
#include "engine/records/stream.h"
#include "model/tables.h"

/**
 * A dead letter: a stream record that a trigger could not handle, kept until somebody reads, replays or purges it.
 *
 *     key     partition u16 ▸ TRIGGER ▸ trigger id u32 ▸ sequence u64 of the record           (big-endian)
 *     value   01 ▸ attempts u32 ▸ failed at ms u64 ▸ error length u16 ▸ error ▸ the record, as in the stream
 *                                                                                             (little-endian)
 *
 * The value of a tracked letter begins with 02, and needs PL_FEATURE_RELEASE_7. Its name is "partition-sequence", such as "12-4711".
 */
struct pl_dead_letter {
    uint16_t partition;
    uint64_t sequence;
    uint32_t attempts; /* 0: it was never run */
    bool is_tracked;   /* it was stored with a record of engine/records/fresh_letter.h */
    int64_t failed_ms;
    struct pl_bytes error;
    struct pl_bytes record; /* for pl_dead_letter_record() */
};

enum {
    PL_DEAD_LETTER_KEY_BYTES = 2 + 1 + 4 + 8,
    PL_DEAD_LETTER_NAME_BYTES = 32,
    PL_DEAD_LETTER_ERROR_MAX = 1000,
    PL_DEAD_LETTERS_PAGE_DEFAULT = 100
};

struct pl_bytes pl_dead_letter_key(uint8_t key[PL_DEAD_LETTER_KEY_BYTES], uint16_t partition,
                                   uint32_t trigger_id, uint64_t sequence);

/** Append the value alone. */
void pl_dead_letter_encode(const struct pl_dead_letter *letter, struct pl_buf *out);

/** Append the effect that stores the dead letter. A lack of memory shows in both buffers. */
void pl_dead_letter_put(struct pl_buf *change, uint32_t trigger_id, const struct pl_dead_letter *letter,
                        struct pl_buf *scratch);
void pl_dead_letter_delete(struct pl_buf *change, uint32_t trigger_id, uint16_t partition, uint64_t sequence);

/** PL_ECORRUPT when the bytes are no dead letter. The result has views into them. */
int pl_dead_letter_read(struct pl_bytes key, struct pl_bytes value, struct pl_dead_letter *out);

/** The record it keeps, without `is_from_rejoin`: whoever replays it has decided that it must run. PL_ECORRUPT. */
int pl_dead_letter_record(const struct pl_dead_letter *letter, uint32_t stream_id,
                          struct pl_stream_record *out);

void pl_dead_letter_name(const struct pl_dead_letter *letter, char name[PL_DEAD_LETTER_NAME_BYTES]);
/** False when the text is not the name of a dead letter. */
bool pl_dead_letter_parse_name(struct pl_bytes name, uint16_t *partition, uint64_t *sequence);

/**
 * The trigger's first dead letter at (partition, sequence) or after it. The snapshot must be renewed, and
 * have no other walk. PL_ENOTFOUND: there is none.
 */
int pl_dead_letter_find(struct pl_snapshot *snapshot, uint32_t partition_count, uint32_t trigger_id,
                        uint16_t partition, uint64_t sequence, struct pl_dead_letter *out);

/**
 * Run a PL_OP_DEAD_LETTERS. Each row is an item with a dead letter's record and its failure. The rows begin
 * at `asked.dead_letter` (empty: at the first) or after the one of `asked.walk.start_key`. A page has at most
 * `asked.walk.limit` rows (0: 100), and at most PL_PAGE_BYTES_MAX bytes. When there are more, the reply's last
 * key is the id of the last row. One that is routed lists only its run, on a page that has `asked.walk.page_bytes` already.
 */
int pl_dead_letters_list(struct pl_read_context *context, struct pl_operation *op,
                         const struct pl_tables *tables);

/**
 * The place of the first dead letter that the operation asks for: by its id, or after its start key, but not before its run.
 * PL_EINVALID with a sentence.
 */
int pl_dead_letters_start(struct pl_operation *op, uint16_t *partition, uint64_t *sequence);

/** Set the reply's last key to a dead letter's name, as in {"id":"12-4711"}. It is stored in `op->reply_bytes`. PL_ENOMEM. */
int pl_dead_letters_set_last_key(struct pl_operation *op, struct pl_bytes name);

/** The trigger that an operation names by table and `index_name`. PL_ENOTABLE, PL_ENOTFOUND with a sentence. */
int pl_dead_letters_find_trigger(struct pl_operation *op, const struct pl_tables *tables,
                                 const struct pl_table **table, const struct pl_trigger **trigger);

#endif
