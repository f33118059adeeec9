/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_TABLES_H
#define PL_MODEL_TABLES_H

#include "model/table.h"

enum { PL_SCHEDULES_MAX = PL_TYPE_B - PL_TYPE_S + 1 };

/**
 * All tables at one moment. A set never changes once it is built. When a table is created, altered or dropped
 * there is a new set, and users of the old one keep it.
 */
struct pl_tables {
    atomic_uint references;
    uint64_t version;         /* grows with every change */
    uint64_t catalog_version; /* the same on all nodes of a ring; 0 until that has had several groups */
    struct pl_table **tables; /* sorted by name; one reference each */
    struct pl_table *
        *by_id; /* the same, sorted by id. NULL in a set that pl_tables_with() has not built up */
    uint32_t count;
    const struct pl_table *sessions;                    /* the one of them that holds sessions, or NULL */
    const struct pl_table *schedules[PL_SCHEDULES_MAX]; /* the same, by the type of the partition key */
    /**
     * Streams that take no more records, because theirs was switched off or their table dropped. They can
     * still be read until they are forgotten. Sorted by stream id, which is by age.
     */
    struct pl_closed_stream {
        struct pl_table *table; /* as it was then: its name, keys, view, stream id and label. One reference */
        int64_t closed_ms;
    } *closed_streams;
    uint32_t closed_stream_count;
    struct pl_table **backups; /* see recovery.h. Sorted by id; one reference each */
    uint32_t backup_count;
    _Atomic uint64_t digest; /* cached by pl_wire_tables_digest(); 0: not computed yet */
};

/** An empty set with one reference. NULL: no memory. */
struct pl_tables *pl_tables_new(void);

/**
 * A copy of `tables` with `table` in it (replacing the one with its id), or without
 * the table of id `id` when `table` is NULL. Takes a reference to `table`. Both may be backups. NULL: no memory.
 */
struct pl_tables *pl_tables_with(const struct pl_tables *tables, uint32_t id, struct pl_table *table);

/** A copy in which the stream that `table` has is a closed one. Takes a reference to `table`. NULL: no memory. */
struct pl_tables *pl_tables_with_closed(const struct pl_tables *tables, struct pl_table *table,
                                        int64_t closed_ms);
/** A copy without the closed stream. NULL: no memory. */
struct pl_tables *pl_tables_without_closed(const struct pl_tables *tables, uint32_t stream_id);

struct pl_tables *pl_tables_ref(struct pl_tables *tables);
void pl_tables_unref(struct pl_tables *tables); /* NULL is allowed */

/* NULL when there is none. The result lives as long as the set. */
struct pl_table *pl_tables_find(const struct pl_tables *tables, struct pl_bytes name);
struct pl_table *pl_tables_find_id(const struct pl_tables *tables, uint32_t id);
/** The table that has this id, or an index with it. It looks at all tables. */
const struct pl_table *pl_tables_find_owner(const struct pl_tables *tables, uint32_t id);
const struct pl_closed_stream *pl_tables_find_closed(const struct pl_tables *tables, uint32_t stream_id);

/** The table or the backup, of any kind, whose items have this id. */
struct pl_table *pl_tables_find_stored(const struct pl_tables *tables, uint32_t id);
/** A user's backup or a system backup. */
struct pl_table *pl_tables_find_backup(const struct pl_tables *tables, uint32_t id);
/** The table of that name, or else the newest system backup of one. */
struct pl_table *pl_tables_find_recoverable(const struct pl_tables *tables, struct pl_bytes name);
/** What DESCRIBE means by `name`: a table, or the backup "backup:ID". */
struct pl_table *pl_tables_find_described(const struct pl_tables *tables, struct pl_bytes name);

/** The tables and then the backups, for `i` from 0. NULL after the last. */
static inline struct pl_table *pl_tables_stored_at(const struct pl_tables *tables, uint32_t i)
{
    if (i < tables->count)
        return tables->tables[i];
    return i - tables->count < tables->backup_count ? tables->backups[i - tables->count] : NULL;
}

/** A table or backup that is still being filled from the one with this id. */
struct pl_table *pl_tables_find_reader(const struct pl_tables *tables, uint32_t source_id);

/** For whoever builds a set: `table` is one of it, and may hold sessions or scheduled calls. */
void pl_tables_note_purpose(struct pl_tables *tables, const struct pl_table *table);

static inline bool pl_tables_have_schedule(const struct pl_tables *tables)
{
    return tables->schedules[0] != NULL || tables->schedules[1] != NULL || tables->schedules[2] != NULL;
}

#endif
