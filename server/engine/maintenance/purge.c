/* SPDX-License-Identifier: MIT */
#include "engine/maintenance/purge.h"

#include "engine/catalog/catalog.h"
#include "engine/execute/kept.h"
#include "engine/records/counters.h"
#include "engine/records/region_record.h"
#include "engine/records/version.h"

enum {
    STEP_COST = 2048, /* an entry of the list costs 1 */
    TOMBSTONE_COST = 8,
    PARTITION_COST = 8,
    RETRY_ROUNDS = 10, /* tombstones from the future are looked for at most this often */
};

/* A step in one partition. */
struct sweep {
    struct pl_purge *purge;
    struct pl_writer *writer;
    struct pl_version_work work;
    struct pl_region_head head, stored;
    uint64_t now_us;
    uint32_t cost;
    struct pl_buf change, scratch;
};

/* The clock floor is raised in the same change that deletes the tombstones. */
static int commit(struct sweep *s)
{
    uint16_t partition = (uint16_t)s->purge->partition;
    int rc;

    if (s->change.len == 0 && memcmp(&s->head, &s->stored, sizeof s->head) == 0)
        return 0;
    pl_region_head_set(&s->change, s->work.table, partition, &s->head);
    rc = pl_buf_status(&s->change);
    if (rc == 0)
        rc = s->writer->append(s->writer, partition, pl_buf_view(&s->change), PL_JOURNAL_SHRINK);
    pl_buf_clear(&s->change);
    s->stored = s->head;
    return rc;
}

static void lower_to_acknowledged(void *state, const struct pl_region_channel *channel)
{
    uint64_t *lowest = state;

    if (channel->acknowledged < *lowest)
        *lowest = channel->acknowledged;
}

static int raise_horizon(struct sweep *s)
{
    struct pl_region_head *head = &s->head;
    uint16_t partition = (uint16_t)s->purge->partition;
    uint64_t lowest = pl_sequences_applied(s->writer->evaluator->sequences, partition), horizon;
    int rc = pl_region_each_channel(s->work.view, s->work.table, partition, s->work.partition_count,
                                    lower_to_acknowledged, &lowest);

    horizon = lowest < head->next_horizon ? lowest : head->next_horizon;
    if (horizon > head->gc_horizon)
        head->gc_horizon = horizon;
    head->next_horizon = lowest;
    if (head->skipped != 0 && s->now_us >= head->retry_us) {
        head->purged = head->skipped - 1;
        head->skipped = head->retry_us = 0;
    }
    return rc;
}

/* Purging it would raise the clock floor, and so give all new items of the partition its wrong time. */
static void skip(struct sweep *s, const struct pl_stored_version *tombstone)
{
    uint64_t retry_us = s->now_us + (uint64_t)s->purge->period_ms * 1000 * RETRY_ROUNDS;

    if (tombstone->version.at.time_us > retry_us)
        retry_us = tombstone->version.at.time_us;
    if (s->head.skipped == 0 || retry_us < s->head.retry_us)
        s->head.retry_us = retry_us;
    if (s->head.skipped == 0)
        s->head.skipped = tombstone->sequence;
}

static int purge_tombstone(struct sweep *s, const struct pl_changed *entry)
{
    struct pl_stored_version stored;
    int rc;

    pl_arena_reset(s->work.arena);
    rc = pl_version_locate(&s->work, entry->pk, entry->tail);
    if (rc == 0)
        rc = pl_version_get(&s->work, false, &stored);
    if (rc != 0 || stored.sequence != entry->sequence)
        return rc == PL_ENOTFOUND ? 0 : rc; /* a change that is in flight has replaced it */
    if (stored.version.at.time_us > s->now_us) {
        skip(s, &stored);
        return 0;
    }
    if (stored.version.at.time_us > s->head.clock_floor_us)
        s->head.clock_floor_us = stored.version.at.time_us;
    rc = pl_version_replace(&s->work, &stored, NULL, 0, &s->scratch, &s->change);
    /* The next one may share the record of a shortened key, and must see this effect. */
    return rc == 0 && s->work.place.full.len > 0 ? commit(s) : rc;
}

/* 1: the partition has more. */
static int sweep_list(struct sweep *s)
{
    struct pl_stream_walk list = { s->work.view->snapshot, s->work.table->versions_id,
                                   (uint16_t)s->purge->partition };
    struct pl_changed entry;
    int rc = s->head.purged < s->head.gc_horizon ? pl_changed_seek(&list, s->head.purged + 1, &entry)
                                                 : PL_ENOTFOUND;

    while (rc == 0 && entry.sequence <= s->head.gc_horizon) {
        if (s->cost >= STEP_COST)
            return 1;
        s->cost += entry.is_deleted ? TOMBSTONE_COST : 1;
        rc = entry.is_deleted ? purge_tombstone(s, &entry) : 0;
        s->head.purged = entry.sequence;
        if (rc == 0)
            rc = pl_changed_next(&list, &entry);
    }
    if (rc != 0 && rc != PL_ENOTFOUND)
        return rc;
    s->head.purged = s->head.gc_horizon;
    return 0;
}

/* The item stays as it is, so neither its locks nor its indexes are concerned. */
static int revive(struct sweep *s, const struct pl_stored_version *kept)
{
    struct pl_stored_version revived;
    int rc = pl_version_revive(&kept->version, s->work.arena, &revived.version);

    if (rc != 0)
        return rc;
    revived.sequence = pl_sequences_draw(s->writer->evaluator->sequences, s->work.partition);
    return pl_version_replace(&s->work, kept, &revived, 0, &s->scratch, &s->change);
}

static int settle_kept(struct sweep *s, struct pl_timestamp at)
{
    struct pl_stored_version stored;
    int rc, fate = pl_kept_find_fate(&s->work, at, (int64_t)(s->now_us / 1000), &stored);

    pl_buf_clear(&s->change);
    if (fate == PL_KEPT_EXPIRING)
        return 0;
    rc = fate == PL_KEPT_MISSED ? revive(s, &stored) : fate < 0 ? fate : 0;
    if (rc != 0)
        return rc;
    pl_kept_delete(&s->purge->kept, &s->change);
    rc = pl_buf_status(&s->change);
    return rc != 0
               ? rc
               : s->writer->append(s->writer, s->work.partition, pl_buf_view(&s->change), PL_JOURNAL_SHRINK);
}

/* 1: the partition has more. */
static int sweep_kept(struct sweep *s)
{
    struct pl_timestamp at;
    int rc = 0;

    for (; rc == 0 && s->cost < STEP_COST; s->cost += TOMBSTONE_COST) {
        pl_arena_reset(s->work.arena);
        rc = pl_kept_next(&s->purge->kept, (uint16_t)s->purge->partition, &s->work, &at);
        if (rc == PL_ENOTFOUND)
            break;
        if (rc == 0)
            rc = settle_kept(s, at);
    }
    pl_buf_clear(&s->change);
    return rc == PL_ENOTFOUND ? 0 : rc != 0 ? rc : 1;
}

static int visit(struct sweep *s)
{
    uint16_t partition = (uint16_t)s->purge->partition;
    int rc, more;

    if (!pl_writer_owns(s->writer, partition))
        return 0;
    rc = s->purge->has_horizon ? 0 : sweep_kept(s);
    if (rc != 0 || s->work.table->global->state == PL_GLOBAL_LEAVING ||
        pl_counters_sum(s->writer->counters, s->work.table->versions_id, partition, partition).items == 0)
        return rc;
    s->cost += PARTITION_COST;
    rc = pl_region_head_get(s->work.view, s->work.table, partition, &s->head);
    s->stored = s->head;
    if (rc == 0 && !s->purge->has_horizon)
        rc = raise_horizon(s);
    s->purge->has_horizon = true;
    more = rc != 0 ? rc : sweep_list(s);
    rc = more < 0 ? more : commit(s);
    return rc != 0 ? rc : more;
}

/* The active or leaving global table with the lowest versions id from the round's on. NULL: the round is over. */
static const struct pl_table *find_table(struct pl_purge *purge, const struct pl_tables *tables)
{
    const struct pl_table *found = NULL;

    for (uint32_t i = 0; i < tables->count; i++) {
        const struct pl_table *table = tables->tables[i];

        if (table->global != NULL &&
            (table->global->state == PL_GLOBAL_ACTIVE || table->global->state == PL_GLOBAL_LEAVING) &&
            table->versions_id >= purge->versions_id &&
            (found == NULL || table->versions_id < found->versions_id))
            found = table;
    }
    if (found == NULL || found->versions_id != purge->versions_id)
        *purge = (struct pl_purge){ purge->period_ms, found != NULL ? found->versions_id : 0 };
    return found;
}

int pl_purge_step(struct pl_purge *purge, struct pl_writer *writer)
{
    struct pl_arena arena = { 0 };
    struct sweep s = {
        .purge = purge,
        .writer = writer,
        .work = { writer->view,
                  find_table(purge, writer->catalog->tables),
                  writer->partition_count,
                  &arena,
                  { writer->evaluator->run, pl_clock_monotonic_ns(writer->clock) } },
    };
    int64_t now_ms;
    int rc = 0;

    if (s.work.table == NULL)
        return 0;
    now_ms = pl_clock_wall_ms(writer->clock);
    s.now_us = now_ms > 0 ? (uint64_t)now_ms * 1000 : 0;
    while (rc == 0 && s.cost++ < STEP_COST && purge->partition < writer->partition_count) {
        rc = visit(&s);
        purge->has_horizon = purge->has_horizon && rc == 1;
        purge->partition += rc != 1; /* a partition that has failed waits for the next round */
    }
    if (purge->partition == writer->partition_count)
        *purge = (struct pl_purge){ purge->period_ms, purge->versions_id + 1 };
    pl_arena_deinit(&arena);
    pl_buf_deinit(&s.change);
    pl_buf_deinit(&s.scratch);
    return rc < 0 ? rc : 1;
}
