/* SPDX-License-Identifier: MIT */
#include "storage/ring/metadata.h"

#include "base/fields.h"

/*
 * Numbers are little-endian. A list follows its length, which is a u8 unless it says otherwise:
 *
 *     revision u8 ▸ version u64 ▸ group count u8 ▸ last id u16 ▸ last group u16 ▸ last epoch u32 ▸ groups wanted u16 ▸
 *     paused u8 ▸ old ids ▸ nodes ▸ groups, without their length ▸ owners, behind a u16 ▸ moves ▸
 *     gathered entry u64 ▸ only in revision 4: stamp u64
 *
 *     node      id u16 ▸ state u8 ▸ groups u8 ▸ has set them u8 ▸ directory ▸ name ▸ zone, each text as a list of bytes
 *     group     id, home, founder, guest u16 ▸ dissolving, uneven u8 ▸ guest term, version u64 ▸ last epoch u32 ▸
 *               replicas
 *     replica   id u16 ▸ node u16 ▸ leaving u8 ▸ added u32
 *     owner     group u16 ▸ epoch u32 ▸ pinned u32 ▸ hot u8
 *     move      epoch u32 ▸ partition, from, to u16 ▸ state u8
 *
 * This form is frozen, and every later release must read it. Any node may rewrite the metadata, so a field that it would skip
 * would be lost. To add one, give the new form the next revision and keep the first three fields where they are. Write it
 * only once the cluster has enabled a feature for it (base/feature.h), which all nodes must know. Until then write this one.
 */
enum { VERSION_AT = 1, GROUP_COUNT_AT = VERSION_AT + 8 };

const struct pl_ring_node *pl_ring_find_node(const struct pl_ring *ring, uint16_t node)
{
    for (uint32_t i = 0; i < ring->node_count; i++)
        if (ring->nodes[i].id == node)
            return &ring->nodes[i];
    return NULL;
}

const struct pl_ring_group *pl_ring_find_group(const struct pl_ring *ring, uint16_t group)
{
    for (uint32_t i = 0; i < ring->group_count; i++)
        if (ring->groups[i].id == group)
            return &ring->groups[i];
    return NULL;
}

const struct pl_ring_replica *pl_ring_find_replica(const struct pl_ring_group *group, uint16_t id)
{
    for (uint32_t i = 0; group != NULL && i < group->replica_count; i++)
        if (group->replicas[i].id == id)
            return &group->replicas[i];
    return NULL;
}

const struct pl_ring_replica *pl_ring_replica_on(const struct pl_ring_group *group, uint16_t node)
{
    for (uint32_t i = 0; group != NULL && i < group->replica_count; i++)
        if (group->replicas[i].node == node)
            return &group->replicas[i];
    return NULL;
}

const struct pl_ring_move *pl_ring_move_of(const struct pl_ring *ring, uint16_t group)
{
    for (uint32_t i = 0; i < ring->move_count; i++)
        if (ring->moves[i].from == group || ring->moves[i].to == group)
            return &ring->moves[i];
    return NULL;
}

uint32_t pl_ring_count_held(const struct pl_ring *ring, uint16_t node)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < ring->group_count; i++)
        count += pl_ring_replica_on(&ring->groups[i], node) != NULL;
    return count;
}

uint32_t pl_ring_count_owned(const struct pl_ring *ring, uint16_t group)
{
    uint32_t count = 0;

    for (uint32_t p = 0; p < ring->partition_count; p++)
        count += ring->owners[p].group == group;
    return count;
}

static bool is_old_id(const struct pl_ring *ring, uint32_t id)
{
    for (uint32_t i = 0; i < ring->old_id_count; i++)
        if (ring->old_ids[i] == id)
            return true;
    return false;
}

bool pl_ring_add_replica(struct pl_ring *ring, struct pl_ring_group *group, uint16_t node)
{
    uint32_t id = ring->last_id + 1U;

    while (is_old_id(ring, id))
        id++;
    if (id > UINT16_MAX || group->replica_count == PL_RING_REPLICAS_MAX ||
        pl_ring_count_held(ring, node) == PL_RING_HELD_MAX)
        return false;
    ring->last_id = (uint16_t)id;
    group->replicas[group->replica_count++] = (struct pl_ring_replica){ .id = (uint16_t)id, .node = node };
    return true;
}

/* ---- writing ------------------------------------------------------------------------------------------ */

static void put_text(struct pl_buf *out, const char *text)
{
    pl_fields_put(out, strlen(text), 1);
    pl_buf_append_bytes(out, pl_str(text));
}

static void put_node(struct pl_buf *out, const struct pl_ring_node *node)
{
    pl_fields_put(out, node->id, 2);
    pl_fields_put(out, node->state, 1);
    pl_fields_put(out, node->groups, 1);
    pl_fields_put(out, node->has_set_groups, 1);
    pl_buf_append(out, node->directory, sizeof node->directory);
    put_text(out, node->name);
    put_text(out, node->zone);
}

static void put_group(struct pl_buf *out, const struct pl_ring_group *group)
{
    pl_fields_put(out, group->id, 2);
    pl_fields_put(out, group->home, 2);
    pl_fields_put(out, group->founder, 2);
    pl_fields_put(out, group->guest, 2);
    pl_fields_put(out, group->is_dissolving, 1);
    pl_fields_put(out, group->is_uneven, 1);
    pl_fields_put(out, group->guest_term, 8);
    pl_fields_put(out, group->version, 8);
    pl_fields_put(out, group->last_epoch, 4);
    pl_fields_put(out, group->replica_count, 1);
    for (uint32_t i = 0; i < group->replica_count; i++) {
        pl_fields_put(out, group->replicas[i].id, 2);
        pl_fields_put(out, group->replicas[i].node, 2);
        pl_fields_put(out, group->replicas[i].is_leaving, 1);
        pl_fields_put(out, group->replicas[i].added_s, 4);
    }
}

static void put_partitions(struct pl_buf *out, const struct pl_ring *ring)
{
    pl_fields_put(out, ring->partition_count, 2);
    for (uint32_t p = 0; p < ring->partition_count; p++) {
        pl_fields_put(out, ring->owners[p].group, 2);
        pl_fields_put(out, ring->owners[p].epoch, 4);
        pl_fields_put(out, ring->owners[p].pinned_s, 4);
        pl_fields_put(out, ring->owners[p].is_hot, 1);
    }
    pl_fields_put(out, ring->move_count, 1);
    for (const struct pl_ring_move *move = ring->moves; move < ring->moves + ring->move_count; move++) {
        pl_fields_put(out, move->epoch, 4);
        pl_fields_put(out, move->partition, 2);
        pl_fields_put(out, move->from, 2);
        pl_fields_put(out, move->to, 2);
        pl_fields_put(out, move->state, 1);
    }
}

void pl_ring_encode(const struct pl_ring *ring, struct pl_buf *out)
{
    pl_fields_put(out, ring->stamp_ms != 0 ? PL_RING_REVISION_STAMPED : PL_RING_REVISION, 1);
    pl_fields_put(out, ring->version, 8);
    pl_fields_put(out, ring->group_count, 1);
    pl_fields_put(out, ring->last_id, 2);
    pl_fields_put(out, ring->last_group, 2);
    pl_fields_put(out, ring->last_epoch, 4);
    pl_fields_put(out, ring->groups_wanted, 2);
    pl_fields_put(out, ring->is_paused, 1);
    pl_fields_put(out, ring->old_id_count, 1);
    for (uint32_t i = 0; i < ring->old_id_count; i++)
        pl_fields_put(out, ring->old_ids[i], 2);
    pl_fields_put(out, ring->node_count, 1);
    for (uint32_t i = 0; i < ring->node_count; i++)
        put_node(out, &ring->nodes[i]);
    for (uint32_t i = 0; i < ring->group_count; i++)
        put_group(out, &ring->groups[i]);
    put_partitions(out, ring);
    pl_fields_put(out, ring->gathered_entry, 8);
    if (ring->stamp_ms != 0)
        pl_fields_put(out, (uint64_t)ring->stamp_ms, 8);
}

void pl_ring_add_stamp(struct pl_buf *encoded, int64_t stamp_ms)
{
    pl_fields_put(encoded, (uint64_t)stamp_ms, 8);
    if (pl_buf_status(encoded) == 0)
        encoded->data[0] = PL_RING_REVISION_STAMPED;
}

/* ---- reading ------------------------------------------------------------------------------------------ */

/* Texts are logged and shown in tables. `to` is zeroed. */
static void take_text(struct pl_fields *in, char to[PL_RING_TEXT_MAX])
{
    struct pl_bytes text = pl_fields_take_bytes(in, pl_fields_take(in, 1, PL_RING_TEXT_MAX - 1));

    memcpy(to, text.data, text.len);
    pl_fields_require(in, pl_bytes_is_utf8(text));
    for (size_t i = 0; i < text.len; i++)
        pl_fields_require(in, (uint8_t)to[i] >= ' ' && to[i] != 0x7F);
}

static void take_node(struct pl_fields *in, struct pl_ring *ring)
{
    struct pl_ring_node node = { .id = pl_fields_take_u16(in) };
    struct pl_bytes directory;

    node.state = (enum pl_ring_node_state)pl_fields_take(in, 1, PL_RING_DRAINING);
    node.groups = (uint8_t)pl_fields_take(in, 1, UINT8_MAX);
    node.has_set_groups = pl_fields_take_bool(in);
    directory = pl_fields_take_bytes(in, sizeof node.directory);
    memcpy(node.directory, directory.data, directory.len);
    take_text(in, node.name);
    take_text(in, node.zone);
    pl_fields_require(in, node.id != 0 && node.name[0] != '\0' && pl_ring_find_node(ring, node.id) == NULL);
    ring->nodes[ring->node_count++] = node;
}

static void take_replica(struct pl_fields *in, struct pl_ring *ring, struct pl_ring_group *group)
{
    struct pl_ring_replica replica = { .id = pl_fields_take_u16(in) };

    replica.node = pl_fields_take_u16(in);
    replica.is_leaving = pl_fields_take_bool(in);
    replica.added_s = pl_fields_take_u32(in);
    for (const struct pl_ring_group *other = ring->groups; other <= group; other++)
        pl_fields_require(in, replica.id != 0 && pl_ring_find_replica(other, replica.id) == NULL);
    pl_fields_require(in, pl_ring_find_node(ring, replica.node) != NULL &&
                              pl_ring_replica_on(group, replica.node) == NULL &&
                              pl_ring_count_held(ring, replica.node) < PL_RING_HELD_MAX);
    group->replicas[group->replica_count++] = replica;
}

static void take_group(struct pl_fields *in, struct pl_ring *ring)
{
    struct pl_ring_group *group = &ring->groups[ring->group_count++];

    group->id = pl_fields_take_u16(in);
    group->home = pl_fields_take_u16(in);
    group->founder = pl_fields_take_u16(in);
    group->guest = pl_fields_take_u16(in);
    group->is_dissolving = pl_fields_take_bool(in);
    group->is_uneven = pl_fields_take_bool(in);
    group->guest_term = pl_fields_take_u64(in);
    group->version = pl_fields_take_u64(in);
    group->last_epoch = pl_fields_take_u32(in);
    for (uint64_t left = pl_fields_take(in, 1, PL_RING_REPLICAS_MAX); left > 0; left--)
        take_replica(in, ring, group);
    pl_fields_require(in, group->replica_count > 0 && (group == ring->groups ? group->id == PL_META_GROUP
                                                                             : group->id > group[-1].id));
}

static uint16_t take_group_id(struct pl_fields *in, const struct pl_ring *ring)
{
    uint16_t id = pl_fields_take_u16(in);

    pl_fields_require(in, pl_ring_find_group(ring, id) != NULL);
    return id;
}

static void take_move(struct pl_fields *in, struct pl_ring *ring)
{
    struct pl_ring_move move = { .epoch = pl_fields_take_u32(in) };

    move.partition = pl_fields_take_u16(in);
    move.from = take_group_id(in, ring);
    move.to = take_group_id(in, ring);
    move.state = (enum pl_ring_move_state)pl_fields_take(in, 1, PL_RING_MOVE_GAINED);
    pl_fields_require(in, move.partition != 0 && move.partition < ring->partition_count &&
                              move.from != move.to && pl_ring_move_of(ring, move.from) == NULL &&
                              pl_ring_move_of(ring, move.to) == NULL);
    ring->moves[ring->move_count++] = move;
}

static void take_partitions(struct pl_fields *in, struct pl_ring *ring)
{
    ring->partition_count = (uint32_t)pl_fields_take(in, 2, PL_RING_PARTITIONS_MAX);
    for (uint32_t p = 0; p < ring->partition_count; p++) {
        ring->owners[p].group = take_group_id(in, ring);
        ring->owners[p].epoch = pl_fields_take_u32(in);
        ring->owners[p].pinned_s = pl_fields_take_u32(in);
        ring->owners[p].is_hot = pl_fields_take_bool(in);
        pl_fields_require(in, ring->owners[p].epoch != 0);
    }
    pl_fields_require(in, ring->partition_count > 0 && ring->owners[0].group == PL_META_GROUP);
    for (uint64_t left = pl_fields_take(in, 1, PL_RING_MOVES_MAX); left > 0; left--)
        take_move(in, ring);
}

int pl_ring_decode(struct pl_bytes bytes, struct pl_ring *out, struct pl_reason *why)
{
    struct pl_fields in = { .rest = bytes };
    unsigned revision = (unsigned)pl_fields_take(&in, 1, UINT8_MAX);
    uint64_t group_count;

    if (!in.failed && revision != PL_RING_REVISION && revision != PL_RING_REVISION_STAMPED)
        return pl_reason_set(why, PL_EFORMAT,
                             "the ring has revision %u, and this build reads only revisions %d and %d: "
                             "make a backup with the build that created it, and restore that",
                             revision, PL_RING_REVISION, PL_RING_REVISION_STAMPED);
    memset(out, 0, sizeof *out);
    out->version = pl_fields_take_u64(&in);
    group_count = pl_fields_take(&in, 1, PL_RING_GROUPS_MAX);
    out->last_id = pl_fields_take_u16(&in);
    out->last_group = pl_fields_take_u16(&in);
    out->last_epoch = pl_fields_take_u32(&in);
    out->groups_wanted = pl_fields_take_u16(&in);
    out->is_paused = pl_fields_take_bool(&in);
    for (uint64_t left = pl_fields_take(&in, 1, PL_RING_OLD_IDS_MAX); left > 0; left--)
        out->old_ids[out->old_id_count++] = pl_fields_take_u16(&in);
    for (uint64_t left = pl_fields_take(&in, 1, PL_RING_SLOTS); left > 0; left--)
        take_node(&in, out);
    while (out->group_count < group_count)
        take_group(&in, out);
    take_partitions(&in, out);
    out->gathered_entry = pl_fields_take_u64(&in);
    if (revision == PL_RING_REVISION_STAMPED) {
        out->stamp_ms = (int64_t)pl_fields_take(&in, 8, INT64_MAX);
        pl_fields_require(&in, out->stamp_ms != 0);
    }
    pl_fields_require(&in, in.rest.len == 0 && out->version != 0);
    return in.failed ? pl_reason_set(why, PL_ECORRUPT, "the ring metadata is damaged") : 0;
}

uint64_t pl_ring_version_of(struct pl_bytes bytes)
{
    return bytes.len < GROUP_COUNT_AT ? 0 : pl_get_le64(bytes.data + VERSION_AT);
}

uint32_t pl_ring_group_count_of(struct pl_bytes bytes)
{
    return bytes.len <= GROUP_COUNT_AT ? 0 : (uint8_t)bytes.data[GROUP_COUNT_AT];
}
