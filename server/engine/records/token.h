/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_RECORDS_TOKEN_H
#define PL_ENGINE_RECORDS_TOKEN_H

#include "base/trusted_clock.h"
#include "engine/records/write_view.h"
#include "model/operation.h"

/**
 * A transaction's ClientRequestToken, kept for ten minutes so that a retry finds that the transaction is
 * done. Its two records are part of the transaction's own change, in the coordinator's partition:
 *
 *     TOKEN      partition ▸ kind ▸ 0 u32 ▸ hash64(token) ▸ token              ─▸ 01 ▸ time u64 ▸ digest 16 bytes
 *     TOKEN_AGE  partition ▸ kind ▸ 0 u32 ▸ time u64 (big-endian) ▸ token      ─▸ 01
 *
 * The token of a procedure call has the result after the digest, as an encoded value (PL_FEATURE_PROCEDURES).
 *
 * With PL_FEATURE_RING_TRANSACTIONS, the partition of the token's hash may have a pointer instead (model/token_home.h). It has the
 * same two keys, and its TOKEN record has the value 02 ▸ time u64 ▸ home u16.
 *
 * Times are milliseconds of the wall clock, because they must survive a restart. When the clock is set back,
 * a token lives longer, never shorter.
 */
enum {
    PL_TOKEN_LIFE_MS = 10 * 60 * 1000,
    PL_TOKEN_POINTER_LIFE_MS = 15 * 60 * 1000,
    PL_TOKEN_STEP_RECORDS = 256
};

struct pl_token {
    bool known;      /* there is a record, perhaps an old one */
    bool is_pointer; /* then it has `home` instead of a digest and a result */
    uint16_t home;
    uint64_t time_ms;
    struct pl_digest digest;
    struct pl_bytes result; /* a view; empty: none */
};

/** The store key that pl_token_find() reads, in `arena`. Its data is NULL if the token is too long, and without memory. */
struct pl_bytes pl_token_key(struct pl_bytes token, uint16_t partition, struct pl_arena *arena);

/** Look up `token`. PL_ECORRUPT: its record is damaged. */
int pl_token_find(const struct pl_write_view *view, struct pl_bytes token, uint16_t partition,
                  struct pl_token *out);

/** Append the records of a token that is used now, with `known->result`, or those of a pointer. They replace its old ones. */
void pl_token_set(struct pl_bytes token, uint16_t partition, const struct pl_token *known,
                  const struct pl_digest *digest, uint64_t now_ms, struct pl_buf *change);

/**
 * Append the removal of tokens of the partition that are too old, the oldest first, at most
 * PL_TOKEN_STEP_RECORDS. Nothing is appended when there is none. `*oldest_ms` is lowered to the time of the
 * partition's oldest token.
 */
int pl_token_sweep(const struct pl_write_view *view, uint16_t partition, struct pl_trusted_clock *trust,
                   uint64_t now_ms, struct pl_buf *change, uint64_t *oldest_ms);

/**
 * Append the removal of at most PL_TOKEN_STEP_RECORDS tokens of the partition, of any age. `next` is empty for the first call.
 * It receives the key at which the next call continues, and is empty again when no token is left.
 */
int pl_token_forget(const struct pl_write_view *view, uint16_t partition, struct pl_buf *next,
                    struct pl_buf *change);

/** Is a token of that time still remembered? `trust` may be NULL. */
bool pl_token_is_alive(struct pl_trusted_clock *trust, uint64_t time_ms, uint64_t now_ms);

/** The same for a known record, which may be a pointer. */
bool pl_token_record_is_alive(struct pl_trusted_clock *trust, const struct pl_token *record, uint64_t now_ms);

/** True for the key of a token's record, of either kind. */
bool pl_token_is_in(struct pl_bytes key);

/**
 * Compare a record of either kind with its key and with the other record of the pair. `*why_not` says what is
 * wrong, or is NULL. For `perilune check`. 0, or why nothing could be read.
 */
int pl_token_verify(const struct pl_write_view *view, struct pl_bytes key, struct pl_bytes value,
                    uint32_t partition_count, const char **why_not);

#endif
