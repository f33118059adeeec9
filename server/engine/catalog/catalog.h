/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_CATALOG_CATALOG_H
#define PL_ENGINE_CATALOG_CATALOG_H

#include "base/feature.h"
#include "model/limiters.h"
#include "storage/store/state.h"

/**
 * How tables are stored: records of kind CATALOG in partition 0, changed by effects like everything else.
 *
 *     key     partition 0 ▸ CATALOG ▸ id u32
 *     value   01 ▸ code hash u64 ▸ the encoded table    a table or backup, under its id
 *             02 ▸ key kind u8                          a keyspace to be swept, under its id
 *             03 ▸ next id u32                          under id 0
 *             04 ▸ closed ms u64 ▸ the encoded table    a closed stream, under its id, and its table as it was
 *             05 ▸ lower half of the features u32       under id ffffffff, once a feature is enabled
 *
 * A cluster's catalog also has its Lua modules. Their key is the last one and a byte longer, so a release that does not know
 * them stops reading before it:
 *
 *     key     partition 0 ▸ CATALOG ▸ ffffffff ▸ 00
 *     value   hash u64 ▸ the packed set (engine/script/modules/pack.h)
 *
 * Behind it, with 01 in place of 00, lies the bookmark of a backfill. With 02 follows the catalog's version as a u64, once
 * a ring has had several groups (sync.h). Then come the builds of the indexes that have a version or a rebuild:
 *
 *     key     partition 0 ▸ CATALOG ▸ ffffffff ▸ 03 ▸ index id u32
 *     value   table id u32 ▸ code hash u64 ▸ version u32 ▸ rebuild id u32 ▸ is rebuilding u8
 *
 * So a rebuild needs no feature. An older release sees an active index, and maintains it correctly. During a rebuild the
 * table's own record has a wrong code hash, so such a release replaces the index when it next defines the table.
 *
 * The next record has the upper half of the features (base/feature_set.h), once that is not empty:
 *
 *     key     partition 0 ▸ CATALOG ▸ ffffffff ▸ 04
 *     value   upper half u32
 *
 * A table has one more record if its computed indexes have, or are getting, the results of today's perilune.terms. Older
 * releases ignore it:
 *
 *     key     partition 0 ▸ CATALOG ▸ ffffffff ▸ 05 ▸ table id u32
 *     value   01
 *
 * One record has the code that a single server has accepted (engine/shard/accepted_code.h). 0.6.0 ignores it:
 *
 *     key     partition 0 ▸ CATALOG ▸ ffffffff ▸ 06
 *     value   (hash of the text u64 ▸ hash with the files that it may require u64) for each top-level file
 *
 * The last one has the sets of modules that a cluster has replaced (engine/shard/former_modules.h). 0.7.0 ignores it:
 *
 *     key     partition 0 ▸ CATALOG ▸ ffffffff ▸ 07
 *     value   (hash of the set u64 ▸ when it was replaced, in ms, u64) for each, the oldest first
 *
 * Tables and indexes draw their ids from one counter and never share or reuse one, so the remains of a
 * dropped table cannot be mistaken for another's data. A dropped table or index disappears at once. Its
 * keyspaces become garbage, which is swept in the background. Only its stream stays readable until its
 * records are too old, and becomes garbage then.
 */
struct pl_garbage {
    uint32_t id;
    enum pl_key_kind kind;
};

struct pl_catalog {
    struct pl_tables *tables;     /* one reference */
    struct pl_limiters *limiters; /* where new tables get their allowances; NULL: they have their own */
    uint32_t next_id;
    struct pl_garbage *garbage;
    uint32_t garbage_count;
    struct pl_code {
        uint32_t table_id;
        uint64_t hash; /* of the text of the module that the table's index functions came from */
        bool has_current_terms;
    } *codes;
    uint32_t code_count;
    uint64_t modules_hash;   /* pl_pack_hash(); 0: it has no such record */
    size_t modules_bytes;    /* of the packed set */
    pl_feature_set features; /* enabled; pl_shard_adopt_catalog() enables those that were added to a copy */
};

/** Part of the name of a table that `perilune restore --table` is filling. ALTER can rename only such a table. */
#define PL_CATALOG_INCOMPLETE ".incomplete-restore-"

/** An empty catalog. */
int pl_catalog_init(struct pl_catalog *catalog);
void pl_catalog_deinit(struct pl_catalog *catalog);

/**
 * A copy for a schema change. It replaces the catalog when the change is in the journal, and is freed when
 * that fails. PL_ENOMEM leaves `out` unchanged.
 */
int pl_catalog_copy(const struct pl_catalog *catalog, struct pl_catalog *out);

/** Read all of what is applied. PL_ECORRUPT with a sentence when a record is none; PL_EFORMAT for an unknown feature. */
int pl_catalog_load(struct pl_catalog *catalog, struct pl_snapshot *snapshot, struct pl_reason *why);

/** Add one of those records, in the order of their keys, or ignore it if it is the bookmark. Fails as pl_catalog_load(). */
int pl_catalog_load_record(struct pl_catalog *catalog, struct pl_bytes key, struct pl_bytes value,
                           struct pl_reason *why);

struct pl_catalog_restore {
    struct pl_history_gap gap; /* from the backup to its restore */
    /* What the records have shown so far. */
    bool has_global_tables;
    bool has_global_triggers;
};

/**
 * Give it the records of a backup in the order of their keys. It returns 1 after appending the value to restore instead, and
 * otherwise 0. Histories get the gap. Global tables are detached, because their items may have outlived tombstones that the
 * other regions have purged. Their stream records are marked, because triggers may have handled them since. PL_ENOMEM, PL_ECORRUPT.
 */
int pl_catalog_restore_record(struct pl_bytes key, struct pl_bytes value, struct pl_catalog_restore *restore,
                              struct pl_buf *out);

/** Call pl_table_provision() for every table. Do this when the catalog becomes the group's present one. */
void pl_catalog_provision(const struct pl_catalog *catalog, uint32_t group, bool all_enforced,
                          uint64_t now_ns);

/** The hash of the module whose functions the table uses; 0 when there never was one. */
uint64_t pl_catalog_code(const struct pl_catalog *catalog, uint32_t table_id);

bool pl_catalog_has_current_terms(const struct pl_catalog *catalog, uint32_t table_id);

/** Is it a record that only a cluster has? A one-node directory must not get it. */
bool pl_catalog_is_of_cluster(struct pl_bytes key);

/** True if a catalog must be loaded again after this change (engine/records/change.h). A bookmark does not count. */
bool pl_catalog_is_changed_by(struct pl_bytes change);

struct pl_bytes pl_catalog_modules_key(void);

/** See engine/maintenance/bookmark.h. */
struct pl_bytes pl_catalog_bookmark_key(void);

struct pl_bytes pl_catalog_version_key(void);

struct pl_bytes pl_catalog_accepted_key(void);

struct pl_bytes pl_catalog_former_modules_key(void);

/** The packed set, as a view into the snapshot. PL_ENOTFOUND: there is none. PL_ECORRUPT: it has another hash than it says. */
int pl_catalog_read_modules(struct pl_snapshot *snapshot, struct pl_bytes *out);

/*
 * Each of these changes the catalog in memory and appends the effects to `change`. After PL_ENOMEM the caller
 * must free both.
 */
int pl_catalog_set_table(struct pl_catalog *catalog, struct pl_table *table, uint64_t code_hash,
                         struct pl_buf *change);
int pl_catalog_add_garbage(struct pl_catalog *catalog, uint32_t id, enum pl_key_kind kind,
                           struct pl_buf *change);
int pl_catalog_discard_index(struct pl_catalog *catalog, const struct pl_index *index, struct pl_buf *change);
void pl_catalog_remove_garbage(struct pl_catalog *catalog, uint32_t id, struct pl_buf *change);
int pl_catalog_set_modules(struct pl_catalog *catalog, struct pl_bytes packed, struct pl_buf *change);

int pl_catalog_set_current_terms(struct pl_catalog *catalog, uint32_t table_id, struct pl_buf *change);
void pl_catalog_discard_terms(const struct pl_catalog *catalog, uint32_t table_id, struct pl_buf *change);

int pl_catalog_set_version(struct pl_catalog *catalog, uint64_t version, struct pl_buf *change);

/** Append the effects that store the catalog's `features`. They never remove the upper half. PL_ENOMEM. */
int pl_catalog_write_features(const struct pl_catalog *catalog, struct pl_buf *change);

/** The table's stream takes no more records from now on, and is readable until it is forgotten. */
int pl_catalog_close_stream(struct pl_catalog *catalog, struct pl_table *table, int64_t closed_ms,
                            struct pl_buf *change);
/** A closed stream becomes garbage. */
int pl_catalog_forget_stream(struct pl_catalog *catalog, uint32_t stream_id, struct pl_buf *change);

/** Remove the table from memory. Its record has been replaced by garbage of the same id. */
int pl_catalog_forget_table(struct pl_catalog *catalog, uint32_t id);

/** Draw a new id. The counter's effect is appended. */
uint32_t pl_catalog_draw_id(struct pl_catalog *catalog, struct pl_buf *change);

#endif
