/* SPDX-License-Identifier: MIT */
#include "engine/records/left_out.h"

#include <pthread.h>
#include <stdlib.h>

struct example {
    char *key, *why;
};

/* Of one index. */
struct entry {
    struct entry *next;
    uint32_t index_id;
    uint64_t count;
    struct example examples[PL_LEFT_OUT_SHOWN];
    uint32_t example_count;
};

struct pl_left_out {
    pthread_mutex_t lock;
    struct entry *entries;
};

int pl_left_out_new(struct pl_left_out **out)
{
    struct pl_left_out *left_out = calloc(1, sizeof *left_out);

    if (left_out == NULL)
        return PL_ENOMEM;
    pthread_mutex_init(&left_out->lock, NULL);
    *out = left_out;
    return 0;
}

static void shorten(struct entry *entry, uint64_t count)
{
    entry->count = count;
    while (entry->example_count > count) {
        struct example *last = &entry->examples[--entry->example_count];

        free(last->key);
        free(last->why);
    }
}

static void free_entry(struct entry *entry)
{
    shorten(entry, 0);
    free(entry);
}

void pl_left_out_free(struct pl_left_out *left_out)
{
    if (left_out == NULL)
        return;
    while (left_out->entries != NULL) {
        struct entry *entry = left_out->entries;

        left_out->entries = entry->next;
        free_entry(entry);
    }
    pthread_mutex_destroy(&left_out->lock);
    free(left_out);
}

/* The pointer that leads to the entry. It points to NULL when there is none. */
static struct entry **find(struct pl_left_out *left_out, uint32_t index_id)
{
    struct entry **at = &left_out->entries;

    while (*at != NULL && (*at)->index_id != index_id)
        at = &(*at)->next;
    return at;
}

void pl_left_out_begin(struct pl_left_out *left_out, uint32_t index_id)
{
    struct entry **at, *entry;

    pthread_mutex_lock(&left_out->lock);
    at = find(left_out, index_id);
    entry = *at;
    if (entry != NULL) {
        *at = entry->next;
        free_entry(entry);
    }
    pthread_mutex_unlock(&left_out->lock);
}

static char *copy(const char *text)
{
    size_t len = strlen(text) + 1;
    char *made = malloc(len);

    return made == NULL ? NULL : memcpy(made, text, len);
}

static bool add_example(struct entry *entry, const char *key, const char *why)
{
    struct example example = { 0 };

    if (entry->example_count == PL_LEFT_OUT_SHOWN)
        return false;
    example.key = copy(key);
    example.why = copy(why);
    if (example.key == NULL || example.why == NULL) {
        free(example.key);
        free(example.why);
        return false;
    }
    entry->examples[entry->example_count++] = example;
    return true;
}

bool pl_left_out_add(struct pl_left_out *left_out, uint32_t index_id, const char *key, const char *why)
{
    struct entry **at;
    bool shown = false;

    pthread_mutex_lock(&left_out->lock);
    at = find(left_out, index_id);
    if (*at == NULL)
        *at = calloc(1, sizeof **at);
    if (*at != NULL) {
        (*at)->index_id = index_id;
        (*at)->count++;
        shown = add_example(*at, key, why);
    }
    pthread_mutex_unlock(&left_out->lock);
    return shown;
}

void pl_left_out_shorten(struct pl_left_out *left_out, uint32_t index_id, uint64_t count)
{
    struct entry *entry;

    pthread_mutex_lock(&left_out->lock);
    entry = *find(left_out, index_id);
    if (entry != NULL && entry->count > count)
        shorten(entry, count);
    pthread_mutex_unlock(&left_out->lock);
}

uint64_t pl_left_out_list(struct pl_left_out *left_out, uint32_t index_id,
                          void (*show)(void *state, const char *key, const char *why), void *state)
{
    const struct entry *entry;
    uint64_t count;

    pthread_mutex_lock(&left_out->lock);
    entry = *find(left_out, index_id);
    count = entry == NULL ? 0 : entry->count;
    for (uint32_t i = 0; entry != NULL && show != NULL && i < entry->example_count; i++)
        show(state, entry->examples[i].key, entry->examples[i].why);
    pthread_mutex_unlock(&left_out->lock);
    return count;
}
