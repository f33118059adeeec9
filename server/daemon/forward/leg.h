/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_FORWARD_LEG_H
#define PL_DAEMON_FORWARD_LEG_H

#include "daemon/forward/token_route.h"
#include "daemon/loop/loop.h"
#include "daemon/rpc/port.h"

/** A text search asks a group for all its partitions at once. Each try changes some of the wanted ones to named. */
enum pl_leg_mark { PL_LEG_UNWANTED, PL_LEG_WANTED, PL_LEG_NAMED };

/**
 * One operation on its way to the group that owns its partitions. It is sent again while groups refuse it, because a
 * partition is moving or their tables differ from this node's. Only scatter.c and the files ring_*.c use this.
 */
struct pl_leg {
    /* The owner sets these. The rest begins as zeroes, and pl_leg_deinit() frees it. */
    struct pl_loop *loop;
    struct pl_operation *op;      /* which no router has seen */
    const struct pl_link *client; /* as in struct pl_forward */
    bool needs_plan;              /* the reply also sets `plan.table` and `plan.index` */
    uint32_t pause_ms;            /* before its first try */
    uint32_t first;               /* SCAN, SEARCH, DESCRIBE: no earlier partition is read */
    uint32_t end;   /* SEARCH: neither this partition nor a later one is read; 0: no such limit */
    uint8_t *marks; /* a text search's, instead of `end`: an enum pl_leg_mark for each partition */
    /** `op` has its rows and its reply. PL_ENOTLEADER: its group has no leader. Never called within pl_leg_send(). */
    void (*done)(struct pl_leg *leg);
    void *owner;

    /** It was not sent, and has no reply: each child needs a leg. Newer tables may show that only after a refusal. */
    bool is_valid_batch;

    /* Where it was sent last. */
    uint16_t group;
    uint32_t partition;
    uint32_t next; /* of a SCAN or DESCRIBE: the partition to go on with; 0: none is left */

    struct pl_forward forward;
    struct pl_buf request, reply;
    struct pl_tables *tables;
    uint16_t *partitions;     /* of a transaction's children */
    struct pl_role *role;     /* in `group` */
    uint64_t crossings;       /* that its reply makes the watermark cover; 0: none */
    uint64_t index_crossings; /* the same */
    bool has_key;             /* it concerns one partition key of a table or local index */
    uint64_t key_hash;
    uint32_t refusals;
    uint32_t token_steps;
    uint64_t begun_ms;
    struct pl_token_route token;
};

/** False: `op` has failed at once, or `is_valid_batch`. It may be sent again afterwards, or after `done`. */
bool pl_leg_send(struct pl_leg *leg);

void pl_leg_deinit(struct pl_leg *leg);

/**
 * Answer a GET from the replica on this node, with all checks of a leg but without an RPC. It sets `plan.table`. False: it needs a
 * leg, and is unchanged.
 */
bool pl_leg_get_directly(struct pl_loop *loop, struct pl_operation *op);

/** As `leg->next`, but past the runs of `group`. Each run of a group without a leader would wait for one. */
uint32_t pl_leg_next_without(const struct pl_leg *leg, uint16_t group);

static inline bool pl_leg_is_batch(const struct pl_operation *op)
{
    return op->name == PL_OP_BATCH_GET || op->name == PL_OP_BATCH_WRITE;
}

#endif
