/* SPDX-License-Identifier: MIT */
#include "daemon/membership/gossip.h"

#include "model/wire.h"

#include <sys/param.h>

enum { REPEAT_MS = 1000, SLOW_BYTES_PER_MS = 10 };

void pl_gossip_init(struct pl_gossip *gossip, const struct pl_logger *logger)
{
    gossip->logger = logger;
    pthread_mutex_init(&gossip->lock, NULL);
}

void pl_gossip_deinit(struct pl_gossip *gossip)
{
    pthread_mutex_destroy(&gossip->lock);
    pl_buf_deinit(&gossip->ring);
    pl_buf_deinit(&gossip->tables);
}

/* ---- receiving ---------------------------------------------------------------------------------------- */

void pl_gossip_hear(struct pl_gossip *gossip, enum pl_frame_kind kind, struct pl_bytes payload)
{
    struct pl_buf *kept = kind == PL_FRAME_RING ? &gossip->ring : &gossip->tables;

    pthread_mutex_lock(&gossip->lock);
    if (kind != PL_FRAME_RING || pl_ring_version_of(payload) >= pl_ring_version_of(pl_buf_view(kept))) {
        pl_buf_clear(kept);
        pl_buf_append_bytes(kept, payload);
    }
    pthread_mutex_unlock(&gossip->lock);
}

static struct pl_buf take_received(struct pl_gossip *gossip, struct pl_buf *kept)
{
    struct pl_buf taken;

    pthread_mutex_lock(&gossip->lock);
    taken = *kept;
    *kept = (struct pl_buf){ 0 };
    pthread_mutex_unlock(&gossip->lock);
    return taken;
}

static void log_failure(struct pl_gossip *gossip, int rc, const struct pl_reason *why)
{
    const char *text = pl_reason_text(why, rc);

    if (strcmp(text, gossip->failure.text) == 0)
        return;
    pl_reason_set(&gossip->failure, rc, "%s", text);
    pl_log(gossip->logger, PL_LOG_WARN, "cannot follow the ring", "%s", text);
}

static void take_tables(struct pl_gossip *gossip, struct pl_node *node)
{
    struct pl_buf bytes = take_received(gossip, &gossip->tables);
    struct pl_reason why = { { 0 } };
    struct pl_tables *tables = NULL;
    struct pl_fields in = { .rest = pl_buf_view(&bytes) };
    uint64_t version = pl_fields_take_u64(&in);
    int rc = in.failed ? 0 : pl_wire_read_tables(in.rest, &tables, &why);

    if (rc != 0) {
        log_failure(gossip, rc, &why);
    } else if (tables != NULL) {
        tables->catalog_version = version;
        pl_node_copy_tables(node, tables);
    }
    pl_buf_deinit(&bytes);
}

static int adopt(struct pl_gossip *gossip, struct pl_node *node, struct pl_bytes bytes, struct pl_ring *out)
{
    struct pl_reason why = { { 0 } };
    int rc = pl_ring_decode(bytes, out, &why);

    if (rc == 0) {
        rc = pl_node_adopt_ring(node, out, &why);
        gossip->lacks_ring = rc != 0;
    }
    if (rc == 0 || rc == PL_ENOTFOUND)
        return rc == 0 ? 1 : rc;
    log_failure(gossip, rc, &why);
    return 0;
}

int pl_gossip_take(struct pl_gossip *gossip, struct pl_node *node, uint64_t known_version,
                   struct pl_ring *out)
{
    struct pl_buf received = take_received(gossip, &gossip->ring), applied;
    struct pl_bytes newest = pl_buf_view(&received);
    int rc;

    take_tables(gossip, node);
    pl_node_take_applied_ring(node, &applied);
    if (pl_ring_version_of(pl_buf_view(&applied)) >= pl_ring_version_of(newest))
        newest = pl_buf_view(&applied);
    rc = pl_ring_version_of(newest) > known_version ? adopt(gossip, node, newest, out) : 0;
    pl_buf_deinit(&received);
    pl_buf_deinit(&applied);
    return rc;
}

/* ---- sending ------------------------------------------------------------------------------------------ */

uint64_t pl_gossip_tables_digest(struct pl_node *node)
{
    struct pl_tables *tables = pl_node_tables(node);
    uint64_t digest = pl_wire_tables_digest(tables);

    pl_tables_unref(tables);
    return digest;
}

static void spread_ring(struct pl_peers *peers, const struct pl_roster *roster)
{
    struct pl_buf bytes = { 0 };

    for (const struct pl_roster_node *to = roster->each + 1; to < roster->each + roster->count; to++) {
        if (to->status_ms == 0 || to->status.ring.version >= roster->ring.version)
            continue;
        if (bytes.len == 0)
            pl_ring_encode(&roster->ring, &bytes);
        if (pl_buf_status(&bytes) == 0)
            (void)pl_peers_post(peers, to->node, PL_FRAME_RING, 0, pl_buf_view(&bytes));
    }
    pl_buf_deinit(&bytes);
}

/* A catalog has a version once the ring has had several groups. Before that, only nodes without a replica need tables. */
static bool lacks_tables(const struct pl_ring_status *status, const struct pl_tables *tables)
{
    if (tables->catalog_version != 0)
        return status->catalog_version < tables->catalog_version;
    return !status->has_replica && status->tables_digest != pl_wire_tables_digest(tables);
}

/* It may still be on its way over a slow link. So the pause doubles, until it is as long as such a link would need. */
static void pause_after_tables(struct pl_gossip *gossip, uint64_t now_ms, size_t bytes, bool is_repeat)
{
    gossip->pause_ms = is_repeat ? MIN(2 * gossip->pause_ms + REPEAT_MS, bytes / SLOW_BYTES_PER_MS) : 0;
    gossip->repeat_ms = now_ms + gossip->pause_ms;
}

/* A catalog may be large, so the same one is not sent with every tick. */
static void spread_tables(struct pl_gossip *gossip, struct pl_node *node, struct pl_peers *peers,
                          const struct pl_roster *roster, bool may_repeat)
{
    struct pl_tables *tables =
        pl_node_catalog_version(node) != 0 ? pl_node_copied_tables(node) : pl_node_tables(node);
    uint64_t digest = pl_wire_tables_digest(tables) + tables->catalog_version;
    bool is_repeat = digest == gossip->sent_digest, is_lacked = false;
    struct pl_buf bytes = { 0 };

    for (const struct pl_roster_node *to = roster->each + 1; to < roster->each + roster->count; to++) {
        if (to->status.ring.version == 0 || !lacks_tables(&to->status.ring, tables))
            continue;
        is_lacked = is_lacked || to->connected;
        if (is_repeat && (!may_repeat || roster->now_ms < gossip->repeat_ms))
            continue;
        if (bytes.len == 0) {
            pl_fields_put(&bytes, tables->catalog_version, 8);
            pl_wire_write_tables(tables, &bytes);
        }
        if (pl_buf_status(&bytes) == 0)
            (void)pl_peers_post(peers, to->node, PL_FRAME_TABLES, 0, pl_buf_view(&bytes));
    }
    if (bytes.len > 0 || !is_lacked)
        pause_after_tables(gossip, roster->now_ms, bytes.len, is_repeat && is_lacked);
    gossip->sent_digest = digest;
    pl_buf_deinit(&bytes);
    pl_tables_unref(tables);
}

void pl_gossip_spread(struct pl_gossip *gossip, struct pl_node *node, struct pl_peers *peers,
                      const struct pl_roster *roster)
{
    const struct pl_node_standing *standing = &roster->standing;
    bool may_repeat = roster->now_ms - gossip->sent_ms >= REPEAT_MS;

    if (may_repeat)
        gossip->sent_ms = roster->now_ms;
    if (standing->leads || (may_repeat && (standing->replica != 0 || standing->leader == 0)))
        spread_ring(peers, roster);
    if (standing->leads || (may_repeat && standing->leader == 0 && pl_node_catalog_version(node) != 0))
        spread_tables(gossip, node, peers, roster, may_repeat);
}
