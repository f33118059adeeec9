/* SPDX-License-Identifier: MIT */
#include "storage/store/dictionaries.h"

#include "storage/store/dictionary_files.h"
#include "storage/store/page.h"
#include "storage/store/store_internal.h"

#include <stdlib.h>

#define PREFIX "\377\377dictionary"

enum { COPIES = 2, COPY_AT = sizeof PREFIX - 1, PART_AT, ID_AT };
enum { PADDING_RECORDS = 3 }; /* with fewer, LMDB would move their values out of the leaf */
enum part { PADDING, LIST, CONTENT };

struct name {
    size_t len;
    char bytes[ID_AT + sizeof(struct pl_dictionary_id)];
};

struct pl_dictionary_id pl_dictionary_id_of(struct pl_bytes key, uint32_t number)
{
    struct pl_dictionary_id id;

    memcpy(id.keyspace, key.data + PL_STORE_KIND_AT, sizeof id.keyspace);
    pl_put_be32(id.number, number);
    return id;
}

struct pl_dictionary_id pl_dictionaries_id_at(struct pl_bytes list, size_t i)
{
    struct pl_dictionary_id id;

    memcpy(&id, list.data + i * sizeof id, sizeof id);
    return id;
}

int pl_dictionary_compare_ids(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct pl_dictionary_id));
}

bool pl_dictionaries_have(struct pl_bytes list, struct pl_dictionary_id id)
{
    return list.len > 0 &&
           bsearch(&id, list.data, list.len / sizeof id, sizeof id, pl_dictionary_compare_ids) != NULL;
}

bool pl_dictionaries_own_key(struct pl_bytes key)
{
    return pl_bytes_has_prefix(key, pl_str(PREFIX));
}

/* ---- in the tree ---- */

static struct name name_of(enum part part, const void *ending, size_t ending_len)
{
    struct name name = { ID_AT + ending_len, PREFIX };

    name.bytes[PART_AT] = (char)part;
    memcpy(name.bytes + ID_AT, ending, ending_len);
    return name;
}

static struct pl_bytes key_of_copy(struct name *name, int copy)
{
    name->bytes[COPY_AT] = (char)copy;
    return pl_bytes(name->bytes, name->len);
}

static int read_either(struct pl_txn *txn, struct name name, struct pl_bytes *out)
{
    int first_rc = pl_txn_find_own(txn, key_of_copy(&name, 0), out);
    int rc = first_rc == 0 ? 0 : pl_txn_find_own(txn, key_of_copy(&name, 1), out);

    return rc == PL_ENOTFOUND ? first_rc : rc;
}

static int write_both(struct pl_txn *txn, struct name name, struct pl_bytes value)
{
    int rc = 0;

    for (int copy = 0; copy < COPIES && rc == 0; copy++)
        rc = pl_txn_put_own(txn, key_of_copy(&name, copy), value);
    return rc;
}

int pl_dictionary_read(struct pl_txn *txn, struct pl_dictionary_id id, struct pl_bytes *out)
{
    return read_either(txn, name_of(CONTENT, &id, sizeof id), out);
}

int pl_dictionary_write(struct pl_txn *txn, struct pl_dictionary_id id, struct pl_bytes content)
{
    return write_both(txn, name_of(CONTENT, &id, sizeof id), content);
}

int pl_dictionary_delete(struct pl_txn *txn, struct pl_dictionary_id id)
{
    struct name name = name_of(CONTENT, &id, sizeof id);

    for (int copy = 0; copy < COPIES; copy++) {
        int rc = pl_txn_delete_own(txn, key_of_copy(&name, copy));

        if (rc != 0 && rc != PL_ENOTFOUND)
            return rc;
    }
    return 0;
}

int pl_dictionaries_read_list(struct pl_txn *txn, struct pl_bytes *out)
{
    struct pl_bytes list = { 0 };
    int rc = read_either(txn, name_of(LIST, "", 0), &list);

    if (rc != 0 && rc != PL_ENOTFOUND)
        return rc;
    if (list.len % sizeof(struct pl_dictionary_id) != 0)
        return PL_ECORRUPT;
    *out = list;
    return 0;
}

int pl_dictionaries_write_list(struct pl_txn *txn, struct pl_bytes list)
{
    static const char zeroes[PL_PAGE_BYTES_MAX / PADDING_RECORDS];
    int rc = write_both(txn, name_of(LIST, "", 0), list);

    for (uint8_t i = 0; i < PADDING_RECORDS && rc == 0; i++)
        rc = write_both(txn, name_of(PADDING, &i, 1),
                        pl_bytes(zeroes, txn->store->page_bytes / PADDING_RECORDS));
    return rc;
}

static int verify_both(struct pl_txn *txn, struct name name)
{
    int rc = 0;

    for (int copy = 0; copy < COPIES && rc == 0; copy++)
        rc = pl_txn_find_own(txn, key_of_copy(&name, copy), NULL);
    return rc == PL_ENOTFOUND ? PL_ECORRUPT : rc;
}

int pl_dictionaries_verify(struct pl_txn *txn)
{
    struct pl_bytes list = { 0 };
    int rc = pl_dictionaries_read_list(txn, &list);

    if (list.len > 0)
        rc = verify_both(txn, name_of(LIST, "", 0));
    for (size_t at = 0; at < list.len && rc == 0; at += sizeof(struct pl_dictionary_id))
        rc = verify_both(txn, name_of(CONTENT, list.data + at, sizeof(struct pl_dictionary_id)));
    return pl_store_note_read(txn->store, rc);
}

int pl_dictionary_rescue(struct pl_txn *txn, struct pl_bytes key, struct pl_bytes value)
{
    if (key.len != ID_AT + sizeof(struct pl_dictionary_id) || !pl_dictionaries_own_key(key))
        return 0;
    return write_both(txn, name_of(CONTENT, key.data + ID_AT, key.len - ID_AT), value);
}

/* ---- in memory ---- */

static int new_dictionary(struct pl_dictionary_id id, struct pl_bytes content, struct pl_dictionary **out)
{
    struct pl_dictionary *dictionary = malloc(sizeof *dictionary + content.len);

    if (dictionary == NULL)
        return PL_ENOMEM;
    *dictionary = (struct pl_dictionary){ .references = 1, .id = id, .len = content.len };
    memcpy(dictionary->content, content.data, content.len);
    *out = dictionary;
    return 0;
}

int pl_dictionary_load(struct pl_txn *txn, struct pl_dictionary_id id, struct pl_dictionary **out)
{
    const struct pl_piece_folder *folder = pl_dictionary_files_folder(txn->store);
    struct pl_buf room = { 0 };
    struct pl_bytes content;
    int rc = pl_dictionary_read(txn, id, &content);

    /* Whoever asks has found the id in the tree, so the dictionary must be there too. */
    if (rc != 0 && folder != NULL) {
        (void)pl_store_note_read(txn->store, rc == PL_ENOTFOUND ? PL_ECORRUPT : rc);
        rc = pl_dictionary_file_read(folder, id, &room, &content);
    }
    if (rc == 0)
        rc = new_dictionary(id, content, out);
    pl_buf_deinit(&room);
    return rc;
}

static int load_for_reads(struct pl_txn *txn, struct pl_dictionary_id id, struct pl_dictionary **out)
{
    struct pl_dictionary *dictionary = NULL;
    int rc = pl_dictionary_load(txn, id, &dictionary);

    if (rc != 0)
        return rc;
    dictionary->zstd_decoder = ZSTD_createDDict(dictionary->content, dictionary->len);
    if (dictionary->zstd_decoder == NULL) {
        free(dictionary);
        return PL_ENOMEM;
    }
    *out = dictionary;
    return 0;
}

static struct pl_dictionary *ref(struct pl_dictionary *dictionary)
{
    atomic_fetch_add(&dictionary->references, 1);
    return dictionary;
}

void pl_dictionary_unref(struct pl_dictionary *dictionary)
{
    if (dictionary == NULL || atomic_fetch_sub(&dictionary->references, 1) > 1)
        return;
    ZSTD_freeCDict(dictionary->zstd_encoder);
    LZ4_freeStream(dictionary->lz4_encoder);
    ZSTD_freeDDict(dictionary->zstd_decoder);
    free(dictionary);
}

void pl_dictionary_cache_init(struct pl_dictionary_cache *cache)
{
    *cache = (struct pl_dictionary_cache){ .next_slot = 0 };
    pthread_mutex_init(&cache->lock, NULL);
}

void pl_dictionary_cache_deinit(struct pl_dictionary_cache *cache)
{
    for (int i = 0; i < PL_DICTIONARIES_CACHED; i++)
        pl_dictionary_unref(cache->slots[i]);
    pthread_mutex_destroy(&cache->lock);
}

static struct pl_dictionary *find_cached(struct pl_dictionary_cache *cache, struct pl_dictionary_id id)
{
    struct pl_dictionary *found = NULL;

    pthread_mutex_lock(&cache->lock);
    for (int i = 0; i < PL_DICTIONARIES_CACHED && found == NULL; i++)
        if (pl_dictionary_has_id(cache->slots[i], id))
            found = ref(cache->slots[i]);
    pthread_mutex_unlock(&cache->lock);
    return found;
}

/* Loading may wait for the disk, so it happens outside the lock. Two threads may then cache the same one, which only costs a slot. */
int pl_dictionary_cache_get(struct pl_dictionary_cache *cache, struct pl_txn *txn, struct pl_dictionary_id id,
                            struct pl_dictionary **out)
{
    struct pl_dictionary *found = find_cached(cache, id), *evicted;
    int rc;

    if (found != NULL) {
        *out = found;
        return 0;
    }
    rc = txn == NULL ? PL_ENOTFOUND : load_for_reads(txn, id, out);
    if (rc != 0)
        return rc;
    pthread_mutex_lock(&cache->lock);
    evicted = cache->slots[cache->next_slot];
    cache->slots[cache->next_slot] = ref(*out);
    cache->next_slot = (cache->next_slot + 1) % PL_DICTIONARIES_CACHED;
    pthread_mutex_unlock(&cache->lock);
    pl_dictionary_unref(evicted);
    return 0;
}
