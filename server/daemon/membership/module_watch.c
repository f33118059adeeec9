/* SPDX-License-Identifier: MIT */
#include "daemon/membership/module_watch.h"

#include "daemon/membership/roll_call.h"
#include "engine/script/modules/pack.h"
#include "node/script_poller.h"
#include "node/scripts.h"

enum {
    HASH_BYTES = 1 + 8,
    UNWATCHED_PAUSE_MS = 5000, /* between two readings that only serve the metric */
    SEND_MS = 500,
    FRESH_MS = 3000,
    AGREED_MS = 1000,
    GO_BACK_MS = 10000, /* a node that has got RELOAD may not have reported its new files yet */
    RETRY_MS_MIN = 4000,
    RETRY_MS_MAX = 64000,
};

int pl_module_watch_open(struct pl_module_watch *watch, const struct pl_cluster_options *options)
{
    uint32_t pause_ms = options->watches_scripts ? PL_SCRIPT_POLLER_PAUSE_MS : UNWATCHED_PAUSE_MS;

    if (options->engine.scripts == NULL)
        return 0;
    return pl_script_poller_start(&options->engine, pause_ms, NULL, NULL, &watch->poller);
}

void pl_module_watch_close(struct pl_module_watch *watch)
{
    pl_script_poller_stop(watch->poller);
    pl_buf_deinit(&watch->packed);
}

/* ---- frames ------------------------------------------------------------------------------------------- */

void pl_module_watch_hear(struct pl_roster_node *from, struct pl_bytes payload, uint64_t now_ms)
{
    if (payload.len >= HASH_BYTES && payload.data[0] == PL_ROLL_CALL_MODULES)
        from->modules_hash = pl_get_le64(payload.data + 1);
    if (payload.len >= HASH_BYTES + 8 && payload.data[0] == PL_ROLL_CALL_MODULES)
        from->reloaded_ms = (int64_t)pl_get_le64(payload.data + HASH_BYTES);
    if (payload.len > HASH_BYTES && payload.data[0] == PL_ROLL_CALL_MODULE_FILES)
        from->files = (struct pl_module_files){ .hash = pl_get_le64(payload.data + 1),
                                                .is_superseded = payload.data[HASH_BYTES] != 0,
                                                .heard_ms = now_ms };
}

static bool has_reported(const struct pl_roster *roster, const struct pl_roster_node *node)
{
    return node->files.heard_ms != 0 && roster->now_ms < node->files.heard_ms + FRESH_MS;
}

static void send_hashes(const struct pl_module_watch *watch, const struct pl_roster *roster,
                        struct pl_peers *peers)
{
    char files[HASH_BYTES + 1] = { PL_ROLL_CALL_MODULE_FILES },
                            modules[HASH_BYTES + 8] = { PL_ROLL_CALL_MODULES };

    pl_put_le64(files + 1, watch->own.hash);
    files[HASH_BYTES] = (char)watch->own.is_superseded;
    pl_put_le64(modules + 1, roster->standing.modules_hash);
    pl_put_le64(modules + HASH_BYTES, (uint64_t)roster->standing.reloaded_ms);
    for (const struct pl_roster_node *to = roster->each + 1; to < roster->each + roster->count; to++) {
        if (!pl_roll_call_reaches(to))
            continue;
        if (watch->poller != NULL && to->node == roster->standing.leader)
            (void)pl_peers_post(peers, to->node, PL_FRAME_ROLL_CALL, 0, pl_bytes(files, sizeof files));
        if (roster->standing.leads)
            (void)pl_peers_post(peers, to->node, PL_FRAME_ROLL_CALL, 0, pl_bytes(modules, sizeof modules));
    }
}

/* ---- deciding ----------------------------------------------------------------------------------------- */

uint64_t pl_module_watch_running_hash(const struct pl_roster *roster)
{
    const struct pl_roster_node *leader = pl_roster_find(roster, roster->standing.leader);

    if (roster->standing.whole)
        return roster->standing.modules_hash;
    return leader == NULL ? 0 : leader->modules_hash;
}

/*
 * Any two majorities of the voters share a node, so nodes that were away cannot agree on old files. After a RELOAD, though, the
 * only node with the new files may be away. So superseded files need all members.
 */
static bool all_agree(const struct pl_module_watch *watch, const struct pl_roster *roster, bool *goes_back)
{
    uint32_t votes = pl_roster_votes(roster, roster->each);
    bool is_any_away = false;

    *goes_back = watch->own.is_superseded;
    for (const struct pl_roster_node *node = roster->each + 1; node < roster->each + roster->count; node++) {
        if (!pl_roster_is_member(roster, node))
            continue;
        if (!node->connected) {
            is_any_away = true;
            continue;
        }
        if (!has_reported(roster, node) || node->files.hash != watch->own.hash)
            return false;
        *goes_back = *goes_back || node->files.is_superseded;
        votes += pl_roster_votes(roster, node);
    }
    return 2 * votes > roster->standing.members.voter_count && !(*goes_back && is_any_away);
}

void pl_module_watch_compare(struct pl_module_watch *watch, const struct pl_roster *roster)
{
    uint64_t running = pl_module_watch_running_hash(roster);
    bool differs = running != watch->own.hash, goes_back = false;

    /* An empty folder, as the package installs it, says nothing about what should run. */
    if (running != 0) {
        watch->run_hash = differs ? watch->run_hash : running;
        watch->own.is_superseded = watch->run_hash != 0 && differs;
        atomic_store(&watch->differs,
                     differs && (watch->own.hash == 0 || !pl_pack_is_empty(pl_buf_view(&watch->packed))));
    }
    if (!differs || !roster->standing.leads || !all_agree(watch, roster, &goes_back)) {
        watch->agreed_hash = 0;
    } else if (watch->agreed_hash != watch->own.hash || watch->replaced_hash != running) {
        watch->agreed_hash = watch->own.hash;
        watch->replaced_hash = running;
        watch->due_ms = roster->now_ms + (goes_back ? GO_BACK_MS : AGREED_MS);
        watch->retry_ms = RETRY_MS_MIN;
    }
}

/* A reload can fail for reasons that pass, such as a full disk. */
bool pl_module_watch_take(struct pl_module_watch *watch, uint64_t now_ms, struct pl_buf *modules)
{
    if (watch->agreed_hash == 0 || now_ms < watch->due_ms)
        return false;
    watch->due_ms = now_ms + watch->retry_ms;
    if (watch->retry_ms < RETRY_MS_MAX)
        watch->retry_ms *= 2;
    pl_buf_append_bytes(modules, pl_buf_view(&watch->packed));
    return pl_buf_status(modules) == 0;
}

/* ---- the tick ----------------------------------------------------------------------------------------- */

static void take_files(struct pl_module_watch *watch, const struct pl_cluster_options *options,
                       struct pl_node *node)
{
    struct pl_reason why = { { 0 } };
    struct pl_buf packed = { 0 };
    uint64_t hash;
    int rc;

    if (!pl_script_poller_take(watch->poller, &packed))
        return;
    hash = packed.len == 0 ? 0 : pl_pack_hash(pl_buf_view(&packed));
    if (hash != watch->own.hash)
        watch->own = (struct pl_module_files){ .hash = hash };
    if (hash != 0 && hash != watch->run_hash)
        watch->run_hash = 0;
    pl_buf_deinit(&watch->packed);
    watch->packed = packed;
    if (!options->watches_scripts)
        return;
    rc = pl_node_read_script_settings(node, &why); /* each node has its own, so they need no agreement */
    if (rc == 0 && hash == 0)
        rc = pl_reason_set(&why, PL_EIO, "the files in %s cannot be read", options->engine.scripts);
    if (rc != 0)
        pl_log(options->logger, PL_LOG_ERROR, "kept the old Lua modules", "%s", pl_reason_text(&why, rc));
}

void pl_module_watch_tick(struct pl_module_watch *watch, const struct pl_cluster_options *options,
                          const struct pl_roster *roster, struct pl_node *node, struct pl_peers *peers)
{
    if (watch->poller != NULL) {
        take_files(watch, options, node);
        pl_module_watch_compare(watch, roster);
    }
    if (roster->now_ms - watch->sent_ms < SEND_MS)
        return;
    watch->sent_ms = roster->now_ms;
    send_hashes(watch, roster, peers);
}
