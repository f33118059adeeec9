/* SPDX-License-Identifier: MIT */
#include "storage/ring/local.h"

#include "base/feature.h"
#include "base/fields.h"

#include <xxhash.h>

/* The file: XXH3-64 of the rest ▸ length of the list u16 ▸ the metadata ▸ the list: for each, group u16 ▸ replica u16. */
enum { SUM_BYTES = 8, HEAD_BYTES = SUM_BYTES + 2, HELD_BYTES = 4 };

static uint64_t sum_of(const struct pl_buf *file)
{
    return XXH3_64bits(file->data + SUM_BYTES, file->len - SUM_BYTES);
}

static int store(const struct pl_datadir *dir, const struct pl_ring *ring, const struct pl_ring_local *local,
                 struct pl_reason *why)
{
    struct pl_buf file = { 0 };
    int rc;

    pl_fields_put(&file, 0, SUM_BYTES);
    pl_fields_put(&file, local->held_count, 2);
    pl_ring_encode(ring, &file);
    for (uint32_t i = 0; i < local->held_count; i++) {
        pl_fields_put(&file, local->held[i].group, 2);
        pl_fields_put(&file, local->held[i].replica, 2);
    }
    rc = pl_buf_status(&file);
    if (rc == 0) {
        pl_put_le64(file.data, sum_of(&file));
        rc = pl_datadir_keep_ring(dir, pl_buf_view(&file), why);
    }
    pl_buf_deinit(&file);
    return rc;
}

/* Another revision has no such list, and the metadata then says so. */
static int parse(const struct pl_datadir *dir, const struct pl_buf *file, struct pl_ring_local *out,
                 struct pl_reason *why)
{
    struct pl_fields in = { .rest = pl_buf_view(file) };
    struct pl_bytes ring;

    if (file->len < HEAD_BYTES || pl_fields_take_u64(&in) != sum_of(file))
        return pl_reason_set(why, PL_ECORRUPT, "%s/ring is damaged: its checksum does not match",
                             pl_datadir_path(dir));
    out->held_count = pl_fields_take_u16(&in);
    if (out->held_count > PL_RING_HELD_MAX || (size_t)out->held_count * HELD_BYTES >= in.rest.len)
        out->held_count = 0;
    ring = pl_fields_take_bytes(&in, in.rest.len - (size_t)out->held_count * HELD_BYTES);
    for (uint32_t i = 0; i < out->held_count; i++) {
        out->held[i].group = pl_fields_take_u16(&in);
        out->held[i].replica = pl_fields_take_u16(&in);
    }
    return pl_ring_decode(ring, &out->ring, why);
}

int pl_ring_local_load(const struct pl_datadir *dir, struct pl_ring_local *out, struct pl_reason *why)
{
    struct pl_buf file = { 0 };
    int rc =
        (pl_datadir_features(dir) & PL_FEATURE_RING) == 0 ? PL_ENOTFOUND : pl_datadir_ring(dir, &file, why);

    if (rc == 0)
        rc = parse(dir, &file, out, why);
    pl_buf_deinit(&file);
    if (rc != PL_ENOTFOUND)
        return rc;
    out->held[out->held_count++] = (struct pl_ring_held){ PL_META_GROUP, pl_datadir_facts(dir)->node };
    return 0;
}

/* A newcomer may have copied the state before its addition was committed, and that may never happen. */
static bool was_member_before_ring(uint16_t self, const struct pl_members *members,
                                   const struct pl_ring *ring)
{
    for (uint32_t i = 0; i < ring->old_id_count && members->voter_count > 0; i++)
        if (ring->old_ids[i] == self)
            return true;
    return pl_members_has(members, self) || pl_members_has_removed(members, self);
}

/* Numbers are drawn at random, so another node may have this one's. */
static bool is_excluded(const struct pl_ring_local *local, const struct pl_datadir_facts *self,
                        const struct pl_ring *ring, const struct pl_members *members)
{
    const struct pl_ring_node *listed = pl_ring_find_node(ring, self->node);

    if (listed != NULL)
        return memcmp(listed->directory, self->id, sizeof self->id) != 0;
    return local->ring.version == 0 ? was_member_before_ring(self->node, members, ring)
                                    : pl_ring_find_node(&local->ring, self->node) != NULL;
}

int pl_ring_local_adopt(struct pl_ring_local *local, struct pl_datadir *dir, const struct pl_ring *ring,
                        const struct pl_members *members, struct pl_reason *why)
{
    int rc;

    if (ring->version <= local->ring.version)
        return 0;
    if (is_excluded(local, pl_datadir_facts(dir), ring, members))
        return PL_ENOTFOUND;
    rc = pl_datadir_add_features(dir, PL_FEATURE_RING, why);
    if (rc == 0)
        rc = store(dir, ring, local, why);
    if (rc == 0)
        local->ring = *ring;
    return rc == PL_ENOTFOUND ? PL_EIO : rc;
}

/* `held_count` if there is none. */
static uint32_t find_held(const struct pl_ring_local *local, uint16_t group)
{
    uint32_t i = 0;

    while (i < local->held_count && local->held[i].group != group)
        i++;
    return i;
}

uint32_t pl_ring_local_holdings(const struct pl_ring_local *local, const struct pl_datadir *dir,
                                struct pl_ring_holding out[2 * PL_RING_HELD_MAX])
{
    const struct pl_ring *ring = &local->ring;
    uint16_t self = pl_datadir_facts(dir)->node;
    uint32_t count = 0;

    for (const struct pl_ring_held *held = local->held; held < local->held + local->held_count; held++)
        if (pl_ring_replica_on(pl_ring_find_group(ring, held->group), self) == NULL)
            out[count++] = (struct pl_ring_holding){ .group = held->group,
                                                     .held = held->replica,
                                                     .wanted = ring->version == 0 ? held->replica : 0 };
    for (const struct pl_ring_group *group = ring->groups; group < ring->groups + ring->group_count;
         group++) {
        const struct pl_ring_replica *replica = pl_ring_replica_on(group, self);
        uint32_t at = find_held(local, group->id);

        if (replica != NULL)
            out[count++] =
                (struct pl_ring_holding){ .group = group->id,
                                          .held = at < local->held_count ? local->held[at].replica : 0,
                                          .wanted = replica->id,
                                          .founds = replica->id == group->founder };
    }
    return count;
}

static void set_held(struct pl_ring_local *local, uint16_t group, uint16_t replica)
{
    uint32_t at = find_held(local, group);

    if (at < local->held_count)
        local->held[at] = local->held[--local->held_count];
    if (replica != 0)
        local->held[local->held_count++] = (struct pl_ring_held){ group, replica };
}

int pl_ring_local_hold(struct pl_ring_local *local, const struct pl_datadir *dir, uint16_t group,
                       uint16_t replica, struct pl_reason *why)
{
    uint32_t at = find_held(local, group);
    uint16_t before = at < local->held_count ? local->held[at].replica : 0;
    int rc;

    if (at == PL_RING_HELD_MAX && replica != 0)
        return pl_reason_set(why, PL_ELIMIT, "a node holds up to %d replicas", PL_RING_HELD_MAX);
    set_held(local, group, replica);
    rc = store(dir, &local->ring, local, why);
    if (rc != 0)
        set_held(local, group, before);
    return rc;
}
