/* SPDX-License-Identifier: MIT */
#ifndef PL_BASE_FEATURE_H
#define PL_BASE_FEATURE_H

#include "base/bytes.h"
#include "base/feature_set.h"

/**
 * A feature is something that an older release would misread or could not run. It is never disabled. There are three kinds:
 *
 *     the base     always on. An older database gets it when this release first leads it (engine/upgrade/base.h)
 *     on demand    enabled by its first use, because it costs something or depends on a choice
 *     the newest   all that this release adds. A new database has it, and an older one gets it only with UPGRADE
 *
 * A set of features is a pl_feature_set. To use a feature, set its bit in `features` of the operation
 * (model/operation.h) or of the changed catalog (engine/catalog/catalog.h). engine/shard/features.c does the rest.
 *
 * X(name, bit, word). Bits and words are stored and sent to other nodes, so they never change. Bit 31 is
 * reserved (base/feature_set.h). A release adds at most one feature.
 */
#define PL_FEATURE_MAP(X)                                                                                    \
    X(PROCEDURES, 0, "procedures") /* token records with results; a cluster's modules with procedures */     \
    X(TASKS, 1, "tasks")           /* job records; the trigger fields deliver, paused and atomic */          \
    X(LIBRARY, 2, "library")       /* a cluster's modules that use require or the library */                 \
    X(RAW_WRITES, 3, "raw-writes") /* stream records that triggers skip */                                   \
    X(RING, 4,                                                                                               \
      "ring") /* replica ids, and nodes without a replica. It is not in the catalog, so backups lack it */   \
    X(INDEX_VERSIONS, 5, "index-versions") /* the index field version */                                     \
    X(GLOBAL_TABLES, 6,                                                                                      \
      "global-tables")         /* versions of items; regions in tables, triggers and stream records */       \
    X(RECOVERY, 7, "recovery") /* history records, backups in the catalog, and restored tables */            \
    X(TRIGGER_BACKLOG, 8,                                                                                    \
      "trigger-backlog") /* trimmed stream records that stay for a trigger; failure times in checkpoints */  \
    X(STANDARD_LUA, 9,                                                                                       \
      "standard-lua") /* a cluster's modules that name _ENV or require a standard library */                 \
    X(HISTORY_GAPS, 10, "history-gaps") /* times to which a table cannot be restored */                      \
    X(MIGRATIONS, 11, "migrations")     /* migrations in tables, their progress, and their stream records */ \
    X(STREAM_TAGS, 12,                                                                                       \
      "stream-tags") /* tags of a global table's stream, which older releases would share */                 \
    X(RUNS, 13,                                                                                              \
      "runs") /* sorted runs beside a store's tree. It is not in the catalog, so backups lack it */          \
    X(LIVE_MIGRATIONS, 14,                                                                                   \
      "live-migrations") /* indexes that wait for a migration; restores that continue one */                 \
    X(RAW_MIGRATIONS, 15, "raw-migrations") /* the migration field raw, and its stream records */            \
    X(DECLARED_TYPES, 16, "declared-types") /* the table field attributes; a cluster's modules with args */  \
    X(INDEX_LISTS, 17, "index-lists")       /* lists of index entries, in records of places and of locks */  \
    X(LIBRARY_2, 18, "library-2") /* a cluster's modules that use writer, refuse, lower or words */          \
    X(DISCARDS, 19,                                                                                          \
      "discards") /* markers that delete a whole keyspace. Backups leave them out, and lack it */            \
    X(SHARED_LOCKS, 20, "shared-locks") /* lock records that hold amounts to add */                          \
    X(ARCHIVE, 21, "archive")           /* stamps in each batch of the log, and the archive's progress */    \
    X(VECTORS, 22, "vectors")           /* vector indexes */                                                 \
    X(INDEX_SKIPS, 23, "index-skips")   /* items whose optional nulls or overlong words an index skips */    \
    X(RING_TRANSACTIONS, 24, "ring-transactions") /* token pointers; prepares that store no locks */         \
    X(COMPRESSION, 25, "compression") /* compressed values in a store. Backups and other nodes lack it */    \
    X(ATTACH, 26, "attach")           /* the table field attach */                                           \
    X(LAMBDA, 27, "lambda")           /* the trigger fields lambda, partial and concurrency */               \
    X(LIBRARY_3, 29, "library-3")     /* a cluster's modules that use wait or terms */                       \
    X(DEFINITIONS_2, 30, "definitions-2") /* the index fields unique and from; the trigger field ordered */  \
    X(DEFINITIONS_3, 32, "definitions-3") /* the definition fields and Lua functions that 0.4.0 adds */      \
    X(DEFINITIONS_4, 33, "definitions-4") /* those that 0.5.0 adds, and libraries from LuaRocks */           \
    X(DEFINITIONS_5, 34, "definitions-5") /* those of 0.6.0, inherited fields, and followed additions */     \
    X(JOB_RESULTS, 35, "job-results")     /* the latest result of each job */                                \
    X(RELEASE_7, 36, "release-7")         /* all that 0.7.0 stores or sends, and 0.6.0 would misread */      \
    X(RELEASE_8, 37, "release-8")         /* all that 0.8.0 stores or sends, and 0.7.0 would misread */

#define PL_FEATURE_BIT(name, bit, word) PL_FEATURE_##name = UINT64_C(1) << (bit),
enum pl_feature : uint64_t { PL_FEATURE_MAP(PL_FEATURE_BIT) };
#undef PL_FEATURE_BIT

#define PL_FEATURES_ON_DEMAND                                                                                \
    ((pl_feature_set)(PL_FEATURE_RING | PL_FEATURE_RUNS | PL_FEATURE_COMPRESSION | PL_FEATURE_ARCHIVE |      \
                      PL_FEATURE_RECOVERY | PL_FEATURE_MIGRATIONS | PL_FEATURE_GLOBAL_TABLES))
#define PL_FEATURE_NEWEST ((pl_feature_set)PL_FEATURE_RELEASE_8)
#define PL_FEATURES_BASE  (pl_features_supported() & ~(PL_FEATURES_ON_DEMAND | PL_FEATURE_NEWEST))

/** The error message for whatever needs PL_FEATURE_NEWEST in a database that lacks it. */
#define PL_FEATURE_NOT_ENABLED                                                                               \
    "the feature release-8 is not enabled yet: run perilune upgrade once all nodes have release 0.8.0"

/** The set of all features of this release. */
pl_feature_set pl_features_supported(void);

/** The word for the lowest supported feature in the set, or NULL if it has none. */
const char *pl_feature_word(pl_feature_set features);

/** The feature with this word, or 0 if this release does not have it. */
pl_feature_set pl_feature_find(struct pl_bytes word);

/** Append the words of the supported features in the set as a JSON array. */
void pl_features_write_json(pl_feature_set features, struct pl_buf *out);

#endif
