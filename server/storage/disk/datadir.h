/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_DISK_DATADIR_H
#define PL_STORAGE_DISK_DATADIR_H

#include "base/clock.h"
#include "base/error.h"

#include "base/feature_set.h"
#include "storage/disk/disk.h"

/**
 * A data directory: which process has it open, what its files are called, and in which format.
 *
 *     DIR/format        one small checksummed text: format number, shards, partitions, id, cluster, features
 *     DIR/lock          locked while somebody has it open; holds that process's id
 *     DIR/inode         tells a copy from the original
 *     DIR/journal/N/    the journal of shard N
 *     DIR/data/N.mdb    the store of shard N, and N.mdb-lock beside it
 *     DIR/data/N.mdb-piece-K   the pieces of its sorted runs, if it has any
 *     DIR/data/.last-run when a server last ran (node/last_run.h)
 *     DIR/clock         only while the clock is in doubt (node/clock_file.h)
 *     DIR/fence         only for a while after the journal was cut (node/fence_file.h)
 *     DIR/neighbours    of a member of a cluster: where it has met others
 *     DIR/ring          of a node of a ring: the newest ring metadata that it knows (storage/ring/local.h)
 *     DIR/damaged/      of a member that is being rebuilt: its former files (quarantine.h)
 *
 * `format` is written under another name, synced and renamed before anything else is made. So a crash while a
 * directory is created leaves either a complete directory or only files that the next start replaces. Every
 * journal and every store carries the directory's id, so parts of different directories cannot be mixed.
 */
struct pl_datadir;

#define PL_DATADIR_CLOCK      "clock"
#define PL_DATADIR_DAMAGED    "damaged"
#define PL_DATADIR_FENCE      "fence"
#define PL_DATADIR_NEIGHBOURS "neighbours"

/** The server keeps the attribute lists of DAX clients in this file. It stays in place during a rebuild. */
#define PL_DATADIR_DAX_NAMES "dax.names"

enum {
    PL_DATADIR_FORMAT = 2,          /* of a one-node database */
    PL_DATADIR_FORMAT_MEMBER = 3,   /* of a member of a cluster */
    PL_DATADIR_FORMAT_FEATURES = 4, /* either of them, with a list of features (base/feature.h) */
    PL_DATADIR_ID_BYTES = 16,
    PL_DATADIR_NAME_MAX = 64, /* with its NUL */
    PL_DATADIR_ANY_NODE = UINT16_MAX,
    PL_DATADIR_SHARDS_MAX = 64,
    PL_DATADIR_PARTITIONS_MAX = 4096
};

struct pl_datadir_facts {
    uint32_t format;
    pl_feature_set features; /* when it was opened; see pl_datadir_features() */
    uint32_t shard_count;
    uint32_t partition_count;
    uint8_t id[PL_DATADIR_ID_BYTES];
    /* Of a member of a cluster; all is zero in a one-node database. */
    uint16_t node; /* its number in the cluster, from 1 on */
    uint8_t cluster[PL_DATADIR_ID_BYTES];
    char name[PL_DATADIR_NAME_MAX]; /* of the node */
    bool
        joined; /* it began with a copy of another's state, or waits for one; false: it has founded the cluster */
};

struct pl_datadir_options {
    uint32_t shard_count;          /* for a new directory; 0: 1. Cannot be changed later */
    uint32_t partition_count;      /* for a new directory; 0: 64. A power of two up to 4096 */
    pl_feature_set first_features; /* of a new directory, unless it joins a cluster */
    bool must_exist;               /* PL_ENOTFOUND instead of making one */
    struct pl_random random;       /* where a new directory's id comes from, and a new cluster's */
    /**
     * Not 0: it is a member's of a cluster, with this number. PL_DATADIR_ANY_NODE: with the one that it has; a new
     * one founds a cluster, as node 1. What the directory says already must agree with the rest.
     */
    uint16_t node;
    bool found; /* a one-node database may become a member's, and is never one again */
    bool joins; /* a new directory waits for a copy of its cluster's state; no other becomes a member's */
    pl_feature_set features; /* that a new member has from its beginning */
    struct pl_bytes name;    /* of the node; empty: n and its number. Letters, digits, `.`, `_` and `-` */
    const uint8_t *cluster;  /* its id; NULL: a new one for a new member */
};

/**
 * Lock the directory at `path`, make it when there is none, and read its format. `disk` must outlive it.
 *
 * PL_ELOCKED: `why` says which process has it. PL_EFORMAT: it was written by a newer version, is no data
 * directory, or a member's of a cluster and not asked for as such. PL_ECORRUPT: `format` fails its checksum or is
 * missing beside data. PL_ECONFIG: the options are not valid, or contradict the directory.
 */
int pl_datadir_open(const struct pl_disk *disk, const char *path, const struct pl_datadir_options *options,
                    struct pl_datadir **out, struct pl_reason *why);

/** What the directory at `path` says of itself, whoever has it open. PL_ENOTFOUND: it says nothing, or is not there. */
int pl_datadir_look(const struct pl_disk *disk, const char *path, struct pl_datadir_facts *out,
                    struct pl_reason *why);

/**
 * Make durable that the directory and its folders exist. Call it before the first write that must survive.
 * Not every start calls it, because it waits for the disk.
 */
int pl_datadir_sync(const struct pl_datadir *dir, struct pl_reason *why);

/**
 * True when its files were copied here, perhaps while a server wrote them, and are not verified yet. After
 * pl_datadir_mark_verified() it is false from the next opening on.
 */
bool pl_datadir_is_copy(const struct pl_datadir *dir);
void pl_datadir_mark_verified(const struct pl_datadir *dir);

/**
 * Add features to `format`, so that releases without them refuse the directory. Waits for the disk, unless it has
 * them all already. After a failure the file has the old list or the new one. Any thread.
 */
int pl_datadir_add_features(struct pl_datadir *dir, pl_feature_set features, struct pl_reason *why);
pl_feature_set pl_datadir_features(const struct pl_datadir *dir);

/** Unlocks. NULL is allowed. */
void pl_datadir_close(struct pl_datadir *dir);

/**
 * A short text about other nodes. Whoever needs them after a restart keeps it here: the whole of the last one is there then, or
 * the one before it. Waits for the disk.
 */
int pl_datadir_keep_neighbours(const struct pl_datadir *dir, struct pl_bytes text, struct pl_reason *why);
/** Append it; nothing when there is none. */
int pl_datadir_neighbours(const struct pl_datadir *dir, struct pl_buf *out, struct pl_reason *why);

/** The same for the directory at `path`, which need not be open. */
int pl_datadir_look_neighbours(const struct pl_disk *disk, const char *path, struct pl_buf *out,
                               struct pl_reason *why);

/** Like the two for `neighbours`, but reading a file that is not there gives PL_ENOTFOUND. */
int pl_datadir_keep_ring(const struct pl_datadir *dir, struct pl_bytes bytes, struct pl_reason *why);
int pl_datadir_ring(const struct pl_datadir *dir, struct pl_buf *out, struct pl_reason *why);

/*
 * In a ring, a shard has its group's id, which may be beyond `shard_count`. One thread at a time may call the next three.
 */

/** Make the shard's paths known. PL_ENOMEM. */
int pl_datadir_name_shard(struct pl_datadir *dir, uint32_t shard);
/** The same, and make the journal's folder unless it is there. */
int pl_datadir_add_shard(struct pl_datadir *dir, uint32_t shard, struct pl_reason *why);
/** Delete the journal and the store of a closed shard, durably. After a failure or a crash, some files may be left. */
int pl_datadir_remove_shard(struct pl_datadir *dir, uint32_t shard, struct pl_reason *why);

const struct pl_datadir_facts *pl_datadir_facts(const struct pl_datadir *dir);
const char *pl_datadir_path(const struct pl_datadir *dir);

/** Good until the directory is closed. `shard` is less than shard_count, or was named. */
const char *pl_datadir_journal_path(const struct pl_datadir *dir, uint32_t shard);
const char *pl_datadir_store_path(const struct pl_datadir *dir, uint32_t shard);

#endif
