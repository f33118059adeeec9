/* SPDX-License-Identifier: MIT */
#include "protocol/dax/names.h"

#include <inttypes.h>
#include <nettle/sha2.h>
#include <pthread.h>
#include <stdlib.h>

enum { BUCKET_BITS = 15, ENTRY_OVERHEAD_BYTES = 64, EMPTY_NUMBER = 1 };

static const char empty_list[] = "[]";

struct entry {
    struct entry *next;  /* in its bucket */
    struct entry *newer; /* in the queue of mentioned lists */
    struct entry *next_kept;
    uint64_t number;
    size_t len;
    bool is_kept;
    bool was_mentioned_again; /* since it entered the queue: it gets another round */
    char list[];
};

struct pl_dax_names {
    pthread_mutex_t lock;
    uint64_t multiplier;
    size_t kept_bytes, mentioned_bytes;
    struct entry *oldest, *newest, *kept;
    struct entry *buckets[1 << BUCKET_BITS];
};

struct pl_dax_names *pl_dax_names_new(uint64_t seed)
{
    struct pl_dax_names *names = calloc(1, sizeof *names);

    if (names == NULL)
        return NULL;
    pthread_mutex_init(&names->lock, NULL);
    names->multiplier = seed | 1;
    return names;
}

void pl_dax_names_free(struct pl_dax_names *names)
{
    if (names == NULL)
        return;
    for (struct entry *entry = names->oldest, *next; entry != NULL; entry = next) {
        next = entry->newer;
        if (!entry->is_kept)
            free(entry);
    }
    for (struct entry *entry = names->kept, *next; entry != NULL; entry = next) {
        next = entry->next_kept;
        free(entry);
    }
    pthread_mutex_destroy(&names->lock);
    free(names);
}

/* JavaScript's integers are exact below 2^53. */
static uint64_t number_of(struct pl_bytes list)
{
    uint8_t digest[SHA256_DIGEST_SIZE];
    struct sha256_ctx sha256;

    if (pl_bytes_equal(list, pl_str(empty_list)))
        return EMPTY_NUMBER;
    sha256_init(&sha256);
    sha256_update(&sha256, list.len, (const uint8_t *)list.data);
    sha256_digest(&sha256, sizeof digest, digest);
    return UINT64_C(1) << 52 | pl_get_be64(digest) >> 12;
}

static struct entry **place_of(struct pl_dax_names *names, uint64_t number)
{
    struct entry **place = &names->buckets[number * names->multiplier >> (64 - BUCKET_BITS)];

    while (*place != NULL && (*place)->number != number)
        place = &(*place)->next;
    return place;
}

/* `*out` is NULL if the list is unknown. */
static int look_up(struct pl_dax_names *names, uint64_t number, struct pl_bytes list, struct entry **out,
                   struct pl_reason *why)
{
    *out = *place_of(names, number);
    if (*out == NULL || pl_bytes_equal(list, pl_bytes((*out)->list, (*out)->len)))
        return 0;
    return pl_reason_set(why, PL_EINUSE,
                         "two lists of attribute names have the same hash: rename an attribute");
}

static int add(struct pl_dax_names *names, uint64_t number, struct pl_bytes list, struct entry **out)
{
    struct entry *entry = malloc(sizeof *entry + list.len);

    if (entry == NULL)
        return PL_ENOMEM;
    *entry = (struct entry){ .number = number, .len = list.len };
    memcpy(entry->list, list.data, list.len);
    *out = *place_of(names, number) = entry;
    return 0;
}

static void enqueue(struct pl_dax_names *names, struct entry *entry)
{
    entry->newer = NULL;
    entry->was_mentioned_again = false;
    *(names->oldest == NULL ? &names->oldest : &names->newest->newer) = entry;
    names->newest = entry;
    names->mentioned_bytes += entry->len + ENTRY_OVERHEAD_BYTES;
}

static void make_room(struct pl_dax_names *names, size_t len)
{
    while (names->oldest != NULL &&
           names->mentioned_bytes + len + ENTRY_OVERHEAD_BYTES > PL_DAX_NAMES_BYTES_MAX) {
        struct entry *entry = names->oldest;

        names->oldest = entry->newer;
        names->mentioned_bytes -= entry->len + ENTRY_OVERHEAD_BYTES;
        if (entry->is_kept)
            continue;
        if (entry->was_mentioned_again) {
            enqueue(names, entry);
        } else {
            *place_of(names, entry->number) = entry->next;
            free(entry);
        }
    }
}

int pl_dax_names_mention(struct pl_dax_names *names, struct pl_bytes list, uint64_t *number,
                         struct pl_reason *why)
{
    struct entry *entry;
    int rc;

    *number = number_of(list);
    pthread_mutex_lock(&names->lock);
    rc = look_up(names, *number, list, &entry, why);
    if (entry != NULL) {
        entry->was_mentioned_again = true;
    } else {
        make_room(names, list.len);
        rc = add(names, *number, list, &entry);
        if (rc == 0)
            enqueue(names, entry);
    }
    pthread_mutex_unlock(&names->lock);
    return rc;
}

int pl_dax_names_check(struct pl_dax_names *names, struct pl_bytes list, uint64_t *number,
                       struct pl_reason *why)
{
    struct entry *entry;
    int rc;

    *number = number_of(list);
    pthread_mutex_lock(&names->lock);
    rc = look_up(names, *number, list, &entry, why);
    if (rc == 0 && *number != EMPTY_NUMBER && (entry == NULL || !entry->is_kept))
        rc = names->kept_bytes + list.len + ENTRY_OVERHEAD_BYTES <= PL_DAX_NAMES_BYTES_MAX
                 ? PL_ENOTFOUND
                 : pl_reason_set(why, PL_ELIMIT,
                                 "the file of attribute lists is full: write items with new "
                                 "combinations of attribute names through UpdateItem or DynamoDB's API");
    pthread_mutex_unlock(&names->lock);
    return rc;
}

int pl_dax_names_keep(struct pl_dax_names *names, struct pl_bytes list, struct pl_reason *why)
{
    uint64_t number = number_of(list);
    struct entry *entry;
    int rc;

    pthread_mutex_lock(&names->lock);
    rc = look_up(names, number, list, &entry, why);
    if (entry == NULL)
        rc = add(names, number, list, &entry);
    if (rc == 0 && !entry->is_kept) {
        entry->is_kept = true;
        entry->next_kept = names->kept;
        names->kept = entry;
        names->kept_bytes += list.len + ENTRY_OVERHEAD_BYTES;
    }
    pthread_mutex_unlock(&names->lock);
    return rc;
}

int pl_dax_names_find(struct pl_dax_names *names, uint64_t number, struct pl_arena *arena,
                      struct pl_bytes *list, struct pl_reason *why)
{
    const struct entry *entry;

    if (number == EMPTY_NUMBER) {
        *list = pl_str(empty_list);
        return 0;
    }
    pthread_mutex_lock(&names->lock);
    entry = *place_of(names, number);
    if (entry != NULL)
        *list = pl_arena_copy(arena, pl_bytes(entry->list, entry->len));
    pthread_mutex_unlock(&names->lock);
    if (entry == NULL)
        return pl_reason_set(why, PL_EINVALID,
                             "attribute list %" PRIu64
                             " is unknown: restart the client, or restore the server's "
                             "file of attribute lists",
                             number);
    return list->data == NULL ? PL_ENOMEM : 0;
}
