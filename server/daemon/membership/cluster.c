/* SPDX-License-Identifier: MIT */
#include "daemon/membership/cluster.h"

#include "base/machine.h"
#include "base/text.h"
#include "daemon/membership/clock_call.h"
#include "daemon/membership/discovery.h"
#include "daemon/membership/gate.h"
#include "daemon/membership/reach.h"
#include "daemon/membership/waiting.h"

#include <stdlib.h>
#include <sys/utsname.h>
#include <xxhash.h>

enum { GROUPS_MAX = 16, CORES_FOR_A_GROUP = 8 };
enum { QUIET_WAIT_MS = 5000 };     /* a shorter wait for the voters is not reported */
enum { JOIN_WAIT_MS = 5000 };      /* for an address of --join that neither answers nor refuses */
enum { ADMISSION_WAIT_MS = 1000 }; /* then a silent node delays only the vote, and no longer the start */

struct pl_cluster {
    struct pl_cluster_options options;
    struct pl_secrets secrets;
    uint64_t secrets_hash; /* shows a change of the file after `secrets` are wiped */
    struct pl_address listen;
    struct pl_node_cluster member;
    struct pl_discovery discovery; /* zeroes unless the directory was empty */
    char name[PL_DATADIR_NAME_MAX];

    struct pl_node *node; /* set before there are links */
    _Atomic(struct pl_peers *) peers;
    struct pl_neighbours neighbours;
    pthread_mutex_t wake_lock; /* of `options.wake` */

    /* A node without keys refuses those that have some only until it knows a leader, so that keys can be introduced node by node. */
    atomic_bool refuses_keys;
    struct pl_reason keys_refusal; /* under the lock of `neighbours`; empty: there was none */
};

/* Nodes without a replica learn of a leader only from its status, and their requests wait for that. */
static void tick_soon(struct pl_cluster *cluster)
{
    pthread_mutex_lock(&cluster->wake_lock);
    if (cluster->options.wake != NULL)
        cluster->options.wake(cluster->options.state);
    pthread_mutex_unlock(&cluster->wake_lock);
}

void pl_cluster_stop_waking(struct pl_cluster *cluster)
{
    if (cluster == NULL)
        return;
    pthread_mutex_lock(&cluster->wake_lock);
    cluster->options.wake = NULL;
    pthread_mutex_unlock(&cluster->wake_lock);
}

/* ---- what the engine asks for ----------------------------------------------------------------------- */

static struct pl_peers *peers_of(void *state)
{
    return atomic_load(&((struct pl_cluster *)state)->peers);
}

static void send_messages(void *state, struct pl_group_message *first)
{
    struct pl_peers *peers = peers_of(state);

    if (peers != NULL)
        pl_peers_send(peers, first);
    for (struct pl_group_message *next; peers == NULL && first != NULL; first = next) {
        next = first->next;
        pl_group_message_free(first);
    }
}

static void take_back(void *state, struct pl_group_message *message)
{
    pl_peers_take_back(peers_of(state), message);
}

static void beat(void *state, uint16_t member, uint64_t lead_term)
{
    struct pl_peers *peers = peers_of(state);

    if (peers != NULL)
        pl_peers_beat(peers, member, lead_term);
}

static void announce(void *state)
{
    tick_soon(state);
}

static void address(void *state, uint16_t node, struct pl_buf *out)
{
    struct pl_peers *peers = peers_of(state);

    if (peers != NULL)
        pl_peers_client_address(peers, node, out);
}

/* What finds no memory is asked for again. */
static void post(void *state, uint16_t node, enum pl_frame_kind kind, uint16_t group, struct pl_bytes bytes)
{
    struct pl_peers *peers = peers_of(state);

    if (peers != NULL)
        (void)pl_peers_post(peers, node, kind, group, bytes);
}

static void ask_copy(void *state, uint16_t from, uint16_t group, struct pl_bytes request)
{
    post(state, from, PL_FRAME_COPY_REQUEST, group, request);
}

static void send_copy(void *state, uint16_t to, uint16_t group, struct pl_bytes answer)
{
    post(state, to, PL_FRAME_COPY_ANSWER, group, answer);
}

static void send_rpc(void *state, uint16_t to, uint16_t group, struct pl_bytes rpc)
{
    post(state, to, PL_FRAME_GROUP_RPC, group, rpc);
}

static int check_features(void *state, const struct pl_members *members, pl_feature_set features,
                          struct pl_reason *why)
{
    struct pl_cluster *cluster = state;
    struct pl_peers *peers = peers_of(state);

    if (peers != NULL)
        return pl_neighbours_check_features(&cluster->neighbours, peers, members, features, why);
    /* A founder loads its modules before it has links. */
    if (members->voter_count + members->learner_count <= 1)
        return 0;
    return pl_reason_set(why, PL_EINVALID,
                         "the feature %s cannot be enabled before the other nodes are connected",
                         pl_feature_word(features));
}

static bool peer_has_runs(void *state)
{
    struct pl_cluster *cluster = state;

    return peers_of(state) != NULL && pl_neighbours_have_runs(&cluster->neighbours);
}

/* ---- what comes from others ------------------------------------------------------------------------- */

static int admit(void *state, const struct pl_hello *hello, struct pl_reason *why)
{
    struct pl_cluster *cluster = state;

    if (!atomic_load(&cluster->refuses_keys) || pl_gate_refuse_keys(hello, why) == 0)
        return pl_gate_admit(&cluster->neighbours, hello, why);
    pthread_mutex_lock(&cluster->neighbours.lock);
    cluster->keys_refusal = *why;
    pthread_mutex_unlock(&cluster->neighbours.lock);
    tick_soon(cluster);
    return PL_EINVALID;
}

static bool may_share_name(void *state, uint16_t node, uint16_t other)
{
    return pl_gate_may_share_name(&((struct pl_cluster *)state)->neighbours, node, other);
}

static void calling(void *state, const struct pl_address *to, struct pl_hello *hello)
{
    pl_gate_calling(&((struct pl_cluster *)state)->neighbours, to, hello);
}

static void met_foreign(void *state, const struct pl_hello *hello)
{
    pl_gate_met_foreign(&((struct pl_cluster *)state)->neighbours, hello);
}

static void received(void *state, struct pl_group_message *message)
{
    pl_node_receive(((struct pl_cluster *)state)->node, message);
}

static void posted(void *state, uint16_t from, const struct pl_frame *frame)
{
    struct pl_cluster *cluster = state;

    if (frame->kind == PL_FRAME_COPY_REQUEST) {
        pl_node_answer_copy(cluster->node, from, frame->group, frame->payload);
    } else if (frame->kind == PL_FRAME_COPY_ANSWER) {
        pl_node_take_copy(cluster->node, from, frame->group, frame->payload);
    } else if (frame->kind == PL_FRAME_GROUP_RPC) {
        pl_node_receive_rpc(cluster->node, frame->group, frame->payload);
    } else if (frame->kind == PL_FRAME_CHARGES) {
        pl_node_hear_charges(cluster->node, frame->payload);
    } else if (frame->kind == PL_FRAME_ROLL_CALL) {
        if (!pl_clock_call_hear(&cluster->neighbours, from, frame->payload) &&
            !pl_digest_service_hear(&cluster->neighbours.digests, cluster->node, peers_of(cluster), from,
                                    frame->payload) &&
            pl_neighbours_hear_roll_call(&cluster->neighbours, from, frame->payload))
            tick_soon(cluster);
    } else if (frame->kind != PL_FRAME_STATUS) {
        pl_gossip_hear(&cluster->neighbours.gossip, frame->kind, frame->payload);
        tick_soon(cluster);
    } else if (pl_neighbours_hear(&cluster->neighbours, from, frame->payload)) {
        tick_soon(cluster);
    }
}

static void note_reach(struct pl_neighbours *neighbours, uint16_t node,
                       void (*note)(struct pl_roster_node *node, uint64_t now_ms))
{
    pthread_mutex_lock(&neighbours->lock);
    note((struct pl_roster_node *)pl_roster_find(&neighbours->roster, node),
         pl_clocks_now_ms(&neighbours->clocks));
    pthread_mutex_unlock(&neighbours->lock);
}

static void linked(void *state, uint16_t node, uint32_t origin, struct pl_peer_socket socket)
{
    struct pl_cluster *cluster = state;

    if (origin != 0)
        note_reach(&cluster->neighbours, node, pl_reach_note_link);
    if (origin == PL_REACH_ORIGIN || cluster->options.linked == NULL)
        pl_peer_socket_close(socket);
    else
        cluster->options.linked(cluster->options.state, node, origin, socket);
}

/* ---- who this node is ------------------------------------------------------------------------------- */

static bool is_given(const struct pl_address *address)
{
    return address->host[0] != '\0';
}

static bool cannot_be_dialled(const struct pl_address *address)
{
    return is_given(address) &&
           (address->port == 0 || strcmp(address->host, "0.0.0.0") == 0 || strcmp(address->host, "::") == 0);
}

int pl_cluster_count_groups(const struct pl_cluster_settings *settings)
{
    char *end;
    long count = settings->groups == NULL ? (long)pl_machine_core_count() / CORES_FOR_A_GROUP
                                          : strtol(settings->groups, &end, 10);

    if (settings->groups == NULL)
        return count < 1 ? 1 : count > GROUPS_MAX ? GROUPS_MAX : (int)count;
    return end == settings->groups || *end != '\0' || count < 0 || count > GROUPS_MAX ? -1 : (int)count;
}

int pl_cluster_check(const struct pl_cluster_options *options, struct pl_reason *why)
{
    const struct pl_cluster_settings *settings = &options->settings;
    const char *lonely = settings->join.count > 0              ? "join"
                         : settings->bootstrap_expect > 0      ? "bootstrap-expect"
                         : settings->found                     ? "found"
                         : settings->rejoin                    ? "rejoin"
                         : settings->cluster_secret != NULL    ? "cluster-secret"
                         : settings->node_name != NULL         ? "name"
                         : is_given(&settings->advertise)      ? "advertise"
                         : is_given(&settings->advertise_peer) ? "advertise-peer"
                         : settings->zone != NULL              ? "zone"
                         : settings->groups != NULL            ? "groups"
                                                               : NULL;

    if (!is_given(&settings->peer))
        return lonely == NULL ? 0
                              : pl_reason_set(why, PL_ECONFIG,
                                              "%s is for a node of a cluster: say with --peer HOST:PORT "
                                              "where other nodes reach it",
                                              lonely);
    if (settings->rejoin && settings->join.count == 0)
        return pl_reason_set(why, PL_ECONFIG, "rejoin: give the addresses of other nodes with --join");
    if (settings->join.count > 0 && settings->found && settings->bootstrap_expect == 0)
        return pl_reason_set(why, PL_ECONFIG,
                             "a node founds a cluster or joins one: leave out --found or --join");
    if (!settings->ring)
        return pl_reason_set(why, PL_ECONFIG,
                             "ring: every new cluster is a ring, and an older one stays as it is until "
                             "perilune ring on: remove this setting");
    if (settings->bootstrap_expect > 1 && settings->join.count == 0)
        return pl_reason_set(why, PL_ECONFIG,
                             "bootstrap-expect: give the addresses of all nodes with --join");
    if (settings->bootstrap_expect >= 3 && settings->voters == 0)
        return pl_reason_set(why, PL_ECONFIG,
                             "bootstrap-expect: a cluster created this way has three voters: "
                             "leave out --voters 1 or --bootstrap-expect");
    if (settings->bootstrap_expect == 0 && settings->join.count == 1 &&
        pl_address_equal(settings->join.each, &settings->peer))
        return pl_reason_set(why, PL_ECONFIG,
                             "join: expected the address of another node, and this is the node's own");
    if (cannot_be_dialled(&settings->advertise) || cannot_be_dialled(&settings->advertise_peer))
        return pl_reason_set(why, PL_ECONFIG,
                             "%s: others connect to this address, so it needs a host that is no wildcard, "
                             "and a port that is not 0",
                             cannot_be_dialled(&settings->advertise) ? "advertise" : "advertise-peer");
    if (settings->cluster_secret == NULL && is_given(&settings->advertise_peer) &&
        !pl_address_is_loopback(&settings->advertise_peer))
        return pl_reason_set(why, PL_ECONFIG,
                             "advertise-peer: an address beyond this machine needs a --cluster-secret: "
                             "perilune secret makes one");
    if (settings->cluster_secret == NULL && !pl_address_is_loopback(&settings->peer))
        return pl_reason_set(why, PL_ECONFIG,
                             "peer: other machines reach this address, so the nodes need a --cluster-secret: "
                             "perilune secret makes one");
    if (settings->cluster_secret == NULL && options->has_access_keys)
        return pl_reason_set(why, PL_ECONFIG,
                             "access-keys: a key is asked only of clients. Anyone who joins copies all data "
                             "without one, so the nodes need a --cluster-secret: perilune secret makes one");
    if (pl_cluster_count_groups(settings) < 0)
        return pl_reason_set(why, PL_ECONFIG, "groups: expected a number from 0 to %d", GROUPS_MAX);
    if (settings->zone != NULL && strlen(settings->zone) >= PL_HELLO_TEXT_MAX)
        return pl_reason_set(why, PL_ECONFIG, "zone: a name has up to %d bytes", PL_HELLO_TEXT_MAX - 1);
    return pl_shard_check_member_settings(&options->engine, why);
}

/* The last part of the path. */
static void name_after_directory(const char *path, char name[PL_DATADIR_NAME_MAX])
{
    size_t end = strlen(path), begin;

    while (end > 1 && path[end - 1] == '/')
        end--;
    for (begin = end; begin > 0 && path[begin - 1] != '/';)
        begin--;
    snprintf(name, PL_DATADIR_NAME_MAX, "%.*s", (int)(end - begin), path + begin);
}

static struct pl_peers_options peers_options(struct pl_cluster *cluster)
{
    struct pl_peers_options options = {
        .listen = cluster->listen,
        .secrets = cluster->secrets.count > 0 ? &cluster->secrets : NULL,
        .clock = pl_clock_system(),
        .random = pl_random_system(),
        .logger = cluster->options.logger,
        .events = { .received = received,
                    .admit = admit,
                    .may_share_name = may_share_name,
                    .calling = calling,
                    .met_foreign = met_foreign,
                    .posted = posted,
                    .linked = linked,
                    .state = cluster },
    };

    if (is_given(&cluster->options.settings.advertise_peer))
        pl_address_format(&cluster->options.settings.advertise_peer, options.self.peer_address);
    options.self.features = pl_features_supported();
    options.self.keys = cluster->options.has_access_keys ? PL_HELLO_WITH_KEYS : PL_HELLO_WITHOUT_KEYS;
    options.self.expects = (uint8_t)cluster->options.settings.bootstrap_expect;
    options.self.named = cluster->options.settings.node_name != NULL || options.self.expects > 0 ||
                         cluster->options.former != NULL || cluster->discovery.replaces;
    pl_text_fill(options.self.release, sizeof options.self.release, PL_VERSION);
    pl_text_fill(options.self.zone, sizeof options.self.zone, cluster->options.settings.zone);
    return options;
}

/* ---- opening ----------------------------------------------------------------------------------------- */

static void choose_name(struct pl_cluster *cluster)
{
    const struct pl_cluster_options *options = &cluster->options;
    struct utsname host;

    if (options->former != NULL)
        pl_text_fill(cluster->name, sizeof cluster->name, options->former->name);
    else if (options->settings.node_name != NULL)
        pl_text_fill(cluster->name, sizeof cluster->name, options->settings.node_name);
    else if (options->settings.bootstrap_expect > 0 && uname(&host) == 0)
        pl_text_fill(cluster->name, sizeof cluster->name, host.nodename);
    else
        name_after_directory(options->engine.path, cluster->name);
    if (options->former != NULL || options->settings.node_name == NULL)
        cluster->member.name = pl_str(cluster->name);
}

/* A directory is made for one cluster, and with its number of partitions, so both must be known before. */
static int discover(struct pl_cluster *cluster, uint32_t own_partitions, struct pl_reason *why)
{
    const struct pl_cluster_settings *settings = &cluster->options.settings;
    const struct pl_datadir_facts *former = cluster->options.former;
    struct pl_peers_options options = peers_options(cluster);
    struct pl_discovery *discovery = &cluster->discovery;
    int rc;

    if (former != NULL && own_partitions == 0) {
        discovery->found = true;
        discovery->partitions = former->partition_count;
        discovery->number = pl_discovery_draw_number(&former->node, 1);
        memcpy(discovery->cluster, former->cluster, sizeof discovery->cluster);
        return 0;
    }
    /* On a network, a creator first listens for its former cluster, in case the flag has outlived its disk. */
    if (settings->join.count == 0 && settings->bootstrap_expect == 1 &&
        (settings->peer.port == 0 || pl_address_is_loopback(&settings->peer)))
        return 0;
    pl_text_fill(options.self.name, sizeof options.self.name, cluster->name);
    options.self.partitions = own_partitions;
    rc = pl_discovery_run(options, &settings->join, cluster->refuses_keys, cluster->options.out, discovery,
                          why);
    if (rc == 0)
        cluster->listen = discovery->listen;
    return rc;
}

/* What the directory says already counts. */
static int choose_identity(struct pl_cluster *cluster, struct pl_reason *why)
{
    const struct pl_cluster_settings *settings = &cluster->options.settings;
    struct pl_disk disk = pl_disk_system();
    struct pl_datadir_facts facts = { 0 };
    struct pl_reason ignored;
    int rc = pl_datadir_look(&disk, cluster->options.engine.path, &facts, &ignored);

    if (settings->node_name != NULL)
        cluster->member.name = pl_str(settings->node_name);
    if (facts.node != 0) {
        /* No member can be calling a port that the system has yet to choose. */
        cluster->neighbours.admission.listen_ms =
            settings->peer.port == 0 ? 0 : pl_discovery_listen_ms(&settings->peer);
        return 0;
    }
    choose_name(cluster);
    cluster->member.found = settings->found;
    cluster->member.joins = settings->join.count > 0;
    cluster->member.features = PL_FEATURE_RING;
    cluster->neighbours.roster.has_adopted_data = rc == 0 && settings->found;
    cluster->neighbours.must_keep = cluster->neighbours.roster.has_adopted_data;
    if (rc != PL_ENOTFOUND && !(cluster->neighbours.roster.has_adopted_data && cluster->member.joins))
        return 0;
    rc = discover(cluster, facts.partition_count, why);
    if (cluster->discovery.found)
        cluster->member.features = 0; /* the cluster decides */
    cluster->member.joins = cluster->discovery.found;
    cluster->member.id = cluster->discovery.found ? cluster->discovery.cluster : NULL;
    cluster->member.number = cluster->discovery.number;
    return rc;
}

static uint64_t hash_secrets(const struct pl_secrets *secrets)
{
    uint64_t hash = 0;

    for (uint32_t i = 0; i < secrets->count; i++)
        hash = XXH3_64bits_withSeed(secrets->each[i].text, secrets->each[i].len, hash);
    return hash;
}

int pl_cluster_open(const struct pl_cluster_options *options, struct pl_cluster **out, struct pl_reason *why)
{
    struct pl_cluster *cluster = calloc(1, sizeof *cluster);
    int rc = 0;

    if (cluster == NULL)
        return PL_ENOMEM;
    cluster->options = *options;
    atomic_init(&cluster->refuses_keys, !options->has_access_keys && !options->is_open);
    pthread_mutex_init(&cluster->wake_lock, NULL);
    cluster->listen = options->settings.peer;
    cluster->member = (struct pl_node_cluster){ .transport = { .send = send_messages,
                                                               .take_back = take_back,
                                                               .beat = beat,
                                                               .ask_copy = ask_copy,
                                                               .send_copy = send_copy,
                                                               .send_rpc = send_rpc,
                                                               .announce = announce,
                                                               .state = cluster },
                                                .address = address };
    cluster->member.feature_check =
        (struct pl_feature_check){ .run = check_features, .state = cluster, .peer_has_runs = peer_has_runs };
    cluster->member.copy_bytes_per_second = options->settings.copy_bytes_per_second;
    pl_neighbours_init(&cluster->neighbours, &cluster->options, &cluster->member);
    if (options->settings.cluster_secret != NULL)
        rc = pl_secrets_read(options->settings.cluster_secret, &cluster->secrets, why);
    cluster->secrets_hash = hash_secrets(&cluster->secrets);
    if (rc == 0)
        rc = choose_identity(cluster, why);
    if (rc != 0) {
        pl_cluster_close(cluster);
        return rc;
    }
    *out = cluster;
    return 0;
}

int pl_cluster_find_member(const struct pl_cluster_options *options, const struct pl_datadir_facts *facts,
                           struct pl_discovery *out, struct pl_reason *why)
{
    struct pl_cluster *cluster;
    int rc = pl_cluster_open(options, &cluster, why);

    if (rc != 0)
        return rc;
    cluster->options.settings.bootstrap_expect = 0;
    pl_text_fill(cluster->name, sizeof cluster->name, facts->name);
    rc = discover(cluster, facts->partition_count, why);
    if (rc == 0)
        *out = cluster->discovery;
    pl_cluster_close(cluster);
    return rc;
}

const struct pl_node_cluster *pl_cluster_node(const struct pl_cluster *cluster)
{
    return &cluster->member;
}

uint32_t pl_cluster_partitions(const struct pl_cluster *cluster)
{
    return cluster->discovery.partitions;
}

/* ---- links ------------------------------------------------------------------------------------------ */

static void dial_all(struct pl_peers *peers, const struct pl_address_list *addresses)
{
    for (uint32_t i = 0; i < addresses->count; i++)
        (void)pl_peers_dial(peers, &addresses->each[i]);
}

static bool knows_leader(const struct pl_roster *roster)
{
    for (const struct pl_roster_node *node = roster->each; node < roster->each + roster->count; node++)
        if (node->status.leader != 0)
            return true;
    return roster->standing.leader != 0;
}

static int check_keys(struct pl_cluster *cluster, struct pl_reason *why)
{
    int rc = 0;

    pthread_mutex_lock(&cluster->neighbours.lock);
    if (cluster->keys_refusal.text[0] != '\0')
        rc = pl_reason_set(why, PL_EAUTH, "%s", cluster->keys_refusal.text);
    else if (knows_leader(&cluster->neighbours.roster))
        atomic_store(&cluster->refuses_keys, false);
    pthread_mutex_unlock(&cluster->neighbours.lock);
    return rc;
}

static int tick(struct pl_cluster *cluster, struct pl_reason *why)
{
    int rc = pl_neighbours_tick(&cluster->neighbours, why);

    return rc != 0 ? rc : check_keys(cluster, why);
}

/* The list is empty until the peers thread has taken the orders to dial. */
static bool has_tried_all(struct pl_peers *peers)
{
    struct pl_peer_status links[PL_PEERS_MAX];
    uint32_t count = pl_peers_list(peers, links);

    for (const struct pl_peer_status *link = links; link < links + count; link++)
        if (!link->connected && link->trouble.text[0] == '\0')
            return false;
    return count > 0;
}

/* A node stores its lineage only once it is past poll_listed(). Early releases stored none, and their cluster may have shrunk to one node. */
static bool has_unconfirmed_cluster(struct pl_cluster *cluster)
{
    const struct pl_cluster_settings *settings = &cluster->options.settings;
    struct pl_roster roster;

    pl_neighbours_look(&cluster->neighbours, &roster);
    return settings->bootstrap_expect > 0 && settings->join.count > 0 && pl_gate_is_only_member(&roster) &&
           roster.lineage.directory == 0 && roster.standing.members.removed_count == 0;
}

/*
 * The creator may have stalled or crashed after its decision, and the others may have created a cluster without it. So it takes no
 * members and serves no clients until the nodes of --join have joined.
 */
static int poll_listed(void *state, uint64_t elapsed_ms, struct pl_reason *why)
{
    struct pl_cluster *cluster = state;
    bool has_reached_itself = pl_peers_has_reached_itself(peers_of(cluster));
    struct pl_peer_status links[PL_PEERS_MAX];
    uint32_t count = pl_peers_list(peers_of(cluster), links);
    struct pl_roster roster;
    int rc;

    pl_neighbours_look(&cluster->neighbours, &roster);
    rc = pl_gate_check_join(&cluster->neighbours, &roster, links, count, why);
    if (rc == 0)
        rc = check_keys(cluster, why);
    if (rc != 0 || pl_discovery_have_all_joined(links, count, has_reached_itself, why))
        return rc;
    if (elapsed_ms < QUIET_WAIT_MS)
        why->text[0] = '\0';
    else if (cluster->options.waiting != NULL)
        cluster->options.waiting(cluster->options.state);
    return PL_WAITING;
}

/* With --bootstrap-expect 3 or more, the node waits for three voters instead. */
static void warn_if_alone(struct pl_cluster *cluster)
{
    struct pl_roster roster;

    pl_neighbours_look(&cluster->neighbours, &roster);
    if (roster.count == 1 && cluster->options.settings.bootstrap_expect < 3)
        pl_log(
            cluster->options.logger, PL_LOG_WARN, "accepting writes alone", "%s",
            "this directory has a cluster with one member, and no other member answers at the addresses of "
            "--join. If they have another cluster, it will not get these writes");
}

/* A cluster's only member acknowledges writes at once, so it first finds out whether --join leads to another cluster. */
static int poll_join(void *state, uint64_t elapsed_ms, struct pl_reason *why)
{
    struct pl_cluster *cluster = state;
    struct pl_members members = pl_node_standing(cluster->node).members;
    bool is_over;
    int rc;

    if (members.voter_count + members.learner_count != 1)
        return 0;
    is_over = elapsed_ms >= JOIN_WAIT_MS || has_tried_all(peers_of(cluster));
    rc = tick(cluster, why);
    if (rc == 0 && is_over)
        warn_if_alone(cluster);
    return rc != 0 || is_over ? rc : PL_WAITING;
}

/* A write that the founder acknowledged as the only voter would be lost with its disk, so clients wait until there are three. */
static int poll_voters(void *state, uint64_t elapsed_ms, struct pl_reason *why)
{
    struct pl_cluster *cluster = state;
    struct pl_roster roster;
    const struct pl_members *members = &roster.standing.members;
    int rc;

    pl_neighbours_look(&cluster->neighbours, &roster);
    if (cluster->options.settings.bootstrap_expect < 3 ||
        (members->voter_count > 1 && members->old_voter_count != 1) || pl_node_failed(cluster->node) != 0)
        return 0;
    rc = tick(cluster, why);
    if (rc != 0)
        return rc;
    if (elapsed_ms < QUIET_WAIT_MS)
        return PL_WAITING;
    pl_reason_set(why, 0,
                  "its place in a cluster with three voters. If two voters have lost their data, "
                  "restore the cluster as backup.md in the manual describes");
    if (cluster->options.waiting != NULL)
        cluster->options.waiting(cluster->options.state);
    return PL_WAITING;
}

/*
 * Whoever restarts nodes one by one goes on when this one is ready, so it should have its vote by then. A failure ends the wait,
 * and the next tick reports it, unless clients must not be served until then.
 */
static int poll_admission(void *state, uint64_t elapsed_ms, struct pl_reason *why)
{
    struct pl_neighbours *neighbours = &((struct pl_cluster *)state)->neighbours;
    struct pl_roster roster;
    int rc = tick(state, why);

    if (rc != 0)
        return rc == PL_EAUTH ? rc : 0;
    pl_neighbours_look(neighbours, &roster);
    if (atomic_load(&neighbours->is_admitted))
        return 0;
    return elapsed_ms < ADMISSION_WAIT_MS || pl_roll_call_is_listening(&neighbours->admission, &roster)
               ? PL_WAITING
               : 0;
}

/* A port that the system chose for the discovery has been free since, so it may have chosen it again for another socket. */
static int start_peers(const struct pl_cluster *cluster, struct pl_peers_options *options,
                       struct pl_peers **out, struct pl_reason *why)
{
    int rc = pl_peers_start(options, out, why);

    if (rc != PL_EINUSE || cluster->options.settings.peer.port != 0)
        return rc;
    options->listen.port = 0;
    return pl_peers_start(options, out, why);
}

int pl_cluster_connect(struct pl_cluster *cluster, struct pl_node *node, const struct pl_address *clients,
                       struct pl_reason *why)
{
    const struct pl_datadir_facts *facts = pl_node_facts(node);
    struct pl_peers_options options = peers_options(cluster);
    struct pl_hello *self = &options.self;
    struct pl_peers *peers;
    bool is_new_creator;
    int rc;

    cluster->node = node;
    memcpy(self->cluster, facts->cluster, sizeof self->cluster);
    memcpy(self->directory, facts->id, sizeof self->directory);
    self->node = facts->node;
    self->partitions = facts->partition_count;
    pl_text_fill(self->name, sizeof self->name, facts->name);
    pl_address_format(clients, self->address);
    rc = pl_neighbours_open(&cluster->neighbours, node, self, why);
    if (rc == 0)
        rc = start_peers(cluster, &options, &peers, why);
    pl_secrets_wipe(&cluster->secrets);
    if (rc != 0)
        return rc;
    cluster->listen = *pl_peers_address(peers);
    atomic_store(&cluster->peers, peers);
    is_new_creator = has_unconfirmed_cluster(cluster);
    pl_peers_open_inbox(peers, !is_new_creator);
    dial_all(peers, &cluster->options.settings.join);
    rc = is_new_creator ? pl_waiting_run(poll_listed, cluster, cluster->options.out, why) : 0;
    if (rc != 0)
        return rc;
    pl_peers_open_inbox(peers, true);
    dial_all(peers, &cluster->discovery.met);
    pl_neighbours_dial(&cluster->neighbours, peers);
    if (cluster->options.settings.join.count > 0 && !is_given(&cluster->discovery.listen))
        rc = pl_waiting_run(poll_join, cluster, cluster->options.out, why);
    if (rc == 0)
        rc = pl_waiting_run(poll_voters, cluster, cluster->options.out, why);
    return rc != 0 ? rc : pl_waiting_run(poll_admission, cluster, cluster->options.out, why);
}

void pl_cluster_dial_for_requests(struct pl_cluster *cluster, uint16_t node, uint32_t origin)
{
    struct pl_peers *peers = peers_of(cluster);

    if (peers == NULL)
        return;
    note_reach(&cluster->neighbours, node, pl_reach_note_dial);
    pl_peers_dial_for_requests(peers, node, origin);
}

int pl_cluster_tick(struct pl_cluster *cluster, struct pl_reason *why)
{
    return cluster == NULL || atomic_load(&cluster->peers) == NULL ? 0 : tick(cluster, why);
}

/* A directory that this process has made cannot be an old copy. */
bool pl_cluster_drew_taken_number(struct pl_cluster *cluster)
{
    struct pl_roster roster;

    if (!cluster->discovery.found || cluster->options.former != NULL || peers_of(cluster) == NULL)
        return false;
    pl_neighbours_look(&cluster->neighbours, &roster);
    return roster.exclusion == PL_EXCLUDED_FORGETFUL && pl_gate_is_newcomer(&roster);
}

bool pl_cluster_may_rejoin(struct pl_cluster *cluster)
{
    struct pl_neighbours *neighbours = &cluster->neighbours;
    bool is_removed;

    pthread_mutex_lock(&neighbours->lock);
    is_removed = neighbours->roster.exclusion == PL_EXCLUDED_REMOVED;
    pthread_mutex_unlock(&neighbours->lock);
    return cluster->options.settings.rejoin && is_removed && !neighbours->was_confirmed &&
           !cluster->discovery.found;
}

bool pl_cluster_has_other_modules(struct pl_cluster *cluster)
{
    return atomic_load(&cluster->neighbours.module_watch.differs);
}

bool pl_cluster_take_agreed_modules(struct pl_cluster *cluster, struct pl_buf *modules)
{
    return pl_module_watch_take(&cluster->neighbours.module_watch,
                                pl_clocks_now_ms(&cluster->neighbours.clocks), modules);
}

void pl_cluster_roster(struct pl_cluster *cluster, struct pl_roster *out)
{
    pl_neighbours_look(&cluster->neighbours, out);
}

bool pl_cluster_has_ready_replicas(struct pl_cluster *cluster, bool only_own, struct pl_reason *why_not)
{
    struct pl_neighbours *neighbours = &cluster->neighbours;
    bool is_ready;

    pthread_mutex_lock(&neighbours->lock);
    is_ready = only_own ? neighbours->readiness.has_own_replicas : neighbours->readiness.is_ready;
    if (!is_ready)
        *why_not = neighbours->readiness.why_not;
    pthread_mutex_unlock(&neighbours->lock);
    return is_ready;
}

void pl_cluster_warn_of_changed_secret(const struct pl_cluster *cluster)
{
    const char *path = cluster->options.settings.cluster_secret;
    struct pl_secrets secrets = { 0 };
    struct pl_reason why = { { 0 } };
    int rc;

    if (path == NULL)
        return;
    rc = pl_secrets_read(path, &secrets, &why);
    if (rc == 0 && hash_secrets(&secrets) != cluster->secrets_hash)
        rc = pl_reason_set(
            &why, PL_ECONFIG,
            "%s has changed, but only a restart reads it: cluster-changes.md in the manual has the steps",
            path);
    if (rc != 0)
        pl_log(cluster->options.logger, PL_LOG_WARN, "kept the old cluster secret", "%s",
               pl_reason_text(&why, rc));
    pl_secrets_wipe(&secrets);
}

const struct pl_ring *pl_cluster_ring(const struct pl_cluster *cluster)
{
    return &cluster->neighbours.roster.ring;
}

void pl_cluster_print(struct pl_cluster *cluster, FILE *out)
{
    char text[PL_ADDRESS_TEXT_MAX];

    pl_address_format(&cluster->listen, text);
    fprintf(out, "  other nodes    %-19s ", text);
    pl_neighbours_print(&cluster->neighbours, out);
    fputc('\n', out);
}

/* ---- ending ----------------------------------------------------------------------------------------- */

void pl_cluster_leave(struct pl_cluster *cluster)
{
    struct pl_roster roster;

    if (cluster == NULL || atomic_load(&cluster->peers) == NULL)
        return;
    pl_neighbours_look(&cluster->neighbours, &roster);
    pl_roll_call_say_farewell(&roster, peers_of(cluster));
    pl_node_leave(cluster->node);
    pl_neighbours_close(&cluster->neighbours);
}

void pl_cluster_close_inbox(struct pl_cluster *cluster)
{
    if (cluster != NULL && atomic_load(&cluster->peers) != NULL)
        pl_peers_open_inbox(atomic_load(&cluster->peers), false);
}

void pl_cluster_close(struct pl_cluster *cluster)
{
    if (cluster == NULL)
        return;
    if (atomic_load(&cluster->peers) != NULL)
        pl_peers_stop(atomic_load(&cluster->peers));
    pl_secrets_wipe(&cluster->secrets);
    pl_neighbours_deinit(&cluster->neighbours);
    pthread_mutex_destroy(&cluster->wake_lock);
    free(cluster);
}
