/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_RING_LOCAL_H
#define PL_STORAGE_RING_LOCAL_H

#include "storage/disk/datadir.h"
#include "storage/ring/metadata.h"

/**
 * A node's own copy of the ring metadata, kept in DIR/ring, and which replicas its files belong to. A node stores each
 * version before it acts on it. When its replica of a group changes, it goes on like this, and repeats the rest after a
 * crash:
 *
 *     adopt ─▸ (close the old replica) ─▸ delete its files ─▸ hold ─▸ (open the new one)
 *
 * So the files of one replica are never opened as another's. All functions that take `why` wait for the disk.
 */
struct pl_ring_local {
    struct pl_ring ring;
    uint32_t held_count;
    struct pl_ring_held {
        uint16_t group, replica;
    } held[PL_RING_HELD_MAX];
};

/** `out` is zeroed. Without the file the ring is off, and the files are those of the member with the node's number. */
int pl_ring_local_load(const struct pl_datadir *dir, struct pl_ring_local *out, struct pl_reason *why);

/**
 * Store a committed version, unless it is no newer. `members` are those that the node's replica of the meta group has applied,
 * or zeroes. PL_ENOTFOUND: the node was a member, and this version lacks it. After any failure nothing has changed.
 */
int pl_ring_local_adopt(struct pl_ring_local *local, struct pl_datadir *dir, const struct pl_ring *ring,
                        const struct pl_members *members, struct pl_reason *why);

/** A node's part in one group. Its files may be opened only if `held` is `wanted`. */
struct pl_ring_holding {
    uint16_t group;
    uint16_t held;   /* the replica that the files belong to; 0: there are none */
    uint16_t wanted; /* the one that the node should hold; 0: none */
    bool founds;     /* that one begins the group's log */
};

/** All groups that the node holds or should hold, those to be deleted first. Returns how many. */
uint32_t pl_ring_local_holdings(const struct pl_ring_local *local, const struct pl_datadir *dir,
                                struct pl_ring_holding out[2 * PL_RING_HELD_MAX]);

/** Call this after pl_datadir_remove_shard(): the group's next files belong to `replica`; 0: there will be none. */
int pl_ring_local_hold(struct pl_ring_local *local, const struct pl_datadir *dir, uint16_t group,
                       uint16_t replica, struct pl_reason *why);

#endif
