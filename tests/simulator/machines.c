/* SPDX-License-Identifier: MIT */
#include "machines.h"

#include "base/invariant.h"
#include "base/trusted_clock.h"
#include "engine/records/counters.h"
#include "engine/shard/applier.h"
#include "engine/shard/calls/parked_calls.h"
#include "engine/shard/internal.h"
#include "engine/shard/leadership.h"
#include "engine/shard/pipeline.h"
#include "model/key.h"
#include "storage/raft/group_internal.h"
#include "storage/store/state.h"
#include "unit/support/scratch_tree.h"
#include "unit/support/test.h"

#include <xxhash.h>

enum {
    PARTITIONS = 4,
    ATTEMPTS = 20, /* of a start, until it is let through */
    LAZY_SLEEP_MS = 25,
    SYNC_MS_MAX = 3,
    CHECKPOINT_MS_MAX = 20,
    SLOW_SYNC_MS = 10, /* see replica_leads_slowly() */
    CHECKPOINT_MS = 200,
    IN_TOUCH_MS = 270,
    FREEZE_MS_MIN = 450,
    FREEZE_MS_MAX = 850,
    APART_MS_MAX = 400,   /* after a freeze */
    QUEUED_MS_MAX = 2000, /* on a link of limited rate */
    LAZY_DIGESTS = 32,    /* at one of so many entries */
};

#define MS UINT64_C(1000000)

/* Entries and votes, a part of a copy, or a note. */
struct machines_letter {
    struct machines_letter *next;
    uint16_t from, to; /* nodes */
    uint16_t group;
    uint64_t at_ms;
    uint64_t runs; /* of all machines, when it was sent */
    enum { MESSAGE, REQUEST, ANSWER, UNFINISHED, NOTE } kind;
    struct pl_group_message *message;
    struct pl_buf copy;
    uint64_t start; /* of the replica that has yet to finish this answer */
};

uint64_t machines_chance(struct machines *machines, uint64_t n)
{
    return n == 0 ? 0 : test_random(&machines->random) % n;
}

static bool happens(struct machines *machines, uint32_t of_1000)
{
    return !machines->healed && machines_chance(machines, 1000) < of_1000;
}

static uint64_t next_random(void *state)
{
    return test_random(&((struct machines *)state)->random);
}

static uint64_t monotonic_ns(void *state)
{
    const struct machine *machine = state;

    return ((machine->all->now_ms - machine->lost_ms) * machine->rate / 1000 + 1) * MS;
}

static int64_t wall_ms(void *state)
{
    const struct machine *machine = state;

    return machine->all->wall_ms + (int64_t)(machine->all->now_ms - machine->lost_wall_ms) + machine->skew_ms;
}

bool machine_runs(const struct machine *machine)
{
    return machine->dir != NULL && machine->paused_until_ms <= machine->all->now_ms;
}

void machine_freeze(struct machine *machine)
{
    struct machines *machines = machine->all;

    machine->frozen_until_ms = machine->paused_until_ms =
        machines->now_ms + FREEZE_MS_MIN + machines_chance(machines, FREEZE_MS_MAX - FREEZE_MS_MIN);
    machine->apart_until_ms = machine->frozen_until_ms + machines_chance(machines, APART_MS_MAX);
}

static bool is_apart(const struct machine *machine)
{
    return !machine->all->healed && machine->all->now_ms < machine->apart_until_ms;
}

static void pass_frozen_ms(struct machine *machine)
{
    if (machine->all->now_ms < machine->frozen_until_ms && !machine_runs(machine)) {
        machine->lost_ms++;
        if (++machine->lost_wall_ms > machine->all->lost_wall_ms_max)
            machine->all->lost_wall_ms_max = machine->lost_wall_ms;
    } else if (!is_apart(machine)) {
        machine->lost_wall_ms = 0;
    }
}

/* ---- states ----------------------------------------------------------------------------------------- */

static int add_count(void *state, const struct pl_count *count)
{
    int64_t row[4] = { count->partition, count->id, count->items, count->size_bytes };

    if (count->items != 0 || count->size_bytes != 0)
        *(uint64_t *)state += XXH3_64bits(row, sizeof row);
    return 0;
}

/* Of all that is replicated: not of the records that are a node's own. */
static uint64_t digest_of(struct replica *replica)
{
    struct pl_bytes key, value;
    uint64_t digest = 0;
    int rc = pl_snapshot_renew(replica->snapshot);

    if (rc == 0)
        rc = pl_snapshot_seek(replica->snapshot, pl_bytes("", 0), &key, &value);
    for (; rc == 0; rc = pl_snapshot_next(replica->snapshot, &key, &value))
        if (key.len < 3 || (key.data[2] != PL_KIND_HEAD && key.data[2] != PL_KIND_GROUP))
            digest =
                XXH3_64bits_withSeed(value.data, value.len, XXH3_64bits_withSeed(key.data, key.len, digest));
    pl_snapshot_reset(replica->snapshot);
    if (rc != PL_ENOTFOUND)
        MACHINES_FAIL(replica->machine->all, "node %u cannot read its state: %s", replica->machine->number,
                      pl_error_name(rc));
    pl_counters_each(pl_shard_counters(replica->shard), add_count, &digest);
    return digest;
}

static void check_state(struct replica *replica, const struct pl_shard_stats *stats)
{
    struct machines *machines = replica->machine->all;
    uint64_t entry = stats->applied_entry, digest;
    size_t at = (entry + replica->group * UINT64_C(4099)) % MACHINES_DIGESTS;

    if (!stats->whole)
        replica->seen_entry = UINT64_MAX;
    if (!stats->whole || entry == replica->seen_entry || (machines->is_lazy && entry % LAZY_DIGESTS != 0))
        return;
    replica->seen_entry = entry;
    digest = digest_of(replica);
    if (machines->digests[at].entry != entry + 1 || machines->digests[at].group != replica->group) {
        machines->digests[at].entry = entry + 1;
        machines->digests[at].group = replica->group;
        machines->digests[at].digest = digest;
    } else if (machines->digests[at].digest != digest) {
        MACHINES_FAIL(machines,
                      "at %llu ms node %u has another state of g%u at entry %llu than was seen before",
                      (unsigned long long)machines->now_ms, replica->machine->number, replica->group,
                      (unsigned long long)entry);
    }
    if (entry > machines->entries)
        machines->entries = entry;
}

/* A client may see at any replica what that has applied. A consistent read that starts afterwards must have it too. */
static void check_leader(struct replica *replica, const struct pl_shard_stats *stats)
{
    struct machines *machines = replica->machine->all;

    if (!stats->whole || stats->applied_entry == replica->compared_entry)
        return;
    replica->compared_entry = stats->applied_entry;
    for (struct machine *other = machines->at + 1; other <= machines->at + machines->count; other++) {
        const struct replica *leader = machine_replica(other, replica->group);
        const struct pl_lead *lead = leader == NULL ? NULL : pl_shard_lead(leader->shard);

        if (lead != NULL && pl_shard_applied(leader->shard)->entry < stats->applied_entry &&
            pl_lead_term(lead) != 0 && pl_lead_term(lead) >= stats->term)
            MACHINES_FAIL(
                machines,
                "at %llu ms node %u shows entry %llu of g%u, which consistent reads at node %u lack",
                (unsigned long long)machines->now_ms, replica->machine->number,
                (unsigned long long)stats->applied_entry, replica->group, other->number);
    }
}

/* ---- starts and ends -------------------------------------------------------------------------------- */

static void begin_rounds(struct replica *replica);

struct replica *machine_replica(struct machine *machine, uint16_t group)
{
    struct replica *replica = &machine->meta;

    while (replica != NULL && replica->group != group)
        replica = replica->next;
    return replica != NULL && replica->shard != NULL ? replica : NULL;
}

/* It outlives a crash, so that its vote is remembered. */
static struct replica *find_or_add_replica(struct machine *machine, uint16_t group)
{
    struct replica *replica = &machine->meta;

    while (replica->group != group && replica->next != NULL)
        replica = replica->next;
    if (replica->group == group)
        return replica;
    replica->next = malloc(sizeof *replica);
    if (replica->next == NULL)
        abort();
    *replica->next = (struct replica){ .machine = machine, .group = group };
    return replica->next;
}

static void forget_replica(struct replica *replica)
{
    struct replica *before = &replica->machine->meta;

    if (replica == before)
        return;
    while (before->next != replica)
        before = before->next;
    before->next = replica->next;
    free(replica);
}

static bool is_founder(const struct machine *machine)
{
    const struct pl_members *founders = &machine->all->founders;

    for (uint32_t i = 0; i < founders->voter_count; i++)
        if (founders->voters[i] == machine->number)
            return true;
    return machine->number == 0;
}

/* Replicas are opened before the check is set. */
static bool allows_vote(void *state, uint16_t group, struct pl_log_end end)
{
    const struct pl_vote_check *check = &((struct machine *)state)->vote_check;

    return check->allows == NULL || check->allows(check->state, group, end);
}

/* Small segments, stores and checkpoints, so that all of them turn over within seconds. */
static int open_shard(struct replica *replica, const struct pl_ring_holding *holding, struct pl_reason *why)
{
    struct machine *machine = replica->machine;
    struct machines *machines = machine->all;
    struct pl_random random = { .next = next_random, .state = machines };
    struct pl_shard_options options = {
        .disk = &machine->disk.disk,
        .number = replica->group,
        .recovery = { .journal = { .random = random,
                                   .first_segment_bytes = 16 << 10,
                                   .segment_bytes = machines->segment_bytes },
                      .dirty_bytes_max = getenv("PL_STAGES") != NULL ? 8 << 10 : 0,
                      .store = { .map_bytes_max = 64 << 20, .disk_reserve_bytes = 1 } },
        .settings = machines->settings,
        .checkpoint_interval_ms = machines->checkpoint_ms != 0 ? machines->checkpoint_ms : CHECKPOINT_MS,
        .purge_period_ms = machines->purge_period_ms,
        .checkpoint_journal_bytes = 128 << 10,
        .clock = machine->trust != NULL ? pl_trusted_clock_view(machine->trust) : machine->clock,
        .trust = machine->trust,
        .dir = machine->dir,
        .routing = &machine->routing,
        .run = machine->run,
        .is_admitted = machines->needs_admission ? &machine->is_admitted : NULL,
        .vote_check = { .allows = machines->needs_admission ? allows_vote : NULL, .state = machine },
        .member_id = holding->wanted,
        .joins = !holding->founds,
        .keep_log_bytes = machines->keep_log_bytes,
        .copy_page_bytes = machines->page_bytes,
    };
    int rc = 0;

    /* A backfill sorts in memory, in runs of a few entries, or in portions of a few entries. */
    options.sorting =
        (struct pl_sorter_options){ .memory_bytes = machine->number % 3 == 0 ? 0 : 300,
                                    .reserve_bytes = machine->number % 3 == 2 ? UINT64_MAX : 1 };
    options.settings.runs = PL_RUNS_ON;
    options.settings.runs_after_bytes = test_runs_after_bytes();
    options.settings.compress = test_compresses();
    replica->id = holding->wanted;
    if (replica->group == PL_META_GROUP) {
        options.founders = machines->founders;
        options.joins = !is_founder(machine) || replica->id != machine->number;
    } else {
        rc = pl_datadir_add_shard(machine->dir, replica->group, why);
    }
    if (rc == 0)
        rc = pl_shard_open(&options, &replica->shard, why);
    if (rc == 0)
        rc = pl_snapshot_open(pl_shard_state(replica->shard), &replica->snapshot);
    if (rc == 0)
        rc = pl_snapshot_open(pl_shard_state(replica->shard), &replica->copied);
    return rc;
}

static void free_shard(struct replica *replica)
{
    for (struct pl_group_message *message = replica->inbox.messages, *next; message != NULL; message = next) {
        next = message->next;
        pl_group_message_free(message);
    }
    replica->inbox = (struct pl_round_inbox){ 0 };
    pl_round_deinit(&replica->round);
    replica->round = (struct pl_round){ 0 };
    pl_snapshot_close(replica->snapshot);
    pl_snapshot_close(replica->copied);
    pl_shard_close(replica->shard, false, NULL);
    pl_tables_unref(replica->tables);
    replica->snapshot = replica->copied = NULL;
    replica->shard = NULL;
    replica->tables = NULL;
}

static int open_held(struct machine *machine, struct pl_reason *why)
{
    struct pl_ring_holding all[2 * PL_RING_HELD_MAX];
    uint32_t count = pl_ring_local_holdings(&machine->local, machine->dir, all);
    int rc = 0;

    for (uint32_t i = 0; i < count && rc == 0; i++)
        if (all[i].held == all[i].wanted)
            rc = open_shard(find_or_add_replica(machine, all[i].group), &all[i], why);
    for (struct replica *replica = &machine->meta; replica != NULL && rc != 0; replica = replica->next)
        if (replica->shard != NULL)
            free_shard(replica);
    return rc;
}

static int open_machine(struct machine *machine, struct pl_reason *why)
{
    struct pl_datadir_options dir = { .partition_count = machine->all->partition_count,
                                      .node = machine->number,
                                      .found = true,
                                      .random = { .next = next_random, .state = machine->all } };
    int rc = pl_datadir_open(&machine->disk.disk, machine->path, &dir, &machine->dir, why);

    if (rc != 0)
        return rc;
    memset(&machine->local, 0, sizeof machine->local);
    rc = pl_ring_local_load(machine->dir, &machine->local, why);
    if (rc == 0 && atomic_load(&machine->routing.is_ring))
        memset(&machine->routing, 0, sizeof machine->routing);
    if (rc == 0)
        pl_routing_table_update(&machine->routing, &machine->local.ring, &machine->local.ring);
    if (rc == 0)
        rc = open_held(machine, why);
    if (rc != 0) {
        pl_datadir_close(machine->dir);
        machine->dir = NULL;
    }
    return rc;
}

static void check_vote(struct replica *replica)
{
    const struct pl_consensus *consensus = replica->shard->group->consensus;

    if (replica->voter != replica->id)
        replica->vote_term = 0; /* that was another replica's */
    if (replica->vote_term == 0 || pl_consensus_term(consensus) > replica->vote_term)
        return;
    if (pl_consensus_term(consensus) < replica->vote_term || pl_consensus_vote(consensus) != replica->vote)
        MACHINES_FAIL(replica->machine->all, "node %u has forgotten its vote of term %llu",
                      replica->machine->number, (unsigned long long)replica->vote_term);
}

static void begin_shard(struct replica *replica)
{
    struct machines *machines = replica->machine->all;
    struct pl_shard_stats stats = pl_shard_stats(replica->shard);

    replica->seen_entry = replica->compared_entry = UINT64_MAX;
    replica->led = false;
    replica->start = ++machines->starts;
    replica->start_entry = stats.last_entry;
    replica->percent = stats.whole ? 100 : stats.copied_percent;
    machines->resumed += replica->percent > 0 && replica->percent < 100;
    begin_rounds(replica);
    check_state(replica, &stats);
    check_leader(replica, &stats);
    check_vote(replica);
    if (machines->opened != NULL)
        machines->opened(replica);
}

void machine_start(struct machine *machine)
{
    struct machines *machines = machine->all;
    int rc = PL_EIO;

    if (machines->before_start != NULL)
        machines->before_start(machine);
    machine->run = ++machines->runs;
    atomic_store(&machine->is_admitted, false);
    for (int i = 0; i < ATTEMPTS && rc != 0 && !machines_failed(machines); i++) {
        struct pl_reason why = { 0 };

        machines->torn += lossy_disk_revive(&machine->disk, &machines->random);
        if (machines->crashes_at_start && !machines->healed && i + 1 < ATTEMPTS &&
            machines_chance(machines, 3) == 0)
            machine->disk.calls_left = 1 + machines_chance(machines, 120);
        rc = open_machine(machine, &why);
        machines->short_starts += rc != 0;
        if (rc != 0 && !lossy_disk_is_dead(&machine->disk))
            MACHINES_FAIL(machines, "at %llu ms node %u does not start: %s",
                          (unsigned long long)machines->now_ms, machine->number, pl_reason_text(&why, rc));
    }
    if (rc != 0)
        return;
    machine->disk.calls_left = UINT64_MAX;
    machine->paused_until_ms = 0;
    for (struct replica *replica = &machine->meta; replica != NULL; replica = replica->next)
        if (replica->shard != NULL)
            begin_shard(replica);
}

/* A write and its sync may have come some way. */
static void close_shard(struct replica *replica, bool loses_power)
{
    struct machine *machine = replica->machine;
    struct pl_reason why = { 0 };

    if (machine->all->closing != NULL)
        machine->all->closing(replica);
    if (pl_shard_wants_sync(replica->shard)) {
        (void)pl_shard_run_sync(replica->shard, &why);
        machine->disk.calls_left = loses_power ? 0 : machine->disk.calls_left;
        pl_shard_end_sync(replica->shard, PL_EIO, &why);
    }
    machine->disk.calls_left = loses_power ? 0 : machine->disk.calls_left;
    free_shard(replica);
}

/* The replicas write side by side, so each may have come some way. */
void machine_crash(struct machine *machine)
{
    uint64_t calls = 1 + machines_chance(machine->all, 4);
    bool was_dead = lossy_disk_is_dead(&machine->disk);

    for (struct replica *replica = &machine->meta; replica != NULL; replica = replica->next) {
        machine->disk.calls_left = was_dead ? 0 : calls;
        if (replica->shard != NULL)
            close_shard(replica, true);
    }
    machine->disk.calls_left = 0;
    pl_datadir_close(machine->dir);
    machine->dir = NULL;
    machine->all->crashes++;
}

static bool follow_holding(struct machine *machine, const struct pl_ring_holding *holding)
{
    struct replica *replica = find_or_add_replica(machine, holding->group);

    if (holding->held != holding->wanted) {
        if (replica->shard != NULL)
            close_shard(replica, false);
        if (pl_datadir_remove_shard(machine->dir, holding->group, NULL) != 0 ||
            pl_ring_local_hold(&machine->local, machine->dir, holding->group, holding->wanted, NULL) != 0)
            return false;
    }
    if (holding->wanted == 0) {
        forget_replica(replica);
    } else if (replica->shard == NULL) {
        if (open_shard(replica, holding, &(struct pl_reason){ 0 }) != 0)
            return false;
        begin_shard(replica);
    }
    return true;
}

bool machine_follow_ring(struct machine *machine)
{
    struct pl_ring_holding all[2 * PL_RING_HELD_MAX];
    uint32_t count = pl_ring_local_holdings(&machine->local, machine->dir, all);
    bool has_failed = false;

    for (uint32_t i = 0; i < count && !lossy_disk_is_dead(&machine->disk); i++)
        has_failed = !follow_holding(machine, &all[i]) || has_failed;
    return !has_failed;
}

static void forget_replicas(struct machine *machine)
{
    while (machine->meta.next != NULL)
        forget_replica(machine->meta.next);
    machine->meta.vote_term = 0;
}

void machine_lose_disk(struct machine *machine)
{
    (void)lossy_disk_revive(&machine->disk, &machine->all->random);
    scratch_remove(machine->path);
    machine->number += machine->all->count;
    forget_replicas(machine);
}

/* ---- links ------------------------------------------------------------------------------------------ */

static struct pl_group_message *copy_message(const struct pl_group_message *message)
{
    struct pl_group_message *copy = calloc(1, sizeof *copy);

    if (copy == NULL)
        abort();
    copy->consensus = message->consensus;
    copy->full = message->full;
    pl_buf_append_bytes(&copy->entries, pl_buf_view(&message->entries));
    return copy;
}

static uint16_t place_of(const struct machines *machines, uint16_t node)
{
    return (uint16_t)((node - 1) % machines->count + 1);
}

/* Returns the time until the letter has crossed a link of limited rate. */
static uint64_t occupy_link(struct machines *machines, const struct machines_letter *letter)
{
    uint64_t *free_us =
        &machines->link_free_us[place_of(machines, letter->from)][place_of(machines, letter->to)];
    uint64_t now_us = machines->now_ms * 1000, queued_ms;

    *free_us =
        (*free_us > now_us ? *free_us : now_us) + letter->copy.len * 1000 / machines->link_bytes_per_ms;
    queued_ms = *free_us / 1000 - machines->now_ms;
    if (queued_ms > QUEUED_MS_MAX)
        MACHINES_FAIL(machines, "at %llu ms the link from node %u to node %u is full for %llu ms",
                      (unsigned long long)machines->now_ms, letter->from, letter->to,
                      (unsigned long long)queued_ms);
    return queued_ms;
}

static void post(struct machines *machines, const struct machines_letter *content)
{
    struct machines_letter *letter = malloc(sizeof *letter), **at = &machines->letters;

    if (letter == NULL)
        abort();
    *letter = *content;
    letter->runs = machines->runs;
    letter->at_ms = machines->now_ms + 1;
    if (!machines->healed)
        letter->at_ms += machines_chance(machines, machines->delay_ms + 1);
    if (letter->kind != UNFINISHED && letter->to != 0)
        letter->at_ms += machines_draw_link_delay(machines, place_of(machines, letter->from),
                                                  place_of(machines, letter->to));
    if (machines->link_bytes_per_ms != 0 && letter->kind != MESSAGE && letter->kind != UNFINISHED)
        letter->at_ms += occupy_link(machines, letter);
    if (happens(machines, machines->late))
        letter->at_ms += machines_chance(machines, 1000);
    while (*at != NULL && (*at)->at_ms <= letter->at_ms)
        at = &(*at)->next;
    letter->next = *at;
    *at = letter;
}

static void free_content(struct machines_letter *letter)
{
    pl_group_message_free(letter->message);
    pl_buf_deinit(&letter->copy);
}

static struct machines_letter copy_letter(const struct machines_letter *letter)
{
    struct machines_letter copy = *letter;

    copy.copy = (struct pl_buf){ 0 };
    pl_buf_append_bytes(&copy.copy, pl_buf_view(&letter->copy));
    if (letter->message != NULL)
        copy.message = copy_message(letter->message);
    return copy;
}

/* Over a link that may lose or double it. */
static void send(struct machines *machines, struct machines_letter *letter)
{
    uint16_t from = place_of(machines, letter->from), to = place_of(machines, letter->to);
    bool is_cut = machines->now_ms < machines->cut_until_ms[from][to];

    if (letter->to == 0) { /* a replica that the sender has not heard of */
        free_content(letter);
        return;
    }
    if (letter->kind != NOTE && happens(machines, machines->doubled)) {
        struct machines_letter again = copy_letter(letter);

        post(machines, &again);
    }
    if (letter->kind == MESSAGE && (is_apart(&machines->at[from]) || is_apart(&machines->at[to])))
        is_cut = true;
    if (is_cut || happens(machines, machines->loss))
        free_content(letter);
    else
        post(machines, letter);
}

void machines_cut_links(struct machines *machines, uint16_t place)
{
    uint64_t way = machines_chance(machines, 6), spared = machines_chance(machines, 2 * machines->count);
    uint64_t most_ms = machines_chance(machines, 4) == 0 ? 6000 : 1500;
    uint64_t until_ms = machines->now_ms + machines_chance(machines, most_ms);

    for (uint16_t i = 1; i <= machines->count; i++) {
        if (i == spared)
            continue;
        if (way != 0)
            machines->cut_until_ms[place][i] = until_ms;
        if (way != 1)
            machines->cut_until_ms[i][place] = until_ms;
    }
}

/* A worker reads a page; a moment later the shard's thread says what it can have seen. */
static void read_copy(struct replica *replica, const struct machines_letter *request)
{
    struct machine *machine = replica->machine;
    struct machines_letter answer = { .kind = UNFINISHED,
                                      .from = request->from,
                                      .to = machine->number,
                                      .group = replica->group,
                                      .start = replica->start };
    struct pl_shard_stats before = pl_shard_stats(replica->shard);
    int rc;

    rc = pl_shard_read_copy(replica->copied, &before, pl_buf_view(&request->copy), &answer.copy);
    if (rc == PL_ENOTLEADER)
        return;
    if (rc != 0)
        MACHINES_FAIL(machine->all, "node %u cannot read a page of its state", machine->number);
    post(machine->all, &answer);
}

static void finish_copy(struct replica *replica, struct machines_letter *unfinished)
{
    struct machine *machine = replica->machine;
    struct machines_letter answer = {
        .kind = ANSWER, .from = machine->number, .to = unfinished->from, .group = replica->group
    };

    if (replica->start != unfinished->start || pl_shard_complete_copy(replica->shard, &unfinished->copy) != 0)
        return;
    answer.copy = unfinished->copy;
    unfinished->copy = (struct pl_buf){ 0 };
    machine->all->pages++;
    send(machine->all, &answer);
}

static void ask_copy(void *state, uint16_t source, struct pl_bytes bytes)
{
    struct replica *replica = state;
    struct machine *machine = replica->machine;
    struct machines_letter request = { .kind = REQUEST,
                                       .from = machine->number,
                                       .to = pl_routing_table_node_of(&machine->routing, source),
                                       .group = replica->group };

    pl_buf_append_bytes(&request.copy, bytes);
    send(machine->all, &request);
}

void machine_send_note(struct machine *machine, uint16_t to, struct pl_bytes note)
{
    struct machines_letter letter = { .kind = NOTE, .from = machine->number, .to = to };

    pl_buf_append_bytes(&letter.copy, note);
    send(machine->all, &letter);
}

/* 0: the machine knows of none. */
static uint16_t replica_on(const struct machine *machine, uint16_t group, uint16_t node)
{
    const struct pl_ring_replica *listed =
        pl_ring_replica_on(pl_ring_find_group(&machine->local.ring, group), node);

    return machine->local.ring.version == 0 ? node : listed == NULL ? 0 : listed->id;
}

/*
 * It waits for the replica's next round. A connection ends with its process, so no APPEND from before a start arrives after it. A
 * follower relies on that when it takes an APPEND's commit index as proof that it has caught up.
 */
static void take_message(struct replica *replica, struct machines_letter *letter)
{
    struct pl_group_message **end = &replica->inbox.messages;

    if (letter->message->consensus.kind == PL_CONSENSUS_APPEND && letter->runs < replica->machine->run)
        return;
    while (*end != NULL)
        end = &(*end)->next;
    *end = letter->message;
    letter->message = NULL;
}

static void open_letter(struct machine *machine, struct machines_letter *letter)
{
    struct replica *replica = machine_replica(machine, letter->group);
    uint16_t sender = replica_on(machine, letter->group, letter->from);
    struct pl_reason why;

    why.text[0] = '\0';
    if (letter->kind == NOTE)
        machine->all->noted(machine, letter->from, pl_buf_view(&letter->copy));
    if (letter->kind == NOTE || replica == NULL)
        return;
    replica->is_woken = true;
    if (letter->kind == MESSAGE && letter->message->consensus.from == sender &&
        letter->message->consensus.to == replica->id)
        take_message(replica, letter);
    if (letter->kind == REQUEST)
        read_copy(replica, letter);
    if (letter->kind == UNFINISHED)
        finish_copy(replica, letter);
    if (letter->kind == ANSWER && sender != 0 &&
        pl_shard_take_copy(replica->shard, sender, pl_buf_view(&letter->copy), &why) != 0)
        MACHINES_FAIL(machine->all, "%.400s", why.text);
}

static void note_vote(struct replica *replica, const struct pl_consensus_message *message)
{
    bool stands = message->kind == PL_CONSENSUS_VOTE;

    if (message->trial || !(stands || (message->kind == PL_CONSENSUS_VOTE_REPLY && message->granted)))
        return;
    replica->vote_term = message->term;
    replica->voter = message->from;
    replica->vote = stands ? message->from : message->to;
}

static void send_messages(void *state, struct pl_group_message *first)
{
    struct replica *replica = state;
    struct machine *machine = replica->machine;

    for (struct pl_group_message *message = first, *next; message != NULL; message = next) {
        struct machines_letter letter = { .message = message,
                                          .from = machine->number,
                                          .to = pl_routing_table_node_of(&machine->routing,
                                                                         message->consensus.to),
                                          .group = replica->group };

        next = message->next;
        message->next = NULL;
        note_vote(replica, &message->consensus);
        send(machine->all, &letter);
    }
}

static void free_letter(struct machines_letter *letter)
{
    free_content(letter);
    free(letter);
}

/* To a machine that pauses, a message waits in the socket. */
static void deliver(struct machines *machines)
{
    struct machines_letter **at = &machines->letters;

    while (*at != NULL && (*at)->at_ms <= machines->now_ms) {
        struct machines_letter *letter = *at;
        struct machine *machine = &machines->at[place_of(machines, letter->to)];

        if (machine->dir != NULL && !machine_runs(machine)) {
            at = &letter->next;
            continue;
        }
        *at = letter->next;
        if (machine->dir != NULL && machine->number == letter->to)
            open_letter(machine, letter);
        free_letter(letter);
    }
}

/* ---- a replica's disk ------------------------------------------------------------------------------- */

static uint64_t replica_now_ms(void *state)
{
    return monotonic_ns(((struct replica *)state)->machine) / MS;
}

/* A journal segment is prepared at once. */
static bool start_task(void *state, enum pl_disk_task task)
{
    struct replica *replica = state;
    struct machines *machines = replica->machine->all;
    uint64_t takes_ms;

    if (task == PL_DISK_PREPARE) {
        pl_round_run_task(&replica->round, task);
        return true;
    }
    takes_ms = 1 + machines_chance(machines, task == PL_DISK_SYNC ? SYNC_MS_MAX : CHECKPOINT_MS_MAX);
    if (task == PL_DISK_SYNC)
        takes_ms += replica_draw_sync_delay(replica);
    if (machines->now_ms < replica->machine->slow_until_ms)
        takes_ms += machines->slow_sync_ms;
    replica->task_done_ms[task] = machines->now_ms + takes_ms;
    return false;
}

static bool is_done(const struct replica *replica, enum pl_disk_task task)
{
    return replica->task_done_ms[task] != 0 && replica->task_done_ms[task] <= replica->machine->all->now_ms;
}

/* The work is done at the end of its time, so a crash before that loses it. */
static bool collect_task(void *state, enum pl_disk_task task)
{
    struct replica *replica = state;

    if (!is_done(replica, task))
        return false;
    replica->task_done_ms[task] = 0;
    replica->machine->all->checkpoints += task == PL_DISK_CHECKPOINT;
    pl_round_run_task(&replica->round, task);
    return true;
}

bool replica_leads_slowly(const struct replica *replica)
{
    bool has_slow_sync = replica->round.tasks[PL_DISK_SYNC].is_busy &&
                         monotonic_ns(replica->machine) / MS >= replica->round.sync_ms + SLOW_SYNC_MS;

    return replica->led && (has_slow_sync || replica->resumes_ms != 0);
}

/* ---- rounds ----------------------------------------------------------------------------------------- */

static void take_finished(void *state, struct pl_operation *first)
{
    struct replica *replica = state;

    for (struct pl_operation *op = first, *next; op != NULL; op = next) {
        next = op->next;
        replica->machine->all->finished(replica, op);
    }
}

static void take_tables(void *state, struct pl_tables *tables)
{
    struct replica *replica = state;

    pl_tables_unref(replica->tables);
    replica->tables = tables;
}

static void take_role(void *state, const struct pl_shard_role *role)
{
    struct replica *replica = state;

    if (replica->machine->all->role != NULL)
        replica->machine->all->role(replica, role);
}

static void take_failure(void *state, int rc, const char *sentence)
{
    struct machine *machine = ((struct replica *)state)->machine;

    MACHINES_FAIL(machine->all, "at %llu ms node %u has failed with %s: %s",
                  (unsigned long long)machine->all->now_ms, machine->number, pl_error_name(rc), sentence);
}

static void free_received(void *state, struct pl_group_message *message, int rc)
{
    struct machine *machine = ((struct replica *)state)->machine;

    if (rc != 0)
        MACHINES_FAIL(machine->all, "node %u does not understand a message", machine->number);
    pl_group_message_free(message);
}

/* Readers of streams poll here, and there is no cache. */
static void ignore_news(void *state)
{
    (void)state;
}

/* Here no link sends heartbeats in place of a busy shard. */
static void ignore_beat(void *state, uint64_t lead_term)
{
    (void)state;
    (void)lead_term;
}

static void note_copy(struct replica *replica, const struct pl_shard_stats *stats)
{
    uint32_t percent = stats->whole ? 100 : stats->copied_percent;

    replica->machine->all->copies += percent == 100 && replica->percent < 100;
    replica->machine->all->dropped += percent < 100 && replica->percent == 100;
    replica->percent = percent;
}

static bool somebody_copies(const struct machines *machines)
{
    for (uint16_t i = 1; i <= machines->count; i++)
        if (machines->at[i].meta.shard != NULL && machines->at[i].meta.percent < 100)
            return true;
    return false;
}

static void look_at(void *state, struct pl_shard *shard)
{
    struct replica *replica = state;
    struct machine *machine = replica->machine;
    struct pl_shard_stats stats = pl_shard_stats(shard);

    if (stats.health == PL_SHARD_CORRUPT && !machine->disk.corrupt)
        MACHINES_FAIL(machine->all, "node %u reports corruption on an intact disk", machine->number);
    if (machines_failed(machine->all))
        return;
    machine->all->leads += stats.leads && !replica->led;
    machine->all->leads_in_copies += stats.leads && !replica->led && somebody_copies(machine->all);
    replica->led = stats.leads;
    if (stats.leads && stats.term > machine->all->newest_terms[replica->group % MACHINES_GROUPS])
        machine->all->newest_terms[replica->group % MACHINES_GROUPS] = stats.term;
    note_copy(replica, &stats);
    check_state(replica, &stats);
    check_leader(replica, &stats);
    if (machine->all->turned != NULL && !machines_failed(machine->all))
        machine->all->turned(replica);
}

/* As pl_driver_start() does. */
static void begin_rounds(struct replica *replica)
{
    struct pl_round_callbacks callbacks = { .finished = take_finished,
                                            .tables = take_tables,
                                            .streamed = ignore_news,
                                            .invalidated = ignore_news,
                                            .failed = take_failure,
                                            .messages = send_messages,
                                            .received = free_received,
                                            .role = take_role,
                                            .beat = ignore_beat,
                                            .turned = look_at,
                                            .ask_copy = ask_copy,
                                            .state = replica };
    struct pl_round_host host = {
        .now_ms = replica_now_ms, .start = start_task, .collect = collect_task, .state = replica
    };

    memset(replica->task_done_ms, 0, sizeof replica->task_done_ms);
    replica->resumes_ms = 0;
    pl_round_init(&replica->round, replica->shard, &callbacks, &host);
    pl_round_hand_out(&replica->round);
}

void replica_learn_commit(struct replica *replica, uint64_t term, uint64_t entry)
{
    if (entry > replica->inbox.commit.entry)
        replica->inbox.commit = (struct pl_round_commit){ .term = term, .entry = entry };
    replica->is_woken = true;
}

static bool sleeps(const struct replica *replica)
{
    const struct machines *machines = replica->machine->all;

    return machines->is_lazy && !replica->is_woken &&
           (machines->now_ms + replica->machine->number) % LAZY_SLEEP_MS != 0 &&
           !is_done(replica, PL_DISK_SYNC) && !is_done(replica, PL_DISK_CHECKPOINT);
}

static void begin_round(struct replica *replica)
{
    struct pl_round_inbox inbox = replica->inbox;

    replica->inbox.messages = NULL;
    replica->is_woken = false;
    pl_round_begin(&replica->round, &inbox);
    replica->resumes_ms = replica->machine->all->now_ms + replica_draw_stall(replica);
}

static void end_round(struct replica *replica)
{
    replica->resumes_ms = 0;
    if (pl_round_end(&replica->round) || pl_shard_parked_due_in_ms(replica->shard) == 0)
        replica->is_woken = true;
}

static struct replica *running; /* whose thread runs now */

typeof(pl_group_confirmed) __real_pl_group_confirmed, __wrap_pl_group_confirmed;

static void count_confirmed_round(struct replica *replica)
{
    uint64_t confirmed = __real_pl_group_confirmed(replica->shard->group);

    replica->confirmed_rounds += confirmed > replica->confirmed;
    replica->confirmed = confirmed;
}

/* New voters can put a confirmation back in the turn in which the shard has used it, so it is counted as the shard sees it. */
uint64_t __wrap_pl_group_confirmed(const struct pl_group *group)
{
    if (running != NULL && running->shard != NULL && running->shard->group == group)
        count_confirmed_round(running);
    return __real_pl_group_confirmed(group);
}

static void run_thread(struct replica *replica)
{
    running = replica;
    if (replica->resumes_ms == 0 && !sleeps(replica))
        begin_round(replica);
    if (replica->resumes_ms != 0 && replica->resumes_ms <= replica->machine->all->now_ms)
        end_round(replica);
    if (replica->shard != NULL)
        count_confirmed_round(replica);
    running = NULL;
}

static void pass_ms(struct machine *machine)
{
    machine->disk.full = machine->all->now_ms < machine->full_until_ms;
    machine->disk.failing = !machine->all->healed && machine->all->now_ms < machine->failing_until_ms;
    for (struct replica *replica = &machine->meta; replica != NULL; replica = replica->next)
        if (replica->shard != NULL)
            run_thread(replica);
}

/* ---- what a reply rests on -------------------------------------------------------------------------- */

bool replica_is_in_touch(const struct replica *replica)
{
    uint64_t confirmed_ns = pl_group_confirmed(replica->shard->group);
    uint64_t now_ns = pl_clock_monotonic_ns(&replica->machine->clock);

    return pl_shard_is_in_office(replica->shard) && replica_deposed_term(replica) == 0 &&
           (confirmed_ns >= now_ns || now_ns - confirmed_ns < IN_TOUCH_MS * MS);
}

uint64_t replica_deposed_term(const struct replica *replica)
{
    uint64_t term = pl_shard_leads(replica->shard) ? pl_shard_lead_term(replica->shard) : 0;

    return term < replica->machine->all->newest_terms[replica->group % MACHINES_GROUPS] ? term : 0;
}

struct replica_grounds replica_grounds_of(const struct replica *replica)
{
    const struct pl_shard *shard = replica->shard;
    uint64_t confirmed;

    if (!pl_shard_leads(shard))
        return (struct replica_grounds){ 0 };
    confirmed = __real_pl_group_confirmed(shard->group);
    return (struct replica_grounds){
        .term = pl_shard_lead_term(shard),
        .is_deposed = replica_deposed_term(replica) != 0,
        .is_sole_voter = confirmed == UINT64_MAX,
        .confirmed_rounds = replica->confirmed_rounds + (confirmed > replica->confirmed),
        .applied_entry = pl_shard_applied(shard)->entry,
    };
}

/* Such an answer is wrong only now and then, so its grounds are asked for. */
void replica_check_answer(const struct replica *replica, struct replica_grounds asked, const char *what)
{
    struct replica_grounds now = replica_grounds_of(replica);
    struct machine *machine = replica->machine;
    bool is_unconfirmed = now.confirmed_rounds == asked.confirmed_rounds && !asked.is_sole_voter &&
                          !now.is_sole_voter && now.applied_entry == asked.applied_entry;

    if (asked.term != 0 && asked.term == pl_shard_lead_term(replica->shard) &&
        (asked.is_deposed || is_unconfirmed))
        MACHINES_FAIL(machine->all, "at %llu ms node %u, %s leader of g%u, answers %s",
                      (unsigned long long)machine->all->now_ms, machine->number,
                      asked.is_deposed ? "a deposed" : "an unconfirmed", replica->group, what);
}

void machine_find_entry(const struct machine *machine, const struct pl_operation *op,
                        struct machine_entry *out)
{
    for (const struct pl_batch *batch = pl_shard_oldest_durable(machine->meta.shard); batch != NULL;
         batch = batch->next)
        for (const struct pl_operation *at = batch->operations.first; at != NULL; at = at->next)
            if (at == op && op->reply.rc == 0 && batch->entry != 0)
                *out = (struct machine_entry){ batch->entry, batch->term };
}

bool machine_knows_fate(const struct machine *machine, struct machine_entry entry)
{
    const struct pl_shard *shard = machine->meta.shard;

    return pl_shard_applied(shard)->entry >= entry.index ||
           pl_group_term_of(shard->group, pl_shard_applied(shard)->entry) > entry.term;
}

/* ---- all of them ------------------------------------------------------------------------------------ */

static void set_up(struct machines *machines, uint16_t place, const char *folder, uint32_t drift)
{
    struct machine *machine = &machines->at[place];

    machine->all = machines;
    machine->meta.machine = machine;
    machine->place = machine->number = place;
    machine->clock = (struct pl_clock){ .monotonic_ns = monotonic_ns, .wall_ms = wall_ms, .state = machine };
    machine->rate = 1000 - drift + machines_chance(machines, 2 * drift + 1);
    snprintf(machine->path, sizeof machine->path, "%s/%u", folder, place);
    lossy_disk_init(&machine->disk, pl_disk_system());
    machine_start(machine);
}

void machines_open(struct machines *machines, const char *folder, uint32_t drift)
{
    pl_invariant_level = PL_INVARIANTS_ALL;
    machines->digests = calloc(MACHINES_DIGESTS, sizeof *machines->digests);
    if (machines->digests == NULL)
        abort();
    if (machines->partition_count == 0)
        machines->partition_count = PARTITIONS;
    if (machines->begins_with_one) {
        set_up(machines, 0, folder, drift);
        if (machines->at[0].meta.shard != NULL) {
            machines->partition_count = pl_datadir_facts(machines->at[0].dir)->partition_count;
            machine_crash(&machines->at[0]);
        }
    }
    for (uint16_t i = 1; i <= machines->count; i++)
        set_up(machines, i, folder, drift);
}

void machines_pass_ms(struct machines *machines)
{
    machines->now_ms++;
    for (uint16_t i = 1; i <= machines->count; i++)
        pass_frozen_ms(&machines->at[i]);
    deliver(machines);
    for (uint16_t i = 1; i <= machines->count && !machines_failed(machines); i++)
        if (machine_runs(&machines->at[i]))
            pass_ms(&machines->at[i]);
}

void machines_heal(struct machines *machines)
{
    machines->healed = true;
    memset(machines->cut_until_ms, 0, sizeof machines->cut_until_ms);
    for (uint16_t i = 1; i <= machines->count; i++) {
        struct machine *machine = &machines->at[i];

        machine->slow_until_ms = machine->paused_until_ms = machine->full_until_ms = 0;
        if (machine->dir == NULL)
            machine_start(machine);
    }
}

bool machines_agree(const struct machines *machines)
{
    for (uint16_t i = 1; i <= machines->count; i++)
        if (machines->at[i].meta.shard == NULL || !pl_shard_stats(machines->at[i].meta.shard).whole ||
            pl_shard_stats(machines->at[i].meta.shard).applied_entry !=
                pl_shard_stats(machines->at[1].meta.shard).applied_entry)
            return false;
    return true;
}

void machines_close(struct machines *machines)
{
    for (uint16_t i = machines->begins_with_one ? 0 : 1; i <= machines->count; i++) {
        if (machines->at[i].dir != NULL)
            machine_crash(&machines->at[i]);
        lossy_disk_revive(&machines->at[i].disk, &machines->random);
        scratch_remove(machines->at[i].path);
        forget_replicas(&machines->at[i]);
    }
    while (machines->letters != NULL) {
        struct machines_letter *letter = machines->letters;

        machines->letters = letter->next;
        free_letter(letter);
    }
    free(machines->digests);
}
