/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_TRANSFER_BACKUP_READER_H
#define PL_CLI_TRANSFER_BACKUP_READER_H

#include "base/feature_set.h"
#include "cli/format/file.h"
#include "cli/transfer/database.h"
#include "model/record.h"
#include "model/table.h"
#include "storage/disk/backup_block.h"

/** What engine/shard/backup/backup.h writes. */
struct pl_backup_manifest {
    uint64_t format, at_ms, partition_count;
    uint64_t gap_after_ms; /* up to which its histories can be restored; at most `at_ms` */
    pl_feature_set features;
    bool rebuilds_indexes, is_mixed; /* see struct pl_backup_plan */
    bool needs_modules;              /* a table is defined by a Lua module */
    uint64_t item_count;             /* of all tables */
    struct pl_backup_table {
        struct pl_table *definition;
        uint64_t id, item_count;
        uint64_t seen_count; /* by a reader, so far */
        bool is_migrating;   /* only some of its items have the new shape */
    } *tables;
    size_t table_count;
};

/** `out` is zeroed before, and deinitialized after a failure too. PL_EFORMAT, with a sentence: it is newer. PL_ECORRUPT. */
int pl_backup_manifest_parse(struct pl_bytes text, struct pl_backup_manifest *out, struct pl_reason *why);
void pl_backup_manifest_deinit(struct pl_backup_manifest *manifest);

/** Print what is unusual about a backup of a ring. */
void pl_backup_manifest_warn(const struct pl_backup_manifest *manifest);

/**
 * Reads a backup from a database or a folder. A block is verified before anything of it is given, and the end is
 * reported only when each table had as many items as the manifest says.
 */
struct pl_backup_reader {
    struct pl_buf manifest_text;
    struct pl_backup_manifest manifest;
    struct pl_buf block;     /* the last one */
    struct pl_bytes records; /* of that block */
    uint64_t item_count;     /* up to the end of that block */
    struct pl_buf
        modules; /* packed (engine/script/modules/pack.h); empty: none up to the end of that block */
    bool ended;

    struct pl_database *db; /* or else: */
    FILE *file;
    const char *folder;
    uint64_t chain, offset;
    uint64_t alive_ms; /* when the database last got a sign of life */
    struct pl_record_cursor items;
};

/* Close it after a failure too. `table` is "" for everything. */
int pl_backup_reader_request(struct pl_backup_reader *reader, struct pl_database *db, const char *table,
                             struct pl_reason *why);
int pl_backup_reader_open(struct pl_backup_reader *reader, const char *folder, struct pl_reason *why);
void pl_backup_reader_close(struct pl_backup_reader *reader);

/** 1: the next block was read, which may be the empty last one. 0 after that. */
int pl_backup_reader_next_block(struct pl_backup_reader *reader, struct pl_reason *why);

/** Instead: 1 and the next item of a table, good until the next call; 0 at the end. */
int pl_backup_reader_next_item(struct pl_backup_reader *reader, uint64_t table_id, struct pl_item *out,
                               struct pl_reason *why);

/** Read and verify all blocks of a folder that was just opened. */
int pl_backup_reader_verify(struct pl_backup_reader *reader, struct pl_reason *why);

/** True if the folder looks like a backup, complete or not, and not like a data directory. */
bool pl_backup_is_in(const char *folder);

/** Open, verify and close a folder. */
int pl_backup_verify(const char *folder, struct pl_reason *why);

#endif
