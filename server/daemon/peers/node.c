/* SPDX-License-Identifier: MIT */
#include "daemon/peers/internal.h"

#include "base/oldest_peer.h"
#include "model/matched_words.h"

#include <netinet/in.h>

static const char too_many[] = "%d other nodes are known here, and no more fit: stop one that is not needed";

enum {
    PAUSE_MIN_MS = 50,
    PAUSE_MAX_MS = 2000,
    LESS_EAGER_MS = 300, /* of the two nodes one dials first, so that they seldom meet half-way */
    LOOKUP_MS = 1000,    /* then the addresses from before are dialled */
    SAME_REFUSAL_MS = 60000,
    HEARD_MS = 4000,  /* somebody who lives says something more often */
    ABSENT_MS = 5000, /* then somebody else may have the place in the table */
};

/* --- the table --- */

static bool is_same(const uint8_t *a, const uint8_t *b)
{
    return memcmp(a, b, PL_HELLO_ID_BYTES) == 0;
}

static bool is_set(const uint8_t *id)
{
    static const uint8_t none[PL_HELLO_ID_BYTES];

    return !is_same(id, none);
}

bool pl_peer_node_is_connected(const struct pl_peer_node *node)
{
    return node->links[PL_LINK_CONSENSUS] != NULL || node->links[PL_LINK_REST] != NULL;
}

static struct pl_peer_node *find_directory(struct pl_peers *peers, const uint8_t *directory)
{
    for (struct pl_peer_node *node = peers->nodes; node < peers->nodes + peers->node_count; node++)
        if (node->used && is_same(node->status.hello.directory, directory))
            return node;
    return NULL;
}

struct pl_peer_node *pl_peer_node_find_address(struct pl_peers *peers, const struct pl_address *address)
{
    for (struct pl_peer_node *node = peers->nodes; node < peers->nodes + peers->node_count; node++)
        if (node->used && !node->is_probe && pl_address_equal(&node->status.address, address))
            return node;
    return NULL;
}

struct pl_peer_node *pl_peer_node_find(struct pl_peers *peers, uint16_t number)
{
    struct pl_peer_node *found = NULL;

    /* One that has lost its directory, and came back elsewhere, may still be known as it was. */
    for (struct pl_peer_node *node = peers->nodes; node < peers->nodes + peers->node_count; node++)
        if (node->used && number != 0 && node->status.hello.node == number &&
            (found == NULL || pl_peer_node_is_connected(node)))
            found = node;
    return found;
}

static uint64_t last_sign_ms(const struct pl_peer_node *node)
{
    return node->heard_ms > node->begun_ms ? node->heard_ms : node->begun_ms;
}

/* Else a probe, or the one that is absent for longest: it is known anew when it comes again. */
static struct pl_peer_node *find_free(struct pl_peers *peers)
{
    struct pl_peer_node *found = NULL, *probe = NULL;

    for (struct pl_peer_node *node = peers->nodes; node < peers->nodes + peers->node_count; node++) {
        if (!node->used)
            return node;
        if (node->is_probe)
            probe = node;
        if (!pl_peer_node_is_connected(node) && uv_now(&peers->uv) - last_sign_ms(node) >= ABSENT_MS &&
            (found == NULL || last_sign_ms(node) < last_sign_ms(found)))
            found = node;
    }
    if (peers->node_count < PL_PEERS_MAX)
        return &peers->nodes[peers->node_count];
    return probe != NULL ? probe : found;
}

static struct pl_peer_node *take_free(struct pl_peers *peers)
{
    struct pl_peer_node *node = find_free(peers);

    if (node == NULL)
        return NULL;
    if (node->used)
        pl_peer_node_drop(node);
    peers->node_count += node == peers->nodes + peers->node_count;
    *node = (struct pl_peer_node){
        .peers = peers, .used = true, .pause_ms = PAUSE_MIN_MS, .begun_ms = uv_now(&peers->uv)
    };
    return node;
}

/* A node may be dialled at another address than the one that it tells. */
static struct pl_peer_node *find_told(struct pl_peers *peers, const char *address)
{
    for (struct pl_peer_node *node = peers->nodes; node < peers->nodes + peers->node_count; node++)
        if (node->used && strcmp(node->status.hello.peer_address, address) == 0)
            return node;
    return NULL;
}

void pl_peer_node_dial(struct pl_peers *peers, const struct pl_address *address, bool is_listed)
{
    struct pl_peer_node *node = pl_peer_node_find_address(peers, address);
    char text[PL_ADDRESS_TEXT_MAX];
    struct pl_reason why;

    pl_address_format(address, text);
    if (node == NULL)
        node = find_told(peers, text);
    if (node != NULL)
        node->status.is_listed |= is_listed;
    if (node != NULL || pl_seeds_has(peers, address))
        return;
    node = take_free(peers);
    if (node != NULL) {
        node->status.address = *address;
        node->status.is_listed = is_listed;
        return;
    }
    pl_reason_set(&why, 0, too_many, PL_PEERS_MAX);
    pl_log(peers->options.logger, PL_LOG_WARN, "cannot reach a node", "%s: %s", text, why.text);
}

void pl_peer_node_add_probe(struct pl_peers *peers, const union pl_endpoint *endpoint)
{
    struct pl_address address = pl_endpoint_address(endpoint);
    struct pl_peer_node *node;
    bool has_room = peers->node_count < PL_PEERS_MAX;

    for (node = peers->nodes; node < peers->nodes + peers->node_count; node++) {
        if (node->used && pl_address_equal(&node->status.address, &address))
            return;
        has_room = has_room || !node->used;
    }
    node = has_room ? take_free(peers) : NULL;
    if (node == NULL)
        return;
    node->is_probe = true;
    node->status.address = address;
    node->endpoint = *endpoint;
}

static void close_quietly(struct pl_contact *contact)
{
    if (contact == NULL)
        return;
    contact->quiet = true;
    contact->node = NULL;
    pl_peer_link_close(&contact->link);
}

static void close_links(struct pl_peer_node *node)
{
    for (int use = 0; use < PL_LINKS_KEPT; use++) {
        close_quietly(node->links[use]);
        close_quietly(node->dialled[use]);
        node->links[use] = node->dialled[use] = NULL;
    }
    memset(&node->beats, 0, sizeof node->beats);
}

void pl_peer_node_drop(struct pl_peer_node *node)
{
    close_links(node);
    pl_lookup_clear(&node->lookup);
    node->used = false;
}

void pl_peer_node_forget(struct pl_peers *peers, uint16_t number)
{
    struct pl_peer_node *node = pl_peer_node_find(peers, number);

    if (node != NULL)
        pl_peer_node_drop(node);
}

/* --- who may connect --- */

bool pl_peer_node_is_self(const struct pl_peers *peers, const struct pl_hello *hello)
{
    const struct pl_hello *self = &peers->options.self;

    return is_same(hello->directory, self->directory) && hello->run == self->run;
}

/* Of a node that was started again, the old links may not have ended yet; then they are silent. */
static bool is_heard(const struct pl_peer_node *node)
{
    return pl_peer_node_is_connected(node) && uv_now(&node->peers->uv) - node->heard_ms < HEARD_MS;
}

static int refuse_copy(const struct pl_hello *hello, struct pl_reason *why)
{
    return pl_reason_set(
        why, PL_EINUSE,
        "the data directory of %s is a copy of one that is connected already: start it with an empty one",
        hello->name);
}

/* The names and numbers in use are those of this node and of the connected ones. */
static int check_names(const struct pl_peers_events *events, const struct pl_hello *hello,
                       const struct pl_hello *other, struct pl_reason *why)
{
    if (is_same(hello->directory, other->directory))
        return 0;
    if (strcmp(hello->name, other->name) == 0 &&
        (events->may_share_name == NULL || !events->may_share_name(events->state, hello->node, other->node)))
        return pl_reason_set(why, PL_EINUSE, PL_WORDS_NAME_IN_USE, hello->name);
    if (hello->node != 0 && hello->node == other->node)
        return pl_reason_set(why, PL_EINUSE, "%s and %s" PL_WORDS_NUMBER_IN_USE "%u of the cluster",
                             hello->name, other->name, hello->node);
    return 0;
}

/* A node that is known, or may be: an address that was dialled, and where nobody has answered yet. */
static struct pl_peer_node *find_known(const struct pl_contact *contact)
{
    struct pl_peers *peers = contact->peers;
    struct pl_peer_node *node = find_directory(peers, contact->hello.directory);
    struct pl_address address;

    if (node != NULL || contact->node != NULL ||
        pl_address_parse(contact->hello.peer_address, &address, NULL) != 0)
        return node;
    node = pl_peer_node_find_address(peers, &address);
    return node != NULL && is_set(node->status.hello.directory) ? NULL : node;
}

static int refuse_outdated(const struct pl_peers_events *events, const struct pl_hello *hello,
                           struct pl_reason *why)
{
    int rc = pl_reason_set(why, PL_EFORMAT, "node %s runs %s: upgrade all nodes to %s first", hello->name,
                           hello->release, PL_OLDEST_PEER_RELEASE);

    if (events->met_outdated != NULL)
        events->met_outdated(events->state, why);
    return rc;
}

int pl_peer_node_judge(struct pl_contact *contact, struct pl_reason *why)
{
    struct pl_peers *peers = contact->peers;
    const struct pl_hello *hello = &contact->hello, *self = &peers->options.self;
    const struct pl_peers_events *events = &peers->options.events;
    struct pl_peer_node *known = find_directory(peers, hello->directory);
    int rc = 0;

    if (is_set(hello->cluster) && is_set(self->cluster) && !is_same(hello->cluster, self->cluster)) {
        if (events->met_foreign != NULL)
            events->met_foreign(events->state, hello);
        return pl_reason_set(why, PL_EINVALID, "%s and %s " PL_WORDS_FOREIGN_CLUSTER, hello->name,
                             self->name);
    }
    if ((hello->features & PL_OLDEST_PEER_FEATURE) == 0)
        return refuse_outdated(events, hello, why);
    if (is_same(hello->directory, self->directory) ||
        (known != NULL && is_heard(known) && known->status.hello.run != hello->run))
        return refuse_copy(hello, why);
    if (peers->options.events.admit != NULL)
        rc = peers->options.events.admit(peers->options.events.state, hello, why);
    if (rc == 0)
        rc = check_names(events, hello, self, why);
    for (uint32_t i = 0; i < peers->node_count && rc == 0; i++)
        if (peers->nodes[i].used && pl_peer_node_is_connected(&peers->nodes[i]))
            rc = check_names(events, hello, &peers->nodes[i].status.hello, why);
    if (rc == 0 && contact->node == NULL && find_known(contact) == NULL && find_free(peers) == NULL)
        rc = pl_reason_set(why, PL_EINUSE, too_many, PL_PEERS_MAX);
    return rc;
}

/* --- which links count --- */

bool pl_peer_node_is_everywhere(const char *host)
{
    return strcmp(host, "0.0.0.0") == 0 || strcmp(host, "::") == 0 || host[0] == '\0';
}

bool pl_peer_node_is_loopback(const char *host)
{
    return strncmp(host, "127.", 4) == 0 || strcmp(host, "::1") == 0 || strcmp(host, "localhost") == 0;
}

static void set_address(struct pl_peer_node *node, const struct pl_address *address)
{
    if (!pl_address_equal(&node->status.address, address))
        pl_lookup_clear(&node->lookup);
    node->status.address = *address;
    pl_lookup_start(&node->lookup, address);
}

/* A wildcard does not identify a node, and neither does an address that all nodes were given. */
static bool is_specific(const struct pl_address *advertised, const struct pl_contact *contact)
{
    return !pl_peer_node_is_everywhere(advertised->host) &&
           strcmp(contact->hello.peer_address, contact->peers->options.self.peer_address) != 0;
}

/* A node that has connected is dialled at the address that it advertises, or else where it has come from. */
static void learn_from_caller(struct pl_peer_node *node, const struct pl_contact *contact)
{
    struct pl_address advertised, source;

    if (pl_address_parse(contact->hello.peer_address, &advertised, NULL) != 0 || advertised.port == 0)
        return;
    source = advertised;
    snprintf(source.host, sizeof source.host, "%s", contact->remote);
    if (!pl_endpoint_parse(&source, &node->endpoint))
        return;
    node->is_guess = true;
    set_address(node, is_specific(&advertised, contact) ? &advertised : &source);
}

/* The name that was dialled may be shared or out of date. Only the name that a node advertises is its own. */
static void learn_from_answer(struct pl_peer_node *node, const struct pl_contact *contact)
{
    struct pl_address advertised, reached = pl_endpoint_address(&contact->endpoint);
    bool has_name = pl_address_parse(contact->hello.peer_address, &advertised, NULL) == 0 &&
                    pl_lookup_is_name(&advertised) && is_specific(&advertised, contact) &&
                    advertised.port == reached.port;

    node->is_probe = node->is_guess = false;
    node->endpoint = contact->endpoint;
    set_address(node, has_name ? &advertised : &reached);
}

/* An address and a node that came by itself may turn out to be the same. */
static struct pl_peer_node *find_node(struct pl_contact *contact)
{
    struct pl_peer_node *dialled = contact->node, *node = find_known(contact);

    if (dialled != NULL && dialled != node)
        pl_seeds_add(dialled);
    if (node == NULL)
        return dialled != NULL ? dialled : take_free(contact->peers);
    if (dialled != NULL && dialled != node) {
        dialled->dialled[contact->use] = NULL;
        node->status.is_listed |= dialled->status.is_listed;
        pl_peer_node_drop(dialled);
    }
    return node;
}

/* Both dialled: they must keep the same one of the two links. The newer of two that one side has dialled is the live one. */
static bool is_better(const struct pl_contact *contact, const struct pl_contact *than)
{
    const uint8_t *self = contact->peers->options.self.directory, *other = contact->hello.directory;
    bool first = memcmp(self, other, PL_HELLO_ID_BYTES) < 0;

    return contact->link.dials == than->link.dials || contact->link.dials == first;
}

/* The other side may not have seen the better link yet, so this one is still read for a while. */
static void retire(struct pl_contact *contact)
{
    contact->quiet = true;
    contact->node = NULL;
    contact->retired_ms = uv_now(&contact->peers->uv);
}

/* So that one address is enough to find all nodes. */
static void introduce(struct pl_peer_node *node)
{
    struct pl_contact *link = node->links[PL_LINK_REST];

    for (struct pl_peer_node *other = node->peers->nodes;
         other < node->peers->nodes + node->peers->node_count; other++) {
        if (!other->used || other == node || other->links[PL_LINK_REST] == NULL)
            continue;
        pl_contact_introduce(link, other);
        pl_contact_introduce(other->links[PL_LINK_REST], node);
    }
}

/* Such a node has --access open, or was running before the other got keys. */
static void warn_of_missing_keys(const struct pl_peers *peers, const struct pl_hello *node,
                                 const struct pl_hello *other)
{
    if (node->keys == PL_HELLO_WITHOUT_KEYS && other->keys == PL_HELLO_WITH_KEYS)
        pl_log(peers->options.logger, PL_LOG_WARN, "a node has no access keys",
               "the clients of %s can read and write all data without a key: give it the same keys as %s",
               node->name, other->name);
}

static void greet(struct pl_peer_node *node, const struct pl_contact *contact)
{
    struct pl_peers *peers = node->peers;
    const struct pl_peers_events *events = &peers->options.events;

    node->status.hello = contact->hello;
    node->status.trouble.text[0] = '\0';
    node->pause_ms = PAUSE_MIN_MS;
    node->attempts = 0;
    node->has_hung_up[contact->use] = false;
    if (contact->use == PL_LINK_REST) {
        introduce(node);
        return;
    }
    pl_peers_show(peers); /* a node that stops before the next tick must still learn this address */
    pl_log(peers->options.logger, PL_LOG_INFO, "connected to a node", "%s at %s", contact->hello.name,
           contact->hello.peer_address);
    warn_of_missing_keys(peers, &contact->hello, &peers->options.self);
    warn_of_missing_keys(peers, &peers->options.self, &contact->hello);
    if (events->met != NULL)
        events->met(events->state, &contact->hello);
}

void pl_peer_node_settle(struct pl_contact *contact)
{
    struct pl_peer_node *node = find_node(contact);
    struct pl_contact *old;

    PL_ASSERT(node != NULL); /* pl_peer_node_judge() has looked for a place */
    if (contact->link.dials && node->dialled[contact->use] == contact)
        node->dialled[contact->use] = NULL;
    if (pl_peer_node_is_connected(node) &&
        (!is_same(node->status.hello.directory, contact->hello.directory) ||
         node->status.hello.run != contact->hello.run))
        close_links(node); /* it was started again, or another one has taken its address */
    contact->node = node;
    contact->settled = true;
    if (contact->link.dials)
        learn_from_answer(node, contact);
    else
        learn_from_caller(node, contact);
    old = node->links[contact->use];
    if (old != NULL && !is_better(contact, old)) {
        retire(contact);
        return;
    }
    node->links[contact->use] = contact;
    if (old != NULL)
        retire(old);
    else
        greet(node, contact);
}

/* --- what was lost --- */

static void describe(const struct pl_contact *contact, char text[PL_ADDRESS_TEXT_MAX])
{
    if (contact->node != NULL && contact->node->status.address.host[0] != '\0')
        pl_address_format(&contact->node->status.address, text);
    else
        snprintf(text, PL_ADDRESS_TEXT_MAX, "%s", contact->remote[0] == '\0' ? "a socket" : contact->remote);
}

/* Who is refused comes again and again, and says the same each time. */
static bool is_news(struct pl_peers *peers, const struct pl_reason *why)
{
    uint64_t now_ms = uv_now(&peers->uv);

    if (strcmp(peers->refused.text, why->text) == 0 && now_ms - peers->refused_ms < SAME_REFUSAL_MS)
        return false;
    peers->refused = *why;
    peers->refused_ms = now_ms;
    return true;
}

/* One without a number has only asked which cluster this is. */
static void log_loss(struct pl_contact *contact, const struct pl_reason *why)
{
    const struct pl_logger *logger = contact->peers->options.logger;
    char address[PL_ADDRESS_TEXT_MAX];

    describe(contact, address);
    if (contact->settled && contact->hello.node == 0 && !contact->refused)
        return;
    if (contact->settled && (contact->use == PL_LINK_CONSENSUS || contact->refused))
        pl_log(logger, PL_LOG_WARN, "lost a node", "%s at %s: %s", contact->hello.name, address, why->text);
    else if (!contact->settled && contact->node == NULL && is_news(contact->peers, why))
        pl_log(logger, PL_LOG_WARN, "refused a node", "from %s: %s", address, why->text);
    else if (!contact->settled && contact->node != NULL &&
             strcmp(contact->node->status.trouble.text, why->text) != 0)
        pl_log(logger, PL_LOG_WARN, "cannot reach a node", "%s: %s", address, why->text);
}

/* A node that is stopping, or has just found its cluster, also hangs up. Only a repetition points to a wrong secret. */
static bool note_first_hang_up(struct pl_peer_node *node, const struct pl_contact *contact)
{
    bool had_hung_up = node->has_hung_up[contact->use];

    node->has_hung_up[contact->use] = contact->link.hung_up && !contact->greeted;
    return node->has_hung_up[contact->use] && !had_hung_up;
}

void pl_peer_node_lost(struct pl_contact *contact, const struct pl_reason *why)
{
    struct pl_peer_node *node = contact->node;

    if (contact->quiet || contact->peers->stopping)
        return;
    if (node != NULL && node->dialled[contact->use] == contact && note_first_hang_up(node, contact)) {
        node->dialled[contact->use] = NULL;
        contact->node = NULL;
        return;
    }
    log_loss(contact, why);
    if (node == NULL)
        return;
    if (node->links[contact->use] == contact)
        node->links[contact->use] = NULL;
    if (node->dialled[contact->use] == contact)
        node->dialled[contact->use] = NULL;
    if (contact->use == PL_LINK_CONSENSUS)
        memset(&node->beats, 0, sizeof node->beats);
    node->status.trouble = *why;
    node->status.was_refused = contact->refused;
    node->status.was_cut = contact->settled && !contact->refused;
    contact->node = NULL;
    pl_peers_show(contact->peers); /* or UPGRADE would count this node until the next tick */
}

/* --- dialling --- */

static bool is_loopback(const struct sockaddr *address)
{
    const struct in6_addr *six = &((const struct sockaddr_in6 *)address)->sin6_addr;

    if (address->sa_family == AF_INET)
        return ntohl(((const struct sockaddr_in *)address)->sin_addr.s_addr) >> 24 == IN_LOOPBACKNET;
    return address->sa_family == AF_INET6 && IN6_IS_ADDR_LOOPBACK(six);
}

static void cannot_dial(struct pl_peer_node *node, const char *sentence)
{
    char text[PL_ADDRESS_TEXT_MAX];

    node->status.was_cut = false;
    if (strcmp(node->status.trouble.text, sentence) == 0)
        return;
    pl_reason_set(&node->status.trouble, 0, "%s", sentence);
    pl_address_format(&node->status.address, text);
    pl_log(node->peers->options.logger, PL_LOG_WARN, "cannot reach a node", "%s: %s", text, sentence);
}

static const char *dial_at(struct pl_peer_node *node, enum pl_link_use use, uint32_t origin,
                           const union pl_endpoint *to)
{
    int number;

    if (node->peers->keys == NULL && !is_loopback(&to->any))
        return "it is on another machine, and that takes a cluster secret";
    number = pl_contact_dial(node, use, origin, to);
    return number == 0 ? NULL : strerror(number);
}

/* The addresses of the node's name take turns with the place where it was last seen. */
static const char *dial_by_name(struct pl_peer_node *node, enum pl_link_use use, uint32_t origin)
{
    const struct pl_lookup *lookup = &node->lookup;
    bool has_other = node->endpoint.any.sa_family != AF_UNSPEC && !pl_lookup_has(lookup, &node->endpoint);
    uint32_t count = lookup->count + has_other;
    const char *failure = "the host is not known";

    for (uint32_t i = 0; i < count && failure != NULL; i++) {
        uint32_t turn = (node->attempts + i) % count;
        const union pl_endpoint *to = turn < lookup->count ? &lookup->found[turn] : &node->endpoint;

        failure = pl_seeds_is_taken(node->peers, to, &node->status.address) ? "its name leads to another node"
                                                                            : dial_at(node, use, origin, to);
    }
    return failure;
}

const char *pl_peer_node_connect(struct pl_peer_node *node, enum pl_link_use use, uint32_t origin)
{
    union pl_endpoint numeric;

    if (pl_endpoint_parse(&node->status.address, &numeric))
        return dial_at(node, use, origin, &numeric);
    if (pl_peer_node_is_connected(node) && !node->is_guess)
        return dial_at(node, use, origin, &node->endpoint);
    return dial_by_name(node, use, origin);
}

/* A probe may reach a node that is connected already. It must not replace that node's link for consensus. */
static void dial_missing_links(struct pl_peer_node *node)
{
    const char *failure = NULL;

    for (int use = node->is_probe ? PL_LINK_REST : 0; use < PL_LINKS_KEPT && failure == NULL; use++)
        if (node->links[use] == NULL && node->dialled[use] == NULL)
            failure = pl_peer_node_connect(node, (enum pl_link_use)use, 0);
    node->attempts++;
    if (failure != NULL)
        cannot_dial(node, failure);
}

static void dial_when_looked_up(struct pl_peer_node *node, uint64_t now_ms)
{
    bool is_known = is_set(node->status.hello.directory);

    if (node->lookup.query != NULL && (!is_known || now_ms - node->resolving_since_ms < LOOKUP_MS))
        return;
    node->resolving_since_ms = 0;
    if (!is_known && node->lookup.count > 0 && pl_lookup_is_name(&node->status.address)) {
        pl_seeds_add(node);
        pl_peer_node_drop(node);
    } else {
        dial_missing_links(node);
    }
}

/* The pause grows, and no two nodes keep step. */
static uint32_t next_pause(struct pl_peer_node *node)
{
    uint32_t pause_ms = node->pause_ms;

    node->pause_ms = pause_ms * 2 < PAUSE_MAX_MS ? pause_ms * 2 : PAUSE_MAX_MS;
    return pause_ms / 2 + (uint32_t)(pl_random_next(&node->peers->options.random) % (pause_ms / 2 + 1));
}

/* Nobody has tried yet. */
static bool is_new(const struct pl_peer_node *node)
{
    return !is_set(node->status.hello.directory) && node->status.trouble.text[0] == '\0';
}

static uint32_t patience(const struct pl_peer_node *node)
{
    const uint8_t *self = node->peers->options.self.directory, *other = node->status.hello.directory;

    return is_set(other) && memcmp(self, other, PL_HELLO_ID_BYTES) > 0 ? LESS_EAGER_MS : 0;
}

void pl_peer_node_tick(struct pl_peer_node *node, uint64_t now_ms)
{
    bool whole = node->links[PL_LINK_CONSENSUS] != NULL && node->links[PL_LINK_REST] != NULL;
    bool busy = node->resolving_since_ms != 0 || node->dialled[PL_LINK_CONSENSUS] != NULL ||
                node->dialled[PL_LINK_REST] != NULL;

    for (int use = 0; use < PL_LINKS_KEPT; use++)
        if (node->links[use] != NULL && node->links[use]->link.heard_ms > node->heard_ms)
            node->heard_ms = node->links[use]->link.heard_ms;
    pl_lookup_poll(&node->lookup);
    if (node->resolving_since_ms != 0)
        dial_when_looked_up(node, now_ms);
    if (whole || busy || node->status.address.host[0] == '\0') {
        node->due_ms = 0;
        return;
    }
    if (node->due_ms == 0)
        node->due_ms = now_ms + (is_new(node) ? 0 : next_pause(node) + patience(node));
    if (now_ms < node->due_ms)
        return;
    node->due_ms = 0;
    node->resolving_since_ms = now_ms;
    pl_lookup_start(&node->lookup, &node->status.address);
    dial_when_looked_up(node, now_ms);
}
