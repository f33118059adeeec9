/* SPDX-License-Identifier: MIT */
#include "daemon/server.h"

#include "base/crash.h"
#include "base/descriptors.h"
#include "base/process.h"
#include "daemon/admin/port.h"
#include "daemon/banner.h"
#include "daemon/frontend.h"
#include "daemon/heap.h"
#include "daemon/input_watch.h"
#include "daemon/io_thread.h"
#include "daemon/membership/cluster.h"
#include "daemon/membership/rebuild.h"
#include "daemon/membership/rejoin.h"
#include "daemon/regions.h"
#include "daemon/rpc/link_pool.h"
#include "node/backup/scrub.h"
#include "node/script_poller.h"
#include "node/space_meter.h"
#include "storage/disk/quarantine.h"

#include <signal.h>
#include <stdlib.h>

/*
 * A node, the loops that serve its clients, the listeners, and the signals:
 *
 *     main thread    signals, accepting, one attachment of its own for RELOAD by SIGHUP or --watch
 *     loop threads   connections, each with an attachment
 *     regions thread one more loop, without clients, for global tables
 *     admin thread   probes and metrics, from before the first start until after the last stop
 *
 * Everything opens in that order and closes in reverse. To rebuild a corrupt replica, the server closes everything,
 * sets the files aside and starts again in the same process.
 */
struct server {
    const struct pl_config *config;
    struct pl_logger logger;
    struct pl_log_quota log_quota;
    struct pl_frontend front;    /* its certificate and its keys survive a rebuild */
    struct pl_admin_port *admin; /* NULL: --admin is off */
    struct pl_cluster *cluster;  /* NULL: this node is in none */
    struct pl_node *node;
    struct pl_local *local;         /* in a server for tests it owns `node`; else NULL */
    struct pl_link_pool *link_pool; /* in a cluster */
    struct pl_server_regions regions;
    struct pl_scrubber *scrubber; /* NULL: nothing is scrubbed */
    uint64_t ring_descriptors;    /* those that were reserved for a ring at the start */

    uv_loop_t uv;
    uv_async_t wake;
    atomic_bool has_cluster_news;
    struct pl_heap heap;
    struct pl_input_watch input;
    struct pl_attachment *attachment;
    struct pl_script_poller *poller; /* for --watch on a single server; else NULL */
    uint32_t reloads;                /* under way: the attachment must wait for them */
    bool has_logged_unused;
    bool stopping;
    int exit_code;

    struct pl_datadir_facts former; /* the member that this one is replacing; node 0: none */
    uint64_t corrupt_since_ms;      /* 0: no corruption was found while running */
    struct pl_reason obstacle;      /* to a rebuild, as last logged */
    enum { REBUILD_NO, REBUILD_IF_OTHERS_ANSWER, REBUILD_NOW } rebuild; /* after everything is closed */

    /* A new node whose number is taken closes everything too, and starts with an empty directory. */
    bool may_draw_again, draws_again;
    bool rejoins; /* so does a removed node with --rejoin */
};

/* --- opening --- */

static int failed(struct server *server, const char *what, int rc, const struct pl_reason *why)
{
    pl_log(&server->logger, PL_LOG_ERROR, what, "%s", pl_reason_text(why, rc));
    return rc;
}

static void reload_keys(struct server *server)
{
    pl_frontend_reload_keys(&server->front);
    if (server->regions.loop != NULL)
        uv_async_send(&server->regions.loop->wake);
}

static int read_regions(struct server *server)
{
    struct pl_reason why = { { 0 } };
    int rc = pl_server_regions_read(&server->regions, server->config, pl_frontend_keys(&server->front), &why);

    return rc == 0 ? 0 : failed(server, "cannot start", rc, &why);
}

static void linked(void *state, uint16_t node, uint32_t origin, struct pl_peer_socket socket)
{
    pl_link_pool_adopt(((struct server *)state)->link_pool, node, origin, socket);
}

static void refuse_clients(void *state)
{
    static const struct pl_reason why = {
        "this node is waiting for its place in a cluster with three voters"
    };
    struct server *server = state;

    pl_frontend_refuse_waiting(&server->front, &why);
}

static void wake_for_cluster(void *state)
{
    struct server *server = state;

    atomic_store(&server->has_cluster_news, true);
    uv_async_send(&server->wake);
}

static struct pl_cluster_options cluster_options(struct server *server, FILE *out)
{
    return (struct pl_cluster_options){
        .settings = server->config->cluster,
        .engine = server->config->engine,
        .watches_scripts = server->config->server.watches_scripts,
        .has_access_keys = pl_frontend_has_keys(&server->front),
        .is_open = server->config->server.is_open,
        .logger = &server->logger,
        .out = out,
        .linked = linked,
        .waiting = refuse_clients,
        .wake = wake_for_cluster,
        .state = server,
    };
}

static int open_cluster(struct server *server, FILE *out)
{
    struct pl_cluster_options options = cluster_options(server, out);
    struct pl_disk disk = pl_disk_system();
    struct pl_reason why = { { 0 } };
    int rc = pl_cluster_check(&options, &why);

    if (rc == 0 && options.settings.peer.host[0] != '\0')
        rc = pl_quarantine_resume(&disk, options.engine.path, &server->former, &why);
    if (server->former.node != 0)
        options.former = &server->former;
    if (rc == 0 && options.former != NULL)
        rc = pl_rejoin_resume(options.engine.path, &why);
    if (rc == 0 && options.settings.peer.host[0] != '\0')
        rc = pl_cluster_open(&options, &server->cluster, &why);
    return rc == 0 || rc == PL_ECLOSED ? rc : failed(server, "cannot start", rc, &why);
}

static int open_local(struct server *server, const struct pl_node_options *node, struct pl_reason *why)
{
    const struct pl_config *config = server->config;
    struct pl_local_options options = {
        .mode = config->local,
        .node = *node,
        .folder = config->server.in_memory ? NULL : config->engine.path,
        .account = config->http.account,
        .seed_path = config->server.seed,
        .seed_variables = config->server.seed_variables,
        .read_seed = config->read_seed,
    };
    int rc = pl_local_open(&options, &server->local, why);

    if (rc == 0)
        server->node = pl_local_main_node(server->local);
    return rc;
}

static int open_node(struct server *server)
{
    const struct pl_config *config = server->config;
    struct pl_reason why = { { 0 } };
    struct pl_node_options options = {
        .settings = config->engine,
        .reader_count = pl_frontend_loop_count(config) + pl_frontend_gateway_loop_count(config) + 5,
        .threads = true,
        .clock = pl_clock_system(),
        .clock_settle_ms = config->server.clock_settle_ms,
        .random = pl_random_system(),
        .logger = &server->logger,
    };
    int rc;

    pl_public_port_follow_reloads(&server->front.public_port, &options);
    if (server->cluster != NULL) {
        options.settings.index_wait_ms = &config->server.index_wait_ms;
        options.cluster = pl_cluster_node(server->cluster);
        server->front.clock = &options.cluster->clock;
        if (pl_cluster_partitions(server->cluster) != 0)
            options.settings.partitions = pl_cluster_partitions(server->cluster);
    }
    if (config->server.in_memory || config->local.imitates_local)
        rc = open_local(server, &options, &why);
    else
        rc = pl_node_open(&options, &server->node, &why);
    if (rc == PL_ECORRUPT && server->cluster != NULL)
        server->rebuild = REBUILD_IF_OTHERS_ANSWER;
    if (rc == 0)
        rc = pl_server_regions_open(&server->regions, config, server->node, server->cluster, &server->logger);
    return rc == 0 ? 0 : failed(server, "cannot start", rc, &why);
}

enum { ELECTION_WAIT_MS = 2400 }; /* for a new leader, after the election time-out has passed */

static void dial(void *cluster, uint16_t node, uint32_t origin)
{
    pl_cluster_dial_for_requests(cluster, node, origin);
}

static int open_forwarding(struct server *server)
{
    struct pl_link_pool_options options = {
        .role = pl_node_role(server->node),
        .self = pl_node_facts(server->node)->node,
        .loop_count = pl_frontend_loop_count(server->config),
        .gateway_loop_count = pl_frontend_gateway_loop_count(server->config),
        .has_reserve = server->config->server.io_threads == 0 && pl_frontend_loop_count(server->config) > 1,
        .dial = dial,
        .state = server->cluster,
        .wait_ms = 2 * (uint32_t)server->config->engine.election_timeout_ms + ELECTION_WAIT_MS,
        .waiting_max = PL_LINK_POOL_WAITING_MAX,
        .waiting_bytes_max = PL_LINK_POOL_WAITING_BYTES_MAX,
    };

    server->link_pool = pl_link_pool_new(&options);
    return server->link_pool != NULL ? 0 : failed(server, "cannot start", PL_ENOMEM, NULL);
}

static struct pl_loop_options loop_options(struct server *server)
{
    struct pl_loop_options options = pl_frontend_loop_options(&server->front);

    options.node = server->node;
    options.local = server->local;
    options.leniency = server->local == NULL ? NULL : pl_local_leniency(server->local);
    options.link_pool = server->link_pool;
    options.regions = server->regions.driver;
    return options;
}

enum { DESCRIPTORS_OF_CLUSTER = 32, DESCRIPTORS_OF_REGIONS = 64 };

/* Each I/O thread of each member has a link to the leader. In a ring, the links between all nodes count too. */
static uint64_t descriptors_of_cluster(const struct server *server)
{
    struct pl_ring ring;

    if (server->cluster == NULL)
        return 0;
    pl_node_ring_metadata(server->node, &ring);
    if (ring.version == 0 && server->config->cluster.bootstrap_expect > PL_MEMBERS_MAX)
        ring.node_count = server->config->cluster.bootstrap_expect;
    return DESCRIPTORS_OF_CLUSTER + (PL_MEMBERS_MAX + 1) * server->front.loop_count +
           (uint64_t)ring.node_count * (2 + server->front.loop_count);
}

/* At the start, the files of the replicas are open already, and descriptors_of_cluster() allows for the links. */
static uint64_t descriptors_of_ring(const struct server *server, const struct pl_ring *ring)
{
    enum { OF_REPLICA = 15 }; /* its store with a new piece, and its journal with the spare segments */
    uint32_t loops = server->front.loop_count;

    return (uint64_t)ring->node_count * (2 + loops) + (uint64_t)ring->group_count * loops +
           (uint64_t)OF_REPLICA * pl_ring_count_held(ring, pl_node_facts(server->node)->node);
}

static void note_ring_size(struct server *server)
{
    struct pl_ring ring;

    pl_node_ring_metadata(server->node, &ring);
    server->ring_descriptors = descriptors_of_ring(server, &ring);
}

static void follow_ring_size(struct server *server)
{
    uint64_t needed = descriptors_of_ring(server, pl_cluster_ring(server->cluster));

    pl_frontend_reserve_descriptors(
        &server->front, needed > server->ring_descriptors ? needed - server->ring_descriptors : 0);
}

static int start_store_readers(struct server *server)
{
    uint64_t every_ms = server->config->server.scrub_every_ms;
    int rc = server->local != NULL ? 0 : pl_space_meter_start(server->node);

    if (rc == 0 && server->local == NULL && every_ms != 0)
        rc = pl_scrubber_start(server->node, every_ms, &server->scrubber);
    return rc == 0 ? 0 : failed(server, "cannot start", rc, NULL);
}

static bool decide_to_join_again(struct server *server, int rc)
{
    server->draws_again =
        rc == PL_ECONFIG && server->may_draw_again && pl_cluster_drew_taken_number(server->cluster);
    server->rejoins = rc == PL_ECONFIG && pl_cluster_may_rejoin(server->cluster);
    return server->draws_again || server->rejoins;
}

/* The others are told where clients reach this server, so it listens for them already. */
static int connect_to_cluster(struct server *server)
{
    struct pl_reason why = { { 0 } };
    int rc = server->cluster == NULL
                 ? 0
                 : pl_cluster_connect(server->cluster, server->node, &server->front.listener.address, &why);

    if (rc == 0 || rc == PL_ECLOSED || decide_to_join_again(server, rc))
        return rc;
    return failed(server, "cannot start", rc, &why);
}

/* A node that joins knows the tables only now. */
static int start_regions(struct server *server)
{
    struct pl_loop_options options = loop_options(server);
    struct pl_reason why = { { 0 } };
    int rc = pl_server_regions_check(server->node, server->config, &why);

    options.runs_regions = true;
    if (rc == 0 && options.regions != NULL)
        rc = pl_loop_start(&options, &server->regions.loop);
    return rc == 0 ? 0 : failed(server, "cannot start", rc, &why);
}

/* --- signals and news --- */

static void close_own_handles(struct server *server)
{
    pl_cluster_stop_waking(server->cluster);
    pl_script_poller_stop(server->poller);
    server->poller = NULL;
    pl_input_watch_close(&server->input);
    pl_frontend_close_handles(&server->front);
    uv_close((uv_handle_t *)&server->wake, NULL);
}

/* Stop now or, while modules are being loaded, a little later: look_after_node() then calls this again. */
static void stop(struct server *server)
{
    server->stopping = true;
    pl_admin_port_show(server->admin, NULL);
    if (server->attachment == NULL)
        return;
    pl_frontend_close_listeners(&server->front);
    if (server->reloads > 0)
        return;
    pl_attachment_close(server->attachment);
    server->attachment = NULL;
    /* From now on a second signal ends the process at once. All acknowledged writes are on the disk. */
    close_own_handles(server);
}

static void told_to_stop(uv_signal_t *handle, int number)
{
    struct server *server = handle->data;

    pl_log(&server->logger, PL_LOG_INFO, "stopping", "signal %d: finishing what was asked", number);
    stop(server);
}

static void stop_without_input(void *state)
{
    struct server *server = state;

    pl_log(&server->logger, PL_LOG_INFO, "stopping", "%s", "standard input has ended");
    stop(server);
}

static void reloaded(void *state, int rc, const struct pl_reason *why, struct pl_bytes modules)
{
    struct server *server = state;

    (void)modules;
    server->reloads--;
    if (rc == 0)
        pl_log(&server->logger, PL_LOG_INFO, "loaded the Lua modules anew", "%s", "");
    else
        pl_log(&server->logger, PL_LOG_ERROR, "kept the old Lua modules", "%s", pl_reason_text(why, rc));
}

/* Empty `modules`: those of the directory. */
static void reload_modules(struct server *server, struct pl_bytes modules)
{
    int rc;

    server->reloads++;
    if (server->config->local.separates_pairs) {
        struct pl_reason why = { { 0 } };

        reloaded(server, pl_local_reload_pairs(server->local, &why), &why, pl_bytes(NULL, 0));
        return;
    }
    rc = pl_node_reload(server->attachment, modules, reloaded, server);
    if (rc != 0)
        reloaded(server, rc, NULL, pl_bytes(NULL, 0));
    pl_attachment_flush(server->attachment);
}

/* One reload at a time, so that older files cannot overtake newer ones. The end of a reload wakes the loop again. */
static void reload_saved_modules(struct server *server)
{
    struct pl_buf modules = { 0 };

    if (!server->config->server.watches_scripts || server->reloads > 0 || server->stopping)
        return;
    if (server->cluster != NULL ? pl_cluster_take_agreed_modules(server->cluster, &modules)
                                : pl_script_poller_take(server->poller, &modules))
        reload_modules(server, pl_buf_view(&modules));
    pl_buf_deinit(&modules);
}

static void show_at_admin_port(struct server *server)
{
    struct pl_admin_subject subject = {
        .node = server->node,
        .cluster = server->cluster,
        .loops = server->front.loops,
        .loop_count = server->front.loop_count,
        .gateway = server->front.public_port.gateway,
        .requests = server->front.requests,
        .certificate_expiry =
            server->front.tls->keys != NULL ? pl_tls_keys_expiry(server->front.tls->keys) : 0,
    };

    if (!server->stopping)
        pl_admin_port_show(server->admin, &subject);
}

static void reload_certificate(struct server *server)
{
    pl_client_tls_reload(server->front.tls, &server->logger);
    show_at_admin_port(server);
}

static void told_to_reload(uv_signal_t *handle, int number)
{
    struct server *server = handle->data;

    (void)number;
    reload_certificate(server);
    reload_keys(server);
    if (server->cluster != NULL || server->config->engine.scripts == NULL) /* otherwise with the modules */
        pl_public_port_reload(&server->front.public_port, &server->logger);
    if (server->cluster != NULL) {
        pl_cluster_warn_of_changed_secret(server->cluster);
        pl_log(&server->logger, PL_LOG_WARN, "kept the cluster's Lua modules", "%s",
               "SIGHUP does not change them; RELOAD does");
        return;
    }
    reload_modules(server, pl_bytes(NULL, 0));
}

/* Returns the first failure of a shard. */
static int look_after_pairs(struct server *server)
{
    struct pl_node *node;
    int rc = 0;

    for (uint32_t i = 0; rc == 0 && (node = pl_local_pair_node(server->local, i)) != NULL; i++) {
        pl_node_tick_log(node);
        pl_node_tick_clock(node);
        pl_node_tick_fence(node);
        rc = pl_node_failed(node);
    }
    return rc;
}

static void look_after_node(struct server *server)
{
    int rc;

    if (server->attachment == NULL)
        return;
    if (server->stopping) {
        stop(server);
        return;
    }
    rc = pl_node_failed(server->node);
    if (rc == 0)
        rc = look_after_pairs(server);
    if (rc == 0)
        return;
    if (rc == PL_ECORRUPT && server->cluster != NULL)
        server->rebuild = REBUILD_IF_OTHERS_ANSWER;
    server->exit_code = PL_EXIT_FAILURE;
    failed(server, "stopping: the shard has failed for good", rc, NULL);
    stop(server);
}

/* A node that is kept out would serve ever older data. */
static void look_after_cluster(struct server *server)
{
    struct pl_reason why;
    int rc = pl_cluster_tick(server->cluster, &why);

    if (server->cluster != NULL && !server->stopping)
        follow_ring_size(server);
    if (rc == 0 || server->stopping)
        return;
    server->exit_code = PL_EXIT_CONFIG;
    if (rc == PL_EAUTH)
        failed(server, "stopping: this node has no access keys", rc, &why);
    else if (!decide_to_join_again(server, rc))
        failed(server, "stopping: this node is no member any more", rc, &why);
    stop(server);
}

static void woken(uv_async_t *async)
{
    struct server *server = async->data;

    if (server->attachment == NULL)
        return;
    pl_attachment_deliver(server->attachment);
    pl_router_release_snapshot(pl_attachment_router(server->attachment));
    if (atomic_exchange(&server->has_cluster_news, false))
        look_after_cluster(server);
    reload_saved_modules(server);
    look_after_node(server);
}

/* Until it can be spared, a corrupt node keeps its files and its vote. */
static void consider_rebuild(struct server *server)
{
    struct pl_clock clock = pl_clock_system();
    uint64_t now_ms = pl_clock_monotonic_ns(&clock) / 1000000;
    struct pl_disk disk = pl_disk_system();
    struct pl_reason why = { { 0 } };
    struct pl_roster roster;

    if (server->corrupt_since_ms == 0)
        server->corrupt_since_ms = now_ms;
    if (now_ms - server->corrupt_since_ms < PL_REBUILD_ANNOUNCE_MS)
        return;
    pl_cluster_roster(server->cluster, &roster);
    if (pl_rebuild_check(&roster, &why) == 0 &&
        pl_quarantine_check(&disk, server->config->engine.path, &why) == 0) {
        server->rebuild = REBUILD_NOW;
        stop(server);
    } else if (strcmp(why.text, server->obstacle.text) != 0) {
        pl_log(&server->logger, PL_LOG_WARN, "the rebuild has to wait", "%s", why.text);
        server->obstacle = why;
    }
}

static void finish_rebuild(struct server *server)
{
    struct pl_disk disk = pl_disk_system();
    struct pl_reason why = { { 0 } };
    const char *path = server->config->engine.path;
    struct pl_roster roster;
    bool retains;
    int rc;

    pl_cluster_roster(server->cluster, &roster);
    if (!pl_rebuild_is_complete(&roster, server->former.node) || !pl_rebuild_has_all_leaders(&roster))
        return;
    server->former.node = 0;
    retains = pl_rejoin_must_retain(path);
    rc = retains ? pl_quarantine_retain(&disk, path, &why) : pl_quarantine_discard(&disk, path, &why);
    pl_rejoin_warn_of_retained(path, &server->logger);
    pl_log(&server->logger, PL_LOG_INFO, "rebuilt this replica", "%s",
           rc != 0   ? pl_reason_text(&why, rc)
           : retains ? "the old files are kept"
                     : "the damaged files are deleted");
}

static void look_after_replica(struct server *server)
{
    if (server->cluster == NULL || server->stopping)
        return;
    if (server->former.node != 0)
        finish_rebuild(server);
    if (pl_node_is_corrupt(server->node))
        consider_rebuild(server);
}

static void watched(uv_timer_t *timer)
{
    struct server *server = timer->data;

    pl_node_tick_log(server->node);
    pl_node_tick_clock(server->node);
    pl_node_tick_fence(server->node);
    pl_frontend_tick(&server->front);
    if (pl_file_watch_poll(&server->front.certificate_watch, uv_now(&server->uv)))
        reload_certificate(server);
    if (pl_file_watch_poll(&server->front.keys_watch, uv_now(&server->uv)))
        reload_keys(server);
    pl_public_port_tick(&server->front.public_port, server->config, server->cluster, &server->logger);
    pl_heap_tick(&server->heap, PL_FRONTEND_TICK_MS);
    look_after_cluster(server);
    look_after_replica(server);
    if (!server->has_logged_unused)
        server->has_logged_unused = pl_config_log_unused(server->config, server->cluster, &server->logger);
    reload_saved_modules(server);
    look_after_node(server);
}

static void wake(void *state)
{
    struct server *server = state;

    uv_async_send(&server->wake);
}

static int open_handles(struct server *server)
{
    int rc;

    rc = uv_loop_init(&server->uv);
    if (rc != 0)
        return failed(server, "cannot start", PL_ENOMEM, NULL);
    rc = uv_async_init(&server->uv, &server->wake, woken);
    if (rc != 0) {
        PL_ASSERT(uv_loop_close(&server->uv) == 0);
        return failed(server, "cannot start", PL_EIO, NULL);
    }
    pl_frontend_open_handles(&server->front, &server->uv);
    server->wake.data = server;
    return 0;
}

static int watch_signals(struct server *server)
{
    if (!pl_frontend_watch(&server->front, told_to_stop, told_to_reload, watched, server))
        return failed(server, "cannot watch signals", PL_EIO, NULL);
    return 0;
}

/* Before the node reads the modules, so that no change is missed. */
static int watch_scripts(struct server *server)
{
    const struct pl_config *config = server->config;
    struct pl_reason why = { { 0 } };
    int rc;

    if (!config->server.watches_scripts)
        return 0;
    if (config->engine.scripts == NULL)
        rc = pl_reason_set(&why, PL_ECONFIG, "--watch needs --scripts DIR");
    else if (config->cluster.peer.host[0] != '\0')
        rc = 0; /* see membership/module_watch.h */
    else
        rc =
            pl_script_poller_start(&config->engine, PL_SCRIPT_POLLER_PAUSE_MS, wake, server, &server->poller);
    return rc == 0 ? 0 : failed(server, "cannot start", rc, &why);
}

/* --- start to end --- */

static int start(struct server *server, FILE *out)
{
    int rc;

    rc = pl_frontend_check_access(&server->front);
    if (rc == 0)
        rc = pl_frontend_load_keys(&server->front);
    if (rc == 0)
        rc = pl_frontend_open_gateway(&server->front);
    if (rc == 0)
        rc = watch_scripts(server);
    if (rc == 0)
        rc = read_regions(server);
    if (rc == 0)
        rc = open_cluster(server, out);
    if (rc == 0)
        rc = open_node(server);
    if (rc == 0 && server->cluster != NULL)
        rc = open_forwarding(server);
    if (rc == 0)
        rc = pl_frontend_start_loops(&server->front, loop_options(server));
    if (rc == 0)
        rc = pl_frontend_listen(&server->front,
                                descriptors_of_cluster(server) +
                                    (server->regions.driver == NULL ? 0 : DESCRIPTORS_OF_REGIONS));
    if (rc == 0 && server->cluster != NULL)
        note_ring_size(server);
    if (rc == 0)
        rc = connect_to_cluster(server);
    if (rc == 0)
        rc = start_store_readers(server);
    if (rc == 0)
        rc = start_regions(server);
    /* Not earlier: until the loop runs, its attachment would keep a replica from being retired. */
    if (rc == 0)
        rc = pl_node_attach(server->node, wake, server, &server->attachment);
    return rc == 0 ? watch_signals(server) : rc;
}

static void close_all(struct server *server)
{
    pl_cluster_leave(server->cluster); /* first: clients may need long to take their replies */
    pl_scrubber_stop(server->scrubber);
    server->scrubber = NULL;
    pl_frontend_stop_loops(&server->front);
    if (server->regions.loop != NULL)
        pl_loop_stop(server->regions.loop);
    /* The loops wait for every request that is under way. */
    if (server->node != NULL) {
        pl_node_refuse_waiting_searches(server->node);
        pl_node_end_triggers(server->node);
    }
    pl_loop_join_all(&server->regions.loop, server->regions.loop != NULL);
    pl_frontend_join_loops(&server->front);
    pl_server_regions_close(&server->regions);
    pl_cluster_close_inbox(server->cluster);
    pl_link_pool_free(server->link_pool);
    if (server->local != NULL)
        pl_local_close(server->local);
    else
        pl_node_close(server->node);
    pl_cluster_close(server->cluster);
    pl_gateway_close(server->front.public_port.gateway);
}

/* The server may have started only in part: close what is open, including the handles on the loop. */
static void close_handles(struct server *server)
{
    if (server->attachment != NULL) {
        stop(server);
    } else if (!uv_is_closing((uv_handle_t *)&server->wake)) {
        pl_frontend_close_listeners(&server->front);
        close_own_handles(server);
    }
    uv_run(&server->uv, UV_RUN_DEFAULT);
    PL_ASSERT(uv_loop_close(&server->uv) == 0);
}

static void print_start(struct server *server, uint64_t start_ns, FILE *out)
{
    struct pl_banner banner = {
        .config = server->config,
        .logger = &server->logger,
        .node = server->node,
        .attachment = server->attachment,
        .cluster = server->cluster,
        .front = &server->front,
        .admin = server->admin != NULL ? &server->config->server.admin : NULL,
        .ready_ms = (uv_hrtime() - start_ns) / 1000000,
    };

    pl_banner_print(&banner, out);
}

/* Returns the exit code. */
static int serve(struct server *server, FILE *out)
{
    uint64_t start_ns = uv_hrtime();
    int rc = open_handles(server);

    if (rc != 0)
        return PL_EXIT_FAILURE;
    rc = pl_client_tls_open(server->front.tls, &server->logger);
    if (rc == 0)
        rc = start(server, out);
    if (rc == 0) {
        /* SIGHUP was ignored until now, and a node may have waited long. */
        pl_client_tls_reload_if_changed(server->front.tls, &server->logger);
        reload_keys(server);
        show_at_admin_port(server);
        server->has_logged_unused = pl_config_log_unused(server->config, server->cluster, &server->logger);
        print_start(server, start_ns, out);
        pl_process_notify_ready("running");
        if (server->config->local.exits_with_stdin)
            pl_input_watch_open(&server->input, &server->uv, stop_without_input, server);
        uv_run(&server->uv, UV_RUN_DEFAULT);
    }
    close_handles(server);
    close_all(server);
    if (rc == 0 || rc == PL_ECLOSED) /* PL_ECLOSED: a signal came while it waited for other nodes */
        return server->exit_code;
    return rc == PL_ECONFIG || rc == PL_EAUTH ? PL_EXIT_CONFIG : PL_EXIT_FAILURE;
}

static int begin_rebuild(struct server *server, FILE *out)
{
    struct pl_cluster_options options = cluster_options(server, out);
    struct pl_disk disk = pl_disk_system();
    struct pl_reason why = { { 0 } };
    int rc;

    signal(SIGHUP, SIG_IGN); /* its handler is closed, and it must not end the process */
    rc = server->rebuild == REBUILD_NOW ? 0 : pl_rebuild_probe(&options, &why);
    if (rc == 0)
        rc = pl_quarantine_begin(&disk, options.engine.path, &why);
    if (rc == 0)
        pl_log(&server->logger, PL_LOG_WARN, "rebuilding this replica",
               "the damaged files stay in %s/" PL_DATADIR_DAMAGED " until the data is copied from the leader",
               options.engine.path);
    else
        pl_log(
            &server->logger, PL_LOG_ERROR, "cannot rebuild this replica",
            "%s. Keep this directory. If the other nodes have a leader, start this node again, or replace it "
            "using an empty directory, --join and --name. Cut its journal only if it is the cluster's only "
            "node",
            pl_reason_text(&why, rc));
    return rc;
}

static int begin_anew(struct server *server)
{
    struct pl_disk disk = pl_disk_system();
    struct pl_reason why = { { 0 } };
    int rc;

    signal(SIGHUP, SIG_IGN); /* as above */
    pl_log(&server->logger, PL_LOG_WARN, "joining again", "%s", "another node has drawn the same number");
    rc = pl_quarantine_erase(&disk, server->config->engine.path, &why);
    return rc == 0 ? 0 : failed(server, "cannot start", rc, &why);
}

static int begin_rejoin(struct server *server, FILE *out)
{
    struct pl_cluster_options options = cluster_options(server, out);
    struct pl_reason why = { { 0 } };
    int rc;

    signal(SIGHUP, SIG_IGN); /* as above */
    rc = pl_rejoin_begin(&options, &why);
    return rc == 0 || rc == PL_ECLOSED ? rc : failed(server, "cannot start", rc, &why);
}

static int serve_and_rebuild(struct pl_config *current, struct pl_client_tls *tls, struct pl_keyring *keyring,
                             struct pl_admin_port *admin, FILE *out)
{
    enum { DRAWS_MAX = 4 };

    for (uint32_t draws = 1;;) {
        struct server server = {
            .config = current,
            .may_draw_again = draws < DRAWS_MAX,
            .logger = pl_frontend_logger(current),
            .front = { .config = current,
                       .logger = &server.logger,
                       .tls = tls,
                       .keyring = current->server.keys_file != NULL ? keyring : NULL,
                       .has_admin = admin != NULL },
            .admin = admin,
            .log_quota = { .lock = PTHREAD_MUTEX_INITIALIZER },
        };
        int exit_code;

        server.logger.quota = &server.log_quota;
        pl_frontend_share_log_level(&server.front, &server.logger);
        exit_code = serve(&server, out);
        if (server.rejoins) {
            int rc = begin_rejoin(&server, out);

            if (rc != 0)
                return rc == PL_ECLOSED ? PL_EXIT_OK : rc == PL_ECONFIG ? PL_EXIT_CONFIG : PL_EXIT_FAILURE;
        } else if (server.rebuild == REBUILD_NO && !server.draws_again) {
            if (exit_code == PL_EXIT_OK)
                pl_log(&server.logger, PL_LOG_INFO, "stopped", "%s", "");
            return exit_code;
        } else if ((server.draws_again ? begin_anew(&server) : begin_rebuild(&server, out)) != 0) {
            return PL_EXIT_FAILURE;
        }
        draws += server.draws_again;
        pl_frontend_keep_ports(&server.front, &current->server);
    }
}

int pl_server_run(const struct pl_config *config, FILE *out)
{
    struct pl_config current = *config;
    struct pl_logger logger = pl_frontend_logger(config);
    struct pl_client_tls tls = { .chain_path = config->server.tls_cert, .key_path = config->server.tls_key };
    struct pl_keyring keyring = { .lock = PTHREAD_MUTEX_INITIALIZER };
    struct pl_admin_port *admin = NULL;
    struct pl_reason why = { { 0 } };
    int rc, exit_code;

    pl_crash_report_to(&logger);
    pl_descriptors_raise_limit();
    pl_heap_keep_freed_memory();
    rc = current.server.admin.host[0] == '\0'
             ? 0
             : pl_admin_port_open(&current.server.admin, config->http.origins, &admin, &why);
    if (rc != 0) {
        pl_log(&logger, PL_LOG_ERROR, "cannot listen", "admin: %s", pl_reason_text(&why, rc));
        return rc == PL_ECONFIG ? PL_EXIT_CONFIG : PL_EXIT_FAILURE;
    }
    exit_code = serve_and_rebuild(&current, &tls, &keyring, admin, out);
    pl_keyring_deinit(&keyring);
    pl_tls_keys_free(tls.keys);
    pl_admin_port_close(admin);
    return exit_code;
}
