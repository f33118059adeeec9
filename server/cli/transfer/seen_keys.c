/* SPDX-License-Identifier: MIT */
#include "cli/transfer/seen_keys.h"

#include "cli/format/file.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <xxhash.h>

enum { BITS_MIN = 10, MEMORY_BYTES_MAX = 32 << 20 };
enum { FREE = 0, DELETED = 2 }; /* the hash of an item is odd */

static size_t bytes_of(unsigned bits)
{
    return sizeof(struct pl_seen_key) << bits;
}

/* The disk space is reserved, because a write to a mapped hole of a full disk would be a signal. */
static void *map_temporary_file(size_t bytes)
{
    void *memory = MAP_FAILED;
    FILE *file;

    if (pl_file_open_temporary(&file, NULL) != 0)
        return MAP_FAILED;
    if (posix_fallocate(fileno(file), 0, (off_t)bytes) == 0)
        memory = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_SHARED, fileno(file), 0);
    fclose(file);
    return memory;
}

/* An import needs no temporary folder for anything else, so it goes on in memory without one. NULL: there is no memory. */
static struct pl_seen_key *map_slots(size_t bytes)
{
    void *memory = bytes > MEMORY_BYTES_MAX ? map_temporary_file(bytes) : MAP_FAILED;

    if (memory == MAP_FAILED)
        memory = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    return memory == MAP_FAILED ? NULL : memory;
}

/* The slot with that hash, or a free one. The high bits choose it, so that growing passes through both tables in order. */
static struct pl_seen_key *slot_of(struct pl_seen_key *slots, unsigned bits, uint64_t key_hash)
{
    size_t at = (size_t)(key_hash >> (64 - bits)), mask = ((size_t)1 << bits) - 1;

    while (slots[at].item_hash != FREE && slots[at].key_hash != key_hash)
        at = (at + 1) & mask;
    return &slots[at];
}

static int grow(struct pl_seen_keys *seen)
{
    unsigned bits = seen->slots == NULL ? BITS_MIN : seen->bits + 1;
    struct pl_seen_key *slots = map_slots(bytes_of(bits));

    if (slots == NULL)
        return PL_ENOMEM;
    if (seen->slots != NULL) {
        for (size_t i = 0; i < (size_t)1 << seen->bits; i++)
            if (seen->slots[i].item_hash != FREE)
                *slot_of(slots, bits, seen->slots[i].key_hash) = seen->slots[i];
        munmap(seen->slots, bytes_of(seen->bits));
    }
    seen->slots = slots;
    seen->bits = bits;
    return 0;
}

int pl_seen_keys_hash(struct pl_seen_keys *seen, const struct pl_key_schema *keys, struct pl_item item,
                      bool is_delete, struct pl_seen_key *out)
{
    size_t partition_bytes;

    *out = (struct pl_seen_key){ 0 };
    seen->key.len = 0;
    if (pl_key_schema_append(keys, item, &seen->key, &partition_bytes, NULL) != PL_KEY_WHOLE)
        return 0;
    if (pl_buf_status(&seen->key) != 0)
        return PL_ENOMEM;
    out->key_hash = XXH3_64bits_withSeed(seen->key.data, seen->key.len, partition_bytes);
    out->item_hash = is_delete ? DELETED : (uint32_t)XXH3_64bits(item.bytes.data, item.bytes.len) | 1;
    return 0;
}

/* NULL: there is no memory. */
static struct pl_seen_key *find_slot(struct pl_seen_keys *seen, uint64_t key_hash)
{
    if (!seen->has_only_neighbours_left)
        return seen->count >= ((size_t)1 << seen->bits) / 4 * 3 && grow(seen) != 0
                   ? NULL
                   : slot_of(seen->slots, seen->bits, key_hash);
    if (seen->last.item_hash == FREE || seen->last.key_hash != key_hash)
        seen->last =
            seen->slots == NULL ? (struct pl_seen_key){ 0 } : *slot_of(seen->slots, seen->bits, key_hash);
    return &seen->last;
}

int pl_seen_keys_add(struct pl_seen_keys *seen, struct pl_seen_key row)
{
    struct pl_seen_key *slot;

    if (row.item_hash == FREE)
        return 0;
    slot = find_slot(seen, row.key_hash);
    if (slot == NULL)
        return PL_ENOMEM;
    if (slot->item_hash != FREE && slot->item_hash != DELETED && row.item_hash != DELETED)
        return slot->item_hash == row.item_hash ? 0 : PL_EEXISTS;
    seen->count += slot->item_hash == FREE;
    *slot = row;
    return 0;
}

void pl_seen_keys_deinit(struct pl_seen_keys *seen)
{
    if (seen->slots != NULL)
        munmap(seen->slots, bytes_of(seen->bits));
    pl_buf_deinit(&seen->key);
}
