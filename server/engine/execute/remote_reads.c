/* SPDX-License-Identifier: MIT */
#include "engine/execute/remote_reads.h"

#include "engine/execute/admission.h"
#include "engine/records/place.h"
#include "model/table_properties.h"

bool pl_remote_reads_allow(const struct pl_table *table)
{
    uint32_t supported = PL_TABLE_HAS_TTL | PL_TABLE_HAS_STREAM | PL_TABLE_HAS_TRIGGERS |
                         PL_TABLE_HAS_CONDITIONS | PL_TABLE_HAS_DECLARED_TYPES | PL_TABLE_HAS_THROUGHPUT |
                         PL_TABLE_HAS_BEFORE_WRITE | PL_TABLE_HAS_HISTORY | PL_TABLE_NAMES_REGIONS |
                         PL_TABLE_IS_GLOBAL | PL_TABLE_HAS_LOCAL_INDEX | PL_TABLE_HAS_GLOBAL_INDEX |
                         PL_TABLE_HAS_VECTOR_INDEX | PL_TABLE_HAS_COMPUTED_INDEX | PL_TABLE_HAS_UNIQUE_INDEX |
                         PL_TABLE_HAS_RANKED_INDEX | PL_TABLE_HAS_CLAIMS;

    return table != NULL && pl_table_has_only(table, supported) && !pl_admission_is_enforced(table);
}

void pl_remote_reads_clear(struct pl_remote_reads *reads)
{
    if (reads == NULL)
        return;
    atomic_fetch_sub(reads->node_bytes, reads->size_bytes);
    pl_hash_table_deinit(&reads->by_place);
    pl_arena_deinit(&reads->arena);
    *reads =
        (struct pl_remote_reads){ .node_bytes = reads->node_bytes, .node_bytes_max = reads->node_bytes_max };
}

static void *allocate(struct pl_remote_reads *reads, size_t len)
{
    if (reads->size_bytes + len > PL_REMOTE_CALL_BYTES_MAX ||
        atomic_load(reads->node_bytes) + len > reads->node_bytes_max)
        return NULL;
    reads->size_bytes += len;
    atomic_fetch_add(reads->node_bytes, len);
    return pl_arena_alloc(&reads->arena, len);
}

static struct pl_bytes copy_to(char *to, struct pl_bytes bytes)
{
    if (bytes.len > 0)
        memcpy(to, bytes.data, bytes.len);
    return pl_bytes(to, bytes.len);
}

struct pl_bytes pl_remote_reads_keep(struct pl_remote_reads *reads, struct pl_bytes bytes)
{
    char *to = allocate(reads, bytes.len);

    return to == NULL ? (struct pl_bytes){ 0 } : copy_to(to, bytes);
}

static uint64_t hash_of(const struct pl_place *place)
{
    return pl_key_hash(place->full.len > 0 ? place->full : place->key);
}

const struct pl_remote_read *pl_remote_reads_find(const struct pl_remote_reads *reads,
                                                  const struct pl_place *place, bool is_query)
{
    if (reads->count == 0)
        return NULL;
    PL_HASH_TABLE_EACH_WITH (at, &reads->by_place, hash_of(place)) {
        const struct pl_remote_read *read = pl_container_of(at, struct pl_remote_read, link);

        if (read->is_query == is_query && pl_place_equal(&read->place, place))
            return read;
    }
    return NULL;
}

bool pl_remote_reads_add(struct pl_remote_reads *reads, const struct pl_place *place, bool is_query,
                         uint16_t partition)
{
    struct pl_remote_read *read;
    char *keys;

    if (reads->count == PL_REMOTE_READS_MAX)
        return false;
    read = allocate(reads, sizeof *read + place->key.len + place->full.len);
    if (read == NULL)
        return false;
    keys = (char *)(read + 1);
    *read = (struct pl_remote_read){ .place = { copy_to(keys, place->key),
                                                copy_to(keys + place->key.len, place->full) },
                                     .partition = partition,
                                     .is_query = is_query };
    pl_hash_table_add(&reads->by_place, &read->link, hash_of(place));
    *(reads->wanted == NULL ? &reads->wanted : &reads->last->next) = read;
    reads->last = read;
    reads->count++;
    return true;
}
