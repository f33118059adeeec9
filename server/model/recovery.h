/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_RECOVERY_H
#define PL_MODEL_RECOVERY_H

#include "base/bytes.h"

/**
 * Point-in-time recovery, and the backups that are kept inside the database.
 *
 * A table with `recovery_days` stores the previous image of each write in its *history* (engine/records/history.h). A *restore*
 * fills a new table: it copies the source's items, and then undoes the writes after a *cut* (engine/maintenance/restore.h). A *backup*
 * is a hidden table (`backups` in tables.h). One that a user asks for is filled by a restore. A dropped table with recovery
 * becomes a *system backup*, and keeps its history.
 *
 * The operations. All but DESCRIBE reach the meta group's leader in the same way as TABLES and CREATE.
 *
 *     ALTER      {"recovery_days":35} switches recovery on, and null or false switches it off.
 *     DESCRIBE   of a table, or of the backup "backup:ID" (PL_ENOBACKUP). node/router/describe.h has the reply.
 *     BACKUPS    lists those of `asked.table_name`, or all if that is empty. node/router/describe.h has the reply.
 *     RECOVER    see struct pl_recovery_request.
 */
enum {
    PL_RECOVERY_DAYS_MAX = 35,
    PL_BACKUPS_MAX = 1000, /* that users have asked for */
    PL_HISTORY_GAPS_MAX = 8,
};

#define PL_DAY_MS INT64_C(86400000)

/** What precedes the decimal id of a backup where DESCRIBE takes a table's name. */
#define PL_BACKUP_PREFIX "backup:"

/** A restore to a time between these two could lack acknowledged writes, and is refused. Both can be restored themselves. */
struct pl_history_gap {
    int64_t after_ms, before_ms;
};

/** A table has a history while it has recovery, and while a restore reads from it. Zeroes: it has none. */
struct pl_table_history {
    uint32_t id;            /* of its keyspace */
    uint64_t since_version; /* the table's first version with this history */
    int64_t since_ms;       /* what is older may be trimmed */
    int64_t floor_ms;       /* later writes get at least this time, because earlier times were restored */
    uint32_t gap_count;
    struct pl_history_gap gaps[PL_HISTORY_GAPS_MAX]; /* ascending, and they do not overlap */
};

/** Where the items of a restored table, or of a user's backup, come from. Zeroes: it was not restored. */
struct pl_table_origin {
    uint32_t fill_id;           /* of the keyspace with the restore's progress; 0: it is complete */
    uint32_t source_id;         /* the table or backup that is read */
    uint64_t cut_version;       /* the source's first version after the request; 0: nothing is to be undone */
    bool is_timed;              /* the cut is at `at_ms`, and not at `cut_version` */
    int64_t at_ms;              /* the time whose state it gets */
    int64_t backup_created_ms;  /* 0: the request did not name a backup */
    struct pl_bytes table_name; /* of the source */
};

/** The numbers are on disk. */
enum pl_backup_kind {
    PL_BACKUP_NONE, /* an ordinary table */
    PL_BACKUP_USER,
    PL_BACKUP_SYSTEM,
    PL_BACKUP_REMAINS, /* a dropped table that is kept only until no restore reads it. Clients never see it */
};

/** The id of a backup is the `id` of its struct pl_table. The name, keys, indexes and `created_ms` there are the source's. */
struct pl_table_backup {
    enum pl_backup_kind kind;
    struct pl_bytes name; /* of a system backup: "TABLE$DeletedTableBackup" */
    uint32_t table_id;    /* of the source */
    int64_t created_ms;
    int64_t expires_ms; /* 0: never */
};

enum pl_recovery_action {
    /**
     * Back up the table `asked.table_name` as `name`. The backup has all writes that were acknowledged before the request, and
     * none that began after the reply. `reply.position` gets its id, and `reply.text` {"backup":ID}. It may be restored or
     * deleted at once, even while it is still being filled.
     * PL_ENOTABLE; PL_EINUSE: the table is being restored; PL_EINVALID: the name; PL_ELIMIT.
     */
    PL_RECOVERY_CREATE_BACKUP,
    /** Delete the backup `backup_id`. It works on a full disk. PL_ENOBACKUP; PL_EBACKUPINUSE: a restore reads it. */
    PL_RECOVERY_DELETE_BACKUP,
    /**
     * Create the table `name` from the backup `backup_id`, or if that is 0, from the table `asked.table_name`. If no table has
     * that name, the newest system backup of one is taken. With `has_time` it gets the state of `at_ms`, and otherwise the
     * latest. The reply comes when the table exists. Until DESCRIBE calls it "active", its items get PL_ENOTABLE and ALTER gets
     * PL_EINUSE. DROP cancels the restore.
     *
     * The definition has the source's keys, throughput, "dynamodb" without tags, and its indexes except those that a function computes.
     * `patch` changes that as in ALTER, but must not set keys, a TTL, a stream, regions or recovery (PL_EINVALID).
     * PL_ENOTABLE, PL_ENOBACKUP; PL_ENORECOVERY: the source has no recovery; PL_ERESTORETIME; PL_EEXISTS.
     */
    PL_RECOVERY_RESTORE,
};

struct pl_recovery_request {
    enum pl_recovery_action action;
    uint32_t backup_id; /* it must be a backup of `asked.table_name`, unless that is empty */
    struct pl_bytes name;
    struct pl_bytes patch; /* JSON; may be empty */
    bool has_time;
    int64_t at_ms; /* writes of this millisecond are included */
};

struct pl_table;

/** The times to which a table with recovery, or a system backup, can be restored. Both are included. */
struct pl_recovery_window {
    int64_t earliest_ms, latest_ms;
};
struct pl_recovery_window pl_recovery_window(const struct pl_table *table, int64_t now_ms);

/** False if that changes nothing. Gaps that overlap become one, and so do the two closest when there are too many. */
bool pl_recovery_add_gap(struct pl_table_history *history, struct pl_history_gap gap);

/** Remove the gaps that end after `from_ms` and no later than `to_ms`. False if there are none. */
bool pl_recovery_remove_gaps(struct pl_table_history *history, int64_t from_ms, int64_t to_ms);

/** NULL: the time is in none. */
const struct pl_history_gap *pl_recovery_find_gap(const struct pl_table_history *history, int64_t at_ms);

#endif
