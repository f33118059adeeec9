/* SPDX-License-Identifier: MIT */
#include "node/replica/replica.h"

#include "engine/shard/archive/stamps.h"

#include <stdlib.h>

struct replica {
    struct pl_replica shared;
    struct pl_transport transport;
    struct pl_replica_callbacks callbacks;
    const struct pl_logger *logger;
    bool threads;
    const _Atomic uint64_t *requested_ns;
    struct pl_shard *shard; /* NULL once the driver owns it, or it is closed */
    bool is_running;
    uint16_t asked; /* the member that was asked last for a state transfer. The shard's thread's */
    atomic_int failed;
    pthread_mutex_t lock; /* of `tables` */
    atomic_uint tables_published;
    struct pl_tables *tables;
};

static struct replica *private_part(const struct pl_replica *replica)
{
    return pl_container_of(replica, struct replica, shared);
}

/* ---- the driver's callbacks --------------------------------------------------------------------------- */

static void finished(void *state, struct pl_operation *first)
{
    struct replica *r = state;

    r->callbacks.finished(r->callbacks.state, first);
}

static void invalidated(void *state)
{
    struct replica *r = state;

    r->callbacks.invalidated(r->callbacks.state);
}

static void streamed(void *state)
{
    struct replica *r = state;

    r->callbacks.streamed(r->callbacks.state);
}

static void publish_tables(void *state, struct pl_tables *tables)
{
    struct replica *r = state;
    struct pl_tables *old;

    pthread_mutex_lock(&r->lock);
    old = r->tables;
    r->tables = tables;
    pthread_mutex_unlock(&r->lock);
    pl_tables_unref(old);
    atomic_fetch_add(&r->tables_published, 1);
    r->callbacks.changed(r->callbacks.state);
}

static void failed(void *state, int rc, const char *message)
{
    struct replica *r = state;

    (void)message; /* the shard has logged it */
    atomic_store(&r->failed, rc);
}

static void turned(void *state, struct pl_shard *shard)
{
    struct replica *r = state;

    r->callbacks.turned(r->callbacks.state, shard);
}

static void publish_role(void *state, const struct pl_shard_role *role)
{
    struct replica *r = state;
    struct pl_shard_role by_nodes = *role;

    by_nodes.leader = pl_routing_table_node_of(r->shared.routing, role->leader);
    pl_role_publish(r->shared.role, &by_nodes);
}

/* A message to a replica that this node has not heard of yet is lost, which consensus allows. */
static void send_messages(void *state, struct pl_group_message *first)
{
    struct replica *r = state;

    for (struct pl_group_message **at = &first, *message; (message = *at) != NULL;) {
        message->node = pl_routing_table_node_of(r->shared.routing, message->consensus.to);
        if (message->node != 0) {
            at = &message->next;
        } else {
            *at = message->next;
            pl_group_message_free(message);
        }
    }
    if (first != NULL)
        r->transport.send(r->transport.state, first);
}

static void received(void *state, struct pl_group_message *message, int rc)
{
    struct replica *r = state;

    if (rc != 0)
        pl_log(r->logger, PL_LOG_WARN, "left out a message", "node %u of the cluster has sent what is none",
               message->consensus.from);
    r->transport.take_back(r->transport.state, message);
}

static void beat(void *state, uint64_t lead_term)
{
    struct replica *r = state;

    r->transport.beat(r->transport.state, r->shared.member_id, lead_term);
}

static void ask_copy(void *state, uint16_t from, struct pl_bytes request)
{
    struct replica *r = state;

    r->asked = from;
    if (r->transport.ask_copy != NULL)
        r->transport.ask_copy(r->transport.state, pl_routing_table_node_of(r->shared.routing, from),
                              r->shared.group, request);
}

/* ---- opening and closing ------------------------------------------------------------------------------ */

int pl_replica_open(const struct pl_replica_options *options, struct pl_replica **out, struct pl_reason *why)
{
    uint64_t opened_ns = pl_clock_monotonic_ns(&options->shard.clock);
    struct replica *r = malloc(sizeof *r);
    struct pl_shard *shard;
    int rc = r == NULL ? PL_ENOMEM : pl_shard_open(&options->shard, &shard, why);

    if (rc != 0) {
        free(r);
        return rc;
    }
    if (pl_shard_lead(shard) != NULL)
        pl_shard_share_time(shard, &options->role->time);
    *r = (struct replica){ .shared = { .store = pl_shard_store(shard),
                                       .state = pl_shard_state(shard),
                                       .counters = pl_shard_counters(shard),
                                       .left_out = pl_shard_left_out(shard),
                                       .invalidations = pl_shard_invalidations(shard),
                                       .vector_blocks = pl_shard_vector_blocks(shard),
                                       .text_copies = pl_shard_text_copies(shard),
                                       .sequences = pl_shard_sequences(shard),
                                       .due_notes = pl_shard_due_notes(shard),
                                       .lead = pl_shard_lead(shard),
                                       .locks = pl_shard_locks(shard),
                                       .may_lack_partitions = pl_shard_may_lack_partitions(shard),
                                       .role = options->role,
                                       .routing = options->routing,
                                       .dir = options->shard.dir,
                                       .owner = options->callbacks.state,
                                       .group = (uint16_t)options->shard.number,
                                       .member_id = options->shard.member_id,
                                       .opened_ns = opened_ns,
                                       .opened_term = pl_shard_stats(shard).term,
                                       .opened_entry = pl_shard_stats(shard).last_entry,
                                       .clock = options->shard.clock },
                           .transport = options->transport,
                           .callbacks = options->callbacks,
                           .logger = options->shard.logger,
                           .threads = options->threads,
                           .requested_ns = options->requested_ns,
                           .shard = shard };
    pthread_mutex_init(&r->lock, NULL);
    *out = &r->shared;
    return 0;
}

struct pl_shard *pl_replica_shard(struct pl_replica *replica)
{
    return private_part(replica)->shard;
}

int pl_replica_start(struct pl_replica *replica, struct pl_reason *why)
{
    struct replica *r = private_part(replica);
    struct pl_round_callbacks callbacks = { .finished = finished,
                                            .tables = publish_tables,
                                            .streamed = streamed,
                                            .invalidated = invalidated,
                                            .failed = failed,
                                            .turned = turned,
                                            .messages = send_messages,
                                            .received = received,
                                            .role = publish_role,
                                            .beat = beat,
                                            .ask_copy = ask_copy,
                                            .state = r };
    struct pl_state_sender_options sender = { .state = replica->state,
                                              .transport = &r->transport,
                                              .routing = replica->routing,
                                              .asked = &r->asked,
                                              .requested_ns = r->requested_ns,
                                              .group = replica->group,
                                              .clock = replica->clock,
                                              .logger = r->logger };
    int rc = pl_driver_start(r->shard, r->threads, &callbacks, &replica->driver, why);

    if (rc != 0)
        return rc;
    r->shard = NULL;
    r->is_running = true;
    sender.driver = replica->driver;
    if (r->threads)
        rc = pl_cold_loader_start(replica->state, replica->sequences->partition_count, finished, r,
                                  &replica->loader);
    return rc != 0 || r->transport.send_copy == NULL ? rc : pl_state_sender_start(&sender, &replica->sender);
}

int pl_replica_stop(struct pl_replica *replica, struct pl_reason *why)
{
    struct replica *r = private_part(replica);

    pl_shard_close(r->shard, false, NULL);
    r->shard = NULL;
    if (!r->is_running)
        return 0;
    r->is_running = false;
    pl_cold_loader_stop(replica->loader);
    pl_state_sender_stop(replica->sender);
    return pl_driver_stop(replica->driver, why);
}

void pl_replica_free(struct pl_replica *replica)
{
    struct replica *r;

    if (replica == NULL)
        return;
    r = private_part(replica);
    pl_replica_stop(replica, NULL);
    pl_state_sender_free(replica->sender);
    pl_tables_unref(r->tables);
    pthread_mutex_destroy(&r->lock);
    free(r);
}

/* ---- for any thread ----------------------------------------------------------------------------------- */

void pl_replica_receive(struct pl_replica *replica, struct pl_group_message *message)
{
    const struct pl_transport *transport = &private_part(replica)->transport;
    uint16_t sender = pl_routing_table_node_of(replica->routing, message->consensus.from);

    if (message->consensus.to == replica->member_id && sender == message->node)
        pl_driver_receive(replica->driver, message);
    else
        transport->take_back(transport->state, message);
}

struct pl_tables *pl_replica_tables(struct pl_replica *replica)
{
    struct replica *r = private_part(replica);
    struct pl_tables *tables;

    pthread_mutex_lock(&r->lock);
    tables = pl_tables_ref(r->tables);
    pthread_mutex_unlock(&r->lock);
    return tables;
}

int pl_replica_confirm_lead(const struct pl_replica *replica)
{
    if (pl_lead_is_sole(replica->lead))
        return 0;
    return pl_lead_term(replica->lead) == 0 ? PL_ENOTLEADER : pl_driver_confirm(replica->driver);
}

int pl_replica_failed(const struct pl_replica *replica)
{
    return atomic_load(&private_part(replica)->failed);
}

uint32_t pl_replica_stream_news(struct pl_replica *replica, uint32_t stream_id)
{
    return atomic_load(&pl_container_of(replica, struct replica, shared)->tables_published) +
           pl_sequences_news(replica->sequences, stream_id);
}
