/* SPDX-License-Identifier: MIT */
#include "daemon/membership/neighbours.h"

#include "base/text.h"
#include "daemon/membership/clock_call.h"
#include "daemon/membership/command.h"
#include "daemon/membership/compare.h"
#include "daemon/membership/gate.h"
#include "daemon/membership/groups.h"
#include "daemon/membership/health.h"
#include "daemon/membership/reach.h"
#include "daemon/membership/rejoin.h"
#include "daemon/membership/report.h"
#include "daemon/membership/ring_view.h"

#include <stdlib.h>

enum {
    PROGRESS_MS = 2000,   /* between two lines of the log */
    KEEP_MS = 60000,      /* between two writes of the roster, when only marks have changed */
    CONNECTING_MS = 3000, /* a node that has just started may not have its links yet */
    HANDSHAKE_TRIPS = 3,  /* for TCP, TLS and HELLO */
    NAMES_SHOWN_MAX = 8,
};

static uint64_t now_ms(const struct pl_neighbours *neighbours)
{
    return pl_clocks_now_ms(&neighbours->clocks);
}

/* ---- what the engine asks for ----------------------------------------------------------------------- */

static bool has_link(const struct pl_peer_status *links, uint32_t count, uint16_t node)
{
    for (uint32_t i = 0; i < count; i++)
        if (links[i].connected && links[i].hello.node == node)
            return true;
    return false;
}

/* A node that was lost since the last tick must not be reported as up. */
static void note_lost_links(struct pl_roster *roster, struct pl_peers *peers)
{
    struct pl_peer_status links[PL_PEERS_MAX];
    uint32_t count = peers == NULL ? 0 : pl_peers_list(peers, links);

    for (struct pl_roster_node *node = roster->each + 1; node < roster->each + roster->count; node++)
        node->connected = node->connected && has_link(links, count, node->node);
}

void pl_neighbours_look(struct pl_neighbours *neighbours, struct pl_roster *out)
{
    struct pl_node_standing standing = pl_node_standing(neighbours->node);

    pthread_mutex_lock(&neighbours->lock);
    *out = neighbours->roster;
    pthread_mutex_unlock(&neighbours->lock);
    note_lost_links(out, neighbours->peers);
    pl_roster_set_standing(out, &standing);
    pl_health_track(out, now_ms(neighbours));
}

static void show_nodes(void *state, struct pl_buf *out)
{
    struct pl_roster roster;

    pl_neighbours_look(state, &roster);
    pl_report_nodes(&roster, out);
}

static void show_ring(void *state, struct pl_buf *out)
{
    struct pl_roster roster;

    pl_neighbours_look(state, &roster);
    pl_report_ring(&roster, NULL, out);
}

static uint32_t count_copies(void *state)
{
    struct pl_roster roster;
    uint32_t count = 0;

    pl_neighbours_look(state, &roster);
    if (pl_groups_are_several(&roster)) {
        for (const struct pl_roster_node *node = roster.each; node < roster.each + roster.count; node++)
            count += node->connected && pl_groups_held_by(&roster, node).copies > 0;
        return count;
    }
    count = !roster.standing.whole && roster.standing.replica != 0;
    for (const struct pl_roster_node *node = roster.each + 1; node < roster.each + roster.count; node++)
        count += node->status_ms != 0 && !node->status.whole && pl_roster_holds_replica(&roster, node);
    return count;
}

static int run_command(void *state, const struct pl_node_command *command, struct pl_buf *answer,
                       struct pl_reason *why)
{
    return pl_command_run(state, command, answer, why);
}

static int compare(void *state, struct pl_replica_comparison *comparison)
{
    return pl_compare_step(state, comparison);
}

/* Nodes that do not vote can never store modules themselves. */
static uint16_t find_reload_target(void *state)
{
    struct pl_roster roster;
    uint16_t target = 0;

    pl_neighbours_look(state, &roster);
    if (pl_roster_votes(&roster, roster.each))
        return 0;
    for (const struct pl_roster_node *node = roster.each + 1; node < roster.each + roster.count; node++) {
        if (!pl_roster_votes(&roster, node) || !pl_health_is_heard(&roster, node) || !node->status.whole)
            continue;
        if (!node->status.lacks_modules)
            return 0;
        if (target == 0 || !(node->status.full || node->status.damaged))
            target = node->node;
    }
    return target;
}

static bool allows_vote(void *state, uint16_t group, struct pl_log_end end)
{
    struct pl_neighbours *neighbours = state;
    bool allows;

    if (!atomic_load(&neighbours->is_guarded))
        return true;
    pthread_mutex_lock(&neighbours->lock);
    allows = pl_vote_guard_allows(&neighbours->guard, group, end);
    pthread_mutex_unlock(&neighbours->lock);
    return allows;
}

/* ---- features --------------------------------------------------------------------------------------- */

static bool all_support(void *state, pl_feature_set features)
{
    struct pl_neighbours *neighbours = state;
    struct pl_peer_status links[PL_PEERS_MAX];
    uint32_t count = neighbours->peers == NULL ? 0 : pl_peers_list(neighbours->peers, links);

    for (const struct pl_peer_status *link = links; link < links + count; link++)
        if (link->connected && pl_gate_find_unsupported(&link->hello, features) != NULL)
            return false;
    return true;
}

/* A member that is down blocks the feature too, because it may come back with an older release. */
int pl_neighbours_check_features(struct pl_neighbours *neighbours, struct pl_peers *peers,
                                 const struct pl_members *members, pl_feature_set features,
                                 struct pl_reason *why)
{
    struct pl_peer_status links[PL_PEERS_MAX];
    uint32_t count = pl_peers_list(peers, links);
    struct pl_roster roster;

    for (const struct pl_peer_status *link = links; link < links + count; link++) {
        const char *word = pl_gate_find_unsupported(&link->hello, features);

        if (link->connected && word != NULL)
            return pl_reason_set(why, PL_EINVALID,
                                 "the feature %s cannot be enabled while node %s runs an older release: "
                                 "upgrade all nodes first",
                                 word, link->hello.name);
    }
    pthread_mutex_lock(&neighbours->lock);
    roster = neighbours->roster;
    pthread_mutex_unlock(&neighbours->lock);
    if (!pl_roster_is_ring(&roster) && (features & PL_FEATURE_NEWEST) != 0)
        return pl_reason_set(why, PL_EINVALID,
                             "this cluster must become a ring first, which cannot be undone: give each node "
                             "its --zone, and run perilune ring on");
    if (!pl_roster_is_ring(&roster))
        pl_roster_set_standing(&roster, &(struct pl_node_standing){ .members = *members });
    for (const struct pl_roster_node *node = roster.each + 1; node < roster.each + roster.count; node++)
        if (pl_roster_is_member(&roster, node) && !has_link(links, count, node->node))
            return pl_reason_set(why, PL_EINVALID,
                                 "the feature %s cannot be enabled while node %s is missing: "
                                 "start, replace or remove that node first",
                                 pl_feature_word(features), node->name);
    return 0;
}

bool pl_neighbours_have_runs(struct pl_neighbours *neighbours)
{
    bool have_runs = false;

    pthread_mutex_lock(&neighbours->lock);
    for (uint32_t i = 0; i < neighbours->roster.count; i++)
        have_runs = have_runs || neighbours->roster.each[i].status.has_runs;
    pthread_mutex_unlock(&neighbours->lock);
    return have_runs;
}

/* ---- beginning and ending --------------------------------------------------------------------------- */

void pl_neighbours_init(struct pl_neighbours *neighbours, const struct pl_cluster_options *options,
                        struct pl_node_cluster *member)
{
    struct pl_random random = pl_random_system();

    neighbours->options = options;
    neighbours->said_verdict = PL_CLOCK_RIGHT;
    pl_reason_set(&neighbours->readiness.why_not, 0, "the server is starting");
    pthread_mutex_init(&neighbours->lock, NULL);
    pl_digest_service_init(&neighbours->digests);
    pl_disk_watch_init(&neighbours->disk_watch);
    pl_gossip_init(&neighbours->gossip, options->logger);
    pl_clocks_init(&neighbours->clocks, pl_clock_system());
    member->clock = pl_clocks_corrected(&neighbours->clocks);
    member->run = neighbours->roster.each[0].run = pl_random_next(&random);
    member->is_admitted = &neighbours->is_admitted;
    member->vote_check = (struct pl_vote_check){ .allows = allows_vote, .state = neighbours };
    member->slack_ms = &neighbours->slack_ms;
    member->any_node_may_stop = &neighbours->any_node_may_stop;
    member->roster = (struct pl_node_roster){ .nodes = show_nodes,
                                              .ring = show_ring,
                                              .copies = count_copies,
                                              .command = run_command,
                                              .compare = compare,
                                              .find_reload_target = find_reload_target,
                                              .all_support = all_support,
                                              .state = neighbours };
}

void pl_neighbours_deinit(struct pl_neighbours *neighbours)
{
    pthread_mutex_destroy(&neighbours->lock);
    pl_digest_service_deinit(&neighbours->digests);
    pl_disk_watch_deinit(&neighbours->disk_watch);
    pl_gossip_deinit(&neighbours->gossip);
    pl_module_watch_close(&neighbours->module_watch);
    pl_buf_deinit(&neighbours->kept);
    pl_buf_deinit(&neighbours->pace.said);
}

static void note_hello(struct pl_roster_node *node, const struct pl_hello *hello)
{
    node->node = hello->node;
    node->connected = true;
    node->named = hello->named;
    node->run = hello->run;
    node->start_entry = hello->start_entry;
    memcpy(node->directory, hello->directory, sizeof node->directory);
    pl_text_fill(node->name, sizeof node->name, hello->name);
    pl_text_fill(node->zone, sizeof node->zone, hello->zone);
    pl_text_fill(node->release, sizeof node->release, hello->release);
    pl_text_fill(node->address, sizeof node->address, hello->peer_address);
    pl_text_fill(node->clients, sizeof node->clients, hello->address);
}

static void format_if_given(const struct pl_address *address, char text[PL_ADDRESS_TEXT_MAX])
{
    if (address->host[0] != '\0')
        pl_address_format(address, text);
}

int pl_neighbours_open(struct pl_neighbours *neighbours, struct pl_node *node, struct pl_hello *self,
                       struct pl_reason *why)
{
    const struct pl_cluster_settings *settings = &neighbours->options->settings;
    struct pl_roster *roster = &neighbours->roster;
    struct pl_ring ring;
    int rc = pl_node_neighbours(node, &neighbours->kept, why);

    if (rc == 0)
        rc = pl_module_watch_open(&neighbours->module_watch, neighbours->options);
    if (rc != 0)
        return rc;
    neighbours->node = node;
    pl_node_ring_metadata(node, &ring);
    if (ring.version != 0)
        pl_role_hear(pl_node_role(node), &(struct pl_role_news){ 0 });
    self->ring_version = ring.version;
    roster->standing = pl_node_standing(node);
    self->run = roster->each[0].run;
    self->start_entry = roster->standing.last_entry;
    format_if_given(&settings->advertise, self->address);
    note_hello(&roster->each[roster->count++], self);
    roster->each[0].status_ms = UINT64_MAX; /* always the newest */
    roster->voters_wanted = settings->voters == 0 ? 1 : 3;
    roster->partitions = self->partitions;
    roster->replace_after_ms = settings->replace_after_ms;
    roster->balance_window_ms = settings->balance_window_ms;
    roster->balance_min_writes = settings->balance_min_writes;
    roster->each[0].replica = self->node;
    pl_board_follow(&roster->board, &ring, now_ms(neighbours));
    pl_roster_parse(roster, pl_buf_view(&neighbours->kept));
    neighbours->module_watch.run_hash = roster->run_files_hash;
    pl_rejoin_warn_of_retained(neighbours->options->engine.path, neighbours->options->logger);
    pl_roster_set_ring(roster, &ring);
    atomic_store(&neighbours->is_admitted, roster->count == 1 && roster->exclusion == PL_NOT_EXCLUDED &&
                                               neighbours->admission.listen_ms == 0);
    roster->own.groups = (uint8_t)pl_cluster_count_groups(settings);
    roster->own.has_set_groups = settings->groups != NULL;
    return pl_roster_explain_exclusion(roster, why);
}

void pl_neighbours_dial(struct pl_neighbours *neighbours, struct pl_peers *peers)
{
    struct pl_address at = *pl_peers_address(peers);
    struct pl_roster roster;

    neighbours->peers = peers;
    pl_disk_watch_start(&neighbours->disk_watch, neighbours->options->engine.path);
    neighbours->said_ms = now_ms(neighbours); /* at first nobody is connected, and that is no news */
    pthread_mutex_lock(&neighbours->lock);
    if (neighbours->roster.each[0].address[0] == '\0')
        pl_address_format(&at, neighbours->roster.each[0].address);
    roster = neighbours->roster;
    pthread_mutex_unlock(&neighbours->lock);
    for (uint32_t i = 1; i < roster.count; i++)
        if (pl_address_parse(roster.each[i].address, &at, NULL) == 0)
            (void)pl_peers_dial(peers, &at);
}

void pl_neighbours_print(struct pl_neighbours *neighbours, FILE *out)
{
    struct pl_roster roster;
    bool is_copying;

    pl_neighbours_look(neighbours, &roster);
    is_copying = roster.standing.replica != 0 && !roster.standing.whole;
    if (roster.standing.replica == 0 && pl_ring_count_held(&roster.ring, roster.each[0].node) == 0)
        fprintf(out, "holds no replica%s", roster.count > 1 ? "; " : "");
    else if (is_copying && roster.standing.copying.percent == 0) /* in a ring it may never get this replica */
        fprintf(out, "joins its cluster%s", roster.count > 1 ? "; " : "");
    else if (is_copying)
        fprintf(out, "copies the state of its cluster: %u %%%s", roster.standing.copying.percent,
                roster.count > 1 ? "; " : "");
    else if (roster.count == 1)
        fprintf(out, "join with: perilune serve --join %s --peer HOST:PORT%s", roster.each[0].address,
                neighbours->options->settings.cluster_secret != NULL ? " --cluster-secret FILE" : "");
    /* A replacement does not look for the member whose name it has taken. */
    for (uint32_t i = 1, shown = 0; i < roster.count && i <= NAMES_SHOWN_MAX; i++)
        if (strcmp(roster.each[i].name, roster.each[0].name) != 0)
            fprintf(out, "%s %s", shown++ == 0 ? "looks for" : ",", roster.each[i].name);
    if (roster.count > 1 + NAMES_SHOWN_MAX)
        fprintf(out, " and %u more", roster.count - 1 - NAMES_SHOWN_MAX);
}

/* Written only when it has changed. A failure is no loss now, and is tried again. */
static void keep(struct pl_neighbours *neighbours, const struct pl_roster *roster)
{
    struct pl_buf text = { 0 };

    pl_roster_print(roster, &text);
    if (pl_buf_status(&text) != 0 ||
        (!pl_bytes_equal(pl_buf_view(&text), pl_buf_view(&neighbours->kept)) &&
         pl_node_keep_neighbours(neighbours->node, pl_buf_view(&text), NULL) != 0)) {
        pl_buf_deinit(&text);
        return;
    }
    pl_buf_deinit(&neighbours->kept);
    neighbours->kept = text;
    neighbours->kept_ms = now_ms(neighbours);
    neighbours->must_keep = false;
}

/* A link may come and go between two ticks. A node that has just joined has no other way back to its cluster. */
static void note_missing_addresses(struct pl_roster *roster, const struct pl_peer_status *links,
                                   uint32_t count)
{
    for (struct pl_roster_node *node = roster->each + 1; node < roster->each + roster->count; node++)
        for (const struct pl_peer_status *link = links; link < links + count; link++)
            if (node->address[0] == '\0' && link->hello.node == node->node)
                format_if_given(&link->address, node->address);
}

static void take_testimonies(struct pl_neighbours *neighbours)
{
    struct pl_testimony testimonies[PL_RING_HELD_MAX];
    uint32_t count = pl_node_testimonies(neighbours->node, testimonies);

    pthread_mutex_lock(&neighbours->lock);
    for (uint32_t i = 0; i < count; i++)
        pl_roster_take_testimony(&neighbours->roster, &testimonies[i]);
    if (atomic_load(&neighbours->is_guarded))
        atomic_store(&neighbours->is_guarded,
                     pl_vote_guard_track(&neighbours->guard, &neighbours->roster, testimonies, count));
    pthread_mutex_unlock(&neighbours->lock);
}

void pl_neighbours_close(struct pl_neighbours *neighbours)
{
    struct pl_peer_status links[PL_PEERS_MAX];
    struct pl_roster roster;

    pl_digest_service_stop(&neighbours->digests);
    take_testimonies(neighbours);
    pl_neighbours_look(neighbours, &roster);
    if (neighbours->peers != NULL)
        note_missing_addresses(&roster, links, pl_peers_list(neighbours->peers, links));
    keep(neighbours, &roster);
}

/* ---- what others say -------------------------------------------------------------------------------- */

/* Under the lock. True if the news should not wait for the next regular tick. */
static bool hear_reports(struct pl_neighbours *neighbours, struct pl_roster_node *from,
                         struct pl_bytes reports)
{
    struct pl_roster *roster = &neighbours->roster;
    enum pl_board_news urgent = roster->standing.leads ? PL_BOARD_FOR_PLANNER : PL_BOARD_FOR_ALL;
    struct pl_fields in = { .rest = reports };
    bool has_news = false;

    from->is_forgetful = false;
    while (in.rest.len > 0) {
        struct pl_replica_report report;

        pl_replica_report_decode(&in, &report);
        if (in.failed)
            break;
        if (!pl_roster_accept_report(roster, from, &report))
            return true;
        if (pl_board_hear(&roster->board, from->node, &report, now_ms(neighbours)) >= urgent)
            has_news = true;
    }
    return has_news;
}

bool pl_neighbours_hear(struct pl_neighbours *neighbours, uint16_t from, struct pl_bytes payload)
{
    struct pl_roster_node *node;
    struct pl_status status;
    struct pl_marks marks;
    struct pl_bytes reports;
    bool has_news = false;

    if (!pl_status_decode(payload, &status, &marks, &reports)) {
        pl_log(neighbours->options->logger, PL_LOG_WARN, "left out a message",
               "the status of node %u cannot be read", from);
        return false;
    }
    pthread_mutex_lock(&neighbours->lock);
    node = pl_roster_find_or_add(&neighbours->roster, from);
    if (node != NULL) {
        has_news =
            hear_reports(neighbours, node, reports) || status.ring.lead_term != node->status.ring.lead_term;
        /* A node that has just started waits for this one's status. */
        has_news = has_news || node->is_new_link;
        node->is_new_link = false;
        node->status = status;
        node->status_ms = now_ms(neighbours);
        pl_clocks_note(&neighbours->clocks, node, status.wall_ms);
        /* Without the metadata, replica ids would be taken for nodes. */
        if (status.ring.version == 0 || pl_roster_is_ring(&neighbours->roster))
            pl_roster_raise_marks(&neighbours->roster, &marks);
    }
    pthread_mutex_unlock(&neighbours->lock);
    return has_news;
}

bool pl_neighbours_hear_roll_call(struct pl_neighbours *neighbours, uint16_t from, struct pl_bytes payload)
{
    struct pl_roster_node *node;
    bool has_news = false;

    pthread_mutex_lock(&neighbours->lock);
    node = pl_roster_find_or_add(&neighbours->roster, from);
    if (node != NULL) {
        uint64_t answered_ms = node->answered_ms;

        pl_module_watch_hear(node, payload, now_ms(neighbours));
        has_news =
            pl_roll_call_hear(&neighbours->roster, &neighbours->guard, node, payload, now_ms(neighbours)) ||
            (node->answered_ms != answered_ms && !atomic_load(&neighbours->is_admitted));
    }
    pthread_mutex_unlock(&neighbours->lock);
    return has_news;
}

/* ---- the tick: what has changed, under the lock ----------------------------------------------------- */

static void note_link(struct pl_neighbours *neighbours, const struct pl_peer_status *link)
{
    struct pl_roster_node *node = pl_roster_find_or_add(&neighbours->roster, link->hello.node);

    if (node == NULL)
        return;
    if (node->run != link->hello.run) {
        neighbours->must_keep = true;
        node->links = (struct pl_link_test){ 0 }; /* it may have another clock and another release now */
        node->files = (struct pl_module_files){ 0 };
    }
    note_hello(node, &link->hello);
    format_if_given(&link->address, node->address);
    pl_peer_client_address(link, node->clients);
}

static void note_links(struct pl_neighbours *neighbours, const struct pl_peer_status *links, uint32_t count)
{
    struct pl_roster *roster = &neighbours->roster;

    for (uint32_t i = 1; i < roster->count; i++)
        roster->each[i].connected = false;
    for (uint32_t i = 0; i < count; i++)
        if (links[i].connected)
            note_link(neighbours, &links[i]);
        else
            pl_gate_note_refusal(roster, &links[i].trouble);
    note_missing_addresses(roster, links, count);
    for (struct pl_roster_node *node = roster->each + 1; node < roster->each + roster->count; node++)
        if (!node->connected && node->status_ms != 0) {
            node->status = (struct pl_status){ 0 };
            node->status_ms = 0;
            neighbours->must_keep = true;
        }
}

static void note_own(struct pl_neighbours *neighbours, const struct pl_replica_report *reports,
                     uint32_t count)
{
    struct pl_roster *roster = &neighbours->roster;

    roster->board_ms = now_ms(neighbours);
    roster->own.catalog_version = pl_node_catalog_version(neighbours->node);
    roster->own.cannot_place = pl_node_cannot_place(neighbours->node) || neighbours->gossip.lacks_ring;
    roster->own.leads_busy_group = count > 0 && pl_node_leads_busy_group(neighbours->node);
    for (uint32_t i = 0; i < count; i++)
        pl_board_hear(&roster->board, roster->each[0].node, &reports[i], now_ms(neighbours));
}

/* ---- the tick: what follows from it ----------------------------------------------------------------- */

static void describe_role(struct pl_neighbours *neighbours, struct pl_ring_status *status)
{
    struct pl_leader leader = pl_role_leader(pl_node_role(neighbours->node));

    status->lead_term = leader.node == pl_node_facts(neighbours->node)->node ? leader.term : 0;
    status->tables_digest = status->has_replica ? 0 : pl_gossip_tables_digest(neighbours->node);
}

/* What finds no memory is said with the next tick. True if it was for all nodes. */
static bool send_status(struct pl_neighbours *neighbours, const struct pl_roster *roster,
                        const struct pl_replica_report *reports, uint32_t report_count)
{
    struct pl_status status = roster->each[0].status;
    struct pl_buf payload = { 0 };
    struct pl_marks marks;
    size_t reports_at;
    bool is_for_all;

    status.wall_ms = pl_clock_wall_ms(&neighbours->clocks.machine);
    pl_health_describe(roster, &status);
    if (pl_roster_is_ring(roster))
        describe_role(neighbours, &status.ring);
    status.ring.misses_partner = pl_groups_misses_partner(roster);
    pl_roster_marks(roster, &marks);
    pl_status_encode(&status, &marks, &payload);
    reports_at = payload.len;
    for (uint32_t i = 0; i < report_count; i++)
        pl_replica_report_encode(&reports[i], &payload);
    is_for_all = pl_buf_status(&payload) == 0 &&
                 pl_status_pace_is_for_all(&neighbours->pace, roster, status,
                                           pl_bytes(payload.data + reports_at, payload.len - reports_at),
                                           pl_node_get_instance(neighbours->node));
    for (uint32_t i = 1; i < roster->count && pl_buf_status(&payload) == 0; i++)
        if (roster->each[i].connected && (is_for_all || pl_status_pace_is_near(roster, &roster->each[i])))
            (void)pl_peers_post(neighbours->peers, roster->each[i].node, PL_FRAME_STATUS, 0,
                                pl_buf_view(&payload));
    pl_buf_deinit(&payload);
    if (is_for_all)
        pl_roll_call_tell_losses(roster, neighbours->peers);
    return is_for_all;
}

/* Without the ring, other nodes may run a release that does not know this frame. */
static void send_charges(struct pl_neighbours *neighbours, const struct pl_roster *roster)
{
    struct pl_buf payload = { 0 };

    pl_node_report_charges(neighbours->node, &payload);
    if (pl_roster_is_ring(roster) && payload.len > 0 && pl_buf_status(&payload) == 0)
        for (uint32_t i = 1; i < roster->count; i++)
            if (roster->each[i].connected)
                (void)pl_peers_post(neighbours->peers, roster->each[i].node, PL_FRAME_CHARGES, 0,
                                    pl_buf_view(&payload));
    pl_buf_deinit(&payload);
}

static void let_members_grow(struct pl_neighbours *neighbours, const struct pl_roster *roster)
{
    struct pl_connected_node connected[PL_PEERS_MAX];
    uint32_t count = 0;

    for (const struct pl_roster_node *node = roster->each + 1; node < roster->each + roster->count; node++) {
        uint16_t namesake = pl_roster_namesake(roster, node);

        if (node->connected && pl_roster_is_welcome(roster, node))
            connected[count++] = (struct pl_connected_node){ .node = node->node, .in_place_of = namesake };
    }
    pl_node_heed_others(neighbours->node, connected, count, pl_roster_voters_agreed(roster));
}

static void show_missing(struct pl_neighbours *neighbours, const struct pl_roster *roster)
{
    struct pl_buf missing = { 0 };

    pl_report_missing(roster, &missing);
    if (pl_buf_status(&missing) == 0)
        pl_node_show_missing(neighbours->node, &missing);
    pl_buf_deinit(&missing);
}

static void log_part(struct pl_neighbours *neighbours, const struct pl_roster *roster)
{
    struct pl_buf sentence = { 0 };

    if (now_ms(neighbours) - neighbours->said_ms < PROGRESS_MS)
        return;
    pl_report_part(roster, &sentence);
    pl_buf_append_byte(&sentence, '\0');
    if (pl_buf_status(&sentence) == 0 && strcmp(sentence.data, neighbours->said) != 0) {
        pl_log(neighbours->options->logger, PL_LOG_INFO, "this node's part in its cluster", "%s",
               sentence.data);
        pl_text_fill(neighbours->said, sizeof neighbours->said, sentence.data);
        neighbours->said_ms = now_ms(neighbours);
    }
    pl_buf_deinit(&sentence);
}

static void log_clock(struct pl_neighbours *neighbours, const struct pl_roster *roster,
                      enum pl_clock_verdict verdict)
{
    static const char rest[] =
        "while this node leads, nothing expires, no stream is trimmed, and no token is forgotten";
    const struct pl_logger *logger = neighbours->options->logger;
    double ahead_s =
        (double)(roster->each[0].clock_offset_ms - atomic_load(&neighbours->clocks.agreed_offset_ms)) / 1000;

    if (verdict == PL_CLOCK_UNCOMPARED || verdict == neighbours->said_verdict)
        return;
    neighbours->said_verdict = verdict;
    if (verdict == PL_CLOCK_RIGHT)
        pl_log(logger, PL_LOG_INFO, "the clocks agree again", "%s", "");
    else if (verdict == PL_CLOCK_WRONG)
        pl_log(logger, PL_LOG_WARN, "the clocks differ",
               "this machine's is off by %+.0f s: set it. Until then, %s", ahead_s, rest);
    else
        pl_log(logger, PL_LOG_WARN, "the clocks differ",
               "no time has a majority: NODES shows them. Until they are set, %s", rest);
}

/* ---- the tick: the ring ------------------------------------------------------------------------------- */

static void take_ring(struct pl_neighbours *neighbours)
{
    uint64_t old_version = neighbours->roster.ring.version;
    uint32_t node_count = neighbours->roster.ring.node_count;
    struct pl_ring ring;
    /* Only this thread changes the version. */
    int rc = pl_gossip_take(&neighbours->gossip, neighbours->node, neighbours->roster.ring.version, &ring);

    if (rc == 0)
        return;
    pthread_mutex_lock(&neighbours->lock);
    if (rc == 1) {
        pl_roster_set_ring(&neighbours->roster, &ring);
        pl_board_follow(&neighbours->roster.board, &ring, now_ms(neighbours));
    } else {
        neighbours->roster.exclusion = PL_EXCLUDED_REMOVED;
    }
    pthread_mutex_unlock(&neighbours->lock);
    /* Most versions only move partitions, and the file has nothing about those. */
    neighbours->must_keep = neighbours->must_keep || rc != 1 || ring.node_count != node_count;
    for (uint32_t i = 0; rc == 1 && i < ring.group_count; i++)
        neighbours->must_keep = neighbours->must_keep || ring.groups[i].version > old_version;
}

/* Leaders also ask the planner. */
static void visit_ring(struct pl_neighbours *neighbours, const struct pl_roster *roster, bool founds)
{
    struct pl_ring_request request;
    bool asks = founds || pl_roster_is_ring(roster);

    if (asks) {
        request.kind = founds ? PL_RING_FOUND : PL_RING_NEXT_STEP;
        request.ring = roster->ring;
        pl_ring_view_plan(roster, &request.view);
    }
    pl_node_visit_ring(neighbours->node, roster->ring.version, asks ? &request : NULL);
}

static bool has_connected(const struct pl_neighbours *neighbours, const struct pl_roster *roster)
{
    return roster->now_ms - neighbours->clocks.began_ms >= CONNECTING_MS;
}

static void route_to_groups(struct pl_neighbours *neighbours, const struct pl_roster *roster)
{
    for (uint32_t i = 1; i < roster->ring.group_count; i++) {
        struct pl_role *role = pl_node_role_in(neighbours->node, roster->ring.groups[i].id);
        bool is_isolated;
        struct pl_role_news news = pl_ring_view_routes_to(roster, &roster->ring.groups[i], &is_isolated);

        if (role == NULL)
            continue;
        pl_role_hear(role, &news);
        pl_role_set_isolated(role, is_isolated && has_connected(neighbours, roster));
    }
    pl_node_dissolve_roles(neighbours->node, &roster->ring);
}

/* Without the metadata that its log has, a leader does not know where the newer replicas are. */
static void leave_lead_to_informed(struct pl_neighbours *neighbours, const struct pl_roster *roster)
{
    for (const struct pl_roster_node *node = roster->each + 1; node < roster->each + roster->count; node++)
        if (node->status.ring.version > roster->ring.version && pl_health_is_heard(roster, node) &&
            pl_roster_why_not_leader(roster, node) == NULL) {
            pl_node_give_lead(neighbours->node, node->node);
            return;
        }
}

static void run_ring(struct pl_neighbours *neighbours, const struct pl_roster *roster)
{
    struct pl_role_news news = pl_ring_view_routes(roster);
    struct pl_role *role = pl_node_role(neighbours->node);

    pl_role_hear(role, &news);
    pl_role_set_isolated(role, news.leader.node == 0 && pl_ring_view_is_isolated(roster) &&
                                   has_connected(neighbours, roster));
    route_to_groups(neighbours, roster);
    pl_node_follow_ring(neighbours->node);
    pl_gossip_spread(&neighbours->gossip, neighbours->node, neighbours->peers, roster);
    visit_ring(neighbours, roster, false);
}

/* The first step of `ring on`: one member after the other keeps older releases out. A failure is tried again. */
static void prepare_with_others(struct pl_neighbours *neighbours, const struct pl_roster *roster)
{
    for (const struct pl_roster_node *node = roster->each + 1; node < roster->each + roster->count; node++)
        if (node->status.has_ring && pl_roster_is_member(roster, node))
            (void)pl_node_prepare_ring(neighbours->node, NULL);
}

static void run_without_ring(struct pl_neighbours *neighbours, const struct pl_roster *roster)
{
    const struct pl_members *members = &roster->standing.members;
    bool is_prepared = roster->each[0].status.has_ring;
    bool founds = is_prepared && members->voter_count + members->learner_count == 1;

    if (is_prepared)
        visit_ring(neighbours, roster, founds);
    else
        prepare_with_others(neighbours, roster);
    if (!founds)
        let_members_grow(neighbours, roster);
    if (is_prepared || !roster->standing.whole || neighbours->told_ring_off)
        return;
    neighbours->told_ring_off = true;
    pl_log(neighbours->options->logger, PL_LOG_WARN, "the ring is off", "%s",
           "this cluster is from an older release: give each node its --zone, and run perilune ring on");
}

static void track_instance(struct pl_neighbours *neighbours, struct pl_roster *roster)
{
    struct pl_lineage lineage;

    if (roster->standing.leads || (pl_gate_is_only_member(roster) && atomic_load(&neighbours->is_admitted)))
        pl_node_begin_instance(neighbours->node, roster->lineage);
    lineage = pl_node_lineage(neighbours->node);
    if (lineage.directory == 0 || memcmp(&lineage, &roster->lineage, sizeof lineage) == 0)
        return;
    pthread_mutex_lock(&neighbours->lock);
    roster->lineage = neighbours->roster.lineage = lineage;
    pthread_mutex_unlock(&neighbours->lock);
    neighbours->must_keep = true;
}

/* After a restart, files that a RELOAD has superseded must not look new. */
static void track_modules(struct pl_neighbours *neighbours, struct pl_roster *roster)
{
    struct pl_module_watch *watch = &neighbours->module_watch;

    pl_module_watch_tick(watch, neighbours->options, roster, neighbours->node, neighbours->peers);
    if (watch->run_hash == roster->run_files_hash)
        return;
    pthread_mutex_lock(&neighbours->lock);
    roster->run_files_hash = neighbours->roster.run_files_hash = watch->run_hash;
    pthread_mutex_unlock(&neighbours->lock);
    neighbours->must_keep = true;
}

/* The next tick reports an exclusion. */
static void end_admission(struct pl_neighbours *neighbours)
{
    struct pl_testimony own[PL_RING_HELD_MAX];
    uint32_t count = pl_node_testimonies(neighbours->node, own);

    pthread_mutex_lock(&neighbours->lock);
    if (pl_vote_guard_finds_old_copy(&neighbours->guard, own, count)) {
        neighbours->roster.exclusion = PL_EXCLUDED_FORGETFUL;
    } else {
        atomic_store(&neighbours->is_guarded,
                     pl_vote_guard_track(&neighbours->guard, &neighbours->roster, own, count));
        atomic_store(&neighbours->is_admitted, true);
    }
    pthread_mutex_unlock(&neighbours->lock);
}

int pl_neighbours_tick(struct pl_neighbours *neighbours, struct pl_reason *why)
{
    struct pl_peer_status links[PL_PEERS_MAX];
    uint32_t count = pl_peers_list(neighbours->peers, links);
    struct pl_node_standing standing;
    enum pl_clock_verdict verdict;
    struct pl_replica_report reports[PL_RING_HELD_MAX];
    uint32_t report_count;
    struct pl_roster roster;
    int rc;

    atomic_store(&neighbours->slack_ms, pl_peers_slack_ms(neighbours->peers));
    take_ring(neighbours);
    take_testimonies(neighbours);
    standing = pl_node_standing(neighbours->node);
    report_count = pl_roster_is_ring(&neighbours->roster) ? pl_node_reports(neighbours->node, reports) : 0;
    pthread_mutex_lock(&neighbours->lock);
    note_own(neighbours, reports, report_count);
    note_links(neighbours, links, count);
    pl_roster_set_standing(&neighbours->roster, &standing);
    pl_gate_check_number(&neighbours->roster, links, count);
    pl_health_track(&neighbours->roster, now_ms(neighbours));
    neighbours->roster.link_slack_ms = HANDSHAKE_TRIPS * atomic_load(&neighbours->slack_ms);
    pl_reach_track(&neighbours->roster);
    if (pl_disk_watch_hangs(&neighbours->disk_watch))
        neighbours->roster.each[0].hang_ms = neighbours->roster.now_ms;
    verdict = pl_clocks_report(&neighbours->clocks, &neighbours->roster, pl_node_trust(neighbours->node));
    pl_readiness_update(&neighbours->readiness, &neighbours->roster, atomic_load(&neighbours->is_admitted));
    roster = neighbours->roster;
    pl_roll_call_clear(&neighbours->roster);
    pthread_mutex_unlock(&neighbours->lock);

    track_instance(neighbours, &roster);
    pl_clock_call_ask(neighbours, &roster, send_status(neighbours, &roster, reports, report_count));
    pl_roll_call_answer(&roster, neighbours->peers, neighbours->node);
    if (!atomic_load(&neighbours->is_admitted)) {
        if (pl_roll_call_admit(&neighbours->admission, &roster, reports, report_count, links, count))
            end_admission(neighbours);
        else
            pl_roll_call_ask(&roster, neighbours->peers, PL_ROLL_CALL_QUESTION,
                             neighbours->admission.reported_ms);
    }
    pl_reach_dial(&roster, neighbours->peers);
    send_charges(neighbours, &roster);
    track_modules(neighbours, &roster);
    neighbours->was_confirmed = neighbours->was_confirmed || pl_rejoin_is_confirmed(&roster);
    if (pl_roster_is_ring(&roster))
        run_ring(neighbours, &roster);
    else
        run_without_ring(neighbours, &roster);
    if (neighbours->gossip.lacks_ring && roster.standing.leads)
        leave_lead_to_informed(neighbours, &roster);
    pl_gate_drop_excluded(neighbours, &roster, links, count);
    atomic_store(&neighbours->any_node_may_stop, pl_groups_check_all(&roster, NULL) == 0);
    show_missing(neighbours, &roster);
    log_part(neighbours, &roster);
    log_clock(neighbours, &roster, verdict);
    if (neighbours->must_keep || now_ms(neighbours) - neighbours->kept_ms >= KEEP_MS)
        keep(neighbours, &roster);
    rc = pl_roster_explain_exclusion(&roster, why);
    if (rc == 0)
        rc = pl_gate_check_name(neighbours, &roster, links, count, why);
    return rc != 0 ? rc : pl_gate_check_join(neighbours, &roster, links, count, why);
}
