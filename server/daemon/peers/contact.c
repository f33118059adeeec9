/* SPDX-License-Identifier: MIT */
#include "daemon/peers/internal.h"

#include "storage/raft/message.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

enum {
    GREETING_MS = 5000,      /* for each step of a handshake */
    GREETING_MS_MAX = 60000, /* for all of them */
    STRANGER_MS = 1000,      /* in a crowd, until the first byte of who has come */
    ALIVE_MS = 1000,         /* the longest time without a frame */
    SILENCE_MS = 5000,
    RETIRED_MS = 1000,
};

static void opened(struct pl_peer_link *link);
static void received(struct pl_peer_link *link, const struct pl_frame *frame);
static void ended(struct pl_peer_link *link, const struct pl_reason *why);
static void closed(struct pl_peer_link *link);

static const struct pl_peer_link_events link_events = { opened, received, ended, closed };

static struct pl_contact *of_link(struct pl_peer_link *link)
{
    return pl_container_of(link, struct pl_contact, link);
}

/* --- beginning --- */

static struct pl_contact *new_contact(struct pl_peers *peers)
{
    struct pl_contact *contact = calloc(1, sizeof *contact);

    if (contact == NULL)
        return NULL;
    contact->peers = peers;
    contact->began_ms = contact->spoke_ms = uv_now(&peers->uv);
    contact->next = peers->contacts;
    contact->at = &peers->contacts;
    if (contact->next != NULL)
        contact->next->at = &contact->next;
    peers->contacts = contact;
    return contact;
}

static struct pl_peer_link_options options_of(struct pl_peers *peers)
{
    return (struct pl_peer_link_options){ .loop = &peers->uv,
                                          .scratch = peers->scratch,
                                          .keys = peers->keys,
                                          .events = &link_events,
                                          .handshaker = &peers->handshaker };
}

int pl_contact_dial(struct pl_peer_node *node, enum pl_link_use use, uint32_t origin,
                    const union pl_endpoint *to)
{
    struct pl_peer_link_options options = options_of(node->peers);
    struct pl_contact *contact = new_contact(node->peers);

    if (contact == NULL)
        return ENOMEM;
    contact->use = use;
    contact->origin = origin;
    contact->endpoint = *to;
    if (pl_peer_link_dial(&contact->link, &options, &to->any) != 0)
        return contact->link.dial_errno;
    if (use == PL_LINK_REQUESTS) {
        contact->quiet = true; /* the links that are kept report a lost node */
        contact->callee = node->status.hello.node;
    } else {
        contact->node = node;
        node->dialled[use] = contact;
    }
    return 0;
}

static void note_remote(struct pl_contact *contact)
{
    struct pl_remote remote;

    pl_link_remote(&contact->link.link, &remote);
    snprintf(contact->remote, sizeof contact->remote, "%s", remote.host);
}

void pl_contact_accept(struct pl_peers *peers, int fd)
{
    struct pl_peer_link_options options = options_of(peers);
    struct pl_contact *contact = new_contact(peers);

    if (contact == NULL) {
        close(fd);
        return;
    }
    if (pl_peer_link_accept(&contact->link, &options, fd) != 0)
        return;
    note_remote(contact);
    contact->link.reader.payload_max = PL_HELLO_BYTES_MAX;
}

/* --- sending --- */

struct pl_buf *pl_contact_begin(struct pl_peers *peers)
{
    pl_buf_clear(&peers->frame);
    pl_frame_begin(&peers->frame);
    return &peers->frame;
}

/* Without memory the frame is lost. What was gathered leaves with the next flush. */
void pl_contact_send_to_group(struct pl_contact *contact, enum pl_frame_kind kind, uint16_t group)
{
    struct pl_buf *out = &contact->peers->frame;

    if (pl_frame_finish(out, 0, kind, 0) != 0)
        return;
    pl_frame_set_group(out->data, group);
    pl_peer_link_send(&contact->link, pl_buf_view(out));
    contact->spoke_ms = uv_now(&contact->peers->uv);
}

void pl_contact_send(struct pl_contact *contact, enum pl_frame_kind kind)
{
    pl_contact_send_to_group(contact, kind, 0);
}

/* The caller of pl_peers_dial() knows a probe's address only by its names. */
static void report_call(const struct pl_peer_node *node, struct pl_hello *hello)
{
    const struct pl_peers *peers = node->peers;
    const struct pl_peers_events *events = &peers->options.events;

    for (uint32_t i = 0; i < peers->seed_count && node->is_probe; i++)
        if (pl_lookup_has(&peers->seeds[i].lookup, &node->endpoint))
            events->calling(events->state, &peers->seeds[i].name, hello);
    events->calling(events->state, &node->status.address, hello);
}

static void say_hello(struct pl_contact *contact)
{
    struct pl_peers *peers = contact->peers;
    struct pl_hello hello = peers->options.self;

    hello.use = contact->use;
    hello.wall_ms = pl_clock_wall_ms(&peers->options.clock);
    if (contact->node != NULL && peers->options.events.calling != NULL)
        report_call(contact->node, &hello);
    pl_hello_encode(&hello, pl_contact_begin(peers));
    pl_contact_send(contact, PL_FRAME_HELLO);
    (void)pl_peer_link_flush(&contact->link); /* a failure shows when reading ends, or by silence */
}

/* --- HELLO --- */

static void opened(struct pl_peer_link *link)
{
    struct pl_contact *contact = of_link(link);

    link->reader.payload_max = PL_HELLO_BYTES_MAX;
    note_remote(contact);
    if (link->dials)
        say_hello(contact);
}

void pl_contact_refuse(struct pl_contact *contact, const struct pl_reason *why)
{
    contact->refused = true;
    pl_buf_append_bytes(pl_contact_begin(contact->peers),
                        pl_bytes_shortened(pl_str(why->text), PL_REFUSAL_BYTES_MAX));
    pl_contact_send(contact, PL_FRAME_REFUSAL);
    (void)pl_peer_link_flush(&contact->link);
    pl_contact_end(contact, why);
}

static void settle(struct pl_contact *contact)
{
    if (!contact->link.dials)
        say_hello(contact);
    contact->link.reader.payload_max = PL_FRAME_PAYLOAD_MAX;
    if (contact->use == PL_LINK_REQUESTS)
        pl_peer_link_detach(&contact->link);
    else
        pl_peer_node_settle(contact);
}

/* A node that dials itself forgets the address, unless it is the name of another node and may be corrected. */
static void hear_itself(struct pl_contact *contact)
{
    static const struct pl_reason stale = { "its name leads to another node" };
    struct pl_peer_node *node = contact->node;

    if (!contact->link.dials) {
        contact->quiet = true;
        say_hello(contact);
    } else if (node != NULL && (node->is_probe || !pl_lookup_is_name(&node->status.address))) {
        pl_peer_node_drop(node);
        atomic_store(&contact->peers->has_reached_itself, true);
    } else {
        pl_contact_end(contact, &stale);
    }
}

static void hear_hello(struct pl_contact *contact, struct pl_bytes payload)
{
    struct pl_reason why = { { 0 } };
    int rc = pl_hello_decode(payload, &contact->hello, &why);

    contact->greeted = true;
    if (rc == 0 && contact->link.dials)
        pl_seeds_note_answer(contact);
    if (rc == 0 && pl_peer_node_is_self(contact->peers, &contact->hello)) {
        hear_itself(contact);
        return;
    }
    if (!contact->link.dials)
        contact->use = contact->hello.use;
    if (rc == 0)
        rc = pl_peer_node_judge(contact, &why);
    if (rc == 0 && contact->use == PL_LINK_REQUESTS)
        rc = pl_request_link_judge(contact, &why);
    if (rc == 0)
        settle(contact);
    else
        pl_contact_refuse(contact, &why);
}

static void hear_refusal(struct pl_contact *contact, struct pl_bytes payload)
{
    struct pl_reason sentence, why;

    contact->refused = true;
    pl_refusal_decode(payload, &sentence);
    pl_reason_set(&why, 0, "it refuses this node: %s", sentence.text);
    pl_contact_end(contact, &why);
}

/* --- messages --- */

/* How much was lent before. */
static size_t lend(struct pl_peers *peers, struct pl_group_message *message)
{
    size_t lent = 0;

    uv_mutex_lock(&peers->inbox_lock);
    if (peers->inbox_open) {
        lent = atomic_fetch_add(&peers->lent_bytes, message->entries.len + sizeof *message);
        peers->options.events.received(peers->options.events.state, message);
    } else {
        pl_group_message_free(message);
    }
    uv_mutex_unlock(&peers->inbox_lock);
    return lent;
}

static void deliver(struct pl_contact *contact, struct pl_group_message *message)
{
    struct pl_peers *peers = contact->peers;

    contact->beat_ms = uv_now(&peers->uv);
    message->node = contact->hello.node;
    if (lend(peers, message) < PL_PEERS_LENT_BYTES_MAX)
        return;
    pl_peer_link_hold(&contact->link);
    atomic_store(&peers->held, true);
    /* When enough was given back meanwhile, nobody will say so any more. */
    if (atomic_load(&peers->lent_bytes) < PL_PEERS_LENT_BYTES_MAX)
        uv_async_send(&peers->wake);
}

static void repeat_beat(struct pl_contact *contact, const struct pl_beat *beat)
{
    struct pl_group_message *message = calloc(1, sizeof *message);

    if (message == NULL)
        return;
    message->consensus = beat->message;
    deliver(contact, message);
}

/*
 * A long message takes long on a slow link, and the leaders' heartbeats wait behind it. As long as bytes of it come, the last
 * heartbeats are heard again, of the leaders that were alive when it began. They have their old clock values, so that they
 * confirm no read.
 */
static void hear_part(struct pl_contact *contact)
{
    if (contact->link.heard_ms <= contact->beat_ms || pl_frame_end(&contact->link.reader, NULL) == 0 ||
        atomic_load(&contact->peers->lent_bytes) >= PL_PEERS_LENT_BYTES_MAX)
        return;
    for (const struct pl_beat *beat = contact->beats.each; beat < contact->beats.each + PL_BEATS_MAX; beat++)
        if (beat->message.term != 0 && contact->message_ms <= beat->at_ms + SILENCE_MS)
            repeat_beat(contact, beat);
}

static void hear_message(struct pl_contact *contact, const struct pl_frame *frame)
{
    struct pl_group_message *message = NULL;
    struct pl_reason why = { { 0 } };
    int rc = pl_group_message_decode(frame->payload, &message, &why);

    if (rc == PL_ENOMEM)
        return; /* as if it had been lost on its way */
    if (rc == 0 && frame->kind == PL_FRAME_MESSAGE &&
        (message->consensus.from != contact->hello.node ||
         message->consensus.to != contact->peers->options.self.node))
        rc = pl_reason_set(&why, PL_ESYNTAX, "it sends a message from node %u to node %u, and is node %u",
                           message->consensus.from, message->consensus.to, contact->hello.node);
    if (rc == 0) {
        contact->message_ms = uv_now(&contact->peers->uv);
        pl_peers_note_beat(&contact->beats, &message->consensus, contact->message_ms);
        deliver(contact, message);
        return;
    }
    pl_group_message_free(message);
    pl_contact_refuse(contact, &why);
}

/* --- the rest --- */

/* A node on this machine may be reached from here at an address that leads nowhere, or elsewhere, from another one. */
static bool is_of_use(const struct pl_address *address, const struct pl_contact *contact)
{
    return !pl_peer_node_is_everywhere(address->host) &&
           (!pl_peer_node_is_loopback(address->host) || pl_peer_node_is_loopback(contact->remote));
}

void pl_contact_introduce(struct pl_contact *contact, const struct pl_peer_node *other)
{
    struct pl_address address = other->status.address;
    char text[PL_ADDRESS_TEXT_MAX];

    if (!is_of_use(&address, contact) &&
        (pl_address_parse(other->status.hello.peer_address, &address, NULL) != 0 ||
         !is_of_use(&address, contact)))
        return;
    pl_address_format(&address, text);
    pl_buf_append_bytes(pl_contact_begin(contact->peers), pl_str(text));
    pl_contact_send(contact, PL_FRAME_NEIGHBOUR);
}

static void hear_neighbour(struct pl_contact *contact, struct pl_bytes payload)
{
    char text[PL_ADDRESS_TEXT_MAX];
    struct pl_address address;
    struct pl_reason why;

    snprintf(text, sizeof text, "%.*s", (int)payload.len, payload.data);
    if (pl_address_parse(text, &address, &why) == 0)
        pl_peer_node_dial(contact->peers, &address, false);
    else
        pl_contact_refuse(contact, &why);
}

static void hear_post(struct pl_contact *contact, const struct pl_frame *frame)
{
    struct pl_peers *peers = contact->peers;
    const struct pl_peers_events *events = &peers->options.events;

    uv_mutex_lock(&peers->inbox_lock);
    if (peers->inbox_open && events->posted != NULL)
        events->posted(events->state, contact->hello.node, frame);
    uv_mutex_unlock(&peers->inbox_lock);
}

bool pl_contact_is_post(enum pl_frame_kind kind)
{
    return kind == PL_FRAME_COPY_REQUEST || kind == PL_FRAME_COPY_ANSWER || kind == PL_FRAME_STATUS ||
           kind == PL_FRAME_RING || kind == PL_FRAME_TABLES || kind == PL_FRAME_GROUP_RPC ||
           kind == PL_FRAME_CHARGES || kind == PL_FRAME_ROLL_CALL;
}

static bool is_for(const struct pl_contact *contact, enum pl_link_use use)
{
    return contact->settled && contact->use == use;
}

static void received(struct pl_peer_link *link, const struct pl_frame *frame)
{
    struct pl_contact *contact = of_link(link);
    struct pl_reason why;

    if (frame->kind == PL_FRAME_REFUSAL) {
        hear_refusal(contact, frame->payload);
    } else if (frame->kind == PL_FRAME_HELLO && !contact->greeted) {
        hear_hello(contact, frame->payload);
    } else if ((frame->kind == PL_FRAME_MESSAGE || frame->kind == PL_FRAME_REPLICA_MESSAGE) &&
               is_for(contact, PL_LINK_CONSENSUS)) {
        hear_message(contact, frame);
    } else if (frame->kind == PL_FRAME_NEIGHBOUR && is_for(contact, PL_LINK_REST)) {
        hear_neighbour(contact, frame->payload);
    } else if (pl_contact_is_post(frame->kind) && is_for(contact, PL_LINK_REST)) {
        hear_post(contact, frame);
    } else if (frame->kind != PL_FRAME_ALIVE || !contact->greeted) {
        pl_reason_set(&why, 0, "it sends a frame of kind %d out of turn", frame->kind);
        pl_contact_refuse(contact, &why);
    }
}

/* --- ending --- */

void pl_contact_end(struct pl_contact *contact, const struct pl_reason *why)
{
    if (contact->link.link.closing)
        return;
    pl_peer_link_close(&contact->link);
    pl_peer_node_lost(contact, why);
}

static void ended(struct pl_peer_link *link, const struct pl_reason *why)
{
    /* A caller that hangs up during the handshake has given up dialling. A wrong secret fails the handshake instead. */
    if (!link->dials && (!link->open || !link->greeted) && link->hung_up)
        return;
    pl_peer_node_lost(of_link(link), why);
}

static void closed(struct pl_peer_link *link)
{
    struct pl_contact *contact = of_link(link);

    pl_request_link_hand_over(contact);
    *contact->at = contact->next;
    if (contact->next != NULL)
        contact->next->at = contact->at;
    free(contact);
}

/*
 * A handshake that is given up is repeated, and a starved node has even less time for the next one. So it may go on
 * while it makes progress, unless its place is needed.
 */
static uint64_t greeting_limit_ms(const struct pl_contact *contact)
{
    const struct pl_peer_link *link = &contact->link;
    uint64_t limit_ms = contact->peers->slack.ms;

    if (contact->peers->is_crowded && !link->dials)
        return limit_ms + (link->greeted ? GREETING_MS : STRANGER_MS);
    limit_ms += GREETING_MS + (link->greeted ? link->heard_ms - contact->began_ms : 0);
    return limit_ms < GREETING_MS_MAX ? limit_ms : GREETING_MS_MAX;
}

void pl_contact_tick(struct pl_contact *contact, uint64_t now_ms)
{
    uint32_t silence_ms = SILENCE_MS + contact->peers->slack.ms;
    struct pl_reason why;

    if (contact->link.link.closing)
        return;
    hear_part(contact);
    if (contact->retired_ms != 0) {
        if (now_ms - contact->retired_ms >= RETIRED_MS)
            pl_peer_link_close(&contact->link);
    } else if (!contact->settled) {
        uint64_t limit_ms = greeting_limit_ms(contact);

        if (now_ms - contact->began_ms < limit_ms)
            return;
        pl_reason_set(&why, 0, "it did not say who it is within %u s", (unsigned)(limit_ms / 1000));
        pl_contact_end(contact, &why);
    } else if (!contact->link.held && now_ms - contact->link.heard_ms > silence_ms) {
        pl_reason_set(&why, 0, "nothing came from it for %u s", silence_ms / 1000);
        pl_contact_end(contact, &why);
    } else if (now_ms - contact->spoke_ms >= ALIVE_MS) {
        pl_contact_begin(contact->peers);
        pl_contact_send(contact, PL_FRAME_ALIVE);
        (void)pl_peer_link_flush(&contact->link);
    }
}
