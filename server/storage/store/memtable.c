/* SPDX-License-Identifier: MIT */
#include "storage/store/memtable.h"

#include "base/block.h"

#include <stdalign.h>
#include <stdatomic.h>
#include <stdlib.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

/* With a quarter of the nodes reaching each next level, 12 levels serve 16 million keys. */
enum { LEVELS_MAX = 12, CHUNK_BYTES = 256 * 1024, FIRST_CHUNK_BYTES = 8 * 1024, FIRST_SLOTS = 256 };

/* From this size on, a table grows by huge pages. */
enum { LARGE_TABLE_BYTES = 4 * PL_BLOCK_HUGE_BYTES };

struct value {
    struct value *older; /* the value that it replaced; NULL: none */
    uint64_t version;
    uint32_t len;
    bool tombstone;
    char bytes[];
};

struct pl_memtable_node {
    _Atomic(struct value *) value;
    uint64_t hash;
    uint64_t order[2]; /* the key's first 16 bytes as numbers: most comparisons end here */
    uint16_t key_len;
    uint16_t level_count;
    _Atomic(struct pl_memtable_node *) next[]; /* level_count of them; the key's bytes come behind */
};

/* Only the writer takes memory. All of it is freed at once. */
struct chunk {
    struct chunk *older;
    size_t size_bytes;
    alignas(max_align_t) char data[];
};

/*
 * Open addressing. When it is half full, a larger table is filled and then published. Doing that at once would
 * stop the writes for a tenth of a second, so each new key moves a few slots. The smaller tables stay until the
 * end, for readers that still look into them. Together they are no larger than the last.
 */
struct slots {
    struct slots *older;
    size_t mask;
    _Atomic(struct pl_memtable_node *) at[];
};

/*
 * The node that was inserted last among the keys with one prefix. Stream records, and sort keys that grow, belong right
 * after it, so they need no search.
 */
struct finger {
    uint64_t prefix; /* a hash of the key's first 12 bytes */
    struct pl_memtable_node *node;
};

enum { FINGER_BITS = 9 };

struct pl_memtable {
    atomic_uint references;
    _Atomic(struct slots *) slots;
    struct slots *larger; /* being filled; NULL: none */
    size_t moved;         /* the nodes of so many slots are in `larger` too */
    size_t count;
    struct chunk *chunks;
    struct chunk *spares; /* huge chunks of earlier tables, which `size_bytes` does not count */
    size_t spare_bytes;
    size_t used_bytes; /* of the newest chunk */
    size_t size_bytes; /* of all chunks and slots */
    uint64_t version;  /* of what is set now */
    uint64_t random;
    uint64_t seed;                 /* of the hashes */
    struct pl_memtable_node *head; /* LEVELS_MAX levels and no key */
    struct finger fingers[1 << FINGER_BITS];
};

static const char *key_bytes(const struct pl_memtable_node *node)
{
    return (const char *)(node->next + node->level_count);
}

static struct pl_bytes key_of(const struct pl_memtable_node *node)
{
    return pl_bytes(key_bytes(node), node->key_len);
}

/* A short key is padded with zeros. So when the numbers are equal, the bytes must still be compared. */
static void find_order(struct pl_bytes key, uint64_t order[2])
{
    uint8_t bytes[16] = { 0 };

    if (key.len > 0)
        memcpy(bytes, key.data, key.len < sizeof bytes ? key.len : sizeof bytes);
    order[0] = pl_get_be64(bytes);
    order[1] = pl_get_be64(bytes + 8);
}

static bool is_before(const struct pl_memtable_node *node, struct pl_bytes key, const uint64_t order[2])
{
    if (node->order[0] != order[0])
        return node->order[0] < order[0];
    if (node->order[1] != order[1])
        return node->order[1] < order[1];
    return pl_bytes_compare(key_of(node), key) < 0;
}

static struct pl_memtable_node *next_at(const struct pl_memtable_node *node, int level)
{
    return atomic_load_explicit(&((struct pl_memtable_node *)node)->next[level], memory_order_acquire);
}

/* ---- memory ----------------------------------------------------------------------------------------- */

enum { HUGE_CHUNK_BYTES = PL_BLOCK_HUGE_BYTES - sizeof(struct chunk) };

static void add_spare(struct pl_memtable *table, struct chunk *chunk)
{
    chunk->older = table->spares;
    table->spares = chunk;
    table->spare_bytes += PL_BLOCK_HUGE_BYTES;
}

static struct chunk *take_spare(struct pl_memtable *table)
{
    struct chunk *chunk = table->spares;

    table->spares = chunk->older;
    table->spare_bytes -= PL_BLOCK_HUGE_BYTES;
    return chunk;
}

static struct chunk *grow(struct pl_memtable *table, size_t len)
{
    size_t size = table->chunks == NULL                   ? FIRST_CHUNK_BYTES
                  : table->size_bytes < LARGE_TABLE_BYTES ? CHUNK_BYTES
                                                          : HUGE_CHUNK_BYTES;
    struct chunk *chunk;

    if (size < len)
        size = len;
    if (table->spares != NULL && size <= HUGE_CHUNK_BYTES) {
        size = HUGE_CHUNK_BYTES;
        chunk = take_spare(table);
    } else {
        chunk = pl_block_new(sizeof *chunk + size);
    }
    if (chunk == NULL)
        return NULL;
    chunk->older = table->chunks;
    chunk->size_bytes = size;
    table->chunks = chunk;
    table->used_bytes = 0;
    table->size_bytes += size;
    return chunk;
}

static void *take(struct pl_memtable *table, size_t len)
{
    size_t rounded = (len + 7) & ~(size_t)7;
    struct chunk *chunk = table->chunks;
    void *at;

    if (chunk == NULL || chunk->size_bytes - table->used_bytes < rounded) {
        chunk = grow(table, rounded);
        if (chunk == NULL)
            return NULL;
    }
    at = chunk->data + table->used_bytes;
    table->used_bytes += rounded;
    return at;
}

static struct pl_memtable_node *new_node(struct pl_memtable *table, struct pl_bytes key, uint64_t hash,
                                         int level_count)
{
    size_t head = sizeof(struct pl_memtable_node) + (size_t)level_count * sizeof(struct pl_memtable_node *);
    struct pl_memtable_node *node = take(table, head + key.len);

    if (node == NULL)
        return NULL;
    node->hash = hash;
    find_order(key, node->order);
    node->key_len = (uint16_t)key.len;
    node->level_count = (uint16_t)level_count;
    atomic_init(&node->value, NULL);
    for (int i = 0; i < level_count; i++)
        atomic_init(&node->next[i], NULL);
    if (key.len > 0)
        memcpy((char *)node + head, key.data, key.len);
    return node;
}

static void free_slots(struct slots *slots)
{
    while (slots != NULL) {
        struct slots *older = slots->older;

        free(slots);
        slots = older;
    }
}

/* Put a node into the first empty slot from its home on, and return that. */
static size_t place(struct slots *slots, struct pl_memtable_node *node)
{
    size_t i = node->hash & slots->mask;

    while (atomic_load_explicit(&slots->at[i], memory_order_relaxed) != NULL)
        i = (i + 1) & slots->mask;
    atomic_store_explicit(&slots->at[i], node, memory_order_release);
    return i;
}

/* NULL: no memory. */
static struct slots *new_slots(struct pl_memtable *table, size_t count)
{
    struct slots *slots = calloc(1, sizeof *slots + count * sizeof slots->at[0]);

    if (slots == NULL)
        return NULL;
    slots->mask = count - 1;
    table->size_bytes += count * sizeof slots->at[0];
    return slots;
}

/* `index` is the slot of a node that was just placed. */
static void move_slots(struct pl_memtable *table, struct slots *slots, size_t index)
{
    enum { STEP = 16, AHEAD = 2 * STEP };

    if (index < table->moved)
        place(table->larger, atomic_load_explicit(&slots->at[index], memory_order_relaxed));
    for (size_t i = table->moved; i < table->moved + STEP; i++) {
        struct pl_memtable_node *node = atomic_load_explicit(&slots->at[i], memory_order_relaxed);

        __builtin_prefetch(atomic_load_explicit(&slots->at[(i + AHEAD) & slots->mask], memory_order_relaxed));
        if (node != NULL)
            place(table->larger, node);
    }
    table->moved += STEP;
    if (table->moved <= slots->mask)
        return;
    table->larger->older = slots;
    atomic_store_explicit(&table->slots, table->larger, memory_order_release);
    table->larger = NULL;
    table->moved = 0;
}

static struct pl_memtable *new_table(uint64_t seed, size_t slot_count)
{
    struct pl_memtable *table = calloc(1, sizeof *table);

    if (table == NULL)
        return NULL;
    atomic_init(&table->references, 1);
    table->seed = seed;
    table->random = UINT64_C(0x9E3779B97F4A7C15);
    table->head = new_node(table, pl_bytes("", 0), 0, LEVELS_MAX);
    atomic_init(&table->slots, new_slots(table, slot_count));
    if (table->head == NULL || atomic_load(&table->slots) == NULL) {
        pl_memtable_unref(table);
        return NULL;
    }
    return table;
}

struct pl_memtable *pl_memtable_new(uint64_t seed)
{
    return new_table(seed, FIRST_SLOTS);
}

struct pl_memtable *pl_memtable_new_after(const struct pl_memtable *before)
{
    size_t slot_count = FIRST_SLOTS;

    while (slot_count < 2 * before->count)
        slot_count *= 2;
    return new_table(before->seed, slot_count);
}

struct pl_memtable *pl_memtable_ref(struct pl_memtable *table)
{
    atomic_fetch_add_explicit(&table->references, 1, memory_order_relaxed);
    return table;
}

static void free_newest_chunk(struct pl_memtable *table)
{
    struct chunk *chunk = table->chunks;

    table->chunks = chunk->older;
    table->size_bytes -= chunk->size_bytes;
    pl_block_free(chunk, sizeof *chunk + chunk->size_bytes);
}

void pl_memtable_unref(struct pl_memtable *table)
{
    if (table == NULL || atomic_fetch_sub_explicit(&table->references, 1, memory_order_acq_rel) != 1)
        return;
    free_slots(atomic_load_explicit(&table->slots, memory_order_relaxed));
    free(table->larger);
    pl_memtable_limit_spares(table, 0);
    while (table->chunks != NULL)
        free_newest_chunk(table);
    free(table);
}

void pl_memtable_recycle(struct pl_memtable *table, struct pl_memtable *flushed, size_t spare_bytes_max)
{
    if (atomic_load_explicit(&flushed->references, memory_order_acquire) > 1)
        return;
    while (flushed->chunks != NULL && flushed->chunks->size_bytes == HUGE_CHUNK_BYTES &&
           table->spare_bytes + PL_BLOCK_HUGE_BYTES <= spare_bytes_max) {
        struct chunk *chunk = flushed->chunks;

        flushed->chunks = chunk->older;
        flushed->size_bytes -= chunk->size_bytes;
        add_spare(table, chunk);
    }
}

void pl_memtable_take_spares(struct pl_memtable *table, struct pl_memtable *from)
{
    while (from->spares != NULL)
        add_spare(table, take_spare(from));
}

size_t pl_memtable_limit_spares(struct pl_memtable *table, size_t bytes_max)
{
    while (table->spares != NULL && table->spare_bytes > bytes_max)
        pl_block_free(take_spare(table), PL_BLOCK_HUGE_BYTES);
    return table->spare_bytes;
}

bool pl_memtable_free_some(struct pl_memtable *table, size_t bytes)
{
    size_t left_bytes = table->size_bytes > bytes ? table->size_bytes - bytes : 0;

    if (atomic_load_explicit(&table->references, memory_order_acquire) > 1)
        return false;
    while (table->chunks != NULL && table->size_bytes > left_bytes)
        free_newest_chunk(table);
    if (table->chunks != NULL)
        return false;
    pl_memtable_unref(table);
    return true;
}

size_t pl_memtable_size_bytes(const struct pl_memtable *table)
{
    return table->size_bytes - (table->chunks->size_bytes - table->used_bytes);
}

size_t pl_memtable_count(const struct pl_memtable *table)
{
    return table->count;
}

/* ---- finding ---------------------------------------------------------------------------------------- */

/*
 * The last node before `key` and the one after it, both from one look. Reading the next node a second time
 * could give one that was inserted meanwhile and is still before `key`.
 */
static struct pl_memtable_node *find(const struct pl_memtable *table, struct pl_bytes key,
                                     struct pl_memtable_node **after)
{
    struct pl_memtable_node *at = table->head, *next = NULL;
    uint64_t order[2];

    find_order(key, order);
    for (int level = LEVELS_MAX - 1; level >= 0; level--) {
        next = next_at(at, level);
        while (next != NULL && is_before(next, key, order)) {
            at = next;
            next = next_at(at, level);
        }
    }
    *after = next;
    return at;
}

const struct pl_memtable_node *pl_memtable_seek_before(const struct pl_memtable *table, struct pl_bytes below)
{
    struct pl_memtable_node *after, *node = find(table, below, &after);

    return node == table->head ? NULL : node;
}

const struct pl_memtable_node *pl_memtable_first(const struct pl_memtable *table)
{
    return next_at(table->head, 0);
}

const struct pl_memtable_node *pl_memtable_next(const struct pl_memtable_node *node)
{
    return next_at(node, 0);
}

enum { NODE_LINES = 2 }; /* with a short key */

/* Past its end, or for NULL, this does nothing. */
static void prefetch_lines(const void *at, uintptr_t count)
{
    enum { LINE_BYTES = 64 };

    for (uintptr_t i = 0; i < count; i++)
        __builtin_prefetch((const void *)((uintptr_t)at + i * LINE_BYTES));
}

const struct pl_memtable_node *pl_memtable_next_ahead(const struct pl_memtable_node *node)
{
    enum { VALUE_LINES = 5 };
    const struct pl_memtable_node *next;

    if (node == NULL)
        return NULL;
    next = pl_memtable_next(node);
    prefetch_lines(next, NODE_LINES);
    prefetch_lines(atomic_load_explicit(&((struct pl_memtable_node *)node)->value, memory_order_relaxed),
                   VALUE_LINES);
    return next;
}

struct pl_bytes pl_memtable_key(const struct pl_memtable_node *node)
{
    return key_of(node);
}

bool pl_memtable_read_at(const struct pl_memtable_node *node, uint64_t version, struct pl_memtable_entry *out)
{
    const struct value *value =
        atomic_load_explicit(&((struct pl_memtable_node *)node)->value, memory_order_acquire);

    while (value != NULL && value->version > version)
        value = value->older;
    if (value == NULL)
        return false;
    out->key = key_of(node);
    out->value = pl_bytes(value->bytes, value->len);
    out->tombstone = value->tombstone;
    return true;
}

void pl_memtable_read(const struct pl_memtable_node *node, struct pl_memtable_entry *out)
{
    (void)pl_memtable_read_at(node, UINT64_MAX, out); /* a node has a value */
}

static struct pl_memtable_node *look_up(const struct pl_memtable *table, struct pl_bytes key, uint64_t hash)
{
    struct slots *slots = atomic_load_explicit(&((struct pl_memtable *)table)->slots, memory_order_acquire);
    size_t i = hash & slots->mask;

    for (;;) {
        struct pl_memtable_node *node = atomic_load_explicit(&slots->at[i], memory_order_acquire);

        if (node == NULL || (node->hash == hash && pl_bytes_equal(key_of(node), key)))
            return node;
        i = (i + 1) & slots->mask;
    }
}

uint64_t pl_memtable_hash(const struct pl_memtable *table, struct pl_bytes key)
{
    return XXH3_64bits_withSeed(key.data, key.len, table->seed);
}

/* A stream's reader mostly asks for a key that exists. The hash table finds that with far fewer cache misses. */
const struct pl_memtable_node *pl_memtable_seek(const struct pl_memtable *table, struct pl_bytes at_least)
{
    struct pl_memtable_node *node = look_up(table, at_least, pl_memtable_hash(table, at_least));

    if (node == NULL)
        (void)find(table, at_least, &node);
    return node;
}

bool pl_memtable_get_at(const struct pl_memtable *table, struct pl_bytes key, uint64_t hash, uint64_t version,
                        struct pl_memtable_entry *out)
{
    const struct pl_memtable_node *node = look_up(table, key, hash);

    return node != NULL && pl_memtable_read_at(node, version, out);
}

bool pl_memtable_get(const struct pl_memtable *table, struct pl_bytes key, uint64_t hash,
                     struct pl_memtable_entry *out)
{
    return pl_memtable_get_at(table, key, hash, UINT64_MAX, out);
}

/* ---- setting ---------------------------------------------------------------------------------------- */

void pl_memtable_set_version(struct pl_memtable *table, uint64_t version)
{
    PL_ASSERT(version >= table->version);
    table->version = version;
}

static int draw_level_count(struct pl_memtable *table)
{
    int count = 1;

    table->random ^= table->random << 13;
    table->random ^= table->random >> 7;
    table->random ^= table->random << 17;
    for (uint64_t bits = table->random; count < LEVELS_MAX && (bits & 3) == 0; bits >>= 2)
        count++;
    return count;
}

static struct value *new_value(struct pl_memtable *table, struct pl_bytes bytes, bool tombstone)
{
    struct value *value = take(table, sizeof *value + bytes.len);

    if (value == NULL)
        return NULL;
    value->older = NULL;
    value->version = table->version;
    value->len = (uint32_t)bytes.len;
    value->tombstone = tombstone;
    if (bytes.len > 0)
        memcpy(value->bytes, bytes.data, bytes.len);
    return value;
}

/* A key on its way into the list. */
struct entrance {
    struct pl_bytes key;
    uint64_t hash;
    uint64_t order[2];
    struct value *value;
    int level_count;
    struct pl_memtable_node *before[LEVELS_MAX]; /* found: the last node before it, on each of its levels */
    struct pl_memtable_node *at;                 /* on the way */
    int level;
};

static uint64_t prefix_of(const uint64_t order[2])
{
    const uint64_t odd = UINT64_C(0x9E3779B97F4A7C15);

    return ((order[0] * odd) ^ (order[1] >> 32)) * odd;
}

/* A finger gives the place on the lowest level only, which is enough for three of four nodes. */
static bool follows_finger(const struct pl_memtable *table, struct entrance *e)
{
    uint64_t prefix = prefix_of(e->order);
    const struct finger *finger = &table->fingers[prefix >> (64 - FINGER_BITS)];
    const struct pl_memtable_node *next;

    if (e->level_count > 1 || finger->prefix != prefix || finger->node == NULL ||
        !is_before(finger->node, e->key, e->order))
        return false;
    next = next_at(finger->node, 0);
    e->before[0] = finger->node;
    return next == NULL || !is_before(next, e->key, e->order);
}

static void set_finger(struct pl_memtable *table, struct pl_memtable_node *node)
{
    uint64_t prefix = prefix_of(node->order);

    table->fingers[prefix >> (64 - FINGER_BITS)] = (struct finger){ prefix, node };
}

/* False: the place is found already. */
static bool enter(struct pl_memtable *table, struct entrance *e)
{
    find_order(e->key, e->order);
    e->level_count = draw_level_count(table);
    e->at = table->head;
    e->level = LEVELS_MAX - 1;
    return !follows_finger(table, e);
}

/*
 * One step forward, or one level down. It also prefetches the memory that the next step needs. False: the
 * place is found.
 */
static bool step(struct entrance *e)
{
    struct pl_memtable_node *next = next_at(e->at, e->level);

    if (next != NULL && is_before(next, e->key, e->order)) {
        e->at = next;
    } else {
        e->before[e->level] = e->at;
        if (e->level-- == 0)
            return false;
    }
    __builtin_prefetch(next_at(e->at, e->level));
    return true;
}

/* Step through all of them in turn, so that they wait for memory together. */
static void walk_down(struct pl_memtable *table, struct entrance *entrances, size_t count)
{
    struct entrance *walking[PL_MEMTABLE_MANY_MAX];
    size_t left = 0;

    for (size_t i = 0; i < count; i++)
        if (enter(table, &entrances[i]))
            walking[left++] = &entrances[i];
    while (left > 0)
        for (size_t i = 0; i < left;)
            if (step(walking[i]))
                i++;
            else
                walking[i] = walking[--left];
}

/* Nodes that were inserted since the place was found may stand in between. */
static struct pl_memtable_node *catch_up(const struct entrance *e, int level)
{
    struct pl_memtable_node *at = e->before[level], *next = next_at(at, level);

    while (next != NULL && is_before(next, e->key, e->order)) {
        at = next;
        next = next_at(at, level);
    }
    return at;
}

static int link_in(struct pl_memtable *table, const struct entrance *e)
{
    struct slots *slots = atomic_load_explicit(&table->slots, memory_order_relaxed);
    struct pl_memtable_node *before[LEVELS_MAX], *node;
    size_t index;

    if (table->count * 2 > slots->mask && table->larger == NULL) {
        table->larger = new_slots(table, 2 * (slots->mask + 1));
        if (table->larger == NULL)
            return PL_ENOMEM;
    }
    node = new_node(table, e->key, e->hash, e->level_count);
    if (node == NULL)
        return PL_ENOMEM;
    atomic_store_explicit(&node->value, e->value, memory_order_relaxed);
    for (int i = 0; i < node->level_count; i++) {
        before[i] = catch_up(e, i);
        atomic_store_explicit(&node->next[i], next_at(before[i], i), memory_order_relaxed);
    }
    /* From the bottom up, so that a reader that finds the node on one level finds it on all below. */
    for (int i = 0; i < node->level_count; i++)
        atomic_store_explicit(&before[i]->next[i], node, memory_order_release);
    index = place(slots, node);
    if (table->larger != NULL)
        move_slots(table, slots, index);
    set_finger(table, node);
    table->count++;
    return 0;
}

static void put_value(struct pl_memtable_node *node, struct value *value)
{
    value->older = atomic_load_explicit(&node->value, memory_order_relaxed);
    atomic_store_explicit(&node->value, value, memory_order_release);
}

/* True when the key is there already: then only its value is new. */
static bool replace(struct pl_memtable *table, const struct entrance *e)
{
    struct pl_memtable_node *node = look_up(table, e->key, e->hash);

    if (node != NULL)
        put_value(node, e->value);
    return node != NULL;
}

/* A caller that found no memory sets all keys again. Those that are set already take no more memory. */
static bool is_set(const struct pl_memtable *table, const struct pl_memtable_node *node,
                   const struct pl_memtable_entry *entry)
{
    const struct value *value =
        atomic_load_explicit(&((struct pl_memtable_node *)node)->value, memory_order_relaxed);

    return value->version == table->version && value->tombstone == entry->tombstone &&
           (entry->tombstone || pl_bytes_equal(pl_bytes(value->bytes, value->len), entry->value));
}

void pl_memtable_prefetch(const struct pl_memtable *table, const uint64_t *hashes, size_t count)
{
    struct slots *slots = atomic_load_explicit(&((struct pl_memtable *)table)->slots, memory_order_acquire);
    struct pl_memtable_node *nodes[PL_MEMTABLE_MANY_MAX];

    PL_ASSERT(count <= PL_MEMTABLE_MANY_MAX);
    for (size_t i = 0; i < count; i++)
        __builtin_prefetch(&slots->at[hashes[i] & slots->mask]);
    for (size_t i = 0; i < count; i++) {
        nodes[i] = atomic_load_explicit(&slots->at[hashes[i] & slots->mask], memory_order_acquire);
        prefetch_lines(nodes[i], NODE_LINES);
    }
    for (size_t i = 0; i < count; i++)
        if (nodes[i] != NULL && nodes[i]->hash == hashes[i])
            __builtin_prefetch(atomic_load_explicit(&nodes[i]->value, memory_order_relaxed));
}

int pl_memtable_set_many(struct pl_memtable *table, const struct pl_memtable_entry *entries, size_t count)
{
    struct entrance entrances[PL_MEMTABLE_MANY_MAX];
    uint64_t hashes[PL_MEMTABLE_MANY_MAX] = { 0 };
    size_t new_count = 0;
    int rc = 0;

    PL_ASSERT(count <= PL_MEMTABLE_MANY_MAX);
    for (size_t i = 0; i < count; i++)
        hashes[i] = pl_memtable_hash(table, entries[i].key);
    pl_memtable_prefetch(table, hashes, count);
    for (size_t i = 0; i < count; i++) {
        struct pl_memtable_node *node = look_up(table, entries[i].key, hashes[i]);
        struct entrance *e = &entrances[new_count];
        bool tombstone = entries[i].tombstone;

        if (node != NULL && is_set(table, node, &entries[i]))
            continue;
        e->hash = hashes[i];
        e->key = entries[i].key;
        e->value = new_value(table, tombstone ? pl_bytes(NULL, 0) : entries[i].value, tombstone);
        if (e->value == NULL)
            return PL_ENOMEM;
        if (node != NULL)
            put_value(node, e->value);
        else
            new_count++;
    }
    walk_down(table, entrances, new_count);
    /* A key that occurs twice among the entries is new only once. */
    for (size_t i = 0; i < new_count && rc == 0; i++)
        if (!replace(table, &entrances[i]))
            rc = link_in(table, &entrances[i]);
    return rc;
}

int pl_memtable_set(struct pl_memtable *table, struct pl_bytes key, struct pl_bytes value, bool tombstone)
{
    struct pl_memtable_entry entry = { .key = key, .value = value, .tombstone = tombstone };

    return pl_memtable_set_many(table, &entry, 1);
}
