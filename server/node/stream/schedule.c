/* SPDX-License-Identifier: MIT */
#include "node/stream/schedule.h"

#include <stdlib.h>

enum { RELOAD_PAUSE_MS = 200, AT_ONCE_NS = 1, DELIVER_HELD_BYTES_MAX = 32 << 20 };

/* Each delivery holds one of the 64 threads for tasks while it waits. See may_add_delivery(). */
enum {
    DELIVERIES_MAX = 56,
    FURTHER_DELIVERIES_MAX = 48,
    SLOW_DELIVERIES_MAX = 40,
    SHARED_DELIVERIES_MAX = 32
};
enum { SLOW_STEP_NS = 1000 * 1000 * 1000 };

/* A `deliver` trigger is slow from a slow delivery until its next quick one. */
enum kind { RUN, QUICK, SLOW, KINDS };

/* A lane, and the result of its last step. */
struct slot {
    struct pl_trigger_lane lane;
    enum pl_lane_step last;
    bool busy;
    uint64_t trims;         /* of the partition, when the lane was last given out */
    uint64_t rest_until_ns; /* it stays idle at least until then */
    uint64_t save_ns;       /* when it saves the records that it has passed; 0: no time is set */
    /* Copies for reports, because a lane that a worker has must not be read. */
    uint64_t position;
    uint64_t reach; /* the same, or a partly applied record after it, which new slots would run again */
    bool paused;
};

struct retry_lane {
    struct pl_trigger_lane lane;
    bool busy;
    uint64_t due_ns; /* 0: no retry is known */
};

/* A partition, as one trigger sees it. */
struct place {
    struct slot *slots;            /* `parallel` of them; NULL until something was applied there */
    struct pl_trigger_lane *fresh; /* being loaded */
    uint64_t due_ns;               /* of loading */
    uint32_t turn_slot;            /* where the next search begins */
    uint32_t epoch;                /* of its lanes */
    uint32_t parallel;             /* the trigger's, or that of its earlier definition */
    bool is_level; /* the old slots have ended at `level`, and the next loading replaces them */
    uint64_t level;
    struct retry_lane retries;
};

struct pl_schedule_entry {
    struct pl_schedule_entry *next;
    struct pl_trigger_source source;
    struct pl_trigger_stats stats;
    struct pl_trigger_budget
        budget;              /* of a `deliver` trigger: a slow receiver must not use up the shared one */
    uint32_t turn_partition; /* where the next search begins */
    uint32_t taken;          /* tasks that are not given back yet */
    uint32_t retries_taken;  /* those of them that are lanes for retries */
    uint32_t held;           /* how many tasks and other users hold it */
    bool retired;            /* the table's definition has another trigger instead, or none */
    bool was_named;          /* by the set of tables that is being learned */
    bool is_oldest;          /* no earlier definition of the trigger has an entry any more */
    enum kind kind;
    /* The last search found nothing, and none will before this time, unless the stream has news. 0: search again. */
    uint64_t quiet_until_ns;
    uint32_t quiet_news;
    struct place places[];
};

struct pl_schedule {
    struct pl_schedule_options options;
    struct pl_schedule_entry *entries;
    uint32_t entry_count;
    struct {
        struct pl_schedule_entry *turn; /* where the next search begins */
        uint32_t entry_count;
        uint32_t taken;
    } kinds[KINDS];
    bool slow_go_first; /* in the next search for a delivery */
    struct pl_trigger_budget budget;
    uint32_t epochs[]; /* of each partition; 0: another group owns it */
};

int pl_schedule_new(const struct pl_schedule_options *options, struct pl_schedule **out)
{
    struct pl_schedule *schedule =
        calloc(1, sizeof *schedule + options->partition_count * sizeof schedule->epochs[0]);

    if (schedule == NULL)
        return PL_ENOMEM;
    schedule->options = *options;
    schedule->budget.max_bytes = PL_TRIGGER_HELD_BYTES_MAX;
    pl_schedule_own(schedule, &(struct pl_ownership){ .default_epoch = 1 });
    *out = schedule;
    return 0;
}

void pl_schedule_own(struct pl_schedule *schedule, const struct pl_ownership *ownership)
{
    for (uint32_t p = 0; p < schedule->options.partition_count; p++)
        schedule->epochs[p] = pl_ownership_epoch(ownership, p);
    for (struct pl_schedule_entry *entry = schedule->entries; entry != NULL; entry = entry->next)
        entry->quiet_until_ns = 0;
}

/* ---- entries ---------------------------------------------------------------------------------------- */

static void free_place(struct pl_trigger_budget *budget, struct place *place)
{
    for (uint32_t i = 0; place->slots != NULL && i < place->parallel; i++) {
        atomic_fetch_sub(&budget->held_bytes, place->slots[i].lane.charged_bytes);
        pl_lane_deinit(&place->slots[i].lane.lane);
    }
    free(place->slots);
    free(place->fresh);
}

static void free_entry(struct pl_schedule *schedule, struct pl_schedule_entry *entry)
{
    struct pl_schedule_entry **at = &schedule->entries;

    PL_ASSERT(entry->held == 0);
    while (*at != entry)
        at = &(*at)->next;
    *at = entry->next;
    schedule->entry_count--;
    schedule->kinds[entry->kind].entry_count--;
    for (enum kind kind = 0; kind < KINDS; kind++)
        schedule->kinds[kind].turn = NULL;
    for (uint32_t p = 0; p < schedule->options.partition_count; p++)
        free_place(entry->source.budget, &entry->places[p]);
    pl_table_unref(entry->source.table);
    free(entry);
}

void pl_schedule_free(struct pl_schedule *schedule)
{
    if (schedule == NULL)
        return;
    while (schedule->entries != NULL)
        free_entry(schedule, schedule->entries);
    free(schedule);
}

static void release(struct pl_schedule *schedule, struct pl_schedule_entry *entry)
{
    if (--entry->held == 0 && entry->retired)
        free_entry(schedule, entry);
}

static struct pl_schedule_entry *find(struct pl_schedule *schedule, uint32_t trigger_id)
{
    struct pl_schedule_entry *entry = schedule->entries;

    while (entry != NULL && (entry->retired || entry->source.trigger.id != trigger_id))
        entry = entry->next;
    return entry;
}

static bool same_events(const struct pl_trigger *a, const struct pl_trigger *b)
{
    return a->on_insert == b->on_insert && a->on_modify == b->on_modify && a->on_remove == b->on_remove &&
           a->on_conflict == b->on_conflict;
}

/* The declared events count too, because they decide about the retries of a trigger that has left this region. */
static bool is_same(const struct pl_trigger_source *source, const struct pl_table *table,
                    const struct pl_trigger *b)
{
    const struct pl_trigger *a = &source->trigger;

    return source->table->id == table->id && source->table->stream_id == table->stream_id &&
           a->created_ms == b->created_ms && same_events(a, b) &&
           same_events(pl_table_trigger_by_id(source->table, a->id), pl_table_trigger_by_id(table, b->id)) &&
           a->batch == b->batch && a->batch_window_ms == b->batch_window_ms && a->retries == b->retries &&
           a->max_age_s == b->max_age_s && a->parallel == b->parallel && a->deliver == b->deliver &&
           a->paused == b->paused && a->is_omitted == b->is_omitted && a->from_all == b->from_all &&
           a->is_lambda == b->is_lambda && a->concurrency == b->concurrency &&
           a->is_unordered == b->is_unordered;
}

static void copy_stats(struct pl_trigger_stats *to, struct pl_trigger_stats *from)
{
    atomic_store(&to->runs, atomic_load(&from->runs));
    atomic_store(&to->records, atomic_load(&from->records));
    atomic_store(&to->conflicts, atomic_load(&from->conflicts));
    atomic_store(&to->failures, atomic_load(&from->failures));
    atomic_store(&to->dead_letters, atomic_load(&from->dead_letters));
}

/* A changed trigger must not get the records that it has passed before the change, even if no checkpoint says so yet. */
static int inherit_place(struct place *place, const struct place *before, uint16_t partition)
{
    if (before->slots == NULL)
        return 0;
    place->slots = calloc(before->parallel, sizeof *place->slots);
    if (place->slots == NULL)
        return PL_ENOMEM;
    place->epoch = before->epoch;
    place->parallel = before->parallel;
    for (uint32_t i = 0; i < place->parallel; i++)
        place->slots[i] = (struct slot){
            .lane = { .partition = partition,
                      .slot = (uint8_t)i,
                      .parallel = (uint8_t)place->parallel,
                      .epoch = place->epoch,
                      .passed = before->slots[i].position },
            .last = PL_LANE_READ,
            .position = before->slots[i].position,
        };
    return 0;
}

static int inherit(const struct pl_schedule *schedule, struct pl_schedule_entry *entry,
                   struct pl_schedule_entry *before)
{
    int rc = 0;

    copy_stats(&entry->stats, &before->stats);
    for (uint32_t p = 0; p < schedule->options.partition_count && rc == 0; p++)
        rc = inherit_place(&entry->places[p], &before->places[p], (uint16_t)p);
    return rc;
}

static int add_entry(struct pl_schedule *schedule, struct pl_table *table, const struct pl_trigger *trigger,
                     struct pl_schedule_entry *before)
{
    struct pl_schedule_entry *entry =
        calloc(1, sizeof *entry + schedule->options.partition_count * sizeof entry->places[0]);

    if (entry == NULL)
        return PL_ENOMEM;
    entry->source.table = pl_table_ref(table);
    entry->source.trigger = *trigger;
    entry->source.retention_ms = (int64_t)schedule->options.settings->stream_retention_ms;
    entry->source.stats = &entry->stats;
    entry->budget.max_bytes = DELIVER_HELD_BYTES_MAX;
    entry->source.budget = trigger->deliver ? &entry->budget : &schedule->budget;
    entry->was_named = true;
    entry->next = schedule->entries;
    schedule->entries = entry;
    schedule->entry_count++;
    entry->kind = trigger->deliver ? QUICK : RUN;
    schedule->kinds[entry->kind].entry_count++;
    if (before == NULL || inherit(schedule, entry, before) == 0)
        return 0;
    free_entry(schedule, entry);
    return PL_ENOMEM;
}

/* Until its first copy is complete, a global table refuses all requests, and its triggers would only fail. */
static bool is_being_copied(const struct pl_table *table)
{
    return table->global != NULL &&
           (table->global->state == PL_GLOBAL_JOINING || table->global->state == PL_GLOBAL_COPYING);
}

static int learn_trigger(struct pl_schedule *schedule, struct pl_table *table,
                         const struct pl_trigger *trigger)
{
    struct pl_trigger rules = pl_trigger_source_of(table, trigger, schedule->options.settings).trigger;
    struct pl_schedule_entry *entry = find(schedule, trigger->id);

    rules.paused = rules.paused || is_being_copied(table) || table->stream_id == 0;
    if (entry != NULL && is_same(&entry->source, table, &rules)) {
        entry->was_named = true;
        return 0;
    }
    return add_entry(schedule, table, &rules, entry);
}

static void retire_others(struct pl_schedule *schedule)
{
    struct pl_schedule_entry *entry, *next;

    for (entry = schedule->entries; entry != NULL; entry = next) {
        next = entry->next;
        entry->retired = entry->retired || !entry->was_named;
        if (entry->retired && entry->held == 0)
            free_entry(schedule, entry);
    }
}

int pl_schedule_learn(struct pl_schedule *schedule, const struct pl_tables *tables)
{
    int rc = 0;

    for (struct pl_schedule_entry *entry = schedule->entries; entry != NULL; entry = entry->next)
        entry->was_named = false;
    for (uint32_t t = 0; t < tables->count && rc == 0; t++) {
        struct pl_table *table = tables->tables[t];

        for (uint32_t i = 0; i < table->trigger_count && rc == 0; i++)
            rc = learn_trigger(schedule, table, &table->triggers[i]);
    }
    if (rc == 0)
        retire_others(schedule);
    return rc;
}

/* ---- choosing a task -------------------------------------------------------------------------------- */

static void note_due(uint64_t *due_ns, uint64_t when_ns)
{
    if (when_ns < *due_ns)
        *due_ns = when_ns;
}

/* Trimming cannot delete the records that a lane has passed until it has saved its position. */
static bool must_save(const struct slot *slot, uint64_t trims, uint64_t now_ns)
{
    return pl_lane_has_unsaved(&slot->lane.lane) &&
           (trims != slot->trims || (slot->save_ns != 0 && now_ns >= slot->save_ns));
}

static bool is_ready(const struct slot *slot, uint64_t applied, uint64_t trims, uint64_t now_ns,
                     uint64_t *due_ns)
{
    const struct pl_lane *lane = &slot->lane.lane;

    if (slot->busy)
        return false;
    if (slot->last == PL_LANE_IDLE && applied <= lane->looked && !must_save(slot, trims, now_ns)) {
        if (slot->save_ns != 0)
            note_due(due_ns, slot->save_ns);
        return false;
    }
    if (now_ns < slot->rest_until_ns) {
        note_due(due_ns, slot->rest_until_ns);
        return false;
    }
    if (slot->last != PL_LANE_WAIT)
        return true;
    if (now_ns >= lane->due_ns || (lane->pauses == 0 && applied > lane->looked))
        return true;
    note_due(due_ns, lane->due_ns);
    return false;
}

/* Allocate the memory for the result here, so that giving the task back cannot fail. */
static bool take_loading(struct pl_schedule_entry *entry, uint32_t partition, uint64_t applied,
                         uint64_t now_ns, struct pl_schedule_task *out, uint64_t *due_ns)
{
    struct place *place = &entry->places[partition];

    if (applied == 0 || place->fresh != NULL)
        return false;
    if (now_ns < place->due_ns) {
        note_due(due_ns, place->due_ns);
        return false;
    }
    place->fresh = calloc(PL_PROGRESS_SLOTS_MAX, sizeof *place->fresh);
    if (place->fresh == NULL) {
        place->due_ns = now_ns + RELOAD_PAUSE_MS * UINT64_C(1000000);
        note_due(due_ns, place->due_ns);
        return false;
    }
    for (uint32_t i = 0; i < PL_PROGRESS_SLOTS_MAX; i++)
        place->fresh[i] = (struct pl_trigger_lane){ .epoch = place->epoch,
                                                    .passed = place->level,
                                                    .replaces_slots = place->is_level };
    out->lanes = place->fresh;
    return true;
}

static bool take_lane(struct place *place, uint64_t trims, uint64_t now_ns, struct pl_schedule_task *out,
                      uint64_t *due_ns)
{
    for (uint32_t i = 0; i < place->parallel; i++) {
        struct slot *slot = &place->slots[place->turn_slot];

        if (++place->turn_slot == place->parallel)
            place->turn_slot = 0;
        if (!is_ready(slot, out->applied, trims, now_ns, due_ns))
            continue;
        slot->busy = true;
        slot->lane.lane.must_save |= must_save(slot, trims, now_ns);
        slot->trims = trims;
        out->lane = &slot->lane;
        return true;
    }
    return false;
}

static bool take_retries(const struct pl_schedule *schedule, uint64_t now_ns, struct pl_schedule_task *out,
                         uint64_t *due_ns)
{
    struct pl_schedule_entry *entry = out->entry;
    struct place *place = &entry->places[out->partition];
    struct retry_lane *retries = &place->retries;

    if (retries->due_ns == 0 || retries->busy ||
        (entry->retries_taken > 0 && entry->retries_taken >= schedule->options.deliveries_max / 2))
        return false;
    if (now_ns < retries->due_ns) {
        note_due(due_ns, retries->due_ns);
        return false;
    }
    retries->busy = retries->lane.is_for_retries = true;
    retries->due_ns = 0;
    retries->lane.partition = out->partition;
    retries->lane.epoch = place->epoch;
    entry->retries_taken++;
    out->lane = &retries->lane;
    return true;
}

/* End the lanes of an earlier epoch. False: a task still has one. */
static bool renew_place(struct pl_schedule_entry *entry, struct place *place, uint32_t epoch)
{
    for (uint32_t i = 0; place->slots != NULL && i < place->parallel; i++)
        if (place->slots[i].busy)
            return false;
    if (place->fresh != NULL || place->retries.busy)
        return false;
    free_place(entry->source.budget, place);
    *place = (struct place){ .epoch = epoch };
    return true;
}

/* Bring the slots of an earlier `parallel` to one position by changing `*applied`, and end them when they are there. */
static void level_slots(struct pl_schedule_entry *entry, struct place *place, uint64_t *applied)
{
    bool is_level = true, has_paused = false;
    uint64_t foremost = 0;

    for (uint32_t i = 0; i < place->parallel; i++)
        if (place->slots[i].reach > foremost)
            foremost = place->slots[i].reach;
    for (uint32_t i = 0; i < place->parallel; i++) {
        const struct slot *slot = &place->slots[i];

        is_level = is_level && !slot->busy && slot->lane.loaded && slot->position == foremost;
        has_paused = has_paused || slot->paused;
    }
    if (is_level) {
        free_place(entry->source.budget, place);
        place->slots = NULL;
        place->turn_slot = 0;
        place->is_level = true;
        place->level = foremost;
    } else if (!has_paused) {
        *applied = foremost;
    }
}

static bool take_at(struct pl_schedule *schedule, struct pl_schedule_entry *entry, uint32_t partition,
                    uint64_t now_ns, struct pl_schedule_task *out, uint64_t *due_ns)
{
    struct place *place = &entry->places[partition];
    uint64_t trims = pl_sequences_trims(schedule->options.sequences, (uint16_t)partition);
    uint32_t epoch = schedule->epochs[partition];
    bool taken;

    if ((place->epoch != epoch && !renew_place(entry, place, epoch)) || epoch == 0)
        return false;
    *out = (struct pl_schedule_task){ .entry = entry,
                                      .source = &entry->source,
                                      .partition = (uint16_t)partition };
    out->applied = pl_sequences_applied_of(schedule->options.sequences, (uint16_t)partition,
                                           entry->source.table->stream_id);
    if (place->slots != NULL && place->parallel != entry->source.trigger.parallel)
        level_slots(entry, place, &out->applied);
    taken = place->slots == NULL ? take_loading(entry, partition, out->applied, now_ns, out, due_ns)
                                 : take_lane(place, trims, now_ns, out, due_ns);
    taken = taken || take_retries(schedule, now_ns, out, due_ns);
    if (!taken)
        return false;
    out->began_ns = now_ns;
    out->records_before = atomic_load(&entry->stats.records);
    entry->held++;
    entry->taken++;
    schedule->kinds[entry->kind].taken++;
    return true;
}

/* A changed trigger waits for its predecessor's steps. It would otherwise run their records too, or deliver later ones first. */
static bool awaits_predecessor(struct pl_schedule_entry *entry)
{
    if (entry->is_oldest)
        return false;
    entry->is_oldest = true;
    for (const struct pl_schedule_entry *older = entry->next; older != NULL; older = older->next) {
        if (older->source.trigger.id != entry->source.trigger.id)
            continue;
        entry->is_oldest = false;
        if (older->taken > 0)
            return true;
    }
    return false;
}

/* The last threads are kept for jobs, those before them for quick triggers that have no delivery, and those before for any quick one. */
static bool may_add_delivery(const struct pl_schedule *schedule, const struct pl_schedule_entry *entry)
{
    const struct pl_trigger *trigger = &entry->source.trigger;
    uint32_t own_max = trigger->is_lambda ? trigger->concurrency : schedule->options.deliveries_max;
    uint32_t quick = schedule->kinds[QUICK].taken, slow = schedule->kinds[SLOW].taken;

    if (entry->taken == 0)
        return quick + slow < DELIVERIES_MAX && (entry->kind == QUICK || slow < SLOW_DELIVERIES_MAX);
    return entry->taken < own_max && quick + slow < FURTHER_DELIVERIES_MAX &&
           (entry->kind == QUICK ? quick : quick + slow) < SHARED_DELIVERIES_MAX;
}

static bool may_take(const struct pl_schedule *schedule, struct pl_schedule_entry *entry)
{
    if (entry->retired || entry->source.trigger.paused)
        return false;
    return (entry->kind == RUN || may_add_delivery(schedule, entry)) && !awaits_predecessor(entry);
}

/* Each trigger remembers its next partition, so one that often hits its limit still serves all of them. */
static bool take_from(struct pl_schedule *schedule, struct pl_schedule_entry *entry, uint64_t now_ns,
                      struct pl_schedule_task *out, uint64_t *due_ns)
{
    while (entry->turn_partition < schedule->options.partition_count)
        if (take_at(schedule, entry, entry->turn_partition++, now_ns, out, due_ns))
            return true;
    entry->turn_partition = 0;
    return false;
}

/* The records of any table wake the workers, and should not make them visit the partitions of all other tables' triggers. */
static bool take_unless_quiet(struct pl_schedule *schedule, struct pl_schedule_entry *entry, uint64_t now_ns,
                              struct pl_schedule_task *out, uint64_t *due_ns)
{
    uint32_t news = pl_sequences_news(schedule->options.sequences, entry->source.table->stream_id);
    bool sees_all = entry->turn_partition == 0, taken = false;
    uint64_t own_due_ns = entry->quiet_until_ns;

    if (now_ns >= entry->quiet_until_ns || news != entry->quiet_news) {
        own_due_ns = UINT64_MAX;
        taken = take_from(schedule, entry, now_ns, out, &own_due_ns);
        entry->quiet_until_ns = sees_all && !taken ? own_due_ns : 0;
        entry->quiet_news = news;
    }
    note_due(due_ns, own_due_ns);
    return taken;
}

/* Each kind has its own turn, so that slow triggers get their threads in order, whatever the quick ones do meanwhile. */
static bool take_of_kind(struct pl_schedule *schedule, enum kind kind, const struct pl_wait_limit *limit,
                         uint64_t now_ns, struct pl_schedule_task *out, uint64_t *due_ns)
{
    struct pl_schedule_entry **turn = &schedule->kinds[kind].turn;

    if (schedule->kinds[kind].entry_count == 0)
        return false;
    for (uint32_t visits = schedule->entry_count; visits > 0; visits--, *turn = (*turn)->next) {
        if (*turn == NULL)
            *turn = schedule->entries;
        if ((*turn)->kind != kind || !may_take(schedule, *turn) ||
            (limit != NULL && pl_wait_limit_defers(limit, (*turn)->source.trigger.id)))
            continue;
        if ((*turn)->turn_partition > 0)
            visits = schedule->entry_count + 1; /* come back for its earlier partitions */
        if (take_unless_quiet(schedule, *turn, now_ns, out, due_ns))
            return true;
    }
    return false;
}

bool pl_schedule_take(struct pl_schedule *schedule, bool deliver, const struct pl_wait_limit *limit,
                      uint64_t now_ns, struct pl_schedule_task *out, uint64_t *due_ns)
{
    enum kind first = schedule->slow_go_first ? SLOW : QUICK;

    *due_ns = UINT64_MAX;
    if (!deliver)
        return take_of_kind(schedule, RUN, limit, now_ns, out, due_ns);
    if (!take_of_kind(schedule, first, limit, now_ns, out, due_ns) &&
        !take_of_kind(schedule, first == SLOW ? QUICK : SLOW, limit, now_ns, out, due_ns))
        return false;
    schedule->slow_go_first = out->entry->kind == QUICK;
    return true;
}

static void note_state(struct slot *slot)
{
    const struct pl_lane *lane = &slot->lane.lane;

    if (slot->lane.loaded)
        slot->position = lane->position;
    slot->reach = lane->partly_applied > slot->position ? lane->partly_applied : slot->position;
    slot->paused = lane->pauses > 0;
}

static void end_loading(struct place *place, int rc, uint64_t now_ns)
{
    struct slot *slots = rc == 0 ? calloc(place->fresh->parallel, sizeof *slots) : NULL;

    place->parallel = place->fresh->parallel;
    for (uint32_t i = 0; slots != NULL && i < place->parallel; i++) {
        slots[i].lane = place->fresh[i];
        slots[i].last = PL_LANE_READ;
        note_state(&slots[i]);
    }
    if (slots == NULL)
        place->due_ns = now_ns + RELOAD_PAUSE_MS * UINT64_C(1000000);
    place->slots = slots;
    free(place->fresh);
    place->fresh = NULL;
}

/* A slot may have stored an earlier retry while the step ran. */
static void end_retries(struct retry_lane *retries, enum pl_lane_step step)
{
    retries->busy = false;
    if (retries->due_ns == 0 && step != PL_LANE_IDLE)
        retries->due_ns = step == PL_LANE_WAIT ? retries->lane.lane.due_ns : AT_ONCE_NS;
}

static void change_kind(struct pl_schedule *schedule, struct pl_schedule_entry *entry, enum kind kind)
{
    schedule->kinds[entry->kind].entry_count--;
    schedule->kinds[entry->kind].taken -= entry->taken;
    entry->kind = kind;
    schedule->kinds[kind].entry_count++;
    schedule->kinds[kind].taken += entry->taken;
}

/* A step that has only read or saved says nothing about the receiver. */
static void note_speed(struct pl_schedule *schedule, const struct pl_schedule_task *task, uint64_t now_ns)
{
    if (task->entry->kind != RUN && atomic_load(&task->entry->stats.records) != task->records_before)
        change_kind(schedule, task->entry, now_ns >= task->began_ns + SLOW_STEP_NS ? SLOW : QUICK);
}

bool pl_schedule_give_back(struct pl_schedule *schedule, const struct pl_schedule_task *task, int rc,
                           enum pl_lane_step step, uint64_t now_ns)
{
    bool is_retired = task->entry->retired;
    struct place *place = &task->entry->places[task->partition];
    struct pl_trigger_lane *lane = task->lanes != NULL ? task->lanes : task->lane;

    if (lane->has_found_retry)
        place->retries.due_ns = AT_ONCE_NS;
    lane->has_found_retry = false;
    if (task->lanes != NULL) {
        end_loading(place, rc, now_ns);
    } else if (lane->is_for_retries) {
        end_retries(&place->retries, step);
        task->entry->retries_taken--;
    } else {
        struct slot *slot = pl_container_of(task->lane, struct slot, lane);

        if (step == PL_LANE_IDLE && task->source->trigger.deliver)
            slot->rest_until_ns = now_ns + schedule->options.rest_ns;
        if (!pl_lane_has_unsaved(&slot->lane.lane))
            slot->save_ns = 0;
        else if (slot->save_ns == 0 && schedule->options.save_ns != 0)
            slot->save_ns = now_ns + schedule->options.save_ns * task->source->trigger.parallel;
        slot->last = step;
        slot->busy = false;
        note_state(slot);
    }
    task->entry->taken--;
    schedule->kinds[task->entry->kind].taken--;
    note_speed(schedule, task, now_ns);
    task->entry->quiet_until_ns = 0;
    release(schedule, task->entry);
    return is_retired;
}

static bool save_entry(const struct pl_schedule *schedule, struct pl_schedule_entry *entry,
                       struct pl_trigger_context *context, uint64_t deadline_ns)
{
    for (uint32_t p = 0; p < schedule->options.partition_count; p++) {
        struct place *place = &entry->places[p];

        if (place->slots == NULL || place->epoch != schedule->epochs[p])
            continue;
        for (uint32_t i = 0; i < place->parallel; i++)
            if (pl_clock_monotonic_ns(&context->clock) >= deadline_ns ||
                pl_trigger_save(context, &entry->source, &place->slots[i].lane) != 0)
                return false;
    }
    return true;
}

void pl_schedule_save(struct pl_schedule *schedule, struct pl_trigger_context *context, uint64_t deadline_ns)
{
    for (struct pl_schedule_entry *entry = schedule->entries; entry != NULL; entry = entry->next)
        if (!entry->retired && !save_entry(schedule, entry, context, deadline_ns))
            return;
}

/* ---- a clock that tests move ------------------------------------------------------------------------ */

static void bring_forward(uint64_t *when_ns, uint64_t time_ns)
{
    if (*when_ns != 0)
        *when_ns = *when_ns > time_ns ? *when_ns - time_ns : AT_ONCE_NS;
}

static void skip_time(struct place *place, uint64_t time_ns)
{
    bring_forward(&place->retries.due_ns, time_ns);
    for (uint32_t i = 0; place->slots != NULL && i < place->parallel; i++) {
        if (place->slots[i].busy)
            continue;
        bring_forward(&place->slots[i].lane.lane.due_ns, time_ns);
        bring_forward(&place->slots[i].lane.lane.window_end_ns, time_ns);
    }
}

void pl_schedule_skip_time(struct pl_schedule *schedule, uint64_t time_ns)
{
    for (struct pl_schedule_entry *entry = schedule->entries; entry != NULL; entry = entry->next) {
        entry->quiet_until_ns = 0;
        for (uint32_t p = 0; p < schedule->options.partition_count; p++)
            skip_time(&entry->places[p], time_ns);
    }
}

/* A lane that rests may have records. */
bool pl_schedule_is_idle(const struct pl_schedule *schedule, uint64_t now_ns)
{
    for (const struct pl_schedule_entry *entry = schedule->entries; entry != NULL; entry = entry->next) {
        uint32_t news = pl_sequences_news(schedule->options.sequences, entry->source.table->stream_id);
        bool is_quiet =
            now_ns + schedule->options.rest_ns < entry->quiet_until_ns && news == entry->quiet_news;

        if (entry->taken > 0 || !(is_quiet || entry->retired || entry->source.trigger.paused))
            return false;
    }
    return true;
}

/* ---- reports ---------------------------------------------------------------------------------------- */

struct pl_schedule_entry *pl_schedule_hold(struct pl_schedule *schedule, uint32_t trigger_id,
                                           const struct pl_trigger_source **source)
{
    struct pl_schedule_entry *entry = find(schedule, trigger_id);

    if (entry != NULL) {
        entry->held++;
        *source = &entry->source;
    }
    return entry;
}

void pl_schedule_release(struct pl_schedule *schedule, struct pl_schedule_entry *entry)
{
    release(schedule, entry);
}

static uint64_t count_paused(const struct place *place)
{
    uint64_t paused = place->retries.busy || place->retries.due_ns != 0;

    for (uint32_t i = 0; place->slots != NULL && i < place->parallel; i++)
        paused += place->slots[i].paused;
    return paused;
}

bool pl_schedule_positions(struct pl_schedule *schedule, uint32_t trigger_id, uint16_t partition,
                           struct pl_slot_positions *positions)
{
    struct pl_schedule_entry *entry = find(schedule, trigger_id);
    const struct place *place = entry == NULL ? NULL : &entry->places[partition];

    if (place == NULL || place->slots == NULL || place->epoch != schedule->epochs[partition])
        return false;
    positions->parallel = place->parallel;
    for (uint32_t i = 0; i < place->parallel; i++)
        positions->sequences[i] = place->slots[i].position;
    return true;
}

bool pl_schedule_report(struct pl_schedule *schedule, uint32_t trigger_id, uint64_t now_ns,
                        struct pl_schedule_report *out)
{
    struct pl_schedule_entry *entry = find(schedule, trigger_id);

    if (entry == NULL)
        return false;
    *out = (struct pl_schedule_report){ .runs = atomic_load(&entry->stats.runs),
                                        .records = atomic_load(&entry->stats.records),
                                        .conflicts = atomic_load(&entry->stats.conflicts),
                                        .failures = atomic_load(&entry->stats.failures),
                                        .dead_letters = atomic_load(&entry->stats.dead_letters) };
    for (uint32_t p = 0; p < schedule->options.partition_count; p++)
        out->waiting += count_paused(&entry->places[p]);
    out->failing_ms = pl_failure_streak_ms(&entry->stats.failed_deliveries, out->waiting > 0, now_ns);
    return true;
}
