/* SPDX-License-Identifier: MIT */
#include "daemon/peers/internal.h"

#include "storage/raft/message.h"

#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

enum {
    HEARTBEAT_MS = 50,
    BEAT_MS = 5000,             /* so long may a turn of the shard's thread take */
    UNSENT_BYTES_MAX = 8 << 20, /* a node that has so much to take gets no further message */
    KEPT_BYTES_MAX = 64 * 1024,
    CONTACTS_MAX = 128, /* beside those of known nodes; more wait until some have ended */
};

static void thread_main(void *arg);
static void woken(uv_async_t *async);
static void ticked(uv_timer_t *timer);

/* --- starting --- */

static void close_sockets(struct pl_peers *peers)
{
    while (peers->fd_count > 0)
        close(peers->fds[--peers->fd_count]);
}

static void free_memory(struct pl_peers *peers)
{
    close_sockets(peers);
    pl_tls_keys_free(peers->keys);
    free(peers->scratch);
    free(peers);
}

static int open_sockets(struct pl_peers *peers, struct pl_reason *why)
{
    int rc;

    if (peers->options.secrets == NULL && !pl_address_is_loopback(&peers->address)) {
        char text[PL_ADDRESS_TEXT_MAX];

        pl_address_format(&peers->address, text);
        return pl_reason_set(why, PL_ECONFIG,
                             "other machines reach %s, so the nodes need a secret: perilune secret makes one",
                             text);
    }
    rc = pl_address_listen(&peers->address, peers->fds, &peers->fd_count, why);
    /* At boot the name may not resolve yet, and systemd does not restart after a configuration error. */
    return rc == PL_ECONFIG ? PL_EIO : rc;
}

/* Other threads reach the loop through `wake`, so it must exist before the loop's thread. */
static int open_loop(struct pl_peers *peers)
{
    int rc = uv_loop_init(&peers->uv);

    if (rc != 0)
        return pl_error_from_errno(-rc);
    rc = uv_async_init(&peers->uv, &peers->wake, woken);
    if (rc != 0) {
        PL_ASSERT(uv_loop_close(&peers->uv) == 0);
        return pl_error_from_errno(-rc);
    }
    uv_timer_init(&peers->uv, &peers->tick);
    return 0;
}

static void complete_self(struct pl_peers *peers)
{
    struct pl_hello *self = &peers->options.self;

    if (self->run == 0)
        self->run = pl_random_next(&peers->options.random);
    if (self->peer_address[0] == '\0')
        pl_address_format(&peers->address, self->peer_address);
}

static int open_locks(struct pl_peers *peers)
{
    if (uv_mutex_init(&peers->lock) != 0)
        return PL_ENOMEM;
    if (uv_mutex_init(&peers->inbox_lock) == 0)
        return 0;
    uv_mutex_destroy(&peers->lock);
    return PL_ENOMEM;
}

static void close_locks(struct pl_peers *peers)
{
    uv_mutex_destroy(&peers->lock);
    uv_mutex_destroy(&peers->inbox_lock);
}

static int open_parts(struct pl_peers *peers, struct pl_reason *why)
{
    const struct pl_secrets *secrets = peers->options.secrets;
    int rc = open_sockets(peers, why);

    if (rc == 0 && secrets != NULL)
        rc = pl_tls_keys_new(secrets, &peers->keys, why);
    peers->options.secrets = NULL; /* lent only until here */
    peers->scratch = malloc(sizeof *peers->scratch);
    if (rc == 0)
        rc = peers->scratch == NULL ? PL_ENOMEM : open_locks(peers);
    if (rc != 0)
        return rc;
    rc = open_loop(peers);
    if (rc != 0)
        close_locks(peers);
    return rc;
}

static void close_handles(struct pl_peers *peers)
{
    uv_close((uv_handle_t *)&peers->wake, NULL);
    uv_close((uv_handle_t *)&peers->tick, NULL);
}

static void free_peers(struct pl_peers *peers)
{
    /* A handle that is still open here is a mistake of ours: it would be used after its memory is freed. */
    PL_ASSERT(uv_loop_close(&peers->uv) == 0);
    pl_buf_deinit(&peers->frame);
    close_locks(peers);
    free_memory(peers);
}

int pl_peers_start(const struct pl_peers_options *options, struct pl_peers **out, struct pl_reason *why)
{
    struct pl_peers *peers = calloc(1, sizeof *peers);
    int rc;

    if (peers == NULL)
        return PL_ENOMEM;
    peers->options = *options;
    peers->address = options->listen;
    peers->messages_end = &peers->messages;
    peers->orders_end = &peers->orders;
    rc = open_parts(peers, why);
    if (rc != 0) {
        free_memory(peers);
        return rc;
    }
    complete_self(peers);
    rc = uv_thread_create(&peers->thread, thread_main, peers);
    if (rc != 0) {
        close_handles(peers);
        uv_run(&peers->uv, UV_RUN_DEFAULT);
        free_peers(peers);
        return pl_error_from_errno(-rc);
    }
    *out = peers;
    return 0;
}

static uint32_t heartbeat_ms(const struct pl_peers *peers)
{
    return peers->options.heartbeat_ms == 0 ? HEARTBEAT_MS : peers->options.heartbeat_ms;
}

static void thread_main(void *arg)
{
    struct pl_peers *peers = arg;

    pthread_setname_np(pthread_self(), "pl-peers");
    pl_handshaker_open(&peers->handshaker, &peers->uv);
    uv_timer_start(&peers->tick, ticked, 0, heartbeat_ms(peers));
    uv_run(&peers->uv, UV_RUN_DEFAULT);
}

const struct pl_address *pl_peers_address(const struct pl_peers *peers)
{
    return &peers->address;
}

/* --- from other threads --- */

void pl_peers_send(struct pl_peers *peers, struct pl_group_message *first)
{
    struct pl_group_message **end = &first;

    if (first == NULL)
        return;
    while (*end != NULL)
        end = &(*end)->next;
    uv_mutex_lock(&peers->lock);
    *peers->messages_end = first;
    peers->messages_end = end;
    uv_mutex_unlock(&peers->lock);
    uv_async_send(&peers->wake);
}

static void free_order(struct pl_peers_order *order)
{
    pl_buf_deinit(&order->payload);
    free(order);
}

/* Takes the payload. */
static int give_order(struct pl_peers *peers, const struct pl_peers_order *wanted)
{
    struct pl_peers_order *order = malloc(sizeof *order);

    if (order == NULL)
        return PL_ENOMEM;
    *order = *wanted;
    uv_mutex_lock(&peers->lock);
    *peers->orders_end = order;
    peers->orders_end = &order->next;
    uv_mutex_unlock(&peers->lock);
    uv_async_send(&peers->wake);
    return 0;
}

/* With a copy of the payload. */
static int give_copy(struct pl_peers *peers, struct pl_peers_order order, struct pl_bytes payload)
{
    int rc;

    pl_buf_append_bytes(&order.payload, payload);
    rc = pl_buf_status(&order.payload);
    if (rc == 0)
        rc = give_order(peers, &order);
    if (rc != 0)
        pl_buf_deinit(&order.payload);
    return rc;
}

int pl_peers_dial(struct pl_peers *peers, const struct pl_address *address)
{
    return give_order(peers, &(struct pl_peers_order){ .what = PL_ORDER_DIAL, .address = *address });
}

void pl_peers_dial_for_requests(struct pl_peers *peers, uint16_t node, uint32_t origin)
{
    struct pl_peers_order order = { .what = PL_ORDER_DIAL_FOR_REQUESTS, .node = node, .origin = origin };

    (void)give_order(peers, &order);
}

int pl_peers_forget(struct pl_peers *peers, uint16_t node)
{
    return give_order(peers, &(struct pl_peers_order){ .what = PL_ORDER_FORGET, .node = node });
}

int pl_peers_post(struct pl_peers *peers, uint16_t node, enum pl_frame_kind kind, uint16_t group,
                  struct pl_bytes payload)
{
    PL_ASSERT(pl_contact_is_post(kind));
    return give_copy(
        peers, (struct pl_peers_order){ .what = PL_ORDER_POST, .node = node, .kind = kind, .group = group },
        payload);
}

void pl_peers_open_inbox(struct pl_peers *peers, bool open)
{
    uv_mutex_lock(&peers->inbox_lock);
    peers->inbox_open = open;
    uv_mutex_unlock(&peers->inbox_lock);
}

void pl_peers_take_back(struct pl_peers *peers, struct pl_group_message *message)
{
    atomic_fetch_sub(&peers->lent_bytes, message->entries.len + sizeof *message);
    pl_group_message_free(message);
    if (atomic_load(&peers->held))
        uv_async_send(&peers->wake);
}

static uint64_t monotonic_ms(const struct pl_peers *peers)
{
    return pl_clock_monotonic_ns(&peers->options.clock) / 1000000;
}

static struct pl_peers_leader *find_leader(struct pl_peers *peers, uint16_t member)
{
    for (int i = 0; i < PL_BEATS_MAX; i++)
        if (atomic_load(&peers->leaders[i].member) == member)
            return &peers->leaders[i];
    return NULL;
}

static struct pl_peers_leader *add_leader(struct pl_peers *peers, uint16_t member)
{
    for (int i = 0; i < PL_BEATS_MAX; i++) {
        unsigned nobody = 0;

        if (atomic_compare_exchange_strong(&peers->leaders[i].member, &nobody, member))
            return &peers->leaders[i];
    }
    return NULL;
}

void pl_peers_beat(struct pl_peers *peers, uint16_t member, uint64_t lead_term)
{
    struct pl_peers_leader *leader = find_leader(peers, member);

    if (leader == NULL && lead_term != 0)
        leader = add_leader(peers, member);
    if (leader == NULL)
        return;
    atomic_store(&leader->at_ms, monotonic_ms(peers));
    atomic_store(&leader->term, lead_term);
    if (lead_term == 0)
        atomic_store(&leader->member, 0);
}

uint32_t pl_peers_list(struct pl_peers *peers, struct pl_peer_status *out)
{
    uint32_t count;

    uv_mutex_lock(&peers->lock);
    count = peers->shown_count;
    memcpy(out, peers->shown, count * sizeof *out);
    uv_mutex_unlock(&peers->lock);
    return count;
}

uint32_t pl_peers_slack_ms(struct pl_peers *peers)
{
    return atomic_load(&peers->slack_ms);
}

bool pl_peers_has_reached_itself(struct pl_peers *peers)
{
    return atomic_load(&peers->has_reached_itself);
}

/* Under the lock. One that was started elsewhere may be known twice: rather the one that is connected. */
static const struct pl_peer_status *find_shown(const struct pl_peers *peers, uint16_t node)
{
    const struct pl_peer_status *found = NULL;

    for (uint32_t i = 0; i < peers->shown_count; i++)
        if (peers->shown[i].hello.node == node && (found == NULL || peers->shown[i].connected))
            found = &peers->shown[i];
    return found;
}

void pl_peer_client_address(const struct pl_peer_status *status, char text[PL_ADDRESS_TEXT_MAX])
{
    struct pl_address address;

    text[0] = '\0';
    if (pl_address_parse(status->hello.address, &address, NULL) != 0)
        return;
    if (pl_peer_node_is_everywhere(address.host))
        memcpy(address.host, status->address.host, sizeof address.host);
    if (address.host[0] != '\0')
        pl_address_format(&address, text);
}

void pl_peers_client_address(struct pl_peers *peers, uint16_t node, struct pl_buf *out)
{
    const struct pl_peer_status *status;
    char text[PL_ADDRESS_TEXT_MAX] = "";

    uv_mutex_lock(&peers->lock);
    status = find_shown(peers, node);
    if (status != NULL)
        pl_peer_client_address(status, text);
    uv_mutex_unlock(&peers->lock);
    pl_buf_append_bytes(out, pl_str(text));
}

/* --- messages --- */

/* What a leader says when it has no entries to send. */
static struct pl_consensus_message heartbeat_of(const struct pl_consensus_message *append)
{
    struct pl_consensus_message beat = *append;

    beat.last = beat.index;
    beat.entry_term = beat.index_term;
    beat.has_members = false;
    return beat;
}

/* That of the sender, or else the oldest. */
static struct pl_beat *find_beat(struct pl_beats *beats, uint16_t sender)
{
    struct pl_beat *oldest = beats->each;

    for (struct pl_beat *beat = beats->each; beat < beats->each + PL_BEATS_MAX; beat++) {
        if (beat->message.from == sender)
            return beat;
        if (beat->at_ms < oldest->at_ms)
            oldest = beat;
    }
    return oldest;
}

void pl_peers_note_beat(struct pl_beats *beats, const struct pl_consensus_message *message, uint64_t now_ms)
{
    struct pl_beat *beat = find_beat(beats, message->from);

    if (message->kind == PL_CONSENSUS_APPEND)
        *beat = (struct pl_beat){ .message = heartbeat_of(message), .at_ms = now_ms };
    else if (message->kind != PL_CONSENSUS_VOTE_REPLY && beat->message.from == message->from)
        beat->message.term = 0;
}

static void send_message(struct pl_peer_node *node, const struct pl_group_message *message)
{
    struct pl_contact *contact = node->links[PL_LINK_CONSENSUS];
    bool is_by_nodes = message->consensus.from == node->peers->options.self.node &&
                       message->consensus.to == node->status.hello.node;

    if (contact == NULL || pl_peer_link_unsent(&contact->link) >= UNSENT_BYTES_MAX)
        return;
    pl_group_message_encode(message, pl_contact_begin(node->peers));
    pl_contact_send(contact, is_by_nodes ? PL_FRAME_MESSAGE : PL_FRAME_REPLICA_MESSAGE);
    pl_peers_note_beat(&node->beats, &message->consensus, monotonic_ms(node->peers));
}

static void send_all(struct pl_peers *peers, struct pl_group_message *first)
{
    while (first != NULL) {
        struct pl_group_message *message = first;
        struct pl_peer_node *node = pl_peer_node_find(peers, message->node);

        first = message->next;
        if (node != NULL)
            send_message(node, message);
        pl_group_message_free(message);
    }
}

static void flush_all(struct pl_peers *peers)
{
    struct pl_reason why;

    for (struct pl_contact *contact = peers->contacts, *next; contact != NULL; contact = next) {
        int rc;

        next = contact->next;
        rc = contact->settled ? pl_peer_link_flush(&contact->link) : 0;
        if (rc != 0) {
            pl_reason_set(&why, rc, "%s", pl_error_sentence(rc));
            pl_contact_end(contact, &why);
        }
    }
    if (peers->frame.capacity > KEPT_BYTES_MAX) {
        pl_buf_deinit(&peers->frame);
        peers->frame = (struct pl_buf){ 0 };
    }
}

/* While the shard's thread shows life, and leads as it did. */
static bool still_leads(struct pl_peers *peers, const struct pl_consensus_message *beat, uint64_t now_ms)
{
    const struct pl_peers_leader *leader = beat->term == 0 ? NULL : find_leader(peers, beat->from);

    return leader != NULL && atomic_load(&leader->term) == beat->term &&
           now_ms <= atomic_load(&leader->at_ms) + BEAT_MS;
}

static void repeat_beats(struct pl_peers *peers)
{
    uint64_t now = monotonic_ms(peers);
    uint32_t late_ms = heartbeat_ms(peers) * 3 / 2;

    for (struct pl_peer_node *node = peers->nodes; node < peers->nodes + peers->node_count; node++)
        for (struct pl_beat *beat = node->beats.each; node->used && beat < node->beats.each + PL_BEATS_MAX;
             beat++)
            if (now >= beat->at_ms + late_ms && still_leads(peers, &beat->message, now))
                send_message(node, &(struct pl_group_message){ .consensus = beat->message });
}

static void post(struct pl_peers *peers, const struct pl_peers_order *order)
{
    struct pl_peer_node *node = pl_peer_node_find(peers, order->node);
    struct pl_contact *contact = node == NULL ? NULL : node->links[PL_LINK_REST];

    if (contact == NULL || pl_peer_link_unsent(&contact->link) >= UNSENT_BYTES_MAX)
        return;
    pl_buf_append_bytes(pl_contact_begin(peers), pl_buf_view(&order->payload));
    pl_contact_send_to_group(contact, order->kind, order->group);
}

/* --- turns --- */

static void obey(struct pl_peers *peers, struct pl_peers_order *first)
{
    while (first != NULL) {
        struct pl_peers_order *order = first;

        first = order->next;
        if (order->what == PL_ORDER_DIAL)
            pl_peer_node_dial(peers, &order->address, true);
        else if (order->what == PL_ORDER_DIAL_FOR_REQUESTS)
            pl_request_link_want(peers, order->node, order->origin);
        else if (order->what == PL_ORDER_FORGET)
            pl_peer_node_forget(peers, order->node);
        else
            post(peers, order);
        free_order(order);
    }
}

/* Enough of what was lent has come back. Whoever sends too much is held again by its next message. */
static void go_on(struct pl_peers *peers)
{
    if (atomic_load(&peers->lent_bytes) >= PL_PEERS_LENT_BYTES_MAX || !atomic_exchange(&peers->held, false))
        return;
    for (struct pl_contact *contact = peers->contacts, *next; contact != NULL; contact = next) {
        next = contact->next;
        if (!contact->link.held)
            continue;
        contact->link.heard_ms = uv_now(&peers->uv);
        pl_peer_link_go_on(&contact->link);
    }
}

static uint32_t count_contacts(const struct pl_peers *peers)
{
    uint32_t count = 0;

    for (const struct pl_contact *contact = peers->contacts; contact != NULL; contact = contact->next)
        count++;
    return count;
}

/*
 * Links live long, so it is enough to look for new ones at each tick. Without a free descriptor they wait.
 *
 * After an election, every loop of every node dials the new leader. Its heartbeats must not wait for all of them, so a
 * turn accepts one connection from each socket, and asks for another turn.
 */
static void accept_next(struct pl_peers *peers)
{
    uint32_t count_max = CONTACTS_MAX + PL_LINKS_KEPT * peers->node_count;

    peers->is_accepting = false;
    for (uint32_t i = 0; i < peers->fd_count && count_contacts(peers) < count_max; i++) {
        int fd = accept4(peers->fds[i], NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);

        if (fd < 0)
            continue;
        pl_contact_accept(peers, fd);
        peers->is_accepting = true;
        uv_async_send(&peers->wake);
    }
}

static void begin_stop(struct pl_peers *peers)
{
    peers->stopping = true;
    for (struct pl_contact *contact = peers->contacts; contact != NULL; contact = contact->next)
        pl_peer_link_close(&contact->link);
    for (struct pl_peer_node *node = peers->nodes; node < peers->nodes + peers->node_count; node++)
        pl_lookup_clear(&node->lookup);
    pl_seeds_clear(peers);
    pl_handshaker_close(&peers->handshaker);
    close_handles(peers);
}

static void woken(uv_async_t *async)
{
    struct pl_peers *peers = pl_container_of(async, struct pl_peers, wake);
    struct pl_group_message *messages;
    struct pl_peers_order *orders;
    bool stop;

    uv_mutex_lock(&peers->lock);
    messages = peers->messages;
    orders = peers->orders;
    stop = peers->stop_wanted;
    peers->messages = NULL;
    peers->messages_end = &peers->messages;
    peers->orders = NULL;
    peers->orders_end = &peers->orders;
    uv_mutex_unlock(&peers->lock);
    obey(peers, orders);
    send_all(peers, messages);
    if (stop) {
        begin_stop(peers);
        return;
    }
    flush_all(peers);
    go_on(peers);
    if (peers->is_accepting)
        accept_next(peers);
}

void pl_peers_show(struct pl_peers *peers)
{
    uint64_t now_ms = uv_now(&peers->uv);

    uv_mutex_lock(&peers->lock);
    peers->shown_count = 0;
    for (struct pl_peer_node *node = peers->nodes; node < peers->nodes + peers->node_count; node++) {
        struct pl_peer_status *to = &peers->shown[peers->shown_count];

        if (!node->used)
            continue;
        *to = node->status;
        to->connected = node->links[PL_LINK_CONSENSUS] != NULL;
        to->silent_ms = node->heard_ms == 0 ? UINT64_MAX : now_ms - node->heard_ms;
        peers->shown_count++;
    }
    uv_mutex_unlock(&peers->lock);
}

static bool is_crowded(const struct pl_peers *peers)
{
    uint32_t count = 0;

    for (const struct pl_contact *contact = peers->contacts; contact != NULL; contact = contact->next)
        count += !contact->settled && !contact->link.dials;
    return count >= CONTACTS_MAX / 2;
}

static void ticked(uv_timer_t *timer)
{
    struct pl_peers *peers = pl_container_of(timer, struct pl_peers, tick);
    uint64_t now_ms = uv_now(&peers->uv);

    pl_slack_tick(&peers->slack, heartbeat_ms(peers), now_ms);
    atomic_store(&peers->slack_ms, peers->slack.ms);
    peers->is_crowded = is_crowded(peers);
    if (!peers->is_accepting)
        accept_next(peers);
    for (struct pl_contact *contact = peers->contacts, *next; contact != NULL; contact = next) {
        next = contact->next;
        pl_contact_tick(contact, now_ms);
    }
    for (struct pl_peer_node *node = peers->nodes; node < peers->nodes + peers->node_count; node++)
        if (node->used)
            pl_peer_node_tick(node, now_ms);
    pl_seeds_tick(peers, now_ms);
    repeat_beats(peers);
    flush_all(peers);
    pl_peers_show(peers);
}

/* --- ending --- */

void pl_peers_stop(struct pl_peers *peers)
{
    uv_mutex_lock(&peers->lock);
    peers->stop_wanted = true;
    uv_mutex_unlock(&peers->lock);
    uv_async_send(&peers->wake);
    uv_thread_join(&peers->thread);
    /* What came after the last turn. */
    peers->stopping = true;
    while (peers->messages != NULL) {
        struct pl_group_message *next = peers->messages->next;

        pl_group_message_free(peers->messages);
        peers->messages = next;
    }
    while (peers->orders != NULL) {
        struct pl_peers_order *next = peers->orders->next;

        free_order(peers->orders);
        peers->orders = next;
    }
    PL_ASSERT(atomic_load(&peers->lent_bytes) == 0);
    free_peers(peers);
}
