/* SPDX-License-Identifier: MIT */
#include "daemon/membership/discovery.h"

#include "daemon/membership/gate.h"
#include "daemon/membership/join_names.h"
#include "daemon/membership/waiting.h"
#include "node/node.h"

#include <arpa/inet.h>
#include <stdatomic.h>

enum {
    LISTEN_LOOPBACK_MS = 2600, /* members dial again within 2.4 s of a refusal */
    LISTEN_MS = 9000,          /* on a network their last attempt may first have to time out */
    SETTLE_MS = 1500,          /* for names to be resolved again, and for nodes to introduce each other */
    STALE_NAME_MS = 60000,     /* for a DNS record to expire */
    FIRST_DRAWN_NUMBER = 2,
};

struct search {
    const struct pl_hello *self;
    const struct pl_address_list *join;
    struct pl_peers *peers;
    struct pl_peer_status others[PL_PEERS_MAX];
    uint32_t count;
    struct pl_join_names names;
    const char *unconfirmed;  /* a host name of `join` that may be stale, or NULL */
    enum pl_name_doubt doubt; /* about that name */
    uint64_t polled_ms;
    uint64_t unsettled_ms;     /* when this node last had a reason not to create the cluster */
    uint64_t name_deadline_ms; /* see gate.h */
    bool refuses_keys;         /* as in pl_gate_refuse_keys() */
    atomic_bool is_expected;   /* a member has called this node by its name */
    atomic_bool has_met_outdated;
    struct pl_reason outdated; /* written once, before that flag is set */
};

/* ---- who creates the cluster ------------------------------------------------------------------------ */

static int family_of(const struct pl_address *address)
{
    struct in_addr parsed;

    if (strchr(address->host, ':') != NULL)
        return AF_INET6;
    return inet_pton(AF_INET, address->host, &parsed) == 1 ? AF_INET : AF_UNSPEC;
}

/*
 * An address that does not answer may belong to a node with data. There are two exceptions: its node now answers elsewhere, or
 * the nodes use IPv4 and their names also have IPv6 addresses, or the reverse.
 */
static bool may_hide_a_node(const struct pl_peer_status *silent, const struct pl_peer_status *others,
                            uint32_t count)
{
    int family = family_of(&silent->address);
    bool any_answers = false, family_answers = false;

    for (const struct pl_peer_status *other = others; other < others + count; other++) {
        if (!other->connected)
            continue;
        if (strcmp(other->hello.name, silent->hello.name) == 0)
            return false;
        any_answers = true;
        family_answers = family_answers || (family_of(&other->address) == AF_INET6) == (family == AF_INET6);
    }
    return silent->hello.name[0] != '\0' || family == AF_UNSPEC || family_answers || !any_answers ||
           (silent->is_listed && !silent->is_dual_stack);
}

static void await_address(const struct pl_peer_status *other, struct pl_reason *awaited)
{
    char text[PL_ADDRESS_TEXT_MAX];

    pl_address_format(&other->address, text);
    if (other->trouble.text[0] != '\0')
        pl_reason_set(awaited, 0, "%s, to join its cluster: %s", text, other->trouble.text);
}

/* A node that is too damaged to start (rebuild.h) is known only by what its HELLO lacks. */
static bool is_empty(const struct pl_hello *hello)
{
    return hello->node == 0 && hello->partitions == 0 &&
           (hello->expects != 0 || hello->keys != PL_HELLO_KEYS_UNKNOWN);
}

static bool has_data(const struct pl_hello *hello)
{
    return hello->node != 0 || hello->partitions != 0;
}

/* Two nodes that have lost their link must not both go on without the other, so their names decide. */
static bool may_skip(const struct pl_peer_status *silent, const char *first)
{
    return is_empty(&silent->hello) && !silent->is_listed && strcmp(silent->hello.name, first) > 0;
}

static void await_flag(const struct pl_hello *self, const struct pl_hello *other, struct pl_reason *awaited)
{
    pl_reason_set(awaited, 0, "%s to be started with --bootstrap-expect %u", other->name, self->expects);
}

/* A further node, which only waits to join, is no obstacle. */
static bool is_obstacle(const struct pl_hello *self, const struct pl_peer_status *other,
                        struct pl_reason *awaited)
{
    const struct pl_hello *hello = &other->hello;

    if (hello->node == 0 && has_data(hello))
        pl_reason_set(awaited, 0, "the cluster of %s, which has data", hello->name);
    else if (hello->node != 0 || !other->connected)
        await_address(other, awaited);
    else if (hello->expects == self->expects || (hello->expects == 0 && is_empty(hello) && !other->is_listed))
        return false;
    else
        await_flag(self, hello, awaited);
    return true;
}

bool pl_discovery_may_create(const struct pl_hello *self, const struct pl_peer_status *others, uint32_t count,
                             struct pl_reason *awaited)
{
    const struct pl_peer_status *other, *uncounted = NULL;
    const char *first = self->name;
    uint32_t known = 1;

    for (other = others; other < others + count; other++) {
        if (other->connected && other->hello.expects != self->expects) {
            uncounted = other;
        } else if (other->connected) {
            known++;
            first = strcmp(other->hello.name, first) < 0 ? other->hello.name : first;
        }
    }
    for (other = others; other < others + count; other++) {
        bool matters = other->connected || other->hello.node != 0 ||
                       (may_hide_a_node(other, others, count) && !may_skip(other, first));

        if (matters && is_obstacle(self, other, awaited))
            return false;
    }
    if (known < self->expects && uncounted != NULL)
        await_flag(self, &uncounted->hello, awaited);
    else if (known < self->expects)
        pl_reason_set(awaited, 0, "at least %u nodes, to create a cluster: it knows %u", self->expects,
                      known);
    else if (first != self->name && !has_data(self))
        pl_reason_set(awaited, 0, "%s to create the cluster", first);
    else
        return true;
    return false;
}

/* True if the node advertises a host that differs from `host`, but only in its digits. */
static bool is_sibling(const struct pl_hello *hello, const char *host)
{
    static const char digits[] = "0123456789";
    struct pl_address advertised;

    if (pl_address_parse(hello->peer_address, &advertised, NULL) != 0 || strcmp(advertised.host, host) == 0)
        return false;
    for (const char *own = advertised.host;; own++, host++) {
        size_t own_len = strspn(own, digits), len = strspn(host, digits);

        own += own_len;
        host += len;
        if (*own != *host || (own_len == 0) != (len == 0))
            return false;
        if (*own == '\0')
            return true;
    }
}

bool pl_discovery_has_met_all(const struct pl_hello *self, const struct pl_address_list *join,
                              const struct pl_peer_status *others, uint32_t count, struct pl_reason *awaited)
{
    for (const struct pl_address *listed = join->each; listed < join->each + join->count; listed++) {
        bool is_missing = family_of(listed) == AF_UNSPEC && is_sibling(self, listed->host);

        for (uint32_t i = 0; i < count && is_missing; i++)
            is_missing = !others[i].connected || is_sibling(&others[i].hello, listed->host);
        if (is_missing) {
            pl_reason_set(awaited, 0, "%s, whose name leads to another node", listed->host);
            return false;
        }
    }
    return true;
}

/* A node makes new links once it has its directory, so the list may have it twice. */
static bool has_joined(const char *name, const struct pl_peer_status *others, uint32_t count)
{
    for (const struct pl_peer_status *other = others; other < others + count; other++)
        if (other->hello.node != 0 && strcmp(other->hello.name, name) == 0)
            return true;
    return false;
}

bool pl_discovery_have_all_joined(const struct pl_peer_status *others, uint32_t count,
                                  bool has_reached_itself, struct pl_reason *awaited)
{
    bool has_dialled = has_reached_itself;
    char address[PL_ADDRESS_TEXT_MAX];

    for (const struct pl_peer_status *other = others; other < others + count; other++) {
        if (!other->is_listed || (other->hello.name[0] == '\0' && !may_hide_a_node(other, others, count)))
            continue;
        has_dialled = true;
        if (!has_joined(other->hello.name, others, count)) {
            pl_address_format(&other->address, address);
            pl_reason_set(awaited, 0, "%s to join the new cluster", address);
            return false;
        }
    }
    return has_dialled;
}

/* ---- looking for a cluster -------------------------------------------------------------------------- */

/* On the peers thread. */
static int note_caller(void *state, const struct pl_hello *hello, struct pl_reason *why)
{
    struct search *search = state;

    (void)why;
    if (strcmp(hello->callee, search->self->name) == 0)
        atomic_store(&search->is_expected, true);
    return 0;
}

/* On the peers thread. */
static void note_outdated(void *state, const struct pl_reason *why)
{
    struct search *search = state;

    if (atomic_load(&search->has_met_outdated))
        return;
    search->outdated = *why;
    atomic_store(&search->has_met_outdated, true);
}

static int list_others(struct search *search, struct pl_reason *why)
{
    int rc = 0;

    search->count = pl_peers_list(search->peers, search->others);
    for (uint32_t i = 0; i < search->count && search->refuses_keys && rc == 0; i++)
        rc = pl_gate_refuse_keys(&search->others[i].hello, why);
    return rc;
}

static const struct pl_peer_status *find_member(const struct search *search)
{
    for (const struct pl_peer_status *other = search->others; other < search->others + search->count; other++)
        if (other->connected && other->hello.node != 0 && other->hello.partitions != 0)
            return other;
    return NULL;
}

/* The addresses of --join come first in the list. A member that has called by itself may be of a cluster before a restore. */
static bool may_find_better(const struct search *search, const struct pl_peer_status *member)
{
    for (const struct pl_peer_status *other = search->others; other < member; other++)
        if (!other->connected && other->trouble.text[0] == '\0')
            return true;
    return false;
}

static int check_founder(const struct search *search, struct pl_reason *why)
{
    for (const struct pl_peer_status *other = search->others; other < search->others + search->count; other++)
        if (has_data(&other->hello))
            return pl_reason_set(
                why, PL_ECONFIG,
                "--found needs the other nodes to be empty, but %s has data too. This directory is "
                "unchanged: keep the data of only one of them",
                other->hello.name);
    return 0;
}

static int poll_creation(struct search *search, uint64_t elapsed_ms, struct pl_reason *why)
{
    /* After a pause of this process, the list shows the others as they were before it. */
    bool was_paused = elapsed_ms - search->polled_ms >= SETTLE_MS;
    enum pl_name_doubt doubt;

    search->polled_ms = elapsed_ms;
    search->unconfirmed = NULL;
    pl_join_names_resolve(&search->names, elapsed_ms);
    doubt = pl_join_names_check(&search->names, search->self, search->others, search->count,
                                &search->unconfirmed);
    if (doubt != search->doubt) /* the links need time to follow a corrected record */
        search->unsettled_ms = elapsed_ms;
    search->doubt = doubt;
    if (was_paused || !pl_discovery_may_create(search->self, search->others, search->count, why) ||
        !pl_discovery_has_met_all(search->self, search->join, search->others, search->count, why)) {
        search->unsettled_ms = elapsed_ms;
    } else if (doubt == PL_NAME_UNKNOWN) {
        search->unsettled_ms = elapsed_ms;
        pl_reason_set(why, 0, "%s, whose name no longer resolves", search->unconfirmed);
    } else if (doubt == PL_NAME_SUSPECT) {
        pl_reason_set(why, 0, "%s, whose name leads to another node. After %d s it counts as an alias",
                      search->unconfirmed, STALE_NAME_MS / 1000);
    }
    if (elapsed_ms < SETTLE_MS)
        why->text[0] = '\0'; /* the others have had no time to answer */
    return elapsed_ms - search->unsettled_ms >= (doubt == PL_NAME_SUSPECT ? STALE_NAME_MS : SETTLE_MS)
               ? 0
               : PL_WAITING;
}

static int poll_addresses(struct search *search, uint64_t elapsed_ms, struct pl_reason *why)
{
    const char *name = search->self->name;
    const struct pl_peer_status *member;
    int rc = list_others(search, why);

    if (rc == 0)
        rc = pl_gate_limit_wait_for_name(&search->name_deadline_ms,
                                         pl_gate_is_name_refused(name, search->others, search->count), name,
                                         elapsed_ms, why);
    if (rc == 0 && has_data(search->self) && search->self->expects != 0)
        rc = check_founder(search, why);
    if (rc != 0)
        return rc;
    member = find_member(search);
    if (member != NULL)
        return elapsed_ms < SETTLE_MS && may_find_better(search, member) ? PL_WAITING : 0;
    if (search->self->expects == 0) {
        for (uint32_t i = 0; i < search->count && why->text[0] == '\0'; i++)
            await_address(&search->others[i], why);
        if (search->count == 0 && elapsed_ms >= SETTLE_MS)
            pl_reason_set(why, 0,
                          "another node: --join leads only to this one. To create a cluster, give all nodes "
                          "--bootstrap-expect");
        return PL_WAITING;
    }
    return poll_creation(search, elapsed_ms, why);
}

uint32_t pl_discovery_listen_ms(const struct pl_address *peer)
{
    return pl_address_is_loopback(peer) ? LISTEN_LOOPBACK_MS : LISTEN_MS;
}

static int poll_callers(struct search *search, uint64_t elapsed_ms, struct pl_reason *why)
{
    const struct pl_peer_status *member;
    char address[PL_ADDRESS_TEXT_MAX];
    int rc = list_others(search, why);

    if (rc != 0)
        return rc;
    member = find_member(search);
    if (atomic_load(&search->is_expected))
        return member != NULL ? 0 : PL_WAITING;
    if (elapsed_ms < pl_discovery_listen_ms(pl_peers_address(search->peers)))
        return PL_WAITING;
    if (member == NULL && search->self->expects != 0)
        return 0;
    if (member == NULL)
        return pl_reason_set(
            why, PL_WAITING,
            "a member of its cluster, because the directory is empty. To join a cluster, add "
            "--join. To create one, start its nodes with --bootstrap-expect");
    pl_address_format(&member->address, address);
    return pl_reason_set(why, PL_ECONFIG,
                         "the directory is empty, but %s expects a member of its cluster at this address: "
                         "add --join %s and that member's --name, or use another --peer for a new cluster",
                         member->hello.name, address);
}

/* A refused node is not among the others, although its cluster may be the one that this node belongs to. */
static int poll_search(void *state, uint64_t elapsed_ms, struct pl_reason *why)
{
    struct search *search = state;

    if (atomic_load(&search->has_met_outdated))
        return pl_reason_set(why, PL_ECONFIG, "%s", search->outdated.text);
    return search->join->count > 0 ? poll_addresses(search, elapsed_ms, why)
                                   : poll_callers(search, elapsed_ms, why);
}

/* Numbers are drawn so that nobody has to hand them out. A node that draws a taken one is excluded, and draws again. */
uint16_t pl_discovery_draw_number(const uint16_t *taken, uint32_t count)
{
    struct pl_random random = pl_random_system();

    for (;;) {
        uint16_t number = (uint16_t)pl_random_next(&random);
        uint32_t i = 0;

        while (i < count && taken[i] != number)
            i++;
        if (i == count && number >= FIRST_DRAWN_NUMBER && number != PL_DATADIR_ANY_NODE)
            return number;
    }
}

static void conclude(const struct search *search, struct pl_discovery *out)
{
    const struct pl_peer_status *member = find_member(search);
    uint16_t taken[PL_PEERS_MAX] = { 0 };

    *out = (struct pl_discovery){ .found = member != NULL, .listen = *pl_peers_address(search->peers) };
    for (uint32_t i = 0; i < search->count; i++) {
        const struct pl_peer_status *other = &search->others[i];

        taken[i] = other->hello.node;
        if (other->connected && other->address.host[0] != '\0' && out->met.count < PL_ADDRESS_LIST_MAX)
            out->met.each[out->met.count++] = other->address;
    }
    if (member == NULL)
        return;
    memcpy(out->cluster, member->hello.cluster, sizeof out->cluster);
    out->partitions = member->hello.partitions;
    out->number = pl_discovery_draw_number(taken, search->count);
    out->replaces = atomic_load(&search->is_expected);
}

int pl_discovery_run(struct pl_peers_options options, const struct pl_address_list *join, bool refuses_keys,
                     FILE *progress, struct pl_discovery *out, struct pl_reason *why)
{
    struct pl_hello self = options.self;
    struct search search = { .self = &self, .join = join, .names.join = join, .refuses_keys = refuses_keys };
    int rc;

    if (has_data(&self))
        options.self.expects = 0;
    /* Nodes tell each other apart by their directories, and this one has none yet. */
    pl_put_le64(options.self.directory, pl_random_next(&options.random));
    options.events =
        (struct pl_peers_events){ .admit = note_caller, .met_outdated = note_outdated, .state = &search };
    rc = pl_peers_start(&options, &search.peers, why);
    if (rc != 0)
        return rc;
    for (uint32_t i = 0; i < join->count && rc == 0; i++)
        rc = pl_peers_dial(search.peers, &join->each[i]);
    if (rc == 0)
        rc = pl_waiting_run(poll_search, &search, progress, why);
    if (rc == 0)
        conclude(&search, out);
    if (rc == 0 && !out->found && search.unconfirmed != NULL)
        pl_log(options.logger, PL_LOG_WARN, "creating a new database",
               "no node advertises %s, which --join names. If its DNS record is stale, that node may have a "
               "database already",
               search.unconfirmed);
    pl_join_names_deinit(&search.names);
    pl_peers_stop(search.peers);
    return rc;
}
