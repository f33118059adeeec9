/* SPDX-License-Identifier: MIT */
#include "cluster_internal.h"

enum { STORM = 20000, HEAL_MS = 4000, CALM_MS = 100, SLOW_VOTE_MS = 2000, SLOW_ELECTION_MS = 60000 };

/* ---- chance, failures ------------------------------------------------------------------------------- */

static uint64_t chance(struct cluster *cluster, uint64_t n)
{
    return n == 0 ? 0 : test_random(&cluster->random) % n;
}

static uint64_t next_random(void *state)
{
    return test_random(&((struct cluster *)state)->random);
}

/* ---- disks ------------------------------------------------------------------------------------------ */

static struct write *issue(struct cluster *cluster, struct node *node, int kind, uint64_t index,
                           uint64_t term)
{
    struct write *write = &node->writes[node->issued % WRITES_MAX];
    uint64_t slow = cluster->now_ms < node->slow_until_ms ? cluster->faults.slow_disk_ms : 0;
    uint64_t previous =
        node->issued > node->written ? node->writes[(node->issued - 1) % WRITES_MAX].done_ms : 0;

    if (node->issued - node->written == WRITES_MAX)
        FAIL(cluster, "the simulated disk has too many writes to do");
    *write = (struct write){
        .kind = kind, .index = index, .term = term, .commit = pl_consensus_commit(node->core)
    };
    write->done_ms = cluster->now_ms + 1 + slow + chance(cluster, 3);
    if (kind == WRITE_VOTE)
        write->done_ms += node->vote_sync_ms;
    if (write->done_ms < previous)
        write->done_ms = previous;
    node->issued++;
    return write;
}

static void reach_disk(struct node *node, const struct write *write)
{
    struct log *disk = &node->disk;

    if (write->kind == WRITE_ENTRY) {
        *at(disk, write->index) = write->entry;
        disk->last = write->index;
        node->commit = write->commit;
    } else if (write->kind == WRITE_CUT) {
        disk->last = write->index - 1;
    } else if (write->kind == WRITE_VOTE) {
        node->term = write->term;
        node->vote = (uint16_t)write->index;
    } else {
        disk->base = disk->last = write->index;
        disk->base_term = write->term;
        disk->members = write->entry.members;
        disk->digest = write->digest;
    }
}

static void void_writes(struct node *node, uint64_t from)
{
    for (uint64_t i = node->written; i < node->issued; i++) {
        struct write *write = &node->writes[i % WRITES_MAX];

        if (write->kind != WRITE_VOTE && write->index >= from)
            write->void_ = true;
    }
}

/* ---- links ------------------------------------------------------------------------------------------ */

static void put_in(struct box *box, struct letter *letter)
{
    letter->next = NULL;
    if (box->first == NULL)
        box->first = letter;
    else
        box->last->next = letter;
    box->last = letter;
}

static void post(struct cluster *cluster, struct letter *letter)
{
    const struct faults *faults = &cluster->faults;
    uint64_t delay = 1 + (cluster->healed ? 0 : chance(cluster, faults->delay_ms + 1));

    cluster->outcome->messages++;
    if (++cluster->travelling > STORM)
        FAIL(cluster, "at %llu ms there are %u messages on their way", (unsigned long long)cluster->now_ms,
             STORM);
    if (!cluster->healed && chance(cluster, 1000) < faults->late)
        delay += chance(cluster, DELAYS - delay - 1);
    put_in(&cluster->arriving[(cluster->now_ms + delay) % DELAYS], letter);
}

static void travel(struct cluster *cluster, struct letter *letter)
{
    const struct faults *faults = &cluster->faults;
    size_t size = sizeof *letter + letter->count * sizeof letter->entries[0];

    if (!cluster->healed && chance(cluster, 1000) < faults->doubled) {
        struct letter *copy = malloc(size);

        memcpy(copy, letter, size);
        post(cluster, copy);
    }
    if (cluster->cut[letter->message.from][letter->message.to] ||
        (!cluster->healed && chance(cluster, 1000) < faults->loss))
        free(letter);
    else
        post(cluster, letter);
}

static struct letter *write_letter(struct node *node, const struct pl_consensus_message *message)
{
    uint32_t count = message->kind == PL_CONSENSUS_APPEND ? (uint32_t)(message->last - message->index) : 0;
    struct letter *letter = malloc(sizeof *letter + count * sizeof letter->entries[0]);

    letter->message = *message;
    letter->digest = node->memory.digest;
    letter->count = count;
    for (uint32_t i = 0; i < count; i++)
        letter->entries[i] = *at(&node->memory, message->index + 1 + i);
    return letter;
}

/* Those whose votes are on disk leave. */
static void empty_outbox(struct cluster *cluster, struct node *node)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < node->outbox_count; i++)
        if (node->outbox[i].after <= node->written) {
            check_message(cluster, node, &node->outbox[i].letter->message);
            travel(cluster, node->outbox[i].letter);
        } else {
            node->outbox[kept++] = node->outbox[i];
        }
    node->outbox_count = kept;
}

static void drop_outbox(struct node *node)
{
    while (node->outbox_count > 0)
        free(node->outbox[--node->outbox_count].letter);
}

/* ---- steps ------------------------------------------------------------------------------------------ */

static void write_entries(struct cluster *cluster, struct node *node, const struct pl_consensus_step *step,
                          const struct letter *letter)
{
    for (uint64_t i = step->first; i != 0 && i <= step->last; i++) {
        struct entry entry = { .term = step->term };

        if (step->received) {
            entry = letter->entries[i - letter->message.index - 1];
        } else {
            entry.payload = ++cluster->next_payload;
            entry.has_members = step->has_members;
            entry.members = step->members;
        }
        *at(&node->memory, i) = entry;
        node->memory.last = i;
        issue(cluster, node, WRITE_ENTRY, i, step->term)->entry = entry;
    }
}

static void take_copy(struct cluster *cluster, struct node *node, const struct letter *letter)
{
    const struct pl_consensus_message *message = &letter->message;
    struct write *write;

    void_writes(node, 0);
    node->memory.base = node->memory.last = node->applied = message->index;
    node->memory.base_term = message->index_term;
    node->memory.members = message->members;
    node->memory.digest = node->digest = letter->digest;
    write = issue(cluster, node, WRITE_COPY, message->index, message->index_term);
    write->entry.members = message->members;
    write->digest = letter->digest;
}

static void carry_out(struct cluster *cluster, struct node *node, const struct pl_consensus_step *step,
                      const struct letter *letter)
{
    if (step->copied)
        take_copy(cluster, node, letter);
    if (step->cut != 0) {
        void_writes(node, step->cut);
        node->memory.last = step->cut - 1;
        issue(cluster, node, WRITE_CUT, step->cut, 0)->void_ = true;
    }
    write_entries(cluster, node, step, letter);
    if (step->store_vote) {
        issue(cluster, node, WRITE_VOTE, pl_consensus_vote(node->core), pl_consensus_term(node->core));
        node->last_vote = node->issued;
    }
    for (uint32_t i = 0; i < step->message_count && node->outbox_count < OUTBOX_MAX; i++)
        node->outbox[node->outbox_count++] =
            (struct waiting){ .after = node->last_vote, .letter = write_letter(node, &step->messages[i]) };
    empty_outbox(cluster, node);
    check_step(cluster, node, step);
}

static void finish_writes(struct cluster *cluster, struct node *node)
{
    struct pl_consensus_step step;

    while (node->up && node->written < node->issued &&
           node->writes[node->written % WRITES_MAX].done_ms <= cluster->now_ms) {
        struct write *write = &node->writes[node->written++ % WRITES_MAX];

        reach_disk(node, write);
        if (write->void_)
            continue;
        if (write->kind == WRITE_VOTE)
            node->backoff_until_ns =
                clock_of(cluster, node) + (PL_CONSENSUS_BACKOFF_MS_MAX + 2 * node->timeout_ms) * MS;
        if (write->kind == WRITE_VOTE)
            pl_consensus_vote_stored(node->core, clock_of(cluster, node), write->term, &step);
        else
            pl_consensus_stored(node->core, clock_of(cluster, node), write->index, write->term, &step);
        carry_out(cluster, node, &step, NULL);
    }
    if (node->up)
        empty_outbox(cluster, node);
}

/* ---- starts and ends -------------------------------------------------------------------------------- */

/* Without the room behind its entries, which is most of it. */
static void copy_log(struct log *to, struct log *from)
{
    memcpy(to, from, offsetof(struct log, entries));
    for (uint64_t i = from->base + 1; i <= from->last; i++)
        *at(to, i) = *at(from, i);
}

static void start(struct cluster *cluster, struct node *node)
{
    struct log *disk = &node->disk;
    uint64_t commit = node->commit < disk->base ? disk->base : node->commit;
    struct pl_consensus_options options = {
        .node = number_of(cluster, node),
        .timeout_ms = node->timeout_ms,
        .entries_in_flight = cluster->faults.entries_in_flight,
        .random = { .next = next_random, .state = cluster },
        .term = node->term,
        .vote = node->vote,
        .base_index = disk->base,
        .base_term = disk->base_term,
        .base_members = disk->members,
        .commit = commit > disk->last ? disk->last : commit,
    };

    copy_log(&node->memory, disk);
    node->applied = disk->base;
    node->digest = disk->digest;
    node->checked_commit = node->read.ticket = 0;
    node->role = PL_CONSENSUS_FOLLOWER;
    node->written = node->issued = node->last_vote = node->backoff_until_ns = 0;
    node->offset_ms = chance(cluster, 100000);
    node->started_ns = node->quiet_ns = clock_of(cluster, node);
    if (pl_consensus_new(&options, clock_of(cluster, node), &node->core) != 0)
        abort();
    for (uint64_t i = disk->base + 1; i <= disk->last; i++)
        if (pl_consensus_restore(node->core, at(disk, i)->term,
                                 at(disk, i)->has_members ? &at(disk, i)->members : NULL) != 0)
            abort();
    pl_consensus_set_lazy(node->core, cluster->seed % 3 != 0);
    node->up = true;
    node->paused_until_ms = 0;
}

/* Some of what was not yet reported as written has reached the disk all the same. */
static void crash(struct cluster *cluster, struct node *node)
{
    uint64_t more = chance(cluster, node->issued - node->written + 1);

    while (more-- > 0)
        reach_disk(node, &node->writes[node->written++ % WRITES_MAX]);
    drop_outbox(node);
    pl_consensus_free(node->core);
    node->core = NULL;
    node->up = false;
    cluster->outcome->crashes += !cluster->healed;
}

/* Those that do not found it may know of no members at all. */
static void open_cluster(struct cluster *cluster)
{
    uint32_t voters = chance(cluster, 3) == 0 ? 1 : 3;
    bool all_know = chance(cluster, 2) == 0 || ALL_KNOW_FOUNDERS;

    for (uint16_t i = 1; i <= NODES; i++) {
        struct node *node = &cluster->nodes[i];

        /* Rule 6 must hold when nodes have different settings. */
        node->timeout_ms = (cluster->seed + i) % 11 == 0 ? 2 * ELECTION_MS : ELECTION_MS;
        node->rate = 1000 - cluster->faults.drift + chance(cluster, 2 * cluster->faults.drift + 1);
        for (uint16_t j = 1; j <= voters && (all_know || i <= voters); j++)
            node->disk.members.voters[node->disk.members.voter_count++] = j;
        start(cluster, node);
    }
}

static void close_links(struct cluster *cluster)
{
    for (int i = 0; i < DELAYS; i++)
        while (cluster->arriving[i].first != NULL) {
            struct letter *letter = cluster->arriving[i].first;

            cluster->arriving[i].first = letter->next;
            cluster->travelling--;
            free(letter);
        }
}

static void close_cluster(struct cluster *cluster)
{
    for (uint16_t i = 1; i <= NODES; i++)
        if (cluster->nodes[i].up)
            crash(cluster, &cluster->nodes[i]);
    close_links(cluster);
}

/* ---- faults ----------------------------------------------------------------------------------------- */

/* A mild mix finds little, a dense one cannot go on: each seed has its own. */
static struct faults draw_faults(struct cluster *cluster)
{
    uint64_t density = 1 + chance(cluster, 10);
#define DRAW(most) (chance(cluster, 2) == 0 ? 0 : (uint32_t)(chance(cluster, most) * density / 5))
    struct faults faults = {
        .loss = DRAW(200),
        .doubled = DRAW(100),
        .late = DRAW(100),
        .delay_ms = DRAW(40),
        .crash = DRAW(200),
        .cut = DRAW(200),
        .pause = DRAW(100),
        .slow_disk = DRAW(100),
        .slow_disk_ms = 1 + (uint32_t)chance(cluster, 1000),
        .power = DRAW(20),
        .give = DRAW(400),
        .change = DRAW(800),
        .trim = DRAW(800),
        .down_ms = 1 + (uint32_t)chance(cluster, chance(cluster, 2) == 0 ? 50 : 600),
        .busy_ms = 1 + (uint32_t)chance(cluster, 3000),
        .append = chance(cluster, 3) == 0 ? 0 : 5 + (uint32_t)chance(cluster, 40),
        .drift = (uint32_t)chance(cluster, 30),
        .entries_in_flight = 16u << chance(cluster, 7),
    };
#undef DRAW
    return faults;
}

static bool strikes(struct cluster *cluster, uint32_t density)
{
    return density > 0 && test_random(&cluster->random) % 100000 < density;
}

/* One draw for all that may happen to a node in a millisecond: which of the densities it falls into, or `count`. */
static uint32_t draw_event(struct cluster *cluster, const uint32_t *densities, uint32_t count)
{
    uint64_t drawn = test_random(&cluster->random) % 100000;
    uint32_t i;

    for (i = 0; i < count && drawn >= densities[i]; i++)
        drawn -= densities[i];
    return i;
}

/* Mostly the one to the leader: the others hardly matter. */
static void cut_link(struct cluster *cluster, uint16_t node)
{
    const struct node *leader = find_leader(cluster);
    uint16_t other = (uint16_t)(1 + chance(cluster, NODES));

    if (leader != NULL && chance(cluster, 4) > 0)
        other = number_of(cluster, leader);
    cluster->cut[node][other] = cluster->cut[other][node] = true;
}

static void deafen(struct cluster *cluster, uint16_t node)
{
    for (uint16_t i = 1; i <= NODES; i++)
        cluster->cut[i][node] = true;
}

static void cut_links(struct cluster *cluster, uint16_t node)
{
    uint64_t way = chance(cluster, 6);

    if (way >= 4) {
        cut_link(cluster, node);
        return;
    }
    for (uint16_t i = 1; i <= NODES; i++) {
        if (way == 0) { /* the one that was longest so is healed as well */
            cluster->cut[node][i] = cluster->cut[i][node] = false;
            continue;
        }
        cluster->cut[node][i] = way != 2 && chance(cluster, 4) > 0;
        cluster->cut[i][node] = way != 1 && chance(cluster, 4) > 0;
    }
}

static void strike(struct cluster *cluster, struct node *node)
{
    const struct faults *faults = &cluster->faults;
    const uint32_t densities[] = { faults->cut, faults->pause, faults->slow_disk, faults->crash };

    if (!node->up) {
        if (chance(cluster, cluster->faults.down_ms) > 0)
            return;
        start(cluster, node);
        if (cluster->faults.cut > 0 && chance(cluster, 2) == 0) /* what took the node took a switch too */
            cut_link(cluster, number_of(cluster, node));
        return;
    }
    switch (draw_event(cluster, densities, sizeof densities / sizeof densities[0])) {
    case 0:
        cut_links(cluster, number_of(cluster, node));
        break;
    case 1:
        node->paused_until_ms = cluster->now_ms + chance(cluster, 1500);
        node->is_frozen = chance(cluster, 2) == 0;
        break;
    case 2:
        node->slow_until_ms = cluster->now_ms + chance(cluster, 1500);
        break;
    case 3:
        crash(cluster, node);
        break;
    default:
        break;
    }
}

/* ---- what a cluster is asked ------------------------------------------------------------------------ */

static struct pl_members draw_members(struct cluster *cluster)
{
    static const uint8_t counts[] = { 1, 2, 3, 3, 3, 5 };
    struct pl_members members = { .voter_count = counts[chance(cluster, sizeof counts)] };
    uint16_t nodes[NODES];

    if (members.voter_count < VOTERS_MIN)
        members.voter_count = VOTERS_MIN;
    for (uint16_t i = 0; i < NODES; i++) {
        uint64_t place = chance(cluster, i + 1u);

        nodes[i] = nodes[place];
        nodes[place] = (uint16_t)(i + 1);
    }
    for (uint8_t i = 0; i < members.voter_count; i++)
        members.voters[i] = nodes[i];
    for (uint8_t i = members.voter_count; i < NODES && chance(cluster, 2) == 0; i++)
        members.learners[members.learner_count++] = nodes[i];
    return members;
}

/* Nothing of it waits for the disk. */
static bool is_stored(const struct node *node, uint64_t index)
{
    for (uint64_t i = node->written; i < node->issued; i++) {
        const struct write *write = &node->writes[i % WRITES_MAX];

        if (write->kind == WRITE_COPY || (write->kind != WRITE_VOTE && write->index <= index))
            return false;
    }
    return index <= node->disk.last;
}

static void trim(struct cluster *cluster, struct node *node)
{
    uint64_t index = node->memory.base + chance(cluster, node->applied - node->memory.base + 1);
    struct log *logs[] = { &node->memory, &node->disk };
    struct pl_members members;

    if (index <= node->disk.base || !is_stored(node, index))
        return;
    members = *pl_consensus_members(node->core, index);
    for (int i = 0; i < 2; i++) {
        logs[i]->base_term = term_at(logs[i], index);
        logs[i]->base = index;
        logs[i]->members = members;
        logs[i]->digest = cluster->committed_digest[index % ENTRIES_MAX];
    }
    pl_consensus_trim(node->core, index);
}

static void append(struct cluster *cluster, struct node *node)
{
    struct pl_consensus_step step;

    pl_consensus_append(node->core, clock_of(cluster, node), &step);
    carry_out(cluster, node, &step, NULL);
}

static void hand_over(struct cluster *cluster, struct node *node, uint16_t successor)
{
    struct pl_consensus_step step;

    pl_consensus_give(node->core, clock_of(cluster, node), successor, &step);
    carry_out(cluster, node, &step, NULL);
}

static bool change_members(struct cluster *cluster, struct node *node, const struct pl_members *members)
{
    struct pl_consensus_step step;
    bool begun = pl_consensus_change(node->core, clock_of(cluster, node), members, &step);

    carry_out(cluster, node, &step, NULL);
    return begun;
}

/* A consistent read. In a later term the same node has applied more, so it is given up. */
static void confirm_lead(struct cluster *cluster, struct node *node)
{
    uint64_t term = pl_consensus_term(node->core);
    struct pl_consensus_step step;

    if ((node->read.ticket == 0 || node->read.term != term) && chance(cluster, 20) == 0)
        node->read = (struct read){ pl_consensus_take_ticket(node->core), term, cluster->acknowledged };
    if (!pl_consensus_wants_round(node->core))
        return;
    pl_consensus_begin_round(node->core, clock_of(cluster, node), &step);
    carry_out(cluster, node, &step, NULL);
}

static void ask_leader(struct cluster *cluster, struct node *node)
{
    bool busy = cluster->healed || cluster->now_ms / cluster->faults.busy_ms % 2 == 0;

    if (busy && chance(cluster, 100) < (cluster->healed ? 20 : cluster->faults.append))
        append(cluster, node);
    if (cluster->healed)
        return;
    if (CONFIRMS_LEAD)
        confirm_lead(cluster, node);
    if (strikes(cluster, cluster->faults.give)) {
        hand_over(cluster, node, (uint16_t)(1 + chance(cluster, NODES)));
        if (cluster->faults.cut > 0 && chance(cluster, 4) == 0)
            deafen(cluster, number_of(cluster, node)); /* it never hears what came of that */
    }
    if (strikes(cluster, cluster->faults.change)) {
        struct pl_members members = draw_members(cluster);

        cluster->outcome->changes += change_members(cluster, node, &members);
    }
}

/* ---- time ------------------------------------------------------------------------------------------- */

static bool runs(const struct cluster *cluster, const struct node *node)
{
    return node->up && node->paused_until_ms <= cluster->now_ms;
}

static void deliver(struct cluster *cluster)
{
    struct box *box = &cluster->arriving[cluster->now_ms % DELAYS];
    struct letter *letter = box->first;
    struct pl_consensus_step step;

    box->first = NULL;
    while (letter != NULL) {
        struct letter *next = letter->next;
        struct node *node = &cluster->nodes[letter->message.to];

        if (node->up && !runs(cluster, node)) { /* it waits in the socket */
            put_in(&cluster->arriving[(cluster->now_ms + 1) % DELAYS], letter);
        } else {
            if (node->up) {
                pl_consensus_receive(node->core, clock_of(cluster, node), &letter->message, &step);
                check_receipt(cluster, node, &letter->message, &step);
                carry_out(cluster, node, &step, letter);
            }
            free(letter);
            cluster->travelling--;
        }
        letter = next;
    }
}

static void pass_ms(struct cluster *cluster)
{
    struct pl_consensus_step step;

    cluster->now_ms++;
    for (uint16_t i = 1; i <= NODES; i++)
        if (runs(cluster, &cluster->nodes[i]))
            finish_writes(cluster, &cluster->nodes[i]);
        else
            cluster->nodes[i].lost_ms += cluster->nodes[i].is_frozen;
    deliver(cluster);
    for (uint16_t i = 1; i <= NODES; i++) {
        struct node *node = &cluster->nodes[i];

        if (runs(cluster, node) && (cluster->now_ms + i) % 10 == 0) {
            pl_consensus_tick(node->core, clock_of(cluster, node), &step);
            check_tick(cluster, node);
            carry_out(cluster, node, &step, NULL);
        }
        if (runs(cluster, node) && pl_consensus_role(node->core) == PL_CONSENSUS_LEADER)
            ask_leader(cluster, node);
        if (runs(cluster, node) && !cluster->healed && strikes(cluster, cluster->faults.trim))
            trim(cluster, node);
        if (!cluster->healed)
            strike(cluster, node);
    }
    if (!cluster->healed && strikes(cluster, cluster->faults.power))
        for (uint16_t i = 1; i <= NODES; i++)
            if (cluster->nodes[i].up)
                crash(cluster, &cluster->nodes[i]);
    check_tickets(cluster);
}

static bool are_enough(const uint16_t *voters, uint32_t count, uint32_t absent)
{
    uint32_t present = 0;

    for (uint32_t i = 0; i < count; i++)
        present += (absent >> voters[i] & 1) == 0;
    return count == 0 || 2 * present > count;
}

/*
 * Nodes that nobody needs, by any configuration, stay half connected: to some of the others, perhaps in one direction. None
 * of them may keep the others, who all reach each other, from going on.
 */
static void cut_off_some(struct cluster *cluster)
{
    uint32_t absent = (uint32_t)chance(cluster, 1 << NODES) << 1;

    for (uint16_t i = 1; i <= NODES; i++) {
        const struct pl_members *members = newest_members(&cluster->nodes[i]);

        if (!are_enough(members->voters, members->voter_count, absent) ||
            !are_enough(members->old_voters, members->old_voter_count, absent))
            return;
    }
    for (uint16_t i = 1; i <= NODES; i++)
        for (uint16_t j = 1; j <= NODES; j++)
            cluster->cut[i][j] = ((absent >> i | absent >> j) & 1) != 0 && chance(cluster, 2) == 0;
}

static void heal(struct cluster *cluster)
{
    cluster->healed = true;
    close_links(cluster);
    memset(cluster->cut, 0, sizeof cluster->cut);
    for (uint16_t i = 1; i <= NODES; i++) {
        struct node *node = &cluster->nodes[i];

        drop_outbox(node);
        node->slow_until_ms = node->paused_until_ms = 0;
        if (!node->up)
            start(cluster, node);
    }
    cut_off_some(cluster);
}

/* Copies of entries that are still to be made. */
static uint64_t missing_copies(const struct cluster *cluster)
{
    uint64_t missing = 0;

    for (uint16_t i = 1; i <= NODES; i++)
        if (cluster->nodes[i].memory.last < cluster->committed_last)
            missing += cluster->committed_last - cluster->nodes[i].memory.last;
    return missing;
}

/* Each copy is sent and answered for; heartbeats come every 50 ms. */
static void check_messages(struct cluster *cluster, uint64_t messages, uint64_t copies)
{
    uint64_t most = (copies + HEAL_MS / 50 * (NODES - 1)) * 5 / 2 + 1000;

    if (messages > most)
        FAIL(cluster, "%llu messages for %llu copies of entries after healing", (unsigned long long)messages,
             (unsigned long long)copies);
}

/* A leader that loses the lead has forgotten what it was asked for. */
static void ask_again(struct cluster *cluster, const struct pl_members *wanted)
{
    struct node *leader = find_leader(cluster);

    if (leader != NULL)
        change_members(cluster, leader, wanted);
}

/* `stands_still`: nothing is committed any more. */
static void fail_to_go_on(struct cluster *cluster, bool stands_still, const char *why)
{
    if (!failed(cluster))
        cluster->outcome->stands_still = stands_still;
    FAIL(cluster, "at %llu ms, with all faults healed: %s", (unsigned long long)cluster->now_ms, why);
}

/* Soon all is well, and stays so. */
static void settle(struct cluster *cluster, const struct pl_members *wanted)
{
    uint64_t committed = cluster->committed_last;
    const char *unsettled = "";

    for (int i = 0, calm_ms = 0; i < HEAL_MS && calm_ms < CALM_MS && !failed(cluster); i++) {
        pass_ms(cluster);
        unsettled = find_unsettled(cluster, wanted, committed);
        calm_ms = unsettled == NULL ? calm_ms + 1 : 0;
        if (!ENDS_EACH_CHANGE && wanted != NULL && unsettled != NULL && i % CALM_MS == 0)
            ask_again(cluster, wanted);
    }
    if (unsettled != NULL)
        fail_to_go_on(cluster, find_leader(cluster) == NULL, unsettled);
}

static void await_leader(struct cluster *cluster, int most_ms)
{
    for (int i = 0; i < most_ms && find_leader(cluster) == NULL && !failed(cluster); i++)
        pass_ms(cluster);
}

static void check_progress(struct cluster *cluster)
{
    struct outcome *outcome = cluster->outcome;
    uint64_t commits = outcome->commits, messages = outcome->messages, missing = missing_copies(cluster);

    for (int i = 0; i < HEAL_MS && !failed(cluster); i++)
        pass_ms(cluster);
    if (outcome->commits == commits)
        fail_to_go_on(cluster, true, "nothing is committed");
    check_messages(cluster, outcome->messages - messages,
                   missing + (outcome->commits - commits) * (NODES - 1));
    memset(cluster->cut, 0, sizeof cluster->cut);
    settle(cluster, NULL);
}

/* ---- undisturbed ------------------------------------------------------------------------------------ */

/* Nobody has to wait for an election. */
static void check_hand_over(struct cluster *cluster)
{
    struct node *leader = find_leader(cluster);
    const struct pl_members *members = newest_members(leader);
    uint16_t successor = members->voters[chance(cluster, members->voter_count)];

    if (successor == number_of(cluster, leader))
        return;
    hand_over(cluster, leader, successor);
    for (int i = 0; i < CALM_MS && !failed(cluster); i++)
        pass_ms(cluster);
    if (find_leader(cluster) != &cluster->nodes[successor])
        FAIL(cluster, "node %u does not hand over the lead to node %u within %d ms",
             number_of(cluster, leader), successor, CALM_MS);
}

/* A node with a newer term than the leader's ends its lead, and so does the leader's own leaving. */
static bool may_cost_an_election(struct cluster *cluster, struct node *leader, const struct pl_members *to)
{
    for (uint16_t i = 1; i <= NODES; i++)
        if (pl_consensus_term(cluster->nodes[i].core) > pl_consensus_term(leader->core))
            return true;
    return !is_listed(to->voters, to->voter_count, number_of(cluster, leader));
}

static void check_change(struct cluster *cluster)
{
    struct node *leader = find_leader(cluster);
    struct pl_members to = draw_members(cluster);
    bool may_elect = may_cost_an_election(cluster, leader, &to);
    uint64_t elections = cluster->outcome->elections;

    if (!change_members(cluster, leader, &to))
        FAIL(cluster, "at %llu ms node %u refuses a change of members", (unsigned long long)cluster->now_ms,
             number_of(cluster, leader));
    settle(cluster, &to);
    if (!may_elect && cluster->outcome->elections != elections)
        FAIL(cluster, "a change of members costs node %u the lead", number_of(cluster, leader));
}

/* Either all disks are equally slow, or some are fast, so that a candidate cannot go by its own. */
static void check_slow_election(struct cluster *cluster)
{
    uint32_t slow_ms = (uint32_t)chance(cluster, SLOW_VOTE_MS);
    bool equal = chance(cluster, 2) == 0;
    uint64_t commits;

    close_cluster(cluster);
    for (uint16_t i = 1; i <= NODES; i++) {
        cluster->nodes[i].vote_sync_ms = equal || chance(cluster, 3) > 0 ? slow_ms : 0;
        start(cluster, &cluster->nodes[i]);
    }
    commits = cluster->outcome->commits;
    for (int i = 0; i < SLOW_ELECTION_MS && cluster->outcome->commits == commits && !failed(cluster); i++)
        pass_ms(cluster);
    if (cluster->outcome->commits == commits)
        FAIL(cluster, "no leader commits anything when a vote takes %u ms to store", slow_ms);
}

void cluster_run(uint64_t seed, uint32_t run_ms, struct outcome *outcome)
{
    struct cluster *cluster = calloc(1, sizeof *cluster);

    if (cluster == NULL)
        abort();
    *outcome = (struct outcome){ .seed = seed };
    cluster->seed = seed;
    cluster->random = seed * UINT64_C(0x9E3779B97F4A7C15) + 1;
    cluster->outcome = outcome;
    cluster->faults = draw_faults(cluster);
    open_cluster(cluster);
    while (cluster->now_ms < run_ms && !failed(cluster) && cluster->committed_last < ENTRIES_MAX / 2)
        pass_ms(cluster);
    heal(cluster);
    await_leader(cluster, PL_CONSENSUS_BACKOFF_MS_MAX);
    check_progress(cluster);
    if (!failed(cluster) && HANDS_OVER_AT_ONCE)
        check_hand_over(cluster);
    if (!failed(cluster))
        check_change(cluster);
    if (!failed(cluster) && ALWAYS_GOES_ON)
        check_slow_election(cluster);
    close_cluster(cluster);
    free(cluster);
}
