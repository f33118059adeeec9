/* SPDX-License-Identifier: MIT */
#include "ring.h"

#include "base/text.h"
#include "daemon/membership/health.h"
#include "daemon/membership/ring_view.h"
#include "engine/shard/internal.h"
#include "engine/two_phase/messages.h"

enum { TICK_MS = 125, SOON_MS = 10, LINK_MS = 700 }; /* the first and the last are shorter than in a server */

/* What a HELLO and the frames of a roll call say, in front of each status. */
struct greeting {
    uint8_t kind;
    uint64_t run, start_entry, start_version, number;
    uint8_t directory[PL_DATADIR_ID_BYTES];
    uint64_t question_ms, answers_ms[MACHINES_MAX + 1]; /* by places; 0: none */
    uint16_t logs_len; /* of what each answer has after its time. Those bytes follow the greeting */
};

static uint64_t now_ms(const struct ring_node *node)
{
    return node->machine->all->now_ms + 1;
}

static struct pl_role *role_in(struct ring_node *node, uint16_t group)
{
    return &ring_port_of(node, group)->role;
}

static void tick_soon(struct ring_node *node)
{
    uint64_t soon_ms = now_ms(node) + ring_chance(ring_of(node->machine), SOON_MS);

    if (soon_ms < node->tick_ms)
        node->tick_ms = soon_ms;
}

void ring_node_send(struct ring_node *node, uint16_t to, const struct pl_buf *note)
{
    if (to == node->machine->number)
        ring_node_noted(node->machine, to, pl_buf_view(note));
    else
        machine_send_note(node->machine, to, pl_buf_view(note));
}

struct replica *ring_find_leader(struct ring *ring, uint16_t group)
{
    for (uint16_t i = 1; i <= ring->machines.count; i++) {
        struct replica *replica = machine_replica(&ring->machines.at[i], group);

        if (replica != NULL && machine_runs(replica->machine) &&
            pl_role_lead_term(role_in(&ring->nodes[i], group)) != 0 && replica_is_in_touch(replica))
            return replica;
    }
    return NULL;
}

/* ---- starts and ends ---------------------------------------------------------------------------------- */

void ring_node_opened(struct replica *replica)
{
    struct machine *machine = replica->machine;
    struct ring *ring = ring_of(machine);
    const struct pl_ring_group *group = pl_ring_find_group(&machine->local.ring, replica->group);
    bool is_placed = group != NULL && replica->id != machine->number && replica->id != group->founder;

    if (is_placed && !ring->replicas[replica->id].was_opened &&
        pl_shard_stats(replica->shard).last_entry != 0)
        RING_FAIL(ring, "replica %u begins with the files of another", replica->id);
    ring->replicas[replica->id].was_opened |= group != NULL;
    if (ring_node_of(machine)->run != 0)
        ring_server_opened(replica);
}

static void describe(struct pl_roster_node *to, const struct ring_node *node)
{
    snprintf(to->name, sizeof to->name, "m%u", node->machine->place);
    pl_text_fill(to->zone, sizeof to->zone, node->zone);
    to->connected = to->named = true;
}

static bool allows_vote(void *guard, uint16_t group, struct pl_log_end end)
{
    return pl_vote_guard_allows(guard, group, end);
}

void ring_node_begin(struct ring_node *node)
{
    struct machine *machine = node->machine;
    struct pl_roster *roster = &node->roster;

    if (machine->dir == NULL)
        return;
    node->run = machine->run;
    node->admission = (struct pl_roll_call_admission){ 0 };
    node->guard.until_ms = node->guard.count = 0;
    machine->vote_check = (struct pl_vote_check){ .allows = allows_vote, .state = &node->guard };
    node->start_entry = machine->meta.shard == NULL ? 0 : pl_shard_stats(machine->meta.shard).last_entry;
    node->start_version = machine->local.ring.version;
    node->tick_ms = 0;
    memset(node->heard, 0, sizeof node->heard);
    roster->count = 1;
    roster->exclusion = PL_NOT_EXCLUDED;
    roster->ring.version = roster->ring.node_count = roster->ring.group_count = roster->board.group_count = 0;
    roster->ring.groups[0].replica_count = 0;
    roster->own = (struct pl_ring_status){ .groups = node->groups, .has_set_groups = node->has_set_groups };
    roster->voters_wanted = 3;
    roster->replace_after_ms = ring_of(machine)->replace_after_ms;
    roster->each[0] = (struct pl_roster_node){
        .node = machine->number, .replica = machine->number, .run = node->run, .status_ms = UINT64_MAX
    };
    describe(roster->each, node);
    memcpy(roster->each[0].directory, pl_datadir_facts(machine->dir)->id, PL_DATADIR_ID_BYTES);
    pl_roster_set_ring(roster, &machine->local.ring);
    pl_board_follow(&roster->board, &machine->local.ring, now_ms(node));
    pl_role_acknowledge(role_in(node, PL_META_GROUP), machine->local.ring.gathered_entry);
    pl_hot_keys_set_init(&node->hot_keys);
    for (struct replica *replica = &machine->meta; replica != NULL; replica = replica->next)
        if (replica->shard != NULL)
            ring_server_opened(replica);
}

void ring_node_crash(struct ring_node *node)
{
    machine_crash(node->machine);
    ring_clients_end(node);
    ring_server_end(node);
    pl_hot_keys_set_deinit(&node->hot_keys);
    pl_buf_deinit(&node->received);
    node->run = 0;
}

/* ---- RPCs between groups ------------------------------------------------------------------------------ */

/* The note has the group in its second byte. */
static void send_rpc(struct ring_node *node, const struct pl_buf *note)
{
    struct ring *ring = ring_of(node->machine);
    struct machines *machines = &ring->machines;
    uint16_t leader = pl_role_leader(role_in(node, (uint8_t)note->data[1])).node;

    if (leader == 0 || machines->now_ms < ring->flood_until_ms ||
        (machines->now_ms < ring->outage_until_ms && (uint8_t)note->data[1] == ring->unreachable))
        return;
    if (!machines->healed && machines_chance(machines, 1000) < machines->doubled)
        machine_send_note(node->machine, leader, pl_buf_view(note));
    machine_send_note(node->machine, leader, pl_buf_view(note));
}

/* The answers that tell of a state, and that only a confirmation keeps a deposed leader from sending. NULL: it is another message. */
static const char *name_answer(enum pl_group_message_kind kind, struct pl_bytes body,
                               uint32_t partition_count)
{
    struct pl_resolution resolution;
    struct pl_prepared prepared;

    if (kind == PL_MESSAGE_PREPARED && pl_prepared_read(body, partition_count, &prepared) &&
        prepared.result <= PL_PREPARED_REFUSED && (prepared.prepare.retry & PL_PREPARE_IN_MEMORY) == 0)
        return "a prepare";
    if (kind == PL_MESSAGE_RESOLVE && pl_resolution_read(body, kind, partition_count, &resolution) &&
        !resolution.commits && resolution.prepare.term != 0)
        return "that a transaction is aborted";
    return NULL;
}

static void check_rpc(struct replica *replica, struct pl_bytes rpc)
{
    uint64_t mute_term = ring_port_of(ring_node_of(replica->machine), replica->group)->mute_term;
    struct pl_fields in = { .rest = rpc };

    if (mute_term == 0 || pl_fields_take(&in, 1, UINT8_MAX) != PL_GROUP_RPC_MESSAGES)
        return;
    for ((void)pl_fields_take_u16(&in); pl_fields_remain(&in);) {
        enum pl_group_message_kind kind = (enum pl_group_message_kind)pl_fields_take(&in, 1, UINT8_MAX);
        const char *what =
            name_answer(kind, pl_fields_take_sized(&in), replica->machine->all->partition_count);

        if (what != NULL)
            replica_check_answer(replica, (struct replica_grounds){ mute_term, .is_deposed = true }, what);
    }
}

static void send_rpcs(struct ring_node *node, struct replica *replica)
{
    struct ring *ring = ring_of(node->machine);

    for (struct pl_group_rpc *rpc = pl_shard_take_rpcs(replica->shard), *next; rpc != NULL; rpc = next) {
        struct pl_buf *note = &ring->old_rpcs[ring_chance(ring, RING_OLD_RPCS)];

        next = rpc->next;
        check_rpc(replica, pl_buf_view(&rpc->bytes));
        pl_buf_clear(note);
        pl_buf_append_byte(note, RING_GROUP_RPC);
        pl_buf_append_byte(note, (uint8_t)rpc->group);
        pl_buf_append_bytes(note, pl_buf_view(&rpc->bytes));
        send_rpc(node, note);
        pl_group_rpc_free(rpc);
    }
}

void ring_repeat_old_rpc(struct ring *ring)
{
    const struct pl_buf *note = &ring->old_rpcs[ring_chance(ring, RING_OLD_RPCS)];
    struct ring_node *node = ring_any_node(ring);

    if (note->len == 0 || !machine_runs(node->machine))
        return;
    send_rpc(node, note);
    ring->events[RING_OLD_RPCS_SENT]++;
}

static void receive_rpc(struct machine *machine, struct pl_bytes rest)
{
    struct replica *replica = machine_replica(machine, (uint8_t)rest.data[0]);

    if (replica == NULL)
        return;
    if (replica_deposed_term(replica) != 0 && replica->shard->rpcs.first == NULL)
        ring_port_of(ring_node_of(machine), replica->group)->mute_term = replica_deposed_term(replica);
    pl_shard_receive_rpc(replica->shard, pl_bytes(rest.data + 1, rest.len - 1));
    replica->is_woken = true;
}

void ring_node_publish_role(struct replica *replica, const struct pl_shard_role *role)
{
    struct ring_port *port = ring_port_of(ring_node_of(replica->machine), replica->group);
    struct pl_shard_role by_nodes = *role;

    port->has_applied |= role->applied_entry != pl_role_applied(&port->role);
    by_nodes.leader = pl_routing_table_node_of(&replica->machine->routing, role->leader);
    pl_role_publish(&port->role, &by_nodes);
}

/* As in pl_host_serve_ring(). */
void ring_node_turned(struct replica *replica)
{
    struct ring_node *node = ring_node_of(replica->machine);
    struct ring_port *port = ring_port_of(node, replica->group);
    struct pl_shard_role role = pl_shard_role(replica->shard);
    struct pl_group_report lead;

    ring_truth_follow(replica, &role);
    if (port->has_applied)
        ring_clients_watch_source(port);
    port->has_applied = false;
    if (role.lead_term == 0 && port->lead.term == 0)
        return;
    send_rpcs(node, replica);
    lead = pl_shard_report_lead(replica->shard);
    if (pl_shard_take_ring_change(replica->shard) || !pl_group_report_equal(&lead, &port->lead))
        tick_soon(node);
    port->lead = lead;
}

/* ---- what others say ---------------------------------------------------------------------------------- */

/* `sender` is NULL for a late status. */
static void hear_reports(struct ring_node *node, uint16_t from, struct pl_roster_node *sender,
                         struct pl_bytes reports)
{
    enum pl_board_news urgent = node->roster.standing.leads ? PL_BOARD_FOR_PLANNER : PL_BOARD_FOR_ALL;
    struct pl_fields in = { .rest = reports };

    while (in.rest.len > 0 && !in.failed) {
        struct pl_replica_report report;

        pl_replica_report_decode(&in, &report);
        if (in.failed)
            RING_FAIL(ring_of(node->machine), "a report of node %u cannot be read", from);
        else if (sender != NULL && !pl_roster_accept_report(&node->roster, sender, &report))
            return;
        else if (pl_board_hear(&node->roster.board, from, &report, now_ms(node)) >= urgent)
            tick_soon(node);
        if (sender != NULL && report.group != PL_META_GROUP &&
            pl_board_find_replica(pl_board_find(&node->roster.board, report.group), report.id) != NULL)
            ring_copies_note(node, from, report.id, report.health.safe_entry);
    }
}

static void hear_roll_call(struct ring_node *node, struct pl_roster_node *from, enum pl_roll_call_kind kind,
                           uint64_t asked_ms, struct pl_bytes logs)
{
    struct pl_buf payload = { 0 };

    if (asked_ms == 0)
        return;
    pl_fields_put(&payload, kind, 1);
    pl_fields_put(&payload, asked_ms, 8);
    pl_buf_append_bytes(&payload, logs);
    (void)pl_roll_call_hear(&node->roster, &node->guard, from, pl_buf_view(&payload), now_ms(node));
    pl_buf_deinit(&payload);
}

static void hear_marks(struct ring_node *node, const struct pl_roster_node *from,
                       const struct pl_marks *marks)
{
    pl_roster_raise_marks(&node->roster, marks);
    if (marks->count > 0 && marks->each[0].node == from->replica)
        ring_copies_note(node, from->node, from->replica, marks->each[0].mark.entry);
}

/* A link keeps order, and ends with its process. But the board must bear any report, however late. */
static void hear_status(struct ring_node *node, uint16_t from, struct pl_bytes note)
{
    struct ring *ring = ring_of(node->machine);
    struct ring_node *sender = ring_place_of(ring, from);
    uint64_t *heard = &node->heard[sender->machine->place];
    struct pl_roster *roster = &node->roster;
    struct pl_roster_node *other;
    struct greeting greeting;
    struct pl_status status;
    struct pl_marks marks;
    struct pl_bytes logs, reports;

    memcpy(&greeting, note.data, sizeof greeting);
    logs = pl_bytes(note.data + sizeof greeting, greeting.logs_len);
    if (!pl_status_decode(pl_bytes(logs.data + logs.len, note.len - sizeof greeting - logs.len), &status,
                          &marks, &reports)) {
        RING_FAIL(ring, "the status of node %u cannot be read", from);
        return;
    }
    if (greeting.run != sender->run || greeting.number <= *heard) {
        if (!ring->machines.needs_admission)
            hear_reports(node, from, NULL, reports);
        return;
    }
    *heard = greeting.number;
    if (greeting.start_version <= roster->ring.version &&
        pl_roster_judge(roster, from, greeting.run, greeting.start_entry) != PL_NOT_EXCLUDED) {
        ring_copies_refuse(node, sender, greeting.run);
        return;
    }
    other = pl_roster_find_or_add(roster, from);
    if (!other->connected || memcmp(other->directory, greeting.directory, sizeof greeting.directory) != 0 ||
        other->run != greeting.run)
        describe(other, sender);
    memcpy(other->directory, greeting.directory, sizeof greeting.directory);
    other->run = greeting.run;
    other->start_entry = greeting.start_entry;
    other->is_forgetful = false;
    hear_reports(node, from, other, reports);
    hear_roll_call(node, other, PL_ROLL_CALL_QUESTION, greeting.question_ms, pl_bytes(NULL, 0));
    hear_roll_call(node, other, PL_ROLL_CALL_ANSWER, greeting.answers_ms[node->machine->place], logs);
    other->status_ms = now_ms(node);
    other->status = status;
    if (status.ring.version == 0 || pl_roster_is_ring(roster))
        hear_marks(node, other, &marks);
}

static void hear_refusal(struct ring_node *node, struct pl_bytes run)
{
    if (memcmp(run.data, &node->run, sizeof node->run) == 0)
        node->roster.exclusion = PL_EXCLUDED_FORGETFUL;
}

static void hear_metadata(struct ring_node *node, struct pl_bytes bytes)
{
    uint64_t version = pl_ring_version_of(bytes);

    if (version <= pl_ring_version_of(pl_buf_view(&node->received)) || version <= node->roster.ring.version)
        return;
    pl_buf_clear(&node->received);
    pl_buf_append_bytes(&node->received, bytes);
    tick_soon(node);
}

static void hear_operation(struct ring_node *node, uint16_t from, enum ring_note kind, struct pl_bytes rest)
{
    struct ring_envelope envelope;
    struct pl_bytes bytes = pl_bytes(rest.data + sizeof envelope, rest.len - sizeof envelope);

    memcpy(&envelope, rest.data, sizeof envelope);
    if (kind == RING_REQUEST)
        ring_server_serve(node, from, &envelope, bytes);
    else
        ring_clients_take_reply(ring_of(node->machine), &envelope, bytes);
}

static void hear_call(struct ring_node *node, uint16_t from, enum ring_note kind, struct pl_bytes rest)
{
    struct ring_call call;
    struct pl_bytes read_set = pl_bytes(rest.data + sizeof call, rest.len - sizeof call);

    memcpy(&call, rest.data, sizeof call);
    if (kind == RING_CALL)
        ring_server_call(node, from, &call, read_set);
    else
        ring_tellers_take_result(ring_of(node->machine), &call, read_set);
}

void ring_node_noted(struct machine *machine, uint16_t from, struct pl_bytes note)
{
    struct pl_bytes rest = pl_bytes(note.data + 1, note.len - 1);
    enum ring_note kind = (enum ring_note)note.data[0];

    if (kind == RING_STATUS)
        hear_status(ring_node_of(machine), from, note);
    else if (kind == RING_REFUSAL)
        hear_refusal(ring_node_of(machine), rest);
    else if (kind == RING_METADATA)
        hear_metadata(ring_node_of(machine), rest);
    else if (kind == RING_GROUP_RPC)
        receive_rpc(machine, rest);
    else if (kind == RING_CALL || kind == RING_RESULT)
        hear_call(ring_node_of(machine), from, kind, rest);
    else
        hear_operation(ring_node_of(machine), from, kind, rest);
}

/* ---- a tick ------------------------------------------------------------------------------------------- */

/* False: the node has ended. */
static bool adopt(struct ring_node *node, struct pl_bytes bytes)
{
    struct machine *machine = node->machine;
    struct ring *ring = ring_of(machine);
    struct pl_members members =
        machine->meta.shard == NULL ? (struct pl_members){ 0 } : pl_shard_members(machine->meta.shard);
    struct pl_ring metadata;
    int rc = pl_ring_decode(bytes, &metadata, NULL);

    if (rc != 0) {
        RING_FAIL(ring, "node %u cannot read the metadata", machine->number);
        return false;
    }
    rc = pl_ring_local_adopt(&machine->local, machine->dir, &metadata, &members, NULL);
    if (rc == PL_ENOTFOUND && !ring->may_leave[machine->number])
        RING_FAIL(ring, "node %u believes that it was removed", machine->number);
    node->is_excluded = rc == PL_ENOTFOUND;
    pl_role_acknowledge(role_in(node, PL_META_GROUP), machine->local.ring.gathered_entry);
    pl_routing_table_update(&machine->routing, &node->roster.ring, &machine->local.ring);
    pl_roster_set_ring(&node->roster, &machine->local.ring);
    pl_board_follow(&node->roster.board, &machine->local.ring, now_ms(node));
    return !node->is_excluded;
}

/* False: the node has ended. Now and then the power goes in the middle. */
static bool follow_metadata(struct ring_node *node)
{
    struct machine *machine = node->machine;
    struct ring *ring = ring_of(machine);
    bool is_up = true;

    if (machine->meta.shard != NULL && machine->local.ring.version < ring->newest.version &&
        pl_ring_version_of(pl_buf_view(&node->received)) <= machine->local.ring.version) {
        pl_buf_clear(&node->received);
        (void)pl_shard_read_ring(machine->meta.shard, machine->local.ring.version, &node->received);
    }
    if (pl_ring_version_of(pl_buf_view(&node->received)) > machine->local.ring.version &&
        now_ms(node) > node->deaf_until_ms) {
        if (!ring->machines.healed && ring_chance(ring, 1000) < ring->torn)
            machine->disk.calls_left = 1 + ring_chance(ring, 40);
        is_up = adopt(node, pl_buf_view(&node->received));
    }
    node->roster.own.cannot_place = is_up && !machine_follow_ring(machine);
    if (node->roster.own.cannot_place && !machine->disk.full && !lossy_disk_is_dead(&machine->disk))
        RING_FAIL(ring, "node %u cannot change its replicas", machine->number);
    if (lossy_disk_is_dead(&machine->disk)) {
        ring->events[RING_TORN_CHANGES]++;
        return false;
    }
    machine->disk.calls_left = UINT64_MAX;
    return is_up;
}

static struct pl_node_standing standing_of(struct ring_node *node)
{
    struct machine *machine = node->machine;
    struct pl_shard_stats stats =
        machine->meta.shard == NULL ? (struct pl_shard_stats){ 0 } : pl_shard_stats(machine->meta.shard);

    return (struct pl_node_standing){ .replica = machine->meta.shard == NULL ? 0 : machine->meta.id,
                                      .members = pl_routing_table_nodes_of(&machine->routing, &stats.members),
                                      .leader = pl_role_leader(role_in(node, PL_META_GROUP)).node,
                                      .forgetful =
                                          pl_routing_table_node_of(&machine->routing, stats.forgetful),
                                      .leads = stats.leads,
                                      .whole = stats.whole,
                                      .full = stats.full,
                                      .damaged = stats.health != PL_SHARD_HEALTHY,
                                      .applied_entry = stats.applied_entry,
                                      .last_entry = stats.last_entry,
                                      .safe_entry = stats.safe_entry,
                                      .disk_free_bytes =
                                          machine->disk.full ? 0 : UINT64_C(1) << (30 + machine->number % 3),
                                      .features = pl_datadir_features(machine->dir) };
}

/* As in pl_node_testimonies(). */
static void take_testimonies(struct ring_node *node)
{
    node->testimony_count = 0;
    for (struct replica *replica = &node->machine->meta; replica != NULL; replica = replica->next) {
        struct pl_testimony testimony = { .group = replica->group };
        struct pl_shard_stats stats;

        if (replica->shard == NULL)
            continue;
        stats = pl_shard_stats(replica->shard);
        testimony.forgetful = stats.forgetful;
        memcpy(testimony.receipts, stats.receipts, sizeof stats.receipts);
        testimony.log = stats.log;
        if (stats.forked != 0)
            RING_FAIL(ring_of(node->machine), "replica %u has another log than its leader", stats.forked);
        pl_roster_take_testimony(&node->roster, &testimony);
        node->testimonies[node->testimony_count++] = testimony;
    }
}

static void update_roster(struct ring_node *node)
{
    struct pl_node_standing standing = standing_of(node);
    struct pl_roster *roster = &node->roster;

    for (struct pl_roster_node *other = roster->each + 1; other < roster->each + roster->count; other++)
        if (other->connected && now_ms(node) - other->status_ms > LINK_MS) {
            other->connected = false;
            other->status = (struct pl_status){ 0 };
            other->status_ms = 0;
        }
    take_testimonies(node);
    pl_roster_set_standing(roster, &standing);
    pl_health_track(roster, now_ms(node));
}

/* The node's own board hears them too. */
static uint32_t make_reports(struct ring_node *node, struct pl_replica_report *reports)
{
    struct pl_replica_report *report = reports;

    for (struct replica *replica = &node->machine->meta; replica != NULL; replica = replica->next) {
        if (replica->shard == NULL || !pl_roster_is_ring(&node->roster))
            continue;
        *report = pl_shard_report(replica->shard);
        report->health.run = node->run;
        report->health.start_entry = replica->start_entry;
        pl_board_hear(&node->roster.board, node->machine->number, report++, now_ms(node));
    }
    return (uint32_t)(report - reports);
}

/* A machine that is down refuses a connection, and one behind a cut link says nothing. */
static bool is_accepted(struct ring_node *node, const struct pl_replica_report *reports,
                        uint32_t report_count)
{
    const struct machines *machines = node->machine->all;
    struct pl_peer_status links[MACHINES_MAX] = { 0 };
    uint32_t count = 0;

    for (const struct machine *at = machines->at + 1; at <= machines->at + machines->count; at++) {
        const struct pl_roster_node *other = pl_roster_find(&node->roster, at->number);

        if (at == node->machine)
            continue;
        links[count].hello.node = at->number;
        links[count].connected = at->dir != NULL && other != NULL && other->connected;
        pl_reason_set(&links[count++].trouble, 0, "%s", at->dir == NULL ? "Connection refused" : "");
    }
    return pl_roll_call_admit(&node->admission, &node->roster, reports, report_count, links, count);
}

static void add_roll_call(struct ring_node *node, struct greeting *greeting)
{
    struct pl_roster *roster = &node->roster;

    if (node->admission.reported_ms != 0 && !atomic_load(&node->machine->is_admitted))
        greeting->question_ms = roster->now_ms;
    for (const struct pl_roster_node *to = roster->each + 1; to < roster->each + roster->count; to++)
        if (pl_roll_call_is_due(roster, to))
            greeting->answers_ms[ring_place_of(ring_of(node->machine), to->node)->machine->place] =
                to->question_ms;
    pl_roll_call_clear(roster);
}

static void send_status(struct ring_node *node, const struct pl_replica_report *reports,
                        uint32_t report_count)
{
    struct machine *machine = node->machine;
    struct greeting greeting = { RING_STATUS, node->run, node->start_entry, node->start_version,
                                 ++node->sent };
    struct pl_status status = node->roster.each[0].status;
    struct pl_leader leader = pl_role_leader(role_in(node, PL_META_GROUP));
    struct pl_buf note = { 0 };
    struct pl_marks marks;
    char logs[2 * PL_RING_HELD_MAX * PL_VOTE_GUARD_LOG_BYTES];

    greeting.logs_len = (uint16_t)pl_vote_guard_encode(node->testimonies, node->testimony_count, logs);
    memcpy(greeting.directory, pl_datadir_facts(machine->dir)->id, sizeof greeting.directory);
    status.ring.lead_term = leader.node == machine->number ? leader.term : 0;
    add_roll_call(node, &greeting);
    pl_roster_marks(&node->roster, &marks);
    pl_buf_append(&note, &greeting, sizeof greeting);
    pl_buf_append(&note, logs, greeting.logs_len);
    pl_status_encode(&status, &marks, &note);
    for (uint32_t i = 0; i < report_count; i++)
        pl_replica_report_encode(&reports[i], &note);
    for (uint16_t i = 1; i <= machine->all->count; i++)
        if (i != machine->place)
            machine_send_note(machine, machine->all->at[i].number, pl_buf_view(&note));
    pl_buf_deinit(&note);
}

static void spread_metadata(struct ring_node *node)
{
    const struct pl_roster *roster = &node->roster;
    struct pl_buf note = { 0 };

    for (const struct pl_roster_node *to = roster->each + 1; to < roster->each + roster->count; to++) {
        if (to->status_ms == 0 || to->status.ring.version >= roster->ring.version ||
            (!roster->standing.leads && ring_chance(ring_of(node->machine), 8) != 0))
            continue;
        if (note.len == 0) {
            pl_buf_append_byte(&note, RING_METADATA);
            pl_ring_encode(&roster->ring, &note);
        }
        machine_send_note(node->machine, to->node, pl_buf_view(&note));
    }
    pl_buf_deinit(&note);
}

static void route_to_groups(struct ring_node *node)
{
    const struct pl_roster *roster = &node->roster;
    struct pl_role_news news = pl_ring_view_routes(roster);
    bool is_isolated;

    pl_role_hear(role_in(node, PL_META_GROUP), &news);
    for (uint32_t i = 1; i < roster->ring.group_count; i++) {
        news = pl_ring_view_routes_to(roster, &roster->ring.groups[i], &is_isolated);
        pl_role_hear(role_in(node, roster->ring.groups[i].id), &news);
    }
}

/* ---- the planner -------------------------------------------------------------------------------------- */

/* The meta group brings its own metadata, which is large. */
static int ask_planner(struct replica *replica, int kind, struct pl_planner_order order,
                       struct pl_planner_step *step)
{
    static struct pl_ring_request request;
    const struct pl_roster *roster = &ring_node_of(replica->machine)->roster;

    request.kind = kind;
    request.order = order;
    if (replica->group != PL_META_GROUP)
        request.ring = roster->ring;
    pl_ring_view_plan(roster, &request.view);
    replica->is_woken = true;
    return pl_shard_plan(replica->shard, &request, step);
}

bool ring_order(struct ring *ring, struct pl_planner_order order)
{
    struct replica *leader = ring_find_leader(ring, PL_META_GROUP);
    struct pl_planner_step step;

    return leader != NULL && pl_roster_is_ring(&ring_node_of(leader->machine)->roster) &&
           ask_planner(leader, PL_RING_ORDER, order, &step) == 0;
}

/* A replica that lacks data could not go on if the other voters were lost. */
static void check_new_voters(struct replica *leader, const struct pl_members *to)
{
    struct pl_members from = pl_shard_members(leader->shard);

    for (int i = 0; i < to->voter_count; i++)
        if (!pl_members_has_voter(&from, to->voters[i]) && !pl_shard_is_whole(leader->shard, to->voters[i]))
            RING_FAIL(ring_of(leader->machine), "replica %u gets a vote before it has all data",
                      to->voters[i]);
    if (to->voter_count < from.voter_count && to->voter_count < 2)
        RING_FAIL(ring_of(leader->machine), "a write would be on one disk only");
}

static void take_step(struct replica *replica)
{
    struct ring *ring = ring_of(replica->machine);
    struct pl_planner_step step;

    if (ask_planner(replica, PL_RING_NEXT_STEP, (struct pl_planner_order){ 0 }, &step) != 0)
        step.action = PL_PLAN_WAIT;
    if (step.action == PL_PLAN_MEMBERS)
        check_new_voters(replica, &step.members);
    ring->events[RING_VOTES] += step.action == PL_PLAN_MEMBERS;
    ring->events[RING_TRANSFERS] += step.action == PL_PLAN_TRANSFER;
    if (replica->group == PL_META_GROUP)
        ring_node_of(replica->machine)->last_step = step;
}

/* An operator's `ring on` may come again at any time. A deposed leader may owe the answer to a schema change. */
static void visit_replicas(struct ring_node *node)
{
    struct ring *ring = ring_of(node->machine);
    bool is_ring = pl_roster_is_ring(&node->roster);
    struct pl_planner_step step;

    if (node->roster.standing.leads && ring->machines.now_ms >= ring->found_ms &&
        (!is_ring || ring_chance(ring, 20) == 0))
        (void)ask_planner(&node->machine->meta, PL_RING_FOUND, (struct pl_planner_order){ 0 }, &step);
    for (struct replica *replica = &node->machine->meta; replica != NULL && is_ring; replica = replica->next)
        if (replica->shard != NULL && (pl_role_lead_term(role_in(node, replica->group)) != 0 ||
                                       (replica->group == PL_META_GROUP && ring->schema.node == node)))
            take_step(replica);
}

void ring_node_pass_ms(struct ring_node *node)
{
    struct machine *machine = node->machine;
    struct pl_replica_report reports[2 * PL_RING_HELD_MAX];
    uint32_t report_count;

    if (now_ms(node) <= node->tick_ms)
        return;
    node->tick_ms = now_ms(node) + TICK_MS;
    if (!follow_metadata(node)) {
        ring_node_crash(node);
        return;
    }
    update_roster(node);
    report_count = make_reports(node, reports);
    if (machine->all->needs_admission && !atomic_load(&machine->is_admitted) &&
        is_accepted(node, reports, report_count)) {
        if (pl_vote_guard_finds_old_copy(&node->guard, node->testimonies, node->testimony_count)) {
            ring_copies_refuse(node, node, node->run);
            return;
        }
        if (!ring_copies_admit(node))
            return;
        atomic_store(&machine->is_admitted, true);
    }
    if (atomic_load(&machine->is_admitted))
        (void)pl_vote_guard_track(&node->guard, &node->roster, node->testimonies, node->testimony_count);
    send_status(node, reports, report_count);
    if (pl_roster_is_ring(&node->roster)) {
        route_to_groups(node);
        spread_metadata(node);
    }
    visit_replicas(node);
}
