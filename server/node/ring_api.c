/* SPDX-License-Identifier: MIT */
#include "node/internal.h"

#include "base/timed_wait.h"

#include <stdlib.h>

enum { REPORT_MS = 100, BUSY_PERCENT = 70 };

/* ---- roles and tables --------------------------------------------------------------------------------- */

static struct pl_group_role *find_role(struct pl_node *node, uint16_t group)
{
    struct pl_group_role *role = node->roles;

    while (role != NULL && role->group != group)
        role = role->next;
    return role;
}

struct pl_role *pl_node_role_in(struct pl_node *node, uint16_t group)
{
    struct pl_group_role *role;

    if (group == PL_META_GROUP)
        return &node->role;
    pthread_mutex_lock(&node->lock);
    role = find_role(node, group);
    if (role == NULL && (role = malloc(sizeof *role)) != NULL) {
        role->next = node->roles;
        role->group = group;
        pl_role_init(&role->role);
        pl_role_hear(&role->role, &(struct pl_role_news){ 0 });
        node->roles = role;
    }
    pthread_mutex_unlock(&node->lock);
    return role == NULL ? NULL : &role->role;
}

void pl_node_dissolve_roles(struct pl_node *node, const struct pl_ring *ring)
{
    for (struct pl_group_role *role = node->roles; role != NULL; role = role->next) {
        if (role->group > ring->last_group || pl_ring_find_group(ring, role->group) != NULL)
            continue;
        pl_role_hear(&role->role, &(struct pl_role_news){ 0 });
        pl_role_set_isolated(&role->role, true);
        atomic_store(&role->role.is_dissolved, true);
    }
}

bool pl_node_is_corrupt(struct pl_node *node)
{
    for (struct pl_group_role *role = node->roles; role != NULL; role = role->next)
        if (pl_role_is_corrupt(&role->role))
            return true;
    return pl_role_is_corrupt(&node->role);
}

struct pl_routing_table *pl_node_routing(struct pl_node *node)
{
    return &node->routing;
}

void pl_node_report_charges(struct pl_node *node, struct pl_buf *out)
{
    pl_limiters_report(&node->limiters, pl_clock_monotonic_ns(&node->options.clock), out);
}

void pl_node_hear_charges(struct pl_node *node, struct pl_bytes report)
{
    pl_limiters_hear(&node->limiters, report, pl_clock_monotonic_ns(&node->options.clock));
}

void pl_node_copy_tables(struct pl_node *node, struct pl_tables *tables)
{
    struct pl_tables *old = tables;

    pthread_mutex_lock(&node->lock);
    if (tables->catalog_version >= pl_node_catalog_version(node)) {
        old = node->copied_tables;
        node->copied_tables = tables;
        atomic_store(&node->catalog_version, tables->catalog_version);
    }
    pthread_mutex_unlock(&node->lock);
    pl_tables_unref(old);
}

struct pl_tables *pl_node_copied_tables(struct pl_node *node)
{
    struct pl_tables *tables;

    pthread_mutex_lock(&node->lock);
    tables = pl_tables_ref(node->copied_tables);
    pthread_mutex_unlock(&node->lock);
    return tables;
}

uint64_t pl_node_catalog_version(const struct pl_node *node)
{
    return atomic_load(&node->catalog_version);
}

/* ---- RPCs between groups ------------------------------------------------------------------------------ */

struct delivery {
    struct pl_driver_job job;
    size_t len;
    char bytes[];
};

static void deliver(struct pl_shard *shard, struct pl_driver_job *job)
{
    struct delivery *delivery = pl_container_of(job, struct delivery, job);

    pl_shard_receive_rpc(shard, pl_bytes(delivery->bytes, delivery->len));
    free(delivery);
}

void pl_node_receive_rpc(struct pl_node *node, uint16_t group, struct pl_bytes bytes)
{
    struct pl_host *host = bytes.len == 0 ? NULL : pl_host_hold_group(node, group);
    struct delivery *delivery = host == NULL ? NULL : malloc(sizeof *delivery + bytes.len);

    if (delivery != NULL) {
        *delivery = (struct delivery){ .job.body = deliver, .len = bytes.len };
        memcpy(delivery->bytes, bytes.data, bytes.len);
        pl_driver_run(host->replica->driver, &delivery->job);
    }
    pl_host_release(host);
}

static void send_rpc(struct pl_node *node, const struct pl_group_rpc *rpc)
{
    const struct pl_transport *transport = &node->cluster.transport;
    struct pl_role *role = pl_node_role_in(node, rpc->group);
    uint16_t leader = role == NULL ? 0 : pl_role_leader(role).node;

    if (leader == pl_datadir_facts(node->dir)->node)
        pl_node_receive_rpc(node, rpc->group, pl_buf_view(&rpc->bytes));
    else if (leader != 0 && transport->send_rpc != NULL)
        transport->send_rpc(transport->state, leader, rpc->group, pl_buf_view(&rpc->bytes));
}

/* ---- reports ------------------------------------------------------------------------------------------ */

static void announce(struct pl_node *node)
{
    if (node->cluster.transport.announce != NULL)
        node->cluster.transport.announce(node->cluster.transport.state);
}

/* Only this thread writes the report, so it reads it without the lock. */
void pl_host_serve_ring(struct pl_host *host, struct pl_shard *shard)
{
    struct pl_group_report lead = pl_shard_report_lead(shard);
    bool has_news = pl_shard_take_ring_change(shard) || !pl_group_report_equal(&lead, &host->report.lead);
    uint64_t now_ns = pl_clock_monotonic_ns(&host->node->options.clock);
    struct pl_replica_report report;

    for (struct pl_group_rpc *rpc = pl_shard_take_rpcs(shard), *next; rpc != NULL; rpc = next) {
        next = rpc->next;
        send_rpc(host->node, rpc);
        pl_group_rpc_free(rpc);
    }
    if (!has_news && !pl_timed_wait_passed(now_ns, host->report_ns, REPORT_MS))
        return;
    report = pl_shard_report(shard);
    host->report_ns = now_ns;
    pthread_mutex_lock(&host->lock);
    host->report = report;
    pthread_mutex_unlock(&host->lock);
    if (has_news)
        announce(host->node);
}

/*
 * Other nodes check a start by the first report, which may come before the shard's first turn. With zeroes for its health, the
 * planner would take the replica's disk for full or damaged.
 */
static struct pl_replica_report report_at_start(struct pl_host *host)
{
    struct pl_shard_stats stats = pl_driver_stats(host->replica->driver);

    return (struct pl_replica_report){ .id = host->replica->member_id,
                                       .group = host->group,
                                       .health = pl_shard_replica_health(&stats) };
}

static struct pl_replica_report report_of(struct pl_host *host)
{
    struct pl_replica_report report;
    struct pl_store_room room;

    pthread_mutex_lock(&host->lock);
    report = host->report;
    pthread_mutex_unlock(&host->lock);
    if (report.id == 0)
        report = report_at_start(host);
    /* NODE CHECK compares the followers with this, so it must not be old. */
    if (report.lead.term != 0 && pl_role_applied(host->replica->role) > report.health.applied_entry)
        report.health.applied_entry = pl_role_applied(host->replica->role);
    report.health.run = host->node->cluster.run;
    report.health.start_entry = host->replica->opened_entry;
    if (pl_store_room(host->replica->store, &room) == 0) {
        report.health.store_bytes = room.disk_bytes;
        report.health.live_bytes = room.live_bytes;
    }
    return report;
}

uint32_t pl_node_reports(struct pl_node *node, struct pl_replica_report out[PL_RING_HELD_MAX])
{
    struct pl_host *hosts[PL_RING_HELD_MAX];
    uint32_t count = pl_host_hold_all(node, hosts);

    for (uint32_t i = 0; i < count; i++) {
        out[i] = report_of(hosts[i]);
        pl_host_release(hosts[i]);
    }
    return count;
}

bool pl_node_leads_busy_group(struct pl_node *node)
{
    struct pl_host *hosts[PL_RING_HELD_MAX];
    uint32_t count = pl_host_hold_all(node, hosts);
    bool is_busy = false;

    for (uint32_t i = 0; i < count; i++) {
        struct pl_driver *driver = hosts[i]->replica->driver;

        is_busy = (pl_driver_cpu_percent(driver) > BUSY_PERCENT && pl_driver_stats(driver).leads) || is_busy;
        pl_host_release(hosts[i]);
    }
    return is_busy;
}

/* ---- the planner -------------------------------------------------------------------------------------- */

void pl_node_take_applied_ring(struct pl_node *node, struct pl_buf *out)
{
    pthread_mutex_lock(&node->lock);
    *out = node->applied_ring;
    node->applied_ring = (struct pl_buf){ 0 };
    pthread_mutex_unlock(&node->lock);
}

struct pl_planner_step pl_node_last_step(struct pl_node *node)
{
    struct pl_planner_step step;

    pthread_mutex_lock(&node->lock);
    step = node->step;
    pthread_mutex_unlock(&node->lock);
    return step;
}

struct visit {
    struct pl_driver_job job;
    struct pl_host *host;
    uint64_t known_version;
    struct pl_ring_request request[]; /* none: it only reads */
};

static void note_step(struct pl_host *host, const struct pl_planner_step *step)
{
    struct pl_node *node = host->node;
    bool is_new = true;

    if (host->group == PL_META_GROUP) {
        pthread_mutex_lock(&node->lock);
        is_new = strcmp(node->step.text.text, step->text.text) != 0;
        node->step = *step;
        pthread_mutex_unlock(&node->lock);
    }
    if (is_new && step->action > PL_PLAN_WAIT)
        pl_log(node->options.logger, PL_LOG_INFO, "changing the ring", "%s", step->text.text);
}

/* After a failure the next visit reads again. A version that cannot be stored must not cause one tick after the other. */
static void read_ring(struct pl_shard *shard, struct pl_driver_job *job)
{
    struct visit *visit = pl_container_of(job, struct visit, job);
    struct pl_host *host = visit->host;
    struct pl_buf newer = { 0 }, older;

    if (host->group == PL_META_GROUP && pl_shard_read_ring(shard, visit->known_version, &newer) == 0 &&
        newer.len > 0) {
        uint64_t version = pl_ring_version_of(pl_buf_view(&newer));

        pthread_mutex_lock(&host->node->lock);
        older = host->node->applied_ring;
        host->node->applied_ring = newer;
        pthread_mutex_unlock(&host->node->lock);
        newer = older;
        if (version > host->announced_version)
            announce(host->node);
        host->announced_version = version;
    }
    pl_buf_deinit(&newer);
    free(visit);
}

static void plan_and_read(struct pl_shard *shard, struct pl_driver_job *job)
{
    struct visit *visit = pl_container_of(job, struct visit, job);
    struct pl_planner_step step;

    if (pl_shard_plan(shard, visit->request, &step) == 0)
        note_step(visit->host, &step);
    read_ring(shard, job);
}

static bool needs_request(struct pl_host *host)
{
    return pl_role_lead_term(host->replica->role) != 0 ||
           (host->group == PL_META_GROUP && atomic_load(&host->node->routing.is_spread));
}

static void visit_host(struct pl_host *host, uint64_t known_version, const struct pl_ring_request *request)
{
    bool plans = request != NULL && needs_request(host);
    struct visit *visit =
        plans || host->group == PL_META_GROUP ? malloc(sizeof *visit + plans * sizeof *request) : NULL;

    if (visit == NULL)
        return;
    *visit = (struct visit){ { .body = plans ? plan_and_read : read_ring }, host, known_version };
    if (plans)
        visit->request[0] = *request;
    pl_driver_run(host->replica->driver, &visit->job);
}

void pl_node_visit_ring(struct pl_node *node, uint64_t known_version, const struct pl_ring_request *request)
{
    struct pl_host *hosts[PL_RING_HELD_MAX];

    for (uint32_t left = pl_host_hold_all(node, hosts); left-- > 0; pl_host_release(hosts[left]))
        visit_host(hosts[left], known_version, request);
}

struct question {
    struct pl_ring_request *request;
    struct pl_planner_step step;
};

static int ask_shard(struct pl_shard *shard, void *state)
{
    struct question *question = state;

    return pl_shard_plan(shard, question->request, &question->step);
}

int pl_node_ask_planner(struct pl_node *node, struct pl_ring_request *request, struct pl_reason *why)
{
    struct question question = { .request = request };
    struct pl_host *host = pl_host_hold(node);
    int rc;

    if (host == NULL)
        return PL_ENOTLEADER;
    /* A refusal, or a look at the ring, has no entry in the log. */
    rc = pl_replica_confirm_lead(host->replica);
    if (rc == 0)
        rc = pl_driver_call(host->replica->driver, ask_shard, &question);
    pl_host_release(host);
    return pl_reason_set(why, rc, "%s", question.step.text.text);
}
