/* SPDX-License-Identifier: MIT */
#include "daemon/cache/entry.h"

#include <malloc.h>
#include <stdlib.h>

/* By default the threshold rises with each mapped block that is freed. */
void pl_cache_tune_allocator(void)
{
#ifdef __GLIBC__
    mallopt(M_MMAP_THRESHOLD, PL_SEGMENT_BYTES / PL_ENTRIES_IN_SEGMENT_MIN);
#endif
}

struct pl_segment *pl_segment_new(size_t bytes)
{
    struct pl_segment *segment = malloc(sizeof *segment + bytes);

    if (segment != NULL)
        *segment = (struct pl_segment){ .references = 1 };
    return segment;
}

void pl_segment_release(struct pl_segment *segment)
{
    if (atomic_fetch_sub_explicit(&segment->references, 1, memory_order_acq_rel) == 1)
        free(segment);
}

struct pl_cache_entry *pl_entry_new(const struct pl_cache_entry *like, const struct pl_cache_value *value,
                                    struct pl_segment *segment)
{
    size_t size = pl_entry_size(like, value->bytes.len);
    size_t key_len = (size_t)like->name.lengths[0] + like->name.lengths[1];
    struct pl_cache_entry *entry =
        segment == NULL ? malloc(size) : pl_segment_entry_at(segment, segment->used_bytes);
    char *bytes;

    if (entry == NULL)
        return NULL;
    if (segment != NULL) {
        segment->used_bytes += size;
        atomic_fetch_add_explicit(&segment->references, 1, memory_order_relaxed);
    }
    *entry = (struct pl_cache_entry){ .value = *value,
                                      .name = like->name,
                                      .generation = like->generation,
                                      .expires_ns = like->expires_ns,
                                      .segment = segment,
                                      .references = 1 };
    bytes = (char *)(entry + 1) + key_len;
    memcpy(entry + 1, like + 1, key_len);
    if (value->bytes.len > 0)
        memcpy(bytes, value->bytes.data, value->bytes.len);
    entry->value.bytes.data = bytes;
    return entry;
}

void pl_entry_release(struct pl_cache_entry *entry)
{
    if (atomic_fetch_sub_explicit(&entry->references, 1, memory_order_acq_rel) != 1)
        return;
    if (entry->segment == NULL)
        free(entry);
    else
        pl_segment_release(entry->segment);
}
