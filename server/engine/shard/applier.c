/* SPDX-License-Identifier: MIT */
#include "engine/shard/applier.h"

#include "base/timed_wait.h"
#include "engine/execute/expiry.h"
#include "engine/records/change.h"
#include "engine/shard/backup/backup_losses.h"
#include "engine/shard/calls/parked_calls.h"
#include "engine/shard/catalog_state.h"
#include "engine/shard/checkpoint.h"
#include "engine/shard/health.h"
#include "engine/shard/internal.h"
#include "engine/shard/leadership.h"
#include "engine/shard/pipeline.h"
#include "engine/shard/state_receiver.h"
#include "engine/shard/turn.h"
#include "storage/raft/group_salvage.h"

#include <stdlib.h>

enum {
    FATE_MS = 3000,          /* a deposed leader waits this long to learn whether its entry was committed */
    CATCH_UP_FACTOR_MAX = 2, /* times the journal bytes between two checkpoints */
};

struct pl_applier {
    struct pl_applied applied;
    bool half_applied; /* memory ran out within a batch: nothing may be frozen before all of it is there */
    bool streamed;     /* stream records were applied since pl_shard_take_streamed() */
    bool invalidated;  /* the same for invalidations that a cache waits for */
    struct pl_batch *received; /* where a member unpacks entries of the log */
    struct pl_entry_hook *hooks;
};

struct pl_applier *pl_applier_new(bool is_member)
{
    struct pl_applier *applier = calloc(1, sizeof *applier);

    if (applier == NULL || !is_member)
        return applier;
    applier->received = pl_batch_new();
    if (applier->received != NULL)
        return applier;
    free(applier);
    return NULL;
}

void pl_applier_free(struct pl_applier *applier)
{
    if (applier != NULL && applier->received != NULL)
        pl_batch_free(applier->received);
    free(applier);
}

/* ---- a batch ------------------------------------------------------------------------------------------ */

/* Effects that will be set in memory together. */
struct pending {
    struct pl_memtable_entry entries[PL_MEMTABLE_MANY_MAX];
    size_t count;
    bool has_texts; /* a text index may cover one of the batch's effects so far */
};

static int apply_pending(struct pl_shard *shard, struct pending *pending)
{
    int rc = pl_state_set_many(shard->state, pending->entries, pending->count);

    pending->has_texts |= pl_text_copies_may_cover(shard->text_copies, pending->entries, pending->count);
    pending->count = 0;
    return rc;
}

/* Afterwards every counter that the batch changes exists, so counting what was applied cannot fail. */
static int apply_change(struct pl_shard *shard, struct pending *pending, struct pl_bytes change)
{
    struct pl_effect effect;
    int rc;

    while ((rc = pl_change_take(&change, &effect)) == 1) {
        if (effect.kind == PL_EFFECT_COUNT) {
            rc = pl_counters_add(shard->counters, effect.partition, effect.id, 0, 0);
        } else {
            if (effect.key.len > 2 && effect.key.data[2] == PL_KIND_OWNER)
                atomic_store(&shard->may_lack_partitions, true);
            pending->entries[pending->count++] = (struct pl_memtable_entry){
                .key = effect.key, .value = effect.value, .tombstone = effect.kind == PL_EFFECT_DELETE
            };
            rc = pending->count == PL_MEMTABLE_MANY_MAX ? apply_pending(shard, pending) : 0;
        }
        if (rc != 0)
            return rc;
    }
    return rc;
}

/* A search that begins after the acknowledgement must see the batch. */
static void invalidate_vector_blocks(struct pl_shard *shard, const struct pl_batch *batch)
{
    uint64_t watched = pl_vector_blocks_watched(shard->vector_blocks);

    for (size_t i = 0; i < batch->change_count && watched != 0; i++)
        pl_vector_blocks_invalidate(shard->vector_blocks, watched, batch->changes[i].bytes);
}

/* A text search must see every write that a get has seen, so the keys are noted first. */
static void publish_batch(struct pl_shard *shard, const struct pl_batch *batch, bool has_texts)
{
    for (size_t i = 0; i < batch->change_count && has_texts; i++)
        pl_text_copies_note(shard->text_copies, batch->changes[i].bytes);
    pl_state_publish(shard->state);
    if (has_texts)
        pl_text_copies_end_batch(shard->text_copies);
}

/* Readers see a batch whole, so they never see a part of a transaction, or an item without its index entries. */
static int set_changes(struct pl_shard *shard, const struct pl_batch *batch)
{
    struct pending pending = { .count = 0 };
    int rc = 0;

    /* Publishing nothing would show what memory was short for before. */
    if (batch->change_count == 0)
        return 0;
    pl_state_hold(shard->state);
    shard->applier->half_applied = true;
    for (size_t i = 0; i < batch->change_count && rc == 0; i++)
        rc = apply_change(shard, &pending, batch->changes[i].bytes);
    if (rc == 0)
        rc = apply_pending(shard, &pending);
    if (rc != 0)
        return rc;
    publish_batch(shard, batch, pending.has_texts);
    shard->applier->half_applied = false;
    invalidate_vector_blocks(shard, batch);
    return 0;
}

/* False: the entry is no scheduled call's. Who submits those is woken like a reader of streams. */
static bool note_call(struct pl_shard *shard, struct pl_bytes key)
{
    const struct pl_tables *tables = pl_shard_catalog(shard)->tables;
    struct pl_due_note note = { pl_expiry_key_second(key), pl_get_be32(key.data + PL_KEY_KIND_BYTES),
                                pl_get_be16(key.data) };

    for (uint32_t i = 0; i < PL_SCHEDULES_MAX; i++) {
        if (tables->schedules[i] != NULL && tables->schedules[i]->expiry_id == note.expiry_id) {
            shard->applier->streamed |= pl_due_notes_add(&shard->due_notes, note);
            return true;
        }
    }
    return false;
}

/* Tell the readers of streams, and the cursors of expiries, about a new entry. */
static void note_put(struct pl_shard *shard, struct pl_bytes key)
{
    if (pl_expiry_is_in(key)) {
        if (!note_call(shard, key))
            pl_maintenance_note_expiry(shard->maintenance, key);
    } else if (key.len > 2 && key.data[2] == PL_KIND_OWNER) {
        pl_due_notes_lose(&shard->due_notes);
        pl_shard_wake_stream_readers(shard); /* a partition may have left or come */
    } else {
        shard->applier->streamed = pl_sequences_note(&shard->sequences, key) || shard->applier->streamed;
    }
}

static void finish_applied_change(struct pl_shard *shard, const struct pl_batch *batch,
                                  const struct pl_batch_change *change)
{
    struct pl_head *head = &shard->heads[change->partition];
    struct pl_bytes bytes = change->bytes;
    struct pl_effect effect;

    PL_ASSERT(change->index == head->applied + 1 && change->index <= head->last);
    head->applied = change->index;
    while (pl_change_take(&bytes, &effect) == 1) {
        if (effect.kind == PL_EFFECT_COUNT)
            pl_counters_add(shard->counters, effect.partition, effect.id, effect.items, effect.size_bytes);
        else if (!pl_sequence_is_in(effect.key))
            pl_inflight_forget(shard->inflight, batch->number, effect.key);
        if (effect.kind == PL_EFFECT_PUT)
            note_put(shard, effect.key);
    }
}

/* Only once the batch is visible: a cache may read again at once, and keeps what it finds. */
static void report_to_caches(struct pl_shard *shard, const struct pl_batch *batch)
{
    if (!pl_invalidations_begin(shard->invalidations))
        return;
    for (size_t i = 0; i < batch->change_count; i++)
        pl_invalidations_add(shard->invalidations, batch->changes[i].bytes);
    if (pl_invalidations_end(shard->invalidations))
        shard->applier->invalidated = true;
}

static int apply_changes(struct pl_shard *shard, const struct pl_batch *batch)
{
    int rc = set_changes(shard, batch);

    for (size_t i = 0; i < batch->change_count && rc == 0; i++)
        finish_applied_change(shard, batch, &batch->changes[i]);
    if (rc == 0)
        shard->applier->applied.changes += batch->change_count;
    if (rc == 0)
        report_to_caches(shard, batch);
    if (rc == 0 && shard->parked != NULL)
        pl_shard_notify_parked(shard, batch);
    return rc;
}

static int apply_oldest(struct pl_shard *shard)
{
    struct pl_batch *batch = pl_shard_oldest_durable(shard);
    int rc = apply_changes(shard, batch);

    if (rc != 0)
        return rc;
    if (batch->tables != NULL)
        pl_shard_publish_tables(shard, batch->tables);
    shard->applier->applied.position = batch->end;
    pl_shard_retire_oldest(shard);
    return 0;
}

/* ---- the log of a cluster ----------------------------------------------------------------------------- */

/* The entry's changes, in the shard's own order. PL_ECORRUPT: one is missing, or is none of its partition's. */
static int unpack(struct pl_shard *shard, struct pl_bytes entry, struct pl_reason *why)
{
    struct pl_batch *batch = shard->applier->received;
    struct pl_journal_record record;
    int rc;

    pl_batch_reset(batch);
    while ((rc = pl_entry_take_record(&entry, &record)) == 1) {
        struct pl_bytes copy;

        if (record.kind != PL_JOURNAL_CHANGE)
            continue;
        if (record.partition >= shard->partition_count)
            return pl_reason_set(
                why, PL_ECORRUPT,
                "the cluster's log speaks of partition %u; there are %u. " PL_GROUP_WHAT_TO_DO,
                record.partition, shard->partition_count);
        rc = pl_batch_copy_change(batch, record.payload, &copy);
        if (rc != 0)
            return rc;
        pl_batch_add_change(batch, copy, record.partition, record.index);
        shard->heads[record.partition].last = shard->heads[record.partition].applied;
    }
    for (size_t i = 0; i < batch->change_count && rc == 0; i++) {
        const struct pl_batch_change *change = &batch->changes[i];

        if (shard->options.recovery.rescue != NULL)
            pl_shard_repair_head(shard, change->partition, change->index);
        if (change->index != ++shard->heads[change->partition].last)
            rc = pl_reason_set(why, PL_ECORRUPT,
                               "the cluster's log has change %llu of partition %u where %llu should "
                               "be. " PL_GROUP_WHAT_TO_DO,
                               (unsigned long long)change->index, change->partition,
                               (unsigned long long)shard->heads[change->partition].last);
    }
    return rc;
}

static int apply_entry(struct pl_shard *shard, struct pl_group *log, uint64_t index, struct pl_reason *why)
{
    struct pl_applier *applier = shard->applier;
    struct pl_bytes entry;
    int rc = pl_group_entry(log, index, &entry, why);

    if (rc == 0)
        rc = unpack(shard, entry, why);
    if (rc == 0)
        rc = apply_changes(shard, applier->received);
    if (rc != 0)
        return rc;
    for (size_t i = 0; i < applier->received->change_count; i++)
        if (pl_catalog_is_changed_by(applier->received->changes[i].bytes))
            pl_shard_invalidate_catalog(shard);
    return 0;
}

/* Who has a long backlog fills its memory at once, whatever the bound is: more of it would only make checkpoints longer. */
static uint64_t unflushed_bytes_max(const struct pl_shard *shard)
{
    uint64_t usual = shard->memory_limits.checkpoint_bytes;
    uint64_t backlog = pl_journal_end(shard->files.journal) - shard->applier->applied.position;

    return backlog > usual ? usual : CATCH_UP_FACTOR_MAX * usual;
}

/* A leader takes up no more than memory has room for. Who catches up leaves the rest in the journal until a checkpoint. */
static bool has_more_to_apply(const struct pl_shard *shard)
{
    if (pl_shard_lacks_records(shard) || pl_group_applicable(shard->group) <= shard->applier->applied.entry)
        return false;
    if (shard->applier->applied.entry < shard->stored.flush_index)
        return true; /* the start must not end while the store shows parts of transactions */
    return pl_shard_leads(shard) || shard->applier->half_applied || !pl_shard_is_dirty(shard) ||
           (pl_shard_unflushed_bytes(shard) < unflushed_bytes_max(shard) && pl_shard_memory_has_room(shard));
}

/* What it saw is applied, and either a round or a later entry has proved that this node led when it saw that. */
static bool may_conclude(const struct pl_shard *shard, const struct pl_batch *batch)
{
    if (batch->after > shard->applier->applied.entry)
        return false;
    return batch->ticket == 0 || pl_shard_is_confirmed(shard, batch->ticket) ||
           pl_group_applicable(shard->group) > batch->after;
}

/* 0: what became of the batch's entry is not known yet. 1: it is applied. Else what its operations are told. */
static int fate_of(const struct pl_shard *shard, const struct pl_batch *batch)
{
    const struct pl_group *group = shard->group;

    if (batch->entry != 0 && batch->entry <= pl_shard_transfer_start_entry(shard))
        return PL_EUNSURE; /* the log here begins later */
    if (batch->entry == 0)
        return PL_ENOTLEADER;
    if (shard->applier->applied.entry >= batch->entry)
        return pl_group_term_of(group, batch->entry) == batch->term ? 1 : PL_ENOTLEADER;
    if (pl_group_term_of(group, shard->applier->applied.entry) > batch->term)
        return PL_ENOTLEADER; /* terms never fall */
    return pl_timed_wait_passed(pl_shard_now_ns(shard), batch->lost_ns, FATE_MS) ? PL_EUNSURE : 0;
}

/* The oldest batch, when that needs no entry to be applied first. 1: it is through. */
static int conclude_oldest(struct pl_shard *shard)
{
    struct pl_batch *batch = pl_shard_oldest_durable(shard);
    int rc;

    if (batch == NULL)
        return 0;
    if (batch->lost_ns == 0) {
        if (batch->entry != 0 || !may_conclude(shard, batch))
            return 0;
        rc = apply_oldest(shard);
        return rc != 0 ? rc : 1;
    }
    rc = fate_of(shard, batch);
    if (rc == 0)
        return 0;
    if (rc < 0)
        pl_batch_fail_after_lost_lead(batch, rc);
    pl_shard_retire_oldest(shard);
    return 1;
}

static bool has_committed(const struct pl_shard *shard)
{
    const struct pl_batch *batch = pl_shard_oldest_durable(shard);

    if (has_more_to_apply(shard))
        return true;
    if (batch == NULL)
        return false;
    return batch->lost_ns != 0 ? fate_of(shard, batch) != 0 : batch->entry == 0 && may_conclude(shard, batch);
}

void pl_shard_add_entry_hook(struct pl_shard *shard, struct pl_entry_hook *hook)
{
    hook->next = shard->applier->hooks;
    shard->applier->hooks = hook;
}

void pl_shard_remove_entry_hook(struct pl_shard *shard, struct pl_entry_hook *hook)
{
    struct pl_entry_hook **at = &shard->applier->hooks;

    while (*at != NULL && *at != hook)
        at = &(*at)->next;
    if (*at != NULL)
        *at = hook->next;
}

static void call_hooks(struct pl_shard *shard)
{
    for (struct pl_entry_hook **at = &shard->applier->hooks, *hook; (hook = *at) != NULL;) {
        if (hook->entry != shard->applier->applied.entry) {
            at = &hook->next;
        } else {
            *at = hook->next;
            hook->applied(shard, hook);
        }
    }
}

/* 1: the next committed batch or entry is applied, or the outcome of a lost batch is known. 0: nothing for now. */
static int apply_committed(struct pl_shard *shard, struct pl_reason *why)
{
    struct pl_applier *applier = shard->applier;
    uint64_t next = applier->applied.entry + 1;
    int rc = conclude_oldest(shard);

    pl_shard_heed_copy(shard);
    if (rc == 0 && !has_more_to_apply(shard))
        return pl_shard_leads(shard) ? 0 : pl_shard_reload_catalog(shard, why);
    if (rc == 0) {
        const struct pl_batch *oldest = pl_shard_oldest_durable(shard);

        rc = oldest != NULL && oldest->lost_ns == 0 && oldest->entry == next
                 ? apply_oldest(shard)
                 : apply_entry(shard, shard->group, next, why);
        if (rc != 0)
            return rc;
        applier->applied.entry = next;
        pl_group_set_applied(shard->group, next);
        call_hooks(shard);
    }
    applier->applied.position = pl_group_position(shard->group, applier->applied.entry);
    if (rc >= 0)
        pl_shard_heed_group(shard);
    return rc < 0 ? rc : 1;
}

/* ---- the interface ------------------------------------------------------------------------------------ */

/* 1: something was applied, and there may be more. */
static int apply_next(struct pl_shard *shard, struct pl_reason *why)
{
    int rc;

    if (shard->member)
        return apply_committed(shard, why);
    if (pl_shard_oldest_durable(shard) == NULL)
        return 0;
    rc = apply_oldest(shard);
    return rc != 0 ? rc : 1;
}

/*
 * A follower with much to apply answers its leader in between, or what that sends would pile up in memory. But a catalog that
 * has changed is only read at the end.
 */
static bool should_yield(const struct pl_shard *shard, uint64_t began_ns)
{
    return (!pl_shard_catalog_is_stale(shard) || pl_shard_is_receiving(shard)) &&
           pl_shard_must_yield(shard, began_ns);
}

void pl_shard_apply(struct pl_shard *shard)
{
    bool follows = !pl_shard_leads(shard) && pl_group_leader(shard->group) != 0;
    uint64_t began_ns = follows ? pl_shard_now_ns(shard) : 0;
    struct pl_reason why = { 0 };
    int rc = 1;

    pl_shard_set_stuck(shard, false);
    while (rc == 1 && !pl_shard_has_failed(shard)) {
        rc = apply_next(shard, &why);
        if (follows && should_yield(shard, began_ns))
            break;
    }
    if (rc == PL_ENOMEM)
        pl_shard_set_stuck(shard, true); /* it is in the journal; the next attempt sets all of it again */
    else if (rc < 0)
        pl_shard_fail(shard, rc, &why);
    if (pl_shard_has_failed(shard))
        pl_shard_fail_batches(shard);
}

bool pl_shard_wants_apply(const struct pl_shard *shard)
{
    return !pl_shard_has_failed(shard) &&
           (shard->member ? has_committed(shard) : pl_shard_oldest_durable(shard) != NULL);
}

bool pl_shard_take_streamed(struct pl_shard *shard)
{
    bool streamed = shard->applier->streamed;

    shard->applier->streamed = false;
    return streamed;
}

bool pl_shard_take_invalidated(struct pl_shard *shard)
{
    bool invalidated = shard->applier->invalidated;

    shard->applier->invalidated = false;
    return invalidated;
}

void pl_shard_wake_stream_readers(struct pl_shard *shard)
{
    pl_sequences_announce(&shard->sequences);
    shard->applier->streamed = true;
}

const struct pl_applied *pl_shard_applied(const struct pl_shard *shard)
{
    return &shard->applier->applied;
}

void pl_shard_set_applied(struct pl_shard *shard, uint64_t entry)
{
    shard->applier->applied.entry = shard->member ? entry : 0;
    pl_group_set_applied(shard->group, shard->applier->applied.entry);
    shard->applier->applied.position =
        shard->member ? pl_group_position(shard->group, entry) : pl_journal_end(shard->files.journal);
}

static int apply_log(struct pl_shard *shard, struct pl_group *log, struct pl_reason *why)
{
    for (uint64_t next = shard->applier->applied.entry + 1; next <= pl_group_last(log); next++) {
        int rc = apply_entry(shard, log, next, why);

        if (rc != 0)
            return rc;
        pl_shard_set_applied(shard, next);
    }
    return pl_shard_reload_catalog(shard, why);
}

int pl_shard_apply_whole_log(struct pl_shard *shard, struct pl_reason *why)
{
    return apply_log(shard, shard->group, why);
}

int pl_shard_apply_log_of(struct pl_shard *shard, struct pl_shard *newer, struct pl_reason *why)
{
    return pl_group_continues(newer->group, shard->group, shard->applier->applied.entry)
               ? apply_log(shard, newer->group, why)
               : 0;
}

void pl_shard_count_applied_page(struct pl_shard *shard)
{
    shard->applier->applied.changes++;
}

void pl_shard_publish_partial_batch(struct pl_shard *shard)
{
    pl_state_hold(shard->state);
    pl_state_publish(shard->state);
    shard->applier->half_applied = false;
}
