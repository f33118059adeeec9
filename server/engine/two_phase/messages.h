/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_TWO_PHASE_MESSAGES_H
#define PL_ENGINE_TWO_PHASE_MESSAGES_H

#include "engine/execute/commit.h"
#include "model/tables.h"
#include "storage/ring/rpc.h"

/**
 * What coordinators and participants say to each other (storage/ring/rpc.h). Ids and priorities have the form of engine/execute/lock.h.
 *
 *     PREPARE    attempt ▸ part u16 ▸ priority ▸ coordinator u16 ▸ catalog version u64 ▸ purpose u8 ▸ flags u8 ▸ seed u64 ▸
 *                read set ▸ request (model/wire.h) ▸ for each child: is final u8 ▸ pk ▸ tail
 *                or, in the second round, after the seed: changes of claims (engine/records/claim.h)
 *     PREPARED   attempt ▸ part u16 ▸ result u8 ▸ partition u16 ▸ prepare id ▸ marks u8 ▸ time u64 ▸ with the mark 2: changes of claims ▸
 *                reply (model/wire.h)
 *     RESOLVE    attempt ▸ partition u16 ▸ prepare id ▸ commits u8 ▸ if it does: time u64, which older releases omit and ignore
 *     RESOLVED   attempt ▸ partition u16 ▸ is owner u8 ▸ in the second round: 1 u8
 *     INQUIRE    attempt ▸ partition u16 ▸ prepare id ▸ coordinator u16
 *
 * The flags are 1 for `holds_nothing` and 2 for `only_validates`.
 * The mark 1 means `out_of_time`. Read set, request, pk, tail and changes of claims follow their length u32.
 * Writers append. Readers fail on what is malformed.
 */
enum pl_prepare_purpose {
    PL_PREPARE_TRANSACTION, /* of a client */
    PL_PREPARE_FUNCTION,    /* the commit of a function transaction */
    PL_PREPARE_RESERVATION, /* of a read set */
    PL_PREPARE_CLAIMS,      /* the second round (engine/execute/claims.h) */
};

struct pl_prepare_message {
    struct pl_lock_id attempt;
    uint16_t part;
    struct pl_priority priority;
    uint16_t coordinator;
    uint64_t catalog_version;
    enum pl_prepare_purpose purpose;
    bool holds_nothing;
    bool only_validates;     /* wait for write locks and evaluate, but take no locks */
    bool is_single;          /* its only child is a write outside a transaction */
    struct pl_commit commit; /* only the read set and its seed */
    struct pl_operation op;  /* a TRANSACT_GET or TRANSACT_WRITE of the participant's children */
    struct pl_bytes claims;  /* of the second round, whose `op` has no children */
};

/** The children are prepared. They may be shallow copies, and only what an evaluation needs is sent. */
void pl_prepare_message_write(const struct pl_prepare_message *prepare, struct pl_buf *out);

/**
 * A *probe* is a prepare without a request, and with a catalog version that no group has. Every release answers it with RETRY, after
 * its answers to earlier messages. Since 0.7.0 it is ignored while the attempt waits for locks.
 */
void pl_prepare_message_write_probe(struct pl_lock_id attempt, uint16_t part, struct pl_buf *out);

/** Make `to` such a copy. It owns nothing. */
void pl_prepare_message_copy_child(struct pl_operation *to, const struct pl_operation *child);

/**
 * `out` is zeroes, must not move afterwards, and needs pl_operation_deinit() also after a failure. PL_EMOVED: the sender's
 * catalog is not that of `tables`, so only the fields before the read set are valid. PL_ESYNTAX, PL_ENOMEM.
 */
int pl_prepare_message_read(struct pl_bytes body, const struct pl_tables *tables, uint32_t partition_count,
                            struct pl_prepare_message *out);

enum pl_prepare_result {
    PL_PREPARED_LOCKED,
    PL_PREPARED_REFUSED, /* the reply says why */
    PL_PREPARED_DIED,    /* an older request is in the way */
    PL_PREPARED_MOVED,   /* the group does not own `partition` */
    PL_PREPARED_RETRY,   /* the catalogs differ, or the first answer was lost */
};

/** The bits in the `retry` of a prepare id. */
enum {
    PL_PREPARE_IN_MEMORY = 1, /* its locks are only in the memory of the coordinator's own leader */
    PL_PREPARE_OF_CLAIMS = 2, /* of the second round. One partition can be in both rounds */
};

static inline bool pl_prepare_is_of_claims(struct pl_lock_id prepare)
{
    return (prepare.retry & PL_PREPARE_OF_CLAIMS) != 0;
}

struct pl_prepared {
    struct pl_lock_id attempt;
    uint16_t part;
    enum pl_prepare_result result;
    uint16_t partition;
    struct pl_lock_id prepare;
    bool out_of_time; /* see struct pl_transact */
    uint64_t time_ms;
    struct pl_bytes
        claims; /* a view: the changes that the writes yield, or those that the second round refuses */
    struct pl_bytes reply; /* a view. The writer's caller appends it */
};

void pl_prepared_write(const struct pl_prepared *prepared, struct pl_buf *out);
bool pl_prepared_read(struct pl_bytes body, uint32_t partition_count, struct pl_prepared *out);

/** RESOLVE, RESOLVED or INQUIRE. A RESOLVE that aborts and has no prepare id ends all that a group has of the attempt. */
struct pl_resolution {
    struct pl_lock_id attempt;
    uint16_t partition;        /* of the locks */
    struct pl_lock_id prepare; /* a RESOLVED has only its round */
    bool commits, is_owner;
    uint16_t coordinator;
    uint64_t time_ms; /* of the commit; 0: unknown */
};

/** As pl_rpc_queue_send(). */
void pl_resolution_send(struct pl_rpc_queue *rpcs, uint16_t group, enum pl_group_message_kind kind,
                        const struct pl_resolution *resolution, uint64_t batch);
bool pl_resolution_read(struct pl_bytes body, enum pl_group_message_kind kind, uint32_t partition_count,
                        struct pl_resolution *out);

#endif
